//! The tab Figures: a run's SLOs, times by kind of fault, failed requests, overhead and every
//! objective. The scorecard and the queries of metrics are its other views.

mod losses;
mod metrics;
mod objectives;
mod scorecard;

use egui::{ComboBox, Sense, Ui, vec2};
use egui_extras::Column;
use hms_machine::listed;
use hms_results::Table;
use hms_results::export::{self, Sheet};
use hms_results::plots::{Chart, ChartCurve, Format, Kind};
use hms_study::scorecard::{Promised, promised};
use hms_trial::ObjectiveKind;

use self::losses::losses;
use self::objectives::{objectives, objectives_sheet};
use crate::command::Command;
use crate::figures::{NOTHING, meaning, meaning_of_time, seconds};
use crate::view::View;
use crate::view::distribution::Distribution;
use crate::view::page::Tab;
use crate::view::run::{KindTimes, RunView};
use crate::widgets::card::{TILE_HEIGHT, absence, tile};
use crate::widgets::chart::{columns_of, series_ui};
use crate::widgets::table::{heading, save_table, table};

listed! {
    /// Which times are shown.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    enum Times {
        #[default]
        Restore = "time to restore service: fault to normal service",
        Outage = "client outage: fault to normal success rate",
        Notice = "time to detect: first effect to detection",
        Recovery = "time to recover: recovery possible to complete",
        Service = "time to mitigate: detection to normal success rate",
    }
}

impl Times {
    /// The objective with a target for these times.
    fn promised(self) -> Option<Promised> {
        match self {
            Times::Outage => promised(ObjectiveKind::ClientOutageP95),
            Times::Notice => promised(ObjectiveKind::DetectionP99),
            Times::Restore | Times::Recovery => None,
            Times::Service => promised(ObjectiveKind::ServiceRecoveryP95),
        }
    }

    fn of(self, kind: &KindTimes) -> &Distribution {
        match self {
            Times::Restore => &kind.restore,
            Times::Outage => &kind.outage,
            Times::Notice => &kind.notice,
            Times::Recovery => &kind.recovery,
            Times::Service => &kind.service,
        }
    }
}

/// State of the view.
#[derive(Default)]
pub(super) struct FiguresView {
    /// The times that were chosen; until then the first of which the run has some.
    chosen: Option<Times>,
    histogram: bool,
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
            self.distributions(ui, run, commands);
            ui.separator();
            save_table(ui, "Save times by kind", commands, || kinds_sheet(run));
            by_kind(ui, run);
            ui.separator();
            losses(ui, run, commands);
            let shown = (170.0, Some(view.instant.as_secs_f64()));
            series_ui(ui, &super::hosts::requests_of(ui, run), shown, commands);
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

    fn distributions(&mut self, ui: &mut Ui, run: &RunView, commands: &mut Vec<Command>) {
        let given = |times: &Times| run.kinds.iter().any(|kind| !times.of(kind).is_empty());
        let mut times =
            self.chosen.or_else(|| Times::ALL.into_iter().find(given)).unwrap_or_default();
        let before = times;
        ui.horizontal_wrapped(|ui| {
            let label = ui.label("Time from");
            ComboBox::new("times", "")
                .selected_text(times.name())
                .width(230.0)
                .show_ui(ui, |ui| {
                    for other in Times::ALL {
                        ui.selectable_value(&mut times, other, other.name());
                    }
                })
                .response
                .labelled_by(label.id);
            ui.checkbox(&mut self.histogram, "Histogram");
        });
        if times != before {
            self.chosen = Some(times);
        }
        let with_values: Vec<&KindTimes> =
            run.kinds.iter().filter(|kind| !times.of(kind).is_empty()).collect();
        if with_values.is_empty() {
            return absence(ui, "No incident of this run has such a time.");
        }
        let chart = if self.histogram {
            histogram(times, &with_values, run)
        } else {
            cumulative(times, &with_values, run)
        };
        series_ui(ui, &chart, ((self.room * 0.4).max(260.0), None), commands);
        if !self.histogram
            && let Some(band) = run.kinds.first().and_then(|all| times.of(all).band())
        {
            ui.weak(format!(
                "The curve of all kinds lies within ± {:.0} % of the true one, everywhere, with a \
                 confidence of 95 %.",
                band * 100.0
            ));
        }
    }
}

/// A band of confidence is drawn if it reaches no farther than this to each side.
const BAND_MAX: f64 = 0.4;

fn cumulative(times: Times, kinds: &[&KindTimes], run: &RunView) -> Chart {
    let curve = |kind: &&KindTimes| ChartCurve {
        name: format!("{} ({})", kind.kind, times.of(kind).len()),
        points: times.of(kind).steps().to_vec(),
        dots: false,
        ..ChartCurve::default()
    };
    let mut curves: Vec<ChartCurve> = kinds.iter().map(curve).collect();
    // Around a few incidents, a band reaches from the bottom to the top and only hides the
    // curves.
    if let Some(all) = kinds.first()
        && let Some(band) = times.of(all).band().filter(|band| *band < BAND_MAX)
        && all.kind == "all"
    {
        for (name, sign) in [("95 % band, low", -1.0), ("95 % band, high", 1.0)] {
            let points = times
                .of(all)
                .steps()
                .iter()
                .map(|[x, y]| [*x, (y + sign * band).clamp(0.0, 1.0)])
                .collect();
            curves.push(ChartCurve {
                name: name.to_owned(),
                points,
                dots: false,
                ..ChartCurve::default()
            });
        }
    }
    if let Some(promised) = times.promised() {
        let name = format!("target {}", promised.text());
        let limit = promised.limit();
        curves.push(ChartCurve {
            name,
            points: vec![[limit, 0.0], [limit, 1.0]],
            dots: false,
            ..ChartCurve::default()
        });
    }
    Chart {
        title: format!("Cumulative distribution: {}", times.name()),
        subtitle: run.label.clone(),
        across: "seconds".to_owned(),
        up: "share of incidents".to_owned(),
        curves,
        ..Chart::default()
    }
}

fn histogram(times: Times, kinds: &[&KindTimes], run: &RunView) -> Chart {
    let outline = |kind: &&KindTimes| {
        let corners = times.of(kind).histogram().iter().flat_map(|bin| {
            let count = bin.count as f64;
            [[bin.low, 0.0], [bin.low, count], [bin.high, count], [bin.high, 0.0]]
        });
        ChartCurve {
            name: kind.kind.clone(),
            points: corners.collect(),
            dots: false,
            ..ChartCurve::default()
        }
    };
    let mut curves: Vec<ChartCurve> = kinds.iter().map(outline).collect();
    if let Some(all) = kinds.first().filter(|kind| kind.kind == "all").map(|kind| times.of(kind)) {
        for (name, end) in [("95 % interval, low", 0), ("95 % interval, high", 1)] {
            let steps = all.histogram().iter().flat_map(|bin| {
                let ends = bin.interval(all.len());
                let count = [ends.0, ends.1][end];
                [[bin.low, count], [bin.high, count]]
            });
            curves.push(ChartCurve {
                name: name.to_owned(),
                points: steps.collect(),
                dots: false,
                ..ChartCurve::default()
            });
        }
    }
    Chart {
        title: format!("Histogram: {}", times.name()),
        subtitle: run.label.clone(),
        across: "seconds".to_owned(),
        up: "incidents".to_owned(),
        curves,
        ..Chart::default()
    }
}

fn by_kind(ui: &mut Ui, run: &RunView) {
    let quantile_text = |distribution: &Distribution, share| {
        distribution.quantile(share).map_or_else(|| NOTHING.to_owned(), seconds)
    };
    table(ui, "kinds")
        .vscroll(false)
        .column(Column::auto().at_least(120.0))
        .columns(Column::auto().at_least(76.0), 8)
        .header(20.0, |mut header| {
            let headings = [
                ("kind of fault", "kind"),
                ("incidents", ""),
                ("restore p95", "restore_s"),
                ("outage p95", "client_outage_s"),
                ("detect p50", "detection_s"),
                ("detect p99", "detection_s"),
                ("mitigate p50", "service_recovery_s"),
                ("mitigate p95", "service_recovery_s"),
                ("recover p95", "recovery_s"),
            ];
            for (title, column) in headings {
                let help = match column {
                    "" => "Faults of this kind that began in the run.".to_owned(),
                    "kind" => meaning(column).to_owned(),
                    column => meaning_of_time(column),
                };
                header.col(|ui| heading(ui, title, &help));
            }
        })
        .body(|body| {
            body.rows(18.0, run.kinds.len(), |mut row| {
                let kind = &run.kinds[row.index()];
                let texts = [
                    kind.kind.clone(),
                    kind.incidents.to_string(),
                    quantile_text(&kind.restore, 0.95),
                    quantile_text(&kind.outage, 0.95),
                    quantile_text(&kind.notice, 0.5),
                    quantile_text(&kind.notice, 0.99),
                    quantile_text(&kind.service, 0.5),
                    quantile_text(&kind.service, 0.95),
                    quantile_text(&kind.recovery, 0.95),
                ];
                for text in texts {
                    row.col(|ui| {
                        ui.label(text);
                    });
                }
            });
        });
}

fn kinds_sheet(run: &RunView) -> Sheet {
    let all = || run.kinds.iter();
    let mut sheet = Sheet::new(format!("times by kind {}", run.label))
        .texts("kind", all().map(|kind| Some(kind.kind.clone())))
        .numbers("incidents", all().map(|kind| Some(kind.incidents as f64)));
    for (name, times) in [
        ("outage", Times::Outage),
        ("detected", Times::Notice),
        ("restored", Times::Service),
        ("recovery", Times::Recovery),
        ("time to restore service", Times::Restore),
    ] {
        for (percent, share) in [(50, 0.5), (95, 0.95), (99, 0.99)] {
            let quantile = all().map(|kind| times.of(kind).quantile(share));
            sheet = sheet.numbers(format!("{name} p{percent} (s)"), quantile);
        }
    }
    sheet
}

/// CPU time of the stack by component, over time.
fn overhead(ui: &mut Ui, height: f32, run: &RunView, view: &View, commands: &mut Vec<Command>) {
    const COMPONENTS: [&str; 4] = ["health", "supervisor", "breaker", "overload"];
    let pixels = columns_of(ui);
    let curve = |component: &&str| {
        let pyramid = run.column(&format!("stack_cpu_{component}_s"))?;
        let points = pyramid.visible(0.0, run.length(), pixels);
        Some(ChartCurve {
            name: (*component).to_owned(),
            points,
            dots: false,
            ..ChartCurve::default()
        })
    };
    let chart = Chart {
        title: "CPU time of the stack by component".to_owned(),
        subtitle: run.label.clone(),
        across: "simulated time (s)".to_owned(),
        up: "CPU seconds per interval, all hosts".to_owned(),
        curves: COMPONENTS.iter().filter_map(curve).collect(),
        ..Chart::default()
    };
    let shown = (height, Some(view.instant.as_secs_f64()));
    if let Some(at) = series_ui(ui, &chart, shown, commands) {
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
        } else if run.forked.is_none()
            && ui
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
