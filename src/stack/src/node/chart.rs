//! Keeps the history of a node's readings, detects anomalies in them, and, on the leader, rates the
//! health of services, zones and the cluster.
//!
//! Every reading is stored in the [`History`]. Some series also have an [`AnomalyDetector`]; an
//! anomaly is reported and never acted upon. The [`Rollup`] is filled with the leader's beliefs
//! about nodes and agents; the health of services, zones and the cluster follows from it.

use std::sync::Arc;

use hms_machine::{AgentId, Cause, Duration, Instant, Level, NodeId, Record, Whole};

use super::Cx;
use super::cluster_view::ClusterView;
use crate::beliefs::peers::Standing;
use crate::collections::VecMap;
use crate::configuration::Configuration;
use crate::health::anomaly::AnomalyDetector;
use crate::health::checks::{Reading, ReadingKind, Subject, SubjectKey};
use crate::health::sequential_test::{Event, SequentialTest, Weights};
use crate::health::{Predictor, Rollup};
use crate::metrics::History;

/// How long after an anomaly a series counts as unusual.
pub(super) const UNUSUAL: Duration = Duration::from_secs(5);
/// Most requests of one reading that are fed to the test, one by one.
const OUTCOMES_MAX: u64 = 200;
/// Weight of the newest value in the mean by which rises are told from falls.
const WEIGHT: f64 = 0.1;

/// History, anomalies and rollup of one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Chart {
    history: Option<History<(Subject, ReadingKind)>>,
    watched: VecMap<(SubjectKey, ReadingKind), Watched>,
    slow: VecMap<(SubjectKey, ReadingKind), Slow>,
    /// Weights of the test whether more requests fail than usual; `None` if it is off.
    error_weights: Option<Weights>,
    errors: VecMap<SubjectKey, SequentialTest>,
    /// Until when the last failed operation of the disk counts.
    failing_until: Option<Instant>,
    rollup: Option<Rollup>,
    /// New levels of services, zones and the cluster, which are reported once they have lasted.
    pending: VecMap<Subject, (Instant, Level)>,
    /// The level that was reported last of each.
    reported: VecMap<Subject, Level>,
}

/// A series that is watched for anomalies.
#[derive(Clone, Debug)]
struct Watched {
    detector: AnomalyDetector,
    mean: Option<f64>,
    unusual_until: Option<Instant>,
}

/// A resource that is watched for slow leaks.
#[derive(Clone, Debug)]
struct Slow {
    predictor: Predictor,
    readings: u32,
    leaks: bool,
}

/// A series has become unusual, or is not any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Anomaly {
    pub(crate) subject: Subject,
    pub(crate) cause: Cause,
    pub(crate) unusual: bool,
}

impl Chart {
    pub(crate) fn new(configuration: &Configuration) -> Self {
        let (history, anomaly) = (configuration.history, &configuration.anomaly);
        let weights = Weights::new(
            anomaly.error_usual,
            anomaly.error_bad,
            anomaly.error_confidence,
            Duration::ZERO,
        );
        Chart {
            error_weights: anomaly.enabled.then_some(weights),
            history: history.enabled.then(|| History::new(history.retention())),
            ..Chart::default()
        }
    }

    /// The history of readings, if it is kept.
    pub(crate) fn history(&self) -> Option<&History<(Subject, ReadingKind)>> {
        self.history.as_ref()
    }

    /// Drops the history, or begins a new one if there is none.
    pub(crate) fn keep_history(&mut self, keep: bool, configuration: &Configuration) {
        let (known, history) = (self.history.take(), configuration.history);
        self.history = (keep && history.enabled)
            .then(|| known.unwrap_or_else(|| History::new(history.retention())));
    }

    /// The health of services, zones and the cluster, on a node that leads.
    pub(crate) fn rollup(&self) -> Option<&Rollup> {
        self.rollup.as_ref()
    }

    /// Takes a reading of this node, of an agent on it, or of one that is called from here.
    pub(crate) fn read(
        &mut self,
        subject: Subject,
        reading: &Reading,
        configuration: &Configuration,
        now: Instant,
    ) -> Option<Anomaly> {
        if !matches!(subject, Subject::Peer(_))
            && let Some(history) = &mut self.history
            && let Some(value) = reading.value()
        {
            history.record((subject, reading.kind()), value, now);
        }
        if let Some(anomaly) = self.fail(subject, reading, now) {
            return Some(anomaly);
        }
        if let Some(anomaly) = self.leak(subject, reading, configuration, now) {
            return Some(anomaly);
        }
        if let (Subject::Node(_), Reading::Outcomes { errors, .. }) = (subject, reading)
            && configuration.anomaly.enabled
        {
            // A healthy disk fails no operation in months, so a single failed operation is an
            // anomaly.
            let was = self.failing_until;
            self.failing_until = if *errors > 0 {
                Some(now.saturating_add(UNUSUAL))
            } else {
                was.filter(|until| *until > now)
            };
            let unusual = self.failing_until.is_some();
            return (was.is_some() != unusual).then_some(Anomaly {
                subject,
                cause: Cause::DiskErrors,
                unusual,
            });
        }
        let own = !matches!(subject, Subject::Peer(_));
        if !own || !configuration.anomaly.enabled {
            return None;
        }
        let (value, cause) = watched(reading)?;
        let watched =
            self.watched.get_or_insert_with((subject.key(), reading.kind()), || Watched {
                detector: AnomalyDetector::new(&configuration.anomaly),
                mean: None,
                unusual_until: None,
            });
        let usual = *watched.mean.get_or_insert(value);
        watched.mean = Some(usual + WEIGHT * (value - usual));
        // A value below the usual one is no fault.
        let rose = watched.detector.observe(value, now).is_some() && value > usual;
        let was = watched.unusual_until;
        watched.unusual_until =
            if rose { Some(now.saturating_add(UNUSUAL)) } else { was.filter(|until| *until > now) };
        (was.is_some() != watched.unusual_until.is_some()).then_some(Anomaly {
            subject,
            cause,
            unusual: rose,
        })
    }

    /// Tests whether more requests fail than usual, or no longer do. The test runs per request, so
    /// that it reports as soon as there is enough evidence.
    fn fail(&mut self, subject: Subject, reading: &Reading, now: Instant) -> Option<Anomaly> {
        let (ok, failed) = match *reading {
            Reading::Outcomes { ok, errors } => (ok, errors),
            Reading::Work { ok, .. } => (u64::from(ok), u64::from(!ok)),
            _ => return None,
        };
        if !matches!(subject, Subject::Agent(_) | Subject::Peer(_)) {
            return None;
        }
        self.requests(subject, ok, failed, now)
    }

    /// Takes requests that ended; returns a change of whether more of them fail than usual.
    pub(crate) fn requests(
        &mut self,
        subject: Subject,
        ok: u64,
        failed: u64,
        now: Instant,
    ) -> Option<Anomaly> {
        let weights = self.error_weights?;
        // A test without evidence is like none.
        if failed == 0 && !self.errors.contains_key(&subject.key()) {
            return None;
        }
        let evidence = self.errors.get_or_default(subject.key());
        let was = evidence.raised();
        let failure = Event { position: 0, shift: 0 };
        for _ in 0..failed.min(OUTCOMES_MAX) {
            evidence.observe(Some(failure), &weights, now);
        }
        for _ in 0..ok.min(OUTCOMES_MAX) {
            if evidence.is_idle() {
                break;
            }
            evidence.observe(None, &weights, now);
        }
        let unusual = evidence.raised();
        if evidence.is_idle() {
            self.errors.remove(&subject.key());
        }
        (was != unusual).then_some(Anomaly { subject, cause: Cause::Errors, unusual })
    }

    /// Whether a slow leak has shown, or has ended.
    fn leak(
        &mut self,
        subject: Subject,
        reading: &Reading,
        configuration: &Configuration,
        now: Instant,
    ) -> Option<Anomaly> {
        let prediction = &configuration.prediction;
        let cause = match reading {
            Reading::Memory { .. } => Cause::MemoryTrend,
            Reading::Handles { .. } => Cause::Handles,
            _ => return None,
        };
        if !(prediction.enabled && prediction.far) {
            return None;
        }
        let slow = self.slow.get_or_insert_with((subject.key(), reading.kind()), || Slow {
            predictor: Predictor::far(prediction),
            readings: 0,
            leaks: false,
        });
        slow.readings += 1;
        if !slow.readings.is_multiple_of(prediction.far_every) {
            return None;
        }
        slow.predictor.observe(reading.value()?, now);
        let left =
            slow.predictor.exhaustion(1.0).map(|exhaustion| exhaustion.at.saturating_since(now));
        let leaks = left.is_some_and(|left| left <= prediction.far_horizon);
        let was = std::mem::replace(&mut slow.leaks, leaks);
        (was != leaks).then_some(Anomaly { subject, cause, unusual: leaks })
    }

    /// The subject has a new process, or none: data of the old one says nothing about the next.
    pub(crate) fn forget(&mut self, subject: Subject) {
        self.watched.retain(|(known, _), _| *known != subject.key());
        self.slow.retain(|(known, _), _| *known != subject.key());
        self.errors.remove(&subject.key());
    }

    /// Updates the rollup with the beliefs of this node, which leads, and reports levels that have
    /// lasted.
    pub(crate) fn update_rollup(
        &mut self,
        own: NodeId,
        degraded: bool,
        view: ClusterView<'_>,
        cx: &mut Cx<'_>,
    ) {
        let ClusterView { configuration, directory, peers, assignments } = view;
        let rollup = self.rollup.get_or_insert_with(|| Rollup::new(Arc::clone(directory)));
        let pending = &mut self.pending;
        let mut note = |change: crate::health::LevelChange| {
            if matches!(change.subject, Subject::Service(_) | Subject::Zone(_) | Subject::Cluster) {
                pending.insert(change.subject, (cx.now, change.to));
            }
        };
        for (index, _) in directory.nodes.iter().enumerate().filter(|(_, place)| !place.edge) {
            let node = NodeId::from_index(index);
            let level = if node == own {
                if degraded { Level::Degraded } else { Level::Healthy }
            } else if peers.is_absent(node) {
                Level::Unknown
            } else if peers.suspects(node) {
                Level::Failed
            } else if peers.incarnation(node) == 0 {
                Level::Unknown
            } else if peers.degraded(node) {
                Level::Degraded
            } else {
                Level::Healthy
            };
            rollup.set_node(node, level, &mut note);
        }
        for agent in (0..directory.agents.len()).map(AgentId::from_index) {
            let node = assignments.node_of(agent);
            let seen = node == own || peers.incarnation(node) > 0;
            let is_absent = !crate::beliefs::assignments::exists(directory, agent);
            rollup.set_absent(agent, is_absent, &mut note);
            let level = match peers.standing(agent) {
                _ if is_absent => Level::Unknown,
                Standing::Ready | Standing::Degraded if !seen => Level::Unknown,
                Standing::Ready => Level::Healthy,
                Standing::Degraded => Level::Degraded,
                // An agent that has never been ready is about to start; it has not failed.
                Standing::Out if rollup.agent(agent) == Level::Unknown => Level::Unknown,
                Standing::Out => Level::Failed,
            };
            rollup.place(agent, node, &mut note);
            if rollup.agent(agent) != level {
                rollup.set_agent(agent, level, &mut note);
            }
        }
        self.report_lasting(configuration.aggregation.hold, cx);
    }

    fn report_lasting(&mut self, hold: Duration, cx: &mut Cx<'_>) {
        let due = |since: Instant| cx.now.saturating_since(since) >= hold;
        let ready: Vec<_> = self
            .pending
            .iter()
            .filter(|(_, (since, _))| due(*since))
            .map(|(subject, (_, to))| (*subject, *to))
            .collect();
        for (subject, level) in ready {
            self.pending.remove(&subject);
            // Services, zones and the cluster count as healthy until something else is reported.
            let before = self.reported.insert(subject, level).unwrap_or(Level::Healthy);
            let of = match subject {
                Subject::Service(service) => Whole::Service(service),
                Subject::Zone(zone) => Whole::Zone(zone),
                Subject::Cluster => Whole::Cluster,
                Subject::Agent(_) | Subject::Peer(_) | Subject::Node(_) => continue,
            };
            if before != level {
                cx.record(Record::Whole { of, level });
            }
        }
    }

    /// This node does not lead: another node keeps the rollup.
    pub(crate) fn drop_rollup(&mut self) {
        self.pending.clear();
        self.reported.clear();
        self.rollup = None;
    }
}

/// The value of a reading whose rise may mean a fault. Times are on a logarithmic scale, where
/// differences are ratios and tails are short.
fn watched(reading: &Reading) -> Option<(f64, Cause)> {
    let log = |time: Duration| libm::log(time.as_secs_f64().max(1e-6));
    match *reading {
        Reading::DiskOperation(elapsed) => Some((log(elapsed), Cause::SlowDisk)),
        Reading::Latency(elapsed) | Reading::Work { ok: true, elapsed } => {
            Some((log(elapsed), Cause::Latency))
        }
        Reading::Work { ok: false, .. }
        | Reading::Probe { .. }
        | Reading::Ready(_)
        | Reading::Outcomes { .. }
        | Reading::Queue { .. }
        | Reading::Memory { .. }
        | Reading::Handles { .. }
        | Reading::DiskSpace { .. }
        | Reading::Processor { .. }
        | Reading::Clocks { .. }
        | Reading::Comparison { .. } => None,
    }
}
