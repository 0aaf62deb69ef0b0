//! Failure detection between nodes: by [heartbeats on a ring](ring_watch), or by [SWIM](gossip).
//! Both spread the status of each node, and report [`News`] of the others.

mod gossip;
mod message;
mod one_way;
mod ring;
mod ring_watch;
mod succession;

use hms_machine::{AgentId, Cause, Context, Directory, Instant, NodeId};

use super::links::LinkConfiguration;
use super::swim::{Facts, Group, SwimConfiguration};
use super::{HealthConfiguration, HealthMode};
use crate::beliefs::peers::Peers;
use gossip::Gossip;
pub(crate) use gossip::{facts_of, statement_of};
pub use message::Beat;
pub(crate) use message::WatchMessage;
use ring_watch::RingWatch;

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
    Ring(RingWatch),
    /// By SWIM, once the incarnation is durable.
    Joining(Group),
    /// By random probes and gossip.
    Swim(Group, Box<Gossip>),
}

impl Watch {
    pub(crate) fn new(
        health: &HealthConfiguration,
        links: &LinkConfiguration,
        id: NodeId,
        directory: &Directory,
        now: Instant,
    ) -> Self {
        match health.mode {
            _ if !health.enabled => Watch::Off,
            HealthMode::Heartbeat => Watch::Ring(RingWatch::new(health, links, id, directory, now)),
            HealthMode::Swim => Watch::Joining(Group::new(id, directory)),
        }
    }

    /// Takes other parameters, and keeps its mode.
    pub(crate) fn reconfigure(
        &mut self,
        health: &HealthConfiguration,
        links: &LinkConfiguration,
        swim: &SwimConfiguration,
    ) {
        match self {
            Watch::Off | Watch::Joining(_) => {}
            Watch::Ring(watch) => watch.reconfigure(health, links),
            Watch::Swim(_, gossip) => gossip.swim.reconfigure(swim),
        }
    }

    /// The incarnation is durable, or need not be: the node begins to send heartbeats or to take
    /// part in SWIM.
    pub(crate) fn begin(
        &mut self,
        incarnation: u64,
        health: &HealthConfiguration,
        swim: &SwimConfiguration,
        facts: Facts,
        cx: &mut Context<'_, impl From<WatchMessage>>,
    ) -> Vec<News> {
        match self {
            Watch::Off => {}
            Watch::Ring(watch) => watch.begin(health.heartbeat, cx),
            Watch::Joining(group) | Watch::Swim(group, _) => {
                let (gossip, news) = Gossip::start(swim, *group, incarnation, facts, cx);
                *self = Watch::Swim(*group, Box::new(gossip));
                return news;
            }
        }
        Vec::new()
    }

    /// The detector's incarnation of this node, where refuting suspicions raises it.
    pub(crate) fn incarnation(&self) -> Option<u64> {
        let Watch::Swim(_, gossip) = self else { return None };
        Some(gossip.swim.incarnation())
    }

    /// Whether this is a host that exchanges heartbeats with all others.
    pub(crate) fn monitors_all(&self) -> bool {
        matches!(self, Watch::Ring(watch) if watch.sends() && watch.ring.is_complete())
    }

    /// Number of hosts that send heartbeats to this node, and itself if it is one.
    pub(crate) fn hosts_heard(&self) -> usize {
        let Watch::Ring(RingWatch { ring, .. }) = self else { return 0 };
        ring.watched() as usize + usize::from(!ring.is_ingress())
    }

    /// Whether two heartbeats of a host are overdue, and no pause of this node explains that.
    pub(crate) fn is_overdue(&self, host: NodeId, now: Instant) -> bool {
        matches!(self, Watch::Ring(watch) if watch.is_overdue(host, now))
    }

    /// Sends a message to the nodes that get the heartbeats of this one.
    pub(crate) fn tell_monitors<M: Clone>(&self, message: &M, cx: &mut Context<'_, M>) {
        if let Watch::Ring(watch) = self
            && watch.sends()
        {
            watch.ring.monitors().for_each(|monitor| cx.send(monitor, message.clone()));
        }
    }

    /// The last known facts of a member, with SWIM.
    pub(crate) fn facts(&self, node: NodeId) -> Option<Facts> {
        let Watch::Swim(_, gossip) = self else { return None };
        Some(gossip.swim.facts(node))
    }

    /// The status of this node has changed. SWIM has to be informed; heartbeats carry the status
    /// anyway.
    pub(crate) fn set_facts(&mut self, statement: &Statement, agents: &[AgentId], now: Instant) {
        if let Watch::Swim(_, gossip) = self {
            gossip.swim.set_facts(facts_of(statement, agents), now);
        }
    }

    /// When [`Watch::on_timeout`] is due next.
    #[inline]
    pub(crate) fn deadline(&self) -> Option<Instant> {
        match self {
            Watch::Off | Watch::Joining(_) => None,
            Watch::Ring(watch) => watch.deadline(),
            Watch::Swim(_, gossip) => gossip.swim.deadline(),
        }
    }

    /// The deadline has come. `status` gives what a heartbeat says of this node.
    pub(crate) fn on_timeout(
        &mut self,
        health: &HealthConfiguration,
        peers: &Peers,
        status: impl FnOnce() -> Beat,
        cx: &mut Context<'_, impl From<WatchMessage>>,
    ) -> Vec<News> {
        match self {
            Watch::Off | Watch::Joining(_) => Vec::new(),
            Watch::Ring(watch) => watch.on_timeout(health, peers, status, cx),
            Watch::Swim(_, gossip) => gossip.on_timeout(cx),
        }
    }
}
