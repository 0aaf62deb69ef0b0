//! Drives the calls of clients and services: joins each [`CallMachine`] with the caller's node, the
//! network and the timers.
//!
//! A call is known by its *trace id*, a function of the client's request and of the place in the
//! call graph, so that every draw for it (delays, work, errors) is the same whatever the stack
//! does. Each attempt adds its ordinal, and the calls that it causes get trace ids of their own.
//! What a request asks for (which calls it needs, whether it writes or is cached) is drawn by its
//! *content id*, which no retry changes.

use hms_machine::{
    AgentId, CallId, CallOutcome, CallSource, Context, Duration, Input, Instant, Machine, NodeId,
    Origin, Priority, Reason, ServiceId,
};
use hms_scenario::model::CallPolicy;
use slotmap::{Key, KeyData};

use super::event::{CallKey, Event, InstanceId, JobKey, Payload, Reply, Request};
use super::fencing::Token;
use super::machines::InputCost;
use super::reasons::{Blame, ServiceTally, Stage};
use super::{Flow, Kernel, World};
use crate::call::{Attempt, AttemptEnding, CallMachine, CallSpec, Decision, Due};
use crate::kernel::TimerId;

/// What waits for the end of a call.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Caller {
    /// A client of a load; `client` is its number in a closed loop; clients of an open loop have no
    /// numbers.
    Client { load: u32, client: u32 },
    /// A request that needs another service.
    Job(JobKey),
    /// A process that has made an asynchronous call. No request waits for it.
    Async { instance: InstanceId, life: u32 },
    /// An agent that starts, or is probed for readiness, and needs another service.
    Startup { instance: InstanceId, life: u32 },
}

/// A call that is to be made.
#[derive(Clone, Debug)]
pub(crate) struct NewCall {
    /// The node of the caller.
    pub(super) node: NodeId,
    pub(super) caller: Caller,
    pub(super) service: ServiceId,
    /// Position among the operations of `service`.
    pub(super) operation: u32,
    /// Its failure degrades the response of its caller and does not fail it.
    pub(super) optional: bool,
    pub(super) policy: CallPolicy,
    pub(super) trace: u64,
    /// Stands for what is asked: unlike the trace id, it stays when a request further up is retried.
    pub(super) content: u64,
    /// The trace id of the client's request for which it is made.
    pub(super) root: u64,
    /// See [`Request::is_covered`].
    pub(super) is_covered: bool,
    pub(super) priority: Priority,
    /// When the caller gives up, true time.
    pub(super) deadline: Instant,
    /// Kills the process that works on it.
    pub(super) poison: bool,
    /// Of the primary that calls.
    pub(super) token: Option<Token>,
}

/// A call in progress.
#[derive(Clone, Debug)]
pub(crate) struct CallState {
    pub(super) machine: CallMachine<Trail>,
    /// The node of the caller.
    node: NodeId,
    pub(super) caller: Caller,
    /// Whether the caller has given up, and was told so, while the call goes on in a proxy.
    pub(super) is_abandoned: bool,
    pub(super) optional: bool,
    root: u64,
    is_covered: bool,
    poison: bool,
    token: Option<Token>,
    pub(super) started: Instant,
    /// Attempts that were sent; counted only while traffic is recorded.
    pub(super) attempts: u32,
    /// Whether the network lost the last attempt and all its hedged requests, or what was asked for
    /// them further down.
    pub(super) lost: bool,
    /// Why its last attempt has failed, or its response was a fallback response.
    pub(super) blame: Option<Blame>,
    /// Stands at [`CallMachine::timer`].
    pub(super) timer: TimerId,
}

/// What has happened to an attempt on its way. Only the records read it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Trail {
    /// The network lost its request or its reply.
    pub(super) lost: bool,
    /// If there is a response: how long the replica had the request.
    pub(super) held: Option<Duration>,
    /// Who is to blame, as far as the response says.
    pub(super) blame: Option<Blame>,
}

/// How a call ended for its caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The service itself has responded successfully.
    Succeeded,
    /// Succeeded with the help of a fallback response, here or further down.
    Degraded,
    /// Failed.
    Failed,
}

/// The trace id of the `index`-th call made for the request `parent` (the finaliser of SplitMix64:
/// Steele, Lea and Flood 2014).
#[inline]
pub fn child_trace(parent: u64, index: u64) -> u64 {
    let mut z = parent.wrapping_add((index + 1).wrapping_mul(0x9E37_79B9_7F4A_7C15));
    z = (z ^ z >> 30).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    z = (z ^ z >> 27).wrapping_mul(0x94D0_49BB_1331_11EB);
    z ^ z >> 31
}

/// The trace id of the `index`-th call that a server makes for one attempt of the call `parent`.
/// It differs between attempts, so that a retry does not repeat the errors and delays further down.
#[inline]
pub fn downstream_trace(parent: u64, attempt: u32, index: u64) -> u64 {
    child_trace(parent, u64::from(attempt) << 32 | index)
}

#[inline]
fn call_id(key: CallKey) -> CallId {
    CallId(key.data().as_ffi())
}

#[inline]
fn call_key(id: CallId) -> CallKey {
    CallKey::from(KeyData::from_ffi(id.0))
}

impl CallState {
    #[inline]
    pub(super) fn service(&self) -> ServiceId {
        self.machine.spec().service
    }

    /// Whether its attempts count as calls: the questions of an agent that starts do not.
    #[inline]
    pub(super) fn counts(&self) -> bool {
        !matches!(self.caller, Caller::Startup { .. })
    }
}

/// What ends an attempt: a response, or the lack of one.
#[derive(Clone, Copy, Debug)]
struct Response {
    outcome: CallOutcome,
    origin: Origin,
    /// The error has a status such as 403.
    rejected: bool,
    /// A fallback response stood in for some service further down.
    degraded: bool,
}

impl Response {
    fn none(outcome: CallOutcome) -> Self {
        Response { outcome, origin: Origin::Callee, rejected: false, degraded: false }
    }
}

impl<M: Machine> World<M> {
    #[inline(always)]
    pub(super) fn start_call(&mut self, call: NewCall, kernel: &mut Kernel) {
        let NewCall {
            node,
            caller,
            service,
            operation,
            optional,
            policy,
            trace,
            content,
            root,
            is_covered,
            priority,
            deadline,
            poison,
            token,
        } = call;
        let timer = kernel.new_timer();
        let started = kernel.now();
        if let Caller::Job(_) | Caller::Async { .. } = caller {
            self.recorder.request_log.begin(Flow::Service(service), started);
        }
        // A response after the end of its request saves nothing.
        let useful_until = match caller {
            Caller::Job(job) => deadline.min(self.jobs[job].deadline),
            Caller::Client { .. } | Caller::Async { .. } | Caller::Startup { .. } => deadline,
        };
        if poison || self.is_doomed_by_outage(service, trace, policy.retries, useful_until) {
            self.note_doomed(caller, service, started);
        }
        self.note_call_began(service, operation);
        let (source, replica) = match caller {
            Caller::Client { load, .. } => (CallSource::Load(load), None),
            Caller::Job(job) => self.source_of(self.jobs[job].instance),
            Caller::Async { instance, .. } | Caller::Startup { instance, .. } => {
                self.source_of(instance)
            }
        };
        if !matches!(caller, Caller::Startup { .. }) {
            self.control.call_began(service);
        }
        if let Some(traffic) = &mut self.recorder.traffic {
            traffic.counts(started, source, service).calls += 1;
        }
        let mut site = policy.site(source, operation);
        (site.replica, site.root) = (replica, root);
        site.outlives_caller = policy.proxy.keeps_abandoned;
        let node = match source {
            CallSource::Load(load) => {
                site.gateway = self.gateway_of(load as usize, trace);
                node
            }
            CallSource::Service(service) => self.shared_proxy_of(service).unwrap_or(node),
        };
        let machine = CallMachine::new(CallSpec {
            service,
            site,
            policy,
            trace,
            content,
            priority,
            started,
            deadline,
        });
        let key = self.calls.insert(CallState {
            machine,
            node,
            caller,
            is_abandoned: false,
            optional,
            root,
            is_covered,
            poison,
            token,
            started,
            attempts: 0,
            lost: false,
            blame: None,
            timer,
        });
        if let Some(tally) = self.tally_of(key) {
            tally.calls += 1;
            if let Caller::Async { .. } = caller {
                tally.async_calls += 1;
            }
        }
        self.ask_for_route(key, kernel);
    }

    /// The node of the proxy for all callers, if a service's calls go through one.
    fn shared_proxy_of(&self, service: ServiceId) -> Option<NodeId> {
        let shares = self.scenario.services[service.index()].server.deployment.shares_proxy;
        (shares && !self.scenario.loads.is_empty()).then(|| NodeId::from_index(self.hosts()))
    }

    /// The service and the replica whose process makes a call.
    fn source_of(&self, instance: InstanceId) -> (CallSource, Option<AgentId>) {
        let place = self.place(instance);
        (CallSource::Service(place.service), Some(place.agent))
    }

    /// The counts to which a call and its attempts are added; `None` if it began in the warm-up or
    /// does not count.
    pub(super) fn tally_of(&mut self, key: CallKey) -> Option<&mut ServiceTally> {
        let call = &self.calls[key];
        if call.counts() { self.recorder.reasons.tally(call.service(), call.started) } else { None }
    }

    /// Gives the caller's node an input about a call. Returns [`Context::failures_in_a_row`].
    #[inline(always)]
    fn feed_call_input(
        &mut self,
        key: CallKey,
        input: impl FnOnce(&mut Context<'_, M::Message>) -> Input<M::Message>,
        kernel: &mut Kernel,
    ) -> u32 {
        let call = &self.calls[key];
        let node = call.node;
        let site = call.machine.site(kernel.now(), &self.streams);
        self.charge_call(node);

        let mut failures_in_a_row = 0;
        self.drive(node, InputCost::Fixed, kernel, |machine, cx| {
            cx.set_call_site(site);
            machine.handle(input(cx), cx);
            failures_in_a_row = cx.failures_in_a_row();
        });
        failures_in_a_row
    }

    /// CPU time that the stack of a host spends on one step of a call or request; it is worked off
    /// with the next request on that host.
    pub(super) fn charge_call(&mut self, node: NodeId) {
        if let Some(host) = &mut self.nodes[node.index()].host {
            host.stack_debt += host.stack_cpu;
        }
    }

    /// Begins an attempt: asks the caller's node where to go.
    fn ask_for_route(&mut self, key: CallKey, kernel: &mut Kernel) {
        if self.connections.are_used {
            self.find_connection(key, kernel.now());
        }
        let call = &mut self.calls[key];
        let local_deadline = self.nodes[call.node.index()]
            .clock
            .monotonic_at(call.machine.spec().deadline, kernel.now());
        let Some(question) = call.machine.ask(call_id(key), kernel.now(), local_deadline) else {
            let service = call.service();
            call.blame.get_or_insert(Blame::new(service, Reason::Deadline));
            return self.end_call(key, Ending::Failed, kernel);
        };
        self.feed_call_input(key, |_| Input::Call(question), kernel);
        if let Some(not_sent) = self.calls.get(key).and_then(|call| call.machine.not_sent()) {
            self.count_not_sent(key, not_sent, kernel);
            self.take_next_step(key, kernel);
        }
    }

    /// The node has chosen a replica.
    #[inline(never)]
    pub(super) fn call_routed(
        &mut self,
        call: CallId,
        agent: AgentId,
        to: NodeId,
        kernel: &mut Kernel,
    ) {
        let key = call_key(call);
        let Some(call) = self.calls.get_mut(key) else { return };
        let not_waited = call.machine.queued_for(kernel.now());
        let Some(attempt) = call.machine.route(agent, to, kernel.now()) else { return };
        // This holds until the attempt, or one of its hedged requests, ends in another way.
        call.lost = true;
        if let Some(tally) = self.tally_of(key) {
            tally.take_back(Stage::Backoff, not_waited);
        }
        if self.connections.are_used {
            self.keep_connection(key, &attempt);
        }
        self.send_attempt(key, attempt, kernel);
    }

    /// The node sends a waiting call to another replica as well.
    #[cold]
    pub(super) fn call_hedged(
        &mut self,
        call: CallId,
        agent: AgentId,
        to: NodeId,
        kernel: &mut Kernel,
    ) {
        let key = call_key(call);
        if self.calls.get(key).is_some_and(|call| self.caller_waits(call.caller))
            && let Some(attempt) = self.calls[key].machine.hedge(agent, to, kernel.now())
        {
            self.send_attempt(key, attempt, kernel);
        }
    }

    /// The node decides how to go on with a call that it was just asked about or that has just
    /// failed.
    pub(super) fn call_decided(
        &mut self,
        call: CallId,
        decision: Decision,
        reason: Option<Reason>,
    ) {
        if let Some(call) = self.calls.get_mut(call_key(call)) {
            call.machine.decide(decision, reason);
        }
    }

    fn send_attempt(&mut self, key: CallKey, attempt: Attempt<Trail>, kernel: &mut Kernel) {
        if let Some(tally) = self.tally_of(key) {
            tally.retries += u64::from(attempt.is_retry());
            tally.hedges += u64::from(attempt.is_hedge());
        }
        let CallSpec { service, site, trace, content, priority, .. } =
            *self.calls[key].machine.spec();
        self.note_attempt_sent(service, attempt.agent);
        if let Some(traffic) = &mut self.recorder.traffic {
            traffic.counts(kernel.now(), site.caller, service).attempts += 1;
            self.calls[key].attempts += 1;
        }
        if self.is_hit_by_outage(service, trace, attempt.ordinal) {
            if let Some(trail) = self.calls[key].machine.note_mut(attempt.ordinal) {
                trail.blame = Some(Blame::new(service, Reason::Outage));
            }
            return self.end_attempt(
                key,
                attempt.ordinal,
                Response::none(CallOutcome::Refused),
                kernel,
            );
        }
        if self.fails_to_connect(key, &attempt, kernel.now()) {
            return self.set_call_timer(key, kernel);
        }
        let call = &self.calls[key];
        let request = Request {
            call: key,
            attempt: attempt.ordinal,
            losses: 0,
            agent: attempt.agent,
            operation: site.operation,
            trace,
            content,
            priority,
            // A callee may as well stop when this attempt is given up: nobody waits for its
            // response any more.
            left: attempt.due.saturating_since(attempt.sent),
            root: call.root,
            is_write: !call.machine.spec().policy.idempotent,
            is_covered: call.is_covered,
            poison: call.poison,
            token: call.token,
            ping: matches!(call.caller, Caller::Startup { .. }),
        };
        let from = call.node;
        self.set_call_timer(key, kernel);
        self.transmit(from, attempt.node, Payload::Request(request), kernel);
    }

    /// Whether the attempt will end at its connect timeout. A host that is paused, like a process
    /// that hangs, accepts connections.
    fn fails_to_connect(&mut self, key: CallKey, attempt: &Attempt<Trail>, now: Instant) -> bool {
        let call = &mut self.calls[key];
        if call.machine.spec().policy.connect_timeout.is_none() {
            return false;
        }
        let is_up = self.nodes[attempt.node.index()].machine.is_some();
        let is_cut_off = !self.network.reachable(now, call.node, attempt.node)
            || !self.network.reachable(now, attempt.node, call.node);
        if is_up && !is_cut_off {
            return false;
        }
        call.footprint(&mut self.recorder.footprint).is_unreachable = true;
        if !call.machine.cannot_connect(attempt.ordinal) {
            return false;
        }
        let blame =
            Blame::new(call.service(), if is_cut_off { Reason::Network } else { Reason::Down });
        if let Some(trail) = call.machine.note_mut(attempt.ordinal) {
            *trail = Trail { lost: is_cut_off, held: None, blame: Some(blame) };
        }
        true
    }

    pub(super) fn set_call_timer(&self, key: CallKey, kernel: &mut Kernel) {
        let call = &self.calls[key];
        match call.machine.timer() {
            Some(at) => kernel.set_timer(call.timer, at.max(kernel.now()), Event::Call(key)),
            None => kernel.cancel_timer(call.timer),
        };
    }

    pub(super) fn handle_reply(&mut self, reply: Reply, kernel: &mut Kernel) {
        let Some(trail) =
            self.calls.get_mut(reply.call).and_then(|call| call.machine.note_mut(reply.attempt))
        else {
            return;
        };
        // A response says what became of the attempt, whatever was lost before it.
        *trail = Trail { lost: reply.lost, held: Some(reply.held), blame: reply.blame };
        let Reply { outcome, origin, rejected, degraded, .. } = reply;
        let response = Response { outcome, origin, rejected, degraded };
        self.attachments.deliver(&reply);
        self.end_attempt(reply.call, reply.attempt, response, kernel);
    }

    /// The timer of a call: attempts are out of time, or the wait is over.
    #[inline(never)]
    pub(super) fn on_call_timer(&mut self, key: CallKey, kernel: &mut Kernel) {
        // A timer that fired while its host was paused, and was set anew by what the host heard
        // first when it resumed.
        let is_superseded =
            self.calls.get(key).is_some_and(|call| kernel.timer_deadline(call.timer).is_some());
        if is_superseded {
            return;
        }
        if self.calls.get_mut(key).is_some_and(|call| call.machine.outlive_caller(kernel.now())) {
            return self.abandon_call(key, kernel);
        }
        let due = |world: &Self, now| world.calls.get(key)?.machine.due(now);
        if due(self, kernel.now()) == Some(Due::Ask) {
            return self.ask_for_route(key, kernel);
        }
        while let Some(Due::End(ordinal, outcome)) = due(self, kernel.now()) {
            self.end_attempt(key, ordinal, Response::none(outcome), kernel);
        }
    }

    /// Informs the node that an attempt has ended, and goes on if no other is under way.
    fn end_attempt(&mut self, key: CallKey, ordinal: u32, response: Response, kernel: &mut Kernel) {
        let now = kernel.now();
        let Response { outcome, origin, rejected, degraded } = response;
        let attachment = self.attachments.arrived.take();
        let call = &mut self.calls[key];
        // A paused host learns of the end long after it.
        let local_deadline =
            self.nodes[call.node.index()].clock.monotonic_at(call.machine.spec().deadline, now);
        // To a proxy, a status such as 403 is a response like any other.
        let seen = if rejected { CallOutcome::Ok } else { outcome };
        let ending = AttemptEnding { call: call_id(key), ordinal, outcome: seen, origin };
        let destinations = call.machine.destinations();
        let Some((attempt, end)) = call.machine.end(ending, now, local_deadline) else { return };
        let is_in_time = now < call.machine.spec().deadline;
        call.footprint(&mut self.recorder.footprint).note_attempt(&end, is_in_time);
        for (agent, other) in destinations.into_iter().flatten() {
            if end.last || other == ordinal {
                self.note_attempt_over(agent);
                self.leave_sidecar(agent, (key, other), kernel);
            }
        }
        self.set_call_timer(key, kernel);
        self.count_attempt(key, &attempt, outcome, kernel);
        let input = |cx: &mut Context<'_, M::Message>| {
            cx.set_attachment(attachment);
            Input::CallEnded(end)
        };
        let failures_in_a_row = self.feed_call_input(key, input, kernel);
        let most = &mut self.recorder.footprint[end.service.index()].most_failures_in_a_row;
        *most = failures_in_a_row.max(*most);

        if outcome == CallOutcome::Ok {
            self.end_call(key, if degraded { Ending::Degraded } else { Ending::Succeeded }, kernel);
        } else if rejected {
            self.end_call(key, Ending::Failed, kernel);
        } else if end.last {
            let call = &mut self.calls[key];
            if let (Some(blame), Some(reason)) = (&mut call.blame, call.machine.stopped_by()) {
                blame.stopped = Some(reason);
            }
            self.take_next_step(key, kernel);
        }
    }

    /// The network has lost the request or the reply of an attempt.
    #[cold]
    pub(super) fn mark_attempt_lost(&mut self, key: CallKey, ordinal: u32) {
        if let Some(trail) = self.calls.get_mut(key).and_then(|call| call.machine.note_mut(ordinal))
        {
            trail.lost = true;
        }
    }

    /// Until when the caller waits for the response to an attempt; `None` if it has stopped
    /// waiting.
    pub(super) fn awaited_until(&self, key: CallKey, ordinal: u32) -> Option<Instant> {
        let call = self
            .calls
            .get(key)
            .filter(|call| call.is_abandoned || self.caller_waits(call.caller))?;
        call.machine.under_way(ordinal).map(|attempt| attempt.due)
    }

    pub(super) fn caller_node(&self, key: CallKey) -> Option<NodeId> {
        self.calls.get(key).map(|call| call.node)
    }
}
