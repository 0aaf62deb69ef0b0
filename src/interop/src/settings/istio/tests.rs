use hms_machine::Duration;

use super::*;
use crate::settings::routing::testing::*;
use crate::settings::routing::{choice, millis};
use crate::settings::{self, Setting, Value};
use crate::source::Source;

const MESH: &str = "apiVersion: networking.istio.io/v1beta1
kind: VirtualService
metadata: {name: cart, namespace: shop}
spec:
  hosts: [cart.shop.svc.cluster.local]
  http:
  - name: admin
    match: [{uri: {prefix: /admin}}]
    route: [{destination: {host: cart, subset: new}}]
  # everything else
  - route: [{destination: {host: cart, subset: new}}]
    timeout: 1m30s
    retries:
      attempts: 1 # one is enough
      perTryTimeout: 2s
      retryOn: 5xx
---
apiVersion: networking.istio.io/v1beta1
kind: DestinationRule
metadata: {name: cart, namespace: shop}
spec:
  host: cart
  trafficPolicy:
    loadBalancer: {simple: RANDOM}
    outlierDetection: {interval: 1s}
  subsets:
  - name: new
    trafficPolicy:
      outlierDetection: {consecutive5xxErrors: 2}
---
apiVersion: networking.istio.io/v1beta1
kind: VirtualService
metadata: {name: web, namespace: shop}
spec:
  hosts: ['*']
  gateways: [public]
  http:
  - route: [{destination: {host: web}}]
";

fn files() -> Vec<Source> {
    vec![shop(), file("k8s/mesh.yaml", MESH)]
}

fn patched(changes: &[Setting]) -> Trip {
    patch(System::Istio, &files(), changes)
}

#[test]
fn a_call_gets_the_general_route_and_the_policy_of_its_subset() {
    let mistyped = MESH.replace("Errors: 2", "Errors: 2, consecutiveErors: 1");
    let found = settings::read(&[shop(), file("mesh.yaml", &mistyped)]).unwrap();
    for (key, value) in [
        ("deadline", Some(millis(90_000))),
        ("timeout", Some(millis(2_000))),
        ("retry.attempts", Some(Value::Integer(2))),
        ("retry.timeouts", Some(ON)),
        ("balancing.choice", Some(choice("random"))),
        ("outlier.consecutive", Some(Value::Integer(2))),
        ("outlier.interval", None),
    ] {
        assert_eq!(stated(&found, &between("web", "cart"), key), value, "{key}");
    }
    assert!(has_note(&found, "routes to cart differ") && has_note(&found, "consecutiveErors"));
    assert!(found.services.iter().all(|service| service.is_entry == (service.name == "web")));
    assert_eq!(settings::baseline(&found).extends, ["kubernetes", "istio"]);
}

#[test]
fn every_setting_of_a_search_comes_back_in_every_scope() {
    let for_callees = [Scope::ALL_CALLS, Scope::calls_to("cart"), Scope::calls_to("ads")];
    let for_callers = [between("ads", "cart"), between("web", "ads"), between("users", "web")];
    for scope in for_callees.iter().chain(&for_callers) {
        for values in route_catalog() {
            assert_exact(System::Istio, &files(), &changes(scope, &values));
        }
    }
    for scope in &for_callees {
        for values in callee_catalog() {
            assert_exact(System::Istio, &files(), &changes(scope, &values));
        }
    }
}

/// The files, with the policy of the general route in the route `admin` too.
fn files_with_like_routes() -> Vec<Source> {
    let policy = "    timeout: 90s\n    retries:\n      attempts: 1\n      \
                  perTryTimeout: 2s\n      retryOn: 5xx\n  # everything";
    vec![shop(), file("k8s/mesh.yaml", &MESH.replace("  # everything", policy))]
}

#[test]
fn a_change_goes_into_every_route_that_is_like_the_modelled_one() {
    let wanted = changes(&Scope::calls_to("cart"), &[("retry.attempts", Value::Integer(4))]);
    assert_eq!(
        patch(System::Istio, &files_with_like_routes(), &wanted).changed_lines(),
        "-      attempts: 1\n+      attempts: 3\n\
         -      attempts: 1 # one is enough\n+      attempts: 3 # one is enough\n"
    );
}

#[test]
fn a_route_with_a_policy_of_its_own_is_named_and_neither_edited_nor_copied() {
    let never = MESH.replace("  # everything", "    retries: {attempts: 0}\n  # everything");
    let at_gateway = never.replace("  hosts: [cart", "  gateways: [public]\n  hosts: [web");
    let at_gateway = at_gateway.replace("host: cart, subset: new", "host: web");
    let values = [("retry.attempts", Value::Integer(4)), ("deadline", millis(9_000))];
    for (text, scope, line) in [
        (&never, Scope::calls_to("cart"), 7),
        (&never, between("ads", "cart"), 7),
        (&at_gateway, between("users", "web"), 8),
    ] {
        let trip = patch(System::Istio, &[shop(), file("m.yaml", text)], &changes(&scope, &values));
        let after = &trip.files[1].text;
        let end = text.find("  # everything").unwrap();
        assert!(after.starts_with(&text[..end]) && after.contains("timeout: 9s"), "{after}");
        assert_eq!(after.matches("/admin").count(), 1);
        assert!(trip.export.remarks[0].starts_with(&format!("The route at m.yaml:{line} stays")));
    }
}

#[test]
fn a_subset_with_a_policy_of_its_own_stays_and_is_named() {
    let old = "  - {name: old, trafficPolicy: {loadBalancer: {simple: LEAST_REQUEST}}}\n";
    let text = MESH.replace("  subsets:\n", &format!("  subsets:\n{old}"));
    let wanted = changes(&Scope::calls_to("cart"), &[("balancing.choice", choice("round_robin"))]);
    let trip = patch(System::Istio, &[shop(), file("m.yaml", &text)], &wanted);
    assert_eq!(trip.files[1].text, text.replace("RANDOM", "ROUND_ROBIN"));
    assert!(trip.export.remarks[0].starts_with("The traffic policy at m.yaml:27 keeps"));
}

#[test]
fn session_affinity_stays() {
    let hash = "loadBalancer: {consistentHash: {useSourceIp: true}}";
    let of_rule = MESH.replace("loadBalancer: {simple: RANDOM}", hash);
    let of_subset = MESH.replace("outlierDetection: {consecutive5xxErrors: 2}", hash);
    let of_wildcard = of_rule.replace("  host: cart\n", "  host: '*.local'\n");
    for text in [of_rule, of_subset, of_wildcard] {
        for name in ["round_robin", "power_of_two"] {
            let wanted = changes(&Scope::calls_to("cart"), &[("balancing.choice", choice(name))]);
            let trip = patch(System::Istio, &[shop(), file("mesh.yaml", &text)], &wanted);
            assert!(trip.export.files.is_empty() && trip.export.applied.is_empty(), "{text}");
            assert!(trip.rejected()[0].contains("session affinity"));
        }
    }
}

#[test]
fn one_caller_gets_routes_of_its_own_once() {
    let timeout = |time| changes(&between("ads", "cart"), &[("timeout", millis(time))]);
    let first = patch(System::Istio, &files_with_like_routes(), &timeout(100));
    assert_eq!(first.changed_lines().matches("sourceLabels:\n+        run: ads\n").count(), 2);
    assert!(first.changed_lines().lines().all(|line| line.starts_with('+')));
    let second = patch(System::Istio, &first.files, &timeout(50));
    let replaced = "-      perTryTimeout: 100ms\n+      perTryTimeout: 50ms\n";
    assert_eq!(second.changed_lines(), replaced.repeat(2));
}

#[test]
fn missing_objects_go_into_a_new_file_with_the_timeout_that_is_to_be_retried() {
    let values = [("retry.timeouts", ON), ("retry.resets", ON), ("outlier.enabled", ON)];
    let trip = patched(&changes(&Scope::calls_to("ads"), &values));
    let head = |kind| {
        format!(
            "apiVersion: {GROUP}/v1beta1\nkind: {kind}\nmetadata:\n  name: ads\n  namespace: shop\n"
        )
    };
    let expected = format!(
        "{}spec:
  hosts:
  - ads
  http:
  - route:
    - destination:
        host: ads
    retries:
      attempts: 2
      perTryTimeout: 1s
      retryOn: connect-failure,refused-stream,reset
---
{}spec:
  host: ads
  trafficPolicy:
    loadBalancer:
      localityLbSetting:
        enabled: false
    outlierDetection:
      consecutive5xxErrors: 5
",
        head("VirtualService"),
        head("DestinationRule")
    );
    assert_eq!(trip.files[2], file("k8s/hms-istio.yaml", &expected));
}

#[test]
fn a_new_object_replaces_none_and_keeps_what_a_wildcard_gave() {
    let wildcard = "apiVersion: networking.istio.io/v1\nkind: DestinationRule\n\
        metadata: {name: ads, namespace: shop}\n\
        spec: {host: '*.local', \
        trafficPolicy: {tls: {mode: ISTIO_MUTUAL}, outlierDetection: {}}}\n";
    let wanted = changes(&Scope::calls_to("ads"), &[("balancing.choice", choice("random"))]);
    let added =
        patch(System::Istio, &[shop(), file("all.yaml", wildcard)], &wanted).changed_lines();
    assert!(added.contains("name: ads-hms") && added.contains("ISTIO_MUTUAL"), "{added}");
}

#[test]
fn without_retries_the_timeout_of_an_attempt_becomes_that_of_the_route() {
    let trip =
        patched(&changes(&Scope::calls_to("cart"), &[("retry.attempts", Value::Integer(1))]));
    assert!(
        trip.files[1]
            .text
            .contains("timeout: 2s\n    retries:\n      attempts: 0 # one is enough\n---")
    );
    let deadline = changes(&between("web", "cart"), &[("deadline", millis(2_000))]);
    assert!(trip.export.applied.contains(&deadline[0]));
}

#[test]
fn the_rounded_values_are_those_that_apply() {
    let values = |time, share| {
        [("timeout", time), ("outlier.enabled", ON), ("outlier.ejected_share", Value::Real(share))]
    };
    let exact = values(Value::Duration(Duration::from_micros(123_456)), 0.333);
    let applied = patched(&changes(&Scope::calls_to("ads"), &exact)).export.applied;
    for rounded in changes(&Scope::calls_to("ads"), &values(millis(123), 0.33)) {
        let value = settings::value_in(&applied, &between("web", "ads"), &rounded.key);
        assert_eq!(value, Some(&rounded.value));
    }
}

#[test]
fn what_istio_cannot_say_is_named() {
    let mut wanted = changes(&Scope::ALL_CALLS, &[("breaker.open", millis(250))]);
    wanted.extend(changes(&between("web", "cart"), &[("outlier.consecutive", Value::Integer(9))]));
    wanted.extend(changes(&between("cart", "web"), &[("timeout", millis(50))]));
    let trip = patched(&wanted);
    assert_eq!(
        trip.rejected(),
        [
            "breaker.open: Istio has no such setting",
            "outlier.consecutive: it cannot differ between the callers of a service",
            "timeout: the scenario has no such call",
        ]
    );
    assert!(trip.export.files.is_empty() && trip.export.applied.is_empty());
}

#[test]
fn a_service_without_http_gets_no_route_and_no_change_claims_it() {
    let tcp = shop().text.replace("ads}, ports: [{name: http", "ads}, ports: [{name: tcp-redis");
    let mut wanted = changes(&Scope::ALL_CALLS, &[("deadline", millis(500))]);
    wanted.extend(changes(&Scope::calls_to("ads"), &[("deadline", millis(100))]));
    let trip = patch(System::Istio, &[file("a.yaml", &tcp), file("b.yaml", MESH)], &wanted);
    assert!(trip.rejected().len() == 1 && trip.rejected()[0].contains("plain TCP"));
}

#[test]
fn replicas_change_together_with_the_mesh() {
    let wanted = changes(&Scope::Service("ads".to_owned()), &[("replicas", Value::Integer(3))]);
    assert_eq!(
        patched(&wanted).changed_lines(),
        "-  replicas: 2 # of ads\n+  replicas: 3 # of ads\n"
    );
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn real_meshes_come_back_from_a_patch() {
    let calls: [&[_]; 3] = [
        &[(None, "frontend"), (Some("frontend"), "cartservice")],
        &[(None, "productpage"), (Some("productpage"), "reviews"), (Some("reviews"), "ratings")],
        &[(Some("preference"), "recommendation")],
    ];
    for (folder, calls) in
        ["k8s-online-boutique", "istio-bookinfo", "istio-tutorial"].iter().zip(calls)
    {
        let files = real_files(&[folder]);
        assert_eq!(patch_real(System::Istio, &files, calls).rejected(), [""; 0], "{folder}");
    }
}

fn rule(metadata: &str, spec: &str) -> String {
    format!(
        "---\napiVersion: {GROUP}/v1\nkind: DestinationRule\nmetadata: {{{metadata}}}\n\
         spec: {{{spec}}}\n"
    )
}

fn random_ads() -> Vec<Setting> {
    changes(&Scope::calls_to("ads"), &[("balancing.choice", choice("random"))])
}

#[test]
fn a_wildcard_applies_only_to_the_hosts_and_namespaces_that_it_reaches() {
    for (namespace, host, applies) in [
        ("shop", "*.old.svc.cluster.local", false),
        ("old", "*.local", false),
        ("istio-system", "*.example.com", false),
        ("istio-system", "*.shop.svc.cluster.local", true),
        ("shop", "*", true),
    ] {
        let policy = "trafficPolicy: {tls: {mode: DISABLE}, outlierDetection: {}}";
        let text =
            rule(&format!("name: a, namespace: {namespace}"), &format!("host: '{host}', {policy}"));
        let files = [shop(), file("rule.yaml", &text)];
        let found = settings::read(&files).unwrap();
        assert_eq!(stated(&found, &between("web", "ads"), "outlier.enabled") == Some(ON), applies);
        let added = patch(System::Istio, &files, &random_ads()).changed_lines();
        assert!(added.contains("RANDOM") && added.contains("DISABLE") == applies, "{added}");
    }
}

#[test]
fn of_several_rules_for_a_host_the_oldest_traffic_policy_is_edited() {
    let policy = |name: &str| rule(name, "host: ads, trafficPolicy: {tls: {mode: SIMPLE}}");
    let patched = |first: &str, second: &str| {
        patch(System::Istio, &[shop(), file("a", first), file("b", second)], &random_ads())
    };
    let older = policy("name: b, creationTimestamp: '2024-01-01T00:00:00Z'");
    let newer = policy("name: a, creationTimestamp: '2025-01-01T00:00:00Z'");
    for first in [rule("name: a", "host: ads, subsets: [{name: all}]"), newer] {
        let changed = patched(&first, &older).export.files;
        assert_eq!(Vec::from_iter(changed.iter().map(|file| &file.name)), ["b"]);
    }
    assert!(patched(&policy("name: a"), &policy("name: b")).rejected()[0].contains("merge them"));
}

#[test]
fn new_outlier_detection_keeps_the_locality_settings_of_the_user() {
    let spec = "host: ads, trafficPolicy: {loadBalancer: {localityLbSetting: {enabled: true}}}";
    let values = [("outlier.enabled", ON), (traffic::LOCALITY, OFF)];
    let files = [shop(), file("rule.yaml", &rule("name: ads", spec))];
    let trip = patch(System::Istio, &files, &changes(&Scope::calls_to("ads"), &values));
    assert_eq!(trip.export.applied, changes(&Scope::calls_to("ads"), &values[..1]));
    assert!(trip.rejected()[0].contains("locality settings"));
}

#[test]
fn a_traffic_policy_is_removed_with_its_last_setting() {
    let spec = "host: ads, trafficPolicy: {outlierDetection: {interval: 1s}}";
    let files = [shop(), file("rule.yaml", &rule("name: ads", spec))];
    let wanted = changes(&Scope::calls_to("ads"), &[("outlier.enabled", OFF)]);
    let trip = patch(System::Istio, &files, &wanted);
    assert_eq!(trip.files[1].text, rule("name: ads", "host: ads"));
}
