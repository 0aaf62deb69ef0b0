//! What the voters decide: who leads, where agents run, and which replicas all callers avoid.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::{AgentId, BreakerState, CallOutcome, NodeId, Record};
use hms_stack::Configuration;

use crate::stack::node::calls::breakers_alone;
use crate::stack::node::harness::{Cluster, Shape};
use crate::stack::node::{ms, secs, with};

/// Six nodes in three zones, replicas of one service on the nodes 0, 2 and 4, which are the voters
/// as well.
fn six(change: impl FnOnce(&mut Configuration)) -> Cluster {
    let configuration = with(|all| {
        all.coordination.enabled = true;
        change(all);
    });
    let mut cluster = Cluster::of(
        Shape { nodes: 6, services: vec![vec![0, 2, 4]], ..Shape::three() },
        configuration,
    );
    cluster.run(secs(5));
    cluster
}

/// The nodes that lead, as they say themselves.
fn leaders(cluster: &Cluster) -> Vec<u32> {
    let mut leaders = BTreeSet::new();
    for (_, node, record) in &cluster.records {
        match record {
            Record::LeadershipTaken => leaders.insert(node.0),
            Record::LeadershipLost => leaders.remove(&node.0),
            _ => false,
        };
    }
    leaders.into_iter().filter(|node| cluster.nodes[*node as usize].is_some()).collect()
}

fn leader(cluster: &Cluster) -> u32 {
    let [leader] = leaders(cluster)[..] else { panic!("{:?}", leaders(cluster)) };
    leader
}

fn moved(cluster: &Cluster) -> Vec<(u32, u32)> {
    let moved = cluster.records_of(|record| matches!(record, Record::Moved { .. }));
    let agent =
        |record| if let Record::Moved { agent, .. } = record { agent.0 } else { unreachable!() };
    moved.into_iter().map(|(by, record)| (by, agent(record))).collect()
}

#[test]
fn one_voter_leads_and_another_one_after_it_has_failed() {
    let mut cluster = six(|_| ());
    let first = leader(&cluster);
    assert!([0, 2, 4].contains(&first));
    cluster.crash(NodeId(first));
    cluster.run(secs(3));
    let second = leader(&cluster);
    assert!([0, 2, 4].contains(&second) && second != first);
    cluster.crash(NodeId(second));
    cluster.run(secs(10));
    assert_eq!(
        leaders(&cluster),
        [] as [u32; 0],
        "one voter of three is no majority, though four of six hosts work"
    );
}

#[test]
fn the_agents_of_a_voter_that_fails_are_moved_once_the_others_agree_and_it_does_not_start_them_when_it_returns()
 {
    let mut cluster = six(|all| all.placement.move_back = false);
    let failed = leader(&cluster);
    let agent = AgentId(failed / 2);
    cluster.crash(NodeId(failed));
    cluster.run(secs(30));
    let [place] = cluster.runs_on(agent)[..] else { panic!("{:?}", cluster.runs_on(agent)) };
    assert_ne!(place, failed);
    assert_eq!(moved(&cluster), [(leader(&cluster), agent.0)]);
    cluster.boot(NodeId(failed));
    cluster.run(secs(10));
    assert_eq!((cluster.runs_on(agent), cluster.ready()), (vec![place], 3));
}

#[test]
fn a_leader_that_is_cut_off_with_its_neighbour_moves_nothing_and_the_others_move_both_of_its_agents()
 {
    let mut cluster = six(|_| ());
    let old = leader(&cluster);
    cluster.isolate(&[old, old + 1]);
    cluster.run(secs(30));
    let new = *leaders(&cluster).iter().find(|node| **node != old).unwrap();
    assert_eq!(moved(&cluster), [(new, old / 2)]);
    assert_eq!(leaders(&cluster), [new], "a leader without a majority steps down");
}

#[test]
fn all_moves_are_known_after_a_power_cut_of_the_whole_cluster_and_forgotten_without_coordination() {
    for coordinated in [true, false] {
        let mut cluster = six(|all| {
            *all = crate::stack::node::without_returns(all.clone());
            all.coordination.enabled = coordinated;
        });
        cluster.crash(NodeId(2));
        cluster.run(secs(30));
        let place = cluster.runs_on(AgentId(1));
        assert!(place.len() == 1 && place != [2]);
        // The ingress node, too: it knows all moves.
        (0..7).for_each(|node| cluster.crash(NodeId(node)));
        (0..7).for_each(|node| cluster.boot(NodeId(node)));
        cluster.run(secs(30));
        assert_eq!(cluster.runs_on(AgentId(1)), if coordinated { place } else { vec![2] });
        assert_eq!(cluster.ready(), 3);
    }
}

#[test]
fn no_agent_is_ever_ordered_to_two_places_by_the_two_sides_of_a_partition() {
    for side in [vec![0, 1], vec![2, 3], vec![0, 1, 2], vec![1, 3, 5], vec![0, 1, 2, 3]] {
        let mut cluster = six(|_| ());
        cluster.isolate(&side);
        cluster.run(secs(20));
        let mut orders: BTreeMap<u32, BTreeSet<u32>> = BTreeMap::new();
        for (by, agent) in moved(&cluster) {
            orders.entry(agent).or_default().insert(by);
        }
        assert!(orders.values().all(|by| by.len() == 1), "{side:?}: {orders:?}");
        cluster.cut.clear();
        cluster.run(secs(30));
        assert!((0..3).all(|agent| cluster.runs_on(AgentId(agent)).len() == 1), "{side:?}");
        assert_eq!(cluster.ready(), 3, "{side:?}");
    }
}

#[test]
fn a_voter_whose_disk_was_replaced_is_admitted_again() {
    let mut cluster = six(|_| ());
    let lost = (leader(&cluster) + 2) % 6;
    cluster.crash(NodeId(lost));
    cluster.disks[lost as usize].clear();
    cluster.boot(NodeId(lost));
    assert!(!cluster.node(lost).votes());
    cluster.run(secs(5));
    assert!(cluster.node(lost).votes());
    let other = (lost + 2) % 6;
    cluster.crash(NodeId(other));
    cluster.run(secs(5));
    leader(&cluster);
}

#[test]
fn a_replica_with_open_breakers_at_one_caller_is_avoided_by_all_if_one_caller_is_enough_and_then_used_again()
 {
    for (callers, avoided) in [(1, true), (2, false)] {
        let mut cluster = six(|all| {
            *all = Configuration { coordination: all.coordination, ..breakers_alone() };
            all.coordination.callers = callers;
        });
        cluster.own_retries = 0;
        let script = cluster.script(1);
        (script.outcome, script.heals) = (CallOutcome::Error, false);
        let opened = |record: &Record| {
            matches!(
                record,
                Record::Breaker { agent: Some(AgentId(1)), state: BreakerState::Open, .. }
            )
        };
        cluster.load(0, ms(5), secs(3));
        assert!(!cluster.records_of(opened).is_empty(), "the edge has opened its breaker");
        let told = cluster
            .log()
            .any(|line| line.contains("Leads") && line.contains("avoided: {AgentId(1)"));
        assert_eq!(told, avoided);
        cluster.script(1).outcome = CallOutcome::Ok;
        cluster.load(10_000, ms(20), secs(60));
        let last = cluster.log().rfind(|line| line.contains("Leads")).unwrap();
        assert!(last.contains("avoided: {}"), "{last}");
    }
}
