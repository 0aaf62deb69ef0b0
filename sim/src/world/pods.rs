//! The control plane of a real system: replaces pods for releases, and those of dead hosts.
//!
//! A replica keeps its id. Its next pod is an instance on another host, which takes its calls
//! [`Deployment::endpoint_delay`] after it is ready. Like an autoscaler, the control plane never fails
//! and only writes into the deployment; the nodes start and stop the processes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hms_machine::{AgentId, Directory, Duration, Instant, Machine, Membership, NodeId, ServiceId};
use hms_scenario::model::{Deployment, FaultKind, Placement, Strategy};

use super::agents::Process;
use super::event::Event;
use super::{Kernel, World};
use crate::faults::{FaultId, ScheduledFault};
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
    /// Its host has been silent for too long.
    Eviction,
}

#[derive(Clone, Copy, Debug)]
struct Pod {
    node: NodeId,
    release: u32,
}

#[derive(Clone, Copy, Debug)]
struct Replica {
    current: Option<Pod>,
    /// It becomes the current pod when it is ready.
    next: Option<Pod>,
}

impl Replica {
    fn pods(self) -> impl Iterator<Item = Pod> {
        self.current.into_iter().chain(self.next)
    }
}

/// The state of the control plane.
#[derive(Clone, Debug, Default)]
pub(super) struct ControlPlane {
    /// A replica that is not here has one pod of the installed release, where the directory says.
    replicas: BTreeMap<AgentId, Replica>,
    /// The newest release of each service that has had one.
    releases: BTreeMap<ServiceId, u32>,
    /// Hosts whose fault a service no longer tolerates.
    lost: BTreeSet<(ServiceId, NodeId, FaultId)>,
    /// The services for which a round is scheduled.
    due: BTreeSet<ServiceId>,
}

impl ControlPlane {
    fn release(&self, service: ServiceId) -> u32 {
        self.releases.get(&service).copied().unwrap_or(0)
    }

    /// The release of a pod, if the control plane has given it one.
    pub(super) fn release_on(&self, agent: AgentId, node: NodeId) -> Option<u32> {
        let pod = self.replicas.get(&agent)?.pods().find(|pod| pod.node == node)?;
        (pod.release > 0).then_some(pod.release)
    }
}

impl<M: Machine> World<M> {
    fn deployment_of(&self, service: ServiceId) -> Deployment {
        self.scenario.services[service.index()].server.deployment
    }

    /// The services whose pods a fault gets replaced within the run, and when.
    fn replacements(&self, fault: &ScheduledFault) -> Vec<(ServiceId, Instant)> {
        let end = fault.end.unwrap_or(Instant::MAX).min(Instant::ZERO + self.scenario.run.duration);
        let time = |service| {
            let Deployment { strategy, eviction, .. } = self.deployment_of(service);
            if let Some(push) = fault.kind.push() {
                let is_meant = push.is_release() && push.service.is_none_or(|only| only == service);
                return (is_meant && strategy.is_some()).then_some(fault.start);
            }
            let at = fault.start.saturating_add(eviction?);
            (matches!(fault.kind, FaultKind::Crash { .. } | FaultKind::Pause) && at < end)
                .then_some(at)
        };
        let services = (0..self.scenario.services.len()).map(ServiceId::from_index);
        services.filter_map(|service| Some((service, time(service)?))).collect()
    }

    /// A host that may get a pod has to follow the endpoints from the start.
    pub(super) fn prepare_control_plane(&mut self) {
        if self.schedule.faults.iter().any(|fault| !self.replacements(fault).is_empty()) {
            Arc::make_mut(&mut self.directory).let_pods_move();
        }
    }

    /// A fault begins. Returns whether the control plane will act on it.
    pub(super) fn plan_replacements(&self, fault: FaultId, kernel: &mut Kernel) -> bool {
        let replacements = self.replacements(self.schedule.get(fault));
        for (service, at) in &replacements {
            kernel.schedule_at(kernel.now().max(*at), Event::Replace(*service, fault));
        }
        !replacements.is_empty()
    }

    /// A release or an eviction begins.
    #[cold]
    pub(super) fn begin_replacing(
        &mut self,
        service: ServiceId,
        fault: FaultId,
        kernel: &mut Kernel,
    ) {
        // A fork may have added the fault.
        Arc::make_mut(&mut self.directory).let_pods_move();
        if self.schedule.get(fault).kind.push().is_some() {
            self.control_plane.releases.insert(service, fault.0 + 1);
            self.recorder.updates.push(UpdateRow {
                fault,
                service,
                began: kernel.now(),
                ended: None,
            });
        } else {
            let hosts = self.nodes_of(self.schedule.get(fault));
            self.control_plane.lost.extend(hosts.into_iter().map(|host| (service, host, fault)));
        }
        self.schedule_round(service, Duration::ZERO, kernel);
    }

    /// An autoscaler adds or removes a replica. A new one has the newest release.
    pub(super) fn reset_pods(&mut self, agent: AgentId, kernel: &mut Kernel) {
        if !self.directory.pods_move() {
            return;
        }
        let place = self.directory.agents[agent.index()];
        let pod = Pod { node: place.node, release: self.control_plane.release(place.service) };
        self.control_plane.replicas.insert(agent, Replica { current: Some(pod), next: None });
        Arc::make_mut(&mut self.directory).pods_mut().remove(&agent);
        // Its host may be lost.
        self.schedule_round(place.service, ROUND, kernel);
    }

    fn schedule_round(&mut self, service: ServiceId, after: Duration, kernel: &mut Kernel) {
        if self.control_plane.due.insert(service) {
            kernel.schedule_in(after, Event::Reconcile(service));
        }
    }

    /// A round for one service.
    #[cold]
    pub(super) fn reconcile(&mut self, service: ServiceId, kernel: &mut Kernel) {
        let now = kernel.now();
        self.control_plane.due.remove(&service);
        self.control_plane
            .lost
            .retain(|(.., fault)| self.schedule.get(*fault).end.is_none_or(|end| now < end));
        let before = Arc::clone(&self.directory);
        let agents = &before.services[service.index()].agents;
        let release = self.control_plane.release(service);
        for agent in agents {
            self.settle_pods(*agent, release, kernel);
        }
        let slots = Vec::from_iter(agents.iter().map(|agent| self.slot(*agent, release)));
        let strategy = self.deployment_of(service).strategy.unwrap_or(Strategy::Recreate);
        // A host has at most one process of a replica, so a surge needs a second host.
        let cannot_surge = strategy != Strategy::Recreate && self.schedulable().nth(1).is_none();
        let step = rolling_update::step(
            if cannot_surge { Strategy::StatefulSet } else { strategy },
            &slots,
        );
        for agent in step.delete_old.into_iter().map(|at| agents[at]) {
            self.delete_pods(agent, Deletion::Release, now, |pod| pod.release != release);
        }
        // A node has to see a deletion before it gets the next pod of the same replica.
        self.announce_pods(&before, kernel);
        let deleted = Arc::clone(&self.directory);
        for agent in step.create_new.into_iter().map(|at| agents[at]) {
            if let Some(node) = self.host_for(agent, strategy) {
                self.set_pods(
                    agent,
                    Replica { next: Some(Pod { node, release }), ..self.replica(agent) },
                );
            }
        }
        self.announce_pods(&deleted, kernel);

        let is_done = |(agent, slot): (&AgentId, &Slot)| {
            self.replica(*agent).current.is_some_and(|pod| pod.release == release)
                && !slot.is_terminating
        };
        if !agents.iter().zip(&slots).all(is_done) {
            return self.schedule_round(service, ROUND, kernel);
        }
        for update in self.recorder.updates.iter_mut().filter(|row| row.service == service) {
            update.ended.get_or_insert(now);
        }
    }

    fn announce_pods(&mut self, before: &Arc<Directory>, kernel: &mut Kernel) {
        if !Arc::ptr_eq(before, &self.directory) {
            self.redeploy(kernel);
        }
    }

    /// What needs no strategy: pods of lost hosts go, and a next pod that is ready takes over.
    fn settle_pods(&mut self, agent: AgentId, release: u32, kernel: &mut Kernel) {
        let now = kernel.now();
        let service = self.service_of(agent);
        for Pod { node, .. } in self.replica(agent).pods() {
            let faults = (service, node, FaultId(0))..=(service, node, FaultId(u32::MAX));
            if self.control_plane.lost.range(faults).next().is_some() {
                self.delete_pods(agent, Deletion::Eviction, now, |pod| pod.node == node);
            }
        }
        let Some(next) = self.replica(agent).next else { return };
        if next.release != release {
            self.delete_pods(agent, Deletion::Release, now, |pod| pod.node == next.node);
        } else if self.status(agent, next) == Status::Ready {
            self.delete_pods(agent, Deletion::Release, now, |pod| pod.node != next.node);
            self.set_pods(agent, Replica { current: Some(next), next: None });
            kernel.schedule_in(
                self.deployment_of(service).endpoint_delay,
                Event::Publish(agent, next.node),
            );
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

    fn replica(&self, agent: AgentId) -> Replica {
        let first = Pod { node: self.directory.agents[agent.index()].node, release: 0 };
        let known = self.control_plane.replicas.get(&agent).copied();
        known.unwrap_or(Replica { current: Some(first), next: None })
    }

    fn set_pods(&mut self, agent: AgentId, replica: Replica) {
        self.control_plane.replicas.insert(agent, replica);
        let hosts = replica.pods().map(|pod| pod.node).collect();
        Arc::make_mut(&mut self.directory).pods_mut().insert(agent, hosts);
    }

    fn delete_pods(
        &mut self,
        agent: AgentId,
        cause: Deletion,
        at: Instant,
        is_meant: impl Fn(Pod) -> bool,
    ) {
        let mut replica = self.replica(agent);
        for place in [&mut replica.current, &mut replica.next] {
            if let Some(Pod { node, .. }) = place.take_if(|pod| is_meant(*pod)) {
                self.recorder.deletions.push(DeletionRow { at, agent, node, cause });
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

    fn status(&self, agent: AgentId, Pod { node, .. }: Pod) -> Status {
        let probed = self.machine(node).and_then(|machine| machine.readiness(agent));
        let is_ready = probed.unwrap_or_else(|| self.process_on(agent, node) == Process::Ready);
        if is_ready && self.works(node) { Status::Ready } else { Status::Unready }
    }

    fn slot(&self, agent: AgentId, release: u32) -> Slot {
        let mut hosts = self.agents[agent.index()].instances.iter().map(|id| self.node_of(*id));
        let is_terminating = hosts.any(|node| {
            self.is_deleted(agent, node)
                && self.works(node)
                && self.process_on(agent, node) != Process::Down
        });
        let mut slot = Slot { old: Status::Absent, new: Status::Absent, is_terminating };
        for pod in self.replica(agent).pods() {
            let status = if pod.release == release { &mut slot.new } else { &mut slot.old };
            *status = self.status(agent, pod);
        }
        slot
    }

    fn schedulable(&self) -> impl Iterator<Item = NodeId> {
        let hosts = (0..self.hosts()).map(NodeId::from_index);
        hosts.filter(|node| {
            self.works(*node) && self.directory.membership(*node) == Membership::Member
        })
    }

    /// The host for a new pod: one with room, then one of the service's `nodes`, then that with the
    /// fewest pods of the new release, of the service, and of all.
    fn host_for(&self, agent: AgentId, strategy: Strategy) -> Option<NodeId> {
        let place = self.directory.agents[agent.index()];
        let mut free = self.schedulable().filter(|node| {
            self.process_on(agent, *node) == Process::Down
                && self.replica(agent).pods().all(|pod| pod.node != *node)
        });
        if strategy == Strategy::StatefulSet {
            return free.find(|node| *node == place.node);
        }
        let release = self.control_plane.release(place.service);
        let mut pods = vec![[0_u32; 3]; self.hosts()];
        let mut memory = vec![0_u64; self.hosts()];
        for other in self.directory.services.iter().flat_map(|service| &service.agents) {
            let service = self.service_of(*other);
            for pod in self.replica(*other).pods() {
                let [updated, own, all] = &mut pods[pod.node.index()];
                *updated += u32::from(service == place.service && pod.release == release);
                *own += u32::from(service == place.service);
                *all += 1;
                let used = &mut memory[pod.node.index()];
                *used = used.saturating_add(self.directory.services[service.index()].memory.0);
            }
        }
        let service = &self.scenario.services[place.service.index()];
        free.min_by_key(|node| {
            let room =
                self.directory.nodes[node.index()].memory.0.saturating_sub(memory[node.index()]);
            let is_unlisted =
                matches!(&service.placement, Placement::Nodes(nodes) if !nodes.contains(node));
            (room < service.memory.base.0, is_unlisted, pods[node.index()])
        })
    }
}
