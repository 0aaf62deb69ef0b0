//! The deadlines of the recovery, and what is done when they have come.

use hms_machine::{AgentId, Cause, Duration, Instant, Probe, Record};
use smallvec::SmallVec;

use super::{
    ASKED_AGAIN, Cx, HELD, Recovery, RecoveryAttempt, RecoveryOutcome, Situation, SupervisedAgent,
};
use crate::configuration::Configuration;
use crate::node::deadlines::Earliest;
use crate::supervisor::lifecycle::{Advice, State};
use crate::supervisor::tree::Tree;

impl Recovery {
    /// When [`Recovery::on_timeout`] is due next.
    pub(crate) fn deadline(&self, configuration: &Configuration) -> Option<Instant> {
        let mut first = Earliest::default();
        first.add(self.gate.deadline(&configuration.guard));
        first.add(self.probes_deadline());
        if configuration.supervisor.enabled {
            self.supervised.values().for_each(|supervised| first.add(supervised.deadline()));
            self.trees.values().for_each(|tree| first.add(tree.deadline()));
        }
        first.get()
    }

    /// Does what is due.
    pub(crate) fn on_timeout(
        &mut self,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) -> Vec<RecoveryOutcome> {
        let mut outcomes = Vec::new();
        self.on_probes_timeout(situation, cx);
        if situation.configuration.supervisor.enabled {
            let due = self
                .trees
                .iter()
                .filter(|(_, tree)| tree.deadline().is_some_and(|due| due <= cx.now));
            for tree in due.map(|(name, _)| *name).collect::<Vec<_>>() {
                self.update_tree(tree, situation, cx, Tree::timeout);
            }
            for agent in self.agents().collect::<SmallVec<[_; 16]>>() {
                let deadline = self.supervised.get(&agent).and_then(SupervisedAgent::deadline);
                if deadline.is_some_and(|due| due <= cx.now) {
                    self.on_agent_timeout(agent, situation, cx, &mut outcomes);
                }
            }
        }
        self.open_gate(situation, cx);
        outcomes
    }

    fn on_agent_timeout(
        &mut self,
        agent: AgentId,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
        outcomes: &mut Vec<RecoveryOutcome>,
    ) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        if let Some((_, grace)) = supervised.stop_at.take_if(|(at, _)| *at <= cx.now) {
            cx.stop(agent, grace);
        }
        let proving = matches!(supervised.lifecycle.state(), State::Verifying { .. });
        let starting = matches!(supervised.lifecycle.state(), State::Starting { .. });
        let mut supervisor = situation.configuration.supervisor_of(supervised.service);
        let is_probe_due = supervised.lifecycle.deadline().is_some_and(|due| due <= cx.now);
        if is_probe_due && supervised.lifecycle.missed_probes() >= supervisor.probe_failures {
            self.consider_replacement(agent, situation, cx);
        }
        outcomes.extend(self.on_hang_timeout(agent, cx.now));
        if self.keeps_hung(agent) {
            // It is probed until it responds or is replaced.
            supervisor.probe_failures = u32::MAX;
        }
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        match supervised.lifecycle.advise(&supervisor, cx.now) {
            Advice::Nothing => {}
            Advice::Probe => cx.probe(agent, Probe::Liveness),
            Advice::Stop => {
                let cause = match (proving, starting) {
                    (true, _) => Cause::Unverified,
                    (_, true) => Cause::StartFailed,
                    (false, false) => Cause::Hang,
                };
                cx.record(Record::AgentFailed { agent, cause });
                supervised.stop_process(
                    agent,
                    (cause == Cause::Hang, Duration::ZERO),
                    situation,
                    cx,
                );
                self.fail_attempt(agent, cx);
                // The next action is chosen when the process has ended, because only then can a new
                // one start.
                if let Some(supervised) = self.supervised.get_mut(&agent) {
                    supervised.held = Some((Instant::MAX, cause));
                }
            }
            Advice::Restart { .. } => supervised.start_process(agent, cx),
            // No other node was found. The agent has left its supervisor here, so it gets a new
            // one.
            Advice::Decide => {
                self.fail_attempt(agent, cx);
                self.give_own_supervisor(agent, situation, cx);
                return self.decide(agent, Cause::Unverified, situation, cx, outcomes);
            }
        }
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        if supervised.prove_due().is_some_and(|at| at <= cx.now) {
            supervised.prove_at = None;
            cx.probe(agent, Probe::Work);
        }
        if supervised.ask_due().is_some_and(|at| at <= cx.now) {
            supervised.ask_at = Some(cx.now.saturating_add(ASKED_AGAIN));
            outcomes.push(RecoveryOutcome::Move(agent, Cause::Unverified));
        }
        if let Some(attempt) =
            supervised.attempt.filter(|attempt| attempt.judge_at.is_some_and(|at| at <= cx.now))
        {
            let cause = attempt.cause;
            return match situation.persists(agent, cause) {
                // The checks still report another fault, or the attempt would have ended already.
                None => self.on_recovered(agent, situation, cx),
                Some(false) => {
                    let judge_at = Some(cx.now.saturating_add(HELD));
                    supervised.attempt = Some(RecoveryAttempt { judge_at, ..attempt });
                }
                Some(true) => {
                    self.fail_attempt(agent, cx);
                    self.decide(agent, cause, situation, cx, outcomes);
                }
            };
        }
        if let Some((_, cause)) = supervised.held.filter(|(at, _)| *at <= cx.now) {
            return self.decide(agent, cause, situation, cx, outcomes);
        }
        if supervised.released_at().is_some_and(|at| at <= cx.now) {
            self.release(agent, situation, cx);
        }
    }
}
