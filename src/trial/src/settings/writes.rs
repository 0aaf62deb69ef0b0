//! Whether a change of settings lets a write be sent again more often, and which reads it leaves out.
//! No run is needed to tell, so the answer also holds for faults that the scenario lacks.

use std::collections::BTreeSet;

use hms_machine::protocol::operation_of;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{Duration, ServiceId};
use hms_scenario::model::Scenario;
use hms_stack::overrides::Scope;
use hms_stack::{Configuration, Value};

use super::calls::{self, ATTEMPTS, StatedCall};
use crate::units::percent;

/// A sentence names so many reads of a service.
const READS_NAMED: usize = 4;

/// The writes in a scope that `after` can repeat where `before` would not, each as its service and
/// operation: `payments (charge)`. A call that leads to a write counts as one.
pub fn repeated_writes(
    scenario: &Scenario,
    scope: &Scope,
    before: &Configuration,
    after: &Configuration,
) -> SortedSet<String> {
    let writes = scenario.writes();
    let is_repeated_more = |call: &StatedCall<'_>| {
        is_write(call, &writes)
            && scope.includes(call.names)
            && Resends::of(call, after).exceed(&Resends::of(call, before))
    };
    let name = |call: StatedCall<'_>| match operation_of(call.names.operation) {
        "" => call.names.to.to_owned(),
        operation => format!("{} ({operation})", call.names.to),
    };
    calls::all(scenario).into_iter().filter(is_repeated_more).map(name).collect()
}

/// Whether `after` may send a write again under any condition under which `before` would not. If not,
/// the two differ in their duplicates only by which requests meet a fault.
pub fn may_repeat_more(scenario: &Scenario, before: &Configuration, after: &Configuration) -> bool {
    let writes = scenario.writes();
    let is_repeated_more = |call: &StatedCall<'_>| {
        let [old, new] = [before, after].map(|stack| stack.with_settings(&call.settings(stack)));
        let resends = Resends::of(call, after);
        // A time of 0 sets no limit.
        let [old_limit, new_limit] =
            [&old, &new].map(|stack| (stack.retry.within.is_zero(), stack.retry.within));
        let is_less_limited = new_limit > old_limit
            || (old.retry_budget.enabled && new.retry_budget != old.retry_budget);
        resends.exceed(&Resends::of(call, before))
            || (is_less_limited && resends.conditions().contains(&true))
            || (new.retry.unavailable && !old.retry.unavailable)
            || (new.hedge.enabled && new.hedge != old.hedge)
    };
    let mut calls = calls::all(scenario).into_iter().filter(|call| is_write(call, &writes));
    before.script != after.script || calls.any(|call| is_repeated_more(&call))
}

/// For each service whose reads gain a retry from `before` to `advised`, a sentence on those that lack
/// it in `applied`, with their share of the service's requests.
pub fn reads_left_out(
    scenario: &Scenario,
    [before, advised, applied]: [&Configuration; 3],
) -> Vec<String> {
    let (writes, rates) = (scenario.writes(), scenario.request_rates());
    let mut by_service: SortedMap<ServiceId, Vec<_>> = SortedMap::new();
    for call in calls::all(scenario).into_iter().filter(|call| !is_write(call, &writes)) {
        let retried =
            [before, advised, applied].map(|stack| Resends::of(&call, stack).conditions());
        by_service.entry(call.callee).or_default().push((call.operation, retried));
    }

    let sentence = |(id, reads): (ServiceId, Vec<(usize, [Conditions; 3])>)| {
        let is_gained = |at: &usize| reads.iter().any(|(_, [old, new, _])| new[*at] && !old[*at]);
        let gained = Vec::from_iter((0..3).filter(is_gained));
        // An operation that some caller retries is within reach of the files.
        let lacks = |operation: &usize| {
            let own = || reads.iter().filter(|(other, _)| other == operation);
            own().next().is_some()
                && gained.iter().any(|at| own().all(|(_, [.., applied])| !applied[*at]))
        };
        let (service, rates) = (&scenario.services[id.index()], &rates[id.index()]);
        let all: f64 = rates.iter().sum();
        let mut shares: SortedMap<&str, f64> = SortedMap::new();
        for operation in (0..rates.len()).filter(lacks).filter(|at| rates[*at] > 0.0) {
            let name = operation_of(&service.operations[operation].name);
            *shares.entry(name).or_default() += rates[operation] / all;
        }
        shares.remove("");

        let total: f64 = shares.values().sum();
        let mut shares = Vec::from_iter(shares);
        shares.shared_sort_by(|(_, one), (_, other)| other.total_cmp(one));
        let named = shares.iter().take(READS_NAMED);
        let mut names =
            Vec::from_iter(named.map(|(name, share)| format!("{name} ({})", percent(*share))));
        names.extend(
            (shares.len() > READS_NAMED)
                .then(|| format!("and {} more", shares.len() - READS_NAMED)),
        );
        (!shares.is_empty()).then(|| {
            format!(
                "{} of the requests to {} only read, but are left without the new retries: {}.",
                percent(total),
                service.name,
                names.join(", ")
            )
        })
    };
    by_service.into_iter().filter_map(sentence).collect()
}

fn is_write(call: &StatedCall<'_>, writes: &BTreeSet<(ServiceId, usize)>) -> bool {
    !call.policy.idempotent || writes.contains(&(call.callee, call.operation))
}

/// Whether a call is retried after an error, after a reset, and after a timeout.
type Conditions = [bool; 3];

/// How often a call is retried after it may have arrived.
struct Resends {
    after_error: u32,
    after_reset: u32,
    after_timeout: u32,
    timeout: Duration,
}

impl Resends {
    fn of(call: &StatedCall<'_>, stack: &Configuration) -> Resends {
        let settings = call.settings(stack);
        let mut policy = call.policy_under(stack, &settings);
        policy.idempotent &= call.service.operations[call.operation].idempotent;
        let retries = match call.effective(stack, ATTEMPTS) {
            Some(Value::Integer(attempts)) if policy.may_repeat() => attempts.saturating_sub(1),
            Some(_) | None => 0,
        };
        let rules = stack.retry_with(&settings);
        // The application's own retries follow any failure.
        let after = |is_retried: bool| if is_retried || !rules.enabled { retries } else { 0 };
        Resends {
            after_error: after(rules.errors),
            after_reset: after(rules.resets),
            after_timeout: after(rules.timeouts),
            timeout: policy.timeout,
        }
    }

    fn conditions(&self) -> Conditions {
        [self.after_error, self.after_reset, self.after_timeout].map(|retries| retries > 0)
    }

    fn exceed(&self, other: &Resends) -> bool {
        self.after_error > other.after_error
            || self.after_reset > other.after_reset
            || self.after_timeout > other.after_timeout
            || (self.after_timeout > 0 && self.timeout < other.timeout)
    }
}
