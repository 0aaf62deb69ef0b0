//! From the attributes of spans to protocols, statuses and writes.

use std::assert_matches;

use hms_machine::protocol::Protocol;
use serde_json::{Map, json};

use super::*;
use crate::traces::{self, Spans};

fn model_of(file: &str) -> Model {
    let mut spans = Spans::default();
    traces::read("t", file.as_bytes(), &mut spans).unwrap();
    crate::model::measure(spans).unwrap()
}

/// So many copies of each chain of spans `service|kind|name|key=value|…`, from the root down.
fn chains(copies: usize, chains: &[&[&str]]) -> Model {
    let mut spans = Vec::new();
    for (trace, chain) in (1..).zip(chains.repeat(copies)) {
        for (depth, span) in chain.iter().enumerate() {
            let parts: Vec<&str> = span.split('|').collect();
            let tags = parts[3..].iter().map(|tag| tag.split_once('=').unwrap());
            let tags: Map<_, _> = tags.map(|(key, value)| (key.into(), value.into())).collect();
            spans.push(json!({
                "traceId": trace, "id": depth + 1, "parentId": depth, "tags": tags,
                "localEndpoint": { "serviceName": parts[0] }, "kind": parts[1], "name": parts[2],
                "timestamp": trace * 100_000 + depth * 100, "duration": 9000 - depth * 1000,
            }));
        }
    }
    model_of(&json!(spans).to_string())
}

fn services(model: &Model) -> Toml {
    imported(Some(model), &SystemSettings::default(), &Options::new("my")).0["service"].clone()
}

/// Protocol, error status, method, path and `idempotent` of the last service.
fn keys(model: &Model) -> String {
    let services = services(model);
    let operations = &services.as_array().unwrap().last().unwrap()["operation"];
    let own = ["protocol", "error_status"].map(|key| column(&services, key).pop().unwrap());
    let inner = ["method", "path", "idempotent"].map(|key| column(operations, key).join(","));
    format!("{} {}", own.join(" "), inner.join(" "))
}

#[test]
fn attributes_and_names_of_every_convention_give_the_keys_of_a_server() {
    for (span, expected) in [
        ("page", "- - - - false"),
        ("/wish/list", "- - - - false"),
        ("GET /a|http.status_code=503", "http1 503 - - true"),
        ("GET|url.path=/Ann.Lee/profile", "http1 - - /{id}/profile true"),
        ("put /a", "http1 - PUT /a false"),
        ("list|http.method=POST|http.flavor=2.0|url.path=/a/b", "http2 - POST /a/b false"),
        ("x|http.request.method=GET|url.full=http://u:p@h/a/7?k=s", "http1 - GET /a/{id} true"),
        ("grpc.a.Cart/GetCart", "grpc - - /a.Cart/GetCart true"),
        ("Recv.a.Cart.Checkout|grpc.status_code=13", "grpc internal - /a.Cart/Checkout false"),
        ("POST /a.Cart/List|network.protocol.version=2", "grpc - - /a.Cart/List true"),
        ("x|rpc.system=grpc|rpc.service=Cart|rpc.method=Get", "grpc - - /Cart/Get true"),
        ("x|rpc.method=a.B/Add|rpc.response.status_code=UNKNOWN", "grpc unknown - /a.B/Add false"),
    ] {
        assert_eq!(keys(&chains(10, &[&[&format!("web|server|{span}")]])), expected, "{span}");
    }
}

#[test]
fn a_command_of_a_database_is_no_method_of_http() {
    for (span, expected) in [
        ("GET|peer.service=redis", "tcp - - - true"),
        ("DELETE|peer.service=store|db.type=sql", "tcp - - - false"),
        ("users.find|db.system.name=mongodb", "tcp - - - true"),
        ("search|db.system=elasticsearch|http.method=POST", "http1 - POST - true"),
    ] {
        let model = chains(10, &[&["web|server|x", &format!("web|client|{span}")]]);
        assert_eq!(keys(&model), expected, "{span}");
    }
}

#[test]
fn columns_of_a_table_count_as_attributes() {
    let head = "trace_id,span_id,parent_id,service,start_ms,duration_ms,\
                http.method,HttpRoute,status,rpc_system";
    let model = model_of(&format!("{head}\n1,1,,web,0,5,GET,/a,503.0,NULL\n"));
    assert_eq!(keys(&model), "http1 503 - - true");
    assert_eq!(model.operations()[0].name, "GET /a");
}

#[test]
fn a_url_gives_only_the_parts_that_many_requests_share() {
    let [ann, bob] = ["ann", "bob"].map(|user| format!("web|server|GET|url.path=/u/{user}"));
    assert_eq!(keys(&chains(10, &[&[&ann], &[&bob]])), "http1 - - /u/{id} true");
    assert_eq!(keys(&chains(2, &[&[&ann]])), "http1 - - - true");
}

#[test]
fn a_status_that_blames_the_request_is_no_failure_and_makes_no_call_optional() {
    for (client, server, is_failure) in [
        ("|http.response.status_code=404", "", false),
        ("", "|http.status_code=409", false),
        ("|rpc.grpc.status_code=5|http.status_code=200", "|error=", false),
        ("|http.status_code=504", "|http.status_code=404", true),
        ("|http.status_code=429", "", true),
        ("", "", true),
    ] {
        let client = format!("web|client|x|error=true{client}");
        let server = format!("cart|server|x{server}");
        let services = services(&chains(10, &[&["web|server|page", &client, &server]]));
        let is_optional = services[0]["operation"][0]["call"][0].get("optional").is_some();
        let has_errors = services[1]["operation"][0].get("errors").is_some();
        assert_eq!([is_optional, has_errors], [is_failure; 2], "{client} {server}");
    }
    let passed_on = chains(10, &[&["web|server|x|http.status_code=424", "cart|server|x|error="]]);
    assert_eq!(column(&services(&passed_on)[0]["operation"][0]["call"], "optional"), ["-"]);
}

#[test]
fn the_caller_of_a_write_has_no_key_so_that_one_line_overrules_both() {
    let query = "web|client|query|db.system=mysql|db.statement=SELECT a FROM t";
    let locking = format!("{query} FOR UPDATE");
    let model = chains(10, &[&["web|server|GET /a", query], &["web|server|GET /b", &locking]]);
    assert_eq!(keys(&model), "tcp - -,- -,- true,false");
    assert_eq!(column(&services(&model)[0]["operation"], "idempotent"), ["-", "-"]);
    let notes =
        import(Some(&model), &SystemSettings::default(), &Options::new("my")).unwrap().notes;
    assert!(notes.iter().any(|note| note.text.ends_with("overrules): web GET /b (mysql query#2)")));
}

#[test]
fn a_write_that_is_no_call_of_the_scenario_marks_its_caller() {
    for (inside, expected) in [
        ("web||INSERT shop.visits", "false"),
        ("web|client|POST", "false"),
        ("web|client|dns.lookup", "true"),
    ] {
        let services = services(&chains(10, &[&["web|server|GET /", inside]]));
        assert_eq!(column(&services[0]["operation"], "idempotent"), [expected], "{inside}");
    }
}

#[test]
fn without_traces_loads_and_calls_are_writes() {
    let both = vec![declared("web", 1, &["db"]), declared("db", 1, &[])];
    let scenario = imported(None, &settings(System::Istio, both, vec![]), &Options::new("my")).0;
    assert_eq!(column(&scenario["load"], "idempotent"), ["false"]);
    assert_eq!(column(&scenario["service"][0]["operation"][0]["call"], "idempotent"), ["false"]);
}

#[test]
fn a_setting_that_can_act_on_none_of_its_calls_is_ignored() {
    let model = chains(10, &[&["web|server|GET /", "db|server|get /a|http.status_code=503"]]);
    let web = DeclaredService { gateways: Some(0), ..declared("web", 1, &[]) };
    let protocol = Some(Protocol::Tcp);
    let db = DeclaredService { protocol, checks_only_connect: true, ..declared("db", 1, &[]) };
    let list = vec![
        Setting { place: None, ..timeout(None, "web", None) },
        timeout(None, "db", None),
        Setting { key: "connect_timeout".into(), ..timeout(None, "db", None) },
    ];
    let settings = settings(System::Istio, vec![web, db], list);
    let (scenario, stack, ignored) = imported(Some(&model), &settings, &Options::new("my"));
    assert_eq!(column(&scenario["load"], "gateways"), ["0"]);
    for (key, value) in [("protocol", "tcp"), ("health", "connect"), ("error_status", "-")] {
        assert_eq!(column(&scenario["service"], key)[1], value);
    }
    assert_eq!(column(&stack["override"], "timeout"), ["-"]);
    assert_matches!(&ignored[..], [only] if only.contains("plain TCP"), "{ignored:?}");
}

#[test]
fn a_known_operation_stands_for_all_its_kinds() {
    let get = "web|server|/v1.0/a/b|http.method=GET";
    let model = chains(10, &[&[get], &[get, "web||INSERT shop.visits"]]);
    let [known] = &model.operations()[..] else { panic!("one name is one operation") };
    assert_eq!(
        (known.wire.method.as_deref(), known.wire.path.as_deref()),
        (Some("GET"), Some("/v1.0/a/b"))
    );
    let settings = settings(System::Istio, vec![], vec![timeout(None, "web", Some(&known.name))]);
    let stack = imported(Some(&model), &settings, &Options::new("my")).1;
    assert_eq!(column(&stack["override"], "operation"), ["/v1.0/a/b#1", "/v1.0/a/b#2"]);
}

#[test]
fn traced_pods_and_headless_services_decide_whether_grpc_calls_are_balanced() {
    let mut model = chains(200, &[&["api|server|Get|rpc.system=grpc"]]);
    for (pods, is_headless, age) in
        [(Some(1), false, "-"), (Some(1), true, "0s"), (Some(3), false, "0s"), (None, false, "0s")]
    {
        model.services[0].replicas = pods;
        let api = DeclaredService { is_headless, ..declared("api", 3, &[]) };
        let settings = settings(System::Kubernetes, vec![api], Vec::new());
        let (scenario, ..) = imported(Some(&model), &settings, &Options::new("my"));
        assert_eq!(column(&scenario["service"], "max_connection_age"), [age], "{pods:?}");
    }
}
