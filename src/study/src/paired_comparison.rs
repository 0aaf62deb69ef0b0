//! Compares paired runs (same scenario and seed), objective by objective.
//!
//! Differences are taken pair by pair, so that the noise that both runs share cancels out (common
//! random numbers). Each objective gets the mean difference with its bias-corrected and accelerated
//! bootstrap interval (Efron 1987), and a p-value: the probability of such a difference if there
//! were none (sign flips, Fisher 1935), corrected for the number of objectives asked about (Holm
//! 1979).
//!
//! If only one side gives a value in a pair, it is compared with what the absence means on the
//! other ([`crate::objectives::missing`]): a censored time counts as the longest that was seen on
//! either side, so a side never looks better because something was not measured.
//!
//! **Contract.** An objective is called better or worse only by the corrected p-value.

use hms_evolve::Rng;
use hms_evolve::proof::bootstrap::{Bootstrap, Interval};
use hms_evolve::proof::paired::sign_flip;
use hms_evolve::proof::{holm, normal};
use hms_machine::Seed;
use hms_trial::{DEFINITIONS, Definition};

use crate::objectives::assumed;
use crate::statistics::{CONFIDENCE, Estimate, estimate};
use crate::trials::Measured;

/// Significance level, after correction.
pub const LEVEL: f64 = 0.05;
/// If more pairs than this would be needed, no number is given.
const PAIRS_MAX: f64 = 10_000.0;
/// Random flips of signs behind a p-value.
const FLIPS: usize = 9_999;
/// Seed of flips and resamples; the same comparison gives the same figures.
const DRAWS: Seed = Seed(1);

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
    let mut rng = Rng::new(DRAWS.derive("comparison", 0), 0);
    let mut one = |other: &Vec<&Measured>| -> Vec<Compared> {
        objectives.iter().map(|objective| compared(objective, base, other, &mut rng)).collect()
    };
    let mut found: Vec<Vec<Compared>> = others.iter().map(&mut one).collect();
    let p_values: Vec<f64> = found.iter().flatten().map(|compared| compared.p).collect();
    for (compared, corrected) in found.iter_mut().flatten().zip(holm(&p_values)) {
        compared.p_corrected = corrected;
        compared.better = verdict(compared);
        compared.pairs_needed = pairs_needed(compared, p_values.len());
    }
    found
}

/// The one-sided p-value, without correction, that the mean of paired differences is above 0.
pub fn p_above(differences: &[f64]) -> f64 {
    let half = sign_flip(differences, FLIPS, &mut Rng::new(DRAWS, 0)) / 2.0;
    if differences.iter().sum::<f64>() > 0.0 { half } else { 1.0 - half }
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

/// The fewest pairs on which one of so many comparisons can be significant: with all differences of
/// one sign the sign-flip test gives 2 / 2^n, before correction.
pub fn pairs_min(comparisons: usize) -> usize {
    (1..)
        .find(|pairs| 2.0 * comparisons as f64 <= LEVEL * 2f64.powi(*pairs as i32))
        .expect("powers of two exceed any number")
}

fn compared(
    objective: &'static Definition,
    first: &[&Measured],
    second: &[&Measured],
    rng: &mut Rng,
) -> Compared {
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
    Compared {
        objective,
        means: estimate(&one, CONFIDENCE).zip(estimate(&other, CONFIDENCE)),
        difference: Bootstrap::default().mean(&apart, rng),
        p: if apart.is_empty() { 1.0 } else { sign_flip(&apart, FLIPS, rng) },
        p_corrected: 1.0,
        pairs: pairs.len(),
        ahead: (count(&|gain| gain < 0.0), count(&|gain| gain > 0.0)),
        alone: (
            values.iter().filter(|pair| matches!(pair, (Some(_), None))).count(),
            values.iter().filter(|pair| matches!(pair, (None, Some(_)))).count(),
        ),
        better: Better::Inconclusive,
        pairs_needed: None,
    }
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
