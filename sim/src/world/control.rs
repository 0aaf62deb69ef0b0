//! The loop of a controller: it measures every service for a period, and then lets the controller
//! act.
//!
//! Like an autoscaler, a controller runs outside the cluster and never fails. Its measurements have
//! no delay, and all nodes learn of its actions at once. On the fork of a dry run it is not called.

use std::any::Any;
use std::sync::Arc;

use hms_machine::change::Document;
use hms_machine::control::{Observation, ServiceMetrics};
use hms_machine::statistics::ratio;
use hms_machine::{Draw, Duration, Instant, Machine, NodeId, Purpose, Ratio, ServiceId};
use hms_scenario::model::{Call, CallMode, Scenario};

use super::calls::Ending;
use super::event::Event;
use super::latency_window::LatencyWindow;
use super::{Kernel, World};
use crate::kernel::Scheduler;
use crate::services::autoscaler::Usage;

/// The chance of a controller, by its time.
const CONTROL: Purpose = Purpose::named("control");

/// Acts on the latest of [`ControlLog::periods`].
pub type Controller<M> = fn(&mut World<M>, &mut Scheduler<Event>);

/// What a controller has seen and done.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ControlLog {
    /// In order.
    pub periods: Vec<Arc<Observation>>,
    /// The actions that have changed something, in order.
    pub actions: Vec<ActionRow>,
}

/// What a controller has changed.
#[derive(Clone, Debug, PartialEq)]
pub struct ActionRow {
    /// True time.
    pub at: Instant,
    /// The change, such as `web: replicas 2 → 3`.
    pub text: String,
    /// Whether it has asked for more replicas, which causes no outage.
    pub adds_replicas: bool,
}

/// What a controller keeps in the world, so that a copy of the world has it too.
#[derive(Clone, Debug, Default)]
pub struct ControlState {
    /// The settings that it has changed.
    pub settings: Document,
    /// Whatever else it needs.
    pub memory: Option<Arc<dyn Any + Send + Sync>>,
}

/// The calls to one service within the present period.
#[derive(Clone, Debug)]
struct Meter {
    begun: u64,
    ended: u64,
    failed: u64,
    seconds: f64,
    latencies: LatencyWindow,
}

impl Meter {
    fn new() -> Meter {
        Meter { begun: 0, ended: 0, failed: 0, seconds: 0.0, latencies: LatencyWindow::new() }
    }
}

/// The state of the loop.
#[derive(Clone)]
pub(super) struct ControlLoop<M: Machine> {
    /// With the time between its calls.
    controller: Option<(Controller<M>, Duration)>,
    /// When the present period began.
    since: Instant,
    /// The CPU time of each agent until then.
    cpu_used: Vec<Duration>,
    /// By service. It is empty unless a period is under way.
    meters: Vec<Meter>,
    /// By service. It is empty until one is set.
    dimmers: Vec<f64>,
}

impl<M: Machine> ControlLoop<M> {
    pub(super) fn idle() -> Self {
        let (cpu_used, meters, dimmers) = Default::default();
        ControlLoop { controller: None, since: Instant::ZERO, cpu_used, meters, dimmers }
    }

    #[inline]
    pub(super) fn is_measuring(&self) -> bool {
        !self.meters.is_empty()
    }

    #[inline]
    pub(super) fn call_began(&mut self, service: ServiceId) {
        if let Some(meter) = self.meters.get_mut(service.index()) {
            meter.begun += 1;
        }
    }

    #[inline(never)]
    pub(super) fn call_ended(&mut self, service: ServiceId, took: Duration, ending: Ending) {
        let meter = &mut self.meters[service.index()];
        meter.ended += 1;
        meter.failed += u64::from(ending == Ending::Failed);
        meter.seconds += took.as_secs_f64();
        meter.latencies.add(took);
    }

    /// The chance of a call under a dimmer, if one applies.
    #[inline]
    pub(super) fn dimmed(&self, call: &Call) -> Option<Ratio> {
        let dimmer = self.dimmers.get(call.service.index())?;
        let chance = Ratio::new(dimmer * call.chance.get()).expect("both are shares");
        (call.mode == CallMode::Optional).then_some(chance)
    }

    /// The scenario with the chances that the dimmers give its calls.
    pub(super) fn dimmed_scenario(&self, mut scenario: Arc<Scenario>) -> Arc<Scenario> {
        if !self.dimmers.is_empty() {
            let services = Arc::make_mut(&mut scenario).services.iter_mut();
            let operations = services.flat_map(|service| &mut service.operations);
            for call in operations.flat_map(|operation| &mut operation.calls) {
                call.chance = self.dimmed(call).unwrap_or(call.chance);
            }
        }
        scenario
    }

    fn dimmer(&self, service: ServiceId) -> f64 {
        self.dimmers.get(service.index()).copied().unwrap_or(1.0)
    }
}

impl<M: Machine> World<M> {
    /// Sets what is called every period, or ends the loop. A period that is under way keeps its
    /// length.
    pub fn control_with(
        &mut self,
        controller: Option<(Controller<M>, Duration)>,
        kernel: &mut Scheduler<Event>,
    ) {
        self.control.controller = controller;
        if !self.control.is_measuring() {
            self.begin_period(kernel);
        }
    }

    /// The time between two calls of the controller, if there is one.
    pub fn control_period(&self) -> Option<Duration> {
        self.control.controller.map(|(_, period)| period)
    }

    /// A random stream for the controller's call at this time.
    pub fn control_draw(&self, now: Instant) -> Draw {
        self.streams.draw(CONTROL, now.as_nanos(), 0)
    }

    /// Sets the factor, from 0 to 1, on the chance of each optional call to a service. Returns the
    /// one before.
    pub fn set_dimmer(&mut self, service: ServiceId, dimmer: f64) -> f64 {
        self.control.dimmers.resize(self.scenario.services.len(), 1.0);
        std::mem::replace(&mut self.control.dimmers[service.index()], dimmer)
    }

    /// Lets every node wake when its machine now wants to, after a [`World::reconfigure`].
    pub fn follow_deadlines(&mut self, kernel: &mut Scheduler<Event>) {
        for (index, node) in self.nodes.iter_mut().enumerate() {
            if let Some(deadline) = node.machine.as_ref().map(M::deadline) {
                node.schedule_timeout(NodeId::from_index(index), deadline, kernel);
            }
        }
    }

    fn begin_period(&mut self, kernel: &mut Kernel) {
        let Some(period) = self.control_period() else { return };
        self.control.since = kernel.now();
        self.control.cpu_used = self.agents.iter().map(|agent| agent.cpu_used).collect();
        self.control.meters = vec![Meter::new(); self.scenario.services.len()];
        kernel.schedule_in(period, Event::Control);
    }

    #[cold]
    pub(super) fn end_period(&mut self, kernel: &mut Kernel) {
        let meters = std::mem::take(&mut self.control.meters);
        let Some((controller, _)) = self.control.controller else { return };
        if self.operator.is_frozen {
            return;
        }

        let at = kernel.now();
        let ids = (0..).map(ServiceId::from_index);
        let services = meters.into_iter().zip(ids).map(|(meter, id)| self.metrics(id, meter, at));
        let period = at - self.control.since;
        let observation = Observation { at, period, services: services.collect() };
        self.recorder.control.periods.push(Arc::new(observation));

        self.begin_period(kernel);
        controller(self, kernel);
    }

    fn metrics(&self, service: ServiceId, mut meter: Meter, now: Instant) -> ServiceMetrics {
        let period = now - self.control.since;
        let replicas = &self.directory.services[service.index()].agents;
        let (mut cores, mut measured, mut starting) = (0.0, 0, 0);
        for agent in replicas {
            let used = self.agents[agent.index()].cpu_used - self.control.cpu_used[agent.index()];
            match self.usage(*agent, self.cores(*agent, used, period, now)) {
                Usage::Cores(own) => (cores, measured) = (cores + own, measured + 1),
                Usage::Unready => starting += 1,
                Usage::Missing => {}
            }
        }

        let limits = self.scenario.services[service.index()].controlled_replicas();
        let per_call = |total: f64| ratio(total, meter.ended as f64).unwrap_or(0.0);
        ServiceMetrics {
            rate: meter.begun as f64 / period.as_secs_f64(),
            latency: Duration::from_nanos_f64(1e9 * per_call(meter.seconds)),
            errors: per_call(meter.failed as f64),
            latency_p99: meter.latencies.take_quantiles()[1],
            utilization: ratio(cores, f64::from(measured)).unwrap_or(0.0),
            replicas: replicas.len() as u32,
            ready: replicas.iter().filter(|agent| self.serves(**agent)).count() as u32,
            measured,
            starting,
            min_replicas: *limits.start(),
            max_replicas: *limits.end(),
            dimmer: self.control.dimmer(service),
        }
    }
}
