//! The interface between a node's software and the driver that runs it.
//!
//! The driver passes in [`Input`]s. The machine responds by appending [`Effect`]s to a reused
//! buffer, and says when it wants to be woken. It holds no socket, file, thread or clock, so the
//! same machine runs in the simulator and under real IO (the sans-IO style of quinn-proto and
//! str0m).
//!
//! Contract:
//! - Effects of one `handle` take place in order. A message that depends on durable state is sent
//!   only on [`Input::Persisted`].
//! - A crash drops the machine and every effect in flight; a restart makes a new one with
//!   [`Machine::boot`] from what the disk still holds.
//! - All instants a machine sees are readings of its node's own clock.

use std::fmt::Debug;
use std::sync::Arc;

use crate::change::{ChangeId, Instruction, Notice};
use crate::planning::{Briefing, Plan};
use crate::scripting::{Attachment, Dequeued, Outgoing, ScriptLog};
use crate::{
    AgentEvent, AgentId, Alert, Bytes, Call, CallEnd, CallId, CallOutcome, CallSite, Component,
    ConsensusEvent, Directory, Draw, Duration, FallbackResponse, Instant, NodeId, Probe, Purpose,
    Reading, Reason, Record, Replication, Request, RequestId, StackFault, StateSource, Streams,
};

/// The software of one node: a state machine without IO.
pub trait Machine: Clone {
    /// Its messages to its peers.
    type Message: Message;
    /// What it is configured with; shared by all nodes of a run.
    type Configuration: Clone;

    /// The machine as it is right after the start of the node. [`Input::Booted`] is the first input
    /// it gets.
    fn boot(configuration: &Self::Configuration, boot: Boot) -> Self;

    /// Takes one input and appends effects to `cx`.
    fn handle(&mut self, input: Input<Self::Message>, cx: &mut Context<'_, Self::Message>);

    /// When to deliver [`Input::Timeout`], as a reading of the node's monotonic clock; a wake-up
    /// that is no longer needed does no harm.
    fn deadline(&self) -> Option<Instant>;

    /// The operator has added, drained or removed a host ([`Directory::changes`]), or a control
    /// plane a replica or a [pod](Directory::pods). [`Machine::deadline`] is asked again afterwards.
    fn redeploy(&mut self, _directory: &Arc<Directory>, _now: Instant) {}

    /// Whether the probes of a local agent report it as ready; `None` if it has none.
    fn readiness(&self, _agent: AgentId) -> Option<bool> {
        None
    }

    /// The cluster has been set up, and measurement is about to begin. The machine forgets the
    /// calls that failed because replicas were not ready yet: the run is to show a cluster that has
    /// been up for a long time.
    fn cluster_started(&mut self) {}

    /// Takes an instruction of the operator's tools, as [`Machine::handle`] takes an input.
    fn instruct(&mut self, _instruction: &Instruction, _cx: &mut Context<'_, Self::Message>) {}

    /// What goes with the machine's [request for a plan](Notice::Plan), while it awaits the answer.
    fn briefing(&self) -> Option<&Briefing> {
        None
    }

    /// Takes that answer, as [`Machine::handle`] takes an input.
    fn take_plan(&mut self, plan: &Plan, cx: &mut Context<'_, Self::Message>) {
        self.instruct(&Instruction::Planned(plan.proposal.clone()), cx);
    }

    /// Whether the driver has to call [`Machine::dequeue`].
    fn manages_queues(&self) -> bool {
        false
    }

    /// Whether a worker takes up a request that has waited. If not, its caller gets a refusal.
    fn dequeue(&mut self, _request: Dequeued, _cx: &mut Context<'_, Self::Message>) -> bool {
        true
    }

    /// Whether the driver has to call [`Machine::attach`].
    fn attaches(&self) -> bool {
        false
    }

    /// What a response of a local agent carries to its caller's [`Context::attachment`]. A request
    /// that has timed out or was reset has no such response.
    fn attach(
        &mut self,
        _response: Outgoing,
        _cx: &mut Context<'_, Self::Message>,
    ) -> Option<Attachment> {
        None
    }

    /// The release of the services' own configuration that agents load when they start here; 0 is
    /// the installed one.
    fn release(&self) -> u32 {
        0
    }

    /// The fencing token of a local agent that is sure to be the primary of its service
    /// ([`Directory::leases`]) at this reading of the monotonic clock. A later primary has a
    /// greater one. Without a token, such an agent refuses requests.
    fn fencing_token(&self, _agent: AgentId, _now: Instant) -> Option<u64> {
        None
    }

    /// From now on exactly these faults are injected into the machine itself. [`Machine::deadline`]
    /// is asked again afterwards.
    fn impair(&mut self, _faults: &[StackFault], _now: Instant) {}

    /// The prefix of the earlier records that `record` replaces, if it does. The driver deletes
    /// them once `record` is durable.
    fn replaces(_record: &[u8]) -> Option<&'static [u8]> {
        None
    }
}

/// A message between machines.
pub trait Message: Clone + Debug {
    /// Size on the wire, headers included.
    fn bytes(&self) -> Bytes;

    /// The component of the stack that sends it; its bytes are counted there.
    fn component(&self) -> Component;

    /// Whether it goes to or comes from the configuration store.
    fn is_about_configuration(&self) -> bool {
        false
    }

    /// The change that it rolls out.
    fn change(&self) -> Option<ChangeId> {
        None
    }

    /// Whether it carries metrics, whose part in the cost of monitoring is also counted on its own.
    fn carries_metrics(&self) -> bool {
        false
    }
}

/// What a node knows when it starts.
#[derive(Clone, Debug)]
pub struct Boot {
    /// The id of the node.
    pub node: NodeId,
    /// The deployment, as every node reads it from its configuration.
    pub directory: Arc<Directory>,
    /// Intact records that earlier incarnations persisted, oldest first.
    pub records: Vec<Vec<u8>>,
    /// Whether the disk has lost records: those after `records` are damaged, or the disk was
    /// replaced since the node was set up. A record that was being written when the node went down
    /// is not lost.
    pub lost: bool,
    /// Reading of the node's monotonic clock.
    pub now: Instant,
}

/// An input of a machine.
#[derive(Clone, Debug)]
pub enum Input<M> {
    /// The node has started.
    Booted,
    /// A message from a peer.
    Message {
        /// The sender.
        from: NodeId,
        /// The message.
        message: M,
    },
    /// [`Machine::deadline`] has been reached.
    Timeout,
    /// The record persisted under this token is durable.
    Persisted {
        /// As given to [`Context::persist`].
        token: u64,
    },
    /// The record could not be written.
    PersistFailed {
        /// As given to [`Context::persist`].
        token: u64,
    },
    /// Something happened to a local agent that the node's operating system reports.
    Agent {
        /// The agent.
        agent: AgentId,
        /// What happened.
        event: AgentEvent,
    },
    /// A local agent, or a client behind this ingress node, wants to call a service: respond with
    /// [`Context::route`] or [`Context::refuse`].
    Call(Call),
    /// An attempt that was routed has ended. [`Context::retry`], [`Context::give_up`] and
    /// [`Context::fall_back`] overrule what the caller would do by itself (its own retries, or
    /// none).
    CallEnded(CallEnd),
    /// A request has reached a local agent that is ready: respond with [`Context::admit`] or
    /// [`Context::shed`]; silence admits.
    Request(Request),
    /// A request that was admitted has ended.
    RequestEnded {
        /// The request.
        request: RequestId,
        /// The agent that worked on it.
        agent: AgentId,
        /// How it went. `Reset`: the process of its agent has ended.
        outcome: CallOutcome,
        /// From admission until a worker took it up.
        waited: Duration,
        /// From admission to end.
        elapsed: Duration,
    },
    /// The response to [`Context::measure`].
    Measured(Arc<Reading>),
}

/// An output of a machine.
#[derive(Clone, Debug)]
pub enum Effect<M> {
    /// See [`Context::send`].
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: M,
    },
    /// See [`Context::persist`].
    Persist {
        /// The content.
        record: Vec<u8>,
        /// Comes back when durable.
        token: u64,
    },
    /// See [`Context::start`].
    Start {
        /// The agent.
        agent: AgentId,
        /// Where its state comes from.
        source: StateSource,
    },
    /// See [`Context::stop`].
    Stop {
        /// The agent.
        agent: AgentId,
        /// Time to finish what it works on.
        grace: Duration,
    },
    /// See [`Context::probe`].
    Probe {
        /// The agent.
        agent: AgentId,
        /// The question.
        probe: Probe,
    },
    /// See [`Context::measure`].
    Measure,
    /// See [`Context::checkpoint`].
    Checkpoint(AgentId),
    /// See [`Context::ship`].
    Ship {
        /// The agent.
        agent: AgentId,
        /// The receiver.
        to: NodeId,
    },
    /// See [`Context::replicate`].
    Replicate {
        /// The agent.
        agent: AgentId,
        /// What its acknowledgements wait for.
        replication: Replication,
    },
    /// See [`Context::route`].
    Route {
        /// The call.
        call: CallId,
        /// The replica.
        agent: AgentId,
        /// Where the caller's node believes that it runs.
        node: NodeId,
    },
    /// See [`Context::hedge`].
    Hedge {
        /// The call.
        call: CallId,
        /// The other replica.
        agent: AgentId,
        /// Where the caller's node believes that it runs.
        node: NodeId,
    },
    /// See [`Context::refuse`].
    Refuse(CallId),
    /// See [`Context::retry`].
    Retry {
        /// The call.
        call: CallId,
        /// The backoff before the next attempt.
        after: Duration,
    },
    /// See [`Context::give_up`].
    GiveUp(CallId),
    /// See [`Context::fall_back`].
    FallBack {
        /// The call.
        call: CallId,
        /// From where the response is taken.
        substitute: FallbackResponse,
    },
    /// See [`Context::admit`].
    Admit(RequestId),
    /// See [`Context::admit_in_time`].
    AdmitInTime(RequestId),
    /// See [`Context::shed`].
    Shed(RequestId),
    /// See [`Context::record`].
    Record(Record),
}

/// What a machine works with while it handles an input.
pub struct Context<'a, M> {
    /// Reading of the node's monotonic clock: drifts, never jumps; deadlines are in it.
    pub now: Instant,
    /// Reading of the node's wall clock: off, drifting, may jump either way.
    pub wall: Instant,
    node: NodeId,
    random: &'a mut NodeRandom,
    effects: &'a mut Vec<Effect<M>>,
    cpu: Duration,
    metrics_cpu: Duration,
    component: Component,
    reason: Option<Reason>,
    call_site: Option<CallSite>,
    cpu_load: Option<f64>,
    time_needed: Duration,
    releases_worker: bool,
    failures_in_a_row: u32,
    time_without_worker: Duration,
    consensus: Option<&'a mut Vec<ConsensusEvent>>,
    notices: Option<&'a mut Vec<Notice>>,
    alerts: Option<&'a mut Vec<Alert>>,
    script_log: Option<(&'a mut ScriptLog, Instant)>,
    root: u64,
    attachment: Option<Attachment>,
    abort: Option<Box<str>>,
}

/// The random numbers of a node's software: one stream per purpose, which continues after restarts.
#[derive(Clone, Debug)]
pub struct NodeRandom {
    streams: Streams,
    ordinals: Vec<(Purpose, u64)>,
}

impl NodeRandom {
    /// Streams of a run, none of them used yet.
    pub fn new(streams: Streams) -> Self {
        NodeRandom { streams, ordinals: Vec::new() }
    }
}

impl<'a, M> Context<'a, M> {
    /// A context for one `handle`; `effects` is emptied by the driver.
    pub fn new(
        now: Instant,
        wall: Instant,
        node: NodeId,
        random: &'a mut NodeRandom,
        effects: &'a mut Vec<Effect<M>>,
    ) -> Self {
        Context {
            now,
            wall,
            node,
            random,
            effects,
            cpu: Duration::ZERO,
            metrics_cpu: Duration::ZERO,
            component: Component::Health,
            reason: None,
            call_site: None,
            cpu_load: None,
            time_needed: Duration::ZERO,
            releases_worker: false,
            failures_in_a_row: 0,
            time_without_worker: Duration::ZERO,
            consensus: None,
            notices: None,
            alerts: None,
            script_log: None,
            root: 0,
            attachment: None,
            abort: None,
        }
    }

    /// Sets what [`Context::call_site`] returns. A driver does so before it passes in an input
    /// about a call.
    pub fn set_call_site(&mut self, site: CallSite) {
        self.call_site = Some(site);
    }

    /// Who makes the call of an [`Input::Call`] or [`Input::CallEnded`], and what the caller
    /// allows. `None` for other inputs, and with a driver that does not say.
    pub fn call_site(&self) -> Option<CallSite> {
        self.call_site
    }

    /// Sets what [`Context::cpu_load`] returns. A driver does so before an [`Input::Request`].
    pub fn set_cpu_load(&mut self, load: Option<f64>) {
        self.cpu_load = load;
    }

    /// Runnable tasks per core of the host, at an [`Input::Request`]. `None` for other inputs, and
    /// with a driver that does not say.
    pub fn cpu_load(&self) -> Option<f64> {
        self.cpu_load
    }

    /// The same context, which appends to `events` what [`Context::report`] is told.
    #[must_use]
    pub fn reporting_to(self, events: &'a mut Vec<ConsensusEvent>) -> Self {
        Context { consensus: Some(events), ..self }
    }

    /// Reports a step of consensus, for the checks after a run.
    pub fn report(&mut self, event: ConsensusEvent) {
        if let Some(events) = &mut self.consensus {
            events.push(event);
        }
    }

    /// The same context, which appends to `notices` what [`Context::notify`] is told.
    #[must_use]
    pub fn notifying(self, notices: &'a mut Vec<Notice>) -> Self {
        Context { notices: Some(notices), ..self }
    }

    /// Tells the operator's tools about the configuration, if the driver has any.
    pub fn notify(&mut self, notice: Notice) {
        if let Some(notices) = &mut self.notices {
            notices.push(notice);
        }
    }

    /// The same context, which appends to `alerts` what [`Context::alert`] is told.
    #[must_use]
    pub fn alerting(self, alerts: &'a mut Vec<Alert>) -> Self {
        Context { alerts: Some(alerts), ..self }
    }

    /// Sends an alert to its receiver, if the driver has any.
    pub fn alert(&mut self, alert: Alert) {
        if let Some(alerts) = &mut self.alerts {
            alerts.push(alert);
        }
    }

    /// The same context with the log of scripts, and the true time for its entries.
    #[must_use]
    pub fn logging_to(self, log: &'a mut ScriptLog, at: Instant) -> Self {
        Context { script_log: Some((log, at)), ..self }
    }

    /// The log of scripts, with the time and the node of an entry, if the driver keeps one.
    pub fn script_log(&mut self) -> Option<(&mut ScriptLog, Instant, NodeId)> {
        self.script_log.as_mut().map(|(log, at)| (&mut **log, *at, self.node))
    }

    /// Sets what [`Context::root`] returns. A driver does so before an [`Input::Request`].
    pub fn set_root(&mut self, root: u64) {
        self.root = root;
    }

    /// At an [`Input::Request`]: its [`CallSite::root`].
    pub fn root(&self) -> u64 {
        self.root
    }

    /// Sets what [`Context::attachment`] returns. A driver does so before an [`Input::CallEnded`].
    pub fn set_attachment(&mut self, attachment: Option<Attachment>) {
        self.attachment = attachment;
    }

    /// At an [`Input::CallEnded`]: what the server has attached to its response.
    pub fn attachment(&self) -> Option<&[f64]> {
        self.attachment.as_deref()
    }

    /// Asks the driver to end the run, because of a mistake in the configuration that shows only now.
    #[cold]
    pub fn abort(&mut self, mistake: &dyn std::fmt::Display) {
        let mut message = mistake.to_string();
        if let Some((log, _)) = &self.script_log {
            message = log.explain(&message);
        }
        self.abort.get_or_insert(message.into());
    }

    /// For drivers: the first mistake that [`Context::abort`] was told.
    pub fn take_abort(&mut self) -> Option<Box<str>> {
        self.abort.take()
    }

    /// Sends a message; it may be lost, late, doubled or overtaken.
    pub fn send(&mut self, to: NodeId, message: M) {
        self.effects.push(Effect::Send { to, message });
    }

    /// Appends a record to the node's own file and flushes it; [`Input::Persisted`] follows, or
    /// [`Input::PersistFailed`].
    pub fn persist(&mut self, record: Vec<u8>, token: u64) {
        self.effects.push(Effect::Persist { record, token });
    }

    /// Starts the process of an agent on this node, with its state from `source`; a running one is
    /// left alone.
    pub fn start(&mut self, agent: AgentId, source: StateSource) {
        self.effects.push(Effect::Start { agent, source });
    }

    /// Stops the process of a local agent: it takes no more requests, and what is left after
    /// `grace` is killed; [`AgentEvent::Exited`] follows.
    pub fn stop(&mut self, agent: AgentId, grace: Duration) {
        self.effects.push(Effect::Stop { agent, grace });
    }

    /// Asks a local agent; [`AgentEvent::Probed`] follows if there is a response.
    pub fn probe(&mut self, agent: AgentId, probe: Probe) {
        self.effects.push(Effect::Probe { agent, probe });
    }

    /// Requests a reading of the host and its agents; [`Input::Measured`] follows, late where the
    /// host is slow.
    pub fn measure(&mut self) {
        self.effects.push(Effect::Measure);
    }

    /// Makes a local agent write its state to disk, so that a start need not replay the whole
    /// journal; [`AgentEvent::Checkpointed`] follows.
    pub fn checkpoint(&mut self, agent: AgentId) {
        self.effects.push(Effect::Checkpoint(agent));
    }

    /// Copies to node `to` what an agent's journal has gained since the last shipment there;
    /// [`AgentEvent::Shipped`] follows.
    pub fn ship(&mut self, agent: AgentId, to: NodeId) {
        self.effects.push(Effect::Ship { agent, to });
    }

    /// Sets what a local agent waits for before it acknowledges a journal entry; without it the
    /// local disk is enough.
    pub fn replicate(&mut self, agent: AgentId, replication: Replication) {
        self.effects.push(Effect::Replicate { agent, replication });
    }

    /// Sends a call to this replica, which is believed to run on `node`. A call that was put off
    /// ([`Context::retry`] in response to [`Input::Call`]) can be routed while any input is
    /// handled, until the node is asked about it again.
    pub fn route(&mut self, call: CallId, agent: AgentId, node: NodeId) {
        self.effects.push(Effect::Route { call, agent, node });
    }

    /// Sends a call that is waiting for its response to another replica as well; the first good
    /// response counts. Ignored for a call that is not idempotent.
    pub fn hedge(&mut self, call: CallId, agent: AgentId, node: NodeId) {
        self.effects.push(Effect::Hedge { call, agent, node });
    }

    /// Fails the attempt at once without sending it; the caller may try again by itself.
    pub fn refuse(&mut self, call: CallId) {
        self.effects.push(Effect::Refuse(call));
    }

    /// Has a call tried again after a backoff, or puts off the attempt that the node is asked
    /// about; waiting is no attempt. A backoff that the caller states replaces `after` for a retry.
    /// The call fails if [`CallSite::may_retry`] forbids the retry, and at its deadline.
    pub fn retry(&mut self, call: CallId, after: Duration) {
        self.effects.push(Effect::Retry { call, after });
    }

    /// Ends a call as failed, whatever its caller would do by itself.
    pub fn give_up(&mut self, call: CallId) {
        self.effects.push(Effect::GiveUp(call));
    }

    /// Ends a call with a fallback response; if there is none (a cache without
    /// the entry), the call has failed.
    pub fn fall_back(&mut self, call: CallId, substitute: FallbackResponse) {
        self.effects.push(Effect::FallBack { call, substitute });
    }

    /// Lets a request in.
    pub fn admit(&mut self, request: RequestId) {
        self.effects.push(Effect::Admit(request));
    }

    /// Lets a request in, to be dropped if its deadline has passed when a worker would take it up.
    /// Its caller gets no response; for the node it ends as [`CallOutcome::TimedOut`]. See also
    /// [`Context::set_time_needed`].
    pub fn admit_in_time(&mut self, request: RequestId) {
        self.effects.push(Effect::AdmitInTime(request));
    }

    /// States, at an [`Input::Request`], how much time its agent needs for a request at present.
    /// Until the next one, those that were [admitted in time](Context::admit_in_time) are dropped
    /// if they have less left, and the newest waiting one has more.
    pub fn set_time_needed(&mut self, time: Duration) {
        self.time_needed = time;
    }

    /// What [`Context::set_time_needed`] was told, or zero.
    pub fn time_needed(&self) -> Duration {
        self.time_needed
    }

    /// States, at an [`Input::Request`], whether the request releases its worker when its journal
    /// entry waits only for state replicas. While as many such requests wait as the agent has workers
    /// and places in its queue, further ones fail instead of writing, with [`Origin::Dependency`].
    pub fn set_releases_worker(&mut self, releases: bool) {
        self.releases_worker = releases;
    }

    /// What [`Context::set_releases_worker`] was told, or false.
    pub fn releases_worker(&self) -> bool {
        self.releases_worker
    }

    /// States, at an [`Input::CallEnded`], how many failed calls in a row the health checks now hold
    /// against the replica. Only the records of a run read it.
    pub fn set_failures_in_a_row(&mut self, count: u32) {
        self.failures_in_a_row = count;
    }

    /// What [`Context::set_failures_in_a_row`] was told, or 0.
    pub fn failures_in_a_row(&self) -> u32 {
        self.failures_in_a_row
    }

    /// For drivers, at an [`Input::RequestEnded`]: how long ago the request released its worker.
    pub fn set_time_without_worker(&mut self, time: Duration) {
        self.time_without_worker = time;
    }

    /// What [`Context::set_time_without_worker`] was told, or zero.
    pub fn time_without_worker(&self) -> Duration {
        self.time_without_worker
    }

    /// Refuses a request; its caller learns of it at once.
    pub fn shed(&mut self, request: RequestId) {
        self.effects.push(Effect::Shed(request));
    }

    /// Sets the component of the stack that the CPU time of the input is counted for; without it
    /// health.
    pub fn charge(&mut self, component: Component) {
        self.component = component;
    }

    /// The component to which the input is charged.
    pub fn component(&self) -> Component {
        self.component
    }

    /// States why a call or a request is refused, given up or ended with a fallback response while
    /// this input is handled. Only people read it.
    pub fn because(&mut self, reason: Reason) {
        self.reason = Some(reason);
    }

    /// The reason that was stated last.
    pub fn reason(&self) -> Option<Reason> {
        self.reason
    }

    /// Adds a row to the trace.
    pub fn record(&mut self, record: Record) {
        self.effects.push(Effect::Record(record));
    }

    /// Uses CPU time beyond the fixed cost of handling an input.
    pub fn spend(&mut self, cpu: Duration) {
        self.cpu += cpu;
    }

    /// CPU time used through [`Context::spend`].
    pub fn spent(&self) -> Duration {
        self.cpu
    }

    /// Like [`Context::spend`], for metrics. The time counts for [`Component::Health`], whatever
    /// the input is charged to.
    pub fn spend_on_metrics(&mut self, cpu: Duration) {
        self.cpu += cpu;
        self.metrics_cpu += cpu;
    }

    /// The part of [`Context::spent`] that metrics have used.
    pub fn spent_on_metrics(&self) -> Duration {
        self.metrics_cpu
    }

    /// The effects so far.
    pub fn effects(&self) -> &[Effect<M>] {
        self.effects
    }

    /// The next draw of this node's stream for `purpose`.
    pub fn draw(&mut self, purpose: Purpose) -> Draw {
        let ordinals = &mut self.random.ordinals;
        let position =
            ordinals.iter().position(|(known, _)| *known == purpose).unwrap_or_else(|| {
                ordinals.push((purpose, 0));
                ordinals.len() - 1
            });
        let ordinal = &mut ordinals[position].1;
        *ordinal += 1;
        self.random.streams.draw(purpose, u64::from(self.node.0), *ordinal - 1)
    }

    /// The draw of this node's stream for `purpose` at a stated position: for decisions about
    /// something that has an id of its own (a call's trace id), so that other decisions do not
    /// shift it.
    pub fn draw_at(&self, purpose: Purpose, ordinal: u64) -> Draw {
        self.random.streams.draw(purpose, u64::from(self.node.0), ordinal)
    }
}
