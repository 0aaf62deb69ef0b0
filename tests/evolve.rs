//! `hms evolve` as a process: wrong input, killed, interrupted, resumed.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output};

use crate::bench::{Bench, json};

const CAMPAIGN: &str = r#"version = 1
name = "small"
scenarios = ["small.toml"]
genes = ["health", "retry"]
objectives = ["availability", "detection_p99"]
presets = []

[search]
population = 6
generations = 6

[seeds]
most = 3
validation = 2
held_out = 3
"#;

const SCENARIO: &str = r#"version = 1
name = "small"
[run]
duration = "20s"
warmup = "5s"
[cluster]
nodes = 4
[[service]]
name = "api"
replicas = 3
[[load]]
name = "users"
service = "api"
arrivals = "20/s"
timeout = "500ms"
[[fault]]
kind = "crash"
at = "10s"
for = "5s"
target = { node = 1 }
"#;

fn bench() -> Bench {
    Bench::new("evolve", SCENARIO, CAMPAIGN)
}

#[track_caller]
fn fails(output: &Output, code: i32, parts: &[&str]) {
    let told = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{told}");
    for part in parts {
        assert!(told.contains(part), "no `{part}` in:\n{told}");
    }
}

#[test]
fn a_search_that_was_killed_or_interrupted_continues_and_ends_with_the_same_bytes() {
    let bench = bench();
    let mut child = bench.started("out", "best/so-far.toml");
    child.kill().unwrap();
    child.wait().unwrap();
    assert!(!bench.path("out/report.md").exists());
    fails(&bench.run(&["--out", "out"]), 2, &["holds a search already", "--resume", "--fresh"]);
    let resumed = json(&bench.run(&["--out", "out", "--resume", "--json"]));
    let straight = json(&bench.run(&["--out", "straight", "--json", "--jobs", "2"]));
    assert_eq!(resumed["hash"], straight["hash"]);
    let bytes = |name: &str| {
        (
            fs::read(bench.path("out").join(name)).unwrap(),
            fs::read(bench.path("straight").join(name)).unwrap(),
        )
    };
    for name in
        ["history.parquet", "generations.parquet", "front.parquet", "report.md", "best/knee.toml"]
    {
        let (first, second) = bytes(name);
        assert!(first == second, "{name} differs");
    }
    assert_eq!(straight["generations"], 6);
    let stack = straight["chosen"][0]["file"].as_str().unwrap();
    let mut run = Command::new(env!("CARGO_BIN_EXE_hms"));
    let run = run.current_dir(bench.folder.path()).args([
        "run",
        "small.toml",
        "--stack",
        stack,
        "--json",
        "--out",
        "best",
    ]);
    json(&run.output().unwrap());
}

#[test]
fn without_a_named_folder_the_same_command_continues_and_an_edited_campaign_gets_its_own() {
    let bench = bench();
    let short = CAMPAIGN.replace("generations = 6", "generations = 1");
    fs::write(bench.path("campaign.toml"), &short).unwrap();
    let first = json(&bench.run(&["--no-stress", "--json"]));
    let again = json(&bench.run(&["--no-stress", "--json"]));
    assert_eq!((&first["out"], &again["out"]), (&"results/small".into(), &"results/small".into()));
    assert_eq!(
        (&again["hash"], &again["trials_run"]),
        (&first["hash"], &0.into()),
        "nothing is run twice"
    );
    fs::write(bench.path("campaign.toml"), short.replace("held_out = 3", "held_out = 4")).unwrap();
    let edited = bench.run(&["--no-stress", "--json"]);
    assert_eq!(json(&edited)["out"], "results/small-2");
    let told = String::from_utf8_lossy(&edited.stderr);
    assert!(told.contains("results/small holds another search"), "{told}");
    assert_eq!(
        json(&bench.run(&["--no-stress", "--json", "--resume"]))["out"],
        "results/small-2",
        "the one that was edited"
    );
    assert_eq!(
        json(&bench.run(&["--no-stress", "--json", "--fresh"]))["out"],
        "results/small-2",
        "the search before the edit stays"
    );
}

#[cfg(unix)]
#[test]
fn an_interrupt_keeps_what_was_found_and_ends_with_130() {
    let bench = bench();
    let child = bench.started("out", "best/so-far.toml");
    assert!(
        Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap().success()
    );
    let ended = child.wait_with_output().unwrap();
    fails(&ended, 130, &["interrupted", "`hms evolve out` continues"]);
    assert_eq!(json(&bench.run_on("out", &["--json"]))["ended"], "generations");
}

#[test]
fn a_search_with_enough_minutes_compares_its_winner_and_one_with_too_few_continues_later() {
    let bench = bench();
    fs::write(bench.path("campaign.toml"), CAMPAIGN.replace("generations = 6", "generations = 1"))
        .unwrap();
    fails(
        &bench.run(&["--out", "out", "--minutes", "1e-9"]),
        5,
        &["the time is up", "`hms evolve out` continues"],
    );
    let found = json(&bench.run(&["--out", "out", "--resume", "--minutes", "1000", "--json"]));
    assert!(!found["chosen"][0]["against"].as_array().unwrap().is_empty());
    assert_eq!(found["recommended"]["name"], "default", "three seeds confirm nothing");

    // With all its trials known, a search needs no time. It only has none to spare for repairs.
    let hurried = json(&bench.run(&["--out", "out", "--fresh", "--minutes", "1e-9", "--json"]));
    assert!(hurried["ended"].is_null(), "{hurried}");
    let told = bench.run_on("out", &[]).stdout;
    assert!(String::from_utf8_lossy(&told).starts_with("This search has ended."));
    assert_eq!(json(&bench.run_on("out", &["--resume", "--json"]))["ended"], "generations");
}

#[test]
fn a_campaign_is_judged_against_its_own_stack_and_analysed_on_request() {
    let bench = bench();
    let campaign = CAMPAIGN
        .replace("generations = 6", "generations = 1")
        .replace("held_out = 3", "held_out = 12")
        .replace(
            "[\"health\", \"retry\"]",
            "[\"outlier.consecutive\", \"retry.attempts\"]\nstack = \"mine.toml\"",
        )
        .replace("[\"availability\", \"detection_p99\"]", "[\"client_loss\"]");
    fs::write(bench.path("campaign.toml"), campaign).unwrap();
    fs::write(
        bench.path("small.toml"),
        SCENARIO.replace("replicas = 3", "replicas = 3\nerrors = 0.05"),
    )
    .unwrap();
    let mine = "extends = \"envoy\"\nretry.attempts = 1\n[[override]]\nto = \"api\"\ntimeout = \
        \"100ms\"\n";
    fs::write(bench.path("mine.toml"), mine).unwrap();
    let told = String::from_utf8(bench.run(&["--out", "out"]).stdout).unwrap();
    assert!(
        told.contains("\nError rate: ")
            && told.contains("% with your settings, ")
            && !told.contains("default"),
        "{told}"
    );
    let quick = json(&bench.run(&["--out", "out", "--resume", "--json"]));
    assert_eq!(
        (&quick["baseline"], &quick["recommended"]["name"]),
        (&"base".into(), &"knee".into())
    );
    assert!(
        quick["baselines"].as_array().unwrap().is_empty()
            && quick["elsewhere"].as_array().unwrap().len() == 3
    );
    let recommended = fs::read_to_string(bench.path("out/best/recommended.toml")).unwrap();
    assert!(
        recommended.contains("\nextends = \"../base.toml\"\n")
            && recommended.contains("retry.attempts = ")
    );
    let read = |name: &str| hms_inputs::input_files::read_stack(&bench.path(name)).unwrap();
    assert_eq!(read("out/best/recommended.toml"), read("out/best/knee.toml"));
    assert!(quick["answer"]["stress"]["tried"].as_u64().unwrap() > 0);
    let analysed =
        String::from_utf8(bench.run(&["--out", "out", "--resume", "--analyze"]).stdout).unwrap();
    assert!(analysed.starts_with(&told) && analysed.contains("random search"), "{analysed}");
}

#[test]
fn a_campaign_tunes_single_calls_and_its_folder_alone_gives_a_point_and_an_export() {
    let bench = bench();
    let campaign = CAMPAIGN
        .replace("generations = 6", "generations = 3")
        .replace("held_out = 3", "held_out = 8")
        .replace("\"health\", \"retry\"]", "'timeout', 'retry.attempts']\nstack = 'mine.toml'")
        .replace("\"availability\", \"detection_p99\"", "'error_rate', 'attempts_per_request'");
    let scenario = SCENARIO.replace("replicas = 3", "replicas = 3\nerrors = 0.2");
    let files = [
        ("campaign.toml", &*campaign),
        ("small.toml", &scenario),
        ("mine.toml", "extends = 'istio'\nretry.attempts = 1\nretry.errors = true"),
    ];
    files.iter().for_each(|(name, text)| fs::write(bench.path(name), text).unwrap());
    let genes = json(&bench.run(&["--dry-run", "--json"]))["genes"].to_string();
    assert!(genes.contains("api: timeout"), "{genes}");
    let found = json(&bench.run(&["--out", "out", "--no-stress", "--json"]));
    assert!(found["answer"]["stress"].is_null());
    files.iter().for_each(|(name, _)| fs::remove_file(bench.path(name)).unwrap());
    let hms = |line: &str| {
        json(
            &Command::new(env!("CARGO_BIN_EXE_hms"))
                .current_dir(bench.folder.path())
                .args(line.split(' '))
                .output()
                .unwrap(),
        )
    };
    let picked = hms("evolve out --point 1 --json");
    assert_eq!(picked["front"][0]["values"], found["answer"]["front"][0]["values"]);
    let read = |name: &str| hms_inputs::input_files::read_stack(&bench.path(name)).unwrap();
    assert_eq!(read("out/best/recommended.toml"), read("out/best/knee.toml"));
    let stored = hms_search::Recommendation::read(&bench.path("out")).unwrap();
    let again = stored.measure(&read("out/best/knee.toml"), 1, &Default::default(), &|_| true);
    assert_eq!(again.unwrap().headlines, stored.verdict.headlines);
    let exported = hms("export out --to istio --json").to_string();
    assert!(exported.contains("attempts"), "{exported}");
}

#[test]
#[ignore = "takes a minute"]
fn a_search_softens_the_hasty_probe_that_the_faults_of_the_quickstart_reward() {
    let folder = tempfile::tempdir().unwrap();
    // With no other gene, the search is sure to try that probe.
    let campaign = r#"
        version = 1
        scenarios = ["quickstart.toml"]
        stack = "eager.toml"
        genes = ["supervisor.probe_every"]
        objectives = ["error_rate", "time_to_detect"]
        presets = []
        set = { "load.customers.arrivals" = "20/s", "load.customers.retries" = 0 }
        search = { population = 6, generations = 2 }
        seeds = { first = 1, most = 4, validation = 4, held_out = 12 }
    "#;
    let scenario = include_str!("../experiments/scenarios/quickstart.toml");
    fs::write(folder.path().join("quickstart.toml"), scenario).unwrap();
    // The probe does harm only where a restart follows it at once.
    fs::write(folder.path().join("eager.toml"), "supervisor.start_patience = 0").unwrap();
    fs::write(folder.path().join("probe.toml"), campaign).unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_hms"));
    let found = json(
        &command
            .current_dir(folder.path())
            .args(["evolve", "probe.toml", "--json"])
            .output()
            .unwrap(),
    );
    let dropped = &found["answer"]["dropped"][0];
    assert!(dropped["changes"].to_string().contains("probe period 250 ms → 50 ms"), "{dropped}");
    assert!(dropped["setback"]["condition"].to_string().contains("health checks"), "{dropped}");
    assert_eq!(dropped["setback"]["severity"], "harm", "{dropped}");

    // The nearest value does no harm under those faults, and a warning names what it costs there.
    let answer = &found["answer"];
    assert_eq!(answer["changes"][0]["after"], "100 ms", "{answer}");
    let cases = answer["stress"]["cases"].as_array().unwrap();
    assert!(cases.iter().all(|case| case["setback"]["severity"] != "harm"), "{answer}");
    assert!(found["recommended"]["warnings"].to_string().contains("health checks"), "{found}");
}

#[test]
#[ignore = "long"]
fn the_quickstart_campaign_confirms_a_gain_with_few_changes() {
    let folder = tempfile::tempdir().unwrap();
    let mut command = Command::new(env!("CARGO_BIN_EXE_hms"));
    let command = command.current_dir(folder.path()).args(["evolve", "quickstart", "--json"]);
    let found = json(&command.output().unwrap());
    assert_eq!(found["answer"]["verdict"], "confirmed");
    assert!(found["recommended"]["changes"].as_array().unwrap().len() <= 4);
}

#[test]
fn what_would_be_searched_is_shown_and_what_is_wrong_is_rejected() {
    let bench = bench();
    let shown = bench.run(&["--dry-run", "--json"]);
    let genes = json(&shown)["genes"].as_array().unwrap().len();
    assert!(genes > 20, "{genes}");
    let text = String::from_utf8(bench.run(&["--dry-run"]).stdout).unwrap();
    assert!(text.contains("health.heartbeat") && text.contains("0.01 to 1 s"), "{text}");
    fails(&bench.run(&["--out", "nothing", "--resume"]), 2, &["holds no search to resume"]);
    for (from, to, part) in [
        ("\"retry\"", "\"retri\"", "did you mean `retry`?"),
        ("\"availability\"", "\"availabilty\"", "did you mean `availability`?"),
        ("presets", "constraints = [\"availability >= 2\"]\npresets", "can never hold"),
        ("[search]", "[ranges]\n\"retry.attempts\" = { low = 5, high = 2 }\n[search]", "is empty"),
        ("[search]", "[cost]\navailability = nan\n[search]", "a finite number above 0"),
    ] {
        fs::write(bench.path("campaign.toml"), CAMPAIGN.replacen(from, to, 1)).unwrap();
        fails(&bench.run(&[]), 2, &[part, "campaign.toml:"]);
    }
    fs::write(bench.path("campaign.toml"), CAMPAIGN).unwrap();
    let mut check = Command::new(env!("CARGO_BIN_EXE_hms"));
    let checked =
        check.current_dir(bench.folder.path()).args(["check", "campaign.toml"]).output().unwrap();
    let told = String::from_utf8(checked.stdout).unwrap();
    assert!(
        told.contains("optimization campaign small: ") && told.contains(&format!("{genes} genes")),
        "{told}"
    );
}

#[test]
fn a_winner_that_violates_a_constraint_on_held_out_seeds_is_reported() {
    let bench = bench();
    let strict = CAMPAIGN
        .replace("presets = []", "constraints = [\"detection_p99 <= 1us\"]\npresets = []")
        .replace("generations = 6", "generations = 1");
    fs::write(bench.path("campaign.toml"), strict).unwrap();
    let ended = bench.run(&["--out", "out"]);
    let told = String::from_utf8_lossy(&ended.stdout);
    assert!(
        told.contains(
            "violates a constraint on the held-out seeds: `detection_p99 <= 1us` missed by"
        ),
        "{told}"
    );
}

#[test]
fn a_search_in_which_everything_fails_is_a_failure_and_a_pilot_of_it_is_rejected() {
    let bench = bench();
    let narrow = CAMPAIGN
        .replace("presets = []", "presets = []\n[set]\n\"run.events_max\" = 1000")
        .replace("generations = 6", "generations = 1");
    fs::write(bench.path("campaign.toml"), narrow).unwrap();
    fails(&bench.run(&["--out", "out"]), 1, &["small: nothing was chosen", "1000 events"]);
    fails(
        &bench.run(&["--pilot"]),
        2,
        &["campaign.toml: the baseline fails on the seeds of the pilot", "run.events_max"],
    );
}

#[test]
fn what_runs_no_search_takes_no_folder() {
    let bench = bench();
    for only in ["--dry-run", "--pilot"] {
        for other in [&["--out", "out"][..], &["--resume"], &["--fresh"], &["--baselines"]] {
            fails(&bench.run(&[&[only][..], other].concat()), 2, &["cannot be used with", only]);
        }
    }
}

#[test]
fn a_pilot_says_what_a_campaign_costs_and_can_prove() {
    let bench = bench();
    let found = json(&bench.run(&["--pilot", "--json"]));
    let advice = found["advice"].as_array().unwrap();
    assert_eq!(advice.len(), 2);
    assert!(
        found["trial_seconds"].as_f64().unwrap() > 0.0
            && found["planned_trials"][0].as_u64().unwrap() > 0
    );
    assert!(!bench.path("results").exists(), "a pilot writes nothing");
}

#[test]
fn the_campaigns_of_the_repository_are_right() {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("experiments/campaigns");
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let files: Vec<PathBuf> = paths.filter(|path| path.is_file()).collect();
    let checked =
        Command::new(env!("CARGO_BIN_EXE_hms")).arg("check").args(&files).output().unwrap();
    let told = String::from_utf8_lossy(&checked.stdout);
    assert!(checked.status.success(), "{}", String::from_utf8_lossy(&checked.stderr));
    assert_eq!(told.matches("optimization campaign").count(), 8, "{told}");
}

#[test]
fn a_campaign_whose_baseline_fails_no_request_is_reported() {
    let bench = bench();
    let campaign = CAMPAIGN
        .replace("generations = 6", "generations = 1")
        .replace("[\"availability\", \"detection_p99\"]", "[\"client_loss\"]");
    fs::write(bench.path("campaign.toml"), campaign).unwrap();
    let calm = SCENARIO.split("[[fault]]").next().unwrap();
    let is_told = |scenario: &str, out: &str| {
        fs::write(bench.path("small.toml"), scenario).unwrap();
        String::from_utf8(bench.run(&["--out", out]).stderr)
            .unwrap()
            .contains("no request fails with the baseline")
    };
    assert!(is_told(calm, "calm"));
    assert!(!is_told(&calm.replace("replicas = 3", "replicas = 3\nerrors = 0.5"), "failing"));
}
