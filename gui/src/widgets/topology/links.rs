//! Lines between hosts. They are bent, so that a line to a host does not seem to end at those that
//! it passes, but not so far that they would cross the names of hosts in the same row.

use egui::{Painter, Pos2, Rect, Shape, Stroke, vec2};
use hms_machine::NodeId;

/// How far a line bends to its side, as a share of its length.
const BEND: f32 = 0.14;
/// Pieces of a bent line.
const PIECES: usize = 14;
/// Lines begin and end so far from the middle of a host, points.
const AWAY: f32 = 12.0;

/// How far lines may bend, points: they stay in the part of a host that has no text, of which
/// `free` are those of all hosts.
pub(super) fn bend_max(free: impl Iterator<Item = Rect>) -> f32 {
    let half = free.map(|rect| rect.width().min(rect.height()) / 2.0).fold(f32::INFINITY, f32::min);
    (0.9 * half).max(2.0)
}

/// A line between two hosts that bends by at most `most` points. The way back bends to the other
/// side.
pub(super) fn bend(from: Pos2, to: Pos2, most: f32) -> Vec<Pos2> {
    let way = to - from;
    let length = way.length().max(1.0);
    let top = from + way / 2.0 + 2.0 * (BEND * length).min(most) / length * vec2(way.y, -way.x);
    let air = (AWAY / length).min(0.4);
    let point = |piece: usize| {
        let share = air + (1.0 - 2.0 * air) * piece as f32 / PIECES as f32;
        from.lerp(top, share).lerp(top.lerp(to, share), share)
    };
    (0..=PIECES).map(point).collect()
}

/// An arrow along such a line.
pub(super) fn arrow(painter: &Painter, line: Vec<Pos2>, stroke: Stroke) {
    let before = line[PIECES - 1];
    let end = line[PIECES];
    let way = (end - before).normalized();
    for side in [vec2(-way.y, way.x), vec2(way.y, -way.x)] {
        painter.line_segment([end, end - way * 8.0 + side * 4.0], stroke);
    }
    painter.add(Shape::line(line, stroke));
}

/// Broken links, each once: where neither host reaches the other, one line says so. `cuts` is in
/// order.
pub(super) fn cuts(cuts: &[(NodeId, NodeId)]) -> impl Iterator<Item = (NodeId, NodeId)> {
    cuts.iter()
        .copied()
        .filter(|(from, to)| from < to || cuts.binary_search(&(*to, *from)).is_err())
}

#[cfg(test)]
mod tests {
    use egui::pos2;

    use super::*;

    #[test]
    fn a_line_passes_a_host_that_stands_between_and_the_way_back_is_another_line() {
        let from = pos2(0.0, 100.0);
        let to = pos2(400.0, 100.0);
        let there = bend(from, to, 60.0);
        let back = bend(to, from, 60.0);
        let middle = |line: &[Pos2]| line[PIECES / 2];
        assert!((middle(&there).x - 200.0).abs() < 1.0 && middle(&there).y < 60.0, "{there:?}");
        assert!(middle(&back).y > 140.0, "{back:?}");
        assert!(
            (there[0] - from).length() < 2.0 * AWAY && (there[PIECES] - to).length() < 2.0 * AWAY
        );
    }

    #[test]
    fn a_link_that_is_broken_both_ways_is_one_line() {
        let node = NodeId;
        let found =
            cuts(&[(node(0), node(1)), (node(1), node(0)), (node(2), node(0))]).collect::<Vec<_>>();
        assert_eq!(found, [(node(0), node(1)), (node(2), node(0))]);
    }
}
