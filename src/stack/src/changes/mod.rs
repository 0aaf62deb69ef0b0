//! Changes of configuration on every node: takes committed stores, applies its version, and reports
//! to the leader.
//!
//! A node keeps its last store on disk. While it hears no leader it goes on with the version that
//! it has.

mod leader;

use std::sync::Arc;

use hms_machine::change::{ChangeId, ChangeRecord, ChangeStep, Notice, RELEASE, Setting};
use hms_machine::sorted::SortedSet;
use hms_machine::{
    AgentEvent, AgentId, CallOutcome, Context, Directory, Input, Instant, NodeId, Record, ServiceId,
};

use crate::beliefs::peers::{Peers, Standing};
use crate::configuration::Configuration;
use crate::document;
use crate::optimizer::{CpuBudget, Diary};
use crate::rollout::{OpenRequests, Restarts, Status, Store};
pub(crate) use leader::Leader;

/// Token of a store on its way to the disk. Nothing waits for it: a node that has lost its store
/// gets it from the leader.
pub(crate) const RECORD: u64 = u64::MAX - 16;
/// Samples in one status, which then fits into a datagram.
const SAMPLES_MAX: usize = 250;

/// The state of a node for changes.
#[derive(Clone, Debug)]
pub(crate) struct Changes {
    node: NodeId,
    installed: Arc<Configuration>,
    store: Store,
    pub(crate) restarts: Restarts,
    /// Agents that were working when they were stopped: this disk has their state.
    pub(crate) intact: SortedSet<AgentId>,
    samples: Vec<(ServiceId, f32)>,
    clients: OpenRequests,
    /// `None` while the optimizer is off.
    pub(crate) diary: Option<Diary>,
    /// It outlasts the terms in which this node leads.
    pub(crate) planning_cpu: CpuBudget,
    pub(crate) leader: Option<Leader>,
}

impl Changes {
    /// `None` if the configuration is fixed.
    pub(crate) fn new(
        node: NodeId,
        installed: &Arc<Configuration>,
        records: &[Vec<u8>],
        directory: &Directory,
        now: Instant,
    ) -> Option<Box<Self>> {
        installed.rollout.enabled.then(|| {
            Box::new(Changes {
                node,
                installed: Arc::clone(installed),
                store: records
                    .iter()
                    .rev()
                    .find_map(|record| Store::decode(record))
                    .unwrap_or_default(),
                restarts: Restarts::default(),
                intact: SortedSet::new(),
                samples: Vec::new(),
                clients: OpenRequests::default(),
                diary: installed.optimizer.enabled.then(|| Diary::new(node, directory, now)),
                planning_cpu: CpuBudget::new(now),
                leader: None,
            })
        })
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.restarts.deadline().into_iter().chain(self.leader.as_ref().map(Leader::deadline)).min()
    }

    pub(crate) fn release(&self) -> u32 {
        self.store.release_of(self.node)
    }

    /// Whether this node knows of any committed change.
    pub(crate) fn has_seen_any(&self) -> bool {
        self.store.latest.is_some()
    }

    /// Takes from an input what changes are judged by.
    pub(crate) fn observe<M>(&mut self, input: &Input<M>, directory: &Directory, now: Instant) {
        let is_ingress = directory.nodes[self.node.index()].edge;
        match *input {
            Input::Agent { agent, event } => {
                self.restarts.event(agent, event);
                if event == AgentEvent::Ready
                    && self.store.rolling_out().is_some()
                    && self.store.versions.contains_key(&self.node)
                {
                    self.restarts.prove(agent, now);
                }
            }
            Input::Call(call) if is_ingress => self.clients.begin(call.id, call.deadline, now),
            Input::CallEnded(end) if is_ingress && end.outcome == CallOutcome::Ok => {
                self.clients.answered(end.call)
            }
            Input::RequestEnded { agent, outcome, elapsed, .. } => {
                let is_ok = outcome == CallOutcome::Ok;
                let millis = if is_ok { elapsed.as_millis_f64() as f32 } else { f32::INFINITY };
                self.sample_latency(directory.agents[agent.index()].service, millis);
            }
            _ => {}
        }
    }

    /// Notes a request for the judge; one that failed or was refused took infinitely long.
    pub(crate) fn sample_latency(&mut self, service: ServiceId, millis: f32) {
        if self.store.rolling_out().is_some()
            && self.restarts.is_settled()
            && self.samples.len() < SAMPLES_MAX
        {
            self.samples.push((service, millis));
        }
    }

    /// The response to a poll of the leader.
    pub(crate) fn status(&mut self, asked: Instant, now: Instant) -> Status {
        let losses = self.clients.take(now);
        self.diary.iter_mut().for_each(|diary| diary.count(losses, now));
        Status {
            asked,
            serial: self.store.serial,
            version: self.store.version_of(self.node).0,
            is_settled: self.restarts.is_settled(),
            failure: self.restarts.failure(),
            samples: std::mem::take(&mut self.samples),
            losses,
        }
    }

    /// Takes a committed store, and begins the restarts of the local `agents` that it calls for.
    /// Returns whether the node gets another version; `None` if there is no new order for it.
    pub(crate) fn take_store(
        &mut self,
        data: &[u8],
        agents: &[AgentId],
        now: Instant,
    ) -> Option<bool> {
        let id = self.node;
        let store = Store::decode(data).filter(|store| store.serial > self.store.serial)?;
        let old = std::mem::replace(&mut self.store, store);
        let new = &self.store;
        let is_baseline = new.restarts.get(&id).is_some_and(|serial| *serial > old.serial);
        let is_other = old.version_of(id) != new.version_of(id);
        if !is_baseline && !is_other {
            return None;
        }
        let restarts = is_baseline || old.release_of(id) != new.release_of(id);
        self.restarts.begin(if restarts { agents } else { &[] }, now);
        self.samples.clear();
        self.diary.iter_mut().for_each(|diary| diary.forget_traffic(now));
        Some(is_other)
    }

    /// The configuration of the node's version on top of another installed one.
    pub(crate) fn reinstall(&mut self, installed: &Arc<Configuration>) -> Configuration {
        self.installed = Arc::clone(installed);
        document::apply(installed, self.store.document_of(self.node))
    }

    /// The configuration of the node's version. The observers are told that it applies.
    pub(crate) fn apply<M>(&self, cx: &mut Context<'_, M>) -> Configuration {
        let Changes { installed, store, .. } = self;
        let configuration = document::apply(installed, store.document_of(self.node));
        let mut document = document::difference(installed, &configuration);
        // An override that repeats an installed one now wins over others of its rank.
        let overrides = document::overrides(store.document_of(self.node));
        document.extend(overrides.map(|(scope, tunable, value)| {
            (scope.name_of(tunable.name), document::setting(value))
        }));
        document.insert(RELEASE.to_owned(), Setting::Integer(store.release_of(self.node).into()));
        let version = store.version_of(self.node).0;
        cx.notify(Notice::Applied { version, document });
        if let Some(latest) = &store.latest {
            cx.record(Record::Change(record(latest.change, version, ChangeStep::Applied)));
        }
        configuration
    }
}

/// Whether an agent is the last of several replicas that works. Its restart waits for another one.
pub(crate) fn is_last_replica(agent: AgentId, directory: &Directory, peers: &Peers) -> bool {
    let replicas = &directory.services[directory.agents[agent.index()].service.index()].agents;
    replicas.len() > 1
        && replicas.iter().all(|one| (peers.standing(*one) != Standing::Out) == (*one == agent))
}

fn record(change: ChangeId, version: u64, step: ChangeStep) -> ChangeRecord {
    ChangeRecord { change, version: version as u32, step, objection: None }
}
