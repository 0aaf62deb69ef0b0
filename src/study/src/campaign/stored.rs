//! A finished campaign, read back from its folder: configurations and the results of their runs.

use std::collections::BTreeMap;
use std::path::Path;

use hms_machine::Seed;
use hms_results::{MANIFEST, check_table, is_within};
use hms_trial::DEFINITIONS;
use polars::prelude::*;

use super::folder::{FORMAT_VERSION, LAUNCH, Launch, SweepError, read, read_frame};
use super::rows::{self, End};
use super::tables::RUNS;

/// A finished campaign.
#[derive(Clone, Debug)]
pub struct StoredCampaign {
    /// Its configurations, in their order.
    pub configurations: Vec<StoredConfiguration>,
    /// Objectives that were not measured yet when it was written.
    pub unknown: Vec<&'static str>,
}

/// A configuration of a finished campaign.
#[derive(Clone, Debug)]
pub struct StoredConfiguration {
    /// Name of the scenario's file.
    pub scenario: String,
    /// The name of its variant, which files and tables call `case`.
    pub case: Option<String>,
    /// Path to TOML value.
    pub settings: BTreeMap<String, String>,
    /// The stack configuration, defaults included.
    pub stack_text: String,
    /// Whether the seeds of its scenario draw episodes.
    pub has_episodes: bool,
    /// Seed and end of each run.
    pub runs: Vec<(Seed, End)>,
    /// The id of the run of each seed.
    pub run_ids: BTreeMap<Seed, String>,
}

impl StoredConfiguration {
    /// Scenario, variant and settings, for messages.
    pub fn name(&self) -> String {
        let variant = self.case.iter().map(|variant| format!("case {variant}"));
        let settings = self.settings.iter().map(|(path, value)| format!("{path} = {value}"));
        std::iter::once(self.scenario.clone())
            .chain(variant)
            .chain(settings)
            .collect::<Vec<_>>()
            .join(", ")
    }
}

/// Reads the folder of a finished campaign.
///
/// # Errors
/// [`SweepError::Damaged`] if it is not finished, or not as it was written.
pub fn read_stored(folder: &Path) -> Result<StoredCampaign, SweepError> {
    let help =
        "The same `hms sweep` command completes it; or start again with --fresh and another --out";
    let damaged =
        |path: &Path, problem: String| SweepError::Damaged { path: path.to_owned(), problem, help };
    if !folder.join(MANIFEST).is_file() {
        return Err(damaged(folder, "the campaign is not finished".to_owned()));
    }
    let path = folder.join(LAUNCH);
    let launch = Launch::parse(&read(&path)?).map_err(|error| damaged(&path, error.to_string()))?;
    if launch.format_version != FORMAT_VERSION {
        let problem = format!(
            "its format is version {}, and this program reads {FORMAT_VERSION}",
            launch.format_version
        );
        return Err(damaged(&path, problem));
    }
    let mut configurations = Vec::new();
    for launched in launch.configurations {
        let texts = [&launched.stack_text, &launched.scenario_text];
        if let Some(text) = texts.into_iter().find(|text| !is_within(text)) {
            return Err(damaged(&path, format!("`{text}` is not a file within the folder")));
        }
        configurations.push(StoredConfiguration {
            scenario: launched.scenario,
            case: launched.case,
            settings: launched.settings,
            has_episodes: read(&folder.join(launched.scenario_text))?
                .parse::<toml::Table>()
                .is_ok_and(|scenario| scenario.contains_key("episodes")),
            stack_text: read(&folder.join(launched.stack_text))?,
            runs: Vec::new(),
            run_ids: BTreeMap::new(),
        });
    }
    let path = folder.join(RUNS);
    check_table(&path)?;
    let frame = read_frame(&path, help)?;
    let mut fill = || -> PolarsResult<()> {
        let places = frame.column("configuration")?.u32()?;
        let seeds = frame.column("seed")?.u64()?;
        for (row, (id, end)) in rows::read(&frame)?.into_iter().enumerate() {
            let lacks = || polars_err!(ComputeError: "a run without configuration or seed");
            let place = places
                .get(row)
                .and_then(|place| configurations.get_mut(place as usize))
                .ok_or_else(lacks)?;
            let seed = Seed(seeds.get(row).ok_or_else(lacks)?);
            place.runs.push((seed, end));
            place.run_ids.insert(seed, id);
        }
        Ok(())
    };
    fill().map_err(|error| damaged(&path, error.to_string()))?;
    let unknown = DEFINITIONS
        .iter()
        .map(|definition| definition.name)
        .filter(|name| frame.column(name).is_err())
        .collect();
    Ok(StoredCampaign { configurations, unknown })
}
