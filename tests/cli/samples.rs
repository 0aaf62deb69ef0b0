//! Sampled sweeps, and what else a study of settings needs of a sweep.

use hms_lab::campaign_charts::sweep_charts;
use hms_results::Columns;
use serde_json::Value;

use super::Bench;
use super::studies::{SCENARIO, line};

const HEAD: &str = "version = 1\nscenario = 'small.toml'\nreplicates = 1\n";

fn with_study(rest: &str) -> Bench {
    let bench = Bench::new();
    bench.write("small.toml", SCENARIO);
    bench.write("study.toml", &format!("{HEAD}{rest}"));
    bench
}

/// For three uniform values from −1 to 1, the variance of a + 3 b c is 1/3 + 1.
#[test]
fn a_sampled_sweep_gives_the_closed_form_of_a_scripts_figure_and_draws_it() {
    let range = "{ low = -1.0, high = 1.0 }";
    let bench = with_study(&format!(
        "stack = 'known.toml'\nobjectives = ['script.value']\nsample = {{ points = 1280 }}\n\
         set = {{ 'scenario.run' = {{ duration = '3s', warmup = '0s', running = true }}, 'scenario.fault' = [] }}\n\
         [axes]\n'stack.script.a' = {range}\n'stack.script.b' = {range}\n'stack.script.c' = {range}"
    ));
    let parameters = ['a', 'b', 'c']
        .map(|name| format!("const {name} = parameter(0.0, -1.0, 1.0, \"A value.\");\n"));
    let body = "const value = figure(\"A known function.\", \"lower\");\n\
                fn admit(request) { record(value, a + 3.0 * b * c); true }";
    bench.write("known.rhai", &(parameters.concat() + body));
    bench.write("known.toml", "script.file = 'known.rhai'");

    let swept = line(&bench, "sweep study.toml --out out --json").json();
    let found = swept["importance"]["script.value"].as_array().unwrap();
    let charts = sweep_charts(&bench.path("out")).unwrap();
    assert_eq!((found.len(), charts.len()), (3, 1));
    for (place, row) in found.iter().enumerate() {
        let known = if row["setting"] == "stack.script.a" { [0.25, 0.25] } else { [0.0, 0.75] };
        for (kind, key) in ["first_order", "total"].into_iter().enumerate() {
            let [estimate, low, high] =
                ["estimate", "low", "high"].map(|end| row[key][end].as_f64().unwrap());
            assert!(
                (estimate - known[kind]).abs() < 0.08 && (low..=high).contains(&known[kind]),
                "{row}"
            );
            assert!((charts[0].1.curves[kind].points[place][1] - 100.0 * estimate).abs() < 1e-9);
        }
    }
    let text = line(&bench, "sweep study.toml --out out").ok().to_owned();
    assert!(text.contains("first-order") && text.contains("it lies between -"), "{text}");
    line(&bench, "plot out --x stack.script.a").ok();
}

#[test]
fn an_invalid_point_is_reported_and_the_others_run() {
    let bench = with_study(
        "objectives = ['error_rate']\nsample = { points = 256, method = 'latin' }\n[axes]\n\
         'scenario.fault.crashes.at' = { low = '2500ms', high = '8.5s' }\n\
         'stack.supervisor.enabled' = [false, true]",
    );
    let ended = line(&bench, "sweep study.toml --out out --json");
    let swept = ended.json();
    let invalid = swept["invalid"].as_array().unwrap();

    assert!((8..40).contains(&invalid.len()), "{invalid:?}");
    assert!(ended.stderr.contains(&format!("{} of 256 points are invalid", invalid.len())));
    assert!(invalid[0].as_str().unwrap().contains("scenario.fault"), "{invalid:?}");
    assert_eq!(swept["measured"], 256 - invalid.len());
    assert_eq!(swept["importance"]["client_loss"].as_array().unwrap().len(), 2);
}

#[test]
fn the_direction_of_an_effect_follows_the_values_and_not_their_order_in_a_list() {
    let bench = with_study(
        "objectives = ['error_rate']\nsample = { points = 128 }\n\
         set = { 'scenario.service.api.wait' = '30ms', 'scenario.fault' = [] }\n[axes]\n\
         'scenario.load.users.timeout' = ['200ms', '100ms', '50ms', '20ms']\n\
         'stack.health.detector' = ['chen', 'timeout']",
    );
    let swept = line(&bench, "sweep study.toml --out out --json").json();
    let found = &swept["importance"]["client_loss"];
    assert!(found[0]["direction"].as_f64().unwrap() < -0.5, "{found}");
    assert!(found[1]["direction"].is_null(), "{found}");
}

#[test]
fn a_sweep_tells_errors_from_responses_and_gives_few_episodes_no_interval() {
    let bench = with_study(
        "stack = 'off'\nset = { 'scenario.fault' = [] }\naxes = { 'scenario.service.api.errors' = [0.0, 0.9] }",
    );
    let ended = line(&bench, "sweep study.toml --out out");
    assert!(!format!("{}{}", ended.ok(), ended.stderr).contains("no effect"));
    line(&bench, "export out --table effects").fails(2, &["only a sweep with `sample`"]);

    let import = super::repository().join("experiments/testbeds/benchmark/problems/envoy-v1.toml");
    for (replicates, has_interval) in [(5, false), (30, true)] {
        bench.write(
            "few.toml",
            &format!("version = 1\nscenario = {import:?}\nreplicates = {replicates}"),
        );
        let swept = line(&bench, &format!("sweep few.toml --out of-{replicates} --json")).json();
        let objectives = swept["configurations"][0]["objectives"].as_object().unwrap();
        assert_eq!(
            objectives.values().any(|mean| mean["low"].is_number()),
            has_interval,
            "{swept}"
        );

        let compare = format!(
            "compare {} --stack off --stack default --seeds {replicates}",
            import.display()
        );
        assert_eq!(line(&bench, &compare).ok().contains('±'), has_interval);
    }
}

#[test]
fn a_host_that_no_message_leaves_is_no_false_positive() {
    let bench = Bench::new();
    for (fault, is_mistaken) in
        [("'loss', share = 1.0", false), ("'clog'", false), ("'loss', share = 0.9", true)]
    {
        let fault =
            format!("fault = [{{ kind = {fault}, at = '10s', for = '10s', target.node = 2 }}]");
        bench.write(
            "lost.toml",
            &format!("version = 1\nrun.duration = '30s'\ncluster.nodes = 4\n{fault}"),
        );
        let run = line(&bench, "run lost.toml --out out --force --json").json();
        let share = run["objectives"]["false_positives"]["value"].as_f64();
        assert_eq!(share.unwrap() > 0.0, is_mistaken, "{fault}");
    }
}

#[test]
fn an_invalid_whole_number_of_a_range_stops_no_other_however_often_it_comes_up() {
    let bench = with_study(
        "sample = { points = 600 }\n[axes]\n'stack.supervisor.probe_failures' = { low = 0, high = 9 }",
    );
    let ended = line(&bench, "sweep study.toml --dry-run");
    let text = format!("{}{}", ended.ok(), ended.stderr);
    assert!(text.contains("of 600 points are invalid"), "{text}");
}

#[test]
fn a_sample_that_cannot_be_drawn_says_what_it_needs() {
    let pause = "[axes]\n'stack.health.pause' =";
    let range = "{ low = '1s', high = '2s' }";
    let sample = "sample = { points = 96 }";
    for (rest, message) in [
        (
            format!("sample = {{ points = 50 }}\n{pause} {range}"),
            "at least 96, which takes 96 runs",
        ),
        (format!("{pause} {range}"), "only a sample can have a range"),
        (format!("{sample}\n{pause} {{ low = '2s', high = '1s' }}"), "is not below"),
        (format!("{sample}\n{pause} {{ low = '2s', high = 3 }}"), "one kind of unit"),
        (format!("{sample}\n{pause} {{ low = '0s', high = '1s', scale = 'log' }}"), "above 0"),
        (format!("{sample}\n{pause} {{ low = '1s' }}"), "no `high`"),
        (format!("{sample}\n[axes]\n'scenario.run.duraton' = {range}"), "duration"),
        (format!("{sample}\ncase = [{{ name = 'a' }}]\n{pause} {range}"), "no cases"),
        (sample.to_owned(), "a sample of 0 settings"),
        (
            format!(
                "{sample}\n[axes]\n'stack.supervisor.probe_failures' = {{ low = 0, high = 3 }}"
            ),
            "in the first that is not, stack.supervisor.probe_failures",
        ),
        (
            format!("{sample}\n[axes]\n'scenario.network.loss' = {{ low = 0, high = 1 }}"),
            "write 0.0 and 1.0",
        ),
        (
            format!("{sample}\n[axes]\n'stack.health.detector' = ['chen', 'phi_nromal']"),
            "phi_nromal",
        ),
        (
            format!(
                "{sample}\nwhere = 'stack.health.pause < 1.5s or stack.health.hartbeat < 1s'\n{pause} {range}"
            ),
            "hartbeat",
        ),
        (
            format!("{sample}\nwhere = 'stack.health.pause < 1.5s'\n{pause} {range}"),
            "set `points` to about",
        ),
    ] {
        line(&with_study(&rest), "sweep study.toml").fails(2, &[message, "study.toml:"]);
    }
}

#[test]
fn a_sweep_takes_the_overrides_that_a_search_recommends() {
    let bench = with_study("[axes]\n'stack.override' = [[], [{ to = 'api', timeout = '1ms' }]]");
    bench.write("hasty.toml", "[[override]]\nto = 'api'\ntimeout = '1ms'");
    bench.write("file.toml", &format!("{HEAD}stack = 'hasty.toml'"));

    let [swept, of_file] = ["study", "file"]
        .map(|name| line(&bench, &format!("sweep {name}.toml --out {name} --json")).json());
    let loss = |swept: &Value, at: usize| {
        swept["configurations"][at]["objectives"]["client_loss"]["mean"].as_f64()
    };
    assert!(loss(&swept, 1) > loss(&swept, 0));
    assert_eq!(loss(&swept, 1), loss(&of_file, 0));
    line(&bench, "plot study").ok();
}

#[test]
fn a_recurring_fault_starts_only_between_since_and_until() {
    let bench = Bench::new();
    let recurring = |times: &str| {
        let text = SCENARIO.replace(r#"at = "3s", for = "4s""#, &format!("{times}, for = '100ms'"));
        bench.write("small.toml", &text);
    };
    recurring("every = '900ms', since = '3s', until = '6500ms'");
    line(&bench, "run small.toml --out out").ok();
    let incidents = Columns::read(&bench.path("out/incidents.parquet")).unwrap();
    assert_eq!(incidents.number("start_ns").unwrap(), [3.9e9, 4.9e9, 5.9e9]);

    recurring("every = '1s', since = '7s', until = '6s'");
    line(&bench, "check small.toml").fails(2, &["no fault can start from 7s on"]);
    recurring("at = '3s', since = '1s'");
    line(&bench, "check small.toml").fails(2, &["`since` has no effect without `every`"]);
}

#[test]
fn a_run_of_a_bundled_sweep_is_repeated_from_the_bundle_alone() {
    let bench =
        with_study("stack = 'mine.toml'\naxes = { 'stack.health.pause' = ['200ms', '1s'] }");
    bench.write("mine.toml", "placement.patience = '100ms'");
    for step in ["sweep study.toml --out out", "bundle out --out study.zip"] {
        line(&bench, step).ok();
    }

    let far = Bench::new();
    std::fs::copy(bench.path("study.zip"), far.path("study.zip")).unwrap();
    line(&far, "bundle study.zip --unpack --out got").ok();
    let runs = line(&far, "export got --table runs --format jsonl");
    let run: Value = serde_json::from_str(runs.ok().lines().last().unwrap()).unwrap();

    let id = run["run_id"].as_str().unwrap();
    let repeated = line(&far, &format!("sweep got --only {} --keep again --json", &id[..8])).json();
    assert_eq!([&repeated["rerun_hash"], &repeated["stored_hash"]], [&run["trace_hash"]; 2]);
    assert_eq!(line(&far, "replay again --json").json()["run_id"], id);
    line(&far, "sweep got").fails(2, &["--only RUN_ID"]);
}
