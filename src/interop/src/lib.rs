//! Reads other systems' traces and settings, and writes changes back in their terms.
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
