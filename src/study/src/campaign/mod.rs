//! Campaigns: many trials, from one file, into one table.
//!
//! A campaign is a factorial experiment. Axes are multiplied, a *variant* (`[[case]]` in the file)
//! holds values that change together, and `where` leaves combinations out. Each *configuration* that
//! remains is run several times (*replicates*). Seeds derive from the campaign's seed, the scenario's
//! name and the number of the replicate. Every configuration therefore runs on the same seeds, and
//! differences are taken pair by pair (common random numbers; Law, "Simulation Modeling and
//! Analysis", 5th ed., section 11.2).
//!
//! [`load`] reads a file, expands it, and reports everything that can be wrong with it before
//! anything runs. [`Sweep`] is a folder of results that is being filled: it runs what is missing
//! and commits what is finished.
//!
//! **Contract.** A run's id is the digest of everything that decides it. Results do not depend on
//! the number of threads, on the order in which runs finish, or on how often the campaign was
//! interrupted. A trial that fails is data: it is listed with its reason, and run again only if
//! that is asked for.

mod completion;
pub mod distributed;
mod expansion;
mod file;
mod folder;
mod identical;
mod layout;
mod overview;
mod reference;
mod reuse;
mod rows;
mod sample;
mod snapshot;
mod sorter;
mod spooled;
mod stored;
mod summary;
mod sweep;
mod tables;
mod workers;

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use hms_inputs::Inputs;
use hms_inputs::input_files::{InputError, read};
use hms_machine::Seed;
use hms_trial::{DEFINITIONS, Figure};

pub use file::schema;
pub use folder::SweepError;
pub use identical::without_effect;
pub use layout::{Factor, Layout};
pub use overview::Overview;
pub use reference::reference;
pub use reference::rows as reference_rows;
pub use rows::{End, Finished};
pub use sample::Design;
pub use snapshot::Snapshot;
pub use stored::{StoredCampaign, StoredConfiguration, read_stored};
pub use summary::{ConfigurationSummary, Summary};
pub use sweep::{Opening, Sweep, free_folder};
pub use tables::{CONFIGURATIONS, EFFECTS, INCIDENTS, RUNS};
pub use workers::Step;

/// A campaign that has been read and expanded.
#[derive(Clone, Debug)]
pub struct Campaign {
    /// Its file.
    pub path: PathBuf,
    /// The file's text.
    pub text: String,
    /// Short name, used for the folder of results.
    pub name: String,
    /// What it is to find out.
    pub description: String,
    /// Runs of each configuration.
    pub replicates: u32,
    /// The seed from which those of the runs derive.
    pub seed: Seed,
    /// Objectives in the final table, which is sorted by the first.
    pub objectives: Vec<Figure>,
    /// What is compared, in order. Never empty.
    pub configurations: Vec<Configuration>,
    /// Why points of its sample are invalid, and so are no configurations.
    pub invalid: Vec<String>,
}

/// A combination of settings.
#[derive(Clone, Debug)]
pub struct Configuration {
    /// Its place in the campaign.
    pub index: usize,
    /// Name of the scenario's file, without its ending.
    pub scenario: String,
    /// The scenario's file.
    pub scenario_path: PathBuf,
    /// The stack's file; `None`: all defaults.
    pub stack_path: Option<PathBuf>,
    /// The name of its variant, which files and tables call `case`.
    pub case: Option<String>,
    /// What the campaign sets: first what is fixed, then what the variant sets, then the axes;
    /// each path once.
    pub settings: Vec<Setting>,
    /// Its seed is a placeholder; [`Campaign::run`] gives the inputs with the seed of a run.
    pub(crate) inputs: Inputs,
}

/// A value that a campaign sets.
#[derive(Clone, Debug)]
pub struct Setting {
    /// Path with its prefix `scenario.` or `stack.`.
    pub path: String,
    /// The value, as in a file.
    pub value: toml::Value,
}

/// Equal values are one value, however they are written.
impl PartialEq for Setting {
    fn eq(&self, other: &Setting) -> bool {
        self.path == other.path && (self.value == other.value || self.meaning() == other.meaning())
    }
}

impl Setting {
    /// A text that is the same for `"300ms"` and `"0.3s"`.
    pub(crate) fn meaning(&self) -> String {
        match crate::expression::Value::from_toml(&self.value).and_then(|value| value.in_unit()) {
            // Twelve digits hide how a unit was converted.
            Some((number, unit)) => format!("{number:.11e} {unit}"),
            None => self.value.to_string(),
        }
    }

    /// The value for reading: texts without quotes.
    pub fn shown(&self) -> String {
        match &self.value {
            toml::Value::String(text) => text.clone(),
            other => other.to_string(),
        }
    }
}

/// One run of a campaign.
#[derive(Clone, Debug)]
pub struct Run {
    /// Its place: configuration × replicates + replicate.
    pub index: usize,
    /// Its configuration's place.
    pub configuration: usize,
    /// Which of the configuration's runs, from 0.
    pub replicate: u32,
    /// Everything that decides what happens.
    pub inputs: Inputs,
}

impl Run {
    /// Digest of everything that decides it: 32 hexadecimal digits.
    pub fn id(&self) -> &str {
        self.inputs.run_id()
    }
}

/// Reads a campaign's file, the scenarios and stack configurations it names, and expands it.
///
/// # Errors
/// [`InputError`]. Without an error, every configuration has been checked.
pub fn load(path: &Path) -> Result<Campaign, InputError> {
    let text = read(path)?;
    let parsed =
        file::parse(&text).map_err(InputError::wrong(&path.display().to_string(), &text))?;
    let (configurations, invalid) = expansion::expand(path, &text, &parsed)?;
    let stem = path.file_stem().map_or_else(|| "campaign".into(), |stem| stem.to_string_lossy());
    let objectives = file::objectives_among(&text, &parsed, &figures_of(&configurations))
        .map_err(InputError::wrong(&path.display().to_string(), &text))?;
    Ok(Campaign {
        path: path.to_owned(),
        name: parsed.file.name.clone().unwrap_or_else(|| stem.into_owned()),
        description: parsed.file.description.clone(),
        replicates: parsed.file.replicates,
        seed: Seed(parsed.file.seed),
        objectives,
        configurations,
        invalid,
        text,
    })
}

/// Every objective, and then the further figures that any of these configurations has, by name.
fn figures_of(configurations: &[Configuration]) -> Vec<Figure> {
    let mut further = BTreeMap::new();
    for Configuration { inputs, .. } in configurations {
        for figure in Figure::further(inputs.scenario(), inputs.stack()) {
            further.entry(figure.name.clone()).or_insert(figure);
        }
    }
    DEFINITIONS.iter().map(Figure::from).chain(further.into_values()).collect()
}

/// Those of the `names` that are figures of these configurations.
fn named_figures(names: &[String], configurations: &[Configuration]) -> Vec<Figure> {
    let all = figures_of(configurations);
    names
        .iter()
        .filter_map(|name| all.iter().find(|figure| figure.name == *name).cloned())
        .collect()
}

impl Campaign {
    /// All that its runs measure: the objectives in the order of [`DEFINITIONS`], and then the figures
    /// of loads and scripts.
    pub fn figures(&self) -> Vec<Figure> {
        figures_of(&self.configurations)
    }

    /// The [varying paths](Campaign::varying_paths) that do not follow from the case.
    pub fn axis_paths(&self) -> Vec<&str> {
        let mut first_of_case = BTreeMap::new();
        for configuration in &self.configurations {
            first_of_case.entry(&configuration.case).or_insert(configuration);
        }
        let varies = |path: &&str| {
            let differs =
                |one: &Configuration| one.setting(path) != first_of_case[&one.case].setting(path);
            self.configurations.iter().any(differs)
        };
        self.setting_paths().into_iter().filter(varies).collect()
    }

    /// The points of its sample; `None` for a grid.
    pub fn design(&self) -> Option<Design> {
        let value =
            |at: usize, path: &str| Some(self.configurations[at].setting(path)?.value.to_string());
        Design::read(&self.text, self.configurations.len(), value)
    }

    /// Whether the seeds of any of its scenarios draw episodes.
    pub fn has_episodes(&self) -> bool {
        self.configurations.iter().any(|one| one.inputs.stated_scenario().episodes.is_some())
    }

    /// How many runs it has.
    pub fn run_count(&self) -> usize {
        self.configurations.len() * self.replicates as usize
    }

    /// The run at that place.
    ///
    /// # Panics
    /// If there are not so many runs.
    pub fn run(&self, index: usize) -> Run {
        let replicates = self.replicates as usize;
        let configuration = index / replicates;
        let replicate = (index % replicates) as u32;
        let Configuration { scenario, inputs, .. } = &self.configurations[configuration];
        let seed = expansion::seed(self.seed, scenario, replicate);
        Run { index, configuration, replicate, inputs: inputs.with_seed(seed) }
    }

    /// All runs, in order.
    pub fn runs(&self) -> impl Iterator<Item = Run> + '_ {
        (0..self.run_count()).map(|index| self.run(index))
    }

    /// The places of the runs whose id begins with `prefix`; of equal runs, the first.
    pub fn find(&self, prefix: &str) -> Vec<usize> {
        let mut seen = BTreeSet::new();
        let found = self.runs().filter(|run| run.id().starts_with(prefix));
        found.filter(|run| seen.insert(run.id().to_owned())).map(|run| run.index).collect()
    }

    /// The places of the runs by their ids. Equal configurations have runs with the same ids.
    fn places(&self) -> BTreeMap<String, Vec<usize>> {
        let mut places: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for run in self.runs() {
            places.entry(run.id().to_owned()).or_default().push(run.index);
        }
        places
    }

    /// Digest of the ids of all runs, in order: 64 hexadecimal digits. Equal digests are equal
    /// campaigns, whatever their files look like.
    pub fn digest(&self) -> String {
        let mut hasher = blake3::Hasher::new();
        for run in self.runs() {
            hasher.update(run.id().as_bytes());
        }
        hasher.finalize().to_hex().to_string()
    }

    /// Paths of the settings of any configuration, in the order in which they first appear.
    pub fn setting_paths(&self) -> Vec<&str> {
        let mut paths: Vec<&str> = Vec::new();
        for setting in self.configurations.iter().flat_map(|configuration| &configuration.settings)
        {
            if !paths.contains(&setting.path.as_str()) {
                paths.push(&setting.path);
            }
        }
        paths
    }

    /// Those of [`Campaign::setting_paths`] that are not the same in all configurations.
    pub fn varying_paths(&self) -> Vec<&str> {
        let first = &self.configurations[0];
        let varies = |path: &&str| {
            self.configurations.iter().any(|other| other.setting(path) != first.setting(path))
        };
        self.setting_paths().into_iter().filter(varies).collect()
    }
}

impl Configuration {
    /// What it sets at `path`.
    pub fn setting(&self, path: &str) -> Option<&Setting> {
        self.settings.iter().find(|setting| setting.path == path)
    }

    /// Scenario, variant and settings, for messages.
    pub fn name(&self) -> String {
        let variant = self.case.iter().map(|variant| format!("case {variant}"));
        let settings =
            self.settings.iter().map(|setting| format!("{} = {}", setting.path, setting.shown()));
        std::iter::once(self.scenario.clone())
            .chain(variant)
            .chain(settings)
            .collect::<Vec<_>>()
            .join(", ")
    }

    /// What it is run with.
    pub fn inputs(&self) -> &Inputs {
        &self.inputs
    }
}
