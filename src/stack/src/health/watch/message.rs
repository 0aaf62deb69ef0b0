//! What failure detectors send to each other.

use std::sync::Arc;

use hms_machine::{AgentId, Duration, Instant};

use crate::beliefs::failed_links::Reach;
use crate::beliefs::host_load::HostLoad;
use crate::health::swim::SwimMessage;

/// A message to the failure detection of another node.
#[derive(Clone, Debug)]
pub(crate) enum WatchMessage {
    Heartbeat(Arc<Beat>),
    Swim { sent: Instant, message: SwimMessage },
    Ping,
}

/// The content of a heartbeat.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Beat {
    /// The sender's incarnation; larger is later.
    pub incarnation: u64,
    /// Number of the heartbeat within this incarnation.
    pub sequence: u64,
    /// The time until its next heartbeat. Hosts differ in it while a change spreads.
    pub period: Duration,
    /// Reading of the sender's wall clock.
    pub sent: Instant,
    /// The sender's agents that take calls.
    pub ready: Vec<AgentId>,
    /// Those of them that depend on links that have failed.
    pub(crate) cut_off: Vec<(AgentId, Reach)>,
    /// Its agents whose processes hang and are kept, since they may only be stalling.
    pub(crate) hung: Vec<AgentId>,
    /// Whether the sender reports itself as degraded.
    pub degraded: bool,
    /// Whether requests wait there.
    pub(crate) load: HostLoad,
    /// Its agents that have just shed requests.
    pub(crate) shedding: Vec<AgentId>,
    /// Digest of the moves that the sender knows of.
    pub moves: u32,
    /// Whether the sender misses the heartbeats of the receiver.
    pub misses_receiver: bool,
    /// Whether it has just lost several of them.
    pub has_lossy_link: bool,
    /// Whether the sender has skipped the heartbeats before this one, as it does in a pause.
    pub follows_pause: bool,
}

impl Beat {
    /// Whether it reports a hang, an overload or a failed link.
    #[inline]
    pub(crate) fn reports_trouble(&self) -> bool {
        self.cut_off.len() + self.hung.len() + self.shedding.len() > 0
            || self.load > HostLoad::Light
            || self.has_lossy_link
    }

    /// Kind, incarnation, sequence with period, clock, digest, flags, count; four bytes for each agent,
    /// with two bits for its reach and one each for shedding and hanging.
    #[inline]
    pub(crate) fn bytes(&self) -> u64 {
        1 + 8 + 8 + 8 + 4 + 1 + 2 + 4 * (self.ready.len() + self.hung.len()) as u64
    }
}
