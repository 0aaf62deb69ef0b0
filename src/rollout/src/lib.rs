//! Safe changes of configuration: documents with versions, a judge of canaries, and rollouts in
//! waves that undo themselves.
//!
//! A canary is as fast as its baseline, but fails every tenth request:
//!
//! ```standalone_crate
//! use hms_rollout::{CanaryVerdict, Judge, Sample, Settings, Side};
//!
//! let mut judge = Judge::new(Settings::default())?;
//! assert!(matches!(judge.verdict(), CanaryVerdict::Inconclusive { .. }));
//!
//! for request in 0..2_000 {
//!     let latency = Sample::Value(10.0 + f64::from(request % 7));
//!     judge.observe(Side::Baseline, latency);
//!     judge.observe(Side::Canary, if request % 10 == 0 { Sample::Failed } else { latency });
//! }
//!
//! assert!(matches!(judge.verdict(), CanaryVerdict::Worse(_)));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! - [`Judge`] compares the requests of changed and unchanged hosts while they arrive, and
//!   [`compare`] two finished samples. Both look at the whole distribution, its tail and failures.
//!   They say why, or that there was too little traffic.
//! - [`History`] keeps versions of a document over declared [`Parameter`]s: differences, blame, and
//!   rollback as a new version.
//! - [`Releases`] rolls versions out by a [`RolloutPlan`] of waves, judges until its end, and rolls
//!   back by itself. Its two parts can be used alone: [`Waves`] decides which hosts change next,
//!   and [`Pacer`] how many at a time.
//! - [`Holding`] is the rule of the hosts: no older version over a newer one.
//!
//! Nothing here has input or output: the owner brings times, requests and confirmations, and
//! carries out [`Effect`]s. The crate is deterministic: it has no clock, thread, file, socket or
//! environment.

// A build of the whole workspace takes the unit tests from `tests/libraries`. A plain `cfg` would
// hide the examples from rustdoc too.
#![cfg_attr(all(test, feature = "unit-tests-elsewhere", not(rust_analyzer)), cfg(false))]

mod aspect;
mod comparison;
mod effect;
mod evidence;
mod extremes;
mod history;
mod judge;
mod noise;
mod pacer;
mod parameters;
mod plan;
mod reasons;
mod releases;
mod rollout;
mod settings;
mod stage;
mod waves;

pub use comparison::{Comparison, ComparisonOutcome, compare};
pub use effect::{Effect, Order};
pub use history::{Difference, EditError, History, Note, Revision, Version};
pub use judge::{CanaryVerdict, Judge, Side};
pub use pacer::Pacer;
pub use parameters::{Mistake, Parameter, Range, Rule, Schema, SchemaError, Value, Values};
pub use plan::{PlanError, RolloutPlan, Silence, Wave};
pub use reasons::Reason;
pub use releases::{Holding, Releases, Stale, StartError};
pub use settings::{Direction, Sample, Settings, Unsuitable};
pub use stage::{RollbackCause, Stage};
pub use waves::Waves;

/// The former name of [`RolloutPlan`].
#[deprecated(note = "renamed to `RolloutPlan`")]
pub type Plan = RolloutPlan;

/// The former name of [`CanaryVerdict`]. Variants cannot be imported through a type alias.
#[deprecated(note = "renamed to `CanaryVerdict`")]
pub use self::CanaryVerdict as Verdict;
