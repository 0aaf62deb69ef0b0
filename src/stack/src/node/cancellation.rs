//! Cancels the move of a stateful agent whose old process works again.
//!
//! That process may go on only if its replacement has acknowledged nothing:
//!
//! 1. The new node reports that the replacement has never been ready.
//! 2. The old node asks the leader for the move back. Its process keeps the old epoch, so the
//!    replacement can still fence it off.
//! 3. The new node stops the replacement, and confirms that it was not ready meanwhile.
//! 4. The old process takes the new epoch. Without that confirmation, it is restarted from the
//!    state replicas instead.

use std::collections::BTreeMap;

use hms_machine::{AgentId, Duration, Instant, Membership, NodeId};

use super::message::StackMessage;
use super::{Cx, Node, state};
use crate::health::monitor::Disk;

/// A fault that comes back this soon after a cancellation is taken to last.
const CANCEL_AGAIN: Duration = Duration::from_secs(30);

/// What a node knows of the moves of stateful agents that can be cancelled.
#[derive(Clone, Debug, Default)]
pub(super) struct Cancellations {
    /// Agents that were moved here and have not been ready since.
    arrivals: BTreeMap<AgentId, Arrival>,
    /// Agents that were moved away once, and whose old process runs here.
    departures: BTreeMap<AgentId, Departure>,
    cancelled_at: BTreeMap<AgentId, Instant>,
}

#[derive(Clone, Copy, Debug)]
struct Arrival {
    epoch: u32,
    /// The order was new, so this node cannot have carried it out before a reboot.
    is_new: bool,
}

#[derive(Clone, Copy, Debug)]
struct Departure {
    to: NodeId,
    epoch: u32,
    /// Once the agent is moved back: until when the confirmation is waited for.
    confirm_by: Option<Instant>,
}

impl Cancellations {
    pub(super) fn note_arrival(&mut self, agent: AgentId, epoch: u32) {
        self.arrivals.insert(agent, Arrival { epoch, is_new: false });
    }

    /// The move of this epoch has just been ordered.
    pub(super) fn note_order(&mut self, agent: AgentId, epoch: u32) {
        if let Some(arrival) = self.arrivals.get_mut(&agent) {
            arrival.is_new |= arrival.epoch == epoch;
        }
    }

    pub(super) fn note_ready(&mut self, agent: AgentId) {
        self.arrivals.remove(&agent);
    }

    /// Whether the agent has certainly not been ready here since the move of this epoch.
    pub(super) fn was_never_ready(&self, agent: AgentId, epoch: u32) -> bool {
        self.arrivals.get(&agent).is_some_and(|arrival| arrival.is_new && arrival.epoch == epoch)
    }

    pub(super) fn note_departure(&mut self, agent: AgentId, to: NodeId, epoch: u32) {
        self.departures.insert(agent, Departure { to, epoch, confirm_by: None });
    }

    /// The move away from this node can no longer be cancelled.
    pub(super) fn forget_departure(&mut self, agent: AgentId) {
        self.departures.remove(&agent);
    }

    /// The agent is moved back here. False if it may have been on a third node meanwhile.
    pub(super) fn await_confirmation(&mut self, agent: AgentId, epoch: u32, by: Instant) -> bool {
        let departure = self.departures.get_mut(&agent).filter(|last| last.epoch + 1 == epoch);
        departure.map(|departure| departure.confirm_by = Some(by)).is_some()
    }
}

impl Node {
    /// Asks the leader to move a leaving agent back, if it can acknowledge writes here.
    pub(super) fn request_cancellation(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let Node { cancellations, configuration, assignments, peers, .. } = &*self;
        let Some(&Departure { epoch, .. }) = cancellations.departures.get(&agent) else { return };
        let is_recent = |at: &Instant| cx.now.saturating_since(*at) < CANCEL_AGAIN;
        if !cancellations.cancelled_at.get(&agent).is_some_and(is_recent)
            // Rollouts restart no leaving process, so its release may be outdated.
            && !self.has_seen_rollout()
            && self.health_checks.disk() == Disk::Healthy
            && assignments.membership(self.id) == Membership::Member
            && state::is_within_reach(agent, configuration, assignments, |node| {
                !peers.suspects(node)
            })
            && let Some(leader) = self.cluster.leader(cx.now)
        {
            self.request_take_back(agent, epoch, leader, cx);
        }
    }

    /// Asks for the confirmation for an agent that was moved back, until the time for it is up.
    pub(super) fn request_confirmation(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        match self.cancellations.departures.get(&agent) {
            Some(&Departure { to, epoch, confirm_by: Some(by) }) if cx.now < by => {
                cx.send(to, StackMessage::ConfirmCancel { agent, epoch })
            }
            Some(_) | None => self.stop_leaving_agent(agent, cx),
        }
    }

    /// Responds once the replacement of this epoch has stopped for good.
    pub(super) fn confirm_cancel(&self, agent: AgentId, epoch: u32, to: NodeId, cx: &mut Cx<'_>) {
        if self.assignments.epoch_of(agent) <= epoch {
            return;
        }
        let is_safe = self.cancellations.was_never_ready(agent, epoch);
        if !(is_safe && self.recovery.supervises(agent)) {
            cx.send(to, StackMessage::Cancelled { agent, epoch, is_safe });
        }
    }

    /// The node of the replacement has responded.
    pub(super) fn finish_cancellation(
        &mut self,
        agent: AgentId,
        epoch: u32,
        is_safe: bool,
        cx: &mut Cx<'_>,
    ) {
        let is_awaited = |last: &Departure| last.epoch == epoch && last.confirm_by.is_some();
        if !self.cancellations.departures.get(&agent).is_some_and(is_awaited) {
            return;
        }
        if !is_safe {
            return self.stop_leaving_agent(agent, cx);
        }
        self.cancellations.forget_departure(agent);
        self.cancellations.cancelled_at.insert(agent, cx.now);
        self.leaving.remove(agent);
        self.states.keep(agent, self.id, &self.configuration, &self.assignments, cx);
        self.replicate(agent, cx);
    }
}
