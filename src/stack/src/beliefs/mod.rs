//! What one node believes of the cluster. Every component may read it; it knows none of them.

pub(crate) mod assignments;
pub(crate) mod capacity;
pub(crate) mod failed_links;
pub(crate) mod host_load;
pub(crate) mod peers;
pub(crate) mod registry;
pub(crate) mod routes;

use hms_machine::{Cause, Duration};

/// A fault that a check reports of an agent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Symptom {
    pub(crate) cause: Cause,
    /// False if the newest readings were good.
    pub(crate) persists: bool,
}

pub(crate) fn is_disk_cause(cause: Cause) -> bool {
    matches!(cause, Cause::SlowDisk | Cause::DiskErrors | Cause::DiskFull)
}

/// What real requests say about an agent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestEvidence {
    /// None has ended.
    Nothing,
    /// It is busy and has responded a moment ago, or all its workers are taken. A probe would only
    /// wait behind the other requests.
    Busy,
    /// All requests that ended succeeded.
    Works {
        /// How many.
        ok: u32,
        /// Mean time.
        elapsed: Duration,
    },
    /// Some requests failed. A service that the agent calls may be the cause.
    Fails {
        /// Those that succeeded.
        ok: u32,
        /// Those that failed.
        failed: u32,
        /// Whether a probe would fail or wait only for lack of capacity.
        crowded: bool,
    },
}
