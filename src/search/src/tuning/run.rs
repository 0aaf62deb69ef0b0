//! Runs a complete search of a scenario: checks that something fails, searches, chooses, confirms,
//! and writes the folder.

use std::path::Path;
use std::time::{Duration, Instant};

use hms_evolve::noise::seeds::{Decision, Role, SeedPlan, Seeds};
use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_results::Build;
use hms_scenario::model::{Arrivals, Slo, SloGoal, SloScope};
use hms_study::cache::{Cache, ProgramId};
use hms_study::trials::Step;

use super::attack::{self, CASES_MAX, StressCase, StressTest};
use super::choice::{self, Choice, VALIDATION_SEEDS};
use super::conditions::Condition;
use super::figures::{Figures, Objective, Scoring};
use super::problem::{TuningError, TuningProblem};
use super::rating::{FAULT_SEEDS, Sample};
use super::result::{Change, TuningResult};
use super::search::{SEARCH_SEEDS, SEARCH_SEEDS_MAX, Search, SearchEnd};
use super::space::Changes;
use super::trials::{BASELINE, Trials};
use super::verdict::{self, HELD_OUT_SEEDS};
use super::{report, tables};
use crate::evaluation::remote::Workers;
use crate::evaluation::{Combination, Evaluator, NamedScenario, Stopped};
use crate::storage::{CELLS, EvolveError, Folder, Opening};
use crate::stress::faults::Faults;

/// Below this error rate nothing fails: one request in 100,000.
const ERROR_RATE_MIN: f64 = 1e-5;
/// The excess of a trial stops growing at about this many error budgets. Beyond them it is the same
/// for better and worse candidates.
const ERROR_BUDGETS_MAX: f64 = 10.0;
/// With a time limit, the search leaves this many times the expected time of choice and verdict.
const TIME_RESERVE: f64 = 1.5;

/// The most weaknesses that one attack adds to the search.
const WEAKNESSES_PER_ATTACK: usize = 2;

/// How to run a search of a scenario.
pub struct TuningOptions<'a> {
    /// The folder of the results.
    pub out: &'a Path,
    /// How to treat a folder that holds a search.
    pub opening: Opening,
    /// Threads; 0: one per core. Results do not depend on it.
    pub jobs: usize,
    /// Other machines that run the trials in place of these threads, with the same results.
    pub workers: Option<&'a dyn Workers>,
    /// The search ends early enough for choice and verdict to be done after about this time.
    pub time: Option<Duration>,
    /// The program.
    pub build: &'a Build,
    /// Called at every step of a trial, from any thread; it returns false to stop.
    pub watch: &'a (dyn Fn(Step) -> bool + Sync),
    /// Called before every generation and phase.
    pub show: &'a dyn Fn(TuningProgress),
}

/// What a search is doing.
#[derive(Clone, Copy, Debug)]
pub enum Phase {
    /// It runs the offspring of a generation.
    Searching {
        /// Number of the generation, from 1.
        generation: usize,
        /// The baseline's error rate on the search seeds.
        baseline: f64,
        /// That of the best candidate so far.
        best: f64,
    },
    /// It looks for other faults under which the best candidate is worse than the baseline.
    Stressing,
    /// It chooses the winner and removes needless changes.
    Choosing,
    /// It compares the winner with the baseline on held-out seeds.
    Confirming,
}

/// How far a search has come.
#[derive(Clone, Copy, Debug)]
pub struct TuningProgress {
    /// What it is doing.
    pub phase: Phase,
    /// Trials so far.
    pub done: u64,
    /// About how many there will be in all.
    pub expected: u64,
}

/// Runs a search. In a folder that holds the same search, trials that are known are not run again.
///
/// # Errors
/// [`TuningError`]; after [`EvolveError::Stopped`] the same call continues the search.
pub fn tune(
    problem: &TuningProblem,
    options: &TuningOptions<'_>,
) -> Result<TuningResult, TuningError> {
    let began = Instant::now();
    // Before a folder is made, which would hold nothing.
    refuse_if_nothing_fails(problem, options)?;
    let folder = Folder::take_for_scenario(&problem.identity(), options.out, options.opening)?;
    let cache = Cache::open(&folder.path.join(CELLS), &ProgramId::here(options.build))
        .map_err(EvolveError::from)?;
    report::begin(&folder.path, problem).map_err(EvolveError::from)?;
    let evaluator = evaluator(problem, &cache, options)?;
    let mut run = Run {
        problem,
        options,
        folder: &folder.path,
        began,
        trials: Trials::new(problem, &evaluator),
    };
    let result = evaluator.fill_idle_cores(&last_runs_of_baseline(problem), || run.complete());
    // A search that was interrupted relies on the log, so a failure to write it comes first.
    if let Some(error) = cache.take_error() {
        return Err(EvolveError::from(error).into());
    }
    check_workers(&evaluator)?;
    let result = TuningResult { trials_run: cache.computed_and_known().0, ..result? };
    report::write(&folder.path, problem, &result).map_err(EvolveError::from)?;
    Ok(result)
}

fn evaluator<'a>(
    problem: &TuningProblem,
    cache: &'a Cache,
    options: &TuningOptions<'a>,
) -> Result<Evaluator<'a>, EvolveError> {
    let scenario = NamedScenario { name: problem.name(), inputs: problem.inputs().clone() };
    // With workers, each thread waits for one trial.
    let threads = options.workers.map_or(options.jobs, Workers::slots);
    let evaluator =
        Evaluator::new(vec![scenario], Combination::Mean, cache, threads, options.watch);
    Ok(evaluator.map_err(EvolveError::Threads)?.with_workers(options.workers))
}

/// The baseline's trials on the validation and held-out seeds, which every search ends with.
fn last_runs_of_baseline(problem: &TuningProblem) -> Vec<Inputs> {
    let seeds = SeedPlan::new(problem.seed);
    let validation = first_seeds(&seeds.validation, VALIDATION_SEEDS.0);
    // The baseline is fixed from the start, and only the verdict reads these trials.
    let (_, held_out) = seeds.held_out.open(Decision::final_choice(BASELINE, seeds.validation));
    let held_out = first_seeds(&held_out, HELD_OUT_SEEDS.0);
    let mut runs = Vec::new();
    for (seeds, others) in [(&validation, VALIDATION_SEEDS.1), (&held_out, HELD_OUT_SEEDS.1)] {
        for (condition, seeds) in Sample::new(seeds, &seeds[..others]).batches() {
            let inputs = problem.conditions[&condition].with_stack(problem.space.apply(BASELINE));
            runs.extend(seeds.iter().map(|seed| inputs.with_seed(*seed)));
        }
    }
    runs
}

fn check_workers(evaluator: &Evaluator<'_>) -> Result<(), TuningError> {
    evaluator.workers_error().map_or(Ok(()), |why| Err(TuningError::Workers(why.to_owned())))
}

pub(super) fn first_seeds<R: Role>(seeds: &Seeds<R>, count: usize) -> Vec<Seed> {
    (0..count as u64).map(|index| seeds.get(index)).collect()
}

/// The scenario's SLOs if the baseline misses them and they are within reach, else the error rate;
/// `None` if neither leaves anything to gain.
fn objective(problem: &TuningProblem, baseline: &Figures) -> Option<Objective> {
    let is_out_of_reach = |slo: &Slo| match slo.goal {
        SloGoal::SuccessRate { of: SloScope::All, least } => {
            baseline.error_rate > (ERROR_BUDGETS_MAX * (1.0 - least.get())).max(ERROR_RATE_MIN)
        }
        SloGoal::SuccessRate { .. } | SloGoal::Latency { .. } | SloGoal::Outage { .. } => false,
    };
    if baseline.slo_excess > 0.0 && !problem.inputs().scenario().slos.iter().any(is_out_of_reach) {
        Some(Objective::SloExcess)
    } else {
        (baseline.error_rate >= ERROR_RATE_MIN).then_some(Objective::ErrorRate)
    }
}

/// The baseline's mean figures on these seeds of the scenario, which it has run.
fn baseline_figures(trials: &Trials<'_>, seeds: &[Seed]) -> Result<Figures, TuningError> {
    let figures = trials.mean(BASELINE, (Condition::Scenario, seeds));
    figures.map_err(|reason| TuningError::TrialFailed(format!("the baseline fails: {reason}")))
}

/// The changes of the winner, the most important first. `shares` has each one's share of the gain.
fn describe_changes(problem: &TuningProblem, winner: &Changes, shares: &[f64]) -> Vec<Change> {
    let mut changes = Vec::new();
    for ((&gene, &value), &share) in winner.iter().zip(shares) {
        let gene = &problem.space.genes[gene];
        changes.push(Change { value: gene.values[value], gene: gene.clone(), share });
    }
    changes.sort_by(|one, other| other.share.total_cmp(&one.share));
    changes
}

/// The systems whose files can take these changes, that of the most important one first.
fn systems_of(problem: &TuningProblem, changes: &[Change]) -> Vec<&'static str> {
    let mut systems = Vec::new();
    for change in changes {
        let system = hms_settings::system_of(problem.inputs().stack(), change.gene.setting);
        systems.extend(system.filter(|system| !systems.contains(system)));
    }
    // The export of a mesh writes replicas and probes too.
    if systems.iter().any(|system| matches!(*system, "istio" | "gateway-api")) {
        systems.retain(|system| *system != "kubernetes");
    }
    systems
}

fn refuse_if_nothing_fails(
    problem: &TuningProblem,
    options: &TuningOptions<'_>,
) -> Result<(), TuningError> {
    let cache = Cache::new();
    let evaluator = evaluator(problem, &cache, options)?;
    let mut trials = Trials::new(problem, &evaluator);
    let seeds = first_seeds(&SeedPlan::new(problem.seed).search, SEARCH_SEEDS);
    let mut baseline = Figures::default();
    // Two seeds are enough for most scenarios.
    for count in [2, SEARCH_SEEDS] {
        let seeds = &seeds[..count];
        let ended = trials.run(&[], &[(Condition::Scenario, seeds)]);
        check_workers(&evaluator)?;
        ended.map_err(|Stopped| EvolveError::Interrupted)?;
        baseline = baseline_figures(&trials, seeds)?;
        if objective(problem, &baseline).is_some() {
            return Ok(());
        }
    }
    Err(TuningError::NothingFails {
        scenario: problem.inputs().scenario().name.clone(),
        baseline: problem.baseline.clone(),
        seeds: SEARCH_SEEDS,
        advice: problem.advice(&baseline),
    })
}

/// The error of a search that was stopped.
fn stopped_in(folder: &Path) -> EvolveError {
    EvolveError::Stopped { folder: folder.to_owned(), best: report::best_so_far(folder) }
}

/// A search in its folder.
struct Run<'a> {
    problem: &'a TuningProblem,
    options: &'a TuningOptions<'a>,
    folder: &'a Path,
    began: Instant,
    trials: Trials<'a>,
}

impl Run<'_> {
    /// Searches, chooses the winner on validation seeds, and confirms it on held-out seeds.
    fn complete(&mut self) -> Result<TuningResult, TuningError> {
        let Run { problem, folder, .. } = *self;
        let stopped = |Stopped| stopped_in(folder);
        let (_, verdict_trials) = problem.trials_after_search();
        let seeds = SeedPlan::new(problem.seed);

        let search_seeds = first_seeds(&seeds.search, SEARCH_SEEDS_MAX);
        let first = &search_seeds[..SEARCH_SEEDS];
        self.trials.run(&[], &[(Condition::Scenario, first)]).map_err(stopped)?;
        let baseline = baseline_figures(&self.trials, first)?;
        let scoring =
            Scoring::new(objective(problem, &baseline).unwrap_or(Objective::ErrorRate), baseline);
        let mut search =
            Search::new(problem, scoring, &search_seeds, &mut self.trials).map_err(stopped)?;
        let mut end = self.run_generations(&mut search)?;
        let leader = search.population[0].changes.clone();
        self.harden(&mut search, &leader, &mut end)?;

        let validation = first_seeds(&seeds.validation, VALIDATION_SEEDS.0);
        let sample = Sample::new(&validation, &validation[..VALIDATION_SEEDS.1]);
        let mut choice = self.choose(&search, sample)?;
        // The choice may have removed a change that guards against faults not known so far.
        if self.harden(&mut search, &choice.finalists[0].changes, &mut end)? {
            choice = self.choose(&search, sample)?;
        }
        let scoring = search.scoring.clone();
        let written = tables::write_finalists(
            folder,
            problem,
            scoring.objective,
            &choice.finalists,
            &self.trials,
            &validation,
        );
        written.map_err(EvolveError::from)?;

        self.show(Phase::Confirming, verdict_trials);
        let (winner, held_out) = seeds
            .held_out
            .open(Decision::final_choice(&choice.finalists[0].changes, seeds.validation));
        let held_out = first_seeds(&held_out, HELD_OUT_SEEDS.0);
        let sample = Sample::new(&held_out, &held_out[..HELD_OUT_SEEDS.1]);
        let confirmation =
            verdict::confirm(&mut self.trials, scoring.objective, winner, sample, problem.seed)
                .map_err(stopped)?;

        let confirmation = confirmation.map_err(TuningError::TrialFailed)?;
        let mut stress = None;
        if problem.stress && confirmation.finding.is_confirmed() {
            let added = scoring.weaknesses.iter().map(|(faults, _)| faults.clone()).collect();
            stress = Some(self.stress_test(winner, added, &search_seeds, sample.others)?);
        }

        let scenario = problem.inputs().scenario();
        let has_closed_load =
            scenario.loads.iter().any(|load| matches!(load.arrivals, Arrivals::Closed { .. }));
        let changes = describe_changes(problem, winner, &choice.shares);
        Ok(TuningResult {
            scenario: scenario.name.clone(),
            baseline: problem.baseline.clone(),
            has_slos: !scenario.slos.is_empty(),
            misses_slos: baseline.slo_excess > 0.0,
            baseline_note: problem.baseline_note(),
            assumptions: problem.assumptions(),
            has_closed_load,
            folder: folder.to_owned(),
            objective: scoring.objective,
            systems: systems_of(problem, &changes),
            changes,
            confirmation,
            stress,
            end,
            steps: search.steps,
            trials: self.trials.count(),
            trials_run: 0,
        })
    }

    /// Runs generations until the search ends.
    fn run_generations(&mut self, search: &mut Search<'_>) -> Result<SearchEnd, EvolveError> {
        self.write_tables(search)?;
        loop {
            self.run_generation(search)?;
            let done = self.trials.count();
            if search.has_converged(2 * done < self.problem.search_trials) {
                return Ok(SearchEnd::Converged);
            } else if done >= self.problem.search_trials {
                return Ok(SearchEnd::Trials);
            } else if self.is_time_up(0) {
                return Ok(SearchEnd::Time);
            }
        }
    }

    /// Runs a generation, and stores the tables and the best candidate.
    fn run_generation(&mut self, search: &mut Search<'_>) -> Result<(), EvolveError> {
        self.show_generation(search);
        search.run_generation(&mut self.trials).map_err(|Stopped| stopped_in(self.folder))?;
        report::write_best_so_far(self.folder, self.problem, &search.population[0].changes)?;
        self.write_tables(search)
    }

    fn write_tables(&self, search: &Search<'_>) -> Result<(), EvolveError> {
        let objective = search.scoring.objective;
        Ok(tables::write_search(self.folder, self.problem, objective, search, &self.trials)?)
    }

    fn choose(&mut self, search: &Search<'_>, sample: Sample<'_>) -> Result<Choice, EvolveError> {
        let (choice, verdict) = self.problem.trials_after_search();
        self.show(Phase::Choosing, choice + verdict);
        let Search { scoring, population, .. } = search;
        choice::choose(&mut self.trials, &self.problem.space, scoring, population, sample)
            .map_err(|Stopped| stopped_in(self.folder))
    }

    /// Attacks a candidate, and searches on with the weaknesses that this finds. Returns whether it
    /// has found any. `end` becomes [`SearchEnd::Time`] if the time limit cuts this short.
    fn harden(
        &mut self,
        search: &mut Search<'_>,
        candidate: &Changes,
        end: &mut SearchEnd,
    ) -> Result<bool, EvolveError> {
        let Run { problem, folder, .. } = *self;
        let stopped = |Stopped| stopped_in(folder);
        if !problem.stress || candidate.is_empty() {
            return Ok(false);
        } else if self.is_time_up(problem.attack_trials()) {
            *end = SearchEnd::Time;
            return Ok(false);
        }
        self.show(Phase::Stressing, self.trials_left());
        let seeds = search.seeds;
        let (mut found, _) =
            attack::find_weaknesses(&mut self.trials, problem, candidate, seeds, 0)
                .map_err(stopped)?;
        // Another strength of a known fault would only count it twice.
        let sites = |faults: &Faults| faults.iter().map(|fault| fault.site).collect::<Vec<_>>();
        let known = &search.scoring.weaknesses;
        found.retain(|(new, _)| known.iter().all(|(old, _)| sites(old) != sites(new)));
        found.truncate(WEAKNESSES_PER_ATTACK);
        if found.is_empty() {
            return Ok(false);
        }
        let faults: Vec<Faults> = found.iter().map(|(faults, _)| faults.clone()).collect();
        let batches: Vec<_> = faults.iter().map(|one| (one, &seeds[..FAULT_SEEDS])).collect();
        let until = self.trials.count() + problem.repair_trials();
        search.add_weaknesses(&mut self.trials, found).map_err(stopped)?;
        loop {
            let leader = &search.population[0].changes;
            let harms =
                attack::measure_harm(&mut self.trials, leader, &batches).map_err(stopped)?;
            let is_repaired = !leader.is_empty() && harms.iter().all(|(_, harm)| *harm == 0.0);
            if is_repaired || self.trials.count() >= until {
                return Ok(true);
            } else if self.is_time_up(0) {
                *end = SearchEnd::Time;
                return Ok(true);
            }
            self.run_generation(search)?;
            if search.is_exhausted() {
                return Ok(true);
            }
        }
    }

    /// Attacks the winner on the search seeds. Its worst faults, and then those that were `added` to
    /// the search, are compared on held-out seeds.
    fn stress_test(
        &mut self,
        winner: &Changes,
        added: Vec<Faults>,
        search_seeds: &[Seed],
        held_out: &[Seed],
    ) -> Result<StressTest, EvolveError> {
        let Run { problem, folder, .. } = *self;
        let stopped = |Stopped| stopped_in(folder);
        let found = attack::find_weaknesses(&mut self.trials, problem, winner, search_seeds, 1);
        let (found, tried) = found.map_err(stopped)?;
        let mut faults: Vec<Faults> = Vec::new();
        let worst = found.into_iter().take(CASES_MAX - 1).map(|(one, _)| one);
        for one in worst.chain(added.iter().cloned()) {
            if !faults.contains(&one) && faults.len() < CASES_MAX {
                faults.push(one);
            }
        }
        let mut cases = attack::compare(&mut self.trials, problem, winner, &faults, held_out)
            .map_err(stopped)?;
        cases.sort_by(|(_, one), (_, other)| {
            other.is_worse.cmp(&one.is_worse).then(other.rise().total_cmp(&one.rise()))
        });
        if let Some((faults, _)) = cases.first().filter(|(_, case)| case.is_worse) {
            report::write_worst_faults(folder, problem, faults)?;
        }
        let with_origin =
            |(faults, case)| StressCase { was_added: added.contains(&faults), ..case };
        let cases = cases.into_iter().map(with_origin).collect();
        Ok(StressTest { tried, cases })
    }

    /// Whether the time limit leaves no room for `more` trials before choice and verdict.
    fn is_time_up(&self, more: u64) -> bool {
        let (choice, verdict) = self.problem.trials_after_search();
        let spent = self.began.elapsed();
        // They are expected to take as long as the trials so far.
        let share = (more + choice + verdict) as f64 / self.trials.count() as f64;
        self.options.time.is_some_and(|time| spent + spent.mul_f64(TIME_RESERVE * share) >= time)
    }

    fn trials_left(&self) -> u64 {
        let (choice, verdict) = self.problem.trials_after_search();
        self.problem.expected_trials().saturating_sub(self.trials.count()).max(choice + verdict)
    }

    fn show_generation(&self, search: &Search<'_>) {
        let last = search.steps.last().expect("the baseline is the first step");
        let baseline = last.baseline.error_rate;
        let best = last.best.error_rate;
        let left = self.trials_left();
        self.show(Phase::Searching { generation: search.steps.len(), baseline, best }, left);
    }

    fn show(&self, phase: Phase, left: u64) {
        let done = self.trials.count();
        (self.options.show)(TuningProgress { phase, done, expected: done + left });
    }
}
