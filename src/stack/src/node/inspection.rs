//! What a node believes, for those who look at it from outside.

use hms_machine::{AgentId, Cause, Instant, NodeId};

use super::Node;
use crate::breaker::{BreakerKey, BreakerReport};
use crate::health::Rollup;

impl Node {
    /// The id of this node.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// The incarnation of this node: larger is later. Without records of earlier incarnations it is
    /// the wall clock's nanoseconds, at least 1.
    pub fn incarnation(&self) -> u64 {
        self.watch.incarnation().unwrap_or(self.life.incarnation)
    }

    /// Whether this node believes that `peer` has failed. A node that it does not monitor is
    /// believed alive.
    pub fn suspects(&self, peer: NodeId) -> bool {
        self.peers.suspects(peer)
    }

    /// Where this node believes that an agent is to run.
    pub fn place_of(&self, agent: AgentId) -> NodeId {
        self.assignments.node_of(agent)
    }

    /// The state of every breaker of this node.
    pub fn breakers(&self, now: Instant) -> impl Iterator<Item = (BreakerKey, BreakerReport)> {
        self.calls.breakers(now)
    }

    /// Why this node reports itself as degraded; `None` if it does not.
    pub fn degraded(&self) -> Option<Cause> {
        self.health_checks.degraded()
    }

    /// The health of services, zones and the cluster as this node believes, if it leads.
    pub fn rollup(&self) -> Option<&Rollup> {
        self.health_checks.rollup()
    }
}
