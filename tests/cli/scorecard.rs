//! `hms scorecard`.

use super::Bench;

/// Two replicas on two hosts, one of which dies under a load that is too small to matter.
const QUIET: &str = r#"version = 1
name = "quiet"
[run]
duration = "10s"
[cluster]
nodes = 2
[[service]]
name = "api"
replicas = 2
[[load]]
name = "users"
service = "api"
arrivals = 20
"#;

#[test]
fn json_has_a_row_for_each_target_with_the_documented_keys() {
    let bench = Bench::new();
    bench.write("quiet.toml", QUIET);
    let ended = bench.hms(&["scorecard", "quiet.toml", "--seeds", "2", "--json"]);
    let report: serde_json::Value = serde_json::from_str(&ended.stdout).unwrap();
    let rows = report["rows"].as_array().unwrap();
    let ids: Vec<_> = rows.iter().map(|row| row["id"].as_str().unwrap()).collect();
    let criteria = ["HM", "AS", "PM", "DC", "CB", "AC", "GA"]
        .into_iter()
        .flat_map(|part| (1..=4).map(move |number| format!("{part}-S{number}")));
    for id in criteria.chain(["IN-S1".to_owned()]) {
        assert!(ids.contains(&id.as_str()), "no {id} in {ids:?}");
    }
    for row in rows {
        let mut keys: Vec<_> = row.as_object().unwrap().keys().map(String::as_str).collect();
        keys.sort_unstable();
        assert_eq!(
            keys,
            [
                "blocked",
                "criterion",
                "high",
                "id",
                "left_out",
                "low",
                "lower_bound",
                "missed_seeds",
                "objective",
                "pass",
                "replaced",
                "seeds_needed",
                "set_by",
                "target",
                "value",
                "verdict"
            ]
        );
    }
    let cascades = &rows[ids.iter().position(|id| *id == "AS-S4").unwrap()];
    assert_eq!((&cascades["value"], &cascades["pass"]), (&0.0.into(), &true.into()));
}

#[test]
fn a_target_that_is_missed_ends_with_seven_and_names_it() {
    let bench = Bench::new();
    // With the supervisor off, replicas that die stay down.
    bench.write("off.toml", "[supervisor]\nenabled = false\n");
    let crash = "[[fault]]\nkind = 'agent_crash'\nat = '10s'\ntarget = { service = 'api' }\n";
    bench.write("crash.toml", &(QUIET.replace("10s", "30s") + crash));
    let ended = bench.hms(&["scorecard", "crash.toml", "--seeds", "4", "--stack", "off.toml"]);
    assert_eq!(ended.code, Some(7), "{}", ended.stderr);
    assert!(ended.stderr.contains("targets missed:\n  client outage"), "{}", ended.stderr);
    assert!(
        !ended.stdout.contains("AS-S1") && !ended.stderr.contains("AS-S1"),
        "requirement codes are for --json"
    );
    assert!(ended.stdout.contains("MISSED"), "{}", ended.stdout);
}

#[test]
fn seed_and_set_change_the_runs_as_they_do_in_a_single_run() {
    let bench = Bench::new();
    bench.write("quiet.toml", QUIET);
    let latency = |more: &[&str]| {
        let slo = "slo=[{ name = 'fast', latency = '100ms' }]";
        let text = bench
            .hms(
                &[more, &["quiet.toml", "--json", "--set", slo, "--set", "run.warmup=3s"]].concat(),
            )
            .stdout;
        let report: serde_json::Value = serde_json::from_str(&text).unwrap();
        report.get("rows").unwrap_or(&report["slos"])[0]["value"].as_f64().unwrap()
    };
    let scored = latency(&["scorecard", "--seeds", "1", "--seed", "7"]);
    assert_eq!(scored, latency(&["run", "--seed", "7"]));
    assert_ne!(scored, latency(&["scorecard", "--seeds", "1"]));
}

#[test]
fn a_scenario_that_is_not_there_is_a_wrong_input() {
    let bench = Bench::new();
    assert_eq!(bench.hms(&["scorecard", "nowhere.toml"]).code, Some(2));
}

fn check_reference_suite(size: &[&str]) {
    let bench = Bench::new();
    // A file with the name of a built-in scenario must not take its place.
    bench.write("stack-faults", "no scenario");
    let ended = bench.hms(&[&["scorecard", "--seeds", "1", "--json"], size].concat());
    let report: serde_json::Value = serde_json::from_str(&ended.stdout).unwrap();
    let rows = report["rows"].as_array().unwrap();
    let of = |id: &str| rows.iter().find(|row| row["id"] == id).unwrap();
    for (id, scenario) in [
        ("DC-S3", "lan-3-zones-swarm"),
        ("PM-S1", "lan-3-zones-swarm"),
        ("CB-S1", "failing-dependency"),
        ("AC-S1", "random-pushes"),
        ("GA-S3", "shifting-load"),
    ] {
        assert_eq!((&of(id)["scenario"], &of(id)["seeds"]), (&scenario.into(), &1.into()));
        assert!(of(id)["value"].is_number(), "{}", of(id));
    }
}

#[test]
fn without_a_scenario_the_reference_suite_measures_the_full_stack() {
    check_reference_suite(&["--set", "run.duration=3min"]);
}

#[test]
#[ignore = "long"]
fn the_reference_suite_measures_the_full_stack_in_runs_of_full_length() {
    check_reference_suite(&[]);
}

#[test]
fn faults_without_a_majority_are_left_out_of_the_time_to_mitigate_and_counted() {
    let bench = Bench::new();
    let pause = "[[fault]]\nkind = 'pause'\nat = '10s'\nfor = '9s'\ntarget.nodes = [0, 1]\n";
    bench.write("pause.toml", &(QUIET.replace("10s", "40s") + "timeout = '100ms'\n" + pause));
    let text = bench.hms(&["scorecard", "pause.toml", "--seeds", "2"]).stdout;
    assert!(text.contains("2 of 2 cases: no majority of the hosts was connected"), "{text}");
    let unblocked = text.lines().find(|line| line.contains("repairable faults (crash")).unwrap();
    assert!(unblocked.ends_with("not measured"), "{unblocked}");
}

#[test]
fn a_lower_bound_is_given_only_if_an_injected_outage_puts_the_target_out_of_reach() {
    let bench = Bench::new();
    let scorecard = |lasts: &str, service: &str, format: &[&str]| {
        let faults = format!(
            "[[fault]]\nkind = 'outage'\nat = '10s'\nfor = '{lasts}'\ntarget.service = 'api'\n\
             [[fault]]\nkind = 'agent_crash'\nat = '11s'\ntarget = {{ service = 'api', replica = 0 }}"
        );
        let scenario = QUIET.replace("10s", "50s").replace("replicas = 2", service);
        bench.write("outage.toml", &(scenario + &faults));
        bench.hms(&[&["scorecard", "outage.toml", "--seeds", "2"], format].concat()).stdout
    };
    let text = scorecard("20s", "replicas = 2", &[]);
    assert!(
        text.contains(
            "2 of 2 cases: no majority of the hosts was connected by intact links, or a service"
        ),
        "{text}"
    );
    let report = scorecard("20s", "replicas = 2", &["--json"]);
    let report: serde_json::Value = serde_json::from_str(&report).unwrap();
    let rows = report["rows"].as_array().unwrap();
    let bound = rows.iter().map(|row| &row["lower_bound"]).find(|bound| !bound.is_null()).unwrap();
    assert_eq!([&bound["of"], &bound["slow"], &bound["unavoidable"]], [2, 2, 2]);
    assert!((bound["p95"].as_f64().unwrap() - 18.0).abs() < 0.001, "{bound}");

    let report = scorecard("3s", "startup = '8s'", &["--json"]);
    let report: serde_json::Value = serde_json::from_str(&report).unwrap();
    let rows = report["rows"].as_array().unwrap();
    let row = rows.iter().find(|row| !row["blocked"].is_null()).unwrap();
    assert!(row["pass"] == false && row["lower_bound"].is_null(), "{row}");
}

#[test]
fn an_undetected_gray_fault_that_causes_an_outage_is_shown_with_its_seed() {
    let bench = Bench::new();
    let gray = "retries = 0\n[[fault]]\nkind = 'gray'\nat = '10s'\nfor = '10s'\n\
        target = { service = 'api', replica = 0 }";
    bench.write("gray.toml", &(QUIET.replace("10s", "40s") + gray));
    for (stack, verdict) in [("off", "MISSED with seed 1"), ("default", "met")] {
        let text = bench.hms(&["scorecard", "gray.toml", "--seeds", "1", "--stack", stack]).stdout;
        let row = text.lines().find(|line| line.contains("undetected gray")).unwrap();
        assert!(row.ends_with(verdict), "{row}");
    }
}

#[test]
fn a_cascade_is_shown_with_its_seed() {
    let bench = Bench::new();
    let scenario = QUIET
        .replace("10s", "60s")
        .replace("replicas = 2", "workers = 1\nqueue = 1000\nwork = '40ms'");
    let surge = "timeout = '1s'\nretries = 3\n[[fault]]\nkind = 'surge'\nat = '10s'\nfor = '5s'\n\
        factor = 5\ntarget.load = 'users'\n";
    bench.write("surge.toml", &(scenario + surge));
    let text = bench
        .hms(&["scorecard", "surge.toml", "--stack", "off", "--seed", "7", "--seeds", "1"])
        .stdout;
    let cascades = text.lines().find(|line| line.contains("cascading failures")).unwrap();
    assert!(cascades.ends_with("MISSED with seed 7"), "{cascades}");
}

#[test]
fn a_stack_that_never_adapts_to_a_change_of_the_faults_misses_that_target() {
    let bench = Bench::new();
    let errors = "[[fault]]\nkind = 'errors'\nat = '70s'\nshare = 0.7\ntarget.service = 'api'";
    bench.write("errors.toml", &(QUIET.replace("10s", "140s") + errors));
    let text = bench.hms(&["scorecard", "errors.toml", "--seeds", "2", "--stack", "full"]).stdout;
    for label in ["generations to adapt", "never adapts"] {
        let row = text.lines().find(|line| line.contains(label)).unwrap();
        assert!(row.contains("MISSED"), "{row}");
    }
}
