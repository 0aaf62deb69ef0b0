//! What candidates are judged by: the objectives, and the constraints that every search has.

use hms_inputs::Inputs;
use serde::{Deserialize, Serialize};

use super::figures::Figures;
use super::objective::Objective;
use crate::evaluation::goals::Goals;
use crate::evaluation::reading::Reading;

/// The objectives and constraints of a search.
#[derive(Clone, Debug, Default)]
pub(super) struct Criteria {
    pub(super) objectives: Vec<Objective>,
    /// Whether a candidate may execute more writes twice than the baseline.
    pub(super) allows_duplicates: bool,
    /// Whether the baseline is HMS's own stack, whose healing the search may change.
    heals: bool,
    /// The seconds that a censored time counts as.
    horizon: f64,
}

impl Criteria {
    pub(super) fn new(
        inputs: &Inputs,
        objectives: Vec<Objective>,
        allows_duplicates: bool,
    ) -> Self {
        let heals = inputs.stack().systems.is_empty();
        let horizon = inputs.scenario().run.duration.as_secs_f64();
        Criteria { objectives, allows_duplicates, heals, horizon }
    }

    /// The figures of a trial, or why they are no numbers.
    pub(super) fn figures(&self, reading: &Reading) -> Result<Figures, String> {
        let targets = self.objectives.iter().map(|objective| objective.0.clone()).collect();
        let goals = Goals { targets, constraints: Vec::new(), horizon: self.horizon };
        let losses = goals.losses(&Ok(reading.objectives().to_vec()))?;
        let figures = Figures::of(reading.objectives());
        Ok(Figures { losses, healing: figures.healing.filter(|_| self.heals), ..figures })
    }

    /// The value of each objective.
    pub(super) fn values(&self, figures: &Figures) -> Vec<f64> {
        self.objectives.iter().enumerate().map(|(at, one)| one.value(figures.loss(at))).collect()
    }

    /// Whether a cost is an objective. It then has neither limit nor price, so that the front shows
    /// what it buys.
    pub(super) fn trades(&self, cost: Constraint) -> bool {
        let column = match cost {
            Constraint::TailLatency => "latency_all_p99",
            Constraint::Attempts => "attempts_per_request",
            Constraint::Replicas => "replica_seconds",
            Constraint::FalseAlarms => "false_alarms",
            Constraint::Recoveries => "restarts",
            Constraint::Overhead => "overhead_cpu",
            _ => return false,
        };
        self.objectives.iter().any(|objective| objective.column() == column)
    }

    /// The sum of a candidate's violations.
    pub(super) fn violation(&self, baseline: &Figures, candidate: &Figures) -> f64 {
        let is_lifted = |one: Constraint| {
            self.trades(one) || (one == Constraint::DuplicateWrites && self.allows_duplicates)
        };
        let binding = Constraint::ALL.into_iter().filter(|one| !is_lifted(*one));
        binding.map(|one| one.violation(baseline, candidate)).sum()
    }
}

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
    pub(super) fn violation(self, baseline: &Figures, candidate: &Figures) -> f64 {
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

/// By how much a candidate's error rate exceeds the baseline's and its [`harm_margin`].
pub(super) fn harm(baseline: &Figures, candidate: &Figures) -> f64 {
    (candidate.error_rate - baseline.error_rate - harm_margin(baseline.error_rate)).max(0.0)
}

/// The rise of an error rate that counts as none: a tenth, plus one request in 1,000.
pub(super) fn harm_margin(error_rate: f64) -> f64 {
    0.1 * error_rate + 1e-3
}
