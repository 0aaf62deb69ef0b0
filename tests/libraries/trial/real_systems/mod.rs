//! The stacks of whole real systems in whole scenarios: they do what those systems do, and nothing
//! of HMS's own.

mod caches;
mod connections;
mod diagnosis;
mod haproxy_table;
mod kubernetes;
mod mesh_table;
mod pods;
mod proxies;
mod servers;
mod start;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use hms_machine::Seed;
use hms_stack::Configuration;
use hms_trial::{Outcome, StackFiles, StackText, Trial};

fn experiments() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../experiments")
}

/// A built-in stack, or with the ending `.toml` a file of `experiments/stacks/haproxy`.
fn stack_text(name: &str) -> StackText {
    let file = if Path::new(name).extension().is_some() {
        format!("stacks/haproxy/{name}")
    } else {
        format!("stacks/{name}.toml")
    };
    let text = std::fs::read_to_string(experiments().join(&file))
        .unwrap_or_else(|error| panic!("{file}: {error}"));
    StackText { name: file.clone(), identity: file, text }
}

/// The stack of this name with some more lines.
pub(super) fn stack(name: &str, changes: &str) -> Configuration {
    let file = StackText {
        name: "test".to_owned(),
        identity: "test".to_owned(),
        text: format!("extends = \"{name}\"\n{changes}"),
    };
    match StackFiles::read(file, &|_, parent| Ok(stack_text(parent))) {
        Ok(files) => files.configuration().clone(),
        Err(error) => panic!("{}", error.problems[0].render(&error.file.name, &error.file.text)),
    }
}

fn trial(scenario: &str, stack: Configuration, seed: u64) -> Trial {
    let document = hms_scenario::parse(scenario, &|_| Err("none".to_owned()));
    let document = document
        .unwrap_or_else(|problems| panic!("{}", problems[0].render("scenario.toml", scenario)));
    Trial::new(Arc::new(document.scenario), stack, Seed(seed))
}

pub(super) fn run(scenario: &str, stack: Configuration, seed: u64) -> Outcome {
    trial(scenario, stack, seed).run().expect("the run ends by itself")
}

/// One service with three replicas on three hosts and 20 requests a second, measured from 10 s on,
/// with these faults.
fn three_replicas(seconds: u32, faults: &str) -> String {
    format!(
        r#"
version = 1
run = {{ duration = "{seconds}s", warmup = "10s" }}
cluster = {{ nodes = 3 }}
service = [{{ name = "api", replicas = 3, work = "1ms", startup = "2s" }}]
load = [{{ service = "api", arrivals = {{ kind = "regular", rate = "20/s" }}, timeout = "500ms", deadline = "10s" }}]
fault = [{faults}]
"#
    )
}

pub(super) fn error_rate(outcome: &Outcome) -> f64 {
    outcome.objective("client_loss").expect("clients make requests")
}

fn failed(outcome: &Outcome) -> u64 {
    outcome.recorder.loads[0].requests.failed
}

fn attempts(outcome: &Outcome) -> f64 {
    outcome.objective("attempts_per_request").expect("clients make requests")
}
