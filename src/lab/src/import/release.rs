//! A chart with all that Helm needs to render it as it is deployed.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use hms_inputs::text_files::read_text;
use hms_interop::document::Document;
use hms_interop::error::BadInput;
use hms_interop::note::{Note, NoteKind};
use hms_interop::repository::helm;
use hms_interop::repository::releases::{Declaration, Layer};
use hms_interop::repository::values::Values;
use hms_interop::source::Source;
use hms_machine::sorted::SortedMap;

use super::files::{read_source, wrong_encoding};
use super::layout::{CHART, canonical, folder_of, relative};

/// The deepest nesting of folders in a chart, and of its local dependencies. It ends loops.
const DEPTH_MAX: usize = 6;

/// One installation of a chart.
#[derive(Clone, Debug)]
pub(crate) struct Release {
    pub(crate) folder: PathBuf,
    pub(super) name: String,
    pub(super) namespace: Option<String>,
    /// The chart's defaults, and then what overrides them.
    pub(crate) layers: Vec<Values>,
    /// Further arguments of Helm.
    pub(super) flags: Vec<String>,
    /// Whether a deployment tool states it.
    pub(crate) is_declared: bool,
    /// What each template has rendered.
    pub(crate) output: Vec<Source>,
    pub(super) notes: Vec<Note>,
}

impl Release {
    fn new(folder: &Path) -> Result<Release, BadInput> {
        let file = folder.join("values.yaml");
        wrong_encoding(&file).map_or(Ok(()), Err)?;
        let defaults = read_source(&file)
            .unwrap_or_else(|_| Source { name: file.display().to_string(), text: String::new() });
        let mut release = Release {
            folder: folder.to_owned(),
            name: helm::release_name(&read_source(&folder.join(CHART))?, Some(&defaults)),
            namespace: None,
            layers: vec![Values::of_file(defaults)],
            flags: Vec::new(),
            is_declared: false,
            output: Vec::new(),
            notes: Vec::new(),
        };
        release.add_apis();
        Ok(release)
    }

    /// A chart under its own name, with these files of values.
    pub(super) fn of_chart(folder: &Path, values: &[PathBuf]) -> Result<Release, BadInput> {
        let mut release = Release::new(folder)?;
        for file in values {
            release.layers.push(Values::of_file(read_source(file)?));
        }
        let note = if values.is_empty() {
            let heading = "the deployed values, unless you name them after the chart; the model has the defaults of";
            Note::listing(NoteKind::Unknown, heading, [folder.display()])
        } else {
            let heading =
                format!("{} is installed under its own name, with only", folder.display());
            Note::listing(NoteKind::Assumed, &heading, release.files().map(Path::display))
        };
        release.notes.extend(note);
        Ok(release)
    }

    /// A declared release, whose paths begin in `base`.
    pub(super) fn declared(
        declaration: Declaration,
        base: &Path,
        folder: &Path,
    ) -> Result<Release, BadInput> {
        let Declaration { place, name, namespace, layers, .. } = declaration;
        let mut release = Release { name, namespace, is_declared: true, ..Release::new(folder)? };
        let entries = fs::read_dir(folder).into_iter().flatten().flatten();
        let names = entries.map(|entry| entry.file_name().to_string_lossy().into_owned());
        let mut unknown = Vec::from_iter(names.filter(|name| name.starts_with(".argocd-source")));
        unknown.sort();
        for layer in layers {
            match layer {
                Layer::Inline(values) => release.layers.push(values),
                Layer::Flag(flag) => release.flags.push(flag),
                Layer::Unknown(what) => unknown.push(what),
                Layer::File { path, .. } if leaves_repository(base, &base.join(&path)) => {
                    unknown.push(format!("{path}, outside the repository"))
                }
                Layer::File { path, is_optional } => {
                    match read_source(&shortest(&base.join(&path))) {
                        Ok(source) if path.ends_with(".gotmpl") && source.text.contains("{{") => {
                            let values = Document::parse(&source).ok().and_then(|document| {
                                Values::of_node(document.roots().next()?).ok()
                            });
                            unknown.push(if values.is_some() {
                                format!("the placeholders of {path}")
                            } else {
                                path
                            });
                            release.layers.extend(values);
                        }
                        Ok(source) => release.layers.push(Values::of_file(source)),
                        Err(_) if is_optional => {}
                        Err(_) => unknown.push(path),
                    }
                }
            }
        }
        let name = release.name.escape_debug();
        if !unknown.is_empty() {
            let text = format!("what the release {name} gets from {}", unknown.join(", "));
            release.notes.push(Note::unknown(&text, place.clone()));
        }
        let text = format!("the release {name} of {}, with its values", folder.display());
        release.notes.push(Note::new(NoteKind::Read, text, Some(place)));
        Ok(release)
    }

    /// Its files of values.
    pub(super) fn files(&self) -> impl Iterator<Item = &Path> {
        self.layers.iter().filter(|layer| layer.is_file).map(|layer| Path::new(&layer.source.name))
    }

    fn add_apis(&mut self) {
        let mut asked = SortedMap::new();
        for file in ["templates", "charts"]
            .iter()
            .flat_map(|name| files_below(&self.folder.join(name), DEPTH_MAX))
        {
            asked.extend(helm::custom_apis(&read_text(&file).unwrap_or_default()));
        }
        let (given, lacking): (Vec<&str>, Vec<&str>) =
            asked.keys().map(String::as_str).partition(|api| asked[*api]);
        self.flags.extend(
            helm::BUILT_IN_APIS.iter().chain(&given).map(|api| format!("--api-versions={api}")),
        );
        self.notes.extend(Note::listing(
            NoteKind::Assumed,
            "the cluster has these APIs, for which a chart asks",
            given,
        ));
        self.notes.extend(Note::listing(
            NoteKind::Assumed,
            "the cluster lacks these APIs, for which a chart asks",
            lacking,
        ));
    }
}

/// The folder at or above a file from which a declared path leads to a folder, and that folder.
pub(super) fn find_folder(file: &Path, path: &str) -> Option<[PathBuf; 2]> {
    for base in canonical(folder_of(file)).ancestors() {
        let folder = base.join(path.trim_start_matches('/'));
        if folder.is_dir() && !leaves_repository(base, &folder) {
            return Some([base.to_owned(), shortest(&folder)]);
        }
        if base.join(".git").exists() {
            break;
        }
    }
    None
}

/// Whether a path exists outside the Git repository of a folder, if that has one.
fn leaves_repository(folder: &Path, path: &Path) -> bool {
    let folder = canonical(folder);
    let root = folder.ancestors().find(|folder| folder.join(".git").is_dir());
    root.is_some_and(|root| path.exists() && !canonical(path).starts_with(root))
}

/// A path as the user would type it.
fn shortest(path: &Path) -> PathBuf {
    let near = relative(&canonical(path), Path::new("."));
    if near.as_os_str().is_empty() { PathBuf::from(".") } else { near }
}

fn files_below(folder: &Path, depth: usize) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_file() {
            files.push(path);
        } else if depth > 0 && !entry.file_name().as_encoded_bytes().starts_with(b".") {
            files.extend(files_below(&path, depth - 1));
        }
    }
    files
}

/// Copies a chart with the dependencies that are in the repository, and returns the names of the
/// others, which the copy lacks.
pub(super) fn copy_without_downloads(
    folder: &Path,
    copy: &Path,
    depth: usize,
) -> io::Result<Vec<String>> {
    for file in files_below(folder, DEPTH_MAX) {
        let target = copy.join(file.strip_prefix(folder).map_err(io::Error::other)?);
        fs::create_dir_all(folder_of(&target))?;
        fs::write(target, fs::read(file)?)?;
    }
    let entries = fs::read_dir(folder.join("charts")).into_iter().flatten().flatten();
    let present =
        Vec::from_iter(entries.map(|entry| entry.file_name().to_string_lossy().into_owned()));
    let mut missing = Vec::new();
    let mut local = Vec::new();
    for file in [CHART, "requirements.yaml"] {
        let Ok(source) = read_source(&folder.join(file)) else { continue };
        let text = helm::retain_dependencies(&source, |name, repository| {
            if present
                .iter()
                .any(|entry| entry == name || (entry.starts_with(name) && entry.ends_with(".tgz")))
            {
                return true;
            }
            let path = repository.strip_prefix("file://").map(|path| folder.join(path));
            let path = path.filter(|path| !leaves_repository(folder, path));
            let Some(path) = path.filter(|path| depth < DEPTH_MAX && path.join(CHART).is_file())
            else {
                missing.push(name.to_owned());
                return false;
            };
            if !local.contains(&path) {
                local.push(path);
            }
            true
        });
        fs::write(copy.join(file), text.map_err(io::Error::other)?)?;
    }
    for (index, path) in local.iter().enumerate() {
        missing.extend(copy_without_downloads(
            path,
            &copy.join(format!("charts/local-{index}")),
            depth + 1,
        )?);
    }
    Ok(missing)
}
