//! Units, and values as people read them.

use hms_machine::format::{decimals_for, in_latency_unit, rounded};

use crate::{Value, setting};

/// The unit of a plain number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unit {
    /// A count of these.
    Of(&'static str),
    /// A share of one.
    Share,
    /// A factor.
    Times,
}

/// A value of the setting `name` with its unit: `200 ms`, `10 %`, `3 failed probes`, `on`.
pub fn value_text(name: &str, value: Value) -> String {
    let number = match value {
        Value::Switch(on) => return if on { "on" } else { "off" }.to_owned(),
        Value::Choice(choice) => return choice.replace('_', " "),
        Value::Duration(time) => return time_text(time.as_secs_f64()),
        Value::Integer(count) => f64::from(count),
        Value::Real(number) => number,
    };
    match setting(name).and_then(|setting| setting.unit) {
        Some(Unit::Of(things)) if number == 1.0 => format!("1 {}", singular(things)),
        Some(Unit::Of(things)) => format!("{} {things}", digits(number)),
        Some(Unit::Share) => format!("{} %", digits(100.0 * number)),
        Some(Unit::Times) => format!("{} times", digits(number)),
        None => digits(number),
    }
}

fn digits(number: f64) -> String {
    rounded(number, decimals_for(number, 3))
}

fn time_text(seconds: f64) -> String {
    let (number, unit) = match seconds {
        0.0 => (0.0, "s"),
        ..120.0 => in_latency_unit(seconds),
        ..3_600.0 => (seconds / 60.0, "min"),
        ..172_800.0 => (seconds / 3_600.0, "h"),
        _ => (seconds / 86_400.0, "d"),
    };
    format!("{} {unit}", digits(number))
}

/// A unit with its first plural in the singular: `failure in a row`.
fn singular(things: &str) -> String {
    if things == "series" || things.starts_with("times ") {
        return things.to_owned();
    }
    let words = format!("{things} ");
    let endings = [("ies ", "y "), ("shes ", "sh ")];
    let (plural, one) =
        endings.into_iter().find(|(plural, _)| words.contains(plural)).unwrap_or(("s ", " "));
    words.replacen(plural, one, 1).trim_end().to_owned()
}
