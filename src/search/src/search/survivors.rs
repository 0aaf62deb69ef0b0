//! The choice after a search on a scaled model: it completes the leader, races the survivors at a
//! larger size, and finds the number of cases that the verdict needs.

use std::collections::BTreeSet;

use hms_evolve::Rng;
use hms_evolve::proof::paired::sign_flip;
use hms_machine::Seed;
use hms_stack::Value;
use hms_study::paired_comparison::LEVEL;

use super::choice::{FINALISTS, among};
use super::conditions::Condition;
use super::generations::Search;
use super::rating::{Rated, Sample, rank, rate};
use super::scoring::{HARM_PRICES, Scoring};
use super::trials::{BASELINE, Trials};
use super::variation::{CHANGES_MAX, Variation, next_values, other_values, with_wide_timeouts};
use crate::campaign::settings::CASES_GROWTH_MAX;
use crate::evaluation::Stopped;
use crate::genes::space::Changes;

/// Of so many verdicts that are drawn from the validation seeds, so many must be significant.
const POWER: (usize, usize) = (40, 36);
const FLIPS: usize = 399;
/// The most changes that complete a leader, and the cases in which each is screened.
const ADDITIONS_MAX: usize = 4;
const WORST_CASES: usize = 10;

/// Adds broad changes to the leader while they pay. A generation tries each in too few cases to be
/// sure, and these trials are cheap. Returns every step, the last first.
pub(crate) fn complete(
    trials: &mut Trials<'_>,
    search: &Search<'_>,
    sample: Sample<'_>,
) -> Result<Vec<Changes>, Stopped> {
    let space = &trials.problem.space;
    let variation = Variation::new(space, None);
    // With few requests, much of the harm in single cases is chance. The race has its full price.
    let scoring = Scoring { harm_price: HARM_PRICES[1].1, ..search.scoring.clone() };
    let members = search.population.iter().take(FINALISTS).map(|one| one.changes.clone());
    let mut steps =
        vec![rank(trials, &scoring, &Vec::from_iter(members), sample)?.remove(0).changes];
    for _ in 0..ADDITIONS_MAX {
        let leader = steps[0].clone();
        let Ok(figures) = trials.figures(&leader, (Condition::Scenario, sample.scenario)) else {
            break;
        };
        let mut cases =
            Vec::from_iter(figures.iter().map(|one| scoring.loss(one)).zip(sample.scenario));
        cases.sort_by(|one, other| other.0.total_cmp(&one.0));
        let worst = Vec::from_iter(cases.iter().take(WORST_CASES).map(|(_, seed)| **seed));
        let mut children = [
            variation.broad_changes(&leader),
            with_wide_timeouts(space, &leader),
            space.widened(&leader),
        ]
        .concat();
        children.retain(|one| one.len() <= CHANGES_MAX && *one != leader && space.is_valid(one));
        children.push(leader.clone());
        let mut screened = rate(trials, &scoring, &children, Sample::new(&worst, &[]))?;
        // The constraints are on means over all cases, so the worst cases cannot judge them.
        screened.sort_by(|one, other| other.score.total_cmp(&one.score));
        let ahead = screened.into_iter().map(|one| one.changes).take_while(|one| *one != leader);
        let entrants = ahead.take(FINALISTS).chain([leader.clone()]);
        let best = rank(trials, &scoring, &Vec::from_iter(entrants), sample)?.remove(0).changes;
        if best == steps[0] {
            break;
        }
        steps.insert(0, best);
    }
    Ok(steps)
}

/// Chooses at the larger size between the last of the `steps` and its best rivals on a third of the
/// seeds: earlier leaders, and itself with other counts, limits and timeouts, since these scale badly.
pub(crate) fn choose(
    trials: &mut Trials<'_>,
    search: &Search<'_>,
    steps: &[Changes],
    sample: Sample<'_>,
) -> Result<Vec<Rated>, Stopped> {
    let space = &trials.problem.space;
    trials.resize(trials.problem.settings.sizes.survivors);
    // Gains count as shares of the baseline's loss, which is another at this size.
    let batch = (Condition::Scenario, sample.scenario);
    trials.run(&[], &[batch])?;
    let unit = trials.mean(BASELINE, batch).unwrap_or_else(|_| search.scoring.unit.clone());
    let scoring = &Scoring { unit, ..search.scoring.clone() };
    let winner = &steps[0];
    let has_other_count = |one: &Changes| {
        one.iter().any(|(gene, value)| {
            winner[gene] != *value && matches!(space.genes[*gene].values[0], Value::Integer(_))
        })
    };
    let neighbors = [next_values(space, winner), other_values(space, winner)].concat();
    let mut rivals = BTreeSet::from_iter(neighbors.into_iter().filter(has_other_count));
    rivals.extend(with_wide_timeouts(space, winner));
    rivals.extend(steps.iter().chain([&search.population[0].changes]).cloned());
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
    if search.population[0].changes.is_empty()
        && (chosen[0].score <= 0.0 || !chosen[0].is_feasible())
    {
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
