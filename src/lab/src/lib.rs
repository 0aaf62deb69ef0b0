//! The use cases that the command, the app and Python share: [`import`], [`run`], [`sweep`],
//! [`evolve`], [`stress`], [`review`], [`compare`] and [`presets`].
//!
//! Each takes loaded inputs, a struct of options, a callback for its progress and a [`Stop`]. It
//! returns an outcome, whose `to_json` is the command's `--json`, or a typed error. None of them
//! prints or handles signals, and trials run on a thread pool of the call's own.

pub mod advice;
pub mod campaign_charts;
pub mod compare;
pub mod cost;
pub mod default_folders;
pub mod evolve;
pub mod export;
pub mod folders;
pub mod import;
#[cfg(target_os = "linux")]
pub mod live;
pub mod model_check;
pub mod review;
pub mod run;
pub mod stress;
pub mod sweep;
mod translation;
pub mod verify;

#[cfg(test)]
#[allow(dead_code, reason = "shared by the tests of several crates")]
#[path = "../../inputs/src/fixture.rs"]
mod fixture;

// The manual has shown these paths.
pub use compare::presets;
pub use hms_evolve::proof as statistics;
pub use hms_inspect::metrics;

/// Tells whether the caller wants a use case to stop. It is asked at every step of a trial, from
/// any thread, so it can also pause the work by blocking.
pub type Stop<'a> = &'a (dyn Fn() -> bool + Sync);
