//! Why a review has no result.

use hms_inputs::InputError;
use hms_interop::error::BadInput;
use hms_study::outcomes::GridError;
use hms_study::runner::ThreadError;

use crate::cost::TooLarge;

/// Why a review has no result.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A file cannot be used, or is not of this system.
    #[error(transparent)]
    Input(#[from] BadInput),
    /// Nobody can be harmed.
    #[error("the scenario has no users\n  fix: add a `[[load]]`")]
    NoLoad,
    /// The files or the episodes give a model that is not valid.
    #[error("the review gives a model that cannot be simulated:\n{0}")]
    Model(Box<InputError>),
    /// The trials do not fit into memory.
    #[error(transparent)]
    TooLarge(#[from] TooLarge),
    /// There are no threads.
    #[error(transparent)]
    Threads(#[from] ThreadError),
    /// A trial has failed.
    #[error("a trial failed: {0}")]
    Trial(String),
    /// The caller has stopped it.
    #[error("interrupted")]
    Interrupted,
}

impl From<InputError> for Error {
    fn from(error: InputError) -> Self {
        Error::Model(Box::new(error))
    }
}

impl From<GridError> for Error {
    fn from(error: GridError) -> Self {
        match error {
            GridError::Model(error) => error.into(),
            GridError::Trial(why) => Error::Trial(why),
            GridError::Stopped(_) => Error::Interrupted,
        }
    }
}
