//! Detection in the simulator with the whole stack: what is detected within a second, what is left
//! alone, and what is not detected with the mechanism off.

use hms_machine::{AgentId, Cause, Duration, Level, NodeId, Record, Whole};
use hms_stack::Configuration;
use hms_stack::health::HealthMode;
use hms_trial::{Outcome, TraceKind, quantile};

use crate::trial::scenarios::with_plain_callers;

const SCENARIO: &str = r#"
version = 1
[run]
duration = "100s"
warmup = "10s"
[cluster]
zones = 3
nodes = 12
[cluster.host]
boot = "2s"
memory = "8 GiB"
[[service]]
name = "api"
replicas = 12
workers = 8
queue = 64
work = { kind = "exponential", mean = "2ms" }
startup = "300ms"
journal = { writes = 0.5, entry = "512 B", sync = "always", replay = "20us" }
[[load]]
name = "users"
service = "api"
arrivals = 200
timeout = "300ms"
retries = 1
"#;

/// One message in twenty is lost, hosts stand still for up to half a second, and one host in ten is
/// slow (one of twelve, and now and then a second).
const NOISE: &str = r#"
[[fault]]
name = "pauses"
kind = "pause"
every = { kind = "exponential", mean = "30s" }
for = { kind = "uniform", low = "50ms", high = "500ms" }
target = { nodes = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11] }
[[fault]]
name = "slow"
kind = "slow_cpu"
at = "5s"
for = "95s"
speed = 0.3
target = { node = 7 }
"#;

const CRASHES: &str = r#"
[[fault]]
name = "crashes"
kind = "crash"
every = { kind = "exponential", mean = "90s" }
for = "8s"
target = { nodes = [0, 1, 2, 3, 4, 5, 6, 8, 9, 10, 11] }
[[fault]]
name = "hangs"
kind = "hang"
every = { kind = "exponential", mean = "15s" }
for = "30s"
target = { service = "api", replica = "random" }
[[fault]]
name = "deaths"
kind = "agent_crash"
every = { kind = "exponential", mean = "15s" }
target = { service = "api", replica = "random" }
"#;

const LOSSY: &str = "[network]\nloss = 0.05\n";

fn run(more: &str, configuration: Configuration, seed: u64) -> Outcome {
    crate::trial::scenarios::run(&format!("{SCENARIO}{more}"), configuration, seed)
}

fn with(change: impl Fn(&mut Configuration)) -> Configuration {
    let mut configuration = with_plain_callers();
    change(&mut configuration);
    configuration
}

/// Times to detect faults of these kinds, s; `None` for each that was not detected.
fn times(outcomes: &[Outcome], kinds: &[&str]) -> Vec<Option<f64>> {
    let incidents = outcomes.iter().flat_map(|outcome| &outcome.incidents);
    let wanted =
        incidents.filter(|incident| kinds.contains(&incident.kind) && incident.shown.is_some());
    // A fault in the last second may be detected after the run.
    let wanted = wanted.filter(|incident| incident.start.as_secs_f64() < 98.0);
    wanted.map(|incident| incident.detection_time().map(Duration::as_secs_f64)).collect()
}

fn p99(times: &[Option<f64>]) -> f64 {
    let mut times: Vec<f64> = times.iter().map(|time| time.unwrap_or(f64::INFINITY)).collect();
    quantile(&mut times, 0.99).expect("there were faults")
}

/// Suspicions that were right and that were not, after the warm-up.
fn suspicions(outcomes: &[Outcome]) -> (usize, usize) {
    let found = outcomes.iter().map(|outcome| &outcome.findings.detectors);
    found.fold((0, 0), |(right, wrong), found| {
        (right + found.suspicions - found.mistakes, wrong + found.mistakes)
    })
}

fn times_of(outcome: &Outcome, wanted: impl Fn(&Record) -> bool) -> Vec<f64> {
    let rows = outcome.recorder.trace.iter();
    rows.filter(|row| matches!(&row.kind, TraceKind::Stack { record, .. } if wanted(record)))
        .map(|row| row.at.as_secs_f64())
        .collect()
}

const SEEDS: std::ops::Range<u64> = 1_000..1_004;

#[test]
#[ignore = "long"]
fn under_loss_pauses_and_slow_hosts_faults_are_detected_within_a_second_and_not_with_health_and_checks_off()
 {
    let scenario = format!("{LOSSY}{NOISE}{CRASHES}");
    let kinds = ["crash", "hang", "agent_crash"];
    let outcomes: Vec<_> = SEEDS.map(|seed| run(&scenario, with_plain_callers(), seed)).collect();
    let seen = times(&outcomes, &kinds);
    assert!(seen.len() > 50, "{}", seen.len());
    assert!(p99(&seen) < 1.0, "{} of {}: {seen:?}", p99(&seen), seen.len());
    let blind = with(|stack| {
        (
            stack.health.enabled,
            stack.checks.enabled,
            stack.supervisor.enabled,
            stack.links.enabled,
        ) = (false, false, false, false);
    });
    let outcomes: Vec<_> = (1_000..1_001).map(|seed| run(&scenario, blind.clone(), seed)).collect();
    assert!(p99(&times(&outcomes, &["crash", "hang"])) > 1.0);
}

#[test]
#[ignore = "long"]
fn under_loss_pauses_and_slow_hosts_one_suspicion_in_a_hundred_is_wrong_and_most_are_without_the_acceptable_pause()
 {
    let scenario = format!("{LOSSY}{NOISE}{CRASHES}");
    let outcomes: Vec<_> = SEEDS.map(|seed| run(&scenario, with_plain_callers(), seed)).collect();
    let (right, wrong) = suspicions(&outcomes);
    assert!(
        right > 300 && (wrong as f64) < 0.01 * (right + wrong) as f64,
        "{right} right, {wrong} wrong"
    );
    // Without it a host that stands still is suspected, which is right as long as it does; one lost
    // heartbeat is enough for a mistake.
    let hasty = with(|stack| stack.health.pause = Duration::ZERO);
    let outcomes: Vec<_> = (1_000..1_001).map(|seed| run(&scenario, hasty.clone(), seed)).collect();
    let (right, wrong) = suspicions(&outcomes);
    assert!(wrong as f64 > 0.1 * (right + wrong) as f64, "{right} right, {wrong} wrong");
}

fn check_detection_of_loss(count: usize) {
    let loss = "[[fault]]\nkind = \"loss\"\nat = \"40s\"\nfor = \"30s\"\nshare = 0.05\ntarget = { \
        zone = 1 }\n";
    // Failing calls show it as well, later.
    let on = with(|stack| stack.anomaly.enabled = false);
    let off = with(|stack| (stack.anomaly.enabled, stack.links.enabled) = (false, false));
    let seeds = (1_000..).take(count);
    let seen: Vec<_> =
        seeds.clone().flat_map(|seed| times(&[run(loss, on.clone(), seed)], &["loss"])).collect();
    assert_eq!(seen.len(), count);
    assert!(p99(&seen) < 1.0, "{seen:?}");
    let late: Vec<_> =
        seeds.take(2).flat_map(|seed| times(&[run(loss, off.clone(), seed)], &["loss"])).collect();
    assert!(late.iter().all(|time| time.is_none_or(|time| time > 1.0)), "{late:?}");
}

#[test]
fn a_loss_of_one_message_in_twenty_in_a_zone_is_detected_within_a_second_and_not_with_links_off() {
    check_detection_of_loss(2);
}

#[test]
#[ignore = "long"]
fn a_loss_in_a_zone_is_detected_within_a_second_on_six_seeds() {
    check_detection_of_loss(6);
}

#[test]
fn slow_links_and_clocks_that_jump_are_detected_within_a_second_and_not_with_links_off() {
    let faults = [
        "kind = \"latency\"\nfor = \"30s\"\ndelay = \"3ms\"\ntarget = { node = 4 }\n",
        "kind = \"slow_nic\"\nfor = \"30s\"\ndelay = { kind = \"exponential\", mean = \"3ms\" }\n\
         target = { node = 4 }\n",
        "kind = \"clock_step\"\nby = \"2s\"\ntarget = { node = 4 }\n",
        "kind = \"duplicate\"\nfor = \"30s\"\nshare = 0.1\ntarget = { node = 4 }\n",
    ];
    let on = with(|stack| stack.anomaly.enabled = false);
    // What is far off without a comparison with its past is reported by another check.
    let off = with(|stack| {
        (stack.anomaly.enabled, stack.links.enabled) = (false, false);
        stack.checks.clock_offset = Duration::from_secs(3_600);
    });
    for fault in faults {
        let fault = format!("[[fault]]\nat = \"40s\"\n{fault}");
        let incident = &run(&fault, on.clone(), 1_000).incidents[0];
        let took = incident
            .detection_time()
            .unwrap_or_else(|| panic!("{} is not detected", incident.kind));
        assert!(took < Duration::from_secs(1), "{}: {took}", incident.kind);
        let incident = &run(&fault, off.clone(), 1_000).incidents[0];
        assert!(
            incident.detection_time().is_none_or(|took| took > Duration::from_secs(1)),
            "{}",
            incident.kind
        );
    }
}

#[test]
fn a_clock_that_drifts_slowly_is_reported_when_it_is_far_off_and_not_with_checks_off() {
    // 3 ms in a second: less than what passes for the noise of the way. A tenth of a second is
    // reached after 33 s.
    let drift = "[[fault]]\nkind = \"clock_drift\"\nat = \"20s\"\nfor = \"50s\"\nppm = -3000\n\
        target = { node = 4 }\n";
    let clock =
        |record: &Record| matches!(record, Record::NodeDegraded { cause: Cause::Clock, .. });
    let other =
        |record: &Record| matches!(record, Record::NodeDegraded { node, .. } if node.0 != 4);
    let outcome = run(drift, with(|stack| stack.links.enabled = false), 1_000);
    let found = times_of(&outcome, clock);
    // By the node itself and by those of its zone, to which the way is short.
    assert!((4..=5).contains(&found.len()), "{found:?}");
    assert!(found.iter().all(|at| (53.0..56.0).contains(at)), "{found:?}");
    assert_eq!(
        times_of(&outcome, other),
        [] as [f64; 0],
        "no node trusts its own clock against all others"
    );
    assert_eq!(outcome.incidents[0].cause, Some(Cause::Clock));
    assert!(outcome.findings.recoveries.failures == 0, "no agent is restarted for a clock");
    let off = with(|stack| (stack.links.enabled, stack.checks.enabled) = (false, false));
    assert_eq!(times_of(&run(drift, off, 1_000), clock), [] as [f64; 0]);
    // Where members are heard now and then the node itself is the first to know.
    let outcome = run(drift, with(|stack| stack.health.mode = HealthMode::Swim), 1_000);
    assert!(
        times_of(&outcome, clock).first().is_some_and(|at| (53.0..58.0).contains(at)),
        "{:?}",
        times_of(&outcome, clock)
    );
    assert_eq!(outcome.incidents[0].detector, Some(NodeId(4)));
}

/// When the ingress node says that an agent is slow, and which.
fn slow_by_the_ingress(outcome: &Outcome) -> Vec<(f64, AgentId)> {
    let ingress = NodeId(12);
    let rows = outcome.recorder.trace.iter().filter_map(|row| match row.kind {
        TraceKind::Stack {
            node,
            record: Record::AgentDegraded { agent, cause: Cause::Latency },
            ..
        } if node == ingress => Some((row.at.as_secs_f64(), agent)),
        _ => None,
    });
    rows.collect()
}

#[test]
fn a_replica_that_is_slow_within_every_limit_is_reported_by_its_callers_and_not_without_peers_to_compare_it_with()
 {
    // Eight milliseconds instead of two; a second is the limit, and its own node sees nothing of
    // the way.
    let slow = "[[fault]]\nkind = \"slow_nic\"\nat = \"40s\"\nfor = \"30s\"\ndelay = \"3ms\"\n\
        target = { node = 4 }\n";
    let quiet =
        |stack: &mut Configuration| (stack.anomaly.enabled, stack.links.enabled) = (false, false);
    let outcome = run(slow, with(quiet), 1_000);
    let found = slow_by_the_ingress(&outcome);
    let there = outcome.recorder.trace.iter().filter_map(|row| match row.kind {
        TraceKind::AgentReady { agent, node: NodeId(4) } => Some(agent),
        _ => None,
    });
    let there: Vec<_> = there.collect();
    assert!(found.first().is_some_and(|(at, _)| (41.0..55.0).contains(at)), "{found:?}");
    assert!(found.iter().all(|(_, agent)| there.contains(agent)), "{found:?} of {there:?}");
    assert!(
        outcome.incidents[0].detection_time().is_some_and(|took| took < Duration::from_secs(15))
    );
    let alone = with(|stack| {
        quiet(stack);
        stack.checks.peer_ratio = 100.0;
    });
    let outcome = run(slow, alone, 1_000);
    assert_eq!((slow_by_the_ingress(&outcome), outcome.incidents[0].detected), (Vec::new(), None));
    for seed in SEEDS {
        assert_eq!(
            slow_by_the_ingress(&run("", with_plain_callers(), seed)),
            [],
            "a healthy replica is not named"
        );
    }
}

#[test]
fn the_distance_between_continents_is_not_reported_as_slowness_or_as_a_wrong_clock() {
    let far =
        "[network.wan]\nlatency = { kind = \"lognormal\", median = \"80ms\", sigma = 0.05 }\n";
    let scenario = SCENARIO
        .replace("zones = 3", "regions = [\"america\", \"asia\", \"europe\"]")
        .replace("\"300ms\"\nretries", "\"1s\"\nretries");
    for seed in SEEDS {
        let outcome =
            crate::trial::scenarios::run(&format!("{scenario}{far}"), with_plain_callers(), seed);
        assert!(
            outcome.objective("latency_p99").is_some_and(|p99| p99 > 0.15),
            "most calls go far"
        );
        assert_eq!(slow_by_the_ingress(&outcome), [], "a distant node is not slow");
        let clock =
            |record: &Record| matches!(record, Record::NodeDegraded { cause: Cause::Clock, .. });
        assert_eq!(times_of(&outcome, clock), [] as [f64; 0]);
    }
}

#[test]
fn links_clocks_and_disks_of_a_healthy_cluster_raise_no_alarm() {
    for seed in SEEDS {
        let outcome = run("", with_plain_callers(), seed);
        assert_eq!(
            times_of(&outcome, |record| matches!(record, Record::NodeDegraded { .. })),
            [] as [f64; 0]
        );
    }
}

#[test]
fn a_disk_that_is_slower_than_before_is_reported_and_not_with_anomaly_detection_off() {
    // Three times is below the ratio that the check of disks calls slow.
    let slow = "[[fault]]\nkind = \"slow_disk\"\nat = \"60s\"\nfor = \"30s\"\nfactor = 3.0\n\
        target = { node = 4 }\n";
    let slow_disk = |record: &Record| matches!(record, Record::NodeDegraded { node, cause: Cause::SlowDisk } if node.0 == 4);
    let found = times_of(&run(slow, with_plain_callers(), 1_000), slow_disk);
    assert!(found.first().is_some_and(|at| (60.0..70.0).contains(at)), "{found:?}");
    let off = with(|stack| stack.anomaly.enabled = false);
    assert_eq!(times_of(&run(slow, off, 1_000), slow_disk), [] as [f64; 0]);
}

#[test]
fn a_leak_that_takes_ten_minutes_is_reported_early_and_not_with_far_prediction_off() {
    let leak = "[[fault]]\nkind = \"memory_leak\"\nat = \"40s\"\nfor = \"50s\"\nrate = \"12 \
        MiB/s\"\ntarget = { service = \"api\", replica = 3 }\n";
    let found = run(leak, with_plain_callers(), 1_000);
    assert!(
        found.incidents[0].detection_time().is_some_and(|took| took < Duration::from_secs(1)),
        "{:?}",
        found.incidents[0]
    );
    let off = with(|stack| stack.prediction.far = false);
    assert_eq!(run(leak, off, 1_000).incidents[0].detected, None);
}

#[test]
fn the_leader_reports_that_a_zone_has_failed_and_no_node_does_with_aggregation_off() {
    let outage =
        "[[fault]]\nkind = \"crash\"\nat = \"40s\"\nfor = \"20s\"\ntarget = { zone = 1 }\n";
    let failed = |record: &Record| {
        matches!(record, Record::Whole { of: Whole::Zone(1), level: Level::Failed })
    };
    let succeeded = |record: &Record| {
        matches!(record, Record::Whole { of: Whole::Zone(1), level: Level::Healthy })
    };
    let outcome = run(outage, with_plain_callers(), 1_000);
    let found = times_of(&outcome, failed);
    assert!(found.len() == 1 && (40.5..42.5).contains(&found[0]), "{found:?}");
    assert!(times_of(&outcome, succeeded).iter().any(|at| *at > 60.0));
    let off = with(|stack| stack.aggregation.enabled = false);
    assert_eq!(
        times_of(&run(outage, off, 1_000), |record| matches!(record, Record::Whole { .. })),
        [] as [f64; 0]
    );
}

#[test]
fn a_contract_of_four_tenths_of_a_second_is_kept_and_is_not_asked_for_with_the_contract_off() {
    let crash = "[[fault]]\nkind = \"crash\"\nat = \"40s\"\nfor = \"20s\"\ntarget = { node = 4 }\n";
    let took = |configuration| {
        let outcome = run(crash, configuration, 1_000);
        outcome.findings.detectors.detection_max.expect("the crash was detected")
    };
    let contract = with(|stack| {
        stack.contract.enabled = true;
        stack.contract.detection_max = Duration::from_millis(400);
    });
    assert_eq!(contract.conflicts(), []);
    assert!(took(contract.clone()) <= 0.41, "{}", took(contract));
    assert!(took(with_plain_callers()) > 0.5, "{}", took(with_plain_callers()));
}

/// A ring of 16 hosts with two monitors each, and a fault at 5 s.
fn with_two_monitors(fault: &str) -> Outcome {
    let scenario = format!(
        "version = 1\nrun.duration = '20s'\ncluster = {{ nodes = 16, host.boot = '1s' }}\nservice \
         = [{{ name = 'job', replicas = 16 }}]\nfault = [{{ at = '5s', {fault} }}]"
    );
    crate::trial::scenarios::run(&scenario, with(|stack| stack.health.monitors = 2), 1)
}

/// The hosts that some host suspects at the end, and the number of wrong suspicions.
fn suspected_with_two_monitors(fault: &str) -> (Vec<u32>, usize) {
    let outcome = with_two_monitors(fault);
    let mut suspected = std::collections::BTreeSet::new();
    for row in &outcome.recorder.trace {
        match row.kind {
            TraceKind::Stack { node, record: Record::Suspected(peer), .. } => {
                suspected.insert((peer.0, node))
            }
            TraceKind::Stack { node, record: Record::Trusted(peer), .. } => {
                suspected.remove(&(peer.0, node))
            }
            _ => false,
        };
    }
    let mut hosts: Vec<_> = suspected.into_iter().map(|(peer, _)| peer).collect();
    hosts.dedup();
    (hosts, outcome.findings.detectors.mistakes)
}

#[test]
fn hosts_that_fail_with_all_their_monitors_are_suspected_until_they_are_back() {
    let crash = "kind = 'crash', target = { nodes = [3, 4, 5, 6, 7, 8, 9] }";
    let lasting = suspected_with_two_monitors(&format!("{crash}, for = '1min'"));
    assert_eq!(lasting, ((3..=9).collect(), 0));
    assert_eq!(suspected_with_two_monitors(&format!("{crash}, for = '5s'")), (vec![], 0));
}

#[test]
fn a_host_that_is_cut_off_suspects_only_those_that_send_it_heartbeats() {
    let cut = "kind = 'partition', shape = 'isolate', node = 8, for = '1min'";
    assert_eq!(suspected_with_two_monitors(cut).0, [6, 7, 8]);
}

#[test]
fn a_host_whose_own_monitors_have_failed_still_monitors_others() {
    let crash = "kind = 'crash', target = { nodes = [3, 4, 5, 6, 7, 9, 10, 13, 14] }, for = '1min'";
    let outcome = with_two_monitors(crash);
    let by_host_8 = outcome.recorder.trace.iter().filter(|row| {
        matches!(row.kind, TraceKind::Stack { node: NodeId(8), record: Record::Suspected(_), .. })
    });
    assert_eq!(by_host_8.count(), 5);
}
