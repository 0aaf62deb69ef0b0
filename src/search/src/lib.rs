//! Optimization of stack configurations against simulated faults, by evolutionary search.
//!
//! ```text
//! flags or campaign file ─> plan ─> stages ─> result
//! ```
//!
//! | folder | job |
//! |---|---|
//! | `goals`, `alterations` | objectives, constraints and figures; variants of a scenario |
//! | `campaign`, `genes` | read a campaign's file; the settings that a search may change |
//! | `plan` | decides once which cases, sizes, methods and stages a search has |
//! | `rating` | runs candidates in the table of outcomes, and ranks them by objectives, prices, limits and hazards |
//! | `stages` | evolve, choose, guard, confirm, explain; the contest with presets, and the analysis |
//! | `result` | the files of a result, and their readers |
//! | `run`, `pick`, `storage` | a plan in its folder: lock, log of trials, progress |
//! | `stress` | the search for faults that a stack does not survive |
//! | `compare` | runs several searches, and judges them on the same fresh seeds; the benchmark is one use |
//! | `problem` | genes and trials for other optimizers |
//!
//! Start with [`SearchPlan::new`], then read [`tune`] and the table in `stages`. They use these words:
//!
//! | word | meaning |
//! |---|---|
//! | baseline | the settings from which the search starts |
//! | gene | one setting in one place, with the values that it may take |
//! | candidate | a short list of changes to the baseline, each a gene and a value |
//! | remedy | the changes of the settings that only work together; the unit of crossover, price and repair |
//! | leader, winner | the best candidate on the search seeds; the one that is chosen in the end |
//! | hazard | a few cases in which the gate has rejected a candidate, and which all later ones must pass |
//! | case | all that one seed draws of a scenario: its episode and its assumed values |
//! | family | a scenario whose seeds draw episodes or assumed values |
//! | variant | the scenario in one of the four [`Condition`]s, or under the faults of an attack |
//! | trial | one simulation: a candidate in a variant on a seed |
//! | measurement | the values of all objectives on one seed |
//! | gain, score | the share of the baseline's loss that a candidate removes; the gain less its prices |
//!
//! **Contract.** The result depends on the plan and the program, and on nothing else: not on threads,
//! workers, interruptions or the content of the cache. Only a time limit makes it depend on the
//! machine. No configuration runs twice on the same seed.

mod alterations;
mod campaign;
pub mod compare;
mod genes;
mod goals;
mod pick;
mod plan;
pub mod problem;
mod rating;
mod result;
mod run;
mod stages;
mod storage;
pub mod stress;
mod work;

#[cfg(test)]
#[allow(dead_code, reason = "shared by the tests of several crates")]
#[path = "../../inputs/src/fixture.rs"]
mod fixture;
#[cfg(test)]
mod tests;

pub use campaign::settings::{Baselines, OFFSPRING, Settings};
pub use campaign::variant::Variant;
pub use campaign::{CampaignError, CampaignPhase, SearchCampaign, load, reference, schema};
pub use genes::space::Gene;
pub use genes::{Genes, Range};
pub use goals::combination::{Combination, NamedScenario};
pub use goals::figures::{Figures, Healing, Reader};
pub use goals::limits::Constraint;
pub use goals::objective::Objective;
pub use goals::{Goals, Target};
pub use hms_inputs::effects::idle;
pub use hms_settings::Setting;
pub use hms_study::cache::Cache;
pub use hms_study::outcomes::{Stopped, Workers, run_job};
pub use hms_study::units::{percent, time_text};
pub use pick::{Pick, pick};
pub use plan::SearchPlan;
pub use plan::advice::NextStep;
pub use plan::change::{Applied, Change};
pub use plan::conditions::Condition;
pub use plan::error::SearchError;
pub use plan::pace::{Estimate, rough_time};
pub use plan::request::{Request, about_algorithm, algorithms};
pub use rating::fate::{BrokenLimit, Failures};
pub use rating::recovery::{FaultOrigin, Faults, Recovery, with_bounds};
pub use result::about::{About, DATE_FILE};
pub use result::files::{CANDIDATE, WORST_FAULTS};
pub use result::launch::Launch;
pub use result::recommendation::{Recommendation, Verdict};
pub use result::sections::{confirmed, share};
pub use result::{charts, folder, listing, summary};
pub use run::{compare_variants, cores_for, cost_of_comparison, tune};
pub use stages::analysis::contenders::{BASE, Contender, Role};
pub use stages::analysis::pilot::{Advice, CLAIM, Pilot, pilot};
pub use stages::answer::study::{BEST, RECOMMENDED, REPORT, SO_FAR, Study};
pub use stages::answer::{Dropped, Effort, Row, SearchResult};
pub use stages::attack::{StressFinding, StressTest};
pub use stages::evolve::SearchEnd;
pub use stages::explain::held_back::HeldBack;
pub use stages::front::Point;
pub use stages::second_replicas::SecondReplicas;
pub use stages::verdict::{Comparison, Confirmation, Finding, Outcome};
pub use stages::{Phase, SearchProgress, analysis};
pub use storage::no_recommendation::NoRecommendation;
pub use storage::tables::{CURVES, FAULTS, FRONT, GENERATIONS, HISTORY, TRIALS, VERDICT};
pub use storage::{BASE_STACK, EvolveError, Opening, RESULT_FILE, command_to_continue};
pub use work::SearchOptions;
