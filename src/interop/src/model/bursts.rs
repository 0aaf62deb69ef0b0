//! Finds out whether a replica's slow requests come in bursts.
//!
//! If they do, independent draws would make a page's median too high and its tail too low. A
//! replica is taken to switch between a calm state and a burst after exponential times, with one
//! chance of a slow request in each. This hidden Markov model is fitted by maximum likelihood (the
//! forward algorithm; Rabiner 1989), which stays right where slow calls delay the next ones.

use super::times::Bins;

/// Fewer slow requests say too little.
const SLOW_MIN: usize = 20;
/// Only so many requests are looked at, which bounds the time of the fit.
const OBSERVATIONS_MAX: usize = 4_000;
/// By how much the log-likelihood must beat that of independent requests, for three parameters.
const EVIDENCE_MIN: f64 = 12.0;
/// The range of a burst's mean length, in s.
const LENGTH_MIN: f64 = 0.005;
const LENGTH_MAX: f64 = 10.0;

/// One request. They are sorted by replica and then by start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Observation {
    pub(super) replica: u16,
    /// In ns.
    pub(super) start: u64,
    pub(super) is_slow: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Switching {
    /// The share of the time in bursts.
    pub(super) share: f64,
    /// The mean length of a burst, in s.
    pub(super) length: f64,
    /// The chance that a request is slow outside a burst, and in one.
    pub(super) slow_when_calm: f64,
    pub(super) slow_in_burst: f64,
}

impl Switching {
    /// From numbers without bounds, on which the search moves.
    fn from_free([share, length, calm, burst]: [f64; 4]) -> Switching {
        let logistic = |x: f64| 1.0 / (1.0 + libm::exp(-x.clamp(-9.0, 9.0)));
        Switching {
            share: logistic(share),
            length: libm::exp(length).clamp(LENGTH_MIN, LENGTH_MAX),
            slow_when_calm: logistic(calm),
            slow_in_burst: logistic(burst),
        }
    }

    /// The share of the requests in a burst that it delays.
    pub(super) fn chance(&self) -> f64 {
        (self.slow_in_burst - self.slow_when_calm) / (1.0 - self.slow_when_calm)
    }

    /// The chance of each request to be delayed by a burst. It falls along a sequence of calls,
    /// because a slow call lets the burst pass.
    ///
    /// For each request, `pauses` has the ns since the start of the call that it had to wait for,
    /// had that not been slow; `None` if there is no such call.
    pub(super) fn chances(&self, pauses: &[Option<f64>], excess: &Bins) -> Vec<f64> {
        let memory = |nanos: f64| libm::exp(-nanos / 1e9 / (self.length * (1.0 - self.share)));
        let after_slow = excess.map(memory).mean();
        let kept = |slow: f64| 1.0 - slow + slow * after_slow;
        let mut in_burst = self.share;
        let chance = |pause: &Option<f64>| {
            let lead = in_burst * (1.0 - self.share) * kept(self.slow_in_burst)
                - (1.0 - in_burst) * self.share * kept(self.slow_when_calm);
            in_burst = self.share + pause.map_or(0.0, memory) * lead;
            in_burst * self.chance()
        };
        pauses.iter().map(chance).collect()
    }

    fn log_likelihood(&self, observations: &[Observation]) -> f64 {
        let forgetting = 1.0 / (self.length * (1.0 - self.share));
        let mut total = 0.0;
        for replica in observations.chunk_by(|request, next| request.replica == next.replica) {
            let mut in_burst = self.share;
            let mut last = replica[0].start;
            for request in replica {
                let memory = libm::exp(-forgetting * (request.start - last) as f64 / 1e9);
                in_burst = self.share + (in_burst - self.share) * memory;
                let chance = |slow: f64| if request.is_slow { slow } else { 1.0 - slow };
                let by_burst = in_burst * chance(self.slow_in_burst);
                let by_either = by_burst + (1.0 - in_burst) * chance(self.slow_when_calm);
                total += libm::log(by_either);
                in_burst = by_burst / by_either;
                last = request.start;
            }
        }
        total
    }
}

/// The most likely bursts, if the requests show any.
pub(super) fn fit(observations: &[Observation]) -> Option<Switching> {
    let observations = &observations[..observations.len().min(OBSERVATIONS_MAX)];
    let slow = observations.iter().filter(|request| request.is_slow).count();
    if slow < SLOW_MIN || slow == observations.len() {
        return None;
    }
    let fast = (observations.len() - slow) as f64;
    let slow = slow as f64;
    let independent =
        slow * libm::log(slow / (slow + fast)) + fast * libm::log(fast / (slow + fast));
    let score = |free: [f64; 4]| Switching::from_free(free).log_likelihood(observations);
    let odds = libm::log(slow / fast);
    let mut best = [odds, libm::log(0.2), odds - 1.0, 0.0];
    let mut best_score = score(best);
    // A compass search with shrinking steps.
    for step in [1.0, 1.0, 1.0, 0.5, 0.5, 0.5, 0.25, 0.25, 0.25, 0.1, 0.1, 0.1] {
        for (parameter, sign) in (0..4).flat_map(|parameter| [(parameter, 1.0), (parameter, -1.0)])
        {
            let mut candidate = best;
            candidate[parameter] += sign * step;
            let candidate_score = score(candidate);
            if candidate_score > best_score {
                best = candidate;
                best_score = candidate_score;
            }
        }
    }
    let found = Switching::from_free(best);
    let is_evident = best_score > independent + EVIDENCE_MIN;
    (is_evident && found.slow_in_burst > found.slow_when_calm).then_some(found)
}
