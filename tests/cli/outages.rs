//! The built-in outages: each occurs, is named, and ends with the cure that its file states.

use serde_json::Value;

use super::{Bench, repository};

fn error_rate(run: &Value) -> f64 {
    run["objectives"]["client_loss"]["value"].as_f64().unwrap()
}

#[test]
fn each_outage_occurs_is_named_and_is_ended_by_its_cure() {
    let bench = Bench::new();
    for entry in std::fs::read_dir(repository().join("experiments/scenarios/outages")).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap();
        let text = std::fs::read_to_string(&path).unwrap();
        let cure = text.lines().find_map(|line| line.strip_prefix("# Cure: ")).unwrap();
        let run = |flags: &str| {
            let line = format!("run {name} --json --out run --force {flags}");
            bench.hms(&Vec::from_iter(line.split_whitespace())).json()
        };
        let outage = run("");
        assert!(error_rate(&outage) > 0.01, "{name}: {}", error_rate(&outage));
        assert_eq!(outage["diagnosis"]["mechanism"], name.replace('-', "_"));
        let cured = error_rate(&run(cure));
        assert!(cured < error_rate(&outage) / 5.0, "{name}: {cured}");
    }
}

#[test]
fn the_summary_says_why_only_if_there_is_a_mechanism() {
    let bench = Bench::new();
    let outage = bench.hms(&["run", "cold-cache"]);
    assert!(outage.ok().contains("\nWhy: A cold cache overloaded db"), "{}", outage.stdout);
    let calm = bench.hms(&["run", "cold-cache", "--set", "fault=[]", "--out", "calm"]);
    assert!(!calm.ok().contains("Why:"), "{}", calm.stdout);
}
