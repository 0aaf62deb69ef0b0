//! The spare capacity of a service, as one caller's own attempts show it.
//!
//! The caller compares its calls in progress at the least busy replica with the number that the
//! usual rate and response time explain (Little's law). Capacity is tight if there are more,
//! and exhausted if there are four times as many or the service sheds calls.

use hms_machine::{CallOutcome, Duration, Instant, Origin};

/// Calls in progress, as a multiple of those expected, above which capacity is exhausted. It is high
/// because the replicas that then get calls probably fail.
const EXHAUSTED: f64 = 4.0;
/// Added to the calls that are expected: even an idle replica has so many by chance.
const BY_CHANCE: f64 = 2.0;
/// So many timeouts among the last 16 attempts are frequent. Single ones come from lost messages.
const TIMEOUTS_MIN: u32 = 3;
/// The shortest [`CapacityEstimator::memory`]. Quick calls may still be rare.
const MEMORY_MIN: Duration = Duration::from_secs(1);
/// The usual rate is that of the successes of up to this time.
const USUAL_SPAN: Duration = Duration::from_secs(120);
/// About so many successes make the present rate.
const RATE_SAMPLES: u64 = 32;
/// About so many make the recent response time.
const RECENT_SAMPLES: u64 = 8;
/// About so many make the usual response time.
const USUAL_SAMPLES: u64 = 256;
/// The same while replicas are avoided, which may be for good.
const UNUSUAL_SAMPLES: u64 = 16_384;

/// Whether replicas can take more calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Capacity {
    Spare,
    /// Queues are likely.
    Tight,
    /// Calls are shed, or soon will be.
    Exhausted,
}

/// What a caller has measured of one service.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct CapacityEstimator {
    /// Smoothed time between two successes.
    gap: Duration,
    succeeded_at: Option<Instant>,
    /// The successes of the last `span`.
    successes: u64,
    span: Duration,
    recent_response: Duration,
    usual_response: Duration,
    usual_samples: u64,
    /// The first and the latest call that was shed in the latest overload.
    shed: Option<(Instant, Instant)>,
    /// Which of the last 16 attempts timed out, the latest in the lowest bit.
    timeouts: u16,
}

impl CapacityEstimator {
    /// An attempt has ended.
    #[inline]
    pub(crate) fn observe(&mut self, outcome: CallOutcome, origin: Origin, now: Instant) {
        self.timeouts = self.timeouts << 1 | u16::from(outcome == CallOutcome::TimedOut);
        match outcome {
            CallOutcome::Ok => {
                let gap = now.saturating_since(self.succeeded_at.replace(now).unwrap_or(now));
                self.gap = smoothed(self.gap, gap, RATE_SAMPLES);
                self.successes += 1;
                self.span = self.span.saturating_add(gap);
                if self.span > USUAL_SPAN {
                    self.successes /= 2;
                    self.span = self.span / 2;
                }
            }
            CallOutcome::Refused if origin == Origin::Overload => {
                self.shed = Some((self.sheds_since(now).unwrap_or(now), now));
            }
            CallOutcome::TimedOut
            | CallOutcome::Refused
            | CallOutcome::Error
            | CallOutcome::Reset => {}
        }
    }

    /// An attempt has succeeded after this time. It is not usual while replicas are avoided: the
    /// queues that this causes must not soon become the norm.
    #[inline]
    pub(crate) fn observe_response(&mut self, elapsed: Duration, is_usual: bool) {
        self.recent_response = smoothed(self.recent_response, elapsed, RECENT_SAMPLES);
        // A constant divisor is much quicker.
        if is_usual && self.usual_samples == USUAL_SAMPLES {
            self.usual_response = smoothed(self.usual_response, elapsed, USUAL_SAMPLES);
        } else if is_usual || self.usual_samples < RECENT_SAMPLES {
            self.usual_samples += 1;
            self.usual_response = smoothed(self.usual_response, elapsed, self.usual_samples);
        } else {
            self.usual_response = smoothed(self.usual_response, elapsed, UNUSUAL_SAMPLES);
        }
    }

    /// The capacity of some replicas if they get all calls, given the calls in progress at each.
    /// The least busy one counts, because calls also pile up at one that hangs.
    pub(crate) fn of(&self, in_progress: impl Iterator<Item = u32>, now: Instant) -> Capacity {
        let (replicas, least) =
            in_progress.fold((0, u32::MAX), |(count, least), calls| (count + 1, least.min(calls)));
        if replicas == 0 || self.sheds_since(now).is_some() {
            return Capacity::Exhausted;
        }
        let expected = self.usual_rate() * self.usual_response.as_secs_f64() / f64::from(replicas);
        let backlog = f64::from(least) / (expected + BY_CHANCE);
        if backlog > EXHAUSTED {
            Capacity::Exhausted
        } else if backlog > 1.0 {
            Capacity::Tight
        } else {
            Capacity::Spare
        }
    }

    /// The mean time of a successful attempt; zero before the first.
    pub(crate) fn usual_response(&self) -> Duration {
        self.usual_response
    }

    /// For how long an outcome describes the service: until a call that is sent now could tell more.
    #[inline]
    pub(crate) fn memory(&self) -> Duration {
        self.usual_response.max(MEMORY_MIN)
    }

    /// Since when the service has been shedding calls, if it still does.
    pub(crate) fn sheds_since(&self, now: Instant) -> Option<Instant> {
        let (first, latest) = self.shed?;
        (now.saturating_since(latest) < self.memory()).then_some(first)
    }

    /// Whether the latest attempts have often timed out.
    pub(crate) fn has_timeouts(&self) -> bool {
        self.timeouts.count_ones() >= TIMEOUTS_MIN
    }

    /// Whether successes take nearly this long, so that such a timeout can happen at any replica.
    pub(crate) fn is_near(&self, timeout: Duration) -> bool {
        self.recent_response.saturating_mul(3) > timeout
    }

    /// The share of the present rate of successes that the usual load leaves free. It is negative
    /// in a slowdown, and has a meaning only while the service works as fast as it can.
    pub(crate) fn spare_share(&self) -> f64 {
        1.0 - self.usual_rate() * self.gap.as_secs_f64()
    }

    /// The time that so many calls take at the present rate.
    pub(crate) fn time_to_serve(&self, calls: usize) -> Duration {
        self.gap.saturating_mul(calls as u64)
    }

    /// Successes per second.
    fn usual_rate(&self) -> f64 {
        self.successes as f64 / self.span.as_secs_f64().max(1e-9)
    }
}

#[inline]
fn smoothed(mean: Duration, latest: Duration, samples: u64) -> Duration {
    mean - mean / samples + latest / samples
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tunables::{ms, secs};

    /// An estimator after ten calls per second that each take `response`, and the time then.
    fn calm(response: Duration) -> (CapacityEstimator, Instant) {
        let mut estimator = CapacityEstimator::default();
        let mut now = Instant::ZERO;
        for _ in 0..2_000 {
            now += ms(100);
            estimator.observe(CallOutcome::Ok, Origin::Callee, now);
            estimator.observe_response(response, true);
        }
        (estimator, now)
    }

    #[test]
    fn calls_in_progress_are_judged_by_littles_law() {
        // 10 calls per second for 60 s each are 600 in progress.
        let (slow, now) = calm(secs(60));
        let of = |calls: &[u32]| slow.of(calls.iter().copied(), now);
        assert_eq!(of(&[300, 300]), Capacity::Spare);
        assert_eq!(of(&[600]), Capacity::Spare);
        assert_eq!(of(&[600, 600]), Capacity::Tight);
        assert_eq!(of(&[1_500, 1_500]), Capacity::Exhausted);
        assert_eq!(calm(ms(10)).0.of([300, 300].into_iter(), now), Capacity::Exhausted);
    }

    #[test]
    fn one_hung_replica_is_no_overload_and_no_replica_has_no_capacity() {
        let (estimator, now) = calm(ms(10));
        assert_eq!(estimator.of([500, 1].into_iter(), now), Capacity::Spare);
        assert_eq!(estimator.of([].into_iter(), now), Capacity::Exhausted);
    }

    #[test]
    fn a_shed_call_counts_for_a_response_time_and_a_refused_connection_not_at_all() {
        let after = |response, origin, wait| {
            let (mut estimator, now) = calm(response);
            estimator.observe(CallOutcome::Refused, origin, now);
            estimator.of([0].into_iter(), now + wait)
        };
        assert_eq!(after(ms(10), Origin::Overload, ms(500)), Capacity::Exhausted);
        assert_eq!(after(ms(10), Origin::Overload, secs(20)), Capacity::Spare);
        assert_eq!(after(secs(30), Origin::Overload, secs(20)), Capacity::Exhausted);
        assert_eq!(after(ms(10), Origin::Callee, ms(500)), Capacity::Spare);
    }

    #[test]
    fn queues_behind_avoided_replicas_become_usual_only_if_they_last() {
        let (mut estimator, now) = calm(ms(10));
        (0..1_000).for_each(|_| estimator.observe_response(secs(2), false));
        assert_eq!(estimator.of([20].into_iter(), now), Capacity::Exhausted);
        (0..50_000).for_each(|_| estimator.observe_response(secs(2), false));
        assert_eq!(estimator.of([20].into_iter(), now), Capacity::Spare);
    }
}
