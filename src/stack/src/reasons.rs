//! Which parameter stands behind a refusal of the stack.

use hms_machine::Reason;

/// The parameter to look at first where the stack refuses for this reason; `None` if no parameter
/// of the stack decides about it.
pub const fn parameter_behind(reason: Reason) -> Option<&'static str> {
    match reason {
        Reason::Error
        | Reason::Dependency
        | Reason::NotReady
        | Reason::QueueFull
        | Reason::Handles
        | Reason::Reset
        | Reason::Late
        | Reason::Hang
        | Reason::Down
        | Reason::Network
        | Reason::Outage
        | Reason::Deadline
        | Reason::NoReplica
        | Reason::Dimmed
        | Reason::Unstated => None,
        Reason::Breaker => Some("breaker.failure_ratio"),
        Reason::Throttle => Some("throttle.multiplier"),
        Reason::RateLimit => Some("rate_limit.rate"),
        Reason::CallerBulkhead => Some("bulkhead.caller"),
        Reason::Concurrency => Some("concurrency.limit_min"),
        Reason::Quarantine => Some("quarantine.deaths"),
        Reason::Bulkhead => Some("bulkhead.agent"),
        Reason::ShedDeadline => Some("shedding.by_deadline"),
        Reason::ShedDelay => Some("shedding.by_delay"),
        Reason::ShedPriority => Some("shedding.by_priority"),
        Reason::RetryBudget => Some("retry_budget.share"),
        Reason::RetryRules => Some("retry.attempts"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Configuration, Tunable, Value, Visitor};

    #[test]
    fn every_parameter_behind_a_reason_is_one_of_the_stack() {
        struct Names(Vec<&'static str>);
        impl Visitor for Names {
            fn visit(&mut self, tunable: &Tunable, _: &mut Value) {
                self.0.push(tunable.name);
            }
        }
        let mut names = Names(Vec::new());
        Configuration::default().walk(&mut names);
        for name in Reason::ALL.into_iter().filter_map(parameter_behind) {
            assert!(names.0.contains(&name), "{name}");
        }
    }
}
