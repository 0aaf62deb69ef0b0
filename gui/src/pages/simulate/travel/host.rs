//! The choice of a host by its name, for those who do not click it on the map, and its faults.

use egui::{Button, ComboBox, Ui};
use hms_machine::NodeId;
use hms_sim::cluster::topology::Topology;

use crate::command::Command;
use crate::view::injection::Injection;
use crate::widgets::card::labeled;

/// The host that is chosen, and the faults that a fork can give it.
pub(crate) fn injection_ui(
    ui: &mut Ui,
    topology: &Topology,
    chosen: Option<NodeId>,
    commands: &mut Vec<Command>,
) {
    let chosen = chosen.filter(|node| node.index() < topology.hosts());
    labeled(ui, "Host", |ui| {
        let name = chosen.map_or("none", |node| topology.name(node));
        let menu = ComboBox::from_id_salt("host").selected_text(name).show_ui(ui, |ui| {
            for node in (0..topology.hosts()).map(NodeId::from_index) {
                if ui.selectable_label(chosen == Some(node), topology.name(node)).clicked() {
                    commands.push(Command::SelectNode(Some(node)));
                }
            }
        });
        menu.response
    });

    ui.horizontal_wrapped(|ui| {
        ui.spacing_mut().button_padding.x = 6.0;
        for injection in Injection::ALL {
            let button = ui.add_enabled(chosen.is_some(), Button::new(injection.title()));
            let button = button
                .on_hover_text(injection.help())
                .on_disabled_hover_text("Choose a host first.");
            if let Some(node) = chosen.filter(|_| button.clicked()) {
                commands.push(Command::Inject(node, injection));
            }
        }
    });
}
