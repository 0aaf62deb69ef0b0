//! The files that Kustomize deploys. A change in any other file would have no effect.

use hms_machine::sorted::SortedSet;

use crate::document::{Document, Node};
use crate::source::RENDERED;

pub(super) fn is_kustomization(path: &str) -> bool {
    let name = path.rsplit(['/', '\\']).next();
    matches!(name, Some("kustomization.yaml" | "kustomization.yml" | "Kustomization"))
}

/// The parts of a path, without `.` and `..` where they cancel.
fn normalize(path: &str) -> Vec<String> {
    let mut parts: Vec<String> = Vec::new();
    for part in path.split(['/', '\\']).filter(|part| !matches!(*part, "" | ".")) {
        if part == ".." && parts.last().is_some_and(|last| last != "..") {
            parts.pop();
        } else {
            parts.push(part.to_owned());
        }
    }
    parts
}

/// The indices of the documents that a kustomization lists or a program has rendered; `None` if
/// there is neither.
pub(super) fn listed(documents: &[Document]) -> Option<SortedSet<usize>> {
    let mut paths = None;
    for document in documents.iter().filter(|document| is_kustomization(document.name())) {
        let resources = document.roots().filter_map(|root| root.get("resources"));
        let names = resources.flat_map(Node::items).filter_map(Node::as_str);
        let own = names.map(|name| normalize(&format!("{}/../{name}", document.name())));
        paths.get_or_insert_with(SortedSet::new).extend(own);
    }
    for document in documents.iter().filter(|document| document.name().ends_with(RENDERED)) {
        paths.get_or_insert_with(SortedSet::new).insert(normalize(document.name()));
    }
    let paths = paths?;
    let is_listed = |file: &usize| paths.contains(&normalize(documents[*file].name()));
    Some((0..documents.len()).filter(is_listed).collect())
}
