//! Runs a plan in its folder: the lock, and what a folder that is in use keeps.

use std::path::Path;
use std::time::{Duration, Instant};

use hms_machine::format::{counted, grouped};
use hms_study::cache::{Cache, ProgramId};
use hms_study::outcomes::{Allowance, Table, Workers};

use crate::compare::variants::{self, Ranking};
use crate::pick;
use crate::plan::pace::{self, Estimate, Pace};
use crate::plan::tolerance::Tolerance;
use crate::plan::{SearchError, SearchPlan};
use crate::rating::objective::refuse_if_nothing_fails;
use crate::result::folder::StoredResult;
use crate::result::recommendation::Stored;
use crate::result::upgrade::inheritance;
use crate::result::{about, files, tables};
use crate::stages::answer::SearchResult;
use crate::stages::evolve::course::Course;
use crate::stages::evolve::{SearchEnd, with_parts};
use crate::stages::{Phase, Run, SearchProgress, Surroundings};
use crate::storage::{EvolveError, Folder, Opening, TRIAL_LOG};
use crate::work::{SearchOptions, Writing, analyze, check_workers, run_in, table};

/// A limit that is too short is answered with one that leaves the generations room too.
const LIMIT_SUGGESTED: f64 = 1.5;

/// Runs a search. In a folder that holds the same search, trials that are known are not run again,
/// and a point that the user has picked stays the result.
///
/// # Errors
/// [`SearchError`]; after [`EvolveError::Stopped`] the same call continues the search.
pub fn tune(plan: &SearchPlan, options: &SearchOptions<'_>) -> Result<SearchResult, SearchError> {
    tune_at(plan, options, Pace::measure)
}

/// The same, at the pace that `measure` gives for a plan and a number of workers.
pub(crate) fn tune_at(
    plan: &SearchPlan,
    options: &SearchOptions<'_>,
    measure: fn(&SearchPlan, usize) -> Pace,
) -> Result<SearchResult, SearchError> {
    if plan.compared().is_some() {
        let refusal = "this campaign compares algorithms: run it with `hms evolve`";
        return Err(SearchError::Request(refusal.to_owned()));
    }

    let began = Instant::now();
    let pace = announce(plan, options, measure, began)?;

    // This check comes before the folder is made, so that a refusal leaves no empty one.
    if plan.method.needs_failures {
        let cache = Cache::new();
        let table = table(&cache, options)?;
        let refusal = refuse_if_nothing_fails(plan, &table);
        check_workers(&table).and(refusal)?;
    }

    in_folder(plan, options, |folder, is_finished| {
        let stored = StoredResult::read(&folder.path).ok().flatten().filter(|_| is_finished);
        let Some(stored) = stored else {
            about::write(&folder.path, plan, options.opening == Opening::Resume)
                .map_err(EvolveError::from)?;
            return Ok(search(folder, plan, options, (began, pace), Writing::All)?.0);
        };

        // A time limit must not shorten a search that has come to its end before.
        let was_cut_short = stored.findings.effort.ended == SearchEnd::Time;
        let options = &SearchOptions { time: options.time.filter(|_| was_cut_short), ..*options };
        if Stored::read(&folder.path)?.0.tolerance != Tolerance::Picked {
            return Ok(search(folder, plan, options, (began, pace), Writing::News)?.0);
        }

        // The analysis of a pick and a comparison of methods need the generations.
        let mut course = Course::default();
        if !was_cut_short || plan.analysis.is_some() {
            let mut generations = plan.clone();
            generations.analysis = None;
            course = search(folder, &generations, options, (began, pace), Writing::Nothing)?.1;
        }
        pick::again(folder, &stored, course, plan.analysis, options)
    })
}

/// Performs the stages of a plan that `began` at some time, and returns the generations too.
fn search(
    folder: &Folder,
    plan: &SearchPlan,
    options: &SearchOptions<'_>,
    (began, pace): (Instant, Pace),
    writing: Writing,
) -> Result<(SearchResult, Course), SearchError> {
    let inherited = inheritance::inherited(&folder.path, plan, options.opening)?;

    let mut report = None;
    let mut course = Course::default();
    let result = run_in(folder, plan, options, writing, |trials, surroundings| {
        let table = trials.table;
        let until = options.time.map(|time| began + time);
        let begin = || Run::begin(trials, 0, Surroundings { began, pace, ..surroundings });
        let run = table.within(Allowance { trials: None, until }, begin)?;
        let mut run = run.ok_or(EvolveError::BudgetSpent)?;
        run.search.queue(inherited.iter().flat_map(|changes| with_parts(&plan.space, changes)));

        let mut performed = run.perform(&plan.stages);
        if let (Ok(()), Some(which), None) = (&performed, plan.analysis, options.time) {
            performed = analyze(&mut run, which);
        }
        if writing == Writing::Nothing {
            course = run.course.clone();
        }
        let is_unfinished = performed.is_err() && run.result.is_none();
        if is_unfinished && writing == Writing::All && !run.course.steps.is_empty() {
            run.catch_up()?;
            tables::write_search(&folder.path, plan, run.trials.criteria(), &run.course)
                .map_err(EvolveError::from)?;
            report = run.report_so_far();
        }
        if let Some(report) = &report {
            files::write_best_so_far(&folder.path, plan, run.best_so_far(), Some(report))
                .map_err(EvolveError::from)?;
        }
        performed.map(|()| run)
    });

    if plan.analysis.is_some() {
        let lines = ["Add --analyze for the analysis.".to_owned()].into_iter().chain(report);
        report = Some(lines.collect::<Vec<_>>().join("\n"));
    }
    let best = files::best_so_far(&folder.path);
    let folder = folder.path.clone();
    match result {
        Err(SearchError::Folder(EvolveError::Interrupted)) => {
            Err(EvolveError::Stopped { folder, best, report }.into())
        }
        Err(SearchError::Folder(EvolveError::BudgetSpent)) => {
            Err(EvolveError::TimeUp { folder, best, report }.into())
        }
        result => Ok((result?, course)),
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
    (options.show)(SearchProgress {
        phase,
        done: 0,
        expected,
        time_left,
        time_for_later: Duration::ZERO,
        nothing_fails: false,
    });

    let search = |plan: &SearchPlan, out: &Path| {
        let goes_on = options.opening == Opening::Resume && plan.is_in(out);
        let opening = if goes_on { Opening::Resume } else { Opening::Fresh };
        let result = tune(plan, &SearchOptions { out, opening, show: &|_| {}, ..*options })?;
        count();
        Ok(result.leaders)
    };
    in_folder(plan, options, |Folder { path, .. }, _| {
        let (ranking, _) = with_trials(path, options, |table| {
            variants::compare(plan, compared, table, path, options.set_aside, search)
        })?;
        ranking.map_err(|error| match error {
            SearchError::Folder(EvolveError::Interrupted | EvolveError::Stopped { .. }) => {
                EvolveError::Stopped { folder: path.clone(), best: None, report: None }.into()
            }
            error => error,
        })
    })
}

/// Does the work of a plan in its locked folder, and tells it whether that has a finished result.
fn in_folder<T>(
    plan: &SearchPlan,
    options: &SearchOptions<'_>,
    work: impl FnOnce(&Folder, bool) -> Result<T, SearchError>,
) -> Result<T, SearchError> {
    let path = options.out;
    let is_new = !path.join(TRIAL_LOG).exists() && !crate::folder::is_in(path);
    inheritance::take_over(path, plan, options.opening).map_err(EvolveError::from)?;
    let folder =
        Folder::take(&plan.identity(), plan.text(), path, options.opening, options.set_aside)?;

    let is_finished = options.opening == Opening::Resume
        && (variants::is_in(path) || matches!(StoredResult::read(path), Ok(Some(_))));
    if !is_finished {
        files::begin(path, plan, options.set_aside).map_err(EvolveError::from)?;
    }

    let done = work(&folder, is_finished);
    if is_new && done.as_ref().is_err_and(is_refusal) {
        files::take_back(path);
        folder.remove_if_empty();
    }
    done
}

/// Whether the same command would end in the same way, so that its trials are of no use.
fn is_refusal(error: &SearchError) -> bool {
    match error {
        SearchError::Folder(error) => matches!(error, EvolveError::BaseFails { .. }),
        error => !matches!(error, SearchError::Workers(_)),
    }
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
    Ok((expected, Estimate { text, advice: None, time: time_left, is_long: true }))
}

/// The trials that run at a time.
fn workers_of(options: &SearchOptions<'_>) -> usize {
    options.workers.map_or_else(|| cores_for(options.jobs), Workers::slots)
}

/// The cores that so many jobs keep busy; 0 jobs take all.
pub fn cores_for(jobs: usize) -> usize {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    if jobs == 0 { cores } else { jobs.min(cores) }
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
    measure: fn(&SearchPlan, usize) -> Pace,
    began: Instant,
) -> Result<Pace, SearchError> {
    let is_long = pace::is_worth_announcing(plan);
    if !is_long && options.time.is_none() {
        return Ok(Pace::default());
    }

    let workers = workers_of(options);
    let pace = measure(plan, workers);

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
            time_for_later: Duration::ZERO,
            nothing_fails: false,
        });
    }
    Ok(pace)
}
