//! The operator, who adds, drains and removes hosts when the scenario says so.
//!
//! The operator writes each change into the deployment, which reaches all running nodes at once and
//! does not use the simulated network.

use std::sync::Arc;

use hms_machine::{Machine, Membership, NodeId};
use hms_scenario::model::HostChange;

use super::event::Event;
use super::{Kernel, TraceKind, World};

impl<M: Machine> World<M> {
    pub(super) fn plan_host_changes(&mut self, kernel: &mut Kernel) {
        for node in self.scenario.cluster.absent_at_first() {
            self.record(kernel, TraceKind::NodeDown(node));
        }
        for (position, change) in (0..).zip(&self.scenario.cluster.changes) {
            kernel.schedule_at(change.at, Event::HostChange(position));
        }
    }

    #[cold]
    pub(super) fn change_host(&mut self, position: usize, kernel: &mut Kernel) {
        let HostChange { node, to, .. } = self.scenario.cluster.changes[position];
        self.host(node).membership = to;
        // Clients can stall when a host leaves, as they do after a fault.
        if to != Membership::Member {
            self.recorder.fault_began();
        }
        match to {
            // It is announced when it has booted.
            Membership::Member => self.power_on(node, kernel),
            Membership::Draining => self.announce_host(node, kernel),
            Membership::Absent => {
                self.power_off(node, None, false, kernel);
                self.announce_host(node, kernel);
            }
        }
        if to != Membership::Member {
            self.monitor_hosts(kernel);
        }
    }

    /// Writes the membership of a host into the deployment, if that says something else.
    pub(super) fn announce_host(&mut self, host: NodeId, kernel: &mut Kernel) {
        let membership = self.host(host).membership;
        if self.directory.membership(host) == membership {
            return;
        }
        Arc::make_mut(&mut self.directory).change(host, membership);
        self.redeploy(kernel);
    }

    /// Hands the changed deployment to all running nodes.
    pub(super) fn redeploy(&mut self, kernel: &mut Kernel) {
        for (index, state) in self.nodes.iter_mut().enumerate() {
            let Some(machine) = &mut state.machine else { continue };
            machine.redeploy(&self.directory, state.clock.monotonic(kernel.now()));
            let deadline = machine.deadline();
            state.schedule_timeout(NodeId::from_index(index), deadline, kernel);
        }
    }
}
