//! What passes between a driver and a controller, which stands outside the cluster and closes the
//! loop of monitoring, analysis, planning and execution (MAPE-K).

use crate::change::Setting;
use crate::{Duration, Instant};

/// The time between two calls of a controller that states none: that of Kubernetes' autoscaler.
pub const DEFAULT_PERIOD: Duration = Duration::from_secs(15);
/// The shortest and the longest such time.
pub const PERIODS: std::ops::RangeInclusive<Duration> =
    Duration::from_millis(100)..=Duration::from_secs(86_400);

/// What an operator's monitoring shows of a service at the end of a period.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct ServiceMetrics {
    /// Calls to it that began, per second. Retries do not count.
    pub rate: f64,
    /// The mean time of those that ended, as their callers saw it; zero if none did.
    pub latency: Duration,
    /// Their 99th percentile, up to 1 % too high.
    pub latency_p99: Duration,
    /// The share of them that failed.
    pub errors: f64,
    /// The cores that a `measured` replica has used on average; zero without one.
    pub utilization: f64,
    /// The replicas that are wanted.
    pub replicas: u32,
    /// Those that take requests.
    pub ready: u32,
    /// Those that have done so for the whole period.
    pub measured: u32,
    /// Those that are starting.
    pub starting: u32,
    /// The fewest replicas that it can have.
    pub min_replicas: u32,
    /// The most.
    pub max_replicas: u32,
    /// The factor on the chance of each optional call to it.
    pub dimmer: f64,
}

/// Reads one of the [`METRICS`].
pub type ReadMetric = fn(&ServiceMetrics) -> Metric;

/// The value of a field of [`ServiceMetrics`].
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Metric {
    /// A number of replicas.
    Count(u32),
    /// Any other number. A time is in seconds.
    Real(f64),
}

/// The fields of [`ServiceMetrics`] by the names that scripts and Python know.
pub const METRICS: [(&str, ReadMetric); 12] = [
    ("rate", |metrics| Metric::Real(metrics.rate)),
    ("latency", |metrics| Metric::Real(metrics.latency.as_secs_f64())),
    ("latency_p99", |metrics| Metric::Real(metrics.latency_p99.as_secs_f64())),
    ("errors", |metrics| Metric::Real(metrics.errors)),
    ("utilization", |metrics| Metric::Real(metrics.utilization)),
    ("replicas", |metrics| Metric::Count(metrics.replicas)),
    ("ready", |metrics| Metric::Count(metrics.ready)),
    ("measured", |metrics| Metric::Count(metrics.measured)),
    ("starting", |metrics| Metric::Count(metrics.starting)),
    ("min_replicas", |metrics| Metric::Count(metrics.min_replicas)),
    ("max_replicas", |metrics| Metric::Count(metrics.max_replicas)),
    ("dimmer", |metrics| Metric::Real(metrics.dimmer)),
];

/// What a controller sees of one period.
#[derive(Clone, Debug, PartialEq)]
pub struct Observation {
    /// The end of the period.
    pub at: Instant,
    /// Its length.
    pub period: Duration,
    /// In the order of the scenario's services.
    pub services: Vec<ServiceMetrics>,
}

/// What a controller asks for, before it is checked.
#[derive(Clone, Debug, PartialEq)]
pub enum Action {
    /// So many replicas for the service of this name.
    Replicas(String, f64),
    /// This factor on the chance of each optional call to the service of this name.
    Dimmer(String, f64),
    /// A value for the setting of this name, which may have a [scope](crate::change::scoped_name).
    /// A number stands for seconds where the setting is a time.
    Set(String, Setting),
}
