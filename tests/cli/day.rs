//! A day's work with a shop of one's own: describe it with what monitoring measured, run, change,
//! sweep, interrupt, go on, compare, export.

#![cfg(target_os = "linux")]

use std::fs;
use std::io::Write;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use flate2::Compression;
use flate2::write::GzEncoder;

use super::{Bench, Ended};

const SHOP: &str = r#"version = 1
name = "my shop"
[run]
duration = "60s"
warmup = "5s"
[cluster]
regions = ["eu", "us"]
nodes = 6
[network]
matrix = "rtt.json.gz"
[[service]]
name = "web"
replicas = 4
call = [{ service = "cart", timeout = "300ms" }]
[[service]]
name = "cart"
replicas = 2
[[load]]
name = "=1+2"
service = "web"
arrivals = { kind = "counts", file = "requests.csv", series = "web" }
timeout = "500ms"
[[fault]]
kind = "crash"
at = "20s"
for = "5s"
target = { node = 1 }
"#;

/// As Grafana exports it, and a spreadsheet saves it again.
const REQUESTS: &str = "sep=;\r\nTime;web;cart\r\n2024-05-01 09:00:00;80,5 req/s;20 req/s\r\n\
    2024-05-01 09:00:15;120 req/s;30 req/s\r\n";

const LATENCIES: &str = r#"{"status":"success","data":{"resultType":"vector","result":[
{"metric":{"__name__":"ping_rtt_seconds","source":"eu","target":"us"},"value":[1714554000,"0.08"]},
{"metric":{"__name__":"ping_rtt_seconds","source":"us","target":"eu"},"value":[1714554000,"0.082"]}]}}"#;

const CAMPAIGN: &str = r#"version = 1
scenario = "shop.toml"
replicates = 60
[axes]
"stack.breaker.enabled" = [true, false]
"#;

/// Starts a sweep, and interrupts it once some of its runs are kept.
fn interrupted_sweep(bench: &Bench) -> Ended {
    let mut command =
        bench.command(&["sweep", "breakers.toml", "--out", "breakers", "--jobs", "1"]);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let begun = Instant::now();
    while !bench.path("breakers/shards/000001").exists() {
        assert!(child.try_wait().unwrap().is_none(), "it ended before it stored anything");
        assert!(begun.elapsed() < Duration::from_secs(300), "it stored nothing");
        std::thread::park_timeout(Duration::from_millis(2));
    }
    assert!(
        Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap().success()
    );
    Ended::from(child.wait_with_output().unwrap())
}

#[test]
fn a_shop_is_described_run_changed_swept_interrupted_compared_and_exported() {
    let bench = Bench::new();
    // An editor of Windows saves UTF-16 with a byte-order mark.
    let utf_16: Vec<u8> =
        format!("\u{feff}{SHOP}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    fs::write(bench.path("shop.toml"), utf_16).unwrap();
    bench.write("requests.csv", REQUESTS);
    let mut packer = GzEncoder::new(
        fs::File::create(bench.path("rtt.json.gz")).unwrap(),
        Compression::default(),
    );
    packer.write_all(LATENCIES.as_bytes()).unwrap();
    packer.finish().unwrap();
    assert!(bench.hms(&["check", "shop.toml"]).ok().contains("scenario my shop: 6 hosts"));

    let run = bench.hms(&["run", "shop.toml", "--json"]).json();
    let availability = run["objectives"]["availability"]["value"].as_f64().unwrap();
    assert!((0.5..=1.0).contains(&availability), "{run}");
    let changed = bench
        .hms(&[
            "run",
            "shop.toml",
            "--set",
            "service.cart.replicas=1",
            "--out",
            "changed",
            "--json",
        ])
        .json();
    assert_ne!(run["trace_hash"], changed["trace_hash"]);

    bench.write("breakers.toml", CAMPAIGN);
    interrupted_sweep(&bench).fails(130, &["run the same command to continue"]);
    let resumed = bench.hms(&["sweep", "breakers.toml", "--out", "breakers", "--json"]);
    assert_eq!((&resumed.json()["measured"], &resumed.json()["missing"]), (&120.into(), &0.into()));
    let compared = bench
        .hms(&["compare", "breakers@0", "breakers@1", "--objective", "availability", "--json"])
        .json();
    assert_eq!(compared["objectives"]["availability"]["pairs"], 60, "{compared}");

    let exported = bench.hms(&["export", "latest", "--table", "loads"]).ok().to_owned();
    assert!(exported.contains(",'=1+2,") && !exported.contains(",=1+2"), "{exported}");
    bench.hms(&["plot", "latest", "--kind", "goodput", "--out", "goodput.svg"]).ok();
    assert!(
        fs::read_to_string(bench.path("goodput.svg")).unwrap().contains("my shop: client requests")
    );
}
