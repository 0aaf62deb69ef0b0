//! Runs one scenario with one stack and one seed, and writes its folder of results.

mod report;

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use hms_inputs::Inputs;
use hms_results::{Build, MANIFEST, ResultsError};
use hms_sim::kernel::RunError;
use serde_json::Value;

use crate::cost::{self, Expensive, TooLarge};
use crate::{Stop, default_folders};

pub use report::{applied_p99, changes_per_hour, most_frequent_first, to_json};

/// Where the results of a run go.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The folder; `None`: the first one in `results` that is free or holds the same run.
    pub out: Option<PathBuf>,
    /// Replaces the results of another run: in `out`, or else in `results/NAME-SEED`.
    pub force: bool,
    /// Points `results/latest` to the folder, if that is in `results`.
    pub point_latest: bool,
    /// The program, for the manifest.
    pub build: Build,
}

/// The progress of a run.
#[derive(Clone, Copy, Debug)]
pub enum Event {
    /// The run will take long or need much memory.
    Expensive(Expensive),
    /// The checks have passed, and the simulation begins.
    Started,
    /// The simulation has come this far.
    Advanced(hms_trial::Progress),
    /// The simulation has ended. Its results are written now, which cannot be stopped.
    Simulated,
}

/// A run that has reached its end.
#[derive(Debug)]
pub struct Outcome {
    /// What happened in it.
    pub trial: hms_trial::Outcome,
    /// How long the simulation took.
    pub wall: Duration,
    /// The folder of its results, or why they could not be written. They can be shown either way.
    pub folder: Result<PathBuf, ResultsError>,
}

impl Outcome {
    /// The object of `hms run --json`.
    pub fn to_json(&self, inputs: &Inputs) -> Value {
        to_json(inputs, &self.trial, self.wall, self.folder.as_deref().ok())
    }
}

/// Why a run has no outcome. Nothing was written.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The folder holds another run, and `force` is off.
    #[error(
        "{} holds the results of another run (other scenario, values, stack or seed): choose \
         another folder with --out, or replace them with --force",
        .0.display()
    )]
    OtherResults(PathBuf),
    /// The user has edited this file of the folder, and `force` is off.
    #[error(
        "{} has been edited: choose another folder with --out, or replace the file with --force",
        .0.display()
    )]
    Edited(PathBuf),
    /// The folder cannot be written.
    #[error(transparent)]
    Folder(#[from] ResultsError),
    /// The run does not fit into memory.
    #[error(transparent)]
    TooLarge(#[from] TooLarge),
    /// The simulation was stopped, or has exceeded a budget.
    #[error(transparent)]
    Simulation(#[from] RunError),
}

/// Simulates the inputs and writes the results. The folder is checked first, so that a long run is
/// not lost to a wrong path.
pub fn run(
    inputs: &Inputs,
    options: &Options,
    progress: &dyn Fn(Event),
    stop: Stop<'_>,
) -> Result<Outcome, Error> {
    let named = check_folder(inputs, options)?;
    if let Some(expensive) = cost::check([inputs], 1, 1)? {
        progress(Event::Expensive(expensive));
    }
    progress(Event::Started);
    let began = Instant::now();
    let trial = inputs.trial().run_watched(&mut |reached| {
        progress(Event::Advanced(reached));
        !stop()
    })?;
    let wall = began.elapsed();
    progress(Event::Simulated);
    let folder = match named {
        Some(out) => hms_results::write(&out, inputs, &trial, &options.build).map(|_| out),
        None => default_folders::write(inputs, &trial, &options.build),
    };
    if options.point_latest
        && let Ok(folder) = &folder
    {
        default_folders::point_latest(folder);
    }
    Ok(Outcome { trial, wall, folder })
}

/// Checks that the results can be written. Returns their folder if the options decide it.
fn check_folder(inputs: &Inputs, options: &Options) -> Result<Option<PathBuf>, Error> {
    let name = &inputs.scenario().name;
    let out = match &options.out {
        Some(out) => out.clone(),
        None if options.force => default_folders::first(&format!("{name}-{}", inputs.seed().0)),
        None => {
            hms_results::check_writable(&default_folders::first(name))?;
            return Ok(None);
        }
    };
    hms_results::check_place(&out)?;
    if !options.force && holds_another_run(&out, inputs) {
        return Err(Error::OtherResults(out));
    }
    match hms_results::edited_file(&out) {
        Some(file) if !options.force => Err(Error::Edited(file)),
        _ => Ok(Some(out)),
    }
}

fn holds_another_run(folder: &Path, inputs: &Inputs) -> bool {
    let stored = default_folders::manifest(folder);
    let is_same = stored.is_some_and(|manifest| manifest.run_id == inputs.run_id());
    folder.join(MANIFEST).is_file() && !is_same
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;
    use crate::fixture::inputs;

    #[test]
    fn only_force_replaces_the_results_of_another_run() {
        let folder = tempfile::tempdir().unwrap();
        let out = folder.path().join("run");
        let run_seed = |seed: u64, force: bool| {
            let options = Options { out: Some(out.clone()), force, ..Options::default() };
            run(&inputs(seed), &options, &|_| {}, &|| false)
        };
        assert_eq!(run_seed(1, false).unwrap().folder.unwrap(), out);
        assert!(run_seed(1, false).unwrap().folder.is_ok(), "the same run may replace itself");
        assert_matches!(run_seed(2, false), Err(Error::OtherResults(_)));
        assert!(run_seed(2, true).unwrap().folder.is_ok());
    }
}
