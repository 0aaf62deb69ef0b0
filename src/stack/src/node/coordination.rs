//! What this node has to do with the voters: as one of them, as the leader, and as a client of the
//! leader.
//!
//! A voter passes messages, time and the disk on to its [`Member`]. The leader orders a move when
//! it is agreed on, not before. The others learn of moves as they do without coordination: from the
//! leader's order, or when they compare their registers. So no node ever hears of a move that was
//! not agreed on.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hms_machine::{
    AgentId, Boot, Cause, Component, ConsensusEvent, Duration, Instant, NodeId, Purpose, Record,
    Seed,
};

use super::cluster::{LeaderView, Order};
use super::message::StackMessage;
use super::{Cx, Node};
use crate::beliefs::assignments::{Assignments, Moves};
use crate::breaker::BreakerPhase;
use crate::configuration::Configuration;
use crate::coordination::{Change, Command, Member, Output, Registry, Start};

/// What the random numbers of a voter come from; each start has others.
const VOTER: Purpose = Purpose::named("stack/voter");
/// Token of the records of a voter: no node has this incarnation.
pub(super) const RECORD: u64 = u64::MAX;
/// The leader tells all nodes that it leads, and callers repeat which breakers are open.
const REPEAT: Duration = Duration::from_secs(1);
/// What a caller says about breakers counts for this long, so that one lost message does not
/// matter.
const STALE: Duration = Duration::from_millis(2500);
/// Breakers are looked at again after this.
const LOOK_AGAIN: Duration = Duration::from_millis(200);

/// Why an agent is moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Why {
    /// To recover it.
    Failure(Cause),
    /// It goes back to where it works.
    TakenBack,
    /// Its host leaves.
    Drain,
}

/// The state of a node for coordination.
#[derive(Clone, Debug)]
pub(super) struct Coordination {
    /// The first voters.
    founders: BTreeSet<NodeId>,
    /// What the disk has, until the node begins. Only of a voter.
    start: Option<Start>,
    member: Option<Member>,
    /// The leader has said that this host is no voter or learner any more. It rests until one of
    /// those speaks to it.
    is_removed: bool,
    /// The voters as this leader has reported them.
    reported: BTreeSet<NodeId>,
    /// Entries of the registry that this leader has proposed.
    entered: Registry,
    /// The disk has lost promises, and does not say so yet. Until it does, no other record may
    /// follow those that are left: they would look complete.
    begins_anew: bool,
    /// The leader, and its term.
    leader: Option<NodeId>,
    term: u64,
    /// Moves that this leader has decided on and that are not agreed on yet, and why.
    ordered: BTreeMap<AgentId, (Change, Why)>,
    /// Nodes that have booted and ask for moves, with the number of the read that serves them.
    asking: BTreeMap<NodeId, u64>,
    reads: u64,
    /// Since when this node leads, and when it tells so next.
    leads: Option<(Instant, Instant)>,
    /// Replicas to avoid, as this leader has told all nodes.
    announced: Arc<BTreeSet<AgentId>>,
    /// Replicas behind open breakers, by caller, and when it said so.
    breaker_reports: BTreeMap<NodeId, (Instant, Arc<BTreeSet<AgentId>>)>,
    /// What this node said last about its own breakers, when, and when it looks at them again.
    last_report: (Arc<BTreeSet<AgentId>>, Instant, Instant),
}

impl Coordination {
    /// `None` if nothing is coordinated.
    pub(super) fn new(configuration: &Configuration, boot: &Boot) -> Option<Self> {
        if !configuration.coordination.enabled {
            return None;
        }
        let founders = configuration.coordination.voters_of(&boot.directory);
        let start = Start::from_records(&boot.records, boot.lost, founders.contains(&boot.node));
        Some(Coordination {
            founders,
            start,
            member: None,
            is_removed: false,
            reported: BTreeSet::new(),
            entered: Registry::default(),
            begins_anew: false,
            leader: None,
            term: 0,
            ordered: BTreeMap::new(),
            asking: BTreeMap::new(),
            reads: 0,
            leads: None,
            announced: Arc::default(),
            breaker_reports: BTreeMap::new(),
            last_report: (Arc::default(), boot.now, boot.now),
        })
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        let announcement = self.leads.map(|(_, announce_at)| announce_at);
        // The record that a disk has lost promises has to be written in any case.
        let voter_runs = !self.is_removed || self.begins_anew;
        let voter = if voter_runs { self.member.as_ref().map(Member::deadline) } else { None };
        super::earlier(voter, announcement)
    }

    /// The voter of this node, if it leads.
    pub(super) fn leading(&self) -> Option<&Member> {
        self.leads.and(self.member.as_ref())
    }

    /// The assignments with the moves that are about to be agreed on, so that the leader decides on
    /// each agent once.
    fn expected(&self, assignments: &Assignments) -> Assignments {
        let mut expected = assignments.clone();
        expected.merge(
            &Moves::of(self.ordered.values().map(|(change, _)| *change)).with(self.entered.clone()),
        );
        expected
    }

    /// Commands that bring the replicas to avoid in line with what callers say.
    fn verdicts(&self, callers: u32, now: Instant) -> Vec<Command> {
        let (Some(member), Some((since, _))) = (&self.member, self.leads) else {
            return Vec::new();
        };
        let mut breaker_reports: BTreeMap<AgentId, u32> = BTreeMap::new();
        let fresh =
            self.breaker_reports.values().filter(|(at, _)| now.saturating_since(*at) < STALE);
        fresh
            .flat_map(|(_, agents)| agents.iter())
            .for_each(|agent| *breaker_reports.entry(*agent).or_default() += 1);
        let avoided = member.register().avoided();
        let worse = breaker_reports
            .iter()
            .filter(|(agent, number)| **number >= callers && !avoided.contains(agent));
        // A new leader has to hear all callers first.
        let has_all_reports = now.saturating_since(since) >= STALE;
        let better =
            avoided.iter().filter(|agent| has_all_reports && !breaker_reports.contains_key(agent));
        let worse = worse.map(|(agent, _)| Command::Avoid { agent: *agent, avoid: true });
        worse.chain(better.map(|agent| Command::Avoid { agent: *agent, avoid: false })).collect()
    }
}

impl Node {
    /// The voters, as far as this node has their log.
    pub fn voters(&self) -> Option<&BTreeSet<NodeId>> {
        Some(&self.coordination.as_ref()?.member.as_ref()?.group().voters)
    }

    /// Whether this node is one of the voters, and remembers all that it has promised to the
    /// others.
    pub fn votes(&self) -> bool {
        self.coordination
            .as_ref()
            .and_then(|coordination| coordination.member.as_ref())
            .is_some_and(Member::votes)
    }

    /// The latest term that this node knows of, and its leader if it knows one; `None` without
    /// coordination.
    pub fn term(&self) -> Option<(u64, Option<NodeId>)> {
        self.coordination.as_ref().map(|coordination| (coordination.term, coordination.leader))
    }

    /// Starts the voter of this node, if it has one.
    pub(super) fn start_voter(&mut self, cx: &mut Cx<'_>) {
        let Some(coordination) = &mut self.coordination else { return };
        let Some(start) = coordination.start.take() else { return };
        coordination.begins_anew = start == Start::Lost;
        self.start_member(start, cx);
    }

    /// Handles a message of a voter. The first one makes this host a learner.
    pub(super) fn handle_raft_message(
        &mut self,
        message: hms_raft::Message<Command>,
        cx: &mut Cx<'_>,
    ) {
        let Some(coordination) = &mut self.coordination else { return };
        coordination.is_removed = false;
        if coordination.member.is_none() {
            self.start_member(Start::Lost, cx);
        }
        self.vote(cx, |member, now| member.receive(now, message));
    }

    fn start_member(&mut self, start: Start, cx: &mut Cx<'_>) {
        let Some(coordination) = &mut self.coordination else { return };
        let seed = Seed(cx.draw(VOTER).next_u64());
        // A response to a read of an earlier life must not serve one of this life.
        coordination.reads = seed.0 >> 1;
        let member = Member::start(
            self.id,
            &self.configuration.coordination,
            &coordination.founders,
            start,
            seed,
            cx.now,
        );
        coordination.member =
            Some(member.expect("a configuration with conflicts is refused before a run"));
        self.vote(cx, |_, _| ());
    }

    /// Whether other records have to wait for the first one of the voter.
    pub(super) fn begins_anew(&self) -> bool {
        self.coordination.as_ref().is_some_and(|coordination| coordination.begins_anew)
    }

    /// A record of the voter is on disk.
    pub(super) fn vote_persisted(&mut self, cx: &mut Cx<'_>) {
        self.vote(cx, |member, now| member.persisted(now));
        if self
            .coordination
            .as_mut()
            .is_some_and(|coordination| std::mem::take(&mut coordination.begins_anew))
        {
            self.write_life(self.life.incarnation, cx);
        }
    }

    /// Lets the voter of this node act, and carries out what follows.
    pub(super) fn vote<T>(
        &mut self,
        cx: &mut Cx<'_>,
        act: impl FnOnce(&mut Member, Instant) -> T,
    ) -> Option<T> {
        let coordination = self.coordination.as_mut()?;
        let member = coordination.member.as_mut()?;
        cx.charge(Component::Supervisor);
        let result = act(member, cx.now);
        let mut served = Vec::new();
        while let Some(output) = member.poll(cx.now) {
            match output {
                Output::Send(message) => cx.send(message.to, StackMessage::Raft(Box::new(message))),
                Output::Persist(record) => cx.persist(record, RECORD),
                Output::Read { number, agreed } => served.push((number, agreed)),
            }
        }
        member.take_events().into_iter().for_each(|event| cx.report(event));
        let replies = member.take_replies();
        if coordination.leads.is_some() {
            replies.into_iter().for_each(|reply| self.send_lease_reply(reply, cx));
        }
        for (number, agreed) in served {
            self.respond_to_read(number, agreed, cx);
        }
        self.carry_out_agreement(cx);
        self.follow_log(cx);
        Some(result)
    }

    /// Does what is due.
    pub(super) fn coordinate(&mut self, cx: &mut Cx<'_>) {
        if self
            .coordination
            .as_ref()
            .and_then(Coordination::deadline)
            .is_none_or(|due| due > cx.now)
        {
            return;
        }
        self.vote(cx, |member, now| member.tick(now));
        if self
            .coordination
            .as_ref()
            .is_some_and(|all| all.leads.is_some_and(|(_, announce_at)| announce_at <= cx.now))
        {
            self.judge_replicas(cx);
            self.announce_leader(cx);
        }
    }

    /// Acts on changes of leader and register.
    fn carry_out_agreement(&mut self, cx: &mut Cx<'_>) {
        let Some(coordination) = &mut self.coordination else { return };
        let Some(member) = &mut coordination.member else { return };
        let mut changes = member.take_moved();
        let leader = if coordination.is_removed { coordination.leader } else { member.leader() };
        if member.leader().is_some() {
            coordination.term = coordination.term.max(member.term());
        }
        for change in &changes {
            // A later move of the same agent may be under way.
            let is_over = |(ordered, _): &(Change, Why)| ordered.epoch <= change.epoch;
            let over = coordination.ordered.get(&change.agent).is_some_and(is_over);
            let ordered = if over { coordination.ordered.remove(&change.agent) } else { None };
            if let Some((_, why)) = ordered.filter(|(ordered, _)| ordered == change) {
                record(*change, why, cx);
            }
        }
        let began = leader == Some(self.id) && coordination.leads.is_none();
        if began {
            // It may not have heard of moves that earlier leaders ordered.
            changes = member.register().moves().collect();
            coordination.leads = Some((cx.now, cx.now));
            coordination.ordered.clear();
            coordination.entered = Registry::default();
            coordination.reported.clear();
            coordination.breaker_reports.clear();
        } else if leader != Some(self.id) {
            coordination.leads = None;
        }
        let leads = coordination.leads.is_some();
        if let Some((_, announce_at)) = &mut coordination.leads {
            let group = member.group();
            if coordination.reported != group.voters && (began || !group.is_joint()) {
                coordination.reported.clone_from(&group.voters);
                cx.report(ConsensusEvent::Leads {
                    term: member.term(),
                    voters: group.voters.iter().copied().collect(),
                });
                *announce_at = cx.now;
            }
            if *coordination.announced != *member.register().avoided() {
                *announce_at = cx.now;
            }
        }
        let entries = member.register().registry().beyond(self.assignments.registry());
        if coordination.leader != leader {
            self.follow_leader(leader, cx);
        }
        if leads && !(changes.is_empty() && entries.is_empty()) {
            let (before, is_order) = (self.assignments.digest(), !began && !changes.is_empty());
            let agents: Vec<_> = changes.iter().map(|change| change.agent).collect();
            self.merge(&Moves::of(changes).with(entries), cx);
            if before != self.assignments.digest() {
                if is_order {
                    self.announce(&agents, cx);
                    self.note_own_order(&agents);
                } else {
                    self.spread(cx);
                }
            }
        }
    }

    /// Records who leads.
    fn follow_leader(&mut self, leader: Option<NodeId>, cx: &mut Cx<'_>) {
        if let Some(coordination) = &mut self.coordination {
            coordination.leader = leader;
        }
        if !self.is_ingress() {
            let Node { cluster, configuration, directory, peers, .. } = self;
            cluster.appoint(leader, LeaderView { configuration, directory, peers }, cx);
        }
    }

    /// Proposes the moves that this leader has decided on. `expected` has them already.
    pub(super) fn propose_moves(
        &mut self,
        orders: Vec<Order>,
        expected: &Assignments,
        cx: &mut Cx<'_>,
    ) {
        let orders = orders.into_iter().map(|Order { agent, to, cause }| {
            (Change { agent, epoch: expected.epoch_of(agent), node: to }, Why::Failure(cause))
        });
        self.propose(orders.collect(), cx);
    }

    /// Proposes moves off hosts that leave.
    pub(super) fn propose_drain(&mut self, changes: Vec<Change>, cx: &mut Cx<'_>) {
        self.propose(changes.into_iter().map(|change| (change, Why::Drain)).collect(), cx);
    }

    /// Proposes entries of the registry.
    pub(super) fn propose_entries(&mut self, entries: Registry, cx: &mut Cx<'_>) {
        if self.vote(cx, |member, now| member.propose(now, [Command::Enter(entries.clone())]))
            == Some(true)
            && let Some(coordination) = &mut self.coordination
        {
            coordination.entered.merge(&entries);
        }
    }

    fn propose(&mut self, orders: Vec<(Change, Why)>, cx: &mut Cx<'_>) {
        let Some(coordination) = &mut self.coordination else { return };
        coordination.ordered.extend(orders.iter().map(|order| (order.0.agent, *order)));
        let commands: Vec<_> = orders.iter().map(|(change, _)| Command::Move(*change)).collect();
        if self.vote(cx, |member, now| member.propose(now, commands)) != Some(true) {
            // Decided again as soon as this node leads and its voter takes commands.
            let ordered =
                self.coordination.iter_mut().map(|coordination| &mut coordination.ordered);
            ordered.for_each(|ordered| ordered.retain(|_, order| !orders.contains(order)));
        }
    }

    /// The moves that this leader takes as done when it decides on others; `None` without
    /// coordination.
    pub(super) fn expected(&self) -> Option<Assignments> {
        self.coordination.as_ref().map(|coordination| coordination.expected(&self.assignments))
    }

    /// The node `from` has been told to give an agent away that works.
    pub(super) fn take_back(&mut self, agent: AgentId, epoch: u32, from: NodeId, cx: &mut Cx<'_>) {
        if !self.cluster.leads() {
            return;
        }
        let planned = self.planned();
        if planned.epoch_of(agent) != epoch || planned.node_of(agent) == from {
            return;
        }
        let change = Change { agent, epoch: epoch + 1, node: from };
        if self.coordination.is_some() {
            return self.propose(vec![(change, Why::TakenBack)], cx);
        }
        record(change, Why::TakenBack, cx);
        self.merge(&Moves::of([change]), cx);
        self.spread(cx);
    }

    /// A node that has booted asks for moves. A voter makes sure that it knows all that were agreed
    /// on, unless there is no leader.
    pub(super) fn handle_moves_request(&mut self, from: NodeId, cx: &mut Cx<'_>) {
        let number =
            self.coordination.as_mut().filter(|all| all.member.is_some() && !all.is_removed).map(
                |coordination| {
                    coordination.reads += 1;
                    coordination.asking.insert(from, coordination.reads);
                    coordination.reads
                },
            );
        let reads = number.and_then(|number| self.vote(cx, |member, now| member.read(now, number)));
        if reads != Some(true) {
            if let Some(coordination) = &mut self.coordination {
                coordination.asking.remove(&from);
            }
            let known = self.peers.incarnation(from);
            cx.send(
                from,
                StackMessage::Answer { moves: Arc::clone(self.assignments.moves()), known },
            );
        }
    }

    fn respond_to_read(&mut self, number: u64, agreed: bool, cx: &mut Cx<'_>) {
        let Some(coordination) = &mut self.coordination else { return };
        let Some(member) = &coordination.member else { return };
        let asking: Vec<_> = coordination
            .asking
            .extract_if(.., |_, read| *read == number)
            .map(|(node, _)| node)
            .collect();
        let mut moves = (**self.assignments.moves()).clone();
        moves.merge(
            &Moves::of(member.register().moves()).with(member.register().registry().clone()),
        );
        let moves = Arc::new(moves);
        for node in asking {
            let (moves, known) = (Arc::clone(&moves), self.peers.incarnation(node));
            cx.send(
                node,
                if agreed {
                    StackMessage::Agreed { moves, known }
                } else {
                    StackMessage::Answer { moves, known }
                },
            );
        }
    }

    /// Tells all nodes who leads, and which replicas to avoid.
    fn announce_leader(&mut self, cx: &mut Cx<'_>) {
        let Some(coordination) = &mut self.coordination else { return };
        let (Some(member), Some((_, announce_at))) =
            (&coordination.member, &mut coordination.leads)
        else {
            return;
        };
        *announce_at = cx.now.saturating_add(REPEAT);
        let (term, avoided) = (member.term(), Arc::new(member.register().avoided().clone()));
        let group = Arc::new(member.group().members());
        coordination.announced = Arc::clone(&avoided);
        let others =
            (0..self.directory.nodes.len()).map(NodeId::from_index).filter(|node| *node != self.id);
        others.for_each(|node| {
            cx.send(
                node,
                StackMessage::Leads {
                    term,
                    avoided: Arc::clone(&avoided),
                    group: Arc::clone(&group),
                },
            )
        });
        self.peers.avoid(&avoided);
    }

    /// The leader says that it leads.
    pub(super) fn handle_leader_announcement(
        &mut self,
        from: NodeId,
        term: u64,
        avoided: &BTreeSet<AgentId>,
        group: &BTreeSet<NodeId>,
        cx: &mut Cx<'_>,
    ) {
        let Some(coordination) = &mut self.coordination else { return };
        if term < coordination.term {
            return;
        }
        coordination.term = term;
        self.peers.avoid(avoided);
        coordination.is_removed = !group.contains(&self.id);
        if coordination.is_removed {
            coordination.leads = None;
        }
        // A voter knows the leader from its own messages.
        if (coordination.member.is_none() || coordination.is_removed)
            && coordination.leader != Some(from)
        {
            self.follow_leader(Some(from), cx);
        }
    }

    /// Tells the leader which replicas are behind open breakers of this node: when that changes,
    /// and repeatedly.
    pub(super) fn report_open_breakers(&mut self, cx: &mut Cx<'_>) {
        let Some(coordination) = &mut self.coordination else { return };
        let (reported, reported_at, look_at) = &mut coordination.last_report;
        if (self.calls.all_closed() && reported.is_empty()) || *look_at > cx.now {
            return;
        }
        *look_at = cx.now.saturating_add(LOOK_AGAIN);
        let open =
            self.calls.breakers(cx.now).filter(|(_, report)| report.phase == BreakerPhase::Open);
        let open: BTreeSet<_> = open.filter_map(|(key, _)| key.agent).collect();
        if open == **reported && (open.is_empty() || reported_at.saturating_add(REPEAT) > cx.now) {
            return;
        }
        (*reported, *reported_at) = (Arc::new(open), cx.now);
        let agents = Arc::clone(reported);
        match coordination.leader {
            Some(leader) if leader == self.id => self.handle_breaker_report(self.id, agents, cx),
            Some(leader) => cx.send(leader, StackMessage::Avoid { agents }),
            None => {}
        }
    }

    /// A caller says which replicas are behind its open breakers.
    pub(super) fn handle_breaker_report(
        &mut self,
        by: NodeId,
        agents: Arc<BTreeSet<AgentId>>,
        cx: &mut Cx<'_>,
    ) {
        if let Some(coordination) =
            self.coordination.as_mut().filter(|coordination| coordination.leads.is_some())
        {
            coordination.breaker_reports.insert(by, (cx.now, agents));
            self.judge_replicas(cx);
        }
    }

    /// Has the voters agree on the replicas to avoid, if that changes.
    fn judge_replicas(&mut self, cx: &mut Cx<'_>) {
        let callers = self.configuration.coordination.callers;
        let verdicts = self
            .coordination
            .as_ref()
            .map_or(Vec::new(), |coordination| coordination.verdicts(callers, cx.now));
        if !verdicts.is_empty() {
            self.vote(cx, |member, now| member.propose(now, verdicts));
        }
    }
}

/// Adds a move to the trace that was ordered here.
fn record(change: Change, why: Why, cx: &mut Cx<'_>) {
    let Change { agent, node: to, .. } = change;
    match why {
        Why::Drain => cx.record(Record::Moved { agent, to }),
        Why::Failure(cause) => Order { agent, to, cause }.record(cx),
        Why::TakenBack => {
            cx.record(Record::Moved { agent, to });
            cx.record(Record::RecoveryWithdrawn(agent));
        }
    }
}
