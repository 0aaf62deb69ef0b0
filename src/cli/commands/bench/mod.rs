//! `hms bench`: the genetic engine compared with other libraries, and its cost.

mod search;

use std::fmt::Write as _;
use std::path::PathBuf;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_evolve::proof::bootstrap::Interval;
use hms_evolve::testing::bench::Row;
use hms_inputs::shell::quoted;
use hms_machine::Seed;
use hms_search::compare::early_stopping::{
    EarlyStoppingComparison, EarlyStoppingOptions, EarlyStoppingRound, compare_early_stopping,
};
use hms_search::compare::{Progress, Searched};
use hms_search::{EvolveError, SearchError, SearchPlan};
use hms_verify::bench::{self, Figure};
use serde_json::json;

use crate::built_in::{self, Kind};
use crate::failure::Failure;
use crate::style::{Style, paint};
use crate::version::build;
use crate::{interrupt, output};

const EXAMPLES: &str = "\
Examples:
  hms bench search                        the default search on the twelve problems of the benchmark
  hms bench search stalls-v1 --algorithm nsga2
  hms bench optimizers                    known problems, 11 seeds, beside other libraries
  hms bench optimizers --quick            three seeds
  hms bench optimizers --json | jq '.rows[] | select(.reached | not)'
  hms bench engine                        own time, threads, memory
  hms bench races races --roots 5 --cells races.bin

The figures of other libraries were measured with the same definitions. Quality does not depend on the machine. Time does: use a release build \
for it.

Exit codes: 0 every target is met, 7 one is missed.";

/// Target: complete searches take this many times as many trials.
const TIMES: f64 = 3.0;
/// Searches with early stopping count as equally good if the interval of the difference excludes
/// that their loss is higher by more than this share. An interval that merely contains 0 can also
/// mean that there were too few master seeds.
const WORSE_MAX: f64 = 0.05;

/// Measures the genetic engine.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    what: What,
}

/// What to measure.
#[derive(Debug, clap::Subcommand)]
enum What {
    /// How much an algorithm of `hms evolve` gains on frozen problems, judged on fresh seeds.
    Search(search::Arguments),
    /// How well it searches: medians over seeds beside other libraries.
    Optimizers {
        /// Seeds 0 to N - 1.
        #[arg(long, value_name = "N", default_value_t = 11, value_parser = clap::value_parser!(u64).range(1..=1_000))]
        seeds: u64,
        /// Three seeds.
        #[arg(long, conflicts_with = "seeds")]
        quick: bool,
        /// Prints one JSON object instead of the table.
        #[arg(long)]
        json: bool,
    },
    /// What early stopping saves: a campaign with one objective, searched with it and with every
    /// candidate on every search seed.
    Races(RaceArguments),
    /// What it costs: time per evaluation, share of a simulation, threads kept busy, memory.
    Engine {
        /// Prints one JSON object instead of the table.
        #[arg(long)]
        json: bool,
    },
}

/// Arguments of `hms bench races`.
#[derive(Debug, clap::Args)]
struct RaceArguments {
    /// A campaign file, or the name of a built-in optimization campaign.
    #[arg(value_name = "CAMPAIGN", value_hint = clap::ValueHint::FilePath)]
    campaign: PathBuf,
    /// Master seeds, each an experiment of its own.
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    roots: u64,
    /// Share of the trials of the complete search that the one with early stopping may take. It
    /// ends with its generation, and so takes somewhat more; above a third, the target of three
    /// times fewer cannot be met.
    #[arg(long, value_name = "SHARE", default_value_t = 0.3, value_parser = share)]
    share: f64,
    /// The first master seed; the others follow. Default: that of the campaign.
    #[arg(long, value_name = "SEED")]
    root: Option<u64>,
    /// Log of trials. After an interruption, the same command with the same file does not run them
    /// again.
    #[arg(long, value_name = "FILE", value_hint = clap::ValueHint::FilePath)]
    cells: Option<PathBuf>,
    /// Parallel trials; default (or 0): one per core. Results do not depend on it.
    #[arg(long, short, value_name = "N", env = "RAYON_NUM_THREADS", value_parser = clap::value_parser!(u16).range(0..=4096))]
    jobs: Option<u16>,
    /// Prints one JSON object instead of the table.
    #[arg(long)]
    json: bool,
}

/// Measures and shows.
pub(crate) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let mut begin = |what: &str| output::hint(&paint(Style::Dim, &format!("{what} …")));
    match &arguments.what {
        What::Search(arguments) => search::run(arguments),
        What::Races(arguments) => races(arguments),
        &What::Optimizers { seeds, quick, json } => {
            let seeds = if quick { 3 } else { seeds };
            let rows = bench::optimizers(seeds, &mut begin);
            if json {
                let entries: Vec<_> = rows
                    .iter()
                    .map(|row| json!({ "row": row, "reached": row.reaches_goal() }))
                    .collect();
                output::print_json(&json!({ "seeds": seeds, "rows": entries }))?;
            } else {
                output::print(&optimizers(&rows, seeds))?;
            }
            verdict(
                rows.iter()
                    .filter(|row| !row.reaches_goal())
                    .map(|row| row.problem.as_str())
                    .collect(),
            )?;
            next("hms bench engine", json);
            Ok(())
        }
        &What::Engine { json } => {
            let figures = bench::engine(&mut begin);
            if json {
                output::print_json(&json!({ "figures": figures }))?;
            } else {
                output::print(&engine(&figures))?;
            }
            verdict(
                figures
                    .iter()
                    .filter(|figure| figure.pass == Some(false))
                    .map(|figure| figure.name)
                    .collect(),
            )?;
            next("hms evolve self-healing", json);
            Ok(())
        }
    }
}

fn races(arguments: &RaceArguments) -> Result<(), Failure> {
    let plan = hms_search::load(&built_in::find(Kind::Search, &arguments.campaign)?)?;
    if plan.goals.targets.len() > 1 {
        return Err(Failure::Invalid(format!(
            "{} has several objectives, and early stopping is measured by one: leave one in \
             `objectives`, or weigh them into one `cost`",
            plan.name
        )));
    }
    let first = arguments.root.unwrap_or(plan.settings.master_seed.0);
    let roots: Vec<Seed> =
        (0..arguments.roots).map(|offset| Seed(first.wrapping_add(offset))).collect();
    interrupt::listen()?;
    let at = std::cell::Cell::new(None);
    let show = |root: Seed, raced: bool, progress: Progress| {
        let now = Some((root, raced, progress.generation));
        if at.replace(now) != now {
            let how = if raced { "with early stopping" } else { "complete" };
            let line = format!(
                "master seed {}, {how}: generation {}, {} trials",
                root.0, progress.generation, progress.trials
            );
            output::hint(&paint(Style::Dim, &line));
        }
    };
    let options = EarlyStoppingOptions {
        master_seeds: &roots,
        share: arguments.share,
        cells: arguments.cells.as_deref(),
        jobs: arguments.jobs.map_or(0, usize::from),
        build: &build(),
        watch: &|_| !interrupt::is_requested(),
        show: &show,
    };
    let kept = if arguments.cells.is_some() {
        "trials are saved: run again with the same --cells"
    } else {
        "nothing was saved"
    };
    let found = compare_early_stopping(&SearchPlan::of_campaign(&plan, false)?, options).map_err(
        |error| match error {
            SearchError::Folder(EvolveError::Interrupted) => {
                Failure::Interrupted(format!("{error}: {kept}"))
            }
            error => error.into(),
        },
    )?;
    let equal = found.improvement.is_some_and(|interval| interval.low >= -WORSE_MAX);
    if arguments.json {
        let ends = |found: Option<Interval>| {
            json!(found.map(|found| [found.estimate, found.low, found.high]))
        };
        let side = |side: &Searched| json!({ "trials": side.progress.trials, "generations": side.progress.generation, "loss": side.loss(), "violation": side.evaluation.violation() });
        let round = |round: &EarlyStoppingRound| json!({ "root": round.master_seed.0, "root_text": round.master_seed.0.to_string(), "raced": side(&round.stopping), "whole": side(&round.complete), "base": round.base, "improvement": ends(round.improvement) });
        output::print_json(&json!({
            "campaign": plan.name, "share": arguments.share, "held_out": plan.settings.held_out, "times": found.times(), "improvement": ends(found.improvement),
            "rounds": found.rounds.iter().map(round).collect::<Vec<_>>(),
        }))?;
    } else {
        output::print(&raced(&found, (arguments.share, plan.settings.held_out), equal))?;
    }
    let times = (found.times() < TIMES).then_some("three times fewer trials");
    let broken = found.broken() > 0;
    verdict(times.into_iter().chain((!equal || broken).then_some("equal quality")).collect())?;
    next(&format!("hms evolve {}", quoted(&arguments.campaign)), arguments.json);
    Ok(())
}

/// The command that is useful next, for readers of tables.
fn next(command: &str, json: bool) {
    if !json {
        output::next("", &[command.to_owned()]);
    }
}

fn raced(found: &EarlyStoppingComparison, (allowed, held_out): (f64, u64), equal: bool) -> String {
    let share = |found| hms_search::share(&found);

    let loss = |side: &Searched| {
        let broken =
            if side.evaluation.violation() > 0.0 { " (violates a constraint)" } else { "" };
        side.loss().map_or_else(|| "–".to_owned(), |loss| format!("{loss:.4}{broken}"))
    };
    let size = |side: &Searched| format!("{} ({})", side.progress.trials, side.progress.generation);
    let mut table = Table::new();
    table.load_style(NOTHING).set_header([
        "master seed",
        "trials (generations) with early stopping",
        "complete",
        "times",
        "loss of baseline",
        "with early stopping",
        "complete",
        "with early stopping lower by",
    ]);
    for round in &found.rounds {
        table.add_row([
            round.master_seed.0.to_string(),
            size(&round.stopping),
            size(&round.complete),
            format!(
                "{:.2}",
                round.complete.progress.trials as f64
                    / round.stopping.progress.trials.max(1) as f64
            ),
            round.base.map_or_else(|| "–".to_owned(), |loss| format!("{loss:.4}")),
            loss(&round.stopping),
            loss(&round.complete),
            share(round.improvement),
        ]);
    }
    for place in 1..4 {
        if let Some(column) = table.column_mut(place) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    let mut text = format!("{}\n\n", table.trim_fmt());
    let times = found.times();
    let mark = met_or_missed(found.times() >= TIMES);
    let _ = writeln!(
        text,
        "All master seeds: complete searches take {times:.2} times as many trials (target: \
         {TIMES} or more, {mark}); with early stopping the loss is lower by {} (target: above \
         -{:.0} %, {}).",
        share(found.improvement),
        100.0 * WORSE_MAX,
        met_or_missed(equal)
    );
    if found.broken() > 0 {
        let _ = writeln!(
            text,
            "Master seeds on which only the complete search finds a feasible configuration: {} \
             (target: 0, {}).",
            found.broken(),
            met_or_missed(false)
        );
    }
    let note = format!(
        "Losses of the baseline and of the choices on {held_out} held-out seeds that neither \
         search has seen, pair by pair; 95 % intervals, of a row over seeds, of all over \
         master seeds (of a single one over its seeds). Trials are those of the searches, without \
         the choice among finalists. In a complete search every candidate runs on every search \
         seed; with early stopping (and few seeds at first) the search goes on until {:.0} % of \
         these trials are spent. Population and starts are the same.",
        100.0 * allowed
    );
    let _ = writeln!(text, "{}", paint(Style::Dim, &note));
    text
}

/// A share above 0, at most 1.
fn share(text: &str) -> Result<f64, String> {
    let share = text.parse::<f64>().ok().filter(|share| *share > 0.0 && *share <= 1.0);
    share.ok_or_else(|| "expected a share above 0, at most 1".to_owned())
}

fn verdict(missed: Vec<&str>) -> Result<(), Failure> {
    if missed.is_empty() {
        Ok(())
    } else {
        Err(Failure::Missed(format!("targets missed: {}", missed.join(", "))))
    }
}

fn met_or_missed(yes: bool) -> String {
    if yes { paint(Style::Good, "met") } else { paint(Style::Bad, "MISSED") }
}

fn optimizers(rows: &[Row], seeds: u64) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).set_header([
        "problem",
        "algorithm",
        "measure",
        "median",
        "quartiles",
        "target",
        "",
        "µs",
        "best other",
        "others",
    ]);
    for row in rows {
        let show = |value: f64| row.measure.show(value);
        let others: Vec<String> =
            row.peers.iter().map(|peer| format!("{} {}", peer.name, show(peer.value))).collect();
        table.add_row([
            row.problem.clone(),
            row.algorithm.clone(),
            row.measure.name().to_owned(),
            show(row.median),
            format!("{} – {}", show(row.quartiles[0]), show(row.quartiles[1])),
            show(row.goal),
            met_or_missed(row.reaches_goal()),
            format!("{:.2}", row.micros),
            row.best_peer()
                .map_or_else(String::new, |peer| format!("{} {}", show(peer.value), peer.name)),
            others.join(", "),
        ]);
    }
    for place in [3, 5, 7] {
        if let Some(column) = table.column_mut(place) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    let mut text = String::new();
    let _ = writeln!(text, "{}", table.trim_fmt());
    let note = format!(
        "\nMedians; seeds: {seeds}. µs: CPU time per evaluation, the problem's own included."
    );
    let _ = writeln!(text, "{}", paint(Style::Dim, &note));
    text
}

fn engine(figures: &[Figure]) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).set_header(["", "measured", "", "target", ""]);
    for figure in figures {
        let value = figure.value.map_or_else(|| "–".to_owned(), |value| format!("{value:.2}"));
        let verdict = figure.pass.map_or_else(|| paint(Style::Dim, "not measured"), met_or_missed);
        table.add_row([figure.name, &value, figure.unit, figure.target, &verdict]);
    }
    if let Some(column) = table.column_mut(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    format!("{}\n", table.trim_fmt())
}
