//! Passes each attempt at one service through the policies towards it, and its outcome back to them.

use std::ops::{Index, IndexMut};

use hms_machine::system::System;
use hms_machine::{
    AgentId, CallEnd, CallOutcome, CallSource, Duration, Instant, Purpose, Reason, ServiceId,
};

use super::{record_ejection, record_transition};
use crate::balancing::{
    ActiveChecks, Candidates, Connections, Constraints, Destination, Outliers, PassiveChecks, Pool,
    RetryTarget, Turn,
};
use crate::breaker::{
    BreakerKey, BreakerOutcome, BreakerPhase, BreakerScope, Ended, LastResort, Origins, Permit,
    Registry, Ticket,
};
use crate::configuration::Configuration;
use crate::health::checks::{CallSamples, CalledReplica};
use crate::health::monitor;
use crate::node::Cx;
use crate::node::cluster_view::ClusterView;
use crate::overload::{
    Attempt, Bulkhead, Hedger, Limiter, Limits, Places, RateLimit, RetryBudget, SharedErrors,
    Throttle,
};
use crate::script::Decision;

const ROUTE: Purpose = Purpose::named("stack/route");
const ADMISSION: Purpose = Purpose::named("stack/leave");
const RESORT: Purpose = Purpose::named("stack/resort");
const TRIP: Purpose = Purpose::named("stack/breaker");

/// Without a `supervisor.start_timeout`, replicas that have never responded are excused for this
/// long. Callers forget the failures of a longer start when the cluster has started.
const START_GRACE: Duration = Duration::from_secs(60);

/// The policies towards one service.
#[derive(Clone, Debug)]
pub(super) struct Callee {
    pub(super) service: ServiceId,
    /// That of the caller.
    zone: u32,
    /// When the caller's node started.
    booted: Instant,
    pub(super) pool: Pool,
    pub(super) limits: Limits,
    pub(super) budget: RetryBudget,
    pub(super) errors: SharedErrors,
    pub(super) hedger: Hedger,
    origins: Origins,
    resort: LastResort,
    /// An external service has no stack, so no setting makes it shed.
    is_external: bool,
    /// Whether its replicas turn away what they cannot serve in time.
    pub(super) sheds: bool,
    /// Until when it is known to receive poison requests.
    pub(super) poisoned_until: Instant,
}

/// The services that a node has called, indexed by their ids.
#[derive(Clone, Debug, Default)]
pub(super) struct Callees(Vec<Option<Box<Callee>>>);

impl Callees {
    pub(super) fn add(&mut self, callee: Box<Callee>) {
        let index = callee.service.index();
        self.0.resize(self.0.len().max(index + 1), None);
        self.0[index] = Some(callee);
    }

    pub(super) fn get_mut(&mut self, service: ServiceId) -> Option<&mut Callee> {
        self.0.get_mut(service.index())?.as_deref_mut()
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Callee> {
        self.0.iter_mut().filter_map(Option::as_deref_mut)
    }
}

impl Index<ServiceId> for Callees {
    type Output = Callee;

    fn index(&self, service: ServiceId) -> &Callee {
        self.0[service.index()].as_deref().expect("made when the first call to it began")
    }
}

impl IndexMut<ServiceId> for Callees {
    fn index_mut(&mut self, service: ServiceId) -> &mut Callee {
        self.0[service.index()].as_deref_mut().expect("made when the first call to it began")
    }
}

/// The breaker that has permitted an attempt; none for a last resort.
type Gate = Option<(BreakerKey, Ticket)>;

/// An attempt that is under way, and what it holds.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dispatched {
    pub(super) to: Destination,
    pub(super) gate: Gate,
    pub(super) sent: Instant,
    places: Places,
    budget: Attempt,
}

fn sheds_by_deadline(configuration: &Configuration, service: ServiceId) -> bool {
    let shedding = configuration.shedding_of(service);
    shedding.enabled && shedding.by_deadline
}

impl Callee {
    /// Intervals count from the boot of the node, whenever the first call comes.
    #[cold]
    pub(super) fn new(
        service: ServiceId,
        zone: u32,
        booted: Instant,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) -> Box<Self> {
        let configuration = view.configuration;
        let replicas = view.replicas(service).len();
        let is_external = view.directory.is_external(service);
        let mut active = ActiveChecks::new(configuration.active_check, replicas, booted);
        active.start(cx.now, cx.draw_at(monitor::PHASE, service.index() as u64).uniform());
        Box::new(Callee {
            service,
            zone,
            booted,
            pool: Pool::new(
                service,
                Outliers::new(configuration.outlier, replicas, booted),
                active,
                PassiveChecks::new(configuration.passive_check, replicas),
                Connections::new(configuration.connections, replicas),
            ),
            limits: Limits {
                throttle: Throttle::new(configuration.throttle),
                rate: RateLimit::new(&configuration.rate_limit),
                bulkhead: Bulkhead::at_caller(&configuration.bulkhead),
                limiter: Limiter::new(configuration.concurrency),
            },
            budget: RetryBudget::new(configuration.retry_budget),
            errors: SharedErrors::default(),
            hedger: Hedger::new(configuration.hedge),
            origins: Origins::default(),
            resort: LastResort::default(),
            is_external,
            sheds: !is_external && sheds_by_deadline(configuration, service),
            poisoned_until: Instant::ZERO,
        })
    }

    /// Takes another configuration. Calls under way keep their places, and policies that do not
    /// change keep what they have learnt.
    pub(super) fn reconfigure(&mut self, old: &Configuration, new: &Configuration) {
        if old.throttle != new.throttle {
            self.limits.throttle = Throttle::new(new.throttle);
        }
        if old.rate_limit != new.rate_limit {
            self.limits.rate = RateLimit::new(&new.rate_limit);
        }
        if old.hedge != new.hedge {
            self.hedger.reconfigure(new.hedge);
        }
        if old.concurrency != new.concurrency {
            self.limits.limiter.reconfigure(new.concurrency);
        }
        if old.retry_budget != new.retry_budget {
            self.budget.reconfigure(new.retry_budget);
        }
        self.sheds = !self.is_external && sheds_by_deadline(new, self.service);
        self.limits.bulkhead.resize(&Bulkhead::at_caller(&new.bulkhead));
        self.pool.outliers.reconfigure(new.outlier);
        self.pool.active.reconfigure(new.active_check);
        self.pool.passive.reconfigure(new.passive_check);
        self.pool.connections.reconfigure(new.connections);
    }

    /// The replicas for an attempt that are not behind an open breaker.
    pub(super) fn candidates(
        &mut self,
        constraints: &Constraints<'_>,
        breakers: &Registry,
        view: ClusterView<'_>,
        now: Instant,
    ) -> Candidates {
        let is_blocked = |replica| {
            let key = BreakerKey { service: self.service, agent: Some(replica) };
            !breakers.all_closed()
                && breakers.phase(&view.configuration.breaker, key, now) == BreakerPhase::Open
        };
        self.pool.candidates(constraints, self.zone, is_blocked, view.for_pool(), now)
    }

    /// Finds a replica for an attempt, and gets it admitted by limits and breakers. `ordinal` is
    /// the position of its draws, and `paid` the budget's permission if it is a retry.
    pub(super) fn place(
        &mut self,
        constraints: &Constraints<'_>,
        ordinal: u64,
        paid: Option<Attempt>,
        breakers: &mut Registry,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) -> Option<Dispatched> {
        // Most of the time all replicas are eligible, and no list of them is needed.
        let mut candidates = None;
        let mut hopeless = view.replicas(self.service).is_empty();
        let takes_any = breakers.all_closed() && self.pool.takes_any(constraints, view.for_pool());
        if !takes_any || view.configuration.script_for(Decision::Route).is_some() {
            let found = candidates.insert(self.candidates(constraints, breakers, view, cx.now));
            hopeless = !found.any_eligible();
        }
        let places =
            match self.limits.acquire(hopeless, cx.now, &mut cx.draw_at(ADMISSION, ordinal)) {
                Ok(places) => places,
                Err(reason) => {
                    cx.because(reason);
                    self.refund(paid);
                    return None;
                }
            };
        let Some((replica, gate)) =
            self.pick(constraints, ordinal, &mut candidates, breakers, view, cx)
        else {
            cx.because(if breakers.all_closed() { Reason::NoReplica } else { Reason::Breaker });
            self.limits.withdraw(places);
            self.refund(paid);
            return None;
        };
        // A retry that has to go to the same replica takes no turn.
        if constraints.previous.is_none()
            || view.configuration.balancing.retry_target != RetryTarget::Same
        {
            self.pool.last = Some(replica);
        }
        let to = self.pool.dispatch(replica, view.for_pool(), cx.now);
        let budget = paid.unwrap_or_else(|| self.budget.sent(cx.now));
        Some(Dispatched { to, gate, sent: cx.now, places, budget })
    }

    /// Picks a replica whose breaker permits the attempt, or else any as a last resort.
    fn pick(
        &mut self,
        constraints: &Constraints<'_>,
        ordinal: u64,
        candidates: &mut Option<Candidates>,
        breakers: &mut Registry,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) -> Option<(AgentId, Gate)> {
        let Configuration { balancing, breaker, systems, .. } = view.configuration;
        let breaker = &*breaker.for_response_time(self.pool.estimator.usual_response());
        let turn = Turn {
            previous: constraints.previous,
            last: self.pool.last,
            independent_draws: systems
                .iter()
                .filter_map(|name| System::named(name))
                .any(|system| system == System::Haproxy || system.is_envoy()),
        };
        let now = cx.now;
        let draw = &mut cx.draw_at(ROUTE, ordinal);
        loop {
            let picked = match candidates {
                // Ineligible replicas do not stand in for eligible ones behind breakers.
                Some(candidates) if candidates.blocked && !candidates.any_eligible() => None,
                Some(Candidates { list, .. }) => {
                    match view.configuration.script_for(Decision::Route) {
                        Some(script) => self.pool.ask_script(script, balancing, list, turn, cx),
                        None => balancing.pick(list, turn, draw),
                    }
                }
                None => {
                    let all = view.replicas(self.service);
                    let candidate = |at: usize| self.pool.candidate(all[at], balancing, now);
                    balancing.choose(all.len(), candidate, turn, draw)
                }
            };
            let Some(replica) = picked else { break };
            let key = BreakerKey::of(breaker, self.service, replica);
            let decision = breakers.permit(breaker, key, now, &mut cx.draw_at(TRIP, ordinal));
            record_transition(key, decision.transition, cx);
            if let Permit::Granted(ticket) = decision.permit {
                return Some((replica, Some((key, ticket))));
            }
            self.show_cancelled((replica, now), view, cx);
            if breaker.scope == BreakerScope::Service {
                break;
            }
            candidates
                .get_or_insert_with(|| self.candidates(constraints, breakers, view, now))
                .block(replica);
        }
        let all = self.pool.candidates(constraints, self.zone, |_| false, view.for_pool(), now);
        let replica = match view.configuration.script_for(Decision::Route) {
            Some(script) => self.pool.ask_script(script, balancing, &all.list, turn, cx),
            None => balancing.pick(&all.list, turn, &mut cx.draw_at(ROUTE, ordinal)),
        }?;
        let may_probe = self.pool.in_progress(replica) == 0 || is_essential(self.service, view, cx);
        let draw = &mut cx.draw_at(RESORT, ordinal);
        let is_sent = self.resort.admit(breaker, may_probe, now, draw);
        if !is_sent {
            self.show_cancelled((replica, now), view, cx);
        }
        is_sent.then_some((replica, None))
    }

    /// Returns the budget's permission for a retry that does not take place.
    pub(super) fn refund(&mut self, paid: Option<Attempt>) {
        if let Some(attempt) = paid {
            self.budget.ended(attempt, CallOutcome::Refused);
        }
    }

    /// Releases what an attempt holds that is given up without an outcome.
    pub(super) fn withdraw(&mut self, attempt: Dispatched, breakers: &mut Registry) {
        if let Some((key, ticket)) = attempt.gate {
            breakers.cancel(key, ticket);
        }
        self.pool.withdraw(attempt.to);
        self.limits.withdraw(attempt.places);
        self.refund(Some(attempt.budget));
    }

    /// Passes the outcome of an attempt to the policies.
    pub(super) fn ended(
        &mut self,
        Dispatched { to, gate, places, budget, .. }: Dispatched,
        end: &CallEnd,
        breakers: &mut Registry,
        samples: &mut CallSamples,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        let Configuration { origin, breaker, checks, supervisor, .. } = view.configuration;
        let CallEnd { outcome, elapsed, agent, service, .. } = *end;
        let now = cx.now;
        // These concern the service and all that it depends on.
        self.limits.release(places, outcome, elapsed, now);
        self.budget.ended(budget, outcome);
        self.errors.observe(end, self.pool.estimator.memory(), now);
        self.resort.observe(outcome, elapsed, self.pool.estimator.memory(), now);
        // The others judge the replica by what it is responsible for.
        let own = self.origins.judged(origin, to.position, outcome, end.origin);
        let has_responded = self.pool.observe(to, end, own, view.for_pool(), now);
        // A replica that has never responded is probably still starting, or its dependency is.
        let start = supervisor.start_timeout.unwrap_or(START_GRACE);
        let is_up = has_responded || now.saturating_since(self.booted) >= start;
        if is_up {
            samples.count(agent, own);
        }
        let zone = view.directory.nodes[to.host.index()].zone;
        let called = CalledReplica { agent, service, node: to.host, zone };
        samples.ended(called, (outcome, elapsed), checks, now);
        // A request that fails at every replica counts only once, by default.
        let counts = is_up && (end.attempt == 0 || breaker.retries);
        match gate {
            Some((key, ticket)) if counts || ticket.is_probe() => {
                let breaker = breaker.for_response_time(self.pool.estimator.usual_response());
                let is_ok = own == CallOutcome::Ok;
                let outcome = if is_ok { BreakerOutcome::Success } else { BreakerOutcome::Failure };
                let ended = Ended { outcome, took: elapsed };
                let ordinal = end.trace.wrapping_add(u64::from(end.attempt)).wrapping_add(1 << 32);
                let draw = &mut cx.draw_at(TRIP, ordinal);
                let transition = breakers.outcome(&breaker, (key, ticket), ended, now, draw);
                record_transition(key, transition, cx);
            }
            Some((key, ticket)) => breakers.cancel(key, ticket),
            None => {}
        }
        let replicas = view.replicas(service);
        // Envoy blames a replica only for its own timeouts (`Router::Filter::onDestroy`).
        let has_caller_left =
            outcome == CallOutcome::TimedOut && cx.call_site().is_some_and(|site| site.caller_left);
        // The replica may have been removed meanwhile.
        if to.position < replicas.len()
            && !has_caller_left
            && let Some(verdict) = self.pool.outliers.ended(to.position, to.pass, own, elapsed, now)
        {
            record_ejection(replicas, verdict, cx);
        }
        self.pool.outliers.look(now, |verdict| record_ejection(replicas, verdict, cx));
    }
}

/// Whether the calling server needs this service for most of its requests, and has no fallback
/// response. A worker that waits for the service then keeps few other requests from being served.
fn is_essential(service: ServiceId, view: ClusterView<'_>, cx: &Cx<'_>) -> bool {
    let Some(CallSource::Service(caller)) = cx.call_site().map(|site| site.caller) else {
        return false;
    };
    let place = &view.directory.services[service.index()];
    view.directory.callees(caller).contains(&service) && !place.cached && !place.defaulted
}
