//! The beliefs about all members. Every node holds such a table, so it is kept small: a member that
//! is taken as alive costs the significant bytes of its incarnation, and one more.

use hms_machine::NodeId;
use hms_machine::sorted::SortedMap;

use super::member::{Accusation, Member};
use super::message::Facts;
use crate::collections::NarrowVec;

/// A table of beliefs, by member.
#[derive(Clone, Debug)]
pub(super) struct Members {
    incarnations: NarrowVec,
    /// The position of each member's facts in `facts`.
    positions: NarrowVec,
    /// Facts, and the number of members that have them. Most members report the same.
    facts: Vec<(Facts, u32)>,
    accusations: SortedMap<NodeId, Accusation>,
}

impl Members {
    /// Members from which nothing was received.
    pub(super) fn unseen(count: u32) -> Self {
        Members {
            incarnations: NarrowVec::zeros(count as usize),
            positions: NarrowVec::zeros(count as usize),
            facts: vec![(Facts::default(), count)],
            accusations: SortedMap::new(),
        }
    }

    /// `None` for an observer.
    #[inline(always)]
    pub(super) fn get(&self, node: NodeId) -> Option<Member> {
        (node.index() < self.incarnations.len()).then(|| self.of(node))
    }

    /// # Panics
    /// For an observer.
    #[inline(always)]
    pub(super) fn of(&self, node: NodeId) -> Member {
        Member {
            incarnation: self.incarnations.get(node.index()),
            facts: self.facts[self.positions.get(node.index()) as usize].0,
            accusation: self.accusations.get(&node).copied(),
        }
    }

    /// Speeds up reading the beliefs about these members; see [`NarrowVec::preload`].
    pub(super) fn preload(&self, nodes: impl Iterator<Item = NodeId> + Clone) {
        self.incarnations.preload(nodes.clone().map(NodeId::index));
        self.positions.preload(nodes.map(NodeId::index));
    }

    /// Whether a claim that a member is alive is known or outdated, as most gossip is.
    #[inline]
    pub(super) fn knows_alive(&self, node: NodeId, incarnation: u64) -> bool {
        node.index() < self.incarnations.len()
            && incarnation <= self.incarnations.get(node.index())
            && !self.accusations.contains_key(&node)
    }

    pub(super) fn set(&mut self, node: NodeId, member: Member) {
        self.incarnations.set(node.index(), member.incarnation);
        match member.accusation {
            Some(accusation) => self.accusations.insert(node, accusation),
            None => self.accusations.remove(&node),
        };
        self.facts[self.positions.get(node.index()) as usize].1 -= 1;
        let known = self.facts.iter().position(|(facts, _)| *facts == member.facts);
        let unused = || self.facts.iter().position(|(_, members)| *members == 0);
        let position = known.or_else(unused).unwrap_or_else(|| {
            self.facts.push((member.facts, 0));
            self.facts.len() - 1
        });
        self.facts[position] = (member.facts, self.facts[position].1 + 1);
        self.positions.set(node.index(), position as u64);
    }

    /// The number of members whose facts have another version than this.
    pub(super) fn with_other_version(&self, version: u32) -> u32 {
        let others = self.facts.iter().filter(|(facts, _)| facts.version != version);
        others.map(|(_, members)| members).sum()
    }
}

#[cfg(test)]
mod tests {
    use hms_machine::Instant;
    use proptest::prelude::*;

    use super::super::message::Claim;
    use super::*;

    proptest! {
        #[test]
        fn the_table_gives_back_what_was_set_and_keeps_no_facts_that_are_out_of_use(
            claims in prop::collection::vec((0u32..4, 1u64..1 << 40, 0u32..30), 0..60),
        ) {
            let (mut table, mut plain) = (Members::unseen(4), [Member::default(); 4]);
            for (node, incarnation, version) in claims {
                let claim = match version {
                    0..20 => Claim::Alive(Facts { version, ready: 1 }),
                    _ => Claim::Suspected { by: NodeId(version) },
                };
                plain[node as usize].merge(incarnation, claim, Instant::ZERO);
                table.set(NodeId(node), plain[node as usize]);
                prop_assert!((0..4).map(|node| table.of(NodeId(node))).eq(plain));
                let others = plain.iter().filter(|member| member.facts.version != version).count();
                prop_assert_eq!(table.with_other_version(version) as usize, others);
                prop_assert!(table.facts.len() <= 4);
            }
        }
    }
}
