//! Whether the replicas of a callee give many errors together. A retry then needs the cause to
//! pass, because another replica is no better.

use hms_machine::{AgentId, CallEnd, CallOutcome, Duration, Instant, Origin};

/// Fewest errors among the last 16 attempts. Single errors at a low rate are best retried at once.
const ERRORS_LEAST: u32 = 3;
/// Fewest errors among them that are worth waiting out.
const OUTAGE_LEAST: u32 = 8;
/// Errors that return within so many times the memory of an outcome have not ended.
const QUIET: u64 = 5;
/// So many failures in a row show that the whole service fails: at an error rate of one half, 1
/// failure in 128 follows seven others.
const OUT_AFTER: u32 = 8;

/// The last 16 attempts at one callee, the latest in the lowest bit.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct SharedErrors {
    errors: u16,
    /// Errors of a dependency, or at another replica than the error before.
    shared: u16,
    /// Attempts that have failed in any way since the latest success.
    failures_in_a_row: u32,
    latest: Option<AgentId>,
    /// The first and the latest time at which errors were shared, with no [`QUIET`] between them.
    period: Option<(Instant, Instant)>,
}

impl SharedErrors {
    /// An attempt has ended, whose outcome describes the service for the time `memory`.
    #[inline]
    pub(crate) fn observe(&mut self, end: &CallEnd, memory: Duration, now: Instant) {
        self.failures_in_a_row = if end.outcome == CallOutcome::Ok {
            0
        } else {
            self.failures_in_a_row.saturating_add(1)
        };
        (self.errors, self.shared) = (self.errors << 1, self.shared << 1);
        if end.outcome == CallOutcome::Error {
            let before = self.latest.replace(end.agent);
            let follows_another = self.errors != 0 && before != Some(end.agent);
            self.shared |= u16::from(follows_another || end.origin == Origin::Dependency);
            self.errors |= 1;
            if self.are_shared() {
                let period = self.period.filter(|(_, latest)| {
                    now.saturating_since(*latest) < memory.saturating_mul(QUIET)
                });
                self.period = Some((period.map_or(now, |(first, _)| first), now));
            }
        }
    }

    /// A guess at how much longer shared errors last: twice as long as they have. `None` once they
    /// have outlasted the time that a call has `left`, so that calls fail fast in a long outage.
    pub(crate) fn time_to_pass(self, left: Duration, now: Instant) -> Option<Duration> {
        let lasted = now.saturating_since(self.period?.0);
        let is_outage = self.are_shared() && self.errors.count_ones() >= OUTAGE_LEAST;
        (is_outage && lasted < left).then(|| lasted.saturating_mul(2))
    }

    /// Whether the whole service fails.
    pub(crate) fn is_out(self) -> bool {
        self.failures_in_a_row >= OUT_AFTER
    }

    pub(crate) fn are_shared(self) -> bool {
        self.shared != 0 && self.errors.count_ones() >= ERRORS_LEAST
    }
}
