//! Recovery from each named fault, as a row of small charts.

use egui::accesskit::Role;
use egui::{Label, Rect, RichText, ScrollArea, Ui, WidgetInfo, vec2};
use hms_machine::format::compact;
use hms_search::charts::OfFault;

use super::card::{region, small};
use super::chart::{Frame, Shown, chart_ui};
use super::{curves, legend};
use crate::command::Command;
use crate::theme::{Colors, GAP, Size, bold};

/// With narrower charts, the row scrolls.
const WIDTH_MIN: f32 = 215.0;

/// The names of the curves, which all charts have in common.
pub fn legend_ui(ui: &mut Ui, faults: &[OfFault]) {
    for chart in faults.iter().take(1).map(|fault| &fault.chart) {
        for (curve, color) in chart.curves.iter().zip(curves::colors_of(ui, chart)) {
            legend::entry(ui, &curve.name, legend::patch(color));
        }
    }
}

/// Draws into the rest of `ui`. If faults `can_open`, returns the one whose name was clicked.
pub fn faults_ui<'a>(
    ui: &mut Ui,
    faults: &'a [OfFault],
    can_open: bool,
    commands: &mut Vec<Command>,
) -> Option<&'a str> {
    let area = ui.available_rect_before_wrap();
    let pitch = ((area.width() + GAP) / faults.len() as f32).max(WIDTH_MIN);
    let mut row = |ui: &mut Ui| {
        let (_, row) =
            ui.allocate_space(vec2(pitch * faults.len() as f32 - GAP, ui.available_height()));
        let mut opened = None;
        for (place, fault) in faults.iter().enumerate() {
            let rect = Rect::from_min_size(
                row.min + vec2(pitch * place as f32, 0.0),
                vec2(pitch - GAP, row.height()),
            );
            if ui.is_rect_visible(rect.expand(pitch))
                && fault_ui(&mut region(ui, rect, &fault.name), fault, can_open, commands)
            {
                opened = Some(fault.name.as_str());
            }
        }
        opened
    };
    if pitch > WIDTH_MIN { row(ui) } else { ScrollArea::horizontal().show(ui, row).inner }
}

fn fault_ui(ui: &mut Ui, fault: &OfFault, can_open: bool, commands: &mut Vec<Command>) -> bool {
    ui.spacing_mut().item_spacing.y = 0.0;
    ui.spacing_mut().interact_size.y = 16.0;
    ui.style_mut().wrap_mode = Some(egui::TextWrapMode::Truncate);
    let name = RichText::new(&fault.name).font(bold(Size::Small));
    let mut means = small(&fault.means);
    if fault.is_slower {
        means = means.font(bold(Size::Small)).color(Colors::of(ui).warn);
    }

    let title = ui.horizontal(|ui| {
        let name = if can_open { ui.link(name) } else { ui.label(name) };
        ui.add(Label::new(means));
        name
    });
    let share = |share: f64| format!("{} %", compact(share));
    let shown = Shown { frame: Frame::Bare, ..Shown::new(&fault.chart.title, &share) };
    let chart = chart_ui(ui, &fault.chart, shown, commands).response;
    if chart.gained_focus() || title.inner.gained_focus() {
        chart.scroll_to_me(None);
    }

    can_open && {
        title.inner.widget_info(|| {
            WidgetInfo::labeled(Role::Button, true, format!("Open one of: {}", fault.name))
        });
        title.inner.on_hover_text("Click to see a typical fault, before and after.").clicked()
    }
}
