//! The larger view of a chart, over the page. It saves what it shows at a chosen size.

use egui::{Context, DragValue, Modal};
use hms_machine::format::compact;
use hms_results::export;
use hms_results::plots::{Chart, Format};

use crate::command::Command;
use crate::widgets::card::{BUTTON_HEIGHT, button, region, small, split_top};
use crate::widgets::chart::{Frame, Shown, chart_ui};
use crate::widgets::save::as_shown;

/// State of the view.
pub(super) struct Enlarged {
    /// The width and the height of a saved picture, in pixels.
    size: [u32; 2],
}

impl Default for Enlarged {
    fn default() -> Self {
        Enlarged { size: [1_200, 800] }
    }
}

impl Enlarged {
    pub(super) fn ui(&mut self, context: &Context, chart: &Chart, commands: &mut Vec<Command>) {
        let modal = Modal::new(egui::Id::unique("enlarged")).show(context, |ui| {
            let (_, area) = ui.allocate_space(0.88 * context.content_rect().size());
            // Messages appear at the bottom, where they would cover the controls.
            let (controls, rest) = split_top(area, BUTTON_HEIGHT);

            let mut main = region(ui, rest, "chart");
            main.heading(&chart.title);
            main.label(small(&chart.subtitle));
            main.label(&chart.up);
            let shown = Shown { frame: Frame::Large, ..Shown::new("Enlarged chart", &compact) };
            let scatter = chart_ui(&mut main, chart, shown, commands);

            region(ui, controls, "controls").horizontal_centered(|ui| {
                ui.spacing_mut().button_padding.x = 10.0;
                for (name, side) in ["Width", "Height"].into_iter().zip(&mut self.size) {
                    let label = ui.weak(name);
                    ui.add(DragValue::new(side).range(300..=6_000).suffix(" px"))
                        .labelled_by(label.id);
                }
                for (name, format) in [("Save as SVG", Format::Svg), ("Save as PNG", Format::Png)] {
                    if ui.add(button(name)).clicked() {
                        let chart = Box::new(as_shown(chart.clone(), &scatter, 1.0));
                        commands.push(Command::ExportChart(chart, format, Some(self.size)));
                    }
                }
                if ui.add(button("Save its data")).clicked() {
                    commands
                        .push(Command::ExportSheet(Box::new(chart.sheet()), export::Format::Csv));
                }
                if ui.add(button("Close")).clicked() {
                    ui.close();
                }
                ui.label(small("Drag or scroll to zoom. A right click offers logarithmic axes."));
            });
        });
        commands.extend(modal.should_close().then_some(Command::Enlarge(None)));
    }
}
