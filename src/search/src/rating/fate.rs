//! What can become of a candidate.

use hms_machine::format::counted;
use hms_machine::listed;
use serde::{Deserialize, Serialize};

use crate::goals::limits::Constraint;
use crate::plan::conditions::Condition;

/// A limit that a candidate exceeds.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct BrokenLimit {
    /// The cost that is limited.
    pub limit: Constraint,
    /// Where it is exceeded.
    pub condition: Condition,
    /// The baseline's mean there.
    pub baseline: f64,
    /// The candidate's.
    pub changed: f64,
}

impl BrokenLimit {
    /// Such as `without faults: attempts per request 1.00 → 1.42`.
    pub fn text(&self) -> String {
        format!("{}: {}", self.condition.phrase(), self.limit.change(self.baseline, self.changed))
    }
}

/// The candidates with a trial that has ended in an error.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Failures {
    /// How many they are.
    pub candidates: usize,
    /// The error of the first.
    pub first_error: String,
}

impl Failures {
    /// A heading with its sentence.
    pub fn section(&self) -> (String, Vec<String>) {
        let sentence = format!(
            "A trial of {} ended with an error. The first one: {}",
            counted(self.candidates, "candidate"),
            self.first_error
        );
        ("Failed candidates".to_owned(), vec![sentence])
    }
}

listed! {
    /// What has become of a candidate so far.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Fate {
        /// It is the best member of the population.
        Leads = "leads",
        /// It is another member.
        Kept = "kept",
        /// It was one, until better candidates came.
        Replaced = "replaced",
        /// It does harm under a fault that the gate has found.
        Harmful = "harmful",
        /// It exceeds a limit.
        OverLimit = "over_limit",
        /// It has lost its race before it had run all seeds.
        Stopped = "stopped",
        /// It has run all seeds, and gained too little.
        TooLittle = "too_little",
        /// One of its trials has ended with an error.
        Failed = "failed",
    }
}

impl Fate {
    /// What it means, with the candidate as the subject.
    pub fn phrase(self) -> &'static str {
        match self {
            Fate::Leads => "leads the population",
            Fate::Kept => "is in the population",
            Fate::Replaced => "was replaced by better ones",
            Fate::Harmful => "does harm",
            Fate::OverLimit => "exceeds a limit",
            Fate::Stopped => "was stopped early",
            Fate::TooLittle => "gained too little",
            Fate::Failed => "ended with an error",
        }
    }
}
