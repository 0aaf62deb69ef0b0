//! `hms stress`: from a scenario to small faults that replay.

use std::fs;

use serde_json::Value;

use super::Bench;

/// Clients retry a service that is busy for 70 % of the time, and works for those who have left.
const FRAGILE: &str = r#"version = 1
name = "fragile"
stack = "off"
[run]
duration = "20s"
warmup = "2s"
[cluster]
nodes = 1
[[service]]
name = "db"
replicas = 1
workers = 2
queue = 200
wait = "280ms"
[[load]]
name = "users"
service = "db"
arrivals = "5/s"
timeout = "3s"
retries = 2
"#;
const QUICK: [&str; 6] = ["stress", "my.toml", "--trials", "8", "--faults", "1"];

fn stress(scenario: &str, more: &[&str]) -> (Bench, Value) {
    let bench = Bench::new();
    bench.write("my.toml", scenario);
    let result = bench.hms(&[&QUICK[..], &["--json", "--out", "found"], more].concat()).json();
    (bench, result)
}

fn finds<'a>(result: &'a Value, effect: &str) -> Vec<&'a Value> {
    result["finds"].as_array().unwrap().iter().filter(|find| find["effect"] == effect).collect()
}

#[test]
fn a_collapse_is_found_shrunk_and_replays_from_its_file_on_any_number_of_threads() {
    let (bench, result) = stress(FRAGILE, &["--jobs", "1"]);
    let find = finds(&result, "collapse")[0];
    assert!(!find["faults"].as_str().unwrap().ends_with("for 20 s"), "{result:#}");
    assert!(result["notes"][0].as_str().unwrap().contains("has no [[slo]]"), "{result:#}");

    let file = format!("found/{}", find["file"].as_str().unwrap());
    let replay = bench.hms(&["run", &file, "--seed", &find["seed"].to_string()]);
    assert!(replay.ok().contains("the run ended in an outage"), "{}", replay.stdout);

    // More load collapses under a weaker fault.
    let points = result["boundary"]["points"].as_array().unwrap();
    let weakest = |load: f64| {
        let collapsed = points.iter().filter(|one| one["load"] == load && one["collapses"] == true);
        collapsed.map(|one| one["strength"].as_f64().unwrap()).fold(f64::INFINITY, f64::min)
    };
    assert!(weakest(1.2) < weakest(0.8), "{points:?}");

    let text = bench.hms(&[&QUICK[..], &["--jobs", "3"]].concat()).ok().to_owned();
    assert!(text.starts_with("fragile with the stack off can collapse:"), "{text}");
    for file in ["stress.json", "find-1.toml", "boundary.svg"] {
        let read = |folder: &str| fs::read(bench.path(folder).join(file)).unwrap();
        assert!(read("found") == read("results/fragile-stress"), "{file}");
    }

    // A short queue ends the collapse, and the new result replaces the old one.
    let mended = ["--set", "service.db.queue=4", "--out", "found", "--json"];
    let mended = bench.hms(&[&QUICK[..], &mended].concat()).json();
    assert!(finds(&mended, "collapse").is_empty(), "{mended:#}");
    assert!(!bench.path("found/boundary.svg").exists());
}

#[test]
fn a_find_names_the_slo_that_it_breaks_and_one_that_is_missed_anyway_is_left_out() {
    let slos = "[[slo]]\nname = \"available\"\nanswered = \"99 %\"\n\
        [[slo]]\nname = \"instant\"\nlatency = \"1ms\"\n";
    let (_, result) = stress(&(FRAGILE.replace("workers = 2", "workers = 50") + slos), &[]);
    assert!(finds(&result, "collapse").is_empty(), "{result:#}");
    assert_eq!(finds(&result, "missed_slo")[0]["missed_slos"], serde_json::json!(["available"]));
    assert!(result["notes"][0].as_str().unwrap().contains("`instant` is left out"), "{result:#}");
}

#[test]
fn a_budget_that_allows_nothing_or_too_much_is_rejected_and_other_folders_are_kept() {
    let bench = Bench::new();
    bench.write("my.toml", FRAGILE);
    for (flag, value, cause) in [
        ("--faults", "0", "allows no fault"),
        ("--strength", "1", "allows no fault"),
        ("--strength", "NaN", "allows no fault"),
        ("--duration", "0s", "allows no fault"),
        ("--strength", "1000", "more than any settings can survive"),
        ("--duration", "2h", "is too long"),
        ("--set", "service.db.errors=1", "fail without any fault"),
        ("--out", ".", "holds no stress test"),
    ] {
        bench.hms(&["stress", "my.toml", flag, value]).fails(2, &[cause]);
    }
    assert_eq!(fs::read_dir(bench.path("")).unwrap().count(), 1);
}

#[test]
fn the_headline_claims_no_more_than_the_trials_show() {
    let headline =
        |set: &str| stress(FRAGILE, &["--set", set]).1["headline"].as_str().unwrap().to_owned();
    assert!(headline("service.db.wait=340ms").contains("can collapse without any fault"));
    assert!(headline("run.events_max=2600").starts_with("Inconclusive"));
    let slow_start = FRAGILE.replace("workers = 2", "workers = 50\nstartup = \"70s\"");
    assert!(finds(&stress(&slow_start, &[]).1, "collapse").is_empty());
}
