//! The whole stack in complete scenarios: what is detected, what is healed, and what is not with
//! the mechanism off.

mod alarms;
mod alerts;
mod attempts;
mod autoscaler;
mod blockers;
mod boutique;
mod breakers;
mod calm;
mod changes;
mod checkers;
mod closed_loads;
use super::committed;
mod consensus;
mod correlated;
mod cost;
mod crashes;
mod degraded_hosts;
mod detection;
mod durability;
mod evidence;
mod failed_links;
mod family;
mod hangs;
mod healing;
mod incidents;
mod leaks;
mod learning;
mod leases;
mod lower_bound;
mod mechanisms;
mod metrics;
mod outages;
mod overrides;
mod prices;
mod reconfiguration;
mod restarts;
mod restoration;
mod retries;
mod services;
mod shortcuts;
mod slow;
mod small;
mod stack_faults;
mod switches;
mod undetected;
mod waiting_writes;

use std::sync::Arc;

use hms_machine::Seed;
use hms_stack::Configuration;
use hms_stack::balancing::BalancingChoice;
use hms_trial::{Outcome, Trial};

/// Runs a scenario to its end. A mistake in `scenario` is reported with its place.
fn run(scenario: &str, configuration: Configuration, seed: u64) -> Outcome {
    let document = hms_scenario::parse(scenario, &|_| Err("none".to_owned()));
    let document = document
        .unwrap_or_else(|problems| panic!("{}", problems[0].render("world.toml", scenario)));
    Trial::new(Arc::new(document.scenario), configuration, Seed(seed))
        .run()
        .expect("the run ends by itself")
}

/// The text of a file below `experiments/scenarios`.
fn scenario_file(name: &str) -> String {
    let path = format!("{}/../../experiments/scenarios/{name}.toml", env!("CARGO_MANIFEST_DIR"));
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// The default stack, but that callers learn nothing from their own calls, so that they do not hide
/// what nodes know and do.
fn with_plain_callers() -> Configuration {
    let mut configuration = Configuration::default();
    configuration.breaker.enabled = false;
    configuration.outlier.enabled = false;
    // Nor do they retry so often that no fault is visible to clients.
    configuration.retry_budget.always = true;
    configuration.balancing.choice = BalancingChoice::Random;
    configuration
}

/// `full` with three voters in place of five.
fn full_with_three_voters() -> Configuration {
    let mut configuration = committed::committed("full");
    configuration.coordination.voters = 3;
    configuration
}
