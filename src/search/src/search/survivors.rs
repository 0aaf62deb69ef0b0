//! What a search on a scaled model adds between choice and verdict: a race at a larger size, and
//! the number of cases that the verdict needs.

use std::collections::BTreeSet;

use hms_evolve::Rng;
use hms_evolve::proof::paired::sign_flip;
use hms_machine::Seed;
use hms_stack::Value;
use hms_study::paired_comparison::LEVEL;

use super::choice::{FINALISTS, among};
use super::conditions::Condition;
use super::generations::Search;
use super::rating::{Rated, Sample, rank};
use super::scoring::Scoring;
use super::trials::{BASELINE, Trials};
use super::variation::{next_values, other_values, with_wide_timeouts};
use crate::campaign::settings::CASES_GROWTH_MAX;
use crate::evaluation::Stopped;
use crate::genes::space::Changes;

/// Of so many verdicts that are drawn from the validation seeds, so many must be significant.
const POWER: (usize, usize) = (40, 36);
const FLIPS: usize = 399;

/// Chooses anew among the winner and its best rivals on a third of the seeds: the other finalists,
/// the earlier leaders, and the winner with other counts, limits and timeouts, since these scale badly.
pub(crate) fn race(
    trials: &mut Trials<'_>,
    search: &Search<'_>,
    finalists: &[Rated],
    sample: Sample<'_>,
) -> Result<Vec<Rated>, Stopped> {
    let space = &trials.problem.space;
    let scoring = &search.scoring;
    let winner = &finalists[0].changes;
    let has_other_count = |one: &Changes| {
        one.iter().any(|(gene, value)| {
            winner[gene] != *value && matches!(space.genes[*gene].values[0], Value::Integer(_))
        })
    };
    let neighbors = [next_values(space, winner), other_values(space, winner)].concat();
    let mut rivals = BTreeSet::from_iter(neighbors.into_iter().filter(has_other_count));
    rivals.extend(with_wide_timeouts(space, winner));
    rivals.extend(finalists.iter().take(FINALISTS).map(|one| one.changes.clone()));
    // The scaled model may have stopped one for harm that only it shows.
    let mut leaders = Vec::from_iter(search.steps.iter().map(|step| step.leader.clone()));
    leaders.dedup();
    rivals.extend(leaders.iter().skip(1).step_by(leaders.len().div_ceil(FINALISTS)).cloned());
    rivals.retain(|one| !one.is_empty() && one != winner && space.is_valid(one));
    let first = Sample::new(&sample.scenario[..sample.scenario.len().div_ceil(3)], &[]);
    let ranked = rank(trials, scoring, &Vec::from_iter(rivals), first)?;
    let all = [winner.clone()].into_iter().chain(ranked.into_iter().map(|one| one.changes));
    let best = Vec::from_iter(all.filter(|one| !one.is_empty()).take(FINALISTS));
    let chosen = among(trials, space, scoring, &best, sample)?;
    if winner.is_empty() && (chosen[0].score <= 0.0 || !chosen[0].is_feasible()) {
        return among(trials, space, scoring, &[], sample);
    }
    Ok(chosen)
}

/// The held-out cases that would confirm the gain of these seeds nine times in ten. It is fixed
/// before any of them runs: to look and then add more would confirm too much.
pub(crate) fn cases_needed(
    trials: &Trials<'_>,
    scoring: &Scoring,
    winner: &Changes,
    seeds: &[Seed],
) -> usize {
    let [before, after] = [BASELINE, winner]
        .map(|one| trials.figures(one, (Condition::Scenario, seeds)).unwrap_or_default());
    let gains =
        Vec::from_iter(before.iter().zip(&after).map(|(one, other)| scoring.gain(one, other)));
    let rng = &mut Rng::new(trials.problem.seed.derive("evolve/cases", 0), 0);
    cases_for(&gains, trials.problem.settings.held_out_seeds().0, rng)
}

fn cases_for(gains: &[f64], least: usize, rng: &mut Rng) -> usize {
    if gains.iter().sum::<f64>() <= 0.0 {
        return least;
    }
    let is_enough = |count: &usize| {
        let is_significant = |_: &usize| {
            let drawn = Vec::from_iter((0..*count).map(|_| gains[rng.below(gains.len())]));
            sign_flip(&drawn, FLIPS, rng) <= LEVEL
        };
        (0..POWER.0).filter(is_significant).count() >= POWER.1
    };
    let most = CASES_GROWTH_MAX * least;
    (least..most).step_by(least / 2).find(is_enough).unwrap_or(most)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gain_in_few_cases_needs_more_of_them() {
        let cases = |one_in: usize| {
            let gains = Vec::from_iter((0..one_in).map(|at| f64::from(at == 0)));
            cases_for(&gains, 36, &mut Rng::new(Seed(1), 0))
        };
        assert_eq!(cases(2), 36);
        // Six gains are significant, and nine times in ten 91 cases have them.
        assert!((72..=126).contains(&cases(10)), "{}", cases(10));
        assert_eq!(cases(100), CASES_GROWTH_MAX * 36);
    }
}
