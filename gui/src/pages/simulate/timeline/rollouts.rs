//! The changes of configuration within a run, step by step.

use egui::Ui;
use egui_extras::Column;
use hms_machine::change::{ChangeId, ChangeRecord, ChangeStep, Objection};
use hms_machine::{Instant, Record};
use hms_trial::{TraceKind, TraceRow};

use crate::command::Command;
use crate::figures::clock;
use crate::view::RunId;
use crate::view::run::RunView;
use crate::widgets::card::absence;
use crate::widgets::table::{heading, table};

/// Titles and meanings of the columns.
const HEADINGS: [(&str, &str); 5] = [
    ("at", "Simulated time. A click goes to this instant."),
    ("change", "The push of the scenario, or a proposal of the stack's optimizer."),
    ("version", "The version of the configuration that the step concerns."),
    ("step", "What the leader did."),
    ("because", "The evidence against the change. `hms run` prints the figures."),
];

/// State of the table.
#[derive(Default)]
pub(super) struct RolloutsPart {
    /// The run that was shown last, and its steps.
    run: Option<RunId>,
    steps: Vec<(Instant, ChangeRecord)>,
}

impl RolloutsPart {
    pub(super) fn ui(&mut self, ui: &mut Ui, run: &RunView, commands: &mut Vec<Command>) {
        if self.run.replace(run.id) != Some(run.id) {
            self.steps = run.chronicle.trace.iter().filter_map(step).collect();
        }
        if self.steps.is_empty() {
            return absence(
                ui,
                "No configuration was rolled out. Run a scenario with faults of the kind `push`, \
                 such as bad-pushes.",
            );
        }

        table(ui, "rollouts")
            .auto_shrink(false)
            .column(Column::initial(80.0))
            .column(Column::initial(260.0).clip(true).resizable(true))
            .columns(Column::initial(100.0), 2)
            .column(Column::remainder().clip(true))
            .header(20.0, |mut header| {
                for (title, help) in HEADINGS {
                    header.col(|ui| heading(ui, title, help));
                }
            })
            .body(|body| {
                body.rows(18.0, self.steps.len(), |mut row| {
                    let (at, record) = self.steps[row.index()];
                    row.col(|ui| {
                        commands.extend(ui.link(clock(at)).clicked().then_some(Command::Seek(at)))
                    });
                    let because = record.objection.map_or("", Objection::name);
                    for text in [
                        name(run, record.change).as_str(),
                        &record.version.to_string(),
                        record.step.name(),
                        because,
                    ] {
                        row.col(|ui| _ = ui.label(text));
                    }
                });
            });
    }
}

/// A step of the leader; that each node takes a version is left out.
fn step(row: &TraceRow) -> Option<(Instant, ChangeRecord)> {
    let TraceKind::Stack { record: Record::Change(record), .. } = row.kind else { return None };
    (record.step != ChangeStep::Applied).then_some((row.at, record))
}

/// A push has the number of its fault.
fn name(run: &RunView, change: ChangeId) -> String {
    run.chronicle
        .schedule
        .faults
        .get(change.0 as usize)
        .map_or_else(|| "optimizer".to_owned(), |fault| fault.name.clone())
}
