//! Placement: chooses the new node of an agent that has to move, and the state replicas of an
//! agent.
//!
//! **New node** ([`place`]): candidates are compared by a fixed list of criteria, and the first on
//! which they differ decides. Hard: is the node believed alive, is it another node, is there room?
//! Then, by preference: not in the failed zone; no other replica of the service there; few replicas
//! of the service in its zone (spread, as Kubernetes' topology spread constraints with
//! `ScheduleAnyway`); little load; much memory; the lowest id.
//!
//! **State replicas**: every pair of agent and node has a fixed random score, and the nodes with
//! the highest scores hold the copies (rendezvous hashing, Thaler and Ravishankar 1998, "Using
//! name-based mappings to increase hit rates"). If a node goes, only the copies that it held move.
//! They are in different zones and racks as far as possible, and hardly change when the agent
//! moves.

use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, Bytes, Duration, NodeId, Purpose};

use crate::tunables::{hours, mins, ms, parameters, secs};

parameters! {
    /// Parameters of placement.
    pub struct PlacementConfiguration("placement") {
        enabled: bool = switch(true),
            "Moves replicas to other nodes if theirs has failed or does not suit them; off: they \
             wait for their node.";
        patience: Duration = duration(ms(10), hours(1), secs(1)),
            "Least time for which a node must seem to be down before its replicas are moved. \
             Shorter: faster recovery, more needless moves.";
        ask: Duration = duration(ms(10), mins(1), ms(300)),
            "Time for which a node that boots waits for other nodes to tell which replicas were \
             moved, before it starts its own.";
        give_up: Duration = duration(secs(1), hours(1), secs(10)),
            "If no other node has taken a replica after this time, its old node chooses another \
             recovery action.";
        settle: Duration = duration(ms(1), hours(1), secs(5)),
            "A replica that was moved is not moved again for this long, unless it is back on its own \
             host. Shorter: faster recovery if the new node fails too, more moves to and fro.";
        hand_over: bool = switch(true),
            "A working replica that is moved keeps working until it is ready on its new node, for \
             at most `give_up` if that node cannot be reached; off: it is stopped at once.";
        cancel: bool = switch(true),
            "Cancels the move of a replica that works again before its replacement is \
             ready; off: it moves all the same.";
        move_back: bool = switch(true),
            "A replica goes back to the host on which it was deployed when that has been healthy \
             for `settle`, unless this would interrupt its service or lose state; off: replicas \
             stay where faults have left them, perhaps all on one host.";
        spread: bool = switch(true),
            "Prefers zones with few replicas of the service; off: prefers the node with the least \
             load in any zone.";
        headroom: f64 = real(0.0, 10.0, 0.25),
            "Memory that must remain free on the new node, as a share of what the replica needs. \
             Higher: fewer replicas run out of memory, fewer nodes have room.";
        load_max: f64 = real(0.05, 1.0, 0.9),
            "A node with a higher load, estimated as a tenth per replica, is chosen only if there \
             is no other. Below 1, a \
             stateless replica of a failed host does not join another replica on a host that \
             reports a lack of cores rather than of workers.";
    }
}

const HOLDER: Purpose = Purpose::named("stack/state-holder");

/// A node that could take an agent, as the deciding node believes it to be.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Candidate {
    /// The node.
    pub node: NodeId,
    /// Its zone.
    pub zone: u32,
    /// Whether it may be given an agent: it is believed alive and, as a rule, not degraded.
    pub alive: bool,
    /// Its free memory.
    pub memory_free: Bytes,
    /// Replicas of the agent's service on it, the agent itself not counted.
    pub replicas: u32,
    /// How busy its processors are, 0..=1; NaN counts as busy.
    pub load: f64,
}

/// An agent that must leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leaving {
    /// The node that it leaves.
    pub node: NodeId,
    /// The zone to avoid, if the whole zone has failed.
    pub zone: Option<u32>,
    /// Memory that it needs.
    pub memory: Bytes,
}

/// The node that takes the agent; `None` if no node alive has room.
pub fn place(
    configuration: &PlacementConfiguration,
    leaving: Leaving,
    candidates: &[Candidate],
) -> Option<NodeId> {
    let mut replicas_by_zone: SortedMap<u32, u32> = SortedMap::new();
    // Replicas on nodes believed down are as good as gone.
    for candidate in candidates.iter().filter(|candidate| candidate.alive) {
        *replicas_by_zone.entry(candidate.zone).or_default() += candidate.replicas;
    }

    let memory_needed =
        leaving.memory.0.saturating_add((leaving.memory.0 as f64 * configuration.headroom) as u64);
    let fits = |candidate: &&Candidate| {
        candidate.alive
            && candidate.node != leaving.node
            && candidate.memory_free.0 >= memory_needed
    };

    let preference = |candidate: &&Candidate| {
        let load = if candidate.load.is_nan() { 1.0 } else { candidate.load.clamp(0.0, 1.0) };
        let replicas_in_zone = if configuration.spread {
            replicas_by_zone.get(&candidate.zone).copied().unwrap_or(0)
        } else {
            0
        };
        // Loads that differ by less than a hundredth are the same load.
        let load_percent = (load * 100.0) as u32;

        // Tuples compare from left to right and the least wins, so `false` is preferred.
        (
            leaving.zone == Some(candidate.zone),
            candidate.replicas > 0,
            load > configuration.load_max,
            replicas_in_zone,
            load_percent,
            std::cmp::Reverse(candidate.memory_free),
            candidate.node,
        )
    };

    candidates.iter().filter(fits).min_by_key(preference).map(|candidate| candidate.node)
}

/// The nodes that hold the copy of the agent's state while it lives on `home`, best first: at most
/// `count` of `nodes` (node and zone), none of them the agent's own, and such in other zones before
/// others.
///
/// They are the [`state_replicas`] of the agent without `home`. So the copies for two different
/// home nodes are on the same nodes but for one, and a start that asks all state replicas finds
/// what any home node has shipped.
pub fn replicas_beside(
    agent: AgentId,
    home: NodeId,
    home_zone: u32,
    nodes: &[(NodeId, u32)],
    count: usize,
) -> Vec<NodeId> {
    let zone = |node: NodeId| nodes.iter().find(|(known, _)| *known == node).map(|(_, zone)| *zone);
    let mut chosen = state_replicas(agent, nodes, count + 1);
    chosen.retain(|node| *node != home);
    chosen.shared_sort_by_key(|node| zone(*node) == Some(home_zone));
    chosen.truncate(count);
    chosen
}

/// The nodes that may hold a copy of the agent's state, wherever it lives: at most `count` of
/// `nodes` (node and zone), in different zones as far as there are any.
///
/// They are chosen from all nodes there are, not from those alive, so that a suspicion moves no
/// state.
pub fn state_replicas(agent: AgentId, nodes: &[(NodeId, u32)], count: usize) -> Vec<NodeId> {
    state_replicas_over_racks(agent, nodes, count, |_| 0)
}

/// Like [`state_replicas`], but those of one zone are in different racks as far as it has any.
pub fn state_replicas_over_racks(
    agent: AgentId,
    nodes: &[(NodeId, u32)],
    count: usize,
    rack_of: impl Fn(NodeId) -> u32,
) -> Vec<NodeId> {
    let score = |node: NodeId| HOLDER.part(u64::from(agent.0)).part(u64::from(node.0)).hash();
    let mut ranked = nodes.to_vec();
    ranked.shared_sort_by_key(|(node, _)| (std::cmp::Reverse(score(*node)), *node));
    let mut chosen = Vec::new();
    while chosen.len() < count {
        let least = (0..ranked.len()).min_by_key(|rank| crowding(ranked[*rank], &chosen, &rack_of));
        let Some(next) = least else { break };
        chosen.push(ranked.remove(next));
    }
    chosen.into_iter().map(|(node, _)| node).collect()
}

/// How many of the `others` share the zone of a node, and how many its rack.
pub(crate) fn crowding(
    (node, zone): (NodeId, u32),
    others: &[(NodeId, u32)],
    rack_of: impl Fn(NodeId) -> u32,
) -> (usize, usize) {
    let in_zone = others.iter().filter(|(_, other)| *other == zone);
    (in_zone.clone().count(), in_zone.filter(|(other, _)| rack_of(*other) == rack_of(node)).count())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn configuration() -> PlacementConfiguration {
        PlacementConfiguration::default()
    }

    /// Node k of nine in three zones, alive, empty and idle.
    fn nine() -> Vec<Candidate> {
        let node = |id: u32| Candidate {
            node: NodeId(id),
            zone: id / 3,
            alive: true,
            memory_free: Bytes::from_mib(1000),
            replicas: 0,
            load: 0.0,
        };
        (0..9).map(node).collect()
    }

    const LEAVING: Leaving = Leaving { node: NodeId(0), zone: None, memory: Bytes::from_mib(100) };

    fn placed(change: impl FnOnce(&mut Vec<Candidate>), leaving: Leaving) -> Option<u32> {
        let mut candidates = nine();
        change(&mut candidates);
        place(&configuration(), leaving, &candidates).map(|node| node.0)
    }

    #[test]
    fn the_questions_decide_in_their_order() {
        let zone_0 = Leaving { zone: Some(0), ..LEAVING };
        assert_eq!(placed(|_| {}, LEAVING), Some(1), "all alike: the lowest id that is not left");
        assert_eq!(placed(|_| {}, zone_0), Some(3), "not the failed zone");
        assert_eq!(placed(|nodes| nodes[1].alive = false, LEAVING), Some(2));
        assert_eq!(
            placed(|nodes| nodes[1].memory_free = Bytes::from_mib(124), LEAVING),
            Some(2),
            "headroom is missing"
        );
        assert_eq!(placed(|nodes| nodes[1].load = 0.5, LEAVING), Some(2));
        assert_eq!(placed(|nodes| nodes[1].load = f64::NAN, LEAVING), Some(2));
        assert_eq!(placed(|nodes| nodes[7].memory_free = Bytes::from_mib(2000), LEAVING), Some(7));
        let zones_0_and_1_have_one = |nodes: &mut Vec<Candidate>| {
            nodes[1].replicas = 1;
            nodes[4].replicas = 1;
            nodes[6].load = 0.5;
        };
        assert_eq!(placed(zones_0_and_1_have_one, LEAVING), Some(7));
        assert_eq!(
            placed(|nodes| nodes.iter_mut().for_each(|node| node.alive = false), LEAVING),
            None
        );
    }

    #[test]
    fn without_spread_the_crowd_of_a_zone_does_not_matter() {
        let mut candidates = nine();
        candidates[1].replicas = 1;
        let off = PlacementConfiguration { spread: false, ..configuration() };
        assert_eq!(place(&configuration(), LEAVING, &candidates), Some(NodeId(3)));
        assert_eq!(place(&off, LEAVING, &candidates), Some(NodeId(2)));
    }

    #[test]
    fn two_replicas_share_a_node_and_the_failed_zone_is_used_only_when_there_is_no_other_way() {
        let crowded =
            |nodes: &mut Vec<Candidate>| nodes.iter_mut().for_each(|node| node.replicas = 1);
        assert_eq!(placed(crowded, LEAVING), Some(1));
        let only_zone_0 = |nodes: &mut Vec<Candidate>| {
            nodes[3..].iter_mut().for_each(|node| node.memory_free = Bytes::ZERO)
        };
        assert_eq!(placed(only_zone_0, Leaving { zone: Some(0), ..LEAVING }), Some(1));
    }

    fn places() -> Vec<(NodeId, u32)> {
        nine().iter().map(|candidate| (candidate.node, candidate.zone)).collect()
    }

    #[test]
    fn state_replicas_stand_in_other_zones_than_the_agent_and_each_other() {
        for agent in 0..100 {
            let chosen = replicas_beside(AgentId(agent), NodeId(4), 1, &places(), 2);
            let mut zones: Vec<_> = chosen.iter().map(|node| node.0 / 3).collect();
            zones.sort_unstable();
            assert_eq!(zones, [0, 2]);
        }
        let one_zone: Vec<_> = (0..3).map(|node| (NodeId(node), 0)).collect();
        assert_eq!(replicas_beside(AgentId(1), NodeId(0), 0, &one_zone, 5).len(), 2);
    }

    #[test]
    fn state_replicas_are_spread_over_all_nodes_and_few_move_when_a_node_is_added() {
        let (mut held, mut moved) = ([0u32; 12], 0);
        let mut more = places();
        more.push((NodeId(9), 2));
        for agent in 0..1000 {
            let before = state_replicas(AgentId(agent), &places(), 1);
            before.iter().for_each(|node| held[node.index()] += 1);
            let after = state_replicas(AgentId(agent), &more, 1);
            moved += u32::from(before != after);
            assert!(
                before == after || after == [NodeId(9)],
                "only to the new node does anything move"
            );
        }
        // Nine nodes: 111 copies each, standard deviation 10. One of ten is new: 100 ± 9 move.
        assert!(held[..9].iter().all(|count| (71..=151).contains(count)), "{held:?}");
        assert!((64..=136).contains(&moved), "{moved}");
    }

    proptest! {
        #[test]
        fn the_failed_zone_is_not_chosen_if_another_has_room_nor_a_node_with_a_replica_if_another_has_none(
            nodes in prop::collection::vec((any::<bool>(), 0u64..300, 0u32..3, 0.0f64..1.0), 9), zone in 0u32..3, order in Just((0..9usize).collect::<Vec<_>>()).prop_shuffle(),
        ) {
            let mut candidates = nine();
            for (candidate, (alive, free, replicas, load)) in candidates.iter_mut().zip(nodes) {
                *candidate = Candidate { alive, memory_free: Bytes::from_mib(free), replicas, load, ..*candidate };
            }
            let leaving = Leaving { zone: Some(zone), ..LEAVING };
            let chosen = place(&configuration(), leaving, &candidates);
            let fits: Vec<_> = candidates
                .iter()
                .filter(|candidate| candidate.alive && candidate.node != leaving.node && candidate.memory_free >= Bytes::from_mib(125))
                .collect();
            prop_assert_eq!(chosen.is_some(), !fits.is_empty());
            if let Some(chosen) = chosen.and_then(|node| candidates.iter().find(|candidate| candidate.node == node)) {
                prop_assert!(fits.contains(&chosen));
                prop_assert!(chosen.zone != zone || fits.iter().all(|other| other.zone == zone));
                let alike: Vec<_> = fits.iter().filter(|other| (other.zone == zone) == (chosen.zone == zone)).collect();
                prop_assert!(chosen.replicas == 0 || alike.iter().all(|other| other.replicas > 0));
            }
            let shuffled: Vec<_> = order.into_iter().map(|position| candidates[position]).collect();
            prop_assert_eq!(place(&configuration(), leaving, &shuffled), chosen);
        }

        #[test]
        fn only_the_state_replicas_of_a_lost_node_move_when_each_agent_has_one(agent in 0u32..10_000, lost in 0u32..9) {
            let before = state_replicas(AgentId(agent), &places(), 1);
            let left: Vec<_> = places().into_iter().filter(|(node, _)| node.0 != lost).collect();
            let after = state_replicas(AgentId(agent), &left, 1);
            prop_assert!(before == after || before == [NodeId(lost)]);
        }

        #[test]
        fn an_agent_that_moves_keeps_the_replicas_beside_it_but_one(
            agent in 0u32..10_000, home in 0u32..9, next in 0u32..9, count in 1usize..4,
        ) {
            let all = state_replicas(AgentId(agent), &places(), count + 1);
            let [before, after] = [home, next].map(|home| replicas_beside(AgentId(agent), NodeId(home), home / 3, &places(), count));
            prop_assert!(before.iter().chain(&after).all(|node| all.contains(node)));
            prop_assert_eq!((before.len(), before.contains(&NodeId(home))), (count, false));
            prop_assert!(before.iter().filter(|node| !after.contains(node)).count() <= 1);
        }
    }
}
