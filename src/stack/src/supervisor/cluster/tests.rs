use super::*;
use crate::supervisor::leadership::LEASE;

fn at(millis: u64) -> Instant {
    Instant::ZERO + Duration::from_millis(millis)
}

fn desk(id: u32) -> Cluster {
    Cluster::new(NodeId(id), Leadership::new(NodeId(id), AGAIN, Instant::ZERO))
}

#[test]
fn a_vote_counts_from_the_request_on_however_late_the_response_comes() {
    let mut desk = desk(0);
    desk.roll_call = Some((at(0), at(500)));
    desk.handle_vote(NodeId(1), at(0), true, at(1200));
    desk.handle_vote(NodeId(2), at(500), true, at(1200));
    desk.forget_stale(Duration::ZERO, at(1249));
    assert_eq!(desk.votes.keys().copied().collect::<Vec<_>>(), [NodeId(1), NodeId(2)]);
    desk.forget_stale(Duration::ZERO, at(1250));
    assert_eq!(desk.votes.keys().copied().collect::<Vec<_>>(), [NodeId(2)]);
}

#[test]
fn a_response_to_a_request_of_an_earlier_look_does_not_count() {
    let mut desk = desk(0);
    desk.handle_vote(NodeId(1), at(0), true, at(10));
    desk.roll_call = Some((at(1000), at(1500)));
    desk.handle_vote(NodeId(1), at(999), true, at(1010));
    assert!(desk.votes.is_empty());
    desk.handle_vote(NodeId(1), at(1000), false, at(1010));
    assert_eq!(desk.votes[&NodeId(1)], (at(1000), false));
}

#[test]
fn the_followed_node_is_the_leader_for_as_long_as_the_vote_binds_whichever_nodes_seem_alive() {
    let mut desk = desk(3);
    desk.leadership.observe([NodeId(1), NodeId(3)], at(0));
    assert_eq!(desk.leader(at(0)), Some(NodeId(1)));
    // It heard the first host a moment ago, and that asks.
    assert!(desk.leadership.follow(NodeId(0), NodeId(0), at(100)));
    let until = at(100) + LEASE;
    assert_eq!((desk.leader(at(100)), desk.leader(until)), (Some(NodeId(0)), Some(NodeId(1))));
}

#[test]
fn a_report_that_its_withdrawal_has_overtaken_counts_only_if_it_is_repeated() {
    let (mut leader, by, about) = (desk(0), NodeId(1), NodeId(2));
    leader.handle_report(by, about, false, at(100));
    leader.handle_report(by, about, true, at(101));
    assert!(leader.reports.is_empty());
    leader.handle_report(by, about, true, at(101) + REPEAT);
    assert!(leader.reports[&about].contains_key(&by));
}
