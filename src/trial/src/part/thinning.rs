//! Fewer requests on fewer workers, for a part that still has too many.
//!
//! No time changes, so timeouts, probes and faults keep their order, and requests that hang fill the
//! workers as soon as at the real rate. But counts of errors take longer to reach, and a service
//! with few workers and no fault keeps more than its share, which hides some overload.

use std::borrow::Cow;
use std::sync::Arc;

use hms_machine::Bytes;
use hms_scenario::model::{Arrivals, FaultKind, Scenario, Service, Target, mean_queueing};
use hms_stack::overrides::Overrides;
use hms_stack::{Configuration, Value, document};

use super::service_of;
use crate::{Trial, cost, effective_stack};

// These limits are chosen by hand: looser ones save more time and distort more.
// `tests/libraries/trial/parts.rs` compares thinned runs with whole ones.

/// The requests per second that all users together still send, at least.
const USER_RATE_MIN: f64 = 20.0;
/// Few workers queue more than many that are as busy, and each wait keeps the callers busier too. So
/// a service keeps enough of them to add at most this share to its latency.
const QUEUEING_ADDED_MAX: f64 = 0.15;
/// Rounding leaves the workers at most so busy outside a surge, unless they are busier at the real rate.
const USUAL_BUSY_MAX: f64 = 0.85;
/// A queue keeps room for so many calls that arrive together.
const QUEUE_MIN: u32 = 12;
/// A CPU limit keeps room for the work of so many requests a second. Less would hold up a single one
/// for several of its periods.
const LIMITED_RATE_MIN: f64 = 100.0;

/// The settings that count requests in progress, or requests per second.
const LIMITS: [&str; 11] = [
    "connections.per_replica",
    "connections.per_service",
    "connections.queue",
    "bulkhead.caller",
    "bulkhead.agent",
    "concurrency.initial",
    "concurrency.limit_min",
    "concurrency.limit_max",
    "retry_budget.retries_least",
    "rate_limit.burst",
    "rate_limit.rate",
];

/// The workers of each service that a case keeps busy at the height of its surges.
fn busy_in_surges(case: &Scenario) -> Vec<f64> {
    let mut peak = Cow::Borrowed(case);
    for fault in &case.faults {
        let FaultKind::Surge { factor } = fault.kind else { continue };
        for (at, load) in peak.to_mut().loads.iter_mut().enumerate() {
            if !matches!(fault.target, Target::Load(other) if other != at) {
                load.arrivals.multiply(factor);
            }
        }
    }
    cost::busy_workers(&peak)
}

/// The divisor of the requests and of the workers; 1 is the real rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Thinning(pub u32);

impl Thinning {
    /// The real rate.
    pub const NONE: Thinning = Thinning(1);

    /// Whether a scenario lacks all that cannot be thinned: journals, closed loads, and recorded
    /// instants.
    pub fn suits(scenario: &Scenario) -> bool {
        let is_fixed = |arrivals: &Arrivals| {
            matches!(arrivals, Arrivals::Closed { .. } | Arrivals::Timestamps { .. })
        };
        !scenario.loads.iter().any(|load| is_fixed(&load.arrivals))
            && scenario.services.iter().all(|service| service.journal.is_none())
    }

    /// The thinning that leaves all services of a case together about so many calls a second. It does
    /// not depend on the stack.
    pub fn to(call_rate: f64, case: &Scenario) -> Thinning {
        if !Thinning::suits(case) {
            return Thinning::NONE;
        }
        let run = case.run.duration;
        let requests: f64 = case.loads.iter().map(|load| load.arrivals.expected(run)).sum();
        let most = (requests / run.as_secs_f64() / USER_RATE_MIN).floor();
        let calls: f64 = case.request_rates().iter().flatten().sum();
        Thinning((calls / call_rate).round().min(most).max(1.0) as u32)
    }

    /// The same case with fewer requests.
    pub fn apply(self, trial: Trial) -> Trial {
        if self == Thinning::NONE {
            return trial;
        }
        let mut scenario = Arc::unwrap_or_clone(trial.scenario);
        let faulty: Vec<usize> = scenario.faults.iter().filter_map(service_of).collect();
        let busy = cost::busy_workers(&scenario).into_iter().zip(busy_in_surges(&scenario));
        for (at, (usual, most)) in busy.enumerate() {
            let service = &mut scenario.services[at];
            // Spare workers would take up what a fault causes.
            let busy = if faulty.contains(&at) { [0.0; 2] } else { [usual, most] };
            let replicas = f64::from(service.stated_replicas());
            self.thin_service(service, busy.map(|workers| workers / replicas));
        }
        for load in &mut scenario.loads {
            load.arrivals.multiply(self.divisor().recip());
        }
        for host in &mut scenario.cluster.hosts {
            host.cores = self.count(host.cores);
        }
        for fault in &mut scenario.faults {
            if let FaultKind::Herd { requests } = &mut fault.kind {
                *requests = self.count(*requests);
            }
        }

        let stack = effective_stack(&scenario, self.thin_limits(&trial.stack));
        Trial { scenario: Arc::new(scenario), stack, ..trial }
    }

    /// The requests at the real rate that each simulated one stands for.
    pub fn divisor(self) -> f64 {
        f64::from(self.0)
    }

    fn count(self, count: u32) -> u32 {
        count.div_ceil(self.0)
    }

    /// `usual` and `most` are the mean numbers of busy workers in one replica, before and in a surge. It
    /// should not queue much more in the surge, and be overloaded only by that.
    fn thin_service(self, service: &mut Service, [usual, most]: [f64; 2]) {
        let queueing_max = mean_queueing(service.workers, most) + QUEUEING_ADDED_MAX;
        let busy_max = USUAL_BUSY_MAX.max(usual / f64::from(service.workers));
        let is_enough = |workers: &u32| {
            mean_queueing(*workers, most / self.divisor()) <= queueing_max
                && usual / self.divisor() <= busy_max * f64::from(*workers)
        };
        let share = (f64::from(service.workers) / self.divisor()).round().max(1.0) as u32;
        service.workers = (share..service.workers).find(is_enough).unwrap_or(service.workers);
        service.queue = self.count(service.queue).max(service.queue.min(QUEUE_MIN));

        let work = service.operations.iter().map(|operation| operation.work.mean() / 1e9);
        let cores_min = LIMITED_RATE_MIN * work.fold(0.0, f64::max);
        service.cpu_limit =
            service.cpu_limit.map(|cores| (cores / self.divisor()).max(cores_min.min(cores)));
        if let Some(autoscaler) = &mut service.autoscaler {
            autoscaler.cpu_request /= self.divisor();
        }

        let times = |bytes: Bytes| Bytes(bytes.0.saturating_mul(self.0.into()));
        service.memory.per_request = times(service.memory.per_request);
        service.memory.growth = times(service.memory.growth);
        if let Some(cache) = &mut service.look_aside {
            cache.keys = self.count(cache.keys);
        }
        if let Some(sidecar) = &mut service.server.deployment.sidecar {
            let limits = sidecar.requests.iter_mut().chain(&mut sidecar.connections);
            limits.chain([&mut sidecar.pending]).for_each(|limit| *limit = self.count(*limit));
        }
    }

    fn thin_limits(self, stack: &Configuration) -> Configuration {
        let thinned = |name: &str, value: Value| match value {
            Value::Integer(limit) if LIMITS.contains(&name) => {
                Some(Value::Integer(self.count(limit)))
            }
            _ => None,
        };
        let parameters = document::parameters(stack).into_iter();
        let settings = parameters
            .filter_map(|(tunable, value)| Some((tunable.name, thinned(tunable.name, value)?)));

        let mut tables = stack.overrides.tables().to_vec();
        for (name, value) in tables.iter_mut().flat_map(|table| table.settings.iter_mut()) {
            *value = thinned(name, *value).unwrap_or(*value);
        }
        Configuration {
            overrides: Overrides::from(tables),
            ..stack.with_settings(&settings.collect())
        }
    }
}
