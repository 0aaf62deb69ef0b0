//! Changes of configuration while the cluster runs.
//!
//! The leader's `Controller` validates a push, has it tried in a dry run, rolls it out in waves
//! that `hms-rollout` judges, and rolls it back. It acts only by writing a new `Store`, which is
//! one command of the replicated log: the documents, and which node is to have which. Nodes take a
//! store only after its commit, and never an older one. So a node that was away needs the newest
//! store and nothing else.

mod admission;
mod clients;
mod controller;
mod disturbances;
mod fleet;
mod impact;
mod message;
mod orders;
mod restarts;
mod store;

pub use admission::refusals;
pub(crate) use clients::OpenRequests;
pub(crate) use controller::Controller;
pub(crate) use fleet::Fleet;
pub use message::{RolloutMessage, Status};
pub(crate) use restarts::{RestartStep, Restarts};
pub(crate) use store::{Edits, MARK, Store};

pub use crate::rollout_parameters::RolloutConfiguration;
