//! Why a search has no result.

use hms_inputs::InputError;
use hms_study::outcomes::{GridError, Stopped};
use thiserror::Error;

use crate::storage::EvolveError;
use crate::storage::no_recommendation::NoRecommendation;

/// Why a scenario cannot be optimized.
#[derive(Debug, Error)]
pub enum SearchError {
    /// The scenario is not valid in one of the other conditions.
    #[error(transparent)]
    Input(#[from] InputError),
    /// An objective, gene, algorithm or point does not exist.
    #[error("{0}")]
    Request(String),
    /// The result of an earlier search cannot be read.
    #[error(transparent)]
    Stored(#[from] NoRecommendation),
    /// The baseline's system has no setting that the search may change.
    #[error(
        "the baseline `{baseline}` has nothing to tune in `{scenario}`: {cause}\nStart from the \
         system that you run, such as --from istio, haproxy, nginx or kubernetes, or from your \
         own stack file that extends one of them."
    )]
    NothingToTune {
        /// Name of the scenario.
        scenario: String,
        /// Name of the baseline.
        baseline: String,
        /// Why.
        cause: &'static str,
    },
    /// Clients are served well already.
    #[error(
        "nothing fails in `{scenario}`: with the baseline `{baseline}` all requests succeed on \
         {seeds} seeds\n{advice}"
    )]
    NothingFails {
        /// Name of the scenario.
        scenario: String,
        /// Name of the baseline.
        baseline: String,
        /// The number of seeds that were run.
        seeds: usize,
        /// What to add to the scenario.
        advice: String,
    },
    /// The baseline is as good as possible in the objectives, though not in others.
    #[error(
        "there is nothing to gain in {}: the baseline `{baseline}` has none on {seeds} seeds\n  \
         fix: name another --objective, such as error_rate",
        objectives.join(" or ")
    )]
    NothingToGain {
        /// The keys of the objectives.
        objectives: Vec<String>,
        /// Name of the baseline.
        baseline: String,
        /// The number of seeds that were run.
        seeds: usize,
    },
    /// The time limit leaves too little for the gate and the verdict.
    #[error(
        "--minutes: the limit is too short. No change is recommended without the checks for harm \
         and the verdict, which need about {} here\n  fix: give it at least --minutes {minutes}, \
         or use more cores",
        super::pace::rough_time(*needed)
    )]
    TooLittleTime {
        /// The least time of a search.
        needed: std::time::Duration,
        /// A limit that will do.
        minutes: f64,
    },
    /// A trial that the comparison needs has failed.
    #[error(
        "{0}\nRaise `run.events_max` or `run.pending_max` in the scenario if it has reached one \
         of them."
    )]
    TrialFailed(String),
    /// A trial of every candidate has ended with an error.
    #[error(
        "every candidate has failed ({candidates} in all), so nothing is known about other \
         settings. The first error:\n{first_error}"
    )]
    CandidatesFailed {
        /// How many they are.
        candidates: usize,
        /// The error of the first.
        first_error: String,
    },
    /// The other machines cannot run the trials.
    #[error(
        "{0}\nRepeat the command to go on from the finished trials; add --resume if --out names \
         their folder."
    )]
    Workers(String),
    /// The folder cannot be used, or the search was stopped.
    #[error(transparent)]
    Folder(#[from] EvolveError),
}

impl From<Stopped> for SearchError {
    fn from(Stopped: Stopped) -> Self {
        EvolveError::Interrupted.into()
    }
}

impl From<GridError> for SearchError {
    fn from(error: GridError) -> Self {
        match error {
            GridError::Model(error) => error.into(),
            GridError::Trial(_) => SearchError::TrialFailed(error.to_string()),
            GridError::Stopped(stopped) => stopped.into(),
        }
    }
}
