//! What happens between a process's missed probes and the choice of its recovery.
//!
//! A hang may be a stall that passes. So callers avoid the process, but it is kept for the share
//! `supervisor.start_patience` of what a restart costs, and while its requests have time to spare.
//! Only then do the ladder or a script choose a recovery, and only that choice stops the process.
//!
//! If a host is spare and the wait is long enough, a replacement starts there meanwhile, and
//! whichever process works first serves. If a whole service hangs, its first replicas are restarted
//! while the others are kept, for the same reason.
//!
//! A restart hides how long a stall would have lasted. For the optimizer to learn that, some hangs
//! get a [longer wait](Exploration).

use hms_machine::{AgentId, Cause, Duration, Instant, Rung};

use super::turn::Turn;
use crate::beliefs::peers::Standing;
use crate::optimizer::INCIDENTS_MIN;
use crate::supervisor::cost::Loss;
use crate::supervisor::lifecycle::State;
use crate::supervisor::triage::RECHECK_INTERVAL;

/// The leader needs up to this long to order a replacement: its roll call, and the voters' agreement.
const ORDER_TIME: Duration = Duration::from_secs(1);
/// A replica waits for the restart of another one for at most so many start-up times.
const TURN_STARTS: u64 = 2;
/// At most one in so many hangs on a host gets a longer wait that does not pay.
const HANGS_PER_LONG_WAIT: u32 = 8;

/// The budget of a host for longer waits. Such a wait lasts as long as a restart would, since no
/// longer one can pay. If the process returns, it has cost nothing, and the next hang gets one too.
#[derive(Clone, Copy, Debug)]
pub(super) struct Exploration {
    /// The hangs that come before the next longer wait.
    hangs_to_go: u32,
}

impl Default for Exploration {
    /// The first longer wait comes with the hang that makes a pattern, in time for the first plan.
    fn default() -> Self {
        Exploration { hangs_to_go: INCIDENTS_MIN as u32 - 1 }
    }
}

impl Exploration {
    /// Counts a hang. True if it gets a longer wait.
    fn takes_turn(&mut self) -> bool {
        let is_due = self.hangs_to_go == 0;
        self.hangs_to_go = if is_due { HANGS_PER_LONG_WAIT } else { self.hangs_to_go } - 1;
        is_due
    }
}

/// The part of a hung replica while its whole service hangs and others are restarted first.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Reserve {
    /// Its turn comes by then, even if no other replica is back.
    until: Instant,
    is_kept: bool,
}

impl<M> Turn<'_, '_, M> {
    /// Whether a hung process is kept at all. A standby takes over without a start, but only when
    /// the primary has made way.
    pub(super) fn keeps_hung(&self) -> bool {
        self.supervisor.replace_hung && self.supervisor.start_patience > 0.0 && !self.has_standby()
    }

    /// For how long waiting is cheaper than a restart.
    fn hang_wait(&self) -> Duration {
        if !self.keeps_hung() {
            return Duration::ZERO;
        }
        self.restart_cost().wait(Loss::Whole, &self.supervisor)
    }

    /// For how long waiting fails none of the requests that a restart would. They keep the other
    /// half of their time for a retry.
    fn time_to_spare(&self) -> Duration {
        if !(self.keeps_hung() && self.supervisor.drain) {
            return Duration::ZERO;
        }

        // Without a request in progress, the latest one shows how patient the callers are.
        let deadline = (self.situation.first_deadline)(self.id, self.cx.now)
            .unwrap_or_else(|| (self.situation.latest_deadline)(self.id));

        // Its capacity is missing meanwhile, so even patient callers do not keep it for ever.
        let limit = self.restart_cost().wait(Loss::Slight, &self.supervisor);
        (deadline.saturating_since(self.cx.now) / 2).min(limit.max(self.supervisor.shutdown))
    }

    /// Begins to wait for a ready process that does not respond.
    pub(super) fn wait_for_hang(&mut self) {
        let start = self.restart_cost().time();
        let mut wait = self.hang_wait().max(self.time_to_spare());
        let may_explore = self.situation.configuration.explores && self.keeps_hung();
        self.replica.is_explored = may_explore && self.shared.exploration.takes_turn();
        if self.replica.is_explored {
            wait = wait.max(start);
        }

        // A replacement is a move, so it waits like any other. It must neither take over while
        // waiting is cheaper, nor begin later than a restart would.
        let patience = self.situation.configuration.placement.patience;
        let ask_after = patience.max(self.hang_wait().saturating_sub(start));
        let is_replaced = ask_after + ORDER_TIME < wait && self.can_be_replaced();

        let decide_at = self.after(wait);
        let ask_at = is_replaced.then(|| self.after(ask_after));
        let until = decide_at.saturating_add(start.saturating_mul(TURN_STARTS));
        self.replica.reserve = Reserve { until, is_kept: false };
        self.replica.lifecycle.keep_hung(Some(decide_at), ask_at, self.cx);
    }

    /// A hung process is kept while it `has_replacement`. If that fails, a restart takes its place.
    pub(super) fn set_replacement(&mut self, has_replacement: bool) {
        let State::Hung { decide_at, .. } = self.replica.lifecycle.state() else { return };
        let without = decide_at.unwrap_or(self.after(self.time_to_spare()));
        self.replica.lifecycle.keep_hung((!has_replacement).then_some(without), None, self.cx);
    }

    /// Chooses a recovery when the wait for a hung process ends, unless other replicas go first.
    pub(super) fn decide_hang(&mut self) {
        if self.cx.now < self.replica.reserve.until && self.is_kept_in_reserve() {
            self.replica.reserve.is_kept = true;
            return self.decide_after(RECHECK_INTERVAL);
        }

        // It has taken the retries from the restarted replicas, which may be their last attempts.
        if std::mem::take(&mut self.replica.reserve).is_kept {
            let left = (self.situation.latest_deadline)(self.id).saturating_since(self.cx.now);
            return self.decide_after((left / 2).min(self.supervisor.shutdown));
        }

        self.replica.lifecycle.fail_attempt(self.cx);
        self.decide(&[Cause::Hang]);
    }

    /// Whether no replica of the service is ready, and others go first. Hosts decide at the same
    /// time and without a word, so the order is that of the replicas.
    fn is_kept_in_reserve(&self) -> bool {
        let situation = self.situation;
        let guard = situation.configuration.guard;
        let replicas = &self.place.agents;
        let is_out = |other: &AgentId| situation.peers.standing(*other) == Standing::Out;
        if !(guard.enabled && self.keeps_hung() && replicas.iter().all(is_out)) {
            return false;
        }

        let goes_first = |other: &&AgentId| {
            **other < self.id && !situation.peers.suspects(situation.assignments.node_of(**other))
        };
        replicas.iter().filter(goes_first).count() as u32 >= guard.down_max(replicas.len() as u32)
    }

    /// When the wait for a process ends that hangs during its start, which has taken `elapsed`.
    /// `None` if it responds, or if the user has stated how long a start may take.
    pub(super) fn end_of_hung_start(&mut self, elapsed: Duration) -> Option<Instant> {
        if self.supervisor.start_timeout.is_some() {
            return None;
        }

        // A healthy start may be silent too, as while it replays a journal. Each try gets longer.
        let wait = self.supervisor.liveness_timeout().saturating_add(self.hang_wait());
        let until = self.after(wait.max(self.cost.least_start_timeout().saturating_sub(elapsed)));
        self.replica.lifecycle.keep_hung_start(until)
    }

    fn can_be_replaced(&self) -> bool {
        let situation = self.situation;
        let placement = situation.configuration.placement;
        let can_cancel =
            placement.enabled && placement.cancel && self.can_hand_over() && situation.monitors_all;

        // Beside another replica, a replacement might add no capacity.
        let replicas = self.place.agents.len();
        let has_spare_host = situation.hosts_up() > replicas;

        // A hung stateful process that is moving gets no calls, so other replicas must take them.
        let can_leave =
            !self.place.stateful || (replicas > 1 && situation.is_state_within_reach(self.id));

        can_cancel && has_spare_host && can_leave
    }

    /// Asks the leader for a replacement, unless a script wants no new process.
    pub(super) fn ask_for_replacement(&mut self) {
        if self.situation.configuration.script.is_some() {
            // This is only a question, so the script's state and the ladder stay as they were.
            let before = (self.shared.scripted.clone(), self.shared.ladder.clone());
            let rung = self.choose(Cause::Hang);
            (self.shared.scripted, self.shared.ladder) = before;
            if matches!(rung, Rung::Retry | Rung::Isolate) {
                return;
            }
        }
        self.shared.move_requests.push((self.id, Cause::Unverified));
    }

    /// The hung process has responded.
    pub(super) fn resume(&mut self) {
        if std::mem::take(&mut self.replica.is_explored) {
            self.shared.exploration.hangs_to_go = 0;
        }
        if let Some(probes) = &mut self.replica.probes {
            probes.forget_failures();
        }

        let work_max = self.work_max();
        self.replica.lifecycle.resume(work_max, &self.supervisor, self.cx);
        if self.replica.lifecycle.runs() {
            self.recovered();
        }
    }
}
