//! Hosts that join and leave. Changes after the end of the run are allowed, so that a shorter run
//! begins with the same hosts.

use std::collections::BTreeMap;

use hms_machine::sort::SharedSort;
use hms_machine::{Instant, Membership, NodeId};

use super::Resolver;
use crate::file::{Join, Leave, Reference};
use crate::limits;
use crate::model::{Cluster, HostChange};
use crate::place::Place;
use crate::problem::Problem;
use crate::quantity::Time;

impl Resolver<'_> {
    /// The changes in order of time.
    pub(super) fn host_changes(
        &mut self,
        joins: &[Join],
        leaves: &[Leave],
        place: &Place,
    ) -> Vec<HostChange> {
        let joins = joins
            .iter()
            .enumerate()
            .map(|(index, join)| (place.key("join").index(index), &join.nodes, join.at, None));
        let leaves = leaves.iter().enumerate();
        let leaves = leaves.map(|(index, leave)| {
            (place.key("leave").index(index), &leave.nodes, leave.at, Some(leave.drain))
        });
        let mut changes = Vec::new();
        let mut count = 0;
        for (place, nodes, at, drain) in joins.chain(leaves) {
            let nodes = self.nodes(nodes, &place.key("nodes"));
            count += nodes.len();
            if count > limits::HOST_CHANGES_MAX {
                let expected = format!(
                    "at most {} joins and leaves of single hosts in all",
                    limits::HOST_CHANGES_MAX
                );
                self.blame(
                    &place.key("nodes"),
                    Problem::new("", "too many hosts join and leave").expected(expected),
                );
                return Vec::new();
            }
            self.positive(at, &place.key("at"));
            let at = Instant::ZERO.saturating_add(at.0);
            let steps = match drain {
                None => vec![(at, Membership::Member)],
                Some(drain) => vec![
                    (at, Membership::Draining),
                    (at.saturating_add(drain.0), Membership::Absent),
                ],
            };
            for (at, to) in steps {
                changes.extend(
                    nodes
                        .iter()
                        .map(|node| (HostChange { at, node: *node, to }, place.key("nodes"))),
                );
            }
        }
        changes.shared_sort_by_key(|(change, _)| change.at);
        if let Some((place, problem)) = first_mistake(&changes, self.map.nodes) {
            self.blame(place, problem);
        }
        changes.into_iter().map(|(change, _)| change).collect()
    }

    /// The hosts on which the replicas of a service start; reports one that is not there yet.
    pub(super) fn first_hosts(
        &mut self,
        references: &[Reference],
        cluster: &Cluster,
        place: &Place,
    ) -> Vec<NodeId> {
        let nodes = self.nodes(references, place);
        let absent = cluster.absent_at_first();
        if let Some(node) = nodes.iter().find(|node| absent.contains(node)) {
            let problem = Problem::new(
                "",
                format!("node {} joins later, so no replica can start on it", node.0),
            );
            self.blame(place, problem.help("name nodes that are there from the start, or take this one out of `cluster.join`"));
        }
        nodes
    }
}

/// Each host joins and leaves in turn, and the cluster is never empty.
fn first_mistake(changes: &[(HostChange, Place)], hosts: usize) -> Option<(&Place, Problem)> {
    use Membership::{Absent, Draining, Member};
    let mut states = BTreeMap::new();
    for (change, _) in changes {
        states.entry(change.node).or_insert(if change.to == Member { Absent } else { Member });
    }
    let mut members = hosts - states.values().filter(|state| **state == Absent).count();
    for (HostChange { at, node, to }, place) in changes {
        if members == 0 {
            let problem = Problem::new("", "all nodes join later, so there is no cluster to join");
            return Some((
                place,
                problem
                    .help("raise `cluster.nodes`: it counts the first nodes and those that join"),
            ));
        }
        let (verb, cause, help) = match (states.insert(*node, *to)?, to) {
            (Member | Draining, Member) => (
                "joins",
                "it is still there",
                "let it leave first, and join after the end of its `drain`",
            ),
            (Draining | Absent, Draining) => (
                "leaves",
                "it has left before",
                "remove this entry, or let the node join in between",
            ),
            (Member, Draining) if members == 1 => {
                ("leaves", "it is the last one", "keep a node, or let another one join first")
            }
            (Member, Draining) => {
                members -= 1;
                continue;
            }
            (Absent, Member) => {
                members += 1;
                continue;
            }
            (Member | Draining | Absent, Absent) => continue,
        };
        let message =
            format!("node {} {verb} at {}, but {cause}", node.0, Time(*at - Instant::ZERO));
        return Some((place, Problem::new("", message).help(help)));
    }
    None
}
