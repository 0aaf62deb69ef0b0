//! What a majority says, or two majorities while the members change (Raft §6).

use std::collections::BTreeSet;

use hms_machine::NodeId;

/// How an election stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tally {
    /// Enough voters said yes.
    Won,
    /// So many said no that it can no longer be won.
    Lost,
    /// Neither yet.
    Pending,
}

/// The greatest value that a majority of the voters has reached, where a voter without a value
/// has 0. `None` without voters: nobody holds anything back.
pub fn reached(voters: &BTreeSet<NodeId>, value: impl Fn(NodeId) -> u64) -> Option<u64> {
    // A leader asks this at every response, so a group of the usual size allocates nothing.
    let (mut few, mut many) = ([0; 9], Vec::new());
    let values = few.get_mut(..voters.len()).unwrap_or_else(|| {
        many.resize(voters.len(), 0);
        &mut many
    });
    values.iter_mut().zip(voters).for_each(|(place, voter)| *place = value(*voter));

    values.sort_unstable();
    // Of n ascending values, n/2 + 1 stand at or after this one.
    let lowest_of_majority = values.len().checked_sub(1)? / 2;
    Some(values[lowest_of_majority])
}

/// The state of a vote among `voters`; without any it is won.
pub fn tally(voters: &BTreeSet<NodeId>, vote: impl Fn(NodeId) -> Option<bool>) -> Tally {
    let (mut yes, mut no) = (0, 0);
    for voter in voters {
        match vote(*voter) {
            Some(true) => yes += 1,
            Some(false) => no += 1,
            None => {}
        }
    }
    let majority = voters.len() / 2 + 1;
    if voters.is_empty() || yes >= majority {
        Tally::Won
    } else if voters.len() - no < majority {
        Tally::Lost
    } else {
        Tally::Pending
    }
}

impl Tally {
    /// The state of a vote that has to be won on both sides.
    pub fn and(self, other: Tally) -> Tally {
        match (self, other) {
            (Tally::Won, Tally::Won) => Tally::Won,
            (Tally::Lost, _) | (_, Tally::Lost) => Tally::Lost,
            (Tally::Pending, _) | (_, Tally::Pending) => Tally::Pending,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn voters(count: u32) -> BTreeSet<NodeId> {
        (1..=count).map(NodeId).collect()
    }

    #[test]
    fn a_value_is_reached_when_more_than_half_have_it() {
        let of =
            |values: &[u64]| reached(&voters(values.len() as u32), |id| values[id.index() - 1]);
        assert_eq!(of(&[]), None);
        assert_eq!(of(&[7]), Some(7));
        assert_eq!(of(&[7, 9]), Some(7));
        assert_eq!(of(&[7, 9, 8]), Some(8));
        assert_eq!(of(&[1, 2, 3, 4]), Some(2));
        assert_eq!(of(&[1, 2, 3, 4, 5]), Some(3));
    }

    proptest! {
        #[test]
        fn more_than_half_have_reached_the_value_and_no_more_than_half_a_greater_one(values in prop::collection::vec(0u64..9, 1..9)) {
            let value = reached(&voters(values.len() as u32), |id| values[id.index() - 1]).unwrap();
            prop_assert!(values.iter().filter(|other| **other >= value).count() * 2 > values.len());
            prop_assert!(values.iter().filter(|other| **other > value).count() * 2 <= values.len());
        }

        #[test]
        fn a_pending_vote_can_still_go_both_ways_and_a_decided_one_cannot(votes in prop::collection::vec(any::<Option<bool>>(), 1..9)) {
            let of = |missing: bool| tally(&voters(votes.len() as u32), |id| votes[id.index() - 1].or(Some(missing)));
            let expected = match (of(true), of(false)) {
                (Tally::Won, Tally::Won) => Tally::Won,
                (Tally::Lost, Tally::Lost) => Tally::Lost,
                _ => Tally::Pending,
            };
            prop_assert_eq!(tally(&voters(votes.len() as u32), |id| votes[id.index() - 1]), expected);
        }
    }
}
