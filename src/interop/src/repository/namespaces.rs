//! Which namespaces are one system, and how the others are kept from the readers.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::objects::{is_workload, kind, name, namespace, objects};
use super::outline::{Members, Outline};
use crate::document::Document;
use crate::patch::{self, Edit};
use crate::settings::{self, System};
use crate::source::{Source, UNCHOSEN};

/// Where a workload runs that states no namespace.
pub const DEFAULT: &str = "default";

/// Namespaces whose workloads call each other.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Group {
    /// Their names.
    pub namespaces: SortedSet<String>,
    /// Their workloads.
    pub workloads: SortedSet<String>,
}

impl Group {
    /// Whether a file may have anything for these namespaces.
    pub fn needs(&self, outline: &Outline) -> bool {
        let is_own = |(name, members): (&String, &Members)| match name.as_str() {
            "" => members.workloads.is_empty() || self.namespaces.contains(DEFAULT),
            name => self.namespaces.contains(name) || is_shared(name),
        };
        outline.members.is_empty() || outline.members.iter().any(is_own)
    }
}

/// Whether a namespace has gateways or the mesh's own settings, which serve all others.
fn is_shared(namespace: &str) -> bool {
    ["istio-system", "envoy-gateway-system", "nginx-gateway"].contains(&namespace)
        || namespace.split('-').any(|word| word == "ingress")
}

/// The separate systems in these files. No group has one workload twice.
pub fn groups<'a>(outlines: impl IntoIterator<Item = &'a Outline>) -> Vec<Group> {
    let mut all: SortedMap<&str, Members> = SortedMap::new();
    for (name, members) in outlines.into_iter().flat_map(|outline| &outline.members) {
        let joined = all.entry(if name.is_empty() { DEFAULT } else { name }).or_default();
        joined.workloads.extend(members.workloads.iter().cloned());
        joined.services.extend(members.services.iter().cloned());
        joined.hosts.extend(members.hosts.iter().cloned());
    }
    all.retain(|name, members| !members.workloads.is_empty() && !is_shared(name));
    let calls = |from: &str, to: &str| {
        all[to].services.iter().any(|service| {
            let hosts = &all[from].hosts;
            // A manifest without a namespace may be applied to the other one.
            let is_local = [from, to].contains(&DEFAULT) && !all[from].services.contains(service);
            let mut endings = ["", ".svc", ".svc.cluster.local", ".svc.cluster.local."].iter();
            (is_local && hosts.contains(service))
                || endings.any(|ending| hosts.contains(&format!("{service}.{to}{ending}")))
        })
    };
    let mut groups: Vec<Group> = Vec::new();
    for first in all.keys() {
        if groups.iter().any(|group| group.namespaces.contains(*first)) {
            continue;
        }
        let mut group = Group::default();
        let mut pending = vec![*first];
        while let Some(next) = pending.pop() {
            if group.workloads.is_disjoint(&all[next].workloads) {
                group.namespaces.insert(next.to_owned());
                group.workloads.extend(all[next].workloads.iter().cloned());
                pending.extend(
                    all.keys().filter(|namespace| calls(next, namespace) || calls(namespace, next)),
                );
            }
        }
        groups.push(group);
    }
    groups
}

/// Marks the objects outside the `chosen` namespaces, so that readers pass over them, and returns
/// all namespaces of the file. Lines keep their numbers, and [`restore`] gives the text back.
pub fn choose(source: &mut Source, chosen: &[String]) -> SortedSet<String> {
    let mut seen = SortedSet::new();
    if settings::system_of(source) != Some(System::Kubernetes) {
        return seen;
    }
    // A reader says what is wrong with the file.
    let Ok(document) = Document::parse(source) else { return seen };
    let mut edits = Vec::new();
    for object in objects(&document) {
        let own = match namespace(object) {
            _ if kind(object) == "Namespace" => name(object),
            Some(own) => own,
            None if is_workload(object) => DEFAULT,
            None => continue,
        };
        seen.insert(own.to_owned());
        if chosen.iter().any(|name| name == own) || is_shared(own) || kind(object) == "Gateway" {
            continue;
        }
        let values = [object.get("kind"), object.at(&["metadata", "name"])];
        let end = values.into_iter().flatten().find_map(|value| {
            let text = value.as_str()?;
            Some(value.span().start + source.text.get(value.span())?.rfind(text)? + text.len())
        });
        edits.extend(end.map(|end| Edit { range: end..end, text: UNCHOSEN.to_owned() }));
    }
    source.text = patch::apply(&source.text, edits);
    seen
}

/// A text without the marks of [`choose`].
pub fn restore(text: &str) -> String {
    text.replace(UNCHOSEN, "")
}

/// Puts the objects that state no namespace into this one, as the installation of a release does.
pub fn assign(source: &mut Source, target: &str) {
    // A reader says what is wrong with the text.
    let Ok(mut document) = Document::parse(source) else { return };
    let open = objects(&document)
        .into_iter()
        .filter(|object| namespace(*object).is_none() && !name(*object).is_empty());
    for object in Vec::from_iter(open.map(|object| object.id())) {
        document.set(object, &["metadata", "namespace"], target);
    }
    if let Ok(text) = document.text() {
        source.text = text;
    }
}
