//! The state of the shown run at the selected instant, kept until one of them changes.

use std::sync::Arc;

use hms_inspect::session::{Affected, Truth, affected};
use hms_machine::Instant;

use crate::view::run::{Moment, RunView};
use crate::view::{RunId, View};

/// A cluster at an instant.
#[derive(Default)]
pub(super) struct State {
    /// What was true.
    pub(super) truth: Truth,
    /// What was up and not well.
    pub(super) affected: Vec<Affected>,
}

/// The last state that was shown.
#[derive(Default)]
pub(super) struct StateCache {
    /// Its run, its instant, and the rows of the trace that a restored simulation state had written
    /// by then.
    of: Option<(RunId, Instant, Option<usize>)>,
    state: Arc<State>,
}

impl StateCache {
    /// The state at the selected instant.
    pub(super) fn at(&mut self, run: &RunView, view: &View) -> Arc<State> {
        let moment = view
            .moment
            .as_ref()
            .filter(|moment| moment.run == run.id && moment.now == view.instant);
        self.at_instant(run, view.instant, moment)
    }

    /// From the restored simulation state if there is one, else from the index over the trace.
    pub(super) fn at_instant(
        &mut self,
        run: &RunView,
        instant: Instant,
        moment: Option<&Moment>,
    ) -> Arc<State> {
        let of = Some((run.id, instant, moment.map(|moment| moment.rows)));
        if self.of != of {
            let chronicle = &run.chronicle;
            let truth = moment.map_or_else(
                || run.truth.at(&chronicle.trace, instant),
                |moment| moment.truth.clone(),
            );
            let affected = affected(
                &chronicle.schedule,
                &chronicle.places,
                &truth,
                chronicle.topology.hosts(),
            );
            self.of = of;
            self.state = Arc::new(State { truth, affected });
        }
        Arc::clone(&self.state)
    }
}
