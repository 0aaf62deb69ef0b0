//! The menu that saves the charts of what is shown, and the tables behind them.

use std::path::Path;

use egui::{Popup, Ui};
use hms_results::Table;
use hms_results::export::{Format, Sheet};
use hms_results::plots::Chart;
use hms_search::folder::StoredChange;
use hms_search::{CURVES, FAULTS, FRONT, GENERATIONS, HISTORY, TRIALS, VERDICT};
use hms_study::campaign::{CONFIGURATIONS, EFFECTS, INCIDENTS, RUNS};

use crate::command::Command;
use crate::view::View;
use crate::view::optimization::{Family, Optimization};
use crate::view::page::Page;
use crate::widgets::card::{button, small};
use crate::widgets::time_charts;

const FORMATS: [(&str, Format); 2] = [("CSV", Format::Csv), ("Parquet", Format::Parquet)];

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

/// A button with the menu. Export offers the search, the experiment and the run, and any other page
/// only its own.
pub(in crate::pages) fn menu_ui(ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
    let offers = |page: Page| view.page == page || view.page == Page::Export;
    let search = view.optimization.as_deref().filter(|_| offers(Page::Search));
    let sweep = view.experiments.shown.as_ref().filter(|_| offers(Page::Experiments));
    let run = view.run().filter(|_| offers(Page::Simulate));
    let folders = [
        ("search", search.map(|search| &search.search.folder)),
        ("experiment", sweep.map(|sweep| &sweep.folder)),
    ];
    let folders = folders.into_iter().filter_map(|(name, folder)| Some((name, folder?)));

    let has_any = search.is_some() || sweep.is_some() || run.is_some();
    Popup::menu(&ui.add_enabled(has_any, button("Save charts and tables"))).show(|ui| {
        ui.menu_button("Charts", |ui| {
            search.into_iter().for_each(|search| search_charts_ui(ui, search, commands));
            for plotted in view.experiments.charts.iter().filter(|_| sweep.is_some()) {
                chart_ui(ui, &plotted.chart.title, commands, || plotted.chart.clone());
            }
            for (name, chart) in run.into_iter().flat_map(|run| time_charts::for_saving(run, view))
            {
                chart_ui(ui, &format!("{name} of the run"), commands, chart);
            }
        });

        for (format_name, format) in FORMATS {
            ui.menu_button(format!("Tables as {format_name}"), |ui| {
                if let Some(result) = search.and_then(|search| search.result.as_ref())
                    && ui.button("Changes").clicked()
                {
                    let sheet = changes_sheet(&result.findings.changes);
                    commands.push(Command::ExportSheet(Box::new(sheet), format));
                }
                folders.clone().for_each(|(_, folder)| files_ui(ui, folder, format, commands));
                let of_run = [
                    ("Series of the run", Table::Series),
                    ("Incidents of the run", Table::Incidents),
                ];
                for (name, table) in of_run.into_iter().filter(|_| run.is_some()) {
                    if ui.button(name).clicked() {
                        commands.push(Command::ExportTable(table, format));
                    }
                }
            });
        }

        for (name, folder) in folders.clone() {
            if ui.button(format!("Copy the path of the {name}")).clicked() {
                let path = std::path::absolute(folder).unwrap_or_default();
                commands.push(Command::Copy(path.display().to_string()));
            }
        }
        ui.label(small("A right click on a chart also saves it, or its data."));
    });
}

fn search_charts_ui(ui: &mut Ui, search: &Optimization, commands: &mut Vec<Command>) {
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
    let of_all_faults = search.faults.iter().filter_map(|faults| faults.first());
    for fault in of_all_faults.filter(|_| search.recovery().is_some()) {
        chart_ui(ui, &fault.chart.title, commands, || fault.chart.clone());
    }
}

/// An entry that opens the larger view, where size and format are chosen.
fn chart_ui(ui: &mut Ui, name: &str, commands: &mut Vec<Command>, chart: impl FnOnce() -> Chart) {
    if ui.button(format!("{name}…")).clicked() {
        commands.push(Command::Enlarge(Some(Box::new(chart()))));
    }
}

fn files_ui(ui: &mut Ui, folder: &Path, format: Format, commands: &mut Vec<Command>) {
    for (name, file) in FILES {
        let file = folder.join(file);
        if file.is_file() && ui.button(name).clicked() {
            commands.push(Command::ExportFile(name, file, format));
        }
    }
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
