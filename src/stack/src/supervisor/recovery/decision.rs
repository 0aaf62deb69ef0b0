//! Chooses the recovery of a replica, asks the guard for it, and carries it out.

use std::mem::discriminant;

use hms_machine::{AgentId, Cause, Duration, Purpose, Record, Rung, StateReplicas, StateSource};

use super::turn::Turn;
use crate::beliefs::peers::Standing;
use crate::beliefs::{Symptom, is_disk_cause};
use crate::supervisor::cost::{Cost, Loss};
use crate::supervisor::guard::{Count, Outlook, Permission, Refusal, Replicas, Request};
use crate::supervisor::ladder::{self, Available};
use crate::supervisor::lifecycle::{ASK_INTERVAL, Attempt, State, Stop, Then};
use crate::supervisor::state;
use crate::supervisor::triage::{Circumstances, RECHECK_INTERVAL, is_leak, is_recoverable};

const SCRIPT: Purpose = Purpose::named("script/recover");

/// Rare heartbeats do not delay a restart by more than this.
const NOTICE_MAX: Duration = Duration::from_millis(500);
/// Most requests end within this many times the usual work time.
const LONG_REQUEST: u64 = 2;

impl<M> Turn<'_, '_, M> {
    /// The reported faults against which a recovery can help.
    pub(super) fn symptoms(&self) -> Vec<Symptom> {
        let mut symptoms = (self.situation.symptoms)(self.id);
        symptoms.retain(|symptom| is_recoverable(symptom.cause));
        // Where liveness probes have a threshold of their own, it alone says what a hang is.
        if self.supervisor.verify
            || self.replica.probes.as_ref().is_some_and(|probes| probes.has_liveness())
        {
            symptoms.retain(|symptom| symptom.cause != Cause::Hang);
        }
        symptoms
    }

    fn work_time(&self) -> Duration {
        (self.situation.work_time)(self.id).unwrap_or_default()
    }

    pub(super) fn restart_cost(&self) -> Cost {
        self.cost.with_work(self.work_time())
    }

    fn has_primary(&self) -> bool {
        self.situation.directory.leases().contains_key(&self.service)
    }

    pub(super) fn has_standby(&self) -> bool {
        self.has_primary() && self.place.agents.len() > 1
    }

    fn state_replicas(&self) -> StateReplicas {
        let situation = self.situation;
        state::sources(
            self.id,
            situation.configuration.state,
            situation.assignments,
            situation.peers,
        )
    }

    /// Whether the process can be kept during a move. A primary has to make way for its standby.
    pub(super) fn can_hand_over(&self) -> bool {
        self.situation.configuration.hands_over(self.place.stateful) && !self.has_primary()
    }

    /// Acts on the faults of a running replica that are due. The wait for one must not hide another.
    pub(super) fn review(&mut self) {
        let mut symptoms = self.symptoms();
        if !symptoms.iter().any(|symptom| is_disk_cause(symptom.cause)) {
            self.replica.triage.disk_since = None;
        }
        let is_running = matches!(self.replica.lifecycle.state(), State::Running { .. });
        if !(is_running && self.supervisor.enabled) {
            return;
        }
        let now = self.cx.now;
        let cost = self.restart_cost();
        // The only attempt that leaves a process running waits for its fault to pass.
        if let Some(Attempt { cause, since, .. }) = self.replica.lifecycle.attempt() {
            let Some(symptom) = symptoms.iter().find(|symptom| symptom.cause == cause) else {
                return self.recovered();
            };
            let left = self.retry_wait().saturating_sub(now.saturating_since(since));
            if left.is_zero() && symptom.persists {
                self.replica.lifecycle.fail_attempt(self.cx);
            } else {
                self.decide_after(if left.is_zero() { RECHECK_INTERVAL } else { left });
                symptoms.retain(|symptom| is_leak(symptom.cause));
            }
        }
        let replicas = &self.place.agents;
        let position = replicas.partition_point(|other| *other < self.id);
        let circumstances = Circumstances {
            supervisor: &self.supervisor,
            cost,
            is_needed: self.situation.is_needed(self.id, now),
            position: position as f64 / replicas.len().max(1) as f64,
            exhaustion_share: self.situation.configuration.exhaustion_share,
        };
        let mut due = Vec::new();
        for symptom in symptoms {
            match self.replica.triage.waits_until(symptom, circumstances, now) {
                Some(at) => self.replica.lifecycle.decide_by(at),
                None => due.push(symptom.cause),
            }
        }
        // The restart for a leak also covers errors, which the leak may have caused.
        if due.iter().copied().any(is_leak) {
            due.retain(|cause| *cause != Cause::Errors);
            self.replica.lifecycle.fail_attempt(self.cx);
        }
        if due.contains(&Cause::Hang) { self.wait_for_hang() } else { self.decide(&due) }
    }

    /// For how long the action `retry` waits for a fault to pass.
    fn retry_wait(&self) -> Duration {
        self.restart_cost().wait(Loss::Whole, &self.supervisor).max(self.supervisor.verify_timeout)
    }

    /// A process has not started or proven itself in time. It is stopped only if its recovery says so.
    pub(super) fn fail(&mut self, cause: Cause) {
        // While the guard refuses, this is still the same failure.
        if self.replica.refused.is_none() {
            self.replica.lifecycle.record_failure(cause, self.cx);
        }
        self.decide(&[cause]);
    }

    /// Begins the recovery for the first of these causes that the guard permits.
    pub(super) fn decide(&mut self, causes: &[Cause]) {
        let mut refused = None;
        for &cause in causes {
            let rung = self.choose(cause);
            let is_only_slow =
                self.replica.lifecycle.runs() && (is_disk_cause(cause) || cause == Cause::SlowCpu);
            // It still serves reads until its replacement is ready, and the disk may recover.
            let is_hand_over = rung == Rung::Relocate
                && is_disk_cause(cause)
                && self.can_hand_over()
                && self.situation.monitors_all;

            let mut decide_again_at = self.after(RECHECK_INTERVAL);
            // An isolation would do more harm than the slowness.
            if !(rung == Rung::Isolate && is_only_slow) {
                match self.ask_guard(cause, rung) {
                    Permission::Granted if !is_hand_over => return self.begin(cause, rung),
                    // It counts as the leader's action alone.
                    Permission::Granted => {
                        let situation = self.situation;
                        self.shared.guard.refund(situation.node, self.service, situation.zone());
                        self.shared.move_requests.push((self.id, cause));
                        decide_again_at = self.after(ASK_INTERVAL);
                    }
                    // To keep a replica that cannot write saves no capacity.
                    Permission::Refused(Refusal::LastHealthy | Refusal::BlastRadius)
                        if is_hand_over
                            && self.shared.disk_unusable_since.is_some()
                            && self.situation.could_write_elsewhere(self.id) =>
                    {
                        self.shared.move_requests.push((self.id, cause));
                    }
                    Permission::Refused(refusal) => {
                        refused = refused.or(Some(discriminant(&refusal)));
                        if let Refusal::NodeBudget(at) | Refusal::ZoneBudget(at) = refusal {
                            decide_again_at = at;
                        }
                    }
                }
            }

            // The action has not begun here, so it must not count as an attempt on the ladder.
            self.shared.ladder.withdraw(self.id);
            self.shared.scripted.entry(self.id).and_modify(|scripted| scripted.postponed = true);
            self.replica.lifecycle.decide_by(decide_again_at);
        }

        // A reason is recorded once, and not at every repetition.
        if refused.is_some() && std::mem::replace(&mut self.replica.refused, refused) != refused {
            self.cx.record(Record::RecoveryHeld(self.id));
        }
    }

    /// Chooses the recovery action: the next rung of the ladder, unless a script overrules it.
    pub(super) fn choose(&mut self, cause: Cause) -> Rung {
        let situation = self.situation;
        let stateful = self.place.stateful;
        let available = Available {
            checkpoint: situation.states.checkpoint(self.id),
            elsewhere: situation.configuration.placement.enabled
                && situation.hosts_up() > 1
                && (!stateful || situation.is_state_within_reach(self.id)),
            replica: stateful && !self.state_replicas().is_empty(),
        };

        let configuration = situation.configuration.ladder;
        let now = self.cx.now;
        let ladder = &mut self.shared.ladder;
        let previous = ladder.under_way(self.id).map(|(_, rung)| rung);
        let script = situation.configuration.script.filter(|_| !ladder.isolated(self.id));
        let suggested = ladder.decide(configuration, self.id, cause, available, now);
        let Some(script) = script else { return suggested };

        let mut actions = Rung::ALL.to_vec();
        actions.retain(|rung| ladder::possible(*rung, available));
        let scripted = self.shared.scripted.entry(self.id).or_default();
        let failure = hms_script::Failure {
            now,
            replica: self.id,
            cause,
            previous,
            postponed: std::mem::take(&mut scripted.postponed),
            actions: &actions,
            suggested,
        };

        let chosen =
            script.recover(&failure, &mut scripted.state, hms_script::Asker::of(self.cx, SCRIPT));
        let Ok(chosen) = chosen.inspect_err(|mistake| self.cx.abort(mistake)) else {
            return suggested;
        };
        scripted.wait = chosen.wait;
        ladder.overrule(self.id, chosen.rung);
        chosen.rung
    }

    /// Asks the guard to permit an action, given what this node believes of the other replicas.
    fn ask_guard(&mut self, cause: Cause, rung: Rung) -> Permission {
        let situation = self.situation;
        let is_healthy = |other: &AgentId| {
            *other != self.id && situation.peers.standing(*other) == Standing::Ready
        };
        let healthy: Vec<_> = self.place.agents.iter().copied().filter(is_healthy).collect();
        let total = self.place.agents.len() as u32;

        let usage = self.replica.triage.usage;
        let lacks_handles = if healthy.len() as u32 >= situation.configuration.guard.healthy_left {
            usage.runs_out_of_handles
        } else {
            // The last one waits for another's start, or they would run out together next time.
            let wait = if total > 1 { self.cost.time() } else { Duration::ZERO };
            usage.is_exhausted_for(wait, self.cx.now)
        };
        // A standby takes over from a primary, although it is not ready now.
        let is_harmless =
            rung == Rung::Retry || self.has_standby() || (cause == Cause::Handles && lacks_handles);
        let is_running = matches!(self.replica.lifecycle.state(), State::Running { .. });
        let agent_serves = is_running && !is_harmless;

        let request = Request {
            agent: self.id,
            service: self.service,
            node: situation.node,
            zone: situation.zone(),
            destructive: ladder::destructive(rung),
            isolating: rung == Rung::Isolate,
        };
        let outlook = Outlook {
            cluster: situation.peers.suspected(),
            zone: situation.peers.suspected_in(request.zone),
            // A node needs no quorum for observations of its own replicas.
            believers: Count { of_them: 1, all: 1 },
        };
        let replicas = Replicas { total, healthy: &healthy, agent_serves };

        // The replica's previous attempt must not block its next one.
        let guard = &mut self.shared.guard;
        guard.ended(self.id);
        guard.ask(situation.configuration.guard, request, replicas, outlook, self.cx.now)
    }

    /// Begins a permitted recovery. Every action but `retry` stops the process first.
    fn begin(&mut self, cause: Cause, rung: Rung) {
        self.replica.refused = None;
        self.replica.lifecycle.begin_attempt(rung, cause, self.cx);
        if self.symptoms().iter().any(|symptom| symptom.cause == Cause::Errors) {
            self.replica.triage.note_errors(rung, self.cx.now);
        }

        let scripted = self.shared.scripted.get_mut(&self.id);
        let wait = scripted.and_then(|scripted| scripted.wait.take());
        if rung != Rung::Retry || !self.replica.lifecycle.is_alive() {
            self.stop(Then::Continue, self.stop_for(cause));
        } else if let Some(wait) = wait {
            self.decide_after(wait);
        } else if let State::Running { .. } = self.replica.lifecycle.state() {
            self.decide_after(RECHECK_INTERVAL.min(self.supervisor.verify_timeout));
        } else {
            self.decide_after(self.retry_wait());
        }
    }

    /// How a process is stopped for a recovery.
    fn stop_for(&self, cause: Cause) -> Stop {
        if let Some(probes) = self.replica.probes.as_ref().filter(|probes| probes.have_failed()) {
            // A process that hangs ignores the kubelet's signal and uses up its grace period.
            let deployment = self.situation.configuration.deployment_of(self.service);
            let (drain, grace) =
                deployment.termination(probes.grace_period().unwrap_or(self.supervisor.shutdown));
            return Stop { drain, grace };
        }
        if self.replica.lifecycle.runs() { self.drain_for(cause) } else { Stop::default() }
    }

    /// How a running process is stopped. Its requests get half of their remaining time, and keep the
    /// rest for a retry; one that leaks still works well, and gets all of `shutdown`.
    fn drain_for(&self, cause: Cause) -> Stop {
        let shutdown = self.supervisor.shutdown;
        let grace = if is_leak(cause) { shutdown } else { Duration::ZERO };
        if !self.supervisor.drain {
            return Stop::within(grace);
        }
        let notice = self.situation.configuration.notice().min(NOTICE_MAX);
        // The requests of a process that was kept have had their time.
        if cause == Cause::Hang && self.keeps_hung() {
            return Stop { drain: notice, grace };
        }

        let at = self.after(notice);
        let deadline = (self.situation.first_deadline)(self.id, at).unwrap_or(at);
        let for_requests = deadline.saturating_since(at) / 2;
        // Requests that `shutdown` is too short for get their time before the signal.
        let needed =
            if cause == Cause::Hang { Duration::ZERO } else { self.work_time() * LONG_REQUEST };
        Stop {
            drain: notice + needed.min(for_requests).saturating_sub(shutdown),
            grace: grace.max(for_requests.min(shutdown)),
        }
    }

    /// Whether the old process of a moved replica is kept beside a replacement that has been ready
    /// for so long. Its requests would end with it.
    pub(super) fn lingers(&self, ready_for: Duration, will_return: bool) -> bool {
        let configuration = self.situation.configuration;
        let shutdown = self.supervisor.shutdown;
        let has_requests = (self.situation.first_deadline)(self.id, self.after(shutdown)).is_some();
        if self.has_primary() {
            return false;
        }
        // Requests to a process that is fenced off or hangs may never end, and need time for a retry.
        if self.place.stateful || !self.replica.lifecycle.takes_calls() {
            return has_requests && ready_for + shutdown < self.work_time() * LONG_REQUEST;
        }
        // A return to a process that still runs needs no start.
        let settle = configuration.placement.settle;
        let least = if will_return { settle * 2 } else { configuration.notice().min(settle) };
        has_requests || ready_for < least
    }

    /// Continues a recovery after the process has ended.
    pub(super) fn continue_attempt(&mut self) {
        let Some(Attempt { rung, cause, .. }) = self.replica.lifecycle.attempt() else { return };
        let configuration = self.situation.configuration;
        let now = self.cx.now;

        match rung {
            Rung::Retry | Rung::Restart | Rung::Restore | Rung::Rebuild => {
                self.replica.source = self.source(rung, cause);
                return self.shared.groups.exited(self.id, now);
            }
            Rung::Relocate => {
                let give_up_at = self.after(configuration.placement.give_up);
                self.replica.lifecycle.relocate(give_up_at, now);
                self.shared.move_requests.push((self.id, Cause::Unverified));
            }
            Rung::Isolate => {
                let times = self.shared.isolations.entry(self.id).or_default();
                *times += 1;
                let until = now.saturating_add(configuration.ladder.isolated_for(*times));
                self.replica.lifecycle.isolate(until);
            }
        }

        self.shared.groups.leave(self.id, now);
    }

    /// Where the next process takes its state from.
    fn source(&self, rung: Rung, cause: Cause) -> StateSource {
        let copies = self.state_replicas();
        let before = self.replica.source;
        // A restore from the own disk would silently end at the first damaged entry. On a full disk,
        // there is no room for a copy.
        let restores_copy = rung == Rung::Restore
            && self.situation.configuration.state.replicates()
            && cause != Cause::DiskFull
            && !copies.is_empty();
        let restores_disk = rung == Rung::Restore && !restores_copy;
        // The own disk is outdated until a copy that was wanted has been fetched.
        let wants_copy = matches!(before, StateSource::Replica(_))
            || rung == Rung::Rebuild
            || (restores_copy && self.situation.is_state_within_reach(self.id));
        let is_damaged = before == StateSource::Local && cause == Cause::CorruptState;
        if wants_copy && !copies.is_empty() {
            StateSource::Replica(copies)
        } else if restores_disk && self.situation.states.checkpoint(self.id) {
            StateSource::Previous
        } else if restores_disk || rung == Rung::Rebuild || is_damaged {
            StateSource::Truncated
        } else {
            before
        }
    }
}
