//! Takes the checkpoints of a node's stateful replicas and ships their entries, as their
//! [`Schedule`] says.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, Component, Context, Instant, NodeId, Reading};

use super::replicas::{holders, with_zones};
use super::{Schedule, StateConfiguration};
use crate::beliefs::assignments::Assignments;
use crate::supervisor::placement;

/// The state of the stateful agents of a node.
#[derive(Clone, Debug, Default)]
pub(crate) struct States(SortedMap<AgentId, Kept>);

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

impl States {
    /// Begins to keep the state of an agent that lives on `home` now, or records that its state
    /// replicas have changed.
    pub(crate) fn keep(
        &mut self,
        agent: AgentId,
        home: NodeId,
        state: &StateConfiguration,
        assignments: &Assignments,
        now: Instant,
    ) {
        let (directory, holders) = (assignments.directory(), holders(agent, state, assignments));
        let new = Kept {
            schedule: Schedule::new(0, now),
            checkpoint: false,
            writing: None,
            state_replicas_on: Vec::new(),
            filling: None,
        };
        let kept = self.0.entry(agent).or_insert(new);
        let (zone, hosts) =
            (directory.nodes[home.index()].zone, with_zones(holders.next(), directory));
        kept.state_replicas_on =
            placement::replicas_beside(agent, home, zone, &hosts, state.holders as usize);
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
    pub(crate) fn measured<M>(
        &mut self,
        reading: &Reading,
        state: &StateConfiguration,
        cx: &mut Context<'_, M>,
    ) {
        cx.charge(Component::Supervisor);
        for agent in reading.agents.iter().filter(|agent| agent.ready) {
            let Some(kept) = self.0.get_mut(&agent.agent) else { continue };
            kept.schedule.appended(agent.entries);
            if let Some(filling) = &mut kept.filling {
                filling.entries.get_or_insert(agent.entries);
                cx.ship(agent.agent, filling.node);
            }
            let due = kept.schedule.due(state, cx.now);
            if due.checkpoint && kept.writing.is_none() {
                kept.writing = Some(agent.entries);
                cx.checkpoint(agent.agent);
            }
            // Where acknowledgements wait for state replicas, entries are shipped as they come.
            if due.ship && !state.replicates() {
                kept.state_replicas_on.iter().for_each(|node| cx.ship(agent.agent, *node));
                kept.schedule.shipped(agent.entries, cx.now);
            }
        }
    }

    /// A checkpoint has been written, or not.
    pub(crate) fn checkpointed(&mut self, agent: AgentId, ok: bool, now: Instant) {
        let Some(kept) = self.0.get_mut(&agent) else { return };
        let written = kept.writing.take();
        if ok && let Some(entries) = written {
            kept.checkpoint = true;
            kept.schedule.checkpointed(entries, now);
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
