//! Which of an agent's faults is acted upon now.
//!
//! A recovery often waits: for errors to pass, for a leak to grow, or for a disk to recover. An agent
//! may have several faults, and the wait for one must not hide the others.

use hms_machine::{AgentId, Cause, Instant, Rung};

use super::supervised_agent::{SupervisedAgent, leaks};
use super::{HELD, Situation};
use crate::health::monitor::Disk;
use crate::health::monitor::is_disk_cause;
use crate::node::reactions::is_recoverable;

/// The last replica of a service is restarted for a leak up to this share sooner than the first.
const LEAK_SPREAD: f64 = 0.25;

impl SupervisedAgent {
    /// The causes for which something should be done now, among `first` and those that the checks
    /// report. If it is better to wait for one, the agent is looked at again later.
    pub(super) fn due_causes(
        &mut self,
        agent: AgentId,
        first: Cause,
        situation: Situation<'_>,
        now: Instant,
    ) -> Vec<Cause> {
        self.held = None;
        let mut causes = vec![first];
        if self.lifecycle.admitted() {
            for symptom in (situation.symptoms)(agent) {
                if is_recoverable(symptom.cause) && !causes.contains(&symptom.cause) {
                    causes.push(symptom.cause);
                }
            }
        }
        if (situation.disk)() == Disk::Healthy {
            self.disk_degraded_since = None;
            causes.retain(|cause| !is_disk_cause(*cause));
        }
        causes.retain(|&cause| {
            let wait = self.waits_until(agent, cause, situation, now);
            wait.inspect(|until| self.hold(*until, cause)).is_none()
        });
        // The restart for a leak also covers errors, which the leak may have caused.
        if causes.iter().copied().any(leaks) {
            causes.retain(|cause| *cause != Cause::Errors);
        }
        causes
    }

    /// Has the agent looked at again by this time.
    pub(super) fn hold(&mut self, until: Instant, cause: Cause) {
        let (soonest, _) = self.held.get_or_insert((until, cause));
        *soonest = until.min(*soonest);
    }

    /// Whether its current recovery attempt leaves the process alone, so that the fault can pass.
    pub(super) fn waits_out_fault(&self) -> bool {
        self.attempt.is_some_and(|attempt| attempt.rung == Rung::Retry)
    }

    /// When a cause is looked at again; `None` if it is due.
    fn waits_until(
        &mut self,
        agent: AgentId,
        cause: Cause,
        situation: Situation<'_>,
        now: Instant,
    ) -> Option<Instant> {
        let can_wait = if leaks(cause) {
            self.can_leak_wait(agent, situation, now)
        } else if self.waits_out_fault() {
            true
        } else if cause == Cause::Errors {
            self.can_errors_wait(agent, situation, now)
        } else {
            is_disk_cause(cause) && (situation.disk)() == Disk::Recovering
        };
        if can_wait {
            return Some(now.saturating_add(HELD));
        }
        let patience = situation.configuration.supervisor_of(self.service).disk_patience;
        self.watched_until(cause, patience, now)
    }

    fn can_errors_wait(&self, agent: AgentId, situation: Situation<'_>, now: Instant) -> bool {
        self.lifecycle.admitted()
            && (situation.persists(agent, Cause::Errors) != Some(true)
                || now < self.errors_tolerated_until
                || (now < self.spared_until && (situation.is_needed)(agent, now)))
    }

    fn can_leak_wait(&self, agent: AgentId, situation: Situation<'_>, now: Instant) -> bool {
        let Situation { configuration, directory, .. } = situation;
        // Replicas that leak alike must not restart at once, before each other's guard knows of it.
        let replicas = &directory.services[self.service.index()].agents;
        let position = replicas.partition_point(|other| *other < agent) as f64;
        let earlier = LEAK_SPREAD * position / replicas.len().max(1) as f64;
        let leak_share = configuration.supervisor_of(self.service).leak_share * (1.0 - earlier);
        self.usage.can_wait(leak_share, configuration.checks.exhaustion_share, now)
    }
}

impl Situation<'_> {
    /// Whether the newest readings still show a fault; `None` if no check reports it.
    pub(super) fn persists(self, agent: AgentId, cause: Cause) -> Option<bool> {
        let symptoms = (self.symptoms)(agent).into_iter();
        symptoms.filter(|symptom| symptom.cause == cause).map(|symptom| symptom.persists).max()
    }

    /// A leak of the agent, if the checks report one.
    pub(super) fn leak_of(self, agent: AgentId) -> Option<Cause> {
        (self.symptoms)(agent).into_iter().map(|symptom| symptom.cause).find(|cause| leaks(*cause))
    }
}
