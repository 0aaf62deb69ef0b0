//! The candidates within the brushes, and details of one of them: its configuration, its
//! differences from our default and a preset, and its ancestors.

use egui::{ComboBox, Ui};
use egui_extras::Column;
use hms_results::Columns;
use hms_results::export::Sheet;
use hms_stack::Configuration;

use super::{EvolutionPanel, height};
use crate::command::Command;
use crate::figures::NOTHING;
use crate::theme;
use crate::view::View;
use crate::view::search::{Differing, Search, differences, help, sheet, title};
use crate::widgets::marked::marked;
use crate::widgets::table::{heading, save_table, table};

/// Height of a table, as a share of the window.
const TABLE: f32 = 0.22;

/// Input for a candidate's description.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Key {
    search: usize,
    rows: usize,
    finalists: bool,
    row: usize,
    presets: usize,
    preset: usize,
}

/// A candidate's description.
pub(super) struct Described {
    key: Key,
    /// Its whole configuration, or why it is not known.
    stack: Result<Configuration, String>,
    rows: Vec<Differing>,
}

impl EvolutionPanel {
    pub(super) fn candidate(
        &mut self,
        ui: &mut Ui,
        search: &Search,
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        self.table(ui, search, commands);
        ui.separator();
        let columns = search.candidates(self.pool());
        let Some(row) = self.chosen.filter(|row| *row < columns.rows) else {
            ui.weak("Click a point, a line or a row to see its configuration.");
            return;
        };
        let described = self.describe(search, row, view);
        ui.horizontal_wrapped(|ui| {
            ui.strong(format!(
                "Candidate {}",
                columns.number("id").map_or(row as f64, |ids| ids[row])
            ));
            for name in search.objectives() {
                if let Some(values) = columns.number(name) {
                    ui.label(format!("{name} {}", self.values.text(columns, name, values[row])))
                        .on_hover_text(help(columns, name));
                }
            }
            let run = Command::RunCandidate { pool: self.pool(), row };
            actions(ui, &described.stack, run, commands);
        });
        if let Some(changes) = columns.text("text") {
            ui.label(&changes[row]);
        }
        if !described.rows.is_empty() {
            self.differences(ui, &described.rows, view, commands);
        }
        self.described = Some(described);
        if !(self.finalists && search.front.rows > 0) {
            genealogy(ui, search, row, &mut self.chosen);
        }
    }

    /// The candidates within all brushes, one a row. A click on a heading sorts them.
    fn table(&mut self, ui: &mut Ui, search: &Search, commands: &mut Vec<Command>) {
        let columns = search.candidates(self.pool());
        let Some((key, rows)) = &self.brushed else { return };
        let order = self.sorted.order.clone();
        let rows = self.sorted.rows(columns, key, rows);
        let made = if columns.text("operator").is_some() { "operator" } else { "chosen" };
        let mut names: Vec<&str> = ["id", "generation"]
            .into_iter()
            .filter(|name| columns.number(name).is_some())
            .collect();
        names.extend(search.objectives());
        names.extend(
            self.parameters
                .iter()
                .flatten()
                .map(String::as_str)
                .filter(|name| columns.number(name).is_some()),
        );
        ui.horizontal_wrapped(|ui| {
            ui.strong(format!("{} of {} candidates lie in the brushes", rows.len(), columns.rows));
            save_table(ui, "Save candidates", commands, || {
                sheet(columns, rows.iter().map(|row| *row as usize))
            });
        });
        let mut chosen = self.chosen;
        let mut clicked = None;
        let values = &self.values;
        let height = height(ui, TABLE);
        egui::ScrollArea::horizontal().id_salt("candidates across").show(ui, |ui| {
            table(ui, "candidates")
                .max_scroll_height(height)
                .columns(Column::initial(116.0).clip(true).resizable(true), names.len() + 1)
                .header(20.0, |mut header| {
                    for name in std::iter::once(made).chain(names.iter().copied()) {
                        header.col(|ui| {
                            let sorted = order.column.as_deref() == Some(name);
                            let direction = if !sorted {
                                ""
                            } else if order.falling {
                                " (down)"
                            } else {
                                " (up)"
                            };
                            let text =
                                egui::RichText::new(format!("{}{direction}", title(columns, name)))
                                    .strong();
                            let help = format!(
                                "{}. Click to sort.",
                                help(columns, name).trim_end_matches('.')
                            );
                            if ui.selectable_label(sorted, text).on_hover_text(help).clicked() {
                                clicked = Some(name);
                            }
                        });
                    }
                })
                .body(|body| {
                    body.rows(18.0, rows.len(), |mut line| {
                        let row = rows[line.index()] as usize;
                        line.set_selected(chosen == Some(row));
                        line.col(|ui| {
                            let made = columns.text(made).map_or("", |texts| texts[row].as_str());
                            let made = if made.is_empty() { NOTHING } else { made };
                            if ui.selectable_label(chosen == Some(row), made).clicked() {
                                chosen = Some(row);
                            }
                        });
                        for name in &names {
                            line.col(|ui| {
                                ui.label(columns.number(name).map_or_else(String::new, |found| {
                                    values.text(columns, name, found[row])
                                }));
                            });
                        }
                    });
                });
        });
        self.chosen = chosen;
        if let Some(name) = clicked {
            self.sorted.order.clicked(name);
        }
    }

    /// Returns the candidate's description, which is built only once.
    fn describe(&mut self, search: &Search, row: usize, view: &View) -> Described {
        self.preset = self.preset.clamp(1, view.presets.len().max(2) - 1);
        let key = Key {
            search: std::ptr::from_ref(search) as usize,
            rows: search.history.rows,
            finalists: self.finalists,
            row,
            presets: view.presets.as_ptr() as usize,
            preset: self.preset,
        };
        if let Some(known) = self.described.take().filter(|known| known.key == key) {
            return known;
        }
        let parameters = search.parameters(self.pool(), row);
        let rows = view.presets.first().map_or_else(Vec::new, |default| {
            let other = view.presets.get(self.preset).unwrap_or(default);
            differences(&parameters, &[&default.stack, &other.stack])
        });
        Described { key, stack: search.stack(self.pool(), row), rows }
    }

    fn differences(
        &mut self,
        ui: &mut Ui,
        rows: &[Differing],
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        let Some(default) = view.presets.first() else { return };
        let other = view.presets.get(self.preset).unwrap_or(default);
        ui.horizontal_wrapped(|ui| {
            let differing = rows.iter().filter(|row| row.differs[0]).count();
            ui.label(format!(
                "{differing} of its {} genes differ from the default. Compare with the preset",
                rows.len()
            ));
            let combo = ComboBox::new("candidate preset", "")
                .width(150.0)
                .selected_text(&other.name)
                .show_ui(ui, |ui| {
                    for (place, preset) in view.presets.iter().enumerate().skip(1) {
                        ui.selectable_value(&mut self.preset, place, &preset.name);
                    }
                });
            combo.response.widget_info(|| {
                egui::WidgetInfo::labeled(
                    egui::accesskit::Role::ComboBox,
                    true,
                    "Preset to compare with",
                )
            });
            save_table(ui, "Save differences", commands, || difference_sheet(rows, &other.name));
        });
        let height = height(ui, TABLE);
        table(ui, "differences")
            .max_scroll_height(height)
            .column(Column::initial(240.0).clip(true).resizable(true))
            .columns(Column::initial(130.0).clip(true), 3)
            .header(20.0, |mut header| {
                let preset = format!("Its value in the preset {}.", other.name);
                let headings = [
                    ("parameter", "A gene of the search."),
                    ("candidate", "Its value in the candidate that is chosen."),
                    ("default", "Its default value."),
                    (other.name.as_str(), preset.as_str()),
                ];
                for (title, help) in headings {
                    header.col(|ui| heading(ui, title, help));
                }
            })
            .body(|body| {
                body.rows(18.0, rows.len(), |mut line| {
                    let row = &rows[line.index()];
                    line.col(|ui| {
                        ui.label(&row.name).on_hover_text(format!("{}\n{}", row.name, row.help));
                    });
                    line.col(|ui| {
                        ui.strong(&row.candidate);
                    });
                    for (value, differs) in row.others.iter().zip(&row.differs) {
                        line.col(|ui| {
                            if *differs {
                                marked(ui, theme::BELIEF, value)
                            } else {
                                ui.weak(format!("{value} (the same)"))
                            };
                        });
                    }
                });
            });
    }
}

/// What can be done with a candidate.
fn actions(
    ui: &mut Ui,
    stack: &Result<Configuration, String>,
    run: Command,
    commands: &mut Vec<Command>,
) {
    match stack {
        Ok(stack) => {
            let help = "Makes it the drafted stack, as a whole: run, change or save it there.";
            if ui.button("Use in the model").on_hover_text(help).clicked() {
                commands.push(Command::Adopt(Box::new(stack.clone())));
            }
            if ui.button("Run it").on_hover_text("Shows it beside the baseline.").clicked() {
                commands.push(run);
            }
        }
        Err(reason) => {
            ui.weak(reason);
        }
    }
}

fn difference_sheet(rows: &[Differing], preset: &str) -> Sheet {
    let other = |place: usize| rows.iter().map(move |row| row.others.get(place).cloned());
    Sheet::new("candidate differences")
        .texts("parameter", rows.iter().map(|row| Some(row.name.clone())))
        .texts("candidate", rows.iter().map(|row| Some(row.candidate.clone())))
        .texts("default", other(0))
        .texts(format!("preset {preset}"), other(1))
}

fn genealogy(ui: &mut Ui, search: &Search, row: usize, chosen: &mut Option<usize>) {
    let history: &Columns = &search.history;
    let Some(ids) = history.number("id") else { return };
    let Some(operators) = history.text("operator") else { return };
    let Some(generations) = history.number("generation") else { return };
    ui.horizontal_wrapped(|ui| {
        ui.weak("Descent:");
        for ancestor in search.ancestors(row, 24) {
            let text = format!(
                "{} ({}, generation {})",
                ids[ancestor], operators[ancestor], generations[ancestor]
            );
            if ui.selectable_label(*chosen == Some(ancestor), text).clicked() {
                *chosen = Some(ancestor);
            }
        }
    });
}
