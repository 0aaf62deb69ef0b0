//! A patch of any mesh changes nothing but what it is asked to.
//!
//! The oracle follows Istio's own rules, and shares only the YAML parser with the export.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use serde_json::{Map, Value as Json, json};

use crate::document::{Document, Node};
use crate::settings::routing::testing::*;
use crate::settings::{Scope, Setting, System};
use crate::source::Source;

const HOST: &str = "cart.shop.svc.cluster.local";
const ROOT: &str = "istio-system";
/// The namespace and the label of each proxy. The last one is the gateway.
const PROXIES: [(&str, &str); 3] = [("shop", "web"), ("far", "ads"), (ROOT, "door")];

/// A mapping with one alternative of each of these entries.
fn mapping(entries: &[&'static [&'static str]]) -> impl Strategy<Value = String> + use<> {
    let chosen = Vec::from_iter(entries.iter().map(|alternatives| select(*alternatives)));
    chosen.prop_map(|parts| {
        Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join(", ")
    })
}

fn traffic_policy() -> impl Strategy<Value = String> {
    let policy = mapping(&[
        &["", "tls: {mode: DISABLE}", "tls: {mode: SIMPLE}"],
        &[
            "",
            "loadBalancer: {consistentHash: {useSourceIp: true}}",
            "loadBalancer: {simple: RANDOM, warmupDurationSecs: 9s}",
        ],
        &["", "", "outlierDetection: {interval: 4s}"],
        &["", "connectionPool: {tcp: {maxConnections: 7, idleTimeout: 3s}}"],
        &["", "", "portLevelSettings: [{port: {number: 7070}, tls: {mode: MUTUAL}}]"],
    ]);
    let stated = policy.prop_map(|policy| format!(", trafficPolicy: {{{policy}}}"));
    prop_oneof![1 => Just(String::new()), 3 => stated]
}

/// The kind, the namespace and the `spec` of an object.
type Object = (&'static str, &'static str, String);

fn destination_rule() -> impl Strategy<Value = Object> {
    let head = mapping(&[
        &[
            "host: cart.shop.svc.cluster.local",
            "host: '*.local'",
            "host: '*.shop.svc.cluster.local'",
            "host: '*.far.svc.cluster.local'",
        ],
        &["", "", "", "exportTo: ['.']", "exportTo: [far]"],
    ]);
    let namespace = select(&["shop", "shop", "far", ROOT]);
    (namespace, head, traffic_policy(), select(&["a", "b"]), traffic_policy()).prop_map(
        |(namespace, head, policy, subset, subset_policy)| {
            let spec = format!("{head}{policy}, subsets: [{{name: {subset}{subset_policy}}}]");
            ("DestinationRule", namespace, spec)
        },
    )
}

fn virtual_service(heads: &'static [&'static str]) -> impl Strategy<Value = Object> {
    let route = mapping(&[
        &[
            "",
            "",
            "match: [{uri: {prefix: /items}}, {uri: {exact: /pay}}]",
            "match: [{headers: {beta: {exact: x}}}]",
            "match: [{method: {exact: POST}}]",
            "match: [{sourceLabels: {run: ads}}]",
        ],
        &[
            "route: [{destination: {host: cart}}]",
            "route: [{destination: {host: cart, subset: a}, weight: 9}, \
             {destination: {host: cart, subset: b}, weight: 1}]",
            "route: [{destination: {host: web}}]",
        ],
        &["", "rewrite: {uri: /v2}", "headers: {request: {set: {a: b}}}"],
        &["", "", "timeout: 4s", "retries: {attempts: 1}"],
    ]);
    (select(heads), vec(route, 1..4)).prop_map(|(head, routes)| {
        ("VirtualService", "shop", format!("{head}, http: [{{{}}}]", routes.join("}, {")))
    })
}

fn manifests() -> impl Strategy<Value = Vec<Source>> {
    let inside = virtual_service(&["hosts: [cart]", "hosts: [cart]", "hosts: ['*.local']"]);
    let outside = virtual_service(&["hosts: [example.com], gateways: [door]"]);
    (vec(destination_rule(), 0..4), vec(inside, 0..2), vec(outside, 1..3)).prop_map(|all| {
        let text = |(index, (kind, namespace, spec))| {
            format!(
                "---\napiVersion: networking.istio.io/v1\nkind: {kind}\n\
                 metadata: {{name: r{index}, namespace: {namespace}}}\nspec: {{{spec}}}\n"
            )
        };
        let mesh: String =
            [all.0, all.1, all.2].concat().into_iter().enumerate().map(text).collect();
        let workloads = shop().text.replace("ads, namespace: shop", "ads, namespace: far");
        vec![file("shop.yaml", &workloads), file("mesh.yaml", &mesh)]
    })
}

fn wanted() -> impl Strategy<Value = Vec<Setting>> {
    let scopes = vec![
        Scope::calls_to("cart"),
        between("ads", "cart"),
        to_operation(None, "GET /items/{id}"),
        to_operation(None, "POST /items/find"),
        to_operation(Some("web"), "GET /items/{id}"),
    ];
    let of_route = (select(scopes), select(route_catalog()));
    (vec(of_route, 1..4), select(callee_catalog())).prop_map(|(mut all, of_callee)| {
        all.push((Scope::calls_to("cart"), of_callee));
        all.iter().flat_map(|(scope, values)| changes(scope, values)).collect()
    })
}

fn to_json(node: Node<'_>) -> Json {
    match node.as_str() {
        Some(text) => text.into(),
        None if node.is_list() => node.items().map(to_json).collect(),
        None => node.entries().map(|(key, value)| (key, to_json(value))).collect(),
    }
}

fn items(list: &Json) -> &[Json] {
    list.as_array().map_or(&[], Vec::as_slice)
}

/// How closely a host matches `cart`, if it does.
fn closeness(host: &Json) -> Option<usize> {
    match host.as_str()?.strip_prefix('*') {
        Some(suffix) => HOST.ends_with(suffix).then_some(suffix.len()),
        None => (host == "cart" || host == HOST).then_some(usize::MAX),
    }
}

/// The merged rules that a proxy uses: of its namespace, else the service's, else the root's.
fn rules_for<'a>(objects: &'a [Json], from: &str) -> Vec<&'a Json> {
    for (step, namespace) in [from, "shop", ROOT].into_iter().enumerate() {
        let here = objects.iter().filter(|object| object["metadata"]["namespace"] == namespace);
        let mut specs = Vec::from_iter(here.map(|object| &object["spec"]));
        specs.retain(|spec| match spec["exportTo"][0].as_str() {
            Some(".") => namespace == from,
            Some(other) => other == from,
            None => step > 0 || from != ROOT,
        });
        if let Some(best) = specs.iter().filter_map(|spec| closeness(&spec["host"])).max() {
            specs.retain(|spec| closeness(&spec["host"]) == Some(best));
            return specs;
        }
    }
    Vec::new()
}

/// The effective traffic policy of a subset and a port.
fn traffic(objects: &[Json], from: &str, subset: &str, port: &str) -> Json {
    let specs = rules_for(objects, from);
    let general = specs.iter().find_map(|spec| spec.get("trafficPolicy"));
    let subset = specs
        .iter()
        .flat_map(|spec| items(&spec["subsets"]))
        .find(|candidate| candidate["name"] == subset);
    let mut all = Map::new();
    for policy in general.into_iter().chain(subset.and_then(|subset| subset.get("trafficPolicy"))) {
        match items(&policy["portLevelSettings"])
            .iter()
            .find(|settings| settings["port"]["number"] == port)
        {
            Some(of_port) => all.clone_from(of_port.as_object().unwrap()),
            None => all.extend(policy.as_object().unwrap().clone()),
        }
    }
    all.insert("exists".to_owned(), subset.is_some().into());
    all.into()
}

fn fits(pattern: &Json, text: &str) -> bool {
    let Some((kind, pattern)) = pattern.as_object().and_then(|map| map.iter().next()) else {
        return true;
    };
    match (kind.as_str(), pattern.as_str().unwrap()) {
        ("exact", exact) => text == exact,
        ("prefix", prefix) => text.starts_with(prefix),
        (_, regex) => (text.strip_prefix(regex.strip_suffix("[^/]+").unwrap()))
            .is_some_and(|rest| !rest.is_empty() && !rest.contains('/')),
    }
}

/// The route of a request, with the part of the path that a rewrite replaces.
fn route(objects: &[Json], [label, method, path, beta]: [&str; 4]) -> Json {
    let specs = objects.iter().map(|object| &object["spec"]).filter(|spec| spec["http"].is_array());
    let (of_gateway, of_mesh): (Vec<_>, Vec<_>) =
        specs.partition(|spec| spec["gateways"].is_array());
    let mut routes = Vec::new();
    if label == "door" {
        // A gateway joins the VirtualServices of a host, and tries their catch-all routes last.
        for all in of_gateway.iter().map(|spec| items(&spec["http"])) {
            routes.extend(all.split_inclusive(|route| route["match"].is_null()).next().unwrap());
        }
        routes.sort_by_key(|route| route["match"].is_null());
    } else if let Some(spec) = of_mesh.iter().max_by_key(|spec| closeness(&spec["hosts"][0])) {
        routes.extend(items(&spec["http"]));
    } else {
        return json!({"route": [{"destination": {"host": "cart"}}]});
    }
    let takes = |condition: &&Json| {
        fits(&condition["uri"], path)
            && fits(&condition["method"], method)
            && fits(&condition["headers"]["beta"], beta)
            && condition.get("sourceLabels").is_none_or(|labels| labels["run"] == label)
    };
    for mut route in routes.into_iter().cloned() {
        let conditions = route.as_object_mut().unwrap().remove("match").unwrap_or(json!([{}]));
        if let Some(condition) = items(&conditions).iter().find(takes) {
            if let Some(rewrite) = route.get_mut("rewrite") {
                rewrite["of"] = condition["uri"].clone();
            }
            return route;
        }
    }
    json!({})
}

/// All that the changes must leave as it is, for each proxy and request.
fn observe(objects: &[Json], wanted: &[Setting]) -> Vec<String> {
    let changes = |start: &str| wanted.iter().any(|change| change.key.starts_with(start));
    let changes_all_operations = wanted.iter().any(|change| {
        matches!(change.scope, Scope::Calls { operation: None, .. })
            && ["retry.", "timeout", "deadline"].iter().any(|prefix| change.key.starts_with(prefix))
    });
    let fields = [
        ("/exists", false),
        ("/tls", false),
        ("/loadBalancer/consistentHash", false),
        ("/loadBalancer/warmupDurationSecs", false),
        ("/loadBalancer/simple", changes("balancing")),
        ("/connectionPool/tcp/idleTimeout", false),
        ("/connectionPool/tcp/maxConnections", changes("connections")),
        ("/outlierDetection", changes("outlier")),
    ];
    let mut seen = Vec::new();
    for (namespace, label) in PROXIES {
        for (subset, port) in
            ["", "a", "b"].into_iter().flat_map(|subset| [(subset, "7070"), (subset, "80")])
        {
            let policy = traffic(objects, namespace, subset, port);
            for (field, _) in fields.iter().filter(|(_, may_change)| !may_change) {
                seen.push(format!("{label} {subset}:{port} {field} {:?}", policy.pointer(field)));
            }
        }
        for path in ["/items/7", "/items/find", "/pay", "/other"] {
            for (method, beta) in [("GET", ""), ("GET", "x"), ("POST", ""), ("POST", "x")] {
                let mut route = route(objects, [label, method, path, beta]);
                if changes_all_operations || method == "GET" || path == "/items/find" {
                    route["retries"].take();
                    route["timeout"].take();
                    route.as_object_mut().unwrap().retain(|_, value| !value.is_null());
                }
                seen.push(format!("{label} {method} {path} {beta} {route}"));
            }
        }
    }
    seen
}

fn check_patches(cases: u32) {
    let config = Config {
        cases,
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..Config::default()
    };
    let names = ["GET /items/{id}", "POST /items/find", "POST /pay"];
    let calls = ["users", "web", "ads"].map(|from| cart_calls(from, &names)).concat();
    let patched = std::cell::Cell::new(0);
    let inputs = (manifests(), wanted(), any::<bool>());
    let outcome = TestRunner::new(config).run(&inputs, |(files, wanted, is_reversed)| {
        let baseline = import(System::Istio, &files, &calls);
        let trip = export(System::Istio, &baseline, &files, &wanted, &calls);
        patched.set(patched.get() + u32::from(!trip.export.files.is_empty()));
        prop_assert_eq!(&trip.files[0], &files[0]);
        let [before, after] = [&files, &trip.files].map(|files| {
            let mut objects = Vec::new();
            for file in &files[1..] {
                objects.extend(Document::parse(file).unwrap().roots().map(to_json));
            }
            // Files do not say which of their objects is the oldest.
            if is_reversed {
                objects.reverse();
            }
            observe(&objects, &wanted)
        });
        for (before, after) in before.iter().zip(&after) {
            prop_assert_eq!(before, after, "\n{}\n{}", files[1].text, trip.changed_lines());
        }
        Ok(())
    });
    outcome.unwrap_or_else(|error| panic!("{error}"));
    assert!(4 * patched.get() > 3 * cases, "only {} meshes were patched", patched.get());
}

#[test]
fn a_patch_keeps_tls_affinity_routing_and_unrelated_fields() {
    check_patches(30);
}

#[test]
#[ignore = "long"]
fn patches_of_many_meshes_keep_their_unrelated_fields() {
    check_patches(120);
}
