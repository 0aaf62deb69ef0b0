//! The metrics of one node: counted from its inputs and effects, and collected into a store at
//! regular intervals.

use std::sync::LazyLock;

use hms_machine::sorted::SortedMap;
use hms_machine::{
    AgentId, BreakerState, CallEnd, CallOutcome, Cause, Directory, Duration, Effect, Input,
    Instant, Reading, Record, Rung, ServiceId,
};
use hms_metrics::{Collector, Histogram, Precision, Query, Registry, Store};

use super::instruments::{Instruments, Metric};
use super::{MetricsConfiguration, Report, ServiceReport};

/// CPU time of an update: the limit that the library's bench has to keep for a histogram.
const UPDATE: Duration = Duration::from_nanos(100);
/// CPU time to copy a series into the store, and to query it; the library's bench copies one in
/// 0.23 µs.
const SERIES: Duration = Duration::from_micros(5);
/// Relative error of the latencies in a report, which keeps them to a few dozen buckets.
const REPORT_ERROR: f64 = 0.06;
/// Attempts since the collection before: an increase begins at the last point before its range.
static ATTEMPTS: LazyLock<Query> = LazyLock::new(|| {
    Query::parse("increase(hms_attempts_total[1ms])").expect("the query is valid")
});

/// The metrics of one node.
#[derive(Clone, Debug)]
pub struct Metrics {
    instruments: Instruments,
    collector: Collector,
    store: Store,
    began: Instant,
    collected: Instant,
    /// The next report, and its latencies.
    report: Report,
    latencies: SortedMap<ServiceId, Histogram>,
}

/// The result of a collection.
#[derive(Clone, Debug)]
pub struct Collection {
    /// What to tell the leader.
    pub report: Report,
    /// Successful and failed attempts of each called service since the collection before, as the
    /// store has them.
    pub attempts: SortedMap<ServiceId, (u64, u64)>,
    /// CPU time of the collection and of the updates since the one before.
    pub cpu: Duration,
}

impl Metrics {
    /// Metrics in which nothing is counted yet.
    pub fn new(configuration: &MetricsConfiguration, now: Instant) -> Self {
        Metrics {
            instruments: Instruments::new(Registry::new(
                configuration.series_max as usize,
                configuration.precision(),
            )),
            collector: Collector::new(configuration.budget as usize),
            store: Store::new(configuration.store()).expect("a day is long enough for summaries"),
            began: now,
            collected: now,
            report: Report::default(),
            latencies: SortedMap::new(),
        }
    }

    /// The present values.
    pub fn registry(&self) -> &Registry {
        &self.instruments.registry
    }

    /// The collected values, by the node's monotonic clock.
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// When the counters began at zero.
    pub fn began(&self) -> Instant {
        self.began
    }

    /// When [`Metrics::collect`] is due next.
    pub fn deadline(&self, configuration: &MetricsConfiguration) -> Option<Instant> {
        configuration.is_active().then(|| self.collected.saturating_add(configuration.every))
    }

    /// Counts an input of the node.
    pub fn input<M>(&mut self, input: &Input<M>, directory: &Directory) {
        match *input {
            Input::Call(call) if call.attempt == 0 => {
                self.instruments.add((Metric::Calls, Some(call.service), ""), 1);
                self.reported(call.service).calls += 1;
            }
            Input::CallEnded(end) => self.attempt(end),
            Input::RequestEnded { agent, outcome, waited, elapsed, .. } => {
                let service = directory.agents[agent.index()].service;
                self.instruments.add((Metric::Requests, Some(service), label(outcome)), 1);
                if outcome == CallOutcome::Ok {
                    self.instruments.record(Metric::RequestTime, service, elapsed);
                    let reported = self.reported(service);
                    reported.served += 1;
                    reported.served_seconds += elapsed.as_secs_f64();
                    reported.waited_seconds += waited.as_secs_f64();
                }
            }
            Input::Measured(ref reading) => self.reading(reading, directory),
            _ => {}
        }
    }

    /// Counts an effect of the node.
    pub fn effect<M>(&mut self, effect: &Effect<M>, directory: &Directory) {
        let of = |agent: AgentId| directory.agents[agent.index()].service;
        let key = match *effect {
            Effect::Refuse(_) => (Metric::Protections, None, "refuse"),
            Effect::Retry { .. } => (Metric::Protections, None, "retry"),
            Effect::Hedge { .. } => (Metric::Protections, None, "hedge"),
            Effect::FallBack { .. } => (Metric::Protections, None, "fall_back"),
            Effect::Shed(_) => (Metric::Protections, None, "shed"),
            Effect::Record(Record::Breaker { service, state: BreakerState::Open, .. }) => {
                (Metric::BreakerOpens, Some(service), "")
            }
            Effect::Record(Record::Ejected(agent)) => (Metric::Ejections, Some(of(agent)), ""),
            Effect::Record(Record::RecoveryStarted { agent, rung, cause, .. }) => {
                // A hang counts as a failure only if it costs the process.
                if cause == Cause::Hang && rung != Rung::Retry {
                    self.reported(of(agent)).failures += 1;
                }
                (Metric::Recoveries, Some(of(agent)), rung.name())
            }
            Effect::Record(Record::Alerted { cause, .. }) => (Metric::Alerts, None, cause.name()),
            Effect::Record(Record::Suspected(_)) => {
                self.report.suspicions += 1;
                (Metric::Suspicions, None, "")
            }
            Effect::Record(Record::AgentFailed { agent, cause }) => {
                if cause != Cause::Hang {
                    self.reported(of(agent)).failures += 1;
                }
                (Metric::AgentFailures, Some(of(agent)), cause.name())
            }
            _ => return,
        };
        self.instruments.add(key, 1);
    }

    /// Copies series into the store, as many as the budget allows, and closes the report.
    pub fn collect(&mut self, now: Instant) -> Collection {
        let round = self.collector.collect(&mut self.instruments.registry, &mut self.store, now);
        for (service, latencies) in std::mem::take(&mut self.latencies) {
            self.reported(service).latencies =
                latencies.counts().map(|(value, count)| (value as f32, count)).collect();
        }
        let seconds =
            now.saturating_since(std::mem::replace(&mut self.collected, now)).as_secs_f64();
        Collection {
            report: Report { seconds, ..std::mem::take(&mut self.report) },
            attempts: self.attempts(now),
            cpu: UPDATE * std::mem::take(&mut self.instruments.updates)
                + SERIES * round.copied as u64,
        }
    }

    fn attempts(&self, now: Instant) -> SortedMap<ServiceId, (u64, u64)> {
        let samples = ATTEMPTS.at(&self.store, now).expect("attempts are a counter");
        let mut found: SortedMap<ServiceId, (u64, u64)> = SortedMap::new();
        for sample in samples {
            // The series for everything beyond the limit has no service.
            let Ok(service) = sample.labels.get("service").parse() else { continue };
            let (succeeded, failed) = found.entry(ServiceId::from_index(service)).or_default();
            let count = if sample.labels.get("outcome") == label(CallOutcome::Ok) {
                succeeded
            } else {
                failed
            };
            *count += sample.value as u64;
        }
        found
    }

    fn reported(&mut self, service: ServiceId) -> &mut ServiceReport {
        self.report.services.entry(service.index() as u32).or_default()
    }

    fn attempt(&mut self, CallEnd { service, outcome, elapsed, .. }: CallEnd) {
        let latencies = self.latencies.entry(service).or_insert_with(|| {
            // A counter needs a point at zero, or its first increase is not seen.
            for outcome in CallOutcome::ALL {
                self.instruments.add((Metric::Attempts, Some(service), label(outcome)), 0);
            }
            Histogram::new(Precision::for_error(REPORT_ERROR).expect("the error is in range"))
        });
        self.instruments.add((Metric::Attempts, Some(service), label(outcome)), 1);
        if outcome == CallOutcome::Ok {
            latencies.record(elapsed.as_secs_f64());
            self.instruments.record(Metric::AttemptTime, service, elapsed);
            let reported = self.reported(service);
            reported.succeeded += 1;
            reported.success_seconds += elapsed.as_secs_f64();
        } else {
            self.reported(service).failed += 1;
        }
    }

    fn reading(&mut self, reading: &Reading, directory: &Directory) {
        // An ingress node has no hardware.
        if reading.memory_capacity.0 == 0 || reading.cpu_expected.is_zero() {
            return;
        }
        let instruments = &mut self.instruments;
        instruments.clear_gauges();
        instruments.raise(Metric::Memory, None, reading.memory_used.0 as f64);
        instruments.raise(Metric::Disk, None, reading.disk.used.0 as f64);
        instruments.raise(
            Metric::Slowdown,
            None,
            reading.cpu_elapsed.as_secs_f64() / reading.cpu_expected.as_secs_f64(),
        );
        for agent in reading.agents.iter().filter(|agent| agent.running) {
            let service = Some(directory.agents[agent.agent.index()].service);
            instruments.raise(Metric::AgentsReady, service, f64::from(u8::from(agent.ready)));
            instruments.raise(Metric::Waiting, service, f64::from(agent.waiting));
            instruments.raise(Metric::Busy, service, f64::from(agent.busy));
        }
    }
}

fn label(outcome: CallOutcome) -> &'static str {
    match outcome {
        CallOutcome::Ok => "ok",
        CallOutcome::Error => "error",
        CallOutcome::Refused => "refused",
        CallOutcome::TimedOut => "timed_out",
        CallOutcome::Reset => "reset",
    }
}
