//! The search and the export change only what can act, and repeat no write.

use serde_json::Value;

use super::Bench;

const SCENARIO: &str = r#"version = 1
stack = "istio"
run = { duration = "10s", warmup = "3s" }
cluster = { nodes = 2 }
load = [{ name = "users", service = "bank", arrivals = "30/s", mix = { get = 3, pay = 1 } }]
fault = [{ kind = "gray", at = "3s", errors = 0.1, target = { service = "bank" } }]

[[service]]
name = "bank"
replicas = 2
operation = [{ name = "get", method = "GET" }, { name = "pay", method = "POST" }]
"#;

fn evolve(scenario: &str, stack: &str, flags: &[&str]) -> (Bench, Value) {
    let bench = Bench::new();
    bench.write("my.toml", scenario);
    bench.write("stack.toml", stack);
    let line = "evolve my.toml --from stack.toml --trials 100 --no-stress --json";
    let answer = bench.hms(&[&Vec::from_iter(line.split(' ')), flags].concat()).json();
    (bench, answer)
}

fn optimized(answer: &Value, figure: &str) -> f64 {
    answer["conditions"][0]["optimized"][figure].as_f64().unwrap()
}

#[test]
fn only_reads_are_retried_and_the_export_singles_them_out() {
    for (system, stack, line) in [
        ("istio", "extends = 'istio'", "exact: GET"),
        ("istio", "extends = 'istio'\nretry.attempts = 1", "exact: GET"),
        ("haproxy", "extends = 'haproxy'", "disable-l7-retry unless"),
        ("grpc", "extends = 'off'\nsystem = 'grpc'", "\"method\": \"get\""),
    ] {
        let (bench, answer) = evolve(SCENARIO, stack, &[]);
        // A tenth of the payments fails, and they are a quarter of the requests.
        assert!((0.02..0.04).contains(&optimized(&answer, "error_rate")), "{stack}: {answer:#}");
        assert_eq!(optimized(&answer, "duplicate_writes"), 0.0);
        let exported = bench.hms(&["export", "results/scenario-evolved", "--to", system]);
        assert!(exported.ok().contains(line), "{}", exported.stdout);
        assert!(exported.stderr.contains("Writes executed twice: 0 % with your settings, 0 %"));
    }
}

#[test]
fn writes_that_no_route_can_leave_out_are_retried_only_if_the_user_allows_it() {
    let scenario = SCENARIO.replace(", method = \"GET\"", "");
    let (_, answer) = evolve(&scenario, "extends = 'istio'", &[]);
    assert!(optimized(&answer, "error_rate") > 0.08, "{answer:#}");
    assert!(answer["notes"].to_string().contains("--allow-duplicate-writes"));

    let (bench, answer) = evolve(&scenario, "extends = 'istio'", &["--allow-duplicate-writes"]);
    assert_eq!(answer["verdict"], "confirmed_with_warnings");
    assert!(optimized(&answer, "duplicate_writes") > 0.015);
    assert!(
        bench
            .hms(&["export", "results/scenario-evolved", "--to", "istio"])
            .ok()
            .contains("retryOn")
    );
}

#[test]
fn a_search_without_a_result_names_the_write_that_nginx_would_repeat() {
    let scenario = SCENARIO.replace("method = \"POST\"", "method = \"GET\", idempotent = false");
    let (bench, _) = evolve(&scenario, "extends = 'nginx'", &["--dry-run"]);
    let ended =
        bench.hms(&["evolve", "my.toml", "--from", "stack.toml", "--trials", "100", "--json"]);
    assert!(
        ended.stdout.contains("repeat these writes: bank pay."),
        "{}{}",
        ended.stdout,
        ended.stderr
    );
}

#[test]
fn the_search_is_not_offered_what_cannot_act_or_cannot_be_written() {
    let plain = SCENARIO.replace(", method = \"GET\"", "").replace(", method = \"POST\"", "");
    let offers = |scenario: &str, system: &str, setting: &str| {
        let (_, plan) = evolve(scenario, &format!("extends = '{system}'"), &["--dry-run"]);
        plan["genes"].as_array().unwrap().iter().any(|gene| gene["setting"] == setting)
    };
    let speaking = |protocol: &str| format!("{plain}protocol = '{protocol}'");
    for (scenario, system, setting) in [
        (speaking("grpc"), "istio", "connections.per_service"),
        (speaking("grpc"), "istio", "retry.errors"),
        (speaking("tcp"), "istio", "retry.attempts"),
        (plain.replace("arrivals", "gateways = 0, arrivals"), "istio", "timeout"),
        (SCENARIO.replace("GET", "PATCH"), "nginx", "retry.errors"),
    ] {
        assert!(
            offers(&plain, system, setting) && !offers(&scenario, system, setting),
            "{setting}"
        );
    }
    assert!(offers(&plain, "istio", "replicas") && !offers(&plain, "haproxy", "replicas"));
}

#[test]
fn an_unknown_protocol_and_what_does_not_fit_a_protocol_are_rejected() {
    let bench = Bench::new();
    let limit = "connections = { enabled = true, per_service = 8 }";
    bench.write("stack.toml", &format!("extends = 'istio'\n[[override]]\nto = 'bank'\n{limit}"));
    for (key, expected) in [
        ("protocol = 'grcp'", ["my.toml:12", "grcp", "grpc"]),
        ("protocol = 'tcp'", ["my.toml:11", "`method` has no effect", "remove it"]),
        ("error_status = 'internal'", ["my.toml:12", "no status `internal`", "500, 503"]),
        ("protocol = 'http2'", ["stack.toml:4", "share one connection", "bulkhead.caller"]),
    ] {
        bench.write("my.toml", &format!("{SCENARIO}{key}"));
        bench.hms(&["run", "my.toml", "--stack", "stack.toml"]).fails(2, &expected);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_live_run_refuses_the_keys_that_it_cannot_follow() {
    let bench = Bench::new();
    let scenario = SCENARIO.replace("arrivals", "gateways = 2, arrivals");
    bench.write("my.toml", &format!("{scenario}abandoned = 'cancel'\nhealth = 'workers'"));
    let keys = ["load[0].gateways", "service[0].abandoned", "service[0].health"];
    bench.hms(&["live", "my.toml"]).fails(2, &keys);
}

#[test]
fn an_import_keeps_the_search_from_what_its_files_cannot_take() {
    let offered = |lines: &str| {
        let bench = Bench::new();
        let mut spans = "trace_id,span_id,parent_id,service,name,start_ms,duration_ms\n".to_owned();
        for trace in 1..=120_u64 {
            let name = if trace % 3 == 0 { "POST /pay" } else { "GET /balance" };
            spans += &format!("{trace},1,,bank,{name},{},9\n", 1_700_000_000_000 + 100 * trace);
            spans += &format!("{trace},2,1,audit,GET /log,{},3\n", 1_700_000_000_002 + 100 * trace);
        }
        bench.write("spans.csv", &spans);
        let servers = "  server a 127.0.0.1:1\n  server b 127.0.0.1:2\n";
        bench.write("haproxy.cfg", &format!("listen bank\n  bind :80\n  {lines}\n{servers}"));
        bench.hms(&["import", "spans.csv", "haproxy.cfg", "--out", "my.toml"]).ok();
        let genes = bench.hms(&["evolve", "my.toml", "--dry-run", "--json"]).json().to_string();
        assert!(!genes.contains("audit") && !genes.contains("all calls"), "no backend: {genes}");
        ["balancing.choice", "retry.errors"].map(|setting| genes.contains(setting))
    };
    assert_eq!(offered("mode http\n  balance random"), [true, true]);
    assert_eq!(offered("mode http\n  balance source"), [false, true]);
    assert_eq!(offered("mode tcp"), [true, false]);
}

#[test]
fn a_route_that_is_stated_to_be_idempotent_is_retried_although_it_calls_a_write() {
    let calling =
        "method = 'GET', idempotent = true, call = [{ service = 'log', idempotent = false }] }";
    let scenario = SCENARIO.replace("method = \"GET\" }", calling) + "[[service]]\nname = 'log'\n";
    let (_, stated) = evolve(&scenario, "extends = 'istio'", &["--genes", "retry.errors"]);
    assert!(optimized(&stated, "error_rate") < 0.05, "{stated:#}");
    assert_eq!(optimized(&stated, "duplicate_writes"), 0.0);
    assert!(stated["notes"].to_string().contains("`idempotent = true`: bank get"), "{stated:#}");
}
