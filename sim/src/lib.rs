//! Deterministic discrete-event simulation of clusters, generic over the `Machine` that runs on
//! each node.

// A build of the whole workspace takes the unit tests from `tests/libraries`.
#![cfg(not(all(test, feature = "unit-tests-elsewhere", not(any(doctest, rust_analyzer)))))]

pub mod call;
pub mod cluster;
pub mod faults;
pub mod kernel;
pub mod network;
pub mod services;
pub mod workload;
pub mod world;
