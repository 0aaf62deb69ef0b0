//! What this node has to do with the voters: as one of them, as the leader, and as a client of the
//! leader.
//!
//! A voter passes messages, time and the disk on to its [`Member`]. The leader orders a move when
//! it is agreed on, not before. The others learn of moves as they do without coordination: from the
//! leader's order, or when they compare their registers. So no node ever hears of a move that was
//! not agreed on.

use std::collections::BTreeSet;
use std::sync::Arc;

use hms_machine::sorted::SortedMap;
use hms_machine::{
    Boot, Component, ConsensusEvent, Context, Duration, Instant, NodeId, Purpose, Seed,
};
use hms_raft::store::Reply;

use super::avoidance::{BreakerReports, OpenBreakers, Replicas};
use super::proposals::Proposals;
use super::voters::Choice;
use super::{Change, Command, CoordinationConfiguration, Member, Output, Registry, Start};
use crate::beliefs::assignments::Moves;

/// What the random numbers of a voter come from; each start has others.
const VOTER: Purpose = Purpose::named("stack/voter");
/// Token of the records of a voter: no node has this incarnation.
pub(crate) const RECORD: u64 = u64::MAX;
/// The leader tells all nodes that it leads, this often.
const REPEAT: Duration = Duration::from_secs(1);

/// The state of a node for coordination.
#[derive(Clone, Debug)]
pub(crate) struct Coordination {
    node: NodeId,
    /// The first voters.
    founders: BTreeSet<NodeId>,
    /// What the disk has, until the node begins. Only of a voter.
    start: Option<Start>,
    pub(crate) member: Option<Member>,
    /// The leader has said that this host is no voter or learner any more. It rests until one of
    /// those speaks to it.
    is_removed: bool,
    /// The disk has lost promises, and does not say so yet. Until it does, no other record may
    /// follow those that are left: they would look complete.
    pub(crate) begins_anew: bool,
    /// The leader, and its term.
    leader: Option<NodeId>,
    term: u64,
    /// Nodes that have booted and ask for moves, with the number of the read that serves them.
    asking: SortedMap<NodeId, u64>,
    reads: u64,
    leads: Option<Leading>,
    pub(crate) proposals: Proposals,
    pub(crate) open_breakers: OpenBreakers,
    /// `None` until this node has led.
    pub(crate) choice: Option<Box<Choice>>,
}

/// What a node keeps while it leads.
#[derive(Clone, Debug)]
struct Leading {
    announce_at: Instant,
    /// The replicas to avoid, as it has told all nodes.
    announced: Replicas,
    /// The voters, as it has reported them.
    voters: BTreeSet<NodeId>,
    breakers: BreakerReports,
}

/// What the leader tells all nodes.
#[derive(Clone, Debug)]
pub(crate) struct Announcement {
    pub(crate) term: u64,
    pub(crate) avoided: Replicas,
    /// Voters and learners.
    pub(crate) group: Arc<BTreeSet<NodeId>>,
}

/// What a voter has for its clients.
#[derive(Debug, Default)]
pub(crate) struct Responses {
    pub(crate) leases: Vec<Reply>,
    /// Nodes that have asked for the moves, and whether this voter is sure to know all of them.
    pub(crate) reads: Vec<(NodeId, bool)>,
}

/// What the voters have agreed on since the node last asked.
#[derive(Debug, Default)]
pub(crate) struct Agreement {
    pub(crate) has_new_leader: bool,
    /// Moves and entries to carry out and to pass on; only the leader gets any.
    pub(crate) changes: Vec<Change>,
    pub(crate) entries: Registry,
    /// Whether the moves are this leader's own, and not those of earlier ones.
    pub(crate) is_order: bool,
}

impl Coordination {
    /// `None` if nothing is coordinated.
    pub(crate) fn new(configuration: &CoordinationConfiguration, boot: &Boot) -> Option<Self> {
        if !configuration.enabled {
            return None;
        }
        let founders = configuration.voters_of(&boot.directory);
        let start = Start::from_records(&boot.records, boot.lost, founders.contains(&boot.node));
        Some(Coordination {
            node: boot.node,
            founders,
            start,
            member: None,
            is_removed: false,
            begins_anew: false,
            leader: None,
            term: 0,
            asking: SortedMap::new(),
            reads: 0,
            leads: None,
            proposals: Proposals::default(),
            open_breakers: OpenBreakers::default(),
            choice: None,
        })
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let announcement = self.leads.as_ref().map(|leading| leading.announce_at);
        // The record that a disk has lost promises has to be written in any case.
        let voter_runs = !self.is_removed || self.begins_anew;
        let voter = if voter_runs { self.member.as_ref().map(Member::deadline) } else { None };
        voter.into_iter().chain(announcement).min()
    }

    /// The latest known term, and its leader if that is known.
    pub(crate) fn term(&self) -> (u64, Option<NodeId>) {
        (self.term, self.leader)
    }

    /// The voter of this node, if it leads.
    pub(crate) fn leading(&self) -> Option<&Member> {
        self.leads.as_ref().and(self.member.as_ref())
    }

    /// Starts the voter of this node, if it has one.
    pub(crate) fn begin<M>(
        &mut self,
        configuration: &CoordinationConfiguration,
        cx: &mut Context<'_, M>,
    ) {
        if let Some(start) = self.start.take() {
            self.begins_anew = start == Start::Lost;
            self.start_member(start, configuration, cx);
        }
    }

    /// A voter has spoken to this host. True if that makes it a learner.
    pub(crate) fn join<M>(
        &mut self,
        configuration: &CoordinationConfiguration,
        cx: &mut Context<'_, M>,
    ) -> bool {
        self.is_removed = false;
        let is_new = self.member.is_none();
        if is_new {
            self.start_member(Start::Lost, configuration, cx);
        }
        is_new
    }

    fn start_member<M>(
        &mut self,
        start: Start,
        configuration: &CoordinationConfiguration,
        cx: &mut Context<'_, M>,
    ) {
        let seed = Seed(cx.draw(VOTER).next_u64());
        // A response to a read of an earlier life must not serve one of this life.
        self.reads = seed.0 >> 1;
        let member = Member::start(self.node, configuration, &self.founders, start, seed, cx.now);
        self.member = Some(member.expect("a configuration with conflicts is refused before a run"));
    }

    /// Sends and writes what the voter has for the other voters and for the disk.
    pub(crate) fn poll(
        &mut self,
        cx: &mut Context<'_, impl From<hms_raft::Message<Command>>>,
    ) -> Responses {
        let Some(member) = &mut self.member else { return Responses::default() };
        cx.charge(Component::Supervisor);
        let mut reads = Vec::new();
        while let Some(output) = member.poll(cx.now) {
            match output {
                Output::Send(message) => cx.send(message.to, message.into()),
                Output::Persist(record) => cx.persist(record, RECORD),
                Output::Read { number, agreed } => {
                    let asking = self.asking.remove_if(|_, read| *read == number).into_iter();
                    reads.extend(asking.map(|(node, _)| (node, agreed)));
                }
            }
        }
        member.take_events().into_iter().for_each(|event| cx.report(event));
        let leases = member.take_replies();
        Responses { leases: if self.leads.is_some() { leases } else { Vec::new() }, reads }
    }

    /// Follows the voter's leader and register. The node has the `known` registry already.
    pub(crate) fn take_agreement<M>(
        &mut self,
        known: &Registry,
        cx: &mut Context<'_, M>,
    ) -> Agreement {
        let Some(member) = &mut self.member else { return Agreement::default() };
        let mut changes = member.take_moved();
        for change in &changes {
            if let Some(why) = self.proposals.agreed(*change) {
                why.record(*change, cx);
            }
        }
        if member.leader().is_some() {
            self.term = self.term.max(member.term());
        }
        let has_new_leader = !self.is_removed && self.leader != member.leader();
        if has_new_leader {
            self.leader = member.leader();
        }
        if self.leader != Some(self.node) {
            self.leads = None;
            return Agreement { has_new_leader, ..Agreement::default() };
        }
        let began = self.leads.is_none();
        if began {
            // It may not have heard of moves that earlier leaders ordered.
            changes = member.register().moves().collect();
            self.proposals = Proposals::default();
        }
        let leading = self.leads.get_or_insert_with(|| Leading {
            announce_at: cx.now,
            announced: Arc::default(),
            voters: BTreeSet::new(),
            breakers: BreakerReports::new(cx.now),
        });
        let group = member.group();
        if leading.voters != group.voters && (began || !group.is_joint()) {
            leading.voters.clone_from(&group.voters);
            cx.report(ConsensusEvent::Leads {
                term: member.term(),
                voters: group.voters.iter().copied().collect(),
            });
            leading.announce_at = cx.now;
        }
        if *leading.announced != *member.register().avoided() {
            leading.announce_at = cx.now;
        }
        let entries = member.register().registry().beyond(known);
        Agreement { has_new_leader, is_order: !began && !changes.is_empty(), changes, entries }
    }

    /// A node that has booted asks for the moves. A voter first makes sure that it knows all that
    /// were agreed on; false if it cannot, for lack of a leader. `None` on other nodes.
    pub(crate) fn begin_read(&mut self, from: NodeId, now: Instant) -> Option<bool> {
        self.asking.remove(&from);
        if self.is_removed {
            return None;
        }
        let member = self.member.as_mut()?;
        self.reads += 1;
        let has_begun = member.read(now, self.reads);
        if has_begun {
            self.asking.insert(from, self.reads);
        }
        Some(has_begun)
    }

    /// The `known` moves with those in the register of this voter.
    pub(crate) fn with_agreed(&self, known: &Moves) -> Arc<Moves> {
        let mut moves = known.clone();
        if let Some(register) = self.member.as_ref().map(Member::register) {
            moves.merge(&Moves::of(register.moves()).with(register.registry().clone()));
        }
        Arc::new(moves)
    }

    pub(crate) fn is_announcement_due(&self, now: Instant) -> bool {
        self.leads.as_ref().is_some_and(|leading| leading.announce_at <= now)
    }

    /// What to tell all nodes now, if this one leads.
    pub(crate) fn announce(&mut self, now: Instant) -> Option<Announcement> {
        let member = self.member.as_ref()?;
        let leading = self.leads.as_mut()?;
        leading.announce_at = now.saturating_add(REPEAT);
        leading.announced = Arc::new(member.register().avoided().clone());
        let group = Arc::new(member.group().members());
        Some(Announcement { term: member.term(), avoided: Arc::clone(&leading.announced), group })
    }

    /// Takes an announcement, and returns whether the leader is new. `None` if its term is over.
    pub(crate) fn follow(&mut self, leader: NodeId, announcement: &Announcement) -> Option<bool> {
        if announcement.term < self.term {
            return None;
        }
        self.term = announcement.term;
        self.is_removed = !announcement.group.contains(&self.node);
        if self.is_removed {
            self.leads = None;
        }
        // A voter knows the leader from its own messages.
        let is_client = self.member.is_none() || self.is_removed;
        Some(is_client && self.leader.replace(leader) != Some(leader))
    }

    /// A caller says which replicas are behind its open breakers.
    pub(crate) fn add_breaker_report(&mut self, caller: NodeId, open: Replicas, now: Instant) {
        if let Some(leading) = &mut self.leads {
            leading.breakers.add(caller, open, now);
        }
    }

    /// See [`BreakerReports::verdicts`].
    pub(crate) fn verdicts(&self, callers: u32, now: Instant) -> Vec<Command> {
        let (Some(member), Some(leading)) = (&self.member, &self.leads) else { return Vec::new() };
        leading.breakers.verdicts(member.register().avoided(), callers, now)
    }
}
