//! Runs candidates in the scenario, in the other conditions and under other faults, and remembers
//! their readings.
//!
//! **Contract.** [`Trials::count`] counts each candidate, case and seed once, whether the trial ran
//! or came from the cache on disk. So an interrupted search repeats its decisions from the cache,
//! and ends with the same result.

use std::collections::{BTreeMap, BTreeSet};

use hms_inputs::Inputs;
use hms_machine::Seed;

use super::conditions::Condition;
use super::criteria::Criteria;
use super::figures::Figures;
use super::objective::Objective;
use super::problem::TuningProblem;
use super::recovery;
use super::space::Changes;
use crate::evaluation::reading::Reading;
use crate::evaluation::{Evaluator, Stopped};
use crate::stress::faults::Faults;

/// The baseline as a candidate.
pub(super) const BASELINE: &Changes = &Changes::new();

/// Some seeds of one condition.
pub(super) type Batch<'a> = (Condition, &'a [Seed]);

/// The variant of the scenario in which a trial runs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Case {
    Condition(Condition),
    /// These faults in place of the scenario's own.
    Faults(Faults),
}

impl From<Condition> for Case {
    fn from(condition: Condition) -> Case {
        Case::Condition(condition)
    }
}

impl From<&Faults> for Case {
    fn from(faults: &Faults) -> Case {
        Case::Faults(faults.clone())
    }
}

/// What a trial has given, or why it failed.
type TrialResult = Result<(Reading, Figures), String>;

fn with_figures(criteria: &Criteria, reading: Result<Reading, String>) -> TrialResult {
    let reading = reading?;
    criteria.figures(&reading).map(|figures| (reading, figures))
}

/// The trials of a search.
pub(super) struct Trials<'a> {
    problem: &'a TuningProblem,
    evaluator: &'a Evaluator<'a>,
    /// The baseline's inputs in each case, or why the scenario cannot have its faults.
    cases: BTreeMap<Case, Result<Inputs, String>>,
    known: BTreeMap<(Changes, Case), BTreeMap<Seed, TrialResult>>,
    criteria: Criteria,
    count: u64,
}

impl<'a> Trials<'a> {
    pub(super) fn new(problem: &'a TuningProblem, evaluator: &'a Evaluator<'a>) -> Self {
        Trials {
            problem,
            evaluator,
            cases: BTreeMap::new(),
            known: BTreeMap::new(),
            criteria: problem.criteria.clone(),
            count: 0,
        }
    }

    /// Sets the objectives, which may depend on the first trials of the baseline.
    pub(super) fn set_objectives(&mut self, objectives: Vec<Objective>) {
        self.criteria.objectives = objectives;
        for result in self.known.values_mut().flat_map(BTreeMap::values_mut) {
            *result = with_figures(&self.criteria, result.clone().map(|(reading, _)| reading));
        }
    }

    pub(super) fn criteria(&self) -> &Criteria {
        &self.criteria
    }

    /// Those of the seeds on which a candidate has run the scenario.
    pub(super) fn seeds_run(&self, changes: &Changes, seeds: &[Seed]) -> Vec<Seed> {
        let known = self.known.get(&(changes.clone(), Condition::Scenario.into()));
        let has_run = |seed: &Seed| known.is_some_and(|known| known.contains_key(seed));
        seeds.iter().copied().filter(has_run).collect()
    }

    /// The times of a candidate's faults on seeds of the scenario that it has run.
    pub(super) fn faults(&self, changes: &Changes, seeds: &[Seed]) -> recovery::Faults {
        let known = &self.known[&(changes.clone(), Condition::Scenario.into())];
        let results = seeds.iter().flat_map(|seed| &known[seed]);
        recovery::Faults::of(results.flat_map(|(reading, _)| reading.restorations()))
    }

    /// Trials so far.
    pub(super) fn count(&self) -> u64 {
        self.count
    }

    /// Runs the candidates, and the baseline, on all seeds of the cases that they have not met.
    pub(super) fn run<C: Clone + Into<Case>>(
        &mut self,
        candidates: &[Changes],
        batches: &[(C, &[Seed])],
    ) -> Result<(), Stopped> {
        let mut missing: BTreeMap<(Changes, Case), BTreeSet<Seed>> = BTreeMap::new();
        for changes in candidates.iter().chain([BASELINE]) {
            for (case, seeds) in batches {
                let key = (changes.clone(), case.clone().into());
                let known = self.known.entry(key.clone()).or_default();
                for seed in seeds.iter().filter(|seed| !known.contains_key(seed)) {
                    missing.entry(key.clone()).or_default().insert(*seed);
                }
            }
        }
        let keys: Vec<&(Changes, Case)> = missing.keys().collect();
        self.prepare_cases(keys.iter().map(|(_, case)| case))?;
        let (cases, space) = (&self.cases, &self.problem.space);
        let inputs = self.evaluator.each(&keys, |(changes, case)| {
            let baseline = cases[case].as_ref().map_err(Clone::clone);
            Ok(baseline.map(|baseline| baseline.with_stack(space.apply(changes))))
        })?;
        let mut runs = Vec::new();
        for ((key, seeds), inputs) in missing.iter().zip(inputs) {
            for &seed in seeds {
                match &inputs {
                    Ok(inputs) => runs.push((self.cost(key, seed), key, inputs.with_seed(seed))),
                    Err(why) => self.store(key, seed, Err(why.clone())),
                }
            }
        }
        // The other threads would wait for a long trial that begins last.
        runs.sort_by(|one, other| other.0.total_cmp(&one.0));
        let (keys, runs): (Vec<_>, Vec<_>) = runs.into_iter().map(|run| (run.1, run.2)).unzip();
        for ((key, run), reading) in keys.into_iter().zip(&runs).zip(self.evaluator.read(&runs)?) {
            self.store(key, run.seed(), reading);
        }
        self.count += runs.len() as u64;
        Ok(())
    }

    fn store(&mut self, key: &(Changes, Case), seed: Seed, reading: Result<Reading, String>) {
        self.known
            .entry(key.clone())
            .or_default()
            .insert(seed, with_figures(&self.criteria, reading));
    }

    /// Makes the baseline's inputs for those of the cases that are new.
    fn prepare_cases<'c>(&mut self, cases: impl Iterator<Item = &'c Case>) -> Result<(), Stopped> {
        let new: BTreeSet<&Case> = cases.filter(|case| !self.cases.contains_key(case)).collect();
        let (new, problem) = (Vec::from_iter(new), self.problem);
        let inputs = self.evaluator.each(&new, |case| {
            Ok(match case {
                Case::Condition(condition) => Ok(problem.conditions[condition].clone()),
                Case::Faults(faults) => {
                    problem.faults.inputs(faults, 1.0).map_err(|why| why.to_string())
                }
            })
        })?;
        self.cases.extend(new.into_iter().cloned().zip(inputs));
        Ok(())
    }

    /// A guess at how long a trial takes, for comparisons only. Failures cause retries, so it grows
    /// with the candidate's error rate so far and with the baseline's on this seed. What is not
    /// known counts as the worst.
    fn cost(&self, (changes, case): &(Changes, Case), seed: Seed) -> f64 {
        let own = self.readings(changes, Condition::Scenario);
        let own = own.iter().map(|reading| reading.error_rate()).reduce(f64::max);
        let baseline = self.known.get(&(BASELINE.clone(), case.clone()));
        let baseline =
            baseline.and_then(|known| Some(known.get(&seed)?.as_ref().ok()?.1.error_rate));
        (own.unwrap_or(1.0) + 0.01) * (baseline.unwrap_or(1.0) + 0.01)
    }

    /// The figures of a candidate on seeds of a case that it has run, or why one of the trials
    /// failed.
    pub(super) fn figures(
        &self,
        changes: &Changes,
        (case, seeds): (impl Into<Case>, &[Seed]),
    ) -> Result<Vec<Figures>, String> {
        let known = &self.known[&(changes.clone(), case.into())];
        let figures = |(_, figures): &(Reading, Figures)| figures.clone();
        seeds.iter().map(|seed| known[seed].as_ref().map(figures).map_err(Clone::clone)).collect()
    }

    /// The mean of [`Trials::figures`].
    pub(super) fn mean(
        &self,
        changes: &Changes,
        batch: (impl Into<Case>, &[Seed]),
    ) -> Result<Figures, String> {
        self.figures(changes, batch).map(|figures| Figures::mean(&figures))
    }

    /// The readings of a candidate in a case, on all seeds on which it ran and did not fail.
    pub(super) fn readings(&self, changes: &Changes, case: impl Into<Case>) -> Vec<&Reading> {
        let known = self.known.get(&(changes.clone(), case.into()));
        known.into_iter().flat_map(|by_seed| by_seed.values().flatten()).map(|one| &one.0).collect()
    }

    /// The number of seeds on which a candidate has run the scenario, and its mean figures on those
    /// that did not fail.
    pub(super) fn overall(&self, changes: &Changes) -> (u64, Option<Figures>) {
        let known = &self.known[&(changes.clone(), Condition::Scenario.into())];
        let figures: Vec<_> = known.values().flatten().map(|one| one.1.clone()).collect();
        (known.len() as u64, (!figures.is_empty()).then(|| Figures::mean(&figures)))
    }
}
