//! Metrics of a program: measured, kept for months, and queried.
//!
//! A service counts 30 calls every 15 seconds, and a query finds their rate:
//!
//! ```standalone_crate
//! use hms_machine::{Duration, Instant};
//! use hms_metrics::{Collector, Query, Registry, Store, store};
//!
//! let mut registry = Registry::default();
//! let calls = registry.counter("shop_calls_total", &[("zone", "a")])?;
//!
//! let mut store = Store::new(store::Settings::default())?;
//! let mut collector = Collector::new(1_000);
//! for round in 1..=40 {
//!     registry.add(calls, 30);
//!     let now = Instant::ZERO + Duration::from_secs(15 * round);
//!     collector.collect(&mut registry, &mut store, now);
//! }
//!
//! let rates = Query::parse("rate(shop_calls_total[5m])")?.at(&store, store.now())?;
//! assert!((rates[0].value - 2.0).abs() < 1e-9);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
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

// A build of the whole workspace takes the unit tests from `tests/libraries`. A plain `cfg` would
// hide the examples from rustdoc too.
#![cfg_attr(all(test, feature = "unit-tests-elsewhere", not(rust_analyzer)), cfg(false))]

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
