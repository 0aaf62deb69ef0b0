//! `[[service]]`.

use hms_machine::protocol::method_and_path;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::defaults;
use super::family::{self, Assumable, OpenStreams, TracedCalls, TracedService};
use super::{Abandoned, Fixed, Health, Protocol, RandomValue, Reference};
use crate::limits;
use crate::quantity::{Flush, Share, Size, Time};

/// A service and the properties of its replicas. Keys and columns call the process of a replica an
/// agent. A range `[low, high]` in place of a value is assumed, and the seed draws from it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "service")]
pub struct Service {
    /// Unique name.
    pub name: String,
    /// Number of replicas.
    #[serde(default = "defaults::replicas")]
    #[schemars(range(min = 1, max = limits::REPLICAS_MAX))]
    pub replicas: u32,
    /// Most replicas that a script's controller may set. Default: `replicas`, or the `max` of its
    /// autoscaler.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = limits::REPLICAS_MAX))]
    pub max_replicas: Option<u32>,
    /// Nodes for the replicas, by number or name; a rack, zone or region stands for all its nodes.
    /// Replica k runs on the k-th node, starting again at the end of the list. Default: replicas
    /// are spread over the zones, and over the nodes of each zone, after those of the previous
    /// service.
    pub nodes: Option<Vec<Reference>>,
    /// Number of requests that a replica works on at the same time.
    #[serde(default = "defaults::workers")]
    #[schemars(schema_with = "family::count_schema::<1, { u32::MAX }>")]
    pub workers: Assumable<u32>,
    /// Number of requests that may wait for a worker. Further ones are refused at once.
    #[serde(default = "defaults::queue")]
    #[schemars(schema_with = "family::count_schema::<0, { u32::MAX }>")]
    pub queue: Assumable<u32>,
    /// CPU time of one request on a core of speed 1.
    #[serde(default = "defaults::work")]
    #[schemars(schema_with = "family::time_schema")]
    pub work: Assumable<RandomValue<Time>, Time>,
    /// Time for which a request holds its worker after its work without using the CPU, as for I/O.
    /// Default: none.
    // Keys that are not stated are not serialized, so that scenarios without them keep their run
    // ids.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wait: Option<RandomValue<Time>>,
    /// Kinds of request, each with its own work and calls. The service's `work`, `wait`, `errors`
    /// and `fan_out` are their defaults. A service without operations has one kind of request.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub operation: Vec<Operation>,
    /// Calls to other services. A request makes them after its work and before its reply. It cannot
    /// be combined with `operation`.
    #[serde(default)]
    pub call: Vec<Call>,
    /// Whether a request makes its calls without a `stage` one after the other or all at once.
    #[serde(default = "defaults::fan_out")]
    pub fan_out: FanOut,
    /// Time from the start of the process until it is ready. Replaying the journal takes additional
    /// time.
    #[serde(default = "defaults::startup")]
    #[schemars(schema_with = "family::time_schema")]
    pub startup: Assumable<RandomValue<Time>, Time>,
    /// Names of services. A replica becomes ready only when a replica of each of them responds.
    #[serde(default)]
    pub needs: Vec<String>,
    /// Names of services that each readiness probe and health check asks. It fails unless a replica
    /// of each responds.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub readiness_needs: Vec<String>,
    /// Memory that a replica occupies on its host.
    #[serde(default)]
    pub memory: Memory,
    /// State that a replica writes to disk. Default: none.
    pub journal: Option<Journal>,
    /// Size of a request message.
    #[serde(default = "defaults::request")]
    pub request: Size,
    /// Size of a reply message.
    #[serde(default = "defaults::reply")]
    pub reply: Size,
    /// Share of requests that return an error even without a fault.
    #[serde(default)]
    pub errors: Share,
    /// Share of calls for which the caller has a cached response. It can use it as a fallback
    /// response if the call fails; the request then counts as degraded. 0: callers have no cache.
    #[serde(default)]
    pub cache: Share,
    /// Whether callers can use a fixed fallback response if the call fails. The request then counts
    /// as degraded.
    #[serde(default)]
    pub default_answer: bool,
    /// Makes it a look-aside cache, whose misses lead to the calls with `on_miss`. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub look_aside: Option<LookAside>,
    /// Periods in which a replica is slow without a fault, as by garbage collection or a noisy
    /// neighbour. Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bursts: Option<Bursts>,
    /// Cores that one replica may use, 0.001 or more. A replica that has used its share of a period
    /// of 100 ms is throttled until the next one, as in Kubernetes. Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cpu_limit: Option<f64>,
    /// Whether somebody else runs the service. No stack probes, restarts or moves its replicas, or
    /// sheds their load. They start with their hosts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub external: bool,
    /// Number of hosts that may run its pods under `deployment.anti_affinity`. Default: all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "family::count_schema::<1, { limits::NODES_MAX }>")]
    pub node_pool: Option<Assumable<u32>>,
    /// Adds and removes replicas by their CPU use. `replicas` is then the number at the start.
    /// Default: none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub autoscaler: Option<Autoscaler>,
    /// Only one replica serves requests: the primary, which holds a lease of this length, from
    /// 100 ms to 1 h. It switches `coordination` of the stack on. Default: all replicas serve.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease: Option<Time>,
    /// Whether it rejects calls of a primary (see `lease`) once it has served a later one.
    /// Otherwise they count as `stale_writes`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub fencing: bool,
    /// What the service speaks, which decides the retries and limits that a proxy can apply.
    /// Default: `http1`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub protocol: Option<Protocol>,
    /// Its backend, upstream or cluster in the files of a proxy. Default: the one named like it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub backend: Option<String>,
    /// gRPC behind kube-proxy alone: a calling replica chooses a replica anew after this time
    /// ± 10 %. 0: for each request. Default: never.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub max_connection_age: Option<Time>,
    /// Status of its errors: 500 or 503, and in gRPC `unknown`, `internal` or `unavailable`.
    /// Default: 500 or `unknown`, as after an uncaught exception.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error_status: Option<Reference>,
    /// What it does with a request whose caller has given up. Default: `cancel` in gRPC, `deadline`
    /// under a stack with HMS's own `shedding`, and otherwise `continue`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "family::abandoned_schema")]
    pub abandoned: Option<Assumable<Abandoned>>,
    /// How it responds to probes and health checks. Default: `thread` under a stack with HMS's own
    /// probes, and otherwise `workers`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub health: Option<Health>,
    /// The longest start of a healthy replica, which episodes and stress tests try. Default: twice
    /// the longest `startup`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slowest_start: Option<Time>,
    /// The latest response of a healthy replica to a health check, likewise. Default: 1 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub slowest_check: Option<Time>,
    /// What `hms evolve` leaves alone: its `replicas`, or of the calls to it `all`, `balancing`, or
    /// `retries` for what is retried. An import lists those that it could not write into your files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fixed: Vec<Fixed>,
    /// What calm traces showed of it. An import writes this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub traced: Option<TracedService>,
    /// Its long-lived requests. An import writes this. Default: none, unless the files of an export
    /// provide for WebSockets.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub streams: Option<OpenStreams>,
}

/// The horizontal autoscaler of Kubernetes, with a target for CPU use. It acts under every stack.
/// A step goes up to twice the replicas, or to 4. A stated window or rate stands for a `behavior`,
/// with which replicas may double or grow by 4 in 15 s.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "autoscaler")]
pub struct Autoscaler {
    /// Fewest replicas (`minReplicas`). An episode starts without those above it that its load does
    /// not need. Default: `replicas`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = limits::REPLICAS_MAX))]
    pub min: Option<u32>,
    /// Most replicas (`maxReplicas`).
    #[schemars(range(min = 1, max = limits::REPLICAS_MAX))]
    pub max: u32,
    /// Cores that each replica requests, 0.001 or more. They are not reserved.
    pub cpu_request: f64,
    /// Mean CPU use to aim for, as a multiple of `cpu_request` from 0.01 to 10: 0.7 for an
    /// `averageUtilization` of 70.
    pub cpu_target: f64,
    /// Time between two decisions, from 1 s to 1 h. CPU use is averaged over as long.
    #[serde(default = "defaults::autoscaler_period")]
    pub period: Time,
    /// Age of the CPU use on which a decision is based; at most 1 h.
    #[serde(default = "defaults::metrics_delay")]
    pub metrics_delay: Time,
    /// Replicas are added only up to the lowest number that was needed within this time; at most
    /// 1 h (`scaleUp.stabilizationWindowSeconds`). Default: 0 s.
    pub up_window: Option<Time>,
    /// Replicas are removed only down to the highest number that was needed within this time; at
    /// most 1 h (`scaleDown.stabilizationWindowSeconds`). Default: 5 min.
    pub down_window: Option<Time>,
    /// How fast replicas are added. Default: 100 % or 4 pods in 15 s.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub up_rate: Option<ScalingRate>,
    /// How fast replicas are removed. Default: all at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub down_rate: Option<ScalingRate>,
}

/// The policies of an autoscaler for one direction.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "scaling rate")]
pub struct ScalingRate {
    /// The changes that are allowed. Without any, the default of the direction applies.
    pub policies: Vec<ScalingPolicy>,
    /// Which of them counts (`selectPolicy`).
    pub select: SelectPolicy,
}

/// A change that an autoscaler may make within a period. It states `pods` or `percent`.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "scaling policy")]
pub struct ScalingPolicy {
    /// Number of replicas.
    #[serde(default)]
    pub pods: u32,
    /// Percentage of the replicas at the start of the period, rounded up.
    #[serde(default)]
    pub percent: u32,
    /// Length of the period, from 1 s to 1 h.
    pub period: Time,
}

/// Which policy of an autoscaler counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "select", inline)]
pub enum SelectPolicy {
    /// That which allows the greatest change.
    #[default]
    Max,
    /// That which allows the smallest.
    Min,
    /// No change is allowed.
    Disabled,
}

impl Autoscaler {
    /// Writes out the windows that are not stated. Returns whether any was.
    pub fn fill_in_windows(&mut self) -> bool {
        let has_behavior = self.up_window.or(self.down_window).is_some();
        self.up_window.get_or_insert_with(defaults::up_window);
        self.down_window.get_or_insert_with(defaults::down_window);
        has_behavior
    }
}

/// A kind of request to a service, such as a page or an RPC method. All operations share the
/// replica's workers and queue.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "operation")]
pub struct Operation {
    /// Name, unique within the service.
    pub name: String,
    /// CPU time of one request on a core of speed 1. Default: that of the service.
    pub work: Option<RandomValue<Time>>,
    /// Time for which a request holds its worker after its work without using the CPU. Default:
    /// that of the service.
    pub wait: Option<RandomValue<Time>>,
    /// Share of requests that fail even without a fault. Default: that of the service.
    pub errors: Option<Share>,
    /// Calls to other services. A request makes them after its work and before its reply.
    #[serde(default)]
    pub call: Vec<Call>,
    /// Whether a request makes its calls without a `stage` one after the other or all at once.
    /// Default: that of the service.
    pub fan_out: Option<FanOut>,
    /// Whether it is safe to send the same request twice. If not, that holds for every call and
    /// load that sends such requests. `true` holds even if it calls a write. Default: false for POST
    /// and PATCH, or if it calls a write; otherwise true.
    pub idempotent: Option<bool>,
    /// What `hms evolve` leaves alone for its calls: `all`, or `retries` for what is retried. An import
    /// lists those that it could not write into your files.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fixed: Vec<Fixed>,
    /// HTTP method, by which a route can match it. Default: that in a name such as `GET /cart`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub method: Option<String>,
    /// Path, by which a route can match it: `/cart/{id}`, `/files/*`, or in gRPC `/shop.Cart/Get`.
    /// Default: that in its name.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// What calm traces showed of it. An import writes this.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub traced: Option<TracedCalls>,
}

impl Operation {
    /// Whether its method makes it a write unless `idempotent` is stated (RFC 9110, 9.2.2).
    pub fn is_write_by_method(&self) -> bool {
        let method = self.method.as_deref().or(method_and_path(&self.name).0);
        matches!(method, Some("POST" | "PATCH"))
    }

    pub(crate) fn is_idempotent(&self) -> bool {
        self.idempotent.unwrap_or(!self.is_write_by_method())
    }
}

/// The entries of a cache. It is warm when the run begins, and a replica that starts later is empty.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "look_aside")]
pub struct LookAside {
    /// Number of keys, which are equally popular and divided among the replicas.
    #[schemars(range(min = 1, max = limits::CACHE_KEYS_MAX))]
    pub keys: u32,
    /// An entry expires this long after it was stored.
    pub ttl: Time,
}

/// Periods in which a replica is slow. Each replica has its own, and they are the same for every
/// stack.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "bursts")]
pub struct Bursts {
    /// Time from the end of a burst (or the start of the run) to the next one.
    pub every: RandomValue<Time>,
    /// Duration of a burst.
    pub r#for: RandomValue<Time>,
    /// Additional `wait` of each request that a worker takes up during a burst.
    pub wait: RandomValue<Time>,
}

/// A call from one service to another. Calls must not form a cycle.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "call")]
pub struct Call {
    /// Name of the service that is called.
    pub service: String,
    /// Name of the operation that is called. It is needed if the service has several.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub operation: Option<String>,
    /// Calls of one stage are made all at once, and stages follow each other by their numbers. A
    /// call without a stage follows the stage of the call above it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stage: Option<u32>,
    /// Whether the request continues if this call fails. Its response then counts as degraded.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub optional: bool,
    /// Whether the request continues without waiting for this call. Its response does not depend on
    /// how the call ends.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub r#async: bool,
    /// Whether it is made only if the call above it, to a `look_aside` cache, misses or fails. Its
    /// response fills the cache.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub on_miss: bool,
    /// Number of such calls that a request makes.
    #[serde(default = "defaults::call_count")]
    #[schemars(range(min = 1, max = limits::CALLS_MAX))]
    pub count: u32,
    /// Probability that a request makes these calls.
    #[serde(default = "defaults::call_chance")]
    pub chance: Share,
    /// An attempt fails if it has no response after this time.
    #[serde(default = "defaults::timeout")]
    pub timeout: Time,
    /// An attempt to a host that is down or unreachable fails after this time, like a refused
    /// connection. A frozen process still accepts connections. Default: such an attempt fails after
    /// `timeout`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connect_timeout: Option<Time>,
    /// Upper limit of further attempts after a failed one, for every stack. Default: the stack's
    /// own number (three attempts in all with the default stack, one with `off`).
    #[schemars(range(max = limits::CALLS_MAX))]
    pub retries: Option<u32>,
    /// Backoff before each retry, for every stack. Default: the stack's own backoff.
    pub backoff: Option<Backoff>,
    /// Whether it is safe to send the same request twice. If not, it is a write: HMS's own stack
    /// and the application repeat it only after a refusal, but a proxy does not know.
    #[serde(default = "defaults::yes", skip_serializing_if = "defaults::is_yes")]
    pub idempotent: bool,
    /// Time for all attempts together. Default: none, unless the caller passes its own deadline
    /// on (see `abandoned`).
    #[serde(skip_serializing_if = "Option::is_none")]
    pub deadline: Option<Time>,
}

/// Backoff before a retry. The k-th backoff is `base × factor^(k-1)`, at most `max`. The share
/// `jitter` of it is random.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "backoff")]
pub struct Backoff {
    /// Backoff before the first retry. 0: retries follow at once.
    pub base: Time,
    /// Factor by which the backoff grows with each retry; 1 or more.
    pub factor: f64,
    /// Longest backoff.
    pub max: Time,
    /// Share of the backoff that is random. 0: no jitter; 1: full jitter.
    pub jitter: Share,
}

impl Default for Backoff {
    fn default() -> Self {
        defaults::backoff()
    }
}

/// Order of a request's calls.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "fan_out", inline)]
pub enum FanOut {
    /// One after the other; the first failure ends the request.
    Sequential,
    /// All at once; the request waits for all and fails if one fails.
    Parallel,
}

/// Memory that a replica occupies on its host.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "memory")]
pub struct Memory {
    /// Memory after the start.
    pub base: Size,
    /// Additional memory for each request that waits or is worked on.
    pub per_request: Size,
    /// Memory that is not freed after each request: a permanent leak.
    pub growth: Size,
    /// A replica that uses more is killed, whatever its host has free. Default: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub limit: Option<Size>,
}

impl Default for Memory {
    fn default() -> Self {
        defaults::agent_memory()
    }
}

/// State that a replica writes to a journal on its host's disk, and reads again when it starts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "journal")]
pub struct Journal {
    /// Share of requests that append an entry.
    pub writes: Share,
    /// Size of an entry.
    pub entry: Size,
    /// When entries are flushed to disk: `always` (before each acknowledgement), `never`, or the
    /// time between flushes. A crash of the host loses the entries acknowledged since the last
    /// flush.
    pub sync: Flush,
    /// Time to replay one entry when the replica starts.
    pub replay: Time,
    /// Size of a checkpoint, which holds the state up to an entry. Two are kept while a third is
    /// written.
    pub snapshot: Size,
}

impl Default for Journal {
    fn default() -> Self {
        defaults::journal()
    }
}
