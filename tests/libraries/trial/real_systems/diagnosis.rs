//! Outages that resemble a known mechanism. `tests/cli/outages.rs` has the plain cases.

use hms_trial::{Diagnosis, Mechanism};

use super::{failed, stack, trial};

/// Three tiers, whose upper workers spend most of their time on calls.
fn diagnosis(keys: &str, fault: &str) -> Option<Diagnosis> {
    let scenario = format!(
        "version = 1
run = {{ duration = '80s', warmup = '5s', running = true }}
cluster = {{ nodes = 4 }}
load = [{{ service = 'web', arrivals = '20/s', retries = 1 }}]
fault = [{{ at = '15s', {fault} }}]
service = [
  {{ name = 'web', workers = 4, health = 'thread', call = [{{ service = 'api', timeout = '9s' }}] }},
  {{ name = 'api', workers = 2, call = [{{ service = 'db', timeout = '9s' }}], {keys} }},
  {{ name = 'db', workers = 99, wait = '50ms' }},
]"
    );
    let trial = trial(&scenario, stack("kubernetes", ""), 1);
    let outcome = trial.run().unwrap();
    assert!(failed(&outcome) > 50 && !outcome.outages.is_empty(), "{fault}");
    outcome.diagnosis(&trial.scenario)
}

#[test]
fn plain_faults_and_a_load_beyond_the_capacity_have_no_mechanism() {
    for fault in [
        "kind = 'gray', errors = 0.8, target = { service = 'db' }",
        "kind = 'replica_down', target = { service = 'db' }",
        "kind = 'hang', target = { service = 'web' }",
        "kind = 'surge', factor = 4, for = '65s'",
    ] {
        assert_eq!(diagnosis("health = 'thread'", fault), None, "{fault}");
    }
}

#[test]
fn checks_that_find_a_real_hang_are_not_blamed() {
    let found = diagnosis("health = 'workers'", "kind = 'hang', target = { service = 'api' }");
    assert_ne!(found.map(|found| found.mechanism), Some(Mechanism::BusyChecks));
}

#[test]
fn of_a_chain_of_waiting_services_the_last_is_named() {
    let slow = "kind = 'delay', delay = '3s', target = { service = 'db' }";
    let found = diagnosis("health = 'thread'", slow).unwrap();
    assert!(found.sentence.starts_with("Slow calls to db held the workers of api"), "{found:?}");
}

#[test]
fn a_lost_node_is_named_and_not_the_workers_that_wait_for_it() {
    let found = diagnosis("nodes = [3]", "kind = 'crash', target = { node = 3 }").unwrap();
    assert_eq!((found.mechanism, found.service.as_str()), (Mechanism::LostNode, "api"));
}
