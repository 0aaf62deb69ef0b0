//! The outages that no stack can avoid, as a lower bound on the time to mitigate.
//!
//! A fault of kind `outage` fails each attempt at a service with its severity, on every replica.
//! Where the scenario allows `n` attempts, at least `severity^n` of the calls fail. The bound is
//! what the rules of [`callers`] find if exactly these calls fail and all others succeed.

use std::ops::Range;

use hms_machine::{Duration, Instant, ServiceId};
use hms_scenario::model::{CallMode, CallPolicy, FaultKind, Scenario};
use hms_sim::faults::{ScheduledFault, Victims};
use hms_sim::world::RequestRow;

use super::causes::Event;
use super::line::{self, Line};
use super::{bucket, callers};
use crate::incidents::{Evidence, Incident};

/// Enters [`Incident::restored_at_best`].
pub(super) fn measure(evidence: &Evidence<'_>, events: &[Event], incidents: &mut [Incident]) {
    let with_least_failures = |(rows, load, service)| {
        let failing = failing_shares(evidence, load, service);
        (!failing.is_empty()).then(|| (least_failures(rows, &failing), load, service))
    };
    let logs: Vec<_> = line::logs(evidence).filter_map(with_least_failures).collect();
    if logs.is_empty() {
        return;
    }
    let lines: Vec<_> = logs
        .iter()
        .map(|(rows, load, service)| Line::new(evidence, events, rows, *load, *service))
        .collect();
    let (mut at_best, end) = (incidents.to_vec(), evidence.timeline.end);
    callers::measure(&lines, events, &[], &mut at_best, bucket(end));
    for (incident, at_best) in incidents.iter_mut().zip(at_best) {
        incident.restored_at_best = at_best.restored.unwrap_or(end);
    }
}

/// For each injected outage of a service: the buckets in which the requests of a load, or else the
/// calls of other services, cannot wait for its end, and the share of them that must fail.
fn failing_shares(
    evidence: &Evidence<'_>,
    load: Option<usize>,
    service: ServiceId,
) -> Vec<(Range<u64>, f64)> {
    let (attempts, wait) =
        (most_attempts(evidence.scenario, load, service), longest_wait(evidence.scenario));
    let failing = |fault: &ScheduledFault| {
        let FaultKind::Outage { severity } = fault.kind else { return None };
        let until = bucket(fault.end.unwrap_or(Instant::MAX));
        let buckets = bucket(fault.start) + 1..until.saturating_sub(super::buckets(wait) + 1);
        let share = libm::pow(severity.get(), attempts);
        (fault.victims == Victims::Service(service) && share > 0.0).then_some((buckets, share))
    };
    evidence.schedule.faults.iter().filter_map(failing).collect()
}

/// The most attempts that a load's clients, or else other services, may make in a call to a
/// service. It is infinite where the scenario leaves the number to the stack.
fn most_attempts(scenario: &Scenario, load: Option<usize>, service: ServiceId) -> f64 {
    let attempts = |policy: &CallPolicy| {
        policy.retries.map_or(f64::INFINITY, |retries| f64::from(retries) + 1.0)
    };
    match load.map(|load| &scenario.loads[load]) {
        Some(load) => {
            load.mix.iter().map(|part| attempts(load.policy_of(part.operation))).fold(1.0, f64::max)
        }
        None => {
            let calls = scenario.services.iter().flat_map(|caller| caller.calls());
            let calls = calls.filter(|call| call.service == service);
            calls.map(|call| attempts(&call.policy)).fold(1.0, f64::max)
        }
    }
}

/// The longest time for which a stack can put off an attempt.
fn longest_wait(scenario: &Scenario) -> Duration {
    let calls = scenario.services.iter().flat_map(|service| service.calls());
    let of_async = calls
        .filter(|call| call.mode == CallMode::Async)
        .map(|call| call.policy.deadline_without_request(Instant::ZERO) - Instant::ZERO);
    scenario.loads.iter().map(|load| load.deadline).chain(of_async).max().unwrap_or_default()
}

/// The same requests, of which these shares fail, rounded down. `failing` is in order of time.
fn least_failures(rows: &[RequestRow], failing: &[(Range<u64>, f64)]) -> Vec<RequestRow> {
    let (mut coming, mut active) = (failing.iter().peekable(), Vec::new());
    let mut due = 0.0;
    let with_failures = |row: &RequestRow| {
        active.extend(std::iter::from_fn(|| coming.next_if(|(span, _)| span.start <= row.bucket)));
        active.retain(|(span, _): &&(Range<u64>, f64)| row.last < span.end);
        due += row.requests as f64 * active.iter().map(|(_, share)| *share).fold(0.0, f64::max);
        let failed = (due as u64).min(row.requests);
        due -= failed as f64;
        RequestRow { failed, succeeded: row.requests - failed, until: row.last, ..*row }
    };
    rows.iter().map(with_failures).collect()
}
