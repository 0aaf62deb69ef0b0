//! A script's controller in the commands, and the study `brownout`.

use std::fs;

use hms_results::Columns;

use super::Bench;
use super::studies::line;

/// The study's load in a tenth of its time.
const SHORT: &str = "--set run.duration=10min --set run.warmup=1min \
    --set load.users.arrivals.period=10min";

#[test]
fn with_fixed_servers_and_dimmer_the_response_time_is_that_of_processor_sharing() {
    // The means of normal distributions that are cut off at zero, in seconds.
    let [basic, optional] = [0.001_288, 0.038_63];
    let bench = Bench::new();
    bench.write("fixed.rhai", include_str!("../../experiments/scripts/brownout-fixed.rhai"));

    // A random choice leaves each server with Poisson arrivals, as it is with a single server.
    for (servers, dimmer, rate, choice) in
        [(1.0, 0.5, 30.0, "round_robin"), (3.0, 1.0, 40.0, "random")]
    {
        let run = format!(
            "run brownout --json --force --out run --set run.duration=60min --set run.warmup=2min \
             --set load.users.arrivals={rate}/s --set stack.balancing.choice={choice} \
             --set stack.script.file=fixed.rhai --set stack.script.servers={servers} \
             --set stack.script.dimmer={dimmer:?}"
        );
        line(&bench, &run).ok();
        let runs = Columns::read(&bench.path("run/runs.parquet")).unwrap();
        let measured = runs.number("latency_all_mean").unwrap()[0];

        // In M/G/1 with processor sharing, work takes 1 / (1 - utilization) times as long.
        let shared = |work: f64, rate: f64| work / (1.0 - rate * work);
        let expected = shared(basic, rate) + dimmer * shared(optional, dimmer * rate / servers);
        assert!((measured / expected - 1.0).abs() < 0.04, "{measured} against {expected}");
    }
}

#[test]
fn a_run_keeps_the_actions_the_periods_and_the_figures_of_its_controller() {
    let bench = Bench::new();
    let report = line(&bench, &format!("run brownout {SHORT} --out run --json")).json();
    assert!(line(&bench, "replay run").ok().contains("the same"));

    let table = |name: &str| line(&bench, &format!("export run --table {name}")).ok().to_owned();
    assert!(table("changes").contains("controller,set,server: replicas 3 → 2"));
    assert_eq!(table("control").lines().count(), 1 + 10 * 2);
    let figures = Columns::read(&bench.path("run/figures.parquet")).unwrap();
    let utility = report["figures"]["script.utility"].as_f64().unwrap();
    assert!(figures.number("value").unwrap().iter().any(|value| (value - utility).abs() < 1e-9));

    // It has learned nothing, so it has no such curve.
    line(&bench, "plot run").ok();
    assert!(!bench.path("run/plots/learning.svg").exists());
    let picture = fs::read_to_string(bench.path("run/plots/control.svg")).unwrap();
    for text in ["calls per second", "replicas: wanted", "dimmer:", "mean latency", "web", "server"]
    {
        assert!(picture.contains(text), "{text}");
    }
}

#[test]
fn a_sweep_of_a_controller_does_not_depend_on_the_threads() {
    let bench = Bench::new();
    bench.write(
        "study.toml",
        "version = 1\nscenario = 'brownout'\nreplicates = 2\nobjectives = ['script.utility']
        set = { 'scenario.run' = { duration = '8min', running = true }, \
            'scenario.load.users.arrivals.period' = '8min' }
        axes = { 'stack.script.slow' = ['60ms', '1s'] }",
    );
    let runs = |jobs: u32| {
        line(&bench, &format!("sweep study.toml --jobs {jobs} --out on-{jobs}")).ok();
        fs::read(bench.path(&format!("on-{jobs}/runs.parquet"))).unwrap()
    };
    assert!(runs(1) == runs(3));
    let stored = Columns::read(&bench.path("on-1/runs.parquet")).unwrap();
    let utilities = stored.number("script.utility").unwrap();
    assert_ne!(utilities[0], utilities[2]);
}

#[test]
fn mistakes_are_bad_input_and_a_live_run_refuses_a_controller() {
    let bench = Bench::new();
    bench.hms(&["init", "controller", "mine.toml"]).ok();
    line(&bench, "live quickstart-small --stack mine.toml").fails(2, &["`control`", "hms run"]);

    bench.write("mine.rhai", "fn control(system) {\n    set_replicas(\"server\", 4);\n}");
    line(&bench, "run brownout --stack mine.toml")
        .fails(2, &["mine.rhai:2", "1 to 3 replicas", "max_replicas", "15.000 s"]);
    line(&bench, "run brownout --set service.server.max_replicas=2").fails(2, &["at least 3"]);
}
