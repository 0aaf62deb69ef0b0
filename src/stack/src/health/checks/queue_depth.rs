//! Checks whether a queue is nearly full.

use hms_machine::{Cause, Instant};

use super::{Check, CheckConfiguration, Reading, ReadingKind, Standard, Status};
use crate::health::Gate;

/// Degraded while the queue is nearly full. A queue with a limit of 0 is ignored.
#[derive(Clone, Debug)]
pub struct QueueDepth {
    gate: Gate,
}

impl QueueDepth {
    /// A check that knows nothing yet.
    pub fn new(configuration: &CheckConfiguration) -> Self {
        QueueDepth { gate: Gate::new(configuration.share(configuration.queue_share)) }
    }
}

impl Check for QueueDepth {
    fn observe(&mut self, reading: &Reading, at: Instant) -> Option<Status> {
        let Reading::Queue { .. } = reading else { return None };
        let full = self.gate.observe(reading.value()?, at);
        Some(if full { Status::Degraded { cause: Cause::Queue } } else { Status::Healthy })
    }

    fn uses(&self, kind: ReadingKind) -> bool {
        kind == ReadingKind::Queue
    }

    fn reconfigure(&mut self, standard: &Standard) {
        self.gate.adopt(QueueDepth::new(&standard.checks).gate);
    }

    fn box_clone(&self) -> Box<dyn Check> {
        Box::new(self.clone())
    }
}
