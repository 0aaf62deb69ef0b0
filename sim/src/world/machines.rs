//! Drives the machines of the nodes: inputs cost CPU time of their host, and effects take place in
//! order.
//!
//! Each input costs CPU time on its host (`host.stack_cpu`, 5 µs by default) in the services' run
//! queue, and a reading of the host costs 50 µs. Its writes use the same disk, and a work
//! probe costs as much as a request. CPU time and bytes are counted for health, supervisor, breaker
//! and overload; shipped state counts as service traffic. An idle host counts the time of a message,
//! but does not wait for it.

use hms_machine::{
    AgentEvent, AgentId, Component, Context, Duration, Effect, Input, Machine, Message, NodeId,
    Reason, Record,
};

use super::agents::InstancePlace;
use super::event::{DiskTag, FlightKey, InstanceId, Payload, Task};
use super::requests::Admission;
use super::{AlertRow, ConsensusRow, Kernel, TraceKind, World};
use crate::call::Decision;
use crate::cluster::disk::{Operation, OperationKind};
use crate::cluster::storage::RecordFile;
use crate::cluster::usage::Class;

/// Whether an input counts with the fixed CPU time that a host's stack spends on each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum InputCost {
    Fixed,
    Free,
}

/// An input that a machine has handled.
#[derive(Clone, Copy)]
struct Handled {
    node: NodeId,
    cost: InputCost,
    component: Component,
    /// What the machine has stated for its refusals.
    reason: Option<Reason>,
}

impl<M: Machine> World<M> {
    /// Queues work of the stack on the node's processor; an ingress node has none and works at
    /// once.
    #[inline(always)]
    pub(super) fn feed_through_cpu(&mut self, node: NodeId, task: Task, kernel: &mut Kernel) {
        let now = kernel.now();
        let state = &mut self.nodes[node.index()];
        match &mut state.host {
            Some(host) => {
                host.cpu.submit(now, task, host.stack_cpu, Class::Stack);
                self.rearm_cpu(node, kernel);
            }
            None => self.run_stack_task(node, task, kernel),
        }
    }

    /// An idle host handles a message at once. That halves the events of a heartbeat.
    #[inline(always)]
    pub(super) fn receive_stack_message(
        &mut self,
        node: NodeId,
        flight: FlightKey,
        kernel: &mut Kernel,
    ) {
        if let Some(host) = &mut self.nodes[node.index()].host
            && host.cpu.run_at_once(kernel.now(), host.stack_cpu, Class::Stack)
        {
            return self.feed_message(node, flight, kernel);
        }
        self.feed_through_cpu(node, Task::Deliver(flight), kernel);
    }

    /// A task of the stack has had its CPU time.
    pub(super) fn run_stack_task(&mut self, node: NodeId, task: Task, kernel: &mut Kernel) {
        match task {
            Task::Deliver(flight) => self.feed_message(node, flight, kernel),
            Task::Timeout => {
                self.nodes[node.index()].waking = false;
                self.feed_input(node, Input::Timeout, kernel);
            }
            Task::Persisted { token, ok: true } => {
                self.feed_input(node, Input::Persisted { token }, kernel)
            }
            Task::Persisted { token, ok: false } => {
                self.feed_input(node, Input::PersistFailed { token }, kernel)
            }
            Task::Agent { agent, event } => {
                if let AgentEvent::Probed { ok, .. } = event {
                    self.note_probe_ended(agent, ok, kernel.now());
                }
                self.feed_input(node, Input::Agent { agent, event }, kernel)
            }
            Task::Measure => self.measured(node, kernel),
            Task::Overhead | Task::Job(_) | Task::Replay { .. } => {}
        }
    }

    /// Gives a message that has arrived to the node's machine.
    #[inline(never)]
    pub(super) fn feed_message(&mut self, node: NodeId, flight: FlightKey, kernel: &mut Kernel) {
        if let Some((from, message)) = self.take_stack_message(flight) {
            self.drive(node, InputCost::Fixed, kernel, |machine, cx| {
                machine.handle(Input::Message { from, message }, cx)
            });
        }
    }

    /// Handles the timer of a node's machine. The timeout waits for the CPU like any other input,
    /// so a busy host sends its heartbeats late.
    #[inline(never)]
    pub(super) fn on_node_timeout(&mut self, node: NodeId, kernel: &mut Kernel) {
        let state = &mut self.nodes[node.index()];
        state.deadline = None;
        if state.machine.is_some() && !state.waking {
            state.waking = true;
            self.feed_through_cpu(node, Task::Timeout, kernel);
        }
    }

    /// Gives an input to the node's machine and carries out its effects. Nothing happens if no
    /// machine runs.
    pub(super) fn feed_input(
        &mut self,
        node: NodeId,
        input: Input<M::Message>,
        kernel: &mut Kernel,
    ) {
        // The first input is part of the boot.
        let cost = if matches!(input, Input::Booted) { InputCost::Free } else { InputCost::Fixed };
        self.drive(node, cost, kernel, |machine, cx| machine.handle(input, cx));
    }

    /// Lets the node's machine act, counts its CPU time, and carries out its effects.
    #[inline(always)]
    pub(super) fn drive(
        &mut self,
        node: NodeId,
        cost: InputCost,
        kernel: &mut Kernel,
        act: impl FnOnce(&mut M, &mut Context<'_, M::Message>),
    ) {
        let state = &mut self.nodes[node.index()];
        let Some(machine) = &mut state.machine else { return };

        // The machine sees only its host's clock, which may be offset and may drift.
        let (now, wall) = state.clock.read(kernel.now());
        let mut cx = Context::new(now, wall, node, &mut state.random, &mut self.effects)
            .reporting_to(&mut self.reported)
            .notifying(&mut self.notices)
            .alerting(&mut self.alerts)
            .logging_to(&mut self.recorder.script, kernel.now());
        act(machine, &mut cx);
        if let Some(mistake) = cx.take_abort() {
            kernel.abort(mistake);
        }

        let spent = (cx.spent(), cx.spent_on_metrics());
        let handled = Handled { node, cost, component: cx.component(), reason: cx.reason() };
        self.after_input(handled, spent, kernel);
    }

    /// Rearms the machine's timer, accounts for its CPU time, and carries out its outputs.
    #[inline(never)]
    fn after_input(
        &mut self,
        Handled { node, cost, component, reason }: Handled,
        (spent, on_metrics): (Duration, Duration),
        kernel: &mut Kernel,
    ) {
        let state = &mut self.nodes[node.index()];
        state.schedule_timeout(node, state.machine.as_ref().and_then(M::deadline), kernel);

        match &state.host {
            Some(host) if cost == InputCost::Fixed && spent.is_zero() => {
                self.recorder.stack_cpu_by[component.index()] += host.stack_cpu_nominal;
            }
            Some(_) => self.count_input(node, cost, component, (spent, on_metrics), kernel),
            None => {}
        }

        let has_reports = self.reported.len() | self.notices.len() | self.alerts.len() != 0;
        if self.effects.len() > 1 || has_reports {
            return self.apply_outputs(node, reason, kernel);
        }

        // Fast path for at most one effect, which is what calls and requests usually have.
        match self.effects.pop() {
            None => {}
            Some(Effect::Route { call, agent, node }) => {
                self.call_routed(call, agent, node, kernel)
            }
            Some(Effect::Admit(request)) => self.request_judged(request, Admission::Admitted, None),
            Some(Effect::AdmitInTime(request)) => {
                self.request_judged(request, Admission::InTime, None)
            }
            Some(effect) => self.apply_effect(node, effect, reason, kernel),
        }
    }

    /// Counts the CPU time of an input on a host, and queues what it took beyond the fixed cost.
    #[cold]
    fn count_input(
        &mut self,
        node: NodeId,
        cost: InputCost,
        component: Component,
        (spent, on_metrics): (Duration, Duration),
        kernel: &mut Kernel,
    ) {
        let host = self.host(node);
        let fixed = match cost {
            InputCost::Fixed => host.stack_cpu,
            InputCost::Free => Duration::ZERO,
        };
        if !spent.is_zero() {
            host.cpu.submit(kernel.now(), Task::Overhead, spent, Class::Stack);
            self.rearm_cpu(node, kernel);
        }
        self.count_stack(node, component, fixed + spent - on_metrics);
        if !on_metrics.is_zero() {
            self.count_stack(node, Component::Health, on_metrics);
            self.recorder.metrics_cpu +=
                (fixed + on_metrics).mul_f64(1.0 / self.scenario.cluster.hosts[node.index()].speed);
        }
    }

    /// Carries out all that a machine has put out. Each step may give a machine another input, so
    /// the buffers are emptied first.
    #[inline(never)]
    fn apply_outputs(&mut self, node: NodeId, reason: Option<Reason>, kernel: &mut Kernel) {
        let at = kernel.now();
        let mut effects =
            std::mem::replace(&mut self.effects, self.buffers.pop().unwrap_or_default());

        if !self.reported.is_empty() {
            let rows = self.reported.drain(..).map(|event| ConsensusRow { at, node, event });
            self.recorder.consensus.extend(rows);
        }
        if !self.alerts.is_empty() {
            self.recorder.alerts.extend(self.alerts.drain(..).map(|alert| AlertRow {
                at,
                node,
                alert,
            }));
        }
        if !self.notices.is_empty() {
            for notice in std::mem::take(&mut self.notices) {
                self.handle_notice(node, notice, kernel);
            }
        }

        if let Some(preloader) = self.preloader {
            self.preload_receivers(preloader, node, &effects);
        }
        for effect in effects.drain(..) {
            match effect {
                Effect::Send { to, message } => self.send_stack_message(node, to, message, kernel),
                effect => self.apply_effect(node, effect, reason, kernel),
            }
        }
        self.buffers.push(effects);
    }

    /// Counts CPU time of a host's stack on one of its components.
    fn count_stack(&mut self, node: NodeId, component: Component, demand: Duration) {
        let host = self.host(node);
        let nominal = if demand == host.stack_cpu {
            host.stack_cpu_nominal
        } else {
            demand.mul_f64(1.0 / self.scenario.cluster.hosts[node.index()].speed)
        };
        self.recorder.stack_cpu_by[component.index()] += nominal;
    }

    /// The host's stack handles something that is not passed to its machine; the time is worked off
    /// with the next request on that host.
    pub(super) fn charge_stack(&mut self, node: NodeId, component: Component) {
        let host = self.host(node);
        let demand = host.stack_cpu;
        host.stack_debt += demand;
        self.count_stack(node, component, demand);
    }

    /// `reason`: what the machine has stated for its refusals.
    fn apply_effect(
        &mut self,
        node: NodeId,
        effect: Effect<M::Message>,
        reason: Option<Reason>,
        kernel: &mut Kernel,
    ) {
        match effect {
            Effect::Send { to, message } => self.send_stack_message(node, to, message, kernel),
            Effect::Persist { record, token } => self.persist(node, record, token, kernel),
            Effect::Start { agent, source } => self.start_agent(node, agent, source, kernel),
            Effect::Stop { agent, grace } => self.stop_agent(node, agent, grace, kernel),
            Effect::Checkpoint(agent) => self.checkpoint(node, agent, kernel),
            Effect::Replicate { agent, replication } => {
                self.replicate(node, agent, replication, kernel)
            }
            Effect::Ship { agent, to } => self.ship(node, agent, to, kernel),
            Effect::Probe { agent, probe } => self.probe_agent(node, agent, probe, kernel),
            Effect::Measure => self.measure(node, kernel),
            Effect::Route { call, agent, node: to } => self.call_routed(call, agent, to, kernel),
            Effect::Hedge { call, agent, node: to } => self.call_hedged(call, agent, to, kernel),
            Effect::Refuse(call) => self.call_decided(call, Decision::Refuse, reason),
            Effect::Retry { call, after } => {
                self.call_decided(call, Decision::Retry(after), reason)
            }
            Effect::GiveUp(call) => self.call_decided(call, Decision::GiveUp, reason),
            Effect::FallBack { call, substitute } => {
                self.call_decided(call, Decision::FallBack(substitute), reason)
            }
            Effect::Admit(request) => self.request_judged(request, Admission::Admitted, None),
            Effect::AdmitInTime(request) => self.request_judged(request, Admission::InTime, None),
            Effect::Shed(request) => self.request_judged(request, Admission::Shed, reason),
            Effect::Record(record) => self.record_stack_event(node, record, kernel),
        }
    }

    #[inline(never)]
    fn send_stack_message(
        &mut self,
        from: NodeId,
        to: NodeId,
        message: M::Message,
        kernel: &mut Kernel,
    ) {
        if self.is_withheld(from, to, &message) {
            return;
        }
        let bytes = message.bytes().0;
        self.recorder.stack_bytes_by[message.component().index()] += bytes;
        if message.carries_metrics() {
            self.recorder.metrics_bytes += bytes;
        }
        self.transmit(from, to, Payload::Stack(message), kernel);
    }

    /// Informs the machine of an instance's node, as its operating system would.
    pub(super) fn report(&mut self, id: InstanceId, event: AgentEvent, kernel: &mut Kernel) {
        let InstancePlace { agent, node, .. } = self.place(id);
        if !self.is_external(agent) {
            self.report_to(node, agent, event, kernel);
        }
    }

    pub(super) fn report_to(
        &mut self,
        node: NodeId,
        agent: AgentId,
        event: AgentEvent,
        kernel: &mut Kernel,
    ) {
        if self.nodes[node.index()].machine.is_some() {
            self.feed_through_cpu(node, Task::Agent { agent, event }, kernel);
        }
    }

    #[cold]
    fn persist(&mut self, node: NodeId, record: Vec<u8>, token: u64, kernel: &mut Kernel) {
        let now = kernel.now();
        let Some(host) = &mut self.nodes[node.index()].host else {
            // An ingress node keeps nothing that a fault could destroy.
            return self.feed_input(node, Input::Persisted { token }, kernel);
        };
        let write = Operation {
            kind: OperationKind::Write(RecordFile::size(&record)),
            class: Class::Stack,
            tag: DiskTag::RecordWrite,
        };
        host.records.write(record);
        if host.has_disk_fault() {
            self.recorder.harm.hinder(now, node, false);
        }
        host.disk.submit(now, write);
        host.disk.submit(
            now,
            Operation {
                kind: OperationKind::Sync,
                class: Class::Stack,
                tag: DiskTag::RecordSync { token },
            },
        );
        self.rearm_disk(node, kernel);
    }

    /// Adds a record of the stack to the trace, with whether ground truth justifies it.
    #[cold]
    fn record_stack_event(&mut self, node: NodeId, record: Record, kernel: &Kernel) {
        let now = kernel.now();
        self.note_failed_check(record, now);

        // Only the trace learns the ground truth; the node never does.
        let justified = match record {
            Record::Suspected(peer) => {
                self.nodes[node.index()].suspicions += 1;
                !self.works(peer) || !self.network.carries(now, peer, node)
            }
            Record::Trusted(peer) => {
                let suspicions = &mut self.nodes[node.index()].suspicions;
                *suspicions = suspicions.saturating_sub(1);
                self.works(peer) && self.network.carries(now, peer, node)
            }
            Record::AgentFailed { .. }
            | Record::AgentDegraded { .. }
            | Record::AgentHealthy(_)
            | Record::NodeDegraded { .. }
            | Record::NodeHealthy(_)
            | Record::RecoveryStarted { .. }
            | Record::RecoveryVerified { .. }
            | Record::RecoveryFailed { .. }
            | Record::RecoveryWithdrawn(_)
            | Record::RecoveryHeld(_)
            | Record::Moved { .. }
            | Record::LeadershipTaken
            | Record::LeadershipLost
            | Record::Breaker { .. }
            | Record::Ejected(_)
            | Record::Readmitted(_)
            | Record::Quarantined { .. }
            | Record::Whole { .. }
            | Record::Change(_)
            | Record::Alerted { .. } => true,
        };

        self.record(kernel, TraceKind::Stack { node, record, justified });
    }
}
