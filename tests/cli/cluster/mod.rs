//! The objects of a cluster against the manifests that made them.
//!
//! `dump.yaml` is what Kubernetes 1.34 printed for `applied.yaml`: see `experiments/testbeds/controllers/dump.py`.

mod drawn;
mod kinds;

use serde_json::Value;

use super::Bench;
use super::export::{hms, read};
use super::repositories::with_files;

const APPLIED: &str = include_str!("applied.yaml");
const DUMP: &str = include_str!("dump.yaml");

fn imported(text: &str) -> Bench {
    let bench = with_files(&[("before.yaml", text)]);
    hms(&bench, "import before.yaml").ok();
    bench
}

fn review(bench: &Bench, text: &str) -> Value {
    bench.write("after.yaml", text);
    let light = "--set episodes={errors=1} --set load[0].arrivals=1/s";
    let ended = hms(bench, &format!("review imported.toml --with after.yaml --json {light}"));
    serde_json::from_str(&ended.stdout).expect(&ended.stderr)
}

/// The same cluster after its autoscaler has added pods, and all have been replaced.
fn later_dump() -> String {
    DUMP.replace("replicas: 2", "replicas: 5")
        .replace("resourceVersion: \"", "resourceVersion: \"9")
        .replace("name: inn-", "name: inn-x")
}

#[test]
fn defaults_bookkeeping_and_autoscaling_are_no_changes() {
    let later = &later_dump();
    for (before, after) in [(DUMP, APPLIED), (APPLIED, later), (DUMP, later), (later, APPLIED)] {
        let found = review(&imported(before), after);
        assert_eq!(found["verdict"], "unchanged", "{found:#}");
    }
}

#[test]
fn a_changed_setting_is_found_alone_even_in_a_value_that_the_lock_hides() {
    let changed = APPLIED
        .replace("initialDelaySeconds: 0", "periodSeconds: 9")
        .replace("minReplicas: 2", "minReplicas: 3")
        .replace("--workers=4", "--workers=6")
        .replace("\"17\"", "\"18\"");
    let found = review(&imported(&later_dump()), &changed);
    let changes: Vec<_> =
        found["changes"].as_array().unwrap().iter().map(|change| &change["text"]).collect();
    let expected = [
        "inn: autoscaler.min 2 → 3",
        "inn: probes.readiness_period_seconds 10 → 9",
        "calls to inn: timeout 17s → 18s",
        "inn: workers 4 → 6",
    ];
    assert_eq!(changes, expected);
    assert_eq!(found["changes"][1]["place"]["line"], 29);
}

#[test]
fn a_field_that_leaves_its_default_or_is_new_is_not_judged() {
    let bench = imported(DUMP);
    for (old, new, field) in [
        ("readOnly: false", "readOnly: true", "readOnly"),
        ("[{port: 80}]", "[{port: 80, targetPort: 82}]", "targetPort"),
        ("clusterIP: None, ", "", "clusterIP"),
        ("storage: 1Gi", "storage: 1G", "storage"),
        ("name: EMPTY", "name: OTHER", "env[OTHER]"),
    ] {
        let found = review(&bench, &APPLIED.replace(old, new));
        assert!(found["not_judged"].to_string().contains(field), "{field}: {found:#}");
    }
}

#[test]
fn the_lock_of_a_cluster_confirms_no_guess_and_the_review_says_what_it_misses() {
    // Other values also give the pods and ReplicaSets other names.
    let other = DUMP.replace("guess-", "wrong-").replace("name: inn-", "name: inn-x");
    let [first, second] = [DUMP, &other].map(imported);
    for file in ["imported.import.lock", "imported.toml", "imported.stack.toml"] {
        assert_eq!(read(&first, file), read(&second, file));
    }
    assert!(review(&first, &other)["notes"].to_string().contains("compared only by their names"));
}

#[test]
fn pods_with_sidecars_of_istio_ask_for_the_rules_of_the_mesh() {
    let pod = "  kind: Pod\n  metadata:\n";
    let meshed =
        DUMP.replace(pod, &format!("{pod}    annotations: {{sidecar.istio.io/status: '{{}}'}}\n"));
    assert!(
        hms(&with_files(&[("a.yaml", &meshed)]), "import a.yaml").ok().contains("virtualservices")
    );
}
