//! What a folder of results holds: a run, a sweep or a search; and the tables of each.

use std::path::{Path, PathBuf};

use thiserror::Error;

use hms_inputs::shell::quoted;
use hms_results::{ResultsError, Table, check_table};
use hms_search::compare::variants;
use hms_search::{CURVES, FAULTS, FRONT, GENERATIONS, HISTORY, RESULT_FILE, TRIALS, VERDICT};
use hms_study::campaign;

/// File that every sweep has from its beginning.
const SWEEP: &str = "campaign.json";
/// File that every search has from its beginning.
const SEARCH: &str = "cells.bin";
/// Ending of the files of tables.
const ENDING: &str = ".parquet";

/// What a folder of results holds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FolderKind {
    /// A single run.
    Run,
    /// A campaign of `hms sweep`.
    Sweep,
    /// A search of `hms evolve`.
    Search,
    /// A finished comparison of algorithms.
    Algorithms,
}

/// Why a folder does not have a table.
#[derive(Debug, Error)]
pub enum TableError {
    /// Such folders have no such table.
    #[error("{} holds {what}, which has no table `{table}`: it has {known}", folder.display())]
    Unknown {
        /// The folder.
        folder: PathBuf,
        /// What it holds.
        what: &'static str,
        /// The table asked for.
        table: String,
        /// Those that there are.
        known: String,
    },
    /// It is not as it was written.
    #[error(transparent)]
    Damaged(#[from] ResultsError),
    /// A finished search lacks it.
    #[error("{} has no {file}: an earlier release wrote it, or the file was removed. To have one, repeat its `hms evolve` command with --fresh", folder.display())]
    NotInSearch {
        /// The folder.
        folder: PathBuf,
        /// The file.
        file: String,
    },
    /// A finished sweep lacks its effects.
    #[error("{} has no effects: only a sweep with `sample` has them, unless an earlier release ran it", folder.display())]
    NoEffects {
        /// The folder.
        folder: PathBuf,
    },
    /// The table is written later.
    #[error("{} has no {file} yet, since {what} has not ended: the same `{command}` command continues it (--out {})", folder.display(), quoted(folder))]
    Unfinished {
        /// The folder.
        folder: PathBuf,
        /// What it holds.
        what: &'static str,
        /// The file.
        file: String,
        /// The command that ends it.
        command: &'static str,
    },
    /// A finished run lacks it.
    #[error(
        "{} has no {file}: an earlier release wrote it, or the file was removed. Run it again to \
         have one: `hms run {}`",
        folder.display(),
        quoted(folder.join(hms_results::SCENARIO))
    )]
    NotInRun {
        /// The folder.
        folder: PathBuf,
        /// The file of the table.
        file: String,
    },
}

impl FolderKind {
    /// What the folder holds; a run, if nothing says otherwise.
    pub fn of(folder: &Path) -> FolderKind {
        match (folder.join(SWEEP).is_file(), folder.join(SEARCH).is_file()) {
            (true, _) => FolderKind::Sweep,
            (false, true) if variants::is_in(folder) => FolderKind::Algorithms,
            (false, true) => FolderKind::Search,
            (false, false) => FolderKind::Run,
        }
    }

    /// The names of its tables.
    pub fn tables(self) -> Vec<&'static str> {
        let named =
            |files: &[&'static str]| files.iter().map(|file| file.trim_suffix(ENDING)).collect();
        match self {
            FolderKind::Run => Table::ALL.map(Table::name).to_vec(),
            FolderKind::Sweep => named(&[
                campaign::RUNS,
                campaign::INCIDENTS,
                campaign::CONFIGURATIONS,
                campaign::EFFECTS,
            ]),
            FolderKind::Search => {
                named(&[HISTORY, GENERATIONS, FRONT, VERDICT, CURVES, FAULTS, TRIALS])
            }
            FolderKind::Algorithms => named(&[variants::LEADERS]),
        }
    }

    /// The names of all tables that any folder may have.
    pub fn all_tables() -> Vec<&'static str> {
        let mut names = Vec::new();
        for name in [FolderKind::Run, FolderKind::Sweep, FolderKind::Search, FolderKind::Algorithms]
            .into_iter()
            .flat_map(FolderKind::tables)
        {
            if !names.contains(&name) {
                names.push(name);
            }
        }
        names
    }

    /// In words, and the command that makes it.
    fn words(self) -> (&'static str, &'static str) {
        match self {
            FolderKind::Run => ("a run", "hms run"),
            FolderKind::Sweep => ("a sweep", "hms sweep"),
            FolderKind::Search => ("a search", "hms evolve"),
            FolderKind::Algorithms => ("a comparison of algorithms", "hms evolve"),
        }
    }

    /// The name of the file with a table of this name, in a folder of this kind.
    ///
    /// # Errors
    /// [`TableError::Unknown`].
    pub fn file(self, folder: &Path, table: &str) -> Result<String, TableError> {
        let known = self.tables();
        if known.contains(&table) {
            return Ok(format!("{table}{ENDING}"));
        }
        let what = self.words().0;
        let known = known.join(", ");
        Err(TableError::Unknown { folder: folder.to_owned(), what, table: table.to_owned(), known })
    }

    /// The file of a table of this name in a folder of this kind.
    ///
    /// # Errors
    /// [`TableError`] if there is none, none yet, or a damaged one.
    pub fn table(self, folder: &Path, table: &str) -> Result<PathBuf, TableError> {
        let file = self.file(folder, table)?;
        let (what, command) = self.words();
        let path = folder.join(&file);
        check_table(&path)?;
        if path.is_file() {
            Ok(path)
        } else if self == FolderKind::Search && folder.join(RESULT_FILE).is_file() {
            Err(TableError::NotInSearch { folder: folder.to_owned(), file })
        } else if file == campaign::EFFECTS && folder.join(campaign::RUNS).is_file() {
            Err(TableError::NoEffects { folder: folder.to_owned() })
        } else if self == FolderKind::Run && folder.join(hms_results::MANIFEST).is_file() {
            Err(TableError::NotInRun { folder: folder.to_owned(), file })
        } else {
            Err(TableError::Unfinished { folder: folder.to_owned(), what, file, command })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_that_a_folder_cannot_have_is_refused_with_those_that_it_has() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(SWEEP), "{}").unwrap();
        let kind = FolderKind::of(folder.path());
        assert_eq!(kind, FolderKind::Sweep);
        let told = kind.table(folder.path(), "series").unwrap_err().to_string();
        assert!(
            told.contains(
                "a sweep, which has no table `series`: it has runs, incidents, configurations"
            ),
            "{told}"
        );
        let told = kind.table(folder.path(), "runs").unwrap_err().to_string();
        assert!(told.contains("has not ended") && told.contains("hms sweep"), "{told}");
        std::fs::write(folder.path().join(campaign::RUNS), "").unwrap();
        assert!(kind.table(folder.path(), "runs").is_ok());
    }

    #[test]
    fn every_table_has_one_name_in_commands() {
        let names = FolderKind::all_tables();
        assert!(names.contains(&"series") && names.contains(&"front"));
        assert_eq!(names.iter().filter(|name| **name == "runs").count(), 1);
    }
}
