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
//! | `figures`, `criteria`, `scoring`, `trials`, `rating` | what is measured, the constraints and prices, and the ranking of candidates |
//! | `blame`, `variation`, `search` | the evolutionary search, on search seeds |
//! | `attack` | other faults under which the leader is worse than the baseline |
//! | `choice`, `front` | the winner, its fewest changes and the Pareto front, on validation seeds |
//! | `conclusion`, `verdict`, `recovery` | the comparison with the baseline, on held-out seeds |
//! | `request`, `objective`, `problem`, `run` | the inputs, and a complete search in a folder |
//! | `result`, `report`, `charts`, `tables` | the result in words, and its files |
//! | `folder` | the history and the result, read back for display |
//! | `recommendation` | the result for an export, and the verdict on what that writes |
//! | `testbed` | genes and trials for the optimizers of the benchmark |
//!
//! **Contract.** The result depends on the scenario, the baseline, the seed, the [`Request`],
//! a warm start and the program. It does not depend on threads, workers or
//! interruptions. Only a time limit makes it depend on the machine.

mod assignments;
mod attack;
mod blame;
mod charts;
mod choice;
mod conclusion;
mod conditions;
mod criteria;
mod figures;
pub mod folder;
mod front;
mod objective;
mod problem;
mod rating;
mod recommendation;
mod recovery;
mod report;
mod request;
mod result;
mod run;
mod scoring;
mod search;
mod space;
mod tables;
mod testbed;
mod trials;
mod variation;
mod verdict;

pub use crate::units::{percent, time_text};
pub use attack::{StressCase, StressTest};
pub use conclusion::{Pick, pick};
pub use conditions::Condition;
pub use criteria::Constraint;
pub use figures::{Figures, Healing};
pub use front::Point;
pub use hms_settings::Setting;
pub use objective::Objective;
pub use problem::{TuningError, TuningProblem};
pub use recommendation::{NoRecommendation, Recommendation, Verdict};
pub use recovery::{Faults, Recovery};
pub use report::{CANDIDATE, RESULT_FILE, WORST_FAULTS};
pub use request::{Request, algorithms};
pub use result::{Change, Effort, Row, TuningResult};
pub use run::{Phase, TuningOptions, TuningProgress, tune};
pub use search::SearchEnd;
pub use space::Gene;
pub use testbed::{Genome, Testbed};
pub use verdict::{Comparison, Confirmation, Finding, Outcome};
