//! Counts of durations by buckets, and what they say about the tail.

use hms_machine::{Distribution, DistributionError, Weighted};

/// The tail begins where at most so many values lie: enough to see its slope, and few enough to be the tail.
const TAIL: f64 = 100.0;
/// The slope is that between so many limits at the end. Before them, there may be none between the usual values and the rare long ones.
const STEPS: usize = 3;

/// How many durations were at most as long as each of some limits.
#[derive(Clone, Debug, PartialEq)]
pub struct Histogram {
    /// Limits in seconds, ascending, and how many values were longer. The first one stands for the least value: half of the first limit.
    points: Vec<(f64, f64)>,
    /// Exponent of the power law by which the count falls beyond the last value.
    slope: f64,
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
    /// A histogram from pairs of a limit and the number of values up to there, in any order. The last limit is infinite.
    ///
    /// # Errors
    /// [`HistogramError`].
    pub fn new(mut counts: Vec<(f64, f64)>) -> Result<Self, HistogramError> {
        counts.sort_by(|one, other| one.0.total_cmp(&other.0));
        let makes_sense = |limit: f64, count: f64| limit > 0.0 && count >= 0.0 && count.is_finite();
        if let Some(&(limit, count)) = counts.iter().find(|(limit, count)| !makes_sense(*limit, *count)) {
            return Err(HistogramError::Value { limit, count });
        }
        if let Some(pair) = counts.windows(2).find(|pair| pair[1].1 < pair[0].1) {
            return Err(HistogramError::Falls { from: pair[0].0, to: pair[1].0 });
        }
        let total = counts.pop().filter(|(limit, _)| limit.is_infinite()).ok_or(HistogramError::Open)?.1;
        if counts.len() < 2 {
            return Err(HistogramError::Coarse);
        }
        if total == 0.0 {
            return Err(HistogramError::Empty);
        }
        let first = (counts[0].0 / 2.0, total);
        let points = std::iter::once(first).chain(counts.into_iter().map(|(limit, count)| (limit, total - count))).collect();
        let mut histogram = Histogram { points, slope: 0.0 };
        histogram.slope = histogram.slope();
        Ok(histogram)
    }

    /// The exponent of a Pareto distribution by maximum likelihood from grouped data: of the values above a limit, the same share is also
    /// above the next one. Half a value more keeps it finite.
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
        -libm::log((passed + 0.5) / (reached + 1.0)) / width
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

    /// How many values are longer than this, by a power law between the limits and beyond the last value.
    pub fn longer(&self, than: f64) -> f64 {
        let next = self.points.partition_point(|(limit, _)| *limit <= than);
        if next == 0 {
            return self.total();
        }
        let (from, count) = self.points[next - 1];
        if let Some(&(to, rest)) = self.points.get(next).filter(|(_, rest)| *rest > 0.0) {
            return count * libm::exp(libm::log(rest / count) * libm::log(than / from) / libm::log(to / from));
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
        self.points.iter().rfind(|(limit, _)| *limit <= than).map_or(self.total(), |(_, longer)| *longer)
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

    /// What was counted since an earlier state of the same counters. `None` if they have other limits, or began anew in between.
    pub fn since(&self, earlier: &Histogram) -> Option<Result<Histogram, HistogramError>> {
        let is_same = self.points.len() == earlier.points.len()
            && self.points.iter().zip(&earlier.points).all(|(new, old)| new.0 == old.0 && new.1 >= old.1);
        if !is_same {
            return None;
        }
        let pairs = self.points[1..].iter().zip(&earlier.points[1..]);
        let total = self.total() - earlier.total();
        let counts = pairs.map(|(new, old)| (new.0, total - (new.1 - old.1))).chain([(f64::INFINITY, total)]);
        let counts: Vec<(f64, f64)> = counts.collect();
        counts.iter().all(|(_, count)| *count >= 0.0).then(|| Histogram::new(counts))
    }

    /// The distribution of one or several histograms together, in nanoseconds times `factor`. Values lie evenly within their buckets, and at
    /// most at twice the last limit.
    ///
    /// # Errors
    /// Limits that are too close to each other.
    pub fn distribution(histograms: &[&Histogram], factor: f64) -> Result<Distribution, DistributionError> {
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
        Histogram::new(limits.map(|limit| (limit, 10_000.0 - longer(limit))).chain([(f64::INFINITY, 10_000.0)]).collect())
            .unwrap()
    }

    #[test]
    fn a_power_law_is_found_between_the_limits_and_beyond_the_last_value() {
        let histogram = pareto();
        for (than, longer) in [(0.003, 1111.0), (0.006, 277.8), (0.05, 4.0)] {
            assert!((histogram.longer(than) / longer - 1.0).abs() < 0.15, "{than}: {}", histogram.longer(than));
        }
        // The truth is one value in a hundred such samples.
        let far = histogram.longer(1.0);
        assert!(far > 0.002 && far < 0.05, "{far}");
    }

    #[test]
    fn what_is_sure_and_what_is_possible_are_the_counts_of_the_neighbouring_limits() {
        let histogram = pareto();
        assert_eq!((histogram.surely_longer(0.003), histogram.possibly_longer(0.003)), (625.0, 2500.0));
        assert_eq!((histogram.surely_longer(0.002), histogram.possibly_longer(0.002)), (2500.0, 2500.0));
        assert_eq!((histogram.surely_longer(100.0), histogram.possibly_longer(0.0001)), (0.0, 10_000.0));
    }

    #[test]
    fn values_that_all_lie_in_one_bucket_have_a_tail_that_falls_fast() {
        for place in [0, 1, 3] {
            let limits = [0.001, 0.002, 0.004, f64::INFINITY];
            let counts = limits.into_iter().enumerate().map(|(index, limit)| (limit, if index < place { 0.0 } else { 1e6 }));
            let histogram = Histogram::new(counts.collect()).unwrap();
            let (near, far) = (histogram.longer(0.0005), histogram.longer(1.0));
            assert!(near == 1e6 && (place == 3 || far < 1e-9), "{place}: {near} {far}");
        }
    }

    #[test]
    fn counts_that_are_no_histogram_are_refused_with_the_reason() {
        let told = |counts: &[(f64, f64)]| Histogram::new(counts.to_vec()).unwrap_err().to_string();
        let all = f64::INFINITY;
        assert!(told(&[(0.1, 1.0), (0.2, 2.0)]).contains("+Inf"));
        assert_eq!(told(&[(0.1, 5.0), (0.2, 2.0), (all, 9.0)]), "the counts fall from le=\"0.1\" to le=\"0.2\"");
        assert!(told(&[(0.1, 0.0), (0.2, 0.0), (all, 0.0)]).contains("nothing yet"));
        assert!(told(&[(-0.1, 0.0), (0.2, 0.0), (all, 1.0)]).contains("no sense"));
        assert!(told(&[(all, 1.0)]).contains("fewer than two"));
    }

    #[test]
    fn the_difference_of_two_states_is_a_histogram_and_a_restart_in_between_is_noticed() {
        let state = |few: f64, more: f64, all: f64| Histogram::new(vec![(0.1, few), (0.2, more), (f64::INFINITY, all)]).unwrap();
        let difference = state(30.0, 35.0, 36.0).since(&state(10.0, 14.0, 15.0)).unwrap().unwrap();
        assert_eq!(difference, state(20.0, 21.0, 21.0));
        assert!(state(3.0, 5.0, 5.0).since(&state(10.0, 14.0, 15.0)).is_none());
        assert_eq!(state(3.0, 5.0, 5.0).since(&state(3.0, 5.0, 5.0)), Some(Err(HistogramError::Empty)));
    }

    #[test]
    fn the_distribution_has_the_shares_of_the_buckets() {
        let distribution = Histogram::distribution(&[&pareto()], 0.5).unwrap();
        assert!((distribution.survival(1e6) - 0.25).abs() < 1e-9, "half of 2 ms: {}", distribution.survival(1e6));
        assert!((pareto().median() - 0.001_667).abs() < 1e-5, "{}", pareto().median());
    }
}
