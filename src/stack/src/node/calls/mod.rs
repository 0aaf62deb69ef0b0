//! The caller's side: chooses a replica for each call, admits or refuses the call, and decides what
//! follows when it fails.
//!
//! Each call first needs admission by the limits of the callee. Replicas that are silent, not
//! ready, ejected or behind an open breaker are left out, and the better of two random remaining
//! ones is taken. When an attempt ends, its outcome goes to the breaker, outlier detection, limits
//! and budget in the same event. Then the call is tried again, served by a fallback response, or
//! given up.
//!
//! The stack never retries more often than the scenario states. It decides when and where the next
//! attempt is made, and whether it is worth it. A fallback to another replica or zone is one more
//! attempt; like a retry it needs a token of the budget.

mod backends;
mod callee;
mod failures;
mod scripted;

use hms_machine::sorted::SortedSet;
use hms_machine::{
    AgentId, BreakerState, Call, CallEnd, CallId, CallOutcome, Cause, Component, Directory,
    Duration, Instant, NodeId, Origin, Reason, Record, ServiceId,
};
use smallvec::SmallVec;

use super::Cx;
use super::cluster_view::ClusterView;
use crate::balancing::{Constraints, OutlierCause, OutlierVerdict, RetryTarget};
use crate::beliefs::capacity::Capacity;
use crate::breaker::{BreakerKey, BreakerPhase, FallbackProgress, Registry, Transition};
use crate::collections::IdMap;
use crate::configuration::Configuration;
use crate::health::checks::CallSamples;
use crate::overload::{Attempt, Attempts, WaitingRetries};
use crate::script::Decision;
use crate::supervisor::quarantine::{Admission, Quarantine};
use backends::record_health;
use callee::{Callee, Callees, Dispatched};

/// How often abandoned calls are removed; this is checked when another call begins.
pub(super) const SWEEP_EVERY: Duration = Duration::from_secs(5);

/// The calls of a node.
#[derive(Clone, Debug)]
pub(crate) struct Calls {
    me: NodeId,
    zone: u32,
    /// Whether the callers are clients. Others hold a worker while they wait.
    at_ingress: bool,
    waiting: WaitingRetries,
    /// When the node started.
    booted: Instant,
    /// Services that have been called.
    callees: Callees,
    pub(super) breakers: Registry,
    open: IdMap<CallId, OpenCall>,
    /// When the next hedged requests are due.
    hedges: SortedSet<(Instant, CallId)>,
    /// When the next active health check is due or times out.
    check_at: Option<Instant>,
    /// Calls that were given up because the agents that worked on them crashed.
    quarantine: Quarantine,
    /// The attempts that were given up without an outcome, until a script has been told.
    cancelled: Vec<(ServiceId, Dispatched)>,
}

/// A call in progress.
#[derive(Clone, Debug)]
struct OpenCall {
    service: ServiceId,
    trace: u64,
    attempts: Attempts,
    /// The budget's permission for the next attempt.
    paid: Option<Attempt>,
    /// How the last attempt ended, while the next one waits for that permission.
    unpaid: Option<CallOutcome>,
    /// The next attempt waits until then for an overload to pass.
    held_until: Option<Instant>,
    in_flight: SmallVec<Dispatched, 1>,
    /// Otherwise it is never hedged.
    is_idempotent: bool,
    hedged: u32,
    has_hedge_won: bool,
    hedge_at: Option<Instant>,
    fallback: FallbackProgress,
    /// The next attempt must leave the caller's zone.
    other_zone: bool,
    /// The replicas of its failed attempts.
    tried: SmallVec<AgentId, 4>,
    /// The attempt, while it waits for a connection.
    queued: Option<Box<Call>>,
    /// The position of the replica whose connection it keeps for its retry.
    reserved: Option<usize>,
    began: Instant,
    /// When its caller gives up.
    deadline: Instant,
    /// When its time in the queue ends, if it stays there after its caller has given up.
    queue_ends: Option<Instant>,
    /// Whether its attempts can outlast its deadline. The driver always reports their end.
    outlives_caller: bool,
}

impl Calls {
    pub(crate) fn new(directory: &Directory, me: NodeId, now: Instant) -> Self {
        Calls {
            me,
            zone: directory.nodes[me.index()].zone,
            at_ingress: directory.nodes[me.index()].edge,
            waiting: WaitingRetries::default(),
            booted: now,
            callees: Callees::default(),
            breakers: Registry::default(),
            open: IdMap::default(),
            hedges: SortedSet::new(),
            check_at: None,
            quarantine: Quarantine::default(),
            cancelled: Vec::new(),
        }
    }

    /// Whether this call is in progress here.
    pub(crate) fn is_open(&self, id: CallId) -> bool {
        self.open.contains_key(&id)
    }

    /// Takes another configuration.
    pub(crate) fn reconfigure(&mut self, old: &Configuration, new: &Configuration) {
        self.callees.iter_mut().for_each(|callee| callee.reconfigure(old, new));
    }

    /// Routes an attempt of a call.
    pub(crate) fn begin(&mut self, call: Call, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        cx.charge(Component::Breaker);
        if !self.cancelled.is_empty() {
            self.show_cancelled(view, cx);
        }
        if self.callees.get_mut(call.service).is_none() {
            self.callees.add(Callee::new(call.service, self.zone, self.booted, view, cx));
            self.schedule_checks();
        }
        let pool = &mut self.callees[call.service].pool;
        pool.outliers
            .readmit(cx.now, |at| record_health(view.replicas(call.service)[at], None, cx));
        if pool.connections.first().is_some() {
            if self.open.get(&call.id).is_some_and(|open| open.queued.is_some()) {
                // Its time in the queue is over.
                cx.because(Reason::CallerBulkhead);
                return self.fall_back_or_give_up(call.id, view, cx);
            }
            self.serve_queue(call.service, view, cx);
        }
        let open = self.open.get_or_insert_with(call.id, || OpenCall {
            service: call.service,
            trace: call.trace,
            attempts: Attempts::default(),
            paid: None,
            unpaid: None,
            held_until: None,
            in_flight: SmallVec::new(),
            is_idempotent: cx.call_site().is_none_or(|site| site.idempotent),
            hedged: 0,
            has_hedge_won: false,
            hedge_at: None,
            fallback: FallbackProgress::Call,
            other_zone: false,
            tried: SmallVec::new(),
            queued: None,
            reserved: None,
            began: cx.now,
            deadline: call.deadline,
            queue_ends: None,
            outlives_caller: false,
        });
        let callee = &mut self.callees[call.service];
        if let Some(position) = open.reserved.take() {
            callee.pool.connections.release(position);
        }
        // The request is quarantined, but its caller has sent it again.
        if self.quarantine.admit(call.trace, cx.now) == Admission::Refuse {
            cx.because(Reason::Quarantine);
            return self.fall_back_or_give_up(call.id, view, cx);
        }
        if let Some(until) = open.held_until.take().filter(|until| *until > cx.now) {
            return cx.retry(call.id, until - cx.now);
        }
        if let Some(ending) = open.unpaid {
            open.paid = callee.pay_for_retry(ending, view, cx.now);
            if open.paid.is_none() {
                cx.because(Reason::RetryBudget);
                return self.on_attempt_denied(&call, view, cx);
            }
            open.unpaid = None;
        }
        let (open, callee) = match view.configuration.script_for(Decision::Permit) {
            None => (open, callee),
            Some(script) => {
                if self.is_refused_by(script, &call, view, cx) {
                    return;
                }
                let Some(open) = self.open.get_mut(&call.id) else { return };
                (open, &mut self.callees[call.service])
            }
        };
        let constraints = Constraints {
            previous: call.previous,
            tried: &open.tried,
            except: &[],
            connected: cx.call_site().and_then(|site| site.connected),
            other_zone: std::mem::take(&mut open.other_zone),
        };
        if !callee.pool.connections.all_have_room() {
            let candidates = callee.candidates(&constraints, &self.breakers, view, cx.now);
            if candidates.saturated && !candidates.any_eligible() {
                return self.enqueue(call, view, cx);
            }
        }
        let ordinal = call.trace.wrapping_add(u64::from(call.attempt));
        match callee.place(&constraints, ordinal, open.paid.take(), &mut self.breakers, view, cx) {
            Some(attempt) => self.send_attempt(call.id, attempt, cx),
            None => self.on_attempt_denied(&call, view, cx),
        }
    }

    /// Sends an attempt to the replica that was found for it.
    fn send_attempt(&mut self, id: CallId, attempt: Dispatched, cx: &mut Cx<'_>) {
        let Some(open) = self.open.get_mut(&id) else { return };
        let callee = &mut self.callees[open.service];
        callee.hedger.sent(cx.now);
        // A hedged request repeats the work, so the call must be safe to repeat.
        let hedge_delay = if open.is_idempotent { callee.hedger.delay() } else { None };
        open.hedge_at = hedge_delay.map(|delay| cx.now.saturating_add(delay));
        open.queued = None;
        open.in_flight.push(attempt);
        if let Some(at) = open.hedge_at {
            self.hedges.insert((at, id));
        }
        cx.route(id, attempt.to.replica, attempt.to.host);
    }

    /// An attempt has ended.
    pub(crate) fn ended(
        &mut self,
        end: CallEnd,
        samples: &mut CallSamples,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        cx.charge(Component::Breaker);
        let rules = &view.configuration.retry;
        let retries_status = rules.errors || (rules.unavailable && end.origin == Origin::Overload);
        let end = if end.origin == Origin::Overload && rules.overload_as_error {
            CallEnd { outcome: CallOutcome::Error, origin: Origin::Callee, ..end }
        } else {
            end
        };

        if let Some(script) = &view.configuration.script
            && let Some(open) = self.open.get(&end.call)
            && let Some(attempt) = open.in_flight.iter().find(|one| one.to.replica == end.agent)
        {
            self.show_response(script, end, attempt.sent, cx);
        }

        let Some(open) = self.open.get_mut(&end.call) else { return };
        let index = open.in_flight.iter().position(|attempt| attempt.to.replica == end.agent);
        let Some(attempt) = index.map(|index| open.in_flight.swap_remove(index)) else { return };
        let callee = &mut self.callees[end.service];
        callee.ended(attempt, &end, &mut self.breakers, samples, view, cx);
        if end.outcome == CallOutcome::Ok {
            callee.hedger.observe(end.elapsed);
            open.has_hedge_won = open.in_flight.iter().any(|other| other.sent < attempt.sent);
            self.close_call(end.call);
        } else {
            open.attempts.record(end.outcome);
            open.tried.push(end.agent);
            if end.last {
                if let Some(at) = open.hedge_at.take() {
                    self.hedges.remove(&(at, end.call));
                }
                match view.configuration.script_for(Decision::Retry) {
                    Some(script) => self.retry_by(script, end, attempt.sent, view, cx),
                    None => self.on_attempt_failed(end, retries_status, view, cx),
                }
            }
            if view.configuration.balancing.retry_target == RetryTarget::Same {
                self.reserve_connection(end.call, attempt.to.position);
            }
        }
        self.check_outcome(end, attempt.to.position, retries_status, view, cx);
        if !self.cancelled.is_empty() {
            self.show_cancelled(view, cx);
        }
        self.serve_queue(end.service, view, cx);
    }

    /// Removes all data of a call that is over; attempts that are still under way count as given
    /// up.
    fn close_call(&mut self, id: CallId) {
        let Some(open) = self.open.remove(&id) else { return };
        if let Some(at) = open.hedge_at {
            self.hedges.remove(&(at, id));
        }
        let callee = &mut self.callees[open.service];
        callee.refund(open.paid);
        if open.hedged > 0 {
            callee.hedger.ended(open.has_hedge_won);
        }
        if open.queued.is_some() {
            callee.pool.connections.dequeue(id);
        }
        if let Some(position) = open.reserved {
            callee.pool.connections.release(position);
        }
        for attempt in &open.in_flight {
            callee.withdraw(*attempt, &mut self.breakers);
            self.cancelled.push((open.service, *attempt));
        }
    }

    /// When [`Calls::on_timeout`] is due next.
    #[inline]
    pub(crate) fn deadline(&self) -> Option<Instant> {
        if self.hedges.is_empty() {
            return self.check_at;
        }
        super::earlier(self.hedges.first().map(|(at, _)| *at), self.check_at)
    }

    /// Sends the health checks that are due, and hedged requests for calls that have waited long
    /// enough.
    pub(crate) fn on_timeout(&mut self, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        if self.check_at.is_some_and(|at| at <= cx.now) {
            self.on_checks_timeout(view, cx);
        }
        while let Some((_, id)) = self.hedges.first().copied().filter(|(at, _)| *at <= cx.now) {
            self.hedges.pop_first();
            let Some(open) = self.open.get_mut(&id) else { continue };
            open.hedge_at = None;
            let callee = &mut self.callees[open.service];
            // Where calls are slow because they queue, a hedge only makes the queues longer.
            let adds_to_queues = view.configuration.systems.is_empty()
                && view.configuration.retry_budget.enabled
                && !callee.hedger.is_winning()
                && callee.pool.capacity(view.routes(), cx.now) != Capacity::Spare;
            if open.in_flight.is_empty()
                || adds_to_queues
                || !callee.hedger.may_hedge(open.hedged, cx.now)
            {
                continue;
            }
            let busy: SmallVec<_, 4> = open.in_flight.iter().map(|one| one.to.replica).collect();
            let others = Constraints { except: &busy, ..Constraints::default() };
            // The offset keeps the draws of hedged requests apart from those of retries.
            let ordinal = open.trace.wrapping_add(1 << 40).wrapping_add(u64::from(open.hedged));
            if let Some(hedge) = callee.place(&others, ordinal, None, &mut self.breakers, view, cx)
            {
                open.in_flight.push(hedge);
                open.hedged += 1;
                open.hedge_at = callee.hedger.delay().map(|delay| cx.now.saturating_add(delay));
                self.hedges.extend(open.hedge_at.map(|at| (at, id)));
                cx.hedge(id, hedge.to.replica, hedge.to.host);
            }
        }
    }

    /// Removes calls whose retry never came and calls whose end was never reported: their caller
    /// has crashed.
    #[cold]
    pub(super) fn remove_abandoned(&mut self, now: Instant) {
        let over = |open: &OpenCall| {
            if open.in_flight.is_empty() {
                open.queue_ends.unwrap_or(open.deadline)
            } else if open.outlives_caller {
                Instant::MAX
            } else {
                open.deadline.saturating_add(SWEEP_EVERY)
            }
        };
        for id in self.open.keys_where(|open| over(open) < now) {
            self.close_call(id);
        }
    }
}

#[inline]
fn record_transition(key: BreakerKey, transition: Option<Transition>, cx: &mut Cx<'_>) {
    let state = match transition.map(|transition| transition.to) {
        Some(BreakerPhase::Closed | BreakerPhase::ForcedClosed | BreakerPhase::Disabled) => {
            BreakerState::Closed
        }
        Some(BreakerPhase::Open | BreakerPhase::ForcedOpen) => BreakerState::Open,
        Some(BreakerPhase::HalfOpen) => BreakerState::HalfOpen,
        None => return,
    };
    cx.record(Record::Breaker { service: key.service, agent: key.agent, state });
}

#[cold]
fn record_ejection(agents: &[AgentId], verdict: OutlierVerdict, cx: &mut Cx<'_>) {
    match verdict {
        OutlierVerdict::Ejected { replica, cause } => {
            let agent = agents[replica];
            let cause = match cause {
                OutlierCause::Latency => Cause::Latency,
                OutlierCause::Failures | OutlierCause::SuccessRate | OutlierCause::Probe => {
                    Cause::Errors
                }
            };
            record_health(agent, Some(cause), cx);
        }
        OutlierVerdict::Returned(replica) => record_health(agents[replica], None, cx),
    }
}

#[cfg(test)]
mod tests;
