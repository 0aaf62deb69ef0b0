//! The timeouts and retries of ingress-nginx: an Ingress's annotations, else the controller's
//! ConfigMap, else the defaults.
//!
//! Sources: its `annotations/proxy/main.go`, and `NewDefault` of its configuration.

use hms_machine::Duration;
use hms_machine::sort::SharedSort;
use hms_machine::sorted::{SortedMap, SortedSet};

use super::{record_defaults, second_proxy, spare_unsafe_methods};
use crate::document::Node;
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::kubernetes::{Manifests, Object, ingress_backends, ingress_class};
use crate::settings::nginx::{CONDITIONS, attempts};
use crate::settings::proxy::note_statuses;
use crate::settings::recorder::Recorder;
use crate::settings::routing::{Known, note};
use crate::settings::{Scope, System, SystemSettings};
use crate::source::Place;

const PREFIX: &str = "nginx.ingress.kubernetes.io/";

fn is_served(ingress: &Object<'_>) -> bool {
    let annotations = ingress.node.at(&["metadata", "annotations"]);
    let has = |prefix| {
        annotations.iter().flat_map(|map| map.entries()).any(|(key, _)| key.starts_with(prefix))
    };
    let class = ingress_class(ingress).unwrap_or("");
    let is_other = ["alb", "gce", "haproxy", "istio", "kong", "traefik"].contains(&class);
    // F5's controller has the same class, and other annotations and defaults.
    !is_other && (has(PREFIX) || (class.contains("nginx") && !has("nginx.org/")))
}

/// Whether this is a usual name of the controller's workload or ConfigMap.
fn is_controller(name: &str) -> bool {
    name.ends_with("ingress-nginx-controller") || name == "nginx-configuration"
}

pub(super) fn read(
    manifests: &Manifests,
    known: &Known,
    other: Option<System>,
    found: &mut SystemSettings,
) -> Result<(), BadInput> {
    let objects = manifests.objects()?;
    let config_map =
        objects.iter().find(|object| object.is("", "ConfigMap") && is_controller(object.name));
    let general = config_map.and_then(|map| map.node.get("data"));
    let mut by_service: SortedMap<&str, Vec<(usize, Node<'_>)>> = SortedMap::new();
    for ingress in objects.iter().filter(|object| object.kind == "Ingress" && is_served(object)) {
        if let Some(other) = other {
            found
                .unread
                .add_significant(second_proxy("ingress-nginx", other), ingress.node.place());
            continue;
        }
        for (path, host) in ingress_backends(ingress) {
            let service = manifests
                .directory
                .resolve(host, ingress.namespace)
                .or(manifests.directory.find(host))
                .unwrap_or(host);
            by_service.entry(service).or_default().push((path.len(), ingress.node));
        }
    }
    for (service, ingresses) in by_service.iter_mut() {
        // The shortest path gets most kinds of request. The others' annotations stay unused.
        ingresses.shared_sort_by_key(|(length, _)| *length);
        let annotations = ingresses[0].1.at(&["metadata", "annotations"]);
        record(service, Options { annotations, general }, known, found);
    }
    let pods = found
        .services
        .iter()
        .find(|service| is_controller(&service.name))
        .and_then(|controller| controller.replicas);
    if !by_service.is_empty() {
        found.services.retain(|service| !is_controller(&service.name));
    }
    for service in
        found.services.iter_mut().filter(|service| by_service.contains_key(&*service.name))
    {
        service.gateways = pods;
        if let Some(served) = &mut service.pods {
            served.has_unknown_proxy = false;
        }
    }
    if let Some(general) = general {
        found.unread.add_rest("ingress-nginx", general);
    }
    let heading = "ingress-nginx: timeouts and retries, which the search keeps, for the users of";
    found.notes.extend(Note::listing(NoteKind::Read, heading, by_service.keys()));
    Ok(())
}

#[derive(Clone, Copy)]
struct Options<'a> {
    annotations: Option<Node<'a>>,
    general: Option<Node<'a>>,
}

impl<'a> Options<'a> {
    /// The values of an option, the one that counts first.
    fn stated(self, name: &str) -> impl Iterator<Item = Node<'a>> + use<'a> {
        let own = self.annotations.and_then(|all| all.get(&format!("{PREFIX}{name}")));
        own.into_iter().chain(self.general.and_then(|all| all.get(name)))
    }

    /// The controller skips what is no whole number, such as `2s`.
    fn count(self, name: &str, default: u32, notes: &mut Vec<Note>) -> (u32, Option<Place>) {
        for node in self.stated(name) {
            if let Ok(count) = node.count() {
                return (count, Some(node.place()));
            }
            let text = format!("`{name}`, since ingress-nginx takes only a number without a unit");
            notes.push(note(NoteKind::Ignored, text, node));
        }
        (default, None)
    }
}

fn record(service: &str, options: Options<'_>, known: &Known, found: &mut SystemSettings) {
    let from = Some(Scope::CLIENTS.to_owned());
    let scope = Scope::Calls { from, to: Some(service.to_owned()), operation: None };
    let mut recorder = Recorder { found, scope };
    record_defaults(&mut recorder);
    // The controller balances over the pods itself, unless it is told to call the Service.
    if options.stated("service-upstream").next().and_then(Node::as_str) != Some("true") {
        recorder.choice("balancing.choice", "round_robin", None);
    }
    for (key, name, default) in
        [("timeout", "proxy-read-timeout", 60), ("connect_timeout", "proxy-connect-timeout", 5)]
    {
        let (seconds, place) = options.count(name, default, &mut recorder.found.notes);
        recorder.time(key, Duration::from_secs(seconds.into()), place);
    }
    let (tries, place) = options.count("proxy-next-upstream-tries", 3, &mut recorder.found.notes);
    recorder.count("retry.attempts", attempts(tries), place);
    let list = options.stated("proxy-next-upstream").next();
    let words = list.and_then(Node::as_str).unwrap_or("error timeout");
    let words = SortedSet::from_iter(words.split_whitespace());
    for (key, word) in CONDITIONS {
        recorder.switch(key, words.contains(word) && !words.contains("off"), list.map(Node::place));
    }
    if let Some(list) = list {
        let statuses = words.iter().filter_map(|word| word.strip_prefix("http_"));
        note_statuses(found, service, statuses, list.place());
    }
    let repeats_all = options.general.and_then(|all| all.get("retry-non-idempotent")?.as_str());
    if !words.contains("non_idempotent") && repeats_all != Some("true") {
        spare_unsafe_methods(Some(Scope::CLIENTS), service, known, found);
    }
}
