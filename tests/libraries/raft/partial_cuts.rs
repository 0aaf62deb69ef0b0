//! What partial cuts do to a group, after Ng, Haridi and Carbone ("Omni-Paxos: Breaking the
//! Barriers of Partial Connectivity", EuroSys 2023): election timeouts of 500 ms, and the share of
//! a cut of 60 s in which commands are agreed on.

use super::network;

use hms_machine::{Duration, Instant, NodeId};
use hms_raft::Settings;
use network::{Network, micros};

const CUT: Duration = Duration::from_secs(60);

/// Commands every 20 ms to each node that takes itself for a leader. Returns the share of half
/// seconds in which something was agreed on, and the number of elections.
fn live_through(network: &mut Network) -> (f64, u64) {
    let (end, before) = (network.now + CUT, network.elections);
    let (mut working, mut windows) = (0, 0);
    while network.now < end {
        let agreed = network.agreed;
        for _ in 0..25 {
            let ids: Vec<NodeId> = network.servers.keys().copied().collect();
            ids.into_iter().for_each(|id| network.call(id, |raft, now| raft.propose(now, [1])));
            let next = network.now + Duration::from_millis(20);
            network.run(next, |_| false);
        }
        windows += 1;
        working += u64::from(network.agreed > agreed);
    }
    (working as f64 / windows as f64, network.elections - before)
}

/// A group whose leader is server `leader`, with settings that only differ in these rules.
fn group(seed: u64, count: u32, leader: u32, rules: (bool, bool, bool), relays: bool) -> Network {
    let (pre_vote, check_quorum, lease) = rules;
    let settings = Settings {
        election_min: Duration::from_millis(500),
        election_max: Duration::from_millis(1000),
        heartbeat: Duration::from_millis(50),
        pre_vote,
        check_quorum,
        lease: lease.then_some(Duration::from_millis(400)),
        relays,
        allow_stalls: true,
        ..Settings::default()
    };
    let mut network = Network::new(seed, count, &settings, micros(100, 200), micros(50, 100));
    let soon = Instant::ZERO + Duration::from_secs(5);
    network.run(soon, |_| false);
    let leads = NodeId(leader);
    if let Some(now) = network.leader().filter(|now| *now != leads) {
        network.call(now, |raft, now| raft.transfer(now, leads));
    }
    let later = network.now + Duration::from_secs(1);
    network.run(later, |_| false);
    assert_eq!(network.leader(), Some(leads));
    network
}

/// Server 1 reaches everybody, and the others reach only server 1. Server 2 leads when that begins.
fn quorum_loss(rules: (bool, bool, bool), relays: bool) -> f64 {
    let mut network = group(1, 5, 2, rules, relays);
    network.leave_only(&[(1, 2), (1, 3), (1, 4), (1, 5)]);
    live_through(&mut network).0
}

/// The same, but the old leader reaches nobody, and server 1 lacks an entry that the others have.
fn constrained(rules: (bool, bool, bool), relays: bool) -> f64 {
    let mut network = group(1, 5, 2, rules, relays);
    network.cut = [(NodeId(2), NodeId(1)), (NodeId(1), NodeId(2))].into();
    network.call(NodeId(2), |raft, now| raft.propose(now, [1]));
    let soon = network.now + Duration::from_millis(5);
    network.run(soon, |_| false);
    network.leave_only(&[(1, 3), (1, 4), (1, 5)]);
    live_through(&mut network).0
}

/// Of three servers, 1 reaches 2 and 3, which do not reach each other. Server 2 leads. Returns the
/// number of elections.
fn chained(rules: (bool, bool, bool), relays: bool) -> u64 {
    let mut network = group(1, 3, 2, rules, relays);
    network.leave_only(&[(1, 2), (1, 3)]);
    live_through(&mut network).1
}

const PLAIN: (bool, bool, bool) = (false, false, false);
const PRE_VOTE: (bool, bool, bool) = (true, false, false);
const LEASE: (bool, bool, bool) = (false, false, true);
const ALL: (bool, bool, bool) = (true, true, true);
const PRE_VOTE_AND_QUORUM: (bool, bool, bool) = (true, true, false);
const RULES: [(bool, bool, bool); 5] = [PLAIN, PRE_VOTE, LEASE, PRE_VOTE_AND_QUORUM, ALL];

#[test]
fn a_leader_without_a_majority_is_replaced_only_if_it_steps_down_or_nobody_is_loyal_to_it() {
    let found = RULES.map(|rules| quorum_loss(rules, false));
    println!("quorum loss: {found:?}; 96 %, 0 %, 0 %, 98 % and 98 % expected");
    assert!(
        found[0] > 0.9 && found[1] < 0.05 && found[2] < 0.05 && found[3] > 0.9 && found[4] > 0.9,
        "{found:?}"
    );
}

#[test]
fn no_rule_helps_if_only_a_server_with_an_older_log_reaches_a_majority_but_relays_do() {
    let found = RULES.map(|rules| constrained(rules, false));
    assert_eq!(found, [0.0; 5], "0 % expected for each");
    let relayed = constrained(ALL, true);
    println!("constrained, with relays: {relayed}");
    assert!(relayed > 0.9, "{relayed}");
}

#[test]
fn a_chain_of_three_replaces_a_working_leader_unless_followers_are_loyal() {
    let found = RULES.map(|rules| chained(rules, false));
    println!("elections in a chain: {found:?}; many, many, 0, many and 0 expected");
    // A server that hears its leader grants no pre-vote (thesis §9.6), so pre-vote alone keeps the
    // leader here.
    assert!(found[0] > 0 && found[1..] == [0; 4], "{found:?}");
}

#[test]
fn relays_do_no_harm_in_the_other_cuts() {
    let found = (quorum_loss(ALL, true), chained(ALL, true));
    println!("with relays, quorum loss and elections in a chain: {found:?}");
    assert!(found.0 > 0.9 && found.1 == 0, "{found:?}");
}
