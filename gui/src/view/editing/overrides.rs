//! Writes a setting of a call or service into the `[[override]]` tables of a stack.

use hms_machine::format::compact;
use hms_scenario::parse_time;
use hms_search::time_text;
use hms_stack::{Tunable, Value};
use hms_trial::literal;
use hms_trial::settings::{Scope, tunable};
use toml_edit::{ArrayOfTables, DocumentMut, Item, Table, TableLike};

use super::NOT_TOML;
use super::structure::replace;

/// The keys that say what an override applies to.
pub(super) const SCOPE_KEYS: [&str; 4] = ["from", "to", "operation", "service"];

/// A value as a field shows it. The settings that fields have are shares if they are real numbers.
pub(super) fn text(value: Value) -> String {
    match value {
        Value::Duration(time) => time_text(time.as_secs_f64()),
        Value::Integer(count) => count.to_string(),
        Value::Real(share) => format!("{} %", compact(100.0 * share)),
        Value::Switch(is_on) => if is_on { "on" } else { "off" }.to_owned(),
        Value::Choice(name) => name.to_owned(),
    }
}

/// The value that lifts a limit; `None` for other settings.
pub(super) fn unlimited(tunable: &Tunable) -> Option<Value> {
    (tunable.default == tunable.high).then_some(tunable.high)
}

/// Sets a setting, and turns its `switch` on; or turns that off if `off` was typed.
pub(super) fn set(
    stack: &mut DocumentMut,
    scope: &Scope,
    (name, switch): (&str, Option<&str>),
    typed: &str,
) -> Result<(), String> {
    let typed = typed.trim();
    let is_off = switch.is_some() && ["off", "none", ""].contains(&typed);
    let tunable = tunable(name).ok_or(NOT_TOML)?;
    let value = if is_off { unlimited(&tunable) } else { Some(parse(&tunable, typed)?) };
    // Several limits share a switch, so one that is lifted leaves it alone.
    let switch = if is_off && value.is_some() { None } else { switch };
    let table =
        table_of(stack, scope).ok_or("Write the overrides as [[override]] tables first.")?;
    let settings =
        [switch.map(|switch| (switch, Value::Switch(!is_off))), value.map(|value| (name, value))];
    for (name, value) in settings.into_iter().flatten() {
        put(table, name, value).ok_or(NOT_TOML)?;
    }
    Ok(())
}

fn parse(tunable: &Tunable, typed: &str) -> Result<Value, String> {
    let (value, expected) = match tunable.default {
        Value::Duration(_) => (parse_time(typed).ok().map(Value::Duration), "a time with its unit"),
        Value::Integer(_) => (typed.parse().ok().map(Value::Integer), "a whole number"),
        Value::Real(_) => {
            let percent =
                typed.strip_suffix('%').and_then(|number| number.trim().parse::<f64>().ok());
            (percent.map(|percent| Value::Real(percent / 100.0)), "a percentage")
        }
        Value::Switch(_) | Value::Choice(_) => return Ok(Value::Switch(typed == "on")),
    };
    value.filter(|value| tunable.admits(*value)).ok_or_else(|| {
        format!("Expected {expected}, from {} to {}.", text(tunable.low), text(tunable.high))
    })
}

/// The last table of exactly this scope, which wins over the earlier ones; a new one if there is
/// none.
pub(super) fn table_of<'a>(stack: &'a mut DocumentMut, scope: &Scope) -> Option<&'a mut Table> {
    if stack.is_empty() {
        stack.insert("version", toml_edit::value(1));
    }
    let keys = scope.keys();
    let list = stack.entry("override").or_insert_with(|| Item::ArrayOfTables(ArrayOfTables::new()));
    let tables = list.as_array_of_tables_mut()?;
    let has_scope = |table: &Table| {
        let stated =
            SCOPE_KEYS.into_iter().filter_map(|key| Some((key, table.get(key)?.as_str()?)));
        stated.eq(keys.iter().copied())
    };
    let known = tables.iter().enumerate().filter(|(_, table)| has_scope(table)).last();
    let position = known.map_or(tables.len(), |(position, _)| position);
    if position == tables.len() {
        let mut table: Table = keys.iter().copied().collect();
        table.decor_mut().set_prefix("\n");
        tables.push(table);
    }
    tables.get_mut(position)
}

/// Sets a key such as `retry.attempts`.
pub(super) fn put(table: &mut Table, name: &str, value: Value) -> Option<()> {
    let (table, key): (&mut dyn TableLike, &str) = match name.split_once('.') {
        Some((component, key)) => {
            let mut dotted = Table::new();
            dotted.set_dotted(true);
            (table.entry(component).or_insert(Item::Table(dotted)).as_table_like_mut()?, key)
        }
        None => (table, name),
    };
    let value: toml_edit::Value = literal(value).parse().ok()?;
    match table.get_mut(key).and_then(Item::as_value_mut) {
        Some(known) => replace(known, value),
        None => drop(table.insert(key, Item::Value(value))),
    }
    Some(())
}
