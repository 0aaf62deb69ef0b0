//! Published results, run in the simulator with the same components that a user runs.
//!
//! Each file of `experiments/scenarios/papers` is run as `hms run` would run it. Every reproduction
//! asserts the published verdict with its tolerance; what was measured stands in the table of
//! `experiments/scenarios/papers/README.md`, which a test holds against the program.

mod choices;
mod experiment;
mod fan_out;
mod files;
mod metastable;
mod mongo;
mod table;
