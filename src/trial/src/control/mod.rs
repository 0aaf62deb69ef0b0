//! A controller of a run: the function `control` of the stack's script, or a caller who steps the
//! run from period to period.
//!
//! **Contract.** Both see the same observations, and the same actions give the same run.

mod actions;

use std::sync::Arc;

use hms_machine::control::{Action, Observation};
use hms_machine::{Duration, Instant};
use hms_sim::kernel::{RunEnd, RunError, Scheduler};
use hms_sim::world::{Controller, Event, World};
use hms_stack::script::{Asker, Script, State};
use hms_stack::{Configuration, Node};

use crate::{ClusterSimulation, Outcome, Trial};

pub use actions::{Mistake, has_dimmer};

/// The time between two calls of the stack's controller; `None` if it has none.
pub fn period(stack: &Configuration) -> Option<Duration> {
    stack.script.as_ref().and_then(Script::period)
}

/// Lets the script of a simulation's stack control it from now on, if it has that function.
pub(crate) fn connect(simulation: &mut ClusterSimulation) {
    let (world, kernel) = simulation.parts_mut();
    let controller = period(world.configuration()).map(|every| (ask_script as _, every));
    world.control_with(controller, kernel);
}

/// Gives a running simulation another stack. What a controller has set stays on top of it.
pub fn reconfigure(simulation: &mut ClusterSimulation, stack: Configuration) {
    let world = &mut simulation.model;
    if world.control_state.settings.is_empty() {
        world.reconfigure(Arc::new(stack), Node::reconfigure);
    } else {
        actions::install(world, &stack);
    }
    connect(simulation);
}

fn ask_script(world: &mut World<Node>, kernel: &mut Scheduler<Event>) {
    let stack = Arc::clone(world.configuration());
    let script = stack.script.as_ref().expect("only a script is connected");
    let memory = world.control_state.memory.as_ref().and_then(|memory| memory.downcast_ref());
    let mut state: State = memory.cloned().unwrap_or_default();

    let draw = world.control_draw(kernel.now());
    let recorder = &mut world.recorder;
    let observation = recorder.control.periods.last().expect("a period has ended");
    let names = world.scenario.services.iter().map(|service| service.name.as_str());
    let asker = Asker::outside(draw, &mut recorder.script, kernel.now());
    let result = script.control(observation, names, &mut state, asker).and_then(|asked| {
        // At the very end, the call only records its figures.
        if kernel.now() == Instant::ZERO + world.scenario.run.duration {
            return Ok(());
        }
        let (lines, actions): (Vec<_>, Vec<_>) = asked.into_iter().unzip();
        actions::carry_out(&actions, world, kernel)
            .map_err(|mistake| script.mistake_at(lines[mistake.action], &mistake.cause))
    });

    world.control_state.memory = Some(Arc::new(state));
    if let Err(mistake) = result {
        kernel.abort(world.recorder.script.explain(&mistake.to_string()).into());
    }
}

/// A run that stops at the end of every period, for a caller who is its controller. A clone is a
/// fork.
#[derive(Clone)]
pub struct ControlledRun {
    trial: Trial,
    simulation: ClusterSimulation,
    has_ended: bool,
}

impl ControlledRun {
    /// The run at time zero. The caller takes the place of a controller in the stack's script.
    pub fn new(trial: Trial, period: Duration) -> ControlledRun {
        let mut simulation = trial.simulation_with(trial.stack.clone());
        let (world, kernel) = simulation.parts_mut();
        let stop: Controller<Node> = |_, kernel| kernel.stop();
        world.control_with(Some((stop, period)), kernel);
        ControlledRun { trial, simulation, has_ended: false }
    }

    /// Runs to the end of the period, or of the run, for as long as `go_on` says so.
    ///
    /// # Errors
    /// Those of [`Trial::run_watched`]. The run is then within a period, and of no further use.
    pub fn advance(&mut self, go_on: &dyn Fn() -> bool) -> Result<(), RunError> {
        let limits = self.trial.limits();
        loop {
            let end = self.simulation.run_interruptible(&limits, &mut |_, _| !go_on())?;
            self.has_ended = end != RunEnd::Stopped;
            if self.has_ended || self.now() < limits.until {
                return Ok(());
            }
        }
    }

    /// Carries out all these actions, or none.
    ///
    /// # Errors
    /// If one of them is not possible.
    pub fn act(&mut self, actions: &[Action]) -> Result<(), Mistake> {
        let (world, kernel) = self.simulation.parts_mut();
        actions::carry_out(actions, world, kernel)
    }

    /// The latest period that has ended.
    pub fn observation(&self) -> Option<&Observation> {
        self.simulation.model.recorder.control.periods.last().map(Arc::as_ref)
    }

    /// The simulated time.
    pub fn now(&self) -> Instant {
        self.simulation.now()
    }

    /// The requests of clients that have failed since the warm-up.
    pub fn failed_requests(&self) -> u64 {
        self.simulation.model.recorder.loads.iter().map(|load| load.requests.failed).sum()
    }

    /// Whether the run has reached its end.
    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// The results, once the run has ended.
    pub fn outcome(&self) -> Option<Outcome> {
        self.has_ended.then(|| self.trial.read(self.simulation.clone()))
    }
}
