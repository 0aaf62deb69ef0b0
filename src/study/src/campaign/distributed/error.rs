//! What can go wrong with a plan and its results, each with the place and the fix.

use std::io;

use hms_inputs::shell::quoted;
use thiserror::Error;

use crate::campaign::SweepError;

/// Why a plan cannot be made, run or merged.
#[derive(Debug, Error)]
pub enum PlanError {
    /// There is no plan at this place.
    #[error("{0} holds no plan: name the place that `hms plan CAMPAIGN` has written")]
    NoPlan(String),
    /// The place for a new plan holds something else.
    #[error("{0} holds another plan, or other files: choose another place with --out")]
    Occupied(String),
    /// Another simulator has made the plan.
    #[error(
        "{place} was planned by hms {found}, and this is hms {here}: run it with that version, or \
         {alternative}"
    )]
    Version {
        /// The plan's file.
        place: String,
        /// The version that made it.
        found: String,
        /// This version.
        here: String,
        /// What this version can do instead.
        alternative: &'static str,
    },
    /// A file or folder is not what it should be.
    #[error("{place}: {problem}. {help}")]
    Invalid {
        /// The file or folder.
        place: String,
        /// What is wrong.
        problem: String,
        /// What to do.
        help: &'static str,
    },
    /// Batches are missing.
    #[error(
        "{missing} of {batches} batches are missing, first batch {first}: `hms sweep {}` runs them",
        quoted(place)
    )]
    Incomplete {
        /// The plan's folder.
        place: String,
        /// How many are missing.
        missing: usize,
        /// How many the plan has.
        batches: usize,
        /// The first that is missing.
        first: usize,
    },
    /// The same trials gave different results; this is where the others are.
    #[error(
        "the same trials gave other results in {0}. Both are kept. Run `hms doctor` on the \
         machines, then move the wrong results away"
    )]
    Conflict(String),
    /// The disk or the object store refuses.
    #[error(
        "cannot {action} {place}: {source}. What is stored is kept; run the same command again \
         when this is corrected"
    )]
    Io {
        /// What was tried.
        action: &'static str,
        /// On what.
        place: String,
        /// What the system says.
        source: io::Error,
    },
    /// Threads cannot be started, or the merged folder cannot be written.
    #[error(transparent)]
    Sweep(#[from] SweepError),
}

impl PlanError {
    pub(super) fn io(action: &'static str, place: String) -> impl FnOnce(io::Error) -> PlanError {
        move |source| PlanError::Io { action, place, source }
    }

    pub(super) fn invalid(place: String, help: &'static str) -> impl FnOnce(String) -> PlanError {
        move |problem| PlanError::Invalid { place, problem, help }
    }
}
