//! `hms run`.

use super::{Bench, quickstart};

const SLO: &str = "[[slo]]\nname = \"three nines\"\nanswered = \"99.9 %\"\n";

#[test]
fn the_quickstart_shows_its_incidents_and_figures() {
    let bench = Bench::new();
    let ended = bench.hms(&["run", &quickstart()]);
    let text = ended.ok();
    assert!(text.starts_with("With 6 faults, "), "{text}");
    assert!(
        text.lines().count() <= 22 && text.lines().all(|line| line.chars().count() <= 100),
        "{text}"
    );
    for part in
        ["quickstart  seed 1", "a zone is cut off", "error rate", "time to detect p99", "--details"]
    {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
    assert!(bench.path("results/quickstart-1/manifest.json").is_file());
    assert!(ended.stderr.contains("hms plot results/quickstart-1"), "{}", ended.stderr);
}

#[test]
fn details_add_targets_charts_and_all_figures() {
    let bench = Bench::new();
    let (brief, details) = (bench.quick_run("a", &[]), bench.quick_run("a", &["--details"]));
    assert_eq!(brief.ok().lines().next(), details.ok().lines().next());
    for part in
        ["in this run", "replicas ready", "success rate", "mean time per request", ", trace "]
    {
        assert!(
            details.ok().contains(part) && !brief.ok().contains(part),
            "`{part}`:\n{}\n{}",
            brief.stdout,
            details.stdout
        );
    }
}

#[test]
fn an_outage_its_reasons_and_a_missed_slo_are_shown_without_details() {
    let bench = Bench::new();
    bench.hms(&["init", "retry-storm", "my.toml"]).ok();
    let scenario = std::fs::read_to_string(bench.path("my.toml")).unwrap();
    bench.write("my.toml", &format!("{scenario}\n{SLO}"));
    let text = bench.hms(&["run", "my.toml"]).ok().to_owned();
    assert!(
        text.lines().next().unwrap().ends_with("the run ended in an outage; 1 SLO was missed."),
        "{text}"
    );
    for part in ["client outage", "to the end", "queue full", "MISSED"] {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
}

#[test]
fn the_same_seed_gives_the_same_trace_and_another_seed_another() {
    let bench = Bench::new();
    let scenario = quickstart();
    let hash = |out: &str, seed: &str, threads: &str| {
        let mut command =
            bench.command(&["run", &scenario, "--json", "--seed", seed, "--out", out]);
        let ended = super::Ended::from(command.env("RAYON_NUM_THREADS", threads).output().unwrap());
        ended.json()["trace_hash"].as_str().unwrap().to_owned()
    };
    let first = hash("a", "7", "1");
    assert_eq!(first, hash("b", "7", "2"));
    assert_ne!(first, hash("c", "8", "1"));
    let table = |out: &str| std::fs::read(bench.path(out).join("incidents.parquet")).unwrap();
    assert_eq!(table("a"), table("b"), "tables of equal runs are equal, byte for byte");
}

#[test]
fn json_has_what_is_documented() {
    let bench = Bench::new();
    let report = bench.hms(&["run", &quickstart(), "--json", "--seed", "3", "--out", "a"]).json();
    assert_eq!(
        (&report["seed"], &report["incidents"], &report["out"]),
        (&3.into(), &6.into(), &"a".into())
    );
    assert_eq!(report["trace_hash"].as_str().unwrap().len(), 16);
    let availability = &report["objectives"]["availability"];
    assert_eq!(availability["unit"], "ratio");
    assert!(availability["value"].as_f64().unwrap() > 0.9, "{availability}");
    for name in ["events", "simulated_seconds", "wall_seconds"] {
        assert!(report[name].as_f64().unwrap() > 0.0, "{name}");
    }
}

#[test]
fn an_objective_without_anything_to_measure_is_null() {
    let bench = Bench::new();
    let report = bench.quick_run("a", &["--json"]).json();
    assert_eq!(
        report["objectives"]["detection_p50"],
        serde_json::json!({ "value": null, "unit": "s" })
    );
}

#[test]
fn quiet_leaves_stderr_empty() {
    assert_eq!(Bench::new().quick_run("a", &["--quiet"]).stderr, "");
}

#[test]
fn a_pipe_gets_neither_colours_nor_a_bar() {
    let ended = Bench::new().quick_run("a", &[]);
    for text in [ended.ok(), &ended.stderr] {
        assert!(!text.contains('\u{1b}') && !text.contains('\r'), "{text:?}");
    }
}

#[test]
fn a_value_can_be_set_and_is_stored_with_the_results() {
    let bench = Bench::new();
    let report = bench.quick_run("a", &["--set", "cluster.nodes=12", "--json"]).json();
    assert_eq!(report["simulated_seconds"], 20.0);
    let stored = std::fs::read_to_string(bench.path("a/scenario.toml")).unwrap();
    assert!(stored.contains("nodes = 12"), "{stored}");
}

#[test]
fn an_unknown_key_is_rejected_with_place_and_nearest_name() {
    let ended = Bench::new().hms(&["run", &quickstart(), "--set", "run.duratoin=5s"]);
    ended.fails(2, &["unknown key `duratoin`", "quickstart.toml:", "did you mean `duration`?"]);
    assert_eq!(ended.stdout, "");
}

#[test]
fn an_override_without_a_value_is_rejected_with_an_example() {
    Bench::new()
        .hms(&["run", "x.toml", "--set", "run.duration"])
        .fails(2, &["PATH=VALUE", "run.duration=10min"]);
}

#[test]
fn a_missing_file_is_named() {
    let bench = Bench::new();
    bench.hms(&["run", "nowhere.toml"]).fails(2, &["cannot read nowhere.toml"]);
    bench.hms(&["run", &quickstart(), "--stack", "none.toml"]).fails(2, &["cannot read none.toml"]);
}

#[test]
fn a_broken_stack_file_is_shown_with_its_place() {
    let bench = Bench::new();
    bench.write("stack.toml", "[health]\nheartbeet = \"1s\"\n");
    bench
        .hms(&["run", &quickstart(), "--stack", "stack.toml"])
        .fails(2, &["stack.toml:2:1", "did you mean `heartbeat`?"]);
}

#[test]
fn results_of_another_run_in_a_named_folder_are_replaced_only_by_force() {
    let bench = Bench::new();
    bench.quick_run("a", &[]).ok();
    bench.quick_run("a", &[]).ok();
    bench.quick_run("a", &["--seed", "2"]).fails(2, &["another run", "--out", "--force"]);
    bench.quick_run("a", &["--seed", "2", "--force"]).ok();
    let manifest = std::fs::read_to_string(bench.path("a/manifest.json")).unwrap();
    assert!(manifest.contains("\"seed\": 2"), "{manifest}");
}

#[test]
fn a_folder_that_holds_something_else_is_left_alone() {
    let bench = Bench::new();
    std::fs::create_dir(bench.path("mine")).unwrap();
    bench.write("mine/thesis.txt", "years of work");
    bench.quick_run("mine", &["--force"]).fails(2, &["mine", "holds no results", "--out"]);
    // Web pages have a file of this name, too.
    bench.write("mine/manifest.json", "{ \"name\": \"my app\" }");
    bench.quick_run("mine", &["--force"]).fails(2, &["mine", "holds no results", "--out"]);
    assert_eq!(std::fs::read_to_string(bench.path("mine/thesis.txt")).unwrap(), "years of work");
}

#[test]
fn a_spent_budget_of_events_or_memory_fails_and_leaves_nothing_behind() {
    let bench = Bench::new();
    bench
        .quick_run("a", &["--set", "run.events_max=10000"])
        .fails(1, &["event limit reached", "--set run.events_max=100000"]);
    bench
        .quick_run("a", &["--set", "run.pending_max=10"])
        .fails(1, &["pending limit reached", "--set run.pending_max=100"]);
    assert_eq!(std::fs::read_dir(bench.folder.path()).unwrap().count(), 0);
}

#[test]
fn values_of_the_stack_are_set_and_faults_taken_out() {
    let bench = Bench::new();
    let run = |more: &[&str]| {
        bench
            .hms(&[&["run", &quickstart(), "--json", "--out", "a", "--force"], more].concat())
            .json()
    };
    assert_eq!(run(&["--set", "fault[0]="])["incidents"], 5);
    run(&["--set", "stack.supervisor.enabled=false"]);
    assert!(
        !hms_inputs::input_files::read_stack(&bench.path("a/stack.toml"))
            .unwrap()
            .supervisor
            .enabled
    );
    bench
        .hms(&["presets", &quickstart(), "--set", "stack.supervisor.enabled=false"])
        .fails(2, &["each compared stack has its own values", "--stack"]);
}

#[test]
fn a_shorter_run_leaves_out_the_faults_that_it_has_no_time_for() {
    let bench = Bench::new();
    let report = bench
        .hms(&["run", &quickstart(), "--set", "run.duration=60s", "--json", "--out", "a"])
        .json();
    let incidents = report["incidents"].as_u64().unwrap();
    assert!((1..6).contains(&incidents), "{incidents}");
    assert!(
        bench.hms(&["replay", "a"]).ok().starts_with("exact"),
        "what is stored is what was run"
    );
}

/// A run that would fail at once, so that what is found before it is reported in its place.
const STARVED: [&str; 2] = ["--set", "run.events_max=10"];

#[cfg(target_os = "linux")]
#[test]
fn a_folder_that_cannot_be_written_is_reported_before_the_run() {
    let bench = Bench::new();
    bench
        .quick_run("/proc/hms/run", &STARVED)
        .fails(2, &["nothing can be written to /proc/hms/run", "--out"]);
    bench.write("notes.txt", "mine");
    bench.quick_run("notes.txt/run", &STARVED).fails(2, &["--out"]);
    bench
        .hms(&["sweep", "quickstart-timeouts", "--out", "/proc/hms/sweep"])
        .fails(2, &["nothing can be written"]);
    bench
        .hms(&["evolve", "quickstart", "--out", "/proc/hms/search"])
        .fails(2, &["nothing can be written"]);
}

#[cfg(unix)]
#[test]
fn results_go_where_a_symbolic_link_leads_and_the_link_stays() {
    let bench = Bench::new();
    std::fs::create_dir(bench.path("disk")).unwrap();
    std::os::unix::fs::symlink("disk/a", bench.path("link")).unwrap();
    for _ in 0..2 {
        bench.quick_run("link", &[]).ok();
        assert!(bench.path("link").is_symlink() && bench.path("disk/a/manifest.json").is_file());
    }
}

#[test]
fn the_summary_is_shown_even_if_the_results_cannot_be_kept() {
    // The name fits, and with the ending that it has while it is written it does not.
    let long = "a".repeat(250);
    let ended = Bench::new().quick_run(&long, &[]);
    ended.fails(1, &["cannot make"]);
    assert!(ended.stdout.contains("error rate"), "{}", ended.stdout);
}

#[test]
fn what_cannot_fit_into_any_memory_is_rejected_before_the_run() {
    let bench = Bench::new();
    bench.write(
        "huge.toml",
        "version = 1\n[cluster]\nnodes = 100000\n[[service]]\nname = \"api\"\n",
    );
    bench
        .hms(&["run", "huge.toml", "--stack", "memberlist-lan"])
        .fails(2, &["GB of memory", "100000 nodes", "set `cluster.nodes` to"]);
    assert!(!bench.path("results").exists());
}

#[test]
fn a_run_of_a_family_says_what_its_seed_drew_and_replays() {
    let bench = Bench::new();
    let scenario = "version = 1\ncluster.nodes = 3\nrun = { duration = '10s', running = true }\n\
        service = [{ name = 'cart', workers = [2, 50] }]\nepisodes.hang = 1\n\
        load = [{ service = 'cart', arrivals = '20/s' }]";
    bench.write("my.toml", scenario);
    let brief = bench.hms(&["run", "my.toml", "--out", "one"]).ok().to_owned();
    assert!(brief.contains("a replica of cart hangs for") && brief.contains("--seed"), "{brief}");
    assert!(bench.hms(&["run", "my.toml", "--details"]).ok().contains("service.cart.workers = "));
    bench.hms(&["replay", "one"]).ok();
}
