//! Keeps a review from stating as a fact what rests on an assumed or an unknown value.

use hms_inputs::Inputs;
use hms_machine::sorted::SortedSet;
use hms_settings::System;
use hms_trial::settings::Scope;

use super::edits::Edit;
use super::result::{Remark, listed};
use crate::import::lock::Lock;

/// The position of an edit's service, if the scenario marks this key of it as assumed.
fn with_assumed(model: &Inputs, edit: &Edit, key: &str) -> Option<usize> {
    let index = model
        .scenario()
        .services
        .iter()
        .position(|service| Some(service.name.as_str()) == edit.service())?;
    let text = model.scenario_text();
    let line = hms_scenario::line_of(text, &format!("service[{index}].{key}"))?;
    text.lines().nth(line - 1)?.contains("# assumed").then_some(index)
}

/// The assumption on which any harm by an edit rests, as a sentence.
pub(super) fn condition(model: &Inputs, edit: &Edit) -> Option<String> {
    let (key, what) = match edit.key.as_str() {
        "cpu_limit" => ("work", "CPU time"),
        "memory.limit" => ("memory.base", "memory use"),
        _ => return None,
    };
    with_assumed(model, edit, key)?;
    Some(format!("That holds only if {} has the assumed {what} (`{key}`).", edit.service()?))
}

/// A lower CPU limit does harm only where the CPU is needed, which traces seldom show.
pub(super) fn assumed_work(model: &Inputs, changed: &Inputs, edit: &Edit) -> Option<Remark> {
    let name = edit.service().filter(|_| edit.key == "cpu_limit")?;
    let index = with_assumed(model, edit, "work")?;
    let [before, after] = [model, changed]
        .map(|side| side.scenario().services[index].cpu_limit.unwrap_or(f64::INFINITY));
    (after < before).then(|| Remark {
        text: format!("The CPU time of {name} is only assumed, so its lower limit may do more harm. Import its CPU metrics."),
        place: edit.place.clone(),
    })
}

/// Removes the edits whose outcome would follow from an assumption alone, and returns remarks on
/// them: a lower memory limit where the use is assumed, and a move from or to an unknown ingress.
pub(super) fn set_aside(
    model: &Inputs,
    [old, new]: [&Lock; 2],
    edits: &mut Vec<Edit>,
) -> Vec<Remark> {
    let mut remarks = Vec::new();
    for edit in edits.extract_if(.., |edit| {
        lowers_memory(edit) && with_assumed(model, edit, "memory.base").is_some()
    }) {
        let text = format!(
            "{}: {}. Pods that use more are killed, and their use is only assumed. State it as \
             `memory.base`, without the mark `assumed`.",
            edit.service().unwrap_or_default(),
            edit.text()
        );
        remarks.push(Remark { text, place: edit.place });
    }
    let is_of_ingress = |edit: &Edit| match &edit.scope {
        Scope::Calls { from: Some(from), .. } => {
            model.scenario().loads.iter().any(|load| load.name == *from)
        }
        // Where only users call a service, its settings name no caller.
        Scope::Calls { from: None, .. } => {
            System::all_named(&model.stack().systems) == [System::Kubernetes]
        }
        Scope::Service(_) => edit.key == "gateways",
    };
    let (before, after) = (&old.behind_unknown_proxy, &new.behind_unknown_proxy);
    for service in SortedSet::from_iter(before.difference(after).chain(after.difference(before))) {
        let unknown = Vec::from_iter(
            edits.extract_if(.., |edit| edit.service() == Some(service) && is_of_ingress(edit)),
        );
        if let Some(edit) = unknown.into_iter().find(Edit::is_policy) {
            let text = format!(
                "The ingress of {service} changes from or to one whose settings HMS does not read."
            );
            remarks.push(Remark { text, place: edit.place });
        }
    }
    remarks
}

fn lowers_memory(edit: &Edit) -> bool {
    let before = edit.before.as_deref().and_then(mebibytes);
    let after = edit.after.as_deref().and_then(mebibytes);
    edit.key == "memory.limit" && after.is_some() && after < before
}

/// Parses a limit as an import writes it, such as `"128 MiB"`.
fn mebibytes(limit: &str) -> Option<u64> {
    limit.trim_matches('"').strip_suffix(" MiB")?.parse().ok()
}

/// What a user should know of a lock, whatever the verdict.
pub(super) fn notes_on(lock: &Lock) -> Vec<Remark> {
    let mut texts = Vec::new();
    if !lock.empty_hosts.is_empty() {
        texts.push(format!(
            "Calls to a Service without pods fail, and these select no workload of the model: {}.",
            listed(&lock.empty_hosts)
        ));
    }
    if !lock.with_secrets.is_empty() {
        texts.push(format!(
            "The lock keeps nothing of secrets, so those of {} are not compared.",
            listed(&lock.with_secrets)
        ));
    }
    texts.into_iter().map(|text| Remark { text, place: None }).collect()
}
