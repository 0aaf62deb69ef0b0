//! What retries, late responses and replicas cost.

use super::run;

/// An objective of two replicas under 50 requests a second, whose clients retry by themselves.
fn measured(objective: &str, service: &str, load: &str) -> f64 {
    let scenario = format!(
        "version = 1\nrun = {{ duration = \"25s\", warmup = \"5s\" }}\ncluster.nodes = 2\n\
         [[service]]\nname = \"api\"\nreplicas = 2\n{service}\n[[load]]\nservice = \"api\"\n\
         arrivals = \"50/s\"\n{load}\n"
    );
    let mut stack = super::with_plain_callers();
    stack.retry.enabled = false;
    stack.hedge.enabled = false;
    stack.supervisor.enabled = false;
    run(&scenario, stack, 1).objective(objective).expect("clients make requests")
}

#[test]
fn one_retry_after_every_fifth_attempt_makes_six_attempts_for_five_requests() {
    assert_eq!(measured("attempts_per_request", "errors = 0.2", "retries = 0"), 1.0);
    let attempts = measured("attempts_per_request", "errors = 0.2", "retries = 1");
    assert!((attempts - 1.2).abs() < 0.04, "{attempts}");
}

#[test]
fn work_that_outlasts_the_timeout_is_wasted() {
    assert_eq!(measured("wasted_work", "work = \"10ms\"", "timeout = \"1s\""), 0.0);
    assert_eq!(measured("wasted_work", "work = \"10ms\"", "timeout = \"5ms\""), 1.0);
}

#[test]
fn asynchronous_calls_that_fail_are_counted_although_no_client_notices() {
    let service =
        "call = [{ service = 'mail', async = true }]\n[[service]]\nname = 'mail'\nerrors = 0.3";
    assert_eq!(measured("client_loss", service, ""), 0.0);
    let failed = measured("async_loss", service, "");
    assert!((failed - 0.3).abs() < 0.05, "{failed}");
}

#[test]
fn replicas_are_paid_for_the_measured_time() {
    assert_eq!(measured("replica_seconds", "", ""), 2.0 * 20.0);
}
