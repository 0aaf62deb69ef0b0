//! Inspection of a run: what was recorded, what was true at any instant, what nodes believed, and
//! what would have happened otherwise.
//!
//! The [`Chronicle`] holds the rows, series and incidents of a run that has ended, whether a moment
//! ago or in a folder. [`Truth`] is the state at one instant, read from the rows. While a
//! [`Recording`] runs, it takes snapshots of the whole simulation. A [`Session`] restores the
//! nearest snapshot and runs it to the requested instant. There a node's [`Beliefs`] can be
//! compared with the truth, the run can be stepped event by event, and a run with another future
//! can be started ([`Session::fork`]).
//!
//! **Contract.** A restored instant is the instant of the original run, event by event: tests
//! compare its hash with that of an uninterrupted run. A fork shares its past with the original and
//! differs from it only in what was changed.

mod beliefs;
mod chain;
mod chronicle;
mod condition;
mod flights;
mod fork;
mod phases;
mod readings;
mod recording;
mod snapshots;
mod truth;

pub use beliefs::{Beliefs, BreakerBelief, beliefs};
pub use chain::{ChainIndex, Link, Step};
pub use chronicle::{Chronicle, ChronicleError, Episode, SeriesColumn};
pub use condition::{Affected, Condition, affected, effects};
pub use flights::{Flight, flights};
pub use fork::{Fork, ForkError};
pub use phases::{Phase, PhaseKind, Reason, phases};
pub use readings::{Readings, readings};
pub use recording::{Recording, Session};
pub use snapshots::SNAPSHOTS_MAX;
pub use truth::{NodeState, ProcessState, Truth, TruthIndex};
