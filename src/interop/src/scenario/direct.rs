//! The calls that pass no proxy.
//!
//! The built-in stacks `haproxy` and `nginx` stand in front of every service. A real proxy sees
//! only the calls to its backends, so the baseline takes its defaults back for all others.

use hms_machine::sorted::SortedSet;

use super::Notes;
use super::join::Joined;
use crate::model::Model;
use crate::note::NoteKind;
use crate::settings::{Scope, System, Value};

/// The called services for which HAProxy or nginx has no backend.
pub(super) fn callees<'m>(
    model: &'m Model,
    systems: &[System],
    joined: &Joined<'_>,
    notes: &mut Notes,
) -> Vec<&'m str> {
    // In a mesh, every call passes a sidecar. If no backend is matched, any service may be one.
    let has_defaults = systems.contains(&System::Haproxy) || systems.contains(&System::Nginx);
    if !has_defaults || joined.backends.is_empty() || systems.contains(&System::Istio) {
        return Vec::new();
    }

    let operations = model.services.iter().flat_map(|service| &service.operations);
    let calls = operations.flat_map(|operation| &operation.calls);
    let mut called: SortedSet<usize> = calls.map(|call| call.target.service).collect();
    called.extend(model.loads.iter().map(|load| load.service));

    let names: Vec<&str> =
        called.difference(&joined.backends).map(|at| model.services[*at].name.as_str()).collect();
    notes.list(NoteKind::Assumed, "calls pass no proxy, since it has no backend for", &names);
    names
}

/// The values that the calls to such a service have without a proxy, except for those that a
/// client library states.
pub(super) fn settings(
    callee: &str,
    systems: &[System],
    joined: &Joined<'_>,
) -> Vec<(&'static str, Value)> {
    let mut values = vec![
        ("balancing.choice", Value::Choice("random".to_owned())),
        ("balancing.discovery", Value::Switch(true)),
        ("balancing.retry_target", Value::Choice("any".to_owned())),
        ("retry.enabled", Value::Switch(false)),
    ];
    if systems.contains(&System::Nginx) {
        values.push(("passive_check.enabled", Value::Switch(false)));
    }

    let calls = Scope::calls_to(callee);
    for (_, stated) in joined.scopes.iter().filter(|(scope, _)| scope.covers(&calls)) {
        values.retain(|(key, _)| !stated.contains_key(key));
    }
    values
}
