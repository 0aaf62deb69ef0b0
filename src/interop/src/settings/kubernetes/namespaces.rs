//! Rejects manifests in which one name of a service is in several namespaces.
//!
//! A scenario knows a service by its name alone, so nothing could tell which of them it means.

use hms_machine::sorted::SortedMap;

use super::objects::Object;
use crate::document::Node;
use crate::error::BadInput;

/// The namespace of each name of a service, with the value that first gave it.
#[derive(Default)]
pub(super) struct Namespaces<'a> {
    by_name: SortedMap<String, (&'a str, Node<'a>)>,
}

impl<'a> Namespaces<'a> {
    /// Those of Services, and of the services that routes and traffic policies name.
    pub(super) fn of(objects: &[Object<'a>]) -> Result<Namespaces<'a>, BadInput> {
        let mut namespaces = Namespaces::default();
        let list = |node: Node<'a>, path: &[&str]| node.at(path).into_iter().flat_map(Node::items);
        for object in objects {
            match (object.group(), object.kind) {
                ("", "Service") => namespaces.add(object.name, object.namespace, object.node)?,
                ("networking.istio.io", "DestinationRule") => {
                    namespaces.add_host(object.node.at(&["spec", "host"]), object.namespace)?;
                }
                ("networking.istio.io", "VirtualService") => {
                    let routes = list(object.node, &["spec", "http"]);
                    for target in routes.flat_map(|route| list(route, &["route"])) {
                        namespaces
                            .add_host(target.at(&["destination", "host"]), object.namespace)?;
                    }
                }
                ("gateway.networking.k8s.io", "HTTPRoute") => {
                    let rules = list(object.node, &["spec", "rules"]);
                    for backend in rules.flat_map(|rule| list(rule, &["backendRefs"])) {
                        let stated = backend.get("namespace").and_then(Node::as_str);
                        namespaces.add_host(backend.get("name"), stated.or(object.namespace))?;
                    }
                }
                _ => {}
            }
        }
        Ok(namespaces)
    }

    /// The namespace of each service that states one.
    pub(super) fn into_map(self) -> SortedMap<String, String> {
        self.by_name
            .into_iter()
            .map(|(name, (namespace, _))| (name, namespace.to_owned()))
            .collect()
    }

    /// Adds a host, unless it is a wildcard or outside the cluster.
    fn add_host(&mut self, host: Option<Node<'a>>, own: Option<&'a str>) -> Result<(), BadInput> {
        let Some((text, at)) = host.and_then(Node::as_str).zip(host) else { return Ok(()) };
        match Vec::from_iter(text.split('.'))[..] {
            [first, ..] if first.starts_with('*') => Ok(()),
            [name] => self.add(name, own, at),
            [name, namespace, "svc", ..] | [_, name, namespace, "svc", ..] => {
                self.add(name, Some(namespace), at)
            }
            _ => Ok(()),
        }
    }

    /// Adds a service. One without a namespace goes wherever it is applied.
    pub(super) fn add(
        &mut self,
        name: &str,
        namespace: Option<&'a str>,
        at: Node<'a>,
    ) -> Result<(), BadInput> {
        let Some(namespace) = namespace else { return Ok(()) };
        let (first, first_at) = *self.by_name.entry(name.to_owned()).or_insert((namespace, at));
        if first == namespace {
            return Ok(());
        }
        let [name, namespace, first] = [name, namespace, first].map(str::escape_debug);
        Err(at.error(
            format!(
                "the service `{name}` is in two namespaces: in `{namespace}` here, and in \
                 `{first}` at {}",
                first_at.place()
            ),
            format!("choose one, as with --namespace {first}"),
        ))
    }
}

/// A service and all wildcards that match it, the most specific first.
pub(in crate::settings) fn matching_hosts(service: &str, namespace: &str) -> Vec<String> {
    const LONGEST_HOST: usize = 255;
    let mut host = service.to_owned();
    if !service.contains('.') {
        host = format!("{service}.{namespace}.svc.cluster.local");
    }
    let starts = host.len().saturating_sub(LONGEST_HOST)..=host.len();
    let wildcards = starts.filter_map(|start| Some(format!("*{}", host.get(start..)?)));
    [service.to_owned()].into_iter().chain(wildcards).collect()
}
