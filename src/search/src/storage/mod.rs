//! The folder of a search.
//!
//! ```text
//! campaign.toml       as it was
//! search.toml         in its place, what identifies the search of a plain scenario, which has no checkpoint
//! cells.bin           the result of every trial, appended as it comes; a later search in this folder does not repeat them
//! cells.bin.old       the same of another program, set aside by --fresh; .old-2 and so on where there is one already
//! checkpoint.bin      the search after its latest generation, but for the measured individuals, which are in:
//! individuals.bin     all individuals that were measured, appended generation by generation
//! lock                held by the process that works here
//! base.toml           the baseline, which gives every parameter that is not a gene, unless it is the default
//! best/so-far.toml     the best configuration while the search has not ended
//! front.parquet  history.parquet  generations.parquet  best/*.toml  report.md  verdict.json
//! ```

pub(crate) mod individuals;
pub(crate) mod tables;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use hms_evolve::run::checkpoint::{self, CheckpointError};
use hms_inputs::files::{self, FileError};
use hms_inputs::lock::Lock;
use hms_results::{ResultsError, check_writable};
use hms_study::cache::Cache;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::campaign::SearchCampaign;
use crate::evaluation::program::Program;
use crate::search::state::{Individual, State};
use individuals::{Archive, Mark};

const CAMPAIGN: &str = "campaign.toml";
/// What identifies the search of a plain scenario, in place of [`CAMPAIGN`].
pub(crate) const SCENARIO_SEARCH: &str = "search.toml";
const CHECKPOINT: &str = "checkpoint.bin";
const INDIVIDUALS: &str = "individuals.bin";
pub(crate) const CELLS: &str = "cells.bin";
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
        "{} holds another search: the campaign, a scenario, a stack configuration or the presets \
         have changed since ({} is how the campaign was)\n--fresh starts again, and does not \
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
    /// The folder's search was made by another program.
    #[error("{}", another_program(folder, *trials_known))]
    Reprogrammed {
        /// The folder.
        folder: PathBuf,
        /// Whether the cached trials are still valid: then only the search engine is different.
        trials_known: bool,
    },
    /// The checkpoint cannot be read.
    #[error("{}: {problem}\n--fresh starts again, and does not repeat trials that are known", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        problem: String,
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
        "{}: the baseline fails on the seeds of the pilot ({reason}), so that nothing can be \
         compared with it\nstart from a stack that runs (`stack`), or raise its limits \
         (`run.events_max`, `run.pending_max` in [set])",
        campaign.display()
    )]
    PilotFails {
        /// The campaign's file.
        campaign: PathBuf,
        /// How it fails.
        reason: String,
    },
    /// The user stopped a command that stores nothing.
    #[error("interrupted")]
    Interrupted,
    /// A file cannot be read or written.
    #[error(transparent)]
    File(#[from] FileError),
    /// A table cannot be written.
    #[error(transparent)]
    Results(#[from] ResultsError),
    /// Threads cannot be started.
    #[error("{0}")]
    Threads(String),
    /// The user stopped it.
    #[error("interrupted: {} keeps all trials and the state of the last generation; the same command with --resume continues{}", folder.display(), so_far(best.as_deref()))]
    Stopped {
        /// The folder.
        folder: PathBuf,
        /// The file of the best configuration so far, if there is one.
        best: Option<PathBuf>,
    },
}

/// Whether a folder holds the search of a plain scenario that `identity` stands for.
pub(crate) fn holds_scenario(folder: &Path, identity: &str) -> bool {
    fs::read(folder.join(SCENARIO_SEARCH)).is_ok_and(|stored| stored == identity.as_bytes())
}

/// Names the best configuration so far.
fn so_far(best: Option<&Path>) -> String {
    best.map_or_else(String::new, |best| {
        format!("\nthe best so far, on the seeds of the search alone: {}", best.display())
    })
}

/// Describes a search that another program made, and what to do.
fn another_program(folder: &Path, trials_known: bool) -> String {
    let folder = folder.display();
    if trials_known {
        format!(
            "{folder} holds a search of another program: trials are the same, but the sources of \
             the engine have changed since, and a search that two engines share could not be \
             repeated\n--fresh starts again with this program, and does not repeat trials that \
             are known; or continue with the program that began it"
        )
    } else {
        format!(
            "{folder} holds a search of another program: the sources of the simulation have \
             changed since, so that its trials are not those of this program\n--fresh starts \
             again with this program, and sets the old trials aside as {CELLS}.old (or .old-2 and \
             so on, where there is one already); or continue with the program that began it, or \
             choose another --out"
        )
    }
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
    /// Locks the folder, and creates it if necessary.
    pub(crate) fn take(
        campaign: &SearchCampaign,
        path: &Path,
        opening: Opening,
    ) -> Result<Folder, EvolveError> {
        Folder::lock(CAMPAIGN, &campaign.text, path, opening)
    }

    /// The same for the search of a plain scenario, which `identity` stands for.
    pub(crate) fn take_for_scenario(
        identity: &str,
        path: &Path,
        opening: Opening,
    ) -> Result<Folder, EvolveError> {
        let taken = Folder::lock(SCENARIO_SEARCH, identity, path, opening)?;
        if holds_scenario(path, identity) {
            Ok(taken)
        } else {
            Err(EvolveError::OtherScenario { folder: taken.path })
        }
    }

    /// Locks the folder of a search, unless it is busy or cannot be written.
    pub(crate) fn if_free(path: &Path) -> Option<Folder> {
        let lock = Lock::try_take(&path.join(LOCK)).ok()??;
        Some(Folder { path: path.to_owned(), _lock: lock })
    }

    /// Locks the folder. Unless a search is resumed there, `text` is written to the file `marker`,
    /// which says what the folder holds.
    fn lock(
        marker: &str,
        text: &str,
        path: &Path,
        opening: Opening,
    ) -> Result<Folder, EvolveError> {
        let folder = path.to_owned();
        // Campaigns and plain scenarios leave different files, which must not mix.
        if [CAMPAIGN, SCENARIO_SEARCH].iter().any(|other| {
            *other != marker && path.join(other).is_file() && path.join(LOCK).is_file()
        }) {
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
        let begun = path.join(CELLS).is_file();
        // A process that was killed before its first trial leaves these two.
        let taken_before = path.join(LOCK).is_file() && path.join(marker).is_file();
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
        let taken = Folder { path: folder, _lock: lock };
        if opening != Opening::Resume {
            let checkpoint = taken.path.join(CHECKPOINT);
            if checkpoint.exists() {
                fs::remove_file(&checkpoint).map_err(FileError::new("remove", &checkpoint))?;
            }
            files::replace(&taken.path.join(marker), text.as_bytes())?;
        }
        Ok(taken)
    }

    /// The stored state to continue from; `None` if there is none yet. Nothing is changed if state
    /// or log belong to another program or campaign.
    pub(crate) fn resume(
        &self,
        campaign: &SearchCampaign,
        program: &Program,
    ) -> Result<Option<(State, Archive)>, EvolveError> {
        let trials_known = Cache::fits(&self.path.join(CELLS), &program.trial)?;
        let another = || EvolveError::Reprogrammed { folder: self.path.clone(), trials_known };
        // This is checked before the checkpoint is read, because the checkpoint's format may be
        // different too.
        if !trials_known {
            return Err(another());
        }
        let Some(stored) = self.stored()? else {
            files::replace(&self.path.join(CAMPAIGN), campaign.text.as_bytes())?;
            return Ok(None);
        };
        if stored.program != program.search {
            return Err(another());
        }
        if stored.digest != campaign.digest() {
            return Err(EvolveError::Changed { folder: self.path.clone() });
        }
        let mut state: State = self.read(&stored.state)?;
        let (archive, individuals) = self.individuals(stored.individuals)?;
        state.individuals = individuals;
        Ok(Some((state, archive)))
    }

    /// The log of measured individuals up to the checkpoint, and the individuals.
    pub(crate) fn individuals(
        &self,
        mark: Mark,
    ) -> Result<(Archive, Vec<Individual>), EvolveError> {
        Archive::open(&self.path.join(INDIVIDUALS), mark).map_err(|error| {
            match error.source.kind() {
                io::ErrorKind::InvalidData => {
                    EvolveError::Damaged { path: error.path, problem: error.source.to_string() }
                }
                _ => error.into(),
            }
        })
    }

    fn stored(&self) -> Result<Option<Stored>, EvolveError> {
        let path = self.path.join(CHECKPOINT);
        match fs::read(&path) {
            Ok(bytes) => self.read(&bytes).map(Some),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(FileError::new("read", &path)(error).into()),
        }
    }

    fn read<T: DeserializeOwned>(&self, bytes: &[u8]) -> Result<T, EvolveError> {
        checkpoint::load(bytes).map_err(|error| self.damaged(&error))
    }

    fn damaged(&self, error: &CheckpointError) -> EvolveError {
        EvolveError::Damaged { path: self.path.join(CHECKPOINT), problem: error.to_string() }
    }

    /// Stores the state completely or not at all.
    pub(crate) fn store(
        &self,
        campaign: &SearchCampaign,
        program: &Program,
        state: &State,
        archive: &mut Archive,
    ) -> Result<(), EvolveError> {
        let individuals = archive.append(&state.individuals)?;
        let save = || {
            let state = checkpoint::save(state)?;
            checkpoint::save(&Stored {
                program: program.search.clone(),
                digest: campaign.digest(),
                individuals,
                state,
            })
        };
        let bytes = save().map_err(|error| self.damaged(&error))?;
        Ok(files::replace(&self.path.join(CHECKPOINT), &bytes)?)
    }
}

/// The content of a checkpoint. A program that cannot read the state itself can still read which
/// program and campaign it belongs to.
#[derive(Serialize, Deserialize)]
struct Stored {
    /// Label of the program.
    program: String,
    /// Of the campaign.
    digest: String,
    /// Where the log of individuals ends.
    individuals: Mark,
    /// The state, as a checkpoint of its own.
    state: Vec<u8>,
}
