//! Ranks candidates on shared seeds: by their constraints first, then by their score.

pub(crate) mod estimate;
pub(crate) mod fate;
pub(crate) mod hazard;
pub(crate) mod objective;
pub(crate) mod recovery;
pub(crate) mod scoring;
pub(crate) mod screening;
mod stacks;
pub(crate) mod trials;
mod violation;

use std::cmp::Ordering;

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_study::outcomes::Stopped;

use self::scoring::Scoring;
use self::trials::{BASELINE, Trials};
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;

/// A candidate with its rating on a sample of seeds.
#[derive(Clone, Debug)]
pub(crate) struct Rated {
    pub(crate) changes: Changes,
    /// See [`Scoring::gain`].
    pub(crate) gain: f64,
    /// See [`Scoring::score`].
    pub(crate) score: f64,
    /// The sum of the violations of all constraints in all conditions of the sample; infinite if a
    /// trial failed.
    pub(crate) violation: f64,
    /// The last condition or hazard in which the candidate violates a constraint. Later ones have
    /// fewer cases.
    pub(crate) obstacle: Option<Obstacle>,
}

/// Why a candidate is not feasible.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Obstacle {
    /// It exceeds a limit in this condition.
    Limit(Condition),
    /// It fails in a hazard of the gate.
    Hazard,
}

impl Rated {
    /// The baseline, which is always feasible.
    pub(crate) const BASELINE: Rated =
        Rated { changes: Changes::new(), gain: 0.0, score: 0.0, violation: 0.0, obstacle: None };

    pub(crate) fn is_feasible(&self) -> bool {
        self.violation == 0.0
    }

    /// Whether this candidate scores at least as high as `other`, violates the constraints no more,
    /// and passes all hazards.
    pub(crate) fn is_no_worse_than(&self, other: &Rated) -> bool {
        self.score >= other.score && self.violation <= other.violation && !self.fails_hazard()
    }

    pub(crate) fn fails_hazard(&self) -> bool {
        matches!(self.obstacle, Some(Obstacle::Hazard))
    }

    /// Orders candidates from the best: feasible ones first (after the feasibility rules of Deb
    /// 2000), then by score less violation. The changes break ties, so the order is total.
    pub(crate) fn order(&self, other: &Rated) -> Ordering {
        let by_score = (other.score - other.violation).total_cmp(&(self.score - self.violation));
        other
            .is_feasible()
            .cmp(&self.is_feasible())
            .then(by_score)
            .then_with(|| self.changes.cmp(&other.changes))
    }
}

/// Runs the candidates on a sample and rates them, in their order. A sample with the other
/// conditions also has the hazards that the gate has found.
pub(crate) fn rate(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    candidates: &[Changes],
    sample: Sample<'_>,
) -> Result<Vec<Rated>, Stopped> {
    let mut batches = sample.batches();
    batches.retain(|(condition, _)| trials.plan.method.ranked_in.contains(condition));
    trials.run(candidates, &batches)?;

    let hazards = if sample.others.is_empty() { 0 } else { trials.hazards() };
    let mut ratings = Vec::new();
    for changes in candidates {
        // On two seeds, chance alone can exceed a limit. So more of them decide.
        let mut batches = batches.clone();
        for (condition, seeds) in &mut batches {
            let suspicion = trials.unconfirmed_violation(changes, (*condition, seeds))?;
            if suspicion > 0.0 && suspicion.is_finite() {
                if *condition != Condition::Scenario {
                    *seeds = trials.plan.seeds.of_closer_look();
                }
                trials.violation(changes, (*condition, seeds))?;
            }
        }

        let mut rated = rate_in_conditions(trials, scoring, changes, &batches);

        // One failed hazard settles it. The newest comes first, since it stops most candidates.
        for position in (0..hazards).rev() {
            let excess = trials.excess_in_hazard(changes, position)?;
            if excess > 0.0 {
                rated.violation += excess;
                rated.obstacle = Some(Obstacle::Hazard);
                break;
            }
        }
        ratings.push(rated);
    }
    Ok(ratings)
}

/// [`rate`] for a single candidate.
pub(crate) fn rate_one(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    candidate: &Changes,
    sample: Sample<'_>,
) -> Result<Rated, Stopped> {
    Ok(rate(trials, scoring, std::slice::from_ref(candidate), sample)?.remove(0))
}

/// Rates a candidate on batches that it has run. Gain and score come from the scenario alone; the
/// other conditions can only add violations.
fn rate_in_conditions(
    trials: &Trials<'_>,
    scoring: &Scoring,
    changes: &Changes,
    batches: &[(Condition, &[Seed])],
) -> Rated {
    let mut rated = Rated {
        changes: changes.clone(),
        gain: f64::NEG_INFINITY,
        score: f64::NEG_INFINITY,
        violation: 0.0,
        obstacle: None,
    };

    for &(condition, seeds) in batches {
        // A baseline that fails leaves nothing to compare with. The verdict reports it.
        let Ok(baseline) = trials.mean(BASELINE, (condition, seeds)) else { continue };
        let Ok(candidate) = trials.mean(changes, (condition, seeds)) else {
            rated.violation = f64::INFINITY;
            continue;
        };

        let violation = trials.known_violation(changes, (condition, seeds));
        if violation > 0.0 {
            rated.violation += violation;
            rated.obstacle = Some(Obstacle::Limit(condition));
        }

        if condition == Condition::Scenario {
            rated.gain = scoring.gain(&baseline, &candidate);
            rated.score = scoring.score(&baseline, &candidate, trials.plan.space.size(changes));
        }
    }
    rated
}

/// Like [`rate`], but sorted from the best to the worst.
pub(crate) fn rank(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    candidates: &[Changes],
    sample: Sample<'_>,
) -> Result<Vec<Rated>, Stopped> {
    let mut rated = rate(trials, scoring, candidates, sample)?;
    rated.shared_sort_by(Rated::order);
    Ok(rated)
}
