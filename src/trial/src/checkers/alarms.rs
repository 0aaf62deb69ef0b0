//! False alarms: alarms that no fault or overload explains.
//!
//! Every record that counts as detection of a fault ([`DetectionKind`]) can be wrong; this module
//! counts the wrong ones. An alarm is **explained** where
//!
//! - a fault affects its subject, the subject's host, or a service that the subject calls, directly
//!   or through others, while something of the fault is left or within [`RECENT`] after; of a clock
//!   that was set wrong and of damaged state at any time after;
//! - a bad push has reached nodes;
//! - the suspected host really is down, paused or cut off, or the agent really is not ready;
//! - callers really are refused: in the second before, at least one in ten attempts on its subject
//!   failed, from any load.
//!
//! Every other alarm is false. The same alarm from several nodes counts several times, as with
//! suspicions. Alarms count from the end of the warm-up on, and so do the false ones that still
//! stand then: otherwise, a stack would gain by raising them sooner.

use hms_machine::{AgentId, BreakerState, Cause, Instant, NodeId, Record, ServiceId};
use hms_scenario::model::Scenario;
use hms_sim::services::placement::Placement;
use hms_sim::world::{BUCKET, HarmRow, REACH, TraceKind, TraceRow};

use super::changes::Change;
use crate::graph::calls_into;
use crate::incidents::{DetectionKind, Incident, RECENT, Seen, Subject, over, seen};
use crate::timeline::Timeline;

/// Share of attempts that fail where load, and no fault, is reason enough for an alarm.
const REFUSED: f64 = 0.1;

/// Alarms raised, and how many of them were false.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Alarms {
    /// By kind, in the order of [`DetectionKind`]; kinds that did not occur are left out.
    pub kinds: Vec<Kind>,
}

/// Alarms of one kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Kind {
    /// Which.
    pub of: DetectionKind,
    /// Alarms raised.
    pub raised: usize,
    /// Of those, the ones that nothing explains.
    pub wrong: usize,
}

impl Alarms {
    /// Alarms raised, of all kinds.
    pub fn raised(&self) -> usize {
        self.kinds.iter().map(|kind| kind.raised).sum()
    }

    /// Alarms that nothing explains, of all kinds.
    pub fn wrong(&self) -> usize {
        self.kinds.iter().map(|kind| kind.wrong).sum()
    }

    fn count(&mut self, of: DetectionKind, is_wrong: bool) {
        let wrong = usize::from(is_wrong);
        match self.kinds.iter_mut().find(|kind| kind.of == of) {
            Some(kind) => (kind.raised, kind.wrong) = (kind.raised + 1, kind.wrong + wrong),
            None => self.kinds.push(Kind { of, raised: 1, wrong }),
        }
    }

    /// The same without suspicions of hosts.
    pub fn wrong_but_suspicions(&self) -> usize {
        self.kinds
            .iter()
            .filter(|kind| kind.of != DetectionKind::Suspicion)
            .map(|kind| kind.wrong)
            .sum()
    }
}

/// From what alarms are judged.
pub(crate) struct Evidence<'a> {
    pub(crate) scenario: &'a Scenario,
    pub(crate) places: &'a Placement,
    pub(crate) trace: &'a [TraceRow],
    pub(crate) harm: &'a [HarmRow],
    pub(crate) incidents: &'a [Incident],
    pub(crate) changes: &'a [Change],
    pub(crate) timeline: &'a Timeline,
}

/// Counts alarms, and those that nothing explains.
pub(crate) fn check(evidence: &Evidence<'_>) -> Alarms {
    let mut judge = Judge::new(evidence);
    let mut alarms = Alarms::default();
    let warmup = Instant::ZERO + evidence.scenario.run.warmup;
    let mut standing = Standing::default();
    for row in evidence.trace {
        let is_warm = row.at >= warmup;
        if !is_warm {
            standing.withdraw(&row.kind);
        }

        let (node, record, justified) = match row.kind {
            TraceKind::Stack { node, record, justified } => (node, record, justified),
            TraceKind::AgentStarting { agent, node } => {
                judge.homes[agent.index()] = node;
                continue;
            }
            _ => continue,
        };
        let Some(seen) = seen(record) else { continue };

        // The simulator judges suspicions only; all other records carry the mark in any case.
        let is_right = justified && seen.kind == DetectionKind::Suspicion;
        let is_wrong = !is_right && !judge.explains(&seen, row.at);
        if is_warm {
            alarms.count(seen.kind, is_wrong);
        } else if is_wrong {
            standing.raise(node, seen);
        }
    }

    standing.0.iter().for_each(|(_, seen)| alarms.count(seen.kind, true));
    alarms.kinds.sort_unstable_by_key(|kind| kind.of);
    alarms
}

/// The false alarms of the warm-up that have not been withdrawn, each with the node that raised it.
#[derive(Default)]
struct Standing(Vec<(NodeId, Seen)>);

impl Standing {
    fn raise(&mut self, node: NodeId, seen: Seen) {
        if !self.0.contains(&(node, seen)) {
            self.0.push((node, seen));
        }
    }

    /// Removes the alarms that end with a row of the trace.
    fn withdraw(&mut self, row: &TraceKind) {
        use DetectionKind::{Breaker, Degradation, Ejection, Failure, NodeDegradation, Suspicion};

        let (node, record) = match *row {
            TraceKind::Stack { node, record, .. } => (node, record),
            TraceKind::NodeDown(down) => return self.0.retain(|(node, _)| *node != down),
            // What a host has found of a process ends with that process.
            TraceKind::AgentStarting { agent, node } => (node, Record::AgentHealthy(agent)),
            _ => return,
        };
        let (kinds, subject): (&[DetectionKind], _) = match record {
            Record::Trusted(peer) => (&[Suspicion], Subject::Node(peer)),
            Record::NodeHealthy(peer) => (&[NodeDegradation], Subject::Node(peer)),
            Record::AgentHealthy(agent) | Record::RecoveryWithdrawn(agent) => {
                (&[Failure, Degradation], Subject::Agent(agent))
            }
            Record::Readmitted(agent) => (&[Ejection], Subject::Agent(agent)),
            Record::Breaker { state: BreakerState::Open, .. } => return,
            Record::Breaker { service, agent, .. } => {
                (&[Breaker], agent.map_or(Subject::Service(service), Subject::Agent))
            }
            _ => return,
        };
        self.0.retain(|(raiser, seen)| {
            (*raiser, seen.subject) != (node, subject) || !kinds.contains(&seen.kind)
        });
    }
}

struct Judge<'a> {
    evidence: &'a Evidence<'a>,
    /// Where agents live.
    homes: Vec<NodeId>,
    /// Per service: those that it needs, itself among them.
    needs: Vec<Vec<ServiceId>>,
    /// Per incident: until when it explains alarms.
    until: Vec<Instant>,
}

impl<'a> Judge<'a> {
    fn new(evidence: &'a Evidence<'a>) -> Judge<'a> {
        let services = (0..evidence.scenario.services.len()).map(ServiceId::from_index);
        let until = |incident: &Incident| over(incident, evidence.timeline).saturating_add(RECENT);
        Judge {
            evidence,
            homes: evidence.places.agents.iter().map(|place| place.node).collect(),
            needs: services.map(|service| calls_into(evidence.scenario, service)).collect(),
            until: evidence.incidents.iter().map(until).collect(),
        }
    }

    fn explains(&self, seen: &Seen, at: Instant) -> bool {
        let lasting = |incident: &Incident| match seen.cause {
            Some(Cause::Clock) => incident.kind.starts_with("clock"),
            Some(Cause::CorruptState) => matches!(incident.kind, "bit_flips" | "misdirected"),
            _ => false,
        };
        let incidents = self.evidence.incidents.iter().zip(&self.until);
        let mut open = incidents.filter(|(incident, until)| {
            incident.start <= at && (at <= **until || lasting(incident))
        });
        open.any(|(incident, _)| self.reaches(incident, seen.subject))
            || self
                .evidence
                .changes
                .iter()
                .any(|change| change.flaw.is_some() && change.acts_at(at))
            || self.is_down(seen.subject, at)
            || self.refuses(seen.subject, at)
    }

    fn service(&self, agent: AgentId) -> ServiceId {
        self.evidence.places.agents[agent.index()].service
    }

    fn reaches(&self, incident: &Incident, subject: Subject) -> bool {
        let at = |node: NodeId| {
            incident.nodes.contains(&node)
                || incident.affected.iter().any(|agent| self.homes[agent.index()] == node)
        };
        let below = |service: ServiceId| {
            incident
                .affected
                .iter()
                .any(|agent| self.needs[service.index()].contains(&self.service(*agent)))
        };
        match subject {
            Subject::Node(node) => at(node),
            Subject::Agent(agent) => at(self.homes[agent.index()]) || below(self.service(agent)),
            Subject::Service(service) => below(service),
        }
    }

    fn is_down(&self, subject: Subject, at: Instant) -> bool {
        let Subject::Agent(agent) = subject else { return false };
        let ready = &self.evidence.timeline.ready[agent.index()];
        // What was seen a moment ago is said now.
        !ready.iter().any(|stretch| stretch.from.saturating_add(REACH) <= at && at <= stretch.until)
    }

    /// Whether callers are really refused by its subject.
    fn refuses(&self, subject: Subject, at: Instant) -> bool {
        let about = |agent: AgentId| match subject {
            Subject::Node(node) => self.homes[agent.index()] == node,
            Subject::Agent(one) => one == agent,
            Subject::Service(service) => self.service(agent) == service,
        };
        let last = at.as_nanos() / BUCKET.as_nanos();
        let first = last.saturating_sub(REACH.as_nanos() / BUCKET.as_nanos());
        let harm = self.evidence.harm;
        let rows = harm[harm.partition_point(|row| row.bucket < first)..]
            .iter()
            .take_while(|row| row.bucket <= last);
        let mine = rows.filter(|row| row.agent.is_some_and(about));
        let (succeeded, failed) = mine.fold((0, 0), |sum, row| {
            (sum.0 + u64::from(row.succeeded), sum.1 + u64::from(row.failed))
        });
        failed > 0 && failed as f64 >= REFUSED * (succeeded + failed) as f64
    }
}
