//! Any instant of a run: what was true, what a node believed, which event came next; and forks from
//! there.

mod beliefs;
mod readings;

use egui::{Checkbox, DragValue, ProgressBar, RichText, ScrollArea, TextEdit, Ui, vec2};
use hms_machine::Instant;
use toml_edit::DocumentMut;

use super::state::StateCache;
use super::{absence, words::describe};
use crate::command::Command;
use crate::figures::{clock, seconds};
use crate::view::run::{Led, RunView};
use crate::view::{RunId, View};
use crate::widgets::topology::{Picture, topology_ui};

/// State of the panel.
#[derive(Default)]
pub(super) struct TravelPanel {
    /// The state at the instant that was shown last.
    state: StateCache,
    readings: readings::ReadingsPart,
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

impl TravelPanel {
    pub(super) fn ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        let Some(run) = view.run() else {
            return absence(
                ui,
                "No run to show. Run a scenario, or open a results folder (Ctrl+O).",
            );
        };
        scrubber(ui, run, view, commands);
        let state = self.state.at(run, view);
        let truth = &state.truth;
        ui.columns(3, |columns| {
            let height = columns[0].available_height().max(100.0);
            let width = columns[0].available_width();
            let picture = Picture::of_run(run, view, truth, &state.affected);
            if let Some(node) = topology_ui(&mut columns[0], vec2(width, height), &picture) {
                commands.push(Command::SelectNode(if view.node == Some(node) {
                    None
                } else {
                    Some(node)
                }));
            }
            beliefs::node_ui(&mut columns[1], run, view, &state, &mut self.readings, commands);
            ScrollArea::vertical().id_salt("future").auto_shrink(false).show(
                &mut columns[2],
                |ui| {
                    self.fork(ui, run, view, commands);
                    ui.separator();
                    rows(ui, run, truth.rows);
                },
            );
        });
    }

    fn fork(&mut self, ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
        ui.strong(format!("Fork the run at {}", clock(view.instant)));
        let changed =
            !self.faults.trim().is_empty() || !self.without.is_empty() || self.drafted_stack;
        if ui.add_enabled(changed && view.live.is_none(), egui::Button::new("Fork here")).clicked()
        {
            match forked_scenario(run.chronicle.inputs.scenario_text(), &self.without, &self.faults)
            {
                Ok(text) => {
                    let scenario = (!self.faults.trim().is_empty() || !self.without.is_empty())
                        .then_some(text);
                    let stack = view
                        .drafts
                        .inputs
                        .as_ref()
                        .filter(|_| self.drafted_stack)
                        .map(|inputs| Box::new(inputs.stack().clone()));
                    commands.push(Command::Fork { scenario, stack });
                }
                Err(problem) => commands.push(Command::ShowError(problem)),
            }
        }
        if self.faults.is_empty() && ui.button("Add a fault").clicked() {
            let later = view.instant.as_secs_f64() + 1.0;
            self.faults = FAULT.replace("AT", &format!("{later:.3}s"));
        }
        if !self.faults.is_empty() {
            let label = ui.label("Faults to add, as in a scenario");
            ui.add(
                TextEdit::multiline(&mut self.faults)
                    .code_editor()
                    .desired_width(f32::INFINITY)
                    .desired_rows(5),
            )
            .labelled_by(label.id);
        }
        if self.rules.as_ref().is_none_or(|(id, _)| *id != run.id) {
            self.rules = Some((run.id, rules(run.chronicle.inputs.scenario_text())));
            self.without.clear();
        }
        for (place, name) in self.rules.iter().flat_map(|(_, names)| names).enumerate() {
            let mut kept = !self.without.contains(&place);
            if ui
                .add(Checkbox::new(&mut kept, name))
                .on_hover_text("Unticked: what this rule would do from here on is left out.")
                .changed()
            {
                self.without.retain(|known| *known != place);
                if !kept {
                    self.without.push(place);
                }
            }
        }
        ui.checkbox(&mut self.drafted_stack, "With the stack of the model").on_hover_text(
            "Every node takes the drafted configuration at this instant, as by a reload. What was \
             built from the old one (swim, retry budget, concurrency, hedge, shedding, throttle, \
             outlier, checks) keeps it until its node boots again.",
        );
    }
}

fn scrubber(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    ui.horizontal_wrapped(|ui| {
        let label = ui.label("Instant");
        let mut at = view.instant.as_secs_f64();
        let field = DragValue::new(&mut at).range(0.0..=run.length()).speed(0.01);
        // The field rounds the value that it shows; this change is not a command of the user.
        let moved = ui.add(field.suffix(" s").fixed_decimals(3)).labelled_by(label.id).changed()
            && (at - view.instant.as_secs_f64()).abs() >= 0.000_5;
        if moved {
            commands.push(Command::Seek(Instant::from_nanos((at.max(0.0) * 1e9) as u64)));
        }
        let ready = view.moment.as_ref().is_some_and(|moment| moment.run == run.id);
        if let Some(share) = view.restoring {
            ui.add(ProgressBar::new(share).desired_width(120.0).text("restoring"));
        } else if view.instant < run.snapshots_begin() {
            ui.weak("before the fork");
        } else if !ready {
            let button = ui.button("Restore").on_hover_text(
                "Runs the run again with snapshots, \
                so that you can go to any instant, step and fork. The trace hash must be the \
                same.",
            );
            if button.clicked() {
                commands.push(Command::Restore);
            }
        } else {
            for (name, by) in
                [("100 back", -100), ("Previous event", -1), ("Next event", 1), ("100 on", 100)]
            {
                if ui.button(name).clicked() {
                    commands.push(Command::Step(by));
                }
            }
        }
    });
    if let Some(moment) = view.moment.as_ref().filter(|moment| moment.run == run.id) {
        let event = match &moment.led {
            Led::Stepped(Some(event)) => format!(": {event}"),
            Led::Stepped(None) | Led::Asked => String::new(),
        };
        ui.weak(format!(
            "event {} of {}{event}; restored in {}",
            moment.events,
            run.chronicle.events,
            seconds(moment.took.as_secs_f64())
        ));
    } else if view.instant < run.snapshots_begin() {
        let begin = run.snapshots_begin();
        ui.weak(format!(
            "The fork has snapshots from {} on. Earlier ground truth is read from the \
            trace; its original has beliefs and events as well.",
            clock(begin)
        ));
    } else {
        ui.weak(
            "Ground truth is read from the trace. Restore the run to see beliefs, step \
            through events and fork.",
        );
    }
}

/// The last rows of the trace before the instant, newest first.
fn rows(ui: &mut Ui, run: &RunView, count: usize) {
    ui.strong("Before this instant");
    for row in (count.saturating_sub(8)..count).rev() {
        let at = run.chronicle.trace[row].at.as_secs_f64();
        ui.label(RichText::new(format!("{at:.6} s  {}", describe(run, row))).small());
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
