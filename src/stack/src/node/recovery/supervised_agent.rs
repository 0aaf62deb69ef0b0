//! State of the recovery of one agent.

use std::mem::Discriminant;

use hms_machine::{AgentId, Cause, Duration, Instant, Rung, ServiceId, StateSource};

use super::hangs::Hang;
use super::hung_starts::StartLiveness;
use super::usage::Usage;
use super::{Cx, Situation};
use crate::node::deadlines::Earliest;
use crate::supervisor::guard::Refusal;
use crate::supervisor::lifecycle::{Lifecycle, State};
use crate::supervisor::probes::Probes;
use crate::supervisor::tree::ChildId;

/// Rare heartbeats do not delay a restart by more than this.
const NOTICE_MAX: Duration = Duration::from_millis(500);

/// A local agent under supervision.
#[derive(Clone, Debug)]
pub(super) struct SupervisedAgent {
    pub(super) service: ServiceId,
    pub(super) lifecycle: Lifecycle,
    /// `None` while `probes` is off.
    pub(super) probes: Option<Box<Probes>>,
    /// Its supervisor, and its place under it.
    pub(super) tree: (u32, ChildId),
    /// Where its state comes from at the next start.
    pub(super) source: StateSource,
    pub(super) attempt: Option<RecoveryAttempt>,
    /// Recovery attempts since the agent was last healthy.
    pub(super) attempts_made: u32,
    /// When the next action is to be chosen, and for which cause.
    pub(super) held: Option<(Instant, Cause)>,
    /// `None` unless it hangs and was not restarted at once.
    pub(super) hang: Option<Hang>,
    pub(super) start_liveness: StartLiveness,
    /// Until when errors lead to no recovery, because it has just been restarted for errors.
    pub(super) errors_tolerated_until: Instant,
    /// The same while its capacity is needed.
    pub(super) spared_until: Instant,
    /// Until when it is isolated.
    pub(super) isolated: Option<Instant>,
    /// Its process was stopped because its supervisor restarts it with a sibling.
    pub(super) with_sibling: bool,
    /// It is about to be restarted for a change of configuration.
    pub(super) is_draining: bool,
    /// Its service has a primary, which it is not.
    pub(super) is_standby: bool,
    /// It cannot acknowledge a write, for lack of state replicas or of a working disk.
    pub(super) cannot_write: bool,
    /// Why the checks report it as degraded. It may be too early to act on it.
    pub(super) degraded_by: Option<Cause>,
    /// Since when its disk has been degraded, as long as no action was taken for that.
    pub(super) disk_degraded_since: Option<Instant>,
    /// When its move is asked for, while its disk keeps it from starting.
    pub(super) leave_disk_at: Option<Instant>,
    /// How much of its memory and handles is in use.
    pub(super) usage: Usage,
    /// When the next work probe is sent, after one has failed during verification.
    pub(super) prove_at: Option<Instant>,
    /// When its process is told to stop, and the time that it gets then.
    pub(super) stop_at: Option<(Instant, Duration)>,
    /// When the leader is asked again to find another place.
    pub(super) ask_at: Option<Instant>,
    /// Why the guard refused the current action last.
    pub(super) refused: Option<Discriminant<Refusal>>,
}

/// A recovery action that is under way.
#[derive(Clone, Copy, Debug)]
pub(super) struct RecoveryAttempt {
    pub(super) rung: Rung,
    pub(super) cause: Cause,
    /// For actions that leave the process alone: when they must have helped.
    pub(super) judge_at: Option<Instant>,
}

impl SupervisedAgent {
    /// When its supervisor has something to do next.
    pub(super) fn deadline(&self) -> Option<Instant> {
        let mut first = Earliest::default();
        first.add(self.lifecycle.deadline());
        first.add(self.held.map(|(at, _)| at));
        first.add(self.attempt.and_then(|attempt| attempt.judge_at));
        first.add(self.released_at());
        first.add(self.stop_at.map(|(at, _)| at));
        first.add(self.prove_due());
        first.add(self.ask_due());
        first.add(self.hang.and_then(Hang::deadline));
        first.get()
    }

    /// Whether it may be sent calls.
    pub(super) fn is_ready(&self) -> bool {
        !self.is_draining
            && self.hang.is_none()
            && !self.is_standby
            && !self.cannot_write
            && self.probes.as_ref().map_or(self.lifecycle.admitted(), |probes| probes.is_ready())
    }

    /// Starts its process.
    pub(super) fn start_process(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        if let Some(probes) = &mut self.probes {
            probes.started(cx.now);
        }
        self.usage = Usage::default();
        self.start_liveness = StartLiveness::default();
        cx.start(agent, self.source);
    }

    /// Stops its process, which gets the time `grace` to finish its requests. One that has been
    /// serving is drained first.
    pub(super) fn stop_process(
        &mut self,
        agent: AgentId,
        (was_serving, grace): (bool, Duration),
        situation: Situation<'_>,
        cx: &mut Cx<'_>,
    ) {
        let supervisor = situation.configuration.supervisor_of(self.service);
        if !(was_serving && supervisor.drain) {
            return cx.stop(agent, grace);
        }
        // Callers learn from the next heartbeat that it is not ready.
        let notice = situation.configuration.health.heartbeat.mul_f64(1.5).min(NOTICE_MAX);
        let at = cx.now.saturating_add(notice);
        let left = (situation.first_deadline)(agent, at).map(|first| first.saturating_since(at));
        let for_requests = (left.unwrap_or_default() / 2).min(supervisor.shutdown);
        self.stop_at = Some((at, grace.max(for_requests)));
    }

    pub(super) fn has_process(&self) -> bool {
        matches!(
            self.lifecycle.state(),
            State::Starting { .. }
                | State::Verifying { .. }
                | State::Running(_)
                | State::Degraded(_)
                | State::Stopping { .. }
        )
    }

    /// Whether it lacks handles, so that the guard gains nothing by keeping it beside so many
    /// `others` that are healthy.
    pub(super) fn is_lost_to_leak(
        &self,
        others: u32,
        situation: Situation<'_>,
        now: Instant,
    ) -> bool {
        if others >= situation.configuration.guard.healthy_left {
            return self.usage.runs_out_of_handles;
        }
        // The last one waits for another's start. Otherwise they would run out together next time.
        let is_alone = situation.directory.services[self.service.index()].agents.len() == 1;
        let starts = if is_alone { 0.0 } else { 1.0 };
        self.usage.is_exhausted_for(situation.start_times.patience(self.service, starts), now)
    }

    /// Until when a degraded disk is only watched before its agent is moved. `None`: the time is
    /// over, or the cause is another one (on a full disk, writing a checkpoint makes room).
    pub(super) fn watched_until(
        &mut self,
        cause: Cause,
        patience: Duration,
        now: Instant,
    ) -> Option<Instant> {
        if !matches!(cause, Cause::SlowDisk | Cause::DiskErrors) || self.attempts_made > 0 {
            return None;
        }
        let until = self.disk_degraded_since.get_or_insert(now).saturating_add(patience);
        (until > now).then_some(until)
    }

    pub(super) fn prove_due(&self) -> Option<Instant> {
        if matches!(self.lifecycle.state(), State::Verifying { .. }) { self.prove_at } else { None }
    }

    pub(super) fn ask_due(&self) -> Option<Instant> {
        if matches!(self.lifecycle.state(), State::Relocating { .. }) { self.ask_at } else { None }
    }

    /// When it is released, once it is isolated and its process has ended.
    pub(super) fn released_at(&self) -> Option<Instant> {
        if self.lifecycle.state() == State::Isolated { self.isolated } else { None }
    }
}

/// Whether the cause is a leak: the agent still works as well as before.
pub(super) fn leaks(cause: Cause) -> bool {
    matches!(cause, Cause::MemoryTrend | Cause::Handles)
}

/// Where a restarted agent takes its state from, unless its recovery action names another source.
pub(super) fn first_source(wanted: StateSource, cause: Cause) -> StateSource {
    match (wanted, cause) {
        // A journal that is damaged before its end can only be read up to the damage.
        (StateSource::Local, Cause::CorruptState) => StateSource::Truncated,
        (source, _) => source,
    }
}
