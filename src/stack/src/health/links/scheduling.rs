//! How long this node waits for a core. Heartbeats wait in the same run queue as its timers, so on
//! a busy host they seem late although the network is healthy.

use hms_machine::{Duration, Instant};

/// A wait is remembered for one to two windows.
const WINDOW: Duration = Duration::from_secs(5);
/// Timers are fewer than heartbeats, so they miss the longest waits.
const MARGIN: u64 = 4;

/// The longest recent delay of this node's timers.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SchedulingDelay {
    current: Duration,
    previous: Duration,
    window_end: Instant,
}

impl SchedulingDelay {
    pub(super) fn observe(&mut self, delay: Duration, now: Instant) {
        if now >= self.window_end {
            self.previous = std::mem::take(&mut self.current);
            self.window_end = now.saturating_add(WINDOW);
        }
        self.current = self.current.max(delay);
    }

    /// Whether a heartbeat may have waited for so many nanoseconds on this host.
    pub(super) fn explains(&self, delay: i64) -> bool {
        delay.unsigned_abs() <= self.current.max(self.previous).saturating_mul(MARGIN).as_nanos()
    }
}
