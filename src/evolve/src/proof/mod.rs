//! Statistics for claims: whether a candidate is better, by how much, and how sure that is.
//!
//! All tests are *paired*: both candidates met the same seeds, and what counts are the differences.
//! [`bootstrap`] gives intervals without assumptions about their distribution, [`paired`] tests
//! whether they could be chance, [`holm`] corrects for having asked several questions, [`student`]
//! and [`normal`] hold the distributions. Random numbers come only from the generator that the
//! caller passes.

pub mod bootstrap;
pub mod inversion;
pub mod moderated;
pub mod paired;

pub use hms_machine::statistics::{holm, normal, student};
