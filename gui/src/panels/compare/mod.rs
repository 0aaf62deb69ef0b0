//! Comparison of runs: where they part, the series that differ most, and every objective with its
//! difference.

mod curves;
mod objectives;

use egui::{Checkbox, CollapsingHeader, ComboBox, ScrollArea, Ui};
use hms_lab::comparison::{Difference, LEVEL};
use hms_results::export::Sheet;

use super::absence;

use super::words::describe;
use crate::command::Command;
use crate::figures::clock;
use crate::theme;
use crate::view::compare::{Answer, MORE_SEEDS, Question, partner};
use crate::view::draft::quoted;
use crate::view::form::with_measure;
use crate::view::run::RunView;
use crate::view::{RunId, View};
use crate::widgets::marked::marked;
use crate::widgets::table::save_table;

/// State of the panel.
#[derive(Default)]
pub(super) struct ComparePanel {
    /// The run for which the other one was chosen, and that one.
    pair: Option<(RunId, Option<RunId>)>,
    /// Which column of the series is drawn; none: those that differ most.
    column: Option<&'static str>,
    /// Whether every objective is compared, instead of the few by which stacks are judged.
    every: bool,

    /// The last request: each one is sent once.
    asked: Option<Question>,
}

impl ComparePanel {
    pub(super) fn ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        let Some(shown) = view.run() else {
            return absence(
                ui,
                "No run to compare. Run a scenario twice, with other stacks or seeds, or fork one \
                 in Time travel.",
            );
        };
        let mut other = self.other(view, shown);
        ui.horizontal_wrapped(|ui| {
            let label = ui.label(format!("{}. {} against", shown.id.0, shown.label));
            let title = |run: &RunView| format!("{}. {}", run.id.0, run.label);
            let chosen = other.and_then(|id| view.runs.iter().find(|run| run.id == id));
            let combo = ComboBox::new("other run", "")
                .width(320.0)
                .selected_text(chosen.map_or_else(|| "none".to_owned(), |run| title(run)))
                .show_ui(ui, |ui| {
                    for run in view.runs.iter().filter(|run| run.id != shown.id) {
                        ui.selectable_value(&mut other, Some(run.id), title(run));
                    }
                });
            combo.response.labelled_by(label.id);
        });
        self.pair = Some((shown.id, other));
        let Some(other) = other.and_then(|id| view.runs.iter().find(|run| run.id == id)) else {
            return absence(ui, "There is only this run. Run another one to compare it with.");
        };
        let question =
            Question { shown: shown.id, other: other.id, runs: view.runs.len(), every: self.every };
        if self.asked != Some(question) {
            self.asked = Some(question);
            commands.push(Command::Compare(question));
        }
        // Until the answer arrives, the answer to the same question with another set of objectives
        // stays.
        let pair = |answer: &&Answer| {
            (answer.question.shown, answer.question.other) == (shown.id, other.id)
        };
        let answer = view.comparison.as_deref().filter(pair);
        ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
            if let Some(answer) = answer {
                parted(ui, shown, other, answer.parted, commands);
                paired_runs(ui, answer, view, commands);
            }
            self.curves(
                ui,
                [shown, other],
                answer.map(|answer| answer.series.as_slice()),
                view,
                commands,
            );
            ui.horizontal_wrapped(|ui| {
                ui.add(Checkbox::new(&mut self.every, "Every objective")).on_hover_text(
                    "Shows all objectives instead of the main ones; the correction for multiple \
                     comparisons is then stricter.",
                );
                if let Some(answer) = answer {
                    save_table(ui, "Save comparison", commands, || {
                        objectives::sheet(shown, other, &answer.rows)
                    });
                }
                if let Some(line) = command_line(shown, other, answer, self.every)
                    && ui.button("Copy command").on_hover_text(&line).clicked()
                {
                    commands.push(Command::Copy(line));
                }
            });
            match answer {
                Some(answer) => results(ui, answer, commands),
                None => {
                    ui.horizontal(|ui| {
                        ui.spinner();
                        ui.label("The two are being compared.");
                    });
                }
            }
        });
    }

    /// The other run: the one that was chosen for this run, else its partner.
    fn other(&self, view: &View, shown: &RunView) -> Option<RunId> {
        let known = |id: &RunId| *id != shown.id && view.runs.iter().any(|run| run.id == *id);
        let chosen = self.pair.filter(|(run, _)| *run == shown.id).and_then(|(_, other)| other);
        chosen.filter(known).or_else(|| partner(&view.runs, shown))
    }
}

/// The first difference between two runs: the first row of the trace that is not the same.
fn parted(
    ui: &mut Ui,
    shown: &RunView,
    other: &RunView,
    row: Option<usize>,
    commands: &mut Vec<Command>,
) {
    let Some(row) = row else {
        ui.label("Their traces are the same, row by row.");
        return;
    };
    let at = [shown, other]
        .iter()
        .filter_map(|run| run.chronicle.trace.get(row))
        .map(|row| row.at)
        .min()
        .unwrap_or_default();
    ui.horizontal_wrapped(|ui| {
        if ui
            .button(format!("They diverge at {}", clock(at)))
            .on_hover_text("Look at this instant")
            .clicked()
        {
            commands.push(Command::Seek(at));
        }
        for (place, run) in [shown, other].into_iter().enumerate() {
            let text = describe(run, row);
            let text = if text.is_empty() { "nothing more".to_owned() } else { text };
            marked(ui, theme::curve(place), format!("{}: {text}", run.id.0));
        }
    });
}

/// The number of paired runs in the comparison, and how to get more.
fn paired_runs(ui: &mut Ui, answer: &Answer, view: &View, commands: &mut Vec<Command>) {
    let (only_this, only_other) = answer.left_out;
    let mut text = match answer.paired_runs {
        0 => format!(
            "No scenario and seed in common ({only_this} and {only_other}): runs are paired by the name of \
             their scenario and their seed. Run both with the same seeds to compare them."
        ),
        1 => "One seed is not enough to generalize: the differences hold for this run only. Run \
            more seeds."
            .to_owned(),
        paired_runs => format!("{paired_runs} paired runs"),
    };
    if answer.paired_runs > 0 && only_this + only_other > 0 {
        text += &format!(
            " Left out: {only_this} that only this side has, {only_other} that only the other has."
        );
    }
    ui.horizontal_wrapped(|ui| {
        ui.label(text);
        if answer.differences.is_empty() && answer.scenarios.is_empty() {
            // Both sides would be the same run with every further seed.
            return;
        }
        let help =
            "Runs scenario and stack of both sides from the beginning, with the same new seeds.";
        let button = egui::Button::new(format!("Run {MORE_SEEDS} more seeds"));
        if ui.add_enabled(view.live.is_none(), button).on_hover_text(help).clicked() {
            commands.push(Command::MoreSeeds(answer.question.shown, answer.question.other));
        }
    });
    for name in &answer.scenarios {
        marked(ui, theme::BAD, format!("Warning: the scenarios called {name} differ."));
    }
}

/// The command line for the same comparison, if each side is in a folder.
fn command_line(
    shown: &RunView,
    other: &RunView,
    answer: Option<&Answer>,
    every: bool,
) -> Option<String> {
    let left = shown.folder.as_deref()?;
    let right = other.folder.as_deref()?;
    let single = answer.is_some_and(|answer| {
        answer.paired_runs <= 1 && answer.left_out.0 <= 1 && answer.left_out.1 <= 1
    });
    single.then(|| {
        format!(
            "hms compare {} {}{}",
            quoted(left),
            quoted(right),
            if every { " --all" } else { "" }
        )
    })
}

/// The result of a comparison: objectives, and differences of the stacks.
fn results(ui: &mut Ui, answer: &Answer, commands: &mut Vec<Command>) {
    objectives::objectives(ui, &answer.rows, answer.paired_runs);
    if answer.paired_runs > 1 {
        ui.weak(format!(
            "Difference: other minus this, with the 95 % interval of its test. p: sign-flip \
             test, corrected over {} objectives (Holm); significant up to {LEVEL}.",
            answer.rows.len()
        ));
    }
    if answer.differences.is_empty() {
        ui.weak("Their stacks are the same.");
        return;
    }
    CollapsingHeader::new(format!("Their stacks differ in {}", answer.differences.len()))
        .id_salt("differing")
        .show(ui, |ui| {
            save_table(ui, "Save differing parameters", commands, || {
                let column = |of: fn(&Difference) -> &String| {
                    answer.differences.iter().map(move |difference| Some(of(difference).clone()))
                };
                Sheet::new("differing parameters")
                    .texts("parameter", column(|difference| &difference.name))
                    .texts("this", column(|difference| &difference.first))
                    .texts("other", column(|difference| &difference.second))
            });
            for difference in &answer.differences {
                let of = |text: &str| with_measure(&difference.name, text);
                ui.label(format!(
                    "{}: {}, other {}",
                    difference.name,
                    of(&difference.first),
                    of(&difference.second)
                ));
            }
        });
}
