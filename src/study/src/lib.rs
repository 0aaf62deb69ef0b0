//! Many trials: sweeps on one or many machines, comparisons of configurations, the scorecard, and
//! their statistics.
//!
//! | to learn | read |
//! |---|---|
//! | how trials run in parallel, and only once | [`trials`], [`runner`], [`cache`] |
//! | when a change is worse or does harm, in any command | [`outcomes`] |
//! | how runs become a figure, and two configurations are compared in it | [`pooling`], [`paired_comparison`] |
//! | how a sweep is read, run, stored and queried | [`campaign`], [`query`] |
//! | how the defaults of other systems are ranked | [`presets`] |

pub mod cache;
pub mod campaign;
mod expression;
pub mod noticed;
pub mod objectives;
pub mod outcomes;
pub mod paired_comparison;
pub mod pooling;
pub mod presets;
pub mod query;
pub mod remedies;
pub mod runner;
pub mod scorecard;
pub mod sensitivity;
pub mod slos;
pub mod sources;
pub mod trials;
pub mod units;
pub mod verdict;

#[cfg(test)]
#[allow(dead_code, reason = "shared by the tests of several crates")]
#[path = "../../inputs/src/fixture.rs"]
mod fixture;
