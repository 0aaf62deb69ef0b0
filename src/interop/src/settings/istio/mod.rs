//! Istio: VirtualServices and DestinationRules, as Istio 1.24 and later reads them.
//!
//! The settings apply on top of the stack `istio`. Sources: its API reference, and
//! `pilot/pkg/networking/core`.
//!
//! A service is a host. What is read: of VirtualServices, `timeout` and `retries`, also for single
//! callers by `sourceLabels`, and for operations by method and path. Delegates inherit them. Only
//! subsets that get requests count as replicas. Of DestinationRules, load balancing, outlier
//! detection, connection pools and retry budgets. Users of a service without gateway, route or rule
//! pass no proxy.

mod destinations;
mod export;
mod installation;
#[cfg(test)]
mod properties;
mod routes;
#[cfg(test)]
mod tests;
mod traffic;

use hms_machine::sorted::SortedSet;

use self::destinations::{Destination, Destinations, ROOT};
pub(super) use self::export::export;
pub(super) use self::installation::{differences, is_used};
pub(super) use self::routes::{DEFAULT_RETRY_ON, defaults as route_defaults};
use super::kubernetes::Manifests;
use super::routing::{Hop, Known, Policy, Rules, counted, ignore};
use super::{Scope, System, SystemSettings, names};
use crate::document::Node;
use crate::error::BadInput;
use crate::note::{Note, NoteKind};

const GROUP: &str = "networking.istio.io";

/// What the stack `istio` has for a call that no object configures.
#[cfg(test)]
pub(super) fn defaults() -> Policy {
    routes::defaults().with(&traffic::defaults())
}

/// The Istio objects in manifests.
struct Mesh {
    rules: Rules,
    destinations: Destinations,
    /// Whether the configuration of the mesh has locality settings.
    has_locality: bool,
    /// The version of the API that the objects use.
    api_version: Option<String>,
}

impl Mesh {
    fn read(manifests: &Manifests, known: Known, notes: &mut Vec<Note>) -> Result<Mesh, BadInput> {
        let objects = manifests.objects()?;
        let own = objects.iter().find(|object| object.group() == GROUP);
        Ok(Mesh {
            rules: routes::read_rules(&objects, &manifests.directory, known, notes)?,
            destinations: Destinations::read(manifests, notes)?,
            has_locality: installation::configuring(&objects, "localityLbSetting").is_some(),
            api_version: own.map(|object| object.api_version.to_owned()),
        })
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
    fn namespace<'a>(&'a self, hop: &Hop, manifests: &'a Manifests) -> &'a str {
        let home = self.destinations.namespace(&hop.callee);
        match &hop.caller {
            Some(caller) => manifests.directory.namespaces.get(caller).map_or(home, String::as_str),
            None if manifests.entries.has_gateway(&hop.callee) => ROOT,
            None => home,
        }
    }

    fn destination(&self, hop: &Hop, manifests: &Manifests) -> Option<&Destination> {
        self.destinations.find(self.namespace(hop, manifests), &hop.callee)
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
        let mut used = SortedSet::from_iter(wildcard.map(identity));
        let declared = found.services.iter().map(|service| &*service.name);
        let named = self.destinations.services().chain(self.rules.callees());
        for service in SortedSet::from_iter(declared.chain(named)) {
            let rule = self.destinations.general(service);
            let policy = self.traffic(rule, service, manifests, &mut notes)?;
            if rule.map(identity) != wildcard.map(identity) || !policy.same_values(&inherited) {
                found.settings.extend(policy.settings(&Scope::calls_to(service), &inherited));
            }
            used.extend(rule.map(identity));
        }
        for (file, spec) in
            self.destinations.all().map(identity).filter(|rule| !used.contains(rule))
        {
            let text = "a DestinationRule for other hosts, or for callers in another namespace";
            notes.push(ignore(text, manifests.documents[file].node(spec)));
        }
        found.notes.extend(SortedSet::from_iter(notes));
        Ok(())
    }
}

pub(super) fn read(manifests: &Manifests, found: &mut SystemSettings) -> Result<(), BadInput> {
    let objects = manifests.objects()?;
    found.notes.extend(differences(&objects));
    if !is_used(&objects) {
        return Ok(());
    }
    let outside =
        objects.iter().filter(|object| matches!(object.injection(), Some("false" | "disabled")));
    let heading = "these have no sidecars, yet their calls get Istio's settings in the model";
    found.notes.extend(Note::listing(
        NoteKind::Assumed,
        heading,
        outside.map(|object| object.name),
    ));
    let mesh = Mesh::read(manifests, manifests.known(&found.operations), &mut found.notes)?;
    let known = &mesh.rules.known;
    let first = found.settings.len();
    found.systems.push(System::Istio);
    mesh.rules.report(&routes::defaults(), found);
    for service in known.services().filter(|service| mesh.rules.to(service).is_empty()) {
        let policy = mesh.rules.policy(None, service);
        found.settings.extend(policy.settings(&Scope::calls_to(service), &routes::defaults()));
    }
    mesh.report_traffic(manifests, found)?;
    known.drop_obstructed(System::Istio, first, found);
    if found.services.is_empty() {
        let named = mesh.rules.callees().chain(mesh.destinations.services());
        found.routed.extend(named.filter(|name| !name.starts_with('*')).map(str::to_owned));
    }
    // To a sidecar, the application's own TLS is plain TCP.
    for service in &mut found.services {
        service.protocol = known.protocols.get(&service.name).copied();
        // Users have no sidecar, and no export can write the route of a gateway that it does not see.
        let is_configured = !mesh.rules.to(&service.name).is_empty()
            || manifests.has_mesh_route(&service.name)
            || mesh.destinations.general(&service.name).is_some();
        if !service.is_entry && !is_configured && !names::is_ingress(&service.name) {
            service.gateways = Some(0);
        }
    }
    let text = format!(
        "Istio: routes to {} and {}; the rest has Istio's defaults",
        counted(mesh.rules.callees().count(), "service"),
        counted(mesh.destinations.all().count(), "DestinationRule")
    );
    found.notes.push(Note::new(NoteKind::Read, text, None));
    Ok(())
}
