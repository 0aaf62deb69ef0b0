//! `hms presets`: the defaults of other systems, compared on one scenario, or on many.

mod scenarios;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_inputs::shell::quoted;
use hms_inputs::{Inputs, Paths};
use hms_lab::compare::paired::{Better, Compared};
use hms_lab::presets::{self, Event, Ranking, Size, chosen, compared_in};
use hms_machine::Seed;
use hms_study::objectives::label_of;
use hms_study::presets::{
    DEFAULT, FALLBACKS, FIRST, Harm, OFF, Preset, PresetError, Ranked, asked, find_folder,
    load_files, objective, unique,
};
use hms_trial::{Detail, ObjectiveKind};

use crate::built_in::{self, Kind};
use crate::comparison::{difference_of, headed, mean, position};
use crate::failure::Failure;
use crate::input_arguments::{assignment, reject_stack_overrides};
use crate::progress::CampaignBar;
use crate::style::{Style, paint};
use crate::summary::failures::reason_text;
use crate::time_limit::{TimeArguments, TimeLimit};
use crate::{cost, interrupt, output};

const EXAMPLES: &str = "\
Examples:
  hms presets quickstart
  hms presets my.toml --seeds 1000 --minutes 10
  hms presets my.toml --only envoy,aws-sdk --seeds 20 --objective recovery_p95
  hms presets my.toml --stack resilience4j --stack mine.toml
  hms presets my.toml --json | jq '.presets[] | select(.hurts != [])'
  hms presets --scenarios shop sale my-folder --only envoy,aws-sdk --stack mine.toml --seeds 10

Every preset, the HMS default and `off` (no self-healing) run on the same seeds. A preset hurts if it is significantly worse than the \
default by the test of `hms compare`, with Holm's correction for presets times objectives. The objectives are error rate, client outage, \
time to detect p99, time to recover p95, false alarms and goodput. A censored time (never detected, never recovered) counts as the longest observed.

Too few seeds for a significant result are rejected, except with --anyway, --json and --csv. After --minutes or Ctrl-C, the results cover the seeds \
that finished with every preset.

--json prints one object:
  scenario, seeds, seeds_text, seeds_needed, objective, default, wall_seconds, presets (best first): [{ name, file (null for ours),
    measured, failures: [{ seed, reason }], objectives: { name: { unit, count, mean, low, high, difference, difference_low,
    difference_high, p, p_corrected (null where it is not judged) } },
    hurts: [{ objective, difference, low, high }] (null: it never gives a value),
    verdict (hurts; does not hurt: as good or better in all; not shown: inconclusive; null for the default) }]
  seeds_needed: the fewest seeds that can give a significant result

With --scenarios, stacks are compared by their success rate in each scenario. The default and each --stack are checked against two \
rules: their error rate is at most half that of `off`, and no higher than that of the best preset. Each rule must hold \
on average (by the interval over seeds) and on the worst seed.

--json prints one object:
  seeds, seeds_text, tolerance, wall_seconds, worlds: [{ name, file, seeds (finished with every stack), seeds_text,
    stacks (best first): [{ name,
    answered, lost, degraded (fallback responses): { mean, low, high }, worst: { seed, lost }, to_default, to_off: { mean, low, high } (differences of error rates),
    failures, half_of_off, best_preset: { against, verdict (reached: met; missed; not shown: inconclusive), seeds_needed, beyond, worst_beyond } }] }]
Exit codes: 0 ok, 2 a file, a name or a flag is wrong, 5 too few minutes for one seed, 100 some trials failed, 130 interrupted.";

/// Runs the default settings of other systems and shows which of them do harm.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// A scenario file, or the name of a built-in scenario.
    #[arg(value_name = "SCENARIO", required_unless_present = "scenarios", value_hint = clap::ValueHint::FilePath)]
    scenario: Option<PathBuf>,
    /// Compares success rates on several scenarios, given as files, built-in names or folders.
    #[arg(long, value_name = "PATH", num_args = 1.., conflicts_with_all = ["scenario", "objective", "csv"], value_hint = clap::ValueHint::AnyPath)]
    scenarios: Vec<PathBuf>,
    /// Folder of stack files; default: experiments/stacks above the scenario, or else the built-in
    /// ones.
    #[arg(long, hide_short_help = true, value_name = "DIR", value_hint = clap::ValueHint::DirPath)]
    stacks: Option<PathBuf>,
    /// A stack file, a built-in name, or the folder of a search.
    ///
    /// It can be repeated. On one scenario it replaces the default presets; with --scenarios it is
    /// added and checked like the default.
    #[arg(long, value_name = "STACK", value_hint = clap::ValueHint::AnyPath)]
    stack: Vec<PathBuf>,
    /// Presets of the folder that take part, separated by commas; default: all.
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    only: Vec<String>,
    /// Number of seeds to run with each preset.
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    seeds: u32,
    /// The first random seed; the others follow it.
    #[arg(long, hide_short_help = true, default_value_t = 1, env = "HMS_SEED")]
    seed: u64,
    /// The objective by which presets are ranked.
    #[arg(long, value_name = "NAME", default_value = FIRST)]
    objective: String,
    /// Overrides a value of the scenario, such as `run.duration=10min`. Can be repeated.
    #[arg(long = "set", hide_short_help = true, value_name = "PATH=VALUE", value_parser = assignment)]
    overrides: Vec<(String, String)>,
    #[command(flatten)]
    time: TimeArguments,
    /// Parallel runs; default (or 0): one per core. Results do not depend on it.
    #[arg(long, short, hide_short_help = true, value_name = "N", env = "RAYON_NUM_THREADS", value_parser = clap::value_parser!(u16).range(0..=4096))]
    jobs: Option<u16>,
    /// Runs even with too few seeds for a significant result.
    #[arg(long, hide_short_help = true, conflicts_with = "scenarios")]
    anyway: bool,
    /// Prints one JSON object instead of the table.
    #[arg(long, conflicts_with = "csv")]
    json: bool,
    /// Prints a row per preset and objective instead of the table.
    #[arg(long, hide_short_help = true)]
    csv: bool,
    /// Prints a Markdown table of the scenarios instead.
    #[arg(long, hide_short_help = true, requires = "scenarios", conflicts_with = "json")]
    markdown: bool,
    #[arg(from_global)]
    quiet: bool,
}

impl Arguments {
    /// The files of --stack.
    fn stack_files(&self) -> Result<Vec<PathBuf>, Failure> {
        self.stack.iter().map(|stack| built_in::stack(stack)).collect()
    }

    fn seeds(&self) -> Vec<Seed> {
        (0..u64::from(self.seeds)).map(|offset| Seed(self.seed.wrapping_add(offset))).collect()
    }
}

/// Wrong files of presets are invalid input.
impl From<PresetError> for Failure {
    fn from(error: PresetError) -> Self {
        Failure::Invalid(error.to_string())
    }
}

impl From<presets::Error> for Failure {
    fn from(error: presets::Error) -> Self {
        use hms_lab::presets::Error;
        match error {
            Error::UnknownObjective(_)
            | Error::UnknownPreset { .. }
            | Error::Unreadable { .. }
            | Error::NoScenarios { .. }
            | Error::TooFewSeeds { .. } => Failure::Invalid(error.to_string()),
            Error::Preset(error) => error.into(),
            Error::Stack(error) => error.into(),
            Error::TooLarge(error) => error.into(),
            Error::Threads(message) => Failure::Failed(message),
            Error::Stopped { .. } => Failure::Incomplete(error.to_string()),
        }
    }
}

/// Runs every preset on every seed and compares.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    reject_stack_overrides(&arguments.overrides)?;
    match &arguments.scenario {
        Some(scenario) => rank_presets(arguments, scenario),
        None => scenarios::run(arguments),
    }
}

/// The folder of presets of the repository in which a scenario lies, or the built-in one.
fn folder_near(scenario: &Path) -> Result<PathBuf, Failure> {
    match find_folder(scenario) {
        Err(PresetError::NoFolder { .. }) => built_in::presets(),
        found => Ok(found?),
    }
}

/// The presets that the flags name for one scenario, besides the default and `off`.
fn others(arguments: &Arguments, scenario: &Path) -> Result<Vec<Preset>, Failure> {
    let only = &arguments.only;
    Ok(match (&arguments.stacks, arguments.stack_files()?.as_slice()) {
        (Some(folder), files) => {
            unique(chosen(folder, only)?.into_iter().chain(load_files(files)?).collect())?
        }
        (None, []) => chosen(&folder_near(scenario)?, only)?,
        (None, files) => load_files(files)?,
    })
}

/// Shows the progress of a comparison. The bar is cleared when the callback is dropped.
fn show_progress(
    quiet: bool,
    time_limit: TimeLimit,
    announce: impl Fn(Size) + Sync,
) -> impl Fn(Event) + Sync {
    let bar: OnceLock<CampaignBar> = OnceLock::new();
    move |event: Event| match event {
        Event::Expensive(expensive) => cost::report(expensive, quiet),
        Event::Started(size) => {
            if !quiet {
                announce(size);
            }
            bar.get_or_init(|| {
                CampaignBar::new("presets", size.millis, size.runs(), quiet).until(time_limit)
            });
        }
        Event::Advanced(nanos) => {
            if let Some(bar) = bar.get() {
                bar.advance(nanos);
            }
        }
        Event::RunEnded => {
            if let Some(bar) = bar.get() {
                bar.count();
            }
        }
        Event::Measured => interrupt::finish(),
    }
}

fn rank_presets(arguments: &Arguments, scenario: &Path) -> Result<(), Failure> {
    let options = presets::Options {
        scenario: scenario.to_owned(),
        objective: presets::objective_named(&arguments.objective)?,
        seeds: arguments.seeds(),
        // Scripts get `seeds_needed`, and may want the means alone.
        allows_few_seeds: arguments.anyway || arguments.json || arguments.csv,
        jobs: arguments.jobs.map_or(0, usize::from),
    };
    let file = built_in::find(Kind::Scenario, scenario)?;
    let paths = Paths { scenario: &file, stack: None, overrides: &arguments.overrides };
    let inputs = Inputs::load(&paths, options.seeds[0], Detail::Changes)?;
    let others = others(arguments, &file)?;

    interrupt::listen()?;
    let time_limit = TimeLimit::new(&arguments.time);
    let announce = |size: Size| {
        let runs = size.runs();
        output::message(&format!("{} presets on {} seeds: {runs} runs", size.presets, size.seeds));
        let needed = presets::seeds_needed(size.presets, options.objective);
        if size.seeds < needed {
            output::message(&format!(
                "a significant result with this many presets needs --seeds {needed} or more"
            ));
        }
    };
    let outcome = {
        let show = show_progress(arguments.quiet, time_limit, announce);
        presets::run(&inputs, &others, &options, &show, &|| !time_limit.should_continue())
    };
    let ranking = match outcome {
        Err(presets::Error::Stopped { .. }) => {
            return Err(time_limit.failure(
                ": no seed has been run with every preset yet; --only takes fewer presets",
            ));
        }
        outcome => outcome?,
    };

    if arguments.json {
        output::print_json(&ranking.to_json())?;
    } else if arguments.csv {
        output::print(&ranking.to_csv())?;
    } else {
        output::print(&(table(&ranking) + &harm(&ranking)))?;
    }

    let planned = options.seeds.len();
    if ranking.seeds.len() < planned {
        let finished = ranking.seeds.len();
        time_limit.ended_early(&format!(
            ": the results cover the {finished} of {planned} seeds that finished with every preset"
        ))?;
    }
    let failed: usize = ranking.ranked.iter().map(|found| found.failures.len()).sum();
    if failed > 0 {
        let trials = ranking.presets.len() * planned;
        return Err(Failure::TrialsFailed(format!(
            "{failed} of {trials} runs failed: {}",
            first_failure(&ranking)
        )));
    }
    if !arguments.quiet && !arguments.json && !arguments.csv {
        output::next("", &useful_next(&ranking));
    }
    Ok(())
}

/// The commands that are useful next: the best of the others beside the default.
fn useful_next(ranking: &Ranking) -> Vec<String> {
    let mut others = ranking
        .ranked
        .iter()
        .map(|found| ranking.preset(found))
        .filter(|preset| ![DEFAULT, OFF].contains(&preset.name.as_str()));
    let stack = others
        .next()
        .and_then(|preset| preset.path.as_deref())
        .map_or_else(|| OFF.to_owned(), built_in::argument);
    vec![format!("hms compare {} --stack {DEFAULT} --stack {stack}", quoted(&ranking.scenario))]
}

fn first_failure(ranking: &Ranking) -> String {
    let first = ranking.ranked.iter().find_map(|found| Some((found, found.failures.first()?)));
    first.map_or_else(String::new, |(found, (seed, reason))| {
        format!("{} on seed {}: {reason}", ranking.preset(found).name, seed.0)
    })
}

fn table(ranking: &Ranking) -> String {
    let mut shown = asked(ranking.objective);
    if ranking.inputs.scenario().has_writes() {
        shown.extend(
            Some(ObjectiveKind::DuplicateWrites.definition())
                .filter(|duplicates| duplicates.name != ranking.objective.name),
        );
    }
    let mut table = Table::new();
    let mut head = vec![String::new(), "preset".to_owned()];
    head.extend(shown.iter().map(|objective| headed(objective)));
    let fallbacks = objective(FALLBACKS).expect("objectives are defined");
    head.extend([
        "fallback\nresponses".to_owned(),
        format!("Δ {}", label_of(ranking.objective.name)),
        "worse than the default in".to_owned(),
    ]);
    table.load_style(NOTHING).set_header(head);
    for (rank, found) in ranking.ranked.iter().enumerate() {
        let name = &ranking.preset(found).name;
        let mut row = vec![(rank + 1).to_string(), name.clone()];
        row.extend(shown.iter().map(|objective| mean(found.means[position(objective)], objective)));
        row.push(mean(found.means[position(fallbacks)], fallbacks));
        row.push(compared_in(found, ranking.objective).map_or_else(String::new, difference));
        row.push(verdict(name, found));
        table.add_row(row);
    }
    for column in 2..4 + shown.len() {
        if let Some(column) = table.column_mut(column) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    let scenario = &ranking.inputs.scenario().name;
    let size = format!(
        "{} presets × {} seeds  {:.1} s",
        ranking.presets.len(),
        ranking.seeds.len(),
        ranking.seconds
    );
    let mut text =
        format!("{}  {size}\n\n{}\n\n", paint(Style::Strong, scenario), table.trim_fmt());
    let better = if ranking.objective.maximise { "higher" } else { "lower" };
    let legend = format!(
        "best first by {} ({better} is better); ±: 95 % interval of the mean\nΔ and the last \
         column: difference to `{DEFAULT}` on the same seeds, with the 95 % interval of its test\n!: \
         significant (permutation test, p ≤ 0.05, corrected for {} comparisons){}",
        label_of(ranking.objective.name),
        (ranking.presets.len() - 1) * shown.len(),
        if ranking.seeds.len() < ranking.seeds_needed() {
            format!(
                "\nFewer than {} seeds cannot give a significant result: raise --seeds",
                ranking.seeds_needed()
            )
        } else {
            String::new()
        }
    );
    let _ = writeln!(text, "{}", paint(Style::Dim, &legend));
    text
}

/// For each harmful preset: the objectives that are worse, and the likely cause.
fn harm(ranking: &Ranking) -> String {
    let hurting = ranking.likely_causes(&interrupt::is_requested);
    if hurting.is_empty() {
        return String::new();
    }
    let mut text = format!("\nLikely causes, from one more run on seed {}:\n", ranking.seeds[0].0);
    for (found, cause) in hurting {
        let objectives: Vec<&str> =
            found.hurts.iter().map(|hurt| label_of(hurt.objective.name)).collect();
        let why = cause.map_or_else(String::new, |cause| {
            let parameter =
                cause.parameter.map_or_else(String::new, |parameter| format!(" ({parameter})"));
            format!(
                "; {} more requests fail than with the default, at {}: {}{parameter}",
                cause.more,
                cause.service,
                reason_text(&cause.reason)
            )
        });
        let _ = writeln!(text, "  {}: {}{why}", ranking.preset(found).name, objectives.join(", "));
    }
    text
}

/// The objectives in which a preset is worse than the default, and by how much.
fn verdict(name: &str, found: &Ranked) -> String {
    if name == DEFAULT {
        return "(baseline)".to_owned();
    }
    if found.measured == 0 {
        return paint(Style::Bad, "every run failed");
    }
    let shown = |hurt: &hms_study::presets::Hurt| {
        let name = label_of(hurt.objective.name);
        match hurt.difference {
            Some(found) => format!("{name} {}", difference_of(found, hurt.objective.unit)),
            None => format!("{name} (no value)"),
        }
    };
    let all: Vec<String> = found.hurts.iter().map(shown).collect();
    match found.harm() {
        Some(Harm::Significant) => paint(Style::Bad, &all.join(", ")),
        Some(Harm::Excluded) => paint(Style::Good, "nothing"),
        Some(Harm::Inconclusive) | None => paint(Style::Dim, "inconclusive"),
    }
}

/// A difference with its interval, marked if it is significant.
fn difference(compared: &Compared) -> String {
    let mark = if [Better::First, Better::Second].contains(&compared.better) { " !" } else { "" };
    compared
        .difference
        .map_or_else(String::new, |found| difference_of(found, compared.objective.unit) + mark)
}
