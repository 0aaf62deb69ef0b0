//! The command `hms` inside the interpreter.

use std::ffi::OsString;
use std::path::PathBuf;

use hms_cli::{Cleanup, Failure, Host, RayJob};
use hms_study::campaign::distributed;
use pyo3::prelude::*;

use crate::errors::failure;
use crate::{store, workers};

/// Runs a command line, and returns its exit code.
#[pyfunction]
pub(crate) fn command(
    py: Python<'_>,
    words: Vec<OsString>,
    python: PathBuf,
    scripts: PathBuf,
) -> u8 {
    let host = Host {
        python,
        scripts,
        store: |url| store::remote(url).map_err(failure),
        ray,
        ray_workers: workers::connect,
    };
    // The command has reported the bug; 101 is the exit code of a panic.
    py.detach(|| std::panic::catch_unwind(|| hms_cli::main(words, Some(host))).unwrap_or(101))
}

fn ray(job: &RayJob<'_>) -> Result<(), Failure> {
    let arguments = (job.plan.as_os_str(), job.address, job.cores, job.retries);
    Python::attach(|py| py.import("hms.cluster")?.call_method1("_submit", arguments).map(drop))
        .map_err(failure)
}

/// Removes the built-in files that were unpacked.
#[pyfunction]
pub(crate) fn clean_up() {
    drop(Cleanup);
}

/// Version and digest of the simulator. Installations with the same one give the same results.
#[pyfunction]
pub(crate) fn simulator_version() -> String {
    distributed::simulator_version()
}
