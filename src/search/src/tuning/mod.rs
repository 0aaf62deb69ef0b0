//! The search of `hms evolve`: which few changes to the baseline, to the whole stack or per call
//! and service, help most? A scenario with flags and a campaign state the same [`TuningProblem`].
//!
//! | module | job |
//! |---|---|
//! | `conclusion` | the comparison with the baseline, on held-out seeds |
//! | `run`, `pace` | a complete search in a folder, and how long it takes |
//! | `campaign` | what a campaign adds to result and tables |
//! | `result`, `report`, `charts`, `tables` | the result in words, and its files |
//! | `folder` | the history and the result, read back for display |
//! | `recommendation` | the result for an export, and the verdict on what that writes |
//! | `testbed` | genes and trials for the optimizers of the benchmark |
//!
//! **Contract.** The result depends on the scenario, the baseline, the seed, the [`Request`],
//! a warm start and the program. It does not depend on threads, workers or
//! interruptions. Only a time limit makes it depend on the machine.

mod campaign;
mod charts;
mod conclusion;
pub mod folder;
mod pace;
mod recommendation;
mod report;
mod result;
mod run;
mod summary;
mod tables;
mod testbed;

pub use crate::campaign::objective::Objective;
pub use crate::evaluation::figures::{Figures, Healing};
pub use crate::evaluation::limits::Constraint;
pub use crate::genes::space::Gene;
pub use crate::search::attack::{StressCase, StressTest};
pub use crate::search::conditions::Condition;
pub use crate::search::front::Point;
pub use crate::search::generations::SearchEnd;
pub use crate::search::problem::{TuningError, TuningProblem};
pub use crate::search::recovery::{Faults, Recovery};
pub use crate::search::request::{Request, algorithms};
pub use crate::search::verdict::{Comparison, Confirmation, Finding, Outcome};
pub use crate::storage::no_recommendation::NoRecommendation;
pub use crate::tuning::recommendation::{Recommendation, Verdict};
pub use crate::units::{percent, time_text};
pub use conclusion::{Pick, pick};
pub use hms_settings::Setting;
pub use pace::{Estimate, rough_time};
pub use report::{CANDIDATE, RESULT_FILE, WORST_FAULTS};
pub use result::{Change, Effort, Row, TuningResult};
pub use run::{Phase, TuningOptions, TuningProgress, tune};
pub use testbed::{Genome, Testbed};

pub use crate::campaign::settings::Settings;
pub use crate::search::stated::Progress;
