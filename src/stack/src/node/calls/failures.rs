//! What follows when a call fails: another attempt, a fallback response, or the end.
//!
//! Retries and fallback steps to another replica or zone are all attempts. Their number is limited
//! by `retry.attempts` and by what the caller allows
//! ([`CallSite::may_retry`](hms_machine::CallSite)).

use std::cmp::Reverse;

use hms_machine::{
    AgentId, Call, CallEnd, CallId, CallOutcome, CallSite, CallSource, Duration, FallbackResponse,
    Instant, Origin, Purpose, Reason, Record, ServiceId, ServicePlace,
};

use super::{Calls, Cx, Placement};
use crate::Configuration;
use crate::breaker::{Chain, Fallback};
use crate::node::callee::Callee;
use crate::node::cluster_view::ClusterView;
use crate::overload::{Failed, GiveUp, Prospect, RetryAdvice, RetryConfiguration};

const RETRY: Purpose = Purpose::named("stack/retry");

/// A call that is queued until its callee is back is tried again after this.
const QUEUE_BACKOFF: Duration = Duration::from_millis(250);

/// A client's last retry waits for at most this many times `retry.pause_alone`.
const LAST_RETRY_FACTOR: u64 = 8;

/// After a call has crashed several replicas, more poison requests are expected for this long.
const POISON_LASTS: Duration = Duration::from_secs(30);

/// Why a call turns to its fallback chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Setback {
    /// A breaker or a limit has held the attempt back.
    NotAdmitted,
    /// An attempt has failed, and another one is allowed.
    Failed,
    /// The last attempt that is allowed has failed.
    OutOfAttempts,
}

impl Calls {
    /// An attempt was not admitted. It counts as a refused one, but it cost nobody anything: unless
    /// there is a fallback response, a client's call waits for as long as before any retry and asks
    /// again. A server would hold a worker meanwhile, and others would wait for it.
    #[cold]
    pub(super) fn on_attempt_denied(
        &mut self,
        call: &Call,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        let configuration = &view.configuration.retry;
        let may_ask_again = configuration.enabled && configuration.denials && self.at_ingress;
        let open = match self.open.get_mut(&call.id) {
            Some(open) if may_ask_again => open,
            Some(_) | None => {
                return self.try_next_fallback(call.id, Setback::NotAdmitted, view, cx);
            }
        };
        open.attempts.record(CallOutcome::Refused);
        let (attempts, chain) = (open.attempts, self.callees[open.service].chain);
        let draw = &mut cx.draw_at(
            RETRY,
            call.trace.wrapping_add(u64::from(attempts.ended)).wrapping_add(1 << 48),
        );
        let failed =
            Failed { attempts, ending: CallOutcome::Refused, prospect: Prospect::SameReplica };
        let advice = configuration.decide(failed, Some(call.deadline), cx.now, draw);
        let fallback = first_fallback(&chain, &view.directory.services[call.service.index()]);
        match advice {
            RetryAdvice::Retry { after } if fallback.is_none() => cx.retry(call.id, after),
            RetryAdvice::Retry { .. } | RetryAdvice::GiveUp(_) => {
                self.try_next_fallback(call.id, Setback::NotAdmitted, view, cx)
            }
        }
    }

    /// What another attempt can hope for.
    fn prospect(&mut self, end: CallEnd, view: ClusterView<'_>, cx: &Cx<'_>) -> Prospect {
        let now = cx.now;
        // A server holds a worker during its backoff, which short deadlines leave no time for.
        let has_time = self.at_ingress
            || end.deadline.saturating_since(now) > view.configuration.retry.pause_alone;
        let has_shared_errors = has_time
            && end.outcome == CallOutcome::Error
            && self.callees[end.service].errors.are_shared();
        if !self.may_wait(view, now) {
            if has_shared_errors && is_essential(end.service, view, cx) {
                Prospect::SharedErrors
            } else {
                Prospect::Soon
            }
        } else if self.callees[end.service].is_out() {
            Prospect::Restart
        } else if has_shared_errors && (end.attempt == 0 || !self.is_only_replica(end, view, now)) {
            Prospect::SharedErrors
        } else if (end.outcome == CallOutcome::Refused && end.attempt > 0)
            || self.is_only_replica(end, view, now)
        {
            // Where a retry is refused as well, the other replicas are probably as full.
            Prospect::SameReplica
        } else {
            Prospect::Soon
        }
    }

    /// Whether one more call may wait for a restart. A server holds a worker meanwhile, so half of
    /// the workers of any agent here are kept for requests that do not need the missing service.
    fn may_wait(&mut self, view: ClusterView<'_>, now: Instant) -> bool {
        self.waiting.retain(|until| *until > now);
        let workers = |agent: &AgentId| {
            view.directory.services[view.directory.agents[agent.index()].service.index()].workers
        };
        let fewest = view.assignments.agents_of(self.me).iter().map(workers).min();
        fewest.is_none_or(|workers| self.waiting.len() < workers as usize / 2)
    }

    /// Whether no other replica could serve what this one did not.
    fn is_only_replica(&mut self, end: CallEnd, view: ClusterView<'_>, now: Instant) -> bool {
        if end.outcome == CallOutcome::Error && end.origin == Origin::Dependency {
            return true;
        }
        let service = end.service;
        let placement = Placement::any(service, 0);
        self.gather_candidates(placement, &[], view, now);
        !self.candidates.iter().any(|candidate| candidate.eligible && candidate.agent != end.agent)
    }

    /// The last attempt of a call has failed.
    #[inline(never)]
    pub(super) fn retry_or_not(&mut self, end: CallEnd, view: ClusterView<'_>, cx: &mut Cx<'_>) {
        let failed = Failed {
            attempts: self.open[&end.call].attempts,
            ending: end.outcome,
            prospect: self.prospect(end, view, cx),
        };
        if self.is_retry_storm(end, view, cx.now) {
            self.callees[end.service].budget.enforce(cx.now);
        }
        cx.because(Reason::RetryRules);
        let draw = &mut cx.draw_at(RETRY, end.trace.wrapping_add(u64::from(end.attempt)));
        let site = cx.call_site();
        let own_attempts = view.configuration.retry.own_attempts();
        let is_allowed = site.is_none_or(|site| site.may_retry)
            && own_attempts.is_none_or(|most| end.attempt + 1 < most);
        let setback = if is_allowed { Setback::Failed } else { Setback::OutOfAttempts };
        // A call that states no retries has those of the stack, if the stack has a number of its
        // own.
        let is_wanted = end.retries
            || (site.is_some_and(|site| site.attempts_max.is_none()) && own_attempts.is_some());
        match self.rules_for(self.retry_rules(end, view, cx.now), site).decide(
            failed,
            Some(end.deadline),
            cx.now,
            draw,
        ) {
            RetryAdvice::Retry { after } if is_allowed && is_wanted => {
                let wait = self.backpressure(end, site, view, cx.now);
                let wait = wait.mul_f64(1.0 - draw.uniform() / 2.0);
                let paid = self.callees[end.service].pay_for_retry(end.outcome, cx.now);
                if paid.is_none() {
                    cx.because(Reason::RetryBudget);
                }
                if paid.is_some() || self.waits_out_overload(view) {
                    if let Some(open) = self.open.get_mut(&end.call) {
                        open.paid = paid;
                        open.unpaid = paid.is_none().then_some(end.outcome);
                        open.held_until = (wait > after).then(|| cx.now.saturating_add(wait));
                        self.held.extend(open.held_until.map(Reverse));
                    }
                    if failed.prospect != Prospect::Soon && !self.at_ingress {
                        self.waiting.push(cx.now.saturating_add(after));
                    }
                    return cx.retry(end.call, after);
                }
                self.try_next_fallback(end.call, setback, view, cx);
            }
            // Too late for any replica, or not safe to repeat at any.
            RetryAdvice::GiveUp(GiveUp::Late | GiveUp::NotRetried) => {
                self.fall_back_or_give_up(end.call, view, cx)
            }
            RetryAdvice::GiveUp(GiveUp::Poison) => {
                cx.because(Reason::Quarantine);
                cx.record(Record::Quarantined { trace: end.trace });
                self.quarantine.died(&view.configuration.quarantine, &[end.trace], cx.now);
                self.callees[end.service].poisoned_until = cx.now.saturating_add(POISON_LASTS);
                // No other replica: it would be the next to die.
                self.fall_back_or_give_up(end.call, view, cx);
            }
            RetryAdvice::Retry { .. } | RetryAdvice::GiveUp(_) => {
                self.try_next_fallback(end.call, setback, view, cx)
            }
        }
    }

    /// Whether retries are likely to sustain an overload behind the callee. Unlike a refusal, its
    /// error comes after work, which each retry repeats. Retries still get calls through an overload
    /// that is short compared with their deadline.
    fn is_retry_storm(&self, end: CallEnd, view: ClusterView<'_>, now: Instant) -> bool {
        let left = end.deadline.saturating_since(now);
        end.origin == Origin::Dependency
            && view.configuration.retry_budget.trust_shedding
            && self.callees[end.service].errors.lasted(now) > left.saturating_mul(2)
            && view.sheds_behind(end.service, now)
    }

    /// A host blames a request for a crash. After an ordinary crash it deserves its retry, so it
    /// is quarantined only while the service is known to receive poison requests.
    pub(crate) fn handle_blame(
        &mut self,
        service: ServiceId,
        trace: u64,
        configuration: &Configuration,
        now: Instant,
    ) {
        if self.callees.get_mut(service).is_some_and(|callee| now < callee.poisoned_until) {
            self.quarantine.died(&configuration.quarantine, &[trace], now);
        }
    }

    /// Whether calls wait for an overload to pass. Those of servers would hold a worker meanwhile.
    fn waits_out_overload(&self, view: ClusterView<'_>) -> bool {
        let rules = &view.configuration.retry;
        self.at_ingress && rules.denials && rules.backpressure
    }

    /// How long a client's call waits for an overload or for shared errors to pass. Each attempt
    /// that is left keeps its share of the time until the deadline.
    fn backpressure(
        &mut self,
        end: CallEnd,
        site: Option<CallSite>,
        view: ClusterView<'_>,
        now: Instant,
    ) -> Duration {
        if !self.waits_out_overload(view) {
            return Duration::ZERO;
        }
        while self.held.peek().is_some_and(|Reverse(until)| *until <= now) {
            self.held.pop();
        }
        let rules = &view.configuration.retry;
        let attempts = site.and_then(|site| site.attempts_max).unwrap_or(rules.attempts);
        let shares = attempts.min(rules.attempts).saturating_sub(end.attempt).max(2);
        let left = end.deadline.saturating_since(now);
        let Callee { pressure, errors, chain, .. } = &self.callees[end.service];
        let wait = if end.origin == Origin::Overload {
            // Calls that the callee cannot catch up with would only prolong the overload.
            (pressure.is_capacity_unknown(left, now)
                || pressure.can_catch_up(self.held.len(), left))
            .then(|| pressure.time_to_clear(self.open.len(), now))
        } else {
            // Only the last chance of a call is worth so long a wait.
            let may_wait = end.outcome == CallOutcome::Error
                && shares == 2
                && site.is_none_or(|site| site.backoff.is_none())
                && first_fallback(chain, &view.directory.services[end.service.index()]).is_none();
            let longest = rules.pause_alone.saturating_mul(LAST_RETRY_FACTOR);
            errors.time_to_pass(left, now).filter(|_| may_wait).map(|wait| wait.min(longest))
        };
        wait.unwrap_or_default().min(left / u64::from(shares))
    }

    /// The stack's retry rules, adapted to what the caller states.
    fn rules_for(&self, rules: RetryConfiguration, site: Option<CallSite>) -> RetryConfiguration {
        match site {
            Some(CallSite { backoff: Some(backoff), .. }) => rules.with_fixed_backoff(backoff),
            // A server holds a worker while it waits for a restart, so it waits only within the
            // time that it has planned for the call.
            Some(site) if !self.at_ingress => RetryConfiguration {
                pause_alone: rules.pause_alone.min(site.planned_left / 2),
                ..rules
            },
            Some(_) | None => rules,
        }
    }

    /// Takes the next possible step of the fallback chain.
    pub(super) fn try_next_fallback(
        &mut self,
        id: CallId,
        setback: Setback,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        let Some(open) = self.open.get_mut(&id) else { return };
        let chain = self.callees[open.service].chain;
        let place = &view.directory.services[open.service.index()];
        while let Some(step) = open.fallback.next(&chain) {
            if let Some(response) = response_of(step, place) {
                return self.respond_with_fallback(id, response, cx);
            }
            match step {
                Fallback::Queue if setback != Setback::OutOfAttempts => {
                    return cx.retry(id, QUEUE_BACKOFF);
                }
                // A call that the limits of the service have refused would be refused at all its
                // replicas. A further attempt also needs a token of the budget.
                Fallback::OtherReplica | Fallback::OtherZone if setback == Setback::Failed => {
                    let paid = self.callees[open.service].pay_for_retry(CallOutcome::Error, cx.now);
                    if paid.is_some() {
                        open.paid = paid;
                        open.not_in = (step == Fallback::OtherZone).then_some(self.zone);
                        return cx.retry(id, Duration::ZERO);
                    }
                }
                Fallback::None
                | Fallback::Cache
                | Fallback::Default
                | Fallback::Degrade
                | Fallback::Queue
                | Fallback::OtherReplica
                | Fallback::OtherZone => {}
            }
        }
        self.close_call(id);
        if view.configuration.retry.enabled { cx.give_up(id) } else { cx.refuse(id) }
    }

    /// Serves a call with the first fallback response of the chain, or gives it up.
    #[cold]
    pub(super) fn fall_back_or_give_up(
        &mut self,
        id: CallId,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        let Some(open) = self.open.get(&id) else { return };
        match first_fallback(
            &self.callees[open.service].chain,
            &view.directory.services[open.service.index()],
        ) {
            Some(response) => self.respond_with_fallback(id, response, cx),
            None => {
                self.close_call(id);
                cx.give_up(id);
            }
        }
    }

    fn respond_with_fallback(&mut self, id: CallId, response: FallbackResponse, cx: &mut Cx<'_>) {
        self.close_call(id);
        cx.fall_back(id, response);
    }
}

/// Whether the calling server needs this service for most of its requests, and has no fallback
/// response. A worker that waits for the service then keeps few other requests from being served.
pub(super) fn is_essential(service: ServiceId, view: ClusterView<'_>, cx: &Cx<'_>) -> bool {
    let Some(CallSource::Service(caller)) = cx.call_site().map(|site| site.caller) else {
        return false;
    };
    let place = &view.directory.services[service.index()];
    view.directory.callees(caller).contains(&service) && !place.cached && !place.defaulted
}

/// The first fallback response of a chain that the service has.
fn first_fallback(chain: &Chain, place: &ServicePlace) -> Option<FallbackResponse> {
    chain.steps().find_map(|step| response_of(step, place))
}

/// The fallback response that a step gives for a service, if the service has it.
fn response_of(step: Fallback, place: &ServicePlace) -> Option<FallbackResponse> {
    match step {
        Fallback::Default | Fallback::Degrade if place.defaulted => Some(FallbackResponse::Default),
        Fallback::Default | Fallback::Cache if place.cached => Some(FallbackResponse::Cache),
        _ => None,
    }
}
