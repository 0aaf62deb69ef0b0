//! Failure detection between nodes: by heartbeats on a ring, or by SWIM.
//!
//! With heartbeats, node k is monitored by the next `monitors` nodes of the ring and by every
//! ingress node, and its heartbeats carry its status. With SWIM, every node learns about every
//! other by gossip, and the status of a node is in its [`Facts`]: bit k means that its k-th agent
//! is ready, in order of their ids, and the highest bit that the node is degraded.

use std::sync::Arc;

use hms_machine::{
    AgentId, Cause, Component, Context, Directory, Duration, Instant, NodeId, Purpose,
};

use super::message::{Beat, StackMessage};
use super::one_way::{OneWay, Step};
use super::succession::Succession;
use crate::beliefs::host_load::HostLoad;
use crate::beliefs::peers::Peers;
use crate::configuration::Configuration;
use crate::health::links::{Arrival, FaultyNode, LinkChange, LinkFault, Links};
use crate::health::swim::{self, Facts, Group, Output, Standing, Swim, SwimMessage, Turn};
use crate::health::{
    Detector, HealthConfiguration, HealthMode, Heartbeat, Heartbeats, SuspicionChange,
};

const PHASE: Purpose = Purpose::named("stack/heartbeat-phase");

/// The bit of a node's facts that means degraded.
const DEGRADED: u64 = 1 << 63;

type Cx<'a> = Context<'a, StackMessage>;

/// The status that a node reports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Statement {
    pub(crate) ready: Vec<AgentId>,
    pub(crate) degraded: bool,
    pub(crate) moves: u32,
}

/// A change that the failure detector or the links report.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum News {
    /// The node is believed to have failed.
    Suspected(NodeId),
    /// The node is believed to work again.
    Trusted(NodeId),
    /// Whether messages reach a host whose heartbeats arrive.
    Reachable { node: NodeId, is: bool },
    /// The node reports this status; `ready` is by position among its agents.
    Facts { node: NodeId, facts: Facts },
    /// The links to and from the node, or its clock, have become bad or good.
    LinkChanged { node: NodeId, cause: Cause, bad: bool },
}

/// The failure detection of a node.
#[expect(clippy::large_enum_variant, reason = "a node has one, and usually the large one")]
#[derive(Clone, Debug)]
pub(crate) enum Watch {
    /// The node neither monitors nor is monitored.
    Off,
    /// By heartbeats.
    Ring {
        ring: Ring,
        detector: Detector,
        /// When heartbeats are due; `None` until the incarnation is durable, and on ingress nodes.
        heartbeats: Option<Heartbeats>,
        /// Detects bad links from heartbeats; `None` if that is off.
        links: Option<Box<Links>>,
        /// If the node is woken later than requested by more than this, it was stopped in the
        /// meantime.
        lateness: Duration,
        /// `None` while the hosts before this one have live monitors.
        succession: Option<Box<Succession>>,
        one_way: OneWay,
    },
    /// By random probes and gossip.
    Swim {
        group: Group,
        /// `None` until the incarnation is durable.
        swim: Option<Box<Swim>>,
        /// When the known moves are compared with those of another member next, and with which one.
        compare: (Instant, u32),
    },
}

/// How often this node sends its moves to a member that knows other ones. They are repeated because
/// a message may be lost.
const COMPARE_EVERY: Duration = Duration::from_secs(1);

/// Which nodes monitor each other with heartbeats.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Ring {
    id: u32,
    nodes: u32,
    ingress_nodes: u32,
    monitors: u32,
}

impl Ring {
    fn new(id: NodeId, directory: &Directory, monitors: u32) -> Self {
        let nodes = directory.hosts() as u32;
        Ring {
            id: id.0,
            nodes,
            ingress_nodes: directory.nodes.len() as u32 - nodes,
            monitors: monitors.min(nodes.saturating_sub(1)),
        }
    }

    fn is_ingress(self) -> bool {
        self.id >= self.nodes
    }

    /// Number of nodes that this node monitors.
    pub(super) fn watched(self) -> u32 {
        if self.is_ingress() { self.nodes } else { self.monitors }
    }

    /// The node at a position of the detector's list.
    pub(super) fn peer(self, position: usize) -> NodeId {
        let position = position as u32;
        if self.is_ingress() {
            NodeId(position)
        } else {
            NodeId((self.id + self.nodes - 1 - position) % self.nodes)
        }
    }

    /// The position of a node in the detector's list, if it is monitored.
    fn position(self, peer: NodeId) -> Option<usize> {
        if peer.0 >= self.nodes || peer.0 == self.id {
            return None;
        }
        let position = if self.is_ingress() { peer.index() } else { self.distance(peer) };
        (position < self.watched() as usize).then_some(position)
    }

    /// The number of hosts between a host and this one.
    pub(super) fn distance(self, peer: NodeId) -> usize {
        ((self.id + self.nodes - 1 - peer.0) % self.nodes) as usize
    }

    /// The positions of the other hosts, which send no heartbeats to this node.
    pub(super) fn beyond(self) -> impl Iterator<Item = usize> {
        self.watched() as usize..self.nodes as usize - 1
    }

    /// A few hosts all over the ring: those 1, 2, 4, … steps ahead.
    pub(super) fn spread(self) -> impl Iterator<Item = NodeId> {
        let steps =
            (0..u32::BITS).map(|power| 1 << power).take_while(move |step| *step < self.nodes);
        steps.map(move |step| NodeId((self.id + step) % self.nodes))
    }

    /// The nodes and ingress nodes that monitor this node.
    fn monitors(self) -> impl Iterator<Item = NodeId> {
        let followers = (1..=self.monitors).map(move |step| NodeId((self.id + step) % self.nodes));
        followers.chain((self.nodes..self.nodes + self.ingress_nodes).map(NodeId))
    }
}

impl Watch {
    pub(crate) fn new(
        configuration: &Configuration,
        id: NodeId,
        directory: &Directory,
        now: Instant,
    ) -> Self {
        let health = &configuration.health;
        if !health.enabled {
            return Watch::Off;
        }
        match health.mode {
            HealthMode::Heartbeat => {
                let ring = Ring::new(id, directory, health.monitors);
                let zones: Vec<u32> = (0..ring.watched() as usize)
                    .map(|position| directory.nodes[ring.peer(position).index()].zone)
                    .collect();
                Watch::Ring {
                    ring,
                    detector: Detector::new(health, ring.watched() as usize, now),
                    heartbeats: None,
                    links: configuration
                        .links
                        .enabled
                        .then(|| Box::new(Links::new(&configuration.links, &zones))),
                    lateness: health.pause_lateness,
                    succession: None,
                    one_way: OneWay::default(),
                }
            }
            HealthMode::Swim => {
                Watch::Swim { group: Group::new(id, directory), swim: None, compare: (now, 0) }
            }
        }
    }

    /// The incarnation is durable, or need not be: the node begins to send heartbeats or to take
    /// part in SWIM.
    pub(crate) fn begin(
        &mut self,
        incarnation: u64,
        configuration: &Configuration,
        (statement, agents): (&Statement, &[AgentId]),
        cx: &mut Cx<'_>,
    ) -> Vec<News> {
        match self {
            Watch::Off => {}
            Watch::Ring { ring, heartbeats, .. } => {
                // A random phase, so that the nodes of a cluster that start together do not send
                // their heartbeats at the same time.
                let phase = cx.draw(PHASE).uniform();
                let every = configuration.health.heartbeat;
                if !ring.is_ingress() {
                    *heartbeats =
                        Some(Heartbeats::new(cx.now.saturating_add(every.mul_f64(phase)), every));
                }
            }
            Watch::Swim { group, swim, .. } => {
                let (group, facts) = (*group, facts_of(statement, agents));
                let mut outputs = Vec::new();
                let mut turn =
                    Turn { now: cx.now, draw: &mut cx.draw(swim::DRAWS), outputs: &mut outputs };
                *swim = Some(Box::new(Swim::start(
                    &configuration.swim,
                    group,
                    incarnation,
                    facts,
                    &mut turn,
                )));
                return carry_out(outputs, cx);
            }
        }
        Vec::new()
    }

    /// The detector's incarnation of this node, where refuting suspicions raises it.
    pub(crate) fn incarnation(&self) -> Option<u64> {
        match self {
            Watch::Off | Watch::Ring { .. } => None,
            Watch::Swim { swim, .. } => swim.as_ref().map(|swim| swim.incarnation()),
        }
    }

    /// Whether this is a host that exchanges heartbeats with all others.
    pub(crate) fn monitors_all(&self) -> bool {
        matches!(self, Watch::Ring { ring, heartbeats: Some(_), .. } if ring.monitors + 1 == ring.nodes)
    }

    /// Number of hosts that send heartbeats to this node, and itself if it is one.
    pub(crate) fn hosts_heard(&self) -> usize {
        let Watch::Ring { ring, .. } = self else { return 0 };
        ring.watched() as usize + usize::from(!ring.is_ingress())
    }

    /// Number of heartbeats that the network has lost right before this new one. A pause or a reboot
    /// of the sender loses none.
    #[inline]
    pub(crate) fn lost_before(&self, from: NodeId, beat: &Beat) -> u64 {
        let Watch::Ring { ring, detector, .. } = self else { return 0 };
        match ring.position(from).and_then(|position| detector.newest(position)) {
            Some((incarnation, last)) if incarnation == beat.incarnation && !beat.follows_pause => {
                beat.sequence.saturating_sub(last).saturating_sub(1)
            }
            Some(_) | None => 0,
        }
    }

    /// Whether two heartbeats of a host are overdue, and no pause of this node explains that.
    pub(crate) fn is_overdue(&self, host: NodeId, period: Duration, now: Instant) -> bool {
        let Watch::Ring { ring, detector, links: Some(links), .. } = self else { return false };
        let was_paused = links.was_stopped(now)
            || self.deadline().is_some_and(|due| now.saturating_since(due) > period / 2);
        let silence = ring.position(host).and_then(|position| detector.silence(position, now));
        !was_paused && silence >= Some(period * 2 + period / 8)
    }

    /// Takes a heartbeat. `None` if its sender is not monitored.
    pub(crate) fn handle_heartbeat(
        &mut self,
        from: NodeId,
        beat: &Beat,
        cx: &mut Cx<'_>,
    ) -> Option<Vec<News>> {
        let Watch::Ring { ring, detector, heartbeats, links, lateness, one_way, .. } = self else {
            return None;
        };
        let position = ring.position(from)?;
        let age = cx.wall.saturating_since(beat.sent);
        let heartbeat = Heartbeat { incarnation: beat.incarnation, sequence: beat.sequence, age };
        let mut news = match detector.handle_heartbeat(position, heartbeat, cx.now) {
            Some(SuspicionChange::Trusted(_)) => vec![News::Trusted(from)],
            Some(SuspicionChange::Suspected(_)) | None => Vec::new(),
        };
        if let Some(links) = links {
            let overdue = heartbeats
                .as_ref()
                .map(|heartbeats| cx.now.saturating_since(heartbeats.deadline()));
            if overdue.is_some_and(|overdue| overdue > *lateness) {
                links.stopped(cx.now);
            }
            let difference =
                age.as_nanos() as i64 - beat.sent.saturating_since(cx.wall).as_nanos() as i64;
            let arrival =
                Arrival { incarnation: beat.incarnation, sequence: beat.sequence, difference };
            links.handle_heartbeat(position, arrival, cx.now, |change| {
                news.push(link_changed(ring, change))
            });
        }
        // Peers are expected to miss a node that sends no heartbeats yet.
        if beat.misses_receiver
            && !detector.suspects(position)
            && let Some(heartbeats) = heartbeats
        {
            let timeout = detector.suspect_at(position).saturating_since(cx.now);
            match one_way.missed_by(from, (heartbeats.period(), timeout), cx.now) {
                Some(Step::Ping) => cx.send(from, StackMessage::Ping),
                Some(Step::Reachable(is)) => news.extend(reachable(from, is)),
                None => {}
            }
        } else if one_way.forget(from) {
            news.extend(reachable(from, true));
        }
        Some(news)
    }

    /// Sends a message to the nodes that get the heartbeats of this one.
    pub(crate) fn tell_monitors(&self, message: &StackMessage, cx: &mut Cx<'_>) {
        if let Watch::Ring { ring, heartbeats: Some(_), .. } = self {
            ring.monitors().for_each(|monitor| cx.send(monitor, message.clone()));
        }
    }

    /// Takes the response to a ping.
    pub(crate) fn handle_pong(&mut self, from: NodeId) -> Vec<News> {
        let Watch::Ring { ring, succession, one_way, .. } = self else { return Vec::new() };
        one_way.handle_pong(from);
        let succession = succession.as_mut();
        succession.and_then(|succession| succession.handle_pong(*ring, from)).into_iter().collect()
    }

    /// Takes a SWIM message.
    pub(crate) fn gossip(
        &mut self,
        from: NodeId,
        message: &SwimMessage,
        cx: &mut Cx<'_>,
    ) -> Vec<News> {
        let Watch::Swim { swim: Some(swim), .. } = self else { return Vec::new() };
        let mut outputs = Vec::new();
        swim.handle_message(
            from,
            message,
            &mut Turn { now: cx.now, draw: &mut cx.draw(swim::DRAWS), outputs: &mut outputs },
        );
        carry_out(outputs, cx)
    }

    /// The last known facts of a member, with SWIM.
    pub(crate) fn facts(&self, node: NodeId) -> Option<Facts> {
        match self {
            Watch::Off | Watch::Ring { .. } | Watch::Swim { swim: None, .. } => None,
            Watch::Swim { swim: Some(swim), .. } => Some(swim.facts(node)),
        }
    }

    /// Returns, at most once per [`COMPARE_EVERY`], a live member whose digest of the moves differs
    /// from `digest`; members take turns.
    pub(crate) fn disagrees(&mut self, digest: u32, hosts: u32, now: Instant) -> Option<NodeId> {
        let Watch::Swim { swim: Some(swim), compare: (due, next), .. } = self else { return None };
        if *due > now {
            return None;
        }
        *due = now.saturating_add(COMPARE_EVERY);
        if swim.all_have_version(digest) {
            return None;
        }
        let turn = (0..hosts).map(|step| NodeId((*next + step) % hosts));
        let differs = |node: &NodeId| {
            swim.standing(*node) == Standing::Alive && swim.facts(*node).version != digest
        };
        let found = turn.into_iter().find(differs)?;
        *next = found.0 + 1;
        Some(found)
    }

    /// The status of this node has changed. SWIM has to be informed; heartbeats carry the status
    /// anyway.
    pub(crate) fn set_facts(&mut self, statement: &Statement, agents: &[AgentId], now: Instant) {
        if let Watch::Swim { swim: Some(swim), .. } = self {
            swim.set_facts(facts_of(statement, agents), now);
        }
    }

    /// When [`Watch::on_timeout`] is due next.
    #[inline]
    pub(crate) fn deadline(&self) -> Option<Instant> {
        match self {
            Watch::Off => None,
            Watch::Ring { detector, heartbeats, .. } => {
                super::earlier(detector.deadline(), heartbeats.as_ref().map(Heartbeats::deadline))
            }
            Watch::Swim { swim, .. } => swim.as_ref().and_then(|swim| swim.deadline()),
        }
    }

    /// Does what is due.
    pub(crate) fn on_timeout(
        &mut self,
        incarnation: u64,
        (health, peers, load, shedding): (&HealthConfiguration, &Peers, HostLoad, &[AgentId]),
        statement: impl FnOnce() -> Statement,
        cx: &mut Cx<'_>,
    ) -> Vec<News> {
        match self {
            Watch::Off => Vec::new(),
            Watch::Ring { ring, detector, heartbeats, links, lateness, succession, one_way } => {
                let mut news = Vec::new();
                let overdue = heartbeats
                    .as_ref()
                    .map(|heartbeats| cx.now.saturating_since(heartbeats.deadline()));
                let was_paused = overdue.is_some_and(|overdue| overdue > *lateness);
                match links {
                    Some(links) if was_paused => links.stopped(cx.now),
                    Some(links) => links.observe_timer(overdue.unwrap_or_default(), cx.now),
                    None => {}
                }
                let follows_pause = overdue >= heartbeats.as_ref().map(Heartbeats::period);
                if let Some(sequence) =
                    heartbeats.as_mut().and_then(|heartbeats| heartbeats.due(cx.now))
                {
                    let Statement { ready, degraded, moves } = statement();
                    let beat = Arc::new(Beat {
                        incarnation,
                        sequence,
                        sent: cx.wall,
                        ready,
                        degraded,
                        load,
                        moves,
                        misses_receiver: false,
                        has_lossy_link: false,
                        cut_off: peers.failed_links.cut_off_at(NodeId(ring.id)).to_vec(),
                        follows_pause,
                        shedding: shedding.to_vec(),
                    });
                    let tells = links.is_some() && detector.suspects_any();
                    for monitor in ring.monitors() {
                        let has_lossy_link = peers.failed_links.is_lossy(monitor, cx.now);
                        let misses_receiver =
                            tells && ring.position(monitor).is_some_and(|at| detector.suspects(at));
                        let beat = if misses_receiver || has_lossy_link {
                            Arc::new(Beat { misses_receiver, has_lossy_link, ..Beat::clone(&beat) })
                        } else {
                            Arc::clone(&beat)
                        };
                        cx.send(monitor, StackMessage::Heartbeat(beat));
                    }
                    let suspects = |position| detector.suspects(position);
                    if succession.is_some() || Succession::is_needed(*ring, suspects) {
                        let round =
                            succession.get_or_insert_with(|| Box::new(Succession::new(health)));
                        for node in round.next_round(*ring, peers, suspects, &mut news) {
                            cx.send(node, StackMessage::Ping);
                        }
                        succession.take_if(|succession| succession.is_empty());
                    }
                }
                detector.look(cx.now, |change| match change {
                    SuspicionChange::Suspected(position) => {
                        if let Some(links) = links {
                            links.forget(position, |change| news.push(link_changed(ring, change)));
                        }
                        let node = ring.peer(position);
                        if one_way.forget(node) {
                            news.push(News::LinkChanged {
                                node,
                                cause: Cause::Network,
                                bad: false,
                            });
                        }
                        news.push(News::Suspected(node));
                    }
                    SuspicionChange::Trusted(position) => {
                        news.push(News::Trusted(ring.peer(position)))
                    }
                });
                news
            }
            Watch::Swim { swim, .. } => {
                let Some(swim) =
                    swim.as_mut().filter(|swim| swim.deadline().is_some_and(|due| due <= cx.now))
                else {
                    return Vec::new();
                };
                let mut outputs = Vec::new();
                swim.on_timeout(&mut Turn {
                    now: cx.now,
                    draw: &mut cx.draw(swim::DRAWS),
                    outputs: &mut outputs,
                });
                carry_out(outputs, cx)
            }
        }
    }
}

/// The alarm and the reaction when a host that is heard becomes unreachable, or reachable again.
#[cold]
fn reachable(node: NodeId, is: bool) -> [News; 2] {
    [News::LinkChanged { node, cause: Cause::Network, bad: !is }, News::Reachable { node, is }]
}

/// Translates a change of a link.
fn link_changed(ring: &Ring, change: LinkChange) -> News {
    let node = match change.node {
        FaultyNode::Own => NodeId(ring.id),
        FaultyNode::Peer(position) => ring.peer(position as usize),
    };
    let cause = match change.fault {
        LinkFault::Loss | LinkFault::Mangling | LinkFault::Delay => Cause::Network,
        LinkFault::Clock => Cause::Clock,
    };
    News::LinkChanged { node, cause, bad: change.bad }
}

/// Sends the messages of SWIM and returns its other outputs.
fn carry_out(outputs: Vec<Output>, cx: &mut Cx<'_>) -> Vec<News> {
    cx.charge(Component::Health);
    let mut news = Vec::new();
    for output in outputs {
        match output {
            Output::Send { to, message } => {
                cx.send(to, StackMessage::Swim { sent: cx.wall, message })
            }
            Output::Believes { node, before, standing } => match (before, standing) {
                // A suspected member can still refute; only a confirmed failure counts.
                (Standing::Alive | Standing::Suspected, Standing::Confirmed) => {
                    news.push(News::Suspected(node))
                }
                (Standing::Confirmed, Standing::Alive | Standing::Suspected) => {
                    news.push(News::Trusted(node))
                }
                (Standing::Alive | Standing::Suspected, Standing::Alive | Standing::Suspected)
                | (Standing::Confirmed, Standing::Confirmed) => {}
            },
            Output::Learnt { node, facts } => news.push(News::Facts { node, facts }),
        }
    }
    news
}

/// Encodes a status in bits, over a node's agents in order of their ids.
fn facts_of(statement: &Statement, agents: &[AgentId]) -> Facts {
    let bit = |(position, agent): (usize, &AgentId)| {
        if statement.ready.contains(agent) { 1u64 << position } else { 0 }
    };
    let ready: u64 = agents.iter().take(63).enumerate().map(bit).sum();
    Facts { version: statement.moves, ready: ready | if statement.degraded { DEGRADED } else { 0 } }
}

/// Decodes a status. Agents beyond the 63rd of a node count as ready, because there are no bits for
/// them.
pub(crate) fn statement_of(facts: Facts, agents: &[AgentId]) -> Statement {
    let ready = agents
        .iter()
        .enumerate()
        .filter(|(position, _)| *position >= 63 || facts.ready & (1 << position) != 0);
    Statement {
        ready: ready.map(|(_, agent)| *agent).collect(),
        degraded: facts.ready & DEGRADED != 0,
        moves: facts.version,
    }
}
