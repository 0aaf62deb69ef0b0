//! Makes a replica with recent errors look busy to load balancing.
//!
//! Errors are quick, so a failing replica has few calls in progress and would attract the most
//! (Google SRE book, ch. 20, "Load balancing in the datacenter"). Unlike an ejection, the penalty
//! takes no capacity away: the replica gets calls when the others have several times as many.

use hms_machine::{CallOutcome, Duration, Instant};

/// Weight of the latest outcome in the share of errors.
const WEIGHT: f32 = 0.25;
/// A replica that always fails looks this many times busier.
const PENALTY: f32 = 7.0;
/// Without calls, the share fades to nothing in so many times the memory of an outcome.
const FADES: u64 = 5;
/// A smaller share counts as none.
const NEGLIGIBLE: f32 = 0.01;

/// The smoothed share of errors among one caller's attempts at one replica.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RecentErrors {
    share: f32,
    at: Instant,
    fades: Duration,
}

impl RecentErrors {
    /// An attempt has ended, whose outcome describes the service for the time `memory`.
    #[inline]
    pub(crate) fn observe(&mut self, outcome: CallOutcome, memory: Duration, now: Instant) {
        let error = if outcome == CallOutcome::Ok { 0.0 } else { 1.0 };
        let share = self.share_at(now);
        *self = RecentErrors {
            share: share + WEIGHT * (error - share),
            at: now,
            fades: memory.saturating_mul(FADES),
        };
    }

    /// Whether one of about the last ten attempts has failed.
    pub(crate) fn are_frequent(&self, now: Instant) -> bool {
        self.share_at(now) >= NEGLIGIBLE
    }

    /// The calls in progress that balancing sees of a replica that has `outstanding`.
    #[inline]
    pub(crate) fn weigh(&self, outstanding: u32, now: Instant) -> u32 {
        outstanding + ((outstanding + 1) as f32 * PENALTY * self.share_at(now)) as u32
    }

    #[inline]
    fn share_at(&self, now: Instant) -> f32 {
        if self.share < NEGLIGIBLE {
            return 0.0;
        }
        let left = self.fades.saturating_sub(now.saturating_since(self.at));
        self.share * (left.as_secs_f64() / self.fades.as_secs_f64()) as f32
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_penalty_is_bounded_and_ends_with_successes_or_with_time() {
        let (mut errors, now) = (RecentErrors::default(), Instant::ZERO);
        let memory = Duration::from_secs(20);
        (0..100).for_each(|_| errors.observe(CallOutcome::Error, memory, now));
        assert!((30..=31).contains(&errors.weigh(3, now)));
        assert!(errors.are_frequent(now + memory));
        assert_eq!(errors.weigh(3, now + memory * FADES), 3);
        (0..20).for_each(|_| errors.observe(CallOutcome::Ok, memory, now));
        assert_eq!(errors.weigh(300, now), 300);
    }
}
