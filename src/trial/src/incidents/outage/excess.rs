//! Tells an outage from stray failures, by a cumulative sum (CUSUM) of the missed requests beyond a
//! tolerated share.
//!
//! The sum stays between zero and a limit, and there is an outage whenever it reaches the limit.
//! Contract: a further miss never lowers the sum, so it never ends an outage sooner. The sum counts
//! requests and not time, so it works at any rate of requests.

use super::line::FAILING_MAX;

/// So many misses beyond the tolerated share are an outage.
const LIMIT: f64 = 4.0;

/// The same for stated errors. With twice their share tolerated, chance reaches it about once in
/// e^(1.25 × limit) errors.
const STATED_LIMIT: f64 = 10.0;

/// The misses beyond a tolerated share.
pub(super) struct Excess {
    tolerated: f64,
    limit: f64,
    sum: f64,
    /// The requests of the load when `sum` was taken.
    requests: u64,
}

impl Excess {
    /// For a fault that begins after so many requests. It starts at the limit, because a single
    /// miss right after a fault is no chance.
    pub(super) fn after_fault(requests: u64) -> Excess {
        Excess { tolerated: FAILING_MAX, limit: LIMIT, sum: LIMIT, requests }
    }

    /// For errors of which the scenario states this share.
    pub(super) fn of_stated_errors(share: f64) -> Excess {
        let tolerated = (2.0 * share + FAILING_MAX).min(f64::midpoint(share, 1.0));
        Excess { tolerated, limit: STATED_LIMIT, sum: 0.0, requests: 0 }
    }

    fn after(&self, requests: u64) -> f64 {
        self.sum - self.tolerated * requests.saturating_sub(self.requests) as f64
    }

    /// Whether any is left after so many requests of the load.
    pub(super) fn remains(&self, requests: u64) -> bool {
        self.after(requests) > 0.0
    }

    /// Counts misses among these requests of the load; whether they are part of an outage.
    pub(super) fn add(&mut self, missed: u64, among: std::ops::Range<u64>) -> bool {
        // Misses of the same requests come in several calls, which share one tolerance.
        if among.end > self.requests {
            let tolerance = self.tolerated * (among.end - among.start) as f64;
            self.sum = self.after(among.start).max(0.0) - tolerance;
            self.requests = among.end;
        }
        self.sum = (self.sum + missed as f64).min(self.limit);
        self.sum >= self.limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The last of these missed requests that is part of an outage.
    fn last(missed: impl IntoIterator<Item = u64>) -> Option<u64> {
        let mut excess = Excess::after_fault(0);
        missed.into_iter().filter(|at| excess.add(1, *at..at + 1)).max()
    }

    #[test]
    fn a_stray_failure_does_not_prolong_an_outage_and_a_relapse_does() {
        assert_eq!(last([3]), Some(3));
        assert_eq!(last((0..50).chain([900])), Some(49));
        assert_eq!(last((0..50).chain(900..910)), Some(909));
    }

    #[test]
    fn a_further_miss_never_ends_an_outage_sooner() {
        let places = [5, 90, 260, 270, 420, 800, 801, 802, 810, 850];
        let of =
            |set: usize| last((0..10).filter(|bit| set >> bit & 1 == 1).map(|bit| places[bit]));
        for set in 0..1024 {
            assert!((0..10).all(|bit| of(set | 1 << bit) >= of(set)), "{set:b}");
        }
    }
}
