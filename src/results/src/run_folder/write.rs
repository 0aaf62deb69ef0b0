//! Writes a results folder, completely or not at all.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::{Component, Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use hms_inputs::files::{self, Replacement};
use hms_inputs::{Inputs, detail_name};
use hms_sim::kernel::CHUNK_EVENTS;
use hms_trial::Outcome;

use super::followed;
use super::frames::{TRACE_ROWS, events, frame};
use super::integrity::check;
use super::manifest::{Build, FileEntry, Manifest, SideFileEntry, TableEntry};
use super::parquet::TableWriter;
use super::schema::{SCHEMA_VERSION, Table};
use super::{CHUNKS, FORMAT_VERSION, MANIFEST, ResultsError, SCENARIO, SIDE_FILES, STACK};

/// Temporary folders of killed processes are removed when they are older than this: a day.
const LEFTOVERS_AFTER: Duration = Duration::from_secs(24 * 3600);

/// Writes the results of a run to `folder`, whose parents are made. The files of older results there
/// are replaced, and all others stay. A symbolic link stays, and its folder gets the results.
///
/// # Errors
/// [`ResultsError::Occupied`] if `folder` exists, is not empty and does not hold a run; otherwise
/// the error of the file system. After an error `folder` is unchanged.
pub fn write(
    folder: &Path,
    inputs: &Inputs,
    outcome: &Outcome,
    build: &Build,
) -> Result<Manifest, ResultsError> {
    let folder = &followed(folder);
    refuse_occupied(folder)?;
    let earlier = stored_files(folder);
    // A new folder gets its name when it is whole. One that exists may have the user's files, so it
    // stays in its place.
    let partial = (!holds_run(folder)).then(|| Partial::beside(folder)).transpose()?;
    let place = partial.as_ref().map_or(folder, |partial| &partial.path);

    let mut writer = FolderWriter { folder: place, files: Vec::new(), written: Vec::new() };
    writer.bytes(SCENARIO, inputs.scenario_text().as_bytes())?;
    writer.bytes(STACK, inputs.stack_text().as_bytes())?;
    let side_files = writer.side_files(inputs)?;
    writer.bytes(
        CHUNKS,
        &outcome.chunks.iter().flat_map(|hash| hash.to_le_bytes()).collect::<Vec<_>>(),
    )?;
    let tables = Table::ALL
        .into_iter()
        .map(|table| writer.table(table, inputs, outcome))
        .collect::<Result<_, _>>()?;
    let manifest = Manifest {
        format_version: FORMAT_VERSION,
        schema_version: SCHEMA_VERSION,
        hms_version: build.version.clone(),
        commit: build.commit.clone(),
        run_id: inputs.run_id().to_owned(),
        scenario: inputs.scenario().name.clone(),
        seed: outcome.seed.0,
        seed_text: outcome.seed.0.to_string(),
        live: inputs.is_live(),
        detail: detail_name(inputs.detail()).to_owned(),
        trace_hash: outcome.hash.to_string(),
        events: outcome.events,
        chunk_events: CHUNK_EVENTS,
        simulated_ns: inputs.scenario().run.duration.as_nanos(),
        incidents: outcome.incidents.len() as u64,
        scenario_text: inputs.scenario_text().to_owned(),
        stack_text: inputs.stack_text().to_owned(),
        side_files,
        tables,
        files: std::mem::take(&mut writer.files),
    };
    let mut text = serde_json::to_string_pretty(&manifest).expect("a manifest is JSON");
    text.push('\n');
    writer.bytes(MANIFEST, text.as_bytes())?;
    writer.written.into_iter().try_for_each(Replacement::finish)?;

    if let Some(partial) = partial {
        partial.put_in_place(folder)?;
    }
    let is_current = |entry: &FileEntry| manifest.files.iter().any(|file| file.path == entry.path);
    for entry in earlier.iter().filter(|entry| !is_current(entry) && check(folder, entry).is_ok()) {
        files::remove(&folder.join(&entry.path))?;
    }
    Ok(manifest)
}

/// The files that the manifest of a run's folder lists within it.
fn stored_files(folder: &Path) -> Vec<FileEntry> {
    let text = fs::read_to_string(folder.join(MANIFEST)).unwrap_or_default();
    let mut files = Manifest::parse(&text).map(|manifest| manifest.files).unwrap_or_default();
    files.retain(|file| {
        Path::new(&file.path).components().all(|part| matches!(part, Component::Normal(_)))
    });
    files
}

/// The first input file in a run's folder that differs from what was written there.
pub fn edited_file(folder: &Path) -> Option<PathBuf> {
    let is_edited = |entry: &FileEntry| {
        let is_input =
            [SCENARIO, STACK, SIDE_FILES].iter().any(|name| entry.path.starts_with(name));
        is_input && matches!(check(folder, entry), Err(ResultsError::Damaged { .. }))
    };
    stored_files(folder).into_iter().find(is_edited).map(|entry| folder.join(entry.path))
}

/// Refuses a folder that is neither empty nor holds the results of a run.
pub(super) fn refuse_occupied(folder: &Path) -> Result<(), ResultsError> {
    let occupied = match fs::read_dir(folder) {
        Ok(mut entries) => entries.next().is_some() && !holds_run(folder),
        Err(error) if error.kind() == io::ErrorKind::NotFound => false,
        Err(error) if error.kind() == io::ErrorKind::NotADirectory => true,
        Err(error) => return Err(ResultsError::io("look into", folder)(error)),
    };
    if occupied { Err(ResultsError::Occupied { folder: folder.to_owned() }) } else { Ok(()) }
}

/// Whether a folder has the manifest of a run, be it damaged. Sweeps have a file of this name too,
/// and so do web pages and others.
fn holds_run(folder: &Path) -> bool {
    let Ok(text) = fs::read_to_string(folder.join(MANIFEST)) else { return false };
    serde_json::from_str::<serde_json::Value>(&text)
        .map_or(true, |manifest| manifest.get("run_id").is_some())
}

/// Files of a folder that is being written.
struct FolderWriter<'a> {
    folder: &'a Path,
    files: Vec<FileEntry>,
    /// They get their names when all are written, the manifest last.
    written: Vec<Replacement>,
}

impl FolderWriter<'_> {
    fn bytes(&mut self, name: &str, bytes: &[u8]) -> Result<(), ResultsError> {
        self.written.push(Replacement::with_content(&self.folder.join(name), bytes)?);
        let blake3 = blake3::hash(bytes).to_hex().to_string();
        self.files.push(FileEntry { path: name.to_owned(), bytes: bytes.len() as u64, blake3 });
        Ok(())
    }

    fn side_files(&mut self, inputs: &Inputs) -> Result<Vec<SideFileEntry>, ResultsError> {
        let mut entries = Vec::new();
        for (position, file) in inputs.files().iter().enumerate() {
            // Two files of different folders may have one name.
            let path = format!("{SIDE_FILES}/{position}-{}", last_part(&file.name));
            self.bytes(&path, file.content.as_bytes())?;
            entries.push(SideFileEntry { name: file.name.clone(), path });
        }
        Ok(entries)
    }

    fn table(
        &mut self,
        table: Table,
        inputs: &Inputs,
        outcome: &Outcome,
    ) -> Result<TableEntry, ResultsError> {
        let name = table.file();
        let path = self.folder.join(&name);
        let replacement = Replacement::begin(&path)?;
        let mut sink = Digesting {
            file: BufWriter::new(replacement.file()),
            digest: blake3::Hasher::new(),
            bytes: 0,
        };
        let trace = &outcome.recorder.trace;
        let parallel = table == Table::Events && trace.len() > TRACE_ROWS;
        let rows = (|| {
            let mut writer = TableWriter::new(table, &mut sink, parallel)?;
            if parallel {
                for rows in trace.chunks(TRACE_ROWS) {
                    writer.write(&events(inputs.run_id(), rows))?;
                }
            } else {
                writer.write(&frame(table, inputs, outcome))?;
            }
            writer.finish()
        })()
        .map_err(ResultsError::table(&path))?;
        sink.flush().map_err(ResultsError::io("write", &path))?;
        self.files.push(FileEntry {
            path: name.clone(),
            bytes: sink.bytes,
            blake3: sink.digest.finalize().to_hex().to_string(),
        });
        drop(sink);
        self.written.push(replacement);

        let sorted_by = table.sorted_by().iter().map(|&column| column.to_owned()).collect();
        Ok(TableEntry { name: table.name().to_owned(), path: name, rows, sorted_by })
    }
}

/// The last part of a path, without characters that a file name may not contain.
fn last_part(name: &str) -> String {
    let part = name.rsplit(['/', '\\']).next().unwrap_or_default();
    part.chars()
        .map(
            |letter| {
                if letter.is_ascii_alphanumeric() || "._-".contains(letter) { letter } else { '_' }
            },
        )
        .collect()
}

/// A file, its digest and its size in one pass.
struct Digesting<'a> {
    file: BufWriter<&'a File>,
    digest: blake3::Hasher,
    bytes: u64,
}

impl Write for Digesting<'_> {
    fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
        let written = self.file.write(buffer)?;
        self.digest.update(&buffer[..written]);
        self.bytes += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

/// A folder under a temporary name, removed when dropped before it is in place.
pub struct Partial {
    /// Its temporary path.
    pub path: PathBuf,
}

impl Partial {
    /// Makes an empty one beside the place of `folder`.
    ///
    /// # Errors
    /// If it cannot be made.
    pub fn beside(folder: &Path) -> Result<Self, ResultsError> {
        let parent = parent(folder);
        fs::create_dir_all(parent).map_err(ResultsError::io("make", parent))?;
        remove_leftovers(folder);
        let path = unique_sibling(folder, "partial");
        fs::create_dir(&path).map_err(ResultsError::io("make", &path))?;
        Ok(Partial { path })
    }

    /// Gives it the name of a folder that is missing or empty.
    fn put_in_place(self, folder: &Path) -> Result<(), ResultsError> {
        let rename = || {
            if let Ok(empty) = fs::metadata(folder) {
                fs::set_permissions(&self.path, empty.permissions())?;
                fs::remove_dir(folder)?;
            }
            fs::rename(&self.path, folder)
        };
        rename().map_err(ResultsError::io("put in place", folder))
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        // After the rename there is nothing to remove under the temporary name. If removing fails
        // otherwise, the earlier error is the one to report.
        let _ = fs::remove_dir_all(&self.path);
    }
}

/// The folder in which a path stands.
pub(super) fn parent(folder: &Path) -> &Path {
    match folder.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => parent,
        Some(_) | None => Path::new("."),
    }
}

fn prefix(folder: &Path, state: &str) -> String {
    let name = folder.file_name().map_or_else(|| "results".into(), |name| name.to_string_lossy());
    format!(".{name}.{state}-")
}

/// A hidden path beside `folder` that no other call and process gives.
pub(super) fn unique_sibling(folder: &Path, state: &str) -> PathBuf {
    static COUNT: AtomicU64 = AtomicU64::new(0);
    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    parent(folder).join(format!("{}{}-{count}", prefix(folder, state), std::process::id()))
}

/// Removes temporary files that killed processes left for this folder. A failure to remove them is
/// ignored.
fn remove_leftovers(folder: &Path) {
    let Ok(entries) = fs::read_dir(parent(folder)) else { return };
    let prefix = prefix(folder, "partial");
    for entry in entries.flatten() {
        let name = entry.file_name();
        let ours = name.to_string_lossy().starts_with(&prefix);
        let age = entry
            .metadata()
            .and_then(|metadata| metadata.modified())
            .ok()
            .and_then(|time| time.elapsed().ok());
        if ours && age.is_some_and(|age| age > LEFTOVERS_AFTER) {
            let _ = fs::remove_dir_all(entry.path());
        }
    }
}
