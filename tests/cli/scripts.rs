//! A script is an input, and its parameters are settings, in every command.

use std::fs;

use super::Bench;
use super::studies::{SCENARIO, line};

fn with_example(name: &str) -> Bench {
    let bench = Bench::new();
    bench.write("small.toml", SCENARIO);
    bench.hms(&["init", name, "mine.toml"]).ok();
    bench
}

#[test]
fn each_example_runs_and_is_replayed_without_its_file() {
    for name in [
        "detector",
        "recovery",
        "balancer",
        "codel",
        "dagor",
        "c3",
        "circuit-breaker",
        "controller",
    ] {
        let bench = with_example(name);
        line(&bench, "check mine.toml").ok();
        line(&bench, "run small.toml --stack mine.toml --out run").ok();
        fs::remove_file(bench.path("mine.rhai")).unwrap();
        assert!(line(&bench, "replay run").ok().contains("the same"));
    }
}

#[test]
fn parameters_are_set_within_their_ranges_and_are_genes() {
    let bench = with_example("detector");
    let run = |flags: &str| line(&bench, &format!("run small.toml --json {flags}"));
    let hash = |flags: &str| run(flags).json()["trace_hash"].clone();
    let sooner = hash("--stack mine.toml --set stack.script.pause=100ms");
    assert_ne!(sooner, hash("--stack mine.toml"));
    assert_eq!(
        sooner,
        hash("--stack default --set stack.script.file=mine.rhai --set stack.script.pause=100ms")
    );
    run("--stack mine.toml --set stack.script.pause=3s").fails(2, &["out of range", "to 2s"]);
    run("--stack mine.toml --set stack.script.pasue=1s").fails(2, &["did you mean `pause`"]);
    run("--stack mine.toml --set stack.health.mode=swim").fails(2, &["SWIM sends none"]);
    run("--stack mine.rhai").fails(2, &["it is a script", "script.file"]);
    run("--set stack.script.pause=1s").fails(2, &["the stack has no script"]);
    run("--set stack.script.file=small.toml").fails(2, &["ends in .rhai"]);

    bench.write(
        "search.toml",
        "version = 1\nscenarios = ['small.toml']\nstack = 'mine.toml'\ngenes = ['script']",
    );
    for search in ["small.toml --from mine.toml", "search.toml"] {
        let genes = line(&bench, &format!("evolve {search} --dry-run --json")).json().to_string();
        assert!(genes.contains("script.pause") && !genes.contains("health.threshold"), "{genes}");
    }
}

#[test]
fn a_mistake_is_bad_input_with_its_line() {
    let bench = with_example("detector");
    bench.write("mine.rhai", "fn suspect_after(beat) {\n    1 +\n}");
    line(&bench, "check mine.toml").fails(2, &["mine.rhai:3"]);
    bench.write("mine.rhai", "fn suspect_after(beat) {\n    loop {}\n}");
    for command in ["run", "evolve"] {
        let ended = line(&bench, &format!("{command} small.toml --stack mine.toml"));
        ended.fails(2, &["mine.rhai:1", "endless loop", "of simulated time"]);
    }
}

#[test]
fn a_function_that_is_never_called_is_named_before_and_after_the_run() {
    let bench = with_example("detector");
    bench.write("mine.rhai", "fn suspect_after(beat) { 1.0 }\nfn rout(attempt) { print(1); }");
    let ended = line(&bench, "run small.toml --stack off --set stack.script.file=mine.rhai");

    assert!(ended.ok().contains("suspect_after was never called"));
    for warning in
        ["mine.rhai:1: `suspect_after` is never called", "mine.rhai:2: nothing calls `rout`"]
    {
        assert!(ended.stderr.contains(warning), "{}", ended.stderr);
    }
}

#[test]
fn constants_follow_their_parameters_and_an_edited_script_keeps_the_tuned_values() {
    let bench = with_example("detector");
    let script = |declared: &str| {
        format!(
            "{declared}\nconst twice = 2.0 * wait;\nfn suspect_after(beat) {{ print(twice); twice }}"
        )
    };
    bench.write("mine.rhai", &script(r#"const wait = parameter("1s", "0s", "9s", "");"#));
    bench.write("edited.rhai", &script(r#"const wait = parameter("2s", "0s", "8s", "");"#));
    bench.write("narrow.rhai", &script(r#"const wait = parameter("2s", "0s", "2s", "");"#));
    bench.write("tuned.toml", "script = { file = 'mine.rhai', wait = '3s' }");
    bench.write("child.toml", "extends = 'tuned.toml'\nscript.file = 'edited.rhai'");

    for (stack, twice, warning) in [
        ("tuned.toml", "6.0", ""),
        ("child.toml", "6.0", ""),
        ("tuned.toml --set stack.script.file=edited.rhai", "6.0", ""),
        ("tuned.toml --set stack.script.file=edited.rhai --set stack.script.wait=4s", "8.0", ""),
        ("tuned.toml --set stack.script.file=narrow.rhai", "4.0", "script.wait = 3s is dropped"),
    ] {
        let ended = line(&bench, &format!("run small.toml --stack {stack}"));
        assert!(ended.ok().contains(&format!("  {twice}\n")), "{stack}: {}", ended.stdout);
        assert!(ended.stderr.contains(warning), "{stack}: {}", ended.stderr);
        assert_eq!(ended.stderr.contains("dropped"), !warning.is_empty());
    }
}

/// Runs a scenario under a script. Returns its error rate, and how often each function was called.
fn counted_run(scenario: &str, script: &str, flags: &str) -> (f64, impl Fn(&str) -> f64 + use<>) {
    let bench = Bench::new();
    bench.write("mine.toml", &format!("version = 1\ncluster = {{ nodes = 3 }}\n{scenario}"));
    bench.write("mine.rhai", script);
    let command = format!("run mine.toml --json --set stack.script.file=mine.rhai {flags}");
    let found = bench.hms(&command.split_whitespace().collect::<Vec<_>>()).json();

    let error_rate = found["objectives"]["client_loss"]["value"].as_f64().unwrap();
    (error_rate, move |name: &str| found["figures"][format!("script.{name}")].as_f64().unwrap())
}

/// It stops the run if its count differs from the server's.
const COUNTS_AT_THE_SERVER: &str = r#"
fn admit(request) {
    if request.first { this.open = 0; }
    // A probe takes a worker too.
    let others = request.busy + request.waiting - this.open;
    if others < 0 || others > 1 { throw `${this.open} open: ${request}`; }
    if this.open >= 12 { return false; }
    this.open += 1;
    true
}

fn respond(response) {
    if response.admitted { this.open -= 1; }
}"#;

#[test]
fn a_count_at_a_server_survives_restarts_cancellations_and_a_full_queue() {
    let scenario = |server: &str, fault: &str| {
        format!(
            r#"run = {{ duration = "40s", warmup = "5s" }}
service = [{{ name = "api", workers = 4, startup = "1s", {server} }}]
load = [{{ service = "api", arrivals = "30/s", timeout = "400ms" }}]
fault = [{fault}]"#
        )
    };
    let hang = r#"{ kind = "hang", at = "10s", for = "20s", target = { service = "api" } }"#;
    let (errors, _) = counted_run(&scenario("wait = '60ms'", hang), COUNTS_AT_THE_SERVER, "");
    assert!(errors > 0.01 && errors < 0.15, "{errors}");

    for server in ["wait = '300ms', abandoned = 'cancel'", "wait = '300ms', queue = 2"] {
        let (errors, calls) =
            counted_run(&scenario(server, ""), COUNTS_AT_THE_SERVER, "--stack off");
        assert!(errors > 0.3 && calls("admit.calls") - calls("respond.calls") <= 12.0, "{server}");
    }
}

#[test]
fn each_attempt_that_a_script_routes_is_observed_once() {
    let script = "fn route(attempt) { attempt.replicas[to_int(random() * attempt.replicas.len())] }
        fn observe(response) {}";
    let scenario = |service: &str| {
        format!(
            r#"run = {{ duration = "30s", warmup = "2s" }}
service = [{{ name = "api", replicas = 3, {service} }}]
load = [{{ service = "api", arrivals = "60/s", timeout = "400ms", retries = 1 }}]"#
        )
    };
    let overloaded = "workers = 1, wait = '100ms', errors = 0.6";
    let uneven = "workers = 64, wait = { kind = 'exponential', mean = '30ms' }";
    for (service, flags) in [(overloaded, ""), (uneven, "--set stack.hedge.enabled=true")] {
        let (_, calls) = counted_run(&scenario(service), script, flags);
        // Those that are under way at the end.
        let open = calls("route.calls") - calls("observe.calls");
        assert!((0.0..=25.0).contains(&open), "{service}: {open}");
    }
}
