//! The hand-over of a replica that was moved while its process still works.
//!
//! The old process serves until its node hears that the replacement is ready. If it works again
//! before that, the move is cancelled, unless one was cancelled shortly before.
//!
//! The old process of a stateful replica acknowledges nothing more once its replacement has asked
//! the state replicas for the state (see [`hms_machine::Replication`]). It may go on only if the
//! replacement has acknowledged nothing:
//!
//! 1. The new node reports that the replacement has never been ready.
//! 2. The old node asks the leader for the move back. Its process keeps the old epoch, so the
//!    replacement can still fence it off.
//! 3. The new node stops the replacement, and confirms that it was not ready meanwhile.
//! 4. The old process takes the new epoch. Without that confirmation, it is restarted from the
//!    state replicas instead.

use hms_machine::sorted::SortedMap;
use hms_machine::{AgentId, Duration, Instant, NodeId};

/// A move that is ordered again this soon after a cancellation stands: the fault is taken to last,
/// and a replica that others cannot reach is of no use, however well it works.
const CANCEL_INTERVAL: Duration = Duration::from_secs(30);
/// The new node is asked again after this, a small part of the time that replicas take to start.
const ASK_INTERVAL: Duration = Duration::from_millis(200);

/// The hand-overs from and to one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct HandOvers {
    departures: SortedMap<AgentId, Departure>,
    /// Replicas that were moved here and have not been ready since.
    arrivals: SortedMap<AgentId, Arrival>,
    cancelled_at: SortedMap<AgentId, Instant>,
}

/// A replica that was moved away, and whose old process runs here.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Departure {
    pub(crate) since: Instant,
    /// This node has asked for the move, so the replica is restarted here if the new node fails.
    pub(crate) is_for_hang: bool,
    pub(crate) fence: Fence,
    ask_at: Instant,
    /// When the replacement was first reported as ready.
    relieved_at: Option<Instant>,
}

/// Which replacement may have fenced the old process off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fence {
    /// There were several moves, or the replica has no state.
    Unknown,
    /// Only the one of this move.
    Single { to: NodeId, epoch: u32 },
    /// The same, and the replica was moved back. The confirmation is awaited `until` then.
    Unconfirmed { to: NodeId, epoch: u32, until: Instant },
}

#[derive(Clone, Copy, Debug)]
struct Arrival {
    epoch: u32,
    /// The order was new, so this node cannot have carried it out before a reboot.
    is_new: bool,
}

impl HandOvers {
    pub(crate) fn departure(&self, replica: AgentId) -> Option<Departure> {
        self.departures.get(&replica).copied()
    }

    /// A replica was moved away from here, or on to a third node.
    pub(crate) fn depart(
        &mut self,
        replica: AgentId,
        fence: Fence,
        is_for_hang: bool,
        now: Instant,
    ) {
        let departure = match self.departure(replica) {
            Some(first) => Departure { fence: Fence::Unknown, relieved_at: None, ..first },
            None => Departure { since: now, is_for_hang, fence, ask_at: now, relieved_at: None },
        };
        self.departures.insert(replica, departure);
    }

    /// The old process is stopped, or stays for good.
    pub(crate) fn end(&mut self, replica: AgentId) {
        self.departures.remove(&replica);
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.departures.values().map(|departure| departure.ask_at).min()
    }

    /// The next departure whose new node has to be asked now.
    pub(crate) fn next_due(&mut self, now: Instant) -> Option<(AgentId, Departure)> {
        let (replica, due) = self.departures.iter_mut().find(|(_, one)| one.ask_at <= now)?;
        due.ask_at = now.saturating_add(ASK_INTERVAL);
        Some((*replica, *due))
    }

    /// The replacement is reported as ready. Returns for how long it has been.
    pub(crate) fn relieve(&mut self, replica: AgentId, now: Instant) -> Option<Duration> {
        let since = self.departures.get_mut(&replica)?.relieved_at.get_or_insert(now);
        Some(now.saturating_since(*since))
    }

    /// Whether a move may be cancelled. One that was obeyed stands, however long the start takes.
    pub(crate) fn may_cancel(&self, replica: AgentId, now: Instant) -> bool {
        let ordered = self.departure(replica).map_or(now, |departure| departure.since);
        let is_long_ago = |at: &Instant| ordered.saturating_since(*at) >= CANCEL_INTERVAL;
        self.cancelled_at.get(&replica).is_none_or(is_long_ago)
    }

    pub(crate) fn note_cancellation(&mut self, replica: AgentId, now: Instant) {
        self.cancelled_at.insert(replica, now);
    }

    /// This node has asked for the move, so it may cancel it however often.
    pub(crate) fn allow_cancellation(&mut self, replica: AgentId) {
        self.cancelled_at.remove(&replica);
    }

    /// A replica is moved back here in the epoch `back`. False if no single node can confirm that
    /// its process may go on.
    pub(crate) fn await_confirmation(
        &mut self,
        replica: AgentId,
        back: u32,
        until: Instant,
    ) -> bool {
        if let Some(departure) = self.departures.get_mut(&replica)
            && let Fence::Single { to, epoch } = departure.fence
            && epoch + 1 == back
        {
            departure.fence = Fence::Unconfirmed { to, epoch, until };
            return true;
        }
        false
    }

    pub(crate) fn note_arrival(&mut self, replica: AgentId, epoch: u32) {
        self.arrivals.insert(replica, Arrival { epoch, is_new: false });
    }

    /// The move of this epoch has just been ordered.
    pub(crate) fn note_order(&mut self, replica: AgentId, epoch: u32) {
        if let Some(arrival) = self.arrivals.get_mut(&replica).filter(|one| one.epoch == epoch) {
            arrival.is_new = true;
        }
    }

    pub(crate) fn note_ready(&mut self, replica: AgentId) {
        self.arrivals.remove(&replica);
    }

    /// Whether the replica has certainly not been ready here since the move of this epoch.
    pub(crate) fn was_never_ready(&self, replica: AgentId, epoch: u32) -> bool {
        self.arrivals.get(&replica).is_some_and(|arrival| arrival.is_new && arrival.epoch == epoch)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const REPLICA: AgentId = AgentId(0);

    fn at(seconds: u64) -> Instant {
        Instant::ZERO + Duration::from_secs(seconds)
    }

    #[test]
    fn a_move_soon_after_a_cancellation_stands_however_long_it_takes() {
        let may_cancel = |ordered| {
            let mut moves = HandOvers::default();
            moves.note_cancellation(REPLICA, at(0));
            moves.depart(REPLICA, Fence::Unknown, false, at(ordered));
            moves.may_cancel(REPLICA, at(600))
        };
        assert_eq!([29, 30].map(may_cancel), [false, true]);
    }

    #[test]
    fn a_cancellation_is_safe_only_after_one_move_whose_replacement_was_never_ready() {
        let mut moves = HandOvers::default();
        moves.depart(REPLICA, Fence::Single { to: NodeId(1), epoch: 1 }, false, at(0));
        assert!(moves.clone().await_confirmation(REPLICA, 2, at(5)));
        moves.depart(REPLICA, Fence::Single { to: NodeId(2), epoch: 2 }, false, at(1));
        assert!(!moves.await_confirmation(REPLICA, 3, at(5)));

        moves.note_arrival(REPLICA, 1);
        assert!(!moves.was_never_ready(REPLICA, 1), "it may have run before a reboot");
        moves.note_order(REPLICA, 1);
        assert!(moves.was_never_ready(REPLICA, 1));
        moves.note_ready(REPLICA);
        assert!(!moves.was_never_ready(REPLICA, 1));
    }
}
