//! Errors of writing and reading a results folder, each with the place and the fix.

use std::io;
use std::path::{Path, PathBuf};

use hms_inputs::files::FileError;
use polars::prelude::PolarsError;
use thiserror::Error;

use hms_inputs::shell::quoted;

/// Why a results folder cannot be written or read.
#[derive(Debug, Error)]
pub enum ResultsError {
    /// There is no such folder.
    #[error("there is no folder {}: make one with `hms run SCENARIO --out {}`", folder.display(), quoted(folder))]
    NotFound {
        /// The folder asked for.
        folder: PathBuf,
    },
    /// The folder has no manifest.
    #[error(
        "{} has no {}: it holds no results, or writing or copying them was interrupted. Run the \
         command that makes them again",
        folder.display(), super::MANIFEST
    )]
    NoManifest {
        /// The folder asked for.
        folder: PathBuf,
    },
    /// The manifest is not one.
    #[error("{} is not a manifest of results: {problem}. Copy it again from its source, or make the results again", path.display())]
    BadManifest {
        /// The manifest.
        path: PathBuf,
        /// What is wrong.
        problem: String,
    },
    /// The folder was written by another version of the format.
    #[error("{} has version {found} of the format, this program reads version {}: use the version of hms that wrote it ({written_by})", folder.display(), super::FORMAT_VERSION)]
    Version {
        /// The folder.
        folder: PathBuf,
        /// Its version.
        found: u32,
        /// The version of hms that wrote it.
        written_by: String,
    },
    /// A file that the manifest lists is not there.
    #[error("{} is missing, though the manifest lists it: the folder is incomplete. Make the results again, or copy them again", path.display())]
    Missing {
        /// The file.
        path: PathBuf,
    },
    /// A file has changed since it was written.
    #[error("{} differs from what was written ({found}, the manifest says {expected}): it was truncated or changed. `hms replay` says what differs", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
        /// Size or digest in the manifest.
        expected: String,
        /// What is there.
        found: String,
    },
    /// A table that is read by itself does not match its digest.
    #[error("{} differs from what was written: it was truncated or changed. Copy it again, or make the results again with another --out", path.display())]
    Changed {
        /// The file.
        path: PathBuf,
    },
    /// The place to write to holds something else.
    #[error("{} exists and holds no results of a run: choose another folder with --out", folder.display())]
    Occupied {
        /// The folder.
        folder: PathBuf,
    },
    /// The run was written before hms had this table.
    #[error("{} has no table {table}: hms {written_by} wrote it without. Run it again to have one: `hms run {}`", folder.display(), quoted(folder.join(super::SCENARIO)))]
    NoTable {
        /// The folder.
        folder: PathBuf,
        /// The table.
        table: &'static str,
        /// The version of hms that wrote the folder.
        written_by: String,
    },
    /// Something is mounted at the place to write to, so that no folder can take its place.
    #[error("{} is a mount point, and results are put in place as a whole folder: choose one inside it, such as --out {}", folder.display(), quoted(folder.join("run")))]
    MountPoint {
        /// The folder.
        folder: PathBuf,
    },
    /// Nothing can be written at the place to write to.
    #[error("nothing can be written to {}: {source}. Choose another folder with --out, or check its permissions and free space", folder.display())]
    Unwritable {
        /// The folder.
        folder: PathBuf,
        /// What the operating system says.
        source: io::Error,
    },
    /// A Parquet file cannot be written or read.
    #[error("{}: {source}", path.display())]
    Table {
        /// The file.
        path: PathBuf,
        /// What polars says.
        source: PolarsError,
    },
    /// The operating system refuses.
    #[error("cannot {action} {}: {source}", path.display())]
    Io {
        /// What was tried.
        action: &'static str,
        /// On what.
        path: PathBuf,
        /// What the operating system says.
        source: io::Error,
    },
}

impl From<FileError> for ResultsError {
    fn from(FileError { action, path, source }: FileError) -> Self {
        ResultsError::Io { action, path, source }
    }
}

impl ResultsError {
    /// For `map_err`: the error of `action` ("write", "make") on this path.
    pub fn io(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> ResultsError {
        let path = path.to_owned();
        move |source| ResultsError::Io { action, path, source }
    }

    /// For `map_err`: the error of reading or writing the table at this path.
    pub fn table(path: &Path) -> impl FnOnce(PolarsError) -> ResultsError {
        let path = path.to_owned();
        move |source| ResultsError::Table { path, source }
    }
}
