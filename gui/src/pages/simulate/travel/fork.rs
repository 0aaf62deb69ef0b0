//! The form of a fork: the run from the selected instant on, with other faults or settings.

use egui::{TextEdit, Ui};
use toml_edit::DocumentMut;

use crate::command::Command;
use crate::figures::clock;
use crate::view::run::RunView;
use crate::view::{RunId, View};
use crate::widgets::card::{button, small, tick};

/// State of the form.
#[derive(Default)]
pub(super) struct ForkForm {
    /// Names of the rules of a run's faults.
    rules: Option<(RunId, Vec<String>)>,
    /// Faults of the fork, as TOML.
    faults: String,
    /// Rules of the scenario that the fork leaves out, by position.
    without: Vec<usize>,
    /// Whether the fork uses the draft's stack.
    drafted_stack: bool,
}

/// The default text for faults of a fork.
const FAULT: &str =
    "[[fault]]\nkind = \"crash\"\nat = \"AT\"\nfor = \"10s\"\ntarget = { node = 0 }\n";

impl ForkForm {
    pub(super) fn ui(
        &mut self,
        ui: &mut Ui,
        run: &RunView,
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        ui.label(small(format!(
            "The run continues from {} with these faults. The model stays as it is.",
            clock(view.instant)
        )));
        self.faults_ui(ui, run, view);

        let help = "Every node takes the model's settings at this instant, as by a reload. What was \
            built from the old ones (swim, retry budget, concurrency, hedge, shedding, throttle, \
            outlier, checks) keeps them until its node boots again.";
        self.drafted_stack ^= tick(ui, self.drafted_stack, "With the settings of the model")
            .on_hover_text(help)
            .clicked();

        let has_other_faults = !self.faults.trim().is_empty() || !self.without.is_empty();
        let is_possible = (has_other_faults || self.drafted_stack) && view.live.is_none();
        if ui.add_enabled(is_possible, button("Fork here")).clicked() {
            let text = run.chronicle.inputs.scenario_text();
            let drafted = view.drafts.inputs.as_ref().filter(|_| self.drafted_stack);
            commands.push(match forked_scenario(text, &self.without, &self.faults) {
                Ok(text) => Command::Fork {
                    scenario: has_other_faults.then_some(text),
                    stack: drafted.map(|inputs| Box::new(inputs.stack().clone())),
                },
                Err(problem) => Command::ShowError(problem),
            });
        }
    }

    /// The rules of the run, which can be left out, and the faults to add.
    fn faults_ui(&mut self, ui: &mut Ui, run: &RunView, view: &View) {
        if self.rules.as_ref().is_none_or(|(id, _)| *id != run.id) {
            self.rules = Some((run.id, rules(run.chronicle.inputs.scenario_text())));
            self.without.clear();
        }

        for (place, name) in self.rules.iter().flat_map(|(_, names)| names).enumerate() {
            let is_kept = !self.without.contains(&place);
            let help = "Unticked: what this rule would do from here on is left out.";
            if tick(ui, is_kept, name).on_hover_text(help).clicked() {
                self.without.retain(|known| *known != place);
                self.without.extend(is_kept.then_some(place));
            }
        }

        if !self.faults.is_empty() {
            let label = ui.label("Faults to add, as in a scenario");
            let editor = TextEdit::multiline(&mut self.faults).code_editor().lock_focus(false);
            ui.add(editor.desired_width(f32::INFINITY).desired_rows(5)).labelled_by(label.id);
        } else if ui.link("Add a fault").clicked() {
            let later = view.instant.as_secs_f64() + 1.0;
            self.faults = FAULT.replace("AT", &format!("{later:.3}s"));
        }
    }
}

/// The name of each rule of faults, in the order of the text.
fn rules(text: &str) -> Vec<String> {
    let Ok(document) = text.parse::<DocumentMut>() else { return Vec::new() };
    let tables = document.get("fault").and_then(|faults| faults.as_array_of_tables());
    let name = |table: &toml_edit::Table, key: &str| {
        table.get(key).and_then(|value| value.as_str()).map(str::to_owned)
    };
    tables
        .into_iter()
        .flatten()
        .map(|table| {
            name(table, "name")
                .or_else(|| name(table, "kind"))
                .unwrap_or_else(|| "a rule of faults".to_owned())
        })
        .collect()
}

/// A scenario without some of its rules of faults, and with additional ones.
fn forked_scenario(text: &str, without: &[usize], faults: &str) -> Result<String, String> {
    let mut document: DocumentMut = text.parse().map_err(|error| format!("{error}"))?;
    if let Some(tables) =
        document.get_mut("fault").and_then(|faults| faults.as_array_of_tables_mut())
    {
        let mut without = without.to_vec();
        without.sort_unstable();
        without
            .iter()
            .rev()
            .filter(|place| **place < tables.len())
            .copied()
            .collect::<Vec<_>>()
            .into_iter()
            .for_each(|place| {
                tables.remove(place);
            });
    }
    faults
        .parse::<DocumentMut>()
        .map_err(|error| format!("the faults to add are not valid TOML: {error}"))?;
    Ok(format!("{document}\n{faults}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str =
        "# kept\nversion = 1\n[[fault]]\nname = \"one\"\n[[fault]]\nkind = \"pause\"\n";

    #[test]
    fn rules_are_named_by_name_or_kind() {
        assert_eq!(rules(TEXT), ["one", "pause"]);
        assert_eq!(rules("[[fault"), Vec::<String>::new());
    }

    #[test]
    fn a_forked_scenario_lacks_what_was_left_out_and_has_what_was_added() {
        let text = forked_scenario(TEXT, &[0, 9], "[[fault]]\nkind = \"crash\"\n").unwrap();
        assert_eq!(rules(&text), ["pause", "crash"]);
        assert!(text.starts_with("# kept"));
        assert!(forked_scenario(TEXT, &[], "[[fault").unwrap_err().contains("not valid TOML"));
    }
}
