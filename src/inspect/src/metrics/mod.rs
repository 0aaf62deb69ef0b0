//! The metrics of a run: what its nodes counted, read once and then queried for any instant.
//!
//! **Contract.** Reading changes no event of the run. Where its stack has metrics off, the nodes
//! count passively (`metrics.passive`).
//!
//! Counters continue over restarts, but lose what a node counted since its last scrape. While a
//! node is unreachable, `hms_up` and its gauges are 0. Gauges need `checks` or `state`. Each series
//! gets a trend (least squares), a period (autocorrelation of at least 0.5, over 40 points and
//! three repetitions) and, with `--correlate`, Pearson's correlation.

mod scraper;
mod series;
#[cfg(test)]
mod tests;

use std::path::Path;

use hms_inputs::{InputError, Inputs};
use hms_machine::{Duration, Instant};
use hms_metrics::query::Steps;
use hms_metrics::store::Settings;
use hms_metrics::{Kind, Registry, Store, exposition};
use hms_results::replay::{Watch, stored_inputs};
use hms_results::{Build, ResultsError};
use hms_sim::kernel::{Limits, RunError};
use hms_stack::metrics::Metric;
use hms_trial::{ClusterSimulation, Progress, Trial, stepping};
use serde::Serialize;
use thiserror::Error;

use crate::session::Session;
use scraper::{Scraper, UP};

pub use hms_metrics::exposition::Format as TextFormat;
pub use hms_metrics::{Query, QueryError};
pub use series::{NamedSeries, sheet};

/// Readings of a long run if no step is given.
const READINGS_USUAL: u64 = 2_000;
/// Most readings of a run: 90 days at 15 s are half as many.
const READINGS_MAX: u64 = 1_000_000;
/// Most points of a series in a result.
const POINTS_MAX: u64 = 10_000;

/// When the nodes are read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sampling {
    /// Time between readings. By default a second, or as many as give 2,000 readings.
    pub step: Option<Duration>,
    /// The last reading; by default the end of the run.
    pub until: Option<Instant>,
}

/// Why the metrics of a run cannot be read.
#[derive(Debug, Error)]
pub enum MetricsError {
    /// The folder cannot be read.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// Its inputs are not accepted.
    #[error(transparent)]
    Inputs(#[from] InputError),
    /// The run failed or was stopped.
    #[error(transparent)]
    Run(#[from] RunError),
    /// An instant outside the run.
    #[error("the run ends at {0}: choose a time up to then")]
    AfterEnd(Instant),
    /// Too many readings.
    #[error("a run is read at most {READINGS_MAX} times: choose a step of at least {0}")]
    Step(Duration),
    /// Too many series.
    #[error("the nodes have more than {} series: use a smaller cluster", Settings::default().series_max)]
    Series,
    /// Real processes have made the run.
    #[error(
        "a live run has no metrics to query: `hms run` simulates the scenario.toml in its folder"
    )]
    Live,
}

/// A metric that queries can name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Listed {
    /// Its name.
    pub name: &'static str,
    /// Counter, gauge or histogram.
    pub kind: String,
    /// How many series it has in this run.
    pub series: usize,
    /// What it measures.
    pub help: &'static str,
}

/// The metrics of all nodes over a run. Series have the labels `node`, `role` (`host` or `edge`)
/// and `zone`; times are true ones.
#[derive(Clone, Debug)]
pub struct RunMetrics {
    registry: Registry,
    store: Store,
    steps: Steps,
    recomputed_from: Option<Build>,
}

impl RunMetrics {
    /// Runs a trial and reads its nodes.
    pub fn of_run(
        inputs: &Inputs,
        sampling: Sampling,
        watch: &mut Watch<'_>,
    ) -> Result<RunMetrics, MetricsError> {
        let trial = counting(inputs);
        read(&trial, &mut trial.simulation(), sampling, watch)
    }

    /// Simulates the inputs of a stored run. See [`RunMetrics::recomputed_from`] for whether that
    /// gave the stored run.
    pub fn of_folder(
        folder: &Path,
        sampling: Sampling,
        watch: &mut Watch<'_>,
    ) -> Result<RunMetrics, MetricsError> {
        let results = hms_results::read(folder)?;
        let manifest = results.manifest();
        if manifest.live {
            return Err(MetricsError::Live);
        }
        let inputs = stored_inputs(&results)?;
        let trial = counting(&inputs);
        let mut simulation = trial.simulation();
        let metrics = read(&trial, &mut simulation, sampling, watch)?;
        let is_same = if metrics.end() == trial.limits().until {
            simulation.hash().to_string() == manifest.trace_hash
        } else {
            // No stored hash covers the events after the last whole chunk. Between two releases,
            // the run id shows a change of the stack's parameters.
            manifest.hms_version == Build::default().version
                && manifest.run_id == inputs.run_id()
                && results.chunk_hashes()?.starts_with(simulation.chunk_hashes())
        };
        Ok(RunMetrics { recomputed_from: (!is_same).then(|| manifest.build()), ..metrics })
    }

    /// The program that made the stored run, if the current model may have given other events.
    pub fn recomputed_from(&self) -> Option<&Build> {
        self.recomputed_from.as_ref()
    }

    /// Reads the run of a session from its first instant on, so that of a fork from where it parts.
    /// The session is left at that instant.
    pub fn of_session(
        session: &mut Session,
        watch: &mut Watch<'_>,
    ) -> Result<RunMetrics, MetricsError> {
        let trial = counting(session.inputs());
        let mut simulation = stepping::copy(session.seek(session.begins())?);
        if trial.stack != *session.inputs().stack() {
            hms_trial::control::reconfigure(&mut simulation, trial.stack.clone());
        }
        read(&trial, &mut simulation, Sampling::default(), watch)
    }

    /// The result of a query at each reading up to `until`; of more than 10,000 readings, at every
    /// second, third … one.
    ///
    /// # Errors
    /// [`QueryError`], with the column of the mistake.
    pub fn query(&self, text: &str, until: Instant) -> Result<Vec<NamedSeries>, QueryError> {
        let to = until.min(self.end());
        let span = to.saturating_since(self.steps.from).as_nanos();
        let step =
            self.steps.step * (span / self.steps.step.as_nanos()).div_ceil(POINTS_MAX).max(1);
        let from = Instant::from_nanos(to.as_nanos() - span + span % step.as_nanos());
        let curves = Query::parse(text)?.over(&self.store, Steps { from, to, step })?;
        Ok(curves.into_iter().map(|curve| NamedSeries::new(curve, text)).collect())
    }

    /// Every series. A histogram gives `NAME:p50` and `NAME:p99`, the percentiles of each step.
    pub fn all(&self) -> Vec<NamedSeries> {
        let ask = |text: &str| {
            self.query(text, self.end()).expect("the query fits the kind of the metric")
        };
        let mut all = Vec::new();
        for (name, kind, _) in known() {
            if kind != Kind::Histogram {
                all.extend(ask(name));
                continue;
            }
            for percent in [50, 99] {
                let millis = self.steps.step.as_nanos() / 1_000_000;
                for NamedSeries { mut curve, .. } in
                    ask(&format!("quantile_over_time(0.{percent}, {name}[{millis}ms])"))
                {
                    curve.name = format!("{name}:p{percent}");
                    all.push(NamedSeries::new(curve, ""));
                }
            }
        }
        all
    }

    /// The metrics that there are.
    pub fn list(&self) -> Vec<Listed> {
        let series = |name: &str| self.store.list().filter(|(key, _)| key.name() == name).count();
        known()
            .map(|(name, kind, help)| Listed {
                name,
                kind: kind.to_string(),
                series: series(name),
                help,
            })
            .collect()
    }

    /// All values at the last reading, as a page that monitoring systems read. In OpenMetrics they
    /// have the time of that reading, without which Prometheus cannot import them. The older format
    /// has no times, which the Pushgateway would reject.
    pub fn page(&self, format: TextFormat) -> String {
        match format {
            TextFormat::OpenMetrics => exposition::write_openmetrics_at(&self.registry, self.end()),
            TextFormat::Prometheus => exposition::write(&self.registry, format),
        }
    }

    /// The time of the last reading.
    pub fn end(&self) -> Instant {
        self.steps.to
    }

    /// The time between readings.
    pub fn step(&self) -> Duration {
        self.steps.step
    }

    /// Size of a snapshot of the store, with names and checksums.
    pub fn bytes(&self) -> usize {
        self.store.clone().snapshot().len()
    }
}

/// Name, kind and meaning of every metric.
fn known() -> impl Iterator<Item = (&'static str, Kind, &'static str)> {
    Metric::ALL.iter().map(|metric| (metric.name(), metric.kind(), metric.help())).chain([(
        UP.0,
        Kind::Gauge,
        UP.1,
    )])
}

/// The same trial, in which the nodes count.
fn counting(inputs: &Inputs) -> Trial {
    let mut trial = inputs.trial();
    let metrics = &mut trial.stack.metrics;
    metrics.passive |= !metrics.enabled;
    metrics.enabled = true;
    trial
}

fn steps(from: Instant, end: Instant, sampling: Sampling) -> Result<Steps, MetricsError> {
    let to = sampling.until.unwrap_or(end);
    if to > end {
        return Err(MetricsError::AfterEnd(end));
    }
    let span = to.saturating_since(from).as_nanos();
    let least = Duration::from_millis(span.div_ceil(READINGS_MAX * 1_000_000).max(1));
    let step = sampling
        .step
        .unwrap_or(Duration::from_secs(span.div_ceil(READINGS_USUAL * 1_000_000_000).max(1)));
    if step < least {
        return Err(MetricsError::Step(least));
    }
    Ok(Steps { from, to, step: step.min(Duration::from_nanos(span).max(least)) })
}

fn read(
    trial: &Trial,
    simulation: &mut ClusterSimulation,
    sampling: Sampling,
    watch: &mut Watch<'_>,
) -> Result<RunMetrics, MetricsError> {
    let limits = trial.limits();
    let steps = steps(simulation.now(), limits.until, sampling)?;
    let mut scraper = Scraper::new(simulation, trial.stack.metrics.precision(), steps.step);
    let mut stops = |now, events| !watch(Progress { now, end: steps.to, events });
    let next = |at: &Instant| (*at < steps.to).then(|| at.saturating_add(steps.step).min(steps.to));
    for until in std::iter::successors(Some(steps.from), next) {
        if stops(until, simulation.events()) {
            return Err(RunError::Interrupted {
                events: simulation.events(),
                now: simulation.now(),
            }
            .into());
        }
        stepping::run_interruptible(simulation, &Limits { until, ..limits }, &mut stops)?;
        if !scraper.scrape(simulation, until) {
            return Err(MetricsError::Series);
        }
    }
    Ok(RunMetrics {
        registry: scraper.registry,
        store: scraper.store,
        steps,
        recomputed_from: None,
    })
}
