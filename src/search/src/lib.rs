//! Optimization of stack configurations against simulated faults, by evolutionary search.
//!
//! [`load`] reads an optimization campaign: scenarios, genes, objectives and constraints. The
//! engine (`hms_evolve`) proposes candidates. The [`Evaluator`] runs all of them on the same seeds
//! and caches every trial. The search stops poor candidates early and stores its state after each
//! generation. The final verdict is based on seeds that no search has seen. [`evolve`] does all of
//! this and writes the results.
//!
//! | folder | job |
//! |---|---|
//! | `campaign` | reads a campaign's file and makes a [`SearchCampaign`] of it |
//! | `genes` | genomes and configurations, and back |
//! | `evaluation` | runs configurations, keeps every trial, and rates the results by the [`Goals`] |
//! | `search` | the search itself: algorithm, early stopping, starts, state |
//! | `verdict` | chooses among the finalists, and compares the choice on held-out seeds |
//! | `analysis` | what caused the gain, and how far it can be trusted |
//! | `report` | the report in Markdown, its charts, and the verdict as data |
//! | `storage` | the folder of a search: lock, checkpoint, logs, tables |
//! | `run` | complete runs: a search, a pilot, a measurement of early stopping |
//! | `tuning` | the search of a plain scenario, for a few changes per call and per service |
//! | `stress` | the search for faults that a stack does not survive |
//!
//! **Contract.** The result depends on the campaign, the scenarios, the presets and the program,
//! and on nothing else: not on threads, interruptions or the content of the cache. No configuration
//! runs twice on the same seed. Held-out seeds cannot be read before the choice is final.

pub mod analysis;
mod campaign;
mod evaluation;
mod genes;
pub mod problem;
pub mod report;
mod run;
mod search;
mod storage;
pub mod stress;
mod study;
pub mod tuning;
mod units;
mod verdict;

#[cfg(test)]
#[allow(dead_code, reason = "shared by the tests of several crates")]
#[path = "../../inputs/src/fixture.rs"]
mod fixture;
#[cfg(test)]
mod tests;

pub use analysis::Baselines;
pub use campaign::{
    CampaignError, CampaignPhase, SearchCampaign, Settings, load, reference, schema,
};
pub use evaluation::goals::{Constraint, Goals, Target};
pub use evaluation::program::unknown_sources;
pub use evaluation::remote::{Workers, run_job};
pub use evaluation::{Combination, Evaluator, NamedScenario, Stopped};
pub use genes::{Genes, Range};
pub use hms_inputs::effects::idle;
pub use hms_study::cache::Cache;
pub use run::early_stopping::{
    EarlyStoppingComparison, EarlyStoppingOptions, EarlyStoppingRound, SearchOutcome,
    compare_early_stopping,
};
pub use run::pilot::{Advice, CLAIM, Pilot, pilot};
pub use run::{Options, StudyPhase, evolve};
pub use search::Progress;
pub use search::state::{End, Generation, Individual};
pub use storage::tables::{FRONT, GENERATIONS, HISTORY};
pub use storage::{EvolveError, Opening};
pub use study::{BASE_STACK, BEST, RECOMMENDED, REPORT, SO_FAR, Study};
pub use verdict::finalists::{Chosen, Finalist};
pub use verdict::{BASE, Comparison, Contender, Finding, HeldOutVerdict};
