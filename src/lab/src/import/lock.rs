//! What the files of settings said at an import: `NAME.import.lock`.
//!
//! With it, a review tells a change of the files from the user's edits of the model, and notices
//! changes that the model does not have. Of the files' values it keeps only short digests.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use hms_inputs::Inputs;
use hms_interop::error::BadInput;
use hms_interop::scenario::stated::{Stated, Values};
use hms_interop::settings;
use hms_interop::source::Place;
use hms_trial::settings::Scope;
use serde::{Deserialize, Serialize};

use super::files::bad;
use super::layout::{folder_of, relative};

const ENDING: &str = "import.lock";

/// The settings of some files, in the names of a scenario.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Lock {
    pub(crate) namespaces: Vec<String>,
    pub(crate) services: Values,
    pub(crate) loads: Values,
    pub(crate) stack: String,
    /// By scope and key.
    places: Vec<(String, String, Place)>,
    pub(crate) objects: Vec<Object>,
    /// The files that were not read, each with its digest.
    #[serde(default)]
    pub(crate) unread: Vec<(String, u16)>,
}

/// As [`settings::Object`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Object {
    pub(crate) name: String,
    pub(crate) place: Place,
    subjects: BTreeSet<String>,
    pub(crate) fields: Vec<Field>,
}

/// As [`settings::Field`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Field {
    pub(crate) path: String,
    pub(crate) digest: u16,
    pub(crate) line: Option<usize>,
    pub(crate) is_modelled: bool,
}

/// So short that very many values share it, since the value may be a password.
pub(crate) fn digest(value: &str) -> u16 {
    let [first, second, ..] = *blake3::hash(value.as_bytes()).as_bytes();
    u16::from_le_bytes([first, second])
}

impl Object {
    /// Whether its fields are the lines of a file.
    pub(crate) fn is_file(&self) -> bool {
        self.subjects.is_empty()
    }

    pub(crate) fn is_about(&self, service: &str) -> bool {
        self.is_file() || self.subjects.contains(service)
    }

    pub(crate) fn place_of(&self, field: &Field) -> Place {
        Place { file: self.place.file.clone(), line: field.line }
    }
}

impl Lock {
    pub(crate) fn new(stated: Stated, namespaces: &[String], unread: Vec<(PathBuf, u16)>) -> Lock {
        let field = |settings::Field { path, value, line, is_modelled }| Field {
            path,
            digest: digest(&value),
            line,
            is_modelled,
        };
        let object = |settings::Object { name, place, subjects, fields }| Object {
            name,
            place,
            subjects,
            fields: fields.into_iter().map(field).collect(),
        };
        let place = |(scope, key, place)| {
            let scope = match scope {
                settings::Scope::Stack => Scope::ALL_CALLS,
                settings::Scope::Calls { from, to, operation } => {
                    Scope::Calls { from, to, operation }
                }
                settings::Scope::Service(name) => Scope::Service(name),
            };
            (scope.to_string(), key, place)
        };
        Lock {
            namespaces: namespaces.to_vec(),
            services: stated.services,
            loads: stated.loads,
            stack: stated.stack,
            places: stated.places.into_iter().map(place).collect(),
            objects: stated.objects.into_iter().map(object).collect(),
            unread: unread
                .iter()
                .map(|(path, digest)| (path.display().to_string(), *digest))
                .collect(),
        }
    }

    /// The text of its file beside a scenario. The paths in it start from that folder.
    pub(super) fn into_text(mut self, scenario: &Path) -> String {
        self.change_paths(|file| relative(file, folder_of(scenario)));
        serde_json::json!(self).to_string() + "\n"
    }

    fn change_paths(&mut self, change: impl Fn(&Path) -> PathBuf) {
        let places = self.places.iter_mut().map(|(_, _, place)| place);
        let places = places.chain(self.objects.iter_mut().map(|object| &mut object.place));
        let files = places.map(|it| &mut it.file).chain(self.unread.iter_mut().map(|it| &mut it.0));
        for file in files {
            let changed = change(Path::new(file)).display().to_string();
            // The comments of the stack name files too.
            if Path::new(file).is_absolute() {
                self.stack = self.stack.replace(file.as_str(), &changed);
            }
            *file = changed;
        }
    }

    /// Its file, for the import of a scenario.
    pub(super) fn path(scenario: &Path) -> PathBuf {
        scenario.with_extension(ENDING)
    }

    /// The one beside the baseline that a scenario names, so that a copy of the scenario has it too.
    pub(crate) fn find(scenario: &Path, inputs: &Inputs) -> Result<Option<Lock>, BadInput> {
        let stack = inputs.stack_of_scenario().unwrap_or_default();
        let path = match stack.strip_suffix("stack.toml") {
            Some(stem) => scenario.with_file_name(format!("{stem}{ENDING}")),
            None => Lock::path(scenario),
        };
        if !path.is_file() {
            return Ok(None);
        }
        let wrong = |cause: String| {
            bad(&path.display().to_string(), &cause, "restore it, or import the system again")
        };
        let text = hms_inputs::text_files::read_text(&path).map_err(|it| wrong(it.to_string()))?;
        let mut lock: Lock = serde_json::from_str(&text)
            .map_err(|error| wrong(format!("it is damaged: {error}")))?;
        lock.change_paths(|file| {
            let file = folder_of(&path).join(file);
            if file.is_absolute() { file } else { relative(&file, Path::new(".")) }
        });
        Ok(Some(lock))
    }

    /// Where the files state a setting of the stack.
    pub(crate) fn place(&self, scope: &Scope, key: &str) -> Option<Place> {
        let scope = scope.to_string();
        let found = self.places.iter().find(|(own, name, _)| *own == scope && name == key);
        found.map(|(_, _, place)| place.clone())
    }

    /// The field of a service that is most like a key, or else the object with its pods.
    pub(crate) fn place_near(&self, service: &str, key: &str) -> Option<Place> {
        let objects = || self.objects.iter().filter(|object| object.subjects.contains(service));
        let fields = objects().flat_map(|it| it.fields.iter().map(move |field| (it, field)));
        let rated =
            fields.map(|(object, field)| (likeness(key, &field.path), object.place_of(field)));
        let best = rated.rev().max_by_key(|(words, _)| *words).filter(|(words, _)| *words > 0);
        let has_pods =
            |it: &&Object| it.fields.iter().any(|it| it.path.starts_with("spec.template"));
        best.map(|(_, place)| place).or_else(|| Some(objects().find(has_pods)?.place.clone()))
    }
}

/// How many words of a key of the model occur in the path of a field.
pub(crate) fn likeness(key: &str, path: &str) -> usize {
    let path = path.to_lowercase().replace("retries", "retry");
    key.split(['.', '_']).filter(|word| path.contains(word)).count()
}
