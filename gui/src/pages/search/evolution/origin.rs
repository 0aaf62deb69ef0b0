//! How the selected candidate came about: the change at each step of its lineage.

use egui::{Align, Label, Layout, RichText, ScrollArea, Ui};
use hms_search::charts::Individual;

use crate::command::Command;
use crate::theme::{Colors, Size, bold};
use crate::view::optimization::{Optimization, axis};
use crate::view::search::Pool;
use crate::widgets::card::{BUTTON_HEIGHT, button, region, small, split_top, title};

/// Draws the card. Returns the ancestor that was clicked.
pub(super) fn ui(
    ui: &mut Ui,
    search: &Optimization,
    objective: usize,
    selected: usize,
    commands: &mut Vec<Command>,
) -> Option<usize> {
    let evolution = &search.family.as_ref()?.evolution;
    let candidate = &evolution.candidates[selected];
    let colors = Colors::of(ui);
    title(ui, &format!("How candidate {} came about", candidate.row), "");
    let color = if candidate.is_unsafe() { colors.warn } else { colors.weak };
    ui.label(small(format!("It {}.", candidate.reason)).color(color));

    let rest = ui.available_rect_before_wrap();
    let (steps, foot) = split_top(rest, rest.height() - BUTTON_HEIGHT - crate::theme::GAP);
    region(ui, foot, "foot").horizontal(|ui| actions_ui(ui, search, candidate.row, commands));

    let (_, text) = axis(&search.search, &search.objectives[objective].column);
    let mut clicked = None;
    let list = ScrollArea::vertical().auto_shrink(false).stick_to_bottom(true);
    list.show(&mut region(ui, steps, "steps"), |ui| {
        ui.spacing_mut().item_spacing.y = 1.0;
        ui.spacing_mut().interact_size.y = 16.0;
        for at in evolution.lineage(selected) {
            let ancestor = &evolution.candidates[at];
            ui.horizontal(|ui| {
                let name = if at == 0 { search.baseline().to_owned() } else { birth(ancestor) };
                if ui.link(small(name)).clicked() {
                    clicked = Some(at);
                }
                if let Some(value) = ancestor.values.get(objective) {
                    let color = if at == 0 { colors.bad } else { colors.accent };
                    let value = RichText::new(text(*value)).font(bold(Size::Body)).color(color);
                    ui.with_layout(Layout::right_to_left(Align::Center), |ui| ui.label(value));
                }
            });
            for change in evolution.step(at) {
                ui.add(Label::new(change).wrap());
            }
            if ancestor.is_unsafe() && at != selected {
                ui.label(small(format!("It {}.", ancestor.reason)).color(colors.warn));
            }
            ui.add_space(7.0);
        }
    });
    clicked
}

fn birth(candidate: &Individual) -> String {
    let how = match candidate.operator.as_str() {
        "add" | "adjust" | "move" | "remove" => format!("mutation ({})", candidate.operator),
        "reuse" => "rule or earlier result".to_owned(),
        other => other.to_owned(),
    };
    format!("generation {}  ·  {how}", candidate.generation)
}

fn actions_ui(ui: &mut Ui, search: &Optimization, row: usize, commands: &mut Vec<Command>) {
    if ui.add(button("Simulate it")).on_hover_text("Beside the baseline.").clicked() {
        commands.push(Command::RunCandidate { pool: Pool::All, row });
    }
    let help = "Makes it the settings of the model, where you can change or save them.";
    if ui.add(button("Use in the model")).on_hover_text(help).clicked() {
        let stack = search.search.stack(Pool::All, row);
        commands
            .push(stack.map_or_else(Command::ShowError, |stack| Command::Adopt(Box::new(stack))));
    }
}
