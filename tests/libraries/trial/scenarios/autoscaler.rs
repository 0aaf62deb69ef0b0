//! The horizontal autoscaler, under several stacks.

use hms_machine::{Duration, Instant};
use hms_sim::world::TraceKind;
use hms_stack::Configuration;
use hms_trial::Outcome;

use super::committed::committed;
use super::run;

const AUTOSCALER: &str =
    "autoscaler = { max = 8, cpu_request = 1, cpu_target = 0.5, down_window = '60s' }";

/// From 60 s to 180 s, the load needs 3.2 cores in place of 0.8.
const SURGE: &str =
    "{ kind = 'surge', target.load = 'users', at = '60s', for = '120s', factor = 4 }";

/// Two replicas that can use one core each, and start in 5 s.
fn scenario(autoscaler: &str, faults: &str) -> String {
    format!(
        "version = 1
        run = {{ duration = '300s', warmup = '10s' }}
        cluster.nodes = 4
        load = [{{ name = 'users', service = 'web', arrivals = {{ kind = 'regular', rate = '40/s' }}, retries = 0 }}]
        fault = [{faults}]
        [[service]]
        name = 'web'
        replicas = 2
        workers = 1
        queue = 6
        work = '20ms'
        startup = '5s'
        {autoscaler}"
    )
}

fn stack(text: &str) -> Configuration {
    hms_trial::parse_stack(text).expect("the stack is valid")
}

fn stacks() -> impl Iterator<Item = (&'static str, Configuration)> {
    let named = ["off", "kubernetes", "istio", "haproxy", "nginx", "default"];
    let named = named.into_iter().map(|name| (name, committed(name)));
    named.chain([("swim", stack("health.mode = 'swim'"))])
}

fn second(at: Instant) -> u64 {
    at.as_nanos() / Duration::from_secs(1).as_nanos()
}

/// The second of each change, and the number of replicas after it.
fn sizes(outcome: &Outcome, mut replicas: usize) -> Vec<(u64, usize)> {
    let changes = outcome.recorder.scalings.chunk_by(|one, next| one.at == next.at);
    changes
        .map(|rows| {
            replicas = if rows[0].exists { replicas + rows.len() } else { replicas - rows.len() };
            (second(rows[0].at), replicas)
        })
        .collect()
}

fn failed(outcome: &Outcome, seconds: std::ops::Range<u64>) -> u64 {
    let rows = outcome.recorder.series.iter().filter(|row| seconds.contains(&second(row.at)));
    rows.map(|row| row.requests.failed).sum()
}

fn ready_at_end(outcome: &Outcome) -> u32 {
    outcome.recorder.series.last().expect("the run has a series").agents_ready
}

#[test]
fn a_surge_is_absorbed_after_the_delays_and_the_replicas_go_after_the_window() {
    // nginx takes all overloaded replicas out, so that their CPU use never rises.
    for (name, stack) in stacks().filter(|(name, _)| *name != "nginx") {
        let fixed = run(&scenario("", SURGE), stack.clone(), 1);
        assert!(failed(&fixed, 150..180) > 1_500, "{name}");

        let scaled = run(&scenario(AUTOSCALER, SURGE), stack, 1);
        let sizes = sizes(&scaled, 2);
        // The surge fills the period up to 75 s, which is known 15 s later. Two saturated replicas
        // are at twice the target.
        assert_eq!(sizes[0], (90, 4), "{name}: {sizes:?}");
        assert!(failed(&scaled, 65..95) > 1_500, "{name}");
        assert_eq!(failed(&scaled, 150..301), 0, "{name}: {sizes:?}");
        // The last decision that sees the surge is at 195 s.
        assert_eq!(sizes[sizes.len() - 2..], [(135, 7), (255, 2)], "{name}: {sizes:?}");
        assert_eq!(ready_at_end(&scaled), 2, "{name}");

        let cost = 2.0 * 290.0 + 2.0 * (255.0 - 90.0) + 3.0 * (255.0 - 135.0);
        assert_eq!(scaled.objective("replica_seconds"), Some(cost), "{name}");
        assert_eq!(scaled.objective("restarts"), Some(0.0), "{name}");
        let says_something = |row: &&hms_trial::TraceRow| {
            second(row.at) >= 250 && matches!(row.kind, TraceKind::Stack { .. })
        };
        assert_eq!(scaled.recorder.trace.iter().find(says_something), None, "{name}");
    }
}

#[test]
fn calm_load_changes_nothing() {
    for (name, stack) in stacks() {
        let fixed = run(&scenario("", ""), stack.clone(), 1);
        let scaled = run(&scenario(AUTOSCALER, ""), stack, 1);
        assert_eq!(scaled.recorder.scalings, [], "{name}");
        assert_eq!(scaled.objective("false_alarms"), Some(0.0), "{name}");
        for objective in ["availability", "replica_seconds", "restarts"] {
            let (found, expected) = (scaled.objective(objective), fixed.objective(objective));
            assert_eq!(found, expected, "{objective} under {name}");
        }
    }
}

#[test]
fn faults_neither_start_nor_wait_for_replicas_that_do_not_exist() {
    let faults = format!(
        "{SURGE}, {{ kind = 'hang', target.service = 'web', at = '12s' }},
        {{ kind = 'crash', target.nodes = [2], at = '40s', for = '5s' }},
        {{ kind = 'replica_down', target.node = 0, at = '250s', for = '15s' }}"
    );
    let outcome = run(&scenario(AUTOSCALER, &faults), Configuration::default(), 1);
    assert!(!outcome.recorder.scalings.is_empty());
    for incident in &outcome.incidents {
        assert!(incident.recovered.is_some(), "{incident:?}");
    }
    let starts_early = outcome.recorder.trace.iter().any(|row| {
        matches!(row.kind, TraceKind::AgentStarting { agent, .. } if agent.0 >= 2)
            && row.at < outcome.recorder.scalings[0].at
    });
    assert!(!starts_early);
    assert_eq!(sizes(&outcome, 2).last(), Some(&(255, 2)), "a spare is removed while it is down");
    assert_eq!(ready_at_end(&outcome), 2);
}

#[test]
fn nothing_is_decided_without_measurements() {
    let down = "{ kind = 'replica_down', target.service = 'web', at = '250s', for = '15s' }";
    let outcome = run(&scenario(AUTOSCALER, &format!("{SURGE}, {down}")), committed("default"), 1);
    // The replicas are ready again at 270 s; a period and the delay follow.
    assert_eq!(sizes(&outcome, 2), [(90, 4), (135, 7), (300, 2)]);
}

#[test]
fn an_override_of_replicas_sets_the_minimum() {
    let raised = stack("[[override]]\nservice = 'web'\nreplicas = 3");
    let outcome = run(&scenario(AUTOSCALER, SURGE), raised, 1);
    assert_eq!(sizes(&outcome, 3).last(), Some(&(255, 3)));
    assert_eq!(ready_at_end(&outcome), 3);
}

#[test]
fn runs_that_scale_back_and_forth_under_faults_are_deterministic() {
    let restless = "autoscaler = { max = 8, cpu_request = 1, cpu_target = 0.3, period = '1s', \
        metrics_delay = '0s', down_window = '0s' }\n[swarm]\nkinds = 'all'";
    let text = scenario(restless, SURGE).replace("{ kind = 'regular', rate = '40/s' }", "'40/s'");
    for (seed, (name, stack)) in (1..).zip(stacks()) {
        let [one, other] = [(); 2].map(|()| run(&text, stack.clone(), seed));
        assert!(one.recorder.scalings.len() > 10, "{name}");
        assert_eq!(one.hash, other.hash, "{name}");
    }
}
