//! Each objective read off a run.

use hdrhistogram::Histogram;
use hms_machine::statistics::{quantile, ratio};
use hms_machine::{Component, Duration, Instant, NodeId, Record, ServiceId};
use hms_scenario::model::Scenario;
use hms_sim::world::{BUCKET, Recorder, ServiceTally, Totals, TraceKind, TraceRow};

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
        let (mut succeeded, mut all) = (latencies(), AllRequests::default());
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

    pub(super) fn value(&self, name: &str) -> Option<f64> {
        let requests = |read: fn(&hms_sim::world::Requests) -> u64| -> f64 {
            self.recorder.loads.iter().map(|load| read(&load.requests)).sum::<u64>() as f64
        };
        let succeeded = requests(|requests| requests.succeeded);
        let degraded = requests(|requests| requests.degraded);
        let ended = requests(hms_sim::world::Requests::ended) + self.all.missing() as f64;
        let node_seconds = self.node_seconds(Instant::ZERO);
        match name {
            "client_loss" => ratio(ended - succeeded - degraded, ended),
            "sent_loss" => {
                let sent = ended - self.all.omitted as f64;
                ratio(sent - succeeded - degraded, sent)
            }
            "duplicate_writes" => ratio(self.recorder.duplicate_writes? as f64, ended),
            "client_outage" => self.client_outage(),
            "client_outage_p50" => self.client_outages(0.5),
            "client_outage_p95" => self.client_outages(0.95),
            "longest_outage" => {
                let longest = self.outages.iter().map(|outage| outage.length).max();
                (ended > 0.0).then(|| longest.unwrap_or(Duration::ZERO).as_secs_f64())
            }
            "suffered" => self.share(|incident| incident.suffered.is_some()),
            "false_alarms" => ratio(self.findings.alarms.wrong() as f64, self.node_hours()),
            "availability" => ratio(succeeded + degraded, ended),
            "degraded" => ratio(degraded, ended),
            "node_availability" => ratio(node_seconds - self.node_seconds_down(), node_seconds),
            "goodput" => ratio(succeeded, self.window.as_secs_f64()),
            "latency_p50" => latency(&self.succeeded, 0.5),
            "latency_p90" => latency(&self.succeeded, 0.9),
            "latency_p95" => latency(&self.succeeded, 0.95),
            "latency_p99" => latency(&self.succeeded, 0.99),
            "latency_all_p50" => latency(&self.all.latencies, 0.5),
            "latency_all_p90" => latency(&self.all.latencies, 0.9),
            "latency_all_p95" => latency(&self.all.latencies, 0.95),
            "latency_all_p99" => latency(&self.all.latencies, 0.99),
            "latency_all_p999" => latency(&self.all.latencies, 0.999),
            "slos_kept" => slos::kept(&self.scenario.slos, self.slos),
            "slo_excess" => slos::excess(&self.scenario.slos, self.slos),
            "incidents" => Some(self.incidents.len() as f64),
            "detected" => {
                let shown = self.judged.iter().filter(|incident| incident.shown.is_some());
                let detected = shown.clone().filter(|incident| incident.detected.is_some()).count();
                ratio(detected as f64, shown.count() as f64)
            }
            "detection_p50" => self.times(Incident::detection_or_worst, 0.5),
            "detection_p99" => self.times(Incident::detection_or_worst, 0.99),
            "recovered" => self.share(|incident| incident.recovered.is_some()),
            "recovery_p50" => self.times(Incident::recovery_or_worst, 0.5),
            "recovery_p95" => self.times(Incident::recovery_or_worst, 0.95),
            "false_positives" => ratio(
                self.suspicions(false) + self.findings.alarms.wrong_but_suspicions() as f64,
                self.node_hours(),
            ),
            "false_positive_share" => self.findings.detectors.per_detection,
            "state_kept" => self.state_kept(),
            "restarts" => Some(self.restarts()),
            "overhead_cpu" => self.findings.overhead.cpu,
            "overhead_bytes" => self.findings.overhead.bytes,
            "stack_messages" => ratio(self.spent.stack_messages as f64, node_seconds),
            "stack_traffic" => ratio(self.spent.stack_bytes as f64, node_seconds),
            "attempts_per_request" => {
                let attempts = self
                    .sum_over_services(|tally| (tally.calls + tally.retries + tally.hedges) as f64);
                ratio(attempts, self.sum_over_services(|tally| tally.calls as f64))
            }
            "wasted_work" => {
                let wasted = self.sum_over_services(|tally| tally.wasted.as_secs_f64());
                ratio(wasted, self.sum_over_services(|tally| tally.worker_time().as_secs_f64()))
            }
            "async_loss" => {
                let failed = self
                    .sum_over_services(|tally| (tally.async_calls - tally.async_succeeded) as f64);
                ratio(failed, self.sum_over_services(|tally| tally.async_calls as f64))
            }
            "replica_seconds" => {
                let replicas: f64 =
                    self.scenario.services.iter().map(|service| f64::from(service.replicas)).sum();
                // Each change counts from its time to the end, and a removal takes that back.
                let end = self.warmup + self.window;
                let scaled = self.recorder.scalings.iter().map(|row| {
                    let seconds = end.saturating_since(row.at.max(self.warmup)).as_secs_f64();
                    if row.exists { seconds } else { -seconds }
                });
                Some(replicas * self.window.as_secs_f64() + scaled.sum::<f64>())
            }
            _ => self.healing(name),
        }
    }

    /// Objectives of healing and of what it must not do.
    fn healing(&self, name: &str) -> Option<f64> {
        let Findings {
            changes: _,
            detectors,
            alarms: _,
            recoveries,
            needless_recoveries,
            state,
            cascades,
            leadership,
            consensus: _,
            quorum_lost: _,
            breakers,
            overhead,
        } = self.findings;
        match name {
            "service_recovery_p50" => self.times(Incident::service_recovery_or_worst, 0.5),
            "service_recovery_p95" => self.times(Incident::service_recovery_or_worst, 0.95),
            "restore_mean" => Some(self.restore()?.mean),
            "restore_p95" => Some(self.restore()?.p95),
            "restore_censored" => self.share(|incident| incident.restoration.is_censored),
            "detection_mean" => {
                let times =
                    self.judged.iter().filter_map(|incident| incident.restoration.detection);
                ratio(times.clone().map(Duration::as_secs_f64).sum(), times.count() as f64)
            }
            "restored" => self.restored(),
            "first_attempt" => recoveries.first_attempt,
            "recoveries" => Some(recoveries.started as f64),
            "needless_recoveries" => Some(*needless_recoveries as f64),
            "suspicion_mean" => detectors.suspicion_mean,
            "moved" => Some(self.count_records(|record| matches!(record, Record::Moved { .. }))),
            "quarantined" => {
                Some(self.count_records(|record| matches!(record, Record::Quarantined { .. })))
            }
            "mistake_duration" => detectors.mistake_duration,
            "mistake_recurrence" => detectors.mistake_recurrence,
            "query_accuracy" => detectors.query_accuracy,
            "cascades" => Some(cascades.len() as f64),
            "double_leadership" => Some(leadership.double),
            "started_twice" => Some(leadership.twice as f64),
            "stale_writes" => {
                let has_primary = self.scenario.services.iter().any(|one| one.lease.is_some());
                has_primary.then_some(self.recorder.stale_writes as f64)
            }
            "state_lost" => Some(state.lost as f64),
            "state_whole" => state.share_whole(),
            "breaker_opens" => Some(breakers.opens as f64),
            "breaker_reaction" => breakers.reaction_max,
            "goodput_kept" => self.goodput_kept(),
            "overhead_cpu_health" => overhead.cpu_of(Component::Health),
            "overhead_cpu_supervisor" => overhead.cpu_of(Component::Supervisor),
            "overhead_cpu_breaker" => overhead.cpu_of(Component::Breaker),
            "overhead_cpu_overload" => overhead.cpu_of(Component::Overload),
            _ => unreachable!("{name} is defined and not read"),
        }
    }

    fn sum_over_services(&self, read: impl Fn(&ServiceTally) -> f64) -> f64 {
        let services = (0..self.scenario.services.len()).map(ServiceId::from_index);
        services.filter_map(|service| self.recorder.reasons.of(service)).map(read).sum()
    }

    fn share(&self, holds: impl Fn(&Incident) -> bool) -> Option<f64> {
        ratio(
            self.judged.iter().filter(|incident| holds(incident)).count() as f64,
            self.judged.len() as f64,
        )
    }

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
        let (cluster, end) = (&self.scenario.cluster, Instant::ZERO + self.scenario.run.duration);
        let absences =
            (0..cluster.hosts.len()).flat_map(|index| cluster.absences(NodeId::from_index(index)));
        let absent: f64 = absences
            .map(|absent| {
                absent.end.min(end).saturating_since(absent.start.max(from)).as_secs_f64()
            })
            .sum();
        cluster.hosts.len() as f64 * end.saturating_since(from).as_secs_f64() - absent
    }

    fn suspicions(&self, wanted: bool) -> f64 {
        let fits = |kind: &TraceKind| matches!(kind, TraceKind::Stack { record: Record::Suspected(_), justified, .. } if *justified == wanted);
        self.recorder.trace.iter().filter(|row| row.at >= self.warmup && fits(&row.kind)).count()
            as f64
    }

    fn restarts(&self) -> f64 {
        let fits = |kind: &TraceKind| {
            matches!(kind, TraceKind::Stack { record: Record::RecoveryStarted { .. }, .. })
        };
        self.recorder.trace.iter().filter(|row| row.at >= self.warmup && fits(&row.kind)).count()
            as f64
    }

    /// How often nodes said such a thing, over the whole run.
    fn count_records(&self, wanted: impl Fn(&Record) -> bool) -> f64 {
        let fits = |row: &&TraceRow| matches!(&row.kind, TraceKind::Stack { record, .. } if wanted(record));
        self.recorder.trace.iter().filter(fits).count() as f64
    }

    /// Successful requests per second among those made while an incident is open, against those
    /// made while none is.
    fn goodput_kept(&self) -> Option<f64> {
        let over = |incident: &Incident| {
            incident.verified.unwrap_or(Instant::MAX).max(incident.end.unwrap_or(incident.start))
        };
        let bucket = |at: Instant| at.as_nanos() / BUCKET.as_nanos();
        let end = bucket(Instant::ZERO + self.scenario.run.duration);
        let mut open: Vec<(u64, u64)> = self
            .incidents
            .iter()
            .map(|incident| {
                (bucket(incident.start), bucket(over(incident)).saturating_add(1).min(end))
            })
            .collect();
        open.sort_unstable();
        // Stretches that meet become one.
        open.dedup_by(|next, before| {
            let meet = next.0 <= before.1;
            before.1 = if meet { before.1.max(next.1) } else { before.1 };
            meet
        });
        let is_open = |bucket: u64| {
            let after = open.partition_point(|(from, _)| *from <= bucket);
            after > 0 && bucket < open[after - 1].1
        };
        let (mut during, mut apart) = (0.0, 0.0);
        for load in 0..self.recorder.loads.len() {
            for row in self
                .recorder
                .request_log
                .of_load(load)
                .iter()
                .filter(|row| row.bucket >= bucket(self.warmup))
            {
                *(if is_open(row.bucket) { &mut during } else { &mut apart }) +=
                    row.succeeded as f64;
            }
        }
        let time = open.iter().map(|(from, until)| until.saturating_sub(*from)).sum::<u64>() as f64;
        let whole = end.saturating_sub(bucket(self.warmup)) as f64;
        ratio(ratio(during, time)?, ratio(apart, whole - time)?)
    }

    fn state_kept(&self) -> Option<f64> {
        let (mut before, mut after) = (0, 0);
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
        let (mut down, mut paused) = (vec![false; hosts], vec![false; hosts]);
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

fn latency(histogram: &Histogram<u64>, share: f64) -> Option<f64> {
    (!histogram.is_empty()).then(|| histogram.value_at_quantile(share) as f64 / 1e9)
}
