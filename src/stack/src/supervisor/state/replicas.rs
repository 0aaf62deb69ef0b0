//! Which nodes hold copies of a replica's state, and how many of them a write or a start needs.

use hms_machine::{AgentId, Directory, Membership, NodeId, Replication, StateReplicas};

use super::StateConfiguration;
use crate::beliefs::assignments::Assignments;
use crate::beliefs::peers::Peers;
use crate::beliefs::registry::{Holders, Swap};
use crate::supervisor::placement;

/// The nodes that may hold a copy of an agent's state; a node without one reports that. Where a
/// start has to ask a quorum, these are all of them, because even a suspected node may respond.
/// Otherwise they are those believed alive.
pub(crate) fn sources(
    agent: AgentId,
    state: &StateConfiguration,
    assignments: &Assignments,
    peers: &Peers,
) -> StateReplicas {
    if !state.enabled || !state.ship {
        return StateReplicas::NONE;
    }
    let replicas = holders(agent, state, assignments).nodes;
    // In a cluster of one node, only the own disk has the state.
    if replicas.len() <= 1 && assignments.registry().is_empty() {
        return StateReplicas::NONE;
    }
    let answers = state.answers(replicas.len());
    let asked = replicas.into_iter().filter(|node| answers > 1 || !peers.suspects(*node));
    asked.collect::<StateReplicas>().with_quorum(answers)
}

/// Whether enough of the agent's state replicas can be reached for a start on another node. Such a
/// start would wait for them, and if the old node comes back first, the agent is better off there.
pub(crate) fn is_within_reach(
    agent: AgentId,
    state: &StateConfiguration,
    assignments: &Assignments,
    reached: impl Fn(NodeId) -> bool,
) -> bool {
    let replicas = holders(agent, state, assignments).nodes;
    let found = replicas.iter().filter(|replica| reached(**replica)).count();
    !state.replicates() || found >= state.answers(replicas.len())
}

/// What the acknowledgements of an agent wait for that lives on `home`.
pub(crate) fn replication(
    agent: AgentId,
    home: NodeId,
    state: &StateConfiguration,
    assignments: &Assignments,
) -> Replication {
    let epoch = assignments.epoch_of(agent);
    if !state.replicates() {
        return Replication { epoch, ..Replication::default() };
    }
    let holders = holders(agent, state, assignments);
    // The outgoing host comes last: if there are more than a rule can name, it is the one to do
    // without.
    let replicas: Vec<NodeId> =
        holders.next().into_iter().chain(holders.swap.and_then(|swap| swap.outgoing)).collect();
    // One more state replica, out of one more host, is enough both before and after the change.
    let joint = usize::from(holders.swap.is_some());
    let copies = (state.copies(holders.nodes.len(), replicas.contains(&home)) + joint) as u32;
    Replication {
        replicas: replicas.into_iter().filter(|node| *node != home).collect(),
        copies,
        epoch,
    }
}

/// The state replicas of an agent: those of the registry, or else those of the first deployment.
pub(crate) fn holders(
    agent: AgentId,
    state: &StateConfiguration,
    assignments: &Assignments,
) -> Holders {
    assignments.registry().holders.get(&agent).cloned().unwrap_or_else(|| {
        let directory = assignments.directory();
        let hosts = (0..directory.hosts()).map(NodeId::from_index);
        let first = with_zones(
            hosts.filter(|node| directory.first_membership(*node) == Membership::Member),
            directory,
        );
        let (count, rack_of) = (state.replicas(), |node| directory.rack_of(node));
        Holders {
            version: 0,
            nodes: placement::state_replicas_over_racks(agent, &first, count, rack_of),
            swap: None,
        }
    })
}

/// The change that the state replicas of an agent need next: one of the `available` hosts replaces
/// one that is no member any more, or is added to too few.
pub(crate) fn next_swap(
    agent: AgentId,
    holders: &Holders,
    wanted: usize,
    available: &[NodeId],
    assignments: &Assignments,
) -> Option<Swap> {
    let directory = assignments.directory();
    let stays = |node: &NodeId| assignments.membership(*node) == Membership::Member;
    // One that is down goes first: writes would have to wait for it.
    let outgoing = holders
        .nodes
        .iter()
        .copied()
        .filter(|node| !stays(node))
        .max_by_key(|node| assignments.membership(*node));
    if outgoing.is_none() && holders.nodes.len() >= wanted {
        return None;
    }
    let staying = with_zones(holders.nodes.iter().copied().filter(stays), directory);
    let crowd = |host| placement::crowding(host, &staying, |node| directory.rack_of(node));
    let mut free = with_zones(
        available.iter().copied().filter(|node| !holders.nodes.contains(node)),
        directory,
    );
    let least = free.iter().copied().map(crowd).min()?;
    free.retain(|host| crowd(*host) == least);
    Some(Swap { incoming: *placement::state_replicas(agent, &free, 1).first()?, outgoing })
}

pub(super) fn with_zones(
    nodes: impl IntoIterator<Item = NodeId>,
    directory: &Directory,
) -> Vec<(NodeId, u32)> {
    nodes.into_iter().map(|node| (node, directory.nodes[node.index()].zone)).collect()
}
