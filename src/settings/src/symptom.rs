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
            | Quarantine | Bulkhead | Unstated | RetryBudget | Dimmed => Some(Symptom::Limit),
        }
    }
}

/// What goes wrong in healing: where an outage spends its time, or an alarm without a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Healing {
    /// From a fault until it is noticed.
    Detecting,
    /// From then until a recovery begins.
    Deciding,
    /// From then until the replica serves.
    Starting,
    /// Something healthy was suspected or recovered.
    FalseAlarm,
}

impl Healing {
    /// The number of these symptoms.
    pub const COUNT: usize = 4;
}
