//! The state of an agent at its start, from the local disk or from state replicas, and its
//! checkpoints.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentEvent, AgentId, Duration, Exit, NodeId, StateReplicas, StateSource};

use super::Driver;
use super::agents::{Phase, ProcessTimer};
use super::disk::Then;
use super::links::Payload;
use super::replication::StateMessage;
use super::store::{Piece, Side, Stored, Term};
use crate::control::ToAgent;
use crate::observation::{AgentStep, Observation};
use crate::wire::Blob;

/// As in the simulator: the first wait for state replicas, which doubles; the rounds before a start
/// without a quorum gives up; and the time that the others have after the first copy.
const FETCH_WAIT: Duration = Duration::from_secs(1);
const FETCH_ROUNDS: u32 = 3;
const OTHERS_WAIT: Duration = Duration::from_millis(200);

/// A start that waits for state replicas.
pub(super) struct Fetching {
    replicas: StateReplicas,
    offers: SortedMap<NodeId, Option<Piece>>,
}

impl Fetching {
    fn best(&self) -> Option<(NodeId, Piece)> {
        let copies = self.offers.iter().filter_map(|(from, piece)| Some((*from, piece.as_ref()?)));
        copies
            .max_by_key(|(_, piece)| (piece.term, piece.entries.len()))
            .map(|(from, piece)| (from, piece.clone()))
    }
}

impl Driver {
    pub(super) fn term(&self, agent: AgentId) -> Term {
        Term {
            epoch: self.slots[&agent].replication.epoch,
            started: self.processes[&agent].id.started,
        }
    }

    pub(super) fn load_state(&mut self, agent: AgentId) {
        let stateful = self.setup.service(agent).journal.is_some();
        let process = self.process(agent);
        process.phase = Phase::Loading;
        match process.source {
            _ if !stateful => {
                process.socket.send(&ToAgent::Load { snapshot: None, entries: Vec::new() })
            }
            StateSource::Replica(replicas) => {
                process.phase = Phase::Fetching(Fetching { replicas, offers: SortedMap::new() });
                self.fetch_overdue(agent, 0);
            }
            StateSource::Local | StateSource::Truncated | StateSource::Previous => {
                let change = self.store.replacement(
                    agent,
                    Side::Own,
                    self.term(agent),
                    self.store.entries(agent, Side::Own),
                );
                self.write(Some(change), false, Then::Nothing);
                self.state_built(agent, true);
            }
        }
    }

    /// Continues with what was offered, asks again, or gives up.
    pub(super) fn fetch_overdue(&mut self, agent: AgentId, round: u32) {
        let Phase::Fetching(fetching) = &self.processes[&agent].phase else { return };
        let replicas = fetching.replicas;
        let any_will_do = fetching.replicas.quorum() == 1;
        match fetching.best() {
            Some((from, piece)) if any_will_do => self.install(agent, from, Some(piece)),
            _ if replicas.is_empty() || (any_will_do && round >= FETCH_ROUNDS) => {
                self.process(agent).end(Exit::CorruptState)
            }
            _ => {
                replicas.iter().for_each(|to| {
                    self.send(to, Payload::State(agent, StateMessage::Fetch(self.term(agent))))
                });
                self.after(
                    agent,
                    FETCH_WAIT * (1 << round.min(FETCH_ROUNDS - 1)),
                    ProcessTimer::Fetch { round: round + 1 },
                );
            }
        }
    }

    pub(super) fn offered(&mut self, agent: AgentId, from: NodeId, piece: Option<Piece>) {
        let Phase::Fetching(fetching) = &mut self.process(agent).phase else { return };
        fetching.offers.insert(from, piece);
        let responses = fetching.offers.len();
        let quorum = fetching.replicas.quorum();
        let all = responses == fetching.replicas.len();
        match fetching.best() {
            Some((from, piece)) if all || (quorum > 1 && responses >= quorum) => {
                self.install(agent, from, Some(piece))
            }
            Some(_) if quorum == 1 => {
                self.after(agent, OTHERS_WAIT, ProcessTimer::Fetch { round: 0 })
            }
            // None of those that would know has an entry, so none was ever acknowledged.
            None if all && quorum > 1 => self.install(agent, from, None),
            None if all => self.process(agent).end(Exit::CorruptState),
            Some(_) | None => {}
        }
    }

    fn install(&mut self, agent: AgentId, from: NodeId, piece: Option<Piece>) {
        let entries = piece.map(|piece| piece.entries).unwrap_or_default();
        let change = self.store.replacement(agent, Side::Own, self.term(agent), &entries);
        let process = self.process(agent);
        (process.phase, process.source) =
            (Phase::Loading, StateSource::Replica(StateReplicas::one(from)));
        let then = Then::Built(process.id);
        self.write(Some(change), true, then);
    }

    /// Hands the local state to the process.
    pub(super) fn state_built(&mut self, agent: AgentId, ok: bool) {
        if !ok {
            return self.process(agent).end(Exit::Abnormal);
        }
        let process = &self.processes[&agent];
        let journal = &self.store.journals[&(agent, Side::Own)];
        let (position, snapshot) = journal
            .checkpoints
            .get(usize::from(process.source == StateSource::Previous))
            .cloned()
            .unzip();
        let entries = journal.entries[position.unwrap_or(0)..]
            .iter()
            .map(|entry| entry.content.clone())
            .collect();
        process.socket.send(&ToAgent::Load { snapshot, entries });
        let entries = journal.entries.iter().map(|entry| entry.id).collect();
        self.observe(Observation::Agent(
            agent,
            AgentStep::Rebuilt { entries, source: process.source },
        ));
    }

    pub(super) fn checkpoint(&mut self, agent: AgentId) {
        match self.processes.get(&agent).filter(|process| process.is_ready()) {
            Some(process) => process.socket.send(&ToAgent::Checkpoint),
            None => self.notify(agent, AgentEvent::Checkpointed { ok: false }),
        }
    }

    /// Entries and snapshots come through one socket, so this one stands for exactly the entries so
    /// far.
    pub(super) fn write_checkpoint(&mut self, agent: AgentId, snapshot: Blob) {
        self.write(
            Some(Stored::Checkpoint(agent, snapshot)),
            true,
            Then::Checkpointed(self.processes[&agent].id),
        );
    }
}
