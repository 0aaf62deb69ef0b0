//! What the users of each entry have met in a run. An *entry* is a service that loads call.

use hms_machine::ServiceId;
use hms_machine::sorted::SortedSet;
use hms_scenario::model::Scenario;
use hms_sim::world::Recorder;

use crate::overdue::{AllRequests, latencies};

/// The entries of a scenario, in the order of its services.
pub fn entries(scenario: &Scenario) -> Vec<ServiceId> {
    Vec::from_iter(SortedSet::from_iter(scenario.loads.iter().map(|load| load.service)))
}

/// The figures of one entry. They are defined as the objectives of all users are, but are 0 where
/// there was nothing to measure.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Entry {
    /// The requests that have ended, or count as failed.
    pub requests: f64,
    /// The share of them that failed.
    pub error_rate: f64,
    /// The same at the end of the run, with the requests that are overdue then. One more request
    /// counts as good, so that a single failure at a low rate is not most of them.
    pub late_error_rate: f64,
    /// The requests that succeeded at the end of the run.
    pub late_successes: f64,
    /// The share of the requests for which a write was executed twice.
    pub duplicate_writes: f64,
    /// The 95th percentile of the latency of successful requests, in seconds.
    pub latency_p95: f64,
    /// The same with failed requests at their deadline.
    pub latency_all_p95: f64,
    /// The share of the requests that got a fallback response, or lacked an optional call.
    pub fallback_rate: f64,
}

impl Entry {
    /// The number of [`Entry::to_values`].
    pub const VALUES: usize = 8;

    /// The figures of an entry in a run.
    pub fn of(scenario: &Scenario, recorder: &Recorder, service: ServiceId) -> Entry {
        let mut all = AllRequests::default();
        let mut succeeded = latencies();
        let mut loads = Vec::new();
        for (index, load) in recorder.loads.iter().enumerate() {
            if scenario.loads[index].service == service {
                all.add(scenario, recorder, index);
                succeeded.add(&load.succeeded).expect("histograms of one shape");
                loads.push(load);
            }
        }
        let requests = all.missing() + loads.iter().map(|load| load.requests.ended()).sum::<u64>();
        let failed = all.missing() + loads.iter().map(|load| load.requests.failed).sum::<u64>();
        let fallbacks: u64 = loads.iter().map(|load| load.requests.degraded).sum();
        let duplicates: u64 = loads.iter().map(|load| load.duplicate_writes).sum();
        let late = all.overdue + loads.iter().map(|load| load.late.ended()).sum::<u64>();
        let late_failed = all.overdue + loads.iter().map(|load| load.late.failed).sum::<u64>();
        Entry {
            requests: requests as f64,
            error_rate: failed as f64 / requests.max(1) as f64,
            late_error_rate: late_failed as f64 / (late + 1) as f64,
            late_successes: (late - late_failed) as f64,
            duplicate_writes: duplicates as f64 / requests.max(1) as f64,
            latency_p95: succeeded.value_at_quantile(0.95) as f64 / 1e9,
            latency_all_p95: all.latencies.value_at_quantile(0.95) as f64 / 1e9,
            fallback_rate: fallbacks as f64 / requests.max(1) as f64,
        }
    }

    /// Its figures as a list, for a cache.
    pub fn to_values(self) -> [f64; Entry::VALUES] {
        [
            self.requests,
            self.error_rate,
            self.late_error_rate,
            self.late_successes,
            self.duplicate_writes,
            self.latency_p95,
            self.latency_all_p95,
            self.fallback_rate,
        ]
    }

    /// Reads [`Entry::to_values`].
    ///
    /// # Panics
    /// If there are fewer values.
    pub fn from_values(values: &[f64]) -> Entry {
        Entry {
            requests: values[0],
            error_rate: values[1],
            late_error_rate: values[2],
            late_successes: values[3],
            duplicate_writes: values[4],
            latency_p95: values[5],
            latency_all_p95: values[6],
            fallback_rate: values[7],
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use hms_machine::Seed;

    use super::*;
    use crate::{Trial, parse_stack};

    /// Only `pay` fails, from the middle of the run on, and its clients repeat their writes.
    const TWO_ENTRIES: &str = r#"version = 1
run = { duration = "21s", warmup = "1s", running = true }
cluster = { nodes = 2 }
service = [
    { name = "shop" },
    { name = "pay", workers = 200, work = "10us", wait = "10ms", operation = [{ name = "pay", idempotent = false }] },
]
load = [
    { service = "pay", arrivals = "20/s", timeout = "500ms" },
    { service = "shop", arrivals = "40/s" },
    { service = "shop", arrivals = "20/s" },
]
fault = [{ kind = "regression", at = "11s", factor = 100, target = { service = "pay" } }]
"#;
    const RETRYING: &str = r#"system = "istio"
retry = { enabled = true, timeouts = true, non_idempotent = true }
override = [{ to = "pay", timeout = "100ms" }]
"#;

    #[test]
    fn each_entry_has_the_figures_of_its_own_loads_and_together_they_are_the_objectives() {
        let scenario =
            Arc::new(hms_scenario::parse(TWO_ENTRIES, &|_| Err(String::new())).unwrap().scenario);
        let stack = parse_stack(RETRYING).unwrap();
        let outcome = Trial::new(Arc::clone(&scenario), stack, Seed(1)).run().unwrap();
        let [shop, pay] =
            [0, 1].map(|at| Entry::of(&scenario, &outcome.recorder, entries(&scenario)[at]));
        assert_eq!((shop.error_rate, shop.late_error_rate, shop.duplicate_writes), (0.0, 0.0, 0.0));
        assert!((1_100.0..1_300.0).contains(&shop.requests), "{shop:?}");
        assert!((0.4..0.6).contains(&pay.error_rate) && pay.late_error_rate > 0.95, "{pay:?}");
        let share = pay.requests / (pay.requests + shop.requests);
        for (name, own) in
            [("client_loss", pay.error_rate), ("duplicate_writes", pay.duplicate_writes)]
        {
            assert!(
                own > 0.0 && (outcome.objective(name).unwrap() - share * own).abs() < 1e-12,
                "{name}"
            );
        }
        assert_eq!(Entry::from_values(&pay.to_values()), pay);
    }
}
