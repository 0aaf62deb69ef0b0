//! What the files of settings said at an import: `NAME.import.lock`.
//!
//! With it, a review tells a change of the files from the user's edits of the model, and notices
//! changes that the model does not have. Of the files' values it keeps digests, but none of
//! commands, arguments, variables, the credentials of URLs, or what else looks like a secret. A
//! cluster's objects have values that no repository shows, so their annotations and ConfigMaps get
//! no digests either.

use std::ops::Not;
use std::path::{Path, PathBuf};

use hms_inputs::Inputs;
use hms_interop::error::BadInput;
use hms_interop::repository::origins::Origins;
use hms_interop::scenario::stated::{Stated, Values};
use hms_interop::secrets::{is_secret_name, redact, without_commands, without_credentials};
use hms_interop::settings::{self, Author, Listing, Pods, System};
use hms_interop::source::{Place, Source};
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_trial::settings::Scope;
use serde::{Deserialize, Serialize};

use super::files::bad;
use super::layout::{file_name, folder_of, relative, suggests_settings};

const ENDING: &str = "import.lock";

/// How a lock stores values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Format {
    /// 16 bits of every value. It is only read, and files are compared with it in its own way.
    #[default]
    Short,
    /// 64 bits of every value, without what follows the name of a secret. It is only read.
    WithoutSecrets,
    /// The same without commands, arguments, variables and the credentials of URLs.
    WithoutCommands,
}

impl Format {
    pub(crate) fn digest(self, value: &str) -> u64 {
        let hash = blake3::hash(value.as_bytes());
        let length = match self {
            Format::Short => 2,
            Format::WithoutSecrets | Format::WithoutCommands => 8,
        };
        hash.as_bytes()[..length]
            .iter()
            .rev()
            .fold(0, |digest, byte| (digest << 8) | u64::from(*byte))
    }

    /// The digest that a line without secrets has in a proxy's file.
    pub(crate) fn digest_of_line(self, line: &str) -> u64 {
        match self {
            Format::Short | Format::WithoutSecrets => self.digest(line),
            Format::WithoutCommands => {
                self.digest(&without_credentials(&without_commands(line), true))
            }
        }
    }

    fn digest_of_file(self, file: &Source) -> u64 {
        let path = Path::new(&file.name);
        let text = file.text.trim_end_matches(settings::NGINX_INCLUDED).replace('\r', "");
        // Any other file may be nothing but a password.
        let has_settings = (suggests_settings(path) || file.name.ends_with(".json"))
            && !file.name.ends_with(".env")
            && !is_secret_name(file_name(path))
            && !text.contains("kind: Secret");
        match self {
            Format::Short => self.digest(&text),
            _ if !has_settings => 0,
            Format::WithoutSecrets => self.digest(&redact(&text)),
            Format::WithoutCommands => {
                self.digest(&redact(&without_credentials(&without_commands(&text), false)))
            }
        }
    }

    /// The part of a field's value that gets a digest.
    fn public_part(self, object: &settings::Object, field: &settings::Field) -> String {
        match self {
            Format::Short => return field.value.clone(),
            Format::WithoutSecrets => return field.public.clone(),
            Format::WithoutCommands if field.is_in_command || field.public.is_empty() => {
                return String::new();
            }
            Format::WithoutCommands => {}
        }

        // In a proxy's file, the path of a URL says where requests go.
        let is_of_proxy = [System::Envoy, System::Haproxy, System::Nginx]
            .map(System::name)
            .contains(&object.name.as_str());
        let stripped = |text: &str| {
            without_credentials(&without_commands(text), is_of_proxy || field.is_modelled)
        };
        // Redacting cuts a text short, after which its commands and URLs may not be recognized.
        let is_redacted = field.public != field.value && field.public == redact(&field.value);
        if is_redacted { redact(&stripped(&field.value)) } else { stripped(&field.public) }
    }
}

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
    pub(crate) unread: Vec<(String, u64)>,
    #[serde(default)]
    pub(crate) format: Format,
    /// The Services that select the pods of each service.
    #[serde(default)]
    pub(crate) hosts: SortedMap<String, Vec<String>>,
    /// The Services that select no workload.
    #[serde(default)]
    pub(crate) empty_hosts: Vec<String>,
    /// The services whose users pass a proxy that HMS does not read.
    #[serde(default)]
    pub(crate) behind_unknown_proxy: SortedSet<String>,
    /// The services whose calls do not pass the proxy; `None` in the lock of a release that gave
    /// all calls the proxy's defaults, and read one location of each upstream.
    #[serde(default)]
    pub(crate) direct_callees: Option<Vec<String>>,
    /// What kubectl was asked for, if the files are a dump of a cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) listing: Option<Listing>,
    /// `false` in the lock of a release that read no snippets of nginx, and gave one address retries.
    #[serde(default)]
    pub(crate) reads_nginx_exactly: bool,
    /// `false` in that of one that read neither `abortonclose` nor `proxy_next_upstream_timeout`.
    #[serde(default)]
    pub(crate) reads_queues: bool,
    /// Rendered places of what the model has, each with its place in a real file.
    #[serde(default)]
    pub(crate) origins: Vec<(Place, Place)>,
    /// What the model makes of the lines of proxies that state no setting.
    #[serde(skip)]
    pub(crate) coverage: settings::Coverage,
    /// The objects with values that have no digest.
    #[serde(skip)]
    pub(crate) with_secrets: SortedSet<String>,
    /// The pods of each service, in files that have just been read.
    #[serde(skip)]
    pub(crate) pods: SortedMap<String, Pods>,
}

/// As [`settings::Object`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Object {
    pub(crate) name: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    group: String,
    pub(crate) place: Place,
    subjects: SortedSet<String>,
    pub(crate) fields: Vec<Field>,
    /// Its lines among [`settings::Coverage::followed`].
    #[serde(default, skip_serializing_if = "SortedSet::is_empty")]
    pub(crate) followed_lines: SortedSet<usize>,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(crate) is_of_cluster: bool,
    #[serde(skip)]
    pub(crate) is_generated: bool,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(crate) is_owned: bool,
}

/// As [`settings::Field`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Field {
    pub(crate) path: String,
    pub(crate) digest: u64,
    pub(crate) line: Option<usize>,
    pub(crate) is_modelled: bool,
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(crate) is_private: bool,
    /// Whether its digest lacks a command or a variable.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(crate) is_hidden: bool,
    #[serde(default, skip_serializing_if = "Author::is_user")]
    pub(crate) author: Author,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) canonical: Option<u64>,
}

/// The end of a name that Kustomize has computed from the content of a Secret or a ConfigMap.
fn content_hash(object: &str) -> Option<&str> {
    let suffix = &object[object.rfind('-')?..];
    let is_generated = object.starts_with("Secret ") || object.starts_with("ConfigMap ");
    (is_generated
        && suffix.len() == 11
        && suffix.chars().all(|sign| "-2456789bcdfghkmt".contains(sign)))
    .then_some(suffix)
}

impl Object {
    /// Whether its fields are the lines of a file.
    pub(crate) fn is_file(&self) -> bool {
        self.subjects.is_empty()
    }

    /// The kind, the namespace and the name.
    pub(crate) fn identity(&self) -> (&str, Option<&str>, &str) {
        let (kind, rest) = self.name.split_once(' ').unwrap_or((&self.name, ""));
        rest.split_once('/')
            .map_or((kind, None, rest), |(namespace, name)| (kind, Some(namespace), name))
    }

    /// The name by which kubectl knows its kind.
    pub(crate) fn resource(&self) -> String {
        settings::resource(&self.group, self.identity().0)
    }

    /// Whether it is a workload. A Job or a SealedSecret has a template too, but serves no requests.
    pub(crate) fn has_pods(&self) -> bool {
        hms_interop::settings::has_pods(self.identity().0)
    }

    pub(crate) fn is_about(&self, service: &str) -> bool {
        self.is_file() || self.subjects.contains(service)
    }

    pub(crate) fn place_of(&self, field: &Field) -> Place {
        Place { file: self.place.file.clone(), line: field.line }
    }
}

impl Lock {
    pub(crate) fn new(
        stated: Stated,
        namespaces: &[String],
        unread: &[Source],
        format: Format,
    ) -> Lock {
        let hides = format != Format::Short;
        let hashes = Vec::from_iter(
            stated.objects.iter().filter(|_| hides).filter_map(|object| content_hash(&object.name)),
        );
        let without_hashes =
            |text: &String| hashes.iter().fold(text.clone(), |text, hash| text.replace(hash, ""));
        let field = |object: &settings::Object, field: &settings::Field| Field {
            path: field.path.clone(),
            digest: format.digest(&without_hashes(&format.public_part(object, field))),
            line: field.line,
            is_modelled: field.is_modelled,
            is_private: field.is_private,
            is_hidden: format == Format::WithoutCommands
                && (field.is_in_command || without_commands(&field.value) != field.value),
            author: field.author,
            canonical: field.canonical.as_deref().map(|value| format.digest(value)),
        };
        let object = |object: &settings::Object| Object {
            name: without_hashes(&object.name),
            group: object.group.clone(),
            place: object.place.clone(),
            followed_lines: (stated.coverage.followed.iter())
                .filter(|place| place.file == object.place.file)
                .filter_map(|place| place.line)
                .collect(),
            subjects: object.subjects.iter().map(without_hashes).collect(),
            fields: object.fields.iter().map(|stated| field(object, stated)).collect(),
            is_of_cluster: object.is_of_cluster,
            is_generated: object.is_generated,
            is_owned: object.is_owned,
        };
        let with_secrets = stated.objects.iter().filter(|object| {
            hides
                && !object.is_generated
                && object.fields.iter().any(|field| field.public != field.value)
        });
        let behind = stated.pods.iter().filter(|(_, pods)| pods.has_unknown_proxy);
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
            objects: stated.objects.iter().map(object).collect(),
            unread: unread
                .iter()
                .map(|file| (file.name.clone(), format.digest_of_file(file)))
                .collect(),
            format,
            hosts: stated
                .pods
                .iter()
                .map(|(name, pods)| (name.clone(), pods.hosts.clone()))
                .collect(),
            empty_hosts: stated.empty_hosts,
            behind_unknown_proxy: behind.map(|(name, _)| name.clone()).collect(),
            direct_callees: Some(stated.direct_callees),
            listing: stated.listing,
            reads_nginx_exactly: true,
            reads_queues: true,
            coverage: stated.coverage.clone(),
            origins: Vec::new(),
            with_secrets: with_secrets.map(|object| without_hashes(&object.name)).collect(),
            pods: stated.pods,
        }
    }

    /// Whether an API server has printed any of its objects.
    pub(crate) fn is_of_cluster(&self) -> bool {
        self.objects.iter().any(|object| object.is_of_cluster)
    }

    /// Whether its file lacks the digests of some values from which the model may read settings.
    pub(crate) fn hides_values(&self) -> bool {
        self.hides_values_of_cluster() || self.fields().any(|(_, field)| field.is_hidden)
    }

    /// Whether these include the annotations and ConfigMaps of a cluster.
    pub(crate) fn hides_values_of_cluster(&self) -> bool {
        self.fields().any(|(object, field)| object.is_of_cluster && field.is_private)
    }

    /// Removes all that would confirm a guess of a private value.
    fn forget_private_values(&mut self) {
        // The names of ReplicaSets and pods have a hash of their whole template.
        self.objects.retain(|object| !object.is_generated);

        let empty = self.format.digest("");
        for object in &mut self.objects {
            if object.is_of_cluster {
                object.fields.retain(|field| {
                    field.author != Author::Cluster || !field.path.contains("metadata.")
                });
            }
            for field in object.fields.iter_mut().filter(|field| field.is_private) {
                // The mark of a default would tell an empty secret from any other.
                if field.digest == empty && field.path.ends_with(".value") {
                    field.author = Author::User;
                }
                if object.is_of_cluster {
                    field.digest = 0;
                }
            }
        }
    }

    /// The text of its file beside a scenario. The paths in it start from that folder.
    pub(super) fn into_text(mut self, scenario: &Path, origins: &Origins) -> String {
        self.forget_private_values();

        let mut places =
            SortedSet::from_iter(self.places.iter().map(|(_, _, place)| place.clone()));
        for object in &self.objects {
            places.extend(
                object
                    .fields
                    .iter()
                    .filter(|field| field.is_modelled)
                    .map(|field| object.place_of(field)),
            );
        }
        self.origins = places.iter().map(|place| (place.clone(), origins.of(place))).collect();
        self.origins.retain(|(place, origin)| origin != place && origin.line.is_some());
        self.change_paths(|file| relative(file, folder_of(scenario)));
        serde_json::json!(self).to_string() + "\n"
    }

    fn change_paths(&mut self, change: impl Fn(&Path) -> PathBuf) {
        let places = self.places.iter_mut().map(|(_, _, place)| place);
        let places = places.chain(self.objects.iter_mut().map(|object| &mut object.place));
        let places =
            places.chain(self.origins.iter_mut().flat_map(|(place, origin)| [place, origin]));
        let files =
            places.map(|place| &mut place.file).chain(self.unread.iter_mut().map(|(file, _)| file));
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
        let text =
            hms_inputs::text_files::read_text(&path).map_err(|error| wrong(error.to_string()))?;
        let mut lock: Lock = serde_json::from_str(&text)
            .map_err(|error| wrong(format!("it is damaged: {error}")))?;
        lock.change_paths(|file| {
            let file = folder_of(&path).join(file);
            if file.is_absolute() { file } else { relative(&file, Path::new(".")) }
        });
        Ok(Some(lock))
    }

    /// Whether the import has left a file of this name and content unread.
    pub(crate) fn has_unread(&self, file: &Source) -> bool {
        let name = file_name(Path::new(&file.name));
        self.unread.iter().any(|(path, digest)| {
            file_name(Path::new(path)) == name && *digest == self.format.digest_of_file(file)
        })
    }

    pub(crate) fn has_object(&self, name: &str) -> bool {
        self.objects.iter().any(|object| object.name == name)
    }

    /// Every field, with its object.
    pub(crate) fn fields(&self) -> impl Iterator<Item = (&Object, &Field)> {
        self.objects
            .iter()
            .flat_map(|object| object.fields.iter().map(move |field| (object, field)))
    }

    /// The fields of all objects with this name.
    pub(crate) fn fields_of(&self, name: &str) -> impl Iterator<Item = &Field> {
        self.objects
            .iter()
            .filter(move |object| object.name == name)
            .flat_map(|object| &object.fields)
    }

    /// Where the files state a setting of the stack.
    pub(crate) fn place(&self, scope: &Scope, key: &str) -> Option<Place> {
        let scope = scope.to_string();
        let found =
            self.places.iter().find(|(known_scope, name, _)| *known_scope == scope && name == key);
        found.map(|(_, _, place)| place.clone())
    }

    /// The field of a service that is most like a key, or else the object with its pods.
    pub(crate) fn place_near(&self, service: &str, key: &str) -> Option<Place> {
        let objects = || self.objects.iter().filter(|object| object.subjects.contains(service));
        let fields =
            objects().flat_map(|object| object.fields.iter().map(move |field| (object, field)));
        let rated =
            fields.map(|(object, field)| (likeness(key, &field.path), object.place_of(field)));
        let best = rated.rev().max_by_key(|(words, _)| *words).filter(|(words, _)| *words > 0);
        let workload = || objects().find(|object| object.has_pods());
        best.map(|(_, place)| place).or_else(|| Some(workload()?.place.clone()))
    }
}

/// How many words of a key of the model occur in the path of a field.
pub(crate) fn likeness(key: &str, path: &str) -> usize {
    let path = path.to_lowercase().replace("retries", "retry");
    key.split(['.', '_']).filter(|word| path.contains(word)).count()
}
