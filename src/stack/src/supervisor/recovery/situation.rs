//! What a node knows when it decides about its own replicas.

use hms_machine::{AgentId, Directory, Duration, Instant, NodeId, ServiceId, ServicePlace};

use crate::beliefs::Symptom;
use crate::beliefs::assignments::Assignments;
use crate::beliefs::host_load::HostLoad;
use crate::beliefs::peers::{Peers, Standing};
use crate::supervisor::Supervision;
use crate::supervisor::state::{self, States};

/// The configuration, the beliefs about the cluster, and what other components have measured.
#[derive(Clone, Copy)]
pub(crate) struct Situation<'a> {
    pub(crate) node: NodeId,
    pub(crate) configuration: Supervision<'a>,
    pub(crate) directory: &'a Directory,
    pub(crate) peers: &'a Peers,
    pub(crate) assignments: &'a Assignments,
    pub(crate) states: &'a States,
    /// False while an injected fault has stopped the supervisor.
    pub(crate) runs: bool,
    /// Whether the node has no record of an earlier boot.
    pub(crate) is_first_boot: bool,
    /// Whether all hosts monitor each other, so that all see which of two processes works.
    pub(crate) monitors_all: bool,
    /// The faults that the checks report of a replica, and of the disk if it is stateful.
    pub(crate) symptoms: &'a dyn Fn(AgentId) -> Vec<Symptom>,
    /// How long the work of a replica usually takes, if it has ever responded here.
    pub(crate) work_time: &'a dyn Fn(AgentId) -> Option<Duration>,
    /// Whether a request to a replica has succeeded lately.
    pub(crate) serves_some: &'a dyn Fn(AgentId, Instant) -> bool,
    /// The deadline of the latest request to a replica, even if that has ended.
    pub(crate) latest_deadline: &'a dyn Fn(AgentId) -> Instant,
    /// The first deadline after an instant among the requests that a replica has.
    pub(crate) first_deadline: &'a dyn Fn(AgentId, Instant) -> Option<Instant>,
}

impl<'a> Situation<'a> {
    pub(super) fn service_of(&self, replica: AgentId) -> (ServiceId, &'a ServicePlace) {
        let service = self.directory.agents[replica.index()].service;
        (service, &self.directory.services[service.index()])
    }

    pub(super) fn zone(&self) -> u32 {
        self.directory.nodes[self.node.index()].zone
    }

    pub(super) fn hosts_up(&self) -> usize {
        let suspected = self.peers.suspected();
        (suspected.all - suspected.of_them) as usize
    }

    /// Whether a start elsewhere would find the state of a replica.
    pub(super) fn is_state_within_reach(&self, replica: AgentId) -> bool {
        let is_up = |node| !self.peers.suspects(node);
        state::is_within_reach(replica, self.configuration.state, self.assignments, is_up)
    }

    /// Whether most of the state replicas are on other hosts that are healthy.
    pub(super) fn could_write_elsewhere(&self, replica: AgentId) -> bool {
        let holders = state::holders(replica, self.configuration.state, self.assignments).nodes;
        let is_healthy = |node: &&NodeId| {
            **node != self.node && !self.peers.suspects(**node) && !self.peers.degraded(**node)
        };
        2 * holders.iter().filter(is_healthy).count() > holders.len()
    }

    /// Whether a replica serves some requests while requests queue on the hosts of all others.
    pub(super) fn is_needed(&self, replica: AgentId, now: Instant) -> bool {
        let (_, service) = self.service_of(replica);
        let is_up =
            |other: &&AgentId| **other != replica && self.peers.standing(**other) != Standing::Out;
        let load = |other: &AgentId| self.peers.loads.of(self.assignments.node_of(*other), now);
        service.agents.iter().filter(is_up).map(load).min() > Some(HostLoad::Light)
            && (self.serves_some)(replica, now)
    }
}
