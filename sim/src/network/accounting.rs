//! What became of every message: sent = delivered + dropped + in flight, in packets and in bytes.
//!
//! Each of the four is counted where it happens and none is computed from the others, so a packet
//! that is forgotten or counted twice shows up in [`Counters::check_conservation`].

use hms_machine::{Bytes, listed};

/// On whose behalf a message travels.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Class {
    /// Messages between the stacks of the nodes: the overhead of self-healing.
    Stack,
    /// Requests and replies of the services.
    Service,
}

listed! {
    /// Why a packet does not reach its receiver.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum DropReason {
        /// The path lost it by itself.
        Loss = "loss",
        /// A fault on the link lost it.
        FaultLoss = "fault-loss",
        /// The link was cut when it was sent, or when it should have arrived.
        Cut = "cut",
        /// The sender's queue for the link was full.
        Overflow = "overflow",
        /// It arrived damaged and failed the receiver's checksum.
        Corrupt = "corrupt",
        /// The receiving host was down.
        ReceiverDown = "receiver-down",
    }
}

/// Packets of one class, since the start of the run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Packets that were sent; a duplicated message counts twice.
    pub sent: u64,
    /// Of those, packets that the network made by itself.
    pub duplicated: u64,
    /// Packets that reached a receiver that could take them.
    pub delivered: u64,
    /// Packets dropped, by reason; see [`Traffic::dropped_for`].
    pub dropped: [u64; DropReason::ALL.len()],
    /// Packets on their way.
    pub in_flight: u64,
    /// Of those, packets that a clog without an end holds for ever.
    pub held: u64,
    /// Size of the packets sent.
    pub bytes_sent: Bytes,
    /// Size of the packets delivered.
    pub bytes_delivered: Bytes,
    /// Size of the packets dropped.
    pub bytes_dropped: Bytes,
    /// Size of the packets on their way.
    pub bytes_in_flight: Bytes,
}

impl Traffic {
    /// Packets dropped for this reason.
    pub const fn dropped_for(&self, reason: DropReason) -> u64 {
        self.dropped[reason as usize]
    }

    /// Packets dropped for any reason.
    pub fn dropped_total(&self) -> u64 {
        self.dropped.iter().sum()
    }

    fn check_conservation(&self) {
        assert_eq!(
            self.sent,
            self.delivered + self.dropped_total() + self.in_flight,
            "copies of messages are not conserved: {self:?}"
        );
        assert_eq!(
            self.bytes_sent,
            self.bytes_delivered + self.bytes_dropped + self.bytes_in_flight,
            "bytes of messages are not conserved: {self:?}"
        );
        assert!(
            self.held <= self.in_flight,
            "more copies are held than are on their way: {self:?}"
        );
    }

    fn plus(mut self, other: &Traffic) -> Traffic {
        self.sent += other.sent;
        self.duplicated += other.duplicated;
        self.delivered += other.delivered;
        self.dropped.iter_mut().zip(other.dropped).for_each(|(mine, theirs)| *mine += theirs);
        self.in_flight += other.in_flight;
        self.held += other.held;
        self.bytes_sent += other.bytes_sent;
        self.bytes_delivered += other.bytes_delivered;
        self.bytes_dropped += other.bytes_dropped;
        self.bytes_in_flight += other.bytes_in_flight;
        self
    }
}

/// The traffic of the whole network by class.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    /// Between the stacks of the nodes.
    pub stack: Traffic,
    /// Requests and replies.
    pub service: Traffic,
}

impl Counters {
    /// The traffic of one class.
    pub const fn of(&self, class: Class) -> &Traffic {
        match class {
            Class::Stack => &self.stack,
            Class::Service => &self.service,
        }
    }

    /// The traffic of both classes together.
    pub fn total(&self) -> Traffic {
        self.stack.plus(&self.service)
    }

    /// Stops the program when packets or bytes have appeared or vanished: a wrong simulation is
    /// worse than none.
    ///
    /// # Panics
    /// When sent differs from delivered + dropped + in flight, for a class.
    pub fn check_conservation(&self) {
        self.stack.check_conservation();
        self.service.check_conservation();
    }

    #[inline]
    pub(super) fn enter(&mut self, class: Class, bytes: Bytes) {
        let traffic = self.of_mut(class);
        traffic.sent += 1;
        traffic.bytes_sent += bytes;
        traffic.in_flight += 1;
        traffic.bytes_in_flight += bytes;
    }

    pub(super) fn duplicate(&mut self, class: Class, bytes: Bytes) {
        self.enter(class, bytes);
        self.of_mut(class).duplicated += 1;
    }

    pub(super) fn hold(&mut self, class: Class) {
        self.of_mut(class).held += 1;
    }

    #[inline]
    pub(super) fn deliver(&mut self, class: Class, bytes: Bytes) {
        let traffic = self.of_mut(class);
        traffic.leave(bytes);
        traffic.delivered += 1;
        traffic.bytes_delivered += bytes;
    }

    pub(super) fn drop(&mut self, class: Class, bytes: Bytes, reason: DropReason) {
        let traffic = self.of_mut(class);
        traffic.leave(bytes);
        traffic.dropped[reason as usize] += 1;
        traffic.bytes_dropped += bytes;
    }

    #[inline]
    fn of_mut(&mut self, class: Class) -> &mut Traffic {
        match class {
            Class::Stack => &mut self.stack,
            Class::Service => &mut self.service,
        }
    }
}

impl Traffic {
    #[inline]
    fn leave(&mut self, bytes: Bytes) {
        assert!(self.in_flight > self.held, "a copy arrived that was not on its way: {self:?}");
        self.in_flight -= 1;
        self.bytes_in_flight = self.bytes_in_flight.saturating_sub(bytes);
    }
}
