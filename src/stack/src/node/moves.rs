//! Spreads the moves that a leader orders, and carries them out on the nodes concerned, with the
//! messages of a [hand-over](crate::supervisor::hand_over).

use std::sync::Arc;

use hms_machine::{AgentId, Duration, Instant, Membership, NodeId, Record, StateSource};

use super::message::StackMessage;
use super::{Cx, Node};
use crate::beliefs::assignments::{Assignments, Moves, exists};
use crate::health::swim::Facts;
use crate::supervisor::cluster::{Cluster, ClusterMessage, LeaderView};
use crate::supervisor::hand_over::Fence;
use crate::supervisor::state;

/// An order that is older than this may have been carried out on the new node already: hardly any
/// agent starts faster.
const RECLAIM_WITHIN: Duration = Duration::from_millis(400);

impl From<ClusterMessage> for StackMessage {
    fn from(message: ClusterMessage) -> Self {
        match message {
            ClusterMessage::Report { about, suspected } => {
                StackMessage::Report { about, suspected }
            }
            ClusterMessage::RequestVote { asked } => StackMessage::RequestVote { asked },
        }
    }
}

impl Node {
    pub(super) fn cluster_and_view(&mut self) -> (&mut Cluster, LeaderView<'_>) {
        let Node { cluster, configuration, directory, peers, recovery, .. } = self;
        let configuration = configuration.supervision();
        (cluster, LeaderView { configuration, directory, peers, costs: &recovery.costs })
    }

    /// Runs the cluster supervisor if it is due: a follower reports its suspicions, and the leader
    /// orders moves.
    pub(super) fn lead_cluster(&mut self, cx: &mut Cx<'_>) {
        if self.is_ingress() || self.cluster.deadline().is_none_or(|due| due > cx.now) {
            return;
        }

        // Proposed moves count as done, so that none is ordered twice.
        let mut planned = self.planned();
        let (cluster, view) = self.cluster_and_view();
        let orders = cluster.on_timeout(view, &mut planned, cx);

        // With voters, a move takes effect once it is committed. Without them, it does at once.
        if self.coordination.is_some() {
            self.propose_moves(orders, &planned, cx);
        } else if !orders.is_empty() {
            let before = std::mem::replace(&mut self.assignments, planned);
            let agents: Vec<_> = orders.into_iter().map(|order| order.agent).collect();
            self.announce(&agents, cx);
            self.carry_out_moves(agents.clone(), &before, cx);
            self.note_own_order(&agents);
        }
    }

    /// Sends the known moves to a node whose digest of them differs.
    pub(super) fn compare_moves(&self, from: NodeId, digest: u32, cx: &mut Cx<'_>) {
        if digest != self.assignments.digest() {
            cx.send(from, StackMessage::Moves(Arc::clone(self.assignments.moves())));
        }
    }

    /// Handles an order of the leader `from`, in which the moves of the `ordered` agents are new.
    pub(super) fn handle_order(
        &mut self,
        from: NodeId,
        (moves, ordered): (&Moves, &[AgentId]),
        sent: Instant,
        cx: &mut Cx<'_>,
    ) {
        let age = cx.wall.saturating_since(sent).max(sent.saturating_since(cx.wall));
        if age > RECLAIM_WITHIN {
            return self.merge(moves, cx);
        }

        // A leader that took this node for failed has moved agents that work. Their replacements
        // cannot have started yet, so they are taken back. Where voters agree on that, the order waits.
        let mut merged = self.assignments.clone();
        let mut working = merged.merge(moves);
        working.retain(|&agent| {
            ordered.contains(&agent)
                && self.assignments.node_of(agent) == self.id
                && self.is_needless(agent, merged.node_of(agent))
                && !self.hands_over_state(agent)
        });
        if !(self.reclaim(working, merged, Some(from), cx) && self.coordination.is_some()) {
            self.merge(moves, cx);
        }

        for agent in ordered {
            self.hand_overs.note_order(*agent, moves.epoch_of(*agent));
        }
    }

    /// This node has just ordered the moves of these agents, and carried out its own part.
    pub(super) fn note_own_order(&mut self, agents: &[AgentId]) {
        for agent in agents {
            self.hand_overs.note_order(*agent, self.assignments.epoch_of(*agent));
        }
    }

    /// Whether a move takes an agent away that works here, and was not planned.
    fn is_needless(&self, agent: AgentId, to: NodeId) -> bool {
        to != self.id && self.recovery.serves(agent) && !self.is_return(agent, to)
    }

    /// Whether an agent's old process runs on under its old epoch during a move.
    fn hands_over_state(&self, agent: AgentId) -> bool {
        self.is_stateful(agent) && self.configuration.supervision().hands_over(true)
    }

    /// Tells the old node of an agent that was moved here whether it is ready, or can be cancelled.
    pub(super) fn report_replacement(&self, agent: AgentId, to: NodeId, cx: &mut Cx<'_>) {
        if self.assignments.node_of(agent) != self.id {
            return;
        }
        let can_cancel = !self.is_stateful(agent)
            || self.hand_overs.was_never_ready(agent, self.assignments.epoch_of(agent));
        if self.recovery.serves(agent) {
            cx.send(to, StackMessage::Relieved { agent });
        } else if can_cancel && self.configuration.placement.cancel {
            cx.send(to, StackMessage::StillStarting { agent });
        }
    }

    /// The new node of a leaving agent reports that the replacement is still starting. The move is
    /// cancelled unless it was planned.
    pub(super) fn cancel_move(&mut self, agent: AgentId, by: NodeId, cx: &mut Cx<'_>) {
        let Some(departure) = self.hand_overs.departure(agent) else { return };
        if self.assignments.node_of(agent) != by || !self.is_needless(agent, by) {
            return;
        }
        let leader = self.cluster.leader(cx.now);
        let is_up = |node| !self.peers.suspects(node);
        if !self.is_stateful(agent) {
            self.reclaim(vec![agent], self.assignments.clone(), leader, cx);
        } else if let (Fence::Single { epoch, .. }, Some(leader)) = (departure.fence, leader)
            && self.hand_overs.may_cancel(agent, cx.now)
            // Rollouts restart no leaving process, so its release may be outdated.
            && !self.has_seen_rollout()
            && self.health_checks.disk_fault().is_none()
            && self.assignments.membership(self.id) == Membership::Member
            && state::is_within_reach(agent, &self.configuration.state, &self.assignments, is_up)
        {
            self.request_take_back(agent, epoch, leader, cx);
        }
    }

    /// Moves agents back to this node, or asks the `leader` for it where voters agree on moves.
    /// `assignments` has them elsewhere. False if this node has to let them go.
    fn reclaim(
        &mut self,
        agents: Vec<AgentId>,
        mut assignments: Assignments,
        leader: Option<NodeId>,
        cx: &mut Cx<'_>,
    ) -> bool {
        let insisted = agents.iter().any(|agent| !self.hand_overs.may_cancel(*agent, cx.now));
        if agents.is_empty() || insisted || assignments.membership(self.id) != Membership::Member {
            return false;
        }
        if self.coordination.is_some() {
            let Some(leader) = leader else { return false };
            for agent in agents {
                self.hand_overs.note_cancellation(agent, cx.now);
                self.request_take_back(agent, assignments.epoch_of(agent), leader, cx);
            }
            return true;
        }
        for agent in &agents {
            self.hand_overs.note_cancellation(*agent, cx.now);
            assignments.move_to(*agent, self.id);
            cx.record(Record::Moved { agent: *agent, to: self.id });
            cx.record(Record::RecoveryWithdrawn(*agent));
        }
        let before = std::mem::replace(&mut self.assignments, assignments);
        let changed: Vec<_> = before.differences(&self.assignments);
        self.announce(&agents, cx);
        agents.into_iter().for_each(|agent| self.keep_state(agent, cx));
        self.carry_out_moves(changed, &before, cx);
        true
    }

    /// Asks the leader to undo the move of this epoch.
    fn request_take_back(&mut self, agent: AgentId, epoch: u32, leader: NodeId, cx: &mut Cx<'_>) {
        if leader == self.id {
            self.take_back(agent, epoch, leader, cx);
        } else {
            cx.send(leader, StackMessage::TakeBack { agent, epoch });
        }
    }

    /// Whether a move brings an agent back to its own host. That says nothing against the host that
    /// it leaves.
    fn is_return(&self, agent: AgentId, to: NodeId) -> bool {
        self.configuration.placement.move_back && self.directory.agents[agent.index()].node == to
    }

    /// Sends the known moves to all nodes, of which those of these agents are new.
    pub(super) fn announce(&self, agents: &[AgentId], cx: &mut Cx<'_>) {
        let agents = Arc::new(agents.to_vec());
        let moves = Arc::clone(self.assignments.moves());
        self.send_to_all(&StackMessage::Order { moves, agents, sent: cx.wall }, cx);
    }

    /// The same, but as no order to which a node could object because its agents work.
    pub(super) fn spread(&self, cx: &mut Cx<'_>) {
        self.send_to_all(&StackMessage::Moves(Arc::clone(self.assignments.moves())), cx);
    }

    fn send_to_all(&self, message: &StackMessage, cx: &mut Cx<'_>) {
        let all = (0..self.directory.nodes.len()).map(NodeId::from_index);
        all.filter(|node| *node != self.id).for_each(|node| cx.send(node, message.clone()));
    }

    /// Adopts moves that this node did not know.
    pub(super) fn merge(&mut self, moves: &Moves, cx: &mut Cx<'_>) {
        let before = self.assignments.clone();
        let changed = self.assignments.merge(moves);
        self.carry_out_moves(changed, &before, cx);
    }

    /// Does this node's part in the moves of the `changed` replicas: it starts those that arrive,
    /// and hands over or stops those that leave. `before` has the earlier assignments.
    pub(super) fn carry_out_moves(
        &mut self,
        changed: Vec<AgentId>,
        before: &Assignments,
        cx: &mut Cx<'_>,
    ) {
        self.follow_registry(before, cx);

        let mut arrivals = Vec::new();
        for agent in changed {
            if !exists(&self.directory, agent) {
                continue;
            }

            let from = before.node_of(agent);
            let to = self.assignments.node_of(agent);
            let epoch = self.assignments.epoch_of(agent);
            self.peers.moved(agent, to);
            self.cluster.moved(agent, from, to, &self.peers, cx.now);
            if self.is_return(agent, to) {
                self.cluster.returned(agent);
            }

            let is_hung = self.recovery.is_hung(agent);
            if is_hung {
                self.hand_overs.allow_cancellation(agent);
                let is_replaced = to != self.id;
                self.with_situation(|recovery, situation| {
                    recovery.set_replacement(agent, is_replaced, situation, cx)
                });
            }

            let is_stateful = self.is_stateful(agent);
            if !self.recovery.supervises(agent) {
                // A node that is still booting starts all its replicas in `start_agents`.
                if to == self.id && self.life.wait_until.is_none() {
                    arrivals.push((agent, self.arrive(agent, from, cx.now)));
                }
            } else if to == self.id {
                self.take_in_again(agent, cx);
                if !self.recovery.supervises(agent) {
                    arrivals.push((agent, self.state_replicas_of(agent)));
                }
            } else if self.may_serve(agent)
                && self.configuration.supervision().hands_over(is_stateful)
            {
                // The old process keeps running until its replacement is ready.
                let is_single = is_stateful && epoch == before.epoch_of(agent) + 1;
                let fence = if is_single { Fence::Single { to, epoch } } else { Fence::Unknown };
                self.hand_overs.depart(agent, fence, is_hung, cx.now);
            } else {
                self.dismiss(agent, cx);
            }
        }

        self.admit_agents(&arrivals, true, cx);
        self.check_writes(cx);

        // SWIM's facts name replicas by position, so they are read again after a move.
        for node in (0..self.directory.nodes.len()).map(NodeId::from_index) {
            if let Some(facts) =
                self.watch.facts(node).filter(|facts| node != self.id && *facts != Facts::default())
            {
                self.apply_facts(node, facts);
            }
        }
    }

    /// Notes that a replica is moved to this node, and returns the source of its state.
    fn arrive(&mut self, agent: AgentId, from: NodeId, now: Instant) -> StateSource {
        if from == self.id {
            return StateSource::Local;
        }
        self.hand_overs.note_arrival(agent, self.assignments.epoch_of(agent));

        let peers = &self.peers;
        let is_healthy = peers.is_member(from) && !peers.suspects(from) && !peers.degraded(from);
        // It leaves a healthy node because no recovery has helped it there.
        if is_healthy && !self.is_return(agent, self.id) {
            self.recovery.refer(agent, now);
        }

        self.state_replicas_of(agent)
    }

    /// An agent was moved away and back while this node supervised it.
    fn take_in_again(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let until = cx.now.saturating_add(self.configuration.placement.settle);
        let was_leaving = self.hand_overs.departure(agent).is_some();
        if self.hand_overs.await_confirmation(agent, self.assignments.epoch_of(agent), until) {
            self.request_confirmation(agent, cx);
        } else if self.hands_over_state(agent) || (was_leaving && self.is_stateful(agent)) {
            // Its replacement may have acknowledged entries that are missing here, so the agent is
            // restarted from the state replicas.
            self.dismiss(agent, cx);
        } else {
            self.hand_overs.end(agent);
            if self.states.keeps(agent) {
                self.keep_state(agent, cx);
            }
        }
    }

    /// Asks for the confirmation for an agent that was moved back, until the time for it is up.
    fn request_confirmation(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let fence = self.hand_overs.departure(agent).map(|departure| departure.fence);
        if let Some(Fence::Unconfirmed { to, epoch, until }) = fence
            && cx.now < until
        {
            cx.send(to, StackMessage::ConfirmCancel { agent, epoch });
        } else {
            self.dismiss(agent, cx);
        }
    }

    /// Responds once the replacement of this epoch has stopped for good.
    pub(super) fn confirm_cancel(&self, agent: AgentId, epoch: u32, to: NodeId, cx: &mut Cx<'_>) {
        let is_safe = self.hand_overs.was_never_ready(agent, epoch);
        let is_stopping = is_safe && self.recovery.supervises(agent);
        if self.assignments.epoch_of(agent) > epoch && !is_stopping {
            cx.send(to, StackMessage::Cancelled { agent, epoch, is_safe });
        }
    }

    /// The node of the replacement has responded.
    pub(super) fn finish_cancellation(
        &mut self,
        agent: AgentId,
        epoch: u32,
        is_safe: bool,
        cx: &mut Cx<'_>,
    ) {
        let fence = self.hand_overs.departure(agent).map(|departure| departure.fence);
        if !matches!(fence, Some(Fence::Unconfirmed { epoch: awaited, .. }) if awaited == epoch) {
            return;
        }
        if !is_safe {
            return self.dismiss(agent, cx);
        }
        self.hand_overs.end(agent);
        self.hand_overs.note_cancellation(agent, cx.now);
        self.keep_state(agent, cx);
    }

    /// Whether an agent works, or hangs and may work again.
    fn may_serve(&self, agent: AgentId) -> bool {
        self.recovery.serves(agent) || self.recovery.is_hung(agent)
    }

    /// Asks the new nodes of leaving agents whether the replacements are ready.
    pub(super) fn ask_for_relief(&mut self, cx: &mut Cx<'_>) {
        while let Some((agent, departure)) = self.hand_overs.next_due(cx.now) {
            let host = self.assignments.node_of(agent);
            if host == self.id {
                self.request_confirmation(agent, cx);
                continue;
            }
            cx.send(host, StackMessage::Relieve { agent });
            let waited = cx.now.saturating_since(departure.since);
            if !departure.is_for_hang {
                // A process that works is kept even if the new node is silent: it may be the only one.
                if waited >= self.configuration.placement.give_up && !self.may_serve(agent) {
                    self.dismiss(agent, cx);
                }
            } else if self.peers.suspects(host) {
                // Its restart must not wait for the move back, for which there may be no quorum.
                self.with_situation(|recovery, situation| {
                    recovery.set_replacement(agent, false, situation, cx)
                });
                // A stateful agent keeps its old epoch: its replacement may have acknowledged entries.
                if !self.is_stateful(agent) {
                    self.hand_overs.allow_cancellation(agent);
                    let leader = self.cluster.leader(cx.now);
                    self.reclaim(vec![agent], self.assignments.clone(), leader, cx);
                }
            }
        }
    }

    /// The new node of a leaving agent reports that the replacement is ready.
    pub(super) fn relieved(&mut self, agent: AgentId, by: NodeId, cx: &mut Cx<'_>) {
        // Rollouts restart no leaving process, so after one this may be of an outdated release.
        let will_return = self.configuration.placement.cancel
            && self.is_return(agent, self.id)
            && self.peers.is_member(self.id)
            && !self.has_seen_rollout();
        if self.assignments.node_of(agent) == by
            && let Some(ready_for) = self.hand_overs.relieve(agent, cx.now)
            && !self.with_situation(|recovery, situation| {
                recovery.lingers(agent, ready_for, will_return, situation, cx)
            })
        {
            self.dismiss(agent, cx);
        }
    }

    /// An agent that was to be handed over is not started again here, unless it hung and the host
    /// of its replacement has failed.
    pub(super) fn on_leaving_agent_exit(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let Some(departure) = self.hand_overs.departure(agent) else { return };
        if !(departure.is_for_hang && self.peers.suspects(self.assignments.node_of(agent))) {
            self.dismiss(agent, cx);
        }
    }
}
