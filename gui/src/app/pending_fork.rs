//! Forks that a single click makes: a host that is broken, slowed down or cut off.
//!
//! A run in progress cannot be changed, and one that was opened has no snapshots to fork from. A
//! pending fork waits until the run has ended and has snapshots.

use hms_inspect::session::Fork;
use hms_machine::{Instant, NodeId};

use super::App;
use super::trials::Purpose;
use crate::command::Command;
use crate::view::RunId;
use crate::view::injection::{AFTER, Injection};

/// A fault in a host.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Change {
    node: NodeId,
    injection: Injection,
    /// The instant at which the run is forked.
    at: Instant,
}

/// A fork that waits.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct PendingFork {
    change: Change,
    /// While a run is in progress: its seed, and the newest run before it.
    run: Option<(u64, Option<RunId>)>,
}

impl PendingFork {
    /// Whether it waits for the end of a run, and not for its snapshots.
    pub(super) fn waits_for_a_run(&self) -> bool {
        self.run.is_some()
    }
}

impl App {
    /// Injects a fault at the instant that the user looks at.
    pub(super) fn inject(&mut self, node: NodeId, injection: Injection) {
        let at = self.view.live.as_ref().map_or(self.view.instant, |live| live.now);
        self.fork_when_ready(Change { node, injection, at });
    }

    /// Makes a fork as soon as that is possible.
    fn fork_when_ready(&mut self, change: Change) {
        if self.running.is_some() {
            let Some(seed) = self.view.live.as_ref().map(|live| live.seed) else { return };
            self.pending_fork = Some(PendingFork {
                change,
                run: Some((seed, self.view.runs.last().map(|run| run.id))),
            });
            self.carry_out(Command::Pause(false));
            if let Some(job) = self.running {
                self.workers.set_speed(job, None);
            }
            return self.view.show_info(
                "The run finishes first, so that the two can be compared; then the fork starts.",
            );
        }
        let Some(run) = self.view.run() else {
            return self.view.show_error("There is no run to fork: run a scenario first.");
        };
        if self.travels.contains_key(&run.id) {
            return self.fork_for(change);
        }
        self.pending_fork = Some(PendingFork { change, run: None });
        self.carry_out(Command::Restore);
        if self.restoring.is_none() {
            self.pending_fork = None;
        }
    }

    /// A run has ended, or its snapshots are ready: a fork that waited for that starts.
    pub(super) fn start_pending_fork(&mut self) {
        let Some(pending_fork) = self.pending_fork.take() else { return };
        if let Some((seed, before)) = pending_fork.run {
            let fresh = |id: RunId| before.is_none_or(|before| id > before);
            let run = self
                .view
                .runs
                .iter()
                .find(|run| fresh(run.id) && run.chronicle.inputs.seed().0 == seed);
            // Without it the run was cancelled, and the pending fork is dropped.
            let Some(id) = run.map(|run| run.id) else { return };
            self.carry_out(Command::Show(id));
        }
        self.fork_when_ready(pending_fork.change);
    }

    fn fork_for(&mut self, Change { node, injection, at }: Change) {
        let Some(run) = self.view.run().map(std::sync::Arc::clone) else { return };
        // At the end of a run a fault would have no effect, so it goes into the middle.
        let end = run.chronicle.end();
        let at = if at + AFTER < end { at } else { Instant::from_nanos(end.as_nanos() / 2) };
        let at = at.max(run.snapshots_begin());
        let host = run.node_name(node);
        let scenario =
            run.chronicle.inputs.scenario_text().to_owned() + &injection.rule(node, &host, at);
        let speed = self.view.speed;
        let Some(id) = self.branch(at, Fork { scenario: Some(scenario), stack: None }, speed)
        else {
            return;
        };
        self.awaited = Some((
            id,
            Purpose::Injected { fault: injection.name(&host, at), before: Some(run.id) },
        ));
    }
}
