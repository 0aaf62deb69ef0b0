//! Kubernetes manifests: Deployments, StatefulSets, Services and autoscalers.
//!
//! The settings apply on top of the stack `kubernetes`.

mod addresses;
mod directory;
mod export;
mod namespaces;
mod objects;
#[cfg(test)]
mod tests;
mod workloads;

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::Duration;

use self::addresses::ConfigMaps;
use self::directory::App;
pub(super) use self::directory::{Directory, Labels, read_labels};
pub(super) use self::export::{Editor, export};
pub(super) use self::objects::Object;
pub(super) use self::workloads::default_probes;
use super::routing::{Policy, counted, note};
use super::{DeclaredService, Scope, System, SystemSettings, Value};
use crate::document::{Document, Node, mentions_key};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::source::Source;

/// The kinds that some reader here uses.
const KNOWN_KINDS: [&str; 10] = [
    "Deployment",
    "StatefulSet",
    "Service",
    "HorizontalPodAutoscaler",
    "ConfigMap",
    "Ingress",
    "Namespace",
    "VirtualService",
    "DestinationRule",
    "HTTPRoute",
];

/// `terminationGracePeriodSeconds`.
const DEFAULT_GRACE_SECONDS: u32 = 30;

/// Parsed manifests, and the services in them.
pub(super) struct Manifests {
    pub(super) documents: Vec<Document>,
    pub(super) directory: Directory,
}

impl Manifests {
    pub(super) fn parse(sources: &[&Source]) -> Result<Manifests, BadInput> {
        let documents: Vec<Document> =
            sources.iter().copied().map(Document::parse).collect::<Result<_, _>>()?;
        let directory = Directory::new(&objects::objects(&documents, &mut Vec::new())?)?;
        Ok(Manifests { documents, directory })
    }

    /// The objects, with the edits so far.
    pub(super) fn objects(&self) -> Result<Vec<Object<'_>>, BadInput> {
        objects::objects(&self.documents, &mut Vec::new())
    }
}

/// Whether a file has objects of the Kubernetes API, of any kind.
pub(super) fn recognize(source: &Source) -> bool {
    mentions_key(&source.text, "apiVersion") && mentions_key(&source.text, "kind")
}

pub(super) fn read(sources: &[&Source], found: &mut SystemSettings) -> Result<(), BadInput> {
    let manifests = Manifests::parse(sources)?;
    let objects = objects::objects(&manifests.documents, &mut found.notes)?;
    let config_maps = ConfigMaps::new(&objects);
    workloads::check_replicas(&manifests)?;
    let entries = ingress_backends(&objects, &manifests.directory);
    for (name, app) in &manifests.directory.apps {
        if let Some(mut service) = read_service(name, app, &manifests, &config_maps, found)? {
            service.is_entry |= entries.contains(name);
            found.services.push(service);
        }
    }
    let workloads: Vec<&Object<'_>> =
        objects.iter().filter(|object| object.is_workload()).collect();
    if !workloads.is_empty() {
        found.systems.push(System::Kubernetes);
        let text = format!(
            "Kubernetes: replicas, probes and limits of {}",
            counted(workloads.len(), "workload")
        );
        found.notes.push(Note { kind: NoteKind::Read, text, place: None });
        read_grace_period(&workloads, found)?;
    }
    note_unused(&objects, &manifests.directory, &mut found.notes);
    Ok(())
}

/// A service, unless it has no replicas. Its first workload stands for all.
fn read_service<'a>(
    name: &str,
    app: &App,
    manifests: &'a Manifests,
    config_maps: &ConfigMaps<'a>,
    found: &mut SystemSettings,
) -> Result<Option<DeclaredService>, BadInput> {
    let (documents, notes) = (&manifests.documents, &mut found.notes);
    let mut running = Vec::new();
    for workload in &app.workloads {
        let container = documents[workload.file].node(workload.container);
        match workloads::read_replicas(workload, documents)? {
            0 => {
                let text = format!("{} has no replicas", workload.name.escape_debug());
                notes.push(note(
                    NoteKind::Ignored,
                    text,
                    documents[workload.file].node(workload.id),
                ));
            }
            replicas => running.push((workload, container, replicas)),
        }
    }
    let Some((_, container, _)) = running.first().copied() else { return Ok(None) };
    let resources = workloads::read_resources(container)?;
    let probes = workloads::read_probes(container, notes)?;
    found.settings.extend(probes.settings(&Scope::Service(name.to_owned()), &default_probes()));
    if running.len() > 1 {
        let name = name.escape_debug();
        let text = format!("all workloads of {name} have the probes and limits of the first");
        notes.push(note(NoteKind::Assumed, text, container));
    }
    let mut calls = BTreeSet::new();
    let (mut replicas, mut least, mut most) = (0_u32, 0_u32, 0_u32);
    let mut autoscaler = None;
    for (workload, container, count) in running {
        calls.extend(config_maps.callees(workload, container, &manifests.directory));
        let own = match workload.autoscaler {
            Some((file, id)) => {
                workloads::read_autoscaler(documents[file].node(id), resources.cpu_request, notes)?
            }
            None => None,
        };
        let (min, max) = own.as_ref().map_or((count, count), |own| (own.min, own.max));
        replicas = replicas.saturating_add(count);
        (least, most) = (least.saturating_add(min), most.saturating_add(max));
        autoscaler = autoscaler.or(own);
    }
    calls.retain(|callee| callee != name && manifests.directory.has_pods(callee));
    Ok(Some(DeclaredService {
        gateways: None,
        protocol: None,
        checks_only_connect: false,
        name: name.to_owned(),
        aliases: app.aliases.iter().cloned().collect(),
        replicas: Some(replicas),
        cpu_limit: resources.cpu_limit,
        cpu_request: resources.cpu_request,
        memory_limit: resources.memory_limit,
        autoscaler: autoscaler.map(|first| super::Autoscaler { min: least, max: most, ..first }),
        calls: calls.into_iter().collect(),
        is_entry: app.hosts.iter().any(|host| host.is_exposed),
    }))
}

/// A stack has one grace period, so it gets the one that most workloads have.
fn read_grace_period(
    workloads: &[&Object<'_>],
    found: &mut SystemSettings,
) -> Result<(), BadInput> {
    let mut by_seconds: BTreeMap<u32, Vec<Node<'_>>> = BTreeMap::new();
    for workload in workloads {
        let path = ["spec", "template", "spec", "terminationGracePeriodSeconds"];
        let stated = workload.node.find(&path)?;
        let seconds = stated.map_or(Ok(DEFAULT_GRACE_SECONDS), Node::count)?;
        by_seconds.entry(seconds).or_default().push(stated.unwrap_or(workload.node));
    }
    let Some((seconds, nodes)) = by_seconds.iter().max_by_key(|(_, nodes)| nodes.len()) else {
        return Ok(());
    };
    if by_seconds.len() > 1 {
        let text = format!("all workloads have the most common grace period, {seconds} s");
        found.notes.push(note(NoteKind::Assumed, text, nodes[0]));
    }
    if *seconds != DEFAULT_GRACE_SECONDS {
        let mut policy = Policy::default();
        let grace = Value::Duration(Duration::from_secs((*seconds).into()));
        policy.state("supervisor.shutdown", grace, nodes[0], &mut found.notes);
        found.settings.extend(policy.settings(&Scope::Stack, &Policy::default()));
    }
    Ok(())
}

/// The services that an Ingress routes to.
fn ingress_backends(objects: &[Object<'_>], directory: &Directory) -> BTreeSet<String> {
    let mut services = BTreeSet::new();
    for ingress in objects.iter().filter(|object| object.kind == "Ingress") {
        let rules = ingress.node.at(&["spec", "rules"]).into_iter().flat_map(Node::items);
        let paths = rules.filter_map(|rule| rule.at(&["http", "paths"])).flat_map(Node::items);
        let default = ingress.node.at(&["spec", "defaultBackend"]);
        for backend in paths.filter_map(|path| path.get("backend")).chain(default) {
            let name = backend.at(&["service", "name"]).or(backend.get("serviceName"));
            let service =
                name.and_then(|name| directory.resolve(name.as_str()?, ingress.namespace));
            services.extend(service.map(str::to_owned));
        }
    }
    services
}

/// Notes objects of other kinds, and autoscalers without a workload.
fn note_unused(objects: &[Object<'_>], directory: &Directory, notes: &mut Vec<Note>) {
    let workloads = directory.apps.values().flat_map(|app| &app.workloads);
    let attached: BTreeSet<_> = workloads.filter_map(|workload| workload.autoscaler).collect();
    let mut kinds = BTreeSet::new();
    for object in objects {
        if !KNOWN_KINDS.contains(&object.kind) {
            kinds.insert(object.kind.escape_debug().to_string());
        } else if object.kind == "HorizontalPodAutoscaler"
            && !attached.contains(&(object.file, object.node.id()))
        {
            let text = format!(
                "the autoscaler {}, whose workload is not among the files",
                object.name.escape_debug()
            );
            notes.push(note(NoteKind::Ignored, text, object.node));
        }
    }
    if !kinds.is_empty() {
        let text = format!("objects of other kinds: {}", Vec::from_iter(kinds).join(", "));
        notes.push(Note { kind: NoteKind::Ignored, text, place: None });
    }
}
