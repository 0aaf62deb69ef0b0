//! What `kubectl get` was asked for, as far as its output shows.
//!
//! The output does not tell a kind without objects from one that was not asked for. So a kind counts
//! as listed if the output has an object of it, or if it belongs to `all` and that was asked for.

use hms_machine::sorted::SortedSet;
use serde::{Deserialize, Serialize};

use super::cluster::{is_generated, is_printed, peek};
use super::objects::Object;
use crate::document::Node;
use crate::note::{Note, NoteKind};

/// The resources of Kubernetes' category `all`.
const ALL: [&str; 10] = [
    "cronjobs",
    "daemonsets",
    "deployments",
    "horizontalpodautoscalers",
    "jobs",
    "pods",
    "replicasets",
    "replicationcontrollers",
    "services",
    "statefulsets",
];
/// The other resources that every cluster has and that HMS reads: `pdb,ing,cm`.
const USUAL: [&str; 3] = ["configmaps", "ingresses", "poddisruptionbudgets"];
const ISTIO: [&str; 3] = ["destinationrules", "gateways.networking.istio.io", "virtualservices"];
const GATEWAY_API: [&str; 3] = ["gateways.gateway.networking.k8s.io", "grpcroutes", "httproutes"];

/// The annotations with which Istio marks the pods of its mesh.
const MESH_MARKS: [&str; 2] = ["ambient.istio.io/redirection", "sidecar.istio.io/status"];

/// The part of a cluster that a dump shows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listing {
    /// The kinds of which it has all objects, each by its [`resource`].
    resources: SortedSet<String>,
    namespaces: SortedSet<String>,
}

impl Listing {
    /// The listing of some objects, unless most are manifests. A repository may keep a few objects
    /// as a cluster has printed them.
    pub(super) fn of(objects: &[Object<'_>]) -> Option<Listing> {
        let printed = || objects.iter().filter(|object| is_printed(object.node));
        if 2 * printed().count() <= objects.len() {
            return None;
        }

        let resources = objects.iter().map(|object| resource(object.group(), object.kind));
        let namespaces = objects.iter().filter_map(|object| object.namespace);
        let mut listing = Listing {
            resources: resources.collect(),
            namespaces: namespaces.map(str::to_owned).collect(),
        };
        // A user who names kinds one by one has no use for the parts of workloads.
        let parts = if listing.has_resource("deployments") { "replicasets" } else { "pods" };
        if listing.has_resource(parts) {
            listing.resources.extend(ALL.map(str::to_owned));
        }
        Some(listing)
    }

    /// The listing of `kubectl get all` and further kinds, from the kind and the namespace of each
    /// object.
    pub fn with_all<'a>(objects: impl IntoIterator<Item = (&'a str, Option<&'a str>)>) -> Listing {
        let mut listing =
            Listing { resources: ALL.map(str::to_owned).into(), ..Listing::default() };
        for (kind, namespace) in objects {
            listing.resources.insert(resource("", kind));
            listing.namespaces.extend(namespace.map(str::to_owned));
        }
        listing
    }

    /// Whether it shows all objects of a [`resource`]. A name without a group stands for any group.
    pub fn has_resource(&self, name: &str) -> bool {
        self.resources.iter().any(|listed| {
            listed == name
                || listed.split('.').next() == Some(name)
                || name.split('.').next() == Some(listed)
        })
    }

    /// Whether it shows the objects of a namespace.
    pub fn has_namespace(&self, name: &str) -> bool {
        self.namespaces.contains(name)
    }

    /// The command that prints these objects and those of `more` resources.
    pub fn command<'a>(&'a self, more: impl IntoIterator<Item = &'a str>) -> String {
        let resources = self.resources.iter().map(String::as_str).chain(more);
        let further: SortedSet<&str> = resources
            .filter(|name| !ALL.contains(name) && !USUAL.contains(name) && is_plain(name))
            .collect();
        let further: String = further.into_iter().flat_map(|name| [",", name]).collect();

        let scope = match self.namespaces.first() {
            Some(only) if self.namespaces.len() == 1 && is_plain(only) => format!("-n {only}"),
            _ => "-A".to_owned(),
        };
        format!("kubectl get all,pdb,ing,cm{further} -o yaml {scope}")
    }

    /// Says which kinds a dump lacks, and how to get them. kubectl fails on a kind that its cluster does
    /// not know, so the command has only those that the objects give evidence of.
    pub(super) fn notes(&self, objects: &[Object<'_>]) -> Vec<Note> {
        let mut used: SortedSet<String> = objects.iter().flat_map(resources_behind).collect();
        used.retain(|name| !self.has_resource(name));
        let has_any = |names: [&str; 3]| names.iter().any(|name| self.has_resource(name));
        if !has_any(ISTIO) && objects.iter().any(is_in_mesh) {
            used.extend(ISTIO.map(str::to_owned));
        }

        let mut texts = Vec::new();
        if !used.is_empty() || !ALL.iter().all(|name| self.has_resource(name)) {
            let command = self.command(used.iter().map(String::as_str));
            texts.push(format!("kinds that the dump lacks; import `{command}`"));
        }
        if !has_any(GATEWAY_API) && !has_any(ISTIO) {
            texts.push(format!(
                "any routes of the Gateway API; if the cluster has it, add `{}` to `kubectl get`",
                GATEWAY_API.join(",")
            ));
        }
        texts.into_iter().map(|text| Note::new(NoteKind::Unknown, text, None)).collect()
    }
}

/// Whether a name needs no quotes in a shell.
fn is_plain(name: &str) -> bool {
    name.starts_with(|sign: char| sign.is_ascii_alphanumeric())
        && name.chars().all(|sign| sign.is_ascii_alphanumeric() || "-.".contains(sign))
}

/// The name by which kubectl knows a kind of an API group, such as `rollouts`.
pub fn resource(group: &str, kind: &str) -> String {
    let kind = kind.to_ascii_lowercase();
    match kind.as_str() {
        // Istio and the Gateway API each have one.
        "gateway" if !group.is_empty() => format!("gateways.{group}"),
        "endpoints" => kind,
        _ if kind.ends_with('s') => format!("{kind}es"),
        _ => match kind.strip_suffix('y').filter(|stem| !stem.ends_with(['a', 'e', 'o'])) {
            Some(stem) => format!("{stem}ies"),
            None => format!("{kind}s"),
        },
    }
}

/// The resources of the workloads that own a pod or a ReplicaSet, or that an autoscaler scales.
fn resources_behind(object: &Object<'_>) -> Vec<String> {
    let references = if is_generated(object) {
        let owners = object.node.at(&["metadata", "ownerReferences"]);
        owners.into_iter().flat_map(Node::items).collect()
    } else {
        Vec::from_iter(object.node.at(&["spec", "scaleTargetRef"]))
    };
    let kinds = references.into_iter().filter_map(|reference| peek(reference, "kind"));
    let is_read = |kind: &&str| super::has_pods(kind);
    kinds.filter(is_read).map(|kind| resource("", kind)).collect()
}

fn is_in_mesh(object: &Object<'_>) -> bool {
    let has_mark = |mark| object.node.at(&["metadata", "annotations", mark]).is_some();
    object.implies_istio() || (object.kind == "Pod" && MESH_MARKS.into_iter().any(has_mark))
}
