//! Whether the requests at a server take longer than they usually do there.

use hms_machine::Duration;

/// About so many requests make the recent and the usual service time.
const RECENT_MEMORY: f64 = 20.0;
const USUAL_MEMORY: f64 = 256.0;
/// In a slowdown, the recent mean exceeds this many times the usual one, plus the usual deviation.
const SLOWER_LEAST: f64 = 1.1;
/// Its requests count this much for the usual time, so that only a lasting one becomes usual.
const SLOW_WEIGHT: f64 = 0.125;

/// Smoothed service times, in nanoseconds.
#[derive(Clone, Copy, Debug, Default)]
struct ServiceTimes {
    count: f64,
    mean: f64,
    /// The mean absolute deviation. It is taken from the longer times alone, so that the end of a
    /// slowdown does not raise it.
    deviation: f64,
}

impl ServiceTimes {
    #[inline]
    fn add(&mut self, time: Duration, memory: f64, weight: f64) {
        let nanos = time.as_nanos() as f64;
        self.count = (self.count + 1.0).min(memory);
        let share = weight / self.count;
        self.mean += (nanos - self.mean) * share;
        self.deviation += (2.0 * (nanos - self.mean).max(0.0) - self.deviation) * share;
    }
}

/// The recent and the usual service times of one server.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Slowdown {
    recent: ServiceTimes,
    usual: ServiceTimes,
}

impl Slowdown {
    /// A request has succeeded. `is_usual`: it found a free worker, and no crowded CPU.
    #[inline]
    pub(super) fn observe(&mut self, service: Duration, is_usual: bool) {
        if is_usual {
            let weight = if self.is_under_way() { SLOW_WEIGHT } else { 1.0 };
            self.usual.add(service, USUAL_MEMORY, weight);
        }
        self.recent.add(service, RECENT_MEMORY, 1.0);
    }

    #[inline]
    pub(super) fn is_under_way(&self) -> bool {
        let Slowdown { recent, usual } = self;
        usual.count > 0.0 && recent.mean > SLOWER_LEAST * usual.mean + usual.deviation
    }

    /// The usual mean in nanoseconds.
    pub(super) fn usual(&self) -> f64 {
        self.usual.mean
    }

    /// The same as a share of the recent mean.
    pub(super) fn usual_share(&self) -> f64 {
        self.usual.mean / self.recent.mean
    }

    /// The recent mean plus so many deviations, but at most half of it more: while times rise,
    /// the deviation overstates their spread.
    pub(super) fn time_needed(&self, deviations: f64) -> Duration {
        let ServiceTimes { mean, deviation, .. } = self.recent;
        Duration::from_nanos_f64(mean + (deviations * deviation).min(mean / 2.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mix_of_short_and_long_requests_is_no_slowdown_but_longer_ones_are() {
        let mut slowdown = Slowdown::default();
        for request in 0..1_000 {
            slowdown.observe(Duration::from_millis(if request % 20 < 2 { 400 } else { 1 }), true);
            assert!(!slowdown.is_under_way(), "{request}");
        }
        (0..200).for_each(|_| slowdown.observe(Duration::from_millis(200), false));
        assert!(slowdown.is_under_way());
        // Equal times need no margin.
        assert!((slowdown.time_needed(1.5).as_secs_f64() - 0.2).abs() < 0.001);
    }
}
