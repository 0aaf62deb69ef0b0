//! Runs a complete search: checks that something fails, searches, chooses, confirms,
//! and writes the folder.

use std::path::Path;
use std::time::{Duration, Instant};

use hms_evolve::noise::seeds::{Decision, SeedPlan};
use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_results::Build;
use hms_scenario::model::{Slo, SloGoal, SloScope};
use hms_study::cache::{Cache, ProgramId};
use hms_study::trials::Step;

use super::conclusion::{Choice, stored_changes};
use super::pace::{Estimate, Pace};
use super::result::{Effort, TuningResult};
use super::{report, tables};
use crate::campaign::objective::Objective;
use crate::campaign::settings::{FAULT_SEEDS, SEARCH_SEEDS};
use crate::evaluation::figures::Figures;
use crate::evaluation::remote::Workers;
use crate::evaluation::size::Size;
use crate::evaluation::{Evaluator, NamedScenario, Stopped};
use crate::genes::space::Changes;
use crate::search::choice;
use crate::search::conditions::Condition;
use crate::search::generations::course::Course;
use crate::search::generations::{Search, SearchEnd};
use crate::search::problem::{TuningError, TuningProblem};
use crate::search::rating::{Rated, Sample, rate};
use crate::search::scoring::Scoring;
use crate::search::trials::{BASELINE, Trials};
use crate::search::{attack, front, survivors};
use crate::storage::{CELLS, EvolveError, Folder, Opening};
use crate::stress::faults::Faults;

/// Below this error rate nothing fails: one request in 100,000.
const ERROR_RATE_MIN: f64 = 1e-5;
/// The excess of a trial stops growing at about this many error budgets. Beyond them it is the same
/// for better and worse candidates.
const ERROR_BUDGETS_MAX: f64 = 10.0;
/// With a time limit, the search leaves this many times the expected time of choice and verdict.
const TIME_RESERVE: f64 = 1.5;
/// On a scaled model the generations get this share of it at least. The verdict then takes fewer cases.
const SEARCH_TIME_MIN: f64 = 0.2;
/// The file with the times of a scaled search's trials.
const BATCHES: &str = "batches.csv";

/// The most weaknesses that one attack adds to the search.
const WEAKNESSES_PER_ATTACK: usize = 2;

/// How to run a search.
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
#[derive(Clone, Debug)]
pub enum Phase {
    /// It has timed a trial, and is about to begin. A short search leaves this out.
    Planned(Estimate),
    /// It runs the offspring of a generation.
    Searching {
        /// Number of the generation, from 1.
        generation: usize,
        /// The first objective of the baseline and of the best candidate so far, in words.
        text: String,
        /// The changes of that candidate.
        changes: Vec<String>,
    },
    /// It looks for other faults under which the best candidate is worse than the baseline.
    Stressing,
    /// It chooses the winner and removes needless changes.
    Choosing,
    /// It compares the winner with the baseline on held-out seeds.
    Confirming,
    /// It analyzes the winner of a campaign; the text says how.
    Analyzing(String),
}

/// How far a search has come.
#[derive(Clone, Debug)]
pub struct TuningProgress {
    /// What it is doing.
    pub phase: Phase,
    /// Trials so far.
    pub done: u64,
    /// About how many there will be in all.
    pub expected: u64,
    /// About how long the rest takes, if the last trials are larger than those so far.
    pub time_left: Option<Duration>,
    /// Whether the error rate is an objective, but the baseline fails no request. Only the first
    /// generation says so.
    pub nothing_fails: bool,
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
    let pace = announce(problem, options);
    // Before a folder is made, which would hold nothing.
    if problem.campaign.is_none() {
        refuse_if_nothing_fails(problem, options)?;
    }
    let campaign = problem.campaign().map(|campaign| campaign.text.as_str());
    let folder = Folder::take(&problem.identity(), campaign, options.out, options.opening)?;
    report::begin(&folder.path, problem).map_err(EvolveError::from)?;
    // One generation of a campaign can take longer than the limit, so that stops its trials.
    let TuningOptions { time, watch, .. } = *options;
    let is_late = || campaign.is_some() && time.is_some_and(|time| began.elapsed() >= time);
    let watch = &|step| watch(step) && !is_late();
    let result = run_in(&folder, problem, &TuningOptions { watch, ..*options }, |run| {
        run.began = began;
        run.pace = pace.filter(|_| problem.settings.sizes.are_scaled());
        run.complete()
    });
    match result {
        Err(TuningError::Folder(EvolveError::Stopped { folder, best })) if is_late() => {
            Err(EvolveError::TimeUp { folder, best }.into())
        }
        result => result,
    }
}

/// Says how long a search will take, unless it is short.
fn announce(problem: &TuningProblem, options: &TuningOptions<'_>) -> Option<Pace> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let threads = if options.jobs == 0 { cores } else { options.jobs.min(cores) };
    let workers = options.workers.map_or(threads, Workers::slots);
    let pace = Pace::measure(problem, workers)?;
    (options.show)(TuningProgress {
        phase: Phase::Planned(pace.estimate(problem, workers, options.time)),
        done: 0,
        expected: problem.expected_trials(),
        time_left: None,
        nothing_fails: false,
    });
    Some(pace)
}

/// Does some work with the trials of a folder, and writes its result there.
pub(super) fn run_in(
    folder: &Folder,
    problem: &TuningProblem,
    options: &TuningOptions<'_>,
    work: impl FnOnce(&mut Run<'_>) -> Result<TuningResult, TuningError>,
) -> Result<TuningResult, TuningError> {
    let cache = Cache::open(&folder.path.join(CELLS), &ProgramId::here(options.build))
        .map_err(EvolveError::from)?;
    let evaluator = evaluator(problem, &cache, options)?;
    let mut run = Run {
        problem,
        options,
        folder: &folder.path,
        began: Instant::now(),
        pace: None,
        trials: Trials::new(problem, &evaluator),
        course: Course::default(),
    };
    let result = evaluator.fill_idle_cores(&last_runs_of_baseline(problem), || work(&mut run));
    // A search that was interrupted relies on the log, so a failure to write it comes first.
    if let Some(error) = cache.take_error() {
        return Err(EvolveError::from(error).into());
    }
    check_workers(&evaluator)?;
    let (trials_run, trials_known) = cache.computed_and_known();
    let mut result = TuningResult { trials_run, ..result? };
    if let Some(study) = &mut result.study {
        study.trials_known = trials_known;
    }
    if problem.settings.sizes.are_scaled() && options.workers.is_none() && trials_run > trials_known
    {
        let times = evaluator.batches.to_csv();
        hms_inputs::files::replace(&folder.path.join(BATCHES), times.as_bytes())
            .map_err(EvolveError::from)?;
    }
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
        Evaluator::new(vec![scenario], problem.criteria.combination, cache, threads, options.watch);
    Ok(evaluator.map_err(EvolveError::Threads)?.with_workers(options.workers))
}

/// The baseline's trials on the validation and held-out seeds, which every search ends with.
fn last_runs_of_baseline(problem: &TuningProblem) -> Vec<(Inputs, Size)> {
    let seeds = SeedPlan::new(problem.seed);
    let validation = problem.seeds(&seeds.validation, problem.settings.validation_seeds().0);
    // The baseline is fixed from the start, and only the verdict reads these trials.
    let (_, held_out) = seeds.held_out.open(Decision::final_choice(BASELINE, seeds.validation));
    let held_out = problem.seeds(&held_out, problem.settings.held_out_seeds().0);
    let mut runs = Vec::new();
    for (sample, size) in [
        (problem.settings.validation_sample(&validation), problem.settings.sizes.survivors),
        (problem.settings.held_out_sample(&held_out), problem.settings.sizes.verdict),
    ] {
        for (condition, seeds) in sample.batches() {
            for inputs in &problem.conditions[problem.last_phase()][&condition] {
                let inputs = inputs.with_stack(problem.space.apply(BASELINE));
                runs.extend(seeds.iter().map(|seed| (inputs.with_seed(*seed), size)));
            }
        }
    }
    runs
}

fn check_workers(evaluator: &Evaluator<'_>) -> Result<(), TuningError> {
    evaluator.workers_error().map_or(Ok(()), |why| Err(TuningError::Workers(why.to_owned())))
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
    // Every episode has a fault, so it misses SLOs that are meant for a month.
    let is_incident = problem.settings.has_episodes && baseline.error_rate >= ERROR_RATE_MIN;
    if baseline.slo_excess > 0.0
        && !is_incident
        && !problem.inputs().scenario().slos.iter().any(is_out_of_reach)
    {
        Some(Objective::slo_excess())
    } else {
        (baseline.error_rate >= ERROR_RATE_MIN).then(Objective::error_rate)
    }
}

/// The baseline's mean figures on these seeds of the scenario, which it has run.
fn baseline_figures(trials: &Trials<'_>, seeds: &[Seed]) -> Result<Figures, TuningError> {
    let figures = trials.mean(BASELINE, (Condition::Scenario, seeds));
    figures.map_err(|reason| TuningError::TrialFailed(format!("the baseline fails: {reason}")))
}

fn refuse_if_nothing_fails(
    problem: &TuningProblem,
    options: &TuningOptions<'_>,
) -> Result<(), TuningError> {
    let cache = Cache::new();
    let evaluator = evaluator(problem, &cache, options)?;
    let mut trials = Trials::new(problem, &evaluator);
    let all = problem.settings.member_seeds();
    let seeds = problem.seeds(&SeedPlan::new(problem.seed).search, all);
    let mut baseline = Figures::default();
    // Two seeds are enough for most scenarios.
    for count in [2, SEARCH_SEEDS, all] {
        let seeds = &seeds[..count];
        let ended = trials.run(&[], &[(Condition::Scenario, seeds)]);
        check_workers(&evaluator)?;
        ended.map_err(|Stopped| EvolveError::Interrupted)?;
        baseline = baseline_figures(&trials, seeds)?;
        let can_gain = match problem.objectives() {
            [] => objective(problem, &baseline).is_some(),
            _ => baseline.all_losses().iter().any(|loss| *loss != 0.0),
        };
        if can_gain {
            return Ok(());
        }
    }
    if baseline.error_rate >= ERROR_RATE_MIN || baseline.slo_excess > 0.0 {
        let keys: Vec<&str> = problem.objectives().iter().map(Objective::key).collect();
        return Err(TuningError::Request(format!(
            "there is nothing to gain in {}: the baseline `{}` has none on {all} seeds\n  \
             fix: name another --objective, such as error_rate",
            keys.join(" or "),
            problem.baseline
        )));
    }
    Err(TuningError::NothingFails {
        scenario: problem.inputs().scenario().name.clone(),
        baseline: problem.baseline.clone(),
        seeds: all,
        advice: problem.advice(&baseline),
    })
}

/// The error of a search that was stopped.
pub(super) fn stopped_in(folder: &Path) -> EvolveError {
    EvolveError::Stopped { folder: folder.to_owned(), best: report::best_so_far(folder) }
}

/// A search in its folder.
pub(super) struct Run<'a> {
    pub(super) problem: &'a TuningProblem,
    options: &'a TuningOptions<'a>,
    pub(super) folder: &'a Path,
    began: Instant,
    /// Only of a search on a scaled model.
    pace: Option<Pace>,
    pub(super) trials: Trials<'a>,
    /// The search as its tables have it.
    pub(super) course: Course,
}

impl<'a> Run<'a> {
    /// Searches, chooses the winner on validation seeds, and confirms it on held-out seeds.
    fn complete(&mut self) -> Result<TuningResult, TuningError> {
        let Run { problem, folder, .. } = *self;
        let stopped = |Stopped| stopped_in(folder);
        let seeds = SeedPlan::new(problem.seed);
        let search_seeds = problem.seeds(&seeds.search, problem.settings.search_seeds());
        let mut search = self.begin(0, &search_seeds)?;
        let mut ended = self.run_generations(&mut search)?;
        search.price_harm(&mut self.trials, 1.0).map_err(stopped)?;
        search.balance(&mut self.trials).map_err(stopped)?;
        let validation = problem.seeds(&seeds.validation, problem.settings.validation_seeds().0);
        let sample = problem.settings.validation_sample(&validation);
        let mut finalists = if problem.settings.sizes.are_scaled() {
            self.choose_survivor(&mut search, sample, &mut ended)?
        } else {
            self.harden_and_choose(&mut search, sample, &mut ended)?
        };
        let mut points = 1;
        if problem.objectives().len() > 1 {
            let winner = finalists.swap_remove(0);
            finalists =
                front::validate(&mut self.trials, &search, winner, sample).map_err(stopped)?;
            points = finalists.len();
        }
        let front = finalists[..points].iter().map(|one| one.changes.clone()).collect();
        let (generations, candidates) = (search.generation(), self.course.candidates.len() - 1);
        let stacks = Vec::from_iter(finalists.iter().map(|one| problem.space.apply(&one.changes)));
        let effort = Effort { ended, generations, candidates, trials: 0 };
        let mut result = self.conclude(Choice {
            scoring: search.scoring,
            finalists,
            front,
            effort,
            picked_after: None,
        })?;
        result.effort.trials = self.trials.count();
        if let Some(references) = problem.analysis.filter(|_| self.options.time.is_none()) {
            // The analysis takes long, and an interrupt should leave the verdict.
            report::write(folder, problem, &result).map_err(EvolveError::from)?;
            self.analyze(&mut result, &stacks, references).map_err(stopped)?;
        }
        Ok(result)
    }

    /// The search of a phase, from the baseline.
    fn begin<'s>(&mut self, phase: usize, seeds: &'s [Seed]) -> Result<Search<'s>, TuningError>
    where
        'a: 's,
    {
        let scoring = self.scoring(phase)?;
        Ok(Search::new(self.problem, scoring, seeds, &mut self.trials)
            .map_err(|Stopped| stopped_in(self.folder))?)
    }

    /// Runs the baseline on the first search seeds, which give the unit of all scores, and the
    /// objective if none is named.
    pub(super) fn scoring(&mut self, phase: usize) -> Result<Scoring, TuningError> {
        let Run { problem, folder, trials, .. } = self;
        trials.enter(phase).map_err(|Stopped| stopped_in(folder))?;
        let seeds =
            &problem.seeds(&SeedPlan::new(problem.seed).search, problem.settings.member_seeds());
        trials.run(&[], &[(Condition::Scenario, seeds)]).map_err(|Stopped| stopped_in(folder))?;
        if let Some(campaign) = problem.campaign()
            && let Some(reason) =
                campaign.baseline_failure(&trials.cells(BASELINE, seeds), problem.seed)?
        {
            let name = &campaign.name;
            return Err(TuningError::TrialFailed(format!(
                "{name}: nothing was chosen, since the baseline fails: {reason}"
            )));
        }
        if trials.criteria().objectives.is_empty() {
            let objective = objective(problem, &baseline_figures(trials, seeds)?);
            trials.set_objectives(vec![objective.unwrap_or_else(Objective::error_rate)]);
        }
        Ok(Scoring::new(trials.criteria().clone(), baseline_figures(trials, seeds)?))
    }

    /// Runs generations until the search ends, which it does in the last phase.
    fn run_generations<'s>(&mut self, search: &mut Search<'s>) -> Result<SearchEnd, TuningError>
    where
        'a: 's,
    {
        let Run { problem, folder, .. } = *self;
        let stopped = |Stopped| stopped_in(folder);
        self.write_tables(search)?;
        let mut is_spent = false;
        loop {
            let later = problem.campaign().into_iter().flat_map(|campaign| &campaign.phases);
            let next = search.generation() as u64 + 1;
            let phase = later.filter(|phase| is_spent || phase.generation <= next).count();
            if phase != self.trials.phase {
                *search = self.begin(phase, search.seeds)?;
                search.follow(self.course.clone());
            }
            let used = self.trials.count() as f64 / problem.search_trials as f64;
            // Choice and verdict take about half of a time limit.
            let late = self
                .options
                .time
                .map_or(0.0, |time| 2.0 * self.began.elapsed().div_duration_f64(time));
            search.price_harm(&mut self.trials, used.max(late)).map_err(stopped)?;
            search.turn(&mut self.trials).map_err(stopped)?;
            self.run_generation(search)?;
            let end = search.end(&mut self.trials).map_err(stopped)?;
            match end.or(self.is_time_up(0).then_some(SearchEnd::Time)) {
                Some(end) if phase == problem.last_phase() => return Ok(end),
                end => is_spent |= matches!(end, Some(SearchEnd::Trials | SearchEnd::Time)),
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

    fn write_tables(&mut self, search: &Search<'_>) -> Result<(), EvolveError> {
        self.course = search.course(&self.trials);
        Ok(tables::write_search(self.folder, self.problem, self.trials.criteria(), &self.course)?)
    }

    fn harden_and_choose(
        &mut self,
        search: &mut Search<'_>,
        sample: Sample<'_>,
        ended: &mut SearchEnd,
    ) -> Result<Vec<Rated>, EvolveError> {
        let leader = search.population[0].changes.clone();
        self.harden(search, &leader, ended)?;
        let finalists = self.choose(search, sample)?;
        // The choice may have removed a change that guards against faults not known so far.
        if !self.problem.settings.has_episodes
            && self.harden(search, &finalists[0].changes, ended)?
        {
            return self.choose(search, sample);
        }
        Ok(finalists)
    }

    /// The same after a search on a scaled model. All later trials have a larger size.
    fn choose_survivor(
        &mut self,
        search: &mut Search<'_>,
        sample: Sample<'_>,
        ended: &mut SearchEnd,
    ) -> Result<Vec<Rated>, EvolveError> {
        let Run { problem, folder, .. } = *self;
        let stopped = |Stopped| stopped_in(folder);
        let (choice, verdict) = problem.trials_after_search();
        self.show(Phase::Choosing, choice + verdict);
        let steps = survivors::complete(&mut self.trials, search, sample).map_err(stopped)?;
        self.harden(search, &steps[0], ended)?;
        self.show(Phase::Choosing, problem.larger_trials().0 + verdict);
        survivors::choose(&mut self.trials, search, &steps, sample).map_err(stopped)
    }

    fn choose(
        &mut self,
        search: &Search<'_>,
        sample: Sample<'_>,
    ) -> Result<Vec<Rated>, EvolveError> {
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
        if !problem.stress || candidate.is_empty() || !search.has_generations_left() {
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
        if problem.settings.sizes.are_scaled() {
            // The race of the survivors tries the repairs.
            let sample = Sample::new(search.member_seeds(), &[]);
            let rated =
                rate(&mut self.trials, &search.scoring, std::slice::from_ref(candidate), sample);
            search.scoring.add_weaknesses(found, rated.map_err(stopped)?[0].gain);
            return Ok(true);
        }
        search.add_weaknesses(&mut self.trials, found).map_err(stopped)?;
        if problem.settings.has_episodes {
            search.repair(&mut self.trials, candidate, &batches).map_err(stopped)?;
            return Ok(true);
        }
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
            if search.is_exhausted() || !search.has_generations_left() {
                return Ok(true);
            }
        }
    }

    /// Whether the time limit leaves no room for `more` trials before choice and verdict.
    fn is_time_up(&self, more: u64) -> bool {
        let (choice, verdict) = self.problem.trials_after_search();
        let spent = self.began.elapsed();
        if let Some((pace, time)) = self.pace.zip(self.options.time) {
            let rest = pace.time_of(self.problem, more + choice + verdict).as_secs_f64();
            return spent >= time.mul_f64(SEARCH_TIME_MIN)
                && TIME_RESERVE * rest >= time.saturating_sub(spent).as_secs_f64();
        }
        // They are expected to take as long as the trials so far.
        let share = (more + choice + verdict) as f64 / self.trials.count() as f64;
        self.options.time.is_some_and(|time| spent + spent.mul_f64(TIME_RESERVE * share) >= time)
    }

    /// The held-out cases for which the time limit leaves room. Each takes two trials, and about one
    /// more for the rest of the verdict.
    pub(super) fn cases_in_time(&self) -> usize {
        self.pace.zip(self.options.time).map_or(usize::MAX, |(pace, time)| {
            pace.verdict_trials_in(time.saturating_sub(self.began.elapsed())) / 3
        })
    }

    fn trials_left(&self) -> u64 {
        let (choice, verdict) = self.problem.trials_after_search();
        self.problem.expected_trials().saturating_sub(self.trials.count()).max(choice + verdict)
    }

    fn show_generation(&self, search: &Search<'_>) {
        let last = search.steps.last().expect("the baseline is the first step");
        let Scoring { criteria, unit, .. } = &search.scoring;
        let objective = &criteria.objectives[0];
        let [before, after] =
            [unit.loss(0), last.best[0]].map(|loss| objective.text(objective.value(loss)));
        let text = format!("{} {before} → {after}", objective.phrase());
        let generation = search.generation() + 1;
        let counts_errors = criteria.objectives.iter().any(|one| one.column() == "client_loss");
        let nothing_fails = generation == 1
            && counts_errors
            && unit.error_rate == 0.0
            && self.problem.last_phase() == 0;
        let changes =
            stored_changes(self.problem, &last.leader).into_iter().map(|one| one.text).collect();
        let progress =
            self.progress(Phase::Searching { generation, text, changes }, self.trials_left());
        (self.options.show)(TuningProgress { nothing_fails, ..progress });
    }

    pub(super) fn show(&self, phase: Phase, left: u64) {
        (self.options.show)(self.progress(phase, left));
    }

    fn progress(&self, phase: Phase, left: u64) -> TuningProgress {
        let done = self.trials.count();
        let time_left = self.pace.map(|pace| pace.time_of(self.problem, left));
        TuningProgress { phase, done, expected: done + left, time_left, nothing_fails: false }
    }
}
