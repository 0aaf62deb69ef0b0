//! A sweep as far as it has come, from its folder alone. It takes no lock, so it may still be running.

use std::fs;
use std::path::{Path, PathBuf};

use hms_inputs::{Inputs, SideFile, Texts};
use hms_machine::Seed;
use hms_results::{Columns, MANIFEST, ResultsError, check_table, is_within};
use hms_trial::{Detail, ObjectiveKind};

use super::folder::{
    CAMPAIGN, FORMAT_VERSION, LAUNCH, Launch, Launched, SHARD_RUNS, SHARDS, read, read_rows,
};
use super::{
    CONFIGURATIONS, Campaign, Configuration, End, Layout, RUNS, Setting, Summary, SweepError,
    tables,
};

const HELP: &str = "Run its campaign again, into another folder";

/// The runs that a folder holds.
#[derive(Clone, Debug)]
pub struct Snapshot {
    /// The folder.
    pub folder: PathBuf,
    /// The campaign with the inputs that were frozen at its launch.
    pub campaign: Campaign,
    /// What it varies.
    pub layout: Layout,
    /// How each run has ended, in the order of the campaign; `None` if it is missing.
    pub ends: Vec<Option<End>>,
    /// The table [`CONFIGURATIONS`], or what it would be with the runs so far.
    pub means: Columns,
    /// Whether the folder has its final tables.
    pub is_complete: bool,
}

impl Snapshot {
    /// Reads a folder.
    ///
    /// # Errors
    /// [`SweepError`] if it is damaged.
    pub fn read(folder: &Path) -> Result<Snapshot, SweepError> {
        let layout = Layout::read(folder)?;
        let campaign = frozen_campaign(folder, &layout)?;
        let is_complete = folder.join(MANIFEST).is_file();
        let ends = if is_complete {
            final_ends(folder, &campaign)?
        } else {
            ends_so_far(folder, &campaign)?
        };
        let means = if is_complete {
            Columns::read(&folder.join(CONFIGURATIONS))?
        } else {
            let table = tables::configurations(&campaign, &Summary::new(&campaign, &ends));
            Columns::of(&table.frame).map_err(ResultsError::table(folder))?
        };
        Ok(Snapshot { folder: folder.to_owned(), campaign, layout, ends, means, is_complete })
    }

    /// The places of the runs whose stored id begins with `prefix`; of equal runs, the first. An
    /// earlier release has given the same inputs other ids.
    ///
    /// # Errors
    /// [`SweepError`] if its table of runs is damaged.
    pub fn find(&self, prefix: &str) -> Result<Vec<usize>, SweepError> {
        if !self.is_complete {
            return Ok(self.campaign.find(prefix));
        }
        let mut seen = std::collections::BTreeSet::new();
        let rows = read_rows(&self.folder.join(RUNS), HELP)?.into_iter().enumerate();
        let found = rows.filter(|(_, (id, _))| id.starts_with(prefix) && seen.insert(id.clone()));
        Ok(found.map(|(place, _)| place).collect())
    }
}

fn damaged(path: PathBuf, problem: impl ToString) -> SweepError {
    SweepError::Damaged { path, problem: problem.to_string(), help: HELP }
}

fn frozen_campaign(folder: &Path, layout: &Layout) -> Result<Campaign, SweepError> {
    let is_known = |launch: &Launch| {
        launch.format_version == FORMAT_VERSION
            && launch.replicates > 0
            && !launch.configurations.is_empty()
    };
    let Some(launch) = Launch::read(folder).filter(is_known) else {
        return Err(damaged(
            folder.join(LAUNCH),
            "it has no runs in a format that this program reads",
        ));
    };
    let mut configurations = Vec::new();
    for (index, launched) in launch.configurations.iter().enumerate() {
        configurations.push(frozen_configuration(folder, index, launched)?);
    }
    let path = folder.join(CAMPAIGN);
    let mut objectives = super::named_figures(&layout.objectives, &configurations);
    if objectives.is_empty() {
        objectives.push(ObjectiveKind::ClientLoss.definition().into());
    }
    Ok(Campaign {
        text: read(&path)?,
        path,
        name: launch.name,
        description: String::new(),
        replicates: launch.replicates,
        seed: Seed(launch.seed),
        objectives,
        configurations,
        invalid: Vec::new(),
    })
}

fn frozen_configuration(
    folder: &Path,
    index: usize,
    launched: &Launched,
) -> Result<Configuration, SweepError> {
    let text_of = |name: &str| {
        if !is_within(name) {
            return Err(damaged(
                folder.join(LAUNCH),
                format!("`{name}` is not a file within the folder"),
            ));
        }
        read(&folder.join(name))
    };
    let mut files = Vec::new();
    for (name, path) in &launched.side_files {
        files.push(SideFile { name: name.clone(), content: text_of(path)? });
    }
    let texts = Texts {
        scenario: text_of(&launched.scenario_text)?,
        files,
        stack: text_of(&launched.stack_text)?,
    };
    let scenario_path = folder.join(&launched.scenario_text);
    let inputs = Inputs::from_texts(texts, Seed(0), Detail::Changes)
        .map_err(|error| damaged(scenario_path.clone(), error))?;
    let mut settings = Vec::new();
    for (path, text) in &launched.settings {
        let value = text.parse().map_err(|error| damaged(folder.join(LAUNCH), error))?;
        settings.push(Setting { path: path.clone(), value });
    }
    Ok(Configuration {
        index,
        scenario: launched.scenario.clone(),
        scenario_path,
        stack_path: Some(folder.join(&launched.stack_text)),
        case: launched.case.clone(),
        settings,
        inputs,
    })
}

/// By position, since an earlier release has given the same inputs other ids.
fn final_ends(folder: &Path, campaign: &Campaign) -> Result<Vec<Option<End>>, SweepError> {
    let path = folder.join(RUNS);
    check_table(&path)?;
    let rows = read_rows(&path, HELP)?;
    if rows.len() != campaign.run_count() {
        return Err(damaged(path, "it has another number of runs than the campaign"));
    }
    Ok(rows.into_iter().map(|(_, end)| Some(end)).collect())
}

fn ends_so_far(folder: &Path, campaign: &Campaign) -> Result<Vec<Option<End>>, SweepError> {
    let places = campaign.places();
    let mut ends = vec![None; campaign.run_count()];
    for shard in fs::read_dir(folder.join(SHARDS)).into_iter().flatten().flatten() {
        // A shard gets its number when it is complete.
        if shard.file_name().to_string_lossy().parse::<u32>().is_err() {
            continue;
        }
        for (id, end) in read_rows(&shard.path().join(SHARD_RUNS), HELP)? {
            let unknown = || {
                damaged(
                    shard.path(),
                    "another version of hms began this sweep and did not finish it",
                )
            };
            for place in places.get(&id).ok_or_else(unknown)? {
                ends[*place] = Some(end.clone());
            }
        }
    }
    Ok(ends)
}
