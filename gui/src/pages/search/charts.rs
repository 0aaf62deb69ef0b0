//! Convergence, the curve of a change, and the Pareto front of a search. A click on a point of the
//! front confirms or runs it.

use egui::accesskit::Role;
use egui::{CursorIcon, Rect, Sense, Stroke, Ui, Vec2, WidgetInfo};
use hms_machine::format::compact;

use crate::command::Command;
use crate::theme::Colors;
use crate::view::optimization::{Click, ObjectiveCharts, Optimization, Plane, axis, label};
use crate::view::search::Pool;
use crate::widgets::card::{caption, note, small, title};
use crate::widgets::chart::{Frame, Shown, chart_ui};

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
    chart_ui(&mut caption(ui, &chart.subtitle), chart, shown, commands);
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
    let chart = optimization.front_chart(plane);
    title(ui, "Pareto front", &format!("{}, on validation seeds", chart.up));
    let shown = Shown {
        frame: Frame::Legend,
        has_values: false,
        ..Shown::new("Pareto front chart", &compact)
    };
    let scatter = chart_ui(ui, &chart, shown, commands);

    // The points of the front are buttons too, for the keyboard and for screen readers.
    for (dot, point) in plane.front.iter().zip(&chart.curves[0].points) {
        let center = scatter.position(*point);
        if !scatter.plot.expand(1.0).contains(center) {
            continue;
        }
        let rect = Rect::from_center_size(center, Vec2::splat(2.0 * REACH));
        let button = ui.interact(rect, ui.make_persistent_id(&dot.action), Sense::click());
        button.widget_info(|| WidgetInfo::labeled(Role::Button, true, &dot.action));

        if button.clicked() {
            commands.push(match dot.click.clone() {
                Click::Run(row) => Command::RunCandidate { pool: Pool::Finalists, row },
                Click::Confirm(pick) => Command::Confirm(pick),
            });
        }
        if button.hovered() || button.has_focus() {
            ui.painter().circle_stroke(center, 8.5, Stroke::new(1.5, Colors::of(ui).text));
        }
        button.on_hover_cursor(CursorIcon::PointingHand).on_hover_ui_at_pointer(|ui| {
            ui.strong(&dot.action);
            ui.label(format!("{up_name}: {}", up_text(dot.at[1])));
            ui.label(format!("{across_name}: {}", across_text(dot.at[0])));
            ui.weak(&dot.changes);
        });
    }
}
