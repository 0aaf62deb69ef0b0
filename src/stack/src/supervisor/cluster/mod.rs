//! Decisions for the whole cluster: which node takes over an agent that cannot be recovered on its
//! own node.
//!
//! Nodes report the hosts that they suspect to the [leader](super::leadership), which calls the
//! roll to see that it is not cut off itself. It then moves the replicas of hosts that stay silent,
//! and those that their own node has given up, as far as the guard permits.

mod drain;
mod relocation;
mod returns;

use std::mem::Discriminant;

use hms_machine::sorted::SortedMap;
use hms_machine::{
    AgentId, Cause, Component, Context, Directory, Duration, Instant, NodeId, Record, Rung,
};

pub(crate) use returns::may_return;

use super::Supervision;
use super::cost::Costs;
use super::guard::{Count, Guard, Refusal};
use super::leadership::{Leadership, TERM, suffice};
use crate::beliefs::assignments::Assignments;
use crate::beliefs::peers::Peers;

/// A move that the guard has refused is requested again after this; so are votes.
const AGAIN: Duration = Duration::from_millis(500);
/// A report or request that is not repeated within this time expires. Both are repeated at least
/// twice as often, so that one lost message does not matter.
const STALE: Duration = Duration::from_millis(2500);
/// Time between two reports to the leader.
const REPEAT: Duration = Duration::from_secs(1);

/// A report that arrives this soon after a withdrawal may have been overtaken by it. It is ignored,
/// and repeated if it does hold.
const REORDERING: Duration = Duration::from_millis(50);

/// What this component sends.
#[derive(Clone, Copy, Debug)]
pub(crate) enum ClusterMessage {
    Report { about: NodeId, suspected: bool },
    RequestVote { asked: Instant },
}

/// State for the decisions of a leader; every node has it, because every node may become the
/// leader.
#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    node: NodeId,
    leadership: Leadership,
    guard: Guard,
    /// For each suspected node: which nodes have reported it as silent, and when last.
    reports: SortedMap<NodeId, SortedMap<NodeId, Instant>>,
    /// When a report about the first node was withdrawn by the second, within [`REORDERING`].
    withdrawn: SortedMap<(NodeId, NodeId), Instant>,
    /// Nodes that have responded to the current roll call: when the request to which they responded
    /// was sent, and whether they follow this node.
    votes: SortedMap<NodeId, (Instant, bool)>,
    /// When the current roll call began, and when the next requests are sent.
    roll_call: Option<(Instant, Instant)>,
    /// When the next report to the leader is due, and which node that is.
    report_at: Option<(Instant, NodeId)>,
    /// Since when this node believes that nodes are down.
    down: SortedMap<NodeId, Instant>,
    /// Agents that must leave their node.
    leaving: SortedMap<AgentId, MoveRequest>,
    /// Agents that were moved recently: from which node, and when this node learned of it. They are
    /// not moved again at once, because other nodes may hold other beliefs about the nodes.
    settling: SortedMap<AgentId, (NodeId, Instant)>,
    /// Agents whose move was refused, and why; `None`: their state is out of reach.
    refused: SortedMap<AgentId, Option<Discriminant<Refusal>>>,
    /// Until then, refused moves wait for nodes that are about to be back.
    returns_until: Instant,
    /// Agents that this leader has moved off a draining host, or back to their own, and that may
    /// not be ready yet, and when.
    drained: SortedMap<AgentId, Instant>,
    /// The host that each moved agent has left last, and its incarnation then.
    came_from: SortedMap<AgentId, (NodeId, u64)>,
    returns: returns::Returns,
    /// Whether this node reports itself as degraded. [`Peers`] knows that only of the others.
    pub(crate) is_degraded: bool,
    leads: bool,
    look_at: Option<Instant>,
}

/// A node's request to move one of its agents.
#[derive(Clone, Copy, Debug)]
struct MoveRequest {
    cause: Cause,
    from: NodeId,
    /// When the request was received last.
    received_at: Instant,
}

/// A leader's decision to move an agent.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Order {
    pub(crate) agent: AgentId,
    pub(crate) to: NodeId,
    pub(crate) cause: Cause,
}

impl Order {
    /// Adds it to the trace.
    pub(crate) fn record<M>(self, cx: &mut Context<'_, M>) {
        let Order { agent, to, cause } = self;
        cx.record(Record::RecoveryStarted { agent, rung: Rung::Relocate, cause, attempt: 1 });
        cx.record(Record::Moved { agent, to });
    }
}

/// What decisions for the cluster are based on. The assignments are not part of it, because the
/// leader changes them.
#[derive(Clone, Copy)]
pub(crate) struct LeaderView<'a> {
    pub(crate) configuration: Supervision<'a>,
    pub(crate) directory: &'a Directory,
    pub(crate) peers: &'a Peers,
    pub(crate) costs: &'a Costs,
}

impl Cluster {
    pub(crate) fn new(node: NodeId, leadership: Leadership) -> Self {
        Cluster {
            node,
            leadership,
            guard: Guard::default(),
            reports: SortedMap::new(),
            withdrawn: SortedMap::new(),
            votes: SortedMap::new(),
            roll_call: None,
            report_at: None,
            refused: SortedMap::new(),
            returns_until: Instant::ZERO,
            down: SortedMap::new(),
            leaving: SortedMap::new(),
            settling: SortedMap::new(),
            drained: SortedMap::new(),
            came_from: SortedMap::new(),
            returns: returns::Returns::default(),
            is_degraded: false,
            leads: false,
            look_at: None,
        }
    }

    /// See [`Leadership::set_stable`].
    pub(crate) fn set_leader_stable(&mut self, stable: Duration) {
        self.leadership.set_stable(stable);
    }

    /// The leader, as far as this node knows.
    pub(crate) fn leader(&self, now: Instant) -> Option<NodeId> {
        self.leadership.followed(now).or(self.leadership.leader())
    }

    /// Whether this node takes decisions for the cluster.
    pub(crate) fn leads(&self) -> bool {
        self.leads
    }

    /// The voters of the cluster have elected a leader, or have lost the one that they had.
    pub(crate) fn appoint<M>(
        &mut self,
        leader: Option<NodeId>,
        view: LeaderView<'_>,
        cx: &mut Context<'_, M>,
    ) {
        if self.leadership.appoint(leader, cx.now) {
            self.note_leadership(view, cx);
            self.look_at = Some(cx.now);
        }
    }

    /// Beliefs about nodes have changed.
    pub(crate) fn observe<M>(&mut self, view: LeaderView<'_>, cx: &mut Context<'_, M>) {
        // The lowest node leads, and the nodes are listed in order.
        self.leadership.observe(view.peers.alive().next(), cx.now);
        self.note_leadership(view, cx);
        self.look_at = Some(cx.now);
    }

    /// Notes that this node suspects another, or trusts it again, and makes a decision due.
    pub(crate) fn set_suspected<M: From<ClusterMessage>>(
        &mut self,
        about: NodeId,
        suspected: bool,
        view: LeaderView<'_>,
        cx: &mut Context<'_, M>,
    ) {
        self.observe(view, cx);
        if !suspected {
            self.await_returns(cx.now);
        }

        // Suspicions are reported repeatedly while they last; the end of one is reported once,
        // here.
        if let Some(leader) =
            self.leader(cx.now).filter(|leader| *leader != self.node && !suspected)
        {
            cx.send(leader, ClusterMessage::Report { about, suspected }.into());
        }
    }

    /// Reports the nodes that this node suspects to the leader: at once if the leader has changed,
    /// and then repeatedly.
    fn report<M: From<ClusterMessage>>(&mut self, view: LeaderView<'_>, cx: &mut Context<'_, M>) {
        let Some(leader) = self.leader(cx.now).filter(|leader| *leader != self.node) else {
            self.report_at = None;
            return;
        };

        let mut suspects =
            self.down.keys().copied().filter(|node| view.peers.suspects(*node)).peekable();
        if suspects.peek().is_none()
            || self.report_at.is_some_and(|(at, to)| to == leader && at > cx.now)
        {
            return;
        }

        for about in suspects {
            cx.send(leader, ClusterMessage::Report { about, suspected: true }.into());
        }
        self.report_at = Some((cx.now.saturating_add(REPEAT), leader));
    }

    /// A node is back. After a partition the others follow at once, but the first ones would already
    /// permit the moves that were refused during it. Nodes that come and go must not hold them for ever.
    fn await_returns(&mut self, now: Instant) {
        if self.returns_until.saturating_add(AGAIN * 2) <= now {
            self.returns_until = now.saturating_add(AGAIN);
        }
    }

    /// A node has responded to the roll call, so it can be reached.
    pub(crate) fn handle_vote(
        &mut self,
        from: NodeId,
        asked: Instant,
        granted: bool,
        now: Instant,
    ) {
        if let Some((began, _)) = self.roll_call.filter(|(began, _)| asked >= *began) {
            let is_back = self.votes.insert(from, (asked, granted)).is_none() && asked > began;
            if is_back {
                self.await_returns(now);
            }
            // A node that leads already decides at its next regular time.
            if !self.leads {
                self.look_at = Some(now);
            }
        }
    }

    /// Whether this node follows the candidate that asks for its vote.
    pub(crate) fn handle_vote_request(
        &mut self,
        candidate: NodeId,
        peers: &Peers,
        now: Instant,
    ) -> bool {
        let lowest = peers.lowest_seen_below(self.node).unwrap_or(self.node);
        self.leadership.follow(candidate, lowest, now)
    }

    /// Calls the roll: finds out which nodes this one reaches and which of them follow it.
    fn call_roll<M: From<ClusterMessage>>(
        &mut self,
        directory: &Directory,
        cx: &mut Context<'_, M>,
    ) {
        let (since, ask_at) = *self.roll_call.get_or_insert((cx.now, cx.now));
        if ask_at <= cx.now {
            self.roll_call = Some((since, cx.now.saturating_add(AGAIN)));

            let hosts = directory.nodes.iter().enumerate().filter(|(_, place)| !place.edge);
            let others =
                hosts.map(|(index, _)| NodeId::from_index(index)).filter(|node| *node != self.node);
            for node in others {
                cx.send(node, ClusterMessage::RequestVote { asked: cx.now }.into());
            }
        }
    }

    /// Whether the responses of all reachable nodes must have arrived. A shorter patience ends the
    /// roll call sooner, if only hosts that seem down are missing.
    fn is_roll_complete(&mut self, view: LeaderView<'_>, now: Instant) -> bool {
        let Some((since, _)) = self.roll_call else { return false };
        let waited = now.saturating_since(since);
        if waited >= AGAIN {
            return true;
        }

        waited >= view.configuration.placement.patience
            && view.peers.members().all(|node| self.reaches(node) || self.down.contains_key(&node))
            // So far it may lead only by the votes of an earlier roll call.
            && (!self.needs_votes(view.configuration) || self.is_followed(view, now))
    }

    /// Records that the node `by` suspects the host `about`, or has withdrawn that suspicion.
    pub(crate) fn handle_report(
        &mut self,
        by: NodeId,
        about: NodeId,
        suspected: bool,
        now: Instant,
    ) {
        self.withdrawn.retain(|_, at| now.saturating_since(*at) < REORDERING);

        if !suspected {
            self.withdrawn.insert((about, by), now);
            if let Some(reporters) = self.reports.get_mut(&about) {
                reporters.remove(&by);
                self.await_returns(now);
            }
        } else if !self.withdrawn.contains_key(&(about, by)) {
            self.reports.entry(about).or_default().insert(by, now);
        }

        self.look_at = Some(now);
    }

    /// The node `from` asks for its agent to be moved, because it cannot recover it.
    pub(crate) fn handle_move_request(
        &mut self,
        agent: AgentId,
        cause: Cause,
        from: NodeId,
        now: Instant,
    ) {
        self.leaving.insert(agent, MoveRequest { cause, from, received_at: now });
        self.look_at = Some(now);
    }

    /// An agent has been moved, by this or another leader. If it has returned to its old node, the
    /// earlier move no longer counts.
    pub(crate) fn moved(
        &mut self,
        agent: AgentId,
        from: NodeId,
        to: NodeId,
        peers: &Peers,
        now: Instant,
    ) {
        self.came_from.insert(agent, (from, peers.incarnation(from)));
        if self.settling.get(&agent).is_some_and(|(home, _)| *home == to) {
            self.settling.remove(&agent);
        } else {
            self.settling.insert(agent, (from, now));
        }
    }

    /// The move of an agent was its return to its own host. If that fails, it may leave at once.
    pub(crate) fn returned(&mut self, agent: AgentId) {
        self.settling.remove(&agent);
    }

    /// When [`Cluster::on_timeout`] is due next.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.look_at
    }

    /// Whether any node is suspected, or any agent waits for a new node.
    fn has_pending_work(&self) -> bool {
        !self.down.is_empty() || !self.leaving.is_empty() || !self.reports.is_empty()
    }

    /// Runs one round of the cluster supervisor, and returns the moves that it orders.
    ///
    /// The moves are already applied to `assignments`. With an appointed leader the voters still
    /// have to commit them, and they are not in the trace yet.
    pub(crate) fn on_timeout<M: From<ClusterMessage>>(
        &mut self,
        view: LeaderView<'_>,
        assignments: &mut Assignments,
        cx: &mut Context<'_, M>,
    ) -> Vec<Order> {
        cx.charge(Component::Supervisor);
        self.look_at = None;

        self.forget_stale(view.configuration.placement.settle, cx.now);
        self.update_down_hosts(view, assignments, cx.now);
        self.report(view, cx);

        // The roll call tells the leader whether the silent hosts have failed or it is cut off.
        let placement = view.configuration.placement;
        let has_stranded_replicas =
            self.down.keys().any(|node| !assignments.agents_of(*node).is_empty());
        let has_to_move =
            view.configuration.moves() && (has_stranded_replicas || !self.leaving.is_empty());
        let lacks_votes = self.needs_votes(view.configuration) && !self.leads;
        if self.leadership.acts(cx.now) && (has_to_move || lacks_votes) {
            self.call_roll(view.directory, cx);
        } else {
            self.roll_call = None;
            self.votes.clear();
            self.refused.clear();
        }
        self.note_leadership(view, cx);

        let mut orders = Vec::new();
        let is_roll_complete = self.is_roll_complete(view, cx.now);
        if is_roll_complete && self.may_be_cut_off(view) {
            // When the other nodes can be reached again, they return one by one. None may be taken
            // for failed in the meantime.
            self.down.values_mut().for_each(|since| *since = cx.now);
        } else if is_roll_complete && has_to_move && self.leads {
            orders = self.move_all(view, assignments, cx);
        }

        let keeps_polling = self.has_pending_work() || self.roll_call.is_some();
        let next_poll = keeps_polling.then(|| cx.now.saturating_add(AGAIN.min(placement.patience)));
        let next_move = self.roll_call.and_then(|_| self.next_move(view, assignments, cx.now));
        self.look_at =
            [next_poll, next_move, self.leadership.deadline(cx.now)].into_iter().flatten().min();
        orders
    }

    /// Removes reports and requests that are no longer repeated: their sender may have failed, or
    /// the message that ends them was lost.
    fn forget_stale(&mut self, settle: Duration, now: Instant) {
        let fresh = |at: &Instant| now.saturating_since(*at) < STALE;
        self.reports.retain(|_, by| {
            by.retain(|_, at| fresh(at));
            !by.is_empty()
        });
        self.votes.retain(|_, (asked, _)| now.saturating_since(*asked) < TERM);
        self.leaving.retain(|_, request| fresh(&request.received_at));
        self.settling.retain(|_, (_, at)| now.saturating_since(*at) < settle);
    }

    /// A node leads if it is the candidate and enough nodes follow it. A leader that calls the roll
    /// again keeps leading until the responses must have arrived.
    fn note_leadership<M>(&mut self, view: LeaderView<'_>, cx: &mut Context<'_, M>) {
        let asks = self.roll_call.is_none_or(|(since, _)| since.saturating_add(AGAIN) > cx.now);
        let leads = self.leadership.acts(cx.now)
            && (!self.needs_votes(view.configuration)
                || (asks && self.leads)
                || self.is_followed(view, cx.now));
        if leads != self.leads {
            self.leads = leads;
            cx.record(if leads { Record::LeadershipTaken } else { Record::LeadershipLost });
        }
    }

    /// Whether a leader needs the votes of the other hosts.
    fn needs_votes(&self, configuration: Supervision<'_>) -> bool {
        configuration.moves()
            && configuration.supervisor.leader_votes
            && !self.leadership.is_appointed()
    }

    /// Whether enough of the hosts follow this node.
    fn is_followed(&mut self, view: LeaderView<'_>, now: Instant) -> bool {
        let itself = self.handle_vote_request(self.node, view.peers, now).then_some(self.node);
        let others = self.votes.iter().filter(|(_, (_, follows))| *follows).map(|(node, _)| *node);
        suffice(
            others.chain(itself).filter(|node| view.peers.is_member(*node)),
            view.peers.members().count(),
        )
    }

    /// Updates which hosts count as down: those that this node suspects, or at least two others
    /// do. A host that has left the cluster counts as down only while it is assigned replicas.
    fn update_down_hosts(&mut self, view: LeaderView<'_>, assignments: &Assignments, now: Instant) {
        for index in 0..view.directory.nodes.len() {
            let node = NodeId::from_index(index);

            // A suspected node cannot withdraw its report, so its report does not count.
            let reporters = self.reporters(node).filter(|by| !view.peers.suspects(*by)).count();
            let is_silent = view.peers.suspects(node) || (reporters >= 2 && node != self.node);

            let is_down = if view.peers.is_absent(node) {
                !assignments.agents_of(node).is_empty()
            } else {
                is_silent
            };
            if is_down {
                self.down.entry(node).or_insert(now);
            } else {
                self.down.remove(&node);
            }
        }
    }

    /// The hosts that have reported that they cannot reach a node. Some may have failed since.
    fn reporters(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        self.reports.get(&node).into_iter().flat_map(SortedMap::keys).copied()
    }

    /// Whether so many hosts seem down that this node is more likely cut off, or its monitor at fault.
    fn may_be_cut_off(&self, view: LeaderView<'_>) -> bool {
        let guard = view.configuration.guard;
        let unreached = self.unreached(view.peers);
        let is_blind = guard.doubt_monitor && view.peers.suspected().exceeds(guard.majority);
        (guard.enabled && (is_blind || unreached.exceeds(guard.majority)))
            || (!self.leads && 2 * unreached.of_them >= unreached.all)
    }

    /// Whether a node has responded to the roll call.
    fn reaches(&self, node: NodeId) -> bool {
        node == self.node || self.votes.contains_key(&node)
    }

    /// Number of nodes that do not respond, and of all. With heartbeats on a ring a node monitors
    /// only a few others, so it has to call the roll to know which nodes it reaches.
    fn unreached(&self, peers: &Peers) -> Count {
        count(peers.members(), |node| !self.reaches(node))
    }

    /// Whether neither this node nor those that report to it take a host for down.
    pub(crate) fn is_up(&self, node: NodeId, peers: &Peers) -> bool {
        !self.down.contains_key(&node) && !peers.suspects(node)
    }
}

/// How many of `nodes` are such, and how many there are.
fn count(nodes: impl Iterator<Item = NodeId>, is_such: impl Fn(NodeId) -> bool) -> Count {
    nodes.fold(Count { of_them: 0, all: 0 }, |sum, node| Count {
        of_them: sum.of_them + u32::from(is_such(node)),
        all: sum.all + 1,
    })
}

#[cfg(test)]
mod tests;
