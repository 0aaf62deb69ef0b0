//! Reads the metrics of every node of a simulation into one store, as Prometheus would from outside
//! the cluster.

use hms_machine::{Duration, Instant, NodeId};
use hms_metrics::store::Settings;
use hms_metrics::{
    Collector, CounterId, GaugeId, Histogram, HistogramId, Key, Kind, Measurement, Precision,
    Registry, Store,
};
use hms_stack::Node;
use hms_stack::metrics::{Metric, Metrics};
use hms_trial::ClusterSimulation;

/// The metric that the reader adds, and what it means.
pub(super) const UP: (&str, &str) =
    ("hms_up", "1 if the metrics of the node could be read, else 0.");
const VALID: &str = "the stack has registered the same name and labels";

/// A series of a node in the common registry, with what was read last.
enum Known {
    Counter(CounterId, u64),
    Gauge(GaugeId),
    Histogram(HistogramId, Histogram),
}

/// A node that is read.
struct Target {
    labels: Vec<(&'static str, String)>,
    up: GaugeId,
    /// When its counters began.
    began: Option<Instant>,
    /// In the order of the node's registry.
    series: Vec<Known>,
}

/// The series of all nodes. Counters go on over restarts of their nodes, and the gauges of a node
/// that cannot be read are zero.
pub(super) struct Scraper {
    pub(super) registry: Registry,
    pub(super) store: Store,
    collector: Collector,
    targets: Vec<Target>,
    services: Vec<String>,
}

impl Scraper {
    pub(super) fn new(
        simulation: &ClusterSimulation,
        precision: Precision,
        step: Duration,
    ) -> Scraper {
        let scenario = &simulation.model.scenario;
        let directory = simulation.model.directory();
        let mut registry = Registry::new(usize::MAX, precision);
        let names = scenario
            .cluster
            .hosts
            .iter()
            .map(|host| &host.name)
            .chain(scenario.loads.iter().map(|load| &load.name));
        let targets = names.zip(&directory.nodes).map(|(name, place)| {
            let role = if place.edge { "edge" } else { "host" };
            let labels = [
                ("node", name.as_str()),
                ("role", role),
                ("zone", &scenario.cluster.zones[place.zone as usize].name),
            ];
            let up = registry.gauge(UP.0, &labels).expect("the name is that of a gauge");
            Target {
                labels: labels.map(|(label, value)| (label, value.to_owned())).into(),
                up,
                began: None,
                series: Vec::new(),
            }
        });
        let targets = targets.collect();
        registry.describe(UP.0, UP.1);
        let usual = Settings::default();
        let raw = usual.raw.saturating_add(step);
        let minutes = usual.minutes.saturating_add(step);
        let hours = usual.hours.max(scenario.run.duration);
        let store =
            Store::new(Settings { raw, minutes, hours, lateness: step, precision, ..usual });
        Scraper {
            registry,
            store: store.expect("retentions exceed the lateness by days"),
            collector: Collector::new(usize::MAX),
            targets,
            services: scenario.services.iter().map(|service| service.name.clone()).collect(),
        }
    }

    /// Reads every node. Returns whether the store had room for all series.
    pub(super) fn scrape(&mut self, simulation: &ClusterSimulation, now: Instant) -> bool {
        let mut targets = std::mem::take(&mut self.targets);
        for (index, target) in targets.iter_mut().enumerate() {
            let node = NodeId::from_index(index);
            let metrics = simulation
                .model
                .machine(node)
                .and_then(Node::metrics)
                .filter(|_| simulation.model.works(node));
            self.registry.set(target.up, f64::from(u8::from(metrics.is_some())));
            for known in &target.series {
                if let Known::Gauge(id) = known {
                    self.registry.set(*id, 0.0);
                }
            }
            if let Some(metrics) = metrics {
                self.read(target, metrics);
            }
        }
        self.targets = targets;
        self.collector.collect(&mut self.registry, &mut self.store, now).refused == 0
    }

    fn read(&mut self, target: &mut Target, metrics: &Metrics) {
        if target.began.replace(metrics.began()) != Some(metrics.began()) {
            target.series.clear();
        }
        for (place, (key, measurement)) in metrics.registry().measurements().enumerate() {
            if place == target.series.len() {
                target.series.push(self.register(key, &target.labels));
            }
            match (&mut target.series[place], measurement) {
                (Known::Counter(id, last), Measurement::Counter(count)) => {
                    self.registry.add(*id, count - std::mem::replace(last, count));
                }
                (Known::Gauge(id), Measurement::Gauge(value)) => self.registry.set(*id, value),
                (Known::Histogram(id, last), Measurement::Histogram(all)) => {
                    self.registry.merge(*id, &all.since(last));
                    *last = all;
                }
                _ => unreachable!("a registry keeps its series in their order"),
            }
        }
    }

    fn register(&mut self, key: &Key, of_node: &[(&'static str, String)]) -> Known {
        let metric = Metric::ALL
            .iter()
            .find(|metric| metric.name() == key.name())
            .expect("the stack lists its metrics");
        let own = key.labels().iter().map(|(label, value)| match value.parse::<usize>() {
            Ok(service) if label == "service" => (label, self.services[service].as_str()),
            _ => (label, value),
        });
        let labels: Vec<_> =
            own.chain(of_node.iter().map(|(label, value)| (*label, value.as_str()))).collect();
        // Counters and histograms get a value at the reading before, so that their first increase
        // is seen. The collector reports a store that is full.
        let series = self.store.series(&Key::new(key.name(), &labels).expect(VALID), metric.kind());
        let before = self.store.now();
        let known = match metric.kind() {
            Kind::Counter => {
                let id = self.registry.counter(key.name(), &labels).expect(VALID);
                if let Ok(series) = series {
                    self.store
                        .append(series, before, self.registry.counted(id) as f64)
                        .expect("the present is not late");
                }
                Known::Counter(id, 0)
            }
            Kind::Gauge => Known::Gauge(self.registry.gauge(key.name(), &labels).expect(VALID)),
            Kind::Histogram => {
                if let Ok(series) = series {
                    let nothing = Histogram::new(self.store.settings().precision);
                    self.store
                        .append_histogram(series, before, &nothing)
                        .expect("the present is not late");
                }
                Known::Histogram(
                    self.registry.histogram(key.name(), &labels).expect(VALID),
                    Histogram::default(),
                )
            }
        };
        self.registry.describe(key.name(), metric.help());
        known
    }
}
