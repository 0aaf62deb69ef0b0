//! The control plane of a real system: replaces pods for releases, and those that are evicted.
//!
//! A replica keeps its id. Its next pod is an instance on another host, which takes its calls
//! [`Deployment::endpoint_delay`] after it is ready. Like an autoscaler, the control plane never fails
//! and only writes into the deployment; the nodes start and stop the processes.
//!
//! A host has one process of a replica. So a pod that finds no other host starts *beside* the old one:
//! only its start-up time passes, without probes, and it takes the process over without any error.

use std::sync::Arc;

use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{AgentId, Directory, Duration, Instant, Machine, Membership, NodeId, ServiceId};
use hms_scenario::model::{Deployment, Strategy};

use super::agents::Process;
use super::event::Event;
use super::{Kernel, World};
use crate::faults::{FaultId, ScheduledFault};
use crate::services::placement::Placement;
use crate::services::rolling_update::{self, Slot, Status};

/// Time between two looks at a service whose pods are being replaced. It stands for the way of a
/// pod's status through the API server.
const ROUND: Duration = Duration::from_millis(200);

/// The release of one service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UpdateRow {
    /// Its push.
    pub fault: FaultId,
    /// The service.
    pub service: ServiceId,
    /// True time.
    pub began: Instant,
    /// When all pods had this version or a later one, and the old ones had ended.
    pub ended: Option<Instant>,
}

/// The control plane has deleted a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeletionRow {
    /// True time.
    pub at: Instant,
    /// Its replica.
    pub agent: AgentId,
    /// Its host.
    pub node: NodeId,
    /// Why.
    pub cause: Deletion,
}

/// Why a pod is deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deletion {
    /// It has an old version.
    Release,
    /// Its host has been silent for too long, or is drained.
    Eviction,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Pod {
    pub(super) node: NodeId,
    pub(super) release: u32,
    /// From when on it counts as available, if it stays ready.
    available_at: Option<Instant>,
    /// Whether its host still has another process of its replica.
    is_beside: bool,
    /// The end of the start-up that it began there.
    started_at: Option<Instant>,
}

impl Pod {
    fn new(node: NodeId, release: u32) -> Self {
        Pod { node, release, available_at: None, is_beside: false, started_at: None }
    }

    fn is_available(self, now: Instant) -> bool {
        self.available_at.is_some_and(|at| at <= now)
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Replica {
    current: Option<Pod>,
    /// It becomes the current pod when it is ready.
    next: Option<Pod>,
}

impl Replica {
    pub(super) fn pods(self) -> impl Iterator<Item = Pod> {
        self.current.into_iter().chain(self.next)
    }
}

/// The state of the control plane.
#[derive(Clone, Debug, Default)]
pub(super) struct ControlPlane {
    /// A replica that is not here has one pod of the installed release, where the directory says.
    replicas: SortedMap<AgentId, Replica>,
    /// Deleted pods whose end no host had confirmed by the last round.
    deleted: SortedMap<AgentId, Vec<Pod>>,
    /// The newest release of each service that has had one.
    releases: SortedMap<ServiceId, u32>,
    /// The hosts of each service with an anti-affinity.
    pools: SortedMap<ServiceId, SortedSet<NodeId>>,
    /// The services for which a round is scheduled.
    due: SortedSet<ServiceId>,
    /// See [`Placement::vacated`].
    pub(super) vacated: Vec<NodeId>,
}

impl ControlPlane {
    pub(super) fn new(placement: &Placement) -> Self {
        ControlPlane { vacated: placement.vacated.clone(), ..ControlPlane::default() }
    }

    pub(super) fn release(&self, service: ServiceId) -> u32 {
        self.releases.get(&service).copied().unwrap_or(0)
    }

    pub(super) fn is_in_pool(&self, service: ServiceId, node: NodeId) -> bool {
        self.pools.get(&service).is_none_or(|pool| pool.contains(&node))
    }

    fn pod_on(&self, agent: AgentId, node: NodeId) -> Option<Pod> {
        self.replicas.get(&agent)?.pods().find(|pod| pod.node == node)
    }

    /// The release of a pod, if the control plane has given it one.
    pub(super) fn release_on(&self, agent: AgentId, node: NodeId) -> Option<u32> {
        Some(self.pod_on(agent, node)?.release).filter(|release| *release > 0)
    }

    /// What is left of a start-up that began beside another process.
    pub(super) fn rest_of_startup(
        &self,
        agent: AgentId,
        node: NodeId,
        now: Instant,
    ) -> Option<Duration> {
        Some(self.pod_on(agent, node)?.started_at?.saturating_since(now))
    }
}

impl<M: Machine> World<M> {
    pub(super) fn deployment_of(&self, service: ServiceId) -> Deployment {
        self.scenario.services[service.index()].server.deployment
    }

    /// The services whose pods a push replaces.
    fn released_by(&self, fault: &ScheduledFault) -> Vec<ServiceId> {
        let Some(push) = fault.kind.push().filter(|push| push.is_release()) else {
            return Vec::new();
        };
        (0..self.scenario.services.len())
            .map(ServiceId::from_index)
            .filter(|service| push.service.is_none_or(|only| only == *service))
            .filter(|service| self.deployment_of(*service).strategy.is_some())
            .collect()
    }

    /// A host that may get a pod has to follow the endpoints: from the start, unless a fork adds the cause.
    pub(super) fn let_pods_move(&mut self) {
        if !self.directory.pods_move() {
            Arc::make_mut(&mut self.directory).let_pods_move();
        }
    }

    pub(super) fn prepare_control_plane(&mut self, kernel: &mut Kernel) {
        let mut changes = self.scenario.cluster.changes.iter();
        let is_drained = self.evictions().next().is_some()
            && changes.any(|change| change.to != Membership::Member);
        let moves_pods = |fault| self.may_evict(fault) || !self.released_by(fault).is_empty();
        if is_drained || self.schedule.faults.iter().any(moves_pods) {
            self.let_pods_move();
        }
        for service in (0..self.scenario.services.len()).map(ServiceId::from_index) {
            let model = &self.scenario.services[service.index()];
            if (model.autoscaler.is_some() || model.most_replicas() > model.replicas)
                && self.needs_scheduling(service)
            {
                self.let_pods_move();
            }
            let Some(domain) = self.deployment_of(service).constraints.anti_affinity else {
                continue;
            };
            self.control_plane.pools.insert(service, self.node_pool(service));
            for agent in self.misplaced(service, domain) {
                self.let_pods_move();
                self.set_pods(agent, Replica::default());
                self.schedule_round(service, ROUND, kernel);
            }
        }
    }

    /// A fault begins. Returns whether it is a release for the control plane.
    pub(super) fn plan_releases(&self, fault: &ScheduledFault, kernel: &mut Kernel) -> bool {
        let services = self.released_by(fault);
        for service in &services {
            kernel.schedule_at(kernel.now(), Event::Replace(*service, fault.id));
        }
        !services.is_empty()
    }

    #[cold]
    pub(super) fn begin_release(
        &mut self,
        service: ServiceId,
        fault: FaultId,
        kernel: &mut Kernel,
    ) {
        self.let_pods_move();
        self.control_plane.releases.insert(service, fault.0 + 1);
        self.recorder.updates.push(UpdateRow { fault, service, began: kernel.now(), ended: None });
        self.schedule_round(service, Duration::ZERO, kernel);
    }

    /// An autoscaler adds or removes a replica. A new one has the newest release.
    pub(super) fn reset_pods(&mut self, agent: AgentId, kernel: &mut Kernel) {
        if !self.directory.pods_move() {
            return;
        }
        let place = self.directory.agents[agent.index()];
        self.control_plane.deleted.remove(&agent);
        if self.exists(agent)
            && (self.needs_scheduling(place.service) || self.is_cordoned(place.node))
        {
            self.set_pods(agent, Replica::default());
        } else {
            let pod = Pod::new(place.node, self.wanted_release(agent));
            self.control_plane.replicas.insert(agent, Replica { current: Some(pod), next: None });
            Arc::make_mut(&mut self.directory).pods_mut().remove(&agent);
        }
        self.schedule_round(place.service, ROUND, kernel);
    }

    pub(super) fn schedule_round(
        &mut self,
        service: ServiceId,
        after: Duration,
        kernel: &mut Kernel,
    ) {
        if self.control_plane.due.insert(service) {
            kernel.schedule_in(after, Event::Reconcile(service));
        }
    }

    fn wanted_release(&self, agent: AgentId) -> u32 {
        let service = self.service_of(agent);
        let ordinal =
            self.directory.services[service.index()].agents.partition_point(|other| *other < agent);
        match self.deployment_of(service).strategy {
            Some(Strategy::StatefulSet { partition, .. }) if ordinal < partition as usize => 0,
            _ => self.control_plane.release(service),
        }
    }

    /// A round for one service.
    #[cold]
    pub(super) fn reconcile(&mut self, service: ServiceId, kernel: &mut Kernel) {
        let now = kernel.now();
        self.control_plane.due.remove(&service);
        let before = Arc::clone(&self.directory);
        let agents = &before.services[service.index()].agents;
        let strategy = self.deployment_of(service).strategy.unwrap_or(Strategy::Recreate);
        for agent in agents {
            self.observe_pods(*agent, now);
        }
        self.evict(service, now);
        for agent in agents {
            self.settle_pods(*agent, strategy, kernel);
        }
        let slots = Vec::from_iter(agents.iter().map(|agent| self.slot(*agent, strategy, now)));
        let step = rolling_update::step(strategy, &slots);
        for agent in step.delete_old.into_iter().map(|at| agents[at]) {
            let release = self.wanted_release(agent);
            self.delete_pods(agent, Deletion::Release, now, |pod| pod.release != release);
        }
        // A node has to see a deletion before it gets the next pod of the same replica.
        self.announce_pods(&before, kernel);
        let deleted = Arc::clone(&self.directory);
        for agent in step.create_new.into_iter().map(|at| agents[at]) {
            if let Some(node) = self.host_for(agent, strategy) {
                self.create_pod(agent, node, now);
            }
        }
        self.announce_pods(&deleted, kernel);

        let is_done = agents.iter().all(|agent| {
            self.replica(*agent)
                .current
                .is_some_and(|pod| pod.release == self.wanted_release(*agent))
                && self.terminating(*agent).all(|pod| self.is_silent(pod.node))
        });
        if !is_done || self.expects_eviction(service, now) {
            self.schedule_round(service, ROUND, kernel);
        }
        if is_done {
            for update in self.recorder.updates.iter_mut().filter(|row| row.service == service) {
                update.ended.get_or_insert(now);
            }
        }
    }

    fn create_pod(&mut self, agent: AgentId, node: NodeId, now: Instant) {
        let mut pod = Pod::new(node, self.wanted_release(agent));
        if self.is_occupied(agent, node) {
            let startup = self.startup_time(agent, self.agents[agent.index()].starts + 1);
            pod.is_beside = true;
            pod.started_at = Some(now.saturating_add(startup));
        }
        self.set_pods(agent, Replica { next: Some(pod), ..self.replica(agent) });
    }

    fn announce_pods(&mut self, before: &Arc<Directory>, kernel: &mut Kernel) {
        if !Arc::ptr_eq(before, &self.directory) {
            self.redeploy(kernel);
        }
    }

    /// Notes which pods have ended, which are ready, and which can have a process now.
    fn observe_pods(&mut self, agent: AgentId, now: Instant) {
        self.control_plane.deleted.insert(agent, self.terminating(agent).collect());
        let min_ready = self.deployment_of(self.service_of(agent)).min_ready;
        let mut replica = self.replica(agent);
        let mut gets_process = false;
        for pod in replica.current.iter_mut().chain(&mut replica.next) {
            if !pod.is_beside {
                // Its process has begun in an earlier round, and a restart takes the whole time.
                pod.started_at = None;
            } else if !self.is_occupied(agent, pod.node) {
                pod.is_beside = false;
                gets_process = true;
            }
            let is_ready = if pod.is_beside {
                pod.started_at <= Some(now)
                    && self.can_load(pod.release)
                    && !self.is_silent(pod.node)
            } else {
                self.is_pod_ready(agent, *pod)
            };
            pod.available_at =
                is_ready.then(|| pod.available_at.unwrap_or(now.saturating_add(min_ready)));
        }
        self.control_plane.replicas.insert(agent, replica);
        if gets_process {
            self.set_pods(agent, replica);
        }
    }

    /// A next pod that is outdated goes, and one that is ready takes over.
    fn settle_pods(&mut self, agent: AgentId, strategy: Strategy, kernel: &mut Kernel) {
        let now = kernel.now();
        let Replica { current, next: Some(next) } = self.replica(agent) else { return };
        if next.release != self.wanted_release(agent)
            && !matches!(strategy, Strategy::StatefulSet { .. })
        {
            return self
                .delete_pods(agent, Deletion::Release, now, |pod| pod.release == next.release);
        }
        let old_serves = current.is_some_and(|pod| self.is_pod_ready(agent, pod));
        if next.available_at.is_none() || (old_serves && !next.is_available(now)) {
            return;
        }
        self.delete_pods(agent, Deletion::Release, now, |pod| pod.release != next.release);
        let promoted = Replica {
            current: Some(Pod { is_beside: false, started_at: None, ..next }),
            next: None,
        };
        if !next.is_beside {
            self.set_pods(agent, promoted);
            let delay = self.deployment_of(self.service_of(agent)).endpoint_delay;
            kernel.schedule_in(delay, Event::Publish(agent, next.node));
        } else if current.is_some_and(|pod| pod.node == next.node)
            && let Some(id) = self.instance_at(agent, next.node)
            && self.instances[id.index()].ready()
            && !self.instances[id.index()].hangs()
        {
            self.set_pods(agent, promoted);
            self.hand_over_in_place(id, kernel);
        }
    }

    /// The callers of a replica learn of its new pod.
    #[cold]
    pub(super) fn publish_pod(&mut self, agent: AgentId, node: NodeId, kernel: &mut Kernel) {
        if self.replica(agent).current.is_some_and(|pod| pod.node == node) {
            Arc::make_mut(&mut self.directory).relocate(agent, node);
            self.redeploy(kernel);
        }
    }

    pub(super) fn replica(&self, agent: AgentId) -> Replica {
        let node = self.directory.agents[agent.index()].node;
        let first = Pod { available_at: Some(Instant::ZERO), ..Pod::new(node, 0) };
        let known = self.control_plane.replicas.get(&agent).copied();
        known.unwrap_or(Replica { current: Some(first), next: None })
    }

    /// The pods of a service that are not deleted.
    pub(super) fn pods_of(&self, service: ServiceId) -> impl Iterator<Item = (AgentId, Pod)> {
        let agents = self.directory.services[service.index()].agents.iter();
        agents.flat_map(|agent| self.replica(*agent).pods().map(|pod| (*agent, pod)))
    }

    /// The deleted pods of a replica whose end no host has confirmed.
    pub(super) fn terminating(&self, agent: AgentId) -> impl Iterator<Item = Pod> {
        let deleted = self.control_plane.deleted.get(&agent).into_iter().flatten().copied();
        deleted.filter(move |pod| {
            self.is_deleted(agent, pod.node)
                && (self.is_silent(pod.node) || self.process_on(agent, pod.node) != Process::Down)
        })
    }

    fn set_pods(&mut self, agent: AgentId, replica: Replica) {
        self.control_plane.replicas.insert(agent, replica);
        let hosts = replica.pods().filter(|pod| !pod.is_beside).map(|pod| pod.node).collect();
        Arc::make_mut(&mut self.directory).pods_mut().insert(agent, hosts);
    }

    pub(super) fn delete_pods(
        &mut self,
        agent: AgentId,
        cause: Deletion,
        at: Instant,
        is_meant: impl Fn(Pod) -> bool,
    ) {
        let mut replica = self.replica(agent);
        for place in [&mut replica.current, &mut replica.next] {
            if let Some(pod) = place.take_if(|pod| is_meant(*pod)) {
                self.recorder.deletions.push(DeletionRow { at, agent, node: pod.node, cause });
                self.control_plane.deleted.entry(agent).or_default().push(pod);
            }
        }
        self.set_pods(agent, replica);
    }

    /// Whether the control plane has taken a replica from a host.
    pub(super) fn is_deleted(&self, agent: AgentId, node: NodeId) -> bool {
        self.directory.pods().get(&agent).is_some_and(|hosts| !hosts.contains(&node))
    }

    fn process_on(&self, agent: AgentId, node: NodeId) -> Process {
        self.instance_at(agent, node).map_or(Process::Down, |id| self.instances[id.index()].process)
    }

    /// Whether a host has a process of a replica, or is to have one.
    pub(super) fn is_occupied(&self, agent: AgentId, node: NodeId) -> bool {
        self.process_on(agent, node) != Process::Down
            || self.replica(agent).current.is_some_and(|pod| pod.node == node)
    }

    pub(super) fn is_pod_ready(&self, agent: AgentId, Pod { node, is_beside, .. }: Pod) -> bool {
        let probed = self.machine(node).and_then(|machine| machine.readiness(agent));
        let is_ready = probed.unwrap_or_else(|| self.process_on(agent, node) == Process::Ready);
        is_ready && !is_beside && !self.is_silent(node)
    }

    fn slot(&self, agent: AgentId, strategy: Strategy, now: Instant) -> Slot {
        let release = self.wanted_release(agent);
        let is_terminating = self
            .terminating(agent)
            .any(|pod| strategy != Strategy::Recreate || pod.release != release);
        let mut slot = Slot { old: Status::Absent, new: Status::Absent, is_terminating };
        for pod in self.replica(agent).pods() {
            let status = if pod.release == release { &mut slot.new } else { &mut slot.old };
            *status = if pod.is_available(now) && !pod.is_beside {
                Status::Ready
            } else {
                Status::Unready
            };
        }
        slot
    }
}
