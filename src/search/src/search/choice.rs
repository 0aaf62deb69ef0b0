//! Chooses the winner on validation seeds, removes the changes that it does not need, and measures
//! what each remaining one gives.

use hms_machine::Seed;

use super::conditions::Condition;
use super::rating::{Rated, Sample, rank, rate};
use super::scoring::Scoring;
use super::trials::{BASELINE, Trials};
use crate::evaluation::Stopped;
use crate::evaluation::figures::Figures;
use crate::genes::space::{Changes, Space, without_each};

/// The best candidates of the search that compete.
pub(crate) const FINALISTS: usize = 3;
/// One in so many episodes holds most of a gain.
const GAINFUL_ONE_IN: usize = 3;

/// Chooses among the population. The winner is the baseline only if the search has found nothing
/// else. Returns all that was rated in all conditions, the winner first.
pub(crate) fn choose(
    trials: &mut Trials<'_>,
    space: &Space,
    scoring: &Scoring,
    population: &[Rated],
    sample: Sample<'_>,
) -> Result<Vec<Rated>, Stopped> {
    let promising = population.iter().filter(|one| one.score > 0.0).take(FINALISTS);
    let candidates: Vec<Changes> = promising.map(|one| one.changes.clone()).collect();
    among(trials, space, scoring, &candidates, sample)
}

/// The same among these candidates.
pub(crate) fn among(
    trials: &mut Trials<'_>,
    space: &Space,
    scoring: &Scoring,
    candidates: &[Changes],
    sample: Sample<'_>,
) -> Result<Vec<Rated>, Stopped> {
    if candidates.is_empty() {
        return rate(trials, scoring, &[Changes::new()], sample);
    }
    let mut finalists = rank(trials, scoring, candidates, sample)?;
    loop {
        let winner = finalists[0].clone();
        let Doubts { doubtful, needed } = doubts(trials, scoring, &winner, sample.scenario)?;
        // This takes one run of all cases, in place of one for each change.
        if !needed.is_empty() && needed != winner.changes && space.is_valid(&needed) {
            let rated = rate(trials, scoring, &[needed], sample)?.remove(0);
            if rated.score >= winner.score && rated.violation <= winner.violation {
                finalists.insert(0, rated);
                continue;
            }
        }
        let reduced = rate(trials, scoring, &doubtful, Sample { others: &[], ..sample })?;
        match simplify(trials, space, scoring, &winner, &reduced, sample)? {
            Some(simpler) => finalists.insert(0, simpler),
            None => return Ok(finalists),
        }
    }
}

/// The seeds by a figure of the baseline and a candidate, the highest first.
pub(crate) fn cases_by(
    trials: &mut Trials<'_>,
    candidate: &Changes,
    seeds: &[Seed],
    figure: impl Fn(&Figures, &Figures) -> f64,
) -> Result<Vec<Seed>, Stopped> {
    let batch = (Condition::Scenario, seeds);
    trials.run(std::slice::from_ref(candidate), &[batch])?;
    let [Ok(before), Ok(after)] = [BASELINE, candidate].map(|one| trials.figures(one, batch))
    else {
        return Ok(seeds.to_vec());
    };
    let figures = before.iter().zip(&after).map(|(before, after)| figure(before, after));
    let mut cases = Vec::from_iter(figures.zip(seeds));
    cases.sort_by(|one, other| other.0.total_cmp(&one.0));
    Ok(cases.into_iter().map(|(_, seed)| *seed).collect())
}

/// The seeds on which the winner is run without each of its changes: of a large system's episodes
/// those in which it gains most, and otherwise all.
fn gainful_cases(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Changes,
    seeds: &[Seed],
) -> Result<Vec<Seed>, Stopped> {
    let settings = &trials.problem.settings;
    if !(settings.sizes.are_scaled() && settings.has_episodes) {
        return Ok(seeds.to_vec());
    }
    let mut cases = cases_by(trials, winner, seeds, |before, after| scoring.gain(before, after))?;
    cases.truncate(seeds.len().div_ceil(GAINFUL_ONE_IN));
    Ok(cases)
}

/// The seeds that explain the winner: the [`gainful_cases`], or all if a change gains nothing there.
pub(crate) fn cases_for_shares(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Changes,
    seeds: &[Seed],
) -> Result<Vec<Seed>, Stopped> {
    let cases = gainful_cases(trials, scoring, winner, seeds)?;
    let (_, losses) = losses(trials, scoring, winner, &cases)?;
    Ok(if losses.iter().all(|loss| *loss > 0.0) { cases } else { seeds.to_vec() })
}

/// What the [`gainful_cases`] say of a winner's changes.
struct Doubts {
    /// The changes that earn their own price there.
    needed: Changes,
    /// The winner without each change, except those that also earn all of its harm and costs.
    doubtful: Vec<Changes>,
}

fn doubts(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Rated,
    seeds: &[Seed],
) -> Result<Doubts, Stopped> {
    let space = &trials.problem.space;
    let mut needed = winner.changes.clone();
    let reduced = without_each(&needed);
    let cases = gainful_cases(trials, scoring, &needed, seeds)?;
    let figures = match trials.mean(&needed, (Condition::Scenario, seeds)) {
        Ok(figures) if cases.len() < seeds.len() => figures,
        _ => return Ok(Doubts { needed, doubtful: reduced }),
    };
    let price = |changes: &Changes| scoring.price_of_change(&figures) * space.size(changes);
    let (_, losses) = losses(trials, scoring, &needed, &cases)?;
    let mut doubtful = Vec::new();
    for (rest, loss) in reduced.into_iter().zip(losses) {
        let earned = loss * cases.len() as f64 / seeds.len() as f64;
        if earned <= price(&winner.changes) - price(&rest) {
            needed.retain(|gene, _| rest.contains_key(gene));
        }
        if winner.gain - earned - price(&rest) >= winner.score {
            doubtful.push(rest);
        }
    }
    Ok(Doubts { needed, doubtful })
}

/// The winner's gain, and how much of it is lost without each change.
fn losses(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Changes,
    seeds: &[Seed],
) -> Result<(f64, Vec<f64>), Stopped> {
    // They are no part of a gain.
    let scoring = &Scoring { weaknesses: Vec::new(), ..scoring.clone() };
    let sample = Sample::new(seeds, &[]);
    let gain = rate(trials, scoring, std::slice::from_ref(winner), sample)?[0].gain;
    let reduced = rate(trials, scoring, &without_each(winner), sample)?;
    Ok((gain, reduced.iter().map(|one| gain - one.gain).collect()))
}

/// The best of the `reduced` candidates that scores no lower than the winner, and violates no more
/// constraints.
fn simplify(
    trials: &mut Trials<'_>,
    space: &Space,
    scoring: &Scoring,
    winner: &Rated,
    reduced: &[Rated],
    sample: Sample<'_>,
) -> Result<Option<Rated>, Stopped> {
    let keeps_score = |one: &&Rated| {
        one.score >= winner.score && !one.changes.is_empty() && space.is_valid(&one.changes)
    };
    let mut promising: Vec<&Rated> = reduced.iter().filter(keeps_score).collect();
    promising.sort_by(|one, other| one.order(other));
    // A round at the larger size is costly, so all needless changes are first removed at once.
    if trials.problem.settings.sizes.are_scaled() && promising.len() > 1 {
        let mut needed = winner.changes.clone();
        needed.retain(|gene, _| promising.iter().all(|one| one.changes.contains_key(gene)));
        if space.is_valid(&needed) {
            let rated = rate(trials, scoring, &[needed], sample)?.remove(0);
            if keeps_score(&&rated) && rated.violation <= winner.violation {
                return Ok(Some(rated));
            }
        }
    }
    for candidate in promising {
        let rated =
            rate(trials, scoring, std::slice::from_ref(&candidate.changes), sample)?.remove(0);
        if rated.violation <= winner.violation {
            return Ok(Some(rated));
        }
    }
    Ok(None)
}

/// For each change of the winner, its share of the gain: what is lost without it, scaled so that
/// the shares add up to 1.
pub(crate) fn shares(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Changes,
    seeds: &[Seed],
) -> Result<Vec<f64>, Stopped> {
    let (gain, losses) = losses(trials, scoring, winner, seeds)?;
    // No change counts for more than the whole gain. Without it, its partner may do much harm,
    // which says nothing about the gain.
    let losses: Vec<f64> = losses.iter().map(|loss| loss.min(gain).max(0.0)).collect();
    let total: f64 = losses.iter().sum();
    Ok(losses.iter().map(|loss| if total > 0.0 { loss / total } else { 0.0 }).collect())
}

/// The winner without the changes that make it collapse where the baseline recovers; `None` if no
/// trial so far has shown that.
pub(crate) fn drop_collapsing(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Changes,
    sample: Sample<'_>,
) -> Result<Option<Rated>, Stopped> {
    let (mut kept, mut hazards) = (None::<Rated>, Vec::new());
    loop {
        let changes = kept.as_ref().map_or(winner, |one| &one.changes);
        let found = trials.real_collapses(changes)?;
        if found.is_empty() {
            return Ok(kept);
        }
        hazards.extend(found);
        let mut reduced = without_each(changes);
        reduced.retain(|one| trials.problem.space.is_valid(one));
        let mut best = (usize::MAX, Changes::new());
        for one in rank(trials, scoring, &reduced, Sample { others: &[], ..sample })? {
            let collapses = trials.at(trials.problem.settings.sizes.verdict, |trials| {
                trials.collapses_in(&one.changes, &hazards)
            })?;
            if collapses < best.0 {
                best = (collapses, one.changes);
            }
        }
        kept = rate(trials, scoring, &[best.1], sample)?.pop();
    }
}
