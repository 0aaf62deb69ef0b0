//! The names of the stack's metrics, and their series on one node.

use hms_machine::{Duration, ServiceId};
use hms_metrics::{CounterId, GaugeId, HistogramId, Kind, Registry, RegistryError};

use crate::collections::IdMap;

macro_rules! metrics {
    ($($variant:ident: $kind:ident, $name:literal, $label:literal, $help:literal;)*) => {
        /// A metric of the stack. Series that concern a service have its id in the label `service`.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Metric { $(#[doc = $help] $variant,)* }

        impl Metric {
            /// Every metric.
            pub const ALL: &'static [Metric] = &[$(Metric::$variant),*];

            /// Its name in queries.
            pub const fn name(self) -> &'static str {
                match self { $(Metric::$variant => $name),* }
            }

            /// Counter, gauge or histogram.
            pub const fn kind(self) -> Kind {
                match self { $(Metric::$variant => Kind::$kind),* }
            }

            /// What it measures.
            pub const fn help(self) -> &'static str {
                match self { $(Metric::$variant => $help),* }
            }

            /// Its label besides `service`; empty if it has none.
            const fn label(self) -> &'static str {
                match self { $(Metric::$variant => $label),* }
            }
        }
    };
}

metrics! {
    Calls: Counter, "hms_calls_total", "", "Calls that began, by called service.";
    Attempts: Counter, "hms_attempts_total", "outcome", "Attempts that were sent and have ended, by called service and outcome.";
    AttemptTime: Histogram, "hms_attempt_seconds", "", "Time of answered attempts for their caller, by called service.";
    Requests: Counter, "hms_requests_total", "outcome", "Admitted requests that have ended, by service and outcome.";
    RequestTime: Histogram, "hms_request_seconds", "", "Time from admission to answer, by service.";
    Protections: Counter, "hms_protections_total", "action", "Calls and requests on which the \
        stack acted, by action: refuse, retry, hedge, fall_back, shed.";
    BreakerOpens: Counter, "hms_breaker_opens_total", "", "Times that a breaker opened, by called service.";
    Ejections: Counter, "hms_ejections_total", "", "Replicas ejected as outliers, by service.";
    Suspicions: Counter, "hms_suspicions_total", "", "Times that the node began to suspect a host.";
    AgentFailures: Counter, "hms_agent_failures_total", "cause", "Failures of agents, by service and cause.";
    Recoveries: Counter, "hms_recoveries_total", "action", "Recoveries that began, by service and action.";
    Alerts: Counter, "hms_alerts_total", "cause", "Alerts sent to a receiver, by cause.";
    AgentsReady: Gauge, "hms_agents_ready", "", "Agents on the host that take requests, by service.";
    Waiting: Gauge, "hms_requests_waiting", "", "Requests in the queues of the host, by service.";
    Busy: Gauge, "hms_workers_busy", "", "Workers of the host that have a request, by service.";
    Memory: Gauge, "hms_host_memory_bytes", "", "Memory in use on the host.";
    Disk: Gauge, "hms_host_disk_bytes", "", "Disk space in use on the host.";
    Slowdown: Gauge, "hms_host_slowdown_ratio", "", "Time of a self-test over its time on an idle processor.";
}

/// A metric, its service, and the value of its other label.
type SeriesKey = (Metric, Option<ServiceId>, &'static str);

/// Metric and service as one number, which is quick to look up: each call counts in several series.
#[inline]
fn number_of((metric, service, _): SeriesKey) -> u64 {
    service.map_or(0, |service| service.index() as u64 + 1) << 8 | metric as u64
}

/// A registry in which each series is registered at its first use.
#[derive(Clone, Debug, Default)]
pub(super) struct Instruments {
    pub(super) registry: Registry,
    /// Updates that have not been charged yet.
    pub(super) updates: u64,
    /// By [`number_of`]; counters also by the value of their other label.
    counters: IdMap<u64, Vec<(&'static str, CounterId)>>,
    gauges: IdMap<u64, GaugeId>,
    histograms: IdMap<u64, HistogramId>,
    /// The gauges in the order of their registration.
    gauge_ids: Vec<GaugeId>,
}

impl Instruments {
    pub(super) fn new(registry: Registry) -> Self {
        Instruments { registry, ..Instruments::default() }
    }

    pub(super) fn add(&mut self, key: SeriesKey, count: u64) {
        let (_, _, value) = key;
        let labeled = self.counters.get_or_insert_with(number_of(key), Vec::new);
        let known =
            labeled.iter().find(|(known, _)| std::ptr::eq(*known, value) || *known == value);
        let id = known.map(|(_, id)| *id).unwrap_or_else(|| {
            let id = register(&mut self.registry, key, Registry::counter);
            labeled.push((value, id));
            id
        });

        self.registry.add(id, count);
        self.updates += 1;
    }

    pub(super) fn record(&mut self, metric: Metric, service: ServiceId, time: Duration) {
        let key = (metric, Some(service), "");
        let new = || register(&mut self.registry, key, Registry::histogram);
        let id = *self.histograms.get_or_insert_with(number_of(key), new);
        self.registry.record_duration(id, time);
        self.updates += 1;
    }

    /// Sets every gauge to zero, before a new reading is summed up with [`Instruments::raise`].
    pub(super) fn clear_gauges(&mut self) {
        self.gauge_ids.iter().for_each(|id| self.registry.set(*id, 0.0));
    }

    pub(super) fn raise(&mut self, metric: Metric, service: Option<ServiceId>, by: f64) {
        let key = (metric, service, "");
        let id = *self.gauges.get_or_insert_with(number_of(key), || {
            let id = register(&mut self.registry, key, Registry::gauge);
            self.gauge_ids.push(id);
            id
        });
        self.registry.set(id, self.registry.value(id) + by);
        self.updates += 1;
    }
}

#[cold]
fn register<Id>(
    registry: &mut Registry,
    (metric, service, value): SeriesKey,
    new: impl FnOnce(&mut Registry, &str, &[(&str, &str)]) -> Result<Id, RegistryError>,
) -> Id {
    let service = service.map(|service| service.index().to_string()).unwrap_or_default();
    let mut labels = vec![("service", service.as_str()), (metric.label(), value)];
    labels.retain(|(_, value)| !value.is_empty());
    let id = new(registry, metric.name(), &labels)
        .expect("the names of the stack's metrics fit their kinds");
    registry.describe(metric.name(), metric.help());
    id
}
