//! Moves from and to hosts with a degraded disk or CPU.

use hms_machine::Record;
use hms_trial::{Outcome, TraceKind, parse_stack};

use crate::trial::scenarios::run;

/// Each replica can serve two thirds of the load.
const BUSY_PAIR: &str = "replicas = 2, workers = 2, work = '30ms', journal.writes = 0.3";
const SINGLE: &str = "replicas = 1, work = '4ms', journal.writes = 0.3";
const NO_HAND_OVER: &str = "placement.hand_over = false";

/// A run on three hosts of a service with these keys, which takes 10 s to start.
fn simulate(service: &str, faults: &str, stack: &str) -> Outcome {
    let scenario = format!(
        "version = 1
        run = {{ duration = '80s', warmup = '15s' }}
        cluster = {{ nodes = 3, host.boot = '1s' }}
        service = [{{ name = 'db', startup = '10s', {service} }}]
        load = [{{ service = 'db', arrivals = 100, timeout = '300ms', retries = 0 }}]
        fault = [{faults}]"
    );
    run(&scenario, parse_stack(&format!("version = 1\n{stack}")).expect("valid settings"), 1)
}

fn error_rate(outcome: &Outcome) -> f64 {
    outcome.objective("client_loss").expect("there are requests")
}

fn moves(outcome: &Outcome) -> usize {
    let kinds = outcome.recorder.trace.iter().map(|row| row.kind);
    kinds
        .filter(|kind| matches!(kind, TraceKind::Stack { record: Record::Moved { .. }, .. }))
        .count()
}

/// Asserts that the hand-over leaves less than this share of the errors, and loses no state.
fn assert_hand_over_helps(service: &str, fault: &str, share: f64) {
    for stack in ["", "coordination.enabled = true"] {
        let with = simulate(service, fault, stack);
        let without = simulate(service, fault, &format!("{stack}\n{NO_HAND_OVER}"));
        let rates = [&with, &without].map(error_rate);
        assert!(moves(&with) > 0 && rates[0] < share * rates[1], "{stack}: {rates:?}");
        let states = Vec::from_iter(with.recorder.trace.iter().filter_map(|row| match row.kind {
            TraceKind::StateRebuilt { acknowledged, kept, .. } if acknowledged > 0 => {
                Some(acknowledged - kept)
            }
            _ => None,
        }));
        assert_eq!(states.iter().max(), Some(&0), "entries lost by each start");
    }
}

#[test]
fn a_short_disk_fault_does_not_cost_a_start() {
    let fault = "{ kind = 'disk_full', at = '20s', for = '6s', target.node = 0 }";
    // The later restart shows whether state was lost.
    let faults = format!("{fault}, {{ kind = 'agent_crash', at = '65s', target.service = 'db' }}");
    for stack in ["", "coordination.enabled = true"] {
        let rates = ["", NO_HAND_OVER]
            .map(|setting| error_rate(&simulate(BUSY_PAIR, fault, &format!("{stack}\n{setting}"))));
        assert!(rates[0] < 0.3 * rates[1], "{stack}: {rates:?}");
        let state = simulate(BUSY_PAIR, &faults, stack).findings.state;
        assert_eq!((state.rebuilt, state.lost), (2, 0), "{stack}");
    }
}

#[test]
fn a_move_is_cancelled_if_the_disk_recovers_first() {
    let fault = "{ kind = 'disk_full', at = '20s', for = '6s', target.node = 0 }";
    let long_replay = format!("{SINGLE}, journal.replay = '30ms'");
    for stack in ["", "coordination.enabled = true"] {
        let rates = ["", "placement.cancel = false"].map(|setting| {
            error_rate(&simulate(&long_replay, fault, &format!("{stack}\n{setting}")))
        });
        assert!(rates[0] < 0.7 * rates[1], "{stack}: {rates:?}");
    }
}

#[test]
fn the_only_replica_leaves_a_stalled_disk() {
    let fault = "{ kind = 'disk_stall', at = '20s', for = '60s', target.node = 0 }";
    assert_hand_over_helps(SINGLE, fault, 0.3);
}

#[test]
fn a_stateful_replica_serves_while_it_returns_to_its_host() {
    let fault = "{ kind = 'crash', at = '20s', for = '20s', target.node = 1 }";
    assert_hand_over_helps(BUSY_PAIR, fault, 0.75);
}

#[test]
fn the_only_replica_stays_if_its_disk_is_merely_slow_or_its_state_replicas_fail_too() {
    let slow = "{ kind = 'slow_disk', factor = 10, at = '20s', for = '60s', target.node = 0 }";
    let two_stalled = "{ kind = 'disk_stall', at = '18s', for = '62s', target.node = 1 },
        { kind = 'disk_stall', at = '20s', for = '60s', target.node = 0 }";
    for faults in [slow, two_stalled] {
        assert_eq!(moves(&simulate(SINGLE, faults, "")), 0, "{faults}");
    }
}

#[test]
fn replicas_leave_a_stalled_disk_for_hosts_that_have_two_already() {
    let fault = "{ kind = 'disk_stall', at = '20s', for = '60s', target.node = 0 }";
    let six = SINGLE.replace("replicas = 1", "replicas = 6");
    assert_eq!(moves(&simulate(&six, fault, "")), 2);
}

#[test]
fn a_stateless_replica_moves_to_a_slow_host_if_no_other_is_left() {
    let faults =
        "{ kind = 'slow_cpu', speed = 0.3, at = '15s', for = '65s', target.nodes = [1, 2] },
        { kind = 'crash', at = '25s', for = '55s', target.node = 0 }";
    let outcome = simulate("replicas = 1, work = '2ms'", faults, "");
    assert_eq!(moves(&outcome), 1);
    assert!(error_rate(&outcome) < 0.25, "{}", error_rate(&outcome));
}

#[test]
fn a_replica_returns_to_a_failing_disk_only_when_its_errors_have_stopped() {
    let idle_pair = BUSY_PAIR.replace("30ms", "2ms");
    let fault = "{ kind = 'disk_errors', share = 0.3, at = '15s', for = '65s', target.node = 1 }";
    assert_eq!(moves(&simulate(&idle_pair, fault, "")), 1);
    assert_eq!(moves(&simulate(&idle_pair, &fault.replace("65s", "35s"), "")), 2);
}
