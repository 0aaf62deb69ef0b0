//! Compares the winner with the baseline on held-out seeds, in the scenario and in the other
//! conditions.

use hms_evolve::Rng;
use hms_evolve::proof::bootstrap::{Bootstrap, Interval};
use hms_evolve::proof::paired::sign_flip;
use hms_machine::Seed;
use hms_study::paired_comparison::LEVEL;
use serde::{Deserialize, Serialize};

use super::conditions::Condition;
use super::figures::{Constraint, Figures, Objective};
use super::rating::Sample;
use super::space::Changes;
use super::trials::{BASELINE, Batch, Trials};
use crate::evaluation::Stopped;

/// Held-out seeds of the scenario, and of each other condition.
pub(super) const HELD_OUT_SEEDS: (usize, usize) = (40, 8);
/// Random sign flips behind a p-value.
pub(super) const FLIPS: usize = 9_999;

/// What the held-out seeds say about the winner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Finding {
    /// It is significantly better than the baseline.
    Confirmed,
    /// It is significantly better, but violates a constraint in some condition.
    ConfirmedWithWarnings,
    /// The difference is not significant.
    Inconclusive,
    /// It is significantly worse, or executes more writes twice.
    Worse,
    /// The search found no change that is worth its price.
    NothingFound,
}

impl Finding {
    /// Whether the changes are recommended. If not, the recommendation is to keep the baseline.
    pub fn is_confirmed(self) -> bool {
        matches!(self, Finding::Confirmed | Finding::ConfirmedWithWarnings)
    }
}

/// One of the two stacks of a verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Side {
    Baseline,
    Changed,
}

/// Baseline and winner in one condition.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Comparison {
    /// The condition.
    pub condition: Condition,
    /// The number of held-out seeds.
    pub seeds: usize,
    /// The baseline's mean figures.
    pub baseline: Figures,
    /// The winner's.
    pub optimized: Figures,
    /// The constraints that the winner violates.
    pub violated: Vec<Constraint>,
}

/// The winner against the baseline.
#[derive(Clone, Debug, Serialize)]
pub struct Confirmation {
    /// The conclusion.
    pub finding: Finding,
    /// The share by which the objective is lower than the baseline's, with its 95 % interval
    /// (paired BCa bootstrap). `None` if too few seeds have any loss in the baseline.
    pub improvement: Option<Interval>,
    /// The same of the error rate, whatever the objective is.
    pub error_rate_improvement: Option<Interval>,
    /// The probability of such a difference in the objective if there were none (sign-flip test,
    /// two-sided).
    pub p: f64,
    /// The scenario first, then the other conditions.
    pub comparisons: Vec<Comparison>,
}

/// Runs the held-out seeds. The inner error says which trial failed, and why.
pub(super) fn confirm(
    trials: &mut Trials<'_>,
    objective: Objective,
    winner: &Changes,
    sample: Sample<'_>,
    seed: Seed,
) -> Result<Result<Confirmation, String>, Stopped> {
    trials.run(std::slice::from_ref(winner), &sample.batches())?;
    let figures = |side, batch: Batch<'_>| match side {
        Side::Baseline => trials.figures(BASELINE, batch),
        Side::Changed => trials.figures(winner, batch),
    };
    Ok(compare(&figures, objective, sample, seed, trials.allows_duplicates()).map(
        |mut confirmation| {
            if winner.is_empty() {
                confirmation.finding = Finding::NothingFound;
            }
            confirmation
        },
    ))
}

/// The verdict from the figures of each side on the seeds of a batch.
pub(super) fn compare(
    figures: &impl Fn(Side, Batch<'_>) -> Result<Vec<Figures>, String>,
    objective: Objective,
    sample: Sample<'_>,
    seed: Seed,
    allows_duplicates: bool,
) -> Result<Confirmation, String> {
    let rng = &mut Rng::new(seed.derive("evolve/verdict", 0), 0);
    let mean = |side, batch| figures(side, batch).map(|all| Figures::mean(&all));
    let mut comparisons = Vec::new();
    for batch in sample.batches() {
        let (condition, seeds) = batch;
        let failed = |who: &'static str| {
            move |reason| format!("{who} fails on a held-out seed {}: {reason}", condition.phrase())
        };
        let baseline = mean(Side::Baseline, batch).map_err(failed("the baseline"))?;
        let optimized = mean(Side::Changed, batch).map_err(failed("the best candidate"))?;
        let violated = Constraint::ALL
            .into_iter()
            .filter(|limit| limit.violation(&baseline, &optimized) > 0.0)
            .collect();
        comparisons.push(Comparison {
            condition,
            seeds: seeds.len(),
            baseline,
            optimized,
            violated,
        });
    }
    let batch = (Condition::Scenario, sample.scenario);
    let (before, after) = (figures(Side::Baseline, batch)?, figures(Side::Changed, batch)?);
    let (improvement, p, finding) = test_difference(objective, &before, &after, rng);
    let error_rate_improvement = match objective {
        Objective::ErrorRate => improvement,
        Objective::SloExcess => test_difference(Objective::ErrorRate, &before, &after, rng).0,
    };
    let does_harm = comparisons.iter().any(|comparison| !comparison.violated.is_empty());
    let finding = match finding {
        _ if repeats_writes(&comparisons) && !allows_duplicates => Finding::Worse,
        Finding::Confirmed if does_harm => Finding::ConfirmedWithWarnings,
        finding => finding,
    };
    Ok(Confirmation { finding, improvement, error_rate_improvement, p, comparisons })
}

/// Whether more writes are executed twice in any condition.
pub(super) fn repeats_writes(comparisons: &[Comparison]) -> bool {
    comparisons.iter().any(|one| one.violated.contains(&Constraint::DuplicateWrites))
}

/// The improvement, its p-value and the conclusion, from the figures of both sides on the same
/// seeds.
fn test_difference(
    objective: Objective,
    before: &[Figures],
    after: &[Figures],
    rng: &mut Rng,
) -> (Option<Interval>, f64, Finding) {
    let values =
        |figures: &[Figures]| figures.iter().map(|one| objective.of(one)).collect::<Vec<f64>>();
    let (before, after) = (values(before), values(after));
    let gains: Vec<f64> = before.iter().zip(&after).map(|(before, after)| before - after).collect();
    let improvement = Bootstrap::default().improvement(&before, &after, rng);
    let p = sign_flip(&gains, FLIPS, rng);
    // The test and the interval must agree, or the headline would contradict its own figures.
    let spans_zero =
        improvement.is_some_and(|interval| interval.low <= 0.0 && interval.high >= 0.0);
    let finding = if p > LEVEL || spans_zero {
        Finding::Inconclusive
    } else if gains.iter().sum::<f64>() > 0.0 {
        Finding::Confirmed
    } else {
        Finding::Worse
    };
    (improvement, p, finding)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(factor: impl Fn(usize) -> f64) -> Finding {
        let with = |error_rate| Figures { error_rate, ..Figures::default() };
        let before: Vec<Figures> =
            (0..40).map(|seed| with(0.1 + 0.001 * f64::from(seed))).collect();
        let after: Vec<Figures> = before
            .iter()
            .enumerate()
            .map(|(seed, one)| with(one.error_rate * factor(seed)))
            .collect();
        test_difference(Objective::ErrorRate, &before, &after, &mut Rng::new(Seed(1), 0)).2
    }

    #[test]
    fn a_steady_gain_is_confirmed_a_steady_loss_is_worse_and_noise_is_inconclusive() {
        assert_eq!(finding(|_| 0.9), Finding::Confirmed);
        assert_eq!(finding(|_| 1.1), Finding::Worse);
        assert_eq!(finding(|seed| if seed % 2 == 0 { 0.5 } else { 1.45 }), Finding::Inconclusive);
        assert_eq!(finding(|_| 1.0), Finding::Inconclusive);
    }
}
