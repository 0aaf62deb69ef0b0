//! The life cycle of a replica.
//!
//! A replica that crashes, misses its liveness probes or does not start in time has failed. Its
//! process is drained and stopped only when the supervisor has chosen a recovery that needs that.
//! The next process counts as recovered only when it has served requests or a work probe.
//!
//! ```text
//! pending ─> starting ─> verifying ─> running <─> hung
//!    ^           │           │           └────┬────┘
//!    │           v           v                v
//!    ├─ failed <──── stopping <────────── draining
//!    │   │  ^
//!    │   │  └─> relocating
//!    └─ isolated
//! ```
//! A first start repairs nothing and is not verified. A process can end in any state, and can
//! hang while it is verified.
//!
//! The machine probes and stops the process, and records failures and recoveries. It returns what
//! it cannot decide alone, as [`Due`] and [`Then`].

use hms_machine::{AgentId, Cause, Context, Duration, Instant, Probe, Record, Rung};

use super::SupervisorConfiguration;

/// A request for a move is repeated after this: it may have been lost, or the leader has changed.
pub(super) const ASK_INTERVAL: Duration = Duration::from_secs(1);

/// One replica on one node.
#[derive(Clone, Debug)]
pub(super) struct Lifecycle {
    replica: AgentId,
    state: State,
    /// An attempt spans several states, from the stop to the verification.
    attempt: Option<Attempt>,
    /// Attempts since the replica was last healthy.
    attempts: u32,
}

/// Where in its life a replica is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    /// Waits for its backoff and for its turn to start.
    Pending { is_repair: bool },
    /// Has a process that is not ready.
    Starting { is_repair: bool, since: Instant, check_at: Instant, silence: Silence },
    /// Is ready after a repair, and not trusted yet.
    Verifying { liveness: Liveness, proof: Proof },
    /// Serves. The faults that its checks report are looked at again at `review_at`.
    Running { liveness: Liveness, review_at: Option<Instant> },
    /// Does not respond. A replacement is asked for at `ask_at`, and a recovery is chosen at
    /// `decide_at`, which is `None` while a replacement starts.
    Hung {
        liveness: Liveness,
        is_verified: bool,
        decide_at: Option<Instant>,
        ask_at: Option<Instant>,
    },
    /// Is being left by its callers.
    Draining { stop_at: Instant, grace: Duration, then: Then },
    /// Was told to end.
    Stopping { then: Then },
    /// Has no process, and no recovery has been permitted yet.
    Failed { cause: Cause, decide_at: Option<Instant> },
    /// Waits for the leader to move it.
    Relocating { ask_at: Instant, give_up_at: Instant },
    /// Is left alone, because no recovery has helped.
    Isolated { until: Instant },
}

/// The liveness probes of a process that is ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Liveness {
    probe_at: Instant,
    /// Probes in a row without a response.
    missed: u32,
}

/// The liveness probes of a starting process. Many programs respond to none before they are ready,
/// so silence counts only after a first response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Silence {
    Expected,
    Missed(u32),
    /// It counts as hung, and is kept until then once that has been decided.
    Reported(Option<Instant>),
}

/// How far a verification has got.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Proof {
    /// It fails then, if a work probe has failed.
    due: Instant,
    /// It fails then in any case. That is later than `due` if work takes long.
    give_up_at: Instant,
    successes: u32,
    /// When a failed work probe is repeated.
    retry_at: Option<Instant>,
}

/// A recovery action that is under way.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt {
    pub(super) rung: Rung,
    pub(super) cause: Cause,
    pub(super) since: Instant,
}

/// What follows when a process has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Then {
    /// It has failed, and a recovery has to be chosen.
    Decide(Cause),
    /// The attempt for which it was stopped goes on.
    Continue,
    /// It restarts together with a sibling.
    FollowGroup,
    /// It is no longer wanted on this node.
    Remove,
}

/// What the supervisor has to decide now. Those that do not advance a timer by themselves are
/// returned until the state has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Due {
    /// Whether a start that has taken this long goes on.
    Start(Duration),
    /// For how long a process that has missed its probes is kept.
    Hang,
    /// Whether a hung process gets a replacement.
    Replace,
    /// What follows a verification that has run out of time.
    Unverified,
    /// Whether to act on the faults that the checks report.
    Review,
    /// Which recovery follows a failure.
    Decide(Cause),
    /// To ask the leader for a move.
    Ask,
    /// What follows a move that no leader has ordered.
    NotMoved,
    /// To end the isolation.
    Release,
}

/// How a process is stopped.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Stop {
    /// The time until it is told to end.
    pub(super) drain: Duration,
    /// The time from then until it is killed.
    pub(super) grace: Duration,
}

impl Stop {
    /// Without a drain.
    pub(super) fn within(grace: Duration) -> Self {
        Stop { drain: Duration::ZERO, grace }
    }
}

/// Work that has ended, and may prove a recovery. A request that has failed proves nothing, since
/// another service may be at fault.
#[derive(Clone, Copy, Debug)]
pub(super) enum Work {
    RequestSucceeded,
    ProbeSucceeded,
    ProbeFailed,
}

impl Lifecycle {
    /// A replica before its first start. If it `was_moved` here, that start is a recovery.
    pub(super) fn new(replica: AgentId, was_moved: bool, now: Instant) -> Self {
        let attempt = Attempt { rung: Rung::Relocate, cause: Cause::NodeDown, since: now };
        Lifecycle {
            replica,
            state: State::Pending { is_repair: was_moved },
            attempt: was_moved.then_some(attempt),
            attempts: u32::from(was_moved),
        }
    }

    pub(super) fn state(&self) -> State {
        self.state
    }

    pub(super) fn attempt(&self) -> Option<Attempt> {
        self.attempt
    }

    /// Whether it has a process that serves or hangs, and is not being stopped.
    pub(super) fn runs(&self) -> bool {
        matches!(self.state, State::Running { .. } | State::Hung { .. })
    }

    /// Whether it has a process that is not being stopped.
    pub(super) fn is_alive(&self) -> bool {
        self.runs() || matches!(self.state, State::Starting { .. } | State::Verifying { .. })
    }

    pub(super) fn has_process(&self) -> bool {
        self.is_alive() || matches!(self.state, State::Draining { .. } | State::Stopping { .. })
    }

    /// Whether it may be sent calls. A replica whose work probe outlasts `verify_timeout` gets them
    /// before the result, or each recovery would cost a whole request more.
    pub(super) fn takes_calls(&self) -> bool {
        if let State::Verifying { liveness, proof } = self.state {
            return proof.due < proof.give_up_at && proof.due < liveness.probe_at;
        }
        matches!(self.state, State::Running { .. })
    }

    /// Whether it has not responded to its latest liveness probe.
    pub(super) fn misses_probes(&self) -> bool {
        matches!(
            self.state,
            State::Running { liveness, .. }
            | State::Verifying { liveness, .. }
            | State::Hung { liveness, .. } if liveness.missed > 0
        )
    }

    /// The liveness probes have another period, or were switched on or off. They begin anew and at
    /// once, since a probe that has just been sent would count as missed.
    pub(super) fn reschedule_probes(&mut self, supervisor: &SupervisorConfiguration) {
        if let State::Running { liveness, .. } | State::Verifying { liveness, .. } = &mut self.state
        {
            let probe_at = if supervisor.verify { Instant::ZERO } else { Instant::MAX };
            *liveness = Liveness { probe_at, missed: 0 };
        }
    }

    /// Until when a process is kept that hangs during its start: the first `until` since it fell
    /// silent. `None` if it responds.
    pub(super) fn keep_hung_start(&mut self, until: Instant) -> Option<Instant> {
        let State::Starting { silence: Silence::Reported(first), .. } = &mut self.state else {
            return None;
        };
        Some(*first.get_or_insert(until))
    }

    /// Its turn to start has come. False if it must not be started.
    pub(super) fn start(&mut self, now: Instant) -> bool {
        let may_start = matches!(self.state, State::Pending { .. } | State::Failed { .. });
        if may_start {
            let is_repair = self.state != State::Pending { is_repair: false };
            let check_at = Instant::MAX;
            self.state =
                State::Starting { is_repair, since: now, check_at, silence: Silence::Expected };
        }
        may_start
    }

    /// Probes a starting process, and reports it if it has missed so many probes. True if it does
    /// that now, which makes the decision about the start due.
    pub(super) fn probe_start<M>(&mut self, missed_max: u32, cx: &mut Context<'_, M>) -> bool {
        let State::Starting { silence, check_at, .. } = &mut self.state else { return false };
        cx.probe(self.replica, Probe::Liveness);

        match silence {
            Silence::Missed(missed) if *missed >= missed_max => {
                *silence = Silence::Reported(None);
                *check_at = cx.now;
                cx.record(Record::AgentDegraded { agent: self.replica, cause: Cause::Hang });
                return true;
            }
            Silence::Missed(missed) => *missed += 1,
            Silence::Expected | Silence::Reported(_) => {}
        }
        false
    }

    /// Handles the end of a startup. The process's work may take `work_max`. False if it is not
    /// starting any more, because a stop has overtaken the event.
    pub(super) fn handle_ready<M>(
        &mut self,
        work_max: Duration,
        supervisor: &SupervisorConfiguration,
        cx: &mut Context<'_, M>,
    ) -> bool {
        // Somebody else may have started a replica that this node saw fail.
        if self.state != (State::Pending { is_repair: false }) {
            self.start(cx.now);
        }

        let State::Starting { is_repair, .. } = self.state else { return false };
        self.handle_response(cx);
        self.serve(is_repair, work_max, supervisor, cx);
        true
    }

    /// A hung process responds again. If it hung during a verification, that begins anew.
    pub(super) fn resume<M>(
        &mut self,
        work_max: Duration,
        supervisor: &SupervisorConfiguration,
        cx: &mut Context<'_, M>,
    ) {
        let State::Hung { is_verified, .. } = self.state else { return };
        cx.record(Record::AgentHealthy(self.replica));
        self.serve(!is_verified, work_max, supervisor, cx);
    }

    /// Puts a ready process into service; with `needs_proof`, a work probe verifies it first.
    fn serve<M>(
        &mut self,
        needs_proof: bool,
        work_max: Duration,
        supervisor: &SupervisorConfiguration,
        cx: &mut Context<'_, M>,
    ) {
        let liveness = Liveness::new(supervisor, cx.now);
        self.state = if needs_proof && supervisor.verify {
            cx.probe(self.replica, Probe::Work);
            let due = cx.now.saturating_add(supervisor.verify_timeout);
            let give_up_at = due.max(cx.now.saturating_add(work_max));
            let proof = Proof { due, give_up_at, successes: 0, retry_at: None };
            State::Verifying { liveness, proof }
        } else {
            State::Running { liveness, review_at: None }
        };
    }

    /// Counts the result of a request or a work probe. True if that completes a verification.
    pub(super) fn handle_work(
        &mut self,
        work: Work,
        supervisor: &SupervisorConfiguration,
        now: Instant,
    ) -> bool {
        let State::Verifying { proof, .. } = &mut self.state else { return false };
        match work {
            Work::RequestSucceeded => proof.successes += 1,
            Work::ProbeSucceeded => proof.successes = supervisor.verify_successes,
            // The first request after a start may fail, so the verification gets all of its time.
            Work::ProbeFailed => {
                let retry_at = Some(now.saturating_add(supervisor.probe_every));
                let due = proof.due.max(now);
                *proof = Proof { due, give_up_at: due, successes: 0, retry_at };
            }
        }

        let is_proven = proof.successes >= supervisor.verify_successes;
        if is_proven {
            self.state =
                State::Running { liveness: Liveness::new(supervisor, now), review_at: None };
        }
        is_proven
    }

    /// The process has responded to a liveness probe. True if it is kept as hung, so that
    /// [`Lifecycle::resume`] has to follow.
    pub(super) fn handle_response<M>(&mut self, cx: &mut Context<'_, M>) -> bool {
        match &mut self.state {
            State::Running { liveness, .. } | State::Verifying { liveness, .. } => {
                liveness.missed = 0
            }
            State::Starting { silence, .. } => {
                if let Silence::Reported(_) = silence {
                    cx.record(Record::AgentHealthy(self.replica));
                }
                *silence = Silence::Missed(0);
            }
            State::Hung { .. } => return true,
            State::Pending { .. }
            | State::Draining { .. }
            | State::Stopping { .. }
            | State::Failed { .. }
            | State::Relocating { .. }
            | State::Isolated { .. } => {}
        }
        false
    }

    /// Handles the exit of the process, for a `known` cause or by a crash, and returns the next
    /// step. `None` if there was no process.
    pub(super) fn handle_exit<M>(
        &mut self,
        known: Option<Cause>,
        cx: &mut Context<'_, M>,
    ) -> Option<Then> {
        // An exit that the supervisor has not asked for is a failure.
        if self.is_alive() {
            let cause = known.unwrap_or(self.failure_or(Cause::Crash));
            self.record_failure(cause, cx);
            self.state = State::Stopping { then: Then::Decide(cause) };
        }

        let (State::Draining { then, .. } | State::Stopping { then }) = self.state else {
            return None;
        };
        self.end(then);
        Some(then)
    }

    /// Stops the process, after which `then` follows. False if there is none, so that it follows now.
    pub(super) fn stop<M>(&mut self, then: Then, stop: Stop, cx: &mut Context<'_, M>) -> bool {
        if let State::Draining { then: planned, .. } | State::Stopping { then: planned } =
            &mut self.state
        {
            if *planned != Then::Remove {
                *planned = then;
            }
        } else if !self.is_alive() {
            self.end(then);
        } else if stop.drain.is_zero() {
            self.state = State::Stopping { then };
            cx.stop(self.replica, stop.grace);
        } else {
            let stop_at = cx.now.saturating_add(stop.drain);
            self.state = State::Draining { stop_at, grace: stop.grace, then };
        }
        self.has_process()
    }

    /// Marks a ready process as hung. It is kept until `decide_at`, and a replacement is requested
    /// from `ask_at` on.
    pub(super) fn keep_hung<M>(
        &mut self,
        decide_at: Option<Instant>,
        ask_at: Option<Instant>,
        cx: &mut Context<'_, M>,
    ) {
        let (liveness, is_verified) = match self.state {
            State::Running { liveness, .. } => {
                self.record_failure(Cause::Hang, cx);
                (liveness, true)
            }
            // The recovery under way has not failed yet, since the hang may pass.
            State::Verifying { liveness, .. } => {
                cx.record(Record::AgentFailed { agent: self.replica, cause: Cause::Hang });
                (liveness, false)
            }
            State::Hung { liveness, is_verified, .. } => (liveness, is_verified),
            State::Pending { .. }
            | State::Starting { .. }
            | State::Draining { .. }
            | State::Stopping { .. }
            | State::Failed { .. }
            | State::Relocating { .. }
            | State::Isolated { .. } => return,
        };

        self.state = State::Hung { liveness, is_verified, decide_at, ask_at };
    }

    /// The decision about its start, its faults or its failure is due again by this time.
    pub(super) fn decide_by(&mut self, at: Instant) {
        match &mut self.state {
            State::Running { review_at: due, .. }
            | State::Hung { decide_at: due, .. }
            | State::Failed { decide_at: due, .. } => {
                *due = Some(due.map_or(at, |due| due.min(at)))
            }
            State::Starting { check_at, .. } => *check_at = at,
            State::Verifying { proof, .. } => *proof = Proof { due: at, give_up_at: at, ..*proof },
            State::Pending { .. }
            | State::Draining { .. }
            | State::Stopping { .. }
            | State::Relocating { .. }
            | State::Isolated { .. } => {}
        }
    }

    /// A replica without a process waits for a move.
    pub(super) fn relocate(&mut self, give_up_at: Instant, now: Instant) {
        self.state = State::Relocating { ask_at: now.saturating_add(ASK_INTERVAL), give_up_at };
    }

    /// A replica without a process is left alone.
    pub(super) fn isolate(&mut self, until: Instant) {
        self.attempt = None;
        self.state = State::Isolated { until };
    }

    /// A replica that waits for a restart or a move gets none, so another recovery is due.
    pub(super) fn escalate<M>(&mut self, cause: Cause, cx: &mut Context<'_, M>) {
        if !self.has_process() && self.state != (State::Pending { is_repair: false }) {
            self.fail_attempt(cx);
            self.state = State::Failed { cause, decide_at: Some(cx.now) };
        }
    }

    pub(super) fn begin_attempt<M>(&mut self, rung: Rung, cause: Cause, cx: &mut Context<'_, M>) {
        self.attempts += 1;
        self.attempt = Some(Attempt { rung, cause, since: cx.now });
        let agent = self.replica;
        cx.record(Record::RecoveryStarted { agent, rung, cause, attempt: self.attempts });
    }

    pub(super) fn fail_attempt<M>(&mut self, cx: &mut Context<'_, M>) {
        if let Some(Attempt { rung, .. }) = self.attempt.take() {
            cx.record(Record::RecoveryFailed { agent: self.replica, rung });
        }
    }

    /// The replica is healthy again.
    pub(super) fn complete_attempt<M>(&mut self, cx: &mut Context<'_, M>) {
        let attempt = std::mem::take(&mut self.attempts);
        if let Some(Attempt { rung, .. }) = self.attempt.take() {
            cx.record(Record::RecoveryVerified { agent: self.replica, rung, attempt });
        }
    }

    /// When to call [`Lifecycle::on_timeout`] next.
    pub(super) fn deadline(&self) -> Option<Instant> {
        let (first, second) = match self.state {
            State::Starting { check_at: at, .. }
            | State::Draining { stop_at: at, .. }
            | State::Isolated { until: at } => (at, None),
            State::Verifying { liveness, proof } => {
                (liveness.probe_at.min(proof.give_up_at), proof.retry_at)
            }
            State::Running { liveness, review_at } => (liveness.probe_at, review_at),
            State::Hung { liveness, decide_at, ask_at, .. } => {
                (liveness.probe_at.min(decide_at.unwrap_or(Instant::MAX)), ask_at)
            }
            State::Relocating { ask_at, give_up_at } => (ask_at, Some(give_up_at)),
            State::Failed { decide_at, .. } => return decide_at,
            State::Pending { .. } | State::Stopping { .. } => return None,
        };
        Some(second.map_or(first, |second| second.min(first)))
    }

    /// Sends the probes that are due, and returns the next decision to take. The caller repeats
    /// this until it gets `None`.
    pub(super) fn on_timeout<M>(
        &mut self,
        supervisor: &SupervisorConfiguration,
        cx: &mut Context<'_, M>,
    ) -> Option<Due> {
        let now = cx.now;
        if self.deadline()? > now {
            return None;
        }

        match &mut self.state {
            State::Starting { since, .. } => Some(Due::Start(now.saturating_since(*since))),
            State::Verifying { liveness, proof } => {
                if liveness.has_failed(supervisor, now) {
                    return Some(Due::Hang);
                }
                if proof.give_up_at <= now {
                    return Some(Due::Unverified);
                }

                liveness.probe(self.replica, supervisor, cx);
                proof.retry_at.take_if(|at| *at <= now)?;
                cx.probe(self.replica, Probe::Work);
                None
            }
            State::Running { liveness, review_at } => {
                if liveness.has_failed(supervisor, now) {
                    return Some(Due::Hang);
                }
                liveness.probe(self.replica, supervisor, cx);
                review_at.take_if(|at| *at <= now).map(|_| Due::Review)
            }
            State::Hung { liveness, decide_at, ask_at, .. } => {
                if decide_at.take_if(|at| *at <= now).is_some() {
                    *ask_at = None;
                    return Some(Due::Decide(Cause::Hang));
                }

                // Probes go on, since a response shows that the hang was only a stall.
                liveness.probe(self.replica, supervisor, cx);
                ask_at.take_if(|at| *at <= now)?;
                *ask_at = Some(now.saturating_add(ASK_INTERVAL));
                Some(Due::Replace)
            }
            State::Draining { grace, then, .. } => {
                cx.stop(self.replica, *grace);
                self.state = State::Stopping { then: *then };
                None
            }
            State::Failed { cause, decide_at } => decide_at.take().map(|_| Due::Decide(*cause)),
            State::Relocating { give_up_at, .. } if *give_up_at <= now => Some(Due::NotMoved),
            State::Relocating { ask_at, .. } => {
                *ask_at = now.saturating_add(ASK_INTERVAL);
                Some(Due::Ask)
            }
            State::Isolated { .. } => {
                self.state = State::Pending { is_repair: true };
                Some(Due::Release)
            }
            State::Pending { .. } | State::Stopping { .. } => None,
        }
    }

    /// The cause of a failure in this state, which is `running` for a trusted process.
    fn failure_or(&self, running: Cause) -> Cause {
        if self.runs() {
            running
        } else if let State::Starting { .. } = self.state {
            Cause::StartFailed
        } else {
            Cause::Unverified
        }
    }

    pub(super) fn record_failure<M>(&mut self, cause: Cause, cx: &mut Context<'_, M>) {
        cx.record(Record::AgentFailed { agent: self.replica, cause });
        self.fail_attempt(cx);
    }

    fn end(&mut self, then: Then) {
        self.state = match then {
            Then::Decide(cause) => State::Failed { cause, decide_at: None },
            Then::Continue | Then::FollowGroup | Then::Remove => State::Pending { is_repair: true },
        };
    }
}

impl Liveness {
    fn new(supervisor: &SupervisorConfiguration, now: Instant) -> Self {
        let first = now.saturating_add(supervisor.probe_every);
        Liveness { probe_at: if supervisor.verify { first } else { Instant::MAX }, missed: 0 }
    }

    /// Whether `probe_failures` liveness probes in a row have had no response within their period.
    fn has_failed(self, supervisor: &SupervisorConfiguration, now: Instant) -> bool {
        self.probe_at <= now && self.missed >= supervisor.probe_failures
    }

    /// Sends a probe, if one is due.
    fn probe<M>(
        &mut self,
        replica: AgentId,
        supervisor: &SupervisorConfiguration,
        cx: &mut Context<'_, M>,
    ) {
        if self.probe_at <= cx.now {
            // A probe counts as missed until its response resets the count.
            self.missed = self.missed.saturating_add(1);
            self.probe_at = cx.now.saturating_add(supervisor.probe_every);
            cx.probe(replica, Probe::Liveness);
        }
    }
}

#[cfg(test)]
mod tests;
