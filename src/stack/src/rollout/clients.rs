//! The error rate of clients: counted at the ingress nodes, and compared where no baseline is left.

use hms_machine::change::Losses;
use hms_machine::sorted::SortedMap;
use hms_machine::{CallId, Instant};

/// Standard errors by which losses must differ. The comparison is repeated with every status, so
/// this is more than one look would need.
const ERRORS: f64 = 4.0;

/// The requests of an ingress node's clients. One that has no response at its deadline has failed.
#[derive(Clone, Debug, Default)]
pub(crate) struct OpenRequests {
    deadlines: SortedMap<CallId, Instant>,
    ended: Losses,
    /// The number of open requests at which the expired ones are removed next.
    sweep_at: usize,
}

impl OpenRequests {
    pub(crate) fn begin(&mut self, call: CallId, deadline: Instant, now: Instant) {
        self.deadlines.insert(call, deadline);
        if self.deadlines.len() > self.sweep_at {
            self.sweep(now);
        }
    }

    pub(crate) fn answered(&mut self, call: CallId) {
        self.ended.requests += u64::from(self.deadlines.remove(&call).is_some());
    }

    /// The requests that have ended since the last call.
    pub(crate) fn take(&mut self, now: Instant) -> Losses {
        self.sweep(now);
        std::mem::take(&mut self.ended)
    }

    fn sweep(&mut self, now: Instant) {
        let lost = self.deadlines.remove_if(|_, deadline| *deadline < now).len() as u64;
        self.ended = Losses { requests: self.ended.requests + lost, lost: self.ended.lost + lost };
        self.sweep_at = 2 * self.deadlines.len() + 64;
    }
}

/// Says how much the error rate of clients has risen, if that is clearly more than `tolerated` (a
/// test of two proportions).
pub(super) fn worse(without: Losses, with: Losses, tolerated: f64) -> Option<String> {
    let pooled = [without, with].into_iter().sum::<Losses>().share();
    let weight = 1.0 / without.requests.max(1) as f64 + 1.0 / with.requests.max(1) as f64;
    let (old, new) = (without.share(), with.share());
    let is_worse = new - old > tolerated + ERRORS * libm::sqrt(pooled * (1.0 - pooled) * weight);
    is_worse.then(|| {
        format!(
            "clients lose {:.1} % of their requests, without the change {:.1} %",
            100.0 * new,
            100.0 * old
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn losses_are_worse_only_beyond_chance_and_tolerance() {
        let of = |lost, requests| Losses { requests, lost };
        assert!(worse(of(0, 1000), of(100, 1000), 0.02).is_some());
        assert_eq!(worse(of(0, 10), of(1, 10), 0.02), None);
        assert_eq!(worse(of(0, 100_000), of(1000, 100_000), 0.02), None);
        assert_eq!(worse(of(0, 0), of(100, 1000), 0.02), None);
    }
}
