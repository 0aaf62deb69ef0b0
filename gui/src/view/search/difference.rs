//! Differences of a candidate from other configurations.

use hms_stack::Configuration;

use crate::view::form::{Field, Form, stored_value, with_measure};

/// A parameter of a candidate beside another configuration's.
#[derive(Clone, Debug, PartialEq)]
pub struct Differing {
    /// The parameter.
    pub name: String,
    /// What it does.
    pub help: &'static str,
    /// The candidate's value, for reading.
    pub candidate: String,
    /// The other configurations' values, in their order.
    pub others: Vec<String>,
    /// Which of them differ from the candidate's.
    pub differs: Vec<bool>,
}

/// A candidate's parameters, as its table has them, beside those of other configurations.
pub fn differences(parameters: &[(String, String)], others: &[&Configuration]) -> Vec<Differing> {
    let forms: Vec<Form> = others.iter().map(|other| Form::of(other)).collect();
    let row = |(name, text): &(String, String)| {
        // Only a configuration with a script has the script's parameters.
        let fields: Vec<Option<&Field>> = forms
            .iter()
            .map(|form| form.fields.iter().find(|field| field.tunable.name == name))
            .collect();
        let tunable = &fields.iter().flatten().next()?.tunable;
        let value = stored_value(tunable, text)?;
        let shown = |field: &Field| with_measure(name, &field.value.to_string());
        Some(Differing {
            name: name.clone(),
            help: tunable.help,
            candidate: with_measure(name, &value.to_string()),
            others: fields.iter().map(|field| field.map_or("none".to_owned(), shown)).collect(),
            differs: fields
                .iter()
                .map(|field| field.is_none_or(|field| field.value != value))
                .collect(),
        })
    };
    parameters.iter().filter_map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_candidate_is_held_against_each_configuration() {
        let parameters = [
            ("health.heartbeat".to_owned(), "0.25".to_owned()),
            ("gone.parameter".to_owned(), "1".to_owned()),
        ];
        let default = Configuration::default();
        let mut other = Configuration::default();
        other.health.heartbeat = hms_machine::Duration::from_millis(250);
        let rows = differences(&parameters, &[&default, &other]);
        assert_eq!(rows.len(), 1);
        assert_eq!(
            (rows[0].candidate.as_str(), rows[0].differs.as_slice()),
            ("250ms", &[true, false][..])
        );
    }
}
