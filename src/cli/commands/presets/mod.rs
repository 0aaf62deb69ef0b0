//! `hms presets`: the defaults of other systems, compared on one scenario, or on many.

mod scenarios;

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::Instant as WallInstant;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_evolve::proof::bootstrap::Interval;
use hms_inputs::shell::quoted as word;
use hms_inputs::{Inputs, Paths};
use hms_lab::comparison::{Better, Compared, pairs_min};
use hms_lab::cost::with_largest_preset;
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::presets::{
    DEFAULT, FALLBACKS, FIRST, Harm, OFF, Preset, PresetError, Ranked, asked, causes, find_folder,
    load_files, load_folder, objective, ours, rank, unique,
};
use hms_study::statistics::Estimate;
use hms_study::trials::{Step, measure_scenarios, met_by_all};
use hms_trial::{DEFINITIONS, Definition, Detail, ObjectiveKind};
use serde_json::{Map, Value, json};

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
    #[arg(long, alias = "worlds", value_name = "PATH", num_args = 1.., conflicts_with_all = ["scenario", "objective", "csv"], value_hint = clap::ValueHint::AnyPath)]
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

/// Presets whose main cause of harm is looked for; each takes one more run.
const CAUSES_SHOWN: usize = 6;

/// Wrong files of presets are invalid input.
impl From<PresetError> for Failure {
    fn from(error: PresetError) -> Self {
        Failure::Invalid(error.to_string())
    }
}

/// The settings of the comparison, and its result.
struct Ranking<'a> {
    scenario: &'a Path,
    inputs: Inputs,
    objective: &'static Definition,
    presets: Vec<Preset>,
    seeds: Vec<Seed>,
    ranked: Vec<Ranked>,
    seconds: f64,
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

/// The presets of a folder that take part.
fn chosen(arguments: &Arguments, folder: &Path) -> Result<Vec<Preset>, Failure> {
    let mut presets = load_folder(folder)?;
    if arguments.only.is_empty() {
        return Ok(presets);
    }
    if let Some(name) =
        arguments.only.iter().find(|name| !presets.iter().any(|preset| preset.name == **name))
    {
        let known: Vec<&str> = presets.iter().map(|preset| preset.name.as_str()).collect();
        return Err(Failure::Invalid(format!(
            "{} has no preset `{name}`: --only takes some of {}",
            folder.display(),
            known.join(", ")
        )));
    }
    presets.retain(|preset| arguments.only.contains(&preset.name));
    Ok(presets)
}

fn rank_presets(arguments: &Arguments, scenario: &Path) -> Result<(), Failure> {
    let objective = objective(&arguments.objective).ok_or_else(|| {
        let known: Vec<_> = DEFINITIONS.iter().map(|definition| definition.name).collect();
        Failure::Invalid(format!(
            "no objective is called `{}`: --objective takes one of {}",
            arguments.objective,
            known.join(", ")
        ))
    })?;
    let seeds = arguments.seeds();
    let file = built_in::find(Kind::Scenario, scenario)?;
    let paths = Paths { scenario: &file, stack: None, overrides: &arguments.overrides };
    let inputs = Inputs::load(&paths, seeds[0], Detail::Changes)?;
    let mut presets = ours().to_vec();
    presets.extend(match (&arguments.stacks, arguments.stack_files()?.as_slice()) {
        (Some(folder), files) => {
            unique(chosen(arguments, folder)?.into_iter().chain(load_files(files)?).collect())?
        }
        (None, []) => chosen(arguments, &folder_near(&file)?)?,
        (None, files) => load_files(files)?,
    });
    hms_study::presets::check(&presets, inputs.stated_scenario())?;
    let needed = seeds_needed(presets.len(), objective);
    // Scripts get `seeds_needed`, and may want the means alone.
    if seeds.len() < needed && !(arguments.anyway || arguments.json || arguments.csv) {
        return Err(Failure::Invalid(format!(
            "{} seeds are too few for a significant result with {} presets: use --seeds {needed}, \
             compare fewer presets (--only), or add --anyway to see the means",
            seeds.len(),
            presets.len()
        )));
    }
    cost::check(
        [&with_largest_preset(&inputs, &presets)],
        presets.len() * seeds.len(),
        arguments.jobs.unwrap_or(0),
        arguments.quiet,
    )?;
    interrupt::listen()?;
    let began = WallInstant::now();
    let time_limit = TimeLimit::new(&arguments.time);
    let trials = presets.len() * seeds.len();
    let simulated = inputs.scenario().run.duration.as_nanos() / 1_000_000 * trials as u64;
    if !arguments.quiet {
        output::message(&format!(
            "{} presets on {} seeds: {trials} runs",
            presets.len(),
            seeds.len()
        ));
        if seeds.len() < needed {
            output::message(&format!(
                "a significant result with this many presets needs --seeds {needed} or more"
            ));
        }
    }
    let results = {
        let bar = CampaignBar::new("presets", simulated, trials, arguments.quiet).until(time_limit);
        let watch = |step: Step| {
            match step {
                Step::Advanced(nanos) => bar.advance(nanos),
                Step::Ended => bar.count(),
            }
            time_limit.should_continue()
        };
        let stacks: Vec<Configuration> =
            presets.iter().map(|preset| preset.stack.clone()).collect();
        let jobs = arguments.jobs.map_or(0, usize::from);
        measure_scenarios(std::slice::from_ref(&inputs), &stacks, &seeds, jobs, &watch)
            .map_err(Failure::Failed)?
            .remove(0)
    };
    interrupt::finish();
    let (finished, measured) = met_by_all(&results);
    if finished.is_empty() {
        return Err(time_limit
            .failure(": no seed has been run with every preset yet; --only takes fewer presets"));
    }
    let planned = seeds.len();
    let seeds: Vec<Seed> = finished.into_iter().map(|place| seeds[place]).collect();
    let ranked = rank(&presets, &seeds, &measured, objective);
    let ranking = Ranking {
        scenario,
        inputs,
        objective,
        presets,
        seeds,
        ranked,
        seconds: began.elapsed().as_secs_f64(),
    };
    if arguments.json {
        output::print_json(&ranking.report())?;
    } else if arguments.csv {
        output::print(&ranking.rows())?;
    } else {
        output::print(&(ranking.table() + &ranking.harm()))?;
    }
    if ranking.seeds.len() < planned {
        let finished = ranking.seeds.len();
        time_limit.ended_early(&format!(
            ": the results cover the {finished} of {planned} seeds that finished with every preset"
        ))?;
    }
    let failed: usize = ranking.ranked.iter().map(|found| found.failures.len()).sum();
    if failed > 0 {
        return Err(Failure::TrialsFailed(format!(
            "{failed} of {trials} runs failed: {}",
            ranking.first_failure()
        )));
    }
    if !arguments.quiet && !arguments.json && !arguments.csv {
        output::next("", &ranking.useful_next());
    }
    Ok(())
}

impl Ranking<'_> {
    fn preset(&self, found: &Ranked) -> &Preset {
        &self.presets[found.preset]
    }

    /// The commands that are useful next: the best of the others beside the default.
    fn useful_next(&self) -> Vec<String> {
        let mut others = self
            .ranked
            .iter()
            .map(|found| self.preset(found))
            .filter(|preset| ![DEFAULT, OFF].contains(&preset.name.as_str()));
        let stack = others
            .next()
            .and_then(|preset| preset.path.as_deref())
            .map_or_else(|| OFF.to_owned(), built_in::argument);
        vec![format!("hms compare {} --stack {DEFAULT} --stack {stack}", word(self.scenario))]
    }

    fn first_failure(&self) -> String {
        let first = self.ranked.iter().find_map(|found| Some((found, found.failures.first()?)));
        first.map_or_else(String::new, |(found, (seed, reason))| {
            format!("{} on seed {}: {reason}", self.preset(found).name, seed.0)
        })
    }

    fn seeds_needed(&self) -> usize {
        seeds_needed(self.presets.len(), self.objective)
    }

    fn table(&self) -> String {
        let mut shown = asked(self.objective);
        if self.inputs.scenario().has_writes() {
            shown.extend(
                Some(ObjectiveKind::DuplicateWrites.definition())
                    .filter(|duplicates| duplicates.name != self.objective.name),
            );
        }
        let mut table = Table::new();
        let mut head = vec![String::new(), "preset".to_owned()];
        head.extend(shown.iter().map(|objective| headed(objective)));
        let fallbacks = objective(FALLBACKS).expect("objectives are defined");
        head.extend([
            "fallback\nresponses".to_owned(),
            format!("Δ {}", self.objective.name),
            "worse than the default in".to_owned(),
        ]);
        table.load_style(NOTHING).set_header(head);
        for (rank, found) in self.ranked.iter().enumerate() {
            let name = &self.preset(found).name;
            let mut row = vec![(rank + 1).to_string(), name.clone()];
            row.extend(
                shown.iter().map(|objective| mean(found.means[position(objective)], objective)),
            );
            row.push(mean(found.means[position(fallbacks)], fallbacks));
            row.push(compared_in(found, self.objective).map_or_else(String::new, difference));
            row.push(verdict(name, found));
            table.add_row(row);
        }
        for column in 2..4 + shown.len() {
            if let Some(column) = table.column_mut(column) {
                column.set_cell_alignment(CellAlignment::Right);
            }
        }
        let scenario = &self.inputs.scenario().name;
        let size = format!(
            "{} presets × {} seeds  {:.1} s",
            self.presets.len(),
            self.seeds.len(),
            self.seconds
        );
        let mut text =
            format!("{}  {size}\n\n{}\n\n", paint(Style::Strong, scenario), table.trim_fmt());
        let better = if self.objective.maximise { "higher" } else { "lower" };
        let legend = format!(
            "best first by {} ({better} is better); ±: 95 % interval of the mean\nΔ and the last \
             column: difference to `{DEFAULT}` on the same seeds, with the 95 % interval of its test\n!: \
             significant (permutation test, p ≤ 0.05, corrected for {} comparisons){}",
            self.objective.name,
            (self.presets.len() - 1) * shown.len(),
            if self.seeds.len() < self.seeds_needed() {
                format!(
                    "\nFewer than {} seeds cannot give a significant result: raise --seeds",
                    self.seeds_needed()
                )
            } else {
                String::new()
            }
        );
        let _ = writeln!(text, "{}", paint(Style::Dim, &legend));
        text
    }

    /// For each harmful preset: the objectives that are worse, and the likely cause.
    fn harm(&self) -> String {
        let hurting: Vec<&Ranked> = self
            .ranked
            .iter()
            .filter(|found| found.harm() == Some(Harm::Significant))
            .take(CAUSES_SHOWN)
            .collect();
        let stacks: Vec<Configuration> =
            hurting.iter().map(|found| self.preset(found).stack.clone()).collect();
        if hurting.is_empty() {
            return String::new();
        }
        let mut text = format!("\nLikely causes, from one more run on seed {}:\n", self.seeds[0].0);
        for (found, cause) in
            hurting.iter().zip(causes(&self.inputs, &stacks, &|| !interrupt::is_requested()))
        {
            let objectives: Vec<&str> =
                found.hurts.iter().map(|hurt| hurt.objective.name).collect();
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
            let _ = writeln!(text, "  {}: {}{why}", self.preset(found).name, objectives.join(", "));
        }
        text
    }

    fn rows(&self) -> String {
        let mut text =
            "rank,preset,objective,unit,count,mean,low,high,difference,difference_low,difference_high,p_corrected,hurts\n"
                .to_owned();
        for (rank, found) in self.ranked.iter().enumerate() {
            for (place, definition) in DEFINITIONS.iter().enumerate() {
                let number =
                    |value: Option<f64>| value.map_or_else(String::new, |value| value.to_string());
                let compared = compared_in(found, definition);
                let [own, other] = [
                    ends(found.means[place]),
                    ends_of(compared.and_then(|compared| compared.difference)),
                ]
                .map(|ends| ends.map(number).join(","));
                let p = number(compared.map(|compared| compared.p_corrected));
                let hurts = found.hurts.iter().any(|hurt| hurt.objective.name == definition.name);
                let name = &self.preset(found).name;
                let count = found.means[place].map_or(0, |mean| mean.count);
                let unit = definition.unit.symbol();
                let _ = writeln!(
                    text,
                    "{},{},{},{unit},{count},{own},{other},{p},{hurts}",
                    rank + 1,
                    quoted(name),
                    definition.name
                );
            }
        }
        text
    }

    fn report(&self) -> Value {
        let preset = |found: &Ranked| {
            let failure = |(seed, reason): &(Seed, String)| json!({ "seed": seed.0, "seed_text": seed.0.to_string(), "reason": reason });
            let objectives: Map<String, Value> = DEFINITIONS
                .iter()
                .enumerate()
                .map(|(place, definition)| {
                    let [mean, low, high] = ends(found.means[place]);
                    let compared = compared_in(found, definition);
                    let [difference, difference_low, difference_high] = ends_of(compared.and_then(|compared| compared.difference));
                    let value = json!({
                        "unit": definition.unit.symbol(), "count": found.means[place].map_or(0, |mean| mean.count),
                        "mean": mean, "low": low, "high": high,
                        "difference": difference, "difference_low": difference_low, "difference_high": difference_high,
                        "p": compared.map(|compared| compared.p), "p_corrected": compared.map(|compared| compared.p_corrected),
                    });
                    (definition.name.to_owned(), value)
                })
                .collect();
            let hurt = |hurt: &hms_study::presets::Hurt| {
                let [difference, low, high] = ends_of(hurt.difference);
                json!({ "objective": hurt.objective.name, "difference": difference, "low": low, "high": high })
            };
            json!({
                "name": self.preset(found).name,
                "file": self.preset(found).path.as_ref().map(|path| path.display().to_string()),
                "measured": found.measured,
                "failures": found.failures.iter().map(failure).collect::<Vec<_>>(),
                "objectives": objectives,
                "hurts": found.hurts.iter().map(hurt).collect::<Vec<_>>(),
                "verdict": found.harm().map(|harm| match harm {
                    Harm::Significant => "hurts",
                    Harm::Excluded => "does not hurt",
                    Harm::Inconclusive => "not shown",
                }),
            })
        };
        json!({
            "scenario": self.scenario.display().to_string(),
            "seeds": self.seeds.iter().map(|seed| seed.0).collect::<Vec<_>>(),
            "seeds_text": hms_inputs::seeds::texts(&self.seeds),
            "seeds_needed": self.seeds_needed(),
            "objective": self.objective.name,
            "default": DEFAULT,
            "wall_seconds": self.seconds,
            "presets": self.ranked.iter().map(preset).collect::<Vec<_>>(),
        })
    }
}

/// The fewest seeds that can give a significant result with this many presets, the default
/// included.
fn seeds_needed(presets: usize, objective: &Definition) -> usize {
    pairs_min((presets - 1) * asked(objective).len())
}

/// The objectives in which a preset is worse than the default, and by how much.
fn verdict(name: &str, found: &Ranked) -> String {
    if name == DEFAULT {
        return "(baseline)".to_owned();
    }
    if found.measured == 0 {
        return paint(Style::Bad, "every run failed");
    }
    let shown = |hurt: &hms_study::presets::Hurt| match hurt.difference {
        Some(found) => {
            format!("{} {}", hurt.objective.name, difference_of(found, hurt.objective.unit))
        }
        None => format!("{} (no value)", hurt.objective.name),
    };
    let all: Vec<String> = found.hurts.iter().map(shown).collect();
    match found.harm() {
        Some(Harm::Significant) => paint(Style::Bad, &all.join(", ")),
        Some(Harm::Excluded) => paint(Style::Good, "nothing"),
        Some(Harm::Inconclusive) | None => paint(Style::Dim, "inconclusive"),
    }
}

/// The comparison with the default in an objective, where there is one.
fn compared_in<'a>(found: &'a Ranked, objective: &Definition) -> Option<&'a Compared> {
    found.compared.iter().find(|compared| compared.objective.name == objective.name)
}

/// A difference with its interval, marked if it is significant.
fn difference(compared: &Compared) -> String {
    let mark = if [Better::First, Better::Second].contains(&compared.better) { " !" } else { "" };
    compared
        .difference
        .map_or_else(String::new, |found| difference_of(found, compared.objective.unit) + mark)
}

fn ends_of(found: Option<Interval>) -> [Option<f64>; 3] {
    [found.map(|found| found.estimate), found.map(|found| found.low), found.map(|found| found.high)]
}

/// Mean and the ends of its interval.
fn ends(found: Option<Estimate>) -> [Option<f64>; 3] {
    let interval = found.and_then(|found| found.interval());
    [found.map(|found| found.mean), interval.map(|ends| ends.0), interval.map(|ends| ends.1)]
}

fn quoted(name: &str) -> String {
    if name.contains([',', '"', '\n']) {
        format!("\"{}\"", name.replace('"', "\"\""))
    } else {
        name.to_owned()
    }
}
