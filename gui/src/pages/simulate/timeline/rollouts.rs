//! The changes of configuration within a run, step by step, and the actions of a controller.

use egui::Ui;
use egui_extras::Column;
use hms_machine::change::{ChangeId, ChangeRecord, ChangeStep, Objection};
use hms_machine::{Duration, Instant, Record};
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
    ("change", "The push of the scenario, a proposal of the optimizer, or a controller's action."),
    ("version", "The version of the configuration that the step concerns."),
    ("step", "What the leader did."),
    ("because", "The evidence against the change. `hms run` prints the figures."),
];

/// State of the table.
#[derive(Default)]
pub(super) struct RolloutsPart {
    /// The run that was shown last, and its steps.
    run: Option<RunId>,
    steps: Vec<(Instant, [String; 4])>,
}

impl RolloutsPart {
    pub(super) fn ui(&mut self, ui: &mut Ui, run: &RunView, commands: &mut Vec<Command>) {
        if self.run.replace(run.id) != Some(run.id) {
            let steps = run.chronicle.trace.iter().filter_map(step);
            let steps = steps.map(|(at, record)| (at, texts(run, record)));
            let actions = run.chronicle.picture.actions.iter().map(|action| {
                let texts = [action.reason.as_str(), "", "set by the controller", ""];
                (Instant::ZERO + Duration::from_secs_f64(action.at), texts.map(str::to_owned))
            });
            self.steps = steps.chain(actions).collect();
            self.steps.sort_by_key(|(at, _)| *at);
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
            .columns(Column::initial(140.0), 2)
            .column(Column::remainder().clip(true))
            .header(20.0, |mut header| {
                for (title, help) in HEADINGS {
                    header.col(|ui| heading(ui, title, help));
                }
            })
            .body(|body| {
                body.rows(18.0, self.steps.len(), |mut row| {
                    let (at, texts) = &self.steps[row.index()];
                    let at = *at;
                    row.col(|ui| {
                        commands.extend(ui.link(clock(at)).clicked().then_some(Command::Seek(at)))
                    });
                    for text in texts {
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

/// The columns after the time.
fn texts(run: &RunView, record: ChangeRecord) -> [String; 4] {
    [
        name(run, record.change),
        record.version.to_string(),
        record.step.name().to_owned(),
        record.objection.map_or("", Objection::name).to_owned(),
    ]
}

/// A push has the number of its fault.
fn name(run: &RunView, change: ChangeId) -> String {
    run.chronicle
        .schedule
        .faults
        .get(change.0 as usize)
        .map_or_else(|| "optimizer".to_owned(), |fault| fault.name.clone())
}
