//! The times of a run's faults: the charts of a search's result, and their figures by fault.

use egui::{Ui, vec2};
use egui_extras::Column;
use hms_machine::format::compact;
use hms_search::charts::Time;

use crate::command::Command;
use crate::figures::NOTHING;
use crate::view::run::{RunRecovery, TIMES};
use crate::widgets::card::{absence, columns, region, title};
use crate::widgets::chart::{Frame, Shown, chart_ui};
use crate::widgets::table::{heading, table};

/// Draws both charts side by side at some `height`, and the table below them.
pub(super) fn ui(ui: &mut Ui, height: f32, recovery: &RunRecovery, commands: &mut Vec<Command>) {
    if recovery.rows.is_empty() {
        return absence(ui, "This run has no fault whose times count.");
    }

    let (_, area) = ui.allocate_space(vec2(ui.available_width(), height));
    for ((time, chart), place) in TIMES.iter().zip(&recovery.charts).zip(columns::<2>(area)) {
        let ui = &mut region(ui, place, time.title());
        title(ui, time.title(), chart.as_ref().map_or("", |chart| &chart.up));
        let Some(chart) = chart else {
            absence(
                ui,
                match time {
                    Time::Restore => "Users noticed no fault.",
                    Time::Detect => "There was nothing to detect.",
                },
            );
            continue;
        };
        let name = format!("{} chart", time.title());
        chart_ui(
            ui,
            chart,
            Shown { frame: Frame::Legend, ..Shown::new(&name, &compact) },
            commands,
        );
    }
    table_ui(ui, recovery);
}

fn table_ui(ui: &mut Ui, recovery: &RunRecovery) {
    const MEAN: &str = "With ≥, some had not ended when the run did, and count until then.";
    let headings = [
        ("fault", "Its name in the scenario, or else its kind."),
        ("restored", "Faults after which service was restored within the run."),
        ("mean time to restore service", MEAN),
        ("detected", "Faults that were detected, of those that had to be."),
        ("mean time to detect", MEAN),
    ];
    let table = table(ui, "faults").vscroll(false).columns(Column::auto().at_least(200.0), 5);
    let table = table.header(20.0, |mut row| {
        for (title, help) in headings {
            row.col(|ui| heading(ui, title, help));
        }
    });

    table.body(|body| {
        body.rows(18.0, recovery.rows.len(), |mut row| {
            let faults = &recovery.rows[row.index()];
            row.col(|ui| _ = ui.label(&faults.name));
            for figures in &faults.times {
                let texts = figures.as_ref().map(|texts| texts.each_ref().map(String::as_str));
                for text in texts.unwrap_or([NOTHING; 2]) {
                    row.col(|ui| _ = ui.label(text));
                }
            }
        });
    });
}
