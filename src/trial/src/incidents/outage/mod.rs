//! Outages: the times in which more requests fail than usual.
//!
//! [`clients`] finds them in the requests of clients alone, and [`causes`] then attributes each to
//! faults, changes of configuration or changes of membership. [`callers`] measures the effect of
//! each fault, on clients and on calling services. Both use the rules of [`line`].
//! [`unavoidable`] finds the part of that effect that every stack would have. [`charges`] follows
//! each failed request to its fault, which gives the time to restore service.
//!
//! The **outage of a fault** (`client_outage`) is measured against the time before that fault. It
//! also covers services that call an affected one, and one failure is enough where that is over 1 %
//! of a second's requests. So it can be above zero while clients have no outage. Outages with other
//! causes are added to the sum over the faults.

mod callers;
mod causes;
mod charges;
mod clients;
mod excess;
mod line;
mod unavoidable;

use hms_machine::{Duration, Instant};
use hms_scenario::model::Run;
use hms_sim::faults::FaultId;
use hms_sim::world::BUCKET;

use super::worst::is_late;
use super::{Evidence, Incident};
use crate::timeline::Timeline;

/// An outage that incidents cover except for less than this is counted with them.
const UNCOVERED_MIN: Duration = Duration::from_secs(1);

/// A time after the warm-up in which more requests of clients failed than usual, whatever the
/// reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    /// When the first affected request was made; the end of the warm-up at the earliest.
    pub start: Instant,
    /// From when on requests succeeded again; `None` if the run ended first.
    pub end: Option<Instant>,
    /// From the start to the end, or to the end of the run.
    pub length: Duration,
    /// Requests that the affected loads made during the outage.
    pub requests: u64,
    /// Those that failed, got a fallback response or stalled.
    pub failed: u64,
    /// Its likely causes in order of time; at least one.
    pub causes: Vec<OutageCause>,
}

/// Something that an outage is attributed to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct OutageCause {
    /// When it began.
    pub at: Instant,
    /// What it is.
    pub kind: CauseKind,
    /// What it is called for people.
    pub name: String,
}

/// The kinds of causes of outages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum CauseKind {
    /// An injected fault.
    Fault(FaultId),
    /// A push of configuration, or a change by the optimizer.
    Change,
    /// A host that joins or leaves.
    Membership,
    /// The start of the cluster.
    Startup,
    /// None of these: overload, for example.
    Unexplained,
}

impl CauseKind {
    /// Its name in tables and in JSON.
    pub fn name(self) -> &'static str {
        match self {
            CauseKind::Fault(_) => "fault",
            CauseKind::Change => "change",
            CauseKind::Membership => "membership",
            CauseKind::Startup => "startup",
            CauseKind::Unexplained => "unexplained",
        }
    }
}

impl Outage {
    /// The names of its causes, separated by commas.
    pub fn cause_names(&self) -> String {
        self.causes.iter().map(|cause| cause.name.as_str()).collect::<Vec<_>>().join(", ")
    }

    /// Whether it has not ended although the run left time for that.
    pub fn is_censored(&self, run: Duration) -> bool {
        self.end.is_none() && !is_late(self.start, run)
    }

    /// The part that no figure of these incidents includes; `None` if there is none. Outages of
    /// faults that begin too late to be judged are excluded, as these faults are.
    pub fn beyond_incidents(&self, incidents: &[Incident], run: &Run) -> Option<Duration> {
        let is_late_fault = |cause: &OutageCause| {
            matches!(cause.kind, CauseKind::Fault(_)) && is_late(cause.at, run.duration)
        };
        if self.causes.iter().all(is_late_fault) {
            return None;
        }
        let until = self.start + self.length;
        let mut covered_until = self.start;
        let mut uncovered = Duration::ZERO;
        let mut periods: Vec<(Instant, Instant)> = incidents
            .iter()
            .filter(|incident| incident.is_judged(run))
            .filter_map(|incident| {
                Some((incident.suffered?, incident.restored.unwrap_or(Instant::MAX)))
            })
            .filter(|(from, to)| *from < until && *to > self.start)
            .collect();
        periods.sort_unstable();
        for (from, to) in &periods {
            uncovered += from.saturating_since(covered_until);
            covered_until = covered_until.max(*to);
        }
        uncovered += until.saturating_since(covered_until);
        (periods.is_empty() || uncovered >= UNCOVERED_MIN).then_some(uncovered)
    }
}

/// Finds the outages of a run, and enters into each incident its effect on callers.
pub(super) fn find(evidence: &Evidence<'_>, incidents: &mut [Incident]) -> Vec<Outage> {
    let events = causes::events(evidence, incidents);
    let lines = line::lines(evidence, &events);
    let charges = charges::measure(evidence, &events, incidents);
    let found = clients::find(evidence, &lines, &events, &charges);
    callers::measure(&lines, &events, &found.attributed, incidents, bucket(evidence.timeline.end));
    unavoidable::measure(evidence, &events, incidents);
    found.outages
}

/// When a fault could no longer affect callers: it has ended, and what it took down is ready; the
/// end of time if that never happened.
pub(crate) fn over(incident: &Incident, timeline: &Timeline) -> Instant {
    if let Some(end) = incident.recoverable_from()
        && let Some(freed) = incident.freed
        && let Some(ready) = timeline.all_ready(&incident.downed, incident.start)
    {
        end.max(freed).max(ready.from)
    } else {
        Instant::MAX
    }
}

const fn buckets(duration: Duration) -> u64 {
    duration.as_nanos() / BUCKET.as_nanos()
}

fn bucket(at: Instant) -> u64 {
    at.as_nanos() / BUCKET.as_nanos()
}

fn instant(bucket: u64) -> Instant {
    Instant::from_nanos(bucket.saturating_mul(BUCKET.as_nanos()))
}
