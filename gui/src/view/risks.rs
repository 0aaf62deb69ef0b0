//! The review of the model, as the view Risks shows it.

use std::collections::BTreeSet;
use std::path::PathBuf;

use hms_lab::review::Review;
use hms_study::remedies::Remedy;

use crate::view::exchange::Exported;

/// The state of the view.
#[derive(Debug, Default)]
pub struct Risks {
    /// The changed files; none for today's risks.
    pub with: Vec<PathBuf>,
    /// The run id of the model for which a review was started last.
    pub model: Option<String>,
    /// Its job, until that ends.
    pub job: Option<u64>,
    /// About how much of it is done.
    pub share: f32,
    /// Its result, or why there is none.
    pub outcome: Option<Result<Review, String>>,
    /// The positions of the findings whose remedies are ticked.
    pub ticked: BTreeSet<usize>,
    /// What these do together, once that is measured.
    pub fixed: Option<Fixed>,
}

/// Remedies that were judged together.
#[derive(Debug)]
pub struct Fixed {
    /// The judgement.
    pub fix: hms_lab::review::Fix,
    /// Their patch, if they are confirmed and the model stands for a real system.
    pub exported: Option<Exported>,
}

impl Risks {
    /// The review, if there is one.
    pub fn review(&self) -> Option<&Review> {
        self.outcome.as_ref()?.as_ref().ok()
    }

    /// The remedies that are ticked.
    pub fn remedies(&self) -> impl Iterator<Item = &Remedy> {
        self.ticked
            .iter()
            .filter_map(|position| self.review()?.findings.get(*position)?.remedy.as_ref())
    }
}
