//! Scaled models and runs that end early, against whole runs at full size.

use std::sync::Arc;

use hms_machine::{Seed, ServiceId};
use hms_scenario::model::Scenario;
use hms_trial::scaled::{Scale, greatest_divisor};
use hms_trial::{Outcome, Trial};

/// 20 workers, of which 13 are busy.
const SCENARIO: &str = r#"version = 1
run = { duration = "63s", warmup = "3s", running = true }
cluster = { nodes = 2 }
load = [{ service = "api", arrivals = "650/s", timeout = "10s" }]
[[service]]
name = "api"
replicas = 2
workers = 10
queue = 100000
work = "10us"
wait = { kind = "exponential", mean = "20ms" }
"#;
const GRAY: &str = "kind = 'gray'\nerrors = 0.5\ntarget = { service = 'api', replica = 0 }";

fn parse(text: &str) -> Arc<Scenario> {
    Arc::new(hms_scenario::parse(text, &|_| Err(String::new())).unwrap().scenario)
}

fn with_fault(text: &str, fault: &str) -> Arc<Scenario> {
    parse(&format!("{text}[[fault]]\nat = '5s'\nfor = '10s'\n{fault}"))
}

fn trial(scenario: &Arc<Scenario>, overrides: &str) -> Trial {
    let stack = [include_str!("../../../experiments/stacks/off.toml"), overrides].concat();
    Trial::new(scenario.clone(), hms_trial::parse_stack(&stack).unwrap(), Seed(1))
}

fn whole_and_settled(scenario: &Arc<Scenario>) -> [Outcome; 2] {
    [false, true]
        .map(|ends_when_settled| Trial { ends_when_settled, ..trial(scenario, "") }.run().unwrap())
}

#[test]
fn a_scaled_model_is_as_busy_and_a_timeout_cuts_as_much_of_it() {
    let scenario = parse(SCENARIO);
    let scale = Scale::new(&scenario, 7);
    let small = scale.apply(trial(&scenario, "[[override]]\ntimeout = '40ms'"));
    let outcome = small.run().unwrap();
    let tally = outcome.recorder.reasons.of(ServiceId::from_index(0)).unwrap();
    assert!(tally.requests.abs_diff(5_570) < 200, "{}", tally.requests);
    let busy =
        tally.worker_time().as_secs_f64() / 120.0 / f64::from(small.scenario.services[0].workers);
    assert!((busy - 0.65).abs() < 0.05, "{busy}");
    // e^-2 of the waits are longer than twice their mean, and queueing adds a little.
    let cut = outcome.objective("client_loss").unwrap();
    assert!((0.125..0.18).contains(&cut), "{cut}");
    let longest = scale.real_seconds(outcome.objective("latency_p99").unwrap());
    assert!((0.037..0.0401).contains(&longest), "{longest}");
}

#[test]
fn a_bottleneck_keeps_a_worker_and_a_closed_load_its_size() {
    let divisor = |text: &str| greatest_divisor(&parse(text));
    assert_eq!(divisor(SCENARIO), 22);
    // These users leave no room for a stretch.
    let hasty = SCENARIO.replace("\"10s\"", "\"200ms\"");
    assert_eq!(divisor(&hasty), 3);
    assert_eq!(divisor(&hasty.replace("workers = 10", "workers = 2")), 2);
    assert_eq!(
        divisor(&SCENARIO.replace("\"650/s\"", "{ kind = 'closed', clients = 900, think = '1s' }")),
        1
    );
}

#[test]
fn a_run_that_has_settled_gives_the_same_figures_for_half_the_events() {
    for errors in ["", "errors = 0.02\n"] {
        let [whole, settled] = whole_and_settled(&with_fault(&[SCENARIO, errors].concat(), GRAY));
        assert!(2 * settled.events < whole.events, "{} of {}", settled.events, whole.events);
        for name in ["client_loss", "goodput", "latency_p50", "latency_all_p90", "replica_seconds"]
        {
            let ratio = settled.objective(name).unwrap() / whole.objective(name).unwrap();
            assert!((ratio - 1.0).abs() < 0.08, "{name} with `{errors}`: {ratio}");
        }
    }
}

#[test]
fn a_backlog_a_growing_memory_a_release_and_a_run_without_faults_are_not_cut_short() {
    let surge = with_fault(SCENARIO, "kind = 'surge'\nfactor = 4");
    let leak = with_fault(&[SCENARIO, "memory.growth = '1KiB'\n"].concat(), GRAY);
    let release = parse(&[SCENARIO, "[[fault]]\nkind = 'push'\nat = '5s'"].concat());
    for scenario in [surge, leak, release, parse(SCENARIO)] {
        let [whole, settled] = whole_and_settled(&scenario);
        assert_eq!(whole.hash, settled.hash);
    }
}
