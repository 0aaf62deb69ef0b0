//! `hms evolve SCENARIO`: from the user's settings to a confirmed list of changes.

use std::fs;

use serde_json::Value;

use super::Bench;

/// One replica of `store` fails half of its requests for a while. Istio does not retry errors by
/// default.
const SCENARIO: &str = r#"version = 1
name = "mine"
stack = "istio"
[run]
duration = "15s"
warmup = "3s"
[cluster]
nodes = 3
[[service]]
name = "api"
replicas = 2
call = [{ service = "store" }]
[[service]]
name = "store"
replicas = 3
[[load]]
name = "users"
service = "api"
arrivals = "20/s"
"#;
const BAD_REPLICA: &str = r#"
[[fault]]
kind = "gray"
at = "5s"
for = "8s"
errors = 0.5
target = { service = "store", replica = "random" }
"#;
const SHORT: [&str; 4] = ["evolve", "mine.toml", "--trials", "100"];
/// For tests that need a result, whichever it is.
const ONLY_RETRIES: [&str; 4] = ["--genes", "retry.errors", "--no-stress", "--json"];

fn bench_with(scenario: &str) -> Bench {
    let bench = Bench::new();
    bench.write("mine.toml", scenario);
    bench
}

fn number(value: &Value) -> f64 {
    value.as_f64().unwrap_or_else(|| panic!("{value} is no number"))
}

/// The error rate of a run on a seed that no search uses.
fn error_rate(bench: &Bench, arguments: &[&str]) -> f64 {
    let run = bench.hms(&[&["run", "--json", "--seed", "77"], arguments].concat()).json();
    number(&run["objectives"]["client_loss"]["value"])
}

#[test]
#[ignore = "long"]
fn the_retry_storm_is_halved_by_a_few_changes_that_do_no_harm_elsewhere() {
    let bench = Bench::new();
    let answer = bench.hms(&["evolve", "retry-storm", "--json"]).json();
    assert_eq!(
        (&answer["verdict"], &answer["warnings"]),
        (&"confirmed".into(), &Value::Array(Vec::new())),
        "{answer:#}"
    );
    assert!(
        number(&answer["improvement"]["estimate"]) >= 0.5
            && number(&answer["improvement"]["low"]) > 0.15,
        "{answer:#}"
    );
    let changes = answer["changes"].as_array().unwrap();
    assert!((1..=6).contains(&changes.len()), "{answer:#}");
    assert!(
        (changes.iter().map(|change| number(&change["share"])).sum::<f64>() - 1.0).abs() < 1e-9
    );
    assert!(
        changes.iter().all(|change| change["native"].is_string()),
        "each change is a setting of Istio or Kubernetes"
    );

    let recommended =
        fs::read_to_string(bench.path("results/retry-storm-evolved/best/recommended.toml"))
            .unwrap();
    let keys: Vec<&str> =
        recommended.lines().filter(|line| !line.is_empty() && !line.starts_with('#')).collect();
    assert_eq!(keys[..2], ["extends = \"istio-retries\"", "[[override]]"]);
    let optimized = error_rate(&bench, &["retry-storm", "--stack", "results/retry-storm-evolved"]);
    assert!(optimized < 0.5 * error_rate(&bench, &["retry-storm"]));
}

#[test]
fn the_answer_is_the_same_on_any_number_of_threads_and_after_an_interruption() {
    let bench = bench_with(&format!("{SCENARIO}{BAD_REPLICA}"));
    let text = bench.hms(&[&SHORT[..], &["--jobs", "1", "--out", "one"]].concat()).ok().to_owned();
    assert!(
        text.trim_start().starts_with("Error rate: ") && text.contains("% with your settings, "),
        "{text}"
    );
    bench.hms(&[&SHORT[..], &["--jobs", "3", "--out", "three"]].concat()).ok();
    let read = |file: &str| fs::read(bench.path(file)).unwrap();
    for file in
        ["answer.json", "best/recommended.toml", "report.md", "convergence.svg", "history.parquet"]
    {
        assert!(read(&format!("one/{file}")) == read(&format!("three/{file}")), "{file}");
    }

    // Cores that would be idle run only trials that the search needs.
    let log = read("three/cells.bin");
    assert_eq!(log.len(), read("one/cells.bin").len());

    // A process that is killed leaves a part of its log.
    fs::write(bench.path("three/cells.bin"), &log[..log.len() / 2]).unwrap();
    bench
        .hms(&[&SHORT[..], &["--out", "three"]].concat())
        .fails(2, &["holds a search already", "--resume"]);
    let resumed =
        bench.hms(&[&SHORT[..], &["--out", "three", "--resume", "--json"]].concat()).json();
    assert!(number(&resumed["trials_run"]) < 0.6 * number(&resumed["trials"]), "{resumed:#}");
    assert!(read("one/answer.json") == read("three/answer.json"));
    bench
        .hms(&[&SHORT[..], &["--out", "three", "--resume", "--seed", "2"]].concat())
        .fails(2, &["holds another search"]);

    bench.hms(&["plot", "one"]).ok();
    assert!(
        bench.hms(&["export", "one", "--table", "history"]).ok().contains("attempts_per_request")
    );
}

#[test]
fn a_baseline_of_ones_own_is_kept_beside_the_result_and_a_second_search_starts_from_the_first() {
    let bench = bench_with(&format!("{SCENARIO}{BAD_REPLICA}"));
    bench.write(
        "own.toml",
        "extends = \"haproxy\"\n[[override]]\nto = \"store\"\ntimeout = \"300ms\"\n",
    );
    let answer = bench
        .hms(&[&SHORT[..], &["--from", "own.toml", "--out", "first", "--json"]].concat())
        .json();
    assert_eq!(
        (&answer["baseline"], &answer["verdict"]),
        (&"own.toml".into(), &"confirmed".into()),
        "{answer:#}"
    );
    let before = error_rate(&bench, &["mine.toml", "--stack", "own.toml"]);
    fs::remove_file(bench.path("own.toml")).unwrap();
    assert!(error_rate(&bench, &["mine.toml", "--stack", "first"]) < 0.5 * before);
    let genes =
        bench.hms(&["evolve", "mine.toml", "--from", "first", "--dry-run", "--json"]).json();
    assert!(
        genes["genes"]
            .as_array()
            .unwrap()
            .iter()
            .any(|gene| gene["setting"] == "active_check.interval"),
        "{genes:#}"
    );
}

#[test]
fn the_genes_are_the_settings_that_the_baselines_system_has() {
    let bench = bench_with(SCENARIO);
    let genes = |from: &str| -> Vec<String> {
        let plan =
            bench.hms(&["evolve", "mine.toml", "--from", from, "--dry-run", "--json"]).json();
        let name = |gene: &Value| {
            format!("{}: {}", gene["place"].as_str().unwrap(), gene["setting"].as_str().unwrap())
        };
        plan["genes"].as_array().unwrap().iter().map(name).collect()
    };
    let has = |genes: &[String], part: &str| genes.iter().any(|gene| gene.contains(part));
    let (istio, nginx, kubernetes) = (genes("istio"), genes("nginx"), genes("kubernetes"));
    assert!(
        has(&istio, "api → store: timeout")
            && has(&istio, "store: replicas")
            && has(&istio, "calls to store: outlier.")
    );
    assert!(
        !has(&istio, "breaker.") && !has(&istio, "hedge.") && !has(&istio, "passive_check."),
        "{istio:?}"
    );
    assert!(
        has(&nginx, "calls to store: passive_check.max_fails")
            && !has(&nginx, "→")
            && !has(&nginx, "outlier."),
        "{nginx:?}"
    );
    assert!(has(&kubernetes, "api: probes.") && !has(&kubernetes, "retry."), "{kubernetes:?}");
}

#[test]
fn our_stack_is_offered_all_its_balancers_and_a_proxy_only_those_that_it_has() {
    let bench = bench_with(SCENARIO);
    for (stack, is_offered) in [("default", true), ("istio", false), ("envoy", false)] {
        let plan = ["evolve", "mine.toml", "--genes", "balancing", "--dry-run", "--from", stack];
        let genes = bench.hms(&plan).ok().replace('_', " ");
        for balancer in ["least outstanding", "peak ewma"] {
            assert_eq!(genes.contains(balancer), is_offered, "{stack}: {genes}");
        }
    }
}

#[test]
fn no_gene_retries_a_request_that_would_repeat_a_call_that_is_not_idempotent() {
    let retried_by_users = |scenario: &str| {
        let plan = bench_with(scenario).hms(&["evolve", "mine.toml", "--dry-run", "--json"]).json();
        let is_it =
            |gene: &Value| gene["setting"] == "retry.errors" && gene["place"] != "api → store";
        plan["genes"].as_array().unwrap().iter().any(is_it)
    };
    assert!(retried_by_users(SCENARIO));
    assert!(!retried_by_users(
        &SCENARIO.replace("service = \"store\" }", "service = \"store\", idempotent = false }")
    ));
}

#[test]
fn the_slos_are_the_objective_where_the_baseline_misses_them() {
    let bench = bench_with(&format!("{SCENARIO}{BAD_REPLICA}[[slo]]\nanswered = \"98 %\"\n"));
    let answer = bench.hms(&[&SHORT[..], &ONLY_RETRIES].concat()).json();
    assert_eq!(
        (&answer["objective"], &answer["verdict"]),
        (&"slo_excess".into(), &"confirmed".into()),
        "{answer:#}"
    );
    let scenario = &answer["conditions"][0];
    assert!(
        number(&scenario["optimized"]["slos_met"]) > number(&scenario["baseline"]["slos_met"]),
        "{answer:#}"
    );
}

#[test]
fn the_error_rate_is_the_objective_where_it_is_far_beyond_its_slo() {
    let bench = bench_with(&format!("{SCENARIO}{BAD_REPLICA}[[slo]]\nanswered = \"99.99 %\"\n"));
    let answer = bench.hms(&[&SHORT[..], &ONLY_RETRIES].concat()).json();
    assert_eq!(
        (&answer["objective"], &answer["verdict"]),
        (&"error_rate".into(), &"confirmed".into()),
        "{answer:#}"
    );
}

#[test]
fn where_no_setting_helps_the_recommendation_is_the_baseline() {
    // Kubernetes does not retry, and every replica fails alike.
    let bench = bench_with(&SCENARIO.replace("name = \"store\"", "name = \"store\"\nerrors = 0.1"));
    let text = bench.hms(&[&SHORT[..], &["--from", "kubernetes"]].concat()).ok().to_owned();
    assert!(text.contains("Keep your settings") && !text.contains("confirmed"), "{text}");
    let recommended =
        fs::read_to_string(bench.path("results/mine-evolved/best/recommended.toml")).unwrap();
    assert!(recommended.ends_with("extends = \"kubernetes\"\n"), "{recommended}");
}

#[test]
fn a_scenario_in_which_nothing_fails_gets_a_fault_to_add_and_no_folder() {
    let bench = bench_with(SCENARIO);
    let ended = bench.hms(&SHORT);
    ended.fails(2, &["nothing fails in `mine`", "has no faults"]);
    assert!(!bench.path("results").exists());
    let fault = &ended.stderr[ended.stderr.find("[[fault]]").unwrap()..];
    bench.write("mine.toml", &format!("{SCENARIO}{fault}"));
    assert!(error_rate(&bench, &["mine.toml"]) > 0.0);
}

#[test]
fn an_override_of_a_mechanism_that_is_off_gets_a_warning_and_inherited_defaults_get_none() {
    let bench = bench_with(SCENARIO);
    let told = |settings: &str| {
        bench.write(
            "own.toml",
            &format!("extends = \"istio\"\n[[override]]\nto = \"store\"\n{settings}"),
        );
        let (run, check) = (
            bench.hms(&["run", "mine.toml", "--stack", "own.toml"]),
            bench.hms(&["check", "own.toml"]),
        );
        [run.stderr, check.stdout + &check.stderr].map(|text| text.matches("has no effect").count())
    };
    assert_eq!(told("outlier.consecutive = 1"), [1, 1]);
    assert_eq!(told("outlier.consecutive = 1\noutlier.enabled = true"), [0, 0]);
    assert_eq!(told("outlier.consecutive = 1\noutlier.enabled = false"), [0, 0]);
}

#[test]
fn stack_and_set_choose_the_baseline_as_they_do_in_a_run() {
    let bench = Bench::new();
    let genes = |more: &[&str]| {
        bench.hms(&[&["evolve", "retry-storm", "--dry-run", "--json"], more].concat()).json()
    };
    let istio = genes(&["--stack", "istio"]);
    assert_eq!(istio, genes(&["--from", "istio"]));
    assert_ne!(
        istio["genes"],
        genes(&["--stack", "istio", "--set", "stack.retry.attempts=5"])["genes"]
    );
    bench
        .hms(&["evolve", "evolve-changing", "--set", "run.duration=1min"])
        .fails(2, &["--set is for scenarios"]);
}

#[test]
fn wrong_requests_are_rejected_with_the_fix() {
    let bench = bench_with(&format!("{SCENARIO}{BAD_REPLICA}"));
    bench
        .hms(&["evolve", "mine.toml", "--from", "off"])
        .fails(2, &["`off` has nothing to tune", "--from istio"]);
    bench.hms(&["evolve", "mine.toml", "--from", "istoi"]).fails(2, &["did you mean `istio`"]);
    bench.hms(&["evolve", "mine.toml", "--engine", "ray"]).fails(2, &["needs the Python package"]);
    assert!(bench.hms(&["evolve", "mine.toml", "--pilot"]).ok().contains("variance ratio"));
    bench
        .hms(&["evolve", "evolve-changing", "--from", "istio"])
        .fails(2, &["--from is for scenarios"]);
    bench.write("own.toml", "extends = \"istio\"\n[[override]]\nto = \"stor\"\ntimeout = \"1s\"\n");
    bench
        .hms(&["evolve", "mine.toml", "--from", "own.toml"])
        .fails(2, &["own.toml:3", "did you mean `store`"]);
    bench.hms(&["evolve", "own.toml"]).fails(2, &["hms evolve SCENARIO --from own.toml"]);
    bench.write("typo.toml", &SCENARIO.replace("replicas = 2", "replica = 2"));
    bench.hms(&["evolve", "typo.toml"]).fails(2, &["typo.toml:11", "did you mean `replicas`"]);
}

/// A replica hangs. Any timeout from 25 ms to 1 s ends that in time for a retry.
fn with_a_hanging_replica() -> Bench {
    let patient =
        SCENARIO.replace("\"store\" }", "\"store\", timeout = \"2s\" }") + "timeout = \"2s\"\n";
    bench_with(&(patient + &BAD_REPLICA.replace("gray", "hang").replace("errors = 0.5\n", "")))
}

fn check_stress_test_against_short_timeouts(size: &[&str]) {
    // For a second, two replicas hang. Only a timeout below 500 ms saves the requests that meet both.
    let hang = |times: &str, replica: u32| {
        let target = format!("{{ service = \"store\", replica = {replica} }}");
        format!("[[fault]]\nkind = \"hang\"\n{times}\ntarget = {target}\n")
    };
    let system =
        SCENARIO.replace("\"store\" }", "\"store\", timeout = \"2s\" }") + "timeout = \"1s\"\n";
    let hangs = hang("at = \"5s\"\nfor = \"8s\"", 0) + &hang("at = \"8s\"\nfor = \"1s\"", 1);
    let bench = bench_with(&format!("{system}{hangs}"));
    let delay = "[[fault]]\nkind = \"delay\"\nat = \"5s\"\nfor = \"5s\"\ndelay = \"500ms\"\n\
        target = { service = \"store\" }\n";
    bench.write("delayed.toml", &format!("{system}{delay}"));

    // The error rate of a search's result when calls are delayed.
    let search = |seed: u32, flags: &[&str]| {
        let (seed, out) = (seed.to_string(), format!("out{seed}{}", flags.concat()));
        let search = ["evolve", "mine.toml", "--json", "--seed", &seed];
        let answer = bench.hms(&[&search[..], &["--out", &out], size, flags].concat()).json();
        assert!(number(&answer["improvement"]["low"]) > 0.8, "{answer:#}");
        assert_eq!(answer["stress"].is_null(), !flags.is_empty(), "{answer:#}");
        error_rate(&bench, &["delayed.toml", "--stack", &out])
    };
    assert!(search(1, &["--no-stress"]) > 0.1);
    assert!(search(1, &[]) < 0.01);
}

#[test]
fn the_stress_test_keeps_a_timeout_from_failing_calls_that_are_only_delayed() {
    check_stress_test_against_short_timeouts(&[
        "--trials",
        "100",
        "--genes",
        "timeout,retry.timeouts",
    ]);
}

#[test]
#[ignore = "long"]
fn the_stress_test_protects_delayed_calls_in_a_search_of_all_settings() {
    check_stress_test_against_short_timeouts(&["--trials", "300"]);
}

#[test]
fn a_gain_beyond_a_limit_is_offered_with_a_warning_if_there_is_no_other() {
    let bench = bench_with(
        r#"version = 1
stack = "istio"
run = { duration = "6s", warmup = "1s" }
cluster = { nodes = 2 }
service = [{ name = "web" }]
fault = [{ kind = "gray", at = "2s", errors = 0.5, target = { service = "web" } }]
load = [{ name = "users", service = "web", arrivals = "20/s" }]
"#,
    );
    let ended = bench.hms(&["evolve", "mine.toml", "--genes", "retry", "--trials", "100"]);
    for words in ["exceed a limit", "attempts per request", "confirmed", "retry on errors off → on"]
    {
        assert!(ended.ok().contains(words), "{words}: {}", ended.stdout);
    }
}

/// Only a restart cures the gateway, so the quickest probe gains most. It restarts healthy replicas
/// when their checks are late.
const HANGING_GATEWAY: &str = r#"
version = 1
name = "gateway"
objectives = ["error_rate"]
run = { duration = "20s", warmup = "1s", running = true }
cluster = { nodes = 3 }
service = [
  { name = "gateway", startup = "200ms", call = [{ service = "index" }] },
  { name = "index", startup = "6s" },
]
load = [{ name = "users", service = "gateway", arrivals = "5/s", timeout = "300ms" }]
fault = [{ kind = "hang", at = "4s", for = "30s", target = { service = "gateway" } }]
"#;

#[test]
fn a_rejected_winner_keeps_its_safe_part_and_gets_a_milder_value_whose_price_is_named() {
    let bench = bench_with(HANGING_GATEWAY);
    let slow = r#"supervisor = { probe_every = "1s", probe_failures = 3, backoff = "2s" }"#;
    bench.write("slow.toml", &format!("extends = \"default\"\n{slow}\n"));
    let search = "evolve mine.toml --from slow.toml --genes supervisor --trials 200 --out out";
    let ended = bench.hms(&search.split(' ').collect::<Vec<_>>());

    let report = fs::read_to_string(bench.path("out/report.md")).unwrap();
    let rejected = "probe period 1 s → 50 ms; Supervisor: liveness probe failure threshold 3 \
        failed probes → 1 failed probe. Worse when the health checks";
    assert!(report.contains(rejected), "{report}");

    let (changes, price) = ended.ok().split_once("Price:").unwrap();
    assert!(changes.contains("backoff before a restart 2 s → 10 ms"), "{changes}");
    assert!(changes.contains("probe period 1 s → 250 ms"), "{changes}");
    assert!(price.contains("the health checks of gateway are 800 ms late"), "{price}");
}

#[test]
fn after_the_load_has_changed_a_warm_start_has_the_gain_in_its_first_generation() {
    let bench = with_a_hanging_replica();
    let search = ["evolve", "mine.toml", "--no-stress", "--json", "--trials"];
    let first = bench.hms(&[&search[..], &["300", "--out", "first"]].concat()).json();
    let changed =
        ["1", "--set", "load.users.arrivals=40/s", "--seed", "2", "--warm-start", "first"];
    let again = bench.hms(&[&search[..], &changed, &["--out", "again"]].concat()).json();
    assert_eq!(again["generations"], 1);
    let gain = |answer: &Value| number(&answer["improvement"]["estimate"]);
    assert!(gain(&again) > 0.95 * gain(&first), "{first:#}{again:#}");
    assert!(bench.hms(&["export", "again", "--table", "history"]).ok().contains(",reuse,"));
    bench.hms(&["evolve", "mine.toml", "--warm-start", "."]).fails(2, &["no finished search"]);
}
