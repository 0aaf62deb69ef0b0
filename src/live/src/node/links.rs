//! Packets between nodes, delayed and dropped as the scenario says.
//!
//! The sender decides the fate of a packet by the rules of the simulated network, and the receiver
//! holds it until it is due. A dropped request or response is sent again after the timeout of TCP.

use hms_machine::{Bytes, Duration, Input, Instant, Message, NodeId};
use hms_sim::network::{Class, DropReason, Envelope, Fate};
use hms_stack::StackMessage;
use serde::{Deserialize, Serialize};

use super::replication::StateMessage;
use super::requests::{Reply, Request};
use super::{Driver, Timer};
use crate::observation::{CallStep, Observation, sample};
use crate::wire;

/// The resolution of tokio's timers. A shorter delay is not added: the real one of the loopback
/// interface takes its place.
const RESOLUTION: Duration = Duration::from_millis(1);
/// IP and UDP headers, as the simulator counts them.
const HEADERS: u64 = 28;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Packet {
    pub(super) from: NodeId,
    pub(super) sent: Instant,
    pub(super) due: Instant,
    pub(super) payload: Payload,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) enum Payload {
    Stack(StackMessage),
    Request(Request),
    Reply(Reply),
    State(hms_machine::AgentId, StateMessage),
}

pub(super) struct Outgoing {
    to: NodeId,
    payload: Payload,
    /// It is not sent again after this.
    until: Instant,
    losses: u32,
}

impl Driver {
    pub(super) fn send(&mut self, to: NodeId, payload: Payload) {
        self.send_until(to, payload, Instant::ZERO);
    }

    pub(super) fn send_until(&mut self, to: NodeId, payload: Payload, until: Instant) {
        self.transmit(Outgoing { to, payload, until, losses: 0 });
    }

    pub(super) fn transmit(&mut self, outgoing: Outgoing) {
        let now = self.now();
        let to = outgoing.to;
        let packet =
            Packet { from: self.id, sent: now, due: now, payload: outgoing.payload.clone() };
        let frame = wire::frame(&packet);
        let bytes = HEADERS + frame.len() as u64;
        let class = if let Payload::Stack(message) = &packet.payload {
            self.usage.stack_messages += 1;
            self.usage.stack_bytes[message.component().index()] += bytes;
            Class::Stack
        } else {
            self.usage.service_messages += 1;
            self.usage.service_bytes += bytes;
            Class::Service
        };
        match self.network.send(
            &self.setup.streams,
            now,
            Envelope { from: self.id, to, bytes: Bytes(bytes), class },
            None,
        ) {
            Fate::Deliver { at, again, corrupt: false } => {
                for at in [Some(at), again].into_iter().flatten() {
                    let due = if at.saturating_since(now) < RESOLUTION { now } else { at };
                    if to == self.id {
                        self.at(due, Timer::Deliver(packet.clone()));
                    } else {
                        let frame = if due == now {
                            frame.clone()
                        } else {
                            wire::frame(&Packet { due, ..packet.clone() })
                        };
                        self.transport.send(to, frame, class == Class::Stack);
                    }
                }
            }
            Fate::Held => {}
            // A full queue is caused by the senders, not by the network.
            Fate::Dropped(DropReason::Overflow) => self.send_again(outgoing),
            Fate::Dropped(_) | Fate::Deliver { corrupt: true, .. } => {
                if let Payload::Request(Request { attempt, .. })
                | Payload::Reply(Reply { attempt, .. }) = packet.payload
                {
                    self.observe(Observation::Call(CallStep::Dropped(attempt)));
                }
                self.send_again(outgoing);
            }
        }
    }

    fn send_again(&mut self, outgoing: Outgoing) {
        let wait = self
            .network
            .retransmission_timeout(self.id, outgoing.to)
            .saturating_mul(1 << outgoing.losses.min(10));
        let at = self.now().saturating_add(wait);
        if at < outgoing.until {
            self.at(at, Timer::Resend(Outgoing { losses: outgoing.losses + 1, ..outgoing }));
        }
    }

    pub(super) fn receive(&mut self, packet: Packet) {
        if packet.due > self.now() {
            self.at(packet.due, Timer::Deliver(packet));
        } else if packet.due >= self.booted {
            // Earlier ones have waited in the sockets while the host was down.
            self.deliver(packet);
        }
    }

    pub(super) fn deliver(&mut self, packet: Packet) {
        let Packet { from, sent, payload, .. } = packet;
        if matches!(payload, Payload::Request(_) | Payload::Reply(_)) {
            let took = self.now().saturating_since(sent);
            sample(&mut self.usage.latencies, (from, took));
        }
        match payload {
            Payload::Stack(message) => self.inputs.push_back(Input::Message { from, message }),
            Payload::Request(request) => self.request_arrives(request),
            Payload::Reply(reply) => self.reply_arrives(reply),
            Payload::State(agent, message) => self.state_message(from, agent, message),
        }
    }
}
