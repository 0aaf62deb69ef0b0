//! The rules on which Raft's safety and progress rest, one function each.
//!
//! The last expression of a function is the rule, as the paper or the thesis states it. An early
//! return before it is a [`Mutant`]: a known way to get that rule wrong, which tests switch on and
//! a product build compiles away. No other file of a server knows of mutants.

use hms_machine::sorted::SortedMap;
use hms_machine::{Instant, NodeId};

use super::peer::{Flow, Peer};
use crate::configuration::{Change, ChangeError, Configuration};
use crate::durable::Ballot;
use crate::entry::{Command, Index, Position, Term};
use crate::log::Log;
use crate::message::{Body, Campaign, Outcome};
use crate::mutants::{Mutant, Mutation};
use crate::quorum::{self, Tally};
use crate::settings::Settings;

/// The rules that a server follows.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Rules {
    mutation: Mutation,
}

impl Rules {
    pub(super) fn with(mutation: Mutation) -> Self {
        Rules { mutation }
    }

    fn is(self, mutant: Mutant) -> bool {
        self.mutation.is(mutant)
    }
}

// Terms and durable state (Raft §5.1, figure 2).
impl Rules {
    /// A server that sees a later term adopts it and becomes a follower.
    pub(super) fn adopts_term(self, term: Term, current: Term, is_leader: bool) -> bool {
        if self.is(Mutant::HigherTermIgnored) && is_leader {
            return false;
        }
        term > current
    }

    /// A message of an earlier term has no effect.
    pub(super) fn is_stale<C>(self, body: &Body<C>, term: Term, current: Term) -> bool {
        if self.is(Mutant::AppendTermUnchecked) && matches!(body, Body::Append { .. })
            || self.is(Mutant::ChunkTermUnchecked) && matches!(body, Body::Chunk { .. })
            || self.is(Mutant::ReplyTermUnchecked) && matches!(body, Body::Reply { .. })
        {
            return false;
        }
        term < current
    }

    /// The term and the vote go to the disk in one write. `written` is what the last write said.
    pub(super) fn ballot_to_persist(self, ballot: Ballot, written: Ballot) -> Ballot {
        if self.is(Mutant::VoteNotPersisted)
            || self.is(Mutant::VotePersistedApart) && ballot.term != written.term
        {
            return Ballot { vote: None, ..ballot };
        }
        ballot
    }

    /// A message that promises something which must still hold after a crash waits for the disk.
    ///
    /// A leader's entries promise nothing: they go to the followers and to its own disk at the same
    /// time (thesis §10.2.1). Its term is durable, because the requests for votes were.
    pub(super) fn waits_for_disk<C>(self, body: &Body<C>) -> bool {
        if self.is(Mutant::VoteSentBeforeDurable) && matches!(body, Body::VoteReply { .. })
            || self.is(Mutant::EntriesConfirmedBeforeDurable) && matches!(body, Body::Reply { .. })
        {
            return false;
        }
        match body {
            Body::Vote { campaign, .. } => *campaign != Campaign::Trial,
            Body::VoteReply { .. } | Body::Reply { .. } => true,
            Body::Append { .. }
            | Body::Chunk { .. }
            | Body::Lead
            | Body::Read { .. }
            | Body::ReadReply { .. }
            | Body::Relay(_) => false,
        }
    }

    /// After a restart, everything in the snapshot is known to be committed.
    pub(super) fn commit_after_restart(self, snapshot: Index) -> Index {
        if self.is(Mutant::CommitBelowSnapshot) {
            return Index(0);
        }
        snapshot
    }

    /// A server may have heard a leader just before it restarted, and stays loyal to it.
    pub(super) fn leader_contact_after_restart(self, assumed: Option<Instant>) -> Option<Instant> {
        if self.is(Mutant::LoyaltyLostOnRestart) {
            return None;
        }
        assumed
    }
}

// Elections (Raft §5.2, §5.4.1, §6; thesis §4.2).
impl Rules {
    /// A candidate's log is at least as up to date as the voter's: its last term is later, or the
    /// same and the log is no shorter (Raft §5.4.1). Positions are ordered in this way.
    pub(super) fn is_up_to_date(self, candidate: Position, own: Position) -> bool {
        if self.is(Mutant::LogNotCompared)
            || self.is(Mutant::LogComparedByLength) && candidate.index >= own.index
        {
            return true;
        }
        candidate >= own
    }

    /// A server votes for at most one candidate in a term (Raft §5.2).
    pub(super) fn is_free_to_vote_for(self, candidate: NodeId, ballot: Ballot) -> bool {
        if self.is(Mutant::VoteForEverybody) {
            return true;
        }
        ballot.vote.is_none_or(|vote| vote == candidate)
    }

    /// A server that lost its disk may have voted in this term already, so it takes no part in
    /// elections until it is admitted again.
    pub(super) fn remembers_its_votes(self, ballot: Ballot) -> bool {
        if self.is(Mutant::NewcomerVotes) {
            return true;
        }
        ballot.newcomer.is_none()
    }

    /// A server that has just heard a leader rejects candidates, unless the leader has asked for
    /// the election (thesis §4.2.3, §9.6).
    pub(super) fn sticks_to_leader_against(self, campaign: Campaign, settings: &Settings) -> bool {
        if self.is(Mutant::Disloyal) && campaign == Campaign::Real {
            return false;
        }
        match campaign {
            Campaign::Trial => true,
            Campaign::Real => settings.has_leader_stickiness(),
            Campaign::Handover => false,
        }
    }

    /// A server campaigns if it is a voter by any configuration that may be in force (`has_vote`),
    /// not only by the `latest`: a voter whose removal is not committed yet may be the only one
    /// that can be elected to commit it (thesis §4.2.2).
    pub(super) fn is_eligible(self, id: NodeId, has_vote: bool, latest: &Configuration) -> bool {
        if self.is(Mutant::RemovedServerWins) && !latest.voters.is_empty() {
            return true;
        }
        if self.is(Mutant::LeavingServerGivesUp) && !latest.is_voter(id) {
            return false;
        }
        has_vote
    }

    /// A vote counts only in the term for which it was asked.
    pub(super) fn vote_counts(self, asked: Term, current: Term) -> bool {
        if self.is(Mutant::VoteTermUnchecked) {
            return true;
        }
        asked == current
    }

    /// A candidate wins with the votes of a majority; in a joint configuration, of both majorities
    /// (Raft §5.2, §6).
    pub(super) fn tally_votes(
        self,
        configuration: &Configuration,
        votes: &SortedMap<NodeId, bool>,
    ) -> Tally {
        let vote = |id: NodeId| votes.get(&id).copied();
        if self.is(Mutant::JointElectsByIncoming) {
            return quorum::tally(&configuration.voters, vote);
        }
        if self.is(Mutant::HalfIsEnough)
            && votes.values().filter(|yes| **yes).count() * 2 >= configuration.voters.len()
        {
            return Tally::Won;
        }
        configuration.tally(vote)
    }
}

// Stepping down (thesis §6.2).
impl Rules {
    /// A leader steps down when no majority has replied to it for an election timeout, so that
    /// clients look for another.
    pub(super) fn has_lost_quorum(self, deadline: Option<Instant>, now: Instant) -> bool {
        if self.is(Mutant::LonelyLeaderStays) {
            return false;
        }
        deadline.is_some_and(|at| at <= now)
    }

    /// A server whose disk stalls neither leads nor campaigns.
    pub(super) fn is_disk_stalled(self, deadline: Option<Instant>, now: Instant) -> bool {
        if self.is(Mutant::StalledLeaderStays) {
            return false;
        }
        deadline.is_some_and(|at| at <= now)
    }

    /// A leader sets its timer to the earlier of the two deadlines above.
    pub(super) fn step_down_at(self, quorum: Option<Instant>, disk: Option<Instant>) -> Instant {
        if self.is(Mutant::LonelyLeaderStays) || self.is(Mutant::StalledLeaderStays) {
            return Instant::MAX;
        }
        quorum.into_iter().chain(disk).min().unwrap_or(Instant::MAX)
    }
}

// A follower's log (Raft §5.3).
impl Rules {
    /// The consistency check: a follower accepts entries only if its log has the one before them.
    /// What is compacted was committed, so every leader has it.
    pub(super) fn log_matches<C: Command>(self, log: &Log<C>, previous: Position) -> bool {
        if self.is(Mutant::PreviousUnchecked) {
            return previous.index <= log.last().index;
        }
        if self.is(Mutant::PreviousTermZeroAfterCompaction) && previous.index == log.start().index {
            return previous.term.0 == 0;
        }
        previous.index < log.start().index || log.contains(previous)
    }

    /// An entry that conflicts with the log replaces it from there on. One that the log has already
    /// changes nothing, since its message may be late. `previous` is the index before the first
    /// entry of the message.
    pub(super) fn accepts_entry<C: Command>(
        self,
        log: &Log<C>,
        entry: Position,
        previous: Index,
        commit: Index,
    ) -> bool {
        if self.is(Mutant::AppendAlwaysTruncates) && previous >= commit {
            return true;
        }
        if self.is(Mutant::ConflictsStay) && entry.index <= log.last().index {
            return false;
        }
        entry.index > log.start().index && !log.contains(entry)
    }

    /// A follower commits what the leader has committed, as far as its log is known to match the
    /// leader's (Raft figure 2).
    pub(super) fn follower_commit(
        self,
        leader_commit: Index,
        matched: Index,
        last: Index,
    ) -> Index {
        if self.is(Mutant::CommitBeyondMatched) {
            return leader_commit.min(last);
        }
        leader_commit.min(matched)
    }
}

// Replication and commitment (Raft §5.3, §5.4.2, §6).
impl Rules {
    /// A heartbeat goes to every follower, also to one whose probe has no reply yet: the probe may
    /// be lost.
    pub(super) fn sends_heartbeat_to(self, peer: &Peer) -> bool {
        if self.is(Mutant::ProbeNeverRepeated) {
            return !matches!(peer.flow, Flow::Probe { waiting: true });
        }
        true
    }

    /// A server that calls a message outdated replies to an earlier leader. That may be this server
    /// in an earlier term, whose rounds were counted separately.
    pub(super) fn is_reply_to_earlier_term(self, outcome: &Outcome) -> bool {
        if self.is(Mutant::OutdatedReplyCounts) {
            return false;
        }
        *outcome == Outcome::Outdated
    }

    /// A follower that lost its disk counts in no quorum until it is admitted again.
    pub(super) fn counts_in_quorum(self, peer: &Peer) -> bool {
        if self.is(Mutant::NewcomerCounts) {
            return true;
        }
        peer.newcomer.is_none()
    }

    /// A leader counts its own log as far as its disk has it (thesis §10.2.1).
    pub(super) fn leader_match(self, durable: Index, last: Index) -> Index {
        if self.is(Mutant::LeaderCountsBeforeDurable) {
            return last;
        }
        durable
    }

    /// The last index that a majority of the voters has; in a joint configuration, both majorities
    /// (Raft §6).
    pub(super) fn quorum_index(
        self,
        configuration: &Configuration,
        matched: impl Fn(NodeId) -> u64,
    ) -> Option<u64> {
        if self.is(Mutant::JointCommitsByIncoming) {
            return quorum::reached(&configuration.voters, matched);
        }
        if self.is(Mutant::LearnersCount) {
            return quorum::reached(&configuration.members(), matched);
        }
        configuration.reached(matched)
    }

    /// Only an entry of the leader's own term is committed by counting; earlier entries are
    /// committed with it (Raft §5.4.2).
    pub(super) fn commits_by_counting(self, entry: Option<Term>, current: Term) -> bool {
        if self.is(Mutant::OldTermCommittedByCounting) {
            return true;
        }
        entry == Some(current)
    }
}

// Reads (thesis §6.4).
impl Rules {
    /// A leader knows what is committed only after the `first` entry of its own term is.
    pub(super) fn may_serve_reads(self, commit: Index, first: Index) -> bool {
        if self.is(Mutant::ReadBeforeFirstCommit) {
            return true;
        }
        commit >= first
    }

    /// The round of heartbeats that a majority must acknowledge before a read is served: the first
    /// that begins after the read, or none (round 0) under a lease.
    pub(super) fn round_for_read(self, latest: u64, is_leased: bool) -> u64 {
        if self.is(Mutant::ReadUnconfirmed) {
            return 0;
        }
        if self.is(Mutant::ReadConfirmedByOldRound) && !is_leased {
            return latest;
        }
        if is_leased { 0 } else { latest + 1 }
    }

    /// A lease counts from the time at which the heartbeats were sent, since a follower's loyalty
    /// may have begun that early (thesis §6.4.1).
    pub(super) fn lease_start(self, sent_at: Instant, acknowledged_at: Instant) -> Instant {
        if self.is(Mutant::LeaseFromArrival) {
            return acknowledged_at;
        }
        sent_at
    }

    /// A handover ends the lease: the next leader asks for votes at once, and voters need not be
    /// loyal to this one.
    pub(super) fn is_lease_revoked(self, handed_over: bool) -> bool {
        if self.is(Mutant::LeaseDuringHandover) {
            return false;
        }
        handed_over
    }
}

// Membership changes (Raft §6; thesis §4.1).
impl Rules {
    /// A leader changes the members only after it has committed the `first` entry of its own term
    /// (Ongaro's mail of 2015).
    pub(super) fn may_change_members(self, commit: Index, first: Index) -> bool {
        if self.is(Mutant::ChangeBeforeFirstCommit) {
            return true;
        }
        commit >= first
    }

    /// One change at a time: the next waits until the latest configuration is committed.
    pub(super) fn is_change_pending(self, configuration: Index, commit: Index) -> bool {
        // This rule would mask the absence of the one above.
        if self.is(Mutant::ChangesOverlap) || self.is(Mutant::ChangeBeforeFirstCommit) {
            return false;
        }
        configuration > commit
    }

    /// A change of several voters goes through a joint configuration.
    pub(super) fn change_several_voters(
        self,
        current: &Configuration,
        changes: &[Change],
    ) -> Result<Configuration, ChangeError> {
        if self.is(Mutant::SeveralVotersInOneStep) {
            return current.enter_joint(changes, true)?.leave_joint();
        }
        current.enter_joint(changes, true)
    }

    /// Whoever leads when a joint configuration is committed leaves it, whichever leader began it.
    pub(super) fn leaves_joint(self, joint: &Configuration, began_it: bool) -> bool {
        if self.is(Mutant::JointNeverLeftByNextLeader) && !began_it {
            return false;
        }
        joint.auto_leave
    }

    /// A configuration whose entry is replaced is dropped with it.
    pub(super) fn rolls_back_members(self, put: Index, last: Index) -> bool {
        if self.is(Mutant::ConfigurationNotRolledBack) {
            return false;
        }
        put <= last
    }
}

// Snapshots (Raft §7, figure 13).
impl Rules {
    /// A follower ignores a snapshot whose entries it has already.
    pub(super) fn is_snapshot_redundant<C: Command>(
        self,
        snapshot: Position,
        log: &Log<C>,
        commit: Index,
    ) -> bool {
        if self.is(Mutant::OldSnapshotRestored) {
            return false;
        }
        snapshot.index <= commit || log.contains(snapshot)
    }

    /// A chunk is accepted only where the bytes that were `received` end.
    pub(super) fn is_next_chunk(self, offset: u64, received: u64) -> bool {
        if self.is(Mutant::ChunkOffsetUnchecked) {
            return true;
        }
        offset == received
    }

    /// A snapshot replaces the members along with the state.
    pub(super) fn restores_members(self) -> bool {
        !self.is(Mutant::SnapshotMembersIgnored)
    }

    /// A chunk is lost if a heartbeat that went out well after it is acknowledged first.
    pub(super) fn is_chunk_lost(self, sent_in_round: u64, acknowledged_round: u64) -> bool {
        if self.is(Mutant::ChunkNeverRepeated) {
            return false;
        }
        acknowledged_round > sent_in_round + 1
    }

    /// A follower receives entries again when it has at least what the snapshot contains.
    pub(super) fn is_snapshot_done(self, matched: Index, snapshot: Index) -> bool {
        if self.is(Mutant::SnapshotLeftOnlyOnEquality) {
            return matched == snapshot;
        }
        matched >= snapshot
    }
}
