//! Asks the algorithm for the candidates of a generation, and tells it their results.

use hms_evolve::Rng;
use hms_evolve::algorithms::guided::OPERATORS;
use hms_evolve::algorithms::{Algorithm, Asked, Guided, Origin};
use hms_evolve::scores::Measured;
use hms_machine::Seed;

use super::dense::Dense;
use super::variation::Variation;
use super::{Search, Tried};
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::rating::trials::{BASELINE, Trials};

/// Vectors that are decoded for one new candidate at most. Many stand for known ones.
const VECTORS_MAX: usize = 50;

/// The algorithm of a search.
pub(super) enum Strategy<'a> {
    Guided(Box<Guided<Variation<'a>>>),
    Dense(Box<Dense<'a>>),
}

impl<'a> Strategy<'a> {
    pub(super) fn guided(&mut self) -> Option<&mut Guided<Variation<'a>>> {
        match self {
            Strategy::Guided(guided) => Some(guided),
            Strategy::Dense(_) => None,
        }
    }

    pub(super) fn rng(&mut self) -> &mut Rng {
        match self {
            Strategy::Guided(guided) => guided.rng_mut(),
            Strategy::Dense(dense) => &mut dense.rng,
        }
    }
}

fn owned(asked: Asked<'_, Changes>) -> (u64, Changes, Origin, String) {
    let operator = OPERATORS[usize::from(asked.origin.applied.operator)];
    (asked.id, asked.genome.clone(), asked.origin, operator.to_owned())
}

impl Search<'_> {
    /// Gives the guided strategy the population as it is rated now. The losses of the other
    /// algorithms are shares of the baseline's, and stay comparable.
    pub(super) fn share_population(&mut self) {
        let Some(guided) = self.strategy.guided() else { return };
        guided.restart(&[]);
        for member in &self.population {
            let measured = Measured { objectives: &[-member.score], violation: member.violation };
            let position = self.positions.get(&member.changes).map(|position| *position as u64);
            guided.welcome(&member.changes, measured, position);
        }
    }

    /// Valid candidates that were not tried yet; fewer than `count` if few are left.
    pub(super) fn ask(&mut self, trials: &Trials<'_>, count: usize) -> Vec<Changes> {
        let first = self.history.len();
        let queued = self.queued.len();
        for changes in std::mem::take(&mut self.queued) {
            match self.strategy.guided() {
                Some(guided) => guided.queue(&[changes]),
                None if self.space.is_valid(&changes) => self.remember(changes, [None; 2], "reuse"),
                None => {}
            }
        }
        for _ in 0..VECTORS_MAX * count + queued {
            let asked = match &mut self.strategy {
                Strategy::Guided(guided) => guided.ask().map(owned),
                Strategy::Dense(_) if self.history.len() >= first + count => None,
                Strategy::Dense(dense) => dense.ask(),
            };
            let Some((id, changes, origin, operator)) = asked else { break };
            let is_known = self.positions.get(&changes).is_some_and(|known| *known < first);
            self.name_in_history(id, &changes);
            if is_known || !self.space.is_valid(&changes) {
                self.tell(trials, id, &changes);
            } else {
                self.remember(changes.clone(), origin.parents, &operator);
                self.pending.push((id, changes));
            }
        }
        self.history[first..].iter().map(|tried| tried.changes.clone()).collect()
    }

    /// Tells the guided strategy the position that a candidate has in the history, or is about to
    /// get.
    fn name_in_history(&mut self, id: u64, changes: &Changes) {
        let position = self.positions.get(changes).copied().unwrap_or(self.history.len());
        if let Some(guided) = self.strategy.guided() {
            guided.known_as(id, position as u64);
        }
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

    /// Reports the result of a candidate. For the guided strategy, one that has lost its race has
    /// failed.
    pub(super) fn tell(&mut self, trials: &Trials<'_>, id: u64, changes: &Changes) {
        if let Some(guided) = self.strategy.guided() {
            let rated = self.population.iter().find(|member| member.changes == *changes);
            let (loss, violation) =
                rated.map_or((f64::NAN, 0.0), |member| (-member.score, member.violation));
            return guided.tell(id, Measured { objectives: &[loss], violation });
        }
        let failed = || vec![f64::NAN; self.scoring.weights.len()];
        let losses = self.estimate(trials, changes).unwrap_or_else(failed);
        if let Strategy::Dense(dense) = &mut self.strategy {
            dense.tell(id, self.positions.get(changes).copied().unwrap_or(0), &losses);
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
        let violation = self.scoring.criteria.violation_in_scenario(&before, &after);
        let size = self.space.size(changes);
        let loss =
            |objective| violation - self.scoring.only(objective).score(&before, &after, size);
        Some((0..self.scoring.weights.len()).map(loss).collect())
    }
}
