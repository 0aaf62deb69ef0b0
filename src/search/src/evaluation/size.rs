//! How much of a trial is simulated, and how long that took.

use std::sync::{Mutex, PoisonError};

use hms_inputs::Inputs;
use hms_trial::Trial;
use hms_trial::scaled::Scale;
use serde::{Deserialize, Serialize};

/// How much of a trial is simulated.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Size {
    /// All of it.
    #[default]
    Whole,
    /// One in so many requests, until the run has settled.
    OneIn(u32),
}

impl Size {
    pub(crate) fn divisor(self) -> u32 {
        match self {
            Size::Whole => 1,
            Size::OneIn(divisor) => divisor,
        }
    }

    /// What is run, and its scale.
    pub(crate) fn trial(self, inputs: &Inputs) -> (Trial, Scale) {
        let scale = Scale::new(inputs.stated_scenario(), self.divisor());
        (Trial { ends_when_settled: self != Size::Whole, ..scale.apply(inputs.trial()) }, scale)
    }
}

/// The CPU seconds of the trials that could run at the same time, batch by batch.
#[derive(Debug, Default)]
pub(crate) struct Batches(Mutex<Vec<(Size, Vec<f64>)>>);

impl Batches {
    pub(super) fn add(&self, size: Size, seconds: Vec<f64>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push((size, seconds));
    }

    /// A row for each trial.
    pub(crate) fn to_csv(&self) -> String {
        let mut rows = vec!["batch,divisor,cpu_seconds\n".to_owned()];
        for (batch, (size, all)) in
            self.0.lock().unwrap_or_else(PoisonError::into_inner).iter().enumerate()
        {
            rows.extend(all.iter().map(|one| format!("{batch},{},{one:.4}\n", size.divisor())));
        }
        rows.concat()
    }
}
