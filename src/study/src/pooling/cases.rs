//! Percentiles of all cases of many runs, such as the times to detect of all their faults.
//!
//! Two things make one uncertain. Runs differ, so they are resampled as a whole (Efron, Tibshirani,
//! "An Introduction to the Bootstrap", 1993, section 13.3). And the rare long times may not have
//! occurred at all, which the interval of order statistics covers (David, Nagaraja, "Order
//! Statistics", 3rd ed., 2003, section 7.1). The wider end counts.

use hms_machine::statistics::quantile;
use hms_machine::{Purpose, Seed, Streams};

use hms_evolve::proof::quantile_interval;

const RESAMPLES: u64 = 1_000;
const RESAMPLE: Purpose = Purpose::named("scorecard/resample");
/// Probability that the true figure lies beyond either end of the interval.
const TAIL: f64 = 0.025;

/// A percentile with its 95 % interval.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Percentile {
    /// The percentile of all times.
    pub value: f64,
    /// The lower end.
    pub low: f64,
    /// The upper end; `None` if there are too few times for one.
    pub high: Option<f64>,
    /// The number of times.
    pub cases: usize,
}

/// The percentile of the times of all runs; `None` without any. `seed` selects the random draws.
pub fn percentile(runs: &[&[f64]], rank: f64, seed: u64) -> Option<Percentile> {
    let mut times = runs.concat();
    let value = quantile(&mut times, rank)?;
    let (low, high) = order_statistics(&times, rank);
    let (drawn_low, drawn_high) = resampled(runs, rank, seed).unwrap_or((value, value));
    let high = high.map(|high| high.max(drawn_high));
    Some(Percentile { value, low: low.min(drawn_low), high, cases: times.len() })
}

/// The number of times from which a percentile has an upper end.
pub fn cases_needed(rank: f64) -> f64 {
    TAIL.ln() / rank.ln()
}

/// The interval of a percentile from runs that are drawn with replacement; `None` from a single one.
pub fn resampled(runs: &[&[f64]], rank: f64, seed: u64) -> Option<(f64, f64)> {
    if runs.len() < 2 {
        return None;
    }
    let streams = Streams::new(Seed(seed));
    let of_resample = |ordinal: u64| {
        let mut draw = streams.draw(RESAMPLE, seed, ordinal);
        let pick = |_| runs[((draw.uniform() * runs.len() as f64) as usize).min(runs.len() - 1)];
        quantile(&mut Vec::from_iter((0..runs.len()).flat_map(pick).copied()), rank)
    };
    let mut values: Vec<f64> = (0..RESAMPLES).filter_map(of_resample).collect();
    quantile(&mut values, TAIL).zip(quantile(&mut values, 1.0 - TAIL))
}

/// Between which of these times a percentile lies; if there are too few times, the interval
/// starts at zero or has no upper end.
fn order_statistics(times: &[f64], rank: f64) -> (f64, Option<f64>) {
    let interval = quantile_interval(times, rank, 1.0 - 2.0 * TAIL).expect("there are times");
    let low = if interval.low.is_finite() { interval.low } else { 0.0 };
    (low, interval.high.is_finite().then_some(interval.high))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_needs_enough_times_to_have_an_upper_end() {
        let times: Vec<f64> = (1..=100).map(f64::from).collect();
        // Of 100 times the median lies between the 40th and the 61st (David, Nagaraja, table of
        // distribution-free intervals).
        assert_eq!(order_statistics(&times, 0.5), (40.0, Some(61.0)));
        assert_eq!(order_statistics(&times, 0.99).1, None);
        let many: Vec<f64> = (1..=368).map(f64::from).collect();
        assert_eq!(order_statistics(&many, 0.99).1, Some(368.0), "0.99^368 = 0.0248");
        assert_eq!(order_statistics(&many[..367], 0.99).1, None, "0.99^367 = 0.02501");
    }
}
