//! The search of a plan, which can be spread over several plans.
//!
//! A winner is checked after one generation at the earliest. Further generations take only the time
//! that its checks leave. If it fails them, the next plan searches on until there have been two.

use hms_evolve::Rng;
use hms_evolve::algorithms::Algorithm;
use hms_evolve::algorithms::mixing::{OptimalMixing, Remedies};
use hms_evolve::genome::ChangeList;
use hms_evolve::scores::Measured;
use hms_machine::planning::Handover;

use super::genes::Genes;
use super::twin::Replay;
use super::{FIDELITY, PRICE, Planner, misfit};

/// The most children of the crossovers of a generation.
const CROSSOVERS: usize = 4;
/// The generations without which a plan cannot say that nothing is better. Two let the best mutants
/// meet, and be improved.
const GENERATIONS_MIN: u32 = 2;

/// How far the search of one plan has come.
pub(super) struct Search {
    /// The best candidate; `None` if the budget has run out before the end of a generation.
    pub(super) winner: Option<ChangeList>,
    /// A run that costs about as much as one of the best candidate.
    pub(super) like: Replay,
    /// Whether it has tried enough to leave nothing to a further plan.
    pub(super) is_complete: bool,
}

impl Planner<'_> {
    /// Searches on the first seed, from where the last plan has stopped.
    pub(super) fn search(&mut self, baseline: &Replay) -> Search {
        let optimizer = self.present.optimizer;
        let generations = u64::from(optimizer.generations);
        let enough = u64::from(optimizer.generations.min(GENERATIONS_MIN)) * self.generation_size();
        let earlier_best = self.take_over(baseline);
        if let Some(winner) = self.handover.winner.take() {
            let like = self.run(&winner, 1).unwrap_or_else(|| baseline.clone());
            // It may have won against other faults, so its failure does not end the search.
            return Search { winner: Some(winner), like, is_complete: false };
        }

        let rng = Rng::new(self.seed.derive("variation", 0), 0);
        let genes = self.genes.without(&self.handover.harmful);
        let mut algorithm =
            OptimalMixing::new(genes, optimizer.mutants() as usize, CROSSOVERS, rng);
        for (changes, loss) in &self.handover.tried {
            let violation = f64::from(loss.is_none() || self.is_harmful(changes));
            let objectives = &[loss.unwrap_or_default()];
            algorithm.welcome(changes, Measured { objectives, violation }, None);
        }
        for changes in [earlier_best, self.genes.as_installed()] {
            if !changes.is_empty() && self.genes.space.is_valid(&changes) {
                algorithm.queue(changes);
            }
        }

        // Quicker heartbeats, for example, make each run of the winner cost several times as much.
        let (mut like, mut least) = (baseline.clone(), 1.0);
        let due = self.tried() + self.rest_of_generation();
        while algorithm.generation() < generations {
            let is_due = self.tried() < due;
            let kept_back = if is_due { 0 } else { self.runs_after_search() };
            if self.has_run_out || !self.can_afford(kept_back + 1, &like) {
                let winner = (!is_due).then(|| best_of(&algorithm));
                return Search { winner, like, is_complete: self.tried() >= enough };
            }

            let Some(asked) = algorithm.ask() else { continue };
            let (id, changes) = (asked.id, asked.genome.clone());
            let loss = self.evaluate(&changes, baseline).unwrap_or(f64::NAN);
            algorithm.tell(id, Measured::feasible(&[loss]));
            if loss < least {
                (like, least) = (self.run(&changes, 0).unwrap_or(like), loss);
            }
        }
        Search { winner: Some(best_of(&algorithm)), like, is_complete: true }
    }

    /// Forgets the earlier plans' work if they had other faults to deal with. Returns their best
    /// candidate, which may still help.
    fn take_over(&mut self, baseline: &Replay) -> ChangeList {
        let best = self.best_so_far();
        if misfit(baseline.losses, self.handover.baseline) > FIDELITY {
            self.handover = Handover::default();
        }
        self.handover.baseline = baseline.losses;
        best
    }

    /// Tries a candidate on the first seed. Returns its loss with the price of its remedies, as a share
    /// of the baseline's; `None` if it is unsafe, or the budget runs out.
    pub(super) fn evaluate(&mut self, changes: &ChangeList, baseline: &Replay) -> Option<f64> {
        if changes.is_empty() {
            return Some(1.0);
        }
        let replay = self.run(changes, 0);
        if self.has_run_out {
            return None;
        }

        // No saving is worth writes that are executed twice.
        let safe = replay.filter(|replay| replay.duplicate_writes <= baseline.duplicate_writes);
        let price = PRICE * self.genes.differing(changes, &ChangeList::new()).len() as f64;
        let loss = safe.map(|replay| match baseline.losses.lost {
            0 => 1.0 + price,
            _ => replay.losses.share() / baseline.losses.share() + price,
        });
        self.handover.tried.insert(changes.clone(), loss);
        loss
    }

    /// The candidate from which a further plan would go on; empty if none beats the baseline.
    pub(super) fn best_so_far(&self) -> ChangeList {
        let tried = self.handover.tried.iter().filter(|(changes, _)| !self.is_harmful(changes));
        let better =
            tried.filter_map(|(changes, loss)| Some((changes, loss.filter(|loss| *loss < 1.0)?)));
        let best = better.min_by(|(_, first), (_, second)| first.total_cmp(second));
        self.handover
            .winner
            .as_ref()
            .or(best.map(|(changes, _)| changes))
            .cloned()
            .unwrap_or_default()
    }

    /// The candidates that have yet to be tried before the next winner is checked.
    pub(super) fn rest_of_generation(&self) -> u64 {
        self.generation_size() - self.tried() % self.generation_size()
    }

    fn generation_size(&self) -> u64 {
        u64::from(self.present.optimizer.mutants()) + CROSSOVERS as u64
    }

    fn tried(&self) -> u64 {
        self.handover.tried.len() as u64
    }

    fn is_harmful(&self, changes: &ChangeList) -> bool {
        changes.iter().any(|(gene, value)| self.handover.harmful.contains(&(*gene, *value)))
    }
}

fn best_of(algorithm: &OptimalMixing<Genes<'_>>) -> ChangeList {
    algorithm.population().genomes.first().cloned().unwrap_or_default()
}
