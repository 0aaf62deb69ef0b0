//! Compares paired runs (same scenario and seed), objective by objective.
//!
//! Differences are taken pair by pair, so that the noise that both runs share cancels out (common
//! random numbers). Each objective gets the mean difference with the test and the interval of
//! [`crate::outcomes::difference`].
//!
//! If only one side gives a value in a pair, it is compared with what the absence means on the
//! other ([`crate::objectives::missing`]): a censored time counts as the longest that was seen on
//! either side, so a side never looks better because something was not measured.
//!
//! **Contract.** An objective is called better or worse only by the corrected p-value.

use hms_evolve::proof::bootstrap::Interval;
use hms_evolve::proof::normal;
use hms_trial::{DEFINITIONS, Definition};

use crate::objectives::assumed;
use crate::outcomes::difference::{LEVEL, Question, answer, pairs_min};
use crate::statistics::{CONFIDENCE, Estimate, estimate};
use crate::trials::Measured;

/// If more pairs than this would be needed, no number is given.
const PAIRS_MAX: f64 = 10_000.0;

/// Which side is better in an objective.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Better {
    /// The first, significantly.
    First,
    /// The second, significantly.
    Second,
    /// The difference is not significant.
    Inconclusive,
    /// They do not differ in any pair.
    Same,
}

/// An objective on both sides.
#[derive(Clone, Debug)]
pub struct Compared {
    /// Which.
    pub objective: &'static Definition,
    /// Means over the pairs that count.
    pub means: Option<(Estimate, Estimate)>,
    /// Second minus first.
    pub difference: Option<Interval>,
    /// The p-value: probability of such a difference if there were none, two-sided.
    pub p: f64,
    /// The same after Holm's correction over all questions asked together.
    pub p_corrected: f64,
    /// Pairs in which both give a value, or one does and the absence of the other's counts as a
    /// result.
    pub pairs: usize,
    /// Pairs in which the first is better, and the second.
    pub ahead: (usize, usize),
    /// Pairs in which only the one side gives a value, and only the other.
    pub alone: (usize, usize),
    /// The verdict.
    pub better: Better,
    /// How many pairs would make a difference of this size significant, if it is not; `None` if the
    /// number is impractically large.
    pub pairs_needed: Option<u64>,
}

/// Compares many with one in these objectives: the results of each on the same seeds, in the same
/// order. The outer list is that of `others`. P-values are corrected for the number of all these
/// questions together, since with many questions some difference looks significant by chance.
pub fn against(
    base: &[&Measured],
    others: &[Vec<&Measured>],
    objectives: &[&'static Definition],
) -> Vec<Vec<Compared>> {
    let mut found = Vec::new();
    let mut questions = Vec::new();
    for other in others {
        let (row, asked): (Vec<_>, Vec<_>) =
            objectives.iter().map(|objective| compared(objective, base, other)).unzip();
        found.push(row);
        questions.extend(asked);
    }
    for (compared, difference) in found.iter_mut().flatten().zip(answer(&questions)) {
        compared.difference = difference.interval.map(|found| match compared.pairs {
            1 => Interval { low: found.estimate, high: found.estimate, ..found },
            _ => found,
        });
        compared.p = difference.p;
        compared.p_corrected = difference.p_corrected;
        compared.better = verdict(compared);
        compared.pairs_needed = pairs_needed(compared, questions.len());
    }
    found
}

/// On how many pairs a difference of this size would be significant: its distance from zero, in
/// standard errors, grows with the square root of their number.
fn pairs_needed(compared: &Compared, comparisons: usize) -> Option<u64> {
    if compared.better != Better::Inconclusive || compared.pairs == 0 {
        return None;
    }
    // If all differences have one sign, the smallest possible number is enough.
    if compared.ahead.0.max(compared.ahead.1) == compared.pairs {
        return Some(pairs_min(comparisons).max(compared.pairs + 1) as u64);
    }
    let errors = |p: f64| normal::quantile(1.0 - 0.5 * p);
    let ratio = errors(LEVEL / comparisons as f64) / errors(compared.p.min(1.0));
    let pairs = (compared.pairs as f64 * ratio * ratio).ceil().max(pairs_min(comparisons) as f64);
    (pairs <= PAIRS_MAX).then_some(pairs as u64)
}

/// An objective without its test, and the question for that.
fn compared(
    objective: &'static Definition,
    first: &[&Measured],
    second: &[&Measured],
) -> (Compared, Question) {
    let place = DEFINITIONS
        .iter()
        .position(|definition| definition.name == objective.name)
        .expect("objectives are defined");
    let value = |cell: &Measured| {
        cell.as_ref().ok().and_then(|values| values[place]).filter(|value| !value.is_nan())
    };
    let values: Vec<(Option<f64>, Option<f64>)> =
        first.iter().zip(second).map(|(one, other)| (value(one), value(other))).collect();
    let longest =
        values.iter().flat_map(|(one, other)| [one, other]).flatten().copied().fold(0.0, f64::max);
    let absent = |cell: &Measured| assumed(objective, cell.as_ref().ok()?, longest);
    let mut pairs: Vec<(f64, f64)> = Vec::new();
    for ((one, other), given) in first.iter().zip(second).zip(&values) {
        pairs.extend(match *given {
            (Some(first), Some(second)) => Some((first, second)),
            (Some(first), None) => absent(other).map(|second| (first, second)),
            (None, Some(second)) => absent(one).map(|first| (first, second)),
            (None, None) => None,
        });
    }
    let apart: Vec<f64> = pairs.iter().map(|(one, other)| other - one).collect();
    let sign = if objective.maximise { 1.0 } else { -1.0 };
    let count = |ahead: &dyn Fn(f64) -> bool| {
        apart.iter().filter(|difference| ahead(sign * **difference)).count()
    };
    let (one, other): (Vec<f64>, Vec<f64>) = pairs.iter().copied().unzip();
    let compared = Compared {
        objective,
        means: estimate(&one, CONFIDENCE).zip(estimate(&other, CONFIDENCE)),
        difference: None,
        p: 1.0,
        p_corrected: 1.0,
        pairs: pairs.len(),
        ahead: (count(&|gain| gain < 0.0), count(&|gain| gain > 0.0)),
        alone: (
            values.iter().filter(|pair| matches!(pair, (Some(_), None))).count(),
            values.iter().filter(|pair| matches!(pair, (None, Some(_)))).count(),
        ),
        better: Better::Inconclusive,
        pairs_needed: None,
    };
    (compared, Question::rise(&pairs))
}

fn verdict(compared: &Compared) -> Better {
    let Some(difference) = compared.difference else { return Better::Inconclusive };
    if compared.ahead == (0, 0) {
        // A side that never gives a value is not the same as one that gives the longest time that
        // was seen.
        return if compared.alone == (0, 0) { Better::Same } else { Better::Inconclusive };
    }
    match (
        compared.p_corrected <= LEVEL,
        (difference.estimate > 0.0) == compared.objective.maximise,
    ) {
        (false, _) => Better::Inconclusive,
        (true, true) => Better::Second,
        (true, false) => Better::First,
    }
}
