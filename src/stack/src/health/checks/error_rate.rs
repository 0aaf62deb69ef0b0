//! Checks which share of requests or disk operations fails.

use hms_machine::{Cause, Instant};

use super::error_window::ErrorWindow;
use super::{Check, CheckConfiguration, Reading, ReadingKind, Status};
use crate::health::Grader;

/// From this share of failing requests on, a subject has failed rather than degraded.
const FAILED_SHARE: f64 = 0.5;

/// Degraded, or failed, while many requests fail.
#[derive(Clone, Debug)]
pub struct ErrorRate {
    cause: Cause,
    window: ErrorWindow,
    grader: Grader,
}

impl ErrorRate {
    /// A check of requests, without readings yet.
    pub fn new(configuration: &CheckConfiguration) -> Self {
        ErrorRate::reporting(Cause::Errors, configuration)
    }

    /// A check of a disk's operations, without readings yet.
    pub fn of_disk(configuration: &CheckConfiguration) -> Self {
        ErrorRate::reporting(Cause::DiskErrors, configuration)
    }

    fn reporting(cause: Cause, configuration: &CheckConfiguration) -> Self {
        let threshold = |share: f64| configuration.smoothed(configuration.share(share));
        ErrorRate {
            cause,
            window: ErrorWindow::new(configuration.error_window, configuration.error_volume),
            grader: Grader::new(
                threshold(configuration.error_ratio),
                threshold(FAILED_SHARE.max(configuration.error_ratio)),
            ),
        }
    }
}

impl Check for ErrorRate {
    fn observe(&mut self, reading: &Reading, at: Instant) -> Option<Status> {
        let (ok, errors) = outcomes(reading)?;
        let share = self.window.observe(ok, errors, at)?;
        Some(Status::of(self.grader.observe(share, at), self.cause))
    }

    fn mending(&self) -> bool {
        self.window.have_errors_stopped()
    }

    fn uses(&self, kind: ReadingKind) -> bool {
        matches!(kind, ReadingKind::Work | ReadingKind::Outcomes)
    }

    fn box_clone(&self) -> Box<dyn Check> {
        Box::new(self.clone())
    }
}

/// The requests of a reading: successful ones, and others.
pub(super) fn outcomes(reading: &Reading) -> Option<(u64, u64)> {
    match *reading {
        Reading::Outcomes { ok, errors } => Some((ok, errors)),
        Reading::Work { ok, .. } => Some((u64::from(ok), u64::from(!ok))),
        Reading::Probe { .. }
        | Reading::Ready(_)
        | Reading::Latency(_)
        | Reading::Queue { .. }
        | Reading::Memory { .. }
        | Reading::Handles { .. }
        | Reading::DiskOperation(_)
        | Reading::DiskSpace { .. }
        | Reading::Processor { .. }
        | Reading::Clocks { .. }
        | Reading::Comparison { .. } => None,
    }
}
