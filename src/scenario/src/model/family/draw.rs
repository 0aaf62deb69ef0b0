//! Draws the assumed values of a seed.
//!
//! For `workers` and `work`, the utilization is uniform. `queue` is uniform in its logarithm, and
//! the other values are uniform. Fixing one value leaves the other draws as they are. Only a `peak`
//! above 1 links them: within their ranges, workers rise and work falls until a traced service is
//! at most 80 % busy.
//!
//! The waits of a service with `traced` are measured times, which include its queue. A run takes
//! the added work and the expected queueing out of them, also for a fixed number of `workers`. A
//! draw keeps the mean latency; at the busy end, p95 can be a fifth too high. Calls that come in
//! batches queue for longer than a draw allows for.

use hms_machine::{Distribution, Duration, Purpose, Seed, Streams};

use super::queue::{Queue, least};
use super::{Assumption, Family, LoadRanges, ServiceRanges, between, times};
use crate::model::{Abandoned, Load, Scenario, Service, Target};
use crate::quantity::Time;

const VALUE: Purpose = Purpose::named("family/value");
const COMMON: Purpose = Purpose::named("family/common");
const TIGHT: Purpose = Purpose::named("family/tight");

/// A system that is in use carries its peak: workers and CPU are at most this busy then.
const PEAK_UTILIZATION_MAX: f64 = 0.8;
/// One team sizes many services alike: with this chance, one is as busy as the case is in general.
const COMMON_CHANCE: f64 = 0.5;
/// Queueing below this share of the latency leaves the waits as they are.
const QUEUEING_MIN: f64 = 1e-4;

/// The scenario with the values of a seed and without episodes, and the list of these values.
pub(super) fn values(stated: &Scenario, seed: Seed) -> (Scenario, Vec<Assumption>) {
    let mut case = Scenario { family: Family::default(), episodes: None, ..stated.clone() };
    let streams = Streams::new(seed);
    let mut assumptions = Vec::new();
    let mut peak: f64 = 1.0;
    for ranges in &stated.family.loads {
        let load = &mut case.loads[ranges.load];
        let mut draws = Draws::new(streams, "load", ranges.load, &load.name);
        peak = peak.max(draws.load(ranges, load));
        assumptions.append(&mut draws.made);
    }
    let is_tight = streams.draw(TIGHT, 0, 0).uniform() < stated.family.few_workers.unwrap_or(1.0);
    // By how many seconds each service is slower at the peak than in the traces.
    let mut slowdowns = vec![0.0; case.services.len()];
    let mut by_service = vec![Vec::new(); case.services.len()];
    for ranges in &stated.family.services {
        let service = &mut case.services[ranges.service];
        let mut draws = Draws::new(streams, "service", ranges.service, &service.name);
        let in_calls =
            ranges.callees.iter().map(|(callee, times)| times * slowdowns[*callee]).sum();
        let at_peak = draws.work(ranges, service, peak).map(|calm| AtPeak { calm, peak, in_calls });
        draws.workers(ranges, service, at_peak, is_tight);
        draws.behaviour(ranges, service);
        draws.node_pool(ranges, service);
        if let Some(at_peak @ AtPeak { calm, .. }) = at_peak {
            slowdowns[ranges.service] = at_peak.slowdown(service.traced_workers());
            let queueing = calm.latency - calm.held(service.traced_workers());
            if queueing > QUEUEING_MIN * calm.latency {
                times::take_out_queueing(service, &calm, queueing);
            }
        }
        by_service[ranges.service] = draws.made;
    }
    assumptions.extend(by_service.into_iter().flatten());
    if stated.episodes.is_some() {
        shrink_to_load(&mut case);
    }
    (case, assumptions)
}

/// An episode meets a system that has run for long, so autoscalers have removed idle replicas.
fn shrink_to_load(case: &mut Scenario) {
    if case.services.iter().all(|service| service.fewest_replicas() == service.replicas) {
        return;
    }
    let rates = case.request_rates();
    for (index, service) in case.services.iter_mut().enumerate() {
        let Some(autoscaler) = &service.autoscaler else { continue };
        let operations = service.operations.iter().zip(&rates[index]);
        let cores: f64 =
            operations.map(|(operation, rate)| rate * operation.work.mean() / 1e9).sum();
        let mut needed = (cores / (autoscaler.cpu_request * autoscaler.cpu_target)).ceil() as u32;
        for fault in &case.faults {
            if let Target::Replica(target, replica) = fault.target
                && target.index() == index
            {
                needed = needed.max(replica + 1);
            }
        }
        service.resize(needed.max(service.fewest_replicas()).min(service.replicas));
    }
}

/// A traced replica at the peak load.
#[derive(Clone, Copy)]
struct AtPeak {
    calm: Queue,
    peak: f64,
    /// By how many seconds the calls of a request take longer.
    in_calls: f64,
}

impl AtPeak {
    fn queue(&self) -> Queue {
        Queue { rate: self.peak * self.calm.rate, ..self.calm }
    }

    fn held(&self, workers: u32) -> f64 {
        self.calm.held(workers) + self.in_calls + self.queue().throttling() - self.calm.throttling()
    }

    fn is_carried_by(&self, workers: u32) -> bool {
        self.queue().rate * self.held(workers) <= PEAK_UTILIZATION_MAX * f64::from(workers)
    }

    fn slowdown(&self, workers: u32) -> f64 {
        let held = self.held(workers);
        // No number of workers in its callers makes up for an overloaded service.
        let delay = Some(self.queue().delay(workers, held)).filter(|delay| delay.is_finite());
        (held + delay.unwrap_or(0.0) - self.calm.latency).max(0.0)
    }
}

/// The draws of one service or load.
struct Draws {
    streams: Streams,
    name: String,
    path: String,
    made: Vec<Assumption>,
}

impl Draws {
    fn new(streams: Streams, list: &str, index: usize, name: &str) -> Draws {
        // A path can have neither every sign, nor the name that a load has by default.
        let is_key = name.chars().all(|sign| sign.is_alphanumeric() || "-_".contains(sign))
            && name != format!("load{index}");
        let path = if is_key { format!("{list}.{name}") } else { format!("{list}[{index}]") };
        Draws { streams, name: name.to_owned(), path, made: Vec::new() }
    }

    fn uniform(&self, key: &str) -> f64 {
        let purpose = VALUE.part(Purpose::named(key).hash());
        self.streams.draw(purpose, Purpose::named(&self.name).hash(), 0).uniform()
    }

    /// From 0 at the ample end of a range to 1 at its busy end.
    fn busyness(&self, key: &str) -> f64 {
        if self.uniform("common") < COMMON_CHANCE {
            self.streams.draw(COMMON, 0, 0).uniform()
        } else {
            self.uniform(key)
        }
    }

    fn note(&mut self, key: &str, what: &str, value: String, position: f64) {
        let path = format!("{}.{key}", self.path);
        self.made.push(Assumption {
            path,
            label: format!("{what} {}", self.name),
            value,
            position,
        });
    }

    fn node_pool(&mut self, ranges: &ServiceRanges, service: &mut Service) {
        let Some(ends @ [low, high]) = ranges.node_pool else { return };
        let nodes = low + (self.uniform("node_pool") * f64::from(high - low + 1)) as u32;
        service.server.node_pool = Some(nodes);
        self.note(
            "node_pool",
            "the nodes of",
            nodes.to_string(),
            position_of(nodes, ends, f64::from),
        );
    }

    /// Returns the factor on its arrivals.
    fn load(&mut self, ranges: &LoadRanges, load: &mut Load) -> f64 {
        if let Some(ends @ [low, high]) = ranges.gateways {
            let pods = low + (self.uniform("gateways") * f64::from(high - low + 1)) as u32;
            load.gateways = Some(pods);
            let position = position_of(pods, ends, f64::from);
            self.note("gateways", "the gateway pods of", pods.to_string(), position);
        }
        let [low, high] = ranges.peak;
        let peak = between(ranges.peak, self.uniform("peak"));
        let peak = ((100.0 * peak).round() / 100.0).clamp(low, high);
        if low < high {
            let position = position_of(peak, ranges.peak, f64::from);
            self.note("peak", "the peak load of", format!("{peak:?}"), position);
        }
        load.arrivals.multiply(peak);
        peak
    }

    /// Returns the traced replica with this work.
    fn work(&mut self, ranges: &ServiceRanges, service: &mut Service, peak: f64) -> Option<Queue> {
        let Some(ends) = ranges.work else { return ranges.calm };
        let mut work = between(ends.map(nanos), self.busyness("work"));
        if let (Some(calm), Some(cores), true) =
            (ranges.calm, service.traced_cpu_limit(), peak > 1.0)
        {
            work = work.min(1e9 * PEAK_UTILIZATION_MAX * cores / (peak * calm.rate));
        }
        let work = self.time("work", "the CPU time of a request to", ends, work);
        let added = work.mean() - nanos(ends[0]);
        for index in &ranges.share_work {
            let operation = &mut service.operations[*index];
            operation.work = work.clone();
            if service.traced.is_some() {
                times::take_out_work(operation, added);
            }
        }
        ranges.calm.map(|calm| Queue { wait: (calm.wait - added / 1e9).max(0.0), ..calm })
    }

    /// Only a case that `is_tight` draws fewer than half of the highest number.
    fn workers(
        &mut self,
        ranges: &ServiceRanges,
        service: &mut Service,
        at_peak: Option<AtPeak>,
        is_tight: bool,
    ) {
        let Some(ends @ [low, high]) = ranges.workers else { return };
        let low = if is_tight { low } else { low.max(high / 2) };

        // The utilization is uniform. Rounding down gives the low end its share.
        let inverses = [1.0 / (f64::from(high) + 1.0), 1.0 / f64::from(low)];
        let drawn = ((1.0 / between(inverses, self.busyness("workers"))) as u32).clamp(low, high);
        service.workers = match at_peak.filter(|at_peak| at_peak.peak > 1.0) {
            Some(at_peak) => least([drawn, high], |workers| at_peak.is_carried_by(workers)),
            None => drawn,
        };
        let position = position_of(service.workers, ends, |workers| -1.0 / f64::from(workers));
        self.note("workers", "the workers of", service.workers.to_string(), position);
    }

    /// Draws what calm traces do not depend on.
    fn behaviour(&mut self, ranges: &ServiceRanges, service: &mut Service) {
        if let Some(ends @ [low, high]) = ranges.queue {
            let magnitude = |length: u32| libm::log1p(f64::from(length));
            let length = libm::expm1(between(ends.map(magnitude), self.uniform("queue")));
            service.queue = (length.round() as u32).clamp(low, high);
            let position = position_of(service.queue, ends, magnitude);
            self.note("queue", "the queue of", service.queue.to_string(), position);
        }
        if let count @ 2.. = ranges.abandoned.len() {
            let index = (self.uniform("abandoned") * count as f64) as usize;
            service.server.abandoned = Some(ranges.abandoned[index]);
            let word = match ranges.abandoned[index] {
                Abandoned::Continue => "continue",
                Abandoned::Deadline => "deadline",
                Abandoned::Cancel => "cancel",
            };
            let what = "the handling of abandoned requests in";
            self.note("abandoned", what, format!("\"{word}\""), index as f64 / (count - 1) as f64);
        }
        if let Some(ends) = ranges.startup {
            let time = between(ends.map(nanos), self.uniform("startup"));
            service.startup = self.time("startup", "the start-up time of", ends, time);
        }
    }

    /// Notes a time in ns, rounded to three digits, and returns it as a constant.
    fn time(&mut self, key: &str, what: &str, ends: [Duration; 2], drawn: f64) -> Distribution {
        let rounded = format!("{drawn:.2e}").parse().unwrap_or(drawn);
        let time = Duration::from_nanos_f64(rounded).clamp(ends[0], ends[1]);
        self.note(key, what, format!("\"{}\"", Time(time)), position_of(time, ends, nanos));
        Distribution::constant(nanos(time)).expect("a duration is finite")
    }
}

fn nanos(time: Duration) -> f64 {
    time.as_nanos() as f64
}

/// Where a value lies between two ends, on a scale.
fn position_of<T>(value: T, ends: [T; 2], scale: impl Fn(T) -> f64) -> f64 {
    let [low, high] = ends.map(&scale);
    (scale(value) - low) / (high - low)
}
