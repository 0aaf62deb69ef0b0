//! Probes of a node to its own agents.
//!
//! Liveness and readiness cost no work. They wait behind the requests that came before them, unless
//! the service has a thread for them or they only connect ([`Health`]). The host of a stuck process
//! still accepts connections, so both probes wait, and are answered when the process runs again.
//! Readiness passes only if the `readiness_needs` of the service respond as well.
//!
//! A probe of work is a synthetic request that has the work and wait of the service's first
//! operation. It goes through the agent's own queue, workers and processor, fails and hangs like
//! any other, and leaves no trace: it calls no other service, writes nothing and belongs to no
//! client. Its draws are keyed by the agent and by how many such probes came before, so that probes
//! do not change the draws of requests.
//!
//! A probe of work does not meet the faults `delay`, `errors` and `slow_check`.

use hms_machine::{
    AgentEvent, AgentId, CallOutcome, Duration, Instant, Machine, NodeId, Priority, Probe,
};
use hms_scenario::model::Health;

use super::agents::Process;
use super::calls::{Caller, child_trace};
use super::event::{CallKey, Event, InstanceId, JobKey, Request};
use super::jobs::{Job, Origin};
use super::{Kernel, World};

/// Probes that wait at one replica, at most. The senders of older ones have long given up.
const WAITING_MAX: usize = 1_024;

/// The questions of a replica to its `readiness_needs`. Probes that come meanwhile share them.
#[derive(Clone, Debug, Default)]
pub(super) struct DeepCheck {
    /// When each waiting probe arrived.
    probes: Vec<Instant>,
    missing: usize,
    has_failed: bool,
}

impl<M: Machine> World<M> {
    #[inline(never)]
    pub(super) fn probe_agent(
        &mut self,
        node: NodeId,
        agent: AgentId,
        probe: Probe,
        kernel: &mut Kernel,
    ) {
        self.note_probe_sent(agent, kernel.now());
        let Some(id) = self.instance_at(agent, node) else { return };
        let agent = &self.instances[id.index()];
        if agent.process == Process::Down {
            return;
        }
        let health = self.server_on(agent.place.node, agent.place.service).when_checked();
        let stuck = agent.hangs() && health != Health::Connect;
        let ready = agent.ready();
        match probe {
            Probe::Liveness | Probe::Readiness if ready && health == Health::Workers => {
                self.queue_check(id, probe, kernel)
            }
            Probe::Liveness | Probe::Readiness if stuck => {
                // The response to the latest probe stands for those to the earlier ones.
                let waiting = &mut self.instances[id.index()].stuck_probes;
                waiting.retain(|(earlier, _)| *earlier != probe);
                waiting.push((probe, kernel.now()));
            }
            Probe::Liveness => self.probed(id, probe, true, Duration::ZERO, kernel),
            Probe::Readiness => self.probed(id, probe, ready, Duration::ZERO, kernel),
            Probe::Work => self.probe_work(id, kernel),
        }
    }

    fn queue_check(&mut self, id: InstanceId, probe: Probe, kernel: &mut Kernel) {
        if self.is_full(id) {
            return self.probed(id, probe, false, Duration::ZERO, kernel);
        }
        let checks = &mut self.instances[id.index()].checks;
        if checks.len() == WAITING_MAX {
            checks.pop_front();
        }
        checks.push_back((probe, kernel.now()));
        self.answer_checks(id, None, kernel);
    }

    /// Responds to the probes whose turn has come: all if a worker is idle, and otherwise those that
    /// came before `next`, which a worker is about to take up.
    #[inline]
    pub(super) fn answer_checks(
        &mut self,
        id: InstanceId,
        next: Option<JobKey>,
        kernel: &mut Kernel,
    ) {
        while let Some(&(probe, arrived)) = self.instances[id.index()].checks.front() {
            let agent = &mut self.instances[id.index()];
            let has_turn = agent.busy < self.scenario.services[agent.place.service.index()].workers
                || next.is_some_and(|next| arrived <= self.jobs[next].arrived);
            if !has_turn || agent.hangs() {
                return;
            }
            agent.checks.pop_front();
            let ok = probe == Probe::Liveness || agent.ready();
            self.probed(id, probe, ok, kernel.now() - arrived, kernel);
        }
    }

    /// A process that was stuck responds to the probes that have waited for it.
    pub(super) fn answer_stuck_probes(&mut self, id: InstanceId, kernel: &mut Kernel) {
        for (probe, arrived) in std::mem::take(&mut self.instances[id.index()].stuck_probes) {
            let ok = probe == Probe::Liveness || self.instances[id.index()].ready();
            self.probed(id, probe, ok, kernel.now() - arrived, kernel);
        }
    }

    fn probe_work(&mut self, id: InstanceId, kernel: &mut Kernel) {
        let now = kernel.now();
        let full = self.is_full(id);
        let place = self.place(id);
        let ordinal = self.agents[place.agent.index()].probes;
        self.agents[place.agent.index()].probes += 1;
        let agent = &mut self.instances[id.index()];
        if !agent.ready() || full || agent.out_of_handles(now) {
            return self.probed(id, Probe::Work, false, Duration::ZERO, kernel);
        }
        let trace = trace_of_probe(place.agent, ordinal);
        let request = Request {
            call: CallKey::default(),
            attempt: 0,
            losses: 0,
            agent: place.agent,
            operation: 0,
            trace,
            content: trace,
            root: trace,
            is_write: false,
            is_covered: false,
            priority: Priority(0),
            left: Instant::MAX - now,
            poison: false,
            token: None,
            ping: false,
        };
        let job = self.jobs.insert(Job::new(id, Origin::Probe, &request, now));
        self.start_or_enqueue(job, place.node, kernel);
    }

    /// A probe of work has ended.
    pub(super) fn work_probed(
        &mut self,
        id: InstanceId,
        job: &Job,
        outcome: CallOutcome,
        kernel: &mut Kernel,
    ) {
        let elapsed = kernel.now() - job.arrived;
        self.probed(id, Probe::Work, outcome == CallOutcome::Ok, elapsed, kernel);
    }

    fn probed(
        &mut self,
        id: InstanceId,
        probe: Probe,
        ok: bool,
        elapsed: Duration,
        kernel: &mut Kernel,
    ) {
        let service = &self.scenario.services[self.place(id).service.index()];
        if ok
            && probe == Probe::Readiness
            && !service.readiness_needs.is_empty()
            && let Some(timeout) = service.server.deployment.readiness_timeout
        {
            let check = &mut self.instances[id.index()].deep_check;
            check.probes.push(Instant::from_nanos(kernel.now().as_nanos() - elapsed.as_nanos()));
            if check.missing == 0 {
                check.missing = service.readiness_needs.len();
                self.ping(id, &service.readiness_needs.clone(), timeout, kernel);
            }
            return;
        }
        self.respond_to_probe(id, probe, ok, elapsed, kernel);
    }

    /// Reports the result of a probe, late if the replica's checks are slow.
    fn respond_to_probe(
        &mut self,
        id: InstanceId,
        probe: Probe,
        ok: bool,
        elapsed: Duration,
        kernel: &mut Kernel,
    ) {
        let place = self.place(id);
        let server = *self.server_on(place.node, place.service);
        let instance = &mut self.instances[id.index()];
        if let Some(delay) = instance.faults.check_delay()
            && probe != Probe::Work
            && server.when_checked() != Health::Connect
        {
            let due = kernel.now().saturating_add(delay);
            let elapsed = elapsed.saturating_add(delay);
            instance.late_checks.push((due, AgentEvent::Probed { probe, ok, elapsed }));
            kernel.schedule_at(due, Event::LateCheck(id));
        } else {
            self.report(id, AgentEvent::Probed { probe, ok, elapsed }, kernel);
        }
    }

    #[cold]
    pub(super) fn report_late_checks(&mut self, id: InstanceId, kernel: &mut Kernel) {
        let now = kernel.now();
        let held = &mut self.instances[id.index()].late_checks;
        for (_, response) in Vec::from_iter(held.extract_if(.., |(due, _)| *due <= now)) {
            self.report(id, response, kernel);
        }
    }

    /// One of the `readiness_needs` has responded, or not.
    pub(super) fn on_readiness_reply(&mut self, id: InstanceId, ok: bool, kernel: &mut Kernel) {
        let check = &mut self.instances[id.index()].deep_check;
        check.missing -= 1;
        check.has_failed |= !ok;
        if check.missing > 0 {
            return;
        }
        let DeepCheck { probes, has_failed, .. } = std::mem::take(check);
        for arrived in probes {
            let elapsed = kernel.now() - arrived;
            self.respond_to_probe(id, Probe::Readiness, !has_failed, elapsed, kernel);
        }
    }

    /// Whether a request is a question of a [`DeepCheck`].
    pub(super) fn is_of_deep_check(&self, request: &Request) -> bool {
        let caller = self.calls.get(request.call).map(|call| call.caller);
        matches!(caller, Some(Caller::Startup { instance, .. }) if self.instances[instance.index()].ready())
    }
}

/// Trace id of the `ordinal`-th probe of an agent's work: of a parent that neither a load nor a
/// start-up has.
fn trace_of_probe(agent: AgentId, ordinal: u64) -> u64 {
    child_trace(!u64::from(agent.0), ordinal)
}
