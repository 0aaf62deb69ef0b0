//! What settings cure.

use hms_machine::Reason;

/// Reasons of failures that the same settings can cure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Symptom {
    /// The response was an error.
    Error,
    /// No response came, because a replica hangs or cannot be reached.
    Silence,
    /// The connection was refused or reset.
    Refusal,
    /// The response was late, or a queue was full.
    Overload,
    /// A limit or a breaker rejected the call.
    Limit,
}

impl Symptom {
    /// The number of symptoms.
    pub const COUNT: usize = 5;

    /// `None` for the failure of a dependency, which counts at that dependency.
    pub fn of(reason: Reason) -> Option<Symptom> {
        use Reason::*;
        match reason {
            Dependency => None,
            Error | Outage | Handles | RetryRules => Some(Symptom::Error),
            Hang | Down | Network => Some(Symptom::Silence),
            NotReady | Reset => Some(Symptom::Refusal),
            Late | QueueFull | Deadline | ShedDeadline | ShedDelay | ShedPriority => {
                Some(Symptom::Overload)
            }
            NoReplica | Breaker | Throttle | RateLimit | CallerBulkhead | Concurrency
            | Quarantine | Bulkhead | Unstated | RetryBudget => Some(Symptom::Limit),
        }
    }
}
