//! Reads PodDisruptionBudgets.

use hms_settings::Key;

use super::directory::{Directory, Workload};
use super::lifecycle::read_amount;
use super::objects::{Object, may_share_namespace};
use super::selectors;
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::Value;
use crate::settings::routing::{Policy, ignore, note};

pub(super) const KIND: &str = "PodDisruptionBudget";
pub(super) const BUDGET: &str = Key::Budget.name();
pub(super) const PODS: &str = Key::BudgetPods.name();
pub(super) const PERCENT: &str = "deployment.budget_percent";

/// Whether an object is a budget for the pods of a workload.
fn covers(object: &Object<'_>, workload: &Workload) -> Result<bool, BadInput> {
    Ok(object.is("policy", KIND)
        && may_share_namespace(object.namespace, workload.namespace.as_deref())
        && selectors::matches(object.node.find(&["spec", "selector"])?, &workload.labels)?)
}

/// The budgets for the pods of a workload.
pub(super) fn of<'a>(
    workload: &Workload,
    objects: &[Object<'a>],
) -> Result<Vec<Object<'a>>, BadInput> {
    let mut budgets = Vec::new();
    for object in objects {
        if covers(object, workload)? {
            budgets.push(*object);
        }
    }
    Ok(budgets)
}

/// The services for which an object is a budget.
pub(in crate::settings) fn services(object: &Object<'_>, directory: &Directory) -> Vec<String> {
    let is_covered = |workload: &Workload| covers(object, workload) == Ok(true);
    let covered = directory.apps.iter().filter(|(_, app)| app.workloads.iter().any(is_covered));
    covered.map(|(name, _)| name.clone()).collect()
}

/// The settings for the budgets of a service.
pub(super) fn read(
    budgets: &[Object<'_>],
    directory: &Directory,
    notes: &mut Vec<Note>,
) -> Result<Policy, BadInput> {
    let mut policy = Policy::default();
    let Some(budget) = budgets.first() else { return Ok(policy) };
    if let Some(second) = budgets.get(1) {
        return Ok(without_evictions("this is a second budget for the same pods", second, notes));
    }
    let (kind, stated) =
        match ["maxUnavailable", "minAvailable"].map(|key| budget.node.at(&["spec", key])) {
            [Some(stated), None] => ("max_unavailable", stated),
            [None, Some(stated)] => ("min_available", stated),
            // The disruption controller then expects no pods, and allows no disruption.
            [None, None] => {
                return Ok(without_evictions("this budget states no amount", budget, notes));
            }
            [Some(_), Some(second)] => {
                return Err(second.error(
                    "this budget has both `maxUnavailable` and `minAvailable`",
                    "remove one of them",
                ));
            }
        };
    if services(budget, directory).len() > 1 {
        let text = "a disruption budget that several services share";
        notes.push(Note { kind: NoteKind::Unknown, ..ignore(text, budget.node) });
        return Ok(policy);
    }

    let (key, amount) = read_amount(stated, [PERCENT, PODS])?;
    policy.state(BUDGET, Value::Choice(kind.to_owned()), stated, notes);
    policy.state(if amount == 0 { PODS } else { key }, Value::Integer(amount), stated, notes);
    Ok(policy)
}

fn without_evictions(reason: &str, budget: &Object<'_>, notes: &mut Vec<Note>) -> Policy {
    notes.push(note(
        NoteKind::Inferred,
        format!("no pod can be evicted, since {reason}"),
        budget.node,
    ));
    let mut policy = Policy::default();
    policy.state(BUDGET, Value::Choice("max_unavailable".to_owned()), budget.node, notes);
    policy.state(PODS, Value::Integer(0), budget.node, notes);
    policy
}
