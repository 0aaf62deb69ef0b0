//! Queries of what the nodes of a run have counted.

use egui::{Key, RichText, TextEdit, Ui};
use hms_inspect::metrics::sheet;
use hms_machine::Instant;
use hms_results::plots::{Chart, ChartCurve};

use crate::command::Command;
use crate::theme;
use crate::view::View;
use crate::view::metrics::QueryResult;
use crate::view::run::RunView;
use crate::widgets::card::absence;
use crate::widgets::chart::series_ui;
use crate::widgets::table::save_table;

/// Titles of common queries, and their texts.
const EXAMPLES: [(&str, &str); 5] = [
    ("Attempts by outcome (1/s)", "sum by (outcome) (rate(hms_attempts_total[5s]))"),
    (
        "Latency p99 (s)",
        "histogram_quantile(0.99, sum by (service) (rate(hms_attempt_seconds[5s])))",
    ),
    ("Protections (1/s)", "sum by (action) (rate(hms_protections_total[5s]))"),
    ("Replicas ready", "sum by (service) (hms_agents_ready)"),
    ("Requests waiting", "sum by (service) (hms_requests_waiting)"),
];

/// State of the view.
#[derive(Default)]
pub(super) struct MetricsView {
    query: String,
}

impl MetricsView {
    pub(super) fn ui(
        &mut self,
        ui: &mut Ui,
        run: &RunView,
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        let result = view.query_result.as_deref().filter(|result| result.run == run.id);
        if self.question(ui, result) {
            commands.push(Command::Query(self.query.clone()));
        }
        if view.moment.is_none() && view.instant >= run.snapshots_begin() {
            ui.horizontal(|ui| super::super::travel::restore_ui(ui, view, commands));
        }
        if view.querying.is_some() {
            ui.horizontal(|ui| {
                ui.spinner();
                ui.weak("Reading the nodes. The first query of a run takes as long as the run.");
                if ui.button("Stop reading").clicked() {
                    commands.push(Command::StopQuery);
                }
            });
        } else if let Some(result) = result {
            result_ui(ui, run, result, view.instant, commands);
        } else {
            absence(ui, "Choose an example, or type a query as for Prometheus.");
        }
    }

    /// Draws the query with the examples; returns whether it is to be run.
    fn question(&mut self, ui: &mut Ui, result: Option<&QueryResult>) -> bool {
        let mut asked = false;
        ui.horizontal_wrapped(|ui| {
            for (title, query) in EXAMPLES {
                if ui.selectable_label(self.query == query, title).on_hover_text(query).clicked() {
                    self.query = query.to_owned();
                    asked = true;
                }
            }
            let Some(result) = result else { return };
            ui.menu_button("All metrics", |ui| {
                for metric in &result.known {
                    if ui
                        .button(metric.name)
                        .on_hover_text(format!("{}: {}", metric.kind, metric.help))
                        .clicked()
                    {
                        self.query = metric.name.to_owned();
                        ui.close();
                    }
                }
            });
        });
        ui.horizontal(|ui| {
            let label = ui.label("Query").on_hover_text(
                "As in `hms metrics`. Series have the labels node, zone, role and service.",
            );
            let width = (ui.available_width() - 70.0).max(80.0);
            let edit = ui.add(
                TextEdit::singleline(&mut self.query)
                    .font(egui::TextStyle::Monospace)
                    .desired_width(width),
            );
            asked |= edit.labelled_by(label.id).lost_focus()
                && ui.input(|input| input.key_pressed(Key::Enter));
            asked |= ui.button("Draw").clicked();
        });
        asked
    }
}

fn result_ui(
    ui: &mut Ui,
    run: &RunView,
    result: &QueryResult,
    instant: Instant,
    commands: &mut Vec<Command>,
) {
    let series = match &result.series {
        Ok(series) if series.is_empty() => {
            return absence(
                ui,
                "No series matches: nothing of this name and these labels was counted.",
            );
        }
        Ok(series) => series,
        Err(problem) => {
            ui.label(
                RichText::new(problem).monospace().color(theme::text(ui.visuals(), theme::BAD)),
            );
            return;
        }
    };
    ui.horizontal_wrapped(|ui| {
        ui.strong(format!("{} series", series.len()));
        if series.len() > result.drawn.len() {
            ui.weak(format!(
                "The first {} are drawn: choose with `sum by` or `topk`.",
                result.drawn.len()
            ));
        }
        save_table(ui, "Save series", commands, || sheet(series));
    });
    let end = run.chronicle.end().as_secs_f64();
    let curves = |columns| {
        result.drawn.iter().map(move |(name, points)| ChartCurve {
            name: name.clone(),
            points: points.visible(0.0, end, columns),
            ..ChartCurve::default()
        })
    };
    let chart = |columns| Chart {
        title: result.query.clone(),
        subtitle: run.label.clone(),
        across: "simulated time (s)".to_owned(),
        up: EXAMPLES
            .iter()
            .find(|(_, query)| *query == result.query)
            .map_or("value", |(title, _)| title)
            .to_lowercase(),
        curves: curves(columns).collect(),
        ..Chart::default()
    };
    let height = (ui.available_height() - 20.0 * result.drawn.len().div_ceil(3) as f32).max(120.0);
    let shown = (height, Some(instant.as_secs_f64()));
    if let Some(at) = series_ui(ui, chart, shown, commands) {
        commands.push(Command::Seek(Instant::from_nanos((at.max(0.0) * 1e9) as u64)));
    }
}
