//! Kubernetes objects as they stand in a file, before any reader has judged them.

use crate::document::{Document, Node};
use crate::settings::has_pods;
use crate::source::Place;

/// The objects of a file, also those in lists.
pub(super) fn objects(document: &Document) -> Vec<Node<'_>> {
    fn flatten(node: Node<'_>) -> Vec<Node<'_>> {
        let list = node.get("items").filter(|_| kind(node).ends_with("List")).unwrap_or(node);
        if list.is_list() { list.items().flat_map(flatten).collect() } else { vec![node] }
    }
    document.roots().flat_map(flatten).collect()
}

pub(super) fn kind(object: Node<'_>) -> &str {
    object.get("kind").and_then(Node::as_str).unwrap_or("")
}

pub(super) fn name(object: Node<'_>) -> &str {
    object.at(&["metadata", "name"]).and_then(Node::as_str).unwrap_or("")
}

pub(super) fn namespace(object: Node<'_>) -> Option<&str> {
    object
        .at(&["metadata", "namespace"])
        .and_then(Node::as_str)
        .filter(|name| !name.is_empty() && !name.contains("{{"))
}

pub(super) fn is_workload(object: Node<'_>) -> bool {
    // The items of a `DeploymentList` state no kind.
    has_pods(kind(object))
        || (kind(object).is_empty() && object.at(&["spec", "template"]).is_some())
}

/// The scalars at any depth below any of these keys, whatever their case.
pub(super) fn scalars_below<'a>(node: Node<'a>, keys: &[&str]) -> Vec<&'a str> {
    let mut found = Vec::new();
    let mut pending = vec![(node, false)];
    while let Some((node, is_below)) = pending.pop() {
        found.extend(node.as_str().filter(|_| is_below));
        pending.extend(node.items().map(|item| (item, is_below)));
        pending.extend(node.entries().map(|(key, value)| {
            (value, is_below || keys.iter().any(|wanted| wanted.eq_ignore_ascii_case(key)))
        }));
    }
    found
}

/// A scalar, with the keys and positions that lead to it.
#[derive(Clone, Debug)]
pub(super) struct Leaf {
    pub(super) path: Vec<String>,
    /// The names of the items on that path, such as that of a container.
    pub(super) item_names: Vec<String>,
    pub(super) text: String,
    pub(super) place: Place,
}

impl Leaf {
    pub(super) fn key(&self) -> &str {
        self.path.last().map_or("", String::as_str)
    }
}

/// The scalars at any depth.
pub(super) fn leaves(node: Node<'_>) -> Vec<Leaf> {
    let mut found = Vec::new();
    let mut pending = vec![(Vec::new(), Vec::new(), node)];
    while let Some((path, item_names, node)) = pending.pop() {
        for (key, value) in node.entries() {
            pending.push(([&path[..], &[key.to_owned()]].concat(), item_names.clone(), value));
        }
        for (index, item) in node.items().enumerate() {
            let mut names = item_names.clone();
            names.extend(item.get("name").and_then(Node::as_str).map(str::to_owned));
            pending.push(([&path[..], &[index.to_string()]].concat(), names, item));
        }
        found.extend(node.as_str().map(|text| Leaf {
            path,
            item_names,
            text: text.to_owned(),
            place: node.place(),
        }));
    }
    found
}
