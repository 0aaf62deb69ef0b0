//! An agent's use of memory and handles, which decides when a leak is worth a restart.

use hms_machine::{AgentReading, Bytes, Duration, Instant};

use super::triage::RECHECK_INTERVAL;

/// Enough time to ask the guard again and to drain a replica.
const SOON: Duration = Duration::from_secs(1);
/// The time that the checks get to notice that a leak has stopped.
const TREND_FADES: Duration = Duration::from_secs(30);
/// The share of its limit by which use must rise to count as growing. Requests in flight make it
/// vary by less.
const STEP: f64 = 0.01;

/// The latest reading of an agent's process.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    /// Share of its memory or handles in use, whichever is more. What a new process needs too
    /// is left out of the memory, because a restart would not free it.
    share: f64,
    handles: u32,
    /// The lowest memory and handles since `grew_at`.
    lowest: (Bytes, u32),
    /// When one of the two last grew by a [`STEP`].
    grew_at: Instant,
    /// How long that step took.
    step_time: Duration,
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
        let gained = u64::from(agent.handles.saturating_sub(self.handles));
        let left = u64::from(agent.handles_max.max(1).saturating_sub(agent.handles));
        let period = now.saturating_since(self.read_at);
        self.exhausted_at = (left == 0).then(|| self.exhausted_at.unwrap_or(now));
        self.runs_out_of_handles =
            left == 0 || period.saturating_mul(left) < SOON.saturating_mul(gained);
        (self.handles, self.read_at) = (agent.handles, now);

        let memory_max = agent.memory.saturating_sub(base) + free;
        let share_above = |(memory, handles): (Bytes, u32)| {
            let memory = agent.memory.saturating_sub(memory).0 as f64 / memory_max.0.max(1) as f64;
            let handles = f64::from(agent.handles.saturating_sub(handles));
            memory.max(handles / f64::from(agent.handles_max.max(1)))
        };
        self.share = share_above((base, 0));
        // Growth is not read from `share`, which also rises when a neighbour takes memory.
        self.lowest = (self.lowest.0.min(agent.memory), self.lowest.1.min(agent.handles));
        if share_above(self.lowest) >= STEP {
            self.step_time = now.saturating_since(self.grew_at);
            (self.grew_at, self.lowest) = (now, (agent.memory, agent.handles));
        }
    }

    /// Whether its handles have been used up for at least this long.
    pub(super) fn is_exhausted_for(self, time: Duration, now: Instant) -> bool {
        self.exhausted_at.is_some_and(|at| now.saturating_since(at) >= time)
    }

    /// Whether a restart can wait: the use is below `leak_share`, or has just stopped growing below
    /// `exhaustion_share`, so that the agent may count as healthy again.
    pub(super) fn can_wait(self, leak_share: f64, exhaustion_share: f64, now: Instant) -> bool {
        let flat_for = now.saturating_since(self.grew_at);
        let is_step_overdue = self.read_at.saturating_since(self.grew_at) >= self.step_time;
        let has_stopped =
            (is_step_overdue || RECHECK_INTERVAL < flat_for) && flat_for < TREND_FADES;
        self.share < leak_share || (has_stopped && self.share < exhaustion_share)
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::AgentId;

    use super::*;

    /// Whether a restart can wait after readings of the agent's and the free memory, 200 ms apart.
    fn can_wait_after(readings: &[(u64, u64)]) -> bool {
        let (mut usage, mut now) = (Usage::default(), Instant::ZERO);
        for &(memory, free) in readings {
            now = now.saturating_add(Duration::from_millis(200));
            let reading = AgentReading {
                agent: AgentId(0),
                running: true,
                ready: true,
                memory: Bytes(memory),
                handles: 0,
                handles_max: 1024,
                waiting: 0,
                busy: 0,
                succeeded: 0,
                failed: 0,
                entries: 0,
            };
            usage.observe(&reading, Bytes::ZERO, Bytes(free), now);
        }
        usage.can_wait(0.5, 0.9, now)
    }

    #[test]
    fn neither_noise_nor_a_neighbour_keeps_a_leak_growing() {
        assert!(!can_wait_after(&[(500, 500), (600, 400), (700, 300)]));
        assert!(can_wait_after(&[(500, 500), (600, 400), (601, 399)]));
        assert!(can_wait_after(&[(500, 500), (600, 400), (601, 200)]));
    }
}
