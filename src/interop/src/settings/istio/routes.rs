//! Timeouts and retries in the HTTP routes of VirtualServices.

use std::sync::LazyLock;

use hms_machine::protocol::Protocol;
use hms_machine::sorted::{SortedMap, SortedSet};
use hms_settings::Part::VirtualService;

use super::GROUP;
use crate::document::{Data, Document, Id, Node};
use crate::error::BadInput;
use crate::note::{Note, NoteKind};
use crate::settings::Value;
use crate::settings::kubernetes::{Directory, HttpRoute, Labels, Object, http_routes, read_labels};
use crate::settings::routing::{
    Branch, Condition, Dialect, Fields, Known, Methods, Paths, Policy, Rule, Rules, choice, ignore,
    is_of_routes, millis, note, retry_on, select,
};

/// What a route of a delegate takes from the route that names it, unless it has its own.
const INHERITED: [&str; 2] = ["timeout", "retries"];
const DIALECT: Dialect = Dialect::Kubernetes;
static DEADLINE: Fields =
    LazyLock::new(|| select(VirtualService, |field| field.path[0] != "retries"));
static RETRY_TIMES: Fields =
    LazyLock::new(|| select(VirtualService, |field| field.path[0] == "retries"));
pub(in crate::settings) const DEFAULT_RETRY_ON: &str =
    "connect-failure,refused-stream,unavailable,cancelled";

/// A route that states nothing.
pub(in crate::settings) fn defaults() -> Policy {
    let conditions =
        retry_on::KEYS.into_iter().zip([true, false, false, false, false].map(Value::Switch));
    Policy::of(conditions.chain([
        ("retry.enabled", Value::Switch(true)),
        ("retry.attempts", Value::Integer(3)),
        ("retry.pause", millis(25)),
        ("retry.pause_max", millis(250)),
        ("balancing.retry_target", choice("untried")),
    ]))
}

pub(super) fn read_rules(
    objects: &[Object<'_>],
    directory: &Directory,
    known: Known,
    notes: &mut Vec<Note>,
) -> Result<Rules, BadInput> {
    let mut rules = Rules::new(defaults(), known);
    for route in http_routes(objects)? {
        let mut callees = SortedSet::new();
        for destination in route.node.list_at(&["route"])? {
            if let Some(host) = destination.find(&["destination", "host"])? {
                callees.insert(directory.service_at(host.text()?, route.owner.namespace));
            }
        }
        if route.node.get("delegate").is_some() {
            notes.push(ignore("a route whose delegate is not among the files", route.node));
        }
        if route.destinations()?.len() > 1 {
            let text = "the weights of a route: all replicas that it leads to get equal shares";
            notes.push(note(NoteKind::Ignored, text, route.node));
        }
        let rule = read_rule(&route, rules.protocol(&callees), directory, notes)?;
        rules.add(callees, &rule);
    }
    Ok(rules)
}

/// The route that states a key: this one, or else the one that delegates to it.
fn stating<'a>(route: Node<'a>, parent: Option<Node<'a>>, key: &str) -> Node<'a> {
    parent.filter(|parent| parent.get(key).is_some() && route.get(key).is_none()).unwrap_or(route)
}

fn read_rule(
    route: &HttpRoute<'_>,
    protocol: Option<Protocol>,
    directory: &Directory,
    notes: &mut Vec<Note>,
) -> Result<Rule, BadInput> {
    let HttpRoute { node, owner, root, parent } = *route;
    let gateways = root.node.list_at(&["spec", "gateways"])?;
    // A delegate that no route of the files names is nearly always one of a gateway.
    let is_orphan = root.node.list_at(&["spec", "hosts"])?.is_empty();
    let outer = parent.map_or(Ok(Vec::new()), |parent| parent.list_at(&["match"]))?;
    let own = node.list_at(&["match"])?;
    let (outer, matches) = if own.is_empty() { (Vec::new(), outer) } else { (outer, own) };
    let mut bound = if matches.is_empty() { bindings(&gateways) } else { Bindings::default() };
    for condition in &matches {
        let own = stating(*condition, outer.first().copied(), "gateways").list_at(&["gateways"])?;
        let of_match = bindings(if own.is_empty() { &gateways } else { &own });
        bound.at_gateway |= of_match.at_gateway;
        bound.in_mesh |= of_match.in_mesh;
    }
    let callers = callers(&matches, directory)?.or(callers(&outer, directory)?);
    let rewrite = stating(node, parent, "rewrite").get("rewrite");
    let is_rewritten =
        rewrite.into_iter().flat_map(Node::entries).any(|(key, _)| key != "authority");
    let all = Condition { is_rewritten, ..Condition::default() };
    let all = match outer[..] {
        [] => all,
        [only] => read_match(only, all, callers.is_some()),
        _ => Condition { paths: Paths::Unknown, ..all },
    };
    let condition = |node: &Node<'_>| read_match(*node, all.clone(), callers.is_some());
    let mut conditions = Vec::from_iter(matches.iter().map(condition));
    if matches.is_empty() {
        conditions.push(all);
    }
    let inherited = |parent: Node<'_>| {
        INHERITED.into_iter().filter_map(|key| Some((key, parent.get(key)?.data()))).collect()
    };
    Ok(Rule {
        file: owner.file,
        id: node.id(),
        list: owner.node.at(&["spec", "http"]).expect("the route is in this list").id(),
        place: node.place(),
        at_gateway: is_orphan || (bound.at_gateway && !(bound.in_mesh && callers.is_some())),
        in_mesh: !is_orphan && bound.in_mesh,
        conditions,
        protocol,
        callers,
        policy: read(node, parent, protocol, notes)?,
        inherited: parent.map(inherited),
    })
}

/// The lists of routes that a gateway joins with others for the same host. It tries their catch-all
/// routes last (`CombineVHostRoutes`), so a narrower copy would overtake the other lists.
pub(super) fn joined_lists(objects: &[Object<'_>]) -> Result<SortedSet<(usize, Id)>, BadInput> {
    let mut by_host: SortedMap<_, SortedSet<_>> = SortedMap::new();
    for object in objects.iter().filter(|object| object.is(GROUP, "VirtualService")) {
        let Some(list) = object.node.at(&["spec", "http"]) else { continue };
        if bindings(&object.node.list_at(&["spec", "gateways"])?).at_gateway {
            for host in object.node.list_at(&["spec", "hosts"])? {
                by_host.entry(host.text()?).or_default().insert((object.file, list.id()));
            }
        }
    }
    Ok(by_host.into_values().filter(|lists| lists.len() > 1).flatten().collect())
}

/// The lists of routes whose weights a Rollout of Argo sets. The Rollout fails its
/// validation at a further route, or else leaves that route out of the canary.
pub(super) fn canary_lists(objects: &[Object<'_>]) -> SortedSet<(usize, Id)> {
    let mut names = SortedSet::new();
    for rollout in objects.iter().filter(|object| object.is("argoproj.io", "Rollout")) {
        let path = ["spec", "strategy", "canary", "trafficRouting", "istio"];
        let Some(istio) = rollout.node.at(&path) else { continue };
        let several = istio.get("virtualServices").into_iter().flat_map(Node::items);
        for reference in several.chain(istio.get("virtualService")) {
            names.extend(reference.get("name").and_then(Node::as_str));
        }
    }
    // A reference may end with a namespace.
    let is_named = |object: &&Object<'_>| {
        names.iter().any(|name| *name == object.name || name.split('.').next() == Some(object.name))
    };
    let named = objects.iter().filter(|object| object.is(GROUP, "VirtualService")).filter(is_named);
    named
        .filter_map(|object| Some((object.file, object.node.at(&["spec", "http"])?.id())))
        .collect()
}

/// Where a route applies.
#[derive(Default)]
struct Bindings {
    at_gateway: bool,
    in_mesh: bool,
}

/// Reads a list of `gateways`. The name `mesh`, or an empty list, stands for the sidecars.
fn bindings(gateways: &[Node<'_>]) -> Bindings {
    let is_mesh = |gateway: &Node<'_>| gateway.as_str() == Some("mesh");
    Bindings {
        at_gateway: !gateways.iter().all(is_mesh),
        in_mesh: gateways.is_empty() || gateways.iter().any(is_mesh),
    }
}

/// Adds what a match asks for to a condition. `has_callers`: its labels select whole services.
fn read_match(node: Node<'_>, mut condition: Condition, has_callers: bool) -> Condition {
    node.mark_all();
    for (key, value) in node.entries() {
        let text = |kind| value.get(kind).and_then(Node::as_str);
        match key {
            "method" => condition.methods = Methods::parse(text("exact").or(text("regex"))),
            "uri" => {
                condition.paths = (text("exact").map(Paths::exact))
                    .or(text("prefix").map(Paths::prefix))
                    .or(text("regex").map(Paths::regex))
                    .unwrap_or(Paths::Unknown);
            }
            "sourceLabels" if has_callers => {}
            "name" | "gateways" | "ignoreUriCase" | "statPrefix" => {}
            _ => condition.has_more = true,
        }
    }
    condition
}

/// The services that the conditions of a route select, if each selects whole services.
fn callers(matches: &[Node<'_>], directory: &Directory) -> Result<Option<Vec<String>>, BadInput> {
    let mut callers = SortedSet::new();
    for condition in matches {
        let labels = read_labels(*condition, &["sourceLabels"])?;
        // Without manifests, the label `app` is the name of a service.
        let by_name = || {
            let name = labels.get("app").filter(|_| labels.len() == 1)?;
            Some(vec![directory.find(name).unwrap_or(name).to_owned()])
        };
        match directory.selected(&labels).or_else(by_name) {
            Some(services) => callers.extend(services),
            None => return Ok(None),
        }
    }
    Ok((!matches.is_empty()).then(|| callers.into_iter().collect()))
}

fn conditions(route: Node<'_>) -> Result<Vec<String>, BadInput> {
    let stated =
        route.find(VirtualService.field("retry.errors").path)?.map(Node::text).transpose()?;
    Ok(retry_on::split(stated.filter(|text| !text.is_empty()).unwrap_or(DEFAULT_RETRY_ON)))
}

fn read<'a>(
    route: Node<'a>,
    parent: Option<Node<'a>>,
    protocol: Option<Protocol>,
    notes: &mut Vec<Note>,
) -> Result<Policy, BadInput> {
    let mut policy = defaults();
    policy.set(retry_on::UNAVAILABLE, Value::Switch(protocol == Some(Protocol::Grpc)));
    DIALECT.read(stating(route, parent, "timeout"), &DEADLINE, &mut policy, notes)?;
    for key in ["fault", "mirror", "mirrors"] {
        let text = format!("`{key}` of a route is not modelled");
        notes.extend(stating(route, parent, key).get(key).map(|value| ignore(text, value)));
    }
    let route = stating(route, parent, "retries");
    let Some(retries) = route.get("retries") else { return Ok(policy) };
    // A policy that states no attempts switches retries off.
    let attempts = retries.mapping()?.get("attempts");
    let count = attempts.map_or(Ok(0), Node::count)?;
    let at = attempts.unwrap_or(retries);
    policy.state("retry.attempts", Value::Integer(count.saturating_add(1)), at, notes);
    if count == 0 {
        if retries.entries().any(|(key, _)| key != "attempts") {
            let text = "the rest of a retry policy without attempts, which Istio rejects";
            notes.push(ignore(text, retries));
        }
        policy.derive_time("timeout", "deadline", 1);
        return Ok(policy);
    }
    DIALECT.read(route, &RETRY_TIMES, &mut policy, notes)?;
    policy.derive_time("retry.pause_max", "retry.pause", 10);
    if let Some(at) = retries.get("retryOn") {
        retry_on::read(&conditions(route)?, protocol, at, &mut policy, notes);
    }
    if let Some(ignores) = retries.get("retryIgnorePreviousHosts")
        && !ignores.switch()?
    {
        policy.state("balancing.retry_target", choice("any"), ignores, notes);
    }
    Ok(policy)
}

/// Writes changes into the route of a rule, or into a copy of it. What the route inherits becomes
/// its own where it changes, since other routes inherit it too.
pub(super) fn write(
    document: &mut Document,
    route: Id,
    rule: &Rule,
    changes: &Policy,
) -> Result<(), BadInput> {
    let mut inherited = rule.inherited.clone().unwrap_or_default();
    inherited.retain(|(key, _)| document.node(route).get(key).is_none());
    for (key, data) in &inherited {
        document.set(route, &[key], data.clone());
    }
    write_own(document, route, rule.protocol, changes)?;
    for (key, data) in inherited {
        if document.node(route).get(key).map(Node::data) == Some(data) {
            document.remove(route, &[key]);
        }
    }
    Ok(())
}

fn write_own(
    document: &mut Document,
    route: Id,
    protocol: Option<Protocol>,
    changes: &Policy,
) -> Result<(), BadInput> {
    let current = read(document.node(route), None, protocol, &mut Vec::new())?;
    let mut target = current.with(changes);
    if target.retries() == 0 {
        // Istio rejects any other key in such a policy, so the route's timeout stands for both.
        let times = if current.retries() == 0 { changes } else { &target };
        let shortest = [times.time("timeout"), times.time("deadline")].into_iter().flatten().min();
        if let Some(shortest) = shortest {
            target.set("deadline", Value::Duration(shortest));
        }
        if current.retries() > 0 {
            document.set(route, &["retries"], Data::map([("attempts", 0.into())]));
        }
    } else if !target.only(|key| is_of_routes(key) && key != "deadline").holds_in(&current) {
        if target.retries() != current.retries() || document.node(route).get("retries").is_none() {
            document.set(route, VirtualService.field("retry.attempts").path, target.retries());
        }
        let stated = read(document.node(route), None, protocol, &mut Vec::new())?;
        DIALECT.write(document, route, &RETRY_TIMES, &stated, &target);
        let old = conditions(document.node(route))?;
        let mut new = retry_on::rewrite(&old, &target, protocol);
        if new != old {
            // The default's conditions for gRPC stay wherever the callee may speak it.
            let is_default =
                document.node(route).at(VirtualService.field("retry.errors").path).is_none();
            if is_default && protocol == Some(Protocol::Http1) {
                new.retain(|name| name != "unavailable" && name != "cancelled");
            }
            document.set(route, VirtualService.field("retry.errors").path, new.join(","));
        }
    }
    DIALECT.write(document, route, &DEADLINE, &current, &target);
    Ok(())
}

/// The conditions of a route apart from its callers.
pub(super) fn request_conditions(route: Node<'_>) -> Vec<Data> {
    let without_callers = |condition: Node<'_>| {
        let entries = condition.entries().filter(|(key, _)| *key != "sourceLabels");
        Data::map(entries.map(|(key, value)| (key, value.data())))
    };
    route.get("match").into_iter().flat_map(Node::items).map(without_callers).collect()
}

pub(super) fn selects_pods(route: Node<'_>) -> bool {
    route
        .get("match")
        .into_iter()
        .flat_map(Node::items)
        .any(|each| each.get("sourceLabels").is_some())
}

/// Puts a copy of a route before it that takes only the calls of pods with these labels.
pub(super) fn copy_for(document: &mut Document, rule: &Rule, caller: &str, labels: &Labels) -> Id {
    let labels = Data::map(labels.iter().map(|(key, value)| (&**key, value.as_str().into())));
    let route = document.node(rule.id);
    let mut entries = Vec::new();
    if let Some(name) = route.get("name").and_then(Node::as_str) {
        entries.push(("name", format!("{name}-from-{caller}").into()));
    }
    let mut conditions = request_conditions(route);
    if conditions.is_empty() {
        conditions.push(Data::map([]));
    }
    for condition in &mut conditions {
        if let Data::Map(entries) = condition {
            entries.push(("sourceLabels".to_owned(), labels.clone()));
        }
    }
    entries.push(("match", Data::List(conditions)));
    let rest = route.entries().filter(|(key, _)| !matches!(*key, "name" | "match"));
    entries.extend(rest.map(|(key, value)| (key, value.data())));
    let copy = Data::map(entries);
    document.insert_before(rule.list, rule.id, copy)
}

/// Adds the route of a branch, for the pods with these labels.
pub(super) fn copy_branch(document: &mut Document, branch: &Branch<'_>, labels: &Labels) -> Id {
    branch.copy(document, "match", |document, condition, narrowed| {
        if let Some(method) = &narrowed.method {
            document.set(condition, &["method"], Data::map([("exact", method.as_str().into())]));
        }
        if let Some(path) = &narrowed.path {
            let (kind, text) =
                path.literal().map_or(("regex", path.regex()), |literal| ("exact", literal));
            document.set(condition, &["uri"], Data::map([(kind, text.into())]));
        }
        for (key, value) in labels {
            document.set(condition, &["sourceLabels", key], value.as_str());
        }
    })
}
