//! The gate's one table: which setbacks keep a candidate from being recommended.
//!
//! | tolerance | of | in a review, or under one fault | elsewhere |
//! |---|---|---|---|
//! | `Nothing` | an import | worse | harm |
//! | `Worse` | stated faults, a campaign | harm | harm |
//! | `Picked` | what the user has picked | a collapse, a duplicate write | the same |
//!
//! Selection, verdict and export all ask [`Tolerance::limit`]. `hms review` has the first row.

use hms_study::outcomes::{Figure, Setback, Severity};
use serde::{Deserialize, Serialize};

use crate::stress::faults::Faults;

/// What a winner may make worse.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Tolerance {
    /// Nothing under a single fault.
    Nothing,
    /// Anything short of harm.
    #[default]
    Worse,
    /// Also any error rate, since the user has picked it. Never a collapse or a duplicate write.
    Picked,
}

/// Where a setback has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// In a review, or under one fault of the stress test.
    SingleFault,
    /// Under several faults of the stress test, or in the conditions of a verdict.
    Other,
}

impl Evidence {
    /// Under these faults of the stress test.
    pub(crate) fn under(faults: &Faults) -> Evidence {
        if faults.len() == 1 { Evidence::SingleFault } else { Evidence::Other }
    }
}

impl Tolerance {
    /// The least severity that is not accepted.
    pub(crate) fn limit(self, evidence: Evidence) -> Severity {
        match (self, evidence) {
            (Tolerance::Nothing, Evidence::SingleFault) => Severity::Worse,
            _ => Severity::Harm,
        }
    }

    /// Whether a candidate with this setback may be recommended.
    pub(crate) fn allows(self, setback: &Setback, evidence: Evidence) -> bool {
        let is_accepted = self == Tolerance::Picked && setback.figure == Figure::Errors;
        is_accepted || setback.severity < self.limit(evidence)
    }
}
