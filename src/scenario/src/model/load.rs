//! Where requests come from.

use hms_machine::{Distribution, Duration, Instant, Priority, Ratio, ServiceId};

use super::policy::CallPolicy;
use crate::limits;

/// A source of requests. It stands behind an ingress node of its own, which runs the stack and no
/// agents.
#[derive(Clone, Debug, PartialEq)]
pub struct Load {
    /// Unique name.
    pub name: String,
    /// The service that is called.
    pub service: ServiceId,
    /// The operations that are called; at least one. Their shares add up to 1.
    pub mix: Vec<MixPart>,
    /// Index of the zone of the ingress node.
    pub zone: usize,
    /// When requests arrive.
    pub arrivals: Arrivals,
    /// Timeout and retries of the client.
    pub policy: CallPolicy,
    /// A request that has not succeeded within this has failed for the user; default: timeouts,
    /// retries and backoffs added up.
    pub deadline: Duration,
    /// How important its requests are, and the calls made for them; default 1.
    pub priority: Priority,
    /// Share of requests that kill the process that works on them; default none.
    pub poison: Ratio,
    /// Pods of its gateway, which share the ingress node; 0: no proxy. `None`: one is assumed.
    pub gateways: Option<u32>,
}

impl Load {
    /// Timeouts and retries of the clients for one operation.
    #[inline]
    pub fn policy_of(&self, operation: usize) -> &CallPolicy {
        let part = self.mix.iter().find(|part| part.operation == operation);
        part.and_then(|part| part.policy.as_ref()).unwrap_or(&self.policy)
    }

    /// How long a client waits for one operation. An override can make it give up sooner than the
    /// user would, but not later.
    #[inline]
    pub fn deadline_of(&self, operation: usize) -> Duration {
        self.policy_of(operation)
            .deadline
            .map_or(self.deadline, |deadline| deadline.min(self.deadline))
    }

    /// The operation of a request that has drawn `uniform`, a number from 0 to 1.
    pub fn operation_at(&self, uniform: f64) -> usize {
        let mut below = 0.0;
        for part in &self.mix {
            below += part.share;
            if uniform < below {
                return part.operation;
            }
        }
        // Rounding can leave the sum of the shares just below 1.
        self.mix.last().map_or(0, |part| part.operation)
    }
}

/// One operation in the requests of a load.
#[derive(Clone, Debug, PartialEq)]
pub struct MixPart {
    /// Index into the operations of the load's service.
    pub operation: usize,
    /// Share of the requests, above 0.
    pub share: f64,
    /// Timeouts and retries for this operation, if an override makes them differ from those of the
    /// load.
    pub policy: Option<CallPolicy>,
}

/// When requests arrive. Rates are per second.
#[derive(Clone, Debug, PartialEq)]
pub enum Arrivals {
    /// Open loop at random, at a constant rate.
    Poisson {
        /// Requests per second, above 0.
        rate: f64,
    },
    /// Open loop at equal gaps.
    Regular {
        /// Requests per second, above 0.
        rate: f64,
    },
    /// Poisson with a rate that changes at stated times.
    Steps {
        /// In order of time; before the first, no requests.
        steps: Vec<RateStep>,
    },
    /// Markov-modulated Poisson: exponential stays in phases passed through in order, again and
    /// again. Two phases make on-off.
    Modulated {
        /// At least one phase with a rate above 0.
        phases: Vec<Phase>,
    },
    /// Poisson with rate `mean × (1 + amplitude × sin(2π (t / period + shift)))`.
    Diurnal {
        /// Requests per second averaged over a period.
        mean: f64,
        /// 0..=1.
        amplitude: Ratio,
        /// Length of a day.
        period: Duration,
        /// Share of the period by which the curve is shifted.
        shift: Ratio,
    },
    /// Poisson with the rate of a per-second count file, repeated when it ends.
    Counts {
        /// Requests in each second.
        counts: Vec<u32>,
        /// Multiplies every count.
        scale: f64,
    },
    /// Exactly these instants.
    Timestamps {
        /// In order.
        at: Vec<Instant>,
    },
    /// Closed loop: each client waits for its response, thinks, asks again.
    Closed {
        /// Number of clients.
        clients: u32,
        /// Time between response and next request, ns.
        think: Distribution,
    },
}

impl Arrivals {
    /// Multiplies the rate, or the clients. Recorded instants stay.
    pub fn multiply(&mut self, factor: f64) {
        match self {
            Arrivals::Poisson { rate }
            | Arrivals::Regular { rate }
            | Arrivals::Diurnal { mean: rate, .. }
            | Arrivals::Counts { scale: rate, .. } => *rate *= factor,
            Arrivals::Steps { steps } => steps.iter_mut().for_each(|step| step.rate *= factor),
            Arrivals::Modulated { phases } => {
                phases.iter_mut().for_each(|phase| phase.rate *= factor)
            }
            Arrivals::Closed { clients, .. } => {
                *clients =
                    ((f64::from(*clients) * factor).round() as u32).clamp(1, limits::REQUESTS_MAX);
            }
            Arrivals::Timestamps { .. } => {}
        }
    }

    /// Requests that are expected in a run of this length. Those of a closed load depend on the
    /// response time, and count as none.
    pub fn expected(&self, duration: Duration) -> f64 {
        let seconds = duration.as_secs_f64();
        match self {
            Arrivals::Poisson { rate }
            | Arrivals::Regular { rate }
            | Arrivals::Diurnal { mean: rate, .. } => rate * seconds,
            Arrivals::Steps { steps } => {
                let ends = steps.iter().skip(1).map(|step| step.at.as_secs_f64()).chain([seconds]);
                steps
                    .iter()
                    .zip(ends)
                    .map(|(step, end)| step.rate * (end - step.at.as_secs_f64()).max(0.0))
                    .sum()
            }
            Arrivals::Modulated { phases } => {
                let stays: f64 = phases.iter().map(|phase| phase.stay.as_secs_f64()).sum();
                phases.iter().map(|phase| phase.rate * phase.stay.as_secs_f64()).sum::<f64>()
                    / stays
                    * seconds
            }
            Arrivals::Counts { counts, scale } => {
                let total: f64 = counts.iter().copied().map(f64::from).sum();
                total / counts.len() as f64 * scale * seconds
            }
            Arrivals::Timestamps { at } => at.len() as f64,
            Arrivals::Closed { .. } => 0.0,
        }
    }
}

/// From `at` on, `rate` requests per second.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RateStep {
    /// Start of the step.
    pub at: Instant,
    /// Requests per second, 0 or more.
    pub rate: f64,
}

/// A phase of a modulated process.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Phase {
    /// Requests per second, 0 or more.
    pub rate: f64,
    /// Mean stay.
    pub stay: Duration,
}
