//! The values of the names in a campaign's `where`.

use hms_inputs::input_files::read_stack_text;
use hms_inputs::parameters;
use hms_trial::StackText;

use super::Chosen;
use crate::campaign::file::{SCENARIO, STACK};
use crate::expression::Value;

/// A stack's text with the values that it inherits, for the condition. The text may have conflicts
/// that the condition excludes, so the values come from the stack without the campaign's settings.
pub(super) fn with_inherited(text: &str, base: &StackText) -> toml::Table {
    let own: toml::Table = toml::from_str(text).unwrap_or_default();
    if !own.contains_key("extends") && !own.contains_key("script") {
        return own;
    }
    let flat =
        |text: &str| read_stack_text(StackText { text: text.to_owned(), ..base.clone() }).ok();
    let files = flat(text).or_else(|| flat(&base.text));
    files
        .and_then(|files| toml::from_str(&hms_trial::render_stack(files.configuration())).ok())
        .unwrap_or(own)
}

/// The value of a name in the condition: the campaign's, else the files', else the stack's default.
pub(super) fn value_of(
    name: &str,
    label: &str,
    chosen: &Chosen<'_>,
    scenario: &toml::Table,
    stack: &toml::Table,
) -> Result<Value, (String, Option<String>)> {
    let plain = |value: &toml::Value| {
        Value::from_toml(value).ok_or_else(|| {
            (format!("`{name}` is a list or a table"), Some("name one of its values".to_owned()))
        })
    };
    let unknown = |help: &str| Err((format!("`{name}` has no value"), Some(help.to_owned())));
    if let Some(assignment) =
        chosen.assignments.iter().rev().find(|assignment| assignment.path == name)
    {
        return plain(&assignment.value.value);
    }
    if let Some(path) = name.strip_prefix(STACK) {
        return match (at(stack, path), default_of(path)) {
            (Some(value), _) => plain(value),
            (None, Some(default)) => Ok(default),
            (None, None) => {
                unknown("the stack has no such parameter: `hms schema stack --toml` lists them")
            }
        };
    }
    if let Some(path) = name.strip_prefix(SCENARIO) {
        return match at(scenario, path) {
            Some(value) => plain(value),
            None => {
                unknown("neither the campaign nor the scenario's file sets it: put it into [set]")
            }
        };
    }
    match (name, chosen.variant) {
        ("scenario", _) => Ok(Value::Text(label.to_owned())),
        ("case", Some(variant)) => Ok(Value::Text(variant.to_owned())),
        ("case", None) => unknown("the campaign has no cases"),
        _ => unknown(
            "names begin with `scenario.` or `stack.`; strings need quotes; `case` and `scenario` \
             are names by themselves",
        ),
    }
}

/// The value at a path such as `fault[0].at` or `service.api.workers`, read as overrides are.
fn at<'a>(table: &'a toml::Table, path: &str) -> Option<&'a toml::Value> {
    let key_of = |part: &str| part.split('[').next().unwrap_or_default().to_owned();
    let indexed = |mut value: &'a toml::Value, part: &str| {
        for piece in part.split('[').skip(1) {
            let position: usize = piece.strip_suffix(']')?.parse().ok()?;
            value = value.as_array()?.get(position)?;
        }
        Some(value)
    };
    let mut parts = path.split('.');
    let first = parts.next()?;
    let first = indexed(table.get(&key_of(first))?, first)?;
    parts.try_fold(first, |value, part| {
        let key = key_of(part);
        let found = match value {
            toml::Value::Array(list) => list
                .iter()
                .find(|item| item.get("name").and_then(toml::Value::as_str) == Some(&key)),
            other => other.get(&key),
        };
        indexed(found?, part)
    })
}

/// The default of a parameter of the stack.
fn default_of(name: &str) -> Option<Value> {
    parameters::value_of(&hms_stack::Configuration::default(), name).map(Value::of_tunable)
}
