//! The expert views of a search: its candidates on any axes, their lineage, and its operators. The
//! Optimize page runs it and has its result.

mod brushes;
mod candidate;
mod front;
mod sorted;
mod values;
mod working;

use std::path::{Path, PathBuf};

use egui::{CollapsingHeader, ScrollArea, Ui};
use hms_machine::format::counted;

use super::absence;
use crate::command::{Command, Kind};
use crate::view::View;
use crate::view::page::Page;
use crate::view::search::{Brush, Pool, Search};
use crate::widgets::choose::choose_ui;

/// State of the panel.
#[derive(Default)]
pub(super) struct EvolutionPanel {
    /// Which measure of the population is drawn, by position.
    measure: usize,
    /// Whether operators are shown by the share of their candidates that was kept, instead of by
    /// their number.
    kept: bool,
    /// Which objectives are across and up.
    axes: front::Axes,
    /// Which objective is in depth; none: the front is drawn in two dimensions.
    depth: Option<usize>,
    /// The viewpoint for three objectives.
    eye: front::Eye,
    /// The rows on the front in the present plane.
    line: Option<(front::Key, Vec<usize>)>,
    /// Show only the finalists, measured on seeds that the search did not see.
    finalists: bool,
    /// Which parameters have an axis beside the objectives.
    parameters: Option<Vec<String>>,
    brushes: Vec<Brush>,
    /// The rows within all brushes.
    brushed: Option<(Key, Vec<u32>)>,
    /// By which column the table is sorted, and its rows in that order.
    sorted: sorted::Sorted,
    /// The row of the selected candidate.
    chosen: Option<usize>,
    /// The preset that it is compared with, in addition to our default.
    preset: usize,
    /// Description of the selected candidate.
    described: Option<candidate::Described>,
    /// Writes values with their units.
    values: values::Values,
    /// The search that this state belongs to: its folder, and its number of candidates.
    about: Option<(PathBuf, usize)>,
}

/// The input from which the brushed rows were found.
#[derive(Clone, Debug, PartialEq)]
struct Key {
    search: usize,
    rows: usize,
    finalists: bool,
    brushes: Vec<Brush>,
}

/// Height of a chart or table that takes a share of the window, points.
fn height(ui: &Ui, share: f32) -> f32 {
    const LEAST: f32 = 150.0;
    (share * ui.ctx().content_rect().height()).max(LEAST)
}

impl EvolutionPanel {
    pub(super) fn ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        open_ui(ui, view, commands);
        ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
            let Some(search) = &view.search else {
                return absence(
                    ui,
                    "No search is open. Start one in Optimize, or open its folder.",
                );
            };
            ui.horizontal_wrapped(|ui| {
                ui.strong(search.folder.display().to_string());
                ui.label(format!(
                    "{}, {}, {}",
                    counted(search.generations.rows, "generation"),
                    counted(search.history.rows, "candidate"),
                    counted(search.front.rows, "finalist")
                ));
                if ui
                    .button("Read again")
                    .on_hover_text(
                        "A search that runs elsewhere writes its tables after each generation.",
                    )
                    .clicked()
                {
                    commands.push(Command::Open(search.folder.clone()));
                }
            });
            self.turn_to(search);
            // Everything below is about the same candidates, so they are chosen before anything is
            // drawn.
            let finalists =
                egui::Checkbox::new(&mut self.finalists, "Finalists on validation seeds");
            ui.add_enabled(search.is_finished(), finalists).on_hover_text(
                "Only the finalists, measured on the validation seeds, which the \
                    search did not use.",
            );
            self.brush(search);
            self.parallel(ui, search, commands);
            self.front_controls(ui, search);
            self.front(ui, search, commands);
            ui.separator();
            self.candidate(ui, search, view, commands);
            CollapsingHeader::new("How the search worked").id_salt("working").show(ui, |ui| {
                self.measures(ui, search, commands);
                self.operators(ui, search, commands);
            });
        });
    }

    fn pool(&self) -> Pool {
        if self.finalists { Pool::Finalists } else { Pool::All }
    }

    /// Rows, axes and brushes belong to one search, and another search starts without them. A
    /// search that continues keeps them; one that was started again keeps its axes and brushes.
    fn turn_to(&mut self, search: &Search) {
        let (known, before) = match &self.about {
            Some((folder, rows)) => (*folder == search.folder, *rows),
            None => (false, 0),
        };
        if !known {
            *self = EvolutionPanel {
                measure: self.measure,
                kept: self.kept,
                values: std::mem::take(&mut self.values),
                eye: self.eye,
                preset: self.preset,
                ..Default::default()
            };
        } else if search.history.rows < before {
            self.chosen = None;
        }
        if !known || search.history.rows != before {
            self.about = Some((search.folder.clone(), search.history.rows));
        }
    }

    /// Finds the rows within all brushes, if brushes or candidates have changed.
    fn brush(&mut self, search: &std::sync::Arc<Search>) {
        let key = Key {
            search: std::sync::Arc::as_ptr(search) as usize,
            rows: search.history.rows,
            finalists: self.finalists && search.front.rows > 0,
            brushes: self.brushes.clone(),
        };
        if self.brushed.as_ref().is_none_or(|(known, _)| *known != key) {
            let rows = crate::view::search::brushed(search.candidates(self.pool()), &self.brushes);
            if self.brushed.as_ref().is_some_and(|(known, _)| known.finalists != key.finalists) {
                self.chosen = None;
            }
            self.brushed = Some((key, rows));
        }
    }

    /// The rows within all brushes.
    fn rows(&self) -> &[u32] {
        self.brushed.as_ref().map_or(&[], |(_, rows)| rows)
    }
}

fn open_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    ui.horizontal_wrapped(|ui| {
        let entries = [
            ("Back to Optimize", Command::Go(Page::Optimize)),
            ("Open a search…", Command::Pick(Kind::Results)),
        ];
        for (name, command) in entries {
            if ui.button(name).clicked() {
                commands.push(command);
            }
        }
        // Campaigns of the repository, which can be opened without a dialog.
        let paths: Vec<&Path> = view.campaigns.iter().map(PathBuf::as_path).collect();
        choose_ui(ui, "Campaigns", "Choose a campaign", &paths, commands);
    });
}

#[cfg(test)]
mod tests {
    use hms_results::Columns;

    use super::*;

    fn search(folder: &str, rows: usize) -> Search {
        let history = Columns { rows, ..Columns::default() };
        Search::of(PathBuf::from(folder), Columns::default(), history, Columns::default())
    }

    #[test]
    fn another_search_has_nothing_chosen_and_one_that_goes_on_keeps_what_was() {
        let mut panel = EvolutionPanel::default();
        panel.turn_to(&search("one", 5));
        let brush = Brush { name: "health.heartbeat".to_owned(), low: 0.0, high: 1.0 };
        panel.chosen = Some(4);
        panel.brushes = vec![brush];
        panel.parameters = Some(vec!["health.heartbeat".to_owned()]);
        panel.turn_to(&search("one", 9));
        assert_eq!((panel.chosen, panel.brushes.len()), (Some(4), 1), "it goes on");
        panel.turn_to(&search("one", 3));
        assert_eq!((panel.chosen, panel.brushes.len()), (None, 1), "it was begun anew");
        panel.chosen = Some(1);
        panel.turn_to(&search("other", 3));
        assert_eq!(
            (panel.chosen, panel.brushes.len(), panel.parameters.is_none()),
            (None, 0, true),
            "another one"
        );
    }
}
