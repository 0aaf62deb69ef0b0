//! Restarts for a leak, while the guard holds them because another replica is down.

use hms_machine::{Cause, Record};
use hms_stack::Configuration;
use hms_trial::{Outcome, TraceKind};

use crate::trial::scenarios::run;

/// Replica 0 leaks 100 of its 1,024 handles per second from 10 s on. Replica 1 is down from 4 s on.
fn run_leak(replicas: u32, leak_for: &str, down_for: &str) -> Outcome {
    let scenario = format!(
        "version = 1
        run = {{ duration = '60s', warmup = '5s' }}
        cluster = {{ nodes = 3 }}
        service = [{{ name = 'api', replicas = {replicas}, work = '2ms', startup = '1s' }}]
        load = [{{ service = 'api', arrivals = 200, timeout = '1s', retries = 0 }}]
        [[fault]]
        kind = 'handle_leak'
        rate = '100/s'
        at = '10s'
        for = '{leak_for}'
        target = {{ service = 'api', replica = 0 }}
        [[fault]]
        kind = 'replica_down'
        at = '4s'
        for = '{down_for}'
        target = {{ service = 'api', replica = 1 }}"
    );
    run(&scenario, Configuration::default(), 1)
}

/// When restarts for the leak began, in whole seconds.
fn restarts(outcome: &Outcome) -> Vec<u64> {
    Vec::from_iter(outcome.recorder.trace.iter().filter_map(|row| match row.kind {
        TraceKind::Stack {
            record: Record::RecoveryStarted { cause: Cause::Handles, .. }, ..
        } => Some(row.at.as_nanos() / 1_000_000_000),
        _ => None,
    }))
}

#[test]
fn a_replica_is_restarted_just_before_its_handles_run_out() {
    let outcome = run_leak(3, "12s", "26s");
    assert_eq!(restarts(&outcome), [19]);
    assert_eq!(outcome.objective("client_loss"), Some(0.0));
}

#[test]
fn a_replica_whose_leak_has_stopped_is_left_running() {
    assert!(restarts(&run_leak(3, "8.6s", "14.3s")).is_empty());
}

#[test]
fn the_last_healthy_replica_is_restarted_one_start_up_time_after_its_handles_ran_out() {
    assert_eq!(restarts(&run_leak(2, "12s", "26s")), [21]);
    assert!(restarts(&run_leak(2, "10s", "1min")).is_empty());
}

#[test]
fn replicas_that_nearly_fill_their_hosts_take_turns_and_are_not_restarted_in_a_loop() {
    let scenario = "version = 1
        run = { duration = '70s', warmup = '10s' }
        cluster = { nodes = 3, host.memory = '4 GiB' }
        service = [{ name = 'api', replicas = 3, startup = '2s', memory.base = '3700 MiB' }]
        load = [{ service = 'api', arrivals = 40, timeout = '1s', retries = 0 }]
        fault = [{ kind = 'memory_leak', at = '10s', rate = '10 MiB/s', target.service = 'api' }]";
    let outcome = run(scenario, Configuration::default(), 1);
    let rows = outcome.recorder.trace.iter();
    let stops = rows.filter(|row| matches!(row.kind, TraceKind::AgentDown { .. })).count();
    assert!((3..=6).contains(&stops), "{stops}");
    assert_eq!(outcome.objective("client_loss"), Some(0.0));
}
