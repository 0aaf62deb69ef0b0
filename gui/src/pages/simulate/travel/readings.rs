//! What a node has measured of itself and of its agents, as written in the history that its stack
//! keeps.

use egui::{ComboBox, Ui};
use hms_inspect::session::Readings;
use hms_machine::Instant;
use hms_results::plots::{Chart, ChartCurve};

use crate::command::Command;
use crate::view::View;
use crate::view::run::RunView;
use crate::widgets::chart::series_ui;

/// State of the chart.
#[derive(Default)]
pub(super) struct ReadingsPart {
    /// The name of the series that was chosen; until then the first.
    chosen: Option<String>,
}

impl ReadingsPart {
    pub(super) fn ui(
        &mut self,
        ui: &mut Ui,
        run: &RunView,
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        let Some(moment) =
            view.moment.as_ref().filter(|moment| moment.run == run.id && view.node.is_some())
        else {
            ui.weak("Click a host to see what its stack has measured up to this instant.");
            return;
        };

        let names: Vec<String> = moment.readings.iter().map(|reading| name(run, reading)).collect();
        let place = self
            .chosen
            .as_ref()
            .and_then(|chosen| names.iter().position(|name| name == chosen))
            .unwrap_or(0);
        let Some(readings) = moment.readings.get(place) else {
            ui.weak("It keeps no readings: `history.enabled` is off, or it has just booted.");
            return;
        };
        let label = ui.label("Reading");
        let combo = ComboBox::new("reading", "")
            .width(ui.available_width() - 8.0)
            .selected_text(&names[place])
            .show_ui(ui, |ui| {
                for name in &names {
                    if ui.selectable_label(*name == names[place], name).clicked() {
                        self.chosen = Some(name.clone());
                    }
                }
            });
        combo.response.labelled_by(label.id);
        let height = (ui.available_height() - 70.0).max(90.0);
        let shown = (height, None);
        if let Some(at) = series_ui(ui, |_| chart(&names[place], readings), shown, commands) {
            commands.push(Command::Seek(Instant::from_nanos((at.max(0.0) * 1e9) as u64)));
        }
    }
}

/// `api 0: latency`, or `host: disk space in use`.
fn name(run: &RunView, readings: &Readings) -> String {
    let of =
        readings.agent.map_or_else(|| "host".to_owned(), |agent| run.chronicle.agent_name(agent));
    format!("{of}: {}", readings.name)
}

fn chart(name: &str, readings: &Readings) -> Chart {
    let curve = |title: &str, value: fn(&hms_stack::metrics::Sample) -> f64| ChartCurve {
        name: title.to_owned(),
        points: readings
            .samples
            .iter()
            .map(|sample| [sample.start.as_secs_f64(), value(sample)])
            .collect(),
        dots: false,
        ..ChartCurve::default()
    };
    Chart {
        title: name.to_owned(),
        subtitle: "as its own node measured it".to_owned(),
        across: "clock of the node (s)".to_owned(),
        up: readings.unit.to_owned(),
        curves: vec![
            curve("mean", |sample| sample.mean),
            curve("least", |sample| sample.min),
            curve("greatest", |sample| sample.max),
        ],
        ..Chart::default()
    }
}
