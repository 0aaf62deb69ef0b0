//! Checks whether work of a known length takes too long on this node's processor.

use hms_machine::{Cause, Instant};

use super::{Check, CheckConfiguration, Reading, ReadingKind, Standard, Status};
use crate::health::Gate;

/// Degraded while self-tests take much longer than on an idle processor of full speed.
#[derive(Clone, Debug)]
pub struct CpuDelay {
    gate: Gate,
}

impl CpuDelay {
    /// A check that knows nothing yet.
    pub fn new(configuration: &CheckConfiguration) -> Self {
        CpuDelay { gate: Gate::new(configuration.ratio(configuration.processor_ratio)) }
    }
}

impl Check for CpuDelay {
    fn observe(&mut self, reading: &Reading, at: Instant) -> Option<Status> {
        let Reading::Processor { .. } = reading else { return None };
        let slow = self.gate.observe(reading.value()?, at);
        Some(if slow { Status::Degraded { cause: Cause::SlowCpu } } else { Status::Healthy })
    }

    /// A self-test that is late has waited for a core, which does not show that the core is slow.
    fn missed(&mut self, _at: Instant) -> Option<Status> {
        None
    }

    fn uses(&self, kind: ReadingKind) -> bool {
        kind == ReadingKind::Processor
    }

    fn reconfigure(&mut self, standard: &Standard) {
        self.gate.adopt(CpuDelay::new(&standard.checks).gate);
    }

    fn box_clone(&self) -> Box<dyn Check> {
        Box::new(self.clone())
    }
}
