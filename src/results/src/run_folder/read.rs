//! Reads a results folder, after checking that it is complete.

use std::fs::{self, File};
use std::io;
use std::path::{Component, Path, PathBuf};

use polars::prelude::*;
use rayon::prelude::*;

use super::manifest::{FileEntry, Manifest};
use super::schema::Table;
use super::upgrade::with_later_columns;
use super::{CHUNKS, FORMAT_VERSION, MANIFEST, ResultsError};

/// A results folder.
#[derive(Clone, Debug)]
pub struct Results {
    folder: PathBuf,
    manifest: Manifest,
}

/// Opens a results folder and checks every file in it.
///
/// # Errors
/// [`ResultsError`]; an incomplete folder is refused with [`ResultsError::NoManifest`],
/// [`ResultsError::Missing`] or [`ResultsError::Damaged`].
pub fn read(folder: &Path) -> Result<Results, ResultsError> {
    let results = Results::open(folder)?;
    let checked: Vec<Result<(), ResultsError>> =
        results.manifest.files.par_iter().map(|entry| results.check(entry)).collect();
    // If several files are wrong, the first in the manifest is reported, whichever was found first.
    checked.into_iter().collect::<Result<(), ResultsError>>()?;
    Ok(results)
}

impl Results {
    /// Reads the manifest and checks nothing else.
    pub(crate) fn open(folder: &Path) -> Result<Results, ResultsError> {
        let path = folder.join(MANIFEST);
        let text = fs::read_to_string(&path).map_err(|error| match error.kind() {
            io::ErrorKind::NotFound | io::ErrorKind::NotADirectory if folder.is_dir() => {
                ResultsError::NoManifest { folder: folder.to_owned() }
            }
            io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => {
                ResultsError::NotFound { folder: folder.to_owned() }
            }
            io::ErrorKind::InvalidData => {
                ResultsError::BadManifest { path: path.clone(), problem: error.to_string() }
            }
            _ => ResultsError::io("read", &path)(error),
        })?;
        let bad = |error: serde_json::Error| ResultsError::BadManifest {
            path: path.clone(),
            problem: error.to_string(),
        };
        // Another version may have other fields, so its number comes first.
        let head: Head = serde_json::from_str(&text).map_err(bad)?;
        if head.format_version != FORMAT_VERSION {
            let (found, written_by) = (head.format_version, head.hms_version);
            return Err(ResultsError::Version { folder: folder.to_owned(), found, written_by });
        }
        let manifest = Manifest::parse(&text).map_err(bad)?;
        if let Some(outside) = manifest.paths().find(|path| !is_within(path)) {
            return Err(ResultsError::BadManifest {
                path,
                problem: format!("`{outside}` is not a file within the folder"),
            });
        }
        Ok(Results { folder: folder.to_owned(), manifest })
    }

    /// Where it stands.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// What was run, and what is in the folder.
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// The whole table.
    ///
    /// # Errors
    /// [`ResultsError::NoTable`] if the folder is older than the table; [`ResultsError::Table`] if
    /// it cannot be read or has other columns than documented.
    pub fn table(&self, table: Table) -> Result<DataFrame, ResultsError> {
        self.rows(table, 0, usize::MAX)
    }

    /// At most `count` rows of a table from row `first`.
    ///
    /// # Errors
    /// As [`Results::table`].
    pub fn rows(
        &self,
        table: Table,
        first: usize,
        count: usize,
    ) -> Result<DataFrame, ResultsError> {
        if !self.has(table) {
            let written_by = self.manifest.hms_version.clone();
            return Err(ResultsError::NoTable {
                folder: self.folder.clone(),
                table: table.name(),
                written_by,
            });
        }
        let path = self.folder.join(table.file());
        let file = File::open(&path).map_err(ResultsError::io("read", &path))?;
        let frame =
            super::decode(|| ParquetReader::new(file).with_slice(Some((first, count))).finish())
                .map_err(ResultsError::table(&path))?;
        let frame = with_later_columns(frame, table).map_err(ResultsError::table(&path))?;
        if **frame.schema() != table.schema() {
            let problem =
                polars_err!(SchemaMismatch: "its columns are not those of table {}", table.name());
            return Err(ResultsError::table(&path)(problem));
        }
        Ok(frame)
    }

    /// Whether the folder has this table; one that was written by an earlier version may lack a
    /// later one.
    pub fn has(&self, table: Table) -> bool {
        self.manifest.tables.iter().any(|entry| entry.name == table.name())
    }

    /// Rows of a table by the manifest.
    pub fn row_count(&self, table: Table) -> u64 {
        self.manifest
            .tables
            .iter()
            .find(|entry| entry.name == table.name())
            .map_or(0, |entry| entry.rows)
    }

    /// The rolling hash after each chunk of events.
    ///
    /// # Errors
    /// [`ResultsError::Io`].
    pub fn chunk_hashes(&self) -> Result<Vec<u64>, ResultsError> {
        let path = self.folder.join(CHUNKS);
        let bytes = fs::read(&path).map_err(ResultsError::io("read", &path))?;
        Ok(bytes.as_chunks().0.iter().map(|hash| u64::from_le_bytes(*hash)).collect())
    }

    /// Checks size and digest of one file.
    pub(crate) fn check(&self, entry: &FileEntry) -> Result<(), ResultsError> {
        super::integrity::check(&self.folder, entry)
    }
}

/// Whether a path that a stored file names stays in its folder. Folders are passed on, and should
/// not make the reader open other files.
pub fn is_within(path: &str) -> bool {
    !path.is_empty()
        && Path::new(path).components().all(|part| matches!(part, Component::Normal(_)))
}

#[derive(serde::Deserialize)]
struct Head {
    format_version: u32,
    hms_version: String,
}
