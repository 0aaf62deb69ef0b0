//! Advances a simulation piece by piece, for callers that look at it in between.
//!
//! The simulator is generic over the stack, so each crate that calls its methods compiles all of it
//! again, and with its own level of optimization. Through these functions it is compiled once,
//! here.

use hms_machine::Instant;
use hms_sim::kernel::{Dispatched, Limits, RunEnd, RunError};

use crate::ClusterSimulation;

/// Runs until a limit is met or nothing is pending.
///
/// # Errors
/// Those of [`hms_sim::kernel::Simulation::run`].
pub fn run(simulation: &mut ClusterSimulation, limits: &Limits) -> Result<RunEnd, RunError> {
    simulation.run(limits)
}

/// Like [`run`], and asks `should_stop` now and then, with the simulated time and the events so
/// far.
///
/// # Errors
/// Those of [`hms_sim::kernel::Simulation::run_interruptible`].
pub fn run_interruptible(
    simulation: &mut ClusterSimulation,
    limits: &Limits,
    should_stop: &mut dyn FnMut(Instant, u64) -> bool,
) -> Result<RunEnd, RunError> {
    simulation.run_interruptible(limits, should_stop)
}

/// Dispatches the next event; `None` if nothing is pending.
///
/// # Errors
/// Those of [`hms_sim::kernel::Simulation::step`].
pub fn step(simulation: &mut ClusterSimulation) -> Result<Option<Dispatched>, RunError> {
    simulation.step()
}

/// A copy that can continue independently.
pub fn copy(simulation: &ClusterSimulation) -> ClusterSimulation {
    simulation.clone()
}
