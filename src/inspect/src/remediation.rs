//! A run that stops where a node chooses a recovery action, and lets the caller choose instead.
//!
//! A copy of the simulation state runs ahead to the next event in which a recovery begins. The
//! episode stops before that event, and tries it once for each rung of the ladder, with the limits
//! of all other rungs at zero. The rungs that then really begin are offered. So the ladder's rules
//! hold (what can help against the cause, what is at hand, no rung twice), and so do the guard's.
//!
//! **Contract.** An episode that always takes the stack's own choice is the plain run, event by
//! event. An action leaves the episode as it is, so each one is a fork.

use hms_machine::{AgentId, Cause, Instant, NodeId, Record, Rung};
use hms_sim::kernel::{Limits, RunError};
use hms_trial::{
    ClusterSimulation, Outcome, SeriesRow, TraceKind, TraceRow, Trial, control, stepping,
};

/// A recovery as the node that begins it sees it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Recovery {
    /// When it begins.
    pub at: Instant,
    /// Who decides.
    pub node: NodeId,
    /// What has failed.
    pub agent: AgentId,
    /// What the node has seen; it does not know the fault.
    pub cause: Cause,
    /// Number of the attempt for this failure, from 1.
    pub attempt: u32,
    /// The action.
    pub rung: Rung,
}

/// A choice that is due.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// What the stack would do.
    pub default: Recovery,
    /// What can be done, mildest first: at least two actions.
    pub actions: Vec<Rung>,
}

/// A run that waits for a decision, or has ended.
pub struct Episode {
    trial: Trial,
    world: ClusterSimulation,
    decision: Option<Decision>,
}

impl Episode {
    /// Runs a trial up to its first decision, for as long as `go_on` says so.
    ///
    /// # Errors
    /// [`RunError`], as the plain run.
    pub fn begin(trial: Trial, go_on: &dyn Fn() -> bool) -> Result<Episode, RunError> {
        Episode { world: trial.simulation(), trial, decision: None }.advance(go_on)
    }

    /// The choice that is due; `None` at the end of the run.
    pub fn decision(&self) -> Option<&Decision> {
        self.decision.as_ref()
    }

    /// The episode after this action, at its next decision or its end; `None` if the action is not
    /// offered.
    ///
    /// # Errors
    /// [`RunError`], as the plain run.
    pub fn after(
        &self,
        action: Rung,
        go_on: &dyn Fn() -> bool,
    ) -> Result<Option<Episode>, RunError> {
        let Some(decision) = self.decision().filter(|decision| decision.actions.contains(&action))
        else {
            return Ok(None);
        };
        let world = self.stepped(Some(action).filter(|action| *action != decision.default.rung))?;
        Episode { trial: self.trial.clone(), world, decision: None }.advance(go_on).map(Some)
    }

    /// Requests that clients have lost since the warm-up. At the end those that are still open
    /// count too, so it does not pay to let clients wait.
    pub fn failed_requests(&self) -> u64 {
        let requests = self.world.model.recorder.loads.iter().map(|load| load.requests);
        requests
            .map(|requests| {
                requests.failed + if self.decision.is_none() { requests.open() } else { 0 }
            })
            .sum()
    }

    /// The name of an agent's service.
    pub fn service(&self, agent: AgentId) -> &str {
        &self.trial.scenario.services
            [self.world.model.directory().agents[agent.index()].service.index()]
        .name
    }

    /// The latest sample of the series.
    pub fn sample(&self) -> Option<&SeriesRow> {
        self.world.model.recorder.series.last()
    }

    /// The results, once the run has ended.
    pub fn outcome(&self) -> Option<Outcome> {
        self.decision.is_none().then(|| self.trial.read(stepping::copy(&self.world)))
    }

    fn advance(mut self, go_on: &dyn Fn() -> bool) -> Result<Episode, RunError> {
        let limits = self.trial.limits();
        let mut ahead = stepping::copy(&self.world);
        while let Some(default) = next_recovery(&mut ahead, &limits, go_on)? {
            let before = Limits { events: Some(ahead.events() - 1), ..limits };
            match stepping::run_interruptible(&mut self.world, &before, &mut |_, _| !go_on()) {
                // The budget is where it was to go.
                Ok(_) | Err(RunError::EventLimit { .. }) => {}
                Err(error) => return Err(error),
            }
            let mut actions = Vec::new();
            for rung in Rung::ALL {
                if rung == default.rung || self.begins(default.agent, rung)? {
                    actions.push(rung);
                }
            }
            if actions.len() > 1 {
                return Ok(Episode { decision: Some(Decision { default, actions }), ..self });
            }
        }
        // This moves the clock to the end, or reports the budget that is used up.
        stepping::run_interruptible(&mut ahead, &limits, &mut |_, _| !go_on())?;
        Ok(Episode { world: ahead, ..self })
    }

    /// Whether the next event can begin this action for the agent, and for all others that it
    /// decides about.
    fn begins(&self, agent: AgentId, rung: Rung) -> Result<bool, RunError> {
        let world = self.stepped(Some(rung))?;
        let begun = || {
            world.model.recorder.trace[self.world.model.recorder.trace.len()..]
                .iter()
                .filter_map(recovery)
        };
        Ok(begun().any(|action| action.agent == agent) && begun().all(|action| action.rung == rung))
    }

    /// The simulation state after the next event, during which the ladder has only this rung, if
    /// one is named.
    fn stepped(&self, only: Option<Rung>) -> Result<ClusterSimulation, RunError> {
        let mut world = stepping::copy(&self.world);
        let mut stack = self.trial.stack.clone();
        if let Some(only) = only {
            let limit = |rung| if rung == only { u32::MAX } else { 0 };
            stack.ladder.retry_limit = limit(Rung::Retry);
            stack.ladder.restart_limit = limit(Rung::Restart);
            stack.ladder.restore_limit = limit(Rung::Restore);
            stack.ladder.relocate_limit = limit(Rung::Relocate);
            stack.ladder.rebuild_limit = limit(Rung::Rebuild);
            stack.ladder.skip_below = 0.0;
        }
        control::reconfigure(&mut world, stack);
        stepping::step(&mut world)?;
        control::reconfigure(&mut world, self.trial.stack.clone());
        Ok(world)
    }
}

/// Runs up to and including the next event in which a recovery begins; `None` if the run ends
/// before, or uses up a budget.
fn next_recovery(
    world: &mut ClusterSimulation,
    limits: &Limits,
    go_on: &dyn Fn() -> bool,
) -> Result<Option<Recovery>, RunError> {
    loop {
        let rows = world.model.recorder.trace.len();
        let next = world.events() + 1;
        if limits.events.is_some_and(|most| next > most) {
            return Ok(None);
        }
        match stepping::run_interruptible(
            world,
            &Limits { events: Some(next), ..*limits },
            &mut |_, _| !go_on(),
        ) {
            Ok(_) => return Ok(None),
            Err(RunError::EventLimit { .. }) => {}
            Err(error) => return Err(error),
        }
        if let Some(found) = world.model.recorder.trace[rows..].iter().find_map(recovery) {
            return Ok(Some(found));
        }
    }
}

fn recovery(row: &TraceRow) -> Option<Recovery> {
    let TraceKind::Stack {
        node,
        record: Record::RecoveryStarted { agent, rung, cause, attempt },
        ..
    } = row.kind
    else {
        return None;
    };
    Some(Recovery { at: row.at, node, agent, cause, attempt, rung })
}
