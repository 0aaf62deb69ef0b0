//! Istio: VirtualServices and DestinationRules, as Istio 1.24 and later reads them.
//!
//! The settings apply on top of the stack `istio`. Sources: its API reference, and
//! `pilot/pkg/networking/core`.

mod destinations;
mod export;
mod routes;
#[cfg(test)]
mod tests;
mod traffic;

use std::collections::BTreeSet;

use self::destinations::{Destination, Destinations, ROOT};
pub(super) use self::export::export;
use super::kubernetes::{Manifests, Object};
use super::routing::{Edge, Policy, Rules, counted, note};
use super::{Scope, System, SystemSettings};
use crate::document::Node;
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::source::Source;

const GROUP: &str = "networking.istio.io";

/// What the stack `istio` has for a call that no object configures.
pub(super) fn defaults() -> Policy {
    routes::defaults().with(&traffic::defaults())
}

/// The Istio objects in manifests.
struct Mesh {
    rules: Rules,
    destinations: Destinations,
    /// The services that are hosts of a VirtualService in the mesh.
    virtual_hosts: BTreeSet<String>,
    /// The version of the API that the objects use.
    api_version: Option<String>,
}

impl Mesh {
    fn read(manifests: &Manifests, notes: &mut Vec<Note>) -> Result<Mesh, BadInput> {
        let objects = manifests.objects()?;
        let own = objects.iter().find(|object| object.group() == GROUP);
        let mut mesh = Mesh {
            rules: routes::read_rules(&objects, &manifests.directory, notes)?,
            destinations: Destinations::read(manifests, notes)?,
            virtual_hosts: BTreeSet::new(),
            api_version: own.map(|object| object.api_version.to_owned()),
        };
        for object in &objects {
            if object.is(GROUP, "VirtualService")
                && routes::bindings(&object.node.list_at(&["spec", "gateways"])?).1
            {
                for host in object.node.list_at(&["spec", "hosts"])? {
                    let service = manifests.directory.service_at(host.text()?, object.namespace);
                    mesh.virtual_hosts.insert(service);
                }
            }
        }
        Ok(mesh)
    }

    /// The subset to which the main route to a service sends most requests.
    fn main_subset<'a>(&self, service: &str, manifests: &'a Manifests) -> Option<&'a str> {
        let rule = self.rules.main(None, service)?;
        let route = manifests.documents[rule.file].node(rule.id).get("route")?;
        let weight = |each: &Node<'_>| each.get("weight").and_then(|weight| weight.count().ok());
        let heaviest = route.items().min_by_key(|each| std::cmp::Reverse(weight(each)))?;
        heaviest.at(&["destination", "subset"])?.as_str()
    }

    /// The namespace of the proxy that makes a call.
    fn namespace<'a>(&'a self, edge: &Edge, manifests: &'a Manifests) -> &'a str {
        let home = self.destinations.namespace(&edge.callee);
        match &edge.caller {
            Some(caller) => manifests.directory.namespaces.get(caller).map_or(home, String::as_str),
            None if self.rules.has_gateway(&edge.callee) => ROOT,
            None => home,
        }
    }

    fn destination(&self, edge: &Edge, manifests: &Manifests) -> Option<&Destination> {
        self.destinations.find(self.namespace(edge, manifests), &edge.callee)
    }

    /// What a rule means for the calls to a service.
    fn traffic(
        &self,
        rule: Option<&Destination>,
        service: &str,
        manifests: &Manifests,
        notes: &mut Vec<Note>,
    ) -> Result<Policy, BadInput> {
        let layers = rule.map(|rule| rule.nodes(&manifests.documents)).unwrap_or_default();
        traffic::read(&layers, self.main_subset(service, manifests), notes)
    }

    /// Adds the settings of DestinationRules to an import.
    fn report_traffic(
        &self,
        manifests: &Manifests,
        found: &mut SystemSettings,
    ) -> Result<(), BadInput> {
        let identity = |rule: &Destination| rule.layers[0];
        let mut notes = Vec::new();
        // Services that only traces have get the rule of a service without name and namespace.
        let wildcard = self.destinations.general("");
        let inherited = self.traffic(wildcard, "", manifests, &mut notes)?;
        found.settings.extend(inherited.settings(&Scope::ALL_CALLS, &traffic::defaults()));
        let mut used = BTreeSet::from_iter(wildcard.map(identity));
        let declared = found.services.iter().map(|service| &*service.name);
        let named = self.destinations.services().chain(self.rules.callees());
        for service in BTreeSet::from_iter(declared.chain(named)) {
            let rule = self.destinations.general(service);
            let policy = self.traffic(rule, service, manifests, &mut notes)?;
            if rule.map(identity) != wildcard.map(identity) || !policy.same_values(&inherited) {
                found.settings.extend(policy.settings(&Scope::calls_to(service), &inherited));
            }
            used.extend(rule.map(identity));
        }
        for (file, spec) in self.destinations.all().map(identity).filter(|it| !used.contains(it)) {
            let text = "a DestinationRule for other hosts, or for callers in another namespace";
            notes.push(note(NoteKind::Ignored, text, manifests.documents[file].node(spec)));
        }
        found.notes.extend(BTreeSet::from_iter(notes));
        Ok(())
    }
}

pub(super) fn read(sources: &[&Source], found: &mut SystemSettings) -> Result<(), BadInput> {
    if !sources.iter().any(|source| source.text.contains("istio")) {
        return Ok(());
    }
    let manifests = Manifests::parse(sources)?;
    let mesh = Mesh::read(&manifests, &mut found.notes)?;
    if mesh.api_version.is_none() && !manifests.objects()?.iter().any(asks_for_sidecars) {
        return Ok(());
    }
    found.systems.push(System::Istio);
    mesh.rules.report(&routes::defaults(), found);
    mesh.rules.mark_entries(found);
    mesh.report_traffic(&manifests, found)?;
    let text = format!(
        "Istio: routes to {} and {}; the rest has Istio's defaults",
        counted(mesh.rules.callees().count(), "service"),
        counted(mesh.destinations.all().count(), "DestinationRule")
    );
    found.notes.push(Note { kind: NoteKind::Read, text, place: None });
    Ok(())
}

/// Whether a namespace or a workload asks for the injection of sidecars.
fn asks_for_sidecars(object: &Object<'_>) -> bool {
    let has = |path: &[&str], value| object.node.at(path).and_then(Node::as_str) == Some(value);
    let of_pods = |kind| ["spec", "template", "metadata", kind, "sidecar.istio.io/inject"];
    has(&["metadata", "labels", "istio-injection"], "enabled")
        || has(&of_pods("labels"), "true")
        || has(&of_pods("annotations"), "true")
}
