//! Makes the plans of a leader, on a thread beside its work.

use std::sync::Arc;

use hms_machine::change::PlanRequest;
use hms_machine::{Duration, Machine};
use hms_trial::planner::{Meter, plan};

use super::{Driver, Event};
use crate::system::thread_cpu;

/// The niceness of the thread: every other process gets a core first.
const NICENESS: i32 = 19;

/// The CPU time of a thread that does nothing but plan.
struct ThreadMeter;

impl Meter for ThreadMeter {
    fn cpu(&self, _events: u64) -> Duration {
        thread_cpu()
    }
}

impl Driver {
    /// Begins a plan. [`Event::Planned`] follows.
    pub(super) fn begin_plan(&mut self, request: PlanRequest) {
        let Some(briefing) = self.stack.briefing().cloned() else { return };
        let (scenario, installed) = (Arc::clone(&self.setup.scenario), Arc::clone(&self.installed));
        let seed = self.setup.streams.seed().derive("operator", self.now().as_nanos());
        let events = self.events.clone();

        let planning = std::thread::Builder::new().name("planner".to_owned()).spawn(move || {
            // On Linux this concerns only the calling thread. The budget holds without it too.
            let _ = rustix::process::setpriority_process(None, NICENESS);
            let plan = plan(&scenario, &installed, &request, &briefing, seed, &mut ThreadMeter);
            // Nobody waits for it if the run is over.
            let _ = events.send(Event::Planned(Box::new(plan)));
        });
        self.failure = self.failure.take().or(planning.err());
    }
}
