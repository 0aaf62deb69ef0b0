//! The trials of a search on Ray: the side of the search, and that of a worker.

use std::sync::Arc;

use hms_cli::{Failure, RayCluster};
use hms_search::Workers;
use pyo3::prelude::*;

use crate::errors::{failure, invalid};

/// Seconds between two checks whether the search was stopped.
const POLL_SECONDS: f64 = 0.2;

/// An `hms.cluster._Workers`.
#[derive(Debug)]
struct RayWorkers {
    inner: Py<PyAny>,
    slots: usize,
}

/// Connects to a cluster, or starts one.
pub(crate) fn connect(cluster: RayCluster<'_>) -> Result<Arc<dyn Workers>, Failure> {
    let workers = Python::attach(|py| {
        let arguments = (cluster.address, cluster.cores);
        let inner = py.import("hms.cluster")?.call_method1("_Workers", arguments)?;
        Ok(RayWorkers { slots: inner.getattr("slots")?.extract()?, inner: inner.unbind() })
    });
    Ok(Arc::new(workers.map_err(failure)?))
}

impl Workers for RayWorkers {
    fn slots(&self) -> usize {
        self.slots
    }

    fn run(&self, job: &str, go_on: &(dyn Fn() -> bool + Sync)) -> Result<Option<String>, String> {
        let wait = |py: Python<'_>| {
            let (inner, mut task) = (self.inner.bind(py), None);
            while py.detach(go_on) {
                let task = match &task {
                    Some(task) => task,
                    None => task.insert(inner.call_method1("start", (job,))?),
                };
                let result: Option<String> =
                    inner.call_method1("wait", (task, POLL_SECONDS))?.extract()?;
                if result.is_some() {
                    return Ok(result);
                }
            }
            Ok(None)
        };
        Python::attach(wait).map_err(|error: PyErr| failure(error).to_string())
    }
}

impl Drop for RayWorkers {
    fn drop(&mut self) {
        // The search has its result or its error by now, and the process is about to end.
        Python::attach(|py| drop(self.inner.call_method0(py, "close")));
    }
}

/// Runs one trial of a search.
#[pyfunction]
pub(crate) fn run_job(py: Python<'_>, job: &str) -> PyResult<String> {
    py.detach(|| hms_search::run_job(job)).map_err(invalid)
}
