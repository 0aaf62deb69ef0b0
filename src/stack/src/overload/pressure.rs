//! What a caller's own attempts show of the load at a callee: how long responses take, and since
//! when it turns calls away.

use hms_machine::{CallEnd, CallOutcome, Duration, Instant, Origin};

use crate::tunables::secs;

/// An overload is over when it has not shown for this long.
const FADES: Duration = secs(1);
/// The newest response counts as one of this many in the usual latency.
const MEMORY: u64 = 8;

/// The signs of overload at one callee.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pressure {
    /// Smoothed latency of the attempts that succeeded.
    latency: Duration,
    /// The first and the latest refusal of the latest overload.
    refusals: Option<(Instant, Instant)>,
    timed_out_at: Option<Instant>,
}

impl Pressure {
    /// An attempt has ended.
    #[inline]
    pub(crate) fn observe(&mut self, end: &CallEnd, now: Instant) {
        match end.outcome {
            CallOutcome::Ok => {
                self.latency = self.latency - self.latency / MEMORY + end.elapsed / MEMORY
            }
            CallOutcome::Refused if end.origin == Origin::Overload => {
                self.refusals = Some((self.refuses_since(now).unwrap_or(now), now))
            }
            CallOutcome::TimedOut => self.timed_out_at = Some(now),
            CallOutcome::Refused | CallOutcome::Error | CallOutcome::Reset => {}
        }
    }

    /// Since when the callee has been turning calls away for overload, if it still does.
    pub(crate) fn refuses_since(&self, now: Instant) -> Option<Instant> {
        let (first, latest) = self.refusals?;
        (now.saturating_since(latest) < FADES).then_some(first)
    }

    /// Whether calls are turned away or time out.
    pub(crate) fn is_high(&self, now: Instant) -> bool {
        self.refuses_since(now).is_some()
            || self.timed_out_at.is_some_and(|at| now.saturating_since(at) < FADES)
    }

    /// Whether an attempt has timed out because its caller's deadline left it too little time for a
    /// usual response.
    pub(crate) fn had_no_chance(&self, end: &CallEnd, now: Instant) -> bool {
        end.outcome == CallOutcome::TimedOut
            && end.deadline <= now
            && end.elapsed < self.latency.saturating_mul(2)
    }

    /// A guess at how much longer the overload lasts: as long as it has lasted, and at least until
    /// the present queue has been served twice.
    pub(crate) fn time_to_clear(&self, now: Instant) -> Duration {
        let lasted = self.refuses_since(now).map(|since| now.saturating_since(since));
        lasted.map_or(Duration::ZERO, |lasted| lasted.max(self.latency.saturating_mul(2)))
    }
}
