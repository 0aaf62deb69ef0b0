//! Attributes a degradation to faults, changes of configuration and changes of membership.
//!
//! Where the reasons of the failures point to faults, these are the causes ([`by_reasons`]).
//! Otherwise the attribution is by time, because the call graph does not show every dependency:
//! state replicas, the network, shared hosts.
//!
//! - Of the events that are active when the degradation begins, the faults of services that the
//!   clients need count. The latest of the others counts if there is no such fault, or if it is
//!   newer than those and began within [`RECENT`] before.
//! - An event that begins during the degradation counts if failures rise with it, or if the
//!   degradation outlasts the earlier causes and ends with it.

use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;
use hms_machine::{Instant, Membership, ServiceId};
use hms_scenario::model::{HostChange, Scenario};

use super::charges::Charge;
use super::line::{Degradation, Line, STAYS};
use super::{CauseKind, OutageCause, bucket, buckets, over};
use crate::incidents::{Evidence, Incident, RECENT};

/// The [surprise](super::line::Tally::surprise) from which on failures have risen: a chance of 1 in
/// 20,000.
const RISE_SURPRISE: f64 = 10.0;

/// The least rise in the share of failures that is attributed to an event.
const RISE_MIN: f64 = 0.05;

/// The least share of the failures of an outage that makes a fault one of its causes.
const CHARGED_MIN: f64 = 0.02;

/// Something that may cause an outage. Times are in buckets.
pub(super) struct Event {
    pub(super) cause: OutageCause,
    pub(super) start: u64,
    /// When nothing of it was left.
    pub(super) over: u64,
    /// Of a fault: the place of its incident, and the services with an affected replica.
    pub(super) incident: Option<(usize, Vec<ServiceId>)>,
}

impl Event {
    fn new(cause: OutageCause, over: Instant) -> Event {
        Event { start: bucket(cause.at), over: bucket(over), cause, incident: None }
    }

    /// Until when a degradation that begins may be attributed to it.
    pub(super) fn until(&self) -> u64 {
        self.over.saturating_add(buckets(RECENT))
    }

    /// Whether it is a fault of a service that the line needs.
    pub(super) fn is_upstream_of(&self, line: &Line<'_>) -> bool {
        self.incident.as_ref().is_some_and(|(_, services)| {
            services.iter().any(|service| line.needs.contains(service))
        })
    }

    /// Whether its time is unfit to show what is usual for the line.
    pub(super) fn is_expected_to_affect(&self, line: &Line<'_>) -> bool {
        self.is_upstream_of(line)
            || self.incident.as_ref().is_none_or(|(_, services)| services.is_empty())
    }
}

/// The events of a run, in order of time.
pub(super) fn events(evidence: &Evidence<'_>, incidents: &[Incident]) -> Vec<Event> {
    let faults = incidents.iter().enumerate().map(|(place, incident)| {
        let mut services: Vec<_> = incident
            .affected
            .iter()
            .map(|agent| evidence.places.agents[agent.index()].service)
            .collect();
        services.shared_sort();
        services.dedup();
        let cause = OutageCause {
            at: incident.start,
            kind: CauseKind::Fault(incident.fault),
            name: incident.label().to_owned(),
        };
        Event {
            incident: Some((place, services)),
            ..Event::new(cause, over(incident, evidence.timeline))
        }
    });
    let changes = evidence.changes.iter().map(|(name, in_force)| {
        Event::new(
            OutageCause { at: in_force.start, kind: CauseKind::Change, name: (*name).to_owned() },
            in_force.end,
        )
    });
    let membership = evidence
        .scenario
        .cluster
        .changes
        .iter()
        .map(|change| membership_event(evidence.scenario, change));
    let mut events: Vec<Event> = faults.chain(changes).chain(membership).collect();
    events.shared_sort_by_key(|event| event.cause.at);
    events
}

fn membership_event(scenario: &Scenario, change: &HostChange) -> Event {
    let host = &scenario.cluster.hosts[change.node.index()].name;
    let (name, over) = match change.to {
        Membership::Member => (format!("{host} joins"), change.at),
        // Its capacity is missing until it joins again.
        Membership::Draining | Membership::Absent => {
            let absences = scenario.cluster.absences(change.node);
            let absence = absences.iter().find(|absence| absence.end > change.at);
            (format!("{host} leaves"), absence.map_or(Instant::MAX, |absence| absence.end))
        }
    };
    Event::new(OutageCause { at: change.at, kind: CauseKind::Membership, name }, over)
}

/// The faults that are charged with the `failed` requests of a degradation, in order of time; none
/// unless they explain most of them.
pub(super) fn by_reasons<'a>(
    degradation: Degradation,
    failed: u64,
    charges: &[Charge],
    events: &'a [Event],
) -> Vec<&'a Event> {
    let position = |bucket| charges.partition_point(|charge| charge.bucket < bucket);
    let charges = &charges[position(degradation.from)..position(degradation.until)];
    if 2 * charges.iter().map(|charge| charge.requests).sum::<u64>() < failed {
        return Vec::new();
    }
    let mut by_event = SortedMap::<usize, u64>::new();
    for charge in charges {
        for event in &charge.events {
            *by_event.entry(*event).or_default() += charge.requests;
        }
    }
    by_event.retain(|_, requests| *requests as f64 >= CHARGED_MIN * failed as f64);
    by_event.into_keys().map(|event| &events[event]).collect()
}

/// Goes through the events of a run, for degradations of one line in order of time.
pub(super) struct Attribution<'a> {
    line: &'a Line<'a>,
    /// Those that had not begun at the last degradation.
    coming: &'a [Event],
    active: Vec<&'a Event>,
}

impl<'a> Attribution<'a> {
    pub(super) fn new(line: &'a Line<'a>, events: &'a [Event]) -> Self {
        Attribution { line, coming: events, active: Vec::new() }
    }

    /// The events that explain why the degradation began.
    pub(super) fn of_beginning(&mut self, degradation: Degradation) -> Vec<&'a Event> {
        let onset = degradation.first_failure.max(degradation.from);
        let (begun, coming) =
            self.coming.split_at(self.coming.partition_point(|event| event.start <= onset));
        self.coming = coming;
        self.active.extend(begun);
        self.active.retain(|event| event.until() > degradation.from);
        let (mut causes, others): (Vec<&Event>, Vec<&Event>) =
            self.active.iter().partition(|event| event.is_upstream_of(self.line));
        // The after-effects of a fault do not count once a newer one has begun.
        let newest = causes.last().map_or(0, |fault| fault.start);
        causes.retain(|fault| fault.over >= degradation.from || fault.start == newest);
        let Some(latest) = others.last().map(|event| event.start) else { return causes };
        let is_recent = latest.saturating_add(buckets(RECENT)) > degradation.from;
        if causes.last().is_none_or(|fault| is_recent && latest > fault.start) {
            causes.extend(others.into_iter().filter(|event| event.start == latest));
        }
        causes
    }

    /// The events that began during the degradation and made it worse or longer. `first` explain
    /// its beginning.
    pub(super) fn of_course(&self, degradation: Degradation, first: &[&Event]) -> Vec<&'a Event> {
        // What nothing explains is not known to end.
        let mut explained_until = first.iter().map(|event| event.over).max().unwrap_or(u64::MAX);
        let mut causes = Vec::new();
        for event in self.coming.iter().take_while(|event| event.start < degradation.until) {
            let before = self
                .line
                .tally(event.start.saturating_sub(STAYS).max(degradation.from), event.start);
            let after = self
                .line
                .tally(event.start, event.start.saturating_add(STAYS).min(degradation.until));
            let has_risen = after.share() > before.share() + RISE_MIN
                && after.surprise(before.share()) > RISE_SURPRISE;
            let outlasts = degradation.until > explained_until.saturating_add(STAYS)
                && event.over > explained_until;
            let ends_with_it = (event.over..event.until()).contains(&degradation.until)
                || event.is_upstream_of(self.line);
            if has_risen || (outlasts && ends_with_it) {
                explained_until = explained_until.max(event.over);
                causes.push(event);
            }
        }
        causes
    }
}
