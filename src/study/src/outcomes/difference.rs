//! Whether a difference between paired trials could be chance, and how large it may be.
//!
//! The test flips the signs of the differences (Fisher 1935), with Holm's correction where several
//! questions are asked together. The interval holds all values that the same test would not reject.
//!
//! **Contract.** An interval leaves out zero exactly if its difference is significant. Where the
//! pairs are too few to reject any value, it spans all of them and zero.

use hms_evolve::Rng;
use hms_evolve::noise::objective::Aggregate;
use hms_evolve::proof::bootstrap::Interval;
use hms_evolve::proof::holm;
use hms_evolve::proof::inversion::{SignFlips, Swaps};
use hms_evolve::proof::paired::sign_flip;
use hms_machine::Seed;
use hms_machine::statistics::average;
use hms_trial::judgement::{Paired, Rise};

/// Significance level, after correction.
pub const LEVEL: f64 = 0.05;
/// Random flips of signs behind a p-value.
const FLIPS: usize = 9_999;
/// The same for a tail, whose interval takes about thirty tests.
const SWAPS: usize = 1_999;

/// The power of a test is estimated from so many samples, each with so many flips.
const RESAMPLES: usize = 40;
const POWER_FLIPS: usize = 399;
const POWER_MIN: f64 = 0.9;

/// The same pairs always give the same figures.
fn draws() -> Rng {
    Rng::new(Seed(1).derive("comparison", 0), 0)
}

/// A hypothesis test on paired trials, before any correction for other tests.
pub struct Question {
    kind: Kind,
    /// The least and the greatest of the single pairs and zero.
    span: [f64; 2],
}

enum Kind {
    Mean(SignFlips),
    Tail(Swaps),
}

/// The answer to a [`Question`]: an estimate and its p-value.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Difference {
    /// The estimate with its interval; `None` if there is nothing to estimate.
    pub interval: Option<Interval>,
    /// The probability of such a difference if there were none, two-sided.
    pub p: f64,
    /// The same after the correction for the other questions.
    pub p_corrected: f64,
}

impl Question {
    /// By how much are the second values higher, on average?
    pub fn rise(pairs: &[(f64, f64)]) -> Question {
        let rows: Vec<_> = pairs.iter().map(|(first, second)| (second - first, 1.0)).collect();
        Question { kind: Kind::Mean(SignFlips::new(&rows, FLIPS, &mut draws())), span: span(&rows) }
    }

    /// By what share are the second losses lower than the first?
    pub fn gain(aggregate: Aggregate, pairs: &[(f64, f64)]) -> Question {
        // The loss of a number that is maximized is negative.
        let rows: Vec<_> =
            pairs.iter().map(|(first, second)| (first - second, first.abs())).collect();
        let kind = if aggregate == Aggregate::Mean || pairs.is_empty() {
            Kind::Mean(SignFlips::new(&rows, FLIPS, &mut draws()))
        } else {
            Kind::Tail(Swaps::new(pairs, move |side| aggregate.of(side), SWAPS, draws()))
        };

        let [low, high] = span(&rows);
        Question { kind, span: [low, high.min(1.0)] }
    }

    /// The answer if it is the only question.
    pub fn alone(self) -> Difference {
        answer(&[self]).remove(0)
    }

    fn p(&self) -> f64 {
        match &self.kind {
            Kind::Mean(test) => test.p(),
            Kind::Tail(test) => test.p(),
        }
    }

    /// The confidence interval, by inverting the test at a significance level.
    fn interval(&self, level: f64) -> Option<Interval> {
        let Interval { estimate, low, high } = match &self.kind {
            Kind::Mean(test) => test.interval(level),
            Kind::Tail(test) => test.interval(level),
        }?;

        // Too few pairs reject no value. The range of the pairs then replaces an infinite end.
        let low = if low.is_finite() { low } else { self.span[0].min(estimate) };
        let high = if high.is_finite() { high } else { self.span[1].max(estimate) };
        Some(Interval { estimate, low, high })
    }
}

/// The range that holds zero and every difference. A row is a difference and its unit, and each
/// difference is divided by the mean of the units.
fn span(rows: &[(f64, f64)]) -> [f64; 2] {
    let unit = average(rows.iter().map(|(_, unit)| unit));
    let differences = || rows.iter().map(|(difference, _)| difference / unit);
    [differences().fold(0.0, f64::min), differences().fold(0.0, f64::max)]
}

impl Difference {
    /// Whether the corrected p-value is at most [`LEVEL`].
    pub fn is_significant(&self) -> bool {
        self.p_corrected <= LEVEL
    }
}

/// Answers questions that are asked together, with Holm's correction. Each interval uses the
/// corrected level of its test, so that the two agree.
pub fn answer(questions: &[Question]) -> Vec<Difference> {
    let p_values: Vec<f64> = questions.iter().map(Question::p).collect();

    let mut answers = Vec::new();
    for ((question, &p), p_corrected) in questions.iter().zip(&p_values).zip(holm(&p_values)) {
        let level = LEVEL * (p / p_corrected);
        answers.push(Difference { interval: question.interval(level), p, p_corrected });
    }
    answers
}

/// The one-sided p-value, without correction, that the mean of paired differences is above 0.
pub fn p_above(differences: &[f64]) -> f64 {
    let half = sign_flip(differences, FLIPS, &mut draws()) / 2.0;
    if differences.iter().sum::<f64>() > 0.0 { half } else { 1.0 - half }
}

/// The probability of such a rise between these pairs if there were none, one-sided.
pub fn p_of_rise(paired: &Paired, rise: &Rise) -> f64 {
    p_above(&paired.rises(rise.figure, rise.entry))
}

/// How many pairs to run: the first of `counts` at which samples drawn from `gains` are significant
/// nine times in ten, or else the last. Choose it before any of those pairs runs, since adding pairs
/// after a look at the result would confirm gains that are only chance.
pub fn pairs_for_power(gains: &[f64], counts: &[usize]) -> usize {
    if counts.len() == 1 || gains.iter().sum::<f64>() <= 0.0 {
        return counts[0];
    }

    // The bootstrap estimates the power: the share of resamples that are significant.
    let rng = &mut draws();
    let is_enough = |count: &usize| {
        let is_significant = |_: &usize| {
            let resample: Vec<f64> = (0..*count).map(|_| gains[rng.below(gains.len())]).collect();
            sign_flip(&resample, POWER_FLIPS, rng) <= LEVEL
        };
        (0..RESAMPLES).filter(is_significant).count() as f64 / RESAMPLES as f64 >= POWER_MIN
    };
    counts.iter().copied().find(is_enough).unwrap_or(counts[counts.len() - 1])
}

/// The fewest pairs on which one of so many questions can be significant: with all differences of
/// one sign the test gives 2 / 2^n, before correction.
pub fn pairs_min(questions: usize) -> usize {
    (1..)
        .find(|pairs| 2.0 * questions as f64 <= LEVEL * 2f64.powi(*pairs as i32))
        .expect("powers of two exceed any number")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Losses as those of episodes: most are 0, and a change helps in some of the others.
    fn sparse_losses(rng: &mut Rng) -> Vec<(f64, f64)> {
        let mut pairs = Vec::new();
        for _ in 0..12 + rng.below(20) {
            let before = if rng.chance(0.5) { 0.0 } else { rng.uniform() };
            let factor = if rng.chance(0.4) { 1.0 } else { 1.2 * rng.uniform() };
            pairs.push((before, factor * before));
        }
        pairs
    }

    #[test]
    fn an_interval_leaves_out_zero_exactly_if_its_difference_is_significant() {
        let mut rng = Rng::new(Seed(1), 0);
        let mut significant = 0;
        for _ in 0..20 {
            let questions = [
                Question::gain(Aggregate::Mean, &sparse_losses(&mut rng)),
                Question::rise(&sparse_losses(&mut rng)),
                Question::gain(Aggregate::TailMean(0.5), &sparse_losses(&mut rng)[..12]),
            ];
            for difference in answer(&questions) {
                let interval = difference.interval.unwrap();
                let leaves_out_zero = interval.low > 0.0 || interval.high < 0.0;
                assert_eq!(leaves_out_zero, difference.is_significant(), "{difference:?}");
                significant += usize::from(leaves_out_zero);
            }
        }
        assert!((5..55).contains(&significant), "both answers occur: {significant}");
    }

    #[test]
    fn chance_is_seldom_called_a_gain_and_a_gain_is_found() {
        let mut rng = Rng::new(Seed(1), 0);
        let mut found = |share: f64| {
            let mut pair = |_| {
                let case = 10.0 * rng.uniform() + 1.0;
                (
                    case * (1.0 + 0.2 * rng.normal()),
                    case * (1.0 - share) * (1.0 + 0.2 * rng.normal()),
                )
            };
            let gain = |_| {
                Question::gain(Aggregate::Mean, &Vec::from_iter((0..40).map(&mut pair))).alone()
            };
            (0..100).map(gain).filter(|gain| gain.interval.unwrap().low > 0.0).count()
        };
        // Without any gain, 2.5 of the 100 are expected.
        assert!(found(0.0) <= 7 && found(0.23) >= 90);
    }

    #[test]
    fn a_gain_in_few_cases_needs_more_of_them() {
        let counts = Vec::from_iter((36..=144).step_by(18));
        let cases = |one_in: usize| {
            pairs_for_power(&Vec::from_iter((0..one_in).map(|case| f64::from(case == 0))), &counts)
        };
        assert_eq!(cases(2), 36);
        // Six gains are significant, and nine times in ten 91 cases have them.
        assert!((72..=126).contains(&cases(10)), "{}", cases(10));
        assert_eq!(cases(100), 144);
    }

    #[test]
    fn five_pairs_prove_nothing_and_more_of_a_number_that_is_maximized_is_a_gain() {
        let gain = |count: u32| {
            let goodputs = (10..10 + count).map(f64::from);
            let pairs = Vec::from_iter(goodputs.map(|goodput| (-goodput, -1.5 * goodput)));
            Question::gain(Aggregate::Mean, &pairs).alone()
        };
        assert_eq!(pairs_min(1), 6);
        assert!(!gain(5).is_significant() && gain(5).interval.unwrap().low == 0.0);
        assert_eq!(gain(6).interval, Some(Interval { estimate: 0.5, low: 0.5, high: 0.5 }));
    }
}
