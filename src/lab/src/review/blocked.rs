//! Finds the changes that make a release or a drain wait for ever. No error rate shows that.

use hms_inputs::{InputError, Inputs};
use hms_study::remedies::has_unknown_placement;
use hms_trial::settings::{BlockageKind, blockages};

use super::edits::{self, Edit};
use super::proposal::Group;
use super::result::Remark;

/// What is blocked with today's settings.
pub(super) fn today(model: &Inputs) -> Vec<Remark> {
    let found = blockages(model.scenario()).into_iter();
    found.map(|blockage| Remark { text: format!("Today, {blockage}."), place: None }).collect()
}

/// The releases and drains that a change blocks, unless it is accepted. A replica that finds no
/// node goes to `not_judged` instead, since the real cluster may add nodes.
pub(super) fn by_change(
    model: &Inputs,
    changed: &Inputs,
    groups: &[Group],
    not_judged: &mut Vec<Remark>,
) -> Vec<Remark> {
    for group in groups.iter().filter(|group| !group.change.is_accepted) {
        if group.edits.iter().any(|edit| depends_on_unknown_placement(changed, edit)) {
            let text = format!(
                "{}. Its pods have a constraint on placement that HMS does not model, so new ones may find no node.",
                group.change.text
            );
            not_judged.push(Remark { text, place: group.change.place.clone() });
        }
    }
    let known = blockages(model.scenario());
    let mut blocked = Vec::new();
    for blockage in
        blockages(changed.scenario()).into_iter().filter(|blockage| !known.contains(blockage))
    {
        let is_needed = |group: &&Group| {
            let without = apply_all_but(model, groups, group);
            !without.is_ok_and(|without| blockages(without.scenario()).contains(&blockage))
        };
        let mut open = groups.iter().filter(|group| !group.change.is_accepted);
        let Some(Group { change, .. }) = open.find(is_needed) else { continue };
        let text =
            format!("{}, so {blockage}. If it is intended: --accept {}", change.text, change.id);
        let remark = Remark { text, place: change.place.clone() };
        if blockage.kind == BlockageKind::Replica {
            not_judged.push(remark);
        } else {
            blocked.push(remark);
        }
    }
    blocked
}

/// Whether an edit may need room for new pods, under a constraint that the model lacks.
fn depends_on_unknown_placement(model: &Inputs, edit: &Edit) -> bool {
    let may_add_pods = ["deployment.max_", "deployment.strategy", "replicas"]
        .iter()
        .any(|key| edit.key.starts_with(key));
    may_add_pods && edit.service().is_some_and(|service| has_unknown_placement(model, service))
}

fn apply_all_but(model: &Inputs, groups: &[Group], left_out: &Group) -> Result<Inputs, InputError> {
    let others = groups.iter().filter(|group| group.change.id != left_out.change.id);
    edits::apply(model, others.flat_map(|group| &group.edits))
}
