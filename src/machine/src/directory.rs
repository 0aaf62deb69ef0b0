//! The deployment as every node reads it from its configuration: nodes, agents and services,
//! without their health.

use std::collections::{BTreeMap, BTreeSet};

use crate::{AgentId, Bytes, Duration, NodeId, ServiceId};

/// Nodes, agents and services: static knowledge of the deployment, without their health.
#[derive(Clone, Debug)]
pub struct Directory {
    /// All nodes, indexed by `NodeId`.
    pub nodes: Vec<NodePlace>,
    /// All agents, indexed by `AgentId`.
    pub agents: Vec<AgentPlace>,
    /// All services, indexed by `ServiceId`.
    pub services: Vec<ServicePlace>,
    by_node: Vec<Vec<AgentId>>,
    external: BTreeSet<ServiceId>,
    leases: BTreeMap<ServiceId, Duration>,
    callees: Vec<Vec<ServiceId>>,
    racks: Vec<u32>,
    start_times: Option<Vec<Duration>>,
    hosts: usize,
    absent_at_first: BTreeSet<NodeId>,
    changes: BTreeMap<NodeId, Registration>,
    pods: BTreeMap<AgentId, Vec<NodeId>>,
    pods_move: bool,
}

/// Whether a host belongs to the cluster.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize,
)]
pub enum Membership {
    /// It does.
    Member,
    /// It is about to leave: it still runs, and gives up its agents, its copies of state and its
    /// vote.
    Draining,
    /// It has not joined yet, or has left.
    Absent,
}

/// The membership of a host after a change. Of two, the greater one is the later.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize,
)]
pub struct Registration {
    /// Number of the change for this host, from 1.
    pub version: u32,
    /// What the host is from then on.
    pub membership: Membership,
}

/// Where a node is, and how much it can carry.
#[derive(Clone, Copy, Debug)]
pub struct NodePlace {
    /// Index of its region.
    pub region: u32,
    /// Index of its zone, over all regions.
    pub zone: u32,
    /// An ingress node lets clients in and hosts no agents.
    pub edge: bool,
    /// Memory for agents; nothing on an ingress node.
    pub memory: Bytes,
}

/// Where an agent stands when the cluster is set up.
#[derive(Clone, Copy, Debug)]
pub struct AgentPlace {
    /// The service of which it is a replica.
    pub service: ServiceId,
    /// The node on which it runs unless it is moved.
    pub node: NodeId,
}

/// What the deployment says about a service.
#[derive(Clone, Debug, Default)]
pub struct ServicePlace {
    /// Its agents, in order of their ids; under an autoscaler, those that exist now.
    pub agents: Vec<AgentId>,
    /// Services of which a replica must respond before one of its agents becomes ready.
    pub needs: Vec<ServiceId>,
    /// Requests that one agent works on at the same time.
    pub workers: u32,
    /// Requests that wait at one agent at most.
    pub queue: u32,
    /// Memory of an agent after its start.
    pub memory: Bytes,
    /// Whether its agents keep state in a journal.
    pub stateful: bool,
    /// Whether callers may use a cached response in its place.
    pub cached: bool,
    /// Whether callers have a default response for it.
    pub defaulted: bool,
}

impl Directory {
    /// The directory of these nodes, agents and services; which agents a service has is read off
    /// `agents`.
    ///
    /// # Panics
    /// If an agent stands on a node or belongs to a service that is not there.
    pub fn new(
        nodes: Vec<NodePlace>,
        agents: Vec<AgentPlace>,
        mut services: Vec<ServicePlace>,
    ) -> Self {
        let mut by_node = vec![Vec::new(); nodes.len()];
        for service in &mut services {
            service.agents.clear();
        }
        for (index, place) in agents.iter().enumerate() {
            by_node[place.node.index()].push(AgentId::from_index(index));
            services[place.service.index()].agents.push(AgentId::from_index(index));
        }
        let hosts = nodes.iter().filter(|place| !place.edge).count();
        Directory {
            nodes,
            agents,
            services,
            by_node,
            external: BTreeSet::new(),
            leases: BTreeMap::new(),
            callees: Vec::new(),
            racks: Vec::new(),
            start_times: None,
            hosts,
            absent_at_first: BTreeSet::new(),
            changes: BTreeMap::new(),
            pods: BTreeMap::new(),
            pods_move: false,
        }
    }

    /// The same deployment, in which these hosts join later.
    #[must_use]
    pub fn with_absent(self, absent_at_first: BTreeSet<NodeId>) -> Self {
        Directory { absent_at_first, ..self }
    }

    /// The same deployment, in which somebody else runs these services. Their replicas can be
    /// called, but no node is in charge of them.
    #[must_use]
    pub fn with_external(mut self, external: BTreeSet<ServiceId>) -> Self {
        for agents in &mut self.by_node {
            agents.retain(|agent| !external.contains(&self.agents[agent.index()].service));
        }
        Directory { external, ..self }
    }

    /// The same deployment, in which only the primary of each of these services serves requests:
    /// the replica that holds a lease of this length.
    #[must_use]
    pub fn with_leases(self, leases: BTreeMap<ServiceId, Duration>) -> Self {
        Directory { leases, ..self }
    }

    /// The same deployment with the [callees](Directory::callees) of each service, indexed by
    /// `ServiceId`.
    #[must_use]
    pub fn with_callees(self, callees: Vec<Vec<ServiceId>>) -> Self {
        Directory { callees, ..self }
    }

    /// The same deployment with the [rack](Directory::rack_of) of each host, indexed by `NodeId`.
    #[must_use]
    pub fn with_racks(self, racks: Vec<u32>) -> Self {
        Directory { racks, ..self }
    }

    /// The same deployment with the [start-up time](Directory::start_times) of each service.
    #[must_use]
    pub fn with_start_times(self, times: Vec<Duration>) -> Self {
        Directory { start_times: Some(times), ..self }
    }

    /// How long each service took to start, indexed by `ServiceId`, if the cluster is already
    /// running. Otherwise its nodes see that for themselves.
    pub fn start_times(&self) -> Option<&[Duration]> {
        self.start_times.as_deref()
    }

    /// Index of the rack of a host, over all zones. Without racks, each zone counts as one.
    pub fn rack_of(&self, host: NodeId) -> u32 {
        self.racks.get(host.index()).copied().unwrap_or(self.nodes[host.index()].zone)
    }

    /// The services without which most requests of a service fail, as far as they are known.
    pub fn callees(&self, service: ServiceId) -> &[ServiceId] {
        self.callees.get(service.index()).map_or(&[], Vec::as_slice)
    }

    /// The services that have a primary, and the length of its lease.
    pub fn leases(&self) -> &BTreeMap<ServiceId, Duration> {
        &self.leases
    }

    /// Whether somebody else runs this service.
    pub fn is_external(&self, service: ServiceId) -> bool {
        self.external.contains(&service)
    }

    /// What a host is when the cluster is set up.
    pub fn first_membership(&self, node: NodeId) -> Membership {
        if self.absent_at_first.contains(&node) { Membership::Absent } else { Membership::Member }
    }

    /// What the operator wants a host to be now.
    pub fn membership(&self, node: NodeId) -> Membership {
        self.changes
            .get(&node)
            .map_or_else(|| self.first_membership(node), |change| change.membership)
    }

    /// The operator's last change of each host that has joined or left.
    pub fn changes(&self) -> &BTreeMap<NodeId, Registration> {
        &self.changes
    }

    /// The operator adds, drains or removes a host.
    pub fn change(&mut self, node: NodeId, membership: Membership) {
        let version = self.changes.get(&node).map_or(1, |change| change.version + 1);
        self.changes.insert(node, Registration { version, membership });
    }

    /// The hosts that are to run a process, for each agent that a control plane has begun to
    /// replace: none while it waits, and two during a surge.
    pub fn pods(&self) -> &BTreeMap<AgentId, Vec<NodeId>> {
        &self.pods
    }

    /// See [`Directory::pods`].
    pub fn pods_mut(&mut self) -> &mut BTreeMap<AgentId, Vec<NodeId>> {
        &mut self.pods
    }

    /// Whether a control plane may start a process on any host.
    pub fn pods_move(&self) -> bool {
        self.pods_move
    }

    /// Makes [`Directory::pods_move`] true.
    pub fn let_pods_move(&mut self) {
        self.pods_move = true;
    }

    /// The calls to an agent go to this host from now on.
    pub fn relocate(&mut self, agent: AgentId, to: NodeId) {
        let from = std::mem::replace(&mut self.agents[agent.index()].node, to);
        self.by_node[from.index()].retain(|other| *other != agent);
        let there = &mut self.by_node[to.index()];
        there.insert(there.partition_point(|other| *other < agent), agent);
    }

    /// Number of nodes that are not ingress nodes, absent ones included.
    pub fn hosts(&self) -> usize {
        self.hosts
    }

    /// The agents that one node starts with, in order. Those of external services are not among
    /// them.
    pub fn agents_of(&self, node: NodeId) -> &[AgentId] {
        &self.by_node[node.index()]
    }
}
