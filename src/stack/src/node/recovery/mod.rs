//! Recovery of a node's own agents: detects failures, chooses and carries out recovery actions, and
//! verifies them.
//!
//! This module connects components that do not depend on each other. The *lifecycle* holds the
//! state of each agent, the *ladder* chooses the next recovery action, the *guard* decides whether
//! it may run now, the supervision *tree* says which siblings are restarted as well, and the *gate*
//! limits how many agents start at the same time.
//!
//! A failure goes through these steps: detected → action chosen (rung) → permitted → process ended,
//! if there is one → started after a backoff → ready → verified by real work → over; or the next
//! rung. If no action on this node helps, the leader is asked to move the agent
//! ([`RecoveryOutcome::Move`]).

mod causes;
mod decision;
mod hangs;
mod hung_starts;
mod isolation;
mod probing;
mod stuck_starts;
mod supervised_agent;
mod timers;
mod trees;
mod usage;

use std::collections::BTreeMap;

use hms_machine::{
    AgentEvent, AgentId, Cause, Component, Context, Directory, Duration, Exit, Instant, NodeId,
    Probe, Reading, Record, Rung, ServiceId, StateReplicas, StateSource,
};

use super::message::StackMessage;
use super::reactions::is_recoverable;
use super::start_times::StartTimes;
use crate::collections::VecMap;
use crate::configuration::Configuration;
use crate::health::monitor::{Disk, Symptom};
use crate::supervisor::guard::{Count, Guard};
use crate::supervisor::ladder::Ladder;
use crate::supervisor::lifecycle::{Advice, Lifecycle, State, Then};
use crate::supervisor::starts::Starts;
use crate::supervisor::tree::{ChildId, ExitReason, Tree};
use supervised_agent::{RecoveryAttempt, SupervisedAgent, leaks};

/// A recovery that the guard refused is asked for again after this, if the guard names no time.
const HELD: Duration = Duration::from_millis(500);

/// The request to move an agent is sent again after this: the message may have been lost, or the
/// leader may have changed.
const ASKED_AGAIN: Duration = Duration::from_secs(1);

type Cx<'a> = Context<'a, StackMessage>;

/// The recovery of the agents of one node.
#[derive(Clone, Debug)]
pub(crate) struct Recovery {
    node: NodeId,
    zone: u32,
    supervised: VecMap<AgentId, SupervisedAgent>,
    trees: VecMap<u32, Tree>,
    /// How often each agent has been isolated here.
    isolations: VecMap<AgentId, u32>,
    /// Name of the tree that was added last; trees are numbered from 1.
    last_tree: u32,
    ladder: Ladder,
    guard: Guard,
    gate: Starts,
}

/// What the node has to ask of the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RecoveryOutcome {
    /// The leader has to find another node: no action here helps, the agent hangs ([`hangs`]), or
    /// its disk is degraded.
    Move(AgentId, Cause),
}

/// Information on which decisions are based.
#[derive(Clone, Copy)]
pub(crate) struct Situation<'a> {
    pub(crate) configuration: &'a Configuration,
    pub(crate) directory: &'a Directory,
    /// Nodes that are believed down, and the number of all nodes, this one included.
    pub(crate) cluster: Count,
    pub(crate) zone: Count,
    /// Healthy replicas of a service as this node believes.
    pub(crate) healthy: &'a dyn Fn(ServiceId) -> Vec<AgentId>,
    /// The nodes that may hold a copy of an agent's state and are believed alive.
    pub(crate) state_replicas: &'a dyn Fn(AgentId) -> StateReplicas,
    /// Whether a start elsewhere would find an agent's state, as this node believes.
    pub(crate) within_reach: &'a dyn Fn(AgentId) -> bool,
    /// Whether writes fail on this disk, and most of an agent's state replicas are on healthy hosts.
    pub(crate) writes_only_elsewhere: &'a dyn Fn(AgentId) -> bool,
    /// Whether a service is believed ready.
    pub(crate) ready: &'a dyn Fn(ServiceId) -> bool,
    /// Whether an agent serves some requests while requests queue on the hosts of all others.
    pub(crate) is_needed: &'a dyn Fn(AgentId, Instant) -> bool,
    /// Whether a checkpoint of an agent was taken here.
    pub(crate) checkpoint: &'a dyn Fn(AgentId) -> bool,
    /// The first deadline after an instant among the requests that an agent has.
    pub(crate) first_deadline: &'a dyn Fn(AgentId, Instant) -> Option<Instant>,
    pub(crate) start_times: &'a StartTimes,
    /// False while an injected fault has stopped the supervisor.
    pub(crate) runs: bool,
    /// Whether the node has no record of an earlier boot.
    pub(crate) is_first_boot: bool,
    /// Whether all hosts monitor each other, so that the leader sees when a replacement is ready.
    pub(crate) monitors_all: bool,
    /// Health of the host's disk.
    pub(crate) disk: &'a dyn Fn() -> Disk,
    /// The faults that the checks report of an agent, and of the disk if it is stateful.
    pub(crate) symptoms: &'a dyn Fn(AgentId) -> Vec<Symptom>,
    /// How long a synthetic request to an agent usually takes here, if one ever got a response.
    pub(crate) work_time: &'a dyn Fn(AgentId) -> Option<Duration>,
}

/// Work of an agent that has ended, and may prove its recovery.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Work {
    /// A real request.
    Request { succeeded: bool },
    /// A synthetic request of the supervisor.
    Probe { succeeded: bool },
}

impl Recovery {
    pub(crate) fn new(directory: &Directory, node: NodeId) -> Self {
        Recovery {
            node,
            zone: directory.nodes[node.index()].zone,
            supervised: VecMap::new(),
            trees: VecMap::new(),
            isolations: VecMap::new(),
            last_tree: 0,
            ladder: Ladder::default(),
            guard: Guard::default(),
            gate: Starts::default(),
        }
    }

    /// The agents that this node supervises.
    pub(crate) fn agents(&self) -> impl Iterator<Item = AgentId> + '_ {
        self.supervised.keys().copied()
    }

    /// Whether this node supervises the agent.
    pub(crate) fn supervises(&self, agent: AgentId) -> bool {
        self.supervised.contains_key(&agent)
    }

    /// Whether the agent works here and no recovery is under way.
    pub(crate) fn serves(&self, agent: AgentId) -> bool {
        self.supervised.get(&agent).is_some_and(|supervised| {
            supervised.lifecycle.admitted()
                && supervised.attempt.is_none()
                && supervised.hang.is_none()
        })
    }

    /// Whether the agent has a process here that works, or has not been found not to.
    pub(crate) fn runs(&self, agent: AgentId) -> bool {
        self.supervised.get(&agent).is_some_and(|supervised| supervised.lifecycle.admitted())
    }

    /// Whether the agent has a process here, in whatever state.
    pub(crate) fn has_process(&self, agent: AgentId) -> bool {
        self.supervised.get(&agent).is_some_and(SupervisedAgent::has_process)
    }

    /// Says whether an agent waits to become the primary of its service, and so takes no calls.
    pub(crate) fn set_standby(&mut self, agent: AgentId, is_standby: bool) {
        if let Some(supervised) = self.supervised.get_mut(&agent) {
            supervised.is_standby = is_standby;
        }
    }

    /// Says which agents cannot acknowledge a write, and so take no calls.
    pub(crate) fn note_blocked_writes(&mut self, cannot_write: impl Fn(AgentId) -> bool) {
        for (agent, supervised) in self.supervised.iter_mut() {
            supervised.cannot_write = cannot_write(*agent);
        }
    }

    /// Whether the agent has to prove that it works.
    pub(crate) fn on_trial(&self, agent: AgentId) -> bool {
        self.supervised.get(&agent).is_some_and(|supervised| supervised.lifecycle.on_trial())
    }

    /// The agents that may be sent calls.
    pub(crate) fn ready(&self) -> impl Iterator<Item = AgentId> {
        self.supervised
            .iter()
            .filter(|(_, supervised)| supervised.is_ready())
            .map(|(agent, _)| *agent)
    }

    /// Reports an agent as not ready from now on, because it is about to be dismissed.
    pub(crate) fn drain(&mut self, agent: AgentId) {
        if let Some(supervised) = self.supervised.get_mut(&agent) {
            supervised.is_draining = true;
        }
    }

    /// Takes agents in: those of one service get one common supervisor. Each is started with its
    /// state from `source`; one that was `moved` here has to prove that it works.
    pub(crate) fn admit(
        &mut self,
        agents: &[(AgentId, StateSource)],
        moved: bool,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) {
        let mut by_service: BTreeMap<ServiceId, Vec<(AgentId, StateSource)>> = BTreeMap::new();
        for (agent, source) in
            agents.iter().filter(|(agent, _)| !self.supervised.contains_key(agent))
        {
            by_service
                .entry(situation.directory.agents[agent.index()].service)
                .or_default()
                .push((*agent, *source));
        }
        for (service, agents) in by_service {
            let names: Vec<_> = agents.iter().map(|(agent, _)| *agent).collect();
            let tree = self.add_tree(&names, situation, cx);
            for (position, (agent, source)) in agents.into_iter().enumerate() {
                // The root is 0, its children follow in order.
                let child = ChildId(position as u32 + 1);
                let supervised = SupervisedAgent {
                    service,
                    lifecycle: if moved {
                        Lifecycle::moved_here()
                    } else {
                        Lifecycle::registered()
                    },
                    probes: probing::probes_for(
                        service,
                        situation.is_first_boot && !moved,
                        situation,
                        cx,
                    ),
                    tree: (tree, child),
                    source,
                    attempt: moved.then_some(RecoveryAttempt {
                        rung: Rung::Relocate,
                        cause: Cause::NodeDown,
                        judge_at: None,
                    }),
                    attempts_made: u32::from(moved),
                    held: None,
                    hang: None,
                    start_liveness: hung_starts::StartLiveness::default(),
                    errors_tolerated_until: Instant::ZERO,
                    spared_until: Instant::ZERO,
                    isolated: None,
                    with_sibling: false,
                    is_draining: false,
                    cannot_write: false,
                    is_standby: situation.directory.leases().contains_key(&service),
                    degraded_by: None,
                    disk_degraded_since: None,
                    leave_disk_at: None,
                    usage: usage::Usage::default(),
                    prove_at: None,
                    stop_at: None,
                    ask_at: None,
                    refused: None,
                };
                self.supervised.insert(agent, supervised);
                self.gate.ask(
                    agent,
                    situation.directory.services[service.index()].needs.clone(),
                    cx.now,
                );
            }
        }
        self.open_gate(situation, cx);
    }

    /// Stops supervising an agent that is to run on another node, and stops its process.
    pub(crate) fn dismiss(&mut self, agent: AgentId, situation: Situation<'_>, cx: &mut Cx<'_>) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        supervised.lifecycle.relocated();
        if supervised.lifecycle.stop(Then::Ended) == Advice::Stop {
            cx.stop(agent, situation.configuration.supervisor_of(supervised.service).shutdown);
        }
        supervised.attempt = None;
        supervised.held = None;
        self.ladder.release(agent);
        self.guard.ended(agent);
        self.gate.ended(agent);
        self.leave_tree(agent, situation, cx);
        if self.supervised.get(&agent).is_none_or(|supervised| !supervised.has_process()) {
            self.remove(agent);
        }
        self.open_gate(situation, cx);
    }

    /// A short way for most events: takes the response to a probe if it can change neither a state
    /// nor a deadline. Returns false if the event needs [`Recovery::event`].
    pub(crate) fn take_routine_response(&mut self, agent: AgentId, event: AgentEvent) -> bool {
        let AgentEvent::Probed { probe, ok, .. } = event else { return false };
        let Some(supervised) = self.supervised.get_mut(&agent) else { return false };
        let is_routine = supervised.probes.is_none() && !supervised.lifecycle.on_trial();
        if is_routine && probe == Probe::Liveness && ok {
            supervised.lifecycle.handle_response();
        }
        is_routine
    }

    /// Handles an event of an agent's process. `poisoned`: its crash has led to a quarantine.
    pub(crate) fn event(
        &mut self,
        agent: AgentId,
        event: AgentEvent,
        poisoned: bool,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) -> Vec<RecoveryOutcome> {
        cx.charge(Component::Supervisor);
        let mut outcomes = Vec::new();
        self.update_probes(agent, event, situation, cx);
        match event {
            AgentEvent::Ready => self.is_ready(agent, situation, cx),
            AgentEvent::Exited(exit) => {
                self.exited(agent, exit, poisoned, situation, cx, &mut outcomes)
            }
            AgentEvent::Probed { probe: Probe::Liveness, ok: true, .. } => {
                if let Some(supervised) = self.supervised.get_mut(&agent) {
                    supervised.lifecycle.handle_response();
                }
            }
            AgentEvent::Probed { probe: Probe::Work, ok, .. } => {
                self.on_work_ended(agent, Work::Probe { succeeded: ok }, situation, cx)
            }
            // Other probe results go to the checks only; checkpoints and copies are handled by
            // `state`.
            AgentEvent::Probed { .. }
            | AgentEvent::Checkpointed { .. }
            | AgentEvent::Shipped { .. } => {}
        }
        outcomes
    }

    fn is_ready(&mut self, agent: AgentId, situation: Situation<'_>, cx: &mut Cx<'_>) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        // Somebody else has started a replica that this node had seen fail.
        if matches!(supervised.lifecycle.state(), State::Failed | State::Waiting { .. }) {
            supervised
                .lifecycle
                .start(&situation.configuration.supervisor_of(supervised.service), cx.now);
        }
        // The event may have crossed with an order to stop.
        if !matches!(supervised.lifecycle.state(), State::Starting { .. }) {
            return;
        }
        let supervisor = &situation.configuration.supervisor_of(supervised.service);
        let proving = supervised.lifecycle.ready(supervisor, cx.now);
        let (tree, child) = supervised.tree;
        supervised.source = StateSource::Local;
        if proving {
            // Where the time of its work is not known, it may be long. A process that is stuck does
            // not respond to liveness probes either.
            let patience = (situation.work_time)(agent)
                .map(|usual| usual.mul_f64(situation.configuration.checks.latency_ratio));
            supervised
                .lifecycle
                .works_until(cx.now.saturating_add(patience.unwrap_or(supervisor.start_timeout)));
            cx.probe(agent, Probe::Work);
        } else if supervised.attempt.is_some() {
            self.on_recovered(agent, situation, cx);
        }
        self.gate.ended(agent);
        self.update_tree(tree, situation, cx, |tree, now, actions| {
            tree.started(child, now, actions)
        });
    }

    /// A request or a work probe of an agent has ended.
    pub(crate) fn on_work_ended(
        &mut self,
        agent: AgentId,
        work: Work,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        let supervisor = &situation.configuration.supervisor_of(supervised.service);
        let proven = match work {
            Work::Probe { succeeded: true } => supervised.lifecycle.proven(supervisor, cx.now),
            Work::Request { succeeded: true } => supervised.lifecycle.worked(supervisor, cx.now),
            Work::Probe { succeeded: false } => {
                supervised.lifecycle.erred();
                // It may have been the first request after a start. Verification fails when its
                // time is over, not at the first failed probe.
                if matches!(supervised.lifecycle.state(), State::Verifying { .. }) {
                    supervised.prove_at = Some(cx.now.saturating_add(supervisor.probe_every));
                }
                false
            }
            // A request may fail because of a service that the agent calls.
            Work::Request { succeeded: false } => false,
        };
        if proven {
            self.on_recovered(agent, situation, cx);
        }
    }

    /// The agent has recovered.
    fn on_recovered(&mut self, agent: AgentId, situation: Situation<'_>, cx: &mut Cx<'_>) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        self.guard.ended(agent);
        self.ladder.verified(&situation.configuration.ladder, agent);
        // Findings of the checks during verification have not been acted upon yet.
        supervised.held = supervised.degraded_by.map(|cause| (cx.now.saturating_add(HELD), cause));
        (supervised.refused, supervised.prove_at) = (None, None);
        if let Some(attempt) = supervised.attempt.take() {
            cx.record(Record::RecoveryVerified {
                agent,
                rung: attempt.rung,
                attempt: supervised.attempts_made,
            });
        }
        supervised.attempts_made = 0;
    }

    fn exited(
        &mut self,
        agent: AgentId,
        exit: Exit,
        poisoned: bool,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
        outcomes: &mut Vec<RecoveryOutcome>,
    ) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        let before = supervised.lifecycle.state();
        supervised.hang = None;
        (supervised.degraded_by, supervised.prove_at, supervised.stop_at) = (None, None, None);
        let news = supervised
            .lifecycle
            .exited(&situation.configuration.supervisor_of(supervised.service), cx.now);
        self.gate.ended(agent);
        let cause = match (exit, before) {
            _ if poisoned => Cause::Poison,
            (Exit::OutOfMemory, _) => Cause::OutOfMemory,
            (Exit::CorruptState, _) => Cause::CorruptState,
            (Exit::Abnormal | Exit::Stopped, State::Starting { .. }) => Cause::StartFailed,
            (Exit::Abnormal | Exit::Stopped, State::Verifying { .. }) => Cause::Unverified,
            (Exit::Abnormal | Exit::Stopped, _) => Cause::Crash,
        };
        // The reason for which it was stopped is more exact than the way in which it ended.
        let cause = match supervised.held.take() {
            Some((_, stopped_for)) if !news => stopped_for,
            Some(_) | None => cause,
        };
        if news {
            cx.record(Record::AgentFailed { agent, cause });
            self.fail_attempt(agent, cx);
        }
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        match supervised.lifecycle.state() {
            State::Failed if !situation.configuration.supervisor.enabled => {}
            State::Failed if std::mem::take(&mut supervised.with_sibling) => {
                let (tree, child) = supervised.tree;
                self.update_tree(tree, situation, cx, |tree, now, actions| {
                    tree.exit(child, ExitReason::Abnormal, now, actions)
                });
            }
            State::Failed => match supervised.attempt {
                // It was ended as part of a recovery attempt, which goes on.
                Some(attempt) if !news => {
                    self.continue_attempt(agent, attempt, situation, cx, outcomes)
                }
                Some(_) | None => self.decide(agent, cause, situation, cx, outcomes),
            },
            State::Ended => {
                self.remove(agent);
            }
            State::Registered
            | State::Starting { .. }
            | State::Verifying { .. }
            | State::Running(_)
            | State::Degraded(_)
            | State::Stopping { .. }
            | State::Waiting { .. }
            | State::Relocating { .. }
            | State::Isolated => {}
        }
        self.open_gate(situation, cx);
    }

    /// The current recovery attempt has failed.
    fn fail_attempt(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        if let Some(attempt) = supervised.attempt.take() {
            self.guard.ended(agent);
            cx.record(Record::RecoveryFailed { agent, rung: attempt.rung });
        }
    }

    /// A check reports that a running local agent is degraded.
    pub(crate) fn report_degraded(
        &mut self,
        agent: AgentId,
        cause: Cause,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) -> Vec<RecoveryOutcome> {
        let mut outcomes = Vec::new();
        let Some(supervised) = self.supervised.get_mut(&agent) else { return outcomes };
        supervised.degraded_by = Some(cause);
        let runs = matches!(supervised.lifecycle.state(), State::Running(_) | State::Degraded(_));
        if runs
            && (supervised.attempt.is_none() || (supervised.waits_out_fault() && leaks(cause)))
            && supervised.held.is_none()
            && situation.configuration.supervisor.enabled
        {
            supervised.lifecycle.judged(true);
            self.decide(agent, cause, situation, cx, &mut outcomes);
        }
        outcomes
    }

    /// Takes the resource use of the agents from a reading of the host.
    pub(crate) fn measured(&mut self, reading: &Reading, directory: &Directory, now: Instant) {
        for agent in reading.agents.iter().filter(|agent| agent.running) {
            let Some(supervised) = self.supervised.get_mut(&agent.agent) else { continue };
            let free = reading.memory_capacity.saturating_sub(reading.memory_used);
            let base = directory.services[supervised.service.index()].memory;
            supervised.usage.observe(agent, base, free, now);
        }
    }

    /// Why the checks report a local agent as degraded; `None` if they do not.
    pub(crate) fn degraded_by(&self, agent: AgentId) -> Option<Cause> {
        self.supervised.get(&agent)?.degraded_by
    }

    /// The checks report that a local agent is healthy again.
    pub(crate) fn report_healthy(
        &mut self,
        agent: AgentId,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        supervised.lifecycle.judged(false);
        // The disk may have recovered while the agent has a fault of its own, or the reverse.
        let symptoms = (situation.symptoms)(agent).into_iter();
        let remaining = symptoms.map(|symptom| symptom.cause).find(|cause| is_recoverable(*cause));
        supervised.degraded_by = remaining;
        if supervised.lifecycle.admitted() {
            let may_act = supervised.attempt.is_none() || supervised.waits_out_fault();
            supervised.held =
                remaining.filter(|_| may_act).map(|cause| (cx.now.saturating_add(HELD), cause));
        }
        if (situation.disk)() == Disk::Healthy {
            supervised.disk_degraded_since = None;
        }
        let has_passed =
            |attempt: RecoveryAttempt| situation.persists(agent, attempt.cause).is_none();
        if supervised.waits_out_fault() && supervised.attempt.is_some_and(has_passed) {
            self.on_recovered(agent, situation, cx);
        }
    }
}
