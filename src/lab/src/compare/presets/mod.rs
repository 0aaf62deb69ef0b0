//! Compares presets with the default on the same seeds: in several objectives on one scenario
//! ([`run`]), or by their success rates on many ([`scenarios::run`]). Nothing is written.
//!
//! If the caller stops the runs, the outcome covers the seeds that finished with every preset.

mod report;
pub mod scenarios;

use std::path::{Path, PathBuf};
use std::time::Instant as WallInstant;

use hms_inputs::{InputError, Inputs};
use hms_machine::Seed;
use hms_stack::Configuration;
use hms_study::presets::{
    Cause, Harm, Preset, PresetError, Ranked, asked, causes, check, load_folder, objective, ours,
    rank,
};
use hms_study::trials::{Measured, measure_scenarios, met_by_all};
use hms_trial::Definition;

pub use super::runs::{Event, Size};
use super::{known_objectives, runs};
use crate::Stop;
use crate::compare::paired::{Compared, pairs_min};
use crate::cost::TooLarge;

/// Presets whose main cause of harm is looked for; each takes one more run.
const CAUSES_SHOWN: usize = 6;

/// How to rank presets on one scenario.
#[derive(Clone, Debug)]
pub struct Options {
    /// The scenario as the user named it, for the report.
    pub scenario: PathBuf,
    /// The objective by which presets are ranked.
    pub objective: &'static Definition,
    /// Seeds to run with each preset.
    pub seeds: Vec<Seed>,
    /// Whether to run even with too few seeds for a significant result.
    pub allows_few_seeds: bool,
    /// Threads; 0: one per core. Results do not depend on it.
    pub jobs: usize,
}

/// The presets on one scenario, each compared with the default.
#[derive(Debug)]
pub struct Ranking {
    /// The scenario as the user named it.
    pub scenario: PathBuf,
    /// The inputs on which every preset ran.
    pub inputs: Inputs,
    /// The objective by which presets are ranked.
    pub objective: &'static Definition,
    /// The default, `off`, and the other presets in the given order.
    pub presets: Vec<Preset>,
    /// The seeds that finished with every preset; at least one.
    pub seeds: Vec<Seed>,
    /// The results of each preset, best first.
    pub ranked: Vec<Ranked>,
    /// The wall time of the runs and their statistics.
    pub seconds: f64,
}

impl Ranking {
    /// The preset that has these results.
    pub fn preset(&self, found: &Ranked) -> &Preset {
        &self.presets[found.preset]
    }

    /// The fewest seeds that can give a significant result.
    pub fn seeds_needed(&self) -> usize {
        seeds_needed(self.presets.len(), self.objective)
    }

    /// The first few harmful presets, each with the likely cause of its harm. This takes one more
    /// run of each, on the seed of the inputs and on the global thread pool.
    pub fn likely_causes(&self, stop: Stop<'_>) -> Vec<(&Ranked, Option<Cause>)> {
        let hurting: Vec<&Ranked> = self
            .ranked
            .iter()
            .filter(|found| found.harm() == Some(Harm::Significant))
            .take(CAUSES_SHOWN)
            .collect();
        if hurting.is_empty() {
            return Vec::new();
        }

        let stacks: Vec<Configuration> =
            hurting.iter().map(|found| self.preset(found).stack.clone()).collect();
        let main_causes = causes(&self.inputs, &stacks, &|| !stop());
        hurting.into_iter().zip(main_causes).collect()
    }
}

/// Why there is no comparison.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// No objective has this name.
    #[error(
        "no objective is called `{0}`: --objective takes one of {known}",
        known = known_objectives()
    )]
    UnknownObjective(String),
    /// A folder lacks a preset that was asked for.
    #[error("{} has no preset `{name}`: --only takes some of {}", folder.display(), known.join(", "))]
    UnknownPreset {
        /// The folder of presets.
        folder: PathBuf,
        /// The name that was asked for.
        name: String,
        /// The names that the folder has.
        known: Vec<String>,
    },
    /// A folder of scenarios cannot be read.
    #[error("cannot read {}: {source}", folder.display())]
    Unreadable {
        /// The folder.
        folder: PathBuf,
        /// The error of the file system.
        source: std::io::Error,
    },
    /// A folder of scenarios has none.
    #[error("{} holds no scenario files (*.toml): name a folder that does, or files", folder.display())]
    NoScenarios {
        /// The folder.
        folder: PathBuf,
    },
    /// No difference could be significant with so few seeds.
    #[error(
        "{seeds} seeds are too few for a significant result with {presets} presets: use --seeds \
         {needed}, compare fewer presets (--only), or add --anyway to see the means"
    )]
    TooFewSeeds {
        /// The seeds that were asked for.
        seeds: usize,
        /// The number of presets, with the default and `off`.
        presets: usize,
        /// The fewest seeds that would do.
        needed: usize,
    },
    /// The files of presets are wrong.
    #[error(transparent)]
    Preset(#[from] PresetError),
    /// A preset does not fit a scenario.
    #[error(transparent)]
    Stack(#[from] InputError),
    /// The runs do not fit into memory.
    #[error(transparent)]
    TooLarge(#[from] TooLarge),
    /// Threads cannot be started.
    #[error("{0}")]
    Threads(String),
    /// The caller has stopped the runs before a seed finished with every preset.
    #[error("stopped after {ended} of {runs} runs: no seed has been run with every preset yet")]
    Stopped {
        /// The runs that had ended.
        ended: usize,
        /// The runs that were planned.
        runs: usize,
    },
}

/// The objective of this name, by which presets can be ranked.
pub fn objective_named(name: &str) -> Result<&'static Definition, Error> {
    objective(name).ok_or_else(|| Error::UnknownObjective(name.to_owned()))
}

/// The presets of a folder that `only` names, or all if it names none.
pub fn chosen(folder: &Path, only: &[String]) -> Result<Vec<Preset>, Error> {
    let mut presets = load_folder(folder)?;
    if only.is_empty() {
        return Ok(presets);
    }

    let known: Vec<String> = presets.iter().map(|preset| preset.name.clone()).collect();
    for name in only {
        if !known.contains(name) {
            let folder = folder.to_owned();
            return Err(Error::UnknownPreset { folder, name: name.clone(), known });
        }
    }
    presets.retain(|preset| only.contains(&preset.name));
    Ok(presets)
}

/// The fewest seeds that can give a significant result with this many presets, the default
/// included.
pub fn seeds_needed(presets: usize, objective: &Definition) -> usize {
    pairs_min((presets - 1) * asked(objective).len())
}

/// The comparison with the default in an objective, where there is one.
pub fn compared_in<'a>(found: &'a Ranked, objective: &Definition) -> Option<&'a Compared> {
    found.compared.iter().find(|compared| compared.objective.name == objective.name)
}

/// Runs the default, `off` and the `others` on every seed, and ranks them.
pub fn run(
    inputs: &Inputs,
    others: &[Preset],
    options: &Options,
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
) -> Result<Ranking, Error> {
    let mut presets = ours().to_vec();
    presets.extend_from_slice(others);
    check(&presets, inputs.stated_scenario())?;
    let needed = seeds_needed(presets.len(), options.objective);
    if options.seeds.len() < needed && !options.allows_few_seeds {
        let seeds = options.seeds.len();
        return Err(Error::TooFewSeeds { seeds, presets: presets.len(), needed });
    }

    let only_scenario = std::slice::from_ref(inputs);
    let runs = measure(only_scenario, &presets, &options.seeds, options.jobs, progress, stop)?;
    let (finished, measured) = met_by_all(&runs.results[0]);
    if finished.is_empty() {
        return Err(runs.stopped());
    }

    let seeds: Vec<Seed> = finished.into_iter().map(|place| options.seeds[place]).collect();
    let mut ranked = rank(&presets, &seeds, &measured, options.objective);
    for mean in ranked.iter_mut().flat_map(|preset| &mut preset.means).flatten() {
        *mean = hms_study::pooling::in_scenario(inputs.stated_scenario(), *mean);
    }
    Ok(Ranking {
        scenario: options.scenario.clone(),
        inputs: inputs.clone(),
        objective: options.objective,
        presets,
        seeds,
        ranked,
        seconds: runs.began.elapsed().as_secs_f64(),
    })
}

/// The runs of a comparison, as far as they were made.
struct Runs {
    size: Size,
    began: WallInstant,
    /// By scenario, preset and seed; `None` for a run that was not made.
    results: Vec<Vec<Vec<Option<Measured>>>>,
}

impl Runs {
    fn ended(&self) -> usize {
        self.results.iter().flatten().flatten().filter(|trial| trial.is_some()).count()
    }

    fn stopped(&self) -> Error {
        Error::Stopped { ended: self.ended(), runs: self.size.runs() }
    }
}

/// Runs every preset on every seed of every scenario, if they fit into memory.
fn measure(
    scenarios: &[Inputs],
    presets: &[Preset],
    seeds: &[Seed],
    jobs: usize,
    progress: &(dyn Fn(Event) + Sync),
    stop: Stop<'_>,
) -> Result<Runs, Error> {
    let size = runs::announce(scenarios, presets, seeds.len(), jobs, progress)?;
    let began = WallInstant::now();

    let watch = runs::watch(progress, stop);
    let stacks: Vec<Configuration> = presets.iter().map(|preset| preset.stack.clone()).collect();
    let results =
        measure_scenarios(scenarios, &stacks, seeds, jobs, &watch).map_err(Error::Threads)?;
    progress(Event::Measured);
    Ok(Runs { size, began, results })
}
