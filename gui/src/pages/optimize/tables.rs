//! The tables of a search's result: what to change, and the error rate in other conditions.

use egui::{Align, Label, Layout, Rect, RichText, ScrollArea, Sense, Stroke, Ui, UiBuilder, vec2};
use hms_search::tuning::folder::{StoredChange, StoredResult};
use hms_search::tuning::percent;

use crate::command::Command;
use crate::theme::{Colors, Size, bold};
use crate::widgets::card::{small, title};

const ROW: f32 = 30.0;
/// The height of the line that has a change in the terms of the user's system.
const NATIVE: f32 = 19.0;

/// The height that the cards of both tables need.
pub(super) fn height(result: &StoredResult) -> f32 {
    let findings = &result.findings;
    let changes =
        findings.changes.len() as f32 * (ROW + NATIVE) + 22.0 * findings.notes.len() as f32;
    let faults = findings.stress.as_ref().map_or(0, |stress| stress.cases.len().max(1));
    changes.max((findings.conditions.len() + faults) as f32 * ROW) + 56.0
}

/// Adds a row below a line, and returns a `Ui` for each cell. `widths` are shares of the row.
fn row<const N: usize>(ui: &mut Ui, widths: [f32; N]) -> [Ui; N] {
    let (rect, _) = ui.allocate_exact_size(vec2(ui.available_width(), ROW), Sense::hover());
    ui.painter().hline(rect.x_range(), rect.top(), Stroke::new(1.0, Colors::of(ui).line));
    let mut left = rect.left();
    widths.map(|share| {
        let cell = Rect::from_x_y_ranges(left..=left + share * rect.width() - 8.0, rect.y_range());
        left += share * rect.width();
        ui.new_child(UiBuilder::new().max_rect(cell).layout(Layout::left_to_right(Align::Center)))
    })
}

pub(super) fn changes_ui(ui: &mut Ui, result: &StoredResult, commands: &mut Vec<Command>) {
    let is_confirmed = result.verdict.finding.is_confirmed();
    ui.horizontal(|ui| {
        ui.heading(if is_confirmed { "What to change" } else { "Tried, and not recommended" });
        if is_confirmed {
            if ui
                .link("Simulate it")
                .on_hover_text("Runs these changes beside your settings.")
                .clicked()
            {
                let (name, overrides) = ("optimized".to_owned(), result.overrides.clone());
                commands.push(Command::RunCandidate { name, overrides });
            }
            ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
                ui.label(small("share of the gain"))
            });
        }
    });
    ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
        ui.spacing_mut().item_spacing.y = 0.0;
        for change in &result.findings.changes {
            change_ui(ui, change, is_confirmed);
        }
        for note in &result.findings.notes {
            ui.add_space(6.0);
            ui.label(small(note));
        }
    });
}

fn change_ui(ui: &mut Ui, change: &StoredChange, is_confirmed: bool) {
    let [mut place, mut setting, mut values, mut share] = row(ui, [0.3, 0.3, 0.19, 0.21]);
    place.add(Label::new(RichText::new(&change.place).font(bold(Size::Body))).truncate());
    setting.add(Label::new(&change.label).truncate());
    values.add(Label::new(format!("{} → {}", change.before, change.after)).truncate());
    if is_confirmed {
        let width = (share.available_width() - 48.0) * change.share as f32;
        let (bar, _) = share.allocate_exact_size(vec2(width.max(0.0), 13.0), Sense::hover());
        share.painter().rect_filled(bar, 3.0, Colors::PRIMARY);
        share.label(small(change.share_text()));
    }
    if let Some(native) = &change.native {
        ui.add(Label::new(small(native)).truncate());
        ui.add_space(5.0);
    }
}

pub(super) fn conditions_ui(ui: &mut Ui, result: &StoredResult) {
    title(ui, "Error rate in other conditions", "your settings → optimized");
    ui.spacing_mut().item_spacing.y = 0.0;
    for comparison in &result.findings.conditions {
        let rates = [comparison.baseline.error_rate, comparison.optimized.error_rate];
        error_rates_ui(ui, comparison.condition.phrase(), rates, !comparison.violated.is_empty());
    }
    let Some(stress) = &result.findings.stress else { return };
    for case in &stress.cases {
        let name = format!("when {}", case.faults);
        error_rates_ui(ui, &name, [case.baseline, case.baseline + case.rise()], case.is_worse);
    }
    if stress.cases.is_empty() {
        let [mut cell] = row(ui, [1.0]);
        let text = format!("no harm found among {} other faults", stress.tried);
        cell.add(Label::new(text).truncate());
    }
}

fn error_rates_ui(ui: &mut Ui, condition: &str, [before, after]: [f64; 2], is_worse: bool) {
    let colors = Colors::of(ui);
    let [mut name, mut values] = row(ui, [0.64, 0.36]);
    name.add(Label::new(condition).truncate());
    let color = if is_worse {
        colors.warn
    } else if after < 0.9 * before {
        colors.good
    } else {
        colors.text
    };
    values.with_layout(Layout::right_to_left(Align::Center), |ui| {
        ui.label(RichText::new(percent(after)).font(bold(Size::Body)).color(color));
        ui.weak(format!("{}  →", percent(before)));
    });
}
