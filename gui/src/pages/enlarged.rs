//! The larger view of a chart, over the page. It saves what it shows, with the user's texts and size.

use egui::accesskit::Role;
use egui::{Context, DragValue, Modal, ScrollArea, TextEdit, Ui, WidgetInfo};
use hms_results::export;
use hms_results::plots::{COLUMN_MM, Chart, Format, SIDES_MM};

use crate::command::Command;
use crate::widgets::card::{BUTTON_HEIGHT, button, region, small, split_left, split_top};
use crate::widgets::chart::large_ui;

const TEXTS_WIDTH: f32 = 250.0;

/// State of the view.
pub(super) struct Enlarged {
    /// The width and the height of a saved picture, in millimetres.
    size: [u32; 2],
    /// The chart with the user's texts, while the view is open.
    edited: Option<Chart>,
}

impl Default for Enlarged {
    fn default() -> Self {
        Enlarged { size: [150, 100], edited: None }
    }
}

impl Enlarged {
    /// Draws the view if there is a chart for it.
    pub(super) fn ui(
        &mut self,
        context: &Context,
        chart: Option<&Chart>,
        commands: &mut Vec<Command>,
    ) {
        let Some(chart) = chart else {
            self.edited = None;
            return;
        };
        let edited = self.edited.get_or_insert_with(|| with_fixed_colors(chart));

        let modal = Modal::new(egui::Id::unique("enlarged")).show(context, |ui| {
            let (_, area) = ui.allocate_space(0.88 * context.content_rect().size());
            // Messages appear at the bottom, where they would cover the controls.
            let (controls, rest) = split_top(area, BUTTON_HEIGHT);
            let (texts, main) = split_left(rest, TEXTS_WIDTH);
            ScrollArea::vertical().show(&mut region(ui, texts, "texts"), |ui| texts_ui(ui, edited));

            let mut main =
                region(ui, main, &format!("{} {} {}", chart.title, chart.across, chart.up));
            main.heading(&edited.title);
            main.label(small(&edited.subtitle));
            main.label(&edited.up);
            let on_screen = large_ui(&mut main, edited);

            region(ui, controls, "controls").horizontal_centered(|ui| {
                ui.spacing_mut().button_padding.x = 10.0;
                size_ui(ui, &mut self.size);

                let formats = Format::ALL.into_iter().filter(|format| {
                    ui.add(button(&format!("Save as {}", format.name().to_uppercase()))).clicked()
                });
                if let [format] = formats.collect::<Vec<_>>()[..] {
                    commands.push(Command::ExportChart(
                        Box::new(on_screen()),
                        format,
                        Some(self.size),
                    ));
                }
                if ui.add(button("Save its data")).clicked() {
                    commands
                        .push(Command::ExportSheet(Box::new(chart.sheet()), export::Format::Csv));
                }
                if ui.add(button("Close")).clicked() {
                    ui.close();
                }
            });
        });
        commands.extend(modal.should_close().then_some(Command::Enlarge(None)));
    }
}

/// The color of a curve can depend on its name, which the user may change.
fn with_fixed_colors(chart: &Chart) -> Chart {
    let mut fixed = chart.clone();
    for (curve, place) in fixed.curves.iter_mut().zip(chart.color_places()) {
        curve.color = Some(place);
    }
    fixed
}

fn size_ui(ui: &mut Ui, size: &mut [u32; 2]) {
    for (name, side) in ["Width", "Height"].into_iter().zip(&mut *size) {
        let label = ui.weak(name);
        ui.add(DragValue::new(side).range(SIDES_MM).suffix(" mm")).labelled_by(label.id);
    }

    let column = [COLUMN_MM; 2];
    let help = "The width of one column in a paper. Texts have 7.5 points or more at every size.";
    if ui.add(button("One column").selected(*size == column)).on_hover_text(help).clicked() {
        *size = if *size == column { Enlarged::default().size } else { column };
    }
}

fn texts_ui(ui: &mut Ui, chart: &mut Chart) {
    ui.spacing_mut().item_spacing.y = 4.0;
    for (name, text) in [
        ("Title", &mut chart.title),
        ("Subtitle", &mut chart.subtitle),
        ("Horizontal axis", &mut chart.across),
        ("Vertical axis", &mut chart.up),
    ] {
        ui.label(small(name));
        field_ui(ui, name, text);
    }

    ui.label(small("Legend"));
    let names = chart.curves.iter_mut().map(|curve| &mut curve.name);
    for (number, name) in (1..).zip(names.chain(chart.map.as_mut().map(|map| &mut map.name))) {
        field_ui(ui, &format!("Legend {number}"), name);
    }
    ui.label(small("Drag or scroll to zoom. A right click offers logarithmic axes."));
}

fn field_ui(ui: &mut Ui, name: &str, text: &mut String) {
    let field = ui.add(TextEdit::singleline(text).id_salt(name).desired_width(f32::INFINITY));
    field.widget_info(|| WidgetInfo::labeled(Role::TextInput, true, name));
}
