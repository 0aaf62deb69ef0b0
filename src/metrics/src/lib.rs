//! Metrics of a program: measured, kept for months, and queried.
//!
//! - [`Registry`] has the program's counters, gauges and [`Histogram`]s, under names with labels.
//! - A [`Collector`] copies them into a [`Store`], which keeps them compressed: raw, by minutes and
//!   by hours.
//! - A [`Query`] selects and computes, in a language close to that of Prometheus. Its
//!   [curves](query::Curve) have a trend, a period and correlations.
//! - [`exposition`] writes and reads the text formats of OpenMetrics and Prometheus.
//!
//! The crate is deterministic: it has no clock, thread, file, socket or environment. Time is handed
//! in, and what has to survive a crash is handed out as bytes.

// A build of the whole workspace takes the unit tests from `tests/libraries`.
#![cfg(not(all(test, feature = "unit-tests-elsewhere", not(rust_analyzer))))]

mod analysis;
mod collector;
pub mod exposition;
mod histogram;
mod labels;
pub mod query;
mod registry;
pub mod store;

pub use collector::{Collector, Round};
pub use histogram::{Histogram, Precision, PrecisionError};
pub use labels::{Key, Labels, NameError};
pub use query::{Query, QueryError};
pub use registry::{CounterId, GaugeId, HistogramId, Measurement, Registry, RegistryError, Timer};
pub use store::{Kind, Store, StoreError};
