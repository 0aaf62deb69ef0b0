//! How much more load a case can carry.

use hms_machine::Seed;

use super::{draw, times};
use crate::model::Scenario;

/// The strongest surge of an episode. A trial's time grows with it, and a system with more room than
/// this is seldom overloaded by its users.
pub(super) const SURGE_MAX: f64 = 4.0;

/// The factor on all loads at which the first resource of a seed's case is always busy: the workers
/// or the CPU limit of a service, or the cores of the cluster.
///
/// A request holds its worker while it waits for its calls, but not for their queues. So this is an
/// upper bound, which only a balancer that leaves no worker idle can reach.
pub(super) fn headroom(stated: &Scenario, seed: Seed) -> f64 {
    let (case, _) = draw::values(stated, seed);
    let rates = case.request_rates();
    let latencies = times::mean_latencies(&case.services);

    let mut busiest: f64 = 0.0;
    let mut cores_of_cluster = 0.0;
    for (index, service) in case.services.iter().enumerate() {
        let (mut workers, mut cores) = (0.0, 0.0);
        for (position, operation) in service.operations.iter().enumerate() {
            workers += rates[index][position] * latencies[index][position];
            cores += rates[index][position] * operation.work.mean() / 1e9;
        }

        let replicas = f64::from(service.replicas.max(1));
        busiest = busiest.max(workers / (replicas * f64::from(service.workers)));
        if let Some(limit) = service.cpu_limit.filter(|limit| *limit > 0.0) {
            busiest = busiest.max(cores / (replicas * limit));
        }
        cores_of_cluster += cores;
    }

    let hosts = case.cluster.hosts.iter();
    let power: f64 = hosts.map(|host| f64::from(host.cores) * host.speed).sum();
    busiest.max(cores_of_cluster / power).recip()
}
