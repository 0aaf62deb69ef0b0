//! Every objective of a run, with its definition.

use egui::Ui;
use egui_extras::Column;
use hms_lab::campaign_charts::titles;
use hms_results::export::Sheet;

use crate::figures::figure;
use crate::view::run::RunView;
use crate::widgets::table::{heading, table};

/// The table.
pub(super) fn objectives(ui: &mut Ui, run: &RunView) {
    let objectives = &run.chronicle.objectives;
    table(ui, "objectives")
        .vscroll(false)
        .columns(Column::auto().at_least(170.0), 2)
        .column(Column::auto().at_least(100.0))
        .column(Column::remainder().clip(true))
        .header(20.0, |mut header| {
            let headings = [
                ("figure", "Its name on all pages."),
                ("key", "Its name in tables, in campaigns and in what commands print."),
                ("value", "Over the run without its warm-up."),
                ("meaning", "What exactly is measured."),
            ];
            for (title, help) in headings {
                header.col(|ui| heading(ui, title, help));
            }
        })
        .body(|body| {
            body.rows(18.0, objectives.len(), |mut row| {
                let objective = &objectives[row.index()];
                row.col(|ui| {
                    ui.label(title(objective));
                });
                row.col(|ui| {
                    ui.monospace(objective.definition.name);
                });
                row.col(|ui| {
                    ui.strong(figure(objective.value, objective.definition.unit));
                });
                row.col(|ui| {
                    ui.weak(objective.definition.help).on_hover_text(objective.definition.help);
                });
            });
        });
}

/// The name that the other pages have for an objective.
fn title(objective: &hms_trial::Objective) -> String {
    titles::of_objective(&hms_trial::Figure::from(objective.definition.kind).into())
}

/// The table for saving.
pub(super) fn objectives_sheet(run: &RunView) -> Sheet {
    let all = || run.chronicle.objectives.iter();
    Sheet::new(format!("objectives {}", run.label))
        .texts("objective", all().map(|objective| Some(objective.definition.name)))
        .numbers("value", all().map(|objective| objective.value))
        .texts("unit", all().map(|objective| Some(objective.definition.unit.symbol())))
        .texts("meaning", all().map(|objective| Some(objective.definition.help)))
}
