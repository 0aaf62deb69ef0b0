//! Measures what early stopping saves. The same search runs twice, from several master seeds: once
//! with every candidate on every search seed, and once with the campaign's early stopping, on a
//! share of the trials that the first one took.
//!
//! The search with early stopping goes on until its share is spent, so the trials saved on one
//! candidate go to others. Both choices run on the same held-out seeds. One master seed is one
//! experiment, so the interval over several of them is over master seeds.

use std::path::Path;

use hms_evolve::Rng;
use hms_evolve::noise::seeds::SeedPlan;
use hms_evolve::proof::bootstrap::{Bootstrap, Interval};
use hms_machine::Seed;
use hms_results::Build;
use hms_study::outcomes::seeds::first_seeds;
use hms_study::outcomes::{Stopped, Table};
use hms_study::trials::Step;

use super::control::{Progress, control_search};
use crate::campaign::SearchCampaign;
use crate::campaign::settings::StoppingRule;
use crate::goals::evaluator::Evaluator;
use crate::plan::seeds::Seeds;
use crate::storage::{EvolveError, open_log};

/// A search that was run both ways from one master seed.
#[derive(Clone, Debug)]
pub struct EarlyStoppingRound {
    /// The master seed.
    pub master_seed: Seed,
    /// With early stopping.
    pub stopping: SearchOutcome,
    /// With every candidate on every search seed.
    pub complete: SearchOutcome,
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
        let keeps = |side: &SearchOutcome| side.loss.is_some() && side.violation <= 0.0;
        keeps(&self.complete) && !keeps(&self.stopping)
    }
}

/// The result of one of the two.
#[derive(Clone, Debug)]
pub struct SearchOutcome {
    /// Trials of the search; those of the choice among its finalists are not among them.
    pub trials: u64,
    /// Generations of the search after its first population.
    pub generations: u64,
    /// Loss of the choice on held-out seeds; `None` where there is none.
    pub loss: Option<f64>,
    /// By how much it violates the constraints there; 0 or less if they hold.
    pub violation: f64,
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
        sum(|round| round.complete.trials) / sum(|round| round.stopping.trials).max(1.0)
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

/// Runs a campaign with one objective both ways, under its last conditions.
///
/// # Errors
/// [`EvolveError`], if the log cannot be used or threads cannot be started;
/// [`EvolveError::BaseFails`]; [`EvolveError::Interrupted`] if it was stopped.
///
/// # Panics
/// If the campaign has several objectives, or the share is out of range.
pub fn compare_early_stopping(
    campaign: &SearchCampaign,
    options: EarlyStoppingOptions<'_>,
) -> Result<EarlyStoppingComparison, EvolveError> {
    assert_eq!(campaign.goals.targets.len(), 1, "one objective");
    let EarlyStoppingOptions { master_seeds, share, cells, jobs, build, watch, show } = options;
    assert!(share > 0.0 && share <= 1.0, "{share} is not a share");
    let (cache, _lock) = open_log(cells, build)?;
    let table = Table::new(&cache, jobs, watch)?;
    let evaluator = campaign.evaluator(&table)?;
    // All master seeds are checked before the first round, whose results would be lost otherwise.
    for &master_seed in master_seeds {
        let seeds = first_seeds(
            &SeedPlan::new(master_seed).search,
            campaign.settings.most_seeds() as usize,
        );
        let measurements =
            evaluator.measure(std::slice::from_ref(campaign.genes.base()), &seeds)?;
        campaign.baseline_failure(&measurements[0], master_seed)?;
    }
    let rounds = master_seeds.iter().map(|seed| round(campaign, &evaluator, *seed, share, show));
    let measured: Result<Vec<_>, Stopped> = rounds.collect();
    // An interrupted experiment relies on the log, so a failure to write it is reported.
    if let Some(error) = cache.take_error() {
        return Err(error.into());
    }
    let rounds = measured?;
    let losses: Vec<(f64, f64)> = rounds
        .iter()
        .filter_map(|round| Some((round.complete.loss?, round.stopping.loss?)))
        .collect();
    let statistic = |drawn: &[usize]| {
        let sum =
            |side: fn(&(f64, f64)) -> f64| drawn.iter().map(|&row| side(&losses[row])).sum::<f64>();
        let complete = sum(|pair| pair.0);
        let stopping = sum(|pair| pair.1);
        if complete == stopping { 0.0 } else { (complete - stopping) / complete.abs() }
    };
    let mut rng = Rng::new(campaign.settings.master_seed.derive("evolve/races", 0), 0);
    let improvement = match rounds.as_slice() {
        // A single value has no spread, and would seem certain.
        [only] => only.improvement,
        _ => Bootstrap::default().interval(losses.len(), statistic, &mut rng),
    };
    Ok(EarlyStoppingComparison { rounds, improvement })
}

fn round(
    campaign: &SearchCampaign,
    evaluator: &Evaluator<'_>,
    master_seed: Seed,
    share: f64,
    show: &dyn Fn(Seed, bool, Progress),
) -> Result<EarlyStoppingRound, Stopped> {
    let goals = &campaign.goals;
    let seeds = Seeds::held_out_of(master_seed, campaign.settings.held_out as usize);
    let search = |campaign: &SearchCampaign, stops: bool| {
        let show = |progress| show(master_seed, stops, progress);
        let (Progress { trials, generation }, winner) =
            control_search(campaign, &[], evaluator.table, &show)?;
        let measurements = evaluator.measure(winner.as_slice(), &seeds)?.pop().unwrap_or_default();
        let evaluation = goals.evaluate(&measurements);
        let loss = evaluation.objectives.first().copied();
        Ok((
            SearchOutcome {
                trials,
                generations: generation,
                loss,
                violation: evaluation.violation(),
            },
            measurements,
        ))
    };
    let mut stopping = campaign.without_limits(evaluator.scenarios);
    stopping.settings.master_seed = master_seed;
    let (first, most) = stopping.settings.seeds;
    let mut complete = stopping.clone();
    complete.settings.stopping_rule = StoppingRule::Never;
    complete.settings.seeds.0 = most;
    let (complete, of_complete) = search(&complete, false)?;
    stopping.settings.trials = Some((share * complete.trials as f64) as u64);
    // The trials end it first, unless it finds no new candidates.
    stopping.settings.generations =
        stopping.settings.generations.saturating_mul(2 * most.div_ceil(first));
    let (stopping, of_stopping) = search(&stopping, true)?;
    let base = &evaluator.measure(std::slice::from_ref(campaign.genes.base()), &seeds)?[0];
    let base = goals.evaluate(base).objectives.first().copied().filter(|loss| loss.is_finite());
    let improvement = goals.gains(&of_complete, &of_stopping)[0];
    Ok(EarlyStoppingRound { master_seed, stopping, complete, base, improvement })
}
