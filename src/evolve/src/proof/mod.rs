//! Statistics for claims: whether a candidate is better, by how much, and how sure that is.
//!
//! Beside the elementary ones of [`hms_machine::statistics`], these are all the statistics of HMS.
//! [`Estimate`] is a mean with its interval, and [`Friedman`] compares several methods.
//!
//! All tests are *paired*: both candidates met the same seeds, and what counts are the differences.
//! [`bootstrap`] gives intervals without assumptions about their distribution, [`paired`] tests
//! whether they could be chance, [`holm`] corrects for having asked several questions, [`student`]
//! and [`normal`] hold the distributions. Random numbers come only from the generator that the
//! caller passes.

pub mod bootstrap;
mod estimate;
mod friedman;
pub mod inversion;
pub mod moderated;
mod moments;
pub mod paired;
mod ranks;
mod run_length;

pub use estimate::*;
pub use friedman::Friedman;
pub use hms_machine::statistics::{holm, normal, student};
pub use moments::Moments;
pub use ranks::{quantile_interval, superiority};
pub use run_length::{enough, sample_size, warmup};
