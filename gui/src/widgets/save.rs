//! Saving a drawing that is on screen: from a menu that opens by the right mouse button, or by
//! Enter while the drawing has the keyboard.

use egui::accesskit::Role;
use egui::{PointerButton, Popup, Response, SetOpenCommand, Ui};
use hms_results::export;
use hms_results::plots::{Bars, Chart, Format};

use super::keys::frame;
use crate::command::Command;

/// How a drawing is saved.
#[derive(Clone, Copy)]
enum Saved {
    Picture(Format),
    Numbers(export::Format),
}

const WAYS: [(&str, Saved); 4] = [
    ("SVG", Saved::Picture(Format::Svg)),
    ("PNG", Saved::Picture(Format::Png)),
    ("CSV", Saved::Numbers(export::Format::Csv)),
    ("Parquet", Saved::Numbers(export::Format::Parquet)),
];

fn menu<T: Copy>(ui: &Ui, response: &Response, what: &str, ways: &[(&str, T)]) -> Option<T> {
    let mut wanted = None;
    let mut entries = |ui: &mut Ui| {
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
/// `Save the timeline as PNG…`.
pub fn save_menu(ui: &Ui, response: &Response, what: &str) -> Option<Format> {
    menu(ui, response, what, &[("SVG", Format::Svg), ("PNG", Format::Png)])
}

/// Gives a drawing its name, and a menu that saves it or its points. The chart is built only on request.
pub fn save_by_menu(
    ui: &Ui,
    response: &Response,
    title: &str,
    commands: &mut Vec<Command>,
    chart: impl FnOnce() -> Chart,
) {
    response.widget_info(|| egui::WidgetInfo::labeled(Role::Image, true, title));
    commands.extend(menu(ui, response, "", &WAYS).map(|way| match way {
        Saved::Picture(format) => Command::ExportChart(Box::new(chart()), format),
        Saved::Numbers(format) => Command::ExportSheet(Box::new(chart().sheet()), format),
    }));
}

/// The same menu for bars.
pub fn save_bars_by_menu(
    ui: &Ui,
    response: &Response,
    commands: &mut Vec<Command>,
    bars: impl FnOnce() -> Bars,
) {
    commands.extend(menu(ui, response, "", &WAYS).map(|way| match way {
        Saved::Picture(format) => Command::ExportBars(Box::new(bars()), format),
        Saved::Numbers(format) => Command::ExportSheet(Box::new(bars().sheet()), format),
    }));
}
