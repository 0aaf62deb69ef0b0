//! Runs faults, and judges what they did to clients against a run without faults on the same seed.

use std::collections::BTreeMap;

use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_machine::statistics::average;
use hms_study::outcomes::{Reading, Size, Table};
use serde::Serialize;

use super::faults::{FaultSpace, Faults};
use super::problem::StressError;

/// With fewer successful requests at the end of a run without faults, a collapse cannot be detected.
const REQUESTS_MIN: f64 = 15.0;
/// Without SLOs, faults may add this much to the error rate.
pub(super) const ERROR_RATE_MAX: f64 = 0.01;

/// What faults can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Effect {
    /// Most requests still fail long after the faults have ended.
    Collapse,
    /// An SLO is missed that is met without faults, or else the error rate rises by a point.
    MissedSlo,
}

/// What faults did in one trial.
#[derive(Clone, Debug)]
pub(super) struct Damage {
    pub(super) error_rate: f64,
    /// Successful requests at the end of the run, as a share of those without faults.
    pub(super) goodput: f64,
    /// Positions of the watched SLOs that were missed.
    pub(super) missed: Vec<usize>,
    misses_objective: bool,
    has_collapsed: bool,
}

impl Damage {
    pub(super) fn has(&self, effect: Effect) -> bool {
        match effect {
            Effect::Collapse => self.has_collapsed,
            Effect::MissedSlo => self.misses_objective,
        }
    }

    pub(super) fn worst_effect(&self) -> Option<Effect> {
        [Effect::Collapse, Effect::MissedSlo].into_iter().find(|effect| self.has(*effect))
    }

    /// Orders faults by their effect, and then by their errors.
    pub(super) fn severity(&self) -> f64 {
        let collapse = 4.0 * f64::from(self.has(Effect::Collapse));
        collapse + 2.0 * f64::from(self.misses_objective) + self.error_rate
    }
}

/// The trials of a stress search.
pub(super) struct Probe<'a> {
    pub(super) space: &'a FaultSpace,
    table: &'a Table<'a>,
    /// The runs without faults.
    calm: BTreeMap<Seed, Reading>,
    /// Positions of the SLOs that all of them meet.
    pub(super) watched: Vec<usize>,
}

impl<'a> Probe<'a> {
    /// Runs the scenario without faults on all seeds that will be used.
    pub(super) fn new(
        space: &'a FaultSpace,
        table: &'a Table<'a>,
        seeds: &[Seed],
    ) -> Result<Self, StressError> {
        let inputs = space.inputs(&[], 1.0)?;
        let runs: Vec<Inputs> = seeds.iter().map(|seed| inputs.with_seed(*seed)).collect();
        let readings: Result<Vec<Reading>, String> =
            table.read(&runs, Size::Whole)?.into_iter().collect();
        let readings = readings
            .map_err(|why| StressError::Failed(format!("a run without faults fails: {why}")))?;
        let slos = &inputs.scenario().slos;
        let is_met = |at: &usize| {
            readings
                .iter()
                .all(|reading| reading.slos[*at].is_none_or(|value| slos[*at].goal.kept(value)))
        };
        let watched = (0..slos.len()).filter(is_met).collect();
        Ok(Probe { space, table, calm: seeds.iter().copied().zip(readings).collect(), watched })
    }

    /// The mean error rate without faults.
    pub(super) fn usual_error_rate(&self) -> f64 {
        average(self.calm.values().map(Reading::error_rate))
    }

    /// Whether enough requests succeed at the end of a run to detect a collapse.
    pub(super) fn can_detect_collapse(&self) -> bool {
        self.best_goodput() >= REQUESTS_MIN
    }

    /// How many of the runs without faults have collapsed, and how many there are.
    pub(super) fn collapsed_without_faults(&self) -> (usize, usize) {
        (self.calm.values().filter(|calm| self.has_collapsed(calm)).count(), self.calm.len())
    }

    fn has_collapsed(&self, calm: &Reading) -> bool {
        self.can_detect_collapse() && calm.impact.has_collapsed()
    }

    fn best_goodput(&self) -> f64 {
        self.calm.values().map(late_successes).fold(0.0, f64::max)
    }

    /// The damage of each of these faults on its seed, at a multiple of the load; `None` where the
    /// trial has failed.
    pub(super) fn run(
        &self,
        trials: &[(&Faults, Seed)],
        load: f64,
    ) -> Result<Vec<Option<Damage>>, StressError> {
        let mut runs = Vec::new();
        for (faults, seed) in trials {
            runs.push(self.space.inputs(faults, load)?.with_seed(*seed));
        }
        let readings = self.table.read(&runs, Size::Whole)?.into_iter().zip(trials);
        Ok(readings
            .map(|(reading, (_, seed))| Some(self.judge(&reading.ok()?, *seed, load)))
            .collect())
    }

    /// The damage of some faults on each of these seeds.
    pub(super) fn repeat(
        &self,
        faults: &Faults,
        seeds: &[Seed],
        load: f64,
    ) -> Result<Vec<Option<Damage>>, StressError> {
        self.run(&seeds.iter().map(|seed| (faults, *seed)).collect::<Vec<_>>(), load)
    }

    /// On how many of these seeds the faults have an effect.
    pub(super) fn count(
        &self,
        faults: &Faults,
        effect: Effect,
        seeds: &[Seed],
        load: f64,
    ) -> Result<usize, StressError> {
        Ok(self
            .repeat(faults, seeds, load)?
            .iter()
            .flatten()
            .filter(|damage| damage.has(effect))
            .count())
    }

    /// Whether the faults have an effect on at least `needed` of these seeds. The last seed runs
    /// only if it decides.
    pub(super) fn has_effect(
        &self,
        faults: &Faults,
        effect: Effect,
        (needed, seeds): (usize, &[Seed]),
        load: f64,
    ) -> Result<bool, StressError> {
        let (first, last) = seeds.split_at(seeds.len() - 1);
        let count = self.count(faults, effect, first, load)?;
        Ok(count >= needed || (count + 1 == needed && self.count(faults, effect, last, load)? == 1))
    }

    fn judge(&self, reading: &Reading, seed: Seed, load: f64) -> Damage {
        let calm = &self.calm[&seed];
        let slos = &self.space.original.scenario().slos;
        let is_missed =
            |at: &usize| reading.slos[*at].is_some_and(|value| !slos[*at].goal.kept(value));
        let missed: Vec<usize> = self.watched.iter().copied().filter(is_missed).collect();
        let misses_objective = if self.watched.is_empty() {
            reading.error_rate() > calm.error_rate() + ERROR_RATE_MAX
        } else {
            !missed.is_empty()
        };
        let usual = load * late_successes(calm);
        // A run that collapses anyway says nothing about the faults.
        let can_judge = self.can_detect_collapse() && !self.has_collapsed(calm);
        let goodput = if can_judge { late_successes(reading) / usual } else { 1.0 };
        let has_collapsed = can_judge && reading.impact.collapses_unlike(&calm.impact);
        Damage {
            error_rate: reading.error_rate(),
            goodput,
            missed,
            misses_objective,
            has_collapsed,
        }
    }
}

/// The requests that succeeded at the end of a run.
fn late_successes(reading: &Reading) -> f64 {
    reading.impact.entries.iter().map(|entry| entry.late_successes).sum()
}
