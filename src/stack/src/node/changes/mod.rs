//! Changes of configuration on every node: takes committed stores, applies its version, and reports
//! to the leader.
//!
//! A node keeps its last store on disk. While it hears no leader it goes on with the version that
//! it has.

mod leader;

use std::collections::BTreeSet;
use std::sync::Arc;

use hms_machine::change::{ChangeId, ChangeRecord, ChangeStep, Notice, RELEASE, Setting};
use hms_machine::{
    AgentEvent, AgentId, CallOutcome, Component, Input, Instant, NodeId, Probe, Record, ServiceId,
    StateSource,
};

use super::message::StackMessage;
use super::{Cx, Node, earlier};
use crate::beliefs::peers::Standing;
use crate::configuration::Configuration;
use crate::document;
use crate::rollout::{
    OpenRequests, Reload, RestartStep, Restarts, RolloutMessage, Status, Store, reload,
};
use leader::Leader;

/// Token of a store on its way to the disk. Nothing waits for it: a node that has lost its store
/// gets it from the leader.
pub(super) const RECORD: u64 = u64::MAX - 16;
/// Samples in one status, which then fits into a datagram.
const SAMPLES_MAX: usize = 250;

/// The state of a node for changes.
#[derive(Clone, Debug)]
pub(super) struct Changes {
    installed: Arc<Configuration>,
    store: Store,
    restarts: Restarts,
    /// Agents that were working when they were stopped: this disk has their state.
    intact: BTreeSet<AgentId>,
    samples: Vec<(ServiceId, f32)>,
    clients: OpenRequests,
    leader: Option<Leader>,
}

impl Changes {
    /// `None` if the configuration is fixed.
    pub(super) fn new(installed: &Arc<Configuration>, records: &[Vec<u8>]) -> Option<Box<Self>> {
        installed.rollout.enabled.then(|| {
            Box::new(Changes {
                installed: Arc::clone(installed),
                store: records
                    .iter()
                    .rev()
                    .find_map(|record| Store::decode(record))
                    .unwrap_or_default(),
                restarts: Restarts::default(),
                intact: BTreeSet::new(),
                samples: Vec::new(),
                clients: OpenRequests::default(),
                leader: None,
            })
        })
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        earlier(self.restarts.deadline(), self.leader.as_ref().map(Leader::deadline))
    }

    pub(super) fn release(&self, node: NodeId) -> u32 {
        self.store.release_of(node)
    }
}

impl Node {
    /// Takes from an input what changes are judged by.
    pub(super) fn observe_for_changes(&mut self, input: &Input<StackMessage>, cx: &mut Cx<'_>) {
        let Some(changes) = &mut self.changes else { return };
        let is_ingress = self.directory.nodes[self.id.index()].edge;
        match *input {
            Input::Booted => self.apply_version(cx),
            Input::Agent { agent, event } => {
                changes.restarts.event(agent, event);
                if event == AgentEvent::Ready
                    && changes.store.rolling_out().is_some()
                    && changes.store.versions.contains_key(&self.id)
                {
                    changes.restarts.prove(agent, cx.now);
                }
            }
            Input::Call(call) if is_ingress => {
                changes.clients.begin(call.id, call.deadline, cx.now)
            }
            Input::CallEnded(end) if is_ingress && end.outcome == CallOutcome::Ok => {
                changes.clients.answered(end.call)
            }
            Input::RequestEnded { agent, outcome, elapsed, .. } => {
                self.sample_latency(
                    agent,
                    if outcome == CallOutcome::Ok {
                        elapsed.as_millis_f64() as f32
                    } else {
                        f32::INFINITY
                    },
                );
            }
            _ => {}
        }
    }

    /// Notes a request for the judge; one that failed or was refused took infinitely long.
    pub(super) fn sample_latency(&mut self, agent: AgentId, millis: f32) {
        let Some(changes) = &mut self.changes else { return };
        if changes.store.rolling_out().is_some()
            && changes.restarts.is_settled()
            && changes.samples.len() < SAMPLES_MAX
        {
            changes.samples.push((self.directory.agents[agent.index()].service, millis));
        }
    }

    pub(super) fn handle_rollout_message(
        &mut self,
        from: NodeId,
        message: RolloutMessage,
        cx: &mut Cx<'_>,
    ) {
        cx.charge(Component::Supervisor);
        match message {
            RolloutMessage::Store { data, .. } => self.handle_store(data, cx),
            RolloutMessage::Status(status) => self.handle_status(from, &status, cx),
            RolloutMessage::Poll(asked) => {
                let Some(changes) = &mut self.changes else { return };
                let status = Status {
                    asked,
                    serial: changes.store.serial,
                    version: changes.store.version_of(self.id).0,
                    is_settled: changes.restarts.is_settled(),
                    failure: changes.restarts.failure(),
                    samples: std::mem::take(&mut changes.samples),
                    losses: changes.clients.take(cx.now),
                };
                send(from, RolloutMessage::Status(status), cx);
            }
        }
    }

    fn handle_store(&mut self, data: Vec<u8>, cx: &mut Cx<'_>) {
        let (id, may_write) = (self.id, !self.is_ingress() && !self.begins_anew());
        let Some(changes) = &mut self.changes else { return };
        let Some(store) = Store::decode(&data).filter(|store| store.serial > changes.store.serial)
        else {
            return;
        };
        let (old, new) = (std::mem::replace(&mut changes.store, store), &changes.store);
        let is_baseline = new.restarts.get(&id).is_some_and(|serial| *serial > old.serial);
        let is_other = old.version_of(id) != new.version_of(id);
        if !is_baseline && !is_other {
            return;
        }
        if may_write {
            cx.persist(data, RECORD);
        }
        let changed = document::difference(
            &self.configuration,
            &document::apply(&changes.installed, new.document_of(id)),
        );
        let restarts = is_baseline
            || old.release_of(id) != new.release_of(id)
            || changed.keys().any(|name| reload(name) == Reload::Restart);
        let agents: Vec<_> = self
            .recovery
            .agents()
            .filter(|agent| restarts && self.assignments.node_of(*agent) == id)
            .collect();
        changes.restarts.begin(&agents, cx.now);
        changes.samples.clear();
        if is_other {
            self.apply_version(cx);
        }
    }

    /// Gives all components the node's version, in one step, and tells the observers.
    fn apply_version(&mut self, cx: &mut Cx<'_>) {
        let Some(Changes { installed, store, .. }) = self.changes.as_deref() else { return };
        self.configuration = Arc::new(document::apply(installed, store.document_of(self.id)));
        self.health_checks.reconfigure(self.configuration.monitoring());
        self.calls.reconfigure(&self.configuration);
        self.requests.reconfigure(&self.configuration, &self.directory);
        let mut document = document::difference(installed, &self.configuration);
        document.insert(RELEASE.to_owned(), Setting::Integer(store.release_of(self.id).into()));
        let version = store.version_of(self.id).0;
        cx.notify(Notice::Applied { version, document });
        if let Some(latest) = &store.latest {
            cx.record(Record::Change(record(latest.change, version, ChangeStep::Applied)));
        }
    }

    /// Whether this node knows of any committed change.
    pub(super) fn has_seen_rollout(&self) -> bool {
        self.changes.as_ref().is_some_and(|changes| changes.store.latest.is_some())
    }

    /// Does what is due.
    pub(super) fn on_changes_timeout(&mut self, cx: &mut Cx<'_>) {
        let Some(changes) = &mut self.changes else { return };
        for (agent, step) in
            changes.restarts.on_timeout(cx.now, |agent| self.assignments.node_of(agent) == self.id)
        {
            match step {
                RestartStep::Drain { is_overdue } => self.drain_for_change(agent, is_overdue, cx),
                RestartStep::Probe => cx.probe(agent, Probe::Work),
                RestartStep::Stop => {
                    if self.recovery.serves(agent)
                        && let Some(changes) = &mut self.changes
                    {
                        changes.intact.insert(agent);
                    }
                    self.dismiss(agent, cx);
                    self.start_again(agent, cx);
                }
            }
        }
        self.poll_nodes(cx);
    }

    /// Takes an agent out of service, unless it is the last of several replicas that works.
    fn drain_for_change(&mut self, agent: AgentId, is_overdue: bool, cx: &mut Cx<'_>) {
        let replicas =
            &self.directory.services[self.directory.agents[agent.index()].service.index()].agents;
        let is_last = replicas.len() > 1
            && replicas
                .iter()
                .all(|one| (self.peers.standing(*one) != Standing::Out) == (*one == agent));
        let may_drain = is_overdue || !is_last;
        if may_drain && let Some(changes) = &mut self.changes {
            changes.restarts.drained(agent);
            self.recovery.drain(agent);
            self.publish_status(cx);
        }
    }

    /// Starts an agent that was stopped for a change, if its process has ended.
    pub(super) fn start_again(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let Some(changes) = &mut self.changes else { return };
        if self.recovery.supervises(agent) {
            return;
        }
        let is_intact = changes.intact.remove(&agent);
        if changes.restarts.stopped(agent) && self.assignments.node_of(agent) == self.id {
            let source = if is_intact || !self.is_stateful(agent) {
                StateSource::Local
            } else {
                self.state_replicas_of(agent)
            };
            self.admit_agents(&[(agent, source)], false, cx);
        }
    }
}

fn send(to: NodeId, message: RolloutMessage, cx: &mut Cx<'_>) {
    cx.send(to, StackMessage::Rollout(Box::new(message)));
}

fn record(change: ChangeId, version: u64, step: ChangeStep) -> ChangeRecord {
    ChangeRecord { change, version: version as u32, step, objection: None }
}
