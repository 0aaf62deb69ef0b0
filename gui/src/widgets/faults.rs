//! The recovery from all faults, or from those of one name, in one chart.

use egui::{ComboBox, Label, Ui};
use hms_machine::format::compact;
use hms_search::charts::OfFault;

use super::card::{caption, small};
use super::chart::{Frame, Shown, chart_ui};
use crate::command::Command;
use crate::theme::{Colors, Size, bold};

/// Draws a menu of the faults and the chart of the chosen one into the rest of `ui`. `beside` adds to
/// the row of the menu.
pub fn faults_ui(
    ui: &mut Ui,
    faults: &[OfFault],
    commands: &mut Vec<Command>,
    beside: impl FnOnce(&mut Ui, &OfFault, &mut Vec<Command>),
) {
    let memory = ui.make_persistent_id("chosen fault");
    let mut chosen: Option<String> = ui.data(|data| data.get_temp(memory)).flatten();
    let Some(fault) = faults.iter().find(|fault| fault.name == chosen).or(faults.first()) else {
        return;
    };

    ui.horizontal(|ui| {
        let label = ui.weak("Fault");
        ui.scope(|ui| {
            ui.set_max_width(0.6 * ui.available_width());
            let menu = ComboBox::new("fault", "").selected_text(name_of(fault)).truncate();
            let menu = menu.show_ui(ui, |ui| {
                for other in faults {
                    let entry = format!("{}: {}", name_of(other), other.means);
                    ui.selectable_value(&mut chosen, other.name.clone(), entry);
                }
            });
            menu.response.labelled_by(label.id);
        });
        beside(ui, fault, commands);
        if fault.is_slower {
            let remark = small("slower").font(bold(Size::Small)).color(Colors::of(ui).warn);
            ui.add(Label::new(remark).truncate());
        }
    });
    ui.data_mut(|data| data.insert_temp(memory, chosen));

    let share = |share: f64| format!("{} %", compact(share));
    let shown = Shown { frame: Frame::Legend, ..Shown::new("Recovery chart", &share) };
    chart_ui(&mut caption(ui, &fault.chart.subtitle), &fault.chart, shown, commands);
}

fn name_of(fault: &OfFault) -> &str {
    fault.name.as_deref().unwrap_or("all faults")
}
