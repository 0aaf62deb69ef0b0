//! Sweeps and searches, without the GIL.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use hms_cli::{Failure, Kind};
use hms_inputs::{Inputs, Paths};
use hms_lab::Stop;
use hms_lab::evolve::{Options, Start, campaign, scenario};
use hms_lab::folders::FolderKind;
use hms_search::tuning::TuningProblem;
use hms_trial::Detail;
use pyo3::prelude::*;

use crate::errors::{exception, failed, invalid};
use crate::signals::interruptible;

/// Runs the trials of a campaign that `out` lacks. Returns a warning if trials have failed.
#[pyfunction]
pub(crate) fn sweep(
    py: Python<'_>,
    campaign: PathBuf,
    out: PathBuf,
    jobs: usize,
) -> PyResult<Option<String>> {
    check_out(&out)?;
    if hms_cli::is_plan(&campaign) {
        return Err(invalid(format!("{} is a plan: run it with hms.Plan", campaign.display())));
    }
    let options = hms_lab::sweep::Options {
        out: Some(out),
        jobs,
        build: hms_cli::build(),
        ..Default::default()
    };
    run_use_case(py, |stop| {
        let mut loaded = hms_study::campaign::load(&hms_cli::find(Kind::Sweep, &campaign)?)?;
        // Messages name it as the user does.
        loaded.path = campaign;
        let outcome = hms_lab::sweep::run(&loaded, &options, &|_| {}, stop)?;
        match outcome.shortfall.map(Failure::from) {
            None => Ok(None),
            Some(Failure::TrialsFailed(warning)) => Ok(Some(warning)),
            Some(failure) => Err(failure),
        }
    })
}

/// Optimizes a scenario or a campaign, or continues the search that `out` holds.
#[pyfunction]
pub(crate) fn evolve(py: Python<'_>, named: PathBuf, out: PathBuf, jobs: usize) -> PyResult<()> {
    check_out(&out)?;
    let start = match FolderKind::of(&out) {
        FolderKind::Search => Start::Resume,
        FolderKind::Run | FolderKind::Sweep => Start::Auto,
    };
    let options =
        Options { out: Some(out), start, jobs, build: hms_cli::build(), ..Options::default() };
    run_use_case(py, |stop| match hms_cli::scenario_to_optimize(&named, false)? {
        Some(file) => evolve_scenario(&file, &options, stop),
        None => evolve_campaign(&named, &options, stop),
    })
}

fn evolve_scenario(file: &Path, options: &Options, stop: Stop<'_>) -> Result<(), Failure> {
    let paths = Paths { scenario: file, stack: None, overrides: &[] };
    let inputs = Inputs::load(&paths, scenario::DEFAULT_SEED, Detail::Changes)?;
    let plan = TuningProblem::new(&inputs, &scenario::baseline_name(&inputs, None), None)?;
    scenario::run(&plan, options, &|_| {}, stop)?;
    Ok(())
}

fn evolve_campaign(named: &Path, options: &Options, stop: Stop<'_>) -> Result<(), Failure> {
    let mut plan = hms_search::load(&hms_cli::find(Kind::Search, named)?)?;
    // Messages name it as the user does.
    plan.path = named.to_owned();
    let outcome = campaign::run(&plan, options, None, &|_| {}, stop)?;
    Ok(outcome.check_chosen(&plan)?)
}

/// Rejects the folders that `--out` rejects.
fn check_out(out: &Path) -> PyResult<()> {
    if out.as_os_str().is_empty() {
        return Err(invalid("out is empty: name a folder"));
    }
    hms_cli::check_not_latest(out).map_err(|why| invalid(format!("{}: {why}", out.display())))
}

/// Runs a use case that Ctrl-C can stop. It has unlocked its folder by the time this returns.
fn run_use_case<T: Send>(
    py: Python<'_>,
    work: impl FnOnce(Stop<'_>) -> Result<T, Failure> + Send,
) -> PyResult<T> {
    // pyo3 raises a panic as a `BaseException`, which `except HmsError` would miss.
    let ended = interruptible(py, |go_on| catch_unwind(AssertUnwindSafe(|| work(&|| !go_on()))))?;
    let ended = ended.map_err(|_| failed("hms has a bug: please report the message on stderr"))?;
    ended.map_err(|failure| {
        let text = failure.to_string();
        // Problems in files are rendered with a heading for the terminal.
        exception(&failure, text.strip_prefix("error: ").unwrap_or(&text).trim_end())
    })
}
