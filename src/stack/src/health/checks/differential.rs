//! Checks for gray failures: liveness probes get a response, but requests fail.
//!
//! Huang et al. 2017 ("Gray Failure: The Achilles' Heel of Cloud-Scale Systems") call it
//! differential observability: the monitor sees a healthy process, its users do not. So this check
//! looks at both, and reports only if they disagree; if probes fail too, the liveness check reports
//! it.

use hms_machine::{Cause, Instant};

use super::error_rate::outcomes;
use super::error_window::ErrorWindow;
use super::{Check, CheckConfiguration, Reading, ReadingKind, Standard, Status};
use crate::health::Gate;

/// Failed while the last probe got a response and many requests fail.
#[derive(Clone, Debug)]
pub struct Differential {
    responded: Option<bool>,
    /// Whether a liveness probe got a response since the last work that ended or was missed.
    is_alive: bool,
    window: ErrorWindow,
    gate: Gate,
}

impl Differential {
    /// A check that knows nothing yet.
    pub fn new(configuration: &CheckConfiguration) -> Self {
        Differential {
            responded: None,
            is_alive: false,
            window: ErrorWindow::new(configuration.error_window, configuration.error_volume),
            gate: Gate::new(configuration.smoothed(configuration.share(configuration.error_ratio))),
        }
    }

    fn judge(&self) -> Option<Status> {
        let gray = self.responded? && self.gate.raised();
        Some(if gray { Status::Failed { cause: Cause::Errors } } else { Status::Healthy })
    }
}

impl Check for Differential {
    fn observe(&mut self, reading: &Reading, at: Instant) -> Option<Status> {
        if let Reading::Probe { responded } = *reading {
            self.responded = Some(responded);
            self.is_alive = responded;
        } else {
            self.is_alive = false;
            let (ok, errors) = outcomes(reading)?;
            let share = self.window.observe(ok, errors, at)?;
            self.gate.observe(share, at);
        }
        self.judge()
    }

    /// The synthetic request got no response in time. That is a failure of work, unless the whole
    /// process has stalled.
    fn missed(&mut self, at: Instant) -> Option<Status> {
        if !self.is_alive {
            return None;
        }
        self.observe(&Reading::Outcomes { ok: 0, errors: 1 }, at)
    }

    fn mending(&self) -> bool {
        self.window.have_errors_stopped()
    }

    fn uses(&self, kind: ReadingKind) -> bool {
        matches!(kind, ReadingKind::Probe | ReadingKind::Work | ReadingKind::Outcomes)
    }

    fn reconfigure(&mut self, standard: &Standard) {
        let new = Differential::new(&standard.checks);
        self.window.adopt(&new.window);
        self.gate.adopt(new.gate);
    }

    fn box_clone(&self) -> Box<dyn Check> {
        Box::new(self.clone())
    }
}
