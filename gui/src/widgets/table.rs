//! Tables on screen: headings with help, and saving.

use egui::{Align, Label, Layout, RichText, Sense, Ui};
use egui_extras::TableBuilder;
use hms_results::export::{Format, Sheet};

use crate::command::Command;

/// A striped table. Everything in a row is aligned vertically, including buttons and marks.
pub fn table<'a>(ui: &'a mut Ui, id: &str) -> TableBuilder<'a> {
    TableBuilder::new(ui)
        .id_salt(id)
        .striped(true)
        .cell_layout(Layout::left_to_right(Align::Center))
}

/// The heading of a column, with its meaning under the pointer, or when it has the keyboard.
pub fn heading(ui: &mut Ui, title: &str, help: &str) {
    let heading = ui.add(Label::new(RichText::new(title).strong()).sense(Sense::click()));
    if heading.has_focus() {
        heading.show_tooltip_text(help);
    } else {
        heading.on_hover_text(help);
    }
}

/// A menu of the formats of tables; returns the one that was chosen.
pub fn table_menu(ui: &mut Ui, title: &str) -> Option<Format> {
    let mut wanted = None;
    ui.menu_button(title, |ui| {
        for (format, name) in [(Format::Csv, "As CSV…"), (Format::Parquet, "As Parquet…")] {
            if ui.button(name).clicked() {
                wanted = Some(format);
                ui.close();
            }
        }
    });
    wanted
}

/// A menu that saves a table. The table is built only on request.
pub fn save_table(
    ui: &mut Ui,
    title: &str,
    commands: &mut Vec<Command>,
    make: impl FnOnce() -> Sheet,
) {
    commands
        .extend(table_menu(ui, title).map(|format| Command::ExportSheet(Box::new(make()), format)));
}
