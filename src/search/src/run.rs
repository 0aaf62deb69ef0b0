//! Runs a plan in its folder: the lock, the log of trials, and the files of the result.

use std::path::Path;
use std::time::{Duration, Instant};

use hms_inputs::Inputs;
use hms_machine::format::{counted, grouped};
use hms_results::Build;
use hms_study::cache::{Cache, ProgramId};
use hms_study::outcomes::{Allowance, Size, Table, Workers};
use hms_study::trials::Step;

use crate::compare::references;
use crate::compare::variants::{self, Ranking};
use crate::plan::pace::{self, Estimate, Pace};
use crate::plan::seeds::Sample;
use crate::plan::{SearchError, SearchPlan};
use crate::rating::objective::refuse_if_nothing_fails;
use crate::rating::trials::{BASELINE, Trials};
use crate::result::{about, files, inheritance, tables};
use crate::stages::answer::SearchResult;
use crate::stages::evolve::with_parts;
use crate::stages::{Phase, Run, SearchProgress, Surroundings};
use crate::storage::draft::Draft;
use crate::storage::{EvolveError, Folder, Opening, TRIAL_LOG};

/// A limit that is too short is answered with one that leaves the generations room too.
const LIMIT_SUGGESTED: f64 = 1.5;
/// The file with the times of a scaled search's trials.
const BATCHES: &str = "batches.csv";

/// How to run a search.
pub struct SearchOptions<'a> {
    /// The folder of the results.
    pub out: &'a Path,
    /// How to treat a folder that holds a search.
    pub opening: Opening,
    /// Threads; 0: one per core. Results do not depend on it.
    pub jobs: usize,
    /// Other machines that run the trials in place of these threads, with the same results.
    pub workers: Option<&'a dyn Workers>,
    /// The search ends after about this time, with all its stages.
    pub time: Option<Duration>,
    /// The program.
    pub build: &'a Build,
    /// Called at every step of a trial, from any thread; it returns false to stop.
    pub watch: &'a (dyn Fn(Step) -> bool + Sync),
    /// Called before every generation and phase.
    pub show: &'a dyn Fn(SearchProgress),
}

/// Runs a search. In a folder that holds the same search, trials that are known are not run again.
///
/// # Errors
/// [`SearchError`]; after [`EvolveError::Stopped`] the same call continues the search.
pub fn tune(plan: &SearchPlan, options: &SearchOptions<'_>) -> Result<SearchResult, SearchError> {
    if plan.compared().is_some() {
        let refusal = "this campaign compares algorithms: run it with `hms evolve`";
        return Err(SearchError::Request(refusal.to_owned()));
    }

    let began = Instant::now();
    let pace = announce(plan, options, began)?;

    // This check comes before the folder is made, so that a refusal leaves no empty one.
    if plan.method.needs_failures {
        let cache = Cache::new();
        let table = table(&cache, options)?;
        let refusal = refuse_if_nothing_fails(plan, &table);
        check_workers(&table).and(refusal)?;
    }

    let folder = take(plan, options)?;
    about::write(&folder.path, plan, options.opening == Opening::Resume)
        .map_err(EvolveError::from)?;
    let inherited = inheritance::inherited(&folder.path, plan, options.opening)?;

    let mut report = None;
    let result = run_in(&folder, plan, options, |trials, surroundings| {
        let table = trials.table;
        let until = options.time.map(|time| began + time);
        let begin = || Run::begin(trials, 0, Surroundings { began, pace, ..surroundings });
        let run = table.within(Allowance { trials: None, until }, begin)?;
        let mut run = run.ok_or(EvolveError::BudgetSpent)?;
        run.search.queue(inherited.iter().flat_map(|changes| with_parts(&plan.space, changes)));

        let mut performed = run.perform(&plan.stages);
        if let (Ok(()), Some(which), None) = (&performed, plan.analysis, options.time) {
            performed = run.analyze(|analyst| {
                Ok((references::methods(analyst, which)?, references::fresh_searches(analyst)?))
            });
        }
        if performed.is_err() && run.result.is_none() {
            report = run.report_so_far();
        }
        if let Some(report) = &report {
            files::write_best_so_far(&folder.path, plan, run.best_so_far(), Some(report))
                .map_err(EvolveError::from)?;
        }
        performed.map(|()| run)
    });

    let best = files::best_so_far(&folder.path);
    let folder = folder.path.clone();
    match result {
        Err(SearchError::Folder(EvolveError::Interrupted)) => {
            Err(EvolveError::Stopped { folder, best, report }.into())
        }
        Err(SearchError::Folder(EvolveError::BudgetSpent)) => {
            Err(EvolveError::TimeUp { folder, best, report }.into())
        }
        result => result,
    }
}

/// Runs all searches of a plan that [compares](SearchPlan::compared) algorithms, and writes their
/// folder. `count` is called after each search.
///
/// # Errors
/// [`SearchError`]; after [`EvolveError::Stopped`] the same call continues.
///
/// # Panics
/// If the plan compares nothing.
pub fn compare_variants(
    plan: &SearchPlan,
    options: &SearchOptions<'_>,
    count: &dyn Fn(),
) -> Result<Ranking, SearchError> {
    let compared = plan.compared().expect("the plan lists algorithms");
    let (expected, estimate) = cost_of_comparison(plan, workers_of(options))?;
    let (time_left, phase) = (estimate.time, Phase::Planned(estimate));
    (options.show)(SearchProgress { phase, done: 0, expected, time_left, nothing_fails: false });

    let folder = take(plan, options)?;
    if options.opening == Opening::Fresh {
        variants::remove_others(&folder.path, compared).map_err(EvolveError::from)?;
    }

    let search = |plan: &SearchPlan, out: &Path| {
        let goes_on = options.opening == Opening::Resume && plan.is_in(out);
        let opening = if goes_on { Opening::Resume } else { Opening::Fresh };
        let result = tune(plan, &SearchOptions { out, opening, show: &|_| {}, ..*options })?;
        count();
        Ok(result.leaders)
    };
    let (ranking, _) = with_trials(&folder.path, options, |table| {
        variants::compare(plan, compared, table, &folder.path, search)
    })?;
    ranking.map_err(|error| match error {
        SearchError::Folder(EvolveError::Interrupted | EvolveError::Stopped { .. }) => {
            EvolveError::Stopped { folder: folder.path, best: None, report: None }.into()
        }
        error => error,
    })
}

/// Locks the folder of a plan, and writes what it has from the start.
fn take(plan: &SearchPlan, options: &SearchOptions<'_>) -> Result<Folder, EvolveError> {
    inheritance::take_over(options.out, plan, options.opening)?;
    let folder = Folder::take(&plan.identity(), plan.text(), options.out, options.opening)?;
    files::begin(&folder.path, plan)?;
    Ok(folder)
}

/// The trials of the comparison in a plan, and its cost in words if so many run at a time.
///
/// # Errors
/// If a variant cannot be planned.
///
/// # Panics
/// Unless the plan lists algorithms.
pub fn cost_of_comparison(
    plan: &SearchPlan,
    workers: usize,
) -> Result<(u64, Estimate), SearchError> {
    let compared = plan.compared().expect("the plan lists algorithms");
    let search = plan.repetition(&compared.variants[0], 1)?;
    let expected = compared.searches() * search.expected_trials();
    let time = Pace::measure(&search, workers).time_after(&search, None);
    let time_left = time.saturating_mul(u32::try_from(compared.searches()).unwrap_or(u32::MAX));

    let text = format!(
        "With their verdicts, these {} searches take about {} trials, and {} on {}.",
        compared.searches(),
        grouped(expected.next_multiple_of(100)),
        pace::rough_time(time_left),
        counted(workers, "core")
    );
    Ok((expected, Estimate { text, time: time_left, is_long: true }))
}

/// The trials that run at a time.
fn workers_of(options: &SearchOptions<'_>) -> usize {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let threads = if options.jobs == 0 { cores } else { options.jobs.min(cores) };
    options.workers.map_or(threads, Workers::slots)
}

/// Does some work with the log of trials in a folder. Also returns how many ran, and how many were known.
fn with_trials<T>(
    folder: &Path,
    options: &SearchOptions<'_>,
    work: impl for<'a> FnOnce(&'a Table<'a>) -> T,
) -> Result<(T, (u64, u64)), SearchError> {
    let cache = Cache::open(&folder.join(TRIAL_LOG), &ProgramId::here(options.build))
        .map_err(EvolveError::from)?;
    let table = table(&cache, options)?;
    let found = work(&table);

    // Work that was interrupted relies on the log, so a failure to write it comes first.
    if let Some(error) = cache.take_error() {
        return Err(EvolveError::from(error).into());
    }
    check_workers(&table)?;
    Ok((found, cache.computed_and_known()))
}

/// Says how long a search will take, unless it is short, and refuses a time limit that is too short.
fn announce(
    plan: &SearchPlan,
    options: &SearchOptions<'_>,
    began: Instant,
) -> Result<Pace, SearchError> {
    let is_long = pace::is_worth_announcing(plan);
    if !is_long && options.time.is_none() {
        return Ok(Pace::default());
    }

    let workers = workers_of(options);
    let pace = Pace::measure(plan, workers);

    // A search that is continued may have most of its trials already.
    let is_new = !options.out.join(TRIAL_LOG).exists();
    let needed = pace.least_limit(plan).saturating_add(began.elapsed());
    if plan.method.needs_time_for_verdict
        && is_new
        && options.time.is_some_and(|time| time < needed)
    {
        let tenths = (LIMIT_SUGGESTED * needed.as_secs_f64() / 6.0).ceil();
        return Err(SearchError::TooLittleTime { needed, minutes: tenths / 10.0 });
    }

    if is_long {
        (options.show)(SearchProgress {
            phase: Phase::Planned(pace.estimate(plan, workers, options.time)),
            done: 0,
            expected: plan.expected_trials(),
            time_left: Duration::ZERO,
            nothing_fails: false,
        });
    }
    Ok(pace)
}

/// Does some work with the trials of a folder, and writes its result there.
pub(crate) fn run_in(
    folder: &Folder,
    plan: &SearchPlan,
    options: &SearchOptions<'_>,
    work: impl for<'a> FnOnce(Trials<'a>, Surroundings<'a>) -> Result<Run<'a>, SearchError>,
) -> Result<SearchResult, SearchError> {
    let folder = folder.path.as_path();
    let cache = Cache::open(&folder.join(TRIAL_LOG), &ProgramId::here(options.build))
        .map_err(EvolveError::from)?;
    let table = table(&cache, options)?;

    let store = |run: &Run<'_>| Ok(record(folder, run)?);
    let surroundings = Surroundings {
        folder,
        show: options.show,
        time: options.time,
        ..Surroundings::quiet(&store)
    };
    let run = table.fill_idle_cores(&last_runs_of_baseline(plan), || {
        work(Trials::new(plan, &table), surroundings)
    });

    // A search that was interrupted relies on the log, so a failure to write it comes first.
    if let Some(error) = cache.take_error() {
        return Err(EvolveError::from(error).into());
    }
    check_workers(&table)?;

    let (trials_run, trials_known) = cache.computed_and_known();
    let mut run = run?;
    let mut result =
        SearchResult { trials_run, ..run.result.take().expect("the stages end with a result") };
    if let Some(study) = &mut result.study {
        study.trials_known = trials_known;
    }

    // CPU times say nothing about trials that came from the log, or ran on other machines.
    let ran_mostly_here = options.workers.is_none() && 2 * trials_run > result.effort.trials;
    if plan.sizes.are_scaled() && ran_mostly_here {
        let times = table.times_as_csv();
        hms_inputs::files::replace(&folder.join(BATCHES), times.as_bytes())
            .map_err(EvolveError::from)?;
    }

    write_result(folder, &run, &result)?;
    Ok(result)
}

/// Replaces the folder's result, or leaves all of it.
fn write_result(folder: &Path, run: &Run<'_>, result: &SearchResult) -> Result<(), EvolveError> {
    let draft = Draft::of(folder)?;
    tables::write_finalists(&draft.path, &run.trials, &run.finalists, &run.names(), &result.front)?;
    files::write(&draft.path, run.plan, run.winner(), result)?;
    Ok(draft.publish(&files::marks())?)
}

/// Stores the result, or else the tables and the best candidate so far.
fn record(folder: &Path, run: &Run<'_>) -> Result<(), EvolveError> {
    if let Some(result) = &run.result {
        return write_result(folder, run, result);
    }

    if run.search.generation() > 0 {
        files::write_best_so_far(folder, run.plan, run.search.leader(), None)?;
    }
    Ok(tables::write_search(folder, run.plan, run.trials.criteria(), &run.course)?)
}

fn table<'a>(cache: &'a Cache, options: &SearchOptions<'a>) -> Result<Table<'a>, EvolveError> {
    let threads = options.workers.map_or(options.jobs, Workers::slots);
    Ok(Table::new(cache, threads, options.watch)?.with_workers(options.workers))
}

fn check_workers(table: &Table<'_>) -> Result<(), SearchError> {
    table.workers_error().map_or(Ok(()), |why| Err(SearchError::Workers(why.to_owned())))
}

/// The baseline's trials on the validation and held-out seeds, which every search ends with.
fn last_runs_of_baseline(plan: &SearchPlan) -> Vec<(Inputs, Size)> {
    // The baseline is fixed from the start, and only the verdict reads these trials.
    let held_out = plan.seeds.held_out(BASELINE, 0, plan.seeds.held_out_min);

    let mut runs = Vec::new();
    for (sample, size) in [
        (plan.seeds.validation_sample(), plan.sizes.survivors),
        (Sample::new(&held_out, &held_out[..plan.seeds.held_out_others]), plan.sizes.verdict),
    ] {
        let mut batches = sample.batches();
        batches.retain(|(condition, _)| plan.method.ranked_in.contains(condition));
        for (condition, seeds) in batches {
            for inputs in &plan.conditions[plan.last_phase()][&condition] {
                runs.extend(seeds.iter().map(|seed| (inputs.with_seed(*seed), size)));
            }
        }
    }
    runs
}
