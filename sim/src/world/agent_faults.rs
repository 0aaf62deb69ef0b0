//! What faults do to agents and their processes.
//!
//! Effects of faults belong to an agent or to one of its processes. Those in the software or the
//! data (a regression, a crash loop, leaks, gray failure) belong to the agent: every process of it
//! has them too, on every node. A process carries a copy of these, what has leaked so far, and
//! whether it is stuck.
//!
//! An external service does not restart after `agent_crash`: use `replica_down` or `outage`.

use hms_machine::{Bytes, Distribution, Duration, Instant, Ratio};
use hms_scenario::model::FaultKind;

use crate::faults::{FaultId, ScheduledFault};

/// The faults in progress and their effects. Each effect is stored with its fault, so that
/// overlapping faults can end in any order.
#[derive(Clone, Debug, Default)]
pub(crate) struct AgentFaults {
    pub(super) hangs: Vec<FaultId>,
    /// Faults that keep the replica down.
    pub(super) downs: Vec<FaultId>,
    /// Faults that delay or fail calls in front of the replica.
    pub(super) injections: Vec<FaultId>,
    pub(super) loops: Vec<(FaultId, Distribution)>,
    /// The least start-up time, and the delay of checks.
    slow_starts: Vec<(FaultId, Duration)>,
    slow_checks: Vec<(FaultId, Duration)>,
    /// Multiplier of work and wait, and share of errors.
    pub(super) regressions: Vec<(FaultId, f64, Ratio)>,
    pub(super) gray: Vec<(FaultId, Ratio)>,
    pub(super) leaks: Vec<(FaultId, Bytes)>,
    /// Leaked handles per second, and the start of the leak.
    pub(super) handle_leaks: Vec<(FaultId, f64)>,
    handles: f64,
    handles_at: Instant,
}

impl AgentFaults {
    /// The effects on a process that is started now.
    pub(super) fn of_new_process(&self, now: Instant) -> Self {
        AgentFaults { handles: 0.0, handles_at: now, hangs: Vec::new(), ..self.clone() }
    }

    /// A fault begins.
    pub(super) fn add(&mut self, fault: &ScheduledFault, now: Instant) {
        let id = fault.id;
        match &fault.kind {
            FaultKind::Hang => self.hangs.push(id),
            FaultKind::ReplicaDown => self.downs.push(id),
            FaultKind::Delay { .. } | FaultKind::Errors { .. } => self.injections.push(id),
            FaultKind::CrashLoop { after } => self.loops.push((id, after.clone())),
            FaultKind::SlowStart { startup } => self.slow_starts.push((id, *startup)),
            FaultKind::SlowCheck { delay } => self.slow_checks.push((id, *delay)),
            FaultKind::Gray { errors } => self.gray.push((id, *errors)),
            FaultKind::Regression { factor, errors, .. } => {
                self.regressions.push((id, *factor, *errors))
            }
            FaultKind::HandleLeak { rate } => {
                self.handles(now);
                self.handle_leaks.push((id, *rate));
            }
            FaultKind::MemoryLeak { rate } => self.leaks.push((id, *rate)),
            _ => panic!("fault {} of kind {:?} does not last in agents", fault.name, fault.kind),
        }
    }

    /// A fault ends. Returns whether it was in progress here.
    pub(super) fn lift(&mut self, id: FaultId, now: Instant) -> bool {
        if self.handle_leaks.iter().any(|(known, _)| *known == id) {
            self.handles(now);
        }
        let removed = [
            remove(&mut self.hangs, |fault| *fault == id),
            remove(&mut self.downs, |fault| *fault == id),
            remove(&mut self.injections, |fault| *fault == id),
            remove(&mut self.loops, |(fault, ..)| *fault == id),
            remove(&mut self.regressions, |(fault, ..)| *fault == id),
            remove(&mut self.slow_starts, |(fault, ..)| *fault == id),
            remove(&mut self.slow_checks, |(fault, ..)| *fault == id),
            remove(&mut self.gray, |(fault, ..)| *fault == id),
            remove(&mut self.leaks, |(fault, ..)| *fault == id),
            remove(&mut self.handle_leaks, |(fault, ..)| *fault == id),
        ];
        removed.contains(&true)
    }

    /// File handles in use by leaks, brought up to `now`.
    pub(super) fn handles(&mut self, now: Instant) -> f64 {
        let rate: f64 = self.handle_leaks.iter().map(|(_, rate)| rate).sum();
        self.handles += rate * now.saturating_since(self.handles_at).as_secs_f64();
        self.handles_at = now;
        self.handles
    }

    /// How long a start takes that would take `usual` without any fault.
    pub(super) fn startup(&self, usual: Duration) -> Duration {
        self.slow_starts.iter().map(|(_, startup)| *startup).fold(usual, Duration::max)
    }

    /// By how much the response to a check is late, if it is.
    pub(super) fn check_delay(&self) -> Option<Duration> {
        self.slow_checks.iter().map(|(_, delay)| *delay).max()
    }

    /// Multiplier of the work and the wait of a request.
    pub(super) fn work_factor(&self) -> f64 {
        self.regressions.iter().map(|(_, factor, _)| factor).product()
    }
}

/// Removes the effects that have ended. Returns whether there were any.
fn remove<T>(effects: &mut Vec<T>, has_ended: impl Fn(&T) -> bool) -> bool {
    let before = effects.len();
    effects.retain(|effect| !has_ended(effect));
    effects.len() < before
}
