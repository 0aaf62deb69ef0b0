//! The choice of a host by its name, for those who do not click it on the map, and its faults.

use egui::{Button, ComboBox, Ui};
use hms_machine::NodeId;
use hms_sim::cluster::topology::Topology;

use crate::command::Command;
use crate::view::injection::Injection;

/// A label and a list of all hosts; returns the chosen one.
pub(super) fn host_ui(
    ui: &mut Ui,
    title: &str,
    topology: &Topology,
    chosen: Option<NodeId>,
    commands: &mut Vec<Command>,
) -> Option<NodeId> {
    let chosen = chosen.filter(|node| node.index() < topology.hosts());
    let label = ui.label(title).on_hover_text("Click one on the map, or choose it here.");
    let name = chosen.map_or("none", |node| topology.name(node));
    let combo = ComboBox::new(title, "").selected_text(name).show_ui(ui, |ui| {
        for node in (0..topology.hosts()).map(NodeId::from_index) {
            if ui.selectable_label(chosen == Some(node), topology.name(node)).clicked() {
                commands.push(Command::SelectNode(Some(node)));
            }
        }
    });
    combo.response.labelled_by(label.id);
    chosen
}

/// The host that is chosen, and what can be done to it.
pub(crate) fn injection_ui(
    ui: &mut Ui,
    topology: &Topology,
    chosen: Option<NodeId>,
    commands: &mut Vec<Command>,
) {
    ui.horizontal_wrapped(|ui| {
        let chosen = host_ui(ui, "Host", topology, chosen, commands);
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
