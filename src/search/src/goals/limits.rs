//! The costs that every search watches: their limits and their prices.
//!
//! If users or their data suffer, a cost has a limit. If only the operator pays, it has a price.
//! Both are chosen by hand: they state what we would trade, and are not measured. The manual's table
//! is made from [`Constraint::limit`] and [`Constraint::price`].

use hms_machine::format::compact;
use hms_machine::listed;
use hms_study::units::{percent, time_text};
use hms_trial::ObjectiveKind;
use serde::{Deserialize, Serialize};

use super::figures::Figures;

listed! {
    /// A figure that a candidate may not make much worse than it is in the baseline, or has to pay
    /// for.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(rename_all = "snake_case")]
    pub enum Constraint {
        /// The error rate.
        ErrorRate,
        /// Requests without a full response, that is errors and fallback responses.
        FullResponses,
        /// Failed asynchronous calls, which no client notices.
        AsyncCalls,
        /// SLOs that are missed, as a share of all runs and SLOs.
        MissedSlos,
        /// The median latency. It binds where errors hold the p99 at the deadline. Failed requests
        /// count, or serving the slow ones would look like harm.
        MedianLatency,
        /// The p99 latency.
        TailLatency,
        /// The load on dependencies. Its limit is Envoy's default retry budget.
        Attempts,
        /// Replica-seconds.
        Replicas,
        /// Writes executed twice. No gene repeats a write under a further condition, so the limit only
        /// has to leave room for chance.
        DuplicateWrites,
        /// False alarms.
        FalseAlarms,
        /// Recovery actions, also those that are cancelled.
        Recoveries,
        /// The stack's CPU time.
        Overhead,
        /// Acknowledged entries that are lost.
        StateLost,
        /// Replicas with two ready processes. Its limit binds only where a service has state or a
        /// lease.
        StartedTwice,
    }
}

/// The most that a candidate may have: the baseline's value times `factor`, plus `margin`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limit {
    pub(crate) factor: f64,
    pub(crate) margin: f64,
}

/// The share of the baseline's loss that a candidate has to remove to have twice the baseline's
/// value. That counts as at least `least`, or a small rise from nothing would be unaffordable.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Price {
    pub(crate) of_doubling: f64,
    pub(crate) least: f64,
}

impl Price {
    /// What a rise costs. A fall earns nothing: a dead replica uses nothing either.
    pub(crate) fn of(self, before: f64, after: f64) -> f64 {
        let unit = before.max(self.least);
        if after > before && unit > 0.0 { self.of_doubling * (after - before) / unit } else { 0.0 }
    }
}

impl Constraint {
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

    pub(crate) fn limit(self) -> Option<Limit> {
        let (factor, margin) = match self {
            Constraint::ErrorRate => (1.1, 1e-4),
            Constraint::FullResponses => (1.1, 1e-3),
            Constraint::AsyncCalls => (1.1, 0.005),
            Constraint::MissedSlos => (1.0, 0.1),
            Constraint::MedianLatency => (2.0, 0.01),
            Constraint::TailLatency => (1.2, 0.005),
            Constraint::Attempts => (1.2, 0.0),
            Constraint::Replicas => (1.5, 0.0),
            Constraint::DuplicateWrites => (1.25, 5e-4),
            Constraint::Overhead => (2.0, 1e-3),
            Constraint::StateLost => (1.1, 0.0),
            Constraint::StartedTwice => (1.1, 0.1),
            Constraint::FalseAlarms | Constraint::Recoveries => return None,
        };
        Some(Limit { factor, margin })
    }

    pub(crate) fn price(self) -> Option<Price> {
        let (of_doubling, least) = match self {
            Constraint::Replicas => (2.0, 0.0),
            Constraint::Overhead => (0.05, 1e-3),
            Constraint::FalseAlarms => (0.1, 10.0),
            Constraint::Recoveries | Constraint::StartedTwice => (0.02, 1.0),
            _ => return None,
        };
        Some(Price { of_doubling, least })
    }

    /// By how much a candidate exceeds the limit, as a share of its own value: 0 if it does not,
    /// and below 1.
    pub(crate) fn violation(self, baseline: &Figures, candidate: &Figures) -> f64 {
        let Some(Limit { factor, margin }) = self.limit() else { return 0.0 };
        let limit = self.of(baseline) * factor + margin;
        let value = self.of(candidate);
        if value > limit { 1.0 - limit / value } else { 0.0 }
    }

    /// Whether it has neither limit nor price if it is an objective.
    pub(crate) fn is_tradable(self) -> bool {
        use Constraint::{Attempts, FalseAlarms, Overhead, Recoveries, Replicas, TailLatency};
        matches!(self, TailLatency | Attempts | Replicas | FalseAlarms | Recoveries | Overhead)
    }

    /// Its name in a sentence.
    pub(crate) fn phrase(self) -> &'static str {
        self.words().0
    }

    /// One of its values in words.
    pub(crate) fn text(self, value: f64) -> String {
        self.words().1(value)
    }

    /// Such as `attempts per request 1.00 → 1.42`.
    pub(crate) fn change(self, before: f64, after: f64) -> String {
        format!("{} {} → {}", self.phrase(), self.text(before), self.text(after))
    }

    fn words(self) -> (&'static str, fn(f64) -> String) {
        match self {
            Constraint::ErrorRate => ("error rate", percent),
            Constraint::FullResponses => ("errors and fallback responses", percent),
            Constraint::AsyncCalls => ("failed asynchronous calls", percent),
            Constraint::MissedSlos => ("missed SLOs", percent),
            Constraint::MedianLatency => ("p50 latency with failures at their deadline", time_text),
            Constraint::TailLatency => ("p99 latency", time_text),
            Constraint::Attempts => ("attempts per request", |value| format!("{value:.2}")),
            Constraint::Replicas => ("replica-seconds", |value| format!("{value:.0}")),
            Constraint::DuplicateWrites => ("writes executed twice", percent),
            Constraint::FalseAlarms => ("false alarms per node and hour", compact),
            Constraint::Recoveries => ("recovery actions per run", compact),
            Constraint::Overhead => ("CPU overhead of the stack", percent),
            Constraint::StateLost => ("lost entries per run", compact),
            Constraint::StartedTwice => ("replicas started twice per run", compact),
        }
    }
}
