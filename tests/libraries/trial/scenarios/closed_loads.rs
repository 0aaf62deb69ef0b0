//! Clients of a closed load send nothing while they wait. That must not make an outage look
//! smaller.

use hms_stack::Configuration;
use hms_trial::{Outcome, omitted_requests};

use super::run;

/// Four clients with these keys; what follows them may be a fault.
fn scenario(api: &str, think: &str, load: &str) -> String {
    format!(
        "version = 1\nrun = {{ duration = \"42s\", warmup = \"2s\" }}\ncluster.nodes = 1\n\
         [[service]]\nname = \"api\"\n{api}\n[[slo]]\nanswered = \"99 %\"\n[[load]]\nservice = \
         \"api\"\narrivals = {{ kind = \"closed\", clients = 4, think = \"{think}\" }}\n{load}\n"
    )
}

/// A quarter of the measured time is an outage that begins at `at`.
fn outage(at: &str, load: &str) -> Outcome {
    let fault = format!(
        "[[fault]]\nkind = \"outage\"\nat = \"{at}\"\nfor = \"10s\"\ntarget.service = \"api\""
    );
    let mut stack = Configuration::default();
    // The clients alone decide how long they wait.
    (stack.retry.enabled, stack.breaker.enabled, stack.outlier.enabled) = (false, false, false);
    run(&scenario("", "200ms", &format!("{load}\n{fault}")), stack, 1)
}

const FAILS_FAST: &str = "retries = 0";
const FAILS_SLOWLY: &str = "retries = 2\nbackoff = { base = \"1s\", factor = 1.0, jitter = 0.0 }";
const WAITS_IT_OUT: &str = "retries = 200\nbackoff = { base = \"100ms\", factor = 1.0 }";

#[test]
fn an_outage_costs_the_same_whether_clients_fail_fast_or_slowly_or_wait_it_out() {
    for load in [FAILS_FAST, FAILS_SLOWLY, WAITS_IT_OUT] {
        let outcome = outage("12s", load);
        let [error_rate, availability, seconds] = ["client_loss", "availability", "client_outage"]
            .map(|name| outcome.objective(name).unwrap());
        assert!((error_rate - 0.25).abs() < 0.03, "{load}: {error_rate}");
        assert!((seconds - 10.0).abs() < 1.2, "{load}: {seconds}");
        assert_eq!(
            (outcome.slos[0], outcome.objective("slos_kept")),
            (Some(availability), Some(0.0))
        );
    }
    assert_eq!(
        outage("12s", WAITS_IT_OUT).recorder.loads[0].requests.failed,
        0,
        "none of the requests that were sent shows it"
    );
}

#[test]
fn clients_that_still_wait_at_the_end_of_the_run_count_as_well() {
    let error_rate = outage("32s", WAITS_IT_OUT).objective("client_loss").unwrap();
    assert!((error_rate - 0.25).abs() < 0.02, "{error_rate}");
}

#[test]
fn a_long_tail_without_faults_omits_nothing() {
    let text = scenario(
        "work = { kind = \"lognormal\", median = \"10ms\", sigma = 1.5 }",
        "0s",
        "timeout = \"1min\"",
    );
    let outcome = run(&text, Configuration::default(), 1);
    let parsed = hms_scenario::parse(&text, &|_| Err("none".to_owned())).unwrap().scenario;
    assert!(outcome.recorder.loads[0].succeeded.max() > 500_000_000);
    assert_eq!(omitted_requests(&parsed, &outcome.recorder), 0);
    // As with an open load, a request of the tail that is still open at the end counts as one
    // failure.
    assert!(outcome.objective("client_loss").unwrap() < 0.001);
}
