//! Load, latencies and failure rates of the cluster, from the reports of its nodes.
//!
//! Contract: the rates of a node are its counts over the time that its reports cover, so a lost
//! report does not look like less load.

use std::collections::VecDeque;
use std::sync::Arc;

use hms_machine::sorted::SortedMap;
use hms_machine::{Directory, Duration, Instant, NodeId};
use hms_metrics::Histogram;

use super::Report;

/// The reports that the leader has received, oldest first.
#[derive(Clone, Debug, Default)]
pub struct Reports {
    received: VecDeque<(Instant, NodeId, Arc<Report>)>,
}

/// What the cluster has measured over a window of time.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Conditions {
    /// Nodes whose reports this is made of, ingress nodes included.
    pub reporters: usize,
    /// Requests of clients per second at each ingress node that has reported. Ingress nodes follow
    /// the hosts, one for each load of a scenario.
    pub loads: SortedMap<NodeId, f64>,
    /// By the index of the service.
    pub services: Vec<ServiceConditions>,
    /// Suspicions of hosts per second, at the node that had most.
    pub host_failures: f64,
}

/// What was measured of one service. Rates are per second.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ServiceConditions {
    /// Rate of calls, of clients and of other services; retries do not count.
    pub calls: f64,
    /// Rate of attempts that succeeded.
    pub succeeded: f64,
    /// Rate of attempts that were sent and failed.
    pub failed: f64,
    /// Seconds that successful attempts took for their callers; quantiles are within 6.5 %.
    pub latency: Histogram,
    /// Rate of failures of its agents.
    pub agent_failures: f64,
    success_seconds: f64,
    served: f64,
    served_seconds: f64,
    waited_seconds: f64,
}

impl ServiceConditions {
    /// Share of the attempts that failed; `None` without any.
    pub fn failed_share(&self) -> Option<f64> {
        ratio(self.failed, self.failed + self.succeeded)
    }

    /// Mean seconds for which a request has a worker, its own calls included.
    pub fn service_time(&self) -> Option<f64> {
        ratio(self.served_seconds - self.waited_seconds, self.served)
    }

    /// Mean seconds that callers wait beyond the time at the server. Too low while responses come
    /// after their callers have given up.
    pub fn round_trip(&self) -> Option<f64> {
        Some(
            (ratio(self.success_seconds, self.succeeded)?
                - ratio(self.served_seconds, self.served)?)
            .max(0.0),
        )
    }
}

fn ratio(part: f64, whole: f64) -> Option<f64> {
    (whole > 0.0).then(|| part / whole)
}

impl Reports {
    /// Takes a report, and forgets those older than `keep`.
    pub fn add(&mut self, from: NodeId, report: Arc<Report>, keep: Duration, now: Instant) {
        while self.received.front().is_some_and(|(at, _, _)| now.saturating_since(*at) > keep) {
            self.received.pop_front();
        }
        if report.seconds > 0.0 {
            self.received.push_back((now, from, report));
        }
    }

    /// What the reports say that have arrived within `window` before `now`; `None` if none has.
    pub fn conditions(
        &self,
        directory: &Directory,
        window: Duration,
        now: Instant,
    ) -> Option<Conditions> {
        let mut by_node: SortedMap<NodeId, Vec<&Report>> = SortedMap::new();
        for (_, from, report) in
            self.received.iter().filter(|(at, _, _)| now.saturating_since(*at) < window)
        {
            by_node.entry(*from).or_default().push(report);
        }
        let services = vec![ServiceConditions::default(); directory.services.len()];
        let mut found = Conditions { reporters: by_node.len(), services, ..Conditions::default() };
        for (node, reports) in by_node {
            let seconds: f64 = reports.iter().map(|report| report.seconds).sum();
            let rate = |count: u64| count as f64 / seconds;
            let counts = || reports.iter().flat_map(|report| &report.services);
            found.host_failures =
                found.host_failures.max(reports.iter().map(|report| rate(report.suspicions)).sum());
            if directory.nodes.get(node.index()).is_some_and(|place| place.edge) {
                found.loads.insert(node, counts().map(|(_, counted)| rate(counted.calls)).sum());
            }
            for (service, counted) in counts() {
                let Some(service) = found.services.get_mut(*service as usize) else { continue };
                service.calls += rate(counted.calls);
                service.succeeded += rate(counted.succeeded);
                service.failed += rate(counted.failed);
                service.agent_failures += rate(counted.failures);
                service.served += rate(counted.served);
                service.success_seconds += counted.success_seconds / seconds;
                service.served_seconds += counted.served_seconds / seconds;
                service.waited_seconds += counted.waited_seconds / seconds;
                for (latency, times) in &counted.latencies {
                    service.latency.record_times(f64::from(*latency), *times);
                }
            }
        }
        (found.reporters > 0).then_some(found)
    }
}
