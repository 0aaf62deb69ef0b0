//! Finds the files of an import, unpacks them, and sorts them into traces and settings by content.
//!
//! Each file is read once, as a stream, so it may be a pipe. Only Parquet and zip need a real file.

use std::cell::RefCell;
use std::fs::{self, File};
use std::io::{self, BufReader, Read};
use std::ops::Range;
use std::path::{Path, PathBuf};

use hms_inputs::text_files::{self, Archive, NotText, ZIP_START};
use hms_interop::error::BadInput;
use hms_interop::repository::helm;
use hms_interop::settings::{self, System};
use hms_interop::source::{Place, RENDERED, STANDARD_INPUT, Source};
use hms_interop::traces::{self, HEAD_BYTES, Spans};
use hms_interop::usage;
use hms_machine::sorted::SortedSet;

use super::layout::{self, CHART, STDIN, canonical};
use super::parquet;

/// Most files and folders of one import.
const PATHS_MAX: usize = 200_000;

/// Most bytes of a file that has no traces.
const SETTINGS_BYTES_MAX: u64 = 32 << 20;

/// A file or folder, and how it was found.
#[derive(Clone, Debug)]
pub(super) struct Located {
    pub(super) path: PathBuf,
    /// The path that the user has named: this one, or a folder above it.
    pub(super) root: PathBuf,
}

impl Located {
    pub(super) fn is_named(&self) -> bool {
        self.path == self.root
    }
}

/// What the files of an import hold.
#[derive(Debug, Default)]
pub(crate) struct Found {
    pub(crate) spans: Spans,
    /// The files of traces, each with the name of its format.
    pub(crate) traces: Vec<(String, &'static str)>,
    pub(crate) metrics: Vec<Source>,
    pub(crate) settings: Vec<Source>,
    /// Files in folders and archives that have neither traces nor settings.
    pub(crate) skipped: Vec<String>,
    /// Those of them that seem to have settings in an unknown format.
    pub(super) unknown: SortedSet<String>,
    /// The files of settings, each with its range in `settings` as they were read.
    pub(super) files: Vec<(Located, Range<usize>)>,
    /// The other files that were recognized.
    pub(super) measurements: Vec<Located>,
    pub(super) kustomizations: Vec<Located>,
    /// Each `Chart.yaml`, with the files of values that the user has named after it.
    pub(super) charts: Vec<(Located, Vec<PathBuf>)>,
    /// Files in folders that may have values for a chart.
    pub(super) values: Vec<PathBuf>,
    /// Folders of tests, examples and the like, which were not searched.
    pub(super) aside: Vec<Located>,
    /// Links that loop or lead nowhere.
    pub(super) bad_links: Vec<String>,
    /// The canonical paths of the files and folders that were visited.
    visited: SortedSet<PathBuf>,
    /// The canonical paths of the files with traces or settings.
    used: SortedSet<PathBuf>,
}

impl Found {
    /// Reads files, and the files below folders in the order of their names. Hidden ones are left
    /// out, and none is read twice.
    ///
    /// # Errors
    /// If a file is damaged, or one of `paths` has neither traces nor settings.
    pub(crate) fn read(paths: &[PathBuf]) -> Result<Found, BadInput> {
        let mut found = Found::default();
        let mut unrecognized = Vec::new();
        let mut rest = paths.iter().peekable();
        while let Some(path) = rest.next() {
            let chart = if path.is_dir() { path.join(CHART) } else { path.clone() };
            if chart.ends_with(CHART) && chart.is_file() {
                let values = std::iter::from_fn(|| {
                    rest.next_if(|next| has_values(next) || overrides(next, &chart))
                });
                let values = Vec::from_iter(values.cloned());
                if !values.is_empty() {
                    found.mark_used(std::slice::from_ref(&chart));
                    found.charts.push((Located { path: chart.clone(), root: chart }, values));
                    continue;
                }
            }
            let skipped = found.skipped.len();
            let recognized = found.recognized();
            let is_empty =
                |found: &Found| found.recognized() == recognized && !found.has_used(path);
            let earlier = std::mem::take(&mut found.aside);
            found.read_tree(path, path)?;
            while is_empty(&found) && found.read_aside()? {}
            found.aside.splice(..0, earlier);
            // Source code beside other paths is skipped, as in `hms import *`.
            let is_stray =
                found.skipped.len() > skipped && (path.is_dir() || layout::is_stray(path));
            let may_have_more = rest.peek().is_some() || !found.used.is_empty();
            if is_empty(&found) && !(is_stray && may_have_more) {
                let cause = match (path.is_dir(), found.skipped.len() - skipped) {
                    (true, 0) if !found.bad_links.is_empty() => "its links loop or lead nowhere",
                    (true, 0) => "the folder has no files",
                    (true, _) => "no file in the folder has traces or settings in a known format",
                    (false, _) if path == Path::new(STDIN) => {
                        "standard input has no traces or settings"
                    }
                    (false, _) => "the file has no traces or settings in a known format",
                };
                let fix = "leave it out, unpack it if it is tar, or save it as UTF-8 if it is text; \
                           `hms import --help` lists the formats";
                // A later file may include it.
                unrecognized.push((path, bad(&path.display().to_string(), cause, fix)));
            }
        }

        found.read_included(paths)?;
        match unrecognized.into_iter().find(|(path, _)| !found.has_used(path)) {
            Some((path, error)) => Err(wrong_encoding(path).unwrap_or(error)),
            None => Ok(found),
        }
    }

    /// Takes the skipped files that nginx includes as settings.
    fn read_included(&mut self, roots: &[PathBuf]) -> Result<(), BadInput> {
        let errors = RefCell::new(Vec::new());
        let read = |name: &str| {
            read_source(Path::new(name)).map_err(|error| errors.borrow_mut().push(error)).ok()
        };
        let included = settings::included_nginx_files(&self.settings, &self.skipped, &read);
        // An error with a line is that of the encoding. A file in an archive is merely not found.
        if let Some(error) = errors.take().into_iter().find(|error| error.place.line.is_some()) {
            return Err(error);
        }

        let names: SortedSet<&String> = included.iter().map(|source| &source.name).collect();
        self.skipped.retain(|name| !names.contains(name));
        self.unknown.retain(|name| !names.contains(name));

        for source in included {
            let path = PathBuf::from(&source.name);
            let root = roots.iter().find(|root| path.starts_with(root)).unwrap_or(&path).clone();
            let position = self.settings.len();
            self.used.insert(canonical(&path));
            self.files.push((Located { path, root }, position..position + 1));
            self.settings.push(source);
        }
        Ok(())
    }

    /// Whether traces or settings were read from this file, or from below this folder.
    pub(crate) fn has_used(&self, path: &Path) -> bool {
        let path = canonical(path);
        self.used.range(path.clone()..).next().is_some_and(|used| used.starts_with(&path))
    }

    fn recognized(&self) -> usize {
        self.traces.len() + self.metrics.len() + self.settings.len()
    }

    /// Records that no output may replace these files.
    pub(super) fn mark_used(&mut self, files: &[PathBuf]) {
        self.used.extend(files.iter().map(|file| canonical(file)));
    }

    /// Searches the folders that were set aside, and returns whether there were any.
    pub(super) fn read_aside(&mut self) -> Result<bool, BadInput> {
        let folders = std::mem::take(&mut self.aside);
        for folder in &folders {
            self.read_tree(&folder.path, &folder.root)?;
        }
        Ok(!folders.is_empty())
    }

    fn read_tree(&mut self, start: &Path, root: &Path) -> Result<(), BadInput> {
        let mut pending = vec![start.to_owned()];
        while let Some(path) = pending.pop() {
            let at = Located { path, root: root.to_owned() };
            let name = at.path.display().to_string();
            if (at.path != start && self.passes_over(&at))
                || !self.visited.insert(canonical(&at.path))
            {
                continue;
            }
            if self.visited.len() > PATHS_MAX {
                let cause = format!("there are more than {PATHS_MAX} files");
                let root = root.display().to_string();
                return Err(bad(&root, &cause, "name the folders with traces and settings"));
            }
            if at.path.is_dir() && name != STDIN {
                let inside =
                    visible_entries(&at.path).map_err(|error| unreadable(&name, &error))?;
                pending.extend(inside.into_iter().rev());
            } else {
                self.sort_file(name, at)?;
            }
        }
        Ok(())
    }

    /// Whether an entry of a folder is left unread. It records why.
    fn passes_over(&mut self, at: &Located) -> bool {
        let path = &at.path;
        let name = path.display().to_string();
        let leads_up = || canonical(layout::folder_of(path)).starts_with(canonical(path));
        // Reading a socket or a pipe could wait for ever.
        let is_stray = !path.is_dir() && (!path.is_file() || layout::is_stray(path));
        if path.is_symlink() && (!path.exists() || leads_up()) {
            self.bad_links.push(name);
        } else if path.is_dir() && layout::is_aside(path) {
            self.aside.push(at.clone());
        } else if path.is_dir() && fs::read_dir(path).is_err() {
            // Containers leave volumes that belong to another user.
            self.skipped.insert(0, format!("{name} (may not be read)"));
        } else if is_stray || layout::is_generated(path) {
            self.skipped.push(name);
        } else {
            return layout::belongs_to_chart(path);
        }
        true
    }

    fn sort_file(&mut self, name: String, at: Located) -> Result<(), BadInput> {
        let real = canonical(&at.path);
        if layout::is_kustomization(&at.path) {
            self.kustomizations.push(at);
        } else if at.path.ends_with(CHART) {
            self.charts.push((at, Vec::new()));
        } else if layout::is_helmfile(&at.path) {
            // Its settings are those that its releases render.
            self.files.push((at, 0..0));
        } else if layout::suggests_values(&at.path, &at.root) && has_values(&at.path) {
            if settings::has_relevant_keys(&read_source(&at.path)?.text) {
                self.unknown.insert(name.clone());
            }
            self.values.push(at.path);
            self.skipped.push(name);
            return Ok(());
        } else {
            let recognized = self.recognized();
            let first = self.settings.len();
            if name == STDIN {
                self.unpack(STANDARD_INPUT, &at.path, &mut io::stdin())?;
                for source in &mut self.settings[first..] {
                    if settings::system_of(source) == Some(System::Kubernetes) {
                        source.name += RENDERED;
                    }
                }
            } else {
                let mut file = File::open(&at.path).map_err(|error| unreadable(&name, &error))?;
                self.unpack(&name, &at.path, &mut file)?;
            }
            if self.settings.len() > first {
                self.files.push((at, first..self.settings.len()));
            } else if self.recognized() > recognized {
                self.measurements.push(at);
            } else {
                return Ok(());
            }
        }
        self.used.insert(real);
        Ok(())
    }

    fn unpack(&mut self, name: &str, path: &Path, input: &mut dyn Read) -> Result<(), BadInput> {
        let failed = |error: io::Error| unreadable(name, &error);
        let file = || File::open(path).map_err(failed);
        let head = read_head(input).map_err(failed)?;
        if head.starts_with(ZIP_START) && path.is_file() {
            self.read_zip(name, &file()?)
        } else if head.starts_with(b"PAR1") && path.is_file() {
            match parquet::read(name, &file()?, &mut self.spans)? {
                0 => self.skipped.push(name.to_owned()),
                _ => self.traces.push((name.to_owned(), "span table in Parquet")),
            }
            Ok(())
        } else {
            self.read_stream(name, &mut head.as_slice().chain(input))
        }
    }

    fn read_zip(&mut self, name: &str, file: &File) -> Result<(), BadInput> {
        let failed = |error: io::Error| unreadable(name, &error);
        let mut archive = Archive::new(file).map_err(failed)?;
        for (entry, index) in archive.files().map_err(failed)? {
            let is_hidden = entry.split('/').any(|part| part.starts_with('.'));
            if !is_hidden && !layout::is_stray(Path::new(&entry)) {
                let mut content = archive.open(index).map_err(failed)?;
                self.read_stream(&format!("{name}/{entry}"), &mut content)?;
            }
        }
        Ok(())
    }

    /// Reads a file that is no archive.
    fn read_stream(&mut self, name: &str, input: &mut dyn Read) -> Result<(), BadInput> {
        let unpacked = text_files::unpacked(input).map_err(|error| unreadable(name, &error))?;
        let input = &mut text_files::as_utf8(unpacked);
        let mut bytes = read_head(input).map_err(|error| unreadable(name, &error))?;
        if traces::recognize(name, &bytes).is_some() {
            let whole = BufReader::new(bytes.as_slice().chain(input));
            let format = traces::read(name, whole, &mut self.spans)?;
            self.traces.push((name.to_owned(), format.name()));
            return Ok(());
        }
        if bytes.starts_with(b"PAR1") {
            let cause = "Parquet cannot be read from a pipe or an archive";
            return Err(bad(name, cause, "save it as a file of its own"));
        }
        let is_named_as_text = layout::is_named_as_text(Path::new(text_files::unpacked_name(name)));
        let is_binary = bytes.contains(&0);
        if (is_binary && !is_named_as_text) || bytes.starts_with(b"#!/") {
            self.skipped.push(name.to_owned());
            return Ok(());
        }
        let mut rest = input.take(SETTINGS_BYTES_MAX);
        rest.read_to_end(&mut bytes).map_err(|error| unreadable(name, &error))?;

        // Another encoding is an error only in a file that would be used, so this text only sorts it.
        let source = Source { name: name.to_owned(), text: String::from_utf8_lossy(&bytes).into() };
        let has_metrics = usage::recognize(&source);
        if !is_binary && !has_metrics && !settings::recognize(&source) {
            if layout::suggests_settings(Path::new(name))
                && settings::has_relevant_keys(&source.text)
            {
                self.unknown.insert(source.name.clone());
            }
            self.skipped.push(source.name);
        } else if has_metrics {
            self.metrics.push(source_of(source.name, bytes, "metrics")?);
        } else {
            self.settings.push(source_of(source.name, bytes, "settings")?);
        }
        Ok(())
    }
}

/// The error of a file with the name of a text, if it is in another encoding.
pub(super) fn wrong_encoding(file: &Path) -> Option<BadInput> {
    let error = read_source(Some(file).filter(|file| layout::is_named_as_text(file))?).err()?;
    error.place.line.is_some().then_some(error)
}

/// Whether a file is named as values are, or is YAML that only a chart could use.
fn has_values(file: &Path) -> bool {
    read_values(file).is_some_and(|source| {
        layout::file_name(file).contains("values")
            || (layout::is_yaml(file) && !settings::recognize(&source))
    })
}

/// Whether a file sets a default of a chart, whatever else it holds.
fn overrides(file: &Path, chart: &Path) -> bool {
    let defaults = read_source(&chart.with_file_name("values.yaml"))
        .ok()
        .filter(|defaults| defaults.text.contains(':'));
    read_values(file).zip(defaults).is_some_and(|(values, defaults)| {
        let head = &values.text.as_bytes()[..values.text.len().min(HEAD_BYTES)];
        traces::recognize(&values.name, head).is_none()
            && !usage::recognize(&values)
            && helm::overrides(&values, &defaults)
    })
}

/// The text of a file that Helm could take. Values may quote whole manifests, but are none.
fn read_values(file: &Path) -> Option<Source> {
    let has_format = layout::is_yaml(file) || layout::file_name(file).ends_with(".json");
    if !has_format || !file.is_file() || file.ends_with(CHART) || layout::is_helmfile(file) {
        return None;
    }
    read_source(file).ok().filter(|source| {
        let has_key = |key: &&str| source.text.lines().any(|line| line.starts_with(key));
        !["apiVersion", "metadata"].iter().all(has_key)
    })
}

/// The text of a plain file.
pub(crate) fn read_source(path: &Path) -> Result<Source, BadInput> {
    let name = path.display().to_string();
    if path.exists() && !path.is_file() {
        return Err(bad(&name, "it is no plain file", "save it as one"));
    }
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| {
            text_files::as_utf8(file).take(SETTINGS_BYTES_MAX + 1).read_to_end(&mut bytes)
        })
        .map_err(|error| unreadable(&name, &error))?;
    source_of(name, bytes, "settings")
}

/// Checks the size and the encoding of a file with this `content`.
fn source_of(name: String, bytes: Vec<u8>, content: &str) -> Result<Source, BadInput> {
    if bytes.len() as u64 > SETTINGS_BYTES_MAX {
        let cause = format!("the {content} exceed {} MiB", SETTINGS_BYTES_MAX >> 20);
        return Err(bad(&name, &cause, "split the file, or leave out what is not needed"));
    }
    match text_files::into_text(bytes) {
        Ok(text) => Ok(Source { name, text }),
        Err(NotText { line }) => Err(BadInput {
            place: Place { file: name, line: Some(line) },
            cause: "this line is not text in UTF-8".to_owned(),
            fix: NotText::FIX.to_owned(),
        }),
    }
}

fn visible_entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if !entry.file_name().as_encoded_bytes().starts_with(b".") {
            paths.push(entry.path());
        }
    }
    paths.sort();
    Ok(paths)
}

fn read_head(input: &mut dyn Read) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    input.take(HEAD_BYTES as u64).read_to_end(&mut head)?;
    Ok(head)
}

pub(crate) fn bad(file: &str, cause: &str, fix: &str) -> BadInput {
    let place = Place { file: file.to_owned(), line: None };
    BadInput { place, cause: cause.to_owned(), fix: fix.to_owned() }
}

pub(super) fn unreadable(file: &str, error: &io::Error) -> BadInput {
    match error.kind() {
        io::ErrorKind::NotFound => bad(file, "there is no such file or folder", "check the path"),
        io::ErrorKind::PermissionDenied => bad(file, "it may not be read", "check its permissions"),
        io::ErrorKind::UnexpectedEof => bad(file, "the file is truncated", "copy it again"),
        _ if Path::new(file).is_symlink() && !Path::new(file).exists() => {
            bad(file, "the link leads into a loop", "point it to a file or folder")
        }
        _ => bad(file, &format!("the file cannot be read: {error}"), "copy or export it again"),
    }
}
