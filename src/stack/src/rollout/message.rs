//! Messages between the leader and the nodes about the configuration.

use hms_machine::change::{ChangeId, Losses};
use hms_machine::planning::Evidence;
use hms_machine::{Bytes, Instant, ServiceId};
use serde::{Deserialize, Serialize};

/// A message about the configuration.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum RolloutMessage {
    /// From the leader: a store that was committed.
    Store {
        /// The change that it rolls out, if any.
        change: Option<ChangeId>,
        /// The encoded store.
        data: Vec<u8>,
    },
    /// From the leader, with the reading of its clock: asks for the status.
    Poll(Instant),
    /// The answer.
    Status(Status),
    /// From the leader, before a plan: asks what the node has seen.
    Inquiry,
    /// The answer.
    Evidence(Evidence),
}

/// What a node reports to the leader.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Status {
    /// The time in the poll.
    pub asked: Instant,
    /// Serial number of the node's store.
    pub serial: u64,
    /// The version that it has.
    pub version: u64,
    /// Whether its agents work with that version.
    pub is_settled: bool,
    /// Why they do not.
    pub failure: Option<String>,
    /// During a rollout: requests at its agents since the last status, with their milliseconds;
    /// infinite for those that failed.
    pub samples: Vec<(ServiceId, f32)>,
    /// Of an ingress node: requests of its clients since the last status.
    pub losses: Losses,
}

impl RolloutMessage {
    /// Size on the wire, without headers.
    pub(crate) fn bytes(&self) -> Bytes {
        Bytes(match self {
            RolloutMessage::Store { data, .. } => 8 + data.len(),
            RolloutMessage::Poll(_) => 9,
            RolloutMessage::Inquiry => 1,
            RolloutMessage::Evidence(evidence) => {
                let Evidence { sightings, traffic, start_times, work_times, replicas } = evidence;
                let seconds: usize = traffic.iter().map(|(_, seconds)| seconds.len()).sum();
                let times = start_times.len() + work_times.len();
                8 + 16 * sightings.len() + 3 * seconds + 8 * times + 2 * replicas.len()
            }
            RolloutMessage::Status(status) => {
                48 + 5 * status.samples.len() + status.failure.as_ref().map_or(0, String::len)
            }
        } as u64)
    }
}
