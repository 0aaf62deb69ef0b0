//! Assignments of agents to nodes: those of the deployment, and the moves that leaders have ordered
//! since.
//!
//! Every node keeps a copy of all moves. A move has an *epoch*, one more than the agent's last one.
//! Copies are merged entry by entry: the later epoch wins, and of two moves with the same epoch
//! (two leaders at once, each on its side of a partition) the one to the higher node wins. Merging
//! is commutative, associative and idempotent, so copies agree once they have met, in any order.

use std::borrow::Cow;
use std::sync::Arc;

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{AgentId, Bytes, Directory, Membership, NodeId};

use super::registry::{Change, Registry};
use crate::collections::VecMap;

/// Whether the deployment has a replica in this slot.
pub(crate) fn exists(directory: &Directory, agent: AgentId) -> bool {
    let service = directory.agents[agent.index()].service;
    directory.services[service.index()].agents.last().is_some_and(|last| agent <= *last)
}

/// A move of an agent.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize,
)]
pub(crate) struct Assignment {
    /// How often the agent has been moved.
    pub(crate) epoch: u32,
    /// Where it is to run.
    pub(crate) node: NodeId,
}

/// The moves that a node knows of, and the registry of hosts, which spreads with them.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Moves {
    agents: SortedMap<AgentId, Assignment>,
    registry: Registry,
}

impl Moves {
    /// Size of an entry on the wire: agent, epoch, node.
    const ENTRY_BYTES: u64 = 12;

    /// These moves, of which the voters of the cluster have agreed on each.
    pub(crate) fn of(changes: impl IntoIterator<Item = Change>) -> Moves {
        let assignment = |Change { agent, epoch, node }| (agent, Assignment { epoch, node });
        Moves {
            agents: changes.into_iter().map(assignment).collect(),
            registry: Registry::default(),
        }
    }

    /// The same moves with this registry.
    pub(crate) fn with(self, registry: Registry) -> Moves {
        Moves { registry, ..self }
    }

    /// Adopts the entries of `other` that are newer, and returns the agents whose node has changed,
    /// in order.
    pub(crate) fn merge(&mut self, other: &Moves) -> Vec<AgentId> {
        self.registry.merge(&other.registry);
        let mut changed = Vec::new();
        for (agent, theirs) in &other.agents {
            let ours = self.agents.get(agent);
            if ours.is_none_or(|ours| theirs > ours) {
                self.agents.insert(*agent, *theirs);
                changed.push(*agent);
            }
        }
        changed
    }

    /// How often an agent was moved.
    pub(crate) fn epoch_of(&self, agent: AgentId) -> u32 {
        self.agents.get(&agent).map_or(0, |assignment| assignment.epoch)
    }

    /// Whether this copy contains all entries of `other`, or newer ones.
    pub(crate) fn covers(&self, other: &Moves) -> bool {
        other
            .agents
            .iter()
            .all(|(agent, theirs)| self.agents.get(agent).is_some_and(|ours| ours >= theirs))
            && other.registry.beyond(&self.registry).is_empty()
    }

    /// A checksum of the entries: equal copies have the same, different ones in one of 2^32 cases.
    /// Without entries it is 0.
    pub(crate) fn digest(&self) -> u32 {
        self.agents.iter().fold(0u64, |digest, (agent, assignment)| {
            let word = u64::from(agent.0) << 40
                ^ u64::from(assignment.epoch) << 20
                ^ u64::from(assignment.node.0);
            // Only the upper half of a product depends on all bits of the word.
            (digest ^ word).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(32)
        }) as u32
            ^ self.registry.digest()
    }

    /// Size on the wire.
    pub(crate) fn bytes(&self) -> Bytes {
        Bytes(Self::ENTRY_BYTES * self.agents.len() as u64 + self.registry.bytes())
    }
}

/// The nodes of all agents as one node knows them.
#[derive(Clone, Debug)]
pub(crate) struct Assignments {
    directory: Arc<Directory>,
    moves: Arc<Moves>,
    /// Digest of `moves`, stored because every heartbeat needs it.
    digest: u32,
    /// The slots of the nodes that agents have left or come to; `None` until one has moved.
    changed_slots: Option<Arc<VecMap<NodeId, Vec<AgentId>>>>,
}

impl Assignments {
    /// The assignments of the deployment.
    pub(crate) fn new(directory: Arc<Directory>) -> Self {
        Assignments {
            directory,
            moves: Arc::default(),
            digest: Moves::default().digest(),
            changed_slots: None,
        }
    }

    /// Where an agent is to run.
    #[inline]
    pub(crate) fn node_of(&self, agent: AgentId) -> NodeId {
        // Fast path: most clusters have moved nothing most of the time.
        if self.moves.agents.is_empty() {
            return self.directory.agents[agent.index()].node;
        }
        self.moves
            .agents
            .get(&agent)
            .map_or(self.directory.agents[agent.index()].node, |assignment| assignment.node)
    }

    /// The deployment.
    pub(crate) fn directory(&self) -> &Directory {
        &self.directory
    }

    /// Hosts and state replicas that have changed.
    pub(crate) fn registry(&self) -> &Registry {
        &self.moves.registry
    }

    /// Whether a host belongs to the cluster, by the registry.
    pub(crate) fn membership(&self, node: NodeId) -> Membership {
        self.registry()
            .hosts
            .get(&node)
            .map_or_else(|| self.directory.first_membership(node), |entry| entry.membership)
    }

    /// How often an agent has been moved.
    pub(crate) fn epoch_of(&self, agent: AgentId) -> u32 {
        self.moves.epoch_of(agent)
    }

    /// The agents that are to run on `node`, in order.
    pub(crate) fn agents_of(&self, node: NodeId) -> Cow<'_, [AgentId]> {
        let mut agents = Cow::Borrowed(self.slots_of(node));
        if !agents.iter().all(|agent| exists(&self.directory, *agent)) {
            agents.to_mut().retain(|agent| exists(&self.directory, *agent));
        }
        agents
    }

    /// Whether an agent exists and is to run on `node`.
    pub(crate) fn is_on(&self, agent: AgentId, node: NodeId) -> bool {
        self.node_of(agent) == node && exists(&self.directory, agent)
    }

    /// Whether `node` is to have a process of an agent. While a pod is replaced, that need not be
    /// the node to which calls go.
    pub(crate) fn runs_on(&self, agent: AgentId, node: NodeId) -> bool {
        let pods = self.directory.pods().get(&agent);
        pods.map_or_else(|| self.is_on(agent, node), |hosts| hosts.contains(&node))
    }

    /// The agents of which `node` is to have a process, in order.
    pub(crate) fn processes_of(&self, node: NodeId) -> SortedSet<AgentId> {
        let candidates = self.slots_of(node).iter().chain(self.directory.pods().keys());
        candidates.copied().filter(|agent| self.runs_on(*agent, node)).collect()
    }

    /// Replicas were added or removed.
    pub(crate) fn redeploy(&mut self, directory: &Arc<Directory>) {
        self.directory = Arc::clone(directory);
    }

    /// The agents of `node` with those that an autoscaler may add there, in order.
    pub(crate) fn slots_of(&self, node: NodeId) -> &[AgentId] {
        let changed = self.changed_slots.as_ref().and_then(|slots| slots.get(&node));
        changed.map_or_else(|| self.directory.agents_of(node), Vec::as_slice)
    }

    /// Gives an agent a slot on the node that the moves name now, in place of that on `from`.
    fn change_slot(&mut self, agent: AgentId, from: NodeId) {
        let to = self.node_of(agent);
        let directory = &self.directory;
        let slots = Arc::make_mut(self.changed_slots.get_or_insert_default());
        let at_first = |node| move || directory.agents_of(node).to_vec();
        slots.get_or_insert_with(from, at_first(from)).retain(|other| *other != agent);
        let there = slots.get_or_insert_with(to, at_first(to));
        there.insert(there.partition_point(|other| *other < agent), agent);
    }

    /// Orders an agent to `node`.
    pub(crate) fn move_to(&mut self, agent: AgentId, node: NodeId) {
        let (epoch, from) = (self.epoch_of(agent) + 1, self.node_of(agent));
        Arc::make_mut(&mut self.moves).agents.insert(agent, Assignment { epoch, node });
        self.digest = self.moves.digest();
        self.change_slot(agent, from);
    }

    /// See [`Moves::merge`].
    pub(crate) fn merge(&mut self, moves: &Moves) -> Vec<AgentId> {
        if self.moves.covers(moves) {
            return Vec::new();
        }
        let before: SortedMap<_, _> =
            moves.agents.keys().map(|agent| (*agent, self.node_of(*agent))).collect();
        let changed = Arc::make_mut(&mut self.moves).merge(moves);
        self.digest = self.moves.digest();
        changed.iter().for_each(|agent| self.change_slot(*agent, before[agent]));
        changed
    }

    /// Agents that are on another node in `other`, in order.
    pub(crate) fn differences(&self, other: &Assignments) -> Vec<AgentId> {
        let agents = (0..self.directory.agents.len()).map(AgentId::from_index);
        agents.filter(|agent| self.node_of(*agent) != other.node_of(*agent)).collect()
    }

    /// What has been moved.
    pub(crate) fn moves(&self) -> &Arc<Moves> {
        &self.moves
    }

    /// See [`Moves::digest`].
    pub(crate) fn digest(&self) -> u32 {
        self.digest
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::{AgentPlace, NodePlace, ServiceId, ServicePlace};
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_digest_depends_on_which_agent_was_moved() {
        let digest = |agent| {
            Moves::of([Change { agent: AgentId(agent), epoch: 1, node: NodeId(2) }]).digest()
        };
        let digests: hms_machine::sorted::SortedSet<_> = (0..1000).map(digest).collect();
        assert_eq!(digests.len(), 1000);
    }

    fn directory() -> Arc<Directory> {
        let node = NodePlace { region: 0, zone: 0, edge: false, memory: Bytes::from_mib(1) };
        let agents = (0..6)
            .map(|agent| AgentPlace { service: ServiceId(0), node: NodeId(agent / 2) })
            .collect();
        Arc::new(Directory::new(vec![node; 3], agents, vec![ServicePlace::default()]))
    }

    fn moves(entries: &[(u32, u32, u32)]) -> Moves {
        let entry = |(agent, epoch, node): &(u32, u32, u32)| {
            (AgentId(*agent), Assignment { epoch: *epoch, node: NodeId(*node) })
        };
        Moves { agents: entries.iter().map(entry).collect(), ..Moves::default() }
    }

    #[test]
    fn an_agent_that_was_moved_belongs_to_its_new_node_alone() {
        let mut assignments = Assignments::new(directory());
        assignments.move_to(AgentId(2), NodeId(0));
        assert_eq!(assignments.node_of(AgentId(2)), NodeId(0));
        assert_eq!(*assignments.agents_of(NodeId(0)), [AgentId(0), AgentId(1), AgentId(2)]);
        assert_eq!(*assignments.agents_of(NodeId(1)), [AgentId(3)]);
    }

    #[test]
    fn an_agent_that_came_home_is_listed_once() {
        let mut assignments = Assignments::new(directory());
        assignments.move_to(AgentId(2), NodeId(0));
        assignments.move_to(AgentId(2), NodeId(1));
        assert_eq!(*assignments.agents_of(NodeId(1)), [AgentId(2), AgentId(3)]);
        assert_eq!(*assignments.agents_of(NodeId(0)), [AgentId(0), AgentId(1)]);
    }

    #[test]
    fn the_later_move_wins_and_of_two_at_once_the_one_to_the_higher_node() {
        let mut known = moves(&[(1, 2, 0), (2, 1, 0)]);
        assert_eq!(known.merge(&moves(&[(1, 1, 2), (2, 1, 1)])), [AgentId(2)]);
        assert_eq!(known, moves(&[(1, 2, 0), (2, 1, 1)]));
    }

    fn any_moves() -> impl Strategy<Value = Moves> {
        prop::collection::vec((0u32..6, 0u32..4, 0u32..3), 0..6).prop_map(|entries| {
            let mut moves = Moves::default();
            for (agent, epoch, node) in entries {
                moves.merge(&Moves::of([Change {
                    agent: AgentId(agent),
                    epoch,
                    node: NodeId(node),
                }]));
            }
            moves
        })
    }

    proptest! {
        #[test]
        fn copies_that_have_met_agree_in_whatever_order_they_met(one in any_moves(), two in any_moves(), three in any_moves()) {
            let merged = |parts: [&Moves; 3]| {
                let mut merged = Moves::default();
                for part in parts {
                    merged.merge(part);
                    merged.merge(part);
                }
                merged
            };
            prop_assert_eq!(merged([&one, &two, &three]), merged([&three, &one, &two]));
            let all = merged([&one, &two, &three]);
            prop_assert!(all.covers(&one) && all.covers(&two));
            prop_assert_eq!(all.digest() == one.digest(), all == one);
        }
    }
}
