//! The settings of Envoy, and those of them that Istio's VirtualService and DestinationRule offer.

use hms_inputs::parameters::number;
use hms_stack::Value;

use super::Level::{Call, Callee};
use super::{
    ATTEMPTS, CONNECTIONS, ON, Setting, TIMEOUT, Values, add_or_remove, percentage, retries, time,
};

const OUTLIER: &[&str] = &["outlier.enabled"];

const DEADLINE: Setting = Setting::new("deadline", "deadline", Call, Values::Timeouts).weight(0.5);
const MOST_ATTEMPTS: Setting =
    Setting::new("retry.attempts", "attempts", Call, ATTEMPTS).weight(2.0);
const BACKOFF: Setting =
    Setting::new("retry.pause", "backoff", Call, Values::Millis(&[10, 25, 50, 100, 250]))
        .weight(0.3);
const RETRY_ERRORS: Setting =
    Setting::new("retry.errors", "retry on errors", Call, Values::Switch).weight(2.0);
/// Envoy treats the timeout of an attempt as a reset of its stream.
const RETRY_TIMEOUTS: Setting =
    Setting::new("retry.timeouts", "retry on timeouts and resets", Call, Values::Switch)
        .also_sets(&["retry.resets"])
        .weight(1.5);
const BUDGET: Setting = Setting::new(
    "retry_budget.share",
    "retry budget",
    Callee,
    Values::Shares(&[0.05, 0.1, 0.2, 0.5]),
)
.switches_on(&["retry_budget.enabled"]);
const BALANCING: Setting = Setting::new(
    "balancing.choice",
    "load balancing",
    Callee,
    Values::Choices(&["random", "round_robin", "power_of_two"]),
)
.weight(0.5);
const CONSECUTIVE: Setting = Setting::new(
    "outlier.consecutive",
    "consecutive errors before ejection",
    Callee,
    Values::Counts(&[1, 2, 3, 5, 10, 20]),
)
.switches_on(OUTLIER)
.goes_with(&[("outlier.ejected_share", Value::Real(0.5))])
.weight(1.5);
const EJECTED: Setting = Setting::new(
    "outlier.ejected_share",
    "limit of ejected replicas",
    Callee,
    Values::Shares(&[0.1, 0.34, 0.5, 0.67, 1.0]),
)
.switches_on(OUTLIER);
const EJECTION: Setting = Setting::new(
    "outlier.ejection",
    "ejection time",
    Callee,
    Values::Millis(&[1_000, 3_000, 10_000, 30_000, 60_000]),
)
.switches_on(OUTLIER)
.weight(0.4);
const INTERVAL: Setting = Setting::new(
    "outlier.interval",
    "outlier detection interval",
    Callee,
    Values::Millis(&[1_000, 2_000, 5_000, 10_000]),
)
.switches_on(OUTLIER)
.weight(0.2);
const NO_OUTLIERS: Setting =
    Setting::new("outlier.enabled", "outlier detection", Callee, Values::Off).weight(0.5);

const RETRIES_BLOCK: &str = "A retries block replaces Istio's default policy, so it needs more \
    than the lines above. `hms export` writes all of it.";

const PER_SIDECAR: &str = "Each sidecar and gateway pod counts this limit for itself, also that \
    of the callee, so check it again when the number of pods changes.";

/// Outlier detection that leaves the spread of calls over the zones as it is.
const fn in_istio(setting: Setting) -> Setting {
    Setting { starts_without: &["balancing.locality_failover"], ..setting }.note(
        "A new outlierDetection also keeps calls in the caller's zone, unless \
         localityLbSetting.enabled is false. `hms export` writes both.",
    )
}

pub(super) const ISTIO: &[Setting] = &[
    TIMEOUT
        .note(RETRIES_BLOCK)
        .native(|timeout| format!("VirtualService: retries.perTryTimeout: {}", time(timeout))),
    DEADLINE.native(|deadline| format!("VirtualService: timeout: {}", time(deadline))),
    MOST_ATTEMPTS.native(|attempts| match retries(attempts) {
        // Istio rejects a policy without retries that has any other key.
        0 => "VirtualService: retries: { attempts: 0 } and no other key there; a perTryTimeout \
            becomes the route's timeout"
            .to_owned(),
        retries => format!("VirtualService: retries.attempts: {retries}"),
    }),
    BACKOFF
        .note(RETRIES_BLOCK)
        .native(|backoff| format!("VirtualService: retries.backoff: {}", time(backoff))),
    RETRY_ERRORS.note(RETRIES_BLOCK).native(|on| {
        format!(
            "VirtualService: retries.retryOn: {} 500,502,503 (gRPC: internal)",
            add_or_remove(on)
        )
    }),
    RETRY_TIMEOUTS
        .note(RETRIES_BLOCK)
        .native(|on| format!("VirtualService: retries.retryOn: {}", on_resets(on))),
    BUDGET.native(|share| format!("DestinationRule: retryBudget.percent: {}", percentage(share))),
    BALANCING.native(|choice| format!("DestinationRule: loadBalancer.simple: {}", policy(choice))),
    in_istio(CONSECUTIVE)
        .native(|count| format!("DestinationRule: outlierDetection.consecutive5xxErrors: {count}")),
    in_istio(EJECTED).native(|share| {
        format!("DestinationRule: outlierDetection.maxEjectionPercent: {}", percentage(share))
    }),
    in_istio(EJECTION).native(|ejection| {
        format!("DestinationRule: outlierDetection.baseEjectionTime: {}", time(ejection))
    }),
    in_istio(INTERVAL).native(|interval| {
        format!("DestinationRule: outlierDetection.interval: {}", time(interval))
    }),
    NO_OUTLIERS.native(|_| "DestinationRule: remove outlierDetection".to_owned()),
    Setting::new("connections.per_service", "connection limit", Callee, CONNECTIONS)
        .switches_on(&["connections.enabled"])
        .note(PER_SIDECAR)
        .native(|count| {
            format!("DestinationRule: connectionPool.tcp.maxConnections: {count} (HTTP/1.1)")
        }),
    Setting::new(
        "connections.queue",
        "limit of pending requests",
        Callee,
        Values::Counts(&[1, 4, 16, 64, 256]),
    )
    .switches_on(&["connections.enabled"])
    .native(|count| {
        format!("DestinationRule: connectionPool.http.http1MaxPendingRequests: {count}")
    })
    .weight(0.3),
    Setting::new("bulkhead.caller", "limit of concurrent requests", Callee, CONNECTIONS)
        .switches_on(&["bulkhead.enabled"])
        .note(PER_SIDECAR)
        .native(|count| format!("DestinationRule: connectionPool.http.http2MaxRequests: {count}")),
];

pub(super) const ENVOY: &[Setting] = &[
    TIMEOUT.native(|timeout| format!("route: retry_policy.per_try_timeout: {}", seconds(timeout))),
    DEADLINE.native(|deadline| format!("route: timeout: {}", seconds(deadline))),
    MOST_ATTEMPTS
        .native(|attempts| format!("route: retry_policy.num_retries: {}", retries(attempts))),
    BACKOFF.native(|backoff| {
        format!("route: retry_policy.retry_back_off.base_interval: {}", seconds(backoff))
    }),
    RETRY_ERRORS
        .native(|on| {
            format!(
                "route: retry_policy.retriable_status_codes: {} 500, 502, 503 (with \
                 retriable-status-codes in retry_on)",
                add_or_remove(on)
            )
        })
        .weight(0.5),
    RETRY_TIMEOUTS
        .native(|on| format!("route: retry_policy.retry_on: {}", on_resets(on)))
        .weight(0.5),
    BUDGET.native(|share| {
        format!(
            "cluster: circuit_breakers.thresholds.retry_budget.budget_percent.value: {}",
            percentage(share)
        )
    }),
    BALANCING.native(|choice| format!("cluster: lb_policy: {}", policy(choice))).weight(1.5),
    CONSECUTIVE.native(|count| format!("cluster: outlier_detection.consecutive_5xx: {count}")),
    EJECTED.native(|share| {
        format!("cluster: outlier_detection.max_ejection_percent: {}", percentage(share))
    }),
    EJECTION.native(|ejection| {
        format!("cluster: outlier_detection.base_ejection_time: {}", seconds(ejection))
    }),
    INTERVAL
        .native(|interval| format!("cluster: outlier_detection.interval: {}", seconds(interval))),
    NO_OUTLIERS.native(|_| "cluster: remove outlier_detection".to_owned()),
    Setting::new("bulkhead.caller", "limit of concurrent requests", Callee, CONNECTIONS)
        .switches_on(&["bulkhead.enabled"])
        .native(|count| format!("cluster: circuit_breakers.thresholds.max_requests: {count}")),
];

/// `5xx` and `gateway-error` include `reset`, so they must go with it.
fn on_resets(on: Value) -> &'static str {
    if on == ON {
        "add reset"
    } else {
        "remove reset, and list status codes in place of 5xx or gateway-error"
    }
}

/// Envoy's least request takes the better of two random replicas.
fn policy(choice: Value) -> &'static str {
    match choice {
        Value::Choice("random") => "RANDOM",
        Value::Choice("round_robin") => "ROUND_ROBIN",
        _ => "LEAST_REQUEST",
    }
}

/// A time as protobuf's JSON form has it: in seconds.
fn seconds(time: Value) -> String {
    format!("{}s", number(time).unwrap_or(0.0))
}
