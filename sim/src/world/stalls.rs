//! Measures how long the clients of a closed load were kept from sending requests (coordinated
//! omission).
//!
//! A client of a closed load sends nothing while it waits. A stack that keeps it waiting through an
//! outage would show one slow request where a stack that refuses at once shows fifty failed ones.
//! So the time that clients lose is counted, and later turned into the requests that they would
//! have sent in it.
//!
//! What is usual is learnt from the requests that succeed before the first fault. A run without
//! faults therefore has no stalled successes, however long its tail is. Nothing here depends on a
//! timeout or a deadline, which a search could raise.

use hms_machine::{Duration, Instant};

use super::calls::Ending;
use super::harm::BUCKET;

/// So many successes say what is usual. Until there are that many, those that are not stalled count
/// even after a fault has begun.
const SAMPLE_MIN: u64 = 50;

/// The waiting of the clients of one closed load.
#[derive(Clone, Debug, Default)]
pub struct Stalls {
    /// The latency objective of an open load, if the scenario states one.
    pub(super) objective: Option<Duration>,
    /// Requests that began before the first success waited for the cluster to start.
    first_success: Option<Instant>,
    /// Successes without a fault, during the warm-up and after it.
    warming: Latencies,
    calm: Latencies,
    /// After the warm-up: successes that took unusually long, and failures.
    stalled: Latencies,
    failed: Latencies,
}

#[derive(Clone, Copy, Debug, Default)]
struct Latencies {
    count: u64,
    total: Duration,
    longest: Duration,
}

impl Latencies {
    fn add(&mut self, latency: Duration) {
        self.join(Latencies { count: 1, total: latency, longest: latency });
    }

    fn join(&mut self, other: Latencies) {
        self.count += other.count;
        self.total = self.total.saturating_add(other.total);
        self.longest = self.longest.max(other.longest);
    }

    /// By how much they took longer in all than if each had taken `usual`.
    fn beyond(&self, usual: Duration) -> Duration {
        self.total.saturating_sub(usual.saturating_mul(self.count))
    }
}

/// A request of a closed load's client that has ended.
#[derive(Clone, Copy, Debug)]
pub(super) struct Waited {
    pub(super) started: Instant,
    pub(super) ended: Instant,
    pub(super) ending: Ending,
    /// It began after the warm-up.
    pub(super) is_measured: bool,
    /// No fault has begun yet.
    pub(super) is_calm: bool,
}

impl Stalls {
    /// For an open load with this latency objective.
    pub(super) fn with_objective(objective: Option<Duration>) -> Stalls {
        Stalls { objective, ..Stalls::default() }
    }

    /// Counts a request, and returns whether it succeeded only after an unusually long wait.
    pub(super) fn count(&mut self, request: Waited) -> bool {
        let Waited { started, ended, ending, is_measured, is_calm } = request;
        let latency = ended - started;
        if ending == Ending::Failed {
            if is_measured {
                self.failed.add(latency);
            }
            return false;
        }
        let first_success = *self.first_success.get_or_insert(ended);
        let is_stalled = !is_calm && self.limit().is_some_and(|limit| latency > limit);
        if is_stalled {
            if is_measured {
                self.stalled.add(latency);
            }
        } else if started >= first_success && (is_calm || self.sample().count < SAMPLE_MIN) {
            let sample = if is_measured { &mut self.calm } else { &mut self.warming };
            sample.add(latency);
        }
        is_stalled
    }

    /// The successes that say what is usual. Those of the warm-up count only if there are too few
    /// others.
    fn sample(&self) -> Latencies {
        let mut sample = self.calm;
        if sample.count < SAMPLE_MIN {
            sample.join(self.warming);
        }
        sample
    }

    /// The mean latency without faults; zero if no request has succeeded.
    pub fn usual(&self) -> Duration {
        let sample = self.sample();
        sample.total / sample.count.max(1)
    }

    /// A wait is unusually long beyond this: twice the longest without faults, and at least a
    /// [`BUCKET`] or a shorter latency objective. `None` before any request has succeeded.
    pub fn limit(&self) -> Option<Duration> {
        let sample = self.sample();
        // A small sample has not met the tail yet, so its margin is wider: up to 16 times with a
        // single success.
        let factor = 2 * (1 + (SAMPLE_MIN - 1).checked_div(sample.count)?.isqrt());
        Some(
            sample.longest.saturating_mul(factor).max(self.objective.unwrap_or(BUCKET).min(BUCKET)),
        )
    }

    /// The time that clients have waited beyond the usual latency, for stalled successes and for
    /// failures. Quick failures offset slow ones, so that errors which take as long as successes
    /// add nothing; they never make it negative.
    pub fn time_lost(&self) -> Duration {
        let usual = self.usual();
        self.stalled.beyond(usual).saturating_add(self.failed.beyond(usual))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    fn count(stalls: &mut Stalls, millis: u64, ending: Ending, is_calm: bool) -> bool {
        let started = stalls.first_success.unwrap_or(Instant::ZERO);
        stalls.count(Waited {
            started,
            ended: started + ms(millis),
            ending,
            is_measured: true,
            is_calm,
        })
    }

    /// Successes of 20 ms and of 180 ms before any fault, after one that waited for the start of
    /// the cluster.
    fn learnt() -> Stalls {
        let mut stalls = Stalls::default();
        for millis in [9_000].into_iter().chain([20, 180].repeat(50)) {
            assert!(!count(&mut stalls, millis, Ending::Succeeded, true));
        }
        stalls
    }

    #[test]
    fn a_success_is_stalled_beyond_twice_the_longest_without_faults() {
        let mut stalls = learnt();
        assert_eq!((stalls.usual(), stalls.limit()), (ms(100), Some(ms(360))));
        assert!(!count(&mut stalls, 360, Ending::Succeeded, false));
        assert!(count(&mut stalls, 2_100, Ending::Succeeded, false));
        assert_eq!(stalls.time_lost(), ms(2_000));
    }

    #[test]
    fn a_few_successes_before_the_first_fault_are_enough_to_tell_a_stall() {
        let mut stalls = Stalls::default();
        for _ in 0..6 {
            count(&mut stalls, 100, Ending::Succeeded, true);
        }
        assert!(!count(&mut stalls, 300, Ending::Succeeded, false), "the margin is wider");
        assert!(count(&mut stalls, 8_000, Ending::Succeeded, false));
        assert!(stalls.time_lost() > ms(7_800));
    }

    #[test]
    fn no_success_is_stalled_before_the_first_fault() {
        let mut stalls = learnt();
        assert!(!count(&mut stalls, 60_000, Ending::Succeeded, true));
        assert_eq!(stalls.time_lost(), Duration::ZERO);
    }

    #[test]
    fn slow_failures_lose_time_and_quick_ones_gain_none() {
        let mut stalls = learnt();
        count(&mut stalls, 0, Ending::Failed, true);
        assert_eq!(stalls.time_lost(), Duration::ZERO);
        count(&mut stalls, 1_200, Ending::Failed, true);
        assert_eq!(stalls.time_lost(), ms(1_000));
    }
}
