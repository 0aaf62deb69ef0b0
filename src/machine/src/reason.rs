//! Why an attempt of a call, or a request, did not succeed.
//!
//! A node states the reason when it refuses something
//! ([`Context::because`](crate::Context::because)); the driver knows the other ones.

use crate::{Component, listed};

listed! {
    /// Why an attempt of a call, or a request, did not succeed.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(serde::Serialize, serde::Deserialize)]
    #[repr(u8)]
    pub enum Reason {
        /// The callee worked on it and failed.
        Error = "error",
        /// The callee failed because a service that it calls did.
        Dependency = "a service behind it failed",
        /// The callee had no process that was ready to take requests.
        NotReady = "no process ready",
        /// The callee had as many requests waiting as its queue holds.
        QueueFull = "queue full",
        /// The callee had no file handle left for a connection.
        Handles = "no file handles",
        /// The process that worked on it has ended.
        Reset = "process ended",
        /// The response did not come in time, though the callee was at work.
        Late = "time-out",
        /// The response did not come in time, because the process hangs.
        Hang = "time-out, process hangs",
        /// The response did not come in time, because the host or its process was down or paused.
        Down = "time-out, host or process down",
        /// The network lost the request or the response.
        Network = "lost by the network",
        /// The service as a whole was out of reach.
        Outage = "service out of reach",
        /// No time was left for an attempt.
        Deadline = "no time left",
        /// The caller's node knew no replica to send it to.
        NoReplica = "no replica known",
        /// The caller's breakers were open.
        Breaker = "breaker open",
        /// The caller's throttle held it back, because the callee refused many others.
        Throttle = "throttled",
        /// The caller's rate limit was used up.
        RateLimit = "rate limit",
        /// The caller had as many calls in progress as its bulkhead admits.
        CallerBulkhead = "bulkhead of the caller",
        /// The caller had as many calls in progress as its adaptive limit admits.
        Concurrency = "concurrency limit",
        /// The request seems to crash the processes that work on it.
        Quarantine = "quarantined",
        /// The agent had as many requests in progress as its bulkhead admits.
        Bulkhead = "bulkhead of the agent",
        /// Shed by the callee's node: it would not have completed before its deadline.
        ShedDeadline = "shed, too late to answer",
        /// Shed by the callee's node: a long queue was standing.
        ShedDelay = "shed, long queue",
        /// Shed by the callee's node: its priority was too low for the load.
        ShedPriority = "shed, low priority",
        /// A node refused it and did not say why.
        Unstated = "refused",
        /// No further attempt: the budget for retries was used up.
        RetryBudget = "retry budget",
        /// No further attempt: the rules for retries do not allow one.
        RetryRules = "retry rules",
        /// A controller's dimmer has left an optional call out.
        Dimmed = "dimmed",
    }
}

impl Reason {
    /// Its position in [`Reason::ALL`].
    pub const fn index(self) -> usize {
        self as usize
    }

    /// The component of the stack that decided it; `None` if it was no decision of the stack.
    pub const fn component(self) -> Option<Component> {
        match self {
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
            | Reason::Dimmed
            | Reason::Unstated => None,
            Reason::NoReplica | Reason::Breaker | Reason::RetryRules => Some(Component::Breaker),
            Reason::Quarantine => Some(Component::Supervisor),
            Reason::Throttle
            | Reason::RateLimit
            | Reason::CallerBulkhead
            | Reason::Concurrency
            | Reason::Bulkhead
            | Reason::ShedDeadline
            | Reason::ShedDelay
            | Reason::ShedPriority
            | Reason::RetryBudget => Some(Component::Overload),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_reason_stands_at_its_position_and_has_a_name_of_its_own() {
        for (position, reason) in Reason::ALL.into_iter().enumerate() {
            assert_eq!(reason.index(), position);
            assert_eq!(
                Reason::ALL.iter().filter(|other| other.name() == reason.name()).count(),
                1,
                "{}",
                reason.name()
            );
        }
    }
}
