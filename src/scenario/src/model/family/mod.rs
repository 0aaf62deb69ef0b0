//! A scenario as a family of cases, of which each seed draws one: assumed values and an episode.
//!
//! Contract: a case depends on the stated scenario and the seed, never on a stack. Each value has a
//! stream of its own, named by its service or load. Values are coupled in one way: workers are
//! raised and work is lowered where a traced service could not carry the peak load. At the traced
//! rate, every case has the traced mean latencies, as far as the waits allow.

mod capacity;
mod draw;
mod episodes;
pub mod grid;
mod kinds;
mod queue;
mod routes;
pub(crate) mod times;

use hms_machine::{Duration, Seed, ServiceId};

pub use episodes::{Episode, Episodes};
pub use kinds::EpisodeKind;
pub use queue::{Queue, mean_queueing};
pub use routes::Route;

use super::{Abandoned, Scenario, Service};

/// Assumed where a service does not state how slow it can be. The second is the default timeout of
/// a probe in Kubernetes.
const SLOWEST_START_FACTOR: u64 = 2;
const SLOWEST_CHECK: Duration = Duration::from_secs(1);

/// Workers that are this busy have next to no queue.
const AMPLE_BUSY: f64 = 0.05;

/// What calm traces showed of a service.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct TracedService {
    /// Requests per second to all its replicas together.
    pub rate: f64,
    /// The replicas that shared them.
    pub replicas: u32,
    /// Most requests in progress at once in the whole service, as its callers saw them.
    pub peak: u32,
    /// The CPU limit at that time, if it was another one; 0 for none.
    pub cpu_limit: Option<f64>,
    /// The workers at that time, if their number was another one.
    pub workers: Option<u32>,
    /// Whether the traced times include the wait for a worker.
    pub includes_queue: bool,
}

impl Service {
    /// The CPU limit during the traces. Draws depend on it, and not on a later one.
    pub fn traced_cpu_limit(&self) -> Option<f64> {
        let stated = self.traced.and_then(|traced| traced.cpu_limit);
        stated.or(self.cpu_limit).filter(|cores| *cores > 0.0)
    }

    /// The workers during the traces, likewise.
    pub fn traced_workers(&self) -> u32 {
        self.traced.and_then(|traced| traced.workers).unwrap_or(self.workers)
    }
}

/// What calm traces showed of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TracedCalls {
    /// Number of traced calls.
    pub requests: u64,
    /// Latencies of the slowest ones, descending.
    pub slowest: Vec<Duration>,
}

/// An assumed value, as one seed draws it.
#[derive(Clone, Debug, PartialEq)]
pub struct Assumption {
    /// As `--set` takes it: `service.cart.workers`.
    pub path: String,
    /// For people: `the workers of cart`.
    pub label: String,
    /// As TOML.
    pub value: String,
    /// Its place in its range or list, from 0 to 1. It ascends with the value.
    pub position: f64,
}

/// What a draw has still to apply to services and loads. It is empty in a drawn scenario.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Family {
    /// The services with ranges or traces; callees before their callers.
    pub(crate) services: Vec<ServiceRanges>,
    /// The loads with ranges or a peak.
    pub(crate) loads: Vec<LoadRanges>,
    /// The share of the cases that draw workers from their whole ranges; `None`: all.
    pub(crate) few_workers: Option<f64>,
    /// Whether an import has only assumed the rate: it had no traces, or they may be a sample.
    pub has_assumed_rate: bool,
    /// Whether it has only assumed how long requests take.
    pub has_assumed_times: bool,
}

/// The ends of each range are in order, and differ.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct ServiceRanges {
    pub(crate) service: usize,
    pub(crate) workers: Option<[u32; 2]>,
    pub(crate) queue: Option<[u32; 2]>,
    pub(crate) node_pool: Option<[u32; 2]>,
    pub(crate) work: Option<[Duration; 2]>,
    pub(crate) startup: Option<[Duration; 2]>,
    pub(crate) abandoned: Vec<Abandoned>,
    /// The operations that have the service's `work`.
    pub(crate) share_work: Vec<usize>,
    /// A replica in the traces.
    pub(crate) calm: Option<Queue>,
    /// The services that a request waits for, each with the mean number of times.
    pub(crate) callees: Vec<(usize, f64)>,
}

impl ServiceRanges {
    pub(crate) fn has_range(&self) -> bool {
        self.workers.or(self.queue).or(self.node_pool).is_some()
            || self.work.or(self.startup).is_some()
            || !self.abandoned.is_empty()
    }
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct LoadRanges {
    pub(crate) load: usize,
    pub(crate) gateways: Option<[u32; 2]>,
    /// Equal ends fix it.
    pub(crate) peak: [f64; 2],
}

impl Family {
    /// The highest factor on the arrivals of a load.
    pub fn highest_peak(&self, load: usize) -> f64 {
        self.loads.iter().find(|ranges| ranges.load == load).map_or(1.0, |ranges| ranges.peak[1])
    }

    /// A replica of a service in the traces, if the service has `traced`.
    pub fn calm_queue(&self, service: ServiceId) -> Option<Queue> {
        self.services.iter().find(|ranges| ranges.service == service.index())?.calm
    }
}

impl Scenario {
    /// Whether it has a range or episodes.
    pub fn is_family(&self) -> bool {
        let has_range = |load: &LoadRanges| load.gateways.is_some() || load.peak[0] < load.peak[1];
        self.episodes.is_some()
            || self.family.services.iter().any(ServiceRanges::has_range)
            || self.family.loads.iter().any(has_range)
    }

    /// The requests per second to each operation of each service, if no call fails.
    pub fn request_rates(&self) -> Vec<Vec<f64>> {
        times::operation_rates(self, |load| {
            self.services[load.service.index()].traced.map_or(1.0, |traced| traced.rate)
        })
    }

    /// How long a slow start of a service takes: the high end of its range, or else its p99.
    pub fn slow_startup(&self, service: ServiceId) -> Duration {
        let ranges = self.family.services.iter().find(|ranges| ranges.service == service.index());
        let stated =
            Duration::from_nanos_f64(self.services[service.index()].startup.quantile(0.99));
        ranges.and_then(|ranges| ranges.startup).map_or(stated, |[_, high]| high)
    }

    /// The longest start of a healthy replica on a bad day.
    pub fn slowest_start(&self, service: ServiceId) -> Duration {
        let stated = self.services[service.index()].server.slowest_start;
        stated.unwrap_or_else(|| self.slow_startup(service).saturating_mul(SLOWEST_START_FACTOR))
    }

    /// The latest response of a healthy replica to a health check.
    pub fn slowest_check(&self, service: ServiceId) -> Duration {
        self.services[service.index()].server.slowest_check.unwrap_or(SLOWEST_CHECK)
    }

    /// The episode of a seed, if the scenario has episodes.
    pub fn episode(&self, seed: Seed) -> Option<Episode> {
        Some(self.episodes.as_ref()?.draw(self, seed))
    }

    /// The factor on all loads at which the case of a seed reaches its capacity; `None` if no
    /// episode's surge is that strong.
    pub fn headroom(&self, seed: Seed) -> Option<f64> {
        Some(capacity::headroom(self, seed)).filter(|factor| *factor < capacity::SURGE_MAX)
    }

    /// The values that a seed draws, in the same order for every seed.
    pub fn assumptions(&self, seed: Seed) -> Vec<Assumption> {
        draw::values(self, seed).1
    }

    /// The case of a seed: its values stand in place of the ranges, and its episode among the
    /// faults. `None` if there is nothing to apply, as in a scenario that is drawn already.
    pub fn drawn(&self, seed: Seed) -> Option<Scenario> {
        if self.episodes.is_none() && self.family == Family::default() {
            return None;
        }
        let (mut case, _) = draw::values(self, seed);
        case.faults.extend(self.episode(seed).into_iter().flat_map(|episode| episode.faults));
        Some(case)
    }

    /// The system as its traces show it: without any fault, at peak 1, and without the queues that
    /// they lack. All other ranges stay.
    #[must_use]
    pub fn calm(&self) -> Scenario {
        let mut calm = Scenario { faults: Vec::new(), swarm: None, episodes: None, ..self.clone() };
        calm.family.loads.iter_mut().for_each(|load| load.peak = [1.0; 2]);
        for ranges in &mut calm.family.services {
            if let Some(queue) = ranges.calm.filter(|queue| !queue.is_traced) {
                ranges.workers = None;
                calm.services[ranges.service].workers = queue.fewest_workers(AMPLE_BUSY, 1.0, 1.0);
            }
        }
        calm
    }
}

/// The value at a position from 0 to 1 between two ends.
fn between([from, to]: [f64; 2], position: f64) -> f64 {
    from + position * (to - from)
}
