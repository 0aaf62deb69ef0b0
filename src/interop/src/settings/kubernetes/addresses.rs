//! The services that workloads name as addresses: in variables, arguments, ConfigMaps and Secrets.
//!
//! Values may hold passwords. They are only compared with the names of Services, never copied.

use base64::prelude::{BASE64_STANDARD, Engine};
use hms_machine::protocol::Protocol;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::directory::{Directory, Workload};
use super::objects::{Object, may_share_namespace};
use super::{pods, protocols};
use crate::document::{Document, Id, Node};
use crate::note::{Note, NoteKind};
use crate::settings::directives::{code_lines, host_name};
use crate::settings::unread::is_of_calls;
use crate::settings::{System, system_of};
use crate::source::Source;

/// Words of a variable's name that make a bare name in its value an address.
const ADDRESS_WORDS: [&str; 9] =
    ["ADDR", "HOST", "URL", "URI", "ENDPOINT", "SERVER", "BROKER", "TARGET", "UPSTREAM"];
/// Words of variables that hold credentials.
const SECRET_WORDS: [&str; 6] = ["PASS", "PWD", "SECRET", "TOKEN", "KEY", "USER"];
/// Words of variables whose address gets no calls that a request waits for.
const OTHER_WORDS: [&str; 17] = [
    "GRAFANA",
    "PROMETHEUS",
    "SENTRY",
    "LOKI",
    "WAVEFRONT",
    "OTEL_",
    "OTLP",
    "ZIPKIN",
    "JAEGER",
    "COLLECTOR",
    "STATSD",
    "NO_PROXY",
    "CORS",
    "ORIGINS",
    "ALLOWED",
    "ADVERTISE",
    "SERVER_NAME",
];

/// An object: its document, and its top value.
type Key = (usize, Id);

/// What the pods of all workloads are told.
#[derive(Default)]
pub(super) struct Addresses {
    /// The other services that each workload names.
    pub(super) callees: SortedMap<Key, SortedSet<String>>,
    /// What a service speaks, by the scheme of an address.
    pub(super) protocols: SortedMap<String, Protocol>,
    /// The services that get all of a ConfigMap, or files of it.
    pub(super) users: SortedMap<Key, SortedSet<String>>,
    /// The names of the ConfigMaps that gave calls in this way.
    with_calls: SortedMap<Key, String>,
    /// The variables and flags whose address is unknown, and those that are settings.
    unresolved: SortedSet<String>,
    settings: SortedSet<String>,
    missing_maps: SortedSet<String>,
    /// The ConfigMaps that pods refer to, and the others that may matter.
    given_maps: SortedSet<Key>,
    other_maps: SortedSet<String>,
    /// The variables whose value is the name of a service, and is not taken for an address.
    mentions: SortedSet<String>,
    /// The namespaces in the addresses of each service.
    namespaces: SortedMap<String, SortedSet<String>>,
    /// The services that get a Secret whose addresses are not read.
    with_secrets: SortedSet<String>,
    /// The services with variables that may be addresses, and whose values the files lack.
    pub(super) with_hidden: SortedSet<String>,
}

impl Addresses {
    pub(super) fn read(
        objects: &[Object<'_>],
        directory: &Directory,
        documents: &[Document],
    ) -> Addresses {
        let mut maps: SortedMap<&str, Vec<Object<'_>>> = SortedMap::new();
        for object in objects.iter().filter(|object| object.is("", "ConfigMap")) {
            maps.entry(object.name).or_default().push(*object);
        }
        let secrets =
            &Vec::from_iter(objects.iter().copied().filter(|object| object.is("", "Secret")));
        let mut all = Addresses::default();
        for (service, app) in &directory.apps {
            for workload in &app.workloads {
                let mut pod =
                    Pod { all: &mut all, maps: &maps, secrets, directory, service, workload };
                for container in workload.pod_list(documents, "containers") {
                    if container.id() == workload.container || !pods::is_sidecar(container) {
                        pod.read_variables(container);
                        pod.read_arguments(container);
                    }
                }
                for volume in workload.pod_list(documents, "volumes") {
                    let projected = volume.at(&["projected", "sources"]);
                    let sources = projected.into_iter().flat_map(Node::items).chain([volume]);
                    sources
                        .filter_map(|source| source.get("configMap"))
                        .for_each(|reference| pod.read_files(reference));
                    let secret = pod.secret(volume.at(&["secret", "secretName"]));
                    if secret.is_some_and(|files| files.values().any(|text| text.contains("://"))) {
                        pod.all.with_secrets.insert(service.clone());
                    }
                }
            }
        }
        // A program may fetch one through the API, as Spring Cloud Kubernetes does.
        for map in maps.values().flatten() {
            let names_service = |(key, value)| {
                hosts(key, value)
                    .iter()
                    .any(|(_, host)| directory.resolve(host, map.namespace).is_some())
            };
            let matters = |(file, text): (&str, Node<'_>)| {
                has_own_settings(text.as_str().unwrap_or("")) && file != "mesh"
            };
            let files = || map.node.get("data").into_iter().flat_map(Node::entries);
            let mut lines =
                files().flat_map(|(file, text)| pairs(file, text.as_str().unwrap_or("")));
            if !all.given_maps.contains(&(map.file, map.node.id()))
                && (files().any(matters) || lines.any(names_service))
            {
                all.other_maps.insert(map.name.to_owned());
            }
        }
        all
    }

    /// What is left out or assumed. Where traces give the calls, addresses do not matter.
    pub(super) fn notes(&self, has_traces: bool) -> Vec<Note> {
        let ignored = |heading, items| Note::listing(NoteKind::Ignored, heading, items);
        let unknown = |heading, items| Note::listing(NoteKind::Unknown, heading, items);
        let mut notes = vec![
            ignored("timeouts and retries of the programs themselves", &self.settings),
            unknown("ConfigMaps that are not among the files", &self.missing_maps),
            ignored("addresses and timeouts in ConfigMaps that no pod gets", &self.other_maps),
        ];
        if !has_traces {
            notes.push(unknown("addresses of no workload in the files", &self.unresolved));
            notes.push(ignored("names of services that may be addresses", &self.mentions));
            notes.push(unknown("any addresses in the Secrets of", &self.with_secrets));
            let doubtful = self.namespaces.iter().filter(|(_, all)| all.len() > 1);
            let heading = "addresses in different namespaces mean the same service";
            notes.push(Note::listing(NoteKind::Assumed, heading, doubtful.map(|(name, _)| name)));
            let shared = self.with_calls.iter().filter(|(key, _)| self.users[*key].len() > 1);
            let heading = "each service that gets one of these ConfigMaps calls all that it names";
            notes.push(Note::listing(NoteKind::Assumed, heading, shared.map(|(_, name)| name)));
        }
        notes.into_iter().flatten().collect()
    }
}

/// Reads the addresses of one workload.
struct Pod<'a, 'b> {
    all: &'b mut Addresses,
    maps: &'b SortedMap<&'a str, Vec<Object<'a>>>,
    secrets: &'b [Object<'a>],
    directory: &'b Directory,
    service: &'b str,
    workload: &'b Workload,
}

fn items<'a>(node: Node<'a>, key: &str) -> impl Iterator<Item = Node<'a>> + use<'a> {
    node.get(key).into_iter().flat_map(Node::items)
}

fn has_word(name: &str, words: &[&str]) -> bool {
    // SECURITY has the letters of URI.
    let name = name.to_ascii_uppercase().replace('-', "_").replace("SECURITY", "");
    words.iter().any(|word| name.contains(word))
}

fn ends_like_address(name: &str) -> bool {
    let name = name.to_ascii_uppercase();
    ADDRESS_WORDS.iter().chain(&["ADDRESS", "DSN", "STRING"]).any(|word| name.ends_with(word))
}

/// The keys and values of a file in any format: the first word of a line is taken for its key.
fn pairs<'a>(file: &'a str, text: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    code_lines(text).filter(|line| !has_word(line, &OTHER_WORDS)).map(move |line| {
        let line = line.trim_start_matches(['-', ' ']);
        line.split_once([' ', '\t', '=']).unwrap_or((file, line))
    })
}

/// Whether a file has timeouts or retries, and is none that the readers of proxies take.
fn has_own_settings(text: &str) -> bool {
    pairs("", text).any(|(key, _)| is_of_calls(key)) && !is_of_proxy(text)
}

fn is_of_proxy(text: &str) -> bool {
    system_of(&Source::embedded(String::new(), text)).is_some_and(System::is_proxy)
}

/// Whether a host is the name of another machine, or a variable for one.
fn is_named(host: &str) -> bool {
    (host_name(host).is_some_and(|name| name != "file") && host.contains(char::is_alphabetic))
        || host.starts_with('$')
}

impl<'a> Pod<'a, '_> {
    fn map(&mut self, reference: Node<'_>) -> Option<Object<'a>> {
        let name = reference.get("name")?.as_str()?;
        let namespace = self.workload.namespace.as_deref();
        let mut namesakes = self.maps.get(name).into_iter().flatten();
        let map = namesakes.find(|map| may_share_namespace(map.namespace, namespace));
        if map.is_none() {
            self.all.missing_maps.insert(name.to_owned());
            self.all.with_hidden.insert(self.service.to_owned());
        }
        self.all.given_maps.extend(map.map(|map| (map.file, map.node.id())));
        map.copied()
    }

    /// Passes each key and value of a ConfigMap to `read`, which says whether it names a service.
    fn read_map(&mut self, reference: Node<'_>, read: impl Fn(&mut Self, &str, &str) -> bool) {
        let Some(map) = self.map(reference) else { return };
        let key = (map.file, map.node.id());
        self.all.users.entry(key).or_default().insert(self.service.to_owned());
        for (name, value) in map.node.get("data").into_iter().flat_map(Node::entries) {
            if read(self, name, value.as_str().unwrap_or("")) {
                self.all.with_calls.insert(key, map.name.to_owned());
            }
        }
    }

    /// The values of a Secret, if it is among the files.
    fn secret(&self, name: Option<Node<'_>>) -> Option<SortedMap<&'a str, String>> {
        let name = name?.as_str()?;
        let namespace = self.workload.namespace.as_deref();
        let mut namesakes = self.secrets.iter().filter(|secret| secret.name == name);
        let secret = namesakes.find(|secret| may_share_namespace(secret.namespace, namespace))?;
        let entries = |key| secret.node.get(key).into_iter().flat_map(Node::entries);
        let decoded = entries("data").map(|(key, value)| {
            let bytes = BASE64_STANDARD.decode(value.as_str()?.replace('\n', "")).ok()?;
            Some((key, String::from_utf8_lossy_owned(bytes)))
        });
        let plain =
            entries("stringData").map(|(key, value)| Some((key, value.as_str()?.to_owned())));
        decoded.chain(plain).collect()
    }

    /// Reads a variable from a Secret, where it has this key. Its value is empty if unknown.
    fn add_secret(&mut self, name: &str, key: &str, value: &str) {
        let is_address = ends_like_address(name) || ends_like_address(key) || value.contains("://");
        // A call would give away a password that is the name of a service.
        let may_read = is_address || !has_word(name, &SECRET_WORDS);
        if may_read && !self.add_calls(&hosts(name, value)) && is_address {
            self.all.unresolved.insert(format!("{name} of {} (a Secret)", self.service));
            self.all.with_hidden.extend(value.is_empty().then(|| self.service.to_owned()));
        }
    }

    fn read_variables(&mut self, container: Node<'_>) {
        for reference in items(container, "envFrom").filter_map(|source| source.get("configMapRef"))
        {
            self.read_map(reference, Self::add_variable);
        }
        for reference in items(container, "envFrom").filter_map(|source| source.get("secretRef")) {
            let Some(values) = self.secret(reference.get("name")) else {
                self.all.with_secrets.insert(self.service.to_owned());
                self.all.with_hidden.insert(self.service.to_owned());
                continue;
            };
            values.iter().for_each(|(key, value)| self.add_secret(key, key, value));
        }
        for variable in items(container, "env") {
            let name = variable.get("name").and_then(Node::as_str).unwrap_or("");
            let referenced = variable.at(&["valueFrom", "configMapKeyRef"]).and_then(|reference| {
                self.map(reference)?.node.at(&["data", reference.get("key")?.as_str()?])?.as_str()
            });
            let value = variable.get("value").and_then(Node::as_str).or(referenced);
            self.add_variable(name, value.unwrap_or(""));
            let is_unset =
                value.is_none() && variable.at(&["valueFrom", "configMapKeyRef"]).is_some();
            if is_unset && ends_like_address(name) && !has_word(name, &OTHER_WORDS) {
                self.all.unresolved.insert(format!("{name} of {} (not set)", self.service));
            }
            if let Some(reference) = variable.at(&["valueFrom", "secretKeyRef"]) {
                let key = reference.get("key").and_then(Node::as_str).unwrap_or("");
                let value = self.secret(reference.get("name")).and_then(|mut all| all.remove(key));
                self.add_secret(name, key, &value.unwrap_or_default());
            }
        }
    }

    /// Reads `--name=value`, `--name value` and plain words, also in a line for a shell.
    fn read_arguments(&mut self, container: Node<'_>) {
        let texts = items(container, "command").chain(items(container, "args"));
        let mut flag = None;
        for word in texts.filter_map(Node::as_str).flat_map(str::split_whitespace) {
            let previous = flag.take();
            if !word.starts_with('-') {
                self.add_variable(previous.unwrap_or("an argument"), word);
            } else if let Some((name, value)) = word.split_once('=') {
                self.add_variable(name, value);
            } else if word.starts_with("--") || has_word(word, &ADDRESS_WORDS) {
                // A short flag may hold its value, as `-pPASSWORD` does.
                flag = Some(word);
            }
        }
    }

    /// Reads mounted files of any format.
    fn read_files(&mut self, reference: Node<'_>) {
        let chosen =
            Vec::from_iter(items(reference, "items").filter_map(|file| file.get("key")?.as_str()));
        self.read_map(reference, |pod, file, text| {
            // No request waits for what Prometheus or a collector calls.
            let is_monitoring = text.contains("scrape_configs") || text.contains("exporters:");
            if is_monitoring || !(chosen.is_empty() || chosen.contains(&file)) {
                return false;
            }
            let is_proxy = is_of_proxy(text);
            let mut has_calls = false;
            if has_own_settings(text) {
                pod.all.settings.insert(format!("{file} of {}", pod.service));
            }
            for (key, value) in pairs(file, text) {
                let hosts = hosts(key, value);
                has_calls |= pod.add_calls(&hosts);
                let is_lost = |(scheme, host): &(&str, &str)| {
                    !scheme.is_empty() && is_named(host) && pod.callee(host).is_none()
                };
                if !is_proxy && hosts.iter().any(is_lost) {
                    pod.all.unresolved.insert(format!("{file} of {}", pod.service));
                }
            }
            has_calls
        });
    }

    /// Returns whether the value names a service.
    fn add_variable(&mut self, name: &str, value: &str) -> bool {
        let hosts = hosts(name, value);
        let has_calls = self.add_calls(&hosts);
        // A word such as `true` is no host, whatever its variable is called.
        let is_remote = |(scheme, host): &(&str, &str)| {
            let is_plain_host = name.to_ascii_uppercase().ends_with("HOST");
            let is_likely = !has_calls && (value.contains([':', '.', '$']) || is_plain_host);
            is_named(host) && (!scheme.is_empty() || is_likely) && self.callee(host).is_none()
        };
        if is_of_calls(name) {
            self.all.settings.insert(format!("{name} of {}", self.service));
        } else if hosts.iter().any(is_remote) {
            self.all.unresolved.insert(format!("{name} of {}", self.service));
        } else if !has_calls && self.may_be_address(name, value) {
            self.all.mentions.insert(format!("{name} of {}", self.service));
        }
        has_calls
    }

    fn may_be_address(&self, name: &str, value: &str) -> bool {
        let callee = self.directory.resolve(value, self.workload.namespace.as_deref());
        // To name the variable of a password would give it away.
        callee.is_some_and(|callee| callee != self.service)
            && !has_word(name, &SECRET_WORDS)
            && !has_word(name, &OTHER_WORDS)
    }

    /// The service with pods behind a host.
    fn callee(&self, host: &str) -> Option<&str> {
        let callee = self.directory.resolve(host, self.workload.namespace.as_deref());
        callee.filter(|callee| self.directory.has_pods(callee))
    }

    /// Returns whether any of the hosts is a service with pods.
    fn add_calls(&mut self, hosts: &[(&str, &str)]) -> bool {
        let mut has_calls = false;
        for (scheme, host) in hosts {
            let namespace = self.workload.namespace.as_deref();
            let Some(callee) = self.directory.resolve(host, namespace) else { continue };
            self.all
                .protocols
                .extend(protocols::of_scheme(scheme).map(|protocol| (callee.to_owned(), protocol)));
            has_calls |= self.directory.has_pods(callee);
            let rest = host.strip_prefix(callee).and_then(|rest| rest.strip_prefix('.'));
            let stated = rest.and_then(|rest| rest.split('.').next()).map(str::to_owned);
            self.all.namespaces.entry(callee.to_owned()).or_default().extend(stated);
            if callee != self.service && self.directory.has_pods(callee) {
                let key = (self.workload.file, self.workload.id);
                self.all.callees.entry(key).or_default().insert(callee.to_owned());
            }
        }
        has_calls
    }
}

/// The schemes and host names in the value of a variable.
pub(in crate::settings) fn hosts<'a>(name: &str, value: &'a str) -> Vec<(&'a str, &'a str)> {
    if has_word(name, &OTHER_WORDS) {
        return Vec::new();
    }
    let is_sentence = value.split_whitespace().count() > 2
        && value
            .trim_end_matches(',')
            .chars()
            .all(|character| character.is_alphabetic() || " \"".contains(character));
    let is_address = has_word(name, &ADDRESS_WORDS) && !is_sentence;
    let host_of = |word: &'a str| {
        // A value may have keys of its own, as in `Data Source=db;User=a` or `-Dcart.url=cart:80`.
        let (is_address, word) = match word.split_once('=').filter(|(key, _)| !key.contains(':')) {
            Some((key, _)) if has_word(key, &OTHER_WORDS) => return None,
            Some((key, value)) => (has_word(key, &ADDRESS_WORDS) || key == "Source", value),
            None => (is_address, word),
        };
        let after_scheme = word.split_once("://").map(|(_, rest)| rest.trim_start_matches('/'));
        let authority = after_scheme.unwrap_or(word).split(['/', '?']).next()?;
        let address =
            authority.rsplit('@').next()?.trim_start_matches("tcp(").trim_end_matches(')');
        let (host, port) = address.split_once(':').unwrap_or((address, ""));
        let has_port = port.parse::<u16>().is_ok() || port.starts_with("$(");
        let scheme = word.split_once("://").map_or("", |(scheme, _)| scheme);
        (is_address || after_scheme.is_some() || has_port || host.contains(".svc"))
            .then_some((scheme, host))
    };
    value.split([',', ';', ' ', '\n', '"', '\'']).filter_map(host_of).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_found_in_addresses_and_not_in_other_values() {
        assert_eq!(
            hosts("DB", "jdbc:postgresql://cart:secret@db:5432/cart"),
            [("jdbc:postgresql", "db")]
        );
        assert_eq!(hosts("CART", "dns:///cart:7070"), [("dns", "cart")]);
        assert_eq!(hosts("PEERS", "a:1,b.shop.svc"), [("", "a"), ("", "b.shop.svc")]);
        assert_eq!(hosts("redis_host", "cache"), [("", "cache")]);
        assert!(hosts("DATABASE_NAME", "cart").is_empty());
        assert!(hosts("OTEL_EXPORTER_OTLP_ENDPOINT", "http://collector:4317").is_empty());
    }
}
