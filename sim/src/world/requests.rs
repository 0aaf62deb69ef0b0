//! Admission of requests at an agent, and what the agent's node learns about them.
//!
//! The agent's node is asked first ([`Input::Request`]), then the agent's own queue has its limit.
//! A request that the node turns away is refused at once, like one that finds the queue full. The
//! node learns of the end of every request that it admitted ([`Input::RequestEnded`]), also when
//! the queue was full after all (refused, after no time) and when its agent has died over it
//! (reset). The node is not asked about pings and probes, nor about requests to external services.

use hms_machine::scripting::{Dequeued, Outgoing};
use hms_machine::sort::SharedSort;
use hms_machine::{
    AgentId, Bytes, CallOutcome, Duration, Input, Instant, Machine, NodeId, Reason, RequestId,
};
use hms_scenario::model::Abandoned;
use slotmap::{Key, KeyData};

use super::event::{CallKey, InstanceId, JobKey, Payload, Reply, Request};
use super::jobs::{Job, Origin};
use super::machines::InputCost;
use super::reasons::Blame;
use super::{Kernel, World};

/// What an agent has counted.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Tally {
    /// Requests that succeeded in this life.
    pub(super) succeeded: u64,
    /// Requests that ended with an error, or were rejected by the stack or for a full queue in this
    /// life.
    pub(super) failed: u64,
    /// Start-up questions asked in this life.
    pub(super) questions: u64,
}

/// How far the admission of a request has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    /// The node is being asked.
    Asked,
    Shed,
    Admitted,
    /// It is dropped if it has too little time left when a worker would take it up.
    InTime,
}

/// A request that has ended, for the node that let it in.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EndedRequest {
    request: RequestId,
    agent: AgentId,
    outcome: CallOutcome,
    waited: Duration,
    elapsed: Duration,
    without_worker: Duration,
}

impl EndedRequest {
    /// What the node learns about a job that ends now; nothing about a probe.
    #[inline]
    pub(super) fn new(
        key: JobKey,
        job: &Job,
        agent: AgentId,
        outcome: CallOutcome,
        now: Instant,
    ) -> Option<Self> {
        match job.origin {
            Origin::Call { .. } => Some(EndedRequest {
                request: RequestId(key.data().as_ffi()),
                agent,
                outcome,
                waited: job.taken.unwrap_or(now) - job.arrived,
                elapsed: now - job.arrived,
                without_worker: now - job.released.unwrap_or(now),
            }),
            Origin::Probe => None,
        }
    }
}

impl<M: Machine> World<M> {
    /// An attempt has reached its replica, past the faults of [`super::injection`].
    pub(super) fn admit(
        &mut self,
        node: NodeId,
        from: NodeId,
        request: Request,
        kernel: &mut Kernel,
    ) {
        let now = kernel.now();
        let Some(id) = self.instance_at(request.agent, node) else {
            return self.reject_request(node, from, &request, Reason::NotReady, kernel);
        };
        let agent = &mut self.instances[id.index()];
        if !agent.ready() || agent.out_of_handles(now) {
            let reason = if agent.ready() { Reason::Handles } else { Reason::NotReady };
            return self.reject_request(node, from, &request, reason, kernel);
        }
        if request.ping {
            return self.respond_to_ping(node, from, id, &request, kernel);
        }
        let waiting = agent.waiting.len() as u32;
        let busy = agent.busy;
        let Ok(token) = self.own_token(request.agent, node, now) else {
            return self.reject_request(node, from, &request, Reason::NotReady, kernel);
        };
        let clock = &self.nodes[node.index()].clock;
        let deadline = clock.monotonic(now).saturating_add(request.left);
        let mut job =
            Job::new(id, Origin::Call { call: request.call, caller: from }, &request, now);
        job.token = token;
        job.abandoned = self.server_on(node, self.place(id).service).when_abandoned();
        if job.abandoned == Abandoned::Cancel {
            // A cancellation comes when the caller gives up, however long the request was on its way.
            job.deadline = self.awaited_until(request.call, request.attempt).unwrap_or(now);
            self.drop_cancelled(id, kernel);
        }
        let key = self.jobs.insert(job);
        let ask = hms_machine::Request {
            id: RequestId(key.data().as_ffi()),
            agent: request.agent,
            from,
            trace: request.trace,
            priority: request.priority,
            deadline,
            waiting,
            busy,
        };
        if !self.is_external(request.agent) {
            self.charge_call(node);
            let load = self.nodes[node.index()].host.as_ref().map(|host| host.cpu.load());
            let mut time_needed = Duration::ZERO;
            let mut releases_worker = false;
            self.drive(node, InputCost::Fixed, kernel, |machine, cx| {
                cx.set_cpu_load(load);
                cx.set_root(request.root);
                machine.handle(Input::Request(ask), cx);
                (time_needed, releases_worker) = (cx.time_needed(), cx.releases_worker());
            });
            self.instances[id.index()].time_needed = time_needed;
            self.jobs[key].releases_worker = releases_worker;
        }
        // What the node did meanwhile may have stopped the agent.
        let ready = self.instances[id.index()].ready();
        let room = ready && !self.is_full(id);
        if self.jobs[key].admission != Admission::Shed && room {
            return self.start_or_enqueue(key, node, kernel);
        }
        let Some(job) = self.jobs.remove(key) else { return };
        self.instances[id.index()].tally.failed += 1;
        let reason = match job.admission {
            Admission::Shed => job.refused.unwrap_or(Reason::Unstated),
            Admission::Asked | Admission::Admitted | Admission::InTime if ready => {
                Reason::QueueFull
            }
            Admission::Asked | Admission::Admitted | Admission::InTime => Reason::NotReady,
        };
        if ready && self.attaches(node) {
            let (outcome, none) = (CallOutcome::Refused, Duration::ZERO);
            let response =
                Outgoing { agent: request.agent, outcome, waited: none, elapsed: none, waiting };
            self.attach(node, &self.reply_to(&request, outcome), response, kernel);
        }
        self.reject_request(node, from, &request, reason, kernel);
        if job.admission == Admission::Shed {
            self.recorder.shed += 1;
        } else {
            let ended = EndedRequest::new(key, &job, request.agent, CallOutcome::Refused, now);
            self.report_ended_requests(node, ended, kernel);
        }
    }

    /// Whether an agent has no room for one more request.
    pub(super) fn is_full(&self, id: InstanceId) -> bool {
        let service = &self.scenario.services[self.place(id).service.index()];
        let agent = &self.instances[id.index()];
        agent.busy >= service.workers && agent.waiting.len() >= service.queue as usize
    }

    /// Gives a request to a worker, or to the queue if all are busy.
    pub(super) fn start_or_enqueue(&mut self, key: JobKey, node: NodeId, kernel: &mut Kernel) {
        let job = &mut self.jobs[key];
        if job.admission != Admission::InTime {
            job.admission = Admission::Admitted;
        }
        let id = job.instance;
        let service = self.place(id).service.index();
        let (workers, per_request) = {
            let service = &self.scenario.services[service];
            (service.workers, service.memory.per_request)
        };
        let agent = &mut self.instances[id.index()];
        agent.accepted.push(key);
        let slot = agent.slot;
        if agent.busy < workers {
            agent.busy += 1;
            self.work(key, kernel);
        } else {
            agent.waiting.push_back(key);
        }
        self.host(node).memory.request_begins(slot);
        if per_request > Bytes::ZERO {
            self.on_memory_timer(node, kernel);
        }
    }

    /// The next request that a worker takes up. Requests before it that would be too late are
    /// dropped, if the node asked for that; so are those that the node refuses now.
    pub(super) fn next_waiting(
        &mut self,
        id: InstanceId,
        dropped: &mut Vec<EndedRequest>,
        kernel: &mut Kernel,
    ) -> Option<JobKey> {
        let now = kernel.now();
        let agent = &self.instances[id.index()];
        let newest = &self.jobs[*agent.waiting.back()?];
        let done = now.saturating_add(agent.time_needed);
        let too_late = if newest.deadline > done { done } else { now };
        loop {
            let key = self.instances[id.index()].waiting.pop_front()?;
            let job = &self.jobs[key];
            let is_late = job.admission == Admission::InTime && job.deadline <= too_late;
            if is_late || job.is_cancelled(now) {
                self.recorder.shed += u64::from(is_late);
                dropped.extend(self.drop_waiting(key, now));
            } else if self.machine(self.node_of(id)).is_some_and(M::manages_queues)
                && let Some(refused) = self.ask_about_waiting(key, kernel)
            {
                dropped.push(refused);
            } else {
                return Some(key);
            }
        }
    }

    /// Asks the node about a request that has left the queue, and refuses it if the node does.
    #[cold]
    fn ask_about_waiting(&mut self, key: JobKey, kernel: &mut Kernel) -> Option<EndedRequest> {
        let now = kernel.now();
        let job = &self.jobs[key];
        let place = self.place(job.instance);
        let Origin::Call { call, caller } = job.origin else { return None };
        if self.is_external(place.agent) {
            return None;
        }

        let waiting = self.instances[job.instance.index()].waiting.len() as u32;
        let request = Dequeued { agent: place.agent, waited: now - job.arrived, waiting };
        let mut is_served = true;
        self.drive(place.node, InputCost::Free, kernel, |machine, cx| {
            is_served = machine.dequeue(request, cx)
        });
        if is_served {
            return None;
        }

        let job = self.jobs[key].clone();
        let ended = self.drop_waiting(key, now)?;
        self.recorder.shed += 1;
        self.reply_for(place.node, &job, (call, caller), CallOutcome::Refused, kernel);
        Some(EndedRequest { outcome: CallOutcome::Refused, ..ended })
    }

    /// Frees the places of cancelled requests at the front of the queue.
    fn drop_cancelled(&mut self, id: InstanceId, kernel: &mut Kernel) {
        let now = kernel.now();
        while let Some(key) =
            self.instances[id.index()].waiting.pop_front_if(|key| self.jobs[*key].is_cancelled(now))
        {
            let ended = self.drop_waiting(key, now);
            self.report_ended_requests(self.node_of(id), ended, kernel);
        }
    }

    /// Ends a request that has left the queue, without a response.
    fn drop_waiting(&mut self, key: JobKey, now: Instant) -> Option<EndedRequest> {
        let job = self.jobs.remove(key).expect("a request in a queue exists");
        let place = self.place(job.instance);
        let agent = &mut self.instances[job.instance.index()];
        agent.accepted.retain(|known| *known != key);
        agent.tally.failed += 1;
        let slot = agent.slot;
        self.host(place.node).memory.request_ends(slot);
        self.recorder.reasons.passed(place.service, job.passage(), now);
        EndedRequest::new(key, &job, place.agent, CallOutcome::TimedOut, now)
    }

    /// The node decides whether a request that it was just asked about is admitted; its first
    /// decision counts.
    pub(super) fn request_judged(
        &mut self,
        request: RequestId,
        admission: Admission,
        reason: Option<Reason>,
    ) {
        let key = JobKey::from(KeyData::from_ffi(request.0));
        if let Some(job) = self.jobs.get_mut(key).filter(|job| job.admission == Admission::Asked) {
            (job.admission, job.refused) = (admission, reason);
        }
    }

    /// A start-up question: is there an agent that takes requests?
    #[cold]
    fn respond_to_ping(
        &mut self,
        node: NodeId,
        from: NodeId,
        id: InstanceId,
        request: &Request,
        kernel: &mut Kernel,
    ) {
        if self.is_full(id) {
            return self.reject_request(node, from, request, Reason::QueueFull, kernel);
        }
        // A stuck process accepts the connection and says nothing.
        if !self.instances[id.index()].hangs() {
            self.reply(node, from, self.reply_to(request, CallOutcome::Ok), kernel);
        }
    }

    #[cold]
    pub(super) fn reject_request(
        &mut self,
        node: NodeId,
        from: NodeId,
        request: &Request,
        reason: Reason,
        kernel: &mut Kernel,
    ) {
        let blame = Some(Blame::new(self.service_of(request.agent), reason));
        // A sidecar accepts the connection in place of its replica, and responds with 503.
        let origin = match self.sidecar_of(request.agent) {
            Some(_) => hms_machine::Origin::Overload,
            None => hms_machine::Origin::of_refusal(reason),
        };
        let reply = Reply { blame, origin, ..self.reply_to(request, CallOutcome::Refused) };
        self.leave_sidecar(request.agent, (request.call, request.attempt), kernel);
        self.reply(node, from, reply, kernel);
    }

    pub(super) fn reply_to(&self, request: &Request, outcome: CallOutcome) -> Reply {
        let service = self.service_of(request.agent);
        Reply {
            call: request.call,
            attempt: request.attempt,
            losses: 0,
            service,
            trace: request.trace,
            outcome,
            origin: hms_machine::Origin::Callee,
            rejected: false,
            degraded: false,
            lost: false,
            held: Duration::ZERO,
            blame: None,
        }
    }

    /// Responds to the call for which a job was done.
    pub(super) fn reply_for(
        &mut self,
        node: NodeId,
        job: &Job,
        to: (CallKey, NodeId),
        outcome: CallOutcome,
        kernel: &mut Kernel,
    ) {
        let (call, caller) = to;
        let service = self.place(job.instance).service;
        let degraded = job.degraded;
        let lost = job.lost && outcome == CallOutcome::Error;
        let is_refusal = outcome == CallOutcome::Refused;
        let origin = match job.failed {
            _ if is_refusal => hms_machine::Origin::of_refusal(Reason::Unstated),
            true => hms_machine::Origin::Dependency,
            false => hms_machine::Origin::Callee,
        };
        let held = kernel.now() - job.arrived;
        // What ended the work of the service itself is not the fault of those that it had called.
        let blamed = if outcome == CallOutcome::Ok {
            job.degraded
        } else {
            job.failed && outcome == CallOutcome::Error
        };
        let refusal = is_refusal.then(|| Blame::new(service, Reason::Unstated));
        let blame = if blamed { job.blame } else { refusal };
        let reply = Reply {
            call,
            attempt: job.attempt,
            losses: 0,
            service,
            trace: job.trace,
            outcome,
            origin,
            rejected: false,
            degraded,
            lost,
            held,
            blame,
        };
        if self.attaches(node) && !matches!(outcome, CallOutcome::Reset | CallOutcome::TimedOut) {
            let response = Outgoing {
                agent: self.place(job.instance).agent,
                outcome,
                waited: job.taken.unwrap_or(kernel.now()) - job.arrived,
                elapsed: held,
                waiting: self.instances[job.instance.index()].waiting.len() as u32,
            };
            self.attach(node, &reply, response, kernel);
        }
        self.leave_sidecar(self.place(job.instance).agent, (call, job.attempt), kernel);
        self.reply(node, caller, reply, kernel);
    }

    pub(super) fn reply(&mut self, from: NodeId, to: NodeId, reply: Reply, kernel: &mut Kernel) {
        self.transmit(from, to, Payload::Reply(reply), kernel);
    }

    /// The process that worked on these is gone. With `reset` its host lives and closes the
    /// connections, so that callers notice at once.
    pub(super) fn reset_requests(
        &mut self,
        node: NodeId,
        mut accepted: Vec<JobKey>,
        reset: bool,
        kernel: &mut Kernel,
    ) -> Vec<EndedRequest> {
        // The node takes the oldest of the remaining requests to be those that had a worker.
        accepted
            .shared_sort_by_key(|key| self.jobs.get(*key).is_none_or(|job| job.released.is_none()));
        let mut ended = Vec::new();
        for key in accepted {
            let Some(job) = self.jobs.remove(key) else { continue };
            self.count_wasted_work(&job, kernel.now());
            let place = self.place(job.instance);
            if let Origin::Call { .. } = job.origin {
                self.recorder.reasons.passed(place.service, job.passage(), kernel.now());
            }
            let agent = place.agent;
            ended.extend(EndedRequest::new(key, &job, agent, CallOutcome::Reset, kernel.now()));
            if let Origin::Call { call, caller } = job.origin
                && reset
            {
                self.reply_for(node, &job, (call, caller), CallOutcome::Reset, kernel);
            }
        }
        ended
    }

    /// Informs the node which of the requests that it had admitted have ended.
    #[cold]
    pub(super) fn report_ended_requests(
        &mut self,
        node: NodeId,
        ended: impl IntoIterator<Item = EndedRequest>,
        kernel: &mut Kernel,
    ) {
        ended.into_iter().for_each(|ended| self.report_ended_request(node, ended, kernel));
    }

    pub(super) fn report_ended_request(
        &mut self,
        node: NodeId,
        ended: EndedRequest,
        kernel: &mut Kernel,
    ) {
        let EndedRequest { request, agent, outcome, waited, elapsed, without_worker } = ended;
        if self.is_external(agent) {
            return;
        }
        self.charge_call(node);
        self.drive(node, InputCost::Fixed, kernel, |machine, cx| {
            cx.set_time_without_worker(without_worker);
            machine.handle(Input::RequestEnded { request, agent, outcome, waited, elapsed }, cx)
        });
    }
}
