//! The service graph of a scenario: clients, services and the calls between them.

mod layout;
pub mod names;
pub mod status;

use std::collections::BTreeSet;

use hms_machine::{CallSource, ServiceId};
use hms_scenario::model::Scenario;

use layout::Layout;
pub use layout::Spot;

/// A part of the model that the user has clicked. It is known by name, so it outlasts edits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Selection {
    /// A service.
    Service(String),
    /// The clients of a load.
    Load(String),
    /// The calls of a service or load to a service.
    Call {
        /// The caller.
        from: String,
        /// The callee.
        to: String,
    },
}

impl Selection {
    /// Its heading.
    pub fn title(&self) -> String {
        match self {
            Selection::Service(name) | Selection::Load(name) => name.clone(),
            Selection::Call { from, to } => format!("{from} → {to}"),
        }
    }
}

/// A service, or the clients of a load.
#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    /// Its name.
    pub name: String,
    /// Its name without what most others also begin or end with.
    pub stem: String,
    /// Which one it is.
    pub source: CallSource,
    /// Where it stands.
    pub spot: Spot,
}

/// All calls from one node to another.
#[derive(Clone, Debug, PartialEq)]
pub struct Call {
    /// Position of the caller among the nodes.
    pub from: usize,
    /// Position of the callee.
    pub to: usize,
    /// Where it crosses the layers between them.
    pub via: Vec<Spot>,
}

/// The graph, laid out in layers from the clients on the left.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Graph {
    /// The services in the order of their ids, then the loads.
    pub nodes: Vec<Node>,
    /// The calls, in order of caller and callee.
    pub calls: Vec<Call>,
    /// The number of layers.
    pub layers: usize,
    /// The height, in rows.
    pub rows: f32,
}

impl Graph {
    /// Lays out the services and loads of a scenario.
    pub fn of(scenario: &Scenario) -> Graph {
        let mut names = Vec::new();
        let mut sources = Vec::new();
        let mut calls = BTreeSet::new();
        for (index, service) in scenario.services.iter().enumerate() {
            names.push(service.name.as_str());
            sources.push(CallSource::Service(ServiceId::from_index(index)));
            calls.extend(service.calls().map(|call| (index, call.service.index())));
        }
        for (index, load) in scenario.loads.iter().enumerate() {
            calls.insert((names.len(), load.service.index()));
            names.push(load.name.as_str());
            sources.push(CallSource::Load(index as u32));
        }
        let calls: Vec<(usize, usize)> =
            calls.into_iter().filter(|(from, to)| from != to).collect();
        let Layout { spots, via, layers, rows } = Layout::new(names.len(), &calls);
        let stems = names::stems(&names);
        let nodes = (0..names.len()).map(|index| Node {
            name: names[index].to_owned(),
            stem: stems[index].to_owned(),
            source: sources[index],
            spot: spots[index],
        });
        let calls = calls.into_iter().zip(via).map(|((from, to), via)| Call { from, to, via });
        Graph { nodes: nodes.collect(), calls: calls.collect(), layers, rows }
    }

    /// Whether it has what is selected.
    pub fn has(&self, selection: &Selection) -> bool {
        (0..self.nodes.len()).any(|node| self.select_node(node) == *selection)
            || self.calls.iter().any(|call| self.select_call(call) == *selection)
    }

    /// What a click on a node selects.
    pub fn select_node(&self, node: usize) -> Selection {
        let Node { name, source, .. } = &self.nodes[node];
        match source {
            CallSource::Service(_) => Selection::Service(name.clone()),
            CallSource::Load(_) => Selection::Load(name.clone()),
        }
    }

    /// What a click on a call selects.
    pub fn select_call(&self, call: &Call) -> Selection {
        let name = |node: usize| self.nodes[node].name.clone();
        Selection::Call { from: name(call.from), to: name(call.to) }
    }
}
