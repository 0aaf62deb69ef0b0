//! How long a group is without a leader after a crash, and how often votes split, compared with
//! Ongaro's thesis (chapter 9).

use super::network;

use hms_machine::{Distribution, Duration, Instant, NodeId};
use hms_raft::{Role, Settings};
use network::{Network, micros};

/// The rules of the thesis, without the later additions.
fn plain(min: u64, max: u64) -> Settings {
    let (election_min, election_max) = (Duration::from_millis(min), Duration::from_millis(max));
    let heartbeat = Duration::from_nanos(election_min.as_nanos() / 2);
    Settings {
        election_min,
        election_max,
        heartbeat,
        pre_vote: false,
        check_quorum: false,
        ..Settings::default()
    }
}

/// Milliseconds from the crash of a leader to the next one. Two of the four others lack an entry,
/// and cannot be elected.
fn without_leader(seed: u64, settings: &Settings) -> f64 {
    // A broadcast takes about 15 ms: the request and each vote are written to a disk before they
    // are sent. The jitter of the disks decides how votes split if all timeouts are nearly the
    // same; it is calibrated.
    let disk = Distribution::exponential(5.5e6).expect("the mean is positive");
    let mut network = Network::new(seed, 5, settings, micros(100, 500), disk);
    let never = Instant::ZERO + Duration::from_secs(60);
    network.run(never, |network| network.leader().is_some_and(|_| network.agreed.0 > 1));
    let soon = network.now + Duration::from_secs(1);
    network.run(soon, |_| false);
    // Everybody has the same log. Two servers miss the next entry, and hear heartbeats all the
    // same.
    let leader = network.leader().expect("a group whose servers all work has a leader");
    let others: Vec<NodeId> = network.servers.keys().copied().filter(|id| *id != leader).collect();
    let behind = [others[0], others[1]];
    network.cut = behind.iter().map(|id| (leader, *id)).collect();
    network.call(leader, |raft, now| raft.propose(now, [1]));
    network.cut.clear();
    let within = network.time_below(settings.heartbeat);
    let beats = network.now + settings.heartbeat.saturating_mul(4) + within;
    // What was lost is not sent again before the crash, as the answers of the two are lost, too.
    network.cut = behind.iter().map(|id| (*id, leader)).collect();
    network.run(beats, |_| false);
    let crashed = network.now;
    network.servers.remove(&leader);
    network.run(never, |network| network.leader().is_some());
    network.now.saturating_since(crashed).as_millis_f64()
}

#[test]
fn a_crashed_leader_is_replaced_as_fast_as_in_the_thesis() {
    for (min, max, published) in
        [(150, 155, 287.3), (150, 200, 146.5), (150, 300, 171.3), (50, 100, 66.7)]
    {
        let settings = plain(min, max);
        let mut times: Vec<f64> = (0..1000).map(|seed| without_leader(seed, &settings)).collect();
        times.sort_by(f64::total_cmp);
        let median = times[times.len() / 2];
        println!(
            "{min}-{max} ms: median {median:.1} ms, {published} ms in the thesis; p99 {:.1} ms",
            times[989]
        );
        assert!(max != 300 || times[989] <= 415.0, "p99 of {} ms", times[989]);
        assert!(
            (median / published - 1.0).abs() <= 0.08,
            "timeouts of {min} to {max} ms: {median} ms, not {published} ms"
        );
    }
}

/// Share of elections without a winner in the first term, among four servers of five that begin to
/// wait at once.
fn split_votes(latency_share: f64, elections: u64) -> f64 {
    let settings = plain(300, 600);
    let latency = (300_000.0 * latency_share) as u64;
    let is_split = |seed: &u64| {
        let mut network = Network::new(*seed, 5, &settings, micros(latency, latency), micros(0, 0));
        network.servers.remove(&NodeId(5));
        network.run(Instant::ZERO + Duration::from_secs(60), |network| network.leader().is_some());
        let term = network
            .servers
            .values()
            .find(|raft| raft.role() == Role::Leader)
            .map(|raft| raft.ballot().term.0);
        // The founders begin in term 1.
        term.is_none_or(|term| term > 2)
    };
    (0..elections).filter(is_split).count() as f64 / elections as f64
}

/// The published formula for `servers` that work of `members`: so many have to time out within a
/// latency of the first that nobody gets a majority.
fn expected(servers: u32, members: u32, share: f64) -> f64 {
    let others = servers - members / 2;
    let choose =
        |k: u32| (0..k).fold(1.0, |product, i| product * f64::from(servers - i) / f64::from(i + 1));
    let power = |base: f64, exponent: u32| (0..exponent).fold(1.0, |product, _| product * base);
    (others..=servers).map(|k| choose(k) * power(share, k) * power(1.0 - share, servers - k)).sum()
}

#[test]
fn votes_split_as_often_as_the_formula_of_the_thesis_says() {
    for (share, published) in [(0.01, 0.0006), (0.1, 0.052), (0.2, 0.181)] {
        let expected = expected(4, 5, share);
        assert!(
            (expected - published).abs() < 0.0005,
            "the formula gives {expected}, and {published} is published"
        );
        let elections = 4000;
        let found = split_votes(share, elections);
        println!(
            "latency {share} of the range: {found:.4} of the elections split, {published} in the \
             thesis"
        );
        let deviation = (expected * (1.0 - expected) / elections as f64).sqrt();
        assert!(
            (found - expected).abs() <= 4.0 * deviation,
            "latency {share} of the range: {found} split, {expected} expected"
        );
    }
}
