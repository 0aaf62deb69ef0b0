//! Decisions for the whole cluster: which node takes over an agent that cannot be recovered on its
//! own node.
//!
//! The leader (see [`crate::supervisor::leadership`], also for the limits of that election)
//! collects the reports of the other nodes and waits for a short time before it takes a node for
//! failed. Then it asks the guard, chooses a new node for each agent, and records the move in the
//! assignments, which are sent to all nodes.

mod drain;
mod returns;

use std::collections::BTreeMap;
use std::mem::{Discriminant, discriminant};

use hms_machine::{
    AgentId, Bytes, Cause, Component, Context, Directory, Duration, Instant, NodeId, Record, Rung,
};

pub(crate) use returns::may_return;

use super::message::StackMessage;
use super::start_times::StartTimes;
use super::state;
use crate::beliefs::assignments::Assignments;
use crate::beliefs::host_load::HostLoad;
use crate::beliefs::peers::{Peers, Standing};
use crate::configuration::Configuration;
use crate::health::monitor::is_disk_cause;
use crate::supervisor::guard::{Count, Guard, Outlook, Permission, Refusal, Replicas, Request};
use crate::supervisor::leadership::{Leadership, TERM, suffice};
use crate::supervisor::placement::{self, Candidate, Leaving};

/// A move that the guard has refused is requested again after this; so are votes.
const AGAIN: Duration = Duration::from_millis(500);
/// This number of agents on a node counts as full load, because the real load is not known.
const CROWD: f64 = 10.0;
/// A report or request that is not repeated within this time expires. Both are repeated at least
/// twice as often, so that one lost message does not matter.
const STALE: Duration = Duration::from_millis(2500);
/// Time between two reports to the leader.
const REPEAT: Duration = Duration::from_secs(1);

/// A report that arrives this soon after a withdrawal may have been overtaken by it. It is ignored,
/// and repeated if it does hold.
const REORDERING: Duration = Duration::from_millis(50);

type Cx<'a> = Context<'a, StackMessage>;

/// State for the decisions of a leader; every node has it, because every node may become the
/// leader.
#[derive(Clone, Debug)]
pub(crate) struct Cluster {
    node: NodeId,
    leadership: Leadership,
    guard: Guard,
    /// For each suspected node: which nodes have reported it as silent, and when last.
    reports: BTreeMap<NodeId, BTreeMap<NodeId, Instant>>,
    /// When a report about the first node was withdrawn by the second, within [`REORDERING`].
    withdrawn: BTreeMap<(NodeId, NodeId), Instant>,
    /// Nodes that have responded to the current roll call: when the request to which they responded
    /// was sent, and whether they follow this node.
    votes: BTreeMap<NodeId, (Instant, bool)>,
    /// When the current roll call began, and when the next requests are sent.
    roll_call: Option<(Instant, Instant)>,
    /// When the next report to the leader is due, and which node that is.
    report_at: Option<(Instant, NodeId)>,
    /// Since when this node believes that nodes are down.
    down: BTreeMap<NodeId, Instant>,
    /// Agents that must leave their node.
    leaving: BTreeMap<AgentId, MoveRequest>,
    /// Agents that were moved recently: from which node, and when this node learned of it. They are
    /// not moved again at once, because other nodes may hold other beliefs about the nodes.
    settling: BTreeMap<AgentId, (NodeId, Instant)>,
    /// Agents whose move was refused, and why; `None`: their state is out of reach.
    refused: BTreeMap<AgentId, Option<Discriminant<Refusal>>>,
    /// Until then, refused moves wait for nodes that are about to be back.
    returns_until: Instant,
    /// Agents that this leader has moved off a draining host, or back to their own, and that may
    /// not be ready yet, and when.
    drained: BTreeMap<AgentId, Instant>,
    /// The host that each moved agent has left last, and its incarnation then.
    came_from: BTreeMap<AgentId, (NodeId, u64)>,
    returns: returns::Returns,
    pub(crate) start_times: StartTimes,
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
    /// When it is handled next.
    look_at: Instant,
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
    pub(crate) fn record(self, cx: &mut Cx<'_>) {
        let Order { agent, to, cause } = self;
        cx.record(Record::RecoveryStarted { agent, rung: Rung::Relocate, cause, attempt: 1 });
        cx.record(Record::Moved { agent, to });
    }
}

/// What decisions for the cluster are based on. The assignments are not part of it, because the
/// leader changes them.
#[derive(Clone, Copy)]
pub(crate) struct LeaderView<'a> {
    pub(crate) configuration: &'a Configuration,
    pub(crate) directory: &'a Directory,
    pub(crate) peers: &'a Peers,
}

impl Cluster {
    pub(crate) fn new(
        node: NodeId,
        configuration: &Configuration,
        directory: &Directory,
        now: Instant,
    ) -> Self {
        Cluster {
            node,
            leadership: if configuration.coordination.enabled {
                Leadership::by_appointment(node, now)
            } else {
                Leadership::new(node, configuration.supervisor.leader_stable, now)
            },
            guard: Guard::default(),
            reports: BTreeMap::new(),
            withdrawn: BTreeMap::new(),
            votes: BTreeMap::new(),
            roll_call: None,
            report_at: None,
            refused: BTreeMap::new(),
            returns_until: Instant::ZERO,
            down: BTreeMap::new(),
            leaving: BTreeMap::new(),
            settling: BTreeMap::new(),
            drained: BTreeMap::new(),
            came_from: BTreeMap::new(),
            returns: returns::Returns::default(),
            start_times: StartTimes::new(directory, now),
            is_degraded: false,
            leads: false,
            look_at: None,
        }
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
    pub(crate) fn appoint(
        &mut self,
        leader: Option<NodeId>,
        view: LeaderView<'_>,
        cx: &mut Cx<'_>,
    ) {
        if self.leadership.appoint(leader, cx.now) {
            self.note_leadership(view, cx);
            self.look_at = Some(cx.now);
        }
    }

    /// Beliefs about nodes have changed.
    pub(crate) fn observe(&mut self, view: LeaderView<'_>, cx: &mut Cx<'_>) {
        // The lowest node leads, and the nodes are listed in order.
        self.leadership.observe(view.peers.alive().next(), cx.now);
        self.note_leadership(view, cx);
        self.look_at = Some(cx.now);
    }

    /// This node suspects another, or trusts it again; the leader is informed.
    pub(crate) fn set_suspected(
        &mut self,
        about: NodeId,
        suspected: bool,
        view: LeaderView<'_>,
        cx: &mut Cx<'_>,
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
            cx.send(leader, StackMessage::Report { about, suspected });
        }
    }

    /// Reports the nodes that this node suspects to the leader: at once if the leader has changed,
    /// and then repeatedly.
    fn report(&mut self, view: LeaderView<'_>, cx: &mut Cx<'_>) {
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
        suspects.for_each(|about| cx.send(leader, StackMessage::Report { about, suspected: true }));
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

    /// Calls the roll: finds out which nodes this one reaches and which of them follow it. True
    /// once the responses of all reachable nodes must have arrived.
    fn call_roll(&mut self, directory: &Directory, cx: &mut Cx<'_>) -> bool {
        let (since, ask_at) = *self.roll_call.get_or_insert((cx.now, cx.now));
        if ask_at <= cx.now {
            self.roll_call = Some((since, cx.now.saturating_add(AGAIN)));
            let hosts = directory.nodes.iter().enumerate().filter(|(_, place)| !place.edge);
            let others =
                hosts.map(|(index, _)| NodeId::from_index(index)).filter(|node| *node != self.node);
            others.for_each(|node| cx.send(node, StackMessage::RequestVote { asked: cx.now }));
        }
        since.saturating_add(AGAIN) <= cx.now
    }

    /// A node reports whether it suspects another one.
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
        self.leaving.insert(agent, MoveRequest { cause, from, received_at: now, look_at: now });
        self.look_at = Some(now);
    }

    /// An agent has been moved, by this or another leader. If it has returned to its old node, the
    /// earlier move no longer counts.
    pub(crate) fn moved(
        &mut self,
        agent: AgentId,
        (from, to): (NodeId, NodeId),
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

    /// When [`Cluster::on_timeout`] is due next.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.look_at
    }

    /// Whether any node is suspected, or any agent waits for a new node.
    fn anything_to_do(&self) -> bool {
        !self.down.is_empty() || !self.leaving.is_empty() || !self.reports.is_empty()
    }

    /// Takes the decisions that are due. The moves are in `assignments`. If the leader is
    /// appointed, the others have to agree on them, and they are not in the trace yet.
    pub(crate) fn on_timeout(
        &mut self,
        view: LeaderView<'_>,
        assignments: &mut Assignments,
        cx: &mut Cx<'_>,
    ) -> Vec<Order> {
        cx.charge(Component::Supervisor);
        self.look_at = None;
        self.forget_stale(view.configuration.placement.settle, cx.now);
        self.note_down(view, assignments, cx.now);
        self.report(view, cx);
        let placement = &view.configuration.placement;
        let abandoned = self.down.keys().any(|node| !assignments.agents_of(*node).is_empty());
        let has_to_move = decides(view.configuration) && (abandoned || !self.leaving.is_empty());
        let unproven = self.needs_votes(view.configuration) && !self.leads;
        let mut moved = Vec::new();
        let mut all_answered = false;
        if self.leadership.acts(cx.now) && (has_to_move || unproven) {
            all_answered = self.call_roll(view.directory, cx);
        } else {
            self.roll_call = None;
            self.votes.clear();
            self.refused.clear();
        }
        self.note_leadership(view, cx);
        if all_answered && (self.is_cut_off(view) || doubts_monitor(view)) {
            // When the other nodes can be reached again, they return one by one. None may be taken
            // for failed in the meantime.
            self.down.values_mut().for_each(|since| *since = cx.now);
        } else if all_answered && has_to_move && self.leads {
            self.move_all(view, assignments, &mut moved, cx);
        }
        let again = self.anything_to_do() || self.roll_call.is_some();
        let again = again.then(|| cx.now.saturating_add(AGAIN.min(placement.patience)));
        self.look_at = again.into_iter().chain(self.leadership.deadline(cx.now)).min();
        moved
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
    fn note_leadership(&mut self, view: LeaderView<'_>, cx: &mut Cx<'_>) {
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
    fn needs_votes(&self, configuration: &Configuration) -> bool {
        decides(configuration)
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

    /// A node is taken for down while this node suspects it, or at least two others do. An absent
    /// one is while it has agents.
    fn note_down(&mut self, view: LeaderView<'_>, assignments: &Assignments, now: Instant) {
        for index in 0..view.directory.nodes.len() {
            let node = NodeId::from_index(index);
            // A suspected node cannot withdraw its report, so its report does not count.
            let speaks = |by: &&NodeId| !view.peers.suspects(**by);
            let others = self.reports.get(&node).map_or(0, |by| by.keys().filter(speaks).count());
            let is_silent = view.peers.suspects(node) || (others >= 2 && node != self.node);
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

    /// Whether so many nodes do not respond that this node is more likely the one that is cut off.
    fn is_cut_off(&self, view: LeaderView<'_>) -> bool {
        let guard = &view.configuration.guard;
        let Count { of_them, all } = self.unreached(view.peers);
        let beyond = guard.enabled && f64::from(of_them) > guard.majority * f64::from(all);
        beyond || (!self.leads && 2 * of_them >= all)
    }

    fn move_all(
        &mut self,
        view: LeaderView<'_>,
        assignments: &mut Assignments,
        moved: &mut Vec<Order>,
        cx: &mut Cx<'_>,
    ) {
        let down = self.down.iter().map(|(node, since)| (*node, cx.now.saturating_since(*since)));
        for (node, silence) in down.collect::<Vec<_>>() {
            for agent in assignments.agents_of(node).into_owned() {
                // No other leader disputes a planned move.
                let is_held = (self.settling.contains_key(&agent)
                    && !self.drained.contains_key(&agent))
                    || (cx.now < self.returns_until && self.refused.contains_key(&agent));
                if silence >= self.patience(agent, view) && !is_held {
                    let cause = Cause::NodeDown;
                    moved.extend(self.move_one(agent, node, cause, view, assignments, cx));
                }
            }
        }
        let due: Vec<_> = self
            .leaving
            .iter()
            .filter(|(_, request)| request.look_at <= cx.now)
            .map(|(agent, request)| (*agent, *request))
            .collect();
        for (agent, request) in due {
            if assignments.node_of(agent) != request.from {
                self.leaving.remove(&agent);
            } else if let Some(order) =
                self.move_one(agent, request.from, request.cause, view, assignments, cx)
            {
                self.leaving.remove(&agent);
                moved.push(order);
            } else if is_disk_cause(request.cause) {
                // The request is repeated unless the disk recovers.
                self.leaving.remove(&agent);
            } else {
                self.leaving.insert(
                    agent,
                    MoveRequest { look_at: cx.now.saturating_add(AGAIN), ..request },
                );
            }
        }
    }

    /// For how long its node must seem to be down before an agent is moved. The move of a stateful
    /// one interrupts its writes, and cannot always be cancelled.
    fn patience(&self, agent: AgentId, view: LeaderView<'_>) -> Duration {
        let LeaderView { configuration, directory, .. } = view;
        let service = directory.agents[agent.index()].service;
        let is_final = directory.services[service.index()].stateful;
        let share = if is_final { configuration.supervisor.start_patience } else { 0.0 };
        configuration.placement.patience.max(self.start_times.patience(service, share))
    }

    /// Chooses a new node for an agent and moves it there, if the guard permits.
    fn move_one(
        &mut self,
        agent: AgentId,
        from: NodeId,
        cause: Cause,
        view: LeaderView<'_>,
        assignments: &mut Assignments,
        cx: &mut Cx<'_>,
    ) -> Option<Order> {
        let directory = view.directory;
        let service = directory.agents[agent.index()].service;
        let zone = directory.nodes[from.index()].zone;
        let zone_counts = self.down_in(zone, view);
        let zone_down = f64::from(zone_counts.of_them)
            > view.configuration.guard.majority * f64::from(zone_counts.all);
        let place = &directory.services[service.index()];
        if place.stateful
            && !state::is_within_reach(agent, view.configuration, assignments, |node| {
                self.reaches(node)
            })
        {
            self.refuse(agent, None, cx);
            return None;
        }
        let (replicas, memory) = (&place.agents, place.memory);
        let leaving = Leaving { node: from, zone: zone_down.then_some(zone), memory };
        let mut candidates = self.candidates(service.index(), view, assignments);
        let is_lost_capacity = !place.stateful && cause == Cause::NodeDown;
        if is_lost_capacity {
            avoid_saturated(&mut candidates, view, cx.now);
        }
        let choose =
            |among: &[Candidate]| placement::place(&view.configuration.placement, leaving, among);
        let old_host = self.host_of_old_process(agent, view).filter(|_| place.stateful);
        let free: Vec<_> =
            candidates.iter().filter(|host| Some(host.node) != old_host).copied().collect();
        let last_resort =
            || choose(&self.with_degraded(&candidates, view.peers)).filter(|_| is_lost_capacity);
        let to = choose(&free).or_else(|| choose(&candidates)).or_else(last_resort)?;
        let request =
            Request { agent, service, node: from, zone, destructive: true, isolating: false };
        let healthy = replicas
            .iter()
            .copied()
            .filter(|replica| view.peers.standing(*replica) != Standing::Out);
        let healthy: Vec<_> = healthy.collect();
        // For a degraded disk, the agent's own node has weighed the harm of the move.
        let agent_serves = healthy.contains(&agent) && !is_disk_cause(cause);
        let replicas = Replicas { total: replicas.len() as u32, healthy: &healthy, agent_serves };
        let others = self.reports.get(&from).map_or(0, BTreeMap::len) as u32;
        let believers = others + u32::from(view.peers.suspects(from));
        let cluster = self.unreached(view.peers);
        // If a node asks for its own agent to be moved, no quorum is needed: no other node knows
        // the agent better.
        let asked = cluster.all - cluster.of_them;
        let believers = if self.down.contains_key(&from) {
            Count { of_them: believers, all: asked }
        } else {
            Count { of_them: 1, all: 1 }
        };
        let outlook = Outlook { cluster, zone: zone_counts, believers };
        match self.guard.ask(&view.configuration.guard, request, replicas, outlook, cx.now) {
            Permission::Granted => {
                self.refused.remove(&agent);
            }
            Permission::Refused(refusal) => {
                self.refuse(agent, Some(discriminant(&refusal)), cx);
                return None;
            }
        }
        // The leader only orders the move; the new node carries it out.
        self.guard.ended(agent);
        self.drained.remove(&agent);
        let cause = if zone_down { Cause::ZoneDown } else { cause };
        let order = Order { agent, to, cause };
        if !self.leadership.is_appointed() {
            order.record(cx);
        }
        assignments.move_to(agent, to);
        Some(order)
    }

    /// The host on which the old process of a stateful agent may still run. It may be fenced off,
    /// so a start there would first have to stop it.
    fn host_of_old_process(&self, agent: AgentId, view: LeaderView<'_>) -> Option<NodeId> {
        let Configuration { placement, state, .. } = view.configuration;
        let (host, incarnation) = *self.came_from.get(&agent)?;
        let has_rebooted = view.peers.incarnation(host) > incarnation;
        (placement.hand_over && state.replicates() && !has_rebooted).then_some(host)
    }

    /// Records that an agent is not moved for now: once per reason, not at every repetition.
    fn refuse(&mut self, agent: AgentId, why: Option<Discriminant<Refusal>>, cx: &mut Cx<'_>) {
        if self.refused.insert(agent, why) != Some(why) {
            cx.record(Record::RecoveryHeld(agent));
        }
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

    fn down_in(&self, zone: u32, view: LeaderView<'_>) -> Count {
        let nodes =
            view.peers.members().filter(|node| view.directory.nodes[node.index()].zone == zone);
        count(nodes, |node| self.down.contains_key(&node))
    }

    /// Whether neither this node nor those that report to it take a host for down.
    pub(crate) fn is_up(&self, node: NodeId, peers: &Peers) -> bool {
        !self.down.contains_key(&node) && !peers.suspects(node)
    }

    /// Whether a host may be given an agent.
    fn is_fit(&self, node: NodeId, peers: &Peers) -> bool {
        let is_degraded = if node == self.node { self.is_degraded } else { peers.degraded(node) };
        peers.is_member(node) && self.is_up(node, peers) && !is_degraded
    }

    /// The same candidates, of which degraded hosts may be chosen too.
    fn with_degraded(&self, candidates: &[Candidate], peers: &Peers) -> Vec<Candidate> {
        let is_up = |node| peers.is_member(node) && self.is_up(node, peers);
        candidates.iter().map(|host| Candidate { alive: is_up(host.node), ..*host }).collect()
    }

    /// The nodes as candidates for an agent of a service.
    fn candidates(
        &self,
        service: usize,
        view: LeaderView<'_>,
        assignments: &Assignments,
    ) -> Vec<Candidate> {
        let directory = view.directory;
        let hosts = directory.nodes.iter().enumerate().filter(|(_, place)| !place.edge);
        hosts
            .map(|(index, place)| {
                let node = NodeId::from_index(index);
                let agents = assignments.agents_of(node);
                let service_of = |agent: &AgentId| directory.agents[agent.index()].service.index();
                let used: u64 =
                    agents.iter().map(|agent| directory.services[service_of(agent)].memory.0).sum();
                Candidate {
                    node,
                    zone: place.zone,
                    alive: self.is_fit(node, view.peers),
                    memory_free: Bytes(place.memory.0.saturating_sub(used)),
                    replicas: agents.iter().filter(|agent| service_of(agent) == service).count()
                        as u32,
                    load: (agents.len() as f64 / CROWD).min(1.0),
                }
            })
            .collect()
    }
}

/// Makes hosts with a saturated CPU the last choice, and removes those that have a replica already.
/// A second one there would add no capacity, but draw more calls to the same cores.
fn avoid_saturated(candidates: &mut Vec<Candidate>, view: LeaderView<'_>, now: Instant) {
    if view.configuration.placement.load_max >= 1.0 {
        return;
    }
    candidates.retain_mut(|host| {
        let is_saturated = view.peers.loads.of(host.node, now) == HostLoad::Saturated;
        if is_saturated {
            host.load = 1.0;
        }
        !is_saturated || host.replicas == 0
    });
}

/// How many of `nodes` are such, and how many there are.
fn count(nodes: impl Iterator<Item = NodeId>, is_such: impl Fn(NodeId) -> bool) -> Count {
    nodes.fold(Count { of_them: 0, all: 0 }, |sum, node| Count {
        of_them: sum.of_them + u32::from(is_such(node)),
        all: sum.all + 1,
    })
}

/// Whether this node suspects so many hosts that its own monitor is more likely at fault.
fn doubts_monitor(view: LeaderView<'_>) -> bool {
    let (guard, Count { of_them, all }) = (&view.configuration.guard, view.peers.suspected());
    guard.enabled && guard.doubt_monitor && f64::from(of_them) > guard.majority * f64::from(all)
}

/// Whether the configuration lets a leader move agents.
fn decides(configuration: &Configuration) -> bool {
    configuration.placement.enabled && configuration.supervisor.enabled
}

#[cfg(test)]
mod tests;
