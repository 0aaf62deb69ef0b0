//! Runs candidates in the scenario, in the other conditions and under other faults, and remembers
//! their readings.
//!
//! **Contract.** [`Trials::count`] counts each candidate, case and seed once, whether the trial ran
//! or came from the cache on disk. So an interrupted search repeats its decisions from the cache,
//! and ends with the same result.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hms_evolve::run::Evaluation;
use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_study::outcomes::{Cases, Figure, Occasion, Paired, Reading, Size, Stopped, Table};
use hms_study::trials::Measured;

use super::recovery;
use crate::genes::space::Changes;
use crate::goals::figures::Figures;
use crate::goals::objective::Objective;
use crate::plan::SearchPlan;
use crate::plan::conditions::Condition;
use crate::plan::criteria::Criteria;
use crate::stress::faults::Faults;

/// The baseline as a candidate.
pub(crate) const BASELINE: &Changes = &Changes::new();

/// The variant of the scenario in which a trial runs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Case {
    Condition(Condition),
    /// These faults in place of the scenario's own.
    Faults(Faults),
}

impl Case {
    fn occasion(&self) -> Occasion {
        match self {
            Case::Condition(condition) => condition.occasion(),
            Case::Faults(_) => Occasion::Fault,
        }
    }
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

/// A candidate in a case at a size.
type Key = (Changes, Case, Size);

/// What the trials of a seed have given in each scenario, or why one failed.
type TrialResult = Result<(Vec<Reading>, Figures), String>;

fn with_figures(criteria: &Criteria, readings: Result<Vec<Reading>, String>) -> TrialResult {
    let readings = readings?;
    criteria.figures(&readings).map(|figures| (readings, figures))
}

/// The trials of a search.
pub(crate) struct Trials<'a> {
    pub(crate) plan: &'a SearchPlan,
    pub(crate) table: &'a Table<'a>,
    /// The phase of a campaign whose scenarios are run.
    pub(crate) phase: usize,
    /// The size at which trials are run and looked up.
    size: Size,
    /// The baseline's inputs in each case, or why the scenario cannot have its faults.
    cases: BTreeMap<Case, Result<Vec<Inputs>, String>>,
    known: BTreeMap<Key, BTreeMap<Seed, TrialResult>>,
    criteria: Criteria,
    count: u64,
}

impl<'a> Trials<'a> {
    pub(crate) fn new(plan: &'a SearchPlan, table: &'a Table<'a>) -> Self {
        Trials {
            plan,
            table,
            phase: 0,
            size: plan.sizes.search,
            cases: BTreeMap::new(),
            known: BTreeMap::new(),
            criteria: plan.criteria.clone(),
            count: 0,
        }
    }

    /// Turns to the scenarios of a phase, in which no earlier result counts.
    pub(crate) fn enter(&mut self, phase: usize) -> Result<(), Stopped> {
        self.phase = phase;
        self.cases.clear();
        self.known.clear();
        self.criteria.units = self.plan.units(phase, self.table)?;
        Ok(())
    }

    /// Does some work at another size.
    pub(crate) fn at<T>(&mut self, size: Size, work: impl FnOnce(&mut Self) -> T) -> T {
        let before = std::mem::replace(&mut self.size, size);
        let result = work(self);
        self.size = before;
        result
    }

    /// Goes on at another size.
    pub(crate) fn resize(&mut self, size: Size) {
        self.size = size;
    }

    fn key(&self, changes: &Changes, case: impl Into<Case>) -> Key {
        (changes.clone(), case.into(), self.size)
    }

    /// Counts the trials of stacks that are no candidates.
    pub(crate) fn count_others(&mut self, trials: usize) {
        self.count += trials as u64;
    }

    /// The mean of a figure for each of two inputs that are no candidates; `None` if a trial fails.
    pub(crate) fn compare_others(
        &mut self,
        sides: &[Inputs; 2],
        seeds: &[Seed],
        figure: fn(&Reading) -> f64,
    ) -> Result<Option<[f64; 2]>, Stopped> {
        let readings = self.table.rows(sides, seeds, self.size)?.concat();
        self.count_others(readings.len());
        let Ok(readings) = readings.into_iter().collect::<Result<Vec<_>, _>>() else {
            return Ok(None);
        };
        let mean = |side: &[Reading]| side.iter().map(figure).sum::<f64>() / seeds.len() as f64;
        Ok(Some(<[_; 2]>::from(readings.split_at(seeds.len())).map(mean)))
    }

    /// The single trials so far in which a candidate does harm in a figure, the largest first.
    pub(crate) fn harmed(&self, changes: &Changes, figure: Figure) -> Vec<(Size, Case, Seed)> {
        let mut found = Vec::new();
        for ((_, case, size), own) in self.known.iter().filter(|((known, ..), _)| known == changes)
        {
            let baseline = &self.known[&(BASELINE.clone(), case.clone(), *size)];
            for (seed, own) in own {
                if let (Some(Ok((baseline, _))), Ok((own, _))) = (baseline.get(seed), own)
                    && own[0].impact.harm_unlike(&baseline[0].impact) == Some(figure)
                {
                    found.push((*size, case.clone(), *seed));
                }
            }
        }
        found.sort_by_key(|(size, ..)| *size);
        found
    }

    /// Those of its collapses that have the present size.
    pub(crate) fn collapses(&self, changes: &Changes) -> Vec<(Case, Seed)> {
        let all = self.harmed(changes, Figure::Collapse).into_iter();
        all.filter(|(size, ..)| *size == self.size).map(|(_, case, seed)| (case, seed)).collect()
    }

    /// A candidate against the baseline in the first scenario of a case, on seeds that both have run.
    pub(crate) fn paired(
        &self,
        changes: &Changes,
        (case, seeds): (impl Into<Case>, &[Seed]),
    ) -> Paired {
        let case = case.into();
        let [baseline, own] =
            [BASELINE, changes].map(|row| &self.known[&self.key(row, case.clone())]);
        let first = |result: &'_ TrialResult| Some(Arc::clone(&result.as_ref().ok()?.0[0].impact));
        Paired::of_trials(
            case.occasion(),
            seeds.iter().map(|seed| (first(&baseline[seed]), first(&own[seed]))),
        )
    }

    /// Some seeds of a case that has been run, in its first scenario; `None` if that is not valid.
    pub(crate) fn cases(&self, case: &Case, seeds: Vec<Seed>, size: Size) -> Option<Cases> {
        let baseline = self.cases[case].as_ref().ok()?[0].clone();
        let episode = seeds.first().and_then(|seed| baseline.scenario().episode(*seed));
        let condition = match (case, episode) {
            (Case::Faults(faults), _) => format!("when {}", self.plan.faults.clause(faults)),
            (Case::Condition(_), Some(episode)) => format!("when {}", episode.text),
            (Case::Condition(condition), None) => condition.phrase().to_owned(),
        };
        Some(Cases { baseline, seeds, size, occasion: case.occasion(), condition })
    }

    /// The number of [`Trials::collapses`] of a candidate, once it has run those of another.
    pub(crate) fn collapses_in(
        &mut self,
        changes: &Changes,
        hazards: &[(Case, Seed)],
    ) -> Result<usize, Stopped> {
        self.run_each(
            hazards.iter().map(|(case, seed)| (changes, case.clone(), std::slice::from_ref(seed))),
        )?;
        Ok(self.collapses(changes).len())
    }

    /// Sets the objectives, which may depend on the first trials of the baseline.
    pub(crate) fn set_objectives(&mut self, objectives: Vec<Objective>) {
        self.criteria.objectives = objectives;
        for result in self.known.values_mut().flat_map(BTreeMap::values_mut) {
            *result = with_figures(&self.criteria, result.clone().map(|(reading, _)| reading));
        }
    }

    pub(crate) fn criteria(&self) -> &Criteria {
        &self.criteria
    }

    /// Those of the seeds on which a candidate has run the scenario.
    pub(crate) fn seeds_run(&self, changes: &Changes, seeds: &[Seed]) -> Vec<Seed> {
        let known = self.known.get(&self.key(changes, Condition::Scenario));
        let has_run = |seed: &Seed| known.is_some_and(|known| known.contains_key(seed));
        seeds.iter().copied().filter(has_run).collect()
    }

    /// The times of a candidate's faults on seeds of the scenario that it has run.
    pub(crate) fn faults(&self, changes: &Changes, seeds: &[Seed]) -> recovery::Faults {
        let known = &self.known[&self.key(changes, Condition::Scenario)];
        let mut faults = recovery::Faults(Vec::new());
        for seed in seeds {
            for (scenario, reading) in known[seed].iter().flat_map(|result| &result.0).enumerate() {
                faults.add((scenario == 0).then_some(*seed), reading.restorations());
            }
        }
        faults
    }

    /// Trials so far.
    pub(crate) fn count(&self) -> u64 {
        self.count
    }

    /// Runs the candidates, and the baseline, on all seeds of the cases that they have not met.
    pub(crate) fn run<C: Clone + Into<Case>>(
        &mut self,
        candidates: &[Changes],
        batches: &[(C, &[Seed])],
    ) -> Result<(), Stopped> {
        let runs = candidates.iter().chain([BASELINE]).flat_map(|changes| {
            batches.iter().map(move |(case, seeds)| (changes, case.clone().into(), *seeds))
        });
        self.run_each(runs)
    }

    /// Runs each candidate on seeds of its own.
    pub(crate) fn run_each<'r>(
        &mut self,
        runs: impl Iterator<Item = (&'r Changes, Case, &'r [Seed])>,
    ) -> Result<(), Stopped> {
        let mut missing: BTreeMap<Key, BTreeSet<Seed>> = BTreeMap::new();
        for (changes, case, seeds) in runs {
            let key = self.key(changes, case);
            let known = self.known.entry(key.clone()).or_default();
            for seed in seeds.iter().filter(|seed| !known.contains_key(seed)) {
                missing.entry(key.clone()).or_default().insert(*seed);
            }
        }
        let keys: Vec<&Key> = missing.keys().collect();
        self.prepare_cases(keys.iter().map(|(_, case, _)| case));
        let cases = &self.cases;
        let space = &self.plan.space;
        let inputs = self.table.runner().map(&keys, |(changes, case, _)| {
            let baseline = cases[case].as_ref().map_err(Clone::clone);
            let changed = |inputs: &Inputs| inputs.with_stack(space.apply(changes));
            baseline.map(|baseline| Vec::from_iter(baseline.iter().map(changed)))
        });
        let mut runs = Vec::new();
        for ((key, seeds), inputs) in missing.iter().zip(&inputs) {
            for &seed in seeds {
                match inputs {
                    Ok(inputs) => runs.push((self.cost(key, seed), key, inputs, seed)),
                    Err(why) => self.store(key, seed, Err(why.clone())),
                }
            }
        }
        // The other threads would wait for a long trial that begins last.
        runs.sort_by(|first, second| second.0.total_cmp(&first.0));
        let seeded = runs.iter().flat_map(|(_, _, inputs, seed)| {
            inputs.iter().map(|scenario| scenario.with_seed(*seed))
        });
        let mut readings = self.table.read(&Vec::from_iter(seeded), self.size)?;
        self.count += readings.len() as u64;
        for (_, key, inputs, seed) in runs {
            self.store(key, seed, readings.drain(..inputs.len()).collect());
        }
        Ok(())
    }

    fn store(&mut self, key: &Key, seed: Seed, readings: Result<Vec<Reading>, String>) {
        self.known
            .entry(key.clone())
            .or_default()
            .insert(seed, with_figures(&self.criteria, readings));
    }

    /// Makes the baseline's inputs for those of the cases that are new.
    fn prepare_cases<'c>(&mut self, cases: impl Iterator<Item = &'c Case>) {
        let new = BTreeSet::from_iter(cases.filter(|case| !self.cases.contains_key(case)));
        let new = Vec::from_iter(new);
        let inputs = self.table.runner().map(&new, |case| match case {
            Case::Condition(condition) => Ok(self.plan.conditions[self.phase][condition].clone()),
            Case::Faults(faults) => match self.plan.faults.inputs(faults, 1.0) {
                Ok(inputs) => Ok(vec![inputs]),
                Err(why) => Err(why.to_string()),
            },
        });
        self.cases.extend(new.into_iter().cloned().zip(inputs));
    }

    /// A guess at how long a trial takes, for comparisons only. Failures cause retries, so it grows
    /// with the candidate's error rate so far and with the baseline's on this seed. What is not
    /// known counts as the worst.
    fn cost(&self, (changes, case, _): &Key, seed: Seed) -> f64 {
        let own = self.readings(changes, Condition::Scenario);
        let own = own.iter().map(|reading| reading.error_rate()).reduce(f64::max);
        let baseline = self.known.get(&self.key(BASELINE, case.clone()));
        let baseline =
            baseline.and_then(|known| Some(known.get(&seed)?.as_ref().ok()?.1.error_rate));
        (own.unwrap_or(1.0) + 0.01) * (baseline.unwrap_or(1.0) + 0.01)
    }

    /// The figures of a candidate on seeds of a case that it has run, or why one of the trials
    /// failed.
    pub(crate) fn figures(
        &self,
        changes: &Changes,
        (case, seeds): (impl Into<Case>, &[Seed]),
    ) -> Result<Vec<Figures>, String> {
        let known = &self.known[&self.key(changes, case)];
        let figures = |(_, figures): &(_, Figures)| figures.clone();
        seeds.iter().map(|seed| known[seed].as_ref().map(figures).map_err(Clone::clone)).collect()
    }

    /// The mean of [`Trials::figures`].
    pub(crate) fn mean(
        &self,
        changes: &Changes,
        batch: (impl Into<Case>, &[Seed]),
    ) -> Result<Figures, String> {
        self.figures(changes, batch).map(|figures| self.criteria.over(&figures))
    }

    /// A candidate by the goals of a campaign; empty without one, or unless it has run these seeds.
    pub(crate) fn evaluation(&self, changes: &Changes, seeds: &[Seed]) -> Evaluation {
        let has_run = |_: &_| self.seeds_run(changes, seeds).len() == seeds.len();
        let Some(goals) = self.criteria.stated.as_ref().filter(has_run) else {
            return Evaluation::default();
        };
        goals.evaluate(&self.cells(changes, seeds))
    }

    /// See [`Figures::beside`]. A trial that has failed gives the only cell.
    pub(crate) fn cells(&self, changes: &Changes, seeds: &[Seed]) -> Vec<Measured> {
        match [changes, BASELINE].map(|side| self.mean(side, (Condition::Scenario, seeds))) {
            [Ok(own), Ok(baseline)] => own.beside(&baseline),
            [Err(why), _] | [_, Err(why)] => vec![Err(why)],
        }
    }

    /// A candidate's reading on a seed of the first scenario.
    pub(crate) fn reading(&self, changes: &Changes, seed: Seed) -> Option<&Reading> {
        let known = self.known.get(&self.key(changes, Condition::Scenario))?;
        known.get(&seed)?.as_ref().ok()?.0.first()
    }

    /// A candidate's readings in the first scenario of a case, on all seeds that gave one.
    pub(crate) fn readings(&self, changes: &Changes, case: impl Into<Case>) -> Vec<&Reading> {
        let known = self.known.get(&self.key(changes, case));
        known
            .into_iter()
            .flat_map(|by_seed| by_seed.values().flatten())
            .map(|result| &result.0[0])
            .collect()
    }

    /// The number of seeds on which a candidate has run the scenario, and its mean figures on those
    /// that did not fail.
    pub(crate) fn overall(&self, changes: &Changes) -> (u64, Option<Figures>) {
        let known = &self.known[&self.key(changes, Condition::Scenario)];
        let figures: Vec<_> = known.values().flatten().map(|result| result.1.clone()).collect();
        (known.len() as u64, (!figures.is_empty()).then(|| self.criteria.over(&figures)))
    }
}
