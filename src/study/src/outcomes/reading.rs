//! What the table keeps of a trial: its objectives, what it did to the users of each entry, and
//! where and why calls failed.

use std::collections::BTreeMap;
use std::sync::Arc;

use hms_inputs::Inputs;
use hms_machine::{Duration, Instant, Reason, ServiceId};
use hms_scenario::model::Scenario;
use hms_settings::Symptom;
use hms_sim::world::Stage;
use hms_trial::judgement::Impact;
use hms_trial::{Entry, Figure, ObjectiveKind, Outcome, Restoration, SeriesRow};

use super::reuse::Footprint;
use super::size::Size;
use crate::trials::{self, Measured, Step};

/// The share of an error that a fallback response counts as.
pub const FALLBACK_PRICE: f64 = 0.1;
/// Probes, autoscalers and releases take about a minute. In so long a run, they have the time.
pub(super) const LONG_RUN: Duration = Duration::from_secs(240);
/// Values for each service: failed requests and failed attempts by symptom, and the response time.
const PER_SERVICE: usize = 2 * Symptom::COUNT + 1;
/// The most points of a curve.
const POINTS: usize = 64;

type Values = Vec<Option<f64>>;

/// What a simulation gives.
pub(super) struct Simulated {
    /// The values of its reading as the cache stores them: several lists, each after its length.
    pub(super) measured: Measured,
    /// `None` if no other trial may have the same reading.
    pub(super) footprint: Option<Footprint>,
}

/// The figures of one trial.
#[derive(Clone, Debug)]
pub struct Reading {
    /// In the order of [`hms_trial::DEFINITIONS`].
    pub objectives: Values,
    /// The figures of its loads and its script, by name.
    pub further: BTreeMap<String, f64>,
    /// What it has done to the users.
    pub impact: Arc<Impact>,
    /// The values of the scenario's SLOs.
    pub slos: Values,
    /// The requests at the real rate that each simulated one stands for.
    pub divisor: f64,
    services: Vec<f64>,
    /// Seconds and error rate in turn.
    curve: Vec<f64>,
    faults: Values,
}

impl Reading {
    /// The id of a trial, which is its key in the cache.
    pub fn id(inputs: &Inputs, size: Size) -> String {
        let text = format!("reading 8 of {} at {size:?}", inputs.run_id());
        blake3::hash(text.as_bytes()).to_hex()[..32].into()
    }

    /// Runs a trial; `None` if `watch` stopped it.
    pub(super) fn measure(
        inputs: &Inputs,
        size: Size,
        watch: &(dyn Fn(Step) -> bool + Sync),
    ) -> Option<Simulated> {
        let (trial, thinning) = size.trial(inputs);
        let divisor = thinning.divisor();
        let scenario = &trial.scenario;
        let mut footprint = None;
        let measured = trials::run_and_read(&trial, watch, |outcome| {
            footprint = Footprint::of(&trial, thinning, outcome);
            let of_entry = |entry| Entry::of(scenario, &outcome.recorder, entry).to_values();
            let entries = hms_trial::entries(scenario).into_iter().flat_map(of_entry);
            let services = of_services(scenario, outcome, divisor).into_iter().flatten();
            let faults = outcome.restorations(&scenario.run).flat_map(|fault| fault.to_values());
            let further = outcome.further_figures(scenario);

            // Of all figures, only the goodput falls with the rate.
            let mut objectives: Values = outcome.objectives.iter().map(|own| own.value).collect();
            let goodput = &mut objectives[ObjectiveKind::Goodput.index()];
            *goodput = goodput.map(|rate| divisor * rate);
            let at_real_rate = |figure: &Figure| {
                Some(further.get(&figure.name)? * if figure.is_goodput() { divisor } else { 1.0 })
            };

            let lists: [Values; 8] = [
                objectives,
                entries.map(Some).collect(),
                vec![Some(lost_replicas(scenario, outcome)), Some(divisor)],
                outcome.slos.clone(),
                services.map(Some).collect(),
                curve(scenario, outcome).into_iter().flatten().map(Some).collect(),
                faults.collect(),
                further_figures(inputs).iter().map(at_real_rate).collect(),
            ];
            lists.iter().flat_map(|list| [&[Some(list.len() as f64)], &list[..]].concat()).collect()
        })?;
        Some(Simulated { measured, footprint })
    }

    /// Reads the values of [`Reading::measure`].
    pub(super) fn new(values: Values, inputs: &Inputs) -> Reading {
        let mut values = values.into_iter();
        let mut next_list = || -> Values {
            let length = values.next().flatten().expect("each list follows its length");
            values.by_ref().take(length as usize).collect()
        };
        let numbers = |list: Values| Vec::from_iter(list.into_iter().flatten());
        let objectives = next_list();
        let entries = numbers(next_list()).chunks(Entry::VALUES).map(Entry::from_values).collect();
        let [lost_replicas, divisor] = numbers(next_list()).try_into().expect("there are two");
        let restarts = ObjectiveKind::Restarts.value_in(&objectives).unwrap_or(0.0);
        let async_loss = ObjectiveKind::AsyncLoss.value_in(&objectives).unwrap_or(0.0);
        Reading {
            objectives,
            impact: Arc::new(Impact { entries, lost_replicas, restarts, async_loss }),
            slos: next_list(),
            divisor,
            services: numbers(next_list()),
            curve: numbers(next_list()),
            faults: next_list(),
            further: (further_figures(inputs).into_iter().zip(next_list()))
                .filter_map(|(figure, value)| Some((figure.name, value?)))
                .collect(),
        }
    }

    /// What the same case counts as with a stack whose trial has failed.
    pub(super) fn with_only_errors(&self) -> Reading {
        Reading { impact: Arc::new(self.impact.with_only_errors()), ..self.clone() }
    }

    /// The value of an objective; `None` if the trial gave nothing to measure.
    pub fn value(&self, kind: ObjectiveKind) -> Option<f64> {
        kind.value_in(&self.objectives)
    }

    /// Failed requests / requests, of all users together.
    pub fn error_rate(&self) -> f64 {
        self.value(ObjectiveKind::ClientLoss).unwrap_or(0.0)
    }

    /// The requests of all users.
    pub fn requests(&self) -> f64 {
        self.impact.entries.iter().map(|entry| entry.requests).sum()
    }

    /// Seconds, and the error rate of all users since the point before.
    pub fn curve(&self) -> Vec<[f64; 2]> {
        self.curve.as_chunks().0.to_vec()
    }

    /// The requests of clients that failed at a service, by symptom.
    pub fn failed_requests(&self, service: usize) -> [f64; Symptom::COUNT] {
        std::array::from_fn(|symptom| self.services[service * PER_SERVICE + symptom])
    }

    /// The attempts that failed at a service, by symptom.
    pub fn failed_attempts(&self, service: usize) -> [f64; Symptom::COUNT] {
        std::array::from_fn(|symptom| {
            self.services[service * PER_SERVICE + Symptom::COUNT + symptom]
        })
    }

    /// The mean time of a request at a service, in seconds.
    pub fn response_time(&self, service: usize) -> f64 {
        self.services[(service + 1) * PER_SERVICE - 1]
    }

    /// Whether users noticed each fault.
    pub fn noticed(&self) -> Vec<bool> {
        self.restorations().map(|fault| fault.is_noticed()).collect()
    }

    /// How each fault was overcome.
    pub fn restorations(&self) -> impl Iterator<Item = Restoration> {
        self.faults.chunks(Restoration::VALUES).filter_map(Restoration::from_values)
    }
}

fn further_figures(inputs: &Inputs) -> Vec<Figure> {
    Figure::further(inputs.stated_scenario(), inputs.stack())
}

fn measured_rows<'a>(scenario: &Scenario, outcome: &'a Outcome) -> &'a [SeriesRow] {
    let series = &outcome.recorder.series;
    &series[series.partition_point(|row| row.at <= Instant::ZERO + scenario.run.warmup)..]
}

fn lost_replicas(scenario: &Scenario, outcome: &Outcome) -> f64 {
    if scenario.run.duration.saturating_sub(scenario.run.warmup) < LONG_RUN {
        return 0.0;
    }
    let rows = measured_rows(scenario, outcome);
    let last_fifth = &rows[rows.len() * 4 / 5..];
    let replicas: u32 = scenario.services.iter().map(|service| service.fewest_replicas()).sum();
    let ready = last_fifth.iter().map(|row| row.agents_ready).max().unwrap_or(replicas);
    replicas.saturating_sub(ready).into()
}

fn curve(scenario: &Scenario, outcome: &Outcome) -> Vec<[f64; 2]> {
    let point = |rows: &[SeriesRow]| {
        let failed: u64 = rows.iter().map(|row| row.requests.failed).sum();
        let ended: u64 = rows.iter().map(|row| row.requests.ended()).sum();
        [rows[rows.len() - 1].at.as_secs_f64(), failed as f64 / ended.max(1) as f64]
    };
    let rows = measured_rows(scenario, outcome);
    rows.chunks(rows.len().div_ceil(POINTS).max(1)).map(point).collect()
}

/// Failures are counted as at the real rate, so that cases of different sizes can be added.
fn of_services(scenario: &Scenario, outcome: &Outcome, divisor: f64) -> Vec<[f64; PER_SERVICE]> {
    let reasons = &outcome.recorder.reasons;
    let mut services = vec![[0.0; PER_SERVICE]; scenario.services.len()];

    // Whole numbers give the same sums however the failures are split among other reasons.
    let mut counts: BTreeMap<(usize, usize, bool), u64> = BTreeMap::new();
    for (failed, count) in reasons.failed_requests() {
        let budget = failed.blame.stopped.filter(|stopped| *stopped == Reason::RetryBudget);
        for symptom in [failed.blame.reason].into_iter().chain(budget).filter_map(Symptom::of) {
            let key = (failed.blame.service.index(), symptom as usize, failed.degraded);
            *counts.entry(key).or_default() += count;
        }
    }
    for ((service, symptom, is_degraded), count) in counts {
        let weight = if is_degraded { FALLBACK_PRICE } else { 1.0 };
        services[service][symptom] += divisor * weight * count as f64;
    }

    for (index, values) in services.iter_mut().enumerate() {
        let Some(tally) = reasons.of(ServiceId::from_index(index)) else { continue };
        for reason in Reason::ALL {
            if let Some(symptom) = Symptom::of(reason) {
                values[Symptom::COUNT + symptom as usize] +=
                    divisor * tally.failed_by(reason) as f64;
            }
        }
        let time = tally.spent(Stage::Queue) + tally.worker_time();
        values[PER_SERVICE - 1] = time.as_secs_f64() / tally.requests.max(1) as f64;
    }
    services
}
