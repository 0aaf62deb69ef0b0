//! Moves a stateful agent that cannot start because the disk of its host fails.
//!
//! The ladder would try several starts there first, each until its timeout if the disk has stalled.

use hms_machine::{Cause, Instant};

use super::{ASKED_AGAIN, Recovery, RecoveryOutcome, Situation};
use crate::supervisor::lifecycle::State;

impl Recovery {
    /// The disk works, so the wait before a move begins anew with its next fault.
    pub(crate) fn forget_stuck_starts(&mut self) {
        for (_, supervised) in self.supervised.iter_mut() {
            supervised.leave_disk_at = None;
        }
    }

    /// Asks for the moves that are due, after a reading of the disk. A move costs a whole start, so
    /// the fault is waited out first.
    pub(crate) fn move_stuck_starts(
        &mut self,
        cause: Cause,
        situation: Situation<'_>,
        now: Instant,
    ) -> Vec<RecoveryOutcome> {
        let Situation { configuration, directory, start_times, .. } = situation;
        let can_move = configuration.supervisor.enabled
            && configuration.ladder.enabled
            && configuration.placement.enabled
            && configuration.state.replicates();
        let mut outcomes = Vec::new();
        for (agent, supervised) in self.supervised.iter_mut() {
            let state = supervised.lifecycle.state();
            let is_stuck = can_move
                && directory.services[supervised.service.index()].stateful
                && matches!(state, State::Waiting { .. } | State::Starting { .. })
                && (situation.writes_only_elsewhere)(*agent);
            if !is_stuck {
                supervised.leave_disk_at = None;
                continue;
            }
            let supervisor = configuration.supervisor_of(supervised.service);
            let patience = start_times.patience(supervised.service, supervisor.start_patience);
            let first = now.saturating_add(patience.max(supervisor.disk_patience));
            let due = supervised.leave_disk_at.get_or_insert(first);
            if *due <= now {
                *due = now.saturating_add(ASKED_AGAIN);
                outcomes.push(RecoveryOutcome::Move(*agent, cause));
            }
        }
        outcomes
    }
}
