//! Finds the operations that call a write, and reports which operations are taken for writes.

use std::cmp::Reverse;

use hms_machine::format::percent;
use hms_machine::protocol::operation_of;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::Notes;
use super::text::one_line;
use crate::model::{Access, Model, Target};
use crate::note::NoteKind;

/// The summary names so many reasons for writes.
const REASONS_NAMED: usize = 2;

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

/// Which share of the users' requests are writes, and why; `None` without traces.
pub(super) fn summary(model: &Model, called: &SortedMap<Target, Target>) -> Option<String> {
    let all = Some(model.figures.requests).filter(|count| *count > 0)?;
    let mut by_reason: SortedMap<String, usize> = SortedMap::new();
    for load in &model.loads {
        for (&operation, &requests) in &load.mix {
            let target = Target { service: load.service, operation };
            let own = model.operation(target);
            let name = operation_of(&own.name);
            let reason = match (own.access, called.get(&target)) {
                (_, Some(write)) => {
                    format!("since {name} calls {}", operation_of(&label(model, *write)))
                }
                (Access::UnsafeMethod(_), None) => "by their method".to_owned(),
                (Access::NoEvidence, None) => "since nothing shows that they only read".to_owned(),
                (access, None) if access.is_write() => format!("as {name} ({})", access.reason()),
                (_, None) => continue,
            };
            *by_reason.entry(reason).or_default() += requests;
        }
    }

    let share = |requests: usize| match 100 * requests < all {
        true => "under 1 %".to_owned(),
        false => percent(requests as f64 / all as f64, 0),
    };
    let mut reasons = Vec::from_iter(by_reason);
    reasons.shared_sort_by_key(|(_, requests)| Reverse(*requests));
    let writes = reasons.iter().map(|(_, requests)| requests).sum();
    if writes == 0 {
        return Some("No request counts as a write, so all may be retried.".to_owned());
    }
    let others = reasons.split_off(reasons.len().min(REASONS_NAMED));
    if !others.is_empty() {
        reasons.push(("others".to_owned(), others.iter().map(|(_, requests)| requests).sum()));
    }
    let reasons = match &reasons[..] {
        [(only, _)] => format!(", {only}"),
        _ => {
            let parts =
                reasons.iter().map(|(reason, requests)| format!("{} {reason}", share(*requests)));
            format!(": {}", Vec::from_iter(parts).join(", "))
        }
    };
    Some(one_line(&format!(
        "Writes get no further retries. They are {} of the requests{reasons}.",
        share(writes)
    )))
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
            Decision::CallsWrite => (
                NoteKind::Measured,
                "writes only because they call one (`idempotent = true` overrules)",
            ),
            Decision::Read => (NoteKind::Measured, "reads (`idempotent = false` overrules)"),
        };
        notes.list(kind, heading, &items);
    }
}
