//! What attributes and links say counts, and not what a span is called.

use serde_json::{Value, json};

use super::*;

/// Each kind of request with its service, and with `!` if it writes by itself.
fn kinds(model: &Model) -> Vec<String> {
    let mut names = Vec::new();
    for service in &model.services {
        for kind in &service.operations {
            let mark = if kind.access.is_write() { "!" } else { "" };
            names.push(format!("{} {}{mark}", service.name, kind.name));
        }
    }
    names.sort();
    names
}

#[test]
fn the_name_of_a_proxys_span_hides_no_operation() {
    for (name, component, is_application_traced) in [
        ("inn.town.svc.cluster.local:80/*", "", true),
        ("inn.town.svc.cluster.local:80/*", "", false),
        ("ingress", "proxy", false),
        ("handle", "", false),
    ] {
        let mut rows = Vec::new();
        for (method, path) in [("GET", "/rooms"), ("POST", "/book"), ("POST", "/quote")] {
            rows.push(format!("1,,inn,{name},server,{component},{method},http://inn{path}"));
            rows.extend(
                is_application_traced.then(|| format!("2,1,inn,{method} {path},server,,,")),
            );
        }
        let model = measure(table("kind,component,http.method,http.url", rows)).unwrap();
        assert_eq!(
            kinds(&model),
            ["inn GET /rooms", "inn POST /book!", "inn POST /quote!"],
            "{name}"
        );
    }
}

#[test]
fn regular_expressions_are_routes_in_a_name_and_in_an_attribute() {
    for row in ["1,,inn,GET ROUTE,", "1,,inn,GET,ROUTE"] {
        let routes = [r"^rooms/(?P<no>\d+)/$", r"^rooms/(?P<no>\d+)/bill/$"];
        let model = measure(table("http.route", routes.map(|route| row.replace("ROUTE", route))));
        assert_eq!(kinds(&model.unwrap()), ["inn GET /rooms/{id}/", "inn GET /rooms/{id}/bill/"]);
    }
}

#[test]
fn the_path_of_an_operation_takes_all_its_traced_urls() {
    for (urls, path) in [
        (["/rooms/1", "/rooms/suite"], "/rooms/:no"),
        (["/v2/rooms/1", "/v2/rooms/suite"], "/v2/rooms/:no"),
        (["/rooms/1", "/rooms/2/"], "/rooms/:no*"),
        (["/rooms/1", "/zimmer/2"], "/*"),
    ] {
        let rows = urls.map(|url| format!("1,,inn,GET,/rooms/:no,{url}"));
        let model = measure(table("http.route,url.path", rows)).unwrap();
        assert_eq!(model.operations()[0].wire.path.as_deref(), Some(path));
        assert_eq!(says(&model, "do not match their traced URLs"), path != "/rooms/:no");
    }
}

#[test]
fn only_a_get_for_a_fixed_path_is_a_probe() {
    let names = ["POST /ping", "GET /rooms/7/ready", "GET /ready", "grpc.health.v1.Health/Check"];
    let model = measure(table("kind", names.map(|name| format!("1,,inn,{name},server")))).unwrap();
    assert_eq!(kinds(&model), ["inn GET /rooms/{id}/ready", "inn POST /ping!"]);
    assert!(says(&model, "inn GET /ready (1)"));
}

#[test]
fn housekeeping_is_no_write() {
    for (span, is_write) in [
        ("sql.conn.reset_session,mysql,", false),
        ("sql.rows,mysql,", false),
        ("SET,mysql,SET NAMES utf8", false),
        ("SET,postgresql,", false),
        ("SETEX,redis,SETEX ? ? ?", true),
        ("sql.conn.exec,mysql,", true),
        ("SET,redis,SET lock ? NX", true),
        ("INCR,redis,INCR ?", true),
    ] {
        let rows = ["1,,inn,GET /,,".to_owned(), format!("2,1,inn,{span}")];
        let model = measure(table("db.system,db.statement", rows)).unwrap();
        assert_eq!(model.services[1].operations[0].access.is_write(), is_write, "{span}");
    }
}

#[test]
fn a_set_fills_a_cache_only_after_a_lookup_in_its_store_and_without_an_option() {
    for (calls, is_write) in [
        ("redis,GET ?|redis,SET ? ?", false),
        ("redis,GET ?|mysql,SELECT a FROM b|redis,SET ? ? ? ?|redis,SETEX ? ? ?", false),
        ("redis,HGETALL update:7|redis,HSET ? ? ?", false),
        ("redis,get room|redis,set room [3 other arguments]", false),
        (",SET search_path = inn", false),
        (",SET ? ?", true),
        ("redis,SET vote:room=7 ?", true),
        ("redis,SET ? ?|redis,GET ?", true),
        ("redis,PING|redis,EXISTS ?|redis,SET ? ?", true),
        ("memcached,get ?|redis,SET ? ?", true),
        ("redis,GET ?|redis,SET ? ? ?", true),
        ("redis,GET ?|redis,SET door ? ? ? ?", true),
        ("redis,get room|redis,set door [4 other arguments]", true),
    ] {
        let mut spans = Spans::default();
        let mut csv = "trace_id,span_id,parent_id,start_ms,duration_ms,service,name,kind,\
            db.system,db.statement\n1,1,,0,9,inn,GET /,server,,\n"
            .to_owned();
        for (call, id) in calls.split('|').zip(2..) {
            csv += &format!("1,{id},1,{id},1,inn,ask,client,{call}\n");
        }
        traces::read("t", csv.as_bytes(), &mut spans).unwrap();
        let model = measure(spans).unwrap();
        assert_eq!(kinds(&model).concat().contains('!'), is_write, "{calls}");
    }
}

#[test]
fn a_vote_in_the_same_store_leaves_a_cache_fill_a_read() {
    let rows = [
        "1,,inn,GET /rooms,",
        "2,1,inn,GET,redis",
        "3,1,inn,SET,redis",
        "1,,inn,GET /vote,",
        "2,1,inn,SET,redis",
    ];
    let model = measure(table("db.system", rows.repeat(30))).unwrap();
    for page in &model.services[0].operations {
        let writes = page.calls.iter().any(|call| model.operation(call.target).access.is_write());
        assert_eq!(writes, page.name == "GET /vote", "{:?}", kinds(&model));
    }
}

#[test]
fn a_gateway_is_no_service_unless_nothing_else_is_traced() {
    let gateway = ["1,,door,in,server,router~10.1.1.1", "2,1,door,out,client,router~10.1.1.1"];
    let rows = [&gateway[..], &["3,2,inn,GET /,server,"], &gateway].concat();
    let model = measure(table("kind,node_id", rows)).unwrap();
    assert_eq!(kinds(&model), ["inn GET /"]);
    assert!(says(&model, "reach no traced service: 1") && !says(&model, "span is missing"));
    assert_eq!(service_names(&measure(table("kind,node_id", gateway)).unwrap()), "door");
}

#[test]
fn a_host_with_two_labels_names_a_callee_only_if_it_is_a_known_service() {
    for (call, namespace, services) in [
        ("keys,,", None, "inn keys"),
        (",,http://keys:80/a", None, "inn keys"),
        (",bar.town:80,", Some("town"), "bar inn"),
        (",,http://bar.town/a", None, "bar inn"),
        (",bar.city,", Some("town"), "inn"),
        (",bar.com,", None, "inn"),
    ] {
        let rows = ["1,,inn,GET /,server,,,".to_owned(), format!("2,1,inn,GET,client,{call}")];
        let mut spans = table("kind,service.peer.name,server.address,url.full", rows);
        spans.know_service("bar", namespace);
        assert_eq!(service_names(&measure(spans).unwrap()), services, "{call}");
    }
}

#[test]
fn stated_sampling_gives_the_share_of_traced_requests() {
    for (fields, share) in [
        (["ot=rv:1;th:c,,"; 2], Some(0.25)),
        ([",probabilistic,0.125"; 2], Some(0.125)),
        (["ot=th:c,,", "ot=th:0,,"], Some(0.4)),
        ([",ratelimiting,0.5", "ot=th:fffffffffffffff,,"], None),
    ] {
        let rows = fields.map(|fields| format!("1,,inn,GET /,{fields}"));
        let model = measure(table("TraceState,sampler.type,sampler.param", rows)).unwrap();
        assert_eq!(model.sampling, share, "{fields:?}");
    }
}

/// A span of a broker's client. Its ids are those of its trace, itself, and its parent.
fn message_span(service: &str, kind: &str, ids: [u8; 3], link: Option<[u8; 2]>) -> Value {
    let links = link.map(|[trace, span]| json!({ "traceId": trace, "spanId": span }));
    let span = json!({
        "traceId": ids[0], "spanId": ids[1], "parentSpanId": ids[2], "name": kind, "kind": kind,
        "startTimeUnixNano": 1, "links": links,
        "attributes": [{ "key": "messaging.system", "value": "kafka" }],
    });
    let resource = json!({ "attributes": [{ "key": "service.name", "value": service }] });
    json!({ "resource": resource, "scopeSpans": [{ "spans": [span] }] })
}

#[test]
fn linked_consumers_are_asynchronous_calls_and_polls_are_no_load() {
    let file = json!({ "resourceSpans": [
        message_span("inn", "server", [9, 1, 0], None),
        message_span("inn", "producer", [9, 2, 1], None),
        message_span("maid", "client", [2, 1, 0], None),
        message_span("maid", "consumer", [2, 2, 1], Some([9, 2])),
        message_span("maid", "producer", [2, 3, 2], None),
        message_span("laundry", "consumer", [1, 1, 0], Some([2, 3])),
        message_span("laundry", "consumer", [3, 1, 0], Some([7, 7])),
        message_span("circle", "consumer", [4, 1, 0], Some([5, 1])),
        message_span("circle", "consumer", [5, 1, 0], Some([4, 1])),
    ]});
    let mut spans = Spans::default();
    traces::read("t", file.to_string().as_bytes(), &mut spans).unwrap();
    let model = measure(spans).unwrap();
    let expected =
        ["inn server 0: maid(Async)", "laundry consumer 0:", "maid consumer 0: laundry(Async)"];
    assert_eq!(outline(&model), expected);
    assert_eq!(model.figures.requests, 1);
    assert!(says(&model, "maid client (1), laundry consumer (1)"), "{:?}", model.notes);
}
