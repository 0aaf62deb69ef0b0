//! Finds the plan that an argument names, in a folder or an object store.

use std::path::Path;

use hms_study::campaign::distributed::{LocalStore, PLAN, PlanFolder, Store};

use crate::failure::Failure;
use crate::{host, output};

/// The argument, if it is a URL.
pub fn url(named: &Path) -> Option<&str> {
    named.to_str().filter(|text| text.contains("://"))
}

/// Whether an argument names a plan, and not a campaign or other results.
pub fn is_plan(named: &Path) -> bool {
    url(named).is_some() || named.join(PLAN).is_file()
}

/// The store at a path or URL.
pub(crate) fn store(named: &Path) -> Result<Box<dyn Store>, Failure> {
    match url(named) {
        Some(url) => (host::needed(url, "s3")?.store)(url),
        None => Ok(Box::new(LocalStore(named.to_owned()))),
    }
}

/// The plan at a path or URL.
pub(crate) fn open(named: &Path) -> Result<PlanFolder, Failure> {
    Ok(PlanFolder::open(store(named)?)?)
}

/// Says that trials are recomputed, if another simulator has made their plan.
pub(crate) fn note_recomputing(folder: &PlanFolder) {
    if let Some(simulator) = folder.plan().other_simulator() {
        output::message(&format!(
            "note: {} was planned by hms {}, and stays as it is. Its trials are recomputed in a \
             new folder, with the current model and defaults, so the figures may differ.",
            folder.location(),
            simulator.escape_debug()
        ));
    }
}

/// Refuses a URL where only a path can be written.
///
/// # Errors
/// [`Failure::Invalid`].
pub fn local(out: &Path) -> Result<&Path, Failure> {
    url(out).map_or(Ok(out), |url| {
        Err(Failure::Invalid(format!(
            "{url}: only plans are kept in object stores; name a local path"
        )))
    })
}
