//! The start of a node: determines its incarnation, and asks its peers for moves before it starts
//! its agents.

use hms_machine::{Instant, Membership, NodeId, StateSource};

use crate::configuration::Configuration;
use crate::health::watch::facts_of;

use super::message::StackMessage;
use super::{Cx, Node};

/// Distance between the incarnations of two boots. SWIM raises the incarnation between boots as
/// well, at each refutation and each change of the node's status, without writing it to disk. The
/// next boot must begin above all these values.
const LIFE: u64 = 1 << 24;

/// Token of a test write to the disk: no incarnation is zero.
pub(super) const TRIAL: u64 = 0;

/// Number of peers nearby, and in other zones, that a node asks for moves. One response is enough;
/// several peers make it likely that one of them is up.
const ASKED: usize = 5;

/// The incarnation of a node, and the progress of its start.
#[derive(Clone, Copy, Debug)]
pub(super) struct Life {
    pub(super) incarnation: u64,
    /// Whether the disk held a record of an earlier incarnation.
    pub(super) remembered: bool,
    /// When to write the incarnation again, after a write has failed.
    pub(super) write_at: Option<Instant>,
    /// Agents are started at this time, if no peer that knows this node has responded before;
    /// `None` once they are started.
    pub(super) wait_until: Option<Instant>,
    /// Peers that were asked what has been moved and have not responded.
    pub(super) asked: usize,
    /// The latest incarnation of this node that a peer knows; `None` before the first response.
    pub(super) known: Option<u64>,
    /// Whether a host that knows all agreed moves has responded.
    pub(super) agreed: bool,
}

impl Life {
    /// The next incarnation after the recorded ones.
    pub(super) fn new(records: &[Vec<u8>]) -> Self {
        let earlier = records
            .iter()
            .filter_map(|record| record.as_slice().try_into().ok().map(u64::from_le_bytes))
            .max();
        Life {
            incarnation: earlier.unwrap_or(0).saturating_add(LIFE),
            remembered: earlier.is_some(),
            write_at: None,
            wait_until: None,
            asked: 0,
            known: None,
            agreed: false,
        }
    }
}

impl Node {
    /// The node has started.
    pub(super) fn on_boot(&mut self, cx: &mut Cx<'_>) {
        // Without a record of an earlier incarnation (first boot, or the disk was replaced), the
        // clock provides one that peers do not take for an old one, as in Cassandra, whose
        // generation is the time of the start.
        if !self.life.remembered {
            self.life.incarnation = cx.wall.as_nanos().max(1);
        }
        if self.is_ingress() {
            self.health_checks.begin(cx);
            self.start_heartbeats(cx);
            return;
        }
        for agent in self.assignments.agents_of(self.id).iter() {
            self.peers.local(*agent, false, false);
        }
        self.health_checks.begin(cx);
        self.begin_endpoints(cx);
        self.start_voter(cx);
        self.write_life(self.life.incarnation, cx);

        // The only host has nobody to wait for.
        let asked = self.nodes_to_ask();
        if self.configuration.placement.enabled && !asked.is_empty() {
            asked.iter().for_each(|peer| cx.send(*peer, StackMessage::Ask));
            self.life.asked = asked.len();
            self.life.wait_until = Some(cx.now + self.configuration.placement.ask);
        } else {
            self.start_agents(None, cx);
        }
    }

    /// The next nodes of the ring, which have watched this one, and the next of other zones, which
    /// have not gone down with it; and the hosts that agree on moves.
    fn nodes_to_ask(&self) -> Vec<NodeId> {
        let hosts = self.directory.hosts();
        let ring = (1..hosts)
            .map(|step| NodeId::from_index((self.id.index() + step) % hosts))
            .filter(|node| self.directory.membership(*node) != Membership::Absent);
        let zone = self.directory.nodes[self.id.index()].zone;
        let (near, rest): (Vec<_>, Vec<_>) =
            (ring.clone().take(ASKED).collect(), ring.skip(ASKED).collect());
        let far = rest
            .into_iter()
            .filter(|peer| self.directory.nodes[peer.index()].zone != zone)
            .take(ASKED);
        let mut asked: Vec<_> = near.into_iter().chain(far).collect();
        if self.coordination.is_some() {
            let is_member = |node| self.directory.membership(node) == Membership::Member;
            let mut voters =
                self.configuration.coordination.voters_among(&self.directory, is_member);
            voters.retain(|voter| *voter != self.id && !asked.contains(voter));
            asked.extend(voters);
        }
        asked
    }

    /// A peer has reported what has been moved. A peer that does not remember this node may have
    /// started at the same time and know nothing; another one may know more. Where voters agree on
    /// moves, one that knows all of them has to respond.
    pub(super) fn handle_moves_reply(&mut self, known: u64, agreed: bool, cx: &mut Cx<'_>) {
        if self.life.wait_until.is_none() {
            return;
        }
        self.life.asked = self.life.asked.saturating_sub(1);
        self.life.known = self.life.known.max(Some(known));
        if agreed {
            self.life.agreed = true;
        }
        let is_enough =
            self.life.known > Some(0) && (self.life.agreed || self.coordination.is_none());
        if is_enough || self.life.asked == 0 {
            self.start_agents(self.life.known, cx);
        }
    }

    /// Starts the agents of this node. `known`: the latest incarnation of this node that a peer
    /// knows, 0 if it knows none; `None` if no peer has responded.
    pub(super) fn start_agents(&mut self, known: Option<u64>, cx: &mut Cx<'_>) {
        // A node without responses does not know whether its agents have been moved in the
        // meantime; their state replicas do.
        let alone = known.is_none()
            && self.configuration.placement.enabled
            && self.configuration.state.replicates();
        let known = known.unwrap_or(0);
        self.life.wait_until = None;
        // If peers know an earlier incarnation and the disk has no record of one, the disk was
        // replaced, and the state of the agents is lost with it.
        let lost = !self.life.remembered && known > 0;
        let replicates = self.configuration.state.replicates();
        let agents = self.assignments.processes_of(self.id).into_iter().map(|agent| {
            // An agent that was moved here may not have received its state before this node went
            // down: the disk then has no state of it, or an old one.
            let moved = replicates && self.assignments.epoch_of(agent) > 0;
            let copies = lost || alone || moved;
            (agent, if copies { self.state_replicas_of(agent) } else { StateSource::Local })
        });
        let agents: Vec<_> = agents.collect();
        self.admit_agents(&agents, false, cx);
    }

    /// Writes the incarnation to disk, unless a voter that has lost promises has to write that down
    /// first.
    pub(super) fn write_life(&self, token: u64, cx: &mut Cx<'_>) {
        if !self.begins_anew() {
            cx.persist(self.life.incarnation.to_le_bytes().to_vec(), token);
        }
    }

    pub(super) fn on_persisted(&mut self, token: u64, cx: &mut Cx<'_>) {
        if token == TRIAL {
            return;
        }
        assert_eq!(token, self.life.incarnation, "a record of another life was acknowledged");
        self.start_heartbeats(cx);
    }

    /// Begins to send heartbeats, or to take part in SWIM.
    fn start_heartbeats(&mut self, cx: &mut Cx<'_>) {
        let facts = facts_of(&self.statement(), self.assignments.slots_of(self.id));
        let Configuration { health, swim, .. } = &*self.configuration;
        let news = self.watch.begin(self.life.incarnation, health, swim, facts, cx);
        self.handle_detector_news(news, cx);
        if !self.is_ingress() {
            let (cluster, view) = self.cluster_and_view();
            cluster.observe(view, cx);
        }
    }
}
