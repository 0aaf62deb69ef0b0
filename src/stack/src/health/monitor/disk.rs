//! Turns the counters of a disk into readings, and asks for test writes while the disk is in doubt.
//!
//! Callers avoid a node whose disk is degraded, so without test writes it could not see that the
//! disk has recovered. Nor could it judge an idle disk that has failed an operation.

use hms_machine::{Cause, DiskReading, Duration, Instant};

use super::chart::UNUSUAL;
use crate::health::checks::Reading;

/// Flushes from which a mean is taken, over as many rounds as it takes: their times have a long
/// tail.
const SYNCS_MIN: u64 = 5;
/// The same for the anomaly detectors. They can use smaller samples, because they learn how much
/// such means vary and only report.
const SYNCS_CHARTED: u64 = 2;
/// An operation that has been under way for this long is a reading by itself.
const PENDING_MIN: Duration = Duration::from_millis(100);
/// Far longer than an operation of a disk that is only slow.
const STALL: Duration = Duration::from_secs(1);

/// A degraded disk gets a test write in each of the first rounds, up to this number, and then in
/// one of [`TRIALS_APART`] until it seems to recover: a lasting fault must not fill the disk with
/// test writes.
const TRIALS_AT_FIRST: u32 = 100;
const TRIALS_APART: u32 = 10;

/// Health of a disk according to its checks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Disk {
    Healthy,
    /// Still degraded, but its newest readings were good.
    Recovering,
    Degraded,
}

/// The counters of flushes when a mean was last taken.
#[derive(Clone, Copy, Debug, Default)]
struct Flushes {
    count: u64,
    busy: Duration,
}

impl Flushes {
    /// The mean time of at least `least` new flushes, or that of a long operation under way.
    fn read(&mut self, disk: DiskReading, least: u64) -> Option<Reading> {
        let count = disk.syncs.saturating_sub(self.count);
        if count < least {
            return (disk.pending >= PENDING_MIN).then_some(Reading::DiskOperation(disk.pending));
        }
        let mean = disk.syncs_busy.saturating_sub(self.busy) / count;
        *self = Flushes { count: disk.syncs, busy: disk.syncs_busy };
        Some(Reading::DiskOperation(mean.max(disk.pending)))
    }
}

/// What a node remembers of its disk between two rounds.
#[derive(Clone, Debug, Default)]
pub(super) struct DiskMeter {
    last: DiskReading,
    checked: Flushes,
    charted: Flushes,
    /// Rounds for which the disk has been degraded or in doubt.
    trials: u32,
    /// After an error, the disk is in doubt until an operation succeeds at this time or later.
    doubted_until: Option<Instant>,
}

impl DiskMeter {
    /// Takes the counters, and returns the outcomes of the operations since the last ones.
    pub(super) fn observe(&mut self, disk: DiskReading, now: Instant) -> Option<Reading> {
        let before = std::mem::replace(&mut self.last, disk);
        let done = disk.operations.saturating_sub(before.operations);
        let errors = disk.errors.saturating_sub(before.errors);
        if errors > 0 {
            self.doubted_until = Some(now.saturating_add(UNUSUAL));
        } else if done > 0 {
            self.doubted_until.take_if(|until| *until <= now);
        }
        (done > 0).then_some(Reading::Outcomes { ok: done.saturating_sub(errors), errors })
    }

    pub(super) fn latency_to_check(&mut self) -> Option<Reading> {
        self.checked.read(self.last, SYNCS_MIN)
    }

    pub(super) fn latency_to_chart(&mut self) -> Option<Reading> {
        self.charted.read(self.last, SYNCS_CHARTED)
    }

    pub(super) fn is_stalled(&self) -> bool {
        self.last.pending >= STALL
    }

    pub(super) fn is_unusable(&self, fault: Cause) -> bool {
        fault != Cause::SlowDisk || self.last.pending >= PENDING_MIN
    }

    /// Whether to make a test write in this round.
    pub(super) fn wants_a_write(&mut self, fault: Option<Cause>, is_recovering: bool) -> bool {
        // Free space is measured without a test write.
        if fault.map_or(self.doubted_until.is_none(), |cause| cause == Cause::DiskFull) {
            self.trials = 0;
            return false;
        }
        self.trials += 1;
        self.last.pending.is_zero()
            && (self.trials <= TRIALS_AT_FIRST
                || self.trials.is_multiple_of(TRIALS_APART)
                || is_recovering)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lasting_fault_gets_fewer_test_writes_until_the_disk_seems_to_recover() {
        let mut meter = DiskMeter::default();
        let mut writes = |cause, recovers| {
            (0..100).filter(|_| meter.wants_a_write(Some(cause), recovers)).count()
        };
        assert_eq!([false, false, true].map(|is| writes(Cause::SlowDisk, is)), [100, 10, 100]);
        assert_eq!(writes(Cause::DiskFull, false), 0);
    }
}
