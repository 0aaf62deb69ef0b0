//! `hms sweep` as a process: killed, interrupted, resumed.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::Value;

use crate::bench::{Bench, json};

/// Long enough to be killed in the middle, short enough for a test.
const CAMPAIGN: &str = r#"version = 1
name = "small"
scenario = "small.toml"
replicates = 20

[axes]
"stack.health.timeout" = ["250ms", "500ms", "1s"]
"stack.health.heartbeat" = ["50ms", "100ms"]
"#;

const SCENARIO: &str = r#"version = 1
name = "small"
[run]
duration = "60s"
[cluster]
zones = 3
nodes = 6
[[service]]
name = "api"
replicas = 4
[[load]]
name = "users"
service = "api"
arrivals = "100/s"
timeout = "500ms"
[[fault]]
kind = "crash"
at = "20s"
for = "5s"
target = { node = 1 }
"#;

fn bench() -> Bench {
    Bench::new("sweep", SCENARIO, CAMPAIGN)
}

fn tables(folder: &Path) -> Vec<Vec<u8>> {
    ["runs.parquet", "incidents.parquet", "configurations.parquet"]
        .map(|name| fs::read(folder.join(name)).unwrap())
        .into()
}

#[test]
fn a_campaign_that_was_killed_and_interrupted_continues_and_ends_with_the_same_bytes() {
    let bench = bench();
    let mut child = bench.started("killed", "shards/000001");
    child.kill().unwrap();
    child.wait().unwrap();
    assert!(
        !bench.path("killed/runs.parquet").exists() && !bench.path("killed/manifest.json").exists()
    );

    if cfg!(unix) {
        let mut shards = (2..).map(|number| format!("shards/{number:06}"));
        let next = shards.find(|shard| !bench.path("killed").join(shard).exists()).unwrap();
        let child = bench.started("killed", &next);
        let status = Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap();
        assert!(status.success());
        let ended = child.wait_with_output().unwrap();
        assert_eq!(ended.status.code(), Some(130));
        let told = String::from_utf8_lossy(&ended.stderr).into_owned();
        assert!(told.contains("run the same command to continue"), "{told}");
    }

    let resumed = bench.run(&["--out", "killed", "--json"]);
    assert!(String::from_utf8_lossy(&resumed.stderr).contains("already finished"), "it began anew");
    assert_eq!(json(&resumed)["missing"], 0);
    let straight = bench.run(&["--out", "straight", "--json", "--jobs", "2", "--fresh"]);
    assert_eq!(json(&resumed)["results_hash"], json(&straight)["results_hash"]);
    assert_eq!(tables(&bench.path("killed")), tables(&bench.path("straight")));
}

#[test]
fn a_dry_run_shows_the_runs_and_leaves_nothing_behind() {
    let bench = bench();
    let shown = bench.run(&["--dry-run", "--limit", "3"]);
    let text = String::from_utf8_lossy(&shown.stdout).into_owned();
    assert!(
        shown.status.success() && text.contains("6 configurations × 20 replicates = 120 runs"),
        "{text}"
    );
    let plan = json(&bench.run(&["--dry-run", "--json"]));
    assert_eq!(plan["plan"].as_array().unwrap().len(), 120);
    assert!(!bench.path("results").exists());
}

#[test]
fn some_runs_or_one_of_them_can_be_made() {
    let bench = bench();
    let some = bench.run(&["--limit", "4", "--quiet", "--json"]);
    assert_eq!(some.status.code(), Some(5));
    let found: Value = serde_json::from_slice(&some.stdout).unwrap();
    assert_eq!(
        (&found["measured"], &found["missing"], &found["results_hash"]),
        (&4.into(), &116.into(), &Value::Null)
    );
    let plan = json(&bench.run(&["--dry-run", "--json"]));
    let id = plan["plan"][50]["run"].as_str().unwrap();
    let one = bench.run(&["--only", &id[..10], "--keep", "one"]);
    assert_eq!(one.status.code(), Some(0), "{}", String::from_utf8_lossy(&one.stderr));
    let text = String::from_utf8_lossy(&one.stdout).into_owned();
    assert!(text.contains(id) && text.contains("availability"), "{text}");
    let replayed = Command::new(env!("CARGO_BIN_EXE_hms"))
        .args(["replay"])
        .arg(bench.path("one"))
        .output()
        .unwrap();
    assert!(replayed.status.success(), "{}", String::from_utf8_lossy(&replayed.stderr));
    assert_eq!(bench.run(&["--only", "zz"]).status.code(), Some(2));
    assert!(String::from_utf8_lossy(&one.stderr).contains("Results are in one."));

    let of_the_sweep = Command::new(env!("CARGO_BIN_EXE_hms"))
        .arg("replay")
        .arg(bench.path("results/small"))
        .output()
        .unwrap();
    assert_eq!(of_the_sweep.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&of_the_sweep.stderr).contains("--only RUN_ID --keep DIR"));
}

#[test]
fn a_finished_sweep_is_not_replaced_by_one_of_its_runs() {
    let bench = bench();
    fs::write(bench.path("campaign.toml"), CAMPAIGN.replace("replicates = 20", "replicates = 1"))
        .unwrap();
    assert_eq!(json(&bench.run(&["--json"]))["missing"], 0);
    let plan = json(&bench.run(&["--dry-run", "--json"]));
    let ended =
        bench.run(&["--only", plan["plan"][0]["run"].as_str().unwrap(), "--keep", "results/small"]);
    let told = String::from_utf8_lossy(&ended.stderr);
    assert!(
        ended.status.code() == Some(2)
            && told.contains("results/small exists and holds no results of a run"),
        "{told}"
    );
    assert!(bench.path("results/small/runs.parquet").exists());
}

#[test]
fn failed_trials_are_listed_and_end_with_100() {
    let bench = bench();
    let starved = CAMPAIGN
        .replace("replicates = 20", "replicates = 2\n[set]\n\"scenario.run.events_max\" = 10000");
    fs::write(bench.path("campaign.toml"), starved).unwrap();
    let ended = bench.run(&["--out", "out"]);
    assert_eq!(ended.status.code(), Some(100));
    let text = String::from_utf8_lossy(&ended.stdout).into_owned();
    assert!(text.contains("12 failed:") && text.contains("event limit reached"), "{text}");
}

#[test]
fn the_first_failure_ends_a_sweep_if_asked_and_failed_runs_are_made_again_if_asked() {
    let bench = bench();
    let starved = CAMPAIGN
        .replace("replicates = 20", "replicates = 2\n[set]\n\"scenario.run.events_max\" = 10000");
    fs::write(bench.path("campaign.toml"), starved).unwrap();
    let fails = |arguments: &[&str], parts: &[&str]| {
        let ended = bench.run(&[&["--out", "out", "--jobs", "1"], arguments].concat());
        let told = String::from_utf8_lossy(&ended.stderr).into_owned();
        assert_eq!(ended.status.code(), Some(100), "{told}");
        for part in parts {
            assert!(told.contains(part), "no `{part}` in:\n{told}");
        }
    };
    fails(
        &["--fail-fast"],
        &[
            "stopped at the first run that failed: configuration 0",
            "event limit",
            "1 of 12 runs are in out",
        ],
    );
    fails(&["--fail-fast"], &["a run has failed before", "--retry-failed"]);
    fails(&["--fail-fast", "--retry-failed"], &["stopped at the first run that failed"]);
    fails(&[], &["11 of 12 runs to do", "12 of 12 runs failed"]);
    fails(&["--retry-failed"], &["12 of 12 runs to do"]);
}

#[test]
fn a_sweep_whose_time_is_up_continues_later() {
    let bench = bench();
    fs::write(bench.path("campaign.toml"), CAMPAIGN.replace("replicates = 20", "replicates = 1"))
        .unwrap();
    let ended = bench.run(&["--minutes", "1e-9"]);
    let told = String::from_utf8_lossy(&ended.stderr);
    assert!(
        ended.status.code() == Some(5) && told.contains("the time is up: 0 of 6 runs"),
        "{told}"
    );
    assert_eq!(json(&bench.run(&["--json", "--minutes", "1000"]))["missing"], 0);
}

#[test]
fn more_replicates_in_a_campaign_cost_only_the_new_runs() {
    let bench = bench();
    fs::write(bench.path("campaign.toml"), CAMPAIGN.replace("replicates = 20", "replicates = 1"))
        .unwrap();
    assert_eq!(json(&bench.run(&["--json"]))["out"], "results/small");
    fs::write(bench.path("campaign.toml"), CAMPAIGN.replace("replicates = 20", "replicates = 2"))
        .unwrap();
    let more = bench.run(&["--json"]);
    let told = String::from_utf8_lossy(&more.stderr);
    assert!(
        told.contains("6 finished runs are reused") && told.contains("6 of 12 runs to do"),
        "{told}"
    );
    assert_eq!(
        (&json(&more)["out"], &json(&more)["missing"]),
        (&"results/small-2".into(), &0.into())
    );
}

#[test]
fn an_edited_campaign_gets_a_folder_of_its_own_and_each_continues_in_its_own() {
    let bench = bench();
    let edited = CAMPAIGN.replace("\"250ms\"", "\"300ms\"");
    for (campaign, folder, there) in [
        (CAMPAIGN, "small", 1),
        (&edited, "small-2", 1),
        (CAMPAIGN, "small", 2),
        (&edited, "small-2", 2),
    ] {
        fs::write(bench.path("campaign.toml"), campaign).unwrap();
        let ended = bench.run(&["--limit", "1", "--json"]);
        let found: Value = serde_json::from_slice(&ended.stdout).unwrap();
        assert_eq!(
            (&found["out"], &found["measured"]),
            (&format!("results/{folder}").into(), &there.into())
        );
    }
}

#[test]
fn a_changed_campaign_is_rejected_in_a_named_folder_and_started_again_beside_it() {
    let bench = bench();
    assert_eq!(bench.run(&["--limit", "1", "--quiet"]).status.code(), Some(5));
    fs::write(bench.path("campaign.toml"), CAMPAIGN.replace("\"250ms\"", "\"300ms\"")).unwrap();
    let refused = bench.run(&["--out", "results/small"]);
    let told = String::from_utf8_lossy(&refused.stderr).into_owned();
    assert_eq!(refused.status.code(), Some(2));
    assert!(
        told.contains("campaign.toml has changed") && told.contains("--out results/small-2"),
        "{told}"
    );
    assert_eq!(bench.run(&["--fresh", "--limit", "1", "--quiet"]).status.code(), Some(5));
    assert!(bench.path("results/small-2/campaign.json").exists());
}

#[test]
fn a_pipe_gets_no_bar_and_no_colours() {
    let bench = bench();
    let small = CAMPAIGN.replace("replicates = 20", "replicates = 2");
    fs::write(bench.path("campaign.toml"), small).unwrap();
    let ended = bench.run(&[]);
    assert_eq!(ended.status.code(), Some(0), "{}", String::from_utf8_lossy(&ended.stderr));
    for stream in [&ended.stdout, &ended.stderr] {
        assert!(!stream.contains(&0x1b) && !stream.contains(&b'\r'));
    }
    let text = String::from_utf8_lossy(&ended.stdout).into_owned();
    assert!(text.contains("* best by availability") && text.contains("health.timeout"), "{text}");
}
