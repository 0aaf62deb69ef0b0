//! Passes messages, time and decisions to the [`Coordination`], and carries out what is agreed on.

use std::collections::BTreeSet;
use std::sync::Arc;

use hms_machine::sorted::SortedSet;
use hms_machine::{AgentId, Instant, NodeId};

use super::message::StackMessage;
use super::{Cx, Node};
use crate::beliefs::assignments::{Assignments, Moves};
use crate::breaker::BreakerPhase;
use crate::coordination::{
    Agreement, Announcement, Change, Command, Coordination, Member, Registry, Why, addressee,
};
use crate::supervisor::cluster::Order;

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
        self.coordination.as_ref().map(Coordination::term)
    }

    pub(super) fn elected(&self) -> Option<NodeId> {
        self.term()?.1
    }

    pub(super) fn start_voter(&mut self, cx: &mut Cx<'_>) {
        let Some(coordination) = &mut self.coordination else { return };
        coordination.begin(&self.configuration.coordination, cx);
        self.vote(cx, |_, _| ());
    }

    pub(super) fn handle_raft_message(
        &mut self,
        message: hms_raft::Message<Command>,
        cx: &mut Cx<'_>,
    ) {
        let Some(coordination) = &mut self.coordination else { return };
        if coordination.join(&self.configuration.coordination, cx) {
            self.vote(cx, |_, _| ());
        }
        self.vote(cx, |member, now| member.receive(now, message));
    }

    /// Whether other records have to wait for the first one of the voter.
    pub(super) fn begins_anew(&self) -> bool {
        self.coordination.as_ref().is_some_and(|coordination| coordination.begins_anew)
    }

    /// A record of the voter is on disk.
    pub(super) fn vote_persisted(&mut self, cx: &mut Cx<'_>) {
        self.vote(cx, |member, now| member.persisted(now));
        let Some(coordination) = &mut self.coordination else { return };
        if std::mem::take(&mut coordination.begins_anew) {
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
        let result = act(coordination.member.as_mut()?, cx.now);
        let responses = coordination.poll(cx);
        for reply in responses.leases {
            self.deliver(Some(addressee(&reply)), StackMessage::LeaseReply(Box::new(reply)), cx);
        }
        for (node, is_agreed) in responses.reads {
            let moves = self.coordination.as_ref()?.with_agreed(self.assignments.moves());
            let known = self.peers.incarnation(node);
            if is_agreed {
                cx.send(node, StackMessage::Agreed { moves, known });
            } else {
                cx.send(node, StackMessage::Answer { moves, known });
            }
        }
        self.carry_out_agreement(cx);
        self.follow_log(cx);
        Some(result)
    }

    /// Whether the voter of this node has taken these commands.
    pub(super) fn propose(&mut self, commands: Vec<Command>, cx: &mut Cx<'_>) -> bool {
        self.vote(cx, |member, now| member.propose(now, commands)) == Some(true)
    }

    /// Does what is due.
    pub(super) fn coordinate(&mut self, cx: &mut Cx<'_>) {
        let deadline = self.coordination.as_ref().and_then(Coordination::deadline);
        if deadline.is_none_or(|due| due > cx.now) {
            return;
        }
        self.vote(cx, |member, now| member.tick(now));
        if self.coordination.as_ref().is_some_and(|all| all.is_announcement_due(cx.now)) {
            self.judge_replicas(cx);
            self.announce_leader(cx);
        }
    }

    /// Applies what the voters have committed, and tells the other nodes of new moves.
    fn carry_out_agreement(&mut self, cx: &mut Cx<'_>) {
        let Some(coordination) = &mut self.coordination else { return };
        let Agreement { has_new_leader, changes, entries, is_order } =
            coordination.take_agreement(self.assignments.registry(), cx);
        if has_new_leader {
            self.follow_leader(self.elected(), cx);
        }
        if changes.is_empty() && entries.is_empty() {
            return;
        }

        let digest_before = self.assignments.digest();
        let agents: Vec<_> = changes.iter().map(|change| change.agent).collect();
        self.merge(&Moves::of(changes).with(entries), cx);
        if digest_before != self.assignments.digest() {
            if is_order {
                self.announce(&agents, cx);
                self.note_own_order(&agents);
            } else {
                self.spread(cx);
            }
        }
    }

    fn follow_leader(&mut self, leader: Option<NodeId>, cx: &mut Cx<'_>) {
        if !self.is_ingress() {
            let (cluster, view) = self.cluster_and_view();
            cluster.appoint(leader, view, cx);
        }
    }

    /// Proposes the moves that this leader has decided on. `expected` has them already.
    pub(super) fn propose_moves(
        &mut self,
        orders: Vec<Order>,
        expected: &Assignments,
        cx: &mut Cx<'_>,
    ) {
        let moves: Vec<_> = orders
            .into_iter()
            .map(|Order { agent, to, cause }| {
                (Change { agent, epoch: expected.epoch_of(agent), node: to }, Why::Failure(cause))
            })
            .collect();
        self.order(&moves, cx);
    }

    /// Moves replicas as the leader: once the voters agree, or at once if there are none.
    pub(super) fn order(&mut self, moves: &[(Change, Why)], cx: &mut Cx<'_>) {
        let changes = moves.iter().map(|(change, _)| *change);
        let Some(coordination) = &mut self.coordination else {
            moves.iter().for_each(|(change, why)| why.record(*change, cx));
            self.merge(&Moves::of(changes), cx);
            return self.spread(cx);
        };

        coordination.proposals.add(moves);
        if !self.propose(changes.map(Command::Move).collect(), cx)
            && let Some(coordination) = &mut self.coordination
        {
            coordination.proposals.withdraw(moves);
        }
    }

    /// The same for entries of the registry.
    pub(super) fn enter(&mut self, entries: Registry, cx: &mut Cx<'_>) {
        if entries.is_empty() {
            return;
        }
        if self.coordination.is_none() {
            self.merge(&Moves::default().with(entries), cx);
            self.spread(cx);
        } else if self.propose(vec![Command::Enter(entries.clone())], cx)
            && let Some(coordination) = &mut self.coordination
        {
            coordination.proposals.entries.merge(&entries);
        }
    }

    /// The moves that this leader takes as done when it decides on others; `None` without
    /// coordination.
    pub(super) fn expected(&self) -> Option<Assignments> {
        Some(self.coordination.as_ref()?.proposals.applied_to(&self.assignments))
    }

    /// The node `from` has been told to give an agent away that works.
    pub(super) fn take_back(&mut self, agent: AgentId, epoch: u32, from: NodeId, cx: &mut Cx<'_>) {
        let planned = self.planned();
        let is_current = planned.epoch_of(agent) == epoch && planned.node_of(agent) != from;
        if self.cluster.leads() && is_current {
            self.order(&[(Change { agent, epoch: epoch + 1, node: from }, Why::TakenBack)], cx);
        }
    }

    /// A node that has booted asks for moves.
    pub(super) fn handle_moves_request(&mut self, from: NodeId, cx: &mut Cx<'_>) {
        let reads = self.coordination.as_mut().and_then(|all| all.begin_read(from, cx.now));
        if reads.is_some() {
            self.vote(cx, |_, _| ());
        }
        if reads != Some(true) {
            let moves = Arc::clone(self.assignments.moves());
            cx.send(from, StackMessage::Answer { moves, known: self.peers.incarnation(from) });
        }
    }

    fn announce_leader(&mut self, cx: &mut Cx<'_>) {
        let announcement = self.coordination.as_mut().and_then(|all| all.announce(cx.now));
        let Some(Announcement { term, avoided, group }) = announcement else { return };
        self.peers.avoid(&avoided);
        let message = StackMessage::Leads { term, avoided, group };
        let nodes = (0..self.directory.nodes.len()).map(NodeId::from_index);
        nodes.filter(|node| *node != self.id).for_each(|node| cx.send(node, message.clone()));
    }

    pub(super) fn handle_leader_announcement(
        &mut self,
        from: NodeId,
        announcement: &Announcement,
        cx: &mut Cx<'_>,
    ) {
        let Some(coordination) = &mut self.coordination else { return };
        let Some(is_new) = coordination.follow(from, announcement) else { return };
        self.peers.avoid(&announcement.avoided);
        if is_new {
            self.follow_leader(Some(from), cx);
        }
    }

    /// Tells the leader which replicas are behind open breakers of this node.
    pub(super) fn report_open_breakers(&mut self, cx: &mut Cx<'_>) {
        let Some(coordination) = &mut self.coordination else { return };
        let open = || {
            let breakers = self.calls.breakers(cx.now);
            let open = breakers.filter(|(_, report)| report.phase == BreakerPhase::Open);
            open.filter_map(|(key, _)| key.agent).collect()
        };
        let report = coordination.open_breakers.report(self.calls.all_closed(), open, cx.now);
        let Some(agents) = report else { return };
        match self.elected() {
            Some(leader) if leader == self.id => {
                self.handle_breaker_report(self.id, agents, cx);
                self.update_deadlines();
            }
            Some(leader) => cx.send(leader, StackMessage::Avoid { agents }),
            None => {}
        }
    }

    /// A caller says which replicas are behind its open breakers.
    pub(super) fn handle_breaker_report(
        &mut self,
        by: NodeId,
        agents: Arc<SortedSet<AgentId>>,
        cx: &mut Cx<'_>,
    ) {
        let Some(coordination) = &mut self.coordination else { return };
        coordination.add_breaker_report(by, agents, cx.now);
        self.judge_replicas(cx);
    }

    /// Has the voters agree on the replicas to avoid, if that changes.
    fn judge_replicas(&mut self, cx: &mut Cx<'_>) {
        let Some(coordination) = &self.coordination else { return };
        let verdicts = coordination.verdicts(self.configuration.coordination.callers, cx.now);
        if !verdicts.is_empty() {
            self.propose(verdicts, cx);
        }
    }
}
