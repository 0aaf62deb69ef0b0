//! The end of the cluster's start.
//!
//! Load begins before the replicas are ready, and callers react to the failures: they eject
//! replicas, open breakers and spend budgets, some for longer than any warm-up. So the nodes are
//! told once when the start is over ([`Machine::cluster_started`]): shortly after all replicas have
//! become ready, and at the end of the warm-up at the latest. A run without a warm-up measures the
//! start and keeps its effects.
//!
//! A scenario with `run.running` has no such start: replicas are ready at once, and load begins
//! when the callers have been told so.

use hms_machine::{Duration, Instant, Machine};
use hms_scenario::model::Run;

use super::World;
use super::event::InstanceId;

/// Time for the calls that met a replica which was not ready to end, their retries included.
const SETTLE: Duration = Duration::from_secs(2);

/// Time for the nodes of a running system to tell each other their replicas, across regions too. It
/// is fixed, so that every stack meets the same requests.
const INTRODUCTIONS: Duration = Duration::from_secs(1);

/// How far the start of the cluster has come.
#[derive(Clone, Copy, Debug)]
pub(super) struct Startup {
    /// Replicas whose first process has not become ready.
    starting: usize,
    /// When the start is over; `None` once the nodes have been told.
    ends: Option<Instant>,
}

impl Startup {
    pub(super) fn new(replicas: usize, warmup: Duration) -> Self {
        Startup { starting: replicas, ends: (!warmup.is_zero()).then_some(Instant::ZERO + warmup) }
    }

    /// The first process of a replica has become ready.
    pub(super) fn replica_ready(&mut self, now: Instant) {
        self.starting = self.starting.saturating_sub(1);
        if self.starting == 0 {
            self.ends = self.ends.map(|end| end.min(now.saturating_add(SETTLE)));
        }
    }
}

/// No client sends a request before this, and the first process of a replica needs no start-up time.
pub fn load_begins(run: &Run) -> Instant {
    if run.running { Instant::ZERO + INTRODUCTIONS } else { Instant::ZERO }
}

impl<M: Machine> World<M> {
    /// Whether a process stands for one that has been running since before the run.
    pub(super) fn was_running(&self, id: InstanceId, now: Instant) -> bool {
        self.instances[id.index()].start == 1 && now < load_begins(&self.scenario.run)
    }

    /// Tells the nodes if the start is over. This is checked before each request of a client,
    /// because it matters only to calls, and an event of its own would change the trace hash of
    /// every run.
    pub(super) fn end_startup(&mut self, now: Instant) {
        if self.startup.ends.take_if(|end| *end <= now).is_some() {
            self.nodes
                .iter_mut()
                .filter_map(|node| node.machine.as_mut())
                .for_each(M::cluster_started);
        }
    }
}
