//! A service of the graph: its name, its replicas and a note, as far as there is room.

use std::sync::Arc;

use egui::{Id, Painter, Pos2, Rect, Shape, Stroke, StrokeKind, Vec2, pos2, vec2};

use super::Emphasis;
use crate::theme::{Colors, Size, bold, regular};
use crate::view::graph::status::{Health, NodeStatus, Replica};
use crate::view::graph::{Graph, names};
use crate::widgets::card::fitted;

/// From these heights on a node has its name, and a second line.
const ONE_LINE: f32 = 12.0;
const TWO_LINES: f32 = 42.0;
/// Radius of a replica, and the distance of two.
const DOT: f32 = 4.5;
const DOT_PITCH: f32 = 12.0;

pub(super) fn draw(
    painter: &Painter,
    colors: &Colors,
    rect: Rect,
    name: &str,
    status: &NodeStatus,
    emphasis: Emphasis,
) {
    let border = match status.health {
        Health::Good if emphasis >= Emphasis::Related => Stroke::new(1.5, colors.accent),
        Health::Good => Stroke::new(1.0, colors.quiet.lerp_to_gamma(colors.line, 0.4)),
        Health::Degraded => Stroke::new(2.0, crate::theme::BELIEF),
        Health::Failing => Stroke::new(2.0, colors.bad),
    };
    let fill = if emphasis == Emphasis::Marked { colors.accent_soft } else { colors.card };
    painter.rect(rect, (rect.height() / 4.0).min(8.0), fill, border, StrokeKind::Inside);
    let inside = rect.shrink2(vec2(padding(rect.size()), 0.0));
    if rect.height() < ONE_LINE {
        return;
    }
    if rect.height() < TWO_LINES {
        // One line. The worst replica stands on the border if it is not well, so the name has room.
        if let Some(worst) = status.replicas.first().filter(|worst| **worst < Replica::Ready) {
            let center = rect.left_center() - vec2(1.0, 0.0);
            painter.circle_filled(center, DOT + 2.0, colors.card);
            replica(painter, colors, center, *worst);
        }
        let name = fitted(painter, name, regular(Size::Small), colors.text, inside.width());
        let corner = inside.left_center() - vec2(0.0, name.size().y / 2.0);
        return painter.galley(corner, name, colors.text);
    }
    // A long name gets a smaller size before it is cut off.
    let sized = |size| fitted(painter, name, bold(size), colors.text, inside.width());
    let whole = [Size::Title, Size::Body].into_iter().map(sized).find(|name| !name.elided);
    let name = whole.unwrap_or_else(|| sized(Size::Small));
    let lead = (rect.height() / 5.5).min(11.0);
    painter.galley(
        pos2(inside.left(), rect.center().y - lead - name.size().y / 2.0),
        name,
        colors.text,
    );
    let line = rect.center().y + lead;
    let color = if status.health == Health::Failing { colors.bad } else { colors.weak };
    let least = status.replicas.len().min(2) as f32 * DOT_PITCH;
    let note = fitted(painter, &status.note, regular(Size::Small), color, inside.width() - least);
    let note_left =
        if status.replicas.is_empty() { inside.left() } else { inside.right() - note.size().x };
    painter.galley(pos2(note_left, line - note.size().y / 2.0), note, color);
    let room = ((note_left - inside.left()) / DOT_PITCH).max(1.0) as usize;
    let dot = |place: usize| pos2(inside.left() + DOT + place as f32 * DOT_PITCH, line);
    // Of more replicas than there is room for, the worst are drawn, and then their number.
    let count = status.replicas.len();
    let drawn = if count > room { room.saturating_sub(2).max(1) } else { count };
    for (place, state) in status.replicas.iter().take(drawn).enumerate() {
        replica(painter, colors, dot(place), *state);
    }
    if count > drawn {
        let more = format!("+{}", count - drawn);
        let at = dot(drawn) - vec2(DOT, 0.0);
        painter.text(at, egui::Align2::LEFT_CENTER, more, regular(Size::Small), colors.weak);
    }
}

/// The room on the left and right of a node's text.
fn padding(node: Vec2) -> f32 {
    (node.x / 14.0).min(12.0)
}

/// The [`fitting_names`], which are kept while names and size stay the same.
pub(super) fn labels(painter: &Painter, graph: &Graph, node: Vec2) -> Arc<[String]> {
    let names: Vec<&String> = graph.nodes.iter().map(|node| &node.name).collect();
    let state = egui::util::hash((names, node.x.to_bits(), node.y.to_bits()));
    let slot = Id::unique("names of the graph");
    let known = painter.ctx().data(|data| data.get_temp::<(u64, Arc<[String]>)>(slot));
    if let Some((_, labels)) = known.filter(|(known, _)| *known == state) {
        return labels;
    }
    let labels: Arc<[String]> = fitting_names(painter, graph, node).into();
    painter.ctx().data_mut(|data| data.insert_temp(slot, (state, Arc::clone(&labels))));
    labels
}

/// The names of all nodes as they fit into this size: whole, or else their stems, or else cut.
fn fitting_names(painter: &Painter, graph: &Graph, node: Vec2) -> Vec<String> {
    let font = if node.y < TWO_LINES { regular(Size::Small) } else { bold(Size::Small) };
    let room = (node.x - 2.0 * padding(node)).floor();
    let width = |text: &str| {
        painter.layout_no_wrap(text.to_owned(), font.clone(), egui::Color32::PLACEHOLDER).size().x
    };
    if node.y < ONE_LINE || graph.nodes.iter().all(|graph_node| width(&graph_node.name) <= room) {
        return graph.nodes.iter().map(|graph_node| graph_node.name.clone()).collect();
    }
    let stems: Vec<&str> = graph.nodes.iter().map(|graph_node| graph_node.stem.as_str()).collect();
    // Letters differ in width, so this begins with as many as fit if they are narrow.
    let mut letters = (room / width("r")) as usize;
    loop {
        let labels = names::shortened(&stems, letters);
        if letters == 0 || labels.iter().all(|label| width(label) <= room) {
            return labels;
        }
        letters -= 1;
    }
}

/// A dot if it is healthy, a ring while it starts, a triangle if it is unhealthy, and a cross if it
/// is down.
fn replica(painter: &Painter, colors: &Colors, center: Pos2, state: Replica) {
    match state {
        Replica::Ready => _ = painter.circle_filled(center, DOT, colors.good),
        Replica::Planned => _ = painter.circle_filled(center, DOT, colors.quiet),
        Replica::Starting => {
            _ = painter.circle_stroke(center, DOT - 0.8, Stroke::new(1.6, colors.accent))
        }
        Replica::Unhealthy => {
            let corners = [vec2(0.0, -1.1), vec2(1.15, 0.95), vec2(-1.15, 0.95)]
                .map(|way| center + DOT * way);
            painter.add(Shape::convex_polygon(
                corners.to_vec(),
                crate::theme::BELIEF,
                Stroke::NONE,
            ));
        }
        Replica::Down => {
            for way in [vec2(0.85, 0.85), vec2(0.85, -0.85)] {
                painter.line_segment(
                    [center - DOT * way, center + DOT * way],
                    Stroke::new(2.2, colors.bad),
                );
            }
        }
    }
}
