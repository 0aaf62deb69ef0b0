//! Begins and ends faults in the world.
//!
//! Faults may overlap: the effect of each is stored under its own id, and its end removes only that
//! effect.

use std::sync::Arc;

use hms_machine::{AgentId, Bytes, Exit, Machine, NodeId, Purpose, Ratio};
use hms_scenario::model::{DiskFailure, FaultKind};

use super::agents::Process;
use super::event::{Event, InstanceId};
use super::{Kernel, TraceKind, World};
use crate::cluster::clock::ppb;
use crate::cluster::storage::choose_file;
use crate::faults::{FaultId, ScheduledFault, Victims};
use crate::network::{LinkSet, Onset};

const BIT_FLIP: Purpose = Purpose::named("fault/bit-flip");

impl<M: Machine> World<M> {
    /// Handles [`Event::FaultBegins`]: records the fault, schedules its end and injects it.
    #[cold]
    pub(super) fn begin_fault(&mut self, id: FaultId, kernel: &mut Kernel) {
        // A fork of the run has postponed the fault, and left this stale event in the queue.
        if self.schedule.get(id).start > kernel.now() {
            return;
        }
        self.aim_at_present_replica(id);
        let schedule = Arc::clone(&self.schedule);
        let fault = schedule.get(id);

        // The incident tracker needs this row before the rows of the fault's effects.
        self.record(kernel, TraceKind::FaultBegan(id));
        if let Some(end) = fault.end {
            kernel.schedule_at(end, Event::FaultEnds(id));
        }

        self.inject_fault(fault, kernel);
        self.monitor_fault(fault, kernel);
    }

    /// Applies the effect of a fault to its targets.
    fn inject_fault(&mut self, fault: &ScheduledFault, kernel: &mut Kernel) {
        let id = fault.id;
        let replaces_pods = self.plan_releases(fault, kernel);

        match &fault.kind {
            FaultKind::Crash { disk_lost } => {
                for node in self.nodes_of(fault) {
                    self.power_off(node, Some(id), *disk_lost, kernel);
                }
            }
            FaultKind::Pause => {
                for node in self.nodes_of(fault) {
                    self.pause(node, kernel);
                }
            }
            FaultKind::Stack(kind) => {
                for node in self.nodes_of(fault) {
                    self.host(node).stack_faults.push((id, *kind));
                    self.impair(node, kernel);
                }
            }
            FaultKind::AgentCrash => {
                for instance in self.instances_of(fault) {
                    self.end_process(instance, Exit::Abnormal, Some(id), true, kernel);
                }
                self.await_first_process(fault);
            }
            FaultKind::CrashLoop { .. } | FaultKind::ReplicaDown => {
                for agent in self.agents_of(fault) {
                    self.inject_agent_fault(fault, agent, kernel);
                }
                for instance in self.instances_of(fault) {
                    self.end_process(instance, Exit::Abnormal, Some(id), true, kernel);
                }
            }
            FaultKind::SlowCpu { .. }
            | FaultKind::SlowDisk { .. }
            | FaultKind::ClockStep { .. }
            | FaultKind::ClockDrift { .. }
            | FaultKind::ClockStrobe { .. }
            | FaultKind::Disk(_) => {
                for node in self.nodes_of(fault) {
                    self.inject_hardware_fault(fault, node, kernel);
                }
            }
            // A hang belongs to the process and not to the replica, so a restart cures it.
            FaultKind::Hang => {
                for instance in self.instances_of(fault) {
                    self.instances[instance.index()].faults.add(fault, kernel.now());
                }
                self.await_first_process(fault);
            }
            FaultKind::MemoryLeak { .. }
            | FaultKind::HandleLeak { .. }
            | FaultKind::Regression { .. }
            | FaultKind::Delay { .. }
            | FaultKind::SlowStart { .. }
            | FaultKind::SlowCheck { .. }
            | FaultKind::Errors { .. }
            | FaultKind::Gray { .. } => {
                for agent in self.agents_of(fault) {
                    self.inject_agent_fault(fault, agent, kernel);
                }
            }
            FaultKind::SlowNic { delay } => {
                let nodes = self.nodes_of(fault);
                self.network.slow_cards(onset(fault), &nodes, delay);
            }
            FaultKind::Link(link) => {
                let links = match &fault.victims {
                    Victims::Links { from, to, both } => LinkSet::between(from, to, *both),
                    Victims::Cluster
                    | Victims::Nodes(_)
                    | Victims::Agents(_)
                    | Victims::Service(_)
                    | Victims::Load(_) => {
                        LinkSet::touching(&self.nodes_of(fault), self.nodes.len())
                    }
                };
                self.network.impair(onset(fault), links, link);
            }
            FaultKind::Partition(shape) => self.network.partition(onset(fault), shape),
            FaultKind::Outage { severity } => {
                let Victims::Service(service) = fault.victims else { unreachable_victims(fault) };
                self.outages[service.index()].push((id, *severity));
            }
            FaultKind::Change(_) if replaces_pods => {}
            FaultKind::Drain => {
                self.monitor.drains.insert(id, self.nodes_of(fault));
            }
            FaultKind::Change(change) => self.begin_change_fault(id, change, kernel),
            FaultKind::Poison { share } => {
                let Victims::Load(load) = fault.victims else { unreachable_victims(fault) };
                self.clients[load].poison.push((id, *share));
            }
            // Both are part of the clients' arrival process from the start of the run.
            FaultKind::Surge { .. } | FaultKind::Herd { .. } => {}
        }
    }

    /// Keeps a fault pending for the targets that have never been started, so that it affects their
    /// first process. The stack may take a moment to start its replicas.
    fn await_first_process(&mut self, fault: &ScheduledFault) {
        for agent in self.agents_of(fault) {
            let exists = self.exists(agent);
            let agent = &mut self.agents[agent.index()];
            if agent.starts == 0 && exists {
                agent.ahead.push(fault.id);
            }
        }
    }

    /// The first process of an agent has been started. Faults that began before it take effect now,
    /// unless they have ended.
    pub(super) fn inject_pending_faults(&mut self, id: InstanceId, kernel: &mut Kernel) {
        let agent = self.place(id).agent;
        let pending = std::mem::take(&mut self.agents[agent.index()].ahead);

        let schedule = Arc::clone(&self.schedule);
        for fault in pending.into_iter().map(|fault| schedule.get(fault)) {
            match fault.kind {
                FaultKind::AgentCrash => {
                    self.end_process(id, Exit::Abnormal, Some(fault.id), true, kernel)
                }
                _ => self.instances[id.index()].faults.add(fault, kernel.now()),
            }
        }
    }

    fn inject_hardware_fault(&mut self, fault: &ScheduledFault, node: NodeId, kernel: &mut Kernel) {
        let now = kernel.now();
        let id = fault.id;
        match &fault.kind {
            FaultKind::SlowCpu { speed } => {
                self.host(node).cpu_shares.push((id, speed.get()));
                self.set_cpu_speed(node, kernel);
            }
            FaultKind::SlowDisk { factor } => {
                self.host(node).disk_factors.push((id, *factor));
                self.set_disk(node, kernel);
            }
            FaultKind::ClockStep { by, forward } => {
                self.nodes[node.index()].clock.step(*by, *forward)
            }
            FaultKind::ClockDrift { ppm } => {
                self.host(node).drifts.push((id, ppb(*ppm)));
                self.set_drift(node, kernel);
            }
            FaultKind::ClockStrobe { by, every } => {
                self.nodes[node.index()].clock.strobe_on(now, *by, *every)
            }
            FaultKind::Disk(failure) => {
                let host = self.host(node);
                match failure {
                    DiskFailure::Stall => host.disk_stalls.push(id),
                    DiskFailure::Full => host.disk_fulls.push(id),
                    DiskFailure::Errors { share } => host.disk_errors.push((id, *share)),
                    DiskFailure::Misdirected { share } => {
                        host.disk_misdirections.push((id, *share))
                    }
                    DiskFailure::BitFlips { bits } => self.flip_bits(fault, node, *bits),
                }
                self.set_disk(node, kernel);
            }
            _ => unreachable_victims(fault),
        }
    }

    /// Begins a fault in the software or the data of an agent. It affects every instance that runs
    /// or is started while the fault lasts.
    fn inject_agent_fault(&mut self, fault: &ScheduledFault, agent: AgentId, kernel: &mut Kernel) {
        self.agents[agent.index()].faults.add(fault, kernel.now());
        for instance in self.running_instances(agent) {
            self.instances[instance.index()].faults.add(fault, kernel.now());
            self.set_leak(instance, kernel);
        }
    }

    /// Handles [`Event::FaultEnds`]: removes the effect of this fault, and of no other.
    #[cold]
    pub(super) fn end_fault(&mut self, id: FaultId, kernel: &mut Kernel) {
        let schedule = Arc::clone(&self.schedule);
        let fault = &schedule.faults[id.0 as usize];
        self.record(kernel, TraceKind::FaultEnded(id));

        match &fault.kind {
            FaultKind::Crash { .. } => {
                for node in self.nodes_of(fault) {
                    self.end_crash(node, id, kernel);
                }
            }
            FaultKind::Pause => {
                for node in self.nodes_of(fault) {
                    self.resume(node, kernel);
                }
            }
            FaultKind::Stack(_) => {
                for node in self.nodes_of(fault) {
                    self.host(node).stack_faults.retain(|(known, _)| *known != id);
                    self.impair(node, kernel);
                }
            }
            FaultKind::SlowCpu { .. }
            | FaultKind::SlowDisk { .. }
            | FaultKind::ClockDrift { .. }
            | FaultKind::ClockStrobe { .. }
            | FaultKind::Disk(_) => {
                for node in self.nodes_of(fault) {
                    self.clear_hardware_fault(fault, node, kernel);
                }
            }
            FaultKind::CrashLoop { .. }
            | FaultKind::Hang
            | FaultKind::MemoryLeak { .. }
            | FaultKind::HandleLeak { .. }
            | FaultKind::Regression { .. }
            | FaultKind::Delay { .. }
            | FaultKind::SlowStart { .. }
            | FaultKind::SlowCheck { .. }
            | FaultKind::Errors { .. }
            | FaultKind::Gray { .. } => self.clear_agent_fault(id, kernel),
            FaultKind::ReplicaDown => {
                self.clear_agent_fault(id, kernel);
                for agent in self.agents_of(fault) {
                    if self.agents[agent.index()].faults.downs.is_empty() {
                        self.restart_after_fault(agent, kernel);
                    }
                }
            }
            FaultKind::SlowNic { .. } | FaultKind::Link(_) | FaultKind::Partition(_) => {
                self.network.lift(id)
            }
            FaultKind::Outage { .. } => self
                .outages
                .iter_mut()
                .for_each(|outages| outages.retain(|(known, _)| *known != id)),
            FaultKind::Poison { .. } => {
                self.clients
                    .iter_mut()
                    .for_each(|client| client.poison.retain(|(known, _)| *known != id));
            }
            FaultKind::Drain => {
                self.monitor.drains.remove(&id);
            }
            FaultKind::Change(_) => self.operator.cuts.retain(|known| *known != id),
            // A one-off effect is not undone, and the arrival process ends a surge by itself.
            FaultKind::AgentCrash
            | FaultKind::ClockStep { .. }
            | FaultKind::Surge { .. }
            | FaultKind::Herd { .. } => {}
        }
    }

    fn clear_hardware_fault(&mut self, fault: &ScheduledFault, node: NodeId, kernel: &mut Kernel) {
        let id = fault.id;
        if let FaultKind::ClockStrobe { by, every } = &fault.kind {
            self.nodes[node.index()].clock.strobe_off(*by, *every);
        }
        let host = self.host(node);
        host.cpu_shares.retain(|(known, _)| *known != id);
        host.drifts.retain(|(known, _)| *known != id);
        host.disk_factors.retain(|(known, _)| *known != id);
        host.disk_stalls.retain(|known| *known != id);
        host.disk_fulls.retain(|known| *known != id);
        host.disk_errors.retain(|(known, _)| *known != id);
        host.disk_misdirections.retain(|(known, _)| *known != id);
        self.set_cpu_speed(node, kernel);
        self.set_disk(node, kernel);
        self.set_drift(node, kernel);
    }

    /// Ends the effects of a fault on the agents that it affected, on whatever node they run.
    fn clear_agent_fault(&mut self, id: FaultId, kernel: &mut Kernel) {
        let now = kernel.now();
        for agent in &mut self.agents {
            agent.faults.lift(id, now);
            agent.ahead.retain(|pending| *pending != id);
        }

        for instance in (0..self.instances.len()).map(InstanceId::from_index) {
            let faults = &mut self.instances[instance.index()].faults;
            let was_hung = !faults.hangs.is_empty();
            if !faults.lift(id, now) {
                continue;
            }

            let hang_has_ended = was_hung && faults.hangs.is_empty();
            self.set_leak(instance, kernel);
            if hang_has_ended {
                self.resume_stuck_process(instance, kernel);
            }
        }
    }

    fn set_cpu_speed(&mut self, node: NodeId, kernel: &mut Kernel) {
        let host = self.host(node);
        let share = host.cpu_shares.iter().map(|(_, share)| share).product();
        host.cpu.set_speed(kernel.now(), share);
        self.rearm_cpu(node, kernel);
    }

    /// Applies the combined effect of the faults in progress to the disk.
    fn set_disk(&mut self, node: NodeId, kernel: &mut Kernel) {
        let now = kernel.now();
        let host = self.host(node);
        host.disk.slow(now, host.disk_factors.iter().map(|(_, factor)| factor).product());
        host.disk.set_full(now, !host.disk_fulls.is_empty());
        host.disk.set_errors(now, together(&host.disk_errors));
        host.disk.set_misdirected(now, together(&host.disk_misdirections));
        if host.disk_stalls.is_empty() {
            host.disk.unstall(now)
        } else {
            host.disk.stall(now)
        }
        if host.disk.queue_len() > 0 && host.has_disk_fault() {
            self.recorder.harm.meet(now, node);
        }
        self.rearm_disk(node, kernel);
    }

    fn set_drift(&mut self, node: NodeId, kernel: &mut Kernel) {
        let now = kernel.now();
        let faults: i64 = self.host(node).drifts.iter().map(|(_, drift)| drift).sum();
        let state = &mut self.nodes[node.index()];
        state.clock.set_drift(now, state.own_drift.saturating_add(faults));
        // The deadline stands in the node's time, and its clock now runs at another rate.
        if let Some(deadline) = state.deadline {
            kernel.set_timer(
                state.timeout_timer,
                state.clock.when(deadline, now),
                Event::NodeTimeout(node),
            );
        }
    }

    /// Applies the combined effect of the faults in progress to an agent's leak; on a paused host
    /// nothing leaks.
    pub(super) fn set_leak(&mut self, instance: InstanceId, kernel: &mut Kernel) {
        let node = self.node_of(instance);
        let state = &self.instances[instance.index()];
        if state.process == Process::Down {
            return;
        }
        let slot = state.slot;
        let rate = if self.nodes[node.index()].paused() {
            0
        } else {
            state.faults.leaks.iter().map(|(_, rate)| rate.0).sum()
        };
        self.host(node).memory.set_leak(kernel.now(), slot, Bytes(rate));
        self.rearm_memory(node, kernel);
    }

    /// Each bit flips in one of the host's files, in proportion to what is on the medium: the
    /// stack's records, its agents' states, and copies of others'.
    fn flip_bits(&mut self, fault: &ScheduledFault, node: NodeId, bits: u32) {
        let instances = self.host(node).instances.clone();
        for bit in 0..bits {
            let mut draw =
                self.streams.draw(BIT_FLIP.part(u64::from(bit)), u64::from(node.0), fault.key);
            let mut durable = vec![self.host(node).records.bytes_durable()];
            durable.extend(
                instances
                    .iter()
                    .map(|instance| self.instances[instance.index()].state.bytes_durable()),
            );
            durable.extend(
                self.host(node)
                    .state_replicas
                    .values()
                    .map(|state_replica| state_replica.file.bytes_durable()),
            );
            match choose_file(&mut draw, &durable) {
                Some(0) => drop(self.host(node).records.flip(&mut draw)),
                Some(file) => {
                    let instance = instances
                        .get(file - 1)
                        .map(|instance| &mut self.instances[instance.index()].state);
                    let state_replicas = self.nodes[node.index()]
                        .host
                        .iter_mut()
                        .flat_map(|host| host.state_replicas.values_mut());
                    let state = instance.or_else(|| {
                        state_replicas
                            .map(|state_replica| &mut state_replica.file)
                            .nth(file - 1 - instances.len())
                    });
                    state.expect("the file that was chosen").flip(&mut draw);
                }
                None => {}
            }
        }
    }

    pub(super) fn nodes_of(&self, fault: &ScheduledFault) -> Vec<NodeId> {
        match &fault.victims {
            Victims::Nodes(nodes) => nodes.clone(),
            Victims::Agents(agents) => {
                agents.iter().map(|agent| self.directory.agents[agent.index()].node).collect()
            }
            Victims::Cluster => (0..self.hosts()).map(NodeId::from_index).collect(),
            Victims::Service(_) | Victims::Load(_) | Victims::Links { .. } => {
                unreachable_victims(fault)
            }
        }
    }

    /// The running processes that a fault affects.
    fn instances_of(&self, fault: &ScheduledFault) -> Vec<InstanceId> {
        self.agents_of(fault).into_iter().flat_map(|agent| self.running_instances(agent)).collect()
    }

    fn running_instances(&self, agent: AgentId) -> Vec<InstanceId> {
        let running =
            |instance: &InstanceId| self.instances[instance.index()].process != Process::Down;
        self.agents[agent.index()].instances.iter().copied().filter(running).collect()
    }

    fn agents_of(&self, fault: &ScheduledFault) -> Vec<AgentId> {
        match &fault.victims {
            Victims::Agents(agents) => agents.clone(),
            Victims::Nodes(nodes) => {
                nodes.iter().flat_map(|node| self.directory.agents_of(*node)).copied().collect()
            }
            Victims::Service(service) => self.directory.services[service.index()].agents.clone(),
            Victims::Cluster => (0..self.agents.len()).map(AgentId::from_index).collect(),
            Victims::Load(_) | Victims::Links { .. } => unreachable_victims(fault),
        }
    }
}

/// The share hit by at least one of several independent causes.
fn together(shares: &[(FaultId, Ratio)]) -> Ratio {
    let spared: f64 = shares.iter().map(|(_, share)| 1.0 - share.get()).product();
    Ratio::new(1.0 - spared).expect("a product of shares is a share")
}

fn onset(fault: &ScheduledFault) -> Onset {
    Onset { fault: fault.id, key: fault.key, start: fault.start, until: fault.end }
}

fn unreachable_victims(fault: &ScheduledFault) -> ! {
    panic!(
        "fault {} of kind {:?} was scheduled with victims {:?}",
        fault.name, fault.kind, fault.victims
    )
}
