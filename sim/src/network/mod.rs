//! The network: what becomes of a message between two nodes.
//!
//! The fate of a message is decided when it is sent. [`Network::send`] looks at the distance
//! between sender and receiver, at the faults in progress and at the random numbers of this
//! message, and returns its [`Fate`]: when it (and perhaps a duplicate) will arrive, or why it
//! will not. The driver calls [`Network::arrive`] at that time, because the link may have been cut
//! in between, and then settles the packet: [`Network::deliver`] or [`Network::drop_at_receiver`].
//!
//! In order, a message: goes through the sender's queue where bandwidth is limited (one that is
//! lost later has used it, too); is dropped where the link is cut; is lost with the path's chance
//! or a fault's; travels for latency + what faults add + the hold of a reordering; is held until
//! the end of a clog; and is duplicated at most once, the duplicate taking a latency of its own.
//! Damage is done before duplication, so both packets are damaged.
//!
//! The contract:
//! - Messages of one link may overtake each other, as datagrams do: whichever drew the smaller
//!   latency is there first. Only the queue of a limited link and a clog keep order: messages that
//!   wait in a clog are let go in the order in which they were sent.
//! - A clog holds what is sent while it lasts; messages already on their way pass. The fault must
//!   be lifted at the end it announced.
//! - Packets are conserved, see [`Counters::check_conservation`].
//! - The numbers of a message depend on its key, never on other messages or on what faults are in
//!   progress; see [`MessageKey`]. State of a link (a loss chain, a queue) does depend on what was
//!   sent before.

mod accounting;
mod bandwidth;
mod delay;
mod draws;
mod impairment;
mod links;
mod loss;
mod nodes;
mod ordinals;
mod partition;
mod path;

#[cfg(test)]
mod tests;

use std::sync::Arc;

use hms_machine::{Bytes, Distribution, Duration, Instant, NodeId, Streams};
use hms_scenario::model::{self, LinkFault, PartitionShape};

use crate::cluster::topology::Topology;
use crate::faults::FaultId;
use draws::Draws;
use impairment::{Clog, Effect, Impairment, Impairments};
use links::Links;
use ordinals::Ordinals;
use partition::Cut;
use path::{PathFate, Paths};

pub use accounting::{Class, Counters, DropReason, Traffic};
pub use draws::MessageKey;
pub use nodes::{LinkSet, NodeSet};
pub use partition::blocked_links;

/// What the network sees of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// The sender.
    pub from: NodeId,
    /// The receiver.
    pub to: NodeId,
    /// Size on the wire.
    pub bytes: Bytes,
    /// On whose behalf it travels.
    pub class: Class,
}

/// What becomes of a message that was sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It is on its way: call [`Network::arrive`] when its time has come, once for each packet.
    Deliver {
        /// When it arrives.
        at: Instant,
        /// When a duplicate arrives; may be before `at`.
        again: Option<Instant>,
        /// Damaged: the receiver's checksum will refuse it ([`DropReason::Corrupt`]).
        corrupt: bool,
    },
    /// A clog without an end holds it: on its way for ever, and never to arrive.
    Held,
    /// It will not arrive, and has been counted so.
    Dropped(DropReason),
}

/// A fault in progress, as far as the network needs to know it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Onset {
    /// Which one.
    pub fault: FaultId,
    /// Names it for draws whatever else is in the schedule.
    pub key: u64,
    /// When it began: phases of flapping are counted from here.
    pub start: Instant,
    /// When it will be lifted: what a clog holds is let go then; `None`: not before the end of the
    /// run.
    pub until: Option<Instant>,
}

/// All links of a cluster. A clone is a snapshot; what never changes is shared.
#[derive(Clone, Debug)]
pub struct Network {
    topology: Topology,
    paths: Arc<Paths>,
    links: Links,
    ordinals: Ordinals,
    impairments: Impairments,
    cuts: Vec<(FaultId, Cut)>,
    counters: Counters,
}

impl Network {
    /// A whole and idle network.
    pub fn new(network: &model::Network, topology: &Topology) -> Self {
        Network {
            topology: topology.clone(),
            paths: Arc::new(Paths::new(network)),
            links: Links::new(),
            ordinals: Ordinals::new(topology.nodes()),
            impairments: Impairments::default(),
            cuts: Vec::new(),
            counters: Counters::default(),
        }
    }

    /// Sends a message. Without a key, its random numbers are keyed by its number among the
    /// messages of its link that have none.
    pub fn send(
        &mut self,
        streams: &Streams,
        now: Instant,
        envelope: Envelope,
        key: Option<MessageKey>,
    ) -> Fate {
        let Envelope { bytes, class, .. } = envelope;
        self.counters.enter(class, bytes);
        let fate = self.decide(streams, now, envelope, key);
        match fate {
            Fate::Deliver { again: None, .. } => {}
            Fate::Deliver { again: Some(_), .. } => self.counters.duplicate(class, bytes),
            Fate::Held => self.counters.hold(class),
            Fate::Dropped(reason) => self.counters.drop(class, bytes, reason),
        }
        fate
    }

    /// A packet comes to the end of its way.
    ///
    /// # Errors
    /// [`DropReason::Cut`] when the link is cut by now: the packet is gone, and has been counted
    /// so.
    #[inline]
    pub fn arrive(&mut self, now: Instant, envelope: Envelope) -> Result<(), DropReason> {
        if self.reachable(now, envelope.from, envelope.to) {
            return Ok(());
        }
        self.counters.drop(envelope.class, envelope.bytes, DropReason::Cut);
        Err(DropReason::Cut)
    }

    /// Settles a packet that arrived: the receiver took it.
    #[inline]
    pub fn deliver(&mut self, envelope: Envelope) {
        self.counters.deliver(envelope.class, envelope.bytes);
    }

    /// Settles a packet that arrived: the receiver could not take it.
    pub fn drop_at_receiver(&mut self, envelope: Envelope, reason: DropReason) {
        self.counters.drop(envelope.class, envelope.bytes, reason);
    }

    /// Begins a fault on links. Several faults on one link combine; one fault may begin on several
    /// sets of links, but a message that belongs to two of them draws the same numbers for both.
    pub fn impair(&mut self, onset: Onset, links: LinkSet, fault: &LinkFault) {
        let effect = Effect::Link { links, fault: fault.clone() };
        self.impairments.add(Impairment {
            fault: onset.fault,
            key: onset.key,
            until: onset.until,
            effect,
        });
    }

    /// Makes the network cards of hosts slow: each message waits at a slow sender and again at a
    /// slow receiver.
    pub fn slow_cards(&mut self, onset: Onset, nodes: &[NodeId], delay: &Distribution) {
        let effect =
            Effect::SlowCard { nodes: nodes.iter().copied().collect(), delay: delay.clone() };
        self.impairments.add(Impairment {
            fault: onset.fault,
            key: onset.key,
            until: onset.until,
            effect,
        });
    }

    /// Cuts links.
    pub fn partition(&mut self, onset: Onset, shape: &PartitionShape) {
        self.cuts.push((onset.fault, Cut::new(shape, self.topology.hosts(), onset.start)));
    }

    /// Ends everything that a fault did to links, cards and partitions; other faults go on.
    pub fn lift(&mut self, fault: FaultId) {
        self.impairments.lift(fault);
        self.cuts.retain(|&(other, _)| other != fault);
    }

    /// Ground truth: whether no partition cuts the link now.
    #[inline]
    pub fn reachable(&self, now: Instant, from: NodeId, to: NodeId) -> bool {
        self.cuts.is_empty()
            || from == to
            || !self.cuts.iter().any(|(_, cut)| cut.cuts(now, from, to))
    }

    /// Ground truth: whether any message can get through now.
    pub fn carries(&self, now: Instant, from: NodeId, to: NodeId) -> bool {
        self.reachable(now, from, to) && !self.impairments.silences(from, to)
    }

    /// How long a sender waits for a confirmation of its first attempt before it sends a message
    /// again (RFC 6298, with the least variation of Linux's TCP): the mean round trip, and on top
    /// four deviations of it or 200 ms, whichever is more.
    pub fn retransmission_timeout(&self, from: NodeId, to: NodeId) -> Duration {
        const LEAST: f64 = 200e6;
        let [there, back] = [(from, to), (to, from)].map(|(from, to)| {
            let regions = (self.topology.region_of(from), self.topology.region_of(to));
            self.paths.expected(self.topology.distance(from, to), regions)
                + self.impairments.expected(from, to)
        });
        let round = there + back;
        Duration::from_nanos_f64(round.mean + (4.0 * libm::sqrt(round.variance)).max(LEAST))
    }

    /// What was sent, delivered and dropped so far.
    pub fn counters(&self) -> &Counters {
        &self.counters
    }

    /// Number of links with a state of their own; each takes about 50 bytes.
    pub fn links(&self) -> usize {
        self.links.len()
    }

    fn decide(
        &mut self,
        streams: &Streams,
        now: Instant,
        envelope: Envelope,
        key: Option<MessageKey>,
    ) -> Fate {
        let Envelope { from, to, .. } = envelope;
        let distance = self.topology.distance(from, to);
        let path = self.paths.at(distance);
        let key = key.unwrap_or_else(|| {
            MessageKey::of_link(draws::link_number(from, to), self.ordinals.next(from, to))
        });
        let draws = Draws { streams, key };
        let cut = !self.reachable(now, from, to);
        let on_path = path.fate(|| self.links.line(from, to), &draws);
        let is_undisturbed = !cut
            && on_path == PathFate::default()
            && path.limit(None).is_none()
            && !self.impairments.may_affect(from, to);
        if is_undisturbed {
            let regions = || (self.topology.region_of(from), self.topology.region_of(to));
            let latency = self.paths.latency(distance, regions, &draws, draws::Part::Latency);
            return Fate::Deliver { at: now.saturating_add(latency), again: None, corrupt: false };
        }
        self.decide_disturbed(now, envelope, (cut, on_path), &draws)
    }

    /// The fate of a message that a fault, its path or a limit may affect.
    #[inline(never)]
    fn decide_disturbed(
        &mut self,
        now: Instant,
        Envelope { from, to, bytes, .. }: Envelope,
        (cut, on_path): (bool, PathFate),
        draws: &Draws<'_>,
    ) -> Fate {
        let distance = self.topology.distance(from, to);
        let path = self.paths.at(distance);
        let burden = self.impairments.burden(from, to, draws);
        let departure = match path.limit(burden.throttle) {
            None => Some(now),
            Some(limit) => self.links.line(from, to).transmit(now, bytes, limit),
        };
        let Some(departure) = departure else { return Fate::Dropped(DropReason::Overflow) };
        if cut {
            return Fate::Dropped(DropReason::Cut);
        }
        if on_path.lost {
            return Fate::Dropped(DropReason::Loss);
        }
        if burden.lost {
            return Fate::Dropped(DropReason::FaultLoss);
        }

        let regions = || (self.topology.region_of(from), self.topology.region_of(to));
        let arrival = |part| {
            departure
                .saturating_add(self.paths.latency(distance, regions, draws, part))
                .saturating_add(burden.delay)
        };
        let mut at = arrival(draws::Part::Latency);
        if on_path.reordered {
            at = at.saturating_add(path.hold(draws));
        }
        let mut again =
            (on_path.duplicated || burden.duplicated).then(|| arrival(draws::Part::Again));
        match burden.clog {
            None => {}
            Some(Clog::Forever) => return Fate::Held,
            Some(Clog::Until(end)) => {
                let link = self.links.line(from, to);
                at = at.max(end).max(link.release);
                again = again.map(|again| again.max(at));
                link.release = again.unwrap_or(at);
            }
        }
        Fate::Deliver { at, again, corrupt: on_path.corrupt || burden.corrupt }
    }
}
