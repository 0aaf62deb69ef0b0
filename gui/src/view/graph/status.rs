//! What the service graph shows on its nodes and calls: of a model, or of a run at an instant.

use std::collections::BTreeSet;

use hms_inspect::session::{Affected, Condition, NodeState, ProcessState, Truth};
use hms_machine::format::{compact, counted};
use hms_machine::{AgentId, CallSource, Instant, NodeId, Reason, ServiceId};
use hms_scenario::model::{Arrivals, Scenario, Target};
use hms_search::{percent, time_text};
use hms_sim::world::{CallCounts, TrafficRow};

use super::Graph;
use crate::view::run::RunView;

/// From these shares of failed calls on, a call is degraded, and failing.
const DEGRADED: f64 = 0.005;
const FAILING: f64 = 0.1;
/// Fewer attempts per call are not worth a label.
const ATTEMPTS_SHOWN: f64 = 1.15;

/// How well something works.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Health {
    /// Nothing is wrong.
    #[default]
    Good,
    /// Some of it fails.
    Degraded,
    /// Much of it fails.
    Failing,
}

/// The state of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Replica {
    /// It is down, paused, hangs or is cut off.
    Down,
    /// It is slow, overloaded, returns errors or was ejected.
    Unhealthy,
    /// It takes no requests yet.
    Starting,
    /// It is ready and healthy.
    Ready,
    /// It is part of a model that has not run.
    Planned,
}

/// What a node shows.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct NodeStatus {
    /// Its replicas, the worst first.
    pub replicas: Vec<Replica>,
    /// A few words: the rate of clients, the latency of a service, or why it fails.
    pub note: String,
    /// The color of its border.
    pub health: Health,
    /// All that is known, for the tooltip.
    pub details: Vec<String>,
}

/// What a call shows.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct CallStatus {
    /// Its attempts as a share of the most that any call has in the run; `None` if unknown.
    pub traffic: Option<f32>,
    /// Its color.
    pub health: Health,
    /// Retries or an open breaker.
    pub label: Option<String>,
    /// All that is known, for the tooltip.
    pub details: Vec<String>,
}

/// The status of all nodes and calls of a graph, in their order.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Status {
    /// Of the nodes.
    pub nodes: Vec<NodeStatus>,
    /// Of the calls.
    pub calls: Vec<CallStatus>,
}

impl Status {
    /// What a scenario states.
    pub fn of_model(graph: &Graph, scenario: &Scenario) -> Status {
        let node = |node: &super::Node| match node.source {
            CallSource::Load(load) => {
                let arrivals = &scenario.loads[load as usize].arrivals;
                let length = scenario.run.duration;
                let note = match arrivals {
                    Arrivals::Closed { clients, .. } => counted(*clients as usize, "client"),
                    open => rate(open.expected(length) / length.as_secs_f64()),
                };
                NodeStatus { note, ..NodeStatus::default() }
            }
            CallSource::Service(id) => {
                let replicas = scenario.services[id.index()].replicas as usize;
                let faults =
                    scenario.faults.iter().filter(|fault| service_of(&fault.target) == Some(id));
                let details: Vec<String> = faults.map(|fault| fault.name.clone()).collect();
                let has_faults = !details.is_empty();
                NodeStatus {
                    replicas: vec![Replica::Planned; replicas],
                    note: if has_faults { counted(details.len(), "fault") } else { String::new() },
                    health: Health::Good,
                    details,
                }
            }
        };
        Status {
            nodes: graph.nodes.iter().map(node).collect(),
            calls: vec![CallStatus::default(); graph.calls.len()],
        }
    }

    /// What happens in a run at an instant, whose truth and affected parts are given.
    pub fn of_run(run: &RunView, at: Instant, truth: &Truth, affected: &[Affected]) -> Status {
        let graph = &run.graph;
        let mut status = Status::of_model(graph, run.chronicle.inputs.scenario());
        for (service, replicas) in replicas(run, truth, affected).into_iter().enumerate() {
            let ready = replicas.iter().filter(|replica| **replica == Replica::Ready).count();
            let details =
                vec![format!("{ready} of {} healthy", counted(replicas.len(), "replica"))];
            status.nodes[service] = NodeStatus { replicas, details, ..NodeStatus::default() };
        }
        if let Some(flow) = run.flow.get() {
            let every = flow.traffic.every;
            let count = run.window.map_or(1, |length| (length / every.as_secs_f64()).ceil() as u64);
            // The end of the run begins no interval.
            let last = run.chronicle.end().as_nanos().saturating_sub(1) / every.as_nanos();
            let first = (at.as_nanos() / every.as_nanos()).min(last) / count * count;
            let count = count.min(last + 1 - first);
            let rows = flow.traffic.rows.iter();
            let row = joined(rows.filter(|row| (first..first + count).contains(&row.index)));
            let seconds = count as f64 * every.as_secs_f64();
            status.add_traffic(graph, &row, seconds, count * flow.attempts_max);
        }
        let open = open_breakers(run, truth);
        for (call, shown) in graph.calls.iter().zip(&mut status.calls) {
            if open.contains(&(graph.nodes[call.from].source, ServiceId::from_index(call.to))) {
                shown.label = Some("breaker open".to_owned());
                shown.health = shown.health.max(Health::Degraded);
            }
        }
        status
    }

    fn add_traffic(&mut self, graph: &Graph, row: &TrafficRow, seconds: f64, attempts_max: u64) {
        let mut received = vec![CallCounts::default(); graph.nodes.len()];
        for (call, shown) in graph.calls.iter().zip(&mut self.calls) {
            let caller = graph.nodes[call.from].source;
            let key = (caller, ServiceId::from_index(call.to));
            let counts = row.calls.get(&key).copied().unwrap_or_default();
            *shown = call_status(counts, seconds, attempts_max);
            let sum = &mut received[call.to];
            sum.attempts += counts.attempts;
            sum.ended += counts.ended;
            sum.failed += counts.failed;
            if let CallSource::Load(_) = caller {
                self.nodes[call.from].note = rate(counts.calls as f64 / seconds);
            }
        }
        for (service, counts) in &row.services {
            let shown = &mut self.nodes[service.index()];
            let calls = received[service.index()];
            if let Some(p99) = counts.latency_p99 {
                shown.note = format!("p99 {}", time_text(p99.as_secs_f64()));
                shown.details.push(format!("{}, as its callers see it", shown.note));
            }
            // A service whose dependency fails is not the cause.
            shown.health = health(calls.failed, calls.ended).min(Health::Degraded);
            if calls.failed > 0
                && shown
                    .replicas
                    .iter()
                    .all(|replica| matches!(replica, Replica::Down | Replica::Starting))
            {
                shown.health = Health::Failing;
                shown.note = "down".to_owned();
                continue;
            }
            let Some((reason, failures)) = counts.failure else { continue };
            shown.details.push(format!("{} attempts failed here: {}", failures, words(reason)));
            let local_health = health(failures, calls.attempts.max(failures));
            shown.health = shown.health.max(local_health);
            if local_health == Health::Failing {
                words(reason).clone_into(&mut shown.note);
            }
        }
    }
}

/// The traffic of several intervals. A service has the highest of its latencies.
fn joined<'a>(rows: impl Iterator<Item = &'a TrafficRow>) -> TrafficRow {
    let mut all = TrafficRow::default();
    for row in rows {
        for (call, counts) in &row.calls {
            let sum = all.calls.entry(*call).or_default();
            sum.calls += counts.calls;
            sum.attempts += counts.attempts;
            sum.ended += counts.ended;
            sum.failed += counts.failed;
            sum.attempts_of_ended += counts.attempts_of_ended;
        }
        for (service, counts) in &row.services {
            let sum = all.services.entry(*service).or_default();
            sum.latency_p99 = sum.latency_p99.max(counts.latency_p99);
            sum.failure = match (sum.failure, counts.failure) {
                (Some((reason, count)), Some((same, more))) if reason == same => {
                    Some((reason, count + more))
                }
                (known, added) => known.into_iter().chain(added).max_by_key(|(_, count)| *count),
            };
        }
    }
    all
}

fn service_of(target: &Target) -> Option<ServiceId> {
    if let Target::Service(id) | Target::Replica(id, _) | Target::RandomReplica(id) = target {
        Some(*id)
    } else {
        None
    }
}

fn rate(per_second: f64) -> String {
    format!("{} /s", compact(per_second))
}

fn health(failed: u64, all: u64) -> Health {
    match failed as f64 / all.max(1) as f64 {
        FAILING.. => Health::Failing,
        DEGRADED.. => Health::Degraded,
        _ => Health::Good,
    }
}

/// A reason in a word or two.
fn words(reason: Reason) -> &'static str {
    match reason {
        Reason::Error => "errors",
        Reason::Late | Reason::Hang | Reason::Down => "timeouts",
        Reason::CallerBulkhead | Reason::Bulkhead => "bulkhead full",
        Reason::ShedDeadline | Reason::ShedDelay | Reason::ShedPriority => "shedding",
        Reason::NotReady => "not ready",
        Reason::Network | Reason::Outage => "unreachable",
        other => other.name(),
    }
}

fn call_status(counts: CallCounts, seconds: f64, attempts_max: u64) -> CallStatus {
    let per_call = counts.attempts_of_ended as f64 / counts.ended.max(1) as f64;
    let attempts = format!("{per_call:.1} attempts per call");
    let failed = counts.failed as f64 / counts.ended.max(1) as f64;
    let mut details = vec![format!("{} calls per second", compact(counts.calls as f64 / seconds))];
    if counts.ended > 0 {
        details.extend([attempts.clone(), format!("{} of the calls fail", percent(failed))]);
    }
    CallStatus {
        traffic: Some(counts.attempts as f32 / attempts_max.max(1) as f32),
        health: health(counts.failed, counts.ended),
        label: (per_call >= ATTEMPTS_SHOWN).then_some(attempts),
        details,
    }
}

/// The replicas of each service, the worst first.
fn replicas(run: &RunView, truth: &Truth, affected: &[Affected]) -> Vec<Vec<Replica>> {
    let places = &run.chronicle.places;
    let mut of_nodes = vec![Replica::Ready; truth.nodes.len()];
    let mut of_agents = vec![Replica::Ready; places.agents.len()];
    for victim in affected {
        let state = match victim.condition {
            Condition::Degraded | Condition::Overloaded | Condition::Slow => Replica::Unhealthy,
            Condition::CutOff | Condition::Stuck | Condition::Halted => Replica::Down,
        };
        let known = match victim.agent {
            Some(agent) => &mut of_agents[agent.index()],
            None => &mut of_nodes[victim.node.index()],
        };
        *known = state.min(*known);
    }
    for (_, agent) in &truth.ejected {
        of_agents[agent.index()] = of_agents[agent.index()].min(Replica::Unhealthy);
    }
    // A replica that was moved has several processes, and the best one counts.
    let mut states = vec![Replica::Down; places.agents.len()];
    for (agent, node, process) in &truth.processes {
        let state = match (truth.nodes[node.index()], process) {
            (NodeState::Down | NodeState::Paused, _) | (_, ProcessState::Down) => Replica::Down,
            (NodeState::Up, ProcessState::Starting) => Replica::Starting,
            (NodeState::Up, ProcessState::Ready) => {
                of_agents[agent.index()].min(of_nodes[node.index()])
            }
        };
        states[agent.index()] = states[agent.index()].max(state);
    }
    let of_service = |(stated, spares): (&Vec<AgentId>, &Vec<AgentId>)| {
        let state = |agent: &AgentId| states[agent.index()];
        // A spare that an autoscaler does not use is no failed replica.
        let used = spares.iter().map(state).filter(|state| *state != Replica::Down);
        let mut all: Vec<Replica> = stated.iter().map(state).chain(used).collect();
        all.sort_unstable();
        all
    };
    places.by_service.iter().zip(&places.spares).map(of_service).collect()
}

/// The callers that stand on a node with an open breaker, and the service that it protects. A
/// breaker belongs to a node, so all its replicas count.
fn open_breakers(run: &RunView, truth: &Truth) -> BTreeSet<(CallSource, ServiceId)> {
    let of_nodes: BTreeSet<(NodeId, ServiceId)> =
        truth.breakers.iter().map(|(node, service, ..)| (*node, *service)).collect();
    let hosts = run.chronicle.topology.hosts();
    let mut open = BTreeSet::new();
    for (node, service) in &of_nodes {
        if let Some(load) = node.index().checked_sub(hosts) {
            open.insert((CallSource::Load(load as u32), *service));
        }
    }
    let ready = truth.processes.iter().filter(|(_, _, state)| *state == ProcessState::Ready);
    for (agent, node, _) in ready {
        let caller = CallSource::Service(run.chronicle.places.agents[agent.index()].service);
        let on_node = of_nodes.range((*node, ServiceId(0))..=(*node, ServiceId(u32::MAX)));
        open.extend(on_node.map(|(_, service)| (caller, *service)));
    }
    open
}
