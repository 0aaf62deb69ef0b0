//! Which DestinationRule a call gets.
//!
//! Istio takes the most specific host in the caller's namespace, else in the callee's, else in the
//! root namespace (`PushContext.destinationRule`). Rules for one host in one namespace are merged:
//! the subsets of all, and the traffic policy of the oldest that has one (`mergeDestinationRule`).

use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::{GROUP, traffic};
use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::note::Note;
use crate::settings::kubernetes::{Manifests, Object, matching_hosts};
use crate::settings::names;
use crate::settings::routing::ignore;

/// The default `rootNamespace`, in which gateways usually run too.
pub(super) const ROOT: &str = "istio-system";

/// The merged DestinationRules of one host in one namespace.
pub(super) struct Destination {
    /// The `spec` whose traffic policy counts, then all subsets, each with its document.
    pub(super) layers: Vec<(usize, Id)>,
    pub(super) is_wildcard: bool,
    /// Whether the files leave open which of the rules counts.
    pub(super) is_ambiguous: bool,
    namespace: Option<String>,
    /// The only namespaces that see it; empty if all do.
    export_to: Vec<String>,
}

impl Destination {
    /// `rules` is not empty.
    fn merge(mut rules: Vec<Object<'_>>, notes: &mut Vec<Note>) -> Result<Destination, BadInput> {
        fn created<'a>(rule: &Object<'a>) -> Option<&'a str> {
            rule.node.at(&["metadata", "creationTimestamp"])?.as_str()
        }
        let has_policy = |rule: &&Object<'_>| rule.node.at(&["spec", "trafficPolicy"]).is_some();
        let audience = |rule: &Object<'_>| rule.node.at(&["spec", "exportTo"]).map(Node::data);
        rules.shared_sort_by_key(|rule| (created(rule).is_none(), created(rule)));
        let owner = rules.iter().find(has_policy).unwrap_or(&rules[0]);
        let mut is_ambiguous = rules.iter().any(|rule| audience(rule) != audience(owner));
        for other in rules.iter().filter(has_policy).skip(1) {
            is_ambiguous |= created(other).is_none() || created(other) == created(owner);
            let text = "a second traffic policy for the same host; Istio uses only the oldest";
            notes.push(ignore(text, other.node));
        }
        let mut layers = Vec::from_iter(owner.node.get("spec").map(|spec| (owner.file, spec.id())));
        let mut subsets = SortedSet::new();
        for rule in &rules {
            for subset in rule.node.list_at(&["spec", "subsets"])? {
                if subsets.insert(subset.find(&["name"])?.and_then(Node::as_str)) {
                    layers.push((rule.file, subset.id()));
                }
            }
        }
        let mut export_to = Vec::new();
        for namespace in owner.node.list_at(&["spec", "exportTo"])? {
            export_to.push(namespace.text()?.to_owned());
        }
        if export_to.iter().any(|namespace| namespace == "*") {
            export_to.clear();
        }
        let is_wildcard = host_of(owner)?.starts_with('*');
        let namespace = owner.namespace.map(str::to_owned);
        Ok(Destination { layers, is_wildcard, is_ambiguous, namespace, export_to })
    }

    pub(super) fn nodes<'a>(&self, documents: &'a [Document]) -> Vec<Node<'a>> {
        self.layers.iter().map(|(file, id)| documents[*file].node(*id)).collect()
    }
}

fn host_of<'a>(rule: &Object<'a>) -> Result<&'a str, BadInput> {
    let missing = || rule.node.error("this DestinationRule has no host", "state `spec.host`");
    rule.node.find(&["spec", "host"])?.ok_or_else(missing)?.text()
}

/// The DestinationRules of all files.
#[derive(Default)]
pub(super) struct Destinations {
    /// By service or wildcard.
    by_host: SortedMap<String, Vec<Destination>>,
    /// The hosts of rules with a `workloadSelector`.
    selective: SortedSet<String>,
    /// The namespaces of services, as far as the files state them.
    namespaces: SortedMap<String, String>,
    /// Whether a wildcard applies to some namespaces only.
    has_local_wildcard: bool,
}

impl Destinations {
    pub(super) fn read(
        manifests: &Manifests,
        notes: &mut Vec<Note>,
    ) -> Result<Destinations, BadInput> {
        let directory = &manifests.directory;
        let mut all =
            Destinations { namespaces: directory.namespaces.clone(), ..Destinations::default() };
        let mut groups: SortedMap<_, Vec<Object<'_>>> = SortedMap::new();
        for rule in
            manifests.objects()?.into_iter().filter(|object| object.is(GROUP, "DestinationRule"))
        {
            let host = host_of(&rule)?;
            let mut key = host.to_owned();
            if !host.starts_with('*') {
                key = directory.service_at(host, rule.namespace);
            } else if ".svc.cluster.local".ends_with(&host[1..]) {
                all.has_local_wildcard |= rule.namespace.is_some_and(|namespace| namespace != ROOT);
            } else {
                all.has_local_wildcard |= host.ends_with(".svc.cluster.local");
            }
            if rule.node.at(&["spec", "workloadSelector"]).is_some() {
                let text = "a DestinationRule for some callers only";
                notes.push(ignore(text, rule.node));
                all.selective.insert(key);
                continue;
            }
            // Of several Services for the same pods, the one that names them comes first.
            let short = names::short(host);
            let namespace = rule.namespace.unwrap_or(all.namespace(&key)).to_owned();
            groups.entry((short != key, key, short, namespace)).or_default().push(rule);
        }
        for ((_, key, ..), rules) in groups {
            let rule = Destination::merge(rules, notes)?;
            // A mistake is reported also in a rule that no call gets.
            traffic::read(&rule.nodes(&manifests.documents)[..1], None, &mut Vec::new())?;
            all.by_host.entry(key).or_default().push(rule);
        }
        Ok(all)
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &Destination> {
        self.by_host.values().flatten()
    }

    /// The services that have rules of their own.
    pub(super) fn services(&self) -> impl Iterator<Item = &str> {
        self.by_host.keys().map(String::as_str).filter(|host| !host.starts_with('*'))
    }

    /// The namespace of a service. A host outside the cluster has that of its rule.
    pub(super) fn namespace(&self, service: &str) -> &str {
        let of_rule = || self.by_host.get(service)?.first()?.namespace.as_ref();
        self.namespaces.get(service).or_else(of_rule).map_or("default", String::as_str)
    }

    /// The rules whose host matches a service, the most specific first.
    fn matching(&self, service: &str) -> Vec<&Destination> {
        let hosts = matching_hosts(service, self.namespace(service));
        hosts.iter().filter_map(|host| self.by_host.get(host)).flatten().collect()
    }

    /// The rule for calls from a namespace to a service.
    pub(super) fn find(&self, from: &str, service: &str) -> Option<&Destination> {
        let home = self.namespace(service);
        let matching = self.matching(service);
        let search = |namespace: &str, only_private: bool| {
            matching.iter().copied().find(|rule| {
                let admits = |name: &String| name == from || (name == "." && namespace == from);
                rule.namespace.as_deref().unwrap_or(home) == namespace
                    && (rule.export_to.is_empty() || rule.export_to.iter().any(admits))
                    && (!only_private || rule.export_to == ["."])
            })
        };
        search(from, from == ROOT).or_else(|| search(home, false)).or_else(|| search(ROOT, false))
    }

    /// The rule for callers in a service's own namespace.
    pub(super) fn at_home(&self, service: &str) -> Option<&Destination> {
        self.find(self.namespace(service), service)
    }

    /// The rule that an import gives all calls to a service.
    pub(super) fn general(&self, service: &str) -> Option<&Destination> {
        self.at_home(service).or_else(|| self.by_host.get(service)?.first())
    }

    /// Why a new rule for a service might hide settings of another one.
    pub(super) fn risk_of_adding(&self, service: &str) -> Option<&'static str> {
        let home = self.namespace(service);
        let is_at_home =
            |rule: &Destination| rule.namespace.as_ref().is_none_or(|namespace| namespace == home);
        if self.has_local_wildcard && !self.namespaces.contains_key(service) {
            Some(
                "a new DestinationRule could hide a wildcard's TLS settings; state the namespace \
                 of the Service",
            )
        } else if matching_hosts(service, home).iter().any(|host| self.selective.contains(host))
            || self.by_host.get(service).is_some_and(|rules| rules.iter().any(is_at_home))
            || self.at_home(service).is_some_and(|rule| !rule.is_wildcard)
            || self.matching(service).iter().any(|rule| rule.is_ambiguous)
        {
            Some(
                "a new DestinationRule could hide those that only some callers get; give the \
                 service one rule for all its callers",
            )
        } else {
            None
        }
    }

    /// Whether a new rule must stay in its namespace, since other callers get other rules today.
    pub(super) fn needs_private_rule(&self, service: &str) -> bool {
        let home = self.namespace(service);
        self.matching(service).iter().any(|rule| {
            !rule.export_to.is_empty()
                && rule
                    .namespace
                    .as_ref()
                    .is_none_or(|namespace| namespace == home || namespace == ROOT)
        })
    }

    /// Whether callers in a namespace would get a new rule for a service.
    pub(super) fn would_see_new_rule(&self, from: &str, service: &str) -> bool {
        let has_own = |rule: &Destination| from != ROOT && rule.namespace.as_deref() == Some(from);
        from == self.namespace(service)
            || !(self.needs_private_rule(service) || self.find(from, service).is_some_and(has_own))
    }

    /// What a new rule must state to change nothing: it hides all of a wildcard, TLS included.
    pub(super) fn inherited(&self, service: &str, documents: &[Document]) -> Vec<(&str, Data)> {
        let mut spec = Vec::new();
        if self.needs_private_rule(service) {
            spec.push(("exportTo", Data::list(["."])));
        }
        let layers = self.at_home(service).map(|rule| rule.nodes(documents)).unwrap_or_default();
        if let Some((general, subsets)) = layers.split_first() {
            spec.extend(general.get("trafficPolicy").map(|all| ("trafficPolicy", all.data())));
            if !subsets.is_empty() {
                spec.push(("subsets", Data::list(subsets.iter().map(|subset| subset.data()))));
            }
        }
        spec
    }
}
