//! Selects runs, incidents and instants, and forks runs.

use std::sync::Arc;

use hms_inspect::session::Fork;
use hms_machine::Instant;

use super::App;
use super::trials::BUSY;
use crate::view::RunId;
use crate::view::run::RunView;
use crate::worker::{Ask, Branch, restore};

const BEFORE_FORK: &str =
    "This instant lies before the fork: go to it in the original to step or fork there.";

impl App {
    pub(super) fn show(&mut self, id: RunId) {
        let view = &mut self.view;
        if view.shown == Some(id) {
            return;
        }
        view.shown = Some(id);
        view.incident = None;
        view.moment = None;
        view.instant =
            view.instant.min(view.run().map_or(Instant::ZERO, |run| run.chronicle.end()));
        if view.node.is_some_and(|node| {
            view.run().is_none_or(|run| node.index() >= run.chronicle.topology.nodes())
        }) {
            view.node = None;
        }
        let instant = view.instant;
        self.seek(instant);
    }

    pub(super) fn close(&mut self, id: RunId) {
        self.travels.remove(&id);
        let view = &mut self.view;
        view.runs.retain(|run| run.id != id);
        if view.shown == Some(id) {
            view.shown = None;
            view.incident = None;
            view.moment = None;
            if let Some(last) = view.runs.last().map(|run| run.id) {
                self.show(last);
            }
        }
    }

    pub(super) fn select_incident(&mut self, incident: Option<usize>) {
        self.view.incident = incident;
        let start =
            incident.and_then(|place| Some(self.view.run()?.chronicle.episodes.get(place)?.start));
        if let Some(start) = start {
            self.seek(start);
        }
    }

    pub(super) fn seek(&mut self, instant: Instant) {
        let view = &mut self.view;
        view.instant = instant.min(view.run().map_or(Instant::ZERO, |run| run.chronicle.end()));
        if view.player.plays {
            // Only the simulation state at the instant at which the player stops is needed, not
            // those on the way.
            return;
        }
        let instant = view.instant;
        let node = view.node;
        if self.is_before_snapshots() {
            self.view.moment = None;
        } else if let Some(id) = self.view.shown {
            self.ask(id, Ask::Seek(instant, node));
        }
    }

    pub(super) fn step(&mut self, by: i64) {
        if self.is_before_snapshots() {
            return self.view.show_error(BEFORE_FORK);
        }
        let node = self.view.node;
        if !self.view.shown.is_some_and(|id| self.ask(id, Ask::Step(by, node))) {
            self.view.show_error(
                "Events can be stepped once the run's instants are restored: \
                press Restore on the tab Hosts.",
            );
        }
    }

    pub(super) fn restore(&mut self) {
        let Some(run) = self.view.run().map(Arc::clone) else { return };
        if self.travels.contains_key(&run.id) || self.restoring.is_some() {
            return;
        }
        let id = run.id;
        if run.forked.is_some() {
            return self.view.show_error(
                "A fork cannot be made again from its inputs alone: fork \
                once more from its original.",
            );
        }
        if run.chronicle.inputs.is_live() {
            return self.view.show_error(
                "A live run cannot be replayed, so it has no time travel and no forks.",
            );
        }
        let spare = self.reserve_run_ids(1);
        self.view.restoring = Some(0.0);
        self.restoring = Some((id, self.workers.start(move |desk| restore(desk, &run, spare))));
    }

    /// Shows a recomputed run at the selected instant, and keeps the stored one in the list.
    pub(super) fn show_recomputed(&mut self, run: Arc<RunView>) {
        let id = run.id;
        self.view.runs.push(run);
        self.view.runs.sort_by_key(|run| run.id);
        self.show(id);
        self.view.show_info(
            "These figures are recomputed from the stored inputs with the current model, which \
             does not reproduce the stored run. That run stays open.",
        );
    }

    pub(super) fn query(&mut self, query: String) {
        if self.view.run().is_some_and(|run| run.chronicle.inputs.is_live()) {
            return self
                .view
                .show_error("A live run cannot be replayed, so it has no metrics to query.");
        }
        let job = self.workers.job();
        if let Some(earlier) = self.view.querying.replace(job.job) {
            self.workers.stop(earlier);
        }
        if !self.view.shown.is_some_and(|id| self.ask(id, Ask::Query(query, job))) {
            self.view.show_error(
                "Metrics can be queried once the run's instants are restored: press Restore.",
            );
        }
    }

    pub(super) fn fork(&mut self, fork: Fork) {
        if self.running.is_some() {
            return self.view.show_error(BUSY);
        }
        if self.is_before_snapshots() {
            return self.view.show_error(BEFORE_FORK);
        }
        self.branch(self.view.instant, fork, self.view.speed);
    }

    /// Starts a fork of the shown run and returns its id. Shows an error if there are no snapshots.
    pub(super) fn branch(&mut self, at: Instant, fork: Fork, speed: Option<f64>) -> Option<RunId> {
        let id = self.reserve_run_ids(1);
        let job = self.workers.job();
        let number = job.job;
        self.workers.set_speed(number, speed);
        let branch = Box::new(Branch { id, at, fork, job });
        if self.view.shown.is_some_and(|shown| self.ask(shown, Ask::Fork(branch))) {
            self.running = Some(number);
            return Some(id);
        }
        self.view.show_error(
            "The run's instants have to be restored before it can be forked: \
            press Restore on the tab Hosts.",
        );
        None
    }

    /// Whether the selected instant lies before the first snapshot of the run, as the past of a
    /// fork does.
    fn is_before_snapshots(&self) -> bool {
        self.view.run().is_some_and(|run| self.view.instant < run.snapshots_begin())
    }

    /// Sends a request to the thread that has the snapshots of a run, if there is one. A thread
    /// that has failed is removed with its results, so that the run can be restored again.
    fn ask(&mut self, id: RunId, ask: Ask) -> bool {
        let Some(travel) = self.travels.get(&id) else { return false };
        let accepted = travel.ask(ask);
        if !accepted {
            self.travels.remove(&id);
            self.view.moment.take_if(|moment| moment.run == id);
        }
        accepted
    }
}
