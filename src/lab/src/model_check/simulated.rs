//! Measures a scenario without its faults, as traces would.

use std::sync::Arc;
use std::{panic, thread};

use hms_inputs::Inputs;
use hms_inputs::cost::check_memory;
use hms_interop::model::Figures;
use hms_machine::{CallOutcome, Duration, Instant, Seed};
use hms_search::cores_for;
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
    runs: u64,
}

/// Simulates enough requests for a comparison with so many `traced` ones.
pub(super) fn simulate(
    inputs: &Inputs,
    traced: usize,
    stop: Stop<'_>,
) -> Result<Simulated, RunError> {
    let scenario = Arc::new(inputs.stated_scenario().calm());
    let run = |number: u64| {
        let seed = Seed(inputs.seed().0.wrapping_add(number));
        let mut trial = Trial::new(Arc::clone(&scenario), inputs.stack().clone(), seed);
        trial.detail = Detail::Full;
        Tally::of_run(&trial, stop)
    };
    let enough = (REQUESTS_FACTOR * traced).clamp(1, REQUESTS_ENOUGH);
    let jobs = (2..=cores_for(0)).rfind(|jobs| check_memory(inputs, *jobs).is_ok()).unwrap_or(1);

    let mut tally = run(0)?;
    while tally.missing_runs(enough) > 0 {
        let at_once = tally.missing_runs(enough).min(jobs as u64);
        let numbers = tally.runs..tally.runs + at_once;
        let ended: Vec<Result<Tally, RunError>> = thread::scope(|scope| {
            let threads: Vec<_> = numbers.map(|number| scope.spawn(move || run(number))).collect();
            threads
                .into_iter()
                .map(|thread| thread.join().unwrap_or_else(|cause| panic::resume_unwind(cause)))
                .collect()
        });
        // A run beyond the last needed one is dropped, so that the number of cores changes nothing.
        for next in ended {
            if tally.missing_runs(enough) > 0 {
                tally.add(next?);
            }
        }
    }

    let side = |samples: Samples| Side {
        rate: Some(samples.len() as f64 / tally.seconds),
        figures: Figures::new(samples.into_iter()),
    };
    let services = tally.services.into_iter().map(side).collect();
    Ok(Simulated {
        end_to_end: side(tally.end_to_end),
        services,
        loads: tally.loads,
        runs: tally.runs,
    })
}

impl Tally {
    /// How many more runs like the present ones it takes to have `enough` requests, or enough events.
    fn missing_runs(&self, enough: usize) -> u64 {
        let runs_for = |wanted: u64, have: u64| (wanted * self.runs).div_ceil(have.max(1));
        let for_requests = match self.end_to_end.len() {
            0 => RUNS_MAX,
            requests => runs_for(enough as u64, requests as u64),
        };
        let all = for_requests.min(runs_for(EVENTS_ENOUGH, self.events)).min(RUNS_MAX);
        all.saturating_sub(self.runs)
    }

    fn add(&mut self, other: Tally) {
        self.end_to_end.extend(other.end_to_end);
        for (samples, more) in self.services.iter_mut().zip(other.services) {
            samples.extend(more);
        }
        for (sent, more) in self.loads.iter_mut().zip(other.loads) {
            *sent += more;
        }
        self.seconds += other.seconds;
        self.events += other.events;
        self.runs += other.runs;
    }

    fn of_run(trial: &Trial, stop: Stop<'_>) -> Result<Tally, RunError> {
        let services = vec![Vec::new(); trial.scenario.services.len()];
        let mut tally = Tally { services, runs: 1, ..Tally::default() };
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
                    tally.services[service.index()].push(sample);
                }
            }
        }
        for load in &simulation.model.recorder.loads {
            tally.loads.push(load.ended.len());
            // Only the number of failures matters, not which requests they were.
            let mut failures = load.requests.failed;
            for bucket in load.ended.iter_recorded() {
                for _ in 0..bucket.count_at_value() {
                    tally.end_to_end.push((bucket.value_iterated_to(), failures > 0));
                    failures = failures.saturating_sub(1);
                }
            }
        }
        tally.seconds = (until.max(warm + STEP) - warm).as_secs_f64();
        tally.events = simulation.events() - events_of_warmup;
        Ok(tally)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_are_missing_until_there_are_enough_requests_events_or_runs() {
        let missing = |requests: usize, events: u64, runs: u64| {
            let end_to_end = vec![(1, false); requests];
            Tally { end_to_end, events, runs, ..Tally::default() }.missing_runs(100)
        };

        assert_eq!([missing(40, 9, 2), missing(99, 9, 2), missing(100, 9, 2)], [3, 1, 0]);
        assert_eq!([missing(1, EVENTS_ENOUGH - 1, 2), missing(1, EVENTS_ENOUGH, 2)], [1, 0]);
        assert_eq!([missing(0, 0, 1), missing(1, 9, RUNS_MAX)], [RUNS_MAX - 1, 0]);
    }
}
