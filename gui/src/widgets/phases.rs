//! The phases of one fault in aligned lanes, with a cursor over them.

use egui::accesskit::Role;
use egui::{Align2, Color32, Painter, Rect, Response, Sense, Stroke, Ui, WidgetInfo, pos2, vec2};
use hms_inspect::session::PhaseKind;
use hms_search::time_text;

use crate::theme;
use crate::theme::{Colors, Size, bold, regular};
use crate::view::fault::{Lane, OneFault, outage_text, phase_name};
use crate::widgets::card::fitted;
use crate::widgets::keys;
use crate::widgets::scatter::round_up;

const NAME_WIDTH: f32 = 116.0;
const BAR_HEIGHT: f32 = 30.0;
const LINE_HEIGHT: f32 = 15.0;
/// Between the texts of two phases.
const TEXT_GAP: f32 = 22.0;

/// The name of a phase, its color, and that of text on it.
pub fn look(kind: PhaseKind, colors: &Colors) -> (&'static str, Color32, Color32) {
    let [fill, ink] = match kind {
        PhaseKind::Detect => [theme::BELIEF, Color32::BLACK],
        PhaseKind::Decide => [Colors::PRIMARY, Color32::WHITE],
        PhaseKind::Start => [colors.quiet, colors.text],
        PhaseKind::Aftermath => [theme::FAULT, Color32::WHITE],
        PhaseKind::Wait => [theme::STILL, Color32::BLACK],
    };
    (phase_name(kind), fill, ink)
}

/// The colour of the lane at a position, which its run has on all tabs.
pub fn lane_color(fault: &OneFault, position: usize, colors: &Colors) -> Color32 {
    let other = fault.lanes.get(1 - position).map(|lane| &*lane.run);
    super::time_charts::color_beside(colors, &fault.lanes[position].run, other)
}

/// The seconds that the axis shows, from a little before the fault until all is well.
pub fn span(fault: &OneFault) -> [f64; 2] {
    let length = fault.longest().max(0.5);
    [-0.04 * length, 1.2 * length]
}

/// Draws into the rest of `ui`. Pointer and arrows move the `cursor`, which is in seconds.
pub fn lanes_ui(ui: &Ui, fault: &OneFault, cursor: &mut f64) -> Response {
    let colors = Colors::of(ui);
    let area = ui.available_rect_before_wrap();
    let plot = Rect::from_min_max(area.min + vec2(NAME_WIDTH, 22.0), area.max - vec2(16.0, 18.0));
    let [from, until] = span(fault);
    let x_of =
        |seconds: f64| plot.left() + plot.width() * ((seconds - from) / (until - from)) as f32;

    let response = ui.interact(area, ui.make_persistent_id("lanes"), Sense::click_and_drag());
    response.widget_info(|| WidgetInfo::slider(true, *cursor, "Time since the fault"));
    if let Some(pointer) = response.interact_pointer_pos() {
        *cursor = from + (until - from) * f64::from((pointer.x - plot.left()) / plot.width());
    }
    *cursor = (*cursor + f64::from(keys::arrows(ui, &response)[0]) * (until - from) / 60.0)
        .clamp(from, until);

    let painter = ui.painter();
    let step = round_up(until / 7.0, &[1.0, 2.0, 5.0]);
    for tick in 0..=(until / step) as u32 {
        let seconds = f64::from(tick) * step;
        let text = if tick == 0 { "fault".to_owned() } else { time_text(seconds) };
        painter.vline(x_of(seconds), plot.y_range(), Stroke::new(1.0, colors.line));
        painter.text(
            pos2(x_of(seconds), area.bottom()),
            Align2::CENTER_BOTTOM,
            text,
            regular(Size::Small),
            colors.weak,
        );
    }
    let pitch = plot.height() / fault.lanes.len() as f32;
    let air = ((pitch - BAR_HEIGHT - 2.0 * LINE_HEIGHT - 8.0) / 2.0).max(0.0);
    let rows = Vec::from_iter((0..fault.lanes.len()).map(|position| {
        Rect::from_min_size(
            pos2(plot.left(), plot.top() + pitch * position as f32 + air),
            vec2(plot.width(), BAR_HEIGHT),
        )
    }));
    for (position, (lane, row)) in fault.lanes.iter().zip(&rows).enumerate() {
        let color = lane_color(fault, position, colors);
        let name = fitted(painter, &lane.run.configuration, bold(Size::Body), color, NAME_WIDTH);
        painter.galley(pos2(area.left(), row.center().y - name.size().y / 2.0), name, color);
        draw_bar(painter, colors, lane, *row, &x_of);
    }
    painter.vline(x_of(*cursor), plot.top() - 4.0..=plot.bottom(), Stroke::new(1.5, colors.text));
    painter.circle_filled(pos2(x_of(*cursor), plot.top() - 8.0), 6.0, colors.text);
    for (lane, row) in fault.lanes.iter().zip(&rows) {
        draw_reasons(ui, fault, lane, *row, &x_of);
    }
    response.on_hover_cursor(egui::CursorIcon::ResizeHorizontal)
}

fn draw_bar(painter: &Painter, colors: &Colors, lane: &Lane, row: Rect, x_of: &dyn Fn(f64) -> f32) {
    let mut begin = 0.0;
    for (phase, _) in &lane.phases {
        let (name, fill, ink) = look(phase.kind, colors);
        let right = (x_of(begin + phase.seconds) - 1.5).max(x_of(begin) + 1.0);
        let bar = Rect::from_x_y_ranges(x_of(begin)..=right, row.y_range());
        painter.rect_filled(bar, 4.0, fill);
        let texts = [format!("{name}  {}", time_text(phase.seconds)), name.to_owned()];
        let mut texts =
            texts.into_iter().map(|text| painter.layout_no_wrap(text, bold(Size::Small), ink));
        if let Some(text) = texts.find(|text| text.size().x + 10.0 < bar.width()) {
            painter.galley(bar.left_center() + vec2(7.0, -text.size().y / 2.0), text, ink);
        }
        begin += phase.seconds;
    }
    draw_detection(painter, colors, lane, row, x_of);

    let end = pos2(x_of(begin), row.center().y);
    let color = if lane.episode.is_censored { colors.bad } else { colors.good };
    let served = if lane.is_restored() { "served: " } else { "" };
    painter.circle(end, 7.0, color, Stroke::new(2.0, colors.card));
    painter.text(
        end + vec2(13.0, 0.0),
        Align2::LEFT_CENTER,
        served.to_owned() + &outage_text(&lane.episode),
        bold(Size::Body),
        color,
    );
}

/// Marks the first alarm above the bar, with the time to detect that all other pages give.
fn draw_detection(
    painter: &Painter,
    colors: &Colors,
    lane: &Lane,
    row: Rect,
    x_of: &dyn Fn(f64) -> f32,
) {
    let episode = &lane.episode;
    let Some((at, time)) = episode.detected.zip(episode.time_to_detect) else { return };
    let seconds = at.saturating_since(episode.start).as_secs_f64();
    if seconds > lane.seconds() {
        return;
    }

    let x = x_of(seconds);
    painter.vline(x, row.top() - 12.0..=row.top(), Stroke::new(1.5, colors.weak));
    let text = format!("detected in {}", time_text(time));
    let corner = pos2(x + 4.0, row.top() - 1.0);
    painter.text(corner, Align2::LEFT_BOTTOM, text, regular(Size::Small), colors.weak);
}

/// Writes below each phase what decided it, further right if the last text is in the way. What the
/// other lane has otherwise is bold.
fn draw_reasons(ui: &Ui, fault: &OneFault, lane: &Lane, row: Rect, x_of: &dyn Fn(f64) -> f32) {
    let colors = Colors::of(ui);
    let painter = ui.painter();
    let has = |lane: &Lane, line: &String| {
        lane.phases
            .iter()
            .flat_map(|(_, lines)| lines)
            .any(|known| known == line || known.split(", ").any(|part| part == line))
    };
    let is_equally_long = fault.lanes.iter().all(|other| other.seconds() == lane.seconds());
    let lay_out =
        |line: &String| match is_equally_long || fault.lanes.iter().all(|lane| has(lane, line)) {
            true => painter.layout_no_wrap(line.clone(), regular(Size::Small), colors.weak),
            false => painter.layout_no_wrap(line.clone(), bold(Size::Small), colors.text),
        };
    let texts = Vec::from_iter(
        lane.phases.iter().map(|(_, lines)| Vec::from_iter(lines.iter().map(lay_out))),
    );
    let widths = Vec::from_iter(
        texts
            .iter()
            .map(|lines| lines.iter().map(|line| line.size().x).fold(0.0, f32::max) + TEXT_GAP),
    );
    let mut begin = 0.0;
    let mut free = x_of(0.0);
    for (position, (phase, lines)) in lane.phases.iter().enumerate() {
        let latest = row.right() + TEXT_GAP - widths[position..].iter().sum::<f32>();
        let left = x_of(begin).min(latest).max(free);
        let place = Rect::from_min_size(
            pos2(left, row.bottom() + 7.0),
            vec2(widths[position] - 12.0, LINE_HEIGHT * lines.len() as f32),
        );
        let (name, fill, _) = look(phase.kind, colors);
        painter.rect_filled(place, 0.0, colors.card);
        painter.rect_filled(place.with_max_x(left + 3.0), 1.5, fill);
        for (number, text) in texts[position].iter().enumerate() {
            painter.galley(
                place.min + vec2(8.0, LINE_HEIGHT * number as f32),
                text.clone(),
                colors.text,
            );
        }
        let whole = format!("{name} {}: {}", time_text(phase.seconds), lines.join(", "));
        let label =
            ui.interact(place, ui.make_persistent_id((lane.run.id, position)), Sense::hover());
        label.widget_info(|| WidgetInfo::labeled(Role::Label, true, &whole));
        label.on_hover_text(&whole);
        free = left + widths[position];
        begin += phase.seconds;
    }
}
