//! The time without a leader that the advisor predicts for real systems.

use hms_machine::{Distribution, Duration};
use hms_raft::Settings;
use hms_raft::advice::systems::System;
use hms_raft::advice::{Group, Stalls, judge_with};
use hms_raft::failover::{ElectionTimer, Site};
use hms_raft::presets::{Preset, RoundTrips};

const LAN: RoundTrips =
    RoundTrips { mean: Duration::from_millis(1), deviation: Duration::ZERO, loss: 0.0 };

/// Mean seconds without a leader after a crash among three voters with this round trip.
fn outage(settings: &Settings, timer: ElectionTimer, round_trip_ms: f64) -> Option<f64> {
    let millis = |mean: f64| Distribution::uniform(mean * 0.9e6, mean * 1.1e6).unwrap();
    let site =
        Site { disks: vec![millis(2.0); 3], links: vec![vec![millis(round_trip_ms / 2.0); 3]; 3] };
    let group = Group { site, stalls: Stalls { watched: 1.0, ..Stalls::default() } };
    judge_with(&group, settings, timer, 1000)
        .unwrap()
        .map(|assessment| assessment.outage.as_secs_f64())
}

fn outage_of(name: &str, round_trip_ms: f64) -> Option<f64> {
    let system = System::defaults(LAN).into_iter().find(|system| system.name == name).unwrap();
    outage(&system.settings, system.timer, round_trip_ms)
}

#[track_caller]
fn assert_near(found: Option<f64>, right: f64, tolerance: f64) {
    assert!(
        found.is_some_and(|found| (found / right - 1.0).abs() < tolerance),
        "{found:?} s, and not {right} s"
    );
}

#[test]
fn the_time_without_a_leader_is_that_measured_on_real_etcd() {
    // Three members of etcd 3.5.16 on one machine: from `kill -9` of the leader to the first
    // commit, 80 and 60 times.
    assert_near(outage_of("etcd", 1.0), 1.257, 0.08);
    let [heartbeat, election_min, election_max] = [50, 500, 1000].map(Duration::from_millis);
    let halved = Settings { heartbeat, election_min, election_max, ..Preset::Etcd.settings(LAN) };
    assert_near(outage(&halved, ElectionTimer::Etcd, 1.0), 0.642, 0.08);
}

#[test]
fn hashicorp_and_consul_wait_until_both_followers_have_polled_their_timers() {
    // The timeout, plus 1.052 timeouts until the later of two checks, less half a heartbeat
    // interval.
    assert_near(outage_of("hashicorp", 1.0), 1.98, 0.03);
    assert_near(outage_of("consul", 1.0), 5.0 * 1.98, 0.03);
}

#[test]
fn openraft_waits_for_the_lease_before_its_timeout() {
    // 300 ms of lease, 234 ms until the first of two timeouts is noticed at a tick, less half a
    // tick, and 7 ms for the election.
    assert_near(outage_of("openraft", 1.0), 0.503, 0.04);
}

#[test]
fn openraft_commits_nothing_if_a_round_trip_is_longer_than_its_heartbeat_interval() {
    assert!(outage_of("openraft", 40.0).is_some());
    assert_eq!(outage_of("openraft", 60.0), None);
}

#[test]
fn presets_with_our_timer_are_as_long_without_a_leader_as_their_systems() {
    for preset in [Preset::Openraft, Preset::Hashicorp] {
        assert_near(
            outage(&preset.settings(LAN), ElectionTimer::Paper, 1.0),
            outage_of(preset.name(), 1.0).unwrap(),
            0.05,
        );
    }
}
