//! How often a leader is held up, and for how long.

use hms_machine::{Distribution, ShapeScale, Weighted};

use super::histogram::Histogram;

/// Probability on each side of an interval of 95 %.
const SIDE: f64 = 0.025;
/// Counts up to which the quantiles are computed; above, the interval is a point for all purposes.
const COUNT_MAX: f64 = 1e8;

/// Everything that keeps heartbeats from followers while the leader is alive.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Stalls {
    /// For how long members were watched, all together, seconds. Each is taken to lead for an equal part of the time.
    pub watched: f64,
    /// Writes to the disks of the members. A leader sends nothing while one lasts, as in etcd.
    pub writes: Vec<Histogram>,
    /// Round trips from the members to their peers. One that takes longer than usual holds a heartbeat up by the difference.
    pub round_trips: Vec<Histogram>,
    /// Stalls of which only the distribution is known, in seconds; the weight is how many there are in the time watched.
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
    pub(super) fn times(self, factor: f64) -> Interval {
        Interval { low: self.low * factor, value: self.value * factor, high: self.high * factor }
    }
}

impl Stalls {
    /// How many stalls, in the time watched, outlast a patience that is each of these, in seconds, with equal probability. A slow round trip
    /// concerns one follower, and so many `followers` have to miss the leader at the same time.
    ///
    /// The interval assumes that stalls come independently of each other (Garwood 1936). It does not trust any shape of the distribution
    /// between the ends of two buckets, or beyond the last: each stall counts as short as it can have been for the lower end, and as long as
    /// that for the upper one.
    pub(super) fn outlasting(&self, patience: &[f64], followers: usize) -> Interval {
        let mean =
            |count: &dyn Fn(f64) -> f64| patience.iter().map(|seconds| count(*seconds)).sum::<f64>() / patience.len() as f64;
        // If that many links are slow together each time, which is the worst case, there are so many times fewer occasions.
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
            self.distributions.iter().map(|distribution| distribution.weight * distribution.item.survival(seconds)).sum::<f64>()
        });
        Interval {
            low: lower(counted(Histogram::surely_longer)) + expected,
            value: counted(Histogram::longer) + expected,
            high: if self.is_exact() { 0.0 } else { upper(counted(Histogram::possibly_longer)) } + expected,
        }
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
    Distribution::gamma(ShapeScale { shape, scale: 1.0 }).map_or(shape, |distribution| distribution.quantile(probability))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn intervals_of_counts_are_those_of_the_tables() {
        // Garwood, "Fiducial limits for the Poisson distribution", Biometrika 1936: 0, 1, 10 events.
        let near = |found: f64, known: f64| (found - known).abs() < 0.006;
        for (count, low, high) in [(0.0, 0.0, 3.69), (1.0, 0.025, 5.57), (10.0, 4.80, 18.39)] {
            assert!(near(lower(count), low) && near(upper(count), high), "{count}: {} {}", lower(count), upper(count));
        }
    }

    #[test]
    fn the_interval_holds_the_estimate_wherever_the_patience_lies() {
        let writes =
            Histogram::new(vec![(0.1, 9_000.0), (0.2, 9_900.0), (0.4, 9_997.0), (0.8, 10_000.0), (f64::INFINITY, 10_000.0)]);
        let stalls = Stalls { watched: 1.0, writes: vec![writes.unwrap()], ..Stalls::default() };
        let mut last = f64::INFINITY;
        for step in 1..200 {
            let Interval { low, value, high } = stalls.outlasting(&[f64::from(step) * 0.02], 2);
            assert!(low <= value && value <= high && value <= last, "{step}: {low} {value} {high}");
            last = value;
        }
    }

    #[test]
    fn a_known_distribution_leaves_no_doubt() {
        let distribution = Weighted { weight: 1000.0, item: Distribution::exponential(0.1).unwrap() };
        let found = Stalls { watched: 1.0, distributions: vec![distribution], ..Stalls::default() }.outlasting(&[0.5], 2);
        assert!((found.value - 6.738).abs() < 0.001 && found.low == found.value && found.high == found.value, "{found:?}");
    }
}
