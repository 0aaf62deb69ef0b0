//! Validation of a push, before anything is written.

use hms_machine::Instant;
use hms_machine::change::{ChangeId, Document, Edit, Objection, Push, Setting};
use hms_rollout::{EditError, History, Note, Range, Schema, Version};

use super::impact::Impact;
use super::store::Store;
use crate::overrides::{SCENARIO_SETTINGS, Scope};
use crate::{Configuration, document, is_read_at_boot};

/// For each of these pushes of settings, why a leader refuses it whether it is the first or follows
/// the others before it; `None` if it may be taken.
pub fn refusals(installed: &Configuration, pushes: &[&Document]) -> Vec<Option<String>> {
    let schema = document::schema(installed).ok();
    let Some(first) = schema.and_then(|schema| History::resume(schema, Store::default().revisions))
    else {
        return vec![None; pushes.len()];
    };

    let mut latest = first.clone();
    let mut refusal = |values: &&Document| {
        let edit = Edit::Set((*values).clone());
        let push = Push { change: ChangeId(0), based_on: None, edit, at_once: false };
        match admit(&latest, installed, &push, Instant::ZERO) {
            Ok(edited) => {
                latest = edited;
                latest.clean_up(1);
                None
            }
            Err(_) => admit(&first, installed, &push, Instant::ZERO).err().map(|(_, why)| why),
        }
    };
    pushes.iter().map(&mut refusal).collect()
}

/// The history as it would be after a push.
pub(super) fn admit(
    history: &History,
    installed: &Configuration,
    push: &Push,
    wall: Instant,
) -> Result<History, (Objection, String)> {
    let (mut edited, newest) = (history.clone(), history.newest().version);
    let based_on = push.based_on.map_or(newest, Version);
    let author = if push.change >= ChangeId::OPTIMIZER { "optimizer" } else { "operator" };
    let note =
        Note { at: wall, author: author.to_owned(), reason: format!("change {}", push.change.0) };
    if let Edit::Set(values) | Edit::Replace(values) = &push.edit
        && let Some(bare) = SCENARIO_SETTINGS.iter().find(|one| values.contains_key(one.name))
    {
        let why = format!("`{}` belongs to calls or a service: set it in `override`", bare.name);
        return Err((Objection::Invalid, why));
    }

    let result = match &push.edit {
        Edit::Set(values) => {
            let changes = typed(history.schema(), values).map(|(name, value)| (name, Some(value)));
            edited.edit(based_on, changes.collect(), note).map(drop)
        }
        Edit::Replace(values) => {
            edited.replace(based_on, typed(history.schema(), values).collect(), note).map(drop)
        }
        Edit::Restore(version) => edited.restore(Version(*version), note).map(drop),
        Edit::Remove(version) => edited.forget(Version(*version)),
    };
    if let Err(error) = result {
        let objection = match error {
            EditError::Unchanged(_) => return Ok(edited),
            EditError::Invalid(_) | EditError::Missing(_) => Objection::Invalid,
            EditError::Outdated { .. } => Objection::Outdated,
            EditError::Shrunk { .. } => Objection::Blank,
            EditError::InUse(_) => Objection::InUse,
        };
        return Err((objection, error.to_string().replace('\n', "; ")));
    }

    let impact = Impact::between(&edited, newest, edited.newest().version);
    match objection(&impact, installed, &edited.newest().values) {
        Some(why) => Err((Objection::Invalid, why)),
        None => Ok(edited),
    }
}

/// Why the running cluster cannot take a document whose values are all in their ranges.
fn objection(impact: &Impact, installed: &Configuration, values: &Document) -> Option<String> {
    for name in impact.names() {
        let setting = Scope::split_name(name).map_or(name, |(_, setting)| setting);
        if is_read_at_boot(setting) {
            return Some(format!(
                "`{name}` is read when a host boots, so no canary can judge it: set it in the \
                 stack file"
            ));
        }
    }

    let mut new = values.clone();
    new.retain(|name, _| impact.names().any(|changed| changed == name));
    match &installed.resolver.0 {
        Some(resolver) => resolver.objection(&document::apply(installed, values), values, &new),
        None => document::overrides(values)
            .next()
            .map(|_| "the nodes know no names of calls and services".to_owned()),
    }
}

/// Whole numbers stand for real ones, as in stack files.
fn typed(schema: &Schema, values: &Document) -> impl Iterator<Item = (String, Setting)> {
    values.iter().map(|(name, value)| match (schema.range(name), value) {
        (Some(Range::Real(..)), Setting::Integer(whole)) => {
            (name.clone(), Setting::Real(*whole as f64))
        }
        _ => (name.clone(), value.clone()),
    })
}
