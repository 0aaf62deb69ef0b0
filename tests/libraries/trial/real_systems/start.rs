//! The start of the cluster leaves nothing behind after the warm-up.

use super::{attempts, experiments, failed, run, stack};

/// Replicas become ready at different times, and fail many calls until then.
const STAGGERED: &str = r#"
version = 1
run = { duration = "14s", warmup = "8s" }
cluster = { nodes = 3 }
service = [
    { name = "web", replicas = 3, startup = { kind = "uniform", low = "0.1s", high = "2s" }, call = [{ service = "db" }] },
    { name = "db", replicas = 3, startup = { kind = "uniform", low = "3s", high = "5s" } },
]
load = [{ service = "web", arrivals = { kind = "regular", rate = "60/s" } }]
"#;

const EJECTING: [(&str, &str); 3] = [
    (
        "istio",
        "outlier = { enabled = true, ejected_share = 1.0 }\n\
         probes.readiness_initial_delay_seconds = 30",
    ),
    ("haproxy", "active_check = { enabled = true, interval = \"1s\", fall = 1, rise = 30 }"),
    ("nginx", "passive_check.fail_timeout = \"1min\""),
];

#[test]
fn no_built_in_stack_fails_or_retries_a_request_after_the_warm_up() {
    let files = std::fs::read_dir(experiments().join("stacks"))
        .expect("it is committed")
        .map(|entry| entry.unwrap().path());
    let names = files.filter(|path| path.extension().is_some_and(|ending| ending == "toml"));
    let names: Vec<String> =
        names.map(|path| path.file_stem().unwrap().to_string_lossy().into_owned()).collect();
    assert!(names.len() > 30);
    let mut harmed = Vec::new();
    for (name, changes) in names.iter().map(|name| (name.as_str(), "")).chain(EJECTING) {
        let outcome = run(STAGGERED, stack(name, changes), 1);
        if failed(&outcome) > 0 || attempts(&outcome) > 1.02 {
            harmed.push(format!(
                "{name} {changes}: {} failed, {} attempts",
                failed(&outcome),
                attempts(&outcome)
            ));
        }
    }
    assert_eq!(harmed, Vec::<String>::new());
}

#[test]
fn a_run_without_a_warm_up_keeps_the_ejections_of_its_start() {
    let scenario = STAGGERED.replace("\"8s\"", "\"0s\"");
    for (name, changes) in EJECTING {
        let series = run(&scenario, stack(name, changes), 1).recorder.series;
        assert!(series[12].requests.failed > 0, "{name}");
    }
}
