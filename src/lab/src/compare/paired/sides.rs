//! The two sides of a comparison: folders of runs and campaigns, or stack configurations that are
//! run for the purpose.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use hms_inputs::Inputs;
use hms_inputs::input_files::{InputError, parse_stack, read_stack};
use hms_inputs::ledger::Ledger;
use hms_inputs::shell::quoted;
use hms_machine::Seed;
use hms_results::{Columns, ResultsError};
use hms_scenario::model::Scenario;
use hms_search::BEST;
use hms_study::cache::Cache;
use hms_study::campaign::{End, StoredCampaign, StoredConfiguration, SweepError, read_stored};
use hms_study::outcomes::{Cases, Occasion, Setback, Size, Table, Weights};
use hms_study::presets::Preset;
use hms_study::trials::{Measured, Step};
use hms_trial::{DEFINITIONS, Objective};
use thiserror::Error;

use super::Side;
use crate::folders::FolderKind;

/// Sign between a campaign's folder and the number of a configuration.
const CONFIGURATION: char = '@';
/// Configurations that are listed when one has to be named.
const LISTED: usize = 12;

/// Why a comparison is impossible.
#[derive(Debug, Error)]
pub enum SideError {
    /// A folder of a run cannot be read.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// A folder of a campaign cannot be read.
    #[error(transparent)]
    Sweep(#[from] SweepError),
    /// A stack configuration cannot be read.
    #[error(transparent)]
    Stack(#[from] InputError),
    /// The stack file of a search does not have the values that the search has measured.
    #[error(transparent)]
    Unmeasured(#[from] hms_search::NoRecommendation),
    /// The folder holds no results of hms.
    #[error("{} holds no results: name a folder of `hms run` or `hms sweep`, or compare stack configurations on a scenario: hms compare SCENARIO --stack A --stack B", folder.display())]
    Unknown {
        /// The folder.
        folder: PathBuf,
    },
    /// A search, although a run is needed.
    #[error("{folder} holds a search, which has no runs of one configuration. To compare its winner with another: hms compare SCENARIO --stack {} --stack OTHER", quoted(folder), folder = folder.display())]
    Search {
        /// The folder.
        folder: PathBuf,
    },
    /// A search without a winner.
    #[error("{} holds a search that has chosen nothing yet: {} continues it", folder.display(), hms_search::command_to_continue(folder))]
    Unfinished {
        /// The folder.
        folder: PathBuf,
    },
    /// A folder that is not a search, in place of a stack configuration.
    #[error("{folder} is a folder and holds no search: name a stack file, such as {folder}/stack.toml of a run, or the folder of `hms evolve`", folder = folder.display())]
    NoStack {
        /// The folder.
        folder: PathBuf,
    },
    /// A campaign of several configurations.
    #[error("{folder} holds {count} configurations: name one by its number, as in {folder}@0\n{list}", folder = folder.display())]
    Which {
        /// The folder.
        folder: PathBuf,
        /// How many.
        count: usize,
        /// Some of them.
        list: String,
    },
    /// A campaign without configurations.
    #[error("{} holds a campaign without configurations: there is nothing to compare. Name another folder", folder.display())]
    Empty {
        /// The folder.
        folder: PathBuf,
    },
    /// A configuration number for a folder without configurations.
    #[error("`{number}` names a configuration of a campaign, and {} is not a folder of `hms sweep` that holds any: check the path, or leave `@{number}` out", folder.display())]
    NoCampaign {
        /// The folder.
        folder: PathBuf,
        /// What was asked for.
        number: String,
    },
    /// No such configuration.
    #[error("{folder} has no configuration `{named}`: they are numbered {folder}@0 to {folder}@{last}", folder = folder.display())]
    NoSuch {
        /// The folder.
        folder: PathBuf,
        /// What was asked for.
        named: String,
        /// The last number.
        last: usize,
    },
}

impl Side {
    /// Whether any of its runs has a value of this objective.
    pub(crate) fn has_measured(&self, objective: &hms_trial::Definition) -> bool {
        let place = hms_trial::DEFINITIONS.iter().position(|known| known.name == objective.name);
        self.runs.values().flatten().any(|run| place.is_some_and(|place| run[place].is_some()))
    }

    /// The results of the available runs of one stack; none without a run. If two runs have the
    /// same scenario and seed, the later counts.
    pub fn of_runs<'a>(
        name: &str,
        runs: impl IntoIterator<Item = (&'a Inputs, &'a [Objective])>,
    ) -> Option<Side> {
        let mut runs = runs.into_iter().peekable();
        let (first, _) = runs.peek()?;
        let mut side = Side {
            name: name.to_owned(),
            stack: first.stack().clone(),
            has_episodes: first.stated_scenario().episodes.is_some(),
            settings: BTreeMap::new(),
            texts: BTreeMap::new(),
            runs: BTreeMap::new(),
            further: BTreeMap::new(),
            noticed: BTreeMap::new(),
            unknown: Vec::new(),
        };
        for (inputs, objectives) in runs {
            let scenario = &inputs.scenario().name;
            let found =
                |name: &str| objectives.iter().find(|objective| objective.definition.name == name);
            let value = |name: &str| found(name)?.value;
            side.unknown.extend(
                DEFINITIONS
                    .iter()
                    .map(|definition| definition.name)
                    .filter(|name| found(name).is_none()),
            );
            let values = DEFINITIONS.iter().map(|definition| value(definition.name)).collect();
            side.texts.insert(scenario.clone(), digest(inputs.scenario_text()));
            side.runs.insert((scenario.clone(), inputs.seed()), Ok(values));
        }
        Some(side)
    }
}

/// The side that a folder of results holds; `FOLDER@N` names a configuration of a campaign.
pub fn open(named: &str) -> Result<Side, SideError> {
    let whole = Path::new(named);
    let (folder, number) = match named.rsplit_once(CONFIGURATION) {
        Some((folder, number)) if !whole.exists() => (Path::new(folder), Some(number)),
        Some(_) | None => (whole, None),
    };
    if folder.join("campaign.json").is_file() {
        return of_campaign(named, folder, number);
    }
    if let Some(number) = number {
        return Err(SideError::NoCampaign { folder: folder.to_owned(), number: number.to_owned() });
    }
    if FolderKind::of(folder) == FolderKind::Search {
        return Err(SideError::Search { folder: folder.to_owned() });
    }
    if folder.is_dir() && !folder.join(hms_results::MANIFEST).is_file() {
        return Err(SideError::Unknown { folder: folder.to_owned() });
    }
    of_run(named, folder)
}

fn of_run(named: &str, folder: &Path) -> Result<Side, SideError> {
    let results = hms_results::read(folder)?;
    let manifest = results.manifest();
    let columns = Columns::read(&folder.join(hms_results::Table::Runs.file()))?;
    let value = |name: &str| {
        columns
            .number(name)
            .and_then(|values| values.first())
            .copied()
            .filter(|value| !value.is_nan())
    };
    let values = DEFINITIONS.iter().map(|definition| value(definition.name)).collect();
    let stack =
        parse_stack(&folder.join(hms_results::STACK).display().to_string(), &manifest.stack_text)?;
    let run = (manifest.scenario.clone(), Seed(manifest.seed));
    Ok(Side {
        name: named.to_owned(),
        stack,
        // One run has no interval in any case.
        has_episodes: false,
        settings: BTreeMap::new(),
        texts: [(manifest.scenario.clone(), digest(&manifest.scenario_text))].into(),
        noticed: noticed_in(folder)?.into_values().map(|faults| (run.clone(), faults)).collect(),
        further: BTreeMap::new(),
        runs: [(run, Ok(values))].into(),
        unknown: DEFINITIONS
            .iter()
            .map(|definition| definition.name)
            .filter(|name| columns.number(name).is_none())
            .collect(),
    })
}

/// Whether users noticed each fault in a folder, by the id of its run.
fn noticed_in(folder: &Path) -> Result<BTreeMap<String, Vec<bool>>, SideError> {
    let path = folder.join(hms_results::Table::Incidents.file());
    if !path.is_file() {
        return Ok(BTreeMap::new());
    }
    hms_results::check_table(&path)?;
    hms_study::noticed::read(&path).map_err(|error| {
        let help = "Repeat the command that wrote it";
        SweepError::Damaged { path, problem: error.to_string(), help }.into()
    })
}

fn of_campaign(named: &str, folder: &Path, number: Option<&str>) -> Result<Side, SideError> {
    let StoredCampaign { configurations, unknown } = read_stored(folder)?;
    let chosen = &configurations[meant(folder, &configurations, number)?];
    let mut noticed = noticed_in(folder)?;
    let measured = |end: &End| -> Measured {
        match end {
            End::Measured { objectives, .. } => Ok(objectives.clone()),
            End::Failed(reason) => Err(reason.clone()),
        }
    };
    Ok(Side {
        name: named.to_owned(),
        stack: parse_stack(
            &folder.join("campaign.json").display().to_string(),
            &chosen.stack_text,
        )?,
        has_episodes: chosen.has_episodes,
        // Differences in the stack are visible in the stack itself.
        settings: chosen
            .settings
            .iter()
            .filter(|(path, _)| !path.starts_with("stack."))
            .map(|(a, b)| (a.clone(), b.clone()))
            .collect(),
        // The text contains the campaign's settings, which are reported separately.
        texts: BTreeMap::new(),
        runs: chosen
            .runs
            .iter()
            .map(|(seed, end)| ((chosen.scenario.clone(), *seed), measured(end)))
            .collect(),
        further: chosen
            .runs
            .iter()
            .filter_map(|(seed, end)| {
                Some(((chosen.scenario.clone(), *seed), end.further()?.clone()))
            })
            .collect(),
        noticed: chosen
            .run_ids
            .iter()
            .filter_map(|(seed, id)| Some(((chosen.scenario.clone(), *seed), noticed.remove(id)?)))
            .collect(),
        unknown,
    })
}

/// The place of the selected configuration: the one with that number, or the only one.
fn meant(
    folder: &Path,
    configurations: &[StoredConfiguration],
    number: Option<&str>,
) -> Result<usize, SideError> {
    let Some(last) = configurations.len().checked_sub(1) else {
        return Err(SideError::Empty { folder: folder.to_owned() });
    };
    match number {
        None if last == 0 => Ok(0),
        None => {
            let line = |(place, configuration): (usize, &StoredConfiguration)| {
                format!("  @{place}  {}", configuration.name())
            };
            let mut list: Vec<String> =
                configurations.iter().enumerate().take(LISTED).map(line).collect();
            if configurations.len() > LISTED {
                list.push(format!("  … and {} more", configurations.len() - LISTED));
            }
            let folder = folder.to_owned();
            let count = configurations.len();
            Err(SideError::Which { folder, count, list: list.join("\n") })
        }
        Some(number) => {
            number.parse().ok().filter(|place| *place < configurations.len()).ok_or_else(|| {
                SideError::NoSuch { folder: folder.to_owned(), named: number.to_owned(), last }
            })
        }
    }
}

/// The stack configuration of a file, or the winner of a search's folder, with its name.
pub fn stack(path: &Path) -> Result<Preset, SideError> {
    let file = stack_file(path)?;
    let stack = read_stack(&file)?;
    Ok(Preset { name: path.display().to_string(), path: Some(file), stack })
}

/// The file of a stack configuration: the path itself, or the winner in a search's folder.
///
/// # Errors
/// [`SideError::Unfinished`] if the search has no winner yet, [`SideError::Unmeasured`] if an earlier
/// release wrote it wrongly, and [`SideError::NoStack`] for a folder of anything else.
pub fn stack_file(path: &Path) -> Result<PathBuf, SideError> {
    if FolderKind::of(path) != FolderKind::Search {
        return if path.is_dir() {
            Err(SideError::NoStack { folder: path.to_owned() })
        } else {
            Ok(path.to_owned())
        };
    }

    // A campaign has a knee; the search of a plain scenario has only its recommendation.
    let [knee, recommended] =
        ["knee.toml", "recommended.toml"].map(|name| path.join(BEST).join(name));
    let is_edited = Ledger::of(path).is_edited(recommended.trim_prefix(path));
    if knee.is_file() && !is_edited {
        return Ok(knee);
    }
    if !recommended.is_file() {
        return Err(SideError::Unfinished { folder: path.to_owned() });
    }
    hms_search::folder::check_stack_file(path)?;
    Ok(recommended)
}

/// Two sides, and what the second makes worse for users.
pub type Measurement = ([Side; 2], Vec<Setback>);

/// Runs two stack configurations on these seeds, on `jobs` threads (0: one per core); `None` if
/// `watch` stopped it.
///
/// # Errors
/// If threads cannot be started.
pub fn measure(
    inputs: &Inputs,
    stacks: &[Preset; 2],
    seeds: &[Seed],
    jobs: usize,
    watch: &(dyn Fn(Step) -> bool + Sync),
) -> Result<Option<Measurement>, String> {
    let cache = Cache::new();
    let table = Table::new(&cache, jobs, watch).map_err(|error| error.to_string())?;
    let rows = stacks.each_ref().map(|preset| inputs.with_stack(preset.stack.clone()));
    let Ok(readings) = table.rows(&rows, seeds, Size::Whole) else { return Ok(None) };
    let Scenario { name: scenario, faults, swarm, episodes, .. } = &**inputs.stated_scenario();
    let is_calm = faults.is_empty() && swarm.is_none() && episodes.is_none();
    let cases = Cases {
        baseline: rows[0].clone(),
        seeds: seeds.to_vec(),
        weights: Weights::new(),
        size: Size::Whole,
        occasion: if is_calm { Occasion::Calm } else { Occasion::Fault },
        condition: format!("in {scenario}"),
    };
    let Ok(judged) = cases.judge(&table, &stacks[1].stack, seeds.len()) else { return Ok(None) };
    let runs =
        |place: usize| seeds.iter().map(|seed| (scenario.clone(), *seed)).zip(&readings[place]);
    let side = |place: usize| Side {
        name: stacks[place].name.clone(),
        stack: stacks[place].stack.clone(),
        has_episodes: episodes.is_some(),
        settings: BTreeMap::new(),
        texts: BTreeMap::new(),
        runs: runs(place)
            .map(|(run, reading)| (run, reading.clone().map(|reading| reading.objectives)))
            .collect(),
        further: runs(place)
            .filter_map(|(run, reading)| Some((run, reading.as_ref().ok()?.further.clone())))
            .collect(),
        noticed: runs(place)
            .filter_map(|(run, reading)| Some((run, reading.as_ref().ok()?.noticed())))
            .collect(),
        unknown: Vec::new(),
    };
    Ok(Some(([side(0), side(1)], judged.setbacks().collect())))
}

fn digest(text: &str) -> String {
    blake3::hash(text.as_bytes()).to_hex().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_campaign_without_configurations_is_reported_as_such() {
        for number in [None, Some("0"), Some("3")] {
            let error = meant(Path::new("grid"), &[], number).unwrap_err().to_string();
            assert!(
                error.starts_with("grid holds a campaign without configurations")
                    && !error.contains('@'),
                "{error}"
            );
        }
    }
}
