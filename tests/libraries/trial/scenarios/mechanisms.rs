//! Each mechanism of the default stack lowers the error rate in a scenario, and each fix of a harm
//! does. With `--nocapture`, the tests print the error rates.

use hms_stack::Configuration;
use hms_trial::parse_stack;

use crate::trial::scenarios::committed::committed;
use crate::trial::scenarios::{run, scenario_file};

const SEEDS: [u64; 4] = [101, 102, 103, 104];

/// The error rate in %, by seed.
fn error_rates(scenario: &str, stack: &Configuration, seeds: &[u64]) -> Vec<f64> {
    let text = scenario_file(&format!("studies/{scenario}"));
    seeds
        .iter()
        .map(|&seed| {
            100.0
                * run(&text, stack.clone(), seed)
                    .objective("client_loss")
                    .expect("there are requests")
        })
        .collect()
}

fn mean(rates: &[f64]) -> f64 {
    rates.iter().sum::<f64>() / rates.len() as f64
}

/// Checks that settings raise the mean error rate and lower it on no seed. Returns the default's.
fn assert_worse_with(settings: &str, scenario: &str, seeds: &[u64]) -> f64 {
    let default = error_rates(scenario, &Configuration::default(), seeds);
    let changed = error_rates(scenario, &parse_stack(settings).expect("valid settings"), seeds);
    println!("| `{settings}` | `{scenario}` | {:.2} | {:.2} |", mean(&default), mean(&changed));
    let is_never_better = default.iter().zip(&changed).all(|(default, changed)| default <= changed);
    assert!(
        is_never_better && mean(&changed) > mean(&default) + 0.1,
        "{settings} in {scenario}: {changed:?} against {default:?}"
    );
    mean(&default)
}

fn check_components(seeds: &[u64]) {
    for (component, scenario) in [
        ("health", "mechanisms/host-down"),
        ("links", "mechanisms/one-way-partition"),
        ("checks", "mechanisms/failing-disk"),
        ("prediction", "mechanisms/fast-leak"),
        ("supervisor", "mechanisms/process-crashes"),
        ("ladder", "mechanisms/full-disk"),
        ("guard", "mechanisms/all-replicas-fail"),
        ("placement", "mechanisms/host-lost"),
        ("state", "mechanisms/long-journal"),
        ("quarantine", "mechanisms/poison-at-only-replica"),
        ("origin", "mechanisms/dependency-fails"),
        ("breaker", "mechanisms/provider-hangs"),
        ("fallback", "mechanisms/provider-down"),
        ("retry", "mechanisms/only-replica-restarts"),
        ("retry_budget", "mechanisms/busy-provider"),
        ("outlier", "mechanisms/gray-replica"),
        ("shedding", "mechanisms/lasting-surge"),
    ] {
        assert_worse_with(&format!("{component}.enabled = false"), scenario, seeds);
    }
}

#[test]
fn each_component_that_acts_lowers_the_error_rate_in_an_ordinary_scenario() {
    check_components(&SEEDS[..1]);
}

#[test]
#[ignore = "long"]
fn each_component_lowers_the_error_rate_over_four_seeds() {
    check_components(&SEEDS);
}

fn check_harms(seeds: &[u64]) {
    for (settings, scenario) in [
        ("placement = { cancel = false, move_back = false, load_max = 1 }", "slow-starter-pauses"),
        ("placement = { move_back = false, load_max = 1 }", "busy-host-reboots"),
        ("supervisor.start_patience = 0", "stateful-slow-starter-pauses"),
        ("supervisor.drain = false", "short-hang"),
        ("retry.pause_alone = '1us'", "brief-errors"),
        ("shedding.cpu_margin = 0", "crowded-cores"),
        ("outlier.keep_one = false", "all-near-timeout"),
        ("checks.probe_when_full = true", "waiting-workers"),
        ("balancing.spill = false", "slow-half"),
        ("state.ready_needs_quorum = false", "lost-state-quorum"),
        ("state.release_workers = false", "writes-hold-workers"),
        ("state.release_workers = false", "lossy-state-quorum"),
        ("retry.backpressure = false", "burst"),
        ("retry_budget.trust_shedding = false", "delayed-calls"),
        ("shedding.burst = 0", "patient-clients"),
        ("supervisor.replace_hung = false", "slow-starter-hangs"),
        ("supervisor.replace_hung = false", "stateful-slow-starter-hangs"),
        ("placement.hand_over = false", "slow-starter-returns"),
        ("balancing.avoid_errors = false", "fast-failing-replica"),
        ("balancing.avoid_errors = false", "retry-at-avoided-host"),
        ("balancing.avoid_errors = false", "reads-without-quorum"),
        ("outlier.keep_one = false", "shared-errors"),
        ("retry.pause_alone = '1us'", "brief-dependency-errors"),
        ("quarantine.keep_capacity = false", "frequent-poison"),
        ("supervisor.start_patience = 0", "delayed-slow-start"),
        ("supervisor.start_patience = 0", "needed-gray-replica"),
        ("balancing.spill = false", "ejection-under-load"),
        ("balancing.spill = false", "needed-degraded-host"),
        ("placement.load_max = 1", "move-to-saturated-host"),
        ("retry.backpressure = false", "errors-within-deadline"),
        ("retry_budget.trust_shedding = false", "retry-storm-behind-callee"),
    ] {
        let scenario = format!("harm/{scenario}");
        let default = assert_worse_with(settings, &scenario, seeds);
        let off = mean(&error_rates(&scenario, &committed("off"), seeds));
        println!("  off: {off:.2}");
        assert!(default <= off + 0.1, "{scenario}: {default} % against {off} %");
    }
}

#[test]
fn each_harm_returns_without_its_fix_and_the_default_is_no_worse_than_no_stack() {
    check_harms(&SEEDS[..2]);
}

#[test]
#[ignore = "long"]
fn each_harm_returns_without_its_fix_over_four_seeds() {
    check_harms(&SEEDS);
}

/// Only a restart shows that restarts do not help, so a little of this harm remains.
#[test]
fn restarts_that_do_not_cure_errors_are_rare() {
    let default =
        assert_worse_with("supervisor.start_patience = 0", "harm/futile-restarts", &SEEDS);
    println!("  off: {:.2}", mean(&error_rates("harm/futile-restarts", &committed("off"), &SEEDS)));
    assert!(default < 0.5, "{default} %");
}

/// Calls are skipped for a moment after the slowdown has ended, so some of this harm remains.
#[test]
fn a_slowdown_that_passes_is_mostly_absorbed_by_the_queue() {
    let default = assert_worse_with("shedding.work_margin = 0", "harm/passing-slowdown", &SEEDS);
    println!(
        "  off: {:.2}",
        mean(&error_rates("harm/passing-slowdown", &committed("off"), &SEEDS))
    );
    assert!(default < 6.0, "{default} %");
}

#[test]
fn no_call_is_skipped_without_a_slowdown() {
    let scenario = "version = 1
        run = { duration = '60s', warmup = '5s' }
        cluster = { nodes = 2 }
        service = [{ name = 'api', replicas = 2, workers = 11, wait = '200ms' }]
        load = [{ service = 'api', arrivals = '100/s', timeout = '320ms', retries = 0 }]";
    let [with, without] = ["", "shedding.work_margin = 0"]
        .map(|settings| run(scenario, parse_stack(settings).unwrap(), 1).objective("client_loss"));
    assert!(with > Some(0.0) && with == without, "{with:?} against {without:?}");
}

#[test]
fn a_busy_host_is_not_taken_for_a_slow_one() {
    let calm = scenario_file("studies/harm/busy-host-reboots");
    let calm = calm.split("fault = ").next().unwrap();
    let outcome = run(calm, Configuration::default(), 1);
    let is_slow = |row: &&hms_trial::TraceRow| {
        matches!(
            row.kind,
            hms_trial::TraceKind::Stack {
                record: hms_machine::Record::NodeDegraded {
                    cause: hms_machine::Cause::SlowCpu,
                    ..
                },
                ..
            }
        )
    };
    assert_eq!(outcome.recorder.trace.iter().filter(is_slow).count(), 0);
}

#[test]
fn a_file_that_sets_a_parameter_of_concurrency_gets_it_unless_it_says_otherwise() {
    let is_on = |text| parse_stack(text).unwrap().concurrency.enabled;
    assert!(!is_on("") && is_on("concurrency.initial = 50"));
    assert!(!is_on("concurrency = { enabled = false, initial = 50 }"));
    let of_override = |more: &str| {
        let text = format!("[[override]]\nto = 'db'\nconcurrency.initial = 50\n{more}");
        parse_stack(&text).unwrap()
    };
    assert_eq!(of_override(""), of_override("concurrency.enabled = true"));
    assert_ne!(of_override(""), of_override("concurrency.enabled = false"));
}

#[test]
fn a_service_that_mostly_waits_is_not_shed_for_a_crowded_cpu() {
    let scenario = r#"
version = 1
run = { duration = "40s", warmup = "5s" }
cluster = { nodes = 1, host = { cores = 1 } }
service = [
    { name = "api", workers = 100, work = "200us", wait = { kind = "lognormal", median = "500ms", sigma = 0.3 } },
    { name = "batch", workers = 4, work = "20ms" },
]
load = [
    { service = "api", arrivals = "50/s", timeout = "900ms", retries = 0 },
    { service = "batch", arrivals = "48/s", timeout = "30s", retries = 0 },
]
"#;
    let failed = |stack| run(scenario, stack, 1).objective("client_loss");
    let without = failed(parse_stack("shedding.cpu_margin = 0").unwrap());
    assert_eq!(failed(Configuration::default()), without);
}

#[test]
fn an_overloaded_neighbour_of_a_dependency_does_not_limit_retries() {
    let scenario = r#"
version = 1
run = { duration = "40s", warmup = "10s" }
cluster = { nodes = 4 }
service = [
    { name = "front", replicas = 2, nodes = [0, 1], workers = 64, call = [{ service = "db", timeout = "300ms", retries = 0 }] },
    { name = "db", replicas = 2, nodes = [2, 3], workers = 16, work = "2ms" },
    { name = "batch", replicas = 2, nodes = [2, 3], workers = 1, work = "50ms" },
]
load = [
    { service = "front", arrivals = "200/s", timeout = "1s", retries = 2 },
    { service = "batch", arrivals = "45/s", timeout = "1s", retries = 0 },
]
fault = [{ kind = "errors", share = 0.3, at = "15s", for = "20s", target.service = "db" }]
"#;
    let [with, without] = ["", "retry_budget.trust_shedding = false"].map(|settings| {
        run(scenario, parse_stack(settings).unwrap(), 1).recorder.loads[0].requests.failed
    });
    assert!(with > 0 && with == without, "{with} against {without}");
}

/// The setting has a second effect, which alone explains only a small difference here.
#[test]
fn the_budget_halves_the_errors_of_a_retry_storm_behind_the_callee() {
    let [with, without] = ["", "retry_budget.trust_shedding = false"].map(|settings| {
        mean(&error_rates(
            "harm/retry-storm-behind-callee",
            &parse_stack(settings).unwrap(),
            &SEEDS,
        ))
    });
    assert!(2.0 * with < without, "{with} % against {without} %");
}
