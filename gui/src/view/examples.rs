//! The examples of the start page.

use std::path::Path;

use hms_inputs::Inputs;
use hms_inputs::built_in::FILES;
use hms_machine::Seed;
use hms_search::Request;

use super::draft::Model;
use super::graph::status::Health;
use super::page::Tab;

/// A built-in scenario on a card.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Example {
    /// Its title.
    pub title: &'static str,
    /// What it shows.
    pub description: &'static str,
    /// The name of its scenario.
    pub name: &'static str,
    /// The service whose calls the card marks.
    pub trouble: &'static str,
    /// The tab of Simulate that shows it best.
    pub tab: Tab,
    /// What its search improves, unless that is as in the command.
    objectives: &'static [&'static str],
    /// The budget of its search, if its trials are too costly for the default one.
    trials: Option<u64>,
}

/// What is left to improve where no request fails.
pub const DETECTION: [&str; 2] = ["time_to_detect", "false_alarms"];

/// All examples, in the order of their cards.
pub const EXAMPLES: [Example; 6] = [
    Example {
        title: "Self-healing",
        description: "Some faults pass, others need a restart. Evolve the stack for both.",
        name: "self-healing",
        trouble: "catalog",
        tab: Tab::Services,
        objectives: &[],
        trials: None,
    },
    Example {
        title: "Retry storm",
        description: "A database is slow for seconds, and retries keep the shop down.",
        name: "retry-storm",
        trouble: "orders-db",
        tab: Tab::Services,
        objectives: &[],
        trials: None,
    },
    Example {
        title: "Online Boutique",
        description: "Ten services, fitted to real traces, under everyday faults.",
        name: "boutique",
        trouble: "catalog",
        tab: Tab::Services,
        objectives: &[],
        trials: None,
    },
    Example {
        title: "Zone outage",
        description: "Nine hosts lose a replica, a host and a zone. Watch detection and recovery.",
        name: "quickstart",
        trouble: "store",
        tab: Tab::Services,
        objectives: &DETECTION,
        trials: Some(200),
    },
    Example {
        title: "Bad deployment",
        description: "A shop in two regions meets a faulty release and a failing service.",
        name: "shop",
        trouble: "catalogue",
        tab: Tab::Services,
        objectives: &[],
        trials: Some(200),
    },
    LEARNING,
];

/// The example in which the online optimizer has something to learn.
pub const LEARNING: Example = Example {
    title: "Online learning",
    description: "Stalls turn into hangs, and the stack tunes its own healing as it runs.",
    name: "stalls-then-hangs",
    trouble: "stock",
    tab: Tab::Learning,
    objectives: &[],
    trials: Some(200),
};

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
        let file = format!("/{}.toml", self.name);
        let is_it =
            |path: &str| path.starts_with("experiments/scenarios/") && path.ends_with(&file);
        FILES.iter().find(|(path, _)| is_it(path)).map_or("", |(_, text)| text)
    }

    /// What its search is asked for.
    pub fn request(&self) -> Request {
        let objectives = self.objectives.iter().map(|name| (*name).to_owned()).collect();
        Request { objectives, trials: self.trials, ..Request::default() }
    }

    /// Its graph, with the calls to the service in trouble marked.
    pub fn model(&self) -> Option<Model> {
        let inputs =
            Inputs::from_edited(self.text(), "", Path::new(""), Seed(1), Default::default());
        let mut model = Model::of(inputs.ok()?);
        for (call, status) in model.graph.calls.iter().zip(&mut model.status.calls) {
            if model.graph.nodes[call.to].name == self.trouble {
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
            let is_marked = model.status.calls.iter().any(|call| call.health == Health::Failing);
            assert!(is_marked, "{}", example.title);
        }
    }
}
