//! Mechanisms that take replicas away.

use std::ops::Range;

use hms_machine::format::{clock, counted, duration};
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_machine::{AgentId, Duration, Exit, Instant, Reason, Record, Rung, ServiceId};
use hms_sim::world::{CheckFailure, Deletion, TraceKind};

use super::overload::held_clause;
use super::{Evidence, Mechanism, Periods, Suspect, is_shortage};
use crate::Outcome;

/// Callers have learnt of a change of replicas after this time; kube-proxy takes about a second.
const ENDPOINTS_SETTLE: Duration = Duration::from_secs(2);

/// A period in which a replica did not serve.
struct Absence {
    replica: AgentId,
    during: Range<Instant>,
    loss: Loss,
}

/// What took a replica away.
#[derive(Clone, Copy)]
enum Loss {
    Check { failure: CheckFailure, restarts: bool },
    Memory,
    Node,
}

impl Loss {
    fn mechanism(self) -> Mechanism {
        match self {
            Loss::Check { failure: CheckFailure::Busy(_), .. } => Mechanism::BusyChecks,
            Loss::Check { failure: CheckFailure::Dependency(_), .. } => Mechanism::DeepReadiness,
            Loss::Memory => Mechanism::MemoryKills,
            Loss::Node => Mechanism::LostNode,
        }
    }
}

pub(super) fn suspects(evidence: &Evidence<'_>) -> Vec<Suspect> {
    let mut groups: SortedMap<_, Vec<Absence>> = SortedMap::new();
    for absence in absences(evidence) {
        if evidence.outages.overlap(&absence.during) {
            let service = evidence.places.agents[absence.replica.index()].service;
            groups.entry((absence.loss.mechanism(), service)).or_default().push(absence);
        }
    }
    let felt = |absence: &Absence| absence.during.start..absence.during.end + ENDPOINTS_SETTLE;
    groups
        .into_iter()
        .map(|((mechanism, service), absences)| Suspect {
            mechanism,
            service,
            periods: absences.iter().map(felt).collect(),
            causes: is_shortage,
            sentence: describe(evidence, service, &absences),
        })
        .chain(releases(evidence))
        .collect()
}

/// One suspect for the good releases of each service, and one for its faulty ones.
fn releases(evidence: &Evidence<'_>) -> Vec<Suspect> {
    let Outcome { recorder, schedule, .. } = evidence.outcome;
    let mut groups: SortedMap<_, Vec<_>> = SortedMap::new();
    for (index, update) in recorder.updates.iter().enumerate() {
        let is_faulty =
            schedule.get(update.fault).kind.push().is_some_and(|push| push.flaw.is_some());
        // A faulty version does harm until the next one has replaced it.
        let mut later = recorder.updates[index + 1..].iter();
        let last = if is_faulty {
            later.find(|next| next.service == update.service)
        } else {
            Some(update)
        };
        let end = last.and_then(|last| last.ended).map_or(Instant::MAX, |at| at + ENDPOINTS_SETTLE);
        groups.entry((update.service, is_faulty)).or_default().push(update.began..end);
    }
    let suspect = |((service, is_faulty), periods)| {
        let periods = Periods::from_iter(periods);
        let stopped = Vec::from_iter(recorder.deletions.iter().filter(|row| {
            row.cause == Deletion::Release
                && evidence.places.agents[row.agent.index()].service == service
                && periods.overlap(&(row.at..row.at))
        }));
        let at = clock(stopped.first()?.at);
        let pods = counted(stopped.len(), "pod");
        let name = evidence.name(service);
        let (causes, sentence): (fn(Reason) -> bool, _) = if is_faulty {
            (
                |reason| is_shortage(reason) || reason == Reason::Error,
                format!("A faulty release replaced {pods} of {name}, from {at} on."),
            )
        } else {
            (
                is_shortage,
                format!(
                    "A release stopped {pods} of {name} before others had taken over the calls, from {at} on."
                ),
            )
        };
        Some(Suspect { mechanism: Mechanism::RollingUpdate, service, periods, causes, sentence })
    };
    groups.into_iter().filter_map(suspect).collect()
}

fn absences(evidence: &Evidence<'_>) -> Vec<Absence> {
    let recorder = &evidence.outcome.recorder;
    let mut losses = Vec::new();
    let mut served = SortedSet::new();
    let mut recovered = SortedSet::new();
    let mut passed = SortedSet::new();
    let mut last_crash = None;
    for row in &recorder.trace {
        if let TraceKind::NodeDown(node) = row.kind {
            last_crash = Some((node, row.seq));
        } else if let TraceKind::AgentServed { agent, .. } = row.kind {
            served.insert((agent, row.at));
        } else if let TraceKind::Stack { record: Record::AgentHealthy(agent), .. } = row.kind {
            passed.insert((agent, row.at));
        } else if let TraceKind::Stack {
            record: Record::RecoveryStarted { agent, rung, .. }, ..
        } = row.kind
        {
            recovered.extend((rung != Rung::Retry).then_some((agent, row.at)));
        } else if let TraceKind::AgentDown { agent, node, exit, .. } = row.kind {
            if exit == Exit::OutOfMemory {
                losses.push((agent, row.at, Loss::Memory));
            } else if last_crash == Some((node, row.seq)) {
                losses.push((agent, row.at, Loss::Node));
            }
        }
    }

    let end = Instant::ZERO + evidence.scenario.run.duration;
    let next_of = |events: &SortedSet<(AgentId, Instant)>, replica, at| {
        events.range((replica, at)..=(replica, Instant::MAX)).next().map_or(end, |(_, at)| *at)
    };
    losses.extend(recorder.symptoms.failed_checks.iter().map(|check| {
        // A replica that responds during the supervisor's wait keeps its process.
        let next = |events| next_of(events, check.replica, check.at);
        let restarts = check.restarts && next(&recovered) < next(&passed);
        (check.replica, check.at, Loss::Check { failure: check.failure, restarts })
    }));

    let absence = |(replica, at, loss)| {
        let next = |events| next_of(events, replica, at);
        let back = match loss {
            Loss::Check { restarts: false, .. } => next(&served).min(next(&passed)),
            Loss::Check { restarts: true, .. } | Loss::Memory | Loss::Node => next(&served),
        };
        Absence { replica, during: at..back, loss }
    };
    losses.into_iter().map(absence).collect()
}

/// The sentence for the absences of one mechanism; there is at least one.
fn describe(evidence: &Evidence<'_>, service: ServiceId, absences: &[Absence]) -> String {
    let name = evidence.name(service);
    let first = &absences[0];
    let at = clock(first.during.start);
    let affected: SortedSet<_> = absences.iter().map(|absence| absence.replica).collect();
    let replicas = counted(affected.len(), "replica");
    match first.loss {
        Loss::Check { failure: CheckFailure::Busy(ahead), .. } => {
            let restarts =
                |absence: &Absence| matches!(absence.loss, Loss::Check { restarts: true, .. });
            let restarts = match absences.iter().filter(|absence| restarts(absence)).count() {
                0 => String::new(),
                count => format!(", with {}", counted(count, "restart")),
            };
            format!(
                "Health checks took out {} of {name}{}{restarts}: at {at} a check failed at one \
                 that had {} and no free worker.",
                counted(affected.len(), "busy replica"),
                held_clause(evidence, service, first.during.start),
                counted(ahead, "request")
            )
        }
        Loss::Check { failure: CheckFailure::Dependency(dependency), .. } => format!(
            "Readiness checks that ask {} took out {} of {name}, from {at} on.",
            evidence.name(dependency),
            counted(affected.len(), "working replica")
        ),
        Loss::Memory => format!(
            "{replicas} of {name} ran out of memory{}: {}, from {at} on.",
            held_clause(evidence, service, first.during.start),
            counted(absences.len(), "kill")
        ),
        Loss::Node => format!(
            "Node failures took {replicas} of {name} down: the one lost at {at} served nothing for {}.",
            duration(first.during.end.saturating_since(first.during.start))
        ),
    }
}
