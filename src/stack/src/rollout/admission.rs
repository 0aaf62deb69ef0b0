//! Validation of a push, before anything is written.

use hms_machine::Instant;
use hms_machine::change::{ChangeId, Document, Edit, Objection, Push, Setting};
use hms_rollout::{EditError, History, Note, Range, Schema, Version};

use super::impact::Impact;
use crate::is_read_at_boot;

/// The history as it would be after a push.
pub(super) fn admit(
    history: &History,
    push: &Push,
    wall: Instant,
) -> Result<History, (Objection, String)> {
    let (mut edited, newest) = (history.clone(), history.newest().version);
    let based_on = push.based_on.map_or(newest, Version);
    let author = if push.change >= ChangeId::OPTIMIZER { "optimizer" } else { "operator" };
    let note =
        Note { at: wall, author: author.to_owned(), reason: format!("change {}", push.change.0) };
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
    match impact.new.keys().find(|name| is_read_at_boot(name)) {
        Some(name) => Err((
            Objection::Invalid,
            format!(
                "`{name}` is read when a host boots, so no canary can judge it: set it in the \
                 stack file"
            ),
        )),
        None => Ok(edited),
    }
}

/// Whole numbers stand for real ones, as in stack files.
fn typed(schema: &Schema, values: &Document) -> impl Iterator<Item = (String, Setting)> {
    values.iter().map(|(name, value)| {
        match (schema.parameter(name).map(|parameter| &parameter.range), value) {
            (Some(Range::Real(..)), Setting::Integer(whole)) => {
                (name.clone(), Setting::Real(*whole as f64))
            }
            _ => (name.clone(), value.clone()),
        }
    })
}
