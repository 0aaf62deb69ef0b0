//! The description of the format for people, made from the same schema that files are checked
//! against.

use std::fmt::{self, Write as _};

use serde_json::{Map, Value};

use crate::file::ASSUMED_KEY;
use crate::quantity;
use crate::schema::{SCHEMA, resolved};

/// Tables in the order in which a reader needs them; what the schema defines besides comes after,
/// by name.
const ORDER: [&str; 33] = [
    "run",
    "cluster",
    "host",
    "clock",
    "disk",
    "override",
    "join",
    "leave",
    "network",
    "path",
    "loss",
    "reorder",
    "matrix",
    "service",
    "call",
    "backoff",
    "journal",
    "memory",
    "load",
    "arrivals",
    "rate step",
    "phase",
    "fault",
    "target",
    "partition shape",
    "flapping",
    "trace",
    "swarm",
    "swarm kind",
    "episodes",
    "slo",
    "distribution of duration",
    "mixture part of duration",
];

/// The format reference in Markdown: every table and key with its type, default and meaning.
pub fn reference() -> String {
    let mut text = String::from("### The file\n\n");
    rows(&mut text, &keys_of(&SCHEMA, &[]));
    let definitions =
        SCHEMA.get("definitions").and_then(Value::as_object).expect("the schema defines tables");
    // A definition whose name ends in "of duration" also exists for numbers and signed durations:
    // one description serves all.
    let rest = definitions
        .keys()
        .map(String::as_str)
        .filter(|name| !ORDER.contains(name) && title(name) == *name);
    for name in ORDER.into_iter().chain(rest) {
        let Some(schema) = definitions.get(name) else { continue };
        let _ = write!(text, "\n### {}\n\n", title(name));
        if title(name) == name {
            definition(&mut text, schema)
        } else {
            definition(&mut text, &of_any_value(schema))
        }
    }
    text
}

/// The heading under which a definition is described.
fn title(name: &str) -> &str {
    name.split_once(" of ").map_or(name, |(title, _)| title)
}

/// The schema with "value" in place of the type for which it was made.
fn of_any_value(schema: &Value) -> Value {
    match schema {
        Value::Object(keys) => {
            let value = |(key, value): (&String, &Value)| {
                let value = if key == quantity::SCHEMA_KEY {
                    Value::from("value")
                } else {
                    of_any_value(value)
                };
                (key.clone(), value)
            };
            Value::Object(keys.iter().map(value).collect())
        }
        Value::Array(items) => Value::Array(items.iter().map(of_any_value).collect()),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => schema.clone(),
    }
}

fn definition(text: &mut String, schema: &Value) {
    if let Some(help) = help(schema) {
        let _ = writeln!(text, "{help}\n");
    }
    match list(schema, "oneOf") {
        Some(words) if words.iter().all(|word| word.get("const").is_some()) => {
            text.push_str("| value | meaning |\n|---|---|\n");
            for word in words {
                let name = word["const"].as_str().unwrap_or_default();
                let _ = writeln!(text, "| `{name}` | {} |", help(word).unwrap_or_default());
            }
        }
        Some(kinds) => of_kinds(text, kinds),
        None => rows(text, &keys_of(schema, &[])),
    }
}

/// A table with a `kind`: first the keys that all kinds have, then every kind with its own keys.
fn of_kinds(text: &mut String, kinds: &[Value]) {
    let all: Vec<Vec<Key<'_>>> = kinds.iter().map(|kind| keys_of(kind, &[])).collect();
    let common: Vec<Key<'_>> = match all.as_slice() {
        [first, others @ ..] if !others.is_empty() => first
            .iter()
            .filter(|key| others.iter().all(|keys| keys.contains(key)))
            .copied()
            .collect(),
        _ => Vec::new(),
    };
    if !common.is_empty() {
        text.push_str("Keys of every kind:\n\n");
        rows(text, &common);
        text.push('\n');
    }
    text.push_str("| `kind` | key | value | default | meaning |\n|---|---|---|---|---|\n");
    for kind in kinds {
        let name =
            kind.pointer("/properties/kind/const").and_then(Value::as_str).unwrap_or_default();
        let _ = writeln!(text, "| **`{name}`** | | | | {} |", help(kind).unwrap_or_default());
        for key in keys_of(kind, &common) {
            let _ = writeln!(text, "| | {key}");
        }
    }
}

/// A key of a table.
#[derive(Clone, Copy, PartialEq)]
struct Key<'a> {
    name: &'a str,
    schema: &'a Value,
    required: bool,
}

/// The keys of a table but `kind` and those that are hidden.
fn keys_of<'a>(schema: &'a Value, hidden: &[Key<'_>]) -> Vec<Key<'a>> {
    let required = list(schema, "required").unwrap_or_default();
    let key = |(name, schema): (&'a String, &'a Value)| {
        let required = required.iter().any(|required| required.as_str() == Some(name));
        Key { name, schema, required }
    };
    let keys = properties(schema).into_iter().flatten().map(key);
    keys.filter(|key| key.name != "kind" && !hidden.contains(key)).collect()
}

fn rows(text: &mut String, keys: &[Key<'_>]) {
    text.push_str("| key | value | default | meaning |\n|---|---|---|---|\n");
    for key in keys {
        let _ = writeln!(text, "| {key}");
    }
}

impl fmt::Display for Key<'_> {
    /// The fields of the key's row.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Key { name, schema, required } = *self;
        let default = match schema.get("default") {
            Some(value) if stands_in_its_table(schema, value) => String::new(),
            Some(value) => literal(value),
            None if required => "*required*".to_owned(),
            None => String::new(),
        };
        let help = help(schema).or_else(|| help_of_target(schema)).unwrap_or_default();
        write!(f, "`{name}` | {} | {default} | {help} |", kind_of(schema))
    }
}

/// Whether a default only repeats the defaults that the description of its table has.
fn stands_in_its_table(schema: &Value, default: &Value) -> bool {
    let (Some(default), Some(keys)) = (default.as_object(), properties(resolved(&SCHEMA, schema)))
    else {
        return false;
    };
    default.iter().all(|(name, value)| {
        value.is_null() || keys.get(name).and_then(|key| key.get("default")) == Some(value)
    })
}

fn help_of_target(schema: &Value) -> Option<String> {
    help(resolved(&SCHEMA, schema))
}

/// The text of the value column.
fn kind_of(schema: &Value) -> String {
    let named = schema.get(quantity::SCHEMA_KEY).or(schema.get(ASSUMED_KEY));
    if let Some(name) = named.and_then(Value::as_str) {
        return name.to_owned();
    }
    if let Some(name) = referred(schema) {
        let title = title(&name);
        return format!("[{title}](#{})", title.replace(' ', "-"));
    }
    if let Some(word) = schema.get("const") {
        return literal(word);
    }
    if let Some(forms) = list(schema, "oneOf").or_else(|| list(schema, "anyOf")) {
        let mut described: Vec<String> = forms.iter().map(kind_of).collect();
        described.dedup();
        return described.join(" or ");
    }
    let range = match (schema.get("minimum"), schema.get("maximum")) {
        (Some(low), Some(high)) if low == high => return literal(low),
        (Some(low), Some(high)) => format!(" {low} to {high}"),
        (Some(low), None) if low.as_f64() != Some(0.0) => format!(" from {low}"),
        (None, Some(high)) => format!(" up to {high}"),
        _ => String::new(),
    };
    match schema.get("type").and_then(Value::as_str) {
        Some("array") => {
            format!("list of {}", schema.get("items").map_or_else(String::new, kind_of))
        }
        Some("integer") => format!("whole number{range}"),
        Some("number") => format!("number{range}"),
        Some("boolean") => "true or false".to_owned(),
        Some("string") => "text".to_owned(),
        Some("object") => "table".to_owned(),
        _ => String::new(),
    }
}

/// The definition that the schema refers to.
fn referred(schema: &Value) -> Option<String> {
    let only = match list(schema, "allOf") {
        Some([only]) => only,
        _ => schema,
    };
    let path = only.get("$ref")?.as_str()?.strip_prefix("#/definitions/")?;
    Some(path.replace("%20", " "))
}

fn literal(value: &Value) -> String {
    match value {
        Value::Array(items) if items.is_empty() => "none".to_owned(),
        other => plain(other).map_or_else(String::new, |text| format!("`{text}`")),
    }
}

/// The value as it is written in TOML; keys without a value are left out, and a table without keys
/// is nothing.
fn plain(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::Object(keys) => {
            let described = |(key, value): (&String, &Value)| {
                plain(value).map(|value| format!("{key} = {value}"))
            };
            let keys: Vec<String> = keys.iter().filter_map(described).collect();
            (!keys.is_empty()).then(|| format!("{{ {} }}", keys.join(", ")))
        }
        other => Some(other.to_string()),
    }
}

fn properties(schema: &Value) -> Option<&Map<String, Value>> {
    schema.get("properties").and_then(Value::as_object)
}

fn list<'a>(schema: &'a Value, key: &str) -> Option<&'a [Value]> {
    schema.get(key).and_then(Value::as_array).map(Vec::as_slice)
}

fn help(schema: &Value) -> Option<String> {
    schema.get("description").and_then(Value::as_str).map(|help| {
        let words: Vec<&str> = help.split_whitespace().collect();
        words.join(" ").replace('|', "\\|")
    })
}
