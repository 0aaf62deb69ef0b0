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
use super::figures::Figures;
use super::problem::TuningProblem;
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

/// The trials of a search.
pub(super) struct Trials<'a> {
    problem: &'a TuningProblem,
    evaluator: &'a Evaluator<'a>,
    /// The baseline's inputs in each case, or why the scenario cannot have its faults.
    cases: BTreeMap<Case, Result<Inputs, String>>,
    known: BTreeMap<(Changes, Case), BTreeMap<Seed, Result<Reading, String>>>,
    count: u64,
}

impl<'a> Trials<'a> {
    pub(super) fn new(problem: &'a TuningProblem, evaluator: &'a Evaluator<'a>) -> Self {
        Trials { problem, evaluator, cases: BTreeMap::new(), known: BTreeMap::new(), count: 0 }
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
        let (mut places, mut runs) = (Vec::new(), Vec::new());
        for (key, seeds) in &missing {
            match self.inputs(&key.0, &key.1) {
                Ok(inputs) => {
                    places.extend(seeds.iter().map(|seed| (key, *seed)));
                    runs.extend(seeds.iter().map(|seed| inputs.with_seed(*seed)));
                }
                Err(why) => seeds.iter().for_each(|seed| self.store(key, *seed, Err(why.clone()))),
            }
        }
        for ((key, seed), reading) in places.into_iter().zip(self.evaluator.read(&runs)?) {
            self.store(key, seed, reading);
        }
        self.count += runs.len() as u64;
        Ok(())
    }

    fn store(&mut self, key: &(Changes, Case), seed: Seed, reading: Result<Reading, String>) {
        self.known.entry(key.clone()).or_default().insert(seed, reading);
    }

    fn inputs(&mut self, changes: &Changes, case: &Case) -> Result<Inputs, String> {
        let problem = self.problem;
        let inputs = self.cases.entry(case.clone()).or_insert_with(|| match case {
            Case::Condition(condition) => Ok(problem.conditions[condition].clone()),
            Case::Faults(faults) => {
                problem.faults.inputs(faults, 1.0).map_err(|why| why.to_string())
            }
        });
        Ok(inputs.as_ref().map_err(Clone::clone)?.with_stack(problem.space.apply(changes)))
    }

    /// The figures of a candidate on seeds of a case that it has run, or why one of the trials
    /// failed.
    pub(super) fn figures(
        &self,
        changes: &Changes,
        (case, seeds): (impl Into<Case>, &[Seed]),
    ) -> Result<Vec<Figures>, String> {
        let known = &self.known[&(changes.clone(), case.into())];
        let figures = |reading: &Reading| Figures::of(reading.objectives());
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
        known.into_iter().flat_map(|by_seed| by_seed.values().flatten()).collect()
    }

    /// The number of seeds on which a candidate has run the scenario, and its mean figures on those
    /// that did not fail.
    pub(super) fn overall(&self, changes: &Changes) -> (u64, Option<Figures>) {
        let seeds = self.known[&(changes.clone(), Condition::Scenario.into())].len();
        let readings = self.readings(changes, Condition::Scenario);
        let figures: Vec<_> = readings.iter().map(|one| Figures::of(one.objectives())).collect();
        (seeds as u64, (!figures.is_empty()).then(|| Figures::mean(&figures)))
    }
}
