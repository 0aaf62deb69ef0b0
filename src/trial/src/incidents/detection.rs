//! Defines which records count as detection of a fault.
//!
//! A node only sees symptoms. Ground truth says what a fault affects, so a symptom counts as
//! detection of the fault if it concerns one of its targets, while something of the fault is left.
//! Where two faults affect one agent at the same time, a symptom counts as detection of both.
//!
//! | record | detection of |
//! |---|---|
//! | `Suspected(node)` | faults that affect the node, while they can cut it off; of a host that is down: its crash |
//! | `AgentFailed` | faults that affect the agent or its host; of agents that an affected load calls: poison |
//! | `AgentDegraded`, `Ejected`, `Breaker` open | faults that affect the agent, its host, or a load that calls it; a breaker of a whole service: of any of its agents |
//! | `NodeDegraded` | faults that affect the node; memory, handles, queues: also those that affect an agent placed there |
//!
//! Some kinds are detected later, by what they leave: a clock that was stepped or has drifted stays
//! off (`Clock`, any time), and so do flipped bits (`CorruptState`, any time); a herd has effects
//! for a while (anything above, within [`HERD_EFFECTS`]).
//!
//! Detection is not measured for faults of the stack, for silent disk damage, or for poison
//! requests that kill only processes further down the call graph.

use hms_machine::{AgentId, BreakerState, Cause, Duration, NodeId, Record, ServiceId, listed};
use hms_scenario::model::Aftermath;

/// How long failures of its service are attributed to a herd: the longest timeout that clients
/// usually have.
pub(super) const HERD_EFFECTS: Duration = Duration::from_secs(10);

listed! {
    /// The kind of record by which a fault was detected.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum DetectionKind {
        /// A node suspected a host.
        Suspicion = "suspected",
        /// A node found that an agent had failed.
        Failure = "failed",
        /// A node found that an agent did not work as it should.
        Degradation = "degraded",
        /// A node found that a node did not work as it should.
        NodeDegradation = "node degraded",
        /// A node sent no more calls to an agent.
        Ejection = "ejected",
        /// A breaker opened.
        Breaker = "breaker",
    }
}

/// The subject of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    Node(NodeId),
    Agent(AgentId),
    Service(ServiceId),
}

/// What a record reports, and its subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Seen {
    pub(crate) kind: DetectionKind,
    pub(crate) subject: Subject,
    pub(crate) cause: Option<Cause>,
}

/// The symptom that a record reports, if it does.
pub(crate) fn seen(record: Record) -> Option<Seen> {
    let (kind, subject, cause) = match record {
        Record::Suspected(peer) => (DetectionKind::Suspicion, Subject::Node(peer), Some(Cause::NodeDown)),
        Record::AgentFailed { agent, cause } => (DetectionKind::Failure, Subject::Agent(agent), Some(cause)),
        Record::AgentDegraded { agent, cause } => (DetectionKind::Degradation, Subject::Agent(agent), Some(cause)),
        Record::NodeDegraded { node, cause } => (DetectionKind::NodeDegradation, Subject::Node(node), Some(cause)),
        Record::Ejected(agent) => (DetectionKind::Ejection, Subject::Agent(agent), None),
        Record::Breaker { service, agent, state: BreakerState::Open } => {
            (DetectionKind::Breaker, agent.map_or(Subject::Service(service), Subject::Agent), None)
        }
        // Ends of beliefs, and recovery actions.
        Record::Trusted(_)
        | Record::AgentHealthy(_)
        | Record::NodeHealthy(_)
        | Record::RecoveryStarted { .. }
        | Record::RecoveryVerified { .. }
        | Record::RecoveryFailed { .. }
        | Record::RecoveryWithdrawn(_)
        | Record::RecoveryHeld(_)
        | Record::Moved { .. }
        | Record::LeadershipTaken
        | Record::LeadershipLost
        | Record::Breaker { state: BreakerState::Closed | BreakerState::HalfOpen, .. }
        | Record::Readmitted(_)
        | Record::Change(_)
        | Record::Quarantined { .. }
        // The health of services, zones and the cluster follows from records about their parts.
        | Record::Whole { .. }
        // Alerts repeat what the other records say.
        | Record::Alerted { .. } => return None,
    };
    Some(Seen { kind, subject, cause })
}

/// Whether a symptom of the host may come from an agent on it.
pub(super) fn shows_at_the_host(cause: Option<Cause>) -> bool {
    matches!(cause, Some(Cause::MemoryTrend | Cause::Handles | Cause::Queue))
}

/// Whether a fault that is over, and began `elapsed` ago, can still be detected by its aftermath:
/// by this symptom, or by any if there is `None`.
pub(super) fn is_detectable(aftermath: Aftermath, seen: Option<Seen>, elapsed: Duration) -> bool {
    let has_cause = |cause| seen.is_none_or(|seen| seen.cause == Some(cause));
    match aftermath {
        Aftermath::WrongClock => has_cause(Cause::Clock),
        Aftermath::CorruptState => has_cause(Cause::CorruptState),
        Aftermath::Backlog => elapsed <= HERD_EFFECTS,
    }
}
