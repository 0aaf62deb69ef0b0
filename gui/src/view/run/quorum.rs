//! A quorum that was lost for a while. The command warns only of one that is lost at the end.

use std::collections::BTreeSet;

use hms_inspect::session::Chronicle;
use hms_machine::{NodeId, Record};
use hms_search::time_text;
use hms_trial::TraceKind;

/// The warning of a run that has lost its quorum, for good or else for the first time.
pub(super) fn warning(chronicle: &Chronicle) -> Option<String> {
    let coordination = &chronicle.inputs.stack().coordination;
    if chronicle.lost_quorum.is_some() || !coordination.enabled {
        return chronicle.lost_quorum.clone();
    }

    let scenario = chronicle.inputs.scenario();
    let directory = hms_sim::world::directory(scenario, &chronicle.topology, &chronicle.places);
    let voters = coordination.voters_of(&directory);
    let mut down: BTreeSet<NodeId> = BTreeSet::new();
    let mut lost = None;
    for row in &chronicle.trace {
        match row.kind {
            TraceKind::NodeDown(node) if voters.contains(&node) => _ = down.insert(node),
            TraceKind::NodeUp(node) => _ = down.remove(&node),
            // Voters have been replaced, so those of the start say nothing any more.
            TraceKind::Stack { record: Record::LeadershipTaken, .. } if lost.is_some() => {
                return None;
            }
            _ => continue,
        }

        let has_quorum = 2 * down.len() < voters.len();
        match lost {
            None if !has_quorum => lost = Some((row.at, down.len())),
            Some((since, count)) if has_quorum => {
                let [since, until] = [since, row.at].map(|at| time_text(at.as_secs_f64()));
                return Some(format!(
                    "The quorum was lost from {since} to {until}: {count} of {} voters were down, \
                     so no replica could be moved.",
                    voters.len()
                ));
            }
            _ => {}
        }
    }
    None
}
