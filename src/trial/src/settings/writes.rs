//! Whether a change of settings lets a write be sent again more often. No run is needed to tell, so
//! the answer also holds for faults that the scenario lacks.

use hms_machine::Duration;
use hms_machine::protocol::operation_of;
use hms_machine::sorted::SortedSet;
use hms_scenario::model::Scenario;
use hms_stack::overrides::Scope;
use hms_stack::{Configuration, Value};

use super::calls::{self, ATTEMPTS, StatedCall};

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
        let is_write = !call.policy.idempotent || writes.contains(&(call.callee, call.operation));
        is_write
            && scope.includes(call.names)
            && Resends::of(call, after).exceed(&Resends::of(call, before))
    };
    let name = |call: StatedCall<'_>| match operation_of(call.names.operation) {
        "" => call.names.to.to_owned(),
        operation => format!("{} ({operation})", call.names.to),
    };
    calls::all(scenario).into_iter().filter(is_repeated_more).map(name).collect()
}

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

    fn exceed(&self, other: &Resends) -> bool {
        self.after_error > other.after_error
            || self.after_reset > other.after_reset
            || self.after_timeout > other.after_timeout
            || (self.after_timeout > 0 && self.timeout < other.timeout)
    }
}
