//! The units of plain numbers, as forms show them.

use hms_machine::format::rounded;
use hms_settings::{Unit, setting};
use hms_stack::Value;

fn measure(name: &str) -> Option<Unit> {
    setting(name)?.unit
}

/// What stands behind a value that is written as a plain number: `heartbeats`, `= 10 %`, `times`.
/// Empty without a unit.
pub(super) fn behind(name: &str, value: Value) -> String {
    match (measure(name), value) {
        (Some(Unit::Of(thing)), _) => thing.to_owned(),
        (Some(Unit::Times), _) => "times".to_owned(),
        (Some(Unit::Share), Value::Real(share)) => {
            format!("= {} %", rounded(share * 100.0, 3))
        }
        (Some(Unit::Share) | None, _) => String::new(),
    }
}

/// A value of a parameter, given as a configuration has it, with its unit for reading.
pub fn with_measure(name: &str, text: &str) -> String {
    let number = text.parse::<f64>().is_ok();
    match measure(name).filter(|_| number) {
        Some(Unit::Of(thing)) => format!("{text} {thing}"),
        Some(Unit::Times) => format!("{text} times"),
        Some(Unit::Share) | None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_is_read_with_what_it_counts() {
        assert_eq!(with_measure("health.window", "200"), "200 heartbeats");
        assert_eq!(with_measure("retry.factor", "2"), "2 times");
        assert_eq!(with_measure("health.heartbeat", "100ms"), "100ms");
        assert_eq!(with_measure("health.window", "–"), "–");
        assert_eq!(behind("retry_budget.share", Value::Real(0.1)), "= 10 %");
        assert_eq!(behind("health.threshold", Value::Real(8.0)), "");
    }
}
