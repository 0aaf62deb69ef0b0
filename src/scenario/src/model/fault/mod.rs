//! What goes wrong: kinds, targets, starts, durations (field ranges: datasets/parameters).

mod class;
mod facts;
mod kind;

use hms_machine::{Distribution, Duration, Instant, NodeId, Ratio, ServiceId};

use crate::file::SwarmKind;

pub use class::FaultClass;
pub use facts::{Aftermath, Condition, FaultFacts, FaultScope, Strength};
pub use kind::{DiskFailure, FaultKind, LinkFault};

/// A rule that yields faults; the seed turns it into scheduled occurrences.
#[derive(Clone, Debug, PartialEq)]
pub struct Fault {
    /// Unique name for reports; default: kind and position.
    pub name: String,
    /// What happens.
    pub kind: FaultKind,
    /// Its target.
    pub target: Target,
    /// When.
    pub start: Start,
    /// Under [`Start::Every`] the time to the first occurrence counts from here.
    pub since: Option<Instant>,
    /// Under [`Start::Every`] no occurrence begins from here on.
    pub until: Option<Instant>,
    /// How long, ns; `None`: until the end of the run. A fault of zero length (agent crash, clock
    /// step, bit flip) ignores it.
    pub duration: Option<Distribution>,
    /// Occurrences of rules with one group share their draws of start and duration, so that they
    /// occur together.
    pub group: Option<String>,
}

/// When a rule's faults begin.
#[derive(Clone, Debug, PartialEq)]
pub enum Start {
    /// At these instants.
    At(Vec<Instant>),
    /// Renewal process: this long (ns) from the end of one occurrence (or the start of the run) to
    /// the next, on each target on its own.
    Every(Distribution),
    /// The rows of a fault trace, which state target and duration themselves.
    Trace(Vec<TraceFault>),
}

/// A row of a fault trace.
#[derive(Clone, Debug, PartialEq)]
pub struct TraceFault {
    /// The node.
    pub node: NodeId,
    /// Begin.
    pub start: Instant,
    /// `None`: until the end of the run.
    pub duration: Option<Duration>,
    /// 0..=1, as a share of the full effect of the rule's kind.
    pub severity: Ratio,
    /// By which factor times grow, at least 1, only for kinds whose [`Strength`] is a factor: it
    /// takes the place of the rule's own, and `severity` is not asked.
    pub param: Option<f64>,
}

/// The target of a fault.
#[derive(Clone, Debug, PartialEq)]
pub enum Target {
    /// These nodes, all of them at each occurrence of `Start::At`; on their own under
    /// `Start::Every`.
    Nodes(Vec<NodeId>),
    /// That many nodes drawn anew for each occurrence.
    RandomNodes(u32),
    /// All nodes of the rack with this index, together.
    Rack(usize),
    /// All nodes of the zone with this index, together.
    Zone(usize),
    /// All nodes of the region with this index, together.
    Region(usize),
    /// All agents of a service.
    Service(ServiceId),
    /// One agent of a service, by replica number.
    Replica(ServiceId, u32),
    /// One agent of a service drawn anew for each occurrence.
    RandomReplica(ServiceId),
    /// A source of requests, by its index.
    Load(usize),
    /// Messages from any of the first to any of the second set of nodes.
    Links {
        /// Senders.
        from: Vec<NodeId>,
        /// Receivers.
        to: Vec<NodeId>,
        /// Also in the other direction.
        both: bool,
    },
    /// The kind itself states it (partitions), or the whole cluster.
    Cluster,
}

/// Which links are cut. Nodes that no side names (including ingress nodes) keep all their links.
#[derive(Clone, Debug, PartialEq)]
pub enum PartitionShape {
    /// Nodes of different sides cannot talk.
    Sides(Vec<Vec<NodeId>>),
    /// Messages from the first set to the second are cut, the other direction works.
    OneWay {
        /// Senders.
        from: Vec<NodeId>,
        /// Receivers.
        to: Vec<NodeId>,
    },
    /// Both directions between the two sets are cut, all other nodes see both (no transitivity).
    Partial {
        /// One set.
        one: Vec<NodeId>,
        /// The other.
        other: Vec<NodeId>,
    },
    /// One node alone.
    Isolate(NodeId),
    /// Each node sees a majority, no two the same one (Jepsen's majorities-ring).
    MajoritiesRing,
    /// Two halves, joined by one node that sees both.
    Bridge(NodeId),
    /// The inner shape comes and goes while the fault lasts.
    Flapping {
        /// What is cut when it is on.
        shape: Box<PartitionShape>,
        /// Time cut.
        on: Duration,
        /// Time whole.
        off: Duration,
    },
}

/// Faults drawn by the seed: which kinds act, how often and how strongly.
#[derive(Clone, Debug, PartialEq)]
pub struct Swarm {
    /// Kinds that may act.
    pub kinds: Vec<SwarmKind>,
    /// Share of the kinds that acts in one run, drawn per kind.
    pub active: Ratio,
    /// Mean time between faults over the whole cluster.
    pub gap: Duration,
    /// First possible fault.
    pub from: Instant,
    /// No fault begins or lasts beyond this, so that healing can be seen.
    pub until: Instant,
    /// Multiplies durations and strengths, above 0; default 1.
    pub intensity: f64,
}
