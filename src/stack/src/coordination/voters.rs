//! Which hosts vote. The leader changes them when hosts join or leave and, with
//! `coordination.replace_voters`, when a voter fails, so that the next failure leaves a quorum.

use std::collections::BTreeSet;

use hms_machine::{Directory, NodeId};

use super::CoordinationConfiguration;
use crate::beliefs::peers::Peers;

/// How evenly hosts are spread: their numbers in each region, zone and rack, sorted.
#[derive(PartialEq)]
struct Coverage {
    regions: Vec<usize>,
    zones: Vec<usize>,
    racks: Vec<usize>,
}

/// What the leader knows of the hosts that could vote.
pub(crate) struct Candidates<'a> {
    pub(crate) configuration: &'a CoordinationConfiguration,
    pub(crate) directory: &'a Directory,
    pub(crate) peers: &'a Peers,
    pub(crate) is_up: &'a dyn Fn(NodeId) -> bool,
    pub(crate) leader: NodeId,
    pub(crate) leader_can_write: bool,
}

/// The voters that were wanted last, with all that the choice depended on. A leader asks several
/// times a second, and nearly always nothing has changed.
#[derive(Clone, Debug)]
pub(crate) struct Choice {
    configuration: CoordinationConfiguration,
    /// For each host, whether it is a member, is up, and is fit.
    hosts: Vec<[bool; 3]>,
    voters: BTreeSet<NodeId>,
    pub(crate) wanted: Option<BTreeSet<NodeId>>,
}

impl Candidates<'_> {
    /// Chooses the [wanted](Self::wanted) voters, unless the `last` choice still holds.
    pub(crate) fn choose(
        &self,
        voters: &BTreeSet<NodeId>,
        last: Option<Box<Choice>>,
    ) -> Box<Choice> {
        let state = |node| [self.peers.is_member(node), (self.is_up)(node), self.is_fit(node)];
        let hosts = (0..self.directory.hosts()).map(NodeId::from_index).map(state);
        match last {
            Some(last)
                if last.configuration == *self.configuration
                    && last.voters == *voters
                    && hosts.clone().eq(last.hosts.iter().copied()) =>
            {
                last
            }
            Some(_) | None => Box::new(Choice {
                configuration: *self.configuration,
                hosts: hosts.collect(),
                voters: voters.clone(),
                wanted: self.wanted(voters),
            }),
        }
    }

    /// The hosts that should vote in place of the present `voters`; `None` if no change can help.
    fn wanted(&self, voters: &BTreeSet<NodeId>) -> Option<BTreeSet<NodeId>> {
        let wanted = self.voters_by_membership(voters)?;
        if !self.configuration.replace_voters {
            return Some(wanted);
        }
        Some(self.with_fewest_changes(voters, wanted))
    }

    /// Replaces only the `voters` that are unfit, unless joins or leaves call for a `fresh` choice.
    /// So a host that has recovered does not get its vote back, and flapping changes nothing,
    /// unless its replacement had to share a rack.
    fn with_fewest_changes(
        &self,
        voters: &BTreeSet<NodeId>,
        mut fresh: BTreeSet<NodeId>,
    ) -> BTreeSet<NodeId> {
        let is_member = |node| self.peers.is_member(node);
        let ideal = self.configuration.voters_among(self.directory, is_member);
        let mut kept = voters.clone();
        self.replace_unfit(&mut kept);
        self.replace_unfit(&mut fresh);
        let is_as_good = kept.iter().copied().all(is_member)
            && [&ideal, &fresh].iter().any(|other| self.coverage(other) == self.coverage(&kept));
        // Members that are down must not shrink the group.
        let would_shrink = fresh.len() < ideal.len().min(kept.len());
        if is_as_good || would_shrink { kept } else { fresh }
    }

    /// Chooses among the members as at the start. A host that is down gets no vote, but keeps one
    /// while a majority is up. `None` if the present `voters` are right, but lack that majority.
    fn voters_by_membership(&self, voters: &BTreeSet<NodeId>) -> Option<BTreeSet<NodeId>> {
        let is_up = self.is_up;
        let among = |eligible: &dyn Fn(NodeId) -> bool| {
            self.configuration
                .voters_among(self.directory, |node| self.peers.is_member(node) && eligible(node))
        };
        let wanted = among(&|node| is_up(node) || voters.contains(&node));
        if 2 * wanted.iter().filter(|node| is_up(**node)).count() > wanted.len() {
            return Some(wanted);
        }
        (wanted != *voters).then(|| among(is_up))
    }

    /// Replaces each voter that is not fit by the first fit host that keeps the coverage, or else
    /// that of regions and zones.
    fn replace_unfit(&self, voters: &mut BTreeSet<NodeId>) {
        let unfit: Vec<_> = voters.iter().copied().filter(|node| !self.is_fit(*node)).collect();
        for outgoing in unfit {
            let old = self.coverage(voters);
            let staying = voters.iter().copied().filter(|node| *node != outgoing);
            let spares = self.peers.members().filter(|node| self.is_fit(*node));
            let replaced = spares
                .map(|spare| staying.clone().chain([spare]).collect())
                .map(|replaced| (self.coverage(&replaced), replaced))
                .filter(|(new, _)| new.regions == old.regions && new.zones == old.zones)
                .min_by_key(|(new, _)| new.racks != old.racks);
            if let Some((_, replaced)) = replaced {
                *voters = replaced;
            }
        }
    }

    /// A change of leader interrupts decisions, so a degraded leader is fit while it can write.
    fn is_fit(&self, node: NodeId) -> bool {
        if !self.peers.is_member(node) {
            false
        } else if node == self.leader {
            self.leader_can_write
        } else {
            (self.is_up)(node) && !self.peers.degraded(node)
        }
    }

    fn coverage(&self, hosts: &BTreeSet<NodeId>) -> Coverage {
        let places = || hosts.iter().map(|node| self.directory.nodes[node.index()]);
        let sizes = |mut groups: Vec<u32>| {
            groups.sort_unstable();
            let mut sizes: Vec<_> = groups.chunk_by(u32::eq).map(<[u32]>::len).collect();
            sizes.sort_unstable();
            sizes
        };
        Coverage {
            regions: sizes(places().map(|place| place.region).collect()),
            zones: sizes(places().map(|place| place.zone).collect()),
            racks: sizes(hosts.iter().map(|host| self.directory.rack_of(*host)).collect()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use hms_machine::{Bytes, NodePlace};

    use super::*;

    #[test]
    fn a_failed_voter_is_replaced_from_its_zone_and_does_not_get_its_vote_back() {
        let host = |zone| NodePlace { region: 0, zone, edge: false, memory: Bytes::ZERO };
        let hosts = [0, 0, 1, 1, 2, 2].map(host).into();
        let directory = &Arc::new(Directory::new(hosts, Vec::new(), Vec::new()));
        let wanted = |replace_voters, voters: [u32; 3], down| {
            let candidates = Candidates {
                configuration: &CoordinationConfiguration { replace_voters, ..Default::default() },
                directory,
                peers: &Peers::new(directory),
                is_up: &|node| Some(node.0) != down,
                leader: NodeId(0),
                leader_can_write: true,
            };
            let wanted = candidates.wanted(&voters.map(NodeId).into()).unwrap();
            Vec::from_iter(wanted.iter().map(|node| node.0))
        };
        assert_eq!(wanted(false, [0, 2, 4], Some(2)), [0, 2, 4]);
        assert_eq!(wanted(true, [0, 2, 4], Some(2)), [0, 3, 4]);
        assert_eq!(wanted(true, [0, 3, 4], None), [0, 3, 4]);
    }
}
