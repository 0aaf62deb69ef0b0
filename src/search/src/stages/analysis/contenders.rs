//! Compares the winners of a search with its baseline, the default and the presets, on seeds that
//! nothing in the search has seen.
//!
//! Without episodes, the winner's comparison with the baseline is the verdict of the search. The others
//! use its test, and their p-values are corrected for the number of all comparisons (Holm 1979).

use hms_evolve::proof::bootstrap::Interval;
use hms_evolve::run::Evaluation;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::outcomes::Stopped;
use hms_study::outcomes::difference::{LEVEL, Question, answer};
use hms_study::presets::DEFAULT;
use hms_study::trials::Measured;

use crate::rating::trials::Trials;
use crate::stages::verdict::Outcome;

/// Name among the contenders of a baseline that is not the default stack.
pub const BASE: &str = "base";

/// Why a stack is among the contenders.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The search has chosen it.
    Choice,
    /// The default stack, unless that is the baseline.
    Default,
    /// The baseline.
    Baseline,
    /// A preset.
    Preset,
}

/// A configuration that is compared on held-out seeds.
#[derive(Clone, Debug)]
pub struct Contender {
    /// Its name: of a choice, of a preset, or the default.
    pub name: String,
    /// Why it takes part.
    pub role: Role,
    /// Its configuration.
    pub configuration: Configuration,
    /// Its results, seed by seed.
    pub measurements: Vec<Measured>,
    /// Losses and violations over all seeds.
    pub evaluation: Evaluation,
    /// By choice and objective, that choice against it; empty for a choice.
    pub challenges: Vec<Vec<Comparison>>,
}

impl Contender {
    /// Whether it is a preset that meets every constraint.
    pub(crate) fn is_fit_preset(&self) -> bool {
        let is_fit = self.evaluation.failure.is_none() && self.evaluation.violation() <= 0.0;
        is_fit && self.role == Role::Preset && self.name != DEFAULT
    }
}

/// A choice compared with another contender in one objective.
#[derive(Clone, Debug)]
pub struct Comparison {
    /// By what share the loss is lower than the baseline's; `None` if the baseline has none, or one
    /// of the two failed.
    pub improvement: Option<Interval>,
    /// The p-value: probability of such a difference if there were none (two-sided).
    pub p: f64,
    /// The same after Holm's correction over all comparisons.
    pub p_corrected: f64,
    /// Seeds on which both gave a value.
    pub pairs: usize,
}

impl Comparison {
    /// What the corrected test says: `better`, `worse` or `inconclusive`.
    pub fn finding(&self) -> &'static str {
        match self.improvement.filter(|_| self.is_significant()) {
            Some(gain) if gain.estimate > 0.0 => "better",
            Some(_) => "worse",
            None => "inconclusive",
        }
    }

    pub(crate) fn is_significant(&self) -> bool {
        self.p_corrected <= LEVEL
    }
}

/// Runs the `choices` and the other contenders. `outcomes` is the verdict on the first choice, if
/// that has run the same seeds.
pub(crate) fn contenders(
    trials: &Trials<'_>,
    choices: Vec<(String, Configuration)>,
    outcomes: &[Outcome],
    seeds: &[Seed],
) -> Result<Vec<Contender>, Stopped> {
    let (goals, baseline) = (trials.criteria().goals(), trials.plan.inputs().stack());
    let count = choices.len();
    let mut named =
        Vec::from_iter(choices.into_iter().map(|(name, stack)| (name, Role::Choice, stack)));
    if *baseline == Configuration::default() {
        named.push((DEFAULT.to_owned(), Role::Baseline, baseline.clone()));
    } else {
        named.push((DEFAULT.to_owned(), Role::Default, Configuration::default()));
        named.push((BASE.to_owned(), Role::Baseline, baseline.clone()));
    }
    let presets = trials.plan.presets().iter();
    named.extend(presets.map(|preset| (preset.name.clone(), Role::Preset, preset.stack.clone())));

    let stacks = Vec::from_iter(named.iter().map(|(.., stack)| stack.clone()));
    let contender = |((name, role, configuration), measurements): (_, Vec<Measured>)| {
        let evaluation = goals.evaluate(&measurements);
        Contender { name, role, configuration, measurements, evaluation, challenges: Vec::new() }
    };
    let mut all =
        Vec::from_iter(named.into_iter().zip(trials.measure(&stacks, seeds)?).map(contender));

    let (choices, rivals) = all.split_at_mut(count);
    let (mut questions, mut sizes) = (Vec::new(), Vec::new());
    for (new, old) in choices.iter().flat_map(|new| rivals.iter().map(move |old| (new, old))) {
        let has_failed = old.evaluation.failure.is_some() || new.evaluation.failure.is_some();
        for (at, target) in goals.targets.iter().enumerate() {
            let pairs = goals.pairs(&old.measurements, &new.measurements, at);
            questions.push(Question::gain(target.aggregate, if has_failed { &[] } else { &pairs }));
            sizes.push(pairs.len());
        }
    }

    let mut comparisons =
        answer(&questions).into_iter().zip(sizes).map(|(found, pairs)| Comparison {
            improvement: found.interval,
            p: found.p,
            p_corrected: found.p_corrected,
            pairs,
        });
    for rival in (0..count).flat_map(|_| 0..all.len() - count).collect::<Vec<_>>() {
        all[count + rival]
            .challenges
            .push(comparisons.by_ref().take(goals.targets.len()).collect());
    }
    for baseline in all.iter_mut().filter(|found| found.role == Role::Baseline) {
        for (comparison, verdict) in baseline.challenges[0].iter_mut().zip(outcomes) {
            (comparison.improvement, comparison.p_corrected) = (verdict.improvement, verdict.p);
        }
    }
    Ok(all)
}
