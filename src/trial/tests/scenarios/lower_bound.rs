//! The lower bound on the time to mitigate.

use hms_stack::Configuration;
use hms_trial::{Incident, parse_stack};

use crate::committed::committed;
use crate::run;

/// A replica's crash at 11 s, while `target` has an outage from 10 s to 20 s. Clients wait for 1 s.
fn crash(target: &str, severity: f64, retries: &str, stack: Configuration) -> Incident {
    let scenario = format!(
        "version = 1
        run.duration = '60s'
        cluster.nodes = 3
        service = [
            {{ name = 'api', replicas = 3, call = [{{ service = 'db', {retries} }}] }},
            {{ name = 'db', replicas = 3 }},
        ]
        load = [{{ service = 'api', arrivals = 100, deadline = '1s', {retries} }}]
        fault = [
            {{ kind = 'outage', severity = {severity:?}, at = '10s', for = '10s', target.service = '{target}' }},
            {{ kind = 'agent_crash', at = '11s', target = {{ service = 'db', replica = 0 }} }},
        ]"
    );
    run(&scenario, stack, 1).incidents.remove(1)
}

#[test]
fn the_bound_is_the_same_for_every_stack_and_none_is_faster() {
    let slow_breaker = "breaker = { consecutive = 5, admitted_least = 0, open = '30s' }";
    let late_retries = "retry = { attempts = 10, pause_alone = '900ms' }";
    let stacks = [slow_breaker, late_retries, ""].map(|text| parse_stack(text).unwrap());
    for (target, severity) in [("api", 1.0), ("api", 0.6), ("db", 0.6)] {
        for stack in stacks.iter().cloned().chain([committed("off")]) {
            let crash = crash(target, severity, "retries = 1", stack);
            let at_best = crash.restored_at_best.as_secs_f64();
            assert!((18.7..=19.0).contains(&at_best), "{target}, {severity}: {at_best}");
            assert!(crash.restored.is_none_or(|restored| restored >= crash.restored_at_best));
            let bound = crash.service_recovery_bound().as_secs_f64();
            assert!((7.5..=8.0).contains(&bound), "{target}, {severity}: {bound}");
        }
    }
}

#[test]
fn an_outage_that_more_attempts_could_hide_is_no_bound() {
    for retries in ["retries = 9", ""] {
        let crash = crash("db", 0.5, retries, committed("off"));
        assert!(crash.suffered.is_some() || !retries.is_empty());
        assert!(crash.service_recovery_bound().is_zero(), "{retries}");
    }
}
