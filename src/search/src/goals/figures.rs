//! What a search measures in a trial.

use std::sync::Arc;

use hms_study::outcomes::Impact;
use hms_study::pooling::Observation;
use hms_study::trials::Measured;
use hms_trial::ObjectiveKind;
use serde::{Deserialize, Serialize};

/// The figures of a trial, or their means over several.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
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
    /// Median latency in seconds, with failed requests at their deadline.
    #[serde(default)]
    pub latency_all_p50: f64,
    /// Only of HMS's own stack.
    #[serde(default)]
    pub healing: Option<Healing>,
    /// The loss in each objective of the search; `None` if there was nothing to measure.
    #[serde(skip)]
    pub(crate) losses: Vec<Option<Observation>>,
    /// All objectives on each seed.
    #[serde(skip)]
    pub(crate) measurements: Vec<Arc<[Option<f64>]>>,
    /// What each seed has done to the users, if the scenario is a family of systems.
    #[serde(skip)]
    pub(crate) cases: Vec<Arc<Impact>>,
    /// Whether users noticed each fault of a single trial. It is empty in a campaign, whose limits
    /// and tables count all faults.
    #[serde(skip)]
    pub(crate) noticed: Vec<bool>,
    /// How much a single trial counts in a mean, if not like any other.
    #[serde(skip)]
    pub(crate) weight: Option<f64>,
}

/// How fast a stack heals, and what that costs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Healing {
    /// Mean seconds from a fault until users are served as before (`restore_mean`).
    pub time_to_restore: Option<f64>,
    /// Mean seconds until a fault is detected (`detection_mean`).
    pub time_to_detect: Option<f64>,
    /// Mean seconds until a crashed host is suspected (`suspicion_mean`).
    pub time_to_suspect: Option<f64>,
    /// Alarms without a cause, per node and hour.
    pub false_alarms: f64,
    /// Recovery actions in a run (`restarts`).
    pub recoveries: f64,
    /// Those where waiting would have served as soon; `None` in folders of earlier releases.
    pub needless_recoveries: Option<f64>,
    /// The stack's share of the hosts' CPU time (`overhead_cpu`).
    pub overhead: f64,
    /// Acknowledged entries that were lost in a run.
    pub state_lost: f64,
    /// How often in a run a replica had two ready processes.
    pub started_twice: f64,
}

/// Reads one of the [`Figures`].
pub type Reader = fn(&Figures) -> Option<f64>;

impl Figures {
    /// The gains and costs that a result has whatever its objectives are. Less is better in each.
    pub const GAINS_AND_COSTS: [(ObjectiveKind, Reader); 13] = [
        (ObjectiveKind::ClientLoss, |figures| Some(figures.error_rate)),
        (ObjectiveKind::DuplicateWrites, |figures| figures.duplicate_writes),
        (ObjectiveKind::RestoreMean, |figures| figures.healing?.time_to_restore),
        (ObjectiveKind::DetectionMean, |figures| figures.healing?.time_to_detect),
        (ObjectiveKind::SuspicionMean, |figures| figures.healing?.time_to_suspect),
        (ObjectiveKind::FalseAlarms, |figures| Some(figures.healing?.false_alarms)),
        (ObjectiveKind::Restarts, |figures| Some(figures.healing?.recoveries)),
        (ObjectiveKind::NeedlessRecoveries, |figures| figures.healing?.needless_recoveries),
        (ObjectiveKind::LatencyAllP99, |figures| Some(figures.latency_p99)),
        (ObjectiveKind::AttemptsPerRequest, |figures| Some(figures.attempts_per_request)),
        (ObjectiveKind::WastedWork, |figures| Some(figures.wasted_work)),
        (ObjectiveKind::OverheadCpu, |figures| Some(figures.healing?.overhead)),
        (ObjectiveKind::ReplicaSeconds, |figures| Some(figures.replica_seconds)),
    ];

    /// Reads them from the objectives of a trial, without any losses.
    pub(crate) fn of(objectives: &[Option<f64>]) -> Figures {
        let value = |kind: ObjectiveKind| objectives[kind.index()];
        Figures {
            error_rate: value(ObjectiveKind::ClientLoss).unwrap_or(0.0),
            fallback_rate: value(ObjectiveKind::Degraded).unwrap_or(0.0),
            async_error_rate: value(ObjectiveKind::AsyncLoss).unwrap_or(0.0),
            latency_p99: value(ObjectiveKind::LatencyAllP99).unwrap_or(0.0),
            latency_p50: value(ObjectiveKind::LatencyP50).unwrap_or(0.0),
            attempts_per_request: value(ObjectiveKind::AttemptsPerRequest).unwrap_or(1.0),
            wasted_work: value(ObjectiveKind::WastedWork).unwrap_or(0.0),
            replica_seconds: value(ObjectiveKind::ReplicaSeconds).unwrap_or(0.0),
            slos_met: value(ObjectiveKind::SlosKept).unwrap_or(1.0),
            slo_excess: value(ObjectiveKind::SloExcess).unwrap_or(0.0),
            duplicate_writes: value(ObjectiveKind::DuplicateWrites),
            latency_all_p50: value(ObjectiveKind::LatencyAllP50).unwrap_or(0.0),
            healing: Some(Healing {
                time_to_restore: value(ObjectiveKind::RestoreMean),
                time_to_detect: value(ObjectiveKind::DetectionMean),
                time_to_suspect: value(ObjectiveKind::SuspicionMean),
                false_alarms: value(ObjectiveKind::FalseAlarms).unwrap_or(0.0),
                recoveries: value(ObjectiveKind::Restarts).unwrap_or(0.0),
                needless_recoveries: value(ObjectiveKind::NeedlessRecoveries),
                overhead: value(ObjectiveKind::OverheadCpu).unwrap_or(0.0),
                state_lost: value(ObjectiveKind::StateLost).unwrap_or(0.0),
                started_twice: value(ObjectiveKind::StartedTwice).unwrap_or(0.0),
            }),
            losses: Vec::new(),
            measurements: Vec::new(),
            cases: Vec::new(),
            noticed: Vec::new(),
            weight: None,
        }
    }

    /// The mean of each figure over one or more trials, without any losses.
    pub(crate) fn mean(trials: &[Figures]) -> Figures {
        let mean = |figure: fn(&Figures) -> f64| {
            weighted_mean(trials, |trial| Some(figure(trial))).unwrap_or(0.0)
        };
        Figures {
            error_rate: mean(|trial| trial.error_rate),
            fallback_rate: mean(|trial| trial.fallback_rate),
            async_error_rate: mean(|trial| trial.async_error_rate),
            latency_p99: mean(|trial| trial.latency_p99),
            latency_p50: mean(|trial| trial.latency_p50),
            attempts_per_request: mean(|trial| trial.attempts_per_request),
            wasted_work: mean(|trial| trial.wasted_work),
            replica_seconds: mean(|trial| trial.replica_seconds),
            slos_met: mean(|trial| trial.slos_met),
            slo_excess: mean(|trial| trial.slo_excess),
            duplicate_writes: trials
                .iter()
                .any(|trial| trial.duplicate_writes.is_some())
                .then(|| mean(|trial| trial.duplicate_writes.unwrap_or(0.0))),
            latency_all_p50: mean(|trial| trial.latency_all_p50),
            healing: Healing::mean(trials),
            measurements: trials.iter().flat_map(|trial| trial.measurements.clone()).collect(),
            cases: trials.iter().flat_map(|trial| trial.cases.clone()).collect(),
            noticed: Vec::new(),
            weight: None,
            losses: Vec::new(),
        }
    }

    /// How much a single trial counts in a mean.
    pub(crate) fn weight(&self) -> f64 {
        self.weight.unwrap_or(1.0)
    }

    /// Its measurements, each followed by the baseline's on the same seed.
    pub(crate) fn beside(&self, baseline: &Figures) -> Vec<Measured> {
        self.measurements
            .iter()
            .zip(&baseline.measurements)
            .map(|(candidate, base)| Ok([&candidate[..], base].concat()))
            .collect()
    }

    /// The number of cases in which it collapses and the baseline does not.
    pub(crate) fn collapses(&self, baseline: &Figures) -> usize {
        let pairs = baseline.cases.iter().zip(&self.cases);
        pairs.filter(|(before, after)| after.collapses_unlike(before)).count()
    }

    /// The loss in the objective at this position.
    pub(crate) fn loss(&self, objective: usize) -> f64 {
        self.losses.get(objective).copied().flatten().map_or(0.0, |loss| loss.value)
    }

    /// The number of objectives that it has no value of, although the baseline has.
    pub(crate) fn unmeasured(&self, baseline: &Figures) -> usize {
        let pairs = baseline.losses.iter().zip(&self.losses);
        pairs.filter(|(before, after)| before.is_some() && after.is_none()).count()
    }

    pub(crate) fn all_losses(&self) -> Vec<f64> {
        (0..self.losses.len()).map(|objective| self.loss(objective)).collect()
    }
}

impl Healing {
    fn mean(trials: &[Figures]) -> Option<Healing> {
        let mean = |figure: fn(Healing) -> Option<f64>| {
            weighted_mean(trials, |trial| trial.healing.and_then(figure))
        };
        Some(Healing {
            time_to_restore: mean(|healing| healing.time_to_restore),
            time_to_detect: mean(|healing| healing.time_to_detect),
            time_to_suspect: mean(|healing| healing.time_to_suspect),
            false_alarms: mean(|healing| Some(healing.false_alarms))?,
            recoveries: mean(|healing| Some(healing.recoveries))?,
            needless_recoveries: mean(|healing| healing.needless_recoveries),
            overhead: mean(|healing| Some(healing.overhead))?,
            state_lost: mean(|healing| Some(healing.state_lost))?,
            started_twice: mean(|healing| Some(healing.started_twice))?,
        })
    }
}

/// The mean of a figure over the trials that have it; `None` if none has.
pub(crate) fn weighted_mean<'a>(
    trials: impl IntoIterator<Item = &'a Figures>,
    figure: impl Fn(&Figures) -> Option<f64>,
) -> Option<f64> {
    let terms = trials.into_iter().filter_map(|trial| Some((trial.weight(), figure(trial)?)));
    let sums = terms.map(|(weight, value)| (weight, weight * value));
    let (weight, sum) = sums.reduce(|sums, next| (sums.0 + next.0, sums.1 + next.1))?;
    Some(sum / weight)
}

/// The standard error of the mean of some values; 0 for a single one.
pub(crate) fn standard_error(values: &[f64]) -> f64 {
    let count = values.len() as f64;
    let mean = values.iter().sum::<f64>() / count;
    let squares: f64 = values.iter().map(|value| (value - mean) * (value - mean)).sum();
    (squares / (count * (count - 1.0)).max(1.0)).sqrt()
}
