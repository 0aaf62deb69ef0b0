//! When and where the leader moves a replica that has failed or lost its host.

use std::mem::{Discriminant, discriminant};

use hms_machine::{AgentId, Bytes, Cause, Context, Duration, Instant, NodeId, Record};

use super::{Cluster, LeaderView, Order, count};
use crate::beliefs::assignments::Assignments;
use crate::beliefs::host_load::HostLoad;
use crate::beliefs::is_disk_cause;
use crate::beliefs::peers::{Peers, Standing};
use crate::supervisor::cost::Loss;
use crate::supervisor::guard::{Count, Outlook, Permission, Refusal, Replicas, Request};
use crate::supervisor::placement::{self, Candidate, Leaving};
use crate::supervisor::state;

/// This number of agents on a node counts as full load, because the real load is not known.
const CROWD: f64 = 10.0;

impl Cluster {
    /// Moves the replicas of hosts that have been down for long enough, and those whose own node
    /// has asked for a move. The moves are applied to `assignments`.
    pub(super) fn move_all<M>(
        &mut self,
        view: LeaderView<'_>,
        assignments: &mut Assignments,
        cx: &mut Context<'_, M>,
    ) -> Vec<Order> {
        let mut orders = Vec::new();

        for (node, since) in self.down.clone() {
            for agent in assignments.agents_of(node).into_owned() {
                // A replica that has just moved stays, since other nodes may see its host
                // differently. No other leader disputes a planned move.
                let is_settling =
                    self.settling.contains_key(&agent) && !self.drained.contains_key(&agent);
                let awaits_returns =
                    cx.now < self.returns_until && self.refused.contains_key(&agent);
                let is_held = is_settling || awaits_returns;
                if cx.now.saturating_since(since) >= patience(agent, view) && !is_held {
                    orders.extend(self.move_one(agent, Cause::NodeDown, view, assignments, cx));
                }
            }
        }

        // A request is obsolete once its replica has left the node that made it.
        self.leaving.retain(|agent, request| assignments.node_of(*agent) == request.from);
        for (agent, request) in std::mem::take(&mut self.leaving) {
            match self.move_one(agent, request.cause, view, assignments, cx) {
                Some(order) => orders.push(order),
                // The request is repeated unless the disk recovers.
                None if is_disk_cause(request.cause) => {}
                None => _ = self.leaving.insert(agent, request),
            }
        }

        orders
    }

    /// When the patience with the next replica of a silent host ends.
    pub(super) fn next_move(
        &self,
        view: LeaderView<'_>,
        assignments: &Assignments,
        now: Instant,
    ) -> Option<Instant> {
        let on_host = |(node, since): (&NodeId, &Instant)| {
            let replicas = assignments.agents_of(*node);
            let ends =
                replicas.iter().map(|replica| since.saturating_add(patience(*replica, view)));
            ends.filter(|end| *end > now).min()
        };
        self.down.iter().filter_map(on_host).min()
    }

    /// Chooses a new node for an agent and moves it there, if the guard permits.
    fn move_one<M>(
        &mut self,
        agent: AgentId,
        cause: Cause,
        view: LeaderView<'_>,
        assignments: &mut Assignments,
        cx: &mut Context<'_, M>,
    ) -> Option<Order> {
        let directory = view.directory;
        let service = directory.agents[agent.index()].service;
        let from = assignments.node_of(agent);
        let zone = directory.nodes[from.index()].zone;
        let zone_counts = self.down_in(zone, view);
        let zone_down = zone_counts.exceeds(view.configuration.guard.majority);

        // A stateful replica cannot start elsewhere without its state.
        let place = &directory.services[service.index()];
        if place.stateful
            && !state::is_within_reach(agent, view.configuration.state, assignments, |node| {
                self.reaches(node)
            })
        {
            self.refuse(agent, None, cx);
            return None;
        }

        let replicas = &place.agents;
        let leaving = Leaving { node: from, zone: zone_down.then_some(zone), memory: place.memory };
        let mut candidates = self.candidates(service.index(), view, assignments);
        let is_lost_capacity = !place.stateful && cause == Cause::NodeDown;
        if is_lost_capacity {
            avoid_saturated(&mut candidates, view, cx.now);
        }

        // Prefer a host without the old process, then any healthy one. A degraded host is used
        // only to replace the stateless capacity of a host that is down.
        let choose =
            |among: &[Candidate]| placement::place(view.configuration.placement, leaving, among);
        let old_host = self.host_of_old_process(agent, view).filter(|_| place.stateful);
        let without_old_host: Vec<_> =
            candidates.iter().filter(|host| Some(host.node) != old_host).copied().collect();
        let last_resort =
            || choose(&self.with_degraded(&candidates, view.peers)).filter(|_| is_lost_capacity);
        let to = choose(&without_old_host).or_else(|| choose(&candidates)).or_else(last_resort)?;

        let request =
            Request { agent, service, node: from, zone, destructive: true, isolating: false };
        let healthy: Vec<_> = replicas
            .iter()
            .copied()
            .filter(|replica| view.peers.standing(*replica) != Standing::Out)
            .collect();
        // For a degraded disk, the agent's own node has weighed the harm of the move.
        let agent_serves = healthy.contains(&agent) && !is_disk_cause(cause);
        let replicas = Replicas { total: replicas.len() as u32, healthy: &healthy, agent_serves };

        // The quorum is one of the hosts that are reached, so only their reports count.
        let reporters = self.reporters(from).filter(|by| self.reaches(*by)).count() as u32;
        let suspecting = reporters + u32::from(view.peers.suspects(from));
        let cluster = self.unreached(view.peers);
        let reached = cluster.all - cluster.of_them;
        // If a node asks for its own replica to be moved, no quorum is needed: no other node knows
        // the replica better.
        let believers = if self.down.contains_key(&from) {
            Count { of_them: suspecting, all: reached }
        } else {
            Count { of_them: 1, all: 1 }
        };

        let outlook = Outlook { cluster, zone: zone_counts, believers };
        match self.guard.ask(view.configuration.guard, request, replicas, outlook, cx.now) {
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
        // An appointed leader's move enters the trace when the voters have committed it.
        if !self.leadership.is_appointed() {
            order.record(cx);
        }
        assignments.move_to(agent, to);
        Some(order)
    }

    /// The host on which the old process of a stateful agent may still run. It may be fenced off,
    /// so a start there would first have to stop it.
    fn host_of_old_process(&self, agent: AgentId, view: LeaderView<'_>) -> Option<NodeId> {
        let (host, incarnation) = *self.came_from.get(&agent)?;
        let has_rebooted = view.peers.incarnation(host) > incarnation;
        (view.configuration.hands_over(true) && !has_rebooted).then_some(host)
    }

    /// Records that an agent is not moved for now: once per reason, not at every repetition.
    fn refuse<M>(
        &mut self,
        agent: AgentId,
        why: Option<Discriminant<Refusal>>,
        cx: &mut Context<'_, M>,
    ) {
        if self.refused.insert(agent, why) != Some(why) {
            cx.record(Record::RecoveryHeld(agent));
        }
    }

    fn down_in(&self, zone: u32, view: LeaderView<'_>) -> Count {
        let nodes =
            view.peers.members().filter(|node| view.directory.nodes[node.index()].zone == zone);
        count(nodes, |node| self.down.contains_key(&node))
    }

    /// Whether a host may be given an agent.
    pub(super) fn is_fit(&self, node: NodeId, peers: &Peers) -> bool {
        let is_degraded = if node == self.node { self.is_degraded } else { peers.degraded(node) };
        peers.is_member(node) && self.is_up(node, peers) && !is_degraded
    }

    /// The same candidates, of which degraded hosts may be chosen too.
    fn with_degraded(&self, candidates: &[Candidate], peers: &Peers) -> Vec<Candidate> {
        let is_up = |node| peers.is_member(node) && self.is_up(node, peers);
        candidates.iter().map(|host| Candidate { alive: is_up(host.node), ..*host }).collect()
    }

    /// Describes every host as a placement candidate for a replica of `service`.
    pub(super) fn candidates(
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
                let memory_used: u64 =
                    agents.iter().map(|agent| directory.services[service_of(agent)].memory.0).sum();

                Candidate {
                    node,
                    zone: place.zone,
                    alive: self.is_fit(node, view.peers),
                    memory_free: Bytes(place.memory.0.saturating_sub(memory_used)),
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

/// The time for which its host must seem down before a replica is moved. Only the move of a
/// stateful one has a cost: it interrupts writes, and cannot always be cancelled.
fn patience(replica: AgentId, view: LeaderView<'_>) -> Duration {
    let service = view.directory.agents[replica.index()].service;
    let least = view.configuration.placement.patience;
    if !view.directory.services[service.index()].stateful {
        return least;
    }

    least.max(view.costs.of(service).wait(Loss::Whole, view.configuration.supervisor))
}
