//! Reads other systems' traces and settings, and writes changes back in their terms.
//!
//! An import has five steps, each with its module:
//!
//! 1. [`traces`] reads spans.
//! 2. [`model`] measures services, calls, times and load from them.
//! 3. [`settings`] reads manifests and the files of proxies and libraries.
//! 4. [`usage`] adds request rates and CPU use from metrics.
//! 5. [`scenario`] joins all of this, assumes the rest, and writes a scenario and its stack.
//!
//! On the way back, [`settings::export`] edits the user's files, and [`patch`] makes the diff.
//!
//! **Contract.** The crate opens no file: text or bytes go in, and text comes out. The output
//! depends only on the input. Nothing but names of services and operations, times, counts and
//! settings is copied from an input to an output.

pub mod document;
pub mod error;
mod label;
pub mod model;
pub mod note;
pub mod patch;
#[cfg(test)]
mod published;
pub mod repository;
mod route;
pub mod scenario;
pub mod secrets;
pub mod settings;
pub mod source;
pub mod traces;
pub mod usage;
