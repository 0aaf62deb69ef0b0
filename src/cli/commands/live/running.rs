//! `hms live`: runs the seeds, stores their results and prints them.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant as WallInstant};

use hms_inputs::Inputs;
use hms_inputs::shell::quoted;
use hms_lab::default_folders;
use hms_lab::live::{self, Capacity, Limits, LiveError, LiveRun, Measurements, Program, Replicate};
use hms_machine::{Bytes, Instant, Seed};
use hms_results::MANIFEST;
use hms_trial::{AlertRow, Detail, Progress, Unit};
use serde_json::{Value, json};

use super::alerts::AlertLines;
use super::{Arguments, Shared, comparison};
use crate::commands::run as simulated;
use crate::failure::Failure;
use crate::progress::RunBar;
use crate::summary::{View, with_unit};
use crate::version::build;
use crate::{built_in, host, interrupt, output, summary};

/// Timers or faults that are later than this, in seconds, shift the figures noticeably: a fifth of
/// the default heartbeat.
const LATE: f64 = 0.02;

impl From<LiveError> for Failure {
    fn from(error: LiveError) -> Self {
        match error {
            LiveError::Invalid(_) | LiveError::Unfit(_) => Failure::Invalid(error.to_string()),
            LiveError::Exceeded(_) | LiveError::Node(_) | LiveError::System(_) => {
                Failure::Failed(error.to_string())
            }
            LiveError::Interrupted(_) => Failure::Interrupted(error.to_string()),
        }
    }
}

impl Shared {
    pub(super) fn load(&self) -> Result<Inputs, Failure> {
        let inputs = simulated::load(&self.inputs, Detail::Changes)?;
        // The unpacked built-in files would stay if this process were killed during the run.
        drop(built_in::Cleanup);
        Ok(inputs)
    }

    fn limits(&self) -> Limits {
        Limits { processes: self.processes.into(), memory: Bytes::from_mib(self.memory) }
    }

    pub(super) fn run(&self, inputs: &Inputs) -> Result<LiveRun, Failure> {
        let program = Program::of(&host::command().map_err(LiveError::from)?);
        let bar = RunBar::new(
            &format!("{}, seed {}", inputs.scenario().name, inputs.seed().0),
            self.quiet,
        );
        let end = Instant::ZERO + inputs.scenario().run.duration;
        let tenths = |now: Instant| Instant::from_nanos(now.as_nanos() / 100_000_000 * 100_000_000);
        let watch = &mut |now| bar.watch(Progress { now: tenths(now), end, events: 0 });
        let mut lines = AlertLines::default();
        let on_alert = &mut |row: &AlertRow| {
            if !self.quiet
                && let Some(line) = lines.line(row, inputs.scenario())
            {
                bar.message(&line);
            }
        };
        let run =
            live::run_with_alerts(&live::plan(inputs), &program, &self.limits(), watch, on_alert)?;
        drop(bar);
        let late = run
            .measurements
            .timer_lateness_p99()
            .unwrap_or(0.0)
            .max(run.measurements.fault_lateness);
        if late > LATE {
            let late = with_unit(late, Unit::Seconds);
            output::message(&format!(
                "warning: this machine was busy: timers fired {late} late, which affects the \
                 figures"
            ));
        }
        Ok(run)
    }
}

/// Checks the inputs and this machine's capacity, then runs.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let Arguments { shared, compare, out, details, dry_run } = arguments;
    let inputs = shared.load()?;
    let seeds: Vec<_> = (0..compare.unwrap_or(1))
        .map(|index| inputs.with_seed(Seed(inputs.seed().0.wrapping_add(index))))
        .collect();
    let capacity = Capacity::measure();
    seeds
        .iter()
        .try_for_each(|inputs| live::check(&live::plan(inputs), &shared.limits(), &capacity))?;
    match out {
        Some(out) if out.join(MANIFEST).is_file() && !shared.force => {
            let out = out.display();
            return Err(Failure::Invalid(format!(
                "{out} holds results: choose another folder with --out, or replace them with \
                 --force"
            )));
        }
        Some(out) => hms_results::check_place(out)?,
        None => hms_results::check_writable(&default_folders::first(&inputs.scenario().name))?,
    }
    if *dry_run {
        let time = inputs.scenario().run.duration * seeds.len() as u64;
        return output::print(&format!(
            "{} can run live here, and takes {time}.\n",
            inputs.scenario().name
        ));
    }
    interrupt::listen()?;
    if compare.is_some() {
        compare_seeds(shared, &seeds)
    } else {
        run_once(shared, &inputs, out.as_deref(), View::from_flag(*details))
    }
}

fn run_once(
    shared: &Shared,
    inputs: &Inputs,
    out: Option<&Path>,
    view: View,
) -> Result<(), Failure> {
    let began = WallInstant::now();
    let run = shared.run(inputs)?;
    interrupt::finish();
    let (report, written) = store(inputs, &run, began.elapsed(), out);
    // The summary is printed even if the results could not be written.
    if shared.json {
        output::print_json(&report)?;
    } else {
        output::print(&format!(
            "{}\n{}\n",
            summary::of_live_run(inputs.scenario(), &run.outcome, view),
            machine_summary(&run.measurements)
        ))?;
    }
    let out = written?;
    if !shared.json {
        output::next(
            &format!("Results are in {}.", out.display()),
            &[format!("hms plot {}", quoted(&out))],
        );
    }
    Ok(())
}

/// After a failure or an interrupt, the seeds that have ended are still compared.
fn compare_seeds(shared: &Shared, seeds: &[Inputs]) -> Result<(), Failure> {
    let mut replicates = Vec::new();
    let mut reports = Vec::new();
    let mut lines = String::new();
    let simulate = |inputs: &Inputs| {
        inputs
            .trial()
            .run_watched(&mut |_| !interrupt::is_requested())
            .map_err(|error| simulated::run_failure(error, inputs))
    };
    let ended = seeds.iter().try_for_each(|inputs| {
        let simulated = simulate(inputs)?;
        let began = WallInstant::now();
        let run = shared.run(inputs)?;
        let (report, written) = store(inputs, &run, began.elapsed(), None);
        let calibrated =
            simulate(&live::calibrated(inputs, &run.measurements.settings(inputs.scenario()))?)?;
        reports.push(report);
        replicates.push(Replicate { simulated, live: run.outcome, calibrated });
        lines += &format!("{}: {}\n", written?.display(), machine_summary(&run.measurements));
        Ok(())
    });
    let scenario = seeds[0].scenario();
    let figures = live::compare(&replicates, scenario.run.duration);
    match replicates.len() {
        0 => {}
        _ if shared.json => output::print_json(&json!({ "runs": reports, "figures": figures }))?,
        count => output::print(&format!(
            "{}  {count} seeds, simulated and live\n\n{}\n{lines}",
            scenario.name,
            comparison::table(&figures)
        ))?,
    }
    ended
}

/// Writes the results, and returns the object of `--json` with their folder.
fn store(
    inputs: &Inputs,
    run: &LiveRun,
    wall: Duration,
    out: Option<&Path>,
) -> (Value, Result<PathBuf, Failure>) {
    let LiveRun { outcome, measurements } = run;
    let inputs = inputs.of_live_run(&outcome.hash.to_string());
    let written = match out {
        Some(out) => hms_results::write(out, &inputs, outcome, &build())
            .map(|_| out.to_owned())
            .map_err(Failure::from),
        None => default_folders::write(&inputs, outcome, &build()).map_err(Failure::from),
    };
    written.iter().for_each(|out| default_folders::point_latest(out));
    let mut report = hms_lab::run::to_json(&inputs, outcome, wall, written.as_deref().ok());
    report["live"] = json!({
        "cpu_per_node": measurements.cpu_per_node(),
        "core_wait": measurements.core_wait_mean(),
        "timer_lateness_p99": measurements.timer_lateness_p99(),
        "fault_lateness": measurements.fault_lateness,
    });
    (report, written)
}

fn machine_summary(measurements: &Measurements) -> String {
    let shown = |value: Option<f64>, unit| {
        value.map_or_else(|| "–".to_owned(), |value| with_unit(value, unit))
    };
    let cpu = shown(measurements.cpu_per_node(), Unit::Ratio);
    let late = shown(measurements.timer_lateness_p99(), Unit::Seconds);
    let wait = shown(measurements.core_wait_mean(), Unit::Seconds);
    format!(
        "A node used {cpu} of a core. Timers fired {late} late (p99). A request waited {wait} for \
         a core."
    )
}
