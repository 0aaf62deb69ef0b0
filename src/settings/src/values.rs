//! The candidate values of a setting.

use hms_machine::Duration;

use crate::{ON, Value};

/// Timeouts and deadlines in milliseconds, each about 1.5 times the one before.
const TIMEOUTS: &[u64] = &[
    10, 25, 50, 75, 100, 150, 250, 400, 500, 750, 1_000, 1_500, 2_000, 3_000, 5_000, 10_000,
    20_000, 30_000, 60_000,
];

/// The values that a setting may take.
#[derive(Clone, Copy, Debug)]
pub enum Values {
    /// On or off.
    Switch,
    /// Only off: a mechanism is switched on by giving one of its settings a value.
    Off,
    /// Whole numbers.
    Counts(&'static [u32]),
    /// From 0 to 1.
    Shares(&'static [f64]),
    /// Names.
    Choices(&'static [&'static str]),
    /// Times in milliseconds.
    Millis(&'static [u64]),
    /// Times from 10 ms to a minute, as far as clients wait for them.
    Timeouts,
    /// Up to twice the baseline's replicas.
    MoreReplicas,
    /// Round values around the baseline's.
    Around,
}

impl Values {
    /// All of them, as far as they do not depend on the scenario or the baseline.
    pub fn listed(self) -> Vec<Value> {
        let millis = |times: &[u64]| {
            times.iter().map(|time| Value::Duration(Duration::from_millis(*time))).collect()
        };
        match self {
            Values::Switch => vec![Value::Switch(false), ON],
            Values::Off => vec![Value::Switch(false)],
            Values::Counts(counts) => counts.iter().copied().map(Value::Integer).collect(),
            Values::Shares(shares) => shares.iter().copied().map(Value::Real).collect(),
            Values::Choices(names) => names.iter().copied().map(Value::Choice).collect(),
            Values::Millis(times) => millis(times),
            Values::Timeouts => millis(TIMEOUTS),
            Values::MoreReplicas | Values::Around => Vec::new(),
        }
    }
}
