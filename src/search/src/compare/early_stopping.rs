//! Measures what early stopping saves. The same search runs twice, from several master seeds: once
//! with every candidate on every search seed, and once with the campaign's early stopping, on a
//! share of the trials that the first one took.
//!
//! The search with early stopping goes on until its share is spent, so the trials saved on one
//! candidate go to others. Both choices run on the same held-out seeds. One master seed is one
//! experiment, so the interval over several of them is over master seeds.

use std::path::Path;

use hms_evolve::Rng;
use hms_evolve::proof::bootstrap::{Bootstrap, Interval};
use hms_machine::Seed;
use hms_results::Build;
use hms_study::outcomes::Table;
use hms_study::trials::Step;

use super::{Harness, Progress, Searched};
use crate::campaign::settings::{Settings, StoppingRule};
use crate::plan::seeds::Seeds;
use crate::plan::{SearchError, SearchPlan};
use crate::rating::trials::Trials;
use crate::storage::{EvolveError, open_log};

/// A search that was run both ways from one master seed.
#[derive(Clone, Debug)]
pub struct EarlyStoppingRound {
    /// The master seed.
    pub master_seed: Seed,
    /// With early stopping.
    pub stopping: Searched,
    /// With every candidate on every search seed.
    pub complete: Searched,
    /// Loss of the baseline on the same held-out seeds; `None` if it fails.
    pub base: Option<f64>,
    /// Share of the loss of the complete search's choice that the choice with early stopping
    /// avoids.
    pub improvement: Option<Interval>,
}

impl EarlyStoppingRound {
    /// Whether the complete search's choice meets the constraints and the one with early stopping
    /// does not: it breaks one, or there is none.
    pub fn breaks(&self) -> bool {
        let keeps = |side: &Searched| side.loss().is_some() && side.evaluation.violation() <= 0.0;
        keeps(&self.complete) && !keeps(&self.stopping)
    }
}

/// All rounds.
#[derive(Clone, Debug)]
pub struct EarlyStoppingComparison {
    /// By master seed.
    pub rounds: Vec<EarlyStoppingRound>,
    /// By what share the loss is lower with early stopping, over all master seeds. The interval is
    /// over master seeds; with a single one, over its held-out seeds.
    pub improvement: Option<Interval>,
}

impl EarlyStoppingComparison {
    /// How many times as many trials all complete searches took.
    pub fn times(&self) -> f64 {
        let sum = |trials: fn(&EarlyStoppingRound) -> u64| {
            self.rounds.iter().map(trials).sum::<u64>() as f64
        };
        sum(|round| round.complete.progress.trials)
            / sum(|round| round.stopping.progress.trials).max(1.0)
    }

    /// For how many master seeds the choice with early stopping breaks a constraint that the other
    /// choice keeps.
    pub fn broken(&self) -> usize {
        self.rounds.iter().filter(|round| round.breaks()).count()
    }
}

/// How to run it.
pub struct EarlyStoppingOptions<'a> {
    /// Master seeds of the rounds.
    pub master_seeds: &'a [Seed],
    /// Share of the trials of a complete search after which one with early stopping ends, as soon
    /// as its generation is complete and all evaluations in progress have finished; above 0, at
    /// most 1. The first population is measured in any case.
    pub share: f64,
    /// A log of trials, so that an interrupted experiment does not run them again.
    pub cells: Option<&'a Path>,
    /// Threads; 0: one per core. Results do not depend on it.
    pub jobs: usize,
    /// The program.
    pub build: &'a Build,
    /// Called at every step of a trial, from any thread; it returns false to stop.
    pub watch: &'a (dyn Fn(Step) -> bool + Sync),
    /// Called for every generation, with the master seed and whether the search stops candidates
    /// early.
    pub show: &'a dyn Fn(Seed, bool, Progress),
}

/// Runs a plan with one objective both ways, under its last conditions.
///
/// # Errors
/// [`SearchError`]: the log cannot be used, the baseline fails, or it was stopped.
///
/// # Panics
/// Unless the plan has one objective, and the share is in range.
pub fn compare_early_stopping(
    plan: &SearchPlan,
    options: EarlyStoppingOptions<'_>,
) -> Result<EarlyStoppingComparison, SearchError> {
    assert_eq!(plan.objectives().len(), 1, "one objective");
    let EarlyStoppingOptions { master_seeds, share, cells, jobs, build, watch, show } = options;
    assert!(share > 0.0 && share <= 1.0, "{share} is not a share");
    let (cache, _lock) = open_log(cells, build)?;
    let table = Table::new(&cache, jobs, watch).map_err(EvolveError::from)?;

    // All master seeds are checked before the first round, whose results would be lost otherwise.
    let trials = Trials::in_phase(plan, &table, plan.last_phase())?;
    for &master_seed in master_seeds {
        let seeded = rival(plan, Settings { master_seed, ..plan.settings.unlimited() })?;
        let baseline = std::slice::from_ref(plan.inputs().stack());
        seeded.check_baseline(&trials.measure(baseline, &seeded.seeds.search)?[0])?;
    }
    let rounds = master_seeds.iter().map(|seed| round(plan, &table, *seed, share, show));
    let measured: Result<Vec<_>, SearchError> = rounds.collect();
    // An interrupted experiment relies on the log, so a failure to write it is reported.
    if let Some(error) = cache.take_error() {
        return Err(EvolveError::from(error).into());
    }
    let rounds = measured?;
    let losses: Vec<(f64, f64)> = rounds
        .iter()
        .filter_map(|round| Some((round.complete.loss()?, round.stopping.loss()?)))
        .collect();
    let statistic = |drawn: &[usize]| {
        let sum =
            |side: fn(&(f64, f64)) -> f64| drawn.iter().map(|&row| side(&losses[row])).sum::<f64>();
        let complete = sum(|pair| pair.0);
        let stopping = sum(|pair| pair.1);
        if complete == stopping { 0.0 } else { (complete - stopping) / complete.abs() }
    };
    let mut rng = Rng::new(plan.seed.derive("evolve/races", 0), 0);
    let improvement = match rounds.as_slice() {
        // A single value has no spread, and would seem certain.
        [only] => only.improvement,
        _ => Bootstrap::default().interval(losses.len(), statistic, &mut rng),
    };
    Ok(EarlyStoppingComparison { rounds, improvement })
}

fn rival(plan: &SearchPlan, settings: Settings) -> Result<SearchPlan, SearchError> {
    Ok(plan.rival(plan.last_phase(), settings, plan.space.clone(), plan.objectives())?)
}

fn round(
    plan: &SearchPlan,
    table: &Table<'_>,
    master_seed: Seed,
    share: f64,
    show: &dyn Fn(Seed, bool, Progress),
) -> Result<EarlyStoppingRound, SearchError> {
    let seeds = Seeds::held_out_of(master_seed, plan.settings.held_out as usize);
    let harness = Harness::new(plan, table, &seeds)?;
    let search = |settings: Settings, stops: bool| -> Result<Searched, SearchError> {
        let show = |progress| show(master_seed, stops, progress);
        Ok(harness.search(&rival(plan, settings)?, Vec::new(), &show)?)
    };

    let usual = Settings { master_seed, ..plan.settings.unlimited() };
    let (first, most) = usual.seeds;
    let never =
        Settings { stopping_rule: StoppingRule::Never, seeds: (most, most), ..usual.clone() };
    let complete = search(never, false)?;

    // The trials end it first, unless it finds no new candidates.
    let trials = Some((share * complete.progress.trials as f64) as u64);
    let generations = usual.generations.saturating_mul(2 * most.div_ceil(first));
    let stopping = search(Settings { trials, generations, ..usual }, true)?;

    let base = harness.measure(Some(plan.inputs().stack().clone()))?.loss();
    let base = base.filter(|loss| loss.is_finite());
    let improvement =
        plan.criteria.goals().gains(&complete.measurements, &stopping.measurements)[0];
    Ok(EarlyStoppingRound { master_seed, stopping, complete, base, improvement })
}
