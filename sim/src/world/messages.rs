//! Messages in transit: from a sender through the network to the receiver.

use hms_machine::{CallOutcome, Instant, Machine, Message, NodeId, Purpose};

use super::event::{Event, Flight, FlightKey, Payload};
use super::retransmission::{Lost, ordinal};
use super::{Detail, Kernel, TraceKind, World};
use crate::network::{Class, DropReason, Envelope, Fate, MessageKey};

const REQUEST: Purpose = Purpose::named("network/request");
const REPLY: Purpose = Purpose::named("network/reply");

/// What a message carries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Carries {
    /// A message of one node's stack to another's.
    Stack,
    /// A call of a service.
    Request,
    /// The response to one.
    Reply,
    /// State of an agent, on its way to a state replica or back.
    State,
}

/// A message that was sent and has not been taken in: on its way, or waiting for the processor of
/// its receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InFlight {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// What it carries.
    pub carries: Carries,
    /// When it was sent.
    pub sent: Instant,
    /// When the first packet of it arrives, or has arrived.
    pub due: Instant,
}

impl<M: Machine> World<M> {
    /// Every message that was sent and has not been taken in, lost ones left out.
    pub fn in_flight(&self) -> impl Iterator<Item = InFlight> {
        self.flights.values().map(|flight| InFlight {
            from: flight.from,
            to: flight.to,
            carries: match flight.payload {
                Payload::Stack(_) => Carries::Stack,
                Payload::Request(_) => Carries::Request,
                Payload::Reply(_) => Carries::Reply,
                Payload::State(_) => Carries::State,
            },
            sent: flight.sent,
            due: flight.due,
        })
    }

    /// Hands a message to the network. The random numbers of a request and its reply are keyed by
    /// the call and attempt to which they belong, so what the stack sends in between cannot change
    /// their fate. Those of a message of the stack are keyed by its number on its link.
    ///
    /// Inlined, so that a payload is written once, straight into the table of flights.
    #[inline(always)]
    pub(super) fn transmit(
        &mut self,
        from: NodeId,
        to: NodeId,
        payload: Payload<M::Message>,
        kernel: &mut Kernel,
    ) {
        let (bytes, key, class, kind) = match &payload {
            Payload::Stack(message) => (message.bytes(), None, Class::Stack, 1),
            Payload::Request(request) => {
                let bytes = self.scenario.services[self.service_of(request.agent).index()].request;
                let ordinal = ordinal(request.attempt, request.losses);
                let key = MessageKey { purpose: REQUEST, entity: request.trace, ordinal };
                (bytes, Some(key), Class::Service, 2)
            }
            Payload::Reply(reply) => {
                let bytes = self.scenario.services[reply.service.index()].reply;
                let ordinal = ordinal(reply.attempt, reply.losses);
                let key = MessageKey { purpose: REPLY, entity: reply.trace, ordinal };
                let kind = match reply.outcome {
                    CallOutcome::Ok if !reply.degraded => 3,
                    CallOutcome::Ok => 5,
                    CallOutcome::Error => 6,
                    CallOutcome::Refused | CallOutcome::TimedOut | CallOutcome::Reset => 7,
                };
                (bytes, Some(key), Class::Service, kind)
            }
            Payload::State(message) => (message.bytes, Some(message.key()), Class::Service, 4),
        };

        let fate = self.network.send(
            &self.streams,
            kernel.now(),
            Envelope { from, to, bytes, class },
            key,
        );
        if self.recorder.detail == Detail::Full {
            let taken = !matches!(fate, Fate::Dropped(_));
            self.record(kernel, TraceKind::Sent { from, to, bytes, taken });
        }

        let (due, duplicate_at, corrupt) = match fate {
            Fate::Deliver { at, again, corrupt } => (at, again, corrupt),
            Fate::Dropped(reason) => {
                return self.lose_at_sender(Lost { from, to, payload }, reason, kernel);
            }
            // Held for ever by a clog without an end: in flight until the run ends.
            Fate::Held => return,
        };

        // A duplicate packet shares the flight of the original.
        let packets = 1 + u32::from(duplicate_at.is_some());
        let taken = false;
        let sent = kernel.now();
        let flight = |_| Flight { from, to, bytes, packets, taken, corrupt, sent, due, payload };
        let event =
            Event::Deliver(self.flights.insert_with_key(flight), digest(from, to, bytes.0, kind));
        kernel.schedule_at(due, event);
        if let Some(duplicate_at) = duplicate_at {
            kernel.schedule_at(duplicate_at, event);
        }
    }

    #[cold]
    fn lose_at_sender(&mut self, lost: Lost<M::Message>, reason: DropReason, kernel: &mut Kernel) {
        // A full queue is caused by the senders, not by the network.
        if reason != DropReason::Overflow
            && let Some((call, attempt)) = lost.payload.attempt()
        {
            self.mark_attempt_lost(call, attempt);
        }
        self.schedule_retransmission(lost, kernel.now(), kernel);
    }

    pub(super) fn receiver(&self, flight: FlightKey) -> NodeId {
        self.flights[flight].to
    }

    /// Delivers a packet, unless the network loses it, it is corrupt, or its receiver is down.
    #[inline(never)]
    pub(super) fn on_packet_arrival(&mut self, key: FlightKey, kernel: &mut Kernel) {
        let flight = &mut self.flights[key];
        let envelope @ Envelope { from, to, .. } = flight.envelope();
        if self.network.arrive(kernel.now(), envelope).is_err() {
            return self.lose_packet(key, kernel);
        }
        if flight.corrupt || self.nodes[to.index()].machine.is_none() {
            return self.refuse_packet(key, kernel);
        }

        self.network.deliver(envelope);
        flight.taken = true;
        if self.recorder.detail == Detail::Full {
            self.recorder.note(kernel, TraceKind::Received { from, to });
        }

        match flight.payload {
            Payload::Stack(_) => self.receive_stack_message(to, key, kernel),
            Payload::Request(request) => {
                self.drop_packet(key);
                self.handle_request(to, from, request, kernel);
            }
            Payload::Reply(reply) => {
                self.drop_packet(key);
                self.handle_reply(reply, kernel);
            }
            Payload::State(ref message) => {
                let message = message.clone();
                self.drop_packet(key);
                self.state_message(to, from, message, kernel);
            }
        }
    }

    /// The packet is damaged, or its receiver is down.
    #[cold]
    fn refuse_packet(&mut self, key: FlightKey, kernel: &mut Kernel) {
        let flight = &self.flights[key];
        if flight.corrupt {
            self.network.drop_at_receiver(flight.envelope(), DropReason::Corrupt);
            self.lose_packet(key, kernel);
        } else {
            self.network.drop_at_receiver(flight.envelope(), DropReason::ReceiverDown);
            self.drop_packet(key);
        }
    }

    /// The network has lost a packet; if it was the last one and none has arrived, the message is
    /// lost.
    #[cold]
    fn lose_packet(&mut self, key: FlightKey, kernel: &mut Kernel) {
        let flight = &self.flights[key];
        let is_message_lost = flight.packets == 1 && !flight.taken;
        if !is_message_lost {
            return self.drop_packet(key);
        }
        let Some((call, attempt)) = flight.payload.attempt() else {
            return self.drop_packet(key);
        };
        self.mark_attempt_lost(call, attempt);
        if let Some(Flight { from, to, payload, sent, .. }) = self.flights.remove(key) {
            self.schedule_retransmission(Lost { from, to, payload }, sent, kernel);
        }
    }

    /// One packet less; the last one takes the message away.
    pub(super) fn drop_packet(&mut self, key: FlightKey) {
        let flight = &mut self.flights[key];
        flight.packets -= 1;
        if flight.packets == 0 {
            self.flights.remove(key);
        }
    }

    /// The content of a packet, for the receiver's stack. The last packet is moved out.
    pub(super) fn take_stack_message(&mut self, key: FlightKey) -> Option<(NodeId, M::Message)> {
        let flight = self.flights.get_mut(key)?;
        flight.packets -= 1;
        if flight.packets == 0 {
            let flight = self.flights.remove(key)?;
            let Payload::Stack(message) = flight.payload else { return None };
            return Some((flight.from, message));
        }
        let Payload::Stack(message) = &flight.payload else { return None };
        Some((flight.from, message.clone()))
    }
}

impl<T> Flight<T> {
    fn envelope(&self) -> Envelope {
        let class = match self.payload {
            Payload::Stack(_) => Class::Stack,
            Payload::Request(_) | Payload::Reply(_) | Payload::State(_) => Class::Service,
        };
        Envelope { from: self.from, to: self.to, bytes: self.bytes, class }
    }
}

/// What the trace hash covers of a message, besides its time. The `kind` is below 8, and tells a
/// full response from a fallback, an error and a refusal.
#[inline]
fn digest(from: NodeId, to: NodeId, bytes: u64, kind: u64) -> u32 {
    let mixed = (u64::from(from.0) << 32 | u64::from(to.0)).wrapping_mul(0x9E37_79B9_7F4A_7C15)
        ^ (bytes << 3 | kind);
    (mixed.wrapping_mul(0xD6E8_FEB8_6659_FD93) >> 32) as u32
}
