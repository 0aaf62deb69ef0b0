//! Tests of the libraries through their public interfaces, as one program.

#![expect(clippy::unwrap_used, reason = "a test's helper fails its test")]

mod dataset;
mod metrics;
mod raft;
mod rollout;
mod scenario;
mod stack;
mod trial;
