//! The settings of HAProxy and nginx. Both configure a backend as a whole, whoever calls it.

use hms_stack::Value;

use super::Level::Callee;
use super::{ATTEMPTS, ON, Setting, TIMEOUT, Values, add_or_remove, retries, time};

const CHECKS: &[&str] = &["active_check.enabled"];
const CONNECTIONS: &[&str] = &["connections.enabled"];

const BACKEND_TIMEOUT: Setting = Setting { level: Callee, ..TIMEOUT };
const CONNECT_TIMEOUT: Setting = Setting::new(
    "connect_timeout",
    "connect timeout",
    Callee,
    Values::Millis(&[50, 100, 250, 500, 1_000]),
)
.weight(0.5);
const MOST_ATTEMPTS: Setting =
    Setting::new("retry.attempts", "attempts", Callee, ATTEMPTS).weight(2.0);
const RETRY_ERRORS: Setting =
    Setting::new("retry.errors", "retry on errors", Callee, Values::Switch).weight(2.0);
const RETRY_TIMEOUTS: Setting =
    Setting::new("retry.timeouts", "retry on timeouts", Callee, Values::Switch).weight(1.5);
const BALANCING: Setting = Setting::new(
    "balancing.choice",
    "load balancing",
    Callee,
    Values::Choices(&["round_robin", "power_of_two", "least_outstanding"]),
);
const PER_REPLICA: Setting = Setting::new(
    "connections.per_replica",
    "connection limit per replica",
    Callee,
    super::CONNECTIONS,
)
.switches_on(CONNECTIONS)
.note("Each proxy counts this limit for itself, so check it again when their number changes.")
.weight(2.0);

const REDISPATCH: &[(&str, Value)] = &[("balancing.retry_target", Value::Choice("other"))];
const RETRY_ON: &str = "A retry-on line replaces HAProxy's default, so keep conn-failure in it.";

pub(super) const HAPROXY: &[Setting] = &[
    Setting::new(
        "balancing.retry_target",
        "replica that a retry goes to",
        Callee,
        Values::Choices(&["same", "other"]),
    )
    .native(|target| {
        format!(
            "backend: {}",
            if target == Value::Choice("same") {
                "no option redispatch"
            } else {
                "option redispatch 1"
            }
        )
    })
    .weight(2.0),
    BACKEND_TIMEOUT.native(|timeout| format!("backend: timeout server {}", time(timeout))),
    CONNECT_TIMEOUT.native(|timeout| format!("backend: timeout connect {}", time(timeout))),
    MOST_ATTEMPTS.native(|attempts| format!("backend: retries {}", retries(attempts))),
    RETRY_ERRORS
        .note(RETRY_ON)
        .goes_with(REDISPATCH)
        .native(|on| format!("backend: retry-on: {} 500 503", add_or_remove(on))),
    RETRY_TIMEOUTS
        .note(RETRY_ON)
        .goes_with(REDISPATCH)
        .native(|on| format!("backend: retry-on: {} response-timeout", add_or_remove(on))),
    Setting::new("retry.resets", "retry on resets", Callee, Values::Switch)
        .note(RETRY_ON)
        .native(|on| format!("backend: retry-on: {} empty-response", add_or_remove(on)))
        .weight(0.5),
    BALANCING.native(|choice| {
        format!("backend: balance {}", by_choice(choice, ["roundrobin", "random(2)", "leastconn"]))
    }),
    Setting::new(
        "active_check.interval",
        "health check interval",
        Callee,
        Values::Millis(&[250, 500, 1_000, 2_000, 5_000]),
    )
    .switches_on(CHECKS)
    .native(|interval| format!("server: check inter {}", time(interval)))
    .weight(1.5),
    Setting::new(
        "active_check.fall",
        "health check failure threshold",
        Callee,
        Values::Counts(&[1, 2, 3, 5]),
    )
    .switches_on(CHECKS)
    .native(|count| format!("server: check fall {count}"))
    .weight(0.4),
    Setting::new(
        "active_check.rise",
        "health check success threshold",
        Callee,
        Values::Counts(&[1, 2, 5, 10]),
    )
    .switches_on(CHECKS)
    .native(|count| format!("server: check rise {count}"))
    .weight(0.3),
    Setting::new(
        "active_check.error_limit",
        "consecutive errors before ejection",
        Callee,
        Values::Counts(&[2, 3, 5, 10, 20]),
    )
    .switches_on(&["active_check.enabled", "active_check.observe"])
    .native(|count| format!("server: check observe layer7 error-limit {count} on-error mark-down")),
    PER_REPLICA.native(|count| format!("server: maxconn {count}")),
    Setting::new("connections.queue_timeout", "queue timeout", Callee, Values::Timeouts)
        .switches_on(CONNECTIONS)
        .native(|timeout| format!("backend: timeout queue {}", time(timeout)))
        .weight(0.7),
];

pub(super) const NGINX: &[Setting] = &[
    BACKEND_TIMEOUT.native(|timeout| format!("location: proxy_read_timeout {};", time(timeout))),
    CONNECT_TIMEOUT.native(|timeout| format!("location: proxy_connect_timeout {};", time(timeout))),
    MOST_ATTEMPTS.native(|attempts| format!("location: proxy_next_upstream_tries {attempts};")),
    // An error that is retried also counts against its server, and by default one is enough to take
    // the server out.
    RETRY_ERRORS.goes_with(&[("passive_check.max_fails", Value::Integer(5))]).native(|on| {
        format!("location: proxy_next_upstream: {} http_500 http_503", add_or_remove(on))
    }),
    RETRY_TIMEOUTS
        .native(|on| format!("location: proxy_next_upstream: {} timeout", add_or_remove(on))),
    BALANCING.native(|choice| {
        format!(
            "upstream: {}",
            by_choice(
                choice,
                ["remove the balancing method", "random two least_conn;", "least_conn;"]
            )
        )
    }),
    Setting::new(
        "passive_check.max_fails",
        "failures before ejection",
        Callee,
        Values::Counts(&[1, 2, 3, 5, 10, 20]),
    )
    .switches_on(&["passive_check.enabled"])
    .native(|count| format!("server: max_fails={count}")),
    Setting::new(
        "passive_check.fail_timeout",
        "ejection time",
        Callee,
        Values::Millis(&[1_000, 2_000, 5_000, 10_000, 30_000]),
    )
    .switches_on(&["passive_check.enabled"])
    .native(|timeout| format!("server: fail_timeout={}", time(timeout))),
    Setting::new("passive_check.enabled", "ejection", Callee, Values::Switch)
        .native(|on| format!("server: max_fails={}", u8::from(on == ON))),
    PER_REPLICA.native(|count| format!("server: max_conns={count}")),
];

/// The system's name of a value of [`BALANCING`], from the names in the same order.
fn by_choice(
    choice: Value,
    [round_robin, power_of_two, least_outstanding]: [&'static str; 3],
) -> &'static str {
    match choice {
        Value::Choice("round_robin") => round_robin,
        Value::Choice("power_of_two") => power_of_two,
        _ => least_outstanding,
    }
}
