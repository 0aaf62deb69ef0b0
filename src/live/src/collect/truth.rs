//! What really was the case at an instant of the run: which hosts and processes ran, and which
//! links were cut.

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{AgentId, Instant, NodeId, Reason};
use hms_sim::network::Network;
use hms_sim::world::Gauges;

use crate::spec::Setup;

pub(super) struct Truth {
    pub(super) nodes: Vec<NodeState>,
    pub(super) instances: SortedMap<(AgentId, NodeId), Instance>,
    pub(super) network: Network,
    hosts: usize,
}

#[derive(Clone, Default)]
pub(super) struct NodeState {
    pub(super) up: bool,
    pub(super) paused: bool,
    pub(super) votes: bool,
    pub(super) suspicions: u32,
    pub(super) jobs: u32,
}

/// A running process of an agent.
#[derive(Default)]
pub(super) struct Instance {
    pub(super) ready: bool,
    pub(super) served: bool,
    pub(super) hangs: bool,
}

impl NodeState {
    fn works(&self) -> bool {
        self.up && !self.paused
    }
}

impl Truth {
    pub(super) fn new(setup: &Setup) -> Truth {
        let nodes = vec![NodeState::default(); setup.topology.nodes()];
        Truth {
            nodes,
            instances: SortedMap::new(),
            network: setup.network(),
            hosts: setup.topology.hosts(),
        }
    }

    pub(super) fn can_receive(&self, node: NodeId, peer: NodeId, now: Instant) -> bool {
        self.nodes[peer.index()].works() && self.network.reachable(now, peer, node)
    }

    /// Returns the agents that ran on the host.
    pub(super) fn power_off(&mut self, node: NodeId) -> Vec<AgentId> {
        let state = &mut self.nodes[node.index()];
        *state = NodeState { paused: state.paused, ..NodeState::default() };
        self.instances
            .remove_if(|(_, host), _| *host == node)
            .into_iter()
            .map(|((agent, _), _)| agent)
            .collect()
    }

    /// Why a replica has not responded to a request that the network has not lost.
    pub(super) fn why_silent(&self, agent: AgentId, node: NodeId) -> Reason {
        match self
            .instances
            .get(&(agent, node))
            .filter(|instance| instance.ready && self.nodes[node.index()].works())
        {
            None => Reason::Down,
            Some(instance) if instance.hangs => Reason::Hang,
            Some(_) => Reason::Late,
        }
    }

    pub(super) fn gauges(&self) -> Gauges {
        let ready: SortedSet<_> = self
            .instances
            .iter()
            .filter(|(_, instance)| instance.ready)
            .map(|((agent, _), _)| agent)
            .collect();
        Gauges {
            nodes_up: self.nodes[..self.hosts].iter().filter(|node| node.works()).count() as u32,
            agents_ready: ready.len() as u32,
            jobs: self.nodes.iter().map(|node| node.jobs).sum(),
            suspicions: self.nodes.iter().map(|node| node.suspicions).sum(),
        }
    }
}
