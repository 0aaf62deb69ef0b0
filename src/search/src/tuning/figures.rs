//! What a trial measures, and how a candidate is rated against the baseline on the same seeds.
//!
//! **Contract.** A candidate cannot improve its score by serving clients worse. The latency counts
//! a failed request with its client's deadline, a fallback response does not count as a full one,
//! and every attempt and replica has a price.

use hms_trial::DEFINITIONS;
use serde::{Deserialize, Serialize};

use crate::evaluation::reading::FALLBACK_PRICE;
use crate::stress::faults::Faults;

/// The share of the remaining loss that each change must remove to be worth making. The step from
/// 1 % of errors to 0.5 % counts, even if the baseline has 25 %.
const CHANGE_PRICE: f64 = 0.05;
/// The share of the baseline's loss that it must remove in addition.
const CHANGE_PRICE_MIN: f64 = 0.002;
/// 10 % more attempts must remove 5 % of the baseline's loss.
const ATTEMPT_PRICE: f64 = 0.5;
/// 10 % more replica-seconds must remove 20 % of the baseline's loss: replicas cost money, and
/// settings do not.
const REPLICA_PRICE: f64 = 2.0;
/// See [`Scoring::add_weaknesses`].
const WEAKNESS_FREQUENCY: f64 = 0.25;
const WEAKNESS_PRICE_MAX: f64 = 0.05;
/// Weight of the error rate beside missed SLOs. It guides the search where all candidates miss or
/// meet them alike.
const ERROR_RATE_WEIGHT: f64 = 0.2;
/// The least loss that differences are measured in, so that a single failed request does not look
/// like much.
const LOSS_MIN: f64 = 1e-4;

/// The figures of a trial, or their means over several.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Figures {
    /// Failed requests of clients / requests (`client_loss`).
    pub error_rate: f64,
    /// Requests that succeeded with a fallback response / requests (`degraded`).
    pub fallback_rate: f64,
    /// Asynchronous calls that failed / asynchronous calls (`async_loss`); 0 without any.
    pub async_error_rate: f64,
    /// 99th percentile of the latency in seconds; a failed request counts with its client's
    /// deadline (`latency_all_p99`).
    pub latency_p99: f64,
    /// Median latency of successful requests, in seconds.
    pub latency_p50: f64,
    /// Attempts / calls, over all tiers.
    pub attempts_per_request: f64,
    /// Share of the services' work whose response nobody waited for.
    pub wasted_work: f64,
    /// Replicas × measured time.
    pub replica_seconds: f64,
    /// Share of the scenario's SLOs that are met (`slos_kept`); 1 without SLOs.
    pub slos_met: f64,
    /// By how much the SLOs are missed (`slo_excess`); 0 without SLOs.
    pub slo_excess: f64,
    /// Requests for which a write was executed twice / requests; `None` without writes.
    #[serde(default)]
    pub duplicate_writes: Option<f64>,
}

impl Figures {
    /// Reads them from the objectives of a trial, which are in the order of [`DEFINITIONS`].
    pub(super) fn of(objectives: &[Option<f64>]) -> Figures {
        let value = |name: &str| {
            let place = DEFINITIONS
                .iter()
                .position(|definition| definition.name == name)
                .expect("the objective is defined");
            objectives[place]
        };
        Figures {
            error_rate: value("client_loss").unwrap_or(0.0),
            fallback_rate: value("degraded").unwrap_or(0.0),
            async_error_rate: value("async_loss").unwrap_or(0.0),
            latency_p99: value("latency_all_p99").unwrap_or(0.0),
            latency_p50: value("latency_p50").unwrap_or(0.0),
            attempts_per_request: value("attempts_per_request").unwrap_or(1.0),
            wasted_work: value("wasted_work").unwrap_or(0.0),
            replica_seconds: value("replica_seconds").unwrap_or(0.0),
            slos_met: value("slos_kept").unwrap_or(1.0),
            slo_excess: value("slo_excess").unwrap_or(0.0),
            duplicate_writes: value("duplicate_writes"),
        }
    }

    /// The mean of each figure over one or more trials.
    pub(super) fn mean(trials: &[Figures]) -> Figures {
        let mean = |figure: fn(&Figures) -> f64| {
            trials.iter().map(figure).sum::<f64>() / trials.len() as f64
        };
        Figures {
            error_rate: mean(|one| one.error_rate),
            fallback_rate: mean(|one| one.fallback_rate),
            async_error_rate: mean(|one| one.async_error_rate),
            latency_p99: mean(|one| one.latency_p99),
            latency_p50: mean(|one| one.latency_p50),
            attempts_per_request: mean(|one| one.attempts_per_request),
            wasted_work: mean(|one| one.wasted_work),
            replica_seconds: mean(|one| one.replica_seconds),
            slos_met: mean(|one| one.slos_met),
            slo_excess: mean(|one| one.slo_excess),
            duplicate_writes: trials
                .iter()
                .any(|one| one.duplicate_writes.is_some())
                .then(|| mean(|one| one.duplicate_writes.unwrap_or(0.0))),
        }
    }
}

/// What the search minimizes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Objective {
    /// The error rate of clients.
    ErrorRate,
    /// By how much the scenario's SLOs are missed.
    SloExcess,
}

impl Objective {
    /// Its value among the figures.
    pub fn of(self, figures: &Figures) -> f64 {
        match self {
            Objective::ErrorRate => figures.error_rate,
            Objective::SloExcess => figures.slo_excess,
        }
    }

    /// Its name in result tables.
    pub fn column(self) -> &'static str {
        match self {
            Objective::ErrorRate => "client_loss",
            Objective::SloExcess => "slo_excess",
        }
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
    /// the deadline.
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
}

impl Constraint {
    /// All of them.
    pub const ALL: [Constraint; 9] = [
        Constraint::ErrorRate,
        Constraint::FullResponses,
        Constraint::AsyncCalls,
        Constraint::MissedSlos,
        Constraint::MedianLatency,
        Constraint::TailLatency,
        Constraint::Attempts,
        Constraint::Replicas,
        Constraint::DuplicateWrites,
    ];

    /// Its value among the figures.
    pub fn of(self, figures: &Figures) -> f64 {
        match self {
            Constraint::ErrorRate => figures.error_rate,
            Constraint::FullResponses => figures.error_rate + figures.fallback_rate,
            Constraint::AsyncCalls => figures.async_error_rate,
            Constraint::MissedSlos => 1.0 - figures.slos_met,
            Constraint::MedianLatency => figures.latency_p50,
            Constraint::TailLatency => figures.latency_p99,
            Constraint::Attempts => figures.attempts_per_request,
            Constraint::Replicas => figures.replica_seconds,
            Constraint::DuplicateWrites => figures.duplicate_writes.unwrap_or(0.0),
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
            // A baseline under which no request succeeds has no median.
            Constraint::MedianLatency if baseline.latency_p50 == 0.0 => return 0.0,
            Constraint::MedianLatency => (2.0, 0.01),
            Constraint::TailLatency => (1.2, 0.005),
            Constraint::Attempts => (1.2, 0.0),
            Constraint::Replicas => (1.5, 0.0),
            Constraint::DuplicateWrites => (1.01, 0.0),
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

/// Rates candidates. The unit is the baseline's loss on all search seeds, so a few seeds with
/// little loss do not weigh more.
#[derive(Clone, Debug)]
pub(super) struct Scoring {
    pub(super) objective: Objective,
    pub(super) unit: Figures,
    /// Faults under which a leader was worse than the baseline, each with the price of a
    /// [`harm`] of 1.
    pub(super) weaknesses: Vec<(Faults, f64)>,
}

impl Scoring {
    pub(super) fn new(objective: Objective, baseline: Figures) -> Scoring {
        Scoring { objective, unit: baseline, weaknesses: Vec::new() }
    }

    /// Adds faults under which a leader with this gain does this [`harm`]. Each counts as if it
    /// occurred in [`WEAKNESS_FREQUENCY`] of the runs, unless that takes more than
    /// [`WEAKNESS_PRICE_MAX`] of the gain: nearly every change has some weakness.
    pub(super) fn add_weaknesses(&mut self, weaknesses: Vec<(Faults, f64)>, gain: f64) {
        let total: f64 = weaknesses.iter().map(|(_, harm)| harm).sum();
        let price = (WEAKNESS_FREQUENCY / self.unit.error_rate.max(LOSS_MIN))
            .min(WEAKNESS_PRICE_MAX * gain.max(0.0) / total);
        self.weaknesses.extend(weaknesses.into_iter().map(|(faults, _)| (faults, price)));
    }

    /// The share of the baseline's loss that a candidate removes; negative if it adds to it.
    pub(super) fn gain(&self, baseline: &Figures, candidate: &Figures) -> f64 {
        let errors =
            |figures: &Figures| figures.error_rate + FALLBACK_PRICE * figures.fallback_rate;
        let fewer_errors =
            (errors(baseline) - errors(candidate)) / errors(&self.unit).max(LOSS_MIN);
        match self.objective {
            Objective::ErrorRate => fewer_errors,
            Objective::SloExcess => {
                let less_excess = (baseline.slo_excess - candidate.slo_excess)
                    / self.unit.slo_excess.max(LOSS_MIN);
                (1.0 - ERROR_RATE_WEIGHT) * less_excess + ERROR_RATE_WEIGHT * fewer_errors
            }
        }
    }

    /// A candidate's loss, as a share of the baseline's on all search seeds.
    pub(super) fn loss(&self, candidate: &Figures) -> f64 {
        self.gain(candidate, &Figures::default())
    }

    /// The gain less the price of changes, attempts and replicas. The baseline scores 0, and higher
    /// is better.
    pub(super) fn score(&self, baseline: &Figures, candidate: &Figures, changes: usize) -> f64 {
        // Using less earns nothing: failing early sends fewer attempts too.
        let growth = |before: f64, after: f64| {
            if after > before && before > 0.0 { after / before - 1.0 } else { 0.0 }
        };
        let remaining = self.loss(candidate);
        let price = (CHANGE_PRICE * remaining + CHANGE_PRICE_MIN) * changes as f64
            + ATTEMPT_PRICE * growth(baseline.attempts_per_request, candidate.attempts_per_request)
            + REPLICA_PRICE * growth(baseline.replica_seconds, candidate.replica_seconds);
        self.gain(baseline, candidate) - price
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn baseline() -> Figures {
        Figures {
            error_rate: 0.1,
            latency_p99: 1.0,
            attempts_per_request: 1.0,
            replica_seconds: 100.0,
            ..Figures::default()
        }
    }

    #[test]
    fn changes_attempts_replicas_and_fallback_responses_each_lower_the_score() {
        let scoring = Scoring::new(Objective::ErrorRate, baseline());
        let better = Figures { error_rate: 0.05, ..baseline() };
        let score = |candidate: Figures, changes| scoring.score(&baseline(), &candidate, changes);
        assert_eq!((score(baseline(), 0), score(better, 0)), (0.0, 0.5));
        for costlier in [
            score(better, 1),
            score(Figures { attempts_per_request: 1.1, ..better }, 0),
            score(Figures { replica_seconds: 110.0, ..better }, 0),
            score(Figures { fallback_rate: 0.05, ..better }, 0),
        ] {
            assert!(costlier < 0.5 && costlier > 0.0, "{costlier}");
        }
        assert_eq!(score(Figures { attempts_per_request: 0.5, ..better }, 0), 0.5);
    }

    #[test]
    fn fewer_errors_do_not_excuse_dropped_asynchronous_calls_missed_slos_or_slow_responses() {
        let before = Figures { slos_met: 1.0, latency_p50: 0.1, ..baseline() };
        let better = Figures { error_rate: 0.0, ..before };
        let violated = |candidate: Figures| -> Vec<Constraint> {
            Constraint::ALL
                .into_iter()
                .filter(|limit| limit.violation(&before, &candidate) > 0.0)
                .collect()
        };
        assert_eq!(violated(better), []);
        assert_eq!(violated(Figures { async_error_rate: 0.8, ..better }), [Constraint::AsyncCalls]);
        assert_eq!(violated(Figures { slos_met: 0.5, ..better }), [Constraint::MissedSlos]);
        assert_eq!(violated(Figures { latency_p50: 0.9, ..better }), [Constraint::MedianLatency]);
    }

    #[test]
    fn replacing_full_responses_by_fallback_responses_violates_a_constraint() {
        let saved = Figures { error_rate: 0.0, fallback_rate: 0.1, ..baseline() };
        let cheated = Figures { error_rate: 0.0, fallback_rate: 0.5, ..baseline() };
        assert_eq!(Constraint::FullResponses.violation(&baseline(), &saved), 0.0);
        assert!(Constraint::FullResponses.violation(&baseline(), &cheated) > 0.5);
    }
}
