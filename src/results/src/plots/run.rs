//! The data that charts show of a run, read from its tables.

use hms_inputs::Inputs;
use hms_machine::format::{counted, percent};
use hms_machine::sort::SharedSort;
use hms_trial::{Outcome, SeriesRow, Trial, fault_label};
use polars::prelude::DataFrame;

use crate::{Results, ResultsError, Table, frame};

/// A run, as far as pictures show it. Times are seconds since its start.
#[derive(Clone, Debug, PartialEq)]
pub struct Run {
    /// Name of the scenario.
    pub scenario: String,
    /// Its seed.
    pub seed: u64,
    /// Its length.
    pub length: f64,
    /// Until then the cluster warms up: objectives do not count it.
    pub warmup: f64,
    /// Faults that began, in order of their beginning.
    pub faults: Vec<Fault>,
    /// The series.
    pub intervals: Vec<Interval>,
    /// Latencies.
    pub curves: Vec<Curve>,
    /// Successful requests over those made, where there were any.
    pub availability: Option<f64>,
    /// Pushes and plans, in order of time.
    pub changes: Vec<Change>,
    /// The actions of a controller, in order of time.
    pub actions: Vec<Change>,
    /// What it has seen of each service; empty without a controller.
    pub controlled: Vec<ControlledService>,
    /// The series of the same seed without the optimizer; empty before [`Run::add_control`].
    pub control: Vec<Interval>,
}

/// What a controller has seen of a service.
#[derive(Clone, Debug, PartialEq)]
pub struct ControlledService {
    /// Its name.
    pub name: String,
    /// Whether clients send their requests to it.
    pub is_entry: bool,
    /// In order of time.
    pub periods: Vec<Period>,
}

/// A period of a controller, for one service.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Period {
    /// Its beginning.
    pub from: f64,
    /// Its end.
    pub to: f64,
    /// Calls per second.
    pub rate: f64,
    /// Their mean latency, s; zero if none ended.
    pub latency: f64,
    /// The replicas that were wanted.
    pub replicas: f64,
    /// Those that were ready at its end.
    pub ready: f64,
    /// The dimmer, if the service has one.
    pub dimmer: Option<f64>,
}

/// A push, a plan of the optimizer, or an action of a controller.
#[derive(Clone, Debug, PartialEq)]
pub struct Change {
    /// When it was pushed or planned.
    pub at: f64,
    /// Whether the optimizer made it, and no operator.
    pub is_learned: bool,
    /// The name of its last step.
    pub state: String,
    /// What it changes, and why.
    pub reason: String,
    /// Of one that stayed: when all nodes had it.
    pub applied: Option<f64>,
}

impl Change {
    /// Whether it is more than a plan that has found nothing.
    pub fn was_tried(&self) -> bool {
        !matches!(self.state.as_str(), "" | "planning" | "kept")
    }
}

/// A fault, its detection and its recovery.
#[derive(Clone, Debug, PartialEq)]
pub struct Fault {
    /// The name that its rule was given, or else its kind.
    pub kind: String,
    /// What it affected.
    pub victims: String,
    /// When it began.
    pub start: f64,
    /// When it ended; none if it lasts beyond the run; equal to the start for a momentary fault.
    pub end: Option<f64>,
    /// When a node detected it first.
    pub noticed: Option<f64>,
    /// When its effects were gone.
    pub recovered: Option<f64>,
    /// Its time to restore service; none in older results.
    pub restore: Option<f64>,
}

/// What happened in an interval.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Interval {
    /// Its beginning.
    pub from: f64,
    /// Its end.
    pub to: f64,
    /// Requests that succeeded in time without a fallback response.
    pub succeeded: f64,
    /// Requests that succeeded in time with a fallback response.
    pub degraded: f64,
    /// Requests that failed.
    pub failed: f64,
    /// Median latency, s.
    pub latency_p50: Option<f64>,
    /// 99th percentile, s.
    pub latency_p99: Option<f64>,
}

/// A histogram of latencies.
#[derive(Clone, Debug, PartialEq)]
pub struct Curve {
    /// The load.
    pub load: String,
    /// Whether it holds only those that succeeded in time; otherwise all that ended.
    pub succeeded: bool,
    /// Upper end (s) and count of each bucket that is not empty, ascending.
    pub buckets: Vec<(f64, u64)>,
}

impl Run {
    /// Reads the tables of a folder.
    ///
    /// # Errors
    /// [`ResultsError::Table`] and [`ResultsError::Io`].
    pub fn read(results: &Results) -> Result<Run, ResultsError> {
        let scenario: toml::Table = results.manifest().scenario_text.parse().unwrap_or_default();
        let written =
            scenario.get("run").and_then(|run| run.get("warmup")).and_then(toml::Value::as_str);
        let warmup =
            written.and_then(|text| hms_scenario::parse_time(text).ok()).unwrap_or_default();
        let mut run = Run::from_tables(&|table| results.table(table))?;
        run.warmup = warmup.as_secs_f64();
        if results.has(Table::Changes) {
            (run.actions, run.changes) = changes(&results.table(Table::Changes)?);
        }
        if results.has(Table::Control) {
            run.controlled = controlled(&results.table(Table::Control)?);
        }
        Ok(run)
    }

    /// Takes the tables of a run that was not written.
    pub fn of(inputs: &Inputs, outcome: &Outcome) -> Run {
        let made = Run::from_tables(&|table| Ok(frame(table, inputs, outcome)));
        let made = made.expect("frames that were just made have their columns");
        let (actions, changes) = changes(&frame(Table::Changes, inputs, outcome));
        let controlled = controlled(&frame(Table::Control, inputs, outcome));
        let warmup = inputs.scenario().run.warmup.as_secs_f64();
        Run { warmup, changes, actions, controlled, ..made }
    }

    /// Simulates the `trial` of this run without its optimizer, if it has one.
    pub fn add_control(&mut self, trial: &Trial) {
        if !trial.stack.optimizer.enabled {
            return;
        }
        // A control that exceeds the limits of a run is left out of the picture.
        let Ok(control) = trial.without_optimizer().run() else { return };

        let mut from = 0.0;
        let interval = |row: &SeriesRow| Interval {
            from: std::mem::replace(&mut from, row.at.as_secs_f64()),
            to: row.at.as_secs_f64(),
            succeeded: (row.requests.ended() - row.requests.failed) as f64,
            degraded: 0.0,
            failed: row.requests.failed as f64,
            latency_p50: None,
            latency_p99: None,
        };
        self.control = control.recorder.series.iter().map(interval).collect();
    }

    fn from_tables(
        table: &dyn Fn(Table) -> Result<DataFrame, ResultsError>,
    ) -> Result<Run, ResultsError> {
        let runs = table(Table::Runs)?;
        let mut faults = faults(&table(Table::Incidents)?);
        faults.shared_sort_by(|one, other| one.start.total_cmp(&other.start));
        Ok(Run {
            scenario: texts(&runs, "scenario").pop().unwrap_or_default(),
            seed: runs
                .column("seed")
                .and_then(|column| column.u64())
                .expect(CHECKED)
                .first()
                .unwrap_or_default(),
            length: seconds(&runs, "simulated_ns").pop().flatten().unwrap_or_default(),
            warmup: 0.0,
            faults,
            intervals: intervals(&table(Table::Series)?),
            curves: curves(&table(Table::Latencies)?),
            availability: floats(&runs, "availability").pop().flatten(),
            changes: Vec::new(),
            actions: Vec::new(),
            controlled: Vec::new(),
            control: Vec::new(),
        })
    }

    /// The line below the title of every chart.
    pub(super) fn subtitle(&self) -> String {
        let length = match self.length {
            length if length < 300.0 => format!("{length:.0} s"),
            length if length < 3.0 * 3600.0 => format!("{:.0} min", length / 60.0),
            length if length < 4.0 * 86_400.0 => format!("{:.0} h", length / 3600.0),
            length => format!("{:.0} days", length / 86_400.0),
        };
        let faults = counted(self.faults.len(), "fault");
        let succeeded =
            self.availability.map(|share| format!(", {} of requests succeeded", percent(share, 2)));
        format!("seed {}, {length} simulated, {faults}{}", self.seed, succeeded.unwrap_or_default())
    }

    /// The series in at most `most` intervals: counts are added up, of latencies the largest is
    /// kept.
    pub(super) fn folded(&self, most: usize) -> Vec<Interval> {
        folded(&self.intervals, most)
    }
}

/// See [`Run::folded`].
pub(super) fn folded(intervals: &[Interval], most: usize) -> Vec<Interval> {
    let size = intervals.len().div_ceil(most).max(1);
    let larger =
        |one: Option<f64>, other: Option<f64>| one.into_iter().chain(other).reduce(f64::max);
    let join = |one: Interval, other: &Interval| Interval {
        from: one.from,
        to: other.to,
        succeeded: one.succeeded + other.succeeded,
        degraded: one.degraded + other.degraded,
        failed: one.failed + other.failed,
        latency_p50: larger(one.latency_p50, other.latency_p50),
        latency_p99: larger(one.latency_p99, other.latency_p99),
    };
    intervals.chunks(size).map(|part| part[1..].iter().fold(part[0], join)).collect()
}

impl Interval {
    /// Requests that succeeded in time, including fallback responses.
    pub(super) fn succeeded(&self) -> f64 {
        self.succeeded + self.degraded
    }

    /// Requests that ended.
    pub(super) fn ended(&self) -> f64 {
        self.succeeded() + self.failed
    }
}

fn faults(incidents: &DataFrame) -> Vec<Fault> {
    let (start, end) = (seconds(incidents, "start_ns"), seconds(incidents, "end_ns"));
    let (noticed, recovered) =
        (seconds(incidents, "detected_ns"), seconds(incidents, "recovered_ns"));
    let (kinds, victims) = (texts(incidents, "kind"), texts(incidents, "victims"));
    let restore = floats(incidents, "restore_s");
    let labels = kinds.iter().zip(texts(incidents, "name")).map(|(kind, name)| {
        match fault_label(&name, kind) {
            // Names stay as they were written.
            label if label == kind => kind.replace('_', " "),
            label => label.to_owned(),
        }
    });
    let rows = labels.zip(victims).enumerate();
    rows.map(|(row, (kind, victims))| Fault {
        kind,
        victims,
        start: start[row].unwrap_or_default(),
        end: hms_trial::shown_end(&kinds[row], end[row], recovered[row]),
        noticed: noticed[row],
        recovered: recovered[row],
        restore: restore[row],
    })
    .collect()
}

fn controlled(table: &DataFrame) -> Vec<ControlledService> {
    let [ends, rates, latencies, dimmers] =
        ["time_s", "rate", "latency_s", "dimmer"].map(|column| floats(table, column));
    let [replicas, ready] = ["replicas", "ready"].map(|column| integers(table, column));
    // Each period has a row for every service, in the same order.
    let count = ends.iter().take_while(|end| **end == ends[0]).count();
    let period = |row: usize| Period {
        from: row.checked_sub(count).and_then(|before| ends[before]).unwrap_or_default(),
        to: ends[row].unwrap_or_default(),
        rate: rates[row].unwrap_or_default(),
        latency: latencies[row].unwrap_or_default(),
        replicas: replicas[row].unwrap_or_default() as f64,
        ready: ready[row].unwrap_or_default() as f64,
        dimmer: dimmers[row],
    };
    let names = texts(table, "service").into_iter().take(count).enumerate();
    let periods = |first| (first..ends.len()).step_by(count).map(period).collect();
    let entries = table.column("entry").and_then(|column| column.bool()).expect(CHECKED);
    let service = |(first, name)| {
        let is_entry = entries.get(first) == Some(true);
        ControlledService { name, is_entry, periods: periods(first) }
    };
    names.map(service).collect()
}

/// The actions of a controller, and all other changes.
fn changes(table: &DataFrame) -> (Vec<Change>, Vec<Change>) {
    let (times, applied) = (seconds(table, "time_ns"), floats(table, "applied_s"));
    let names = texts(table, "name");
    let rows = texts(table, "state").into_iter().zip(texts(table, "reason")).enumerate();
    let change = |(row, (state, reason)): (usize, (String, String))| Change {
        at: times[row].unwrap_or_default(),
        is_learned: names[row] == "optimizer",
        state,
        reason,
        applied: applied[row],
    };
    rows.map(change).partition(|change| change.state == crate::run_folder::SET)
}

fn intervals(series: &DataFrame) -> Vec<Interval> {
    let ends = seconds(series, "time_ns");
    let [succeeded, degraded, failed] =
        ["succeeded", "degraded", "failed"].map(|column| integers(series, column));
    let (p50, p99) = (floats(series, "latency_p50_s"), floats(series, "latency_p99_s"));
    let mut from = 0.0;
    let rows = ends.into_iter().enumerate().map(|(row, end)| {
        let to = end.unwrap_or_default();
        let count = |column: &[Option<i64>]| column[row].unwrap_or_default() as f64;
        let interval = Interval {
            from,
            to,
            succeeded: count(&succeeded),
            degraded: count(&degraded),
            failed: count(&failed),
            latency_p50: p50[row],
            latency_p99: p99[row],
        };
        from = to;
        interval
    });
    rows.filter(|interval| interval.to > interval.from).collect()
}

fn curves(latencies: &DataFrame) -> Vec<Curve> {
    let (loads, requests) = (texts(latencies, "load"), texts(latencies, "requests"));
    let (ends, counts) = (floats(latencies, "latency_s"), integers(latencies, "count"));
    let mut curves: Vec<Curve> = Vec::new();
    for (row, (load, requests)) in loads.into_iter().zip(requests).enumerate() {
        let succeeded = requests == "answered";
        let bucket =
            (ends[row].unwrap_or_default(), counts[row].unwrap_or_default().unsigned_abs());
        match curves.last_mut().filter(|curve| curve.load == load && curve.succeeded == succeeded) {
            Some(curve) => curve.buckets.push(bucket),
            None => curves.push(Curve { load, succeeded, buckets: vec![bucket] }),
        }
    }
    curves
}

/// Why the columns below are there: the schema was checked when the table was read.
const CHECKED: &str = "a table that was read has its documented columns";

fn integers(frame: &DataFrame, name: &str) -> Vec<Option<i64>> {
    frame.column(name).and_then(|column| column.i64()).expect(CHECKED).iter().collect()
}

fn floats(frame: &DataFrame, name: &str) -> Vec<Option<f64>> {
    frame.column(name).and_then(|column| column.f64()).expect(CHECKED).iter().collect()
}

/// A column of nanoseconds.
fn seconds(frame: &DataFrame, name: &str) -> Vec<Option<f64>> {
    integers(frame, name).into_iter().map(|value| value.map(|nanos| nanos as f64 / 1e9)).collect()
}

fn texts(frame: &DataFrame, name: &str) -> Vec<String> {
    let texts = frame.column(name).and_then(|column| column.str()).expect(CHECKED);
    texts.iter().map(|text| text.unwrap_or_default().to_owned()).collect()
}
