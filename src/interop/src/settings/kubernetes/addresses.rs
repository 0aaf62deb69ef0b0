//! The services that a workload's environment names as addresses.
//!
//! Values may hold passwords. They are only compared with the names of Services, never copied.

use std::collections::{BTreeMap, BTreeSet};

use hms_machine::protocol::Protocol;

use super::directory::{Directory, Workload};
use super::objects::{Object, may_share_namespace};
use super::protocols;
use crate::document::Node;

/// Words of a variable's name that make a bare name in its value an address.
const ADDRESS_WORDS: [&str; 8] =
    ["ADDR", "HOST", "URL", "URI", "ENDPOINT", "SERVER", "BROKER", "TARGET"];
/// Words of variables whose address gets no calls that a request waits for.
const OTHER_WORDS: [&str; 7] =
    ["OTEL_", "OTLP", "ZIPKIN", "JAEGER", "COLLECTOR", "STATSD", "NO_PROXY"];

/// The ConfigMaps by name.
pub(super) struct ConfigMaps<'a>(BTreeMap<&'a str, Vec<Object<'a>>>);

impl<'a> ConfigMaps<'a> {
    pub(super) fn new(objects: &[Object<'a>]) -> ConfigMaps<'a> {
        let mut maps: BTreeMap<&str, Vec<Object<'a>>> = BTreeMap::new();
        for object in objects.iter().filter(|object| object.is("", "ConfigMap")) {
            maps.entry(object.name).or_default().push(*object);
        }
        ConfigMaps(maps)
    }

    fn data(&self, reference: Node<'_>, namespace: Option<&str>) -> Option<Node<'a>> {
        let namesakes = self.0.get(reference.get("name")?.as_str()?)?;
        namesakes.iter().find(|map| may_share_namespace(map.namespace, namespace))?.node.get("data")
    }

    /// The services that the main container of a workload names, with the protocol in each address.
    pub(super) fn callees(
        &self,
        workload: &Workload,
        container: Node<'a>,
        directory: &Directory,
    ) -> BTreeSet<(String, Option<Protocol>)> {
        let namespace = workload.namespace.as_deref();
        let mut variables = Vec::new();
        for source in container.get("envFrom").into_iter().flat_map(Node::items) {
            let data = source.get("configMapRef").and_then(|map| self.data(map, namespace));
            variables.extend(data.into_iter().flat_map(Node::entries));
        }
        for variable in container.get("env").into_iter().flat_map(Node::items) {
            let referenced = || {
                let reference = variable.at(&["valueFrom", "configMapKeyRef"])?;
                self.data(reference, namespace)?.get(reference.get("key")?.as_str()?)
            };
            let name = variable.get("name").and_then(Node::as_str);
            variables.extend(name.zip(variable.get("value").or_else(referenced)));
        }
        let hosts =
            variables.iter().flat_map(|(name, value)| hosts(name, value.as_str().unwrap_or("")));
        let callee = |(scheme, host)| {
            Some((directory.resolve(host, namespace)?.to_owned(), protocols::of_scheme(scheme)))
        };
        hosts.filter_map(callee).collect()
    }
}

/// The schemes and host names in the value of a variable.
fn hosts<'a>(name: &str, value: &'a str) -> Vec<(&'a str, &'a str)> {
    let name = name.to_ascii_uppercase();
    if OTHER_WORDS.iter().any(|word| name.contains(word)) {
        return Vec::new();
    }
    let is_address = ADDRESS_WORDS.iter().any(|word| name.contains(word));
    let host_of = |word: &'a str| {
        let after_scheme = word.split_once("://").map(|(_, rest)| rest.trim_start_matches('/'));
        let authority = after_scheme.unwrap_or(word).split(['/', '?']).next()?;
        let address = authority.rsplit('@').next()?;
        let (host, port) = address.split_once(':').unwrap_or((address, ""));
        let has_port = port.parse::<u16>().is_ok() || port.starts_with("$(");
        let scheme = word.split_once("://").map_or("", |(scheme, _)| scheme);
        (is_address || after_scheme.is_some() || has_port || host.contains(".svc"))
            .then_some((scheme, host))
    };
    value.split([',', ';', ' ', '\n']).filter_map(host_of).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_found_in_addresses_and_not_in_other_values() {
        assert_eq!(
            hosts("DB", "jdbc:postgresql://cart:secret@db:5432/cart"),
            [("jdbc:postgresql", "db")]
        );
        assert_eq!(hosts("CART", "dns:///cart:7070"), [("dns", "cart")]);
        assert_eq!(hosts("PEERS", "a:1,b.shop.svc"), [("", "a"), ("", "b.shop.svc")]);
        assert_eq!(hosts("redis_host", "cache"), [("", "cache")]);
        assert!(hosts("DATABASE_NAME", "cart").is_empty());
        assert!(hosts("OTEL_EXPORTER_OTLP_ENDPOINT", "http://collector:4317").is_empty());
    }
}
