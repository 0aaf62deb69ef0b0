//! Searches for better settings, for a plain [`scenario`] or an optimization campaign. The
//! folder keeps every finished trial, so a search that was stopped can be resumed.

mod report;
pub mod scenario;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use hms_results::Build;
use hms_search::Workers;

/// Where and how long to search.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The folder; `None`: the first one in `results` that holds this search or is free.
    pub out: Option<PathBuf>,
    /// What to do with a search that is in the folder.
    pub start: Start,
    /// Threads; 0: one per core. Results do not depend on it.
    pub jobs: usize,
    /// Other machines that run the trials of a search, with the same results.
    pub workers: Option<Arc<dyn Workers>>,
    /// The search ends early enough to have its verdict by then.
    pub deadline: Option<Instant>,
    /// The program.
    pub build: Build,
}

impl Options {
    fn time_left(&self) -> Option<Duration> {
        self.deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()))
    }
}

/// What to do with a search that is in the folder.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Start {
    /// Resumes it in a default folder, and is an error in a folder that was named.
    #[default]
    Auto,
    /// Resumes it. It is an error if there is none.
    Resume,
    /// Starts again, without repeating the trials whose results are there.
    Fresh,
}
