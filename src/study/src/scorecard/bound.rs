//! The lower bound on the time to mitigate repairable faults
//! ([`Incident::service_recovery_bound`](hms_trial::Incident::service_recovery_bound)).

use serde::Serialize;

use super::figures::MITIGATE_WITHIN;
use super::reading::Reading;
use super::sample::Sample;
use crate::verdict::Target;

/// The times to mitigate that injected outages and poison force, given the detections.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct LowerBound {
    /// The p95 of the faults' bounds, in seconds.
    pub p95: f64,
    /// Lower end of its 95 % interval.
    pub low: f64,
    /// Upper end.
    pub high: f64,
    /// All faults of the row.
    pub of: usize,
    /// Those whose time misses the target.
    pub slow: usize,
    /// Those whose bound misses it too.
    pub unavoidable: usize,
}

impl LowerBound {
    /// `None` if the bound's p95 meets the target. `place` is that of the row.
    pub(super) fn new(samples: &[Sample], place: u64) -> Option<Self> {
        let target = Target::Below(MITIGATE_WITHIN);
        let reading = Reading::Percentile(|run| &run.healed_bounds, 0.95);
        let read = reading.read(samples, samples.len(), target, place);
        let p95 = read.value.filter(|p95| !target.is_met_by(*p95))?;
        let (low, high) = read.interval?;
        let count_slow = |times: fn(&Sample) -> &Vec<f64>| {
            samples.iter().flat_map(times).filter(|time| !target.is_met_by(**time)).count()
        };
        Some(LowerBound {
            p95,
            low,
            high,
            of: samples.iter().map(|run| run.healed.len()).sum(),
            slow: count_slow(|run| &run.healed),
            unavoidable: count_slow(|run| &run.healed_bounds),
        })
    }
}
