//! Intervals that belong to the tests of [`paired`](super::paired): all values that the test does
//! not reject. Such an interval leaves out zero exactly if the test is significant.

use super::bootstrap::Interval;
use super::paired::swaps;

use crate::random::Rng;

/// Up to so many pairs, all flips are tried.
const EXACT_MAX: usize = 16;
/// An end of a tail's interval is looked for up to 2 to this power from the estimate, and is then
/// narrowed down in so many steps.
const DOUBLINGS: u32 = 6;
const HALVINGS: usize = 12;

/// The sign-flip test of a ratio of two sums, such as a mean, or a gain as a share of the baseline.
///
/// Flipping some rows gives a sum as extreme as the observed one once the tested value passes the
/// ratio in these rows alone. So those ratios are the ends of all intervals (Hartigan, Journal of
/// the American Statistical Association 64, 1969).
#[derive(Clone, Debug)]
pub struct SignFlips {
    estimate: f64,
    /// The ratio in each subset of the rows, ascending.
    ratios: Vec<f64>,
    /// The subsets that have none, the empty one among them. They speak against every rejection.
    ties: usize,
}

impl SignFlips {
    /// Each row has a difference, and a weight that is not negative. Beyond 16 rows it takes `draws`
    /// random flips.
    pub fn new(rows: &[(f64, f64)], draws: usize, rng: &mut Rng) -> SignFlips {
        let mut ratios = Vec::new();
        if rows.len() <= EXACT_MAX {
            for bits in 0..1_u32 << rows.len() {
                ratios.push(ratio(rows, |row| bits >> row & 1 == 1));
            }
        } else {
            ratios.push(f64::NAN);
            ratios.extend((0..draws).map(|_| ratio(rows, |_| rng.chance(0.5))));
        }
        let flips = ratios.len();
        ratios.retain(|ratio| !ratio.is_nan());
        ratios.sort_by(f64::total_cmp);
        SignFlips { estimate: ratio(rows, |_| true), ties: flips - ratios.len(), ratios }
    }

    /// The two-sided p-value of a ratio of 0.
    pub fn p(&self) -> f64 {
        let not_above = self.ratios.partition_point(|ratio| *ratio <= 0.0);
        let not_below = self.ratios.len() - self.ratios.partition_point(|ratio| *ratio < 0.0);
        self.p_of(not_above.min(not_below))
    }

    /// The p-value of a ratio that so many subsets reach.
    fn p_of(&self, subsets: usize) -> f64 {
        (2.0 * (self.ties + subsets) as f64 / (self.ties + self.ratios.len()) as f64).min(1.0)
    }

    /// The ratios whose p-value is above `level`; its ends may be infinite. `None` if all weights
    /// are 0.
    pub fn interval(&self, level: f64) -> Option<Interval> {
        let count = self.ratios.len();
        let outermost = (0..count).take_while(|subsets| self.p_of(*subsets) <= level).last();
        self.estimate.is_finite().then(|| Interval {
            estimate: self.estimate,
            low: outermost.map_or(f64::NEG_INFINITY, |rank| self.ratios[rank]),
            high: outermost.map_or(f64::INFINITY, |rank| self.ratios[count - 1 - rank]),
        })
    }
}

fn ratio(rows: &[(f64, f64)], mut is_taken: impl FnMut(usize) -> bool) -> f64 {
    let mut differences = 0.0;
    let mut weights = 0.0;
    for (position, (difference, weight)) in rows.iter().enumerate() {
        if is_taken(position) {
            differences += difference;
            weights += weight;
        }
    }
    differences / weights
}

/// The test by [`swaps`] of the share by which the second losses of some pairs are lower than the
/// first, in any figure of all losses, such as a tail.
pub struct Swaps {
    pairs: Vec<(f64, f64)>,
    figure: Figure,
    draws: usize,
    rng: Rng,
}

type Figure = Box<dyn Fn(&[f64]) -> f64>;

impl Swaps {
    /// The test of one or more pairs. Every share is tested with the same swaps.
    pub fn new(
        pairs: &[(f64, f64)],
        figure: impl Fn(&[f64]) -> f64 + 'static,
        draws: usize,
        rng: Rng,
    ) -> Swaps {
        Swaps { pairs: pairs.to_vec(), figure: Box::new(figure), draws, rng }
    }

    /// The two-sided p-value of a share of 0.
    pub fn p(&self) -> f64 {
        self.p_of(0.0)
    }

    fn p_of(&self, share: f64) -> f64 {
        let lowered =
            self.pairs.iter().map(|(first, second)| (first - share * first.abs(), *second));
        swaps(&Vec::from_iter(lowered), &self.figure, self.draws, &mut self.rng.clone())
    }

    /// The shares whose p-value is above `level`; its ends may be infinite. `None` if the first
    /// side has no loss.
    pub fn interval(&self, level: f64) -> Option<Interval> {
        let (first, second): (Vec<f64>, Vec<f64>) = self.pairs.iter().copied().unzip();
        let first = (self.figure)(&first);
        let estimate = (first - (self.figure)(&second)) / first.abs();
        estimate.is_finite().then(|| Interval {
            estimate,
            low: self.end(estimate, -1.0, level),
            high: self.end(estimate, 1.0, level),
        })
    }

    /// The last share in a direction that is not rejected. If 0 lies that way, it is tried first, so
    /// that the interval agrees with the test even where the p-value does not fall steadily.
    fn end(&self, estimate: f64, direction: f64, level: f64) -> f64 {
        let zero = (estimate * direction < 0.0).then_some(0.0);
        let from = zero.unwrap_or(estimate);
        let steps = (0..=DOUBLINGS).map(|power| from + direction * f64::from(1 << power));
        let mut inside = estimate;
        for mut outside in zero.into_iter().chain(steps) {
            if self.p_of(outside) > level {
                inside = outside;
                continue;
            }
            for _ in 0..HALVINGS {
                let middle = f64::midpoint(inside, outside);
                *if self.p_of(middle) > level { &mut inside } else { &mut outside } = middle;
            }
            return inside;
        }
        direction * f64::INFINITY
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Seed;

    use super::*;
    use crate::proof::paired::sign_flip;

    /// The heights of Darwin's crossed and self-fertilized plants differ by so many eighths of an
    /// inch.
    const DARWIN: [f64; 15] =
        [49.0, -67.0, 8.0, 16.0, 6.0, 23.0, 28.0, 41.0, 14.0, 29.0, 56.0, 24.0, 75.0, 60.0, -48.0];

    #[test]
    fn the_p_value_is_fishers_and_the_test_rejects_just_what_lies_outside_the_interval() {
        let rng = &mut Rng::new(Seed(1), 0);
        let test = SignFlips::new(&DARWIN.map(|difference| (difference, 1.0)), 0, rng);
        // Fisher, "The Design of Experiments", section 21: 1,726 of 32,768 flips.
        assert_eq!(test.p(), 1_726.0 / 32_768.0);
        let Interval { low, high, .. } = test.interval(0.05).unwrap();
        let mut is_rejected =
            |mean: f64| sign_flip(&DARWIN.map(|difference| difference - mean), 0, rng) <= 0.05;
        assert!(is_rejected(low - 0.01) && !is_rejected(low + 0.01), "{low}");
        assert!(is_rejected(high + 0.01) && !is_rejected(high - 0.01), "{high}");
    }

    #[test]
    fn swaps_of_means_give_the_interval_of_sign_flips() {
        let mut rng = Rng::new(Seed(1), 0);
        let pairs = Vec::from_iter((0..10).map(|_| (1.0 + rng.uniform(), 0.5 + rng.uniform())));
        let rows = Vec::from_iter(pairs.iter().map(|(first, second)| (first - second, *first)));
        let exact = SignFlips::new(&rows, 0, &mut rng).interval(0.05).unwrap();
        let searched = Swaps::new(&pairs, |side| side.iter().sum(), 0, rng).interval(0.05).unwrap();
        assert!((exact.low - searched.low).abs() < 1e-3, "{exact:?} {searched:?}");
        assert!((exact.high - searched.high).abs() < 1e-3, "{exact:?} {searched:?}");
    }
}
