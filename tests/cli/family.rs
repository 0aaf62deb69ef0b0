//! `hms evolve` where the seeds draw assumed values and episodes.

use std::fs;

use serde_json::Value;

use super::Bench;

const SHOP: &str = r#"version = 1
name = "shop"
stack = "istio"
run = { duration = "43s", warmup = "3s", running = true }
cluster = { nodes = 3 }

[[load]]
service = "web"
arrivals = "8/s"
timeout = "3s"

[[service]]
name = "web"
replicas = 1
workers = 200
call = [{ service = "store", timeout = "3s" }]

[[service]]
name = "store"
replicas = 3
workers = [1, 50]
traced = { rate = "8/s", replicas = 3, peak = 12 }

[[service.operation]]
name = "GET /"
wait = "150ms"
traced = { requests = 500, slowest = ["450ms"] }

[episodes]
gray = 1
slow_replica = 1
"#;

fn evolve(bench: &Bench, flags: &[&str]) -> Value {
    bench.write("shop.toml", SHOP);
    bench.hms(&[&["evolve", "shop.toml", "--json"], flags].concat()).json()
}

fn items(list: &Value) -> &[Value] {
    list.as_array().expect("a list")
}

#[test]
fn no_timeout_or_limit_is_offered_that_comes_near_the_traces_and_no_replica_unasked() {
    let bench = Bench::new();
    let plan = evolve(&bench, &["--dry-run"]);
    let least = |plan: &Value, setting: &str| {
        let of_store = |gene: &&Value| gene["place"].to_string().contains("store");
        let mut genes = items(&plan["genes"]).iter().filter(of_store);
        genes.find(|gene| gene["setting"] == setting).map(|gene| gene["values"][0].clone())
    };
    assert_eq!(least(&plan, "timeout"), Some("750 ms".into()));
    assert_eq!(least(&plan, "deadline"), Some("750 ms".into()));
    assert_eq!(least(&plan, "connections.per_service"), Some("24".into()));
    assert_eq!(least(&plan, "replicas"), None);
    let all = evolve(&bench, &["--dry-run", "--genes", "all"]);
    assert_eq!(least(&all, "replicas"), Some("4".into()));
}

#[test]
fn the_result_says_what_is_assumed_why_a_change_helps_and_what_to_measure() {
    let bench = Bench::new();
    let flags = ["--trials", "60", "--no-stress", "--genes", "retry.errors", "--out"];
    let answer = evolve(&bench, &[&flags[..], &["one"]].concat());
    let family = &answer["family"];
    // Both kinds have the same rate. Half of the 40 cases are drawn evenly, and the others from the
    // kind in which the change acts.
    for (kind, cases) in items(&family["by_fault"]).iter().zip([30, 10]) {
        assert!(kind["cases"].as_u64().unwrap().abs_diff(cases) <= 2, "{family:#}");
    }
    let gain = answer["improvement"]["estimate"].as_f64();
    assert!(family["range"][0].as_f64() < gain && gain < family["range"][1].as_f64());
    assert_eq!(family["to_measure"][0]["path"], "episodes.gray", "{family:#}");
    let measure = &family["to_measure"][1];
    assert_eq!(measure["path"], "service.store.workers", "{family:#}");
    let line = SHOP.lines().position(|line| line == "workers = [1, 50]").expect("it is there");
    assert_eq!(measure["line"], line + 1);
    let weak = Vec::from_iter(items(&family["weak_points"]).iter().map(|one| &one["service"]));
    assert_eq!(weak, ["web"]);
    let report = fs::read_to_string(bench.path("one/report.md")).expect("it is written");
    for part in [
        "Error rate in assumed incidents",
        "Helps most when a replica returns errors",
        "attempts of one call reach",
        "web has one replica",
    ] {
        assert!(report.contains(part), "{part}\n{report}");
    }
    let again = evolve(&bench, &[&flags[..], &["two", "--jobs", "1"]].concat());
    assert_eq!((&again["family"], &again["changes"]), (family, &answer["changes"]));
}

#[test]
fn a_change_that_helps_in_every_episode_is_dropped_if_other_faults_make_it_collapse() {
    let bench = Bench::new();
    let busy = r#"version = 1
        stack = "istio"
        run = { duration = "63s", warmup = "3s", running = true }
        cluster = { nodes = 1 }
        load = [{ service = "store", arrivals = "10/s", timeout = "1s", deadline = "4s" }]
        service = [{ name = "store", replicas = 1, workers = 1, queue = 40, wait = "50ms", health = "thread" }]
        episodes = { stuck = 1 }"#;
    bench.write("busy.toml", busy);
    let search = ["evolve", "busy.toml", "--json", "--trials", "60", "--genes", "retry.timeouts"];
    let unaware = bench.hms(&[&search[..], &["--no-stress", "--out", "unaware"]].concat()).json();
    assert_eq!(unaware["changes"][0]["setting"], "retry.timeouts", "{unaware:#}");
    assert!(unaware["improvement"]["low"].as_f64() > Some(0.5), "{unaware:#}");
    let answer = bench.hms(&search).json();
    assert_eq!(answer["verdict"], "nothing_found", "{answer:#}");
}

const LARGE: &str = r#"version = 1
name = "large"
stack = "istio"
run = { duration = "63s", warmup = "3s", running = true }
cluster = { nodes = 3 }
load = [{ service = "api", arrivals = "1700/s", timeout = "10s" }]
service = [{ name = "api", replicas = 3, workers = 100, work = "10us", wait = "50ms" }]

[[fault]]
kind = "gray"
at = "4s"
for = "3s"
errors = 0.6
target = { service = "api", replica = "random" }
"#;

#[test]
fn a_large_system_is_searched_with_fewer_requests_and_judged_with_all() {
    let bench = Bench::new();
    bench.write("large.toml", LARGE);
    let evolve = [
        "evolve",
        "large.toml",
        "--trials",
        "150",
        "--genes",
        "outlier",
        "--out",
        "found",
        "--json",
    ];
    let first = bench.hms(&[&evolve[..], &["--jobs", "2"]].concat());
    assert!(
        first.stderr.contains("This search takes about") && first.stderr.contains("Best so far")
    );
    let result = first.json();
    assert!(result["verdict"].to_string().contains("confirmed"), "{result}");
    assert!(result["notes"].to_string().contains("is from slices of it"), "{result}");
    // A few errors before an ejection are one in 10,000 requests only at the real rate.
    let after = result["conditions"][0]["optimized"]["error_rate"].as_f64().unwrap();
    assert!(after < 5e-4, "{after}");
    let mut again = bench.hms(&[&evolve[..], &["--jobs", "1", "--resume"]].concat()).json();
    assert_eq!(again["trials_run"], 0);
    for key in ["trials_run", "wall_seconds"] {
        again[key] = result[key].clone();
    }
    assert_eq!(result, again);
    let picked = bench.hms(&["evolve", "found", "--point", "1", "--json"]).json();
    assert_eq!(picked["conditions"], result["conditions"]);
}
