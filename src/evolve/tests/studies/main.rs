//! Whole searches on test problems, beside known optima and published figures.
//!
//! Unlike the unit tests, this program is optimized: it runs millions of evaluations.

#![expect(clippy::unwrap_used, reason = "a test's helper fails its test")]

mod changes;
mod claims;
mod fronts;
mod goals;
mod operators;
mod others;
mod portfolios;
mod published;
mod untuned;
