//! Recovery before and after, over the faults of all held-out seeds. A click opens one of them.

use egui::accesskit::Role;
use egui::{Align, Align2, CursorIcon, Layout, Sense, Ui, WidgetInfo, vec2};
use hms_results::plots::Bars;
use hms_search::charts::{self, Time};
use hms_search::{Faults, Recovery, time_text};

use super::section;
use crate::command::Command;
use crate::theme::{self, Colors, Size, regular};
use crate::view::optimization::Optimization;
use crate::widgets::card::{fitted, small, tab};
use crate::widgets::faults::faults_ui;
use crate::widgets::save::save_bars_by_menu;
use crate::widgets::{keys, legend};

/// The height of the two bars of a fault, and of one.
const ROW: f32 = 44.0;
const PITCH: f32 = 18.0;
/// The room for the text after the longest bar.
const TEXT_WIDTH: f32 = 230.0;

/// Whether users have noticed any fault of a search whose changes are recommended.
pub(super) fn has_any(search: &Optimization) -> bool {
    search.recovery().is_some() && search.faults.iter().any(|faults| !faults.is_empty())
}

/// Draws the card with the distributions of the `shown` time.
pub(super) fn ui(
    ui: &mut Ui,
    shown: &mut Time,
    search: &Optimization,
    commands: &mut Vec<Command>,
) {
    let Some(recovery) = search.recovery() else { return };
    let of = |time: Time| &search.faults[usize::from(time == Time::Detect)];
    let mut times = [Time::Restore, Time::Detect].into_iter().filter(|time| !of(*time).is_empty());
    if of(*shown).is_empty() {
        *shown = times.clone().next().unwrap_or_default();
    }

    ui.spacing_mut().item_spacing.y = 4.0;
    ui.horizontal(|ui| {
        ui.spacing_mut().button_padding.x = 0.0;
        ui.spacing_mut().item_spacing.x = 20.0;
        for time in &mut times {
            if tab(ui, time.title(), *shown == time).clicked() {
                *shown = time;
            }
        }
    });
    faults_ui(ui, of(*shown), commands, |ui, fault, commands| {
        if ui.link("Open the longest").on_hover_text("One fault, before and after").clicked() {
            let named = fault.name.as_ref().map(|name| recovery.of(name));
            let origin = named.as_ref().unwrap_or(recovery).longest(*shown == Time::Detect);
            commands.push(Command::OpenFault(origin));
        }
    });
}

/// The card with the mean phases of each fault, if users have noticed any.
pub(super) fn phases_ui(ui: &mut Ui, search: &Optimization, commands: &mut Vec<Command>) {
    let Some(recovery) = search.recovery() else { return };
    if let Some(bars) = charts::phases(recovery) {
        section(ui, "phases", |ui| bars_ui(ui, recovery, &bars, commands));
    }
}

fn bars_ui(ui: &mut Ui, recovery: &Recovery, bars: &Bars, commands: &mut Vec<Command>) {
    let sides = [&recovery.baseline, &recovery.optimized];
    let colors = Colors::of(ui);
    let phases =
        [("diagnose", theme::BELIEF), ("decide", Colors::PRIMARY), ("start", colors.quiet)];
    ui.horizontal(|ui| {
        ui.heading("Where the time goes");
        ui.label(small("Means. Click a fault to replay a typical one, before and after."));
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            for (name, color) in phases.into_iter().rev() {
                legend::entry(ui, name, legend::patch(color));
            }
        });
    });
    let [before, after] = sides.map(Faults::phases);
    let total = |times: &[f64; 3]| times.iter().sum::<f64>();
    let longest = before.iter().chain(&after).map(|(_, times)| total(times)).fold(1e-9, f64::max);
    ui.spacing_mut().item_spacing.y = 0.0;
    // Both sides meet the same faults, so they have the same names.
    for ((fault, before), (_, after)) in before.iter().zip(&after) {
        let (row, response) =
            ui.allocate_exact_size(vec2(ui.available_width(), ROW), Sense::click());
        response.widget_info(|| {
            WidgetInfo::labeled(Role::Button, true, format!("Open one of: {fault}"))
        });
        let painter = ui.painter();
        if response.hovered() {
            painter.rect_filled(row, 4.0, colors.accent_soft);
        }
        keys::frame(ui, &response);
        if !response.clicked() {
            save_bars_by_menu(ui, &response, commands, || bars.clone());
        }
        if response.on_hover_cursor(CursorIcon::PointingHand).clicked() {
            commands.push(Command::OpenFault(recovery.typical(fault)));
        }
        let write = |at, anchor, text: &str| {
            painter.text(at, anchor, text, regular(Size::Small), colors.weak);
        };
        let name = fitted(painter, fault, regular(Size::Body), colors.accent, 0.25 * row.width());
        painter.galley(row.left_center() - vec2(0.0, name.size().y / 2.0), name, colors.text);
        let Recovery { baseline, optimized } = recovery.of(fault);
        let sides = [("before", before, baseline, -1.0), ("after", after, optimized, 1.0)];
        for (side, times, faults, offset) in sides {
            let mut at = row.left_center() + vec2(0.25 * row.width() + 46.0, offset * PITCH / 2.0);
            let scale = (row.right() - TEXT_WIDTH - at.x) / longest as f32;
            write(at - vec2(7.0, 0.0), Align2::RIGHT_CENTER, side);
            for (time, (_, color)) in times.iter().zip(phases) {
                let width = scale * *time as f32;
                let bar =
                    Align2::LEFT_CENTER.anchor_size(at, vec2((width - 1.0).max(0.0), PITCH - 3.0));
                painter.rect_filled(bar, 2.0, color);
                at.x += width;
            }
            let bound = if faults.censored() > 0 { "≥ " } else { "" };
            let text = format!("{bound}{}{}", time_text(total(times)), faults.unrestored_remark());
            write(at + vec2(5.0, 0.0), Align2::LEFT_CENTER, &text);
        }
    }
}
