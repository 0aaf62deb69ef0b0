//! Checks whether a subject reports that it is ready. Silence is the matter of the liveness check.

use hms_machine::{Cause, Instant};

use super::{Check, CheckConfiguration, Reading, ReadingKind, Standard, Status};
use crate::health::Gate;

/// Failed while the subject reports that it is not ready.
#[derive(Clone, Debug)]
pub struct Readiness {
    gate: Gate,
}

impl Readiness {
    /// A check that knows nothing yet.
    pub fn new(configuration: &CheckConfiguration) -> Self {
        Readiness { gate: Gate::new(configuration.failures()) }
    }
}

impl Check for Readiness {
    fn observe(&mut self, reading: &Reading, at: Instant) -> Option<Status> {
        let Reading::Ready(ready) = *reading else { return None };
        let failed = self.gate.observe(f64::from(u8::from(!ready)), at);
        Some(if failed { Status::Failed { cause: Cause::Hang } } else { Status::Healthy })
    }

    fn uses(&self, kind: ReadingKind) -> bool {
        kind == ReadingKind::Ready
    }

    fn reconfigure(&mut self, standard: &Standard) {
        self.gate.adopt(Readiness::new(&standard.checks).gate);
    }

    fn box_clone(&self) -> Box<dyn Check> {
        Box::new(self.clone())
    }
}
