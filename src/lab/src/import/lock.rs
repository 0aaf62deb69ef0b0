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
    /// So short that very many values share it, since the value may be a password.
    pub(crate) digest: u16,
    pub(crate) line: Option<usize>,
    pub(crate) is_modelled: bool,
}

impl Object {
    pub(crate) fn is_about(&self, service: &str) -> bool {
        self.subjects.is_empty() || self.subjects.contains(service)
    }

    pub(crate) fn place_of(&self, field: &Field) -> Place {
        Place { file: self.place.file.clone(), line: field.line }
    }
}

impl Lock {
    pub(crate) fn new(stated: Stated, namespaces: &[String]) -> Lock {
        let field = |settings::Field { path, value, line, is_modelled }| {
            let [first, second, ..] = *blake3::hash(value.as_bytes()).as_bytes();
            Field { path, digest: u16::from_le_bytes([first, second]), line, is_modelled }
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
        let lock = serde_json::from_str(&text);
        lock.map(Some).map_err(|error| wrong(format!("it is damaged: {error}")))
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
