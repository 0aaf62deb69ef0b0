//! A benchmark of searches: frozen problems, on which every method gets the same genes, trials,
//! limits and fresh seeds.
//!
//! A method minimizes the *loss*: the objective as a share of the baseline's. Its best candidate
//! passes the gate and the verdict of `hms evolve`. What is then recommended is judged on fresh seeds,
//! and counts as no better than the baseline if it does harm there.

mod answer;
mod methods;
mod problems;
mod testbed;

pub use answer::Answer;
pub use methods::{Method, Options, Row, measure};
pub use problems::{PROBLEMS, Problem};
pub use testbed::{Candidate, Measurement, Testbed};

pub use super::Judgement;
pub use crate::genes::rules::Rule;
pub use crate::plan::method::Part;

/// The seed of the first repetition.
pub const FIRST_SEED: u64 = 1_001;
