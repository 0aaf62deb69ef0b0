//! The constraints that every search has.

use hms_trial::ObjectiveKind;
use serde::{Deserialize, Serialize};

use super::figures::Figures;

/// A figure that a candidate may not make much worse than it is in the baseline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Constraint {
    /// The error rate: at most a tenth higher, plus one request in 10,000.
    ErrorRate,
    /// Requests without a full response, that is errors and fallback responses: at most a tenth
    /// more, plus one request in 1,000.
    FullResponses,
    /// Failed asynchronous calls, which no client notices: at most a tenth more, plus one call in
    /// 200 for those still under way.
    AsyncCalls,
    /// SLOs that are missed, as a share of all runs and SLOs: at most 10 points more.
    MissedSlos,
    /// The median latency: at most twice as high, plus 10 ms. It binds where errors hold the p99 at
    /// the deadline. Failed requests count, or serving the slow ones would look like harm.
    MedianLatency,
    /// The p99 latency: at most a fifth higher, plus 5 ms.
    TailLatency,
    /// The load on dependencies: at most a fifth more attempts, which is Envoy's default retry
    /// budget.
    Attempts,
    /// Replica-seconds: at most half as many again.
    Replicas,
    /// Writes executed twice: no more, but for a hundredth by which the same count varies as a
    /// share of the requests that have ended.
    DuplicateWrites,
    /// False alarms: at most a tenth more, plus one per node and hour.
    FalseAlarms,
    /// Recovery actions: at most a quarter more, plus one in two runs.
    Recoveries,
    /// The stack's CPU time: at most twice as much, plus 0.1 % of the hosts'.
    Overhead,
    /// Acknowledged entries that are lost: at most a tenth more.
    StateLost,
    /// Replicas with two ready processes: at most a tenth more, plus one in ten runs.
    StartedTwice,
}

impl Constraint {
    /// All of them.
    pub const ALL: [Constraint; 14] = [
        Constraint::ErrorRate,
        Constraint::FullResponses,
        Constraint::AsyncCalls,
        Constraint::MissedSlos,
        Constraint::MedianLatency,
        Constraint::TailLatency,
        Constraint::Attempts,
        Constraint::Replicas,
        Constraint::DuplicateWrites,
        Constraint::FalseAlarms,
        Constraint::Recoveries,
        Constraint::Overhead,
        Constraint::StateLost,
        Constraint::StartedTwice,
    ];

    /// The objectives of a trial that it limits, its own first.
    pub(crate) fn objectives(self) -> &'static [ObjectiveKind] {
        match self {
            Constraint::ErrorRate => &[ObjectiveKind::ClientLoss],
            Constraint::FullResponses => &[ObjectiveKind::Degraded, ObjectiveKind::ClientLoss],
            Constraint::AsyncCalls => &[ObjectiveKind::AsyncLoss],
            Constraint::MissedSlos => &[ObjectiveKind::SlosKept],
            Constraint::MedianLatency => &[ObjectiveKind::LatencyAllP50],
            Constraint::TailLatency => &[ObjectiveKind::LatencyAllP99],
            Constraint::Attempts => &[ObjectiveKind::AttemptsPerRequest],
            Constraint::Replicas => &[ObjectiveKind::ReplicaSeconds],
            Constraint::DuplicateWrites => &[ObjectiveKind::DuplicateWrites],
            Constraint::FalseAlarms => &[ObjectiveKind::FalseAlarms, ObjectiveKind::FalsePositives],
            Constraint::Recoveries => &[ObjectiveKind::Restarts],
            Constraint::Overhead => &[ObjectiveKind::OverheadCpu],
            Constraint::StateLost => &[ObjectiveKind::StateLost],
            Constraint::StartedTwice => &[ObjectiveKind::StartedTwice],
        }
    }

    /// Its value among the figures.
    pub fn of(self, figures: &Figures) -> f64 {
        let healing = figures.healing.unwrap_or_default();
        match self {
            Constraint::ErrorRate => figures.error_rate,
            Constraint::FullResponses => figures.error_rate + figures.fallback_rate,
            Constraint::AsyncCalls => figures.async_error_rate,
            Constraint::MissedSlos => 1.0 - figures.slos_met,
            Constraint::MedianLatency => figures.latency_all_p50,
            Constraint::TailLatency => figures.latency_p99,
            Constraint::Attempts => figures.attempts_per_request,
            Constraint::Replicas => figures.replica_seconds,
            Constraint::DuplicateWrites => figures.duplicate_writes.unwrap_or(0.0),
            Constraint::FalseAlarms => healing.false_alarms,
            Constraint::Recoveries => healing.recoveries,
            Constraint::Overhead => healing.overhead,
            Constraint::StateLost => healing.state_lost,
            Constraint::StartedTwice => healing.started_twice,
        }
    }

    /// By how much a candidate exceeds the limit, as a share of its own value: 0 if it does not,
    /// and below 1.
    pub(crate) fn violation(self, baseline: &Figures, candidate: &Figures) -> f64 {
        let (factor, margin) = match self {
            Constraint::ErrorRate => (1.1, 1e-4),
            Constraint::FullResponses => (1.1, 1e-3),
            Constraint::AsyncCalls => (1.1, 0.005),
            Constraint::MissedSlos => (1.0, 0.1),
            Constraint::MedianLatency => (2.0, 0.01),
            Constraint::TailLatency => (1.2, 0.005),
            Constraint::Attempts => (1.2, 0.0),
            Constraint::Replicas => (1.5, 0.0),
            Constraint::DuplicateWrites => (1.01, 0.0),
            Constraint::FalseAlarms => (1.1, 1.0),
            Constraint::Recoveries => (1.25, 0.5),
            Constraint::Overhead => (2.0, 1e-3),
            Constraint::StateLost => (1.1, 0.0),
            Constraint::StartedTwice => (1.1, 0.1),
        };
        let limit = self.of(baseline) * factor + margin;
        let value = self.of(candidate);
        if value > limit { 1.0 - limit / value } else { 0.0 }
    }
}
