//! `hms presets`.

use serde_json::Value;

use super::{Bench, Ended, quickstart};

/// A stack that cannot be good: heartbeats so rare that a crash is found after ten minutes.
const BLIND: &str = "[health]\ndetector = \"timeout\"\nheartbeat = \"5min\"\ntimeout = \"10min\"\n";

fn race(bench: &Bench, more: &[&str]) -> Ended {
    let scenario = quickstart();
    bench.hms(
        &[&["presets", &scenario, "--set", "run.duration=60s", "--set", "fault=[]"], more].concat(),
    )
}

#[test]
fn presets_are_ranked_beside_the_default_and_the_stack_switched_off() {
    let bench = Bench::new();
    bench.write("blind.toml", BLIND);
    let report =
        race(&bench, &["--stack", "blind.toml", "--seeds", "3", "--json", "--quiet"]).json();
    let presets = report["presets"].as_array().unwrap();
    let mut names: Vec<&str> =
        presets.iter().map(|preset| preset["name"].as_str().unwrap()).collect();
    let means: Vec<f64> = presets
        .iter()
        .map(|preset| preset["objectives"]["client_loss"]["mean"].as_f64().unwrap())
        .collect();
    assert!(means.is_sorted_by(|one, other| one <= other), "{means:?}");
    names.sort_unstable();
    assert_eq!(
        (names, &report["objective"]),
        (vec!["blind", "default", "off"], &Value::from("client_loss"))
    );
    assert_eq!(
        (&report["seeds"], &report["default"]),
        (&serde_json::json!([1, 2, 3]), &Value::from("default"))
    );
    let named = |name: &str| presets.iter().find(|preset| preset["name"] == name).unwrap();
    assert_eq!(
        (&named("default")["file"], &named("blind")["file"]),
        (&Value::Null, &Value::from("blind.toml"))
    );
    assert_eq!(named("default")["hurts"], serde_json::json!([]));
    assert_eq!(named("default")["objectives"]["goodput"]["difference"], Value::Null);
    let goodput = &named("off")["objectives"]["goodput"];
    let number = |key: &str| goodput[key].as_f64().unwrap();
    assert!(
        number("difference_low") <= number("difference")
            && number("difference") <= number("difference_high"),
        "{goodput}"
    );
}

#[test]
fn the_table_says_which_default_will_hurt_and_is_the_same_on_any_number_of_threads() {
    let bench = Bench::new();
    bench.write("blind.toml", BLIND);
    let table = |jobs: &str| {
        // Two presets and five objectives are ten questions: nine seeds can show something.
        let few =
            ["--set", "load.customers.arrivals=10/s", "--set", "run.duration=70s", "--seeds", "9"];
        let ended = bench.hms(
            &[
                &["presets", &quickstart(), "--stack", "blind.toml", "--quiet", "--jobs", jobs],
                &few[..],
            ]
            .concat(),
        );
        assert_eq!(ended.stderr, "");
        // The first line has the wall time.
        ended.ok().lines().skip(1).map(str::to_owned).collect::<Vec<_>>()
    };
    let one = table("1");
    assert_eq!(one, table("2"));
    let text = one.join("\n");
    for part in ["worse than the default in", "Δ error_rate", "(baseline)", "blind"] {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
    let off = one.iter().find(|line| line.contains("  off  ")).unwrap_or_else(|| panic!("{text}"));
    // Nobody restarts what has crashed.
    assert!(off.contains("recovery_p95 +"), "{text}");
}

#[test]
fn rows_are_given_as_csv() {
    let bench = Bench::new();
    bench.write("blind.toml", BLIND);
    let text = race(
        &bench,
        &["--stack", "blind.toml", "--seeds", "2", "--csv", "--objective", "recovery_p95"],
    )
    .ok()
    .to_owned();
    let columns = text.lines().next().unwrap().split(',').count();
    assert!(columns == 13 && text.lines().all(|line| line.split(',').count() == columns), "{text}");
    assert!(text.contains(",availability,ratio,2,"), "{text}");
}

#[test]
fn the_presets_of_the_repository_are_found_from_the_scenario() {
    let ended = Bench::new().hms(&[
        "presets",
        &quickstart(),
        "--set",
        "run.duration=5s",
        "--set",
        "run.warmup=1s",
        "--set",
        "fault=[]",
        "--seeds",
        "1",
        "--anyway",
    ]);
    let text = ended.ok();
    for part in ["resilience4j", "memberlist-lan", "otp", "envoy", "raise --seeds"] {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
}

#[test]
fn what_cannot_be_run_is_reported_with_the_fix() {
    let bench = Bench::new();
    race(&bench, &["--objective", "uptime"])
        .fails(2, &["no objective is called `uptime`", "availability", "recovery_p95"]);
    std::fs::create_dir(bench.path("empty")).unwrap();
    race(&bench, &["--stacks", "empty"]).fails(2, &["empty holds no stack files", "--stack FILE"]);
    race(&bench, &["--stacks", "nowhere"]).fails(2, &["cannot read nowhere"]);
    bench.write("bad.toml", "[health]\nheartbeet = \"1s\"\n");
    race(&bench, &["--stack", "bad.toml"]).fails(2, &["bad.toml:2:1", "did you mean `heartbeat`?"]);
    bench.hms(&["presets", "nowhere.toml"]).fails(2, &["cannot read nowhere.toml"]);
    race(&bench, &["--seeds", "0"]).fails(2, &["--seeds"]);
}

#[test]
fn runs_that_fail_are_reported_with_preset_and_seed() {
    let bench = Bench::new();
    bench.write("blind.toml", BLIND);
    race(
        &bench,
        &["--stack", "blind.toml", "--seeds", "1", "--anyway", "--set", "run.events_max=10000"],
    )
    .fails(100, &["runs failed", "on seed 1: event limit"]);
}

#[test]
fn seeds_that_cannot_show_anything_are_rejected_before_the_first_run() {
    let bench = Bench::new();
    bench.write("blind.toml", BLIND);
    race(&bench, &["--stack", "blind.toml", "--seeds", "2"])
        .fails(2, &["2 seeds are too few", "--seeds 9", "--anyway"]);
}

/// A scenario in which a replica is gone for good after ten seconds, unless somebody starts it
/// again.
const CRASH: &str = r#"version = 1
name = "crash"
[run]
duration = "40s"
[cluster]
nodes = 2
[[service]]
name = "api"
replicas = 1
[[load]]
name = "users"
service = "api"
arrivals = 20
[[fault]]
kind = "agent_crash"
at = "10s"
target = { service = "api" }
"#;

/// A folder with that scenario and a calm one, and one preset.
fn two_scenarios() -> Bench {
    let bench = Bench::new();
    std::fs::create_dir_all(bench.path("worlds")).unwrap();
    std::fs::create_dir_all(bench.path("stacks")).unwrap();
    bench.write("worlds/crash.toml", CRASH);
    bench.write(
        "worlds/calm.toml",
        &CRASH
            .replace("name = \"crash\"", "name = \"calm\"")
            .replace("at = \"10s\"", "at = \"39.9s\""),
    );
    bench.write("stacks/blind.toml", BLIND);
    bench.write("mine.toml", "[retry]\nenabled = false\n");
    bench
}

#[test]
fn many_scenarios_are_one_table_with_verdicts_for_the_default_and_for_ones_own_stack() {
    let bench = two_scenarios();
    let line = [
        "presets",
        "--scenarios",
        "worlds",
        "--stacks",
        "stacks",
        "--stack",
        "mine.toml",
        "--seeds",
        "3",
        "--quiet",
    ];
    let report = bench.hms(&[&line[..], &["--json"]].concat()).json();
    let worlds = report["worlds"].as_array().unwrap();
    let names: Vec<&str> = worlds.iter().map(|world| world["name"].as_str().unwrap()).collect();
    assert_eq!(names, ["calm", "crash"]);
    let crash = worlds[1]["stacks"].as_array().unwrap();
    assert_eq!(crash.len(), 4);
    let stack = |name: &str| crash.iter().find(|stack| stack["name"] == name).unwrap();
    let answered = |name: &str| stack(name)["answered"]["mean"].as_f64().unwrap();
    // Nobody starts it again with everything off: three quarters of the run are lost.
    assert!((answered("off") - 0.25).abs() < 0.05 && answered("default") > 0.9, "{crash:#?}");
    assert_eq!(stack("default")["half_of_off"]["verdict"], "reached");
    assert_eq!(stack("mine")["half_of_off"]["verdict"], "reached");
    assert_eq!(stack("mine")["best_preset"]["against"], "blind");
    assert_eq!(stack("blind")["half_of_off"], Value::Null, "a preset is held to nothing");
    assert!(
        stack("default")["to_off"]["high"].as_f64().unwrap() < -0.5,
        "what is lost, minus what is lost with everything off"
    );

    let table = bench.hms(&[&line[..], &["--markdown"]].concat()).ok().to_owned();
    let widths: Vec<usize> = table.lines().take(4).map(|line| line.matches('|').count()).collect();
    assert!(
        widths.iter().all(|width| *width == widths[0]) && table.contains("| `crash` |"),
        "{table}"
    );
    let text = bench.hms(&line).ok().to_owned();
    for part in
        ["success rate", "worst seed", "worst scenario", "no higher than the best preset's", "mine"]
    {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
}

#[test]
fn scenarios_and_presets_that_are_not_there_are_reported_with_the_fix() {
    let bench = two_scenarios();
    let told = |more: &[&str]| {
        bench.hms(&[&["presets", "--stacks", "stacks", "--seeds", "1"], more].concat())
    };
    told(&["--scenarios", "worlds", "--only", "envoy"]).fails(2, &["no preset `envoy`", "blind"]);
    told(&["--scenarios", "nowhere"])
        .fails(2, &["`nowhere` is neither a file nor a built-in scenario", "quickstart"]);
    std::fs::create_dir(bench.path("empty")).unwrap();
    told(&["--scenarios", "empty"]).fails(2, &["empty holds no scenario files"]);
    told(&["--only", "envoy", "worlds/calm.toml"]).fails(2, &["no preset `envoy`", "blind"]);
    told(&["--scenarios", "worlds", "--stack", "stacks/blind.toml"])
        .fails(2, &["two presets are called `blind`"]);
}
