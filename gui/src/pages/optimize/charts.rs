//! Convergence and Pareto front of a search. A click on a point confirms or runs it.

use egui::accesskit::Role;
use egui::{
    Align2, Color32, CursorIcon, Mesh, Pos2, Rect, Response, Sense, Shape, Stroke, Ui, Vec2,
    WidgetInfo, pos2, vec2,
};

use crate::command::Command;
use crate::theme::{Colors, Size, bold, regular};
use crate::view::optimization::Click;
use crate::view::optimization::{Dot, Optimization, Plane, axis, label};
use crate::view::panel::Panel;
use crate::widgets::card::{note, small, title};
use crate::widgets::save::save_by_menu;
use crate::widgets::scatter::{Axis, Scatter};

/// The pointer finds a candidate this many points away.
const REACH: f32 = 7.0;

pub(super) fn convergence_ui(
    ui: &mut Ui,
    optimization: &Optimization,
    shown: &mut usize,
    commands: &mut Vec<Command>,
) {
    let Some(course) = optimization.courses.get(*shown) else { return };
    let search = &optimization.search;
    let (name, up_text) = axis(search, &course.objective);
    ui.horizontal(|ui| {
        ui.heading("Convergence");
        let mut text = "by generation; band: the population".to_owned();
        if optimization.courses.len() == 1 {
            text = format!("{name} {text}");
        } else {
            ui.menu_button(small(name), |ui| {
                for (place, other) in optimization.courses.iter().enumerate() {
                    ui.selectable_value(shown, place, label(&other.objective));
                }
            });
        }
        let help = "Parallel coordinates, other axes, lineage and operators";
        if ui.link("Explore").on_hover_text(help).clicked() {
            commands.push(Command::Focus(Panel::Evolution));
        }
        note(ui, &text);
    });
    let colors = Colors::of(ui);
    let lines = || course.best.iter().chain(&course.base).chain(&course.preset);
    // With fewer generations the ticks would not be whole numbers.
    let across = Axis::linear(lines().map(|[generation, _]| *generation).fold(4.0, f64::max));
    let band = course.spread.iter().map(|one| one.high);
    let up = Axis::around(lines().map(|[_, value]| *value), band);
    let scatter = Scatter::draw(ui, (across, &|number| format!("{number:.0}")), (up, &up_text));
    let painter = ui.painter();
    let mut band = Mesh::default();
    for one in &course.spread {
        // The band leaves out the worst quarter, which would fill the chart.
        let best =
            course.best.iter().find(|at| at[0] == one.generation).map_or(one.low, |at| at[1]);
        for value in [one.low.min(best), one.high.max(best)] {
            let color = colors.accent.gamma_multiply(0.14);
            band.colored_vertex(scatter.position([one.generation, value]), color);
        }
    }
    (2..band.vertices.len() as u32).for_each(|last| band.add_triangle(last - 2, last - 1, last));
    painter.add(band);
    for turn in &search.turns {
        let top = pos2(scatter.position([turn.generation - 0.5, 0.0]).x, scatter.plot.top());
        painter.vline(top.x, scatter.plot.y_range(), Stroke::new(1.0, colors.line));
        painter.text(top, Align2::LEFT_TOP, &turn.what, regular(Size::Small), colors.weak);
    }
    let known = [
        (&course.preset, "best preset", colors.weak, 11.0),
        (&course.base, optimization.baseline(), colors.bad, -11.0),
    ];
    for (points, name, color, offset) in known {
        let mut line = scatter.line(points);
        let Some(end) = line.last().map(|last| pos2(scatter.plot.right(), last.y)) else {
            continue;
        };
        line.push(end);
        painter.extend(Shape::dashed_line(&line, Stroke::new(1.3, color), 6.0, 4.0));
        let at = end + vec2(0.0, offset);
        painter.text(at, Align2::RIGHT_CENTER, name, bold(Size::Small), color);
    }
    painter.line(scatter.line(&course.best), Stroke::new(2.2, colors.accent));
    let chart = || optimization.convergence_chart(course);
    save_by_menu(ui, &scatter.response, "Convergence chart", commands, chart);
}

pub(super) fn front_ui(
    ui: &mut Ui,
    optimization: &Optimization,
    plane: &Plane,
    commands: &mut Vec<Command>,
) {
    let (across_name, across_text) = axis(&optimization.search, &plane.across);
    let (up_name, up_text) = axis(&optimization.search, &plane.up);
    title(ui, "Pareto front", &format!("against {across_name}; gray: few seeds"));
    let colors = Colors::of(ui);
    let marks = || plane.front.iter().map(|dot| dot.at).chain(plane.baseline).chain(plane.chosen);
    let [across, up] = [0, 1].map(|axis| {
        Axis::around(marks().map(|at| at[axis]), plane.candidates.iter().map(|dot| dot.at[axis]))
    });
    let scatter = Scatter::draw(ui, (across, &across_text), (up, &up_text));
    let chart = || optimization.front_chart(plane);
    save_by_menu(ui, &scatter.response, "Pareto front chart", commands, chart);
    let painter = ui.painter();
    let mut offer = |response: &Response, dot: &Dot| {
        if response.clicked() {
            commands.push(match dot.click.clone() {
                Click::Run(is_finalist, row) => Command::RunCandidate { is_finalist, row },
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
    let visible = || plane.candidates.iter().filter(|dot| scatter.contains(dot.at));
    for dot in visible() {
        painter.circle_filled(scatter.position(dot.at), 2.6, colors.quiet.gamma_multiply(0.8));
    }
    if let Some(pointer) = scatter.response.hover_pos() {
        let distances = visible().map(|dot| (scatter.position(dot.at).distance(pointer), dot));
        if let Some((..=REACH, dot)) = distances.min_by(|one, other| one.0.total_cmp(&other.0)) {
            offer(&scatter.response, dot);
        }
    }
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
        mark(ui, &scatter, at, optimization.baseline(), colors.bad);
    }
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
