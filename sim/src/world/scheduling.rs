//! Finds a host for a pod. A pod without one is pending, and is tried again in each round.

use hms_machine::sorted::SortedSet;
use hms_machine::{AgentId, Machine, Membership, NodeId, ServiceId};
use hms_scenario::model::{Constraints, Domain, Placement, Strategy};

use super::World;
use crate::services::scheduler::{self, Occupancy};

impl<M: Machine> World<M> {
    /// Whether a replica that an autoscaler adds may have to wait.
    pub(super) fn needs_scheduling(&self, service: ServiceId) -> bool {
        let deployment = self.deployment_of(service);
        deployment.constraints != Constraints::default()
            || (deployment.eviction.is_some()
                && matches!(deployment.strategy, Some(Strategy::StatefulSet { .. })))
    }

    /// The hosts that may run the pods of a service: first those on which its replicas begin.
    pub(super) fn node_pool(&self, service: ServiceId) -> SortedSet<NodeId> {
        let size = self.scenario.services[service.index()].server.node_pool.unwrap_or(u32::MAX);
        let first = self.pods_of(service).map(|(_, pod)| pod.node);
        let mut pool = SortedSet::new();
        for node in first.chain((0..self.hosts()).map(NodeId::from_index)) {
            if pool.len() < size as usize {
                pool.insert(node);
            }
        }
        pool
    }

    /// The replicas that cannot begin where the scenario puts them.
    pub(super) fn misplaced(&self, service: ServiceId, domain: Domain) -> Vec<AgentId> {
        let mut taken = SortedSet::new();
        let mut misplaced = Vec::new();
        for (agent, pod) in self.pods_of(service) {
            let key = match domain {
                Domain::Node => pod.node.0,
                Domain::Zone => self.directory.nodes[pod.node.index()].zone,
            };
            if !self.control_plane.is_in_pool(service, pod.node) || !taken.insert(key) {
                misplaced.push(agent);
            }
        }
        misplaced
    }

    fn feasible_hosts(&self, service: ServiceId) -> Vec<NodeId> {
        let mut hosts = Vec::from_iter((0..self.hosts()).map(|index| Occupancy {
            node: NodeId::from_index(index),
            zone: self.directory.nodes[index].zone,
            pods: 0,
            terminating: 0,
        }));
        for (_, pod) in self.pods_of(service) {
            hosts[pod.node.index()].pods += 1;
        }
        for agent in &self.directory.services[service.index()].agents {
            for pod in self.terminating(*agent) {
                hosts[pod.node.index()].terminating += 1;
            }
        }
        hosts.retain(|host| {
            self.directory.membership(host.node) != Membership::Absent
                && self.control_plane.is_in_pool(service, host.node)
        });
        let mut feasible = scheduler::feasible(self.deployment_of(service).constraints, &hosts);
        feasible.retain(|node| !self.is_silent(*node) && !self.is_cordoned(*node));
        feasible
    }

    /// The host for a new pod: one without a process of its replica, then one with room, then one of the
    /// service's `nodes`, then that with the fewest pods of the new release, of the service, and of all.
    ///
    /// The last count is of the replicas that the scenario states. Otherwise one more replica of any
    /// service would break every tie in another way, and seem to cause what follows from that.
    pub(super) fn host_for(&self, agent: AgentId, strategy: Strategy) -> Option<NodeId> {
        let place = self.directory.agents[agent.index()];
        let hosts = self.feasible_hosts(place.service);
        if let Strategy::StatefulSet { .. } = strategy {
            if hosts.contains(&place.node) {
                return Some(place.node);
            }
            // Without evictions, its state is taken to be on its host.
            self.deployment_of(place.service).eviction?;
        }
        let release = self.control_plane.release(place.service);
        let mut pods = vec![[0_u32; 3]; self.hosts()];
        let mut memory = vec![0_u64; self.hosts()];
        for node in &self.control_plane.vacated {
            let [.., all] = &mut pods[node.index()];
            *all += 1;
        }
        let replicas =
            self.directory.services.iter().flat_map(|service| (0..).zip(&service.agents));
        for (ordinal, other) in replicas {
            let service = self.service_of(*other);
            let model = &self.scenario.services[service.index()];
            let is_added = (model.stated_replicas()..model.replicas).contains(&ordinal);
            for pod in self.replica(*other).pods() {
                let [updated, own, all] = &mut pods[pod.node.index()];
                *updated += u32::from(service == place.service && pod.release == release);
                *own += u32::from(service == place.service);
                *all += u32::from(!is_added);
                let used = &mut memory[pod.node.index()];
                *used = used.saturating_add(self.directory.services[service.index()].memory.0);
            }
        }
        let service = &self.scenario.services[place.service.index()];
        hosts.into_iter().min_by_key(|node| {
            let room =
                self.directory.nodes[node.index()].memory.0.saturating_sub(memory[node.index()]);
            let is_unlisted =
                matches!(&service.placement, Placement::Nodes(nodes) if !nodes.contains(node));
            (
                self.is_occupied(agent, *node),
                room < service.memory.base.0,
                is_unlisted,
                pods[node.index()],
            )
        })
    }
}
