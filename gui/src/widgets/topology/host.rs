//! A host on the map: its state, its agents, what is wrong with them, and the name of the fault
//! that acts.

use egui::{Color32, FontId, Painter, Rect, Response, Stroke, StrokeKind, Ui, Vec2, pos2, vec2};
use hms_inspect::session::{Affected, Condition, NodeState, ProcessState};
use hms_machine::AgentId;

use super::{Picture, Seat, grid, worst};
use crate::theme;
use crate::theme::{Colors, Size, bold, regular};
use crate::widgets::card::fitted;

/// Height of the line that says what is wrong.
const LINE: f32 = 13.0;
/// The least room for a replica with its name.
const NAMED: Vec2 = vec2(62.0, 14.0);

/// The part of a host in which neither its name stands nor what is wrong with it.
pub(super) fn free(rect: Rect) -> Rect {
    let bottom = if has_room_for_status(rect) { 4.0 + LINE } else { 4.0 };
    Rect::from_min_max(rect.min + vec2(4.0, top(rect)), rect.max - vec2(4.0, bottom))
}

/// Height of the strip for the name.
fn top(rect: Rect) -> f32 {
    if is_named(rect) { 20.0 } else { 4.0 }
}

/// Whether there is room for the name above the agents.
fn is_named(rect: Rect) -> bool {
    rect.height() > 32.0 && rect.width() > 24.0
}

/// Whether there is room for a line that says what is wrong.
fn has_room_for_status(rect: Rect) -> bool {
    rect.height() > 56.0 && rect.width() > 40.0
}

/// Writes the name and the state of a host, over the lines that pass it.
pub(super) fn name(
    ui: &Ui,
    painter: &Painter,
    picture: &Picture<'_>,
    (seat, fill): (&Seat, Color32),
    is_suspected: bool,
) {
    if !is_named(seat.rect) {
        return;
    }
    let state = picture.truth.nodes[seat.node.index()];
    let mut words = Vec::new();
    words.extend((state != NodeState::Up).then(|| theme::node_name(state)));
    words.extend(is_suspected.then_some("suspected"));
    words.extend(picture.truth.leaders.contains(&seat.node).then_some("leader"));
    let title = format!("{}  {}", picture.topology.name(seat.node), words.join(", "));
    let color = if state == NodeState::Up {
        Colors::of(ui).weak
    } else {
        theme::text(ui.visuals(), theme::node(state))
    };
    let title =
        fitted(painter, title.trim_end(), bold(Size::Small), color, seat.rect.width() - 9.0);
    let at = seat.rect.min + vec2(7.0, 4.0);
    painter.rect_filled(Rect::from_min_size(at, title.size()), 2.0, fill);
    painter.galley(at, title, color);
}

/// Draws the box of a host, and returns the colour that fills it.
pub(super) fn draw_box(
    ui: &Ui,
    painter: &Painter,
    picture: &Picture<'_>,
    seat: &Seat,
    wrong: &[&Affected],
) -> Color32 {
    let state = picture.truth.nodes[seat.node.index()];
    let of_host = worst(wrong, None);
    let degraded = of_host
        .filter(|_| state == NodeState::Up)
        .and_then(|affected| theme::condition(affected.condition));
    let color = degraded.unwrap_or(theme::node(state));
    let rect = seat.rect;
    let colors = Colors::of(ui);
    let is_well = state == NodeState::Up && degraded.is_none();
    let fill = if is_well { colors.ground } else { colors.tint(color) };
    let border = match picture.chosen == Some(seat.node) {
        true => Stroke::new(2.0, colors.accent),
        false => Stroke::new(1.0, if is_well { colors.line } else { color }),
    };
    painter.rect(rect, 6.0, fill, border, StrokeKind::Inside);
    match state {
        NodeState::Up => {}
        _ if is_named(rect) && rect.width() > NAMED.x => {}
        // Without room for the word: a cross for a host that is down, two bars for a paused one.
        NodeState::Down => {
            let stroke = Stroke::new(1.5, color);
            painter.line_segment([rect.left_top(), rect.right_bottom()], stroke);
            painter.line_segment([rect.right_top(), rect.left_bottom()], stroke);
        }
        NodeState::Paused => {
            for share in [0.42, 0.58] {
                let x = rect.left() + rect.width() * share;
                painter.line_segment(
                    [pos2(x, rect.top() + 4.0), pos2(x, rect.bottom() - 4.0)],
                    Stroke::new(3.0, color),
                );
            }
        }
    }
    fill
}

/// Draws the processes on a host, and what is wrong there. Each name has a patch of the host's
/// `fill` behind it, so that no line crosses it.
pub(super) fn draw_contents(
    ui: &Ui,
    painter: &Painter,
    picture: &Picture<'_>,
    (seat, fill): (&Seat, Color32),
    (agents, wrong): (&[(AgentId, ProcessState)], &[&Affected]),
) {
    let rect = seat.rect;
    let colors = Colors::of(ui);
    let of_host = worst(wrong, None);
    let clipped = painter.with_clip_rect(rect.shrink(1.0));
    let write = |at: egui::Pos2, text: std::sync::Arc<egui::Galley>| {
        clipped.rect_filled(Rect::from_min_size(at, text.size()), 2.0, fill);
        clipped.galley(at, text, colors.text);
    };

    // What is wrong with the host, or else with a process on it.
    let of_any = wrong.iter().copied().max_by_key(|affected| affected.condition);
    let mut bottom = 4.0;
    if let Some(affected) = of_host.or(of_any).filter(|_| has_room_for_status(rect)) {
        bottom += LINE;
        // The ground has a colour already: that of the text would hardly stand out from it.
        let color = ui.visuals().strong_text_color();
        let text = picture.describe_condition(affected);
        let text = fitted(painter, &text, FontId::proportional(10.0), color, rect.width() - 9.0);
        write(rect.left_bottom() + vec2(7.0, -4.0 - text.size().y), text);
    }

    let room = Rect::from_min_max(rect.min + vec2(4.0, top(rect)), rect.max - vec2(4.0, bottom));
    let rows = ((room.height() / NAMED.y) as usize).clamp(1, agents.len().max(1));
    let size = vec2(
        room.width() / agents.len().div_ceil(rows).max(1) as f32,
        (room.height() / rows as f32).min(22.0),
    );
    let has_names = size.x >= NAMED.x && size.y >= NAMED.y;
    let slots = grid(room, if has_names { 0 } else { agents.len() }, 1.0);
    for (position, (agent, state)) in agents.iter().enumerate() {
        let condition = worst(wrong, Some(*agent)).map(|affected| affected.condition);
        let left = room.min + size * vec2((position / rows) as f32, (position % rows) as f32 + 0.5);
        let mark = slots
            .get(position)
            .copied()
            .unwrap_or(Rect::from_center_size(left + vec2(9.0, 0.0), Vec2::splat(10.0)));
        draw_agent(ui, &clipped, picture, (*agent, *state, condition), mark);
        if has_names {
            let mut name = picture.agent(*agent);
            if *state == ProcessState::Starting {
                name += " starts";
            }
            let font =
                regular(if size.y >= 18.0 && size.x >= 120.0 { Size::Body } else { Size::Small });
            let name = fitted(painter, &name, font, colors.text, size.x - 20.0);
            write(left + vec2(20.0, -name.size().y / 2.0), name);
        }
    }
}

/// A circle for an agent that accepts requests, a ring for one that starts, a cross for one that
/// has ended; a square around one that is being repaired. One that accepts requests and is not well
/// has another colour and a sign in it.
fn draw_agent(
    ui: &Ui,
    painter: &Painter,
    picture: &Picture<'_>,
    (agent, state, condition): (AgentId, ProcessState, Option<Condition>),
    slot: Rect,
) {
    let center = slot.center();
    let radius = (slot.width().min(slot.height()) / 2.0).clamp(2.0, 10.0);
    let degraded = condition.filter(|_| state == ProcessState::Ready);
    let color = degraded.and_then(theme::condition).unwrap_or(theme::process(state));
    match state {
        ProcessState::Ready => {
            painter.circle_filled(center, radius, color);
        }
        ProcessState::Starting => {
            painter.circle_stroke(center, radius, Stroke::new(2.0, color));
        }
        ProcessState::Down => {
            let across = vec2(radius, radius);
            let stroke = Stroke::new(2.0, color);
            painter.line_segment([center - across, center + across], stroke);
            painter.line_segment(
                [center + vec2(-radius, radius), center + vec2(radius, -radius)],
                stroke,
            );
        }
    }
    if picture.is_detailed && picture.truth.recoveries.iter().any(|(treated, ..)| *treated == agent)
    {
        painter.rect_stroke(
            Rect::from_center_size(center, Vec2::splat(2.0 * radius + 5.0)),
            0.0,
            Stroke::new(1.5, theme::ACTION),
            StrokeKind::Inside,
        );
    }
    let ink = ui.visuals().extreme_bg_color;
    if let Some(condition) = degraded {
        sign(painter, center, radius, condition, Stroke::new((radius / 4.0).max(1.0), ink));
    }
}

/// A bar for stuck, the hands of a clock for slow, an arrow up for overloaded, a gap for the rest.
fn sign(painter: &Painter, center: egui::Pos2, radius: f32, condition: Condition, stroke: Stroke) {
    let at = |x: f32, y: f32| center + vec2(x, y) * radius;
    match condition {
        Condition::Stuck => painter.line_segment([at(-0.6, 0.0), at(0.6, 0.0)], stroke),
        Condition::Slow => {
            painter.line_segment([at(0.0, 0.0), at(0.0, -0.7)], stroke);
            painter.line_segment([at(0.0, 0.0), at(0.5, 0.0)], stroke)
        }
        Condition::Overloaded => {
            painter.line_segment([at(-0.5, 0.1), at(0.0, -0.5)], stroke);
            painter.line_segment([at(0.0, -0.5), at(0.5, 0.1)], stroke)
        }
        Condition::Degraded | Condition::CutOff | Condition::Halted => {
            painter.line_segment([at(-0.7, 0.7), at(0.7, -0.7)], stroke)
        }
    };
}

/// What the host under the pointer is like.
pub(super) fn hover(response: &Response, picture: &Picture<'_>, seats: &[Seat]) {
    let Some(place) = response.hover_pos() else { return };
    let Some(seat) = seats.iter().find(|seat| seat.rect.contains(place)) else { return };
    let truth = picture.truth;
    let mut lines = vec![format!(
        "{}: {}",
        picture.topology.name(seat.node),
        theme::node_name(truth.nodes[seat.node.index()])
    )];
    let here = || picture.affected.iter().filter(|affected| affected.node == seat.node);
    lines.extend(
        here()
            .filter(|affected| affected.agent.is_none())
            .map(|affected| picture.describe_condition(affected)),
    );
    let by = truth.suspicions.iter().filter(|(_, of, _)| *of == seat.node).count();
    if by > 0 {
        lines.push(format!("suspected by {by}"));
    }
    lines.extend(
        truth
            .degraded_nodes
            .iter()
            .filter(|(node, _)| *node == seat.node)
            .map(|(_, cause)| format!("degraded: {}", cause.name())),
    );
    for (agent, _, state) in truth.processes.iter().filter(|(_, node, _)| *node == seat.node) {
        let wrong: Vec<String> = here()
            .filter(|affected| affected.agent == Some(*agent))
            .map(|affected| picture.describe_condition(affected))
            .collect();
        let state = if wrong.is_empty() {
            theme::process_name(*state).to_owned()
        } else {
            wrong.join(", ")
        };
        lines.push(format!("{}: {state}", picture.agent(*agent)));
    }

    let text = lines.join("\n");
    response.clone().on_hover_ui_at_pointer(|ui| {
        ui.label(text);
    });
}
