//! Whether undetected gray faults cause a client outage. The stack `off` detects nothing.

use std::sync::Arc;

use hms_machine::Seed;
use hms_trial::Trial;

use crate::trial::scenarios::committed::committed;

const HARMLESS: &str =
    "{ kind = 'slow_cpu', speed = 0.5, at = '12s', for = '5s', target.node = 2 }";
const ERRORS: &str =
    "{ kind = 'gray', at = '12s', for = '5s', target = { service = 'api', replica = 0 } }";
const PAUSE: &str = "{ kind = 'pause', at = '10s', for = '10s', target.node = 1 }";

fn has_harm(arrivals: &str, faults: &[&str]) -> Option<bool> {
    let scenario = format!(
        "version = 1
        run.duration = '40s'
        cluster.nodes = 3
        service = [{{ name = 'api', replicas = 3, workers = 1, work = '5ms' }}]
        load = [{{ service = 'api', arrivals = {arrivals}, timeout = '200ms', retries = 0 }}]
        fault = [{}]",
        faults.join(", ")
    );
    has_harm_in(&scenario, "off")
}

fn has_harm_in(scenario: &str, stack: &str) -> Option<bool> {
    let scenario = hms_scenario::parse(scenario, &|_| Err("none".to_owned()))
        .expect("the scenario is valid")
        .scenario;
    let trial = Trial::new(Arc::new(scenario), committed(stack), Seed(1));
    let outcome = trial.run().expect("the run ends by itself");
    assert!(!outcome.outages.is_empty());
    trial.has_undetected_harm(&outcome, &|| true).expect("so do the further runs")
}

#[test]
fn a_harmless_fault_is_not_blamed_for_the_outage_of_another_fault_or_of_the_load() {
    assert_eq!(has_harm("50", &[PAUSE]), None);
    assert_eq!(has_harm("50", &[PAUSE, HARMLESS]), Some(false));
    let overload = "{ kind = 'steps', steps = [{ at = '0s', rate = 50 }, \
                    { at = '11s', rate = 900 }, { at = '18s', rate = 50 }] }";
    assert_eq!(has_harm(overload, &[HARMLESS]), Some(false));
}

#[test]
fn a_harmful_fault_is_found_within_the_outage_of_another() {
    assert_eq!(has_harm("50", &[PAUSE, ERRORS]), Some(true));
}

/// A surge of under a second need not be detected, and healthy hosts absorb it.
#[test]
fn a_fault_is_found_that_harms_only_together_with_another() {
    let slow =
        "{ kind = 'slow_cpu', speed = 0.25, at = '10s', for = '20s', target.nodes = [0, 1, 2] }";
    let surge = "{ kind = 'surge', factor = 7, at = '15s', for = '900ms', target.load = 0 }";
    assert_eq!(has_harm("30", &[slow, surge]), Some(true));
}

#[test]
fn a_fault_is_found_whose_harm_begins_after_the_next_fault() {
    let leak = "{ kind = 'handle_leak', rate = 200, at = '10s', for = '25s', \
                target = { service = 'api', replica = 0 } }";
    let step = "{ kind = 'clock_step', by = '1ms', at = '12s', target.node = 2 }";
    assert_eq!(has_harm("50", &[leak, step]), Some(true));
}

#[test]
fn a_fault_is_found_that_prolongs_the_outage_of_another() {
    let errors = ERRORS.replace("'5s'", "'15s'");
    let burst = "{ kind = 'steps', steps = [{ at = '0s', rate = 50 }, \
                 { at = '13s', rate = 2000 }, { at = '13.5s', rate = 50 }] }";
    assert_eq!(has_harm(burst, &[&errors]), Some(true));
}

/// On a running host it would cause a brief outage, but be detected.
#[test]
fn a_fault_of_a_paused_host_is_not_blamed() {
    let scenario = "version = 1
        run.duration = '55s'
        cluster.nodes = 3
        service = [{ name = 'api', replicas = 3, wait = '30ms' }]
        load = [{ service = 'api', arrivals = 250, timeout = '80ms', retries = 0 }]
        fault = [
            { kind = 'pause', at = '9s', for = '30s', target.node = 0 },
            { kind = 'slow_nic', delay = '100ms', at = '20s', for = '10s', target.node = 0 },
            { kind = 'outage', at = '42s', for = '2s', target.service = 'api' },
        ]";
    assert_eq!(has_harm_in(scenario, "default"), Some(false));
}
