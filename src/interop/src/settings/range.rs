//! Keeps imported values within the ranges that their parameters declare.

use hms_settings::Value::{Duration, Integer, Real};

use super::Value;

/// The nearest value that a stack file allows.
pub(super) fn within_range(key: &str, value: &Value) -> Value {
    match (value, hms_settings::tunable(key).map(|tunable| (tunable.low, tunable.high))) {
        (&Value::Integer(count), Some((Integer(least), Integer(most)))) => {
            // The most attempts mean that a stack states no number.
            let most = if key == "retry.attempts" { most - 1 } else { most };
            Value::Integer(count.clamp(least, most))
        }
        (&Value::Real(number), Some((Real(least), Real(most)))) => {
            Value::Real(number.clamp(least, most))
        }
        (&Value::Duration(time), Some((Duration(least), Duration(most)))) => {
            Value::Duration(time.clamp(least, most))
        }
        _ => value.clone(),
    }
}
