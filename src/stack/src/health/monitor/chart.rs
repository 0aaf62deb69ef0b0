//! Keeps the history of a node's readings, and finds anomalies in them: more errors than usual,
//! a rise in latency, and slow leaks. An anomaly is reported and never acted upon.

use hms_machine::{Cause, Duration, Instant};

use super::Monitoring;
use crate::collections::VecMap;
use crate::health::anomaly::{AnomalyConfiguration, AnomalyDetector};
use crate::health::checks::{Reading, ReadingKind, Subject, SubjectKey};
use crate::health::sequential_test::{Event, SequentialTest, Weights};
use crate::health::{PredictionConfiguration, Predictor};
use crate::metrics::History;

/// How long after an anomaly a series counts as unusual.
pub(super) const UNUSUAL: Duration = Duration::from_secs(5);
/// Most requests of one reading that are fed to the test, one by one.
const OUTCOMES_MAX: u64 = 200;
/// Weight of the newest value in the mean by which rises are told from falls.
const WEIGHT: f64 = 0.1;

/// History and anomalies of one node.
#[derive(Clone, Debug, Default)]
pub(crate) struct Chart {
    pub(super) history: Option<History<(Subject, ReadingKind)>>,
    watched: VecMap<(SubjectKey, ReadingKind), Watched>,
    slow: VecMap<(SubjectKey, ReadingKind), Slow>,
    /// Weights of the test whether more requests fail than usual; `None` if it is off.
    error_weights: Option<Weights>,
    errors: VecMap<SubjectKey, SequentialTest>,
    disk_errors: Unusual,
}

/// A series that is watched for anomalies.
#[derive(Clone, Debug)]
struct Watched {
    detector: AnomalyDetector,
    mean: f64,
    rises: Unusual,
}

/// Until when a series counts as unusual.
#[derive(Clone, Copy, Debug, Default)]
struct Unusual(Option<Instant>);

impl Unusual {
    /// Takes a value. Returns whether the series is unusual, if that has changed.
    fn observe(&mut self, is_anomaly: bool, now: Instant) -> Option<bool> {
        if is_anomaly {
            self.0.replace(now.saturating_add(UNUSUAL)).is_none().then_some(true)
        } else {
            self.0.take_if(|until| *until <= now).map(|_| false)
        }
    }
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

fn error_weights(anomaly: &AnomalyConfiguration) -> Weights {
    Weights::new(anomaly.error_usual, anomaly.error_bad, anomaly.error_confidence, Duration::ZERO)
}

impl Chart {
    pub(crate) fn new(configuration: &Monitoring) -> Self {
        let Monitoring { history, anomaly, .. } = configuration;
        Chart {
            error_weights: anomaly.enabled.then(|| error_weights(anomaly)),
            history: history.enabled.then(|| History::new(history.retention())),
            ..Chart::default()
        }
    }

    /// Takes other parameters for the test of errors, if that is on.
    pub(crate) fn reconfigure(&mut self, anomaly: &AnomalyConfiguration) {
        self.error_weights = self.error_weights.map(|_| error_weights(anomaly));
    }

    /// Takes a reading of this node, of an agent on it, or of one that is called from here.
    pub(crate) fn read(
        &mut self,
        subject: Subject,
        reading: &Reading,
        configuration: &Monitoring,
        now: Instant,
    ) -> Option<Anomaly> {
        if !matches!(subject, Subject::Peer(_))
            && let Some(history) = &mut self.history
            && let Some(value) = reading.value()
        {
            history.record((subject, reading.kind()), value, now);
        }
        let Monitoring { anomaly, standard, .. } = configuration;
        let series = (subject.key(), reading.kind());
        let (elapsed, cause) = match (subject, *reading) {
            (Subject::Agent(_) | Subject::Peer(_), Reading::Outcomes { ok, errors }) => {
                return self.requests(subject, ok, errors, now);
            }
            // A healthy disk fails no operation in months, so a single one is an anomaly.
            (Subject::Node(_), Reading::Outcomes { errors, .. }) if anomaly.enabled => {
                let unusual = self.disk_errors.observe(errors > 0, now)?;
                return Some(Anomaly { subject, cause: Cause::DiskErrors, unusual });
            }
            (_, Reading::Work { ok, elapsed }) => {
                let errors = self.requests(subject, u64::from(ok), u64::from(!ok), now);
                if errors.is_some() || !ok {
                    return errors;
                }
                (elapsed, Cause::Latency)
            }
            (_, Reading::Latency(elapsed)) => (elapsed, Cause::Latency),
            (_, Reading::DiskOperation(elapsed)) => (elapsed, Cause::SlowDisk),
            _ => return self.leak(subject, reading, &standard.prediction, now),
        };
        if !anomaly.enabled {
            return None;
        }
        // On a logarithmic scale, differences are ratios and tails are short.
        let value = libm::log(elapsed.as_secs_f64().max(1e-6));
        let watched = self.watched.get_or_insert_with(series, || Watched {
            detector: AnomalyDetector::new(anomaly),
            mean: value,
            rises: Unusual::default(),
        });
        // A value below the usual one is no fault.
        let rose = watched.detector.observe(value, now).is_some() && value > watched.mean;
        watched.mean += WEIGHT * (value - watched.mean);
        Some(Anomaly { subject, cause, unusual: watched.rises.observe(rose, now)? })
    }

    /// Takes requests that ended; returns a change of whether more of them fail than usual. The
    /// test runs per request, so that it reports as soon as there is enough evidence.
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
        prediction: &PredictionConfiguration,
        now: Instant,
    ) -> Option<Anomaly> {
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
}
