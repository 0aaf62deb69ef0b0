//! What is to be run: the files that users write, the built-in ones, and the checks that precede a
//! run.
//!
//! [`Inputs`] joins a scenario, a stack configuration and a seed. Once it exists, nothing in it can
//! be wrong.

pub mod built_in;
pub mod cost;
pub mod effects;
pub mod files;
pub mod input_files;
mod inputs;
pub mod ledger;
pub mod lock;
pub mod plausibility;
pub mod seeds;
pub mod shell;
pub mod text_files;

// The tests of other crates include the fixture too, so it calls this crate by its name.
#[cfg(test)]
extern crate self as hms_inputs;
#[cfg(test)]
#[allow(dead_code, reason = "shared by the tests of several crates")]
mod fixture;

pub use hms_settings::parameters;
pub use inputs::*;
