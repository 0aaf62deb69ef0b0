//! Convergence, the curve of a change, and the Pareto front of a search. A click on a point of the
//! front confirms or runs it.

use egui::accesskit::Role;
use egui::{
    Align2, Color32, CursorIcon, Pos2, Rect, Response, Sense, Stroke, Ui, Vec2, WidgetInfo, pos2,
    vec2,
};
use hms_machine::format::compact;

use crate::command::Command;
use crate::theme::{Colors, Size, bold, regular};
use crate::view::optimization::{Click, Dot, ObjectiveCharts, Optimization, Plane, axis, label};
use crate::view::search::Pool;
use crate::widgets::card::{caption, note, small, title};
use crate::widgets::chart::{Frame, Shown, chart_ui};
use crate::widgets::save::examine;
use crate::widgets::scatter::{Axis, Scatter};

/// The pointer finds a point this far away.
const REACH: f32 = 7.0;

pub(super) fn convergence_ui(
    ui: &mut Ui,
    optimization: &Optimization,
    shown: &mut usize,
    commands: &mut Vec<Command>,
) {
    let Some(charts) = optimization.objectives.get(*shown) else { return };
    let (search, chart) = (&optimization.search, &charts.convergence);
    ui.horizontal(|ui| {
        ui.heading("Convergence");
        objective_ui(ui, optimization, shown);
        let help = "The candidates by generation, and how the best one came about";
        let has_evolution = optimization.family.is_some() && optimization.outcome.is_some();
        if has_evolution && ui.link("Evolution").on_hover_text(help).clicked() {
            commands.push(Command::ShowEvolution(true));
        }
        note(ui, if charts.is_relative { "in % of yours on the same seeds" } else { "" });
    });

    let (_, up_text) = axis(search, &charts.column);
    let text = |value: f64| {
        if charts.is_relative {
            format!("{} %", compact(value))
        } else {
            up_text(value / charts.factor)
        }
    };
    let shown = Shown { frame: Frame::Legend, ..Shown::new("Convergence chart", &text) };
    let scatter = chart_ui(&mut caption(ui, &chart.subtitle), chart, shown, commands);

    let colors = Colors::of(ui);
    let mut free_from = scatter.plot.left();
    for turn in &search.turns {
        let trials = search.trials_after(turn.generation - 1.0);
        let top = pos2(scatter.position([trials, 0.0]).x, scatter.plot.top());
        if scatter.plot.x_range().contains(top.x) {
            ui.painter().vline(top.x, scatter.plot.y_range(), Stroke::new(1.0, colors.line));
            if top.x >= free_from {
                let (corner, font) = (Align2::LEFT_TOP, regular(Size::Small));
                free_from = ui.painter().text(top, corner, &turn.what, font, colors.weak).right();
            }
        }
    }
}

/// The name of the objective at position `shown`, and a menu of all if there are several.
pub(super) fn objective_ui(ui: &mut Ui, optimization: &Optimization, shown: &mut usize) {
    let (name, _) = axis(&optimization.search, &optimization.objectives[*shown].column);
    if optimization.objectives.len() == 1 {
        ui.label(small(name));
        return;
    }
    ui.menu_button(small(name), |ui| {
        for (place, other) in optimization.objectives.iter().enumerate() {
            ui.selectable_value(shown, place, label(&other.column));
        }
    });
}

/// The curve of the change at position `shown`.
pub(super) fn curve_ui(
    ui: &mut Ui,
    optimization: &Optimization,
    charts: &ObjectiveCharts,
    shown: usize,
    commands: &mut Vec<Command>,
) {
    let changes = optimization.result.as_ref().map_or(&[][..], |result| &result.findings.changes);
    let of_change = changes
        .get(shown)
        .and_then(|change| charts.changes.iter().position(|text| *text == change.text));
    let Some(chart) = of_change.map(|position| &charts.curves[position]) else {
        return title(ui, "Why this value", "the selected change has no curve");
    };
    title(ui, "Why this value", &chart.across);
    ui.label(small("With the other changes made, on the search seeds."));
    let (_, up_text) = axis(&optimization.search, &charts.column);
    let text = |value: f64| up_text(value / charts.factor);
    chart_ui(ui, chart, Shown::new("Curve of the change", &text), commands);
}

pub(super) fn front_ui(
    ui: &mut Ui,
    optimization: &Optimization,
    plane: &Plane,
    commands: &mut Vec<Command>,
) {
    let (across_name, across_text) = axis(&optimization.search, &plane.across);
    let (up_name, up_text) = axis(&optimization.search, &plane.up);
    title(ui, "Pareto front", &format!("against {across_name}, on validation seeds"));
    let colors = Colors::of(ui);
    let marks = || plane.front.iter().map(|dot| dot.at).chain(plane.baseline).chain(plane.chosen);
    let [across, up] =
        [0, 1].map(|axis| Axis::around(marks().map(|at| at[axis]), std::iter::empty()));
    let scatter = Scatter::draw(ui, (across, &across_text), (up, &up_text));
    scatter.clip(ui);
    let painter = ui.painter();
    let mut offer = |response: &Response, dot: &Dot| {
        if response.clicked() {
            commands.push(match dot.click.clone() {
                Click::Run(row) => Command::RunCandidate { pool: Pool::Finalists, row },
                Click::Confirm(pick) => Command::Confirm(pick),
            });
        }
        if response.hovered() || response.has_focus() {
            painter.circle_stroke(scatter.position(dot.at), 8.5, Stroke::new(1.5, colors.text));
        }
        response.clone().on_hover_cursor(CursorIcon::PointingHand).on_hover_ui_at_pointer(|ui| {
            ui.strong(&dot.action);
            ui.label(format!("{up_name}: {}", up_text(dot.at[1])));
            ui.label(format!("{across_name}: {}", across_text(dot.at[0])));
            ui.weak(&dot.changes);
        });
    };
    let line: Vec<Pos2> = plane.front.iter().map(|dot| scatter.position(dot.at)).collect();
    painter.line(line.clone(), Stroke::new(1.6, colors.accent));
    for (dot, at) in plane.front.iter().zip(line) {
        painter.circle_filled(at, 4.5, colors.accent);
        // The points of the front are buttons too, for the keyboard and for screen readers.
        let rect = Rect::from_center_size(at, Vec2::splat(2.0 * REACH));
        let button = ui.interact(rect, ui.make_persistent_id(&dot.action), Sense::click());
        button.widget_info(|| WidgetInfo::labeled(Role::Button, true, &dot.action));
        offer(&button, dot);
    }
    if let Some((at, outcome)) = plane.chosen.zip(optimization.outcome.as_ref()) {
        let color = if outcome.is_good { colors.good } else { colors.warn };
        painter.circle_filled(scatter.position(at), 7.0, color);
    }
    if let Some(at) = plane.baseline {
        mark(ui, &scatter, at, optimization.baseline(), colors.baseline());
    }
    examine(ui, (&scatter, 1.0), "Pareto front chart", commands, || {
        optimization.front_chart(plane)
    });
}

/// A dot with its name on the side that has more room.
fn mark(ui: &Ui, scatter: &Scatter, at: [f64; 2], name: &str, color: Color32) {
    let painter = ui.painter();
    let at = scatter.position(at);
    painter.circle_filled(at, 6.0, color);
    let galley = painter.layout_no_wrap(name.to_owned(), bold(Size::Small), color);
    let way = (scatter.plot.center().x - at.x).signum() * (12.0 + galley.size().x / 2.0);
    let rect = Rect::from_center_size(at + vec2(way, 0.0), galley.size());
    painter.rect_filled(rect.expand(2.0), 3.0, Colors::of(ui).card.gamma_multiply(0.85));
    painter.galley(rect.min, galley, color);
}
