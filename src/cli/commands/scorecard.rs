//! `hms scorecard`: the figures that have targets, measured over seeds.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_inputs::shell::quoted;
use hms_inputs::{Inputs, Paths};
use hms_machine::Seed;
use hms_machine::format::{counted, four_digits};
use hms_study::scorecard::suite::{self, Part};
use hms_study::scorecard::{self, Row, ScorecardError, Scored};
use hms_study::verdict::TargetStatus;
use hms_trial::Detail;
use serde_json::json;

use crate::built_in::{self, Kind};
use crate::failure::Failure;
use crate::input_arguments::{SET_HELP, assignment};
use crate::style::{Style, paint};
use crate::time_limit::{TimeArguments, TimeLimit};
use crate::{cost, interrupt, output};

/// The id of a row that every table with shares of CPU has.
const MONITORING_OVERHEAD: &str = "HM-S3";
const SEEDS: u64 = 10;
const SEEDS_MAX: u64 = 100_000;
/// The time of the reference suite without `--minutes`.
const SUITE_TIME: Duration = Duration::from_secs(600);

const EXAMPLES: &str = "\
Examples:
  hms scorecard                      the full stack on the reference suite
  hms scorecard lan-3-zones --seeds 20
  hms scorecard my.toml swarm --stack stack.toml
  hms scorecard my.toml --seeds 1000 --minutes 10
  hms scorecard quickstart --json | jq '.rows[] | select(.pass == false)'

The scenario's SLOs ([[slo]]) come first, then the built-in targets. A target is met if the whole 95 % interval of its figure is within \
it, and missed if the whole interval is outside. Otherwise the result is inconclusive, and the table says how many seeds are needed.

A built-in target is set by the design of the self-healing stack, or by HMS. Those of HMS are stricter, cover a part of the cases, or give a \
number where the design has none. A miss of either kind ends with exit code 7.

Without a scenario, each target is judged in one scenario of a fixed suite. Seeds are added until its verdict is decided, for at most 10 \
minutes or --minutes. Stopping at a verdict makes a wrong one likelier than 5 % for a figure that is very near its target. In --json, each row then also has its scenario and seeds.

After --minutes, and after Ctrl-C, the scorecard covers the seeds that finished in every scenario.

Exit codes: 0 no target is missed, 5 too few minutes for one seed, 7 a target is missed, 130 interrupted.
--json prints one object: seeds, scenarios,
  rows: [{ id, set_by, criterion, objective, target, value, low, high, pass, verdict, seeds_needed, missed_seeds, left_out, replaced, blocked, lower_bound }].
  set_by: `scenario`, `design` or `hms`.
  left_out: { cases, of, because }: the cases in which no stack could meet the target, or null.
  replaced: true for a row that counts those cases too; it is not in the table, and does not decide the exit code.
  blocked: { faults, of, p95 } and lower_bound: { p95, low, high, of, slow, unavoidable } explain the time to mitigate repairable faults; otherwise null.
  missed_seeds: the seeds that miss a maximum or a target of 0; see `hms run SCENARIO --stack STACK --seed N`.
  pass: true (met), false (missed) or null (inconclusive).
verdict: `reached` (met), `missed`, `not shown` (inconclusive), or null if no run measured the figure.";

/// Checks SLOs, time to detect and time to recover against targets over many seeds.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    /// Scenario files or built-in names; their runs are pooled. Default: the reference suite.
    #[arg(value_name = "SCENARIO", value_hint = clap::ValueHint::FilePath)]
    scenarios: Vec<PathBuf>,
    /// The stack configuration: a file, a built-in name, or the folder of a search; default: each
    /// scenario's stack, or `full` for the reference suite.
    #[arg(long, value_name = "STACK", value_hint = clap::ValueHint::AnyPath)]
    stack: Option<PathBuf>,
    /// Number of seeds to run for each scenario; default: 10, or as many as the reference suite needs.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=SEEDS_MAX))]
    seeds: Option<u64>,
    /// The first random seed; the others follow it.
    #[arg(long, hide_short_help = true, default_value_t = 1)]
    seed: u64,
    #[arg(long = "set", value_name = "PATH=VALUE", value_parser = assignment, help = SET_HELP)]
    overrides: Vec<(String, String)>,
    #[command(flatten)]
    time: TimeArguments,
    /// Parallel runs; default (or 0): one per core. Results do not depend on it.
    #[arg(long, short, hide_short_help = true, value_name = "N", default_value_t = 0, env = "RAYON_NUM_THREADS", value_parser = clap::value_parser!(u16).range(0..=4096))]
    jobs: u16,
    /// Prints one JSON object instead of the table.
    #[arg(long)]
    json: bool,
    #[arg(from_global)]
    quiet: bool,
}

impl From<ScorecardError> for Failure {
    fn from(error: ScorecardError) -> Self {
        match error {
            ScorecardError::Stopped => Failure::Incomplete(error.to_string()),
            ScorecardError::Run { .. } | ScorecardError::Threads(_) => {
                Failure::Failed(error.to_string())
            }
        }
    }
}

/// Runs the scenarios, calculates the figures, and prints the verdicts.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    if arguments.scenarios.is_empty() {
        return run_suite(arguments);
    }
    let load = |named: &PathBuf| load(named, arguments.stack.as_deref(), arguments);
    let scenarios: Vec<Inputs> = arguments.scenarios.iter().map(load).collect::<Result<_, _>>()?;
    let wanted = arguments.seeds.unwrap_or(SEEDS);
    cost::check(
        &scenarios,
        scenarios.len() * wanted as usize,
        arguments.jobs,
        arguments.json || arguments.quiet,
    )?;
    interrupt::listen()?;
    let time_limit = TimeLimit::new(&arguments.time);
    let measured = scorecard::measure(&scenarios, wanted, usize::from(arguments.jobs), &|| {
        time_limit.should_continue()
    });
    let Scored { seeds, rows, restore } = match measured {
        Err(error @ ScorecardError::Stopped) => {
            return Err(time_limit.failure(&format!(": {error}")));
        }
        measured => measured?,
    };
    if arguments.json {
        let names: Vec<&str> =
            scenarios.iter().map(|inputs| inputs.scenario().name.as_str()).collect();
        output::print_json(&json!({ "seeds": seeds, "scenarios": names, "rows": rows }))?;
    } else {
        let lead = restore.map(|restore| crate::summary::restore_lines(&restore) + "\n");
        output::print(&(lead.unwrap_or_default() + &table(&rows)))?;
    }
    if seeds < wanted {
        time_limit.ended_early(&format!(": these are the figures of {seeds} of {wanted} seeds"))?;
    }
    let inconclusive =
        shown(&rows).filter(|row| row.verdict == Some(TargetStatus::Inconclusive)).count();
    if inconclusive > 0 && !arguments.json {
        let needed = shown(&rows).filter_map(|row| row.seeds_needed).max();
        let hint = needed.map_or_else(String::new, |seeds| {
            format!("; --seeds {seeds} would decide those that more seeds can decide")
        });
        output::hint(&format!("inconclusive: {}{hint}", counted(inconclusive, "target")));
    }
    if !arguments.json {
        output::next("", &[format!("hms presets {}", quoted(&arguments.scenarios[0]))]);
    }
    fail_if_missed(shown(&rows))
}

/// Judges the full stack, or the one that is given, on the reference suite.
fn run_suite(arguments: &Arguments) -> Result<(), Failure> {
    let load = |part: Part| {
        let (scenario, full) = part.built_in();
        // A file of the same name in the working folder is not part of the suite.
        let scenario = built_in::unpacked_by_name(Kind::Scenario, scenario)?;
        let full = built_in::unpacked_by_name(Kind::Stack, full)?;
        let stack = arguments.stack.as_deref().unwrap_or(&full);
        Ok((part, load(&scenario, Some(stack), arguments)?))
    };
    let parts: Vec<_> = Part::ALL.into_iter().map(load).collect::<Result<_, Failure>>()?;
    interrupt::listen()?;
    let time_limit = TimeLimit::new(&arguments.time).or(SUITE_TIME);
    let show = |part: Part, seeds| {
        if !arguments.json {
            output::hint(&format!(
                "running {} up to {}",
                part.built_in().0,
                counted(seeds, "seed")
            ));
        }
    };
    let (seeds_max, jobs) = (arguments.seeds.unwrap_or(SEEDS_MAX) as usize, arguments.jobs.into());
    let scored =
        match suite::measure(&parts, seeds_max, jobs, &|| time_limit.should_continue(), &show) {
            Err(error @ ScorecardError::Stopped) => {
                return Err(time_limit.failure(&format!(": {error}")));
            }
            measured => measured?,
        };
    let names = Part::ALL.map(|part| part.built_in().0);
    if arguments.json {
        let mut rows = Vec::new();
        for (name, part) in names.iter().zip(&scored) {
            for mut row in part.rows.iter().map(|row| json!(row)) {
                (row["scenario"], row["seeds"]) = (json!(name), json!(part.seeds));
                rows.push(row);
            }
        }
        let seeds = scored.iter().map(|part| part.seeds).min();
        output::print_json(&json!({ "seeds": seeds, "scenarios": names, "rows": rows }))?;
    } else {
        let section = |(name, part): (&&str, &Scored)| {
            format!("{name}, {}\n{}", counted(part.seeds as usize, "seed"), table(&part.rows))
        };
        output::print(&names.iter().zip(&scored).map(section).collect::<Vec<_>>().join("\n"))?;
    }
    if !time_limit.should_continue() {
        time_limit.ended_early("; more --minutes may decide the inconclusive targets")?;
    }
    fail_if_missed(scored.iter().flat_map(|part| shown(&part.rows)))
}

fn load(scenario: &Path, stack: Option<&Path>, arguments: &Arguments) -> Result<Inputs, Failure> {
    let stack = stack.map(built_in::stack).transpose()?;
    let scenario = built_in::find(Kind::Scenario, scenario)?;
    let paths =
        Paths { scenario: &scenario, stack: stack.as_deref(), overrides: &arguments.overrides };
    Ok(Inputs::load(&paths, Seed(arguments.seed), Detail::Changes)?)
}

/// The rows of the table.
fn shown(rows: &[Row]) -> impl Iterator<Item = &Row> {
    rows.iter().filter(|row| !row.is_replaced)
}

fn fail_if_missed<'a>(rows: impl Iterator<Item = &'a Row>) -> Result<(), Failure> {
    let missed: Vec<&str> =
        rows.filter(|row| row.pass == Some(false)).map(|row| row.label.as_ref()).collect();
    if missed.is_empty() {
        Ok(())
    } else {
        Err(Failure::Missed(format!("targets missed:\n  {}", missed.join("\n  "))))
    }
}

/// The verdict of a missed target, with the first seeds to run again.
fn missed(row: &Row) -> String {
    match row.missed_seeds.as_slice() {
        [] => "MISSED".to_owned(),
        [seed] => format!("MISSED with seed {seed}"),
        [first, second] => format!("MISSED with seeds {first} and {second}"),
        [first, second, more @ ..] => {
            format!("MISSED with seeds {first}, {second} and {} more", more.len())
        }
    }
}

fn table(rows: &[Row]) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).set_header([
        "figure",
        "set by",
        "target",
        "value",
        "95 % interval",
        "",
    ]);
    for row in shown(rows) {
        let interval = row
            .low
            .zip(row.high)
            .map(|(low, high)| format!("{} to {}", four_digits(low), four_digits(high)));
        let verdict = match (row.verdict, row.seeds_needed) {
            (Some(TargetStatus::Met), _) => paint(Style::Good, "met"),
            (Some(TargetStatus::Missed), _) => paint(Style::Bad, &missed(row)),
            (Some(TargetStatus::Inconclusive), Some(seeds)) => {
                format!("inconclusive, needs {seeds} seeds")
            }
            (Some(TargetStatus::Inconclusive), None) => "inconclusive".to_owned(),
            (None, _) => paint(Style::Dim, "not measured"),
        };
        let value = row.value.map_or_else(|| "–".to_owned(), four_digits);
        table.add_row([
            row.label.to_string(),
            row.set_by.label().to_owned(),
            row.target.clone(),
            value,
            interval.unwrap_or_default(),
            verdict,
        ]);
    }
    if let Some(column) = table.column_mut(3) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    let mut text = String::new();
    let _ = writeln!(text, "{}", table.trim_fmt());
    if rows.iter().any(|row| row.id == MONITORING_OVERHEAD) {
        text.push_str(
            "\nShares of CPU are simulated, from the assumed `host.stack_cpu` for each input.\n",
        );
    }

    let left_out = shown(rows).filter_map(|row| Some((&row.label, row.left_out?)));
    let left_out: Vec<_> = left_out.filter(|(_, left_out)| left_out.cases > 0).collect();
    if !left_out.is_empty() {
        text.push_str("\nLeft out by the ground truth:\n");
    }
    for (label, scorecard::LeftOut { cases, of, because }) in left_out {
        let _ = writeln!(text, "  {label}\n    {cases} of {of} cases: {because}");
    }
    text
}
