//! The last step: the recommended changes as a patch, and data and pictures for saving.

use egui::{Align, ComboBox, Label, Layout, Rect, RichText, ScrollArea, TextStyle, Ui};
use hms_lab::export::{Outcome, System};
use hms_machine::format::counted;
use hms_results::export::{Format, Sheet};
use hms_results::plots::{self, Kind as Picture};

use super::{headline, notice, side_width, warn_if_stale};
use crate::command::{Command, Kind};
use crate::theme::{Colors, GAP};
use crate::view::View;
use crate::view::exchange::{Exported, title as system_title};
use crate::view::page::Page;
use crate::widgets::card::{button, card, small, split_left, title};

pub(super) fn ui(ui: &mut Ui, area: Rect, view: &View, commands: &mut Vec<Command>) {
    let area = headline(ui, area, &sentence(view));
    let area = warn_if_stale(ui, area, view);
    let (main, side) = split_left(area, area.width() - side_width(area) - GAP);
    match &view.exported {
        Some(exported) => patch_ui(&mut card(ui, main, "patch"), exported, commands),
        None => {
            let mut middle = notice(ui, main);
            middle.label("A patch holds the changes that an optimization has confirmed.");
            if middle.add(button("Go to Optimize")).clicked() {
                commands.push(Command::Go(Page::Optimize));
            }
        }
    }
    ScrollArea::vertical().auto_shrink(false).show(&mut card(ui, side, "side"), |ui| {
        if let Some(patch) = view.exported.as_ref().and_then(Exported::patch) {
            verdict_ui(ui, patch);
            ui.add_space(GAP);
        }
        data_ui(ui, view, commands);
    });
}

fn sentence(view: &View) -> String {
    let Some(exported) = &view.exported else {
        return "There is no confirmed change to export yet.".to_owned();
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
                verdict.headlines.iter().find(|headline| headline.starts_with("Error rate"))
            } else {
                Some(&verdict.conclusion)
            };
            format!("{what} {}", result.map_or("", String::as_str))
        }
    }
}

fn patch_ui(ui: &mut Ui, exported: &Exported, commands: &mut Vec<Command>) {
    let request = &exported.request;
    ui.horizontal(|ui| {
        let label = ui.heading("Patch for");
        let combo = ComboBox::new("system", "")
            .selected_text(system_title(request.system))
            .show_ui(ui, |ui| {
                for system in System::ALL {
                    if ui.selectable_label(system == request.system, system_title(system)).clicked()
                    {
                        commands.push(Command::ExportTo(system));
                    }
                }
            });
        combo.response.labelled_by(label.id);
        if ui
            .button("Choose files to patch…")
            .on_hover_text("Or drop them here. They are never changed.")
            .clicked()
        {
            commands.push(Command::Pick(Kind::Patch));
        }
        if !request.files.is_empty() && ui.button("Fragment only").clicked() {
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
fn text_ui(ui: &mut Ui, patch: &Outcome) {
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

fn verdict_ui(ui: &mut Ui, patch: &Outcome) {
    let colors = Colors::of(ui);
    title(ui, "Before you apply it", "");
    for warning in &patch.verdict.warnings {
        ui.colored_label(colors.warn, warning);
    }
    for omission in &patch.omitted {
        ui.colored_label(
            colors.warn,
            format!("Not written: {}: {}", omission.setting, omission.reason),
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
        ui.label(small(remark));
    }
    if !patch.files.is_empty() {
        let folder =
            patch.root.as_ref().map_or_else(String::new, |root| format!(" in {}", root.display()));
        ui.label(small(format!("Apply it with git apply{folder}.")));
    }
}

fn data_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    title(ui, "Data and pictures", "");
    let mut sheet = |ui: &mut Ui, name: &str, make: &dyn Fn() -> Sheet| {
        let format = formats_ui(ui, name, [("CSV", Format::Csv), ("Parquet", Format::Parquet)]);
        commands.extend(format.map(|format| Command::ExportSheet(Box::new(make()), format)));
    };
    if let Some(optimization) = &view.optimization {
        sheet(ui, "Changes", &|| optimization.changes_sheet());
        sheet(ui, "Candidates", &|| optimization.candidates_sheet());
    }
    if let Some(run) = view.run() {
        sheet(ui, "Series of the run", &|| run.series_sheet());
        sheet(ui, "Incidents of the run", &|| run.incidents_sheet());
    }
    let pictures = [("PNG", plots::Format::Png), ("SVG", plots::Format::Svg)];
    if let Some(optimization) = &view.optimization {
        if let Some(format) = formats_ui(ui, "Convergence", pictures) {
            commands.push(Command::ExportChart(Box::new(optimization.convergence_chart()), format));
        }
        if let Some(format) = formats_ui(ui, "Pareto front", pictures) {
            commands.push(Command::ExportChart(Box::new(optimization.front_chart()), format));
        }
    }
    if view.run().is_some() {
        for (name, kind) in
            [("Timeline of the run", Picture::Timeline), ("Requests of the run", Picture::Goodput)]
        {
            commands.extend(
                formats_ui(ui, name, pictures).map(|format| Command::ExportPicture(kind, format)),
            );
        }
    }
    match &view.optimization {
        Some(optimization) => {
            _ = ui.label(small(format!(
                "The report and the stack file are in {}.",
                optimization.folder.display()
            )))
        }
        None if view.run().is_none() => _ = ui.weak("Simulate or optimize first."),
        None => {}
    }
}

/// A row with a button for each format; returns the one that was clicked.
fn formats_ui<F: Copy>(ui: &mut Ui, name: &str, formats: [(&str, F); 2]) -> Option<F> {
    let mut clicked = None;
    ui.horizontal(|ui| {
        ui.weak(name);
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            for (title, format) in formats.into_iter().rev() {
                let button = ui.add_sized([68.0, 20.0], egui::Button::new(title));
                let label = format!("Save {} as {title}", name.to_lowercase());
                button.widget_info(|| {
                    egui::WidgetInfo::labeled(egui::accesskit::Role::Button, true, &label)
                });
                if button.clicked() {
                    clicked = Some(format);
                }
            }
        });
    });
    clicked
}
