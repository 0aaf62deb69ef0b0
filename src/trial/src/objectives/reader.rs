//! Each objective read off a run.

use std::ops::Range;

use hdrhistogram::Histogram;
use hms_machine::change::{ChangeId, ChangeStep};
use hms_machine::statistics::{quantile, ratio};
use hms_machine::{Component, Duration, Instant, NodeId, Record, ServiceId};
use hms_scenario::model::Scenario;
use hms_sim::world::{BUCKET, Recorder, Requests, ServiceTally, Totals, TraceKind};

use super::ObjectiveKind;
use crate::checkers::Findings;
use crate::incidents::{Incident, Outage, RestoreSummary};
use crate::overdue::{AllRequests, latencies};
use crate::slos;

pub(super) struct Reader<'a> {
    scenario: &'a Scenario,
    recorder: &'a Recorder,
    findings: &'a Findings,
    spent: &'a Totals,
    incidents: Vec<&'a Incident>,
    /// Those whose outcome can be judged.
    judged: Vec<&'a Incident>,
    outages: &'a [Outage],
    /// The outages with a part that the judged incidents do not include, and the length of that
    /// part.
    other_outages: Vec<(&'a Outage, Duration)>,
    succeeded: Histogram<u64>,
    /// All requests.
    all: AllRequests,
    /// Values of the scenario's own objectives.
    slos: &'a [Option<f64>],
    warmup: Instant,
    window: Duration,
}

impl<'a> Reader<'a> {
    pub(super) fn new(
        scenario: &'a Scenario,
        recorder: &'a Recorder,
        spent: &'a Totals,
        incidents: &'a [Incident],
        outages: &'a [Outage],
        findings: &'a Findings,
        slos: &'a [Option<f64>],
    ) -> Self {
        let warmup = Instant::ZERO + scenario.run.warmup;
        let mut succeeded = latencies();
        let mut all = AllRequests::default();
        for (index, load) in recorder.loads.iter().enumerate() {
            succeeded.add(&load.succeeded).expect("histograms of one shape");
            all.add(scenario, recorder, index);
        }
        let other_part =
            |outage: &'a Outage| Some((outage, outage.beyond_incidents(incidents, &scenario.run)?));
        let other_outages = outages.iter().filter_map(other_part).collect();
        let incidents: Vec<&Incident> =
            incidents.iter().filter(|incident| incident.start >= warmup).collect();
        Reader {
            scenario,
            recorder,
            findings,
            spent,
            judged: incidents
                .iter()
                .copied()
                .filter(|incident| !incident.is_late(scenario.run.duration))
                .collect(),
            incidents,
            outages,
            other_outages,
            succeeded,
            all,
            slos,
            warmup,
            window: scenario.run.duration - scenario.run.warmup,
        }
    }

    /// The value of an objective; `None` if the run gives nothing to measure.
    pub(super) fn value(&self, kind: ObjectiveKind) -> Option<f64> {
        use ObjectiveKind as Kind;

        let Findings { detectors, recoveries, state, leadership, breakers, overhead, .. } =
            self.findings;
        let succeeded = self.sum_over_loads(|requests| requests.succeeded);
        let degraded = self.sum_over_loads(|requests| requests.degraded);
        let ended = self.sum_over_loads(Requests::ended) + self.all.missing() as f64;
        let node_seconds = self.node_seconds(Instant::ZERO);
        match kind {
            Kind::ClientLoss => ratio(ended - succeeded - degraded, ended),
            Kind::SentLoss => {
                let sent = ended - self.all.omitted as f64;
                ratio(sent - succeeded - degraded, sent)
            }
            Kind::DuplicateWrites => ratio(self.recorder.duplicate_writes? as f64, ended),
            Kind::ClientOutage => self.client_outage(),
            Kind::ClientOutageP50 => self.client_outages(0.5),
            Kind::ClientOutageP95 => self.client_outages(0.95),
            Kind::LongestOutage => {
                let longest = self.outages.iter().map(|outage| outage.length).max();
                (ended > 0.0).then(|| longest.unwrap_or(Duration::ZERO).as_secs_f64())
            }
            Kind::Suffered => self.share(|incident| incident.suffered.is_some()),
            Kind::FalseAlarms => ratio(self.findings.alarms.wrong() as f64, self.node_hours()),
            Kind::Availability => ratio(succeeded + degraded, ended),
            Kind::Degraded => ratio(degraded, ended),
            Kind::NodeAvailability => ratio(node_seconds - self.node_seconds_down(), node_seconds),
            Kind::Goodput => ratio(succeeded, self.window.as_secs_f64()),
            Kind::LatencyP50 => latency(&self.succeeded, 0.5),
            Kind::LatencyP90 => latency(&self.succeeded, 0.9),
            Kind::LatencyP95 => latency(&self.succeeded, 0.95),
            Kind::LatencyP99 => latency(&self.succeeded, 0.99),
            Kind::LatencyAllP50 => latency(&self.all.latencies, 0.5),
            Kind::LatencyAllP90 => latency(&self.all.latencies, 0.9),
            Kind::LatencyAllP95 => latency(&self.all.latencies, 0.95),
            Kind::LatencyAllP99 => latency(&self.all.latencies, 0.99),
            Kind::LatencyAllP999 => latency(&self.all.latencies, 0.999),
            Kind::LatencyMean => mean_latency(&self.succeeded),
            Kind::LatencyAllMean => mean_latency(&self.all.latencies),
            Kind::SuspicionCensored => detectors.suspicion_censored,
            Kind::MonitoredTime => Some(detectors.monitored_time).filter(|time| *time > 0.0),
            Kind::RunLength => Some(self.scenario.run.duration.as_secs_f64()),
            Kind::PushesRefused => self.pushes_with(ChangeStep::Refused),
            Kind::PushesRolledBack => self.pushes_with(ChangeStep::RollingBack),
            Kind::Suspicions => Some(detectors.suspicions as f64),
            Kind::FailuresTreated => Some(recoveries.failures as f64),
            Kind::Rebuilds => Some(state.rebuilt as f64),
            Kind::EntriesAtStake => Some(state.acknowledged as f64),
            Kind::SlosKept => slos::kept(&self.scenario.slos, self.slos),
            Kind::SloExcess => slos::excess(&self.scenario.slos, self.slos),
            Kind::Incidents => Some(self.incidents.len() as f64),
            Kind::Detected => self.detected(),
            Kind::DetectionP50 => self.times(Incident::detection_or_worst, 0.5),
            Kind::DetectionP99 => self.times(Incident::detection_or_worst, 0.99),
            Kind::Recovered => self.share(|incident| incident.recovered.is_some()),
            Kind::RecoveryP50 => self.times(Incident::recovery_or_worst, 0.5),
            Kind::RecoveryP95 => self.times(Incident::recovery_or_worst, 0.95),
            Kind::FalsePositives => ratio(
                (detectors.mistakes + self.findings.alarms.wrong_but_suspicions()) as f64,
                self.node_hours(),
            ),
            Kind::FalsePositiveShare => detectors.per_detection,
            Kind::StateKept => self.state_kept(),
            Kind::Restarts => Some(self.restarts()),
            Kind::OverheadCpu => overhead.cpu,
            Kind::OverheadBytes => overhead.bytes,
            Kind::StackMessages => ratio(self.spent.stack_messages as f64, node_seconds),
            Kind::StackTraffic => ratio(self.spent.stack_bytes as f64, node_seconds),
            Kind::AttemptsPerRequest => self.attempts_per_request(),
            Kind::WastedWork => self.wasted_work(),
            Kind::AsyncLoss => self.async_loss(),
            Kind::ReplicaSeconds => Some(self.replica_seconds()),
            Kind::ServiceRecoveryP50 => self.times(Incident::service_recovery_or_worst, 0.5),
            Kind::ServiceRecoveryP95 => self.times(Incident::service_recovery_or_worst, 0.95),
            Kind::RestoreMean => Some(self.restore()?.mean),
            Kind::RestoreP95 => Some(self.restore()?.p95),
            Kind::RestoreCensored => self.share(|incident| incident.restoration.is_censored),
            Kind::DetectionMean => self.detection_mean(),
            Kind::Restored => self.restored(),
            Kind::FirstAttempt => recoveries.first_attempt,
            Kind::Recoveries => Some(recoveries.started as f64),
            Kind::NeedlessRecoveries => Some(self.findings.needless_recoveries as f64),
            Kind::SuspicionMean => detectors.suspicion_mean,
            Kind::Moved => {
                Some(self.count_records(|record| matches!(record, Record::Moved { .. })))
            }
            Kind::Quarantined => {
                Some(self.count_records(|record| matches!(record, Record::Quarantined { .. })))
            }
            Kind::MistakeDuration => detectors.mistake_duration,
            Kind::MistakeRecurrence => detectors.mistake_recurrence,
            Kind::QueryAccuracy => detectors.query_accuracy,
            Kind::Cascades => Some(self.findings.cascades.len() as f64),
            Kind::DoubleLeadership => Some(leadership.double),
            Kind::StartedTwice => Some(leadership.twice as f64),
            Kind::StaleWrites => self.stale_writes(),
            Kind::StateLost => Some(state.lost as f64),
            Kind::StateWhole => state.share_whole(),
            Kind::BreakerOpens => Some(breakers.opens as f64),
            Kind::BreakerReaction => breakers.reaction_max,
            Kind::GoodputKept => self.goodput_kept(),
            Kind::OverheadCpuHealth => overhead.cpu_of(Component::Health),
            Kind::OverheadCpuSupervisor => overhead.cpu_of(Component::Supervisor),
            Kind::OverheadCpuBreaker => overhead.cpu_of(Component::Breaker),
            Kind::OverheadCpuOverload => overhead.cpu_of(Component::Overload),
        }
    }

    fn detected(&self) -> Option<f64> {
        let shown = self.judged.iter().filter(|incident| incident.shown.is_some());
        let detected = shown.clone().filter(|incident| incident.detected.is_some()).count();
        ratio(detected as f64, shown.count() as f64)
    }

    fn detection_mean(&self) -> Option<f64> {
        let times = self.judged.iter().filter_map(|incident| incident.restoration.detection);
        ratio(times.clone().map(Duration::as_secs_f64).sum(), times.count() as f64)
    }

    fn attempts_per_request(&self) -> Option<f64> {
        let attempts =
            self.sum_over_services(|tally| (tally.calls + tally.retries + tally.hedges) as f64);
        ratio(attempts, self.sum_over_services(|tally| tally.calls as f64))
    }

    fn wasted_work(&self) -> Option<f64> {
        let wasted = self.sum_over_services(|tally| tally.wasted.as_secs_f64());
        ratio(wasted, self.sum_over_services(|tally| tally.worker_time().as_secs_f64()))
    }

    fn async_loss(&self) -> Option<f64> {
        let failed =
            self.sum_over_services(|tally| (tally.async_calls - tally.async_succeeded) as f64);
        ratio(failed, self.sum_over_services(|tally| tally.async_calls as f64))
    }

    fn replica_seconds(&self) -> f64 {
        let replicas: f64 =
            self.scenario.services.iter().map(|service| f64::from(service.replicas)).sum();
        // Each change counts from its time to the end, and a removal takes that back.
        let end = self.warmup + self.window;
        let scaled = self.recorder.scalings.iter().map(|row| {
            let seconds = end.saturating_since(row.at.max(self.warmup)).as_secs_f64();
            if row.exists { seconds } else { -seconds }
        });
        replicas * self.window.as_secs_f64() + scaled.sum::<f64>()
    }

    fn stale_writes(&self) -> Option<f64> {
        let has_primary = self.scenario.services.iter().any(|service| service.lease.is_some());
        has_primary.then_some(self.recorder.stale_writes as f64)
    }

    fn sum_over_loads(&self, read: fn(&Requests) -> u64) -> f64 {
        self.recorder.loads.iter().map(|load| read(&load.requests)).sum::<u64>() as f64
    }

    fn sum_over_services(&self, read: impl Fn(&ServiceTally) -> f64) -> f64 {
        let services = (0..self.scenario.services.len()).map(ServiceId::from_index);
        services.filter_map(|service| self.recorder.reasons.of(service)).map(read).sum()
    }

    /// The share of the judged incidents for which something holds.
    fn share(&self, holds: impl Fn(&Incident) -> bool) -> Option<f64> {
        ratio(
            self.judged.iter().filter(|incident| holds(incident)).count() as f64,
            self.judged.len() as f64,
        )
    }

    /// A quantile of some time of the judged incidents. `time` also gets the length of the run.
    fn times(
        &self,
        time: impl Fn(&Incident, Duration) -> Option<Duration>,
        share: f64,
    ) -> Option<f64> {
        let run = self.scenario.run.duration;
        let mut times: Vec<_> = self
            .judged
            .iter()
            .filter_map(|incident| time(incident, run))
            .map(Duration::as_secs_f64)
            .collect();
        quantile(&mut times, share)
    }

    /// Other outages are not counted in the divisor, where short ones would improve the mean.
    fn client_outage(&self) -> Option<f64> {
        let of_faults =
            self.judged.iter().map(|incident| incident.client_outage(self.scenario.run.duration));
        let total: f64 = of_faults
            .chain(self.other_outages.iter().map(|(_, length)| *length))
            .map(Duration::as_secs_f64)
            .sum();
        if self.judged.is_empty() {
            (total > 0.0).then_some(total)
        } else {
            Some(total / self.judged.len() as f64)
        }
    }

    /// Of incidents that affected callers, and of other outages unless they improve the figure. If
    /// there were incidents but no outage, it is zero.
    fn client_outages(&self, share: f64) -> Option<f64> {
        let affected = self.judged.iter().filter(|incident| incident.suffered.is_some());
        let mut lengths: Vec<f64> = affected
            .map(|incident| incident.client_outage(self.scenario.run.duration).as_secs_f64())
            .collect();
        let of_faults = quantile(&mut lengths, share);
        lengths.extend(self.other_outages.iter().map(|(_, length)| length.as_secs_f64()));
        let of_all = quantile(&mut lengths, share);
        of_faults
            .into_iter()
            .chain(of_all)
            .reduce(f64::max)
            .or_else(|| (!self.judged.is_empty()).then_some(0.0))
    }

    fn restore(&self) -> Option<RestoreSummary> {
        RestoreSummary::of(self.judged.iter().map(|incident| &incident.restoration))
    }

    fn restored(&self) -> Option<f64> {
        let restored = self.judged.iter().filter(|incident| incident.restored.is_some()).count();
        let censored = self
            .other_outages
            .iter()
            .filter(|(outage, _)| outage.is_censored(self.scenario.run.duration))
            .count();
        ratio(restored as f64, (self.judged.len() + censored) as f64)
    }

    fn node_hours(&self) -> f64 {
        self.node_seconds(self.warmup) / 3600.0
    }

    /// Node-seconds from an instant to the end in which hosts belonged to the cluster.
    fn node_seconds(&self, from: Instant) -> f64 {
        let cluster = &self.scenario.cluster;
        let end = Instant::ZERO + self.scenario.run.duration;
        let absences =
            (0..cluster.hosts.len()).flat_map(|index| cluster.absences(NodeId::from_index(index)));
        let absent: f64 = absences
            .map(|absent| {
                absent.end.min(end).saturating_since(absent.start.max(from)).as_secs_f64()
            })
            .sum();
        cluster.hosts.len() as f64 * end.saturating_since(from).as_secs_f64() - absent
    }

    /// How many rows of the trace after the warm-up are of some kind.
    fn count_measured(&self, wanted: impl Fn(&TraceKind) -> bool) -> f64 {
        let measured = self.recorder.trace.iter().filter(|row| row.at >= self.warmup);
        measured.filter(|row| wanted(&row.kind)).count() as f64
    }

    /// How many of the scenario's pushes have taken a step.
    fn pushes_with(&self, step: ChangeStep) -> Option<f64> {
        let history = &self.findings.changes.as_ref()?.history;
        let pushes = || history.iter().filter(|change| change.id < ChangeId::OPTIMIZER);
        pushes().next()?;
        Some(pushes().filter(|push| push.step(step).is_some()).count() as f64)
    }

    fn restarts(&self) -> f64 {
        self.count_measured(|kind| {
            matches!(kind, TraceKind::Stack { record: Record::RecoveryStarted { .. }, .. })
        })
    }

    /// How many records of some kind the nodes have made, warm-up included.
    fn count_records(&self, wanted: impl Fn(&Record) -> bool) -> f64 {
        let records = self.recorder.trace.iter().filter_map(|row| match &row.kind {
            TraceKind::Stack { record, .. } => Some(record),
            _ => None,
        });
        records.filter(|record| wanted(record)).count() as f64
    }

    /// The buckets of the request log before `end` in which some incident is open, as sorted ranges
    /// that do not overlap.
    fn buckets_with_incident(&self, end: u64) -> Vec<Range<u64>> {
        let mut ranges = Vec::new();
        for incident in &self.incidents {
            let fault_end = incident.recoverable_from().unwrap_or(incident.start);
            let closed = incident.verified.unwrap_or(Instant::MAX).max(fault_end);
            ranges.push(bucket_of(incident.start)..bucket_of(closed).saturating_add(1).min(end));
        }
        ranges.sort_unstable_by_key(|range| (range.start, range.end));
        let mut merged: Vec<Range<u64>> = Vec::new();
        for range in ranges {
            match merged.last_mut() {
                Some(last) if range.start <= last.end => last.end = last.end.max(range.end),
                _ => merged.push(range),
            }
        }
        merged
    }

    /// Successful requests per second among those made while an incident is open, against those
    /// made while none is.
    fn goodput_kept(&self) -> Option<f64> {
        let first = bucket_of(self.warmup);
        let end = bucket_of(Instant::ZERO + self.scenario.run.duration);
        let open = self.buckets_with_incident(end);
        let mut succeeded_during = 0.0;
        let mut succeeded_outside = 0.0;
        for load in 0..self.recorder.loads.len() {
            let rows = self.recorder.request_log.of_load(load);
            for row in rows.iter().filter(|row| row.bucket >= first) {
                let begun = open.partition_point(|range| range.start <= row.bucket);
                if begun > 0 && row.bucket < open[begun - 1].end {
                    succeeded_during += row.succeeded as f64;
                } else {
                    succeeded_outside += row.succeeded as f64;
                }
            }
        }
        let time_during =
            open.iter().map(|range| range.end.saturating_sub(range.start)).sum::<u64>() as f64;
        let time_outside = end.saturating_sub(first) as f64 - time_during;
        ratio(ratio(succeeded_during, time_during)?, ratio(succeeded_outside, time_outside)?)
    }

    fn state_kept(&self) -> Option<f64> {
        let mut before = 0;
        let mut after = 0;
        for row in &self.recorder.trace {
            if let TraceKind::StateRebuilt { acknowledged, kept, .. } = row.kind {
                before += acknowledged;
                after += kept;
            }
        }
        ratio(after as f64, before as f64)
    }

    /// Node-seconds in which a host was down or paused, over the whole run; not before it joins or
    /// after it has left.
    fn node_seconds_down(&self) -> f64 {
        let hosts = self.scenario.cluster.hosts.len();
        let end = Instant::ZERO + self.scenario.run.duration;
        let mut down = vec![false; hosts];
        let mut paused = vec![false; hosts];
        let mut since: Vec<Option<Instant>> = vec![None; hosts];
        let missed = |node: NodeId, from: Instant, until: Instant| {
            let absences = self.scenario.cluster.absences(node).into_iter();
            absences.fold(until - from, |rest, absent| {
                rest.saturating_sub(absent.end.min(until).saturating_since(absent.start.max(from)))
            })
        };
        let mut lost = Duration::ZERO;
        for row in &self.recorder.trace {
            let (node, flags, value) = match row.kind {
                TraceKind::NodeDown(node) => (node, &mut down, true),
                TraceKind::NodeUp(node) => (node, &mut down, false),
                TraceKind::NodePaused(node) => (node, &mut paused, true),
                TraceKind::NodeResumed(node) => (node, &mut paused, false),
                _ => continue,
            };
            flags[node.index()] = value;
            let works = !down[node.index()] && !paused[node.index()];
            let start = &mut since[node.index()];
            if works {
                lost += start.take().map_or(Duration::ZERO, |start| missed(node, start, row.at));
            } else {
                *start = start.or(Some(row.at));
            }
        }
        for (index, start) in since.into_iter().enumerate() {
            lost +=
                start.map_or(Duration::ZERO, |start| missed(NodeId::from_index(index), start, end));
        }
        lost.as_secs_f64()
    }
}

pub(super) fn mean_latency(histogram: &Histogram<u64>) -> Option<f64> {
    (!histogram.is_empty()).then(|| histogram.mean() / 1e9)
}

pub(super) fn latency(histogram: &Histogram<u64>, share: f64) -> Option<f64> {
    (!histogram.is_empty()).then(|| histogram.value_at_quantile(share) as f64 / 1e9)
}

/// The bucket of the request log into which an instant falls.
fn bucket_of(at: Instant) -> u64 {
    at.as_nanos() / BUCKET.as_nanos()
}
