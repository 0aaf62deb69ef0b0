//! The table: one row for each setting, in the order of the genes.
//!
//! A `row` has candidate values. These are round, since a person types them into a configuration.
//! A search changes it in each system for which it has a field, and in HMS's own stack if it is
//! `main`. A `plain` row has only a unit or fields for import and export; a parameter with neither
//! needs no row.
//!
//! No `main` row gives up safety (quorums, state replicas, the verdict on a rollout) or uses what the
//! simulator does not charge for (the planner's trials). Components that only record and report
//! have none.
//!
//! Weights and cures are estimates from how each mechanism works. They decide only what a search
//! tries first, never what wins. Costs are measured, by `tests/libraries/trial/counter_cases`.

mod balancing;
mod coordination;
mod detection;
mod limits;
mod recovery;
pub(crate) mod remedies;
mod retries;
mod workloads;

use std::sync::LazyLock;

use hms_machine::sort::SharedSort;

use crate::{Field, Part, Setting};

pub(crate) fn rows() -> impl Iterator<Item = &'static Setting> {
    [
        retries::ROWS,
        balancing::ROWS,
        limits::ROWS,
        recovery::ROWS,
        workloads::ROWS,
        detection::ROWS,
        coordination::ROWS,
    ]
    .into_iter()
    .flatten()
}

/// The words in which rows are written.
mod words {
    pub(super) use crate::Cost::*;
    pub(super) use crate::CounterCase::*;
    pub(super) use crate::Encoding::*;
    pub(super) use crate::Healing::*;
    pub(super) use crate::Level::*;
    pub(super) use crate::Part::*;
    pub(super) use crate::Symptom::*;
    pub(super) use crate::Trigger;
    pub(super) use crate::Unit::*;
    pub(super) use crate::Values::{Choices, Counts, Millis, Reals, Shares, Timeouts};
    pub(super) use crate::row::{plain, row};
    pub(super) use crate::{OFF, ON, Setting, Symptom, Value, Values};

    pub(super) const fn millis(millis: u64) -> Value {
        Value::Duration(hms_machine::Duration::from_millis(millis))
    }
}

impl Part {
    /// Its fields, in the order in which an export writes them.
    pub fn fields(self) -> impl Iterator<Item = &'static Field> {
        static FIELDS: LazyLock<Vec<Field>> = LazyLock::new(|| {
            let mut fields: Vec<Field> = rows().flat_map(Setting::keyed_fields).collect();
            fields.shared_sort_by_key(|field| field.position);
            fields
        });
        FIELDS.iter().filter(move |field| field.part == self)
    }

    /// Its field for a setting.
    ///
    /// # Panics
    /// If the table has none.
    pub fn field(self, key: &str) -> &'static Field {
        let field = self.fields().find(|field| field.key == key);
        field.unwrap_or_else(|| panic!("{self:?} has no field for `{key}`"))
    }
}
