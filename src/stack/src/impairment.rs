//! Injected faults of the stack itself: inputs of a component are dropped or held back, or false
//! alerts are raised.
//!
//! The other components do not know of a fault: they meet only its consequences.

use std::collections::VecDeque;

use hms_machine::{AgentEvent, Cause, Duration, Input, Instant, NodeId, Probe, StackFault};

use crate::health::monitor::Finding;

/// False alerts are raised in batches, this far apart.
const STORM_STEP: Duration = Duration::from_millis(100);
/// Most inputs that wait for a late monitor; further messages are dropped, as by a full socket
/// buffer.
const WAITING_MAX: usize = 10_000;

/// Tells which messages a fault concerns.
pub(crate) trait Impairable {
    fn is_for_monitor(&self) -> bool;
    fn is_about_votes(&self) -> bool;
}

/// The faults in progress, and what they have held back.
#[derive(Clone, Debug)]
pub(crate) struct Impairment<M> {
    faults: Vec<StackFault>,
    /// When the faults changed, until the node has been woken for it.
    changed: Option<Instant>,
    /// Inputs of the monitor, with their arrival.
    monitor: VecDeque<(Instant, Input<M>)>,
    /// What the supervisor finds when it is back.
    supervisor: Vec<Input<M>>,
    findings: Vec<Finding>,
    /// When the next false alerts are due, and how many signals there have been.
    storm: Option<(Instant, f64)>,
}

impl<M: Impairable> Impairment<M> {
    pub(crate) fn new() -> Box<Self> {
        Box::new(Impairment {
            faults: Vec::new(),
            changed: None,
            monitor: VecDeque::new(),
            supervisor: Vec::new(),
            findings: Vec::new(),
            storm: None,
        })
    }

    pub(crate) fn set(&mut self, faults: &[StackFault], now: Instant) {
        self.faults = faults.to_vec();
        self.changed = Some(now);
        if self.storm_rate() > 0.0 {
            self.storm.get_or_insert((now, 0.0));
        }
    }

    pub(crate) fn is_over(&self) -> bool {
        self.faults.is_empty() && self.storm.is_none()
    }

    pub(crate) fn has(&self, fault: StackFault) -> bool {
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

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let storm = self.storm.map(|(due, _)| due);
        self.changed.or_else(|| self.monitor_due().into_iter().chain(storm).min())
    }

    /// Takes the findings away while the supervisor is dead.
    pub(crate) fn hold(&mut self, findings: &mut Vec<Finding>) {
        if self.has(StackFault::SupervisorDead) {
            self.findings.append(findings);
        }
    }

    /// What has waited for the supervisor, if the faults have just changed and it lives.
    pub(crate) fn release_findings(&mut self) -> Option<Vec<Finding>> {
        if self.changed.take().is_none() || self.has(StackFault::SupervisorDead) {
            return None;
        }
        let mut findings = std::mem::take(&mut self.findings);
        // Responses to liveness probes were held back, so an agent may only have seemed to hang.
        // The next probes find those that do.
        findings.retain(|finding| !matches!(finding, Finding::Degraded(_, Cause::Hang)));
        // What was found about a process that has ended says nothing about the next one.
        for input in &self.supervisor {
            if let Input::Agent { agent, event: AgentEvent::Exited(_) } = input {
                findings.retain(|finding| match finding {
                    Finding::Degraded(of, _) | Finding::Healthy(of) => of != agent,
                    Finding::Node => true,
                });
            }
        }
        Some(findings)
    }

    /// The inputs that were held back and are due, and then this one if no fault is in its way.
    pub(crate) fn release_inputs(&mut self, input: Input<M>, now: Instant) -> Vec<Input<M>> {
        let mut inputs = Vec::new();
        if !self.has(StackFault::SupervisorDead) {
            inputs.append(&mut self.supervisor);
        }
        while self.monitor_due().is_some_and(|due| due <= now) {
            inputs.extend(self.monitor.pop_front().map(|(_, input)| input));
        }
        inputs.extend(self.pass(input, now));
        inputs
    }

    /// The hosts whose false alert is raised (true) or taken back now. A broken check warns of one
    /// host after the other, takes that back, and begins again; in the end it takes all back.
    pub(crate) fn false_alerts(&mut self, hosts: u64, now: Instant) -> Vec<(NodeId, bool)> {
        let Some((_, signals)) = self.storm.take_if(|(due, _)| *due <= now) else {
            return Vec::new();
        };
        let host = |number| NodeId((number % hosts) as u32);
        let more = self.storm_rate() * STORM_STEP.as_secs_f64();
        if more <= 0.0 {
            return (0..hosts).map(|number| (host(number), false)).collect();
        }
        self.storm = Some((now.saturating_add(STORM_STEP), signals + more));
        let numbers = signals as u64..(signals + more) as u64;
        numbers.map(|number| (host(number), (number / hosts).is_multiple_of(2))).collect()
    }

    /// The input, unless a fault drops it or holds it back.
    fn pass(&mut self, input: Input<M>, now: Instant) -> Option<Input<M>> {
        let (blind, late) = (self.has(StackFault::MonitorBlind), self.delay().is_some());
        match &input {
            Input::Message { message, .. } if (blind || late) && message.is_for_monitor() => {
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
                if self.has(StackFault::ElectionsStuck) && message.is_about_votes() => {}
            _ => return Some(input),
        }
        None
    }
}
