//! The choice after a search on a scaled model: it completes the leader, races the survivors at a
//! larger size, and finds the number of cases that the verdict needs.

use std::collections::BTreeSet;

use hms_evolve::Rng;
use hms_evolve::proof::paired::sign_flip;
use hms_machine::Seed;
use hms_stack::Value;
use hms_study::paired_comparison::LEVEL;

use super::choice::{FINALISTS, among, cases_by};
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
/// The most changes that complete a leader.
const ADDITIONS_MAX: usize = 4;
/// The cases in which a leader's rivals are screened. A few hold most of the errors that it leaves.
const WORST_CASES: usize = 7;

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
        if steps[0].len() == CHANGES_MAX {
            // Needless changes would leave no room for another.
            steps[0] = among(trials, space, &scoring, &steps[..1], sample)?.remove(0).changes;
        }
        let leader = steps[0].clone();
        let children = [
            variation.broad_changes(&leader),
            with_wide_timeouts(space, &leader),
            space.widened(&leader),
        ]
        .concat();
        let entrants = entrants(trials, &scoring, &leader, children, sample)?;
        let best = rank(trials, &scoring, &entrants, sample)?.remove(0).changes;
        if best == steps[0] {
            break;
        }
        steps.insert(0, best);
    }
    Ok(steps)
}

fn worst_cases(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    leader: &Changes,
    sample: Sample<'_>,
) -> Result<Vec<Seed>, Stopped> {
    let mut cases = cases_by(trials, leader, sample.scenario, |before, after| {
        scoring.loss(after) + scoring.harm(before, after)
    })?;
    cases.truncate(WORST_CASES);
    Ok(cases)
}

/// The leader and up to two candidates that beat it in its worst cases, until one does so in all.
/// These are among its `rivals`, or combine the best with another.
fn entrants(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    leader: &Changes,
    rivals: Vec<Changes>,
    sample: Sample<'_>,
) -> Result<Vec<Changes>, Stopped> {
    let space = &trials.problem.space;
    let is_allowed = |one: &Changes| (1..=CHANGES_MAX).contains(&one.len()) && space.is_valid(one);
    let worst = worst_cases(trials, scoring, leader, sample)?;
    let worst = Sample::new(&worst, &[]);
    let all = BTreeSet::from_iter(rivals.into_iter().filter(is_allowed).chain([leader.clone()]));
    let mut ahead = rate(trials, scoring, &Vec::from_iter(all), worst)?;
    let to_beat = rate(trials, scoring, std::slice::from_ref(leader), worst)?[0].score;
    // The constraints are on means over all cases, so the worst cases cannot judge them.
    let by_score = |one: &Rated, other: &Rated| other.score.total_cmp(&one.score);
    ahead.retain(|one| one.score > to_beat);
    ahead.sort_by(by_score);
    let with_best = |other: &Rated| combination(leader, &ahead[0].changes, &other.changes);
    let mut both = Vec::from_iter(ahead.iter().map(with_best));
    both.retain(|one| is_allowed(one) && ahead.iter().all(|known| known.changes != *one));
    both.truncate(FINALISTS);
    ahead
        .extend(rate(trials, scoring, &both, worst)?.into_iter().filter(|one| one.score > to_beat));
    ahead.sort_by(by_score);
    let mut entrants = vec![leader.clone()];
    for one in ahead.into_iter().take(FINALISTS - 1) {
        entrants.push(one.changes);
        if rank(trials, scoring, &entrants, sample)?[0].changes != *leader {
            break;
        }
    }
    Ok(entrants)
}

/// One rival of the leader, with what the other changes in further genes.
fn combination(leader: &Changes, one: &Changes, other: &Changes) -> Changes {
    let further = other.iter().filter(|(gene, _)| one.get(gene) == leader.get(gene));
    one.iter().chain(further).map(|(gene, value)| (*gene, *value)).collect()
}

/// Chooses at the larger size between the last of the `steps` and its rivals: earlier leaders, and
/// itself with other counts, limits and timeouts, since these scale badly.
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
    let mut rivals =
        Vec::from_iter(other_values(space, winner).into_iter().filter(has_other_count));
    rivals.extend(with_wide_timeouts(space, winner));
    rivals.extend(steps.iter().chain([&search.population[0].changes]).cloned());
    // The scaled model may have stopped one for harm that only it shows.
    let mut leaders = Vec::from_iter(search.steps.iter().map(|step| step.leader.clone()));
    leaders.dedup();
    rivals.extend(leaders.iter().skip(1).step_by(leaders.len().div_ceil(FINALISTS)).cloned());
    // The choice tries the winner with fewer changes anyway.
    rivals.retain(|one| one.iter().any(|(gene, value)| winner.get(gene) != Some(value)));
    rivals.retain(|one| space.is_valid(one));
    rivals.push(winner.clone());
    // The one that gains most may do harm somewhere, and none with a value next to its own.
    let worst = worst_cases(trials, scoring, winner, sample)?;
    let rated = rate(trials, scoring, &rivals, Sample::new(&worst, &[]))?;
    if let Some(boldest) = rated.iter().max_by(|one, other| one.gain.total_cmp(&other.gain)) {
        rivals.extend(next_values(space, &boldest.changes));
    }
    let mut best = entrants(trials, scoring, winner, rivals, sample)?;
    if !rate(trials, scoring, &best, sample)?.iter().any(Rated::is_feasible) {
        best.extend_from_slice(&steps[1..]);
    }
    best.retain(|one| !one.is_empty());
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
    fn a_combination_takes_each_gene_from_the_first_rival_that_changes_it() {
        let leader = Changes::from([(0, 0), (1, 0)]);
        let one = Changes::from([(0, 1), (1, 0)]);
        let other = Changes::from([(0, 2), (2, 5)]);
        assert_eq!(combination(&leader, &one, &other), Changes::from([(0, 1), (1, 0), (2, 5)]));
    }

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
