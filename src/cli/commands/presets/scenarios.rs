//! `hms presets --scenarios`: the same stacks in many scenarios, as a table for people, for docs
//! and for programs.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::Instant as WallInstant;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, Table};
use hms_inputs::{Inputs, Paths};
use hms_lab::cost::with_largest_preset;
use hms_machine::Seed;
use hms_machine::format::decimals_for;
use hms_machine::sort::SharedSort;
use hms_results::markdown::{code, plain};
use hms_stack::Configuration;
use hms_study::presets::scenarios::{Rule, ScenarioRanking, StackResult, TOLERANCE, read};
use hms_study::presets::{DEFAULT, OFF, Preset, load_files, ours, unique};
use hms_study::statistics::Estimate;
use hms_study::trials::{Step, measure_scenarios};
use hms_study::verdict::TargetStatus;
use hms_trial::{Definition, Detail, ObjectiveKind};
use serde_json::{Value, json};

use super::{Arguments, chosen, folder_near};
use crate::built_in::{self, Kind};
use crate::comparison::{difference, mean};
use crate::failure::Failure;
use crate::progress::CampaignBar;
use crate::style::{Style, paint};
use crate::time_limit::TimeLimit;
use crate::{cost, interrupt, output};

/// The settings of the comparison, and its result.
struct Matrix {
    /// File and name of each scenario.
    scenarios: Vec<(PathBuf, String)>,
    presets: Vec<Preset>,
    /// Places of the user's own stacks.
    own: Vec<usize>,
    seeds: Vec<Seed>,
    found: Vec<ScenarioRanking>,
    seconds: f64,
}

/// Runs every stack on every seed of every scenario and compares.
pub(super) fn run(arguments: &Arguments) -> Result<(), Failure> {
    let seeds = arguments.seeds();
    let files = files(&arguments.scenarios)?;
    let load = |path: &PathBuf| {
        let paths = Paths { scenario: path, stack: None, overrides: &arguments.overrides };
        Inputs::load(&paths, seeds[0], Detail::Changes)
    };
    let scenarios: Vec<Inputs> = files.iter().map(load).collect::<Result<_, _>>()?;
    let (presets, own) = stacks(arguments, &files[0])?;
    scenarios
        .iter()
        .try_for_each(|inputs| hms_study::presets::check(&presets, inputs.stated_scenario()))?;
    let largest: Vec<Inputs> =
        scenarios.iter().map(|inputs| with_largest_preset(inputs, &presets)).collect();
    cost::check(
        &largest,
        presets.len() * seeds.len(),
        arguments.jobs.unwrap_or(0),
        arguments.quiet,
    )?;
    interrupt::listen()?;
    let began = WallInstant::now();
    let time_limit = TimeLimit::new(&arguments.time);
    let each = presets.len() * seeds.len();
    let runs = each * scenarios.len();
    let millis =
        scenarios.iter().map(|inputs| inputs.scenario().run.duration.as_nanos() / 1_000_000);
    let simulated = millis.sum::<u64>() * each as u64;
    if !arguments.quiet {
        let scenarios = scenarios.len();
        let presets = presets.len();
        let seeds = seeds.len();
        output::message(&format!(
            "{scenarios} scenarios × {presets} stacks × {seeds} seeds: {runs} runs"
        ));
    }
    let results = {
        let bar = CampaignBar::new("presets", simulated, runs, arguments.quiet).until(time_limit);
        let watch = |step: Step| {
            match step {
                Step::Advanced(nanos) => bar.advance(nanos),
                Step::Ended => bar.count(),
            }
            time_limit.should_continue()
        };
        let stacks: Vec<Configuration> =
            presets.iter().map(|preset| preset.stack.clone()).collect();
        measure_scenarios(
            &scenarios,
            &stacks,
            &seeds,
            arguments.jobs.map_or(0, usize::from),
            &watch,
        )
        .map_err(Failure::Failed)?
    };
    interrupt::finish();
    let ended = results.iter().flatten().flatten().filter(|trial| trial.is_some()).count();
    let found: Vec<ScenarioRanking> =
        results.iter().map(|of_scenario| read(&presets, &own, &seeds, of_scenario)).collect();
    if found.iter().all(|scenario| scenario.seeds.is_empty()) {
        return Err(time_limit.failure(&format!(
            " after {ended} of {runs} runs: no seed has been run with every stack yet; --only \
             takes fewer presets"
        )));
    }
    let names = files
        .into_iter()
        .zip(&scenarios)
        .map(|(path, inputs)| (path, inputs.scenario().name.clone()))
        .collect();
    let matrix = Matrix {
        scenarios: names,
        presets,
        own,
        seeds,
        found,
        seconds: began.elapsed().as_secs_f64(),
    };
    if arguments.json {
        output::print_json(&matrix.report())?;
    } else if arguments.markdown {
        output::print(&matrix.markdown())?;
    } else {
        output::print(&matrix.text())?;
    }
    if ended < runs {
        time_limit.ended_early(&format!(
            " after {ended} of {runs} runs: the results cover the seeds \
                that finished with every stack"
        ))?;
    }
    match matrix.failures() {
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
        let path = &built_in::find_or_folder(Kind::Scenario, path)?;
        if !path.is_dir() {
            files.push(path.clone());
            continue;
        }
        let entries = std::fs::read_dir(path).map_err(|error| {
            Failure::Invalid(format!("cannot read {}: {error}", path.display()))
        })?;
        let mut inside: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
        inside.retain(|path| path.extension().is_some_and(|ending| ending == "toml"));
        if inside.is_empty() {
            return Err(Failure::Invalid(format!(
                "{} holds no scenario files (*.toml): name a folder that does, or files",
                path.display()
            )));
        }
        inside.sort();
        files.extend(inside);
    }
    Ok(files)
}

/// Our own stacks, the selected ones of the folder, and the user's with their places.
fn stacks(arguments: &Arguments, scenario: &Path) -> Result<(Vec<Preset>, Vec<usize>), Failure> {
    let folder = match &arguments.stacks {
        Some(folder) => folder.clone(),
        None => folder_near(scenario)?,
    };
    let mut others = chosen(arguments, &folder)?;
    let others_end = 2 + others.len();
    others.extend(load_files(&arguments.stack_files()?)?);
    let presets: Vec<Preset> = ours().into_iter().chain(unique(others)?).collect();
    let own = (others_end..presets.len()).collect();
    Ok((presets, own))
}

/// The success rate that belongs to an error rate.
fn success_rate(error_rate: Estimate) -> Estimate {
    Estimate { mean: 1.0 - error_rate.mean, ..error_rate }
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

/// The mean error rates of one stack: in its worst scenario, and over all scenarios.
struct ErrorRates<'a> {
    stack: &'a str,
    worst_scenario: &'a str,
    worst: f64,
    mean: f64,
}

impl Matrix {
    fn name(&self, place: usize) -> &str {
        &self.presets[place].name
    }

    /// How many runs failed, and the first.
    fn failures(&self) -> (usize, String) {
        let mut count = 0;
        let mut first = String::new();
        for ((_, scenario), found) in self.scenarios.iter().zip(&self.found) {
            for stack in &found.stacks {
                if count == 0
                    && let Some((seed, reason)) = stack.failures.first()
                {
                    let name = self.name(stack.preset);
                    first = format!("{name} in {scenario} on seed {}: {reason}", seed.0);
                }
                count += stack.failures.len();
            }
        }
        (count, first)
    }

    fn size(&self) -> String {
        format!(
            "{} scenarios × {} stacks × {} seeds",
            self.scenarios.len(),
            self.presets.len(),
            self.seeds.len()
        )
    }

    fn text(&self) -> String {
        let mut text = format!(
            "{}  {}  {:.1} s\n",
            paint(Style::Strong, "success rate"),
            self.size(),
            self.seconds
        );
        for ((_, scenario), found) in self.scenarios.iter().zip(&self.found) {
            let seeds = if found.seeds.len() < self.seeds.len() {
                format!("  ({} seeds)", found.seeds.len())
            } else {
                String::new()
            };
            let _ = writeln!(text, "\n{}{seeds}", paint(Style::Strong, scenario));
            let _ = writeln!(text, "{}", self.scenario(found));
        }
        let _ = writeln!(
            text,
            "\n{}\n{}",
            paint(Style::Strong, "all scenarios, ranked by each stack's worst one"),
            self.overall()
        );
        let _ = writeln!(text, "\n{}\n{}", paint(Style::Strong, "rules"), self.rules());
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

    fn scenario(&self, found: &ScenarioRanking) -> String {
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
                self.name(stack.preset).to_owned(),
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

    /// `None` if the stack at this place has no result in any scenario.
    fn error_rates(&self, place: usize) -> Option<ErrorRates<'_>> {
        let mut rates = Vec::new();
        for ((_, scenario), found) in self.scenarios.iter().zip(&self.found) {
            if let Some(stack) = found.stacks.iter().find(|stack| stack.preset == place)
                && let Some(error_rate) = stack.lost
            {
                rates.push((error_rate.mean, scenario.as_str()));
            }
        }
        let &(worst, worst_scenario) =
            rates.iter().max_by(|(rate, _), (other, _)| rate.total_cmp(other))?;
        let mean = rates.iter().map(|(rate, _)| rate).sum::<f64>() / rates.len() as f64;
        Some(ErrorRates { stack: self.name(place), worst_scenario, worst, mean })
    }

    /// The success rate of each stack in its worst scenario, and over all.
    fn overall(&self) -> String {
        let mut rows =
            Vec::from_iter((0..self.presets.len()).filter_map(|place| self.error_rates(place)));
        rows.shared_sort_by(|row, other| row.worst.total_cmp(&other.worst));
        let mut table = Table::new();
        table.load_style(NOTHING).set_header([
            "stack",
            "worst scenario",
            "success rate there",
            "mean success rate",
        ]);
        for row in rows {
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

    /// Places of the stacks that must meet the rules: the default, and the user's own.
    fn checked_stacks(&self) -> impl Iterator<Item = usize> {
        let default = self.presets.iter().position(|preset| preset.name == DEFAULT);
        default.into_iter().chain(self.own.iter().copied())
    }

    fn rules(&self) -> String {
        let mut table = Table::new();
        table.load_style(NOTHING).set_header([
            "scenario",
            "stack",
            "error rate at most half of off's",
            "no higher than the best preset's",
        ]);
        for ((_, scenario), found) in self.scenarios.iter().zip(&self.found) {
            for place in self.checked_stacks() {
                let Some(stack) = found.stacks.iter().find(|stack| stack.preset == place) else {
                    continue;
                };
                table.add_row([
                    scenario.clone(),
                    self.name(place).to_owned(),
                    self.rule_for_terminal(stack.half),
                    self.rule_for_terminal(stack.best),
                ]);
            }
        }
        table.trim_fmt()
    }

    fn rule_for_terminal(&self, rule: Option<Rule>) -> String {
        let Some(rule) = rule else { return "–".to_owned() };
        match self.name(rule.against) {
            OFF => painted(rule),
            rival => format!("{}  {rival}", painted(rule)),
        }
    }

    fn rule_for_markdown(&self, rule: Option<Rule>) -> String {
        let Some(rule) = rule else { return "–".to_owned() };
        match self.name(rule.against) {
            OFF => rule_text(rule),
            rival => format!("{} ({})", rule_text(rule), plain(rival)),
        }
    }

    /// One row per scenario, one column per stack, for a page of docs.
    fn markdown(&self) -> String {
        let mut text = "| success rate |".to_owned();
        for preset in &self.presets {
            let _ = write!(text, " {} |", plain(&preset.name));
        }
        for place in self.checked_stacks() {
            let name = plain(self.name(place));
            let _ = write!(
                text,
                " {name}: error rate at most half of off's | {name}: no higher than the best \
                 preset's |"
            );
        }
        let columns = 1 + self.presets.len() + 2 * self.checked_stacks().count();
        let _ = writeln!(text, "\n{}|", "|---".repeat(columns));
        for ((_, scenario), found) in self.scenarios.iter().zip(&self.found) {
            let _ = write!(text, "| {} |", code(scenario));
            let by_place: BTreeMap<usize, &StackResult> =
                found.stacks.iter().map(|stack| (stack.preset, stack)).collect();
            for stack in by_place.values() {
                match stack.lost.zip(stack.worst) {
                    Some((error_rate, (_, worst))) => {
                        let _ = write!(
                            text,
                            " {} |",
                            markdown_field(error_rate, worst, stack.fallbacks)
                        );
                    }
                    None => text.push_str(" – |"),
                }
            }
            for place in self.checked_stacks() {
                let stack = by_place[&place];
                let _ = write!(
                    text,
                    " {} | {} |",
                    self.rule_for_markdown(stack.half),
                    self.rule_for_markdown(stack.best)
                );
            }
            text.push('\n');
        }
        let _ = writeln!(
            text,
            "\nIn %: mean ± half its 95 % interval, and (worst seed). \"By fallback\": requests \
             that got a fallback response, which count as successes; omitted where there are \
             none. {}, from seed {} on.",
            self.size(),
            self.seeds[0].0
        );
        text
    }

    fn report(&self) -> Value {
        let ends = |found: Option<Estimate>| {
            let interval = found.and_then(|found| found.interval());
            json!({ "mean": found.map(|found| found.mean), "low": interval.map(|ends| ends.0), "high": interval.map(|ends| ends.1) })
        };
        let rule = |rule: Option<Rule>| {
            rule.map(|rule| {
                json!({
                    "against": self.name(rule.against), "verdict": rule.verdict().name(), "seeds_needed": rule.judged.seeds_needed,
                    "beyond": ends(Some(rule.beyond)), "worst_beyond": rule.worst_beyond,
                })
            })
        };
        let stack = |stack: &StackResult| {
            json!({
                "name": self.name(stack.preset),
                "answered": ends(stack.lost.map(success_rate)),
                "lost": ends(stack.lost),
                "degraded": ends(stack.fallbacks),
                "worst": stack.worst.map(|(seed, error_rate)| json!({ "seed": seed.0, "seed_text": seed.0.to_string(), "lost": error_rate })),
                "to_default": ends(stack.to_default),
                "to_off": ends(stack.to_off),
                "failures": stack.failures.iter().map(|(seed, reason)| json!({ "seed": seed.0, "seed_text": seed.0.to_string(), "reason": reason })).collect::<Vec<_>>(),
                "half_of_off": rule(stack.half),
                "best_preset": rule(stack.best),
            })
        };
        let scenario = |((path, name), found): (&(PathBuf, String), &ScenarioRanking)| {
            json!({
                "name": name, "file": path.display().to_string(),
                "seeds": found.seeds.iter().map(|seed| seed.0).collect::<Vec<_>>(),
                "seeds_text": hms_inputs::seeds::texts(&found.seeds),
                "stacks": found.stacks.iter().map(stack).collect::<Vec<_>>(),
            })
        };
        json!({
            "seeds": self.seeds.iter().map(|seed| seed.0).collect::<Vec<_>>(),
            "seeds_text": hms_inputs::seeds::texts(&self.seeds),
            "tolerance": TOLERANCE,
            "wall_seconds": self.seconds,
            "worlds": self.scenarios.iter().zip(&self.found).map(scenario).collect::<Vec<_>>(),
        })
    }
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
