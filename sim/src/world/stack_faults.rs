//! Faults of the stack itself. The machine of an affected host is told which are in progress, also
//! after it has booted again.
//!
//! Faults of the stack affect hosts, not ingresses. Nothing detects or repairs them. A dead
//! supervisor returns with its memory, and replicas that are moved away are still stopped
//! meanwhile.

use hms_machine::{Machine, NodeId, StackFault};

use super::{Kernel, World};

impl<M: Machine> World<M> {
    /// Tells the machine of a host its faults, if it runs.
    pub(super) fn impair(&mut self, node: NodeId, kernel: &mut Kernel) {
        let faults: Vec<StackFault> =
            self.host(node).stack_faults.iter().map(|(_, fault)| *fault).collect();
        let state = &mut self.nodes[node.index()];
        let Some(machine) = &mut state.machine else { return };
        machine.impair(&faults, state.clock.monotonic(kernel.now()));
        let deadline = machine.deadline();
        state.schedule_timeout(node, deadline, kernel);
    }
}
