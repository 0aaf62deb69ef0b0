//! Failure detection by SWIM. A member counts as failed once its failure is confirmed.
//!
//! The status of a node spreads in its [`Facts`]: bit k means that its k-th agent is ready, in
//! order of their ids, and the highest bit that the node is degraded.

use hms_machine::{AgentId, Component, Context, Duration, Instant, NodeId};

use super::{News, Statement, WatchMessage};
use crate::health::swim::{
    self, Facts, Group, Output, Standing, Swim, SwimConfiguration, SwimMessage, Turn,
};

/// The bit of a node's facts that means degraded.
const DEGRADED: u64 = 1 << 63;

/// How often this node sends its moves to a member that knows other ones. They are repeated because
/// a message may be lost.
const COMPARE_EVERY: Duration = Duration::from_secs(1);

/// A member of a SWIM group.
#[derive(Clone, Debug)]
pub(crate) struct Gossip {
    pub(super) swim: Swim,
    /// When the known moves are compared with those of another member next.
    compare_at: Instant,
    /// The host whose turn that is.
    compare_with: u32,
}

impl Gossip {
    pub(super) fn start(
        configuration: &SwimConfiguration,
        group: Group,
        incarnation: u64,
        facts: Facts,
        cx: &mut Context<'_, impl From<WatchMessage>>,
    ) -> (Self, Vec<News>) {
        let (swim, news) =
            take_turn(cx, |turn| Swim::start(configuration, group, incarnation, facts, turn));
        (Gossip { swim, compare_at: cx.now, compare_with: 0 }, news)
    }

    pub(crate) fn handle_message(
        &mut self,
        from: NodeId,
        message: &SwimMessage,
        cx: &mut Context<'_, impl From<WatchMessage>>,
    ) -> Vec<News> {
        take_turn(cx, |turn| self.swim.handle_message(from, message, turn)).1
    }

    pub(super) fn on_timeout(
        &mut self,
        cx: &mut Context<'_, impl From<WatchMessage>>,
    ) -> Vec<News> {
        take_turn(cx, |turn| self.swim.on_timeout(turn)).1
    }

    /// Returns, at most once per [`COMPARE_EVERY`], a live member whose digest of the moves differs
    /// from `digest`; members take turns.
    pub(crate) fn disagrees(&mut self, digest: u32, hosts: u32, now: Instant) -> Option<NodeId> {
        let Gossip { swim, compare_at: due, compare_with: next } = self;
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
}

/// Lets SWIM `act`, sends its messages and returns what it has found.
fn take_turn<T>(
    cx: &mut Context<'_, impl From<WatchMessage>>,
    act: impl FnOnce(&mut Turn<'_>) -> T,
) -> (T, Vec<News>) {
    let mut outputs = Vec::new();
    let result =
        act(&mut Turn { now: cx.now, draw: &mut cx.draw(swim::DRAWS), outputs: &mut outputs });
    cx.charge(Component::Health);
    let mut news = Vec::new();
    for output in outputs {
        match output {
            Output::Send { to, message } => {
                cx.send(to, WatchMessage::Swim { sent: cx.wall, message }.into())
            }
            // A suspected member can still refute; only a confirmed failure counts.
            Output::Believes { node, before, standing } => {
                let has_failed = standing == Standing::Confirmed;
                if has_failed != (before == Standing::Confirmed) {
                    news.push(if has_failed { News::Suspected(node) } else { News::Trusted(node) });
                }
            }
            Output::Learnt { node, facts } => news.push(News::Facts { node, facts }),
        }
    }
    (result, news)
}

/// Encodes a status in bits, over a node's agents in order of their ids.
pub(crate) fn facts_of(statement: &Statement, agents: &[AgentId]) -> Facts {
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
