//! Finds the operations that call a write, and reports which operations are taken for writes.

use hms_machine::protocol::operation_of;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::Notes;
use crate::model::{Access, Model, Target};
use crate::note::NoteKind;

/// For each operation that would be a read, a write that it calls, itself or through others.
pub(super) fn called_writes(model: &Model) -> SortedMap<Target, Target> {
    let mut found = SortedMap::new();
    for (service, caller) in model.services.iter().enumerate().rev() {
        for (operation, own) in caller.operations.iter().enumerate() {
            let write = own.calls.iter().find_map(|call| {
                if model.operation(call.target).access.is_write() {
                    Some(call.target)
                } else {
                    found.get(&call.target).copied()
                }
            });
            if let Some(write) = write.filter(|_| !own.access.is_write()) {
                found.insert(Target { service, operation }, write);
            }
        }
    }
    found
}

/// An operation with its service.
pub(super) fn label(model: &Model, target: Target) -> String {
    format!("{} {}", model.services[target.service].name, model.operation(target).name)
}

/// The lists of the report, in their order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Decision {
    AssumedWrite,
    Write,
    CallsWrite,
    Read,
}

/// Lists every decision with its reason.
pub(super) fn report(model: &Model, called: &SortedMap<Target, Target>, notes: &mut Notes) {
    if model.figures.requests == 0 {
        notes.assumed(
            "all loads and calls are writes; set `idempotent = true` where one only reads",
        );
        return;
    }
    let mut lists: SortedMap<Decision, Vec<String>> = SortedMap::new();
    for (service, own) in model.services.iter().enumerate() {
        let decide = |operation: usize| {
            let access = own.operations[operation].access;
            match called.get(&Target { service, operation }) {
                Some(write) => (Decision::CallsWrite, format!(" ({})", label(model, *write))),
                None if access == Access::NoEvidence => (Decision::AssumedWrite, String::new()),
                None if access.is_write() => (Decision::Write, format!(" ({})", access.reason())),
                None => (Decision::Read, format!(" ({})", access.reason())),
            }
        };
        let kinds: Vec<_> = own.operations.iter().map(|kind| &kind.name).zip(0..).collect();
        for kinds in
            kinds.chunk_by(|(name, ..), (next, ..)| operation_of(name) == operation_of(next))
        {
            // Kinds are named only where they differ.
            let distinct: SortedSet<_> = kinds.iter().map(|(_, index)| decide(*index)).collect();
            let is_uniform = distinct.len() == 1;
            for (name, index) in if is_uniform { &kinds[..1] } else { kinds } {
                let name = if is_uniform { operation_of(name) } else { name };
                let (decision, reason) = decide(*index);
                lists.entry(decision).or_default().push(format!("{} {name}{reason}", own.name));
            }
        }
    }
    for (decision, items) in lists {
        let (kind, heading) = match decision {
            Decision::AssumedWrite => (
                NoteKind::Assumed,
                "writes, since nothing shows that they only read (`idempotent = true` overrules)",
            ),
            Decision::Write => (NoteKind::Measured, "writes (`idempotent = true` overrules)"),
            Decision::CallsWrite => (NoteKind::Measured, "writes only because they call one"),
            Decision::Read => (NoteKind::Measured, "reads (`idempotent = false` overrules)"),
        };
        notes.list(kind, heading, &items);
    }
}
