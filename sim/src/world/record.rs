//! The records of a run: rows of the trace, rows of the series, requests by outcome. The world
//! writes them and never reads them.

use hdrhistogram::Histogram;
use hms_machine::scripting::ScriptLog;
use hms_machine::{
    AgentId, Alert, Bytes, CallOutcome, Component, ConsensusEvent, Duration, Exit, Instant, NodeId,
    Record, StateSource,
};
use hms_scenario::model::{Scenario, SloGoal};

use super::calls::Ending;
use super::control::ControlLog;
use super::harm::{BUCKET, Harm};
use super::latency_window::LatencyWindow;
use super::operator::NoticeRow;
use super::pods::{DeletionRow, UpdateRow};
use super::reasons::{Blame, Reasons};
use super::request_log::{Flow, RequestLog};
use super::scaling::ScalingRow;
use super::stalls::{Stalls, Waited};
use super::symptoms::Symptoms;
use super::traffic::Traffic;
use crate::faults::FaultId;

/// Number of the stack's components.
pub(crate) const COMPONENTS: usize = Component::ALL.len();

/// In an open load a shorter wait is no stall, unless it misses a latency objective.
const OPEN_STALL_MIN: Duration = Duration::from_secs(1);

/// A request is delayed beyond this many times the mean latency without faults. Even of a
/// log-normal latency with a sigma of 1, only 0.3 % are.
const DELAY_FACTOR: u64 = 10;

/// How much of a run is kept.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Detail {
    /// Changes of state, beliefs and actions.
    #[default]
    Changes,
    /// Every message and every attempt of a call as well; costs time and memory in proportion to
    /// the events.
    Full,
}

/// A row of the trace.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TraceRow {
    /// True time.
    pub at: Instant,
    /// Seq of the event during which it was written: what caused it, and its place among the rows
    /// of one instant.
    pub seq: u64,
    /// What happened.
    pub kind: TraceKind,
}

/// A step of consensus that a node has reported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsensusRow {
    /// True time.
    pub at: Instant,
    /// The node.
    pub node: NodeId,
    /// The step.
    pub event: ConsensusEvent,
}

/// What a row of the trace says. All but `Stack` is ground truth.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum TraceKind {
    /// A scheduled fault begins.
    FaultBegan(FaultId),
    /// A scheduled fault ends.
    FaultEnded(FaultId),
    /// A host goes down.
    NodeDown(NodeId),
    /// A host has booted and its stack runs.
    NodeUp(NodeId),
    /// Nothing runs on the host any more, until it resumes.
    NodePaused(NodeId),
    /// The host runs on.
    NodeResumed(NodeId),
    /// The process of an agent has ended.
    AgentDown {
        /// The agent.
        agent: AgentId,
        /// Where it ran.
        node: NodeId,
        /// How.
        exit: Exit,
        /// The fault that did it, if one did.
        fault: Option<FaultId>,
    },
    /// The process of an agent has been started.
    AgentStarting {
        /// The agent.
        agent: AgentId,
        /// Where.
        node: NodeId,
    },
    /// An agent takes requests.
    AgentReady {
        /// The agent.
        agent: AgentId,
        /// Where.
        node: NodeId,
    },
    /// An agent has responded to its first request since it became ready.
    AgentServed {
        /// The agent.
        agent: AgentId,
        /// Where.
        node: NodeId,
    },
    /// An agent has built its state.
    StateRebuilt {
        /// The agent.
        agent: AgentId,
        /// Where.
        node: NodeId,
        /// Entries that any instance of the agent had acknowledged to callers, without those that
        /// an earlier rebuild has lost and this one does not bring back.
        acknowledged: u64,
        /// Of those, entries that the new state has; the others are lost.
        kept: u64,
        /// From where the state was taken.
        source: StateSource,
    },
    /// A node says something about itself.
    Stack {
        /// The node that says it.
        node: NodeId,
        /// What it says.
        record: Record,
        /// For a suspicion or its end: whether the peer really was down, paused or cut off from
        /// this node at that moment.
        justified: bool,
    },
    /// Full detail: a message was handed to the network.
    Sent {
        /// Sender.
        from: NodeId,
        /// Receiver.
        to: NodeId,
        /// Size.
        bytes: Bytes,
        /// Whether the network took it.
        taken: bool,
    },
    /// Full detail: a message reached its receiver.
    Received {
        /// Sender.
        from: NodeId,
        /// Receiver.
        to: NodeId,
    },
    /// Full detail: an attempt ended, or found no way out.
    Attempt {
        /// The agent that was called, if the call was routed.
        agent: Option<AgentId>,
        /// From dispatch to end.
        elapsed: Duration,
        /// How.
        outcome: CallOutcome,
    },
}

/// A row of the series: what happened since the row before, for one load, or for the cluster where
/// `load` is `None`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SeriesRow {
    /// End of the interval.
    pub at: Instant,
    /// Requests by outcome.
    pub requests: Requests,
    /// Median latency of the requests that ended in the interval; zero if none did.
    pub latency_p50: Duration,
    /// 99th percentile of it.
    pub latency_p99: Duration,
    /// Requests at agents, of clients and of other services, that the stack turned away.
    pub shed: u64,
    /// Hosts that are up and not paused.
    pub nodes_up: u32,
    /// Agents that take requests.
    pub agents_ready: u32,
    /// Requests waiting or worked on at agents.
    pub jobs: u32,
    /// Pairs (node, peer) in which the node suspects the peer.
    pub suspicions: u32,
    /// Messages of the stack.
    pub stack_messages: u64,
    /// Bytes of the stack's messages.
    pub stack_bytes: u64,
    /// Messages of services.
    pub service_messages: u64,
    /// Bytes of services' messages.
    pub service_bytes: u64,
    /// CPU time of the stack over all hosts.
    pub stack_cpu: Duration,
    /// CPU time of services over all hosts.
    pub service_cpu: Duration,
    /// CPU time of the stack by component, in the order of [`hms_machine::Component::ALL`]: what
    /// its inputs cost at the hosts' nominal speed, counted when they are handled. Their sum may
    /// differ from `stack_cpu` by work that still waits and by the extra time of slow processors.
    pub stack_cpu_by: [Duration; COMPONENTS],
    /// Bytes of the stack's messages by component, without duplicates that the network makes.
    pub stack_bytes_by: [u64; COMPONENTS],
}

/// Requests of clients, by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Requests {
    /// Made.
    pub started: u64,
    /// Succeeded in time, served by the service itself all the way down.
    pub succeeded: u64,
    /// Succeeded in time, with a fallback response for some service.
    pub degraded: u64,
    /// Ended by an error, a refusal, or the last timeout.
    pub failed: u64,
}

impl Requests {
    /// What was added since `earlier`.
    pub fn since(&self, earlier: &Requests) -> Requests {
        Requests {
            started: self.started - earlier.started,
            succeeded: self.succeeded - earlier.succeeded,
            degraded: self.degraded - earlier.degraded,
            failed: self.failed - earlier.failed,
        }
    }

    /// All that have ended.
    pub fn ended(&self) -> u64 {
        self.succeeded + self.degraded + self.failed
    }

    /// Those that had not ended.
    pub fn open(&self) -> u64 {
        self.started - self.ended()
    }

    fn count(&mut self, ending: Ending) {
        match ending {
            Ending::Succeeded => self.succeeded += 1,
            Ending::Degraded => self.degraded += 1,
            Ending::Failed => self.failed += 1,
        }
    }
}

/// Requests of one load, with their latencies. Requests that started before the end of the warm-up
/// are left out of everything here.
#[derive(Clone, Debug)]
pub struct LoadRecord {
    /// By outcome.
    pub requests: Requests,
    /// Latency of the succeeded ones, ns; relative error at most 0.1 %.
    pub succeeded: Histogram<u64>,
    /// Latency of all that ended, the failed ones with the time after which their client gave up,
    /// ns; relative error at most 0.1 %.
    pub ended: Histogram<u64>,
    /// Latency of those that got a fallback response; `None` where none did.
    pub degraded: Option<Histogram<u64>>,
    /// Those that ended in the last part of the run, which shows whether it has recovered.
    pub late: Requests,
    /// Those for which a write was executed again.
    pub duplicate_writes: u64,
    /// How long its clients were kept waiting; empty for an open load.
    pub stalls: Stalls,
    /// The same for an open load, whose clients omit no requests.
    waits: Stalls,
}

impl LoadRecord {
    /// The mean latency without faults; zero if no request has succeeded.
    pub fn usual_latency(&self) -> Duration {
        self.stalls.usual().max(self.waits.usual())
    }
}

/// The last part of a run is so long, unless that is more than a quarter of the measured time.
pub const LATE_WINDOW: Duration = Duration::from_secs(15);

/// An alert that a node has sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlertRow {
    /// True time.
    pub at: Instant,
    /// The sender.
    pub node: NodeId,
    /// What it sent.
    pub alert: Alert,
}

/// Everything that is kept of a run.
#[derive(Clone, Debug)]
pub struct Recorder {
    /// Rows of the trace, in order.
    pub trace: Vec<TraceRow>,
    /// Steps of consensus, in order.
    pub consensus: Vec<ConsensusRow>,
    /// What nodes have told about the configuration, in order.
    pub notices: Vec<NoticeRow>,
    /// The alerts that nodes have sent to their receivers, in order.
    pub alerts: Vec<AlertRow>,
    /// Replicas that were added and removed, in order.
    pub scalings: Vec<ScalingRow>,
    /// What a controller has seen and done.
    pub control: ControlLog,
    /// What the stack's script has decided, printed and recorded.
    pub script: ScriptLog,
    /// The releases that the control plane of a real system has made, in order.
    pub updates: Vec<UpdateRow>,
    /// The pods that it has deleted, in order.
    pub deletions: Vec<DeletionRow>,
    /// Rows of the series, in order.
    pub series: Vec<SeriesRow>,
    /// Per load.
    pub loads: Vec<LoadRecord>,
    /// CPU time of the stack since the start, by component.
    pub stack_cpu_by: [Duration; COMPONENTS],
    /// Bytes of the stack's messages since the start, by component.
    pub stack_bytes_by: [u64; COMPONENTS],
    /// Attempts of calls around those that did not end well.
    pub harm: Harm,
    /// The part of the CPU time of monitoring that metrics took, with the inputs in which they did.
    pub metrics_cpu: Duration,
    /// The CPU time of the optimizer's plans. No other total has it, since it delays no replica.
    pub planning_cpu: Duration,
    /// The part of its bytes that carried metrics.
    pub metrics_bytes: u64,
    /// Requests of clients and calls of services, by when they were made, warm-up included.
    pub request_log: RequestLog,
    /// Why calls and requests failed, and how time was spent.
    pub reasons: Reasons,
    /// The state of services while requests failed.
    pub symptoms: Symptoms,
    /// For each service, how near its calls and probes have come to any limit.
    pub footprint: Vec<super::ServiceFootprint>,
    /// Calls between services over time; recorded only if it is set before the run.
    pub traffic: Option<Box<Traffic>>,
    /// What has happened since the start, warm-up included.
    pub total: Requests,
    /// Requests that the stack has turned away.
    pub(crate) shed: u64,
    /// Calls of a former primary that a service has carried out after one of a later primary.
    pub stale_writes: u64,
    /// Requests of clients for which a write was executed again after the warm-up; `None` if there
    /// are no writes, or the driver does not count them.
    pub duplicate_writes: Option<u64>,
    /// Latencies since the last row of the series.
    pub(crate) window: LatencyWindow,
    pub(crate) last: Totals,
    pub(crate) detail: Detail,
    pub(crate) warmup: Instant,
    /// When the requests of [`LoadRecord::late`] begin to count.
    pub(crate) late_from: Instant,
    /// No fault has begun yet.
    is_calm: bool,
}

/// Running totals, of which the series shows differences. The units are those of [`SeriesRow`].
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Totals {
    /// Requests by outcome, warm-up included.
    pub requests: Requests,
    /// Requests that the stack turned away.
    pub shed: u64,
    /// Messages of the stack.
    pub stack_messages: u64,
    /// Their bytes.
    pub stack_bytes: u64,
    /// Messages of services.
    pub service_messages: u64,
    /// Their bytes.
    pub service_bytes: u64,
    /// CPU time of the stack over all hosts.
    pub stack_cpu: Duration,
    /// CPU time of services over all hosts.
    pub service_cpu: Duration,
    /// CPU time of the stack by component.
    pub stack_cpu_by: [Duration; COMPONENTS],
    /// Bytes of the stack's messages by component.
    pub stack_bytes_by: [u64; COMPONENTS],
}

/// The greatest value that a histogram of latencies can grow to: 146 years, in nanoseconds.
pub(super) const LATENCY_MAX: u64 = u64::MAX / 4;

/// An empty histogram of latencies in nanoseconds. It grows with the values that [`record_latency`]
/// adds.
pub fn latency_histogram(significant_digits: u8) -> Histogram<u64> {
    // From a microsecond: below it, buckets would only cost memory.
    let mut histogram = Histogram::new_with_bounds(1_000, 1_000_000_000, significant_digits)
        .expect("bounds are valid");
    histogram.auto(true);
    histogram
}

/// Adds `count` requests with this latency to a [`latency_histogram`].
pub fn record_latency(histogram: &mut Histogram<u64>, latency: Duration, count: u64) {
    if count > 0 {
        histogram
            .record_n(latency.as_nanos().min(LATENCY_MAX), count)
            .expect("the histogram grows");
    }
}

/// The strictest limit that the scenario's SLOs set on the latency of a load.
fn latency_objective(scenario: &Scenario, index: usize) -> Option<Duration> {
    let limits = scenario.slos.iter().filter_map(|slo| match slo.goal {
        SloGoal::Latency { load, most, .. } => {
            load.is_none_or(|load| load == index).then_some(most)
        }
        SloGoal::SuccessRate { .. } | SloGoal::Outage { .. } => None,
    });
    limits.min()
}

impl Recorder {
    /// A recorder without records.
    pub fn new(detail: Detail, scenario: &Scenario) -> Self {
        let warmup = scenario.run.warmup;
        let load = |index| LoadRecord {
            requests: Requests::default(),
            succeeded: latency_histogram(3),
            ended: latency_histogram(3),
            degraded: None,
            late: Requests::default(),
            duplicate_writes: 0,
            stalls: Stalls::default(),
            waits: Stalls::with_objective(latency_objective(scenario, index)),
        };
        Recorder {
            trace: Vec::new(),
            consensus: Vec::new(),
            notices: Vec::new(),
            alerts: Vec::new(),
            script: ScriptLog::new(warmup),
            scalings: Vec::new(),
            control: ControlLog::default(),
            updates: Vec::new(),
            deletions: Vec::new(),
            series: Vec::new(),
            loads: (0..scenario.loads.len()).map(load).collect(),
            stack_cpu_by: [Duration::ZERO; COMPONENTS],
            stack_bytes_by: [0; COMPONENTS],
            harm: Harm::default(),
            metrics_cpu: Duration::ZERO,
            planning_cpu: Duration::ZERO,
            metrics_bytes: 0,
            request_log: RequestLog::default(),
            reasons: Reasons::new(Instant::ZERO + warmup),
            symptoms: Symptoms::default(),
            footprint: super::footprint::empty(scenario),
            traffic: None,
            total: Requests::default(),
            shed: 0,
            stale_writes: 0,
            duplicate_writes: None,
            late_from: Instant::MAX,
            window: LatencyWindow::new(),
            last: Totals::default(),
            detail,
            warmup: Instant::ZERO + warmup,
            is_calm: true,
        }
    }

    /// Adds a row to the trace, for the event that is being dispatched.
    #[cold]
    pub(super) fn note(&mut self, kernel: &super::Kernel, kind: TraceKind) {
        self.trace.push(TraceRow { at: kernel.now(), seq: kernel.current_seq(), kind });
    }

    /// A client has made a request. Instants do not go back.
    pub fn request_started(&mut self, load: usize, at: Instant) {
        self.total.started += 1;
        self.request_log.begin(Flow::Load(load), at);
        if at >= self.warmup {
            self.loads[load].requests.started += 1;
        }
    }

    /// A fault begins: what follows does not show what is usual.
    pub fn fault_began(&mut self) {
        self.is_calm = false;
    }

    /// Whether no fault has begun yet.
    pub fn is_calm(&self) -> bool {
        self.is_calm
    }

    /// A client's request has ended. `is_closed`: its client belongs to a closed load, and has sent
    /// nothing else meanwhile.
    pub fn request_ended(
        &mut self,
        load: usize,
        started: Instant,
        now: Instant,
        ending: Ending,
        blame: Blame,
        is_closed: bool,
    ) {
        self.reasons.request_ended(load, started, ending, blame);
        let latency = now - started;
        self.window.add(latency);
        let measured = started >= self.warmup;
        let record = &mut self.loads[load];
        let waited =
            Waited { started, ended: now, ending, is_measured: measured, is_calm: self.is_calm };
        // A stalled client is in an outage, although its request succeeds in the end.
        let is_stalled = is_closed && record.stalls.count(waited);
        self.request_log.end(
            Flow::Load(load),
            started,
            now,
            ending == Ending::Succeeded && !is_stalled,
        );
        let tolerated = record.waits.objective.unwrap_or(OPEN_STALL_MIN).min(OPEN_STALL_MIN);
        let is_slow = !is_closed && record.waits.count(waited) && latency > tolerated;
        if ending != Ending::Succeeded {
            self.request_log.blame(load, started, blame);
        } else if is_slow {
            self.request_log.note_slow(load, started);
        } else if !is_closed
            && latency > BUCKET
            && latency > record.waits.usual().saturating_mul(DELAY_FACTOR)
        {
            self.request_log.note_delayed(load, started);
        }
        self.total.count(ending);
        if measured {
            record.requests.count(ending);
            if now > self.late_from {
                record.late.count(ending);
            }
            record_latency(&mut record.ended, latency, 1);
            match ending {
                Ending::Succeeded => record_latency(&mut record.succeeded, latency, 1),
                Ending::Degraded => record_latency(
                    record.degraded.get_or_insert_with(|| latency_histogram(3)),
                    latency,
                    1,
                ),
                Ending::Failed => {}
            }
        }
    }
}
