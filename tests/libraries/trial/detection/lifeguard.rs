//! Lifeguard against plain SWIM where some members are slow.
//!
//! Dadgar, Phillips and Currey, DSN 2018: a member that handles messages late accuses healthy ones
//! and does not hear their objections. The paper finds 50 to 100 times fewer false positives with
//! Lifeguard, at the same time of detection. Settings are memberlist's for a LAN. The gain depends
//! on how slow the slow are: one that never catches up with its inbox gains less. The pause guard,
//! which is not the paper's, is off.

use hms_machine::{Duration, Instant};
use hms_stack::health::swim::SwimConfiguration;
use hms_trial::parse_stack;

use crate::trial::detection::cluster::{Cluster, Setup};

const NODES: u32 = 32;
const SLOW_NODES: u32 = 4;

fn memberlist(lifeguard: bool) -> SwimConfiguration {
    let stack = parse_stack(include_str!("../../../../experiments/stacks/memberlist-lan.toml"));
    SwimConfiguration { lifeguard, ..stack.expect("it is a valid stack file").swim }
}

fn cluster(configuration: SwimConfiguration, slow: u32, seed: u64) -> Cluster {
    Cluster::new(Setup { configuration, nodes: NODES, ingress_nodes: 0, loss: 0.0, slow, seed })
}

/// How often a member confirmed one that is healthy.
fn false_positives(seeds: u64, configuration: SwimConfiguration) -> usize {
    (0..seeds)
        .map(|seed| {
            let mut cluster = cluster(configuration, SLOW_NODES, seed);
            cluster.run(Duration::from_secs(600));
            (SLOW_NODES..NODES)
                .map(|node| cluster.confirmed(node, Instant::ZERO).len())
                .sum::<usize>()
        })
        .sum()
}

fn check_whole(seeds: u64) {
    let (plain, lifeguard) =
        (false_positives(seeds, memberlist(false)), false_positives(seeds, memberlist(true)));
    assert!(plain as u64 > 20 * seeds, "{plain}");
    assert!(lifeguard * 10 <= plain, "{lifeguard} {plain}");
}

#[test]
fn lifeguard_has_a_tenth_of_the_false_positives_of_plain_swim() {
    check_whole(1);
}

#[test]
#[ignore = "long"]
fn lifeguard_has_a_tenth_of_the_false_positives_on_five_seeds() {
    check_whole(5);
}

fn check_parts(seeds: u64) {
    let plain = false_positives(seeds, memberlist(false));
    let none = SwimConfiguration {
        local_health: false,
        dynamic_suspicion: false,
        buddy: false,
        nack: false,
        ..memberlist(true)
    };
    assert_eq!(false_positives(seeds, none), plain, "with all parts off it is plain SWIM");
    let health =
        false_positives(seeds, SwimConfiguration { local_health: true, nack: true, ..none });
    let suspicion = false_positives(seeds, SwimConfiguration { dynamic_suspicion: true, ..none });
    assert!(health < plain && suspicion < plain, "{health} {suspicion} {plain}");
}

#[test]
fn each_part_of_lifeguard_alone_has_fewer_false_positives_than_plain_swim() {
    check_parts(1);
}

#[test]
#[ignore = "long"]
fn each_part_of_lifeguard_helps_on_five_seeds() {
    check_parts(5);
}

/// Average time from the crash of a healthy member to its confirmation by the first and by the last
/// healthy one.
fn detection(configuration: SwimConfiguration) -> (f64, f64) {
    let (mut first, mut last) = (0.0, 0.0);
    let crashes = 12;
    for seed in 0..crashes {
        let mut cluster = cluster(configuration, 0, 100 + seed);
        cluster.run(Duration::from_millis(20_000 + 83 * seed));
        let crashed = cluster.now;
        cluster.crash(NODES - 1);
        cluster.run(Duration::from_secs(60));
        let confirmed = cluster.confirmed(NODES - 1, crashed);
        assert_eq!(confirmed.len() as u32, NODES - 1);
        first += (confirmed[0].at - crashed).as_secs_f64() / crashes as f64;
        last += (confirmed[confirmed.len() - 1].at - crashed).as_secs_f64() / crashes as f64;
    }
    (first, last)
}

#[test]
fn lifeguard_detects_true_crashes_as_fast_as_plain_swim() {
    let (plain, lifeguard) = (detection(memberlist(false)), detection(memberlist(true)));
    assert!(
        lifeguard.0 < 1.15 * plain.0 && lifeguard.1 < 1.15 * plain.1,
        "{lifeguard:?} {plain:?}"
    );
}
