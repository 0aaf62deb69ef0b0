//! Passes the events of processes and the findings of the checks to the supervisor.

use hms_machine::{AgentEvent, AgentId, Component, Exit, Probe, StackFault, StateSource};

use super::message::StackMessage;
use super::{Cx, Node};
use crate::Configuration;
use crate::beliefs::is_disk_cause;
use crate::health::monitor::Finding;
use crate::supervisor::recovery::{Recovery, Situation};
use crate::supervisor::{crashes, state};

impl Node {
    /// Calls `decide` with the recovery and the information that it needs for decisions.
    pub(super) fn with_situation<T>(
        &mut self,
        decide: impl FnOnce(&mut Recovery, &Situation<'_>) -> T,
    ) -> T {
        let directory = &*self.directory;
        let situation = Situation {
            node: self.id,
            configuration: self.configuration.supervision(),
            directory,
            peers: &self.peers,
            assignments: &self.assignments,
            states: &self.states,
            runs: !self.suffers(StackFault::SupervisorDead),
            is_first_boot: !self.life.remembered,
            monitors_all: self.watch.monitors_all(),
            symptoms: &|agent| {
                let service = directory.agents[agent.index()].service;
                self.health_checks.symptoms(agent, directory.services[service.index()].stateful)
            },
            work_time: &|agent| self.health_checks.work_time(agent),
            serves_some: &|agent, now| self.requests.serves_some(agent, now),
            latest_deadline: &|agent| self.requests.latest_deadline(agent),
            first_deadline: &|agent, after| self.requests.first_deadline(agent, after),
        };
        let decided = decide(&mut self.recovery, &situation);
        // A dead supervisor sets no timers.
        self.recovery_at =
            if situation.runs { self.recovery.deadline(situation.configuration) } else { None };
        decided
    }

    /// Sends the local supervisor's move requests to the leader, and publishes this node's status.
    pub(super) fn follow_recovery(&mut self, cx: &mut Cx<'_>) {
        for (agent, cause) in self.recovery.take_move_requests() {
            // A request that the leader still holds would undo a cancellation.
            if is_disk_cause(cause) && !self.assignments.is_on(agent, self.id) {
                continue;
            }
            // The order may arrive just after the stall has passed.
            if self.recovery.is_hung(agent) {
                self.hand_overs.allow_cancellation(agent);
            }

            match self.cluster.leader(cx.now).filter(|leader| *leader != self.id) {
                Some(leader) => cx.send(leader, StackMessage::Move { agent, cause }),
                None => self.cluster.handle_move_request(agent, cause, self.id, cx.now),
            }
        }

        self.publish_status(cx);
        self.lead_cluster(cx);
    }

    /// Begins to supervise agents. `moved`: they come from another node, and have to prove that
    /// they work.
    pub(super) fn admit_agents(
        &mut self,
        agents: &[(AgentId, StateSource)],
        moved: bool,
        cx: &mut Cx<'_>,
    ) {
        agents.iter().for_each(|(agent, _)| self.keep_state(*agent, cx));
        self.with_situation(|recovery, situation| recovery.admit(agents, moved, situation, cx));
    }

    /// Starts agents that waited for services of other nodes, if those are ready now.
    pub(super) fn start_waiting(&mut self, cx: &mut Cx<'_>) {
        if self.recovery.waits() {
            self.with_situation(|recovery, situation| recovery.proceed(situation, cx));
        }
    }

    /// Stops an agent that is no longer wanted here.
    pub(super) fn dismiss(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        self.hand_overs.end(agent);
        self.states.forget(agent);
        self.health_checks.forget(agent);
        self.with_situation(|recovery, situation| recovery.dismiss(agent, situation, cx));
    }

    /// Sets where the state of a stateful agent is shipped, and what its acknowledgements wait for.
    /// A leaving one keeps its rule: with the new epoch, it could not be fenced off.
    pub(super) fn keep_state(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let configuration = &self.configuration.state;
        if self.is_stateful(agent) && configuration.enabled {
            self.states.keep(agent, self.id, configuration, &self.assignments, cx.now);
            if self.hand_overs.departure(agent).is_none() {
                let rule = state::replication(agent, self.id, configuration, &self.assignments);
                cx.replicate(agent, rule);
            }
        }
    }

    /// The state replicas of an agent as the source of its state, if it has any that can be reached.
    pub(super) fn state_replicas_of(&self, agent: AgentId) -> StateSource {
        if !self.is_stateful(agent) {
            return StateSource::Local;
        }
        let copies =
            state::sources(agent, &self.configuration.state, &self.assignments, &self.peers);
        if copies.is_empty() { StateSource::Local } else { StateSource::Replica(copies) }
    }

    /// Has the agents reviewed that these findings concern.
    pub(super) fn act_on_findings(&mut self, findings: Vec<Finding>, cx: &mut Cx<'_>) {
        for finding in self.unless_supervisor_is_dead(findings) {
            let agents = match finding {
                Finding::Degraded(agent, _) | Finding::Healthy(agent) => vec![agent],
                // Callers avoid a degraded host by themselves, but state needs its disk.
                Finding::Node => {
                    self.recovery.agents().filter(|id| self.is_stateful(*id)).collect()
                }
            };
            for agent in agents {
                self.with_situation(|recovery, situation| recovery.review(agent, situation, cx));
            }
            self.follow_recovery(cx);
        }
        self.publish_status(cx);
    }

    /// Passes on what a reading has shown of the disk.
    pub(super) fn report_disk(&mut self, cx: &mut Cx<'_>) {
        self.recovery.note_disk(self.health_checks.is_disk_unusable(), cx.now);
        if let Some(cause) = self.health_checks.disk_fault() {
            self.with_situation(|recovery, situation| {
                recovery.move_stuck_starts(cause, situation, cx.now)
            });
            self.follow_recovery(cx);
        }
    }

    /// Passes an event of a local process to the components.
    pub(super) fn on_agent_event(&mut self, agent: AgentId, event: AgentEvent, cx: &mut Cx<'_>) {
        cx.charge(Component::Supervisor);
        self.check_responder.event(agent, event, cx.now, |to, sent, ok| {
            cx.send(to, StackMessage::Checked { agent, sent, ok });
        });

        let mut is_poisoned = false;
        match event {
            AgentEvent::Exited(exit) => {
                is_poisoned = self.on_exit(agent, exit, cx);
                self.on_leaving_agent_exit(agent, cx);
                self.states.ended(agent);
                // Observations of the process that has ended say nothing about the next one.
                self.health_checks.forget(agent);
                if let Some(script) = &self.configuration.script {
                    self.requests.scripted.process_ended(script, agent, cx);
                }
            }
            AgentEvent::Ready => {
                self.hand_overs.note_ready(agent);
                self.health_checks.forget(agent);
                self.health_checks.watch(agent, cx);
            }
            AgentEvent::Checkpointed { ok } => self.states.checkpointed(agent, ok, cx.now),
            AgentEvent::Probed { probe, ok, elapsed } => {
                if probe != Probe::Liveness {
                    cx.charge(Component::Health);
                } else if ok && self.recovery.handle_response(agent, cx) {
                    self.requests.note_stall(agent);
                    // What the checks have seen during the hang would get it restarted now.
                    self.health_checks.forget(agent);
                    self.health_checks.watch(agent, cx);
                    self.with_situation(|recovery, situation| {
                        recovery.resume(agent, situation, cx)
                    });
                }

                let findings = self.health_checks.probed(agent, probe, ok, elapsed, cx);
                self.act_on_findings(findings, cx);
            }
            AgentEvent::Shipped { to, entries } => self.shipped(agent, to, entries, cx),
        }

        cx.charge(Component::Supervisor);
        if self.deadlines.has_no_observer && self.recovery.is_routine(agent, event) {
            return self.lead_cluster(cx);
        }
        self.with_situation(|recovery, situation| {
            recovery.handle_event(agent, event, is_poisoned, situation, cx)
        });
        self.start_again(agent, cx);

        // The agent was moved away and back before its process here had stopped.
        let has_exited = matches!(event, AgentEvent::Exited(_));
        let has_started_agents = self.life.wait_until.is_none();
        if has_exited && has_started_agents && self.assignments.runs_on(agent, self.id) {
            self.admit_agents(&[(agent, self.state_replicas_of(agent))], true, cx);
        }

        self.follow_recovery(cx);
    }

    /// Tells callers of a crash, and blames the requests in progress. True if one is quarantined.
    fn on_exit(&mut self, agent: AgentId, exit: Exit, cx: &mut Cx<'_>) -> bool {
        let Configuration { health, balancing, quarantine, .. } = &*self.configuration;
        let announces = health.announce_crashes && balancing.discovery && self.endpoints.is_none();
        if announces && exit != Exit::Stopped && self.last_statement.ready.contains(&agent) {
            self.watch.tell_monitors(&StackMessage::Crashed { agent }, cx);
        }
        if exit != Exit::Abnormal {
            self.requests.stopped(agent);
            return false;
        }
        self.peers.note_crash(agent, cx.now);
        let service = self.directory.agents[agent.index()].service;
        let replicas = &self.directory.services[service.index()].agents;
        let suspects = self.requests.suspects(agent);
        if quarantine.enabled && !suspects.is_empty() {
            // Callers must know before a retry causes the next crash.
            if announces && suspects.len() <= crashes::suspects_max(agent, replicas, &self.peers) {
                for &trace in suspects {
                    self.watch.tell_monitors(&StackMessage::Blamed { service, trace }, cx);
                }
            }
            if quarantine.keep_capacity && crashes::are_widespread(replicas, &self.peers, cx.now) {
                self.with_situation(|recovery, situation| {
                    recovery.forget_restarts(agent, situation)
                });
            }
        }
        self.requests.died(agent, &self.configuration, cx)
    }
}
