//! The budget advisor: a few trials that estimate how many a search needs.
//!
//! The baseline and some of its one-gene mutants run on the same few seeds. The results show how
//! noisy the objectives are and how much of the noise two configurations share (the variance of a
//! difference against the sum of their variances: 1 without common random numbers, near 0 if the
//! runs are the same except for the change). From that follow how many seeds a proof needs, and how
//! long all of it takes on this machine.

use std::time::Instant as WallInstant;

use hms_evolve::Rng;
use hms_evolve::genome::ChangeList;
use hms_evolve::noise::seeds::SeedPlan;
use hms_evolve::proof::paired::power;
use hms_machine::statistics::{mean, median};
use hms_stack::Configuration;
use hms_study::cache::Cache;
use hms_study::outcomes::Table;
use hms_study::outcomes::seeds::first_seeds;
use hms_study::trials::{Measured, Step};

use crate::campaign::settings::PAIRS_MIN;
use crate::goals::{Goals, Target};
use crate::plan::{SearchError, SearchPlan};
use crate::rating::objective::settle_objective;
use crate::rating::trials::Trials;
use crate::storage::EvolveError;

/// Mutants of a pilot.
const MUTANTS: usize = 8;
/// Seeds of a pilot.
const SEEDS: usize = 6;
/// The improvement that a proof is planned for.
pub const CLAIM: f64 = 0.15;

/// What a pilot says about one target.
#[derive(Clone, Debug)]
pub struct Advice {
    /// What it is about.
    pub target: Target,
    /// Mean loss of the baseline.
    pub mean: f64,
    /// Its standard deviation over seeds.
    pub deviation: f64,
    /// Median over mutants of var(A - B) / (var A + var B); `None` where no mutant gives a varying
    /// loss.
    pub ratio: Option<f64>,
    /// Standard deviation of the difference to the baseline, median over mutants that differ.
    pub difference: f64,
    /// Probability that the plan's held-out seeds prove [`CLAIM`]; `None` if no difference
    /// varies over the seeds of the pilot, which says nothing about other seeds.
    pub power: Option<f64>,
    /// Held-out seeds for a probability of 0.9; `None` beyond 10,000, and if the probability is not
    /// known.
    pub seeds_needed: Option<u64>,
    /// Search seeds (`seeds.most`) on which a candidate that is better by [`CLAIM`] comes out ahead
    /// in nine of ten cases; `None` where no difference varies.
    pub replicates: Option<u64>,
}

/// What a pilot found.
#[derive(Clone, Debug)]
pub struct Pilot {
    /// Target by target.
    pub advice: Vec<Advice>,
    /// The held-out seeds of the plan.
    pub held_out: usize,
    /// Its search seeds at most.
    pub search_seeds: usize,
    /// Trials of the pilot.
    pub trials: u64,
    /// Seconds of one thread per trial.
    pub trial_seconds: f64,
    /// Threads.
    pub threads: usize,
}

impl Pilot {
    /// Seconds that so many trials take.
    pub fn seconds(&self, trials: u64) -> f64 {
        trials as f64 * self.trial_seconds / self.threads as f64
    }
}

/// Runs a pilot on this many threads (0: one per core).
///
/// # Errors
/// [`SearchError`], with [`EvolveError::PilotFails`] if the baseline fails.
pub fn pilot(
    plan: &SearchPlan,
    jobs: usize,
    watch: &(dyn Fn(Step) -> bool + Sync),
) -> Result<Pilot, SearchError> {
    let cache = Cache::new();
    let table = Table::new(&cache, jobs, watch).map_err(EvolveError::from)?;
    let began = WallInstant::now();
    let mut trials = Trials::in_phase(plan, &table, plan.last_phase())?;
    settle_objective(&mut trials)?;

    let goals = trials.criteria().goals();
    let seeds = first_seeds(&SeedPlan::new(plan.seed).search, SEEDS);
    let measurements = trials.measure(&mutants(plan), &seeds)?;
    if let Some(reason) = goals.evaluate(&measurements[0]).failure {
        return Err(EvolveError::PilotFails { search: plan.source(), reason }.into());
    }

    let (trials, threads) = (cache.computed_and_known().0, table.runner().threads());
    let trial_seconds = began.elapsed().as_secs_f64() * threads as f64 / trials.max(1) as f64;
    let (held_out, search_seeds) = (plan.seeds.held_out_min, plan.seeds.search_max);
    let advise = |target| advise(&goals, &measurements, target, held_out as u64);
    let advice = (0..goals.targets.len()).map(advise).collect();
    Ok(Pilot { advice, held_out, search_seeds, trials, trial_seconds, threads })
}

/// The baseline, and some configurations that differ from it in one gene each.
fn mutants(plan: &SearchPlan) -> Vec<Configuration> {
    let mut rng = Rng::new(plan.seed.derive("evolve/pilot", 0), 0);
    let mut found = vec![plan.inputs().stack().clone()];
    // There may not be enough mutants.
    for _ in 0..50 * MUTANTS {
        let gene = rng.below(plan.genes().len());
        let changes = ChangeList::from([(gene, rng.below(plan.genes()[gene].values.len()))]);
        if found.len() <= MUTANTS && plan.space.is_valid(&changes) {
            found.extend(Some(plan.space.apply(&changes)).filter(|new| !found.contains(new)));
        }
    }
    found
}

fn advise(goals: &Goals, measurements: &[Vec<Measured>], target: usize, held_out: u64) -> Advice {
    let pairs = |row: &[Measured]| goals.pairs(&measurements[0], row, target);
    let variance = |pairs: &[(f64, f64)], value: fn(&(f64, f64)) -> f64| {
        let center = mean(pairs.iter().map(value)).unwrap_or(0.0);
        let squares = pairs.iter().map(|pair| (value(pair) - center) * (value(pair) - center));
        squares.sum::<f64>() / (pairs.len().max(2) - 1) as f64
    };
    let base = pairs(&measurements[0]);
    let mean = mean(base.iter().map(|pair| pair.0)).unwrap_or(0.0);
    let mut ratios = Vec::new();
    let mut differences = Vec::new();
    for both in measurements[1..].iter().map(|mutant| pairs(mutant)) {
        let apart = variance(&both, |pair| pair.0 - pair.1);
        let alone = variance(&both, |pair| pair.0) + variance(&both, |pair| pair.1);
        ratios.extend((alone > 0.0).then(|| apart / alone));
        differences.extend(both.iter().any(|pair| pair.0 != pair.1).then(|| apart.sqrt()));
    }
    let difference = median(&mut differences).unwrap_or(0.0);
    let (power, seeds_needed) = chances(mean, difference, held_out);
    Advice {
        target: goals.targets[target].clone(),
        mean,
        deviation: variance(&base, |pair| pair.0).sqrt(),
        ratio: median(&mut ratios),
        difference,
        power,
        seeds_needed,
        replicates: replicates(mean, difference),
    }
}

/// The probability that so many held-out seeds prove the claim about a loss, and the number of
/// seeds for a probability of 0.9.
fn chances(mean: f64, deviation: f64, held_out: u64) -> (Option<f64>, Option<u64>) {
    if deviation <= 0.0 {
        return (None, None);
    }
    let proves = |seeds: u64| match seeds as usize {
        ..PAIRS_MIN => 0.0,
        pairs => power(CLAIM * mean.abs(), deviation, pairs),
    };
    (Some(proves(held_out)), (2..=10_000).find(|seeds| proves(*seeds) >= 0.9))
}

/// Seeds on which the mean of differences of this size and deviation has the right sign in nine of
/// ten cases (normal approximation).
fn replicates(mean: f64, deviation: f64) -> Option<u64> {
    // z of 90 %.
    let root = 1.281_552 * deviation / (CLAIM * mean.abs());
    (deviation > 0.0 && root.is_finite()).then(|| (root * root).ceil().clamp(1.0, 1e9) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pilot_without_spread_promises_nothing_and_five_seeds_prove_nothing() {
        assert_eq!(chances(1.0, 0.0, 40), (None, None));
        assert_eq!(chances(1.0, 1e-6, 5), (Some(0.0), Some(6)));
        // The sign of a mean of 0.15 with a deviation of 0.3: (1.2816 × 2)² is 6.57.
        assert_eq!(
            (replicates(1.0, 0.3), replicates(1.0, 0.0), replicates(0.0, 0.3)),
            (Some(7), None, None)
        );
        let (power, needed) = chances(1.0, 0.3, 40);
        assert!(
            (power.unwrap() - 0.885).abs() < 0.01 && needed == Some(43),
            "{power:?} {needed:?}"
        );
    }
}
