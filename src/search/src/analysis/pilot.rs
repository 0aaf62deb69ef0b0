//! The budget advisor: a few trials that estimate how many a campaign needs.
//!
//! The baseline and some of its one-gene mutants run on the same few seeds. The results show how
//! noisy the objectives are and how much of the noise two configurations share (the variance of a
//! difference against the sum of their variances: 1 without common random numbers, near 0 if the
//! runs are the same except for the change). From that follow how many seeds a proof needs, and how
//! long all of it takes on this machine.

use std::time::Instant as WallInstant;

use hms_evolve::noise::seeds::SeedPlan;
use hms_machine::Seed;
use hms_machine::statistics::median;
use hms_study::cache::Cache;
use hms_study::trials::{Measured, Step};

use crate::analysis::contenders::{chance_of_proof, pairs};
use crate::analysis::mutants::mutants;
use crate::analysis::variance::{moments, ratio};
use crate::campaign::SearchCampaign;
use crate::evaluation::Stopped;
use crate::storage::EvolveError;

/// Mutants of a pilot.
const MUTANTS: usize = 8;
/// Seeds of a pilot.
const SEEDS: u64 = 6;
/// The improvement that a proof is planned for.
pub const CLAIM: f64 = 0.15;

/// What a pilot says about one target.
#[derive(Clone, Debug)]
pub struct Advice {
    /// Place among the targets.
    pub target: usize,
    /// Mean loss of the baseline.
    pub mean: f64,
    /// Its standard deviation over seeds.
    pub deviation: f64,
    /// Median over mutants of var(A - B) / (var A + var B); `None` where no mutant gives a varying
    /// loss.
    pub ratio: Option<f64>,
    /// Standard deviation of the difference to the baseline, median over mutants that differ.
    pub difference: f64,
    /// Probability that the campaign's held-out seeds prove [`CLAIM`]; `None` if no difference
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
/// [`EvolveError::Threads`], [`EvolveError::Interrupted`], and [`EvolveError::PilotFails`] if the
/// baseline fails.
pub fn pilot(
    campaign: &SearchCampaign,
    jobs: usize,
    watch: &(dyn Fn(Step) -> bool + Sync),
) -> Result<Pilot, EvolveError> {
    let cache = Cache::new();
    let evaluator = campaign
        .evaluator(campaign.last_scenarios(), &cache, jobs, watch)
        .map_err(EvolveError::Threads)?;
    let evaluator =
        campaign.with_relative_units(evaluator).map_err(|Stopped| EvolveError::Interrupted)?;
    let search = SeedPlan::new(campaign.settings.master_seed).search;
    let seeds: Vec<Seed> = (0..SEEDS).map(|index| search.get(index)).collect();
    let configurations = mutants(campaign, MUTANTS);
    let began = WallInstant::now();
    let cells =
        evaluator.measure(&configurations, &seeds).map_err(|Stopped| EvolveError::Interrupted)?;
    if let Some(reason) = campaign.goals.evaluate(&cells[0]).failure {
        return Err(EvolveError::PilotFails { campaign: campaign.path.clone(), reason });
    }
    let trials = cache.computed_and_known().0;
    let threads = evaluator.threads();
    let trial_seconds = began.elapsed().as_secs_f64() * threads as f64 / trials.max(1) as f64;
    let advice =
        (0..campaign.goals.targets.len()).map(|target| advise(campaign, &cells, target)).collect();
    Ok(Pilot { advice, trials, trial_seconds, threads })
}

fn advise(campaign: &SearchCampaign, cells: &[Vec<Measured>], target: usize) -> Advice {
    let base: Vec<f64> = pairs(&campaign.goals, &cells[0], &cells[0], target)
        .into_iter()
        .map(|(loss, _)| loss)
        .collect();
    let (mean, spread) = moments(&base);
    let mut ratios = Vec::new();
    let mut differences = Vec::new();
    for mutant in &cells[1..] {
        let both = pairs(&campaign.goals, &cells[0], mutant, target);
        ratios.extend(ratio(&both));
        let apart: Vec<f64> = both.iter().map(|(base, own)| base - own).collect();
        if apart.iter().any(|difference| *difference != 0.0) {
            differences.push(moments(&apart).1.sqrt());
        }
    }
    let difference = median(&mut differences).unwrap_or(0.0);
    let (power, seeds_needed) = chances(mean, difference, campaign.settings.held_out);
    Advice {
        target,
        mean,
        deviation: spread.sqrt(),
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
    let proves = |seeds: u64| chance_of_proof(CLAIM * mean.abs(), deviation, seeds as usize);
    (Some(proves(held_out)), (2..=10_000).find(|seeds| proves(*seeds) >= 0.9))
}

/// Seeds on which the mean of differences of this size and deviation has the right sign in nine of
/// ten cases (normal approximation).
fn replicates(mean: f64, deviation: f64) -> Option<u64> {
    // z of 90 %.
    let master_seed = 1.281_552 * deviation / (CLAIM * mean.abs());
    (deviation > 0.0 && master_seed.is_finite())
        .then(|| (master_seed * master_seed).ceil().clamp(1.0, 1e9) as u64)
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
