//! Harm that shows only under a rare fault, a long one, or at a workload without requests.

use super::Bench;
use super::export::hms;
use super::passing_faults::{harm, imported};
use super::review::assert_replays;

const PROXY: &str = "\
defaults
    mode http
    timeout connect 2s
    timeout server 60s
frontend users
    bind 127.0.0.1:80
    default_backend web
backend web
    option httpchk GET /up
    server a 127.0.0.1:81 check
    server b 127.0.0.1:82 check
";

const PODS: &str = "\
apiVersion: apps/v1
kind: Deployment
metadata: {name: maps}
spec:
  replicas: 2
  template:
    metadata: {labels: {app: maps}}
    spec:
      containers:
      - name: app
        image: maps:1
        livenessProbe: {httpGet: {path: /, port: 80}, timeoutSeconds: 8, failureThreshold: 4}
";

const SERVICE: &str = "\
apiVersion: v1
kind: Service
metadata: {name: maps}
spec: {selector: {app: maps}, ports: [{name: http, port: 80}]}
";

/// Four requests a second to a service, for two routes in turn.
fn spans(service: &str) -> String {
    let mut text = "trace_id,span_id,parent_id,service,name,start_ms,duration_ms\n".to_owned();
    for (number, route) in (1..=120_u64).zip(["list", "cart"].iter().cycle()) {
        let start = 1_700_000_000_000 + 250 * number;
        text += &format!("{number},1,,{service},GET /{route},{start},20\n");
    }
    text
}

#[test]
fn ejection_is_harm_when_one_route_is_broken() {
    let bench = imported(&[("spans.csv", &spans("web")), ("haproxy.cfg", PROXY)]);
    let changed = PROXY.replace(" check", " check observe layer7 on-error mark-down error-limit 2");
    let finding = harm(&bench, "haproxy.cfg", &changed);
    assert!(finding["sentence"].as_str().unwrap().contains("one route of web"), "{finding}");
    assert_replays(&bench, &finding);
}

#[test]
fn a_check_that_admits_replicas_much_later_is_harm_after_all_have_failed() {
    let bench = imported(&[("spans.csv", &spans("web")), ("haproxy.cfg", PROXY)]);
    let finding = harm(&bench, "haproxy.cfg", &PROXY.replace(" check", " check rise 7"));
    assert_eq!(finding["harm"], "errors", "{finding}");
}

#[test]
fn least_connections_is_worse_when_a_replica_returns_a_status_that_is_not_retried() {
    // Requests overlap, so a replica that fails at once has the fewest connections.
    let busy = spans("web").replace(",20\n", ",900\n");
    let three = format!("{PROXY}    server c 127.0.0.1:83 check\n");
    let bench = imported(&[("spans.csv", &busy), ("haproxy.cfg", &three)]);

    let retries = "    option redispatch 1\n    retry-on conn-failure 500 503\n";
    let finding = harm(&bench, "haproxy.cfg", &format!("{three}{retries}    balance leastconn\n"));
    let sentence = finding["sentence"].as_str().unwrap();
    assert!(sentence.contains("web returns a status that is not retried"), "{finding}");
    assert_replays(&bench, &finding);
}

#[test]
fn a_balancer_that_leaves_workers_idle_is_worse_just_above_the_capacity() {
    let bench = Bench::new();
    let three = format!("{PROXY}    server c 127.0.0.1:83 check\n");
    bench.write("spans.csv", &spans("web").replace(",20\n", ",900\n"));
    bench.write("lb.cfg", &three);
    hms(&bench, "import spans.csv lb.cfg --patience 3s --out my.toml").ok();
    bench.write("lb.cfg", &format!("{three}    balance random(1)\n"));

    let ended = hms(&bench, "review my.toml --with lb.cfg --set episodes={surge=1}");
    ended.fails(7, &[]);
    assert!(ended.stdout.contains("when the load is just above the capacity"), "{}", ended.stdout);
}

#[test]
fn a_second_replica_is_not_worse_for_being_on_a_second_host_that_can_pause() {
    let single = PODS.replace("replicas: 2", "replicas: 1");
    let bench = imported(&[("pods.yaml", &format!("{single}---\n{SERVICE}"))]);
    bench.write("pods.yaml", &format!("{PODS}---\n{SERVICE}"));
    for seed in 1..=4 {
        let review = "review my.toml --with pods.yaml --set episodes={stall=1}";
        hms(&bench, &format!("{review} --seed {seed}")).ok();
    }
}

#[test]
fn slow_checks_last_long_enough_for_the_changed_probe_to_act() {
    let bench = imported(&[("spans.csv", &spans("maps")), ("pods.yaml", PODS)]);
    let finding = harm(&bench, "pods.yaml", &PODS.replace("Seconds: 8", "Seconds: 1"));
    let sentence = "More requests fail when the health checks of maps are slow for 60 s.";
    assert_eq!(finding["sentence"], sentence);
    assert_replays(&bench, &finding);
}

#[test]
fn a_workload_without_requests_is_judged_by_its_restarts() {
    let worker = PODS.replace("maps", "worker");
    let files = |worker: &str| format!("{PODS}---\n{worker}---\n{SERVICE}");
    let bench = imported(&[("pods.yaml", &files(&worker))]);
    let finding = harm(&bench, "pods.yaml", &files(&worker.replace("Seconds: 8", "Seconds: 1")));
    assert_eq!(finding["harm"], "restarts", "{finding}");
    assert_eq!(finding["place"]["line"], 25);

    bench.write("pods.yaml", &files(&worker.replace("Seconds: 8", "Seconds: 9")));
    bench.hms(&["review", "my.toml", "--with", "pods.yaml"]).ok();

    // The rare faults stay at the only service that the episodes name.
    let only = "episodes={down=1,service='worker'}";
    bench.write("pods.yaml", &files(&worker).replace("Seconds: 8", "Seconds: 9"));
    bench.hms(&["review", "my.toml", "--with", "pods.yaml", "--set", only]).ok();
}
