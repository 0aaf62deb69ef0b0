//! Injected faults of the stack itself: inputs of a component are dropped or held back, or false
//! alerts are raised.
//!
//! The other components do not know of a fault: they meet only its consequences.

use std::collections::VecDeque;

use hms_machine::{AgentEvent, Cause, Duration, Input, Instant, Probe, StackFault};
use hms_raft::Body;

use super::health_checks::Finding;
use super::message::StackMessage;
use super::{Cx, Node, earlier};

/// False alerts are raised in batches, this far apart.
const STORM_STEP: Duration = Duration::from_millis(100);
/// Most inputs that wait for a late monitor; further messages are dropped, as by a full socket
/// buffer.
const WAITING_MAX: usize = 10_000;

/// The faults in progress, and what they have held back.
#[derive(Clone, Debug, Default)]
pub(super) struct Impairment {
    faults: Vec<StackFault>,
    /// When the faults changed, until the node has been woken for it.
    changed: Option<Instant>,
    /// Inputs of the monitor, with their arrival.
    monitor: VecDeque<(Instant, Input<StackMessage>)>,
    /// What the supervisor finds when it is back.
    supervisor: Vec<Input<StackMessage>>,
    findings: Vec<Finding>,
    /// When the next false alerts are due, and how many signals there have been.
    storm: Option<(Instant, f64)>,
}

impl Impairment {
    fn has(&self, fault: StackFault) -> bool {
        self.faults.contains(&fault)
    }

    fn delay(&self) -> Option<Duration> {
        self.faults
            .iter()
            .filter_map(|fault| {
                if let StackFault::MonitorLate { delay } = fault { Some(*delay) } else { None }
            })
            .max()
    }

    fn storm_rate(&self) -> f64 {
        self.faults
            .iter()
            .map(|fault| if let StackFault::AlertStorm { rate } = fault { *rate } else { 0.0 })
            .sum()
    }

    fn monitor_due(&self) -> Option<Instant> {
        if self.has(StackFault::MonitorBlind) {
            return None;
        }
        let (arrived, _) = self.monitor.front()?;
        Some(arrived.saturating_add(self.delay().unwrap_or(Duration::ZERO)))
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.changed.or_else(|| earlier(self.monitor_due(), self.storm.map(|(due, _)| due)))
    }

    /// The input, unless a fault drops it or holds it back.
    fn pass(&mut self, input: Input<StackMessage>, now: Instant) -> Option<Input<StackMessage>> {
        let (blind, late) = (self.has(StackFault::MonitorBlind), self.delay().is_some());
        match &input {
            Input::Message {
                message:
                    StackMessage::Heartbeat(_)
                    | StackMessage::Swim { .. }
                    | StackMessage::Pong
                    | StackMessage::Crashed { .. },
                ..
            } if blind || late => {
                if !blind && self.monitor.len() < WAITING_MAX {
                    self.monitor.push_back((now, input));
                }
            }
            // A reading is never dropped: no other is asked for until it has come.
            Input::Measured(_) if blind || late => self.monitor.push_back((now, input)),
            Input::Agent {
                event:
                    AgentEvent::Ready
                    | AgentEvent::Exited(_)
                    | AgentEvent::Probed { probe: Probe::Liveness, .. },
                ..
            } if self.has(StackFault::SupervisorDead) => self.supervisor.push(input),
            Input::Message { message, .. }
                if self.has(StackFault::ElectionsStuck) && is_about_votes(message) => {}
            _ => return Some(input),
        }
        None
    }
}

fn is_about_votes(message: &StackMessage) -> bool {
    if let StackMessage::Raft(message) = message {
        return matches!(message.body, Body::Vote { .. } | Body::VoteReply { .. });
    }
    matches!(message, StackMessage::RequestVote { .. } | StackMessage::Vote { .. })
}

impl Node {
    pub(super) fn set_faults(&mut self, faults: &[StackFault], now: Instant) {
        let impairment = self.impairment.get_or_insert_default();
        impairment.faults = faults.to_vec();
        impairment.changed = Some(now);
        if impairment.storm_rate() > 0.0 {
            impairment.storm.get_or_insert((now, 0.0));
        }
        self.health_checks
            .keep_history(!impairment.has(StackFault::MetricsLost), &self.configuration);
        // This stops the timers of a supervisor that is dead, and starts those of one that is back.
        self.with_situation(|_, _| ());
        self.recovery_at = self.recovery_at.map(|due| due.max(now));
    }

    #[inline]
    pub(super) fn suffers(&self, fault: StackFault) -> bool {
        self.impairment.as_ref().is_some_and(|impairment| impairment.has(fault))
    }

    /// The findings, unless they have to wait for the supervisor.
    pub(super) fn unless_supervisor_is_dead(&mut self, mut findings: Vec<Finding>) -> Vec<Finding> {
        if let Some(impairment) =
            self.impairment.as_mut().filter(|impairment| impairment.has(StackFault::SupervisorDead))
        {
            impairment.findings.append(&mut findings);
        }
        findings
    }

    /// Handles what was held back and is due, and then the input, if no fault is in its way.
    #[cold]
    pub(super) fn handle_impaired(&mut self, input: Input<StackMessage>, cx: &mut Cx<'_>) {
        let Some(impairment) = &mut self.impairment else { return };
        let (mut inputs, mut findings) = (Vec::new(), Vec::new());
        let is_back =
            impairment.changed.take().is_some() && !impairment.has(StackFault::SupervisorDead);
        if is_back {
            inputs.append(&mut impairment.supervisor);
            findings.append(&mut impairment.findings);
            // A dead supervisor sends no liveness probes, so every agent has seemed to hang. Its
            // next probes find those that do.
            findings.retain(|finding| !matches!(finding, Finding::Degraded(_, Cause::Hang)));
            // What was found about a process that has ended says nothing about the next one.
            for input in &inputs {
                if let Input::Agent { agent, event: AgentEvent::Exited(_) } = input {
                    findings.retain(|finding| !matches!(finding, Finding::Degraded(of, _) | Finding::Healthy(of) if of == agent));
                }
            }
        }
        while impairment.monitor_due().is_some_and(|due| due <= cx.now) {
            inputs.extend(impairment.monitor.pop_front().map(|(_, input)| input));
        }
        inputs.extend(impairment.pass(input, cx.now));
        let first = cx.effects().len();
        self.raise_false_alerts(cx);
        if is_back {
            self.act_on_findings(findings, cx);
            self.start_waiting(cx);
        }
        self.count_effects(first, cx);
        inputs.into_iter().for_each(|input| self.handle_input(input, cx));
        self.impairment
            .take_if(|impairment| impairment.faults.is_empty() && impairment.storm.is_none());
    }

    fn raise_false_alerts(&mut self, cx: &mut Cx<'_>) {
        let Some(impairment) = &mut self.impairment else { return };
        let Some((_, signals)) = impairment.storm.take_if(|(due, _)| *due <= cx.now) else {
            return;
        };
        let more = impairment.storm_rate() * STORM_STEP.as_secs_f64();
        if more > 0.0 {
            impairment.storm = Some((cx.now.saturating_add(STORM_STEP), signals + more));
            self.health_checks.flap(signals as u64..(signals + more) as u64, &self.directory, cx);
        } else {
            self.health_checks.stop_flapping(&self.directory, cx);
        }
    }
}
