//! `hms compare`: two configurations on the same scenarios and seeds, and which is better in which
//! objective.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_inputs::shell::quoted;
use hms_inputs::{Inputs, Paths};
use hms_lab::compare::paired::{self, Better, Compared, LEVEL, Side, SideError};
use hms_lab::compare::{self, Event, Objectives, Outcome};
use hms_machine::Seed;
use hms_machine::format::counted;
use hms_study::objectives::label_of;
use hms_study::outcomes::Severity;
use hms_study::presets::Preset;
use hms_trial::Detail;

use crate::built_in::{self, Kind};
use crate::comparison::{difference_of, mean_in};
use crate::failure::Failure;
use crate::input_arguments::{assignment, warn_of_ineffective_settings};
use crate::progress::CampaignBar;
use crate::style::{Style, paint};
use crate::{cost, folders, interrupt, output};

const EXAMPLES: &str = "\
Examples:
  hms compare quickstart --stack default --stack envoy
  hms compare my.toml --stack results/lan-3-zones-evolved --stack mine.toml --seeds 40
  hms compare results/quickstart-timeouts@0 results/quickstart-timeouts@3 --objective restore_p95
  hms compare results/quickstart-1 latest --all --json

Give two folders of `hms run` or `hms sweep` (FOLDER@N is configuration N of a sweep), or one scenario and --stack twice.

Runs are paired by scenario and seed. Differences are second minus first, with the 95 % intervals of their tests. A paired permutation \
test decides which side is better, with Holm's correction for the number of objectives.

--json prints one object:
  first, second, worlds, left_out: [n, n], scenarios_differ, not_measured (objectives that older results lack),
  fallback_responses: { first, second } (their share of the requests; they count as successes),
  unnoticed_faults (users noticed them on neither side), restore_mean_of_noticed: [first, second] (without them),
  differences: [{ name, first, second }], failures: [{ scenario, seed, seed_text, reason }],
  setbacks: [{ condition, figure, entry, baseline, changed, severity, is_significant }] (as `hms review` judges; null for folders),
  objectives: { name: { unit, maximise, pairs, first, second, difference, low, high, p, p_corrected,
    better, worlds_needed, ahead: [n, n], alone: [n, n] } }
  (worlds: pairs of runs; better: first, second, same, or null if inconclusive; worlds_needed: pairs that would decide it;
  first, second: { mean, low, high, censored }; an open end of an interval is null)
Exit codes: 0 ok, 2 a file, a folder, a name or a flag is wrong, 7 the second is worse and --no-worse was given, 100 some trials failed, 130 interrupted.";

/// Differing parameters that are listed; the others are only counted.
const DIFFERENCES_SHOWN: usize = 20;

/// Compares two configurations on the same seeds, with confidence intervals.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Two folders of results (`latest`: the newest run); or one scenario, a file or a built-in
    /// name, with two --stack.
    #[arg(value_name = "SIDE", required = true, num_args = 1..=2, value_hint = clap::ValueHint::AnyPath)]
    sides: Vec<String>,
    /// A stack file, a built-in name, or the folder of a search; give it twice.
    #[arg(long, value_name = "STACK", value_hint = clap::ValueHint::AnyPath)]
    stack: Vec<PathBuf>,
    /// Number of seeds to run with each stack; default: 20.
    #[arg(long, value_name = "N", requires = "stack", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    seeds: Option<u32>,
    /// The first random seed; the others follow it.
    #[arg(long, hide_short_help = true, default_value_t = 1, env = "HMS_SEED")]
    seed: u64,
    /// An objective to compare, or a figure of a load or a script; can be repeated.
    ///
    /// Default: error rate, client outage, time to detect p99, time to recover p95, false alarms,
    /// goodput. The time to restore service is shown before these, and counts for --no-worse only
    /// if it is named (restore_mean).
    #[arg(long, value_name = "NAME", conflicts_with = "all")]
    objective: Vec<String>,
    /// Compares every objective; the correction is then stricter.
    #[arg(long, hide_short_help = true)]
    all: bool,
    /// Overrides a value of the scenario, such as `run.duration=10min`, or of both stacks, such as
    /// `stack.health.pause=1s`. Can be repeated.
    #[arg(long = "set", value_name = "PATH=VALUE", requires = "stack", value_parser = assignment)]
    overrides: Vec<(String, String)>,
    /// Parallel runs; default (or 0): one per core. Results do not depend on it.
    #[arg(long, short, hide_short_help = true, value_name = "N", env = "RAYON_NUM_THREADS", value_parser = clap::value_parser!(u16).range(0..=4096))]
    jobs: Option<u16>,
    /// Exits with 7 if the second is significantly worse in any objective.
    ///
    /// With the default objectives, lost asynchronous calls, fallback responses in the place of full
    /// ones, and the setbacks below the table count too.
    #[arg(long)]
    no_worse: bool,
    /// Prints one JSON object instead of the table.
    #[arg(long)]
    json: bool,
    #[arg(from_global)]
    quiet: bool,
}

/// A damaged file is a failure of the disk; all other errors are invalid input.
impl From<SideError> for Failure {
    fn from(error: SideError) -> Self {
        match error {
            SideError::Results(error) => error.into(),
            SideError::Sweep(error) => error.into(),
            SideError::Stack(error) => error.into(),
            SideError::Unmeasured(_)
            | SideError::Unknown { .. }
            | SideError::Search { .. }
            | SideError::Unfinished { .. }
            | SideError::NoStack { .. }
            | SideError::Which { .. }
            | SideError::Empty { .. }
            | SideError::NoCampaign { .. }
            | SideError::NoSuch { .. } => Failure::Invalid(error.to_string()),
        }
    }
}

impl From<compare::Error> for Failure {
    fn from(error: compare::Error) -> Self {
        use compare::Error;
        match error {
            Error::UnknownObjective(_) | Error::NotMeasured(_) | Error::NothingInCommon { .. } => {
                Failure::Invalid(error.to_string())
            }
            Error::Stack(error) => error.into(),
            Error::TooLarge(error) => error.into(),
            Error::Threads(message) => Failure::Failed(message),
            Error::Interrupted => Failure::Interrupted(error.to_string()),
        }
    }
}

/// Reads or runs both sides and compares them.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let outcome = compare_sides(arguments)?;
    let found = &outcome.comparison;
    if arguments.json {
        output::print_json(&outcome.to_json())?;
    } else {
        output::print(&text(&outcome))?;
        if !arguments.quiet && found.failures.is_empty() {
            output::next("", &useful_next(arguments));
        }
    }
    if let Some(((scenario, seed), reason)) = found.failures.first() {
        let failed = found.failures.len();
        let pairs = found.pairs;
        return Err(Failure::TrialsFailed(format!(
            "a run failed in {failed} of {pairs} pairs: {scenario}, seed {}: {reason}",
            seed.0
        )));
    }
    let worse = outcome.regressions();
    if arguments.no_worse && !worse.is_empty() {
        return Err(Failure::Missed(format!(
            "{} is worse than {} in {}",
            outcome.second.name,
            outcome.first.name,
            worse.join(", ")
        )));
    }
    Ok(())
}

/// The commands that are useful next: a run with the second stack, or every objective of two
/// folders.
fn useful_next(arguments: &Arguments) -> Vec<String> {
    match (arguments.sides.as_slice(), arguments.stack.as_slice()) {
        ([scenario], [_, second]) if !second.is_dir() => {
            vec![format!("hms run {} --stack {}", quoted(scenario), quoted(second))]
        }
        ([first, second], _) if !arguments.all => {
            vec![format!("hms compare {} {} --all", quoted(first), quoted(second))]
        }
        (_, _) => Vec::new(),
    }
}

/// Compares the sides that the arguments name.
fn compare_sides(arguments: &Arguments) -> Result<Outcome, Failure> {
    let objectives =
        if arguments.all { Objectives::All } else { Objectives::named(&arguments.objective)? };
    match (arguments.sides.as_slice(), arguments.stack.as_slice()) {
        ([first, second], []) => Ok(compare::sides(folder(first)?, folder(second)?, &objectives)?),
        ([scenario], [first, second]) => run_both(arguments, scenario, [first, second], objectives),
        ([side], []) => Err(Failure::Invalid(format!(
            "{side} is one side: name a second folder, or give two stacks if it is a scenario: \
             hms compare {side} --stack A --stack B"
        ))),
        ([scenario], stacks) => Err(Failure::Invalid(format!(
            "two stacks are compared on {scenario}, and --stack was given {} times",
            stacks.len()
        ))),
        (_, _) => Err(Failure::Invalid(
            "two folders need no --stack, since they hold finished runs. To run two stacks, name \
             one scenario: hms compare SCENARIO --stack A --stack B"
                .to_owned(),
        )),
    }
}

/// The side that a folder of results holds.
fn folder(named: &str) -> Result<Side, Failure> {
    let folder = folders::find(Path::new(named))?;
    Ok(paired::open(&folder.to_string_lossy())?)
}

/// The stack that an argument names, under the name that the user gave it.
fn stack(named: &Path, overrides: &[(String, String)]) -> Result<Preset, Failure> {
    let found = paired::stack(&built_in::find_or_folder(Kind::Stack, named)?)?;
    let name = named.display().to_string();
    let stack = hms_inputs::stack_with_values(&name, found.stack, overrides)?;
    Ok(Preset { name, stack, ..found })
}

fn run_both(
    arguments: &Arguments,
    scenario: &str,
    stacks: [&PathBuf; 2],
    objectives: Objectives,
) -> Result<Outcome, Failure> {
    let mut overrides = arguments.overrides.clone();
    let stacks = [stack(stacks[0], &overrides)?, stack(stacks[1], &overrides)?];
    overrides.retain(|(path, _)| !path.starts_with(hms_inputs::OF_STACK));
    let path = built_in::find(Kind::Scenario, Path::new(scenario))?;
    let paths = Paths { scenario: &path, stack: None, overrides: &overrides };
    let inputs = Inputs::load(&paths, Seed(arguments.seed), Detail::Changes)?;
    let options = compare::Options {
        objectives,
        seeds: arguments.seeds.unwrap_or(20),
        jobs: arguments.jobs.map_or(0, usize::from),
    };
    interrupt::listen()?;
    let runs = 2 * options.seeds as usize;
    let millis = inputs.scenario().run.duration.as_nanos() / 1_000_000 * runs as u64;
    let bar = CampaignBar::new("compare", millis, runs, arguments.quiet);
    let show = |event: Event| match event {
        Event::Started(_) => {
            for preset in &stacks {
                warn_of_ineffective_settings(&inputs.with_stack(preset.stack.clone()));
            }
        }
        Event::Expensive(expensive) => cost::report(expensive, arguments.quiet),
        Event::Advanced(nanos) => bar.advance(nanos),
        Event::RunEnded => bar.count(),
        Event::Measured => {}
    };
    Ok(compare::run(&inputs, &stacks, &options, &show, &interrupt::is_requested)?)
}

fn text(outcome: &Outcome) -> String {
    let Outcome { first, second, comparison: found, fallbacks, restore, .. } = outcome;
    let mut text = format!(
        "{}  against  {}  on {} of runs\n",
        paint(Style::Strong, &second.name),
        paint(Style::Strong, &first.name),
        counted(found.pairs, "pair")
    );
    if found.left_out != (0, 0) {
        let _ = writeln!(
            text,
            "excluded: {} runs that only the first has, {} that only the second has",
            found.left_out.0, found.left_out.1
        );
    }
    if !found.unknown.is_empty() {
        let _ = writeln!(
            text,
            "{} one side was written by an older hms, which did not measure {}, and may have \
             measured other objectives differently: run it again to compare them",
            paint(Style::Bad, "warning:"),
            found.unknown.join(", ")
        );
    }
    for name in &found.scenarios {
        let _ = writeln!(
            text,
            "{} the scenarios called {name} differ between the two sides",
            paint(Style::Bad, "warning:")
        );
    }
    if !restore.is_empty() {
        let _ = writeln!(text, "\n{}", side_by_side("time to restore service", restore));
    }
    let _ = writeln!(text, "\n{}\n", side_by_side("objective", &found.objectives));
    if !outcome.haste.is_empty() {
        let _ = writeln!(text, "{}\n", side_by_side("further figures", &outcome.haste));
    }
    if let Some(sentence) =
        outcome.times_to_restore().and_then(|means| outcome.noticed.sentence(means))
    {
        let _ = writeln!(text, "{}", output::wrapped("", &sentence));
    }
    if let Some(Compared { means: means @ [Some(_), Some(_)], objective, .. }) = fallbacks {
        let [first, second] = means.map(|share| mean_in(share, objective.unit));
        let _ = writeln!(
            text,
            "fallback responses, which count as successes: first {first}, second {second}\n"
        );
    }
    let of = |wanted: Better| {
        let names: Vec<&str> = found
            .objectives
            .iter()
            .filter(|compared| compared.better == wanted)
            .map(|compared| label_of(&compared.objective.name))
            .collect();
        if names.is_empty() { "nothing".to_owned() } else { names.join(", ") }
    };
    let _ = writeln!(
        text,
        "second is better in: {}\nfirst is better in: {}\n",
        of(Better::Second),
        of(Better::First)
    );
    for setback in outcome.setbacks.iter().flatten() {
        let label = match setback.severity {
            _ if !setback.is_significant => "may be worse",
            Severity::Worse => "is worse",
            Severity::Harm => "does harm",
        };
        let _ = writeln!(text, "The second {label} {}.\n", output::visible(&setback.text()));
    }
    if found.differences.is_empty() {
        text.push_str("The two configurations do not differ.\n");
    } else {
        let _ = writeln!(
            text,
            "They differ in {} (first → second):",
            counted(found.differences.len(), "setting")
        );
        let width = found
            .differences
            .iter()
            .take(DIFFERENCES_SHOWN)
            .map(|difference| difference.name.len())
            .max()
            .unwrap_or(0);
        for difference in found.differences.iter().take(DIFFERENCES_SHOWN) {
            let _ = writeln!(
                text,
                "  {:width$}  {} → {}",
                difference.name, difference.first, difference.second
            );
        }
        if found.differences.len() > DIFFERENCES_SHOWN {
            let _ = writeln!(
                text,
                "  … and {} more (--json has all)",
                found.differences.len() - DIFFERENCES_SHOWN
            );
        }
    }
    // The fewest pairs that can be significant after correction, which takes all differences to
    // have the same sign.
    let least = hms_lab::compare::paired::pairs_min(found.objectives.len());

    let few = match found.pairs < least {
        true => format!(
            "; fewer than {least} pairs cannot give a significant result: raise --seeds or the \
             replicates"
        ),
        false => String::new(),
    };
    let legend = format!(
        "difference: second − first, with the 95 % interval of its test\n\
         p: permutation test, Holm-corrected for {} objectives; significant up to {LEVEL}\n\
         ahead: pairs in which the first : the second is better\n\
         ≥: runs ended before what they were to time{few}",
        found.objectives.len()
    );
    let _ = writeln!(text, "{}", paint(Style::Dim, &legend));
    text
}

fn side_by_side(heading: &str, objectives: &[Compared]) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).set_header([
        heading,
        "first",
        "second",
        "difference",
        "p",
        "ahead",
        "better",
    ]);
    for compared in objectives {
        let [first, second] = compared.means;
        let unit = compared.objective.unit;
        let shown =
            compared.difference.map_or_else(String::new, |interval| difference_of(interval, unit));
        let p = if compared.pairs == 0 {
            String::new()
        } else {
            format!("{:.4}", compared.p_corrected)
        };
        table.add_row([
            crate::comparison::heading(&compared.objective).replace('\n', ", "),
            mean_in(first, unit),
            mean_in(second, unit),
            shown,
            p,
            format!("{}:{}", compared.ahead.0, compared.ahead.1),
            verdict(compared),
        ]);
    }
    for column in 1..6 {
        if let Some(column) = table.column_mut(column) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    table.trim_fmt()
}

fn verdict(compared: &Compared) -> String {
    let alone = match compared.alone {
        (0, 0) => String::new(),
        (first, 0) => format!(" (only the first has a value in {first} pairs)"),
        (0, second) => format!(" (only the second has a value in {second} pairs)"),
        (first, second) => {
            format!(" (only the first has a value in {first} pairs, only the second in {second})")
        }
    };
    let verdict = match compared.better {
        Better::Second => paint(Style::Good, "second"),
        Better::First => paint(Style::Bad, "first"),
        Better::Same => "same".to_owned(),
        Better::Inconclusive if compared.pairs == 0 => "no pair has both values".to_owned(),
        Better::Inconclusive => match compared.pairs_needed {
            Some(pairs) => format!("inconclusive, needs {pairs} pairs"),
            None => "inconclusive".to_owned(),
        },
    };
    verdict + &alone
}
