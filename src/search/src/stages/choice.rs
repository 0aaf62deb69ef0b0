//! Chooses the winner, prunes its needless changes by backward elimination, and measures the share
//! of each remaining one by ablation.

use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_study::outcomes::Stopped;

use super::{Phase, Run};
use crate::genes::space::Changes;
use crate::goals::figures::Figures;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;
use crate::rating::scoring::{REMEDY_PRICE, Scoring};
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Rated, rank, rate, rate_one};

/// The most batches into which [`give_same_runs`] splits the seeds, so that it can stop early.
const SAME_RUNS_LOOKS: usize = 6;

impl Run<'_> {
    /// Chooses among the population. The winner is the baseline only if the search has found nothing
    /// else.
    pub(super) fn choose(&mut self) -> Result<(), Stopped> {
        self.show(Phase::Choosing);
        let finalists = self.within(self.share, |run| {
            let Self { plan, search, trials, .. } = run;
            if plan.sizes.are_scaled() {
                super::survivors::choose(trials, search)
            } else {
                choose_among(trials, &search.scoring, &search.finalists(), &search.choice_seeds())
            }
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

/// Finds the best of some candidates, and removes the changes that it does not need. Of values that
/// give the same runs, it takes the nearest to the baseline's. Returns the candidates that were
/// rated in all conditions, the winner first.
pub(crate) fn choose_among(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    candidates: &[Changes],
    seeds: &[Seed],
) -> Result<Vec<Rated>, Stopped> {
    let validation = trials.plan.seeds.validation_sample();
    let sample = Sample { scenario: seeds, ..validation };

    // A limit that is exceeded here gets a warning at the verdict. A hazard is known harm.
    let mut finalists = rank(trials, scoring, candidates, sample)?;
    finalists.retain(|finalist| !finalist.fails_hazard());
    if finalists.is_empty() {
        return rate(trials, scoring, &[Changes::new()], validation);
    }

    // Pruning repeats, since removing one change can make another needless. Each step leaves a
    // winner, so it can stop after any.
    trials.if_there_is_room(|trials| {
        for step in [prune, milder_twin] {
            while let Some(better) = step(trials, scoring, &finalists[0], sample)? {
                finalists.retain(|finalist| finalist.changes != better.changes);
                finalists.insert(0, better);
            }
        }
        Ok(())
    })?;

    // The result gives the figures of all finalists on the validation seeds.
    if !seeds.starts_with(validation.scenario) {
        finalists.truncate(1);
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
    for batch in seeds.chunks(seeds.len().div_ceil(SAME_RUNS_LOOKS).max(1)) {
        trials.run(&candidates.map(Clone::clone), &[(Condition::Scenario, batch)])?;
        for seed in batch {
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
    if trials.plan.sizes.are_scaled() {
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

/// One round of backward elimination: the winner with fewer changes, if that scores no lower on the
/// sample and violates the constraints no more. Only changes that do not earn their price in the
/// [`gainful_cases`] are tried.
fn prune(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    winner: &Rated,
    sample: Sample<'_>,
) -> Result<Option<Rated>, Stopped> {
    let plan = trials.plan;
    let changes = &winner.changes;
    let validation = &plan.seeds.validation[..];
    let seeds = if sample.scenario.starts_with(validation) { validation } else { sample.scenario };
    let cases = gainful_cases(trials, scoring, changes, seeds)?;
    let (_, losses) = ablate_each(trials, scoring, changes, &cases)?;

    // A change is doubtful if the gain that depends on it does not cover what its removal may save.
    let mut doubtful = Vec::new();
    for (&gene, loss) in changes.keys().zip(losses) {
        let rest = plan.space.without(changes, gene);
        // The ablation may have run only some of the seeds. The others count as gaining nothing.
        let earned = loss * cases.len() as f64 / seeds.len() as f64;
        let price = REMEDY_PRICE * (plan.space.size(changes) - plan.space.size(&rest));

        // The rest of the winner's score is the price of what it uses, which may go with a change.
        let other_prices = winner.gain - winner.score - REMEDY_PRICE * plan.space.size(changes);
        if earned <= price + other_prices.max(0.0) {
            doubtful.push((earned - price, gene));
        }
    }
    doubtful.shared_sort_by(|(first, _), (second, _)| first.total_cmp(second));

    // Removing all at once takes one run of the cases, not one for each change.
    let without = |changes: Changes, (_, gene): &(f64, usize)| plan.space.without(&changes, *gene);
    let needed = doubtful.iter().fold(changes.clone(), without);
    if let Some(simplest) = rate_if_no_worse(trials, scoring, &needed, winner, sample)? {
        return Ok(Some(simplest));
    }

    // Two changes that replace each other both look needless. So they now go one at a time, the
    // least useful first.
    let mut simplest: Option<Rated> = None;
    for change in &doubtful {
        let best = simplest.as_ref().unwrap_or(winner);
        let simpler = without(best.changes.clone(), change);
        simplest = rate_if_no_worse(trials, scoring, &simpler, best, sample)?.or(simplest);
    }
    Ok(simplest)
}

/// Rates a part of the `best` candidate; `None` if it is empty, not smaller, invalid or worse.
fn rate_if_no_worse(
    trials: &mut Trials<'_>,
    scoring: &Scoring,
    part: &Changes,
    best: &Rated,
    sample: Sample<'_>,
) -> Result<Option<Rated>, Stopped> {
    if part.is_empty() || *part == best.changes || !trials.plan.space.is_valid(part) {
        return Ok(None);
    }

    // The other conditions and the hazards run only for a part that holds up in the scenario.
    if !rate_one(trials, scoring, part, Sample { others: &[], ..sample })?.is_no_worse_than(best) {
        return Ok(None);
    }

    let rated = rate_one(trials, scoring, part, sample)?;
    Ok(rated.is_no_worse_than(best).then_some(rated))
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
