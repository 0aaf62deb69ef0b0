//! An agent's use of memory and handles, which decides when a leak is worth a restart.

use hms_machine::{AgentReading, Bytes, Duration, Instant};

use super::HELD;

/// Enough time to ask the guard again and to drain a replica.
const SOON: Duration = Duration::from_secs(1);
/// The time that the checks get to notice that a leak has stopped.
const TREND_FADES: Duration = Duration::from_secs(30);

/// The latest reading of an agent's process.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    /// Share of its memory or handles in use, whichever is more. What a new process needs too
    /// is left out of the memory, because a restart would not free it.
    share: f64,
    memory: Bytes,
    handles: u32,
    /// When one of the two was last seen to grow.
    grew_at: Instant,
    read_at: Instant,
    /// Since when its handles are used up, so that it refuses all requests.
    exhausted_at: Option<Instant>,
    /// They are used up, or will be within [`SOON`].
    pub(super) runs_out_of_handles: bool,
}

impl Usage {
    /// Takes a reading. A new process needs the memory `base`, and may use all that is `free` on
    /// its host.
    pub(super) fn observe(&mut self, agent: &AgentReading, base: Bytes, free: Bytes, now: Instant) {
        if agent.memory > self.memory || agent.handles > self.handles {
            self.grew_at = now;
        }
        let gained = u64::from(agent.handles.saturating_sub(self.handles));
        let left = u64::from(agent.handles_max.max(1).saturating_sub(agent.handles));
        let period = now.saturating_since(self.read_at);
        self.exhausted_at = (left == 0).then(|| self.exhausted_at.unwrap_or(now));
        self.runs_out_of_handles =
            left == 0 || period.saturating_mul(left) < SOON.saturating_mul(gained);
        (self.memory, self.handles, self.read_at) = (agent.memory, agent.handles, now);
        let grown = agent.memory.saturating_sub(base);
        let memory = grown.0 as f64 / (grown + free).0.max(1) as f64;
        let handles = f64::from(agent.handles) / f64::from(agent.handles_max.max(1));
        self.share = memory.max(handles);
    }

    /// Whether its handles have been used up for at least this long.
    pub(super) fn is_exhausted_for(self, time: Duration, now: Instant) -> bool {
        self.exhausted_at.is_some_and(|at| now.saturating_since(at) >= time)
    }

    /// Whether a restart can wait: the use is below `leak_share`, or has just stopped growing below
    /// `exhaustion_share`, so that the agent may count as healthy again.
    pub(super) fn can_wait(self, leak_share: f64, exhaustion_share: f64, now: Instant) -> bool {
        let flat_for = now.saturating_since(self.grew_at);
        let has_stopped = HELD < flat_for && flat_for < TREND_FADES;
        self.share < leak_share || (has_stopped && self.share < exhaustion_share)
    }
}
