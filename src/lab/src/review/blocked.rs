//! Finds the changes that make a release or a drain wait for ever. No error rate shows that.

use hms_inputs::Inputs;
use hms_trial::settings::{BlockageKind, blockages};

use super::edits;
use super::proposal::Group;
use super::result::Remark;

/// What is blocked with today's settings.
pub(super) fn today(model: &Inputs) -> Vec<Remark> {
    let found = blockages(model.scenario()).into_iter();
    found.map(|blockage| Remark { text: format!("Today, {blockage}."), place: None }).collect()
}

/// What the groups block that are not accepted. Whether more replicas get more nodes is not known.
pub(super) fn by_change(
    model: &Inputs,
    changed: &Inputs,
    groups: &[Group],
    not_judged: &mut Vec<Remark>,
) -> Vec<Remark> {
    for group in groups.iter().filter(|group| !group.change.is_accepted) {
        let needs_unknown_place = |edit: &edits::Edit| {
            ["deployment.max_", "deployment.strategy", "replicas"]
                .iter()
                .any(|key| edit.key.starts_with(key))
                && edit.service().is_some_and(|service| {
                    hms_study::remedies::has_unknown_placement(changed, service)
                })
        };
        if group.edits.iter().any(needs_unknown_place) {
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
            let others = groups.iter().filter(|other| other.change.id != group.change.id);
            let without = edits::apply(model, others.flat_map(|other| &other.edits));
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
