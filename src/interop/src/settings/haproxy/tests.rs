use hms_machine::protocol::Protocol;
use hms_machine::{Purpose, Seed, Streams};

use crate::note::NoteKind::{Assumed, Ignored, Read};
use crate::settings::Value::Integer;
use crate::settings::harness::*;
use crate::settings::{Call, Scope, System, Value};
use crate::source::Source;

const FILE: &str = r#"# A shop.
userlist admins
    user root insecure-password secret

defaults base
    mode http
    timeout client 30s
    timeout connect 200
    timeout server 30s
    default-server inter 5s

defaults eager from base
    retries 1
    retry-on all-retryable-errors
    option redispatch

frontend www from base
    bind 127.0.0.1:8080
    stats auth "admin:secret # not a comment"
    default_backend api

backend api from eager
    balance leastconn   # Requests differ.
    timeout  server  "2s"
    default-server check fall 2
    server a 127.0.0.1:9001 maxconn 8 cookie check
    server-template b 2-3 127.0.0.1:9002 maxconn 8 weight 2
    server c 127.0.0.1:9003 backup

backend plain from base
    server a 127.0.0.1:9004 # The only one.

defaults
listen db
    bind 127.0.0.1:5432
    server a 127.0.0.1:9005
"#;

fn file() -> [Source; 1] {
    [source("haproxy.cfg", FILE)]
}

fn assert_valid(files: &[Source]) {
    let frontend = source("more.cfg", "frontend more\n    bind 127.0.0.1:8081\n");
    let files = [files[0].clone(), frontend];
    assert_accepted(&["haproxy", "-c", "-f", "haproxy.cfg", "-f", "more.cfg"], &files);
}

#[test]
#[ignore = "needs haproxy"]
fn haproxy_accepts_the_exports() {
    export_every_setting(assert_valid);
    export_an_awkward_name(assert_valid);
    export_a_retry_of_one_operation(assert_valid);
}

#[test]
fn a_backend_inherits_from_named_defaults_and_default_server() {
    let found = import(&file());
    let services = found
        .services
        .iter()
        .map(|service| (service.name.as_str(), service.replicas, service.is_entry));
    let expected = [("api", Some(3), true), ("plain", Some(1), false), ("db", Some(1), true)];
    assert_eq!(Vec::from_iter(services), expected);
    let expected = [
        ("timeout", millis(2_000)),
        ("connect_timeout", millis(200)),
        ("retry.pause", millis(200)),
        ("retry.attempts", Integer(2)),
        ("retry.errors", ON),
        ("balancing.retry_target", choice("other")),
        ("balancing.choice", choice("least_outstanding")),
        ("active_check.interval", millis(5_000)),
        ("active_check.fall", Integer(2)),
        ("active_check.rise", Integer(2)),
        ("connections.per_replica", Integer(8)),
        ("connections.queue_timeout", millis(200)),
    ];
    assert_values(&found.settings, &Scope::calls_to("api"), &expected);
    assert!(has_note(&found, Ignored, "`weight`") && has_note(&found, Ignored, "backup"));
    assert!(has_note(&found, Read, "only connect"));
}

#[test]
fn a_new_defaults_section_resets_everything() {
    let expected = [
        ("timeout", millis(86_400_000)),
        ("retry.attempts", Integer(4)),
        ("retry.refusals", ON),
        ("balancing.retry_target", choice("same")),
        ("active_check.enabled", OFF),
    ];
    assert_values(&import(&file()).settings, &Scope::calls_to("db"), &expected);
}

#[test]
#[ignore = "needs HMS_TEST_DATA"]
fn the_file_of_patroni_is_read() {
    let file = real_file("haproxy-patroni/haproxy.cfg");
    let found = import(&[file]);
    assert_eq!(Vec::from_iter(found.services.iter().map(|service| service.replicas)), [Some(2)]);
    let expected = [
        ("timeout", millis(1_800_000)),
        ("retry.attempts", Integer(3)),
        ("active_check.interval", millis(3_000)),
        ("connections.per_replica", Integer(100)),
    ];
    assert_values(&found.settings, &Scope::calls_to("batman"), &expected);
}

#[test]
fn mistakes_name_their_line_and_no_value() {
    assert_robust(&file()[0]);
    assert_rejected(
        "haproxy.cfg",
        &[
            ("backend a\n timeout server secret\n", 2, "`timeout server` is not followed"),
            ("backend a\n retries \"${secret}\"\n", 2, "is a variable"),
            ("backend a\n stats auth \"a:secret\n", 2, "quote"),
            ("backend a\n{% for s in all %}\n server {{ s }}\n", 2, "template"),
            ("backend a from secret\n mode http\n", 1, "`defaults`"),
            ("backend a\n.if defined(X)\n retries 1\n.endif\n", 3, "`.if`"),
            ("backend a\n server-template s 3-1 a:1\n", 2, "number of servers"),
            ("backend a\n server-template s 100001 a:1\n", 2, "100001 servers"),
            ("backend a\n mode http\nlisten a\n", 3, "has this name"),
        ],
    );
}

#[test]
fn every_setting_of_a_search_returns_from_a_patch_or_fragment() {
    export_every_setting(|_| {});
}

fn export_every_setting(validate: fn(&[Source])) {
    let checks = ("active_check.enabled", ON);
    let limits = ("connections.enabled", ON);
    let examples: &[&[(&str, Value)]] = &[
        &[("timeout", millis(750))],
        &[("connect_timeout", millis(50))],
        &[("retry.attempts", Integer(1))],
        &[("retry.errors", ON), ("retry.timeouts", OFF)],
        &[("retry.errors", OFF), ("retry.timeouts", ON), ("retry.resets", ON)],
        &[("retry.resets", OFF)],
        &[("balancing.retry_target", choice("same")), ("balancing.choice", choice("round_robin"))],
        &[("balancing.retry_target", choice("other"))],
        &[("balancing.choice", choice("power_of_two"))],
        &[("balancing.choice", choice("least_outstanding"))],
        &[checks.clone(), ("active_check.interval", millis(250))],
        &[checks.clone(), ("active_check.fall", Integer(1)), ("active_check.rise", Integer(5))],
        &[checks, ("active_check.observe", ON), ("active_check.error_limit", Integer(3))],
        &[
            limits,
            ("connections.per_replica", Integer(2)),
            ("connections.queue_timeout", millis(400)),
        ],
    ];
    for values in examples {
        for (files, to, other) in
            [(&file()[..], "api", "plain"), (&file(), "plain", "db"), (&[], "api", "db")]
        {
            let calls = [call("users", to), call("users", other)];
            validate(&round_trip(System::Haproxy, files, &calls, values));
        }
    }
}

#[test]
fn a_patch_keeps_comments_spacing_and_line_endings() {
    let values = [
        ("timeout", millis(500)),
        ("connect_timeout", millis(100)),
        ("balancing.choice", choice("round_robin")),
        ("active_check.fall", Integer(1)),
    ];
    let expected = FILE
        .replace("leastconn ", "roundrobin ")
        .replace("\"2s\"\n", "500ms\n    timeout connect 100ms\n    timeout queue 200ms\n")
        .replace("fall 2", "fall 1");
    for newline in ["\n", "\r\n"] {
        let files = [source("haproxy.cfg", &FILE.replace('\n', newline))];
        let edited = round_trip(System::Haproxy, &files, &[call("users", "api")], &values);
        assert_eq!(edited[0].text, expected.replace('\n', newline));
    }
}

#[test]
fn an_export_reports_rounding_side_effects_and_what_it_cannot_write() {
    let calls =
        [call("users", "plain"), call("jobs", "plain"), call("users", "db"), call("a", "b")];
    let odd = Value::Duration(hms_machine::Duration::from_micros(50_400));
    let all = [
        changes(&Scope::calls_to("plain"), &[("connect_timeout", odd), ("hedge.enabled", ON)]),
        changes(&calls[1].scope(), &[("retry.attempts", Integer(2))]),
        changes(&Scope::calls_to("db"), &[("retry.errors", ON)]),
        changes(&Scope::calls_to("b"), &[("timeout", millis(5))]),
        changes(&Scope::Service("db".into()), &[("replicas", Integer(2))]),
    ];
    let export = export(System::Haproxy, &file(), &calls, &all.concat());
    let applied = [("connect_timeout", millis(50)), ("retry.pause", millis(50))];
    assert_eq!(export.applied, changes(&Scope::calls_to("plain"), &applied));
    let mut rejected =
        Vec::from_iter(export.unsupported.iter().map(|rejected| rejected.setting.key.as_str()));
    rejected.sort_unstable();
    assert_eq!(
        rejected,
        ["hedge.enabled", "replicas", "retry.attempts", "retry.errors", "timeout"]
    );
}

#[test]
fn the_name_of_a_service_cannot_add_a_line() {
    export_an_awkward_name(|_| {});
}

fn export_an_awkward_name(validate: fn(&[Source])) {
    let calls = [call("users", "a\n    retries 9 #"), call("users", "a-----retries-9--")];
    let all = changes(&Scope::ALL_CALLS, &[("timeout", millis(100))]);
    let files = patched(&[], &export(System::Haproxy, &[], &calls, &all));
    assert!(!files[0].text.contains("retries 9"));
    assert_eq!(import(&files).services.len(), 2);
    validate(&files);
}

#[test]
fn a_hash_stays_and_only_a_consistent_one_redispatches() {
    let backend = |lines: &str| {
        let text = format!("defaults\n {lines}\nbackend api\n server a 127.0.0.1:9001\n");
        [source("haproxy.cfg", &text)]
    };
    let scope = Scope::calls_to("api");
    let calls = [call("users", "api")];
    let other = [("balancing.retry_target", choice("other"))];
    let wanted = changes(&scope, &[("balancing.choice", choice("round_robin")), other[0].clone()]);
    for hash in ["source", "uri depth 2", "hdr(host)", "url_param id"] {
        let found = import(&backend(&format!("balance {hash}\n option redispatch")));
        assert_values(&found.settings, &scope, &[("balancing.retry_target", choice("same"))]);
        assert!(has_note(&found, Ignored, "`option redispatch`"));
        let export = export(System::Haproxy, &backend(&format!("balance {hash}")), &calls, &wanted);
        assert!(export.files.is_empty() && export.applied.is_empty(), "{hash}");
        assert!(export.unsupported[0].reason.contains("session affinity"));
        assert!(export.unsupported[1].reason.contains("the same server"));
    }
    round_trip(System::Haproxy, &backend("balance source\n hash-type consistent"), &calls, &other);
}

fn api(lines: &str) -> [Source; 1] {
    [source(
        "haproxy.cfg",
        &format!("backend api\n mode http\n {lines}\n server a 127.0.0.1:9001\n"),
    )]
}

#[test]
fn only_listed_statuses_are_retried_and_a_patch_keeps_them() {
    let scope = Scope::calls_to("api");
    let calls = [call("users", "api")];
    let files = api("retry-on 503 408");
    let found = import(&files);
    assert_values(&found.settings, &scope, &[("retry.errors", OFF), ("retry.unavailable", ON)]);
    assert!(has_note(&found, Ignored, "status 408") && has_note(&found, Assumed, "one buffer"));
    assert!(!has_note(&import_for(&files, &[request("GET /")]), Assumed, "one buffer"));
    assert!(has_note(&import(&api("retry-on 500")), Assumed, "only 500"));
    let edited = round_trip(System::Haproxy, &files, &calls, &[("retry.errors", ON)]);
    assert_eq!(edited, api("retry-on 503 408 500"));
    assert_eq!(round_trip(System::Haproxy, &edited, &calls, &[("retry.errors", OFF)]), files);
}

#[test]
fn a_rule_exempts_the_operations_that_it_matches() {
    let calls = ["GET /a/{id}", "HEAD /b", "POST /a/{id}/pay", "PUT /b"].map(request);
    for (condition, retried) in [
        ("", [false; 4]),
        ("if METH_POST", [true, true, false, true]),
        ("if !METH_GET", [true, true, false, false]),
        ("unless { method GET PUT }", [true, false, false, true]),
        ("if writes ! { path -i /B }", [true, true, false, true]),
        ("if { path -m beg /a/ } or METH_HEAD", [false, false, false, true]),
        ("if { path_reg ^/a/[^/]+$ }", [false, true, true, true]),
        ("if METH_PUT || { hdr(once) -m found }", [true, true, true, false]),
    ] {
        let acls = "acl writes method POST\n acl writes method PUT";
        let rule = format!("{acls}\n http-request disable-l7-retry {condition}");
        let frontend = format!("frontend www\n {rule}\n default_backend api\n");
        let apart = [source("www.cfg", &frontend), api("retry-on 500")[0].clone()];
        for files in [&api(&format!("retry-on 500\n {rule}"))[..], &apart] {
            let found = import_for(files, &calls);
            assert_eq!(switches(&found.settings, &calls, "retry.errors"), retried, "{condition}");
            assert_eq!(has_note(&found, Ignored, "disable-l7-retry"), condition.contains("hdr"));
        }
    }
}

#[test]
fn a_retry_of_one_operation_spares_the_others() {
    export_a_retry_of_one_operation(|_| {});
}

fn export_a_retry_of_one_operation(validate: fn(&[Source])) {
    for (read, other, text) in [
        ("GET /cart", "POST /cart", "unless METH_GET\n"),
        ("GET /cart", "GET /stock", "acl retried_get path /cart\n"),
        ("POST /v1.0/{id}/find", "POST /v1.0/{id}/pay", r"path_reg '^/v1\.0/[^/]+/find$'"),
        ("/find", "/pay", "unless retried_path\n"),
    ] {
        let calls = [Call { is_write: false, ..request(read) }, request(other)];
        for files in [&api("http-request allow if LOCALHOST")[..], &[]] {
            let edited = round_trip(System::Haproxy, files, &calls, &[("retry.errors", ON)]);
            let found = import_for(&edited, &calls);
            assert_eq!(switches(&found.settings, &calls, "retry.errors"), [true, false]);
            assert!(edited[0].text.split("allow").next().unwrap().contains(text), "{edited:?}");
            assert_eq!(edited[0].text.contains("wait-for-body"), !read.starts_with("GET"));
            validate(&edited);
        }
    }
}

#[test]
fn the_first_retries_of_a_backend_spare_writes_that_are_not_traced() {
    for (lines, has_rule) in [("retries 2", true), ("retry-on 503", false)] {
        let wanted = changes(&Scope::calls_to("api"), &[("retry.errors", ON)]);
        let export = export(System::Haproxy, &api(lines), &[request("GET /")], &wanted);
        assert_eq!(export.applied, wanted);
        assert_eq!(export.files[0].after.contains("disable-l7-retry unless METH_GET"), has_rule);
    }
}

#[test]
fn operations_share_their_conditions_and_a_write_gains_none() {
    let calls = ["GET /a", "GET /b", "POST /a"].map(request);
    let files = api("retry-on conn-failure empty-response");
    let wanted = changes(&calls[0].scope(), &[("retry.errors", ON)]);
    let export = export(System::Haproxy, &files, &calls, &wanted);
    let reported = [import(&files).settings, export.applied.clone()].concat();
    for settings in [reported, import_for(&patched(&files, &export), &calls).settings] {
        for key in ["retry.errors", "retry.resets"] {
            assert_eq!(switches(&settings, &calls, key), [true, true, false], "{key}");
        }
    }
}

#[test]
fn a_retry_that_cannot_act_on_its_operation_alone_is_not_written() {
    for (lines, read, reason) in [
        ("", "POST /{id}", "no rule can tell"),
        ("", "POST /a'\nretries", "no rule can tell"),
        ("http-request set-path /pay", "POST /find", "no rule can tell"),
        ("http-request disable-l7-retry if METH_POST", "POST /find", "exempts"),
    ] {
        let calls = [Call { is_write: false, ..request(read) }, request("POST /pay")];
        let wanted = changes(&calls[0].scope(), &[("retry.errors", ON)]);
        let export = export(System::Haproxy, &api(lines), &calls, &wanted);
        assert!(export.files.is_empty() && export.applied.is_empty(), "{export:?}");
        assert!(export.unsupported[0].reason.contains(reason), "{export:?}");
    }
}

#[test]
fn patched_checks_keep_their_kind_and_wait_as_long_as_simulated() {
    let values = [("active_check.enabled", ON), ("active_check.interval", millis(300))];
    for (option, only_connects) in
        [("", true), ("option tcp-check", true), ("option httpchk", false)]
    {
        let files = api(&format!("{option}\n timeout check 9s\n default-server check"));
        assert_eq!(has_note(&import(&files), Ignored, "`timeout check`"), !only_connects);
        let edited = round_trip(System::Haproxy, &files, &[call("users", "api")], &values);
        assert_eq!(import(&edited).services[0].checks_only_connect, only_connects);
        assert_eq!(edited[0].text.contains("timeout check 300ms"), !only_connects);
    }
}

#[test]
fn the_protocol_is_read_and_decides_what_can_act() {
    let protocol = |lines, calls: &[Call]| import_for(&api(lines), calls).services[0].protocol;
    assert_eq!(protocol("default-server proto h2", &[]), Some(Protocol::Http2));
    assert_eq!(protocol("mode tcp", &[]), Some(Protocol::Tcp));
    assert_eq!(protocol("mode tcp", &[request("GET /")]), None);
    let mut calls = [request("/shop.Api/Get")];
    calls[0].wire.protocol = Some(Protocol::Grpc);
    let found = import_for(&api("retry-on 500 503"), &calls);
    assert!(found.settings.iter().all(|setting| setting.key != "retry.errors"));
    assert!(has_note(&found, Ignored, "gRPC status"));
    let wanted = changes(&Scope::ALL_CALLS, &[("retry.errors", ON)]);
    let export = export(System::Haproxy, &api(""), &calls, &wanted);
    assert!(export.files.is_empty() && export.unsupported[0].reason.contains("gRPC status"));
}

#[test]
fn any_patch_leaves_tls_affinity_routing_and_other_sections_alone() {
    let lines = [
        "cookie SERVER insert indirect",
        "balance hdr(user)",
        "hash-type consistent",
        "http-request set-header retries 3 # timeout server",
        "http-request disable-l7-retry if METH_PUT",
        "use-server a if { path_beg /admin }",
        "default-server ssl verify required ca-file ca.pem",
        "retry-on 503",
        "timeout server 4s",
    ];
    let options = ["ssl", "sni str(api)", "cookie inter", "send-proxy", "inter 3s", "maxconn 9"];
    let calls = ["GET /a", "POST /a"].map(request);
    let tuned = [
        "timeout ",
        "retr",
        "option redispatch",
        "option httpchk",
        "http-check ",
        "balance r",
        "balance leastconn",
        "http-request disable-l7-retry unless",
    ];
    let unrelated = |text: &str| {
        let mut kept = Vec::new();
        for line in
            text.lines().filter(|line| !tuned.iter().any(|start| line.trim().starts_with(start)))
        {
            let mut words = line.split(' ');
            while let Some(word) = words.next() {
                match word {
                    "cookie" => kept.extend([word, words.next().unwrap()]),
                    "inter" | "maxconn" => drop(words.next()),
                    "check" => {}
                    _ => kept.push(word),
                }
            }
            kept.push("\n");
        }
        kept.join(" ")
    };
    let others = FILE.replace("backend api from", "backend old from") + "backend api from base\n";
    for seed in 0..100 {
        let draw = &mut Streams::new(Seed(seed)).draw(Purpose::named("test/haproxy-patch"), 0, 0);
        let mut own = format!(" mode http\n {}\n", some_of(draw, &lines).join("\n "));
        for name in ["a", "b"] {
            own += &format!(" server {name} 127.0.0.1:1 {}\n", some_of(draw, &options).join(" "));
        }
        let mut wanted = some_changes(draw);
        wanted.extend(changes(&calls[0].scope(), &some_of(draw, &[("retry.resets", ON)])));
        let files = [source("haproxy.cfg", &format!("{others}{own}"))];
        let export = export(System::Haproxy, &files, &calls, &wanted);
        let after = export.files[0].after.strip_prefix(&others).expect("other sections stay");
        assert_eq!(unrelated(after), unrelated(&own), "seed {seed}");
        assert!(after.matches("balance ").count() <= 1, "seed {seed}");
        let reported = [import_for(&files, &calls).settings, export.applied.clone()].concat();
        let read = import_for(&patched(&files, &export), &calls).settings;
        for key in ["retry.errors", "retry.timeouts", "retry.resets"] {
            assert_eq!(
                switches(&reported, &calls, key),
                switches(&read, &calls, key),
                "seed {seed}"
            );
        }
    }
}
