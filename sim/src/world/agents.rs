//! Agents: processes that start, become ready, die and come back, with state built from a journal.
//!
//! down → starting (start-up time, state built, dependencies asked) → ready (→ stopping) → down. An
//! agent has one process on each node on which its node's software has started it; each is an
//! *instance* with a state of its own, and nothing here keeps two of them from running at once. A
//! process that dies on a living host resets its connections, so its callers notice at once; when a
//! host dies, its callers get no signal.

use std::collections::VecDeque;

use hms_machine::{
    AgentEvent, AgentId, Bytes, Duration, Exit, Instant, Machine, NodeId, Priority, Purpose,
    ServiceId, StateSource,
};
use hms_scenario::model::{CallPolicy, Sync};

use super::agent_faults::AgentFaults;
use super::calls::{Caller, NewCall, child_trace};
use super::event::{DiskTag, Event, InstanceId, JobKey, Task};
use super::ledger::Ledger;
use super::offers::Offers;
use super::probes::DeepCheck;
use super::releases::Loaded;
use super::replication::ReplicationProgress;
use super::requests::Tally;
use super::slowness::{BurstState, CpuQuota};
use super::state::NewFile;
use super::state_replicas::{Shipped, Term};
use super::{Kernel, TraceKind, World};
use crate::cluster::disk::{DiskOutcome, OperationKind};
use crate::cluster::memory::AgentSlot;
use crate::cluster::storage::StateFile;
use crate::cluster::usage::Class;
use crate::faults::FaultId;
use crate::kernel::TimerId;

/// Start-up time, by agent and number of its start.
pub const STARTUP: Purpose = Purpose::named("agent/startup");
/// Lifetime in a crash loop, by agent and number of its start.
pub const CRASH_LOOP: Purpose = Purpose::named("agent/crash-loop");

/// An agent whose dependency does not respond asks again after this (a usual period of start-up
/// checks).
const NEEDS_RETRY: Duration = Duration::from_millis(200);
/// Timeout of one such question.
const NEEDS_TIMEOUT: Duration = Duration::from_secs(1);
/// File handles of a process (the usual soft limit of Linux).
pub(super) const HANDLES: f64 = 1024.0;

/// What is true of an agent wherever it runs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Agent {
    /// Where it was ever started, in order; the first is the node on which it was placed.
    pub(super) instances: Vec<InstanceId>,
    /// Starts so far, of all instances: what is drawn for a life is drawn by this number.
    pub(super) starts: u64,
    /// Faults of its process that began before it had one.
    pub(super) ahead: Vec<FaultId>,
    /// Messages about its state so far.
    pub(super) messages: u64,
    /// Probes of work so far, of all instances.
    pub(super) probes: u64,
    /// The entries that it has acknowledged to its callers.
    pub(super) ledger: Ledger,
    /// What faults do at present to its software or data: it holds for every instance that is
    /// started meanwhile.
    pub(super) faults: AgentFaults,
    /// Its present or next burst of slow requests.
    pub(super) burst: BurstState,
    /// When a process of it last became ready.
    pub(super) ready_at: Instant,
    /// CPU time of the work that it has done since its autoscaler last measured.
    pub(super) cpu_used: Duration,
    pub(super) inbound: super::sidecars::Inbound,
    pub(super) under_way: super::footprint::UnderWay,
}

/// The identity of an instance.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InstancePlace {
    pub(super) agent: AgentId,
    pub(super) service: ServiceId,
    pub(super) node: NodeId,
}

/// A process of an agent on a node, and what it remembers.
#[derive(Clone, Debug)]
pub(crate) struct Instance {
    pub(super) place: InstancePlace,
    pub(super) process: Process,
    /// Starts and ends so far; an event of an earlier life is stale.
    pub(super) life: u32,
    /// Number of the agent's start that began its present life.
    pub(super) start: u64,
    /// From where this life takes its state.
    pub(super) source: StateSource,
    pub(super) timer: TimerId,
    flush_timer: TimerId,
    /// Position among the agents of its host.
    pub(super) slot: AgentSlot,
    pub(super) waiting: VecDeque<JobKey>,
    /// See [`hms_machine::Context::set_time_needed`].
    pub(super) time_needed: Duration,
    pub(super) busy: u32,
    /// Requests that wait on a process that is stuck.
    pub(super) stuck: Vec<JobKey>,
    /// The latest probe of each kind that waits on it too, and since when.
    pub(super) stuck_probes: Vec<(hms_machine::Probe, Instant)>,
    /// Whether it would be ready if it were not stuck.
    is_startup_stuck: bool,
    /// Probes that wait for a worker, and since when.
    pub(super) checks: VecDeque<(hms_machine::Probe, Instant)>,
    /// Responses to probes that a fault holds back, each with when it is due.
    pub(super) late_checks: Vec<(Instant, AgentEvent)>,
    /// Readiness probes that wait for dependencies.
    pub(super) deep_check: DeepCheck,
    /// Everything accepted and still without a response.
    pub(super) accepted: Vec<JobKey>,
    /// What is on the host's disk.
    pub(super) state: StateFile,
    /// The start that built it last.
    pub(super) built: Term,
    /// A file that is being written.
    pub(super) writing: Option<NewFile>,
    /// What is known of state replicas elsewhere.
    pub(super) shipped: Vec<Shipped>,
    /// What its acknowledgements wait for, and what waits.
    pub(super) replicating: ReplicationProgress,
    /// What state replicas have offered to this start.
    pub(super) offers: Offers,
    /// Responded to its first request since it became ready.
    pub(super) served: bool,
    pub(super) tally: Tally,
    pub(super) loaded: Loaded,
    /// What the process has used of its CPU limit.
    pub(super) quota: CpuQuota,
    pub(super) faults: AgentFaults,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Process {
    Down,
    /// Start-up work until the timer fires.
    Starting,
    /// Asking another node for the state; this many questions were sent.
    Fetching {
        asked: u32,
    },
    /// Reading and replaying the state.
    Loading,
    /// Asking for its dependencies; this many have not responded yet.
    Asking {
        missing: u32,
        failed: bool,
    },
    Ready,
    /// Takes no more requests, and ends when it has finished those that it has and flushed its
    /// journal.
    Stopping {
        flushing: bool,
    },
}

impl Instance {
    fn new<M: Machine>(
        world: &World<M>,
        place: InstancePlace,
        slot: AgentSlot,
        kernel: &mut Kernel,
    ) -> Self {
        let journal = world.scenario.services[place.service.index()].journal.as_ref();
        let (entry, snapshot) =
            journal.map_or((Bytes::ZERO, Bytes::ZERO), |journal| (journal.entry, journal.snapshot));
        Instance {
            place,
            process: Process::Down,
            life: 0,
            start: 0,
            source: StateSource::Local,
            timer: kernel.new_timer(),
            flush_timer: kernel.new_timer(),
            slot,
            waiting: VecDeque::new(),
            time_needed: Duration::ZERO,
            busy: 0,
            stuck: Vec::new(),
            stuck_probes: Vec::new(),
            is_startup_stuck: false,
            checks: VecDeque::new(),
            late_checks: Vec::new(),
            deep_check: DeepCheck::default(),
            accepted: Vec::new(),
            state: StateFile::new(entry, snapshot),
            built: Term::default(),
            writing: None,
            shipped: Vec::new(),
            replicating: ReplicationProgress::new(kernel.new_timer()),
            offers: Offers::default(),
            served: false,
            tally: Tally::default(),
            loaded: Loaded::default(),
            quota: CpuQuota::default(),
            faults: AgentFaults::default(),
        }
    }

    pub(super) fn ready(&self) -> bool {
        self.process == Process::Ready
    }

    /// Whether requests may still write to its journal.
    pub(super) fn takes_entries(&self) -> bool {
        matches!(self.process, Process::Ready | Process::Stopping { .. })
    }

    pub(super) fn hangs(&self) -> bool {
        !self.faults.hangs.is_empty()
    }

    #[inline]
    pub(super) fn out_of_handles(&mut self, now: Instant) -> bool {
        self.faults.handles(now) >= HANDLES
    }
}

impl<M: Machine> World<M> {
    /// The instance of an agent on a node, if it was ever started there.
    pub(super) fn instance_at(&self, agent: AgentId, node: NodeId) -> Option<InstanceId> {
        self.agents[agent.index()]
            .instances
            .iter()
            .copied()
            .find(|instance| self.node_of(*instance) == node)
    }

    /// Makes room for an agent on a node on which it has not been.
    pub(super) fn add_instance(
        &mut self,
        agent: AgentId,
        node: NodeId,
        kernel: &mut Kernel,
    ) -> InstanceId {
        let id = InstanceId::from_index(self.instances.len());
        let place = InstancePlace { agent, service: self.service_of(agent), node };
        let host = self.host(node);
        let slot = host.memory.add();
        host.instances.push(id);
        let instance = Instance::new(self, place, slot, kernel);
        self.instances.push(instance);
        self.agents[agent.index()].instances.push(id);
        id
    }

    /// Agents of which at least one process takes requests.
    pub(super) fn agents_ready(&self) -> u32 {
        let ready = |agent: &&Agent| {
            agent.instances.iter().any(|instance| self.instances[instance.index()].ready())
        };
        self.agents.iter().filter(ready).count() as u32
    }

    /// Starts a replica at the request of the node's stack. An ingress node hosts none.
    #[cold]
    pub(super) fn start_agent(
        &mut self,
        node: NodeId,
        agent: AgentId,
        source: StateSource,
        kernel: &mut Kernel,
    ) {
        if self.nodes[node.index()].host.is_none() {
            return;
        }

        let id =
            self.instance_at(agent, node).unwrap_or_else(|| self.add_instance(agent, node, kernel));
        self.start_process(id, source, kernel);
    }

    /// The replicas of external services start with their host, since no stack starts them.
    pub(super) fn start_external(&mut self, node: NodeId, kernel: &mut Kernel) {
        for id in self.host(node).instances.clone() {
            if self.is_external(self.place(id).agent) {
                self.start_process(id, StateSource::Local, kernel);
            }
        }
    }

    /// The last fault that kept a replica down has ended. Starts that it held back go on; if there
    /// are none, the replica starts by itself where it ran last. On a host that is down, it is left
    /// to the next boot.
    pub(super) fn restart_after_fault(&mut self, agent: AgentId, kernel: &mut Kernel) {
        let instances = self.agents[agent.index()].instances.clone();
        let mut is_starting = false;
        for id in &instances {
            if self.instances[id.index()].process == Process::Starting {
                self.begin_startup(*id, kernel);
                is_starting = true;
            }
        }
        let last = instances
            .into_iter()
            .max_by_key(|id| self.instances[id.index()].start)
            .expect("every agent has a place");
        let was_started = self.agents[agent.index()].starts > 0;
        let is_wanted =
            was_started && self.exists(agent) && !self.is_deleted(agent, self.node_of(last));
        if !is_starting && is_wanted && self.machine(self.node_of(last)).is_some() {
            self.start_process(last, StateSource::Local, kernel);
        }
    }

    /// How long the start of this number takes.
    pub(super) fn startup_time(&self, agent: AgentId, start: u64) -> Duration {
        let mut draw = self.streams.draw(STARTUP, u64::from(agent.0), start);
        let startup = &self.scenario.services[self.service_of(agent).index()].startup;
        self.agents[agent.index()]
            .faults
            .startup(Duration::from_nanos_f64(startup.sample(&mut draw)))
    }

    /// Lets the start-up time of a process pass, unless a fault keeps its replica down.
    fn begin_startup(&mut self, id: InstanceId, kernel: &mut Kernel) {
        let instance = &self.instances[id.index()];
        let InstancePlace { agent, node, .. } = instance.place;
        if self.agents[agent.index()].faults.downs.is_empty() {
            let remaining = self.control_plane.rest_of_startup(agent, node, kernel.now());
            let startup = remaining.unwrap_or_else(|| self.startup_time(agent, instance.start));
            let startup = if self.was_running(id, kernel.now()) { Duration::ZERO } else { startup };

            kernel.set_timer(
                instance.timer,
                kernel.now().saturating_add(startup),
                Event::Agent(id, instance.life),
            );
        }
    }

    /// Starts a new process of an instance, unless it has one already.
    fn start_process(&mut self, id: InstanceId, source: StateSource, kernel: &mut Kernel) {
        let scenario = self.scenario.clone();
        let place = self.place(id);
        let service = &scenario.services[place.service.index()];
        let now = kernel.now();
        let loaded = self.load_release(place, now);

        let agent = &mut self.agents[place.agent.index()];
        let instance = &mut self.instances[id.index()];
        if instance.process != Process::Down {
            return;
        }

        agent.starts += 1;
        instance.process = Process::Starting;
        instance.life += 1;
        instance.start = agent.starts;
        instance.source = source;
        instance.loaded = loaded;
        instance.offers = Offers::default();
        instance.served = false;
        instance.tally = Tally::default();
        instance.faults = agent.faults.of_new_process(now);
        instance.quota = CpuQuota::default();

        let slot = instance.slot;
        let node = place.node;
        self.begin_startup(id, kernel);
        self.host(node).memory.start(now, slot, &service.memory);
        self.set_leak(id, kernel);
        self.record(kernel, TraceKind::AgentStarting { agent: place.agent, node });

        // The process may be doomed already: by a crash loop, a lack of memory or a pending fault.
        self.arm_crash_loop(id, kernel);
        self.on_memory_timer(node, kernel);
        self.inject_pending_faults(id, kernel);
    }

    /// Start-up work is over, something is asked again, or the time to stop is over.
    #[cold]
    pub(super) fn on_agent_timer(&mut self, id: InstanceId, life: u32, kernel: &mut Kernel) {
        if self.instances[id.index()].life != life {
            return;
        }
        match self.instances[id.index()].process {
            Process::Starting => match self.crashes_on_load(id) {
                Some(push) => self.end_process(id, Exit::Abnormal, Some(push), true, kernel),
                None => self.load_state(id, kernel),
            },
            Process::Fetching { asked } => self.fetch(id, asked, kernel),
            Process::Asking { .. } => self.ping_dependencies(id, kernel),
            Process::Stopping { .. } => self.end_process(id, Exit::Stopped, None, true, kernel),
            // The timer belongs to a process that has died meanwhile.
            Process::Down | Process::Loading | Process::Ready => {}
        }
    }

    /// Finishes a start that a hang has held up.
    pub(super) fn resume_startup(&mut self, id: InstanceId, kernel: &mut Kernel) {
        if self.instances[id.index()].is_startup_stuck {
            self.become_ready(id, kernel);
        }
    }

    /// Asks one replica of each service that must be there first.
    pub(super) fn ping_dependencies(&mut self, id: InstanceId, kernel: &mut Kernel) {
        let scenario = self.scenario.clone();
        let needs = &scenario.services[self.place(id).service.index()].needs;
        let agent = &mut self.instances[id.index()];
        if needs.is_empty() {
            return self.become_ready(id, kernel);
        }
        agent.process = Process::Asking { missing: needs.len() as u32, failed: false };
        self.ping(id, needs, NEEDS_TIMEOUT, kernel);
    }

    /// Asks one replica of each service; [`World::on_dependency_reply`] follows for each.
    pub(super) fn ping(
        &mut self,
        id: InstanceId,
        needs: &[ServiceId],
        timeout: Duration,
        kernel: &mut Kernel,
    ) {
        let life = self.instances[id.index()].life;
        let node = self.node_of(id);
        let policy = CallPolicy::new(timeout);
        for need in needs {
            let start = self.instances[id.index()].start;
            let agent = self.place(id).agent;
            let tally = &mut self.instances[id.index()].tally;
            let question = NewCall {
                node,
                caller: Caller::Startup { instance: id, life },
                service: *need,
                operation: 0,
                optional: false,
                policy: policy.clone(),
                trace: trace_of_start(agent, start, tally.questions),
                content: trace_of_start(agent, start, tally.questions),
                root: 0,
                is_covered: false,
                priority: Priority(0),
                deadline: kernel.now().saturating_add(policy.longest()),
                poison: false,
                token: None,
            };
            tally.questions += 1;
            self.start_call(question, kernel);
        }
    }

    /// A dependency has responded to a ping, or not. A starting process becomes ready once all have
    /// responded, and otherwise asks again. Any later ping belongs to a readiness probe.
    #[cold]
    pub(super) fn on_dependency_reply(
        &mut self,
        id: InstanceId,
        life: u32,
        ok: bool,
        kernel: &mut Kernel,
    ) {
        let agent = &mut self.instances[id.index()];
        if agent.life != life {
            return;
        }
        let Process::Asking { missing, failed } = &mut agent.process else {
            return self.on_readiness_reply(id, ok, kernel);
        };
        *missing -= 1;
        if !ok {
            *failed = true;
        }
        if *missing > 0 {
            return;
        }
        if *failed {
            let again = kernel.now().saturating_add(NEEDS_RETRY);
            kernel.set_timer(agent.timer, again, Event::Agent(id, life));
        } else {
            self.become_ready(id, kernel);
        }
    }

    /// Ends the startup of a process: it takes requests from now on, and its node is told.
    fn become_ready(&mut self, id: InstanceId, kernel: &mut Kernel) {
        let service = self.place(id).service.index();
        let instance = &mut self.instances[id.index()];

        // A hung process cannot finish its startup. The first start only sets the cluster up, so a
        // hang during it is treated as a hang of the running replica.
        instance.is_startup_stuck = instance.hangs() && instance.start > 1;
        if instance.is_startup_stuck {
            return;
        }

        instance.process = Process::Ready;
        if instance.start == 1 {
            self.startup.replica_ready(kernel.now());
        }

        let life = instance.life;
        if let Some(Sync::Every(every)) =
            self.scenario.services[service].journal.as_ref().map(|journal| journal.sync)
        {
            kernel.set_timer(
                instance.flush_timer,
                kernel.now().saturating_add(every),
                Event::Flush(id, life),
            );
        }

        let InstancePlace { agent, node, .. } = self.place(id);
        if !self.was_running(id, kernel.now()) {
            self.agents[agent.index()].ready_at = kernel.now();
        }
        self.record(kernel, TraceKind::AgentReady { agent, node });
        self.report(id, AgentEvent::Ready, kernel);
        self.continue_replication(id, kernel);
    }

    /// Flushes the journal behind the acknowledgements, and again after the interval.
    #[cold]
    pub(super) fn flush_journal(&mut self, id: InstanceId, life: u32, kernel: &mut Kernel) {
        let service = self.place(id).service.index();
        let node = self.node_of(id);
        let agent = &mut self.instances[id.index()];
        let Some(Sync::Every(every)) =
            self.scenario.services[service].journal.as_ref().map(|journal| journal.sync)
        else {
            return;
        };
        if agent.life != life || agent.process != Process::Ready {
            return;
        }
        kernel.set_timer(
            agent.flush_timer,
            kernel.now().saturating_add(every),
            Event::Flush(id, life),
        );
        if agent.state.has_unsynced() {
            self.submit_disk(
                node,
                OperationKind::Sync,
                Class::Service,
                DiskTag::EntrySync { instance: id, job: None },
                kernel,
            );
        }
    }

    /// Ends a process, whatever it was doing. With `reset` its host is still up, so callers see
    /// their connections reset and the supervisor is told of the exit.
    #[cold]
    pub(super) fn end_process(
        &mut self,
        id: InstanceId,
        exit: Exit,
        fault: Option<FaultId>,
        reset: bool,
        kernel: &mut Kernel,
    ) {
        let now = kernel.now();
        let InstancePlace { agent, node, .. } = self.place(id);
        let instance = &mut self.instances[id.index()];
        if instance.process == Process::Down {
            return;
        }

        // The new `life` makes the pending events of this process stale.
        instance.process = Process::Down;
        instance.life += 1;
        instance.waiting.clear();
        instance.stuck.clear();
        instance.stuck_probes.clear();
        instance.is_startup_stuck = false;
        instance.checks.clear();
        instance.late_checks.clear();
        instance.deep_check = DeepCheck::default();
        instance.busy = 0;

        // A hang ends with its process. Faults in the software or the data stay with the replica,
        // and the next process inherits them.
        instance.faults = AgentFaults::default();
        kernel.cancel_timer(instance.timer);
        kernel.cancel_timer(instance.flush_timer);
        instance.replicating.end(kernel);

        let slot = instance.slot;
        let accepted = std::mem::take(&mut instance.accepted);
        self.drop_new_file(id);
        self.record(kernel, TraceKind::AgentDown { agent, node, exit, fault });
        let ended = self.reset_requests(node, accepted, reset, kernel);

        let jobs = &self.jobs;
        let host = self.nodes[node.index()].host.as_mut().expect("agents stand on hosts");
        host.memory.stop(now, slot);
        if reset {
            host.cpu.retain(now, |task| match task {
                Task::Job(job) => jobs.contains_key(*job),
                Task::Replay { instance, .. } => *instance != id,
                Task::Deliver(_)
                | Task::Timeout
                | Task::Persisted { .. }
                | Task::Agent { .. }
                | Task::Measure
                | Task::Overhead => true,
            });
            self.rearm_cpu(node, kernel);
            self.rearm_memory(node, kernel);
            self.report(id, AgentEvent::Exited(exit), kernel);
            self.report_ended_requests(node, ended, kernel);
        }
    }

    /// The node stops a process of its own: what it works on may end within `grace`. A process that
    /// is not yet ready works on nothing.
    #[cold]
    pub(super) fn stop_agent(
        &mut self,
        node: NodeId,
        agent: AgentId,
        grace: Duration,
        kernel: &mut Kernel,
    ) {
        let Some(id) = self.instance_at(agent, node) else { return };
        let end = kernel.now().saturating_add(grace);
        let instance = &mut self.instances[id.index()];
        match instance.process {
            Process::Ready | Process::Stopping { .. } if !grace.is_zero() => {
                let sooner = instance.ready()
                    || kernel.timer_deadline(instance.timer).is_none_or(|deadline| end < deadline);
                if instance.ready() {
                    instance.process = Process::Stopping { flushing: false };
                    kernel.cancel_timer(instance.flush_timer);
                }
                if sooner {
                    kernel.set_timer(instance.timer, end, Event::Agent(id, instance.life));
                }
                self.stop_if_idle(id, kernel);
            }
            Process::Down
            | Process::Starting
            | Process::Fetching { .. }
            | Process::Loading
            | Process::Asking { .. }
            | Process::Ready
            | Process::Stopping { .. } => self.end_process(id, Exit::Stopped, None, true, kernel),
        }
    }

    /// A process that is to stop and has nothing left to do flushes its journal and ends. A stuck
    /// one does nothing.
    pub(super) fn stop_if_idle(&mut self, id: InstanceId, kernel: &mut Kernel) {
        let instance = &mut self.instances[id.index()];
        if instance.process != (Process::Stopping { flushing: false })
            || !instance.accepted.is_empty()
            || instance.hangs()
        {
            return;
        }
        if !instance.state.has_unsynced() {
            return self.end_process(id, Exit::Stopped, None, true, kernel);
        }
        instance.process = Process::Stopping { flushing: true };
        let tag = DiskTag::StopSync { instance: id, life: instance.life };
        self.submit_disk(self.node_of(id), OperationKind::Sync, Class::Service, tag, kernel);
    }

    /// The last flush of a process has ended, well or not.
    #[cold]
    pub(super) fn stop_synced(
        &mut self,
        id: InstanceId,
        life: u32,
        result: DiskOutcome,
        kernel: &mut Kernel,
    ) {
        let instance = &mut self.instances[id.index()];
        instance.state.synced(result);
        if instance.life == life && instance.process == (Process::Stopping { flushing: true }) {
            self.end_process(id, Exit::Stopped, None, true, kernel);
        }
    }

    /// Draws when this life of the agent will end, if it is in a crash loop.
    pub(super) fn arm_crash_loop(&mut self, id: InstanceId, kernel: &mut Kernel) {
        let agent = &self.instances[id.index()];
        if agent.process == Process::Down {
            return;
        }
        for (fault, after) in &agent.faults.loops {
            let purpose = CRASH_LOOP.part(self.schedule.get(*fault).key);
            let mut draw = self.streams.draw(purpose, u64::from(agent.place.agent.0), agent.start);
            let after = Duration::from_nanos_f64(after.sample(&mut draw));
            kernel
                .schedule_at(kernel.now().saturating_add(after), Event::CrashLoop(id, agent.life));
        }
    }

    #[cold]
    pub(super) fn on_crash_loop_timer(&mut self, id: InstanceId, life: u32, kernel: &mut Kernel) {
        let agent = &self.instances[id.index()];
        if let Some((fault, _)) = agent.faults.loops.first()
            && agent.life == life
        {
            let fault = *fault;
            self.end_process(id, Exit::Abnormal, Some(fault), true, kernel);
        }
    }
}

/// Trace id of the `ordinal`-th start-up question of a start.
fn trace_of_start(agent: AgentId, start: u64, ordinal: u64) -> u64 {
    child_trace(u64::from(agent.0) << 32 | start, ordinal)
}
