//! The choice after a search on a scaled model: it extends the leader, and races the survivors at a
//! larger size.

use std::collections::BTreeSet;

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_stack::Value;
use hms_study::outcomes::Stopped;

use super::choice::{cases_by, choose_among};
use super::evolve::Search;
use super::evolve::variation::{
    CHANGES_MAX, Variation, next_values, other_values, with_wide_timeouts,
};
use super::{Phase, Run};
use crate::genes::space::{Changes, Space};
use crate::plan::budget::FINALISTS;
use crate::plan::conditions::Condition;
use crate::plan::method::MODERATE_HARM_PRICE;
use crate::plan::seeds::Sample;
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Rated, rank, rate, rate_one};

/// The most changes that are added to a leader.
const ADDITIONS_MAX: usize = 4;
/// The cases in which a leader's rivals are screened. A few hold most of the errors that it leaves.
const WORST_CASES: usize = 7;

impl Run<'_> {
    pub(super) fn extend_leader(&mut self) -> Result<(), Stopped> {
        self.show(Phase::Choosing, self.later_trials());
        self.leaders =
            add_broad_changes(&mut self.trials, &self.search, self.plan.seeds.validation_sample())?;
        Ok(())
    }

    /// Chooses the winner at the larger size of the survivors, which the later stages keep.
    pub(super) fn race(&mut self) -> Result<(), Stopped> {
        self.show(Phase::Choosing, self.plan.survivor_trials() + self.plan.verdict_trials());
        let sample = self.plan.seeds.validation_sample();
        let finalists = choose(&mut self.trials, &self.search, &self.leaders, sample)?;
        self.set_finalists(finalists);
        Ok(())
    }
}

/// Adds broad changes to the leader while they pay. A generation tries each in too few cases to be
/// sure, and these trials are cheap. Returns every step, the last first.
fn add_broad_changes(
    trials: &mut Trials<'_>,
    search: &Search<'_>,
    sample: Sample<'_>,
) -> Result<Vec<Changes>, Stopped> {
    let space = &trials.plan.space;
    let variation = Variation::new(trials.plan, None);
    // With few requests, much of the harm in single cases is chance. The race at the larger size
    // charges the full price.
    let scoring = Scoring { harm_price: MODERATE_HARM_PRICE, ..search.scoring.clone() };
    let members = search.population.iter().take(FINALISTS).map(|member| member.changes.clone());
    let mut steps =
        vec![rank(trials, &scoring, &Vec::from_iter(members), sample)?.remove(0).changes];
    for _ in 0..ADDITIONS_MAX {
        if steps[0].len() >= CHANGES_MAX {
            // Needless changes would leave no room for another.
            steps[0] = choose_among(trials, &scoring, &steps[..1])?.remove(0).changes;
        }
        let leader = steps[0].clone();
        let children = [
            variation.broad_changes(&leader),
            with_wide_timeouts(space, &leader),
            variation.widened(&leader),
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

/// The seeds on which the leader has the most loss and harm.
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

/// The candidates that are worth running on the whole sample: the leader, and up to two others.
///
/// The `rivals` first run the leader's worst cases. Those that beat it there are also combined with
/// the best of them. They then enter by score, until one beats the leader on the whole sample.
fn entrants(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    leader: &Changes,
    rivals: Vec<Changes>,
    sample: Sample<'_>,
) -> Result<Vec<Changes>, Stopped> {
    let space = &trials.plan.space;
    // The leader of a named algorithm can have more changes.
    let most = CHANGES_MAX.max(leader.len());
    let is_allowed = |rival: &Changes| (1..=most).contains(&rival.len()) && space.is_valid(rival);
    let worst = worst_cases(trials, scoring, leader, sample)?;
    let worst = Sample::new(&worst, &[]);
    let all = BTreeSet::from_iter(rivals.into_iter().filter(is_allowed).chain([leader.clone()]));
    let mut ahead = rate(trials, scoring, &Vec::from_iter(all), worst)?;
    let to_beat = rate_one(trials, scoring, leader, worst)?.score;
    // The constraints are on means over all cases, so the worst cases cannot judge them.
    let by_score = |first: &Rated, second: &Rated| second.score.total_cmp(&first.score);
    ahead.retain(|rival| rival.score > to_beat);
    ahead.shared_sort_by(by_score);
    let with_best = |other: &Rated| combination(leader, &ahead[0].changes, &other.changes);
    let mut both = Vec::from_iter(ahead.iter().map(with_best));
    both.retain(|combined| {
        is_allowed(combined) && ahead.iter().all(|known| known.changes != *combined)
    });
    both.truncate(FINALISTS);
    ahead.extend(
        rate(trials, scoring, &both, worst)?
            .into_iter()
            .filter(|combined| combined.score > to_beat),
    );
    ahead.shared_sort_by(by_score);
    let mut entrants = vec![leader.clone()];
    for rival in ahead.into_iter().take(FINALISTS - 1) {
        entrants.push(rival.changes);
        if rank(trials, scoring, &entrants, sample)?[0].changes != *leader {
            break;
        }
    }
    Ok(entrants)
}

/// The `best` rival of the leader, plus the changes of `other` in the genes where `best` does not
/// differ from the leader.
fn combination(leader: &Changes, best: &Changes, other: &Changes) -> Changes {
    let further = other.iter().filter(|(gene, _)| best.get(gene) == leader.get(gene));
    best.iter().chain(further).map(|(gene, value)| (*gene, *value)).collect()
}

/// Chooses at the larger size between the leader, `steps[0]`, and its rivals.
fn choose(
    trials: &mut Trials<'_>,
    search: &Search<'_>,
    steps: &[Changes],
    sample: Sample<'_>,
) -> Result<Vec<Rated>, Stopped> {
    let space = &trials.plan.space;
    trials.resize(trials.plan.sizes.survivors);
    // Gains are shares of the baseline's loss, which differs at this size.
    let batch = (Condition::Scenario, sample.scenario);
    trials.run(&[], &[batch])?;
    let unit = trials.mean(BASELINE, batch).unwrap_or_else(|_| search.scoring.unit.clone());
    let scoring = &Scoring { unit, ..search.scoring.clone() };
    let winner = &steps[0];
    let mut rivals = rivals_of_leader(space, search, steps);
    rivals.push(winner.clone());
    // The rival that gains most may do harm that a neighboring value avoids.
    let worst = worst_cases(trials, scoring, winner, sample)?;
    let rated = rate(trials, scoring, &rivals, Sample::new(&worst, &[]))?;
    if let Some(boldest) = rated.iter().max_by(|first, second| first.gain.total_cmp(&second.gain)) {
        rivals.extend(next_values(space, &boldest.changes));
    }
    let mut best = entrants(trials, scoring, winner, rivals, sample)?;
    if !rate(trials, scoring, &best, sample)?.iter().any(Rated::is_feasible) {
        best.extend_from_slice(&steps[1..]);
    }
    best.retain(|entrant| !entrant.is_empty());
    let chosen = choose_among(trials, scoring, &best)?;
    if search.leader().is_empty() && (chosen[0].score <= 0.0 || !chosen[0].is_feasible()) {
        return choose_among(trials, scoring, &[]);
    }
    Ok(chosen)
}

/// The candidates that may beat the leader, `steps[0]`, at a larger size: earlier leaders, and itself
/// with other counts, limits and timeouts, since these scale badly.
fn rivals_of_leader(space: &Space, search: &Search<'_>, steps: &[Changes]) -> Vec<Changes> {
    let winner = &steps[0];
    let has_other_count = |rival: &Changes| {
        rival.iter().any(|(gene, value)| {
            winner[gene] != *value && matches!(space.genes[*gene].values[0], Value::Integer(_))
        })
    };
    let mut rivals =
        Vec::from_iter(other_values(space, winner).into_iter().filter(has_other_count));
    rivals.extend(with_wide_timeouts(space, winner));
    rivals.extend(steps.iter().chain([search.leader()]).cloned());
    // The scaled model may have deposed an earlier leader for harm that only the model shows.
    let mut leaders = Vec::from_iter(search.steps.iter().map(|step| step.leader.clone()));
    leaders.dedup();
    rivals.extend(leaders.iter().skip(1).step_by(leaders.len().div_ceil(FINALISTS)).cloned());
    // The choice tries the winner with fewer changes anyway.
    rivals.retain(|rival| rival.iter().any(|(gene, value)| winner.get(gene) != Some(value)));
    rivals.retain(|rival| space.is_valid(rival));
    rivals
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_combination_takes_each_gene_from_the_first_rival_that_changes_it() {
        let leader = Changes::from([(0, 0), (1, 0)]);
        let best = Changes::from([(0, 1), (1, 0)]);
        let other = Changes::from([(0, 2), (2, 5)]);
        assert_eq!(combination(&leader, &best, &other), Changes::from([(0, 1), (1, 0), (2, 5)]));
    }
}
