//! Compares the same stacks on many scenarios by their success rates, and checks the default and
//! the user's own stacks against the rules of [`hms_study::presets::scenarios`].

use std::path::{Path, PathBuf};

use hms_evolve::proof::Estimate;
use hms_inputs::Inputs;
use hms_machine::Seed;
use hms_machine::sort::SharedSort;
use hms_machine::statistics::average;
use hms_study::presets::scenarios::{Rule, ScenarioRanking, StackResult, TOLERANCE, read};
use hms_study::presets::{DEFAULT, Preset, check, ours, unique};
use serde_json::{Value, json};

use super::{Error, Event, Size, measure};
use crate::Stop;

/// How to compare stacks on many scenarios.
#[derive(Clone, Debug)]
pub struct Options {
    /// The presets of other systems. The best of them sets the bound of a rule.
    pub rivals: Vec<Preset>,
    /// The user's own stacks, which must meet the rules as the default does.
    pub own: Vec<Preset>,
    /// Seeds to run with each stack on each scenario.
    pub seeds: Vec<Seed>,
    /// Threads; 0: one per core. Results do not depend on it.
    pub jobs: usize,
}

/// The results of every stack on every scenario.
#[derive(Debug)]
pub struct Matrix {
    /// File and name of each scenario.
    pub scenarios: Vec<(PathBuf, String)>,
    /// The default, `off`, the rivals, and the user's own stacks.
    pub presets: Vec<Preset>,
    /// Places of the user's own stacks.
    own: Vec<usize>,
    /// The planned seeds. Each scenario's results name those that finished there.
    pub seeds: Vec<Seed>,
    /// The results on each scenario.
    pub found: Vec<ScenarioRanking>,
    /// The planned runs.
    pub size: Size,
    /// The runs that have ended; fewer than planned if the caller stopped them.
    pub ended: usize,
    /// The wall time of the runs and their statistics.
    pub seconds: f64,
}

/// The mean error rates of one stack: in its worst scenario, and over all scenarios.
#[derive(Clone, Copy, Debug)]
pub struct ErrorRates<'a> {
    /// The name of the stack.
    pub stack: &'a str,
    /// The name of the scenario in which its error rate is highest.
    pub worst_scenario: &'a str,
    /// Its error rate there.
    pub worst: f64,
    /// Its mean error rate over all scenarios.
    pub mean: f64,
}

impl Matrix {
    /// The name of the stack at this place.
    pub fn name(&self, place: usize) -> &str {
        &self.presets[place].name
    }

    /// Places of the stacks that must meet the rules: the default, and the user's own.
    pub fn checked_stacks(&self) -> impl Iterator<Item = usize> {
        let default = self.presets.iter().position(|preset| preset.name == DEFAULT);
        default.into_iter().chain(self.own.iter().copied())
    }

    /// The error rates of the stacks that have a result, best first by each one's worst scenario.
    pub fn overall(&self) -> Vec<ErrorRates<'_>> {
        let mut rows: Vec<ErrorRates<'_>> =
            (0..self.presets.len()).filter_map(|place| self.error_rates(place)).collect();
        rows.shared_sort_by(|row, other| row.worst.total_cmp(&other.worst));
        rows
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
        let mean = average(rates.iter().map(|(rate, _)| rate));
        Some(ErrorRates { stack: self.name(place), worst_scenario, worst, mean })
    }

    /// The object of `hms presets --scenarios --json`.
    pub fn to_json(&self) -> Value {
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

/// The success rate that belongs to an error rate.
pub fn success_rate(error_rate: Estimate) -> Estimate {
    Estimate { mean: 1.0 - error_rate.mean, ..error_rate }
}

/// The scenario files in a folder, by name.
pub fn files_in(folder: &Path) -> Result<Vec<PathBuf>, Error> {
    let entries = std::fs::read_dir(folder)
        .map_err(|source| Error::Unreadable { folder: folder.to_owned(), source })?;
    let mut files: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).collect();
    files.retain(|path| path.extension().is_some_and(|ending| ending == "toml"));
    if files.is_empty() {
        return Err(Error::NoScenarios { folder: folder.to_owned() });
    }
    files.sort();
    Ok(files)
}

/// Runs every stack on every seed of every scenario, and compares them. Each scenario comes with
/// its file, for the report.
pub fn run(
    scenarios: Vec<(PathBuf, Inputs)>,
    options: &Options,
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
) -> Result<Matrix, Error> {
    let (files, scenarios): (Vec<PathBuf>, Vec<Inputs>) = scenarios.into_iter().unzip();
    let others = unique(options.rivals.iter().chain(&options.own).cloned().collect())?;
    let presets: Vec<Preset> = ours().into_iter().chain(others).collect();
    let own: Vec<usize> = (presets.len() - options.own.len()..presets.len()).collect();
    for inputs in &scenarios {
        check(&presets, inputs.stated_scenario())?;
    }

    let seeds = options.seeds.clone();
    let runs = measure(&scenarios, &presets, &seeds, options.jobs, progress, stop)?;
    let mut found: Vec<ScenarioRanking> =
        runs.results.iter().map(|of_scenario| read(&presets, &own, &seeds, of_scenario)).collect();
    for (ranking, inputs) in found.iter_mut().zip(&scenarios) {
        let means =
            ranking.stacks.iter_mut().flat_map(|stack| [&mut stack.lost, &mut stack.fallbacks]);
        for mean in means.flatten() {
            *mean = hms_study::pooling::in_scenario(inputs.stated_scenario(), *mean);
        }
    }
    if found.iter().all(|scenario| scenario.seeds.is_empty()) {
        return Err(runs.stopped());
    }

    let names = scenarios.iter().map(|inputs| inputs.scenario().name.clone());
    Ok(Matrix {
        scenarios: files.into_iter().zip(names).collect(),
        presets,
        own,
        seeds,
        found,
        size: runs.size,
        ended: runs.ended(),
        seconds: runs.began.elapsed().as_secs_f64(),
    })
}
