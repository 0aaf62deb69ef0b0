//! What the voters agree on: the state that the commands of the log build.

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{AgentId, NodeId};
use hms_raft::store::{self, Limits, Reply, Store};

use super::{Change, Registry};

/// A command of the log.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Command {
    /// An agent is to run on another node. It has no effect unless the agent has been moved
    /// `epoch - 1` times: the leader that ordered it did not know of another move.
    Move(Change),
    /// All callers prefer other replicas to this one, or treat it like the others again.
    Avoid {
        /// The replica.
        agent: AgentId,
        /// Whether to prefer others.
        avoid: bool,
    },
    /// These entries go into the registry, unless it has later ones.
    Enter(Registry),
    /// The state of the configuration is replaced, unless the register has a later one.
    Configure {
        /// Greater is later; from 1.
        serial: u64,
        /// The state, which the voters do not read.
        data: Vec<u8>,
    },
    /// A request about sessions and locks.
    Store(store::Command),
}

/// Where agents run that have been moved, which replicas callers avoid, and which hosts there are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Register {
    pub(super) moves: SortedMap<AgentId, (u32, NodeId)>,
    pub(super) avoided: SortedSet<AgentId>,
    pub(super) registry: Registry,
    pub(super) configuration: (u64, Vec<u8>),
    /// The locks of primaries; `None` before the first request.
    pub(super) store: Option<Box<Store>>,
}

impl hms_raft::Command for Command {
    fn bytes(&self) -> u64 {
        match self {
            Command::Move(_) => 13,
            Command::Avoid { .. } => 6,
            Command::Enter(entries) => 5 + entries.bytes(),
            Command::Configure { data, .. } => 11 + data.len() as u64,
            Command::Store(command) => 1 + command.bytes(),
        }
    }
}

impl Register {
    /// Carries a command out. Returns the move that it made.
    pub fn apply(&mut self, command: Command) -> Option<Change> {
        match command {
            Command::Move(change) => {
                let known = self.moves.get(&change.agent).map_or(0, |(epoch, _)| *epoch);
                if known.checked_add(1) != Some(change.epoch) {
                    return None;
                }
                self.moves.insert(change.agent, (change.epoch, change.node));
                Some(change)
            }
            Command::Enter(entries) => {
                self.registry.merge(&entries);
                None
            }
            Command::Configure { serial, data } => {
                if serial > self.configuration.0 {
                    self.configuration = (serial, data);
                }
                None
            }
            Command::Store(command) => {
                self.apply_to_store(&command);
                None
            }
            Command::Avoid { agent, avoid: true } => {
                self.avoided.insert(agent);
                None
            }
            Command::Avoid { agent, avoid: false } => {
                self.avoided.remove(&agent);
                None
            }
        }
    }

    /// Carries out a [`Command::Store`]. Returns the reply to its client.
    pub(super) fn apply_to_store(&mut self, command: &store::Command) -> Option<Reply> {
        // Nobody watches its events.
        let new = || Box::new(Store::new(Limits { events: 1, ..Limits::default() }));
        self.store.get_or_insert_with(new).apply(command)
    }

    /// The last move of each agent that has been moved.
    pub fn moves(&self) -> impl Iterator<Item = Change> {
        self.moves.iter().map(|(agent, (epoch, node))| Change {
            agent: *agent,
            epoch: *epoch,
            node: *node,
        })
    }

    /// The state of the configuration with its serial number, which is 0 before the first change.
    pub fn configuration(&self) -> (u64, &[u8]) {
        (self.configuration.0, &self.configuration.1)
    }

    /// Replicas that callers avoid.
    pub fn avoided(&self) -> &SortedSet<AgentId> {
        &self.avoided
    }

    /// Hosts and state replicas that have changed.
    pub fn registry(&self) -> &Registry {
        &self.registry
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn to(agent: u32, epoch: u32, node: u32) -> Command {
        Command::Move(Change { agent: AgentId(agent), epoch, node: NodeId(node) })
    }

    #[test]
    fn of_two_moves_that_did_not_know_of_each_other_only_the_first_counts() {
        let mut register = Register::default();
        assert!(register.apply(to(7, 1, 2)).is_some());
        assert!(
            register.apply(to(7, 1, 3)).is_none(),
            "decided by a leader that did not know of the first"
        );
        assert!(register.apply(to(7, 3, 4)).is_none());
        assert!(register.apply(to(7, 2, 5)).is_some());
        assert_eq!(
            register.moves().map(|change| (change.epoch, change.node.0)).collect::<Vec<_>>(),
            [(2, 5)]
        );
    }
}
