//! Gives the polishing of the leader its budget: after the generations, and after a rejection.

use super::{Phase, Run};
use crate::genes::space::Changes;
use crate::plan::SearchError;
use crate::plan::budget::Share;

/// The note of a result whose polishing has not come to its end.
pub(super) const STEPS_ARE_LEFT: &str = "The budget has ended before all single changes of the best \
    candidate were tried. More --trials may gain more.";
/// Polishing after a rejection leaves room for so many candidates at the gate: its own, and a repair.
const GATE_ROUNDS_LEFT: u32 = 2;

/// How far polishing has come.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Polishing {
    /// How often it has begun, and the trials that it has left.
    rounds: u32,
    trials_left: u64,
    /// Whether the gate has rejected a winner since.
    pub(super) is_outdated: bool,
    has_ended: bool,
}

impl Polishing {
    /// Whether the budget has kept it from its end.
    pub(super) fn has_steps_left(self) -> bool {
        self.rounds > 0 && (self.is_outdated || !self.has_ended)
    }
}

impl Run<'_> {
    /// Polishes the leader of the generations, also with the trials that these have left.
    pub(super) fn polish(&mut self) -> Result<(), SearchError> {
        let used = self.search.trials_used(&self.trials);
        self.secure_in_time()?;

        let has_run = self.effort.generations > 0;
        let left = if has_run { self.plan.search_trials.saturating_sub(used) } else { 0 };
        self.polishing.trials_left = self.plan.polish_trials() + left;
        self.polish_within(Share::Generations, 0, None)
    }

    /// Goes on from a repair, and returns whether that has given a new leader.
    /// The generations go on for one more, and polishing begins with the guilty remedies.
    pub(super) fn search_on(&mut self) -> Result<bool, SearchError> {
        let Polishing { rounds, is_outdated, .. } = self.polishing;
        let is_due = rounds > 0 && is_outdated && self.plan.polish_trials() > 0;
        if !is_due
            || self.guard.only_drops()
            || !self.has_room_for_gate(Share::Gate, GATE_ROUNDS_LEFT + 1)
        {
            return Ok(false);
        }

        // Each time it gets half as much, so that the gate meets ever fewer new changes.
        self.polishing.trials_left += self.plan.polish_trials().checked_shr(rounds).unwrap_or(0);
        let guilty = self.guard.rejected.last().map(|last| last.guilty.clone()).unwrap_or_default();
        let leader = self.search.leader().clone();
        self.polish_within(Share::Gate, GATE_ROUNDS_LEFT, Some(&guilty))?;
        Ok(*self.search.leader() != leader)
    }

    /// Polishes within a share, and leaves room there for so many candidates at the gate.
    fn polish_within(
        &mut self,
        share: Share,
        gate_rounds: u32,
        guilty: Option<&Changes>,
    ) -> Result<(), SearchError> {
        self.show(Phase::Polishing);
        self.search.resume(&self.trials);

        let table = self.trials.table;
        let budget = self.polishing.trials_left;
        let last_trial = table.trials_read() + budget;
        let mut allowance = self.allowance_before_gate(share, gate_rounds);
        allowance.trials = allowance.trials.map(|most| most.min(last_trial));

        let Run { search, trials, .. } = self;
        let end = table.within(allowance, || {
            if guilty.is_some() && search.has_bred() {
                search.run_generation(trials)?;
            }
            search.polish(trials, guilty)
        })?;

        self.polishing = Polishing {
            rounds: self.polishing.rounds + 1,
            trials_left: last_trial.saturating_sub(table.trials_read()),
            is_outdated: false,
            has_ended: end.is_some(),
        };
        self.search.close_generation(&self.trials);
        self.record()
    }
}
