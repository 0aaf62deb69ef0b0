//! Whether the replicas of a callee give many errors together. A retry then needs the cause to
//! pass, because another replica is no better.

use hms_machine::{AgentId, CallEnd, CallOutcome, Origin};

/// Fewest errors among the last 16 attempts. Single errors at a low rate are best retried at once.
const ERRORS_LEAST: u32 = 3;

/// The last 16 attempts at one callee, the latest in the lowest bit.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SharedErrors {
    errors: u16,
    /// Errors of a dependency, or at another replica than the error before.
    shared: u16,
    latest: Option<AgentId>,
}

impl SharedErrors {
    /// An attempt has ended.
    #[inline]
    pub(crate) fn observe(&mut self, end: &CallEnd) {
        (self.errors, self.shared) = (self.errors << 1, self.shared << 1);
        if end.outcome == CallOutcome::Error {
            let before = self.latest.replace(end.agent);
            let follows_another = self.errors != 0 && before != Some(end.agent);
            self.shared |= u16::from(follows_another || end.origin == Origin::Dependency);
            self.errors |= 1;
        }
    }

    pub(crate) fn are_shared(self) -> bool {
        self.shared != 0 && self.errors.count_ones() >= ERRORS_LEAST
    }
}
