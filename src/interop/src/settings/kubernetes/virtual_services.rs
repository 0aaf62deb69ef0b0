//! The routes of Istio's VirtualServices with their delegates, and the pods that they lead to.
//!
//! Source: `mergeHTTPRoutes` in Istio's `pilot/pkg/model`.

use hms_machine::sorted::{SortedMap, SortedSet};

use super::directory::{Directory, Labels, read_labels, selects};
use super::objects::{Object, may_share_namespace};
use crate::document::Node;
use crate::error::BadInput;

pub(super) const ISTIO: &str = "networking.istio.io";
/// The most routes, since a delegate counts each time that it is named.
const ROUTES_MAX: usize = 200_000;

/// An item of `spec.http`.
#[derive(Clone, Copy)]
pub(in crate::settings) struct HttpRoute<'a> {
    pub(in crate::settings) node: Node<'a>,
    /// The VirtualService that it stands in.
    pub(in crate::settings) owner: Object<'a>,
    /// The VirtualService that has its hosts and gateways.
    pub(in crate::settings) root: Object<'a>,
    /// The route that delegates to it.
    pub(in crate::settings) parent: Option<Node<'a>>,
}

/// All routes, with those of a delegate in the place of the route that names it.
pub(in crate::settings) fn http_routes<'a>(
    objects: &[Object<'a>],
) -> Result<Vec<HttpRoute<'a>>, BadInput> {
    let all = || objects.iter().copied().filter(|object| object.is(ISTIO, "VirtualService"));
    let mut delegates: SortedMap<&str, Vec<Object<'a>>> = SortedMap::new();
    for object in all() {
        if object.node.list_at(&["spec", "hosts"])?.is_empty() {
            delegates.entry(object.name).or_default().push(object);
        }
    }
    let mut routes = Vec::new();
    let mut named = SortedSet::new();
    for root in all() {
        for node in root.node.list_at(&["spec", "http"])? {
            let text = |key| node.at(&["delegate", key]).and_then(Node::as_str);
            let namespace = text("namespace").or(root.namespace);
            let mut namesakes =
                text("name").and_then(|name| delegates.get(name)).into_iter().flatten();
            let Some(&owner) =
                namesakes.find(|delegate| may_share_namespace(delegate.namespace, namespace))
            else {
                routes.push(HttpRoute { node, owner: root, root, parent: None });
                continue;
            };
            named.insert((owner.file, owner.node.id()));
            for own in owner.node.list_at(&["spec", "http"])? {
                routes.push(HttpRoute { node: own, owner, root, parent: Some(node) });
            }
            if routes.len() > ROUTES_MAX {
                let cause = format!("delegates give more than {ROUTES_MAX} routes");
                return Err(node.error(cause, "import a part of the system"));
            }
        }
    }
    routes.retain(|route| !named.contains(&(route.root.file, route.root.node.id())));
    Ok(routes)
}

impl<'a> HttpRoute<'a> {
    /// The destinations that get requests. One of several gets none without a weight.
    pub(in crate::settings) fn destinations(&self) -> Result<Vec<Node<'a>>, BadInput> {
        let all = self.node.list_at(&["route"])?;
        let mut destinations = Vec::new();
        for target in &all {
            let weight = target.get("weight").and_then(Node::as_str);
            if all.len() == 1 || weight.is_some_and(|weight| weight != "0") {
                destinations.extend(target.get("destination"));
            }
        }
        Ok(destinations)
    }

    /// Whether only requests with some header or parameter take it, such as those of testers.
    fn is_exception(&self) -> bool {
        let asks = |each: Node<'_>| each.get("headers").or(each.get("queryParams")).is_some();
        let mut lists =
            self.parent.iter().chain([&self.node]).filter_map(|route| route.get("match"));
        lists.any(|list| list.items().next().is_some() && list.items().all(asks))
    }
}

/// Marks the workloads outside the subsets that get a service's requests. `is_routed` says whether
/// all its callers follow the routes.
pub(super) fn mark_idle(
    objects: &[Object<'_>],
    directory: &mut Directory,
    is_routed: impl Fn(&str) -> bool,
) -> Result<(), BadInput> {
    let service = |node: Node<'_>, namespace| {
        Some(directory.service_at(node.get("host")?.as_str()?, namespace))
    };
    let mut subsets = SortedMap::new();
    for rule in objects.iter().filter(|object| object.is(ISTIO, "DestinationRule")) {
        let host = rule.node.get("spec").and_then(|spec| service(spec, rule.namespace));
        for subset in rule.node.list_at(&["spec", "subsets"])? {
            if let Some(key) = host.clone().zip(subset.get("name").and_then(Node::as_str)) {
                subsets.entry(key).or_insert(read_labels(subset, &["labels"])?);
            }
        }
    }
    let mut selectors: SortedMap<String, SortedSet<Labels>> = SortedMap::new();
    for route in http_routes(objects)?.iter().filter(|route| !route.is_exception()) {
        for destination in route.destinations()? {
            let Some(name) = service(destination, route.owner.namespace) else { continue };
            let subset = destination.get("subset").and_then(Node::as_str);
            let labels = subset.and_then(|subset| subsets.get(&(name.clone(), subset)));
            selectors.entry(name).or_default().insert(labels.cloned().unwrap_or_default());
        }
    }
    for (name, selectors) in selectors.into_iter().filter(|(name, _)| is_routed(name)) {
        let Some(app) = directory.apps.get_mut(&name) else { continue };
        let is_selected =
            |labels: &Labels| selectors.iter().any(|selector| selects(selector, labels));
        // Otherwise a controller adds the labels, as Argo Rollouts does.
        if app.workloads.iter().any(|workload| is_selected(&workload.labels)) {
            for workload in &mut app.workloads {
                workload.is_idle = !is_selected(&workload.labels);
            }
        }
    }
    Ok(())
}
