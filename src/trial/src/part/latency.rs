//! The time that calls take without any queueing, for the waits that stand in for them.

use hms_machine::{Distribution, ServiceId, ShapeScale};
use hms_scenario::model::{Call, CallMode, Operation, Service};

/// The mean of a time in ns, and its variance.
#[derive(Clone, Copy, Default)]
struct Moments {
    mean: f64,
    variance: f64,
}

impl Moments {
    /// A tail too heavy for a variance counts as none.
    fn of(time: &Distribution) -> Moments {
        let variance = time.variance().filter(|variance| variance.is_finite());
        Moments { mean: time.mean(), variance: variance.unwrap_or(0.0) }
    }

    /// Those of the sum of two independent times.
    fn plus(self, other: Moments) -> Moments {
        Moments { mean: self.mean + other.mean, variance: self.variance + other.variance }
    }

    /// A gamma distribution. The tail of a lognormal one would run into timeouts that the sum of many
    /// calls does not reach.
    fn distribution(self) -> Option<Distribution> {
        let scale = self.variance / self.mean;
        let gamma = Distribution::gamma(ShapeScale { shape: self.mean / scale, scale });
        gamma.or_else(|_| Distribution::constant(self.mean)).ok()
    }
}

/// The latency of each operation of each service.
pub(super) struct Latencies(Vec<Vec<Moments>>);

impl Latencies {
    pub(super) fn of(services: &[Service]) -> Latencies {
        // Every service has an operation, so an empty list is one that is not known yet. The graph has
        // no cycle, and each round finds those whose callees are known.
        let mut known = Latencies(vec![Vec::new(); services.len()]);
        while known.0.iter().any(Vec::is_empty) {
            for (position, service) in services.iter().enumerate().rev() {
                let is_known = |call: &Call| !known.0[call.service.index()].is_empty();
                if known.0[position].is_empty() && service.calls().all(is_known) {
                    let latency = |operation: &Operation| {
                        let own = Moments::of(&operation.work).plus(own_wait(operation));
                        own.plus(known.in_calls(operation))
                    };
                    known.0[position] = service.operations.iter().map(latency).collect();
                }
            }
        }
        known
    }

    /// Replaces the calls of an operation to some services by a longer wait.
    pub(super) fn replace_calls(
        &self,
        operation: &mut Operation,
        is_replaced: impl Fn(ServiceId) -> bool,
    ) {
        let before = self.in_calls(operation);
        operation.calls.retain(|call| !is_replaced(call.service));
        let after = self.in_calls(operation);

        let missing = Moments {
            mean: before.mean - after.mean,
            variance: (before.variance - after.variance).max(0.0),
        };
        if missing.mean > 0.0 {
            operation.wait = own_wait(operation).plus(missing).distribution();
        }
    }

    /// The time for which a request waits for its calls. The slowest call of a stage stands for it.
    fn in_calls(&self, operation: &Operation) -> Moments {
        let of_stage = |stage: &[Call]| {
            let calls = stage.iter().map(|call| self.of_call(call));
            calls.max_by(|first, second| first.mean.total_cmp(&second.mean)).unwrap_or_default()
        };
        operation.stages().map(of_stage).fold(Moments::default(), Moments::plus)
    }

    fn of_call(&self, call: &Call) -> Moments {
        let in_a_row = f64::from(if call.stage.is_some() { 1 } else { call.count });
        let latency = self.0[call.service.index()][call.operation];
        let mean = in_a_row * latency.mean;

        // A call that only some requests make adds the spread between these and the others.
        let chance = if call.mode == CallMode::Async { 0.0 } else { call.chance.get() };
        Moments {
            mean: chance * mean,
            variance: chance * (in_a_row * latency.variance + (1.0 - chance) * mean * mean),
        }
    }
}

fn own_wait(operation: &Operation) -> Moments {
    operation.wait.as_ref().map(Moments::of).unwrap_or_default()
}
