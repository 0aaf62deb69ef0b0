//! The time to restore service: what it counts, and that serving users worse does not improve it.

use hms_machine::{Duration, ServiceId};
use hms_stack::Configuration;
use hms_trial::{FaultClass, Outcome, Restoration};

use super::committed::committed;

const SHOP: &str = r#"
version = 1
run = { duration = "60s", warmup = "5s" }
cluster = { nodes = 3 }
load = [{ service = "web", arrivals = "50/s", timeout = "200ms" }]
[[service]]
name = "web"
nodes = [0]
call = [{ service = "stock", timeout = "50ms" }]
[[service]]
name = "stock"
startup = "1s"
"#;

fn fault(kind: &str, at: u32, length: u32, service: &str) -> String {
    format!(
        "[[fault]]\nkind = '{kind}'\nat = '{at}s'\nfor = '{length}s'\ntarget.service = '{service}'\n"
    )
}

fn errors(at: u32, length: u32, service: &str) -> String {
    fault("errors", at, length, service) + "share = 1\n"
}

fn run(rest: &str, stack: Configuration) -> Outcome {
    super::run(&format!("{SHOP}{rest}"), stack, 1)
}

/// Checks the seconds of each fault, and whether they are censored.
#[track_caller]
fn assert_times(outcome: &Outcome, expected: &[(f64, bool)]) {
    let found: Vec<_> = outcome.incidents.iter().map(|incident| incident.restoration).collect();
    assert_eq!(found.len(), expected.len());
    for (one, (seconds, is_censored)) in found.iter().zip(expected) {
        assert!((one.time.as_secs_f64() - seconds).abs() < 0.25, "{found:#?}");
        assert_eq!(one.is_censored, *is_censored, "{found:#?}");
    }
}

#[test]
fn without_a_stack_service_is_restored_when_the_fault_ends_or_never() {
    let outcome = run(&(errors(10, 7, "stock") + &errors(45, 99, "stock")), committed("off"));
    assert_times(&outcome, &[(7.0, false), (15.0, true)]);
    assert!((outcome.objective("restore_mean").unwrap() - 11.0).abs() < 0.2);
    assert_eq!(outcome.objective("restore_censored"), Some(0.5));
}

#[test]
fn a_harmless_fault_is_not_charged_with_the_outage_of_another() {
    let harmless = fault("delay", 8, 30, "stock") + "delay = '1ms'\n";
    let outcome = run(&(harmless + &errors(10, 7, "stock")), committed("off"));
    assert_times(&outcome, &[(0.0, false), (7.0, false)]);
    assert_eq!(outcome.outages[0].cause_names(), "errors");
}

#[test]
fn errors_that_the_scenario_states_are_no_outage() {
    let outcome = run(&format!("errors = 0.05\n{}", errors(10, 7, "stock")), committed("off"));
    assert_times(&outcome, &[(7.0, false)]);
}

#[test]
fn failing_all_the_time_leaves_every_fault_censored() {
    let faults = errors(10, 2, "stock") + &errors(30, 2, "stock");
    let hasty = SHOP.replace("\"50ms\"", "\"1us\"") + &faults;
    assert_times(&super::run(&hasty, committed("off"), 1), &[(50.0, true), (30.0, true)]);
}

#[test]
fn neither_a_degraded_response_nor_a_long_wait_restores_service() {
    let optional = SHOP.replace("\"50ms\"", "\"50ms\", optional = true") + &errors(10, 7, "stock");
    let patient = SHOP.replace("\"50ms\"", "\"9s\"").replace("\"200ms\"", "\"9s\"");
    let patient = patient + &fault("delay", 10, 7, "web") + "delay = '2s'\n";
    for scenario in [optional, patient] {
        let outcome = super::run(&scenario, committed("off"), 1);
        assert_eq!(outcome.objective("client_loss"), Some(0.0));
        assert_times(&outcome, &[(7.0, false)]);
    }
}

#[test]
fn a_slower_restart_adds_to_the_time_of_deciding_alone() {
    let [quick, slow] = [100, 2_100].map(|millis| {
        let mut stack = super::with_plain_callers();
        stack.supervisor.backoff = Duration::from_millis(millis);
        run(&fault("hang", 10, 40, "stock"), stack).incidents[0].restoration
    });
    assert_eq!((quick.kind, quick.service), (FaultClass::Hang, Some(ServiceId(1))));
    assert_eq!((quick.detection, quick.detecting), (slow.detection, slow.detecting));
    assert!((2.0..2.5).contains(&(slow.deciding - quick.deciding).as_secs_f64()), "{slow:?}");
    for one in [quick, slow] {
        assert!((0.7..1.4).contains(&one.starting.as_secs_f64()), "{one:?}");
        assert_eq!(Restoration::from_values(&one.to_values()), Some(one));
    }
}

#[test]
fn a_late_readiness_probe_is_charged_to_the_restart_and_not_to_a_later_fault() {
    let mut stack = committed("kubernetes");
    stack.probes.readiness_initial_delay_seconds = 40;
    let scenario = SHOP.replace("\"60s\", warmup = \"5s\"", "\"150s\", warmup = \"60s\"");
    let scenario = scenario.replace("50/s", "1/s").replace("\"50ms\"", "\"50ms\", chance = 0.5");
    let faults = fault("replica_down", 70, 2, "stock") + &errors(90, 10, "stock");
    let outcome = super::run(&(scenario + &faults), stack, 1);
    assert!(outcome.incidents[0].restoration.time > Duration::from_secs(35));
    assert_eq!(outcome.incidents[1].restoration.time, Duration::ZERO);
    assert!(!outcome.outages.is_empty());
    for outage in &outcome.outages {
        assert_eq!(outage.cause_names(), "replica_down");
    }
}

#[test]
fn requests_that_wait_out_a_short_hang_are_not_served_as_before() {
    let patient = SHOP.replace("\"50ms\"", "\"9s\"").replace("\"200ms\"", "\"9s\"");
    let outcome = super::run(&(patient + &fault("hang", 10, 1, "stock")), committed("off"), 1);
    assert_eq!(outcome.objective("client_loss"), Some(0.0));
    assert_times(&outcome, &[(1.0, false)]);
}

#[test]
fn waiting_clients_of_a_closed_load_are_not_served_although_no_sent_request_fails() {
    let patient = SHOP.replace("\"50ms\"", "\"9s\"").replace("\"200ms\"", "\"9s\"");
    let closed = patient.replace("\"50/s\"", "{ kind = 'closed', clients = 5, think = '100ms' }");
    let outcome = super::run(&(closed + &fault("hang", 10, 6, "stock")), committed("off"), 1);
    assert_eq!(outcome.objective("sent_loss"), Some(0.0));
    assert!(outcome.objective("client_loss") > Some(0.1));
    assert_times(&outcome, &[(6.0, false)]);
}

/// The only replica of a service loses its host.
const HOST_CRASH: &str = r#"
version = 1
run = { duration = "15s", warmup = "2s" }
cluster = { nodes = 3 }
service = [{ name = "web", nodes = [2], startup = "300ms" }]
load = [{ service = "web", arrivals = "50/s", timeout = "250ms" }]
fault = [{ kind = "crash", at = "4s", target = { node = 2 } }]
"#;

#[test]
fn a_replica_is_moved_as_much_sooner_as_the_patience_is_shorter() {
    for name in ["default", "full"] {
        let seconds_until_start = |millis| {
            let mut stack = committed(name);
            stack.placement.patience = Duration::from_millis(millis);
            let fault = super::run(HOST_CRASH, stack, 1).incidents[0].restoration;
            (fault.detecting + fault.deciding).as_secs_f64()
        };
        let patient = seconds_until_start(1_000);
        for millis in [700, 500, 450, 250, 50] {
            let gain = patient - seconds_until_start(millis);
            let expected = 1.0 - millis as f64 / 1e3;
            assert!((gain - expected).abs() < 0.03, "{name} gains {gain} s with {millis} ms");
        }
    }
}

#[test]
fn a_service_that_a_fault_keeps_slower_than_its_latency_objective_is_not_restored() {
    for (delay, objective, seconds) in [(900, 100, 10.0), (80, 50, 10.0), (300, 500, 0.0)] {
        let scenario = format!(
            "version = 1
            run = {{ duration = '20s', warmup = '2s' }}
            cluster = {{ nodes = 1 }}
            service = [{{ name = 'web' }}]
            load = [{{ service = 'web', arrivals = '20/s', timeout = '3s' }}]
            slo = [{{ latency = '{objective}ms' }}]
            {}delay = '{delay}ms'",
            fault("delay", 5, 10, "web")
        );
        assert_times(&super::run(&scenario, committed("default"), 1), &[(seconds, false)]);
    }
}

#[test]
fn the_wait_of_the_failure_detector_counts_as_detecting() {
    let mut stack = committed("default");
    stack.health.pause = Duration::from_secs(5);
    let outcome = super::run(HOST_CRASH, stack, 1);
    let fault = outcome.incidents[0].restoration;
    assert!((5.0..5.5).contains(&fault.detecting.as_secs_f64()), "{fault:?}");
    assert!((0.9..1.2).contains(&fault.deciding.as_secs_f64()), "{fault:?}");
    assert_eq!(outcome.objective("suspicion_mean"), Some(fault.detecting.as_secs_f64()));
    let blind = super::run(HOST_CRASH, committed("off"), 1);
    assert_eq!(blind.objective("suspicion_mean"), Some(11.0));
}

#[test]
fn a_recovery_is_needless_if_the_fault_would_have_passed_before_the_replacement_was_ready() {
    let scenario =
        HOST_CRASH.replace("\"300ms\"", "'4s'").replace("\"15s\"", "'20s', running = true");
    let mut stack = committed("default");
    stack.supervisor.start_patience = 0.0;
    for (kind, seconds, needless) in [
        ("hang", 3, 1.0),
        ("hang", 12, 0.0),
        ("pause", 3, 1.0),
        ("pause", 12, 0.0),
        ("crash", 3, 0.0),
    ] {
        let scenario = scenario.replace("\"crash\"", &format!("'{kind}', for = '{seconds}s'"));
        let outcome = super::run(&scenario, stack.clone(), 1);
        assert!(outcome.objective("restarts") >= Some(1.0), "{kind} of {seconds} s");
        assert_eq!(
            outcome.objective("needless_recoveries"),
            Some(needless),
            "{kind} of {seconds} s"
        );
    }
}

#[test]
fn the_restart_of_a_lasting_hang_is_needed_although_the_guard_has_held_it() {
    let outcome = run(&fault("hang", 10, 40, "stock"), committed("full"));
    assert_eq!(outcome.objective("restarts"), Some(1.0));
    assert_eq!(outcome.objective("needless_recoveries"), Some(0.0));
}

#[test]
fn restarts_of_a_replica_that_is_only_slow_to_start_are_needless() {
    let scenario = HOST_CRASH
        .replace("\"300ms\"", "'60s'")
        .replace("\"15s\"", "'200s', running = true")
        .replace("\"crash\"", "'agent_crash'");
    let outcome = super::run(&scenario, committed("kubernetes"), 1);
    let restarts = outcome.objective("restarts").unwrap();
    assert!(restarts > 1.0);
    assert_eq!(outcome.objective("needless_recoveries"), Some(restarts - 1.0));
}
