//! Checkers: compare the stack's decisions in a run with ground truth.
//!
//! The records of the nodes show what they believed and did; the state of the simulated world shows
//! whether that was right. Each checker is a function of the trace and of the counts of attempts
//! and answers, and keeps no state between runs.

pub mod alarms;
pub mod breakers;
pub mod cascades;
pub mod changes;
pub mod consensus;
pub mod detectors;
pub mod leadership;
pub(crate) mod needless;
pub mod overhead;
pub mod quorum;
pub mod recoveries;
pub mod state;

/// What every checker found in a run.
#[derive(Clone, Debug, PartialEq)]
pub struct Findings {
    /// Beliefs about hosts against the truth.
    pub detectors: detectors::Detectors,
    /// Alarms of every kind, and those that nothing explains.
    pub alarms: alarms::Alarms,
    /// Actions of the stack and whether they helped.
    pub recoveries: recoveries::Recoveries,
    /// Restarts and moves after the warm-up where waiting would have served as soon.
    pub needless_recoveries: usize,
    /// State kept and lost.
    pub state: state::State,
    /// Failures that recovery actions or overload have spread, in order of time.
    pub cascades: Vec<cascades::Cascade>,
    /// Two leaders at a time, agents that ran twice.
    pub leadership: leadership::Leadership,
    /// Speed and safety of agreement; `None` without coordination.
    pub consensus: Option<consensus::Consensus>,
    /// The voters, if they have no quorum at the end.
    pub quorum_lost: Option<quorum::QuorumLost>,
    /// Changes of configuration; `None` where it is fixed.
    pub changes: Option<changes::Changes>,
    /// Breakers.
    pub breakers: breakers::Breakers,
    /// What the stack cost.
    pub overhead: overhead::Overhead,
}
