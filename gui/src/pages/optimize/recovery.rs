//! Recovery before and after, over the faults of all held-out seeds. A click opens one of them.

use egui::accesskit::Role;
use egui::{
    Align, Align2, CursorIcon, Layout, Rect, ScrollArea, Sense, Stroke, Ui, WidgetInfo, pos2, vec2,
};
use hms_machine::format::counted;
use hms_search::{Faults, Recovery, percent, time_text};

use super::{pair, row};
use crate::command::Command;
use crate::theme::{self, Colors, Size, bold, regular};
use crate::view::optimization::Optimization;
use crate::widgets::card::{card, columns, fitted};
use crate::widgets::save::save_by_menu;
use crate::widgets::scatter::{Axis, Scatter};
use crate::widgets::{keys, legend};

/// The axis of a distribution ends with this share of its faults, or a few would squeeze the rest.
const SHOWN_SHARE: f64 = 0.97;

/// The share of the faults by seconds.
type Curve = Vec<[f64; 2]>;

/// Adds a row with the cards that have something to show. Returns the room that is left, such as
/// for a system that detects nothing.
pub(super) fn ui(
    ui: &mut Ui,
    height: f32,
    search: &Optimization,
    commands: &mut Vec<Command>,
) -> Option<Rect> {
    let Some(recovery) = search.recovery() else {
        return Some(row(ui, height));
    };
    let sides = [&recovery.baseline, &recovery.optimized];
    let faults = counted(recovery.baseline.len(), "fault");
    let mut plots = vec![
        ("Time to detect", "share of faults", sides.map(Faults::detection_curve), [0; 2], 0),
        (
            "Time to restore service",
            &faults,
            sides.map(Faults::restore_curve),
            sides.map(Faults::censored),
            1,
        ),
    ];
    plots.retain(|(_, _, curves, censored, _)| {
        *censored != [0; 2] || curves.iter().flatten().any(|[seconds, _]| *seconds > 0.0)
    });
    if plots.is_empty() {
        return Some(row(ui, height));
    }
    let (left, right) = pair(ui, height);
    let has_both = plots.len() == 2;
    let places = if has_both { columns(left) } else { [right; 2] };
    for ((name, note, curves, censored, which), place) in plots.into_iter().zip(places) {
        let ui = &mut card(ui, place, name);
        let fault_at = [Recovery::detected_in, Recovery::restored_in][which];
        ui.horizontal(|ui| {
            ui.heading(name);
            if !has_both && ui.link("Open the longest").clicked() {
                commands.push(Command::OpenFault(fault_at(
                    recovery,
                    curves[0].last().map_or(0.0, |last| last[0]),
                    false,
                )));
            }
            crate::widgets::card::note(ui, note);
        });
        let names = [search.baseline(), "optimized"];
        let scatter = distribution_ui(ui, names, &curves, censored);
        let response = scatter.response.clone().on_hover_cursor(CursorIcon::PointingHand);
        if let Some(pointer) = response.interact_pointer_pos().filter(|_| response.clicked()) {
            let points = curves
                .iter()
                .zip([false, true])
                .flat_map(|(curve, is_after)| curve.iter().map(move |point| (*point, is_after)));
            let nearest = scatter.nearest(pointer, points);
            commands.push(Command::OpenFault(
                nearest.and_then(|([seconds, _], is_after)| fault_at(recovery, seconds, is_after)),
            ));
        }
        if let Some(chart) = &search.distributions[which] {
            save_by_menu(ui, &response, &format!("{name} chart"), commands, || chart.clone());
        }
    }
    if has_both {
        phases_ui(&mut card(ui, right, "phases"), recovery, commands);
    }
    (!has_both).then_some(left)
}

fn distribution_ui(
    ui: &Ui,
    names: [&str; 2],
    curves: &[Curve; 2],
    censored: [usize; 2],
) -> Scatter {
    let colors = Colors::of(ui);
    let end = |curve: &Curve| {
        let enough = SHOWN_SHARE * curve.last()?[1];
        curve.iter().find(|[seconds, share]| *share >= enough && *seconds > 0.0).map(|at| at[0])
    };
    let across = Axis::linear(1.2 * curves.iter().filter_map(end).fold(0.0, f64::max));
    let scatter = Scatter::draw(ui, (across, &time_text), (Axis::shares(), &percent));

    // A distribution rises from the lower left. If it ends low, the names have room only above it.
    let share_at_middle = |curve: &Curve| {
        let left = |point: &&[f64; 2]| scatter.position(**point).x < scatter.plot.center().x;
        curve.iter().rfind(left).map_or(0.0, |[_, share]| *share)
    };
    let is_low = curves.iter().any(|curve| share_at_middle(curve) < 0.45);

    for (side, color) in [colors.bad, colors.accent].into_iter().enumerate() {
        let mut line = vec![scatter.plot.left_bottom()];
        let mut level = scatter.plot.bottom();
        for point in curves[side].iter().filter(|point| scatter.contains(**point)) {
            let at = scatter.position(*point);
            line.extend([pos2(at.x, level), at]);
            level = at.y;
        }
        line.push(pos2(scatter.plot.right(), level));
        // Steps that are smaller than the line is wide would only fray it.
        line.dedup_by(|point, previous| point.distance(*previous) < 3.0);
        ui.painter().line(line, Stroke::new(2.0, color));
        let name = match censored[side] {
            0 => names[side].to_owned(),
            count => format!("{}, {count} censored", names[side]),
        };
        let row = vec2(0.0, 15.0 * side as f32);
        let (corner, anchor) = if is_low {
            (scatter.plot.left_top() + vec2(2.0, 1.0) + row, Align2::LEFT_TOP)
        } else {
            (scatter.plot.right_bottom() - vec2(0.0, 18.0) + row, Align2::RIGHT_BOTTOM)
        };
        ui.painter().text(corner, anchor, name, bold(Size::Small), color);
    }
    scatter
}

fn phases_ui(ui: &mut Ui, recovery: &Recovery, commands: &mut Vec<Command>) {
    let sides = [&recovery.baseline, &recovery.optimized];
    let colors = Colors::of(ui);
    let phases =
        [("diagnose", theme::BELIEF), ("decide", Colors::PRIMARY), ("start", colors.quiet)];
    ui.horizontal(|ui| {
        ui.heading("Where the time goes");
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            for (name, color) in phases.into_iter().rev() {
                legend::entry(ui, name, legend::patch(color));
            }
        });
    });
    let [before, after] = sides.map(Faults::phases);
    let total = |times: &[f64; 3]| times.iter().sum::<f64>();
    let longest = before.iter().chain(&after).map(|(_, times)| total(times)).fold(1e-9, f64::max);
    let height = (ui.available_height() / before.len() as f32).clamp(26.0, 64.0).floor();
    let pitch = (0.45 * height).min(18.0);
    ui.spacing_mut().item_spacing.y = 0.0;
    ScrollArea::vertical().show(ui, |ui| {
        // Both sides meet the same faults, so they have the same names.
        for ((fault, before), (_, after)) in before.iter().zip(&after) {
            let (row, response) =
                ui.allocate_exact_size(vec2(ui.available_width(), height), Sense::click());
            response.widget_info(|| {
                WidgetInfo::labeled(Role::Button, true, format!("Open one of: {fault}"))
            });
            let painter = ui.painter();
            if response.hovered() {
                painter.rect_filled(row, 4.0, colors.accent_soft);
            }
            keys::frame(ui, &response);
            if response
                .on_hover_cursor(CursorIcon::PointingHand)
                .on_hover_text("Means. Click to see a typical fault, before and after.")
                .clicked()
            {
                commands.push(Command::OpenFault(recovery.typical(fault)));
            }
            let write = |at, anchor, text: &str| {
                painter.text(at, anchor, text, regular(Size::Small), colors.weak);
            };
            let name =
                fitted(painter, fault, regular(Size::Body), colors.accent, 0.3 * row.width());
            painter.galley(row.left_center() - vec2(0.0, name.size().y / 2.0), name, colors.text);
            for (side, times, offset) in [("before", before, -1.0), ("after", after, 1.0)] {
                let mut at =
                    row.left_center() + vec2(0.3 * row.width() + 46.0, offset * pitch / 2.0);
                let scale = (row.right() - 54.0 - at.x) / longest as f32;
                write(at - vec2(7.0, 0.0), Align2::RIGHT_CENTER, side);
                for (time, (_, color)) in times.iter().zip(phases) {
                    let width = scale * *time as f32;
                    let bar = Align2::LEFT_CENTER
                        .anchor_size(at, vec2((width - 1.0).max(0.0), pitch - 3.0));
                    painter.rect_filled(bar, 2.0, color);
                    at.x += width;
                }
                write(at + vec2(5.0, 0.0), Align2::LEFT_CENTER, &time_text(total(times)));
            }
        }
    });
}
