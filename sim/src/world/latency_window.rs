//! The latencies of one interval of the series.

use hdrhistogram::Histogram;
use hms_machine::Duration;

use super::record::{LATENCY_MAX, latency_histogram, record_latency};

/// Up to so many latencies are kept in a sorted list. Most intervals have only a few, and reading a
/// quantile from the histogram visits all its thousands of buckets.
const LISTED_MAX: usize = 32;

/// Gives the quantiles of a [`latency_histogram`] with two significant digits.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct LatencyWindow {
    /// The first latencies, in ascending order.
    listed: Vec<Duration>,
    /// The later ones.
    histogram: Histogram<u64>,
}

impl LatencyWindow {
    pub(super) fn new() -> Self {
        LatencyWindow { listed: Vec::with_capacity(LISTED_MAX), histogram: latency_histogram(2) }
    }

    pub(super) fn add(&mut self, latency: Duration) {
        if self.listed.len() < LISTED_MAX {
            let position = self.listed.partition_point(|listed| *listed <= latency);
            self.listed.insert(position, latency);
        } else {
            record_latency(&mut self.histogram, latency, 1);
        }
    }

    /// Returns the median and the p99, which are zero without a latency, and empties the window.
    pub(super) fn take_quantiles(&mut self) -> [Duration; 2] {
        let LatencyWindow { listed, histogram } = self;
        let shares = [0.5, 0.99];

        let nanos = if listed.is_empty() {
            [0; 2]
        } else if histogram.is_empty() {
            shares.map(|share| {
                let rank = (share * listed.len() as f64).ceil() as usize;
                histogram.highest_equivalent(listed[rank - 1].as_nanos().min(LATENCY_MAX))
            })
        } else {
            listed.iter().for_each(|latency| record_latency(histogram, *latency, 1));
            let nanos = shares.map(|share| histogram.value_at_quantile(share));
            histogram.reset();
            nanos
        };

        listed.clear();
        nanos.map(Duration::from_nanos)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_and_many_latencies_give_the_quantiles_of_a_histogram() {
        let mut window = LatencyWindow::new();
        for count in (1..3 * LISTED_MAX as u64).rev() {
            let mut histogram = latency_histogram(2);
            for number in 0..count {
                // From nothing to minutes, in no order.
                let latency = Duration::from_nanos((number * 37 % 101).pow(6));
                window.add(latency);
                record_latency(&mut histogram, latency, 1);
            }

            let expected = [0.5, 0.99].map(|share| histogram.value_at_quantile(share));
            assert_eq!(window.take_quantiles().map(Duration::as_nanos), expected, "{count}");
        }
        assert_eq!(window.take_quantiles(), [Duration::ZERO; 2]);
    }
}
