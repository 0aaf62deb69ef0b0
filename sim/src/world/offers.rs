//! Which copy a start fetches, given what its state replicas offer.
//!
//! A quorum has every acknowledged entry only if its members can still read what they once
//! confirmed. So a state replica whose copy is damaged or unreadable counts only once an equally
//! good copy is offered (after Alagappan et al., "Protocol-aware recovery for consensus-based
//! storage", FAST 2018).

use hms_machine::{NodeId, StateReplicas};

use super::state_replicas::Term;

/// How good a copy is: the later instance's, then the longer one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Held {
    pub(super) by: Term,
    pub(super) entries: u64,
}

/// The response of a state replica to a start.
#[derive(Clone, Copy, Debug)]
pub(super) struct Offer {
    /// The best copy that it can read.
    pub(super) intact: Option<Held>,
    /// The best copy that it has written.
    pub(super) written: Option<Held>,
}

impl Offer {
    fn is_undamaged(&self) -> bool {
        self.intact == self.written
    }
}

/// What a start does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Next {
    /// It fetches the best copy.
    Fetch,
    /// No state replica has an entry.
    StartEmpty,
    GiveUp,
    /// It needs no quorum and has a copy to fetch, but a better one may be offered.
    WaitBriefly,
    Wait,
}

/// What state replicas have said to a start.
#[derive(Clone, Debug, Default)]
pub(crate) struct Offers {
    responses: Vec<(NodeId, Offer)>,
    /// The state replica whose copy was chosen.
    pub(super) taken: Option<NodeId>,
    /// A read has failed, and may succeed when it is repeated.
    has_failed_read: bool,
}

impl Offers {
    /// Adds a response, unless this state replica has responded already.
    pub(super) fn add(&mut self, from: NodeId, offer: Offer) {
        if self.responses.iter().all(|(known, _)| *known != from) {
            self.responses.push((from, offer));
        }
    }

    /// The chosen copy could not be read.
    pub(super) fn note_failed_read(&mut self) {
        let taken = self.taken.take();
        for (_, offer) in self.responses.iter_mut().filter(|(from, _)| Some(*from) == taken) {
            offer.intact = None;
        }
        self.has_failed_read = true;
    }

    /// Who offers the best copy; of equals the state replica that responded first. Damaged copies
    /// are left out if a quorum of the `asked` has nothing beyond an undamaged one.
    pub(super) fn best(&self, asked: StateReplicas) -> Option<NodeId> {
        let needs_undamaged = asked.quorum() > 1 && self.covered() >= asked.quorum();
        let eligible =
            self.responses.iter().filter(|(_, offer)| !needs_undamaged || offer.is_undamaged());
        let (from, offer) = eligible.rev().max_by_key(|(_, offer)| offer.intact)?;
        offer.intact.map(|_| *from)
    }

    /// How many have written nothing beyond the best undamaged copy; 0 without such a copy.
    fn covered(&self) -> usize {
        let offers = || self.responses.iter().map(|(_, offer)| offer);
        let best =
            offers().filter(|offer| offer.is_undamaged()).filter_map(|offer| offer.intact).max();
        offers().filter(|offer| best.is_some() && offer.written <= best).count()
    }

    /// What follows from the responses of the `asked` state replicas so far.
    pub(super) fn next(&self, asked: StateReplicas) -> Next {
        let best = self.best(asked);
        let have_all_responded = self.responses.len() == asked.len();
        if asked.quorum() == 1 {
            return match (best, have_all_responded || self.has_failed_read) {
                (Some(_), true) => Next::Fetch,
                (Some(_), false) => Next::WaitBriefly,
                (None, true) => Next::GiveUp,
                (None, false) => Next::Wait,
            };
        }
        let is_final = have_all_responded && !self.has_failed_read;
        match best {
            Some(_) if is_final || self.covered() >= asked.quorum() => Next::Fetch,
            None if is_final => Next::StartEmpty,
            Some(_) | None => Next::Wait,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const EMPTY: Offer = Offer { intact: None, written: None };

    fn copy(intact: u64, written: u64) -> Offer {
        let held = |entries| Some(Held { by: Term::default(), entries });
        Offer { intact: held(intact), written: held(written) }
    }

    fn of(responses: &[Offer]) -> Offers {
        let mut offers = Offers::default();
        (0..).zip(responses).for_each(|(node, offer)| offers.add(NodeId(node), *offer));
        offers
    }

    fn asked() -> StateReplicas {
        (0..3).map(NodeId).collect::<StateReplicas>().with_quorum(2)
    }

    fn next(offers: &Offers) -> Next {
        offers.next(asked())
    }

    #[test]
    fn a_damaged_copy_makes_no_quorum_with_an_outdated_one() {
        assert_eq!(next(&of(&[copy(3, 9), copy(9, 9)])), Next::Fetch);
        assert_eq!(next(&of(&[copy(3, 9), copy(5, 5)])), Next::Wait);
        let all = of(&[copy(3, 9), copy(5, 5), copy(9, 9)]);
        assert_eq!((next(&all), all.best(asked())), (Next::Fetch, Some(NodeId(2))));
    }

    #[test]
    fn a_start_takes_what_is_left_if_most_copies_are_gone() {
        assert_eq!(next(&of(&[copy(2, 9), copy(3, 9), copy(5, 5)])), Next::Fetch);
        assert_eq!(next(&of(&[EMPTY; 3])), Next::StartEmpty);
    }

    #[test]
    fn a_failed_read_does_not_lead_to_an_outdated_copy() {
        let mut offers = of(&[copy(9, 9), copy(9, 9), copy(5, 5)]);
        for expected in [Next::Fetch, Next::Wait] {
            offers.taken = offers.best(asked());
            offers.note_failed_read();
            assert_eq!(next(&offers), expected);
        }
    }
}
