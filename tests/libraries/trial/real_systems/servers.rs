//! Servers and proxies as they are: abandoned requests, health checks, protocols, writes, gateways.

use hms_machine::Record;
use hms_trial::{Outcome, TraceKind};

use super::{attempts, error_rate, run, stack};

const NO_PROBES: &str = "probes = { liveness = false, readiness = false }\n";
const RETRY_ERRORS: &str = "retry.errors = true\nbalancing.retry_target = 'other'\n";
const ONE_FAILS: &str =
    "{ kind = 'gray', errors = 1.0, at = '4s', target = { service = 'api', replica = 0 } }";
const ONE_IS_STUCK: &str =
    "{ kind = 'delay', delay = '5s', at = '4s', target = { service = 'api', replica = 1 } }";

/// A minute of load on the service `api`, whose table these keys complete.
fn system(api: &str, others: &str, load: &str, faults: &str) -> String {
    format!(
        "version = 1\nrun = {{ duration = '65s', warmup = '5s' }}\ncluster = {{ zones = 3, nodes = 6 }}\n\
         service = [{{ name = 'api', work = '0.1ms', {api} }}, {others}]\n\
         load = [{{ service = 'api', {load} }}]\nfault = [{faults}]"
    )
}

fn errors(scenario: &str, system: &str, settings: &str) -> f64 {
    error_rate(&run(scenario, stack(system, settings), 1))
}

#[track_caller]
fn assert_near(value: f64, expected: f64, margin: f64) {
    assert!((value - expected).abs() <= margin, "{value} is not {expected} ± {margin}");
}

fn duplicates(outcome: &Outcome) -> f64 {
    outcome.objective("duplicate_writes").expect("there are writes")
}

#[test]
fn the_attempts_of_tiers_multiply_unless_they_pass_deadlines_on() {
    let of = |keys: &str| {
        let api = format!("workers = 99, call = [{{ service = 'db', retries = 3 }}]{keys}");
        let db = "{ name = 'db', workers = 999, wait = '3s' }";
        let scenario = system(&api, db, "arrivals = '3/s', retries = 1", "");
        attempts(&run(&scenario, stack("kubernetes", ""), 1))
    };
    // A request is one call with two attempts, and two calls to db with four or one each.
    assert_near(of(""), 10.0 / 3.0, 0.2);
    assert_near(of(", abandoned = 'deadline'"), 4.0 / 3.0, 0.05);
    assert_near(of(", protocol = 'grpc'"), 4.0 / 3.0, 0.05);
}

#[test]
fn a_minor_dependency_takes_all_workers_that_wait_beyond_their_client() {
    let of = |keys: &str| {
        let api = format!(
            "workers = 20, queue = 999, call = [{{ service = 'ads', timeout = '20s', chance = 0.2 }}]{keys}"
        );
        let scenario = system(
            &api,
            "{ name = 'ads', workers = 999, wait = '30s' }",
            "arrivals = '25/s', timeout = '2s'",
            "",
        );
        errors(&scenario, "kubernetes", NO_PROBES)
    };
    assert!(of("") > 0.95);
    assert_near(of(", abandoned = 'deadline'"), 0.2, 0.04);
}

#[test]
fn a_server_that_cancels_has_no_backlog_after_a_surge() {
    let of = |abandoned: &str| {
        let api = format!("workers = 2, queue = 999, wait = '100ms', abandoned = '{abandoned}'");
        let surge = "{ kind = 'surge', factor = 8, at = '10s', for = '3s' }";
        errors(&system(&api, "", "arrivals = '12/s'", surge), "off", "")
    };
    assert!(of("cancel") < 0.65 * of("continue"));
}

/// Two replicas that a surge overloads for a while, and users who wait it out.
fn busy(health: &str) -> String {
    let api = format!("replicas = 2, workers = 3, queue = 999, wait = '250ms'{health}");
    let surge = "{ kind = 'surge', factor = 2.2, at = '15s', for = '12s' }";
    system(&api, "", "arrivals = '16/s', timeout = '15s'", surge)
}

#[test]
fn hasty_checks_take_busy_replicas_out_unless_they_need_not_queue() {
    let hasty = "active_check = { enabled = true, interval = '300ms', fall = 1 }\n";
    assert_eq!(errors(&busy(""), "haproxy", ""), 0.0);
    assert!(errors(&busy(""), "haproxy", hasty) > 0.1);
    assert_eq!(errors(&busy(", health = 'thread'"), "haproxy", hasty), 0.0);
    let patient = hasty.replace("fall", "timeout = '20s', fall");
    assert_eq!(errors(&busy(""), "haproxy", &patient), 0.0);
    let limited = format!("{hasty}connections = {{ enabled = true, per_replica = 3 }}");
    assert_eq!(errors(&busy(""), "haproxy", &limited), 0.0);
}

#[test]
fn a_hasty_liveness_probe_restarts_replicas_that_are_only_busy() {
    let restarts = |health| {
        let outcome =
            run(&busy(health), stack("kubernetes", "probes.liveness_period_seconds = 1"), 1);
        let kinds = outcome.recorder.trace.iter().map(|row| &row.kind);
        kinds
            .filter(|kind| {
                matches!(kind, TraceKind::Stack { record: Record::AgentFailed { .. }, .. })
            })
            .count()
    };
    assert!(restarts("") >= 2);
    assert_eq!(restarts(", health = 'thread'"), 0);
}

#[test]
fn a_check_that_only_connects_misses_a_hang() {
    let of = |health: &str| {
        let hang = "{ kind = 'hang', at = '5s', target = { service = 'api', replica = 0 } }";
        let scenario =
            system(&format!("replicas = 2, health = '{health}'"), "", "arrivals = '20/s'", hang);
        errors(&scenario, "haproxy", "active_check.enabled = true")
    };
    assert_near(of("connect"), 0.5, 0.02);
    assert!(of("workers") < 0.15);
}

#[test]
fn a_pod_without_a_readiness_probe_returns_after_every_fault() {
    let down = "{ kind = 'replica_down', at = ['10s', '20s'], for = '1s', target = { service = 'api', replica = 0 } }";
    let scenario = system("replicas = 1", "", "arrivals = '20/s'", down);
    assert!(errors(&scenario, "kubernetes", "probes.readiness = false") < 0.1);
}

#[test]
fn envoy_and_haproxy_can_draw_a_stuck_replica_twice_and_nginx_cannot() {
    let scenario = system("replicas = 2", "", "arrivals = '40/s'", ONE_IS_STUCK);
    let of = |system| errors(&scenario, system, "balancing.choice = 'power_of_two'");
    assert_near(of("istio"), 0.25, 0.03);
    assert_near(of("haproxy"), 0.25, 0.03);
    assert!(of("nginx") < 0.08);
}

#[test]
fn envoy_ejects_a_replica_only_for_its_own_timeouts() {
    let scenario = system("replicas = 2", "", "arrivals = '40/s'", ONE_IS_STUCK);
    let ejection = "balancing = { choice = 'round_robin', locality_failover = false }\n\
        outlier = { enabled = true, ejected_share = 0.5 }\n";
    assert_near(errors(&scenario, "istio", ejection), 0.5, 0.02);
    for key in ["timeout", "deadline"] {
        assert!(
            errors(&scenario, "istio", &format!("{ejection}[[override]]\n{key} = '500ms'")) < 0.05
        );
    }
}

#[test]
fn outlier_detection_keeps_the_calls_of_istio_in_their_zone() {
    let api = "replicas = 3, workers = 2, wait = '100ms', health = 'thread'";
    let scenario = system(api, "", "arrivals = '30/s'", "");
    let ejection = "outlier.enabled = true\n";
    assert!(errors(&scenario, "istio", ejection) > 0.3);
    assert_eq!(
        errors(&scenario, "istio", &format!("{ejection}balancing.locality_failover = false")),
        0.0
    );
}

#[test]
fn limits_count_for_each_gateway_pod_and_for_all_callers_at_a_sidecar() {
    let of = |gateways: u32, keys: &str, limit| {
        let load = format!("arrivals = '100/s', gateways = {gateways}");
        errors(
            &system(&format!("workers = 99, wait = '100ms'{keys}"), "", &load, ""),
            "istio",
            limit,
        )
    };
    // Erlang's formula for 5 places gives 56.4 % at a load of 10, and 28.5 % at 5.
    let requests = "bulkhead = { enabled = true, caller = 5 }";
    let without_sidecar = ", external = true";
    assert_near(of(1, without_sidecar, requests), 0.564, 0.03);
    assert_near(of(2, without_sidecar, requests), 0.285, 0.03);
    assert_near(of(20, "", requests), 0.564, 0.03);
    // Five connections serve 50 requests a second, and the others overflow the queue.
    let connections = "connections = { enabled = true, per_service = 5, queue = 10 }";
    assert_near(of(20, "", connections), 0.5, 0.03);
    assert_eq!(of(1, ", protocol = 'grpc'", connections), 0.0);
}

#[test]
fn one_haproxy_counts_the_connections_of_all_callers() {
    let api = "replicas = 6, workers = 99, call = [{ service = 'db' }]";
    let pause = "{ kind = 'pause', at = '20s', for = '500ms', target = { node = 2 } }";
    let scenario =
        system(api, "{ name = 'db', workers = 99, wait = '100ms' }", "arrivals = '100/s'", pause);
    let limit =
        "[[override]]\nto = 'db'\nconnections = { enabled = true, per_replica = 5, queue = 0 }";
    assert_near(errors(&scenario, "haproxy", limit), 0.564, 0.03);
}

#[test]
fn protocol_status_and_entry_decide_whether_an_error_is_retried() {
    let only_503 = "retry.unavailable = true\nbalancing.retry_target = 'other'";
    for (proxy, settings, keys, gateways, is_retried) in [
        ("istio", RETRY_ERRORS, "protocol = 'http2'", 1, true),
        ("istio", RETRY_ERRORS, "protocol = 'http2'", 0, false),
        ("istio", RETRY_ERRORS, "protocol = 'tcp'", 1, false),
        ("istio", RETRY_ERRORS, "protocol = 'grpc'", 1, false),
        ("istio", RETRY_ERRORS, "protocol = 'grpc', error_status = 'internal'", 1, true),
        ("istio", "", "protocol = 'grpc', error_status = 'unavailable'", 1, true),
        ("haproxy", only_503, "error_status = 500", 1, false),
        ("haproxy", only_503, "error_status = 503", 1, true),
        ("nginx", RETRY_ERRORS, "operation = [{ name = 'PUT /a' }]", 1, true),
        ("nginx", RETRY_ERRORS, "operation = [{ name = 'POST /a' }]", 1, false),
        (
            "nginx",
            "retry = { errors = true, non_idempotent = true }",
            "operation = [{ name = 'POST /a' }]",
            1,
            true,
        ),
    ] {
        let load = format!("arrivals = '20/s', gateways = {gateways}");
        let rate = errors(
            &system(&format!("replicas = 2, {keys}"), "", &load, ONE_FAILS),
            proxy,
            settings,
        );
        assert!(if is_retried { rate == 0.0 } else { rate > 0.45 }, "{proxy}, {keys}: {rate}");
    }
}

#[test]
fn a_proxy_repeats_a_write_and_an_application_does_not() {
    let load = "arrivals = '20/s', retries = 1, idempotent = false";
    let scenario = system("replicas = 2", "", load, ONE_FAILS);
    let proxied = run(&scenario, stack("istio", RETRY_ERRORS), 1);
    assert_eq!(error_rate(&proxied), 0.0);
    assert_near(duplicates(&proxied), 0.5, 0.05);
    assert_eq!(duplicates(&run(&scenario, stack("kubernetes", ""), 1)), 0.0);
    // An injected error comes before any work.
    let injected = scenario.replace("'gray', errors", "'errors', share");
    assert_eq!(duplicates(&run(&injected, stack("istio", RETRY_ERRORS), 1)), 0.0);
}
