//! The parameters of a stack configuration by name: reading and replacing their values.

pub use hms_stack::document::parameters;
use hms_stack::{Configuration, Tunable, Value, Visitor};

/// The parameters that people set first. References and forms begin with them.
pub const COMMON: [&str; 42] = [
    "health.mode",
    "health.heartbeat",
    "health.detector",
    "health.threshold",
    "health.pause",
    "checks.every",
    "checks.bad_in_a_row",
    "checks.error_ratio",
    "supervisor.probe_every",
    "supervisor.probe_failures",
    "supervisor.start_timeout",
    "supervisor.shutdown",
    "supervisor.backoff",
    "supervisor.backoff_max",
    "guard.share",
    "placement.patience",
    "coordination.enabled",
    "coordination.voters",
    "state.checkpoint_every",
    "state.acknowledge",
    "breaker.enabled",
    "breaker.failure_ratio",
    "breaker.open",
    "retry.attempts",
    "retry.pause",
    "retry.errors",
    "retry.timeouts",
    "retry_budget.share",
    "hedge.enabled",
    "balancing.choice",
    "outlier.enabled",
    "outlier.consecutive",
    "outlier.ejection",
    "outlier.ejected_share",
    "shedding.enabled",
    "shedding.target",
    "probes.liveness_period_seconds",
    "probes.liveness_failure_threshold",
    "probes.readiness_period_seconds",
    "active_check.interval",
    "active_check.fall",
    "connections.per_service",
];

/// A parameter's value in a configuration.
pub fn value_of(configuration: &Configuration, name: &str) -> Option<Value> {
    parameters(configuration)
        .into_iter()
        .find(|(tunable, _)| tunable.name == name)
        .map(|(_, value)| value)
}

/// The configuration with other values for some parameters; the caller must pass valid values.
pub fn with_values(configuration: &Configuration, values: &[(&str, Value)]) -> Configuration {
    struct Assign<'a>(&'a [(&'a str, Value)]);
    impl Visitor for Assign<'_> {
        fn visit(&mut self, tunable: &Tunable, value: &mut Value) {
            if let Some((_, new)) = self.0.iter().find(|(name, _)| *name == tunable.name) {
                *value = *new;
            }
        }
    }
    let mut changed = configuration.clone();
    if !values.is_empty() {
        changed.walk(&mut Assign(values));
    }
    changed
}

/// A value as a number for comparing: durations in seconds, switches 0 and 1; names have none.
pub fn number(value: Value) -> Option<f64> {
    match value {
        Value::Duration(duration) => Some(duration.as_secs_f64()),
        Value::Integer(count) => Some(f64::from(count)),
        Value::Real(number) => Some(number),
        Value::Switch(on) => Some(f64::from(u8::from(on))),
        Value::Choice(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_common_parameter_exists() {
        for name in COMMON {
            assert!(value_of(&Configuration::default(), name).is_some(), "{name}");
        }
    }
}
