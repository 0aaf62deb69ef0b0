//! Replaces a hung agent before its process is stopped, where a restart would cost much.
//!
//! The length of a hang is not known. So the process is kept, without calls, while a replacement
//! starts on another host, and whichever works first serves. If the leader orders no move in time,
//! the agent is restarted here. Without a host for a replacement, the hang is waited out for
//! `supervisor.start_patience`.

use hms_machine::{AgentId, Cause, Duration, Instant, Record};

use super::{ASKED_AGAIN, Cx, Recovery, RecoveryOutcome, Situation};

/// A restart is cheap if the start takes less than this. The leader has the same time to order a
/// move.
const CHEAP: Duration = Duration::from_secs(4);

/// What has been done about a hang.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Hang {
    /// The leader was asked for a move, and is asked again at `next`.
    Asking { since: Instant, next: Instant },
    /// It is waited out.
    Waiting { until: Instant },
    /// A replacement is starting on another host.
    Replacing,
    /// There is no replacement, so the process is restarted.
    Restarting,
}

impl Hang {
    pub(super) fn deadline(self) -> Option<Instant> {
        match self {
            Hang::Asking { next, .. } | Hang::Waiting { until: next } => Some(next),
            Hang::Replacing | Hang::Restarting => None,
        }
    }
}

impl Recovery {
    /// Whether the agent hangs, and its process is kept for now.
    pub(crate) fn keeps_hung(&self, agent: AgentId) -> bool {
        self.supervised.get(&agent).is_some_and(|supervised| {
            supervised.lifecycle.admitted()
                && supervised.hang.is_some_and(|hang| hang != Hang::Restarting)
        })
    }

    /// An agent was moved away or, if not `is_away`, back here.
    pub(crate) fn note_move(&mut self, agent: AgentId, is_away: bool) {
        if self.keeps_hung(agent)
            && let Some(supervised) = self.supervised.get_mut(&agent)
        {
            supervised.hang = Some(if is_away { Hang::Replacing } else { Hang::Restarting });
        }
    }

    /// An agent has responded to a liveness probe. Returns whether that ends a hang.
    pub(crate) fn end_hang(&mut self, agent: AgentId, cx: &mut Cx<'_>) -> bool {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return false };
        if supervised.hang.take().is_none() || !supervised.lifecycle.admitted() {
            return false;
        }
        (supervised.held, supervised.degraded_by) = (None, None);
        supervised.lifecycle.judged(false);
        cx.record(Record::AgentHealthy(agent));
        true
    }

    /// An agent seems to hang. Its process is kept if a replacement is better than a restart.
    pub(super) fn consider_replacement(
        &mut self,
        agent: AgentId,
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) {
        let Some(supervised) = self.supervised.get_mut(&agent) else { return };
        let service = supervised.service;
        let supervisor = situation.configuration.supervisor_of(service);
        let placement = &situation.configuration.placement;
        let is_wanted = supervisor.replace_hung
            && supervisor.verify
            && placement.enabled
            && placement.hand_over
            && placement.cancel;
        let is_stateful = situation.directory.services[service.index()].stateful;
        // Only state replicas can fence an old process off, and a primary has a standby.
        let can_move = (!is_stateful || situation.configuration.state.replicates())
            && !situation.directory.leases().contains_key(&service);
        let is_new = supervised.hang.is_none() && supervised.lifecycle.missed_probes() > 0;

        let is_costly = situation.start_times.of(service) > CHEAP;
        if is_wanted && can_move && is_new && is_costly {
            // Beside another replica, a replacement might add no capacity.
            let hosts_up = situation.cluster.all - situation.cluster.of_them;
            let replicas = situation.directory.services[service.index()].agents.len();
            let has_spare_host = hosts_up as usize > replicas;
            // A hung stateful process that is moving gets no calls, so other replicas must take them.
            let can_leave = !is_stateful || (replicas > 1 && (situation.within_reach)(agent));
            supervised.hang = Some(if has_spare_host && can_leave && situation.monitors_all {
                Hang::Asking { since: cx.now, next: cx.now }
            } else {
                let patience = situation.start_times.patience(service, supervisor.start_patience);
                Hang::Waiting { until: cx.now.saturating_add(patience) }
            });
            supervised.held = None;
            cx.record(Record::AgentFailed { agent, cause: Cause::Hang });
            self.fail_attempt(agent, cx);
        }
    }

    /// Asks for the move of a hung agent or gives its process up, if that is due.
    pub(super) fn on_hang_timeout(
        &mut self,
        agent: AgentId,
        now: Instant,
    ) -> Option<RecoveryOutcome> {
        let supervised = self.supervised.get_mut(&agent)?;
        let hang = supervised.hang?;
        if hang.deadline()? > now {
            return None;
        }
        if let Hang::Asking { since, .. } = hang
            && now.saturating_since(since) < CHEAP
            && supervised.lifecycle.admitted()
        {
            supervised.hang = Some(Hang::Asking { since, next: now.saturating_add(ASKED_AGAIN) });
            return Some(RecoveryOutcome::Move(agent, Cause::Unverified));
        }
        supervised.hang = Some(Hang::Restarting);
        None
    }
}
