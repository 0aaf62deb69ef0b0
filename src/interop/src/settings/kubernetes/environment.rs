//! The variables of each service's main container, and the pool of workers that they state.

use super::Manifests;
use super::objects::{Object, may_share_namespace};
use super::workloads::read_replicas;
use crate::document::Node;
use crate::settings::{SystemSettings, pools};

/// As with probes and limits, the first running workload of a service stands for all.
pub(super) fn read_pools(
    manifests: &Manifests,
    objects: &[Object<'_>],
    found: &mut SystemSettings,
) {
    let documents = &manifests.documents;
    let maps = Vec::from_iter(objects.iter().filter(|object| object.is("", "ConfigMap")));
    for (service, app) in &manifests.directory.apps {
        let mut workloads = app.workloads.iter();
        let running = workloads
            .find(|workload| read_replicas(workload, documents).is_ok_and(|count| count > 0));
        let Some(workload) = running else { continue };
        let container = workload.container(documents);
        let variables = variables(container, workload.namespace.as_deref(), &maps);
        pools::read_container(service, container, &variables, found);
    }
}

/// Of two with one name, the later counts. One whose value is unknown, as in a Secret, has no text.
fn variables<'a>(
    container: Node<'a>,
    namespace: Option<&str>,
    maps: &[&Object<'a>],
) -> Vec<(String, Node<'a>)> {
    let data = |reference: Node<'_>| {
        let name = reference.get("name")?.as_str()?;
        let map = maps
            .iter()
            .find(|map| map.name == name && may_share_namespace(map.namespace, namespace));
        map?.node.get("data")
    };
    let mut variables = Vec::new();
    for source in container.get("envFrom").into_iter().flat_map(Node::items) {
        let prefix = source.get("prefix").and_then(Node::as_str).unwrap_or_default();
        let entries = source.get("configMapRef").and_then(data).into_iter().flat_map(Node::entries);
        variables.extend(entries.map(|(name, value)| (format!("{prefix}{name}"), value)));
    }
    for variable in container.get("env").into_iter().flat_map(Node::items) {
        let referenced = || {
            let reference = variable.at(&["valueFrom", "configMapKeyRef"])?;
            data(reference)?.get(reference.get("key")?.as_str()?)
        };
        let value = variable.get("value").or_else(referenced).unwrap_or(variable);
        variables.extend(
            variable.get("name").and_then(Node::as_str).map(|name| (name.to_owned(), value)),
        );
    }
    variables
}
