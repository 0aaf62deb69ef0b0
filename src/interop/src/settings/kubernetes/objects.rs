//! The objects in manifests, of any kind.

use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};

use crate::document::{Document, Node};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::routing::note;
use crate::source::UNCHOSEN;

/// The groups and kinds that run a number of equal pods.
pub(super) const WORKLOADS: [(&str, &str); 7] = [
    ("", "ReplicationController"),
    ("apps", "Deployment"),
    ("apps", "ReplicaSet"),
    ("apps", "StatefulSet"),
    ("apps.openshift.io", "DeploymentConfig"),
    ("argoproj.io", "Rollout"),
    ("extensions", "Deployment"),
];

/// Whether objects of a kind run a number of equal pods.
pub fn has_pods(kind: &str) -> bool {
    WORKLOADS.iter().any(|(_, known)| *known == kind)
}

/// An object of the Kubernetes API.
#[derive(Clone, Copy, Debug)]
pub(in crate::settings) struct Object<'a> {
    /// The index of its document.
    pub(in crate::settings) file: usize,
    pub(in crate::settings) node: Node<'a>,
    pub(in crate::settings) api_version: &'a str,
    pub(in crate::settings) kind: &'a str,
    pub(in crate::settings) name: &'a str,
    pub(in crate::settings) namespace: Option<&'a str>,
}

impl Object<'_> {
    /// Its API group; empty for the core group.
    pub(in crate::settings) fn group(&self) -> &str {
        self.api_version.split_once('/').map_or("", |(group, _)| group)
    }

    /// Such as `Deployment shop/cart`.
    pub(in crate::settings) fn full_name(&self) -> String {
        let namespace = self.namespace.map(|name| format!("{name}/")).unwrap_or_default();
        format!("{} {namespace}{}", self.kind, self.name)
    }

    pub(in crate::settings) fn is(&self, group: &str, kind: &str) -> bool {
        self.kind == kind && self.group() == group
    }

    /// A label of its pods, or else its own.
    pub(in crate::settings) fn label(&self, key: &str) -> Option<&str> {
        let of_pods = self.node.at(&["spec", "template", "metadata", "labels", key]);
        of_pods.or(self.node.at(&["metadata", "labels", key]))?.as_str()
    }

    /// What a namespace or a workload says about the injection of Istio's sidecars.
    pub(in crate::settings) fn injection(&self) -> Option<&str> {
        const INJECT: &str = "sidecar.istio.io/inject";
        let annotation = self.node.at(&["spec", "template", "metadata", "annotations", INJECT]);
        self.label(INJECT).or(annotation.and_then(Node::as_str)).or(self.label("istio-injection"))
    }

    /// Whether it asks for that injection.
    pub(in crate::settings) fn asks_for_sidecars(&self) -> bool {
        match self.injection() {
            Some(stated) => matches!(stated, "true" | "enabled"),
            None => self.label("istio.io/rev").is_some(),
        }
    }

    /// Whether it shows that the cluster runs Istio.
    pub(in crate::settings) fn implies_istio(&self) -> bool {
        self.group() == "networking.istio.io"
            || self.asks_for_sidecars()
            || self.node.at(&["spec", "gatewayClassName"]).and_then(Node::as_str) == Some("istio")
    }

    pub(super) fn is_workload(&self) -> bool {
        WORKLOADS.contains(&(self.group(), self.kind)) && !self.is_owned()
    }

    /// Whether it is a part of a workload, as a dump of a cluster shows them.
    pub(super) fn is_owned(&self) -> bool {
        matches!(self.kind, "Pod" | "ReplicaSet" | "ReplicationController")
            && self.node.at(&["metadata", "ownerReferences"]).is_some()
    }
}

/// Which objects are read, and in which order. The default is all, in the order of the files.
#[derive(Clone, Debug, Default)]
pub struct Arrangement {
    /// The objects to pass over, by their [names](crate::settings::Object::name).
    pub left_out: SortedSet<String>,
    /// The positions of objects, by their kind and then their name. Any others follow them.
    pub order: SortedMap<String, SortedMap<String, usize>>,
}

impl Arrangement {
    fn apply(&self, objects: &mut Vec<Object<'_>>) {
        if !self.left_out.is_empty() {
            objects.retain(|object| !self.left_out.contains(&object.full_name()));
        }
        objects.shared_sort_by_key(|object| {
            let position = self.order.get(object.kind).and_then(|names| names.get(object.name));
            position.copied().unwrap_or(usize::MAX)
        });
    }
}

/// Whether two objects may be in one namespace. One that names none goes wherever it is applied.
pub(super) fn may_share_namespace(one: Option<&str>, other: Option<&str>) -> bool {
    one.is_none() || other.is_none() || one == other
}

/// The objects of all documents and their lists. As with `kubectl apply`, an object replaces an
/// earlier one of its kind and name.
pub(super) fn objects<'a>(
    documents: &'a [Document],
    arrangement: &Arrangement,
    notes: &mut Vec<Note>,
) -> Result<Vec<Object<'a>>, BadInput> {
    let mut all = Vec::new();
    for (file, document) in documents.iter().enumerate() {
        for root in document.roots() {
            collect(file, root, None, &mut all, notes)?;
        }
    }
    let mut objects: Vec<Object<'a>> = Vec::new();
    let mut positions = SortedMap::new();
    for object in &all {
        let identity = (object.group(), object.kind, object.namespace, object.name);
        let position = *positions.entry(identity).or_insert(objects.len());
        if position == objects.len() || object.name.is_empty() {
            objects.push(*object);
            continue;
        }
        let kind = object.kind.escape_debug();
        let name = object.name.escape_debug();
        let text = format!("{kind} {name} is replaced by the one at {}", object.node.place());
        notes.push(note(NoteKind::Ignored, text, objects[position].node));
        objects[position] = *object;
    }
    arrangement.apply(&mut objects);
    Ok(objects)
}

/// `implied` is the version and kind of the items of a typed list, which need not repeat them.
fn collect<'a>(
    file: usize,
    node: Node<'a>,
    implied: Option<(&'a str, &'a str)>,
    objects: &mut Vec<Object<'a>>,
    notes: &mut Vec<Note>,
) -> Result<(), BadInput> {
    if node.is_list() {
        return node.items().try_for_each(|item| collect(file, item, implied, objects, notes));
    }
    let text = |path: &[&str]| node.find(path)?.map(Node::text).transpose();
    let stated = if node.is_map() { text(&["apiVersion"])?.zip(text(&["kind"])?) } else { None };
    let Some((api_version, kind)) = stated.or(implied) else {
        notes.push(note(NoteKind::Ignored, "a document without `apiVersion` and `kind`", node));
        return Ok(());
    };
    if let Some(item_kind) = kind.strip_suffix("List")
        && let Some(items) = node.get("items")
    {
        let implied = (!item_kind.is_empty()).then_some((api_version, item_kind));
        return collect(file, items, implied, objects, notes);
    }
    let name = text(&["metadata", "name"])?.unwrap_or("");
    if kind.ends_with(UNCHOSEN) || name.ends_with(UNCHOSEN) {
        return Ok(());
    }
    // A placeholder stands for wherever the object is applied.
    let stated = node.at(&["metadata", "namespace"]).and_then(Node::as_str);
    let is_open = stated.is_some_and(|name| name.contains("{{"));
    let namespace = if is_open { None } else { text(&["metadata", "namespace"])? };
    objects.push(Object { file, node, api_version, kind, name, namespace });
    Ok(())
}
