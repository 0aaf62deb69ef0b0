//! The review of the model, as the view Risks shows it.

use std::path::PathBuf;

use hms_lab::review::Review;

/// The state of the view.
#[derive(Debug, Default)]
pub struct Risks {
    /// Whether it takes the place of the run.
    pub is_shown: bool,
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
}
