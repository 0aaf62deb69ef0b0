//! The settings of stacks that run in the caller: resilience4j, and the components of HMS itself.

use super::Level::{Call, Callee};
use super::{ATTEMPTS, CONNECTIONS, REPLICAS, Setting, TIMEOUT, Values, percentage, time};

const MOST_ATTEMPTS: Setting =
    Setting::new("retry.attempts", "attempts", Call, ATTEMPTS).weight(2.0);
const BACKOFF: Setting = Setting::new(
    "retry.pause",
    "backoff",
    Call,
    Values::Millis(&[10, 25, 50, 100, 250, 500, 1_000]),
);
const FAILURE_RATIO: Setting = Setting::new(
    "breaker.failure_ratio",
    "breaker error threshold",
    Call,
    Values::Shares(&[0.1, 0.25, 0.5, 0.75, 0.9, 1.0]),
);
const MINIMUM_CALLS: Setting = Setting::new(
    "breaker.minimum_calls",
    "breaker minimum calls",
    Call,
    Values::Counts(&[5, 10, 20, 50, 100]),
)
.weight(0.5);
const OPEN: Setting = Setting::new(
    "breaker.open",
    "breaker open time",
    Call,
    Values::Millis(&[250, 1_000, 2_000, 5_000, 10_000, 30_000]),
);
const BULKHEAD: Setting =
    Setting::new("bulkhead.caller", "limit of concurrent requests", Call, CONNECTIONS);

pub(super) const RESILIENCE4J: &[Setting] = &[
    TIMEOUT.native(|timeout| format!("timelimiter: timeoutDuration: {}", time(timeout))),
    MOST_ATTEMPTS.native(|attempts| format!("retry: maxAttempts: {attempts}")),
    BACKOFF.native(|backoff| format!("retry: waitDuration: {}", time(backoff))),
    FAILURE_RATIO
        .native(|share| format!("circuitbreaker: failureRateThreshold: {}", percentage(share))),
    MINIMUM_CALLS.native(|count| format!("circuitbreaker: minimumNumberOfCalls: {count}")),
    OPEN.native(|open| format!("circuitbreaker: waitDurationInOpenState: {}", time(open))),
    BULKHEAD.native(|count| format!("bulkhead: maxConcurrentCalls: {count}")),
];

/// For a baseline that names no system: the main settings of each component, by the switch of the
/// component.
pub(super) const BY_COMPONENT: &[(&str, &[Setting])] = &[
    ("retry.enabled", &[TIMEOUT, MOST_ATTEMPTS, BACKOFF.weight(0.5)]),
    (
        "retry_budget.enabled",
        &[Setting::new(
            "retry_budget.share",
            "retry budget",
            Callee,
            Values::Shares(&[0.05, 0.1, 0.2, 0.5]),
        )],
    ),
    ("breaker.enabled", &[FAILURE_RATIO.weight(0.5), MINIMUM_CALLS.weight(0.3), OPEN.weight(0.3)]),
    (
        "outlier.enabled",
        &[
            Setting::new(
                "outlier.consecutive",
                "consecutive errors before ejection",
                Callee,
                Values::Counts(&[1, 2, 3, 5, 10, 20]),
            ),
            Setting::new(
                "outlier.ejected_share",
                "limit of ejected replicas",
                Callee,
                Values::Shares(&[0.1, 0.34, 0.5, 0.67, 1.0]),
            ),
        ],
    ),
    ("bulkhead.enabled", &[BULKHEAD.weight(0.5)]),
    (
        "hedge.enabled",
        &[Setting::new(
            "hedge.share",
            "limit of hedged requests",
            Call,
            Values::Shares(&[0.01, 0.02, 0.05, 0.1, 0.2]),
        )],
    ),
    ("supervisor.enabled", &[REPLICAS.weight(0.5)]),
];
