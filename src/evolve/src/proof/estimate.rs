//! The mean of some replicates, or of their paired differences, with its interval.
//! `src/python/tests` compares them with scipy.
//!
//! Replicates are few and independent, so a mean's interval is Student's t. Two configurations that
//! ran on the same seeds are compared seed by seed: the noise that they share cancels out, and the
//! interval of the difference is much narrower than those of the two means (common random numbers;
//! Law, "Simulation Modeling and Analysis", 5th ed., 2015, section 11.2).

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use hms_machine::listed;
use hms_machine::statistics::student::upper_quantile;
use serde::Serialize;

use super::Moments;

/// Default confidence of intervals.
pub const CONFIDENCE: f64 = 0.95;

/// A figure of several runs, the interval in which its true value lies with the requested confidence,
/// and what it rests on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Estimate {
    /// The values, pooled, in their unit.
    pub mean: f64,
    /// Half the width of the interval, in the same unit; `None` for a single value, which says
    /// nothing about the variance.
    pub half_width: Option<f64>,
    /// The ends of the interval, if they are not equally far from the mean.
    #[serde(skip)]
    pub ends: Option<(f64, f64)>,
    /// The runs that give a value.
    pub count: usize,
    /// Those among them that ended before the event that they were to time. With any, a time is a
    /// lower bound.
    #[serde(skip_serializing_if = "is_zero")]
    pub censored: usize,
    /// The further runs that failed. They may have been the hard ones.
    #[serde(skip_serializing_if = "is_zero")]
    pub failed: usize,
    /// How the runs are pooled.
    #[serde(skip)]
    pub pooling: Pooling,
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}

listed! {
    /// How the values of several runs become one.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    pub enum Pooling {
        /// Each run counts alike.
        #[default]
        Mean = "mean",
        /// A total is divided by a total, such as all time by all mistakes.
        Totals = "totals",
    }
}

impl Estimate {
    /// The ends of the interval.
    pub fn interval(&self) -> Option<(f64, f64)> {
        self.ends.or(self.half_width.map(|half| (self.mean - half, self.mean + half)))
    }

    /// Whether the interval excludes zero: for a difference, that the two are not the same.
    pub fn excludes_zero(&self) -> bool {
        self.interval().is_some_and(|(low, high)| low > 0.0 || high < 0.0)
    }
}

/// The mean of `values` with its interval of `confidence` (between 0 and 1). `None` without values.
///
/// # Panics
/// If `confidence` is not between 0 and 1.
pub fn estimate(values: &[f64], confidence: f64) -> Option<Estimate> {
    assert!(confidence > 0.0 && confidence < 1.0, "a confidence of {confidence}");
    Moments::of(values).estimate(confidence)
}

/// Standard errors on either side of a mean that an interval of this confidence has: a quantile of
/// Student's t. It is kept, since a table needs the same one thousands of times.
pub fn errors(confidence: f64, freedom: usize) -> f64 {
    static KNOWN: Mutex<BTreeMap<(u64, usize), f64>> = Mutex::new(BTreeMap::new());
    let mut known = KNOWN.lock().unwrap_or_else(PoisonError::into_inner);
    let found = known.entry((confidence.to_bits(), freedom));
    *found.or_insert_with(|| upper_quantile(0.5 - confidence / 2.0, freedom as f64))
}

/// The mean of `second - first` over the pairs in which both exist. `None` without such pairs.
///
/// # Panics
/// If the two do not have the same number of places, or `confidence` is not between 0 and 1.
pub fn paired_difference(
    first: &[Option<f64>],
    second: &[Option<f64>],
    confidence: f64,
) -> Option<Estimate> {
    assert_eq!(first.len(), second.len(), "pairs have two sides");
    let differences: Vec<f64> = first
        .iter()
        .zip(second)
        .filter_map(|(first, second)| Some((*second)? - (*first)?))
        .collect();
    estimate(&differences, confidence)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interval_is_that_of_the_t_table() {
        // t(0.975, 4) = 2.776445; the standard deviation of 1..5 is sqrt(2.5).
        let found = estimate(&[1.0, 2.0, 3.0, 4.0, 5.0], 0.95).unwrap();
        assert_eq!((found.mean, found.count), (3.0, 5));
        let expected = 2.776_445_105_198 * (2.5_f64 / 5.0).sqrt();
        assert!((found.half_width.unwrap() - expected).abs() < 1e-11, "{found:?}");
    }

    #[test]
    fn one_value_has_no_interval_and_none_has_no_mean() {
        assert_eq!(
            estimate(&[7.0], 0.95),
            Some(Estimate { mean: 7.0, half_width: None, count: 1, ..Estimate::default() })
        );
        assert_eq!(estimate(&[], 0.95), None);
    }

    #[test]
    fn equal_values_are_certain() {
        let found = estimate(&[0.1; 7], 0.95).unwrap();
        assert_eq!((found.mean, found.half_width), (0.1, Some(0.0)));
    }

    #[test]
    fn intervals_cover_the_true_mean_as_often_as_they_say() {
        use hms_machine::{Purpose, Seed, Streams};
        let streams = Streams::new(Seed(1));
        let covered = (0..2_000).filter(|trial| {
            let mut draw = streams.draw(Purpose::named("test/coverage"), 0, *trial);
            // The sum of twelve uniform numbers is close to a normal one with mean 6.
            let values: Vec<f64> = (0..5).map(|_| (0..12).map(|_| draw.uniform()).sum()).collect();
            let (low, high) = estimate(&values, 0.95).unwrap().interval().unwrap();
            low <= 6.0 && 6.0 <= high
        });
        let share = covered.count() as f64 / 2_000.0;
        assert!((0.935..=0.965).contains(&share), "{share}");
    }

    #[test]
    fn pairs_cancel_what_both_share() {
        let shared_noise = [3.0, 50.0, 8.0, 900.0, 1.0];
        let one: Vec<_> = shared_noise.iter().map(|noise| Some(*noise)).collect();
        let mut other: Vec<_> = shared_noise
            .iter()
            .enumerate()
            .map(|(i, noise)| Some(noise + 2.0 + 0.1 * i as f64))
            .collect();
        let found = paired_difference(&one, &other, 0.95).unwrap();
        assert!((found.mean - 2.2).abs() < 1e-9 && found.excludes_zero(), "{found:?}");
        assert!(found.half_width.unwrap() < 0.3);
        other[1] = None;
        assert_eq!(paired_difference(&one, &other, 0.95).unwrap().count, 4);
    }
}
