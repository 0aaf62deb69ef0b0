//! Journal entries: written to the local disk, shipped to state replicas, and acknowledged when
//! enough of them have confirmed.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentEvent, AgentId, Component, Duration, Instant, NodeId, Replication};
use hms_scenario::model::Sync;
use serde::{Deserialize, Serialize};

use super::Driver;
use super::agents::{Phase, ProcessId, ProcessTimer};
use super::disk::Then;
use super::links::Payload;
use super::store::{Entry, Piece, Receipt, Side, Stored, Term};
use crate::control::ToAgent;
use crate::observation::{AgentStep, Observation};
use crate::wire::Blob;

/// What is not confirmed by then is shipped again, as in the simulator.
const RESEND: Duration = Duration::from_millis(200);

/// Each term is that of the process that asks or ships.
#[derive(Clone, Serialize, Deserialize)]
pub(super) enum StateMessage {
    Fetch(Term),
    Offer(Term, Option<Piece>),
    Shipment(Piece),
    /// So many entries are durable. `None`: what comes before the shipment is missing.
    Confirmation(Term, Option<usize>),
}

/// An entry that is not acknowledged yet.
pub(super) struct Unconfirmed {
    /// The request, if it may release its worker.
    releasing: Option<u64>,
    token: u64,
    id: u64,
    /// Length of the journal with it.
    position: usize,
    deadline: Instant,
}

/// What a process has shipped, and what waits for that.
#[derive(Default)]
pub(super) struct ReplicationProgress {
    confirmed: SortedMap<NodeId, usize>,
    under_way: SortedMap<NodeId, Instant>,
    waiting: Vec<Unconfirmed>,
    timer_set: bool,
}

impl Driver {
    fn sync(&self, agent: AgentId) -> Option<Sync> {
        self.setup.service(agent).journal.as_ref().map(|journal| journal.sync)
    }

    pub(super) fn append(
        &mut self,
        agent: AgentId,
        job: u64,
        token: u64,
        content: Blob,
        is_last: bool,
    ) {
        let Some(sync) = self.sync(agent) else {
            return self.process(agent).socket.send(&ToAgent::Result { token, body: None });
        };
        let now = self.now();
        let from = self.store.entries(agent, Side::Own).len();
        let deadline = self.process(agent).jobs.busy.get_mut(&job).map_or(Instant::MAX, |job| {
            job.appended.get_or_insert(now);
            job.deadline
        });
        let service = self.setup.service(agent);
        let most = service.workers as usize + service.queue as usize;
        let process = self.process(agent);
        let releases =
            is_last && process.jobs.busy.get(&job).is_some_and(|job| job.releases_worker);
        if releases && process.replicating.waiting.len() >= most {
            // As in the simulator, it counts as the error of a dependency.
            return self.job_call_ended(agent, job, token, None, false);
        }
        let id = now.as_nanos();
        let piece = Piece { term: self.term(agent), from, entries: vec![Entry { id, content }] };
        let then = Then::Appended(
            self.processes[&agent].id,
            Unconfirmed {
                releasing: releases.then_some(job),
                token,
                id,
                position: from + 1,
                deadline,
            },
        );
        self.write(Some(Stored::Entries(agent, Side::Own, piece)), sync == Sync::Always, then);
        self.continue_replication(agent);
    }

    pub(super) fn flush_journal(&mut self, agent: AgentId) {
        if let Some(Sync::Every(every)) = self.sync(agent) {
            self.write(None, true, Then::Nothing);
            self.after(agent, every, ProcessTimer::Flush);
        }
    }

    /// The local disk has an entry, or has failed.
    pub(super) fn appended(&mut self, agent: AgentId, entry: Unconfirmed, ok: bool) {
        if !ok {
            return self
                .process(agent)
                .socket
                .send(&ToAgent::Result { token: entry.token, body: None });
        }
        let token = entry.token;
        let releasing = entry.releasing;
        self.process(agent).replicating.waiting.push(entry);
        self.acknowledge(agent);
        let newest = self.process(agent).replicating.waiting.last();
        if let Some(job) = releasing.filter(|_| newest.is_some_and(|entry| entry.token == token)) {
            self.release_worker(agent, job);
        }
    }

    /// Acknowledges the entries that are replicated, and ends those whose callers have given up.
    fn acknowledge(&mut self, agent: AgentId) {
        let now = self.now();
        let Replication { replicas, copies, .. } = self.slots[&agent].replication;
        for entry in std::mem::take(&mut self.process(agent).replicating.waiting) {
            let process = self.process(agent);
            let has = |replica: &NodeId| {
                process
                    .replicating
                    .confirmed
                    .get(replica)
                    .is_some_and(|held| *held >= entry.position)
            };
            if replicas.iter().filter(has).count() >= replicas.len().min(copies as usize) {
                process
                    .socket
                    .send(&ToAgent::Result { token: entry.token, body: Some(Blob::default()) });
                self.observe(Observation::Agent(
                    agent,
                    AgentStep::Acknowledged { entry: entry.id },
                ));
            } else if entry.deadline <= now {
                process.socket.send(&ToAgent::Result { token: entry.token, body: None });
            } else {
                process.replicating.waiting.push(entry);
            }
        }
        let replicating = &mut self.process(agent).replicating;
        if let Some(first) = replicating
            .waiting
            .iter()
            .map(|entry| entry.deadline)
            .min()
            .filter(|_| !replicating.timer_set)
        {
            replicating.timer_set = true;
            self.after(agent, RESEND.min(first - now), ProcessTimer::Unconfirmed);
        }
    }

    pub(super) fn still_unconfirmed(&mut self, agent: AgentId) {
        self.process(agent).replicating.timer_set = false;
        self.acknowledge(agent);
        self.continue_replication(agent);
    }

    pub(super) fn replicate(&mut self, agent: AgentId, replication: Replication) {
        self.slots.entry(agent).or_default().replication = replication;
        if let Some(process) = self.processes.get_mut(&agent) {
            process.replicating.under_way.clear();
            self.continue_replication(agent);
        }
    }

    /// Ships what state replicas lack, if acknowledgements wait for them: one shipment at a time to
    /// each.
    pub(super) fn continue_replication(&mut self, agent: AgentId) {
        let now = self.now();
        let rule = self.slots[&agent].replication;
        let all = self.store.entries(agent, Side::Own).len();
        for to in rule.replicas.iter().filter(|_| rule.copies > 0) {
            let replicating = &self.processes[&agent].replicating;
            if replicating.confirmed.get(&to) != Some(&all)
                && replicating.under_way.get(&to).is_none_or(|left| *left + RESEND <= now)
            {
                self.ship(agent, to);
            }
        }
    }

    pub(super) fn ship(&mut self, agent: AgentId, to: NodeId) {
        // Before its state is built, a start would replace good copies with an old journal.
        let built = self
            .processes
            .get_mut(&agent)
            .filter(|process| matches!(process.phase, Phase::Ready | Phase::Stopping));
        let Some(process) = built else { return };
        process.replicating.under_way.insert(to, self.clock.now());
        let from = process.replicating.confirmed.get(&to).copied().unwrap_or(0);
        let piece = Piece {
            term: self.term(agent),
            from,
            entries: self.store.entries(agent, Side::Own)[from..].to_vec(),
        };
        self.send(to, Payload::State(agent, StateMessage::Shipment(piece)));
    }

    pub(super) fn state_message(&mut self, from: NodeId, agent: AgentId, message: StateMessage) {
        self.usage.inputs[Component::Supervisor.index()] += 1;
        match message {
            StateMessage::Fetch(term) => {
                let offer = StateMessage::Offer(term, self.store.best(agent));
                self.write(
                    Some(Stored::Promise(agent, term)),
                    true,
                    Then::Send(from, agent, offer),
                );
            }
            StateMessage::Shipment(piece) => match self.store.receive(agent, &piece) {
                Receipt::Outdated => {}
                Receipt::Gap => self.send(
                    from,
                    Payload::State(agent, StateMessage::Confirmation(piece.term, None)),
                ),
                Receipt::Taken(change) => {
                    let confirmation = StateMessage::Confirmation(
                        piece.term,
                        Some(piece.from + piece.entries.len()),
                    );
                    self.write(change, true, Then::Send(from, agent, confirmation));
                }
            },
            StateMessage::Offer(term, _) | StateMessage::Confirmation(term, _)
                if !self.runs(ProcessId { agent, started: term.started }) => {}
            StateMessage::Offer(_, piece) => self.offered(agent, from, piece),
            StateMessage::Confirmation(_, held) => {
                let replicating = &mut self.process(agent).replicating;
                replicating.under_way.remove(&from);
                let confirmed = replicating.confirmed.entry(from).or_default();
                *confirmed = held.map_or(0, |held| held.max(*confirmed));
                self.notify(
                    agent,
                    AgentEvent::Shipped { to: from, entries: held.unwrap_or(0) as u64 },
                );
                self.acknowledge(agent);
                self.continue_replication(agent);
            }
        }
    }
}
