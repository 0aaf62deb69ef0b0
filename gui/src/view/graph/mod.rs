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
pub struct Edge {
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
    /// The edges, in order of caller and callee.
    pub edges: Vec<Edge>,
    /// The number of layers.
    pub layers: usize,
    /// The height, in rows.
    pub rows: f32,
}

impl Graph {
    /// Lays out the services and loads of a scenario.
    pub fn of(scenario: &Scenario) -> Graph {
        let mut named = Vec::new();
        let mut calls = BTreeSet::new();
        for (index, service) in scenario.services.iter().enumerate() {
            named.push((&service.name, CallSource::Service(ServiceId::from_index(index))));
            calls.extend(service.calls().map(|call| (index, call.service.index())));
        }
        for (index, load) in scenario.loads.iter().enumerate() {
            calls.insert((named.len(), load.service.index()));
            named.push((&load.name, CallSource::Load(index as u32)));
        }
        let calls: Vec<(usize, usize)> =
            calls.into_iter().filter(|(from, to)| from != to).collect();
        let Layout { spots, via, layers, rows } = Layout::new(named.len(), &calls);
        let stems = names::stems(&named.iter().map(|one| one.0.as_str()).collect::<Vec<_>>());
        let node = |(((name, source), stem), spot): (((&String, _), &str), _)| Node {
            name: name.clone(),
            stem: stem.to_owned(),
            source,
            spot,
        };
        Graph {
            nodes: named.into_iter().zip(stems).zip(spots).map(node).collect(),
            edges: calls
                .into_iter()
                .zip(via)
                .map(|((from, to), via)| Edge { from, to, via })
                .collect(),
            layers,
            rows,
        }
    }

    /// Whether it has what is selected.
    pub fn has(&self, selection: &Selection) -> bool {
        (0..self.nodes.len()).any(|node| self.select_node(node) == *selection)
            || self.edges.iter().any(|edge| self.select_edge(edge) == *selection)
    }

    /// What a click on a node selects.
    pub fn select_node(&self, node: usize) -> Selection {
        let Node { name, source, .. } = &self.nodes[node];
        match source {
            CallSource::Service(_) => Selection::Service(name.clone()),
            CallSource::Load(_) => Selection::Load(name.clone()),
        }
    }

    /// What a click on an edge selects.
    pub fn select_edge(&self, edge: &Edge) -> Selection {
        let name = |node: usize| self.nodes[node].name.clone();
        Selection::Call { from: name(edge.from), to: name(edge.to) }
    }
}
