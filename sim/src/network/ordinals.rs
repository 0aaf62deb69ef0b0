//! How many messages without a key of their own each link has carried: that number is the key of
//! the next one.
//!
//! A sender of heartbeats talks to a few nodes all the time, and has a list of them. A sender of
//! gossip talks to all nodes now and then, and gets a byte for each.

use hms_machine::NodeId;

/// With this many receivers, a sender gets a byte for each node.
const LISTED_MAX: usize = 64;
/// The byte of a receiver whose count is in the list.
const LISTED: u8 = u8::MAX;

/// The counts of all links.
#[derive(Clone, Debug)]
pub(super) struct Ordinals(Vec<Sender>);

#[derive(Clone, Debug, Default)]
struct Sender {
    /// Sorted by receiver.
    listed: Vec<(NodeId, u64)>,
    /// Where in the list the last receiver was. The next one is usually behind it, or the first.
    last: usize,
    /// By receiver; empty while the list is short.
    bytes: Vec<u8>,
}

impl Ordinals {
    pub(super) fn new(nodes: usize) -> Self {
        Ordinals(vec![Sender::default(); nodes])
    }

    /// Counts a message, and returns how many came before it.
    pub(super) fn next(&mut self, from: NodeId, to: NodeId) -> u64 {
        let nodes = self.0.len();
        let Sender { listed, last, bytes } = &mut self.0[from.index()];
        if let Some(count) = bytes.get_mut(to.index()).filter(|count| **count != LISTED) {
            *count += 1;
            return u64::from(*count - 1);
        }
        let next = if *last + 1 < listed.len() { *last + 1 } else { 0 };
        let found = if listed.get(next).is_some_and(|(node, _)| *node == to) {
            Ok(next)
        } else {
            listed.binary_search_by_key(&to, |(node, _)| *node)
        };
        let position = found.unwrap_or_else(|position| {
            listed.insert(position, (to, if bytes.is_empty() { 0 } else { u64::from(LISTED) }));
            if listed.len() == LISTED_MAX && bytes.is_empty() {
                *bytes = vec![0; nodes];
                listed.iter().for_each(|(node, _)| bytes[node.index()] = LISTED);
            }
            position
        });
        *last = position;
        listed[position].1 += 1;
        listed[position].1 - 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_link_counts_from_zero_whatever_the_number_of_receivers() {
        let mut ordinals = Ordinals::new(100);
        for round in 0..300 {
            for to in 0..100 {
                assert_eq!(ordinals.next(NodeId(1), NodeId(to * 37 % 100)), round);
            }
            assert_eq!(ordinals.next(NodeId(2), NodeId(1)), round);
        }
    }
}
