//! Responds to the active health checks that callers send to the node's replicas
//! ([`crate::balancing::ActiveChecks`]).
//!
//! A check is refused at once if no process listens. Otherwise the process itself is asked, so one
//! that hangs gives no response, and a busy one a late response.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentEvent, AgentId, Instant, NodeId, Probe};

/// Checks that wait for one process, at most: the backlog of a listening socket (`SOMAXCONN` of
/// Linux before 5.4).
const BACKLOG: usize = 128;

/// The share by which the node's clock may be slower than the time that a probe reports.
const DRIFT_MAX: f64 = 0.01;

/// For each local replica that listens, the checks that wait for its response, oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct CheckResponder(SortedMap<AgentId, Vec<Check>>);

#[derive(Clone, Copy, Debug)]
struct Check {
    from: NodeId,
    /// By the sender's clock.
    sent: Instant,
    arrived: Instant,
}

impl CheckResponder {
    /// A check has arrived. True if the process is to be probed; otherwise the check is refused.
    pub(crate) fn accept(
        &mut self,
        agent: AgentId,
        from: NodeId,
        sent: Instant,
        now: Instant,
    ) -> bool {
        let Some(waiting) = self.0.get_mut(&agent) else { return false };
        if waiting.len() == BACKLOG {
            waiting.remove(0);
        }
        waiting.push(Check { from, sent, arrived: now });
        true
    }

    /// Takes an event of a local process. `respond` gets sender, time and result of each check
    /// that this decides.
    pub(crate) fn event(
        &mut self,
        agent: AgentId,
        event: AgentEvent,
        now: Instant,
        mut respond: impl FnMut(NodeId, Instant, bool),
    ) {
        let (waiting, ok) = match event {
            AgentEvent::Ready => (self.0.insert(agent, Vec::new()), true),
            AgentEvent::Exited(_) => (self.0.remove(&agent), false),
            AgentEvent::Probed { probe: Probe::Readiness, ok, elapsed } => {
                // Checks that came after this probe still wait in the replica's queue.
                let age = elapsed.mul_f64(1.0 - DRIFT_MAX);
                let is_answered = |check: &mut Check| now.saturating_since(check.arrived) >= age;
                let waiting = self.0.get_mut(&agent);
                (waiting.map(|checks| checks.extract_if(.., is_answered).collect()), ok)
            }
            AgentEvent::Probed { .. }
            | AgentEvent::Checkpointed { .. }
            | AgentEvent::Shipped { .. } => return,
        };
        for Check { from, sent, .. } in waiting.into_iter().flatten() {
            respond(from, sent, ok);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tunables::secs;

    #[test]
    fn a_probe_responds_only_to_the_checks_that_came_before_it() {
        let at = |seconds| Instant::ZERO + secs(seconds);
        let replica = AgentId(0);
        let mut responder = CheckResponder::default();
        assert!(!responder.accept(replica, NodeId(0), at(0), at(0)), "no process listens");
        responder.event(replica, AgentEvent::Ready, at(0), |_, _, _| {});
        assert!(responder.accept(replica, NodeId(1), at(1), at(1)));
        assert!(responder.accept(replica, NodeId(2), at(2), at(2)));
        let probed = AgentEvent::Probed { probe: Probe::Readiness, ok: true, elapsed: secs(2) };
        let mut responses = Vec::new();
        responder.event(replica, probed, at(3), |to, _, ok| responses.push((to, ok)));
        assert_eq!(responses, [(NodeId(1), true)]);
    }
}
