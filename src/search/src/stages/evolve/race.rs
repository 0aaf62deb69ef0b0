//! The race of a generation, which spends few trials on most children. By default:
//!
//! 1. All children run one seed.
//! 2. The best of those that beat their parent run three seeds.
//! 3. The best of these challenge the leader one by one, on all seeds and in the other conditions.

use hms_evolve::proof::paired::t_above;
use hms_machine::Seed;
use hms_study::outcomes::Stopped;

use super::offspring::Strategy;
use super::{CHALLENGERS, SECOND_ROUND, Search};
use crate::campaign::settings::StoppingRule;
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::plan::method::{FirstRounds, Part};
use crate::plan::seeds::Sample;
use crate::rating::trials::Trials;
use crate::rating::{Rated, rank, rate, rate_one};
use crate::stages::attack::excesses;
use crate::stress::faults::Faults;

/// The seeds of the second round.
const SECOND_SEEDS: usize = 3;
/// Added to the weight of each seed, so that one on which nothing fails can be drawn too.
const SEED_WEIGHT_MIN: f64 = 1e-4;

impl Search<'_> {
    /// Races the offspring, and updates the population. Returns whether it has a new leader.
    pub(super) fn race(
        &mut self,
        trials: &mut Trials<'_>,
        offspring: &[Changes],
    ) -> Result<bool, Stopped> {
        let challengers = match self.plan.method.first_rounds {
            FirstRounds::OwnEpisodes => self.screen(trials, offspring)?,
            FirstRounds::SharedSeeds => self.first_rounds(trials, offspring)?,
        };
        for child in challengers {
            let Some(rated) = self.challenge(trials, child)? else { continue };
            let leads = rated.is_feasible();
            self.select_population(vec![rated]);
            if leads {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Lets a queued candidate challenge the leader if, under these faults, it has less than half
    /// the excess of the `attacked` candidate.
    pub(crate) fn repair(
        &mut self,
        trials: &mut Trials<'_>,
        attacked: &Changes,
        faults: &[(&Faults, &[Seed])],
    ) -> Result<(), Stopped> {
        let harm = |trials: &mut Trials<'_>, changes: &Changes| {
            excesses(trials, changes, faults).map(|all| all.iter().sum::<f64>())
        };
        let most = harm(trials, attacked)? / 2.0;
        for child in std::mem::take(&mut self.queued) {
            if self.space.is_valid(&child)
                && harm(trials, &child)? < most
                && let Some(rated) = self.challenge(trials, child)?
            {
                self.select_population(vec![rated]);
            }
        }
        Ok(())
    }

    /// The offspring that may challenge the leader, the best first.
    fn first_rounds(
        &mut self,
        trials: &mut Trials<'_>,
        offspring: &[Changes],
    ) -> Result<Vec<Changes>, Stopped> {
        let seeds = self.order_seeds(trials);
        let settings = &self.plan.settings;
        // Few seeds say nothing about a tail.
        let has_tail =
            self.scoring.criteria.objectives.iter().any(|objective| !objective.0.is_mean());
        let (offspring, count) = match settings.stopping_rule {
            _ if has_tail => (offspring, self.active),
            StoppingRule::Never => (offspring, self.active),
            StoppingRule::Halving => (offspring, settings.first_seeds() as usize),
            StoppingRule::Test(error) => {
                (&self.not_surely_worse(trials, offspring, error)?[..], self.active)
            }
        };
        let first = Sample::new(&seeds[..count], &[]);
        let ranked = rank(trials, &self.scoring, offspring, first)?;
        self.note_misses(trials, &ranked, first)?;
        let entrants = self.promote(trials, &ranked, first, SECOND_ROUND)?;
        // What has stopped one challenger is likely to stop its relatives.
        let only = self.population.iter().find_map(|member| member.violated_in);
        let others = if only.is_some() { self.other_seeds() } else { &[] };
        let second =
            Sample { scenario: &seeds[..self.active.min(count - 1 + SECOND_SEEDS)], others, only };
        let ranked = rank(trials, &self.scoring, &entrants, second)?;
        self.promote(trials, &ranked, second, CHALLENGERS)
    }

    /// The offspring that are not significantly worse than the leader after the first seeds, after
    /// twice as many, and so on. These looks share the probability `error` of a wrong stop.
    fn not_surely_worse(
        &self,
        trials: &mut Trials<'_>,
        offspring: &[Changes],
        error: f64,
    ) -> Result<Vec<Changes>, Stopped> {
        let looks =
            std::iter::successors(Some(self.plan.settings.first_seeds() as usize), |count| {
                Some(2 * count)
            });
        let looks: Vec<usize> = looks.take_while(|count| *count < self.active).collect();
        let mut left = offspring.to_vec();
        for count in &looks {
            let batch = (Condition::Scenario, &self.seeds[..*count]);
            trials.run(&left, &[batch])?;
            let leader = trials.figures(self.leader(), batch).expect("the leader is feasible");
            left.retain(|child| {
                let Ok(figures) = trials.figures(child, batch) else { return false };
                let behind = figures
                    .iter()
                    .zip(&leader)
                    .map(|(child, leader)| self.scoring.gain(child, leader));
                t_above(&Vec::from_iter(behind)) >= error / looks.len() as f64
            });
        }
        Ok(left)
    }

    /// The search seeds in a random order. Those on which the leader fails most tend to come first,
    /// since no child can gain where nothing fails.
    fn order_seeds(&mut self, trials: &Trials<'_>) -> Vec<Seed> {
        let seeds = self.active_seeds();
        let figures = trials.figures(self.leader(), (Condition::Scenario, seeds));
        let figures = figures.expect("the leader is feasible");
        let is_focused = self.plan.method.has(Part::Focus);
        let weight =
            |figures| if is_focused { self.scoring.loss(figures) + SEED_WEIGHT_MIN } else { 1.0 };
        let mut weights: Vec<f64> = figures.iter().map(weight).collect();
        let mut ordered = Vec::new();
        for _ in 0..seeds.len() {
            let position = self.strategy.rng().weighted(&weights);
            weights[position] = 0.0;
            ordered.push(seeds[position]);
        }
        ordered
    }

    /// Runs a child against the leader on more and more seeds, and then in the other conditions
    /// unless it violates a constraint already. `None` if it falls behind.
    fn challenge(&self, trials: &mut Trials<'_>, child: Changes) -> Result<Option<Rated>, Stopped> {
        let pair = [child, self.leader().clone()];
        let mut last = None;
        for (scenario, others) in [
            (self.member_seeds().len(), 0),
            (self.active, 0),
            (self.active, self.other_seeds().len()),
        ] {
            let sample = Sample::new(&self.seeds[..scenario], &self.seeds[..others]);
            let mut rated = rate(trials, &self.scoring, &pair, sample)?;
            if rated[0].score <= rated[1].score {
                return Ok(None);
            }
            let challenger = rated.swap_remove(0);
            let is_feasible = challenger.is_feasible();
            last = Some(challenger);
            if !is_feasible {
                break;
            }
        }
        Ok(last)
    }

    /// The best `places` of the ranked offspring among those that beat their parent on the same
    /// sample. The child of an infeasible parent must beat the leader, since a repair costs score.
    fn promote(
        &self,
        trials: &mut Trials<'_>,
        ranked: &[Rated],
        sample: Sample<'_>,
        places: usize,
    ) -> Result<Vec<Changes>, Stopped> {
        let parents = self.rate_parents(trials, ranked, sample)?;
        let leader = rate_one(trials, &self.scoring, self.leader(), sample)?;
        let is_infeasible = |parent: &Rated| {
            self.population
                .iter()
                .any(|member| !member.is_feasible() && member.changes == parent.changes)
        };
        let mut promoted = Vec::new();
        for (child, parent) in ranked.iter().zip(&parents) {
            let rival = if is_infeasible(parent) { &leader } else { parent };
            // A child whose changes have not acted is as infeasible as its parent.
            let is_same = child.gain == parent.gain && is_infeasible(parent);
            let fails_again = child.violated_in.is_some();
            if child.score > rival.score && !is_same && !fails_again {
                promoted.push(child.changes.clone());
            }
        }
        promoted.truncate(places);
        Ok(promoted)
    }

    /// Notes the new changes that did not help.
    fn note_misses(
        &mut self,
        trials: &mut Trials<'_>,
        ranked: &[Rated],
        sample: Sample<'_>,
    ) -> Result<(), Stopped> {
        let parents = self.rate_parents(trials, ranked, sample)?;
        let Some(guided) = self.strategy.guided() else { return Ok(()) };
        let batch = (Condition::Scenario, sample.scenario);
        for (child, parent) in ranked.iter().zip(parents) {
            let has_acted =
                trials.mean(&child.changes, batch) != trials.mean(&parent.changes, batch);
            if child.score <= parent.score {
                for gene in new_changes(child, &parent).keys() {
                    guided.guide_mut().missed(*gene, has_acted);
                }
            }
        }
        Ok(())
    }

    /// The parent of each child, rated on the same sample as the child.
    fn rate_parents(
        &self,
        trials: &mut Trials<'_>,
        children: &[Rated],
        sample: Sample<'_>,
    ) -> Result<Vec<Rated>, Stopped> {
        let parents = Vec::from_iter(children.iter().map(|child| self.parent_of(child).clone()));
        rate(trials, &self.scoring, &parents, sample)
    }

    /// A child's first parent. A vector can be far from its parents, so the leader stands for them.
    fn parent_of(&self, child: &Rated) -> &Changes {
        let tried = &self.history[self.positions[&child.changes]];
        match (&self.strategy, tried.parents[0]) {
            (Strategy::Guided(_), Some(parent)) => &self.history[parent as usize].changes,
            _ => self.leader(),
        }
    }
}

/// The changes of a child that its parent lacks.
fn new_changes(child: &Rated, parent: &Rated) -> Changes {
    let mut changes = child.changes.clone();
    changes.retain(|gene, value| parent.changes.get(gene) != Some(value));
    changes
}
