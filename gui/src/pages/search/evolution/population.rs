//! The population as a whole: which changes have spread, and why candidates were dropped.

use egui::{Align2, Label, Rect, RichText, ScrollArea, Sense, Ui, pos2, vec2};

use crate::theme::{Colors, Size, bold, regular};
use crate::view::optimization::Family;
use crate::widgets::card::{fitted, title};

/// The share of the width that the names of the changes have.
const NAMES: f32 = 0.52;
/// The height of the row with the numbers of the generations.
const FOOT: f32 = 15.0;

/// A row of cells for each change, darker where more members have it.
pub(super) fn spread_ui(ui: &mut Ui, family: &Family) {
    if family.spread.is_empty() {
        ui.weak("No change has joined the population yet.");
        return;
    }
    let colors = Colors::of(ui);
    let area = ui.available_rect_before_wrap();
    let height = ((area.height() - FOOT) / family.spread.len() as f32).clamp(20.0, 32.0).floor();
    let generations = family.evolution.generations;
    let left = area.left() + NAMES * area.width();
    // The scroll bar needs some room.
    let pitch = (area.right() - 8.0 - left) / generations as f32;

    ui.spacing_mut().item_spacing.y = 0.0;
    let rows = ScrollArea::vertical().max_height(area.height() - FOOT);
    rows.show_rows(ui, height, family.spread.len(), |ui, visible| {
        for spread in &family.spread[visible] {
            let (row, response) =
                ui.allocate_exact_size(vec2(ui.available_width(), height), Sense::hover());
            response.on_hover_text(&spread.change);
            let painter = ui.painter();
            let width = left - row.left() - 8.0;
            let name = fitted(painter, &spread.change, regular(Size::Small), colors.text, width);
            painter.galley(row.left_center() - vec2(0.0, name.size().y / 2.0), name, colors.text);

            for (generation, share) in spread.shares.iter().enumerate() {
                let corner = pos2(left + pitch * generation as f32, row.top());
                let gap = if pitch > 8.0 { 3.0 } else { 0.0 };
                let cell = Rect::from_min_size(corner, vec2(pitch - gap, height - 3.0));
                let color = colors.ground.lerp_to_gamma(Colors::PRIMARY, *share as f32);
                painter.rect_filled(cell, gap, color);
            }
        }
    });

    let top = ui.cursor().top();
    for generation in (0..generations).step_by((24.0 / pitch) as usize + 1) {
        let at = pos2(left + pitch * (generation as f32 + 0.5), top);
        let number = (generation + 1).to_string();
        ui.painter().text(at, Align2::CENTER_TOP, number, regular(Size::Small), colors.weak);
    }
}

/// The reasons, each with its count. Returns a candidate whose reason was clicked: the next after
/// the `selected` one.
pub(super) fn dropped_ui(ui: &mut Ui, family: &Family, selected: usize) -> Option<usize> {
    title(ui, "Why others were dropped", "");
    if family.dropped.is_empty() {
        ui.weak("None was dropped yet.");
    }

    let colors = Colors::of(ui);
    let mut clicked = None;
    ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
        ui.spacing_mut().item_spacing.y = 3.0;
        ui.spacing_mut().interact_size.y = 16.0;
        for (reason, candidates) in &family.dropped {
            let is_unsafe = family.evolution.candidates[candidates[0]].is_unsafe();
            let color = if is_unsafe { colors.warn } else { colors.text };
            ui.horizontal_top(|ui| {
                let count = RichText::new(format!("{} ×", candidates.len())).font(bold(Size::Body));
                ui.add_sized([38.0, 16.0], Label::new(count.color(color)));
                let reason = Label::new(reason).wrap().sense(Sense::click());
                if ui.add(reason).on_hover_text("Click to select one after another.").clicked() {
                    let later = candidates.iter().find(|candidate| **candidate > selected);
                    clicked = later.or(candidates.first()).copied();
                }
            });
        }
    });
    clicked
}
