use super::*;
use crate::settings;
use crate::settings::routing::testing::*;
use crate::settings::routing::{choice, millis};

const PROXY: &str = "static_resources:
  listeners:
  - filter_chains:
    - filters:
      - name: envoy.filters.network.http_connection_manager
        typed_config:
          stat_prefix: ingress
          route_config:
            virtual_hosts:
            - name: inside
              retry_policy: {retry_on: 5xx, num_retries: 2, per_try_timeout: 0.5s}
              routes:
              - {match: {prefix: /ads}, route: {cluster: ads, timeout: 0s}}
              - match: {prefix: /}
                route:
                  cluster: cart
            - name: outside
              routes:
              - {match: {prefix: /}, route: {cluster: web}}
  clusters:
  - name: web
    load_assignment:
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {socket_address: {address: 10.0.0.1}}}
        - endpoint: {address: {socket_address: {address: 10.0.0.2}}}
  - name: cart
    lb_policy: LEAST_REQUEST
    outlier_detection: &ejection {consecutive_5xx: 3}
    circuit_breakers:
      thresholds:
      - {priority: HIGH, max_requests: 1}
      - {max_requests: 100, max_retries: 10}
  - name: ads
    outlier_detection: *ejection
    health_checks: [{interval: 5s, unhealthy_threshold: 2, healthy_threshold: 1}]
  - name: collector
";

fn files() -> Vec<Source> {
    vec![file("envoy.yaml", PROXY)]
}

#[test]
fn what_is_not_stated_has_envoys_defaults_and_none_of_hms() {
    let found = settings::read(&files()).unwrap();
    for (service, key, value) in [
        ("web", "retry.attempts", Some(Value::Integer(1))),
        ("web", "timeout", Some(millis(15_000))),
        ("web", "balancing.choice", Some(choice("round_robin"))),
        ("web", "retry_budget.retries_least", Some(Value::Integer(3))),
        ("web", "outlier.enabled", Some(OFF)),
        ("cart", "retry.attempts", Some(Value::Integer(3))),
        ("cart", "timeout", Some(millis(500))),
        ("cart", "bulkhead.caller", Some(Value::Integer(100))),
        ("cart", "retry_budget.retries_least", Some(Value::Integer(10))),
        ("ads", "deadline", None),
        ("ads", "outlier.consecutive", Some(Value::Integer(3))),
        ("ads", "active_check.interval", Some(millis(5_000))),
    ] {
        assert_eq!(stated(&found, &Scope::calls_to(service), key), value, "{service} {key}");
    }
    let services: Vec<_> = found.services.iter().map(|each| (&*each.name, each.replicas)).collect();
    assert_eq!(services, [("ads", None), ("cart", None), ("web", Some(2))]);
    assert!(has_note(&found, "the cluster collector"));
    assert_eq!(settings::baseline(&found).extends, ["off"]);
}

#[test]
fn beside_manifests_envoy_adds_no_second_service_and_no_default_for_other_calls() {
    let found =
        settings::read(&[shop(), file("envoy.yaml", &PROXY.replace("ads", "other"))]).unwrap();
    assert_eq!(found.services.len(), 4);
    assert_eq!(stated(&found, &Scope::calls_to("ads"), "balancing.choice"), None);
}

#[test]
fn every_setting_of_a_search_comes_back() {
    for scope in [Scope::calls_to("web"), Scope::calls_to("cart"), between("web", "ads")] {
        for values in route_catalog().into_iter().chain(callee_catalog()) {
            assert_exact(System::Envoy, &files(), &changes(&scope, &values));
        }
    }
}

#[test]
fn a_route_gets_a_copy_of_its_hosts_policy_and_an_anchor_changes_for_one_cluster() {
    let values = [("timeout", millis(250)), ("outlier.consecutive", Value::Integer(1))];
    assert_eq!(
        patch(System::Envoy, &files(), &changes(&Scope::calls_to("cart"), &values)).changed_lines(),
        "+                  retry_policy:
+                    retry_on: 5xx
+                    num_retries: 2
+                    per_try_timeout: 0.25s
-    outlier_detection: &ejection {consecutive_5xx: 3}
+    outlier_detection: &ejection {consecutive_5xx: 1}
-    outlier_detection: *ejection
+    outlier_detection:
+      consecutive_5xx: 3
"
    );
}

#[test]
fn what_envoy_cannot_say_is_named() {
    let mut wanted = changes(&Scope::Service("web".to_owned()), &[("replicas", Value::Integer(3))]);
    wanted.extend(changes(&between("ads", "cart"), &[("timeout", millis(50))]));
    wanted.extend(changes(&Scope::calls_to("cart"), &[("balancing.choice", choice("random"))]));
    let ring = [file("envoy.yaml", &PROXY.replace("LEAST_REQUEST", "RING_HASH"))];
    let trip = patch(System::Envoy, &ring, &wanted);
    assert_eq!((trip.rejected().len(), trip.export.files.len()), (3, 0));
}

#[test]
fn a_time_that_envoy_rejects_gets_its_line() {
    let error = settings::read(&[file("envoy.yaml", &PROXY.replace("0.5s", "500ms"))]).unwrap_err();
    assert!(error.to_string().starts_with("envoy.yaml:11: `per_try_timeout` is not a duration in"));
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn real_configurations_come_back_from_a_patch_in_their_own_spelling() {
    for folder in ["envoy-examples", "envoy-health-checks", "envoy-esp"] {
        let files = real_files(&[folder]);
        let found = settings::read(&files).unwrap();
        let calls: Vec<_> = found.services.iter().map(|service| (None, &*service.name)).collect();
        let trip = patch_real(System::Envoy, &files, &calls);
        assert_eq!(trip.rejected(), [""; 0], "{folder}");
        assert_eq!(trip.changed_lines().contains("\"perTryTimeout\""), folder == "envoy-esp");
    }
}

#[test]
fn a_route_with_a_timeout_of_its_own_stays_and_is_named() {
    let files = [file("envoy.yaml", &PROXY.replace("{cluster: ads,", "{cluster: cart,"))];
    let wanted = changes(&Scope::calls_to("cart"), &[("deadline", millis(1_000))]);
    let trip = patch(System::Envoy, &files, &wanted);
    assert_eq!(trip.changed_lines(), "+                  timeout: 1s\n");
    assert!(trip.export.remarks[0].starts_with("The route at envoy.yaml:13 stays"));
}

#[test]
fn a_policy_that_is_not_modelled_does_not_pass_for_round_robin() {
    let wanted = changes(&Scope::calls_to("cart"), &[("balancing.choice", choice("round_robin"))]);
    for policy in ["lb_policy: MAGLEV", "load_balancing_policy: {policies: []}"] {
        let files = [file("envoy.yaml", &PROXY.replace("lb_policy: LEAST_REQUEST", policy))];
        let trip = patch(System::Envoy, &files, &wanted);
        assert!(trip.export.files.is_empty() && trip.export.applied.is_empty(), "{policy}");
        assert_eq!(trip.rejected(), [format!("{BALANCING}: {KEEPS_BALANCING}")]);
    }
}
