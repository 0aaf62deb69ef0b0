//! `hms presets --scenarios`: the same stacks in many scenarios, as a table for people, for docs
//! and for programs.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::PathBuf;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_evolve::proof::Estimate;
use hms_inputs::{Inputs, Paths};
use hms_lab::presets::scenarios::{self, Matrix, files_in, success_rate};
use hms_lab::presets::{Error, Size, chosen};
use hms_machine::format::decimals_for;
use hms_results::markdown::{code, plain};
use hms_study::presets::scenarios::{Rule, ScenarioRanking, StackResult, TOLERANCE};
use hms_study::presets::{OFF, load_files};
use hms_study::verdict::TargetStatus;
use hms_trial::{Definition, Detail, ObjectiveKind};

use super::{Arguments, folder_near, show_progress};
use crate::built_in::{self, Kind};
use crate::comparison::{difference, mean};
use crate::failure::Failure;
use crate::style::{Style, paint};
use crate::time_limit::TimeLimit;
use crate::{interrupt, output};

/// Runs every stack on every seed of every scenario and compares.
pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let seeds = arguments.seeds();
    let files = files(&arguments.scenarios)?;
    let mut loaded = Vec::new();
    for file in &files {
        let paths = Paths { scenario: file, stack: None, overrides: &arguments.overrides };
        loaded.push((file.clone(), Inputs::load(&paths, seeds[0], Detail::Changes)?));
    }
    let folder = match &arguments.stacks {
        Some(folder) => folder.clone(),
        None => folder_near(&files[0])?,
    };
    let options = scenarios::Options {
        rivals: chosen(&folder, &arguments.only)?,
        own: load_files(&arguments.stack_files()?)?,
        seeds,
        jobs: arguments.jobs.map_or(0, usize::from),
    };

    interrupt::listen()?;
    let time_limit = TimeLimit::new(&arguments.time);
    let announce =
        |size: Size| output::message(&format!("{}: {} runs", size_text(size), size.runs()));
    let outcome = {
        let show = show_progress(arguments.quiet, time_limit, announce);
        scenarios::run(loaded, &options, &show, &|| !time_limit.should_continue())
    };
    let matrix = match outcome {
        Err(Error::Stopped { ended, runs }) => {
            return Err(time_limit.failure(&format!(
                " after {ended} of {runs} runs: no seed has been run with every stack yet; --only \
                 takes fewer presets"
            )));
        }
        outcome => outcome?,
    };

    if arguments.json {
        output::print_json(&matrix.to_json())?;
    } else if arguments.markdown {
        output::print(&markdown(&matrix))?;
    } else {
        output::print(&text(&matrix))?;
    }

    let ended = matrix.ended;
    let runs = matrix.size.runs();
    if ended < runs {
        time_limit.ended_early(&format!(
            " after {ended} of {runs} runs: the results cover the seeds \
                that finished with every stack"
        ))?;
    }
    match failures(&matrix) {
        (0, _) => Ok(()),
        (failed, first) => {
            Err(Failure::TrialsFailed(format!("{failed} of {runs} runs failed: {first}")))
        }
    }
}

/// The requested scenario files; a folder stands for those in it.
fn files(named: &[PathBuf]) -> Result<Vec<PathBuf>, Failure> {
    let mut files = Vec::new();
    for path in named {
        let path = built_in::find_or_folder(Kind::Scenario, path)?;
        if path.is_dir() {
            files.extend(files_in(&path)?);
        } else {
            files.push(path);
        }
    }
    Ok(files)
}

fn size_text(size: Size) -> String {
    format!("{} scenarios × {} stacks × {} seeds", size.scenarios, size.presets, size.seeds)
}

fn share() -> &'static Definition {
    ObjectiveKind::Availability.definition()
}

/// A share with enough digits to distinguish it from 100 %.
fn percent(share: f64) -> String {
    format!("{:.*}", digits_beside(1.0 - share), 100.0 * share)
}

/// The decimals of a percentage that show two digits of a small share.
fn digits_beside(share: f64) -> usize {
    let percent = 100.0 * share.abs();
    if percent == 0.0 { 0 } else { decimals_for(percent, 2).clamp(1, 4) }
}

/// The success rate with its interval and its worst seed, and the share of fallback responses if
/// there are any.
fn markdown_field(error_rate: Estimate, worst: f64, fallbacks: Option<Estimate>) -> String {
    let mut text = percent(1.0 - error_rate.mean);
    if let Some((low, high)) = error_rate.interval().filter(|(low, high)| low < high) {
        let _ = write!(text, " ± {:.*}", digits_beside(error_rate.mean), 50.0 * (high - low));
    }
    let _ = write!(text, " ({})", percent(1.0 - worst));
    if let Some(fallbacks) = fallbacks.filter(|share| share.mean > 0.0) {
        let _ = write!(
            text,
            ", {:.*} by fallback",
            digits_beside(fallbacks.mean),
            100.0 * fallbacks.mean
        );
    }
    text
}

/// How many runs failed, and the first.
fn failures(matrix: &Matrix) -> (usize, String) {
    let mut count = 0;
    let mut first = String::new();
    for ((_, scenario), found) in matrix.scenarios.iter().zip(&matrix.found) {
        for stack in &found.stacks {
            if count == 0
                && let Some((seed, reason)) = stack.failures.first()
            {
                let name = matrix.name(stack.preset);
                first = format!("{name} in {scenario} on seed {}: {reason}", seed.0);
            }
            count += stack.failures.len();
        }
    }
    (count, first)
}

fn text(matrix: &Matrix) -> String {
    let mut text = format!(
        "{}  {}  {:.1} s\n",
        paint(Style::Strong, "success rate"),
        size_text(matrix.size),
        matrix.seconds
    );
    for ((_, scenario), found) in matrix.scenarios.iter().zip(&matrix.found) {
        let seeds = if found.seeds.len() < matrix.seeds.len() {
            format!("  ({} seeds)", found.seeds.len())
        } else {
            String::new()
        };
        let _ = writeln!(text, "\n{}{seeds}", paint(Style::Strong, scenario));
        let _ = writeln!(text, "{}", scenario_table(matrix, found));
    }
    let _ = writeln!(
        text,
        "\n{}\n{}",
        paint(Style::Strong, "all scenarios, ranked by each stack's worst one"),
        overall(matrix)
    );
    let _ = writeln!(text, "\n{}\n{}", paint(Style::Strong, "rules"), rules(matrix));
    let legend = format!(
        "by fallback: requests that got a fallback response, which count as successes\n±: 95 \
         % interval over seeds; Δ: on the same seeds, ! where the interval excludes zero\n\
         Rules must hold on average and on the worst seed. The best preset may be ahead by {} \
         % of all requests",
        100.0 * TOLERANCE
    );
    let _ = writeln!(text, "\n{}", paint(Style::Dim, &legend));
    text
}

fn scenario_table(matrix: &Matrix, found: &ScenarioRanking) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).set_header([
        "",
        "stack",
        "success rate",
        "by fallback",
        "worst seed",
        "Δ to default",
        "Δ to off",
    ]);
    let more = |apart: Option<Estimate>| {
        difference(apart.map(|apart| Estimate { mean: -apart.mean, ..apart }), share())
    };
    for (rank, stack) in found.stacks.iter().enumerate() {
        table.add_row([
            (rank + 1).to_string(),
            matrix.name(stack.preset).to_owned(),
            mean(stack.lost.map(success_rate), share()),
            mean(stack.fallbacks, share()),
            stack.worst.map_or_else(String::new, |(seed, error_rate)| {
                format!("{} % (seed {})", percent(1.0 - error_rate), seed.0)
            }),
            more(stack.to_default),
            more(stack.to_off),
        ]);
    }
    aligned(table, 2..7)
}

/// The success rate of each stack in its worst scenario, and over all.
fn overall(matrix: &Matrix) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).set_header([
        "stack",
        "worst scenario",
        "success rate there",
        "mean success rate",
    ]);
    for row in matrix.overall() {
        let success = |error_rate: f64| format!("{} %", percent(1.0 - error_rate));
        table.add_row([
            row.stack.to_owned(),
            row.worst_scenario.to_owned(),
            success(row.worst),
            success(row.mean),
        ]);
    }
    aligned(table, 2..4)
}

fn rules(matrix: &Matrix) -> String {
    let mut table = Table::new();
    table.load_style(NOTHING).set_header([
        "scenario",
        "stack",
        "error rate at most half of off's",
        "no higher than the best preset's",
    ]);
    for ((_, scenario), found) in matrix.scenarios.iter().zip(&matrix.found) {
        for place in matrix.checked_stacks() {
            let Some(stack) = found.stacks.iter().find(|stack| stack.preset == place) else {
                continue;
            };
            table.add_row([
                scenario.clone(),
                matrix.name(place).to_owned(),
                rule_for_terminal(matrix, stack.half),
                rule_for_terminal(matrix, stack.best),
            ]);
        }
    }
    table.trim_fmt()
}

fn rule_for_terminal(matrix: &Matrix, rule: Option<Rule>) -> String {
    let Some(rule) = rule else { return "–".to_owned() };
    match matrix.name(rule.against) {
        OFF => painted(rule),
        rival => format!("{}  {rival}", painted(rule)),
    }
}

fn rule_for_markdown(matrix: &Matrix, rule: Option<Rule>) -> String {
    let Some(rule) = rule else { return "–".to_owned() };
    match matrix.name(rule.against) {
        OFF => rule_text(rule),
        rival => format!("{} ({})", rule_text(rule), plain(rival)),
    }
}

/// One row per scenario, one column per stack, for a page of docs.
fn markdown(matrix: &Matrix) -> String {
    let mut text = "| success rate |".to_owned();
    for preset in &matrix.presets {
        let _ = write!(text, " {} |", plain(&preset.name));
    }
    for place in matrix.checked_stacks() {
        let name = plain(matrix.name(place));
        let _ = write!(
            text,
            " {name}: error rate at most half of off's | {name}: no higher than the best \
             preset's |"
        );
    }
    let columns = 1 + matrix.presets.len() + 2 * matrix.checked_stacks().count();
    let _ = writeln!(text, "\n{}|", "|---".repeat(columns));
    for ((_, scenario), found) in matrix.scenarios.iter().zip(&matrix.found) {
        let _ = write!(text, "| {} |", code(scenario));
        let by_place: BTreeMap<usize, &StackResult> =
            found.stacks.iter().map(|stack| (stack.preset, stack)).collect();
        for stack in by_place.values() {
            match stack.lost.zip(stack.worst) {
                Some((error_rate, (_, worst))) => {
                    let _ =
                        write!(text, " {} |", markdown_field(error_rate, worst, stack.fallbacks));
                }
                None => text.push_str(" – |"),
            }
        }
        for place in matrix.checked_stacks() {
            let stack = by_place[&place];
            let _ = write!(
                text,
                " {} | {} |",
                rule_for_markdown(matrix, stack.half),
                rule_for_markdown(matrix, stack.best)
            );
        }
        text.push('\n');
    }
    let _ = writeln!(
        text,
        "\nIn %: mean ± half its 95 % interval, and (worst seed). \"By fallback\": requests \
         that got a fallback response, which count as successes; omitted where there are \
         none. {}, from seed {} on.",
        size_text(matrix.size),
        matrix.seeds[0].0
    );
    text
}

/// The verdict of a rule, and by how much it is violated or how many seeds would decide it.
fn rule_text(rule: Rule) -> String {
    match rule.verdict() {
        TargetStatus::Met => "met".to_owned(),
        TargetStatus::Missed if rule.judged.verdict == TargetStatus::Missed => {
            format!("missed by {:.2} %", 100.0 * rule.beyond.mean)
        }
        TargetStatus::Missed => {
            format!("missed by {:.2} % in the worst seed", 100.0 * rule.worst_beyond)
        }
        TargetStatus::Inconclusive => rule.judged.seeds_needed.map_or_else(
            || "inconclusive".to_owned(),
            |seeds| format!("inconclusive, needs {seeds} seeds"),
        ),
    }
}

fn painted(rule: Rule) -> String {
    let style = match rule.verdict() {
        TargetStatus::Met => Style::Good,
        TargetStatus::Missed => Style::Bad,
        TargetStatus::Inconclusive => Style::Dim,
    };
    paint(style, &rule_text(rule))
}

fn aligned(mut table: Table, right: std::ops::Range<usize>) -> String {
    for column in right {
        if let Some(column) = table.column_mut(column) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    table.trim_fmt()
}
