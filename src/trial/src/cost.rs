//! What a trial will cost, estimated before it starts. The figures behind the estimate are
//! measured; it is right within a factor of two or so.

use hms_machine::Distribution;
use hms_scenario::model::{Arrivals, Load, Operation, Scenario};
use hms_stack::Configuration;
use hms_stack::health::HealthMode;

/// Events of a request that makes no calls, and of each call that it makes.
const REQUEST_EVENTS: f64 = 4.0;
const CALL_EVENTS: f64 = 3.0;
/// A client of a closed load needs at least a round trip for a request.
const ROUND_SECONDS_MIN: f64 = 0.001;
/// Events of a node per second with SWIM membership, whatever the size of the cluster.
const SWIM_EVENTS: f64 = 160.0;
/// Bytes of a node, whatever the size of the cluster.
const NODE_BYTES: f64 = 25e3;
/// Bytes for each node that it monitors by heartbeats, and for each interval that it learns of one.
const MONITORED_BYTES: f64 = 700.0;
const INTERVAL_BYTES: f64 = 11.0;
/// Bytes that each node keeps about every other node: with heartbeats, and with SWIM.
const PEER_BYTES: f64 = 1.2;
const MEMBER_BYTES: f64 = 16.0;
/// Bytes that each node keeps about every agent.
const AGENT_BYTES: f64 = 2.1;
/// Bytes of a load, most of them its histograms.
const LOAD_BYTES: f64 = 220e3;
/// Bytes for each pair of a host and a load. All hosts report to all ingress nodes at once.
const REPORT_BYTES: f64 = 1_400.0;

/// The estimated cost of a trial.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Cost {
    /// Events that are dispatched.
    pub events: f64,
    /// Bytes of memory.
    pub memory: f64,
}

impl Cost {
    /// Bytes of a run of a few nodes, most of them the code of the program.
    pub const BASE_BYTES: f64 = 60e6;

    /// Estimates the cost of a run. Faults, retries and queues are not counted.
    pub fn of(scenario: &Scenario, stack: &Configuration) -> Cost {
        let nodes = scenario.cluster.hosts.len() as f64;
        let ingress_nodes = scenario.loads.len() as f64;
        let health = &stack.health;
        let per_second = match health.mode {
            _ if !health.enabled => 0.0,
            HealthMode::Swim => SWIM_EVENTS,
            HealthMode::Heartbeat => {
                let watched_by = f64::from(health.monitors).min(nodes - 1.0) + ingress_nodes;
                // Each heartbeat is sent and received; the rest are timers.
                (2.0 * watched_by + 4.0) / health.heartbeat.as_secs_f64()
            }
        };
        let NodeBytes { per_peer, own } = node_bytes(scenario, stack);
        let efforts = efforts(scenario);
        let requests = |(index, load): (usize, &Load)| {
            scenario.family.highest_peak(index)
                * events_of_load(scenario, load, &efforts[load.service.index()])
        };
        Cost {
            events: nodes * per_second * scenario.run.duration.as_secs_f64()
                + scenario.loads.iter().enumerate().map(requests).sum::<f64>(),
            memory: fixed_bytes(scenario) + nodes * (nodes * per_peer + own),
        }
    }

    /// The number of nodes up to which a run needs no more than so many bytes, if nodes are all
    /// that changes.
    pub fn nodes_within(scenario: &Scenario, stack: &Configuration, memory: f64) -> usize {
        let NodeBytes { per_peer, own } = node_bytes(scenario, stack);
        let free = (memory - fixed_bytes(scenario)).max(0.0);
        // Solves `nodes * (nodes * per_peer + own) = free`.
        (((own * own + 4.0 * per_peer * free).sqrt() - own) / (2.0 * per_peer)) as usize
    }
}

/// Bytes that do not depend on the number of nodes.
fn fixed_bytes(scenario: &Scenario) -> f64 {
    Cost::BASE_BYTES + scenario.loads.len() as f64 * LOAD_BYTES
}

/// The memory of one node.
struct NodeBytes {
    /// What it keeps about each node of the cluster.
    per_peer: f64,
    /// What does not depend on the other nodes: its own state, and that about all agents and loads.
    own: f64,
}

fn node_bytes(scenario: &Scenario, stack: &Configuration) -> NodeBytes {
    let health = &stack.health;
    let swims = health.enabled && health.mode == HealthMode::Swim;
    let agents: f64 =
        scenario.services.iter().map(|service| f64::from(service.most_replicas())).sum();
    let own = NODE_BYTES + agents * AGENT_BYTES + scenario.loads.len() as f64 * REPORT_BYTES;
    if swims {
        return NodeBytes { per_peer: MEMBER_BYTES, own };
    }
    let monitored = if health.enabled { f64::from(health.monitors) } else { 0.0 };
    let heartbeats = scenario.run.duration.as_secs_f64() / health.heartbeat.as_secs_f64();
    let intervals = heartbeats.min(f64::from(health.window));
    NodeBytes {
        per_peer: PEER_BYTES,
        own: own + monitored * (MONITORED_BYTES + intervals * INTERVAL_BYTES),
    }
}

/// Time and events of a request, with all calls that it causes.
#[derive(Clone, Copy, Debug)]
struct Effort {
    events: f64,
    /// Mean work and wait, as if all calls followed each other.
    seconds: f64,
}

/// The workers of each service that are busy on average, as if all calls followed each other.
pub(crate) fn busy_workers(scenario: &Scenario) -> Vec<f64> {
    let busy = |(rates, efforts): (Vec<f64>, Vec<Effort>)| {
        rates.iter().zip(efforts).map(|(rate, effort)| rate * effort.seconds).sum()
    };
    scenario.request_rates().into_iter().zip(efforts(scenario)).map(busy).collect()
}

/// The effort of a request to each operation of each service.
fn efforts(scenario: &Scenario) -> Vec<Vec<Effort>> {
    let mut known: Vec<Option<Vec<Effort>>> = vec![None; scenario.services.len()];
    // The graph has no cycle, so each round finds those whose callees are known.
    while known.iter().any(Option::is_none) {
        for (place, service) in scenario.services.iter().enumerate() {
            known[place] =
                service.operations.iter().map(|operation| effort(operation, &known)).collect();
        }
    }
    known.into_iter().flatten().collect()
}

/// `None` while the effort of a callee is not known.
fn effort(operation: &Operation, known: &[Option<Vec<Effort>>]) -> Option<Effort> {
    let wait = operation.wait.as_ref().map(Distribution::mean);
    let mut total = Effort {
        events: f64::from(u8::from(wait.is_some())),
        seconds: (operation.work.mean() + wait.unwrap_or(0.0)) / 1e9,
    };
    for call in &operation.calls {
        let below = known[call.service.index()].as_ref()?[call.operation];
        let times = f64::from(call.count) * call.chance.get();
        total.events += times * (CALL_EVENTS + below.events);
        total.seconds += times * below.seconds;
    }
    Some(total)
}

/// Events of all requests of a load.
fn events_of_load(scenario: &Scenario, load: &Load, efforts: &[Effort]) -> f64 {
    let mean = |of: fn(Effort) -> f64| {
        load.mix.iter().map(|part| part.share * of(efforts[part.operation])).sum::<f64>()
    };
    let requests = match &load.arrivals {
        Arrivals::Closed { clients, think } => {
            let round = (think.mean() / 1e9 + mean(|effort| effort.seconds)).max(ROUND_SECONDS_MIN);
            f64::from(*clients) * scenario.run.duration.as_secs_f64() / round
        }
        open => open.expected(scenario.run.duration),
    };
    requests * (REQUEST_EVENTS + mean(|effort| effort.events))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use hms_machine::Seed;

    use super::*;
    use crate::Trial;

    fn scenario(text: &str) -> Arc<Scenario> {
        let text = format!("version = 1\nrun.duration = \"20s\"\n{text}");
        Arc::new(
            hms_scenario::parse(&text, &|_| unreachable!("there are no files")).unwrap().scenario,
        )
    }

    #[test]
    fn the_estimated_events_are_those_of_the_run_within_a_factor_of_two() {
        let calls = "[[service]]\nname = \"a\"\nreplicas = 3\ncall = [{ service = \"b\" }]\n\
            [[service]]\nname = \"b\"\nreplicas = 3\n";
        let load = "[[load]]\nservice = \"a\"\narrivals = \"200/s\"\n";
        let operations = r#"service = [
              { name = "a", wait = "20ms", operation = [{ name = "x" }, { name = "y", call = [{ service = "b", count = 20 }] }] },
              { name = "b", wait = "1ms" },
            ]
            load = [{ service = "a", mix = { x = 1, y = 3 }, arrivals = { kind = "closed", clients = 8, think = "10ms" } }]
            cluster.nodes = 3"#;
        let small = format!("[cluster]\nnodes = 3\n{calls}{load}");
        let large = format!("[cluster]\nnodes = 24\n{calls}");
        for text in [small, large, operations.to_owned()] {
            let scenario = scenario(&text);
            let estimated = Cost::of(&scenario, &Configuration::default()).events;
            let found =
                Trial::new(scenario, Configuration::default(), Seed(1)).run().unwrap().events
                    as f64;
            assert!(
                (0.5..2.0).contains(&(estimated / found)),
                "{estimated} estimated, {found} found in\n{text}"
            );
        }
    }

    #[test]
    fn memory_grows_with_the_square_of_the_nodes_and_the_estimate_says_how_many_fit() {
        let stack = Configuration::default();
        let cluster = |nodes: usize| {
            scenario(&format!(
                "[cluster]\nnodes = {nodes}\n[[service]]\nname = \"a\"\nreplicas = 3\n"
            ))
        };
        let of = |nodes: usize| Cost::of(&cluster(nodes), &stack).memory;
        assert!(of(1_000) < 150e6 && of(20_000) > 1.5e9);
        let fit = Cost::nodes_within(&cluster(20_000), &stack, 1e9);
        assert!((0.99e9..=1e9).contains(&of(fit)), "{fit}");
    }
}
