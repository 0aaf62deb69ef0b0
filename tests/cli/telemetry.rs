//! From traces to services, operations and writes, and on to the routes of an export.

use std::collections::BTreeSet;
use std::fs;

use hms_interop::settings::{self, Call, Export, Request, Scope, Setting, System, Value};
use hms_interop::source::Source;
use hms_machine::protocol::{Wire, operation_of};
use hms_scenario::model::Scenario;

use super::{Bench, repository};

fn imported(bench: &Bench, arguments: &[&str]) -> (Scenario, String) {
    let line = [&["import", "--out", "my.toml", "--force", "--json"], arguments].concat();
    let report = bench.hms(&line).ok().to_owned();
    let text = fs::read_to_string(bench.path("my.toml")).unwrap();
    (hms_scenario::parse(&text, &|_| Err(String::new())).unwrap().scenario, report)
}

/// The expected lines follow from the programs in `tests/recorded`.
#[test]
fn traces_of_the_sdks_for_node_and_python_give_the_services_operations_and_writes() {
    let files = ["node.jsonl.gz", "python.pb.gz"]
        .map(|name| repository().join("tests/recorded").join(name).display().to_string());
    let (scenario, report) = imported(&Bench::new(), &[&files[0], &files[1]]);
    let services = BTreeSet::from_iter(scenario.services.iter().map(|service| &*service.name));
    assert_eq!(services, ["mailer", "orders", "postgresql", "redis", "shipping", "web"].into());
    let writes =
        BTreeSet::from_iter(scenario.writes().iter().map(|(id, kind)| (id.index(), *kind)));
    let mut operations = BTreeSet::new();
    let mut calls = BTreeSet::new();
    for (index, service) in scenario.services.iter().enumerate() {
        for (position, kind) in service.operations.iter().enumerate().filter(|_| !service.external)
        {
            let access = if writes.contains(&(index, position)) { "writes" } else { "reads" };
            operations.insert(format!("{} {} {access}", service.name, operation_of(&kind.name)));
        }
        for call in service.calls() {
            calls.insert(format!(
                "{}>{}",
                service.name,
                scenario.services[call.service.index()].name
            ));
        }
    }
    assert_eq!(
        Vec::from_iter(operations),
        [
            "mailer paid process writes",
            "orders GET /orders/<int:order>/ reads",
            "orders POST /orders/{id}/pay/ writes",
            "shipping packed receive writes",
            "web GET /api/offers/:id writes",
            "web GET /api/orders/:id reads",
            "web GET /api/products/:id reads",
            "web GET /files/* reads",
            "web POST /api/orders/:id/pay writes",
            "web POST /api/orders/:id/ready writes",
        ]
    );
    assert_eq!(
        Vec::from_iter(calls).join(" "),
        "mailer>postgresql orders>mailer orders>postgresql orders>redis shipping>postgresql \
         web>orders web>postgresql web>redis web>shipping"
    );
    assert_eq!(scenario.loads.len(), 1);
    assert!(report.contains("requests from outside: 150 "), "{report}");
}

/// `inn` serves ten traced requests a second. Each span has this value in a further column.
fn with_spans(column: &str, value: &str) -> Bench {
    let bench = Bench::new();
    let mut spans =
        format!("trace_id,span_id,parent_id,service,name,start_ms,duration_ms,{column}\n");
    for trace in 1..=20 {
        spans += &format!("{trace},1,,inn,GET /rooms,{trace}00,9,{value}\n");
    }
    bench.write("spans.csv", &spans);
    bench
}

#[test]
fn the_sampling_in_the_spans_corrects_the_rate_unless_the_user_states_another() {
    let bench = with_spans("trace_state", "ot=th:c");
    for (arguments, rate) in [(&["spans.csv"][..], 40), (&["spans.csv", "--sampling", "0.5"], 20)] {
        imported(&bench, arguments);
        let text = fs::read_to_string(bench.path("my.toml")).unwrap();
        assert!(text.contains(&format!("arrivals = \"{rate}/s\"")), "{text}");
    }
}

const HAPROXY: &str = "defaults\n  mode http\n  timeout server 4s\nlisten pool\n  bind :80
  server a 127.0.0.1:9001\n  server b 127.0.0.1:9002\n";
const NGINX: &str = "upstream pool {\n  server 127.0.0.1:9001;\n  server 127.0.0.1:9002;\n}
server {\n  location / {\n    proxy_pass http://pool;\n    proxy_read_timeout 4s;\n  }\n}\n";
const ENVOY: &str = "static_resources:
  clusters:
  - name: pool
    connect_timeout: 4s
    load_assignment:
      endpoints:
      - lb_endpoints:
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9001}}}
        - endpoint: {address: {socket_address: {address: 127.0.0.1, port_value: 9002}}}
";

#[test]
fn a_backend_is_joined_to_the_service_that_has_its_ports() {
    let bench = with_spans("server.port", "9002");
    for proxy in [HAPROXY, NGINX, ENVOY] {
        bench.write("proxy", proxy);
        let inn = imported(&bench, &["spans.csv", "proxy"]).0.services.remove(0);
        assert_eq!((inn.backend.as_deref(), inn.replicas), (Some("pool"), 2), "{proxy}");
        assert!(fs::read_to_string(bench.path("my.stack.toml")).unwrap().contains("\"4s\""));
        // The import has tried an export.
        assert!(!inn.fixed.contains(&hms_scenario::file::Fixed::All), "{proxy}");
    }
}

#[test]
fn the_import_asks_for_the_backend_if_the_ports_leave_a_choice() {
    let bench = with_spans("server.port", "9002");
    bench
        .write("proxy", &format!("{HAPROXY}listen other\n  bind :81\n  server c 127.0.0.2:9002\n"));
    let (scenario, report) = imported(&bench, &["spans.csv", "proxy"]);
    assert_eq!(scenario.services[0].backend, None);
    assert!(report.contains("--backend NAME=inn"), "{report}");
    let (scenario, _) = imported(&bench, &["spans.csv", "proxy", "--backend", "pool=inn"]);
    assert_eq!(scenario.services[0].replicas, 2);
    for (pair, cause) in [("inn=pool", "no backend `inn`"), ("pool=bar", "no service `bar`")] {
        let line = ["import", "spans.csv", "proxy", "--out", "new.toml", "--backend", pair];
        bench.hms(&line).fails(2, &[cause, "BACKEND=SERVICE"]);
    }
}

const ROUTES: &str = "apiVersion: networking.istio.io/v1
kind: VirtualService
metadata: {name: doors}
spec:
  hosts: [inn]
  http:
  - route: [{destination: {host: inn}}]
";

/// Exports retries for one GET beside another that writes.
fn retry_read(read: &str, write: &str, manifests: &str) -> Export {
    let calls = [read, write].map(|path| Call {
        from: "guest".into(),
        to: "inn".into(),
        operation: Some(path.into()),
        wire: Wire { method: Some("GET".into()), path: Some(path.into()), ..Wire::default() },
        is_write: path == write,
        ..Call::default()
    });
    let scope = Scope::Calls { from: None, to: Some("inn".into()), operation: Some(read.into()) };
    let changes =
        [Setting { scope, key: "retry.errors".into(), value: Value::Switch(true), place: None }];
    let files = [Source { name: "inn.yaml".into(), text: manifests.into() }];
    let request = Request { changes: &changes, calls: &calls, files: &files, ..Request::default() };
    settings::export(System::Istio, &request).unwrap()
}

#[test]
fn an_exported_route_takes_all_requests_of_its_read_and_none_of_a_write() {
    for (read, regex) in [("/rooms/[no]", "/rooms/[^/]+"), ("/maps/<path:name>", "/maps/.*")] {
        let export = retry_read(read, "/leave", ROUTES);
        assert!(
            export.unsupported.is_empty() && export.files[0].after.contains(regex),
            "{export:?}"
        );
    }
    for (read, write) in [("/maps/a/b", "/maps/{name...}"), ("/[...page]", "/bill/pay")] {
        let export = retry_read(read, write, ROUTES);
        assert!(export.applied.is_empty() && !export.unsupported.is_empty(), "{export:?}");
    }
}

#[test]
fn the_virtual_service_of_a_canary_gets_no_further_route() {
    let rollout = "apiVersion: argoproj.io/v1alpha1
kind: Rollout
metadata: {name: inn}
spec:
  strategy: {canary: {trafficRouting: {istio: {virtualServices: [{name: doors}]}}}}
  template: {spec: {containers: [{name: inn}]}}
";
    let export = retry_read("/rooms", "/leave", &format!("{ROUTES}---\n{rollout}"));
    assert!(export.applied.is_empty() && export.unsupported[0].reason.contains("Rollout"));
}
