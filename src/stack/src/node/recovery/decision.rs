//! Decisions about an agent that has failed or is degraded: whether to act, with which action, and
//! whether the guard permits it.

use std::mem::discriminant;

use hms_machine::{AgentId, Cause, Duration, Instant, Record, Rung, StateSource};

use super::supervised_agent::{RecoveryAttempt, first_source, leaks};
use super::{ASKED_AGAIN, Cx, HELD, Recovery, RecoveryOutcome, Situation};
use crate::health::monitor::is_disk_cause;
use crate::supervisor::guard::{Count, Outlook, Permission, Refusal, Replicas, Request};
use crate::supervisor::ladder::{self, Available};
use crate::supervisor::lifecycle::{Advice, State, Then};
use crate::supervisor::tree::ExitReason;

/// Restarts for errors are this many times `supervisor.start_patience` apart. By default, restarts
/// that do not help then keep a replica down for a fifth of the time at most.
const RESTARTS_APART: u64 = 10;

impl Recovery {
    /// Chooses a recovery action, asks the guard for permission, and begins the action.
    pub(super) fn decide(
        &mut self,
        agent: AgentId,
        cause: Cause,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
        outcomes: &mut Vec<RecoveryOutcome>,
    ) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        let causes = supervised.due_causes(agent, cause, situation, cx.now);
        if !causes.is_empty() && supervised.waits_out_fault() {
            self.fail_attempt(agent, cx);
        }
        if causes.contains(&Cause::Hang) {
            self.consider_replacement(agent, situation, cx);
        }
        if self.keeps_hung(agent) {
            return;
        }
        let mut refused = None;
        for cause in causes {
            let Some(rung) = self.choose(agent, cause, situation, cx.now) else { continue };
            let refusal = self.ask_guard(agent, cause, rung, situation, cx.now);
            let is_hand_over =
                rung == Rung::Relocate && self.can_hand_over(agent, cause, situation);
            match refusal {
                None if !is_hand_over => {
                    return self.begin(agent, cause, rung, situation, cx, outcomes);
                }
                None => {
                    self.leave_to_leader(agent, cause, cx.now);
                    outcomes.push(RecoveryOutcome::Move(agent, cause));
                }
                Some(Refusal::LastHealthy | Refusal::BlastRadius)
                    if is_hand_over && (situation.writes_only_elsewhere)(agent) =>
                {
                    outcomes.push(RecoveryOutcome::Move(agent, cause));
                }
                Some(refusal) => refused = refused.or(Some(discriminant(&refusal))),
            }
        }
        // Recorded once per reason, not at every repetition.
        if let Some((supervised, reason)) = self.supervised.get_mut(&agent).zip(refused)
            && supervised.refused.replace(reason) != Some(reason)
        {
            cx.record(Record::RecoveryHeld(agent));
        }
    }

    /// The next action of the ladder. `None` if it would do more harm than the fault; the agent is
    /// then looked at again later.
    fn choose(
        &mut self,
        agent: AgentId,
        cause: Cause,
        situation: Situation<'_>,
        now: Instant,
    ) -> Option<Rung> {
        let supervised = self.supervised.get_mut(&agent)?;
        let stateful = situation.directory.services[supervised.service.index()].stateful;
        let available = Available {
            node: true,
            checkpoint: stateful && (situation.checkpoint)(agent),
            elsewhere: situation.configuration.placement.enabled
                && situation.cluster.of_them + 1 < situation.cluster.all
                && (!stateful || (situation.within_reach)(agent)),
            replica: stateful && !(situation.state_replicas)(agent).is_empty(),
        };
        let rung =
            self.ladder.decide(&situation.configuration.ladder, agent, cause, available, now);
        // To isolate an agent that is only slow would do more harm than the slowness.
        let only_slow =
            matches!(cause, Cause::SlowCpu | Cause::SlowDisk | Cause::DiskFull | Cause::DiskErrors);
        if rung == Rung::Isolate && supervised.lifecycle.admitted() && only_slow {
            self.ladder.withdraw(agent);
            supervised.hold(now.saturating_add(HELD), cause);
            return None;
        }
        Some(rung)
    }

    /// Whether an agent that leaves a degraded disk can keep its process until its replacement is
    /// ready. It still serves reads, and the disk may recover meanwhile.
    fn can_hand_over(&self, agent: AgentId, cause: Cause, situation: Situation<'_>) -> bool {
        let Some(supervised) = self.supervised.get(&agent) else { return false };
        is_disk_cause(cause)
            && supervised.lifecycle.admitted()
            && situation.configuration.placement.hand_over
            && situation.configuration.state.replicates()
            // Otherwise callers do not learn that the old process still works.
            && situation.monitors_all
            // A primary has to make way for its standby.
            && !situation.directory.leases().contains_key(&supervised.service)
    }

    /// Takes a permitted move back, because it counts as the leader's action alone. It is asked for
    /// again as long as the fault lasts.
    fn leave_to_leader(&mut self, agent: AgentId, cause: Cause, now: Instant) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        self.ladder.withdraw(agent);
        self.guard.ended(agent);
        self.guard.refund(self.node, supervised.service, self.zone);
        supervised.hold(now.saturating_add(ASKED_AGAIN), cause);
    }

    /// Why the guard refuses the action, if it does. It is then taken back and asked for again later.
    fn ask_guard(
        &mut self,
        agent: AgentId,
        cause: Cause,
        rung: Rung,
        situation: Situation<'_>,
        now: Instant,
    ) -> Option<Refusal> {
        let supervised = self.supervised.get_mut(&agent)?;
        let healthy = (situation.healthy)(supervised.service);
        let others = healthy.iter().filter(|other| **other != agent).count() as u32;
        let serves = supervised.lifecycle.admitted()
            && !(cause == Cause::Handles && supervised.is_lost_to_leak(others, situation, now));
        let healthy: Vec<_> =
            healthy.into_iter().filter(|other| *other != agent || serves).collect();
        let request = Request {
            agent,
            service: supervised.service,
            node: self.node,
            zone: self.zone,
            destructive: ladder::destructive(rung),
            isolating: rung == Rung::Isolate,
        };
        let total = situation.directory.services[supervised.service.index()].agents.len() as u32;
        // A standby takes over from a primary, although it is not ready now.
        let has_standby =
            total > 1 && situation.directory.leases().contains_key(&supervised.service);
        let agent_serves = serves && rung != Rung::Retry && !has_standby;
        let replicas = Replicas { total, healthy: &healthy, agent_serves };
        // A node needs no quorum for observations of its own agents.
        let believers = Count { of_them: 1, all: 1 };
        let outlook = Outlook { cluster: situation.cluster, zone: situation.zone, believers };
        let refusal =
            match self.guard.ask(&situation.configuration.guard, request, replicas, outlook, now) {
                Permission::Granted => {
                    supervised.refused = None;
                    return None;
                }
                Permission::Refused(refusal) => refusal,
            };
        self.ladder.withdraw(agent);
        let again = match refusal {
            Refusal::NodeBudget(at) | Refusal::ZoneBudget(at) => at,
            Refusal::UnderWay
            | Refusal::CutOff
            | Refusal::NoQuorum
            | Refusal::LastHealthy
            | Refusal::BlastRadius => now.saturating_add(HELD),
        };
        supervised.hold(again, cause);
        Some(refusal)
    }

    /// Begins the action: ends the process, if there is one and the action needs that.
    fn begin(
        &mut self,
        agent: AgentId,
        cause: Cause,
        rung: Rung,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
        outcomes: &mut Vec<RecoveryOutcome>,
    ) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        let supervisor = &situation.configuration.supervisor_of(supervised.service);
        supervised.held = None;
        if !matches!(cause, Cause::SlowDisk | Cause::DiskErrors) || supervised.attempts_made > 0 {
            supervised.disk_degraded_since = None;
        }
        supervised.attempts_made += 1;
        cx.record(Record::RecoveryStarted {
            agent,
            rung,
            cause,
            attempt: supervised.attempts_made,
        });
        let patience =
            situation.start_times.patience(supervised.service, supervisor.start_patience);
        let much_later = cx.now.saturating_add(patience * RESTARTS_APART);
        let has_errors = cause == Cause::Errors
            || (leaks(cause) && situation.persists(agent, Cause::Errors).is_some());
        match rung {
            Rung::Retry if has_errors => supervised.spared_until = much_later,
            Rung::Restart if has_errors => supervised.errors_tolerated_until = much_later,
            _ => {}
        }
        let patience = patience.max(supervisor.verify_timeout);
        let judge_at = (rung == Rung::Retry).then(|| cx.now.saturating_add(patience));
        let attempt = RecoveryAttempt { rung, cause, judge_at };
        supervised.attempt = Some(attempt);
        if rung == Rung::Retry {
            supervised.held =
                situation.leak_of(agent).map(|leak| (cx.now.saturating_add(HELD), leak));
            return;
        }
        let was_serving = supervised.lifecycle.admitted();
        let then = if rung == Rung::Isolate { Then::Isolated } else { Then::Failed };
        if supervised.lifecycle.stop(then) == Advice::Stop {
            // An agent that leaks still works well, so it gets all the time for its requests.
            let grace = if leaks(cause) { supervisor.shutdown } else { Duration::ZERO };
            supervised.stop_process(agent, (was_serving, grace), situation, cx);
            if rung == Rung::Isolate {
                self.isolate(agent, situation, cx);
            }
        } else if !matches!(supervised.lifecycle.state(), State::Stopping { .. }) {
            self.continue_attempt(agent, attempt, situation, cx, outcomes);
        }
    }

    /// Continues a recovery attempt after the agent's process has ended.
    pub(super) fn continue_attempt(
        &mut self,
        agent: AgentId,
        attempt: RecoveryAttempt,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
        outcomes: &mut Vec<RecoveryOutcome>,
    ) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        let (tree, child) = supervised.tree;
        let copies = (situation.state_replicas)(agent);
        match attempt.rung {
            // The state on the own disk is outdated until the state has been fetched from a copy.
            Rung::Retry | Rung::Restart | Rung::Restore
                if matches!(supervised.source, StateSource::Replica(_)) && !copies.is_empty() =>
            {
                supervised.source = StateSource::Replica(copies);
            }
            Rung::Retry | Rung::Restart => {
                supervised.source = first_source(supervised.source, attempt.cause)
            }
            // A restore from the own disk would silently end at the first damaged entry. On a full
            // disk, there is no room for a copy.
            Rung::Restore
                if situation.configuration.state.replicates()
                    && attempt.cause != Cause::DiskFull
                    && !copies.is_empty() =>
            {
                supervised.source = if (situation.within_reach)(agent) {
                    StateSource::Replica(copies)
                } else {
                    first_source(supervised.source, attempt.cause)
                };
            }
            Rung::Restore => {
                supervised.source = if (situation.checkpoint)(agent) {
                    StateSource::Previous
                } else {
                    StateSource::Truncated
                };
            }
            Rung::Rebuild => {
                supervised.source = if copies.is_empty() {
                    StateSource::Truncated
                } else {
                    StateSource::Replica(copies)
                };
            }
            Rung::Relocate => {
                supervised
                    .lifecycle
                    .relocate(cx.now.saturating_add(situation.configuration.placement.give_up));
                supervised.ask_at = Some(cx.now.saturating_add(ASKED_AGAIN));
                self.leave_tree(agent, situation, cx);
                return outcomes.push(RecoveryOutcome::Move(agent, Cause::Unverified));
            }
            Rung::Isolate => return self.isolate(agent, situation, cx),
        }
        self.update_tree(tree, situation, cx, |tree, now, actions| {
            tree.exit(child, ExitReason::Abnormal, now, actions)
        });
    }
}
