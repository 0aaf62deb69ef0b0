//! Coordination: a few hosts, the voters, agree by Raft consensus on what must be decided once for
//! the whole cluster.
//!
//! The *voters* are a small odd number of hosts, spread over regions, zones and racks; they change
//! when hosts join and leave. Each runs a
//! [`Member`]: a server of `hms-raft` with its records on disk, and the [`Register`] that the agreed commands build. The leader of the
//! voters leads the cluster. An agent is moved when the move is in the log, so of two decisions
//! about one agent the second has no effect. All other nodes are clients: they learn from the
//! leader who leads, which agents were moved, and which replicas to avoid.

mod avoidance;
mod codec;
mod journal;
mod leases;
mod member;
mod participant;
mod proposals;
mod register;
mod voters;

use std::collections::BTreeSet;

use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;
use hms_machine::{Bytes, Directory, Duration, Membership, NodeId};
use hms_raft::{Body, Settings};

pub use crate::beliefs::registry::{Change, Holders, Registry, Swap};
pub use journal::{Start, replaces};
pub(crate) use leases::{Leases, addressee};
pub use member::{Member, Output};
pub(crate) use participant::{Agreement, Announcement, Coordination, RECORD};
pub(crate) use proposals::Why;
pub use register::{Command, Register};
pub(crate) use voters::Candidates;

use crate::tunables::{Conflict, mins, ms, parameters};

parameters! {
    /// Parameters of the voters.
    pub struct CoordinationConfiguration("coordination") {
        enabled: bool = switch(false),
            "A few hosts, the voters, agree by Raft consensus on the leader, on moves of replicas \
             and on those that all callers avoid; off: the lowest working host that a majority \
             follows leads, and moves spread without agreement.";
        voters: u32 = integer(3, 9, 3),
            "Number of voters, which must be odd. They are in different zones and racks as far as \
             possible. More: survives more failures at once, more messages. A smaller cluster has \
             fewer.";
        replace_voters: bool = switch(false),
            "A healthy host takes the place of a voter that is down or degraded, if the voters stay \
             as evenly spread over zones; off: voters change only when hosts join or leave.";
        election_min: Duration = duration(ms(10), mins(1), ms(500)),
            "Shortest time without a heartbeat of the leader after which a voter tries to replace \
             it. Shorter: less time without a leader after a crash, more needless elections on \
             slow links and disks.";
        election_max: Duration = duration(ms(10), mins(2), ms(1000)),
            "Longest such time. Each voter draws its own between the two, so that two seldom try \
             at once.";
        heartbeat: Duration = duration(ms(1), mins(1), ms(100)),
            "Time between two heartbeats of the leader to each voter. Longer: fewer messages, but \
             `election_min` must cover several of them.";
        pre_vote: bool = switch(true),
            "A voter first asks whether it would win, so that one that was cut off disturbs no \
             working leader when it returns. Needs `check_quorum`.";
        check_quorum: bool = switch(true),
            "A leader that has not heard from a majority for `election_max` stops leading; off: \
             it stays, and decides nothing.";
        lease: Duration = duration(ms(0), mins(1), ms(0)),
            "For this long after a majority has responded, the leader tells a booting node which \
             replicas it has, without asking the others again. 0: it always asks, and no clock \
             has to be trusted. Needs `check_quorum`.";
        callers: u32 = integer(1, 1000, 2),
            "If the breakers of this number of nodes are open for a replica, all nodes prefer \
             others. Fewer: callers learn sooner from each other, and sooner from a mistake.";
    }
}

impl CoordinationConfiguration {
    /// The parameters as those of a server.
    pub fn settings(&self) -> Settings {
        Settings {
            election_min: self.election_min,
            election_max: self.election_max,
            heartbeat: self.heartbeat,
            pre_vote: self.pre_vote,
            check_quorum: self.check_quorum,
            lease: Some(self.lease).filter(|lease| !lease.is_zero()),
            entries_kept: 64,
            ..Settings::default()
        }
    }

    /// Parameters that do not go together.
    pub(crate) fn conflicts(&self) -> Vec<Conflict> {
        let mut conflicts = Vec::new();
        if self.voters.is_multiple_of(2) {
            conflicts.push(Conflict {
                names: ["coordination.voters"; 2],
                message: format!(
                    "coordination.voters must be odd: {} voters survive no more failures than {}",
                    self.voters,
                    self.voters - 1
                ),
            });
        }
        if let Err(conflict) = self.settings().check() {
            use hms_raft::Conflict as Broken;
            let (names, fix) = match conflict {
                Broken::Range { .. } => (
                    ["coordination.election_min", "coordination.election_max"],
                    "make coordination.election_max the longer one",
                ),
                Broken::Heartbeat { .. } => (
                    ["coordination.heartbeat", "coordination.election_min"],
                    "make coordination.heartbeat a fifth of election_min or less",
                ),
                Broken::Lease { .. } => (
                    ["coordination.lease", "coordination.election_min"],
                    "make coordination.lease shorter",
                ),
                Broken::Stall { .. } if self.pre_vote => (
                    ["coordination.pre_vote", "coordination.check_quorum"],
                    "switch coordination.check_quorum on, or pre_vote off",
                ),
                Broken::Stall { .. } => (
                    ["coordination.lease", "coordination.check_quorum"],
                    "switch coordination.check_quorum on, or set lease to 0",
                ),
                Broken::Zero { .. } => (
                    ["coordination.heartbeat", "coordination.election_min"],
                    "choose a longer time",
                ),
            };
            conflicts.push(Conflict { names, message: format!("coordination: {conflict}; {fix}") });
        }
        conflicts
    }

    /// The voters when the cluster is set up.
    pub fn voters_of(&self, directory: &Directory) -> BTreeSet<NodeId> {
        self.voters_among(directory, |node| directory.first_membership(node) == Membership::Member)
    }

    /// The hosts that should agree, out of the eligible ones: `voters` of them, or the largest odd
    /// number that there is.
    ///
    /// They are taken from zone to zone and from region to region, so that no zone has a second one
    /// before each has its first. Within a zone, they are taken from rack to rack.
    pub fn voters_among(
        &self,
        directory: &Directory,
        eligible: impl Fn(NodeId) -> bool,
    ) -> BTreeSet<NodeId> {
        let places = directory
            .nodes
            .iter()
            .enumerate()
            .filter(|(index, place)| !place.edge && eligible(NodeId::from_index(*index)));
        let zones: BTreeSet<(u32, u32)> =
            places.clone().map(|(_, place)| (place.region, place.zone)).collect();
        let mut in_rack: SortedMap<u32, usize> = SortedMap::new();
        let mut by_rack = Vec::new();
        for (index, place) in places {
            let earlier = in_rack.entry(directory.rack_of(NodeId::from_index(index))).or_default();
            by_rack.push((*earlier, index, place));
            *earlier += 1;
        }
        by_rack.shared_sort_by_key(|(earlier, ..)| *earlier);
        let mut taken: SortedMap<u32, usize> = SortedMap::new();
        let mut hosts = Vec::new();
        for (_, index, place) in by_rack {
            let earlier = taken.entry(place.zone).or_default();
            let zone = zones.range((place.region, 0)..(place.region, place.zone)).count();
            hosts.push(((*earlier, zone, place.region), NodeId::from_index(index)));
            *earlier += 1;
        }
        hosts.shared_sort();
        let odd = hosts.len().saturating_sub(1) / 2 * 2 + 1;
        hosts.into_iter().take(odd.min(self.voters as usize)).map(|(_, node)| node).collect()
    }
}

/// Size of a message between voters on the wire, without the headers of the network.
pub fn bytes(message: &hms_raft::Message<Command>) -> Bytes {
    const TERM: u64 = 8;
    const POSITION: u64 = 16;
    const CONTACT: u64 = 16;
    let body = match &message.body {
        Body::Vote { .. } => POSITION + 1,
        Body::VoteReply { .. } => TERM + 2,
        Body::Append { entries, .. } => {
            CONTACT + POSITION + 8 + entries.iter().map(hms_raft::Entry::bytes).sum::<u64>()
        }
        Body::Chunk { data, configuration, .. } => {
            CONTACT
                + POSITION
                + 8
                + 1
                + 4 * configuration.members().len() as u64
                + data.len() as u64
        }
        Body::Reply { .. } => CONTACT + 9 + 1 + POSITION + 8,
        Body::Lead => 0,
        Body::Read { .. } => 8,
        Body::ReadReply { .. } => 16,
        // Two addresses and the message itself.
        Body::Relay(message) => 8 + bytes(message).0,
    };
    Bytes(1 + TERM + body)
}

#[cfg(test)]
mod tests {
    use hms_machine::{AgentPlace, NodePlace, ServicePlace};

    use super::*;

    /// Hosts by region and zone, and an ingress node.
    fn directory(places: &[(u32, u32)]) -> Directory {
        let host = |(region, zone): &(u32, u32)| NodePlace {
            region: *region,
            zone: *zone,
            edge: false,
            memory: Bytes::ZERO,
        };
        let edge = NodePlace { region: 0, zone: 0, edge: true, memory: Bytes::ZERO };
        Directory::new(
            places.iter().map(host).chain([edge]).collect(),
            Vec::<AgentPlace>::new(),
            Vec::<ServicePlace>::new(),
        )
    }

    fn voters(places: &[(u32, u32)], number: u32) -> Vec<u32> {
        let configuration =
            CoordinationConfiguration { voters: number, ..CoordinationConfiguration::default() };
        configuration.voters_of(&directory(places)).into_iter().map(|node| node.0).collect()
    }

    #[test]
    fn voters_are_in_different_zones_and_regions_as_far_as_there_are_any() {
        assert_eq!(voters(&[(0, 0), (0, 0), (0, 1), (0, 1), (0, 2), (0, 2)], 3), [0, 2, 4]);
        assert_eq!(voters(&[(0, 0), (0, 0), (0, 1), (0, 1), (0, 2), (0, 2)], 5), [0, 1, 2, 3, 4]);
        assert_eq!(
            voters(&[(0, 0), (0, 1), (1, 2), (1, 3), (2, 4), (2, 5)], 3),
            [0, 2, 4],
            "one for each region"
        );
    }

    #[test]
    fn a_small_cluster_has_an_odd_number_of_voters_too() {
        for (hosts, expected) in [(1, 1), (2, 1), (3, 3), (4, 3), (5, 5), (6, 5)] {
            assert_eq!(voters(&vec![(0, 0); hosts], 5).len(), expected, "{hosts} hosts");
        }
    }

    #[test]
    fn parameters_that_leave_a_cluster_without_a_leader_are_reported_with_reason_and_fix() {
        type Spoil = fn(&mut CoordinationConfiguration);
        let cases: [(Spoil, [&str; 2], &str); 6] = [
            (|all| all.voters = 4, ["voters", "voters"], "no more failures than 3"),
            (
                |all| all.check_quorum = false,
                ["pre_vote", "check_quorum"],
                "elect no other until the cut heals",
            ),
            (
                |all| (all.check_quorum, all.pre_vote, all.lease) = (false, false, ms(100)),
                ["lease", "check_quorum"],
                "elect no other until the cut heals",
            ),
            (
                |all| all.lease = all.election_min,
                ["lease", "election_min"],
                "a new leader could write",
            ),
            (|all| all.heartbeat = all.election_min, ["heartbeat", "election_min"], "too rare"),
            (
                |all| all.election_max = ms(100),
                ["election_min", "election_max"],
                "longer than the longest",
            ),
        ];
        assert_eq!(CoordinationConfiguration::default().conflicts(), []);
        for (spoil, names, reason) in cases {
            let mut configuration = CoordinationConfiguration::default();
            spoil(&mut configuration);
            let [conflict] = &configuration.conflicts()[..] else {
                panic!("{names:?}: {:?}", configuration.conflicts())
            };
            assert_eq!(conflict.names, names.map(|name| format!("coordination.{name}")));
            assert!(conflict.message.contains(reason), "{}", conflict.message);
        }
    }
}
