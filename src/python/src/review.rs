//! The review of a model, or of a change of its settings.

use std::path::PathBuf;

use hms_lab::review::Options;
use hms_machine::Seed;
use pyo3::prelude::*;

use crate::errors::raise;
use crate::run::Inputs;
use crate::signals::interruptible;

/// Returns the JSON of `hms review`.
#[pyfunction]
#[expect(clippy::too_many_arguments, reason = "the flags of the command")]
pub(crate) fn review(
    py: Python<'_>,
    scenario: PathBuf,
    stack: Option<PathBuf>,
    overrides: Vec<(String, String)>,
    seed: u64,
    files: Vec<PathBuf>,
    accept: Vec<String>,
    jobs: usize,
) -> PyResult<String> {
    let model = Inputs::new(scenario.clone(), stack.clone(), overrides.clone(), "changes")?;
    let model = model.0.with_seed(Seed(seed));
    let options = Options { scenario, stack, overrides, with: files, accept, jobs };
    let review = interruptible(py, |go_on| {
        hms_lab::review::review(&model, &options, &|_| {}, &|| !go_on())
    })?
    .map_err(raise)?;
    Ok(review.to_json().to_string())
}
