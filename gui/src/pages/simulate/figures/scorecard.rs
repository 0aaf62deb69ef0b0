//! The scorecard: targets, measured values, and whether the targets are reached.

use egui::{Color32, DragValue, Ui};
use egui_extras::Column;
use hms_machine::format::three_digits_or_exponent;
use hms_results::export::Sheet;
use hms_study::scorecard::{LeftOut, Row};
use hms_study::verdict::TargetStatus;

use crate::command::Command;
use crate::figures::NOTHING;
use crate::theme;
use crate::view::{Scorecard, View};
use crate::widgets::card::absence;
use crate::widgets::table::{heading, save_table, table};

/// State of the view.
pub(super) struct ScorecardView {
    seeds: u64,
}

impl Default for ScorecardView {
    fn default() -> Self {
        ScorecardView { seeds: 5 }
    }
}

impl ScorecardView {
    pub(super) fn ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        let measuring = view.jobs.iter().find(|(_, name)| name.starts_with("scorecard"));
        ui.horizontal(|ui| {
            let label = ui.label("Seeds");
            ui.add(DragValue::new(&mut self.seeds).range(1..=1_000)).labelled_by(label.id);
            let button = egui::Button::new("Measure the model");
            if ui.add_enabled(measuring.is_none() && view.drafts.is_ready(), button).clicked() {
                commands.push(Command::Measure(self.seeds));
            }
            if let Some((_, name)) = measuring {
                ui.spinner();
                ui.label(name);
            }
        });
        let Some(card) = &view.scorecard else {
            return absence(
                ui,
                "Runs the model over some seeds and compares the results \
                 with their targets, with confidence intervals.",
            );
        };
        ui.horizontal_wrapped(|ui| {
            ui.weak(format!(
                "{}, {} seeds; intervals of 95 %, from resampled runs",
                card.scenario, card.seeds
            ));
            save_table(ui, "Save scorecard", commands, || sheet(card));
            if let Some(line) = &card.command_line
                && ui.button("Copy the command").on_hover_text(line).clicked()
            {
                commands.push(Command::Copy(line.clone()));
            }
        });
        table(ui, "scorecard")
            .column(Column::remainder().clip(true))
            .columns(Column::auto().at_least(80.0), 2)
            .column(Column::auto().at_least(150.0))
            .column(Column::auto().at_least(70.0))
            .header(20.0, |mut header| {
                let headings = [
                    ("what is measured", "The figure, over all runs together."),
                    ("target", "The limit that the figure must meet."),
                    ("value", "Estimate over the seeds that were run."),
                    ("interval", "95 % interval of the estimate, from resampled runs."),
                    (
                        "verdict",
                        "Met or missed if the whole interval is on one side of the \
                        target; inconclusive if more seeds are needed.",
                    ),
                ];
                for (title, help) in headings {
                    header.col(|ui| heading(ui, title, help));
                }
            })
            .body(|body| {
                body.rows(20.0, card.rows.len(), |mut row| {
                    let measured = &card.rows[row.index()];
                    let unit = unit(measured);
                    let interval = match (measured.low, measured.high) {
                        (Some(low), Some(high)) => {
                            format!(
                                "{} to {}{unit}",
                                three_digits_or_exponent(low),
                                three_digits_or_exponent(high)
                            )
                        }
                        _ => NOTHING.to_owned(),
                    };
                    let color = match measured.verdict {
                        Some(TargetStatus::Met) => theme::GOOD,
                        Some(TargetStatus::Missed) => theme::BAD,
                        Some(TargetStatus::Inconclusive) | None => Color32::GRAY,
                    };
                    let value = measured.value.map_or_else(
                        || NOTHING.to_owned(),
                        |value| three_digits_or_exponent(value) + unit,
                    );
                    let label = match measured.left_out.filter(|left_out| left_out.cases > 0) {
                        Some(LeftOut { cases, of, because }) => {
                            format!("{} (without {cases} of {of}: {because})", measured.label)
                        }
                        None => measured.label.to_string(),
                    };
                    for text in [label, measured.target.clone(), value, interval] {
                        row.col(|ui| {
                            ui.label(&text).on_hover_text(&text);
                        });
                    }
                    row.col(|ui| {
                        let label = ui.colored_label(
                            theme::text(ui.visuals(), color),
                            measured.verdict.map_or(NOT_MEASURED, TargetStatus::label),
                        );
                        if let Some(seeds) = measured.seeds_needed {
                            label.on_hover_text(format!(
                                "{seeds} seeds would decide it, if the value stays the same"
                            ));
                        }
                    });
                });
            });
    }
}

fn sheet(card: &Scorecard) -> Sheet {
    let all = || card.rows.iter();
    Sheet::new(format!("scorecard {}", card.scenario))
        .texts("id", all().map(|row| Some(row.id)))
        .texts("what is measured", all().map(|row| Some(row.criterion.clone())))
        .texts("target", all().map(|row| Some(row.target.clone())))
        .numbers("value", all().map(|row| row.value))
        .numbers("low", all().map(|row| row.low))
        .numbers("high", all().map(|row| row.high))
        .texts(
            "verdict",
            all().map(|row| Some(row.verdict.map_or(NOT_MEASURED, TargetStatus::name))),
        )
}

/// Stands for the verdict on a figure that no run could measure.
const NOT_MEASURED: &str = "not measured";

/// The unit of a figure, which is that of its target: seconds, or none.
fn unit(row: &Row) -> &'static str {
    if row.target.ends_with(" s") { " s" } else { "" }
}
