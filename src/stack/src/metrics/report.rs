//! What a node tells the leader about the time since its last report.

use hms_machine::Bytes;
use hms_machine::sorted::SortedMap;
use serde::{Deserialize, Serialize};

/// The counts of one node over a span of time.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Report {
    /// Length of the span by the sender's clock.
    pub seconds: f64,
    /// Times that the sender began to suspect a host.
    pub suspicions: u64,
    /// The services for which anything was counted, by their ids.
    pub services: SortedMap<u32, ServiceReport>,
}

/// The counts of one node for one service.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ServiceReport {
    /// Calls that began.
    pub calls: u64,
    /// Attempts that succeeded.
    pub succeeded: u64,
    /// Attempts that were sent and failed.
    pub failed: u64,
    /// Sum of the times of successful attempts.
    pub success_seconds: f64,
    /// The same times in buckets: seconds, and how many.
    pub latencies: Vec<(f32, u64)>,
    /// Requests that the sender's own agents responded to.
    pub served: u64,
    /// Sum of their times from admission to response.
    pub served_seconds: f64,
    /// Sum of their times in the queue.
    pub waited_seconds: f64,
    /// Failures of the sender's own agents.
    pub failures: u64,
}

impl Report {
    /// Size on the wire: four bytes for each number and for each bucket.
    pub fn bytes(&self) -> Bytes {
        Bytes(
            4 * (3 + self
                .services
                .values()
                .map(|service| 10 + service.latencies.len() as u64)
                .sum::<u64>()),
        )
    }
}
