//! Deterministic discrete-event simulation of clusters, generic over the `Machine` that runs on
//! each node.

// A build of the whole workspace takes the unit tests from `tests/libraries`. A plain `cfg` would
// hide the examples from rustdoc too.
#![cfg_attr(all(test, feature = "unit-tests-elsewhere", not(rust_analyzer)), cfg(false))]

pub mod call;
pub mod cluster;
pub mod faults;
pub mod kernel;
pub mod network;
pub mod services;
pub mod workload;
pub mod world;
