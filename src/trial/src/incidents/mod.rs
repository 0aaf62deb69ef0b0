//! Incidents: each scheduled fault joined, by ground truth, with its detection, the actions against
//! it and its verified recovery.
//!
//! The rows of the trace are read once, in order. An incident is open from the fault's beginning
//! until nothing it did is left: the fault has ended, every host it affected is up, every agent
//! that went down is ready again, and no node suspects those hosts any more. Agents count as
//! verified when each that went down has responded to a request since.

mod attempts;
mod blockers;
mod detection;
mod first_effect;
mod open;
mod outage;
mod present;
mod reachable;
mod restoration;
mod targets;
mod worst;

use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedSet;
use hms_machine::{AgentId, Cause, Duration, Instant, NodeId, Record};
use hms_scenario::model::{FaultKind, Scenario};
use hms_sim::faults::{FaultId, Schedule};
use hms_sim::services::placement::Placement;
use hms_sim::world::{
    HarmRow, Hindered, Kill, LoadRecord, RequestLog, ScalingRow, TraceKind, TraceRow,
};
use hms_stack::supervisor::state::StateConfiguration;

use crate::recovery::Recovery;
use crate::timeline::Timeline;
use open::Open;

pub use blockers::Blockers;
pub use detection::DetectionKind;
pub(crate) use detection::{Seen, Subject, seen};
pub use hms_scenario::model::FaultClass;
pub(crate) use outage::over;
pub use outage::{CauseKind, Outage, OutageCause};
pub use restoration::{Restoration, RestoreSummary};
pub use targets::{Promise, fault_targets, kind_name};
pub(crate) use worst::is_late;

/// How long after an action or an incident a neighbouring failure is attributed to it: the ten
/// seconds in which clients' retries are over.
pub const RECENT: Duration = Duration::from_secs(10);

/// A fault with its detection and recovery. All instants are true time.
#[derive(Clone, Debug, PartialEq)]
pub struct Incident {
    /// The fault.
    pub fault: FaultId,
    /// Name of the rule that made it.
    pub name: String,
    /// Kind of fault, as in a scenario file.
    pub kind: &'static str,
    /// Which targets of the scorecard apply to faults of this kind.
    pub promise: Promise,
    /// Its target, as text.
    pub victims: String,
    /// Beginning of the fault.
    pub start: Instant,
    /// End of the fault; `None` if it lasts beyond the run. A hang has its scheduled end, even if a
    /// restart has cured it sooner.
    pub end: Option<Instant>,
    /// When the schedule ends the fault if nothing is done, even beyond the run.
    pub passes: Option<Instant>,
    /// When the fault began to show; `None` if it never did.
    pub shown: Option<Instant>,
    /// Whether it is a crash or a pause of hosts that stood still and were suspected already: there
    /// was nothing left to detect, so it never shows.
    pub known: bool,
    /// Whether it is a fault of replicas of which none had a process while it acted, so that no
    /// node could see it.
    pub finds_no_process: bool,
    /// When it first affected a running host: at once, or when the first of its hosts came up;
    /// `None` if none did while it lasted.
    pub present: Option<Instant>,
    /// When a node first detected it: see [`DetectionKind`].
    pub detected: Option<Instant>,
    /// The node that detected it first.
    pub detector: Option<NodeId>,
    /// The kind of record by which it was detected first.
    pub detected_as: Option<DetectionKind>,
    /// What that record gave as the cause; ejections and breakers give none.
    pub cause: Option<Cause>,
    /// Hosts that it affects.
    pub nodes: Vec<NodeId>,
    /// Agents whose callers see errors: those it affected, those that lived on hosts it affected
    /// when it began, and those that a load it affected calls.
    pub affected: Vec<AgentId>,
    /// Of those, the ones that it took down or left stuck.
    pub downed: Vec<AgentId>,
    /// When none of them was stuck any more; the beginning of the fault if none was.
    pub freed: Option<Instant>,
    /// Recovery actions begun on affected agents while the incident was open, orders that were
    /// taken back included.
    pub actions: u32,
    /// When nothing of the fault was left.
    pub recovered: Option<Instant>,
    /// When every agent that went down had responded to a request again; equals `recovered` where
    /// none went down.
    pub verified: Option<Instant>,
    /// When the success rate of clients, or of callers of an affected service, first fell below its
    /// level before the fault; `None` if it never did.
    pub suffered: Option<Instant>,
    /// For how long that rate stayed below its level; to the end of the run if it never returned.
    pub suffering: Duration,
    /// When it was mitigated: from then on, clients and all direct or indirect callers of an
    /// affected service keep the success rate that they had before the fault. Requests that a
    /// breaker, a limit or load shedding rejects count as failed. The beginning of the fault if no
    /// caller was affected; `None` where it does not happen before the run ends. The cause of a
    /// failed request, and the readiness of agents, do not matter (the module `outage` has the
    /// exact rules).
    pub restored: Option<Instant>,
    /// The same if only [doomed](hms_sim::world::RequestRow::doomed) requests and calls failed; the
    /// end of the run at the latest.
    pub restored_at_best: Instant,
    /// Whether capacity remained when the fault was detected: some host that worked had memory for
    /// the largest agent that was down.
    pub possible: bool,
    /// When the stored state of every downed agent could be read again; at the first detection at
    /// the earliest. It can be read if the agent's own host works, or enough of the hosts that keep
    /// a copy (a quorum, where acknowledgements wait for one). `None` if that never happened.
    pub reachable: Option<Instant>,
    /// What the stack did about affected agents from the beginning of the fault until service was
    /// restored and every agent served again.
    pub recoveries: Vec<Recovery>,
    /// Its time to restore service. Unlike `restored`, it counts only the requests of clients that
    /// were missed because of this fault.
    pub restoration: Restoration,
}

/// What a fault is called for people: the name that the author of the scenario gave to its rule, or
/// else its kind.
pub fn fault_label<'a>(name: &'a str, kind: &'a str) -> &'a str {
    // Without a name, rules are numbered, and the faults of a swarm are marked as such.
    let numbered = name.strip_prefix(kind).and_then(|rest| rest.strip_prefix('-'));
    let is_generated = numbered
        .is_some_and(|rest| rest.bytes().all(|letter| letter.is_ascii_digit()))
        || name.starts_with("swarm/");
    if is_generated || name.is_empty() { kind } else { name }
}

/// Until when a fault of this `kind` is shown: its `end`, or for a hang the recovery that has cured
/// it sooner. `None`: beyond the run.
pub fn shown_end<T: PartialOrd>(kind: &str, end: Option<T>, recovered: Option<T>) -> Option<T> {
    let is_hang = kind == FaultKind::Hang.facts().name;
    let is_cured_first = is_hang && recovered.is_some() && (end.is_none() || recovered < end);
    if is_cured_first { recovered } else { end }
}

impl Incident {
    /// What it is called for people; see [`fault_label`].
    pub fn label(&self) -> &str {
        fault_label(&self.name, self.kind)
    }

    /// From when the fault began to show to its first detection; zero if it was detected before,
    /// `None` if it never showed or was never detected.
    pub fn detection_time(&self) -> Option<Duration> {
        Some(self.detected?.saturating_since(self.shown?))
    }

    /// From when on recovery was possible: the end of a lasting fault, or the beginning of a
    /// momentary one or a hang, which a restart cures at any time.
    pub(crate) fn recoverable_from(&self) -> Option<Instant> {
        if self.restoration.kind == FaultClass::Hang { Some(self.start) } else { self.end }
    }

    /// From when recovery was possible until nothing was left of the fault.
    pub fn recovery_time(&self) -> Option<Duration> {
        let from = self.recoverable_from().unwrap_or(self.start).max(self.start);
        Some(self.recovered?.saturating_since(from))
    }

    /// From the first detection until service was restored; where the state of what was down was
    /// out of reach then, from when it was back ([`Incident::reachable`]).
    pub fn service_recovery(&self) -> Option<Duration> {
        Some(self.restored?.saturating_since(self.restorable_from()?))
    }

    /// A lower bound on the time to mitigate, given the detection: from there until
    /// [`Incident::restored_at_best`]. An undetected fault counts from its beginning.
    pub fn service_recovery_bound(&self) -> Duration {
        let until = self.restored_at_best.min(self.restored.unwrap_or(Instant::MAX));
        until.saturating_since(self.restorable_from().unwrap_or(self.start))
    }

    /// From when service could be restored: the first detection, or the return of the stored state
    /// if service had to wait for that.
    fn restorable_from(&self) -> Option<Instant> {
        let detected = self.detected?;
        let reachable = self
            .reachable
            .filter(|reachable| self.restored.is_none_or(|restored| *reachable <= restored));
        Some(reachable.map_or(detected, |reachable| detected.max(reachable)))
    }

    /// Whether the first recovery action on each agent was verified, by the stack and by ground
    /// truth; `None` if nothing was done.
    pub fn first_attempt(&self) -> Option<bool> {
        let mut treated: Vec<AgentId> =
            self.recoveries.iter().map(|recovery| recovery.agent).collect();
        treated.shared_sort();
        treated.dedup();
        let first =
            |agent: &AgentId| self.recoveries.iter().find(|recovery| recovery.agent == *agent);
        (!treated.is_empty()).then(|| treated.iter().filter_map(first).all(Recovery::succeeded))
    }

    /// What was done, each rung once in the order of its first use; `None` if nothing was.
    pub fn rungs(&self) -> Option<String> {
        let mut rungs: Vec<&str> = Vec::new();
        for recovery in &self.recoveries {
            add(&mut rungs, recovery.rung.name());
        }
        (!rungs.is_empty()).then(|| rungs.join(" > "))
    }

    /// From the beginning of the fault until nothing was left of it.
    pub fn outage(&self) -> Option<Duration> {
        self.recovered.map(|recovered| recovered - self.start)
    }
}

/// The ground truth at a row of the trace.
struct Truth<'a> {
    places: &'a Placement,
    down: Down,
}

/// The inputs and records of a run from which its incidents are found.
pub(crate) struct Evidence<'a> {
    pub(crate) scenario: &'a Scenario,
    pub(crate) schedule: &'a Schedule,
    pub(crate) places: &'a Placement,
    pub(crate) trace: &'a [TraceRow],
    pub(crate) harm: &'a [HarmRow],
    /// Requests and calls by when they were made.
    pub(crate) request_log: &'a RequestLog,
    /// Requests of each load.
    pub(crate) loads: &'a [LoadRecord],
    /// Processes that poison ended.
    pub(crate) kills: &'a [Kill],
    /// What disks had to do while faults affected them.
    pub(crate) hindered: &'a [Hindered],
    pub(crate) timeline: &'a Timeline,
    pub(crate) recoveries: &'a [Recovery],
    /// Pushes of configuration and changes by the optimizer: the name of each, and when it was in
    /// force.
    pub(crate) changes: &'a [(&'a str, std::ops::Range<Instant>)],
    /// Replicas that autoscalers added and removed.
    pub(crate) scalings: &'a [ScalingRow],
    /// How the state of agents is kept.
    pub(crate) persistence: &'a StateConfiguration,
}

/// Builds an incident for each fault, and finds the outages that clients saw.
pub(crate) fn join(evidence: &Evidence<'_>) -> (Vec<Incident>, Vec<Outage>) {
    let mut incidents = follow_trace(evidence);
    let outages = outage::find(evidence, &mut incidents);

    // The order matters: `with_phases` reads `shown`, and it and `recoveries_during` read what
    // `outage::find` has filled in.
    for incident in &mut incidents {
        let fault = evidence.schedule.get(incident.fault);
        incident.shown = first_effect::first_effect(incident, fault, evidence);
        incident.restoration = restoration::with_phases(incident, evidence);
        incident.possible = reachable::possible(incident, evidence);
        incident.reachable = reachable::reachable(incident, evidence);
        incident.recoveries = recoveries_during(incident, evidence.recoveries);
    }

    (incidents, outages)
}

/// Replays the trace once, and returns the incidents in the order of their faults, with their
/// detection and recovery.
fn follow_trace(evidence: &Evidence<'_>) -> Vec<Incident> {
    let Evidence { scenario, schedule, places, trace, .. } = *evidence;
    let mut open: Vec<Open<'_>> = Vec::new();
    let mut closed: Vec<Incident> = Vec::new();
    let absent = places.spares.iter().flatten().copied().collect();
    let mut truth = Truth { places, down: Down { absent, ..Down::default() } };
    let mut scalings = evidence.scalings.iter().peekable();

    for row in trace {
        // Scalings are recorded apart from the trace, so they are merged in by time.
        while let Some(scaling) = scalings.next_if(|scaling| scaling.at <= row.at) {
            if scaling.exists {
                truth.down.absent.remove(&scaling.agent);
            } else {
                truth.down.absent.insert(scaling.agent);
                for incident in &mut open {
                    incident.release(scaling.agent, scaling.at);
                }
            }
        }

        if let TraceKind::FaultBegan(id) = row.kind {
            let fault = schedule.get(id);
            if fault.kind.facts().is_incident {
                open.push(Open::new(fault, scenario, places, &truth.down, row.seq));
            }
            continue;
        }

        // Incidents read the ground truth as it is after this row.
        truth.down.read(row);
        for incident in &mut open {
            incident.read(row, &truth);
        }

        let mut position = 0;
        while position < open.len() {
            if open[position].needs_more_rows(row.at) {
                position += 1;
            } else {
                closed.push(open.swap_remove(position).incident);
            }
        }
    }

    // A fault without any effect may have had no later row that would have closed it.
    for mut remaining in open {
        remaining.close(remaining.incident.start);
        closed.push(remaining.incident);
    }

    closed.shared_sort_by_key(|incident| incident.fault);
    closed
}

/// The recoveries of affected agents from the beginning of the fault until service was restored and
/// every agent served again.
fn recoveries_during(incident: &Incident, recoveries: &[Recovery]) -> Vec<Recovery> {
    let until = match (incident.restored, incident.verified) {
        (Some(restored), Some(verified)) => restored.max(verified),
        (Some(_), None) | (None, _) => Instant::MAX,
    };
    recoveries
        .iter()
        .filter(|recovery| incident.affected.contains(&recovery.agent))
        .filter(|recovery| (incident.start..=until).contains(&recovery.start))
        .copied()
        .collect()
}

/// Hosts and agents that are down, whatever did it.
#[derive(Default)]
struct Down {
    nodes: Vec<NodeId>,
    paused: Vec<NodeId>,
    agents: Vec<AgentId>,
    /// The processes that start or run.
    processes: SortedSet<(AgentId, NodeId)>,
    /// Spares that do not exist at present: they are not down.
    absent: SortedSet<AgentId>,
    /// Processes that take requests.
    ready: Vec<(AgentId, NodeId)>,
    /// Where agents that have been started were started last.
    homes: Vec<(AgentId, NodeId)>,
    /// Which nodes suspect which host.
    suspected: Vec<(NodeId, NodeId)>,
}

impl Down {
    /// Whether some process of the agent takes requests.
    fn is_ready(&self, agent: AgentId) -> bool {
        self.ready.iter().any(|(known, _)| *known == agent)
    }

    /// Where the agent lives.
    fn home(&self, agent: AgentId, places: &Placement) -> NodeId {
        // A replacement that is starting, or was stopped, does not change the agent's host while
        // another process serves.
        let ready = self.ready.iter().rev().find(|(known, _)| *known == agent);
        let home = ready.or_else(|| self.homes.iter().find(|(known, _)| *known == agent));
        home.map_or(places.agents[agent.index()].node, |(_, node)| *node)
    }

    /// Updates the ground truth with one row of the trace.
    fn read(&mut self, row: &TraceRow) {
        match row.kind {
            TraceKind::AgentStarting { agent, node } => {
                self.homes.retain(|(known, _)| *known != agent);
                self.homes.push((agent, node));
                self.processes.insert((agent, node));
            }
            TraceKind::NodeDown(node) => {
                add(&mut self.nodes, node);
                // A crashed node forgets its suspicions.
                self.suspected.retain(|(by, _)| *by != node);
            }
            TraceKind::Stack { node, record: Record::Suspected(peer), .. } => {
                add(&mut self.suspected, (node, peer))
            }
            TraceKind::Stack { node, record: Record::Trusted(peer), .. } => {
                remove(&mut self.suspected, (node, peer))
            }
            TraceKind::NodeUp(node) => remove(&mut self.nodes, node),
            TraceKind::AgentDown { agent, node, .. } => {
                self.processes.remove(&(agent, node));
                remove(&mut self.ready, (agent, node));
                if !self.is_ready(agent) {
                    add(&mut self.agents, agent);
                }
            }
            TraceKind::AgentReady { agent, node } => {
                add(&mut self.ready, (agent, node));
                remove(&mut self.agents, agent);
            }
            TraceKind::NodePaused(node) => add(&mut self.paused, node),
            TraceKind::NodeResumed(node) => remove(&mut self.paused, node),
            TraceKind::FaultBegan(_)
            | TraceKind::FaultEnded(_)
            | TraceKind::AgentServed { .. }
            | TraceKind::StateRebuilt { .. }
            | TraceKind::Stack { .. }
            | TraceKind::Sent { .. }
            | TraceKind::Received { .. }
            | TraceKind::Attempt { .. } => {}
        }
    }
}

fn add<T: PartialEq>(set: &mut Vec<T>, item: T) {
    if !set.contains(&item) {
        set.push(item);
    }
}

fn remove<T: PartialEq>(set: &mut Vec<T>, item: T) {
    set.retain(|known| *known != item);
}

#[cfg(test)]
mod tests;
