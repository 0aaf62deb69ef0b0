//! Chooses the ranges of what no input states: each is as wide as the calm traces allow.
//!
//! A range has an *ample* end, with many workers and little work, and a *busy* end, with few
//! workers and much work. A plan begins with the ample ends. [`widen`] finds the busy ones with the
//! queueing model of the scenario itself, so that the scenario accepts them and each draw has the
//! traced latencies.
//!
//! The limits below were chosen by hand. After a change, run `tests/ranges.rs` beside this file,
//! and `every_draw_gives_the_calm_p50_and_p95_within_a_fifth` in `tests/cli/accuracy.rs`. That test
//! compares draws with real traces, and needs `HMS_TEST_DATA`.

use hms_machine::ServiceId;
use hms_scenario::model::{Queue, Scenario};
use hms_settings::Key;

use super::allowances::Allowances;
use super::join::Joined;
use super::plan::{LATENCY, Plan, ServicePlan};
use super::text::Toml;
use super::work::{mean_of, most_constant};
use super::write::zones;
use crate::model::{Bins, Model, QUOTA_PERIOD, Role, Service};
use crate::settings::System;

/// The highest utilization of the workers, as long as their queueing is within `QUEUEING_UNSEEN`.
const WORKERS_BUSY_MAX: f64 = 0.72;
/// Their highest utilization with more queueing, which would otherwise make the tail too long.
const QUEUEING_BUSY_MAX: f64 = 0.67;
/// Queueing below this share of the latency hardly changes the tail.
const QUEUEING_UNSEEN: f64 = 0.08;
/// Queueing is never more than this share of the latency.
const QUEUEING_MAX: f64 = 0.3;
/// Queueing varies by more than its mean, so its mean is at most this share of the standard
/// deviation of the own times.
/// [`QUEUEING_UNSEEN`] is always allowed.
const QUEUEING_PER_DEVIATION: f64 = 0.8;
/// A scenario shortens its waits to make room for queueing. Where they are too short for that, the
/// latency may grow by this share.
const EXCESS_MAX: f64 = 0.04;
/// Fewer requests of an operation may all have missed the queue by chance.
const FAST_REQUESTS_MIN: usize = 20;

/// A pool counts as sized to its load if `SIZED_WORKERS_MIN` workers would be at least this busy.
const SIZED_BUSY_MIN: f64 = 0.2;
/// Overlapping spans suggest several workers, but a span may include time in a queue. So they raise
/// the fewest workers only up to these numbers: for a sized pool, and for any other.
const SIZED_WORKERS_MIN: u32 = 2;
const DEFAULT_WORKERS_MIN: u32 = 8;

/// Without a traced rate, the fewest workers are at most this busy.
const ASSUMED_BUSY_MAX: f64 = 0.2;

/// With this many calls per user request, the calls to a service count as batches.
const BATCH_MIN: f64 = 1.2;
/// Batches and throttled requests queue for longer than the model says. Such a service gets workers
/// for at least this share of its traced peak of requests in progress.
const BATCH_PEAK_SHARE: f64 = 0.6;
/// The same for the caller of a throttled service, whose requests all stall at once.
const STALLED_PEAK_SHARE: f64 = 0.8;

/// At the busy end, work takes at most this share of the CPU, and of a fast request's own time.
const CPU_BUSY_MAX: f64 = 0.6;
const WORK_SHARE_MAX: f64 = 0.7;
/// Constant work slows down the requests that were faster than it, and leaves less time for
/// queueing. Each effect may add this share to the mean latency.
const WORK_EXCESS_MAX: f64 = 0.01;
/// Work replaces at most this share of the waits, since they are written as rounded fits.
const WAIT_SHARE_MAX: f64 = 0.9;
/// Without traced throttling, a CPU quota is enough for so many standard deviations more requests.
const QUOTA_HEADROOM: f64 = 2.5;

const QUEUE: [u32; 2] = [32, 1_000];
/// In s: from a native program to a JVM.
const STARTUP: [f64; 2] = [2.0, 20.0];
pub(super) const GATEWAYS: [u32; 2] = [1, 3];

/// The peak is at most this many times the traced load, and leaves a measured CPU this busy at most.
pub(super) const PEAK_MAX: f64 = 1.5;
const PEAK_CPU_BUSY_MAX: f64 = 0.7;

/// The values from which a seed draws. Equal ends are one value.
#[derive(Clone, Debug)]
pub(super) struct Range<T> {
    pub(super) low: T,
    pub(super) high: T,
    /// The comment beside it.
    pub(super) source: String,
}

impl<T: Copy> Range<T> {
    pub(super) fn new([low, high]: [T; 2], source: impl Into<String>) -> Self {
        Range { low, high, source: source.into() }
    }

    pub(super) fn write(&self, out: &mut Toml, key: &str, show: impl Fn(T) -> String) {
        let [low, high] = [self.low, self.high].map(show);
        let value = if low == high { low } else { format!("[{low}, {high}]") };
        out.set_with(key, value, &self.source);
    }
}

/// The ranges of a service's replicas. Times are in ns.
#[derive(Debug)]
pub(super) struct Ranges {
    pub(super) workers: Range<u32>,
    pub(super) queue: Range<u32>,
    /// The waits are written for its low end. Under throttling, of a request that is not held.
    pub(super) work: Range<f64>,
    pub(super) startup: Range<f64>,
    pub(super) allowances: Allowances,
}

impl Ranges {
    pub(super) fn ample(workers: u32, work: f64) -> Ranges {
        Ranges {
            workers: Range::new([workers; 2], "assumed"),
            queue: Range::new(QUEUE, "assumed"),
            work: Range::new([work; 2], "assumed"),
            startup: Range::new(STARTUP.map(|seconds| 1e9 * seconds), "assumed"),
            allowances: Allowances::default(),
        }
    }
}

/// Adds the busy ends to a plan. `ample` is the scenario that it gives so far.
pub(super) fn widen(
    plan: &mut Plan<'_>,
    model: &Model,
    joined: &Joined<'_>,
    systems: &[System],
    ample: &Scenario,
) {
    let mut peak = PEAK_MAX;
    let latencies = mean_latencies(model);
    let zones = zones(plan);
    for (index, (service, plan)) in model.services.iter().zip(&mut plan.services).enumerate() {
        if service.role == Role::Client {
            continue;
        }
        plan.calm = ample.family.calm_queue(ServiceId::from_index(index));
        let is_work_measured = plan.throttled.is_some() || plan.measured_work.is_some();
        let crowding = crowding(service, plan, joined, systems, zones);
        let busiest = plan.calm.map(|mut calm| {
            calm.rate *= crowding;
            calm
        });
        match (busiest, is_work_measured) {
            (Some(calm), true) => peak = peak.min(PEAK_CPU_BUSY_MAX / calm.cpu_utilization()),
            (Some(calm), false) => widen_work(service, plan, &calm),
            (None, _) => {}
        }
        match busiest {
            Some(calm) => {
                widen_workers(model, service, plan, &calm);
                if !is_work_measured && !plan.is_external && limiting_cores(plan).is_none() {
                    widen_unlimited_work(service, plan, &calm);
                }
            }
            None => widen_workers_without_rate(plan, crowding * latencies[index]),
        }
        let queue = &mut plan.ranges.queue;
        queue.low = queue.low.max(plan.peak.div_ceil(plan.replicas));
        queue.high = queue.high.max(queue.low);
        plan.ranges.allowances = Allowances::of(joined, &service.name);
        limit_startup(&mut plan.ranges);
    }
    // An assumed rate has no peak of its own, and has to stay below the rate limits.
    if model.window.is_some() {
        // Rounded down to a multiple of 0.05.
        let highest = ((20.0 * peak).floor() / 20.0).max(1.0);
        plan.peaks.iter_mut().for_each(|peak| peak.high = highest);
    }
}

/// How many times its even share of the calls the busiest replica may get. Istio's outlier detection
/// keeps calls in their zone, and all callers may be in one.
fn crowding(
    service: &Service,
    plan: &ServicePlan<'_>,
    joined: &Joined<'_>,
    systems: &[System],
    zones: u32,
) -> f64 {
    let switch = |key| joined.switch_of_calls_to(&service.name, key);
    let ejection = Key::OutlierEnabled.name();
    let stays_in_zone = systems.contains(&System::Istio)
        && plan.wire.obstacle(System::Istio.name(), ejection).is_none()
        && switch(ejection) == Some(true)
        && switch("balancing.locality_failover") != Some(false);
    let sharing = if stays_in_zone { (plan.replicas / zones).max(1) } else { plan.replicas };
    f64::from(plan.replicas) / f64::from(sharing)
}

/// Finds the fewest workers from the assumed rate and a latency in s.
fn widen_workers_without_rate(plan: &mut ServicePlan<'_>, latency: f64) {
    let busy = plan.rate * latency / f64::from(plan.replicas);
    let workers = &mut plan.ranges.workers;
    let fewest = if plan.is_external { DEFAULT_WORKERS_MIN } else { 1 };
    // The ample end is at most a tenth busy, so a fifth of it is at most half busy.
    workers.low = ((busy / ASSUMED_BUSY_MAX).ceil() as u32).clamp(fewest, workers.high / 5);
}

/// Cuts the start-up time to what the probes allow. A slower service would never have run.
fn limit_startup(ranges: &mut Ranges) {
    let Ranges { startup, allowances, .. } = ranges;
    let longest = allowances.start.map_or(f64::INFINITY, |time| time.as_nanos() as f64);
    if longest < startup.high {
        let source = "assumed: its probes allow no more";
        *startup = Range::new([startup.low.min(longest / 2.0), longest], source);
    }
}

/// The cores at which a replica is throttled, or an autoscaler adds another.
fn limiting_cores(plan: &ServicePlan<'_>) -> Option<f64> {
    let declared = plan.declared?;
    let target = declared.autoscaler.as_ref().zip(declared.cpu_request);
    let target = target.map(|(autoscaler, request)| autoscaler.cpu_target * request);
    declared.cpu_limit.into_iter().chain(target).reduce(f64::min)
}

/// Without [`limiting_cores`], work may fill a request's own time, less the time that it queues
/// with the fewest workers.
fn widen_unlimited_work(service: &Service, plan: &mut ServicePlan<'_>, calm: &Queue) {
    let Ranges { work, workers, .. } = &mut plan.ranges;
    let held = calm.utilization(workers.low) * f64::from(workers.low) / calm.rate;
    let queueing = 1e9 * ((1.0 - WORK_EXCESS_MAX) * calm.latency - held).max(0.0);
    // The wait of the queue includes bursts, from which no work can come.
    let wait =
        (1e9 * calm.wait).min(mean_of(service, |own_time| own_time) - work.low - 2.0 * LATENCY);
    let high = (most_constant(service, 1e9 * calm.latency, WORK_EXCESS_MAX) - queueing)
        .min(service.time_inside)
        .min(work.low + WAIT_SHARE_MAX * wait)
        .min(1e9 * CPU_BUSY_MAX / calm.rate);
    if high > work.low {
        *work = Range::new([work.low, high], "assumed: up to the own time of its spans");
    }
}

/// Under a limit the work comes first, and leaves less time for queueing.
fn widen_work(service: &Service, plan: &mut ServicePlan<'_>, calm: &Queue) {
    let Some((declared, cores)) = plan.declared.zip(limiting_cores(plan)) else { return };
    let in_period = calm.rate * QUOTA_PERIOD / 1e9;
    let in_busy_period = in_period + QUOTA_HEADROOM * (in_period * plan.batch).sqrt() + plan.batch;
    let unthrottled = declared.cpu_limit.unwrap_or(f64::INFINITY) * QUOTA_PERIOD / in_busy_period;
    let fast = service
        .operations
        .iter()
        .map(|operation| operation.requests as f64 * operation.own_time.fast());
    let fast = fast.sum::<f64>() / service.figures.requests as f64;
    let low = plan.ranges.work.low;
    let high = (1e9 * CPU_BUSY_MAX * cores / calm.rate)
        .min(unthrottled)
        .min(WORK_SHARE_MAX * fast)
        .min(low + WORK_SHARE_MAX * 1e9 * calm.wait);
    if high >= 2.0 * low {
        let busy = percentages([low, high].map(|work| calm.rate * work / 1e9 / cores));
        plan.ranges.work = Range::new([low, high], format!("assumed: {busy} of its CPU"));
    }
}

fn widen_workers(model: &Model, service: &Service, plan: &mut ServicePlan<'_>, calm: &Queue) {
    let Ranges { workers, work, .. } = &mut plan.ranges;
    // The worse of what the model and the traces say, with the most work.
    let mut busiest = *calm;
    busiest.latency = calm.latency.max(service.figures.mean.as_secs_f64());
    busiest.wait -= (work.high - work.low) / 1e9;
    let is_sized = busiest.utilization(SIZED_WORKERS_MIN) >= SIZED_BUSY_MIN;
    let queueing = most_queueing(service, busiest.latency);
    let calls = || service.operations.iter().flat_map(|operation| &operation.calls);
    let of_peak = if calls().any(|call| model.services[call.target.service].throttling.is_some()) {
        STALLED_PEAK_SHARE
    } else if plan.batch >= BATCH_MIN || service.throttling.is_some() {
        BATCH_PEAK_SHARE
    } else {
        0.0
    };
    let usual = if is_sized { SIZED_WORKERS_MIN } else { DEFAULT_WORKERS_MIN };
    // A database has no spans, and serves a pool of connections.
    let seen = match service.role {
        Role::Server => {
            service.concurrency.fewest_workers(plan.replicas.max(service.replicas.unwrap_or(1)))
        }
        Role::Client | Role::Untraced => usual,
    };
    let low = busiest
        .fewest_workers(QUEUEING_BUSY_MAX, queueing, EXCESS_MAX)
        .min(busiest.fewest_workers(WORKERS_BUSY_MAX, QUEUEING_UNSEEN, EXCESS_MAX))
        .max(workers_for_fast_operations(service, &busiest))
        .max(seen.min(usual))
        .max((of_peak * f64::from(plan.peak) / f64::from(plan.replicas)).ceil() as u32);
    let high = workers.high.max(low.saturating_mul(2));
    let busy = percentages([high, low].map(|workers| busiest.utilization(workers)));
    *workers = Range::new([low, high], format!("assumed: {busy} busy"));
}

/// All operations share the queue. One that is always faster than the service's mean shows that the
/// queueing is within its own time, however much the slow ones could hide.
fn workers_for_fast_operations(service: &Service, queue: &Queue) -> u32 {
    let latency = 1e9 * queue.latency;
    let fast = service.operations.iter().filter(|operation| {
        operation.requests >= FAST_REQUESTS_MIN
            && operation.slowest.iter().all(|nanos| (*nanos as f64) < latency)
    });
    let share = fast.map(|operation| operation.own_time.mean() / latency).reduce(f64::min);
    share.map_or(1, |share| queue.fewest_workers(1.0, share, EXCESS_MAX))
}

/// The share of a latency in s that can be queueing without a longer tail than the traces have.
fn most_queueing(service: &Service, latency: f64) -> f64 {
    // The own times then lack the slow requests.
    if service.bursts.is_some() {
        return QUEUEING_MAX;
    }
    let variance = |times: &Bins| times.map(|time| time * (time - times.mean())).mean();
    let total = service
        .operations
        .iter()
        .map(|operation| operation.requests as f64 * variance(&operation.own_time));
    let deviation = (total.sum::<f64>() / service.figures.requests as f64).max(0.0).sqrt() / 1e9;
    (QUEUEING_PER_DEVIATION * deviation / latency).clamp(QUEUEING_UNSEEN, QUEUEING_MAX)
}

pub(super) fn percentages([low, high]: [f64; 2]) -> String {
    format!("{:.0} to {:.0} %", (100.0 * low).floor(), (100.0 * high).ceil())
}

/// For each service, the mean seconds of its slowest operation if all calls are made in a row.
pub(super) fn mean_latencies(model: &Model) -> Vec<f64> {
    let mut latencies = vec![0.0; model.services.len()];
    for (index, service) in model.services.iter().enumerate().rev() {
        for operation in &service.operations {
            let calls = operation.calls.iter();
            let calls = calls
                .map(|call| f64::from(call.count) * call.chance * latencies[call.target.service]);
            let latency = operation.own_time.mean() / 1e9 + calls.sum::<f64>();
            latencies[index] = latency.max(latencies[index]);
        }
    }
    latencies
}
