//! What a search keeps of a trial: its objectives, and where and why calls failed.

use hms_inputs::Inputs;
use hms_machine::{Duration, Instant, Reason};
use hms_scenario::model::Scenario;
use hms_settings::Symptom;
use hms_sim::world::Stage;
use hms_study::trials::{self, Measured, Step};
use hms_trial::scaled::Scale;
use hms_trial::{DEFINITIONS, Outcome, Restoration};

use super::size::Size;

/// The last part of a run, in which [`Reading::late_goodput`] is measured.
pub(crate) const LATE_WINDOW: Duration = Duration::from_secs(15);
/// The share of an error that a fallback response counts as.
pub(crate) const FALLBACK_PRICE: f64 = 0.1;
/// Counts of requests: the successful and the failed ones of that part, and all failed ones.
const COUNTS: usize = 3;
/// Values for each service: failed requests and failed attempts by symptom, and the response time.
const PER_SERVICE: usize = 2 * Symptom::COUNT + 1;

/// The values of one trial, as the cache stores them: the objectives, the counts, the values
/// of the services, those of the SLOs, and those of the faults.
#[derive(Clone, Debug)]
pub(crate) struct Reading {
    values: Vec<Option<f64>>,
    services: usize,
    slos: usize,
    /// The length of the run.
    pub(crate) seconds: f64,
}

impl Reading {
    pub(super) fn new(values: Vec<Option<f64>>, scenario: &Scenario) -> Reading {
        Reading {
            values,
            services: scenario.services.len(),
            slos: scenario.slos.len(),
            seconds: scenario.run.duration.as_secs_f64(),
        }
    }

    /// Its key in the cache, which differs from that of the objectives alone.
    pub(super) fn id(inputs: &Inputs, size: Size) -> String {
        let part = if size == Size::Whole { String::new() } else { format!("/{}", size.divisor()) };
        blake3::hash(format!("reading 3 of {}{part}", inputs.run_id()).as_bytes()).to_hex()[..32]
            .into()
    }

    /// Runs a trial; `None` if `watch` stopped it.
    pub(super) fn measure(
        inputs: &Inputs,
        size: Size,
        watch: &(dyn Fn(Step) -> bool + Sync),
    ) -> Option<Measured> {
        let (trial, scale) = size.trial(inputs);
        trials::run_and_read(&trial, watch, |outcome| {
            let objectives = scale.objectives(outcome);
            let counts = count_requests(inputs.scenario(), outcome);
            let services = of_services(inputs.scenario(), outcome, &scale).into_iter().flatten();
            let slos = outcome.slos.iter().copied();
            let faults =
                outcome.restorations(&inputs.scenario().run).flat_map(|one| one.to_values());
            let values = objectives.chain(counts.map(Some)).chain(services.map(Some));
            values.chain(slos).chain(faults).collect()
        })
    }

    /// In the order of [`DEFINITIONS`].
    pub(crate) fn objectives(&self) -> &[Option<f64>] {
        &self.values[..DEFINITIONS.len()]
    }

    /// Failed requests of clients / requests.
    pub(crate) fn error_rate(&self) -> f64 {
        let position = DEFINITIONS.iter().position(|one| one.name == "client_loss");
        self.values[position.expect("the objective is defined")].unwrap_or(0.0)
    }

    /// The requests of clients that succeeded in the [`LATE_WINDOW`].
    pub(crate) fn late_goodput(&self) -> f64 {
        self.values[DEFINITIONS.len()].unwrap_or(0.0)
    }

    /// The error rate in the [`LATE_WINDOW`]. One more request counts as good, so that a single
    /// failure at a low rate is no collapse.
    pub(crate) fn late_error_rate(&self) -> f64 {
        let failed = self.values[DEFINITIONS.len() + 1].unwrap_or(0.0);
        failed / (failed + self.late_goodput() + 1.0)
    }

    /// The requests of clients that failed.
    pub(crate) fn all_failed_requests(&self) -> f64 {
        self.values[DEFINITIONS.len() + 2].unwrap_or(0.0)
    }

    /// The requests of clients that failed at a service, by symptom.
    pub(crate) fn failed_requests(&self, service: usize) -> [f64; Symptom::COUNT] {
        std::array::from_fn(|symptom| self.of_service(service, symptom))
    }

    /// The attempts that failed at a service, by symptom.
    pub(crate) fn failed_attempts(&self, service: usize) -> [f64; Symptom::COUNT] {
        std::array::from_fn(|symptom| self.of_service(service, Symptom::COUNT + symptom))
    }

    /// The mean time of a request at a service, in seconds.
    pub(crate) fn response_time(&self, service: usize) -> f64 {
        self.of_service(service, PER_SERVICE - 1)
    }

    /// The values of the scenario's SLOs.
    pub(crate) fn slos(&self) -> &[Option<f64>] {
        &self.after_services()[..self.slos]
    }

    /// How each fault was overcome.
    pub(crate) fn restorations(&self) -> impl Iterator<Item = Restoration> {
        let faults = self.after_services()[self.slos..].chunks(Restoration::VALUES);
        faults.filter_map(Restoration::from_values)
    }

    fn after_services(&self) -> &[Option<f64>] {
        &self.values[DEFINITIONS.len() + COUNTS + self.services * PER_SERVICE..]
    }

    fn of_service(&self, service: usize, position: usize) -> f64 {
        self.values[DEFINITIONS.len() + COUNTS + service * PER_SERVICE + position].unwrap_or(0.0)
    }
}

fn count_requests(scenario: &Scenario, outcome: &Outcome) -> [f64; COUNTS] {
    let from = Instant::ZERO + scenario.run.duration.saturating_sub(LATE_WINDOW);
    let rows = outcome.recorder.series.iter().filter(|row| row.at > from);
    let good: u64 = rows.clone().map(|row| row.requests.succeeded + row.requests.degraded).sum();
    let failed = rows.map(|row| row.requests.failed).sum();
    let measured =
        outcome.recorder.series.iter().filter(|row| row.at > Instant::ZERO + scenario.run.warmup);
    [good, failed, measured.map(|row| row.requests.failed).sum()].map(|count| count as f64)
}

fn of_services(scenario: &Scenario, outcome: &Outcome, scale: &Scale) -> Vec<[f64; PER_SERVICE]> {
    let reasons = &outcome.recorder.reasons;
    let mut services = vec![[0.0; PER_SERVICE]; scenario.services.len()];
    for (failed, count) in reasons.failed_requests() {
        let weight = if failed.degraded { FALLBACK_PRICE } else { 1.0 };
        let budget = failed.blame.stopped.filter(|stopped| *stopped == Reason::RetryBudget);
        for symptom in [failed.blame.reason].into_iter().chain(budget).filter_map(Symptom::of) {
            services[failed.blame.service.index()][symptom as usize] += weight * count as f64;
        }
    }
    for (index, values) in services.iter_mut().enumerate() {
        let Some(tally) = reasons.of(hms_machine::ServiceId::from_index(index)) else { continue };
        for reason in Reason::ALL {
            if let Some(symptom) = Symptom::of(reason) {
                values[Symptom::COUNT + symptom as usize] += tally.failed_by(reason) as f64;
            }
        }
        let time = tally.spent(Stage::Queue) + tally.worker_time();
        values[PER_SERVICE - 1] =
            scale.real_seconds(time.as_secs_f64() / tally.requests.max(1) as f64);
    }
    services
}
