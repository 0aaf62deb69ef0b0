//! Whether the replicas of a callee give errors together. A retry then needs the cause to pass,
//! because another replica is no better.

use hms_machine::{AgentId, CallEnd, CallOutcome, Duration, Instant, Origin};

/// Errors that are further apart have nothing to do with each other.
const RELATED: Duration = Duration::from_secs(1);

/// The latest errors of one callee.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SharedErrors {
    latest: Option<(AgentId, Instant)>,
    /// When an error last came from a dependency, or soon after one of another replica.
    shared_at: Option<Instant>,
}

impl SharedErrors {
    /// An attempt has ended.
    #[inline]
    pub(crate) fn observe(&mut self, end: &CallEnd, now: Instant) {
        if end.outcome != CallOutcome::Error {
            return;
        }
        let before = self.latest.replace((end.agent, now));
        let follows_another = before
            .is_some_and(|(agent, at)| agent != end.agent && now.saturating_since(at) < RELATED);
        if follows_another || end.origin == Origin::Dependency {
            self.shared_at = Some(now);
        }
    }

    pub(crate) fn are_shared(&self, now: Instant) -> bool {
        self.shared_at.is_some_and(|at| now.saturating_since(at) < RELATED)
    }
}
