//! Takes pods from hosts that are dead, cut off, drained or removed.
//!
//! In a partition, the control plane is beside the node that reaches most others. A host that is cut
//! off still learns of deletions, but cannot confirm them.

use hms_machine::change::Setting;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{AgentId, Duration, Instant, Machine, Membership, NodeId, ServiceId};
use hms_scenario::model::{Eviction, FaultKind};

use super::event::Event;
use super::pods::{Deletion, Pod};
use super::{Kernel, World};
use crate::faults::{FaultId, ScheduledFault};
use crate::services::node_lifecycle::NodeLifecycle;

/// `--node-monitor-period`, and also the time after which `kubectl drain` asks again.
const PERIOD: Duration = Duration::from_secs(5);

/// What the control plane knows of hosts. It looks only while some host is disturbed.
#[derive(Clone, Debug, Default)]
pub(super) struct Monitor {
    /// The hosts that faults are draining.
    pub(super) drains: SortedMap<FaultId, Vec<NodeId>>,
    lifecycle: NodeLifecycle,
    cut_off: SortedSet<NodeId>,
    /// The end of the last partition that has begun.
    partitioned_until: Instant,
    /// The services for whose pods a drain asks in their next round.
    asked: SortedSet<ServiceId>,
    is_scheduled: bool,
}

impl<M: Machine> World<M> {
    pub(super) fn evictions(&self) -> impl Iterator<Item = Eviction> {
        let services = self.scenario_of_control_plane().services.iter();
        services.filter_map(|service| service.server.deployment.eviction)
    }

    /// Whether a fault can silence hosts for so long within the run.
    fn silences_for(&self, fault: &ScheduledFault, time: Duration) -> bool {
        let end = fault.end.unwrap_or(Instant::MAX).min(Instant::ZERO + self.scenario.run.duration);
        matches!(fault.kind, FaultKind::Crash { .. } | FaultKind::Pause | FaultKind::Partition(_))
            && fault.start.saturating_add(time) < end
    }

    /// Whether a fault can get a pod evicted within the run.
    pub(super) fn may_evict(&self, fault: &ScheduledFault) -> bool {
        self.evictions().any(|Eviction { node_grace, toleration, .. }| {
            let node_grace = self.shortest_grace(node_grace);
            fault.kind == FaultKind::Drain
                || toleration.is_some_and(|time| self.silences_for(fault, node_grace + time))
        })
    }

    /// The shortest of a grace period and of those that the scenario pushes.
    fn shortest_grace(&self, present: Duration) -> Duration {
        let pushes = self.scenario.faults.iter().filter_map(|fault| fault.kind.push());
        let pushed = pushes.filter_map(|push| match push.set.get("endpoints.node_grace") {
            Some(Setting::Duration(grace)) => Some(*grace),
            _ => None,
        });
        pushed.fold(present, Duration::min)
    }

    /// A fault has begun.
    pub(super) fn monitor_fault(&mut self, fault: &ScheduledFault, kernel: &mut Kernel) {
        let is_noticed = self.directory.pods_move()
            && self
                .evictions()
                .any(|eviction| self.silences_for(fault, self.shortest_grace(eviction.node_grace)));
        if !is_noticed && !self.may_evict(fault) {
            return;
        }
        if let FaultKind::Partition(_) = fault.kind {
            let end = fault.end.unwrap_or(Instant::MAX);
            self.monitor.partitioned_until = self.monitor.partitioned_until.max(end);
        }
        self.monitor_hosts(kernel);
    }

    #[cold]
    pub(super) fn on_monitor_timer(&mut self, kernel: &mut Kernel) {
        self.monitor.is_scheduled = false;
        self.monitor_hosts(kernel);
    }

    /// Taints silent hosts, and begins a round for each service that has a pod to evict.
    pub(super) fn monitor_hosts(&mut self, kernel: &mut Kernel) {
        let Some(Eviction { node_grace, .. }) = self.evictions().next() else { return };
        self.let_pods_move();
        let now = kernel.now();
        let is_partitioned = now < self.monitor.partitioned_until;
        self.monitor.cut_off =
            if is_partitioned { self.cut_off_nodes(now) } else { SortedSet::new() };
        let mut zones: SortedMap<u32, Vec<NodeId>> = SortedMap::new();
        for node in (0..self.hosts()).map(NodeId::from_index) {
            self.monitor.lifecycle.observe(node, self.is_silent(node), now);
            if self.directory.membership(node) != Membership::Absent {
                zones.entry(self.directory.nodes[node.index()].zone).or_default().push(node);
            }
        }
        self.monitor.lifecycle.taint(&zones, node_grace, now);

        let mut is_disturbed = is_partitioned || self.monitor.lifecycle.misses_a_host();
        for service in (0..self.scenario.services.len()).map(ServiceId::from_index) {
            if self.deployment_of(service).eviction.is_none() {
                continue;
            }
            let is_drained = self.pods_of(service).any(|(_, pod)| self.is_cordoned(pod.node));
            if is_drained {
                self.monitor.asked.insert(service);
                is_disturbed = true;
            }
            if is_drained || self.expects_eviction(service, now) {
                self.schedule_round(service, Duration::ZERO, kernel);
            }
        }
        if is_disturbed && !self.monitor.is_scheduled {
            self.monitor.is_scheduled = true;
            kernel.schedule_in(PERIOD, Event::MonitorHosts);
        }
    }

    fn cut_off_nodes(&self, now: Instant) -> SortedSet<NodeId> {
        let nodes = (0..self.nodes.len()).map(NodeId::from_index);
        let mut fewest = SortedSet::from_iter(nodes.clone());
        for seat in (0..self.hosts()).map(NodeId::from_index) {
            let is_cut = |node: &NodeId| {
                !self.network.reachable(now, seat, *node)
                    || !self.network.reachable(now, *node, seat)
            };
            if nodes.clone().filter(is_cut).count() < fewest.len() {
                fewest = nodes.clone().filter(is_cut).collect();
            }
        }
        fewest
    }

    /// Whether a host of the cluster does not report.
    pub(super) fn is_silent(&self, node: NodeId) -> bool {
        self.directory.membership(node) != Membership::Absent
            && (!self.works(node) || self.monitor.cut_off.contains(&node))
    }

    /// Whether a host is being drained, or has left.
    pub(super) fn is_cordoned(&self, node: NodeId) -> bool {
        self.directory.membership(node) != Membership::Member
            || self.monitor.drains.values().any(|hosts| hosts.contains(&node))
    }

    /// Whether a toleration ends before the next look at the hosts.
    pub(super) fn expects_eviction(&self, service: ServiceId, now: Instant) -> bool {
        self.pods_of(service)
            .any(|(_, pod)| self.is_lost(service, pod.node, now.saturating_add(PERIOD)))
    }

    /// Whether the pods of a service have to leave a host by then, whatever their budget.
    fn is_lost(&self, service: ServiceId, node: NodeId, at: Instant) -> bool {
        let Some(Eviction { toleration, .. }) = self.deployment_of(service).eviction else {
            return false;
        };
        let taint = self.monitor.lifecycle.tainted_since(node).filter(|_| self.is_silent(node));
        self.directory.membership(node) == Membership::Absent
            || taint.zip(toleration).is_some_and(|(since, time)| at - since >= time)
    }

    /// Deletes the pods of lost hosts, and those of drained ones as far as the budget allows.
    pub(super) fn evict(&mut self, service: ServiceId, now: Instant) {
        let is_asked = self.monitor.asked.remove(&service);
        for (agent, pod) in Vec::from_iter(self.pods_of(service)) {
            let is_drained =
                is_asked && self.is_cordoned(pod.node) && self.budget_allows(agent, pod);
            if is_drained || self.is_lost(service, pod.node, now) {
                self.delete_pods(agent, Deletion::Eviction, now, |other| other.node == pod.node);
            }
        }
    }

    /// The Eviction API with `unhealthyPodEvictionPolicy: IfHealthyBudget`.
    fn budget_allows(&self, agent: AgentId, pod: Pod) -> bool {
        let service = self.service_of(agent);
        let Some(budget) =
            self.deployment_of(service).eviction.and_then(|eviction| eviction.budget)
        else {
            return true;
        };
        let ready =
            self.pods_of(service).filter(|(agent, pod)| self.is_pod_ready(*agent, *pod)).count();
        let replicas = self.directory.services[service.index()].agents.len();
        ready >= budget.desired(replicas) + usize::from(self.is_pod_ready(agent, pod))
    }
}
