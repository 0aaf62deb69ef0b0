//! Metrics: what a node counts about its calls, requests, host and decisions, and keeps over time.
//!
//! | part | what it has |
//! |---|---|
//! | [`Metrics`] | the counters, gauges and histograms of one node, and the store into which they are collected |
//! | [`Report`], [`Reports`], [`Conditions`] | what nodes send to the leader, and the load, latencies and failure rates that follow |
//! | [`History`] | every reading of the health checks, in fixed memory |
//!
//! A node keeps its metrics in memory, which is not counted against the host's, and loses them when
//! it restarts. Lost reports to the leader are not sent again, and a new leader knows only what was
//! reported to it.

mod conditions;
mod history;
mod instruments;
mod measurements;
mod report;

pub use conditions::{Conditions, Reports, ServiceConditions};
pub use history::{History, HistoryConfiguration, Retention, Sample, Series};
pub use instruments::Metric;
pub use measurements::{Collection, Metrics};
pub use report::{Report, ServiceReport};

use hms_machine::Duration;
use hms_metrics::Precision;
use hms_metrics::store::Settings;

use crate::tunables::{hours, mins, ms, parameters, secs};

parameters! {
    /// Parameters of the metrics.
    pub struct MetricsConfiguration("metrics") {
        enabled: bool = switch(false),
            "Each node counts its calls, requests and decisions, keeps them as time series, \
             checks the services that it calls, and reports to the leader; off: nothing is \
             counted.";
        passive: bool = switch(false),
            "Only counts, for a reader outside the cluster: nothing is stored, checked, sent or \
             charged, so the run is the same as without metrics.";
        every: Duration = duration(ms(100), mins(5), secs(5)),
            "Time between two collections, and between two reports to the leader. Shorter: newer \
             figures, more CPU time, bytes and memory.";
        budget: u32 = integer(1, 100_000, 1_000),
            "Largest number of series that one collection copies. The others take their turn \
             later, and no count is lost.";
        series_max: u32 = integer(1, 100_000, 1_000),
            "Largest number of series of one metric on one node; further ones are counted \
             together.";
        error: f64 = real(0.001, 0.3, 0.02),
            "Largest relative error of a quantile. Smaller: more memory for histograms.";
        retention: Duration = duration(hours(24), hours(87_600), hours(2_160)),
            "Time for which summaries of hours are kept; 2160 hours are 90 days.";
        window: Duration = duration(secs(1), hours(1), mins(2)),
            "Time for which the leader keeps the reports of the nodes: the longest over which it \
             knows load, latencies and failure rates.";
    }
}

impl MetricsConfiguration {
    /// Whether metrics are stored, checked and reported.
    pub fn is_active(&self) -> bool {
        self.enabled && !self.passive
    }

    /// The precision of histograms; the library's default if `error` is out of range.
    pub fn precision(&self) -> Precision {
        Precision::for_error(self.error).unwrap_or_default()
    }

    /// The settings of a node's store. A node collects by its own monotonic clock, so no point is
    /// late.
    pub fn store(&self) -> Settings {
        let usual = Settings::default();
        let hours = self.retention.max(hours(24));
        let (raw, minutes) = (usual.raw.min(hours), usual.minutes.min(hours));
        Settings {
            raw,
            minutes,
            hours,
            lateness: Duration::ZERO,
            precision: self.precision(),
            ..usual
        }
    }
}
