//! A campaign with all its inputs as one text, and the numbers of its trials and batches.
//!
//! The text lists configurations and not trials, so its size does not depend on the replicates.
//! Trial `n` is replicate `n / configurations` of configuration `n % configurations`: every batch
//! has about the same cost, and the first batches already compare all configurations.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::PathBuf;

use hms_inputs::cost::estimate;
use hms_inputs::input_files::parse_stack;
use hms_inputs::{Inputs, SideFile, Texts};
use hms_machine::Seed;
use hms_results::{Build, SCHEMA_VERSION};
use hms_trial::{Detail, render_changes};
use serde::{Deserialize, Serialize};

use super::PlanError;
use crate::campaign::expansion::RUNS_MAX;
use crate::campaign::{Campaign, Configuration, Run, Setting};

/// Version of the formats of plans and shards.
const FORMAT_VERSION: u32 = 1;
/// Most trials in a batch, whose results are held in memory.
pub const BATCH_MAX: usize = 10_000;
/// Events that a core simulates in a second (measured with `lan-3-zones`).
const EVENTS_PER_SECOND: f64 = 1.4e6;
/// A plan has about this many batches, unless they would be shorter or longer than
/// [`BATCH_SECONDS`].
const BATCHES: f64 = 256.0;
/// Shorter batches spend over 1 % on scheduling and files; longer ones lose too much when a process
/// is killed.
const BATCH_SECONDS: Range<f64> = 5.0..60.0;
/// Memory that a trial takes until its batch is stored (measured by
/// `src/python/benches/campaigns.py`).
const RESULT_BYTES: f64 = 20e3;

/// Identifies the programs that give the same results: by version, formats and the sources of the
/// simulator.
pub fn simulator_version() -> String {
    let digest = digest(&format!("{FORMAT_VERSION} {SCHEMA_VERSION} {}", crate::sources::OF_TRIAL));
    format!("{}+{}", env!("CARGO_PKG_VERSION"), &digest[..12])
}

/// A frozen campaign.
#[derive(Debug)]
pub struct Plan {
    campaign: Campaign,
    text: String,
    id: String,
    batch: usize,
    pub(super) build: Build,
    /// The plan's file and the simulator that made it, if that is another one.
    foreign: Option<(String, String)>,
}

/// What the files of all versions have.
#[derive(Deserialize)]
struct Head {
    simulator: String,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    simulator: String,
    commit: Option<String>,
    id: String,
    campaign: Frozen,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Frozen {
    name: String,
    description: String,
    seed: u64,
    /// Only in the file: the id of the plan does not cover it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    seed_text: Option<String>,
    replicates: u32,
    batch: usize,
    objectives: Vec<String>,
    source: String,
    configurations: Vec<FrozenConfiguration>,
    /// Scenarios and the files that they refer to, by digest.
    texts: BTreeMap<String, String>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct FrozenConfiguration {
    scenario: String,
    case: Option<String>,
    /// Paths and TOML values.
    settings: Vec<(String, String)>,
    /// Digest of the scenario's text.
    text: String,
    /// Names in the scenario, and digests.
    files: Vec<(String, String)>,
    /// The parameters that differ from their defaults, and the overrides, as TOML.
    stack: String,
    /// Id of its run with seed 0.
    id: String,
}

impl Plan {
    /// Freezes a campaign, with `batch` trials in a batch (1 to [`BATCH_MAX`]); by default as many
    /// as take 5 to 60 seconds.
    pub fn new(campaign: Campaign, batch: Option<usize>, build: &Build) -> Plan {
        let all = seconds(&campaign);
        let fitting = (all / BATCHES).clamp(BATCH_SECONDS.start, BATCH_SECONDS.end) / all
            * campaign.run_count() as f64;
        let batch =
            batch.unwrap_or(fitting.ceil() as usize).clamp(1, BATCH_MAX.min(campaign.run_count()));
        let frozen = Frozen::of(&campaign, batch);
        let file = File {
            simulator: simulator_version(),
            commit: build.commit.clone(),
            id: frozen.id(&simulator_version()),
            campaign: Frozen { seed_text: Some(campaign.seed.0.to_string()), ..frozen },
        };
        let text = serde_json::to_string_pretty(&file).expect("a plan is JSON") + "\n";
        Plan { campaign, text, id: file.id, batch, build: build.clone(), foreign: None }
    }

    /// Reads the text of a plan; `place` is its name in messages. The plan of another simulator can
    /// be read and merged, but takes no new results.
    ///
    /// # Errors
    /// [`PlanError::Version`] if another simulator's plan cannot be read, and
    /// [`PlanError::Invalid`] if it is not as it was written.
    pub fn parse(bytes: &[u8], place: &str) -> Result<Plan, PlanError> {
        let invalid = |problem| {
            PlanError::invalid(place.to_owned(), "Copy it again, or plan the campaign again")(
                problem,
            )
        };
        let text = String::from_utf8_lossy(bytes).into_owned();
        let head: Head = serde_json::from_str(&text).map_err(|error| invalid(error.to_string()))?;
        let foreign =
            (head.simulator != simulator_version()).then(|| (place.to_owned(), head.simulator));
        let invalid = |problem| match &foreign {
            Some(foreign) => other_version(foreign, "plan the campaign again"),
            None => invalid(problem),
        };
        let file = File::parse(&text).map_err(|error| invalid(error.to_string()))?;
        if file.campaign.id(&file.simulator) != file.id {
            return Err(invalid("it was changed after it was planned".to_owned()));
        }
        let campaign = file.campaign.resolve(place, foreign.is_none()).map_err(invalid)?;
        let mut build = Build { commit: file.commit, ..Build::default() };
        // Merged results name the simulator that made them, so that no sweep of this one takes them
        // for its own.
        if foreign.is_some() {
            build.version = file.simulator;
        }
        Ok(Plan { campaign, text, id: file.id, batch: file.campaign.batch, build, foreign })
    }

    /// Checks that this simulator has made the plan. Results of two simulators must not be mixed,
    /// so running a trial needs that.
    ///
    /// # Errors
    /// [`PlanError::Version`].
    pub fn check_version(&self) -> Result<(), PlanError> {
        let alternative = "recompute it in a new folder with `hms sweep PLAN` or `hms plan PLAN`";
        self.foreign.as_ref().map_or(Ok(()), |foreign| Err(other_version(foreign, alternative)))
    }

    /// The simulator that made the plan, if it is not this one.
    pub fn other_simulator(&self) -> Option<&str> {
        self.foreign.as_ref().map(|(_, simulator)| simulator.as_str())
    }

    /// What is run.
    pub fn campaign(&self) -> &Campaign {
        &self.campaign
    }

    /// The content of its file.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Digest of the campaign, its inputs, the size of batches and the simulator: 16 hexadecimal
    /// digits.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Trials in a batch; the last one may have fewer.
    pub fn batch_size(&self) -> usize {
        self.batch
    }

    /// How many batches it has.
    pub fn batches(&self) -> usize {
        self.campaign.run_count().div_ceil(self.batch)
    }

    /// The numbers of the trials of a batch.
    pub fn trials(&self, batch: usize) -> Range<usize> {
        batch * self.batch..((batch + 1) * self.batch).min(self.campaign.run_count())
    }

    /// The trial with this number, from 0.
    pub fn trial(&self, number: usize) -> Option<Run> {
        (number < self.campaign.run_count()).then(|| self.campaign.run(self.place(number)))
    }

    /// Rough processor time of all trials, in seconds, from their expected events.
    pub fn estimated_seconds(&self) -> f64 {
        seconds(&self.campaign)
    }

    /// Bytes of memory to reserve for a slice on this many cores. Runs count twice, since their
    /// estimate may be half of the truth.
    pub fn estimated_bytes(&self, cores: u16) -> f64 {
        let largest = self
            .campaign
            .configurations
            .iter()
            .map(|configuration| estimate(configuration.inputs()).memory)
            .fold(0.0, f64::max);
        2.0 * largest * f64::from(cores) + RESULT_BYTES * self.batch as f64
    }

    /// The place of a trial in the campaign.
    pub(super) fn place(&self, number: usize) -> usize {
        let configurations = self.campaign.configurations.len();
        number % configurations * self.campaign.replicates as usize + number / configurations
    }

    /// The number of the trial at a place of the campaign.
    pub(super) fn number(&self, place: usize) -> usize {
        let replicates = self.campaign.replicates as usize;
        place % replicates * self.campaign.configurations.len() + place / replicates
    }
}

impl File {
    /// Reads its text, in which a tool may have rounded the seed.
    fn parse(text: &str) -> serde_json::Result<File> {
        let mut object: serde_json::Value = serde_json::from_str(text)?;
        object.get_mut("campaign").map_or(Ok(()), hms_inputs::seeds::restore)?;
        let mut file: File = serde_json::from_value(object)?;
        file.campaign.seed_text = None;
        Ok(file)
    }
}

fn other_version((place, found): &(String, String), alternative: &'static str) -> PlanError {
    PlanError::Version {
        place: place.clone(),
        found: found.clone(),
        here: simulator_version(),
        alternative,
    }
}

fn seconds(campaign: &Campaign) -> f64 {
    let events: f64 = campaign
        .configurations
        .iter()
        .map(|configuration| estimate(configuration.inputs()).events)
        .sum();
    events * f64::from(campaign.replicates) / EVENTS_PER_SECOND
}

fn digest(text: &str) -> String {
    blake3::hash(text.as_bytes()).to_hex()[..16].to_owned()
}

impl Frozen {
    fn of(campaign: &Campaign, batch: usize) -> Frozen {
        let mut texts = BTreeMap::new();
        let mut keep = |text: &str| {
            let key = digest(text);
            texts.entry(key.clone()).or_insert_with(|| text.to_owned());
            key
        };
        let freeze = |configuration: &Configuration| FrozenConfiguration {
            scenario: configuration.scenario.clone(),
            case: configuration.case.clone(),
            settings: configuration
                .settings
                .iter()
                .map(|setting| (setting.path.clone(), setting.value.to_string()))
                .collect(),
            text: keep(configuration.inputs.scenario_text()),
            files: configuration
                .inputs
                .files()
                .iter()
                .map(|file| (file.name.clone(), keep(&file.content)))
                .collect(),
            stack: render_changes(
                &hms_stack::Configuration::default(),
                configuration.inputs.stack(),
            ),
            id: configuration.inputs.run_id().to_owned(),
        };
        Frozen {
            name: campaign.name.clone(),
            description: campaign.description.clone(),
            seed: campaign.seed.0,
            seed_text: None,
            replicates: campaign.replicates,
            batch,
            objectives: campaign
                .objectives
                .iter()
                .map(|objective| objective.name.clone())
                .collect(),
            source: campaign.text.clone(),
            configurations: campaign.configurations.iter().map(freeze).collect(),
            texts,
        }
    }

    fn id(&self, simulator: &str) -> String {
        digest(&serde_json::to_string(&(simulator, self)).expect("a plan is JSON"))
    }

    /// Run ids cover every parameter of the stack, so only the simulator that made the plan
    /// `has_same_ids`.
    fn resolve(&self, place: &str, has_same_ids: bool) -> Result<Campaign, String> {
        let runs = self.configurations.len().saturating_mul(self.replicates as usize);
        if self.objectives.is_empty()
            || !(1..=RUNS_MAX).contains(&runs)
            || !(1..=BATCH_MAX).contains(&self.batch)
        {
            return Err(format!(
                "a plan has an objective, 1 to {RUNS_MAX} trials, and 1 to {BATCH_MAX} in a batch"
            ));
        }
        let mut scenarios = BTreeMap::new();
        let mut configurations = Vec::new();
        for (index, frozen) in self.configurations.iter().enumerate() {
            let scenario = scenarios
                .entry((&frozen.text, &frozen.files))
                .or_insert_with(|| self.scenario(frozen))
                .as_ref()
                .map_err(String::clone)?;
            let inputs = scenario.with_stack(
                parse_stack("stack", &frozen.stack).map_err(|error| error.to_string())?,
            );
            if has_same_ids && inputs.run_id() != frozen.id {
                return Err(format!("the inputs of configuration {index} do not have their id"));
            }
            let setting = |(path, value): &(String, String)| {
                value.parse().map(|value| Setting { path: path.clone(), value })
            };
            configurations.push(Configuration {
                index,
                scenario: frozen.scenario.clone(),
                scenario_path: PathBuf::from(place),
                stack_path: None,
                case: frozen.case.clone(),
                settings: frozen
                    .settings
                    .iter()
                    .map(setting)
                    .collect::<Result<_, _>>()
                    .map_err(|error| error.to_string())?,
                inputs,
            });
        }
        let objectives = crate::campaign::named_figures(&self.objectives, &configurations);
        if objectives.is_empty() {
            return Err("the plan has no objective that this program knows".to_owned());
        }
        Ok(Campaign {
            path: PathBuf::from(place),
            text: self.source.clone(),
            name: self.name.clone(),
            description: self.description.clone(),
            replicates: self.replicates,
            seed: Seed(self.seed),
            objectives,
            configurations,
            invalid: Vec::new(),
        })
    }

    /// The scenario of a configuration, with the default stack.
    fn scenario(&self, frozen: &FrozenConfiguration) -> Result<Inputs, String> {
        let text = |key: &String| {
            self.texts.get(key).cloned().ok_or_else(|| format!("the text {key} is missing"))
        };
        let file = |(name, key): &(String, String)| {
            text(key).map(|content| SideFile { name: name.clone(), content })
        };
        let files = frozen.files.iter().map(file).collect::<Result<_, _>>()?;
        let texts = Texts { scenario: text(&frozen.text)?, files, stack: String::new() };
        Inputs::from_texts(texts, Seed(0), Detail::Changes).map_err(|error| error.to_string())
    }
}
