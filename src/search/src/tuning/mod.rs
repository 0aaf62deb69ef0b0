//! Optimizes one scenario from its owner's settings: `hms evolve SCENARIO`.
//!
//! A campaign searches all parameters of the stack at once, for several objectives. This search
//! answers a narrower question: which few changes to the baseline, per call and per service, help
//! clients most? It shares the evaluator, the cache and the folder with campaigns.
//!
//! | module | job |
//! |---|---|
//! | `space` | the settings of [`hms_settings`] on the calls and services of a scenario: the genes |
//! | `conditions` | the scenario without faults, with a few errors, and at higher load |
//! | `figures`, `trials`, `rating` | what is measured, the prices and constraints, and the ranking of candidates |
//! | `blame`, `variation`, `search` | the evolutionary search, on search seeds |
//! | `attack` | other faults under which the leader is worse than the baseline |
//! | `choice` | the winner and its fewest changes, on validation seeds |
//! | `verdict` | the comparison with the baseline, on held-out seeds |
//! | `problem`, `run` | the inputs, and a complete search in a folder |
//! | `result`, `report`, `tables` | the result in words, and its files |
//! | `folder` | the history and the result, read back for display |
//! | `recommendation` | the result for an export, and the verdict on what that writes |
//! | `testbed` | genes and trials for the optimizers of the benchmark |
//!
//! **Contract.** The result depends on the scenario, the baseline, the seed, the number of trials,
//! the stress test, a warm start and the program. It does not depend on threads, workers or
//! interruptions. Only a time limit makes it depend on the machine.

mod attack;
mod blame;
mod choice;
mod conditions;
mod figures;
pub mod folder;
mod problem;
mod rating;
mod recommendation;
mod report;
mod result;
mod run;
mod search;
mod space;
mod tables;
mod testbed;
mod trials;
mod variation;
mod verdict;

pub use crate::units::{percent, time_text};
pub use attack::{StressCase, StressTest};
pub use conditions::Condition;
pub use figures::{Constraint, Figures, Objective};
pub use hms_settings::Setting;
pub use problem::{TuningError, TuningProblem};
pub use recommendation::{NoRecommendation, Recommendation, Verdict};
pub use report::{CANDIDATE, RESULT_FILE, WORST_FAULTS};
pub use result::{Change, Row, TuningResult};
pub use run::{Phase, TuningOptions, TuningProgress, tune};
pub use search::{SearchEnd, Step};
pub use space::Gene;
pub use testbed::{Genome, Testbed};
pub use verdict::{Comparison, Confirmation, Finding};
