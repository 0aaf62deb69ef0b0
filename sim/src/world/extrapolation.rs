//! Counts the requests of a stretch of time again, in place of simulating more of them.
//!
//! Contract: the figures of loads and services get them. The trace, the series and the log of
//! requests do not, nor do the counts of asynchronous calls.

use hdrhistogram::Histogram;
use hms_machine::{Duration, Instant, Machine, ServiceId};

use super::World;
use super::reasons::{Reasons, ServiceTally};
use super::record::{LoadRecord, Recorder, Requests, record_latency};

/// The figures of a run at an instant after its warm-up.
#[derive(Clone, Debug)]
pub struct Mark {
    /// The instant.
    pub at: Instant,
    /// See [`Recorder::total`].
    pub total: Requests,
    loads: Vec<LoadRecord>,
    reasons: Reasons,
    duplicate_writes: Option<u64>,
}

impl Recorder {
    /// The figures so far.
    pub fn mark(&self, now: Instant) -> Mark {
        Mark {
            at: now,
            total: self.total,
            loads: self.loads.clone(),
            reasons: self.reasons.clone(),
            duplicate_writes: self.duplicate_writes,
        }
    }
}

impl<M: Machine> World<M> {
    /// Ends the open loads, and counts what has happened since a mark so many more `times`.
    pub fn extrapolate(&mut self, mark: &Mark, times: f64) {
        self.end_arrivals();
        let again = Again(times);
        let recorder = &mut self.recorder;
        for (load, before) in recorder.loads.iter_mut().zip(&mark.loads) {
            again.load(load, before);
        }
        for service in (0..self.scenario.services.len()).map(ServiceId::from_index) {
            if let Some(tally) = recorder.reasons.tally(service, mark.at) {
                again.service(tally, &mark.reasons.of(service).cloned().unwrap_or_default());
            }
        }
        if let Some((count, before)) = recorder.duplicate_writes.as_mut().zip(mark.duplicate_writes)
        {
            again.count(count, before);
        }
    }
}

/// Adds what a figure has gained, so many times.
struct Again(f64);

impl Again {
    fn count(&self, count: &mut u64, before: u64) {
        *count += (count.saturating_sub(before) as f64 * self.0).round() as u64;
    }

    fn time(&self, time: &mut Duration, before: Duration) {
        *time = time.saturating_add(time.saturating_sub(before).mul_f64(self.0));
    }

    fn latencies(&self, all: &mut Histogram<u64>, before: Option<&Histogram<u64>>) {
        let mut new = all.clone();
        if let Some(before) = before {
            new.subtract(before).expect("a histogram only grows");
        }
        // Most counts are 1, so rounding each would miss their sum.
        let mut owed = 0.5;
        for step in new.iter_recorded() {
            owed += step.count_at_value() as f64 * self.0;
            record_latency(all, Duration::from_nanos(step.value_iterated_to()), owed as u64);
            owed = owed.fract();
        }
    }

    fn load(&self, load: &mut LoadRecord, before: &LoadRecord) {
        let open = load.requests.open();
        self.count(&mut load.requests.succeeded, before.requests.succeeded);
        self.count(&mut load.requests.degraded, before.requests.degraded);
        self.count(&mut load.requests.failed, before.requests.failed);
        load.requests.started = load.requests.ended() + open;
        self.count(&mut load.duplicate_writes, before.duplicate_writes);
        self.latencies(&mut load.succeeded, Some(&before.succeeded));
        self.latencies(&mut load.ended, Some(&before.ended));
        if let Some(degraded) = &mut load.degraded {
            self.latencies(degraded, before.degraded.as_ref());
        }
    }

    fn service(&self, tally: &mut ServiceTally, before: &ServiceTally) {
        self.count(&mut tally.calls, before.calls);
        self.count(&mut tally.succeeded, before.succeeded);
        self.count(&mut tally.retries, before.retries);
        self.count(&mut tally.hedges, before.hedges);
        self.count(&mut tally.requests, before.requests);
        self.time(&mut tally.wasted, before.wasted);
        tally.failed.iter_mut().zip(before.failed).for_each(|(now, then)| self.count(now, then));
        tally.time.iter_mut().zip(before.time).for_each(|(now, then)| self.time(now, then));
    }
}
