//! The folder of a search.
//!
//! ```text
//! search.toml         what identifies the search
//! campaign.toml       its campaign, if it has one
//! launch.json         its inputs, from which it can continue
//! method.json         its system, method and seed; started.txt has its date
//! cells.bin           the result of every trial, appended as it comes; a later search in this folder does not repeat them
//! cells.bin.old       the same of another program, set aside by --fresh; .old-2 and so on where there is one already
//! lock                held by the process that works here
//! base.toml           the baseline, which gives every parameter that is not a gene
//! best/so-far.toml     the best configuration while the search has not ended
//! *.parquet  *.svg  best/*.toml  report.md  answer.json
//! .written            the digests by which the user's edits are known
//! ```

pub(crate) mod draft;
pub(crate) mod no_recommendation;
pub(crate) mod tables;

use std::path::{Path, PathBuf};
use std::{fs, io};

use hms_inputs::files::{self, FileError};
use hms_inputs::ledger::Ledger;
use hms_inputs::lock::Lock;
use hms_inputs::shell::quoted;
use hms_results::{Build, ResultsError, check_writable};
use hms_study::cache::{Cache, ProgramId};
use hms_study::outcomes::Stopped;
use hms_study::runner::ThreadError;
use thiserror::Error;

/// The folder of the stack files.
pub const BEST: &str = "best";
/// Name in it of the best configuration of a search that has not ended.
pub const SO_FAR: &str = "so-far";
pub(crate) const CAMPAIGN: &str = "campaign.toml";
/// File of the baseline, from which candidates take everything that is not a gene.
pub const BASE_STACK: &str = "base.toml";
/// The folder in which a comparison has those of its searches.
pub const SEARCHES: &str = "searches";
/// What identifies a search.
pub(crate) const SCENARIO_SEARCH: &str = "search.toml";
/// The inputs of a search.
pub(crate) const LAUNCH: &str = "launch.json";
/// The file with the result as data.
pub const RESULT_FILE: &str = "answer.json";
/// The state of a campaign of an earlier release.
pub(crate) const FORMER_STATE: [&str; 2] = ["checkpoint.bin", "individuals.bin"];
pub(crate) const TRIAL_LOG: &str = "cells.bin";
const LOCK: &str = "lock";

/// Why a search cannot start or continue.
#[derive(Debug, Error)]
pub enum EvolveError {
    /// The folder holds a search, and the command does not say what to do with it.
    #[error("{} holds a search already: --resume continues it, --fresh starts again (and keeps the results of trials), or choose another --out", folder.display())]
    Occupied {
        /// The folder.
        folder: PathBuf,
    },
    /// The folder holds something else.
    #[error("{} is not empty and holds no search: choose another folder with --out", folder.display())]
    Foreign {
        /// The folder.
        folder: PathBuf,
    },
    /// There is no search to continue.
    #[error("{} holds no search to resume: leave --resume out to start one", folder.display())]
    Nothing {
        /// The folder.
        folder: PathBuf,
    },
    /// Another process works in the folder.
    #[error("another hms process is using {}: wait for it, or choose another folder with --out", folder.display())]
    Busy {
        /// The folder.
        folder: PathBuf,
    },
    /// Another process appends to the log of trials.
    #[error("another hms appends to {}: wait for it, or choose another --cells", path.display())]
    LogBusy {
        /// The log.
        path: PathBuf,
    },
    /// The file that was named as a log of trials is something else.
    #[error("{} is not a log of trials, and is left as it is: choose another --cells, a log of an earlier run or a file that does not exist yet", path.display())]
    LogForeign {
        /// The file.
        path: PathBuf,
    },
    /// The folder's search is another one.
    #[error(
        "{} holds another search: the campaign, a scenario, a stack, the presets, --no-stress or \
         hms have changed since ({} is how the campaign was)\n--fresh starts again, and does not \
         repeat trials that are the same",
        folder.display(), folder.join(CAMPAIGN).display()
    )]
    Changed {
        /// The folder.
        folder: PathBuf,
    },
    /// The folder holds the search of another scenario, baseline or seed.
    #[error(
        "{} holds another search: its scenario, baseline, --seed, --trials, other flags \
         or version of hms differ\n--fresh \
         starts again, and does not repeat trials that are the same",
        folder.display()
    )]
    OtherScenario {
        /// The folder.
        folder: PathBuf,
    },
    /// The folder holds the search of a campaign where that of a plain scenario is to go, or the
    /// other way round.
    #[error("{} holds another kind of search (a campaign and a plain scenario cannot share a folder): choose another --out", folder.display())]
    OtherKind {
        /// The folder.
        folder: PathBuf,
    },
    /// The configuration that constraints are compared with fails itself.
    #[error(
        "{}: the baseline fails on search seeds of master seed {master_seed} ({reason}), so that \
         no candidate can be compared with it, as `{constraint}` needs\nstart from a stack that \
         runs (`stack`), raise its limits (`run.events_max`, `run.pending_max` in [set]), or \
         write constraints without `base`; then begin again (`hms evolve` with --fresh)",
        campaign.display()
    )]
    BaseFails {
        /// The campaign's file.
        campaign: PathBuf,
        /// The master seed.
        master_seed: u64,
        /// A constraint that needs the baseline.
        constraint: String,
        /// How it fails.
        reason: String,
    },
    /// A pilot compares configurations with the baseline, and the baseline fails.
    #[error(
        "{search}: the baseline fails on the seeds of the pilot ({reason}), so that nothing can be \
         compared with it\nstart from a stack that runs (`stack`), or raise its limits \
         (`run.events_max`, `run.pending_max`)"
    )]
    PilotFails {
        /// The campaign's file, or the scenario.
        search: String,
        /// How it fails.
        reason: String,
    },
    /// The user stopped a command that stores nothing.
    #[error("interrupted")]
    Interrupted,
    /// The budget has ended before the verdict, in a command that has no search to continue.
    #[error("the budget has ended before the verdict\n  fix: give it more --minutes")]
    BudgetSpent,
    /// A file cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// A table cannot be written.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// Threads cannot be started.
    #[error(transparent)]
    Threads(#[from] ThreadError),
    /// The time limit has left no room for its verdict.
    #[error("the time is up before the verdict. All trials are kept, and {} continues{}", command_to_continue(folder), so_far(best.as_deref(), report.as_deref()))]
    TimeUp {
        /// The folder.
        folder: PathBuf,
        /// The file of the best configuration so far, if there is one.
        best: Option<PathBuf>,
        /// Its changes, its gain so far, and the checks that it lacks.
        report: Option<String>,
    },
    /// The user stopped it.
    #[error("interrupted. All trials are kept, and {} continues{}", command_to_continue(folder), so_far(best.as_deref(), report.as_deref()))]
    Stopped {
        /// The folder.
        folder: PathBuf,
        /// The file of the best configuration so far, if there is one.
        best: Option<PathBuf>,
        /// Its changes, its gain so far, and the checks that it lacks.
        report: Option<String>,
    },
}

/// Whether a folder holds the search that `identity` stands for.
pub(crate) fn holds_scenario(folder: &Path, identity: &str) -> bool {
    fs::read(folder.join(SCENARIO_SEARCH)).is_ok_and(|stored| stored == identity.as_bytes())
}

impl From<Stopped> for EvolveError {
    fn from(Stopped: Stopped) -> Self {
        EvolveError::Interrupted
    }
}

/// The command that continues the search in a folder, as a part of a sentence. An earlier release may
/// have left the folder without its inputs.
pub fn command_to_continue(folder: &Path) -> String {
    if folder.join(LAUNCH).is_file() {
        // Without the flag, a folder that has a verdict only prints it.
        let flag = if folder.join(RESULT_FILE).is_file() { " --resume" } else { "" };
        format!("`hms evolve {}{flag}`", quoted(folder))
    } else {
        format!("its `hms evolve` command with --out {} --resume", quoted(folder))
    }
}

/// The report on the best candidate, and the name of its file.
fn so_far(best: Option<&Path>, report: Option<&str>) -> String {
    let report = report.map(|report| format!("\n{report}"));
    let file = best.map(|best| {
        format!("\nthe best so far, on the seeds of the search alone: {}", best.display())
    });
    report.into_iter().chain(file).collect()
}

/// How to start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Opening {
    /// In an empty folder.
    New,
    /// Continue the search in the folder.
    Resume,
    /// Start again, but use the cached results of trials.
    Fresh,
}

/// A folder that this process has locked.
#[derive(Debug)]
pub(crate) struct Folder {
    pub(crate) path: PathBuf,
    _lock: Lock,
}

impl Folder {
    /// Locks the folder of a search, unless it is busy or cannot be written.
    pub(crate) fn if_free(path: &Path) -> Option<Folder> {
        let lock = Lock::try_take(&path.join(LOCK)).ok()??;
        Some(Folder { path: path.to_owned(), _lock: lock })
    }

    /// Unlocks a folder that was made for a search, and removes it if nothing else is in it.
    pub(crate) fn remove_if_empty(self) {
        let Folder { path, _lock: lock } = self;
        drop(lock);
        let holds_only_lock =
            |entries: fs::ReadDir| entries.flatten().all(|entry| entry.file_name() == LOCK);
        if fs::read_dir(&path).is_ok_and(holds_only_lock) {
            let _ = fs::remove_file(path.join(LOCK)).and_then(|()| fs::remove_dir(&path));
        }
    }

    /// Locks the folder for the search that `identity` stands for, and creates it if necessary.
    /// `campaign` is the text of its campaign.
    pub(crate) fn take(
        identity: &str,
        campaign: Option<&str>,
        path: &Path,
        opening: Opening,
        set_aside: &dyn Fn(&Path),
    ) -> Result<Folder, EvolveError> {
        let folder = path.to_owned();
        let has = |file: &str| path.join(file).is_file();
        // A process that was killed before its first trial leaves only these.
        let taken_before = has(LOCK) && (has(CAMPAIGN) || has(SCENARIO_SEARCH));
        // A campaign leaves further files, which the result of a scenario must not stand beside.
        if taken_before && has(CAMPAIGN) != campaign.is_some() {
            return Err(EvolveError::OtherKind { folder });
        }
        let empty = match fs::read_dir(path) {
            Ok(mut entries) => entries.next().is_none(),
            Err(error) if error.kind() == io::ErrorKind::NotFound => true,
            Err(error) if error.kind() == io::ErrorKind::NotADirectory => {
                return Err(EvolveError::Foreign { folder });
            }
            Err(error) => return Err(FileError::new("look into", path)(error).into()),
        };
        let begun = has(TRIAL_LOG);
        match opening {
            Opening::New if begun => return Err(EvolveError::Occupied { folder }),
            _ if !empty && !begun && !taken_before => return Err(EvolveError::Foreign { folder }),
            Opening::Resume if !begun && !taken_before => {
                return Err(EvolveError::Nothing { folder });
            }
            Opening::New | Opening::Resume | Opening::Fresh => {}
        }
        check_writable(&path.join(LOCK))?;
        fs::create_dir_all(path).map_err(FileError::new("make", path))?;
        let lock = path.join(LOCK);
        let Some(lock) = Lock::try_take(&lock).map_err(FileError::new("lock", &lock))? else {
            return Err(EvolveError::Busy { folder });
        };
        files::remove_partials(path)?;

        if opening != Opening::Resume || !(begun || has(SCENARIO_SEARCH)) {
            FORMER_STATE.iter().try_for_each(|file| files::remove(&path.join(file)))?;
            if let Some(text) = campaign {
                let mut ledger = Ledger::of(path);
                ledger.replace(Path::new(CAMPAIGN), text.as_bytes())?;
                ledger.finish(set_aside)?;
            }
            files::replace(&path.join(SCENARIO_SEARCH), identity.as_bytes())?;
        }
        match campaign {
            _ if holds_scenario(path, identity) => Ok(Folder { path: folder, _lock: lock }),
            Some(_) => Err(EvolveError::Changed { folder }),
            None => Err(EvolveError::OtherScenario { folder }),
        }
    }
}

/// The cache with a log of trials that stands outside any folder, and the lock that keeps other
/// processes from appending to it. Without a path, it is a cache in memory.
pub(crate) fn open_log(
    path: Option<&Path>,
    build: &Build,
) -> Result<(Cache, Option<Lock>), EvolveError> {
    let Some(path) = path else { return Ok((Cache::new(), None)) };
    // A file of any other kind is not renamed.
    if !Cache::is_log(path)? {
        return Err(EvolveError::LogForeign { path: path.to_owned() });
    }
    if let Some(folder) = path.parent().filter(|folder| !folder.as_os_str().is_empty()) {
        fs::create_dir_all(folder).map_err(FileError::new("make", folder))?;
    }
    let lock_file = path.with_added_extension("lock");
    let lock = Lock::try_take(&lock_file).map_err(FileError::new("lock", &lock_file))?;
    let lock = lock.ok_or_else(|| EvolveError::LogBusy { path: path.to_owned() })?;
    Ok((Cache::open(path, &ProgramId::here(build))?, Some(lock)))
}
