//! Ends the requests of a run once it has settled, and counts the rest of the run as more of the same.
//!
//! A run has settled if its faults are over, and for a while all replicas were ready, no backlog was
//! left, and no more requests failed than before the faults. The stack goes on to the end without
//! requests. A collapse is not cut short: a restart may still end it. Nor is a run without faults,
//! which may be slowly overloaded, or one with a release, whose next wave may come after a calm.

use hms_machine::{Duration, Instant};
use hms_scenario::model::{Arrivals, CallMode, Scenario, Service, SloGoal, SloScope};
use hms_sim::kernel::{Limits, RunError};
use hms_sim::world::{Mark, Requests};

use crate::{ClusterSimulation, stepping};

// These limits are chosen by hand. `tests/libraries/trial/parts.rs` compares runs that end early
// with whole ones.

/// The time between two checks of whether the run has settled.
const STEP: Duration = Duration::from_secs(1);
/// How long a run must be calm to count as settled.
const CALM_MIN: Duration = Duration::from_secs(3);
/// The end of a run shows a collapse, so it is simulated wholly or not at all.
const REST_MIN: Duration = Duration::from_secs(15);
/// The requests that must end during the calm, if none failed before the faults.
const CALM_REQUESTS_MIN: u64 = 100;
/// The same if some did. The calm then has to measure the error rate that is extrapolated.
const CALM_REQUESTS_FOR_RATE: u64 = 5_000;
/// There is a backlog if more requests are in progress than this factor times their peak before the
/// faults, plus the margin.
const BACKLOG_FACTOR: f64 = 1.5;
const BACKLOG_MARGIN: f64 = 5.0;

/// What a run was like before its faults.
#[derive(Default)]
struct Usual {
    requests: Requests,
    open: u64,
}

impl Usual {
    /// Whether so many failures are within three standard deviations of the usual rate.
    fn explains(&self, requests: &Requests) -> bool {
        let rate = failed_or_degraded(&self.requests) / self.requests.ended().max(1) as f64;
        let expected = rate * requests.ended() as f64;
        failed_or_degraded(requests) <= expected + 3.0 * expected.sqrt()
    }
}

fn failed_or_degraded(requests: &Requests) -> f64 {
    (requests.failed + requests.degraded) as f64
}

/// Whether only faults change the scenario over time, clients see every backlog, and all SLOs can be
/// extrapolated.
pub fn is_stationary(scenario: &Scenario) -> bool {
    let is_steady = |service: &Service| {
        service.memory.growth.0 == 0
            && service.journal.is_none()
            && service.look_aside.is_none()
            && service.calls().all(|call| call.mode != CallMode::Async)
            && service
                .autoscaler
                .as_ref()
                .is_none_or(|autoscaler| autoscaler.down_window >= scenario.run.duration)
    };
    scenario.services.iter().all(is_steady)
        && (scenario.loads.iter()).all(|load| {
            load.poison.is_zero()
                && matches!(load.arrivals, Arrivals::Poisson { .. } | Arrivals::Regular { .. })
        })
        && !(scenario.slos.iter())
            .any(|slo| matches!(slo.goal, SloGoal::SuccessRate { of: SloScope::Service(_), .. }))
}

/// Runs a simulation until it has settled, if it does before `limits.until`, and ends its loads there.
pub(crate) fn run(
    simulation: &mut ClusterSimulation,
    scenario: &Scenario,
    limits: &Limits,
    should_stop: &mut dyn FnMut(Instant, u64) -> bool,
) -> Result<(), RunError> {
    let faults = &simulation.model.schedule.faults;
    if faults.iter().any(|fault| fault.kind.push().is_some()) {
        return Ok(());
    }

    let measured = Instant::ZERO + scenario.run.warmup;
    let over = faults
        .iter()
        .try_fold(measured.max(Instant::ZERO + CALM_MIN), |last, fault| Some(last.max(fault.end?)));
    let Some(over) = over.filter(|_| is_stationary(scenario)) else { return Ok(()) };
    let Some(first) = faults.iter().map(|fault| fault.start).min() else { return Ok(()) };
    let replicas: u32 = scenario.services.iter().map(|service| service.replicas).sum();
    let mut usual = Usual::default();
    let mut calm: Option<Mark> = None;
    let mut now = Instant::ZERO;
    while now + STEP + REST_MIN <= limits.until {
        now += STEP;
        stepping::run_interruptible(simulation, &Limits { until: now, ..*limits }, should_stop)?;
        let recorder = &simulation.model.recorder;
        let total = recorder.total;
        if now <= first {
            usual = Usual { requests: total, open: usual.open.max(total.open()) };
        }
        let all_are_ready = recorder.series.last().is_some_and(|row| row.agents_ready >= replicas);
        if now < over
            || !all_are_ready
            || total.open() as f64 > BACKLOG_FACTOR * usual.open as f64 + BACKLOG_MARGIN
        {
            calm = None;
            continue;
        }
        calm.take_if(|mark| !usual.explains(&total.since(&mark.total)));
        let mark = calm.get_or_insert_with(|| recorder.mark(now));
        let had_no_failures = failed_or_degraded(&usual.requests) == 0.0;
        let needed = if had_no_failures { CALM_REQUESTS_MIN } else { CALM_REQUESTS_FOR_RATE };
        if now - mark.at >= CALM_MIN && total.since(&mark.total).ended() >= needed {
            let times = (limits.until - now).as_secs_f64() / (now - mark.at).as_secs_f64();
            simulation.model.extrapolate(mark, times);
            break;
        }
    }
    Ok(())
}
