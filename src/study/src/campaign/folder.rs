//! The folder of a campaign: what is written at its launch, while it runs, and at its end.
//!
//! ```text
//! campaign.toml      as it was at the launch
//! campaign.json      every configuration with its settings and texts, version, digest of all run ids; frozen at the launch
//! texts/             scenarios, stack configurations (overrides and defaults included) and the files they refer to, by digest
//! lock               held by the process that works here (see `hms_inputs::lock`)
//! shards/000001/ …   finished runs in batches, each put in place whole; gone once the tables are written
//! runs.parquet  incidents.parquet  configurations.parquet
//! manifest.json      digests of everything; written last: with it, the campaign is complete
//! ```

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use hms_inputs::files::{Replacement, remove_partials};
use hms_inputs::lock::Lock;
use hms_inputs::seeds;
use hms_inputs::shell::quoted;
use hms_results::{
    Build, FileEntry, MANIFEST, Partial, ResultsError, TableEntry, check_place, check_table,
    decode, file_digest, followed,
};
use polars::prelude::*;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::rows::{self, End, Finished};
use super::spooled::{IncidentSpool, SortedIncidents};
use super::{Campaign, Configuration, Overview};
use crate::cache::ProgramId;

/// Version of the folder's layout.
pub(super) const FORMAT_VERSION: u32 = 1;

pub(super) const CAMPAIGN: &str = "campaign.toml";
pub(super) const LAUNCH: &str = "campaign.json";
const TEXTS: &str = "texts";
const LOCK: &str = "lock";
pub(super) const SHARDS: &str = "shards";
pub(super) const SHARD_RUNS: &str = "runs.parquet";
const SHARD_INCIDENTS: &str = "incidents.parquet";

/// Why the results of a campaign cannot be kept.
#[derive(Debug, Error)]
pub enum SweepError {
    /// The folder belongs to another campaign, or to an earlier version of this one.
    #[error(
        "{} holds runs of a campaign that has changed since: {}\nTo continue in a new folder, \
         with those finished runs that are still valid: hms sweep {} --out {}",
        folder.display(), changed.join("; "), quoted(campaign), quoted(other)
    )]
    Changed {
        /// The folder.
        folder: PathBuf,
        /// What is different.
        changed: Vec<String>,
        /// The campaign's file.
        campaign: PathBuf,
        /// A free folder to use instead.
        other: PathBuf,
    },
    /// Another process works in the folder.
    #[error("another hms process is using {}: wait for it, or choose another folder with --out", folder.display())]
    Busy {
        /// The folder.
        folder: PathBuf,
    },
    /// The folder holds something else, or it is not empty although it has to be.
    #[error("{} is not empty and holds no sweep to resume: choose another folder with --out", folder.display())]
    Occupied {
        /// The folder.
        folder: PathBuf,
    },
    /// A file of the folder is not as it was written.
    #[error("{}: {problem}. {help}", path.display())]
    Damaged {
        /// The file or folder.
        path: PathBuf,
        /// What is wrong.
        problem: String,
        /// What to do.
        help: &'static str,
    },
    /// The threads for the runs cannot be started.
    #[error("cannot start the threads: {0}")]
    Threads(String),
    /// A file cannot be written or read.
    #[error(transparent)]
    Results(#[from] ResultsError),
}

/// What is frozen at the launch.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Launch {
    pub(super) format_version: u32,
    hms_version: String,
    commit: Option<String>,
    /// The [`ProgramId`]; `None` in folders of earlier releases.
    #[serde(default)]
    program: Option<String>,
    pub(super) name: String,
    pub(super) seed: u64,
    /// Empty in folders of earlier releases.
    #[serde(default)]
    seed_text: String,
    pub(super) replicates: u32,
    /// [`Campaign::digest`].
    digest: String,
    pub(super) configurations: Vec<Launched>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Launched {
    pub(super) scenario: String,
    pub(super) case: Option<String>,
    /// Path to TOML value.
    pub(super) settings: BTreeMap<String, String>,
    /// Path of the text in the folder.
    pub(super) scenario_text: String,
    /// The same.
    pub(super) stack_text: String,
    /// Name in the scenario to path in the folder.
    pub(super) side_files: BTreeMap<String, String>,
}

impl Launch {
    /// What a folder says about its campaign; `None` if it holds none.
    pub(super) fn read(folder: &Path) -> Option<Launch> {
        Launch::parse(&fs::read_to_string(folder.join(LAUNCH)).ok()?).ok()
    }

    pub(super) fn parse(text: &str) -> serde_json::Result<Launch> {
        let mut object = serde_json::from_str(text)?;
        seeds::restore(&mut object)?;
        serde_json::from_value(object)
    }

    /// Whether this program has made its runs.
    pub(super) fn is_by(&self, build: &Build) -> bool {
        self.format_version == FORMAT_VERSION
            && (&self.hms_version, &self.commit) == (&build.version, &build.commit)
            && self.has_valid_trials(build)
    }

    /// The rule of the cache. The commit alone would not notice sources that were edited since.
    fn has_valid_trials(&self, build: &Build) -> bool {
        let here = ProgramId::here(build).to_string();
        self.program.as_ref().is_none_or(|program| *program == here)
    }
}

/// The manifest of a complete campaign.
#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Manifest {
    format_version: u32,
    hms_version: String,
    commit: Option<String>,
    /// Name of the campaign.
    campaign: String,
    digest: String,
    /// Digest of the rows of all runs.
    pub(super) results_hash: String,
    runs: u64,
    failed: u64,
    tables: Vec<TableEntry>,
    files: Vec<FileEntry>,
}

/// A folder that this process has locked.
#[derive(Debug)]
pub(super) struct Folder {
    pub(super) path: PathBuf,
    pub(super) build: Build,
    _lock: Lock,
    next_shard: u32,
}

impl Folder {
    /// Locks the folder, and creates it if necessary. With `fresh` it must be empty.
    pub(super) fn take(
        campaign: &Campaign,
        path: &Path,
        build: &Build,
        fresh: bool,
    ) -> Result<Folder, SweepError> {
        let path = &followed(path);
        let empty = match fs::read_dir(path) {
            Ok(mut entries) => entries.next().is_none(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => true,
            Err(error) if error.kind() == io::ErrorKind::NotADirectory => {
                return Err(SweepError::Occupied { folder: path.to_owned() });
            }
            Err(error) => return Err(ResultsError::io("look into", path)(error).into()),
        };
        if !empty && (fresh || !path.join(LAUNCH).is_file()) {
            return Err(SweepError::Occupied { folder: path.to_owned() });
        }
        if empty {
            check_place(path)?;
            launch(campaign, path, build)?;
        }
        let lock = path.join(LOCK);
        let Some(lock) = Lock::try_take(&lock).map_err(ResultsError::io("lock", &lock))? else {
            return Err(SweepError::Busy { folder: path.to_owned() });
        };
        remove_partials(path).map_err(ResultsError::from)?;

        let mut folder =
            Folder { path: path.to_owned(), build: build.clone(), _lock: lock, next_shard: 1 };
        folder.compare(campaign)?;
        Ok(folder)
    }

    /// Refuses to mix runs of two campaigns, or of two programs.
    fn compare(&mut self, campaign: &Campaign) -> Result<(), SweepError> {
        let path = self.path.join(LAUNCH);
        let text = read(&path)?;
        let help = "Start again with --fresh and another --out";
        let launch = Launch::parse(&text).map_err(|error| SweepError::Damaged {
            path: path.clone(),
            problem: error.to_string(),
            help,
        })?;
        let mut changed = Vec::new();
        let program = |version: &str, commit: &Option<String>| match commit {
            Some(commit) => format!("{version} ({commit})"),
            None => version.to_owned(),
        };
        let was = program(&launch.hms_version, &launch.commit);
        let is = program(&self.build.version, &self.build.commit);
        if was != is {
            changed.push(format!("they were made by hms {was}, and this is hms {is}"));
        } else if !launch.has_valid_trials(&self.build) {
            changed.push(format!("they were made by a build of hms {was} from other sources"));
        }
        if launch.digest != campaign.digest() {
            let same = read(&self.path.join(CAMPAIGN))? == campaign.text;
            changed.push(if same {
                "a scenario, a stack configuration or a file that it names has changed".to_owned()
            } else {
                format!(
                    "{} has changed ({} is how it was)",
                    campaign.path.display(),
                    self.path.join(CAMPAIGN).display()
                )
            });
        }
        if changed.is_empty() {
            return Ok(());
        }
        let other = free_sibling(&self.path);
        Err(SweepError::Changed {
            folder: self.path.clone(),
            changed,
            campaign: campaign.path.clone(),
            other,
        })
    }

    /// What has been committed: the runs of a complete campaign, or those of the shards.
    pub(super) fn committed(&mut self) -> Result<Committed, SweepError> {
        let shards = self.path.join(SHARDS);
        if self.path.join(MANIFEST).is_file() {
            // A process that was killed between writing the manifest and this line has left them.
            self.remove_shards()?;
            let path = self.path.join(super::tables::RUNS);
            let help = "The folder was damaged after it was complete: start again with --fresh \
                and another --out";
            let rows = read_rows(&path, help)?;
            let manifest = self.manifest()?;
            let damaged = |error: PolarsError| SweepError::Damaged {
                path: path.clone(),
                problem: error.to_string(),
                help,
            };
            let found = rows::stored_digest(&read_frame(&path, help)?).map_err(damaged)?;
            if found != manifest.results_hash {
                let problem = format!(
                    "its rows have digest {found}, the manifest says {}",
                    manifest.results_hash
                );
                return Err(SweepError::Damaged { path, problem, help });
            }
            return Ok(Committed { rows, complete: true });
        }
        fs::create_dir_all(&shards).map_err(ResultsError::io("make", &shards))?;
        let mut rows = Vec::new();
        for shard in self.shards()? {
            rows.extend(read_rows(
                &shard.join(SHARD_RUNS),
                "Move this shard's folder away: its runs are then made again",
            )?);
        }
        Ok(Committed { rows, complete: false })
    }

    /// The shards that are complete, in order; shards that a killed process left half-written are
    /// removed.
    fn shards(&mut self) -> Result<Vec<PathBuf>, SweepError> {
        let folder = self.path.join(SHARDS);
        let entries = fs::read_dir(&folder).map_err(ResultsError::io("look into", &folder))?;
        let mut numbers: Vec<u32> = Vec::new();
        for entry in entries {
            let entry = entry.map_err(ResultsError::io("look into", &folder))?;
            match entry.file_name().to_str().and_then(|name| name.parse().ok()) {
                Some(number) => numbers.push(number),
                None if is_shard(&entry) => remove(&entry.path())?,
                None => {}
            }
        }
        numbers.sort_unstable();
        self.next_shard = numbers.last().map_or(1, |last| last + 1);
        Ok(numbers.into_iter().map(|number| folder.join(shard_name(number))).collect())
    }

    /// Removes the shards, and their folder unless the user has put something there.
    fn remove_shards(&self) -> Result<(), SweepError> {
        let folder = self.path.join(SHARDS);
        for entry in fs::read_dir(&folder).into_iter().flatten().flatten().filter(is_shard) {
            remove(&entry.path())?;
        }
        let _ = fs::remove_dir(folder);
        Ok(())
    }

    /// Adds a batch of finished runs, completely or not at all.
    pub(super) fn commit(
        &mut self,
        rows: &[Finished],
        incidents: &mut DataFrame,
    ) -> Result<(), SweepError> {
        let shards = self.path.join(SHARDS);
        let partial = shards.join(format!("partial-{}", shard_name(self.next_shard)));
        remove(&partial)?;
        fs::create_dir(&partial).map_err(ResultsError::io("make", &partial))?;
        for (name, frame) in [(SHARD_RUNS, &mut rows::frame(rows)), (SHARD_INCIDENTS, incidents)] {
            let path = partial.join(name);
            let file = File::create(&path).map_err(ResultsError::io("write", &path))?;
            ParquetWriter::new(&file)
                .set_parallel(false)
                .finish(frame)
                .map_err(ResultsError::table(&path))?;
            file.sync_all().map_err(ResultsError::io("write", &path))?;
        }
        let place = shards.join(shard_name(self.next_shard));
        fs::rename(&partial, &place).map_err(ResultsError::io("put in place", &place))?;
        self.next_shard += 1;
        Ok(())
    }

    /// Turns a complete campaign into one that is not: these runs are kept, and others can be made.
    pub(super) fn reopen(
        &mut self,
        rows: &[Finished],
        incidents: &mut DataFrame,
    ) -> Result<(), SweepError> {
        let shards = self.path.join(SHARDS);
        fs::create_dir_all(&shards).map_err(ResultsError::io("make", &shards))?;
        self.commit(rows, incidents)?;
        // Until here the campaign counts as complete, and the shard as a leftover.
        remove(&self.path.join(MANIFEST))
    }

    /// The digest of the results of a complete campaign, without reading its runs into memory;
    /// `None` if it is not complete.
    pub(super) fn results_hash(&self) -> Result<Option<String>, SweepError> {
        if !self.path.join(MANIFEST).is_file() {
            return Ok(None);
        }
        let manifest = self.manifest()?;
        check_table(&self.path.join(super::tables::RUNS))?;
        self.remove_shards()?;
        Ok(Some(manifest.results_hash))
    }

    /// Incidents of all shards.
    pub(super) fn incidents(&mut self) -> Result<SortedIncidents, SweepError> {
        let mut all = IncidentSpool::new(&self.path);
        for shard in self.shards()? {
            let path = shard.join(SHARD_INCIDENTS);
            let file = File::open(&path).map_err(ResultsError::io("read", &path))?;
            let frame =
                decode(|| ParquetReader::new(file).finish()).map_err(ResultsError::table(&path))?;
            all.push(&frame).map_err(ResultsError::table(&self.path))?;
        }
        Ok(all.finish().map_err(ResultsError::io("write temporary files in", &self.path))?)
    }

    /// Writes a file of the finished campaign with `write`; returns its entry in the manifest.
    pub(super) fn write(
        &self,
        name: &str,
        write: impl FnOnce(&File) -> PolarsResult<()>,
    ) -> Result<FileEntry, SweepError> {
        let place = self.path.join(name);
        let replacement = Replacement::begin(&place).map_err(ResultsError::from)?;
        write(replacement.file()).map_err(ResultsError::table(&place))?;
        // The shards are removed once these files are in place.
        replacement.file().sync_all().map_err(ResultsError::io("write", &place))?;
        replacement.finish().map_err(ResultsError::from)?;
        self.entry(name)
    }

    /// Completes a campaign: once the manifest is written, the shards are removed.
    pub(super) fn complete(
        &self,
        campaign: &Campaign,
        overview: &Overview,
        tables: Vec<(TableEntry, FileEntry)>,
    ) -> Result<(), SweepError> {
        let (tables, mut files): (Vec<_>, Vec<_>) = tables.into_iter().unzip();
        for name in [CAMPAIGN, LAUNCH] {
            files.push(self.entry(name)?);
        }
        let texts = self.path.join(TEXTS);
        let entries = fs::read_dir(&texts).map_err(ResultsError::io("look into", &texts))?;
        let mut names: Vec<String> = entries
            .flatten()
            .map(|entry| format!("{TEXTS}/{}", entry.file_name().to_string_lossy()))
            .collect();
        names.sort_unstable();
        for name in &names {
            files.push(self.entry(name)?);
        }
        let manifest = Manifest {
            format_version: FORMAT_VERSION,
            hms_version: self.build.version.clone(),
            commit: self.build.commit.clone(),
            campaign: campaign.name.clone(),
            digest: campaign.digest(),
            results_hash: overview.results_hash.clone().expect("no run is missing"),
            runs: campaign.run_count() as u64,
            failed: overview.summary.failed() as u64,
            tables,
            files,
        };
        let mut text = serde_json::to_string_pretty(&manifest).expect("a manifest is JSON");
        text.push('\n');
        self.write(MANIFEST, |mut file| {
            file.write_all(text.as_bytes()).map_err(PolarsError::from)
        })?;
        self.remove_shards()
    }

    fn manifest(&self) -> Result<Manifest, SweepError> {
        let path = self.path.join(MANIFEST);
        let help = "Start again with --fresh and another --out";
        serde_json::from_str(&read(&path)?).map_err(|error| SweepError::Damaged {
            path,
            problem: error.to_string(),
            help,
        })
    }

    fn entry(&self, name: &str) -> Result<FileEntry, SweepError> {
        let path = self.path.join(name);
        let entry = || {
            let mut file = File::open(&path)?;
            Ok(FileEntry {
                path: name.to_owned(),
                bytes: file.metadata()?.len(),
                blake3: file_digest(&mut file)?,
            })
        };
        Ok(entry().map_err(ResultsError::io("read", &path))?)
    }
}

/// What a folder holds of a campaign.
pub(super) struct Committed {
    pub(super) rows: Vec<(String, End)>,
    pub(super) complete: bool,
}

/// Creates the folder with everything that is frozen at the launch, completely or not at all.
fn launch(campaign: &Campaign, path: &Path, build: &Build) -> Result<(), SweepError> {
    let partial = Partial::beside(path)?;
    let texts = partial.path.join(TEXTS);
    for folder in [&texts, &partial.path.join(SHARDS)] {
        fs::create_dir(folder).map_err(ResultsError::io("make", folder))?;
    }
    let configurations =
        campaign.configurations.iter().map(|configuration| launched(configuration, &partial.path));
    let launch = Launch {
        program: Some(ProgramId::here(build).to_string()),
        format_version: FORMAT_VERSION,
        hms_version: build.version.clone(),
        commit: build.commit.clone(),
        name: campaign.name.clone(),
        seed: campaign.seed.0,
        seed_text: campaign.seed.0.to_string(),
        replicates: campaign.replicates,
        digest: campaign.digest(),
        configurations: configurations.collect::<Result<_, _>>()?,
    };
    let mut text = serde_json::to_string_pretty(&launch).expect("a launch is JSON");
    text.push('\n');
    write(&partial.path.join(LAUNCH), text.as_bytes())?;
    write(&partial.path.join(CAMPAIGN), campaign.text.as_bytes())?;
    // The rename replaces an empty folder, and nothing else.
    match fs::rename(&partial.path, path) {
        Ok(()) => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::DirectoryNotEmpty => {
            Err(SweepError::Busy { folder: path.to_owned() })
        }
        Err(error) => Err(ResultsError::io("put in place", path)(error).into()),
    }
}

fn launched(configuration: &Configuration, folder: &Path) -> Result<Launched, SweepError> {
    let keep = |content: &str, ending: &str| -> Result<String, SweepError> {
        let name = format!("{TEXTS}/{}{ending}", &blake3::hash(content.as_bytes()).to_hex()[..16]);
        let path = folder.join(&name);
        if !path.exists() {
            write(&path, content.as_bytes())?;
        }
        Ok(name)
    };
    let inputs = &configuration.inputs;
    let settings = configuration
        .settings
        .iter()
        .map(|setting| (setting.path.clone(), setting.value.to_string()));
    Ok(Launched {
        scenario: configuration.scenario.clone(),
        case: configuration.case.clone(),
        settings: settings.collect(),
        scenario_text: keep(inputs.scenario_text(), ".toml")?,
        stack_text: keep(inputs.stack_text(), ".toml")?,
        side_files: inputs
            .files()
            .iter()
            .map(|file| Ok((file.name.clone(), keep(&file.content, "")?)))
            .collect::<Result<_, SweepError>>()?,
    })
}

/// A folder beside `path` that does not exist yet.
pub(super) fn free_sibling(path: &Path) -> PathBuf {
    let name = path.file_name().map_or_else(|| "campaign".into(), |name| name.to_string_lossy());
    let sibling = |number: u32| path.with_file_name(format!("{name}-{number}"));
    (2..).map(sibling).find(|path| !path.exists()).expect("some name is free")
}

/// Whether it is a shard, whole or half-written.
fn is_shard(entry: &fs::DirEntry) -> bool {
    let name = entry.file_name();
    name.to_string_lossy().trim_prefix("partial-").parse::<u32>().is_ok()
}

fn shard_name(number: u32) -> String {
    format!("{number:06}")
}

pub(super) fn read_rows(path: &Path, help: &'static str) -> Result<Vec<(String, End)>, SweepError> {
    let damaged = |problem: String| SweepError::Damaged { path: path.to_owned(), problem, help };
    rows::read(&read_frame(path, help)?).map_err(|error| damaged(error.to_string()))
}

/// A table of the folder.
pub(super) fn read_frame(path: &Path, help: &'static str) -> Result<DataFrame, SweepError> {
    let damaged = |problem: String| SweepError::Damaged { path: path.to_owned(), problem, help };
    let file = File::open(path).map_err(|error| damaged(error.to_string()))?;
    decode(|| ParquetReader::new(file).finish()).map_err(|error| damaged(error.to_string()))
}

pub(super) fn read(path: &Path) -> Result<String, SweepError> {
    Ok(fs::read_to_string(path).map_err(ResultsError::io("read", path))?)
}

fn write(path: &Path, bytes: &[u8]) -> Result<(), SweepError> {
    Ok(fs::write(path, bytes).map_err(ResultsError::io("write", path))?)
}

/// Removes a folder or a file that may not be there.
fn remove(path: &Path) -> Result<(), SweepError> {
    let removed = if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) };
    match removed {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(ResultsError::io("remove", path)(error).into())
        }
        Ok(()) | Err(_) => Ok(()),
    }
}
