//! Operations, waits, stages and kinds of call, bursts, CPU limits, external services, and the
//! faults of chaos tools.

use hms_machine::{Record, ServiceId};
use hms_sim::world::TraceKind;
use hms_stack::Configuration;
use hms_trial::Outcome;

/// The stack `off`.
pub(super) fn off() -> Configuration {
    hms_trial::parse_stack(include_str!("../../../../experiments/stacks/off.toml"))
        .expect("the built-in stack is valid")
}

/// Ten requests a second to the service `front`.
const LOAD: &str = "load = [{ service = 'front', arrivals = { kind = 'regular', rate = '10/s' }, \
    timeout = '2s', retries = 0 }]";

/// Twenty measured seconds on three hosts with a fast network.
fn run_with(stack: Configuration, parts: &[&str]) -> Outcome {
    let head = "version = 1\nrun = { duration = '22s', warmup = '2s' }\ncluster.nodes = 3\n\
        network.latency = '10us'";
    super::run(&format!("{head}\n{}", parts.join("\n")), stack, 1)
}

fn run(parts: &[&str]) -> Outcome {
    run_with(off(), parts)
}

#[track_caller]
fn assert_near(outcome: &Outcome, objective: &str, expected: f64, tolerance: f64) {
    let value = outcome.objective(objective).expect("the objective has a value");
    assert!((value - expected).abs() <= tolerance, "{objective} is {value}, not {expected}");
}

/// A `front` with these keys, and services `a` and `b` that take 100 and 200 ms, and `broken`,
/// which fails after 50 ms.
fn front(keys: &str) -> Outcome {
    let services = format!(
        "service = [{{ name = 'front', work = '0s', workers = 50, {keys} }}, {{ name = 'a', work = '0s', wait = '100ms' }},
            {{ name = 'b', work = '0s', wait = '200ms' }}, {{ name = 'broken', work = '0s', wait = '50ms', errors = 1 }}]"
    );
    run(&[LOAD, &services])
}

/// Attempts on the service at this position.
fn attempts(outcome: &Outcome, service: usize) -> u64 {
    outcome
        .recorder
        .reasons
        .of(ServiceId::from_index(service))
        .map_or(0, |tally| tally.succeeded + tally.failed.iter().sum::<u64>())
}

fn times_ready(outcome: &Outcome) -> Vec<f64> {
    let rows = outcome
        .recorder
        .trace
        .iter()
        .filter(|row| matches!(row.kind, TraceKind::AgentReady { .. }));
    rows.map(|row| row.at.as_secs_f64()).collect()
}

#[test]
fn a_wait_holds_a_worker_and_no_core() {
    let goodput =
        |keys: &str| run(&[LOAD, &format!("service = [{{ name = 'front', queue = 0, {keys} }}]")]);
    assert_near(&goodput("workers = 20, work = '0s', wait = '950ms'"), "client_loss", 0.0, 0.0);
    assert_near(&goodput("workers = 5, work = '0s', wait = '950ms'"), "client_loss", 0.5, 0.03);
    // The same time as work needs more than the four cores of a host.
    assert!(goodput("workers = 20, work = '950ms'").objective("client_loss").unwrap() > 0.5);
}

#[test]
fn calls_of_a_stage_run_in_parallel_and_stages_in_order() {
    for (calls, seconds) in [
        ("call = [{ service = 'a', count = 2 }, { service = 'b' }]", 0.4),
        ("call = [{ service = 'a', count = 2 }, { service = 'b' }], fan_out = 'parallel'", 0.2),
        ("call = [{ service = 'a', count = 2, stage = 1 }, { service = 'b', stage = 2 }]", 0.3),
        (
            "call = [{ service = 'a', stage = 1 }, { service = 'a', stage = 2 }, { service = 'b', \
             stage = 1 }]",
            0.3,
        ),
        (
            "call = [{ service = 'a', stage = 1 }, { service = 'b', stage = 1 }, { service = 'a', \
             count = 2 }]",
            0.4,
        ),
    ] {
        assert_near(&front(calls), "latency_p50", seconds, 0.005);
    }
}

#[test]
fn a_failed_stage_ends_the_request_before_the_next_stage() {
    let outcome = front(
        "call = [{ service = 'b', stage = 2 }, { service = 'broken', stage = 1 }, { service = \
         'a', stage = 1 }]",
    );
    assert_near(&outcome, "client_loss", 1.0, 0.0);
    assert!(attempts(&outcome, 1) > 190 && attempts(&outcome, 2) == 0);
}

#[test]
fn a_failed_optional_call_degrades_the_response() {
    let outcome = front("call = [{ service = 'broken', optional = true }, { service = 'a' }]");
    assert_near(&outcome, "client_loss", 0.0, 0.0);
    assert_near(&outcome, "degraded", 1.0, 0.0);
    assert_near(&outcome, "goodput", 0.0, 0.0);
    assert_near(
        &front("call = [{ service = 'broken' }, { service = 'a' }]"),
        "client_loss",
        1.0,
        0.0,
    );
    assert_near(&front("call = [{ service = 'a', optional = true }]"), "degraded", 0.0, 0.0);
}

#[test]
fn an_asynchronous_call_is_made_and_retried_after_its_request_has_ended() {
    let outcome = front(
        "call = [{ service = 'broken', async = true, retries = 1 }, { service = 'b', async = true \
         }]",
    );
    assert_near(&outcome, "latency_p50", 0.0, 0.005);
    assert_near(&outcome, "goodput", 10.0, 0.1);
    assert!(attempts(&outcome, 2) > 190 && attempts(&outcome, 3) > 380);
}

#[test]
fn open_and_closed_loads_mix_operations_by_their_weights() {
    let service = "service = [{ name = 'front', operation = [{ name = 'good' }, { name = 'bad', \
        errors = 1 }] }]";
    for arrivals in ["'100/s'", "{ kind = 'closed', clients = 10, think = '100ms' }"] {
        let load = |choice: &str| {
            format!("load = [{{ service = 'front', arrivals = {arrivals}, {choice} }}]")
        };
        assert_near(
            &run(&[service, &load("mix = { good = 3, bad = 1 }")]),
            "client_loss",
            0.25,
            0.03,
        );
        assert_near(&run(&[service, &load("operation = 'bad'")]), "client_loss", 1.0, 0.0);
    }
}

#[test]
fn only_the_idempotent_operations_of_a_mix_are_retried() {
    let attempts_with = |idempotent: bool| {
        let operations =
            format!("[{{ name = 'read' }}, {{ name = 'write', idempotent = {idempotent} }}]");
        let service =
            format!("service = [{{ name = 'front', errors = 1, operation = {operations} }}]");
        run(&[
            &service,
            "load = [{ service = 'front', arrivals = '50/s', retries = 2, mix = { read = 1, write \
             = 1 } }]",
        ])
    };
    assert_near(&attempts_with(true), "attempts_per_request", 3.0, 0.1);
    assert_near(&attempts_with(false), "attempts_per_request", 2.0, 0.1);
}

#[test]
fn delays_and_errors_affect_only_their_operation_and_replica() {
    let service = "service = [{ name = 'front', replicas = 2, work = '0s', operation = [{ name = \
        'x' }, { name = 'y' }] }]";
    let load = "load = [{ service = 'front', arrivals = '100/s', mix = { x = 1, y = 1 }, timeout \
        = '200ms' }]";
    for kind in ["kind = 'errors'", "kind = 'delay', delay = '300ms'"] {
        for (keys, failing) in [
            ("target.service = 'front'", 1.0),
            ("target.service = 'front', share = 0.1", 0.1),
            ("target.service = 'front', operation = 'y'", 0.5),
            ("target = { service = 'front', replica = 1 }, operation = 'y'", 0.25),
            ("target.service = 'front', for = '11s'", 0.5),
        ] {
            let outcome =
                run(&[service, load, &format!("fault = [{{ {kind}, at = '1s', {keys} }}]")]);
            assert_near(&outcome, "client_loss", failing, 0.04);
            assert!(
                outcome.incidents[0].shown.is_some() && outcome.incidents[0].suffered.is_some(),
                "{kind}, {keys}"
            );
        }
    }
}

#[test]
fn a_delayed_call_holds_no_worker() {
    let service = "service = [{ name = 'front', work = '1ms', workers = 1, queue = 0 }]";
    let outcome = run(&[LOAD, service, "fault = [{ kind = 'delay', at = '1s', delay = '1s' }]"]);
    assert_near(&outcome, "client_loss", 0.0, 0.0);
    assert_near(&outcome, "latency_p50", 1.0, 0.005);
}

#[test]
fn a_regression_stretches_the_wait_of_one_replica() {
    let service = "service = [{ name = 'front', replicas = 3, work = '0s', wait = '20ms' }]";
    let outcome = run(&[
        LOAD,
        service,
        "fault = [{ kind = 'regression', at = '1s', factor = 10, target = { service = 'front', \
         replica = 0 } }]",
    ]);
    assert_near(&outcome, "latency_p50", 0.02, 0.002);
    assert_near(&outcome, "latency_p99", 0.2, 0.002);
}

#[test]
fn a_replica_that_is_down_comes_back_at_the_stated_time_with_any_stack() {
    let service = "service = [{ name = 'front', startup = '200ms' }]";
    for stack in [off(), Configuration::default()] {
        let outcome = run_with(
            stack,
            &[LOAD, service, "fault = [{ kind = 'replica_down', at = '5s', for = '8s' }]"],
        );
        let ready = times_ready(&outcome);
        assert!(ready.len() == 2 && (ready[1] - 13.2).abs() < 0.001, "{ready:?}");
        assert!(
            (0.4..0.55).contains(&outcome.objective("client_loss").unwrap()),
            "{:?}",
            outcome.objective("client_loss")
        );
        assert!(outcome.incidents[0].verified.is_some());
    }
    let crashed = run(&[LOAD, service, "fault = [{ kind = 'agent_crash', at = '5s' }]"]);
    assert_eq!(times_ready(&crashed).len(), 1, "nobody restarts a replica that has crashed");
}

#[test]
fn no_stack_repairs_an_external_service_and_it_starts_with_its_host() {
    let with = |external: bool, kind: &str| {
        let service =
            format!("service = [{{ name = 'front', nodes = [0], external = {external} }}]");
        run_with(
            Configuration::default(),
            &[
                LOAD,
                &service,
                "cluster.host.boot = '1s'",
                &format!("fault = [{{ at = '5s', target.node = 0, {kind} }}]"),
            ],
        )
    };
    for kind in ["kind = 'agent_crash'", "kind = 'hang'", "kind = 'crash'"] {
        assert!(times_ready(&with(false, kind)).len() > 1, "{kind}");
        let outcome = with(true, kind);
        assert_eq!(times_ready(&outcome).len(), 1, "{kind}");
        let acts = |kind| {
            matches!(
                kind,
                TraceKind::Stack {
                    record: Record::RecoveryStarted { .. } | Record::Moved { .. },
                    ..
                }
            )
        };
        assert!(!outcome.recorder.trace.iter().any(|row| acts(row.kind)), "{kind}");
    }
    let rebooted = with(true, "kind = 'crash', for = '2s'");
    assert_eq!(times_ready(&rebooted).len(), 2);
    assert!(rebooted.objective("client_loss").unwrap() < 0.35);
}

#[test]
fn an_external_service_raises_no_alarm_without_a_fault() {
    let services = "service = [{ name = 'front', replicas = 3, call = [{ service = 'x' }] }, { \
        name = 'x', external = true }]";
    let outcome = run_with(Configuration::default(), &[LOAD, services]);
    assert_near(&outcome, "client_loss", 0.0, 0.0);
    assert_near(&outcome, "false_alarms", 0.0, 0.0);
    let alerts =
        outcome.recorder.trace.iter().filter(|row| {
            matches!(row.kind, TraceKind::Stack { record: Record::Alerted { .. }, .. })
        });
    assert_eq!(alerts.count(), 0);
}

#[test]
fn a_cpu_limit_bounds_throughput() {
    let load =
        "load = [{ service = 'front', arrivals = { kind = 'closed', clients = 1, think = '0s' } }]";
    assert_near(
        &run(&[load, "service = [{ name = 'front', work = '10ms' }]"]),
        "goodput",
        100.0,
        2.0,
    );
    assert_near(
        &run(&[load, "service = [{ name = 'front', work = '10ms', cpu_limit = 0.25 }]"]),
        "goodput",
        25.0,
        0.5,
    );
}

#[test]
fn bursts_slow_all_requests_of_a_period_and_are_the_same_for_every_stack() {
    let bursts = "bursts = { every = { kind = 'uniform', low = '2s', high = '4s' }, for = '2s', \
        wait = '3s' }";
    let service = format!("service = [{{ name = 'front', workers = 100, {bursts} }}]");
    let failed_at = |stack| {
        let outcome = run_with(stack, &[LOAD, &service]);
        let rows = outcome
            .recorder
            .request_log
            .of_load(0)
            .iter()
            .filter(|row| row.failed > 0 && row.bucket > 10);
        rows.map(|row| row.bucket).collect::<Vec<_>>()
    };
    let failed = failed_at(off());
    let periods: Vec<usize> =
        failed.chunk_by(|one, next| one + 1 == *next).map(<[u64]>::len).collect();
    assert!(periods.len() >= 3 && periods[..3] == [20; 3], "{periods:?}");
    let mut probing = off();
    probing.health.enabled = true;
    assert_eq!(failed_at(probing), failed);
}
