//! Services, their replicas, their state and the calls between them.

use hms_machine::protocol::Wire;
use hms_machine::{Bytes, Distribution, Duration, NodeId, Ratio, ServiceId};

use super::cache::{CacheStep, LookAside};
use super::family::{TracedCalls, TracedService};
use super::policy::CallPolicy;
use super::server::Server;
use crate::file::ScalingRate;

/// A service and what each replica of it is like.
#[derive(Clone, Debug, PartialEq)]
pub struct Service {
    /// Unique name.
    pub name: String,
    /// Its name in the files of a proxy, if that is not like its own.
    pub backend: Option<String>,
    /// Number of agents, at least 1.
    pub replicas: u32,
    /// Most agents that a controller may set; see [`Service::most_replicas`].
    pub max_replicas: Option<u32>,
    /// The number that the scenario states, if an override has changed it. Placement starts from
    /// this number, so that all other replicas stay where they are.
    pub resized_from: Option<u32>,
    /// On which nodes they run.
    pub placement: Placement,
    /// Requests that an agent works on at the same time, at least 1.
    pub workers: u32,
    /// Requests that wait for a worker; one more is refused at once.
    pub queue: u32,
    /// Its kinds of request; at least one.
    pub operations: Vec<Operation>,
    /// From the start of the process until it is ready (without replay of the journal), ns.
    pub startup: Distribution,
    /// Services of which one replica must respond before an agent becomes ready.
    pub needs: Vec<ServiceId>,
    /// Services that each readiness probe asks; not this one.
    pub readiness_needs: Vec<ServiceId>,
    /// What an agent occupies.
    pub memory: Memory,
    /// Durable state, if any.
    pub journal: Option<Journal>,
    /// Size of a request message.
    pub request: Bytes,
    /// Size of a reply message.
    pub reply: Bytes,
    /// Share of calls to which callers remember a response that will do; zero: they have no cache.
    pub cache: Ratio,
    /// Whether callers can live with a fixed response in place of the service's own.
    pub default_answer: bool,
    /// Its entries, if it is a cache.
    pub look_aside: Option<LookAside>,
    /// Periods in which a replica is slow without a fault.
    pub bursts: Option<Bursts>,
    /// Cores that one replica may use; `None`: all of its host.
    pub cpu_limit: Option<f64>,
    /// Whether somebody else runs it, so that no stack probes, restarts or moves its replicas.
    pub external: bool,
    /// Adds replicas to `replicas`, and removes them again. Such a service is not external and has
    /// no journal.
    pub autoscaler: Option<Autoscaler>,
    /// Only the replica that holds a lease of this length serves requests. Such a service is not
    /// external.
    pub lease: Option<Duration>,
    /// Whether it rejects calls with an older fencing token than one that it has seen.
    pub fencing: bool,
    /// How its program behaves.
    pub server: Server,
    /// Settings of the calls to it that a search leaves alone.
    pub fixed: Vec<crate::file::Fixed>,
    /// What calm traces showed of it.
    pub traced: Option<TracedService>,
    /// Its long-lived requests, which a run lacks.
    pub streams: Option<crate::file::OpenStreams>,
}

/// The horizontal autoscaler of Kubernetes, with a target for CPU use.
#[derive(Clone, Debug, PartialEq)]
pub struct Autoscaler {
    /// Fewest replicas; see [`Service::fewest_replicas`].
    pub min: Option<u32>,
    /// Most replicas; see [`Service::most_replicas`].
    pub max: u32,
    /// Cores that each replica requests.
    pub cpu_request: f64,
    /// Mean CPU use to aim for, as a multiple of the request; above zero.
    pub cpu_target: f64,
    /// Time between two decisions, and over which CPU use is averaged; above zero.
    pub period: Duration,
    /// From a measurement to the decision that is based on it.
    pub metrics_delay: Duration,
    /// Stabilization window for adding replicas.
    pub up_window: Duration,
    /// Stabilization window for removing replicas.
    pub down_window: Duration,
    /// Whether it has a `behavior`, with which Kubernetes limits its steps in another way.
    pub has_behavior: bool,
    /// How fast it may add replicas.
    pub up_rate: ScalingRate,
    /// How fast it may remove them.
    pub down_rate: ScalingRate,
}

impl Service {
    /// The fewest replicas that it can have.
    pub fn fewest_replicas(&self) -> u32 {
        self.autoscaler.as_ref().and_then(|autoscaler| autoscaler.min).unwrap_or(self.replicas)
    }

    /// The most replicas that it can have at a time. An override can raise `replicas` above the
    /// maximum of the autoscaler.
    pub fn most_replicas(&self) -> u32 {
        let scaled = self.autoscaler.as_ref().map(|autoscaler| autoscaler.max);
        let limit = scaled.or(self.max_replicas).unwrap_or(0);
        self.replicas.max(limit).max(self.server.deployment.pushed_replicas)
    }

    /// The numbers of replicas that a controller may set. An external service keeps its own, and so
    /// does one with a journal.
    pub fn controlled_replicas(&self) -> std::ops::RangeInclusive<u32> {
        let can_scale = !self.external && self.journal.is_none();
        if can_scale { 1..=self.most_replicas() } else { self.replicas..=self.replicas }
    }

    /// The calls of all its operations.
    pub fn calls(&self) -> impl Iterator<Item = &Call> {
        self.operations.iter().flat_map(|operation| &operation.calls)
    }

    /// What a proxy can see of a call to one of its operations.
    pub fn wire(&self, operation: usize) -> Wire {
        let Operation { method, path, .. } = &self.operations[operation];
        Wire {
            protocol: self.server.protocol,
            method: method.clone(),
            path: path.clone(),
            error_status: self.server.error_status,
            is_direct: false,
            backend: self.backend.clone(),
        }
    }

    /// Whether the scenario names its operations.
    pub fn names_operations(&self) -> bool {
        self.operations.iter().any(|operation| !operation.name.is_empty())
    }
}

/// A kind of request to a service.
#[derive(Clone, Debug, PartialEq)]
pub struct Operation {
    /// Unique within the service; empty for the one operation of a service that names none.
    pub name: String,
    /// CPU time of one request on a core of speed 1, ns.
    pub work: Distribution,
    /// Time after the work for which a request holds its worker without using the CPU, ns.
    pub wait: Option<Distribution>,
    /// Share of requests that fail although nothing is wrong.
    pub errors: Ratio,
    /// Whether it is safe to send a request twice. The policies of calls include this; that of a
    /// load with a mix cannot.
    pub idempotent: bool,
    /// Whether the scenario states that it is idempotent, which also covers the writes that it calls.
    pub is_stated_idempotent: bool,
    /// Settings of the calls to it that a search leaves alone.
    pub fixed: Vec<crate::file::Fixed>,
    /// Its HTTP method, if known.
    pub method: Option<String>,
    /// Its path, if known.
    pub path: Option<String>,
    /// Calls to other services, in the order in which they are made after work and wait.
    pub calls: Vec<Call>,
    /// What calm traces showed of it.
    pub traced: Option<TracedCalls>,
}

impl Operation {
    /// Its calls in groups that follow each other: those of one stage, or a single call without a
    /// stage.
    pub fn stages(&self) -> impl Iterator<Item = &[Call]> {
        self.calls.chunk_by(|call, next| call.stage.is_some() && call.stage == next.stage)
    }
}

/// Periods in which a replica is slow. All times are in ns.
#[derive(Clone, Debug, PartialEq)]
pub struct Bursts {
    /// From the end of one burst, or the start of the run, to the next.
    pub every: Distribution,
    /// Length of a burst.
    pub duration: Distribution,
    /// Additional wait of a request that is taken up during a burst.
    pub wait: Distribution,
}

impl Bursts {
    /// Additional wait of a request, averaged over all time; ns.
    pub fn mean_wait(&self) -> f64 {
        self.wait.mean() * self.duration.mean() / (self.duration.mean() + self.every.mean())
    }
}

impl Service {
    /// The number of replicas that the scenario states.
    pub fn stated_replicas(&self) -> u32 {
        self.resized_from.unwrap_or(self.replicas)
    }

    /// Changes the number of replicas, and remembers the stated one.
    pub fn resize(&mut self, replicas: u32) {
        let stated = self.stated_replicas();
        self.resized_from = (replicas != stated).then_some(stated);
        self.replicas = replicas;
    }
}

/// Where the replicas of a service run.
#[derive(Clone, Debug, PartialEq)]
pub enum Placement {
    /// Round robin over zones, then over the nodes of each, starting behind the previous service.
    Spread,
    /// Replica k on node `k mod len`.
    Nodes(Vec<NodeId>),
}

/// A call from one service to another.
#[derive(Clone, Debug, PartialEq)]
pub struct Call {
    /// The service that is called.
    pub service: ServiceId,
    /// Index into the operations of that service.
    pub operation: usize,
    /// Neighbours of the same stage are made all at once, each `count` times. `None`: one after the
    /// other. The numbers are not those of the file, and `fan_out` is resolved into them.
    pub stage: Option<u32>,
    /// How the request depends on it.
    pub mode: CallMode,
    /// Its part in a cached read.
    pub cache_step: Option<CacheStep>,
    /// How many such calls a request makes.
    pub count: u32,
    /// Probability that a request makes them.
    pub chance: Ratio,
    /// Timeout and retries.
    pub policy: CallPolicy,
}

impl Call {
    /// One required call to the first operation of a service, which every request makes.
    pub fn new(service: ServiceId, policy: CallPolicy) -> Self {
        Call {
            service,
            operation: 0,
            stage: None,
            mode: CallMode::Required,
            cache_step: None,
            count: 1,
            chance: Ratio::ONE,
            policy,
        }
    }
}

/// How a request depends on one of its calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallMode {
    /// The request waits for the call, and fails if the call fails.
    Required,
    /// The request waits for the call, and its response is degraded if the call fails.
    Optional,
    /// The request does not wait for the call.
    Async,
}

/// What an agent occupies of its host's memory.
#[derive(Clone, Debug, PartialEq)]
pub struct Memory {
    /// After start.
    pub base: Bytes,
    /// More for each request waiting or worked on.
    pub per_request: Bytes,
    /// Kept after each request for ever: a leak by design; default none.
    pub growth: Bytes,
    /// An agent that occupies more is killed.
    pub limit: Option<Bytes>,
}

/// State built from a journal on the host's disk.
#[derive(Clone, Debug, PartialEq)]
pub struct Journal {
    /// Share of requests that append an entry.
    pub writes: Ratio,
    /// Size of an entry.
    pub entry: Bytes,
    /// When entries are flushed.
    pub sync: Sync,
    /// Time to replay one entry at start.
    pub replay: Duration,
    /// Size of a checkpoint.
    pub snapshot: Bytes,
}

/// When journal entries become durable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sync {
    /// Before each acknowledgement.
    Always,
    /// Every so often; a crash loses what was acknowledged since.
    Every(Duration),
    /// Never; a crash of the host loses everything since the last start.
    Never,
}
