//! The export of a search's changes to a real system.

use std::path::PathBuf;

use hms_lab::export::{self, Options, System};
use pyo3::prelude::*;

use crate::errors::{named, raise};
use crate::signals::interruptible;

/// Returns the JSON of `hms export --to`.
#[pyfunction]
pub(crate) fn export_settings(
    py: Python<'_>,
    folder: PathBuf,
    to: &str,
    patch: Vec<PathBuf>,
    out: Option<PathBuf>,
    force: bool,
    namespaces: Vec<String>,
) -> PyResult<String> {
    let system = named("system", to, &System::ALL, System::name)?;
    let options = Options {
        system,
        patch,
        from_repository: false,
        namespaces,
        out,
        force,
        jobs: 0,
        build: hms_cli::build(),
    };
    let outcome =
        interruptible(py, |go_on| export::export(&folder, &options, &|_| {}, &|| !go_on()))?;
    Ok(outcome.map_err(raise)?.to_json().to_string())
}
