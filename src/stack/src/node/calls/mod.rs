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
mod eligibility;
mod failures;
mod placement;

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use hms_machine::{
    AgentId, BreakerState, Call, CallEnd, CallId, CallOutcome, Cause, Component, Context,
    Directory, Duration, Instant, NodeId, Origin, Purpose, Reason, Record, ServiceId,
};
use smallvec::SmallVec;

use super::callee::{Callee, Callees, Dispatched, Gate};
use super::cluster_view::ClusterView;
use super::comparisons::{self, Comparisons};
use super::message::StackMessage;
use crate::balancing::{
    Candidate, OutlierCause, OutlierVerdict, PeakLatency, RecentErrors, RetryTarget,
};
use crate::beliefs::peers::Standing;
use crate::breaker::{
    BreakerKey, BreakerOutcome, BreakerPhase, Ended, FallbackProgress, Registry, Transition,
};
use crate::collections::{IdMap, VecMap};
use crate::configuration::Configuration;
use crate::health::checks::Reading;
use crate::health::monitor;
use crate::overload::{Attempt, Attempts};
use crate::supervisor::quarantine::{Admission, Quarantine};
use backends::record_health;
use placement::Placement;

const TRIP: Purpose = Purpose::named("stack/breaker");

/// How often abandoned calls are removed; this is checked when another call begins.
const SWEEP_EVERY: Duration = Duration::from_secs(5);

type Cx<'a> = Context<'a, StackMessage>;

/// The calls of a node.
#[derive(Clone, Debug)]
pub(crate) struct Calls {
    me: NodeId,
    zone: u32,
    /// Whether the callers are clients. Others hold a worker while they wait.
    at_ingress: bool,
    /// Until when calls of servers wait for a restart.
    waiting: Vec<Instant>,
    /// Until when calls of clients wait for an overload to pass.
    held: BinaryHeap<Reverse<Instant>>,
    /// When the node started.
    booted: Instant,
    /// Services that have been called.
    callees: Callees,
    /// Agents that have been called.
    seen: VecMap<AgentId, Seen>,
    /// The agents whose [`Seen::tally`] is not empty.
    tallied: Vec<AgentId>,
    comparisons: Comparisons,
    breakers: Registry,
    open: IdMap<CallId, OpenCall>,
    /// When the next hedged requests are due.
    hedges: BTreeSet<(Instant, CallId)>,
    candidates: Vec<Candidate>,
    /// Whether an otherwise eligible replica is missing from the candidates because of its breaker.
    blocked_by_breaker: bool,
    /// The same because of its limit of connections.
    saturated: bool,
    /// When the next active health check is due or times out.
    check_at: Option<Instant>,
    /// Whether the failures from the start of the cluster are still to be forgotten.
    forgets_start: bool,
    /// Calls that were given up because the agents that worked on them crashed.
    quarantine: Quarantine,
    /// When abandoned calls are removed next.
    sweep_at: Instant,
}

/// Attempts at one agent, by outcome.
#[derive(Clone, Copy, Debug, Default)]
struct Tally {
    succeeded: u32,
    failed: u32,
}

/// What the node's own calls show about an agent.
#[derive(Clone, Copy, Debug, Default)]
struct Seen {
    /// Attempts under way.
    outstanding: u32,
    /// Observed only if balancing uses it, or a rollout may make it do so.
    latency: PeakLatency,
    /// Observed only with `balancing.avoid_errors`.
    errors: RecentErrors,
    /// Attempts that have ended since they were last read.
    tally: Tally,
    /// Whether it has responded at least once.
    has_responded: bool,
    /// The node from which its latest response came, unless an attempt there has found no process
    /// since.
    responds_from: Option<NodeId>,
}

impl Seen {
    /// The node to which calls of the agent go. An agent that was moved keeps working on its old
    /// node until it is ready on the new one, and is called there meanwhile; one with state only
    /// while its old node reports it as ready.
    fn destination(&self, agent: AgentId, view: ClusterView<'_>) -> NodeId {
        let assigned = view.assignments.node_of(agent);
        let still_serves = |old: &NodeId| {
            *old != assigned
                && view.configuration.placement.hand_over
                && view.peers.standing(agent) == Standing::Out
                && !view.peers.suspects(*old)
                && !view.directory.services[view.directory.agents[agent.index()].service.index()]
                    .stateful
        };
        view.peers.old_host(agent).or(self.responds_from.filter(still_serves)).unwrap_or(assigned)
    }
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
    in_flight: SmallVec<[(AgentId, Dispatched); 1]>,
    /// Whether the error of its last attempt has a status that is retried.
    retries_status: bool,
    /// Otherwise it is never hedged.
    is_idempotent: bool,
    hedged: u32,
    hedge_at: Option<Instant>,
    fallback: FallbackProgress,
    /// The next attempt must go to another zone than this.
    not_in: Option<u32>,
    /// The replicas of its failed attempts.
    tried: SmallVec<[AgentId; 4]>,
    /// The attempt, while it waits for a connection.
    queued: Option<Box<Call>>,
    /// The position of the replica whose connection it keeps for its retry.
    reserved: Option<usize>,
    /// When its caller gives up.
    deadline: Instant,
}

impl Calls {
    pub(crate) fn new(directory: &Directory, me: NodeId, now: Instant) -> Self {
        Calls {
            me,
            zone: directory.nodes[me.index()].zone,
            at_ingress: directory.nodes[me.index()].edge,
            waiting: Vec::new(),
            held: BinaryHeap::new(),
            booted: now,
            callees: Callees::default(),
            seen: VecMap::new(),
            tallied: Vec::new(),
            comparisons: Comparisons::default(),
            breakers: Registry::default(),
            open: IdMap::default(),
            hedges: BTreeSet::new(),
            candidates: Vec::new(),
            blocked_by_breaker: false,
            saturated: false,
            check_at: None,
            forgets_start: false,
            quarantine: Quarantine::default(),
            sweep_at: now.saturating_add(SWEEP_EVERY),
        }
    }

    /// The breakers, for reports.
    pub(crate) fn breakers(&self) -> &Registry {
        &self.breakers
    }

    /// Whether this call is in progress here.
    pub(crate) fn is_open(&self, id: CallId) -> bool {
        self.open.contains_key(&id)
    }

    /// Takes another configuration.
    pub(crate) fn reconfigure(&mut self, old: &Configuration, new: &Configuration) {
        self.callees.reconfigure(old, new);
    }

    /// Routes an attempt of a call.
    pub(crate) fn begin(&mut self, call: Call, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        cx.charge(Component::Breaker);
        if self.sweep_at <= cx.now {
            self.sweep_at = cx.now.saturating_add(SWEEP_EVERY);
            self.remove_abandoned(cx.now);
        }
        if std::mem::take(&mut self.forgets_start) {
            self.forget_failures(view, cx);
        }
        // The limits of a service count from the start of the node, whenever the first call to it
        // comes.
        let agents = &view.directory.services[call.service.index()].agents;
        let new_callee = || {
            let mut callee = Callee::new(view.configuration, agents.len(), self.booted);
            let phase = cx.draw_at(monitor::PHASE, call.service.index() as u64).uniform();
            let shedding = view.configuration.shedding_of(call.service);
            callee.sheds = shedding.enabled
                && shedding.by_deadline
                && !view.directory.is_external(call.service);
            callee.active.start(cx.now, phase);
            callee
        };
        if self.callees.meet(call.service, new_callee) {
            self.schedule_checks();
        }
        self.callees[call.service]
            .outliers
            .readmit(cx.now, |position| record_health(agents[position], None, cx));
        if self.callees[call.service].connections.first().is_some() {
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
            retries_status: false,
            hedged: 0,
            hedge_at: None,
            fallback: FallbackProgress::Call,
            not_in: None,
            tried: SmallVec::new(),
            queued: None,
            reserved: None,
            deadline: call.deadline,
        });
        if let Some(position) = open.reserved.take() {
            self.callees[call.service].connections.release(position);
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
            open.paid = self.callees[call.service].pay_for_retry(ending, cx.now);
            if open.paid.is_none() {
                cx.because(Reason::RetryBudget);
                return self.on_attempt_denied(&call, view, cx);
            }
            open.unpaid = None;
        }
        let placement = Placement {
            not_in: open.not_in.take(),
            paid: open.paid.take(),
            connected: cx.call_site().and_then(|site| site.connected),
            ..Placement::of(&call)
        };
        if self.must_queue(placement, view, cx.now) {
            return self.enqueue(call, placement.paid, view, cx);
        }
        match self.place_attempt(placement, &[], view, cx) {
            Some(placed) => self.send_attempt(call.id, placed, cx),
            None => self.on_attempt_denied(&call, view, cx),
        }
    }

    /// Sends an attempt to the replica that was found for it.
    fn send_attempt(
        &mut self,
        id: CallId,
        (agent, dispatched): (AgentId, Dispatched),
        cx: &mut Cx<'_>,
    ) {
        let Some(open) = self.open.get_mut(&id) else { return };
        let callee = &mut self.callees[open.service];
        callee.hedger.sent(cx.now);
        // A hedged request repeats the work, so the call must be safe to repeat.
        let hedge_delay = if open.is_idempotent { callee.hedger.delay() } else { None };
        open.hedge_at = hedge_delay.map(|delay| cx.now.saturating_add(delay));
        open.queued = None;
        open.in_flight.push((agent, dispatched));
        if let Some(at) = open.hedge_at {
            self.hedges.insert((at, id));
        }
        cx.route(id, agent, dispatched.node);
    }

    /// An attempt has ended.
    pub(crate) fn ended(&mut self, end: CallEnd, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        cx.charge(Component::Breaker);
        let rules = &view.configuration.retry;
        let retries_status = rules.errors || (rules.unavailable && end.origin == Origin::Overload);
        let end = if end.origin == Origin::Overload && rules.overload_as_error {
            CallEnd { outcome: CallOutcome::Error, origin: Origin::Callee, ..end }
        } else {
            end
        };
        let ending = end.outcome;
        let Some(open) = self.open.get_mut(&end.call) else { return };
        let Some(position) = open.in_flight.iter().position(|(agent, _)| *agent == end.agent)
        else {
            return;
        };
        let (agent, dispatched) = open.in_flight.swap_remove(position);
        open.attempts.record(ending);
        open.retries_status = retries_status;
        if ending != CallOutcome::Ok {
            open.tried.push(agent);
        }
        self.record_outcome(agent, dispatched, end, view, cx);
        self.after_attempt(end, view, cx);
        let retried = ending != CallOutcome::Ok && self.open.contains_key(&end.call);
        if view.configuration.balancing.retry_target == RetryTarget::Same {
            self.reserve_connection(end.call, dispatched.position);
        }
        self.check_outcome(end, (end.service, dispatched.position), retried, retries_status, cx);
        self.serve_queue(end.service, view, cx);
    }

    /// Decides what follows an attempt.
    fn after_attempt(&mut self, end: CallEnd, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        let ending = end.outcome;
        if ending != CallOutcome::Ok && !end.last {
            return;
        }
        if ending == CallOutcome::Ok {
            self.callees[end.service].hedger.observe(end.elapsed);
            return self.close_call(end.call);
        }
        self.forget_hedge(end.call);
        if view.configuration.retry.enabled {
            self.retry_or_not(end, view, cx);
        } else if !end.retries {
            self.fall_back_or_give_up(end.call, view, cx);
        }
    }

    /// Passes the outcome of an attempt to breaker, outlier detection, limits and budget.
    fn record_outcome(
        &mut self,
        agent: AgentId,
        dispatched: Dispatched,
        end: CallEnd,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        let CallEnd { outcome: ending, elapsed, .. } = end;
        // The outcome as far as the replica itself is responsible. Limits and budgets concern the
        // service and all that it depends on.
        let Callee { origins, pressure, errors, best_reach, .. } = &mut self.callees[end.service];
        // Time that is lost behind failed links is no sign of overload, and would send more calls
        // there.
        let links = &view.peers.failed_links;
        let is_avoided = links.reach(agent, dispatched.node) > *best_reach;
        if ending != CallOutcome::TimedOut || !is_avoided {
            pressure.observe(&end, cx.now);
        }
        if ending == CallOutcome::Ok && !is_avoided {
            pressure.observe_latency(elapsed, !links.avoids_any());
        }
        errors.observe(&end, cx.now);
        let judged =
            origins.judged(&view.configuration.origin, dispatched.position, ending, end.origin);
        let seen = self.seen.get_or_default(agent);
        seen.outstanding -= 1;
        let is_by_chance = ending == CallOutcome::TimedOut && pressure.is_near(elapsed);
        if view.avoids_errors() && !is_by_chance {
            seen.errors.observe(judged, cx.now);
        }
        // An error of its own also shows that the replica is up.
        let is_own_error = ending == CallOutcome::Error && end.origin == Origin::Callee;
        if ending == CallOutcome::Ok || is_own_error {
            seen.has_responded = true;
        }
        if ending == CallOutcome::Ok {
            seen.responds_from = Some(dispatched.node);
        } else if matches!(ending, CallOutcome::Refused | CallOutcome::Reset) {
            seen.responds_from.take_if(|node| *node == dispatched.node);
        }
        // A replica that has never answered by itself is probably not up yet, or what it depends on
        // is not: its failures say nothing until there was time for a start.
        let is_up = seen.has_responded
            || cx.now.saturating_since(self.booted)
                >= view.configuration.supervisor.start_timeout.unwrap_or(Duration::from_secs(60));
        if is_up {
            let tally = &mut seen.tally;
            if tally.succeeded == 0 && tally.failed == 0 {
                self.tallied.push(agent);
            }
            if judged == CallOutcome::Ok {
                tally.succeeded += 1;
            } else {
                tally.failed += 1;
            }
        }
        let node = dispatched.node;
        let callee = comparisons::Callee {
            agent,
            service: end.service,
            node,
            zone: view.directory.nodes[node.index()].zone,
        };
        self.comparisons.ended(callee, (ending, elapsed), &view.configuration.checks, cx.now);
        // A refusal is quick and says nothing about the duration of work; nor does a response that
        // failed because of a dependency.
        let Configuration { balancing, rollout, .. } = view.configuration;
        if (balancing.uses_latency() || rollout.enabled)
            && !matches!(ending, CallOutcome::Refused | CallOutcome::Reset)
            && judged == ending
        {
            seen.latency.observe(elapsed, balancing.decay, cx.now);
        }
        // Retries do not count, by default: a request that fails at every replica must not count
        // several times.
        let counts = is_up && (end.attempt == 0 || view.configuration.breaker.retries);
        let callee = &mut self.callees[end.service];
        match dispatched.gate {
            Gate::Breaker(key, ticket) => {
                if counts || ticket.is_probe() {
                    let outcome = if judged == CallOutcome::Ok {
                        BreakerOutcome::Success
                    } else {
                        BreakerOutcome::Failure
                    };
                    let ended = Ended { outcome, took: elapsed };
                    let draw = &mut cx.draw_at(
                        TRIP,
                        end.trace.wrapping_add(u64::from(end.attempt)).wrapping_add(1 << 32),
                    );
                    let transition = self.breakers.outcome(
                        &view.configuration.breaker,
                        (key, ticket),
                        ended,
                        cx.now,
                        draw,
                    );
                    record_transition(key, transition, cx);
                } else {
                    self.breakers.cancel(key, ticket);
                }
            }
            Gate::Resort if judged == CallOutcome::Ok => callee.on_resort_success(cx.now),
            Gate::Resort => {}
        }
        callee.connections.release(dispatched.position);
        callee.ended(dispatched.permit, ending, elapsed, cx.now);
        callee.budget.observe(ending, elapsed, cx.now);
        callee.budget.ended(dispatched.budget, ending);
        let agents = &view.directory.services[end.service.index()].agents;
        // Envoy blames a replica only for its own timeouts (`Router::Filter::onDestroy`).
        let has_caller_left =
            ending == CallOutcome::TimedOut && cx.call_site().is_some_and(|site| site.caller_left);
        // The replica may have been removed meanwhile.
        if dispatched.position < agents.len()
            && !has_caller_left
            && let Some(verdict) =
                callee.outliers.ended(dispatched.position, dispatched.pass, judged, elapsed, cx.now)
        {
            record_ejection(agents, verdict, cx);
        }
        callee.outliers.look(cx.now, |verdict| record_ejection(agents, verdict, cx));
    }

    /// Removes all data of a call that is over; attempts that are still under way count as given
    /// up.
    fn close_call(&mut self, id: CallId) {
        let Some(open) = self.open.remove(&id) else { return };
        if let Some(at) = open.hedge_at {
            self.hedges.remove(&(at, id));
        }
        self.refund_retry(open.paid, open.service);
        if open.queued.is_some() {
            self.callees[open.service].connections.dequeue(id);
        }
        if let Some(position) = open.reserved {
            self.callees[open.service].connections.release(position);
        }
        for &(agent, dispatched) in &open.in_flight {
            self.seen.get_or_default(agent).outstanding -= 1;
            if let Gate::Breaker(key, ticket) = dispatched.gate {
                self.breakers.cancel(key, ticket);
            }
            let callee = &mut self.callees[open.service];
            callee.connections.release(dispatched.position);
            callee.withdraw(dispatched.permit);
            callee.budget.ended(dispatched.budget, CallOutcome::Error);
        }
    }

    fn forget_hedge(&mut self, id: CallId) {
        if let Some(at) = self.open.get_mut(&id).and_then(|open| open.hedge_at.take()) {
            self.hedges.remove(&(at, id));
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
            let OpenCall { service, hedged, trace, .. } = *open;
            let in_flight = open.in_flight.clone();
            if in_flight.is_empty() || !self.callees[service].hedger.may_hedge(hedged, cx.now) {
                continue;
            }
            // The offset keeps the draws of hedged requests apart from those of retries.
            let ordinal = trace.wrapping_add(1 << 40).wrapping_add(u64::from(hedged));
            let Some((agent, dispatched)) =
                self.place_attempt(Placement::any(service, ordinal), &in_flight, view, cx)
            else {
                continue;
            };
            let next =
                self.callees[service].hedger.delay().map(|delay| cx.now.saturating_add(delay));
            if let Some(open) = self.open.get_mut(&id) {
                open.in_flight.push((agent, dispatched));
                open.hedged += 1;
                open.hedge_at = next;
                self.hedges.extend(next.map(|at| (at, id)));
            }
            cx.hedge(id, agent, dispatched.node);
        }
    }

    /// Removes calls whose retry never came and calls whose end was never reported: their caller
    /// has crashed.
    #[cold]
    fn remove_abandoned(&mut self, now: Instant) {
        let over = |open: &OpenCall| {
            if open.in_flight.is_empty() {
                open.deadline
            } else {
                open.deadline.saturating_add(SWEEP_EVERY)
            }
        };
        for id in self.open.keys_where(|open| over(open) < now) {
            self.close_call(id);
        }
    }

    /// Forgets the outcomes and latencies of calls to an agent.
    pub(crate) fn forget_samples(&mut self, agent: AgentId, directory: &Directory) {
        let service = directory.agents[agent.index()].service;
        self.comparisons.forget(agent);
        if let Some(callee) = self.callees.get_mut(service)
            && let Ok(position) = directory.services[service.index()].agents.binary_search(&agent)
        {
            callee.outliers.forget_samples(position);
        }
    }

    /// Appends the attempts that succeeded and that failed since the last call of this function,
    /// by agent.
    pub(crate) fn observed(&mut self, all: &mut Vec<(AgentId, u32, u32)>) {
        all.extend(self.tallied.drain(..).map(|agent| {
            let tally = std::mem::take(&mut self.seen.get_or_default(agent).tally);
            (agent, tally.succeeded, tally.failed)
        }));
    }

    /// Comparisons of agents with their peers, where there is new data since the last call of this
    /// function.
    pub(crate) fn compared(&mut self, now: Instant) -> Vec<(AgentId, Reading)> {
        self.comparisons.readings(now)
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
