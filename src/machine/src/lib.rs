//! The interface between a node's software and the simulator, with the units, ids and random
//! numbers that both use.
//!
//! Each random number is addressed by seed, purpose, entity and ordinal. So one more draw for one
//! purpose never changes the draws for another, and two configurations meet the same faults:
//!
//! ```standalone_crate
//! use hms_machine::{Distribution, Duration, Purpose, Seed, Streams};
//!
//! const LATENCY: Purpose = Purpose::named("example/latency");
//!
//! let streams = Streams::new(Seed(1));
//! let latency = Distribution::uniform(10e6, 20e6)?; // nanoseconds
//! let delay = |link, packet| latency.duration_from(streams.draw(LATENCY, link, packet));
//!
//! let first = delay(7, 0);
//! assert!(Duration::from_millis(10) <= first && first <= Duration::from_millis(20));
//! assert_ne!(delay(7, 1), first);
//! assert_eq!(delay(7, 0), first);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Units ([`Instant`], [`Duration`], [`Ratio`], [`Bytes`]), ids, counter-based random streams,
//! distributions, and the interface between a node's software and the driver that runs it:
//! [`Machine`], [`Input`], [`Effect`], [`Context`]. The crate is deterministic: it has no clock,
//! thread, file, socket or environment. [`mod@format`] writes numbers for people.
//!
//! # Why sampling is our own code
//!
//! A seed must give the same trace hash in every build and on every platform. `rand_distr` cannot
//! promise that. It computes with the `libm` crate until any crate in the build enables
//! `num-traits/std`, as `polars` and `ndarray` do, and then with the platform's math library. The
//! two differ in the last bit, so the same seed would give other log-normal samples in the
//! simulator's tests than in `hms`.
//!
//! Our distributions therefore call a pinned version of `libm` directly, and `clippy.toml` bans
//! `f64::ln` and its relatives in the deterministic crates.

// A build of the whole workspace takes the unit tests from `tests/libraries`. A plain `cfg` would
// hide the examples from rustdoc too.
#![cfg_attr(all(test, feature = "unit-tests-elsewhere", not(rust_analyzer)), cfg(false))]

mod alert;
mod call;
pub mod change;
mod component;
mod consensus;
pub mod control;
mod decimal;
mod directory;
pub mod distributions;
pub mod format;
mod ids;
mod interface;
mod listed;
pub mod planning;
mod process;
pub mod protocol;
mod random;
mod reason;
mod record;
pub mod scripting;
pub mod sort;
pub mod sorted;
mod stack_fault;
pub mod statistics;
pub mod system;
mod units;

pub use alert::{Alert, AlertSubject};
pub use call::{
    Call, CallEnd, CallId, CallOutcome, CallSite, CallSource, FallbackResponse, Origin, Priority,
    Request, RequestId,
};
pub use component::Component;
pub use consensus::ConsensusEvent;
pub use directory::{AgentPlace, Directory, Membership, NodePlace, Registration, ServicePlace};
pub use distributions::{Distribution, DistributionError, Interpolation, ShapeScale, Weighted};
pub use ids::{AgentId, NodeId, ServiceId};
pub use interface::{Boot, Context, Effect, Input, Machine, Message, NodeRandom};
pub use process::{
    AgentEvent, AgentReading, DiskReading, Exit, Probe, Reading, Replication, StateReplicas,
    StateSource,
};
pub use random::{Draw, Purpose, Seed, Stream, Streams};
pub use reason::Reason;
pub use record::{BreakerState, Cause, Level, Record, Rung, Severity, Whole};
pub use stack_fault::StackFault;
pub use units::{Bytes, Duration, Instant, Ratio, RatioError};
