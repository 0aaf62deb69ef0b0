//! How much of a traced latency is queueing, for a given number of workers.
//!
//! The queueing is that of Erlang's C formula, corrected for the variability of arrivals and of
//! service times as by Allen and Cunneen, and for regular arrivals as by Krämer and
//! Langenbach-Belz (1976). Calls that come in batches queue for longer than this.

/// Workers contradict the traces if queueing would be more than this share of the latency, or if
/// the latency would grow by this share even without any wait.
const QUEUEING_MAX: f64 = 0.5;
const EXCESS_MAX: f64 = 0.25;

/// Half the period of a CPU limit, in s: a backlog of this length is served at once, on average.
const QUOTA_SLACK: f64 = 0.05;
/// Closer to saturation, a run is too short to reach the steady state.
const STEADY_MAX: f64 = 0.95;

/// One replica under calm load. Times are means over its requests, in s.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Queue {
    /// Requests per second.
    pub rate: f64,
    /// From the arrival of a request to its response.
    pub latency: f64,
    /// The part of it that is neither work nor calls, and so can be queueing.
    pub wait: f64,
    /// The squared coefficient of variation of the gaps between arrivals; at most 1.
    pub(crate) gap_spread: f64,
    /// The same of the latencies.
    pub(crate) latency_spread: f64,
    /// The work of a request divided by the CPU limit, and the mean of its square; 0 without one.
    pub(crate) limited_work: [f64; 2],
    /// Whether `latency` includes the time in the queue.
    pub(crate) is_traced: bool,
}

impl Queue {
    /// The time in the queue, if a request holds one of the workers for so long.
    pub(crate) fn delay(&self, workers: u32, held: f64) -> f64 {
        let offered = self.rate * held;
        let spare = f64::from(workers) - offered;
        if spare <= 0.0 {
            return f64::INFINITY;
        }
        if offered <= 0.0 {
            return 0.0;
        }

        let if_exponential = erlang_c(workers, offered) * held / spare;
        let spread = self.gap_spread + self.latency_spread;
        // Requests that arrive evenly seldom meet, unless the workers are nearly always busy.
        let regularity = (1.0 - self.gap_spread) * (1.0 - self.gap_spread) / spread;
        if_exponential * spread / 2.0 * libm::exp(-2.0 / 3.0 * spare / offered * regularity)
    }

    /// For how long a request holds its worker: the latency less the queueing, which can only come
    /// out of the wait.
    pub(crate) fn held(&self, workers: u32) -> f64 {
        if !self.is_traced {
            return self.latency;
        }
        let mut low = (self.latency - self.wait).max(0.0);
        let mut high = self.latency;
        for _ in 0..30 {
            let middle = f64::midpoint(low, high);
            if middle + self.delay(workers, middle) > self.latency {
                high = middle;
            } else {
                low = middle;
            }
        }
        high
    }

    /// The share of so many workers that is busy.
    pub fn utilization(&self, workers: u32) -> f64 {
        self.rate * self.held(workers) / f64::from(workers)
    }

    /// The fewest workers that keep three shares within these limits: the utilization, the queueing
    /// in the latency, and the growth of the latency. Only a traced queue bounds the last two.
    pub fn fewest_workers(&self, utilization: f64, queueing: f64, excess: f64) -> u32 {
        least([1, u32::MAX], |workers| {
            let held = self.held(workers);
            let delay = self.delay(workers, held);
            let is_hidden =
                delay <= queueing * self.latency && held + delay <= (1.0 + excess) * self.latency;
            self.rate * held <= utilization * f64::from(workers) && (is_hidden || !self.is_traced)
        })
    }

    /// Fewer workers than this contradict the traces.
    pub fn fewest_possible_workers(&self) -> u32 {
        self.fewest_workers(1.0, QUEUEING_MAX, EXCESS_MAX)
    }

    /// The share of its CPU limit that it uses.
    pub fn cpu_utilization(&self) -> f64 {
        self.rate * self.limited_work[0]
    }

    /// The time for which its CPU limit holds a request: the part beyond the slack of an
    /// exponential backlog with the mean of Pollaczek and Khinchine.
    pub(crate) fn throttling(&self) -> f64 {
        let [mean, square] = self.limited_work;
        if mean <= 0.0 {
            return 0.0;
        }
        let busy = self.cpu_utilization().min(STEADY_MAX);
        let backlog = square / (2.0 * mean * (1.0 - busy));
        busy * backlog * libm::exp(-QUOTA_SLACK / backlog)
    }
}

/// The least number of a range from which on `is_enough` holds, or else its high end.
pub(super) fn least([mut low, mut high]: [u32; 2], is_enough: impl Fn(u32) -> bool) -> u32 {
    while low < high {
        let middle = u32::midpoint(low, high);
        if is_enough(middle) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    low
}

/// The mean time in the queue as a share of the service time, if `busy` of the workers are busy on
/// average, and arrivals and service times are exponential. It is infinite under overload.
pub fn mean_queueing(workers: u32, busy: f64) -> f64 {
    let spare = f64::from(workers) - busy;
    if spare > 0.0 { erlang_c(workers, busy) / spare } else { f64::INFINITY }
}

/// The chance that all workers are busy, of which `offered` are on average.
fn erlang_c(workers: u32, offered: f64) -> f64 {
    // The inverse of Erlang B, summed from the top so that many workers need few terms.
    let mut inverse = 1.0;
    let mut term = 1.0;
    for busy in (1..=workers).rev() {
        term *= f64::from(busy) / offered;
        inverse += term;
        if inverse > 1e12 {
            return 0.0;
        }
        if term < 1e-12 {
            break;
        }
    }
    let utilization = offered / f64::from(workers);
    1.0 / (inverse * (1.0 - utilization) + utilization)
}
