//! What the controller does for the optimizer only.

use hms_machine::Instant;
use hms_machine::change::{ChangeId, ChangeStep, Losses, Objection};
use hms_rollout::{History, Note};

use super::{Controller, Phase, Strategy};
use crate::rollout::{Edits, Fleet};

impl Controller {
    /// Tells what is known of the step that was just pushed. It is not blamed for what `recurring`
    /// faults cost clients within one `watch`, nor later for the `promised` share of lasting errors.
    pub(crate) fn expect(&mut self, recurring: Losses, promised: f64) {
        (self.expected, self.promised) = (recurring, Some(promised));
    }

    /// Rolls back a step of the optimizer that is on its way to the nodes.
    pub(crate) fn withdraw_step(&mut self, now: Instant) {
        let why = "the installed settings get a trial first".to_owned();
        match &self.phase {
            Phase::Validated { change, .. } | Phase::AwaitingDryRun { change, .. } => {
                if *change >= ChangeId::OPTIMIZER {
                    let change = (*change, self.store.stable);
                    (self.phase, self.is_paused) = (Phase::Idle, false);
                    self.notify(change, ChangeStep::Refused, Some(Objection::Outdated), why);
                }
            }
            Phase::Idle | Phase::RollingBack => {}
            Phase::Waves { .. } | Phase::Passed | Phase::Spreading | Phase::Watching { .. } => {
                if self.store.rolling_out() >= Some(ChangeId::OPTIMIZER) {
                    self.roll_back((Objection::Outdated, why), now);
                }
            }
        }
    }

    /// Gives all nodes values that have served before, in one commit, so that a leader's death leaves
    /// no mixture. The controller must be idle. Returns false if they do not fit the other values.
    pub(crate) fn switch(
        &mut self,
        change: ChangeId,
        edits: Edits,
        fleet: &Fleet,
        (now, wall): (Instant, Instant),
    ) -> bool {
        let (mut edited, newest) = (History::clone(&self.history), self.history.newest().version);
        let note = Note {
            at: wall,
            author: "optimizer".to_owned(),
            reason: format!("change {}", change.0),
        };
        if let Err(error) = edited.edit(newest, edits, note) {
            let why = error.to_string().replace('\n', "; ");
            self.notify((change, newest), ChangeStep::Refused, Some(Objection::Invalid), why);
            return false;
        }

        (self.strategy, self.promised) = (Strategy::Immediate, None);
        self.begin(change, edited, fleet, now);
        true
    }

    /// Notes which values are learned ones, before the newest version becomes the stable one.
    pub(super) fn note_learned(&mut self) {
        let Some(latest) = self.store.latest.as_ref().filter(|one| one.objection.is_none()) else {
            return;
        };
        let differences = self.history.diff(self.store.stable, self.history.newest().version);
        let learned = &mut self.store.learned;
        learned.follow(latest.change, differences.expect("versions in use are kept"));
        learned.promised = self.promised.take().unwrap_or(learned.promised);
    }
}
