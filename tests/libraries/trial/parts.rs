//! Slices, thinned runs and runs that end early, against whole ones.

use std::sync::Arc;

use hms_machine::{Seed, ServiceId};
use hms_scenario::model::Scenario;
use hms_trial::part::{Part, Thinning};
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

/// `web` and `app` both need `store`. `web` also asks `search` for half of its requests, and that
/// asks `index`.
const SHOP: &str = r#"version = 1
run = { duration = "43s", warmup = "3s", running = true }
cluster = { nodes = 3 }
load = [
  { service = "web", arrivals = "400/s", timeout = "10s" },
  { service = "app", arrivals = "100/s", timeout = "10s" },
  { service = "help", arrivals = "100/s", timeout = "10s" },
]
[[service]]
name = "web"
replicas = 2
workers = 60
work = "10us"
call = [{ service = "store", timeout = "10s" }, { service = "search", chance = 0.5, timeout = "10s" }]
[[service]]
name = "app"
replicas = 2
workers = 30
work = "10us"
call = [{ service = "store", timeout = "10s" }]
[[service]]
name = "help"
workers = 30
work = "10us"
[[service]]
name = "store"
replicas = 3
workers = 30
work = "10us"
wait = "10ms"
[[service]]
name = "search"
workers = 100
work = "10us"
wait = { kind = "exponential", mean = "20ms" }
call = [{ service = "index", timeout = "10s" }]
[[service]]
name = "index"
workers = 100
work = "10us"
wait = { kind = "exponential", mean = "30ms" }
"#;
const HANG: &str = "kind = 'hang'\ntarget = { service = 'store', replica = 0 }";
const TIMEOUT: &str = "[[override]]\nto = 'store'\ntimeout = '500ms'";
const RETRY: &str = "[[override]]\nto = 'store'\ntimeout = '500ms'\nretry.attempts = 2";

fn slice(whole: Trial) -> Trial {
    Part::slice(&whole.scenario).apply(whole)
}

fn requests_to(outcome: &Outcome, service: usize) -> u64 {
    outcome.recorder.reasons.of(ServiceId::from_index(service)).map_or(0, |tally| tally.requests)
}

#[test]
fn a_slice_has_all_callers_of_the_fault_and_the_error_rate_of_all_users() {
    let scenario = with_fault(SHOP, HANG);
    for overrides in ["", TIMEOUT, RETRY] {
        let whole = trial(&scenario, overrides).run().unwrap();
        let sliced = slice(trial(&scenario, overrides));
        let thinned = Thinning(4).apply(sliced.clone()).run().unwrap();
        let sliced = sliced.run().unwrap();
        assert_eq!([requests_to(&sliced, 4), requests_to(&sliced, 5)], [0, 0]);

        let errors = |outcome: &Outcome| outcome.objective("client_loss").unwrap();
        for (part, tolerance) in [(&sliced, 0.1), (&thinned, 0.2)] {
            let [of_part, of_whole] = [part, &whole].map(errors);
            assert_eq!(of_whole == 0.0, overrides == RETRY, "only the retry saves all requests");
            assert!((of_part - of_whole).abs() <= tolerance * of_whole, "{of_part} and {of_whole}");
        }
    }
}

#[test]
fn the_calls_that_leave_a_slice_keep_their_mean_time_and_their_tail() {
    let scenario = with_fault(SHOP, "kind = 'errors'\nshare = 0.01\ntarget = { service = 'help' }");
    let whole = trial(&scenario, "").run().unwrap();
    let sliced = slice(trial(&scenario, "")).run().unwrap();
    assert!(2 * sliced.events < whole.events, "{} of {}", sliced.events, whole.events);

    for (name, tolerance) in [("latency_mean", 0.08), ("latency_p99", 0.15)] {
        let ratio = sliced.objective(name).unwrap() / whole.objective(name).unwrap();
        assert!((ratio - 1.0).abs() < tolerance, "{name}: {ratio}");
    }
}

#[test]
fn a_surge_a_calm_run_and_a_service_that_fails_by_itself_leave_nothing_out() {
    let failing = SHOP.replace("name = \"index\"", "name = \"index\"\nerrors = 0.01");
    for scenario in [
        with_fault(SHOP, "kind = 'surge'\nfactor = 2\ntarget.load = 'load0'"),
        parse(SHOP),
        with_fault(&failing, HANG),
    ] {
        assert_eq!(Part::slice(&scenario).share(), 1.0);
    }
}

#[test]
fn a_thinned_model_keeps_its_times_and_queues_little_more() {
    let scenario = parse(SCENARIO);
    let small = Thinning(7).apply(trial(&scenario, "[[override]]\ntimeout = '40ms'"));
    let outcome = small.run().unwrap();
    assert!(requests_to(&outcome, 0).abs_diff(5_570) < 200, "{}", requests_to(&outcome, 0));

    // One or two workers would wait 13 times or 28 % as long as they serve.
    assert_eq!(small.scenario.services[0].workers, 3);
    // e^-2 of the waits are longer than twice their mean, and queueing adds a little.
    let cut = outcome.objective("client_loss").unwrap();
    assert!((0.125..0.18).contains(&cut), "{cut}");
}

#[test]
fn a_surge_beyond_the_capacity_overloads_a_thinned_model_too() {
    let short_queue = SCENARIO.replace("queue = 100000", "queue = 100");
    let surge = with_fault(&short_queue, "kind = 'surge'\nfactor = 2.5\ntarget.load = 'load0'");
    let [whole, thinned] = [Thinning::NONE, Thinning(5)].map(|thinning| {
        thinning.apply(trial(&surge, "")).run().unwrap().objective("client_loss").unwrap()
    });
    assert!(whole > 0.1 && (thinned / whole - 1.0).abs() < 0.2, "{thinned} against {whole}");
}

#[test]
fn only_open_loads_with_many_calls_are_thinned() {
    let thinning =
        |arrivals: &str| Thinning::to(400.0, &parse(&SCENARIO.replace("\"650/s\"", arrivals)));
    assert_eq!(thinning("'4000/s'"), Thinning(10));
    assert_eq!(thinning("'400/s'"), Thinning::NONE);
    assert_eq!(thinning("{ kind = 'closed', clients = 9000, think = '1s' }"), Thinning::NONE);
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
