//! The resolved scenario: names are ids, defaults are filled in, every value is valid.
//!
//! The model describes the cluster, the work that arrives and the faults, and nothing about the
//! stack under test. Only [`crate::parse`] makes it, so the simulator uses its values without
//! checking them again. Distributions of time are over nanoseconds.
//!
//! The dev build does not optimize this crate. What the simulator calls for each request is
//! `#[inline]`, so that it is optimized there.

mod cache;
mod cluster;
pub(crate) mod family;
mod fault;
mod load;
mod network;
mod policy;
mod push;
mod server;
mod service;
mod slo;
mod writes;

pub use crate::file::{Abandoned, Fixed, Flaw, Health, SwarmKind};
pub use cache::{CacheStep, LookAside};
pub use cluster::{Clock, Cluster, Disk, Host, HostChange, Rack, Zone};
pub use family::{
    Assumption, Episode, EpisodeKind, Episodes, Family, Queue, Route, TracedCalls, TracedService,
    grid, mean_queueing,
};
pub use fault::{
    Aftermath, Condition, DiskFailure, Fault, FaultClass, FaultFacts, FaultKind, FaultScope,
    LinkFault, PartitionShape, Start, Strength, Swarm, Target, TraceFault,
};
pub use load::{Arrivals, Load, MixPart, Phase, RateStep};
pub use network::{LatencyMatrix, Loss, Network, Path, Reorder};
pub use policy::{Backoff, CallPolicy, Proxy};
pub use push::{ChangeFault, Push};
pub use server::{
    Amount, Constraints, Deployment, DisruptionBudget, Domain, Eviction, Server, Sidecar, Strategy,
};
pub use service::{
    Autoscaler, Bursts, Call, CallMode, Journal, Memory, Operation, Placement, Service, Sync,
};
pub use slo::{Slo, SloGoal, SloScope};

use hms_machine::Duration;

/// Everything that is given to a run besides the stack's configuration and the seed.
#[derive(Clone, Debug, PartialEq)]
pub struct Scenario {
    /// Short name, used for folders and titles.
    pub name: String,
    /// What the scenario shows, in a sentence or two; may be empty.
    pub description: String,
    /// What a search improves by default. The search checks these names.
    pub objectives: Vec<String>,
    /// How long, and where measuring starts.
    pub run: Run,
    /// The topology and the hosts.
    pub cluster: Cluster,
    /// How messages travel.
    pub network: Network,
    /// The services and their call graph (acyclic), indexed by `ServiceId`.
    pub services: Vec<Service>,
    /// The sources of requests; each enters through an ingress node of its own.
    pub loads: Vec<Load>,
    /// What goes wrong, as rules; the seed turns them into a schedule.
    pub faults: Vec<Fault>,
    /// Faults whose kinds and strengths the seed draws as well.
    pub swarm: Option<Swarm>,
    /// The faults of which each seed draws one.
    pub episodes: Option<Episodes>,
    /// The assumed ranges. Until [`Scenario::drawn`] applies them, services and loads have the
    /// ample end of each, and the arrivals without `peak`.
    pub family: Family,
    /// Objectives of the author's own, which the run is judged by.
    pub slos: Vec<Slo>,
}

/// Length and measurement of a run.
#[derive(Clone, Debug, PartialEq)]
pub struct Run {
    /// Simulated time from start to end.
    pub duration: Duration,
    /// Objectives leave out everything before this; shorter than `duration`.
    pub warmup: Duration,
    /// Whether the first start of each replica takes no time.
    pub running: bool,
    /// Width of one row of the series.
    pub sample_every: Duration,
    /// The run fails when it has dispatched this many events; default 10^10.
    pub events_max: u64,
    /// The run fails when more events than this are pending at a time: its budget of memory;
    /// default 2 × 10^7.
    pub pending_max: u64,
}
