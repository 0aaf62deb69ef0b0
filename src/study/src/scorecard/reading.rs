//! Calculates a figure from many runs, with its uncertainty and its verdict.
//!
//! Two things make a figure uncertain. Runs differ: the made runs are resampled as a whole (Efron,
//! Tibshirani, "An Introduction to the Bootstrap", 1993, section 13.3). And rare events may not
//! have occurred at all, which no resampling shows: for a share the interval of Wilson (1927)
//! covers this, for a percentile that of order statistics (David, Nagaraja, "Order Statistics", 3rd
//! ed., 2003, section 7.1). The wider end counts.

use hms_machine::statistics::{mean, quantile, ratio, wilson_interval};
use hms_machine::{Purpose, Seed, Streams};

use super::sample::Sample;
use crate::statistics::quantile_interval;
use crate::verdict::{Judged, Target, TargetStatus, judge};

const RESAMPLES: u64 = 1_000;
const RESAMPLE: Purpose = Purpose::named("scorecard/resample");
/// Probability that the true figure lies beyond either end of the interval.
const TAIL: f64 = 0.025;
/// Standard errors that leave [`TAIL`] of a normal distribution on either side.
const ERRORS: f64 = 1.959_964;

/// How a figure is calculated from runs.
#[derive(Clone, Copy)]
pub(super) enum Reading {
    /// A percentile of times, pooled over all runs.
    Percentile(fn(&Sample) -> &Vec<f64>, f64),
    /// Part and whole, summed over all runs.
    Share(fn(&Sample) -> (f64, f64)),
    /// The mean over runs that give it.
    Mean(fn(&Sample) -> Option<f64>),
    /// How often per run something happens that must never happen: a single case is enough to miss.
    Never(fn(&Sample) -> Option<f64>),
    /// The longest of all runs: a single one that is too long is enough to miss.
    Longest(fn(&Sample) -> Option<f64>),
}

/// The calculated figure.
pub(super) struct Read {
    pub(super) value: Option<f64>,
    pub(super) interval: Option<(f64, f64)>,
    /// `None` without a value.
    pub(super) judged: Option<Judged>,
}

impl Reading {
    fn value(self, runs: &[&Sample]) -> Option<f64> {
        match self {
            Reading::Percentile(times, rank) => quantile(&mut pooled(runs, times), rank),
            Reading::Share(read) => {
                let (part, whole) = sums(runs, read);
                ratio(part, whole)
            }
            Reading::Mean(read) | Reading::Never(read) => mean(runs.iter().map(|run| read(run))),
            Reading::Longest(read) => runs.iter().filter_map(|run| read(run)).reduce(f64::max),
        }
    }

    /// The seeds of the runs that miss a target which a single case is enough to miss.
    pub(super) fn missed_seeds(self, samples: &[Sample], target: Target) -> Vec<u64> {
        let (Reading::Never(read) | Reading::Longest(read)) = self else { return Vec::new() };
        let misses = |run: &&Sample| read(run).is_some_and(|value| !target.is_met_by(value));
        let mut seeds: Vec<u64> = samples.iter().filter(misses).map(|run| run.seed).collect();
        seeds.sort_unstable();
        seeds.dedup();
        seeds
    }

    /// Calculates a figure from runs, `seeds` of each scenario, and compares it with its target.
    /// `place` gives each figure its own random draws.
    pub(super) fn read(self, samples: &[Sample], seeds: usize, target: Target, place: u64) -> Read {
        let runs: Vec<&Sample> = samples.iter().collect();
        let Some(value) = self.value(&runs) else {
            return Read { value: None, interval: None, judged: None };
        };
        let drawn = self.resampled(samples, place);
        let said = |verdict| Judged { verdict, seeds_needed: None };
        let by_one =
            |missed: bool| said(if missed { TargetStatus::Missed } else { TargetStatus::Met });
        let (interval, judged) = match self {
            Reading::Mean(_) => (drawn, judge(value, drawn, target, seeds)),
            Reading::Never(_) | Reading::Longest(_) => (drawn, by_one(!target.is_met_by(value))),
            Reading::Share(read) => {
                let (_, whole) = sums(&runs, read);
                let interval = wider(wilson(value, whole), drawn);
                (Some(interval), share_judged(value, whole, interval, drawn, target, seeds))
            }
            Reading::Percentile(times, rank) => {
                let times = pooled(&runs, times);
                let longest = samples.iter().map(|run| run.seconds).fold(0.0, f64::max);
                let (low, high) = order_statistics(&times, rank);
                let interval = wider((low, high.unwrap_or(longest.max(value))), drawn);
                let mut judged = judge(value, Some(interval), target, seeds);
                if high.is_none() && judged.verdict == TargetStatus::Inconclusive {
                    // The smallest number of times for which the longest exceeds the percentile
                    // with the confidence of the interval.
                    let least = TAIL.ln() / rank.ln();
                    let seeds = (seeds as f64 * least / times.len() as f64).floor() as u64 + 1;
                    judged.seeds_needed = target.is_met_by(value).then_some(seeds);
                }
                (Some(interval), judged)
            }
        };
        Read { value: Some(value), interval, judged: Some(judged) }
    }

    /// The interval from runs drawn with replacement; `None` from a single one.
    fn resampled(self, samples: &[Sample], place: u64) -> Option<(f64, f64)> {
        if samples.len() < 2 {
            return None;
        }
        let streams = Streams::new(Seed(place));
        let one = |ordinal: u64| {
            let mut draw = streams.draw(RESAMPLE, place, ordinal);
            let pick = |_| {
                &samples[((draw.uniform() * samples.len() as f64) as usize).min(samples.len() - 1)]
            };
            self.value(&(0..samples.len()).map(pick).collect::<Vec<_>>())
        };
        let mut values: Vec<f64> = (0..RESAMPLES).filter_map(one).collect();
        quantile(&mut values, TAIL).zip(quantile(&mut values, 1.0 - TAIL))
    }
}

fn pooled(runs: &[&Sample], times: impl Fn(&Sample) -> &Vec<f64>) -> Vec<f64> {
    runs.iter().flat_map(|run| times(run).iter().copied()).collect()
}

fn sums(runs: &[&Sample], read: impl Fn(&Sample) -> (f64, f64)) -> (f64, f64) {
    runs.iter()
        .map(|run| read(run))
        .fold((0.0, 0.0), |sum, (part, whole)| (sum.0 + part, sum.1 + whole))
}

fn wider(one: (f64, f64), other: Option<(f64, f64)>) -> (f64, f64) {
    other.map_or(one, |other| (one.0.min(other.0), one.1.max(other.1)))
}

/// Wilson's interval of a share, at the confidence of the scorecard.
pub(super) fn wilson(share: f64, count: f64) -> (f64, f64) {
    wilson_interval(share, count, ERRORS)
}

/// A share may be based on too few cases even if its runs agree: then the number of cases decides
/// how many seeds are needed, else the variance of the runs does.
fn share_judged(
    value: f64,
    whole: f64,
    interval: (f64, f64),
    drawn: Option<(f64, f64)>,
    target: Target,
    seeds: usize,
) -> Judged {
    let judged = judge(value, Some(interval), target, seeds);
    if judged.verdict != TargetStatus::Inconclusive {
        return judged;
    }
    let by_runs = drawn.map(|drawn| judge(value, Some(drawn), target, seeds));
    let by_events = (1..=60).map(|step| 1.25_f64.powi(step)).find(|more| {
        let (low, high) = wilson(value, whole * more);
        target.is_met_by(low) == target.is_met_by(high)
    });
    let by_events = by_events.map(|more| (seeds as f64 * more).ceil() as u64);
    let seeds_needed = match by_runs {
        Some(Judged { verdict: TargetStatus::Inconclusive, seeds_needed }) => {
            by_events.zip(seeds_needed).map(|(for_events, for_runs)| for_events.max(for_runs))
        }
        Some(_) | None => by_events,
    };
    Judged { verdict: TargetStatus::Inconclusive, seeds_needed }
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
