//! What is wrong with hosts and processes that are up: stuck, slow, degraded, overloaded or cut
//! off, and the fault that causes it.
//!
//! A host at a fifth of its speed is up, and a process that responds to nothing has not ended.
//! [`Truth`] alone does not tell them from healthy ones; this file adds what the faults in progress
//! do to them.

use hms_machine::{AgentId, Cause, NodeId};
use hms_scenario::model::{FaultKind, FaultScope, PartitionShape};
use hms_sim::faults::{FaultId, Schedule, ScheduledFault, Victims};
use hms_sim::services::placement::Placement;

use super::{ProcessState, Truth};

pub use hms_scenario::model::Condition;

/// A host, an ingress node or a process in a condition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Affected {
    /// The host or ingress node.
    pub node: NodeId,
    /// The agent, if it is a process on that host.
    pub agent: Option<AgentId>,
    /// What is wrong with it.
    pub condition: Condition,
    /// The fault that causes it; none if only the stack reports it.
    pub fault: Option<FaultId>,
}

/// Nodes and agents, each with its condition.
pub(super) type Effects = (Vec<(NodeId, Condition)>, Vec<(AgentId, Condition)>);

/// What a fault does, as long as it lasts, to nodes and to agents.
///
/// Faults that act in an instant have no lasting effect here. `hosts` is the number of hosts: the
/// ingress nodes of the loads follow them.
pub fn effects(fault: &ScheduledFault, places: &Placement, hosts: usize) -> Effects {
    let facts = fault.kind.facts();
    let Some(condition) = facts.condition else { return Effects::default() };
    match facts.scope {
        FaultScope::Host | FaultScope::Links | FaultScope::Partition | FaultScope::Load => {
            let nodes = nodes_of(fault, places, hosts);
            (nodes.into_iter().map(|node| (node, condition)).collect(), Vec::new())
        }
        FaultScope::Agent | FaultScope::Replicas | FaultScope::Service => {
            let agents = agents_of(fault, places);
            (Vec::new(), agents.into_iter().map(|agent| (agent, condition)).collect())
        }
    }
}

/// Everything that is in a condition at an instant. Processes that have ended are left out.
pub fn affected(
    schedule: &Schedule,
    places: &Placement,
    truth: &Truth,
    hosts: usize,
) -> Vec<Affected> {
    let mut found = Vec::new();
    let up = || truth.processes.iter().filter(|(.., state)| *state != ProcessState::Down);
    for fault in truth.faults.iter().filter_map(|id| schedule.faults.get(id.index())) {
        let (nodes, mut agents) = effects(fault, places, hosts);
        let of =
            |(node, condition)| Affected { node, agent: None, condition, fault: Some(fault.id) };
        found.extend(nodes.into_iter().map(of));
        agents.sort_unstable_by_key(|(agent, _)| *agent);
        for (agent, node, _) in up() {
            let Ok(place) = agents.binary_search_by_key(agent, |(known, _)| *known) else {
                continue;
            };
            let condition = agents[place].1;
            if condition != Condition::Stuck || is_old(truth, fault, *agent, *node) {
                found.push(Affected {
                    node: *node,
                    agent: Some(*agent),
                    condition,
                    fault: Some(fault.id),
                });
            }
        }
    }
    for (agent, _) in truth.degraded.iter().filter(|(_, cause)| *cause == Cause::Queue) {
        let here = up().filter(|(known, ..)| known == agent);
        found.extend(here.map(|(_, node, _)| Affected {
            node: *node,
            agent: Some(*agent),
            condition: Condition::Overloaded,
            fault: None,
        }));
    }
    found
}

/// Whether a process is one that the fault found running: a hang goes with its process, and the
/// next one is free of it. A fault that begins before the first start of an agent waits for it.
fn is_old(truth: &Truth, fault: &ScheduledFault, agent: AgentId, node: NodeId) -> bool {
    let start = truth.started.iter().find(|(known, place, ..)| (*known, *place) == (agent, node));
    start.is_none_or(|(_, _, at, first)| *first || *at <= fault.start)
}

fn nodes_of(fault: &ScheduledFault, places: &Placement, hosts: usize) -> Vec<NodeId> {
    if let FaultKind::Partition(shape) = &fault.kind {
        return cut_off(shape);
    }
    match &fault.victims {
        Victims::Nodes(nodes) => nodes.clone(),
        Victims::Agents(agents) => {
            let mut nodes: Vec<NodeId> =
                agents.iter().map(|agent| places.agents[agent.index()].node).collect();
            nodes.sort_unstable();
            nodes.dedup();
            nodes
        }
        Victims::Links { from, to, .. } => {
            // The smaller side is the one that a reader looks for.
            if to.len() < from.len() { to.clone() } else { from.clone() }
        }
        Victims::Cluster => (0..hosts).map(NodeId::from_index).collect(),
        // The ingress node of the load.
        Victims::Load(load) => vec![NodeId::from_index(hosts + load)],
        Victims::Service(_) => Vec::new(),
    }
}

fn agents_of(fault: &ScheduledFault, places: &Placement) -> Vec<AgentId> {
    match &fault.victims {
        Victims::Agents(agents) => agents.clone(),
        Victims::Nodes(nodes) => {
            nodes.iter().flat_map(|node| places.agents_of(*node)).copied().collect()
        }
        Victims::Service(service) => places.by_service[service.index()].clone(),
        Victims::Cluster => (0..places.agents.len()).map(AgentId::from_index).collect(),
        Victims::Load(_) | Victims::Links { .. } => Vec::new(),
    }
}

/// The nodes that a partition separates from the larger part of the cluster.
fn cut_off(shape: &PartitionShape) -> Vec<NodeId> {
    match shape {
        PartitionShape::Sides(sides) if sides.len() == 1 => sides[0].clone(),
        PartitionShape::Sides(sides) => {
            let largest = sides
                .iter()
                .enumerate()
                .max_by_key(|(place, side)| (side.len(), *place))
                .map(|(place, _)| place);
            let smaller = sides.iter().enumerate().filter(|(place, _)| Some(*place) != largest);
            smaller.flat_map(|(_, side)| side).copied().collect()
        }
        PartitionShape::OneWay { from: one, to: other }
        | PartitionShape::Partial { one, other } => {
            if other.len() < one.len() {
                other.clone()
            } else {
                one.clone()
            }
        }
        PartitionShape::Isolate(node) => vec![*node],
        PartitionShape::Flapping { shape, .. } => cut_off(shape),
        // Every node reaches some others.
        PartitionShape::MajoritiesRing | PartitionShape::Bridge(_) => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::{Exit, Instant};
    use hms_trial::{Detail, TraceKind, TraceRow};

    use super::*;
    use crate::fixture;
    use crate::session::{Chronicle, TruthIndex};

    const fn seconds(seconds: u64) -> Instant {
        Instant::from_nanos(seconds * 1_000_000_000)
    }

    /// A run in which another fault takes the place of the crash at 12 s, and what was true at an
    /// instant of it.
    fn at(fault: &str, instant: Instant) -> (Chronicle, Truth) {
        let text = fixture::SCENARIO.replace(
            "kind = \"agent_crash\"\nat = \"12s\"\ntarget = { service = \"store\" }",
            fault,
        );
        let inputs = fixture::inputs_with(&text, Vec::new(), 1, Detail::Changes);
        let chronicle = Chronicle::of(&inputs, fixture::run(&inputs));
        let truth = TruthIndex::new(3, 1, &chronicle.trace).at(&chronicle.trace, instant);
        (chronicle, truth)
    }

    fn count(chronicle: &Chronicle, truth: &Truth, condition: Condition) -> Vec<NodeId> {
        let found = affected(&chronicle.schedule, &chronicle.places, truth, 3);
        found
            .iter()
            .filter(|target| target.condition == condition)
            .map(|target| target.node)
            .collect()
    }

    #[test]
    fn a_slow_host_is_slow_as_long_as_its_fault_lasts() {
        let fault =
            "kind = \"slow_cpu\"\nat = \"12s\"\nfor = \"2s\"\nspeed = 0.2\ntarget = { node = 2 }";
        for (instant, expected) in [(11, vec![]), (13, vec![NodeId(2)]), (15, vec![])] {
            let (chronicle, truth) = at(fault, seconds(instant));
            assert_eq!(count(&chronicle, &truth, Condition::Slow), expected, "{instant} s");
        }
    }

    #[test]
    fn a_stuck_process_is_stuck_until_it_is_started_again() {
        let (chronicle, mut truth) = at(
            "kind = \"hang\"\nat = \"12s\"\ntarget = { service = \"store\", replica = 0 }",
            seconds(12),
        );
        let stuck = count(&chronicle, &truth, Condition::Stuck);
        let [node] = stuck[..] else { panic!("{stuck:?}") };
        let agent = chronicle.places.by_service[1][0];
        let row = |kind| TraceRow { at: seconds(13), seq: 0, kind };
        truth.read(&row(TraceKind::AgentDown { agent, node, exit: Exit::Stopped, fault: None }));
        truth.read(&row(TraceKind::AgentStarting { agent, node }));
        truth.read(&row(TraceKind::AgentReady { agent, node }));
        assert_eq!(count(&chronicle, &truth, Condition::Stuck), []);
    }

    #[test]
    fn a_partition_cuts_off_its_smaller_side() {
        let (chronicle, truth) = at(
            "kind = \"agent_crash\"\nat = \"12s\"\ntarget = { service = \"store\" }",
            seconds(8),
        );
        assert_eq!(count(&chronicle, &truth, Condition::CutOff), [NodeId(0)]);
    }

    #[test]
    fn an_agent_whose_queue_is_reported_is_overloaded() {
        use hms_machine::{Record, ServiceId};
        let (chronicle, mut truth) = at(
            "kind = \"agent_crash\"\nat = \"12s\"\ntarget = { service = \"store\" }",
            seconds(5),
        );
        let agent = chronicle.places.by_service[ServiceId(0).index()][0];
        let node = chronicle.places.agents[agent.index()].node;
        let stack_row = |record| TraceRow {
            at: seconds(5),
            seq: 0,
            kind: TraceKind::Stack { node, record, justified: true },
        };
        truth.read(&stack_row(Record::AgentDegraded { agent, cause: Cause::Queue }));
        assert_eq!(count(&chronicle, &truth, Condition::Overloaded), [node]);
        truth.read(&stack_row(Record::AgentHealthy(agent)));
        assert_eq!(count(&chronicle, &truth, Condition::Overloaded), []);
    }
}
