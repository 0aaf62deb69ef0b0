//! Checks of HMS itself: conformance with other projects, closed-form models, Raft fuzzing and
//! optimizer benchmarks.
//!
//! Test rigs are in `verify` or compiled only for tests, except for the `testing` modules of `raft`
//! (with `store::Checker`) and `evolve`: these are released API, and the fuzzer and the benchmarks
//! need the optimization that `verify` is built without.

pub mod bench;
pub mod conformance;
pub mod selfcheck;
pub mod swarm;
