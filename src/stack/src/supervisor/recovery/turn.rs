//! Passes events and deadlines to the life cycle of one replica, and acts on what it returns.

use hms_machine::{
    AgentEvent, AgentId, Cause, Context, Duration, Exit, Instant, Probe, Record, ServiceId,
    ServicePlace, StateSource,
};

use super::{Replica, Shared, Situation};
use crate::supervisor::SupervisorConfiguration;
use crate::supervisor::cost::Cost;
use crate::supervisor::lifecycle::{Due, State, Stop, Then, Work};
use crate::supervisor::probes::ProbeAction;
use crate::supervisor::triage::RECHECK_INTERVAL;
use crate::supervisor::usage::Usage;

/// The work of a replica that has never responded here is assumed to be this slow.
const WORK_TIME_UNMEASURED: Duration = Duration::from_secs(60);

/// One replica, with everything that a decision about it needs.
pub(super) struct Turn<'a, 'c, M> {
    pub(super) id: AgentId,
    pub(super) service: ServiceId,
    pub(super) place: &'a ServicePlace,
    pub(super) replica: &'a mut Replica,
    pub(super) shared: &'a mut Shared,
    pub(super) cost: &'a mut Cost,
    /// With the overrides of its service.
    pub(super) supervisor: SupervisorConfiguration,
    pub(super) situation: &'a Situation<'a>,
    pub(super) cx: &'a mut Context<'c, M>,
    pub(super) is_removed: bool,
}

impl<M> Turn<'_, '_, M> {
    pub(super) fn after(&self, time: Duration) -> Instant {
        self.cx.now.saturating_add(time)
    }

    pub(super) fn decide_after(&mut self, time: Duration) {
        self.replica.lifecycle.decide_by(self.cx.now.saturating_add(time));
    }

    pub(super) fn ask_gate(&mut self) {
        self.shared.gate.ask(self.id, self.place.needs.clone(), self.cx.now);
    }

    /// Starts the replica's process, now that the gate has released it.
    pub(super) fn start(&mut self) {
        if !self.replica.lifecycle.start(self.cx.now) {
            return self.shared.gate.ended(self.id);
        }

        if let Some(probes) = &mut self.replica.probes {
            probes.started(self.cx.now);
        }
        if self.supervisor.verify {
            self.check_start(Duration::ZERO);
        }
        self.replica.triage.usage = Usage::default();
        self.cx.start(self.id, self.replica.source);

        // Silence counts only after a first response, so that one is asked for at once.
        if self.supervisor.verify && self.replica.is_start_probed() {
            self.cx.probe(self.id, Probe::Liveness);
        }
    }

    fn check_start(&mut self, elapsed: Duration) {
        let hang_ends = self.end_of_hung_start(elapsed).unwrap_or(Instant::MAX);
        let fails_probes = self.replica.probes.as_ref().is_some_and(|probes| probes.have_failed());
        if hang_ends <= self.cx.now || fails_probes {
            self.cost.give_up(elapsed);
            return self.fail(Cause::StartFailed);
        }

        match self.cost.start_time_left(elapsed, &self.supervisor) {
            Some(left) => self.decide_after(left.min(hang_ends - self.cx.now)),
            None => self.fail(Cause::StartFailed),
        }
    }

    pub(super) fn handle_event(&mut self, event: AgentEvent, is_poisoned: bool) {
        let probes = self.replica.probes.as_mut();
        if let Some(action) = probes.and_then(|probes| probes.handle_event(event, self.cx.now)) {
            self.act_on_probe(action);
        }
        match event {
            AgentEvent::Ready => self.handle_ready(),
            AgentEvent::Exited(exit) => {
                self.replica.is_first_process = false;
                let known = match exit {
                    Exit::OutOfMemory => Some(Cause::OutOfMemory),
                    Exit::CorruptState => Some(Cause::CorruptState),
                    Exit::Abnormal | Exit::Stopped => is_poisoned.then_some(Cause::Poison),
                };
                if let Some(then) = self.replica.lifecycle.handle_exit(known, self.cx) {
                    self.follow(then);
                }
            }
            AgentEvent::Probed { probe: Probe::Work, ok, .. } => {
                self.handle_work(if ok { Work::ProbeSucceeded } else { Work::ProbeFailed })
            }
            AgentEvent::Probed { .. }
            | AgentEvent::Checkpointed { .. }
            | AgentEvent::Shipped { .. } => {}
        }
    }

    /// How long the work of a healthy process may take.
    pub(super) fn work_max(&self) -> Duration {
        let work = (self.situation.work_time)(self.id).unwrap_or(WORK_TIME_UNMEASURED);
        work.mul_f64(self.situation.configuration.latency_ratio)
    }

    /// Learns how long the startup took, and lets the next replica start.
    fn handle_ready(&mut self) {
        let work_max = self.work_max();
        let lifecycle = &mut self.replica.lifecycle;
        if let State::Starting { since, .. } = lifecycle.state() {
            self.cost.started(self.cx.now.saturating_since(since));
        }
        if !lifecycle.handle_ready(work_max, &self.supervisor, self.cx) {
            return;
        }

        // Without a verification to wait for, readiness completes the recovery.
        if lifecycle.runs() && lifecycle.attempt().is_some() {
            self.recovered();
        }

        self.replica.source = StateSource::Local;
        self.shared.gate.ended(self.id);
        self.shared.groups.started(self.id, self.cx.now);
    }

    pub(super) fn handle_work(&mut self, work: Work) {
        if self.replica.lifecycle.handle_work(work, &self.supervisor, self.cx.now) {
            self.recovered();
        }
    }

    /// Completes the recovery that is under way.
    pub(super) fn recovered(&mut self) {
        self.shared.ladder.verified(self.situation.configuration.ladder, self.id);
        self.replica.lifecycle.complete_attempt(self.cx);
        self.replica.refused = None;

        // Symptoms that appeared during the recovery have not been acted on yet.
        if !self.symptoms().is_empty() {
            self.decide_after(RECHECK_INTERVAL);
        }
    }

    /// Runs the replica's probes, and takes each decision that its life cycle says is due.
    pub(super) fn on_timeout(&mut self) {
        if let Some(probes) = &mut self.replica.probes {
            let actions = probes.on_timeout(self.cx.now);
            actions.into_iter().flatten().for_each(|action| self.act_on_probe(action));
        }

        while self.supervisor.enabled
            && let Some(due) = self.replica.lifecycle.on_timeout(&self.supervisor, self.cx)
        {
            match due {
                Due::Start(elapsed) => self.check_start(elapsed),
                Due::Hang => self.wait_for_hang(),
                Due::Replace => self.ask_for_replacement(),
                Due::Unverified => self.fail(Cause::Unverified),
                Due::Review => self.review(),
                Due::Decide(Cause::Hang) => self.decide_hang(),
                Due::Decide(cause) => self.decide(&[cause]),
                Due::Ask => self.shared.move_requests.push((self.id, Cause::Unverified)),
                Due::NotMoved => self.escalate(Cause::Unverified),
                Due::Release => {
                    self.shared.ladder.release(self.id);
                    self.shared.groups.add(&[self.id], &self.supervisor, self.cx);
                    self.ask_gate();
                }
            }
        }
    }

    fn act_on_probe(&mut self, action: ProbeAction) {
        let agent = self.id;
        match action {
            ProbeAction::Send(probe) => self.cx.probe(agent, probe),
            ProbeAction::Unready => {
                self.cx.record(Record::AgentDegraded { agent, cause: Cause::Hang })
            }
            ProbeAction::Ready => self.cx.record(Record::AgentHealthy(agent)),
            // Nobody would start it again.
            ProbeAction::Kill if !self.supervisor.enabled => {}
            ProbeAction::Kill if !self.replica.lifecycle.is_alive() => {}
            ProbeAction::Kill => {
                if let State::Starting { .. } = self.replica.lifecycle.state() {
                    return self.fail(Cause::StartFailed);
                }
                // The kubelet has no wait beyond its failure threshold.
                self.replica.lifecycle.keep_hung(None, None, self.cx);
                self.decide_hang();
            }
        }
    }

    /// Gives a replica without a group one of its own, and another recovery if it waits for one.
    pub(super) fn escalate(&mut self, cause: Cause) {
        self.shared.groups.add(&[self.id], &self.supervisor, self.cx);
        self.replica.lifecycle.escalate(cause, self.cx);
        if let State::Failed { .. } = self.replica.lifecycle.state() {
            self.shared.gate.ended(self.id);
        }
    }

    pub(super) fn dismiss(&mut self) {
        self.shared.ladder.release(self.id);
        self.shared.guard.ended(self.id);
        self.shared.groups.leave(self.id, self.cx.now);
        self.shut_down(Then::Remove);
    }

    /// Stops a replica that has no fault of its own.
    pub(super) fn shut_down(&mut self, then: Then) {
        self.stop(then, Stop::within(self.supervisor.shutdown));
    }

    pub(super) fn stop(&mut self, then: Then, stop: Stop) {
        if !self.replica.lifecycle.stop(then, stop, self.cx) {
            self.follow(then);
        }
    }

    /// Goes on now that there is no process.
    fn follow(&mut self, then: Then) {
        self.shared.gate.ended(self.id);
        match then {
            Then::Remove => self.is_removed = true,
            Then::Decide(_) if !self.supervisor.enabled => {}
            Then::Decide(cause) => self.decide(&[cause]),
            Then::Continue => self.continue_attempt(),
            Then::FollowGroup => self.shared.groups.exited(self.id, self.cx.now),
        }
    }
}
