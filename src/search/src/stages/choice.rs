//! Chooses the winner on validation seeds, removes the changes that it does not need, and measures
//! what each remaining one gives.

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_study::outcomes::Stopped;

use super::evolve::Search;
use super::{Phase, Run};
use crate::genes::space::{Changes, Space, without_each};
use crate::goals::figures::Figures;
use crate::plan::budget::FINALISTS;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Rated, rank, rate, rate_one};

/// [`give_same_runs`] splits the seeds into so many batches, to stop at the first difference.
const SAME_RUNS_LOOKS: usize = 6;

impl Run<'_> {
    /// Chooses among the population. The winner is the baseline only if the search has found nothing
    /// else.
    pub(super) fn choose(&mut self) -> Result<(), Stopped> {
        self.show(Phase::Choosing, self.later_trials());
        let Search { scoring, population, .. } = &self.search;
        let promising = population.iter().filter(|member| member.score > 0.0).take(FINALISTS);
        let candidates = Vec::from_iter(promising.map(|member| member.changes.clone()));
        let finalists = choose_among(&mut self.trials, scoring, &candidates)?;
        self.set_finalists(finalists);
        Ok(())
    }
}

/// Finds the best of some candidates, and removes the changes that it does not need. Of values that
/// give the same runs, it takes the nearest to the baseline's. Returns all that was rated
/// in all conditions, the winner first.
pub(crate) fn choose_among(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    candidates: &[Changes],
) -> Result<Vec<Rated>, Stopped> {
    let space = &trials.plan.space;
    let sample = trials.plan.seeds.validation_sample();
    if candidates.is_empty() {
        return rate(trials, scoring, &[Changes::new()], sample);
    }
    let mut finalists = rank(trials, scoring, candidates, sample)?;
    loop {
        let winner = finalists[0].clone();
        let Removable { worth_trying, needed } =
            removable_changes(trials, scoring, &winner, sample.scenario)?;
        // Removing all needless changes at once takes one run of the cases, not one for each
        // change.
        if !needed.is_empty() && needed != winner.changes && space.is_valid(&needed) {
            let rated = rate_one(trials, scoring, &needed, sample)?;
            if rated.is_no_worse_than(&winner) {
                finalists.insert(0, rated);
                continue;
            }
        }
        let reduced = rate(trials, scoring, &worth_trying, Sample { others: &[], ..sample })?;
        match simplify(trials, space, scoring, &winner, &reduced, sample)? {
            Some(simpler) => finalists.insert(0, simpler),
            None => break,
        }
    }
    while let Some(milder) = milder_twin(trials, scoring, &finalists[0], sample)? {
        finalists.retain(|finalist| finalist.changes != milder.changes);
        finalists.insert(0, milder);
    }
    Ok(finalists)
}

/// The winner with one value a step nearer to the baseline's, if users get the same runs from it.
fn milder_twin(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Rated,
    sample: Sample<'_>,
) -> Result<Option<Rated>, Stopped> {
    let space = &trials.plan.space;
    for (&gene, &value) in &winner.changes {
        let Some(milder) = space.genes[gene].step_to_baseline(value) else { continue };
        let mut twin = winner.changes.clone();
        twin.insert(gene, milder);
        if space.is_valid(&twin)
            && give_same_runs(trials, [&winner.changes, &twin], sample.scenario)?
        {
            let rated = rate_one(trials, scoring, &twin, sample)?;
            if rated.is_no_worse_than(winner) {
                return Ok(Some(rated));
            }
        }
    }
    Ok(None)
}

/// Whether two candidates do the same to users on all seeds. Most differ on the first few.
fn give_same_runs(
    trials: &mut Trials<'_>,
    candidates: [&Changes; 2],
    seeds: &[Seed],
) -> Result<bool, Stopped> {
    for some in seeds.chunks(seeds.len().div_ceil(SAME_RUNS_LOOKS).max(1)) {
        trials.run(&candidates.map(Clone::clone), &[(Condition::Scenario, some)])?;
        for seed in some {
            let [first, second] =
                candidates.map(|changes| Some(&trials.reading(changes, *seed)?.impact));
            if first != second {
                return Ok(false);
            }
        }
    }
    Ok(true)
}

/// Sorts the seeds by a `figure` of the baseline's and the candidate's results, the highest first.
pub(crate) fn cases_by(
    trials: &mut Trials<'_>,
    candidate: &Changes,
    seeds: &[Seed],
    figure: impl Fn(&Figures, &Figures) -> f64,
) -> Result<Vec<Seed>, Stopped> {
    let batch = (Condition::Scenario, seeds);
    trials.run(std::slice::from_ref(candidate), &[batch])?;
    let [Ok(before), Ok(after)] = [BASELINE, candidate].map(|side| trials.figures(side, batch))
    else {
        return Ok(seeds.to_vec());
    };
    let figures = before.iter().zip(&after).map(|(before, after)| figure(before, after));
    let mut cases = Vec::from_iter(figures.zip(seeds));
    cases.shared_sort_by(|(first, _), (second, _)| second.total_cmp(first));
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
    let one_in = trials.plan.method.gainful_one_in;
    if one_in == 1 {
        return Ok(seeds.to_vec());
    }
    let mut cases = cases_by(trials, winner, seeds, |before, after| scoring.gain(before, after))?;
    cases.truncate(seeds.len().div_ceil(one_in));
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
    let (_, losses) = lost_without_each(trials, scoring, winner, &cases)?;
    Ok(if losses.iter().all(|loss| *loss > 0.0) { cases } else { seeds.to_vec() })
}

/// Which of a winner's changes may be needless, judged on the [`gainful_cases`] alone.
struct Removable {
    /// The winner with only the changes that gain more than their own price.
    needed: Changes,
    /// The winner without one change, for each change whose removal might not lower the score. That
    /// assumes the best: that all harm and costs go away with it.
    worth_trying: Vec<Changes>,
}

fn removable_changes(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Rated,
    seeds: &[Seed],
) -> Result<Removable, Stopped> {
    let space = &trials.plan.space;
    let mut needed = winner.changes.clone();
    let reduced = without_each(&needed);
    let cases = gainful_cases(trials, scoring, &needed, seeds)?;
    let figures = match trials.mean(&needed, (Condition::Scenario, seeds)) {
        Ok(figures) if cases.len() < seeds.len() => figures,
        _ => return Ok(Removable { needed, worth_trying: reduced }),
    };
    let price = |changes: &Changes| scoring.price_of_change(&figures) * space.size(changes);
    let (_, losses) = lost_without_each(trials, scoring, &needed, &cases)?;
    let mut worth_trying = Vec::new();
    for (rest, loss) in reduced.into_iter().zip(losses) {
        let earned = loss * cases.len() as f64 / seeds.len() as f64;
        if earned <= price(&winner.changes) - price(&rest) {
            needed.retain(|gene, _| rest.contains_key(gene));
        }
        if winner.gain - earned - price(&rest) >= winner.score {
            worth_trying.push(rest);
        }
    }
    Ok(Removable { needed, worth_trying })
}

/// The winner's gain, and how much of it is lost without each change.
fn lost_without_each(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Changes,
    seeds: &[Seed],
) -> Result<(f64, Vec<f64>), Stopped> {
    // Shares ignore the prices of weaknesses, which measure harm and not gain.
    let scoring = &Scoring { weaknesses: Vec::new(), ..scoring.clone() };
    let sample = Sample::new(seeds, &[]);
    let gain = rate_one(trials, scoring, winner, sample)?.gain;
    let reduced = rate(trials, scoring, &without_each(winner), sample)?;
    Ok((gain, reduced.iter().map(|rest| gain - rest.gain).collect()))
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
    let keeps_score = |simpler: &Rated| {
        simpler.score >= winner.score
            && !simpler.changes.is_empty()
            && space.is_valid(&simpler.changes)
    };
    let mut promising: Vec<&Rated> =
        reduced.iter().filter(|simpler| keeps_score(simpler)).collect();
    promising.shared_sort_by(|first, second| first.order(second));
    if trials.plan.method.removes_at_once && promising.len() > 1 {
        let mut needed = winner.changes.clone();
        needed.retain(|gene, _| promising.iter().all(|simpler| simpler.changes.contains_key(gene)));
        if space.is_valid(&needed) {
            let rated = rate_one(trials, scoring, &needed, sample)?;
            if keeps_score(&rated) && rated.violation <= winner.violation {
                return Ok(Some(rated));
            }
        }
    }
    for candidate in promising {
        let rated = rate_one(trials, scoring, &candidate.changes, sample)?;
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
    let (gain, losses) = lost_without_each(trials, scoring, winner, seeds)?;
    // No change counts for more than the whole gain. Without it, its partner may do much harm,
    // which says nothing about the gain.
    let losses: Vec<f64> = losses.iter().map(|loss| loss.min(gain).max(0.0)).collect();
    let total: f64 = losses.iter().sum();
    Ok(losses.iter().map(|loss| if total > 0.0 { loss / total } else { 0.0 }).collect())
}
