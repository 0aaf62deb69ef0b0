//! Hosts that a change waits for. A host that is down, or lacks its agents, cannot show what the
//! change does to it.

use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Instant, NodeId};

/// A host that is back is waited for this much longer, so that its agents can start.
const CALM: Duration = Duration::from_secs(3);

/// For each disturbed host: when it was first and last seen to be so.
#[derive(Clone, Debug, Default)]
pub(super) struct Disturbances(SortedMap<NodeId, (Instant, Instant)>);

impl Disturbances {
    pub(super) fn observe(&mut self, hosts: &[NodeId], now: Instant) {
        hosts.iter().for_each(|host| self.0.entry(*host).or_insert((now, now)).1 = now);
        self.0.retain(|_, (_, last)| now.saturating_since(*last) < CALM);
    }

    pub(super) fn lasted(&self, host: NodeId) -> Duration {
        self.0.get(&host).map_or(Duration::ZERO, |(first, last)| last.saturating_since(*first))
    }

    /// The hosts to wait for. After `wait` changes go on without a host, which may be gone for
    /// good.
    pub(super) fn awaited(&self, wait: Duration, now: Instant) -> impl Iterator<Item = NodeId> {
        self.0
            .iter()
            .filter(move |(_, (first, _))| now.saturating_since(*first) < wait)
            .map(|(host, _)| *host)
    }
}
