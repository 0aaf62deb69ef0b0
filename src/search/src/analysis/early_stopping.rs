//! Measures what early stopping saves. The same search runs twice, from several master seeds: once
//! with every candidate on every search seed, and once with the campaign's early stopping, on a
//! share of the trials that the first one took.
//!
//! Both have the same genes, starts and population, and neither ends early for lack of progress or
//! at a target. The complete search has the campaign's generations. The search with early stopping
//! also starts on few seeds. It continues until its share is spent, so that the trials saved on one
//! candidate are spent on others: a share of the trials should give the same quality. Both choose
//! on the same validation seeds, and both choices run on the same held-out seeds, so that they are
//! compared pair by pair. One master seed is one experiment: the interval over several of them
//! resamples master seeds, and not single seeds.

use std::fs;
use std::path::Path;

use hms_evolve::Rng;
use hms_evolve::noise::seeds::{Decision, SeedPlan};
use hms_evolve::proof::bootstrap::{Bootstrap, Interval};
use hms_inputs::files::FileError;
use hms_inputs::lock::Lock;
use hms_machine::Seed;
use hms_results::Build;
use hms_study::cache::{Cache, ProgramId};
use hms_study::trials::Step;

use crate::analysis::contenders::pairs;
use crate::campaign::SearchCampaign;
use crate::campaign::settings::StoppingRule;
use crate::evaluation::{Evaluator, Stopped};
use crate::search::stated::{Progress, control_search};
use crate::search::verdict::improvement;
use crate::storage::EvolveError;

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
    pub show: &'a mut dyn FnMut(Seed, bool, Progress),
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
    let (cache, _lock) = match cells {
        Some(path) => {
            // A file of any other kind is not renamed.
            if !Cache::is_log(path)? {
                return Err(EvolveError::LogForeign { path: path.to_owned() });
            }
            let lock = lock(path)?;
            (Cache::open(path, &ProgramId::here(build))?, Some(lock))
        }
        None => (Cache::new(), None),
    };
    let evaluator = campaign.evaluator(campaign.last_scenarios(), &cache, jobs, watch);
    let evaluator = campaign
        .with_relative_units(evaluator.map_err(EvolveError::Threads)?)
        .map_err(|Stopped| EvolveError::Interrupted)?;
    let measured = rounds(campaign, &evaluator, (master_seeds, share), show);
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
        let (complete, stopping) = (sum(|pair| pair.0), sum(|pair| pair.1));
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

fn rounds(
    campaign: &SearchCampaign,
    evaluator: &Evaluator<'_>,
    (master_seeds, share): (&[Seed], f64),
    show: &mut dyn FnMut(Seed, bool, Progress),
) -> Result<Vec<EarlyStoppingRound>, EvolveError> {
    // All master seeds are checked before the first round, whose results would be lost otherwise.
    for &master_seed in master_seeds {
        let search = SeedPlan::new(master_seed).search;
        let seeds = Vec::from_iter((0..campaign.settings.seeds.1).map(|index| search.get(index)));
        let cells = evaluator.measure(std::slice::from_ref(campaign.genes.base()), &seeds);
        campaign.baseline_failure(
            &cells.map_err(|Stopped| EvolveError::Interrupted)?[0],
            master_seed,
        )?;
    }
    let rounds: Result<Vec<EarlyStoppingRound>, Stopped> = master_seeds
        .iter()
        .map(|&master_seed| round(campaign, evaluator, (master_seed, share), &mut *show))
        .collect();
    rounds.map_err(|Stopped| EvolveError::Interrupted)
}

/// Two processes must not append to one log.
fn lock(cells: &Path) -> Result<Lock, EvolveError> {
    if let Some(folder) = cells.parent().filter(|folder| !folder.as_os_str().is_empty()) {
        fs::create_dir_all(folder).map_err(FileError::new("make", folder))?;
    }
    let path = cells.with_added_extension("lock");
    let lock = Lock::try_take(&path).map_err(FileError::new("lock", &path))?;
    lock.ok_or_else(|| EvolveError::LogBusy { path: cells.to_owned() })
}

fn round(
    campaign: &SearchCampaign,
    evaluator: &Evaluator<'_>,
    (master_seed, share): (Seed, f64),
    show: &mut dyn FnMut(Seed, bool, Progress),
) -> Result<EarlyStoppingRound, Stopped> {
    let mut stopping = campaign.without_phases(evaluator.scenarios());
    stopping.settings.master_seed = master_seed;
    (stopping.settings.trials, stopping.settings.patience, stopping.settings.target) =
        (None, None, None);
    let mut complete = stopping.clone();
    complete.settings.stopping_rule = StoppingRule::Never;
    complete.settings.seeds.0 = complete.settings.seeds.1;
    let complete =
        control_search(&complete, &[], evaluator, |progress| show(master_seed, false, progress))?;
    stopping.settings.trials = Some((share * complete.0.trials as f64) as u64);
    // A new candidate runs on the first seeds at least, so the limit on trials ends the search
    // before this number of generations, even if half of the candidates are known ones. It is
    // needed for a search that finds no new candidates, which takes no trials.
    let (first, most) = stopping.settings.seeds;
    stopping.settings.generations =
        stopping.settings.generations.saturating_mul(2 * most.div_ceil(first));
    let found = [
        control_search(&stopping, &[], evaluator, |progress| show(master_seed, true, progress))?,
        complete,
    ];
    let seeds = SeedPlan::new(master_seed);
    let (found, seeds) = seeds.held_out.open(Decision::final_choice(found, seeds.validation));
    let seeds: Vec<Seed> = (0..campaign.settings.held_out).map(|index| seeds.get(index)).collect();
    let mut cells = Vec::new();
    let mut chosen = Vec::new();
    for (control, winner) in &found {
        let given = match winner {
            Some(knee) => evaluator.measure(std::slice::from_ref(knee), &seeds)?.remove(0),
            None => Vec::new(),
        };
        let evaluation = campaign.goals.evaluate(&given);
        let (loss, violation) = (evaluation.objectives.first().copied(), evaluation.violation());
        chosen.push(SearchOutcome {
            trials: control.trials,
            generations: control.generation,
            loss,
            violation,
        });
        cells.push(given);
    }
    let base = evaluator.measure(std::slice::from_ref(campaign.genes.base()), &seeds)?.remove(0);
    let base =
        campaign.goals.evaluate(&base).objectives.first().copied().filter(|loss| loss.is_finite());
    let mut rng = Rng::new(master_seed.derive("evolve/races", 1), 0);
    let both = pairs(&campaign.goals, &cells[1], &cells[0], 0);
    let improvement = improvement(campaign.goals.targets[0].aggregate, &both, &mut rng);
    let (complete, stopping) = (chosen.remove(1), chosen.remove(0));
    Ok(EarlyStoppingRound { master_seed, stopping, complete, base, improvement })
}
