//! Figures in words: numbers with their units, as short as they can be read, and what they mean.

use hms_machine::Instant;
use hms_machine::format::{self, rounded, three_digits_or_exponent};
use hms_results::Table;
use hms_trial::{DEFINITIONS, Unit};

/// What stands for a value that there is not.
pub const NOTHING: &str = "–";

/// A value with its unit, as short as it can be read.
pub fn figure(value: Option<f64>, unit: Unit) -> String {
    let Some(value) = value.filter(|value| value.is_finite()) else { return NOTHING.to_owned() };
    let number = three_digits_or_exponent(value);
    match unit {
        Unit::Ratio => percent(value),
        Unit::Seconds => seconds(value),
        Unit::Count => format!("{value:.0}"),
        Unit::PerSecond => format!("{number}/s"),
        Unit::PerNodeHour => format!("{number} per node-hour"),
        Unit::PerNodeSecond => format!("{number}/s per node"),
        Unit::BytesPerNodeSecond => format!("{number} B/s per node"),
        Unit::PerCall => format!("{number} per call"),
        Unit::ReplicaSeconds => format!("{number} replica-seconds"),
    }
}

/// A value with its unit, which is given by its symbol as tables have it.
pub fn with_unit(value: f64, symbol: &str) -> String {
    if !value.is_finite() {
        return NOTHING.to_owned();
    }
    let mut units =
        DEFINITIONS.iter().map(|definition| definition.unit).filter(|unit| *unit != Unit::Count);
    match units.find(|unit| unit.symbol() == symbol) {
        Some(unit) => figure(Some(value), unit),
        None => {
            let number = if value.fract() == 0.0 && value.abs() < 1e9 {
                format!("{value:.0}")
            } else {
                three_digits_or_exponent(value)
            };
            if symbol.is_empty() || symbol == Unit::Count.symbol() {
                number
            } else {
                format!("{number} {symbol}")
            }
        }
    }
}

/// A share in percent, with enough nines to distinguish it from one.
pub fn percent(share: f64) -> String {
    let decimals = if share > 0.999 && share < 1.0 { 4 } else { 2 };
    format::percent(share, decimals)
}

/// A time in the unit that suits it.
pub fn seconds(value: f64) -> String {
    let (scaled, unit) = match value.abs() {
        size if size == 0.0 || size >= 1.0 => (value, "s"),
        size if size >= 1e-3 => (value * 1e3, "ms"),
        _ => (value * 1e6, "µs"),
    };
    format!("{} {unit}", three_digits_or_exponent(scaled))
}

/// An instant of a run in seconds, as on the axes of charts and lanes.
pub fn clock(instant: Instant) -> String {
    format!("{} s", rounded(instant.as_secs_f64(), 3))
}

/// What a figure means: the definition that the command, the tables and the reference use as well.
/// For a tail of an objective (`quantile(0.95, goodput)`) or a constraint on one
/// (`state_lost <= base`) it is that of the objective.
pub fn meaning(name: &str) -> &'static str {
    let objective = |name: &str| {
        DEFINITIONS
            .iter()
            .find(|definition| definition.name == name)
            .map(|definition| definition.help)
    };
    let column = || {
        let columns = [Table::Incidents, Table::Series].into_iter().flat_map(Table::columns);
        columns.into_iter().find(|column| column.name == name).map(|column| column.help)
    };
    let within = || {
        name.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_')
            .find_map(objective)
    };
    objective(name).or_else(column).or_else(within).unwrap_or_default()
}

/// What a time of incidents means, as objectives count it.
pub fn meaning_of_time(column: &str) -> String {
    // Its description has its own rule for censored times.
    if column == "restore_s" {
        return meaning(column).to_owned();
    }
    // The description of the outage continues that of its start.
    let begin = if column == "client_outage_s" { meaning("suffered_ns") } else { "" };
    let counted =
        "A censored time (never detected, never recovered) counts as the length of the run.";
    format!("{begin} {} {counted}", meaning(column)).trim_start().to_owned()
}

/// Why service can count as restored before the repair is complete.
pub const SERVED: &str = "Requests that are sent from then on succeed: another replica takes \
    them, or they wait or retry until the replica works.";
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn figures_are_short_and_have_units() {
        assert_eq!(figure(Some(0.999_95), Unit::Ratio), "99.9950 %");
        assert_eq!(figure(Some(1.0), Unit::Ratio), "100.00 %");
        assert_eq!(figure(Some(0.0125), Unit::Seconds), "12.5 ms");
        assert_eq!(figure(Some(297.4), Unit::PerSecond), "297/s");
        assert_eq!(with_unit(0.0, "1/(node h)"), "0 per node-hour");
        assert_eq!(
            (figure(None, Unit::Count), figure(Some(f64::NAN), Unit::Seconds)),
            ("–".to_owned(), "–".to_owned())
        );
        assert_eq!(seconds(0.0), "0 s");
    }

    #[test]
    fn values_have_the_unit_of_their_column() {
        assert_eq!(with_unit(0.0125, "ratio"), "1.25 %");
        assert_eq!(with_unit(0.25, "s"), "250 ms");
        assert_eq!((with_unit(3.0, ""), with_unit(3.0, "count")), ("3".to_owned(), "3".to_owned()));
        assert_eq!(with_unit(1.25, "times the least known"), "1.25 times the least known");
        assert_eq!(with_unit(f64::NAN, "s"), "–");
    }

    #[test]
    fn instants_are_in_seconds_like_the_axes_beside_them() {
        let at = |millis: u64| clock(Instant::from_nanos(millis * 1_000_000));
        assert_eq!([at(0), at(80_000), at(44_120), at(100)], ["0 s", "80 s", "44.12 s", "0.1 s"]);
    }

    #[test]
    fn an_objective_and_a_column_have_one_meaning_each() {
        assert!(meaning("client_loss").len() > 10 && meaning("restored_ns").len() > 10);
        assert_eq!(meaning("quantile(0.95, goodput)"), meaning("goodput"));
        assert_eq!(meaning("state_lost <= base"), meaning("state_lost"));
        assert_eq!(meaning("no such figure"), "");
    }
}
