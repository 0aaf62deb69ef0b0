//! When a fault of a running replica is worth a recovery.
//!
//! A leak is due when it has used most of the memory or handles, a disk when it has been bad for
//! `supervisor.disk_patience`, and errors while they persist. Errors are tolerated for longer if
//! the replica is needed or a restart has not helped, because waiting then [loses little](Loss).

use hms_machine::{Cause, Duration, Instant, Rung};

use super::SupervisorConfiguration;
use super::cost::{Cost, Loss};
use super::usage::Usage;
use crate::beliefs::Symptom;

/// A fault that is not due, or whose recovery was refused, is looked at again after this.
pub(super) const RECHECK_INTERVAL: Duration = Duration::from_millis(500);
/// The last replica of a service is restarted for a leak up to this share sooner than the first.
/// Replicas that leak alike must not restart at once, before each other's guard knows of it.
const LEAK_SPREAD: f64 = 0.25;

/// What is remembered of the faults of one replica.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Triage {
    pub(super) usage: Usage,
    /// Since when its disk has been bad; to be cleared when that is healthy.
    pub(super) disk_since: Option<Instant>,
    errors_since: Option<Instant>,
    restarted_for_errors: Option<Instant>,
}

/// What the urgency of a fault depends on.
#[derive(Clone, Copy)]
pub(super) struct Circumstances<'a> {
    pub(super) supervisor: &'a SupervisorConfiguration,
    pub(super) cost: Cost,
    /// Whether the other replicas could not take its requests.
    pub(super) is_needed: bool,
    /// Its position among the replicas of its service, from 0 to 1.
    pub(super) position: f64,
    pub(super) exhaustion_share: f64,
}

impl Triage {
    /// When a fault is looked at again; `None` if it is due.
    pub(super) fn waits_until(
        &mut self,
        symptom: Symptom,
        circumstances: Circumstances<'_>,
        now: Instant,
    ) -> Option<Instant> {
        let Circumstances { supervisor, cost, is_needed, position, .. } = circumstances;
        let is_recent = |at| now.saturating_since(at) < cost.wait(Loss::Slight, supervisor);
        let can_wait = if is_leak(symptom.cause) {
            let share = supervisor.leak_share * (1.0 - LEAK_SPREAD * position);
            self.usage.can_wait(share, circumstances.exhaustion_share, now)
        } else if !symptom.persists {
            true
        } else if matches!(symptom.cause, Cause::SlowDisk | Cause::DiskErrors) {
            let due = self.disk_since.get_or_insert(now).saturating_add(supervisor.disk_patience);
            return (now < due).then_some(due);
        } else {
            symptom.cause == Cause::Errors
                && (self.restarted_for_errors.is_some_and(is_recent)
                    || (is_needed && self.errors_since.is_some_and(is_recent)))
        };
        can_wait.then(|| now.saturating_add(RECHECK_INTERVAL))
    }

    /// This recovery begins while the replica has errors.
    pub(super) fn note_errors(&mut self, rung: Rung, now: Instant) {
        match rung {
            Rung::Retry => self.errors_since = Some(now),
            Rung::Restart => self.restarted_for_errors = Some(now),
            Rung::Restore | Rung::Relocate | Rung::Rebuild | Rung::Isolate => {}
        }
    }
}

/// Whether the cause is a leak: the replica still works as well as before.
pub(super) fn is_leak(cause: Cause) -> bool {
    matches!(cause, Cause::MemoryTrend | Cause::Handles)
}

/// Whether a recovery can help against what a check has found.
pub(super) fn is_recoverable(cause: Cause) -> bool {
    !matches!(cause, Cause::Latency | Cause::Queue | Cause::Clock)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::supervisor::cost::tests::cost;
    use crate::tunables::secs;

    /// The first second at which a fault is due, for a replica that starts in 20 s.
    fn due(symptom: Symptom, tried: Rung, is_needed: bool) -> Option<u64> {
        let circumstances = Circumstances {
            supervisor: &SupervisorConfiguration::default(),
            cost: cost(20),
            is_needed,
            position: 0.0,
            exhaustion_share: 0.9,
        };
        let mut triage = Triage::default();
        triage.note_errors(tried, Instant::ZERO);
        (0..200).find(|second| {
            triage.waits_until(symptom, circumstances, Instant::ZERO + secs(*second)).is_none()
        })
    }

    #[test]
    fn errors_wait_for_five_starts_if_the_replica_is_needed_or_was_restarted_but_a_disk_does_not() {
        let errors = Symptom { cause: Cause::Errors, persists: true };
        assert_eq!(due(errors, Rung::Retry, false), Some(0));
        assert_eq!(due(errors, Rung::Retry, true), Some(100));
        assert_eq!(due(errors, Rung::Restart, false), Some(100));
        assert_eq!(due(Symptom { persists: false, ..errors }, Rung::Retry, false), None);
        assert_eq!(due(Symptom { cause: Cause::SlowDisk, ..errors }, Rung::Restart, true), Some(3));
    }
}
