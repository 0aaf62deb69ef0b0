//! The limits of the proxy in front of a replica. Istio gives it the `connectionPool` of the
//! service too (`buildInboundCluster`), where it counts all callers together.
//!
//! An attempt has its place until the replica responds or its caller stops waiting. The replica may
//! work on it for longer.

use std::collections::VecDeque;

use hms_machine::{AgentId, Duration, Machine, Reason};
use hms_scenario::model::Sidecar;

use super::event::CallKey;
use super::injection::{Delayed, Then};
use super::{Kernel, World};

/// The attempts at the sidecar of a replica; empty if it has no limits.
#[derive(Clone, Debug, Default)]
pub(crate) struct Inbound {
    active: Vec<(CallKey, u32)>,
    pending: VecDeque<Delayed>,
}

impl<M: Machine> World<M> {
    pub(super) fn sidecar_of(&self, agent: AgentId) -> Option<Sidecar> {
        self.scenario.services[self.service_of(agent).index()].server.deployment.sidecar
    }

    /// Passes an attempt on to its replica, unless a sidecar queues or rejects it.
    #[inline]
    pub(super) fn enter_sidecar(&mut self, attempt: Delayed, kernel: &mut Kernel) {
        let Delayed { node, from, request, .. } = attempt;
        let has_limit = |sidecar: &Sidecar| sidecar.requests.or(sidecar.connections).is_some();
        let sidecar = self.sidecar_of(request.agent).filter(has_limit);
        // An attempt whose caller has left already holds no place.
        let Some(sidecar) = sidecar.filter(|_| self.is_under_way(request.call, request.attempt))
        else {
            return self.admit(node, from, request, kernel);
        };
        let inbound = &mut self.agents[request.agent.index()].inbound;
        let is_at =
            |limit: Option<u32>| limit.is_some_and(|most| inbound.active.len() >= most as usize);
        let must_wait = is_at(sidecar.connections);
        if must_wait && inbound.pending.len() < sidecar.pending as usize {
            inbound.pending.push_back(attempt);
        } else if must_wait || is_at(sidecar.requests) {
            self.reject_request(node, from, &request, Reason::Bulkhead, kernel);
        } else {
            inbound.active.push((request.call, request.attempt));
            self.admit(node, from, request, kernel);
        }
    }

    /// An attempt is over, so the next one can have its connection.
    #[inline]
    pub(super) fn leave_sidecar(
        &mut self,
        agent: AgentId,
        id: (CallKey, u32),
        kernel: &mut Kernel,
    ) {
        let Inbound { active, pending } = &mut self.agents[agent.index()].inbound;
        let id_of = |attempt: &Delayed| (attempt.request.call, attempt.request.attempt);
        if let Some(position) = active.iter().position(|known| *known == id) {
            active.swap_remove(position);
            if let Some(next) = pending.pop_front() {
                active.push(id_of(&next));
                // By way of an event, since the replica's host may be paused or down by now.
                self.hold_back(Delayed { then: Then::Replica, ..next }, Duration::ZERO, kernel);
            }
        } else if let Some(position) = pending.iter().position(|known| id_of(known) == id) {
            pending.remove(position);
        }
    }

    fn is_under_way(&self, call: CallKey, ordinal: u32) -> bool {
        self.calls.get(call).is_some_and(|call| call.machine.under_way(ordinal).is_some())
    }
}
