//! What a service speaks, as its ports, its image or its address show.
//!
//! Source: "Protocol Selection" in Istio's documentation, and the programs' default ports.

use hms_machine::protocol::Protocol;
use hms_machine::sorted::SortedMap;

use super::{Addresses, Directory};
use crate::document::{Document, Node};

/// Names of ports, images and schemes of programs that speak no HTTP.
const STORES: [&str; 20] = [
    "amqp",
    "amqps",
    "cassandra",
    "kafka",
    "mariadb",
    "memcache",
    "memcached",
    "mongo",
    "mongodb",
    "mssql",
    "mysql",
    "nats",
    "pgbouncer",
    "postgres",
    "postgresql",
    "rabbitmq",
    "redis",
    "rediss",
    "sqlserver",
    "valkey",
];
/// SQL Server, Oracle, MySQL, NATS, PostgreSQL, AMQP, Redis, Cassandra, Kafka, memcached, MongoDB.
const STORE_PORTS: [u32; 11] = [1433, 1521, 3306, 4222, 5432, 5672, 6379, 9042, 9092, 11211, 27017];
/// Words in the names of ports that get no calls of other services.
const SIDE_PORTS: [&str; 8] =
    ["admin", "debug", "exporter", "health", "management", "metrics", "monitoring", "prometheus"];

/// The protocol of each service: by its ports, else by its image, else by an address of it.
pub(super) fn read(
    addresses: &Addresses,
    directory: &Directory,
    documents: &[Document],
) -> SortedMap<String, Protocol> {
    let mut all = SortedMap::new();
    for (name, app) in &directory.apps {
        let ports = app.hosts.first().map(|host| &host.protocols).filter(|all| all.len() == 1);
        let container = app.workloads.first().map(|workload| workload.container(documents));
        let protocol = ports.and_then(|all| *all.first()?).or(container.and_then(of_image));
        all.extend(
            protocol
                .or(addresses.protocols.get(name).copied())
                .map(|protocol| (name.clone(), protocol)),
        );
    }
    all
}

/// The protocol in a port's `appProtocol`, or else at the start of its name.
fn declared(port: Node<'_>) -> String {
    let text = port.get("appProtocol").or(port.get("name")).and_then(Node::as_str);
    let text = text.unwrap_or("").to_ascii_lowercase().replace("grpc-web", "http2");
    text.trim_start_matches("kubernetes.io/").split('-').next().unwrap_or("").to_owned()
}

/// Only Istio takes a name such as `tcp-service` to rule out HTTP.
pub(super) fn of_port(port: Node<'_>, has_istio: bool) -> Option<Protocol> {
    let is_of_store = |key: &str| {
        port.get(key).is_some_and(|number| number.count().is_ok_and(|n| STORE_PORTS.contains(&n)))
    };
    let has_store_number = is_of_store("port") || is_of_store("targetPort");
    match &*declared(port) {
        // `helm create` names every port so. Kafka's number is also usual for HTTP.
        "http" if !has_istio && has_store_number && !may_be_http(port) => Some(Protocol::Tcp),
        "http" => Some(Protocol::Http1),
        "http2" | "h2c" => Some(Protocol::Http2),
        "grpc" => Some(Protocol::Grpc),
        "tcp" if !has_istio && has_vague_name(port) && !has_store_number => None,
        "tcp" | "udp" => Some(Protocol::Tcp),
        name => (STORES.contains(&name) || has_store_number).then_some(Protocol::Tcp),
    }
}

fn may_be_http(port: Node<'_>) -> bool {
    let mut numbers = ["port", "targetPort"].into_iter().filter_map(|key| port.get(key)?.as_str());
    port.get("appProtocol").is_some() || numbers.any(|number| number == "9092")
}

fn has_vague_name(port: Node<'_>) -> bool {
    let rest = port.get("name").and_then(Node::as_str).and_then(|name| name.strip_prefix("tcp-"));
    port.get("appProtocol").is_none() && rest.is_some_and(|rest| !STORES.contains(&rest))
}

/// Whether a sidecar passes the port's traffic on as bytes.
pub(super) fn is_opaque(port: Node<'_>) -> bool {
    of_port(port, true) == Some(Protocol::Tcp) || matches!(&*declared(port), "tls" | "https")
}

/// The ports that get calls.
pub(super) fn main_ports(ports: Vec<Node<'_>>) -> Vec<Node<'_>> {
    let is_main = |port: &Node<'_>| {
        let name = port.get("name").and_then(Node::as_str).unwrap_or("");
        !SIDE_PORTS.iter().any(|word| name.contains(word))
            && !name.split('-').any(|word| matches!(word, "prom" | "pprof" | "jmx" | "stats"))
    };
    if ports.iter().any(is_main) { ports.into_iter().filter(is_main).collect() } else { ports }
}

fn of_image(container: Node<'_>) -> Option<Protocol> {
    let name = container.get("image")?.as_str()?.rsplit('/').next()?.split([':', '@']).next()?;
    STORES.contains(&name).then_some(Protocol::Tcp)
}

/// By a scheme such as `jdbc:mysql`. `http` says nothing, since gRPC clients use it too.
pub(super) fn of_scheme(scheme: &str) -> Option<Protocol> {
    scheme.split([':', '+']).find_map(|word| match word {
        "grpc" | "dns" => Some(Protocol::Grpc),
        word => STORES.contains(&word).then_some(Protocol::Tcp),
    })
}
