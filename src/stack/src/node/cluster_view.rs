//! What a node knows of the cluster when it places a call or rates the cluster's health.

use std::collections::BTreeSet;
use std::sync::Arc;

use hms_machine::{Directory, Instant, ServiceId};

use crate::beliefs::assignments::Assignments;
use crate::beliefs::peers::Peers;
use crate::configuration::Configuration;

/// A report that a service sheds requests counts for so many heartbeats.
const SHEDDING_HEARTBEATS: u64 = 5;

/// References to the configuration and to what this node believes of the other nodes and of the
/// places of agents.
#[derive(Clone, Copy)]
pub(crate) struct ClusterView<'a> {
    pub(crate) configuration: &'a Configuration,
    pub(crate) directory: &'a Arc<Directory>,
    pub(crate) peers: &'a Peers,
    pub(crate) assignments: &'a Assignments,
}

impl ClusterView<'_> {
    /// Whether `balancing.avoid_errors` applies: it has to know whose errors they are.
    pub(super) fn avoids_errors(self) -> bool {
        self.configuration.balancing.avoid_errors && self.configuration.origin.enabled
    }

    /// Whether a service that this one needs, directly or through others, sheds requests.
    pub(super) fn sheds_behind(self, service: ServiceId, now: Instant) -> bool {
        let within = self.configuration.health.heartbeat.saturating_mul(SHEDDING_HEARTBEATS);
        let mut shedding = self.peers.loads.shedding(within, now).peekable();
        if shedding.peek().is_none() {
            return false;
        }
        let (mut needed, mut callers) = (BTreeSet::new(), vec![service]);
        while let Some(caller) = callers.pop() {
            callers.extend(
                self.directory.callees(caller).iter().filter(|callee| needed.insert(**callee)),
            );
        }
        shedding.any(|service| needed.contains(&service))
    }
}
