//! Joins workloads and Services into the services of a model.
//!
//! The workloads behind one Service, such as two versions of a program, are one service with that
//! Service's name.

use hms_machine::protocol::Protocol;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::cluster::REVISION_LABEL;
use super::namespaces::Namespaces;
use super::objects::{Object, may_share_namespace};
use super::{pods, protocols, readiness};
use crate::document::{Document, Id, Node};
use crate::error::BadInput;
use crate::settings::names::{self, Names};

pub(in crate::settings) type Labels = SortedMap<String, String>;

/// Labels whose value is often the name of a service in traces.
const NAME_LABELS: [&str; 4] =
    ["app", "app.kubernetes.io/name", "app.kubernetes.io/component", "name"];

/// Last labels of hosts outside a cluster, which are taken for no namespace.
const DOMAINS: [&str; 10] = ["ai", "cloud", "cn", "co", "com", "de", "io", "local", "net", "org"];

/// A Deployment, a StatefulSet, a Rollout or the like.
#[derive(Clone, Debug)]
pub(super) struct Workload {
    pub(super) file: usize,
    pub(super) id: Id,
    pub(super) name: String,
    pub(super) namespace: Option<String>,
    /// The labels of its pods.
    pub(super) labels: Labels,
    selector: Labels,
    /// The names of the ports of all its containers.
    port_names: Vec<String>,
    /// The numbers or names of the TCP ports to which its main Service sends calls.
    pub(super) targets: Vec<String>,
    /// The document and the object that have the template of its pods.
    pub(super) template: (usize, Id),
    /// The container that serves requests, in the document of the template.
    pub(super) container: Id,
    /// Whether routes send all requests of its service to other workloads.
    pub(super) is_idle: bool,
    /// The document and the object of its HorizontalPodAutoscaler.
    pub(super) autoscaler: Option<(usize, Id)>,
}

impl Workload {
    pub(super) fn container<'a>(&self, documents: &'a [Document]) -> Node<'a> {
        documents[self.template.0].node(self.container)
    }

    /// The container whose probe of this name counts. A pod is ready only if all its containers are,
    /// so the readiness probe of a web server stands in for that of the program behind it.
    pub(super) fn probed<'a>(&self, documents: &'a [Document], probe: Option<&str>) -> Node<'a> {
        const READINESS: &str = "readinessProbe";
        let main = self.container(documents);
        if probe != Some(READINESS) || main.get(READINESS).is_some() {
            return main;
        }
        let mut containers = self.pod_list(documents, "containers").into_iter();
        containers
            .find(|other| pods::is_web_server(*other) && other.get(READINESS).is_some())
            .unwrap_or(main)
    }

    /// The items of a list in the `spec` of its pods.
    pub(super) fn pod_list<'a>(&self, documents: &'a [Document], key: &str) -> Vec<Node<'a>> {
        let (file, id) = self.template;
        let list = documents[file].node(id).at(&["spec", "template", "spec", key]);
        list.into_iter().flat_map(Node::items).collect()
    }
}

/// A Service.
#[derive(Clone, Debug)]
pub(in crate::settings) struct Host {
    pub(in crate::settings) name: String,
    pub(in crate::settings) namespace: Option<String>,
    /// Its first port that may carry HTTP.
    pub(in crate::settings) http_port: Option<u32>,
    /// Whether all its ports are declared as something else than HTTP.
    pub(in crate::settings) is_opaque: bool,
    /// What each of its ports speaks.
    pub(super) protocols: SortedSet<Option<Protocol>>,
    /// Whether it asks for calls to stay near their callers.
    pub(in crate::settings) has_locality: bool,
    /// The index of its document.
    pub(super) file: usize,
    pub(super) is_exposed: bool,
    /// Whether its name stands for the addresses of its pods.
    pub(in crate::settings) is_headless: bool,
    /// The numbers or names of the pods' TCP ports that get its calls.
    targets: Vec<String>,
    pub(super) selector: Labels,
    /// The services whose pods it selects.
    pub(super) apps: SortedSet<String>,
}

/// A service of the model.
#[derive(Clone, Debug, Default)]
pub(super) struct App {
    pub(super) workloads: Vec<Workload>,
    /// Its Services, the one that names it first.
    pub(super) hosts: Vec<Host>,
    pub(super) aliases: SortedSet<String>,
}

/// The services in manifests.
#[derive(Clone, Debug, Default)]
pub(in crate::settings) struct Directory {
    pub(super) apps: SortedMap<String, App>,
    /// For the name of a Service, the namespace and the service of each that has it.
    hosts: SortedMap<String, Vec<(Option<String>, String)>>,
    /// The services with pods that have a label.
    by_label: SortedMap<(String, String), SortedSet<String>>,
    names: Names,
    /// The namespace of each service, if any object states it.
    pub(in crate::settings) namespaces: SortedMap<String, String>,
}

impl Directory {
    pub(super) fn new(objects: &[Object<'_>]) -> Result<Directory, BadInput> {
        let templates = pods::templates(objects, &mut Vec::new());
        let workloads = read_workloads(objects, &templates)?;
        let services = objects.iter().filter(|object| object.is("", "Service"));
        let has_istio = objects.iter().any(Object::implies_istio);
        let hosts: Vec<Host> =
            services.map(|service| read_host(service, has_istio)).collect::<Result<_, _>>()?;
        let selected = selected_workloads(&hosts, &workloads);
        let mut own_hosts = vec![Vec::new(); workloads.len()];
        for (host, workloads) in selected.iter().enumerate() {
            workloads.iter().for_each(|workload| own_hosts[*workload].push(host));
        }
        let mut directory = Directory::default();
        let mut namespaces = Namespaces::of(objects)?;
        let mut app_names = Vec::new();
        for ((workload, own), (object, template)) in
            workloads.iter().zip(&own_hosts).zip(&templates)
        {
            let previews = [["canary", "canaryService"], ["blueGreen", "previewService"]]
                .map(|[kind, key]| object.node.at(&["spec", "strategy", kind, key])?.as_str());
            // No rollout is simulated.
            object.node.at(&["spec", "strategy"]).into_iter().for_each(Node::mark_all);
            let is_label =
                |name| NAME_LABELS.iter().any(|key| workload.labels.get(*key) == Some(name));
            let main = own.iter().min_by_key(|host| {
                let name = &hosts[**host].name;
                let is_preview = previews.contains(&Some(name));
                (
                    is_preview,
                    !is_label(name),
                    *name != workload.name,
                    selected[**host].len(),
                    name.len(),
                )
            });
            // Nobody knows a controller by the Service that Prometheus scrapes.
            let name = main.map(|host| &hosts[*host].name);
            let name = name.filter(|name| is_label(name) || !name.ends_with("-metrics"));
            let name = name.unwrap_or(&workload.name);
            namespaces.add(name, object.namespace, object.node)?;
            for label in workload.labels.clone() {
                directory.by_label.entry(label).or_default().insert(name.clone());
            }
            let targets = main.map_or(&[][..], |host| &hosts[*host].targets);
            let container = pods::main_container(template, targets)?.id();
            let app = directory.apps.entry(name.clone()).or_default();
            app.workloads.push(Workload {
                container,
                targets: targets.to_vec(),
                ..workload.clone()
            });
            app_names.push(name.clone());
        }
        for (mut host, workloads) in hosts.into_iter().zip(selected) {
            host.apps = workloads.iter().map(|at| app_names[*at].clone()).collect();
            let name =
                host.apps.first().filter(|_| host.apps.len() == 1).unwrap_or(&host.name).clone();
            let namesakes = directory.hosts.entry(host.name.clone()).or_default();
            namesakes.push((host.namespace.clone(), name.clone()));
            let hosts = &mut directory.apps.entry(name.clone()).or_default().hosts;
            hosts.insert(if host.name == name { 0 } else { hosts.len() }, host);
        }
        directory.namespaces = namespaces.into_map();
        directory.add_aliases();
        Ok(directory)
    }

    /// Gives each service the other names that only it has.
    fn add_aliases(&mut self) {
        let mut owners: SortedMap<String, SortedSet<String>> = SortedMap::new();
        for (name, app) in &self.apps {
            let of_workloads = app.workloads.iter().flat_map(|workload| {
                NAME_LABELS
                    .iter()
                    .filter_map(|key| workload.labels.get(*key))
                    .chain([&workload.name])
            });
            for alias in of_workloads.chain(app.hosts.iter().map(|host| &host.name)) {
                owners.entry(alias.clone()).or_default().insert(name.clone());
            }
            self.names.add(name, name);
        }
        for (alias, owners) in owners {
            if let Some(owner) = owners.first()
                && owners.len() == 1
                && !self.apps.contains_key(&alias)
            {
                self.names.add(&alias, owner);
                self.apps.entry(owner.clone()).or_default().aliases.insert(alias);
            }
        }
    }

    /// The service that any spelling of its name means.
    pub(in crate::settings) fn find(&self, name: &str) -> Option<&str> {
        self.names.find(name)
    }

    /// The service behind a host name, as DNS resolves it for a pod in a namespace.
    pub(in crate::settings) fn resolve(&self, host: &str, namespace: Option<&str>) -> Option<&str> {
        let labels: Vec<&str> = host.trim_end_matches('.').split('.').collect();
        let is_pod =
            |label: &str| label.rsplit_once('-').is_some_and(|(_, n)| n.parse::<u32>().is_ok());
        let (name, namespace) = match labels[..] {
            [name] => (name, namespace),
            [name, namespace, "svc", ..] | [_, name, namespace, "svc", ..] => {
                (name, Some(namespace))
            }
            // Outside a cluster, two labels are a domain.
            [name, stated] if self.has_namespace(name, stated) => (name, Some(stated)),
            [pod, name] if is_pod(pod) => (name, namespace),
            [pod, name, stated] if is_pod(pod) && self.has_namespace(name, stated) => {
                (name, Some(stated))
            }
            _ => return None,
        };
        let namesakes = self.hosts.get(name)?;
        let exact = namesakes.iter().find(|(home, _)| home.as_deref() == namespace);
        let likely =
            || namesakes.iter().find(|(home, _)| may_share_namespace(home.as_deref(), namespace));
        exact.or_else(likely).map(|(_, app)| &**app)
    }

    fn has_namespace(&self, host: &str, namespace: &str) -> bool {
        let mut namesakes = self.hosts.get(host).into_iter().flatten();
        namesakes.any(|(home, _)| {
            home.as_ref().map_or(!DOMAINS.contains(&namespace), |home| home == namespace)
        })
    }

    /// The name of the service that a route means by a host, also if no manifest has it.
    pub(in crate::settings) fn service_at(&self, host: &str, namespace: Option<&str>) -> String {
        let short = names::short(host);
        match self.resolve(host, namespace) {
            Some(service) => service.to_owned(),
            None => self.find(short).filter(|_| !short.contains('.')).unwrap_or(short).to_owned(),
        }
    }

    /// All Services.
    pub(super) fn all_hosts(&self) -> impl Iterator<Item = &Host> {
        self.apps.values().flat_map(|app| &app.hosts)
    }

    /// The Service through which a service is called.
    pub(in crate::settings) fn host(&self, service: &str) -> Option<&Host> {
        self.apps.get(service)?.hosts.first()
    }

    /// Labels that all pods of a service have, and no others.
    pub(in crate::settings) fn labels(&self, service: &str) -> Option<Labels> {
        let app = self.apps.get(service)?;
        let of_workloads =
            app.workloads.iter().flat_map(|workload| [&workload.selector, &workload.labels]);
        let mut candidates = app.hosts.iter().map(|host| &host.selector).chain(of_workloads);
        candidates.find(|labels| self.selected(labels).is_some_and(|all| all == [service])).cloned()
    }

    /// The services whose pods have these labels; `None` if only some pods of a service do, or if
    /// no manifest tells.
    pub(in crate::settings) fn selected(&self, labels: &Labels) -> Option<Vec<String>> {
        let with_label = labels.clone().into_iter().filter_map(|label| self.by_label.get(&label));
        let mut services = Vec::new();
        for name in with_label.min_by_key(|services| services.len())? {
            let workloads = &self.apps[name].workloads;
            match workloads.iter().filter(|workload| selects(labels, &workload.labels)).count() {
                0 => {}
                count if count == workloads.len() => services.push(name.clone()),
                _ => return None,
            }
        }
        Some(services)
    }

    /// Whether the manifests have pods of a service.
    pub(in crate::settings) fn has_pods(&self, service: &str) -> bool {
        self.apps.get(service).is_some_and(|app| !app.workloads.is_empty())
    }
}

pub(in crate::settings) fn read_labels(node: Node<'_>, path: &[&str]) -> Result<Labels, BadInput> {
    let labels = node.find(path)?.map(Node::mapping).transpose()?;
    labels.into_iter().for_each(Node::mark_all);
    let entries = labels.into_iter().flat_map(Node::entries);
    // No template has the label of a revision.
    let entries = entries.filter(|(key, value)| !value.is_null() && *key != REVISION_LABEL);
    // Labels are only compared, which works for placeholders too.
    entries
        .map(|(key, value)| {
            let text = value.as_str().ok_or_else(|| value.expected("a string"))?;
            Ok((key.to_owned(), text.to_owned()))
        })
        .collect()
}

pub(super) fn selects(selector: &Labels, labels: &Labels) -> bool {
    selector.iter().all(|(key, value)| labels.get(key) == Some(value))
}

/// For each Service, the indices of the workloads whose pods it selects.
fn selected_workloads(hosts: &[Host], workloads: &[Workload]) -> Vec<Vec<usize>> {
    let mut by_label: SortedMap<(&String, &String), Vec<usize>> = SortedMap::new();
    for (index, workload) in workloads.iter().enumerate() {
        workload.labels.iter().for_each(|label| by_label.entry(label).or_default().push(index));
    }
    let select = |host: &Host| {
        let with_label = host.selector.iter().filter_map(|label| by_label.get(&label));
        let fewest = with_label.min_by_key(|indices| indices.len());
        let is_selected = |index: &usize| {
            let workload = &workloads[*index];
            selects(&host.selector, &workload.labels)
                && may_share_namespace(host.namespace.as_deref(), workload.namespace.as_deref())
        };
        let mut selected =
            Vec::from_iter(fewest.into_iter().flatten().copied().filter(is_selected));
        // A `targetPort` with a name leads only to the pods that have such a port.
        let has_port = |index: &usize| {
            host.targets.iter().any(|target| {
                target.parse::<u16>().is_ok() || workloads[*index].port_names.contains(target)
            })
        };
        if selected.iter().any(has_port) {
            selected.retain(has_port);
        }
        selected
    };
    hosts.iter().map(select).collect()
}

fn read_workloads(
    objects: &[Object<'_>],
    templates: &[(Object<'_>, Object<'_>)],
) -> Result<Vec<Workload>, BadInput> {
    let mut autoscalers: SortedMap<(&str, &str), Vec<&Object<'_>>> = SortedMap::new();
    for object in
        objects.iter().filter(|object| object.is("autoscaling", "HorizontalPodAutoscaler"))
    {
        let target =
            |key| object.node.find(&["spec", "scaleTargetRef", key])?.map(Node::text).transpose();
        if let Some(target) = target("kind")?.zip(target("name")?) {
            autoscalers.entry(target).or_default().push(object);
        }
    }
    let mut workloads = Vec::new();
    for (object, template) in templates {
        let mut namesakes = autoscalers.get(&(object.kind, object.name)).into_iter().flatten();
        let autoscaler = namesakes
            .find(|autoscaler| may_share_namespace(autoscaler.namespace, object.namespace));
        workloads.push(Workload {
            file: object.file,
            id: object.node.id(),
            name: object.name.to_owned(),
            namespace: object.namespace.map(str::to_owned),
            labels: read_labels(template.node, &["spec", "template", "metadata", "labels"])?,
            selector: read_labels(template.node, &["spec", "selector", "matchLabels"])?,
            targets: Vec::new(),
            port_names: pods::port_names(template),
            template: (template.file, template.node.id()),
            container: pods::main_container(template, &[])?.id(),
            is_idle: false,
            autoscaler: autoscaler.map(|autoscaler| (autoscaler.file, autoscaler.node.id())),
        });
    }
    Ok(workloads)
}

fn read_host(object: &Object<'_>, has_istio: bool) -> Result<Host, BadInput> {
    let ports = protocols::main_ports(object.node.list_at(&["spec", "ports"])?);
    let http_port = ports.iter().find(|port| !protocols::is_opaque(**port));
    let kind = object.node.at(&["spec", "type"]).and_then(Node::as_str);
    // The model lacks the key, so it must not count as used.
    let mut spec = object.node.get("spec").into_iter().flat_map(Node::entries);
    let target = |port: &Node<'_>| {
        let stated = port.get("targetPort").filter(|target| target.as_str() != Some("0"));
        Some(stated.or(port.get("port"))?.as_str()?.to_owned())
    };
    Ok(Host {
        name: object.name.to_owned(),
        namespace: object.namespace.map(str::to_owned),
        http_port: http_port.and_then(|port| port.get("port")?.count().ok()),
        is_opaque: http_port.is_none() && !ports.is_empty(),
        protocols: ports.iter().map(|port| protocols::of_port(*port, has_istio)).collect(),
        has_locality: spec.any(|(key, _)| key == "trafficDistribution"),
        file: object.file,
        is_headless: object.node.at(&["spec", "clusterIP"]).and_then(Node::as_str) == Some("None"),
        targets: ports.iter().filter(|port| readiness::is_tcp(**port)).filter_map(target).collect(),
        apps: SortedSet::new(),
        is_exposed: matches!(kind, Some("LoadBalancer" | "NodePort")),
        selector: read_labels(object.node, &["spec", "selector"])?,
    })
}
