//! A generation of an algorithm as published: every candidate runs the same seeds, and the algorithm
//! is told its plain losses and its violation of the user's constraints.

use hms_evolve::scores::Measured;
use hms_study::outcomes::Stopped;

use super::Search;
use super::offspring::Strategy;
use crate::genes::space::Changes;
use crate::plan::conditions::Condition;
use crate::plan::seeds::Sample;
use crate::rating::rate;
use crate::rating::trials::{BASELINE, Trials};

impl Search<'_> {
    /// Whether its algorithm runs as published. A reference method of such a search may be `guided`.
    pub(super) fn is_as_published(&self) -> bool {
        self.plan.settings.as_published && matches!(self.strategy, Strategy::Dense(_))
    }

    /// The new candidates that the budget still has trials for.
    pub(super) fn room(&self, trials: &Trials<'_>) -> usize {
        let each = (self.active * self.plan.scenarios().len()) as u64;
        let left = |most: u64| (most.saturating_sub(self.trials_used(trials)) / each) as usize;
        self.plan.settings.trials.map_or(usize::MAX, left)
    }

    /// Evaluates as many proposals as the population has members. A known candidate takes no trial.
    pub(super) fn breed_as_published(&mut self, trials: &mut Trials<'_>) -> Result<(), Stopped> {
        let mut proposals_left = self.plan.settings.population;
        loop {
            let first_new = self.history.len();
            let end = first_new.saturating_add(self.room(trials));
            for changes in std::mem::take(&mut self.queued) {
                if self.history.len() < end && self.space.is_valid(&changes) {
                    self.remember(changes, [None; 2], "reuse");
                }
            }

            let mut asked = Vec::new();
            while asked.len() < proposals_left
                && self.history.len() < end
                && let Some((id, changes, origin, operator)) =
                    self.strategy.dense().and_then(|dense| dense.ask())
            {
                self.remember(changes.clone(), origin.parents, &operator);
                asked.push((id, changes));
            }

            let new =
                Vec::from_iter(self.history[first_new..].iter().map(|new| new.changes.clone()));
            self.admit(trials, &new)?;
            if asked.is_empty() {
                return Ok(());
            }
            proposals_left -= asked.len();
            asked.iter().for_each(|(id, changes)| self.tell_plainly(trials, *id, changes));
        }
    }

    /// Runs new candidates, and notes the best so far.
    fn admit(&mut self, trials: &mut Trials<'_>, new: &[Changes]) -> Result<(), Stopped> {
        if new.is_empty() {
            return Ok(());
        }
        let sample = Sample::new(self.active_seeds(), &[]);
        let rated = rate(trials, &self.scoring, new, sample)?;
        rated.iter().for_each(|rated| self.note_obstacle(rated));
        self.select_population(rated);
        self.update_other_leaders(trials, new, sample)
    }

    fn tell_plainly(&mut self, trials: &Trials<'_>, id: u64, changes: &Changes) {
        let batch = (Condition::Scenario, self.active_seeds());
        let (losses, violation) = match [BASELINE, changes].map(|side| trials.mean(side, batch)) {
            [Ok(before), Ok(after)] if after.unmeasured(&before) == 0 => {
                (after.all_losses(), self.scoring.criteria.misses(&before, &after).iter().sum())
            }
            _ => (vec![f64::NAN; self.scoring.weights.len()], f64::INFINITY),
        };
        let position = self.positions[changes];
        let dense = self.strategy.dense().expect("it has proposed this candidate");
        dense.tell(id, position, Measured { objectives: &losses, violation });
    }
}
