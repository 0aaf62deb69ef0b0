//! What a node believes, compared with the truth.

use egui::{Color32, Ui};
use egui_extras::Column;
use hms_inspect::session::{Beliefs, NodeState, Truth};
use hms_machine::NodeId;
use hms_results::export::Sheet;
use hms_stack::breaker::BreakerPhase;

use crate::command::Command;
use crate::pages::simulate::state::State;
use crate::theme;
use crate::view::View;
use crate::view::run::RunView;
use crate::widgets::table::{heading, save_table, table};

/// A node: its state, and its beliefs compared with the truth.
pub(super) fn node_ui(
    ui: &mut Ui,
    run: &RunView,
    view: &View,
    state: &State,
    commands: &mut Vec<Command>,
) {
    let Some(node) = view.node.filter(|node| node.index() < run.chronicle.topology.nodes()) else {
        ui.weak("Click a host to see what it believes.");
        return;
    };
    let truth = &state.truth;
    ui.strong(format!("{}: {}", run.node_name(node), theme::node_name(truth.nodes[node.index()])));
    for affected in state.affected.iter().filter(|affected| affected.node == node).take(4) {
        let of = affected
            .agent
            .map_or_else(String::new, |agent| format!("{}, ", run.chronicle.agent_name(agent)));
        let fault =
            affected.fault.and_then(|fault| run.chronicle.schedule.faults.get(fault.index()));
        let fault = fault.map_or_else(String::new, |fault| format!(": {}", fault.name));
        let color =
            theme::text(ui.visuals(), theme::condition(affected.condition).unwrap_or(theme::BAD));
        ui.colored_label(color, format!("In truth {of}{}{fault}", affected.condition.name()));
    }
    let moment = view.moment.as_ref().filter(|moment| moment.run == run.id);
    let beliefs = moment.and_then(|moment| moment.beliefs.as_ref());
    let Some(beliefs) = beliefs.filter(|beliefs| beliefs.node == node) else {
        let suspects: Vec<String> = truth
            .suspicions
            .iter()
            .filter(|(by, ..)| *by == node)
            .map(|(_, of, _)| run.node_name(*of))
            .collect();
        ui.label(if suspects.is_empty() {
            "It has reported no suspicion.".to_owned()
        } else {
            format!("It has reported that it suspects {}.", suspects.join(", "))
        });
        return;
    };
    if let Some(cause) = beliefs.degraded {
        ui.colored_label(
            theme::text(ui.visuals(), theme::BELIEF),
            format!("It reports that it is degraded: {}.", cause.name()),
        );
    }
    if let Some((term, leader)) = beliefs.term {
        ui.label(match leader {
            Some(leader) => {
                format!("It believes that {} is the leader, in term {term}.", run.node_name(leader))
            }
            None => format!("It knows no leader in term {term}."),
        });
    }
    for (agent, place) in &beliefs.moved {
        ui.label(format!(
            "It believes that {} runs on {}.",
            run.chronicle.agent_name(*agent),
            run.node_name(*place)
        ));
    }
    for breaker in
        beliefs.breakers.iter().filter(|breaker| breaker.phase != BreakerPhase::Closed).take(6)
    {
        let of = breaker.agent.map_or_else(
            || run.chronicle.inputs.scenario().services[breaker.service.index()].name.clone(),
            |agent| run.chronicle.agent_name(agent),
        );
        let failed = breaker
            .failures
            .map(|share| format!(", {:.0} % of {} calls failed", share * 100.0, breaker.calls))
            .unwrap_or_default();
        ui.label(format!("Its breaker to {of}: {}{failed}", phase_name(breaker.phase)));
    }

    let hosts = run.chronicle.topology.hosts();
    let others = (0..hosts).map(NodeId::from_index).filter(|peer| *peer != beliefs.node);
    let peers: Vec<Peer> = others.map(|node| Peer::of(node, truth, beliefs)).collect();
    peer_table(ui, run, &peers);
    save_table(ui, "Save peers", commands, || peer_sheet(run, beliefs, &peers));
}

fn phase_name(phase: BreakerPhase) -> &'static str {
    match phase {
        BreakerPhase::Closed => "closed",
        BreakerPhase::Open => "open",
        BreakerPhase::HalfOpen => "half-open",
        BreakerPhase::ForcedOpen => "held open",
        BreakerPhase::ForcedClosed => "held closed",
        BreakerPhase::Disabled => "off",
    }
}

/// A node's belief about a host, compared with the truth.
struct Peer {
    node: NodeId,
    state: NodeState,
    /// The node cannot reach it: it is down, paused, or isolated.
    gone: bool,
    suspected: bool,
}

impl Peer {
    fn of(node: NodeId, truth: &Truth, beliefs: &Beliefs) -> Peer {
        Peer {
            node,
            state: truth.nodes[node.index()],
            gone: beliefs.unreachable.contains(&node),
            suspected: beliefs.suspects.contains(&node),
        }
    }

    fn truth(&self) -> &'static str {
        match (self.state, self.gone) {
            (NodeState::Up, true) => "up, out of reach",
            (state, _) => theme::node_name(state),
        }
    }

    fn belief(&self) -> (&'static str, Color32) {
        match (self.suspected, self.gone) {
            (true, true) => ("suspected, rightly", theme::BELIEF),
            (true, false) => ("suspected, wrongly", theme::STILL),
            (false, true) => ("not noticed yet", theme::STILL),
            (false, false) => ("alive", theme::GOOD),
        }
    }
}

fn peer_sheet(run: &RunView, beliefs: &Beliefs, peers: &[Peer]) -> Sheet {
    Sheet::new(format!("beliefs of {}", run.node_name(beliefs.node)))
        .texts("peer", peers.iter().map(|peer| Some(run.node_name(peer.node))))
        .texts("truth", peers.iter().map(|peer| Some(peer.truth())))
        .texts("belief", peers.iter().map(|peer| Some(peer.belief().0)))
}

fn peer_table(ui: &mut Ui, run: &RunView, peers: &[Peer]) {
    table(ui, "peers")
        .vscroll(false)
        .column(Column::initial(40.0).clip(true))
        .column(Column::initial(106.0).clip(true))
        .column(Column::remainder().clip(true))
        .header(18.0, |mut header| {
            let headings = [
                ("peer", "The other hosts."),
                ("truth", "What the host does, and whether the chosen node can reach it."),
                ("belief", "What the chosen node believes of it at this instant."),
            ];
            for (title, help) in headings {
                header.col(|ui| heading(ui, title, help));
            }
        })
        .body(|body| {
            body.rows(18.0, peers.len(), |mut row| {
                let peer = &peers[row.index()];
                row.col(|ui| {
                    ui.label(run.node_name(peer.node));
                });
                row.col(|ui| {
                    let color = if peer.gone { theme::BAD } else { theme::GOOD };
                    ui.colored_label(theme::text(ui.visuals(), color), peer.truth());
                });
                row.col(|ui| {
                    let (text, color) = peer.belief();
                    ui.colored_label(theme::text(ui.visuals(), color), text);
                });
            });
        });
}
