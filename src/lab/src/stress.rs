//! The search for faults that a stack does not survive.

use std::cell::RefCell;
use std::path::{Path, PathBuf};

use hms_search::stress::{self, StressError, StressProblem, StressResult};
use hms_study::trials::Step;
use serde_json::{Value, json};

use crate::{Stop, default_folders};

/// A search that has ended.
#[derive(Debug)]
pub struct Outcome {
    /// What it has found.
    pub result: StressResult,
    /// Where that is stored.
    pub folder: PathBuf,
    /// The new paths of the user's files that were in its way.
    pub set_aside: Vec<PathBuf>,
}

impl Outcome {
    /// The object of `hms stress --json`.
    pub fn to_json(&self) -> Value {
        let mut object = self.result.to_json();
        object["out"] = json!(self.folder);
        object
    }
}

/// Searches on `jobs` threads (0: one per core), and writes the finds to `out`, or else to a new
/// folder in `results`. `trial_ended` is called from any thread.
///
/// # Errors
/// [`StressError`]. Nothing is written unless the search has ended.
pub fn run(
    problem: &StressProblem,
    out: Option<&Path>,
    jobs: usize,
    trial_ended: &(dyn Fn() + Sync),
    stop: Stop<'_>,
) -> Result<Outcome, StressError> {
    out.map(stress::check_folder).transpose()?;
    let watch = |step: Step| {
        if let Step::Ended = step {
            trial_ended();
        }
        !stop()
    };
    let result = stress::stress(problem, jobs, &watch)?;
    let folder = out.map_or_else(|| new_folder(&result.scenario), Path::to_owned);
    let set_aside = RefCell::new(Vec::new());
    stress::write(&folder, problem, &result, &|path| set_aside.borrow_mut().push(path.to_owned()))?;
    Ok(Outcome { result, folder, set_aside: set_aside.take() })
}

fn new_folder(scenario: &str) -> PathBuf {
    default_folders::numbered(&format!("{scenario}-stress"))
        .find(|folder| default_folders::is_free(folder))
        .expect("there are more numbers than folders")
}
