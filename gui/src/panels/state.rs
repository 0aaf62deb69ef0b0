//! The state of the shown run at the selected instant, kept until one of them changes.

use std::sync::Arc;

use hms_inspect::session::{Affected, Truth, affected};
use hms_machine::Instant;

use crate::view::run::RunView;
use crate::view::{RunId, View};

/// A cluster at an instant.
#[derive(Default)]
pub(crate) struct State {
    /// What was true.
    pub(crate) truth: Truth,
    /// What was up and not well.
    pub(crate) affected: Vec<Affected>,
}

/// The last state that was shown.
#[derive(Default)]
pub(crate) struct StateCache {
    /// Its run, its instant, and the rows of the trace that a restored simulation state had written
    /// by then.
    of: Option<(RunId, Instant, Option<usize>)>,
    state: Arc<State>,
}

impl StateCache {
    /// The state at the selected instant: from the restored simulation state if there is one, else
    /// from the index over the trace.
    pub(crate) fn at(&mut self, run: &RunView, view: &View) -> Arc<State> {
        let moment = view
            .moment
            .as_ref()
            .filter(|moment| moment.run == run.id && moment.now == view.instant);
        let of = Some((run.id, view.instant, moment.map(|moment| moment.rows)));
        if self.of != of {
            let chronicle = &run.chronicle;
            let truth = moment.map_or_else(
                || run.truth.at(&chronicle.trace, view.instant),
                |moment| moment.truth.clone(),
            );
            let hosts = chronicle.topology.hosts();
            let affected = affected(&chronicle.schedule, &chronicle.places, &truth, hosts);
            (self.of, self.state) = (of, Arc::new(State { truth, affected }));
        }
        Arc::clone(&self.state)
    }
}
