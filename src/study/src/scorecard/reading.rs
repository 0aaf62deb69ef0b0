//! Judges a figure of many runs by its target. The runs are [pooled](crate::pooling) as everywhere.

use hms_trial::{ObjectiveKind, Observable};

use super::sample::Sample;
use crate::pooling::{Observation, Pool, cases, interval_of_cases};
use crate::verdict::{Judged, Target, TargetStatus, judge};

/// What a figure takes from each run.
#[derive(Clone, Copy)]
pub(super) enum Reading {
    /// An objective.
    Objective(ObjectiveKind),
    /// A percentile of the times of all runs.
    Percentile(fn(&Sample) -> &Vec<f64>, f64),
    /// A part, and all cases.
    Share(fn(&Sample) -> (f64, f64)),
    /// The mean over runs that give it.
    Mean(fn(&Sample) -> Option<f64>),
    /// How often per run something happens that must never happen: a single case is enough to miss.
    Never(fn(&Sample) -> Option<f64>),
    /// The longest of all runs: a single one that is too long is enough to miss.
    Longest(fn(&Sample) -> Option<f64>),
}

/// The calculated figure.
#[derive(Default)]
pub(super) struct Read {
    pub(super) value: Option<f64>,
    pub(super) interval: Option<(f64, f64)>,
    /// `None` without a value.
    pub(super) judged: Option<Judged>,
}

impl Reading {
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
        let pool_of = |observe: &dyn Fn(&Sample) -> Option<Observation>| {
            let mut pool = Pool::new(Observable::Number);
            samples.iter().for_each(|run| pool.add(observe(run)));
            pool
        };
        let by_single_case = |read: Read| {
            let is_met = target.is_met_by(read.value?);
            let verdict = if is_met { TargetStatus::Met } else { TargetStatus::Missed };
            Some(Read { judged: Some(Judged { verdict, seeds_needed: None }), ..read })
        };

        let read = match self {
            Reading::Objective(kind) => {
                let pool = Pool::of(kind, samples.iter().map(|run| &run.objectives[..]));
                match kind.definition().observed {
                    Observable::ShareOf(_) => share(&pool, target, seeds),
                    _ => mean(&pool, target, seeds),
                }
            }
            Reading::Share(read) => {
                let observe = |(part, cases)| Observation::share(part, cases);
                share(&pool_of(&|run| observe(read(run))), target, seeds)
            }
            Reading::Mean(read) => {
                mean(&pool_of(&|run| read(run).map(Observation::plain)), target, seeds)
            }
            Reading::Never(read) => {
                mean(&pool_of(&|run| read(run).map(Observation::plain)), target, seeds)
                    .and_then(by_single_case)
            }
            Reading::Longest(read) => {
                let times: Vec<Option<f64>> = samples.iter().map(read).collect();
                let runs: Vec<&[f64]> = times.iter().map(Option::as_slice).collect();
                let value = times.iter().flatten().copied().reduce(f64::max);
                let interval = cases::resampled(&runs, 1.0, place);
                by_single_case(Read { value, interval, judged: None })
            }
            Reading::Percentile(times, rank) => {
                let runs: Vec<&[f64]> = samples.iter().map(|run| &times(run)[..]).collect();
                let longest = samples.iter().map(|run| run.seconds).fold(0.0, f64::max);
                cases::percentile(&runs, rank, place)
                    .map(|found| percentile(found, rank, longest, target, seeds))
            }
        };
        read.unwrap_or_default()
    }
}

fn mean(pool: &Pool, target: Target, seeds: usize) -> Option<Read> {
    let found = pool.estimate()?;
    let judged = Some(judge(found.mean, found.interval(), target, seeds));
    Some(Read { value: Some(found.mean), interval: found.interval(), judged })
}

/// A share may be based on too few cases even if its runs agree: then the number of cases decides
/// how many seeds are needed, else the variance of the runs does.
fn share(pool: &Pool, target: Target, seeds: usize) -> Option<Read> {
    let found = pool.estimate_of_share()?;
    let (value, interval) = (found.mean, found.interval());
    let mut judged = judge(value, interval, target, seeds);

    if judged.verdict == TargetStatus::Inconclusive {
        let for_cases = (1..=60).map(|step| 1.25_f64.powi(step)).find(|more| {
            let (low, high) = interval_of_cases(value, pool.weight() * more);
            target.is_met_by(low) == target.is_met_by(high)
        });
        let for_cases = for_cases.map(|more| (seeds as f64 * more).ceil() as u64);
        let of_runs = |half: f64| judge(value, Some((value - half, value + half)), target, seeds);
        judged.seeds_needed = match pool.half_width().map(of_runs) {
            Some(Judged { verdict: TargetStatus::Inconclusive, seeds_needed }) => {
                for_cases.zip(seeds_needed).map(|(for_cases, for_runs)| for_cases.max(for_runs))
            }
            Some(_) | None => for_cases,
        };
    }
    Some(Read { value: Some(value), interval, judged: Some(judged) })
}

/// Without an upper end, a percentile may be as long as the `longest` run.
fn percentile(
    found: cases::Percentile,
    rank: f64,
    longest: f64,
    target: Target,
    seeds: usize,
) -> Read {
    let value = found.value;
    let interval = Some((found.low, found.high.unwrap_or(longest.max(value))));
    let mut judged = judge(value, interval, target, seeds);
    if found.high.is_none() && judged.verdict == TargetStatus::Inconclusive {
        let needed = seeds as f64 * cases::cases_needed(rank) / found.cases as f64;
        judged.seeds_needed = target.is_met_by(value).then_some(needed.floor() as u64 + 1);
    }
    Read { value: Some(value), interval, judged: Some(judged) }
}
