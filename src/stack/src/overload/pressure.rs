//! What a caller's own attempts show of the load at a callee: how fast it serves them, and since
//! when it turns calls away.

use hms_machine::{CallEnd, CallOutcome, Duration, Instant, Origin};

use crate::tunables::secs;

/// An overload is over after this long without a sign of it.
const FADES: Duration = secs(1);
/// The calls of a thundering herd are turned away within this time.
const SIMULTANEOUS: Duration = Duration::from_millis(20);
/// The usual rate is that of the successes of up to twice this time.
const USUAL_SPAN: Duration = secs(60);
/// The newest time between two successes counts as one of this many.
const MEMORY: u64 = 32;
/// The newest latency counts as one of this many in the recent and in the usual latency.
const LATENCY_MEMORY: (u64, u64) = (8, 256);
/// A replica without a queue rarely has more calls than this beyond its usual ones.
const OUTSTANDING_BY_CHANCE: f64 = 3.0;
/// So many slow attempts of the last sixteen show a queue. Lost messages delay fewer, but by more.
const SLOW_LEAST: u32 = 12;

/// The signs of overload at one callee.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pressure {
    /// Smoothed time between two successes, and the latest one.
    gap: Duration,
    succeeded_at: Option<Instant>,
    /// A number of successes, and the time that they took.
    usual: (u64, Duration),
    /// The first and the latest refusal of the latest overload.
    refusals: Option<(Instant, Instant)>,
    timed_out_at: Option<Instant>,
    /// Smoothed latency of the latest successes, and of many while no replica was avoided.
    recent_latency: Duration,
    usual_latency: Duration,
    /// Number of successes in the usual latency, up to its memory.
    usual_samples: u64,
    /// One bit for each of the latest attempts: it timed out, or took twice as long as usual.
    slow: u16,
}

impl Pressure {
    /// An attempt has ended.
    #[inline]
    pub(crate) fn observe(&mut self, end: &CallEnd, now: Instant) {
        match end.outcome {
            CallOutcome::Ok => {
                let gap = now.saturating_since(self.succeeded_at.replace(now).unwrap_or(now));
                self.gap = self.gap - self.gap / MEMORY + gap / MEMORY;
                let (count, span) = (self.usual.0 + 1, self.usual.1.saturating_add(gap));
                self.usual =
                    if span > USUAL_SPAN * 2 { (count / 2, span / 2) } else { (count, span) };
            }
            CallOutcome::Refused if end.origin == Origin::Overload => {
                self.refusals = Some((self.refuses_since(now).unwrap_or(now), now))
            }
            CallOutcome::TimedOut => {
                self.timed_out_at = Some(now);
                self.slow = self.slow << 1 | 1;
            }
            CallOutcome::Refused | CallOutcome::Error | CallOutcome::Reset => {}
        }
    }

    /// An attempt has succeeded after `latency`. `is_usual`: no replica was avoided.
    #[inline]
    pub(crate) fn observe_latency(&mut self, latency: Duration, is_usual: bool) {
        let smoothed = |mean: Duration, memory| mean - mean / memory + latency / memory;
        self.recent_latency = smoothed(self.recent_latency, LATENCY_MEMORY.0);
        let is_slow = self.usual_samples > 0 && latency > self.usual_latency.saturating_mul(2);
        self.slow = self.slow << 1 | u16::from(is_slow);
        if is_usual && self.usual_samples == LATENCY_MEMORY.1 {
            self.usual_latency = smoothed(self.usual_latency, LATENCY_MEMORY.1);
        } else if is_usual {
            self.usual_samples += 1;
            self.usual_latency = smoothed(self.usual_latency, self.usual_samples);
        }
    }

    /// Whether the latest successes took twice as long as usual on average.
    pub(crate) fn is_slow(&self) -> bool {
        self.usual_samples > 0 && self.recent_latency > self.usual_latency.saturating_mul(2)
    }

    /// Whether most of the latest attempts did.
    pub(crate) fn are_most_slow(&self) -> bool {
        self.slow.count_ones() >= SLOW_LEAST
    }

    /// Whether a replica has far more `outstanding` calls than the usual load explains, if so many
    /// `replicas` share it.
    pub(crate) fn is_crowded(&self, outstanding: u32, replicas: usize) -> bool {
        let (count, span) = self.usual;
        let rate = count as f64 / span.as_secs_f64().max(1e-9);
        let usual_outstanding = rate * self.usual_latency.as_secs_f64() / replicas as f64;
        f64::from(outstanding) > 2.0 * usual_outstanding + OUTSTANDING_BY_CHANCE
    }

    /// Whether most attempts are slow, or even the replica with the `least` calls is crowded.
    pub(crate) fn has_queues(&self, least: u32, replicas: usize) -> bool {
        self.are_most_slow() || self.is_crowded(least, replicas)
    }

    /// Whether successes take nearly this long, so that such a timeout can happen at any replica.
    pub(crate) fn is_near(&self, timeout: Duration) -> bool {
        self.recent_latency.saturating_mul(3) > timeout
    }

    /// Since when the callee has been turning calls away for overload, if it still does.
    pub(crate) fn refuses_since(&self, now: Instant) -> Option<Instant> {
        let (first, latest) = self.refusals?;
        (now.saturating_since(latest) < FADES).then_some(first)
    }

    /// Whether calls are turned away or time out.
    pub(crate) fn is_high(&self, now: Instant) -> bool {
        self.refuses_since(now).is_some()
            || self.timed_out_at.is_some_and(|at| now.saturating_since(at) < FADES)
    }

    /// The usual rate of successes as a share of the present one.
    fn utilization(&self) -> f64 {
        let (count, span) = self.usual;
        self.gap.saturating_mul(count).as_secs_f64() / span.as_secs_f64().max(1e-9)
    }

    /// Whether the present rate says little of how fast the callee will catch up: its overload has
    /// only just begun, or began `within` this time and it serves fewer calls than usual.
    pub(crate) fn is_capacity_unknown(&self, within: Duration, now: Instant) -> bool {
        let Some(since) = self.refuses_since(now) else { return false };
        let lasted = now.saturating_since(since);
        lasted < SIMULTANEOUS || (lasted < within && self.utilization() > 1.0)
    }

    /// Whether the callee is likely to serve so many `held` calls within a time, beside its usual
    /// load.
    pub(crate) fn can_catch_up(&self, held: usize, within: Duration) -> bool {
        // Under overload it serves as fast as it can. That rate is noisy, so a small spare share of
        // it counts for much less.
        let spare = (1.0 - self.utilization()).max(0.0);
        self.gap.saturating_mul(held as u64) <= within.mul_f64(spare * spare)
    }

    /// A guess at how much longer the overload lasts: as long as it has lasted, and at least until
    /// so many `open` calls have been served at the present rate.
    pub(crate) fn time_to_clear(&self, open: usize, now: Instant) -> Duration {
        let lasted = self.refuses_since(now).map(|since| now.saturating_since(since));
        lasted.map_or(Duration::ZERO, |lasted| lasted.max(self.gap.saturating_mul(open as u64)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn capacity_is_unknown_in_a_herd_and_a_new_slowdown_but_not_in_a_surge() {
        // The callee usually serves a call every 100 ms.
        let is_unknown = |gap, lasted| {
            let now = Instant::ZERO + Duration::from_millis(lasted);
            let pressure = Pressure {
                gap: Duration::from_millis(gap),
                usual: (100, secs(10)),
                refusals: Some((Instant::ZERO, now)),
                ..Pressure::default()
            };
            pressure.is_capacity_unknown(secs(4), now)
        };
        assert!(is_unknown(80, 5), "herd");
        assert!(!is_unknown(80, 1_000), "surge");
        assert!(is_unknown(300, 1_000), "new slowdown");
        assert!(!is_unknown(300, 5_000), "lasting slowdown");
    }
}
