//! State of a node's agents: when it is checkpointed and shipped, and which nodes hold copies.

use std::collections::BTreeMap;

use hms_machine::{
    AgentId, Component, Context, Directory, Membership, NodeId, Reading, Replication,
    StateReplicas, StateSource,
};

use super::message::StackMessage;
use crate::beliefs::assignments::Assignments;
use crate::beliefs::peers::Peers;
use crate::configuration::Configuration;
use crate::coordination::{Holders, Swap};
use crate::supervisor::placement;
use crate::supervisor::state::Schedule;

type Cx<'a> = Context<'a, StackMessage>;

/// The state of the stateful agents of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct States(BTreeMap<AgentId, Kept>);

/// How the state of one agent is kept.
#[derive(Clone, Debug)]
struct Kept {
    schedule: Schedule,
    /// Whether a checkpoint was taken here, ever.
    checkpoint: bool,
    /// Entries at the checkpoint that is being written.
    writing: Option<u64>,
    state_replicas_on: Vec<NodeId>,
    filling: Option<Filling>,
}

/// A new state replica that is getting its copy.
#[derive(Clone, Copy, Debug)]
struct Filling {
    node: NodeId,
    /// Of the state replicas.
    version: u32,
    /// Entries that may have been acknowledged without it; known after the next reading.
    entries: Option<u64>,
}

/// The nodes that may hold a copy of an agent's state; a node without one reports that. Where a
/// start has to ask a quorum, these are all of them, because even a suspected node may respond.
/// Otherwise they are those believed alive.
pub(crate) fn sources(
    agent: AgentId,
    configuration: &Configuration,
    assignments: &Assignments,
    peers: &Peers,
) -> StateReplicas {
    let state = &configuration.state;
    if !state.enabled || !state.ship {
        return StateReplicas::NONE;
    }
    let replicas = holders(agent, configuration, assignments).nodes;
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
    configuration: &Configuration,
    assignments: &Assignments,
    reached: impl Fn(NodeId) -> bool,
) -> bool {
    let replicas = holders(agent, configuration, assignments).nodes;
    let found = replicas.iter().filter(|replica| reached(**replica)).count();
    !configuration.state.replicates() || found >= configuration.state.answers(replicas.len())
}

/// The state replicas, if any can be reached; otherwise the state on the own disk.
pub(crate) fn of_state_replicas(sources: StateReplicas) -> StateSource {
    if sources.is_empty() { StateSource::Local } else { StateSource::Replica(sources) }
}

/// What the acknowledgements of an agent wait for that lives on `home`.
pub(crate) fn replication(
    agent: AgentId,
    home: NodeId,
    configuration: &Configuration,
    assignments: &Assignments,
) -> Replication {
    let (state, epoch) = (&configuration.state, assignments.epoch_of(agent));
    if !state.replicates() {
        return Replication { epoch, ..Replication::default() };
    }
    let holders = holders(agent, configuration, assignments);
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
    configuration: &Configuration,
    assignments: &Assignments,
) -> Holders {
    assignments.registry().holders.get(&agent).cloned().unwrap_or_else(|| {
        let directory = assignments.directory();
        let hosts = (0..directory.hosts()).map(NodeId::from_index);
        let first = with_zones(
            hosts.filter(|node| directory.first_membership(*node) == Membership::Member),
            directory,
        );
        let (count, rack_of) = (configuration.state.replicas(), |node| directory.rack_of(node));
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

fn with_zones(
    nodes: impl IntoIterator<Item = NodeId>,
    directory: &Directory,
) -> Vec<(NodeId, u32)> {
    nodes.into_iter().map(|node| (node, directory.nodes[node.index()].zone)).collect()
}

impl States {
    /// Begins to keep the state of an agent that lives on `home` now, or records that its state
    /// replicas have changed.
    pub(crate) fn keep(
        &mut self,
        agent: AgentId,
        home: NodeId,
        configuration: &Configuration,
        assignments: &Assignments,
        cx: &Cx<'_>,
    ) {
        if !configuration.state.enabled {
            return;
        }
        let (directory, holders) =
            (assignments.directory(), holders(agent, configuration, assignments));
        let new = Kept {
            schedule: Schedule::new(0, cx.now),
            checkpoint: false,
            writing: None,
            state_replicas_on: Vec::new(),
            filling: None,
        };
        let kept = self.0.entry(agent).or_insert(new);
        let (zone, hosts) =
            (directory.nodes[home.index()].zone, with_zones(holders.next(), directory));
        kept.state_replicas_on = placement::replicas_beside(
            agent,
            home,
            zone,
            &hosts,
            configuration.state.holders as usize,
        );
        kept.filling = holders.swap.map(|swap| Filling {
            node: swap.incoming,
            version: holders.version,
            entries: None,
        });
    }

    /// The version of the state replicas whose change is complete, now that `node` has so many
    /// entries of the agent.
    pub(crate) fn filled(&self, agent: AgentId, node: NodeId, entries: u64) -> Option<u32> {
        let filling = self.0.get(&agent)?.filling?;
        (filling.node == node && entries >= filling.entries?).then_some(filling.version)
    }

    /// Whether the agent lives here, and has not been dismissed.
    pub(crate) fn keeps(&self, agent: AgentId) -> bool {
        self.0.contains_key(&agent)
    }

    /// The agent lives elsewhere.
    pub(crate) fn forget(&mut self, agent: AgentId) {
        self.0.remove(&agent);
    }

    /// Whether a checkpoint of the agent was taken on this node since it started here.
    pub(crate) fn checkpoint(&self, agent: AgentId) -> bool {
        self.0.get(&agent).is_some_and(|kept| kept.checkpoint)
    }

    /// Takes the lengths of the journals from a reading, and starts the checkpoints and shipments
    /// that are due.
    pub(crate) fn measured(
        &mut self,
        reading: &Reading,
        configuration: &Configuration,
        cx: &mut Cx<'_>,
    ) {
        cx.charge(Component::Supervisor);
        for agent in reading.agents.iter().filter(|agent| agent.ready) {
            let Some(kept) = self.0.get_mut(&agent.agent) else { continue };
            kept.schedule.appended(agent.entries);
            if let Some(filling) = &mut kept.filling {
                filling.entries.get_or_insert(agent.entries);
                cx.ship(agent.agent, filling.node);
            }
            let due = kept.schedule.due(&configuration.state, cx.now);
            if due.checkpoint && kept.writing.is_none() {
                kept.writing = Some(agent.entries);
                cx.checkpoint(agent.agent);
            }
            // Where acknowledgements wait for state replicas, entries are shipped as they come.
            if due.ship && !configuration.state.replicates() {
                kept.state_replicas_on.iter().for_each(|node| cx.ship(agent.agent, *node));
                kept.schedule.shipped(agent.entries, cx.now);
            }
        }
    }

    /// A checkpoint has been written, or not.
    pub(crate) fn checkpointed(&mut self, agent: AgentId, ok: bool, cx: &Cx<'_>) {
        let Some(kept) = self.0.get_mut(&agent) else { return };
        let written = kept.writing.take();
        if ok && let Some(entries) = written {
            kept.checkpoint = true;
            kept.schedule.checkpointed(entries, cx.now);
        }
    }

    /// The process of an agent has ended, and with it a checkpoint that was being written.
    pub(crate) fn ended(&mut self, agent: AgentId) {
        if let Some(kept) = self.0.get_mut(&agent) {
            kept.writing = None;
            kept.filling.iter_mut().for_each(|filling| filling.entries = None);
        }
    }
}
