//! The lane of changes of configuration: a span for each step of a rollout, a mark for what ends a
//! change.

use hms_machine::change::{ChangeRecord, ChangeStep};

use super::Track;
use crate::view::lanes::{Lane, Look, Subject};

/// The rollouts so far. There is one at a time; other changes may be refused meanwhile.
#[derive(Default)]
pub(super) struct Rollouts {
    track: Track,
    /// Names by the rows with which spans begin.
    names: Vec<(u32, String)>,
}

impl Rollouts {
    pub(super) fn step(&mut self, record: ChangeRecord, at: f64, row: u32) {
        match record.step {
            ChangeStep::Committed
            | ChangeStep::Wave
            | ChangeStep::Promoted
            | ChangeStep::RollingBack => {
                self.track.close(at);
                self.track.set(
                    Some(if record.step == ChangeStep::RollingBack {
                        Look::Bad
                    } else {
                        Look::Action
                    }),
                    at,
                    row,
                );
                self.names
                    .push((row, format!("version {}: {}", record.version, record.step.name())));
            }
            ChangeStep::Finished | ChangeStep::RolledBack => {
                self.track.close(at);
                self.track.mark(
                    if record.step == ChangeStep::Finished { Look::Proof } else { Look::Bad },
                    at,
                    row,
                );
            }
            ChangeStep::Refused => self.track.mark(Look::Bad, at, row),
            ChangeStep::Planning
            | ChangeStep::Kept
            | ChangeStep::Advised
            | ChangeStep::Paused
            | ChangeStep::Resumed => self.track.mark(Look::Belief, at, row),
            ChangeStep::Validated
            | ChangeStep::Paced
            | ChangeStep::Rehearsed
            | ChangeStep::Applied => {}
        }
    }

    pub(super) fn lane(self, length: f64) -> Lane {
        self.track.lane("rollouts".to_owned(), Subject::Whole, length).with_names(self.names)
    }
}
