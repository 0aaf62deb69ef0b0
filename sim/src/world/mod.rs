//! The world: hosts, network, agents, clients and faults in one [`Model`], with a [`Machine`] on
//! every node.
//!
//! The schedule of faults and the arrivals of requests are drawn from random streams that nothing
//! in the world can influence. The machines see only messages, their own clock and their own
//! agents. The recorder sees everything.
//!
//! Contract: every message is delivered, dropped or still on its way, and the network counts them
//! so; every request of a client ends (success, fallback response, error or last timeout) or is
//! open at the end; nothing that a machine is given reveals ground truth.

mod agent_faults;
mod agents;
mod attachments;
mod blame;
mod caches;
mod calls;
mod clients;
mod connections;
mod control;
mod dry_run;
mod endings;
mod event;
mod evictions;
mod extrapolation;
mod fault_events;
mod fencing;
mod footprint;
mod harm;
mod hosts;
mod injection;
mod jobs;
mod latency_window;
mod ledger;
mod machines;
mod membership;
mod messages;
mod offers;
mod operator;
mod outages;
mod overrides;
mod pods;
mod preloading;
mod probes;
mod readings;
mod reasons;
mod record;
mod releases;
mod replication;
mod request_log;
mod requests;
mod retransmission;
mod sampling;
mod scaling;
mod scheduling;
mod sidecars;
mod slowness;
mod stack_faults;
mod stalls;
mod startup;
mod state;
mod state_replicas;
mod symptoms;
mod traffic;
mod writes;

#[cfg(test)]
mod tests;

use std::sync::Arc;

use hms_machine::change::Notice;
use hms_machine::sorted::SortedSet;
use hms_machine::{
    AgentId, AgentPlace, Alert, Bytes, ConsensusEvent, Directory, Duration, Effect, Instant,
    Machine, NodeId, NodePlace, Seed, ServiceId, ServicePlace, Streams,
};
use hms_scenario::model::{CallMode, Scenario, Service};
use slotmap::SlotMap;

use crate::cluster::topology::Topology;
use crate::faults::Schedule;
use crate::kernel::{Model, QueueKind, Scheduler, Simulation};
use crate::network::Network;
use crate::services::placement::Placement;

pub use calls::Ending;
pub use control::{ActionRow, ControlLog, ControlState, Controller};
pub use event::Event;
pub use extrapolation::Mark;
pub use footprint::{AttemptFailure, CallFootprint, ServiceFootprint};
pub use harm::{BUCKET, Ended, Harm, HarmRow, Hindered, Kill, REACH};
pub use ledger::{Audit, Ledger};
pub use messages::{Carries, InFlight};
pub use operator::{NoticeRow, Planner};
pub use overrides::Overrider;
pub use pods::{Deletion, DeletionRow, UpdateRow};
pub use preloading::Preloader;
pub use reasons::{Blame, FailedRequests, Reasons, ServiceTally, Stage};
pub use record::{
    AlertRow, ConsensusRow, Detail, LATE_WINDOW, LoadRecord, Recorder, Requests, SeriesRow, Totals,
    TraceKind, TraceRow, latency_histogram, record_latency,
};
pub use request_log::{Flow, RequestLog, RequestRow};
pub use sampling::Gauges;
pub use scaling::ScalingRow;
pub use stalls::Stalls;
pub use startup::load_begins;
pub use symptoms::{Blocked, CheckFailure, FailedCheck, Lookups, Saturation, Symptoms};
pub use traffic::{CallCounts, ServiceCounts, Traffic, TrafficRow};

use agents::{Agent, Instance, InstancePlace};
use calls::CallState;
use clients::Client;
use event::{BlockKey, CallKey, DelayKey, Flight, FlightKey, InstanceId, JobKey, LostKey};
use hosts::Node;
use injection::Delayed;
use jobs::Job;
use operator::Operator;
use retransmission::Lost;
use scaling::Scaler;
use startup::Startup;
use state_replicas::Block;

/// The random streams of the world, for another driver that is to meet the same requests, work and
/// start-up times.
pub mod draws {
    pub use super::agents::{CRASH_LOOP, STARTUP};
    pub use super::calls::{child_trace, downstream_trace};
    pub use super::clients::{MIX, POISON};
    pub use super::hosts::{BOOT, CLOCK};
    pub use super::jobs::{CALLS, ERRORS, WAIT, WORK, WRITES};
    pub use super::outages::OUTAGE;
    pub use crate::call::{BACKOFF, CACHE};
}

/// All state of a simulated cluster whose nodes run the machine `M`. A clone is a snapshot.
#[derive(Clone)]
pub struct World<M: Machine> {
    /// What is simulated.
    pub scenario: Arc<Scenario>,
    /// The faults of this run.
    pub schedule: Arc<Schedule>,
    /// Where all nodes are.
    pub topology: Arc<Topology>,
    /// What has been recorded so far.
    pub recorder: Recorder,
    /// What a controller keeps.
    pub control_state: ControlState,
    control: control::ControlLoop<M>,
    configuration: M::Configuration,
    directory: Arc<Directory>,
    streams: Streams,
    network: Network,
    nodes: Vec<Node<M>>,
    /// Indexed by `AgentId`.
    agents: Vec<Agent>,
    /// Indexed by [`InstanceId`].
    instances: Vec<Instance>,
    clients: Vec<Client>,
    /// Share of the calls to each service that fail at once, per outage in progress.
    outages: Vec<Vec<(crate::faults::FaultId, hms_machine::Ratio)>>,
    flights: SlotMap<FlightKey, Flight<M::Message>>,
    calls: SlotMap<CallKey, CallState>,
    jobs: SlotMap<JobKey, Job>,
    delayed: SlotMap<DelayKey, Delayed>,
    blocks: SlotMap<BlockKey, Block>,
    lost: SlotMap<LostKey, Lost<M::Message>>,
    /// Empty vectors that stand in for `effects` while those are carried out.
    buffers: Vec<Vec<Effect<M::Message>>>,
    /// What the machine that is being fed puts out.
    effects: Vec<Effect<M::Message>>,
    reported: Vec<ConsensusEvent>,
    notices: Vec<Notice>,
    alerts: Vec<Alert>,
    operator: Operator,
    scalers: Vec<Scaler>,
    control_plane: pods::ControlPlane,
    monitor: evictions::Monitor,
    startup: Startup,
    fences: fencing::Fences,
    writes: writes::Writes,
    caches: caches::Caches,
    connections: connections::Connections,
    planner: Option<Planner<M::Configuration>>,
    preloader: Option<Preloader<M>>,
    overrider: Option<Overrider<M::Configuration>>,
    overridden: overrides::Overridden,
    attachments: attachments::Attachments,
    /// Number of hosts that are paused.
    paused: usize,
}

/// How a world is set up besides scenario, configuration and seed.
#[derive(Clone, Debug, Default)]
pub struct Setup {
    /// How much is recorded.
    pub detail: Detail,
    /// Which structure holds pending events; results do not depend on it.
    pub queue: QueueKind,
    /// The faults, where they were edited or shrunk; otherwise the seed and the scenario make them.
    pub schedule: Option<Schedule>,
}

type Kernel = Scheduler<Event>;

impl<M: Machine> World<M> {
    /// A simulation at time zero: every host is powered on and boots, the faults and arrivals of
    /// the seed are scheduled.
    pub fn simulation(
        scenario: Arc<Scenario>,
        configuration: M::Configuration,
        seed: Seed,
        setup: Setup,
    ) -> Simulation<World<M>> {
        let streams = Streams::new(seed);

        let topology = Arc::new(Topology::new(&scenario));
        let placement = Placement::new(&scenario);
        let schedule =
            setup.schedule.unwrap_or_else(|| Schedule::generate(&scenario, &placement, &streams));
        let directory = Arc::new(directory(&scenario, &topology, &placement));

        let world = World {
            network: Network::new(&scenario.network, &topology),
            recorder: Recorder::new(setup.detail, &scenario),
            control_state: ControlState::default(),
            control: control::ControlLoop::idle(),
            nodes: Vec::new(),
            agents: Vec::new(),
            instances: Vec::new(),
            clients: Vec::new(),
            outages: vec![Vec::new(); scenario.services.len()],
            flights: SlotMap::with_key(),
            calls: SlotMap::with_key(),
            jobs: SlotMap::with_key(),
            fences: fencing::Fences::default(),
            writes: writes::Writes::new(&scenario),
            caches: caches::Caches::default(),
            connections: connections::Connections::new(&scenario),
            delayed: SlotMap::with_key(),
            blocks: SlotMap::with_key(),
            lost: SlotMap::with_key(),
            buffers: Vec::new(),
            effects: Vec::new(),
            reported: Vec::new(),
            notices: Vec::new(),
            alerts: Vec::new(),
            operator: Operator::default(),
            scalers: Scaler::all(&scenario, &placement),
            control_plane: pods::ControlPlane::new(&placement),
            monitor: evictions::Monitor::default(),
            startup: Startup::new(
                placement.by_service.iter().map(Vec::len).sum(),
                scenario.run.warmup,
            ),
            planner: None,
            preloader: None,
            overrider: None,
            attachments: attachments::Attachments::default(),
            overridden: overrides::Overridden::default(),
            paused: 0,
            scenario,
            schedule: Arc::new(schedule),
            topology,
            configuration,
            directory,
            streams,
        };

        let mut simulation = Simulation::with_queue(world, setup.queue);
        let (world, kernel) = simulation.parts_mut();
        world.set_up(kernel);
        simulation
    }

    /// Creates the nodes, replicas and clients, and schedules the first events.
    fn set_up(&mut self, kernel: &mut Kernel) {
        self.recorder.duplicate_writes = self.scenario.has_writes().then_some(0);
        let run = &self.scenario.run;
        let late_window = LATE_WINDOW.min(run.duration.saturating_sub(run.warmup).mul_f64(0.25));
        self.recorder.late_from = Instant::ZERO + run.duration.saturating_sub(late_window);

        self.prepare_control_plane(kernel);
        self.nodes.reserve_exact(self.directory.nodes.len());
        for index in 0..self.directory.nodes.len() {
            let node = NodeId::from_index(index);
            let host = Node::new(self, node, kernel);
            self.nodes.push(host);
        }
        for index in 0..self.directory.agents.len() {
            self.agents.push(Agent::default());
            let agent = AgentId::from_index(index);
            self.add_instance(agent, self.directory.agents[index].node, kernel);
        }
        for index in 0..self.scenario.loads.len() {
            let client = Client::new(self, index);
            self.clients.push(client);
        }

        // Events of one instant run in the order in which they are scheduled here.
        let schedule = Arc::clone(&self.schedule);
        let (at_zero, later): (Vec<_>, Vec<_>) =
            schedule.faults.iter().partition(|fault| fault.start == Instant::ZERO);
        for fault in later {
            kernel.schedule_at(fault.start, Event::FaultBegins(fault.id));
        }

        self.plan_host_changes(kernel);
        for index in 0..self.nodes.len() {
            self.power_on(NodeId::from_index(index), kernel);
        }

        // Faults at time zero come after the boots, or they would find nothing running.
        for fault in at_zero {
            kernel.schedule_at(fault.start, Event::FaultBegins(fault.id));
        }

        self.start_clients(kernel);
        self.start_autoscalers(kernel);
        kernel.schedule_at(Instant::ZERO + self.scenario.run.sample_every, Event::Sample);
    }

    /// The static knowledge that every node has.
    pub fn directory(&self) -> &Arc<Directory> {
        &self.directory
    }

    /// The network, for its counters and for what is cut.
    pub fn network(&self) -> &Network {
        &self.network
    }

    /// The machine of a node, if it is up.
    pub fn machine(&self, node: NodeId) -> Option<&M> {
        self.nodes[node.index()].machine.as_ref()
    }

    /// The configuration with which a node boots.
    pub fn configuration(&self) -> &M::Configuration {
        &self.configuration
    }

    /// Gives every node another configuration, as an operator's reload would: machines that run are
    /// handed to `reload`, later ones boot with it.
    pub fn reconfigure(
        &mut self,
        configuration: M::Configuration,
        reload: impl Fn(&mut M, &M::Configuration),
    ) {
        self.configuration = configuration;
        for machine in self.nodes.iter_mut().filter_map(|node| node.machine.as_mut()) {
            reload(machine, &self.configuration);
        }
        self.renew_overrides();
    }

    /// Ground truth: whether the host is up and not paused.
    pub fn works(&self, node: NodeId) -> bool {
        self.nodes[node.index()].works()
    }

    /// Which agent an instance is of, its service, and its node.
    fn place(&self, id: InstanceId) -> InstancePlace {
        self.instances[id.index()].place
    }

    fn node_of(&self, id: InstanceId) -> NodeId {
        self.place(id).node
    }

    fn service_of(&self, agent: AgentId) -> ServiceId {
        self.directory.agents[agent.index()].service
    }

    /// Whether the agent is a replica of a service that no stack is in charge of.
    fn is_external(&self, agent: AgentId) -> bool {
        self.scenario.services[self.service_of(agent).index()].external
    }

    fn hosts(&self) -> usize {
        self.scenario.cluster.hosts.len()
    }

    #[cold]
    fn record(&mut self, kernel: &Kernel, kind: TraceKind) {
        self.recorder.note(kernel, kind);
    }
}

/// The services that each operation of this one requires for most of its requests.
fn essential_callees(service: &Service) -> Vec<ServiceId> {
    let of_operations = service.operations.iter().map(|operation| {
        let calls = operation.calls.iter();
        let usual = calls.filter(|call| call.mode == CallMode::Required && call.chance.get() > 0.5);
        usual.map(|call| call.service).collect::<SortedSet<_>>()
    });
    let common =
        of_operations.reduce(|common, callees| common.intersection(&callees).copied().collect());
    Vec::from_iter(common.unwrap_or_default())
}

/// The deployment of a scenario, as its nodes know it. A service does not list its spares.
pub fn directory(scenario: &Scenario, topology: &Topology, placement: &Placement) -> Directory {
    let nodes = scenario.cluster.hosts.len() + scenario.loads.len();
    let places = (0..nodes).map(NodeId::from_index).map(|node| NodePlace {
        region: topology.region_of(node) as u32,
        zone: topology.zone_of(node) as u32,
        edge: topology.is_ingress(node),
        memory: scenario.cluster.hosts.get(node.index()).map_or(Bytes::ZERO, |host| host.memory),
    });
    let agents = placement
        .agents
        .iter()
        .map(|agent| AgentPlace { service: agent.service, node: agent.node });
    let services = scenario.services.iter().map(|service| ServicePlace {
        agents: Vec::new(),
        needs: service.needs.clone(),
        workers: service.workers,
        queue: service.queue,
        memory: service.memory.base,
        stateful: service.journal.is_some(),
        cached: !service.cache.is_zero(),
        defaulted: service.default_answer,
    });
    let external = scenario.services.iter().enumerate().filter(|(_, service)| service.external);
    let leases = scenario.services.iter().enumerate();
    let leases =
        leases.filter_map(|(index, service)| Some((ServiceId::from_index(index), service.lease?)));
    let mut directory = Directory::new(places.collect(), agents.collect(), services.collect())
        .with_absent(scenario.cluster.absent_at_first())
        .with_racks(scenario.cluster.hosts.iter().map(|host| host.rack as u32).collect())
        .with_leases(leases.collect())
        .with_callees(scenario.services.iter().map(essential_callees).collect())
        .with_external(external.map(|(index, _)| ServiceId::from_index(index)).collect());
    if scenario.run.running {
        let usual = |service: &Service| Duration::from_nanos_f64(service.startup.quantile(0.5));
        directory = directory.with_start_times(scenario.services.iter().map(usual).collect());
    }
    for (service, agents) in directory.services.iter_mut().zip(&placement.by_service) {
        service.agents.truncate(agents.len());
    }
    directory
}

impl<M: Machine> Model for World<M> {
    type Event = Event;

    /// The handlers are not inlined: the rare ones would take the place of the frequent ones in the
    /// processor's instruction cache, which is what limits the speed of a run.
    #[inline(always)]
    fn handle(&mut self, event: Event, kernel: &mut Kernel) {
        // The events of a paused host wait until it resumes.
        if self.paused > 0 && self.postpone(event) {
            return;
        }

        match event {
            Event::Deliver(flight, _) => self.on_packet_arrival(flight, kernel),
            Event::NodeTimeout(node) => self.on_node_timeout(node, kernel),
            Event::Cpu(node) => self.on_cpu_timer(node, kernel),
            Event::Disk(node) => self.on_disk_timer(node, kernel),
            Event::Arrival(load) => self.on_open_loop_arrival(load as usize, kernel),
            Event::Resend(lost) => self.resend(lost, kernel),
            Event::Memory(node) => self.on_memory_timer(node, kernel),
            Event::Boot(node, life) => self.boot(node, life, kernel),
            Event::Think { load, client } => self.on_think_time_over(load as usize, client, kernel),
            Event::Call(call) => self.on_call_timer(call, kernel),
            Event::Waited(job) => self.job_worked(job, kernel),
            Event::DelayOver(request) => self.on_delay_over(request, kernel),
            Event::Agent(instance, life) => self.on_agent_timer(instance, life, kernel),
            Event::LateCheck(instance) => self.report_late_checks(instance, kernel),
            Event::CrashLoop(instance, life) => self.on_crash_loop_timer(instance, life, kernel),
            Event::Flush(instance, life) => self.flush_journal(instance, life, kernel),
            Event::Unconfirmed(instance, life) => {
                self.on_replication_timeout(instance, life, kernel)
            }
            // A dry run must not see the future of the scenario.
            Event::FaultBegins(_) | Event::FaultEnds(_) | Event::HostChange(_)
                if self.operator.is_frozen => {}
            Event::Operator => self.on_operator_timer(kernel),
            Event::FaultBegins(fault) => {
                self.recorder.fault_began();
                self.begin_fault(fault, kernel);
            }
            Event::FaultEnds(fault) => self.end_fault(fault, kernel),
            Event::HostChange(change) => self.change_host(change as usize, kernel),
            Event::MeasureUsage(scaler) => self.measure_usage(scaler, kernel),
            Event::Scale(scaler) => self.scale(scaler, kernel),
            Event::Replace(service, fault) => self.begin_release(service, fault, kernel),
            Event::MonitorHosts => self.on_monitor_timer(kernel),
            Event::Reconcile(service) => self.reconcile(service, kernel),
            Event::Publish(agent, node) => self.publish_pod(agent, node, kernel),
            Event::Control => self.end_period(kernel),
            Event::Sample => self.sample(kernel),
        }
    }

    #[inline(always)]
    fn fingerprint(event: &Event) -> u64 {
        event.fingerprint()
    }
}
