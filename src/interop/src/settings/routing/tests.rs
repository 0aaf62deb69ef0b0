//! What Istio, the Gateway API and Envoy must do alike.

use hms_machine::protocol::{ErrorStatus, Obstacle, Protocol};

use super::testing::*;
use crate::settings::{self, Call, DeclaredService, Scope, Setting, System, Value};
use crate::source::Source;

const SYSTEMS: [System; 3] = [System::Istio, System::GatewayApi, System::Envoy];
const SIDECARS: &str =
    "apiVersion: v1\nkind: Namespace\nmetadata: {name: shop, labels: {istio.io/rev: blue}}\n";
const VIRTUAL_SERVICE: &str = "apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: cart, namespace: shop}
spec:
  hosts: [cart]
  http:
  - route: [{destination: {host: cart}}]
";
const HTTP_ROUTE: &str = "apiVersion: gateway.networking.k8s.io/v1
kind: HTTPRoute
metadata: {name: cart, namespace: shop}
spec:
  parentRefs: [{kind: Service, name: cart}]
  rules:
  - backendRefs: [{name: cart, port: 7070}]
";
const ENVOY: &str = "static_resources: {clusters: [{name: cart}]}
virtual_hosts:
- routes:
  - match: {prefix: /}
    route: {cluster: cart}
";

fn files(system: System) -> Vec<Source> {
    match system {
        System::Istio => with_route(VIRTUAL_SERVICE),
        System::GatewayApi => with_route(HTTP_ROUTE),
        _ => vec![file("envoy.yaml", ENVOY)],
    }
}

fn with_route(text: &str) -> Vec<Source> {
    vec![shop(), file("k8s/route.yaml", text)]
}

fn edited_shop(old: &str, new: &str) -> Source {
    file("k8s/shop.yaml", &shop().text.replace(old, new))
}

fn cart(files: &[Source]) -> DeclaredService {
    settings::read(files)
        .unwrap()
        .services
        .into_iter()
        .find(|service| service.name == "cart")
        .unwrap()
}

fn retries(scope: &Scope) -> Vec<Setting> {
    changes(scope, &[("retry.attempts", Value::Integer(4)), ("retry.errors", ON)])
}

fn is_retried(system: System, files: &[Source], from: &str, name: &str) -> bool {
    let calls = cart_calls(from, &[name]);
    let settings = import(system, files, &calls);
    settings::value_in(&settings, &calls[0].scope(), "retry.errors") == Some(&ON)
}

#[test]
fn a_read_gets_a_route_that_no_write_takes_and_a_second_patch_edits_it() {
    for system in SYSTEMS {
        for names in
            [["GET /items", "POST /pay"], ["POST /v1.find", "POST /pay"], ["GET /a", "GET /pay"]]
        {
            let calls = cart_calls("web", &names);
            let scope = to_operation(None, names[0]);
            let trip = patch_calls(system, &files(system), &retries(&scope), &calls);
            assert_eq!(trip.export.applied, retries(&scope), "{system:?} {:?}", trip.rejected());
            let fragment = export(system, &[], &[], &retries(&scope), &calls);
            for files in [&trip.files, &fragment.files] {
                let retried = [names[0], names[1], "PUT /untraced"]
                    .map(|name| is_retried(system, files, "web", name));
                assert_eq!(retried, [true, false, false], "{files:?}");
            }
            let fewer = changes(&scope, &[("retry.attempts", Value::Integer(2))]);
            let again = patch_calls(system, &trip.files, &fewer, &calls);
            assert_eq!(again.changed_lines().lines().count(), 2, "{}", again.changed_lines());
        }
    }
}

#[test]
fn retries_of_a_service_with_only_reads_leave_untraced_writes_out() {
    for system in SYSTEMS {
        let calls = cart_calls("web", &["GET /items", "GET /items/{id}"]);
        let wanted = retries(&Scope::calls_to("cart"));
        let trip = patch_calls(system, &files(system), &wanted, &calls);
        assert_eq!(trip.export.applied, wanted);
        assert_eq!(trip.changed_lines().matches("GET").count(), 1);
        assert!(!is_retried(system, &trip.files, "web", "POST /items"));
    }
}

#[test]
fn a_read_that_no_route_can_tell_from_a_write_is_not_written() {
    for system in SYSTEMS {
        for names in [["look", "pay"], ["GET /items", "pay"], ["POST /{id}", "POST /pay"]] {
            let calls = cart_calls("web", &names);
            let wanted = retries(&to_operation(None, names[0]));
            let trip = patch_calls(system, &files(system), &wanted, &calls);
            assert!(trip.export.files.is_empty() && trip.rejected()[0].contains("`path`"));
            let all =
                patch_calls(system, &files(system), &retries(&Scope::calls_to("cart")), &calls);
            assert!(all.export.remarks.iter().any(|text| text.contains("pay, a write")));
        }
    }
}

#[test]
fn one_caller_can_retry_one_path_with_a_variable() {
    let names = ["POST /a+b/{id}", "POST /pay"];
    let calls = [cart_calls("web", &names), cart_calls("ads", &names)].concat();
    let wanted = retries(&to_operation(Some("ads"), names[0]));
    let trip = patch_calls(System::Istio, &with_route(SIDECARS), &wanted, &calls);
    assert_eq!(trip.export.applied, wanted);
    assert!(trip.changed_lines().contains(r#"regex: "/a\\+b/[^/]+""#));
}

#[test]
fn a_new_rule_takes_no_request_from_a_canary_and_changes_no_rewrite() {
    let canary = "  - {matches: [{headers: [{name: a, value: b}]}], backendRefs: [{name: ads}]}\n";
    let rewrite = ENVOY.replace("{cluster: cart}", "{cluster: cart, prefix_rewrite: /v2/}");
    for (system, text, read, reason) in [
        (System::GatewayApi, format!("{HTTP_ROUTE}{canary}"), "GET /a", "would take requests"),
        (System::Envoy, rewrite, "POST /v2/find", "rewrites the path"),
    ] {
        let calls = cart_calls("web", &[read, "POST /pay"]);
        let trip =
            patch_calls(system, &with_route(&text), &retries(&to_operation(None, read)), &calls);
        assert!(trip.export.files.is_empty() && trip.rejected()[0].contains(reason));
    }
}

#[test]
fn ports_images_addresses_and_options_show_the_protocol() {
    let unnamed = shop().text.replace("name: http, ", "");
    let http2 = ENVOY.replace("name: cart", "name: cart, http2_protocol_options: {}");
    for (text, protocol) in [
        (unnamed.replace("port: 7070", "name: http, appProtocol: grpc"), Some(Protocol::Grpc)),
        (unnamed.replace("port: 7070", "name: http-metrics}, {port: 3306"), Some(Protocol::Tcp)),
        (unnamed.replace("port: 7070", "name: http, port: 9092"), Some(Protocol::Http1)),
        (unnamed.replace("port: 7070", "name: http}, {name: grpc"), None),
        (unnamed.replace("name: server", "image: hub:5000/redis:7"), Some(Protocol::Tcp)),
        (unnamed.replace("name: server", "image: redis-commander"), None),
        (unnamed.replace("cart:7070", "mongodb+srv://cart"), Some(Protocol::Tcp)),
        (http2, Some(Protocol::Http2)),
    ] {
        assert_eq!(cart(&[file("a.yaml", &text)]).protocol, protocol, "{text}");
    }
}

#[test]
fn conditions_count_only_in_their_protocol() {
    for (port, condition, expected, note) in [
        ("http", "5xx", [true, false], "Istio"),
        ("http", "gateway-error", [false, true], "Istio"),
        ("http", "unavailable,internal", [false, false], "by internal"),
        ("grpc", "5xx", [false, false], "status 200"),
        ("grpc", "unavailable", [false, true], "Istio"),
        ("mysql", "5xx", [false, false], "plain TCP"),
    ] {
        let route =
            format!("{VIRTUAL_SERVICE}    retries: {{attempts: 1, retryOn: '{condition}'}}");
        let found = settings::read(&[edited_shop("http", port), file("r", &route)]).unwrap();
        let is_on = |key| stated(&found, &between("web", "cart"), key) == Some(ON);
        assert_eq!(
            ["retry.errors", "retry.unavailable"].map(is_on),
            expected,
            "{port} {condition}"
        );
        assert!(has_note(&found, note), "{:?}", found.notes);
    }
}

#[test]
fn grpc_gets_its_own_conditions_and_no_limit_of_connections() {
    let mut calls = cart_calls("web", &["/shop.Cart/Get"]);
    calls[0].wire.protocol = Some(Protocol::Grpc);
    calls[0].wire.error_status = Some(ErrorStatus::Internal);
    let mut wanted = retries(&Scope::calls_to("cart"));
    wanted.extend(changes(&Scope::ALL_CALLS, &[("connections.enabled", ON)]));
    for system in [System::Istio, System::Envoy] {
        let trip = patch_calls(system, &files(system), &wanted, &calls);
        let lines = trip.changed_lines();
        assert!(
            ["internal", "unavailable", "/shop.Cart/Get"].iter().all(|word| lines.contains(word))
        );
        assert!(!lines.contains("500") && !lines.contains("onnections"), "{lines}");
        assert!(trip.rejected()[0].contains(Obstacle::Multiplexed.cause()));
    }
}

#[test]
fn users_get_routes_only_through_a_gateway() {
    let exposed = edited_shop("spec: {selector", "spec: {type: NodePort, selector");
    let calls = [Call { operation: None, ..cart_calls("users", &[""]).remove(0) }];
    let wanted = retries(&between("users", "cart"));
    assert_eq!(cart(std::slice::from_ref(&exposed)).gateways, Some(0));
    for system in [System::Istio, System::GatewayApi] {
        for (shop, reason) in [(exposed.clone(), "no proxy"), (shop(), "no route of a gateway")] {
            let trip = export(system, &[], &[shop, file("n", SIDECARS)], &wanted, &calls);
            assert!(trip.export.files.is_empty() && trip.rejected()[0].contains(reason));
        }
    }
    let fragment = export(System::Istio, &[], &[], &wanted, &calls).changed_lines();
    assert!(fragment.contains("gateways:") && fragment.matches("VirtualService").count() == 1);
}

#[test]
fn a_gateway_has_the_pods_of_its_workload_or_its_autoscaler() {
    let route = VIRTUAL_SERVICE.replace("  http:", "  gateways: [edge/door]\n  http:");
    let gateway = "apiVersion: networking.istio.io/v1\nkind: Gateway\nmetadata: {name: door}\n\
        spec: {selector: {run: ads}}";
    let autoscaler = "apiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\n\
        spec: {scaleTargetRef: {name: istio-ingressgateway}, minReplicas: 3, maxReplicas: 5}";
    for (more, pods) in [("", None), (gateway, Some(2)), (autoscaler, Some(3))] {
        assert_eq!(cart(&with_route(&format!("{route}---\n{more}"))).gateways, pods);
    }
}

#[test]
fn under_kustomize_a_new_object_goes_into_a_listed_file() {
    let kustomization = file("./k8s/prod/kustomization.yaml", "resources: [../shop.yaml]");
    let files = [file("n.yaml", SIDECARS), shop(), kustomization];
    let changed = patch(System::Istio, &files, &retries(&Scope::calls_to("cart"))).export.files;
    assert_eq!(Vec::from_iter(changed.iter().map(|file| &file.name)), ["k8s/shop.yaml"]);
}

#[test]
fn checks_only_connect_if_all_of_them_do() {
    let envoy = |check: &str| {
        let cluster = format!("name: cart, health_checks: [{{tcp_health_check: {check}}}]");
        file("envoy.yaml", &ENVOY.replace("name: cart", &cluster))
    };
    let mixed = edited_shop("{grpc:", "{tcpSocket:");
    assert!(has_note(&settings::read(std::slice::from_ref(&mixed)).unwrap(), "`tcpSocket`"));
    let all = [edited_shop("grpc:", "tcpSocket:"), mixed, envoy("{}"), envoy("{receive: [a]}")];
    assert_eq!(all.map(|file| cart(&[file]).checks_only_connect), [true, false, true, false]);
}

#[test]
fn under_istio_an_http_route_retries_twice_and_no_timeout() {
    let text = format!(
        "{HTTP_ROUTE}    retry: {{}}\n    timeouts: {{backendRequest: 1s}}\n---\n{SIDECARS}"
    );
    let found = settings::read(&with_route(&text)).unwrap();
    let value = |key| stated(&found, &between("web", "cart"), key).unwrap();
    assert_eq!(["retry.attempts", "retry.timeouts"].map(value), [Value::Integer(3), OFF]);
    let once = changes(&Scope::calls_to("cart"), &[("retry.attempts", Value::Integer(1))]);
    let trip = patch(System::GatewayApi, &with_route(&text), &once);
    assert!(trip.changed_lines().contains("attempts: 0"));
}

#[test]
fn a_mesh_that_the_model_lacks_is_named_by_import_and_export() {
    let ambient = SIDECARS.replace("rev: blue", "dataplane-mode: ambient");
    let config = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: istio-blue}\n\
        data: {mesh: 'defaultHttpRetryPolicy: {attempts: 5}'}";
    for (text, word) in [(&*ambient, "without a waypoint"), (config, "defaultHttpRetryPolicy")] {
        let files = with_route(&format!("{VIRTUAL_SERVICE}---\n{text}"));
        assert!(has_note(&settings::read(&files).unwrap(), word));
        let trip = patch(System::Istio, &files, &retries(&Scope::calls_to("cart")));
        assert!(trip.export.remarks.iter().any(|remark| remark.contains(word)));
    }
}

#[test]
fn an_autoscaler_counts_the_requests_of_all_containers() {
    let request = "resources: {requests: {cpu: 200m}}";
    let two = format!("{{name: agent, {request}}}\n      - {request}");
    let autoscaler = "apiVersion: autoscaling/v2\nkind: HorizontalPodAutoscaler\n\
        spec: {scaleTargetRef: {kind: Deployment, name: cart}, maxReplicas: 5}";
    let files = [edited_shop("name: server", &two), file("hpa.yaml", autoscaler)];
    assert_eq!(cart(&files).cpu_request, Some(0.4));
}
