//! Each figure is defined once: sweeps, comparisons, queries and searches agree on it.

use hms_results::Columns;
use hms_trial::DEFINITIONS;
use serde_json::Value;

use super::Bench;
use super::studies::line;

/// A lossy network, and a crash near the end.
const LOSSY: &str = r#"
version = 1
name = "lossy"
run = { duration = "20s", warmup = "2s", running = true }
cluster = { nodes = 4 }
network = { latency = "2ms", loss = 0.15 }
service = [{ name = "api", replicas = 2 }]
load = [{ service = "api", arrivals = "2/s", timeout = "5s" }]
fault = [{ kind = "crash", at = "16s", target = { node = 3 } }]
"#;

/// Two hosts without a load. A timeout of 3.5 s errs every 1 / (0.9 × 0.1³) s, and one of 2.5 s ten
/// times as often.
const HOSTS: &str = r#"
version = 1
replicates = 12
objectives = ["mistake_recurrence"]

[set]
"scenario.run" = { duration = "120s", warmup = "5s" }
"scenario.cluster" = { nodes = 2 }
"scenario.network" = { loss = 0.1 }
"scenario.fault" = [{ kind = "crash", at = "106s", target = { node = 1 } }]
"stack.health.detector" = "timeout"
"stack.health.heartbeat" = "1s"
"stack.health.first" = "1s"

[axes]
"stack.health.timeout" = ["2.5s", "30s"]
"#;

fn lossy() -> Bench {
    let bench = Bench::new();
    bench.write("lossy.toml", LOSSY);
    bench
}

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or_else(|| panic!("{value} is no number"))
}

fn is_same(first: &Value, second: &Value) -> bool {
    match first.as_f64().zip(second.as_f64()) {
        Some((first, second)) => (first - second).abs() <= 1e-9 * first.abs().max(1e-3),
        None => first == second,
    }
}

fn rows(bench: &Bench, query: &str) -> Vec<Value> {
    let ended = line(bench, &format!("query {query} --format jsonl"));
    ended.ok().lines().map(|row| serde_json::from_str(row).unwrap()).collect()
}

#[test]
fn on_the_same_runs_all_commands_give_the_same_value_marks_and_direction_of_every_objective() {
    let bench = lossy();
    bench.write(
        "study.toml",
        r#"version = 1
scenario = "lossy.toml"
replicates = 8
set = { "scenario.fault[0].target.node" = 0, "scenario.load[0].arrivals" = "10/s" }
case = [
  { name = "hasty", set = { "stack.health.pause" = "0s" } },
  { name = "patient", set = { "stack.health.pause" = "9s" } },
  { name = "blind", set = { "stack.health.enabled" = false } },
  { name = "hopeless", set = { "scenario.service[0].errors" = 1.0 } },
]"#,
    );
    let sweep = line(&bench, "sweep study.toml --out out --json").json();
    let names: Vec<&str> = DEFINITIONS.iter().map(|definition| definition.name).collect();
    let queried = rows(&bench, &format!("out --by configuration --mean {}", names.join(",")));

    let mut marked = 0;
    for (place, queried) in queried.chunks(names.len()).enumerate() {
        let compared = line(&bench, &format!("compare out@0 out@{place} --all --json")).json();
        for (name, queried) in names.iter().zip(queried) {
            let swept = &sweep["configurations"][place]["objectives"][name];
            assert_eq!(swept["censored"], queried["censored_rows"], "{name} of {place}");
            assert_eq!(swept["count"], queried["count"], "{name} of {place}");
            marked += usize::from(swept["censored"] != 0);

            let compared = &compared["objectives"][name];
            for key in ["mean", "low", "high"] {
                assert!(is_same(&swept[key], &queried[key]), "{name}: {swept} {queried}");
                let is_compared = *name != "run_length";
                assert!(!is_compared || is_same(&swept[key], &compared["second"][key]), "{name}");
            }
            if place == 0 || compared["difference"].is_null() {
                continue;
            }
            assert_eq!(swept["censored"], compared["second"]["censored"], "{name} of {place}");

            // The estimate of an open interval may be its end.
            let is_open = compared["low"].is_null() || compared["high"].is_null();
            let differences = [&swept["difference"], &compared["difference"]];
            if is_open {
                let [first, second] = differences.map(|difference| number(difference) > 0.0);
                assert_eq!(first, second, "{name} of {place}");
            } else {
                assert!(is_same(differences[0], differences[1]), "{name}: {swept} {compared}");
            }
        }
    }
    assert!(marked > 10, "{marked}");
}

#[test]
fn a_scorecard_gives_the_figures_that_the_other_commands_give_of_the_same_runs() {
    let bench = Bench::new();
    let runs = "lan-3-zones-swarm --stack full --seed 1";
    let rows_of = |seeds: u32, of_times: bool| {
        let card = line(&bench, &format!("scorecard {runs} --seeds {seeds} --json"));
        let card: Value = serde_json::from_str(&card.stdout).unwrap();
        let mut rows = card["rows"].as_array().unwrap().clone();
        rows.retain(|row| !row["objective"].is_null() && !row["value"].is_null());
        rows.retain(|row| row["target"].as_str().unwrap().ends_with(" s") == of_times);
        rows
    };

    let compared =
        line(&bench, &format!("compare {runs} --stack off --seeds 4 --all --json")).json();
    let rows = rows_of(4, false);
    assert_eq!(rows.len(), 7);
    for row in rows {
        let side = &compared["objectives"][row["objective"].as_str().unwrap()]["first"];
        for (here, there) in [("value", "mean"), ("low", "low"), ("high", "high")] {
            assert!(is_same(&row[here], &side[there]), "{row} {side}");
        }
    }

    // A percentile is one of all cases, so only that of a single run is also a mean of runs.
    let run = line(&bench, &format!("run {runs} --json")).json();
    let rows = rows_of(1, true);
    assert_eq!(rows.len(), 3);
    for row in rows {
        let objective = &run["objectives"][row["objective"].as_str().unwrap()];
        assert!(is_same(&row["value"], &objective["value"]), "{row} {objective}");
    }
}

#[test]
fn an_alarm_that_stands_since_the_warm_up_counts() {
    let bench = lossy();
    bench.write("quick.toml", "health.heartbeat = \"25ms\"");
    let calm = "--set fault=[] --set network.loss=0.05 --set run.warmup=3s";
    let stacks = "--stack default --stack quick.toml --seeds 10";
    let command = format!("compare lossy.toml {stacks} {calm} --objective false_alarms --json");

    let alarms = &line(&bench, &command).json()["objectives"]["false_alarms"];
    let [first, second] = ["first", "second"].map(|side| number(&alarms[side]["mean"]));
    assert!(first > 100.0 && second > 0.8 * first && alarms["better"] != "second", "{alarms}");
}

#[test]
fn ties_are_no_wins() {
    let bench = lossy();
    bench.write("quick.toml", "health.pause = \"200ms\"");
    let stacks = "--stack default --stack quick.toml --seeds 12";
    let command = format!("compare lossy.toml {stacks} --objective mistake_recurrence --json");

    let between = &line(&bench, &command).json()["objectives"]["mistake_recurrence"];
    assert_eq!(between["ahead"], serde_json::json!([4, 0]));
    assert!(between["better"].is_null() && number(&between["p"]) >= 0.125, "{between}");
}

#[test]
fn a_search_never_prefers_a_mistake_to_none() {
    let bench = lossy();
    let search = "--genes health.pause --objective mistake_recurrence --trials 100 --no-stress";
    let hasty = "--set stack.health.pause=100ms";

    let flawless = line(&bench, &format!("evolve lossy.toml {search}"));
    flawless.fails(2, &["nothing to gain in mistake_recurrence"]);

    let found = line(&bench, &format!("evolve lossy.toml {search} {hasty} --json")).json();
    let outcome = &found["objectives"][0];
    assert!(number(&outcome["improvement"]["estimate"]) > 0.9, "{found:#}");
    assert!(number(&outcome["optimized"]) > 5.0 * number(&outcome["baseline"]), "{outcome}");
}

#[test]
fn no_mistake_gives_a_third_of_the_time_and_an_open_difference_in_every_command() {
    let bench = Bench::new();
    bench.write("study.toml", HOSTS);
    let swept = line(&bench, "sweep study.toml --out out");
    // Twelve runs monitor two pairs for 101 s.
    assert!(
        swept.ok().contains("≥ 13.47 min") && swept.stdout.contains("*  1"),
        "{}",
        swept.stdout
    );

    let compared = line(&bench, "compare out@0 out@1 --objective mistake_recurrence --json").json();
    let between = &compared["objectives"]["mistake_recurrence"];
    assert!((number(&between["second"]["mean"]) - 12.0 * 2.0 * 101.0 / 3.0).abs() < 1e-6);
    assert!(between["high"].is_null() && between["better"] == "second", "{between}");
    assert!((0.0..1_000.0).contains(&number(&between["low"])), "{between}");

    let table = Columns::read(&bench.path("out/configurations.parquet")).unwrap();
    assert!(table.number("difference_high").unwrap().contains(&f64::INFINITY));

    let query = "query out --by stack.health.timeout --mean suspicion_mean,mistake_recurrence";
    let queried = line(&bench, query);
    assert!(
        queried.ok().contains("≥ 14 ") && queried.stdout.contains("≥ 808 "),
        "{}",
        queried.stdout
    );
    let flawless =
        ["query", "out", "--where", "mistake_recurrence is null", "--by", "configuration"];
    assert!(bench.hms(&flawless).ok().split_whitespace().rev().take(2).eq(["12", "1"]));
}

#[test]
fn a_query_groups_by_a_column_that_has_the_name_of_a_result() {
    let bench = Bench::new();
    bench.write("study.toml", &HOSTS.replace("replicates = 12", "replicates = 2"));
    line(&bench, "sweep study.toml --out out").ok();

    let found = rows(&bench, "out --table configurations --by count --mean mean");
    assert!(found.iter().any(|row| row["by_count"] == 2 && number(&row["count"]) > 2.0));
}

#[test]
fn every_command_takes_a_scenario_without_a_load_or_says_why_not() {
    let bench = Bench::new();
    let (hosts, rest) = LOSSY.split_once("service =").unwrap();
    bench.write("hosts.toml", &format!("{hosts}{}", rest.lines().last().unwrap()));

    let stacks = "--stack default --stack hms-fast --seeds 6";
    let compared = line(&bench, &format!("compare hosts.toml {stacks} --json")).json();
    assert_eq!(compared["objectives"]["suspicion_mean"]["pairs"], 6);
    assert!(compared["objectives"]["client_loss"]["first"]["mean"].is_null());

    for command in ["check", "run", "presets --seeds 2 --anyway", "scorecard --seeds 2"] {
        let ended = line(&bench, &format!("{command} hosts.toml"));
        assert!(
            !ended.stderr.contains("has a bug") && !ended.stdout.is_empty(),
            "{}",
            ended.stderr
        );
    }
    for command in ["evolve", "stress"] {
        line(&bench, &format!("{command} hosts.toml")).fails(2, &["load"]);
    }
}

#[test]
fn the_figures_of_loads_and_scripts_are_compared_and_searched() {
    let bench = Bench::new();
    bench.write(
        "two.toml",
        r#"version = 1
run = { duration = "6s", warmup = "1s", running = true }
cluster = { nodes = 2 }
service = [{ name = "api" }]
load = [
  { name = "paid", service = "api", arrivals = "30/s", priority = 0 },
  { name = "free", service = "api", arrivals = "30/s", priority = 2 },
]"#,
    );
    bench.write(
        "shed.rhai",
        r#"const share = parameter(0.5, 0.0, 1.0, "Of free requests that are refused.");
        const served = figure("Share that is let in.", "higher");
        fn admit(request) {
            let is_served = request.priority == 0 || request.user >= share;
            record(served, is_served);
            is_served
        }"#,
    );
    bench.write("shed.toml", "script.file = \"shed.rhai\"");
    bench.write("mild.toml", "script = { file = \"shed.rhai\", share = 0.1 }");

    let figures = "--objective load.free.client_loss --objective load.paid.client_loss";
    let stacks = "--stack shed.toml --stack mild.toml --seeds 8";
    let command = format!("compare two.toml {stacks} {figures} --objective script.served --json");
    let compared = &line(&bench, &command).json()["objectives"];
    assert_eq!(compared["load.free.client_loss"]["better"], "second");
    assert_eq!(compared["load.paid.client_loss"]["better"], "same");
    assert_eq!(compared["script.served"]["better"], "second");
    line(&bench, &format!("compare two.toml {stacks} --objective script.shed"))
        .fails(2, &["no figure `script.shed`", "script.served"]);

    for (objective, best) in [("script.served", 1.0), ("load.free.client_loss", 0.0)] {
        let search = format!("--from shed.toml --genes script --objective {objective}");
        let command = format!("evolve two.toml {search} --trials 60 --no-stress --out {objective}");
        let found = line(&bench, &format!("{command} --json")).json();
        assert_eq!(found["objectives"][0]["optimized"], best, "{found:#}");
        line(&bench, &format!("plot {objective}")).ok();
    }
}

#[test]
fn a_search_names_the_loophole_of_its_objective() {
    let bench = lossy();
    let search = "evolve lossy.toml --set stack.health.pause=0s --objective mistake_duration";
    let warning = "by making more mistakes, as long as they are short: add query_accuracy";
    assert!(line(&bench, &format!("{search} --dry-run")).stderr.contains(warning));
    let closed = line(&bench, &format!("{search} --objective query_accuracy --dry-run"));
    assert!(!closed.stderr.contains(warning));
}

#[test]
fn an_evolved_front_of_a_detector_has_five_points_and_no_point_of_a_sweep_clearly_beats_one() {
    let bench = Bench::new();
    let found = line(&bench, "evolve lossy-hosts --genes health.timeout --out front --json").json();
    let front = found["front"].as_array().unwrap();
    assert!(front.len() >= 5, "{found:#}");

    bench.hms(&["init", "lossy-hosts", "hosts.toml"]).ok();
    bench.write(
        "study.toml",
        r#"version = 1
scenario = "hosts.toml"
replicates = 12
axes = { "stack.health.timeout" = [
  "200ms", "300ms", "400ms", "500ms", "650ms", "750ms", "850ms", "1s", "1500ms", "2s", "5s",
] }"#,
    );
    let swept = line(&bench, "sweep study.toml --json").json();

    for point in front {
        let [suspicion, between] = [0, 1].map(|at| number(&point["values"][at]));
        for other in swept["configurations"].as_array().unwrap() {
            // The end of its interval that is worse, or its bound.
            let worst = |name: &str, end: &str| {
                let figure = &other["objectives"][name];
                figure[end].as_f64().unwrap_or(number(&figure["mean"]))
            };
            let is_sooner = worst("suspicion_mean", "high") < suspicion;
            let is_rarer = worst("mistake_recurrence", "low") > between;
            // Two bounds say nothing about each other.
            let is_flawless = !point["bounds"].is_null();
            assert!(!(is_sooner && is_rarer) || is_flawless, "{point} {}", other["settings"]);
        }
    }
}
