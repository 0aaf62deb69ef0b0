//! Load alone raises few alarms, and alarms end.

use std::collections::BTreeSet;

use hms_machine::Record;
use hms_stack::Configuration;
use hms_trial::{Outcome, TraceKind};

use crate::trial::scenarios::run;

/// Three hosts whose cores are busy for half of the time, from second 5 on.
fn busy_hosts(fault: &str, seed: u64) -> Outcome {
    let scenario = format!(
        "version = 1
        run = {{ duration = '80s', warmup = '4s' }}
        cluster = {{ nodes = 3, host.cores = 2 }}
        service = [{{ name = 'api', replicas = 3, workers = 16, work = '40ms' }}]
        load = [{{ service = 'api', arrivals = {{ kind = 'steps', steps = [{{ at = '5s', rate = 75 }}] }} }}]
        fault = [{fault}]"
    );
    run(&scenario, Configuration::default(), seed)
}

#[test]
fn busy_hosts_seldom_report_a_healthy_network() {
    // If the wait for a core counts as network delay, each run has more than five.
    let alarms = [1, 2, 3, 4].map(|seed| busy_hosts("", seed).findings.alarms.raised());
    assert!(alarms.iter().all(|count| *count <= 1), "{alarms:?}");
}

#[test]
fn a_slow_network_of_a_busy_host_is_still_detected() {
    let latency = "{ kind = 'latency', at = '20s', for = '10s', target.node = 1, delay = '5ms' }";
    for seed in 1..=4 {
        let time = busy_hosts(latency, seed).incidents[0].detection_time();
        assert!(time.is_some_and(|time| time.as_secs_f64() < 1.0), "seed {seed}: {time:?}");
    }
}

#[test]
fn busy_hosts_detect_a_slow_link_that_no_ingress_uses() {
    let latency = "{ kind = 'latency', at = '20s', for = '10s', \
        target = { from = [1], to = [0, 2] }, delay = '30ms' }";
    for seed in 1..=4 {
        let incident = &busy_hosts(latency, seed).incidents[0];
        assert!(incident.detector.is_some_and(|node| node.index() < 3), "{incident:?}");
    }
}

fn assert_host_alarms_begin_and_end(outcome: &Outcome) {
    let (mut open, mut has_begun) = (BTreeSet::new(), false);
    for row in &outcome.recorder.trace {
        let TraceKind::Stack { node: by, record, .. } = row.kind else { continue };
        match record {
            Record::NodeDegraded { node, .. } => has_begun |= open.insert((by, node)),
            Record::NodeHealthy(node) => _ = open.remove(&(by, node)),
            _ => {}
        }
    }
    assert!(has_begun && open.is_empty(), "{open:?}");
}

#[test]
fn the_alarm_of_a_clock_step_ends_although_the_hosts_have_become_busy() {
    let step = "{ kind = 'clock_step', at = '3s', by = '3ms', target.node = 1 }";
    assert_host_alarms_begin_and_end(&busy_hosts(step, 1));
}

#[test]
fn the_alarm_of_a_full_disk_ends_although_its_replica_has_left() {
    let scenario = "version = 1
        run.duration = '70s'
        cluster.nodes = 5
        service = [{ name = 'db', replicas = 2, nodes = [0, 4], startup = '10s', journal.writes = 0.5 }]
        load = [{ service = 'db', arrivals = 15, timeout = '300ms', retries = 0 }]
        fault = [
            { kind = 'hang', at = '30s', target = { service = 'db', replica = 0 } },
            { kind = 'disk_full', at = '34s', for = '15s', target.node = 1 },
        ]";
    assert_host_alarms_begin_and_end(&run(scenario, Configuration::default(), 1));
}
