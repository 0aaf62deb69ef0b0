//! State of a node for each service that it calls: limits, budgets, and outlier detection of the
//! replicas.

use std::ops::{Index, IndexMut};

use hms_machine::{AgentId, CallOutcome, Draw, Duration, Instant, NodeId, Reason, ServiceId};

use crate::balancing::{ActiveChecks, Connections, Outliers, Pass, PassiveChecks};
use crate::beliefs::failed_links::Reach;
use crate::breaker::{self, BreakerConfiguration, BreakerKey, Chain, Origins};
use crate::configuration::Configuration;
use crate::overload::{
    Attempt, Bulkhead, Hedger, Limiter, Pressure, RateLimit, RetryBudget, SharedErrors, Throttle,
    ThrottleConfiguration, Ticket,
};

/// The policies towards one service.
#[derive(Clone, Debug)]
pub(super) struct Callee {
    throttle: Throttle,
    rate: RateLimit,
    bulkhead: Bulkhead,
    limiter: Limiter,
    pub(super) budget: RetryBudget,
    pub(super) pressure: Pressure,
    /// That of the preferred replicas, at the latest choice among them.
    pub(super) best_reach: Reach,
    pub(super) errors: SharedErrors,
    /// Whether its replicas turn away what they cannot serve in time.
    pub(super) sheds: bool,
    /// Until when it is known to receive poison requests.
    pub(super) poisoned_until: Instant,
    pub(super) hedger: Hedger,
    pub(super) outliers: Outliers,
    pub(super) active: ActiveChecks,
    pub(super) passive: PassiveChecks,
    pub(super) connections: Connections,
    /// Which errors the replicas pass on from their own callees.
    pub(super) origins: Origins,
    /// Limits calls that go out although all replicas are behind breakers: as many as the service
    /// responds, and a few more.
    resort: Throttle,
    /// When the latest of these calls went out.
    resorted: Instant,
    /// Attempts that have failed since the latest response of any replica.
    failures_in_a_row: u32,
    /// When the latest attempt that succeeded was sent and when it ended, unless a later one has
    /// got no response.
    success: Option<(Instant, Instant)>,
    /// The fallbacks for a call that cannot be served in the usual way.
    pub(super) chain: Chain,
    /// The replica of the latest attempt, for taking turns.
    pub(super) last: Option<AgentId>,
}

/// The services that a node has called, indexed by their ids.
#[derive(Clone, Debug, Default)]
pub(super) struct Callees(Vec<Option<Box<Callee>>>);

impl Callees {
    /// Creates the state for a service at the first call to it. True if this is the first.
    pub(super) fn meet(&mut self, service: ServiceId, make: impl FnOnce() -> Callee) -> bool {
        let is_new = self.get(service).is_none();
        if is_new {
            self.add(service, make);
        }
        is_new
    }

    #[cold]
    fn add(&mut self, service: ServiceId, make: impl FnOnce() -> Callee) {
        self.0.resize(self.0.len().max(service.index() + 1), None);
        self.0[service.index()] = Some(Box::new(make()));
    }

    fn get(&self, service: ServiceId) -> Option<&Callee> {
        self.0.get(service.index())?.as_deref()
    }

    pub(super) fn get_mut(&mut self, service: ServiceId) -> Option<&mut Callee> {
        self.0.get_mut(service.index())?.as_deref_mut()
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = (ServiceId, &mut Callee)> {
        let callees = self.0.iter_mut().enumerate();
        callees.filter_map(|(index, callee)| {
            Some((ServiceId::from_index(index), callee.as_deref_mut()?))
        })
    }

    /// Takes another configuration. Calls under way keep their places, and policies that do not
    /// change keep what they have learnt.
    pub(super) fn reconfigure(&mut self, old: &Configuration, new: &Configuration) {
        for (_, callee) in self.iter_mut() {
            if old.throttle != new.throttle {
                callee.throttle = Throttle::new(new.throttle);
            }
            if old.rate_limit != new.rate_limit {
                callee.rate = RateLimit::new(&new.rate_limit);
            }
            if old.breaker != new.breaker {
                callee.resort = Throttle::new(last_resort(&new.breaker));
            }
            if old.hedge != new.hedge {
                callee.hedger.reconfigure(new.hedge);
            }
            if old.concurrency != new.concurrency {
                callee.limiter.reconfigure(new.concurrency);
            }
            if old.retry_budget != new.retry_budget {
                callee.budget.reconfigure(new.retry_budget);
            }
            callee.bulkhead.resize(&Bulkhead::at_caller(&new.bulkhead));
            callee.outliers.reconfigure(new.outlier);
            callee.chain = new.fallback.chain();
        }
    }

    /// See [`Callee::held`]; nothing of a service that was never called.
    #[cfg(test)]
    pub(super) fn held(&self, service: ServiceId) -> [u32; 3] {
        self.get(service).map_or([0; 3], Callee::held)
    }
}

impl Index<ServiceId> for Callees {
    type Output = Callee;

    fn index(&self, service: ServiceId) -> &Callee {
        self.get(service).expect("made when the first call to it began")
    }
}

impl IndexMut<ServiceId> for Callees {
    fn index_mut(&mut self, service: ServiceId) -> &mut Callee {
        self.0[service.index()].as_deref_mut().expect("made when the first call to it began")
    }
}

/// The places that an admitted call holds in the limits of its callee.
#[derive(Clone, Copy, Debug)]
pub(super) struct Permit {
    bulkhead: Ticket,
    limiter: Ticket,
}

/// What permitted an attempt.
#[derive(Clone, Copy, Debug)]
pub(super) enum Gate {
    /// This breaker.
    Breaker(BreakerKey, breaker::Ticket),
    /// No breaker permitted it. It was sent to find out whether the service responds again.
    Resort,
}

/// An attempt that is under way.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dispatched {
    /// Where it was sent.
    pub(super) node: NodeId,
    /// Position of the replica among those of its service.
    pub(super) position: usize,
    pub(super) permit: Permit,
    pub(super) gate: Gate,
    pub(super) pass: Pass,
    pub(super) budget: Attempt,
}

/// So many failures in a row show that the whole service fails: at an error rate of one half, 1
/// failure in 128 follows seven others.
const OUT_AFTER: u32 = 8;
/// A service is tried again after this, so that breakers make an outage hardly longer than it is.
const RESORT_EVERY: Duration = Duration::from_millis(50);
/// Window of the limit on calls past open breakers.
const RESORT_WINDOW: Duration = Duration::from_secs(1);

/// Throttle for calls that breakers alone would refuse completely. A service that succeeds in half
/// of them or more gets all of them: a call that fails is no worse than a refused one.
fn last_resort(configuration: &BreakerConfiguration) -> ThrottleConfiguration {
    ThrottleConfiguration {
        enabled: configuration.enabled && configuration.admitted_least > 0.0,
        multiplier: 2.0,
        rejection_max: 1.0 - configuration.admitted_least,
        window: RESORT_WINDOW,
    }
}

impl Callee {
    pub(super) fn new(configuration: &Configuration, replicas: usize, now: Instant) -> Self {
        Callee {
            throttle: Throttle::new(configuration.throttle),
            rate: RateLimit::new(&configuration.rate_limit),
            bulkhead: Bulkhead::at_caller(&configuration.bulkhead),
            limiter: Limiter::new(configuration.concurrency),
            budget: RetryBudget::new(configuration.retry_budget),
            pressure: Pressure::default(),
            best_reach: Reach::Steady,
            errors: SharedErrors::default(),
            sheds: false,
            poisoned_until: Instant::ZERO,
            hedger: Hedger::new(configuration.hedge),
            outliers: Outliers::new(configuration.outlier, replicas, now),
            active: ActiveChecks::new(configuration.active_check, replicas, now),
            passive: PassiveChecks::new(configuration.passive_check, replicas),
            connections: Connections::new(configuration.connections, replicas),
            origins: Origins::default(),
            resort: Throttle::new(last_resort(&configuration.breaker)),
            resorted: now,
            failures_in_a_row: 0,
            success: None,
            chain: configuration.fallback.chain(),
            last: None,
        }
    }

    /// Admits one more attempt, or says why not: too many are refused, too many arrive, or too many
    /// are in progress.
    ///
    /// `hopeless`: no replica is believed to respond, and the attempt is made all the same. Its
    /// outcome says nothing about how much the service accepts, so the throttle is not asked: it
    /// would go on refusing calls when the service is back.
    pub(super) fn acquire_permit(
        &mut self,
        hopeless: bool,
        now: Instant,
        draw: &mut Draw,
    ) -> Result<Permit, Reason> {
        if !hopeless && !self.throttle.admit(now, draw) {
            return Err(Reason::Throttle);
        }
        if self.rate.admit(now).is_err() {
            return Err(Reason::RateLimit);
        }
        let bulkhead = self.bulkhead.acquire().ok_or(Reason::CallerBulkhead)?;
        let Some(limiter) = self.limiter.acquire() else {
            self.bulkhead.release(bulkhead);
            return Err(Reason::Concurrency);
        };
        Ok(Permit { bulkhead, limiter })
    }

    /// The budget's permission to try again after an attempt that ended with `ending`.
    pub(super) fn pay_for_retry(&mut self, ending: CallOutcome, now: Instant) -> Option<Attempt> {
        if self.sheds && self.pressure.refuses_since(now).is_none() {
            self.budget.rule_out_overload();
        }
        self.budget.retry(ending, now)
    }

    /// Whether a call goes out although all replicas are behind breakers: all do while the service
    /// responds. `may_probe`: the caller can afford one more call that may hang.
    pub(super) fn resort(&mut self, may_probe: bool, now: Instant, draw: &mut Draw) -> bool {
        let due = may_probe && now.saturating_since(self.resorted) >= RESORT_EVERY;
        let responds = self.failures_in_a_row == 0
            || self.success.is_some_and(|(_, at)| now.saturating_since(at) < RESORT_WINDOW);
        let admitted =
            self.resort.is_enabled() && (self.resort.admit(now, draw) || responds || due);
        if admitted {
            self.resorted = now;
        }
        admitted
    }

    /// Whether outlier detection and health checks let the replica at a position have a call now.
    pub(super) fn is_healthy(&self, position: usize, now: Instant) -> bool {
        self.outliers.eligible(position, now)
            && self.active.is_up(position)
            && self.passive.is_up(position, now)
    }

    /// Whether that holds for all replicas, and none can be at a limit of connections.
    pub(super) fn takes_any(&self) -> bool {
        self.outliers.ejected() == 0
            && self.active.all_up()
            && self.passive.all_up()
            && !self.connections.is_limited()
    }

    /// Forgets all failures, and reports the positions of the replicas that were left out for them.
    pub(super) fn forget_failures(&mut self, mut readmitted: impl FnMut(usize)) {
        self.outliers.forget(&mut readmitted);
        self.active.forget(&mut readmitted);
        self.passive.forget(&mut readmitted);
        self.budget.refill();
        self.throttle.forget();
    }

    /// Whether the whole service fails.
    pub(super) fn is_out(&self) -> bool {
        self.failures_in_a_row >= OUT_AFTER
    }

    /// Such a call has succeeded.
    pub(super) fn on_resort_success(&mut self, now: Instant) {
        self.resort.accepted(now);
    }

    /// Places held by calls under way: in the bulkhead, in the concurrency limiter, and in the
    /// retry budget.
    #[cfg(test)]
    fn held(&self) -> [u32; 3] {
        [self.bulkhead.in_progress(), self.limiter.in_progress(), self.budget.in_flight()]
    }

    /// Releases the places of an attempt that was not sent.
    pub(super) fn withdraw(&mut self, permit: Permit) {
        self.bulkhead.release(permit.bulkhead);
        self.limiter.cancel(permit.limiter);
    }

    /// An attempt has ended.
    pub(super) fn ended(
        &mut self,
        permit: Permit,
        ending: CallOutcome,
        latency: Duration,
        now: Instant,
    ) {
        self.bulkhead.release(permit.bulkhead);
        self.failures_in_a_row =
            if ending == CallOutcome::Ok { 0 } else { self.failures_in_a_row.saturating_add(1) };
        let sent = Instant::from_nanos(now.as_nanos().saturating_sub(latency.as_nanos()));
        match ending {
            CallOutcome::Ok => self.success = Some((sent, now)),
            // While some calls succeed, a quick error is no worse than a breaker's refusal.
            CallOutcome::Error => {}
            // Attempts from an outage still time out after its end.
            CallOutcome::TimedOut | CallOutcome::Refused | CallOutcome::Reset => {
                self.success.take_if(|(success_sent, _)| *success_sent < sent);
            }
        }
        self.limiter.release(permit.limiter, ending, latency, now);
        if matches!(ending, CallOutcome::Ok | CallOutcome::Error) {
            self.throttle.accepted(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::{Purpose, Seed, Streams};

    use super::*;

    /// Of 100 calls past open breakers, those that go out after a success and then this failure.
    fn admitted_after(failure: CallOutcome, latency: Duration) -> usize {
        let mut callee = Callee::new(&Configuration::default(), 2, Instant::ZERO);
        let draw = &mut Streams::new(Seed(1)).draw(Purpose::named("test/resort"), 0, 0);
        let mut now = Instant::ZERO + Duration::from_secs(10);
        for (outcome, latency) in [(CallOutcome::Ok, Duration::from_millis(1)), (failure, latency)]
        {
            now += Duration::from_millis(200);
            let permit = callee.acquire_permit(false, now, draw).expect("no limits are set");
            callee.ended(permit, outcome, latency, now);
        }
        (0..100).filter(|_| callee.resort(false, now, draw)).count()
    }

    #[test]
    fn a_success_lets_calls_past_open_breakers_until_a_later_call_gets_no_response() {
        let (sent_after, sent_before) = (Duration::from_millis(100), Duration::from_secs(1));
        assert_eq!(admitted_after(CallOutcome::Error, sent_after), 100);
        assert_eq!(admitted_after(CallOutcome::TimedOut, sent_before), 100);
        assert!(admitted_after(CallOutcome::TimedOut, sent_after) < 30);
    }
}
