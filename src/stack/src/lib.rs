//! The self-healing stack as sans-IO state machines.
//!
//! Two kinds of component: *policies* are passive (`now` in, verdict out; no timers, no sends),
//! *protocols* are active (inputs to effects and one deadline). They meet in one place, [`Node`];
//! none of them knows another. Nothing here can see the simulator or its ground truth.
//!
//! Every parameter is named once, in [`Configuration::walk`]: unit, range, scale, default and
//! effect.

// A build of the whole workspace takes the unit tests from `tests/libraries`. A plain `cfg` would
// hide the examples from rustdoc too.
#![cfg_attr(all(test, feature = "unit-tests-elsewhere", not(rust_analyzer)), cfg(false))]

pub mod balancing;
mod beliefs;
pub mod breaker;
mod changes;
mod collections;
mod configuration;
pub mod coordination;
pub mod document;
pub mod health;
mod impairment;
pub mod metrics;
mod node;
pub mod optimizer;
pub mod overload;
pub mod overrides;
mod reasons;
mod reload;
pub mod rollout;
mod rollout_parameters;
pub mod script;
pub mod supervisor;
mod tunables;

pub use configuration::{Configuration, Resolver, Resolving};
pub use node::{Beat, Node, StackMessage};
pub use reasons::parameter_behind;
pub use reload::is_read_at_boot;
pub use tunables::{Conflict, Scale, Tunable, Value, Visitor};
