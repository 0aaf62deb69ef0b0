//! Backpressure: how long the retry of a client's call waits after it was shed.
//!
//! It waits for as long as the overload has lasted, or as the open calls need if that is longer.
//! Only as many calls wait as the service can catch up with, since more would prolong the overload.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use hms_machine::{Duration, Instant};

use crate::beliefs::capacity::CapacityEstimator;

/// The calls of a thundering herd are shed within this time.
const SIMULTANEOUS: Duration = Duration::from_millis(20);

/// The retries of one caller that wait for longer than the usual backoff.
#[derive(Clone, Debug, Default)]
pub(crate) struct WaitingRetries(BinaryHeap<Reverse<Instant>>);

impl WaitingRetries {
    pub(crate) fn add(&mut self, until: Instant) {
        self.0.push(Reverse(until));
    }

    pub(crate) fn count(&mut self, now: Instant) -> usize {
        while self.0.peek().is_some_and(|Reverse(until)| *until <= now) {
            self.0.pop();
        }
        self.0.len()
    }

    /// The wait of a call that was shed and has some time `left`, beside so many `open` ones.
    pub(crate) fn after_shedding(
        &mut self,
        service: &CapacityEstimator,
        open: usize,
        left: Duration,
        now: Instant,
    ) -> Option<Duration> {
        let lasted = now.saturating_since(service.sheds_since(now)?);
        let spare = service.spare_share();
        // The present rate says nothing yet in a herd, and little in a slowdown that may pass.
        let is_unknown = lasted < SIMULTANEOUS || (lasted < left && spare < 0.0);
        // That rate is noisy, so a small spare share of it counts for much less.
        let free_time = left.mul_f64(spare.max(0.0) * spare.max(0.0));
        let can_catch_up = service.time_to_serve(self.count(now)) <= free_time;
        (is_unknown || can_catch_up).then(|| lasted.max(service.time_to_serve(open)))
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::{CallOutcome, Origin};

    use super::*;
    use crate::tunables::{ms, secs};

    /// Whether a call waits beside 20 others, at a service that usually serves one every 100 ms
    /// and has now served so many `calls` at another `gap` while it sheds.
    fn waits(gap: u64, calls: u64) -> bool {
        let mut service = CapacityEstimator::default();
        let mut now = Instant::ZERO;
        for call in 0..1_000 + calls {
            now += ms(if call < 1_000 { 100 } else { gap });
            service.observe(CallOutcome::Ok, Origin::Callee, now);
            if call >= 1_000 {
                service.observe(CallOutcome::Refused, Origin::Overload, now);
            }
        }
        let mut waiting = WaitingRetries::default();
        (0..20).for_each(|_| waiting.add(Instant::MAX));
        waiting.after_shedding(&service, 20, secs(4), now).is_some()
    }

    #[test]
    fn calls_wait_unless_the_service_is_known_not_to_catch_up() {
        assert!(waits(80, 1), "herd");
        assert!(waits(20, 100), "surge with much spare capacity");
        assert!(!waits(80, 100), "surge with little");
        assert!(waits(300, 5), "new slowdown");
        assert!(!waits(300, 20), "lasting slowdown");
    }
}
