//! Delays and errors that faults inject into calls in front of a replica, as a proxy or a chaos
//! tool does.
//!
//! Neither the replica nor its node sees a call while it is delayed, or a call that gets an
//! injected error. Start-up questions pass.

use hms_machine::{CallOutcome, Duration, Machine, NodeId, Purpose};
use hms_scenario::model::FaultKind;

use super::event::{DelayKey, Event, Reply, Request};
use super::{Kernel, World};

/// Whether a fault affects a call, and for how long it delays it; by trace id and attempt.
const INJECTION: Purpose = Purpose::named("call/injection");

/// A request that is held back.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Delayed {
    /// The node of its replica.
    pub(super) node: NodeId,
    pub(super) from: NodeId,
    pub(super) request: Request,
    pub(super) then: Then,
}

/// What a request meets after its delay.
#[derive(Clone, Copy, Debug)]
pub(super) enum Then {
    Error { retryable: bool },
    Sidecar,
    Replica,
}

impl<M: Machine> World<M> {
    /// An attempt has reached the node to which it was sent.
    pub(super) fn handle_request(
        &mut self,
        node: NodeId,
        from: NodeId,
        request: Request,
        kernel: &mut Kernel,
    ) {
        if self.agents[request.agent.index()].faults.injections.is_empty() {
            self.enter_sidecar(Delayed { node, from, request, then: Then::Sidecar }, kernel);
        } else {
            self.inject(node, from, request, kernel);
        }
    }

    #[cold]
    fn inject(&mut self, node: NodeId, from: NodeId, request: Request, kernel: &mut Kernel) {
        let (delay, then) = self.injected(&request);
        let delayed = Delayed { node, from, request, then };
        if delay.is_zero() {
            return self.pass_on(delayed, kernel);
        }
        self.hold_back(delayed, delay, kernel);
    }

    pub(super) fn hold_back(&mut self, delayed: Delayed, delay: Duration, kernel: &mut Kernel) {
        let key = self.delayed.insert(delayed);
        kernel.schedule_at(kernel.now().saturating_add(delay), Event::DelayOver(key));
    }

    #[cold]
    pub(super) fn on_delay_over(&mut self, key: DelayKey, kernel: &mut Kernel) {
        let Some(delayed) = self.delayed.remove(key) else { return };
        // A host that has gone down meanwhile sends no response.
        if self.machine(delayed.node).is_some() {
            self.pass_on(delayed, kernel);
        }
    }

    fn pass_on(&mut self, delayed: Delayed, kernel: &mut Kernel) {
        let Delayed { node, from, request, then } = delayed;
        match then {
            Then::Error { retryable } => {
                let error = self.reply_to(&request, CallOutcome::Error);
                self.reply(node, from, Reply { rejected: !retryable, ..error }, kernel)
            }
            Then::Sidecar => self.enter_sidecar(delayed, kernel),
            Then::Replica => self.admit(node, from, request, kernel),
        }
    }

    /// The sum of the delays that the faults in progress give to a request, and what it meets after
    /// them.
    fn injected(&self, request: &Request) -> (Duration, Then) {
        let mut total = Duration::ZERO;
        let mut then = Then::Sidecar;
        let applies = |only: &Option<usize>| match only {
            Some(only) => !request.ping && *only == request.operation as usize,
            None => !request.ping || self.is_of_deep_check(request),
        };
        for id in &self.agents[request.agent.index()].faults.injections {
            let fault = self.schedule.get(*id);
            let mut draw = self.streams.draw(
                INJECTION.part(fault.key),
                request.trace,
                u64::from(request.attempt),
            );
            match &fault.kind {
                FaultKind::Delay { delay, share, operation }
                    if applies(operation) && draw.chance(*share) =>
                {
                    total = total.saturating_add(delay.sample_duration(&mut draw));
                }
                FaultKind::Errors { share, operation, retryable }
                    if applies(operation) && draw.chance(*share) =>
                {
                    then = Then::Error { retryable: *retryable };
                }
                _ => {}
            }
        }
        (total, then)
    }
}
