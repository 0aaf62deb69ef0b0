//! Writes single changes of the form into the text of a scenario. Comments and order are kept. Each
//! function gives the new text, or none if the text is not TOML or has no such table.

use hms_scenario::parse_time;
use serde_json::Value as Json;
use toml_edit::{Array, ArrayOfTables, DocumentMut, InlineTable, Item, Table, TableLike, Value};

use super::{Place, Section, definition, names, resolved};

/// Tables in a list.
pub(in crate::view) fn length(list: &Item) -> usize {
    match list {
        Item::ArrayOfTables(tables) => tables.len(),
        Item::Value(Value::Array(array)) => array.len(),
        _ => 0,
    }
}

/// The table at a place.
pub(in crate::view) fn table(
    document: &mut DocumentMut,
    place: Place,
) -> Option<&mut dyn TableLike> {
    let root = document.get_mut(place.section.key())?;
    let table =
        if place.section.is_list() { at(root, place.index)? } else { root.as_table_like_mut()? };
    let table = match place.operation {
        Some(operation) => at(table.get_mut("operation")?, operation)?,
        None => table,
    };
    match place.call {
        Some(call) => at(table.get_mut("call")?, call),
        None => Some(table),
    }
}

/// The table at a position of a list.
pub(in crate::view) fn at(list: &mut Item, index: usize) -> Option<&mut dyn TableLike> {
    match list {
        Item::ArrayOfTables(tables) => {
            tables.get_mut(index).map(|table| table as &mut dyn TableLike)
        }
        Item::Value(Value::Array(array)) => {
            array.get_mut(index)?.as_inline_table_mut().map(|table| table as &mut dyn TableLike)
        }
        _ => None,
    }
}

/// Sets a key to what was typed: a number, a list or a table if it reads as one, else a text.
pub fn set(text: &str, place: Place, key: &str, typed: &str) -> Option<String> {
    let mut document: DocumentMut = text.parse().ok()?;
    if !place.section.is_list() && !document.contains_key(place.section.key()) {
        document.insert(place.section.key(), Item::Table(Table::new()));
    }
    let table = table(&mut document, place)?;
    let kind = table.get("kind").and_then(Item::as_str).map(str::to_owned);
    let schema = resolved(&definition(place, kind.as_deref())["properties"][key]);
    put(table, key, read(schema, typed));
    if place.section == Section::Fault && key == "kind" {
        // What only the former kind has would be a mistake.
        let known = &definition(place, Some(typed))["properties"];
        let foreign: Vec<String> = table
            .iter()
            .map(|(key, _)| key.to_owned())
            .filter(|key| known[key].is_null())
            .collect();
        foreign.iter().for_each(|key| drop(table.remove(key)));
    }
    Some(document.to_string())
}

fn put(table: &mut dyn TableLike, key: &str, mut fresh: Value) {
    match table.get_mut(key).and_then(Item::as_value_mut) {
        Some(known) => {
            // The comment behind the value belongs to the line.
            *fresh.decor_mut() = known.decor().clone();
            *known = fresh;
        }
        None => {
            table.insert(key, Item::Value(fresh));
        }
    }
}

fn read(schema: &Json, typed: &str) -> Value {
    let typed = typed.trim();
    let only_text = schema["type"] == "string" && schema["x-quantity"].is_null();
    let value = if only_text { None } else { typed.parse::<Value>().ok() };
    value.unwrap_or_else(|| Value::from(typed))
}

/// Adds a key with its default, or with an example where there is none.
pub fn add_key(text: &str, place: Place, key: &str) -> Option<String> {
    let mut document: DocumentMut = text.parse().ok()?;
    let kind =
        table(&mut document, place).and_then(|table| Some(table.get("kind")?.as_str()?.to_owned()));
    let schema = &definition(place, kind.as_deref())["properties"][key];
    let value = toml_of(&schema["default"]).unwrap_or_else(|| example(resolved(schema)));
    let typed = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    let added = set(text, place, key, &typed)?;

    // A fault has either a time or a rate, so the one replaces the other.
    let excluded = match (place.section, key) {
        (Section::Fault, "every") => "at",
        (Section::Fault, "at") => "every",
        _ => return Some(added),
    };
    remove_key(&added, place, excluded).or(Some(added))
}

/// A value of the right form for a key without a default.
fn example(schema: &Json) -> Value {
    match schema["x-quantity"].as_str() {
        Some("rate") => return Value::from("10/s"),
        Some("byte rate") => return Value::from("1 MB/s"),
        Some("share") => return Value::from(0.1),
        Some("size") => return Value::from("1 KiB"),
        Some(_) => return Value::from("10s"),
        None => {}
    }
    match schema["type"].as_str() {
        Some("integer" | "number") => Value::from(1),
        Some("boolean") => Value::from(true),
        Some("array") => Value::Array(Array::new()),
        Some("object") => Value::InlineTable(InlineTable::new()),
        _ if schema["anyOf"][1]["x-assumed"].is_string() => example(&schema["anyOf"][0]),
        _ => schema["anyOf"].get(0).map_or_else(|| Value::from(""), example_of_form),
    }
}

/// Of several forms, the first one is the simplest.
fn example_of_form(form: &Json) -> Value {
    if form["type"] == "integer" {
        Value::from(0)
    } else if form["x-quantity"].is_null() {
        Value::from("")
    } else {
        Value::from("10s")
    }
}

/// Takes a key away.
pub fn remove_key(text: &str, place: Place, key: &str) -> Option<String> {
    let mut document: DocumentMut = text.parse().ok()?;
    table(&mut document, place)?.remove(key)?;
    Some(document.to_string())
}

/// The length of the run, divided: a fault has to begin within it. Ten seconds if no length is
/// written.
fn part_of_run(document: &DocumentMut, parts: u64) -> String {
    let written = document.get("run").and_then(|run| run.get("duration")).and_then(Item::as_str);
    let Some(length) = written.and_then(|text| parse_time(text).ok()) else {
        return "10s".to_owned();
    };
    let millis = length.as_nanos() / 1_000_000 / parts;
    if millis.is_multiple_of(1_000) {
        format!("{}s", millis / 1_000)
    } else {
        format!("{}ms", millis.max(1))
    }
}

/// Adds a service, a load or a fault.
pub fn add(text: &str, section: Section) -> Option<String> {
    let mut document: DocumentMut = text.parse().ok()?;
    let services = names(&document, "service");
    let fresh = |stem: &str, taken: &[String]| {
        let name = |number: &usize| !taken.contains(&format!("{stem}-{number}"));
        (1..).find(name).map(|number| format!("{stem}-{number}")).unwrap_or_default()
    };
    let pairs: Vec<(&str, Value)> = match section {
        Section::Service => {
            vec![("name", fresh("service", &services).into()), ("replicas", Value::from(3))]
        }
        Section::Load => vec![
            ("name", fresh("load", &names(&document, "load")).into()),
            ("service", services.first().cloned().unwrap_or_default().into()),
            ("arrivals", "10/s".into()),
        ],
        Section::Fault => vec![
            ("name", fresh("fault", &names(&document, "fault")).into()),
            ("kind", "crash".into()),
            ("at", part_of_run(&document, 2).into()),
            ("for", part_of_run(&document, 4).into()),
            ("target", Value::InlineTable([("node", Value::from(0))].into_iter().collect())),
        ],
        Section::Run | Section::Cluster | Section::Network | Section::Episodes | Section::Slo => {
            return None;
        }
    };
    let list =
        document.entry(section.key()).or_insert_with(|| Item::ArrayOfTables(ArrayOfTables::new()));
    push(list, pairs)?;
    Some(document.to_string())
}

/// Adds a call to a service or operation: to the last of the other services, since callers usually
/// stand before those that they call.
pub fn add_call(text: &str, place: Place) -> Option<String> {
    let mut document: DocumentMut = text.parse().ok()?;
    let services = names(&document, "service");
    let service = table(&mut document, Place { operation: None, ..place })?;
    let caller = service.get("name").and_then(Item::as_str).map(str::to_owned);
    let table = table(&mut document, place)?;
    let other =
        services.iter().rfind(|name| Some(*name) != caller.as_ref()).cloned().unwrap_or_default();
    let list = table.entry("call").or_insert_with(|| Item::Value(Value::Array(Array::new())));
    push(list, vec![("service", other.into())])?;
    Some(document.to_string())
}

/// Adds a table to a list; `None` if the item is no list.
pub(in crate::view) fn push(list: &mut Item, pairs: Vec<(&str, Value)>) -> Option<()> {
    match list {
        Item::ArrayOfTables(tables) => {
            let mut table = Table::new();
            pairs.into_iter().for_each(|(key, value)| drop(table.insert(key, Item::Value(value))));
            table.decor_mut().set_prefix("\n");
            tables.push(table);
        }
        Item::Value(Value::Array(array)) => {
            array.push(Value::InlineTable(pairs.into_iter().collect()))
        }
        _ => return None,
    }
    Some(())
}

/// Takes a table out of its list.
pub fn remove(text: &str, place: Place) -> Option<String> {
    let mut document: DocumentMut = text.parse().ok()?;
    let (list, index) = match (place.operation, place.call) {
        (_, Some(call)) => {
            (table(&mut document, Place { call: None, ..place })?.get_mut("call")?, call)
        }
        (Some(operation), None) => (
            table(&mut document, Place { operation: None, ..place })?.get_mut("operation")?,
            operation,
        ),
        (None, None) => (document.get_mut(place.section.key())?, place.index),
    };
    remove_at(list, index)?;
    Some(document.to_string())
}

/// Takes the table at a position out of a list; `None` if there is none.
pub(in crate::view) fn remove_at(list: &mut Item, index: usize) -> Option<()> {
    match list {
        Item::ArrayOfTables(tables) if index < tables.len() => drop(tables.remove(index)),
        Item::Value(Value::Array(array)) if index < array.len() => drop(array.remove(index)),
        _ => return None,
    }
    Some(())
}

/// A default of the schema as TOML; nothing is left out there.
pub(super) fn toml_of(json: &Json) -> Option<Value> {
    Some(match json {
        Json::Null => return None,
        Json::Bool(on) => Value::from(*on),
        Json::Number(number) => number
            .as_i64()
            .map_or_else(|| Value::from(number.as_f64().unwrap_or_default()), Value::from),
        Json::String(text) => Value::from(text.as_str()),
        Json::Array(items) => Value::Array(items.iter().filter_map(toml_of).collect()),
        Json::Object(keys) => {
            let pairs =
                keys.iter().filter_map(|(key, value)| Some((key.as_str(), toml_of(value)?)));
            Value::InlineTable(pairs.collect())
        }
    })
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use hms_inputs::Inputs;
    use hms_machine::Seed;

    use super::*;

    const QUICKSTART: &str = include_str!("../../../../experiments/scenarios/quickstart.toml");

    fn checked(text: &str) -> Inputs {
        Inputs::from_edited(text, "", Path::new(""), Seed(1), Default::default())
            .unwrap_or_else(|error| panic!("{error}\n{text}"))
    }

    const fn place(section: Section, index: usize) -> Place {
        Place { section, index, operation: None, call: None }
    }

    #[test]
    fn an_edit_changes_one_value_and_nothing_else() {
        let edited = set(QUICKSTART, place(Section::Service, 1), "replicas", "5").unwrap();
        assert_eq!(
            edited,
            QUICKSTART.replace("name = \"store\"\nreplicas = 3", "name = \"store\"\nreplicas = 5")
        );
        let call = Place { call: Some(0), ..place(Section::Service, 0) };
        let edited = set(QUICKSTART, call, "timeout", "200ms").unwrap();
        assert_eq!(edited, QUICKSTART.replace("timeout = \"150ms\"", "timeout = \"200ms\""));
    }

    #[test]
    fn what_is_added_is_right_at_once() {
        let mut text = QUICKSTART.to_owned();
        for section in [Section::Service, Section::Load, Section::Fault] {
            text = add(&text, section).unwrap();
        }
        text = add_call(&text, place(Section::Service, 2)).unwrap();
        let scenario = std::sync::Arc::clone(checked(&text).scenario());
        assert_eq!(
            (scenario.services.len(), scenario.loads.len(), scenario.faults.len()),
            (3, 2, 7)
        );
    }

    #[test]
    fn what_is_removed_is_gone_with_its_keys_alone() {
        let text = remove(QUICKSTART, place(Section::Fault, 0)).unwrap();
        assert!(!text.contains("a replica dies") && text.contains("a host goes down"));
        assert_eq!(checked(&text).scenario().faults.len(), 5);
        let text =
            remove(QUICKSTART, Place { call: Some(0), ..place(Section::Service, 0) }).unwrap();
        assert!(checked(&text).scenario().services[0].calls().next().is_none());
    }

    #[test]
    fn another_kind_of_fault_takes_the_keys_of_the_former_away() {
        let text = set(QUICKSTART, place(Section::Fault, 5), "kind", "pause").unwrap();
        assert!(!text.contains("speed = 0.2"));
        checked(&text);
    }

    #[test]
    fn a_key_with_a_default_is_added_with_it() {
        let text = add_key(QUICKSTART, place(Section::Service, 0), "fan_out").unwrap();
        assert!(text.contains("fan_out = \"sequential\""), "{text}");
        checked(&text);
        checked(&add_key(QUICKSTART, place(Section::Load, 0), "deadline").unwrap());
    }

    #[test]
    fn a_text_that_is_no_toml_is_left_alone() {
        assert_eq!(set("[[fault", place(Section::Fault, 0), "at", "1s"), None);
        assert_eq!(remove(QUICKSTART, place(Section::Fault, 99)), None);
    }
}
