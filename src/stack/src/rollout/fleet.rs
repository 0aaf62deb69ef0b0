//! The nodes that the leader believes to work, and the waves in which they change.

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{AgentId, Duration, NodeId, ServiceId};
use hms_rollout::Wave;

use crate::beliefs::assignments::Assignments;
use crate::beliefs::peers::Peers;

/// The cluster, as the leader sees it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fleet {
    /// Each node that works, with its zone and the services of its agents.
    pub(crate) working: SortedMap<NodeId, (u32, Vec<ServiceId>)>,
    /// Members that are down, or whose agents were moved away and will return.
    pub(crate) disturbed: Vec<NodeId>,
    /// Whether any member lacks one of its agents.
    pub(crate) has_moves: bool,
}

/// The agents that were deployed on a host, and are on another now.
fn moved_away(host: NodeId, assignments: &Assignments) -> impl Iterator<Item = AgentId> {
    let deployed = assignments.directory().agents_of(host).iter().copied();
    deployed.filter(move |agent| assignments.node_of(*agent) != host)
}

impl Fleet {
    /// `may_return`: whether an agent that was moved will go back to its host.
    pub(crate) fn new(
        peers: &Peers,
        assignments: &Assignments,
        is_up: impl Fn(NodeId) -> bool,
        may_return: impl Fn(AgentId) -> bool,
    ) -> Self {
        let directory = assignments.directory();
        let place = |node: NodeId| directory.nodes[node.index()];
        let works =
            |node: &NodeId| place(*node).edge || (peers.is_member(*node) && !peers.suspects(*node));
        let services = |node| {
            assignments
                .agents_of(node)
                .iter()
                .map(|agent| directory.agents[agent.index()].service)
                .collect()
        };
        Fleet {
            working: (0..directory.nodes.len())
                .map(NodeId::from_index)
                .filter(works)
                .map(|node| (node, (place(node).zone, services(node))))
                .collect(),
            has_moves: peers.members().any(|host| moved_away(host, assignments).next().is_some()),
            ..Fleet::only_disturbed(peers, assignments, is_up, may_return)
        }
    }

    /// The same without the nodes that work, which only a change needs.
    pub(crate) fn only_disturbed(
        peers: &Peers,
        assignments: &Assignments,
        is_up: impl Fn(NodeId) -> bool,
        may_return: impl Fn(AgentId) -> bool,
    ) -> Self {
        let lacks_agents = |host| moved_away(host, assignments).any(&may_return);
        let disturbed = peers.members().filter(|host| !is_up(*host) || lacks_agents(*host));
        Fleet { disturbed: disturbed.collect(), ..Fleet::default() }
    }

    pub(super) fn nodes(&self) -> impl DoubleEndedIterator<Item = NodeId> {
        self.working.keys().copied()
    }

    pub(super) fn services(&self, node: NodeId) -> &[ServiceId] {
        self.working.get(&node).map_or(&[], |(_, services)| services)
    }

    /// The number of hosts with a replica of a service, but for those that are excepted.
    pub(super) fn hosts_of(&self, service: ServiceId, except: impl Fn(NodeId) -> bool) -> usize {
        self.working
            .iter()
            .filter(|(node, (_, services))| !except(**node) && services.contains(&service))
            .count()
    }

    /// Whether faults have left several replicas of a service on one host.
    pub(super) fn is_crowded(&self) -> bool {
        self.has_moves
            && self
                .working
                .values()
                .any(|(_, services)| SortedSet::from_iter(services).len() < services.len())
    }

    /// A canary, then zone by zone. The baseline has a replica of each service that has several.
    /// Nodes that share no service with it cannot be compared, and are in no wave.
    pub(super) fn waves(
        &self,
        pause: Duration,
        may_be_baseline: impl Fn(NodeId) -> bool,
    ) -> Vec<Wave> {
        let (mut baseline, mut covered) = (Vec::new(), SortedSet::new());
        for host in self.nodes().rev().filter(|host| may_be_baseline(*host)) {
            let lacks = |service: &ServiceId| {
                !covered.contains(service) && self.hosts_of(*service, |node| node == host) > 0
            };
            if self.services(host).iter().any(lacks) {
                baseline.push(host);
                covered.extend(self.services(host).iter().copied());
            }
        }
        let is_comparable =
            |host: &NodeId| self.services(*host).iter().any(|service| covered.contains(service));
        let mut hosts = self.nodes().filter(|host| !baseline.contains(host)).filter(is_comparable);
        let canary = hosts.next().map(|host| ("canary".to_owned(), vec![host]));
        let mut zones: SortedMap<u32, Vec<NodeId>> = SortedMap::new();
        hosts.for_each(|host| zones.entry(self.working[&host].0).or_default().push(host));
        let zones = zones.into_iter().map(|(zone, hosts)| (format!("zone {zone}"), hosts));
        canary
            .into_iter()
            .chain(zones)
            .map(|(name, hosts)| Wave { name, hosts, baseline: baseline.clone(), pause })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_baseline_has_every_service_and_nodes_without_a_counterpart_are_in_no_wave() {
        let node = |(node, service)| (NodeId(node), (node / 2, vec![ServiceId(service)]));
        let waves = Fleet {
            working: (0..).zip([2, 0, 1, 0, 1, 0]).map(node).collect(),
            ..Fleet::default()
        }
        .waves(Duration::ZERO, |_| true);
        let hosts: Vec<_> = waves.iter().map(|wave| wave.hosts.clone()).collect();
        assert_eq!(hosts, [vec![NodeId(1)], vec![NodeId(2), NodeId(3)]]);
        assert_eq!(waves[0].baseline, [NodeId(5), NodeId(4)]);
    }
}
