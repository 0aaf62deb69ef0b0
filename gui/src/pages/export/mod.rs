//! The last step: the recommended changes as a patch or a stack file.

mod menu;

use egui::{Align, ComboBox, Label, Layout, Rect, RichText, ScrollArea, TextStyle, Ui};
use hms_lab::export::{Outcome, System};
use hms_machine::format::counted;

pub(super) use self::menu::menu_ui;
use super::{headline, notice, side_width, warn};
use crate::command::{Command, Kind};
use crate::theme::{Colors, GAP};
use crate::view::View;
use crate::view::advice;
use crate::view::exchange::{Exported, title as system_title};
use crate::view::optimization::Optimization;
use crate::view::page::Page;
use crate::widgets::card::{button, card, note, region, small, split_left, title};

/// The room for the menu beside the headline.
const MENU_WIDTH: f32 = 190.0;

pub(super) fn ui(ui: &mut Ui, area: Rect, view: &View, commands: &mut Vec<Command>) {
    let (words, corner) = split_left(area, area.width() - MENU_WIDTH);
    region(ui, corner, "menu")
        .with_layout(Layout::top_down(Align::Max), |ui| menu_ui(ui, view, commands));
    let area = area.with_min_y(headline(ui, words, &sentence(view)).top());
    let stale = "This result is not of the present model: it was made before your edits, or for \
        another one.";
    let area = warn(ui, area, view.is_optimization_stale().then_some(stale).as_slice());

    let mut main = area;
    if let Some(patch) = view.exported.as_ref().and_then(Exported::patch) {
        let side;
        (main, side) = split_left(area, area.width() - side_width(area) - GAP);
        let list = ScrollArea::vertical().auto_shrink(false);
        list.show(&mut card(ui, side, "side"), |ui| verdict_ui(ui, patch));
    }
    match (&view.exported, with_stack(view)) {
        (None, Some(search)) => stack_ui(&mut card(ui, main, "stack"), search, commands),
        (Some(exported), _) => {
            patch_ui(&mut card(ui, main, "patch"), exported, view.optimization.is_some(), commands)
        }
        (None, None) => {
            let mut middle = notice(ui, main);
            middle.label("A patch holds the changes that an optimization has confirmed.");
            if middle.add(button("Go to Optimize")).clicked() {
                commands.push(Command::Go(Page::Optimize));
            }
        }
    }
}

fn sentence(view: &View) -> String {
    let Some(exported) = &view.exported else {
        let outcome = with_stack(view).and_then(|search| search.outcome.as_ref());
        return outcome
            .map_or("There is no confirmed change to export yet.", |outcome| &outcome.sentence)
            .to_owned();
    };
    let system = system_title(exported.request.system);
    match &exported.outcome {
        None => {
            format!("Writing the changes for {system}, and measuring them as they are written…")
        }
        Some(Err(_)) => format!("The changes cannot be written for {system}."),
        Some(Ok(patch)) => {
            let what = match patch.files.len() {
                0 => format!("This {system} fragment has the changes."),
                count => format!("The patch changes {}.", counted(count, "file")),
            };
            let verdict = &patch.verdict;
            let result = if verdict.finding.is_confirmed() {
                verdict.headlines.first()
            } else {
                Some(&verdict.conclusion)
            };
            format!("{what} {}", result.map_or("", String::as_str))
        }
    }
}

fn with_stack(view: &View) -> Option<&Optimization> {
    view.optimization.as_deref().filter(|search| !search.stacks().is_empty())
}

/// Chooses a real system, or none for the stack file.
fn target_ui(ui: &mut Ui, chosen: Option<System>, commands: &mut Vec<Command>) {
    let name = |target: Option<System>| target.map_or("HMS", system_title);
    let label = ui.heading("Changes for");
    let combo = ComboBox::new("system", "").selected_text(name(chosen)).show_ui(ui, |ui| {
        for target in System::ALL.map(Some).into_iter().chain([None]) {
            if ui.selectable_label(target == chosen, name(target)).clicked() {
                commands.push(Command::ExportTo(target));
            }
        }
    });
    combo.response.labelled_by(label.id);
}

fn stack_ui(ui: &mut Ui, search: &Optimization, commands: &mut Vec<Command>) {
    let stacks = search.stacks();
    ui.horizontal(|ui| {
        ui.add_enabled_ui(search.result.is_some(), |ui| target_ui(ui, None, commands));
        for (place, other) in stacks.iter().enumerate().skip(1) {
            if ui.button(format!("Save {}", other.name)).clicked() {
                commands.push(Command::SaveWinner(place));
            }
        }
        note(ui, "a stack file, which File opens as settings");
    });
    for warning in search.outcome.iter().flat_map(|outcome| &outcome.warnings) {
        ui.colored_label(Colors::of(ui).warn, warning);
    }
    ui.separator();
    ScrollArea::both().auto_shrink(false).show(ui, |ui| ui.monospace(&stacks[0].text));
}

/// Only the changes of a search can be written again for other systems or files.
fn patch_ui(ui: &mut Ui, exported: &Exported, is_of_search: bool, commands: &mut Vec<Command>) {
    let request = &exported.request;
    ui.horizontal(|ui| {
        ui.add_enabled_ui(is_of_search, |ui| target_ui(ui, Some(request.system), commands));
        if is_of_search
            && ui
                .button("Choose files to patch…")
                .on_hover_text("Or drop them here. They are never changed.")
                .clicked()
        {
            commands.push(Command::Pick(Kind::Patch));
        }
        if is_of_search && !request.files.is_empty() && ui.button("Fragment only").clicked() {
            commands.push(Command::PatchFiles(Vec::new()));
        }
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            if let Some(patch) = exported.patch()
                && ui.button("Copy patch").clicked()
            {
                commands.push(Command::Copy(patch.text.clone()));
            }
        });
    });
    ui.separator();
    match &exported.outcome {
        None => {
            _ = ui.weak(
                "Settings that the system has to round are simulated again, which takes a while.",
            )
        }
        Some(Err(why)) => _ = ui.colored_label(Colors::of(ui).bad, why),
        Some(Ok(patch)) => text_ui(ui, patch),
    }
}

/// The text, of which only the visible lines are laid out.
pub(super) fn text_ui(ui: &mut Ui, patch: &Outcome) {
    let colors = Colors::of(ui);
    ui.spacing_mut().item_spacing.y = 2.0;
    let height = ui.text_style_height(&TextStyle::Monospace);
    ScrollArea::both().auto_shrink(false).show_rows(
        ui,
        height,
        patch.text.lines().count(),
        |ui, rows| {
            for line in patch.text.lines().skip(rows.start).take(rows.len()) {
                let text = RichText::new(line).monospace();
                let marked = |color| text.clone().color(color).background_color(colors.tint(color));
                let text = match line.as_bytes() {
                    _ if patch.files.is_empty() => text,
                    [b'+', b'+', b'+', b' ', ..] | [b'-', b'-', b'-', b' ', ..] => text,
                    [b'+', ..] => marked(colors.good),
                    [b'-', ..] => marked(colors.bad),
                    _ => text.weak(),
                };
                ui.add(Label::new(text).extend());
            }
        },
    );
}

pub(super) fn verdict_ui(ui: &mut Ui, patch: &Outcome) {
    let colors = Colors::of(ui);
    title(ui, "Before you apply it", "");
    for warning in &patch.verdict.warnings {
        ui.colored_label(colors.warn, warning);
    }
    for omission in &patch.omitted {
        ui.colored_label(
            colors.warn,
            format!("Not written: {}: {}", omission.setting, advice::of_export(&omission.reason)),
        );
    }
    if patch.is_remeasured {
        ui.label("The gain was measured again, with the settings as they are written.");
    }
    ui.label(&patch.verdict.conclusion);
    for adjusted in &patch.adjusted {
        ui.label(small(format!("Rounded, or a side effect: {adjusted}")));
    }
    for remark in &patch.remarks {
        ui.label(small(advice::of_export(remark)));
    }
    if !patch.files.is_empty() {
        let folder =
            patch.root.as_ref().map_or_else(String::new, |root| format!(" in {}", root.display()));
        ui.label(small(format!("Apply it with git apply{folder}.")));
    }
}
