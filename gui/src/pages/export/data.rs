//! The charts that the pages show, and the tables of the command behind them.

use std::path::Path;

use egui::{Align, Label, Layout, RichText, Ui};
use hms_results::Table;
use hms_results::export::{Format, Sheet};
use hms_results::plots::{self, Chart};
use hms_search::folder::StoredChange;
use hms_search::{CURVES, FAULTS, FRONT, GENERATIONS, HISTORY, TRIALS, VERDICT};
use hms_study::campaign::{CONFIGURATIONS, EFFECTS, INCIDENTS, RUNS};

use crate::command::Command;
use crate::theme::GAP;
use crate::view::View;
use crate::view::optimization::{Family, Optimization};
use crate::widgets::card::{small, title};

const PICTURES: [(&str, plots::Format); 2] =
    [("PNG", plots::Format::Png), ("SVG", plots::Format::Svg)];
const TABLES: [(&str, Format); 2] = [("CSV", Format::Csv), ("Parquet", Format::Parquet)];

/// The tables that the folder of a search or an experiment can have, with their names.
const FILES: [(&str, &str); 12] = [
    ("Verdict", VERDICT),
    ("Generations", GENERATIONS),
    ("Curves", CURVES),
    ("Faults", FAULTS),
    ("Finalists", FRONT),
    ("Candidates", HISTORY),
    ("Trials", TRIALS),
    ("Configurations", CONFIGURATIONS),
    ("Effects", EFFECTS),
    ("Runs", RUNS),
    ("Incidents of all runs", INCIDENTS),
    ("Leaders", hms_search::compare::variants::LEADERS),
];

pub(super) fn ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    ui.spacing_mut().item_spacing.y = 4.0;
    if let Some(shown) = &view.experiments.shown {
        title(ui, "The experiment", "");
        for plotted in &view.experiments.charts {
            chart_ui(ui, &plotted.chart.title, commands, || plotted.chart.clone());
        }
        files_ui(ui, &shown.folder, commands);
    }
    if let Some(search) = &view.optimization {
        title(ui, "The search", "");
        search_ui(ui, search, commands);
        files_ui(ui, &search.search.folder, commands);
    }
    if let Some(run) = view.run() {
        title(ui, "The run", "");
        for (name, chart) in crate::widgets::time_charts::for_saving(run, view) {
            chart_ui(ui, name, commands, chart);
        }
        commands.extend(
            formats_ui(ui, "Timeline", PICTURES)
                .map(|format| Command::ExportPicture(plots::Kind::Timeline, format)),
        );
        for (name, table) in
            [("Series of the run", Table::Series), ("Incidents of the run", Table::Incidents)]
        {
            commands.extend(
                formats_ui(ui, name, TABLES).map(|format| Command::ExportTable(table, format)),
            );
        }
    }
    ui.label(small("A right click on a chart also saves it, or its points."));
}

fn search_ui(ui: &mut Ui, search: &Optimization, commands: &mut Vec<Command>) {
    if let Some(charts) = search.objectives.first() {
        chart_ui(ui, "Convergence", commands, || charts.convergence.clone());
        if let Some(Family { evolution, objectives, .. }) = &search.family {
            let chart = || evolution.chart(&objectives[0], 0, evolution.leader);
            chart_ui(ui, "Evolution", commands, chart);
        }
        for (number, curve) in (1..).zip(&charts.curves) {
            chart_ui(ui, &format!("Curve of change {number}"), commands, || curve.clone());
        }
    }
    if let Some(plane) = search.planes.first() {
        chart_ui(ui, "Pareto front", commands, || search.front_chart(plane));
    }
    if let Some(recovery) = search.recovery() {
        for chart in search.distributions.iter().flatten() {
            chart_ui(ui, &chart.title, commands, || chart.clone());
        }
        if let Some(bars) = hms_search::charts::phases(recovery) {
            commands.extend(
                formats_ui(ui, &bars.title, PICTURES)
                    .map(|format| Command::ExportBars(Box::new(bars), format)),
            );
        }
    }
    if let Some(result) = &search.result
        && let Some(format) = formats_ui(ui, "Changes", TABLES)
    {
        commands
            .push(Command::ExportSheet(Box::new(changes_sheet(&result.findings.changes)), format));
    }
}

fn chart_ui(ui: &mut Ui, name: &str, commands: &mut Vec<Command>, chart: impl FnOnce() -> Chart) {
    commands.extend(
        formats_ui(ui, name, PICTURES)
            .map(|format| Command::ExportChart(Box::new(chart()), format, None)),
    );
}

fn files_ui(ui: &mut Ui, folder: &Path, commands: &mut Vec<Command>) {
    for (name, file) in FILES {
        let file = folder.join(file);
        if file.is_file() {
            commands.extend(
                formats_ui(ui, name, TABLES).map(|format| Command::ExportFile(name, file, format)),
            );
        }
    }
    if ui
        .link(small("Copy the path of its folder"))
        .on_hover_text(folder.display().to_string())
        .clicked()
    {
        commands.push(Command::Copy(
            std::path::absolute(folder).unwrap_or_default().display().to_string(),
        ));
    }
    ui.add_space(GAP);
}

fn changes_sheet(changes: &[StoredChange]) -> Sheet {
    let all = || changes.iter();
    Sheet::new("changes")
        .texts("place", all().map(|change| Some(change.place.clone())))
        .texts("setting", all().map(|change| Some(change.label.clone())))
        .texts("before", all().map(|change| Some(change.before.clone())))
        .texts("after", all().map(|change| Some(change.after.clone())))
        .numbers("share", all().map(|change| Some(change.share)))
        .texts("native", all().map(|change| change.native.clone()))
}

/// A row with a button for each format; returns the one that was clicked.
fn formats_ui<F: Copy>(ui: &mut Ui, name: &str, formats: [(&str, F); 2]) -> Option<F> {
    let mut clicked = None;
    ui.horizontal(|ui| {
        ui.with_layout(Layout::right_to_left(Align::Center), |ui| {
            for (title, format) in formats.into_iter().rev() {
                let button = ui.add_sized([68.0, 20.0], egui::Button::new(title));
                let label = format!("Save {} as {title}", name.to_lowercase());
                button.widget_info(|| {
                    egui::WidgetInfo::labeled(egui::accesskit::Role::Button, true, &label)
                });
                if button.clicked() {
                    clicked = Some(format);
                }
            }
            ui.with_layout(Layout::left_to_right(Align::Center), |ui| {
                ui.add(Label::new(RichText::new(name).weak()).truncate())
            });
        });
    });
    clicked
}
