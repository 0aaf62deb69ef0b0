//! Decides which requests that are open at the end of a run count as failed.
//!
//! Most requests that are open at the end have just been sent and would soon succeed. A request
//! counts as failed if it has waited **unusually long**: twice as long as all but one in a thousand
//! of the successful requests of its load, and a [`BUCKET`] at least.
//!
//! The clients of a closed load send nothing while they are stalled ([`hms_sim::world::Stalls`]).
//! The requests that they would have sent at their usual pace are **omitted**, and count as failed.
//!
//! Their number is the time lost, divided by the mean think time plus the usual latency. A fault
//! that only slows responses raises the error rate by the throughput that it costs. With very short
//! think times, fast rejections look worse than waiting, because clients send more requests. An
//! open load has neither effect.

use hdrhistogram::Histogram;
use hms_machine::{Duration, Instant};
use hms_scenario::model::{Arrivals, Scenario};
use hms_sim::world::{BUCKET, LoadRecord, Recorder, RequestRow, latency_histogram, record_latency};

/// The shortest time between two requests of a client, for a load that does not think and whose
/// usual latency is unknown.
const CYCLE_MIN: Duration = Duration::from_micros(10);

/// From when on it is unusually long for a request of this load to wait.
pub(crate) fn unusual(load: &LoadRecord) -> Duration {
    let slowest =
        if load.succeeded.is_empty() { 0 } else { load.succeeded.value_at_quantile(0.999) };
    let unusual = Duration::from_nanos(slowest).saturating_mul(2).max(BUCKET);
    // A closed load has so few requests under way that earlier stalls would pass for usual.
    load.stalls.limit().map_or(unusual, |limit| limit.min(unusual))
}

/// For how long the requests of a row had waited at `end`, at the least.
pub(crate) fn waited(row: &RequestRow, end: Instant) -> Duration {
    end.saturating_since(Instant::from_nanos((row.last + 1) * BUCKET.as_nanos()))
}

/// Requests of a row that were open at `end` and had waited for `unusual` or longer.
pub(crate) fn overdue(row: &RequestRow, unusual: Duration, end: Instant) -> u64 {
    if waited(row, end) >= unusual { row.open() } else { 0 }
}

/// All requests of some loads, whether they succeeded or not.
pub(crate) struct AllRequests {
    /// In ns: successful requests count with their latency, failed ones with their client's
    /// deadline, and those still open with the time that they have waited.
    pub(crate) latencies: Histogram<u64>,
    /// Those that had waited unusually long when the run ended.
    pub(crate) overdue: u64,
    /// Those that stalled clients of closed loads would have sent.
    pub(crate) omitted: u64,
}

impl Default for AllRequests {
    fn default() -> Self {
        AllRequests { latencies: latencies(), overdue: 0, omitted: 0 }
    }
}

/// An empty histogram in the shape of those of the simulator.
pub(crate) fn latencies() -> Histogram<u64> {
    latency_histogram(3)
}

impl AllRequests {
    /// Adds the requests of a load that were made after the warm-up.
    pub(crate) fn add(&mut self, scenario: &Scenario, recorder: &Recorder, index: usize) {
        let load = &recorder.loads[index];
        let end = Instant::ZERO + scenario.run.duration;

        // A copy is much quicker than a sum, which visits each of some 20,000 buckets.
        if self.latencies.is_empty() {
            self.latencies.clone_from(&load.succeeded);
        } else {
            self.latencies.add(&load.succeeded).expect("histograms of one shape");
        }
        load.degraded
            .iter()
            .for_each(|degraded| self.latencies.add(degraded).expect("histograms of one shape"));
        // An immediate refusal must not count as a quick response: a request without a response
        // counts with the time that its client would have waited.
        record_latency(&mut self.latencies, scenario.loads[index].deadline, load.requests.failed);
        let unusual = unusual(load);
        let mut time_lost = load.stalls.time_lost();
        let rows = recorder.request_log.of_load(index).iter();
        for row in
            rows.filter(|row| row.bucket * BUCKET.as_nanos() >= scenario.run.warmup.as_nanos())
        {
            let waiting = overdue(row, unusual, end);
            record_latency(&mut self.latencies, waited(row, end), waiting);
            self.overdue += waiting;
            // The rule for a success that ends now: a long tail without faults is not a stall.
            if !recorder.is_calm()
                && load.stalls.limit().is_none_or(|limit| waited(row, end) > limit)
            {
                let beyond = waited(row, end).saturating_sub(load.stalls.usual());
                time_lost = time_lost.saturating_add(beyond.saturating_mul(waiting));
            }
        }
        if let Arrivals::Closed { think, .. } = &scenario.loads[index].arrivals {
            let cycle = think.mean() + load.stalls.usual().as_nanos() as f64;
            let omitted =
                (time_lost.as_nanos() as f64 / cycle.max(CYCLE_MIN.as_nanos() as f64)) as u64;
            record_latency(&mut self.latencies, scenario.loads[index].deadline, omitted);
            self.omitted += omitted;
        }
    }

    /// Those that count as failed although they have not ended.
    pub(crate) fn missing(&self) -> u64 {
        self.overdue + self.omitted
    }
}

/// The requests that stalled clients of closed loads would have sent after the warm-up. Objectives
/// count them as failed.
pub fn omitted_requests(scenario: &Scenario, recorder: &Recorder) -> u64 {
    let mut all = AllRequests::default();
    (0..scenario.loads.len()).for_each(|load| all.add(scenario, recorder, load));
    all.omitted
}
