//! `hms stress`: the faults that a stack does not survive.

use std::fmt::Write as _;
use std::path::PathBuf;

use hms_inputs::shell::quoted;
use hms_inputs::{Inputs, Paths};
use hms_lab::evolve::scenario::baseline_name;
use hms_lab::stress::Outcome;
use hms_machine::format::{counted, grouped};
use hms_machine::{Duration, Seed};
use hms_search::stress::{BOUNDARY, Budget, Effect, StressError, StressProblem, StressResult};
use hms_search::{SearchPlan, time_text};
use hms_trial::Detail;

use crate::built_in::{self, Kind};
use crate::failure::Failure;
use crate::input_arguments::{InputArguments, warn_of_ineffective_settings};
use crate::progress::CountBar;
use crate::style::{Style, paint};
use crate::{cost, folders, interrupt, output};

/// About how many trials shrink and confirm the finds.
const TRIALS_AFTER_SEARCH: u64 = 300;

const EXAMPLES: &str = "\
Examples:
  hms stress retry-storm                                with the stack that the scenario names
  hms stress my.toml --stack results/my-evolved         with the result of a search
  hms stress my.toml --faults 1 --strength 2 --duration 10s

The scenario's own faults are left out. The folder gets a small scenario for each find, which `hms run` replays, and boundary.svg if \
there is a collapse.

Exit codes: 0 ok, also with finds; 1 a trial or a file failed; 2 a file or flag is wrong; 130 interrupted.
--json prints one object:
  scenario, stack, budget: { faults, strength, duration }, headline, tried, failed, trials, notes, out,
  finds: [{ effect (collapse, missed_slo), text, faults, file, seed, seeds, reproduced, error_rate, goodput, missed_slos }],
  boundary: { strength, faults, points: [{ load, strength, collapses, has_fault }] }";

/// Finds small faults that cause a collapse or break the SLOs.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(flatten)]
    inputs: InputArguments,
    /// The most faults at once.
    #[arg(long, value_name = "N", default_value_t = Budget::default().faults)]
    faults: usize,
    /// The greatest factor of a slowdown or a surge.
    ///
    /// 3 also allows two thirds of errors, and delays of 500 ms.
    #[arg(long, value_name = "FACTOR", default_value_t = Budget::default().strength)]
    strength: f64,
    /// The longest fault.
    #[arg(long, value_name = "TIME", default_value_t = Budget::default().duration, value_parser = hms_scenario::parse_time)]
    duration: Duration,
    /// Faults to try, not counting the trials that shrink and confirm the finds; default: 100 to
    /// 400, by the number of services.
    #[arg(long, hide_short_help = true, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=10_000))]
    trials: Option<u16>,
    /// Folder for the results; default: a new one in results/.
    ///
    /// They replace those of an earlier stress test.
    #[arg(long, value_name = "DIR", value_parser = folders::not_latest(), value_hint = clap::ValueHint::DirPath)]
    out: Option<PathBuf>,
    /// Parallel trials; default (or 0): one per core. Results do not depend on it.
    #[arg(long, short, hide_short_help = true, value_name = "N", env = "RAYON_NUM_THREADS", value_parser = clap::value_parser!(u16).range(0..=4096))]
    jobs: Option<u16>,
    /// Prints one JSON object.
    #[arg(long)]
    json: bool,
    #[arg(from_global)]
    quiet: bool,
}

impl From<StressError> for Failure {
    fn from(error: StressError) -> Self {
        match error {
            StressError::Input(error) => error.into(),
            StressError::Invalid(_) | StressError::Foreign(_) => {
                Failure::Invalid(error.to_string())
            }
            StressError::Failed(_) | StressError::File(_) => Failure::Failed(error.to_string()),
            StressError::Stopped(_) => {
                Failure::Interrupted("interrupted: nothing was written".to_owned())
            }
        }
    }
}

/// Searches, and prints the finds.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let named = &arguments.inputs;
    let file = built_in::find(Kind::Scenario, &named.scenario)?;
    let stack = named.stack.as_deref().map(built_in::stack).transpose()?;
    let paths = Paths { scenario: &file, stack: stack.as_deref(), overrides: &named.overrides };
    let inputs = Inputs::load(&paths, Seed(named.seed), Detail::Changes)?;
    warn_of_ineffective_settings(&inputs);
    let Arguments { faults, strength, duration, quiet, .. } = *arguments;
    let problem = StressProblem::new(
        &inputs,
        &baseline_name(&inputs, named.stack.as_deref()),
        Budget { faults, strength, duration },
        arguments.trials.map(usize::from),
    )?;
    let jobs = arguments.jobs.unwrap_or(0);
    cost::check([&problem.largest_trial()?], usize::MAX, jobs, quiet)?;
    interrupt::listen()?;
    let bar =
        CountBar::new(&inputs.scenario().name, problem.trials as u64 + TRIALS_AFTER_SEARCH, quiet);
    let out = arguments.out.as_deref();
    let outcome = hms_lab::stress::run(
        &problem,
        out,
        jobs.into(),
        &|| bar.count(),
        &interrupt::is_requested,
    )?;
    drop(bar);
    outcome.set_aside.iter().for_each(|path| output::set_aside(path));
    if arguments.json {
        return output::print_json(&outcome.to_json());
    }
    output::print(&summary(&outcome))?;
    if outcome.result.boundary.is_some() {
        let plot = outcome.folder.join(BOUNDARY);
        let first = quoted(outcome.folder.join(StressResult::file_of(0)));
        let note = format!("The boundary between recovery and collapse is in {}.", plot.display());
        let has_settings = SearchPlan::new(&inputs, "", &Default::default()).is_ok();
        let from = if has_settings { "" } else { " --from istio" };
        output::next(&note, &[format!("hms evolve {first}{from}")]);
    }
    Ok(())
}

fn summary(Outcome { result, folder, .. }: &Outcome) -> String {
    let mut text = format!("{}\n", paint(Style::Strong, &result.headline()));
    let Budget { faults, strength, duration } = result.budget;
    let _ = writeln!(
        text,
        "Tried {} of up to {} and a factor of {strength}, at most {faults} at once, in {} trials.",
        counted(result.tried, "fault"),
        time_text(duration.as_secs_f64()),
        grouped(result.trials)
    );
    for (effect, heading) in [(Effect::Collapse, "Collapses"), (Effect::MissedSlo, "Other harm")] {
        let mut finds =
            result.finds.iter().enumerate().filter(|(_, find)| find.effect == effect).peekable();
        if finds.peek().is_some() {
            let _ = writeln!(text, "\n{heading}, with the smallest faults found:");
        }
        for (position, find) in finds {
            let file = quoted(folder.join(StressResult::file_of(position)));
            let replay = format!(
                "on {} of {} fresh seeds, such as: hms run {file} --seed {}",
                find.reproduced, find.seeds, find.seed.0
            );
            text += &output::wrapped(" ", &find.sentence());
            let _ = writeln!(text, "    {}", paint(Style::Dim, &replay));
        }
    }
    text + &output::notes(&result.notes)
}
