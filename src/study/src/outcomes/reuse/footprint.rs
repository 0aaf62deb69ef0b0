//! What a simulated trial has come near, from the simulator's record and from its trace.

use std::collections::BTreeMap;

use hms_machine::change::Notice;
use hms_machine::{AgentId, Cause, Duration, Instant, Record};
use hms_scenario::model::{Abandoned, FaultKind};
use hms_sim::services::placement::Placement;
use hms_sim::world::{AttemptFailure, CallFootprint, NoticeRow, load_begins};
use hms_trial::part::Thinning;
use hms_trial::{Outcome, TraceKind, TraceRow, Trial};
use serde::{Deserialize, Serialize};

/// No supervisor gives up a start within a minute. Half of that leaves room for the drift of clocks.
const QUICK_START: Duration = Duration::from_secs(30);

/// The footprint of a trial.
#[derive(Debug, Serialize, Deserialize)]
pub(in crate::outcomes) struct Footprint {
    /// By how much the case was thinned. Its counts hold only against limits thinned as much.
    pub(super) divisor: u32,
    pub(super) services: Vec<Service>,
    /// Whether only callers read deadlines, and all clocks keep time.
    pub(super) has_plain_servers: bool,
    /// Whether all calls pass proxies without a host, whose timers are never late.
    pub(super) has_shared_proxy: bool,
    pub(super) has_drain: bool,
    /// See [`Trigger::Incident`](hms_settings::Trigger::Incident), and the next trigger.
    pub(super) has_incident: bool,
    pub(super) may_move: bool,
}

/// The footprint of a service.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Service {
    /// That of the calls to each operation; `None` if there were none.
    pub(super) calls: Vec<Option<Calls>>,
    /// The most calls in progress, and the most attempts at one replica.
    pub(super) most_calls: u32,
    pub(super) most_at_replica: u32,
    /// The most failed calls in a row that health checks have held against a replica.
    pub(super) most_failures_in_a_row: u32,
    /// Whether its own calls end with the deadline of their request.
    pub(super) passes_deadlines_on: bool,
    pub(super) is_external: bool,
    /// Whether a probe may have failed, also because a process was starting.
    pub(super) has_failed_probe: bool,
    /// Whether a caller has ejected a replica, or marked it as down.
    pub(super) has_ejection: bool,
    /// Whether a supervisor has stopped a process that had not crashed.
    pub(super) has_kill: bool,
    /// Whether a pod was released, deleted or added.
    pub(super) has_other_pods: bool,
}

/// See [`CallFootprint`]. Times are in nanoseconds.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Calls {
    pub(super) longest_attempt: u64,
    pub(super) longest_call: u64,
    last_failed: [u32; AttemptFailure::ALL.len()],
    pub(super) last_early_timeout: u32,
    pub(super) is_held_back: bool,
    pub(super) is_unreachable: bool,
    pub(super) has_read_deadline: bool,
    pub(super) least_left: Option<u64>,
}

impl Footprint {
    /// `None` if the stack has changed or planned during the run, or a script decides: each of
    /// these may read anything.
    pub(in crate::outcomes) fn of(
        trial: &Trial,
        thinning: Thinning,
        outcome: &Outcome,
    ) -> Option<Footprint> {
        let Trial { scenario, stack, .. } = trial;
        let faults = || outcome.schedule.faults.iter().map(|fault| &fault.kind);
        let is_change = |row: &NoticeRow| matches!(row.notice, Notice::Plan(_) | Notice::Step(..));
        let has_changed = outcome.recorder.notices.iter().any(is_change)
            || faults().any(|kind| kind.push().is_some());
        if (stack.rollout.enabled && has_changed) || stack.script.is_some() {
            return None;
        }

        let recorded = scenario.services.iter().zip(&outcome.recorder.footprint);
        let services = recorded.map(|(service, recorded)| Service {
            calls: recorded.calls.iter().map(Calls::new).collect(),
            most_calls: recorded.most_calls,
            most_at_replica: recorded.most_at_replica,
            most_failures_in_a_row: recorded.most_failures_in_a_row,
            passes_deadlines_on: service.server.when_abandoned() != Abandoned::Continue,
            is_external: service.external,
            // The timeout of a probe is also that of its questions to other services.
            has_failed_probe: recorded.has_failed_probe || !service.readiness_needs.is_empty(),
            has_ejection: false,
            has_kill: false,
            has_other_pods: false,
        });
        let shares_proxy =
            |service: &hms_scenario::model::Service| service.server.deployment.shares_proxy;

        let has_incident = has_incident(trial, outcome);
        let mut footprint = Footprint {
            divisor: thinning.0,
            services: services.collect(),
            has_plain_servers: !servers_read_deadlines(trial) && !faults().any(moves_clocks),
            has_shared_proxy: scenario.services.iter().all(shares_proxy),
            has_drain: faults().any(|kind| *kind == FaultKind::Drain),
            has_incident,
            may_move: has_incident || may_move(trial, outcome),
        };
        footprint.add_events_of_replicas(trial, outcome);
        Some(footprint)
    }

    fn add_events_of_replicas(&mut self, trial: &Trial, outcome: &Outcome) {
        let recorder = &outcome.recorder;
        let places = Placement::new(&trial.scenario);
        let service_of = |agent: AgentId| places.agents[agent.index()].service.index();

        let released = recorder.updates.iter().map(|row| row.service.index());
        let deleted = recorder.deletions.iter().map(|row| service_of(row.agent));
        let scaled = recorder.scalings.iter().map(|row| service_of(row.agent));
        for service in released.chain(deleted).chain(scaled) {
            self.services[service].has_other_pods = true;
        }

        // In a running system, the first processes are up before that.
        let is_up = load_begins(&trial.scenario.run);
        for row in &recorder.trace {
            match row.kind {
                TraceKind::AgentStarting { .. } if row.at < is_up => {}
                TraceKind::AgentDown { agent, .. } | TraceKind::AgentStarting { agent, .. } => {
                    self.services[service_of(agent)].has_failed_probe = true;
                }
                TraceKind::NodeDown(_) | TraceKind::NodePaused(_) => {
                    self.services.iter_mut().for_each(|service| service.has_failed_probe = true);
                }
                TraceKind::Stack {
                    record: Record::RecoveryStarted { agent, cause, .. }, ..
                } if cause != Cause::Crash => {
                    self.services[service_of(agent)].has_kill = true;
                }
                TraceKind::Stack { record: Record::Ejected(agent), .. } => {
                    self.services[service_of(agent)].has_ejection = true;
                }
                _ => {}
            }
        }
    }
}

/// Whether a supervisor has had anything to decide but the first starts.
fn has_incident(Trial { scenario, .. }: &Trial, outcome: &Outcome) -> bool {
    let mut starts = BTreeMap::new();
    for row in &outcome.recorder.trace {
        match row.kind {
            TraceKind::AgentStarting { agent, .. } => _ = starts.insert(agent, row.at),
            TraceKind::AgentReady { agent, .. } => {
                let time = starts.remove(&agent).map(|began| row.at - began);
                if time >= Some(QUICK_START) {
                    return true;
                }
            }
            TraceKind::AgentDown { .. } | TraceKind::NodeDown(_) => return true,
            TraceKind::Stack { record, .. } if is_of_incident(record) => return true,
            _ => {}
        }
    }

    // A disk that seems to fail holds up the starts of replicas with state.
    let end = Instant::ZERO + scenario.run.duration;
    starts.values().any(|began| end - *began >= QUICK_START)
        || scenario.services.iter().any(|service| service.journal.is_some())
}

fn is_of_incident(record: Record) -> bool {
    matches!(
        record,
        Record::Suspected(_)
            | Record::AgentFailed { .. }
            | Record::AgentDegraded { cause: Cause::Hang, .. }
            | Record::NodeDegraded { .. }
            | Record::RecoveryStarted { .. }
            | Record::RecoveryHeld(_)
            | Record::RecoveryWithdrawn(_)
            | Record::Moved { .. }
    )
}

/// Whether a leader may have called the roll, or got a report or a request, without an incident.
fn may_move(Trial { scenario, stack, .. }: &Trial, outcome: &Outcome) -> bool {
    let recorder = &outcome.recorder;
    let is_report = |row: &TraceRow| {
        matches!(
            row.kind,
            TraceKind::Stack { record: Record::Breaker { .. } | Record::AgentDegraded { .. }, .. }
        )
    };
    !stack.coordination.enabled
        || !scenario.cluster.changes.is_empty()
        || recorder.updates.len() + recorder.deletions.len() + recorder.scalings.len() > 0
        || recorder.trace.iter().any(is_report)
}

/// Whether anything at a replica reads the deadlines of its requests while they are not due.
fn servers_read_deadlines(Trial { scenario, stack, .. }: &Trial) -> bool {
    let mut overridden = stack.overrides.settings().map(|(_, name, _)| name);
    stack.shedding.enabled
        || overridden.any(|name| name == "shedding.enabled")
        || stack.checks.enabled
        || stack.placement.enabled
        || (stack.supervisor.enabled && stack.supervisor.verify)
        || scenario.services.iter().any(|service| service.journal.is_some())
}

fn moves_clocks(kind: &FaultKind) -> bool {
    matches!(
        kind,
        FaultKind::ClockStep { .. } | FaultKind::ClockDrift { .. } | FaultKind::ClockStrobe { .. }
    )
}

impl Calls {
    fn new(recorded: &CallFootprint) -> Option<Calls> {
        recorded.is_made.then(|| Calls {
            longest_attempt: recorded.longest_attempt.as_nanos(),
            longest_call: recorded.longest_call.as_nanos(),
            last_failed: recorded.last_failed,
            last_early_timeout: recorded.last_early_timeout,
            is_held_back: recorded.is_held_back,
            is_unreachable: recorded.is_unreachable,
            has_read_deadline: recorded.has_read_deadline,
            least_left: recorded.least_left.map(Duration::as_nanos),
        })
    }

    /// The highest number of an attempt that has failed in this way, from 1; 0 if none has.
    pub(super) fn last_failed(&self, failure: AttemptFailure) -> u32 {
        self.last_failed[failure as usize]
    }

    /// Whether any attempt has failed, or was held back.
    pub(super) fn has_setback(&self) -> bool {
        self.is_held_back || self.last_failed.iter().any(|last| *last > 0)
    }
}
