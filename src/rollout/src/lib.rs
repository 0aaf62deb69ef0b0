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
//!
//! # Judging a canary
//!
//! The *canary* has the change, and the *baseline* does not. Restart both together, then give the
//! judge every request of both. A latency may have any unit, and a failure is worse than any
//! latency.
//!
//! You may read the verdict after every request. That does not inflate false alarms, since
//! `Settings::error` (1 %) bounds them over the judge's whole life.
//!
//! # What counts as worse
//!
//! A canary is worse in any of these cases:
//!
//! - Its latency distribution shifts up.
//! - Its tail grows.
//! - A part of its requests is far slower.
//! - More of its requests fail.
//!
//! Faster requests do not offset slower ones. For example, a canary with a better median and a far
//! worse p99 is worse. `src/rollout/src/judge.rs` describes the test.
//!
//! Smaller harm needs more traffic to show. `Settings::harm` is the error rate that the judge must
//! be able to see, and harm below it can pass. Against a baseline without failures:
//!
//! | `Settings::harm` | independent requests per side |
//! |---|---|
//! | 5 % | 1,300 |
//! | 1 % | 4,300 |
//!
//! A long pause of one host looks like harm, so use several hosts per side.
//!
//! On simulated traffic with 10,000 requests per side, the judge finds 150 of 150 bad changes, and
//! blames none of 150 good ones:
//!
//! ```sh
//! cargo test --workspace --test libraries rollout:: -- --include-ignored --nocapture
//! ```
//!
//! # Documents and rollouts
//!
//! A *document* is a set of configuration values. Tell [`Releases`] the time and what has happened,
//! then carry out its effects in order. For example, this rolls a change out zone by zone:
//!
//! ```text
//! let mut releases = Releases::new(history, deployed)?;
//! let version = releases.edit(newest, changes, note)?;
//! let plan = RolloutPlan::across_zones(deployed, version, &zones, Duration::from_secs(600))?;
//! releases.start(now, plan)?;
//! loop {
//!     // Whatever comes first: releases.tick(now) at releases.deadline(),
//!     // releases.observe(now, host, sample), releases.confirmed(now, host, version),
//!     // releases.failed(now, host, message) …
//!     while let Some(effect) = releases.poll() {
//!         match effect {
//!             Effect::Apply { host, version } => {
//!                 hosts.apply(host, version, &releases.history().get(version)?.values)
//!             }
//!             Effect::Restart { host, version } => hosts.restart(host, version),
//!             Effect::Finished(version) => report(version),
//!             Effect::RolledBack(version, cause) => alert(version, cause),
//!         }
//!     }
//! }
//! ```
//!
//! The first wave is one canary. On any problem, all changed hosts get the old document as a new
//! version. For example, a rollback from version 2 creates version 3, with the values of version 1.
//! By default, a wave with too little traffic to judge is rolled back too.
//!
//! A rollout lives in memory, so persist the history and the deployed version. After a crash,
//! `Releases::new` and `recover` restore all hosts from these two.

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
