//! Responds to the active health checks that callers send to the node's replicas
//! ([`crate::balancing::ActiveChecks`]).
//!
//! A check is refused at once if no process listens. Otherwise the process itself is asked, so one
//! that hangs gives no response, and a busy one a late response.

use std::collections::BTreeMap;

use hms_machine::{AgentEvent, AgentId, Context, Instant, NodeId, Probe};

use super::message::StackMessage;

/// Checks that wait for one process, at most: the backlog of a listening socket (`SOMAXCONN` of
/// Linux before 5.4).
const BACKLOG: usize = 128;

/// The share by which the node's clock may be slower than the time that a probe reports.
const DRIFT_MAX: f64 = 0.01;

/// For each local replica that listens, the checks that wait for its response, oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct CheckResponder(BTreeMap<AgentId, Vec<Check>>);

#[derive(Clone, Copy, Debug)]
struct Check {
    from: NodeId,
    /// By the sender's clock.
    sent: Instant,
    arrived: Instant,
}

impl CheckResponder {
    /// A check has arrived.
    pub(super) fn check(
        &mut self,
        agent: AgentId,
        from: NodeId,
        sent: Instant,
        cx: &mut Context<'_, StackMessage>,
    ) {
        let Some(waiting) = self.0.get_mut(&agent) else {
            return cx.send(from, StackMessage::Checked { agent, sent, ok: false });
        };
        if waiting.len() == BACKLOG {
            waiting.remove(0);
        }
        waiting.push(Check { from, sent, arrived: cx.now });
        cx.probe(agent, Probe::Readiness);
    }

    /// Takes an event of a local process.
    pub(super) fn event(
        &mut self,
        agent: AgentId,
        event: AgentEvent,
        cx: &mut Context<'_, StackMessage>,
    ) {
        let (waiting, ok) = match event {
            AgentEvent::Ready => (self.0.insert(agent, Vec::new()), true),
            AgentEvent::Exited(_) => (self.0.remove(&agent), false),
            AgentEvent::Probed { probe: Probe::Readiness, ok, elapsed } => {
                // Checks that came after this probe still wait in the replica's queue.
                let age = elapsed.mul_f64(1.0 - DRIFT_MAX);
                let is_answered = |check: &mut Check| cx.now.saturating_since(check.arrived) >= age;
                let waiting = self.0.get_mut(&agent);
                (waiting.map(|checks| checks.extract_if(.., is_answered).collect()), ok)
            }
            AgentEvent::Probed { .. }
            | AgentEvent::Checkpointed { .. }
            | AgentEvent::Shipped { .. } => return,
        };
        for Check { from, sent, .. } in waiting.into_iter().flatten() {
            cx.send(from, StackMessage::Checked { agent, sent, ok });
        }
    }
}
