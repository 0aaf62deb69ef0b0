//! The menu of a drawing, which enlarges or saves it. It opens by the right mouse button, or by Enter
//! while the drawing has the keyboard.

use egui::accesskit::Role;
use egui::{PointerButton, Popup, Response, SetOpenCommand, Ui};
use hms_results::export;
use hms_results::plots::{Bars, Chart, Format};

use super::keys::frame;
use super::scatter::{Axis, Scatter};
use crate::command::Command;

/// How a drawing is saved.
#[derive(Clone, Copy)]
enum Saved {
    Picture(Format),
    Numbers(export::Format),
}

const WAYS: [(&str, Saved); 5] = [
    ("PDF", Saved::Picture(Format::Pdf)),
    ("SVG", Saved::Picture(Format::Svg)),
    ("PNG", Saved::Picture(Format::Png)),
    ("CSV", Saved::Numbers(export::Format::Csv)),
    ("Parquet", Saved::Numbers(export::Format::Parquet)),
];

fn menu<T: Copy>(
    ui: &Ui,
    response: &Response,
    what: &str,
    ways: &[(&str, T)],
    mut first: impl FnMut(&mut Ui),
) -> Option<T> {
    let mut wanted = None;
    let mut entries = |ui: &mut Ui| {
        first(ui);
        for (name, way) in ways {
            if ui.button(format!("Save {what}as {name}…")).clicked() {
                wanted = Some(*way);
                ui.close();
            }
        }
    };
    response.context_menu(&mut entries);
    let by_key = response.clicked() && !response.clicked_by(PointerButton::Primary);
    let menu = Popup::menu(response).id(response.id.with("menu by key"));
    menu.open_memory(by_key.then_some(SetOpenCommand::Toggle)).show(entries);
    frame(ui, response);
    wanted
}

/// A menu with the formats of pictures; returns the one that was chosen. `what` is named in the menu:
/// `Save the report's timeline as PNG…`.
pub fn save_menu(ui: &Ui, response: &Response, what: &str) -> Option<Format> {
    menu(
        ui,
        response,
        what,
        &[("PDF", Format::Pdf), ("SVG", Format::Svg), ("PNG", Format::Png)],
        |_| {},
    )
}

/// Gives a drawing its name, and a menu that enlarges or saves it. The chart is built only on request.
pub fn save_by_menu(
    ui: &Ui,
    response: &Response,
    title: &str,
    commands: &mut Vec<Command>,
    chart: impl FnOnce() -> Chart,
) {
    offer(ui, (response, title), false, |_| {}, commands, chart);
}

/// The same for a chart on axes, which can also be examined. What is saved has its present zoom and
/// scales.
pub(super) fn examine(
    ui: &mut Ui,
    scatter: &Scatter,
    title: &str,
    commands: &mut Vec<Command>,
    chart: impl FnOnce() -> Chart,
) {
    let enlarges = scatter.examine(ui, true);
    let shown = || as_shown(chart(), scatter);
    offer(ui, (&scatter.response, title), enlarges, |ui| scatter.menu_ui(ui), commands, shown);
}

/// The same in the larger view, which has its own buttons for saving.
pub(super) fn examine_large(ui: &mut Ui, scatter: &Scatter, title: &str) {
    scatter.examine(ui, false);
    scatter.response.widget_info(|| egui::WidgetInfo::labeled(Role::Image, true, title));
    menu::<()>(ui, &scatter.response, "", &[], |ui| scatter.menu_ui(ui));
}

/// A chart with the ends and the scales that some axes have on the screen.
pub(super) fn as_shown(chart: Chart, scatter: &Scatter) -> Chart {
    let [across, up] = scatter.axes.each_ref().map(|axis| axis.is_logarithmic() == Some(true));
    let window = Some(scatter.axes.each_ref().map(Axis::ends));
    Chart { is_logarithmic: across, is_logarithmic_up: up, window, ..chart }
}

/// `enlarges` says whether the user has asked for the larger view.
fn offer(
    ui: &Ui,
    (response, title): (&Response, &str),
    mut enlarges: bool,
    mut further: impl FnMut(&mut Ui),
    commands: &mut Vec<Command>,
    chart: impl FnOnce() -> Chart,
) {
    response.widget_info(|| egui::WidgetInfo::labeled(Role::Image, true, title));
    let way = menu(ui, response, "", &WAYS, |ui| {
        enlarges |= ui.button("Larger view").clicked();
        further(ui);
        ui.separator();
    });
    commands.extend(match way {
        Some(Saved::Picture(format)) => Some(Command::ExportChart(Box::new(chart()), format, None)),
        Some(Saved::Numbers(format)) => {
            Some(Command::ExportSheet(Box::new(chart().sheet()), format))
        }
        None => enlarges.then(|| Command::Enlarge(Some(Box::new(chart())))),
    });
}

/// The same menu for bars.
pub fn save_bars_by_menu(
    ui: &Ui,
    response: &Response,
    commands: &mut Vec<Command>,
    bars: impl FnOnce() -> Bars,
) {
    commands.extend(menu(ui, response, "", &WAYS, |_| {}).map(|way| match way {
        Saved::Picture(format) => Command::ExportBars(Box::new(bars()), format),
        Saved::Numbers(format) => Command::ExportSheet(Box::new(bars().sheet()), format),
    }));
}
