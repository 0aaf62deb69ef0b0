//! Trials on other machines. A job holds the texts of its inputs and a result the bits of its
//! values, so workers share no files with the search, and give it the same numbers.

use std::fmt::Debug;

use hms_inputs::{Inputs, SideFile, Texts};
use hms_machine::Seed;
use hms_trial::Detail;
use serde::{Deserialize, Serialize};

use super::reading::{Reading, Simulated};
use super::reuse::Footprint;
use super::size::Size;
use crate::cache::ProgramId;
use crate::sources;

/// Machines that run trials.
pub trait Workers: Debug + Send + Sync {
    /// How many trials should be in progress at a time.
    fn slots(&self) -> usize;

    /// Has a worker call [`run_job`], and waits for the result; `None` once `go_on` is false. It is
    /// called from many threads.
    ///
    /// # Errors
    /// Why no worker has finished the job.
    fn run(&self, job: &str, go_on: &(dyn Fn() -> bool + Sync)) -> Result<Option<String>, String>;
}

#[derive(Serialize, Deserialize)]
struct Job {
    scenario: String,
    files: Vec<(String, String)>,
    stack: String,
    seed: u64,
    #[serde(default)]
    size: Size,
    /// The key under which the search stores the result.
    id: String,
    /// The search's [`ProgramId`]. Each job has it, since a worker can join at any time.
    #[serde(default)]
    program: String,
}

#[derive(Serialize, Deserialize)]
struct Done {
    bits: Result<Vec<Option<u64>>, String>,
    footprint: Option<Footprint>,
}

fn this_program() -> String {
    ProgramId::of(env!("CARGO_PKG_VERSION"), sources::OF_TRIAL).to_string()
}

/// Runs a job that was given to [`Workers::run`].
///
/// # Errors
/// If this is another build than the one that wrote the job.
pub fn run_job(job: &str) -> Result<String, String> {
    let job: Job = serde_json::from_str(job).map_err(|error| error.to_string())?;
    if job.program != this_program() {
        return Err("the worker has another build of hms: install the same wheel there".into());
    }

    let files = job.files.into_iter().map(|(name, content)| SideFile { name, content }).collect();
    let texts = Texts { scenario: job.scenario, files, stack: job.stack };
    let inputs = Inputs::from_texts(texts, Seed(job.seed), Detail::Changes)
        .map_err(|error| error.to_string())?;
    if Reading::id(&inputs, job.size) != job.id {
        return Err("the worker reads the inputs differently: install the same version".into());
    }

    let Simulated { measured, footprint } =
        Reading::measure(&inputs, job.size, &|_| true).expect("nothing stops the trial");
    let bits =
        measured.map(|values| values.into_iter().map(|value| value.map(f64::to_bits)).collect());
    serde_json::to_string(&Done { bits, footprint }).map_err(|error| error.to_string())
}

/// [`Reading::measure`] on a worker.
pub(super) fn measure(
    workers: &dyn Workers,
    inputs: &Inputs,
    size: Size,
    go_on: &(dyn Fn() -> bool + Sync),
) -> Result<Option<Simulated>, String> {
    let job = Job {
        scenario: inputs.scenario_text().to_owned(),
        files: inputs
            .files()
            .iter()
            .map(|file| (file.name.clone(), file.content.clone()))
            .collect(),
        stack: inputs.stack_text().to_owned(),
        seed: inputs.seed().0,
        size,
        id: Reading::id(inputs, size),
        program: this_program(),
    };
    let job = serde_json::to_string(&job).expect("texts and numbers are JSON");
    let Some(result) = workers.run(&job, go_on)? else { return Ok(None) };

    let Done { bits, footprint } =
        serde_json::from_str(&result).map_err(|error| error.to_string())?;
    let measured =
        bits.map(|values| values.into_iter().map(|bits| bits.map(f64::from_bits)).collect());
    Ok(Some(Simulated { measured, footprint }))
}
