//! The targets of a fault, and their description.

use hms_machine::sort::SharedSort;
use hms_machine::{AgentId, NodeId};
use hms_scenario::model::{FaultKind, PartitionShape, Scenario};
use hms_sim::faults::{ScheduledFault, Victims};
use hms_sim::services::placement::Placement;
use hms_sim::world::{TraceKind, TraceRow};

use super::Down;

/// Hosts that a fault affects, and agents whose callers see errors while it lasts; `trace`: the run
/// in which it occurs, which says where agents lived when it began.
pub fn fault_targets(
    fault: &ScheduledFault,
    scenario: &Scenario,
    places: &Placement,
    trace: &[TraceRow],
) -> (Vec<NodeId>, Vec<AgentId>) {
    let mut down = Down::default();
    trace
        .iter()
        .take_while(|row| row.kind != TraceKind::FaultBegan(fault.id))
        .for_each(|row| down.read(row));
    let home = |agent: AgentId| down.home(agent, places);
    let (nodes, _) = targets_from(fault, scenario, places, &home);
    (nodes, harmed_from(fault, scenario, places, &home))
}

/// The hosts that may be suspected because of this fault, and the agents that may fail because of
/// it. `home` gives the node on which an agent lives.
pub(super) fn targets_from(
    fault: &ScheduledFault,
    scenario: &Scenario,
    places: &Placement,
    home: &dyn Fn(AgentId) -> NodeId,
) -> (Vec<NodeId>, Vec<AgentId>) {
    let all = || (0..scenario.cluster.hosts.len()).map(NodeId::from_index).collect::<Vec<_>>();
    let agents_on = |nodes: &[NodeId]| {
        (0..places.agents.len())
            .map(AgentId::from_index)
            .filter(|agent| nodes.contains(&home(*agent)))
            .collect::<Vec<_>>()
    };
    match (&fault.kind, &fault.victims) {
        (FaultKind::Partition(shape), _) => (partitioned(shape).unwrap_or_else(all), Vec::new()),
        (_, Victims::Nodes(nodes)) => (nodes.clone(), agents_on(nodes)),
        (_, Victims::Agents(agents)) => (Vec::new(), agents.clone()),
        (_, Victims::Service(service)) => (Vec::new(), places.by_service[service.index()].clone()),
        (_, Victims::Links { from, to, .. }) => {
            let mut nodes: Vec<_> = from.iter().chain(to).copied().collect();
            nodes.shared_sort();
            nodes.dedup();
            (nodes, Vec::new())
        }
        (FaultKind::Link(_) | FaultKind::SlowNic { .. }, Victims::Cluster) => (all(), Vec::new()),
        (_, Victims::Cluster) => (all(), agents_on(&all())),
        (_, Victims::Load(_)) => (Vec::new(), Vec::new()),
    }
}

/// Agents whose callers see errors while the fault lasts: those it affects, those on hosts it
/// affects, and those that a load it affects calls.
pub(super) fn harmed_from(
    fault: &ScheduledFault,
    scenario: &Scenario,
    places: &Placement,
    home: &dyn Fn(AgentId) -> NodeId,
) -> Vec<AgentId> {
    let (nodes, mut agents) = targets_from(fault, scenario, places, home);
    if let Victims::Load(load) = fault.victims {
        agents.extend(&places.by_service[scenario.loads[load].service.index()]);
    }
    let all = (0..places.agents.len()).map(AgentId::from_index);
    agents.extend(all.filter(|agent| nodes.contains(&home(*agent))));
    agents.shared_sort();
    agents.dedup();
    agents
}

/// The nodes that a shape names; `None`: all.
fn partitioned(shape: &PartitionShape) -> Option<Vec<NodeId>> {
    match shape {
        PartitionShape::Sides(sides) => Some(sides.concat()),
        PartitionShape::OneWay { from, to } => Some([from.as_slice(), to].concat()),
        PartitionShape::Partial { one, other } => Some([one.as_slice(), other].concat()),
        PartitionShape::Isolate(_) | PartitionShape::MajoritiesRing | PartitionShape::Bridge(_) => {
            None
        }
        PartitionShape::Flapping { shape, .. } => partitioned(shape),
    }
}

/// The kind as it is written in a scenario file.
pub fn kind_name(kind: &FaultKind) -> &'static str {
    kind.facts().name
}

/// Which targets of the scorecard apply to a kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Promise {
    /// Something stops, is cut off or refuses: a failure, to be detected within a second.
    /// Others are degradations as small as a scenario says.
    pub detected: bool,
    /// It is one of crash, pause, slow, leak, disk and zone faults, against which a recovery helps.
    /// A crash loop, an outage, a bad deployment or a gray failure affects each new process like
    /// the old one, and against a surge or a bad network no restart helps.
    pub healed: bool,
}

pub(super) fn victims_text(fault: &ScheduledFault, scenario: &Scenario) -> String {
    match (&fault.kind, &fault.victims) {
        (FaultKind::Partition(shape), _) => partition_text(shape),
        (_, Victims::Nodes(nodes)) => names(nodes),
        (_, Victims::Agents(agents)) => {
            let places = Placement::new(scenario);
            let name = |agent: &AgentId| {
                let place = &places.agents[agent.index()];
                format!(
                    "{}/{}@{}",
                    scenario.services[place.service.index()].name,
                    place.replica,
                    place.node
                )
            };
            agents.iter().map(name).collect::<Vec<_>>().join(" ")
        }
        (_, Victims::Service(service)) => scenario.services[service.index()].name.clone(),
        (_, Victims::Load(load)) => scenario.loads[*load].name.clone(),
        (_, Victims::Links { from, to, both }) => {
            format!("{} {} {}", names(from), if *both { "<->" } else { "->" }, names(to))
        }
        (_, Victims::Cluster) => "cluster".to_owned(),
    }
}

fn partition_text(shape: &PartitionShape) -> String {
    match shape {
        PartitionShape::Sides(sides) => {
            sides.iter().map(|side| names(side)).collect::<Vec<_>>().join(" | ")
        }
        PartitionShape::OneWay { from, to } => format!("{} -x-> {}", names(from), names(to)),
        PartitionShape::Partial { one, other } => format!("{} <-x-> {}", names(one), names(other)),
        PartitionShape::Isolate(node) => format!("{node} | rest"),
        PartitionShape::MajoritiesRing => "majorities ring".to_owned(),
        PartitionShape::Bridge(node) => format!("halves bridged by {node}"),
        PartitionShape::Flapping { shape, .. } => format!("{} (flapping)", partition_text(shape)),
    }
}

fn names(nodes: &[NodeId]) -> String {
    nodes.iter().map(NodeId::to_string).collect::<Vec<_>>().join(" ")
}
