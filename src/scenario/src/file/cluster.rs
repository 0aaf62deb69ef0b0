//! `[cluster]`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::defaults;
use super::{RandomValue, Reference};
use crate::limits;
use crate::quantity::{ByteRate, Share, SignedTime, Size, Time};

/// The cluster: regions contain zones, zones contain racks, and racks contain hosts. Every host is
/// one node.
///
/// Nodes are numbered from 0, rack by rack. They are spread evenly; if their number does not
/// divide, the first zones and racks get one node more. Nine nodes in three zones: zone 0 has nodes
/// 0 to 2, zone 1 nodes 3 to 5, zone 2 nodes 6 to 8. Nodes are called `n0`, `n1` and so on.
/// Regions, zones and racks without names of their own are called `region0`, `z0` and `r0` and so
/// on, numbered over the whole cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "cluster")]
pub struct Cluster {
    /// Number of regions, or their names.
    #[serde(default)]
    pub regions: Names,
    /// Number of zones in each region, or their names. With several regions, a named zone is called
    /// `region-zone`.
    #[serde(default)]
    pub zones: Names,
    /// Number of racks in each zone, or their names. With several zones, a named rack is called
    /// `zone-rack`.
    #[serde(default)]
    pub racks: Names,
    /// Number of nodes in the whole cluster, including those that join later.
    #[schemars(range(min = 1, max = limits::NODES_MAX))]
    pub nodes: u32,
    /// Share of the cases that draw `workers` from their whole ranges, which favours few workers.
    /// The others give every service at least half of its highest number. Default: all cases.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub few_workers: Option<Share>,
    /// Properties of every host.
    #[serde(default)]
    pub host: Host,
    /// Hosts with other properties. If several entries apply to a host, the last one wins.
    #[serde(default)]
    pub r#override: Vec<Override>,
    /// Hosts that join during the run.
    #[serde(default)]
    pub join: Vec<Join>,
    /// Hosts that leave during the run.
    #[serde(default)]
    pub leave: Vec<Leave>,
}

/// Hosts that are switched on, and join the cluster when they have booted. Unless they have left
/// before, they are off from the start of the run, and no replica is placed on them at first.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "join")]
pub struct Join {
    /// The nodes, by number or name. The name of a rack, zone or region stands for all its nodes.
    pub nodes: Vec<Reference>,
    /// When they are switched on.
    pub at: Time,
}

/// Hosts that are drained and then switched off. They keep their disks, and may join again.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "leave")]
pub struct Leave {
    /// The nodes, by number or name. The name of a rack, zone or region stands for all its nodes.
    pub nodes: Vec<Reference>,
    /// When the stack is told to move their replicas, state replicas and votes to other hosts.
    pub at: Time,
    /// They are switched off after this time, whatever still runs on them.
    #[serde(default = "defaults::drain")]
    pub drain: Time,
}

/// How many, or their names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
#[schemars(inline)]
pub enum Names {
    /// How many; names are made.
    Count(u32),
    /// The names, unique.
    Names(Vec<String>),
}

impl Default for Names {
    fn default() -> Self {
        Names::Count(1)
    }
}

/// Properties of a host. In an override, keys that are not given stay as they are.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "host")]
pub struct Host {
    /// Number of processor cores.
    #[schemars(range(min = 1, max = limits::CORES_MAX), extend("default" = defaults::CORES))]
    pub cores: Option<u32>,
    /// Speed of a core; above 0. At 1, requests take the CPU time that their service states as
    /// `work`; at 2, half of it.
    #[schemars(extend("default" = defaults::SPEED))]
    pub speed: Option<f64>,
    /// Time slice: a core turns to the next waiting task after this time.
    #[schemars(extend("default" = defaults::quantum()))]
    pub quantum: Option<Time>,
    /// Memory that the replicas of the host share. When it runs out, the largest replica is killed.
    #[schemars(extend("default" = defaults::memory()))]
    pub memory: Option<Size>,
    /// Time from power-on until the node's software starts.
    #[schemars(extend("default" = defaults::boot()))]
    pub boot: Option<RandomValue<Time>>,
    /// CPU time that the stack spends on each input it handles.
    #[schemars(extend("default" = defaults::stack_cpu()))]
    pub stack_cpu: Option<Time>,
    /// The host's clock.
    pub clock: Clock,
    /// The host's disk.
    pub disk: Disk,
}

/// Error of a host's clock at the start.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "clock")]
pub struct Clock {
    /// Error of the clock at the start: its reading minus the true time.
    #[schemars(extend("default" = defaults::clock_offset()))]
    pub offset: Option<RandomValue<SignedTime>>,
    /// Frequency error in parts per million. A positive one makes the clock run fast.
    #[schemars(extend("default" = defaults::clock_drift()))]
    pub drift_ppm: Option<RandomValue<f64>>,
}

/// A disk. It does one operation at a time, and each takes latency + bytes / bandwidth.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
#[schemars(rename = "disk")]
pub struct Disk {
    /// Latency of a write into the cache.
    #[schemars(extend("default" = defaults::disk_write()))]
    pub write: Option<RandomValue<Time>>,
    /// Latency of a flush from the cache to the medium.
    #[schemars(extend("default" = defaults::disk_fsync()))]
    pub fsync: Option<RandomValue<Time>>,
    /// Bytes read or written per second.
    #[schemars(extend("default" = defaults::disk_bandwidth()))]
    pub bandwidth: Option<ByteRate>,
    /// Size of the disk. Writes beyond it fail.
    #[schemars(extend("default" = defaults::disk_capacity()))]
    pub capacity: Option<Size>,
}

/// Hosts whose properties differ from `[cluster.host]`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "override")]
pub struct Override {
    /// The nodes, by number or name. The name of a rack, zone or region stands for all its nodes.
    pub nodes: Vec<Reference>,
    /// The properties that differ.
    pub host: Host,
}
