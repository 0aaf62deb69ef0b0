//! The calls of the service graph: their curves and labels.

use egui::{Painter, Pos2, Rect, Shape, Stroke, pos2, vec2};

use super::{Emphasis, Frame};
use crate::theme::Colors;
use crate::view::graph::status::{CallStatus, Health};
use crate::view::graph::{Call, Graph};
use crate::widgets::card::pill;

/// Pieces of the curve between two layers.
const PIECES: usize = 20;
/// The width of a call without traffic.
const WIDTH_IDLE: f32 = 1.0;
/// The width of a call whose traffic is unknown.
const WIDTH_UNKNOWN: f32 = 2.0;
/// The width of the busiest call.
const WIDTH_BUSIEST: f32 = 11.0;

/// The curve of a call on screen.
pub(super) struct Line {
    /// From the right side of the caller to the left side of the callee.
    pub(super) points: Vec<Pos2>,
    /// The middle of the last stretch, where the calls of one caller have parted.
    pub(super) middle: Pos2,
}

impl Line {
    pub(super) fn new(frame: &Frame, graph: &Graph, call: &Call) -> Line {
        let mut points = vec![frame.rect(graph.nodes[call.from].spot).right_center()];
        for crossing in call.via.iter().map(|spot| frame.rect(*spot)) {
            curve_to(&mut points, crossing.left_center());
            points.push(crossing.right_center());
        }
        let end = frame.rect(graph.nodes[call.to].spot).left_center();
        let middle = points[points.len() - 1].lerp(end, 0.5);
        curve_to(&mut points, end);
        Line { points, middle }
    }
}

/// Continues a line to `end`, leaving and arriving horizontally.
fn curve_to(points: &mut Vec<Pos2>, end: Pos2) {
    let start = points[points.len() - 1];
    let pieces = if (end.y - start.y).abs() < 0.5 { 1 } else { PIECES };
    points.extend((1..=pieces).map(|piece| {
        let share = piece as f32 / pieces as f32;
        let eased = share * share * (3.0 - 2.0 * share);
        pos2(start.lerp(end, share).x, start.lerp(end, eased).y)
    }));
}

/// The line that is nearest to a point, if any is within `reach`.
pub(super) fn nearest(lines: &[Line], point: Pos2, reach: f32) -> Option<usize> {
    let to_piece = |ends: &[Pos2]| {
        let way = ends[1] - ends[0];
        let share = ((point - ends[0]).dot(way) / way.length_sq().max(1e-6)).clamp(0.0, 1.0);
        point.distance(ends[0] + share * way)
    };
    let distances =
        lines.iter().map(|line| line.points.windows(2).map(to_piece).fold(f32::INFINITY, f32::min));
    let near = distances.enumerate().filter(|(_, distance)| *distance <= reach);
    near.min_by(|(_, left), (_, right)| left.total_cmp(right)).map(|(index, _)| index)
}

pub(super) fn draw(
    painter: &Painter,
    colors: &Colors,
    line: &Line,
    status: &CallStatus,
    emphasis: Emphasis,
    node_height: f32,
) {
    let widest = WIDTH_BUSIEST.min(node_height / 4.0).max(WIDTH_UNKNOWN);
    let width = status
        .traffic
        .map_or(WIDTH_UNKNOWN, |share| WIDTH_IDLE + (widest - WIDTH_IDLE) * share.sqrt());
    let color = match status.health {
        Health::Good if emphasis >= Emphasis::Related => colors.accent,
        Health::Good if emphasis == Emphasis::Faded => colors.line,
        Health::Good => colors.quiet,
        Health::Degraded => crate::theme::BELIEF,
        Health::Failing => colors.bad,
    };
    if emphasis == Emphasis::Marked {
        painter.add(Shape::line(
            line.points.clone(),
            Stroke::new(width + 7.0, colors.accent.gamma_multiply(0.25)),
        ));
    }
    painter.add(Shape::line(line.points.clone(), Stroke::new(width, color)));
}

/// Draws the labels, those of failing calls first, and leaves out any that would cover another or
/// the name of a service.
pub(super) fn draw_labels(
    painter: &Painter,
    colors: &Colors,
    lines: &[Line],
    calls: &[CallStatus],
    frame: &Frame,
    graph: &Graph,
) {
    let mut labelled: Vec<_> =
        lines.iter().zip(calls).filter(|(_, call)| call.label.is_some()).collect();
    labelled.sort_by_key(|(_, call)| std::cmp::Reverse(call.health));
    let gap = frame.pitch.x - frame.node.x;
    let mut taken: Vec<Rect> =
        graph.nodes.iter().map(|node| frame.rect(node.spot).shrink(6.0)).collect();
    for (line, call) in labelled {
        let whole = call.label.as_deref().unwrap_or_default();
        // Between nodes that stand close, a label has room only above them, or in short.
        let is_above = frame.pitch.y - frame.node.y > 40.0 && gap < 140.0;
        let short = whole.replace(" attempts per call", "×").replace("breaker ", "");
        let first = if is_above || gap >= 140.0 { whole } else { &short };

        let above = frame.node.y / 2.0 + 13.0;
        let lifts = [if is_above { above } else { 17.0 }, -17.0, above, -above];
        let mut places = [first, &short].into_iter().flat_map(|text| {
            let size = vec2(7.0 * text.len() as f32 + 14.0, 20.0);
            lifts.map(|lift| (text, Rect::from_center_size(line.middle - vec2(0.0, lift), size)))
        });
        let is_free = |(_, rect): &(&str, Rect)| taken.iter().all(|other| !other.intersects(*rect));

        if let Some((text, rect)) = places.find(is_free) {
            let color = if call.health == Health::Failing { colors.bad } else { colors.warn };
            pill(painter, colors, rect.center(), text, color);
            taken.push(rect);
        }
    }
}
