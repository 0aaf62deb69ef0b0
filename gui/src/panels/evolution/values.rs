//! Values of a search's columns for reading, with their units.

use hms_inputs::parameters::parameters;
use hms_machine::format::three_digits_or_exponent;
use hms_results::Columns;
use hms_stack::{Configuration, Tunable, Value};

use crate::figures::with_unit;
use crate::view::form::{stored_value, with_measure};
use crate::view::search::is_constraint;

/// Knows the parameters of the stack, whose stored values are plain numbers.
pub(super) struct Values {
    tunables: Vec<Tunable>,
}

impl Default for Values {
    fn default() -> Self {
        Values {
            tunables: parameters(&Configuration::default())
                .into_iter()
                .map(|(tunable, _)| tunable)
                .collect(),
        }
    }
}

impl Values {
    /// A value of a column.
    pub(super) fn text(&self, columns: &Columns, name: &str, value: f64) -> String {
        // The column of a constraint has the distance to its limit, not the value of its objective.
        if is_constraint(name) && value.is_finite() {
            return if value <= 0.0 { "met".to_owned() } else { "missed".to_owned() };
        }
        match self.tunables.iter().find(|tunable| tunable.name == name) {
            Some(tunable) => parameter(tunable, value),
            None => with_unit(value, columns.notes.get(name).map_or("", |note| note.unit.as_str())),
        }
    }
}

/// A stored value as a configuration has it: `250ms` for 0.25.
fn parameter(tunable: &Tunable, value: f64) -> String {
    match stored_value(tunable, &value.to_string()).filter(|_| value.is_finite()) {
        Some(Value::Real(number)) => with_measure(tunable.name, &three_digits_or_exponent(number)),
        Some(value) => with_measure(tunable.name, &value.to_string()),
        None => with_unit(value, ""),
    }
}

#[cfg(test)]
mod tests {
    use hms_results::Note;

    use super::*;

    #[test]
    fn parameters_are_written_as_in_a_configuration() {
        let mut columns = Columns::default();
        let note = Note { unit: "s".to_owned(), help: "How long.".to_owned(), role: None };
        columns.notes.insert("detection_p99".to_owned(), note);
        let values = Values::default();
        assert_eq!(values.text(&columns, "health.heartbeat", 0.25), "250ms");
        assert_eq!(values.text(&columns, "health.enabled", 0.0), "false");
        assert_eq!(values.text(&columns, "health.heartbeat", f64::NAN), "–");
        assert_eq!(values.text(&columns, "detection_p99", 2.0), "2.00 s");
        assert_eq!(values.text(&columns, "health.window", 200.0), "200 heartbeats");
        let constraint = |distance| values.text(&columns, "false_positives <= 1", distance);
        assert_eq!([constraint(-1.0), constraint(0.2)], ["met", "missed"]);
    }
}
