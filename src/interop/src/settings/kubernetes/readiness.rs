//! What a new readiness probe could ask. Import and export agree on it, so that the probe which a
//! search simulates is the one that is written.

use super::cluster::peek;
use super::directory::Workload;
use super::lifecycle::SPRING_HEALTH;
use super::probe_effects::asks_no_server;
use super::workloads::HANDLERS;
use crate::document::{Data, Document, Node};

const PROBE: &str = "readinessProbe";
const CONNECT: &str = "tcpSocket";

/// Gives a workload without a readiness probe one, if its manifests show an endpoint.
pub(super) fn add(workload: &Workload, documents: &mut [Document]) {
    if let Some((kind, request)) = new_handler(workload, documents) {
        documents[workload.template.0].set(workload.container, &[PROBE, kind], request);
    }
}

/// Whether [`add`] would write a probe that only opens a connection.
pub(super) fn would_only_connect(workload: &Workload, documents: &[Document]) -> bool {
    new_handler(workload, documents).is_some_and(|(kind, _)| kind == CONNECT)
}

/// The request of another probe, which the server is known to answer, or else a connection.
fn new_handler(workload: &Workload, documents: &[Document]) -> Option<(&'static str, Data)> {
    let container = workload.probed(documents, Some(PROBE));
    if container.get(PROBE).is_some() {
        return None;
    }

    let mut others =
        ["livenessProbe", "startupProbe"].into_iter().filter_map(|key| container.get(key));
    let Some(other) = others.find(|probe| !asks_no_server(*probe)) else {
        let port = served_port(container, &workload.targets)?;
        return Some((CONNECT, Data::map([("port", port.into())])));
    };

    // This path also asks the databases, so all pods would leave at once. No search has tried that.
    let path = other.get("httpGet").and_then(|request| peek(request, "path"));
    if path.is_some_and(|path| path.ends_with(SPRING_HEALTH)) {
        return None;
    }
    HANDLERS.into_iter().find_map(|kind| Some((kind, other.get(kind)?.data())))
}

/// The container's TCP port that its Service targets, or else its only one.
fn served_port(container: Node<'_>, targets: &[String]) -> Option<u32> {
    let ports: Vec<Node<'_>> = container
        .get("ports")?
        .items()
        .filter(|port| matches!(port.get("protocol").and_then(Node::as_str), None | Some("TCP")))
        .collect();
    let targeted = targets.iter().find_map(|target| {
        ports.iter().find(|port| {
            ["containerPort", "name"]
                .iter()
                .any(|key| port.get(key).and_then(Node::as_str) == Some(target))
        })
    });
    let only = ports.first().filter(|_| ports.len() == 1);
    targeted.or(only)?.get("containerPort")?.count().ok()
}
