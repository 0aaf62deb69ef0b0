//! Callers avoid replicas behind links that have just failed, and no others.

use hms_machine::{Cause, Record};
use hms_stack::Configuration;
use hms_trial::{Outcome, TraceKind, parse_stack};

use crate::trial::scenarios::committed::committed;
use crate::trial::scenarios::{run, scenario_file};

const FLAPPING: &str = "flapping = { on = '500ms', off = '1500ms' }";

/// The runs with the default stack and without probations.
fn both(scenario: &str) -> [Outcome; 2] {
    let without = parse_stack("links.probation = '0s'").expect("valid settings");
    [Configuration::default(), without].map(|stack| run(scenario, stack, 1))
}

fn failed(outcome: &Outcome) -> u64 {
    outcome.recorder.loads[0].requests.failed
}

/// Three hosts with a replica each of a service that clients call.
fn one_service(keys: &str, fault: &str) -> String {
    format!(
        "version = 1
        run = {{ duration = '40s', warmup = '5s' }}
        cluster = {{ nodes = 3, host = {{ cores = 1, boot = '1s' }} }}
        service = [{{ name = 'api', replicas = 3, {keys} }}]
        load = [{{ service = 'api', arrivals = '100/s', timeout = '300ms', retries = 0 }}]
        fault = [{{ at = '10s', {fault} }}]"
    )
}

#[test]
fn a_replica_whose_callees_come_and_go_fails_requests_only_the_first_time() {
    let scenario = scenario_file("studies/mechanisms/flapping-link");
    let [with, without] = both(&scenario).map(|outcome| failed(&outcome));
    assert!(with * 5 < without, "{with} against {without}");
}

#[test]
fn so_does_one_whose_state_replicas_come_and_go() {
    let fault = format!("kind = 'partition', for = '25s', sides = [[2]], {FLAPPING}");
    let scenario = one_service("work = '1ms', journal = { writes = 1, sync = 'always' }", &fault);
    let [with, without] = both(&scenario).map(|outcome| failed(&outcome));
    assert!(with * 5 < without, "{with} against {without}");
}

#[test]
fn a_replica_that_needs_no_other_host_keeps_its_share_of_the_load() {
    let fault = format!("kind = 'partition', for = '25s', sides = [[2]], {FLAPPING}");
    let [with, without] = both(&one_service("work = '22ms'", &fault));
    assert_eq!(with.hash, without.hash);
}

#[test]
fn a_pause_or_a_reboot_leads_to_no_probation() {
    let has_probation = |fault: &str| {
        let hash = |settings| {
            run(&one_service("work = '1ms'", fault), parse_stack(settings).unwrap(), 1).hash
        };
        hash("") != hash("links.probation = '1s'")
    };
    for kind in ["pause", "crash"] {
        let fault = format!("kind = '{kind}', for = '1s', target = {{ node = 2 }}");
        assert!(!has_probation(&fault), "{kind}");
    }
    let loss = "kind = 'loss', share = 1, for = '1s', target = { node = 2 }";
    assert!(has_probation(loss));
}

/// Four replicas at `load` requests a second, three of which a partition separates from the store.
fn behind_partition(load: u32, chance: f64, lasts: &str) -> String {
    format!(
        "version = 1
        run = {{ duration = '40s', warmup = '5s' }}
        cluster = {{ nodes = 5, host = {{ cores = 1 }} }}
        load = [{{ service = 'api', arrivals = {load}, timeout = '300ms', retries = 0 }}]
        fault = [{{ kind = 'partition', at = '15s', for = '{lasts}', sides = [[0, 4], [1, 2, 3]] }}]
        [[service]]
        name = 'api'
        replicas = 4
        nodes = [0, 1, 2, 3]
        work = '10ms'
        call = [{{ service = 'store', timeout = '200ms', retries = 0, chance = {chance:?} }}]
        [[service]]
        name = 'store'
        replicas = 1
        nodes = [4]
        work = '100us'"
    )
}

#[test]
fn avoided_replicas_get_the_load_that_the_others_cannot_carry() {
    let [with, without] = both(&behind_partition(250, 1.0, "500ms"));
    assert_ne!(with.hash, without.hash);
    assert!(failed(&with) <= failed(&without) + 5, "{} and {}", failed(&with), failed(&without));
}

#[test]
fn a_replica_is_cut_off_only_from_what_most_of_its_requests_need() {
    let [with, without] = both(&behind_partition(50, 1.0, "1min"));
    assert!(failed(&with) < failed(&without), "{} and {}", failed(&with), failed(&without));
    let [with, without] = both(&behind_partition(50, 0.01, "1min"));
    assert_eq!(with.hash, without.hash);
}

#[test]
fn presets_of_other_systems_take_no_notice_of_failed_links() {
    let scenario = scenario_file("studies/mechanisms/flapping-link");
    for name in ["envoy", "resilience4j", "polly", "istio", "haproxy", "nginx"] {
        let mut without = committed(name);
        without.links.enabled = false;
        let [preset, without] = [committed(name), without].map(|stack| run(&scenario, stack, 1));
        assert_eq!(failed(&preset), failed(&without), "{name}");
    }
}

#[test]
fn a_lossy_host_is_avoided_although_it_rarely_loses_three_heartbeats_in_a_row() {
    let fault = "kind = 'loss', share = 0.1, for = '30s', target = { node = 2 }";
    let scenario = one_service("work = '1ms'", fault).replace("'100/s'", "'400/s'");
    let p99 = |outcome: Outcome| outcome.objective("latency_all_p99").unwrap();
    let [with, without] = both(&scenario).map(p99);
    assert!(with * 10.0 < without, "{with} against {without}");
}

#[test]
fn a_host_learns_that_its_own_messages_are_lost() {
    let scenario = "version = 1
        run = { duration = '40s', warmup = '5s' }
        cluster.nodes = 3
        service = [
            { name = 'api', nodes = [0], workers = 50, call = [{ service = 'store', retries = 0 }] },
            { name = 'store', replicas = 2, nodes = [1, 2] },
        ]
        load = [{ service = 'api', arrivals = 50, retries = 0 }]
        fault = [{ kind = 'loss', at = '5s', share = 0.2, target = { from = [0], to = [2], both = false } }]";
    let p99 = |outcome: Outcome| outcome.objective("latency_all_p99").unwrap();
    let [with, without] = both(scenario).map(p99);
    assert!(with * 5.0 < without, "{with} against {without}");
}

#[test]
fn a_replica_with_spare_capacity_takes_all_the_load_of_those_that_are_cut_off() {
    let scenario = behind_partition(300, 1.0, "1min")
        .replace("work = '10ms'", "work = '100us'\nwait = '10ms'\nworkers = 100");
    let outcome = run(&scenario, parse_stack("placement.enabled = false").unwrap(), 1);
    let late = outcome.recorder.series.iter().filter(|row| row.at.as_nanos() > 18_000_000_000);
    assert_eq!(late.map(|row| row.requests.failed).sum::<u64>(), 0);
}

#[test]
fn a_lossy_host_is_not_avoided_for_a_replica_that_fails() {
    let faults = "kind = 'loss', share = 0.1, target.node = 0 },
        { at = '10s', kind = 'gray', errors = 0.3, target = { service = 'api', replica = 1 }";
    let scenario = one_service("work = '1ms'", faults).replace("replicas = 3", "replicas = 2");
    let [with, without] = both(&scenario).map(|outcome| failed(&outcome));
    assert!(with * 2 < without * 3, "{with} against {without}");
}

#[test]
fn an_unresponsive_host_is_reported_and_avoided_before_it_is_suspected() {
    let scenario = one_service("work = '1ms'", "kind = 'pause', for = '450ms', target.node = 2")
        .replace("'300ms'", "'150ms'");
    let [with, without] = ["", "links.probation = '0s'"].map(|settings| {
        let stack =
            format!("balancing.choice = 'round_robin'\noutlier.enabled = false\n{settings}");
        run(&scenario, parse_stack(&stack).unwrap(), 1)
    });
    assert!(failed(&with) * 4 < failed(&without) * 3, "{} and {}", failed(&with), failed(&without));
    let incident = &with.incidents[0];
    assert_eq!(incident.cause, Some(Cause::NodeDown));
    assert!((incident.detected.unwrap() - incident.start).as_secs_f64() < 0.25);
}

#[test]
fn a_slow_network_is_not_taken_for_an_overload_that_needs_the_cut_off_replicas() {
    let scenario = behind_partition(50, 1.0, "1min")
        .replace("work = '10ms'", "work = '100us'\nworkers = 100")
        .replace("cores = 1", "cores = 4")
        .replace(
            "fault = [",
            "fault = [{ kind = 'slow_nic', at = '20s', delay = '5ms', target.node = 4 }, ",
        );
    let outcome = run(&scenario, parse_stack("placement.enabled = false").unwrap(), 1);
    let late = outcome.recorder.series.iter().filter(|row| row.at.as_nanos() > 18_000_000_000);
    assert_eq!(late.map(|row| row.requests.failed).sum::<u64>(), 0);
}

#[test]
fn timeouts_beside_single_lost_heartbeats_raise_no_alarm() {
    let scenario = "version = 1
        run = { duration = '2min', warmup = '5s' }
        cluster.nodes = 3
        network.loss = 0.005
        load = [{ service = 'api', arrivals = 300, timeout = '60ms', retries = 0 }]
        [[service]]
        name = 'api'
        replicas = 3
        workers = 100
        wait = { kind = 'lognormal', median = '12ms', sigma = 1 }";
    let outcome = run(scenario, Configuration::default(), 1);
    assert!(failed(&outcome) > 500);
    assert!(!outcome.recorder.trace.iter().any(|row| matches!(
        row.kind,
        TraceKind::Stack { record: Record::NodeDegraded { cause: Cause::NodeDown, .. }, .. }
    )));
}

/// In this run, the leader reaches both halves of a partition, which report each other as down.
#[test]
fn the_end_of_a_bridged_partition_moves_no_replica() {
    let outcome = run(
        &scenario_file("lan-3-zones-swarm"),
        crate::trial::scenarios::full_with_three_voters(),
        30_041,
    );
    let partition = outcome.incidents.iter().find(|incident| incident.victims.contains("bridged"));
    let end = partition.and_then(|incident| incident.end).expect("the seed draws one");
    let next_second = end..end + hms_machine::Duration::from_secs(1);
    let rows = outcome.recorder.trace.iter().filter(|row| next_second.contains(&row.at));
    let moves = rows
        .filter(|row| matches!(row.kind, TraceKind::Stack { record: Record::Moved { .. }, .. }));
    assert_eq!(moves.count(), 0);
}

#[test]
fn links_to_half_of_the_hosts_are_avoided_if_they_fail_often_but_briefly() {
    let scenario = "version = 1
        run = { duration = '40s', warmup = '5s' }
        cluster.nodes = 4
        service = [
            { name = 'api', replicas = 2, nodes = [0, 1], workers = 50, call = [{ service = 'store', timeout = '100ms', retries = 0 }] },
            { name = 'store', replicas = 4, nodes = [0, 1, 2, 3] },
        ]
        load = [{ service = 'api', arrivals = 100, retries = 0 }]
        fault = [{ kind = 'partition', at = '10s', for = '25s', sides = [[0, 1], [2, 3]], flapping = { on = '180ms', off = '270ms' } }]";
    let [with, without] = both(scenario).map(|outcome| failed(&outcome));
    assert!(with * 4 < without, "{with} against {without}");
}

#[test]
fn a_replica_stays_avoided_when_its_callee_on_the_same_host_regains_its_quorum() {
    let scenario = "version = 1
        run = { duration = '40s', warmup = '5s' }
        cluster.nodes = 3
        service = [
            { name = 'api', replicas = 3, workers = 50, call = [{ service = 'store', timeout = '100ms', retries = 0 }] },
            { name = 'store', replicas = 3, nodes = [0, 1, 2], journal.writes = 1 },
        ]
        load = [{ service = 'api', arrivals = 200, retries = 0 }]
        fault = [{ kind = 'partition', at = '10s', for = '25s', sides = [[2]], flapping = { on = '1s', off = '150ms' } }]";
    let outcome = run(scenario, Configuration::default(), 1);
    let late = outcome.recorder.series.iter().filter(|row| row.at.as_nanos() > 14_000_000_000);
    assert_eq!(late.map(|row| row.requests.failed).sum::<u64>(), 0);
}

/// About 4 % of the requests fail, half of them by the delays. If each timeout were taken for an
/// overload, twice as many would.
#[test]
fn a_timeout_at_an_idle_replica_is_no_reason_to_use_flapping_links() {
    let scenario = "version = 1
        run = { duration = '40s', warmup = '5s' }
        cluster = { nodes = 6, host.cores = 16 }
        service = [
            { name = 'api', nodes = [0], workers = 50, call = [{ service = 'store', timeout = '100ms', retries = 0 }] },
            { name = 'store', replicas = 5, nodes = [1, 2, 3, 4, 5], workers = 50 },
        ]
        load = [{ service = 'api', arrivals = 50, retries = 0 }]
        fault = [
            { kind = 'partition', at = '10s', for = '25s', sides = [[0, 1, 2], [3, 4, 5]], flapping = { on = '400ms', off = '150ms' } },
            { kind = 'delay', at = '10s', delay = '200ms', share = 0.02, target.service = 'store' },
        ]";
    let error_rate = run(scenario, Configuration::default(), 1).objective("client_loss").unwrap();
    assert!(error_rate < 0.06, "{error_rate}");
}
