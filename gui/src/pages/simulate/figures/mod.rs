//! The tab Figures: a run's SLOs, the times of its faults, failed requests, overhead and every
//! objective. The scorecard and the queries of metrics are its other views.

mod losses;
mod metrics;
mod objectives;
mod recovery;
mod scorecard;

use egui::{Sense, Ui, vec2};
use hms_results::Table;
use hms_results::export;
use hms_results::plots::{Chart, ChartCurve, Format, Kind};

use self::losses::losses;
use self::objectives::{objectives, objectives_sheet};
use crate::command::Command;
use crate::view::View;
use crate::view::page::Tab;
use crate::view::run::RunView;
use crate::widgets::card::{TILE_HEIGHT, tile};
use crate::widgets::chart::series_ui;
use crate::widgets::table::save_table;

/// State of the view.
#[derive(Default)]
pub(super) struct FiguresView {
    everything: bool,
    /// Height of the view, points.
    room: f32,
    scorecard: scorecard::ScorecardView,
    metrics: metrics::MetricsView,
}

/// The width of the tile of an SLO.
const TILE_WIDTH: f32 = 220.0;

impl FiguresView {
    pub(super) fn ui(&mut self, ui: &mut Ui, view: &View, commands: &mut Vec<Command>) {
        ui.horizontal(|ui| super::tabs_ui(ui, view, commands));
        ui.horizontal(|ui| {
            let others = Tab::WITHIN_FIGURES.map(|tab| (tab, tab.title()));
            for (tab, title) in [(Tab::Figures, "This run")].into_iter().chain(others) {
                if ui.selectable_label(view.tab == tab, title).clicked() {
                    commands.push(Command::ShowTab(tab));
                }
            }
        });
        ui.separator();

        match (view.tab, view.run()) {
            (Tab::Metrics, Some(run)) => self.metrics.ui(ui, run, view, commands),
            (Tab::Figures, Some(run)) => self.run_ui(ui, run, view, commands),
            _ => self.scorecard.ui(ui, view, commands),
        }
    }

    fn run_ui(&mut self, ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
        // Charts grow with the view.
        self.room = ui.available_height();
        egui::ScrollArea::vertical().auto_shrink(false).show(ui, |ui| {
            ui.horizontal_wrapped(|ui| {
                for slo in &run.slos {
                    let (place, _) =
                        ui.allocate_exact_size(vec2(TILE_WIDTH, TILE_HEIGHT), Sense::hover());
                    tile(ui, place, slo);
                }
            });
            exports(ui, run, view, commands);
            ui.separator();
            recovery::ui(ui, (self.room * 0.45).max(310.0), &run.recovery, commands);
            ui.separator();
            losses(ui, run, commands);
            let shown = (170.0, Some(view.instant.as_secs_f64()));
            series_ui(ui, |columns| super::hosts::requests_of(run, columns), shown, commands);
            ui.separator();
            overhead(ui, (self.room * 0.25).max(170.0), run, view, commands);
            ui.separator();
            ui.horizontal(|ui| {
                ui.checkbox(&mut self.everything, "Every objective, with its definition");
                save_table(ui, "Save objectives", commands, || objectives_sheet(run));
            });
            if self.everything {
                objectives(ui, run);
            }
        });
    }
}

/// CPU time of the stack by component, over time.
fn overhead(ui: &mut Ui, height: f32, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    const COMPONENTS: [&str; 4] = ["health", "supervisor", "breaker", "overload"];
    let curve = |component: &str, columns| {
        let pyramid = run.column(&format!("stack_cpu_{component}_s"))?;
        let points = pyramid.visible(0.0, run.length(), columns);
        Some(ChartCurve {
            name: component.to_owned(),
            points,
            dots: false,
            ..ChartCurve::default()
        })
    };
    let chart = |columns| Chart {
        title: "CPU time of the stack by component".to_owned(),
        subtitle: run.label.clone(),
        across: "simulated time (s)".to_owned(),
        up: "CPU seconds per interval, all hosts".to_owned(),
        curves: COMPONENTS.iter().filter_map(|component| curve(component, columns)).collect(),
        ..Chart::default()
    };
    let shown = (height, Some(view.instant.as_secs_f64()));
    if let Some(at) = series_ui(ui, chart, shown, commands) {
        commands.push(Command::Seek(hms_machine::Instant::from_nanos((at.max(0.0) * 1e9) as u64)));
    }
}

fn exports(ui: &mut Ui, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    ui.horizontal_wrapped(|ui| {
        ui.menu_button("Save picture", |ui| {
            for kind in Kind::ALL {
                for format in Format::ALL {
                    if ui
                        .button(format!("{} as {}…", kind.name(), format.name().to_uppercase()))
                        .clicked()
                    {
                        commands.push(Command::ExportPicture(kind, format));
                        ui.close();
                    }
                }
            }
        });
        if run.folder.is_some() {
            ui.menu_button("Save table", |ui| {
                for table in Table::ALL {
                    for format in [export::Format::Csv, export::Format::Parquet] {
                        if ui.button(format!("{} as {}…", table.name(), format.name())).clicked()
                        {
                            commands.push(Command::ExportTable(table, format));
                            ui.close();
                        }
                    }
                }
            });
        } else if ui
            .button("Keep as a results folder")
            .on_hover_text(
                "Writes the Parquet tables that `hms run` writes; tables can be \
                    saved one by one afterwards.",
            )
            .clicked()
        {
            commands.push(Command::Keep);
        }
        super::copy_command_ui(ui, run, view, commands);
        ui.weak(format!("trace hash {}, {} events", run.chronicle.hash, run.chronicle.events));
    });
}
