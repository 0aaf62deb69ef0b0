//! Attacks the leader, gives its weaknesses a price, and looks for a candidate without them.

use hms_machine::Seed;

use super::attack::{excesses, find_weaknesses};
use super::evolve::SearchEnd;
use super::{Phase, Run};
use crate::campaign::settings::FAULT_SEEDS;
use crate::plan::SearchError;
use crate::plan::method::Hardening;
use crate::plan::seeds::Sample;
use crate::rating::rate_one;
use crate::stress::faults::Faults;

/// The most weaknesses that the attack adds to the search.
const WEAKNESSES_MAX: usize = 2;

impl Run<'_> {
    pub(super) fn harden(&mut self) -> Result<(), SearchError> {
        let plan = self.plan;
        let leader = self.leaders[0].clone();
        if leader.is_empty() || !self.search.has_generations_left() {
            return Ok(());
        }
        if self.is_time_up(plan.attack_trials()) {
            self.effort.ended = SearchEnd::Time;
            return Ok(());
        }
        self.show(Phase::Stressing, self.trials_left());
        let (mut found, _) = find_weaknesses(&mut self.trials, &leader, 0)?;
        found.truncate(WEAKNESSES_MAX);
        if found.is_empty() {
            return Ok(());
        }
        let faults = Vec::from_iter(found.iter().map(|weakness| weakness.faults.clone()));
        let batches =
            Vec::from_iter(faults.iter().map(|faults| (faults, &plan.seeds.search[..FAULT_SEEDS])));
        let until = self.trials.count() + plan.method.hardening_trials;
        let sample = Sample::new(self.search.active_seeds(), &[]);
        let gain = rate_one(&mut self.trials, &self.search.scoring, &leader, sample)?.gain;
        self.search.scoring.add_weaknesses(found, gain, plan.method.weakness_price_max);
        match plan.method.hardening {
            Hardening::Price => {}
            Hardening::Neighbors => {
                self.search.reconsider(&mut self.trials)?;
                self.search.repair(&mut self.trials, &leader, &batches)?;
            }
            Hardening::Generations => {
                self.search.reconsider(&mut self.trials)?;
                self.evolve_against(&batches, until)?;
            }
        }
        Ok(())
    }

    /// Runs generations until a leader is not worse under these faults, or the trials reach a count.
    fn evolve_against(
        &mut self,
        batches: &[(&Faults, &[Seed])],
        until: u64,
    ) -> Result<(), SearchError> {
        loop {
            let leader = self.search.leader();
            let is_repaired = !leader.is_empty()
                && excesses(&mut self.trials, leader, batches)?.iter().all(|excess| *excess == 0.0);
            if is_repaired || self.trials.count() >= until {
                return Ok(());
            }
            if self.is_time_up(0) {
                self.effort.ended = SearchEnd::Time;
                return Ok(());
            }
            self.run_generation()?;
            if self.search.is_exhausted() || !self.search.has_generations_left() {
                return Ok(());
            }
        }
    }
}
