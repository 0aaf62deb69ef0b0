//! The desktop app: model a system, simulate it, optimize its settings and export them.
//!
//! The [`pages`] show one immutable view ([`view`]) and return what the user
//! wants as a [`command::Command`], which [`app`] carries out. Slow work is done by [`worker`]s,
//! which report when they have something to show. A frame reads and draws, and never waits.
//!
//! **Contract.** No page computes a model: figures come from the laboratory. No work per frame
//! grows with the length of a run: what a frame draws is bounded by its pixels ([`view::lanes`],
//! [`view::pyramid`]). A worker that panics is reported as a message, and the app keeps running.

pub mod app;
pub mod command;
pub mod figures;
pub mod pages;
pub mod palette;
#[cfg(feature = "window")]
pub mod program;
pub mod theme;
pub mod view;
pub mod widgets;
pub mod worker;

// As a test program of their own, these would have Cargo build the app a second time.
#[cfg(test)]
#[path = "../tests/ui/mod.rs"]
mod ui;
