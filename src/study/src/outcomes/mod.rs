//! The table of outcomes: how does this configuration fare in that case?
//!
//! A *case* is all that one seed draws of a scenario, and a *row* is a configuration. The risk map
//! is the baseline's row. A review adds one row, a search many, and a stress test adds cases.
//!
//! | module | job |
//! |---|---|
//! | `table`, `size`, `remote`, `idle` | runs each trial once: at some size, here or on workers |
//! | `reading` | what is kept of a trial |
//! | `reuse` | finds the trial that another would repeat |
//! | [`hms_trial::judgement`] | *worse*, *harm* and *collapse*, for each entry of the system |
//! | `difference` | the paired test, and the interval that belongs to it |
//! | `cases` | some cases of one kind, on which two rows are compared until the answer is clear |
//! | `seeds`, `importance`, `grid` | the cases of episodes: an even or a weighted sample of all, or those of each fault and service |
//! | `reactions`, `sample`, `sites` | how long the changed mechanisms take to act, and where a change meets which faults |
//! | `reach`, `examination` | the part of a system that a change reaches, and the search for what it makes worse |
//!
//! **Contract.** No other module knows a threshold for worse or harm, or a test of significance.
//! Results depend neither on threads and workers, nor on what the cache holds.

mod cases;
pub mod difference;
mod examination;
mod grid;
mod idle;
mod importance;
mod reach;
mod reactions;
mod reading;
mod remote;
mod reuse;
mod sample;
pub mod seeds;
mod sites;
mod size;
mod table;

pub use cases::{Cases, Judged, Setback, Weights};
pub use examination::{Examination, Suspicion, Test};
pub use grid::{Fault, Grid, GridError, Side, Site, note_on_missing_episodes};
pub use hms_trial::judgement::{Figure, Impact, Occasion, Paired, Rise, Severity};
pub use hms_trial::ranked;
pub use importance::{Importance, even_part};
pub use reach::{Reach, Touch};
pub use reactions::Reactions;
pub use reading::{FALLBACK_PRICE, Reading};
pub use remote::{Workers, run_job};
pub use sample::SERVICES_SAMPLED;
pub use sites::{is_reviewed, screen_on_parts};
pub use size::{Extent, Size};
pub use table::{Allowance, Logged, Stopped, Table};
