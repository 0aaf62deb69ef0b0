//! Makes the agents of a host the second choice for a while after its links have failed.
//!
//! Links that have just failed often fail again. If callers returned at once, each new failure
//! would cost the calls that are made until it is detected. So a host whose heartbeats were lost is
//! on probation for `links.probation`. That changes only where calls go: recoveries and moves take
//! no notice of it.
//!
//! Callers outside the partition, such as ingress nodes, have missed nothing. A host that depends on
//! those on probation therefore tells them in its heartbeats that it is cut off.

use hms_machine::{Duration, Instant, NodeId};

use super::message::Beat;
use super::{Cx, Node, state};
use crate::collections::VecMap;

/// Heartbeats in a row that must be lost. Two are often lost by chance on a lossy network, where
/// all hosts are equally bad.
const LOST_LEAST: u64 = 3;

/// The hosts that callers avoid because of failed links.
#[derive(Clone, Debug, Default)]
pub(crate) struct Probations {
    /// The hosts on probation, and until when.
    until: VecMap<NodeId, Instant>,
    /// The hosts that report themselves as cut off, possibly this one.
    cut_off: Vec<NodeId>,
}

impl Probations {
    #[inline]
    pub(crate) fn avoids_any(&self) -> bool {
        self.has_failed_links() || !self.cut_off.is_empty()
    }

    pub(crate) fn avoids(&self, host: NodeId) -> bool {
        self.until.contains_key(&host) || self.is_cut_off(host)
    }

    /// Whether links of this node itself have failed lately.
    #[inline]
    pub(crate) fn has_failed_links(&self) -> bool {
        self.until.len() > 0
    }

    pub(super) fn is_cut_off(&self, host: NodeId) -> bool {
        self.cut_off.contains(&host)
    }

    pub(super) fn set_cut_off(&mut self, host: NodeId, is_cut_off: bool) {
        self.cut_off.retain(|known| *known != host);
        self.cut_off.extend(is_cut_off.then_some(host));
    }
}

impl Node {
    /// Takes a heartbeat, before which `lost` others were lost.
    #[inline]
    pub(super) fn update_probations(&mut self, host: NodeId, beat: &Beat, lost: u64, cx: &Cx<'_>) {
        if lost >= LOST_LEAST || beat.is_cut_off || self.peers.probations.avoids_any() {
            self.review_probations(host, (lost >= LOST_LEAST, beat.is_cut_off), cx.now);
        }
    }

    #[cold]
    fn review_probations(
        &mut self,
        sender: NodeId,
        (has_failed, is_cut_off): (bool, bool),
        now: Instant,
    ) {
        let (links, probations) = (&self.configuration.links, &mut self.peers.probations);
        let mut changed = Vec::new();
        changed.extend([sender, self.id].into_iter().filter(|host| probations.is_cut_off(*host)));
        if has_failed && links.enabled && links.probation > Duration::ZERO {
            probations.until.insert(sender, now.saturating_add(links.probation));
        }
        probations.until.retain(|host, until| {
            changed.extend((*until <= now).then_some(*host));
            *until > now
        });
        probations.set_cut_off(sender, is_cut_off);
        let depends_on_them = self.depends_on_hosts_on_probation();
        self.peers.probations.set_cut_off(self.id, depends_on_them);
        for host in changed {
            if !self.peers.probations.avoids(host) {
                // Its last calls are from the time of the failure, and would get it ejected now.
                let (calls, view) = self.calls_and_view();
                calls.forget_samples(&view.assignments.agents_of(host), view.directory);
            }
        }
    }

    /// Whether most of this node's callees may be on such hosts, or a local agent needs one of them
    /// to acknowledge a write.
    fn depends_on_hosts_on_probation(&self) -> bool {
        let Node { configuration, assignments, peers, .. } = self;
        let until = &peers.probations.until;
        if self.is_ingress() || until.len() == 0 {
            return false;
        }
        let is_in_minority = 2 * until.len() > self.watch.monitored() + 1;
        let is_steady = |host| !peers.suspects(host) && !until.contains_key(&host);
        let lacks_quorum = |agent| {
            self.is_stateful(agent)
                && !state::is_within_reach(agent, configuration, assignments, is_steady)
        };
        (is_in_minority && self.calls.has_called()) || self.recovery.agents().any(lacks_quorum)
    }
}
