//! Joins the intervals of a run with few requests. Most of them are empty or hold one request, so
//! their curves would be spikes and gaps.

use hms_results::plots::Interval;

/// A window holds about this many requests.
const REQUESTS: f64 = 5.0;
/// A run has enough windows to show when a fault began, and no more than a chart can draw.
const WINDOWS_MIN: usize = 10;
const WINDOWS_MAX: usize = 300;

/// Consecutive intervals.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Window {
    /// Its beginning, in seconds.
    pub from: f64,
    /// Its end.
    pub to: f64,
    /// Failed requests per second.
    pub failure_rate: f64,
    /// The highest p99 of its intervals, which for so few requests is the slowest one; NaN without
    /// any.
    pub slowest: f64,
}

/// The length of a window in seconds; `None` if single intervals have enough requests.
pub(super) fn length(intervals: &[Interval]) -> Option<f64> {
    let requests: f64 = intervals
        .iter()
        .map(|interval| interval.succeeded + interval.degraded + interval.failed)
        .sum();
    let needed = (REQUESTS * intervals.len() as f64 / requests).round() as usize;
    let joined = needed.min(intervals.len() / WINDOWS_MIN);
    if requests == 0.0 || joined < 2 {
        return None;
    }
    let joined = joined.max(intervals.len().div_ceil(WINDOWS_MAX));
    Some(intervals[joined].from - intervals[0].from)
}

/// The windows of this length in seconds.
pub fn windows(intervals: &[Interval], length: f64) -> impl Iterator<Item = Window> {
    let slot = move |interval: &Interval| (interval.from.midpoint(interval.to) / length) as usize;
    intervals.chunk_by(move |interval, next| slot(interval) == slot(next)).map(|all| {
        let from = all[0].from;
        let to = all[all.len() - 1].to;
        Window {
            from,
            to,
            failure_rate: all.iter().map(|interval| interval.failed).sum::<f64>() / (to - from),
            slowest: all
                .iter()
                .filter_map(|interval| interval.latency_p99)
                .fold(f64::NAN, f64::max),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A minute in which this many requests fail in every other second.
    fn minute(failed: f64) -> Vec<Interval> {
        let interval = |second: u32| Interval {
            from: second.into(),
            to: (second + 1).into(),
            succeeded: 0.0,
            degraded: 0.0,
            failed: failed * f64::from(second % 2),
            latency_p50: None,
            latency_p99: (second % 2 == 1).then_some(second.into()),
        };
        (0..60).map(interval).collect()
    }

    #[test]
    fn one_request_a_second_is_shown_in_windows_that_have_no_gaps_and_lose_no_failure() {
        assert_eq!([0.0, 2.0, 40.0].map(|failed| length(&minute(failed))), [None, Some(5.0), None]);
        let all: Vec<Window> = windows(&minute(2.0), 5.0).collect();
        assert_eq!(all[1], Window { from: 5.0, to: 10.0, failure_rate: 1.2, slowest: 9.0 });
        assert!(all.iter().all(|window| window.slowest.is_finite()));
        assert_eq!(all.iter().map(|window| 5.0 * window.failure_rate).sum::<f64>(), 60.0);
    }
}
