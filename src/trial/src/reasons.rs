//! Why requests and calls failed, at which service, and how time was spent: the counts of the
//! simulator and of the trace as rows.

use hms_machine::sort::SharedSort;
use hms_machine::{BreakerState, Component, Duration, Instant, Reason, Record, ServiceId, listed};
use hms_scenario::model::Scenario;
use hms_sim::services::placement::Placement;
use hms_sim::world::{Recorder, Stage, TraceKind};
use hms_stack::parameter_behind;

listed! {
    /// What a row counts.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    pub enum Subject {
        /// Requests of clients that failed, by the service at which they failed.
        Failed = "lost",
        /// Client requests that got a fallback response, by the service whose response it replaced.
        Fallback = "substituted",
        /// Attempts of calls to the service, by how they ended; one that another attempt has made
        /// good counts all the same.
        Attempt = "attempt",
        /// What callers did about the service.
        Action = "action",
        /// Time of the service's requests and of its callers.
        Time = "time",
    }
}

/// How often something happened at a service, or how long it took.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ReasonRow {
    /// What is counted.
    pub subject: Subject,
    /// The service.
    pub service: ServiceId,
    /// The reason, the action, or what the time was spent on.
    pub reason: &'static str,
    /// Position of the load whose requests are counted; `None` for all callers.
    pub load: Option<usize>,
    /// What kept the caller from trying again, though it had retries left.
    pub not_retried: Option<Reason>,
    /// The component of the stack that decided it.
    pub component: Option<Component>,
    /// The parameter of the stack to look at first.
    pub parameter: Option<&'static str>,
    /// How often.
    pub count: u64,
    /// Time, over all that are counted.
    pub time: Option<Duration>,
}

/// The rows of a run, sorted by subject, service and count, the greatest first.
pub(crate) fn rows(scenario: &Scenario, places: &Placement, recorder: &Recorder) -> Vec<ReasonRow> {
    let mut rows: Vec<ReasonRow> = recorder
        .reasons
        .failed_requests()
        .map(|(failed, count)| {
            let subject = if failed.degraded { Subject::Fallback } else { Subject::Failed };
            let row = of_reason(subject, failed.blame.service, failed.blame.reason, count);
            // Where it was the stack that ended the call, the parameter to look at is that of the
            // rule that did.
            let decided = failed
                .blame
                .stopped
                .filter(|_| row.component.is_none())
                .map(|stopped| of_reason(subject, row.service, stopped, 0));
            let (component, parameter) = decided
                .map_or((row.component, row.parameter), |rule| (rule.component, rule.parameter));
            ReasonRow {
                load: Some(failed.load),
                not_retried: failed.blame.stopped,
                component,
                parameter,
                ..row
            }
        })
        .collect();
    for service in (0..scenario.services.len()).map(ServiceId::from_index) {
        let Some(tally) = recorder.reasons.of(service) else { continue };
        rows.push(plain(Subject::Attempt, service, "answered", tally.succeeded));
        rows.extend(
            Reason::ALL.into_iter().map(|reason| {
                of_reason(Subject::Attempt, service, reason, tally.failed_by(reason))
            }),
        );
        let by = |component, row| ReasonRow { component: Some(component), ..row };
        rows.push(plain(Subject::Action, service, "retried", tally.retries));
        rows.push(by(Component::Breaker, plain(Subject::Action, service, "hedged", tally.hedges)));
        for stage in Stage::ALL {
            let count = match stage {
                Stage::Queue | Stage::Work | Stage::Calls | Stage::Journal => tally.requests,
                Stage::Network | Stage::NoResponse | Stage::Backoff => {
                    tally.succeeded + tally.failed.iter().sum::<u64>()
                }
            };
            let time = Some(tally.spent(stage));
            rows.push(ReasonRow { time, ..plain(Subject::Time, service, stage.name(), count) });
        }
    }
    rows.extend(reported(scenario, places, recorder));
    rows.retain(|row| row.count > 0);
    rows.shared_sort_by_key(|row| {
        (row.subject, row.service, std::cmp::Reverse(row.count), row.load)
    });
    rows
}

/// Ejections and openings of breakers, as the nodes reported them after the warm-up.
fn reported(scenario: &Scenario, places: &Placement, recorder: &Recorder) -> Vec<ReasonRow> {
    let mut counts = vec![[0; 2]; scenario.services.len()];
    let warmup = Instant::ZERO + scenario.run.warmup;
    for row in recorder.trace.iter().filter(|row| row.at >= warmup) {
        match row.kind {
            TraceKind::Stack { record: Record::Ejected(agent), .. } => {
                counts[places.agents[agent.index()].service.index()][0] += 1;
            }
            TraceKind::Stack {
                record: Record::Breaker { service, state: BreakerState::Open, .. },
                ..
            } => {
                counts[service.index()][1] += 1;
            }
            _ => {}
        }
    }
    let named = |(service, counts): (usize, [u64; 2])| {
        [("replica ejected", "outlier.consecutive"), ("breaker opened", "breaker.failure_ratio")]
            .into_iter()
            .zip(counts)
            .map(move |((reason, parameter), count)| ReasonRow {
                component: Some(Component::Breaker),
                parameter: Some(parameter),
                ..plain(Subject::Action, ServiceId::from_index(service), reason, count)
            })
    };
    counts.into_iter().enumerate().flat_map(named).collect()
}

fn plain(subject: Subject, service: ServiceId, reason: &'static str, count: u64) -> ReasonRow {
    ReasonRow {
        subject,
        service,
        reason,
        load: None,
        not_retried: None,
        component: None,
        parameter: None,
        count,
        time: None,
    }
}

fn of_reason(subject: Subject, service: ServiceId, reason: Reason, count: u64) -> ReasonRow {
    ReasonRow {
        component: reason.component(),
        parameter: parameter_behind(reason),
        ..plain(subject, service, reason.name(), count)
    }
}
