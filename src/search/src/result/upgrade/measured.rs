//! The changes that a search of an earlier release has measured, where its files have others.
//!
//! Releases up to 0.6 applied the winner's changes again for `best/recommended.toml` and
//! `recommendation.json`, in the order of their shares. If two changes set the same value, as a
//! connection limit and a queue timeout do, the other one could then win. `front.parquet` has the
//! changes as they were simulated.

use std::collections::BTreeMap;
use std::path::Path;

use hms_inputs::shell::quoted;
use hms_results::Columns;
use hms_settings::Key;
use hms_stack::Value;
use hms_trial::parse_stack;
use hms_trial::settings::Scope;

use crate::result::folder::StoredResult;
use crate::result::recommendation::Stored;
use crate::storage::no_recommendation::NoRecommendation;
use crate::storage::tables::FRONT;

/// The last [`METHOD`](crate::plan::METHOD) that could write other values than it had measured.
const LAST_AFFECTED: u32 = 8;

impl Stored {
    /// Replaces its changes by the measured ones. Returns a sentence with the values that differ, if
    /// any do. It fails if they may differ, and the folder no longer tells.
    pub(crate) fn restore_measured(
        &mut self,
        folder: &Path,
    ) -> Result<Option<String>, NoRecommendation> {
        if self.method > LAST_AFFECTED {
            return Ok(None);
        }
        let written = values_of(&self.changes);

        // The order changes only values, so a row with other keys is not that of these changes.
        let has_same_keys = |text: &String| values_of(text).keys().eq(written.keys());
        let Some(measured) = winner_in_table(folder).filter(has_same_keys) else {
            let sets = |key: Key| written.keys().any(|(_, name)| *name == key.name());
            if sets(Key::ConnectionsPerReplica) && sets(Key::ConnectionsQueueTimeout) {
                return Err(NoRecommendation::Unreadable {
                    path: folder.join(FRONT),
                    cause: "it is missing or damaged, and only it has the queue timeout that this \
                            search of an earlier release has measured"
                        .to_owned(),
                });
            }
            return Ok(None);
        };

        let mut differences = Vec::new();
        for (((scope, name), value), other) in values_of(&measured).iter().zip(written.values()) {
            if value != other {
                differences.push(format!("{name} = {other} instead of {value} ({scope})"));
            }
        }
        if differences.is_empty() {
            return Ok(None);
        }

        self.changes = measured;
        Ok(Some(format!(
            "An earlier release wrote other values into best/recommended.toml and its exports than \
             this search had measured: {}.",
            differences.join(", ")
        )))
    }
}

/// Checks that `best/recommended.toml` of a search has the values that the search has measured.
///
/// # Errors
/// If it has others, or may have.
pub fn check_stack_file(folder: &Path) -> Result<(), NoRecommendation> {
    // The stack file may be all that is left of a search.
    let Ok((mut stored, _)) = Stored::read(folder) else { return Ok(()) };
    let Some(differences) = stored.restore_measured(folder)? else { return Ok(()) };

    let front = StoredResult::read(folder)?.map(|result| result.findings.front).unwrap_or_default();
    let point = front.iter().find(|point| point.chosen).map_or(1, |point| point.point);
    let command = format!("hms evolve {} --point {point}", quoted(folder));
    Err(NoRecommendation::Miswritten { folder: folder.to_owned(), differences, command })
}

/// The changes of the first finalist, which is the winner.
fn winner_in_table(folder: &Path) -> Option<String> {
    Columns::read(&folder.join(FRONT)).ok()?.text("overrides")?.first().cloned()
}

/// The values of the overrides in the text of some changes.
fn values_of(changes: &str) -> BTreeMap<(Scope, &'static str), Value> {
    let tables = changes.find("[[override]]").map_or("", |start| &changes[start..]);
    let overrides = parse_stack(tables).map(|stack| stack.overrides).unwrap_or_default();
    overrides.settings().map(|(scope, name, value)| ((scope.clone(), name), value)).collect()
}
