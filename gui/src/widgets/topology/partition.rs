//! A partition on the map: one cut around each group of hosts that is apart from the others.

use egui::{Painter, Rect, Shape, Stroke, Ui, pos2};
use hms_machine::NodeId;
use hms_scenario::model::{FaultKind, PartitionShape};

use super::{Picture, Seat};
use crate::theme::Colors;
use crate::widgets::card::pill;

/// The sides of the partitions that last.
pub(super) struct Sides {
    /// For each partition, the side of each node; `None` for a node that reaches all sides.
    partitions: Vec<Vec<Option<usize>>>,
}

impl Sides {
    pub(super) fn of(picture: &Picture<'_>) -> Sides {
        let nodes = picture.topology.nodes();
        let of_fault = |kind: &FaultKind| match kind {
            FaultKind::Partition(PartitionShape::Sides(sides)) => {
                let mut of_nodes = vec![None; nodes];
                for (side, members) in sides.iter().enumerate() {
                    members.iter().for_each(|node| of_nodes[node.index()] = Some(side));
                }
                Some(of_nodes)
            }
            FaultKind::Partition(PartitionShape::Isolate(alone)) => {
                Some((0..nodes).map(|node| Some(usize::from(node != alone.index()))).collect())
            }
            // Other shapes cut single links, which are drawn as such.
            _ => None,
        };
        let faults =
            picture.truth.faults.iter().filter_map(|id| picture.schedule.faults.get(id.index()));
        Sides { partitions: faults.filter_map(|fault| of_fault(&fault.kind)).collect() }
    }

    /// Whether two nodes are on different sides.
    pub(super) fn separate(&self, left: NodeId, right: NodeId) -> bool {
        let differ = |sides: &Vec<Option<usize>>| {
            sides[left.index()].zip(sides[right.index()]).is_some_and(|(left, right)| left != right)
        };
        self.partitions.iter().any(differ)
    }

    /// Draws a cut around every side but the largest.
    pub(super) fn draw(&self, ui: &Ui, painter: &Painter, seats: &[Seat]) {
        let colors = Colors::of(ui);
        for sides in &self.partitions {
            let count = sides.iter().flatten().max().map_or(0, |last| last + 1);
            let mut groups = vec![Vec::new(); count];
            for seat in seats {
                sides[seat.node.index()].into_iter().for_each(|side| groups[side].push(seat.rect));
            }
            groups.sort_by_key(Vec::len);
            groups.pop();
            for group in groups.iter().filter(|group| !group.is_empty()) {
                let outlines = outlines(group, seats);
                for rect in &outlines {
                    let corners = [
                        rect.left_top(),
                        rect.right_top(),
                        rect.right_bottom(),
                        rect.left_bottom(),
                        rect.left_top(),
                    ];
                    painter.extend(Shape::dashed_line(
                        &corners,
                        Stroke::new(2.5, colors.bad),
                        9.0,
                        5.0,
                    ));
                }
                pill(
                    painter,
                    colors,
                    pos2(outlines[0].center().x, outlines[0].top()),
                    "partition",
                    colors.bad,
                );
            }
        }
    }
}

/// One rectangle around a group of hosts; one around each if that would enclose others too.
fn outlines(group: &[Rect], seats: &[Seat]) -> Vec<Rect> {
    let whole = group.iter().fold(Rect::NOTHING, |whole, rect| whole.union(*rect));
    let enclosed = seats.iter().filter(|seat| whole.contains(seat.rect.center())).count();
    let rects = if enclosed == group.len() { &[whole][..] } else { group };
    rects.iter().map(|rect| rect.expand(3.0)).collect()
}

#[cfg(test)]
mod tests {
    use egui::vec2;

    use super::*;

    #[test]
    fn a_cut_encloses_its_hosts_and_no_other() {
        let rect =
            |place: usize| Rect::from_min_size(pos2(20.0 * place as f32, 0.0), vec2(10.0, 10.0));
        let seats: Vec<Seat> = (0..3)
            .map(|place| Seat { node: NodeId::from_index(place), rect: rect(place) })
            .collect();
        assert_eq!(outlines(&[rect(0), rect(1)], &seats).len(), 1);
        assert_eq!(outlines(&[rect(0), rect(2)], &seats).len(), 2);
    }
}
