//! Values of a scenario as fields show them and users type them.
//!
//! A value is *assumed* if it is a range, or if its comment begins with that word, as those of
//! `hms import` do. What the user types is no longer assumed, unless it is a range again.

use hms_scenario::model::EpisodeKind;
use hms_scenario::parse_time;
use toml_edit::{DocumentMut, Item, RawString, Value};

use super::structure::{list, replace};
use crate::view::scenario_form::{Place, Section, edit};

/// The keys of which an SLO has one.
pub(super) const SLO_TARGETS: [&str; 3] = ["answered", "latency", "outage"];
/// Stands for a limit or an SLO that the scenario does not have.
pub(super) const NONE: &str = "none";
/// Between the ends of a range, and between the choices that a seed draws from.
const TO: &str = " to ";
pub(super) const OR: &str = " or ";

/// The words for `true` and `false` under a key.
pub(super) fn words(key: &str) -> [&'static str; 2] {
    if key == "idempotent" { ["read", "write"] } else { ["yes", "no"] }
}

/// A value as its file has it, without the comment.
pub(super) fn literal(value: &Value) -> String {
    value.clone().decorated("", "").to_string()
}

/// The comment behind a value.
fn comment(value: &Value) -> &str {
    let suffix = value.decor().suffix().and_then(RawString::as_str);
    suffix.unwrap_or_default().trim_start_matches([' ', '#'])
}

/// If the comment calls a value assumed, the rest of that comment.
pub(super) fn assumption(value: &Value) -> Option<&str> {
    Some(comment(value).strip_prefix("assumed")?.trim_start_matches([':', ';', ',', ' ']))
}

/// The value of a key as a field shows it; `None` if it is too complex for one.
pub(super) fn text(key: &str, value: &Value) -> Option<String> {
    match value {
        Value::Boolean(is_true) => Some(words(key)[usize::from(!is_true.value())].to_owned()),
        Value::Integer(_) | Value::Float(_) | Value::Datetime(_) => Some(literal(value)),
        Value::String(text) => {
            let text = text.value();
            Some(match text.find(char::is_alphabetic).filter(|_| parse_time(text).is_ok()) {
                Some(unit) => format!("{} {}", text[..unit].trim_end(), &text[unit..]),
                None => text.clone(),
            })
        }
        Value::Array(all) => {
            let all: Vec<String> =
                all.iter().map(|element| text(key, element)).collect::<Option<_>>()?;
            let are_words = all.iter().all(|text| text.starts_with(char::is_alphabetic));
            Some(all.join(if are_words { OR } else { TO }))
        }
        Value::InlineTable(_) => None,
    }
}

/// The inverse of [`text`]. Whether the value fits its key is for the scenario's reader to say.
fn parse(key: &str, typed: &str) -> Value {
    let typed = typed.trim();
    if let Some(separator) = [TO, OR].into_iter().find(|separator| typed.contains(separator)) {
        return typed.split(separator).map(|part| parse(key, part)).collect();
    }
    match words(key).iter().position(|word| *word == typed) {
        Some(position) => (position == 0).into(),
        None => typed.parse().unwrap_or_else(|_| typed.into()),
    }
}

/// Sets the value at a path of keys within a table. `None` if the scenario has no such table.
pub(super) fn set(
    scenario: &mut DocumentMut,
    place: Place,
    path: &[String],
    typed: &str,
) -> Option<()> {
    let is_none = [NONE, ""].contains(&typed.trim());
    if place.section == Section::Slo {
        let slos = list(scenario, Section::Slo.key());
        if place.index == edit::length(slos) {
            edit::push(slos, Vec::new())?;
        }
        if is_none && SLO_TARGETS.contains(&path[0].as_str()) {
            return edit::remove_at(slos, place.index);
        }
    } else if !place.section.is_list() {
        scenario.entry(place.section.key()).or_insert_with(toml_edit::table);
    }
    let mut table = edit::table(scenario, place)?;
    if place.section == Section::Episodes && table.is_empty() {
        // An empty table has the default kinds, and one with a key only that kind.
        for kind in EpisodeKind::ALL.into_iter().filter(|kind| kind.is_default()) {
            table.insert(kind.name(), toml_edit::value(1));
        }
    }
    let (key, parents) = path.split_last()?;
    for parent in parents {
        let item = table.get_mut(parent)?;
        item.as_value_mut().into_iter().for_each(forget_source);
        table = item.as_table_like_mut()?;
    }
    match table.get_mut(key).and_then(Item::as_value_mut) {
        _ if is_none && key == "cpu_limit" => drop(table.remove(key)),
        Some(known) => {
            replace(known, parse(key, typed));
            forget_source(known);
        }
        None => drop(table.insert(key, Item::Value(parse(key, typed)))),
    }
    Some(())
}

/// Removes a comment in which an import says where the value came from.
fn forget_source(value: &mut Value) {
    let source = comment(value).split([':', ';']).next().unwrap_or_default();
    if assumption(value).is_some() || ["measured", "read"].contains(&source) {
        value.decor_mut().set_suffix("");
    }
}
