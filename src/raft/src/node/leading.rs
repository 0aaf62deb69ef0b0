//! What a leader does: entries to the followers, commits, heartbeats, handover (Raft §5.3, §5.4.2;
//! thesis §3.10, §6.2).

use std::collections::VecDeque;

use hms_machine::sorted::SortedMap;
use hms_machine::{Instant, NodeId};

use super::peer::{Flow, Peer};
use super::reads::Read;
use super::{Effect, Raft, Refusal, State};
use crate::entry::{Command, Entry, Index, Payload, Position};
use crate::message::{Body, Contact, Outcome};

/// Rounds without an answer whose times are kept. If an older one is answered after all, its time
/// is taken to be that of none.
const ROUNDS_MAX: usize = 1000;

/// What a leader knows.
#[derive(Clone, Debug)]
pub(super) struct LeaderState {
    pub(super) peers: SortedMap<NodeId, Peer>,
    sessions: u64,
    /// The leader's first entry. Before it is committed, the leader does not know what is.
    pub(super) first: Index,
    /// Bytes of commands that are not committed.
    pub(super) uncommitted: u64,

    /// The latest round of heartbeats.
    pub(super) round: u64,
    /// The latest round that a majority has answered.
    pub(super) confirmed: u64,
    /// Rounds after that one, and when they began.
    rounds: VecDeque<(u64, Instant)>,
    /// When the latest confirmed round began.
    pub(super) confirmed_at: Option<Instant>,
    elected_at: Instant,
    pub(super) heartbeat_at: Instant,

    pub(super) reads: VecDeque<Read>,
    pub(super) transfer: Option<Transfer>,
    /// Whether a server was told to lead in place of this one, at any time in this term.
    pub(super) handed_over: bool,
}

/// A handover under way.
#[derive(Clone, Debug)]
pub(super) struct Transfer {
    pub(super) to: NodeId,
    pub(super) until: Instant,
    told: bool,
}

impl<C: Command> Raft<C> {
    pub(super) fn become_leader(&mut self) {
        self.leader = Some(self.id);
        self.state = State::Leader(Box::new(LeaderState {
            peers: SortedMap::new(),
            sessions: 0,
            first: self.log.last().index.next(),
            uncommitted: 0,
            round: 0,
            confirmed: 0,
            rounds: VecDeque::new(),
            confirmed_at: None,
            elected_at: self.now,
            heartbeat_at: self.now,
            reads: VecDeque::new(),
            transfer: None,
            handed_over: false,
        }));
        self.sync_peers();
        self.append(Payload::Empty);
        self.begin_heartbeat_round();
    }

    /// When a leader steps down unless a majority replies first; `None` without check-quorum
    /// (thesis §6.2).
    pub(super) fn quorum_deadline(&self, lead: &LeaderState) -> Option<Instant> {
        let last_contact = lead.confirmed_at.unwrap_or(lead.elected_at);
        self.settings.check_quorum.then(|| last_contact.saturating_add(self.settings.election_max))
    }

    /// Puts an entry at the end of the log.
    pub(super) fn append(&mut self, payload: Payload<C>) -> Position {
        let position = Position::new(self.term(), self.log.last().index.next());
        let changes_members = matches!(payload, Payload::Configuration(_));
        self.put_entry(Entry { position, payload });
        if changes_members {
            self.sync_peers();
        }
        position
    }

    /// Brings the list of followers in line with the members.
    fn sync_peers(&mut self) {
        let State::Leader(lead) = &mut self.state else { return };
        let mut members = self.members.latest().members();
        members.remove(&self.id);
        lead.peers.retain(|id, _| members.contains(id));
        for id in members {
            lead.sessions += 1;
            lead.peers
                .entry(id)
                .or_insert_with(|| Peer::new(lead.sessions, self.log.last().index.next()));
        }
    }

    /// Does what is due while this server leads.
    pub(super) fn on_leader_tick(&mut self) {
        let State::Leader(lead) = &self.state else { return };
        let has_lost_quorum = self.rules.has_lost_quorum(self.quorum_deadline(lead), self.now);
        let is_disk_stalled = self.rules.is_disk_stalled(self.disk_deadline(), self.now);
        if has_lost_quorum || is_disk_stalled {
            return self.become_follower(None);
        }
        let State::Leader(lead) = &mut self.state else { return };
        lead.transfer.take_if(|transfer| transfer.until <= self.now);
        if lead.heartbeat_at <= self.now {
            self.begin_heartbeat_round();
        }
    }

    /// Sends heartbeats to all followers.
    pub(super) fn begin_heartbeat_round(&mut self) {
        let (now, heartbeat) = (self.now, self.settings.heartbeat);
        let State::Leader(lead) = &mut self.state else { return };
        lead.round += 1;
        lead.rounds.push_back((lead.round, now));
        if lead.rounds.len() > ROUNDS_MAX {
            lead.rounds.pop_front();
        }
        lead.heartbeat_at = now.saturating_add(heartbeat);
        let peers: Vec<NodeId> = lead.peers.keys().copied().collect();
        for id in peers {
            self.send_heartbeat(id);
        }
        self.confirm_rounds();
    }

    /// Sends a heartbeat, with entries if there are any to send. What was sent before it and got
    /// lost is noticed by its answer.
    fn send_heartbeat(&mut self, id: NodeId) {
        let State::Leader(lead) = &mut self.state else { return };
        let Some(peer) = lead.peers.get_mut(&id) else { return };
        if !self.rules.sends_heartbeat_to(peer) {
            return;
        }
        if let Flow::Probe { waiting } = &mut peer.flow {
            *waiting = false;
        }
        let sent = self.outbox.len();
        self.replicate(id);
        if self.outbox.len() == sent {
            self.send_entries(id, true);
        }
    }

    pub(super) fn replicate_to_all(&mut self) {
        let State::Leader(lead) = &self.state else { return };
        let peers: Vec<NodeId> = lead.peers.keys().copied().collect();
        for id in peers {
            self.replicate(id);
        }
    }

    /// Sends what a follower does not have, as far as its flow allows.
    fn replicate(&mut self, id: NodeId) {
        let last = self.log.last().index;
        loop {
            let State::Leader(lead) = &mut self.state else { return };
            let Some(peer) = lead.peers.get_mut(&id) else { return };
            let allowed = match &peer.flow {
                Flow::Probe { waiting } => !waiting,
                Flow::Stream { in_flight } => {
                    in_flight.len() < self.settings.in_flight_max && peer.next <= last
                }
                Flow::Snapshot { .. } => false,
            };
            if !allowed {
                return;
            }
            self.send_entries(id, false);
        }
    }

    /// Sends one message: the next entries, or none if there are none or if it is to be `empty`.
    fn send_entries(&mut self, id: NodeId, empty: bool) {
        let State::Leader(lead) = &mut self.state else { return };
        let Some(peer) = lead.peers.get_mut(&id) else { return };
        let contact = Contact { session: peer.session, round: lead.round };
        let mut previous = Position::ZERO;
        let mut entries = Vec::new();
        if !matches!(peer.flow, Flow::Snapshot { .. }) {
            let index = peer.next.previous();
            let Some(term) = self.log.term_at(index) else {
                return self.begin_snapshot(id);
            };
            previous = Position::new(term, index);
            if !empty {
                entries =
                    self.log.batch(peer.next, self.settings.entries_max, self.settings.bytes_max);
            }
        }
        match &mut peer.flow {
            Flow::Probe { waiting } => *waiting = true,
            Flow::Stream { in_flight } => {
                if let Some(last) = entries.last() {
                    peer.next = last.position.index.next();
                    in_flight.push_back(last.position.index);
                }
            }
            Flow::Snapshot { .. } => {}
        }
        peer.told = self.commit;
        let commit = self.commit;
        self.send(id, Body::Append { contact, previous, entries, commit });
    }

    /// Sends a snapshot in place of entries that are compacted.
    fn begin_snapshot(&mut self, id: NodeId) {
        let State::Leader(lead) = &mut self.state else { return };
        let Some(peer) = lead.peers.get_mut(&id) else { return };
        let snapshot = self.snapshot.as_ref().expect("entries are compacted into a snapshot only");
        peer.flow = Flow::Snapshot { snapshot: snapshot.clone(), offset: 0, round: lead.round };
        self.send_chunk(id);
    }

    fn send_chunk(&mut self, id: NodeId) {
        let State::Leader(lead) = &mut self.state else { return };
        let Some(peer) = lead.peers.get_mut(&id) else { return };
        let contact = Contact { session: peer.session, round: lead.round };
        let Flow::Snapshot { snapshot, offset, round } = &mut peer.flow else { return };
        *round = lead.round;
        let end = (*offset + self.settings.chunk).min(snapshot.data.len());
        let body = Body::Chunk {
            contact,
            position: snapshot.position,
            configuration: snapshot.configuration.clone(),
            offset: *offset as u64,
            data: snapshot.data[*offset..end].to_vec(),
            last: end == snapshot.data.len(),
        };
        self.send(id, body);
    }

    /// Handles the reply of a follower to entries or to a chunk.
    pub(super) fn handle_follower_reply(
        &mut self,
        from: NodeId,
        contact: Contact,
        newcomer: Option<u64>,
        outcome: Outcome,
    ) {
        let State::Leader(lead) = &mut self.state else { return };
        let Some(peer) = lead.peers.get_mut(&from) else { return };
        if peer.session != contact.session || self.rules.is_reply_to_earlier_term(&outcome) {
            return;
        }
        if newcomer != peer.newcomer {
            if newcomer.is_some() {
                // It lost its disk, and with it all that this leader knew of it.
                lead.sessions += 1;
                *peer = Peer { newcomer, ..Peer::new(lead.sessions, self.log.last().index.next()) };
                return self.replicate(from);
            }
            peer.newcomer = None;
        }
        peer.round = peer.round.max(contact.round);
        let mut resends = false;
        match outcome {
            Outcome::Matched(index) => {
                if let Flow::Snapshot { round, .. } = &peer.flow {
                    resends = self.rules.is_chunk_lost(*round, contact.round);
                }
                peer.match_up_to(index, self.rules);
            }
            Outcome::Missing { previous, hint } => {
                let is_news = match &peer.flow {
                    Flow::Probe { .. } => previous == peer.next.previous(),
                    Flow::Stream { .. } => previous > peer.matched,
                    Flow::Snapshot { .. } => false,
                };
                if is_news {
                    let common = self.log.last_not_after(hint.index, hint.term).index;
                    peer.next = common.next().min(previous).max(peer.matched.next());
                    peer.flow = Flow::Probe { waiting: false };
                }
            }
            Outcome::Received { position, offset } => {
                if let Flow::Snapshot { snapshot, offset: sent, .. } = &mut peer.flow
                    && snapshot.position == position
                    && offset <= snapshot.data.len() as u64
                    && offset != *sent as u64
                {
                    *sent = offset as usize;
                    resends = true;
                }
            }
            Outcome::Outdated => {}
        }
        if let Some(incarnation) = peer.newcomer
            && !peer.admitting
        {
            peer.admitting = true;
            self.append(Payload::Admission { node: from, incarnation });
            self.replicate_to_all();
        }
        if resends {
            self.send_chunk(from);
        }
        self.confirm_rounds();
        self.advance_commit();
        self.continue_transfer();
        self.replicate(from);
        self.broadcast_commit();
    }

    /// Records which rounds of heartbeats a majority has acknowledged.
    fn confirm_rounds(&mut self) {
        let State::Leader(lead) = &mut self.state else { return };
        let round = |id| match lead.peers.get(&id) {
            Some(peer) if !self.rules.counts_in_quorum(peer) => 0,
            Some(peer) => peer.round,
            None => lead.round,
        };
        let confirmed = self.members.latest().reached(round).unwrap_or(lead.round);
        if confirmed > lead.confirmed {
            lead.confirmed = confirmed;
            while let Some((_, began_at)) =
                lead.rounds.pop_front_if(|(round, _)| *round <= confirmed)
            {
                lead.confirmed_at = Some(self.rules.lease_start(began_at, self.now));
            }
            self.serve_reads();
        }
    }

    /// Commits what a majority has on its disks.
    pub(super) fn advance_commit(&mut self) {
        let State::Leader(lead) = &self.state else { return };
        let last = self.log.last().index;
        let own = self.rules.leader_match(self.writes.durable(last), last);
        let matched = |id| match lead.peers.get(&id) {
            Some(peer) if !self.rules.counts_in_quorum(peer) => 0,
            Some(peer) => peer.matched.0,
            None => own.0,
        };
        let index = Index(self.rules.quorum_index(self.members.latest(), matched).unwrap_or(0));
        if index > self.commit
            && self.rules.commits_by_counting(self.log.term_at(index), self.term())
        {
            self.commit_to(index);
            self.continue_change();
            self.serve_reads();
        }
    }

    /// Gives out the entries up to `index` to be applied.
    pub(super) fn commit_to(&mut self, index: Index) {
        if index <= self.commit {
            return;
        }
        let entries: Vec<Entry<C>> = self.log.range(self.commit.next(), index).cloned().collect();
        self.commit = index;
        for entry in &entries {
            match &entry.payload {
                Payload::Admission { node, incarnation }
                    if *node == self.id && self.ballot.newcomer == Some(*incarnation) =>
                {
                    self.ballot.newcomer = None;
                }
                Payload::Command(command) => {
                    if let State::Leader(lead) = &mut self.state {
                        lead.uncommitted = lead.uncommitted.saturating_sub(command.bytes());
                    }
                }
                Payload::Empty | Payload::Configuration(_) | Payload::Admission { .. } => {}
            }
        }
        self.effects.push_back(Effect::Apply(entries));
        self.serve_applied_reads();
    }

    /// Tells followers with nothing on the way to them what is committed; the others learn it with
    /// the next entries.
    pub(super) fn broadcast_commit(&mut self) {
        let State::Leader(lead) = &self.state else { return };
        let is_quiet = |peer: &Peer| {
            matches!(&peer.flow, Flow::Stream { in_flight } if in_flight.is_empty())
                && peer.told < self.commit
        };
        let quiet: Vec<NodeId> =
            lead.peers.iter().filter(|(_, peer)| is_quiet(peer)).map(|(id, _)| *id).collect();
        for id in quiet {
            self.send_entries(id, true);
        }
    }

    /// Hands the leadership over to a voter as soon as it has the whole log. Until then, and for
    /// one election timeout at most, commands are refused.
    ///
    /// # Errors
    /// If this server does not lead, or if `to` is not another voter.
    pub fn transfer(&mut self, now: Instant, to: NodeId) -> Result<(), Refusal> {
        self.now = now;
        self.lead()?;
        if to == self.id || !self.configuration().voters.contains(&to) {
            return Err(Refusal::NoVoter(to));
        }
        if let State::Leader(lead) = &mut self.state {
            lead.transfer = Some(Transfer {
                to,
                until: now.saturating_add(self.settings.election_max),
                told: false,
            });
        }
        self.continue_transfer();
        self.flush();
        Ok(())
    }

    fn continue_transfer(&mut self) {
        let last = self.log.last().index;
        let State::Leader(lead) = &mut self.state else { return };
        let Some(transfer) = &mut lead.transfer else { return };
        let is_ready = lead
            .peers
            .get(&transfer.to)
            .is_some_and(|peer| peer.matched == last && peer.newcomer.is_none());
        if is_ready && !transfer.told {
            transfer.told = true;
            lead.handed_over = true;
            let to = transfer.to;
            self.send(to, Body::Lead);
        }
    }
}
