//! Checks whether memory, handles, disk space or a queue is used up, or will be soon.
//!
//! Two tests: how much is in use now, and when it will be used up if the trend goes on (a leak; see
//! [`Predictor`]).

use hms_machine::{Cause, Instant};

use super::{Check, CheckConfiguration, Reading, ReadingKind, Standard, Status};
use crate::health::{Gate, Grade, Grader, PredictionConfiguration, Predictor, Threshold};

/// A resource that is used up to this share has failed its users: the next large request is refused
/// or kills.
const FAILED_SHARE: f64 = 0.98;

/// What can be used up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource {
    /// [`Reading::Memory`].
    Memory,
    /// [`Reading::Handles`].
    Handles,
    /// [`Reading::DiskSpace`].
    Disk,
}

impl Resource {
    /// The readings that measure it.
    pub const fn reading(self) -> ReadingKind {
        match self {
            Resource::Memory => ReadingKind::Memory,
            Resource::Handles => ReadingKind::Handles,
            Resource::Disk => ReadingKind::DiskSpace,
        }
    }

    /// What is reported when it is nearly used up, or will be soon.
    const fn cause(self) -> Cause {
        match self {
            Resource::Memory => Cause::MemoryTrend,
            Resource::Handles => Cause::Handles,
            Resource::Disk => Cause::DiskFull,
        }
    }
}

/// Degraded while a resource is nearly used up or will be soon; failed when there is next to
/// nothing left.
#[derive(Clone, Debug)]
pub struct ResourceTrend {
    resource: Resource,
    share: Grader,
    /// `None` with prediction switched off.
    predictor: Option<Predictor>,
    /// Seconds until the resource is used up.
    left: Gate,
}

impl ResourceTrend {
    /// A check that knows nothing yet.
    pub fn new(
        resource: Resource,
        configuration: &CheckConfiguration,
        prediction: &PredictionConfiguration,
    ) -> Self {
        let share = configuration.exhaustion_share;
        let horizon = prediction.horizon.as_secs_f64();
        ResourceTrend {
            resource,
            share: Grader::new(
                configuration.share(share),
                configuration.share(FAILED_SHARE.max(share)),
            ),
            predictor: prediction.enabled.then(|| Predictor::new(prediction)),
            // A trend comes from a window of readings, so one trend is enough.
            left: Gate::new(
                Threshold::below(horizon, 2.0 * horizon)
                    .in_a_row(1, configuration.good_in_a_row)
                    .held(configuration.hold),
            ),
        }
    }
}

impl Check for ResourceTrend {
    fn observe(&mut self, reading: &Reading, at: Instant) -> Option<Status> {
        if reading.kind() != self.resource.reading() {
            return None;
        }
        let share = reading.value()?;
        let leaks = self.predictor.as_mut().is_some_and(|predictor| {
            predictor.observe(share, at);
            let exhaustion = predictor.exhaustion(1.0);
            let left = exhaustion.map_or(f64::INFINITY, |exhaustion| {
                exhaustion.at.saturating_since(at).as_secs_f64()
            });
            self.left.observe(left, at)
        });
        let grade = self.share.observe(share, at);
        Some(Status::of(
            if leaks { grade.max(Grade::Degraded) } else { grade },
            self.resource.cause(),
        ))
    }

    fn uses(&self, kind: ReadingKind) -> bool {
        kind == self.resource.reading()
    }

    fn reconfigure(&mut self, standard: &Standard) {
        let new = ResourceTrend::new(self.resource, &standard.checks, &standard.prediction);
        self.share.adopt(new.share);
        self.left.adopt(new.left);
    }

    fn box_clone(&self) -> Box<dyn Check> {
        Box::new(self.clone())
    }
}
