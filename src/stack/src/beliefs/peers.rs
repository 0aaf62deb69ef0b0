//! A node's beliefs about the other nodes: which are suspected, which are degraded, and which of
//! their agents are ready.
//!
//! Failure detectors report suspected nodes; heartbeats and gossip report the status of each node.
//! Routing reads the standing of an agent in constant time. A node of which nothing is known counts
//! as healthy, because otherwise no first call could be made. The numbers of suspected nodes and
//! ready agents are kept up to date, so that a large cluster need not be counted each time.

use std::sync::Arc;

use hms_machine::sorted::SortedSet;
use hms_machine::{AgentId, Directory, Instant, Membership, NodeId, ServiceId};

use super::assignments::{Assignments, exists};
use super::failed_links::FailedLinks;
use super::host_load::HostLoads;
use crate::collections::VecMap;

/// A part of a number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Count {
    /// Believed down, or agreeing.
    pub of_them: u32,
    /// All.
    pub all: u32,
}

/// Beliefs about all other nodes and their agents.
#[derive(Clone, Debug)]
#[repr(C)] // What every heartbeat reads comes first, to share lines of the cache.
pub(crate) struct Peers {
    nodes: Vec<Peer>,
    /// Stateless agents that were moved, and the old hosts that still report them as ready.
    old_hosts: VecMap<AgentId, NodeId>,

    directory: Arc<Directory>,
    /// Latest known incarnations. Most nodes never send messages to this one, or do not report
    /// their incarnation.
    lives: VecMap<NodeId, u64>,
    /// By agent, from the last status of its node.
    agents: Vec<Standing>,
    /// Agents by service and standing.
    standings: Vec<[u32; Standing::NUMBER]>,
    /// Suspected nodes and all nodes by zone, of the members.
    zones: Vec<Count>,
    /// Agents that work, but that callers on several nodes have given up for now.
    avoided: SortedSet<AgentId>,
    /// Agents whose hung processes are kept, and where.
    hung: VecMap<AgentId, NodeId>,
    crashes: VecMap<AgentId, Instant>,
    pub(crate) failed_links: FailedLinks,
    pub(crate) loads: HostLoads,
}

/// The beliefs about one node, in one byte: every node has them of every other.
#[derive(Clone, Copy, Debug)]
struct Peer(u8);

#[derive(Clone, Copy)]
enum Belief {
    Draining,
    Absent,
    /// Its suspicion is in the trace. That an absent host is silent is no failure.
    Reported,
    Suspected,
    Degraded,
    /// It has reported its status at least once.
    Known,
}

impl Peer {
    fn is(self, belief: Belief) -> bool {
        self.0 >> belief as u8 & 1 == 1
    }

    fn set(&mut self, belief: Belief, holds: bool) {
        self.0 = self.0 & !(1 << belief as u8) | u8::from(holds) << belief as u8;
    }

    fn is_member(self) -> bool {
        !self.is(Belief::Draining) && !self.is(Belief::Absent)
    }

    fn with(mut self, membership: Membership) -> Self {
        self.set(Belief::Draining, membership == Membership::Draining);
        self.set(Belief::Absent, membership == Membership::Absent);
        self
    }
}

/// Standing of an agent as far as this node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Standing {
    /// Takes calls.
    Ready,
    /// Takes calls, on a node that reports itself as degraded, or in spite of the open breakers of
    /// several callers.
    Degraded,
    /// Its node has not reported it as ready, or is suspected.
    Out,
}

impl Standing {
    const NUMBER: usize = 3;
}

impl Peers {
    pub(crate) fn new(directory: &Arc<Directory>) -> Self {
        let mut standings = vec![[0; Standing::NUMBER]; directory.services.len()];
        for (counts, service) in standings.iter_mut().zip(&directory.services) {
            counts[Standing::Ready as usize] = service.agents.len() as u32;
        }
        let mut zones = Vec::new();
        let nodes: Vec<Peer> = (0..directory.nodes.len())
            .map(|index| Peer(0).with(directory.first_membership(NodeId::from_index(index))))
            .collect();
        for (place, peer) in directory.nodes.iter().zip(&nodes).filter(|(place, _)| !place.edge) {
            let zone = place.zone as usize;
            zones.resize(zones.len().max(zone + 1), Count { of_them: 0, all: 0 });
            zones[zone].all += u32::from(peer.is_member());
        }
        Peers {
            directory: Arc::clone(directory),
            nodes,
            lives: VecMap::new(),
            agents: (0..directory.agents.len())
                .map(AgentId::from_index)
                .map(|agent| if exists(directory, agent) { Standing::Ready } else { Standing::Out })
                .collect(),
            standings,
            zones,
            avoided: SortedSet::new(),
            old_hosts: VecMap::new(),
            hung: VecMap::new(),
            crashes: VecMap::new(),
            loads: HostLoads::default(),
            failed_links: FailedLinks::default(),
        }
    }

    /// The standing of an agent.
    pub(crate) fn standing(&self, agent: AgentId) -> Standing {
        self.agents[agent.index()]
    }

    /// Number of a service's agents with this standing.
    pub(crate) fn count(&self, service: ServiceId, standing: Standing) -> u32 {
        self.standings[service.index()][standing as usize]
    }

    /// Whether any agent of a service takes calls.
    pub(crate) fn has_ready(&self, service: ServiceId) -> bool {
        self.count(service, Standing::Ready) + self.count(service, Standing::Degraded) > 0
    }

    /// When a process of the agent last crashed, as far as this node was told.
    pub(crate) fn crashed_at(&self, agent: AgentId) -> Option<Instant> {
        self.crashes.get(&agent).copied()
    }

    pub(crate) fn note_crash(&mut self, agent: AgentId, now: Instant) {
        self.crashes.insert(agent, now);
    }

    pub(crate) fn suspects(&self, node: NodeId) -> bool {
        self.nodes[node.index()].is(Belief::Suspected)
    }

    pub(crate) fn is_member(&self, node: NodeId) -> bool {
        self.nodes[node.index()].is_member()
    }

    pub(crate) fn is_absent(&self, node: NodeId) -> bool {
        self.nodes[node.index()].is(Belief::Absent)
    }

    /// The hosts that belong to the cluster and are not about to leave, in order.
    pub(crate) fn members(&self) -> impl Iterator<Item = NodeId> + use<'_> {
        (0..self.directory.hosts()).map(NodeId::from_index).filter(|node| self.is_member(*node))
    }

    /// A host has joined, drains or has left.
    pub(crate) fn set_membership(&mut self, node: NodeId, membership: Membership) {
        let (was, is) =
            (u32::from(self.is_member(node)), u32::from(membership == Membership::Member));
        let peer = &mut self.nodes[node.index()];
        *peer = peer.with(membership);
        let zone = &mut self.zones[self.directory.nodes[node.index()].zone as usize];
        zone.all = zone.all + is - was;
        if peer.is(Belief::Suspected) {
            zone.of_them = zone.of_them + is - was;
        }
    }

    /// Notes a verdict of the detector, and returns whether it belongs into the trace: not the
    /// silence of an absent host, nor its end.
    pub(crate) fn report(&mut self, node: NodeId, suspected: bool) -> bool {
        let peer = &mut self.nodes[node.index()];
        let is_expected = if suspected {
            peer.is(Belief::Absent)
        } else {
            peer.is(Belief::Suspected) && !peer.is(Belief::Reported)
        };
        peer.set(Belief::Reported, suspected && !is_expected);
        !is_expected
    }

    /// Number of suspected nodes and of all nodes, without ingress nodes.
    pub(crate) fn suspected(&self) -> Count {
        self.zones.iter().fold(Count { of_them: 0, all: 0 }, |sum, zone| Count {
            of_them: sum.of_them + zone.of_them,
            all: sum.all + zone.all,
        })
    }

    /// The same of one zone.
    pub(crate) fn suspected_in(&self, zone: u32) -> Count {
        self.zones.get(zone as usize).copied().unwrap_or(Count { of_them: 0, all: 0 })
    }

    /// The latest known incarnation of a node; 0 if none is known.
    pub(crate) fn incarnation(&self, node: NodeId) -> u64 {
        let unsaid = u64::from(self.nodes[node.index()].is(Belief::Known));
        self.lives.get(&node).copied().unwrap_or(unsaid)
    }

    pub(crate) fn degraded(&self, node: NodeId) -> bool {
        self.nodes[node.index()].is(Belief::Degraded)
    }

    /// A node is suspected, or is trusted again.
    pub(crate) fn suspect(&mut self, node: NodeId, suspected: bool, assignments: &Assignments) {
        let peer = &mut self.nodes[node.index()];
        let before = peer.is(Belief::Suspected);
        peer.set(Belief::Suspected, suspected);
        let place = self.directory.nodes[node.index()];
        if before != suspected && !place.edge && peer.is_member() {
            let of_them = &mut self.zones[place.zone as usize].of_them;
            *of_them = if suspected { *of_them + 1 } else { *of_them - 1 };
        }
        // Its last status may be outdated; it will report a new one when it is back.
        self.failed_links.set_cut_off(node, Vec::new());
        self.old_hosts.retain(|_, host| *host != node);
        let standing = if suspected { Standing::Out } else { self.well(node) };
        for agent in assignments.agents_of(node).iter() {
            self.stands(*agent, standing);
        }
    }

    /// A node reports its incarnation. Gossip does not carry incarnations here: with it every
    /// incarnation counts as 1.
    pub(crate) fn record_incarnation(&mut self, node: NodeId, incarnation: u64) {
        if incarnation > 1 {
            let life = self.lives.get_or_default(node);
            *life = incarnation.max(*life);
        }
    }

    /// A node reports which of its agents are ready, and whether it is degraded.
    pub(crate) fn record_status(
        &mut self,
        node: NodeId,
        ready: &[AgentId],
        degraded: bool,
        assignments: &Assignments,
    ) {
        let peer = &mut self.nodes[node.index()];
        peer.set(Belief::Known, true);
        peer.set(Belief::Degraded, degraded);
        if peer.is(Belief::Suspected) {
            return;
        }

        let well = self.well(node);
        let slots = assignments.slots_of(node);
        self.note_leaving(node, ready, slots);
        for (position, agent) in slots.iter().enumerate() {
            // Usually all are ready, and then both lists are equal.
            let is_ready = ready.get(position) == Some(agent) || ready.contains(agent);
            self.stands(*agent, if is_ready { well } else { Standing::Out });
        }
    }

    /// A host reports that its process of an agent has crashed. Its next status replaces that.
    pub(crate) fn take_out(&mut self, agent: AgentId, host: NodeId, assignments: &Assignments) {
        self.old_hosts.retain(|moved, old| (*moved, *old) != (agent, host));
        if assignments.is_on(agent, host) {
            self.stands(agent, Standing::Out);
        }
    }

    /// Notes the agents that are `ready` on a host although they have no slot there any more.
    #[inline]
    pub(crate) fn note_leaving(&mut self, host: NodeId, ready: &[AgentId], slots: &[AgentId]) {
        if self.old_hosts.len() == 0 && ready.iter().eq(slots) {
            return;
        }
        self.old_hosts.retain(|_, known| *known != host);
        for agent in ready.iter().filter(|agent| !slots.contains(agent)) {
            let service = self.directory.agents[agent.index()].service;
            if !(self.directory.services[service.index()].stateful
                && self.directory.leases().contains_key(&service))
            {
                self.old_hosts.insert(*agent, host);
            }
        }
    }

    /// Notes the agents whose hung processes a host keeps.
    #[inline]
    pub(crate) fn note_hung(&mut self, host: NodeId, hung: &[AgentId]) {
        if self.hung.len() > 0 {
            self.hung.retain(|_, known| *known != host);
        }
        for agent in hung {
            self.hung.insert(*agent, host);
        }
    }

    /// Whether any host keeps a hung process.
    pub(crate) fn knows_of_hangs(&self) -> bool {
        self.hung.len() > 0
    }

    /// The host that keeps the hung process of an agent, unless the agent is ready.
    #[inline]
    pub(crate) fn hung_host(&self, agent: AgentId) -> Option<NodeId> {
        if self.standing(agent) != Standing::Out {
            return None;
        }
        self.hung.get(&agent).copied().filter(|host| !self.suspects(*host))
    }

    /// The host on which a moved agent still works while it is not ready on its new one.
    #[inline]
    pub(crate) fn old_host(&self, agent: AgentId) -> Option<NodeId> {
        if self.standing(agent) == Standing::Out {
            self.old_hosts.get(&agent).copied()
        } else {
            None
        }
    }

    /// An agent has been moved. It is not ready on its new node before that node reports it, if
    /// that node reports to this one.
    pub(crate) fn moved(&mut self, agent: AgentId, to: NodeId) {
        let peer = self.nodes[to.index()];
        self.stands(
            agent,
            if peer.is(Belief::Known) || peer.is(Belief::Suspected) {
                Standing::Out
            } else {
                Standing::Ready
            },
        );
    }

    /// Replicas were added or removed; [`Peers::add`] or [`Peers::remove`] follows for each.
    pub(crate) fn redeploy(&mut self, directory: &Arc<Directory>) {
        self.directory = Arc::clone(directory);
    }

    /// A replica was added on this node.
    pub(crate) fn add(&mut self, agent: AgentId, node: NodeId) {
        let service = self.directory.agents[agent.index()].service;
        self.standings[service.index()][Standing::Out as usize] += 1;
        self.moved(agent, node);
    }

    /// A replica was removed.
    pub(crate) fn remove(&mut self, agent: AgentId) {
        let service = self.directory.agents[agent.index()].service;
        let before = std::mem::replace(&mut self.agents[agent.index()], Standing::Out);
        self.standings[service.index()][before as usize] -= 1;
    }

    /// A local agent has become ready, or is not ready any more.
    pub(crate) fn local(&mut self, agent: AgentId, ready: bool, degraded: bool) {
        let standing = match (ready, degraded) {
            (true, false) => Standing::Ready,
            (true, true) => Standing::Degraded,
            (false, _) => Standing::Out,
        };
        self.stands(agent, standing);
    }

    /// Callers are to prefer others to these agents, and to no more.
    pub(crate) fn avoid(&mut self, agents: &SortedSet<AgentId>) {
        if self.avoided == *agents {
            return;
        }
        let before = std::mem::replace(&mut self.avoided, agents.clone());
        for agent in before.difference(agents).chain(agents.difference(&before)) {
            // A node that is degraded reports it again with its next status.
            if self.standing(*agent) != Standing::Out {
                self.stands(*agent, Standing::Ready);
            }
        }
    }

    #[inline]
    fn stands(&mut self, agent: AgentId, standing: Standing) {
        if self.agents[agent.index()] != standing || !self.avoided.is_empty() {
            self.change_standing(agent, standing);
        }
    }

    fn change_standing(&mut self, agent: AgentId, standing: Standing) {
        if !exists(&self.directory, agent) {
            return;
        }
        let standing = if standing == Standing::Ready && self.avoided.contains(&agent) {
            Standing::Degraded
        } else {
            standing
        };
        let before = std::mem::replace(&mut self.agents[agent.index()], standing);
        if before != standing {
            let counts = &mut self.standings[self.directory.agents[agent.index()].service.index()];
            counts[before as usize] -= 1;
            counts[standing as usize] += 1;
        }
    }

    /// The standing of the ready agents of a node.
    pub(crate) fn well(&self, node: NodeId) -> Standing {
        if self.nodes[node.index()].is(Belief::Degraded) {
            Standing::Degraded
        } else {
            Standing::Ready
        }
    }

    /// The lowest node below `id` that has ever been seen and is not suspected.
    pub(crate) fn lowest_seen_below(&self, id: NodeId) -> Option<NodeId> {
        let below = self.nodes[..id.index()].iter().position(|peer| {
            peer.is(Belief::Known) && !peer.is(Belief::Suspected) && peer.is_member()
        });
        below.map(NodeId::from_index)
    }

    /// Members that are not suspected, in order.
    pub(crate) fn alive(&self) -> impl Iterator<Item = NodeId> + use<'_> {
        self.members().filter(|node| !self.suspects(*node))
    }
}
