//! The pods of a workload: where their template stands, and which container serves requests.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::objects::{Object, may_share_namespace};
use crate::document::Node;
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::routing::{ignore, note};

/// Parts of the names and images of containers that only accompany a program.
const SIDECARS: &str = "-proxy cloudsql daprd envoy exporter filebeat fluent jaeger-agent \
    opentelemetry-collector promtail proxyv2 sidecar vault-agent";

/// Likewise for servers that stand in front of a program, if the pod has one.
const WEB_SERVERS: &str = "caddy haproxy httpd nginx openresty varnish";

/// Each workload, with the object that has its template: itself, or the `workloadRef` of a Rollout.
pub(super) fn templates<'a>(
    objects: &[Object<'a>],
    notes: &mut Vec<Note>,
) -> Vec<(Object<'a>, Object<'a>)> {
    let workloads = || objects.iter().copied().filter(Object::is_workload);
    let mut by_name: SortedMap<_, Vec<_>> = SortedMap::new();
    workloads().for_each(|workload| {
        by_name.entry((workload.kind, workload.name)).or_default().push(workload)
    });
    let mut pairs = Vec::new();
    let mut replaced = SortedSet::new();
    for workload in workloads() {
        let Some(reference) = workload.node.at(&["spec", "workloadRef"]) else {
            pairs.push((workload, workload));
            continue;
        };
        let text = |key| reference.get(key).and_then(Node::as_str);
        let namesakes = text("kind").zip(text("name")).and_then(|key| by_name.get(&key));
        let is_near =
            |object: &&Object<'_>| may_share_namespace(object.namespace, workload.namespace);
        let name = workload.name.escape_debug();
        let Some(template) = namesakes.into_iter().flatten().find(is_near) else {
            let text = format!("the Rollout {name}, whose `workloadRef` is not among the files");
            notes.push(ignore(text, workload.node));
            continue;
        };
        let has_pods = template.node.at(&["spec", "replicas"]).and_then(Node::as_str) != Some("0");
        if matches!(text("scaleDown"), None | Some("never")) && has_pods {
            let text =
                format!("this workload is scaled to 0, since the Rollout {name} replaces it");
            notes.push(note(NoteKind::Assumed, text, template.node));
        }
        replaced.insert((template.file, template.node.id()));
        pairs.push((workload, *template));
    }
    pairs.retain(|(workload, _)| !replaced.contains(&(workload.file, workload.node.id())));
    pairs
}

/// Whether a container looks like a proxy or an agent.
pub(super) fn is_sidecar(container: Node<'_>) -> bool {
    is_named_like(container, SIDECARS)
}

pub(super) fn is_web_server(container: Node<'_>) -> bool {
    is_named_like(container, WEB_SERVERS)
}

fn is_named_like(container: Node<'_>, parts: &str) -> bool {
    let texts = ["name", "image"].into_iter().filter_map(|key| container.get(key)?.as_str());
    let mut names = texts.filter_map(|text| text.rsplit('/').next());
    names.any(|name| parts.split(' ').any(|part| name.contains(part)))
}

/// The container that kubectl would choose or that has the workload's name. Else it is, among those
/// that are no known sidecar or web server of another,
/// the one with the earliest of the `targets` of the Service's ports.
pub(super) fn main_container<'a>(
    template: &Object<'a>,
    targets: &[String],
) -> Result<Node<'a>, BadInput> {
    let containers = template.node.list_at(&["spec", "template", "spec", "containers"])?;
    let annotations = template.node.at(&["spec", "template", "metadata", "annotations"]);
    let default = annotations.and_then(|all| all.get("kubectl.kubernetes.io/default-container"));
    let wanted = default.and_then(Node::as_str).unwrap_or(template.name);
    let has_program = containers.iter().any(|container| {
        let serves = container.entries().any(|(key, _)| key == "ports" || key.ends_with("Probe"));
        serves && !is_sidecar(*container) && !is_web_server(*container)
    });
    let rank = |container: &Node<'_>| {
        let ports = container.get("ports").into_iter().flat_map(Node::items);
        let ports = ports.flat_map(|port| [port.get("containerPort"), port.get("name")]);
        // A container need not declare its port, which its probe then shows.
        let probed = ["httpGet", "tcpSocket", "grpc"]
            .map(|kind| container.at(&["readinessProbe", kind, "port"]));
        let ports = Vec::from_iter(ports.chain(probed).filter_map(|port| port?.as_str()));
        let target = targets.iter().position(|target| ports.contains(&target.as_str()));
        let has_name = container.get("name").and_then(Node::as_str) == Some(wanted);
        let is_front = has_program && is_web_server(*container);
        (
            !has_name,
            is_sidecar(*container) || is_front,
            target.unwrap_or(usize::MAX),
            ports.is_empty(),
        )
    };
    match containers.into_iter().min_by_key(rank) {
        Some(container) if !template.name.is_empty() => container.mapping(),
        _ => Err(template.node.error(
            format!("this {} has no name or no container", template.kind),
            "check that the file is complete; for Kustomize, pass what `kubectl kustomize` prints",
        )),
    }
}

/// Whether pods with these volumes claim one that the files do not show to be shareable.
pub(super) fn has_exclusive_claim(volumes: &[Node<'_>], objects: &[Object<'_>]) -> bool {
    let mut claims = volumes
        .iter()
        .filter_map(|volume| volume.at(&["persistentVolumeClaim", "claimName"])?.as_str());
    claims.any(|name| {
        let claim = objects
            .iter()
            .find(|object| object.kind == "PersistentVolumeClaim" && object.name == name);
        let modes = claim.and_then(|claim| claim.node.at(&["spec", "accessModes"]));
        !modes
            .into_iter()
            .flat_map(Node::items)
            .filter_map(Node::as_str)
            .any(|mode| mode.ends_with("Many"))
    })
}

pub(super) fn port_names(template: &Object<'_>) -> Vec<String> {
    let containers = template.node.at(&["spec", "template", "spec", "containers"]);
    let lists =
        containers.into_iter().flat_map(Node::items).filter_map(|container| container.get("ports"));
    lists
        .flat_map(Node::items)
        .filter_map(|port| Some(port.get("name")?.as_str()?.to_owned()))
        .collect()
}
