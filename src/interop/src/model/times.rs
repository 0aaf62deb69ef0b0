//! Summaries of measured times.

use hms_machine::Duration;

/// The percentage of the requests in each bin, from the fastest. The median, p95 and p99 are each
/// near the middle of a bin.
pub(crate) const BIN_WEIGHTS: [f64; 8] = [20.0, 20.0, 20.0, 20.0, 12.0, 6.0, 1.6, 0.4];

/// So many of the longest times of an operation are kept.
const SLOWEST_MAX: usize = 8;

/// A distribution of times, as the mean of each bin in ns. It has the mean of its samples.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Bins(pub(crate) [f64; 8]);

impl Bins {
    pub(super) fn new(mut samples: Vec<f64>) -> Bins {
        samples.sort_by(f64::total_cmp);
        let mut from = 0.0;
        Bins(BIN_WEIGHTS.map(|weight| {
            // A sample on the border of two bins counts in both, each time in part.
            let width = weight / 100.0 * samples.len() as f64;
            let low = from;
            let high = from + width;
            from = high;
            let inside = samples.iter().enumerate().take(high as usize + 1).skip(low as usize);
            let part =
                |index: usize| (high.min(index as f64 + 1.0) - low.max(index as f64)).max(0.0);
            inside.map(|(index, sample)| sample * part(index) / width).sum()
        }))
    }

    /// The mean of the fastest fifth.
    pub(crate) fn fastest(&self) -> f64 {
        self.0[0]
    }

    /// The mean of the second fifth, from p20 to p40.
    pub(crate) fn fast(&self) -> f64 {
        self.0[1]
    }

    /// The mean of the middle fifth, which stands for the median.
    pub(crate) fn middle(&self) -> f64 {
        self.0[2]
    }

    /// The mean of the slowest 0.4 %.
    pub(crate) fn slowest(&self) -> f64 {
        self.0[7]
    }

    /// Applies a function to the time of each bin.
    pub(crate) fn map(&self, function: impl Fn(f64) -> f64) -> Bins {
        Bins(self.0.map(function))
    }

    pub(crate) fn mean(&self) -> f64 {
        self.0.iter().zip(BIN_WEIGHTS).map(|(time, weight)| time * weight / 100.0).sum()
    }
}

/// The mean of samples, and how uncertain it is.
#[derive(Clone, Copy, Debug)]
pub(super) struct Estimate {
    pub(super) mean: f64,
    /// The variance of the mean, not of the samples.
    variance: f64,
}

impl Estimate {
    pub(super) fn of(samples: impl ExactSizeIterator<Item = f64> + Clone) -> Estimate {
        let count = samples.len() as f64;
        let mean = samples.clone().sum::<f64>() / count;
        let squares: f64 = samples.map(|sample| (sample - mean) * (sample - mean)).sum();
        Estimate { mean, variance: squares / (count * count) }
    }

    /// By how much two means may differ by chance: two standard errors of their difference.
    pub(super) fn noise(self, other: Estimate) -> f64 {
        2.0 * (self.variance + other.variance).sqrt()
    }
}

/// The quantile of samples by nearest rank; 0 if there are none. It reorders them.
pub(crate) fn quantile(samples: &mut [f64], share: f64) -> f64 {
    if samples.is_empty() {
        return 0.0;
    }
    let rank = ((share * samples.len() as f64).ceil() as usize).clamp(1, samples.len());
    *samples.select_nth_unstable_by(rank - 1, f64::total_cmp).1
}

/// The longest times, descending.
pub(super) fn slowest(times: impl Iterator<Item = u64>) -> Vec<u64> {
    let mut kept: Vec<u64> = Vec::new();
    for time in times {
        kept.insert(kept.partition_point(|longer| *longer >= time), time);
        kept.truncate(SLOWEST_MAX);
    }
    kept
}

/// The most intervals that overlap, from the start and the length of each.
pub(super) fn most_at_once(intervals: impl Iterator<Item = (u64, u64)>) -> u32 {
    open_at_each_start(intervals).into_iter().max().unwrap_or(0)
}

/// For each of some starts and lengths, how many are open once it has begun.
pub(super) fn open_at_each_start(intervals: impl Iterator<Item = (u64, u64)>) -> Vec<u32> {
    let (mut starts, mut ends): (Vec<u64>, Vec<u64>) =
        intervals.map(|(start, length)| (start, start.saturating_add(length.max(1)))).unzip();
    starts.sort_unstable();
    ends.sort_unstable();
    let mut ended = 0;
    let open = |(index, start): (usize, u64)| {
        ended += ends[ended..index].iter().take_while(|end| **end <= start).count();
        (index + 1 - ended) as u32
    };
    starts.into_iter().enumerate().map(open).collect()
}

/// What the callers of a service, or the clients of a load, have seen.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Figures {
    /// Requests in the traces.
    pub requests: usize,
    /// Those that failed.
    pub failed: usize,
    /// The mean latency. Like the quantiles, it includes failed requests.
    pub mean: Duration,
    /// The median latency, by nearest rank.
    pub p50: Duration,
    /// The 95th percentile.
    pub p95: Duration,
    /// The 99th percentile.
    pub p99: Duration,
    /// The longest latency.
    pub max: Duration,
}

impl Figures {
    /// From each request's latency in ns, and whether it failed.
    pub fn new(requests: impl Iterator<Item = (u64, bool)>) -> Figures {
        let mut times = Vec::new();
        let mut failed = 0;
        for (time, has_failed) in requests {
            times.push(time as f64);
            failed += usize::from(has_failed);
        }
        let requests = times.len();
        let mean = Duration::from_nanos_f64(times.iter().sum::<f64>() / requests.max(1) as f64);
        let [p50, p95, p99, max] = [0.5, 0.95, 0.99, 1.0]
            .map(|share| Duration::from_nanos_f64(quantile(&mut times, share)));
        Figures { requests, failed, mean, p50, p95, p99, max }
    }

    /// The share of the requests that failed.
    pub fn error_rate(&self) -> f64 {
        self.failed as f64 / self.requests.max(1) as f64
    }
}
