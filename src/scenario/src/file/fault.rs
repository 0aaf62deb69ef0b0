//! `[[fault]]` and `[swarm]`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::defaults;
use super::{Flaw, PushValues, RandomValue, Reference};
use crate::limits;
use crate::quantity::{ByteRate, Rate, Share, Time};

/// What all rules have in common: start, duration and target.
#[derive(Clone, Debug, PartialEq)]
pub struct Rule {
    /// Unique name.
    pub name: Option<String>,
    /// Instants of the start.
    pub at: Option<Instants>,
    /// Time between occurrences.
    pub every: Option<RandomValue<Time>>,
    /// When the time to the first occurrence begins.
    pub since: Option<Time>,
    /// End of the occurrences.
    pub until: Option<Time>,
    /// A file of occurrences.
    pub trace: Option<TraceSource>,
    /// Duration.
    pub r#for: Option<RandomValue<Time>>,
    /// The target of the fault.
    pub target: Option<Target>,
    /// Correlation group.
    pub group: Option<String>,
}

/// Makes the tagged enum of all rules, in which every kind has the common keys next to its own
/// (serde's `flatten` would lose the positions of errors), and the enum of the kinds' own keys.
macro_rules! fault_kinds {
    ($( $(#[$kind_meta:meta])* $kind:ident = $word:literal { $( $(#[$meta:meta])* $field:ident: $type:ty, )* } )+) => {
        /// A rule for faults. `at`, `every` or `trace` (one of them) says when they start, `for`
        /// how long they last, and `target` what they affect.
        #[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
        #[serde(tag = "kind", deny_unknown_fields)]
        #[schemars(rename = "fault")]
        pub enum Fault {
            $(
                $(#[$kind_meta])*
                #[serde(rename = $word)]
                $kind {
                    /// Unique name for reports. Default: the kind and the position in the file.
                    name: Option<String>,
                    /// Start: one time or a list of times, before the end of the run.
                    at: Option<Instants>,
                    /// Time from the end of a fault (or from `since`) to the next one. Each
                    /// target has times of its own.
                    every: Option<RandomValue<Time>>,
                    /// With `every`: the time to the first fault counts from here, so none starts
                    /// before. Default: the start of the run.
                    since: Option<Time>,
                    /// With `every`: no fault starts from this time on, which leaves time to
                    /// recover. Default: the end of the run.
                    until: Option<Time>,
                    /// File of recorded faults, each with node, start and duration.
                    trace: Option<TraceSource>,
                    /// Duration. Default: until the end of the run.
                    r#for: Option<RandomValue<Time>>,
                    /// The target of the fault. Default: one host at random, or all links,
                    /// depending on the kind. Faults of processes, services and loads need a
                    /// target, unless there is only one service or load.
                    target: Option<Target>,
                    /// Rules of the same group occur together: they get the same random start and
                    /// duration.
                    group: Option<String>,
                    $( $(#[$meta])* $field: $type, )*
                },
            )+
        }

        /// The keys that only one kind of rule has.
        #[derive(Clone, Debug, PartialEq)]
        #[expect(missing_docs, reason = "the fields are documented at the kinds of `Fault`, from which this is made")]
        pub enum Detail { $( $kind { $( $field: $type, )* }, )+ }

        impl Detail {
            /// The kind, as files write it.
            pub fn name(&self) -> &'static str {
                match self { $( Detail::$kind { .. } => $word, )+ }
            }
        }

        impl Fault {
            /// The common part and the part of the kind.
            pub fn split(self) -> (Rule, Detail) {
                match self {
                    $(
                        Fault::$kind { name, at, every, since, until, trace, r#for, target, group, $($field,)* } => (
                            Rule { name, at, every, since, until, trace, r#for, target, group },
                            Detail::$kind { $($field,)* },
                        ),
                    )+
                }
            }
        }
    };
}

fault_kinds! {
    /// A host goes down and boots again after the duration. It loses its memory and everything that
    /// was under way.
    Crash = "crash" {
        /// Whether the content of the disk is lost as well.
        #[serde(default)]
        disk_lost: bool,
    }
    /// The process of a replica ends at once. This fault has no duration.
    AgentCrash = "agent_crash" {}
    /// The process of a replica is killed, and no start succeeds while the fault lasts. At the end
    /// the replica starts again, even without a supervisor.
    ReplicaDown = "replica_down" {}
    /// The process of a replica ends again after each start.
    CrashLoop = "crash_loop" {
        /// Time from each start until the process ends.
        #[serde(default = "defaults::crash_loop_after")]
        after: RandomValue<Time>,
    }
    /// A host is paused: nothing runs, and nothing is lost.
    Pause = "pause" {}
    /// A replica hangs: it accepts requests, responds to none, and its liveness probe fails.
    Hang = "hang" {}
    /// The processor cores of a host are slow.
    SlowCpu = "slow_cpu" {
        /// Remaining share of their speed; above 0.
        #[serde(default = "defaults::slow_cpu_speed")]
        speed: Share,
    }
    /// The disk of a host is slow.
    SlowDisk = "slow_disk" {
        /// Factor for the time of each operation; 1 or more.
        #[serde(default = "defaults::slow_disk_factor")]
        factor: f64,
    }
    /// The network card of a host delays all messages, in both directions.
    SlowNic = "slow_nic" {
        /// Additional delay of each message.
        #[serde(default = "defaults::slow_nic_delay")]
        delay: RandomValue<Time>,
    }
    /// Links have a higher latency.
    Latency = "latency" {
        /// Additional one-way delay of each message.
        #[serde(default = "defaults::link_delay")]
        delay: RandomValue<Time>,
    }
    /// Links lose messages.
    Loss = "loss" {
        /// Share of messages that are lost.
        #[serde(default = "defaults::link_loss")]
        share: Share,
    }
    /// Messages arrive twice.
    Duplicate = "duplicate" {
        /// Share of messages that arrive twice.
        #[serde(default = "defaults::link_duplicate")]
        share: Share,
    }
    /// Messages are delayed so that later ones overtake them.
    Reorder = "reorder" {
        /// Share of messages that are delayed.
        #[serde(default = "defaults::link_reorder")]
        share: Share,
        /// Additional delay of these messages.
        #[serde(default = "defaults::reorder_hold")]
        hold: RandomValue<Time>,
    }
    /// Messages arrive damaged, and the receiver drops them.
    Corrupt = "corrupt" {
        /// Share of messages that arrive damaged.
        #[serde(default = "defaults::link_corrupt")]
        share: Share,
    }
    /// Links hold all messages until the fault ends. Nothing is lost.
    Clog = "clog" {}
    /// Links have little bandwidth.
    Throttle = "throttle" {
        /// Remaining bandwidth.
        #[serde(default = "defaults::link_throttle")]
        bandwidth: ByteRate,
    }
    /// Links between nodes are cut. Nodes that are not named, and the ingress nodes of the loads,
    /// keep all their links.
    Partition = "partition" {
        /// Which links are cut.
        #[serde(default)]
        shape: PartitionKind,
        /// For `sides`: sets of nodes that cannot reach each other, by number or name; a rack, zone
        /// or region stands for all its nodes. A single set is cut off from all other nodes. For
        /// `partial`: exactly two sets.
        sides: Option<Vec<Vec<Reference>>>,
        /// For `one_way`: the senders.
        from: Option<Vec<Reference>>,
        /// For `one_way`: the receivers.
        to: Option<Vec<Reference>>,
        /// For `isolate`: the node that is cut off. For `bridge`: the node that reaches both
        /// halves.
        node: Option<Reference>,
        /// Makes the partition come and go while the fault lasts.
        flapping: Option<Flapping>,
    }
    /// The clock of a node jumps. This fault has no duration.
    ClockStep = "clock_step" {
        /// Size of the jump; above 0.
        #[serde(default = "defaults::clock_step")]
        by: Time,
        /// Whether it jumps forward.
        #[serde(default = "defaults::yes")]
        forward: bool,
    }
    /// The clock of a node runs fast or slow while the fault lasts.
    ClockDrift = "clock_drift" {
        /// Frequency error in parts per million; above -1000000. A positive one makes the clock run
        /// fast.
        #[serde(default = "defaults::clock_drift_fault")]
        ppm: f64,
    }
    /// The clock of a node jumps forward and back again and again.
    ClockStrobe = "clock_strobe" {
        /// Size of the jump; above 0.
        #[serde(default = "defaults::clock_strobe_by")]
        by: Time,
        /// Time between two jumps; above 0.
        #[serde(default = "defaults::clock_strobe_period")]
        period: Time,
    }
    /// The health monitor of a host gets heartbeats, gossip and readings of the host late.
    MonitorLate = "monitor_late" {
        /// By how much; above 0.
        #[serde(default = "defaults::monitor_delay")]
        delay: Time,
    }
    /// The health monitor of a host gets no heartbeats, gossip or readings of the host. It still
    /// sends its own heartbeats.
    MonitorBlind = "monitor_blind" {}
    /// A host loses its metrics and its history of readings, and counts nothing until the fault
    /// ends.
    MetricsLost = "metrics_lost" {}
    /// The supervisor of a host starts and repairs no replica until the fault ends. Running
    /// replicas are not affected.
    SupervisorDead = "supervisor_dead" {}
    /// A broken check on a host raises false warnings and takes them back.
    AlertStorm = "alert_storm" {
        /// Signals per second; above 0, at most 10000.
        #[serde(default = "defaults::alert_storm")]
        rate: Rate,
    }
    /// Hosts get no requests for votes and no votes. Without a target it affects all hosts, so that
    /// no leader is elected.
    ElectionsStuck = "elections_stuck" {}
    /// Disk operations do not complete until the fault ends.
    DiskStall = "disk_stall" {}
    /// The disk is full: writes fail.
    DiskFull = "disk_full" {}
    /// Disk operations fail.
    DiskErrors = "disk_errors" {
        /// Share of operations that fail.
        #[serde(default = "defaults::disk_errors")]
        share: Share,
    }
    /// Bits of stored data flip. This fault has no duration.
    BitFlips = "bit_flips" {
        /// Number of bits.
        #[serde(default = "defaults::bit_flips")]
        #[schemars(range(min = 1, max = limits::BITS_MAX))]
        bits: u32,
    }
    /// Writes land in the wrong place. They are acknowledged, but the entry is damaged when it is
    /// read.
    Misdirected = "misdirected" {
        /// Share of writes that land in the wrong place.
        #[serde(default = "defaults::misdirected")]
        share: Share,
    }
    /// A replica leaks memory. When its host has none left, the largest replica is killed.
    MemoryLeak = "memory_leak" {
        /// Bytes leaked per second.
        #[serde(default = "defaults::memory_leak")]
        rate: ByteRate,
    }
    /// A replica leaks file handles. With 1024 open, it refuses every request.
    HandleLeak = "handle_leak" {
        /// Handles leaked per second; above 0.
        #[serde(default = "defaults::handle_leak")]
        rate: Rate,
    }
    /// The rate of a load is multiplied. Clients of a closed load have a shorter think time.
    Surge = "surge" {
        /// Factor for the rate; 0 or more.
        #[serde(default = "defaults::surge")]
        factor: f64,
    }
    /// A load sends many additional requests at once. This fault has no duration.
    Herd = "herd" {
        /// Number of requests.
        #[serde(default = "defaults::herd")]
        #[schemars(range(min = 1, max = limits::REQUESTS_MAX))]
        requests: u32,
    }
    /// Requests take longer on a share of the replicas, as after a cache flush or a bad deployment.
    Regression = "regression" {
        /// Factor for the `work` and the `wait` of a request; 1 or more.
        #[serde(default = "defaults::regression")]
        factor: f64,
        /// Share of requests that fail.
        #[serde(default)]
        errors: Share,
        /// Share of the target's replicas that are affected, rounded to the nearest number; at
        /// least one unless it is 0.
        #[serde(default = "defaults::all")]
        replicas: Share,
    }
    /// Some requests of a load kill the process that works on them.
    Poison = "poison" {
        /// Share of requests.
        #[serde(default = "defaults::poison")]
        share: Share,
    }
    /// The operator pushes a change of configuration, after earlier pushes have ended. Under the stack
    /// of a real system, a release is a rolling update that begins at once; its `target` may be one
    /// service. Any other push switches `rollout` and `coordination` on. This fault has no duration.
    Push = "push" {
        /// What is wrong with it. Default: nothing.
        flaw: Option<Flaw>,
        /// Parameters of the stack, such as `{ retry.attempts = 3 }`, and overrides, such as
        /// `{ override = [{ to = "orders", timeout = "250ms" }] }`. Default: the push is a
        /// release of the services' own configuration, for which replicas restart.
        set: Option<PushValues>,
        /// Goes back to the values of this version, in place of `set`. The installed version is 1.
        /// If they do harm, say so with the flaw `toxic`.
        restore: Option<u32>,
        /// For a harmful release: factor for the work of a request. Default: 1.
        factor: Option<f64>,
        /// For a harmful release: share of requests that fail. Default: 0.2, or none if `factor` is
        /// given.
        errors: Option<Share>,
        /// For `slow_poison`: time from the start of a replica until the harm begins. Default: 15
        /// s.
        after: Option<Time>,
    }
    /// Hosts (by default all) are cut off from the configuration store: they get no changes and
    /// confirm none.
    StoreCutOff = "store_cut_off" {}
    /// Gray failure: a replica passes its probes but fails some requests.
    Gray = "gray" {
        /// Share of requests that return an error.
        #[serde(default = "defaults::gray")]
        errors: Share,
    }
    /// Callers cannot reach a service, as in an outage of DNS or of an external provider.
    Outage = "outage" {
        /// Share of calls that fail at once.
        #[serde(default = "defaults::all")]
        severity: Share,
    }
    /// Calls to a service or replica are delayed before they arrive, as by a proxy or a chaos tool.
    /// They hold no worker meanwhile, and probes are not affected.
    Delay = "delay" {
        /// Additional time of each delayed call.
        #[serde(default = "defaults::call_delay")]
        delay: RandomValue<Time>,
        /// Share of calls that are delayed.
        #[serde(default = "defaults::all")]
        share: Share,
        /// Only calls to this operation of the target's service. Default: all calls.
        operation: Option<String>,
    }
    /// Calls to a service or replica get an error at once, as from a proxy or a chaos tool. The
    /// replica does no work for them, and probes are not affected.
    Errors = "errors" {
        /// Share of calls that fail.
        #[serde(default = "defaults::all")]
        share: Share,
        /// Only calls to this operation of the target's service. Default: all calls.
        operation: Option<String>,
        /// `false`: the status is one such as 403 or 404. The call fails, but nobody retries it, and
        /// balancers, ejection and breakers count it as a success.
        #[serde(default = "defaults::yes", skip_serializing_if = "defaults::is_yes")]
        retryable: bool,
    }
    /// Replicas that start during this fault take longer, as with a cold cache. Running ones are not
    /// affected.
    SlowStart = "slow_start" {
        /// Their least start-up time.
        #[serde(default = "defaults::slow_start")]
        startup: Time,
    }
    /// Replicas respond late to probes and health checks, and serve requests as before. A check that
    /// only connects is not affected.
    SlowCheck = "slow_check" {
        /// Additional time of each response.
        #[serde(default = "defaults::check_delay")]
        delay: Time,
    }
}

/// One time or several, since the start of the run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum Instants {
    /// One.
    One(Time),
    /// Several.
    Many(Vec<Time>),
}

/// A file of recorded faults: its path, or a table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum TraceSource {
    /// Path of a fault trace in the canonical format; all its rows.
    File(String),
    /// Part of a file.
    Table(TraceTable),
}

/// A fault trace (CSV, as `hms dataset import` writes it), and the part of it that is replayed. The
/// strength of a fault is that of the rule times the `severity` of the row. The `param` of a row
/// replaces the factor of the rule by which times grow. A fault that began before `from` and still
/// lasts is there from the start.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "trace")]
pub struct TraceTable {
    /// Path of the file.
    pub file: String,
    /// Kinds of the rows that are replayed. Default: all.
    pub kinds: Option<Vec<String>>,
    /// Failure domain that is replayed, with everything below it, such as `lanl/sys02`. Default:
    /// all.
    pub domain: Option<String>,
    /// Time in the trace at which the run starts.
    #[serde(default)]
    pub from: Time,
    /// Factor for the times of the trace; above 0. 0.01 replays it a hundred times as fast.
    #[serde(default = "defaults::one")]
    pub time_scale: f64,
    /// Whether the nodes of the trace get new numbers 0, 1, 2 and so on, in the order of their old
    /// ones. Otherwise the trace must use the numbers of the cluster.
    #[serde(default)]
    pub renumber: bool,
    /// Whether only the strongest counts when rows of the same node and kind overlap. Otherwise all
    /// of them act.
    #[serde(default = "defaults::yes")]
    pub merge: bool,
}

/// The target of a fault. Give one of `node`, `nodes`, `random_nodes`, `rack`, `zone`, `region`,
/// `service`, `load`, or `from` with `to`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "target")]
pub struct Target {
    /// A node, by number or name.
    pub node: Option<Reference>,
    /// Several nodes, by number or name; a rack, zone or region stands for all its nodes. With `at`
    /// they are affected together, with `every` each at times of its own.
    pub nodes: Option<Vec<Reference>>,
    /// This many nodes, chosen at random for each fault.
    #[schemars(range(min = 1))]
    pub random_nodes: Option<u32>,
    /// All nodes of a rack together.
    pub rack: Option<Reference>,
    /// All nodes of a zone together.
    pub zone: Option<Reference>,
    /// All nodes of a region together.
    pub region: Option<Reference>,
    /// All replicas of a service, or one of them (see `replica`).
    pub service: Option<String>,
    /// With `service`: the number of the replica, from 0, or `random` for one chosen at random for
    /// each fault.
    pub replica: Option<Which>,
    /// A load, by name or position.
    pub load: Option<Reference>,
    /// With `to`: messages from these nodes.
    pub from: Option<Vec<Reference>>,
    /// With `from`: messages to these nodes.
    pub to: Option<Vec<Reference>>,
    /// With `from` and `to`: whether messages in the other direction are affected as well.
    pub both: Option<bool>,
}

/// A replica of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum Which {
    /// This one, from 0.
    Number(u32),
    /// `random`.
    Word(String),
}

/// The links that a partition cuts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "partition shape")]
pub enum PartitionKind {
    /// Links between nodes of different sides.
    #[default]
    Sides,
    /// Links from one set of nodes to another. The opposite direction works.
    OneWay,
    /// Links between two sets of nodes. All other nodes reach both.
    Partial,
    /// All links of one node.
    Isolate,
    /// Links are cut so that each node reaches a majority of the nodes, and no two nodes the same
    /// majority.
    MajoritiesRing,
    /// Links between two halves of the cluster. One node reaches both.
    Bridge,
}

/// A partition that comes and goes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "flapping")]
pub struct Flapping {
    /// Time for which the links are cut; above 0.
    pub on: Time,
    /// Time for which the links work; above 0.
    pub off: Time,
}
