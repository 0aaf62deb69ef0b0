//! Turns traces, manifests and proxy settings into a scenario and its baseline stack.
//!
//! Both are checked, and simulated beside the traces, before they are written.

mod environments;
pub(crate) mod files;
mod fixed;
pub(crate) mod layout;
pub(crate) mod lock;
mod menu;
mod parquet;
pub(crate) mod parts;
pub(crate) mod release;
pub(crate) mod render;
pub(crate) mod selection;
mod unrendered;

use std::path::{Path, PathBuf};

use hms_inputs::files::{self as single_files, FileError};
use hms_inputs::shell::quoted;
use hms_inputs::{InputError, Inputs};
use hms_interop::error::BadInput;
use hms_interop::scenario::{self, BadOption, Import};
use hms_interop::source::Source;
use hms_interop::{model, settings, usage};
use hms_machine::sort::SharedSort;
use hms_machine::sorted::SortedMap;
use hms_machine::{Duration, Seed};
use hms_trial::Detail;
use serde_json::{Value, json};

use self::files::Found;
use self::lock::{Format, Lock};
use self::selection::{Selection, check_has_services};
use crate::model_check::{self, ModelCheck};
use crate::{Stop, cost};

pub use hms_interop::note::{Note, NoteKind, Unstated};

/// Where the scenario goes, and what the files cannot tell.
#[derive(Clone, Debug)]
pub struct Options {
    /// The scenario's file. The baseline is written beside it, as `NAME.stack.toml`.
    pub out: PathBuf,
    /// Replaces files that exist.
    pub force: bool,
    /// The share of all requests that were traced: above 0, at most 1. At 1 or `None`, request
    /// rates among the files decide, or else what the spans state. If nothing does, the load is
    /// only assumed.
    pub sampling: Option<f64>,
    /// The number of clients of a closed load; `None`: the load is open.
    pub clients: Option<u32>,
    /// How long users wait; `None`: 10 s, or three times the slowest traced request.
    pub patience: Option<Duration>,
    /// Whether the scenario gets episodes of faults.
    pub has_faults: bool,
    /// The namespaces whose manifests and traces are read; empty: all, if they are one system.
    pub namespaces: Vec<String>,
    /// Backends of proxies with the traced services that they are, each as `BACKEND=SERVICE`.
    pub backends: Vec<String>,
}

impl Options {
    /// The command that imports `paths` with these options.
    fn command(&self, paths: &str) -> String {
        let words = [
            Some(format!("hms import {paths} --out {}", quoted(&self.out))),
            self.sampling.map(|share| format!("--sampling {share}")),
            self.clients.map(|clients| format!("--clients {clients}")),
            self.patience.map(|time| format!("--patience {}s", time.as_secs_f64())),
            (!self.has_faults).then(|| "--no-faults".to_owned()),
            self.force.then(|| "--force".to_owned()),
        ];
        let backends =
            self.backends.iter().map(|pair| format!("--backend {}", quoted(Path::new(pair))));
        Vec::from_iter(words.into_iter().flatten().chain(backends)).join(" ")
    }
}

/// An import that has been written.
#[derive(Debug)]
pub struct Outcome {
    /// The scenario's file.
    pub scenario: PathBuf,
    /// The baseline's file.
    pub stack: PathBuf,
    /// Both, ready to run.
    pub inputs: Inputs,
    /// The files that have settings, which an export can patch.
    pub settings_files: Vec<PathBuf>,
    /// The lock's file; `None` without settings.
    pub lock: Option<PathBuf>,
    /// How well each part of the model is known, in the order of their kinds.
    pub notes: Vec<Note>,
    /// A sentence on the share of the requests that count as writes; `None` without traces.
    pub writes: Option<String>,
    /// The scenario beside the traces, or why it could not be simulated; `None` without traces.
    pub check: Option<Result<ModelCheck, model_check::Error>>,
}

/// Why nothing was written.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// No file was named.
    #[error("there is nothing to import\n  fix: name files or folders with traces or settings")]
    NoFiles,
    /// A file cannot be used.
    #[error(transparent)]
    Input(#[from] BadInput),
    /// An option is out of range, or contradicts the traces.
    #[error(transparent)]
    Option(#[from] BadOption),
    /// A file exists, and `force` is off.
    #[error("{} exists\n  fix: choose another name with --out, or replace it with --force", .0.display())]
    Exists(PathBuf),
    /// The path to write is a folder, or one of the imported files.
    #[error("{} is a folder, or is being imported\n  fix: name a new file, as in --out my.toml", .0.display())]
    Occupied(PathBuf),
    /// The files state what a scenario or a stack cannot have.
    #[error("the files give a model that cannot be simulated, so nothing was written:\n{0}")]
    Model(Box<InputError>),
    /// A file cannot be written.
    #[error(transparent)]
    Write(#[from] FileError),
    /// The caller has stopped it.
    #[error("interrupted; nothing was written")]
    Interrupted,
}

/// The heading of a kind of note, and its key in JSON.
pub fn heading(kind: NoteKind) -> &'static str {
    match kind {
        NoteKind::Warning => "warning",
        NoteKind::Measured => "measured",
        NoteKind::Read => "read",
        NoteKind::Inferred => "inferred",
        NoteKind::Unknown => "unknown",
        NoteKind::Assumed => "assumed",
        NoteKind::Ignored => "ignored",
    }
}

impl Outcome {
    /// The object of `hms import --json`.
    pub fn to_json(&self) -> Value {
        let notes = |kind: NoteKind| -> Vec<Value> {
            let of_kind = self.notes.iter().filter(|note| note.kind == kind);
            of_kind.map(|note| {
                let place = note.place.as_ref();
                let line = place.and_then(|place| place.line);
                json!({ "text": note.text, "file": place.map(|place| &place.file), "line": line })
            })
            .collect()
        };
        let scenario = self.inputs.scenario();
        let check = self.check.as_ref().and_then(|check| check.as_ref().ok());
        json!({
            "scenario": self.scenario.display().to_string(),
            "stack": self.stack.display().to_string(),
            "services": scenario.services.iter().map(|service| &service.name).collect::<Vec<_>>(),
            "writes": self.writes,
            "warning": notes(NoteKind::Warning),
            "measured": notes(NoteKind::Measured),
            "read": notes(NoteKind::Read),
            "inferred": notes(NoteKind::Inferred),
            "assumed": notes(NoteKind::Assumed),
            "unknown": notes(NoteKind::Unknown),
            "ignored": notes(NoteKind::Ignored),
            "check": check.map(ModelCheck::to_json),
        })
    }
}

/// Imports files and folders, which are recognized by their content. Overlays and charts are
/// rendered, and `-` is standard input.
pub fn import(paths: &[PathBuf], options: &Options, stop: Stop<'_>) -> Result<Outcome, Error> {
    if paths.is_empty() {
        return Err(Error::NoFiles);
    }
    let name = scenario_name(&options.out);
    let mut wanted = scenario::Options {
        sampling: options.sampling.unwrap_or(1.0),
        knows_sampling: options.sampling.is_some(),
        clients: options.clients,
        patience: options.patience,
        has_faults: options.has_faults,
        stack_file: stack_file(&options.out),
        name,
        usage: usage::Usage::default(),
    };
    wanted.check()?;
    let stack = options.out.with_file_name(&wanted.stack_file);
    for path in [&options.out, &stack] {
        check_free(path, options.force)?;
    }
    check_free(&Lock::path(&options.out), true)?;

    // Select the files of one system.
    let mut found = Found::read(paths)?;
    let command = &|paths: &str| options.command(paths);
    let request = selection::Request {
        paths,
        namespaces: &options.namespaces,
        target: None,
        has_model: false,
        command,
        stop,
    };
    let selection = Selection::make(&mut found, &request)
        .map_err(|error| if stop() { Error::Interrupted } else { error.into() })?;
    if let Some(path) = [&options.out, &stack].into_iter().find(|path| found.has_used(path)) {
        return Err(Error::Occupied(path.clone()));
    }
    let mut notes = [selection.notes.clone(), notes_on_files(&found)].concat();
    let unread = selection.unread(&found, &options.out);
    let origins = selection.origins();

    // Build the model, and compare it with the traces.
    let (measured, mut settings) =
        read_system(&mut found, &options.backends).map_err(|error| origins.blame(error))?;
    for place in settings.settings.iter_mut().filter_map(|setting| setting.place.as_mut()) {
        *place = origins.of(place);
    }
    wanted.usage = usage::measure(&found.metrics, measured.as_ref(), &settings, wanted.sampling)?;
    wanted.sampling = wanted.usage.sampling.unwrap_or(wanted.sampling);
    wanted.knows_sampling |= wanted.usage.sampling.is_some();
    if measured.is_none() {
        check_has_services(&settings, &paths[0], &notes)?;
    }
    let mut texts = scenario::import(measured.as_ref(), &settings, &wanted)?;
    let inputs = load_and_mark_fixed(&mut texts, &settings, &found.settings)?;
    let check = measured.map(|model| match cost::check([&inputs], 1, 1)? {
        Some(_) => Err(model_check::Error::Expensive),
        None => model_check::compare(&inputs, &model, wanted.sampling, stop),
    });
    if stop() {
        return Err(Error::Interrupted);
    }

    // Write it, with the lock that a later review compares files against.
    let stated = scenario::stated::read(inputs.stated_scenario(), &found.settings)?;
    // The paths in the lock are relative to its folder, so that has to exist first.
    let folder = layout::folder_of(&options.out);
    std::fs::create_dir_all(folder).map_err(FileError::new("make", folder))?;
    let lock_text = Lock::new(stated, &options.namespaces, &unread, Format::WithoutCommands)
        .into_text(&options.out, &origins);
    let lock_text = (!found.settings.is_empty()).then_some(lock_text.as_str());
    notes.extend(set_lock_aside(options, lock_text)?);
    let lock = write_files(&options.out, &stack, &texts, lock_text)?;

    notes.extend(texts.notes);
    for place in notes.iter_mut().filter_map(|note| note.place.as_mut()) {
        *place = origins.of(place);
    }
    notes.shared_sort_by_key(|note| note.kind);
    let settings_files = selection.paths();
    Ok(Outcome {
        scenario: options.out.clone(),
        stack,
        lock,
        inputs,
        settings_files,
        notes,
        writes: texts.writes,
        check,
    })
}

/// Loads the imported texts, and marks in them the settings that no export could write.
fn load_and_mark_fixed(
    texts: &mut Import,
    settings: &settings::SystemSettings,
    sources: &[Source],
) -> Result<Inputs, Error> {
    let inputs = load(texts, sources)?;
    // The search changes calls in the files of the last system.
    if let Some(&system) = settings.systems.iter().max()
        && system != settings::System::Kubernetes
        && fixed::mark(texts, &inputs, system, sources)
    {
        return load(texts, sources);
    }
    Ok(inputs)
}

fn load(texts: &Import, sources: &[Source]) -> Result<Inputs, Error> {
    Inputs::from_edited(&texts.scenario, &texts.stack, Path::new(""), Seed(1), Detail::Changes)
        .map_err(|error| model_error(error, sources))
}

/// Renames the lock of an earlier import, unless `--force` lets a new one replace it. Under its own
/// name, it would count as the lock of this import.
fn set_lock_aside(options: &Options, new_text: Option<&str>) -> Result<Option<Note>, Error> {
    let lock = Lock::path(&options.out);
    let is_replaced = new_text.is_some_and(|text| {
        options.force || std::fs::read(&lock).is_ok_and(|bytes| bytes == text.as_bytes())
    });
    if is_replaced || !lock.exists() {
        return Ok(None);
    }
    let aside = single_files::set_aside(&lock)?;
    let text = format!("The lock of an earlier import is now {}.", aside.display());
    Ok(Some(Note::new(NoteKind::Warning, text, None)))
}

/// Writes the model, and returns the path of its lock.
fn write_files(
    scenario: &Path,
    stack: &Path,
    texts: &Import,
    lock_text: Option<&str>,
) -> Result<Option<PathBuf>, Error> {
    let lock = Lock::path(scenario);
    let mut outputs = vec![(stack, texts.stack.as_bytes()), (scenario, texts.scenario.as_bytes())];
    outputs.extend(lock_text.map(|text| (lock.as_path(), text.as_bytes())));
    single_files::replace_all(&outputs)?;
    Ok(lock_text.map(|_| lock))
}

/// Measures the traces, if there are any, and reads the settings. Each needs names from the other.
fn read_system(
    found: &mut Found,
    backends: &[String],
) -> Result<(Option<model::Model>, settings::SystemSettings), BadInput> {
    if found.traces.is_empty() {
        if !backends.is_empty() {
            return Err(files::bad(
                "--backend",
                "there are no traces",
                "add some, or leave it out",
            ));
        }
        return Ok((None, settings::read(&found.settings)?));
    }
    for (service, namespace) in settings::cluster_services(&found.settings)? {
        found.spans.know_service(&service, namespace.as_deref());
    }
    let mut model = model::measure(std::mem::take(&mut found.spans))?;
    let mut settings = settings::read_for(&found.settings, model.operations())?;
    if model.join_backends(&settings.services, backends)? {
        settings = settings::read_for(&found.settings, model.operations())?;
    }
    Ok((Some(model), settings))
}

/// Compares a scenario with the traces in files and folders, which are the share `sampling` of all
/// requests.
pub fn check_model(
    inputs: &Inputs,
    traces: &[PathBuf],
    sampling: f64,
    stop: Stop<'_>,
) -> Result<ModelCheck, model_check::Error> {
    scenario::check_sampling(sampling)?;
    let mut found = Found::read(traces)?;
    if found.traces.is_empty() {
        let first = traces.first().map(|path| path.display().to_string()).unwrap_or_default();
        return Err(
            files::bad(&first, "there are no traces", "name the traces of a calm period").into()
        );
    }
    for service in &inputs.scenario().services {
        found.spans.know_service(&service.name, None);
    }
    let model = model::measure(found.spans)?;
    let usage = usage::measure(
        &found.metrics,
        Some(&model),
        &settings::SystemSettings::default(),
        sampling,
    )?;
    model_check::compare(inputs, &model, usage.sampling.unwrap_or(sampling), stop)
}

/// The file's name without its ending, in letters that suit the name of a folder.
fn scenario_name(out: &Path) -> String {
    let stem = out.file_stem().unwrap_or_default().to_string_lossy();
    let words = stem.split(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_');
    let name = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
    if name.is_empty() { "imported".to_owned() } else { name }
}

fn stack_file(out: &Path) -> String {
    format!("{}.stack.toml", out.file_stem().unwrap_or_default().to_string_lossy())
}

fn check_free(path: &Path, force: bool) -> Result<(), Error> {
    let ends_like_a_folder = path.to_string_lossy().ends_with(std::path::is_separator);
    if path.file_name().is_none() || ends_like_a_folder || (path.exists() && !path.is_file()) {
        return Err(Error::Occupied(path.to_owned()));
    }
    if !force && path.symlink_metadata().is_ok() {
        return Err(Error::Exists(path.to_owned()));
    }
    Ok(())
}

/// Which files were taken for what.
fn notes_on_files(found: &Found) -> Vec<Note> {
    let mut traces: SortedMap<&str, Vec<&str>> = SortedMap::new();
    for (file, format) in &found.traces {
        traces.entry(format).or_default().push(file);
    }
    let settings = found
        .settings
        .iter()
        .map(|source| source.rendered_from().unwrap_or(&source.name))
        .collect();
    let skipped = found.skipped.iter().map(String::as_str);
    let skipped = skipped.filter(|name| !found.has_used(Path::new(name)));
    let (unknown, skipped) = skipped.partition(|name| found.unknown.contains(*name));
    let aside = found.aside.iter().filter(|folder| !found.has_used(&folder.path));
    let aside = aside.filter_map(|folder| folder.path.to_str()).collect();
    let links = found.bad_links.iter().map(String::as_str).collect();
    let groups = traces.into_iter().map(|(format, files)| (NoteKind::Measured, format, files));
    let groups = groups.chain([
        (NoteKind::Read, "settings", settings),
        (NoteKind::Ignored, "unread files that may state calls, timeouts or replicas", unknown),
        (NoteKind::Ignored, "folders of tests, examples and the like, unless you name them", aside),
        (NoteKind::Ignored, "links that loop or lead nowhere", links),
        (NoteKind::Ignored, "files without traces or settings", skipped),
    ]);
    groups.filter_map(|(kind, heading, files)| Note::listing(kind, heading, files)).collect()
}

/// Two proxies can contradict each other in values that the user has never stated.
fn model_error(error: InputError, sources: &[Source]) -> Error {
    let systems = sources
        .iter()
        .filter_map(|source| Some((settings::system_of(source)?, source.name.as_str())));
    let proxies = SortedMap::from_iter(systems.filter(|(system, _)| system.is_proxy()));
    let [first, second, ..] = Vec::from_iter(proxies.into_values())[..] else {
        return Error::Model(Box::new(error));
    };
    let cause = format!("its proxy and that of {second} do not fit into one model");
    files::bad(first, &cause, "import them apart").into()
}
