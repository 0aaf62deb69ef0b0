//! The time to restore service: from the start of a fault until users are served as before.
//!
//! The module `outage::charges` finds that moment. This one says where the time went, and
//! summarizes many faults.

use hms_machine::statistics::average;
use hms_machine::statistics::quantile;
use hms_machine::{AgentId, Cause, Duration, Instant, Rung, ServiceId};
use hms_sim::world::{TraceKind, TraceRow};

use super::{DetectionKind, Evidence, FaultClass, Incident, Subject, seen};
use crate::recovery::Recovery;

/// What one fault meant for users.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Restoration {
    /// The kind of the fault.
    pub kind: FaultClass,
    /// Of the services that it affected, the one at which most requests failed; `None` if no user
    /// noticed it.
    pub service: Option<ServiceId>,
    /// Requests of clients that failed, got a fallback response or stalled because of the fault.
    pub missed: u64,
    /// Time to detect, from the fault's first effect. `None`: it had no effect, or was over within
    /// a second.
    pub detection: Option<Duration>,
    /// Whether `detection` is censored: it then runs to the end of the run.
    pub is_undetected: bool,
    /// Time to restore service; zero if no user noticed the fault.
    pub time: Duration,
    /// Whether `time` is censored: it then runs to the end of the run.
    pub is_censored: bool,
    /// The part of `time` before the alarm that led to the recovery.
    pub detecting: Duration,
    /// The part from then until an affected replica began to start; all the rest if none did.
    pub deciding: Duration,
    /// The part from then on: the start, and the return of the callers.
    pub starting: Duration,
}

impl Restoration {
    /// The length of [`Restoration::to_values`].
    pub const VALUES: usize = 9;

    /// Whether users noticed the fault.
    pub fn is_noticed(&self) -> bool {
        self.time > Duration::ZERO
    }

    /// As numbers for a cache. Times are in nanoseconds, which is exact up to 104 days.
    pub fn to_values(&self) -> [Option<f64>; Self::VALUES] {
        let nanos = |time: Duration| time.as_nanos() as f64;
        [
            Some(f64::from(self.kind as u8)),
            self.service.map(|service| service.index() as f64),
            Some(self.missed as f64),
            self.detection.map(nanos),
            Some(f64::from(self.is_undetected)),
            Some(f64::from(self.is_censored)),
            Some(nanos(self.detecting)),
            Some(nanos(self.deciding)),
            Some(nanos(self.starting)),
        ]
    }

    /// The inverse of [`Restoration::to_values`]; `None` if values are missing.
    pub fn from_values(values: &[Option<f64>]) -> Option<Restoration> {
        let [kind, service, missed, detection, undetected, censored, detecting, deciding, starting] =
            <[Option<f64>; Self::VALUES]>::try_from(values).ok()?;
        let time = |nanos: f64| Duration::from_nanos(nanos as u64);
        let [detecting, deciding, starting] = [detecting?, deciding?, starting?].map(time);
        Some(Restoration {
            kind: *FaultClass::ALL.get(kind? as usize)?,
            service: service.map(|index| ServiceId::from_index(index as usize)),
            missed: missed? as u64,
            detection: detection.map(time),
            is_undetected: undetected? > 0.0,
            time: detecting + deciding + starting,
            is_censored: censored? > 0.0,
            detecting,
            deciding,
            starting,
        })
    }
}

/// Adds the time to detect to the incident's restoration, and splits its time to restore service
/// into three phases: detecting, deciding and starting.
pub(super) fn with_phases(incident: &Incident, evidence: &Evidence<'_>) -> Restoration {
    let restoration = incident.restoration;
    let restored = incident.start + restoration.time;
    let is_affected = |agent: AgentId| {
        let service = evidence.places.agents[agent.index()].service;
        incident.affected.contains(&agent)
            && restoration.service.is_none_or(|worst_hit| worst_hit == service)
    };

    // Deciding ends when an affected replica begins to start, or with the outage if none does.
    let first_row = evidence.trace.partition_point(|row| row.at < incident.start);
    let started = evidence.trace[first_row..]
        .iter()
        .take_while(|row| row.at < restored)
        .find(
            |row| matches!(row.kind, TraceKind::AgentStarting { agent, .. } if is_affected(agent)),
        )
        .map_or(restored, |row| row.at);

    // Detecting ends with the alarm that led to the recovery. A `retry` only waits, so it does not
    // count as a recovery.
    let recovery = evidence.recoveries.iter().find(|recovery| {
        recovery.rung != Rung::Retry
            && (incident.start..=started).contains(&recovery.start)
            && is_affected(recovery.agent)
    });
    let until = recovery.map_or(started, |recovery| recovery.start);
    let end_row = evidence.trace.partition_point(|row| row.at <= until);
    let alarm = decisive_alarm(incident, recovery, &evidence.trace[first_row..end_row]);
    let detected = alarm.map_or(started, |at| at.clamp(incident.start, started));

    // The time to detect of an undetected fault is censored at the end of the run.
    let rest_of_run =
        evidence.timeline.end.saturating_since(incident.shown.unwrap_or(incident.start));
    let detection = incident.detection_or_worst(rest_of_run);

    Restoration {
        detection,
        is_undetected: detection.is_some() && incident.detected.is_none(),
        detecting: detected - incident.start,
        deciding: started - detected,
        starting: restored - started,
        ..restoration
    }
}

/// When the alarm that led to `recovery` was raised in `rows`. Without a recovery, that is the
/// suspicion of a host that stands still, and the first alarm about any other fault.
fn decisive_alarm(
    incident: &Incident,
    recovery: Option<&Recovery>,
    rows: &[TraceRow],
) -> Option<Instant> {
    let mut alarms = rows.iter().filter_map(|row| {
        let TraceKind::Stack { record, .. } = row.kind else { return None };
        let alarm = seen(record)?;
        let is_about_fault = match alarm.subject {
            Subject::Node(node) => incident.nodes.contains(&node),
            Subject::Agent(agent) => incident.affected.contains(&agent),
            Subject::Service(_) => false,
        };
        is_about_fault.then_some((row.at, alarm))
    });

    let stops_host = matches!(incident.restoration.kind, FaultClass::HostCrash | FaultClass::Pause);
    match recovery.map(|recovery| recovery.cause) {
        None if !stops_host => incident.detected,
        None | Some(Cause::NodeDown | Cause::ZoneDown) => {
            alarms.find(|(_, alarm)| alarm.kind == DetectionKind::Suspicion).map(|(at, _)| at)
        }
        // A replica is often reported as degraded before it counts as failed.
        Some(cause) => alarms
            .filter(|(_, alarm)| alarm.cause == Some(cause))
            .min_by_key(|(at, alarm)| (alarm.kind != DetectionKind::Failure, *at))
            .map(|(at, _)| at)
            .or(incident.detected),
    }
}

/// The times to restore service of many faults, in seconds. If some are censored, these are lower
/// bounds.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RestoreSummary {
    /// All faults.
    pub faults: usize,
    /// Those that users noticed.
    pub noticed: usize,
    /// Those after which service was not restored before the run ended.
    pub censored: usize,
    /// The mean over all faults.
    pub mean: f64,
    /// Their 95th percentile.
    pub p95: f64,
    /// Their maximum.
    pub longest: f64,
}

impl RestoreSummary {
    /// `None` without faults.
    pub fn of<'a>(faults: impl IntoIterator<Item = &'a Restoration>) -> Option<RestoreSummary> {
        let mut times = Vec::new();
        let mut censored = 0;
        for fault in faults {
            times.push(fault.time.as_secs_f64());
            censored += usize::from(fault.is_censored);
        }
        Some(RestoreSummary {
            faults: times.len(),
            noticed: times.iter().filter(|time| **time > 0.0).count(),
            censored,
            longest: times.iter().copied().reduce(f64::max)?,
            mean: average(times.iter()),
            p95: quantile(&mut times, 0.95)?,
        })
    }
}
