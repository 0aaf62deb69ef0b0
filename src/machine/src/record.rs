//! The records of the trace that machines write: beliefs, decisions and actions. No machine reads
//! them.

use crate::change::ChangeRecord;
use crate::{AgentId, NodeId, ServiceId, listed};

/// A row that a machine adds to the trace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub enum Record {
    /// The node believes that a peer has failed.
    Suspected(NodeId),
    /// The node believes again that a peer works.
    Trusted(NodeId),
    /// The node has detected that a local agent has failed.
    AgentFailed {
        /// The agent.
        agent: AgentId,
        /// What was seen.
        cause: Cause,
    },
    /// The node has detected that an agent, local or called, does not work as it should, though it
    /// has not failed.
    AgentDegraded {
        /// The agent.
        agent: AgentId,
        /// What was seen.
        cause: Cause,
    },
    /// The node sees no degradation of an agent any more.
    AgentHealthy(AgentId),
    /// The node has detected that a node (itself, for the most part) does not work as it should,
    /// though it has not failed.
    NodeDegraded {
        /// The node.
        node: NodeId,
        /// What was seen.
        cause: Cause,
    },
    /// The node sees no degradation of a node any more.
    NodeHealthy(NodeId),
    /// A recovery action for an agent has begun.
    RecoveryStarted {
        /// The agent.
        agent: AgentId,
        /// The action.
        rung: Rung,
        /// The cause of the failure.
        cause: Cause,
        /// Number of the attempt for this failure, from 1.
        attempt: u32,
    },
    /// The agent works again, as a test of real work has shown.
    RecoveryVerified {
        /// The agent.
        agent: AgentId,
        /// The action that helped.
        rung: Rung,
        /// Number of the attempt.
        attempt: u32,
    },
    /// The action did not help.
    RecoveryFailed {
        /// The agent.
        agent: AgentId,
        /// The action.
        rung: Rung,
    },
    /// An action was withdrawn before it began, because the agent works.
    RecoveryWithdrawn(AgentId),
    /// A recovery of an agent has to wait: the guard does not permit it, or too few of its state
    /// replicas can be reached.
    RecoveryHeld(AgentId),
    /// A leader orders an agent to another node.
    Moved {
        /// The agent.
        agent: AgentId,
        /// Where it is to run from now on.
        to: NodeId,
    },
    /// The node leads the cluster from now on.
    LeadershipTaken,
    /// The node does not lead any more.
    LeadershipLost,
    /// A breaker of this node has changed its state.
    Breaker {
        /// The service that is called.
        service: ServiceId,
        /// The replica, where there is a breaker for each.
        agent: Option<AgentId>,
        /// The new state.
        state: BreakerState,
    },
    /// The node sends no calls to an agent for a while, because it does worse than the other
    /// replicas.
    Ejected(AgentId),
    /// The node sends calls to the agent again.
    Readmitted(AgentId),
    /// A request seems to crash the process that works on it, and is not admitted again.
    Quarantined {
        /// Its trace id.
        trace: u64,
    },
    /// The leader reports a new health level of a service, a zone or the cluster; before the first
    /// report it is healthy.
    Whole {
        /// The service, the zone or the cluster.
        of: Whole,
        /// Its level.
        level: Level,
    },
    /// A step of a change of configuration.
    Change(ChangeRecord),
    /// An alert was sent to the operators.
    Alerted {
        /// How serious it is.
        severity: Severity,
        /// What it is about.
        cause: Cause,
    },
}

listed! {
    /// What the stack has seen of a failure. It cannot see the fault behind it. Recoveries are
    /// chosen by this.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(serde::Serialize, serde::Deserialize)]
    pub enum Cause {
        /// The process has ended.
        Crash = "crash",
        /// The operating system has killed the process for lack of memory.
        OutOfMemory = "out of memory",
        /// The process is there and does not respond, or says that it is not ready.
        Hang = "hang",
        /// Requests fail, though probes may pass.
        Errors = "errors",
        /// Work takes longer than usual, or than the same work elsewhere.
        Latency = "latency",
        /// The processor is slower than it should be.
        SlowCpu = "slow cpu",
        /// The disk is slower than it should be, or stands still.
        SlowDisk = "slow disk",
        /// The disk refuses writes for lack of space, or soon will.
        DiskFull = "disk full",
        /// Operations of the disk fail.
        DiskErrors = "disk errors",
        /// Memory has nearly run out, or soon will.
        MemoryTrend = "memory trend",
        /// File handles have nearly run out, or soon will.
        Handles = "handles",
        /// More requests wait than the agent can handle.
        Queue = "queue",
        /// The wall clock is off.
        Clock = "clock",
        /// State is damaged.
        CorruptState = "corrupt state",
        /// A start has not led to readiness in time.
        StartFailed = "start failed",
        /// The process ends again and again.
        CrashLoop = "crash loop",
        /// The last recovery could not be verified.
        Unverified = "unverified",
        /// The node is silent.
        NodeDown = "node down",
        /// Most nodes of the zone are silent.
        ZoneDown = "zone down",
        /// A request crashes the process that works on it.
        Poison = "poison",
        /// Messages are lost, late, duplicated or reordered.
        Network = "network",
    }
}

/// Something whose parts can fail one by one.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
pub enum Whole {
    /// A service, of its replicas.
    Service(ServiceId),
    /// A zone, of its nodes.
    Zone(u32),
    /// The cluster, of its nodes and services.
    Cluster,
}

/// How healthy an agent, a node or a [`Whole`] is. The order is from good to bad: unknown is worse
/// than healthy and better than degraded.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    serde::Serialize,
    serde::Deserialize,
)]
pub enum Level {
    /// It works. Of a whole: all its parts do.
    Healthy,
    /// Nothing is known, or the last information is outdated.
    #[default]
    Unknown,
    /// It works, but worse than it should, or will fail soon. Of a whole: some part does not work
    /// as it should.
    Degraded,
    /// It does not work. Of a whole: less than half of its parts work.
    Failed,
}

listed! {
    /// A recovery action: a rung of the ladder, mildest first.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(serde::Serialize, serde::Deserialize)]
    pub enum Rung {
        /// Wait and look again.
        Retry = "retry",
        /// Start the process again, with its state from the local disk.
        Restart = "restart",
        /// Start it with the state of an earlier checkpoint.
        Restore = "restore",
        /// Start it on another node.
        Relocate = "relocate",
        /// Start it with the state of a copy on another node.
        Rebuild = "rebuild",
        /// Stop it, and send it no calls.
        Isolate = "isolate",
    }
}

/// State of a circuit breaker.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize,
)]
pub enum BreakerState {
    /// Calls pass.
    Closed,
    /// Calls are refused.
    Open,
    /// A few calls pass, as probes.
    HalfOpen,
}

listed! {
    /// How serious a fault or an alert is. The least urgent comes first.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(serde::Serialize, serde::Deserialize)]
    pub enum Severity {
        /// Worth knowing.
        Info = "info",
        /// Something works, but worse than it should, or will fail soon.
        Warning = "warning",
        /// Something does not work.
        Critical = "critical",
    }
}
