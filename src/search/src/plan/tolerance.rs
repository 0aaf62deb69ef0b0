//! The gate's one table: which setbacks keep a candidate from being recommended.
//!
//! | tolerance | of | in a review | under one fault of the stress test | under several | in a verdict |
//! |---|---|---|---|---|---|
//! | `Nothing` | an import | worse | worse | near harm | harm |
//! | `Worse` | stated faults, a campaign | harm | near harm | near harm | harm |
//! | `Picked` | what the user has picked | a collapse, a duplicate write | the same | the same | the same |
//!
//! Selection, verdict and export all ask [`Tolerance::allows`]. `hms review` has the first row.

use hms_study::outcomes::{Figure, Judged, Rise, Setback, Severity};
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
    /// In a review, or in single cases of the search.
    Review,
    /// Under one fault of the stress test.
    OneFault,
    /// Under several.
    SeveralFaults,
    /// In the conditions of a verdict.
    Verdict,
}

impl Evidence {
    /// Under these faults of the stress test.
    pub(crate) fn under(faults: &Faults) -> Evidence {
        if faults.len() == 1 { Evidence::OneFault } else { Evidence::SeveralFaults }
    }
}

impl Tolerance {
    /// A rise as a multiple of the least one that is rejected. A pick is measured against harm.
    pub(crate) fn size(self, rise: &Rise, evidence: Evidence) -> f64 {
        use Evidence::{OneFault, Review, SeveralFaults};

        let of_harm = rise.size(Severity::Harm);
        match (self, evidence) {
            (Tolerance::Picked, ..) => of_harm,
            (Tolerance::Nothing, Review | OneFault) => of_harm.max(rise.size(Severity::Worse)),
            (_, OneFault | SeveralFaults) => rise.size_under_stress(),
            _ => of_harm,
        }
    }

    /// Whether a candidate with this rise may be recommended.
    pub(crate) fn allows(self, rise: &Rise, evidence: Evidence) -> bool {
        let is_accepted = self == Tolerance::Picked && rise.figure == Figure::Errors;
        is_accepted || self.size(rise, evidence) < 1.0
    }

    /// The first setback that keeps a candidate from being recommended.
    pub(crate) fn objection(self, findings: &[Judged], evidence: Evidence) -> Option<Setback> {
        findings.iter().find_map(|judged| {
            let rise = judged.rises.iter().find(|(rise, _)| !self.allows(rise, evidence))?;
            Some(judged.setback(*rise))
        })
    }

    /// Whether [`Tolerance::Picked`] allows this setback.
    pub(crate) fn can_be_picked(setback: &Setback) -> bool {
        setback.figure == Figure::Errors || setback.severity < Severity::Harm
    }
}
