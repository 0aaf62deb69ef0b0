//! Everything that files state, field by field, so that two versions of them can be compared.
//!
//! Comments, formatting, the order of keys and the division of manifests into files do not count.

use hms_machine::sorted::SortedSet;

use super::kubernetes::{self, Manifests, cluster};
use super::{System, SystemSettings, names, system_of};
use crate::document::Node;
use crate::error::BadInput;
use crate::secrets::{is_command_or_variable, is_secret_name, redact};
use crate::source::{Place, Source};

/// Readers look into these for names and protocols, and do not model what else they do.
const OPAQUE: [&str; 9] =
    ["annotations", "args", "command", "data", "env", "envFrom", "image", "labels", "requests"];
/// Below these, a deployment can put a credential under any name, or a name with the hash of one.
const PRIVATE: [&str; 10] = [
    "annotations",
    "args",
    "binaryData",
    "command",
    "data",
    "env",
    "envFrom",
    "httpHeaders",
    "imagePullSecrets",
    "secret",
];
/// Lists whose order means nothing, and whose items have names.
const NAMED: [&str; 5] = ["containers", "env", "ports", "volumeMounts", "volumes"];
/// Ends of the paths whose values name something, and are no credentials.
const PUBLIC: [&str; 8] =
    [".image", ".name", "Name", "Ref.key", "].key", "topologyKey", "AccountToken", "apiVersion"];
/// These say which object it is, or are written by the cluster.
const SKIPPED: [&str; 4] = ["kind", "metadata.name", "metadata.namespace", "status"];
/// The directives of nginx that are named. Another first word may be a secret, as in a `map`.
const DIRECTIVES: &str = "access_log add_header alias allow auth_basic auth_request \
    client_max_body_size deny error_log error_page geo grpc_pass grpc_read_timeout gzip hash http if \
    include ip_hash keepalive keepalive_timeout least_conn limit_conn limit_req limit_req_zone listen \
    location map mirror proxy_buffering proxy_cache proxy_connect_timeout proxy_http_version \
    proxy_next_upstream proxy_next_upstream_timeout proxy_next_upstream_tries proxy_pass \
    proxy_read_timeout proxy_send_timeout proxy_set_header random resolver return rewrite root server \
    server_name set ssl_certificate try_files upstream worker_connections worker_processes";
/// Everything below a path of this length is one field.
const PATH_LENGTH_MAX: usize = 120;

/// An object of Kubernetes, or a file of another system.
#[derive(Clone, Debug)]
pub struct Object {
    /// Such as `Deployment cart`, or `nginx`.
    pub name: String,
    /// Its API group; empty for the core group, and for a file.
    pub group: String,
    /// Where it begins.
    pub place: Place,
    /// The services that it may be about; empty for a file, which may be about all.
    pub subjects: SortedSet<String>,
    /// What it states.
    pub fields: Vec<Field>,
    /// Whether an API server has printed it.
    pub is_of_cluster: bool,
    /// Whether that cluster has also made it, as it makes the pods of a Deployment.
    pub is_generated: bool,
    /// Whether it names an owner, as the autoscaler that KEDA makes for a ScaledObject.
    pub is_owned: bool,
}

/// Who decides the value of a field.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    serde::Serialize,
    serde::Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum Author {
    /// Only a file can have stated it.
    #[default]
    User,
    /// A cluster has this value also if no file states it.
    Default,
    /// A cluster writes it, whatever the files state.
    Cluster,
}

impl Author {
    /// Whether it is [`Author::User`].
    pub fn is_user(&self) -> bool {
        *self == Author::User
    }
}

/// What holds for a value and for all below it.
#[derive(Clone, Copy, Default)]
struct Context {
    is_modelled: bool,
    is_secret: bool,
    is_private: bool,
    is_in_command: bool,
    author: Author,
}

/// A value of an object, or a line of a file.
#[derive(Clone, Debug, Default)]
pub struct Field {
    /// Its keys, or the first word of the line; empty for a line of brackets.
    pub path: String,
    /// It may be a secret, so it must reach no output.
    pub value: String,
    /// The value without what looks like a credential.
    pub public: String,
    /// From 1.
    pub line: Option<usize>,
    /// Whether the model takes it into account.
    pub is_modelled: bool,
    /// Whether a cluster may have a credential here that no file shows and no name betrays.
    pub is_private: bool,
    /// Whether it is the value of a variable, or a part of a command or of its arguments.
    pub is_in_command: bool,
    /// Who decides its value.
    pub author: Author,
    /// One spelling of a value that a cluster may print in another, as `500m` for `0.5`.
    pub canonical: Option<String>,
}

/// Call it after all readers.
pub(super) fn objects(
    sources: &[Source],
    manifests: &Manifests,
    found: &SystemSettings,
) -> Result<Vec<Object>, BadInput> {
    let mut objects = Vec::new();
    for stated in manifests.objects()? {
        let is_of_cluster = cluster::is_printed(stated.node);
        let mut object = Object {
            name: stated.full_name(),
            group: stated.group().to_owned(),
            place: stated.node.place(),
            subjects: SortedSet::from([stated.name.to_owned()]),
            fields: Vec::new(),
            is_of_cluster,
            is_generated: is_of_cluster && cluster::is_generated(&stated),
            is_owned: false,
        };
        object.add(stated.node, "", Context { is_modelled: true, ..Context::default() });
        for field in object.fields.iter_mut().filter(|_| is_of_cluster) {
            // An API server prints its preferred version.
            if field.path == "apiVersion"
                || (field.path == "spec.replicas" && manifests.is_scaled(&stated))
            {
                field.author = Author::Cluster;
            }
        }
        object.is_owned = is_of_cluster
            && object
                .fields
                .iter()
                .any(|field| field.path.starts_with("metadata.ownerReferences["));
        object.subjects.extend(kubernetes::budgeted_services(&stated, &manifests.directory));
        if stated.kind == "Secret" {
            object.join_fields();
        }
        objects.push(object);
    }
    let read =
        SortedSet::from_iter(found.settings.iter().filter_map(|setting| setting.place.as_ref()));
    let others = sources.iter().filter(|source| !kubernetes::recognize(source));
    objects.extend(others.map(|source| of_file(source, &read)));
    Ok(objects)
}

impl Object {
    /// Makes one field of a Secret, of which only the keys are public.
    fn join_fields(&mut self) {
        let all =
            SortedSet::from_iter(self.fields.drain(..).map(|field| (field.path, field.value)));
        let value = all
            .iter()
            .flat_map(|(path, value)| [path.as_str(), "\0", value.as_str(), "\0"])
            .collect();
        let public = all.iter().flat_map(|(path, _)| [path.as_str(), "\0"]).collect();
        let path = "its content".to_owned();
        self.fields.push(Field {
            path,
            value,
            public,
            line: self.place.line,
            is_private: true,
            ..Field::default()
        });
    }

    fn add(&mut self, node: Node<'_>, path: &str, context: Context) {
        let Context { is_modelled, is_secret, is_private, is_in_command, author } = context;
        if SKIPPED.contains(&path) {
            return;
        }
        let is_leaf = node.entries().next().is_none() && node.items().next().is_none();
        if is_leaf || path.len() > PATH_LENGTH_MAX {
            let is_target = ["host", "Ref"].iter().any(|part| path.contains(part));
            if (is_modelled && is_target) || path == "spec.scaleTargetRef.name" {
                self.subjects.extend(node.as_str().map(|host| names::short(host).to_owned()));
            }
            let value = node.as_str().map_or_else(|| format!("{:?}", node.data()), str::to_owned);
            let line = node.place().line;
            let is_name = is_modelled
                || PUBLIC.iter().any(|end| path.ends_with(end))
                || path.contains("elector")
                || (path.contains(".labels.") && !is_secret);
            // A container may be called `elector`, and a label `env`.
            let is_label =
                ["labels.", "Labels.", "elector."].iter().any(|part| path.contains(part));
            let is_reference =
                path.ends_with("].name") || path.contains("From.") || path.contains("From[");
            let is_in_command =
                is_in_command && !is_modelled && !is_reference && (!is_label || is_private);
            let public = match (is_name, is_secret) {
                (true, _) => value.clone(),
                (false, true) => String::new(),
                (false, false) => redact(&value),
            };
            let canonical = canonical(node, path).filter(|_| !is_private);
            return self.fields.push(Field {
                path: path.to_owned(),
                value,
                public,
                line,
                is_modelled,
                // A block that is taken as a whole may have variables in it.
                is_private: is_private || (!is_leaf && canonical.is_none()),
                is_in_command: is_in_command || (!is_leaf && canonical.is_none()),
                author,
                canonical,
            });
        }
        let dot = if path.is_empty() { "" } else { "." };
        for (key, value) in node.entries() {
            // The conditions of a route are read as a whole.
            let is_read = value.is_read() || key.starts_with("match") || path.contains(".match");
            let is_modelled = is_modelled && is_read && !OPAQUE.contains(&key);
            // Variables and headers have their name beside their value.
            let name = node.entries().find(|(other, _)| key == "value" && *other == "name");
            let name = name.and_then(|(_, name)| name.as_str()).unwrap_or(key);
            let is_secret = is_secret || is_secret_name(name) || key == "binaryData";
            let path = format!("{path}{dot}{key:.PATH_LENGTH_MAX$}");
            let author = author.max(author_of(&path, value, node, is_private));
            let is_private = is_private || PRIVATE.contains(&key);
            let is_in_command = is_in_command || is_command_or_variable(key);
            let context = Context { is_modelled, is_secret, is_private, is_in_command, author };
            self.add(value, &path, context);
        }
        let has_names = NAMED.iter().any(|list| path.ends_with(list));
        let mut follows_flag = false;
        for (index, item) in node.items().enumerate() {
            let name = item.entries().find(|(key, _)| has_names && *key == "name");
            let path = match name.and_then(|(_, name)| name.as_str()) {
                Some(name) => format!("{path}[{name:.PATH_LENGTH_MAX$}]"),
                None => format!("{path}[{index}]"),
            };
            self.add(item, &path, Context { is_secret: is_secret || follows_flag, ..context });
            follows_flag = item.as_str().is_some_and(|flag| {
                flag.starts_with('-') && !flag.contains('=') && is_secret_name(flag)
            });
        }
    }
}

fn author_of(path: &str, value: Node<'_>, parent: Node<'_>, is_private: bool) -> Author {
    // The keys of annotations and ConfigMaps are the user's, even if one is called `readOnly`.
    let has_free_key = is_private && (path.starts_with("data.") || path.contains(".annotations."));
    if cluster::is_bookkeeping(path) {
        Author::Cluster
    } else if !has_free_key && cluster::is_default(path, value, parent) {
        Author::Default
    } else {
        Author::User
    }
}

/// See [`Field::canonical`].
fn canonical(node: Node<'_>, path: &str) -> Option<String> {
    if path.contains(".resources.")
        || path.ends_with(".sizeLimit")
        || path.ends_with(".averageValue")
    {
        return kubernetes::quantity(node).ok().map(|amount| format!("{amount:.3}"));
    }
    if path.ends_with(".defaultMode") || path.ends_with("].mode") {
        let text = node.as_str()?;
        let radix = if text.starts_with('0') { 8 } else { 10 };
        return u32::from_str_radix(text.trim_start_matches("0o"), radix)
            .ok()
            .map(|mode| mode.to_string());
    }
    path.contains(".affinity.").then(|| with_sorted_keys(node))
}

fn with_sorted_keys(node: Node<'_>) -> String {
    let entries: SortedSet<String> =
        node.entries().map(|(key, value)| format!("{key}:{}", with_sorted_keys(value))).collect();
    let inner: String = entries.into_iter().chain(node.items().map(with_sorted_keys)).collect();
    format!("({}{inner})", node.as_str().unwrap_or(""))
}

fn of_file(source: &Source, read: &SortedSet<&Place>) -> Object {
    let place = |line| Place { file: source.name.clone(), line };
    let system = system_of(source);
    let mut fields = Vec::new();
    let mut is_in_secret_map = false;
    let mut blocks = crate::secrets::SecretBlocks::default();
    for (text, line) in source.text.lines().zip(1..) {
        let words =
            Vec::from_iter(text.split_whitespace().take_while(|word| !word.starts_with('#')));
        let value = words.join(" ");
        if value.is_empty() {
            continue;
        }
        let mut keys = value.split([' ', ':', '=', '"', '{', ';']);
        let key = keys.find(|key| key.starts_with(char::is_alphabetic)).unwrap_or_default();
        let is_name = match system {
            Some(System::Nginx) => DIRECTIVES.split(' ').any(|known| known == key),
            _ => !key.is_empty(),
        };
        // A word that stands alone may be part of a secret.
        let has_value = words.len() > 1 || value.contains([':', ';', '.']);
        let is_item = value.starts_with('-') && !value.contains(": ");
        let path = if value.chars().all(|sign| "{}[],- ".contains(sign)) {
            String::new()
        } else if is_name && has_value && !is_item {
            format!("{key:.PATH_LENGTH_MAX$}")
        } else {
            "a value".to_owned()
        };
        let is_modelled = key == "server" || read.contains(&place(Some(line)));
        is_in_secret_map &= value != "}";
        // A section of a proxy may be called `auth`, and holds settings all the same.
        let is_in_secret =
            blocks.holds(text) && !matches!(system, Some(System::Nginx | System::Haproxy));
        let public = match (is_modelled && !value.contains('@'), is_in_secret_map || is_in_secret) {
            (true, _) => value.clone(),
            (false, true) => String::new(),
            (false, false) => redact(&value),
        };
        is_in_secret_map |= key == "map" && value.ends_with('{') && public != value;
        fields.push(Field {
            path,
            value,
            public,
            line: Some(line),
            is_modelled,
            ..Field::default()
        });
    }
    let name = system.map_or("properties", System::name).to_owned();
    Object {
        name,
        group: String::new(),
        place: place(None),
        subjects: SortedSet::new(),
        fields,
        is_of_cluster: false,
        is_generated: false,
        is_owned: false,
    }
}
