//! Requests and responses that the network has lost are sent again, as TCP does; heartbeats and
//! other datagrams are not.
//!
//! The sender waits for a confirmation as long as RFC 6298 says with the least variation that Linux
//! assumes: the mean round trip, and on top four deviations of it or 200 ms, whichever is more;
//! twice as long after each further loss, up to 120 s (`TCP_RTO_MIN` and `TCP_RTO_MAX` in Linux's
//! `include/net/tcp.h`). It goes on until its caller has given up, or a host at either end has gone
//! down and with it the connection.
//!
//! What is kept simple. Connections are open and have been measured. A message is one segment,
//! whatever its size: with a longer one, in truth, what follows a lost segment makes TCP send it
//! again after about one round trip. A lost message holds up no other.

use hms_machine::{Duration, Instant, Machine, NodeId};

use super::event::{Event, LostKey, Payload};
use super::{Kernel, World};

/// The longest timeout.
const LONGEST: Duration = Duration::from_secs(120);

/// A request or a response that will be sent again.
#[derive(Clone, Debug)]
pub(crate) struct Lost<M> {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) payload: Payload<M>,
}

/// Key of the random numbers of a message that belongs to this attempt and was lost so often.
pub(super) fn ordinal(attempt: u32, losses: u32) -> u64 {
    u64::from(losses) << 32 | u64::from(attempt)
}

impl<M: Machine> World<M> {
    /// Plans to send a message again that left at `sent`, if it can still arrive before the caller
    /// gives up.
    #[cold]
    pub(super) fn schedule_retransmission(
        &mut self,
        mut lost: Lost<M::Message>,
        sent: Instant,
        kernel: &mut Kernel,
    ) {
        let Some(until) =
            lost.payload.attempt().and_then(|(call, attempt)| self.awaited_until(call, attempt))
        else {
            return;
        };
        let (Payload::Request(super::event::Request { losses, .. })
        | Payload::Reply(super::event::Reply { losses, .. })) = &mut lost.payload
        else {
            return;
        };
        let first = self.network.retransmission_timeout(lost.from, lost.to);
        let wait = first.saturating_mul(1 << (*losses).min(10)).min(LONGEST);
        *losses += 1;
        let at = sent.saturating_add(wait).max(kernel.now());
        let connected =
            [lost.from, lost.to].iter().all(|end| self.nodes[end.index()].machine.is_some());
        if at < until && connected {
            let key = self.lost.insert(lost);
            kernel.schedule_at(at, Event::Resend(key));
        }
    }

    /// The timeout is over.
    #[cold]
    pub(super) fn resend(&mut self, key: LostKey, kernel: &mut Kernel) {
        // The messages of a closed connection are lost with it.
        let Some(Lost { from, to, payload }) = self.lost.remove(key) else { return };
        if payload
            .attempt()
            .is_some_and(|(call, attempt)| self.awaited_until(call, attempt).is_some())
        {
            self.transmit(from, to, payload, kernel);
        }
    }

    /// A host has gone down, and with it both ends of its connections.
    pub(super) fn disconnect(&mut self, node: NodeId) {
        self.lost.retain(|_, lost| lost.from != node && lost.to != node);
    }
}
