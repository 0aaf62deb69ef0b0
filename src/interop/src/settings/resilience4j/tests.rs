use super::instances::{callee_of, parse_time};
use crate::note::NoteKind::Ignored;
use crate::settings::Value::{Integer, Real};
use crate::settings::harness::*;
use crate::settings::{System, Value};

const YAML: &str = "spring:
  application.name: shop
  datasource: { password: secret }
resilience4j.retry:
  configs:
    default: { max-attempts: 4 }
    slow:
      wait_duration: PT0.2S
      enableExponentialBackoff: true
  instances:
    stock:
      baseConfig: slow # Shared with ads.
    ads: { base-config: slow }
resilience4j:
  circuitBreaker:
    instances:
      stockCircuitBreaker:
        failureRateThreshold: ${THRESHOLD:25}
        ignoreExceptions: [a.B]
---
spring.config.activate.on-profile: test
resilience4j.retry.instances.stock.maxAttempts: 1
";

const PROPERTIES: &str = "spring.application.name = shop
spring.datasource.password=secret\\
  resilience4j.retry.instances.stock.max-attempts=secret
resilience4j.retry.configs.default.max-attempts: 4
resilience4j.retry.configs.slow.wait-duration=\\
    200
resilience4j.retry.configs.slow.enable-exponential-backoff true
! Shared with ads.
resilience4j.retry.instances[stock].base-config=slow
resilience4j.retry.instances.ads.base-config=slow
resilience4j.circuitbreaker.instances.stock-circuit-breaker.failure-rate-threshold=25
resilience4j.circuitbreaker.instances.stock-circuit-breaker.ignore-exceptions[0]=a.B";

const FILES: [(&str, &str); 2] =
    [("application.yml", YAML), ("application.properties", PROPERTIES)];

#[test]
fn an_instance_inherits_from_its_base_and_the_default_in_any_spelling() {
    for (name, text) in FILES {
        let found = import(&[source(name, text)]);
        let expected = [
            ("retry.attempts", Integer(4)),
            ("retry.pause", millis(200)),
            ("retry.factor", Real(1.5)),
            ("retry.jitter", Real(0.0)),
            ("breaker.failure_ratio", Real(0.25)),
            ("breaker.minimum_calls", Integer(100)),
            ("breaker.open", millis(60_000)),
        ];
        assert_values(&found.settings, &call("shop", "stock").scope(), &expected);
        assert_eq!(found.services[0].calls, ["ads", "stock"]);
        assert!(has_note(&found, Ignored, "ignoreExceptions"));
        assert_robust(&source(name, text));
    }
}

#[test]
fn the_name_of_an_instance_points_to_a_service_or_to_all() {
    for name in ["stock", "stockRetry", "stock-api", "stock_client_cb", "stockCB"] {
        assert_eq!(callee_of(name).as_deref(), Some("stock"), "{name}");
    }
    assert_eq!(callee_of("okapi").as_deref(), Some("okapi"));
    assert_eq!(["default", "httpRetry", "retry"].map(callee_of), [None, None, None]);
}

#[test]
fn times_are_read_as_spring_reads_them() {
    for (text, time) in [("250", 250), ("2S", 2_000), ("1m", 60_000), ("PT1M0.5S", 60_500)] {
        assert_eq!(parse_time(text).map(Value::Duration), Some(millis(time)), "{text}");
    }
    assert_eq!(["", "1.5s", "-1", "PT", "PT5", "PTnanS"].map(parse_time), [None; 6]);
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn the_files_of_real_applications_are_read() {
    let demo = real_file("resilience4j-demo/application.yml");
    let cart = real_file("resilience4j-yas/cart-application.properties");
    let found = import(&[demo, cart]);
    let expected = [
        ("timeout", millis(2_000)),
        ("retry.pause", millis(100)),
        ("breaker.minimum_calls", Integer(5)),
        ("bulkhead.caller", Integer(10)),
        ("rate_limit.rate", Integer(10)),
    ];
    assert_values(&found.settings, &call("resilience4j-demo", "backendA").scope(), &expected);
    let expected = [("retry.pause", millis(500)), ("breaker.permits", Integer(3))];
    assert_values(&found.settings, &call("cart", "product").scope(), &expected);
    assert!(!format!("{found:?}").contains("admin"));
}

#[test]
fn mistakes_name_their_line_and_no_value() {
    let cycle =
        "resilience4j.retry.instances.a.base-config=b\nresilience4j.retry.configs.b.base-config=b";
    assert_rejected(
        "application.properties",
        &[
            ("\nresilience4j.retry.instances.a.max-attempts=secret", 2, "whole number"),
            ("resilience4j.retry.instances.a.wait-duration=${secret}", 1, "placeholder"),
            ("resilience4j.retry.instances.a.base-config=secret", 1, "names no config"),
            (cycle, 2, "more than 16"),
        ],
    );
}

#[test]
fn every_setting_of_a_search_returns_from_a_patch_or_fragment() {
    let examples = [
        ("timeout", millis(750)),
        ("retry.attempts", Integer(2)),
        ("retry.pause", millis(25)),
        ("breaker.failure_ratio", Real(0.75)),
        ("breaker.minimum_calls", Integer(20)),
        ("breaker.open", millis(5_000)),
        ("bulkhead.caller", Integer(8)),
    ];
    let calls = [call("shop", "stock"), call("shop", "ads"), call("other", "stock")];
    for values in examples.chunks(1).chain([&examples[..]]) {
        round_trip(System::Resilience4j, &[], &calls, values);
        for (name, text) in FILES {
            let edited = round_trip(System::Resilience4j, &[source(name, text)], &calls, values);
            assert!(edited[0].text.contains("Shared with ads."));
        }
    }
}

#[test]
fn a_patch_adds_to_the_instance_and_leaves_its_base_alone() {
    let values = [("retry.pause", millis(50))];
    let added = [
        ("# Shared with ads.\n", "      wait-duration: 50ms\n"),
        ("[stock].base-config=slow\n", "resilience4j.retry.instances.stock.wait-duration=50ms\n"),
    ];
    for ((name, text), (above, line)) in FILES.into_iter().zip(added) {
        let calls = [call("shop", "stock")];
        let edited = round_trip(System::Resilience4j, &[source(name, text)], &calls, &values);
        assert_eq!(edited[0].text, text.replace(above, &format!("{above}{line}")));
    }
}

#[test]
fn an_instance_that_guards_all_calls_cannot_change_for_one() {
    let files = [source("a.properties", "resilience4j.retry.instances.default.maxAttempts=3\n")];
    let calls = [call("shop", "stock"), call("shop", "ads")];
    let all =
        changes(&calls[0].scope(), &[("retry.attempts", Integer(2)), ("deadline", millis(9))]);
    let export = export(System::Resilience4j, &files, &calls, &all);
    assert_eq!((export.files.len(), export.applied.len(), export.unsupported.len()), (0, 0, 2));
}

#[test]
fn a_retry_around_a_guard_that_rejects_is_named() {
    let files = [source("application.yml", YAML)];
    for (callee, is_guarded) in [("stock", true), ("ads", false)] {
        let text = format!("`{callee}` also repeats");
        assert_eq!(has_note(&import(&files), Ignored, &text), is_guarded);
        let calls = [call("shop", callee)];
        let wanted = changes(&calls[0].scope(), &[("retry.attempts", Integer(2))]);
        let export = export(System::Resilience4j, &files, &calls, &wanted);
        assert_eq!(has_remark(&export, "has rejected"), is_guarded);
    }
}
