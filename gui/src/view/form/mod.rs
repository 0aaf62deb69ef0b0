//! The parameters of a stack as a form. It is built from the walk over them, and writes single
//! values back into the text, whose comments and order are kept.

mod units;

use hms_inputs::parameters::parameters;
use hms_machine::Duration;
use hms_search::idle;
use hms_stack::{Configuration, Tunable, Value};
use hms_trial::literal;
use hms_trial::settings::render_tables;
use toml_edit::{DocumentMut, Item, Table};

pub use units::with_measure;

/// A parameter and its value.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Field {
    /// The definition of the parameter.
    pub tunable: Tunable,
    /// Its value in the draft.
    pub value: Value,
    /// The parameter because of which it has no effect, with its value; none if it has one.
    pub idle: Option<(&'static str, Value)>,
}

impl Field {
    /// The component that it belongs to.
    pub fn component(&self) -> &'static str {
        self.tunable.name.split_once('.').map_or("", |(component, _)| component)
    }

    /// Its name within the component.
    pub fn parameter(&self) -> &'static str {
        self.tunable.name.split_once('.').map_or(self.tunable.name, |(_, parameter)| parameter)
    }

    /// Whether its value differs from the default.
    pub fn is_changed(&self) -> bool {
        self.value != self.tunable.default
    }

    /// Why it has no effect, if it has none.
    pub fn reason(&self) -> Option<String> {
        self.idle.map(|(name, value)| format!("No effect while `{name}` is {value}."))
    }

    /// What stands behind its value if that is a plain number: what it counts, or the share in
    /// percent.
    pub fn unit(&self) -> String {
        units::behind(self.tunable.name, self.value)
    }

    /// Range and default, for reading.
    pub fn range(&self) -> String {
        match self.tunable.default {
            Value::Switch(_) => format!("default {}", self.tunable.default),
            Value::Choice(_) => {
                format!("{}; default {}", self.tunable.choices.join(", "), self.tunable.default)
            }
            Value::Duration(_) | Value::Integer(_) | Value::Real(_) => {
                let high = with_measure(self.tunable.name, &self.tunable.high.to_string());
                format!("{} to {high}, default {}", self.tunable.low, self.tunable.default)
            }
        }
    }
}

/// Every parameter, in the order of the walk.
#[derive(Clone, Debug, PartialEq)]
pub struct Form {
    /// The parameters.
    pub fields: Vec<Field>,
}

impl Default for Form {
    fn default() -> Self {
        Form::of(&Configuration::default())
    }
}

impl Form {
    /// The form of a configuration.
    pub fn of(configuration: &Configuration) -> Form {
        let all = parameters(configuration);
        let field = |(tunable, value): &(Tunable, Value)| Field {
            tunable: *tunable,
            value: *value,
            idle: idle(&all, tunable.name),
        };
        Form { fields: all.iter().map(field).collect() }
    }

    /// Names of the components, in order.
    pub fn components(&self) -> Vec<&'static str> {
        let mut names: Vec<&'static str> = self.fields.iter().map(Field::component).collect();
        names.dedup();
        names
    }
}

/// `text` with one parameter set to `value`. Comments, order and everything else are kept. `None`
/// if the text is not valid TOML, which the user has to correct first.
pub fn set(text: &str, tunable: &Tunable, value: Value) -> Option<String> {
    let (component, parameter) = tunable.name.split_once('.')?;
    let mut document: DocumentMut = text.parse().ok()?;
    if !document.contains_key("version") {
        document.insert("version", toml_edit::value(1));
    }
    let table =
        document.entry(component).or_insert_with(|| Item::Table(Table::new())).as_table_mut()?;
    let mut fresh: toml_edit::Value = literal(value).parse().ok()?;
    match table.get_mut(parameter).and_then(Item::as_value_mut) {
        Some(known) => {
            // The comment behind the value belongs to the line.
            *fresh.decor_mut() = known.decor().clone();
            *known = fresh;
        }
        None => {
            table.insert(parameter, Item::Value(fresh));
        }
    }
    Some(document.to_string())
}

/// The text of a stack that says what a configuration has otherwise than the default.
pub fn text_of(configuration: &Configuration) -> String {
    let changed = Form::of(configuration).fields.into_iter().filter(Field::is_changed);
    let systems = match configuration.systems.as_ref() {
        [] => String::new(),
        systems => format!("system = {}\n", systems.iter().collect::<toml_edit::Array>()),
    };
    let script = configuration.script.as_ref().map(hms_trial::render_script).unwrap_or_default();
    let text = changed.fold(systems + &script, |text, field| {
        set(&text, &field.tunable, field.value).unwrap_or(text)
    }) + &hms_trial::render_routes(&configuration.alert_routes);
    if configuration.overrides.is_empty() {
        text
    } else {
        format!("{text}\n{}", render_tables(configuration.overrides.tables()))
    }
}

/// Converts a value from the tables of a search: times in seconds, switches as 1 and 0. `None` if
/// it is invalid or out of range.
pub fn stored_value(tunable: &Tunable, text: &str) -> Option<Value> {
    let number = || text.parse::<f64>().ok();
    let value = match tunable.default {
        // Rounded, since 0.57 s times 10^9 is a little less than 570 million.
        Value::Duration(_) => Value::Duration(Duration::from_nanos_f64((number()? * 1e9).round())),
        Value::Integer(_) => Value::Integer(number().filter(|number| *number >= 0.0)? as u32),
        Value::Real(_) => Value::Real(number()?),
        Value::Switch(_) => Value::Switch(number()? != 0.0),
        Value::Choice(_) => {
            Value::Choice(tunable.choices.iter().copied().find(|name| *name == text)?)
        }
    };
    tunable.admits(value).then_some(value)
}

#[cfg(test)]
mod tests {
    use hms_trial::parse_stack;

    use super::*;

    fn tunable(name: &str) -> Tunable {
        Form::default().fields.into_iter().find(|field| field.tunable.name == name).unwrap().tunable
    }

    #[test]
    fn an_edit_changes_one_value_and_keeps_comments_and_order() {
        let text = "# mine\nversion = 1\n\n[breaker]\nenabled = true\n\n[health] # beats\n# often \
            enough\nheartbeat = \"100ms\" # ten a second\n";
        let edited =
            set(text, &tunable("health.heartbeat"), Value::Duration(Duration::from_millis(250)))
                .unwrap();
        assert_eq!(edited, text.replace("\"100ms\"", "\"250ms\""));
    }

    #[test]
    fn a_value_that_no_text_names_is_added_to_its_component() {
        let edited = set("", &tunable("health.mode"), Value::Choice("swim")).unwrap();
        assert_eq!(parse_stack(&edited).unwrap().health.mode.name(), "swim");
        assert!(edited.contains("[health]") && edited.contains("version = 1"), "{edited}");
    }

    #[test]
    fn every_parameter_can_be_set_to_its_bounds_and_is_read_back() {
        for field in Form::default().fields {
            for value in [field.tunable.low, field.tunable.high] {
                let edited = set("", &field.tunable, value).unwrap();
                // Bounds of single parameters may conflict with others; the value is written all
                // the same.
                let written = Form::of(&parse_stack(&edited).unwrap_or_default()).fields;
                let found =
                    written.iter().find(|known| known.tunable.name == field.tunable.name).unwrap();
                assert!(
                    found.value == value || parse_stack(&edited).is_err(),
                    "{}",
                    field.tunable.name
                );
            }
        }
    }

    #[test]
    fn values_of_a_search_are_read_in_the_parameters_kind() {
        assert_eq!(
            stored_value(&tunable("health.heartbeat"), "0.25"),
            Some(Value::Duration(Duration::from_millis(250)))
        );
        assert_eq!(
            stored_value(&tunable("health.heartbeat"), "0.57"),
            Some(Value::Duration(Duration::from_millis(570)))
        );
        assert_eq!(stored_value(&tunable("health.window"), "200"), Some(Value::Integer(200)));
        assert_eq!(stored_value(&tunable("health.enabled"), "0"), Some(Value::Switch(false)));
        assert_eq!(stored_value(&tunable("health.mode"), "swim"), Some(Value::Choice("swim")));
        assert_eq!(stored_value(&tunable("health.heartbeat"), "-1"), None);
        assert_eq!(stored_value(&tunable("health.mode"), "carrier pigeon"), None);
    }

    #[test]
    fn a_configuration_is_written_by_how_it_differs_from_the_default() {
        assert_eq!(text_of(&Configuration::default()), "");
        let mut stack = Configuration::default();
        stack.health.heartbeat = Duration::from_millis(250);
        stack.breaker.enabled = false;
        let text = text_of(&stack);
        assert_eq!(parse_stack(&text), Ok(stack), "{text}");
        assert!(text.lines().count() < 10, "{text}");
    }

    #[test]
    fn a_parameter_without_effect_says_which_other_one_is_the_reason() {
        let reason = |text: &str, name: &str| {
            let form = Form::of(&parse_stack(text).unwrap());
            form.fields.iter().find(|field| field.tunable.name == name).unwrap().reason()
        };
        assert_eq!(reason("", "health.heartbeat"), None);
        let off = "version = 1\n[health]\nenabled = false\n";
        assert_eq!(
            reason(off, "health.heartbeat").as_deref(),
            Some("No effect while `health.enabled` is false.")
        );
        assert_eq!(reason(off, "health.enabled"), None);
    }

    #[test]
    fn a_text_that_is_no_toml_is_left_alone() {
        assert_eq!(set("[health", &tunable("health.enabled"), Value::Switch(false)), None);
    }
}
