//! Parameters that have no effect because of other parameters.

pub mod dependencies;

use self::dependencies::idle;
use crate::{Tunable, Value};

/// Parameters of the backoff before a retry.
pub const OF_BACKOFF: [&str; 4] =
    ["retry.pause", "retry.factor", "retry.pause_max", "retry.jitter"];

/// Parameters that matter only while a number is above a value: the parameters, the number, and
/// that value.
const ABOVE: [(&[&str], &str, f64); 8] = [
    (&OF_BACKOFF, "retry.attempts", 1.0),
    (&["active_check.error_limit"], "active_check.observe", 0.0),
    (
        &["supervisor.probe_every", "supervisor.probe_failures", "supervisor.verify_successes"],
        "supervisor.verify",
        0.0,
    ),
    (
        &[
            "probes.liveness_period_seconds",
            "probes.liveness_timeout_seconds",
            "probes.liveness_initial_delay_seconds",
            "probes.liveness_failure_threshold",
        ],
        "probes.liveness",
        0.0,
    ),
    (
        &[
            "probes.readiness_period_seconds",
            "probes.readiness_timeout_seconds",
            "probes.readiness_initial_delay_seconds",
            "probes.readiness_failure_threshold",
            "probes.readiness_success_threshold",
        ],
        "probes.readiness",
        0.0,
    ),
    (
        &[
            "probes.startup_period_seconds",
            "probes.startup_timeout_seconds",
            "probes.startup_initial_delay_seconds",
            "probes.startup_failure_threshold",
        ],
        "probes.startup",
        0.0,
    ),
    (&["shedding.margin"], "shedding.by_deadline", 0.0),
    (
        &["shedding.target", "shedding.target_services", "shedding.interval"],
        "shedding.by_delay",
        0.0,
    ),
];

/// What a contract decides in place of these parameters.
const BY_CONTRACT: [&str; 3] = ["health.heartbeat", "health.detector", "health.chen_alpha"];

/// Why a parameter has no effect in the stack that has `all` these values; `None` if it has one.
pub fn by_stack(all: &[(Tunable, Value)], name: &str) -> Option<String> {
    if let Some((on, value)) = idle(all, name) {
        return Some(format!("`{on}` is {value}"));
    }
    let value =
        |name: &str| all.iter().find(|(tunable, _)| tunable.name == name).map(|(_, value)| *value);
    if BY_CONTRACT.contains(&name) && value("contract.enabled") == Some(Value::Switch(true)) {
        return Some("the contract decides it (`contract.enabled` is true)".to_owned());
    }
    // Delay and priority share their target: it matters while either is on.
    if value("shedding.by_priority") == Some(Value::Switch(true)) && name.starts_with("shedding.") {
        return None;
    }
    let (_, on, above) = ABOVE.into_iter().find(|(names, _, _)| names.contains(&name))?;
    let present = value(on)?;
    let number = crate::parameters::number(present)?;
    (number <= above).then(|| format!("`{on}` is {present}"))
}
