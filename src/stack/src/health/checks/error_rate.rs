//! Checks which share of requests or disk operations fails.

use hms_machine::{Cause, Instant};

use super::error_window::ErrorWindow;
use super::{Check, CheckConfiguration, Reading, ReadingKind, Standard, Status};
use crate::health::Grader;

/// From this share of failing requests on, a subject has failed rather than degraded.
const FAILED_SHARE: f64 = 0.5;
/// A disk has recovered after as many good operations in a row as would have had this many errors.
/// One that still fails gets so far about once in a thousand tries.
const ERRORS_EXPECTED: f64 = 7.0;

/// The operations of a disk since it was found to fail. It is avoided from then on, so the window
/// holds too few of them to show that it still fails.
#[derive(Clone, Copy, Debug, Default)]
struct Episode {
    /// Up to the last error.
    operations: f64,
    errors: f64,
    /// Since the last error.
    good: f64,
}

impl Episode {
    fn add(&mut self, ok: u64, errors: u64) {
        self.good += ok as f64;
        if errors > 0 {
            self.operations += std::mem::take(&mut self.good) + errors as f64;
            self.errors += errors as f64;
        }
    }

    /// Whether the errors have stopped. A share below `least` counts as `least`.
    fn is_over(self, least: f64) -> bool {
        self.good * least.max(self.errors / self.operations.max(1.0)) >= ERRORS_EXPECTED
    }
}

/// Degraded, or failed, while many requests fail.
#[derive(Clone, Debug)]
pub struct ErrorRate {
    cause: Cause,
    window: ErrorWindow,
    grader: Grader,
    error_ratio: f64,
    episode: Option<Episode>,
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
            error_ratio: configuration.error_ratio,
            episode: None,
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
        self.episode.iter_mut().for_each(|episode| episode.add(ok, errors));
        let share = self.window.observe(ok, errors, at)?;
        let status = Status::of(self.grader.observe(share, at), self.cause);
        if status.cause() == Some(Cause::DiskErrors) {
            self.episode.get_or_insert_default();
            return Some(status);
        }
        self.episode.take_if(|episode| episode.is_over(self.error_ratio));
        Some(self.episode.map_or(status, |_| Status::Degraded { cause: self.cause }))
    }

    fn mending(&self) -> bool {
        self.window.have_errors_stopped()
    }

    fn uses(&self, kind: ReadingKind) -> bool {
        matches!(kind, ReadingKind::Work | ReadingKind::Outcomes)
    }

    fn reconfigure(&mut self, standard: &Standard) {
        let new = ErrorRate::new(&standard.checks);
        self.error_ratio = new.error_ratio;
        self.window.adopt(&new.window);
        self.grader.adopt(new.grader);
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
