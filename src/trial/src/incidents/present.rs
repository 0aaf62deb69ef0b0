//! Whether a fault affects a host that runs.
//!
//! A fault that slows, stops or cuts off a host that is down has no effect, and cannot be detected,
//! until the host is up. The same holds for a link of which one end is down: it shows when hosts at
//! both ends run.

use hms_machine::NodeId;
use hms_scenario::model::{FaultKind, PartitionShape};
use hms_sim::faults::{ScheduledFault, Victims};

/// Whether anything that the fault affects runs while these hosts are down.
pub(super) fn is_present(fault: &ScheduledFault, down: &[NodeId]) -> bool {
    match (&fault.kind, &fault.victims) {
        (FaultKind::Partition(shape), _) => separates(shape, down),
        (_, Victims::Nodes(nodes)) => any_runs(nodes, down),
        (_, Victims::Links { from, to, .. }) => any_runs(from, down) && any_runs(to, down),
        (_, Victims::Agents(_) | Victims::Service(_) | Victims::Load(_) | Victims::Cluster) => true,
    }
}

/// Whether the shape separates hosts that run.
fn separates(shape: &PartitionShape, down: &[NodeId]) -> bool {
    match shape {
        PartitionShape::Sides(sides) => {
            sides.iter().filter(|side| any_runs(side, down)).count() > 1
        }
        PartitionShape::OneWay { from, to } => any_runs(from, down) && any_runs(to, down),
        PartitionShape::Partial { one, other } => any_runs(one, down) && any_runs(other, down),
        PartitionShape::Isolate(node) => any_runs(&[*node], down),
        // However few are up, some of them are separated.
        PartitionShape::MajoritiesRing | PartitionShape::Bridge(_) => true,
        PartitionShape::Flapping { shape, .. } => separates(shape, down),
    }
}

fn any_runs(nodes: &[NodeId], down: &[NodeId]) -> bool {
    nodes.iter().any(|node| !down.contains(node))
}

#[cfg(test)]
mod tests {
    use hms_machine::Duration;

    use super::*;

    #[test]
    fn a_partition_shows_while_hosts_on_both_sides_run() {
        let nodes = |ids: &[u32]| ids.iter().map(|id| NodeId(*id)).collect::<Vec<_>>();
        let sides = PartitionShape::Sides(vec![nodes(&[0]), nodes(&[1, 2])]);
        let flapping = PartitionShape::Flapping {
            shape: Box::new(sides.clone()),
            on: Duration::ZERO,
            off: Duration::ZERO,
        };
        let one_way = PartitionShape::OneWay { from: nodes(&[0]), to: nodes(&[1, 2]) };
        let partial = PartitionShape::Partial { one: nodes(&[0]), other: nodes(&[1, 2]) };
        for shape in [sides, flapping, one_way, partial] {
            assert!(separates(&shape, &nodes(&[1])), "{shape:?}");
            assert!(
                !separates(&shape, &nodes(&[0])) && !separates(&shape, &nodes(&[1, 2])),
                "{shape:?}"
            );
        }
        assert!(!separates(&PartitionShape::Isolate(NodeId(3)), &nodes(&[3])));
        assert!(separates(&PartitionShape::MajoritiesRing, &nodes(&[3])));
    }
}
