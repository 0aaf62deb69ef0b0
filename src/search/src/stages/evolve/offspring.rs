//! Asks the algorithm for the candidates of a generation, and tells it their results.

use hms_evolve::algorithms::mixing::{OPERATORS, OptimalMixing};
use hms_evolve::algorithms::{Algorithm, Origin};
use hms_evolve::scores::Measured;
use hms_machine::Seed;

use super::dense::Dense;
use super::remedies::SystemRemedies;
use super::{Search, Tried};
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::rating::trials::{BASELINE, Trials};

/// Vectors that are decoded for one new candidate at most. Many stand for known ones.
pub(super) const VECTORS_MAX: usize = 50;

/// The algorithm of a search.
pub(super) enum Strategy<'a> {
    Genetic(Box<OptimalMixing<SystemRemedies<'a>>>),
    Dense(Box<Dense<'a>>),
}

impl<'a> Strategy<'a> {
    pub(super) fn genetic(&mut self) -> Option<&mut OptimalMixing<SystemRemedies<'a>>> {
        match self {
            Strategy::Genetic(genetic) => Some(genetic),
            Strategy::Dense(_) => None,
        }
    }

    pub(super) fn dense(&mut self) -> Option<&mut Dense<'a>> {
        match self {
            Strategy::Genetic(_) => None,
            Strategy::Dense(dense) => Some(dense),
        }
    }

    /// The number of generations that the algorithm has completed.
    pub(super) fn generation(&self) -> u64 {
        match self {
            Strategy::Genetic(genetic) => genetic.generation(),
            Strategy::Dense(dense) => dense.algorithm.generation(),
        }
    }
}

impl Search<'_> {
    /// Gives the genetic algorithm the population as it is rated now, and the gifts for its leader.
    /// The losses of the other algorithms are shares of the baseline's, and stay comparable.
    pub(super) fn share_population(&mut self) {
        let Some(genetic) = self.strategy.genetic() else { return };

        genetic.replace_gifts(self.donors.for_leader(&self.remedies, &self.population[0].changes));

        // The algorithm minimizes, so a member's loss is its negated score.
        genetic.replace_population(self.population.iter().map(|member| {
            (&member.changes, -member.score, Some(self.positions[&member.changes] as u64))
        }));
    }

    /// The next valid candidates. An algorithm for vectors gives up to `count` that are new.
    pub(super) fn ask(&mut self, trials: &Trials<'_>, count: usize) -> Vec<Changes> {
        let mut queued = std::mem::take(&mut self.queued);
        queued.retain(|changes| self.space.is_valid(changes));
        match self.strategy {
            Strategy::Genetic(_) => self.ask_genetic(queued),
            Strategy::Dense(_) => self.ask_dense(trials, queued, count),
        }
    }

    /// Takes all children that the genetic algorithm has ready, and adds them to the history. These
    /// are the queued candidates and the mutants of a generation, or a single crossover.
    fn ask_genetic(&mut self, queued: Vec<Changes>) -> Vec<Changes> {
        let genetic = self.strategy.genetic().expect("the caller has checked");
        for changes in queued {
            genetic.queue(changes);
        }

        let mut offspring = Vec::new();
        while let Some(asked) = self.strategy.genetic().and_then(Algorithm::ask) {
            let id = asked.id;
            let changes = asked.genome.clone();
            let Origin { parents, applied, .. } = asked.origin;
            self.remember(changes.clone(), parents, OPERATORS[usize::from(applied.operator)]);

            // The algorithm then names parents by their positions in the history, not by its ids.
            let position = self.positions[&changes] as u64;
            self.strategy.genetic().expect("it has just asked").known_as(id, position);
            if let Some(parent) = parents[0] {
                self.parents.insert(changes.clone(), self.history[parent as usize].changes.clone());
            }

            // A candidate that is proposed twice races once, but each id needs its result.
            if !offspring.contains(&changes) {
                offspring.push(changes.clone());
            }
            self.pending.push((id, changes));
        }
        offspring
    }

    fn ask_dense(
        &mut self,
        trials: &Trials<'_>,
        queued: Vec<Changes>,
        count: usize,
    ) -> Vec<Changes> {
        let first = self.history.len();
        for changes in queued {
            self.remember(changes, [None; 2], "reuse");
        }

        let repeats = self.strategy.dense().map_or(0, |dense| dense.repeats);
        for _ in 0..VECTORS_MAX * count + repeats {
            let Strategy::Dense(dense) = &mut self.strategy else { break };
            let is_wanted = self.history.len() < dense.candidates().min(first + count);
            let asked = if is_wanted { dense.ask() } else { None };
            let Some((id, changes, origin, operator)) = asked else { break };
            if self.positions.get(&changes).is_some_and(|known| *known < first) {
                self.tell(trials, id, &changes);
            } else {
                self.remember(changes.clone(), origin.parents, &operator);
                self.pending.push((id, changes));
            }
        }
        self.history[first..].iter().map(|tried| tried.changes.clone()).collect()
    }

    /// Adds a candidate to the history, unless it is there.
    pub(super) fn remember(&mut self, changes: Changes, parents: [Option<u64>; 2], operator: &str) {
        if !self.positions.contains_key(&changes) {
            self.positions.insert(changes.clone(), self.history.len());
            let generation = self.steps.len();
            let operator = operator.to_owned();
            let leader = self.positions[&self.population[0].changes];
            self.history.push(Tried { changes, leader, generation, parents, operator });
        }
    }

    /// Tells the algorithm the result of a candidate's race.
    pub(super) fn tell(&mut self, trials: &Trials<'_>, id: u64, changes: &Changes) {
        if matches!(self.strategy, Strategy::Genetic(_)) {
            // NaN gives another chance to a child that was stopped early. One that has run all
            // cases and is no member has lost for good.
            let is_finished = trials.seeds_run(changes, self.active_seeds()).len() == self.active;
            let loss = match self.member(changes) {
                Some(member) => -member.score,
                None if is_finished => f64::MAX,
                None => f64::NAN,
            };
            let violation = f64::from(self.member(changes).is_none());

            let genetic = self.strategy.genetic().expect("it is genetic");
            return genetic.tell(id, Measured { objectives: &[loss], violation });
        }

        let failed = || vec![f64::NAN; self.scoring.weights.len()];
        let losses = self.estimate(trials, changes).unwrap_or_else(failed);
        if let Strategy::Dense(dense) = &mut self.strategy {
            let position = self.positions.get(changes).copied().unwrap_or(0);
            dense.tell(id, position, Measured::feasible(&losses));
        }
    }

    /// A candidate's loss in each objective, with its prices and violations: the leader's, plus
    /// their difference on the seeds that the candidate has run. `None` if it has no result.
    fn estimate(&self, trials: &Trials<'_>, changes: &Changes) -> Option<Vec<f64>> {
        let all_seeds = self.active_seeds();
        let seeds_run = trials.seeds_run(changes, all_seeds);
        let of_child = self.priced_losses(trials, changes, &seeds_run)?;
        let of_leader = self.priced_losses(trials, self.leader(), &seeds_run)?;
        let share_run = seeds_run.len() as f64 / all_seeds.len() as f64;
        let mut losses = self.priced_losses(trials, self.leader(), all_seeds)?;
        for (objective, loss) in losses.iter_mut().enumerate() {
            let difference = of_child[objective] - of_leader[objective];
            // A lead on a few seeds is mostly chance, so it counts for these seeds alone. Falling
            // behind counts in full.
            *loss += difference.max(share_run * difference);
        }
        Some(losses)
    }

    /// For each objective, a candidate's violation less its score on seeds that it has run. `None`
    /// without seeds, or if a trial has failed.
    fn priced_losses(
        &self,
        trials: &Trials<'_>,
        changes: &Changes,
        seeds: &[Seed],
    ) -> Option<Vec<f64>> {
        if seeds.is_empty() {
            return None;
        }
        let before = trials.mean(BASELINE, (Condition::Scenario, seeds)).ok()?;
        let after = trials.mean(changes, (Condition::Scenario, seeds)).ok()?;
        let violation = trials.known_violation(changes, (Condition::Scenario, seeds));
        let size = self.space.size(changes);
        let loss =
            |objective| violation - self.scoring.only(objective).score(&before, &after, size);
        Some((0..self.scoring.weights.len()).map(loss).collect())
    }
}
