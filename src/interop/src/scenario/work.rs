//! Divides the traced own time of a service into measured CPU time and a wait.
//!
//! The traced latencies come first. CPU time that does not fit into them is spent in parallel or in
//! the background, and is left out.
//!
//! Measured `work` includes a service's idle CPU use, and bounds its capacity only under a CPU
//! limit. It is cut to what fits into the traced times and into one CPU quota, and yields to traced
//! throttling; the import lists these services. With sampled traces, a throttled service is
//! therefore modelled as less busy than it is, and the median latency can still be too high.

use crate::model::{Bins, QUOTA_PERIOD, Service};

/// Work may make a service slower by this share. Some of it hides in the spans of its calls.
const EXCESS_MAX: f64 = 0.04;

/// The CPU time of requests, in ns.
#[derive(Clone, Copy, Debug)]
pub(super) enum Work {
    Constant(f64),
    /// A share of each own time, but no more than `most`.
    Share {
        share: f64,
        most: f64,
    },
}

impl Work {
    /// The work that comes closest to this mean.
    pub(super) fn fit(service: &Service, mean: f64, cpu_limit: Option<f64>) -> Work {
        // A request that needs more than a quota is always throttled, on top of its traced time.
        let most =
            cpu_limit.filter(|cores| *cores < 1.0).map_or(f64::MAX, |cores| cores * QUOTA_PERIOD);
        let constant = most_constant(service, mean.min(most), EXCESS_MAX);
        let share = largest(1.0, |share| Work::Share { share, most }.mean(service) <= mean);
        let varying = Work::Share { share, most };
        // One value is easier to edit, and worth a small error.
        if varying.mean(service) > (1.0 + EXCESS_MAX) * constant {
            varying
        } else {
            Work::Constant(constant)
        }
    }

    fn within(self, own_time: f64) -> f64 {
        match self {
            Work::Constant(work) => work,
            Work::Share { share, most } => most.min(share * own_time),
        }
    }

    pub(super) fn mean(self, service: &Service) -> f64 {
        mean_of(service, |own_time| self.within(own_time))
    }

    /// If it varies: the work of an operation, and what to take off each own time to get its wait.
    ///
    /// The two are drawn independently, so a scaled wait would lose the tail. A shifted one keeps
    /// the mean, and the whole distribution if that is constant or exponential.
    pub(super) fn split(self, own_time: &Bins) -> Option<(Bins, f64)> {
        let Work::Share { .. } = self else { return None };
        let work = own_time.map(|time| self.within(time));
        let taken = |shift: f64| own_time.map(|time| time.min(shift)).mean();
        Some((work, largest(own_time.slowest(), |shift| taken(shift) <= work.mean())))
    }
}

/// The most work for every request, up to a limit, that makes a service slower by at most a share.
pub(super) fn most_constant(service: &Service, limit: f64, excess: f64) -> f64 {
    let allowed = excess * service.figures.mean.as_nanos() as f64;
    largest(limit, |work| mean_of(service, |own_time| (work - own_time).max(0.0)) <= allowed)
}

/// The mean of a function of the own time, over all requests.
pub(super) fn mean_of(service: &Service, function: impl Fn(f64) -> f64) -> f64 {
    let operations = service.operations.iter();
    let sums = operations
        .map(|operation| operation.requests as f64 * operation.own_time.map(&function).mean());
    sums.sum::<f64>() / service.figures.requests as f64
}

/// The largest number from 0 to `high` that fits, by bisection.
fn largest(mut high: f64, fits: impl Fn(f64) -> bool) -> f64 {
    let mut low = 0.0;
    for _ in 0..40 {
        let middle = f64::midpoint(low, high);
        if fits(middle) {
            low = middle;
        } else {
            high = middle;
        }
    }
    high
}
