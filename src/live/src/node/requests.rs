//! Requests and probes for local agents: admission by the stack, the bounded queue, and the
//! response.

use std::collections::VecDeque;

use hms_machine::scripting::{Attachment, Dequeued, Outgoing};
use hms_machine::sorted::SortedMap;
use hms_machine::{
    AgentEvent, AgentId, CallOutcome, Duration, Effect, Input, Instant, Machine, Origin, Priority,
    Probe, Reason, RequestId,
};
use hms_sim::world::draws::{child_trace, downstream_trace};
use serde::{Deserialize, Serialize};

use super::Driver;
use super::calls::{Caller, NewCall};
use super::links::Payload;
use crate::control::{ToAgent, Work};
use crate::observation::{AgentStep, AttemptId, CallStep, Observation};
use crate::wire::Blob;

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Request {
    pub(super) attempt: AttemptId,
    pub(super) agent: AgentId,
    pub(super) priority: Priority,
    /// See [`hms_machine::CallSite::root`].
    pub(super) root: u64,
    /// Time until the caller gives up.
    pub(super) left: Duration,
    pub(super) poison: bool,
    /// It only asks whether the agent takes requests.
    pub(super) ping: bool,
    pub(super) body: Blob,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Reply {
    pub(super) attempt: AttemptId,
    pub(super) outcome: CallOutcome,
    pub(super) origin: Origin,
    pub(super) degraded: bool,
    pub(super) held: Duration,
    pub(super) attachment: Option<Attachment>,
    pub(super) body: Blob,
}

impl Reply {
    pub(super) fn empty(attempt: AttemptId, outcome: CallOutcome) -> Reply {
        Reply {
            attempt,
            outcome,
            origin: Origin::Callee,
            degraded: false,
            held: Duration::ZERO,
            attachment: None,
            body: Blob::default(),
        }
    }
}

/// The requests of one process.
#[derive(Default)]
pub(super) struct Jobs {
    pub(super) waiting: VecDeque<Job>,
    /// See [`hms_machine::Context::set_time_needed`].
    time_needed: Duration,
    /// Those that the process has.
    pub(super) busy: SortedMap<u64, Job>,
    /// How many of these have released their workers.
    released: usize,
    pub(super) succeeded: u64,
    pub(super) failed: u64,
}

impl Jobs {
    pub(super) fn busy_workers(&self) -> usize {
        self.busy.len() - self.released
    }
}

pub(super) struct Job {
    pub(super) work: Work,
    priority: Priority,
    root: u64,
    pub(super) deadline: Instant,
    /// It is dropped if its time runs out in the queue.
    in_time: bool,
    arrived: Instant,
    /// Whether all workers were busy when it arrived.
    has_waited: bool,
    taken: Option<Instant>,
    /// See [`hms_machine::Context::set_releases_worker`].
    pub(super) releases_worker: bool,
    released: Option<Instant>,
    /// When it made its first call, and its first append.
    called: Option<Instant>,
    pub(super) appended: Option<Instant>,
    calls: u64,
    origin: Origin,
    degraded: bool,
}

impl Job {
    fn new(work: Work, priority: Priority, arrived: Instant, left: Duration) -> Job {
        let deadline = arrived.saturating_add(left);
        let origin = Origin::Callee;
        Job {
            work,
            priority,
            root: 0,
            deadline,
            in_time: false,
            arrived,
            has_waited: false,
            taken: None,
            releases_worker: false,
            released: None,
            called: None,
            appended: None,
            calls: 0,
            origin,
            degraded: false,
        }
    }
}

impl Driver {
    /// Why an agent cannot take one more request.
    fn obstacle(&self, agent: AgentId) -> Option<Reason> {
        let Some(process) = self.processes.get(&agent).filter(|process| process.is_ready()) else {
            return Some(Reason::NotReady);
        };
        let service = self.setup.service(agent);
        let jobs = &process.jobs;
        (jobs.busy_workers() >= service.workers as usize
            && jobs.waiting.len() >= service.queue as usize)
            .then_some(Reason::QueueFull)
    }

    pub(super) fn request_arrives(&mut self, request: Request) {
        let Request { attempt, agent, priority, root, left, poison, ping, body } = request;
        let mut job = Job::new(
            Work { job: self.number(), attempt, probe: false, poison, body },
            priority,
            self.now(),
            left,
        );
        job.root = root;
        match self.obstacle(agent) {
            Some(reason) if ping || reason == Reason::NotReady => {
                return self.turn_away(&job, reason, None);
            }
            None if ping => return self.reply(&job, Reply::empty(attempt, CallOutcome::Ok)),
            Some(_) | None => {}
        }
        let id = RequestId(job.work.job);
        let jobs = &self.processes[&agent].jobs;
        job.has_waited = jobs.busy_workers() >= self.setup.service(agent).workers as usize;
        let input = Input::Request(hms_machine::Request {
            id,
            agent,
            from: attempt.call.0,
            trace: attempt.trace,
            priority,
            deadline: self.local.monotonic(job.arrived).saturating_add(left),
            waiting: jobs.waiting.len() as u32,
            busy: jobs.busy_workers() as u32,
        });
        let decision = self.act(Some(id), |stack, cx| {
            cx.set_root(root);
            stack.handle(input, cx);
        });
        self.process(agent).jobs.time_needed = decision.time_needed;
        let reason = if let Some(Effect::Shed(_)) = decision.effect {
            self.usage.shed += 1;
            decision.reason.unwrap_or(Reason::Unstated)
        } else if let Some(reason) = self.obstacle(agent) {
            let outcome = CallOutcome::Refused;
            let none = Duration::ZERO;
            self.inputs.push_back(Input::RequestEnded {
                request: id,
                agent,
                outcome,
                waited: none,
                elapsed: none,
            });
            reason
        } else {
            job.in_time = matches!(decision.effect, Some(Effect::AdmitInTime(_)));
            job.releases_worker = decision.releases_worker;
            self.process(agent).jobs.waiting.push_back(job);
            return self.dispatch(agent);
        };
        self.process(agent).jobs.failed += 1;
        let attachment = self.attachment(agent, CallOutcome::Refused, [Duration::ZERO; 2]);
        self.turn_away(&job, reason, attachment);
    }

    /// What the stack attaches to the response to a request that has waited, and taken, so long.
    fn attachment(
        &mut self,
        agent: AgentId,
        outcome: CallOutcome,
        [waited, elapsed]: [Duration; 2],
    ) -> Option<Attachment> {
        if !self.stack.attaches() || outcome == CallOutcome::Reset {
            return None;
        }
        let waiting = self.processes.get(&agent).map_or(0, |own| own.jobs.waiting.len() as u32);
        let response = Outgoing { agent, outcome, waited, elapsed, waiting };

        let mut attachment = None;
        self.act(None, |stack, cx| attachment = stack.attach(response, cx));
        attachment
    }

    fn turn_away(&mut self, job: &Job, reason: Reason, attachment: Option<Attachment>) {
        self.observe(Observation::Call(CallStep::Refused(job.work.attempt, reason)));
        let refusal = Reply::empty(job.work.attempt, CallOutcome::Refused);
        self.reply(job, Reply { origin: Origin::of_refusal(reason), attachment, ..refusal });
    }

    fn reply(&mut self, job: &Job, reply: Reply) {
        self.send_until(reply.attempt.call.0, Payload::Reply(reply), job.deadline);
    }

    pub(super) fn probe(&mut self, agent: AgentId, probe: Probe) {
        let Some(process) = self.processes.get(&agent) else { return };
        if probe != Probe::Work {
            return process.socket.send(&ToAgent::Probe { probe, asked: self.now() });
        }
        if self.obstacle(agent).is_some() {
            return self
                .notify(agent, AgentEvent::Probed { probe, ok: false, elapsed: Duration::ZERO });
        }
        let job = self.number();
        let attempt = AttemptId {
            trace: child_trace(!u64::from(agent.0), job),
            content: child_trace(!u64::from(agent.0), job),
            ordinal: 0,
            call: (self.id, job),
        };
        let work = Work { job, attempt, probe: true, poison: false, body: Blob::default() };
        let job = Job::new(work, Priority(0), self.now(), Duration::MAX);
        self.process(agent).jobs.waiting.push_back(job);
        self.dispatch(agent);
    }

    /// Gives waiting requests to free workers.
    fn dispatch(&mut self, agent: AgentId) {
        let now = self.now();
        let workers = self.setup.service(agent).workers as usize;
        while self.process(agent).jobs.busy_workers() < workers {
            let process = self.process(agent);
            let Some(job) = process.jobs.waiting.pop_front() else { return };
            let done = now.saturating_add(process.jobs.time_needed);
            let gives_way =
                process.jobs.waiting.back().is_some_and(|newest| newest.deadline > done);
            if job.in_time && job.deadline <= if gives_way { done } else { now } {
                process.jobs.failed += 1;
                self.usage.shed += 1;
                self.finish(agent, &job, CallOutcome::TimedOut, None);
            } else if !self.is_served(agent, &job) {
                self.process(agent).jobs.failed += 1;
                self.usage.shed += 1;
                self.observe(Observation::Call(CallStep::Refused(
                    job.work.attempt,
                    Reason::Unstated,
                )));
                let origin = Origin::of_refusal(Reason::Unstated);
                self.finish(agent, &Job { origin, ..job }, CallOutcome::Refused, None);
            } else {
                let process = self.process(agent);
                process.socket.send(&ToAgent::Work(job.work.clone()));
                process.jobs.busy.insert(job.work.job, Job { taken: Some(now), ..job });
            }
        }
    }

    /// Whether the stack lets a worker take up a request that has left the queue.
    fn is_served(&mut self, agent: AgentId, job: &Job) -> bool {
        let mut is_served = true;
        if job.has_waited && self.stack.manages_queues() {
            let waiting = self.process(agent).jobs.waiting.len() as u32;
            let request = Dequeued { agent, waited: self.now() - job.arrived, waiting };
            self.act(None, |stack, cx| is_served = stack.dequeue(request, cx));
        }
        is_served
    }

    /// Gives the worker of a request that waits for state replicas to the next request.
    pub(super) fn release_worker(&mut self, agent: AgentId, job: u64) {
        let now = self.now();
        let jobs = &mut self.process(agent).jobs;
        let Some(job) = jobs.busy.get_mut(&job) else { return };
        job.released = Some(now);
        jobs.released += 1;
        self.dispatch(agent);
    }

    pub(super) fn job_calls(
        &mut self,
        agent: AgentId,
        number: u64,
        token: u64,
        call: usize,
        body: Blob,
    ) {
        let now = self.now();
        let service = &self.scenario_of_calls().services[self.setup.service_id(agent).index()];
        let call = service.operations[0].calls[call].clone();
        let abandoned = service.server.when_abandoned();
        let process = self.process(agent);
        let Some(job) = process.jobs.busy.get_mut(&number) else {
            return process.socket.send(&ToAgent::Result { token, body: None });
        };
        let new_call = NewCall {
            caller: Caller::Job {
                process: process.id,
                job: number,
                token,
                attempt: job.work.attempt,
            },
            service: call.service,
            trace: downstream_trace(job.work.attempt.trace, job.work.attempt.ordinal, job.calls),
            content: child_trace(job.work.attempt.content, job.calls),
            priority: job.priority,
            root: job.root,
            deadline: call.policy.deadline_within(now, job.deadline, abandoned),
            policy: call.policy,
            poison: false,
            body,
        };
        job.calls += 1;
        job.called.get_or_insert(now);
        self.start_call(now, new_call);
    }

    pub(super) fn job_call_ended(
        &mut self,
        agent: AgentId,
        job: u64,
        token: u64,
        body: Option<Blob>,
        degraded: bool,
    ) {
        let process = self.process(agent);
        if let Some(job) = process.jobs.busy.get_mut(&job) {
            job.degraded |= degraded;
            job.origin = if body.is_none() { Origin::Dependency } else { job.origin };
        }
        process.socket.send(&ToAgent::Result { token, body });
    }

    pub(super) fn handle_job_response(
        &mut self,
        agent: AgentId,
        job: u64,
        body: Option<Blob>,
        cpu: Duration,
    ) {
        let jobs = &mut self.process(agent).jobs;
        let ok = body.is_some();
        let Some(job) = jobs.busy.remove(&job) else { return };
        jobs.released -= usize::from(job.released.is_some());
        if job.work.probe {
            self.usage.probe_cpu += cpu;
            self.notify(
                agent,
                AgentEvent::Probed { probe: Probe::Work, ok, elapsed: self.now() - job.arrived },
            );
        } else {
            jobs.succeeded += u64::from(ok);
            jobs.failed += u64::from(!ok);
            self.usage.service_cpu += cpu;
            self.finish(
                agent,
                &job,
                if ok { CallOutcome::Ok } else { CallOutcome::Error },
                body.map(|body| (body, cpu)),
            );
        }
        self.dispatch(agent);
        self.stop_if_idle(agent);
    }

    /// Tells caller and stack how an admitted request has ended; `response` has the CPU time that
    /// it took.
    pub(super) fn finish(
        &mut self,
        agent: AgentId,
        job: &Job,
        outcome: CallOutcome,
        response: Option<(Blob, Duration)>,
    ) {
        let now = self.now();
        let taken = job.taken.unwrap_or(now);
        let appended = job.appended.unwrap_or(now);
        let called = job.called.unwrap_or(now).min(appended);
        let stages = [taken - job.arrived, called - taken, appended - called, now - appended];
        let (body, cpu) = response.unzip();
        self.observe(Observation::Agent(
            agent,
            AgentStep::Finished {
                attempt: job.work.attempt,
                ok: outcome == CallOutcome::Ok,
                stages,
                cpu,
            },
        ));
        let request = RequestId(job.work.job);
        let held = now - job.arrived;
        self.without_worker.extend(job.released.map(|at| (request.0, now - at)));
        self.inputs.push_back(Input::RequestEnded {
            request,
            agent,
            outcome,
            waited: stages[0],
            elapsed: held,
        });
        if outcome != CallOutcome::TimedOut {
            let Job { origin, degraded, .. } = job;
            let body = body.unwrap_or_default();
            let attachment = self.attachment(agent, outcome, [stages[0], held]);
            self.reply(
                job,
                Reply {
                    attempt: job.work.attempt,
                    outcome,
                    origin: *origin,
                    degraded: *degraded,
                    held,
                    attachment,
                    body,
                },
            );
        }
    }
}
