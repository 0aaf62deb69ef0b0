//! Names the mechanism of a run's outages, from its records.
//!
//! Each mechanism that has left evidence at a service is a *suspect* for some periods. It explains
//! the requests that failed in those periods, at that service or while waiting for it, for a reason
//! that it can cause. Of the suspects that explain enough, the one nearest to the root is named.
//!
//! Contract: the scenario gives only names, the call graph and the first number of replicas. This
//! is evidence and no proof, since no run without the mechanism is made.

mod overload;
mod replicas;

use std::cmp::Reverse;
use std::ops::Range;

use hms_machine::sort::SharedSort;
use hms_machine::{Instant, Reason, ServiceId, listed};
use hms_scenario::model::Scenario;
use hms_sim::services::placement::Placement;
use hms_sim::world::BUCKET;

use crate::Outcome;
use crate::graph::calls_into;

/// Share of the failed requests that a mechanism must explain. It is below a half because the fault
/// that sets a mechanism off fails requests too.
const EXPLAINED_MIN: f64 = 0.25;
/// Fewer failed requests coincide with anything.
const REQUESTS_MIN: u64 = 10;

listed! {
    /// How an outage came about. Earlier ones tend to cause later ones, and so take precedence.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Mechanism {
        /// Readiness checks failed because they ask a dependency.
        DeepReadiness = "deep_readiness",
        /// The misses of a cache overloaded the service behind it.
        ColdCache = "cold_cache",
        /// Replicas were killed for lack of memory.
        MemoryKills = "memory_kills",
        /// An autoscaler removed replicas that were needed.
        ShrinkingAutoscaler = "shrinking_autoscaler",
        /// A release replaced replicas.
        RollingUpdate = "rolling_update",
        /// Long connections kept the load on some replicas while others were idle.
        LongConnections = "long_connections",
        /// Health checks took out replicas that were only busy.
        BusyChecks = "busy_checks",
        /// Retries overloaded a service that could have served the first attempts.
        RetryOverload = "retry_overload",
        /// Replicas went down with their node.
        LostNode = "lost_node",
        /// Workers waited for a slow dependency until none was free.
        SlowDependency = "slow_dependency",
    }
}

/// The mechanism of a run's outages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnosis {
    /// Which.
    pub mechanism: Mechanism,
    /// The service that it made fail.
    pub service: String,
    /// One sentence with the evidence. It has the user's names, unescaped.
    pub sentence: String,
}

impl Outcome {
    /// The mechanism of the outages, if there were any and a known one explains them. `scenario` is
    /// that of the [`Trial`](crate::Trial).
    pub fn diagnosis(&self, scenario: &Scenario) -> Option<Diagnosis> {
        if self.outages.is_empty() {
            return None;
        }
        let outages = self.outages.iter().map(|outage| outage.start..outage.start + outage.length);
        let evidence = Evidence {
            scenario,
            outcome: self,
            places: Placement::new(scenario),
            outages: outages.collect(),
        };
        let failures = evidence.failures();
        let total: u64 = failures.iter().map(|failure| failure.requests).sum();
        let enough = REQUESTS_MIN.max((total as f64 * EXPLAINED_MIN) as u64);
        let services = (0..scenario.services.len()).map(ServiceId::from_index);
        let below: Vec<_> = services.map(|service| calls_into(scenario, service)).collect();
        let suspects =
            replicas::suspects(&evidence).into_iter().chain(overload::suspects(&evidence));
        let (_, Suspect { mechanism, service, sentence, .. }) = suspects
            .map(|suspect| (suspect.explained(&failures, &below), suspect))
            .filter(|(explained, _)| *explained >= enough)
            // In a chain of services that wait for each other, the last one is the cause.
            .min_by_key(|(explained, suspect)| {
                (suspect.mechanism, below[suspect.service.index()].len(), Reverse(*explained))
            })?;
        Some(Diagnosis { mechanism, service: evidence.name(service).to_owned(), sentence })
    }
}

struct Evidence<'a> {
    scenario: &'a Scenario,
    outcome: &'a Outcome,
    places: Placement,
    outages: Periods,
}

/// Requests of clients that failed alike.
struct Failure {
    /// From when they were made until they had ended.
    during: Range<Instant>,
    service: ServiceId,
    reason: Reason,
    requests: u64,
}

impl Evidence<'_> {
    fn name(&self, service: ServiceId) -> &str {
        &self.scenario.services[service.index()].name
    }

    /// What failed during the outages.
    fn failures(&self) -> Vec<Failure> {
        let log = &self.outcome.recorder.request_log;
        let start_of = |bucket| Instant::ZERO + BUCKET.saturating_mul(bucket);
        let mut failures = Vec::new();
        for load in 0..self.scenario.loads.len() {
            for row in log.of_load(load).iter().filter(|row| row.failed > 0) {
                let during = start_of(row.bucket)..start_of(row.until + 1);
                if self.outages.overlap(&during) {
                    failures.extend(log.reasons(load, row).map(|(service, reason, requests)| {
                        Failure { during: during.clone(), service, reason, requests }
                    }));
                }
            }
        }
        failures
    }
}

/// A mechanism that has left evidence at a service.
struct Suspect {
    mechanism: Mechanism,
    service: ServiceId,
    periods: Periods,
    /// Whether it can make an attempt at its service fail for a reason.
    causes: fn(Reason) -> bool,
    sentence: String,
}

impl Suspect {
    /// `below` has, for each service, all that it depends on.
    fn explained(&self, failures: &[Failure], below: &[Vec<ServiceId>]) -> u64 {
        let fits = |failure: &&Failure| {
            if failure.service == self.service {
                (self.causes)(failure.reason)
            } else {
                is_overload(failure.reason)
                    && below[failure.service.index()].contains(&self.service)
            }
        };
        let meanwhile = failures.iter().filter(|failure| self.periods.overlap(&failure.during));
        meanwhile.filter(fits).map(|failure| failure.requests).sum()
    }
}

/// Whether a lack of workers leads to this reason, by itself or by what a stack does about it.
fn is_overload(reason: Reason) -> bool {
    matches!(reason, Reason::Late | Reason::QueueFull | Reason::Deadline)
        || (reason.component().is_some() && reason != Reason::Quarantine)
}

/// The same for a lack of replicas.
fn is_shortage(reason: Reason) -> bool {
    is_overload(reason) || matches!(reason, Reason::NotReady | Reason::Reset | Reason::Down)
}

/// Disjoint periods in order of time.
struct Periods(Vec<Range<Instant>>);

impl FromIterator<Range<Instant>> for Periods {
    fn from_iter<I: IntoIterator<Item = Range<Instant>>>(periods: I) -> Self {
        let mut periods = Vec::from_iter(periods);
        periods.shared_sort_by_key(|period| period.start);
        periods.dedup_by(|next, kept| {
            let is_joined = next.start <= kept.end;
            if is_joined {
                kept.end = kept.end.max(next.end);
            }
            is_joined
        });
        Periods(periods)
    }
}

impl Periods {
    fn overlap(&self, other: &Range<Instant>) -> bool {
        let first = self.0.partition_point(|period| period.end <= other.start);
        self.0.get(first).is_some_and(|period| period.start <= other.end)
    }
}
