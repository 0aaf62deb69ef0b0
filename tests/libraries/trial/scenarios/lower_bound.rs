//! The lower bound on the time to mitigate.

use hms_stack::Configuration;
use hms_trial::{Incident, parse_stack};

use crate::trial::scenarios::committed::committed;
use crate::trial::scenarios::run;

/// A replica's crash at 11 s, during a fault from 10 s to 30 s. Clients wait for 1 s.
fn crash_during(fault: &str, retries: &str, stack: Configuration) -> Incident {
    let scenario = format!(
        "version = 1
        run.duration = '70s'
        cluster.nodes = 3
        service = [
            {{ name = 'api', replicas = 3, call = [{{ service = 'db', {retries} }}] }},
            {{ name = 'db', replicas = 3 }},
        ]
        load = [{{ service = 'api', arrivals = 50, deadline = '1s', {retries} }}]
        fault = [
            {{ at = '10s', for = '20s', {fault} }},
            {{ kind = 'agent_crash', at = '11s', target = {{ service = 'db', replica = 0 }} }},
        ]"
    );
    run(&scenario, stack, 1).incidents.remove(1)
}

fn outage(service: &str, severity: f64) -> String {
    format!("kind = 'outage', severity = {severity:?}, target.service = '{service}'")
}

#[test]
fn the_bound_lasts_until_calls_can_wait_for_the_end_of_the_outage() {
    for fault in [outage("api", 1.0), outage("db", 0.6)] {
        let crash = crash_during(&fault, "retries = 1", Configuration::default());
        let bound = crash.service_recovery_bound().as_secs_f64();
        assert!((17.5..=18.1).contains(&bound), "{fault}: {bound}");
    }
}

#[test]
fn no_stack_is_faster_than_the_bound_of_another() {
    let slow_breaker = "breaker = { consecutive = 5, admitted_least = 0, open = '30s' }";
    let late_retries = "retry = { attempts = 10, pause_alone = '900ms' }";
    let stacks =
        [slow_breaker, late_retries, "retry.attempts = 1", "quarantine.enabled = false", ""];
    let poison = "kind = 'poison', share = 0.01, target.load = 0".to_owned();
    for fault in [outage("api", 0.1), outage("api", 0.6), outage("db", 0.2), poison] {
        let crashes =
            stacks.map(|stack| crash_during(&fault, "retries = 1", parse_stack(stack).unwrap()));
        let bound = crashes.iter().map(|crash| crash.restored_at_best).max().unwrap();
        let best = crashes.iter().filter_map(|crash| crash.restored).min().unwrap();
        assert!(crashes[0].start < bound && bound <= best, "{fault}: {bound:?}, {best:?}");
    }
}

#[test]
fn an_outage_that_more_attempts_could_hide_is_no_bound() {
    for retries in ["retries = 15", ""] {
        let crash =
            crash_during(&outage("db", 0.4), retries, parse_stack("retry.attempts = 1").unwrap());
        assert!(crash.suffered.is_some() && crash.service_recovery_bound().is_zero(), "{retries}");
    }
    let total = crash_during(&outage("db", 1.0), "", committed("off"));
    assert!(total.service_recovery_bound().as_secs_f64() > 17.0);
}
