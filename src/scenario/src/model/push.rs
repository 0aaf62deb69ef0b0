//! Pushes of configuration, and faults of the way that they take.

use hms_machine::change::Document;
use hms_machine::{Duration, Ratio, ServiceId};

use crate::file::Flaw;

/// What happens to the configuration.
#[derive(Clone, Debug, PartialEq)]
pub enum ChangeFault {
    /// The operator pushes a change.
    Push(Push),
    /// The hosts exchange nothing with the configuration store, and take no pushes.
    StoreCutOff,
}

/// A change, and the truth about it.
#[derive(Clone, Debug, PartialEq)]
pub struct Push {
    /// `None` for a good one.
    pub flaw: Option<Flaw>,
    /// Parameters of the stack. Without any, it is a release of the services' own configuration.
    pub set: Document,
    /// The version that it goes back to, in place of either.
    pub restore: Option<u32>,
    /// Multiplier of the work of a request under the release, at least 1.
    pub factor: f64,
    /// Share of the requests that fail under the release.
    pub errors: Ratio,
    /// Time from the start of a process until these two begin.
    pub after: Duration,
    /// The only service that gets the release; `None`: all do.
    pub service: Option<ServiceId>,
}

impl Push {
    /// A release without a flaw.
    pub fn good_release(service: Option<ServiceId>) -> Push {
        Push {
            flaw: None,
            set: Document::new(),
            restore: None,
            factor: 1.0,
            errors: Ratio::ZERO,
            after: Duration::ZERO,
            service,
        }
    }

    /// Whether it is a new version of services, and needs no configuration store.
    pub fn is_release(&self) -> bool {
        let is_of_program = matches!(
            self.flaw,
            None | Some(Flaw::Toxic | Flaw::CrashOnLoad | Flaw::SlowPoison | Flaw::SchemaSkew)
        );
        is_of_program && self.set.is_empty() && self.restore.is_none()
    }
}

impl ChangeFault {
    /// The kind, as files write it.
    pub const fn name(&self) -> &'static str {
        match self {
            ChangeFault::Push(_) => "push",
            ChangeFault::StoreCutOff => "store_cut_off",
        }
    }
}
