//! Requests that an agent works on: a worker and the processor, the wait, calls to other services,
//! the journal, the reply. How they are admitted is in [`super::requests`].
//!
//! A service that cancels does so when the attempt times out, not when its caller crashes or a
//! hedged request wins. It finishes the CPU work that it has begun. An operation that leads to a
//! write fails only after its calls; others fail before them.

use hms_machine::{
    Bytes, CallOutcome, Component, Duration, Exit, Instant, Machine, NodeId, Priority, Purpose,
    Reason,
};
use hms_scenario::model::{Abandoned, CacheStep, Call, CallMode, Sync};

use super::agents::Instance;
use super::caches::CachedRead;
use super::calls::{Caller, Ending, NewCall, child_trace, downstream_trace};
use super::event::{CallKey, DiskTag, Event, InstanceId, JobKey, Request, Task};
use super::fencing::Token;
use super::reasons::{Blame, Passage};
use super::requests::{Admission, EndedRequest};
use super::{Kernel, TraceKind, World};
use crate::cluster::disk::{DiskOutcome, OperationKind};
use crate::cluster::usage::Class;
use crate::faults::FaultId;

/// CPU time of a request, by trace id and attempt.
pub const WORK: Purpose = Purpose::named("service/work");
/// Time that a request waits without using the CPU, by trace id and attempt.
pub const WAIT: Purpose = Purpose::named("service/wait");
/// Whether the work fails, by trace id and attempt.
pub const ERRORS: Purpose = Purpose::named("service/errors");
/// Whether a call is made, by content id and position of the call.
pub const CALLS: Purpose = Purpose::named("service/calls");
/// Whether a request appends to the journal, by content id.
pub const WRITES: Purpose = Purpose::named("service/writes");

/// A request at an agent.
#[derive(Clone, Debug)]
pub(crate) struct Job {
    pub(super) instance: InstanceId,
    pub(super) origin: Origin,
    /// Which attempt of its call it is: the ordinal of its draws.
    pub(super) attempt: u32,
    pub(super) trace: u64,
    /// Stands for what is asked: unlike the trace id, it stays when a request further up is retried.
    pub(super) content: u64,
    /// Names the client's request for which it is made.
    pub(super) root: u64,
    is_write: bool,
    /// Whether its operation, or one for which it is made, is stated to be idempotent.
    is_covered: bool,
    /// What becomes of it after `deadline`.
    pub(super) abandoned: Abandoned,
    /// Its work has failed, which its caller learns only after its calls.
    fails_late: bool,
    /// Index into the operations of its service.
    operation: usize,
    poison: bool,
    /// Of the primary that has called.
    pub(super) caller_token: Option<Token>,
    /// Of its own replica when it arrived, if that is a primary.
    pub(super) token: Option<Token>,
    priority: Priority,
    /// When its caller gives up, as far as its own node can know: the time that the way took is not
    /// in it.
    pub(super) deadline: Instant,
    pub(super) arrived: Instant,
    pub(super) admission: Admission,
    /// Why the node has shed it, if it said so.
    pub(super) refused: Option<Reason>,
    /// When a worker took it up.
    pub(super) taken: Option<Instant>,
    /// See [`hms_machine::Context::set_releases_worker`].
    pub(super) releases_worker: bool,
    /// When it released its worker to wait for state replicas.
    pub(super) released: Option<Instant>,
    /// The CPU limit of its replica does not let its work end before this.
    throttled_until: Instant,
    /// CPU time of its work on its host, if an autoscaler or a controller measures that.
    cpu: Duration,
    /// How long it waits after its work.
    wait: Duration,
    /// When its work and its wait were over.
    worked: Option<Instant>,
    /// When the services that it calls had responded.
    called: Option<Instant>,
    /// The next of its operation's calls, and how many of it have been made.
    next_call: (usize, u32),
    /// Calls made so far: numbers the children's trace ids.
    children: u64,
    outstanding: u32,
    pub(super) read: CachedRead,
    /// Its calls are being started. One that ends at once must not start the next ones itself.
    is_calling: bool,
    /// One of its calls has failed.
    pub(super) failed: bool,
    /// Every call that failed did so because the network lost something.
    pub(super) lost: bool,
    /// A fallback response stood in for one of its calls, or an optional call has failed.
    pub(super) degraded: bool,
    /// Who is to blame for the first of its calls that failed, or else for the first that got a
    /// fallback response.
    pub(super) blame: Option<Blame>,
    /// Stack time that its work includes.
    debt: Duration,
    /// Serial of its journal entry, once it is handed over to the disk.
    entry: u64,
    /// Entries in the journal up to that one, once it is written.
    pub(super) position: u64,
}

/// What a job is done for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Origin {
    /// For a call from this node.
    Call { call: CallKey, caller: NodeId },
    /// For a probe by the agent's own node.
    Probe,
}

impl Job {
    #[inline]
    pub(super) fn new(
        instance: InstanceId,
        origin: Origin,
        request: &Request,
        now: Instant,
    ) -> Self {
        Job {
            instance,
            origin,
            attempt: request.attempt,
            trace: request.trace,
            content: request.content,
            root: request.root,
            is_write: request.is_write && !request.is_covered,
            is_covered: request.is_covered,
            abandoned: Abandoned::Deadline,
            fails_late: false,
            operation: request.operation as usize,
            poison: request.poison,
            caller_token: request.token,
            token: None,
            priority: request.priority,
            deadline: now.saturating_add(request.left),
            arrived: now,
            admission: Admission::Asked,
            refused: None,
            taken: None,
            releases_worker: false,
            released: None,
            throttled_until: now,
            cpu: Duration::ZERO,
            wait: Duration::ZERO,
            worked: None,
            called: None,
            next_call: (0, 0),
            children: 0,
            outstanding: 0,
            read: CachedRead::Idle,
            is_calling: false,
            failed: false,
            lost: false,
            degraded: false,
            blame: None,
            debt: Duration::ZERO,
            entry: 0,
            position: 0,
        }
    }

    /// Counts a call of this request as made, and describes it.
    #[inline]
    fn make_call(
        &mut self,
        key: JobKey,
        instance: &Instance,
        call: &Call,
        now: Instant,
    ) -> NewCall {
        let (caller, deadline) = match call.mode {
            CallMode::Async => (
                Caller::Async { instance: self.instance, life: instance.life },
                call.policy.deadline_without_request(now),
            ),
            CallMode::Required | CallMode::Optional => {
                self.outstanding += 1;
                (Caller::Job(key), call.policy.deadline_within(now, self.deadline, self.abandoned))
            }
        };
        let trace = downstream_trace(self.trace, self.attempt, self.children);
        let content = child_trace(self.content, self.children);
        self.children += 1;
        NewCall {
            node: instance.place.node,
            caller,
            service: call.service,
            operation: call.operation as u32,
            optional: call.mode == CallMode::Optional,
            policy: call.policy.clone(),
            trace,
            content,
            root: self.root,
            is_covered: self.is_covered,
            priority: self.priority,
            deadline,
            poison: false,
            token: self.token,
        }
    }

    #[inline]
    pub(super) fn is_cancelled(&self, now: Instant) -> bool {
        self.abandoned == Abandoned::Cancel && self.deadline <= now
    }

    #[inline]
    pub(super) fn passage(&self) -> Passage {
        Passage {
            arrived: self.arrived,
            taken: self.taken,
            worked: self.worked,
            called: self.called,
        }
    }
}

impl<M: Machine> World<M> {
    /// A worker takes the request up.
    pub(super) fn work(&mut self, key: JobKey, kernel: &mut Kernel) {
        self.begin_harm(self.jobs[key].instance, kernel.now());
        let now = kernel.now();
        let work = self.draw_times(key, now);
        let job = &self.jobs[key];
        let place = self.place(job.instance);
        let probe = matches!(job.origin, Origin::Probe);
        let host = self.host(place.node);
        let debt = std::mem::take(&mut host.stack_debt);
        // The cost of a probe counts as the stack's, although an agent does the work.
        let class = if probe { Class::Stack } else { Class::Service };
        host.cpu.submit(now, Task::Job(key), work.saturating_add(debt), class);
        if probe {
            // A heavy tail can yield centuries of work.
            let spent = &mut self.recorder.stack_cpu_by[Component::Health.index()];
            *spent = spent.saturating_add(work.min(self.scenario.run.duration));
        }
        let job = &mut self.jobs[key];
        job.debt = debt;
        job.taken = Some(now);
        self.rearm_cpu(place.node, kernel);
    }

    /// Draws the work and the wait of a request that is taken up now, and claims the work from the
    /// CPU limit. Returns the work.
    fn draw_times(&mut self, key: JobKey, now: Instant) -> Duration {
        let Job { instance: id, operation, trace, attempt, .. } = self.jobs[key];
        let place = self.place(id);
        let in_burst = self.burst_wait(place.agent, trace, attempt, now);
        let service = &self.scenario.services[place.service.index()];
        let operation = &service.operations[operation];
        let instance = &mut self.instances[id.index()];
        let draw = |purpose| self.streams.draw(purpose, trace, u64::from(attempt));
        let mut work = operation.work.duration_from(draw(WORK));
        let mut wait =
            operation.wait.as_ref().map_or(Duration::ZERO, |wait| wait.duration_from(draw(WAIT)));
        if !instance.faults.regressions.is_empty() {
            let factor = instance.faults.work_factor();
            (work, wait) = (work.mul_f64(factor), wait.mul_f64(factor));
        }
        let job = &mut self.jobs[key];
        job.wait = wait.saturating_add(in_burst);
        let on_host = || work.mul_f64(1.0 / self.scenario.cluster.hosts[place.node.index()].speed);
        if service.autoscaler.is_some() || self.control.is_measuring() {
            job.cpu = on_host();
        }
        if let Some(cores) = service.cpu_limit {
            job.throttled_until = instance.quota.claim(now, on_host(), cores);
        }
        work
    }

    /// The processor has done the work of a request. It still holds its worker while it is
    /// throttled or waits.
    pub(super) fn job_computed(&mut self, key: JobKey, kernel: &mut Kernel) {
        let Some(job) = self.jobs.get_mut(key) else { return };
        let id = job.instance;
        let mut resumes = job.throttled_until.max(kernel.now()).saturating_add(job.wait);
        if job.is_cancelled(resumes) {
            resumes = job.deadline;
        }
        if !job.cpu.is_zero() {
            let agent = &mut self.agents[self.instances[id.index()].place.agent.index()];
            agent.cpu_used = agent.cpu_used.saturating_add(job.cpu);
        }
        let debt = std::mem::take(&mut job.debt);
        // What a probe works off is counted with the stack already.
        if !debt.is_zero() && !matches!(job.origin, Origin::Probe) {
            let node = self.node_of(id);
            let speed = self.scenario.cluster.hosts[node.index()].speed;
            self.host(node).stack_in_service += debt.mul_f64(1.0 / speed);
        }
        if resumes > kernel.now() {
            kernel.schedule_at(resumes, Event::Waited(key));
        } else {
            self.job_worked(key, kernel);
        }
    }

    /// The work and the wait of a request are over.
    pub(super) fn job_worked(&mut self, key: JobKey, kernel: &mut Kernel) {
        let Some(job) = self.jobs.get(key) else { return };
        let id = job.instance;
        if job.worked.is_some() {
            return self.call_dependencies(key, kernel);
        }
        let poison = job.poison;
        if poison {
            self.recorder.harm.kill(kernel.now(), self.place(id).agent, self.jobs[key].trace);
            return self.end_process(id, Exit::Abnormal, None, true, kernel);
        }
        let agent = &mut self.instances[id.index()];
        if agent.hangs() {
            agent.stuck.push(key);
            return;
        }
        self.jobs[key].worked = Some(kernel.now());
        if self.jobs[key].is_cancelled(kernel.now()) {
            return self.finish(key, CallOutcome::TimedOut, kernel);
        }
        if self.jobs[key].is_write {
            self.note_write(key, kernel.now());
        }
        let operations = &self.scenario.services[self.place(id).service.index()].operations;
        let job = &mut self.jobs[key];
        job.is_covered |= operations[job.operation].is_stated_idempotent;
        if self.work_fails(key) {
            // The unfavourable case for a retry: the writes further down have been executed.
            let service = self.place(id).service;
            let job = &mut self.jobs[key];
            job.fails_late = matches!(job.origin, Origin::Call { .. })
                && self.writes.operations.contains(&(service, job.operation));
            if !job.fails_late {
                return self.finish(key, CallOutcome::Error, kernel);
            }
        } else if self.is_fenced_off(key) {
            return self.finish(key, CallOutcome::Error, kernel);
        }
        match self.jobs[key].origin {
            Origin::Call { .. } => self.call_dependencies(key, kernel),
            Origin::Probe => self.finish(key, CallOutcome::Ok, kernel),
        }
    }

    /// Whether the work fails, by itself or by a fault; each reason has a draw of its own.
    fn work_fails(&self, key: JobKey) -> bool {
        let job = &self.jobs[key];
        let agent = &self.instances[job.instance.index()];
        let errors = self.scenario.services[self.place(job.instance).service.index()].operations
            [job.operation]
            .errors;
        let chance = |purpose: Purpose, share| {
            self.streams.draw(purpose, job.trace, u64::from(job.attempt)).chance(share)
        };
        let by_fault =
            |fault: FaultId, share| chance(ERRORS.part(self.schedule.get(fault).key), share);
        let faults = &agent.faults;
        (!errors.is_zero() && chance(ERRORS, errors))
            || faults.gray.iter().any(|(fault, share)| by_fault(*fault, *share))
            || faults.regressions.iter().any(|(fault, _, share)| by_fault(*fault, *share))
    }

    /// Makes the next call or the calls of the next stage, or goes on to the journal when there are
    /// none left.
    fn call_dependencies(&mut self, key: JobKey, kernel: &mut Kernel) {
        let job = &mut self.jobs[key];
        job.is_calling = true;
        let place = &self.instances[job.instance.index()].place;
        let (service, node) = (place.service, place.node);
        let operation = job.operation;
        let mut stage = None;
        loop {
            // A call may have ended at once, and the process with it.
            let Some(job) = self.jobs.get_mut(key) else { return };
            let (index, made) = job.next_call;
            let scenario = self.overridden.at(node).unwrap_or(&self.scenario);
            let calls = &scenario.services[service.index()].operations[operation].calls;
            let Some(call) = calls.get(index) else { break };
            let is_same_stage = stage.is_some() && stage == call.stage;
            if !is_same_stage && (job.outstanding > 0 || job.failed) {
                break;
            }
            stage = call.stage;
            let content = job.content;
            let happens = |chance| self.streams.chance(CALLS, content, index as u64, chance);
            let mut wanted = made < call.count
                && if call.cache_step == Some(CacheStep::Fill) {
                    job.read != CachedRead::Idle
                } else {
                    made > 0 || happens(call.chance)
                };
            if let Some(chance) = self.control.dimmed(call)
                && wanted
                && made == 0
                && !happens(chance)
            {
                // The response lacks a part, as if the call had failed.
                job.blame.get_or_insert(Blame::new(call.service, Reason::Dimmed));
                job.degraded = true;
                wanted = false;
            }
            if wanted {
                if call.cache_step == Some(CacheStep::Lookup) {
                    job.read = CachedRead::Asking;
                }
                job.next_call = (index, made + 1);
                let instance = &self.instances[job.instance.index()];
                let new_call = job.make_call(key, instance, call, kernel.now());
                self.start_call(new_call, kernel);
            } else {
                // The ids of later calls must not depend on a hit, which a stack can influence.
                job.children += u64::from(made == 0 && call.cache_step == Some(CacheStep::Fill));
                job.next_call = (index + 1, 0);
            }
        }
        let job = &mut self.jobs[key];
        job.is_calling = false;
        if job.outstanding == 0 {
            self.calls_done(key, kernel);
        }
    }

    /// A call made for a request has ended. If it has not succeeded: whether because of the
    /// network, and who is to blame.
    pub(super) fn job_call_ended(
        &mut self,
        key: JobKey,
        ending: Ending,
        (lost, blame): (bool, Blame),
        kernel: &mut Kernel,
    ) {
        let Some(job) = self.jobs.get_mut(key) else { return };
        job.outstanding -= 1;
        let first = match ending {
            Ending::Succeeded => false,
            Ending::Degraded => !job.failed && !job.degraded,
            Ending::Failed => !job.failed,
        };
        if first {
            job.blame = Some(blame);
        }
        if ending == Ending::Failed {
            job.lost = lost && (job.lost || !job.failed);
            job.failed = true;
        }
        if ending == Ending::Degraded {
            job.degraded = true;
        }
        let is_due = job.outstanding == 0 && !job.is_calling;
        // A shared proxy goes on while the host of its caller is paused.
        if is_due && !(self.paused > 0 && self.postpone(Event::Waited(key))) {
            self.call_dependencies(key, kernel);
        }
    }

    fn calls_done(&mut self, key: JobKey, kernel: &mut Kernel) {
        let job = &self.jobs[key];
        if job.failed || job.fails_late {
            return self.finish(key, CallOutcome::Error, kernel);
        }
        let id = job.instance;
        let place = self.place(id);
        self.jobs[key].called = Some(kernel.now());
        let job = &self.jobs[key];
        let writes = self.scenario.services[place.service.index()]
            .journal
            .as_ref()
            .filter(|journal| self.streams.chance(WRITES, job.content, 0, journal.writes));
        let Some(journal) = writes else { return self.finish(key, CallOutcome::Ok, kernel) };
        let service = &self.scenario.services[place.service.index()];
        let most = service.workers as usize + service.queue as usize;
        if job.releases_worker && self.instances[id.index()].replicating.waiting_writes() >= most {
            // Its state replicas are at fault, so callers must not eject it: it still serves reads.
            let job = &mut self.jobs[key];
            (job.failed, job.blame) = (true, Some(Blame::new(place.service, Reason::Error)));
            return self.finish(key, CallOutcome::Error, kernel);
        }
        let bytes = journal.entry;
        let entry = self.agents[place.agent.index()].ledger.hand_out();
        self.jobs[key].entry = entry;
        self.instances[id.index()].state.write(entry);
        let tag = DiskTag::EntryWrite { instance: id, job: key };
        self.submit_disk(place.node, OperationKind::Write(bytes), Class::Service, tag, kernel);
    }

    /// A journal entry is in the cache of the operating system, or could not be written.
    pub(super) fn entry_written(
        &mut self,
        id: InstanceId,
        key: JobKey,
        result: DiskOutcome,
        kernel: &mut Kernel,
    ) {
        let place = self.place(id);
        self.instances[id.index()].state.written(result);
        // The process that asked may have died; the operating system has written for it all the
        // same.
        if !self.jobs.contains_key(key) {
            return;
        }
        if !result.acknowledged() {
            return self.finish(key, CallOutcome::Error, kernel);
        }
        self.jobs[key].position = self.instances[id.index()].state.history().len();
        self.continue_replication(id, kernel);
        let sync = self.scenario.services[place.service.index()]
            .journal
            .as_ref()
            .map(|journal| journal.sync);
        match sync {
            Some(Sync::Always) => {
                let tag = DiskTag::EntrySync { instance: id, job: Some(key) };
                self.submit_disk(place.node, OperationKind::Sync, Class::Service, tag, kernel);
            }
            Some(Sync::Every(_) | Sync::Never) | None => self.acknowledge(key, kernel),
        }
    }

    /// Journal entries are on the medium, or the flush has failed.
    pub(super) fn entries_synced(
        &mut self,
        id: InstanceId,
        job: Option<JobKey>,
        result: DiskOutcome,
        kernel: &mut Kernel,
    ) {
        self.instances[id.index()].state.synced(result);
        let Some(key) = job.filter(|key| self.jobs.contains_key(*key)) else { return };
        if result.acknowledged() {
            self.acknowledge(key, kernel)
        } else {
            self.finish(key, CallOutcome::Error, kernel)
        }
    }

    /// The local disk has an entry as it should; responds to the caller if state replicas elsewhere
    /// need not be waited for.
    fn acknowledge(&mut self, key: JobKey, kernel: &mut Kernel) {
        if !self.waits_for_replication(key, kernel) {
            self.acknowledged(key, kernel);
        } else if self.jobs[key].releases_worker {
            self.release_worker(key, kernel);
        }
    }

    /// Gives the worker of a request that waits for state replicas to the next request.
    fn release_worker(&mut self, key: JobKey, kernel: &mut Kernel) {
        let job = &mut self.jobs[key];
        job.released = Some(kernel.now());
        let id = job.instance;
        let mut dropped = Vec::new();
        if let Some(next) = self.pass_on_worker(id, &mut dropped, kernel) {
            self.work(next, kernel);
        }
        if !dropped.is_empty() {
            self.report_ended_requests(self.node_of(id), dropped, kernel);
        }
    }

    /// A worker has become free. Returns the request that it takes up.
    #[inline]
    fn pass_on_worker(
        &mut self,
        id: InstanceId,
        dropped: &mut Vec<EndedRequest>,
        kernel: &mut Kernel,
    ) -> Option<JobKey> {
        let next = self.next_waiting(id, dropped, kernel);
        if next.is_none() {
            self.instances[id.index()].busy -= 1;
        }
        self.answer_checks(id, next, kernel);
        next
    }

    pub(super) fn acknowledged(&mut self, key: JobKey, kernel: &mut Kernel) {
        // An entry that was confirmed with it may have used up the memory of the process.
        let Some(job) = self.jobs.get(key) else { return };
        let agent = self.place(job.instance).agent;
        self.agents[agent.index()].ledger.acknowledge(job.entry);
        self.finish(key, CallOutcome::Ok, kernel);
    }

    /// Responds to a request and frees its worker for the next one.
    pub(super) fn finish(&mut self, key: JobKey, outcome: CallOutcome, kernel: &mut Kernel) {
        let Some(job) = self.jobs.remove(key) else { return };
        self.count_wasted_work(&job, kernel.now());
        let place = self.place(job.instance);
        let agent = &mut self.instances[job.instance.index()];
        if let Some(position) = agent.accepted.iter().position(|known| *known == key) {
            agent.accepted.swap_remove(position);
        }
        let ok = outcome == CallOutcome::Ok;
        let asked = matches!(job.origin, Origin::Call { .. });
        if asked {
            self.recorder.reasons.passed(place.service, job.passage(), kernel.now());
        }
        let first = asked && ok && !agent.served;
        agent.served |= first;
        agent.tally.succeeded += u64::from(asked && ok);
        agent.tally.failed += u64::from(asked && !ok);
        let slot = agent.slot;
        let mut dropped = Vec::new();
        let next = match job.released {
            None => self.pass_on_worker(job.instance, &mut dropped, kernel),
            Some(_) => None,
        };
        if first {
            self.record(kernel, TraceKind::AgentServed { agent: place.agent, node: place.node });
        }
        match job.origin {
            Origin::Call { call, caller } => {
                self.reply_for(place.node, &job, (call, caller), outcome, kernel)
            }
            Origin::Probe => self.work_probed(job.instance, &job, outcome, kernel),
        }
        let growth = self.scenario.services[place.service.index()].memory.growth;
        self.host(place.node).memory.request_ends(slot);
        if let Some(next) = next {
            self.work(next, kernel);
        }
        if growth > Bytes::ZERO {
            self.on_memory_timer(place.node, kernel);
        }
        self.stop_if_idle(job.instance, kernel);
        if let Some(ended) = EndedRequest::new(key, &job, place.agent, outcome, kernel.now()) {
            self.report_ended_request(place.node, ended, kernel);
        }
        if !dropped.is_empty() {
            self.report_ended_requests(place.node, dropped, kernel);
        }
    }

    /// A stuck process runs on: what waited for it goes on.
    pub(super) fn resume_stuck_process(&mut self, id: InstanceId, kernel: &mut Kernel) {
        for job in std::mem::take(&mut self.instances[id.index()].stuck) {
            self.job_worked(job, kernel);
        }
        self.answer_stuck_probes(id, kernel);
        self.resume_startup(id, kernel);
        self.answer_checks(id, None, kernel);
        self.stop_if_idle(id, kernel);
    }
}
