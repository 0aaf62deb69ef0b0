//! Hosts that join and leave.
//!
//! The deployment says what the operator wants, and the registry what the cluster acts on. With
//! voters, the leader has each change committed; otherwise every node enters it by itself. The
//! leader then moves votes, copies of state and agents off the hosts that leave.
//!
//! State replicas change one at a time. The leader names the incoming host; the agent's node then
//! writes to the old and the new quorum, sends the whole state to that host and reports when it has
//! arrived; the leader drops the outgoing host.

use hms_machine::{AgentId, Component, Duration, Instant, Membership, NodeId};

use super::message::StackMessage;
use super::{Cx, Node};
use crate::beliefs::assignments::{Assignments, Moves};
use crate::coordination::{Candidates, Holders, Registry, Why};
use crate::supervisor::state;

/// Time between two steps of the leader: a small part of the time that a host gets to drain.
const STEP: Duration = Duration::from_millis(250);

impl Node {
    pub(super) fn reconcile_deadline(&self) -> Option<Instant> {
        let due = self.reconcile_at?;
        let registers_itself = || {
            self.coordination.is_none()
                && !self.directory.changes().is_empty()
                && !self.unregistered(&self.assignments).is_empty()
        };
        if self.cluster.leads() || registers_itself() { Some(due) } else { None }
    }

    /// The operator's changes that the registry lacks.
    fn unregistered(&self, assignments: &Assignments) -> Registry {
        let hosts = self.directory.changes().iter().map(|(host, change)| (*host, *change));
        Registry { hosts: hosts.collect(), ..Registry::default() }.beyond(assignments.registry())
    }

    /// Takes the next steps towards what the operator wants.
    pub(super) fn reconcile(&mut self, cx: &mut Cx<'_>) {
        if self.reconcile_deadline().is_none_or(|due| due > cx.now) {
            return;
        }
        cx.charge(Component::Supervisor);
        let hosts = self.unregistered(&self.planned());
        if self.coordination.is_some() {
            self.enter(hosts, cx);
        } else if !hosts.is_empty() {
            self.merge(&Moves::default().with(hosts), cx);
        }
        if self.cluster.leads() {
            self.enter(self.swaps(), cx);
            self.drain(cx);
            let voters_change = self.change_voters(cx);
            // Afterwards only a host that fails or comes back can call for a step, and heartbeats
            // tell no sooner of that.
            let drains = self
                .directory
                .changes()
                .values()
                .any(|change| change.membership == Membership::Draining);
            let delay = if drains || voters_change {
                STEP
            } else {
                self.configuration.health.heartbeat.max(STEP * 4)
            };
            self.reconcile_at = Some(cx.now.saturating_add(delay));
        }
    }

    /// The assignments with all that this leader has decided, agreed on or not.
    pub(super) fn planned(&self) -> Assignments {
        self.expected().unwrap_or_else(|| self.assignments.clone())
    }

    /// Takes the leader's next step towards the wanted voters. True if another one is due soon.
    fn change_voters(&mut self, cx: &mut Cx<'_>) -> bool {
        let last = self.coordination.as_mut().and_then(|coordination| coordination.choice.take());
        let candidates = Candidates {
            configuration: &self.configuration.coordination,
            directory: &self.directory,
            peers: &self.peers,
            is_up: &|node| self.cluster.is_up(node, &self.peers),
            leader: self.id,
            leader_can_write: !self.health_checks.is_disk_unusable(),
        };
        let Some(voters) = self.voters() else { return false };
        let choice = candidates.choose(voters, last);

        let wanted = choice.wanted.as_ref();
        let goes_on = wanted.and_then(|to| self.vote(cx, |member, now| member.approach(now, to)));
        if let Some(coordination) = &mut self.coordination {
            coordination.choice = Some(choice);
        }
        goes_on == Some(true) && self.configuration.coordination.replace_voters
    }

    /// Changes of state replicas that have to begin, or to begin anew because the incoming host is
    /// gone.
    fn swaps(&self) -> Registry {
        let (state, planned, mut entries) =
            (&self.configuration.state, self.planned(), Registry::default());
        let stays = |node: &NodeId| {
            planned.membership(*node) == Membership::Member
                && self.cluster.is_up(*node, &self.peers)
        };
        let available: Vec<NodeId> = self.peers.members().filter(stays).collect();
        let services = self
            .directory
            .services
            .iter()
            .filter(|service| service.stateful && state.enabled && state.ship);
        for agent in services.flat_map(|service| &service.agents) {
            let holders = state::holders(*agent, &self.configuration.state, &planned);
            let under_way = holders.swap.filter(|swap| available.contains(&swap.incoming));
            let swap = under_way.or_else(|| {
                state::next_swap(*agent, &holders, state.replicas(), &available, &planned)
            });
            if swap != holders.swap {
                entries
                    .holders
                    .insert(*agent, Holders { version: holders.version + 1, swap, ..holders });
            }
        }
        entries
    }

    fn drain(&mut self, cx: &mut Cx<'_>) {
        let mut planned = self.planned();
        let (cluster, view) = self.cluster_and_view();
        let changes = cluster.drain(view, &mut planned, cx.now);
        if !changes.is_empty() {
            self.order(&Vec::from_iter(changes.into_iter().map(|one| (one, Why::Drain))), cx);
        }
    }

    /// A host has confirmed so many entries of a local agent.
    pub(super) fn shipped(&mut self, agent: AgentId, to: NodeId, entries: u64, cx: &mut Cx<'_>) {
        let Some(version) = self.states.filled(agent, to, entries) else { return };
        if self.place_of(agent) != self.id {
            return;
        }
        let epoch = self.assignments.epoch_of(agent);
        let leader = self.cluster.leader(cx.now).or(Some(self.id));
        self.deliver(leader, StackMessage::Copied { agent, epoch, version }, cx);
    }

    /// The incoming state replica of an agent has its copy. That counts only if the agent has not
    /// been moved since.
    pub(super) fn copied(&mut self, agent: AgentId, epoch: u32, version: u32, cx: &mut Cx<'_>) {
        cx.charge(Component::Supervisor);
        let planned = self.planned();
        let holders = state::holders(agent, &self.configuration.state, &planned);
        if self.cluster.leads() && (planned.epoch_of(agent), holders.version) == (epoch, version) {
            self.enter(
                Registry { holders: [(agent, holders.completed())].into(), ..Registry::default() },
                cx,
            );
        }
    }

    /// Acts on the entries of the registry that are new since `before`.
    pub(super) fn follow_registry(&mut self, before: &Assignments, cx: &mut Cx<'_>) {
        let Registry { hosts, holders } = self.assignments.registry().beyond(before.registry());
        for (node, entry) in &hosts {
            self.peers.set_membership(*node, entry.membership);
            if entry.membership == Membership::Absent {
                self.health_checks.peer(*node, false, cx);
            }
        }
        if !hosts.is_empty() && !self.is_ingress() {
            let (cluster, view) = self.cluster_and_view();
            cluster.observe(view, cx);
        }
        for agent in holders.into_keys() {
            // A process that is being replaced keeps its rule: with the new epoch, state replicas
            // would not refuse it.
            if self.recovery.supervises(agent)
                && self.states.keeps(agent)
                && before.epoch_of(agent) == self.assignments.epoch_of(agent)
                && before.node_of(agent) == self.id
                && self.place_of(agent) == self.id
            {
                self.keep_state(agent, cx);
            }
        }
    }
}
