//! Connects [changes of configuration](crate::changes) with the log, the replicas and the other
//! components.

use std::sync::Arc;

use hms_machine::change::Instruction;
use hms_machine::planning::Plan;
use hms_machine::{AgentId, Component, Input, NodeId, Probe, ServiceId, StateSource};

use super::message::StackMessage;
use super::{Cx, Node};
use crate::changes::{Changes, Leader, RECORD, is_last_replica};
use crate::coordination::Coordination;
use crate::rollout::{Fleet, RestartStep, RolloutMessage};
use crate::supervisor::cluster::may_return;

fn leader_of(changes: &mut Option<Box<Changes>>) -> Option<&mut Leader> {
    changes.as_mut()?.leader.as_mut()
}

impl Node {
    pub(super) fn observe_for_changes(&mut self, input: &Input<StackMessage>, cx: &mut Cx<'_>) {
        let Some(changes) = &mut self.changes else { return };
        changes.observe(input, &self.directory, cx.now);
        if let Some(diary) = &mut changes.diary {
            diary.input(input, self.deadlines.first(), &self.directory, cx.now);
        }
        if matches!(input, Input::Booted) {
            self.apply_version(cx);
        }
    }

    /// Shows the effects of an input, which begin at `first`, to the diary.
    pub(super) fn note_effects(&mut self, first: usize, cx: &Cx<'_>) {
        let Some(diary) = self.changes.as_mut().and_then(|own| own.diary.as_mut()) else { return };
        for effect in &cx.effects()[first..] {
            diary.effect(effect, |host| self.peers.incarnation(host), &self.directory, cx.now);
        }
    }

    pub(super) fn sample_latency(&mut self, agent: AgentId, millis: f32) {
        let Some(changes) = &mut self.changes else { return };
        changes.sample_latency(self.directory.agents[agent.index()].service, millis);
    }

    pub(super) fn handle_rollout_message(
        &mut self,
        from: NodeId,
        message: RolloutMessage,
        cx: &mut Cx<'_>,
    ) {
        cx.charge(Component::Supervisor);
        let Some(changes) = &mut self.changes else { return };
        match message {
            RolloutMessage::Store { data, .. } => {
                let is_here = |agent: &AgentId| self.assignments.node_of(*agent) == self.id;
                let agents: Vec<_> = self.recovery.agents().filter(is_here).collect();
                let order = changes.take_store(&data, &agents, cx.now);
                let Some(is_other_version) = order else { return };
                if !self.is_ingress() && !self.begins_anew() {
                    cx.persist(data, RECORD);
                }
                if is_other_version {
                    self.apply_version(cx);
                }
            }
            RolloutMessage::Status(status) => {
                let Some(leader) = &mut changes.leader else { return };
                leader.handle_status(from, &status, &self.configuration.optimizer, cx);
            }
            RolloutMessage::Poll(asked) => {
                cx.send(from, RolloutMessage::Status(changes.status(asked, cx.now)).into())
            }
            RolloutMessage::Inquiry => {
                let Some(diary) = &changes.diary else { return };
                let evidence = diary.evidence(&self.directory, cx.now);
                cx.send(from, RolloutMessage::Evidence(evidence).into());
            }
            RolloutMessage::Evidence(evidence) => {
                let Some(leader) = &mut changes.leader else { return };
                leader.handle_evidence(from, evidence);
            }
        }
    }

    /// Gives all components the node's version, in one step.
    fn apply_version(&mut self, cx: &mut Cx<'_>) {
        let Some(changes) = &self.changes else { return };
        self.reconfigure(&Arc::new(changes.apply(cx)));
    }

    pub(super) fn has_seen_rollout(&self) -> bool {
        self.changes.as_deref().is_some_and(Changes::has_seen_any)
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
        self.poll_as_leader(cx);
    }

    fn poll_as_leader(&mut self, cx: &mut Cx<'_>) {
        let (Some(changes), now) = (&mut self.changes, cx.now) else { return };
        let Some(leader) = changes.leader.as_mut().filter(|one| one.deadline() <= now) else {
            return;
        };

        let optimizer = &self.configuration.optimizer;
        if optimizer.enabled {
            let reports = self.measured.as_ref().map(|measured| &measured.reports);
            let measure = || reports?.conditions(&self.directory, optimizer.window, now);
            let mut services = (0..self.directory.services.len()).map(ServiceId::from_index);
            let has_outage = services.any(|service| !self.peers.has_ready(service));
            let is_host_down =
                self.peers.members().any(|host| !self.cluster.is_up(host, &self.peers));
            leader.plan(
                optimizer,
                (has_outage, is_host_down),
                measure,
                &mut changes.planning_cpu,
                cx,
            );
        }
        leader.poll(optimizer, cx);
        self.control(None, cx);
    }

    /// Takes the planner's answer. Its CPU time counts even if this node leads no more.
    pub(super) fn follow_plan(&mut self, plan: &Plan, cx: &mut Cx<'_>) {
        let fleet = self.fleet(true);
        let Some(changes) = &mut self.changes else { return };
        changes.planning_cpu.settle(plan.proposal.change, plan.cpu);
        if let Some(leader) = &mut changes.leader {
            leader.take_plan(plan, &self.configuration, &fleet, cx);
        }
        self.control(None, cx);
    }

    fn fleet(&self, is_whole: bool) -> Fleet {
        let is_up = |host| self.cluster.is_up(host, &self.peers);
        let returns = |agent| may_return(agent, self.configuration.supervision(), &self.directory);
        if is_whole {
            Fleet::new(&self.peers, &self.assignments, is_up, returns)
        } else {
            Fleet::only_disturbed(&self.peers, &self.assignments, is_up, returns)
        }
    }

    fn drain_for_change(&mut self, agent: AgentId, is_overdue: bool, cx: &mut Cx<'_>) {
        let may_drain = is_overdue || !is_last_replica(agent, &self.directory, &self.peers);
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

    pub(super) fn follow_log(&mut self, cx: &mut Cx<'_>) {
        let Some(changes) = &mut self.changes else { return };
        let leading = self.coordination.as_ref().and_then(Coordination::leading);
        changes.follow_log(leading, &self.configuration, self.directory.nodes.len(), cx);
    }

    /// Lets the leader take an instruction and go on, and proposes its store.
    pub(super) fn control(&mut self, instruction: Option<&Instruction>, cx: &mut Cx<'_>) {
        let Some(leader) = leader_of(&mut self.changes) else { return };
        let needs_whole_fleet = instruction.is_some() || !leader.only_watches();
        let fleet = self.fleet(needs_whole_fleet);

        let Some(leader) = leader_of(&mut self.changes) else { return };
        cx.charge(Component::Supervisor);
        if let Some(instruction) = instruction {
            leader.instruct(instruction, &self.configuration, &fleet, cx);
        }
        if let Some(command) = leader.advance(&fleet, cx)
            && self.propose(vec![command], cx)
            && let Some(leader) = leader_of(&mut self.changes)
        {
            leader.proposed();
        }
    }
}
