//! The examples of the start page.

use std::path::Path;

use hms_inputs::Inputs;
use hms_inputs::built_in::FILES;
use hms_machine::Seed;

use super::draft::Model;
use super::graph::status::Health;

/// A built-in scenario on a card.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Example {
    /// Its title.
    pub title: &'static str,
    /// What it shows.
    pub description: &'static str,
    /// Its file below `experiments/scenarios`.
    file: &'static str,
    /// The service whose calls the card marks.
    pub trouble: &'static str,
}

/// All examples, in the order of their cards.
pub const EXAMPLES: [Example; 4] = [
    Example {
        title: "Retry storm",
        description: "A database is slow for seconds, and retries keep the shop down.",
        file: "retry-storm.toml",
        trouble: "orders-db",
    },
    Example {
        title: "Online Boutique",
        description: "Ten services, fitted to real traces, under everyday faults.",
        file: "boutique.toml",
        trouble: "catalog",
    },
    Example {
        title: "Zone outage",
        description: "Nine hosts lose a replica, a host and a zone. Watch detection and recovery.",
        file: "quickstart.toml",
        trouble: "store",
    },
    Example {
        title: "Bad deployment",
        description: "A shop in two regions meets a faulty release and a failing service.",
        file: "shop.toml",
        trouble: "catalogue",
    },
];

/// The scenario with which a user begins to draw a system.
pub const BLANK: &str = r#"version = 1
name = "my-system"
stack = "kubernetes"

[run]
duration = "60s"
warmup = "5s"

[cluster]
zones = 3
nodes = 3

[[service]]
name = "frontend"
replicas = 3
work = "2ms"

[[load]]
name = "users"
service = "frontend"
arrivals = "50/s"
deadline = "5s"
"#;

impl Example {
    /// The text of its scenario.
    pub fn text(&self) -> &'static str {
        let path = format!("experiments/scenarios/{}", self.file);
        FILES.iter().find(|(known, _)| *known == path).map_or("", |(_, text)| text)
    }

    /// Its graph, with the calls to the service in trouble marked.
    pub fn model(&self) -> Option<Model> {
        let inputs =
            Inputs::from_edited(self.text(), "", Path::new(""), Seed(1), Default::default());
        let mut model = Model::of(inputs.ok()?);
        for (edge, status) in model.graph.edges.iter().zip(&mut model.status.edges) {
            if model.graph.nodes[edge.to].name == self.trouble {
                status.health = Health::Failing;
            }
        }
        Some(model)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_example_is_a_scenario_with_the_service_that_its_card_marks() {
        for example in EXAMPLES {
            let model = example.model().unwrap_or_else(|| panic!("{}", example.title));
            let is_marked = model.status.edges.iter().any(|edge| edge.health == Health::Failing);
            assert!(is_marked, "{}", example.title);
        }
    }
}
