//! What a winner may make worse.

use hms_study::outcomes::{Figure, Setback, Severity};
use serde::{Deserialize, Serialize};

/// What a winner may make worse.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Tolerance {
    /// Nothing: it has to pass a review.
    Nothing,
    /// Anything short of harm.
    #[default]
    Worse,
    /// Also any error rate, since the user has picked it. Never a collapse or a duplicate write.
    Picked,
}

impl Tolerance {
    pub(crate) fn allows(self, setback: &Setback) -> bool {
        match self {
            Tolerance::Nothing => false,
            Tolerance::Worse => setback.severity == Severity::Worse,
            Tolerance::Picked => {
                setback.severity == Severity::Worse || setback.figure == Figure::Errors
            }
        }
    }

    /// The same outside a review, where worse is always allowed.
    pub(crate) fn elsewhere(self) -> Tolerance {
        self.max(Tolerance::Worse)
    }
}
