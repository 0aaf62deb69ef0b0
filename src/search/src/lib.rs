//! Optimization of stack configurations against simulated faults, by evolutionary search.
//!
//! There is one search, in [`tuning`]. A scenario with flags and a campaign file ([`load`]) both
//! state its [`TuningProblem`](tuning::TuningProblem). The engine (`hms_evolve`) proposes
//! candidates, the [`Evaluator`] runs them on shared seeds and caches every trial, and the verdict
//! is based on seeds that no search has seen.
//!
//! | folder | job |
//! |---|---|
//! | `tuning` | a complete search in a folder, its result and its files |
//! | `search` | its steps: generations, race, choice and verdict |
//! | `campaign` | reads a campaign's file and makes a [`SearchCampaign`] of it |
//! | `genes` | the settings on a scenario's calls and services; a campaign's ranges, and their unit cube for [`problem`] |
//! | `evaluation` | runs configurations, keeps every trial, and rates the results by the [`Goals`] |
//! | `analysis` | for campaigns: the winner against presets, what caused its gain, the pilot |
//! | `report` | the sections that these add to the report, and the verdict as data |
//! | `storage` | the folder of a search: lock, log of trials, tables |
//! | `stress` | the search for faults that a stack does not survive |
//!
//! **Contract.** The result depends on the campaign, the scenarios, the presets and the program,
//! and on nothing else: not on threads, interruptions or the content of the cache. No configuration
//! runs twice on the same seed. Held-out seeds cannot be read before the choice is final.

mod alterations;
pub mod analysis;
mod campaign;
mod evaluation;
mod genes;
pub mod problem;
pub mod report;
mod search;
mod storage;
pub mod stress;
mod study;
pub mod tuning;
mod units;

#[cfg(test)]
#[allow(dead_code, reason = "shared by the tests of several crates")]
#[path = "../../inputs/src/fixture.rs"]
mod fixture;
#[cfg(test)]
mod tests;

pub use analysis::Baselines;
pub use analysis::contenders::{BASE, Comparison, Contender, Finding, HeldOutVerdict};
pub use analysis::early_stopping::{
    EarlyStoppingComparison, EarlyStoppingOptions, EarlyStoppingRound, SearchOutcome,
    compare_early_stopping,
};
pub use analysis::pilot::{Advice, CLAIM, Pilot, pilot};
pub use campaign::sizes::screening_divisor;
pub use campaign::{CampaignError, CampaignPhase, SearchCampaign, load, reference, schema};
pub use evaluation::goals::{Constraint, Goals, Target};
pub use evaluation::harm::is_collapse;
pub use evaluation::remote::{Workers, run_job};
pub use evaluation::{Combination, Evaluator, NamedScenario, Stopped};
pub use genes::{Genes, Range};
pub use hms_inputs::effects::idle;
pub use hms_study::cache::Cache;
pub use storage::tables::{FRONT, GENERATIONS, HISTORY};
pub use storage::{BASE_STACK, EvolveError, Opening};
pub use study::{BEST, RECOMMENDED, REPORT, SO_FAR, Study};
pub use tuning::{Progress, Settings};
