//! What a new readiness probe could ask. Import and export agree on it, so that the probe which a
//! search simulates is the one that is written.
//!
//! A probe of a port on which nothing listens keeps every new pod out of service. A `containerPort`
//! is no evidence against that, since Kubernetes does not need it. So a new probe asks what another
//! probe asks, or the port to which the Service sends its calls.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::Manifests;
use super::cluster::peek;
use super::directory::Workload;
use super::edits::Refusal;
use super::lifecycle::SPRING_HEALTH;
use super::probe_effects::asks_no_server;
use super::workloads::{HANDLERS, read_replicas};
use crate::document::{Data, Document, Node};
use crate::note::{Note, NoteKind};

const PROBE: &str = "readinessProbe";
const CONNECT: &str = "tcpSocket";

const NO_SERVICE: Refusal = "no Service shows a TCP port to probe; add it to the files";
const SEVERAL_PORTS: Refusal =
    "the Service has several ports; write a probe for the one that gets the calls";
const UNKNOWN_NAME: Refusal =
    "no container has the port that `targetPort` names; declare it under `ports`";
const OTHER_CONTAINER: Refusal = "the Service's port may be a sidecar's; declare it under the \
    program's `ports`, or write the probe";
const ASKS_DATABASES: Refusal =
    "the other probe's path also asks the databases; write a probe with a path that does not";

/// The kind of a probe's request, and its fields.
type Handler = (&'static str, Data);

/// Gives each of a service's workloads a readiness probe, or none if the files show no endpoint for
/// one of them.
pub(super) fn add(workloads: &[Workload], documents: &mut [Document]) -> Result<(), Refusal> {
    for (workload, (kind, request)) in new_handlers(workloads, documents)? {
        documents[workload.template.0].set(workload.container, &[PROBE, kind], request);
    }
    Ok(())
}

/// Whether [`add`] would give the `first` of these workloads a probe that only opens a connection.
pub(super) fn would_only_connect(
    first: &Workload,
    workloads: &[Workload],
    documents: &[Document],
) -> bool {
    new_handlers(workloads, documents).is_ok()
        && matches!(new_handler(first, documents), Ok(Some((CONNECT, _))))
}

/// Names the services to which [`add`] would give no probe, and says what it needs.
pub(super) fn notes(manifests: &Manifests) -> Vec<Note> {
    let mut by_reason: SortedMap<Refusal, Vec<&String>> = SortedMap::new();
    for (name, app) in &manifests.directory.apps {
        // Nobody calls a worker that has no port.
        let has_port = |workload: &Workload| {
            peek_all(workload.container(&manifests.documents), "ports").next().is_some()
        };
        if let Err(reason) = new_handlers(&app.workloads, &manifests.documents)
            && (!app.hosts.is_empty() || app.workloads.iter().any(has_port))
        {
            by_reason.entry(reason).or_default().push(name);
        }
    }

    let note = |(reason, services)| {
        Note::listing(
            NoteKind::Unknown,
            &format!("what a new probe could ask ({reason})"),
            services,
        )
    };
    by_reason.into_iter().filter_map(note).collect()
}

/// The running workloads without a readiness probe, each with what a new one would ask.
fn new_handlers<'a>(
    workloads: &'a [Workload],
    documents: &[Document],
) -> Result<Vec<(&'a Workload, Handler)>, Refusal> {
    let mut handlers = Vec::new();
    for workload in workloads {
        if read_replicas(workload, documents).is_ok_and(|replicas| replicas > 0) {
            handlers.extend(new_handler(workload, documents)?.map(|handler| (workload, handler)));
        }
    }
    Ok(handlers)
}

/// The request of another probe, which the server is known to answer, or else a connection. `None`
/// if the workload has a readiness probe.
fn new_handler(workload: &Workload, documents: &[Document]) -> Result<Option<Handler>, Refusal> {
    let container = workload.probed(documents, Some(PROBE));
    if container.get(PROBE).is_some() {
        return Ok(None);
    }

    let mut others =
        ["livenessProbe", "startupProbe"].into_iter().filter_map(|key| container.get(key));
    let Some(other) = others.find(|probe| !asks_no_server(*probe)) else {
        let port = served_port(workload, documents)?;
        return Ok(Some((CONNECT, Data::map([("port", u32::from(port).into())]))));
    };

    // All pods would leave at once when a database fails. No search has tried that.
    let path = other.get("httpGet").and_then(|request| peek(request, "path"));
    if path.is_some_and(|path| path.ends_with(SPRING_HEALTH)) {
        return Err(ASKS_DATABASES);
    }
    Ok(HANDLERS.into_iter().find_map(|kind| Some((kind, other.get(kind)?.data()))))
}

/// The port on which the main container gets the calls of its Service.
fn served_port(workload: &Workload, documents: &[Document]) -> Result<u16, Refusal> {
    let mut containers = workload.pod_list(documents, "containers");
    let starters = workload.pod_list(documents, "initContainers").into_iter();
    containers.extend(starters.filter(|init| peek(*init, "restartPolicy") == Some("Always")));
    let number = |port: Node<'_>| peek(port, "containerPort")?.parse::<u16>().ok();

    let resolve = |target: &String| {
        let mut ports = containers.iter().copied().flat_map(tcp_ports);
        let named = ports.find(|port| peek(*port, "name") == Some(target));
        target.parse().ok().or(named.and_then(number)).ok_or(UNKNOWN_NAME)
    };
    let ports: SortedSet<u16> = workload.targets.iter().map(resolve).collect::<Result<_, _>>()?;
    let port = *ports.first().ok_or(NO_SERVICE)?;
    if ports.len() > 1 {
        return Err(SEVERAL_PORTS);
    }

    // A proxy in the pod accepts connections also while the program behind it is down.
    let is_declared = tcp_ports(workload.container(documents)).any(|own| number(own) == Some(port));
    if is_declared || containers.len() == 1 { Ok(port) } else { Err(OTHER_CONTAINER) }
}

fn tcp_ports(container: Node<'_>) -> impl Iterator<Item = Node<'_>> {
    peek_all(container, "ports").filter(|port| is_tcp(*port))
}

/// Whether a port of a container or of a Service takes TCP connections.
pub(super) fn is_tcp(port: Node<'_>) -> bool {
    matches!(peek(port, "protocol"), None | Some("TCP"))
}

/// The items of a list, which does not count as read.
fn peek_all<'a>(node: Node<'a>, key: &'a str) -> impl Iterator<Item = Node<'a>> {
    node.entries().filter(move |(name, _)| *name == key).flat_map(|(_, list)| list.items())
}
