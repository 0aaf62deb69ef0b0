//! Polishing: a local search that takes single steps from the best candidate until none gains.
//!
//! The remedies take turns. The steps of one race against the best candidate, and each that wins
//! replaces it. Unless that changes little, all remedies get another turn. A repair takes many trials, so the steps that would
//! win but are not feasible wait for it until no other gains.
//!
//! **Contract.** A step has to gain more than its price and the noise. The burden of proof is on a
//! change, so a smaller candidate only has to score as high, and a milder one needs no price. The
//! score never falls, and polishing can stop after any step.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use hms_evolve::algorithms::mixing::Remedies;
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_study::outcomes::Stopped;

use super::Search;
use super::race::{CASES_GROWTH, LEAD_MIN, OPTIMISM, Track, noise};
use super::repair::Mending;
use crate::genes::space::Changes;
use crate::plan::budget::FINALISTS;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;
use crate::rating::scoring::REMEDY_PRICE;
use crate::rating::trials::{BASELINE, Trials};
use crate::rating::{Rated, rate_one};

/// The population gets one search seed for so many trials of the generations. The more steps
/// are tried, the more seeds it takes to keep out the lucky ones.
const TRIALS_PER_SEED: usize = 20;
/// All remedies get another turn once the gain has moved by this share of the baseline's loss.
const SHIFT_MIN: f64 = 2.0 * REMEDY_PRICE;
/// A candidate with more changes first loses them in halves, quarters and so on.
const CHANGES_FEW: usize = 10;

/// The best step of some remedies that is ahead, but is not feasible. It has one repair at most, and
/// is `None` from then on.
struct Blocked {
    origin: Changes,
    step: Changes,
    lead: f64,
}

/// Whose steps are taken.
enum Subject<'s> {
    /// The leader of the population, in all directions.
    Leader {
        /// Each step runs at least so many cases.
        first_cases: usize,
        blocked: BTreeMap<BTreeSet<usize>, Option<Blocked>>,
        /// The remedies whose steps have changed no run.
        idle: BTreeSet<usize>,
    },
    /// Another candidate, only towards fewer, milder and wider changes. It has to keep the limits no worse
    /// than before, on these seeds of the other conditions too.
    Finalist { best: &'s mut Rated, others: &'s [Seed] },
}

impl Search<'_> {
    /// Polishes the leader until no step gains. The turns up to each new one count as a generation.
    /// After a rejection, it begins with the `guilty` changes.
    pub(crate) fn polish(
        &mut self,
        trials: &mut Trials<'_>,
        guilty: Option<&Changes>,
    ) -> Result<(), Stopped> {
        let budget = self.plan.search_trials as usize;
        self.population.truncate(FINALISTS);
        self.use_seeds(trials, budget / TRIALS_PER_SEED)?;

        // Prices are shares of the baseline's loss, which more seeds tell better.
        if let Ok(unit) = trials.mean(BASELINE, (Condition::Scenario, self.active_seeds())) {
            let before = std::mem::replace(&mut self.scoring.unit, unit);
            self.rate_population(trials).inspect_err(|_| self.scoring.unit = before)?;
        }
        self.update_blame(trials);

        let leader = self.leader();
        let gifts = self.donors.for_leader(&self.remedies, leader);
        let genes = guilty.into_iter().flat_map(Changes::keys).chain(leader.keys());
        let genes = genes.chain(gifts.iter().flat_map(|gift| gift.changes.keys()));
        let mut others: Vec<usize> = (0..self.remedies.count()).collect();
        let promise = |remedy: &usize| self.remedies.promise(leader, *remedy);
        others.shared_sort_by(|first, second| promise(second).total_cmp(&promise(first)));

        let mut seen = BTreeSet::new();
        let order = genes.map(|gene| self.remedies.remedy_of(*gene)).chain(others);
        let order = order.filter(|remedy| seen.insert(*remedy)).collect();

        // A step may gain in a few cases only, so all steps together begin with as many trials as
        // the generations had.
        let count = |remedy| self.remedies.steps(leader, remedy, &gifts).len();
        let steps: usize = (0..self.remedies.count()).map(count).sum();
        let fewest = self.plan.settings.first_seeds() as usize;
        let first_cases = (budget / steps.max(1)).clamp(fewest, CASES_GROWTH * fewest);
        let subject =
            &mut Subject::Leader { first_cases, blocked: BTreeMap::new(), idle: BTreeSet::new() };
        self.take_turns(trials, &self.track(), subject, order)
    }

    /// Takes only the steps from a candidate that remove, soften or widen a change, on other seeds than
    /// those of the population. It never takes the last change away.
    pub(crate) fn simplify(
        &mut self,
        trials: &mut Trials<'_>,
        track: &Track<'_>,
        others: &[Seed],
        best: &mut Rated,
    ) -> Result<(), Stopped> {
        let batch = (Condition::Scenario, track.seeds);
        if [BASELINE, &best.changes].into_iter().any(|side| trials.mean(side, batch).is_err()) {
            return Ok(());
        }

        let order = self.remedies.differing(&best.changes, BASELINE).into_iter().collect();
        let subject = &mut Subject::Finalist { best, others };
        self.remove_in_halves(trials, track, subject)?;
        self.take_turns(trials, track, subject, order)
    }

    /// Simplifies the leader, so that the gate and its repairs meet no needless change.
    pub(crate) fn simplify_leader(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let mut simplest = self.population[0].clone();
        let parent = self.positions[&simplest.changes] as u64;
        self.simplify(trials, &self.track(), self.other_seeds(), &mut simplest)?;

        self.remember(simplest.changes.clone(), [Some(parent), None], "polish");
        self.crown(simplest);
        self.share_population();
        Ok(())
    }

    fn best<'s>(&'s self, subject: &'s Subject<'_>) -> &'s Rated {
        match subject {
            Subject::Leader { .. } => &self.population[0],
            Subject::Finalist { best, .. } => best,
        }
    }

    /// Another optimizer may change most genes, of which few matter.
    fn remove_in_halves(
        &mut self,
        trials: &mut Trials<'_>,
        track: &Track<'_>,
        subject: &mut Subject<'_>,
    ) -> Result<(), Stopped> {
        let mut size = self.best(subject).changes.len() / 2;
        while size > 1 && self.best(subject).changes.len() > CHANGES_FEW {
            let changes = &self.best(subject).changes;
            let mut genes: Vec<usize> = changes.keys().copied().collect();
            genes.shared_sort_by_key(|gene| self.remedies.remedy_of(*gene));

            let without = |part: &[usize]| {
                let mut rest = changes.clone();
                rest.retain(|gene, _| !part.contains(gene));
                self.space.valid_part(&rest)
            };
            let steps = genes.chunks(size).map(without).collect();
            self.take_steps(trials, track, subject, steps)?;
            size /= 2;
        }
        Ok(())
    }

    fn take_turns(
        &mut self,
        trials: &mut Trials<'_>,
        track: &Track<'_>,
        subject: &mut Subject<'_>,
        order: Vec<usize>,
    ) -> Result<(), Stopped> {
        let mut open = VecDeque::from(order.clone());
        let mut gain_at_last_turns = self.best(subject).gain;
        loop {
            let before = self.best(subject).clone();
            let remedy = open.pop_front();
            match remedy {
                Some(remedy) => self.take_turn(trials, track, subject, remedy)?,
                None if self.repair_next(trials, subject)? => {}
                None => return Ok(()),
            }

            let after = self.best(subject);
            if after.changes == before.changes {
                continue;
            }

            // Small steps give the other remedies nothing new to meet, until they add up.
            if (after.gain - gain_at_last_turns).abs() >= SHIFT_MIN {
                gain_at_last_turns = after.gain;
                let closed = order.iter().filter(|other| !open.contains(other));
                open.extend(closed.collect::<Vec<_>>());
            } else if let Some(remedy) = remedy {
                open.push_front(remedy);
            }
            if matches!(subject, Subject::Leader { .. }) {
                self.share_population();
                self.record_step(trials);
            }
        }
    }

    fn take_turn(
        &mut self,
        trials: &mut Trials<'_>,
        track: &Track<'_>,
        subject: &mut Subject<'_>,
        remedy: usize,
    ) -> Result<(), Stopped> {
        let steps = match subject {
            Subject::Finalist { best, .. } => self.remedies.simpler(&best.changes, remedy),
            Subject::Leader { idle, .. } if idle.contains(&remedy) => return Ok(()),
            Subject::Leader { .. } => {
                self.update_blame(trials);
                let gifts = self.donors.for_leader(&self.remedies, self.leader());
                self.remedies.steps(self.leader(), remedy, &gifts)
            }
        };

        // With stated faults all cases are alike, so a few show that a new remedy does nothing at all.
        let is_new = self.remedies.part(&self.best(subject).changes, remedy).is_empty();
        if is_new
            && self.space.scenario.episodes.is_none()
            && !self.acting_remedies().contains(&remedy)
        {
            let was_tried = self.effects.keys().any(|(tried, _)| *tried == remedy);
            let fewest = if was_tried { 1 } else { self.plan.settings.first_seeds() as usize };
            let ahead =
                self.ahead_after(trials, track, subject, steps.clone(), &[(fewest, 0.0)])?;
            if let Subject::Leader { idle, .. } = subject
                && ahead.is_empty()
                && !self.acting_remedies().contains(&remedy)
            {
                idle.insert(remedy);
                return Ok(());
            }
        }
        self.take_steps(trials, track, subject, steps)
    }

    /// Keeps a step from the leader for a later repair, unless its remedies have a better one.
    fn put_off(&self, subject: &mut Subject<'_>, step: &Changes, lead: f64) {
        let Subject::Leader { blocked, .. } = subject else { return };
        let new = || Blocked { origin: self.leader().clone(), step: step.clone(), lead };
        let remedies = self.remedies.differing(step, self.leader());
        if let Some(known) = blocked.entry(remedies).or_insert_with(|| Some(new()))
            && known.lead < lead
        {
            *known = new();
        }
    }

    /// Repairs the blocked step with the greatest lead, if it still has one. Returns whether
    /// polishing goes on. These repairs are no single steps, so it ends well if they have no room.
    fn repair_next(
        &mut self,
        trials: &mut Trials<'_>,
        subject: &mut Subject<'_>,
    ) -> Result<bool, Stopped> {
        let Subject::Leader { blocked, .. } = subject else { return Ok(false) };
        let lead = |slot: &Option<Blocked>| slot.as_ref().map_or(f64::MIN, |blocked| blocked.lead);
        let next =
            blocked.values_mut().max_by(|first, second| lead(first).total_cmp(&lead(second)));
        let Some(Blocked { origin, step, .. }) = next.and_then(Option::take) else {
            return Ok(false);
        };

        let leader = self.population[0].clone();
        let step = rebased(&step, &origin, &leader.changes);
        let Some(step) = step.filter(|step| self.space.is_valid(step)) else { return Ok(true) };
        let end = trials.if_there_is_room(|trials| {
            let all_cases = Sample::new(self.active_seeds(), &[]);
            let rated = rate_one(trials, &self.scoring, &step, all_cases)?;
            self.remember(
                step.clone(),
                [Some(self.positions[&leader.changes] as u64), None],
                "polish",
            );
            if rated.score < leader.score + REMEDY_PRICE {
                return Ok(());
            }
            self.adopt_whole(trials, &step, Mending::SoftenOrDrop)
        })?;
        Ok(end.is_some() || *self.leader() != leader.changes)
    }

    /// Races some steps from the best candidate. Those that are ahead after the first rounds go on
    /// one by one, each from the candidate that is the best by then.
    fn take_steps(
        &mut self,
        trials: &mut Trials<'_>,
        track: &Track<'_>,
        subject: &mut Subject<'_>,
        steps: Vec<Changes>,
    ) -> Result<(), Stopped> {
        let origin = self.best(subject).changes.clone();
        let fewest = self.plan.settings.first_seeds() as usize;
        let first = match subject {
            Subject::Leader { first_cases, .. } => *first_cases,
            Subject::Finalist { .. } => fewest,
        };
        let rounds = [first, (CASES_GROWTH * fewest).max(2 * first)].into_iter().zip(OPTIMISM);
        let rounds: Vec<_> = rounds.chain([(track.seeds.len() / 2, 0.0)]).collect();

        for step in self.ahead_after(trials, track, subject, steps, &rounds[..2])? {
            let step = rebased(&step, &origin, &self.best(subject).changes);
            let step = Vec::from_iter(step.filter(|step| self.space.is_valid(step)));
            for step in self.ahead_after(trials, track, subject, step, &rounds)? {
                self.take_if_better(trials, track, subject, &step)?;
            }
        }
        Ok(())
    }

    /// The steps that are not behind after these rounds of so many cases and so much optimism, the
    /// best first.
    fn ahead_after(
        &mut self,
        trials: &mut Trials<'_>,
        track: &Track<'_>,
        subject: &mut Subject<'_>,
        mut steps: Vec<Changes>,
        rounds: &[(usize, f64)],
    ) -> Result<Vec<Changes>, Stopped> {
        let best = self.best(subject).changes.clone();
        let mut seen = BTreeSet::from([best.clone(), Changes::new()]);
        steps.retain(|step| seen.insert(step.clone()));
        if steps.is_empty() {
            return Ok(steps);
        }

        let pairs = steps.iter().map(|step| [step.clone(), best.clone()]).collect();
        let mut entrants = self.enter(trials, track, pairs);
        for entrant in &mut entrants {
            if self.remedies.is_milder(&entrant.child, &best) {
                entrant.price = 0.0;
            }
        }

        let is_leader = matches!(subject, Subject::Leader { .. });
        let mut cases = if self.has_tail() { track.seeds.len() } else { 0 };
        for (round, &(count, optimism)) in rounds.iter().enumerate() {
            cases = count.max(cases);
            self.run_round(trials, track, &mut entrants, |known| known.max(cases), optimism)?;
            if round > 0 || !is_leader {
                continue;
            }

            let parent = self.positions[&best] as u64;
            for step in &steps {
                self.remember(step.clone(), [Some(parent), None], "polish");
            }

            // The cases that have stopped one form of a remedy are likely to stop the next.
            for entrant in std::mem::take(&mut entrants) {
                if self.avoids_past_violations(trials, &entrant)? {
                    entrants.push(entrant);
                } else {
                    self.put_off(subject, &entrant.child, entrant.lead);
                }
            }
        }
        Ok(entrants.into_iter().map(|entrant| entrant.child).collect())
    }

    /// Runs a step in all cases, and takes it if it wins there and keeps the constraints.
    fn take_if_better(
        &mut self,
        trials: &mut Trials<'_>,
        track: &Track<'_>,
        subject: &mut Subject<'_>,
        step: &Changes,
    ) -> Result<(), Stopped> {
        let best = self.best(subject);
        let rated = rate_one(trials, &track.scoring, step, Sample::new(track.seeds, &[]))?;
        let noise = noise(&track.gains(trials, [step, &best.changes], track.seeds));
        let margin = if self.space.size(step) < self.space.size(&best.changes) {
            0.0
        } else if self.remedies.is_milder(step, &best.changes) {
            noise
        } else {
            noise.max(LEAD_MIN)
        };
        if rated.score < best.score + margin {
            return Ok(());
        }

        // The other conditions and the hazards cost trials, so only a step that has won runs them.
        match subject {
            Subject::Finalist { best, others } => {
                let rated =
                    rate_one(trials, &track.scoring, step, Sample::new(track.seeds, others))?;
                if rated.is_no_worse_than(best) {
                    **best = rated;
                }
            }
            Subject::Leader { .. } => {
                let rated = rate_one(trials, &track.scoring, step, self.full_sample())?;
                self.note_obstacle(&rated);
                if rated.is_feasible() {
                    self.crown(rated);
                } else if let Some(hurdle) = self.hurdle_of(trials, &rated)? {
                    let remedies = self.remedies.differing(step, self.leader()).into_iter();
                    self.past_violations.extend(remedies.map(|remedy| (remedy, hurdle.clone())));
                    self.put_off(subject, step, rated.score - self.population[0].score);
                }
            }
        }
        Ok(())
    }

    /// Makes a step the leader. The candidate that it has come from leaves the population if it scores
    /// the same, or it could take the lead again.
    fn crown(&mut self, step: Rated) {
        self.population.retain(|member| member.score < step.score);
        self.select_population(vec![step]);
    }
}

/// A step from `origin`, taken from another candidate; `None` if that has changed one of the same genes.
fn rebased(step: &Changes, origin: &Changes, other: &Changes) -> Option<Changes> {
    let mut child = other.clone();
    for gene in step.keys().chain(origin.keys()).filter(|gene| step.get(gene) != origin.get(gene)) {
        if other.get(gene) != origin.get(gene) {
            return None;
        }
        match step.get(gene) {
            Some(value) => child.insert(*gene, *value),
            None => child.remove(gene),
        };
    }
    Some(child)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_is_taken_from_a_new_candidate_unless_both_have_changed_one_gene() {
        let origin = Changes::from([(1, 1), (2, 2)]);
        let step = Changes::from([(2, 2), (3, 3)]);
        let other = Changes::from([(1, 1), (2, 5)]);
        assert_eq!(rebased(&step, &origin, &other), Some(Changes::from([(2, 5), (3, 3)])));
        assert_eq!(rebased(&step, &origin, &Changes::from([(1, 4), (2, 2)])), None);
    }
}
