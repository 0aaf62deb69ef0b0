//! The pushes of configuration in a run. The table of incidents does not have them, because the
//! checker of changes judges them.

use std::collections::BTreeMap;

use hms_inspect::session::Chronicle;
use hms_machine::{Instant, Record};
use hms_trial::TraceKind;

/// A push, and what became of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Push {
    /// The name of its rule.
    pub name: String,
    /// When it was made.
    pub start: Instant,
    /// When it was refused, or its rollback began.
    pub caught: Option<Instant>,
    /// When it ended, and how: `finished`, `refused` or `rolled back`.
    pub end: Option<(Instant, &'static str)>,
}

/// The pushes, in the order in which they were made.
pub(super) fn pushes(chronicle: &Chronicle) -> Vec<Push> {
    let made = chronicle.schedule.faults.iter();
    let made = made.filter(|fault| fault.kind.push().is_some() && fault.start < chronicle.end());
    // The change of a push has the number of its fault.
    let mut pushes: BTreeMap<u32, Push> = made
        .map(|fault| {
            (
                fault.id.0,
                Push { name: fault.name.clone(), start: fault.start, caught: None, end: None },
            )
        })
        .collect();
    for row in &chronicle.trace {
        let TraceKind::Stack { record: Record::Change(record), .. } = row.kind else { continue };
        let Some(push) = pushes.get_mut(&record.change.0) else { continue };
        if record.objection.is_some() {
            push.caught.get_or_insert(row.at);
        }
        if record.step.is_last() {
            push.end.get_or_insert((row.at, record.step.name()));
        }
    }
    let mut pushes: Vec<Push> = pushes.into_values().collect();
    pushes.sort_by_key(|push| push.start);
    pushes
}
