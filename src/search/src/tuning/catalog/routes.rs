//! The settings of an HTTPRoute of the Gateway API, and of a gRPC service config. Neither says who
//! calls.

use hms_stack::Value;

use super::Level::{Callee, Operation};
use super::{ATTEMPTS, Setting, TIMEOUT, Values, add_or_remove, retries, time};

/// Both systems begin without retries, so a condition helps only with more attempts.
const MORE_ATTEMPTS: &[(&str, Value)] = &[("retry.attempts", Value::Integer(3))];

pub(super) const GATEWAY_API: &[Setting] = &[
    Setting { level: Callee, ..TIMEOUT }
        .goes_with(MORE_ATTEMPTS)
        .native(|timeout| format!("HTTPRoute: timeouts.backendRequest: {}", time(timeout))),
    Setting::new("deadline", "deadline", Callee, Values::Timeouts)
        .native(|deadline| format!("HTTPRoute: timeouts.request: {}", time(deadline)))
        .weight(0.5),
    // A `retry` has no conditions but status codes: it retries all errors of a connection.
    Setting::new("retry.attempts", "attempts", Callee, ATTEMPTS)
        .switches_on(&["retry.timeouts", "retry.resets"])
        .native(|attempts| match retries(attempts) {
            0 => "HTTPRoute: remove retry".to_owned(),
            retries => format!("HTTPRoute: retry.attempts: {retries}"),
        })
        .weight(2.0),
    Setting::new("retry.pause", "backoff", Callee, Values::Millis(&[10, 25, 50, 100, 250]))
        .also_sets(&["retry.pause_max"])
        .native(|backoff| format!("HTTPRoute: retry.backoff: {}", time(backoff)))
        .weight(0.3),
    Setting::new("retry.errors", "retry on errors", Callee, Values::Switch)
        .goes_with(MORE_ATTEMPTS)
        .native(|on| format!("HTTPRoute: retry.codes: {} 500, 502, 503, 504", add_or_remove(on)))
        .weight(2.0),
];

/// Without `timeout`: grpcio 1.86 ends it up to 2 s early (grpc/grpc#34547), so that one of 1 s fails
/// every call.
pub(super) const GRPC: &[Setting] = &[
    Setting::new("retry.attempts", "attempts", Operation, ATTEMPTS)
        .native(|attempts| match retries(attempts) {
            0 => "methodConfig: remove retryPolicy".to_owned(),
            _ => format!("methodConfig: retryPolicy.maxAttempts: {attempts}"),
        })
        .weight(2.0),
    Setting::new("retry.errors", "retry on errors", Operation, Values::Switch)
        .goes_with(MORE_ATTEMPTS)
        .native(|on| {
            let change = add_or_remove(on);
            format!("methodConfig: retryPolicy.retryableStatusCodes: {change} UNKNOWN, INTERNAL")
        })
        .weight(2.0),
    Setting::new("balancing.choice", "load balancing", Callee, Values::Choices(&["round_robin"]))
        .native(|_| "loadBalancingConfig: round_robin".to_owned())
        .weight(0.5),
];
