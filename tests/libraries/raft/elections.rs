//! How long elections take, compared with the simulations of Ongaro's thesis (chapter 9): five
//! servers, one-way latencies of 30 to 40 ms, election timeouts of 300 to 600 ms that begin at
//! once, and disks and processors that take no time.

use std::collections::BTreeMap;

use hms_machine::{Duration, Instant, NodeId, Purpose, Seed, Streams};
use hms_raft::{Configuration, Durable, Effect, Message, Raft, Role, Settings};

const ELECTIONS: u64 = 50_000;

/// When the group of this seed has a leader, in milliseconds.
fn election(seed: u64, failed: u32) -> f64 {
    let settings = Settings {
        election_min: Duration::from_millis(300),
        election_max: Duration::from_millis(600),
        pre_vote: false,
        check_quorum: false,
        ..Settings::default()
    };
    let streams = Streams::new(Seed(seed));
    let members = Configuration::of((1..=5).map(NodeId));
    let start = |id| {
        Raft::start(
            NodeId(id),
            settings.clone(),
            streams,
            Durable::founder(members.clone()),
            Instant::ZERO,
        )
        .unwrap()
    };
    let mut servers: Vec<Raft<u64>> = (1..=5 - failed).map(start).collect();
    let mut latency = streams.draw(Purpose::named("raft/thesis-latency"), 0, 0);
    let mut under_way: BTreeMap<(Instant, u64), Message<u64>> = BTreeMap::new();
    let mut sent = 0;
    loop {
        let (due, at) =
            servers.iter().enumerate().map(|(place, raft)| (raft.deadline(), place)).min().unwrap();
        let arrives = under_way.first_key_value().map_or(Instant::MAX, |((at, _), _)| *at);
        let now = due.min(arrives);
        let place = if due <= arrives {
            servers[at].tick(now);
            at
        } else {
            let (_, message) = under_way.pop_first().unwrap();
            let place = message.to.index() - 1;
            servers[place].receive(now, message);
            place
        };
        while let Some(effect) = servers[place].poll() {
            match effect {
                Effect::Persist(write) => servers[place].persisted(now, write.ticket),
                Effect::Send(message) if message.to.index() <= servers.len() => {
                    sent += 1;
                    let took = Duration::from_nanos(30_000_000 + latency.below(10_000_001));
                    under_way.insert((now + took, sent), message);
                }
                _ => {}
            }
        }
        if servers[place].role() == Role::Leader {
            return now.as_secs_f64() * 1e3;
        }
    }
}

#[track_caller]
fn takes(failed: u32, mean: f64, median: f64, p99: f64) {
    let mut times: Vec<f64> = (0..ELECTIONS).map(|seed| election(seed, failed)).collect();
    times.sort_by(f64::total_cmp);
    let quantile = |share: f64| times[(share * ELECTIONS as f64) as usize];
    let found = [times.iter().sum::<f64>() / ELECTIONS as f64, quantile(0.5), quantile(0.99)];
    println!(
        "{failed} failed: mean, median and p99 {found:.1?} ms; {mean}, {median} and {p99} ms in \
         the thesis"
    );
    println!("p99.9 {:.1} ms, longest {:.1} ms", quantile(0.999), times[times.len() - 1]);
    assert!(times[times.len() - 1] < 3000.0);
    let is_near =
        |found: f64, published: f64, tolerance: f64| (found / published - 1.0).abs() <= tolerance;
    let are_near = is_near(found[0], mean, 0.015)
        && is_near(found[1], median, 0.015)
        && is_near(found[2], p99, 0.04);
    assert!(
        are_near,
        "mean, median and p99 are {found:?}, and {mean}, {median} and {p99} in the thesis"
    );
}

#[test]
fn elections_take_as_long_as_in_the_thesis() {
    takes(0, 430.0, 409.5, 833.7);
}

#[test]
fn elections_with_a_failed_server_take_as_long_as_in_the_thesis() {
    takes(1, 468.6, 423.3, 1006.8);
}
