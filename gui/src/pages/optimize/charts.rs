//! Convergence and Pareto front of a search. A click on a candidate runs it.

use egui::accesskit::Role;
use egui::{
    Align2, CursorIcon, Pos2, Rect, Response, Sense, Shape, Stroke, Ui, Vec2, WidgetInfo, pos2,
    vec2,
};
use hms_machine::format::{counted, grouped};
use hms_search::tuning::{percent, time_text};

use crate::command::Command;
use crate::theme::{Colors, Size, bold};
use crate::view::View;
use crate::view::optimization::Optimization;
use crate::widgets::card::title;
use crate::widgets::save::save_by_menu;
use crate::widgets::scatter::{Axis, Scatter};

/// The pointer finds a candidate this many points away.
const REACH: f32 = 9.0;
/// Room on the right of the convergence for the result on held-out seeds.
const VERDICT_WIDTH: f32 = 84.0;

pub(super) fn convergence_ui(
    ui: &mut Ui,
    optimization: &Optimization,
    view: &View,
    commands: &mut Vec<Command>,
) {
    title(
        ui,
        "Convergence",
        &format!("{} on search seeds by trials; pale: stopped early", optimization.objective()),
    );
    let (colors, area, history) =
        (Colors::of(ui), ui.available_rect_before_wrap(), &optimization.history);
    let stairs = optimization.stairs();
    let (Some(&[_, baseline]), Some(&[trials, _])) = (stairs.first(), stairs.last()) else {
        return;
    };
    // The interval of the gain, as values of the objective.
    let held_out = optimization.confirmed().map(|result| {
        let [before, after] = [&result.in_scenario().baseline, &result.in_scenario().optimized]
            .map(|one| history.objective.of(one));
        let ends = result
            .findings
            .improvement
            .map(|gain| [gain.low, gain.high].map(|gain| before * (1.0 - gain)));
        (after, ends.unwrap_or([after; 2]))
    });
    let values = history
        .candidates
        .iter()
        .map(|one| one.objective)
        .chain(stairs.iter().map(|[_, best]| *best));
    let values = values.chain(held_out.into_iter().flat_map(|(_, ends)| ends));
    let expected = view.optimizing.as_ref().map_or(trials, |progress| progress.expected as f64);
    let across: (_, fn(f64) -> String) =
        (Axis::linear(trials.max(expected)), |trials| grouped(trials as u64));
    let plot = area.with_max_x(area.right() - if held_out.is_some() { VERDICT_WIDTH } else { 0.0 });
    let painter = ui.painter().clone();
    let scatter =
        Scatter::draw(&painter, colors, plot, across, (Axis::logarithmic(values), percent));

    let dots: Vec<Pos2> = history
        .candidates
        .iter()
        .map(|one| scatter.position([one.trials, one.objective]))
        .collect();
    draw_dots(ui, optimization, &dots);
    let y = scatter.position([0.0, baseline]).y;
    let ends = [pos2(scatter.plot.left(), y), pos2(area.right(), y)];
    painter.extend(Shape::dashed_line(&ends, Stroke::new(1.3, colors.bad), 6.0, 4.0));
    painter.text(
        ends[1] + vec2(0.0, 4.0),
        Align2::RIGHT_TOP,
        "your settings",
        bold(Size::Small),
        colors.bad,
    );
    let line = stairs.iter().map(|point| scatter.position(*point)).collect();
    painter.add(Shape::line(line, Stroke::new(2.2, colors.accent)));
    if let Some((value, ends)) = held_out {
        let x = area.right() - VERDICT_WIDTH / 2.0;
        let [middle, top, bottom] =
            [value, ends[0], ends[1]].map(|value| pos2(x, scatter.position([0.0, value]).y));
        painter.line_segment([top, bottom], Stroke::new(1.6, colors.good));
        painter.circle_filled(middle, 5.0, colors.good);
        let (at, anchor) = if top.y > y + 40.0 {
            (top - vec2(0.0, 7.0), Align2::CENTER_BOTTOM)
        } else {
            (bottom + vec2(0.0, 7.0), Align2::CENTER_TOP)
        };
        painter.text(at, anchor, "confirmed", bold(Size::Small), colors.good);
    }
    let response = ui.interact(area, ui.make_persistent_id("convergence"), Sense::click());
    save_by_menu(ui, &response, "Convergence chart", commands, || optimization.convergence_chart());
    pick(ui, &response, optimization, &dots, commands);
}

pub(super) fn front_ui(ui: &mut Ui, optimization: &Optimization, commands: &mut Vec<Command>) {
    title(ui, "Pareto front", "error rate against latency p99");
    let (colors, area, all) =
        (Colors::of(ui), ui.available_rect_before_wrap(), &optimization.history.candidates);
    let across = Axis::linear(all.iter().map(|one| one.latency_p99).fold(0.0, f64::max));
    let up = Axis::logarithmic(all.iter().map(|one| one.error_rate));
    let painter = ui.painter().clone();
    let scatter = Scatter::draw(&painter, colors, area, (across, time_text), (up, percent));
    let dots: Vec<Pos2> =
        all.iter().map(|one| scatter.position([one.latency_p99, one.error_rate])).collect();
    draw_dots(ui, optimization, &dots);
    let response = ui.interact(area, ui.make_persistent_id("front"), Sense::click());
    save_by_menu(ui, &response, "Pareto front chart", commands, || optimization.front_chart());
    let line: Vec<Pos2> = optimization.front.iter().map(|row| dots[*row]).collect();
    painter.add(Shape::line(line, Stroke::new(1.5, colors.accent)));
    for &row in &optimization.front {
        painter.circle_filled(dots[row], 4.5, colors.accent);
        // The candidates of the front are buttons too, for the keyboard and for screen readers.
        let rect = Rect::from_center_size(dots[row], Vec2::splat(2.0 * REACH));
        let button = ui.interact(rect, ui.make_persistent_id(row), Sense::click());
        button.widget_info(|| {
            WidgetInfo::labeled(Role::Button, true, format!("Run candidate {row}"))
        });
        crate::widgets::keys::frame(ui, &button);
        offer(&button, optimization, row, commands);
    }
    let mark = |row: usize, name: &str, color| {
        painter.circle_filled(dots[row], 6.0, color);
        let is_right = dots[row].x > scatter.plot.center().x;
        let (way, anchor) =
            if is_right { (-11.0, Align2::RIGHT_CENTER) } else { (11.0, Align2::LEFT_CENTER) };
        let galley = painter.layout_no_wrap(name.to_owned(), bold(Size::Small), color);
        let rect = anchor.anchor_size(dots[row] + vec2(way, 0.0), galley.size());
        painter.rect_filled(rect.expand(2.0), 3.0, colors.card.gamma_multiply(0.85));
        painter.galley(rect.min, galley, color);
    };
    if let Some(baseline) = all.iter().position(|one| one.overrides.is_empty()) {
        mark(baseline, "your settings", colors.bad);
    }
    if let Some(winner) = optimization.winner {
        mark(winner, "recommended", colors.good);
    }
    pick(ui, &response, optimization, &dots, commands);
}

/// Candidates that were stopped early are paler, since their figures are rough.
fn draw_dots(ui: &Ui, optimization: &Optimization, dots: &[Pos2]) {
    let colors = Colors::of(ui);
    for (candidate, dot) in optimization.history.candidates.iter().zip(dots) {
        let color =
            if candidate.is_complete() { colors.weak } else { colors.quiet.gamma_multiply(0.7) };
        ui.painter().circle_filled(*dot, 2.6, color);
    }
}

/// Offers the candidate under the pointer.
fn pick(
    ui: &Ui,
    chart: &Response,
    optimization: &Optimization,
    dots: &[Pos2],
    commands: &mut Vec<Command>,
) {
    let Some(pointer) = chart.hover_pos() else { return };
    let distances = dots.iter().map(|dot| dot.distance(pointer)).enumerate();
    let near = distances.filter(|(_, distance)| *distance <= REACH);
    if let Some((row, _)) = near.min_by(|one, other| one.1.total_cmp(&other.1)) {
        ui.painter().circle_stroke(dots[row], 6.5, Stroke::new(1.5, Colors::of(ui).text));
        offer(chart, optimization, row, commands);
    }
}

fn offer(
    response: &Response,
    optimization: &Optimization,
    row: usize,
    commands: &mut Vec<Command>,
) {
    let candidate = &optimization.history.candidates[row];
    if response.clicked() {
        let name = format!("candidate {row}");
        commands.push(Command::RunCandidate { name, overrides: candidate.overrides.clone() });
    }
    response.clone().on_hover_cursor(CursorIcon::PointingHand).on_hover_ui_at_pointer(|ui| {
        ui.strong(if candidate.text.is_empty() { "Your settings" } else { &candidate.text });
        let (errors, latency) = (percent(candidate.error_rate), time_text(candidate.latency_p99));
        ui.label(format!(
            "Error rate {errors} and p99 {latency} on {}",
            counted(candidate.seeds, "search seed")
        ));
        ui.weak("Click to run it.");
    });
}
