//! How many attempts a call gets, when they are made, and what stands in if all fail, with the
//! stacks that are built in.

use hms_stack::Configuration;
use hms_trial::Outcome;

use super::committed::committed;
use super::run;

/// The stack without what keeps attempts back, so that a call gets all that it is allowed.
fn unrestrained(name: &str) -> Configuration {
    let mut stack = committed(name);
    stack.breaker.enabled = false;
    stack.outlier.enabled = false;
    stack.throttle.enabled = false;
    stack.retry_budget.enabled = false;
    stack.hedge.enabled = false;
    stack.checks.enabled = false;
    stack
}

/// Clients call `api`, which has a replica in each of three zones.
fn one_tier(api: &str, load: &str, stack: Configuration) -> Outcome {
    let scenario = format!(
        "version = 1\nrun = {{ duration = \"30s\", warmup = \"5s\" }}\ncluster = {{ zones = 3, \
         nodes = 3 }}\n[[service]]\nname = \"api\"\nreplicas = 3\n{api}\n[[load]]\nservice = \
         \"api\"\narrivals = \"40/s\"\n{load}\n"
    );
    run(&scenario, stack, 1)
}

/// Clients call `web` once and wait for 10 s; `web` calls `api` with these keys.
fn two_tiers(api: &str, call: &str, stack: Configuration) -> Outcome {
    let web = format!(
        "{api}\nworkers = 500\n[[service]]\nname = \"web\"\nworkers = 500\ncall = [{{ service = \
         \"api\", {call} }}]"
    );
    let scenario = format!(
        "version = 1\nrun = {{ duration = \"30s\", warmup = \"5s\" }}\ncluster = {{ zones = 3, \
         nodes = 3 }}\n[[service]]\nname = \"api\"\nreplicas = 3\n{web}\n[[load]]\nservice = \
         \"web\"\narrivals = \"10/s\"\ntimeout = \"10s\"\nretries = 0\n"
    );
    run(&scenario, stack, 1)
}

/// Attempts per call to `api`, rounded: calls that are open at the end have not had all of theirs.
fn attempts(outcome: &Outcome) -> f64 {
    let api =
        outcome.recorder.reasons.of(hms_machine::ServiceId(0)).expect("clients make requests");
    ((api.calls + api.retries) as f64 / api.calls as f64).round()
}

#[test]
fn clients_that_allow_no_retry_see_every_error_with_every_stack() {
    for name in [
        "default",
        "off",
        "envoy",
        "aws-sdk",
        "aws-sdk-2026",
        "google-sre",
        "hystrix",
        "resilience4j",
    ] {
        let outcome = one_tier("errors = 0.2", "retries = 0", committed(name));
        let error_rate = outcome.objective("client_loss").unwrap();
        assert!((0.16..0.26).contains(&error_rate), "{name}: {error_rate}");
    }
}

#[test]
fn a_call_that_states_no_retries_gets_the_number_of_its_stack_and_stated_ones_are_an_upper_limit() {
    let made = |name, retries: &str| {
        attempts(&one_tier(
            "errors = 1.0",
            &format!("deadline = \"9s\"\n{retries}"),
            unrestrained(name),
        ))
    };
    let stacks = ["default", "off", "envoy", "aws-sdk-2026", "hystrix"];
    assert_eq!(stacks.map(|name| made(name, "")), [3.0, 1.0, 2.0, 3.0, 1.0]);
    assert_eq!(stacks.map(|name| made(name, "retries = 1")), [2.0, 2.0, 2.0, 2.0, 1.0]);
    assert_eq!(
        stacks.map(|name| made(name, "retries = 3\nbackoff.base = \"1ms\"")),
        [4.0, 4.0, 2.0, 3.0, 1.0]
    );
}

#[test]
fn one_attempt_in_the_stack_leaves_no_fallback_step_to_another_replica() {
    let mut once = unrestrained("default");
    once.retry.attempts = 1;
    assert_eq!(attempts(&one_tier("errors = 1.0", "", once)), 1.0);
}

#[test]
fn a_call_that_is_not_idempotent_is_not_retried_after_an_error() {
    let made = |keys| attempts(&one_tier("errors = 1.0", keys, unrestrained("default")));
    assert_eq!((made("idempotent = false"), made("idempotent = true")), (1.0, 3.0));
}

#[test]
fn a_stated_backoff_replaces_that_of_the_stack() {
    let p90 = |backoff: &str| {
        let outcome =
            one_tier("errors = 0.3", &format!("retries = 1\n{backoff}"), unrestrained("envoy"));
        outcome.objective("latency_p90").unwrap()
    };
    let (stated, envoy) = (p90("backoff = { base = \"400ms\", jitter = 0.0 }"), p90(""));
    assert!((0.4..0.42).contains(&stated) && envoy < 0.04, "{stated} {envoy}");
}

#[test]
fn a_services_call_has_time_for_all_attempts_of_its_stack_unless_its_deadline_is_shorter() {
    // Every attempt times out, and resilience4j waits for 500 ms before each retry.
    let made = |call| attempts(&two_tiers("work = \"30ms\"", call, unrestrained("resilience4j")));
    assert_eq!(made("timeout = \"10ms\""), 3.0);
    assert_eq!(made("timeout = \"10ms\", retries = 1"), 2.0);
    assert_eq!(made("timeout = \"10ms\", deadline = \"700ms\""), 2.0);
}

#[test]
fn every_stack_with_fallbacks_gives_the_fallback_responses_of_the_application() {
    let degraded =
        |name, api| two_tiers(api, "retries = 0", committed(name)).objective("degraded").unwrap();
    for name in ["default", "hystrix", "resilience4j", "polly", "failsafe-go"] {
        assert_eq!(degraded(name, "errors = 1.0\ndefault_answer = true"), 1.0, "{name}");
        assert_eq!(degraded(name, "errors = 1.0\ncache = 1.0"), 1.0, "{name}");
    }
    assert_eq!(degraded("envoy", "errors = 1.0\ndefault_answer = true"), 0.0);
}

#[test]
fn a_connect_timeout_shortens_attempts_to_a_host_that_is_down_but_not_to_a_process_that_hangs() {
    let p90 = |kind: &str, target: &str, key: &str| {
        let load = format!(
            "retries = 5\nbackoff.base = \"0s\"\n{key}\n[[fault]]\nkind = \"{kind}\"\nat = \
             \"4s\"\nfor = \"26s\"\ntarget = {target}"
        );
        one_tier("", &load, committed("off")).objective("latency_p90").unwrap()
    };
    let quick = "connect_timeout = \"50ms\"";
    assert!((0.05..0.2).contains(&p90("crash", "{ node = 1 }", quick)));
    assert!(p90("crash", "{ node = 1 }", "") > 1.0);
    assert!(p90("hang", "{ service = \"api\", replica = 1 }", quick) > 1.0);
}

#[test]
fn a_retry_does_not_repeat_the_errors_further_down() {
    let scenario = r#"
version = 1
run = { duration = "60s", warmup = "5s" }
cluster = { nodes = 3 }
service = [
    { name = "web", replicas = 2, call = [{ service = "api", retries = 0 }] },
    { name = "api", replicas = 2, errors = 0.2 },
]
load = [{ service = "web", arrivals = "100/s", timeout = "2s", retries = 2 }]
"#;
    let failed = run(scenario, committed("off"), 1).objective("client_loss").unwrap();
    // Three independent attempts: 0.2^3, with a standard deviation of 0.0012.
    assert!((failed - 0.008).abs() < 0.004, "{failed}");
}

#[test]
fn a_retry_needs_the_same_calls_further_down() {
    let scenario = r#"
version = 1
run = { duration = "60s", warmup = "5s" }
cluster = { nodes = 3 }
service = [
    { name = "web", call = [{ service = "api", retries = 0 }] },
    { name = "api", call = [{ service = "db", chance = 0.1, retries = 0 }] },
    { name = "db", errors = 1 },
]
load = [{ service = "web", arrivals = "100/s", timeout = "2s", retries = 2 }]
"#;
    let failed = run(scenario, committed("off"), 1).objective("client_loss").unwrap();
    assert!((failed - 0.1).abs() < 0.02, "{failed}");
}
