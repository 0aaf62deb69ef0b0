//! Ranks candidates on shared seeds: by their constraints first, then by their score.

pub(crate) mod estimate;
pub(crate) mod objective;
pub(crate) mod recovery;
pub(crate) mod scoring;
pub(crate) mod trials;

use std::cmp::Ordering;

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_study::outcomes::Stopped;

use self::scoring::Scoring;
use self::trials::{BASELINE, Trials, Variant};
use crate::campaign::settings::FAULT_SEEDS;
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;

/// A candidate and how it did on a sample.
#[derive(Clone, Debug)]
pub(crate) struct Rated {
    pub(crate) changes: Changes,
    /// See [`Scoring::gain`].
    pub(crate) gain: f64,
    /// [`Scoring::score`], less the price of the harm under the known weaknesses.
    pub(crate) score: f64,
    /// The sum of the violations of all constraints in all conditions of the sample; infinite if a
    /// trial failed.
    pub(crate) violation: f64,
    /// The last of the other conditions in which it violates a constraint.
    pub(crate) violated_in: Option<Condition>,
}

impl Rated {
    pub(crate) fn is_feasible(&self) -> bool {
        self.violation == 0.0
    }

    /// Whether it scores at least as high as `other`, and violates the constraints no more.
    pub(crate) fn is_no_worse_than(&self, other: &Rated) -> bool {
        self.score >= other.score && self.violation <= other.violation
    }

    /// Better candidates come first: feasible ones before the others, then by score (after Deb
    /// 2000).
    pub(crate) fn order(&self, other: &Rated) -> Ordering {
        let by_score = (other.score - other.violation).total_cmp(&(self.score - self.violation));
        other
            .is_feasible()
            .cmp(&self.is_feasible())
            .then(by_score)
            .then_with(|| self.changes.cmp(&other.changes))
    }
}

/// Runs the candidates on a sample and rates them, in their order.
pub(crate) fn rate(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    candidates: &[Changes],
    sample: Sample<'_>,
) -> Result<Vec<Rated>, Stopped> {
    let mut batches = sample.batches();
    batches.retain(|(condition, _)| trials.plan.method.ranked_in.contains(condition));
    // Known weaknesses run a quarter of the seeds, up to their limit.
    let fault_seeds = &sample.scenario[..sample.scenario.len().div_ceil(4).min(FAULT_SEEDS)];
    let conditions = batches.iter().map(|(condition, seeds)| (Variant::from(*condition), *seeds));
    let weaknesses = scoring.weaknesses.iter().map(|(faults, _)| (faults.into(), fault_seeds));
    trials.run(candidates, &conditions.chain(weaknesses).collect::<Vec<_>>())?;
    let mut all = Vec::new();
    for changes in candidates {
        let mut rated = rate_in_conditions(trials, scoring, changes, &batches);
        for (faults, price) in &scoring.weaknesses {
            rated.score -= price * trials.paired(changes, (faults, fault_seeds)).excess();
        }
        all.push(rated);
    }
    Ok(all)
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
        violated_in: None,
    };
    for &(condition, seeds) in batches {
        // A baseline that fails leaves nothing to compare with. The verdict reports it.
        let Ok(baseline) = trials.mean(BASELINE, (condition, seeds)) else { continue };
        let Ok(candidate) = trials.mean(changes, (condition, seeds)) else {
            rated.violation = f64::INFINITY;
            continue;
        };
        if condition == Condition::Scenario {
            rated.violation += scoring.criteria.violation_in_scenario(&baseline, &candidate);
            rated.gain = scoring.gain(&baseline, &candidate);
            rated.score = scoring.score(&baseline, &candidate, trials.plan.space.size(changes));
        } else {
            let violation = scoring.criteria.violation(&baseline, &candidate);
            rated.violation += violation;
            if violation > 0.0 {
                rated.violated_in = Some(condition);
            }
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
