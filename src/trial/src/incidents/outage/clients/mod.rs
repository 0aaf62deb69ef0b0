//! Finds the outages of a run in the requests of its clients, without looking at the faults or the
//! call graph.
//!
//! Each load is compared with its own share of failures in calm times. If that exceeds
//! [`USUAL_MAX`], every failure counts. Degradations of several loads that overlap are one outage.
//!
//! - A request counts at the time at which it was made. A rejection or a fallback response counts
//!   as a failure.
//! - One or two failures in a second are no outage, and neither is a cluster start of under three
//!   seconds.
//! - An outage that never ends misses the SLO, unless it began in the last tenth of the run (at
//!   most its last ten seconds).

use hms_machine::sort::SharedSort;
use hms_machine::{Duration, Instant};

use super::causes::{Attribution, Event, by_reasons};
use super::charges::Charge;
use super::line::{Degradation, FAILING_MAX, Line, USUAL_MAX, WINDOW};
use super::{CauseKind, Outage, OutageCause, bucket, buckets, instant};
use crate::incidents::{Evidence, RECENT};

/// Failures while the cluster starts are not an outage if the start takes at most this long.
const BRIEF_START: u64 = buckets(Duration::from_secs(3));

/// The [surprise](super::line::Tally::surprise) from which on a degradation without a fault of a
/// needed service is more than chance: 1 in a million, because a long run has many seconds in which
/// chance can act.
const SIGNIFICANT: f64 = 14.0;

/// The surprise from which on a degradation as a whole is above the threshold, and not only in its
/// worst seconds: a chance of 1 in 20.
const ABOVE_THRESHOLD: f64 = 3.0;

/// Fewer failed requests are no outage, unless they span a second.
const FAILED_MIN: u64 = 3;

/// The outages of a run.
pub(super) struct Found {
    pub(super) outages: Vec<Outage>,
    /// Pairs of an incident's place and a load with an outage that is attributed to it, sorted.
    pub(super) attributed: Vec<(usize, usize)>,
}

pub(super) fn find(
    evidence: &Evidence<'_>,
    lines: &[Line<'_>],
    events: &[Event],
    charges: &[Vec<Charge>],
) -> Found {
    let mut found = Found { outages: Vec::new(), attributed: Vec::new() };
    for line in lines {
        if let Some(load) = line.load {
            find_in_load(evidence, line, load, events, &charges[load], &mut found);
        }
    }
    found.attributed.sort_unstable();
    found.attributed.dedup();
    found.outages = merge(found.outages);
    found
}

fn find_in_load(
    evidence: &Evidence<'_>,
    line: &Line<'_>,
    load: usize,
    events: &[Event],
    charges: &[Charge],
    found: &mut Found,
) {
    let warmup = Instant::ZERO + evidence.scenario.run.warmup;
    let end = evidence.timeline.end;
    let usual = if line.calm > USUAL_MAX { 0.0 } else { line.calm };
    let started = end_of_start(evidence, line);
    let first_event = events.first().map_or(u64::MAX, |event| event.start);
    let begin = if started <= BRIEF_START { started.min(first_event) } else { 0 };
    let mut attribution = Attribution::new(line, events);
    for mut degradation in line.degradations(usual, begin..u64::MAX, u64::MAX, bucket(end)) {
        let first = attribution.of_beginning(degradation);
        let later = attribution.of_course(degradation, &first);
        let is_expected = first.iter().any(|event| event.is_upstream_of(line));
        let whole = line.tally(degradation.from, degradation.until);
        let is_chance = !is_expected && whole.surprise(usual) < SIGNIFICANT;
        if is_chance || whole.surprise(usual + FAILING_MAX) < ABOVE_THRESHOLD {
            continue;
        }
        if first.is_empty() && degradation.from < begin + WINDOW {
            // The failures of the start have gone on.
            degradation.from = 0;
        }
        let tally = line.tally(degradation.from.max(bucket(warmup)), degradation.until);
        let is_negligible =
            tally.failed < FAILED_MIN && degradation.until - degradation.from < WINDOW;
        if tally.failed == 0 || is_negligible {
            continue;
        }
        let charged = by_reasons(degradation, whole.failed, charges, events);
        // Reasons say nothing about changes of configuration or membership.
        let by_time = first
            .iter()
            .chain(&later)
            .filter(|event| charged.is_empty() || event.incident.is_none());
        let mut causes: Vec<OutageCause> =
            by_time.chain(&charged).map(|event| event.cause.clone()).collect();
        if first.is_empty() && charged.iter().all(|event| event.start > degradation.first_failure) {
            causes.insert(0, without_event(degradation, started));
        }
        let incidents = first.iter().chain(&later).filter_map(|event| event.incident.as_ref());
        found.attributed.extend(incidents.map(|(place, _)| (*place, load)));
        let start = instant(degradation.from).max(warmup);
        let recovered =
            line.is_back(degradation, bucket(end)).then(|| instant(degradation.until).min(end));
        let length = recovered.unwrap_or(end).saturating_since(start);
        found.outages.push(Outage {
            start,
            end: recovered,
            length,
            requests: tally.requests,
            failed: tally.failed,
            causes,
        });
    }
}

/// A second after the last replica that the line needs became ready for the first time.
fn end_of_start(evidence: &Evidence<'_>, line: &Line<'_>) -> u64 {
    let replicas =
        line.needs.iter().flat_map(|service| &evidence.places.by_service[service.index()]);
    let ready = replicas.filter_map(|agent| evidence.timeline.ready[agent.index()].first());
    ready.map(|stretch| bucket(stretch.from) + WINDOW).max().unwrap_or(0)
}

/// The cause of a degradation that began without an event.
fn without_event(degradation: Degradation, started: u64) -> OutageCause {
    if degradation.from <= started && degradation.until <= started + buckets(RECENT) {
        OutageCause {
            at: Instant::ZERO,
            kind: CauseKind::Startup,
            name: "start of the cluster".to_owned(),
        }
    } else {
        OutageCause {
            at: instant(degradation.from),
            kind: CauseKind::Unexplained,
            name: "unexplained".to_owned(),
        }
    }
}

/// Joins outages that overlap.
fn merge(mut outages: Vec<Outage>) -> Vec<Outage> {
    outages.shared_sort_by_key(|outage| outage.start);
    let mut merged: Vec<Outage> = Vec::new();
    for outage in outages {
        match merged.last_mut() {
            Some(last) if outage.start <= last.start + last.length => {
                last.length = last.length.max((outage.start + outage.length) - last.start);
                last.end = last.end.zip(outage.end).map(|(end, other)| end.max(other));
                last.requests += outage.requests;
                last.failed += outage.failed;
                last.causes.extend(outage.causes);
            }
            Some(_) | None => merged.push(outage),
        }
    }
    for outage in &mut merged {
        // A host that drains and then leaves is one cause, and so is what is unexplained for
        // several loads.
        outage.causes.shared_sort_by(|cause, other| {
            (cause.kind, &cause.name, cause.at).cmp(&(other.kind, &other.name, other.at))
        });
        outage
            .causes
            .dedup_by(|later, earlier| later.kind == earlier.kind && later.name == earlier.name);
        outage.causes.sort();
    }
    merged
}

#[cfg(test)]
mod tests;
