//! Which agent runs on which node.
//!
//! Agents are numbered over all services: services in the order of the scenario, the replicas of
//! each in order. The answer depends on the scenario alone, never on the seed, so that two seeds
//! differ in what happens and not in what stands where.
//!
//! Replicas that an override adds are numbered and placed after all that the scenario states, and
//! those that it removes leave their places empty. So no other replica moves, and faults of hosts
//! affect the same replicas as before. *Spares*, the replicas that an autoscaler may add, come
//! last.

use std::ops::Range;

use hms_machine::{AgentId, NodeId, ServiceId};
use hms_scenario::model::{self, Cluster, Scenario};

/// One replica of a service and where it runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AgentPlace {
    /// What it is a replica of.
    pub service: ServiceId,
    /// Which replica, from 0.
    pub replica: u32,
    /// The host it runs on.
    pub node: NodeId,
    /// Names the replica in random draws, whatever overrides add or remove. Without such overrides
    /// it is the agent's id.
    pub key: u64,
}

/// Where every agent stands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Placement {
    /// The agents, indexed by `AgentId`.
    pub agents: Vec<AgentPlace>,
    /// The agents of each host in order of their ids, indexed by `NodeId`; ingress nodes have none
    /// and no row.
    pub by_node: Vec<Vec<AgentId>>,
    /// The agents of each service in order of their replicas, indexed by `ServiceId`.
    pub by_service: Vec<Vec<AgentId>>,
    /// The spares of each service in order of their replicas, indexed by `ServiceId`. They are in
    /// `agents`, but neither in `by_node` nor in `by_service`.
    pub spares: Vec<Vec<AgentId>>,
    /// The host of each replica that an override has removed.
    pub vacated: Vec<NodeId>,
}

impl Placement {
    /// Places the replicas of all services of a scenario.
    ///
    /// `Spread` goes round the zones that have hosts, and inside a zone round its hosts. Both
    /// rounds go on from service to service, so that no host gets its second agent before each host
    /// of its zone has one.
    pub fn new(scenario: &Scenario) -> Self {
        let mut placement = Placement {
            agents: Vec::new(),
            by_node: vec![Vec::new(); scenario.cluster.hosts.len()],
            by_service: vec![Vec::new(); scenario.services.len()],
            spares: vec![Vec::new(); scenario.services.len()],
            vacated: Vec::new(),
        };
        let mut round = Round::new(&scenario.cluster);
        let mut key = 0;
        let mut stated_on = vec![0_u32; scenario.cluster.hosts.len()];
        for (index, service) in scenario.services.iter().enumerate() {
            for replica in 0..service.stated_replicas() {
                let node = match &service.placement {
                    model::Placement::Spread => round.next(),
                    model::Placement::Nodes(nodes) => nodes[replica as usize % nodes.len()],
                };
                stated_on[node.index()] += 1;
                if replica < service.replicas {
                    placement.add(AgentPlace {
                        service: ServiceId::from_index(index),
                        replica,
                        node,
                        key,
                    });
                } else {
                    placement.vacated.push(node);
                }
                key += 1;
            }
        }
        for (index, service) in scenario.services.iter().enumerate() {
            if service.replicas > service.stated_replicas() {
                let id = ServiceId::from_index(index);
                let replicas = service.stated_replicas()..service.replicas;
                for place in placement.further(id, service, replicas, &round, &stated_on) {
                    placement.add(place);
                }
            }
        }
        for (index, service) in scenario.services.iter().enumerate() {
            if service.most_replicas() > service.replicas {
                let id = ServiceId::from_index(index);
                let replicas = service.replicas..service.most_replicas();
                for place in placement.further(id, service, replicas, &round, &stated_on) {
                    placement.spares[index].push(AgentId::from_index(placement.agents.len()));
                    placement.agents.push(place);
                }
            }
        }
        placement
    }

    /// Places the replicas of a service beyond the stated ones: on the host, and then in the zone,
    /// with the fewest of its replicas, and among those on the host with the fewest stated replicas
    /// of all services.
    fn further(
        &self,
        id: ServiceId,
        service: &model::Service,
        replicas: Range<u32>,
        round: &Round,
        stated_on: &[u32],
    ) -> Vec<AgentPlace> {
        let mut own_on = vec![0_u32; stated_on.len()];
        for agent in &self.by_service[id.index()] {
            own_on[self.agents[agent.index()].node.index()] += 1;
        }
        let mut places = Vec::new();
        for replica in replicas {
            let node = match &service.placement {
                model::Placement::Nodes(nodes) => nodes[replica as usize % nodes.len()],
                model::Placement::Spread => {
                    let own_on = &own_on;
                    let ranked = round.zones.iter().flat_map(|zone| {
                        let in_zone: u32 = zone.hosts.iter().map(|host| own_on[host.index()]).sum();
                        zone.hosts.iter().map(move |host| {
                            (own_on[host.index()], in_zone, stated_on[host.index()], *host)
                        })
                    });
                    ranked.min().expect("a cluster without hosts cannot run services").3
                }
            };
            own_on[node.index()] += 1;
            let key = ((u64::from(id.0) + 1) << 32) | u64::from(replica);
            places.push(AgentPlace { service: id, replica, node, key });
        }
        places
    }

    /// The replicas of a service and its spares, in order.
    pub fn with_spares(&self, service: ServiceId) -> Vec<AgentId> {
        [self.by_service[service.index()].as_slice(), &self.spares[service.index()]].concat()
    }

    /// Whether an agent exists only while an autoscaler wants it.
    pub fn is_spare(&self, agent: AgentId) -> bool {
        let service = self.agents[agent.index()].service;
        self.spares[service.index()].first().is_some_and(|first| *first <= agent)
    }

    /// The agents of a node; none for an ingress node.
    pub fn agents_of(&self, node: NodeId) -> &[AgentId] {
        self.by_node.get(node.index()).map_or(&[], Vec::as_slice)
    }

    fn add(&mut self, place: AgentPlace) {
        let agent = AgentId::from_index(self.agents.len());
        self.by_node[place.node.index()].push(agent);
        self.by_service[place.service.index()].push(agent);
        self.agents.push(place);
    }
}

/// The zones in turn, and the hosts of each in turn.
struct Round {
    zones: Vec<ZoneRound>,
    next: usize,
}

struct ZoneRound {
    hosts: Vec<NodeId>,
    next: usize,
}

impl Round {
    fn new(cluster: &Cluster) -> Self {
        let mut zones: Vec<_> =
            cluster.zones.iter().map(|_| ZoneRound { hosts: Vec::new(), next: 0 }).collect();
        let absent = cluster.absent_at_first();
        for (index, host) in cluster
            .hosts
            .iter()
            .enumerate()
            .filter(|(index, _)| !absent.contains(&NodeId::from_index(*index)))
        {
            zones[cluster.racks[host.rack].zone].hosts.push(NodeId::from_index(index));
        }
        zones.retain(|zone| !zone.hosts.is_empty());
        Round { zones, next: 0 }
    }

    fn next(&mut self) -> NodeId {
        assert!(!self.zones.is_empty(), "a cluster without hosts cannot run services");
        let current = self.next;
        self.next = (current + 1) % self.zones.len();
        let zone = &mut self.zones[current];
        let node = zone.hosts[zone.next];
        zone.next = (zone.next + 1) % zone.hosts.len();
        node
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::example;

    fn nodes_of(placement: &Placement, service: usize) -> Vec<u32> {
        placement.by_service[service]
            .iter()
            .map(|agent| placement.agents[agent.index()].node.0)
            .collect()
    }

    #[test]
    fn replicas_go_round_the_zones_and_the_next_service_starts_behind_the_last() {
        let mut scenario = example::scenario(9, 3);
        scenario.services = vec![example::service("front", 4), example::service("back", 3)];
        let placement = Placement::new(&scenario);
        assert_eq!(nodes_of(&placement, 0), [0, 3, 6, 1]);
        assert_eq!(nodes_of(&placement, 1), [4, 7, 2]);
    }

    #[test]
    fn adding_or_removing_replicas_moves_no_other_replica() {
        let mut scenario = example::scenario(9, 3);
        scenario.services = vec![example::service("front", 2), example::service("back", 3)];
        let stated = Placement::new(&scenario);
        scenario.services[0].resize(4);
        let more = Placement::new(&scenario);
        assert_eq!(more.agents[..5], stated.agents);
        // The third goes to the zone that has none, and both go to empty hosts.
        assert_eq!(nodes_of(&more, 0), [0, 3, 7, 2]);
        scenario.services[0].resize(1);
        let fewer = Placement::new(&scenario);
        assert_eq!((nodes_of(&fewer, 0), nodes_of(&fewer, 1)), (vec![0], nodes_of(&stated, 1)));
        assert_eq!(fewer.agents[1..], stated.agents[2..]);
    }

    #[test]
    fn listed_nodes_are_used_in_turn() {
        let mut scenario = example::scenario(4, 1);
        scenario.services = vec![example::service("store", 3)];
        scenario.services[0].placement = model::Placement::Nodes(vec![NodeId(3), NodeId(1)]);
        assert_eq!(nodes_of(&Placement::new(&scenario), 0), [3, 1, 3]);
    }

    #[test]
    fn the_tables_by_node_and_by_service_hold_every_agent_once() {
        let mut scenario = example::scenario(5, 2);
        scenario.services = vec![example::service("front", 7), example::service("back", 2)];
        let placement = Placement::new(&scenario);
        for table in [&placement.by_node, &placement.by_service] {
            let mut agents: Vec<_> = table.iter().flatten().copied().collect();
            agents.sort_unstable();
            assert_eq!(agents, (0..9).map(AgentId).collect::<Vec<_>>());
        }
        assert_eq!(placement.agents_of(NodeId(5)), []);
    }
}
