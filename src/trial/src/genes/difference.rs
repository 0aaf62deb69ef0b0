//! The difference between a candidate and the baseline: the one place where changes become values.
//!
//! The configuration that a search simulates, its stack file and the words for each change all derive
//! from a [`Difference`], so they cannot disagree.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use crate::settings::{Override, Overrides, Scope, render_tables};
use crate::{StackFiles, StackText, literal, render_stack};
use hms_machine::sort::SharedSort;
use hms_settings::parameters::with_values;
use hms_stack::overrides::{CallNames, Settings};
use hms_stack::{Configuration, Value};

use super::gene::Gene;

/// A value for a setting in a scope, or without one for the whole stack.
type Assignment<'a> = (Option<&'a Scope>, &'static str, Value);

/// All that a candidate sets otherwise than the baseline, as a stack file states it.
#[derive(Clone, Debug, Default)]
pub struct Difference {
    /// The parameters of the whole stack.
    parameters: Vec<(&'static str, Value)>,
    /// The overrides that come after the baseline's.
    overrides: Overrides,
}

impl Difference {
    /// Resolves some changes, which are in the order of their genes.
    ///
    /// A value that a change only brings along gives way to one that was chosen. Among chosen values,
    /// the change of fewer places wins.
    pub(super) fn of(mut changes: Vec<(&Gene, Value)>) -> Difference {
        // The later of two equally specific overrides wins, so the longest list of services goes first.
        changes.shared_sort_by_key(|(gene, _)| {
            let lists_services = !gene.only_callees().is_empty() || !gene.group().is_empty();
            Reverse(lists_services.then_some(gene.extent().len()))
        });

        let mut chosen = Vec::new();
        let mut brought = Vec::new();
        for (gene, value) in changes {
            for scope in gene.scopes() {
                chosen.push((scope, gene.setting.name, value));
                brought.extend(gene.brings(value).map(|(name, value)| (scope, name, value)));
            }
        }

        // The order does not help against a more specific scope, so such a value is left out.
        brought.retain(|(scope, name, _)| {
            !chosen.iter().any(|(wider, own, _)| own == name && contains(*wider, *scope))
        });
        Difference::from_assignments([brought, chosen].concat())
    }

    /// Groups values by their scopes. Each wins over the equally specific ones before it.
    fn from_assignments(mut assignments: Vec<Assignment<'_>>) -> Difference {
        let mut seen = BTreeSet::new();
        assignments.reverse();
        assignments.retain(|(scope, name, _)| seen.insert((*scope, *name)));

        let mut parameters = Vec::new();
        let mut tables: Vec<Override> = Vec::new();
        for (scope, name, value) in assignments.into_iter().rev() {
            let Some(scope) = scope else {
                parameters.push((name, value));
                continue;
            };

            // It joins the table of its scope, unless a later table would then win over it.
            let agrees = |table: &&mut Override| {
                table.settings.get(name).is_none_or(|other| *other == value)
            };
            match tables.iter_mut().rev().take_while(agrees).find(|table| table.scope == *scope) {
                Some(table) => _ = table.settings.insert(name, value),
                None => tables.push(Override {
                    scope: scope.clone(),
                    settings: Settings::from([(name, value)]),
                }),
            }
        }
        Difference { parameters, overrides: tables.into() }
    }

    /// The part of it that sets some of the settings.
    pub(super) fn only(&self, is_kept: impl Fn(&str) -> bool) -> Difference {
        let of_stack = self.parameters.iter().map(|(name, value)| (None, *name, *value));
        let scoped =
            self.overrides.settings().map(|(scope, name, value)| (Some(scope), name, value));
        let kept = of_stack.chain(scoped).filter(|(_, name, _)| is_kept(name));
        Difference::from_assignments(kept.collect())
    }

    /// The baseline with this difference: what a file gives that extends it and has [`Self::text`].
    pub fn apply(&self, baseline: &Configuration) -> Configuration {
        let mut stack = with_values(baseline, &self.parameters);

        // A file's own parameter replaces an inherited override of all calls.
        if !self.parameters.is_empty() {
            let mut tables = stack.overrides.tables().to_vec();
            for table in tables.iter_mut().filter(|table| table.scope == Scope::ALL_CALLS) {
                table.settings.retain(|name, _| self.parameters.iter().all(|(own, _)| own != name));
            }
            tables.retain(|table| !table.settings.is_empty());
            stack.overrides = tables.into();
        }

        if self.overrides.is_empty() {
            return stack;
        }
        Configuration { overrides: stack.overrides.with_all(self.overrides.settings()), ..stack }
    }

    /// The text that follows `extends` in a stack file.
    pub fn text(&self) -> String {
        let line = |(name, value): &(&str, Value)| format!("{name} = {}\n", literal(*value));
        let lines: String = self.parameters.iter().map(line).collect();
        let gap = if lines.is_empty() || self.overrides.is_empty() { "" } else { "\n" };
        lines + gap + &render_tables(self.overrides.tables())
    }

    /// The value that it gives a setting of a call.
    pub(super) fn on_call(&self, call: CallNames<'_>, name: &str) -> Option<Value> {
        self.overrides.of_call(call).get(name).copied()
    }

    /// The value that it gives a setting of a service.
    pub(super) fn at_service(&self, service: &str, name: &str) -> Option<Value> {
        self.overrides.of_service(service).get(name).copied()
    }
}

/// Whether all that a scope selects is in a `wider` one. `None` is the parameter of the whole stack.
fn contains(wider: Option<&Scope>, scope: Option<&Scope>) -> bool {
    let (Some(wider), Some(scope)) = (wider, scope) else { return wider == scope };
    let keys = scope.keys();
    wider.keys().iter().all(|key| keys.contains(key))
}

/// The baseline with the changes of a candidate, as its folder has them; `None` if they are not
/// valid.
pub fn with_overrides(baseline: &Configuration, changes: &str) -> Option<Configuration> {
    let file = |name: &str, text| StackText { name: name.into(), identity: name.into(), text };
    let changes = file("changes", format!("extends = \"baseline\"\n{changes}"));
    let files = StackFiles::read(changes, &|_, name| Ok(file(name, render_stack(baseline))));
    Some(files.ok()?.configuration().clone())
}
