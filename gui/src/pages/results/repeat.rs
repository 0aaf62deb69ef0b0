//! The card below the list: it repeats a search with a change, starts a comparison, or stops either.

use egui::{DragValue, ScrollArea, TextEdit, Ui};
use hms_search::Variant;
use hms_search::listing::Listed;

use crate::command::{Command, ResultsAction as Action};
use crate::pages::{outline_ui, progress_bar};
use crate::theme::{Colors, GAP};
use crate::view::results::{Repeat, Results};
use crate::widgets::card::{BUTTON_HEIGHT, button, labeled, primary};
use crate::widgets::method::{self, FIELD_WIDTH, OPERATORS};

/// The form "Repeat with a change".
#[derive(Default)]
pub(super) struct Form {
    /// The key of the row from which it was filled.
    of: String,
    method: Variant,
    /// One size, or several with commas between them.
    populations: String,
    seeds: u64,
}

/// The last ticked search that can be repeated, with the key of its row.
fn repeated(results: &Results) -> Option<(&str, &Listed)> {
    let ticked = results.ticked_rows().map(|(row, _)| (row.key.as_str(), &row.searches[0]));
    ticked.filter(|(_, search)| search.problem.is_some()).last()
}

/// The height of the card; none if it has nothing to offer.
pub(super) fn height(results: &Results) -> f32 {
    if results.running.is_some() {
        76.0
    } else if results.campaign.is_some() || repeated(results).is_some() {
        250.0
    } else {
        0.0
    }
}

impl Form {
    pub(super) fn ui(&mut self, ui: &mut Ui, results: &Results, commands: &mut Vec<Command>) {
        ui.spacing_mut().item_spacing.y = 4.0;
        let (control, action) = if let Some(running) = &results.running {
            progress_bar(ui, running.progress[0] as f32 / running.progress[1].max(1) as f32);
            ui.add_space(4.0);
            (button("Stop"), Some(Action::Stop))
        } else if let Some((campaign, outline)) = &results.campaign {
            let lines = ScrollArea::vertical()
                .auto_shrink(false)
                .max_height(ui.available_height() - BUTTON_HEIGHT - GAP / 2.0);
            lines.show(ui, |ui| outline_ui(ui, outline));
            (primary("Start the comparison"), Some(Action::Compare(campaign.clone())))
        } else if let Some((key, search)) = repeated(results) {
            self.fill(key, search);
            let repeat = self.fields_ui(ui, search);
            let title =
                match repeat.as_ref().map(|repeat| repeat.methods.len() as u64 * repeat.seeds) {
                    Some(1) | None => "Start the search".to_owned(),
                    Some(count) => format!("Start {count} searches"),
                };
            (button(&title), repeat.map(Action::Repeat))
        } else {
            return;
        };

        ui.vertical_centered_justified(|ui| {
            if ui.add_enabled(action.is_some(), control).clicked() {
                commands.extend(action.map(Command::Results));
            }
        });
    }

    fn fill(&mut self, key: &str, search: &Listed) {
        if self.of != key {
            let populations = search
                .method
                .population
                .map_or(hms_search::OFFSPRING, |size| size as usize)
                .to_string();
            *self =
                Form { of: key.to_owned(), method: search.method.clone(), populations, seeds: 5 };
        }
    }

    /// Returns what the fields ask for, unless one is wrong.
    fn fields_ui(&mut self, ui: &mut Ui, search: &Listed) -> Option<Repeat> {
        let sizes = self.populations.split([',', ' ']).filter(|size| !size.is_empty());
        let sizes: Option<Vec<u32>> = sizes
            .map(|size| size.parse().ok().filter(|size| (4..=10_000).contains(size)))
            .collect();
        let sizes = sizes.filter(|sizes| !sizes.is_empty());

        ui.heading("Repeat with a change");
        method::algorithm_ui(ui, &mut self.method, 1);
        let (name, color) = match sizes {
            Some(_) => ("Populations, such as 8, 32", None),
            None => ("Populations of 4 to 10000", Some(Colors::of(ui).bad)),
        };
        let field = TextEdit::singleline(&mut self.populations)
            .text_color_opt(color)
            .align(egui::Align2::CENTER_CENTER);
        labeled(ui, name, |ui| ui.add_sized([FIELD_WIDTH, 22.0], field.id_salt("populations")));
        for (key, name) in OPERATORS {
            let chosen = method::operator_text(&mut self.method, key);
            method::menu_ui(ui, name, &chosen, |ui| method::operator_ui(ui, &mut self.method, key));
        }
        // The field shows `1 to 5`, so it takes that form too.
        let last_number = |text: &str| text.split_whitespace().last()?.parse().ok();
        let seeds = DragValue::new(&mut self.seeds)
            .range(1..=100)
            .prefix("1 to ")
            .custom_parser(last_number);
        labeled(ui, "Search seeds", |ui| ui.add_sized([FIELD_WIDTH, 22.0], seeds));
        ui.add_space(2.0);

        let with_size = |size| {
            let mut method = self.method.clone();
            method.population = Some(size);
            method
        };
        Some(Repeat {
            folder: search.folder.clone(),
            methods: sizes?.into_iter().map(with_size).collect(),
            seeds: self.seeds,
        })
    }
}
