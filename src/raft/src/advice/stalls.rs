//! How often a leader is held up, and for how long.

use hms_machine::statistics::average;
use hms_machine::{Distribution, ShapeScale, Weighted};

use super::MONTH;
use super::histogram::Histogram;
use super::patience::Patience;

/// Probability on each side of an interval of 95 %.
const SIDE: f64 = 0.025;
/// Counts up to which the quantiles are computed; above, the interval is a point for all purposes.
const COUNT_MAX: f64 = 1e8;

/// Everything that keeps heartbeats from followers while the leader is alive.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Stalls {
    /// For how long members were watched, all together, seconds. Each is taken to lead for an equal
    /// part of the time.
    pub watched: f64,
    /// Writes to the disks of the members. A leader sends nothing while one lasts, as in etcd.
    pub writes: Vec<Histogram>,
    /// Round trips from the members to their peers. One that takes longer than usual holds a
    /// heartbeat up by the difference.
    pub round_trips: Vec<Histogram>,
    /// Stalls of which only the distribution is known, in seconds; the weight is how many there are
    /// in the time watched.
    pub distributions: Vec<Weighted<Distribution>>,
}

/// An estimate with the ends of its interval of 95 %.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Interval {
    /// Lower end.
    pub low: f64,
    /// Best estimate.
    pub value: f64,
    /// Upper end.
    pub high: f64,
}

impl Interval {
    /// All three in another unit.
    fn times(self, factor: f64) -> Interval {
        Interval { low: self.low * factor, value: self.value * factor, high: self.high * factor }
    }
}

impl Stalls {
    /// How many leaders a month are deposed by stalls. A slow round trip concerns one follower, and
    /// so many `followers` have to miss the leader at the same time.
    ///
    /// Followers may keep their timeouts until the next election. Then a draw that outlasts the
    /// stalls stays, and one that does not is soon replaced: a renewal process. Restarts and
    /// planned changes of the leader renew the draw too, at random and once per
    /// [`Stalls::renewal_period`]. If a draw meets `n` longer stalls per period, a stall ends it
    /// with probability `n / (n + 1)`, and it lasts `1 / (n + 1)` periods. The rate is the mean of
    /// the first over the mean of the second; with a single draw, that is `n`.
    pub(super) fn false_elections(
        &self,
        draws: &[Weighted<Patience>],
        followers: usize,
    ) -> Interval {
        let period = self.renewal_period();
        let counts: Vec<Interval> = draws
            .iter()
            .map(|draw| self.outlasting(&draw.item, followers).times(period / self.watched))
            .collect();
        let rate = |of: fn(&Interval) -> f64| {
            let weighted =
                || draws.iter().zip(&counts).map(|(draw, count)| (draw.weight, of(count)));
            let deposed: f64 =
                weighted().map(|(weight, count)| weight * count / (count + 1.0)).sum();
            let lasted: f64 = weighted().map(|(weight, count)| weight / (count + 1.0)).sum();
            deposed / lasted * MONTH / period
        };
        let value = rate(|count| count.value);
        // The rate rises with each count, so only rounding could change the order.
        Interval {
            low: rate(|count| count.low).min(value),
            value,
            high: rate(|count| count.high).max(value),
        }
    }

    /// For how long a lucky draw of timeouts is trusted to last, seconds: a month, but no longer
    /// than the members were watched. Nothing shows that longer stalls stay away after that.
    fn renewal_period(&self) -> f64 {
        if self.is_exact() {
            MONTH
        } else {
            MONTH.min(self.watched / self.writes.len().max(1) as f64)
        }
    }

    /// How many stalls, in the time watched, outlast the patience.
    ///
    /// The interval assumes that stalls come independently of each other (Garwood 1936). It does
    /// not trust any shape of the distribution between the ends of two buckets, or beyond the last:
    /// each stall counts as short as it can have been for the lower end, and as long as that for
    /// the upper one.
    fn outlasting(&self, patience: &[f64], followers: usize) -> Interval {
        let mean =
            |count: &dyn Fn(f64) -> f64| average(patience.iter().map(|seconds| count(*seconds)));
        // If that many links are slow together each time, which is the worst case, there are so
        // many times fewer occasions.
        let share = 1.0 / followers.max(1) as f64;
        let usual: Vec<f64> = self.round_trips.iter().map(Histogram::median).collect();
        let counted = |of: fn(&Histogram, f64) -> f64| {
            mean(&|seconds| {
                let writes: f64 = self.writes.iter().map(|writes| of(writes, seconds)).sum();
                let links = self.round_trips.iter().zip(&usual);
                writes + share * links.map(|(link, usual)| of(link, seconds + usual)).sum::<f64>()
            })
        };
        let expected = mean(&|seconds| {
            self.distributions
                .iter()
                .map(|distribution| distribution.weight * distribution.item.survival(seconds))
                .sum::<f64>()
        });
        let low = lower(counted(Histogram::surely_longer));
        let high = if self.is_exact() { 0.0 } else { upper(counted(Histogram::possibly_longer)) };
        // The extrapolated tails of many histograms can add up to more than their counts together
        // allow.
        let value = counted(Histogram::longer).min(high).max(low);
        Interval { low: low + expected, value: value + expected, high: high + expected }
    }

    /// Whether nothing was counted, so that no number is uncertain.
    fn is_exact(&self) -> bool {
        !self.distributions.is_empty() && self.writes.is_empty() && self.round_trips.is_empty()
    }
}

/// The greatest expectation that does not make so few events improbable.
pub(super) fn upper(count: f64) -> f64 {
    quantile(count + 1.0, 1.0 - SIDE)
}

/// The least expectation that does not make so many events improbable.
fn lower(count: f64) -> f64 {
    // Below one event nothing is improbable.
    if count < 1.0 { 0.0 } else { quantile(count, SIDE) }
}

fn quantile(shape: f64, probability: f64) -> f64 {
    if shape > COUNT_MAX {
        return shape;
    }
    Distribution::gamma(ShapeScale { shape, scale: 1.0 })
        .map_or(shape, |distribution| distribution.quantile(probability))
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn intervals_of_counts_are_those_of_the_tables() {
        // Garwood, "Fiducial limits for the Poisson distribution", Biometrika 1936: 0, 1, 10
        // events.
        let near = |found: f64, known: f64| (found - known).abs() < 0.006;
        for (count, low, high) in [(0.0, 0.0, 3.69), (1.0, 0.025, 5.57), (10.0, 4.80, 18.39)] {
            assert!(
                near(lower(count), low) && near(upper(count), high),
                "{count}: {} {}",
                lower(count),
                upper(count)
            );
        }
    }

    /// A histogram with etcd's limits for writes and these counts in its buckets, the open one
    /// included.
    fn histogram() -> impl Strategy<Value = Histogram> {
        let count =
            prop_oneof![4 => Just(0_u32), 2 => 0..4_u32, 2 => 0..100_u32, 1 => 0..10_000_000_u32];
        (vec(count, 15), proptest::option::of(0.0..1e4)).prop_map(|(counts, sum)| {
            let limits = (0..14).map(|power| 0.001 * f64::from(1 << power)).chain([f64::INFINITY]);
            let totals = counts.into_iter().scan(1.0, |total, count| {
                *total += f64::from(count);
                Some(*total)
            });
            Histogram::new(limits.zip(totals).collect()).unwrap().with_sum(sum)
        })
    }

    proptest! {
        #[test]
        fn every_estimate_lies_inside_its_interval(
            writes in vec(histogram(), 1..8),
            round_trips in vec(histogram(), 0..20),
            draws in vec((0.01..1.0, vec(0.001..20.0, 1..4)), 1..5),
            watched in 60.0..1e9,
        ) {
            let stalls = Stalls { watched, writes, round_trips, ..Stalls::default() };
            let draws: Vec<Weighted<Patience>> = draws.into_iter().map(|(weight, item)| Weighted { weight, item }).collect();
            let counts = draws.iter().map(|draw| stalls.outlasting(&draw.item, 2));
            for Interval { low, value, high } in counts.chain([stalls.false_elections(&draws, 2)]) {
                prop_assert!(0.0 <= low && low <= value && value <= high && high.is_finite(), "{low} {value} {high}");
            }
        }

        #[test]
        fn the_estimate_of_a_histogram_falls_and_agrees_with_its_counts(writes in histogram(), than in 0.0001..20.0) {
            let (estimate, slack) = (writes.longer(than), 1.0 + 1e-9);
            prop_assert!(writes.surely_longer(than) <= estimate * slack, "{estimate}");
            prop_assert!(estimate <= writes.possibly_longer(than).max(0.5) * slack, "{estimate}");
            prop_assert!(writes.longer(than * 1.1) <= estimate * slack);
        }
    }

    #[test]
    fn a_known_distribution_leaves_no_doubt() {
        let distribution =
            Weighted { weight: 1000.0, item: Distribution::exponential(0.1).unwrap() };
        let found = Stalls { watched: 1.0, distributions: vec![distribution], ..Stalls::default() }
            .outlasting(&[0.5], 2);
        assert!(
            (found.value - 6.738).abs() < 0.001
                && found.low == found.value
                && found.high == found.value,
            "{found:?}"
        );
    }
}
