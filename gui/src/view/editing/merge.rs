//! Carries the user's edits over to a new import of the same system: a three-way merge of TOML.
//!
//! The edited text takes whatever differs between the two imports, except where the user has changed
//! the same value. It keeps its comments and order.

use toml_edit::visit_mut::{VisitMut, visit_table_mut};
use toml_edit::{ArrayOfTables, DocumentMut, Item, Table};

use super::overrides::SCOPE_KEYS;
use super::values::{SLO_TARGETS, assumption, literal};
use crate::view::undo::Texts;

/// A new import with the user's edits.
#[derive(Debug)]
pub struct Merged {
    /// The texts.
    pub texts: Texts,
    /// The values that both have changed, such as `load.users.arrivals`. They are the user's.
    pub conflicts: Vec<String>,
}

/// `edited` was made from the import `old`. `None` if a text is not TOML.
pub fn merge(old: &Texts, edited: &Texts, new: &Texts) -> Option<Merged> {
    let mut conflicts = Vec::new();
    let mut merge_text = |old: &str, edited: &str, new: &str| {
        if edited == old {
            return Some(new.to_owned());
        }
        let [old, edited, new] = [old, edited, new].map(|text| text.parse::<DocumentMut>().ok());
        let mut edited = edited?;
        let mut new = new?;
        Unplace.visit_document_mut(&mut new);
        conflicts.extend(merge_tables(old?.as_table(), &mut edited, &new));
        Some(edited.to_string())
    };
    let scenario = merge_text(&old.scenario, &edited.scenario, &new.scenario)?;
    let stack = merge_text(&old.stack, &edited.stack, &new.stack)?;
    Some(Merged { texts: Texts { scenario, stack }, conflicts })
}

/// Forgets where tables stood in their file. In another file, that position could put an operation
/// below the wrong service.
struct Unplace;

impl VisitMut for Unplace {
    fn visit_table_mut(&mut self, table: &mut Table) {
        table.set_position(None);
        visit_table_mut(self, table);
    }
}

/// Returns the conflicts.
fn merge_tables(old: &Table, edited: &mut Table, new: &Table) -> Vec<String> {
    let mut conflicts = Vec::new();
    let dropped = old.iter().filter(|(key, _)| !new.contains_key(key));
    for (key, _) in new.iter().chain(dropped) {
        let before = old.get(key);
        let after = new.get(key);
        let within = |path: String| format!("{key}.{path}");
        match (edited.get_mut(key), after) {
            (Some(Item::Table(current)), Some(Item::Table(after))) => {
                let before = before.and_then(Item::as_table).cloned().unwrap_or_default();
                conflicts.extend(merge_tables(&before, current, after).into_iter().map(within));
            }
            (Some(Item::ArrayOfTables(current)), Some(Item::ArrayOfTables(after))) => {
                let before = before.and_then(Item::as_array_of_tables).cloned().unwrap_or_default();
                conflicts.extend(merge_lists(&before, current, after).into_iter().map(within));
            }
            (current, _) if !is_same(current.as_deref(), before) => {
                if !is_same(before, after) && !is_same(current.as_deref(), after) {
                    conflicts.push(key.to_owned());
                }
            }
            _ if before.map(Item::to_string) == after.map(Item::to_string) => {}
            (Some(current), Some(after)) => *current = after.clone(),
            (None, Some(after)) => drop(edited.insert(key, after.clone())),
            (_, None) => drop(edited.remove(key)),
        }
    }
    conflicts
}

fn merge_lists(
    old: &ArrayOfTables,
    edited: &mut ArrayOfTables,
    new: &ArrayOfTables,
) -> Vec<String> {
    let mut conflicts = Vec::new();
    let [old_names, own_names, new_names] = [old, &*edited, new].map(identities);
    let find = |names: &[String], name: &String| names.iter().position(|known| known == name);
    let mut added: Vec<usize> =
        (0..own_names.len()).filter(|at| !old_names.contains(&own_names[*at])).collect();
    for (name, after) in new_names.iter().zip(new) {
        let before = find(&old_names, name).and_then(|at| old.get(at));
        let position = find(&own_names, name).or_else(|| renamed(before?, edited, &added));
        added.retain(|at| Some(*at) != position);
        match (position.and_then(|at| edited.get_mut(at)), before) {
            (Some(table), _) => {
                let paths = merge_tables(before.unwrap_or(&Table::new()), table, after);
                conflicts.extend(paths.into_iter().map(|path| format!("{name}.{path}")));
            }
            (None, None) => edited.push(after.clone()),
            // The user has removed it.
            (None, Some(_)) => {}
        }
    }
    for (_, before) in old_names.iter().zip(old).filter(|(name, _)| !new_names.contains(name)) {
        edited.retain(|table| !is_same_table(table, before));
    }
    conflicts
}

/// What tells the tables of a list apart: a name, the scope of an override, or the kind of an SLO.
fn identities(list: &ArrayOfTables) -> Vec<String> {
    let mut names = Vec::new();
    for table in list {
        let text = |key| table.get(key).and_then(Item::as_str);
        let scope = SCOPE_KEYS.into_iter().filter_map(|key| Some(format!("{key} {}", text(key)?)));
        let target = SLO_TARGETS.into_iter().filter(|key| table.contains_key(key));
        let parts: Vec<String> = scope.chain(target.map(str::to_owned)).collect();
        let name = text("name").map_or_else(|| parts.join(" "), str::to_owned);
        names.push(super::structure::free_name(&name, ' ', &names));
    }
    names
}

/// The one of the `added` tables that is `before` under another name: it has the same traced
/// figures, or else most of its values.
fn renamed(before: &Table, edited: &ArrayOfTables, added: &[usize]) -> Option<usize> {
    let likeness = |at: &usize| {
        let table = edited.get(*at)?;
        let is_kept =
            |key: &str| before.contains_key(key) && is_same(table.get(key), before.get(key));
        let kept = before.iter().filter(|(key, _)| is_kept(key)).count();
        (is_kept("traced") || 2 * kept > before.len()).then_some((kept, *at))
    };
    added.iter().filter_map(likeness).max().map(|(_, at)| at)
}

/// To confirm an assumed value is an edit, too.
fn is_same(left: Option<&Item>, right: Option<&Item>) -> bool {
    match (left, right) {
        (None, None) => true,
        (Some(Item::Value(left)), Some(Item::Value(right))) => {
            literal(left) == literal(right)
                && assumption(left).is_some() == assumption(right).is_some()
        }
        (Some(Item::Table(left)), Some(Item::Table(right))) => is_same_table(left, right),
        (Some(Item::ArrayOfTables(left)), Some(Item::ArrayOfTables(right))) => {
            left.len() == right.len()
                && left.iter().zip(right).all(|(left, right)| is_same_table(left, right))
        }
        _ => false,
    }
}

fn is_same_table(left: &Table, right: &Table) -> bool {
    left.len() == right.len() && left.iter().all(|(key, item)| is_same(Some(item), right.get(key)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(name: &str, workers: &str) -> String {
        format!(
            "[[service]]\nname = '{name}'\nreplicas = 1  # assumed\nworkers = {workers}\n\
             [[service.operation]]\nname = 'get'\n"
        )
    }

    fn merged(texts: [String; 3]) -> (String, Vec<String>) {
        let [old, edited, new] = texts.map(|scenario| Texts { scenario, stack: String::new() });
        let merged = merge(&old, &edited, &new).unwrap();
        (merged.texts.scenario, merged.conflicts)
    }

    #[test]
    fn the_users_value_wins_and_is_named_and_the_others_follow_the_import() {
        let both = |web, db| service("web", web) + &service("db", db);
        let edited = format!("# mine\n{}", both("8", "[1, 9]"));
        let (text, conflicts) =
            merged([both("[1, 9]", "[1, 9]"), edited, both("[5, 9]", "[6, 9]")]);
        assert_eq!(text, format!("# mine\n{}", both("8", "[6, 9]")));
        assert_eq!(conflicts, ["service.web.workers"]);
    }

    #[test]
    fn a_confirmed_assumption_stays() {
        let texts = ["4  # assumed", "4", "40  # assumed"].map(|workers| service("web", workers));
        assert_eq!(merged(texts).0, service("web", "4"));
    }

    #[test]
    fn renamed_removed_and_new_services_keep_their_operations() {
        let old = service("web", "1") + &service("db", "2") + &service("gone", "3");
        let edited = service("shop", "1") + &service("gone", "3");
        let new = service("cache", "4") + &service("web", "10") + &service("db", "20");
        assert_eq!(merged([old, edited, new]).0, service("shop", "10") + &service("cache", "4"));
    }
}
