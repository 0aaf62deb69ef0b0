use hms_machine::protocol::{ErrorStatus, Protocol};

use crate::note::NoteKind::{Assumed, Ignored};
use crate::settings::Value::{Integer, Real};
use crate::settings::harness::*;
use crate::settings::{Call, System, Value};
use crate::source::Source;

const CONFIG: &str = r#"{
  "loadBalancingPolicy": "ROUND_ROBIN",
  "retryThrottling": { "maxTokens": 10, "tokenRatio": 0.1 },
  "methodConfig": [
    { "name": [{}], "timeout": "5s" },
    {
      "name": [
        { "service": "shop.Cart", "method": "Get" },
        { "service": "shop.Cart", "method": "List" }
      ],
      "retryPolicy": {
        "maxAttempts": 9,
        "initialBackoff": "0.1s",
        "maxBackoff": "1s",
        "backoffMultiplier": 2,
        "retryableStatusCodes": ["UNAVAILABLE"]
      }
    },
    {
      "name": [{ "service": "shop.Ads" }],
      "hedgingPolicy": { "maxAttempts": 2, "hedgingDelay": "0.05s" }
    }
  ]
}
"#;

/// Exits with 1 unless grpcio takes each config. A channel with a bad one fails every call with
/// INVALID_ARGUMENT; with a good one, the call finds that the socket does not exist.
const GRPCIO: &str = r#"
import glob, grpc
def is_taken(config):
    with grpc.insecure_channel("unix:absent.sock", [("grpc.service_config", config)]) as channel:
        try:
            channel.unary_unary("/none.None/None")(b"", timeout=20)
        except grpc.RpcError as error:
            return error.code() != grpc.StatusCode.INVALID_ARGUMENT
assert not is_taken('{"methodConfig": [{"name": [{}], "timeout": "5ms"}]}')
for name in glob.glob("*.json"):
    assert is_taken(open(name).read()), open(name).read()
"#;

fn config() -> [Source; 1] {
    [source("service_config.json", CONFIG)]
}

fn method(to: &str, operation: &str) -> Call {
    Call { operation: Some(operation.to_owned()), ..call("shop", to) }
}

#[test]
fn the_most_specific_entry_applies_alone() {
    let found = import(&config());
    let expected = [
        ("deadline", millis(86_400_000)),
        ("retry.attempts", Integer(5)),
        ("retry.pause", millis(120)),
        ("retry.factor", Real(2.0)),
        ("retry.refusals", ON),
        ("retry.errors", OFF),
        ("balancing.choice", choice("round_robin")),
    ];
    assert_values(&found.settings, &method("Cart", "Get").scope(), &expected);
    let expected = [("deadline", millis(5_000)), ("retry.attempts", Integer(1))];
    assert_values(&found.settings, &method("Cart", "Add").scope(), &expected);
    let expected = [("hedge.enabled", ON), ("hedge.fixed", millis(50))];
    assert_values(&found.settings, &method("Ads", "Get").scope(), &expected);
    assert!(has_note(&found, Ignored, "retryThrottling"));
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn a_policy_of_googleapis_without_a_limit_gets_five_attempts() {
    let file = real_file("grpc-service-config/spanner_grpc_service_config.json");
    let found = import(&[file]);
    let expected = [("deadline", millis(30_000)), ("retry.attempts", Integer(5))];
    assert_values(&found.settings, &method("Spanner", "Read").scope(), &expected);
    assert!(has_note(&found, Assumed, "`maxAttempts` is missing"));
}

#[test]
fn mistakes_name_their_line_and_no_value() {
    assert_robust(&config()[0]);
    assert_rejected(
        "service_config.json",
        &[
            (&CONFIG.replace("5s", "secret"), 5, "time in seconds"),
            (&CONFIG.replace("List", "Get"), 9, "has this name"),
            (&CONFIG.replace(": 9", ": 1"), 12, "from 2"),
            (&CONFIG.replace("maxBackoff", "other"), 11, "`maxBackoff` is missing"),
        ],
    );
}

#[test]
fn every_setting_returns_from_a_patch_or_fragment() {
    export_every_setting();
}

#[test]
#[ignore = "needs HMS_PYTHON"]
fn grpcio_accepts_the_exports() {
    let python = std::env::var("HMS_PYTHON").expect("HMS_PYTHON is set: see CONTRIBUTING.md");
    assert_accepted(&[&python, "-c", GRPCIO], &export_every_setting());
}

fn export_every_setting() -> Vec<Source> {
    let attempts = ("retry.attempts", Integer(3));
    let examples: &[&[(&str, Value)]] = &[
        &[("deadline", millis(750))],
        &[("retry.attempts", Integer(1))],
        &[attempts.clone(), ("retry.pause", millis(60)), ("retry.pause_max", millis(600))],
        &[attempts, ("retry.errors", ON), ("retry.factor", Real(1.5))],
    ];
    let mut results = Vec::new();
    for values in examples {
        for (files, operation) in [(&config()[..], "Get"), (&config(), "Add"), (&[], "Get")] {
            let calls = [method("Cart", operation), method("Cart", "List"), method("Ads", "Get")];
            let edited = round_trip(System::Grpc, files, &calls, values);
            results.push(source(&format!("{}.json", results.len()), &edited[0].text));
        }
    }
    let values = [("balancing.choice", choice("round_robin"))];
    results.extend(round_trip(System::Grpc, &[], &[call("shop", "Cart")], &values));
    results
}

#[test]
fn an_entry_whose_methods_all_change_is_edited_in_place() {
    let calls = [method("cart", "shop.Cart/Get"), method("cart", "shop.Cart/List")];
    let values = [("retry.attempts", Integer(2)), ("timeout", millis(100))];
    let all = changes(&crate::settings::Scope::calls_to("cart"), &values);
    let export = export(System::Grpc, &config(), &calls, &all);
    assert_eq!(export.files[0].after, CONFIG.replace(": 9", ": 2"));
    assert!(export.unsupported.iter().map(|rejected| &rejected.setting.key).eq(["timeout"; 2]));
}

/// A call of a process whose name is not that of its services.
fn rpc(path: &str) -> Call {
    let mut call = method("store", &path.to_lowercase().replace('/', " "));
    call.wire.protocol = Some(Protocol::Grpc);
    call.wire.path = Some(path.to_owned());
    call
}

#[test]
fn a_method_is_read_and_written_by_its_path() {
    let values = [("retry.attempts", Integer(3)), ("retry.errors", ON)];
    for path in ["/shop.Cart/Get", "/shop.v2.Stock/Count"] {
        let calls = [path, "/shop.Cart/List", "/shop.v2.Stock/Take", "/shop.Ads/Get"].map(rpc);
        let found = import_for(&round_trip(System::Grpc, &config(), &calls, &values), &calls);
        assert_eq!(switches(&found.settings, &calls, "retry.errors"), [true, false, false, false]);
        assert_eq!(switches(&found.settings, &calls, "hedge.enabled"), [false, false, false, true]);
        let services =
            found.services.iter().map(|service| (service.name.as_str(), service.protocol));
        assert_eq!(Vec::from_iter(services), [("store", Some(Protocol::Grpc))]);
    }
}

#[test]
fn errors_are_retried_only_if_their_status_is_listed() {
    let general =
        CONFIG.replace("[{}]", "[]").replace(r#""service": "shop.Cart", "method": "Get""#, "");
    for (status, own) in [
        (None, "UNKNOWN"),
        (Some(ErrorStatus::Internal), "INTERNAL"),
        (Some(ErrorStatus::Unavailable), "UNAVAILABLE"),
    ] {
        let mut calls = [rpc("/shop.Cart/Get")];
        calls[0].wire.error_status = status;
        for text in [CONFIG, &general] {
            for code in ["UNKNOWN", "INTERNAL", "UNAVAILABLE"] {
                let files = [source("config.json", &text.replace("UNAVAILABLE", code))];
                let found = import_for(&files, &calls);
                assert_eq!(switches(&found.settings, &calls, "retry.errors"), [code == own]);
                round_trip(System::Grpc, &files, &calls, &[("retry.errors", ON)]);
            }
        }
    }
}

#[test]
fn what_depends_on_the_implementation_is_named_where_it_applies() {
    assert!(has_note(&import(&config()), Assumed, "`hedgingPolicy`"));
    for (service, hedges) in [("Ads", true), ("Cart", false)] {
        let calls = [method(service, "Get")];
        let wanted = changes(&calls[0].scope(), &[("retry.errors", ON)]);
        let export = export(System::Grpc, &config(), &calls, &wanted);
        assert_eq!(has_remark(&export, "`hedgingPolicy`"), hedges);
        assert_eq!(has_remark(&export, "`set_code`"), !hedges);
    }
}

#[test]
fn a_callee_of_another_protocol_gets_no_entry() {
    let mut calls = [method("Cart", "Get")];
    calls[0].wire.protocol = Some(Protocol::Http1);
    assert!(has_note(&import_for(&config(), &calls), Ignored, "does not speak gRPC"));
    let wanted = changes(&calls[0].scope(), &[("deadline", millis(100))]);
    let export = export(System::Grpc, &config(), &calls, &wanted);
    assert!(export.files.is_empty() && export.unsupported[0].reason.contains("not speak gRPC"));
}

#[test]
fn a_new_balancing_policy_also_applies_to_the_other_services_of_its_config() {
    let config = r#"{ "methodConfig": [{ "name": [{ "service": "shop.Cart" }, { "service": "shop.Ads" }] }] }"#;
    let calls = [method("Cart", "Get"), method("Ads", "Get")];
    let values = [("balancing.choice", choice("round_robin"))];
    let of_cart = changes(&crate::settings::Scope::calls_to("Cart"), &values);
    let export = export(System::Grpc, &[source("grpc.json", config)], &calls, &of_cart);
    for call in &calls {
        assert_values(&export.applied, &call.scope(), &values);
    }
}
