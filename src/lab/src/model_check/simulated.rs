//! Measures a scenario without its faults, as traces would.

use std::sync::Arc;

use hms_inputs::Inputs;
use hms_interop::model::Figures;
use hms_machine::{CallOutcome, Duration, Instant, Seed};
use hms_sim::kernel::{Limits, RunError};
use hms_sim::services::placement::Placement;
use hms_trial::{Detail, TraceKind, Trial};

use super::Side;
use crate::Stop;

/// With this many times the traced requests, the simulation's noise is small beside the traces'.
const REQUESTS_FACTOR: usize = 40;

/// Runs are repeated with further seeds until then, or until they have this many requests from
/// outside, this many events after their warm-up, or are this many.
const REQUESTS_ENOUGH: usize = 20_000;
const EVENTS_ENOUGH: u64 = 3_000_000;
const RUNS_MAX: u64 = 30;

/// The full trace is read and dropped after each such step, which bounds its memory.
const STEP: Duration = Duration::from_millis(250);

/// What the clients and the callers of each service have seen.
#[derive(Debug)]
pub(super) struct Simulated {
    pub(super) end_to_end: Side,
    /// In the order of the scenario. A retry counts as a request, as it does in traces.
    pub(super) services: Vec<Side>,
    /// The requests of each load.
    pub(super) loads: Vec<u64>,
    pub(super) runs: u64,
}

/// Latencies in ns, and whether each request failed.
type Samples = Vec<(u64, bool)>;

#[derive(Default)]
struct Tally {
    end_to_end: Samples,
    services: Vec<Samples>,
    loads: Vec<u64>,
    seconds: f64,
    events: u64,
}

/// Simulates enough requests for a comparison with so many `traced` ones.
pub(super) fn simulate(
    inputs: &Inputs,
    traced: usize,
    stop: Stop<'_>,
) -> Result<Simulated, RunError> {
    let scenario = Arc::new(inputs.stated_scenario().calm());
    let mut tally =
        Tally { services: vec![Vec::new(); scenario.services.len()], ..Tally::default() };
    let enough = (REQUESTS_FACTOR * traced).clamp(1, REQUESTS_ENOUGH);
    let mut runs = 0;
    while runs < RUNS_MAX && tally.end_to_end.len() < enough && tally.events < EVENTS_ENOUGH {
        let seed = Seed(inputs.seed().0.wrapping_add(runs));
        let mut trial = Trial::new(Arc::clone(&scenario), inputs.stack().clone(), seed);
        trial.detail = Detail::Full;
        tally.add_run(&trial, stop)?;
        runs += 1;
    }
    let side = |samples: Samples| Side {
        rate: Some(samples.len() as f64 / tally.seconds),
        figures: Figures::new(samples.into_iter()),
    };
    let services = tally.services.into_iter().map(side).collect();
    Ok(Simulated { end_to_end: side(tally.end_to_end), services, loads: tally.loads, runs })
}

impl Tally {
    fn add_run(&mut self, trial: &Trial, stop: Stop<'_>) -> Result<(), RunError> {
        let places = Placement::new(&trial.scenario);
        let limits = trial.limits();
        let warm = Instant::ZERO + trial.scenario.run.warmup;
        let mut simulation = trial.simulation();
        let mut until = Instant::ZERO;
        let mut events_of_warmup = 0;
        // A large system has enough events long before the end of its first run.
        while until < limits.until && simulation.events() - events_of_warmup < EVENTS_ENOUGH {
            until = (until + STEP).min(limits.until);
            simulation.run_interruptible(&Limits { until, ..limits }, &mut |_, _| stop())?;
            if until <= warm {
                events_of_warmup = simulation.events();
            }
            for row in simulation.model.recorder.trace.drain(..).filter(|row| row.at >= warm) {
                if let TraceKind::Attempt { agent: Some(agent), elapsed, outcome } = row.kind {
                    let service = places.agents[agent.index()].service;
                    let sample = (elapsed.as_nanos(), outcome != CallOutcome::Ok);
                    self.services[service.index()].push(sample);
                }
            }
        }
        self.loads.resize(simulation.model.recorder.loads.len(), 0);
        for (load, sent) in simulation.model.recorder.loads.iter().zip(&mut self.loads) {
            *sent += load.ended.len();
            // Only the number of failures matters, not which requests they were.
            let mut failures = load.requests.failed;
            for bucket in load.ended.iter_recorded() {
                for _ in 0..bucket.count_at_value() {
                    self.end_to_end.push((bucket.value_iterated_to(), failures > 0));
                    failures = failures.saturating_sub(1);
                }
            }
        }
        self.seconds += (until.max(warm + STEP) - warm).as_secs_f64();
        self.events += simulation.events() - events_of_warmup;
        Ok(())
    }
}
