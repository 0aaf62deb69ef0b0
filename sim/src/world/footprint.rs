//! The *footprint* of a run: how near its calls and probes have come to any limit, and in which ways
//! they have failed. It tells which other settings would have given the same run.
//!
//! It covers the warm-up too. Nothing in a run reads it.

use hms_machine::{
    AgentId, CallEnd, CallOutcome, Duration, Instant, Machine, Origin, ServiceId, listed,
};
use hms_scenario::model::Scenario;

use super::World;
use super::calls::CallState;

/// No timeout of a probe is below a second. Half of that leaves room for the drift of clocks.
const QUICK_PROBE: Duration = Duration::from_millis(500);

listed! {
    /// A way in which an attempt fails, as its caller's node sees it.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum AttemptFailure {
        /// An error response.
        Error,
        /// A refused connection.
        Refusal,
        /// A full queue or shed load, which some proxies see as an error response.
        Overload,
        /// No response in time.
        Timeout,
        /// The process has died over it.
        Reset,
    }
}

impl AttemptFailure {
    fn of(outcome: CallOutcome, origin: Origin) -> Option<Self> {
        match outcome {
            CallOutcome::Ok => None,
            _ if origin == Origin::Overload => Some(Self::Overload),
            CallOutcome::Error => Some(Self::Error),
            CallOutcome::Refused => Some(Self::Refusal),
            CallOutcome::TimedOut => Some(Self::Timeout),
            CallOutcome::Reset => Some(Self::Reset),
        }
    }
}

/// The footprint of all calls to one operation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CallFootprint {
    /// Whether there was any.
    pub is_made: bool,
    /// The longest attempt, however it has ended.
    pub longest_attempt: Duration,
    /// The longest call, with all its attempts and backoffs.
    pub longest_call: Duration,
    /// For each [`AttemptFailure`], the highest number of an attempt that has ended so, from 1.
    pub last_failed: [u32; AttemptFailure::ALL.len()],
    /// The same for the timeouts that came before the deadline. No other can be retried.
    pub last_early_timeout: u32,
    /// Whether a node has queued or refused an attempt.
    pub is_held_back: bool,
    /// Whether an attempt with a connect timeout has found its host unreachable.
    pub is_unreachable: bool,
    /// Whether a deadline may have mattered in a way that the times above do not show.
    pub has_read_deadline: bool,
    /// The least time to its deadline with which a call has failed.
    pub least_left: Option<Duration>,
}

/// The footprint of one service.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServiceFootprint {
    /// That of the calls to each of its operations.
    pub calls: Vec<CallFootprint>,
    /// The most calls that were in progress at a time, from all callers together.
    pub most_calls: u32,
    /// The same for the attempts at one replica.
    pub most_at_replica: u32,
    /// The most failed calls in a row that a caller's health checks have held against a replica.
    pub most_failures_in_a_row: u32,
    /// Whether a probe has failed, or may have timed out.
    pub has_failed_probe: bool,
    in_progress: u32,
}

/// What is under way at a replica.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct UnderWay {
    attempts: u32,
    probes: u32,
    /// When the oldest of the probes was sent.
    probed_since: Instant,
}

/// The footprint of each service before a run.
pub(super) fn empty(scenario: &Scenario) -> Vec<ServiceFootprint> {
    let of_service = |operations| ServiceFootprint {
        calls: vec![CallFootprint::default(); operations],
        ..ServiceFootprint::default()
    };
    scenario.services.iter().map(|service| of_service(service.operations.len())).collect()
}

impl CallFootprint {
    /// Notes an attempt that has ended, and whether that was before the deadline of its call.
    #[inline]
    pub(super) fn note_attempt(&mut self, end: &CallEnd, is_in_time: bool) {
        self.longest_attempt = self.longest_attempt.max(end.elapsed);
        let Some(failure) = AttemptFailure::of(end.outcome, end.origin) else { return };

        let last = &mut self.last_failed[failure as usize];
        *last = (*last).max(end.attempt + 1);
        if failure == AttemptFailure::Timeout && is_in_time {
            self.last_early_timeout = self.last_early_timeout.max(end.attempt + 1);
        }
    }
}

impl CallState {
    /// The footprint of the calls to its operation.
    #[inline]
    pub(super) fn footprint<'a>(&self, all: &'a mut [ServiceFootprint]) -> &'a mut CallFootprint {
        let spec = self.machine.spec();
        &mut all[spec.service.index()].calls[spec.site.operation as usize]
    }
}

impl<M: Machine> World<M> {
    #[inline]
    pub(super) fn note_call_began(&mut self, callee: ServiceId, operation: u32) {
        let service = &mut self.recorder.footprint[callee.index()];
        service.in_progress += 1;
        service.most_calls = service.most_calls.max(service.in_progress);

        // The deadline decides whether an outage dooms the call.
        let calls = &mut service.calls[operation as usize];
        calls.is_made = true;
        calls.has_read_deadline |= !self.outages[callee.index()].is_empty();
    }

    #[inline]
    pub(super) fn note_call_ended(&mut self, call: &CallState, has_failed: bool, now: Instant) {
        self.recorder.footprint[call.service().index()].in_progress -= 1;
        self.note_length_of(call, now);

        if has_failed {
            let left = call.machine.spec().deadline.saturating_since(now);
            let least = &mut call.footprint(&mut self.recorder.footprint).least_left;
            *least = Some(least.map_or(left, |least| least.min(left)));
        }
    }

    /// A call whose caller has died outlasts the attempt further up, whose time then does not
    /// bound it.
    #[inline]
    fn note_length_of(&mut self, call: &CallState, now: Instant) {
        let is_orphan = !self.caller_waits(call.caller);
        let calls = call.footprint(&mut self.recorder.footprint);
        calls.longest_call = calls.longest_call.max(now - call.started);
        calls.has_read_deadline |= is_orphan;
    }

    #[inline]
    pub(super) fn note_attempt_sent(&mut self, callee: ServiceId, replica: AgentId) {
        let attempts = &mut self.agents[replica.index()].under_way.attempts;
        *attempts += 1;
        let most = &mut self.recorder.footprint[callee.index()].most_at_replica;
        *most = (*most).max(*attempts);
    }

    #[inline]
    pub(super) fn note_attempt_over(&mut self, replica: AgentId) {
        self.agents[replica.index()].under_way.attempts -= 1;
    }

    pub(super) fn note_probe_sent(&mut self, replica: AgentId, now: Instant) {
        let under_way = &mut self.agents[replica.index()].under_way;
        if under_way.probes == 0 {
            under_way.probed_since = now;
        }
        under_way.probes += 1;
    }

    /// The node of a replica gets the response to a probe.
    pub(super) fn note_probe_ended(&mut self, replica: AgentId, ok: bool, now: Instant) {
        let under_way = &mut self.agents[replica.index()].under_way;
        under_way.probes = under_way.probes.saturating_sub(1);
        if !ok || now - under_way.probed_since >= QUICK_PROBE {
            let service = self.service_of(replica);
            self.recorder.footprint[service.index()].has_failed_probe = true;
        }
    }

    /// Adds what is still under way to the footprint. Call it once, at the end of the run.
    pub fn complete_footprint(&mut self, now: Instant) {
        let open: Vec<CallState> = self.calls.values().cloned().collect();
        for call in &open {
            self.note_length_of(call, now);

            // A backoff may end beyond the run, and beyond a shorter deadline.
            let sent = call.machine.first_sent();
            let calls = call.footprint(&mut self.recorder.footprint);
            calls.longest_attempt = calls.longest_attempt.max(now - sent.unwrap_or(now));
            calls.has_read_deadline |= sent.is_none();
        }

        for replica in (0..self.agents.len()).map(AgentId::from_index) {
            if self.agents[replica.index()].under_way.probes > 0 {
                self.note_probe_ended(replica, true, now);
            }
        }
    }
}
