//! Counts of durations by buckets, and what they say about the tail.
//!
//! The interval takes each duration at both ends of its bucket, and the estimate assumes a power
//! law. If one bucket has five times the count of each neighbour, the estimate gives its durations
//! one length, narrowed down by `_sum`; varying lengths cause more false elections.

use hms_machine::sort::SharedSort;
use hms_machine::{Distribution, DistributionError, Weighted};

/// The tail begins where at most so many values lie: enough to see its slope, and few enough to be
/// the tail.
const TAIL: f64 = 100.0;
/// The slope is that between so many limits at the end. Before them, there may be none between the
/// usual values and the rare long ones.
const STEPS: usize = 3;
/// The estimate of a count of which none was seen: the mean of a Poisson rate after a count of 0,
/// with Jeffreys' prior.
const UNSEEN: f64 = 0.5;
/// A bucket is a peak if it holds at least so many values, and so many times more than each of its
/// neighbours.
const PEAK: f64 = 5.0;

/// How many durations were at most as long as each of some limits.
#[derive(Clone, Debug, PartialEq)]
pub struct Histogram {
    /// Limits in seconds, ascending, and how many values were longer. The first one stands for the
    /// least value: half of the first limit.
    points: Vec<(f64, f64)>,
    /// Exponent of the power law by which the count falls beyond the last value.
    slope: f64,
    /// The sum of all values in seconds, if it is known.
    sum: Option<f64>,
}

/// Why counts are no histogram of durations.
#[derive(Clone, Copy, Debug, PartialEq, thiserror::Error)]
pub enum HistogramError {
    /// The count of all values is missing.
    #[error("the bucket le=\"+Inf\" is missing")]
    Open,
    /// Fewer values are at most as long as a greater limit.
    #[error("the counts fall from le=\"{from}\" to le=\"{to}\"")]
    Falls {
        /// The smaller limit.
        from: f64,
        /// The greater one.
        to: f64,
    },
    /// A limit or a count that cannot be.
    #[error("a limit of {limit} with a count of {count} makes no sense")]
    Value {
        /// The limit.
        limit: f64,
        /// Its count.
        count: f64,
    },
    /// Two limits at least are needed.
    #[error("it has fewer than two limits")]
    Coarse,
    /// Nothing was counted.
    #[error("it has counted nothing yet")]
    Empty,
}

impl Histogram {
    /// A histogram from pairs of a limit and the number of values up to there, in any order. The
    /// last limit is infinite.
    pub fn new(mut counts: Vec<(f64, f64)>) -> Result<Self, HistogramError> {
        counts.shared_sort_by(|one, other| one.0.total_cmp(&other.0));
        let makes_sense = |limit: f64, count: f64| limit > 0.0 && count >= 0.0 && count.is_finite();
        if let Some(&(limit, count)) =
            counts.iter().find(|(limit, count)| !makes_sense(*limit, *count))
        {
            return Err(HistogramError::Value { limit, count });
        }
        if let Some(pair) = counts.windows(2).find(|pair| pair[1].1 < pair[0].1) {
            return Err(HistogramError::Falls { from: pair[0].0, to: pair[1].0 });
        }
        let total =
            counts.pop().filter(|(limit, _)| limit.is_infinite()).ok_or(HistogramError::Open)?.1;
        if counts.len() < 2 {
            return Err(HistogramError::Coarse);
        }
        if total == 0.0 {
            return Err(HistogramError::Empty);
        }
        let first = (counts[0].0 / 2.0, total);
        let points = std::iter::once(first)
            .chain(counts.into_iter().map(|(limit, count)| (limit, total - count)))
            .collect();
        let mut histogram = Histogram { points, slope: 0.0, sum: None };
        histogram.slope = histogram.slope();
        Ok(histogram)
    }

    /// The same with the sum of all values in seconds (`_sum`), which shows where in their bucket
    /// frequent long values lie.
    pub(super) fn with_sum(self, sum: Option<f64>) -> Self {
        Histogram { sum: sum.filter(|sum| sum.is_finite() && *sum > 0.0), ..self }
    }

    /// The exponent of a Pareto distribution by maximum likelihood from grouped data: of the values
    /// above a limit, the same share is also above the next one. Half a value more keeps it finite.
    /// It is steep enough to agree with an empty bucket after the last value.
    fn slope(&self) -> f64 {
        let points = &self.points;
        let last = self.last();
        let begin = points.iter().position(|(_, longer)| *longer <= TAIL).unwrap_or(last).min(last);
        // A step more at the end, if the counts show that nothing was longer.
        let end = (last + 1).min(points.len() - 1);
        let begin = begin.max(end.saturating_sub(STEPS)).min(end - 1);
        let steps = &points[begin..=end];
        let reached: f64 = steps[..steps.len() - 1].iter().map(|(_, longer)| longer).sum();
        let passed: f64 = steps[1..].iter().map(|(_, longer)| longer).sum();
        let width = libm::log(points[end].0 / points[begin].0) / (end - begin) as f64;
        let fitted = -libm::log((passed + 0.5) / (reached + 1.0)) / width;
        let (from, count) = points[last];
        points
            .get(last + 1)
            .map_or(fitted, |(to, _)| fitted.max(libm::log(count / UNSEEN) / libm::log(to / from)))
    }

    /// How many values lie in the bucket that ends at this point. The bucket after the last point
    /// is the open one.
    fn count_in(&self, bucket: usize) -> f64 {
        self.points[bucket - 1].1 - self.points.get(bucket).map_or(0.0, |(_, longer)| *longer)
    }

    /// The mean of the values in the bucket that ends at this point, if they stand out from both
    /// neighbours.
    ///
    /// No falling tail explains such a peak. It has one cause, such as a throttled volume or a
    /// timeout of the storage, and the narrower a distribution is, the likelier are the empty
    /// neighbours. So its values are taken to be equally long.
    fn peak(&self, bucket: usize) -> Option<f64> {
        if bucket < 2 || bucket >= self.points.len() {
            return None;
        }
        let count = self.count_in(bucket);
        if count < PEAK * self.count_in(bucket - 1).max(self.count_in(bucket + 1)).max(1.0) {
            return None;
        }
        let (from, to) = (self.points[bucket - 1].0, self.points[bucket].0);
        // With values in the open bucket, the sum says nothing about the others.
        let Some(sum) = self.sum.filter(|_| self.count_in(self.points.len()) == 0.0) else {
            return Some(from.midpoint(to));
        };
        let others = || (1..self.points.len()).filter(|other| *other != bucket);
        let others_least: f64 =
            others().skip(1).map(|other| self.count_in(other) * self.points[other - 1].0).sum();
        let others_most: f64 =
            others().map(|other| self.count_in(other) * self.points[other].0).sum();
        let mean_beside = |others: f64| ((sum - others) / count).clamp(from, to);
        Some(mean_beside(others_most).midpoint(mean_beside(others_least)))
    }

    /// Place of the last limit beyond which there are values.
    fn last(&self) -> usize {
        self.points.iter().rposition(|(_, longer)| *longer > 0.0).unwrap_or(0)
    }

    /// How many values there are.
    pub fn total(&self) -> f64 {
        self.points[0].1
    }

    /// The greatest finite limit, seconds.
    pub fn limit(&self) -> f64 {
        self.points[self.points.len() - 1].0
    }

    /// The least limit, seconds.
    pub fn first_limit(&self) -> f64 {
        self.points[1].0
    }

    /// How many values are longer than this, by a power law between the limits and beyond the last
    /// value. The values of a bucket that stands out from its neighbours count as equally long.
    pub fn longer(&self, than: f64) -> f64 {
        let next = self.points.partition_point(|(limit, _)| *limit <= than);
        if next == 0 {
            return self.total();
        }
        let (from, count) = self.points[next - 1];
        if let Some(length) = self.peak(next) {
            return if than < length { count } else { self.points[next].1 };
        }
        if let Some(&(to, rest)) = self.points.get(next).filter(|(_, rest)| *rest > 0.0) {
            return count
                * libm::exp(
                    libm::log(rest / count) * libm::log(than / from) / libm::log(to / from),
                );
        }
        if self.peak(self.last() + 1).is_some() {
            return 0.0;
        }
        let (from, count) = self.points[self.last()];
        count * libm::exp(-self.slope * libm::log(than / from))
    }

    /// How many values are longer than this, wherever they lie in their buckets.
    pub fn surely_longer(&self, than: f64) -> f64 {
        self.points.iter().find(|(limit, _)| *limit >= than).map_or(0.0, |(_, longer)| *longer)
    }

    /// How many values can be longer than this.
    pub fn possibly_longer(&self, than: f64) -> f64 {
        self.points
            .iter()
            .rfind(|(limit, _)| *limit <= than)
            .map_or(self.total(), |(_, longer)| *longer)
    }

    /// Half of the values are longer than this, seconds.
    pub fn median(&self) -> f64 {
        let half = self.total() / 2.0;
        let next = self.points.iter().position(|(_, longer)| *longer < half);
        match next {
            Some(next) => {
                let ((from, more), (to, less)) = (self.points[next - 1], self.points[next]);
                from + (to - from) * (more - half) / (more - less)
            }
            None => self.limit(),
        }
    }

    /// The least limit that this share of the values does not exceed, seconds. Twice the last limit
    /// if they exceed all.
    pub fn limit_of_share(&self, share: f64) -> f64 {
        let is_enough = |longer: f64| self.total() - longer >= share * self.total();
        self.points
            .iter()
            .find(|(_, longer)| is_enough(*longer))
            .map_or(2.0 * self.limit(), |(limit, _)| *limit)
    }

    /// What was counted since an earlier state of the same counters. `None` if they have other
    /// limits, or began anew in between.
    pub fn since(&self, earlier: &Histogram) -> Option<Result<Histogram, HistogramError>> {
        let is_same = self.points.len() == earlier.points.len()
            && self
                .points
                .iter()
                .zip(&earlier.points)
                .all(|(new, old)| new.0 == old.0 && new.1 >= old.1);
        if !is_same {
            return None;
        }
        let pairs = self.points[1..].iter().zip(&earlier.points[1..]);
        let total = self.total() - earlier.total();
        let counts = pairs
            .map(|(new, old)| (new.0, total - (new.1 - old.1)))
            .chain([(f64::INFINITY, total)]);
        let counts: Vec<(f64, f64)> = counts.collect();
        let sum = self.sum.zip(earlier.sum).map(|(new, old)| new - old);
        counts
            .iter()
            .all(|(_, count)| *count >= 0.0)
            .then(|| Ok(Histogram::new(counts)?.with_sum(sum)))
    }

    /// The distribution of one or several histograms together, in nanoseconds times `factor`.
    /// Values lie evenly within their buckets, and at most at twice the last limit.
    ///
    /// # Errors
    /// Limits that are too close to each other.
    pub fn distribution(
        histograms: &[&Histogram],
        factor: f64,
    ) -> Result<Distribution, DistributionError> {
        let mut parts = Vec::new();
        for histogram in histograms {
            let beyond = (2.0 * histogram.limit(), 0.0);
            let ends = histogram.points[1..].iter().copied().chain([beyond]);
            for ((from, more), (to, less)) in histogram.points.iter().zip(ends) {
                if *more > less {
                    let item = Distribution::uniform(from * factor * 1e9, to * factor * 1e9)?;
                    parts.push(Weighted { weight: more - less, item });
                }
            }
        }
        Distribution::mixture(parts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 10,000 values of a Pareto distribution with exponent 2 from 1 ms on, by the limits of etcd.
    fn pareto() -> Histogram {
        let limits = (0..14).map(|power| 0.001 * f64::from(1 << power));
        let longer = |limit: f64| (10_000.0 * (0.001 / limit) * (0.001 / limit)).round();
        Histogram::new(
            limits
                .map(|limit| (limit, 10_000.0 - longer(limit)))
                .chain([(f64::INFINITY, 10_000.0)])
                .collect(),
        )
        .unwrap()
    }

    #[test]
    fn a_power_law_is_found_between_the_limits_and_beyond_the_last_value() {
        let histogram = pareto();
        for (than, longer) in [(0.003, 1111.0), (0.006, 277.8), (0.05, 4.0)] {
            assert!(
                (histogram.longer(than) / longer - 1.0).abs() < 0.15,
                "{than}: {}",
                histogram.longer(than)
            );
        }
        // The truth is one value in a hundred such samples.
        let far = histogram.longer(1.0);
        assert!(far > 0.002 && far < 0.05, "{far}");
    }

    #[test]
    fn what_is_sure_and_what_is_possible_are_the_counts_of_the_neighbouring_limits() {
        let histogram = pareto();
        assert_eq!(
            (histogram.surely_longer(0.003), histogram.possibly_longer(0.003)),
            (625.0, 2500.0)
        );
        assert_eq!(
            (histogram.surely_longer(0.002), histogram.possibly_longer(0.002)),
            (2500.0, 2500.0)
        );
        assert_eq!(
            (histogram.surely_longer(100.0), histogram.possibly_longer(0.0001)),
            (0.0, 10_000.0)
        );
    }

    #[test]
    fn values_that_all_lie_in_one_bucket_have_a_tail_that_falls_fast() {
        for place in [0, 1, 3] {
            let limits = [0.001, 0.002, 0.004, f64::INFINITY];
            let counts = limits
                .into_iter()
                .enumerate()
                .map(|(index, limit)| (limit, if index < place { 0.0 } else { 1e6 }));
            let histogram = Histogram::new(counts.collect()).unwrap();
            let (near, far) = (histogram.longer(0.0005), histogram.longer(1.0));
            assert!(near == 1e6 && (place == 3 || far < 1e-9), "{place}: {near} {far}");
        }
    }

    #[test]
    fn the_sum_shows_where_in_its_bucket_a_peak_lies() {
        // 1000 writes of 1.5 ms, and 30 stalls of one length.
        let counts = [
            (0.001, 0.0),
            (0.002, 1000.0),
            (0.512, 1000.0),
            (1.024, 1000.0),
            (2.048, 1030.0),
            (f64::INFINITY, 1030.0),
        ];
        for length in [1.1, 1.5, 2.0] {
            let histogram =
                Histogram::new(counts.to_vec()).unwrap().with_sum(Some(1.5 + 30.0 * length));
            assert_eq!(
                [length - 0.02, length + 0.02, 5.0].map(|than| histogram.longer(than)),
                [30.0, 0.0, 0.0],
                "{length}"
            );
        }
    }

    #[test]
    fn less_than_one_value_is_estimated_beyond_a_limit_that_none_exceeded() {
        let counts = vec![
            (0.1, 900.0),
            (0.2, 930.0),
            (0.4, 960.0),
            (0.8, 1000.0),
            (1.6, 1000.0),
            (f64::INFINITY, 1000.0),
        ];
        let beyond = Histogram::new(counts).unwrap().longer(0.8);
        assert!(beyond > 0.0 && beyond < 1.0, "{beyond}");
    }

    #[test]
    fn counts_that_are_no_histogram_are_refused_with_the_reason() {
        let told = |counts: &[(f64, f64)]| Histogram::new(counts.to_vec()).unwrap_err().to_string();
        let all = f64::INFINITY;
        assert!(told(&[(0.1, 1.0), (0.2, 2.0)]).contains("+Inf"));
        assert_eq!(
            told(&[(0.1, 5.0), (0.2, 2.0), (all, 9.0)]),
            "the counts fall from le=\"0.1\" to le=\"0.2\""
        );
        assert!(told(&[(0.1, 0.0), (0.2, 0.0), (all, 0.0)]).contains("nothing yet"));
        assert!(told(&[(-0.1, 0.0), (0.2, 0.0), (all, 1.0)]).contains("no sense"));
        assert!(told(&[(all, 1.0)]).contains("fewer than two"));
    }

    #[test]
    fn the_difference_of_two_states_is_a_histogram_and_a_restart_in_between_is_noticed() {
        let state = |few: f64, more: f64, all: f64| {
            Histogram::new(vec![(0.1, few), (0.2, more), (f64::INFINITY, all)]).unwrap()
        };
        let difference = state(30.0, 35.0, 36.0).since(&state(10.0, 14.0, 15.0)).unwrap().unwrap();
        assert_eq!(difference, state(20.0, 21.0, 21.0));
        assert!(state(3.0, 5.0, 5.0).since(&state(10.0, 14.0, 15.0)).is_none());
        assert_eq!(
            state(3.0, 5.0, 5.0).since(&state(3.0, 5.0, 5.0)),
            Some(Err(HistogramError::Empty))
        );
    }

    #[test]
    fn the_distribution_has_the_shares_of_the_buckets() {
        let distribution = Histogram::distribution(&[&pareto()], 0.5).unwrap();
        assert!(
            (distribution.survival(1e6) - 0.25).abs() < 1e-9,
            "half of 2 ms: {}",
            distribution.survival(1e6)
        );
        assert!((pareto().median() - 0.001_667).abs() < 1e-5, "{}", pareto().median());
    }
}
