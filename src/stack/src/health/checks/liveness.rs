//! Checks whether a subject responds to probes. A missing response is a bad reading, also if it is
//! only missing when the next is due.

use hms_machine::{Cause, Instant};

use super::{Check, CheckConfiguration, Reading, ReadingKind, Standard, Status};
use crate::health::Gate;

/// Failed while probes in a row get no response.
#[derive(Clone, Debug)]
pub struct Liveness {
    gate: Gate,
}

impl Liveness {
    /// A check that knows nothing yet.
    pub fn new(configuration: &CheckConfiguration) -> Self {
        Liveness { gate: Gate::new(configuration.failures()) }
    }

    fn judge(&mut self, responded: bool, at: Instant) -> Status {
        let failed = self.gate.observe(f64::from(u8::from(!responded)), at);
        if failed { Status::Failed { cause: Cause::Hang } } else { Status::Healthy }
    }
}

impl Check for Liveness {
    fn observe(&mut self, reading: &Reading, at: Instant) -> Option<Status> {
        if let Reading::Probe { responded } = *reading {
            Some(self.judge(responded, at))
        } else {
            None
        }
    }

    fn missed(&mut self, at: Instant) -> Option<Status> {
        Some(self.judge(false, at))
    }

    fn uses(&self, kind: ReadingKind) -> bool {
        kind == ReadingKind::Probe
    }

    fn reconfigure(&mut self, standard: &Standard) {
        self.gate.adopt(Liveness::new(&standard.checks).gate);
    }

    fn box_clone(&self) -> Box<dyn Check> {
        Box::new(self.clone())
    }
}
