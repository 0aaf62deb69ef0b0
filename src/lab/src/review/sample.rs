//! What a review keeps of a trial, and how much of a difference matters.

use hms_machine::Instant;
use hms_machine::format::compact;
use hms_scenario::model::{EpisodeKind, Scenario};
use hms_search::is_collapse;
use hms_search::tuning::{percent, time_text};
use hms_trial::{Outcome, SeriesRow};

use super::result::{Fault, Harm};
use crate::run::most_frequent_first;

/// A rate matters if it rises by this share of itself,
const RISE: f64 = 0.25;
/// and by this much: errors in everyday operation, errors under a fault, and duplicate writes.
const EVERYDAY_ERRORS: f64 = 0.001;
const FAULT_ERRORS: f64 = 0.005;
const DUPLICATES: f64 = 0.0005;
/// Latency matters from these factors on.
const EVERYDAY_SLOWDOWN: f64 = 1.5;
const FAULT_SLOWDOWN: f64 = 2.0;
/// Users do not notice so many seconds, so they are added to both sides of that factor.
const UNNOTICED: f64 = 0.02;
/// Collapses and lost replicas matter in this share of the cases.
const CASE_SHARE: f64 = 0.15;
/// The most points of a curve.
const POINTS: usize = 64;

/// One trial.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Sample {
    pub(super) errors: f64,
    /// The error rate in the last fifth of the run.
    late_errors: f64,
    duplicates: f64,
    /// The p95 of the successful requests, and of all.
    latencies: [f64; 2],
    lost_replicas: f64,
    pub(super) curve: Vec<[f64; 2]>,
    pub(super) mechanism: Option<String>,
    /// The service at which most requests failed, and the reason.
    pub(super) failed_at: Option<(String, String)>,
}

impl Sample {
    /// `has_settled`: the run is so long that every replica has had time to return.
    pub(super) fn of(scenario: &Scenario, outcome: &Outcome, has_settled: bool) -> Sample {
        let value = |name| outcome.objective(name).unwrap_or(0.0);
        let series = &outcome.recorder.series;
        let rows =
            &series[series.partition_point(|row| row.at <= Instant::ZERO + scenario.run.warmup)..];
        let late = &rows[rows.len() * 4 / 5..];
        let replicas: u32 = scenario.services.iter().map(|service| service.replicas).sum();
        let ready = late.iter().map(|row| row.agents_ready).max().unwrap_or(replicas);
        let point =
            |rows: &[SeriesRow]| [rows[rows.len() - 1].at.as_secs_f64(), error_rate(rows, 0)];
        let reasons = hms_results::reasons::of(scenario, outcome);
        Sample {
            errors: value("client_loss"),
            // One more request counts as good, so that a single failure is no collapse.
            late_errors: error_rate(late, 1),
            duplicates: value("duplicate_writes"),
            latencies: [value("latency_p95"), value("latency_all_p95")],
            lost_replicas: if has_settled { replicas.saturating_sub(ready).into() } else { 0.0 },
            curve: rows.chunks(rows.len().div_ceil(POINTS).max(1)).map(point).collect(),
            mechanism: outcome.diagnosis(scenario).map(|diagnosis| diagnosis.sentence),
            failed_at: most_frequent_first(&reasons)
                .first()
                .map(|row| (row.service.clone(), row.reason.replace("time-out", "timeout"))),
        }
    }

    /// Why it shows a harm, if that is known.
    pub(super) fn why(&self, harm: Harm) -> Option<String> {
        match harm {
            Harm::Errors | Harm::Collapse => self.mechanism.clone().or_else(|| {
                let (service, reason) = self.failed_at.as_ref()?;
                Some(format!("Most failures are at {service}: {reason}."))
            }),
            Harm::Latency | Harm::LostReplicas => self.mechanism.clone(),
            Harm::DuplicateWrites => None,
        }
    }
}

fn error_rate(rows: &[SeriesRow], more_good: u64) -> f64 {
    let failed: u64 = rows.iter().map(|row| row.requests.failed).sum();
    let good: u64 = rows.iter().map(|row| row.requests.succeeded + row.requests.degraded).sum();
    failed as f64 / (failed + good + more_good).max(1) as f64
}

impl Fault {
    /// Whether it is part of normal operation, in which less harm is tolerated.
    pub(super) fn is_everyday(self) -> bool {
        matches!(self, Fault::None | Fault::Episode(EpisodeKind::Release))
    }
}

impl Harm {
    pub(super) const ALL: [Harm; 5] =
        [Harm::Collapse, Harm::Errors, Harm::DuplicateWrites, Harm::Latency, Harm::LostReplicas];

    pub(super) fn of(self, sample: &Sample) -> f64 {
        match self {
            Harm::Collapse => is_collapse(0.0, sample.late_errors).into(),
            Harm::Errors => sample.errors,
            Harm::DuplicateWrites => sample.duplicates,
            Harm::Latency => sample.latencies[0],
            Harm::LostReplicas => sample.lost_replicas,
        }
    }

    pub(super) fn mean(self, samples: &[Sample]) -> f64 {
        samples.iter().map(|sample| self.of(sample)).sum::<f64>() / samples.len().max(1) as f64
    }

    /// By how much the second is worse in each case. Swapping the sides only changes the signs.
    pub(super) fn rises(self, before: &[Sample], after: &[Sample]) -> Vec<f64> {
        let rise = |(before, after): (&Sample, &Sample)| match self {
            Harm::Collapse => {
                let [one, other] = [before.late_errors, after.late_errors];
                f64::from(is_collapse(one, other)) - f64::from(is_collapse(other, one))
            }
            // A rescued request is slow, and a failed one counts with its deadline. So latency has
            // changed only as far as both figures agree.
            Harm::Latency => {
                let [good, all] = [0, 1].map(|at| {
                    ((after.latencies[at] + UNNOTICED) / (before.latencies[at] + UNNOTICED)).ln()
                });
                good.min(all).max(0.0) + good.max(all).min(0.0)
            }
            Harm::Errors | Harm::DuplicateWrites | Harm::LostReplicas => {
                self.of(after) - self.of(before)
            }
        };
        before.iter().zip(after).map(rise).collect()
    }

    /// The least mean rise that matters, from a baseline with this mean.
    pub(super) fn threshold(self, fault: Fault, before: f64) -> f64 {
        match self {
            // A release that already loses a few requests loses some more with any other pace.
            Harm::Errors if fault.is_everyday() => {
                before.clamp(EVERYDAY_ERRORS, FAULT_ERRORS).max(RISE * before)
            }
            Harm::Errors => FAULT_ERRORS.max(RISE * before.min(1.0 - before)),
            Harm::DuplicateWrites => DUPLICATES.max(RISE * before),
            Harm::Latency if fault == Fault::None => EVERYDAY_SLOWDOWN.ln(),
            Harm::Latency => FAULT_SLOWDOWN.ln(),
            // Without a fault, there is nothing to recover from.
            Harm::Collapse if fault == Fault::None => f64::INFINITY,
            Harm::Collapse | Harm::LostReplicas => CASE_SHARE,
        }
    }

    /// The mean rise in thresholds: it matters from 1 on.
    pub(super) fn size(self, fault: Fault, before: &[Sample], after: &[Sample]) -> f64 {
        let rises = self.rises(before, after);
        let mean = rises.iter().sum::<f64>() / rises.len().max(1) as f64;
        mean / self.threshold(fault, self.mean(&before[..rises.len()]))
    }

    /// What happens, and the name of the figure.
    pub(super) fn words(self) -> (&'static str, &'static str) {
        match self {
            Harm::Collapse => ("The outage outlasts its cause", "Cases still down at the end"),
            Harm::Errors => ("Requests fail", "Error rate"),
            Harm::DuplicateWrites => {
                ("Writes are executed twice", "Requests with a duplicate write")
            }
            Harm::Latency => ("Requests take much longer", "Latency p95"),
            Harm::LostReplicas => ("Replicas do not come back", "Replicas missing at the end"),
        }
    }

    pub(super) fn text(self, value: f64) -> String {
        match self {
            Harm::Collapse | Harm::Errors | Harm::DuplicateWrites => percent(value),
            Harm::Latency => time_text(value),
            Harm::LostReplicas => compact(value),
        }
    }
}
