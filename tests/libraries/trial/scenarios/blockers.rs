//! Which faults count as blocked depends on the other faults, and not on the stack.

use hms_machine::Duration;
use hms_trial::Blockers;

use crate::trial::scenarios::committed::committed;
use crate::trial::scenarios::run;

/// Whether a crash of two of five hosts at 10 s is blocked by another fault that lasts 4 s.
fn is_blocked_by(fault: &str, at: u32) -> bool {
    let text = format!(
        "version = 1
        run = {{ duration = '30s', warmup = '2s' }}
        cluster.nodes = 5
        service = [{{ name = 'api', replicas = 5 }}]
        load = [{{ service = 'api', arrivals = 5 }}]
        fault = [
            {{ name = 'first', kind = 'crash', at = '10s', target.nodes = [3, 4] }},
            {{ at = '{at}s', for = '4s', {fault} }},
        ]"
    );
    let cluster = hms_scenario::parse(&text, &|_| Err(String::new()))
        .expect("a valid scenario")
        .scenario
        .cluster;
    let [off, full] = ["off", "full"].map(|stack| run(&text, committed(stack), 1));
    let blockers = Blockers::new(&cluster, &full);
    assert_eq!(blockers, Blockers::new(&cluster, &off), "{fault}");
    let crash = full.incidents.iter().find(|incident| incident.name == "first").expect("the crash");
    let left = blockers.time_left(crash, Duration::from_secs(30));
    assert!(
        left.is_none_or(|left| left == Duration::from_secs(u64::from(at) + 4 - 10)),
        "{left:?}"
    );
    left.is_some()
}

#[test]
fn a_lost_majority_or_an_outage_blocks_the_faults_in_whose_first_seconds_it_is_present() {
    for fault in [
        "kind = 'pause', target.node = 0",
        "kind = 'partition', sides = [[0], [1, 2]]",
        "kind = 'loss', share = 0.3, target.node = 0",
        "kind = 'clog', target.node = 0",
        "kind = 'outage', target.service = 'api'",
    ] {
        assert_eq!(
            [5, 8, 14, 16].map(|at| is_blocked_by(fault, at)),
            [false, true, true, false],
            "{fault}"
        );
    }
}

#[test]
fn faults_that_leave_a_majority_block_nothing() {
    for fault in [
        "kind = 'pause', target.node = 3",
        "kind = 'loss', share = 0.3, target.node = 4",
        "kind = 'loss', share = 0.001, target.node = 0",
        "kind = 'slow_cpu', speed = 0.1, target.node = 0",
        "kind = 'hang', target.service = 'api'",
    ] {
        assert!(!is_blocked_by(fault, 9), "{fault}");
    }
}
