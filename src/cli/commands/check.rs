//! `hms check`: reports whether files are correct, and where they are wrong; or whether a scenario
//! behaves as traces do.

use std::path::{Path, PathBuf};

use hms_inputs::effects::warnings;
use hms_inputs::input_files::{FileKind, parse_stack, read};
use hms_inputs::plausibility;
use hms_inputs::shell::quoted;
use hms_inputs::{Inputs, Paths};
use hms_lab::model_check::{Error, Verdict};
use hms_lab::{default_folders, import};
use hms_machine::Seed;
use hms_machine::format::counted;
use hms_results::plots::Format;
use hms_stack::Configuration;
use hms_study::campaign;
use hms_trial::Detail;

use super::run::run_failure;
use crate::built_in::{self, Kind};
use crate::failure::Failure;
use crate::style::{Style, paint};
use crate::{interrupt, model_check, output};

const EXAMPLES: &str = "\
Examples:
  hms check my.toml
  hms check my.toml my-stack.toml my-campaign.toml
  hms check my.toml --against traces.json

The content of a file decides whether it is a scenario, a stack configuration or a campaign. Files that it refers to are read as well.

Warnings point out settings that are valid but cannot work: a timeout below the round trip, replicas that do not fit into memory, load above capacity, \
parameters that have no effect, pushes that every run refuses, routes that no alert can match. They do not change the exit code.

--against runs a scenario without its faults, and shows simulated beside measured figures. The model matches if, end to end, rate, p50, p95 and errors \
are within 20 %, and its services and calls are those of the traces. \
The exit code is 7 if it differs, and 5 if the traces have fewer than 100 requests. --json prints one object:
  scenario, verdict (matches, differs, too_few_traces), tolerance, runs, plot,
  calls: [{ from, to, differs, measured, simulated }] (for each request from outside),
  end_to_end, services: [{ name, differs, measured, simulated: { requests, rate, p50, p95, p99, errors } }] (times in seconds)";

/// Checks files without running them, or a scenario against traces.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Scenarios, stack configurations or campaigns.
    #[arg(value_name = "FILE", required = true, value_hint = clap::ValueHint::FilePath)]
    files: Vec<PathBuf>,
    /// Compares the scenario with these files and folders of traces.
    #[arg(long, value_name = "TRACES", num_args = 1.., value_hint = clap::ValueHint::AnyPath)]
    against: Vec<PathBuf>,
    #[arg(long, value_name = "SHARE", requires = "against", help = model_check::SAMPLING_HELP)]
    sampling: Option<f64>,
    /// The picture of the comparison, PNG or SVG; default: results/NAME-check.png.
    #[arg(long, value_name = "FILE", requires = "against", value_hint = clap::ValueHint::FilePath)]
    plot: Option<PathBuf>,
    /// Prints the comparison as one JSON object.
    #[arg(long, requires = "against")]
    json: bool,
}

/// Checks every file, and fails if one is wrong.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if !arguments.against.is_empty() {
        return check_against_traces(arguments);
    }
    let stacks: Vec<_> = arguments.files.iter().filter_map(|path| stack_in(path)).collect();
    let mut wrong = Vec::new();
    for path in &arguments.files {
        match check(path, &stacks) {
            Ok(FileReport { text, warnings }) => {
                output::print(&format!(
                    "{}  {}  {text}\n",
                    paint(Style::Good, "ok"),
                    path.display()
                ))?;
                for warning in warnings {
                    output::print(&format!("    {} {warning}\n", paint(Style::Bad, "warning:")))?;
                }
            }
            Err(problem) => wrong.push(problem),
        }
    }
    if !wrong.is_empty() {
        return Err(Failure::Invalid(wrong.join("\n")));
    }
    if let [path] = arguments.files.as_slice() {
        output::next("", &[useful_next(path)]);
    }
    Ok(())
}

fn check_against_traces(arguments: &Arguments) -> Result<(), Failure> {
    let [file] = arguments.files.as_slice() else {
        let message = "--against takes one scenario: hms check my.toml --against traces.json";
        return Err(Failure::Invalid(message.to_owned()));
    };
    let scenario = built_in::find(Kind::Scenario, file)?;
    let paths = Paths { scenario: &scenario, stack: None, overrides: &[] };
    let inputs = Inputs::load(&paths, Seed(1), Detail::Changes)?;
    let usual = || default_folders::first(&format!("{}-check.png", inputs.scenario().name));
    let plot = arguments.plot.clone().unwrap_or_else(usual);
    let is_its_format = |format: &Format| plot.extension().is_some_and(|end| end == format.name());
    let format = Format::ALL.into_iter().find(is_its_format).ok_or_else(|| {
        Failure::Invalid(format!(
            "--plot {}: the name must end in .pdf, .png or .svg",
            quoted(&plot)
        ))
    })?;
    interrupt::listen()?;
    let sampling = arguments.sampling.unwrap_or(1.0);
    let check =
        import::check_model(&inputs, &arguments.against, sampling, &interrupt::is_requested)
            .map_err(|error| failure(error, &inputs))?;
    // The figures are printed even if the plot cannot be written.
    let written = hms_inputs::files::replace(&plot, &check.plot(format));
    if arguments.json {
        let mut object = check.to_json();
        object["plot"] = written.is_ok().then(|| plot.display().to_string()).into();
        output::print_json(&object)?;
    } else {
        output::print(&model_check::warnings(&check))?;
        output::print(&model_check::render(&check, check.rows()))?;
    }
    written.map_err(|error| Failure::Failed(error.to_string()))?;
    if !arguments.json {
        output::next(&format!("The plot is {}.", plot.display()), &[]);
    }
    match check.verdict() {
        Verdict::Matches => Ok(()),
        Verdict::Differs => Err(Failure::Missed(
            "the model differs: correct the marked services and calls, or import these traces if it \
             was made from others"
                .to_owned(),
        )),
        Verdict::DamagedTraces => {
            Err(Failure::Incomplete("damaged traces: mend what the warning names".to_owned()))
        }
        Verdict::TooFewTraces => {
            Err(Failure::Incomplete("too few traces: export a longer period".to_owned()))
        }
    }
}

/// The exit code and the message of a check that could not be made.
fn failure(error: Error, inputs: &Inputs) -> Failure {
    match error {
        Error::Input(_) | Error::Option(_) | Error::Expensive => {
            Failure::Invalid(error.to_string())
        }
        Error::TooLarge(error) => error.into(),
        Error::Simulation(error) => run_failure(error, inputs),
    }
}

/// The command that uses a file.
pub(crate) fn useful_next(path: &Path) -> String {
    let file = quoted(path);
    match FileKind::of(&read(path).unwrap_or_default()) {
        FileKind::Scenario => format!("hms run {file}"),
        FileKind::Stack => format!("hms run quickstart --stack {file}"),
        FileKind::Campaign => format!("hms sweep {file}"),
        FileKind::Evolution => format!("hms evolve {file}"),
    }
}

/// The report on a valid file.
struct FileReport {
    text: String,
    /// Settings that are valid but probably unintended.
    warnings: Vec<String>,
}

/// The stack in a file, if it is a valid one. A pipe is left alone, since it can be read only once.
fn stack_in(path: &Path) -> Option<Configuration> {
    let path = Some(path.to_owned()).filter(|path| path.is_file())?;
    let text = read(&path).ok().filter(|text| matches!(FileKind::of(text), FileKind::Stack))?;
    parse_stack(&path.display().to_string(), &text).ok()
}

/// Checks a file. A scenario is also compared with the `stacks` that are checked with it.
fn check(path: &Path, stacks: &[Configuration]) -> Result<FileReport, String> {
    let text = read(path).map_err(|error| error.to_string())?;
    let kind = FileKind::of(&text);
    match kind {
        FileKind::Stack => {
            let stack = parse_stack(&path.display().to_string(), &text)
                .map_err(|error| error.to_string())?;
            Ok(FileReport { text: kind.name().to_owned(), warnings: warnings::of_stack(&stack) })
        }
        FileKind::Campaign => {
            let campaign = campaign::load(path).map_err(|error| error.to_string())?;
            let configurations = campaign.configurations.len();
            let replicates = campaign.replicates;
            let text = format!(
                "{} {}: {configurations} configurations, {replicates} replicates",
                kind.name(),
                campaign.name
            );
            Ok(FileReport { text, warnings: campaign::without_effect(&campaign) })
        }
        FileKind::Evolution => {
            let plan = hms_search::load(path).map_err(|error| error.to_string())?;
            let genes = counted(plan.gene_count(), "gene");
            let objectives = counted(plan.goals.targets.len(), "objective");
            let presets = counted(plan.presets.len(), "preset");
            let text = format!("{} {}: {genes}, {objectives}, {presets}", kind.name(), plan.name);
            Ok(FileReport { text, warnings: plan.without_effect() })
        }
        FileKind::Scenario => {
            let paths = Paths { scenario: path, stack: None, overrides: &[] };
            let inputs = Inputs::load(&paths, Seed(1), Detail::Changes)
                .map_err(|error| error.to_string())?;
            let scenario = inputs.scenario();
            let stacks =
                stacks.iter().filter(|stack| *stack != inputs.stack()).chain([inputs.stack()]);
            let warnings = [
                plausibility::warnings(scenario),
                plausibility::too_few_hosts(scenario, inputs.stack()),
                stacks.flat_map(|stack| plausibility::hasty_supervision(scenario, stack)).collect(),
                warnings::of_inputs(&inputs),
            ]
            .concat();
            let text = format!(
                "{} {}: {}, {}, {}, {}{}, {}",
                kind.name(),
                scenario.name,
                counted(scenario.cluster.hosts.len(), "host"),
                counted(scenario.services.len(), "service"),
                counted(scenario.loads.len(), "load"),
                counted(scenario.faults.len(), "fault"),
                if scenario.episodes.is_some() { " and episodes" } else { "" },
                scenario.run.duration,
            );
            Ok(FileReport { text, warnings })
        }
    }
}
