//! Scripts in place of the stack's own decisions.

use std::sync::Arc;

use hms_machine::{Duration, Instant, Rung, Seed};
use hms_sim::kernel::Limits;
use hms_stack::script::Script;
use hms_stack::{Configuration, Value};
use hms_trial::{Outcome, Trial, parse_stack, render_changes, render_stack};

const DETECTOR: &str = include_str!("../../../experiments/scripts/detector.rhai");
const RECOVERY: &str = include_str!("../../../experiments/scripts/recovery.rhai");
const BALANCER: &str = include_str!("../../../experiments/scripts/balancer.rhai");

/// Heartbeats are late and lost, so a detector's statistics matter. Hosts pause and reboot.
const ROUGH: &str = r#"
network = { latency = { kind = "lognormal", median = "10ms", sigma = 1.0 }, loss = 0.05 }
fault = [
  { kind = "crash", at = "9s", for = "3s", target = { random_nodes = 1 } },
  { kind = "pause", every = "4s", for = { kind = "uniform", low = "500ms", high = "1.5s" }, target = { random_nodes = 1 } },
]"#;
const HANG: &str = r#"fault = [{ kind = "hang", at = "5s", for = "20s", target = { service = "api", replica = 0 } }]"#;

fn stack(text: &str) -> Result<Configuration, String> {
    let script = Script::compile("mine.rhai", text, hms_scenario::parse_time);
    Ok(Configuration {
        script: Some(script.map_err(|error| error.to_string())?),
        ..Configuration::default()
    })
}

fn trial(conditions: &str, stack: Configuration, seed: u64) -> Trial {
    let text = format!(
        r#"version = 1
run = {{ duration = "30s", warmup = "2s" }}
cluster = {{ nodes = 4, host = {{ boot = "1s" }} }}
service = [{{ name = "api", replicas = 3 }}]
load = [{{ service = "api", arrivals = "10/s", timeout = "500ms" }}]
{conditions}"#
    );
    let scenario = hms_scenario::parse(&text, &|_| Err(String::new())).unwrap().scenario;
    Trial::new(Arc::new(scenario), stack, Seed(seed))
}

fn run(conditions: &str, script: &str) -> Result<Outcome, String> {
    trial(conditions, stack(script)?, 1).run().map_err(|error| error.to_string())
}

#[test]
fn a_script_of_phi_accrual_gives_the_events_of_the_built_in_detector_on_twenty_seeds() {
    let scripted = stack(DETECTOR).unwrap();
    let hash = |stack: Configuration, seed| trial(ROUGH, stack, seed).run().unwrap().hash;
    for seed in 1..=20 {
        assert_eq!(
            hash(scripted.clone(), seed),
            hash(Configuration::default(), seed),
            "seed {seed}"
        );
    }
    // It is the script that decides.
    let sooner = scripted.with_settings(&[("script.threshold", Value::Real(7.9))].into());
    assert_ne!(hash(sooner, 1), hash(scripted, 1));
}

#[test]
fn the_action_that_a_script_returns_is_taken() {
    for action in [Rung::Restart, Rung::Relocate, Rung::Isolate] {
        let outcome = run(HANG, &format!("fn recover(failure) {{ {:?} }}", action.name())).unwrap();
        assert_eq!(outcome.incidents[0].recoveries[0].rung, action);
    }
    let built_in = trial(HANG, Configuration::default(), 1).run().unwrap();
    assert_eq!(run(HANG, "fn recover(failure) { failure.suggested }").unwrap().hash, built_in.hash);
}

const ANY_ACTION: &str =
    "fn recover(failure) { failure.actions[to_int(random() * failure.actions.len())] }";
const ONLY_RETRY: &str = "fn recover(failure) { \"retry\" }";

/// Runs the swarm once with each script of recovery, on successive seeds.
fn check_sequences_of_actions(scripts: &[&str]) {
    let swarm = include_str!("../../../experiments/scenarios/swarm.toml");
    let swarm = Arc::new(hms_scenario::parse(swarm, &|_| Err(String::new())).unwrap().scenario);
    let mut actions = 0;
    for (seed, script) in (1..).zip(scripts) {
        let outcome =
            Trial::new(Arc::clone(&swarm), stack(script).unwrap(), Seed(seed)).run().unwrap();
        actions +=
            outcome.incidents.iter().map(|incident| incident.recoveries.len()).sum::<usize>();
    }
    assert!(actions > 10, "{actions}");
}

#[test]
fn the_supervisor_survives_any_sequence_of_actions() {
    check_sequences_of_actions(&[ANY_ACTION, ONLY_RETRY, RECOVERY]);
}

#[test]
#[ignore = "long"]
fn the_supervisor_survives_further_sequences_of_actions() {
    check_sequences_of_actions(&[ANY_ACTION, ANY_ACTION, ONLY_RETRY, RECOVERY]);
}

#[test]
fn calls_go_to_the_replica_that_a_script_returns() {
    let failing = HANG.replace("\"hang\"", "\"gray\", errors = 1.0");
    let attempts = |position: i32| {
        let script = format!("fn route(attempt) {{ attempt.replicas[{position}] }}");
        run(&failing, &script).unwrap().objective("attempts_per_request").unwrap()
    };
    assert!(attempts(0) > 1.0, "the first replica fails");
    assert_eq!(attempts(-1), 1.0);
}

#[test]
fn a_snapshot_has_its_own_copy_of_a_scripts_state_and_draws() {
    let trial = trial(ROUGH, stack(&[DETECTOR, RECOVERY, BALANCER].concat()).unwrap(), 1);
    let mut original = trial.simulation();
    original
        .run(&Limits { until: Instant::ZERO + Duration::from_secs(10), ..trial.limits() })
        .unwrap();
    let mut snapshot = original.clone();
    original.run(&trial.limits()).unwrap();
    snapshot.run(&trial.limits()).unwrap();
    assert_eq!([original.hash(), snapshot.hash()], [trial.run().unwrap().hash; 2]);
}

#[test]
fn a_stack_is_written_with_its_script_and_read_without_any_file() {
    let text = format!("{DETECTOR}// ''' \"\"\" \\ \t é\r\n/*\n[cluster]\n*/");
    let stack =
        stack(&text).unwrap().with_settings(&[("script.threshold", Value::Real(3.5))].into());
    assert_eq!(parse_stack(&render_stack(&stack)).unwrap(), stack);
    assert_eq!(parse_stack(&render_changes(&Configuration::default(), &stack)).unwrap(), stack);
}

#[test]
fn a_mistake_in_a_run_has_its_file_line_and_time() {
    for (body, line, cause) in [
        ("loop {}", 1, "endless loop"),
        ("suspect_after(beat)", 1, "calls within each other"),
        ("let all = []; loop { all.push(1) }", 1, "1000 items"),
        ("let text = \"a\"; loop { text += text }", 1, "1000 items"),
        ("let all = []; loop { all = [all] }", 1, "1000 items"),
        ("let all = [0, 0]; loop { all[0] = all; all[1] = all }", 1, "1000 items"),
        ("loop { this.left = this; this.right = this }", 1, "1000 items"),
        (
            "for key in 0..6 { let all = window(900); for n in 0..900 { all.push(n) } this[`${key}`] = all } 1",
            1,
            "more than 5000 values",
        ),
        ("window(5000)", 3, "1 to 1000 samples"),
        ("beat.intervall", 3, "no field `intervall`"),
        ("1 / 0", 3, "Division by zero"),
        ("throw `late by ${2}`", 3, "late by 2"),
        ("sleep(9)", 3, "no function `sleep"),
        ("timestamp()", 3, "no function `timestamp"),
        ("return -1", 1, "returned -1: return seconds from 0"),
        ("sqrt(-1)", 1, "returned NaN"),
        ("let unused = 1;", 1, "returned nothing"),
    ] {
        let script =
            format!("fn suspect_after(beat) {{\nif beat.sequence < 30 {{ return 1 }}\n{body}\n}}");
        let message = run("", &script).err().unwrap();
        assert!(message.starts_with(&format!("mine.rhai:{line}: ")), "{body}: {message}");
        assert!(
            message.contains(cause) && message.contains(" s of simulated time"),
            "{body}: {message}"
        );
    }
    assert!(
        run(HANG, "fn recover(failure) { \"pray\" }").err().unwrap().contains("retry, restart")
    );
    assert!(run("", "fn route(attempt) { 0 }").err().unwrap().contains("one of its `replicas`"));
}
