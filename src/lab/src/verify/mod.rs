//! Checks of HMS itself: closed-form models, Raft fuzzing and optimizer benchmarks.
//!
//! They use the `testing` modules of `raft` and `evolve`, which are built with optimization.

pub mod bench;
pub mod selfcheck;
pub mod swarm;
