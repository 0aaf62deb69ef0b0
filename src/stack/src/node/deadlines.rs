//! When a node wants to be woken.
//!
//! The driver asks after every input, and most inputs are calls, requests and heartbeats, which can
//! move the deadline of one component at most. So the deadlines are stored, in three parts.

use hms_machine::{Input, Instant};

use super::{Node, StackMessage};
use crate::balancing::Endpoints;
use crate::changes::Changes;
use crate::coordination::{Coordination, Leases};
use crate::rollout::RolloutMessage;

/// The earliest of some deadlines, as one number: nanoseconds, and the greatest for none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Earliest(u64);

/// The stored deadlines are compared with fresh ones after one in so many inputs. A prime does not
/// keep step with the few inputs of each request.
pub(super) const CHECKED_ONE_IN: u32 = 31;

const NONE: u64 = u64::MAX;
/// Stands for [`Instant::MAX`], which the driver tells from no deadline.
const END_OF_TIME: u64 = NONE - 1;

impl Default for Earliest {
    fn default() -> Self {
        Earliest(NONE)
    }
}

impl Earliest {
    pub(super) fn of(deadline: Option<Instant>) -> Self {
        Earliest(deadline.map_or(NONE, |at| at.as_nanos().min(END_OF_TIME)))
    }

    pub(super) fn add(&mut self, deadline: Option<Instant>) {
        *self = Earliest::of(deadline).min(*self);
    }

    #[inline]
    pub(super) fn get(self) -> Option<Instant> {
        match self.0 {
            NONE => None,
            END_OF_TIME => Some(Instant::MAX),
            nanos => Some(Instant::from_nanos(nanos)),
        }
    }
}

/// The deadlines of a node as of its last input.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Deadlines {
    pub(super) watch: Earliest,
    pub(super) calls: Earliest,
    others: Earliest,
    /// Whether no component is on that looks at every input: metrics, changes of configuration and
    /// injected faults of the stack.
    pub(super) has_no_observer: bool,
    /// See [`Node::is_calm`].
    pub(super) is_calm: bool,
}

impl Deadlines {
    /// Whether anything but the failure detector is due.
    #[inline]
    pub(super) fn has_more_than_watch(&self, now: Instant) -> bool {
        self.calls.min(self.others) <= Earliest::of(Some(now))
    }

    #[inline]
    pub(super) fn first(&self) -> Option<Instant> {
        self.watch.min(self.calls).min(self.others).get()
    }
}

/// Whether the handler of an input stores the deadlines that it moves, if it moves any.
pub(super) fn are_kept_by(input: &Input<StackMessage>) -> bool {
    match input {
        Input::Timeout
        | Input::Call(_)
        | Input::CallEnded(_)
        | Input::Request(_)
        | Input::RequestEnded { .. }
        | Input::Message { message: StackMessage::Heartbeat(_), .. } => true,
        Input::Message { message: StackMessage::Rollout(message), .. } => {
            matches!(**message, RolloutMessage::Poll(_) | RolloutMessage::Status(_))
        }
        _ => false,
    }
}

impl Node {
    /// To be called after anything that may have moved a deadline.
    #[inline(never)]
    pub(super) fn update_deadlines(&mut self) {
        self.deadlines = self.find_deadlines();
    }

    /// Panics if a handler has moved a deadline without storing it. Tests call this after each input.
    #[cold]
    pub fn check_deadlines(&self) {
        assert_eq!(self.deadlines, self.find_deadlines());
    }

    #[inline(always)]
    fn find_deadlines(&self) -> Deadlines {
        let mut others = Earliest::default();
        others.add(self.life.write_at);
        others.add(self.life.wait_until);
        others.add(self.health_checks.deadline());
        others.add(self.metrics_deadline());
        others.add(self.impairment.as_ref().and_then(|impairment| impairment.deadline()));
        others.add(self.recovery_at);
        others.add(self.cluster.deadline());
        others.add(self.hand_overs.deadline());
        others.add(self.reconcile_deadline());
        others.add(self.scaling.deadline());
        others.add(self.coordination.as_ref().and_then(Coordination::deadline));
        others.add(self.leases.as_deref().map(Leases::deadline));
        others.add(self.changes.as_deref().and_then(Changes::deadline));
        others.add(self.endpoints.as_deref().map(Endpoints::deadline));
        Deadlines {
            watch: Earliest::of(self.watch.deadline()),
            calls: Earliest::of(self.calls.deadline()),
            others,
            has_no_observer: self.impairment.is_none()
                && self.changes.is_none()
                && self.measured.is_none()
                && !self.configuration.metrics.enabled,
            is_calm: self.is_calm(),
        }
    }
}
