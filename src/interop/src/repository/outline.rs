//! What files define and what they refer to. That tells whether two of them are parts of one
//! system, or two versions of it.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::objects::{is_workload, kind, name, namespace, objects, scalars_below};
use crate::document::{Data, Document, Node, mentions_key};
use crate::error::BadInput;
use crate::settings::{self, Scope, System, has_pods, names};
use crate::source::{Source, UNCHOSEN};

/// The kinds that lead traffic to a service.
const ROUTES: [&str; 7] = [
    "IngressRoute",
    "HTTPProxy",
    "Route",
    "VirtualService",
    "DestinationRule",
    "HTTPRoute",
    "Ingress",
];

/// The other kinds of which a second version would change the model.
const ATTACHMENTS: [&str; 3] = ["Service", "HorizontalPodAutoscaler", "ConfigMap"];

/// The keys below which an object names others.
const REFERENCES: [&str; 17] = [
    "services",
    "to",
    "defaultBackend",
    "value",
    "args",
    "command",
    "data",
    "host",
    "gateways",
    "backend",
    "backendRefs",
    "parentRefs",
    "scaleTargetRef",
    "workloadRef",
    "configMap",
    "configMapRef",
    "configMapKeyRef",
];

/// The objects of one namespace.
#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    pub(super) workloads: SortedSet<String>,
    pub(super) services: SortedSet<String>,
    /// The words in their values that may be host names.
    pub(super) hosts: SortedSet<String>,
}

/// The outline of a file, or of all that an overlay or a chart renders.
#[derive(Clone, Debug, Default)]
pub struct Outline {
    /// Whose format it has. All manifests count as Kubernetes.
    pub system: Option<System>,
    /// What a system can have only once, such as `Deployment cart`; with its content, if equal
    /// copies do no harm.
    pub claims: SortedMap<String, Option<Data>>,
    /// Its workloads, or the backends of a proxy.
    pub services: SortedSet<String>,
    /// Those of its workloads that are part of Flux or Argo CD.
    pub deployers: SortedSet<String>,
    /// The names by which other files can refer to it.
    pub names: SortedSet<String>,
    /// The words by which it may refer to other files.
    pub references: SortedSet<String>,
    /// The images of its workloads, without registry and tag.
    pub images: SortedSet<String>,
    /// Whether it has routes or traffic policies.
    pub has_routes: bool,
    /// Whether it is the main file of a proxy, which no other includes.
    pub is_main: bool,
    /// The systems whose files it has in ConfigMaps.
    pub embedded: SortedSet<System>,
    /// By namespace; the empty name has the objects that state none.
    pub(super) members: SortedMap<String, Members>,
}

impl Outline {
    /// The outline of files that belong together.
    ///
    /// # Errors
    /// If a manifest is no YAML.
    pub fn of(sources: &[Source]) -> Result<Outline, BadInput> {
        let mut outline = Outline::default();
        for source in sources {
            // Two modules with the name of one application are versions of it.
            if let Some((module, _)) = source.name.split_once("/src/main/resources/application.")
                && let Some(name) = settings::application_of(source)
            {
                outline.claims.insert(format!("module {name}"), Some(module.into()));
            }
            let Some(system) = settings::system_of(source) else {
                // Only the files of Spring are of no system.
                outline.references.extend(settings::application_of(source));
                continue;
            };
            outline.system = Some(system);
            if system == System::Kubernetes {
                let document = Document::parse(source)?;
                objects(&document).into_iter().for_each(|object| outline.add_object(object));
            } else {
                outline.add_configuration(system, source);
            }
        }
        Ok(outline)
    }

    /// Whether it configures Envoy, HAProxy or nginx.
    pub fn is_proxy(&self) -> bool {
        self.system.is_some_and(System::is_proxy)
    }

    /// Whether it has only objects that no model uses, such as roles and jobs.
    pub fn is_inert(&self) -> bool {
        self.system.is_none_or(|system| system == System::Kubernetes)
            && self.claims.is_empty()
            && self.names.is_empty()
            && self.references.is_empty()
    }

    /// Whether its objects state several namespaces.
    pub fn has_several_namespaces(&self) -> bool {
        self.members.keys().filter(|name| !name.is_empty()).count() > 1
    }

    /// The namespaces that its workloads state.
    pub fn namespaces(&self) -> impl Iterator<Item = &String> {
        let stated = self
            .members
            .iter()
            .filter(|(name, members)| !name.is_empty() && !members.workloads.is_empty());
        stated.map(|(name, _)| name)
    }

    fn add_object(&mut self, object: Node<'_>) {
        let kind = kind(object);
        let name = name(object);
        let is_revision =
            kind == "ReplicaSet" && object.at(&["metadata", "ownerReferences"]).is_some();
        if is_revision || kind.ends_with(UNCHOSEN) || name.ends_with(UNCHOSEN) {
            return;
        }
        let own = if kind == "Namespace" { name } else { namespace(object).unwrap_or("") };
        let members = self.members.entry(own.to_owned()).or_default();
        if is_workload(object) {
            members.workloads.insert(name.to_owned());
            self.services.insert(name.to_owned());
            self.deployers.extend(is_deployer(object).then(|| name.to_owned()));
            // A Rollout may have the name of the Deployment that it refers to.
            let is_whole = object.at(&["spec", "workloadRef"]).is_none();
            self.claims
                .insert(format!("{} {name}", if is_whole { "workload" } else { kind }), None);
            let images = scalars_below(object, &["image"]).into_iter();
            let images =
                images.filter_map(|image| image.rsplit('/').next()?.split([':', '@']).next());
            self.images.extend(images.map(str::to_owned));
            self.names.extend(labels(object.at(&["spec", "template", "metadata", "labels"])));
        } else if ROUTES.contains(&kind) || ATTACHMENTS.contains(&kind) {
            let content = object.get("spec").or(object.get("data")).map_or(Data::Null, Node::data);
            self.claims.insert(format!("{kind} {name}"), Some(content));
            self.has_routes |= ROUTES.contains(&kind);
        } else if !matches!(kind, "Gateway" | "Namespace" | "IstioOperator" | "EnvoyFilter") {
            return;
        }
        for (key, value) in object.get("data").into_iter().flat_map(Node::entries) {
            let file = Source::embedded(key.to_owned(), value.as_str().unwrap_or(""));
            self.embedded.extend(settings::system_of(&file));
        }
        if kind == "Service" {
            members.services.insert(name.to_owned());
            self.references.extend(labels(object.at(&["spec", "selector"])));
        }
        if kind == "Namespace" {
            self.names.insert(format!("namespace {name}"));
        } else if !ROUTES.contains(&kind) && kind != "HorizontalPodAutoscaler" {
            self.names.insert(name.to_owned());
        }
        self.references.extend(namespace(object).map(|name| format!("namespace {name}")));
        let ends_host = |sign: char| !sign.is_ascii_alphanumeric() && !"-._".contains(sign);
        let values = scalars_below(object, &REFERENCES);
        for host in values.into_iter().flat_map(|value| value.split(ends_host)) {
            self.references.extend(host.split('.').next().map(str::to_owned));
            members.hosts.insert(host.to_owned());
        }
    }

    fn add_configuration(&mut self, system: System, source: &Source) {
        // A file that needs others to be read still has its claims.
        let found = settings::read(std::slice::from_ref(source)).unwrap_or_default();
        self.has_routes |= !found.settings.is_empty();
        // The reader knows that the file of a Spring profile only adds to another.
        if system == System::Resilience4j && !source.name.contains("application-") {
            for setting in &found.settings {
                if let Scope::Calls { from: Some(application), .. } = &setting.scope {
                    self.claims.insert(format!("application {application}"), None);
                }
            }
        }
        for service in &found.services {
            self.services.insert(service.name.clone());
            let known_as = service.aliases.iter().chain([&service.name]);
            self.references.extend(known_as.map(|name| names::short(name).to_owned()));
            if system == System::Envoy {
                self.claims.insert(format!("cluster {}", service.name), None);
            }
        }
        self.is_main |= settings::is_main(system, source);
        for line in source.text.lines() {
            let mut words = line.split([' ', '\t', '{']).filter(|word| !word.is_empty());
            match (system, words.next(), words.next()) {
                (System::Nginx, Some(block @ "upstream"), Some(name))
                | (System::Haproxy, Some(block @ ("backend" | "listen")), Some(name)) => {
                    self.claims.insert(format!("{block} {name}"), None);
                }
                _ => {}
            }
        }
    }
}

fn is_deployer(workload: Node<'_>) -> bool {
    let whole = workload.at(&["metadata", "labels", "app.kubernetes.io/part-of"]);
    matches!(whole.and_then(Node::as_str), Some("flux" | "argocd"))
        || scalars_below(workload, &["image"]).iter().any(|image| image.contains("fluxcd/"))
}

fn labels(map: Option<Node<'_>>) -> impl Iterator<Item = String> {
    let entries = map.into_iter().flat_map(Node::entries);
    entries.filter_map(|(key, value)| Some(format!("{key}={}", value.as_str()?)))
}

/// Whether a file that cannot be read may have something that a model needs.
pub fn may_matter(source: &Source) -> bool {
    let text = &source.text;
    match settings::system_of(source) {
        // Its kind may be what is wrong.
        Some(System::Kubernetes) if mentions_key(text, "replicas") => true,
        Some(System::Kubernetes) => text.split("kind").skip(1).any(|rest| {
            let mut words = rest.split(|sign: char| !sign.is_ascii_alphabetic());
            let kind = words.find(|word| !word.is_empty()).unwrap_or("");
            has_pods(kind) || ROUTES.contains(&kind) || ATTACHMENTS.contains(&kind)
        }),
        Some(System::Nginx) => {
            ["proxy_", "_pass", "upstream"].iter().any(|word| text.contains(word))
        }
        system => system.is_some(),
    }
}
