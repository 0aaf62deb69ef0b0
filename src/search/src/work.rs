//! Does the work of a search or a pick with the trials of a folder, and writes its result there.

use std::cell::Cell;
use std::path::Path;
use std::time::{Duration, Instant};

use hms_inputs::Inputs;
use hms_results::Build;
use hms_study::cache::{Cache, ProgramId};
use hms_study::outcomes::{Size, Table, Workers};
use hms_study::trials::Step;

use crate::campaign::settings::Baselines;
use crate::compare::references;
use crate::plan::seeds::Sample;
use crate::plan::tolerance::Tolerance;
use crate::plan::{SearchError, SearchPlan};
use crate::rating::trials::Trials;
use crate::result::{files, tables, trial_table};
use crate::stages::answer::SearchResult;
use crate::stages::{Run, SearchProgress, Surroundings};
use crate::storage::draft::Draft;
use crate::storage::{EvolveError, Folder, Opening, TRIAL_LOG};

/// The file with the times of the trials of a search on slices.
const BATCHES: &str = "batches.csv";
/// While a search runs, writing its tables takes at most one part in so many of its time.
const TABLES_ONE_IN: u32 = 30;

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
    /// Called with the new path of each file that was in the way, and may have the user's edits.
    pub set_aside: &'a dyn Fn(&Path),
}

/// What a search may write into its folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Writing {
    /// Its tables while it runs, and then its result.
    All,
    /// The folder has a result, which only another one or an analysis replaces.
    News,
    /// Only its trials.
    Nothing,
}

/// Adds the analysis with these reference methods to the result of a run.
pub(crate) fn analyze(run: &mut Run<'_>, which: Baselines) -> Result<(), SearchError> {
    run.analyze(|analyst| {
        Ok((references::methods(analyst, which)?, references::fresh_searches(analyst)?))
    })
}

/// Does some work with the trials of a folder, and writes its result there.
pub(crate) fn run_in(
    folder: &Folder,
    plan: &SearchPlan,
    options: &SearchOptions<'_>,
    writing: Writing,
    work: impl for<'a> FnOnce(Trials<'a>, Surroundings<'a>) -> Result<Run<'a>, SearchError>,
) -> Result<SearchResult, SearchError> {
    let folder = folder.path.as_path();
    let cache = Cache::open(&folder.join(TRIAL_LOG), &ProgramId::here(options.build))
        .map_err(EvolveError::from)?;
    let table = table(&cache, options)?;

    let tables_due = Cell::new(Instant::now());
    let store = |run: &Run<'_>| Ok(record(folder, run, writing, options.set_aside, &tables_due)?);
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
    if plan.is_sliced() && ran_mostly_here && writing == Writing::All {
        let times = table.times_as_csv();
        hms_inputs::files::replace(&folder.join(BATCHES), times.as_bytes())
            .map_err(EvolveError::from)?;
    }

    write_result(folder, &run, &result, writing, options.set_aside)?;
    Ok(result)
}

/// Replaces the folder's result, or leaves all of it.
fn write_result(
    folder: &Path,
    run: &Run<'_>,
    result: &SearchResult,
    writing: Writing,
    set_aside: &dyn Fn(&Path),
) -> Result<(), EvolveError> {
    let is_analyzed = result.study.as_ref().is_some_and(|study| study.analysis.is_some());
    let is_known = writing == Writing::News && files::has(folder, run.plan, result);
    if writing == Writing::Nothing || (is_known && !is_analyzed) {
        return Ok(());
    }

    let draft = Draft::of(folder)?;
    if !is_known && result.tolerance != Tolerance::Picked {
        tables::write_search(&draft.path, run.plan, run.trials.criteria(), &run.course)?;
    }
    tables::write_finalists(&draft.path, &run.trials, &run.finalists, &run.names(), &result.front)?;
    trial_table::write([folder, &draft.path], run, result)?;
    files::write(&draft.path, run.plan, run.winner(), result)?;

    // An analysis does not change what is recommended.
    let marks = match is_known {
        true => files::keep_edited_recommendation(folder, &draft.path)?,
        false => files::marks().into(),
    };
    Ok(draft.publish(&marks, set_aside)?)
}

/// Stores the result, or else the best candidate so far, and the tables if they are due.
fn record(
    folder: &Path,
    run: &Run<'_>,
    writing: Writing,
    set_aside: &dyn Fn(&Path),
    tables_due: &Cell<Instant>,
) -> Result<(), EvolveError> {
    if let Some(result) = &run.result {
        return write_result(folder, run, result, writing, set_aside);
    }
    if writing != Writing::All {
        return Ok(());
    }

    if run.search.generation() > 0 {
        files::write_best_so_far(folder, run.plan, run.search.leader(), None)?;
    }
    let began = Instant::now();
    if began >= tables_due.get() || run.search.generation() <= 1 {
        tables::write_search(folder, run.plan, run.trials.criteria(), &run.course)?;
        tables_due.set(began + TABLES_ONE_IN * began.elapsed());
    }
    Ok(())
}

pub(crate) fn table<'a>(
    cache: &'a Cache,
    options: &SearchOptions<'a>,
) -> Result<Table<'a>, EvolveError> {
    let threads = options.workers.map_or(options.jobs, Workers::slots);
    Ok(Table::new(cache, threads, options.watch)?.with_workers(options.workers))
}

pub(crate) fn check_workers(table: &Table<'_>) -> Result<(), SearchError> {
    table.workers_error().map_or(Ok(()), |why| Err(SearchError::Workers(why.to_owned())))
}

/// The baseline's trials on the validation and held-out seeds, which every search ends with.
fn last_runs_of_baseline(plan: &SearchPlan) -> Vec<(Inputs, Size)> {
    // The baseline is fixed from the start, and only the verdict reads its held-out trials.
    let held_out = plan.seeds.foreseen_held_out();
    let of_verdict = held_out.as_ref().map(|seeds| {
        (Sample::new(seeds, &seeds[..plan.seeds.held_out_others]), plan.size.with_all_services())
    });

    let mut runs = Vec::new();
    for (sample, size) in
        [(plan.seeds.validation_sample(), plan.size)].into_iter().chain(of_verdict)
    {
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
