//! How users reach services: through a gateway of some pods, or without a proxy of the mesh.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::addresses::hosts;
use super::directory::{Directory, Labels, read_labels, selects};
use super::objects::Object;
use super::virtual_services::{HttpRoute, ISTIO, http_routes};
use super::workloads;
use crate::document::{Document, Node};
use crate::error::BadInput;

const GATEWAY_API: &str = "gateway.networking.k8s.io";
/// The Deployment that `istioctl install` creates.
const DEFAULT_GATEWAY: &str = "istio-ingressgateway";

/// The routes of other ingresses, each with the keys from its `spec` to the name of a Service:
/// Traefik, Contour, OpenShift, Emissary, F5, APISIX and AWS. Their settings are not read.
const OTHER_ROUTES: [(&str, &[&str]); 7] = [
    ("IngressRoute", &["routes", "services", "name"]),
    ("HTTPProxy", &["routes", "services", "name"]),
    ("Route", &["to", "name"]),
    ("Mapping", &["service"]),
    ("VirtualServer", &["upstreams", "service"]),
    ("ApisixRoute", &["http", "backends", "serviceName"]),
    ("TargetGroupBinding", &["serviceRef", "name"]),
];

/// The way of users to a service. Of several, the greatest counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::settings) enum Entry {
    /// A LoadBalancer, a NodePort, or an Ingress outside the mesh.
    Direct,
    /// An Ingress whose controller calls the Service through a sidecar.
    Sidecar,
    /// A gateway, with the pods that it starts with if the files tell.
    Gateway(Option<u32>),
}

/// What routes and Services say about the ways to services.
#[derive(Debug, Default)]
pub(in crate::settings) struct Entries {
    pub(in crate::settings) by_service: SortedMap<String, Entry>,
    /// The services and wildcards whose calls in the mesh a VirtualService or an HTTPRoute routes.
    pub(super) mesh_hosts: SortedSet<String>,
    /// The services to which an Ingress or one of [`OTHER_ROUTES`] leads.
    pub(super) behind_ingress: SortedSet<String>,
}

fn list<'a>(node: Node<'a>, path: &[&str]) -> Vec<Node<'a>> {
    node.at(path).into_iter().flat_map(Node::items).collect()
}

fn text<'a>(node: Node<'a>, path: &[&str]) -> Option<&'a str> {
    node.at(path)?.as_str()
}

/// The class that chooses the controller of an Ingress.
pub(in crate::settings) fn ingress_class<'a>(ingress: &Object<'a>) -> Option<&'a str> {
    let annotation = ["metadata", "annotations", "kubernetes.io/ingress.class"];
    text(ingress.node, &["spec", "ingressClassName"]).or(text(ingress.node, &annotation))
}

/// The paths of an Ingress, each with the name of its Service.
pub(in crate::settings) fn ingress_backends<'a>(ingress: &Object<'a>) -> Vec<(&'a str, &'a str)> {
    let rules = list(ingress.node, &["spec", "rules"]);
    let paths = rules.into_iter().flat_map(|rule| list(rule, &["http", "paths"]));
    let backend = |owner: Node<'a>| {
        let backend = owner.get("backend").or(owner.get("defaultBackend"))?;
        let name = text(backend, &["service", "name"]).or(text(backend, &["serviceName"]))?;
        Some((text(owner, &["path"]).unwrap_or("/"), name))
    };
    paths.chain(ingress.node.get("spec")).filter_map(backend).collect()
}

impl Entries {
    pub(super) fn read(
        objects: &[Object<'_>],
        directory: &Directory,
        documents: &[Document],
    ) -> Result<Entries, BadInput> {
        let gateways = Gateways::read(objects, directory, documents)?;
        let mut entries = Entries::default();
        for (name, app) in &directory.apps {
            if app.hosts.iter().any(|host| host.is_exposed) {
                entries.add(name, Entry::Direct);
            }
        }
        for object in objects {
            if object.kind == "Ingress" {
                entries.add_ingress(object, directory, &gateways);
            } else if object.is(ISTIO, "VirtualService") {
                entries.add_mesh_hosts(object, directory);
            } else if object.is(GATEWAY_API, "HTTPRoute") || object.is(GATEWAY_API, "GRPCRoute") {
                entries.add_route(object, directory, &gateways);
            } else if let Some((_, path)) =
                OTHER_ROUTES.iter().find(|(kind, _)| *kind == object.kind)
            {
                entries.add_other_route(object, path, directory);
            }
        }
        for route in http_routes(objects)? {
            entries.add_http_route(&route, directory, &gateways);
        }
        // A Service may select the pods of several services.
        for host in directory
            .all_hosts()
            .filter(|host| host.apps.len() > 1 && !directory.has_pods(&host.name))
        {
            if let Some(entry) = entries.by_service.get(&host.name).copied() {
                host.apps.iter().for_each(|service| entries.add(service, entry));
            }
        }
        Ok(entries)
    }

    pub(in crate::settings) fn has_gateway(&self, service: &str) -> bool {
        matches!(self.by_service.get(service), Some(Entry::Gateway(_)))
    }

    fn add(&mut self, service: &str, entry: Entry) {
        let known = self.by_service.entry(service.to_owned()).or_insert(entry);
        *known = entry.max(*known);
    }

    fn add_ingress(&mut self, ingress: &Object<'_>, directory: &Directory, gateways: &Gateways) {
        let node = ingress.node;
        let annotation = |key| text(node, &["metadata", "annotations", key]);
        let entry = if ingress_class(ingress) == Some("istio") {
            Entry::Gateway(gateways.default)
        } else if annotation("nginx.ingress.kubernetes.io/service-upstream") == Some("true")
            && gateways.has_meshed_controller
        {
            Entry::Sidecar
        } else {
            Entry::Direct
        };
        for (_, host) in ingress_backends(ingress) {
            let service = directory.service_at(host, ingress.namespace);
            self.add(&service, entry);
            self.behind_ingress.insert(service);
        }
    }

    fn add_other_route(&mut self, route: &Object<'_>, path: &[&str], directory: &Directory) {
        let mut nodes = Vec::from_iter(route.node.get("spec"));
        for key in path {
            let parents = nodes.into_iter().flat_map(|node| node.items().chain([node]));
            nodes = parents.filter_map(|parent| parent.get(key)).collect();
        }
        for (_, host) in
            nodes.into_iter().filter_map(Node::as_str).flat_map(|address| hosts("host", address))
        {
            if let Some(service) = directory.resolve(host, route.namespace) {
                self.add(service, Entry::Direct);
                self.behind_ingress.insert(service.to_owned());
            }
        }
    }

    fn add_mesh_hosts(&mut self, own: &Object<'_>, directory: &Directory) {
        let texts = |key| list(own.node, &["spec", key]).into_iter().filter_map(Node::as_str);
        if texts("gateways").count() == 0 || texts("gateways").any(|name| name == "mesh") {
            self.mesh_hosts.extend(texts("hosts").map(|host| {
                if host.starts_with('*') {
                    host.to_owned()
                } else {
                    directory.service_at(host, own.namespace)
                }
            }));
        }
    }

    fn add_http_route(&mut self, route: &HttpRoute<'_>, directory: &Directory, all: &Gateways) {
        let texts =
            |key| list(route.root.node, &["spec", key]).into_iter().filter_map(Node::as_str);
        let pods = match texts("gateways").find(|name| *name != "mesh") {
            Some(name) => {
                let name = name.rsplit('/').next().unwrap_or(name);
                all.pods.get(name).copied().unwrap_or(all.default)
            }
            // A delegate that no route of the files names.
            None if texts("hosts").count() == 0 => all.default,
            None => return,
        };
        let targets = list(route.node, &["route"]).into_iter();
        for host in targets.filter_map(|target| text(target, &["destination", "host"])) {
            self.add(&directory.service_at(host, route.owner.namespace), Entry::Gateway(pods));
        }
    }

    fn add_route(&mut self, route: &Object<'_>, directory: &Directory, gateways: &Gateways) {
        let service = |reference: Node<'_>| {
            let namespace = text(reference, &["namespace"]).or(route.namespace);
            Some(directory.service_at(text(reference, &["name"])?, namespace))
        };
        let (services, others): (Vec<_>, Vec<_>) = list(route.node, &["spec", "parentRefs"])
            .into_iter()
            .partition(|parent| text(*parent, &["kind"]) == Some("Service"));
        self.mesh_hosts.extend(services.iter().copied().filter_map(service));
        if others.is_empty() && !services.is_empty() {
            return;
        }
        let pods =
            others.iter().find_map(|parent| *gateways.pods.get(text(*parent, &["name"])?)?);
        for rule in list(route.node, &["spec", "rules"]) {
            for backend in list(rule, &["backendRefs"]).into_iter().filter_map(service) {
                self.add(&backend, Entry::Gateway(pods));
            }
        }
    }
}

/// The pods of gateways.
struct Gateways {
    /// By the name of a Gateway.
    pods: SortedMap<String, Option<u32>>,
    /// Those of Istio's own ingress gateway.
    default: Option<u32>,
    /// Whether the controller of Ingresses has sidecars.
    has_meshed_controller: bool,
}

impl Gateways {
    fn read(
        objects: &[Object<'_>],
        directory: &Directory,
        documents: &[Document],
    ) -> Result<Gateways, BadInput> {
        // A gateway's Deployment is often generated, so that the files have only its autoscaler.
        let mut by_name = SortedMap::new();
        for scaler in objects.iter().filter(|object| object.kind == "HorizontalPodAutoscaler") {
            let least = workloads::replica_range(scaler.node).ok().map(|(least, _)| least);
            by_name.extend(text(scaler.node, &["spec", "scaleTargetRef", "name"]).zip(least));
        }
        let mut pods = SortedMap::new();
        let mut by_label: SortedMap<_, Vec<_>> = SortedMap::new();
        for workload in directory.apps.values().flat_map(|app| &app.workloads) {
            let replicas = workloads::read_replicas(workload, documents)?.max(1);
            by_name.insert(&workload.name, replicas);
            for label in &workload.labels {
                by_label.entry(label).or_default().push((&workload.labels, replicas));
                if label.0.ends_with("gateway-name") {
                    pods.insert(label.1.clone(), Some(replicas));
                }
            }
        }
        let default_labels = Labels::from([("istio".to_owned(), "ingressgateway".to_owned())]);
        let count = |selector: &Labels| {
            let candidates = selector.iter().next().and_then(|label| by_label.get(&label));
            let selected =
                candidates.into_iter().flatten().filter(|(labels, _)| selects(selector, labels));
            let named = by_name.get(DEFAULT_GATEWAY).filter(|_| *selector == default_labels);
            selected.map(|(_, replicas)| *replicas).reduce(u32::saturating_add).or(named.copied())
        };
        for gateway in objects.iter().filter(|object| object.kind == "Gateway") {
            let own = match text(gateway.node, &["spec", "gatewayClassName"]) {
                Some(class) => by_name.get(&*format!("{}-{class}", gateway.name)).copied(),
                None => count(&read_labels(gateway.node, &["spec", "selector"])?),
            };
            pods.entry(gateway.name.to_owned()).or_insert(own);
        }
        let has_meshed_controller = objects
            .iter()
            .any(|object| object.name.contains("ingress-nginx") && object.asks_for_sidecars());
        Ok(Gateways { pods, default: count(&default_labels), has_meshed_controller })
    }
}
