//! Chooses the winner, takes its needless changes away, and measures the share of each remaining
//! one by ablation.

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_study::outcomes::Stopped;

use super::evolve::Search;
use super::evolve::race::Track;
use super::{Phase, Run};
use crate::genes::space::Changes;
use crate::goals::figures::Figures;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;
use crate::rating::scoring::Scoring;
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Rated, rank, rate, rate_one};

impl Run<'_> {
    /// Chooses among the population. The winner is the baseline only if the search has found nothing
    /// else.
    pub(super) fn choose(&mut self) -> Result<(), Stopped> {
        self.show(Phase::Choosing);
        let finalists = self.within(self.share, |run| {
            let Self { search, trials, guard, .. } = run;
            let track = Track { seeds: &search.choice_seeds(), scoring: search.scoring.clone() };
            let mut entrants = entrants(trials, search);
            entrants
                .extend(guard.last_passed().filter(|passed| !entrants.contains(passed)).cloned());
            choose_among(trials, search, &track, &entrants)
        })?;

        // Without room for a choice, the generations have made it.
        let leader = self.search.population.first().filter(|leader| leader.score > 0.0);
        let leader = leader.cloned().unwrap_or(Rated::BASELINE);
        self.set_winner(finalists.unwrap_or_else(|| vec![leader]))
    }

    /// Takes over the result of a choice. The result gives the winner's figures on the validation
    /// seeds.
    pub(super) fn set_winner(&mut self, finalists: Vec<Rated>) -> Result<(), Stopped> {
        self.front = vec![finalists[0].changes.clone()];
        self.finalists = finalists;
        self.trials.run(&self.front, &[(Condition::Scenario, &self.plan.seeds.validation)])
    }
}

/// The finalists of the generations. Without any, it is the best child that exceeds a limit: the
/// verdict warns of that, and users may prefer it to no gain at all. A collapse is more than a cost,
/// a campaign has stated its limits itself, and a repair has to keep them.
fn entrants(trials: &Trials<'_>, search: &Search<'_>) -> Vec<Changes> {
    let finalists = search.finalists();
    if !finalists.is_empty() || trials.plan.method.has_stated_limits || trials.hazards() > 0 {
        return finalists;
    }

    let batch = (Condition::Scenario, search.member_seeds());
    let score = |changes: &Changes| {
        let [before, after] = [BASELINE, changes].map(|side| trials.mean(side, batch).ok());
        Some(search.scoring.score(&before?, &after?, trials.plan.space.size(changes)))
    };
    let harmless = search.beyond_limits().filter(|child| trials.collapses(child).is_empty());
    let scored =
        harmless.filter_map(|child| Some((score(child).filter(|score| *score > 0.0)?, child)));
    Vec::from_iter(
        scored.max_by(|first, second| first.0.total_cmp(&second.0)).map(|best| best.1.clone()),
    )
}

/// Finds the best of some candidates, and simplifies it. Returns the candidates that were rated in
/// all conditions, the winner first.
pub(crate) fn choose_among(
    trials: &mut Trials<'_>,
    search: &mut Search<'_>,
    track: &Track<'_>,
    candidates: &[Changes],
) -> Result<Vec<Rated>, Stopped> {
    let validation = trials.plan.seeds.validation_sample();
    let sample = Sample { scenario: track.seeds, ..validation };

    // A limit that is exceeded here gets a warning at the verdict. A hazard is known harm.
    let mut finalists = rank(trials, &track.scoring, candidates, sample)?;
    finalists.retain(|finalist| !finalist.fails_hazard());
    let Some(mut winner) = finalists.first().cloned() else {
        return rate(trials, &track.scoring, &[Changes::new()], validation);
    };

    if trials.plan.method.simplifies {
        trials.if_there_is_room(|trials| {
            search.simplify(trials, track, sample.others, &mut winner)
        })?;
    }
    finalists.retain(|finalist| finalist.changes != winner.changes);
    finalists.insert(0, winner);

    // The result gives the figures of all finalists on the validation seeds.
    if !track.seeds.starts_with(validation.scenario) {
        finalists.truncate(1);
    }
    Ok(finalists)
}

/// Sorts the seeds by a `figure` of the baseline's and the candidate's results, the highest first.
fn cases_by(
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
    let mut cases: Vec<(f64, &Seed)> = figures.zip(seeds).collect();
    cases.shared_sort_by(|(first, _), (second, _)| second.total_cmp(first));
    Ok(cases.into_iter().map(|(_, seed)| *seed).collect())
}

/// The seeds on which the winner gains most. The method says how many; without episodes, all.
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

/// The seeds that explain the winner: the validation seeds, or of a large system its
/// [`gainful_cases`]. If a change gains nothing there, the `choice_seeds` are added.
pub(crate) fn cases_for_shares(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Changes,
    choice_seeds: &[Seed],
) -> Result<Vec<Seed>, Stopped> {
    let mut cases = trials.plan.seeds.validation.clone();
    if trials.plan.is_sliced() {
        cases = gainful_cases(trials, scoring, winner, &cases)?;
    }

    let (_, losses) = ablate_each(trials, scoring, winner, &cases)?;
    if losses.iter().any(|loss| *loss <= 0.0) {
        let more: Vec<&Seed> = choice_seeds.iter().filter(|seed| !cases.contains(seed)).collect();
        cases.extend(more);
    }
    Ok(cases)
}

/// Leave-one-out ablation: the winner's gain, and how much of it is lost without each change.
fn ablate_each(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Changes,
    seeds: &[Seed],
) -> Result<(f64, Vec<f64>), Stopped> {
    let sample = Sample::new(seeds, &[]);
    let gain = rate_one(trials, scoring, winner, sample)?.gain;

    let parts = trials.plan.space.without_each(winner);
    let reduced = rate(trials, scoring, &parts, sample)?;
    Ok((gain, reduced.iter().map(|rest| gain - rest.gain).collect()))
}

/// For each change of the winner, its share of the gain: what is lost without it, scaled so that
/// the shares add up to 1.
pub(crate) fn shares(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Changes,
    seeds: &[Seed],
) -> Result<Vec<f64>, Stopped> {
    let (gain, losses) = ablate_each(trials, scoring, winner, seeds)?;

    // No change counts for more than the whole gain. Without it, its partner may do much harm,
    // which says nothing about the gain.
    let losses: Vec<f64> = losses.iter().map(|loss| loss.min(gain).max(0.0)).collect();
    let total: f64 = losses.iter().sum();
    Ok(losses.iter().map(|loss| if total > 0.0 { loss / total } else { 0.0 }).collect())
}
