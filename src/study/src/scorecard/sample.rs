//! The contribution of one run to the figures.

use hms_machine::{Component, Duration, Seed};
use hms_scenario::model::{FaultKind, Scenario};
use hms_trial::checkers::cascades::Kind;
use hms_trial::checkers::changes::Changes;
use hms_trial::checkers::consensus::Consensus;
use hms_trial::{Blockers, Incident, ObjectiveKind, Outcome, Recovery, Restoration};

use super::optimization::Optimized;
use super::whole::StackSample;

/// The contribution of one run to the figures.
#[derive(Clone, Debug, Default)]
pub(super) struct Sample {
    pub(super) seed: u64,
    /// In the order of [`hms_trial::DEFINITIONS`].
    pub(super) objectives: Vec<Option<f64>>,
    /// Length of the run.
    pub(super) seconds: f64,
    pub(super) restorations: Vec<Restoration>,
    /// Seconds from the beginning of a fault until the success rate of callers was back to normal
    /// ([`Incident::client_outage`](hms_trial::Incident::client_outage)), for faults that affected
    /// callers, and of outages with other causes.
    pub(super) outages: Vec<f64>,
    /// Seconds from a fault's first effect to its detection
    /// ([`Incident::detection_or_worst`](hms_trial::Incident::detection_or_worst)).
    pub(super) detections: Vec<f64>,
    /// The same for faults that stop or isolate something
    /// ([`Promise::detected`](hms_trial::Promise::detected)).
    pub(super) stops: Vec<f64>,
    /// The same without the faults of replicas that had no process
    /// ([`Incident::finds_no_process`]).
    pub(super) visible_stops: Vec<f64>,
    /// The times of `detections` without those faults.
    pub(super) visible_faults: Vec<f64>,
    /// See [`Trial::has_undetected_harm`](hms_trial::Trial::has_undetected_harm).
    pub(super) has_undetected_harm: Option<bool>,
    /// Seconds from detection until the success rate of callers was back to normal
    /// ([`Incident::service_recovery_or_worst`](hms_trial::Incident::service_recovery_or_worst)).
    pub(super) recoveries: Vec<f64>,
    /// The same for the kinds of fault that recovery can help against while they last
    /// ([`Promise::healed`](hms_trial::Promise::healed)).
    pub(super) healed: Vec<f64>,
    /// Their lower bounds ([`Incident::service_recovery_bound`]).
    pub(super) healed_bounds: Vec<f64>,
    /// For each of these faults, for how long recovery was blocked ([`Blockers::time_left`]).
    pub(super) blocked_for: Vec<f64>,
    /// The times of `healed` whose faults began without a blocker.
    pub(super) unblocked: Vec<f64>,
    /// Alarms of every kind, and those without a cause.
    pub(super) alarms: f64,
    pub(super) false_alarms: f64,
    pub(super) bytes: Option<f64>,
    pub(super) stack: StackSample,
    /// Degraded agents that were affected by a fault of these kinds, and those of them that
    /// recovered at the first attempt.
    pub(super) healed_failures: f64,
    pub(super) healed_at_once: f64,
    /// The failures without those whose first attempt met a fault that strikes each new process too,
    /// and those of them that it repaired.
    pub(super) curable: f64,
    pub(super) curable_at_once: f64,
    pub(super) spread: f64,
    pub(super) consensus: Option<Consensus>,
    pub(super) changes: Changes,
    pub(super) optimized: Optimized,
    /// Values of the scenario's own objectives.
    pub(super) slos: Vec<Option<f64>>,
}

impl Sample {
    pub(super) fn new(outcome: &Outcome, scenario: &Scenario, seed: Seed) -> Sample {
        let run = &scenario.run;
        let blockers = Blockers::new(&scenario.cluster, outcome);
        let length = run.duration;
        let findings = &outcome.findings;
        let overhead = &findings.overhead;
        let incidents = || outcome.incidents.iter().filter(|incident| incident.is_judged(run));
        let noticed = |incident: &Incident| incident.detection_or_worst(length);
        let recovery = |incident: &Incident| incident.service_recovery_or_worst(length);
        let seconds = |of: fn(&Incident) -> bool, read: &dyn Fn(&Incident) -> Option<Duration>| {
            let times = incidents().filter(|incident| of(incident)).filter_map(read);
            times.map(Duration::as_secs_f64).collect::<Vec<f64>>()
        };
        let mut outages = seconds(|incident| incident.suffered.is_some(), &|incident| {
            Some(incident.client_outage(length))
        });
        let others = outcome
            .outages
            .iter()
            .filter_map(|outage| outage.beyond_incidents(&outcome.incidents, run));
        outages.extend(others.map(Duration::as_secs_f64));
        let mut failures_healed: Vec<_> = incidents()
            .filter(|incident| incident.promise.healed)
            .flat_map(|incident| &incident.recoveries)
            .filter(|recovery| recovery.attempt <= 1)
            .map(|recovery| (recovery.start, recovery.agent, recovery.succeeded()))
            .collect();
        // If two faults affect one agent at the same time, it counts once.
        failures_healed.sort_unstable();
        failures_healed.dedup();
        let spread = |kind: &Kind| matches!(kind, Kind::Spread(_) | Kind::Metastable);
        let curable =
            || findings.recoveries.firsts.iter().filter(|first| !is_doomed(first, outcome));
        Sample {
            seed: seed.0,
            objectives: outcome.objectives.iter().map(|objective| objective.value).collect(),
            seconds: run.duration.as_secs_f64(),
            restorations: outcome.restorations(run).copied().collect(),
            outages,
            detections: seconds(|_| true, &noticed),
            stops: seconds(|incident| incident.promise.detected, &noticed),
            visible_stops: seconds(
                |incident| incident.promise.detected && !incident.finds_no_process,
                &noticed,
            ),
            visible_faults: seconds(|incident| !incident.finds_no_process, &noticed),
            has_undetected_harm: None,
            recoveries: seconds(|_| true, &recovery),
            healed: seconds(|incident| incident.promise.healed, &recovery),
            healed_bounds: seconds(|incident| incident.promise.healed, &|incident| {
                incident.suffered.map(|_| incident.service_recovery_bound())
            }),
            blocked_for: seconds(|incident| incident.promise.healed, &|incident| {
                incident.suffered.map(|_| blockers.time_left(incident, length).unwrap_or_default())
            }),
            unblocked: seconds(|incident| incident.promise.healed, &|incident| {
                recovery(incident).filter(|_| blockers.time_left(incident, length).is_none())
            }),
            alarms: findings.alarms.raised() as f64,
            false_alarms: findings.alarms.wrong() as f64,
            bytes: overhead.by_component[Component::Health.index()].bytes,
            stack: StackSample::new(outcome, run.sample_every),
            healed_failures: failures_healed.len() as f64,
            healed_at_once: failures_healed.iter().filter(|(_, _, succeeded)| *succeeded).count()
                as f64,
            curable: curable().count() as f64,
            curable_at_once: curable().filter(|first| first.succeeded()).count() as f64,
            spread: findings.cascades.iter().filter(|cascade| spread(&cascade.kind)).count() as f64,
            consensus: findings.consensus.clone(),
            changes: findings.changes.clone().unwrap_or_default(),
            optimized: Optimized::default(),
            slos: outcome.slos.clone(),
        }
    }

    pub(super) fn objective(&self, kind: ObjectiveKind) -> Option<f64> {
        kind.value_in(&self.objectives)
    }
}

/// Whether an action began under a fault that goes with its replica to every process and host.
fn is_doomed(action: &Recovery, outcome: &Outcome) -> bool {
    let dooms = |incident: &Incident| {
        let kind = &outcome.schedule.get(incident.fault).kind;
        matches!(
            kind,
            FaultKind::CrashLoop { .. } | FaultKind::ReplicaDown | FaultKind::Outage { .. }
        ) && incident.affected.contains(&action.agent)
            && incident.start <= action.start
            && incident.end.is_none_or(|end| action.start < end)
    };
    outcome.incidents.iter().any(dooms)
}
