//! The curves of two runs: the series that differ most, or one that the user has chosen.

use egui::{ComboBox, Ui};
use hms_machine::Instant;
use hms_results::plots::{Chart, ChartCurve};

use super::ComparePanel;
use crate::command::Command;
use crate::view::View;
use crate::view::compare::Apart;
use crate::view::run::RunView;
use crate::widgets::chart::{Shown, chart_ui, columns_of};

/// The number of series that are shown if the user has chosen none.
const MOST: usize = 4;
/// From this width on, two charts are side by side.
const WIDE: f32 = 760.0;

impl ComparePanel {
    /// `series` are those of both runs, the most different first; none until they have been
    /// compared.
    pub(super) fn curves(
        &mut self,
        ui: &mut Ui,
        sides: [&RunView; 2],
        series: Option<&[Apart]>,
        view: &View,
        commands: &mut Vec<Command>,
    ) {
        let Some(series) = series else { return };
        let name = |apart: &Apart| apart.name.replace('_', " ");
        let known = self.column.and_then(|column| series.iter().find(|apart| apart.name == column));
        ui.horizontal(|ui| {
            let label = ui.label("Series");
            let first = "those that differ most";
            let shown = known.map_or_else(|| first.to_owned(), name);
            let combo =
                ComboBox::new("column", "").width(260.0).selected_text(shown).show_ui(ui, |ui| {
                    ui.selectable_value(&mut self.column, None, first);
                    for apart in series {
                        let same = if apart.share == 0.0 { " (the same)" } else { "" };
                        ui.selectable_value(
                            &mut self.column,
                            Some(apart.name),
                            format!("{}{same}", name(apart)),
                        );
                    }
                });
            combo
                .response
                .labelled_by(label.id)
                .on_hover_text("In the order of how much the two runs differ in them.");
        });
        let height = ui.ctx().content_rect().height();
        if let Some(apart) = known {
            return curve(ui, sides, apart.name, (0.3 * height).max(200.0), view, commands);
        }
        let differing: Vec<&Apart> =
            series.iter().filter(|apart| apart.share > 0.0).take(MOST).collect();
        if differing.is_empty() {
            ui.weak("Every series is the same.");
        }
        let height = (0.2 * height).max(150.0);
        for row in differing.chunks(if ui.available_width() < WIDE { 1 } else { 2 }) {
            ui.columns(row.len(), |columns| {
                for (ui, apart) in columns.iter_mut().zip(row) {
                    curve(ui, sides, apart.name, height, view, commands);
                }
            });
        }
    }
}

/// A series of both runs in one chart.
fn curve(
    ui: &mut Ui,
    sides: [&RunView; 2],
    name: &str,
    height: f32,
    view: &View,
    commands: &mut Vec<Command>,
) {
    let [this_run, _] = sides;
    let Some(column) = this_run.chronicle.columns.iter().find(|column| column.name == name) else {
        return;
    };
    let pixels = columns_of(ui);
    let curve = |run: &RunView| {
        let points = run.column(name)?.visible(0.0, run.length(), pixels);
        Some(ChartCurve {
            name: format!("{}. {}", run.id.0, run.label),
            points,
            dots: false,
            ..ChartCurve::default()
        })
    };
    let bands = this_run
        .chronicle
        .picture
        .faults
        .iter()
        .take(200)
        .map(|fault| (fault.start, fault.end.unwrap_or(this_run.length())));
    let title = name.replace('_', " ");
    // Names of columns end with their unit, which stands behind in brackets here.
    let plain = title.strip_suffix(&format!(" {}", column.unit)).unwrap_or(&title);
    let chart = Chart {
        up: if column.unit.is_empty() {
            title.clone()
        } else {
            format!("{plain} ({})", column.unit)
        },
        title,
        subtitle: column.help.to_owned(),
        across: "simulated time (s)".to_owned(),
        curves: sides.into_iter().filter_map(curve).collect(),
        bands: bands.collect(),
        ..Chart::default()
    };
    let shown =
        Shown { id: name, height, cursor: Some(view.instant.as_secs_f64()), from_zero: true };
    if let Some(at) = chart_ui(ui, &chart, &shown, commands) {
        commands.push(Command::Seek(Instant::from_nanos((at.max(0.0) * 1e9) as u64)));
    }
}
