//! Recovery before and after, over the faults of all held-out seeds. A click opens one of them.

use egui::accesskit::Role;
use egui::{Align, Align2, CursorIcon, Layout, ScrollArea, Sense, Ui, WidgetInfo, vec2};
use hms_search::charts::Time;
use hms_search::{Faults, Recovery, time_text};

use crate::command::Command;
use crate::theme::{self, Colors, Size, regular};
use crate::view::optimization::Optimization;
use crate::widgets::card::{fitted, note, tab};
use crate::widgets::faults::{self, faults_ui};
use crate::widgets::{keys, legend};

/// Whether users have noticed any fault of a search whose changes are recommended.
pub(super) fn has_any(search: &Optimization) -> bool {
    search.recovery().is_some() && search.faults.iter().any(|faults| !faults.is_empty())
}

/// Draws the card. `shown` is the time whose distributions are in front; `None` for its phases.
pub(super) fn ui(
    ui: &mut Ui,
    shown: &mut Option<Time>,
    search: &Optimization,
    commands: &mut Vec<Command>,
) {
    let Some(recovery) = search.recovery() else { return };
    let of = |time: Time| &search.faults[usize::from(time == Time::Detect)];
    let times = Vec::from_iter(
        [Time::Restore, Time::Detect].into_iter().filter(|time| !of(*time).is_empty()),
    );
    if shown.is_some_and(|time| !times.contains(&time)) {
        *shown = times.first().copied();
    }

    ui.spacing_mut().item_spacing.y = 2.0;
    ui.horizontal(|ui| {
        let tabs = times.iter().map(|time| (time.title(), Some(*time)));
        for (name, time) in tabs.chain([("Where the time goes", None)]) {
            if tab(ui, name, *shown == time).clicked() {
                *shown = time;
            }
        }
        let Some(time) = *shown else { return };
        faults::legend_ui(ui, of(time));
        if ui.link("Open the longest").clicked() {
            commands.push(Command::OpenFault(recovery.longest(time == Time::Detect)));
        }
        note(ui, "share of the faults, by seconds");
    });

    match *shown {
        Some(time) => {
            let opened = faults_ui(ui, of(time), true, commands);
            commands.extend(opened.map(|fault| Command::OpenFault(recovery.typical(fault))));
        }
        None => phases_ui(ui, recovery, commands),
    }
}

fn phases_ui(ui: &mut Ui, recovery: &Recovery, commands: &mut Vec<Command>) {
    let sides = [&recovery.baseline, &recovery.optimized];
    let colors = Colors::of(ui);
    let phases =
        [("diagnose", theme::BELIEF), ("decide", Colors::PRIMARY), ("start", colors.quiet)];
    ui.horizontal(|ui| {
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
