//! Elections (Raft §5.2, §5.4.1), with pre-vote and loyalty to a leader that works (thesis §4.2.3,
//! §9.6).

use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, NodeId};

use super::{ELECTION, Effect, Raft, State};
use crate::entry::{Command, Position, Term};
use crate::message::{Body, Campaign};
use crate::quorum::Tally;

impl<C: Command> Raft<C> {
    /// Draws a new election timeout. It is random so that split votes are rare (Raft §5.2).
    pub(super) fn reset_election_timer(&mut self) {
        let range =
            self.settings.election_max.saturating_sub(self.settings.election_min).as_nanos();
        let mut draw = self.streams.draw(ELECTION, u64::from(self.id.0), self.now.as_nanos());
        let jitter = Duration::from_nanos(draw.below(range.saturating_add(1)));
        self.election_at = self.now.saturating_add(self.settings.election_min + jitter);
    }

    /// Adopts a later term, in which this server has not voted and knows no leader (Raft §5.1).
    pub(super) fn adopt_term(&mut self, term: Term) {
        self.ballot.term = term;
        self.ballot.vote = None;
        self.incoming = None;
        self.become_follower(None);
    }

    /// Stops leading or campaigning.
    pub(super) fn become_follower(&mut self, leader: Option<NodeId>) {
        self.leader = leader;
        let previous = std::mem::replace(&mut self.state, State::Follower);
        if let State::Leader(lead) = previous {
            // Only this server's own clients are told. Those of followers time out and ask again.
            let own_reads = lead.reads.into_iter().filter(|read| read.from.is_none());
            self.effects.extend(own_reads.map(|read| Effect::ReadLost(read.id)));
            // A leader's election timer does not run.
            self.reset_election_timer();
        }
    }

    /// Whether this server leads, or has heard a leader within the shortest election timeout
    /// (thesis §4.2.3).
    fn has_current_leader(&self) -> bool {
        let is_recent = self
            .heard_at
            .is_some_and(|at| self.now < at.saturating_add(self.settings.election_min));
        self.is_leader() || is_recent
    }

    /// Whether this server could lead: it is a voter that remembers all its promises, and its disk
    /// works.
    fn may_lead(&self) -> bool {
        let is_eligible = self.rules.is_eligible(self.id, self.has_vote(), self.configuration());
        let is_disk_stalled = self.rules.is_disk_stalled(self.disk_deadline(), self.now);
        is_eligible && self.rules.remembers_its_votes(self.ballot) && !is_disk_stalled
    }

    /// Starts an election, if this server may.
    pub(super) fn campaign(&mut self, campaign: Campaign) {
        // A server that may not campaign now tries again after another timeout.
        self.reset_election_timer();
        if self.is_leader() || !self.may_lead() {
            return;
        }
        // Its own vote is bound by the same promise as its votes for others.
        let is_loyal_to_leader = campaign == Campaign::Real
            && self.settings.has_leader_stickiness()
            && self.has_current_leader();
        if is_loyal_to_leader {
            return;
        }
        self.leader = None;
        if campaign == Campaign::Real && self.settings.pre_vote {
            self.become_pre_candidate();
        } else {
            self.become_candidate(campaign);
        }
    }

    /// Asks whether it would win. The term stays, so a server that is cut off cannot disrupt the
    /// group when it returns (thesis §9.6).
    fn become_pre_candidate(&mut self) {
        self.state = State::PreCandidate(SortedMap::new());
        self.request_votes(Campaign::Trial);
    }

    /// Begins the next term and votes for itself (Raft §5.2).
    fn become_candidate(&mut self, campaign: Campaign) {
        self.ballot.term = self.ballot.term.next();
        self.ballot.vote = Some(self.id);
        self.incoming = None;
        self.state = State::Candidate(SortedMap::new());
        self.request_votes(campaign);
    }

    fn request_votes(&mut self, campaign: Campaign) {
        let last = self.log.last();
        let configuration = self.members.latest().clone();
        for &voter in configuration.voters.union(&configuration.outgoing) {
            if voter != self.id {
                self.send(voter, Body::Vote { last, campaign });
            }
        }
        // Its own vote goes the way of the others: it counts as soon as the disk has it.
        self.send(self.id, Body::VoteReply { asked: (self.term(), campaign), granted: true });
    }

    /// Replies to a candidate whose term is `term` and whose log ends at `last`. A pre-vote is
    /// about the term after that.
    pub(super) fn handle_vote_request(
        &mut self,
        candidate: NodeId,
        term: Term,
        last: Position,
        campaign: Campaign,
    ) {
        let is_loyal_to_leader = self.rules.sticks_to_leader_against(campaign, &self.settings)
            && self.has_current_leader();
        let granted = if is_loyal_to_leader {
            // The term is not adopted either, or any server that times out could depose a working
            // leader (thesis §4.2.3).
            false
        } else if campaign == Campaign::Trial {
            // A pre-vote promises nothing, so it changes neither the term nor the vote (thesis
            // §9.6).
            term >= self.term() && self.would_elect(last)
        } else {
            self.cast_vote(candidate, term, last)
        };
        self.send(candidate, Body::VoteReply { asked: (term, campaign), granted });
    }

    /// Whether a candidate whose log ends at `last` has every entry that this server may have
    /// helped to commit (Raft §5.4.1).
    fn would_elect(&self, last: Position) -> bool {
        self.rules.remembers_its_votes(self.ballot)
            && self.rules.is_up_to_date(last, self.log.last())
    }

    /// Votes for the first candidate of a term whose log is up to date (Raft figure 2). Returns
    /// whether this one has the vote.
    fn cast_vote(&mut self, candidate: NodeId, term: Term, last: Position) -> bool {
        if term > self.term() {
            self.adopt_term(term);
        }
        let granted = term == self.term()
            && self.rules.is_free_to_vote_for(candidate, self.ballot)
            && self.would_elect(last);
        if granted {
            self.ballot.vote = Some(candidate);
            // The candidate gets a whole timeout to win before this server competes with it.
            self.reset_election_timer();
        }
        granted
    }

    /// Counts a vote, and acts when the election is decided.
    pub(super) fn handle_vote_reply(
        &mut self,
        voter: NodeId,
        asked: (Term, Campaign),
        granted: bool,
    ) {
        let (term, campaign) = asked;
        if !self.rules.vote_counts(term, self.term()) {
            return;
        }
        let is_pre_vote = campaign == Campaign::Trial;
        let votes = match &mut self.state {
            State::PreCandidate(votes) if is_pre_vote => votes,
            State::Candidate(votes) if !is_pre_vote => votes,
            // The reply belongs to a campaign that is over.
            State::Follower | State::PreCandidate(_) | State::Candidate(_) | State::Leader(_) => {
                return;
            }
        };
        votes.insert(voter, granted);
        match self.rules.tally_votes(self.members.latest(), votes) {
            Tally::Won if is_pre_vote => {
                // The real election gets a timeout of its own.
                self.reset_election_timer();
                self.become_candidate(Campaign::Real);
            }
            Tally::Won => self.become_leader(),
            Tally::Lost => self.state = State::Follower,
            Tally::Pending => {}
        }
    }
}
