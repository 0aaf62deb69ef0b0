//! The faults that a node carries out itself: those of its links, its clock and the processes of
//! its agents.

use std::sync::Arc;

use hms_machine::{AgentId, Exit, Instant, NodeId};
use hms_scenario::model::FaultKind;
use hms_sim::cluster::clock::{Clock, ppb};
use hms_sim::faults::FaultId;
use hms_sim::network::Network;
use hms_sim::world::draws;
use rustix::process::Signal;

use super::Driver;
use super::agents::ProcessTimer;
use crate::observation::{AgentStep, Observation};
use crate::spec::{Setup, Transition};

/// The clock and the links of a node that boots after these transitions.
pub(super) fn after(setup: &Setup, node: NodeId, past: &[Transition]) -> (Clock, Network) {
    let mut draw = setup.streams.draw(draws::CLOCK, node.0.into(), 0);
    let mut clock = match setup.scenario.cluster.hosts.get(node.index()) {
        Some(host) => Clock::new(
            host.clock.offset.sample(&mut draw) as i64,
            ppb(host.clock.drift_ppm.sample(&mut draw)),
        ),
        None => Clock::new(0, 0),
    };
    let mut network = setup.network();
    for transition in past {
        change_clock(setup, node, &mut clock, *transition);
        setup.change_network(&mut network, *transition);
    }
    (clock, network)
}

fn change_clock(
    setup: &Setup,
    node: NodeId,
    clock: &mut Clock,
    Transition { at, ends, fault }: Transition,
) {
    let fault = setup.schedule.get(fault);
    match fault.kind {
        _ if !setup.targets_host(fault, node) => {}
        FaultKind::ClockStep { by, forward } if !ends => clock.step(by, forward),
        FaultKind::ClockDrift { ppm } => clock
            .set_drift(at, clock.drift().saturating_add(if ends { -ppb(ppm) } else { ppb(ppm) })),
        FaultKind::ClockStrobe { by, every } if ends => clock.strobe_off(by, every),
        FaultKind::ClockStrobe { by, every } => clock.strobe_on(at, by, every),
        _ => {}
    }
}

impl Driver {
    pub(super) fn apply_fault(&mut self, transition: Transition) {
        let setup = Arc::clone(&self.setup);
        let fault = setup.schedule.get(transition.fault);
        setup.change_network(&mut self.network, transition);
        change_clock(
            &setup,
            self.id,
            &mut self.local,
            Transition { at: self.clock.now(), ..transition },
        );
        for agent in self.processes.keys().copied().collect::<Vec<_>>() {
            let process = self.process(agent);
            let affected = setup.affects_agent(fault, agent) && process.id.started < fault.start;
            match (&fault.kind, transition.ends) {
                // The checkers look for the immediate effects of a fault at its start.
                (FaultKind::AgentCrash | FaultKind::CrashLoop { .. }, false) if affected => {
                    self.crash_agent(agent, fault.id, fault.start)
                }
                (FaultKind::Hang, false) if affected => self.hang(agent, fault.id, true),
                (FaultKind::Hang, true) if process.hangs.contains(&fault.id) => {
                    self.hang(agent, fault.id, false)
                }
                // The whole process group was continued.
                (FaultKind::Pause, true) => process.stop_if_hung(),
                _ => {}
            }
        }
    }

    /// A crash loop affects each new process. The first process of an agent also meets a hang that
    /// began before it.
    pub(super) fn inject_into_new_process(&mut self, agent: AgentId, start: u64) {
        let setup = Arc::clone(&self.setup);
        let started = self.processes[&agent].id.started;
        for fault in setup
            .schedule
            .faults
            .iter()
            .filter(|fault| fault.start <= started && setup.affects_agent(fault, agent))
        {
            let lasts = |at: Instant| fault.end.is_none_or(|end| at < end);
            match &fault.kind {
                FaultKind::CrashLoop { after } => {
                    let life = after.sample_duration(&mut setup.streams.draw(
                        draws::CRASH_LOOP.part(fault.key),
                        agent.0.into(),
                        start,
                    ));
                    if lasts(started.saturating_add(life)) {
                        self.after(agent, life, ProcessTimer::CrashLoop(fault.id));
                    }
                }
                FaultKind::Hang if start == 1 && lasts(started) => self.hang(agent, fault.id, true),
                _ => {}
            }
        }
    }

    /// The stack learns of it only when the operating system has closed the socket of the process.
    pub(super) fn crash_agent(&mut self, agent: AgentId, fault: FaultId, at: Instant) {
        self.process(agent).signal(Signal::KILL);
        self.observe_at(
            at,
            Observation::Agent(
                agent,
                AgentStep::Down { exit: Exit::Abnormal, fault: Some(fault.0) },
            ),
        );
    }

    fn hang(&mut self, agent: AgentId, fault: FaultId, begins: bool) {
        let process = self.process(agent);
        process.hangs.retain(|known| *known != fault);
        process.hangs.extend(begins.then_some(fault));
        let hangs = !process.hangs.is_empty();
        if hangs {
            process.stop_if_hung()
        } else {
            process.signal(Signal::CONT)
        }
        self.observe(Observation::Agent(agent, AgentStep::Hangs(hangs)));
    }
}
