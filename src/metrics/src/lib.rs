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
//!
//! # Latencies and limits
//!
//! This part of `examples/service.rs` also records latencies, and asks for the p99 of each zone.
//! `cargo run -p hms-metrics --example service` runs it:
//!
//! ```text
//! let mut registry = Registry::default();
//! let calls = registry.counter("shop_calls_total", &[("zone", "a")])?;
//! let latency = registry.histogram("shop_latency_seconds", &[("zone", "a")])?;
//!
//! let mut store = Store::new(store::Settings::default())?;
//! let mut collector = Collector::new(1_000);
//! for now in ticks {
//!     registry.add(calls, 30);
//!     let timer = latency.start(now);
//!     registry.stop(timer, now + Duration::from_millis(80));
//!     collector.collect(&mut registry, &mut store, now);
//! }
//!
//! let query =
//!     Query::parse("histogram_quantile(0.99, sum by (zone) (rate(shop_latency_seconds[5m])))")?;
//! ```
//!
//! By default, a store keeps raw points for 2 days, one point a minute for 7 days, and one an hour
//! for 90 days. Counts are exact, and quantiles are within 0.39 %, also after downsampling.
//!
//! A name can have 1,000 series, and further ones are counted together under `overflow="true"`. A
//! label with a user's id, for example, soon reaches that limit. `docs/performance.md` has the
//! store's speed and size.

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
