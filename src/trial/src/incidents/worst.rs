//! Times of incidents for distributions: a censored time (never detected, never recovered) counts
//! as the worst value, the length of the run.
//!
//! Otherwise a stack that detects or recovers less would have fewer bad times and look better. So
//! no incident is left out because of what a stack did or did not do. Incidents are left out only
//! by the schedule of faults, for every stack alike: a fault that begins in the last moments of the
//! run ([`Incident::is_late`]), one that is over before it has to be detected, one that never
//! showed, and, for recovery times, a fault that itself lasts beyond the run. An incident that
//! affected no caller has no recovery time, and an outage of zero.

use hms_machine::{Duration, Instant};
use hms_scenario::model::Run;

use super::{FaultClass, Incident};

/// Time within which faults have to be detected. Those that are over by then are left out.
const DETECTED_WITHIN: Duration = Duration::from_secs(1);

/// A fault that begins later than this before the end of the run, or in its last tenth, leaves no
/// time to judge its outcome.
const LATE: Duration = Duration::from_secs(10);

/// Whether this instant is in the last tenth of a run of this length, of at most ten seconds.
pub(crate) fn is_late(at: Instant, run: Duration) -> bool {
    let last = LATE.min(Duration::from_nanos(run.as_nanos() / 10));
    at.as_nanos() > run.as_nanos() - last.as_nanos()
}

impl Incident {
    /// Whether the fault begins so late in a run of this length that its outcome cannot be judged:
    /// in its last tenth, of at most ten seconds.
    pub fn is_late(&self, run: Duration) -> bool {
        is_late(self.start, run)
    }

    /// Whether objectives count it: the fault begins after the warm-up, and not
    /// [late](Incident::is_late).
    pub fn is_judged(&self, run: &Run) -> bool {
        self.start >= Instant::ZERO + run.warmup && !self.is_late(run.duration)
    }

    /// From the fault's first effect to its detection; the length of the run where it was never
    /// detected. `None`: it never showed, or was over within a second.
    pub fn detection_or_worst(&self, run: Duration) -> Option<Duration> {
        self.had_to_be_detected().then(|| self.detection_time().unwrap_or(run))
    }

    /// From when recovery was possible until nothing of the fault was left; the length of the run
    /// where something was left, or the fault was never detected. `None`: there was nothing to
    /// detect, or the fault itself lasts beyond the run.
    pub fn recovery_or_worst(&self, run: Duration) -> Option<Duration> {
        let is_noticed_hang = self.restoration.kind == FaultClass::Hang && self.detected.is_some();
        let counts =
            (self.had_to_be_detected() || is_noticed_hang) && self.recoverable_from().is_some();
        counts.then(|| self.recovery_time().filter(|_| self.detected.is_some()).unwrap_or(run))
    }

    /// From the first detection until the callers' success rate was back at its earlier level
    /// ([`Incident::service_recovery`]); the length of the run if that never happened, or the fault
    /// was never detected. `None`: no caller was affected.
    pub fn service_recovery_or_worst(&self, run: Duration) -> Option<Duration> {
        self.suffered.map(|_| self.service_recovery().unwrap_or(run))
    }

    /// How long the success rate of clients and upstream callers stayed below its level before the
    /// fault; zero if no caller was affected, the length of the run if it never recovered. Whether
    /// the fault was detected does not matter.
    pub fn client_outage(&self, run: Duration) -> Duration {
        match (self.suffered, self.restored) {
            (None, _) => Duration::ZERO,
            (Some(_), Some(_)) => self.suffering,
            (Some(_), None) => run,
        }
    }

    /// Whether it showed, and for long enough that it had to be detected. A momentary fault with
    /// lasting effects has no length.
    fn had_to_be_detected(&self) -> bool {
        let end = if self.restoration.kind == FaultClass::Hang { self.passes } else { self.end };
        let brief = end.is_some_and(|end| {
            end > self.start && end.saturating_since(self.start) < DETECTED_WITHIN
        });
        self.shown.is_some() && !brief
    }
}
