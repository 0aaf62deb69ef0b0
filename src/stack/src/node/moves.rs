//! Moves of agents, on the nodes concerned: takes in agents that arrive, and hands over agents that
//! leave.
//!
//! An agent that works here, but was moved while its node was paused or cut off, is *leaving*: it
//! keeps working until its replacement on the new node is ready. Its node asks the new one
//! repeatedly, until that one reports that the replacement is ready or the move is taken back. A
//! stateless agent then lingers until callers have left it. An agent whose node has asked for the
//! move, for a hang or a degraded disk, is leaving too; any other that does not work is stopped at
//! once.
//!
//! For a while, two processes of the agent run. The older process of a stateful agent acknowledges
//! nothing more once its replacement has asked the state replicas for the state (see
//! [`hms_machine::Replication`]). Where acknowledgements do not wait for state replicas, this
//! cannot be guaranteed, so a stateful agent is stopped at once.

use std::collections::BTreeMap;
use std::sync::Arc;

use hms_machine::{AgentId, Context, Duration, Instant, Membership, NodeId, Record, StateSource};

use super::message::StackMessage;
use super::{Node, state};
use crate::Configuration;
use crate::beliefs::assignments::{Assignments, Moves};
use crate::health::swim::Facts;

/// An order that is older than this may have been carried out on the new node already: hardly any
/// agent starts faster.
const RECLAIM_WITHIN: Duration = Duration::from_millis(400);
/// After a node has kept an agent, it obeys every order about it for this long: a leader that repeats the
/// order has its reasons.
const RECLAIM_AGAIN: Duration = Duration::from_secs(30);
/// The new node is asked again after this, a small part of the time that agents take to start.
const ASK_AGAIN: Duration = Duration::from_millis(200);

type Cx<'a> = Context<'a, StackMessage>;

/// Agents that keep working until their replacement is ready.
#[derive(Clone, Debug, Default)]
pub(super) struct Leaving {
    waits: BTreeMap<AgentId, Wait>,
    /// When this node last kept each agent that it was ordered to give away.
    kept_at: BTreeMap<AgentId, Instant>,
}

#[derive(Clone, Copy, Debug)]
struct Wait {
    /// When the new node is asked next.
    ask_at: Instant,
    /// From then on, the agent is stopped if it does not work.
    until: Instant,
    /// When the replacement was first reported as ready.
    relieved_at: Option<Instant>,
    /// This node has asked for the move, so the agent is restarted here if the new node fails.
    is_for_hang: bool,
}

impl Leaving {
    /// The agent stays on this node after all.
    pub(super) fn remove(&mut self, agent: AgentId) {
        self.waits.remove(&agent);
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.waits.values().map(|wait| wait.ask_at).min()
    }
}

impl Node {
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
        if !self.keep_what_works(from, (moves, ordered), cx) {
            self.merge(moves, cx);
        }
        for agent in ordered {
            self.cancellations.note_order(*agent, moves.epoch_of(*agent));
        }
    }

    /// This node has just ordered the moves of these agents, and carried out its own part.
    pub(super) fn note_own_order(&mut self, agents: &[AgentId]) {
        for agent in agents {
            self.cancellations.note_order(*agent, self.assignments.epoch_of(*agent));
        }
    }

    /// Takes back an order that moves working agents away because the leader wrongly took this node
    /// for failed. This must happen before their replacements have started, so an order that
    /// arrives late is obeyed, and so are all moves but those of the `ordered` agents. An order that
    /// is repeated is obeyed as well: agents on a node that the others cannot hear are of no use,
    /// however well they work.
    ///
    /// Where voters agree on moves, they have to agree on this one, too: the leader is asked for
    /// it, and the order waits. True if it does.
    fn keep_what_works(
        &mut self,
        from: NodeId,
        (moves, ordered): (&Moves, &[AgentId]),
        cx: &mut Cx<'_>,
    ) -> bool {
        let mut merged = self.assignments.clone();
        let gone = merged
            .merge(moves)
            .into_iter()
            .filter(|agent| merged.node_of(*agent) != self.id && self.recovery.serves(*agent));
        let gone: Vec<_> = gone
            .filter(|agent| {
                ordered.contains(agent)
                    && !self.hands_over_state(*agent)
                    && self.assignments.node_of(*agent) == self.id
                    && !self.is_return(*agent, merged.node_of(*agent))
            })
            .collect();
        self.reclaim(gone, merged, Some(from), cx) && self.coordination.is_some()
    }

    /// Whether an agent's old process runs on under its old epoch during a move, which only
    /// [`super::cancellation`] can take back.
    fn hands_over_state(&self, agent: AgentId) -> bool {
        self.is_stateful(agent)
            && self.configuration.state.replicates()
            && self.configuration.placement.hand_over
    }

    /// Tells the old node of an agent that was moved here whether it is ready, or can be cancelled.
    pub(super) fn report_replacement(&self, agent: AgentId, to: NodeId, cx: &mut Cx<'_>) {
        if self.assignments.node_of(agent) != self.id {
            return;
        }
        let can_cancel = !self.is_stateful(agent)
            || self.cancellations.was_never_ready(agent, self.assignments.epoch_of(agent));
        if self.recovery.serves(agent) {
            cx.send(to, StackMessage::Relieved { agent });
        } else if can_cancel && self.configuration.placement.cancel {
            cx.send(to, StackMessage::StillStarting { agent });
        }
    }

    /// The new node of a leaving agent reports that the replacement is still starting. The move is
    /// cancelled unless it was planned.
    pub(super) fn cancel_move(&mut self, agent: AgentId, by: NodeId, cx: &mut Cx<'_>) {
        let is_needless = self.leaving.waits.contains_key(&agent)
            && self.assignments.node_of(agent) == by
            && self.recovery.serves(agent)
            && !self.is_return(agent, by);
        if is_needless && self.is_stateful(agent) {
            self.request_cancellation(agent, cx);
        } else if is_needless {
            let (assignments, leader) = (self.assignments.clone(), self.cluster.leader(cx.now));
            self.reclaim(vec![agent], assignments, leader, cx);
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
        let is_recent = |at: &Instant| cx.now.saturating_since(*at) < RECLAIM_AGAIN;
        // An order that it has obeyed stands, however long the replacement takes to start.
        let Leaving { waits, kept_at } = &mut self.leaving;
        kept_at.retain(|agent, at| is_recent(at) || waits.contains_key(agent));
        let insisted = agents.iter().any(|agent| self.leaving.kept_at.contains_key(agent));
        if agents.is_empty() || insisted || assignments.membership(self.id) != Membership::Member {
            return false;
        }
        self.leaving.kept_at.extend(agents.iter().map(|agent| (*agent, cx.now)));
        if self.coordination.is_some() {
            for agent in agents {
                let epoch = assignments.epoch_of(agent);
                match leader {
                    Some(leader) => self.request_take_back(agent, epoch, leader, cx),
                    None => _ = self.leaving.kept_at.remove(&agent),
                }
            }
            return true;
        }
        for agent in &agents {
            assignments.move_to(*agent, self.id);
            cx.record(Record::Moved { agent: *agent, to: self.id });
            cx.record(Record::RecoveryWithdrawn(*agent));
        }
        let before = std::mem::replace(&mut self.assignments, assignments);
        let changed: Vec<_> = before.differences(&self.assignments);
        self.announce(&agents, cx);
        agents.into_iter().for_each(|agent| self.replicate(agent, cx));
        self.carry_out_moves(changed, &before, cx);
        true
    }

    /// Asks the leader to undo the move of this epoch.
    pub(super) fn request_take_back(
        &mut self,
        agent: AgentId,
        epoch: u32,
        leader: NodeId,
        cx: &mut Cx<'_>,
    ) {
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
        let moves = self.assignments.moves();
        let others =
            (0..self.directory.nodes.len()).map(NodeId::from_index).filter(|node| *node != self.id);
        others.for_each(|node| {
            let (moves, agents) = (Arc::clone(moves), Arc::clone(&agents));
            cx.send(node, StackMessage::Order { moves, agents, sent: cx.wall })
        });
    }

    /// The same, but as no order to which a node could object because its agents work.
    pub(super) fn spread(&self, cx: &mut Cx<'_>) {
        let others =
            (0..self.directory.nodes.len()).map(NodeId::from_index).filter(|node| *node != self.id);
        others.for_each(|node| {
            cx.send(node, StackMessage::Moves(Arc::clone(self.assignments.moves())))
        });
    }

    /// Adopts moves that this node did not know.
    pub(super) fn merge(&mut self, moves: &Moves, cx: &mut Cx<'_>) {
        let before = self.assignments.clone();
        let changed = self.assignments.merge(moves);
        self.carry_out_moves(changed, &before, cx);
    }

    pub(super) fn carry_out_moves(
        &mut self,
        changed: Vec<AgentId>,
        before: &Assignments,
        cx: &mut Cx<'_>,
    ) {
        self.follow_registry(before, cx);
        let mut came = Vec::new();
        for agent in changed {
            if !crate::beliefs::assignments::exists(&self.directory, agent) {
                continue;
            }
            let (node, epoch) = (self.assignments.node_of(agent), self.assignments.epoch_of(agent));
            self.peers.moved(agent, node);
            self.cluster.moved(agent, (before.node_of(agent), node), &self.peers, cx.now);
            let here = self.recovery.supervises(agent);
            if self.recovery.keeps_hung(agent) {
                // This node has asked for the move, so it may cancel it however often.
                self.leaving.kept_at.remove(&agent);
                self.recovery.note_move(agent, node != self.id);
            }
            if node == self.id && !here && self.life.wait_until.is_none() {
                let copies = self.is_stateful(agent) && before.node_of(agent) != self.id;
                if copies {
                    self.cancellations.note_arrival(agent, epoch);
                }
                came.push((
                    agent,
                    if copies { self.state_replicas_of(agent) } else { StateSource::Local },
                ));
                // An agent arrives from a healthy node because no recovery has helped it there.
                // From a failed or degraded node it arrives because of the node.
                let left = before.node_of(agent);
                if left != self.id
                    && !self.is_return(agent, self.id)
                    && self.peers.is_member(left)
                    && !self.peers.suspects(left)
                    && !self.peers.degraded(left)
                {
                    self.recovery.refer(agent, cx.now);
                }
            } else if node == self.id && here {
                self.take_in_again(agent, cx);
                if !self.recovery.supervises(agent) {
                    came.push((agent, self.state_replicas_of(agent)));
                }
            } else if here && self.may_stay(agent) {
                let is_first_move =
                    !self.leaving.waits.contains_key(&agent) && epoch == before.epoch_of(agent) + 1;
                if is_first_move && self.is_stateful(agent) {
                    self.cancellations.note_departure(agent, node, epoch);
                } else {
                    self.cancellations.forget_departure(agent);
                }
                let until = cx.now.saturating_add(self.configuration.placement.give_up);
                self.leaving.kept_at.retain(|other, at| {
                    *other != agent || cx.now.saturating_since(*at) < RECLAIM_AGAIN
                });
                let is_for_hang = self.recovery.keeps_hung(agent);
                let wait = Wait { ask_at: cx.now, until, relieved_at: None, is_for_hang };
                self.leaving.waits.entry(agent).or_insert(wait).relieved_at = None;
            } else if here {
                self.leaving.waits.remove(&agent);
                self.dismiss(agent, cx);
            }
        }
        self.admit_agents(&came, true, cx);
        self.check_writes(cx);
        for node in (0..self.directory.nodes.len()).map(NodeId::from_index) {
            if let Some(facts) =
                self.watch.facts(node).filter(|facts| node != self.id && *facts != Facts::default())
            {
                self.apply_facts(node, facts);
            }
        }
    }

    /// An agent was moved away and back while this node supervised it.
    fn take_in_again(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let by = cx.now.saturating_add(self.configuration.placement.settle);
        if self.cancellations.await_confirmation(agent, self.assignments.epoch_of(agent), by) {
            return self.request_confirmation(agent, cx);
        }
        let was_leaving = self.leaving.waits.remove(&agent).is_some();
        if self.hands_over_state(agent) || (was_leaving && self.is_stateful(agent)) {
            // Its replacement may have acknowledged entries that are missing here, so the agent is
            // restarted from the state replicas.
            self.dismiss(agent, cx);
        } else {
            if self.states.keeps(agent) {
                self.states.keep(agent, self.id, &self.configuration, &self.assignments, cx);
            }
            self.replicate(agent, cx);
        }
    }

    /// Whether an agent that was moved away should keep working here until its replacement is
    /// ready.
    fn may_stay(&self, agent: AgentId) -> bool {
        let fenced = !self.is_stateful(agent) || self.configuration.state.replicates();
        self.configuration.placement.hand_over && fenced && self.may_serve(agent)
    }

    /// Whether an agent works, or hangs and may work again.
    fn may_serve(&self, agent: AgentId) -> bool {
        self.recovery.serves(agent) || self.recovery.keeps_hung(agent)
    }

    /// Asks the new nodes of leaving agents whether the replacements are ready.
    pub(super) fn ask_for_relief(&mut self, cx: &mut Cx<'_>) {
        let now = cx.now;
        let (mut stranded, mut moved_back) = (Vec::new(), Vec::new());
        for (agent, wait) in self.leaving.waits.iter_mut().filter(|(_, wait)| wait.ask_at <= now) {
            wait.ask_at = now.saturating_add(ASK_AGAIN);
            let host = self.assignments.node_of(*agent);
            if host == self.id {
                moved_back.push(*agent);
                continue;
            }
            cx.send(host, StackMessage::Relieve { agent: *agent });
            if wait.is_for_hang && self.peers.suspects(host) {
                self.leaving.kept_at.remove(agent);
                // Its restart must not wait for the move back, for which there may be no quorum.
                self.recovery.note_move(*agent, false);
                stranded.push(*agent);
            }
        }
        moved_back.into_iter().for_each(|agent| self.request_confirmation(agent, cx));
        // A stateful agent keeps its old epoch, because its replacement may have acknowledged entries.
        stranded.retain(|agent| !self.is_stateful(*agent));
        if !stranded.is_empty() {
            self.reclaim(stranded, self.assignments.clone(), self.cluster.leader(now), cx);
        }
        // A process that works is kept even if the new node is silent: it may be the only one.
        let late = self.leaving.waits.iter().filter(|(agent, wait)| {
            wait.until <= now && !wait.is_for_hang && !self.may_serve(**agent)
        });
        late.map(|(agent, _)| *agent)
            .collect::<Vec<_>>()
            .into_iter()
            .for_each(|agent| self.stop_leaving_agent(agent, cx));
    }

    /// The new node of a leaving agent reports that the replacement is ready.
    pub(super) fn relieved(&mut self, agent: AgentId, by: NodeId, cx: &mut Cx<'_>) {
        let linger = self.linger_time(agent);
        if self.assignments.node_of(agent) == by
            && let Some(wait) = self.leaving.waits.get_mut(&agent)
        {
            let since = *wait.relieved_at.get_or_insert(cx.now);
            if cx.now.saturating_since(since) >= linger {
                self.stop_leaving_agent(agent, cx);
            }
        }
    }

    /// For how long a leaving agent keeps working beside its replacement.
    fn linger_time(&self, agent: AgentId) -> Duration {
        let Configuration { placement, health, .. } = &*self.configuration;
        let has_primary =
            self.directory.leases().contains_key(&self.directory.agents[agent.index()].service);
        if self.is_stateful(agent) || has_primary || !self.recovery.serves(agent) {
            Duration::ZERO
        } else if placement.cancel
            && self.is_return(agent, self.id)
            && self.peers.is_member(self.id)
            && !self.has_seen_rollout()
        {
            // It is about to be moved back here, which then needs no start. Rollouts restart no
            // leaving process, so after one this may be of an outdated release.
            placement.settle * 2
        } else {
            // Callers learn of the replacement from a heartbeat.
            health.heartbeat.mul_f64(1.5).min(placement.settle)
        }
    }

    /// An agent that was to be handed over is not started again here, unless it hung and the host
    /// of its replacement has failed.
    pub(super) fn on_leaving_agent_exit(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        let has_hung = self.leaving.waits.get(&agent).is_some_and(|wait| wait.is_for_hang);
        if !(has_hung && self.peers.suspects(self.assignments.node_of(agent))) {
            self.stop_leaving_agent(agent, cx);
        }
    }

    /// Stops a leaving agent.
    pub(super) fn stop_leaving_agent(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        if self.leaving.waits.remove(&agent).is_some() {
            self.dismiss(agent, cx);
        }
    }

    pub(super) fn dismiss(&mut self, agent: AgentId, cx: &mut Cx<'_>) {
        self.cancellations.forget_departure(agent);
        self.states.forget(agent);
        self.health_checks.forget(agent);
        self.with_situation(|recovery, situation| recovery.dismiss(agent, situation, cx));
    }

    /// The state replicas of an agent as the source of its state, if any can be reached; otherwise
    /// the own disk.
    pub(super) fn state_replicas_of(&self, agent: AgentId) -> StateSource {
        state::of_state_replicas(state::sources(
            agent,
            &self.configuration,
            &self.assignments,
            &self.peers,
        ))
    }

    /// Sets for which state replicas the acknowledgements of a stateful agent here wait. A
    /// leaving one keeps its rule: with the new epoch, it could not be fenced off.
    pub(super) fn replicate(&self, agent: AgentId, cx: &mut Cx<'_>) {
        let Node { configuration, assignments, id, .. } = self;
        if self.is_stateful(agent)
            && configuration.state.enabled
            && !self.leaving.waits.contains_key(&agent)
        {
            cx.replicate(agent, state::replication(agent, *id, configuration, assignments));
        }
    }
}
