//! `hms evolve` on HMS's own stack: genes, objectives, algorithms and the Pareto front.

use std::collections::BTreeSet;
use std::fs;

use serde_json::Value;

use super::{Bench, Ended};

/// The host of the only replica crashes, so users wait until the replica has been moved.
const SCENARIO: &str = r#"version = 1
name = "mine"
run = { duration = "9s", warmup = "2s" }
cluster = { nodes = 3 }
service = [{ name = "api", replicas = 1, startup = "200ms" }]
load = [{ service = "api", arrivals = "20/s", timeout = "200ms" }]
fault = [{ kind = "crash", at = "3s", target = { service = "api", replica = 0 } }]
"#;
const SHORT: &str = "evolve mine.toml --no-stress --objective time_to_restore --json";

fn bench() -> Bench {
    let bench = Bench::new();
    bench.write("mine.toml", SCENARIO);
    bench
}

fn hms(bench: &Bench, line: &str) -> Ended {
    bench.hms(&Vec::from_iter(line.split(' ')))
}

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or_else(|| panic!("{value} is no number"))
}

fn texts<'a>(list: &'a Value, key: &str) -> BTreeSet<&'a str> {
    list.as_array().unwrap().iter().map(|one| one[key].as_str().unwrap()).collect()
}

fn components(list: &Value) -> BTreeSet<&str> {
    texts(list, "setting").into_iter().flat_map(|name| name.split('.').next()).collect()
}

#[test]
fn the_genes_are_the_components_that_are_on_or_those_that_are_named() {
    let bench = bench();
    let genes =
        |more: &str| hms(&bench, &format!("{SHORT} --dry-run {more}")).json()["genes"].take();
    let (full, default) = (genes("--from full"), genes("--genes all"));
    for component in ["health", "supervisor", "placement", "coordination", "breaker", "timeout"] {
        assert!(components(&full).contains(component), "{component}");
    }
    assert!(!components(&full).contains("replicas") && components(&default).contains("replicas"));
    assert!(!components(&default).contains("coordination"));
    let named = genes("--genes placement,retry.attempts");
    assert_eq!(components(&named), ["placement", "retry"].into());
    assert!(!texts(&named, "setting").contains("retry.pause"));
}

#[test]
fn unknown_names_get_the_valid_ones_before_any_trial() {
    let bench = bench();
    for (more, parts) in [
        ("--genes helth", ["`helth`", "health, "]),
        ("--from istio --genes health", ["`health`", "timeout"]),
        ("--objective mttr", ["`mttr`", "time_to_restore"]),
        ("--algorithm best", ["no such algorithm", "guided, nsga2"]),
        ("--algorithm moea-d", ["needs several objectives", "cma-es"]),
        ("--objective false_alarms --algorithm cma-es", ["one objective only", "moea-d"]),
    ] {
        hms(&bench, &format!("{SHORT} {more}")).fails(2, &parts);
    }
    assert!(!bench.path("results").exists());
}

#[test]
fn the_guided_strategy_and_one_for_vectors_both_shorten_the_outage_of_a_crash() {
    let bench = bench();
    let time = |stack: &str| {
        let run = hms(&bench, &format!("run mine.toml --json --seed 77 --stack {stack}")).json();
        number(&run["objectives"]["restore_mean"]["value"])
    };
    let before = time("default");
    for name in ["guided", "nsga2"] {
        let more = format!("--genes health,placement --trials 100 --algorithm {name} --out {name}");
        let answer = hms(&bench, &format!("{SHORT} {more}")).json();
        assert!(number(&answer["improvement"]["low"]) > 0.15, "{answer:#}");
        assert!(time(name) < 0.85 * before, "{name}");
        let report = fs::read_to_string(bench.path(name).join("report.md")).unwrap();
        for plot in ["convergence.svg", "detection.svg", "restoration.svg", "phases.svg"] {
            assert!(report.contains(plot) && bench.path(name).join(plot).is_file(), "{plot}");
        }
    }
    hms(&bench, "export guided --to istio").fails(2, &["only HMS's own stack has it"]);
}

#[test]
fn two_objectives_give_a_front_of_which_any_point_can_be_confirmed() {
    let bench = bench();
    let search = |jobs: u8| {
        let more = "--objective replica_seconds --genes health,placement,replicas --trials 200";
        hms(&bench, &format!("{SHORT} {more} --jobs {jobs} --out on-{jobs}")).json()
    };
    let read = |file: &str| fs::read(bench.path(file)).unwrap();
    let (answer, _) = (search(1), search(3));
    for file in ["answer.json", "recovery.json", "front.svg", "front.parquet"] {
        assert!(read(&format!("on-1/{file}")) == read(&format!("on-3/{file}")), "{file}");
    }
    let front = answer["front"].as_array().unwrap();
    for pair in front.windows(2) {
        let rise = |at: usize| number(&pair[1]["values"][at]) - number(&pair[0]["values"][at]);
        assert!(rise(0) > 0.0 && rise(1) < 0.0, "{answer:#}");
    }
    // The quickest point has more replicas, which equal weights do not pay for.
    assert_eq!(front[0]["chosen"], false, "{answer:#}");
    let picked = hms(&bench, "evolve on-1 --point 1 --json").json();
    assert_eq!(texts(&picked["changes"], "text"), texts(&front[0]["changes"], "text"));
    assert_eq!(picked["verdict"], "confirmed_with_warnings");
    assert!(picked["warnings"].to_string().contains("trade-off: replica-seconds"), "{picked:#}");
    assert!(String::from_utf8(read("on-1/best/recommended.toml")).unwrap().contains("replicas ="));
    hms(&bench, "evolve on-1 --point 99").fails(2, &["no such point", "from 1 to"]);
}

#[test]
fn keeping_the_settings_comes_with_what_was_out_of_reach() {
    let line = "evolve mine.toml --from kubernetes --genes probes --trials 20";
    let text = hms(&bench(), line).ok().to_owned();
    for part in ["Keep your settings", "left out replicas", "Timeouts and retries were out of"] {
        assert!(text.contains(part), "{text}");
    }
}

#[test]
fn a_sweep_gives_no_time_to_detect_for_a_fault_that_ends_within_a_second() {
    let bench = bench();
    for kind in ["pause", "hang"] {
        bench.write(
            "mine.toml",
            &SCENARIO.replace("\"crash\"", &format!("'{kind}', for = '200ms'")),
        );
        bench.write(
            "sweep.toml",
            "version = 1\nscenario = 'mine.toml'\nreplicates = 2\nobjectives = ['detection_mean']",
        );
        hms(&bench, &format!("sweep sweep.toml --out {kind}")).ok();
        let means =
            hms_results::Columns::read(&bench.path(kind).join("configurations.parquet")).unwrap();
        let row = means.text("objective").unwrap().iter().position(|name| name == "detection_mean");
        assert!(means.number("mean").unwrap()[row.unwrap()].is_nan(), "{kind}");
    }
}

#[test]
fn comparisons_also_give_the_time_without_the_faults_that_users_notice_on_neither_side() {
    let bench = bench();
    let harmless = "fault = [{ kind = 'delay', delay = '1us', at = '2500ms', for = '1ms', target.service = 'api' }, ";
    bench.write("diluted.toml", &SCENARIO.replace("fault = [", harmless));
    bench.write("hasty.toml", "placement.patience = '100ms'");
    bench.write("sweep.toml", "version = 1\nscenario = 'diluted.toml'\nreplicates = 2\n[axes]\n'stack.placement.patience' = ['1s', '100ms']");
    hms(&bench, "sweep sweep.toml --out sweep").ok();
    hms(&bench, "run diluted.toml --out first").ok();
    hms(&bench, "run diluted.toml --stack hasty.toml --out second").ok();
    let crash =
        number(&hms(&bench, "run mine.toml --json").json()["objectives"]["restore_mean"]["value"]);
    let assert_undiluted =
        |time: &Value| assert!((number(time) / crash - 1.0).abs() < 0.25, "{time} for {crash}");
    for sides in [
        "first second",
        "sweep@0 sweep@1",
        "diluted.toml --stack default --stack hasty.toml --seeds 2",
    ] {
        let found = hms(&bench, &format!("compare {sides} --json")).json();
        assert_eq!(found["unnoticed_faults"], found["worlds"], "{sides}");
        assert_undiluted(&found["restore_mean_of_noticed"][0]);
        assert_undiluted(
            &(2.0 * number(&found["objectives"]["restore_mean"]["first"]["mean"])).into(),
        );
    }
    let search = SHORT.replace("mine", "diluted") + " --genes placement --trials 100";
    let answer = hms(&bench, &search).json();
    assert_undiluted(&(2.0 * number(&answer["objectives"][0]["baseline"])).into());
    assert!(answer["notes"].to_string().contains("on neither side"));
}

#[test]
fn the_reports_of_hosts_that_have_crashed_do_not_count_for_a_move() {
    let bench = Bench::new();
    bench.write(
        "split.toml",
        r#"version = 1
run = { duration = "30s", warmup = "8s" }
cluster = { zones = 7, nodes = 7 }
service = [{ name = "api", nodes = [6], startup = "5s" }]
load = [{ service = "api", arrivals = "20/s" }]
fault = [
    { kind = "partition", shape = "partial", sides = [[0, 1, 2], [6]], at = "10s" },
    { kind = "crash", at = "20s", target = { nodes = [1, 2] } },
]"#,
    );
    let objectives = &hms(&bench, "run split.toml --json").json()["objectives"];
    assert_eq!(number(&objectives["moved"]["value"]), 0.0, "{objectives}");
}

#[test]
fn the_only_host_starts_its_replicas_without_waiting_for_others() {
    let bench = Bench::new();
    let objectives =
        &hms(&bench, "run metastable --set run.duration=5s --set fault=[] --json").json();
    assert_eq!(number(&objectives["objectives"]["client_loss"]["value"]), 0.0, "{objectives}");
}
