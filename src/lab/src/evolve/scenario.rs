//! The search of a scenario or a campaign: the few changes to the user's settings that help most.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_search::Opening;
use hms_search::compare::variants::Ranking;
use hms_search::{
    Pick, SearchError, SearchOptions, SearchPlan, SearchProgress, SearchResult, tune,
};
use hms_study::trials::Step;
use serde_json::{Value, json};

use super::{Options, Start, report};
use crate::cost::{self, Expensive, TooLarge};
use crate::{Stop, default_folders};

/// The seed of a search for which the user gives none.
pub const DEFAULT_SEED: Seed = Seed(1);

/// The progress of a search, reported from any thread.
#[derive(Clone, Debug)]
pub enum Event {
    /// The trials will take long or need much memory.
    Expensive(Expensive),
    /// The checks have passed, and the search begins.
    Started,
    /// A generation or phase begins.
    Phase(SearchProgress),
    /// A trial has ended.
    TrialEnded,
    /// A file that may have the user's edits was in the way, and has this path now.
    SetAside(PathBuf),
}

/// A search that has its verdict.
#[derive(Debug)]
pub struct Outcome {
    /// Its folder, changes and verdict.
    pub answer: SearchResult,
    /// How long it took.
    pub wall: Duration,
}

impl Outcome {
    /// The object of `hms evolve --json`.
    pub fn to_json(&self) -> Value {
        let mut object = report::to_json(&self.answer);
        object["out"] = json!(self.answer.folder);
        object["trials_run"] = json!(self.answer.trials_run);
        object["wall_seconds"] = json!(self.wall.as_secs_f64());
        object
    }
}

/// Why a search has no outcome.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The trials do not fit into memory.
    #[error(transparent)]
    TooLarge(#[from] TooLarge),
    /// It cannot start or continue, or the caller has stopped it.
    #[error(transparent)]
    Search(#[from] SearchError),
}

/// The baseline as the user has named it: beside the scenario, or in it.
pub fn baseline_name(inputs: &Inputs, named: Option<&Path>) -> String {
    match named {
        Some(named) => named.display().to_string(),
        None => inputs.stack_of_scenario().unwrap_or_else(|| "default".to_owned()),
    }
}

/// Searches, compares the winner with the baseline on held-out seeds, and writes the report.
pub fn run(
    plan: &SearchPlan,
    options: &Options,
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
) -> Result<Outcome, Error> {
    if let Some(expensive) = cost::check(plan.scenarios(), usize::MAX, options.jobs)? {
        progress(Event::Expensive(expensive));
    }
    run_in(choose_folder(plan, options), options, progress, stop, |options| tune(plan, options))
}

/// Compares the algorithms that the plan's campaign lists. `count` is called after each search.
pub fn compare_algorithms(
    plan: &SearchPlan,
    options: &Options,
    progress: &(dyn Fn(Event) + Sync),
    count: &dyn Fn(),
    stop: Stop<'_>,
) -> Result<Ranking, Error> {
    cost::check(plan.scenarios(), usize::MAX, options.jobs)?;
    let work = |options: &SearchOptions<'_>| hms_search::compare_variants(plan, options, count);
    Ok(with_options(choose_folder(plan, options), options, progress, stop, work)?)
}

/// Confirms another point of a finished search's front, or some of its changes, on held-out seeds.
/// That becomes the result in the folder.
pub fn pick(
    folder: &Path,
    pick: &Pick,
    options: &Options,
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
) -> Result<Outcome, Error> {
    let folder = (folder.to_owned(), Opening::Resume);
    run_in(folder, options, progress, stop, |options| hms_search::pick(pick, options))
}

fn run_in(
    folder: (PathBuf, Opening),
    options: &Options,
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
    work: impl FnOnce(&SearchOptions<'_>) -> Result<SearchResult, SearchError>,
) -> Result<Outcome, Error> {
    let began = Instant::now();
    let answer = with_options(folder, options, progress, stop, work)?;
    Ok(Outcome { answer, wall: began.elapsed() })
}

fn with_options<T>(
    (out, opening): (PathBuf, Opening),
    options: &Options,
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
    work: impl FnOnce(&SearchOptions<'_>) -> T,
) -> T {
    progress(Event::Started);
    let watch = |step: Step| {
        if let Step::Ended = step {
            progress(Event::TrialEnded);
        }
        !stop()
    };
    let options = SearchOptions {
        out: &out,
        opening,
        jobs: options.jobs,
        workers: options.workers.as_deref(),
        time: options.time_left(),
        build: &options.build,
        watch: &watch,
        show: &|phase| progress(Event::Phase(phase)),
        set_aside: &|path| progress(Event::SetAside(path.to_owned())),
    };
    work(&options)
}

/// The first folder of the scenario's name in `parent` that holds this search or is free.
pub fn default_folder(plan: &SearchPlan, parent: &Path) -> PathBuf {
    default_folders::numbered_in(parent, &plan.name())
        .find(|folder| plan.is_in(folder) || default_folders::is_free(folder))
        .expect("there are more numbers than folders")
}

/// The named folder, or else the default one.
fn choose_folder(plan: &SearchPlan, options: &Options) -> (PathBuf, Opening) {
    let results = Path::new(default_folders::RESULTS);
    let out = options.out.clone().unwrap_or_else(|| default_folder(plan, results));
    if options.out.is_none() && options.start == Start::Resume && !plan.is_in(&out) {
        // No folder holds this search; the first one says what it holds instead.
        return (default_folders::first(&plan.name()), Opening::Resume);
    }
    let opening = match options.start {
        Start::Fresh => Opening::Fresh,
        Start::Resume => Opening::Resume,
        Start::Auto if options.out.is_none() && plan.is_in(&out) => Opening::Resume,
        Start::Auto => Opening::New,
    };
    (out, opening)
}
