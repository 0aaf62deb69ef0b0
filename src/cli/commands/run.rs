//! `hms run`: one scenario, one stack, one seed.

use std::path::{Path, PathBuf};

use clap::ValueEnum;
use hms_inputs::plausibility;
use hms_inputs::shell::quoted;
use hms_inputs::{Inputs, Paths, Texts};
use hms_lab::run::{self, Event};
use hms_machine::Seed;
use hms_sim::kernel::RunError;
use hms_trial::Detail;

use crate::built_in::{self, Kind};
use crate::failure::Failure;
use crate::input_arguments::{InputArguments, warn_of_ineffective_settings};
use crate::progress::RunBar;
use crate::summary::View;
use crate::version::build;
use crate::{cost, folders, interrupt, output, plans, summary};

const EXAMPLES: &str = "\
Examples:
  hms run quickstart
  hms run my.toml --details
  hms run lan-3-zones --seed 7 --set cluster.nodes=30
  hms run quickstart --stack envoy --out results/envoy
  hms run my.toml --stack results/NAME-evolved              the result of a search
  hms run quickstart --json --quiet | jq .objectives.availability.value

Results are a folder of Parquet tables with the inputs and a manifest. Without --out, each run gets its own folder: results/NAME-SEED, \
then results/NAME-SEED-2 and so on for other values or files. results/latest points to the newest.

The time to restore service (`restored in`) runs from the start of a fault until clients are served as before; \
`censored` means that it did not happen before the run ended.

--json prints one object:
  name, seed, seed_text, run_id, trace_hash, events, incidents, simulated_seconds, wall_seconds, out (null if it could not be written),
  objectives: { name: { value (null where the run gives nothing to measure), unit } },
  operation: { utilization, utilization_peak, faults_per_hour, outages_per_hour, degraded_time, loss_peak },
  outages: [{ start_s, end_s (null if it never ended), length_s, requests, failed, causes: [{ kind, name, at_s }] }],
  diagnosis: { mechanism, service, sentence } (null unless a known mechanism explains the outages),
  lost: [{ requests, load, service, reason, substituted, not_retried, component, parameter }] (failed requests),
  changes: { history, blame, adaptations, outages, per_hour, applied_p99 } (null where the configuration is fixed),
  slos: [{ name, limit, value, kept }] (kept: the SLO is met; times in seconds)";

/// Simulates a scenario and shows what failed and what recovered.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(flatten)]
    inputs: InputArguments,
    /// Runs the model with the settings in these files or folders, as `hms review` does.
    #[arg(long, value_name = "PATH", num_args = 1.., value_hint = clap::ValueHint::AnyPath)]
    with: Vec<PathBuf>,
    /// Runs trial N (from 0) of a plan, which is given in place of SCENARIO.
    #[arg(long, hide_short_help = true, value_name = "N", conflicts_with_all = ["stack", "seed", "overrides", "with"])]
    trial: Option<usize>,
    /// Folder for the results; default: a new one in results/.
    #[arg(long, value_name = "DIR", value_parser = folders::not_latest(), value_hint = clap::ValueHint::DirPath)]
    out: Option<PathBuf>,
    /// How much of the trace is stored.
    #[arg(long, hide_short_help = true, value_name = "DETAIL", value_enum, default_value_t = TraceDetail::Changes)]
    trace: TraceDetail,
    /// Adds built-in targets, charts, time per request and all figures to the summary.
    #[arg(long, conflicts_with = "json")]
    details: bool,
    /// Prints one JSON object instead of the summary.
    #[arg(long)]
    json: bool,
    #[arg(from_global)]
    quiet: bool,
    /// Replaces the results of another run in the folder of --out; without --out, in
    /// results/NAME-SEED.
    #[arg(long, hide_short_help = true)]
    force: bool,
}

/// How much of the trace is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum TraceDetail {
    /// State changes, suspicions and actions.
    Changes,
    /// Every message and every attempt of a call as well; costs time and space in proportion to the
    /// events.
    Full,
}

impl From<TraceDetail> for Detail {
    fn from(detail: TraceDetail) -> Detail {
        match detail {
            TraceDetail::Changes => Detail::Changes,
            TraceDetail::Full => Detail::Full,
        }
    }
}

/// Resolves the inputs, runs them, writes the folder, prints the summary.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let inputs = match arguments.trial {
        Some(number) => planned(&arguments.inputs.scenario, number, arguments.trace.into())?,
        None if plans::is_plan(&arguments.inputs.scenario) => {
            let plan = quoted(&arguments.inputs.scenario);
            return Err(Failure::Invalid(format!(
                "{plan} is a plan: name one trial with --trial, or run all with `hms sweep {plan}`"
            )));
        }
        None => load(&arguments.inputs, arguments.trace.into())?,
    };
    interrupt::listen()?;
    let file = &arguments.inputs.scenario;
    let inputs =
        hms_lab::review::with_files(inputs, file, &arguments.with, &interrupt::is_requested)?;
    let outcome = simulate(&inputs, arguments)?;
    // The summary is printed even if the results could not be written.
    if arguments.json {
        output::print_json(&outcome.to_json(&inputs))?;
    } else {
        output::print(&summary::of_simulated_run(
            inputs.scenario(),
            &outcome.trial,
            outcome.wall,
            View::from_flag(arguments.details),
        ))?;
    }
    let out = outcome.folder?;
    if !arguments.json {
        output::next(
            &format!("Results are in {}.", out.display()),
            &useful_next(&arguments.inputs.scenario, &out),
        );
    }
    Ok(())
}

/// Runs the inputs, with warnings and a bar.
fn simulate(inputs: &Inputs, arguments: &Arguments) -> Result<run::Outcome, Failure> {
    let options = run::Options {
        out: arguments.out.clone(),
        force: arguments.force,
        point_latest: true,
        build: build(),
    };
    let bar = RunBar::new(&inputs.scenario().name, arguments.quiet);
    let show = |event: Event| match event {
        Event::Expensive(expensive) => cost::report(expensive, arguments.quiet),
        Event::Started => warn(inputs, arguments.quiet),
        Event::Advanced(progress) => bar.show(progress),
        Event::Simulated => interrupt::finish(),
    };
    run::run(inputs, &options, &show, &interrupt::is_requested)
        .map_err(|error| failure(error, inputs))
}

/// Warns of inputs that are valid, but probably not what the user means.
fn warn(inputs: &Inputs, quiet: bool) {
    warn_of_ineffective_settings(inputs);
    if !quiet {
        let checks = [plausibility::too_few_hosts, plausibility::hasty_supervision];
        for warning in checks.iter().flat_map(|check| check(inputs.scenario(), inputs.stack())) {
            output::message(&format!("warning: {warning}"));
        }
    }
}

/// The commands that are useful after a run.
fn useful_next(scenario: &Path, out: &Path) -> Vec<String> {
    let mut commands = vec![format!("hms plot {}", quoted(out))];
    if scenario.is_file() {
        commands.push(format!("hms evolve {}", quoted(scenario)));
    } else if !plans::is_plan(scenario) && !Path::new("my.toml").exists() {
        commands.push(format!("hms init {} my.toml", quoted(scenario)));
    }
    commands
}

/// The inputs for the command line.
pub(crate) fn load(arguments: &InputArguments, detail: Detail) -> Result<Inputs, Failure> {
    let scenario = built_in::find(Kind::Scenario, &arguments.scenario)?;
    let stack = arguments.stack.as_deref().map(built_in::stack).transpose()?;
    let paths =
        Paths { scenario: &scenario, stack: stack.as_deref(), overrides: &arguments.overrides };
    Ok(Inputs::load(&paths, Seed(arguments.seed), detail)?)
}

/// The inputs of a trial of a plan.
fn planned(plan: &Path, number: usize, detail: Detail) -> Result<Inputs, Failure> {
    let folder = plans::open(plan)?;
    plans::note_recomputing(&folder);
    let last = folder.plan().campaign().run_count() - 1;
    let absent = || {
        Failure::Invalid(format!("--trial {number}: {} has the trials 0 to {last}", plan.display()))
    };
    let inputs = folder.plan().trial(number).ok_or_else(absent)?.inputs;
    let texts = Texts {
        scenario: inputs.scenario_text().to_owned(),
        files: inputs.files().to_vec(),
        stack: inputs.stack_text().to_owned(),
    };
    Ok(Inputs::from_texts(texts, inputs.seed(), detail)?)
}

fn failure(error: run::Error, inputs: &Inputs) -> Failure {
    match error {
        run::Error::OtherResults(_) | run::Error::Edited(_) => Failure::Invalid(error.to_string()),
        run::Error::Folder(error) => error.into(),
        run::Error::TooLarge(error) => error.into(),
        run::Error::Simulation(error) => run_failure(error, inputs),
    }
}

/// The error of a run that could not finish, with what to do about it.
pub(crate) fn run_failure(error: RunError, inputs: &Inputs) -> Failure {
    match error {
        RunError::Interrupted { events, now } => Failure::Interrupted(format!(
            "interrupted at {now} of simulated time, after {events} events; nothing was written"
        )),
        RunError::EventLimit { .. } => Failure::Failed(format!(
            "{error}. Raise the budget with --set run.events_max={}, or find out what causes so \
             many events",
            inputs.scenario().run.events_max.saturating_mul(10)
        )),
        RunError::PendingLimit { .. } => Failure::Failed(format!(
            "{error}. Raise the budget with --set run.pending_max={}, or find out which queue \
             grows",
            inputs.scenario().run.pending_max.saturating_mul(10)
        )),
        RunError::Aborted { .. } => Failure::Invalid(error.to_string()),
        RunError::TimeOverflow { .. } | RunError::ScheduledInThePast { .. } => {
            Failure::Failed(format!(
                "{error}. This is a bug in hms: please report it with the scenario and the seed"
            ))
        }
    }
}
