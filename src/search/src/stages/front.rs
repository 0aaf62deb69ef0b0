//! The Pareto front of a search: the candidates that no other beats in every objective.

use hms_evolve::scores::{Dominance, dominance};
use hms_machine::sort::SharedSort;
use hms_study::outcomes::{Setback, Stopped};
use serde::{Deserialize, Serialize};

use super::Run;
use super::evolve::Search;
use super::second_replicas::SecondReplicas;
use crate::genes::space::Changes;
use crate::plan::budget::POINTS_MAX;
use crate::plan::change::StoredChange;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Rated, rank};

/// A point of the front.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Point {
    /// Its number, from 1, in the order of the first objective.
    pub point: usize,
    /// Its objectives on the validation seeds.
    pub values: Vec<f64>,
    /// The positions of those that are only lower bounds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bounds: Vec<usize>,
    /// Whether the verdict is about this point.
    pub chosen: bool,
    /// Its changes.
    pub changes: Vec<StoredChange>,
    /// Of a second answer, which gains more than the recommended one: what it makes worse.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub setback: Option<Setback>,
    /// Of a second answer that adds replicas: its cost, and its own verdict.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub second_replicas: Option<SecondReplicas>,
}

impl Run<'_> {
    pub(super) fn find_front(&mut self) -> Result<(), Stopped> {
        let winner = self.finalists[0].clone();
        let sample = self.plan.seeds.validation_sample();
        let front = self.within(self.share, |run| {
            validate(&mut run.trials, &run.search, winner.clone(), sample)
        })?;

        self.finalists = front.unwrap_or_else(|| vec![winner]);
        self.front = self.finalists.iter().map(|point| point.changes.clone()).collect();
        Ok(())
    }
}

/// The front on the validation seeds, the winner first. If `winner` is infeasible or no gain, the point
/// with the best score takes its place.
fn validate(
    trials: &mut Trials<'_>,
    search: &Search<'_>,
    winner: Rated,
    sample: Sample<'_>,
) -> Result<Vec<Rated>, Stopped> {
    let found = of_search(trials, search);
    let mut ranked = rank(trials, &search.scoring, &found, sample)?;
    let beats = |first: &Changes, second: &Changes| is_no_worse(trials, first, second, sample);
    // A point that misses the user's constraints is no alternative to a winner that is nearer to them.
    let miss = |changes: &Changes| -> f64 {
        let batch = (Condition::Scenario, sample.scenario);
        let [Ok(before), Ok(after)] = [BASELINE, changes].map(|side| trials.mean(side, batch))
        else {
            return f64::INFINITY;
        };
        trials.criteria().written_miss(&before, &after)
    };
    let is_gain = |changes: &Changes| !beats(BASELINE, changes) || miss(changes) < miss(BASELINE);
    ranked.retain(|candidate| candidate.is_feasible() && is_gain(&candidate.changes));
    let least = ranked
        .iter()
        .chain([&winner])
        .map(|point| miss(&point.changes))
        .fold(f64::INFINITY, f64::min);
    ranked.retain(|point| miss(&point.changes) <= least);
    let is_offered = winner.is_feasible() && miss(&winner.changes) <= least;
    if ranked.is_empty() || (is_offered && is_gain(&winner.changes)) {
        ranked.insert(0, winner);
    }
    if !trials.plan.settings.is_guided() {
        // These algorithms are asked for the front itself, whatever its points cost.
        let all = Vec::from_iter(ranked.iter().map(|point| point.changes.clone()));
        let is_dominated =
            |point: &Changes| all.iter().any(|other| beats(other, point) && !beats(point, other));
        ranked.retain(|point| !is_dominated(&point.changes));
    }
    // If one of two points dominates the other, only the one with the better score stays. The other
    // is worse, or its further changes are not worth their price.
    let mut front: Vec<Rated> = Vec::new();
    for new in ranked {
        let is_ordered =
            |old: &Rated| beats(&old.changes, &new.changes) || beats(&new.changes, &old.changes);
        if !front.iter().any(is_ordered) {
            front.push(new);
        }
    }
    Ok(front)
}

/// The front among the candidates that have run the first search seeds and keep the constraints
/// there, evenly thinned.
pub(crate) fn of_search(trials: &Trials<'_>, search: &Search<'_>) -> Vec<Changes> {
    let seeds = search.member_seeds();
    let mut tried: Vec<&Changes> = search.history.iter().map(|tried| &tried.changes).collect();
    tried.retain(|changes| trials.seeds_run(changes, seeds).len() == seeds.len());
    tried.shared_sort_by_key(|changes| changes.len());
    let baseline = trials.mean(BASELINE, (Condition::Scenario, seeds)).unwrap_or_default();
    let mut front: Vec<(&Changes, Vec<f64>)> = Vec::new();
    for changes in tried {
        let Ok(figures) = trials.mean(changes, (Condition::Scenario, seeds)) else { continue };
        let is_feasible = trials.known_violation(changes, (Condition::Scenario, seeds)) == 0.0
            && trials.criteria().written_miss(&baseline, &figures) == 0.0;
        let losses = figures.all_losses();
        if is_feasible && !front.iter().any(|(_, other)| covers(other, &losses)) {
            front.retain(|(_, other)| !covers(&losses, other));
            front.push((changes, losses));
        }
    }
    front.retain(|(changes, _)| !changes.is_empty());
    front.shared_sort_by(|(_, first), (_, second)| first[0].total_cmp(&second[0]));
    let count = front.len().min(POINTS_MAX);
    let mut thinned = Vec::new();
    for point in 0..count {
        let (changes, _) = front[point * (front.len() - 1) / (count - 1).max(1)];
        thinned.push(changes.clone());
    }
    thinned
}

/// Whether the first candidate is no worse than the second in any objective; false if either fails.
fn is_no_worse(trials: &Trials<'_>, first: &Changes, second: &Changes, sample: Sample<'_>) -> bool {
    let batch = (Condition::Scenario, sample.scenario);
    let Ok(first) = trials.mean(first, batch) else { return false };
    let Ok(second) = trials.mean(second, batch) else { return false };
    covers(&first.all_losses(), &second.all_losses())
}

/// Whether the first losses are no higher in any objective.
pub(super) fn covers(first: &[f64], second: &[f64]) -> bool {
    first == second || dominance(first, second) == Dominance::First
}
