//! Compares paired runs (same scenario and seed), objective by objective.
//!
//! Differences are taken pair by pair, so that the noise that both runs share cancels out (common
//! random numbers). Each objective gets the mean difference with the test and the interval of
//! [`crate::outcomes::difference`].
//!
//! What a pair counts as is defined by [`crate::pooling`].
//!
//! **Contract.** An objective is called better or worse only by the corrected p-value.

use hms_evolve::proof::bootstrap::Interval;
use hms_evolve::proof::normal;
use hms_trial::{Definition, Figure};

use crate::outcomes::difference::{Difference, LEVEL, Question, answer, pairs_min};
use crate::pooling::{Contrast, Observation, Pair, loss};
use crate::trials::{Measured, value_of};
use hms_evolve::proof::Estimate;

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
    /// The objective that is compared.
    pub objective: Figure,
    /// Both sides, pooled over the pairs in which no run has failed.
    pub means: [Option<Estimate>; 2],
    /// Second minus first. An end may be [infinite](Contrast::in_unit).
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

impl Compared {
    /// Both [means](Compared::means), if both sides had something to measure.
    pub fn both(&self) -> Option<(Estimate, Estimate)> {
        self.means[0].zip(self.means[1])
    }
}

/// What one side's run has measured of a figure.
#[derive(Clone, Copy, Debug)]
pub enum Entry {
    /// The run has failed.
    Failed,
    /// It has ended well.
    Ended {
        /// What it counts as.
        observation: Option<Observation>,
        /// Whether it gives a value of its own.
        has_value: bool,
    },
}

impl Entry {
    /// That of an objective in a run.
    pub fn of(objective: &Definition, run: &Measured) -> Entry {
        let Ok(values) = run else { return Entry::Failed };
        let observation = Observation::of(objective.kind, values);
        // No mistake is a rate of zero, and so a value.
        let is_rate = objective.observed == hms_trial::Observable::TimeBetweenMistakes;
        let has_value = value_of(run, objective.kind).is_some() || is_rate && observation.is_some();
        Entry::Ended { observation, has_value }
    }

    /// That of a further figure in a run that has ended well.
    pub fn of_further(value: Option<f64>) -> Entry {
        Entry::Ended { observation: value.map(Observation::plain), has_value: value.is_some() }
    }
}

/// Compares many with one in these objectives: the results of each on the same seeds, in the same
/// order. The outer list is that of `others`. All questions are [asked together](together).
pub fn against(
    base: &[&Measured],
    others: &[Vec<&Measured>],
    objectives: &[&'static Definition],
) -> Vec<Vec<Compared>> {
    let mut asked = Vec::new();
    for other in others {
        for &objective in objectives {
            let pair = |(first, second): (&&Measured, &&Measured)| {
                [first, second].map(|run| Entry::of(objective, run))
            };
            asked.push((objective.into(), base.iter().zip(other).map(pair).collect()));
        }
    }

    let mut found = together(asked).into_iter();
    others.iter().map(|_| found.by_ref().take(objectives.len()).collect()).collect()
}

/// Compares two sides in each of some figures, given their runs pair by pair. P-values are corrected
/// for the number of these questions, since with many some difference looks significant by chance.
pub fn together(asked: Vec<(Figure, Vec<[Entry; 2]>)>) -> Vec<Compared> {
    let mut found = Vec::new();
    let mut questions = Vec::new();
    for (figure, entries) in asked {
        let (compared, contrast, question) = compared(figure, &entries);
        found.push((compared, contrast));
        questions.push(question);
    }

    let conclude = |((mut compared, contrast), difference): ((Compared, Contrast), Difference)| {
        let rise = difference.interval.map(|found| match compared.pairs {
            1 => Interval { low: found.estimate, high: found.estimate, ..found },
            _ => found,
        });
        compared.difference = rise.map(|rise| contrast.in_unit(rise));
        compared.p = difference.p;
        compared.p_corrected = difference.p_corrected;
        compared.better = rise.map_or(Better::Inconclusive, |rise| verdict(&compared, rise));
        compared.pairs_needed = pairs_needed(&compared, questions.len());
        compared
    };
    found.into_iter().zip(answer(&questions)).map(conclude).collect()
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

/// The pools and counts of a figure, still without a verdict, and the question whose answer gives
/// the verdict.
fn compared(figure: Figure, entries: &[[Entry; 2]]) -> (Compared, Contrast, Question) {
    let mut pairs: Vec<Pair> = Vec::new();
    let mut alone = (0, 0);
    for entry in entries {
        let [first_has, second_has] =
            entry.map(|side| matches!(side, Entry::Ended { has_value: true, .. }));
        alone.0 += usize::from(first_has && !second_has);
        alone.1 += usize::from(second_has && !first_has);

        if let [Entry::Ended { observation: first, .. }, Entry::Ended { observation: second, .. }] =
            *entry
        {
            pairs.push([first, second]);
        }
    }

    // The tables of earlier releases lack the length of a run, so the longest time stands for it.
    let finite = pairs.iter().flatten().flatten().map(|one| one.value).filter(|v| v.is_finite());
    if let Some(longest) = finite.reduce(f64::max) {
        pairs.iter_mut().flatten().flatten().for_each(|one| one.value = one.value.min(longest));
    }

    let contrast = Contrast::of(figure.observed(), &pairs);
    let values: Vec<(f64, f64)> = pairs.iter().filter_map(|pair| contrast.values(*pair)).collect();
    let ahead = |side: usize| {
        let losses = |pair: &Pair| Some([pair[0]?, pair[1]?].map(|one| loss(&figure, one.value)));
        pairs.iter().filter_map(losses).filter(|losses| losses[side] < losses[1 - side]).count()
    };
    let estimate = |side: usize| {
        let failed = entries.iter().filter(|entry| matches!(entry[side], Entry::Failed)).count();
        Some(Estimate { failed, ..contrast.pools[side].estimate()? })
    };

    let compared = Compared {
        means: [estimate(0), estimate(1)],
        difference: None,
        p: 1.0,
        p_corrected: 1.0,
        pairs: values.len(),
        ahead: (ahead(0), ahead(1)),
        alone,
        better: Better::Inconclusive,
        pairs_needed: None,
        objective: figure,
    };
    (compared, contrast, Question::rise(&values))
}

/// The verdict on a `rise` of the observed values from the first side to the second.
fn verdict(compared: &Compared, rise: Interval) -> Better {
    if compared.ahead == (0, 0) {
        // A side that never gives a value is not the same as one that gives the longest time that
        // was seen.
        return if compared.alone == (0, 0) { Better::Same } else { Better::Inconclusive };
    }

    let falls_with_value = loss(&compared.objective, 1.0) < loss(&compared.objective, 0.0);
    match (compared.p_corrected <= LEVEL, (rise.estimate > 0.0) == falls_with_value) {
        (false, _) => Better::Inconclusive,
        (true, true) => Better::Second,
        (true, false) => Better::First,
    }
}
