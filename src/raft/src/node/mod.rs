//! One server of the group: [`Raft`].

mod election;
mod following;
mod leading;
mod membership;
mod peer;
mod reads;
mod relay;
mod rules;
mod writes;

use std::collections::VecDeque;
use std::sync::Arc;

use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Instant, NodeId, Purpose, Streams};

use crate::configuration::{ChangeError, Configuration};
use crate::durable::{Ballot, Durable, Snapshot, Write};
use crate::entry::{Command, Entry, Index, Payload, Position, Term};
use crate::log::Log;
use crate::message::{Body, Campaign, Message, Outcome};
use crate::mutants::Mutation;
use crate::settings::{Conflict, Settings};
use following::Incoming;
use leading::LeaderState;
use membership::Members;
use rules::Rules;
use writes::Writes;

/// Election timeouts. The ordinal is the time at which one begins, so that a restarted server does
/// not repeat its earlier ones.
const ELECTION: Purpose = Purpose::named("raft/election");

/// What the owner of a [`Raft`] has to do. Effects take place in the order in which they are given
/// out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect<C> {
    /// Send a message; it may get lost.
    Send(Message<C>),
    /// Write to the disk, and call [`Raft::persisted`] when it is durable. Nothing else has to wait
    /// for it.
    Persist(Write<C>),
    /// Replace the state machine by this snapshot.
    Restore(Arc<Snapshot>),
    /// These entries are committed: apply their commands. The entries of all `Apply` have
    /// consecutive indices.
    Apply(Vec<Entry<C>>),
    /// Serve the read of this number from the state machine as it is.
    Read(u64),
    /// The read of this number cannot be served, since the server no longer leads. It may be asked
    /// for again.
    ReadLost(u64),
}

/// Why a server does not do what it was asked for. Nothing has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refusal {
    /// Ask the leader, if one is known.
    #[error("this server does not lead{}", leader.map(|leader| format!("; {leader} does")).unwrap_or_default())]
    NotLeader {
        /// The leader of the term, as far as this server knows.
        leader: Option<NodeId>,
    },
    /// The leader is handing over.
    #[error("the leader is about to hand over to {to}")]
    HandingOver {
        /// The next leader.
        to: NodeId,
    },
    /// Too much is waiting to be committed.
    #[error("{bytes} bytes wait to be committed already")]
    Busy {
        /// How much is.
        bytes: u64,
    },
    /// One change of the members at a time.
    #[error("the last change of the members is not committed yet")]
    ChangePending,
    /// A leader commits an entry of its own term before it changes the members.
    #[error("the leader has not committed anything in its term yet")]
    NotReady,
    /// A new voter is a learner first, until it has nearly caught up.
    #[error("{0} has to be a learner that has caught up before it can be a voter")]
    LearnerFirst(NodeId),
    /// Too many of the voters lost their disks, and nothing could be committed after the change.
    #[error(
        "no majority of the voters after the change would be admitted: first bring those back \
         that lost their disks"
    )]
    TooFew,
    /// The server is no voter.
    #[error("{0} is no voter")]
    NoVoter(NodeId),
    /// The change is not possible.
    #[error(transparent)]
    Change(#[from] ChangeError),
}

/// What a server does at present.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// It follows a leader, or waits for one.
    Follower,
    /// It asks whether it would win an election.
    PreCandidate,
    /// It asks for votes.
    Candidate,
    /// It leads.
    Leader,
}

#[derive(Clone, Debug)]
enum State {
    Follower,
    PreCandidate(SortedMap<NodeId, bool>),
    Candidate(SortedMap<NodeId, bool>),
    Leader(Box<LeaderState>),
}

/// One server of a group that agrees on a log.
///
/// It has no clock, network or disk. Its owner calls it with the time and with what happened, and
/// then carries out the effects that [`Raft::poll`] returns. [`Raft::deadline`] says when it wants
/// to be called next.
#[derive(Clone, Debug)]
pub struct Raft<C> {
    id: NodeId,
    settings: Settings,
    streams: Streams,
    rules: Rules,
    now: Instant,

    ballot: Ballot,
    log: Log<C>,
    snapshot: Option<Arc<Snapshot>>,
    members: Members,
    commit: Index,

    state: State,
    leader: Option<NodeId>,
    /// When a leader was heard last. A loyal server that starts may have heard one just before.
    heard_at: Option<Instant>,
    election_at: Instant,
    incoming: Option<Incoming>,
    heard: relay::Heard,
    /// Reads of this server's clients that wait until an index is applied here.
    reads: Vec<(Index, u64)>,

    writes: Writes<C>,
    outbox: Vec<Message<C>>,
    effects: VecDeque<Effect<C>>,
}

impl<C: Command> Raft<C> {
    /// Starts a server from its disk. Its state machine begins empty, and is brought up to date by
    /// effects.
    ///
    /// Election timeouts are drawn from `streams`.
    ///
    /// # Errors
    /// If the settings do not go together.
    pub fn start(
        id: NodeId,
        settings: Settings,
        streams: Streams,
        disk: Durable<C>,
        now: Instant,
    ) -> Result<Self, Conflict> {
        settings.check()?;
        let Durable { ballot, snapshot, log } = disk;
        let members = Members::new(snapshot.as_deref(), &log);
        let commit = snapshot.as_ref().map_or(Index(0), |snapshot| snapshot.position.index);
        let heard_at = settings.has_leader_stickiness().then_some(now);
        let mut raft = Raft {
            id,
            settings,
            streams,
            rules: Rules::default(),
            now,
            ballot,
            log,
            snapshot: snapshot.clone(),
            members,
            commit,
            state: State::Follower,
            leader: None,
            heard_at,
            election_at: now,
            incoming: None,
            heard: relay::Heard::new(),
            reads: Vec::new(),
            writes: Writes::new(ballot),
            outbox: Vec::new(),
            effects: VecDeque::new(),
        };
        raft.effects.extend(snapshot.map(Effect::Restore));
        raft.reset_election_timer();
        Ok(raft)
    }

    /// Changes the election timeouts and the pause between heartbeats. Timers that run keep their
    /// time. Servers may differ in these while a change spreads: that can cost an election, but is safe.
    ///
    /// # Errors
    /// If they do not go together with the other settings. Nothing has changed then.
    pub fn set_timing(
        &mut self,
        election_min: Duration,
        election_max: Duration,
        heartbeat: Duration,
    ) -> Result<(), Conflict> {
        let settings = Settings { election_min, election_max, heartbeat, ..self.settings.clone() };
        settings.check()?;
        self.settings = settings;
        Ok(())
    }

    /// The next effect, if there is one.
    pub fn poll(&mut self) -> Option<Effect<C>> {
        self.effects.pop_front()
    }

    /// When [`Raft::tick`] has something to do.
    pub fn deadline(&self) -> Instant {
        match &self.state {
            State::Leader(lead) => {
                let step_down =
                    self.rules.step_down_at(self.quorum_deadline(lead), self.disk_deadline());
                let transfer =
                    lead.transfer.as_ref().map_or(Instant::MAX, |transfer| transfer.until);
                lead.heartbeat_at.min(step_down).min(transfer)
            }
            State::Follower | State::PreCandidate(_) | State::Candidate(_) => self.election_at,
        }
    }

    /// Does what is due. Calls before the deadline are harmless.
    pub fn tick(&mut self, now: Instant) {
        self.now = now;
        if self.is_leader() {
            self.on_leader_tick();
        } else if now >= self.election_at {
            self.campaign(Campaign::Real);
        }
        self.flush();
    }

    /// Handles a message; one that is for another server is ignored.
    pub fn receive(&mut self, now: Instant, message: Message<C>) {
        self.now = now;
        if message.to == self.id {
            if let Some(message) = self.unwrap_relayed(message) {
                self.handle_message(message);
            }
            self.flush();
        }
    }

    /// Records that the disk has all writes up to the one with this ticket.
    pub fn persisted(&mut self, now: Instant, ticket: u64) {
        self.now = now;
        self.writes.confirm(ticket);
        self.advance_commit();
        self.flush();
    }

    /// Asks the group to apply commands, in this order. Returns the position of the last one.
    ///
    /// When an entry is applied at its index, the command was agreed on if it has the same term; if
    /// not, it never will be. A leader that is replaced may also never see the outcome, so commands
    /// that must not take effect twice need a number of their own.
    ///
    /// # Errors
    /// If this server does not lead, is handing over, or has accepted too much that is not
    /// committed.
    pub fn propose(
        &mut self,
        now: Instant,
        commands: impl IntoIterator<Item = C>,
    ) -> Result<Position, Refusal> {
        self.now = now;
        let lead = self.lead()?;
        if let Some(transfer) = &lead.transfer {
            return Err(Refusal::HandingOver { to: transfer.to });
        }
        let bytes = lead.uncommitted;
        if bytes >= self.settings.uncommitted_max {
            return Err(Refusal::Busy { bytes });
        }
        let mut added = 0;
        for command in commands {
            added += command.bytes();
            self.append(Payload::Command(command));
        }
        if let State::Leader(lead) = &mut self.state {
            lead.uncommitted += added;
        }
        self.replicate_to_all();
        self.flush();
        Ok(self.log.last())
    }

    /// Campaigns at once, unless it has just heard a leader.
    pub fn campaign_now(&mut self, now: Instant) {
        self.now = now;
        if !self.is_leader() {
            self.campaign(Campaign::Real);
        }
        self.flush();
    }

    /// Takes a snapshot of the state machine in place of the entries up to `index`, of which
    /// [`Settings::entries_kept`] stay. False if there is a snapshot that is as new, or if `index`
    /// is not applied yet.
    pub fn compact(&mut self, now: Instant, index: Index, data: Arc<[u8]>) -> bool {
        self.now = now;
        let known = self.snapshot.as_ref().map_or(Index(0), |snapshot| snapshot.position.index);
        if index <= known || index > self.commit {
            return false;
        }
        let Some(term) = self.log.term_at(index) else { return false };
        let configuration = self.members.at(index).clone();
        self.snapshot =
            Some(Arc::new(Snapshot { position: Position::new(term, index), configuration, data }));
        let start = Index(index.0.saturating_sub(self.settings.entries_kept));
        if let Some(term) = self.log.term_at(start) {
            self.log.restart(Position::new(term, start));
        }
        self.members.forget_before(self.log.start().index);
        self.writes.compacted = true;
        self.flush();
        true
    }

    /// This server.
    pub fn id(&self) -> NodeId {
        self.id
    }

    /// What it does at present.
    pub fn role(&self) -> Role {
        match self.state {
            State::Follower => Role::Follower,
            State::PreCandidate(_) => Role::PreCandidate,
            State::Candidate(_) => Role::Candidate,
            State::Leader(_) => Role::Leader,
        }
    }

    /// Its term, its vote, and whether it is admitted.
    pub fn ballot(&self) -> Ballot {
        self.ballot
    }

    /// The leader of its term, as far as it knows.
    pub fn leader(&self) -> Option<NodeId> {
        self.leader
    }

    /// The last entry that it knows to be committed. All up to there are given out to be applied.
    pub fn commit(&self) -> Index {
        self.commit
    }

    /// The log since the last compaction.
    pub fn log(&self) -> &Log<C> {
        &self.log
    }

    /// The last snapshot.
    pub fn snapshot(&self) -> Option<&Arc<Snapshot>> {
        self.snapshot.as_ref()
    }

    /// The members by the latest configuration in its log, committed or not (Raft §6).
    pub fn configuration(&self) -> &Configuration {
        self.members.latest()
    }

    /// Whether it is a voter by a configuration that may be in force: the last one that it knows to
    /// be committed, or a later one.
    pub fn has_vote(&self) -> bool {
        self.members.since(self.commit).any(|configuration| configuration.is_voter(self.id))
    }

    /// Switches a mistake on, in a server that has just started.
    pub(crate) fn set_mutation(&mut self, mutation: Mutation) {
        self.rules = Rules::with(mutation);
        self.commit = self.rules.commit_after_restart(self.commit);
        self.heard_at = self.rules.leader_contact_after_restart(self.heard_at);
    }

    fn is_leader(&self) -> bool {
        matches!(self.state, State::Leader(_))
    }

    /// When the disk counts as stalled unless it confirms the oldest write first.
    fn disk_deadline(&self) -> Option<Instant> {
        self.writes.stalls_at(self.settings.disk_patience)
    }

    fn term(&self) -> Term {
        self.ballot.term
    }

    fn lead(&self) -> Result<&LeaderState, Refusal> {
        match &self.state {
            State::Leader(lead) => Ok(lead),
            State::Follower | State::PreCandidate(_) | State::Candidate(_) => {
                Err(Refusal::NotLeader { leader: self.leader })
            }
        }
    }

    fn handle_message(&mut self, message: Message<C>) {
        let Message { from, term, body, .. } = message;
        // A request for a vote does not always raise the term, so it is handled first.
        if let Body::Vote { last, campaign } = body {
            return self.handle_vote_request(from, term, last, campaign);
        }
        if self.rules.adopts_term(term, self.term(), self.is_leader()) {
            self.adopt_term(term);
        }
        let is_stale = self.rules.is_stale(&body, term, self.term());
        match body {
            // Handled above.
            Body::Vote { .. } => {}
            Body::VoteReply { asked, granted } => self.handle_vote_reply(from, asked, granted),
            // The reply carries the later term, which makes the sender step down.
            Body::Append { contact, .. } | Body::Chunk { contact, .. } if is_stale => {
                self.reply(from, contact, Outcome::Outdated);
            }
            Body::Append { contact, previous, entries, commit } => {
                self.handle_append(from, contact, previous, entries, commit)
            }
            Body::Chunk { contact, position, configuration, offset, data, last } => {
                let part = following::Part { offset, data, last };
                self.handle_snapshot_chunk(from, contact, position, configuration, part);
            }
            Body::Reply { .. } if is_stale => {}
            Body::Reply { contact, newcomer, outcome } => {
                self.handle_follower_reply(from, contact, newcomer, outcome)
            }
            Body::Lead if is_stale => {}
            Body::Lead => self.campaign(Campaign::Handover),
            Body::Read { read } => self.handle_read_request(Some(from), read),
            Body::ReadReply { read, index } => self.handle_read_reply(index, read),
            // Unwrapped when it arrived.
            Body::Relay(_) => {}
        }
    }

    fn send(&mut self, to: NodeId, body: Body<C>) {
        self.outbox.push(Message { from: self.id, to, term: self.ballot.term, body });
    }

    /// Writes what changed, and sends what need not wait for the disk.
    fn flush(&mut self) {
        loop {
            self.persist_changes();
            let mut own = Vec::new();
            let mut outbox = std::mem::take(&mut self.outbox);
            for message in outbox.drain(..) {
                if self.rules.waits_for_disk(&message.body) && !self.writes.is_idle() {
                    self.writes.hold(message);
                } else {
                    self.deliver(message, &mut own);
                }
            }
            // Its memory is used again.
            self.outbox = outbox;
            while let Some(message) = self.writes.release() {
                self.deliver(message, &mut own);
            }
            if own.is_empty() {
                return;
            }
            own.into_iter().for_each(|message| self.handle_message(message));
        }
    }

    fn deliver(&mut self, message: Message<C>, own: &mut Vec<Message<C>>) {
        if message.to == self.id {
            return own.push(message);
        }
        self.relay(&message);
        self.effects.push_back(Effect::Send(message));
    }

    fn persist_changes(&mut self) {
        let ballot = self.rules.ballot_to_persist(self.ballot, self.writes.written());
        if !self.writes.is_due(ballot) {
            return;
        }
        let entries = self.writes.changed_from.map_or(Vec::new(), |from| {
            self.log.range(from, self.log.last().index).cloned().collect()
        });
        let (snapshot, start) = if self.writes.compacted {
            (self.snapshot.clone(), Some(self.log.start()))
        } else {
            (None, None)
        };
        let write =
            self.writes.begin(self.now, Write { ticket: 0, ballot, snapshot, start, entries });
        self.effects.push_back(Effect::Persist(write));
    }
}
