//! Collects the latencies of ended calls in windows of time, from which the limiters see whether a
//! callee is overloaded.
//!
//! Calls are judged by windows of time, not one by one (`WindowedLimit` of concurrency-limits).
//!
//! A window lasts as long as two calls take, at least 100 ms and at most 1 s, and longer until
//! enough calls have ended in it. So one slow request among fast ones is no news, and a caller with
//! few calls learns slowly. It begins with the first call that ends after the window before it:
//! silence belongs to none.

use hms_machine::{CallOutcome, Duration, Instant};

use crate::tunables::{ms, secs};

const SHORTEST: Duration = ms(100);
const LONGEST: Duration = secs(1);
/// Calls without which a window does not end (concurrency-limits: 10).
const CALLS_LEAST: u32 = 10;
/// Share of the calls that are given up from which on a callee may be overloaded.
const LOST: f64 = 0.1;
/// Part of the time that callers wait: responses that take longer have stood in a queue, if others
/// were given up.
pub(super) const SOON: u64 = 2;

/// What the calls that ended in a window have shown.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Sample {
    /// Mean latency of those that succeeded; `None`: none did.
    pub(super) latency: Option<Duration>,
    /// Greatest number in progress.
    pub(super) in_progress: u32,
    /// Those that succeeded, or were refused or given up.
    pub(super) calls: u32,
    /// Whether any was refused or given up.
    pub(super) dropped: bool,
    /// Those that succeeded, in a second.
    pub(super) successes_per_second: f64,
    /// Share of those that were given up.
    pub(super) late: f64,
    /// The longest time after which one was given up.
    pub(super) patience: Duration,
}

impl Sample {
    /// Whether calls wait at the callee for as long as their callers do. Where some responses come
    /// soon there is room: then it is a replica that is dead, a link that loses packets, or a few
    /// requests that take long.
    pub(super) fn shows_a_queue(&self) -> bool {
        self.late >= LOST
            && self.latency.is_none_or(|latency| latency.saturating_mul(SOON) >= self.patience)
    }
}

/// The window that is open.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Sampling {
    /// When its first call ended.
    since: Option<Instant>,
    succeeded: u32,
    refused: u32,
    late: u32,
    latency: Duration,
    in_progress: u32,
    patience: Duration,
}

impl Sampling {
    /// A call has ended, with `in_progress` calls until then, itself included. The sample of the
    /// window if that is over.
    pub(super) fn ended(
        &mut self,
        ending: CallOutcome,
        latency: Duration,
        in_progress: u32,
        now: Instant,
    ) -> Option<Sample> {
        match ending {
            CallOutcome::Ok => {
                self.succeeded += 1;
                self.latency = self.latency.saturating_add(latency);
            }
            CallOutcome::TimedOut => {
                self.late += 1;
                self.patience = self.patience.max(latency);
            }
            CallOutcome::Refused => self.refused += 1,
            // How soon something breaks says nothing about how long work takes.
            CallOutcome::Error | CallOutcome::Reset => return None,
        }
        self.in_progress = self.in_progress.max(in_progress);
        let since = *self.since.get_or_insert(now);
        let calls = self.succeeded + self.refused + self.late;
        let span = now.saturating_since(since);
        if calls < CALLS_LEAST || span < SHORTEST {
            return None;
        }
        let mean = (self.succeeded > 0).then(|| self.latency / u64::from(self.succeeded));
        let lasts = mean.unwrap_or(self.patience).saturating_mul(2).clamp(SHORTEST, LONGEST);
        if span < lasts {
            return None;
        }
        let window = std::mem::take(self);
        Some(Sample {
            latency: mean,
            in_progress: window.in_progress,
            calls,
            dropped: window.refused + window.late > 0,
            successes_per_second: f64::from(window.succeeded) / span.as_secs_f64(),
            late: f64::from(window.late) / f64::from(calls),
            patience: window.patience,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Instant {
        Instant::ZERO + ms(millis)
    }

    #[test]
    fn a_window_ends_after_two_latencies_and_ten_calls() {
        let mut fast = Sampling::default();
        let ends =
            (0..100).filter(|call| fast.ended(CallOutcome::Ok, ms(1), 3, at(call * 10)).is_some());
        assert_eq!(ends.collect::<Vec<_>>(), [10, 21, 32, 43, 54, 65, 76, 87, 98]);
        let mut slow = Sampling::default();
        let ends = (0..100)
            .filter(|call| slow.ended(CallOutcome::Ok, ms(250), 3, at(call * 10)).is_some());
        assert_eq!(ends.collect::<Vec<_>>(), [50]);
        let mut rare = Sampling::default();
        let ends = (0..25)
            .filter(|call| rare.ended(CallOutcome::Ok, ms(1), 3, at(call * 5_000)).is_some());
        assert_eq!(ends.collect::<Vec<_>>(), [9, 19]);
    }

    #[test]
    fn refusals_errors_and_calls_that_were_given_up_do_not_count_as_latency() {
        let mut window = Sampling::default();
        let endings = [
            CallOutcome::Ok,
            CallOutcome::Refused,
            CallOutcome::TimedOut,
            CallOutcome::Error,
            CallOutcome::Ok,
        ];
        let latency = |ending| if ending == CallOutcome::Ok { ms(20) } else { ms(400) };
        let mut calls = endings.into_iter().cycle().zip(0..);
        let sample = calls.find_map(|(ending, call)| {
            window.ended(ending, latency(ending), call, at(u64::from(call) * 50))
        });
        let sample = sample.expect("the window ends");
        // Calls 0 to 11, but for 3 and 8.
        assert_eq!(
            (sample.latency, sample.calls, sample.in_progress, sample.dropped),
            (Some(ms(20)), 10, 11, true)
        );
        assert_eq!((sample.late, sample.patience), (0.2, ms(400)));
        assert!(
            (sample.successes_per_second - 5.0 / 0.55).abs() < 2.0,
            "{}",
            sample.successes_per_second
        );
    }
}
