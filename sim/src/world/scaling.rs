//! Adds and removes spare replicas: for an autoscaler, by their CPU use, or for a push or a
//! controller.
//!
//! An autoscaler runs outside the cluster and never fails. Like the operator it writes into the
//! deployment; the nodes start and stop the processes.
//!
//! # Limits
//!
//! - An autoscaler follows CPU use only, and all callers learn of its decisions at once.
//! - Work probes count as CPU use, so expensive ones can keep an autoscaler from removing replicas.
//!   Start-up does not count.
//! - Without constraints on placement, the replicas that an autoscaler may add have fixed hosts, even
//!   if these are down or full. The last one is removed first. Faults of a random or numbered replica
//!   affect only those of the start, and one that is left in place of a removed one. Faults of
//!   hosts keep their hosts. The app's host map draws absent ones as down.
//! - A new replica gets calls as a restarted one does: callers without discovery or endpoints
//!   (`off`, `haproxy`, `nginx`) call it while it starts.
//! - A removed replica gets no more calls, is stopped 2 s later, and has `supervisor.shutdown` to
//!   finish its requests.

use std::collections::VecDeque;
use std::sync::Arc;

use hms_machine::{AgentId, Duration, Instant, Machine, ServiceId};
use hms_scenario::model::{Autoscaler, Scenario};

use super::agents::Process;
use super::event::Event;
use super::{Kernel, World};
use crate::faults::{FaultId, Victims};
use crate::services::autoscaler::{Controller, Usage};
use crate::services::placement::Placement;

/// An autoscaler, a push or a controller has added or removed a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ScalingRow {
    /// True time.
    pub at: Instant,
    /// The replica.
    pub agent: AgentId,
    /// Whether it exists from now on.
    pub exists: bool,
}

/// The autoscaler of a service.
#[derive(Clone, Debug)]
pub(super) struct Scaler {
    service: ServiceId,
    settings: Autoscaler,
    controller: Controller,
    /// The replicas that the service can have; the first ones exist.
    slots: Vec<AgentId>,
    /// Their CPU time until the last measurement.
    cpu_used: Vec<Duration>,
    /// Measurements that have not reached the controller: cores by slot, of the replicas that were
    /// ready for the whole period.
    on_the_way: VecDeque<Vec<Option<f64>>>,
}

impl Scaler {
    /// The autoscalers of a scenario.
    pub(super) fn all(scenario: &Scenario, placement: &Placement) -> Vec<Scaler> {
        let services = scenario.services.iter().enumerate();
        services
            .filter_map(|(index, model)| {
                let service = ServiceId::from_index(index);
                let settings = model.autoscaler.clone()?;
                Some(Scaler {
                    service,
                    settings: settings.clone(),
                    controller: Controller::new(settings, model.replicas),
                    slots: placement.with_spares(service),
                    cpu_used: vec![Duration::ZERO; placement.with_spares(service).len()],
                    on_the_way: VecDeque::new(),
                })
            })
            .collect()
    }
}

impl<M: Machine> World<M> {
    pub(super) fn start_autoscalers(&self, kernel: &mut Kernel) {
        for (position, scaler) in (0..).zip(&self.scalers) {
            kernel.schedule_in(scaler.settings.period, Event::MeasureUsage(position));
        }
    }

    /// Whether the deployment has this replica at present.
    pub(super) fn exists(&self, agent: AgentId) -> bool {
        let replicas = &self.directory.services[self.service_of(agent).index()].agents;
        replicas.binary_search(&agent).is_ok()
    }

    /// Turns a fault of one replica that has been removed to one that is left. Otherwise, scaling
    /// down would dodge faults.
    pub(super) fn aim_at_present_replica(&mut self, fault: FaultId) {
        let Victims::Agents(victims) = &self.schedule.get(fault).victims else { return };
        let [victim] = victims[..] else { return };
        if !self.exists(victim) {
            let present = &self.directory.services[self.service_of(victim).index()].agents;
            let other = present[victim.index() % present.len()];
            Arc::make_mut(&mut self.schedule).faults[fault.index()].victims =
                Victims::Agents(vec![other]);
        }
    }

    #[cold]
    pub(super) fn measure_usage(&mut self, position: u32, kernel: &mut Kernel) {
        let Scaler { settings, slots, cpu_used, .. } = &self.scalers[position as usize];
        let Autoscaler { period, metrics_delay, .. } = *settings;
        let total = |id: &AgentId| self.agents[id.index()].cpu_used;
        let cores = |(id, before): (&AgentId, &Duration)| {
            self.cores(*id, total(id) - *before, period, kernel.now())
        };
        let measured = slots.iter().zip(cpu_used).map(cores).collect();
        let totals = slots.iter().map(total).collect();

        let scaler = &mut self.scalers[position as usize];
        scaler.cpu_used = totals;
        scaler.on_the_way.push_back(measured);
        kernel.schedule_in(metrics_delay, Event::Scale(position));
        kernel.schedule_in(period, Event::MeasureUsage(position));
    }

    /// The cores that a replica has used in the period until now, if it was ready for all of it.
    pub(super) fn cores(
        &self,
        agent: AgentId,
        used: Duration,
        period: Duration,
        now: Instant,
    ) -> Option<f64> {
        // Throttled work is counted before it is done, and a cancelled request never does it.
        let limit = self.scenario.services[self.service_of(agent).index()].cpu_limit;
        let is_valid = self.serves(agent) && now - self.agents[agent.index()].ready_at >= period;
        let cores = used.as_secs_f64() / period.as_secs_f64();
        is_valid.then(|| cores.min(limit.unwrap_or(f64::INFINITY)))
    }

    /// A measurement has reached the controller.
    #[cold]
    pub(super) fn scale(&mut self, position: u32, kernel: &mut Kernel) {
        let scaler = &mut self.scalers[position as usize];
        let cores = scaler.on_the_way.pop_front().expect("each measurement has one decision");
        let service = scaler.service.index();
        let present = self.directory.services[service].agents.iter().zip(cores);
        let usage: Vec<_> = present.map(|(agent, cores)| self.usage(*agent, cores)).collect();
        let scaler = &mut self.scalers[position as usize];
        let replicas = scaler.controller.decide(&usage, kernel.now());
        self.resize(ServiceId::from_index(service), replicas as usize, kernel);
    }

    /// Gives a service the replicas that a push or a controller has set. Under an autoscaler they
    /// are its minimum. Returns the number that was set before.
    pub fn set_replicas(&mut self, service: ServiceId, replicas: u32, kernel: &mut Kernel) -> u32 {
        let present = self.directory.services[service.index()].agents.len() as u32;
        let (before, wanted) = match self.scalers.iter_mut().find(|one| one.service == service) {
            Some(scaler) => (scaler.controller.set_min(replicas), replicas.max(present)),
            None => (present, replicas),
        };
        self.resize(service, wanted as usize, kernel);
        before
    }

    fn resize(&mut self, service: ServiceId, replicas: usize, kernel: &mut Kernel) {
        let agents = (0..self.directory.agents.len()).map(AgentId::from_index);
        let slots = Vec::from_iter(agents.filter(|agent| self.service_of(*agent) == service));
        let before = self.directory.services[service.index()].agents.len();
        let after = replicas.min(slots.len());
        if after == before {
            return;
        }

        let changed = slots[before.min(after)..before.max(after)].to_vec();
        let at = kernel.now();
        let row = |agent: &AgentId| ScalingRow { at, agent: *agent, exists: after > before };
        self.recorder.scalings.extend(changed.iter().map(row));

        Arc::make_mut(&mut self.directory).services[service.index()].agents =
            slots[..after].to_vec();
        for agent in changed {
            self.reset_pods(agent, kernel);
        }
        self.redeploy(kernel);
    }

    pub(super) fn usage(&self, agent: AgentId, cores: Option<f64>) -> Usage {
        let mut instances = self.agents[agent.index()].instances.iter();
        if self.serves(agent) {
            cores.map_or(Usage::Missing, Usage::Cores)
        } else if self.directory.pods().get(&agent).is_some_and(Vec::is_empty)
            || instances.any(|id| {
                !matches!(self.instances[id.index()].process, Process::Down | Process::Ready)
            })
        {
            Usage::Unready
        } else {
            Usage::Missing
        }
    }

    /// Whether a process of the agent is ready on a host that works.
    pub(super) fn serves(&self, agent: AgentId) -> bool {
        let mut instances = self.agents[agent.index()].instances.iter();
        instances.any(|id| self.instances[id.index()].ready() && self.works(self.node_of(*id)))
    }
}
